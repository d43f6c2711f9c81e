//! Finds the rules by which the leader of group 0 may move groups for balance: whether the nodes agree on `placement`,
//! and how much room each has.
//!
//! If each leader of group 0 went by its own setting, every change of that leader could move all data back.
//!
//! Invariant: a node that has been silent for [`EXPIRY_REPORTS`] has no say, or one dead node would stop all balancing.

use std::collections::BTreeMap;

use ringraft_raft::NodeId;

use super::gossip::{EXPIRY_REPORTS, Gossip};
use crate::shard::port::ShardPort;
use crate::topology::{CONTROL_GROUP, Placement, PlacementRules};

/// The rules for the next plan.
pub(super) fn placement_rules(gossip: &Gossip, shard: &ShardPort<'_>) -> PlacementRules {
    PlacementRules { placement: agreed_placement(gossip, shard), room: room(shard) }
}

fn agreed_placement(gossip: &Gossip, shard: &ShardPort<'_>) -> Option<Placement> {
    let is_even = shard.settings.live.places_evenly;

    // A node that has just started cannot tell a silent peer from one whose first report is on its way.
    let has_listened = shard.ticks >= shard.settings.reports(EXPIRY_REPORTS);

    let agrees = |node: NodeId| match gossip.places_evenly(node) {
        Some(reported) => reported == is_even,
        None if gossip.has_heard(node) => false,
        None => has_listened,
    };
    let own = if is_even { Placement::Even } else { Placement::Ring };
    shard.settings.others().all(agrees).then_some(own)
}

/// The size that a group which moves is taken to have. A shard hears only of its own groups, so the largest of shard 0
/// stands for all. Group 0 does not move, and counts only if there is no other.
fn group_bytes(shard: &ShardPort<'_>) -> u64 {
    let bytes_of = |group| match shard.groups.get(group) {
        Some(replica) => Some(replica.state.machine().data_bytes()),
        None => shard.io.peers.table.newest_state(group).map(|state| state.data_bytes),
    };
    let movable = shard.groups.ids().filter(|group| *group != CONTROL_GROUP);
    movable.filter_map(bytes_of).max().or_else(|| bytes_of(CONTROL_GROUP)).unwrap_or(0)
}

/// How many more groups fit on each node. A group takes no more space in a snapshot than in memory.
fn room(shard: &ShardPort<'_>) -> BTreeMap<NodeId, usize> {
    let group_bytes = group_bytes(shard).max(1);
    let groups_that_fit = |free_memory_bytes: i64, free_space_bytes: i64| {
        let free_bytes = free_memory_bytes.min(free_space_bytes).max(0).unsigned_abs();
        usize::try_from(free_bytes / group_bytes).unwrap_or(usize::MAX)
    };

    let table = &shard.io.peers.table;
    let control_bytes = shard.groups.get(CONTROL_GROUP).map_or(0, |replica| replica.state.machine().data_bytes());

    // A peer reports the spare space of its whole volume.
    let mut room = BTreeMap::new();
    for node in shard.settings.others() {
        let Some(health) = table.last_health(node) else { continue };

        // A node that joins looks empty, but is about to get group 0 whatever its room is.
        let held_bytes = table.state_on(node, CONTROL_GROUP).map_or(0, |state| state.data_bytes);
        let due_bytes = control_bytes.saturating_sub(held_bytes);
        let free_memory_bytes = health.free_memory_bytes.saturating_sub_unsigned(due_bytes);
        let free_space_bytes = health.free_space_bytes.saturating_sub_unsigned(due_bytes);
        room.insert(node, groups_that_fit(free_memory_bytes, free_space_bytes));
    }

    // This shard's own health has only its part of that space.
    let own = shard.io.capacity.health();
    let free_space_bytes = own.free_space_bytes.saturating_mul(shard.settings.shards.into());
    room.insert(shard.settings.node, groups_that_fit(own.free_memory_bytes, free_space_bytes));
    room
}
