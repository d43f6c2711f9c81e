//! The status of a shard as JSON. The shard writes these types, and every reader parses them.
//!
//! Invariant: a key that an older release lacks gets its default, so a new field needs a default that is true of such a node.
//! The fields without a comment are explained at `ShardStatus` of the engine, which is frozen.
#![allow(missing_docs)]

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::status::{ElsewhereView, FollowerView, NodeView, ReplicaView};

/// The state of one shard.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ShardReport {
    pub node: u64,
    pub shard: u16,
    pub cluster_id: String,
    pub now_us: u64,
    pub groups: Vec<ReplicaReport>,
    pub counters: CounterReport,
    pub peer_messages_dropped: u64,
    pub topology_epoch: u64,
    pub nodes: Vec<PeerNodeReport>,
    pub elsewhere: Vec<ElsewhereView>,
    pub http_address: String,
    pub grpc_address: String,
    pub tls: String,
    pub certificate_ends_s: u64,
    pub plain_connections: u64,
    pub plain_connections_ever: u64,
    pub access_epoch: u64,
    pub access_enforced: bool,
    pub peers_connected: Vec<u64>,
    pub doubled_nodes: Vec<u64>,
    pub missing_founders: Vec<u64>,
    pub instances: BTreeMap<u64, String>,
    pub losses: Vec<LossReport>,
    pub clients: u64,
    pub disk_stalled: bool,
    pub disk_slow: bool,
    pub room: Option<RoomReport>,
    pub damaged_files: Vec<String>,
    pub repair: Option<RepairProgress>,
    pub warnings: Vec<String>,
    pub commit_latency: Option<LatencyTotals>,
    pub wal: WalReport,
    /// The node's version; empty up to 0.1.1.
    pub release: String,
    /// The settings whose new values wait for a restart, and `program` if the binary was replaced.
    pub needs_restart: Option<Vec<String>>,
    /// The CPU time of the node's process since its start, all shards together.
    pub process_cpu_us: Option<u64>,
    /// Whether the node's disk and network together are far slower than the other nodes'.
    pub slow: bool,
    /// An operator has drained the node, so it should lead no group. This survives a restart.
    pub drained: bool,
    /// The node was told to stop.
    pub stopping: bool,
    /// One of the shard's warnings describes a problem that keeps a replica from recovering until an operator acts.
    pub needs_operator: bool,
    /// The nodes that are getting their first data.
    pub joining_nodes: Vec<u64>,
    /// The minimum number of voters that each group should have once its membership changes are complete.
    pub voters_wanted: u64,
    /// The addresses of this node's shards; empty while it is no member.
    pub shard_addresses: Vec<String>,
    /// The number of shards that the cluster is changing to, if it is.
    pub next_shards: Option<u16>,
    /// The number of shards that the data directory has recorded for the next start.
    pub shards_at_next_start: Option<u16>,
    /// How many connections so far came from clients that cannot adapt to a change of the number of shards; `None` if
    /// the node cannot change that number.
    pub old_clients: Option<u64>,
    /// The zone of this node in the topology.
    pub zone: Option<String>,
    /// For each zone, the groups that would lose their majority if that zone failed. Only shard 0 reports this.
    pub stopped_by_zones: BTreeMap<String, Vec<u32>>,
    /// The groups that this shard leads by the choice of an operator.
    pub pinned_groups: Vec<u32>,
    /// `io_uring` or `epoll`.
    pub io_backend: String,
    /// Limitations of the machine that affect this shard, with their remedies. Unlike warnings, they last until a
    /// restart.
    pub caveats: Vec<String>,
    /// For how long each kind of background work has been under way, if at all.
    pub background_us: BTreeMap<String, u64>,
    /// The nodes in `peers_connected` that have not answered for seconds, or answer only after an election timeout.
    pub silent_peers: Vec<u64>,
    /// The shard started only seconds ago, so its links may still be coming up.
    pub just_started: bool,
    /// The replication factor of the topology; `None` if the node's release cannot change it.
    pub replication_factor: Option<u32>,
    /// The node's setting `placement`; `None` if its release has no such setting.
    pub placement: Option<String>,
    /// The moves that are still to come. Only the shard that leads group 0 reports this.
    pub outlook: Option<OutlookReport>,
    /// How often in a row the node has ended without being asked to. It is 0 again after a calm time.
    pub recent_crashes: u32,
    /// The start and end of each time in the last seconds in which the running shard waited unusually long for a flush,
    /// by the clock of `now_us`.
    pub slow_flushes_us: Vec<[u64; 2]>,
    /// Makes a [`StatusRefusal`] fail to parse as a status: its `error` is a string, which does not deserialize as
    /// `()`.
    #[serde(skip_serializing)]
    pub error: (),
}

impl ShardReport {
    /// Parses a status. Use this instead of `serde_json`, which would compile the large parser again in the calling crate.
    ///
    /// # Errors
    /// The text is not the JSON of a status.
    pub fn parse(text: &str) -> serde_json::Result<Self> {
        serde_json::from_str(text)
    }
}

/// The reply that a shard sends instead of its status to a user who lacks permission to see the status.
#[derive(Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{error}")]
#[serde(deny_unknown_fields)]
pub struct StatusRefusal {
    pub error: String,
}

/// What the controller still has to do, as of its latest plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OutlookReport {
    /// The epoch of the topology that was planned from.
    pub epoch: u64,
    /// The groups whose members are not known to match their target. Right after a change of the topology, these are all.
    pub groups_moving: u32,
    /// The other groups that get a new target now, or as soon as earlier moves have ended. More may follow them.
    pub groups_waiting: u32,
    /// The groups that should move but cannot, because a node is down or has no room.
    pub groups_held_back: u32,
    /// The setting `placement` of all running nodes; `None` while they disagree, or one may not have reported yet.
    pub placement: Option<String>,
    /// The nodes that have no memory or disk space for another group.
    pub short_nodes: Vec<u64>,
}

/// The state of one replica.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplicaReport {
    pub group: u32,
    pub role: String,
    pub term: u64,
    pub leader: Option<u64>,
    pub leader_since_us: Option<u64>,
    pub serving: bool,
    pub commit_index: u64,
    pub last_applied: u64,
    pub first_index: u64,
    pub last_index: u64,
    pub durable_index: u64,
    pub snapshot_index: u64,
    pub keys: u64,
    pub sessions: u64,
    pub state_hash: String,
    pub waiting: u64,
    pub elections: u64,
    pub voters: Vec<u64>,
    pub outgoing: Vec<u64>,
    pub learners: Vec<u64>,
    pub membership_index: u64,
    pub target: Option<TargetReport>,
    pub change: String,
    pub followers: Vec<FollowerView>,
    /// The memory of its keys and sessions; 0 up to 0.1.3.
    pub data_bytes: u64,
    /// The size that a snapshot of them would have; 0 up to 0.1.3.
    pub snapshot_bytes: u64,
}

impl ReplicaReport {
    /// Whether its members are being changed, or may be.
    #[must_use]
    pub fn is_changing(&self) -> bool {
        !self.outgoing.is_empty() || !matches!(self.change.as_str(), "idle" | "settled")
    }
}

/// The members that a group should have.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TargetReport {
    pub voters: Vec<u64>,
    pub learners: Vec<u64>,
}

/// Another node, by its latest report.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PeerNodeReport {
    pub node: u64,
    pub alive: bool,
    pub epoch: u64,
    pub release: String,
    pub requests_per_second: u64,
    pub leader_priority: u32,
    pub http_address: String,
    pub grpc_address: String,
}

/// Counts since the shard started.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CounterReport {
    pub requests_proposed: u64,
    pub reads: u64,
    pub snapshots_installed: u64,
    pub scrubs: u64,
    pub damages_found: u64,
    pub repairs: u64,
    /// The other counters, which only people read.
    #[serde(flatten)]
    pub others: BTreeMap<String, u64>,
}

/// Entries that a node had acknowledged and does not hold any more.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LossReport {
    pub group: u32,
    pub node: u64,
    pub first_index: u64,
    pub last_index: u64,
}

/// The memory and disk space of a shard and its node, and their clocks.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RoomReport {
    pub memory_bytes: u64,
    pub memory_budget_bytes: u64,
    pub memory_room_bytes: Option<u64>,
    pub data_bytes: u64,
    pub disk_room_bytes: Option<u64>,
    pub clock_off_ms: i64,
    pub log_time_ahead_ms: u64,
}

/// The progress of a repair.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RepairProgress {
    pub stage: String,
    pub waits_for: Vec<u64>,
    pub groups_left: Vec<u32>,
}

/// A latency since the start.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LatencyTotals {
    pub count: u64,
    pub sum_us: u64,
    pub max_us: u64,
}

/// The state of a shard's WAL.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WalReport {
    pub durable_sequence: u64,
    pub flushes: u64,
    pub flush_latency: Option<LatencyTotals>,
    pub bytes_written: u64,
    pub record_bytes: u64,
    pub segments: u64,
    pub pool_free: u64,
    pub full: bool,
    pub pool_empty: u64,
}

impl From<ReplicaReport> for ReplicaView {
    fn from(replica: ReplicaReport) -> Self {
        Self {
            group: replica.group,
            role: replica.role,
            term: replica.term,
            leader: replica.leader,
            leader_since_us: replica.leader_since_us,
            serving: replica.serving,
            commit_index: replica.commit_index,
            last_applied: replica.last_applied,
            last_index: replica.last_index,
            keys: replica.keys,
            voters: replica.voters,
            learners: replica.learners,
            snapshot_index: replica.snapshot_index,
            followers: replica.followers,
        }
    }
}

impl From<PeerNodeReport> for NodeView {
    fn from(report: PeerNodeReport) -> Self {
        let PeerNodeReport { node, alive, release, requests_per_second, http_address, grpc_address, .. } = report;
        Self { node, alive, release, requests_per_second, http_address, grpc_address }
    }
}
