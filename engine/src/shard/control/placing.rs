//! Finds the rules by which the leader of group 0 may move groups for balance: whether the nodes agree on `placement`,
//! and how much room each has.
//!
//! If each leader of group 0 went by its own setting, every change of that leader could move all data back.
//!
//! Invariant: a node that has been silent for [`EXPIRY_REPORTS`] has no say, or one dead node would stop all balancing.

use std::collections::BTreeMap;

use ringraft_net::internal::{HealthReport, PLACEMENT_SINCE};
use ringraft_raft::NodeId;
use ringraft_wal::Disk;

use super::gossip::{EXPIRY_REPORTS, Gossip};
use crate::shard::port::ShardPort;
use crate::topology::{CONTROL_GROUP, Placement, PlacementRules};

/// The rules for the next plan.
pub(super) fn placement_rules<D: Disk>(gossip: &Gossip, shard: &ShardPort<'_, D>) -> PlacementRules {
    PlacementRules { placement: agreed_placement(gossip, shard), room: room(shard) }
}

fn agreed_placement<D: Disk>(gossip: &Gossip, shard: &ShardPort<'_, D>) -> Option<Placement> {
    let is_even = shard.io.tuning.places_evenly;

    // A node that has just started cannot tell a silent peer from one whose first report is on its way.
    let has_listened = shard.ticks >= shard.settings.reports(EXPIRY_REPORTS);

    let agrees = |node: NodeId| match gossip.places_evenly(node) {
        Some(reported) => reported == is_even,
        None if gossip.has_heard(node) => !is_even && !shard.io.peers.understands(node, PLACEMENT_SINCE),
        None => has_listened,
    };
    let own = if is_even { Placement::Even } else { Placement::Ring };
    shard.settings.others().all(agrees).then_some(own)
}

/// How many more groups fit on each node. Keys spread evenly, so the size of group 0 stands for that of every group.
fn room<D: Disk>(shard: &ShardPort<'_, D>) -> BTreeMap<NodeId, usize> {
    let group_bytes = shard.groups.get(CONTROL_GROUP).map_or(0, |replica| replica.state.machine().data_bytes());
    let table = &shard.io.peers.table;
    let others = shard.settings.others().filter_map(|node| Some((node, table.health(node)?)));
    let all = others.chain([(shard.settings.node, shard.io.capacity.health())]);
    all.map(|(node, health)| (node, groups_that_fit(health, group_bytes, shard.settings.shards))).collect()
}

/// `health` is that of a node's shard 0: it has the free memory of the whole node, and the free space of one shard.
fn groups_that_fit(health: &HealthReport, group_bytes: u64, shards: u16) -> usize {
    let fit = |free_bytes: i64| free_bytes.max(0).unsigned_abs() / group_bytes.max(1);
    let on_disk = fit(health.free_space_bytes).saturating_mul(shards.into());
    usize::try_from(fit(health.free_memory_bytes).min(on_disk)).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_shared_by_the_shards_and_each_has_its_own_space() {
        let fit = |free_memory_bytes, free_space_bytes| {
            groups_that_fit(&HealthReport { free_memory_bytes, free_space_bytes, ..HealthReport::default() }, 100, 4)
        };
        assert_eq!(
            [fit(350, 1_000), fit(10_000, 250), fit(99, 1_000), fit(1_000, 99), fit(-5, 1_000)],
            [3, 8, 0, 0, 0]
        );
    }
}
