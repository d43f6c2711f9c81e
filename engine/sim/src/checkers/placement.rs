//! Judges each new topology against the one before it, and the last one by itself.
//!
//! Properties:
//! - No move raises the risk that a group has from zones.
//! - No move for balance begins while running nodes disagree on `placement`.
//! - No group shrinks below the replication factor while enough nodes stay, and no node that works is removed if too few
//!   would.
//! - In the end, every group has as many replicas as the replication factor and the nodes allow.
//! - If all nodes then have the placement `even` and no zones, the cores of a shard differ by at most one replica.
//!
//! A *move* gives a group other replicas, as many as before, although none of its nodes leaves. A group that gets
//! its own voters as its target does not move. That the moves end is judged in `world/settle.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ringraft_engine::topology::Topology;
use ringraft_net::slots;
use ringraft_raft::{GroupId, Membership, NodeId};

use super::chronicle::Chronicle;
use super::{Checked, Violation};
use crate::node::SimNode;
use crate::plan::{Fault, RunPlan};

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

    /// Judges the topology of a shard, if it is new. `members` gives the committed members of a group.
    pub(super) fn check<'a>(
        &mut self,
        next: &Arc<Topology>,
        members: impl Fn(u32) -> &'a Membership,
        plan: &RunPlan,
        past: &Chronicle,
        now_us: u64,
    ) -> Checked {
        if next.epoch() <= self.newest.epoch() {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.newest, Arc::clone(next));
        if next.epoch() > before.epoch() + 1 {
            return Ok(()); // several steps may add up to what no single one does
        }

        let staying = |topology: &Topology| topology.nodes().iter().filter(|node| node.is_placeable()).count();
        let stays = |node: &NodeId| next.node(*node).is_some_and(|record| record.is_placeable());
        let factor = next.replication_factor() as usize;
        if staying(next) < staying(&before).min(factor)
            && let Some(node) = self.steady_nodes(plan, past, now_us).find(|node| !stays(&NodeId(*node as u64 + 1)))
        {
            let seen = format!("node {} works, and leaves in {next:?}", node + 1);
            return Err(Violation::new("no removal of a working node goes below the factor", seen));
        }

        for group in (0..next.groups()).map(GroupId) {
            let (from, to) = (before.replicas(group), next.replicas(group));
            if from == to || to == members(group.0).voters() || to == members(group.0).outgoing() {
                continue;
            }

            let seen = format!("in epoch {}, group {} moves from {from:?} to {to:?}", next.epoch(), group.0);
            let is_steady = |node: &NodeId| self.steady_nodes(plan, past, now_us).any(|at| at as u64 + 1 == node.0);

            // A repair may wait until the group has given up a leaving node that does not work.
            let mut dropped = from.iter().filter(|node| !to.contains(node));
            let frees_repair = (plan.repairs || plan.weight(Fault::OlderCopy) > 0)
                && dropped.all(|node| !stays(node) && !is_steady(node));
            if to.len() < from.len().min(factor).min(staying(next)) && !frees_repair {
                return Err(Violation::new("no move goes below the factor", seen));
            }
            if from.len() != to.len() || !from.iter().all(stays) {
                continue;
            }

            let (risk_before, risk) = (ZoneRisk::of(from, next), ZoneRisk::of(to, next));
            if risk.exceeds(&risk_before) {
                return Err(Violation::new("no move raises the risk from zones", format!("{seen}: {risk:?}")));
            }

            // A rebuild gives up a node that has not worked for a while.
            let may_be_rebuild = plan.rebuild_after_ms * 1_000 <= now_us
                && from.iter().any(|node| !to.contains(node) && !is_steady(node));

            let is_for_balance = risk.excess == risk_before.excess && !may_be_rebuild;
            if is_for_balance && let Some((even, ring)) = self.disagreement(plan, past, now_us) {
                let seen = format!("{seen}, while node {} has `even` and node {} has `ring`", even + 1, ring + 1);
                return Err(Violation::new("nothing moves for balance while the nodes disagree", seen));
            }
        }
        Ok(())
    }

    /// The members that have run without any hindrance for so long that the planner of the newest topology must have
    /// known it.
    fn steady_nodes(&self, plan: &RunPlan, past: &Chronicle, now_us: u64) -> impl Iterator<Item = usize> {
        let from_us = known_from_us(plan, now_us).filter(|from_us| past.next_trouble_us(*from_us) > now_us);
        let steady = self.running_since_us.iter().filter(move |(_, since_us)| Some(**since_us) <= from_us);
        steady.map(|(node, _)| *node)
    }

    /// A steady node with `even` and one with `ring`, if both have had their value all that time.
    fn disagreement(&self, plan: &RunPlan, past: &Chronicle, now_us: u64) -> Option<(usize, usize)> {
        let from_us = known_from_us(plan, now_us)?;
        let with = |is_even: bool| {
            let has_value = |node: &usize| {
                !plan.changes_placement(*node, from_us, now_us) && plan.places_evenly(*node, now_us) == is_even
            };
            self.steady_nodes(plan, past, now_us).find(has_value)
        };
        with(true).zip(with(false))
    }
}

/// What has held since this time is known to the planner of the newest topology.
fn known_from_us(plan: &RunPlan, now_us: u64) -> Option<u64> {
    now_us.checked_sub(KNOWN_US + KNOWN_REPORTS * plan.report_us)
}

/// How some replicas depend on single zones, by the zones that a topology records.
#[derive(Debug)]
pub(super) struct ZoneRisk<'a> {
    /// The zones with several replicas without which the others are no majority.
    fatal: BTreeSet<&'a str>,
    /// The replicas that would have to leave these zones.
    excess: usize,
}

impl<'a> ZoneRisk<'a> {
    pub(super) fn exceeds(&self, before: &Self) -> bool {
        self.excess > before.excess || !self.fatal.is_subset(&before.fatal)
    }

    pub(super) fn of(replicas: &[NodeId], topology: &'a Topology) -> Self {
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

    if last.replicas(GroupId(0)).len() < size {
        let seen = format!("group 0 has fewer voters than the others in {last:?}");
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
