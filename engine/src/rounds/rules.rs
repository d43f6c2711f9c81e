//! The rules of commit rounds, one function each. `planted.rs` breaks them for the simulator.

/// A stream of requests has ended after a long pause. Its clients may be gone, so no new request waits for them.
#[inline]
pub(crate) fn stream_has_ended(now_us: u64, last_round_us: u64, pause_max_us: u64) -> bool {
    now_us > last_round_us + pause_max_us
}

/// Requests wait for others only until a deadline, and the shard wakes up at that time. Returns whether they still wait.
#[inline]
pub(crate) fn hold_requests(now_us: u64, deadline_us: u64, wake_at_us: &mut Option<u64>) -> bool {
    *wake_at_us = (now_us < deadline_us).then_some(deadline_us);
    wake_at_us.is_some()
}

/// Clients wait for a majority, never for one particular disk. So from `late_at_us` on, rounds do not wait for the
/// leader's own flush (thesis 10.2.1).
#[inline]
pub(crate) fn is_disk_late(now_us: u64, late_at_us: u64) -> bool {
    now_us >= late_at_us
}

/// Whether a flush starts at the end of a turn. It always does, however few `bytes` there are: only requests are held
/// back for batching, never records.
#[inline]
pub(crate) fn flush_starts(_bytes: usize) -> bool {
    true
}
