//! The settings that groups use: snapshot settings and the other reloadable settings.
//!
//! The `config` module defines the allowed values.

use crate::background::CopyLimits;
pub use crate::rounds::LargeRound;
use crate::snapshot::ChunkBytes;

/// When snapshots are taken and how fast they move; the same for all groups of a shard.
#[derive(Clone, Copy, Debug)]
pub struct SnapshotSettings {
    /// Checksum of the cluster's identity.
    pub identity: u32,
    /// A snapshot is due when the entries applied since the last one reach both this many bytes and `state_percent` of
    /// the state's size.
    pub log_bytes: u64,
    /// See `log_bytes`.
    pub state_percent: u32,
    /// A snapshot is also due when this many entries were applied since the last one.
    pub log_entries: u64,
    /// If the log has more segments than this, the groups in the oldest one take snapshots, however little they wrote.
    /// The segments that `state_percent` requires do not count. With 0, the number of groups decides.
    pub segments: usize,
    /// Bytes of a full chunk.
    pub chunk_bytes: ChunkBytes,
    /// Snapshot bytes written per tick, over all groups.
    pub write_bytes_per_tick: u64,
    /// Snapshot bytes sent per tick, over all groups.
    pub send_bytes_per_tick: u64,
    /// Concurrent outgoing snapshots, over all groups.
    pub streams_max: usize,
    /// Ticks without a response after which a snapshot transfer is aborted.
    pub timeout_ticks: u32,
}

impl SnapshotSettings {
    /// How long an operator gets. It is far longer than the timeout of a peer, because a snapshot is written at a bounded
    /// rate, and a backup may go to a slow medium.
    pub(crate) fn operator_timeout_ticks(&self) -> u32 {
        self.timeout_ticks.saturating_mul(30)
    }
}

impl Default for SnapshotSettings {
    /// The defaults of the node configuration, for ticks of 25 ms.
    fn default() -> Self {
        Self {
            identity: 0,
            log_bytes: 256 << 20,
            state_percent: 100,
            log_entries: 4_000_000,
            segments: 0,
            chunk_bytes: ChunkBytes::default(),
            write_bytes_per_tick: (256 << 20) / 40,
            send_bytes_per_tick: (128 << 20) / 40,
            streams_max: 2,
            timeout_ticks: 400,
        }
    }
}

/// The settings of a shard that may change while it runs.
#[derive(Clone, Copy, Debug)]
pub struct LiveSettings {
    /// Requests that may wait in a group at once.
    pub proposals_max: usize,
    /// Client connections of a shard at once.
    pub connections_max: usize,
    /// Unsent reply bytes per connection.
    pub reply_bytes_max: usize,
    /// Longest time that a write waits to share a flush with others; 0 disables waiting.
    pub commit_delay_max_us: u64,
    /// Which commit rounds are large.
    pub large_round: LargeRound,
    /// Whether Redis clients may run Lua scripts.
    pub runs_scripts: bool,
    /// Ticks without a finished flush after which leaders step down.
    pub disk_stall_ticks: u32,
    /// Ticks between two exchanges of state digests.
    pub digest_ticks: u32,
    /// A new member becomes a voter when it lacks at most this many committed bytes.
    pub catch_up_bytes: u64,
    /// Limit on the keys that `KEYS` examines, over all groups.
    pub redis_keys_max: usize,
    /// Leaders are balanced group by group, not shard by shard.
    pub spreads_leaders: bool,
    /// The setting `placement` is `even`.
    pub places_evenly: bool,
    /// How long a node may be away before the others take over its groups; 0: for ever.
    pub rebuild_after_ms: u64,
    /// The bounds of the pace of backups, and of snapshots for other nodes.
    pub copies: CopyLimits,
    /// When snapshots are taken, and how fast they move.
    pub snapshots: SnapshotSettings,
}

impl Default for LiveSettings {
    /// The defaults of the node configuration, for ticks of 25 ms.
    fn default() -> Self {
        Self {
            proposals_max: 65_536,
            connections_max: 4_096,
            reply_bytes_max: 16 << 20,
            commit_delay_max_us: 1_500,
            large_round: LargeRound::default(),
            runs_scripts: true,
            disk_stall_ticks: 80,
            digest_ticks: 40,
            catch_up_bytes: 1 << 20,
            redis_keys_max: 100_000,
            spreads_leaders: false,
            places_evenly: true,
            rebuild_after_ms: 900_000,
            copies: CopyLimits::default(),
            snapshots: SnapshotSettings::default(),
        }
    }
}
