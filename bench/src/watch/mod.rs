//! Watches the nodes and the machine during a run: what they used, and what happened.

pub(crate) mod cluster;
mod core_waits;
pub mod host;
pub(crate) mod machine;
mod real_time;
pub mod scratch;
pub(crate) mod steal;
pub mod system;
