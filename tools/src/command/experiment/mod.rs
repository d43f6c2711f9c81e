//! Commands that measure or test ringraft itself: benchmarks, profiles, fault injection and the simulator.

pub(super) mod bench;
mod beside;
pub(super) mod chaos;
mod compare;
mod course;
mod idle;
mod interrupt;
mod local_run;
pub(super) mod matrix;
mod nodes;
mod outage;
pub(super) mod profile;
mod reports;
pub(super) mod sim;
mod suite;
mod sweep;
