//! The rule of a first start. `planted.rs` breaks it for the simulator.

/// The number of steps that a start may take to create missing logs: one for each shard, and one to end the creation. Only
/// a first start has any, also if it goes on after an interruption: `being_made` is its mark in the data directory.
/// Without the mark, a missing log is a lost log.
#[inline]
#[must_use]
pub fn creation_steps(being_made: bool, shards: u16) -> u16 {
    if being_made { shards + 1 } else { 0 }
}
