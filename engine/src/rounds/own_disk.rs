//! Notices when the shard's own disk is late, so that commit rounds can go on without it.
//!
//! # The problem
//!
//! A round normally waits until the log can start another flush: requests that wait form a larger batch. But an SSD may
//! pause for 100 ms, and two followers can commit without the leader's copy (thesis 10.2.1). Its clients should not
//! wait for that one disk.
//!
//! # An example
//!
//! Flushes usually take 100 us, so one is *late* after 3 x 100 + 500 = 800 us.
//!
//! ```text
//!   own disk    |== flush, paused for 100 ms ===========================|== all that has gathered ==|
//!                  late
//!   rounds      |==|  |==|  |==|  |==|  |==|  |==|  |==|  |==|  |==|  |==|
//! ```
//!
//! These rounds *pass* the disk. Their entries go to all followers, and gather in the log's memory.
//!
//! # Invariants
//!
//! - A group passes the disk only if all its earlier entries are applied, which shows that its followers commit without
//!   this disk. So if all nodes share the disk that pauses, requests wait and form one batch.
//! - The entries that have passed the disk take at most half of `backlog_bytes_max`. Beyond that, writers wait. The
//!   other half is for the groups that follow another leader.
//! - A disk that stays late is *stalled* after `disk_stall_ms`, and its leaders step down (`shard/stall.rs`).

use ringraft_wal::{Disk, Wal};

use super::history::MovingAverage;

/// A flush is late once it has taken this multiple of the usual time, plus [`LATE_MARGIN_US`].
const LATE_FACTOR: u64 = 3;
/// The time of a fast flush varies by more than its mean, because it includes a wake-up of the shard.
const LATE_MARGIN_US: u64 = 500;

/// What the shard's log can take in this turn.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogState {
    /// It can start another flush.
    pub(crate) can_flush: bool,
    /// The bytes of entries that may still pass the disk.
    pub(crate) passable_bytes: usize,
}

impl LogState {
    #[inline]
    pub(crate) fn of<D: Disk>(wal: &Wal<D>) -> Self {
        // A disk that has failed, or has refused a write, is not merely late. Nothing may pile up for it.
        let is_sound = !wal.is_poisoned() && !wal.waits_for_space();
        let passable_bytes = (wal.config().backlog_bytes_max / 2).saturating_sub(wal.backlog_bytes());
        Self { can_flush: wal.can_submit(), passable_bytes: if is_sound { passable_bytes } else { 0 } }
    }
}

/// The usual time of a flush, and the age of the present one.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OwnDisk {
    pub(super) flush_time: MovingAverage,
    /// The time in which two peers could receive and flush an entry, if they have measured that.
    pub(super) followers_us: Option<u64>,
    /// When the flush began that is being timed. One flush is timed at a time.
    began_us: Option<u64>,
}

impl OwnDisk {
    pub(super) fn on_flush_begun(&mut self, now_us: u64) {
        self.began_us.get_or_insert(now_us);
    }

    pub(super) fn on_flushed(&mut self, took_us: u64) {
        self.flush_time.add(took_us);
        self.began_us = None;
    }

    /// When the flush in flight is late.
    pub(super) fn late_at_us(&self) -> Option<u64> {
        // A disk that is always slow would never be late by its own measure, so the followers' time counts too.
        let usual_us = self.flush_time.mean_us.min(self.followers_us.unwrap_or(u64::MAX));
        Some(self.began_us? + LATE_FACTOR * usual_us + LATE_MARGIN_US)
    }
}
