//! Judges each new topology against the one before it, and the last one by itself.
//!
//! Properties:
//! - No move raises the risk that a group has from zones.
//! - No move for balance begins while running nodes disagree on `placement`.
//! - In the end, every group has as many replicas as the replication factor and the nodes allow.
//! - If all nodes then have the placement `even` and no zones, the cores of a shard differ by at most one replica.
//!
//! A *move* gives a group other replicas, as many as before, although none of its nodes leaves. That the moves end is
//! judged in `world/settle.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ringraft_engine::topology::Topology;
use ringraft_net::slots;
use ringraft_raft::{GroupId, NodeId};

use super::chronicle::Chronicle;
use super::{Checked, Violation};
use crate::node::SimNode;
use crate::plan::RunPlan;

/// Without a fault, a setting reaches its node's shards, the leader of group 0 and the next topology within this time
/// and [`KNOWN_REPORTS`] report intervals.
const KNOWN_US: u64 = 3_000_000;
const KNOWN_REPORTS: u64 = 3;

/// The newest topology that has been judged.
#[derive(Debug)]
pub(crate) struct Moves {
    newest: Arc<Topology>,
    /// By node: since when it has been seen to run as a member.
    running_since_us: BTreeMap<usize, u64>,
}

impl Moves {
    pub(crate) fn new(first: &Topology) -> Self {
        Self { newest: Arc::new(first.clone()), running_since_us: BTreeMap::new() }
    }

    /// Notes which members run.
    pub(super) fn observe(&mut self, nodes: &[SimNode], now_us: u64) {
        let runs = |node: &usize| nodes[*node].is_well() && self.newest.node(NodeId(*node as u64 + 1)).is_some();
        let since = |node| (node, self.running_since_us.get(&node).copied().unwrap_or(now_us));
        self.running_since_us = (0..nodes.len()).filter(runs).map(since).collect();
    }

    /// Judges the topology of a shard, if it is new.
    pub(crate) fn check(&mut self, next: &Arc<Topology>, plan: &RunPlan, past: &Chronicle, now_us: u64) -> Checked {
        if next.epoch() <= self.newest.epoch() {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.newest, Arc::clone(next));
        if next.epoch() > before.epoch() + 1 {
            return Ok(()); // several steps may add up to what no single one does
        }

        for group in (0..next.groups()).map(GroupId) {
            let (from, to) = (before.replicas(group), next.replicas(group));
            let stays = |node: &NodeId| next.node(*node).is_some_and(|record| record.is_placeable());
            if from == to || from.len() != to.len() || !from.iter().all(stays) {
                continue;
            }
            let seen = format!("in epoch {}, group {} moves from {from:?} to {to:?}", next.epoch(), group.0);

            let (risk_before, risk) = (ZoneRisk::of(from, next), ZoneRisk::of(to, next));
            if risk.excess > risk_before.excess || !risk.fatal.is_subset(&risk_before.fatal) {
                return Err(Violation::new("no move raises the risk from zones", format!("{seen}: {risk:?}")));
            }

            let is_for_balance = risk.excess == risk_before.excess;
            if is_for_balance && let Some((even, ring)) = self.disagreement(plan, past, now_us) {
                let seen = format!("{seen}, while node {} has `even` and node {} has `ring`", even + 1, ring + 1);
                return Err(Violation::new("nothing moves for balance while the nodes disagree", seen));
            }
        }
        Ok(())
    }

    /// A node with `even` and one with `ring`, if both have run with their value for so long that the planner of the
    /// newest topology must have known it.
    fn disagreement(&self, plan: &RunPlan, past: &Chronicle, now_us: u64) -> Option<(usize, usize)> {
        let from_us = now_us.checked_sub(KNOWN_US + KNOWN_REPORTS * plan.report_us)?;
        if past.next_trouble_us(from_us) <= now_us {
            return None;
        }

        let with = |is_even: bool| {
            let steady = self
                .running_since_us
                .iter()
                .filter(|(node, since_us)| **since_us <= from_us && !plan.changes_placement(**node, from_us, now_us));
            steady.map(|(node, _)| *node).find(|node| plan.places_evenly(*node, now_us) == is_even)
        };
        with(true).zip(with(false))
    }
}

/// How some replicas depend on single zones, by the zones that a topology records.
#[derive(Debug)]
struct ZoneRisk<'a> {
    /// The zones with several replicas without which the others are no majority.
    fatal: BTreeSet<&'a str>,
    /// The replicas that would have to leave these zones.
    excess: usize,
}

impl<'a> ZoneRisk<'a> {
    fn of(replicas: &[NodeId], topology: &'a Topology) -> Self {
        let allowed = ((replicas.len() - 1) / 2).max(1);
        let count = |zone: &str| replicas.iter().filter(|node| topology.zone(**node) == Some(zone)).count();
        let zones = replicas.iter().filter_map(|node| topology.zone(*node));
        let fatal: BTreeSet<&str> = zones.filter(|zone| count(zone) > allowed).collect();
        Self { excess: fatal.iter().map(|zone| count(zone) - allowed).sum(), fatal }
    }
}

/// Judges the topology that no longer changes. `factor` is the one that the operator has asked for last.
pub(crate) fn check_last(last: &Topology, factor: u32, plan: &RunPlan, now_us: u64) -> Checked {
    let size = last.nodes().len().min(factor as usize);
    if let Some(group) = (1..last.groups()).find(|group| last.replicas(GroupId(*group)).len() != size) {
        let seen = format!("group {group} should have {size} replicas in {last:?}");
        return Err(Violation::new("groups follow the replication factor", seen));
    }

    let is_even = last.nodes().iter().all(|node| plan.places_evenly(node.id.0 as usize - 1, now_us));
    if !is_even || plan.zones > 0 {
        return Ok(());
    }
    for shard in 0..last.shards() {
        // Every node holds group 0, so it makes no difference between the cores.
        let groups = || (1..last.groups()).filter(|group| slots::shard_of_group(*group, last.shards()) == shard);
        let held_by = |node| groups().filter(|group| last.replicas(GroupId(*group)).contains(&node)).count();
        let held: Vec<usize> = last.nodes().iter().map(|node| held_by(node.id)).collect();
        if held.iter().any(|most| held.iter().any(|fewest| *most > fewest + 1)) {
            let seen = format!("the cores of shard {shard} hold {held:?} replicas in {last:?}");
            return Err(Violation::new("the cores of a shard hold equally many groups", seen));
        }
    }
    Ok(())
}
