//! What a node stores in `promises.json`, so that it judges the testimonies of its peers rightly after a restart.
//!
//! The record changes only with a new log, a start while a peer is away, or a loss. A usual start writes nothing.

use std::collections::BTreeMap;

use ringraft_net::slots::shard_of_group;
use ringraft_net::status_report::LostWritesReport;
use ringraft_net::wire::LogPosition;
use serde::{Deserialize, Serialize};

/// The record of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PromiseRecord {
    /// By shard. A shard that no longer exists stays, so that its generations go on if it comes back.
    pub(crate) logs: BTreeMap<u16, LogRecord>,
    /// By group: the last committed entry here, which a leader must be shown to have (`shard/witness/conflicts.rs`).
    pub(crate) doubted: BTreeMap<u32, u64>,
    /// The conflicts of this node and of its peers.
    pub(crate) lost_writes: Vec<LostWritesReport>,
}

impl PromiseRecord {
    /// Whether `shard` of `node` keeps its copy. The group decides, because the number of `shards` may have changed.
    pub(crate) fn keeps_copy(&self, node: u64, shard: u16, shards: u16) -> bool {
        self.lost_writes.iter().any(|lost| lost.node == node && shard_of_group(lost.conflict.group, shards) == shard)
    }
}

/// The record of a shard's log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogRecord {
    /// Tells this log from the earlier ones of the shard.
    pub(crate) log_id: u64,
    /// See [`LogPosition::generation`].
    pub(crate) generation: u64,
    /// A witness has shown that the log is an older copy, and the repair has not made up for that yet.
    pub(crate) is_older_copy: bool,
    /// By node: the peers without a link to which the shard has gone on after a start.
    pub(crate) absent: BTreeMap<u64, Absence>,
}

/// The time since a start in which a shard has had no link to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Absence {
    /// The position at that start. The peer was told no higher one.
    pub(crate) since: LogPosition,
    /// A replica has voted meanwhile.
    pub(crate) has_voted: bool,
}
