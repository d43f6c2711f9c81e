//! Commands that measure or test ringraft itself: benchmarks, profiles, fault injection and the simulator.

pub(super) mod bench;
pub(super) mod chaos;
mod interrupt;
pub(super) mod matrix;
pub(super) mod profile;
mod reports;
pub(super) mod sim;
mod suite;
mod sweep;
mod testbed;
mod turns;
mod unused_flags;
