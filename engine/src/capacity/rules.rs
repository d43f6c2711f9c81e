//! The rules of memory and disk space, one function each. `planted.rs` breaks them for the simulator.

use std::cmp::Ordering;

use ringraft_net::wire::{HealthReport, StateSize};
use ringraft_raft::NodeId;

use crate::state_machine::Growth;

/// Whether a write may be refused for lack of memory or disk space. Only a write that adds bytes is, because the others
/// are how a user frees space (Redis: `denyoom`).
#[inline]
pub(crate) fn needs_space(growth: Growth) -> bool {
    growth == Growth::Adds
}

/// Whether the log accepts a write. `free_bytes` excludes the log's reserve. Deletes may use three quarters of that
/// reserve, and the last quarter is kept for the entries of a new leader.
#[inline]
pub(crate) fn log_takes(growth: Growth, free_bytes: i64, reserve_bytes: i64) -> bool {
    free_bytes > 0 || (growth == Growth::Frees && free_bytes + reserve_bytes * 3 / 4 > 0)
}

/// Whether a voter's lack of memory stops the writes that add bytes. Every voter applies what is committed, so a group
/// can hold no more than its smallest voter, whether or not that voter leads.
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

/// The most bytes that the next snapshot may take when a node starts. A snapshot that does not fit is loaded later,
/// when replays have freed the memory.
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

/// Whether a snapshot that has taken `bytes` so far may keep loading beside the old state. At least as much memory
/// again must be spare. Otherwise the old state is freed first.
#[inline]
pub(crate) fn fits_beside(spare_bytes: i64, bytes: u64) -> bool {
    spare_bytes.saturating_sub_unsigned(bytes) > 0
}

/// Whether a replica that has no memory to replay its log asks for a new snapshot instead. The group's present size
/// must be known, and at most `bytes_max`.
pub(crate) fn wants_snapshot(present_bytes: Option<u64>, bytes_max: u64) -> bool {
    present_bytes.is_some_and(|bytes| bytes <= bytes_max)
}

/// Whether a replica has waited for memory for more than an election timeout, and so accepts no further entries. The
/// replica gets a snapshot once its leader compacts the log.
#[inline]
pub(crate) fn refuses_entries(starved_ticks: u64, election_ticks: u32) -> bool {
    starved_ticks > u64::from(election_ticks)
}

/// The voter to which a starved leader hands over: the `best` one, if it ranks above the leader itself.
/// A leader exceeds its budget only if there is no such voter.
pub(crate) fn better_voter<Rank: Ord>(best: Option<(Rank, NodeId)>, own: &Rank) -> Option<NodeId> {
    best.filter(|(rank, _)| rank > own).map(|(_, node)| node)
}

/// Whether a starved leader has been without a successor for long enough to exceed its budget. The other voters first
/// get `timeout_ticks` to answer.
pub(crate) fn has_led_enough(alone_ticks: u64, timeout_ticks: u64) -> bool {
    alone_ticks >= timeout_ticks
}

/// Whether a node can take a replica, given the memory and the disk space that would be left afterwards.
#[inline]
pub(crate) fn takes_replica(memory_left_bytes: i64, disk_left_bytes: i64) -> bool {
    memory_left_bytes >= 0 && disk_left_bytes >= 0
}

/// The bytes of a volume that a shard may use, whatever its settings allow. 1/32 of the volume, but at most 1 GiB, is
/// left for other files. A volume of unknown size counts as unlimited.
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

/// Whether the memory budget has shrunk by more than 1/32, or the previous one is unknown (0). Only then may a follower
/// exceed its budget to reload its data: under an unchanged budget, whatever it held at one time still fits.
/// The tolerance is needed because the default budget follows the machine's memory, which varies from boot to boot.
pub(crate) fn budget_was_lowered(budget_bytes: u64, previous_bytes: u64) -> bool {
    previous_bytes == 0 || budget_bytes < previous_bytes - previous_bytes / 32
}
