//! Decides when a commit round waits for the shard's own disk: not if the disk is late, and longer if it has a queue.
//!
//! # A disk that is late
//!
//! A round normally waits until the log can start another flush: requests that wait form a larger batch. But an SSD may
//! pause for 100 ms, and two followers can commit without the leader's copy (thesis 10.2.1). Its clients should not
//! wait for that one disk.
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
//! # A disk with a queue
//!
//! The shards of a node share its disk, and each flushes its own log. If the disk does 3,000 flushes per second, and 7
//! shards keep two in flight each, a flush waits behind 13 others and takes 4.7 ms. A shard's second flush then gains
//! it nothing, and delays all others. So while flushes are *queued*, a round waits for the flush of the round before it.
//! That halves the queue, and the batches grow instead.
//!
//! # Invariants
//!
//! - Only a batch that is not full waits for a queue, and only for one flush. So the queue never limits the throughput,
//!   and the flushes of a follower on the same shard cannot starve a leader.
//! - A group passes the disk only if all its earlier entries are applied, which shows that its followers commit without
//!   this disk. So if all nodes share the disk that pauses, requests wait and form one batch.
//! - The entries that have passed the disk take at most half of `backlog_bytes_max`. Beyond that, writers wait. The
//!   other half is for the groups that follow another leader.
//! - A disk that stays late is *stalled* after `disk_stall_ms`, and its leaders step down (`shard/stall.rs`).

use ringraft_wal::Wal;

use super::history::MovingAverage;

/// A flush is late once it has taken this multiple of the usual time, plus [`LATE_MARGIN_US`].
const LATE_FACTOR: u64 = 3;
/// The time of a fast flush varies by more than its mean, because it includes a wake-up of the shard.
const LATE_MARGIN_US: u64 = 500;

/// Flushes count as queued if they usually take this multiple of the fastest one, and at least [`QUEUED_US_MIN`].
const QUEUED_FACTOR: u64 = 2;
/// Below this time a queue costs clients little, and cannot be told from the wake-ups of a busy machine.
const QUEUED_US_MIN: u64 = 1_000;

/// What the shard's log can take in this turn.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogState {
    /// It can start another flush.
    pub(crate) can_flush: bool,
    /// The bytes of entries that may still pass the disk.
    pub(crate) passable_bytes: usize,
    /// The number of the last batch whose flush has begun.
    pub(crate) submitted_sequence: u64,
    /// The number of the last batch whose flush has ended.
    pub(crate) durable_sequence: u64,
    /// Other shards flush to the same disk.
    pub(crate) shares_disk: bool,
}

impl LogState {
    #[inline]
    pub(crate) fn of(wal: &Wal, shards: u16) -> Self {
        // A disk that has failed, or has refused a write, is not merely late. Nothing may pile up for it.
        let is_sound = !wal.is_poisoned() && !wal.waits_for_space();
        let passable_bytes = (wal.config().backlog_bytes_max / 2).saturating_sub(wal.backlog_bytes());
        Self {
            can_flush: wal.can_submit(),
            passable_bytes: if is_sound { passable_bytes } else { 0 },
            submitted_sequence: wal.submitted_sequence(),
            durable_sequence: wal.durable_sequence(),
            shares_disk: shards > 1,
        }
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
    /// The time of the fastest flush so far, which has probably waited for no other.
    fastest_us: Option<u64>,
    /// The number of the batch that takes the entries of the last round.
    round_sequence: u64,
}

impl OwnDisk {
    pub(super) fn on_flush_begun(&mut self, now_us: u64) {
        self.began_us.get_or_insert(now_us);
    }

    pub(super) fn on_flushed(&mut self, took_us: u64) {
        self.flush_time.add(took_us);
        self.began_us = None;
        self.fastest_us = Some(self.fastest_us.unwrap_or(took_us).min(took_us));
    }

    pub(super) fn on_round_begun(&mut self, log: LogState) {
        self.round_sequence = log.submitted_sequence + 1;
    }

    /// Whether flushes spend most of their time waiting. A disk that is merely far away is as slow for one flush as for
    /// many, and there a second one in flight does help.
    pub(super) fn are_flushes_queued(&self) -> bool {
        let mean_us = self.flush_time.mean_us;
        mean_us >= QUEUED_US_MIN && self.fastest_us.is_some_and(|fastest_us| mean_us >= QUEUED_FACTOR * fastest_us)
    }

    /// Whether the flush of the last round still stands in a queue with those of other shards.
    pub(super) fn is_last_round_queued(&self, log: LogState) -> bool {
        // A round that appended nothing has no batch, and its number may never become durable.
        let is_in_flight = log.durable_sequence < self.round_sequence.min(log.submitted_sequence);

        // Wait only for a disk that is being timed. Otherwise it could pause without ever becoming late.
        let is_timed = self.began_us.is_some();
        is_in_flight && is_timed && log.shares_disk && self.are_flushes_queued()
    }

    /// When the flush in flight is late.
    pub(super) fn late_at_us(&self) -> Option<u64> {
        // A disk that is always slow would never be late by its own measure, so the followers' time counts too.
        let usual_us = self.flush_time.mean_us.min(self.followers_us.unwrap_or(u64::MAX));
        Some(self.began_us? + LATE_FACTOR * usual_us + LATE_MARGIN_US)
    }
}
