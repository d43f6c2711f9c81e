//! Where a change of the number of shards stands, by the status of the nodes.

use std::collections::BTreeSet;
use std::fmt;

use ringraft_net::status_report::ShardReport;

use super::ClusterReport;

/// A change that is under way. The lists have only nodes that answer.
#[derive(Debug)]
pub struct Resharding {
    /// The new number of shards.
    pub shards: u16,
    /// The nodes that already run with the new number.
    pub changed: BTreeSet<u64>,
    /// The nodes that have yet to restart.
    pub unchanged: BTreeSet<u64>,
    /// The nodes with the old number of shards that do not know of the change, so that a restart would not change them.
    pub unaware: BTreeSet<u64>,
    /// The cluster has ended the change without the unchanged nodes, so they are cut off.
    pub has_ended: bool,
    /// A node is down or waits for a repair, so the cluster cannot become healthy before the next restart.
    is_degraded: bool,
}

impl Resharding {
    /// `None` if no change is under way.
    #[must_use]
    pub fn of(cluster: &ClusterReport) -> Option<Self> {
        let firsts = || cluster.shards.iter().filter(|shard| shard.shard == 0);
        let newest = firsts().max_by_key(|shard| (shard.topology_epoch, shard.next_shards.is_none()))?;
        let own = |shard: &ShardReport| u16::try_from(shard.shard_addresses.len()).ok().filter(|count| *count > 0);
        let shards = newest.next_shards.or(own(newest))?;
        let has_them = |shard: &&ShardReport| own(shard).is_none_or(|own| own == shards);
        let unchanged = || firsts().filter(|shard| !has_them(shard));
        let is_unaware = |shard: &&ShardReport| shard.shards_at_next_start != shards;
        let is_asking = |shard: &ShardReport| shard.repair.as_ref().is_some_and(|repair| repair.stage == "asking");
        let change = Self {
            shards,
            changed: firsts().filter(has_them).map(|shard| shard.node).collect(),
            unchanged: unchanged().map(|shard| shard.node).collect(),
            unaware: unchanged().filter(is_unaware).map(|shard| shard.node).collect(),
            has_ended: newest.next_shards.is_none(),
            is_degraded: !cluster.unreachable.is_empty() || cluster.shards.iter().any(is_asking),
        };
        let is_under_way = !change.has_ended || !change.unchanged.is_empty();
        Some(change).filter(|_| is_under_way && cluster.is_one_cluster())
    }

    /// Whether two nodes have the same number of shards, so that they can replicate to each other.
    #[must_use]
    pub fn are_alike(&self, one: u64, other: u64) -> bool {
        self.changed.contains(&one) == self.changed.contains(&other)
    }
}

impl fmt::Display for Resharding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { shards, changed, unchanged, unaware, .. } = self;
        if let Some(node) = unchanged.first().filter(|_| self.has_ended) {
            return write!(
                formatter,
                "node {node} is cut off, because the cluster has {shards} shard(s) and it has another number. It restarts by \
                 itself to follow. If this lasts, fix the error in its log, and restart it"
            );
        }
        let all = changed.len() + unchanged.len();
        write!(
            formatter,
            "the cluster is changing to {shards} shard(s), and {} of {all} running nodes have them: ",
            changed.len()
        )?;
        match (unaware.first(), unchanged.first()) {
            (Some(node), _) => {
                write!(formatter, "node {node} has not recorded that yet. If this lasts, its log says why")
            }
            (None, Some(node)) if self.is_degraded => write!(
                formatter,
                "start any node that is down. If one is lost or waits for its repair, restart node {node} next without \
                 waiting; groups may stop until all have restarted"
            ),
            (None, Some(node)) => {
                write!(formatter, "restart node {node} next, after `ringraft wait --healthy --node {node}`")
            }
            (None, None) => formatter.write_str(
                "the change ends when all nodes are linked. If one is lost, run `ringraft node shards --end`",
            ),
        }
    }
}
