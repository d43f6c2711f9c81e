//! Watches the nodes and the machine during a run: what they used, what happened, and where a write spent its time.

pub(crate) mod cluster;
mod core_waits;
pub mod host;
pub(crate) mod ledger;
pub mod machine;
pub mod nodes;
mod real_time;
pub mod scratch;
pub mod steal;
pub mod steps;
pub mod system;
