//! The parts of a shard's status that the watch reads. All else is skipped without being stored.

use serde::Deserialize;

/// The state of one shard.
#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct PolledStatus {
    pub(super) node: u64,
    pub(super) shard: u16,
    /// The node's own clock.
    pub(super) now_us: u64,
    pub(super) topology_epoch: u64,
    /// Nodes of protocol 6 do not say it.
    pub(super) process_cpu_us: Option<u64>,
    pub(super) wal: LogStatus,
    pub(super) groups: Vec<Replica>,
}

/// The log of a shard.
#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct LogStatus {
    pub(super) flushes: u64,
}

/// One replica of one group.
#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct Replica {
    pub(super) group: u32,
    pub(super) term: u64,
    pub(super) leader: Option<u64>,
    /// When this replica learnt of the leader, by the node's own clock.
    pub(super) leader_since_us: Option<u64>,
    pub(super) snapshot_index: u64,
    pub(super) voters: Vec<u64>,
    pub(super) outgoing: Vec<u64>,
    pub(super) learners: Vec<u64>,
}
