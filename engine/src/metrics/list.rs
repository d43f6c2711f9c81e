//! Declares all metrics: name, meaning, and the source of the value. The table in `tools/docs/metrics.md` lists them.
//!
//! Invariants: a name includes its unit (`_seconds`, `_bytes`) unless the metric is a count. Counters end in `_total`.
//! Values shown in seconds are stored in microseconds.
//! Names that begin with `raft_` are those of common Raft dashboards. Our own begin with `ringraft_`.

use ringraft_net::status_report::AbsenceReport;

use super::histogram::Histogram;
use super::record::Tally;
use super::sample::{FollowerSample, GroupSample, NodeSample, ShardSample};

/// Extracts a value from a node's sample.
type OfNode = fn(&NodeSample) -> u64;
/// Extracts a value from a replica's sample.
type OfGroup = fn(&GroupSample) -> u64;

/// The nodes that are lost, if this shard leads group 0.
fn lost_nodes(shard: &ShardSample) -> impl Iterator<Item = &AbsenceReport> {
    shard.status.outlook.iter().flat_map(|outlook| &outlook.absences).filter(|absence| absence.is_lost())
}

/// The source of a metric's values, which also determines its labels.
#[derive(Clone, Copy)]
pub(super) enum Values {
    /// One value, no labels.
    Node(OfNode),
    /// One value without labels, and one per `group`.
    NodeAndGroups(OfNode, OfGroup),
    /// One per `group`.
    Groups(OfGroup),
    /// One per `group` and `follower`, where this node leads.
    Followers(fn(&FollowerSample) -> u64),
    /// One per `shard`.
    Shards(fn(&ShardSample) -> u64),
    /// Counts by `reason`.
    Reasons(fn(&NodeSample) -> &Tally),
    /// Counts by `group` and `reason`.
    GroupReasons,
    /// Requests by `group` and `kind`.
    GroupRequests,
    /// The time of background work by `task`.
    Tasks,
    /// Replicas by `state`.
    States,
    /// A histogram, with the lowest and highest bucket to show.
    Histogram(fn(&NodeSample) -> &Histogram, u64, u64),
    /// Requests by `protocol` and `outcome`.
    Requests,
    /// Their histograms by `protocol` and `kind`, with the lowest and highest bucket to show.
    RequestLatencies(u64, u64),
    /// The value 1 with `node` and `version`.
    Info,
}

/// One metric.
#[derive(Clone, Copy)]
pub struct Metric {
    /// Its full name.
    pub name: &'static str,
    /// Its help text.
    pub help: &'static str,
    pub(super) values: Values,
}

/// The Prometheus type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricKind {
    /// A value that starts at 0 with the process and only grows.
    Counter,
    /// A current value.
    Gauge,
    /// Counts of values by size.
    Histogram,
}

impl Metric {
    /// The metric's Prometheus type.
    #[must_use]
    pub fn kind(&self) -> MetricKind {
        match self.values {
            Values::Histogram(..) | Values::RequestLatencies(..) => MetricKind::Histogram,
            _ if self.name.ends_with("_total") => MetricKind::Counter,
            _ => MetricKind::Gauge,
        }
    }

    /// The unit in the metric's name; empty for a count.
    #[must_use]
    pub fn unit(&self) -> &'static str {
        let name = self.name.trim_end_matches("_total");
        ["seconds", "bytes"].into_iter().find(|unit| name.ends_with(unit)).unwrap_or_default()
    }

    /// The labels of the metric's series. A semicolon separates different kinds of series.
    #[must_use]
    pub fn labels(&self) -> &'static str {
        match self.values {
            Values::Node(_) => "none",
            Values::Histogram(..) => "`le`",
            Values::NodeAndGroups(..) => "none; `group`",
            Values::Groups(_) => "`group`",
            Values::Followers(_) => "`group`, `follower`",
            Values::Shards(_) => "`shard`",
            Values::Reasons(_) => "`reason`",
            Values::GroupReasons => "`group`, `reason`",
            Values::GroupRequests => "`group`, `kind`",
            Values::Requests => "`protocol`, `outcome`",
            Values::RequestLatencies(..) => "`protocol`, `kind`, `le`",
            Values::Tasks => "`task`",
            Values::States => "`state`",
            Values::Info => "`node`, `version`",
        }
    }
}

const fn metric(name: &'static str, values: Values, help: &'static str) -> Metric {
    Metric { name, help, values }
}

fn control(node: &NodeSample, number: OfGroup) -> u64 {
    node.control_group().map_or(0, number)
}

use Values::{
    Followers, GroupReasons, Groups, Histogram as Buckets, Info, Node, NodeAndGroups, Reasons, Shards, States,
};

/// From 16 microseconds to 16.8 seconds.
const TIME: (u64, u64) = (16, 1 << 24);

/// Every metric, in the order in which they are shown.
#[rustfmt::skip]
pub const METRICS: &[Metric] = &[
    metric("raft_term_current", NodeAndGroups(|node| control(node, |group| group.status.term), |group| group.status.term),
        "Current term. Without a label: the term of group 0, of which every node is a member."),
    metric("raft_state", NodeAndGroups(|node| control(node, |group| group.state as u64), |group| group.state as u64),
        "Role: 0 follower, 1 candidate, 2 leader, 3 pre-candidate, 4 learner. Without a label: the role in group 0."),
    metric("raft_log_entries_total", NodeAndGroups(|node| node.tally.entries, |group| group.tally.entries),
        "Entries added to the log. Without a label: of all groups, as `ringraft_log_entries_total`."),
    metric("raft_commits_total", NodeAndGroups(|node| node.tally.commits, |group| group.tally.commits),
        "Entries committed since the replica began to serve. Without a label: of all groups, as `ringraft_commits_total`."),
    metric("raft_leader_elections_total", NodeAndGroups(|node| node.tally.elections, |group| group.tally.elections),
        "Elections that this node started. Without a label: of all groups, as `ringraft_elections_total`."),

    metric("ringraft_log_entries_total", Node(|node| node.tally.entries), "Entries added to the logs of all groups."),
    metric("ringraft_commits_total", Node(|node| node.tally.commits), "Entries of all groups committed since the replicas began to serve."),
    metric("ringraft_elections_total", Node(|node| node.tally.elections), "Elections of all groups that this node started."),
    metric("ringraft_unplanned_elections_total", Node(|node| node.sum(|shard| shard.unplanned_elections)),
        "Elections that this node started because it heard no leader. Handovers, as at a clean stop, do not count."),
    metric("ringraft_node_info", Info, "The id and the release of this node."),
    metric("ringraft_topology_epoch", Node(|node| node.largest(|shard| shard.status.topology_epoch)),
        "Epoch of the newest cluster topology that a shard uses; it rises with every change of the topology."),
    metric("ringraft_groups", States, "Number of replicas by role."),
    metric("ringraft_groups_without_leader", Node(|node| node.sums.without_leader), "Number of replicas that know no leader."),
    metric("ringraft_groups_not_serving", Node(|node| node.sums.not_serving),
        "Number of replicas that have not applied yet what was committed before the node started."),
    metric("ringraft_failures_survived", Node(|node| node.failures_survived.into()),
        "How many further nodes may fail before a group of the cluster loses its majority, as far as this node can tell; 0 too if one has lost it. The lowest value of all nodes counts."),
    metric("ringraft_voters_wanted", Node(|node| node.largest(|shard| shard.status.voters_wanted)),
        "The voters that every group should have at least: the replication factor, but no more than there are nodes."),
    metric("ringraft_nodes_lost", Node(|node| node.largest(|shard| lost_nodes(shard).count() as u64)),
        "Members that have been away for rebuild_after_ms, and still are. Only the leader of group 0 counts them; the others say 0."),
    metric("ringraft_replicas_not_rebuilt", Node(|node| node.largest(|shard| lost_nodes(shard).map(|lost| u64::from(lost.groups_kept)).sum())),
        "Replicas on those nodes that no other node can take over. Only the leader of group 0 counts them."),
    metric("ringraft_keys", Node(|node| node.sums.keys), "Number of keys in all replicas, not counting keys that the cluster uses itself."),
    metric("ringraft_sessions", Node(|node| node.sums.sessions), "Number of client sessions in all replicas."),

    metric("ringraft_requests_total", Values::Requests, "Requests for keys that this node has replied to."),
    metric("ringraft_request_latency_seconds", Values::RequestLatencies(TIME.0, TIME.1),
        "Time from the arrival of a read or a write that was done until its reply is made."),
    metric("ringraft_proposed_entries_total", Node(|node| node.sum(|shard| shard.status.counters.entries_proposed)),
        "Entries that this node proposed as a leader."),
    metric("ringraft_proposed_requests_total", Node(|node| node.sum(|shard| shard.status.counters.requests_proposed)),
        "Write requests of clients that this node proposed as a leader."),
    metric("ringraft_applied_entries_total", Node(|node| node.tally.applied), "Entries applied."),
    metric("ringraft_reads_total", Node(|node| node.sum(|shard| shard.status.counters.reads)), "Reads served."),
    metric("ringraft_redis_keys_refused_total", Node(|node| node.sum(|shard| shard.status.counters.redis_keys_refused)),
        "`KEYS` commands that were refused because of `redis_keys_max`."),
    metric("ringraft_lease_reads_total", Node(|node| node.sum(|shard| shard.status.counters.lease_reads)),
        "Reads that this node served as a leader with a lease."),
    metric("ringraft_follower_reads_total", Node(|node| node.sum(|shard| shard.status.counters.follower_reads)),
        "Reads that this node served as a follower after asking the leader."),
    metric("ringraft_replies_total", Node(|node| node.sum(|shard| shard.status.counters.replies)), "Replies sent to clients."),
    metric("ringraft_follower_losses_total", Node(|node| node.sum(|shard| shard.status.counters.losses_of_followers)),
        "How often a follower had lost log entries that it had acknowledged, and got them again: check its disk, and see `ringraft status`."),
    metric("ringraft_replies_put_off_total", Node(|node| node.sum(|shard| shard.status.counters.replies_put_off)),
        "Replies that had to wait because the client had not read earlier ones (reply_bytes_max)."),
    metric("ringraft_clients_overflowed_total", Node(|node| node.sum(|shard| shard.status.counters.clients_overflowed)),
        "Client connections that were closed because the client did not read its replies (twice reply_bytes_max were waiting)."),
    metric("ringraft_requests_rejected_total", Reasons(|node| &node.tally), "Requests that were refused, by reason."),
    metric("ringraft_requests_outcome_unknown_total", Node(|node| node.tally.unknown),
        "Requests whose outcome is unknown because this node lost its leadership while they waited."),
    metric("ringraft_bad_frames_total", Node(|node| node.sum(|shard| shard.status.counters.bad_frames)),
        "Malformed frames from clients."),
    metric("ringraft_waiting_requests", Node(|node| node.sums.waiting), "Requests that wait for a reply."),
    metric("ringraft_waiting_requests_max", Node(|node| node.largest(|shard| shard.waiting_max.last_minute())),
        "Largest number of requests that waited in one group within the last minute."),
    metric("ringraft_client_connections", Node(|node| node.sum(|shard| shard.status.clients)), "Open client connections."),
    metric("ringraft_leader_changes_total", Node(|node| node.tally.leader_changes),
        "How often this node learned of a new leader, in all groups."),

    metric("ringraft_proposal_wait_seconds", Buckets(|node| &node.latencies.proposal_wait, TIME.0, TIME.1),
        "An entry can contain several requests. This is how long the oldest of them waits until the entry is proposed."),
    metric("ringraft_proposal_wait_max_seconds", Node(|node| node.latencies.proposal_wait.maximum()),
        "Longest such wait within the last minute."),
    metric("ringraft_commit_latency_seconds", Buckets(|node| &node.latencies.commit, TIME.0, TIME.1),
        "Time from the proposal of an entry until the leader has committed and applied it, and has replied."),
    metric("ringraft_commit_latency_max_seconds", Node(|node| node.latencies.commit.maximum()),
        "Longest such time within the last minute."),
    metric("ringraft_flush_latency_seconds", Buckets(|node| &node.latencies.flush, TIME.0, TIME.1),
        "Time from handing a batch to the disk until it is durable."),
    metric("ringraft_flush_latency_max_seconds", Node(|node| node.latencies.flush.maximum()),
        "Longest such time within the last minute."),
    metric("ringraft_flush_batch_bytes", Buckets(|node| &node.latencies.batch_bytes, 512, 8 << 20),
        "Size of a flush batch, including header and padding."),
    metric("ringraft_flush_batch_max_bytes", Node(|node| node.latencies.batch_bytes.maximum()),
        "Largest flush batch within the last minute."),
    metric("ringraft_flush_batch_records", Buckets(|node| &node.latencies.batch_records, 1, 4_096),
        "Number of log records in a flush batch: entries, terms, votes and notes about snapshots."),
    metric("ringraft_flush_batch_records_max", Node(|node| node.latencies.batch_records.maximum()),
        "Largest number of records in a flush batch within the last minute."),
    metric("ringraft_entry_requests", Buckets(|node| &node.latencies.entry_requests, 1, 4_096),
        "Number of client requests in an entry that this node proposed."),
    metric("ringraft_entry_requests_max", Node(|node| node.latencies.entry_requests.maximum()),
        "Largest number of requests in an entry within the last minute."),

    metric("ringraft_wal_flushes_total", Node(|node| node.sum(|shard| shard.status.wal.flushes)), "Flush batches that became durable."),
    metric("ringraft_wal_written_bytes_total", Node(|node| node.sum(|shard| shard.status.wal.bytes_written)),
        "Bytes written to the write-ahead log, including headers and padding."),
    metric("ringraft_wal_record_bytes_total", Node(|node| node.sum(|shard| shard.status.wal.record_bytes)),
        "Bytes of log records, before batches add headers and padding."),
    metric("ringraft_wal_flushes_in_flight", Node(|node| node.sum(|shard| shard.flushes_in_flight)), "Flushes under way."),
    metric("ringraft_wal_segments", Node(|node| node.sum(|shard| shard.status.wal.segments)), "Log files that are in use."),
    metric("ringraft_wal_segments_free", Node(|node| node.sum(|shard| shard.status.wal.pool_free)), "Log files that are ready for use."),
    metric("ringraft_wal_segment_waits_total", Node(|node| node.sum(|shard| shard.status.wal.pool_empty)),
        "How often the log needed a new file and none was ready."),
    metric("ringraft_wal_cache_bytes", Node(|node| node.sum(|shard| shard.wal_cache_bytes)),
        "Memory used for recent log records."),
    metric("ringraft_wal_disk_full", Node(|node| node.largest(|shard| u64::from(shard.status.wal.full))),
        "1 if the disk has no space for more data, or had none when the node last tried to create a log file."),
    metric("ringraft_disk_room_bytes", Node(|node| node.sum(|shard| shard.status.room.disk_room_bytes.unwrap_or(0))),
        "How much the data may grow before the disk is too small for it, its snapshots and its log."),
    metric("ringraft_disk_slow", Node(|node| node.largest(|shard| u64::from(shard.status.disk_slow))),
        "1 if the flushes of a shard are far slower than those of the other nodes, so that it hands its groups over."),
    metric("ringraft_disk_stalled", Node(|node| node.largest(|shard| u64::from(shard.status.disk_stalled))),
        "1 if the disk of a shard makes no progress."),
    metric("ringraft_disk_stalls_total", Node(|node| node.sum(|shard| shard.status.counters.disk_stalls)),
        "How often the disk of a shard has stopped making progress."),
    metric("ringraft_scrubs_total", Node(|node| node.sum(|shard| shard.status.counters.scrubs)),
        "How often a shard has read all its snapshots and its log back."),
    metric("ringraft_damages_found_total", Node(|node| node.sum(|shard| shard.status.counters.damages_found)),
        "Damaged files that were found while the node ran: check the disk."),
    metric("ringraft_damaged_files", Node(|node| node.sum(|shard| shard.status.damaged_files.len() as u64)),
        "Damaged files that the node has not replaced yet."),
    metric("ringraft_repairing_shards", Node(|node| node.sum(|shard| u64::from(shard.status.repair.is_some()))),
        "Shards whose log was damaged or an older copy, and that do not have all their data again."),
    metric("ringraft_repair_answers_missing", Node(|node| node.largest(|shard| shard.status.repair.as_ref().map_or(0, |repair| repair.waits_for.len() as u64))),
        "Nodes whose replies a repair waits for. `ringraft status` names them."),
    metric("ringraft_repair_groups_left", Node(|node| node.sum(|shard| shard.status.repair.as_ref().map_or(0, |repair| repair.groups_left.len() as u64))),
        "Groups of repairing shards that have not caught up."),
    metric("ringraft_lost_writes_holder", Node(|node| node.largest(|shard| shard.status.lost_writes.first().map_or(0, |lost| lost.node))),
        "The id of a node that holds acknowledged writes which the others have lost; 0 if there is none."),
    metric("ringraft_repairs_total", Node(|node| node.sum(|shard| shard.status.counters.repairs)),
        "Repairs of shards that were completed: check the disk, unless the node was put back to an older copy."),

    metric("ringraft_memory_used_bytes", Node(|node| node.largest(|shard| shard.status.room.memory_bytes)),
        "Memory that counts against the budget: data, indexes, sessions, caches, snapshots under way and connections."),
    metric("ringraft_memory_budget_bytes", Node(|node| node.largest(|shard| shard.status.room.memory_budget_bytes)),
        "The memory budget (memory_bytes_max)."),
    metric("ringraft_memory_room_bytes", Node(|node| node.largest(|shard| shard.status.room.memory_room_bytes.unwrap_or(0))),
        "How much the data may grow in memory. At 0, writes that add bytes are refused."),
    metric("ringraft_out_of_memory_total", Node(|node| node.sum(|shard| shard.status.counters.out_of_memory)),
        "Writes that this node refused as a leader because it or another voter had no memory for them."),
    metric("ringraft_clock_off_seconds", Node(|node| node.largest(|shard| shard.status.room.clock_off_ms.unsigned_abs().saturating_mul(1_000))),
        "How far the clock of this node is from those of the other nodes, ahead or behind; 0 if they agree."),
    metric("ringraft_log_time_ahead_seconds", Node(|node| node.largest(|shard| shard.status.room.log_time_ahead_ms.saturating_mul(1_000))),
        "How far the time of a group's log is ahead of the clocks, because they were set back."),
    metric("ringraft_log_time_behind_seconds", Node(|node| node.largest(|shard| shard.log_time_behind_ms.saturating_mul(1_000))),
        "How far the time of a group's log is behind the clocks, because they have jumped ahead."),
    metric("ringraft_node_slow", Node(|node| node.largest(|shard| shard.status.slow.into())),
        "1 if the disk or the network of a shard is far slower than those of the other nodes, so that it hands its groups over."),
    metric("ringraft_node_drained", Node(|node| node.largest(|shard| shard.is_drained.into())),
        "1 if an operator has drained this node, so that it leads no group."),
    metric("ringraft_needs_operator", Node(|node| node.largest(|shard| shard.status.needs_operator.into())),
        "1 if a replica cannot get back until an operator acts. `ringraft status` says what to do."),
    metric("ringraft_recent_crashes", Node(|node| node.recent_crashes.into()),
        "How often in a row this node has ended without being asked to stop. It is 0 again after a run of 30 minutes, or an orderly restart."),
    metric("ringraft_warnings", Node(|node| node.sum(|shard| shard.status.warnings.len() as u64)), "Number of warnings that `ringraft status` shows for this node."),

    metric("ringraft_follower_lag_max_entries", Node(|node| node.sums.follower_lag_max),
        "Largest lag of a follower, in the groups that this node leads."),
    metric("ringraft_apply_lag_max_entries", Node(|node| node.sums.apply_lag_max),
        "Largest number of entries in a group that are committed but not yet applied."),
    metric("ringraft_peers_connected", Node(|node| node.sum(|shard| shard.status.peers_connected.len() as u64)), "Open connections from the shards of this node to other nodes."),
    metric("ringraft_peer_queue_max_bytes", Node(|node| node.largest(|shard| shard.peer_queue_bytes)),
        "Unsent bytes in the longest queue to another node."),
    metric("ringraft_peer_messages_dropped_total", Node(|node| node.sum(|shard| shard.status.peer_messages_dropped)),
        "Messages to other nodes that were dropped because a queue was full; they are sent again later."),
    metric("ringraft_digests_compared_total", Node(|node| node.sum(|shard| shard.status.counters.digests_compared)),
        "How often a replica compared its state with the leader's."),
    metric("ringraft_background_seconds_total", Values::Tasks,
        "Time for which each kind of background work was under way, added up over the shards."),
    metric("ringraft_snapshots_taken_total", Node(|node| node.sum(|shard| shard.status.counters.snapshots_taken)), "Snapshots taken."),
    metric("ringraft_snapshots_sent_total", Node(|node| node.sum(|shard| shard.status.counters.snapshots_sent)),
        "Snapshots sent completely."),
    metric("ringraft_snapshots_installed_total", Node(|node| node.sum(|shard| shard.status.counters.snapshots_installed)),
        "Snapshots received from a leader and installed."),
    metric("ringraft_snapshots_failed_total", Node(|node| node.sum(|shard| shard.status.counters.snapshots_failed)),
        "Snapshots that could not be taken, sent or received; the node tries again."),

    metric("ringraft_watch_bytes_total", Node(|node| node.sum(|shard| shard.status.counters.watch_bytes)),
        "The work for watches: the bytes of changes that were sent, plus 128 each time the node checks a watch."),

    metric("ringraft_shard_cpu_seconds_total", Values::Shards(|shard| shard.cpu_us),
        "CPU time of a shard's thread. At a rate of 1, the shard uses a whole core and can do no more."),
    metric("ringraft_shard_turns_total", Shards(|shard| shard.status.counters.turns), "Turns of a shard's event loop. At 0 per second the shard makes no progress."),
    metric("ringraft_shard_replies_total", Shards(|shard| shard.status.counters.replies), "Replies that a shard sent to clients."),
    metric("ringraft_shard_waiting_requests", Shards(|shard| shard.sums.waiting), "Requests that wait for a reply in a shard."),
    metric("ringraft_shard_groups", Shards(|shard| shard.sums.groups()), "Number of replicas in a shard."),

    metric("ringraft_group_leader", Groups(|group| group.status.leader.unwrap_or(0)), "Node id of the leader that this node knows; 0: none."),
    metric("ringraft_group_leader_changes_total", Groups(|group| group.tally.leader_changes),
        "How often this node learned of a new leader."),
    metric("ringraft_group_first_index", Groups(|group| group.status.first_index), "Index of the first entry in the log."),
    metric("ringraft_group_last_index", Groups(|group| group.status.last_index), "Index of the last entry in the log."),
    metric("ringraft_group_durable_index", Groups(|group| group.status.durable_index), "Index of the last entry that is durable on this node's disk."),
    metric("ringraft_group_commit_index", Groups(|group| group.status.commit_index), "Index of the last entry that this node knows to be committed."),
    metric("ringraft_group_applied_index", Groups(|group| group.status.last_applied), "Index of the last applied entry."),
    metric("ringraft_group_apply_lag_entries", Groups(GroupSample::apply_lag), "Entries that are committed but not yet applied."),
    metric("ringraft_group_applied_entries_total", Groups(|group| group.tally.applied), "Entries applied."),
    metric("ringraft_group_snapshot_index", Groups(|group| group.status.snapshot_index),
        "Index of the last entry in the newest durable snapshot; 0: none."),
    metric("ringraft_group_snapshot_state", Groups(|group| group.snapshot_state),
        "What the replica does: 0 nothing, 1 take a snapshot, 2 send one, 3 receive one, 4 install one."),
    metric("ringraft_group_waiting_requests", Groups(|group| group.status.waiting), "Requests that wait for a reply."),
    metric("ringraft_group_keys", Groups(|group| group.status.keys), "Number of keys, not counting keys that the cluster uses itself."),
    metric("ringraft_group_requests_total", Values::GroupRequests,
        "Reads and writes of clients that this node has accepted for the group, in any protocol. The sum over the nodes is the load of the group."),
    metric("ringraft_group_requests_rejected_total", GroupReasons, "Requests that were refused, by reason."),
    metric("ringraft_group_requests_outcome_unknown_total", Groups(|group| group.tally.unknown),
        "Requests whose outcome is unknown."),
    metric("ringraft_follower_lag_entries", Followers(|follower| follower.lag),
        "Entries of the log that the leader does not know to be durable on the follower. Only the leader reports this."),
    metric("ringraft_follower_state", Followers(|follower| follower.state),
        "What the leader does for a follower: 0 search where their logs agree, 1 send entries (normal), 2 send a snapshot. Only the leader reports this."),

    metric("ringraft_plain_connections", Node(|node| node.process.plain_connections),
        "Open connections to this node that are not TLS, those to `metrics_address` and `pprof_address` not counted."),
    metric("ringraft_accepted_plain_connections_total", Node(|node| node.process.plain_connections_ever),
        "Connections to this node that were not TLS, those to `metrics_address` and `pprof_address` not counted."),
    metric("ringraft_certificate_expiry_seconds", Node(|node| node.process.certificate_ends_us),
        "When the certificate of this node, an intermediate one or their CA expires, whichever is first, in seconds since 1970; 0 when it has none."),
    metric("ringraft_backup_time_seconds", Node(|node| node.largest(|shard| shard.backup_ms.saturating_mul(1_000))),
        "When this node last sent the end of a backup, in seconds since 1970; 0 if it has sent none since its start. Any one node sends it."),
    metric("ringraft_log_lines_dropped_total", Node(|node| node.process.lines_left_out),
        "Log lines that were dropped because standard error was not read fast enough."),
    metric("process_cpu_seconds_total", Node(|node| node.process.cpu_us), "CPU time of the process."),
    metric("process_resident_memory_bytes", Node(|node| node.process.resident_bytes), "Resident memory of the process."),
    metric("process_open_fds", Node(|node| node.process.open_fds), "Open files and sockets of the process."),
    metric("process_start_time_seconds", Node(|node| node.process.start_us), "Start time of the process, in seconds since 1970."),
];
