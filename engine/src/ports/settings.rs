//! The settings that groups work by: snapshots, and what may change while they run.
//!
//! What the values may be, the configuration says.

use crate::snapshot::ChunkBytes;

/// When snapshots are taken and how fast they move; the same for all groups of a shard.
#[derive(Clone, Copy, Debug)]
pub struct SnapshotSettings {
    /// Checksum of the cluster's identity.
    pub identity: u32,
    /// A snapshot is due when so many bytes of entries were applied since the last one, and as many as `state_percent`
    /// of the state's.
    pub log_bytes: u64,
    /// See `log_bytes`.
    pub state_percent: u32,
    /// It is due as well when so many entries were applied since the last one.
    pub log_entries: u64,
    /// Segments of the log above which the groups in the oldest one take snapshots, however little was written; beside
    /// those that `state_percent` asks for.
    pub segments: usize,
    /// Bytes of a full chunk.
    pub chunk_bytes: ChunkBytes,
    /// Bytes written for snapshots per tick, of all groups.
    pub write_bytes_per_tick: u64,
    /// Bytes sent of snapshots per tick, of all groups.
    pub send_bytes_per_tick: u64,
    /// Snapshots sent at once, of all groups.
    pub streams_max: usize,
    /// Ticks without an answer after which the sending of one is given up.
    pub patience_ticks: u32,
}

impl Default for SnapshotSettings {
    /// What a node's configuration says by default, for ticks of 25 ms.
    fn default() -> Self {
        Self {
            identity: 0,
            log_bytes: 256 << 20,
            state_percent: 100,
            log_entries: 4_000_000,
            segments: 32,
            chunk_bytes: ChunkBytes::default(),
            write_bytes_per_tick: (256 << 20) / 40,
            send_bytes_per_tick: (128 << 20) / 40,
            streams_max: 2,
            patience_ticks: 400,
        }
    }
}

/// The settings of a shard that may change while it runs.
#[derive(Clone, Copy, Debug)]
pub struct LiveSettings {
    /// Requests that may wait in a shard at once.
    pub proposals_max: usize,
    /// Client connections of a shard at once.
    pub connections_max: usize,
    /// Unsent reply bytes per connection.
    pub reply_bytes_max: usize,
    /// Longest time that a write waits for others to be flushed with; 0: none does.
    pub commit_delay_max_us: u64,
    /// Which commit rounds are large.
    pub large_round: LargeRound,
    /// Ticks without a finished flush after which leaders step down.
    pub disk_stall_ticks: u32,
    /// Ticks between two exchanges of state digests.
    pub digest_ticks: u32,
    /// A new member may lack so many bytes of what is committed when it gets its vote.
    pub catch_up_bytes: u64,
    /// When snapshots are taken, and how fast they move.
    pub snapshots: SnapshotSettings,
}

impl Default for LiveSettings {
    /// What a node's configuration says by default, for ticks of 25 ms.
    fn default() -> Self {
        Self {
            proposals_max: 65_536,
            connections_max: 4_096,
            reply_bytes_max: 16 << 20,
            commit_delay_max_us: 3_000,
            large_round: LargeRound::default(),
            disk_stall_ticks: 80,
            digest_ticks: 40,
            catch_up_bytes: 1 << 20,
            snapshots: SnapshotSettings::default(),
        }
    }
}

/// From which size on a commit round is large. Only the simulator, whose loads are small, has other values than the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LargeRound {
    /// With so many requests, a leader tries whether a quorum alone commits faster.
    pub requests: usize,
    /// With so many bytes of entries, at least 1, a follower starts their flush before it applies earlier entries. To apply less
    /// takes no longer than the extra turn.
    pub bytes: usize,
}

impl Default for LargeRound {
    fn default() -> Self {
        Self { requests: 16, bytes: 12 << 10 }
    }
}
