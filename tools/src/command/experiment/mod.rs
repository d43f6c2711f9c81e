//! Commands that measure or test ringraft itself: benchmarks, profiles, fault injection and the simulator.

mod background;
pub(super) mod bench;
pub(super) mod chaos;
mod compare;
mod idle;
mod interrupt;
pub(super) mod matrix;
mod outage;
pub(super) mod profile;
mod reports;
mod scenario;
pub(super) mod sim;
mod suite;
mod sweep;
mod testbed;
mod turns;
mod unused_flags;
