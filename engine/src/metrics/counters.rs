//! A shard's counters since its start, shown by `status` and the metrics.
//!
//! Invariant: counters never decrease. The field names are the JSON keys of `status`.

use super::histogram::Histogram;

/// Counts since the shard started.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub struct Counters {
    /// Turns of the shard.
    pub turns: u64,
    /// Entries proposed by leaders here.
    pub entries_proposed: u64,
    /// Client requests in the proposed entries.
    pub requests_proposed: u64,
    /// Reads answered.
    pub reads: u64,
    /// The part of `reads` that a leader answered under its lease.
    pub lease_reads: u64,
    /// The part of `reads` that a replica answered after asking its leader.
    pub follower_reads: u64,
    /// Replies sent to clients.
    pub replies: u64,
    /// Requests refused because a bound was reached.
    pub overloaded: u64,
    /// Writes refused because a voter is out of memory.
    pub out_of_memory: u64,
    /// Requests for slots or groups served elsewhere.
    pub moved: u64,
    /// AppendEntries refused because the disk is full.
    pub appends_refused_full: u64,
    /// Votes and term changes refused because the disk is full.
    pub messages_refused_full: u64,
    /// Times that a follower of a leader here had lost entries which it had acknowledged.
    pub losses_of_followers: u64,
    /// Replies deferred because their client had not read earlier ones.
    pub replies_put_off: u64,
    /// Client connections closed because the client did not read its replies, or the node lacked memory for them.
    pub clients_overflowed: u64,
    /// Client frames that were refused as malformed.
    pub bad_frames: u64,
    /// Times a leader here stepped down because its own flushes stopped.
    pub disk_stalls: u64,
    /// Receive buffers allocated (the rest was reused).
    pub buffers_allocated: u64,
    /// State digests compared with a leader's.
    pub digests_compared: u64,
    /// Membership entries proposed by leaders here.
    pub memberships_proposed: u64,
    /// Replicas made here since the start.
    pub replicas_created: u64,
    /// Replicas discarded here since the start.
    pub replicas_dropped: u64,
    /// Frames of peers for groups that this node has no replica of.
    pub frames_without_replica: u64,
    /// Snapshots taken whose mark is durable.
    pub snapshots_taken: u64,
    /// Snapshots that could not be taken, sent or received.
    pub snapshots_failed: u64,
    /// Snapshots received from leaders that replaced a log here.
    pub snapshots_installed: u64,
    /// Snapshots sent completely.
    pub snapshots_sent: u64,
    /// Finished passes of the scrub.
    pub scrubs: u64,
    /// Damaged files that were found while the shard ran.
    pub damages_found: u64,
    /// Repairs that were completed.
    pub repairs: u64,
    /// Bytes of changes sent to watches, plus the overhead charged for visiting the watches.
    pub watch_bytes: u64,
}

/// Latency totals since the start. The mean of an interval is the increase of the sum divided by the increase of the
/// count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct LatencyStatus {
    /// The number of measurements.
    pub count: u64,
    /// The sum of all latencies, in microseconds.
    pub sum_us: u64,
    /// The highest latency of the last minute, in microseconds.
    pub max_us: u64,
}

impl LatencyStatus {
    pub(crate) fn of(histogram: &Histogram) -> Self {
        Self { count: histogram.count(), sum_us: histogram.sum(), max_us: histogram.maximum() }
    }
}

/// The state of a shard's WAL.
#[derive(Clone, Debug, serde::Serialize)]
pub struct WalStatus {
    /// Highest batch that is durable.
    pub durable_sequence: u64,
    /// Flushes done.
    pub flushes: u64,
    /// From the turn that handed a flush batch to the disk until the turn that saw it durable.
    pub flush_latency: LatencyStatus,
    /// Bytes written, padding included.
    pub bytes_written: u64,
    /// Bytes of records accepted, without batch headers and block padding.
    pub record_bytes: u64,
    /// Segments with live records.
    pub segments: u64,
    /// Segments ready for use.
    pub pool_free: u64,
    /// Whether the disk has no space for more data, or had none for the last segment.
    pub full: bool,
    /// Times a segment was needed and none was ready.
    pub pool_empty: u64,
}

/// The memory and disk space of a shard and its node, and their clocks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct RoomStatus {
    /// The memory that the node uses.
    pub memory_bytes: u64,
    /// Its budget; 0 if it has none.
    pub memory_budget_bytes: u64,
    /// How much its data may grow in memory before writes are refused; `None` without a budget.
    pub memory_room_bytes: Option<u64>,
    /// The memory of the groups of this shard.
    pub data_bytes: u64,
    /// How much the data of this shard may grow on the disk; `None` if its volume is not known.
    pub disk_room_bytes: Option<u64>,
    /// How far the node's wall clock is ahead of the other nodes' clocks; 0 if they agree.
    pub clock_off_ms: i64,
    /// How far the time of a group's log is ahead of the clocks, at most.
    pub log_time_ahead_ms: u64,
}
