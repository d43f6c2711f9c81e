//! Commands that measure or test ringraft itself: benchmarks, profiles, fault injection and the simulator.

pub(super) mod bench;
pub(super) mod chaos;
mod compare;
mod idle;
mod interrupt;
mod local_run;
pub(super) mod matrix;
mod nodes;
mod outage;
pub(super) mod profile;
mod reports;
mod scenario;
pub(super) mod sim;
mod suite;
mod sweep;
mod under_load;
