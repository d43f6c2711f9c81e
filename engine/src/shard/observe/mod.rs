//! What a shard shows of itself: status, metrics, warnings and lines for the log. Nothing here affects its behaviour.

pub mod changes;
pub(super) mod clocks;
pub(super) mod disk_queue;
pub mod inspect;
pub(super) mod largest;
pub(super) mod metrics;
pub(super) mod report;
pub mod status;
pub(super) mod stragglers;
mod survival;
