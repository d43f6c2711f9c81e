//! When the faults have ended and the load goes on, every replica catches up, and a damaged node heals.
//!
//! A replica has caught up when it has applied what was committed a second ago.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;
use ringraft_raft::Index;

use crate::node::{Process, SimNode};
use crate::plan::RunPlan;

fn shards(nodes: &[SimNode]) -> impl Iterator<Item = &Shard> {
    nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards)
}

/// The highest commit index of each group.
pub(crate) fn commits(nodes: &[SimNode]) -> BTreeMap<u32, Index> {
    let mut commits = BTreeMap::new();
    for view in shards(nodes).flat_map(Shard::group_views) {
        let commit = commits.entry(view.group).or_insert(0);
        *commit = view.commit_index.max(*commit);
    }
    commits
}

/// Who has not got back, if anybody. `committed` are the [`commits`] of a second ago.
pub(crate) fn who_lags(plan: &RunPlan, nodes: &[SimNode], committed: &BTreeMap<u32, Index>) -> Option<String> {
    let damaged = nodes.iter().position(|node| plan.repairs && node.is_damaged() && node.may_start());
    if let Some(node_index) = damaged {
        let shards = nodes[node_index].process.iter().flat_map(Process::shards).map(Shard::status);
        let states: Vec<_> = shards.map(|status| (status.repair, status.damaged_files, status.warnings)).collect();
        return Some(format!("node {} is not healed: {states:?}", node_index + 1));
    }
    let led = shards(nodes).flat_map(|shard| shard.replicas().filter_map(|group| shard.membership(group)));
    for led in led.filter(|view| view.leads) {
        for member in led.members.members() {
            let node = &nodes[member.0 as usize - 1];
            let mut views = node.process.iter().flat_map(Process::shards).flat_map(Shard::group_views);
            let (view, needed) = (views.find(|view| view.group == led.group), committed.get(&led.group));
            let has_caught_up = view.is_some_and(|view| view.serving && Some(&view.last_applied) >= needed);
            if node.lost.is_none() && node.may_start() && !has_caught_up {
                return Some(format!("group {} had committed {needed:?}, and node {member} has {view:?}", led.group));
            }
        }
    }
    None
}

/// A replica of `node` that has not got back, although the node `reaches` its leader or the group has none. To have got
/// back, it must also have applied an entry of that leader: a group that waits for this replica commits nothing.
pub(crate) fn what_lags_at(
    node: usize,
    nodes: &[SimNode],
    committed: &BTreeMap<u32, Index>,
    reaches: impl Fn(usize) -> bool,
) -> Option<String> {
    let shard_of = |node: usize, group| nodes[node].process.as_ref()?.shard_of(group);
    let term_and_leader = |group: u32| {
        let views = (0..nodes.len()).filter_map(|at| Some((shard_of(at, group)?.membership(group)?, at)));
        views.filter(|(view, _)| view.leads).map(|(view, at)| (view.term, at)).max()
    };

    let lagging = shards(&nodes[node..=node]).flat_map(Shard::group_views).find(|view| {
        let Some((term, leader)) = term_and_leader(view.group) else { return true };
        let applied_term = shard_of(node, view.group).and_then(|shard| shard.term_at(view.group, view.last_applied));
        let has_caught_up = applied_term == Some(term) && Some(&view.last_applied) >= committed.get(&view.group);
        reaches(leader) && !has_caught_up
    })?;
    Some(format!(
        "group {} had committed {:?}, and node {} has {lagging:?}",
        lagging.group,
        committed.get(&lagging.group),
        node + 1
    ))
}
