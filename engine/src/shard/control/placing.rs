//! Finds the rules by which the leader of group 0 may move groups for balance: whether the nodes agree on `placement`,
//! and how much room each has.
//!
//! If each leader of group 0 went by its own setting, every change of that leader could move all data back.
//!
//! Invariant: a node that has been silent for [`EXPIRY_REPORTS`] has no say, or one dead node would stop all balancing.

use std::collections::BTreeMap;

use ringraft_net::internal::PLACEMENT_SINCE;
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
    let Some(control) = shard.groups.get(CONTROL_GROUP) else { return BTreeMap::new() };
    let state = control.state.machine();
    let groups_that_fit = |free_memory_bytes: i64, free_space_bytes: i64| {
        let fit = |free_bytes: i64, group_bytes: u64| free_bytes.max(0).unsigned_abs() / group_bytes.max(1);
        let groups = fit(free_memory_bytes, state.data_bytes()).min(fit(free_space_bytes, state.snapshot_bytes()));
        usize::try_from(groups).unwrap_or(usize::MAX)
    };

    // A peer reports the spare space of its whole volume.
    let mut room = BTreeMap::new();
    for node in shard.settings.others() {
        if let Some(health) = shard.io.peers.table.health(node) {
            room.insert(node, groups_that_fit(health.free_memory_bytes, health.free_space_bytes));
        }
    }

    // This shard's own health has only its part of that space.
    let own = shard.io.capacity.health();
    let free_space_bytes = own.free_space_bytes.saturating_mul(shard.settings.shards.into());
    room.insert(shard.settings.node, groups_that_fit(own.free_memory_bytes, free_space_bytes));
    room
}
