//! A group relies on no dead machine for which another node could stand in, and has the voters that its nodes allow.
//!
//! It is judged after the faults, when every node has room.

use ringraft_engine::topology::Topology;
use ringraft_raft::{GroupId, Membership, NodeId};

use super::placement::ZoneRisk;
use crate::node::SimNode;

/// What a group with these committed `members` has yet to do.
pub(crate) fn why_not_rebuilt(
    group: GroupId,
    members: &Membership,
    topology: &Topology,
    nodes: &[SimNode],
) -> Option<String> {
    let voters = members.voters();
    let why = |what: String| Some(format!("group {} with {members:?} {what}, in {topology:?}", group.0));
    let is_burnt = |node: &NodeId| nodes[node.0 as usize - 1].is_burnt();
    let staying = topology.nodes().iter().filter(|node| node.is_placeable()).map(|node| node.id);
    let living: Vec<NodeId> = staying.filter(|node| !is_burnt(node)).collect();

    if members.is_joint() || voters != topology.replicas(group) {
        return why(String::from("is still moving"));
    }
    let factor = topology.replication_factor() as usize;
    if voters.len() < factor.min(living.len()) {
        return why(String::from("has too few voters"));
    }

    for dead in voters.iter().filter(|node| is_burnt(node)) {
        let others = || voters.iter().copied().filter(|voter| voter != dead);
        let is_as_safe =
            |replicas: Vec<NodeId>| !ZoneRisk::of(&replicas, topology).exceeds(&ZoneRisk::of(voters, topology));

        let mut spare = living.iter().filter(|node| !voters.contains(node));
        if let Some(node) = spare.find(|node| is_as_safe(others().chain([**node]).collect())) {
            return why(format!("relies on {dead}, although {node} could stand in"));
        }

        // A dead voter beyond the factor only raises the majority.
        let has_zones = voters.iter().any(|node| topology.zone(*node).is_some());
        if voters.len() > factor.max(3) && !has_zones {
            return why(format!("relies on {dead}, although it has voters to spare"));
        }
    }
    None
}
