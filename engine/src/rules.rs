//! The rules of a node as a whole. `planted.rs` breaks them for the simulator.

/// The number of steps that a start may take to create missing logs: one for each shard, and one to end the creation. Only
/// a first start has any, also if it goes on after an interruption: `being_made` is its mark in the data directory.
/// Without the mark, a missing log is a lost log.
#[inline]
#[must_use]
pub fn creation_steps(being_made: bool, shards: u16) -> u16 {
    if being_made { shards + 1 } else { 0 }
}

/// The lost groups of a new shard: only the groups that were in a damaged log. The others may hold the last copies of
/// their entries.
pub(crate) fn lost_groups(groups: &[u32], is_damaged: impl Fn(u32) -> bool) -> Vec<u32> {
    groups.iter().copied().filter(|group| is_damaged(*group)).collect()
}

/// The replicas of a group of this size that one zone may hold, so that a majority is left without it.
pub(crate) fn replicas_per_zone(size: usize) -> usize {
    (size.saturating_sub(1) / 2).max(1)
}
