//! The sample that each shard publishes once a second, and the node's aggregate of them.
//!
//! Invariants: a sample is bounded: groups beyond [`GROUPS_MAX`] appear only in sums and maxima. The counters of a
//! running node never decrease, even when replicas are dropped.
//! A sample is an immutable copy. It holds the status, and adds only what that lacks.

use std::sync::Arc;

use ringraft_net::status_report::{ReplicaReport, ShardReport};

use super::group_requests::RequestCounts;
use super::histogram::Maximum;
use super::record::{Latencies, Rejection, ReplicaState, Tally};
use super::requests::RequestStats;
use crate::background::TaskTimes;

/// The most groups for which a shard shows per-group series.
pub const GROUPS_MAX: usize = 64;
/// The most groups for which a whole node shows per-group series. Each group has about 30 series.
const NODE_GROUPS_MAX: usize = 256;

/// A follower, as its leader here sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FollowerSample {
    /// Its node.
    pub node: u64,
    /// Entries of the leader's log that are not known to be durable there.
    pub lag: u64,
    /// 0: the leader probes for the last matching entry, 1: it streams entries, 2: it sends a snapshot.
    pub state: u64,
}

/// One replica.
#[derive(Clone, Debug, Default)]
pub struct GroupSample {
    /// What the status says of it.
    pub status: ReplicaReport,
    /// The replica's role.
    pub state: ReplicaState,
    /// 0: nothing, 1: takes a snapshot, 2: sends one, 3: receives one, 4: installs one.
    pub snapshot_state: u64,
    /// The requests that it has accepted.
    pub(crate) requests: RequestCounts,
    /// The replica's counters.
    pub tally: Tally,
    /// The followers, if this replica leads.
    pub followers: Vec<FollowerSample>,
}

impl GroupSample {
    /// Entries that are committed and not applied.
    #[must_use]
    pub fn apply_lag(&self) -> u64 {
        self.status.commit_index.saturating_sub(self.status.last_applied)
    }
}

/// Sums and maxima over replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupSums {
    /// The number of replicas in each [`ReplicaState`].
    pub states: [u64; ReplicaState::ALL.len()],
    /// Replicas that know no leader.
    pub without_leader: u64,
    /// Replicas that have not applied what was committed before they were started.
    pub not_serving: u64,
    /// Requests waiting.
    pub waiting: u64,
    /// Keys.
    pub keys: u64,
    /// Open sessions.
    pub sessions: u64,
    /// The largest lag of a follower of a leader here.
    pub follower_lag_max: u64,
    /// The largest number of entries that are committed and not applied.
    pub apply_lag_max: u64,
}

impl GroupSums {
    /// Replicas.
    #[must_use]
    pub fn groups(&self) -> u64 {
        self.states.iter().sum()
    }

    fn add(&mut self, other: &Self) {
        for (count, more) in self.states.iter_mut().zip(&other.states) {
            *count += more;
        }
        self.without_leader += other.without_leader;
        self.not_serving += other.not_serving;
        self.waiting += other.waiting;
        self.keys += other.keys;
        self.sessions += other.sessions;
        self.follower_lag_max = self.follower_lag_max.max(other.follower_lag_max);
        self.apply_lag_max = self.apply_lag_max.max(other.apply_lag_max);
    }
}

/// The sample that one shard publishes.
#[derive(Clone, Debug, Default)]
pub struct ShardSample {
    /// The status, without its lists of groups and nodes.
    pub status: ShardReport,
    /// The first [`GROUPS_MAX`] replicas, by group.
    pub groups: Vec<GroupSample>,
    /// Sums and maxima over all replicas.
    pub sums: GroupSums,
    /// Counters of all replicas since the start.
    pub tally: Tally,
    /// Histograms since the start.
    pub latencies: Latencies,
    /// The most requests that waited in a single group.
    pub waiting_max: Maximum,
    /// Bytes of the log's cache.
    pub wal_cache_bytes: u64,
    /// Flushes in flight.
    pub flushes_in_flight: u64,
    /// Unsent bytes in the longest queue to a peer.
    pub peer_queue_bytes: u64,
    /// How far the time of a log is behind the clocks, at most.
    pub log_time_behind_ms: u64,
    /// Whether a drain is in force. The status says so only once the drain is stored.
    pub is_drained: bool,
    /// How many further nodes may fail before a group of this shard loses its majority.
    pub failures_survived: u32,
    /// Elections that no handover has asked for.
    pub unplanned_elections: u64,
    /// When a backup has last read its final group here, in milliseconds since 1970, or 0.
    pub backup_ms: u64,
    /// The CPU time of the shard's thread. It is 0 if the host measures none.
    pub cpu_us: u64,
    pub(crate) background_us: TaskTimes,
    pub(crate) requests: RequestStats,
}

/// Statistics of the process as a whole.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProcessSample {
    /// Processor time used.
    pub cpu_us: u64,
    /// Memory in use.
    pub resident_bytes: u64,
    /// Open files and sockets.
    pub open_fds: u64,
    /// Start time, in microseconds since 1970.
    pub start_us: u64,
    /// Log lines dropped because standard error was not read fast enough.
    pub lines_left_out: u64,
    /// Expiry of the node's certificate, in microseconds since 1970; 0 if it has none.
    pub certificate_ends_us: u64,
    /// Open incoming connections without TLS.
    pub plain_connections: u64,
    /// Incoming connections without TLS since the start.
    pub plain_connections_ever: u64,
}

/// All shards of a node together.
#[derive(Clone, Debug, Default)]
pub struct NodeSample {
    /// The sample of each shard.
    pub shards: Vec<Arc<ShardSample>>,
    /// Sums and maxima over all replicas.
    pub sums: GroupSums,
    /// Counters of all replicas.
    pub tally: Tally,
    /// Histograms of all shards.
    pub latencies: Latencies,
    /// The process.
    pub process: ProcessSample,
    /// The request statistics of the shards and of the gateway.
    pub(crate) requests: RequestStats,
    /// How many further nodes may fail before any group loses its majority.
    pub(crate) failures_survived: u32,
    /// The node's crashes in a row. No shard has to run for this, so it is known from the start.
    pub(crate) recent_crashes: u32,
}

impl NodeSample {
    /// Aggregates the shards' samples.
    #[must_use]
    pub fn new(shards: Vec<Arc<ShardSample>>, process: ProcessSample) -> Self {
        let mut node = Self { process, ..Self::default() };
        for shard in &shards {
            node.sums.add(&shard.sums);
            node.tally.add(&shard.tally);
            node.latencies.add(&shard.latencies);
            node.requests.add(&shard.requests);
        }
        node.shards = shards;
        node
    }

    /// The replicas' samples, sorted by group. Of very many, only the first are there.
    #[must_use]
    pub fn groups(&self) -> Vec<&GroupSample> {
        let mut groups: Vec<_> = self.shards.iter().flat_map(|shard| &shard.groups).collect();
        groups.sort_unstable_by_key(|group| group.status.group);
        groups.truncate(NODE_GROUPS_MAX);
        groups
    }

    /// The replica of group 0, which keeps the cluster's topology and of which every node is a member.
    #[must_use]
    pub fn control_group(&self) -> Option<&GroupSample> {
        self.shards.iter().flat_map(|shard| &shard.groups).find(|group| group.status.group == 0)
    }

    /// The sum of a number over shards.
    #[must_use]
    pub fn sum(&self, number: impl Fn(&ShardSample) -> u64) -> u64 {
        self.shards.iter().map(|shard| number(shard)).sum()
    }

    /// The maximum of a value over all shards.
    #[must_use]
    pub fn largest(&self, number: impl Fn(&ShardSample) -> u64) -> u64 {
        self.shards.iter().map(|shard| number(shard)).max().unwrap_or(0)
    }
}

/// Counts by reason, with the reasons' names.
pub(super) fn by_reason(tally: &Tally) -> impl Iterator<Item = (&'static str, u64)> + '_ {
    Rejection::ALL.into_iter().map(|reason| (reason.name(), tally.rejected[reason as usize]))
}
