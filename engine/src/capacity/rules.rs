//! The rules of memory and disk space, one function each. `planted.rs` breaks them for the simulator.

use std::cmp::Ordering;

use ringraft_net::internal::{HealthReport, StateSize};
use ringraft_raft::NodeId;

use crate::state_machine::Growth;

/// Only a write that adds bytes is refused for want of memory or space. The others are the way out (Redis: `denyoom`).
#[inline]
pub(crate) fn needs_space(growth: Growth) -> bool {
    growth == Growth::Adds
}

/// The last bytes of a log are for deletes, and the very last for the entries of a new leader.
#[inline]
pub(crate) fn log_takes(growth: Growth, free_bytes: i64, reserve_bytes: i64) -> bool {
    free_bytes > 0 || (growth == Growth::Frees && free_bytes + reserve_bytes * 3 / 4 > 0)
}

/// Every voter applies what is committed, so a group holds no more than its smallest voter, leader or not.
#[inline]
pub(crate) fn lacks_memory(voter: &HealthReport, _is_leader: bool) -> bool {
    voter.free_memory_bytes <= 0
}

/// The bytes by which a node's replicas may grow. A replica stays behind rather than grow beyond that.
/// Only one that `may_overdraw` can go on from the budget's limit to the machine's.
#[inline]
pub(crate) fn growth_bytes(until_starving_bytes: i64, until_oom_bytes: i64, may_overdraw: bool) -> i64 {
    if may_overdraw { until_oom_bytes.max(until_starving_bytes) } else { until_starving_bytes }
}

/// The memory that a restart would need beyond a replica's current size. A replay passes through every size that the
/// state has had since its newest snapshot, so the peak of those sizes counts as memory.
pub(crate) fn replay_excess(peak_bytes: u64, current_bytes: u64) -> u64 {
    peak_bytes.saturating_sub(current_bytes)
}

/// A start loads snapshots only as far as they fit. The others are loaded when replays have freed the memory.
pub(crate) fn loaded_at_start(left_bytes: u64) -> u64 {
    left_bytes
}

/// The present size of a group, given the applied index and the size of this replica and of the newest reported one.
/// A replica that is behind counts with the reported size, because its own may be long out of date.
/// Returns `None` if the report is older than this replica.
pub(crate) fn present_bytes(own_applied: u64, own_bytes: u64, reported: &StateSize) -> Option<u64> {
    match reported.applied.cmp(&own_applied) {
        Ordering::Greater => Some(reported.data_bytes),
        Ordering::Equal => Some(own_bytes),
        Ordering::Less => None,
    }
}

/// A snapshot is loaded beside the old state only while that leaves as much again. Else the old state goes first.
#[inline]
pub(crate) fn fits_beside(spare_bytes: i64, bytes: u64) -> bool {
    spare_bytes.saturating_sub_unsigned(bytes) > 0
}

/// Whether a replica that has no memory to replay its log asks for a new snapshot instead. The group's present size
/// must be known, and at most `bytes_max`.
pub(crate) fn wants_snapshot(present_bytes: Option<u64>, bytes_max: u64) -> bool {
    present_bytes.is_some_and(|bytes| bytes <= bytes_max)
}

/// A replica that is starved for an election timeout takes no further entries. It gets a snapshot once its leader cuts the log.
#[inline]
pub(crate) fn refuses_entries(starved_ticks: u64, election_ticks: u32) -> bool {
    starved_ticks > u64::from(election_ticks)
}

/// The voter to which a starved leader hands over: the `best` one, if it ranks above the leader itself.
/// A leader exceeds its budget only if there is no such voter.
pub(crate) fn better_voter<Rank: Ord>(best: Option<(Rank, NodeId)>, own: &Rank) -> Option<NodeId> {
    best.filter(|(rank, _)| rank > own).map(|(_, node)| node)
}

/// It first gives them the time to answer.
pub(crate) fn has_led_enough(alone_ticks: u64, timeout_ticks: u64) -> bool {
    alone_ticks >= timeout_ticks
}

/// A node gets a replica only if memory and disk have something left after it.
#[inline]
pub(crate) fn takes_replica(memory_left_bytes: i64, disk_left_bytes: i64) -> bool {
    memory_left_bytes >= 0 && disk_left_bytes >= 0
}

/// The limits of a log follow its volume, whatever the settings allow. A 32nd of it is left to other files, at most 1 GiB.
#[inline]
pub(crate) fn usable_bytes(volume_bytes: Option<u64>) -> i64 {
    let volume_bytes = volume_bytes.unwrap_or(u64::MAX / 4);
    (volume_bytes - (volume_bytes / 32).min(1 << 30)).cast_signed()
}

/// The space that a shard claims on its volume.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SpaceClaim {
    /// What the shard is entitled to.
    pub(crate) fair_bytes: u64,
    /// What no other shard can use yet, because this one is entitled to it or still has files there.
    pub(crate) present_bytes: u64,
}

/// A shard is entitled to the space that its data needs, however much its files take now.
pub(crate) fn claimed_space(file_bytes: u64, needed_bytes: u64) -> SpaceClaim {
    SpaceClaim { fair_bytes: needed_bytes, present_bytes: needed_bytes.max(file_bytes) }
}

/// A follower passes only a budget that is smaller than before. Under the same one, all that it has held together fits.
/// The default follows the machine's memory, which varies a little from boot to boot.
pub(crate) fn budget_was_lowered(budget_bytes: u64, previous_bytes: u64) -> bool {
    previous_bytes == 0 || budget_bytes < previous_bytes - previous_bytes / 32
}
