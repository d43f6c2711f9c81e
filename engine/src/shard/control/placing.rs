//! Finds the rules by which the leader of group 0 may move groups: whether the nodes agree on `placement`, how large the
//! groups are, and how much room each node has.
//!
//! If each leader of group 0 went by its own setting, every change of that leader could move all data back.
//!
//! Invariant: a node that has been silent for [`EXPIRY_REPORTS`] has no say, or one dead node would stop all balancing.

use std::collections::BTreeMap;

use ringraft_net::condition::Reason;
use ringraft_net::wire::Size;
use ringraft_raft::NodeId;

use super::attendance;
use super::gossip::{EXPIRY_REPORTS, Gossip};
use crate::shard::port::ShardPort;
use crate::topology::{Absences, CONTROL_GROUP, FORMAT_4_SINCE, Placement, PlacementRules};

/// A node keeps one in this many bytes of its memory budget free of new replicas, so that it still takes writes afterwards.
const RESERVE_PARTS: u64 = 16;

/// The rules for the next plan.
pub(super) fn placement_rules(gossip: &Gossip, absences: &Absences, shard: &ShardPort<'_>) -> PlacementRules {
    // The topology remembers the drain of a node that no longer reports.
    let topology = &shard.settings.topology;
    let is_drained = |node: &NodeId| match gossip.condition(*node) {
        Some(condition) => condition.has(Reason::Drained),
        None => topology.is_drained(*node),
    };

    PlacementRules {
        placement: agreed_placement(gossip, shard),
        room: room(shard),
        sizes: sizes(gossip, shard),
        absences: absences.clone(),
        drained: topology.nodes().iter().map(|node| node.id).filter(is_drained).collect(),
        has_older_member: !shard.io.peers.cluster_protocol.all_understand(FORMAT_4_SINCE),
    }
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

/// The size of each group.
fn sizes(gossip: &Gossip, shard: &ShardPort<'_>) -> Vec<Size> {
    // A leader of the release before tells no sizes, so the largest group of this shard stands for its groups. None takes
    // more space in a snapshot than in memory.
    let bytes_of = |group| match shard.groups.get(group) {
        Some(replica) => Some(replica.state.machine().data_bytes()),
        None => shard.io.peers.table.newest_state(group).map(|state| state.data_bytes),
    };
    let largest_bytes = shard.groups.ids().filter_map(bytes_of).max().unwrap_or(0);
    let estimate = Size { memory_bytes: largest_bytes, disk_bytes: largest_bytes };

    (0..shard.settings.groups).map(|group| gossip.size(group).unwrap_or(estimate)).collect()
}

/// What each node may take beside the groups that it holds.
fn room(shard: &ShardPort<'_>) -> BTreeMap<NodeId, Size> {
    let control_bytes = shard.groups.get(CONTROL_GROUP).map_or(0, |replica| replica.state.machine().data_bytes());

    let mut room = BTreeMap::new();
    for node in shard.settings.topology.nodes().iter().map(|record| record.id) {
        let Some(health) = attendance::health(node, shard) else { continue };
        let mut free_memory_bytes = health.free_memory_bytes.max(0).unsigned_abs();
        let mut free_space_bytes = health.free_space_bytes.max(0).unsigned_abs();

        if node == shard.settings.node {
            // A peer reports the spare space of its whole volume. This shard's own health has only its part of that.
            free_space_bytes = free_space_bytes.saturating_mul(shard.settings.shards.into());
        } else {
            // A node that joins looks empty, but is about to get group 0 whatever its room is.
            let held_bytes = shard.io.peers.table.state_on(node, CONTROL_GROUP).map_or(0, |state| state.data_bytes);
            let due_bytes = control_bytes.saturating_sub(held_bytes);
            free_memory_bytes = free_memory_bytes.saturating_sub(due_bytes);
            free_space_bytes = free_space_bytes.saturating_sub(due_bytes);
        }

        let memory_bytes = free_memory_bytes.saturating_sub(health.memory_budget_bytes / RESERVE_PARTS);
        room.insert(node, Size { memory_bytes, disk_bytes: free_space_bytes });
    }
    room
}
