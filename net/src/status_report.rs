//! The status of a shard. The shard fills these types in, and its metrics, the gateway and all tools read them.
//!
//! A field's name is its key in the JSON that clients get.
//! Invariant: a key that is missing gets its default. So a new field needs a default that is true of the release before.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::condition::Condition;
use crate::traffic::TrafficReport;
use crate::wire::{Conflict, ConflictCause};

/// The state of one shard.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ShardReport {
    /// The node.
    pub node: u64,
    /// The shard.
    pub shard: u16,
    /// The cluster, 32 hexadecimal digits.
    pub cluster_id: String,
    /// The node's monotonic clock, in microseconds.
    pub now_us: u64,
    /// Groups hosted here.
    pub groups: Vec<ReplicaReport>,
    /// Counts since start.
    pub counters: Counters,
    /// Messages to peers dropped at the bound of a queue.
    pub peer_messages_dropped: u64,
    /// Epoch of the topology this shard acts on.
    pub topology_epoch: u64,
    /// The status of the other nodes; empty except in shard 0.
    pub nodes: Vec<PeerNodeReport>,
    /// Groups of this shard without a replica here, as reported by their leaders.
    pub elsewhere: Vec<ElsewhereReport>,
    /// This node's HTTP address; empty if it has none.
    pub http_address: String,
    /// This node's gRPC address; empty if it has none.
    pub grpc_address: String,
    /// Which connections are TLS: `off`, `accept`, `prefer` or `require`.
    pub tls: String,
    /// When the node's certificate expires, in seconds since 1970; 0 if it has none.
    pub certificate_ends_s: u64,
    /// Open connections to this node that are not TLS, those to `metrics_address` and `pprof_address` not counted.
    pub plain_connections: u64,
    /// Connections without TLS since the node started.
    pub plain_connections_ever: u64,
    /// The epoch of the users and roles that this shard uses, once its node has stored them; 0 if there are none.
    pub access_epoch: u64,
    /// Whether users may do only what their roles allow.
    pub access_enforced: bool,
    /// Peers whose link is up.
    pub peers_connected: Vec<u64>,
    /// Nodes that run as more than one process, because a copy of their data directory was started.
    pub doubled_nodes: Vec<u64>,
    /// The founders that have not admitted this new node yet. It participates once enough of them have.
    pub missing_founders: Vec<u64>,
    /// The instance of each known node's data directory. It is text, because many programs round large numbers.
    pub instances: BTreeMap<u64, String>,
    /// The latest losses of acknowledged entries since this shard started, on this node and on the followers of its
    /// leaders.
    pub losses: Vec<LossReport>,
    /// The nodes that hold acknowledged writes which the others may have lost, as far as this shard knows.
    pub lost_writes: Vec<LostWritesReport>,
    /// Open client connections.
    pub clients: u64,
    /// What speaks against this shard, by its own findings.
    pub condition: Condition,
    /// Whether this shard's own flushes have stopped.
    pub disk_stalled: bool,
    /// Whether this shard's flushes are far slower than those of the other nodes.
    pub disk_slow: bool,
    /// The space of this shard and its node.
    pub room: RoomReport,
    /// The files that were found damaged while the shard ran, and are not replaced yet.
    pub damaged_files: Vec<String>,
    /// The repair of this shard's log, if one is in progress.
    pub repair: Option<RepairProgress>,
    /// What is wrong now, with the remedies.
    pub warnings: Vec<String>,
    /// What each of the `warnings` is about, in the same order.
    pub warning_topics: Vec<WarningTopic>,
    /// From the proposal of an entry until it is committed, applied and answered by the leader that proposed it.
    pub commit_latency: LatencyTotals,
    /// The write-ahead log.
    pub wal: WalReport,
    /// The node's version.
    pub release: String,
    /// The settings whose new values wait for a restart, and `program` if the binary was replaced.
    pub needs_restart: Vec<String>,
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
    pub shards_at_next_start: u16,
    /// How many connections so far came from clients that cannot adapt to a change of the number of shards.
    pub old_clients: u64,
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
    /// The replication factor of the topology.
    pub replication_factor: u32,
    /// The node's setting `placement`.
    pub placement: String,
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
    /// What its clients do, if the question has asked for that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traffic: Option<TrafficReport>,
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
    /// Why there is no status.
    pub error: String,
}

/// What a warning is about, for programs.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct WarningTopic {
    /// The kind of trouble, such as `disk_space`.
    pub code: String,
    /// The other node that it concerns, if there is one.
    pub node: Option<u64>,
}

/// Why a group has lost a leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LeaderMove {
    /// The node that has led.
    pub from: u64,
    /// The term in which it has led.
    pub term: u64,
    /// The code of the cause, such as `stalled` or `balance`.
    pub why: String,
    /// Whether nothing was wrong: an operator or the cluster has asked for the move.
    pub was_planned: bool,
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
    /// The nodes that are away, or have only just returned.
    pub absences: Vec<AbsenceReport>,
}

/// A node that is away or has only just returned, and what happens to its groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AbsenceReport {
    /// The node.
    pub node: u64,
    /// The time since it first went away. Short returns in between do not count as its end.
    pub since_ms: u64,
    /// If it is back: the time until groups may move to it again.
    pub steady_in_ms: Option<u64>,
    /// The time until the others take over its groups, or 0 if that is due. `None` if they never do, because the node is
    /// drained or `rebuild_after_ms` is 0.
    pub rebuild_in_ms: Option<u64>,
    /// Whether an operator has drained it.
    pub drained: bool,
    /// The groups in which it votes, or is meant to.
    pub groups: u32,
    /// Those of them that no other node can take over.
    pub groups_kept: u32,
    /// The reason for the first of those.
    pub kept_for: Option<Obstacle>,
}

impl AbsenceReport {
    /// Whether the node has been away for `rebuild_after_ms`, and still is.
    #[must_use]
    pub fn is_lost(&self) -> bool {
        self.steady_in_ms.is_none() && self.rebuild_in_ms == Some(0)
    }
}

/// Why a replica cannot move to another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Obstacle {
    /// Its group has no majority.
    NoMajority,
    /// Every node that could take it has a replica of that group already.
    NoSpareNode,
    /// Its group would be less safe from the failure of a zone.
    Zones,
    /// The nodes that could take it are short of memory or disk space.
    NoRoom,
}

/// Numbers of requests for one group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupRequestCounts {
    /// Those that only read.
    pub reads: u64,
    /// All others.
    pub writes: u64,
}

/// The state of one replica.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplicaReport {
    /// The group.
    pub group: u32,
    /// `follower`, `pre_candidate`, `candidate` or `leader`.
    pub role: String,
    /// Current term.
    pub term: u64,
    /// The leader as far as this replica knows.
    pub leader: Option<u64>,
    /// When this leader became known, in microseconds of the node's clock. See `ShardReport::now_us`.
    pub leader_since_us: Option<u64>,
    /// Whether this replica has applied what was committed before its start.
    pub serving: bool,
    /// Highest committed entry known here.
    pub commit_index: u64,
    /// Highest applied entry.
    pub last_applied: u64,
    /// The first entry of the log.
    pub first_index: u64,
    /// The last entry of the log.
    pub last_index: u64,
    /// The highest entry that is durable on this node's disk.
    pub durable_index: u64,
    /// The last entry in the newest snapshot; 0 without one.
    pub snapshot_index: u64,
    /// The number of keys, without the cluster's own.
    pub keys: u64,
    /// Open client sessions.
    pub sessions: u64,
    /// Rolling state hash at `last_applied`, in hexadecimal.
    pub state_hash: String,
    /// Requests waiting.
    pub waiting: u64,
    /// Elections started here.
    pub elections: u64,
    /// The voters of the last configuration in the log. The list is empty while they are unknown.
    pub voters: Vec<u64>,
    /// The old voters of a joint configuration.
    pub outgoing: Vec<u64>,
    /// The members that have no vote.
    pub learners: Vec<u64>,
    /// The index of the entry with this configuration, or 0 if it is older than the log.
    pub membership_index: u64,
    /// The members that the group should have, as far as this replica knows.
    pub target: Option<TargetReport>,
    /// On a leader that has a target: `settled`, `committing`, `catching_up`, `handing_over`, `joint`, `no_room`, `paused`
    /// while its move may be taken back, or `outdated` while this node does not know the newest topology that the group has
    /// acted on; else `idle`.
    pub change: String,
    /// On a leader: the other members.
    pub followers: Vec<FollowerReport>,
    /// The memory of its keys and sessions.
    pub data_bytes: u64,
    /// The size that a snapshot of them would have.
    pub snapshot_bytes: u64,
    /// What speaks against this replica, beside the condition of its shard.
    pub condition: Condition,
    /// On a leader: the members that lag, or take no entries.
    pub behind: Vec<u64>,
    /// The latest change of the leader in which this replica has given the group up, or has taken it over.
    pub leader_move: Option<LeaderMove>,
    /// The requests of clients that the shard has accepted for this group since its start.
    pub requests: Option<GroupRequestCounts>,
}

impl ReplicaReport {
    /// A leader that has applied an entry of its own term: it takes writes and reads.
    #[must_use]
    pub fn is_serving_leader(&self) -> bool {
        self.role == "leader" && self.serving
    }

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
    /// The intended voters.
    pub voters: Vec<u64>,
    /// The intended learners.
    pub learners: Vec<u64>,
}

/// A member's replication progress, as known to its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowerReport {
    /// The node.
    pub node: u64,
    /// Highest entry known to be durable there.
    pub match_index: u64,
    /// Next entry to send.
    pub next_index: u64,
}

/// A group that has no replica on the node that was asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElsewhereReport {
    /// The group.
    pub group: u32,
    /// Its leader.
    pub leader: u64,
    /// The leader's term.
    pub term: u64,
}

/// Another node, by its latest report.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PeerNodeReport {
    /// The node.
    pub node: u64,
    /// Whether it has reported recently.
    pub alive: bool,
    /// Epoch of the topology it knows.
    pub epoch: u64,
    /// The node's release.
    pub release: String,
    /// Requests per second.
    pub requests_per_second: u64,
    /// Among the nodes that could lead a group, those with the highest priority are preferred.
    pub leader_priority: u32,
    /// The node's HTTP address; empty if it has none.
    pub http_address: String,
    /// The node's gRPC address; empty if it has none.
    pub grpc_address: String,
}

/// Counts since the shard started. They never decrease.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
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
    /// `KEYS` commands refused because of `redis_keys_max`.
    pub redis_keys_refused: u64,
}

impl ShardReport {
    /// Whether this very shard keeps its copy, and takes no part in its groups.
    #[must_use]
    pub fn holds_lost_writes(&self) -> bool {
        self.lost_writes.iter().any(|lost| lost.node == self.node)
    }
}

/// Entries that a node had acknowledged and does not hold any more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LossReport {
    /// The group.
    pub group: u32,
    /// The node that lost them.
    pub node: u64,
    /// The first entry known to be lost.
    pub first_index: u64,
    /// The last entry known to be lost.
    pub last_index: u64,
}

impl fmt::Display for LossReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { group, node, first_index, last_index } = self;
        write!(
            formatter,
            "node {node} lost entries {first_index} to {last_index} of group {group}, which its disk had reported as \
             flushed; its leader sends them again, and until then the node does not vote. Its disk, or what lies below \
             it, does not keep flushed writes when the power fails: repair that, or replace the node"
        )
    }
}

/// A node that keeps its copy of a group until an operator decides, because the leader's data contradicts it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LostWritesReport {
    /// The node that holds the writes.
    pub node: u64,
    /// Its shard that keeps the copy.
    pub shard: u16,
    /// What that shard has found.
    pub conflict: Conflict,
}

impl fmt::Display for LostWritesReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { node, shard, conflict: Conflict { group, index, cause } } = self;
        match cause {
            ConflictCause::OtherEntries => write!(
                formatter,
                "acknowledged writes were lost, and node {node} holds them: the leader of group {group} has other entries \
                 at index {index}"
            ),
            ConflictCause::OtherState => write!(
                formatter,
                "acknowledged writes were lost, and node {node} holds them, unless its own copy is faulty: its state of \
                 group {group} differs from the leader's at index {index}"
            ),
            ConflictCause::NotComparable => write!(
                formatter,
                "acknowledged writes were probably lost, and node {node} holds them: an older copy of another node has \
                 voted, and entry {index} of group {group} can no longer be compared with the leader's"
            ),
        }?;
        write!(
            formatter,
            ". Shard {shard} of node {node} keeps its copy and takes no part until you decide. See \"Acknowledged writes were \
             lost\" in recovery.md"
        )
    }
}

/// The memory and disk space of a shard and its node, and their clocks.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RoomReport {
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

/// The progress of a repair.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RepairProgress {
    /// `asking` while the shard takes no part in its groups, then `filling`.
    pub stage: String,
    /// The nodes whose answers are missing.
    pub waits_for: Vec<u64>,
    /// The groups that have not caught up.
    pub groups_left: Vec<u32>,
}

/// A latency since the start. The mean of an interval is the increase of the sum divided by the increase of the count.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LatencyTotals {
    /// The number of measurements.
    pub count: u64,
    /// The sum of all latencies, in microseconds.
    pub sum_us: u64,
    /// The highest latency of the last minute, in microseconds.
    pub max_us: u64,
}

/// The state of a shard's WAL.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WalReport {
    /// Highest batch that is durable.
    pub durable_sequence: u64,
    /// Flushes done.
    pub flushes: u64,
    /// From the turn that handed a flush batch to the disk until the turn that saw it durable.
    pub flush_latency: LatencyTotals,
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

/// One line for each caveat, with the nodes that have it.
pub fn caveat_lines<'a>(caveats: impl IntoIterator<Item = (u64, &'a str)>) -> Vec<String> {
    let mut by_text: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (node, text) in caveats {
        by_text.entry(text).or_default().push(node.to_string());
    }
    let name = |nodes: &[String]| if nodes.len() == 1 { "node" } else { "nodes" };
    by_text.iter().map(|(text, nodes)| format!("{} {}: {text}", name(nodes), nodes.join(", "))).collect()
}
