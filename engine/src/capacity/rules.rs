//! The rules of memory and disk space, one function each. `planted.rs` breaks them for the simulator.

use ringraft_net::internal::HealthReport;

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

/// A replica stays behind rather than grow beyond what its node has left.
#[inline]
pub(crate) fn growth_bytes(left_bytes: i64) -> i64 {
    left_bytes
}

/// A start passes through every size that a group has had since its newest snapshot, so those count as memory.
pub(crate) fn replay_excess(bytes: u64) -> u64 {
    bytes
}

/// A start loads snapshots only as far as they fit. The others are loaded when replays have freed the memory.
pub(crate) fn loaded_at_start(left_bytes: u64) -> u64 {
    left_bytes
}

/// A replica that is behind counts with the size that its group has now. Its own may be long gone.
pub(crate) fn present_bytes(_own_bytes: u64, reported_bytes: u64) -> u64 {
    reported_bytes
}

/// A snapshot is loaded beside the old state only while that leaves as much again. Else the old state goes first.
#[inline]
pub(crate) fn fits_beside(spare_bytes: i64, bytes: u64) -> bool {
    spare_bytes.saturating_sub_unsigned(bytes) > 0
}

/// A replica that cannot get through its log skips it by a new snapshot, if it can hold the group's present state.
pub(crate) fn wants_snapshot(present_state_fits: bool) -> bool {
    present_state_fits
}

/// A replica that is starved for an election timeout takes no further entries. It gets a snapshot once its leader cuts the log.
#[inline]
pub(crate) fn refuses_entries(starved_ticks: u64, election_ticks: u32) -> bool {
    starved_ticks > u64::from(election_ticks)
}

/// A leader passes its budget only if no other voter is better off.
pub(crate) fn leader_may_overdraw(has_better_voter: bool) -> bool {
    !has_better_voter
}

/// It first gives them the time to answer.
pub(crate) fn has_led_enough(led_ticks: u64, patience_ticks: u64) -> bool {
    led_ticks >= patience_ticks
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

/// A shard has a claim to the space that its data needs, whatever its files take now.
pub(crate) fn claimed_space(_file_bytes: u64, needed_bytes: u64) -> u64 {
    needed_bytes
}

/// A follower passes only a budget that is smaller than before. Under the same one, all that it has held together fits.
/// The default follows the machine's memory, which varies a little from boot to boot.
pub(crate) fn is_lowered(budget_bytes: u64, before_bytes: u64) -> bool {
    before_bytes == 0 || budget_bytes < before_bytes - before_bytes / 32
}
