//! The one check of every change of the nodes or of the replication factor: majority, factor and room.
//!
//! Node 3 of three is dead, and an operator removes node 2 by mistake. The topology would be valid, and all keys would end
//! up on one disk. Only the leader of group 0 knows which nodes work and how large the groups are, and every request reaches
//! it, whichever interface has sent it. So it asks here before it writes a change.
//!
//! Invariant: the room is judged by the planner that will make the moves, in one pass over the groups.

use std::collections::BTreeSet;

use ringraft_net::wire::Size;
use ringraft_raft::GroupId;

use super::layout::Layout;
use super::node_set::NodeSet;
use super::planner::{Planner, Shortage};
use super::reports::{ControllerView, GroupReport, LeaderRules, LiveNode};
use super::room::Room;
use super::{PlacementRules, Topology};
use crate::cluster_health::{lost_majority, nodes_named};

/// Checks that the change from `before` to `next` can finish, and leaves the groups their copies. The error says what to
/// do instead.
pub(crate) fn check_change(
    before: &Topology,
    next: &Topology,
    reports: &[GroupReport],
    working: &[LiveNode],
    placing: &PlacementRules,
) -> Result<(), String> {
    let rules = LeaderRules::default();
    check_majorities(&ControllerView::new(before, reports, working, &rules))?;

    // The room of a replacement is not known before it runs, and the planner then gives it only what fits. A lower factor
    // needs no room.
    let loses_node = next.placeable().count() < before.placeable().count();
    let rises = next.replication_factor > before.replication_factor;
    if !loses_node && !rises {
        return Ok(());
    }

    let view = ControllerView::new(next, reports, working, &rules);
    let layout = Layout::new(&view, placing);
    check_factor(&layout, rises)?;
    check_room(&layout, &view, placing)
}

/// A group without a majority changes no members, so the change would never end.
fn check_majorities(view: &ControllerView<'_>) -> Result<(), String> {
    let has_majority = |group: &GroupId| match view.latest_report(*group) {
        Some(report) => report.membership.has_quorum(|node| view.is_alive(node)),
        None => view.has_live_majority(view.topology.replicas(*group)),
    };
    let stopped: Vec<u32> = view.groups().filter(|group| !has_majority(group)).map(|group| group.0).collect();
    if stopped.is_empty() {
        return Ok(());
    }

    let down = view.topology.nodes.iter().filter(|node| !view.is_alive(node.id)).map(|node| node.id.0);
    Err(lost_majority(&stopped, &down.collect::<Vec<_>>()))
}

fn check_factor(layout: &Layout<'_>, rises: bool) -> Result<(), String> {
    let factor = layout.topology.replication_factor as usize;
    let usable = (layout.staying & layout.alive) | layout.awaited;
    let count = usable.len();
    if count >= factor {
        return Ok(());
    }

    let down = layout.staying - usable;
    let remedy = match down.is_empty() {
        true => String::from("add a node"),
        false => format!("start or replace {}", named(layout.topology, down)),
    };
    if rises {
        return Err(format!("{factor} replicas need {factor} nodes that work, and the cluster has {count}: {remedy}"));
    }

    // The removal of a dead node takes no copy away, and a repair may be waiting for it.
    let leaving = layout.alive - layout.staying;
    if leaving.is_empty() {
        return Ok(());
    }

    let mut refusal = format!(
        "without {}, only {count} node(s) would work, and the replication factor is {factor}. First {remedy}",
        named(layout.topology, leaving),
    );
    if count > 0 {
        refusal.push_str(&format!(", or accept fewer copies with `ringraft cluster replicas {count}`"));
    }
    if layout.topology.nodes.len() - layout.staying.len() > 1 {
        refusal.push_str(". `ringraft node remove N --undo` takes an earlier removal back");
    }
    Err(refusal)
}

fn check_room(layout: &Layout<'_>, view: &ControllerView<'_>, placing: &PlacementRules) -> Result<(), String> {
    let room = Room::new(view, placing);
    let shortages = Planner::new(layout, view, room.clone(), placing.is_ring()).plan().shortages;
    if shortages.is_empty() {
        return Ok(());
    }

    let mut needed = Size::default();
    for Shortage { group, replicas, .. } in &shortages {
        let size = room.size_of(*group);
        needed.memory_bytes = needed.memory_bytes.saturating_add(size.memory_bytes.saturating_mul(*replicas as u64));
        needed.disk_bytes = needed.disk_bytes.saturating_add(size.disk_bytes.saturating_mul(*replicas as u64));
    }

    let lacks = || shortages.iter().flat_map(|shortage| &shortage.lacks);
    let resources: BTreeSet<&str> = lacks().map(|(_, resource)| *resource).collect();
    let lack_of = |resource: &str| {
        let nodes = lacks().filter(|(_, lacking)| *lacking == resource).map(|(node, _)| *node).collect();
        format!("too little {resource} on {}", named(layout.topology, nodes))
    };
    Err(format!(
        "there is no room for {} group(s), whose new replicas need {} MiB of memory and {} MiB of disk space: there is {}. \
         First raise memory_bytes_max, free space, add a node, or delete keys",
        shortages.len(),
        needed.memory_bytes.div_ceil(1 << 20),
        needed.disk_bytes.div_ceil(1 << 20),
        resources.into_iter().map(lack_of).collect::<Vec<_>>().join(", and ")
    ))
}

fn named(topology: &Topology, nodes: NodeSet) -> String {
    nodes_named(&nodes.iter().map(|node| topology.nodes[node].id.0).collect::<Vec<_>>())
}
