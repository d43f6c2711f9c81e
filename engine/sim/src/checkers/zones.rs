//! Once the members have settled in three zones or more, every group keeps its majority without any one zone.

use std::collections::BTreeSet;

use ringraft_engine::topology::Topology;
use ringraft_raft::{GroupId, NodeId};

use crate::plan::RunPlan;

/// A group that depends on a zone, if there is one. Uses the plan's zones, not the zones that the nodes report.
pub(crate) fn why_unsafe(plan: &RunPlan, topology: &Topology) -> Option<String> {
    let zone_of = |node: NodeId| plan.zone(node.0 as usize - 1);
    let zones: BTreeSet<String> = topology.nodes().iter().map(|node| zone_of(node.id)).collect();
    (0..plan.groups).filter(|_| zones.len() >= 3).find_map(|group| {
        let voters = topology.replicas(GroupId(group));
        let stops = |zone: &&String| 2 * voters.iter().filter(|node| zone_of(**node) == **zone).count() >= voters.len();
        zones.iter().find(stops).map(|zone| format!("group {group} on {voters:?} has no majority without {zone}"))
    })
}
