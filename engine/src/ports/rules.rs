//! The rules of clocks, probation, leases, versions and full logs, one function each. `planted.rs` breaks them for the simulator.

/// Clocks that differ by no more than this agree.
pub(crate) const CLOCKS_APART_MS: u64 = 250;

/// Bounds of the latest and the earliest time that a majority of the clocks can show, whatever this node's clock shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MajorityClocks {
    pub(crate) earliest_min_ms: u64,
    pub(crate) latest_min_ms: u64,
    pub(crate) latest_max_ms: u64,
}

/// Returns this node's wall clock, unless a majority of the clocks contradicts it. In that case it returns a lower
/// bound of the majority's time, so that no key expires early. A node without a wall clock (`own_ms` is 0) gets 0.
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

/// The earliest and the latest time that a majority of `voters` clocks can show; `None` if too few are known. `bounds`
/// has the lower and the upper bound of each known clock.
/// The time of a log is compared only with these times, never with this node's clock alone.
pub(crate) fn clocks_that_count(
    _own_ms: u64,
    bounds: &(impl Iterator<Item = (u64, u64)> + Clone),
    voters: usize,
) -> Option<(u64, u64)> {
    let is_majority =
        |holds: &dyn Fn((u64, u64)) -> bool| 2 * bounds.clone().filter(|other| holds(*other)).count() > voters;
    let earliest_ms = bounds.clone().map(|(low, _)| low).filter(|ms| is_majority(&|(low, _)| low >= *ms)).max()?;
    let latest_ms = bounds.clone().map(|(_, high)| high).filter(|ms| is_majority(&|(_, high)| high <= *ms)).min()?;
    Some((earliest_ms, latest_ms))
}

/// The length of a node's next probation: twice that of its last one, and at least `least_us`.
pub(crate) fn next_probation_us(last_us: u64, least_us: u64) -> u64 {
    (2 * last_us).max(least_us)
}

/// Whether a follower is still bound by its promise not to vote. The promise holds even if the leader refuses
/// connections, because a firewall can do that too (thesis 6.4.1). Unless the leader has waived leases, the follower
/// always counts as bound: it may have made a promise before it restarted.
pub(crate) fn promise_binds(is_waived: bool, until_us: u64, now_us: u64) -> bool {
    !is_waived || now_us < until_us
}

/// A replica hears its leader even when the log is full, if its entries before `end` hold the oldest segment and some of
/// them are not committed. Nobody else can commit or replace those, so the log would stay full.
pub(crate) fn hears_leader_when_full(commit_index: u64, end: u64) -> bool {
    commit_index + 1 < end
}

/// Whether a follower that lacks `lacked_bytes` of uncommitted entries has room for one more. After an election it can
/// commit none of them before it holds them all (Raft 5.4.2). One entry alone always fits into a file.
#[inline]
pub(crate) fn has_room_for_tail(lacked_bytes: u64, entry_bytes: u64, room_bytes: u64) -> bool {
    lacked_bytes == 0 || lacked_bytes + entry_bytes <= room_bytes
}
