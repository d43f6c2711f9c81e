//! The rules of room, of clocks and of probation, one function each. `planted.rs` breaks them for the simulator.

use ringraft_net::wire::Condition;

use crate::state_machine::Growth;

/// Clocks that differ by no more than this agree.
pub(crate) const CLOCKS_APART_MS: u64 = 250;

/// Bounds of the latest and the earliest time that a majority of the clocks can show, whatever this node's clock shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MajorityClocks {
    pub(crate) earliest_min_ms: u64,
    pub(crate) latest_min_ms: u64,
    pub(crate) latest_max_ms: u64,
}

/// A node's clock counts only as far as a majority of the clocks bears it out. Else a lower bound of theirs counts, so
/// that no key expires early. A node without a wall clock has no time.
#[inline]
pub(crate) fn agreed_time(own_ms: u64, clocks: &MajorityClocks) -> u64 {
    if own_ms > clocks.latest_max_ms.saturating_add(CLOCKS_APART_MS) {
        clocks.latest_min_ms
    } else if own_ms > 0 && own_ms < clocks.earliest_min_ms.saturating_sub(CLOCKS_APART_MS) {
        clocks.earliest_min_ms
    } else {
        own_ms
    }
}

/// The time of a log is compared only with what a majority of the clocks shows, never with this node's alone.
#[inline]
pub(crate) fn clocks_that_count(_own_ms: u64, of_majority: (u64, u64)) -> (u64, u64) {
    of_majority
}

/// The balance of leaders gives no group to a node that is slow, full, drained, still applying, or on probation.
pub(crate) fn may_get_groups(is_fit: bool, is_on_probation: bool) -> bool {
    is_fit && !is_on_probation
}

/// A node waits twice as long for groups each time that it has had trouble.
pub(crate) fn next_probation_us(last_us: u64, least_us: u64) -> u64 {
    (2 * last_us).max(least_us)
}

/// Only a write that adds bytes is refused for want of room. The others are the way out (Redis: `denyoom`).
#[inline]
pub(crate) fn needs_room(growth: Growth) -> bool {
    growth == Growth::Adds
}

/// The last bytes of a log are for deletes, and the very last for the entries of a new leader.
#[inline]
pub(crate) fn log_takes(growth: Growth, room_bytes: i64, reserve_bytes: i64) -> bool {
    room_bytes > 0 || (growth == Growth::Frees && room_bytes + reserve_bytes * 3 / 4 > 0)
}

/// Every voter applies what is committed, so a group holds no more than its smallest voter, leader or not.
#[inline]
pub(crate) fn lacks_memory(voter: &Condition, _is_leader: bool) -> bool {
    voter.memory_room_bytes <= 0
}

/// A follower stays behind rather than take what would kill it. The others have committed it without that follower.
#[inline]
pub(crate) fn can_follow(headroom_bytes: i64, bytes: u64) -> bool {
    headroom_bytes.saturating_sub_unsigned(bytes) > 0
}

/// A snapshot is loaded beside the old state only if that leaves as much room again. Else the old state goes first.
#[inline]
pub(crate) fn fits_beside(room_bytes: i64, bytes: u64) -> bool {
    (room_bytes / 2).saturating_sub_unsigned(bytes) > 0
}

/// A node gets a replica only if memory and disk have something left after it.
#[inline]
pub(crate) fn takes_replica(memory_left_bytes: i64, disk_left_bytes: i64) -> bool {
    memory_left_bytes >= 0 && disk_left_bytes >= 0
}
