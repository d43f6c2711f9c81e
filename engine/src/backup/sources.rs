//! Chooses the replica that takes the snapshot of each group.
//!
//! A shard writes one snapshot at a time, and the shards of a node share its disk and its network. So the groups are
//! spread evenly over the shards and the nodes that are equally suitable.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::wire::BackupSource;

use super::ShardId;

/// A replica that lacks more entries than this may take long to reach the cut.
const LAG_ENTRIES_MAX: u64 = 1_000;

/// The leader of a group, as a survey has found it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leader {
    pub(super) shard: ShardId,
    pub(super) index: u64,
}

/// Why a replica is a bad choice, the worst reason first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Drawbacks {
    has_failed: bool,
    lags: bool,
    is_busy: bool,
    is_reluctant: bool,
    /// Followers have more time, and the clients' reads do not wait for them.
    leads: bool,
    groups_of_shard: usize,
    groups_of_node: usize,
}

/// The choices of one attempt so far.
pub(super) struct Sources<'a> {
    failed_nodes: &'a BTreeSet<u64>,
    groups_by_shard: BTreeMap<ShardId, usize>,
    groups_by_node: BTreeMap<u64, usize>,
}

impl<'a> Sources<'a> {
    /// The `failed_nodes` have spoilt an earlier attempt, and are chosen last.
    pub(super) fn new(failed_nodes: &'a BTreeSet<u64>) -> Self {
        Self { failed_nodes, groups_by_shard: BTreeMap::new(), groups_by_node: BTreeMap::new() }
    }

    /// Chooses among the `offers` for one group.
    pub(super) fn choose(
        &mut self,
        leader: Leader,
        offers: &[(ShardId, BackupSource)],
    ) -> Option<(ShardId, BackupSource)> {
        let (shard, offer) = *offers.iter().min_by_key(|(shard, offer)| Drawbacks {
            has_failed: self.failed_nodes.contains(&shard.node),
            lags: leader.index.saturating_sub(offer.applied) > LAG_ENTRIES_MAX,
            is_busy: offer.is_busy,
            is_reluctant: offer.is_reluctant,
            leads: *shard == leader.shard,
            groups_of_shard: self.groups_by_shard.get(shard).copied().unwrap_or(0),
            groups_of_node: self.groups_by_node.get(&shard.node).copied().unwrap_or(0),
        })?;

        *self.groups_by_shard.entry(shard).or_default() += 1;
        *self.groups_by_node.entry(shard.node).or_default() += 1;
        Some((shard, offer))
    }
}
