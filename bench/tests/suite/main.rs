//! The tests of the load generator against other servers, in one binary.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod redis_target;
mod rivals;
mod whole_run;
