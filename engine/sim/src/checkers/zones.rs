//! Once the members have settled, every group keeps its majority without any one zone, if the nodes allow that.

use std::collections::BTreeSet;

use ringraft_engine::topology::Topology;
use ringraft_raft::{GroupId, NodeId};

use crate::plan::RunPlan;

/// A group that depends on a zone, if there is one. Uses the plan's zones, not the zones that the nodes report.
pub(crate) fn why_unsafe(plan: &RunPlan, topology: &Topology) -> Option<String> {
    let zone_of = |node: NodeId| plan.zone(node.0 as usize - 1);
    let zones: BTreeSet<String> = topology.nodes().iter().map(|node| zone_of(node.id)).collect();

    // Three replicas need three zones. Five need more nodes in them: with zones of three, one and one, they depend on
    // the first.
    let can_be_safe = |group: &u32| {
        let factor = topology.replication_factor() as usize;
        let wanted = if *group == 0 { factor.max(3) } else { factor };
        let size = wanted.min(topology.nodes().len());
        let nodes_in = |zone: &String| topology.nodes().iter().filter(|node| zone_of(node.id) == *zone).count();
        zones.iter().map(|zone| nodes_in(zone).min((size - 1) / 2)).sum::<usize>() >= size
    };

    (0..plan.groups).filter(can_be_safe).find_map(|group| {
        let voters = topology.replicas(GroupId(group));
        let stops = |zone: &&String| 2 * voters.iter().filter(|node| zone_of(**node) == **zone).count() >= voters.len();
        zones.iter().find(stops).map(|zone| format!("group {group} on {voters:?} has no majority without {zone}"))
    })
}
