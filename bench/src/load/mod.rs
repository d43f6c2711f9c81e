//! Makes the load: which operation is due when, and what its latency was.
//!
//! Each thread of a `team` runs one `driver` over one target. It takes operations from a `workload` when the timetable
//! of `arrivals` says so, and reports to the `collector` what has ended.

pub mod arguments;
pub(crate) mod arrivals;
pub(crate) mod collector;
pub mod driver;
pub mod progress;
pub mod recorder;
pub mod samples;
pub mod schedule;
pub(crate) mod share;
pub(crate) mod stalls;
pub(crate) mod team;
pub(crate) mod timeline;
pub(crate) mod turns;
pub(crate) mod verification;
pub mod workload;
pub(crate) mod ycsb;
