//! The operator's part in a change of the number of shards. It restarts nodes at random times, without regard to their groups.

use std::sync::Arc;

use super::{Stage, World};
use crate::checkers::chronicle::Cause;
use crate::checkers::{Checked, Violation};
use crate::disk::{BlockDamage, ProcessEnding};
use crate::nemesis::{FaultAction, FaultTarget};
use crate::node::{Lost, SimNode, SimNodeState};
use crate::plan::SHARDS_MAX;

/// After the faults, a change ends within this.
const FINISH_US: u64 = 90_000_000;
const STEP_US: u64 = 250_000;
/// Once in some runs it stops halfway for so long that nodes on both sides must learn of new users.
const BREAK_US: u64 = 16_000_000;

impl World {
    /// The nodes that lack the number of shards which the newest topology wants, and could still get it.
    fn unchanged_nodes(&self) -> Vec<usize> {
        let Some(newest) = self.newest_topology() else { return Vec::new() };
        let ids = newest.nodes().iter().map(|node| node.id.0 as usize - 1);
        ids.filter(|node| self.nodes[*node].shards() != newest.wanted_shards() && !self.is_gone(*node)).collect()
    }

    /// Whether the members differ in their number of shards, or the operator has asked for another one.
    pub(super) fn is_changing_shards(&self) -> bool {
        let members = self.member_nodes();
        let is_asked = |node: &usize| self.nodes[*node].kept.next_shards().is_some();
        let differs = |node: &usize| self.nodes[*node].shards() != self.nodes[members[0]].shards();
        self.plan.resharding_pause_us.is_some() && members.iter().any(|node| is_asked(node) || differs(node))
    }

    /// Whether a node is down for good.
    fn is_gone(&self, node: usize) -> bool {
        let sim_node = &self.nodes[node];
        let never_starts = matches!(sim_node.lost, Some(Lost::Stalled | Lost::DeadDisk | Lost::Wiped));
        sim_node.refused.is_some() || never_starts && sim_node.state != SimNodeState::Running
    }

    /// A step of the operator: now and then it restarts a node that has the old number. Returns whether a change is under way.
    pub(super) fn restart_for_shards(&mut self) -> Result<bool, Violation> {
        let (now_us, unchanged) = (self.now_us(), self.unchanged_nodes());
        let Some(newest) = self.newest_topology().map(Arc::clone).filter(|_| !unchanged.is_empty()) else {
            // After a crash, a node that is still down may be the only one that knows.
            let kept = self.nodes.iter().filter(|node| node.lost.is_none()).map(|node| &node.kept);
            let known = kept.chain(self.newest_topology()).max_by_key(|topology| topology.epoch());
            return Ok(known.is_some_and(|known| known.next_shards().is_some()));
        };
        if newest.nodes().iter().any(|node| self.nodes[node.id.0 as usize - 1].shards() == newest.wanted_shards()) {
            self.checkers.chronicle.hinder(Cause::Shards, now_us, STEP_US);
        }
        if now_us < self.operator.next_resharding_us || matches!(self.stage, Stage::Majority | Stage::Healed) {
            return Ok(true);
        }
        let random = &mut self.operator.random;
        self.operator.next_resharding_us = now_us + random.magnitude(STEP_US, 3_000_000);
        let (node, down_us) = (*random.pick(&unchanged), random.magnitude(2_000, 500_000));
        let sim_node = &self.nodes[node];
        // A node that has missed the end of a change must follow by itself, unless it has tried that.
        if sim_node.state != SimNodeState::Running || newest.next_shards().is_none() && !sim_node.has_kept_shards {
            return Ok(true);
        }
        self.checkers.chronicle.hinder(Cause::Shards, now_us, STEP_US);
        if !self.operator.has_had_break && self.operator.random.chance(if self.plan.users { 600_000 } else { 150_000 })
        {
            self.operator.has_had_break = true;
            self.operator.next_resharding_us += BREAK_US;
        }
        if self.plan.repairs && !self.are_faults_over() && self.operator.random.chance(400_000) {
            let damage = *self.operator.random.pick(&[BlockDamage::BitFlip, BlockDamage::SnapshotBitFlip]);
            self.act(FaultAction::Damage { target: FaultTarget::Node(node), damage })?;
        }
        self.checkers.service.begin_grace(now_us);
        if self.nodes[node].lost.is_some() || self.operator.random.chance(300_000) {
            self.end_process(node, ProcessEnding::Killed, Some(down_us))?;
        } else {
            self.stop_gracefully(node, down_us);
        }
        Ok(true)
    }

    /// The number that the operator asks for now, if any. With 0 it ends a change without nodes that are lost or down.
    pub(super) fn shards_to_ask_for(&mut self, is_resharding: bool) -> Option<u16> {
        let (now_us, pause_us) = (self.now_us(), self.plan.resharding_pause_us?);
        let newest = self.newest_topology()?;
        if is_resharding {
            let misses_one = newest.nodes().iter().any(|node| self.is_gone(node.id.0 as usize - 1));
            let members = newest.nodes().iter().map(|node| &self.nodes[node.id.0 as usize - 1]);
            let running: Vec<u16> = members.filter(|node| node.is_well()).map(SimNode::shards).collect();
            let may_end = running.len() < newest.nodes().len() && running.iter().all(|shards| *shards == running[0]);
            let is_impatient = may_end && !self.are_faults_over() && self.operator.random.chance(300_000);
            return (is_impatient || misses_one && self.unchanged_nodes().is_empty()).then_some(0);
        }
        if self.are_faults_over() || now_us < self.operator.next_resharding_us || !self.operator.is_idle() {
            return None;
        }
        let most = u32::from(SHARDS_MAX).min(self.plan.groups) as u16;
        let others: Vec<u16> = (1..=most).filter(|shards| *shards != newest.shards()).collect();
        self.operator.next_resharding_us = now_us + self.operator.random.waiting_us(pause_us);
        Some(*self.operator.random.pick(&others))
    }

    /// Runs until no change is under way, or asked for.
    pub(crate) fn finish_resharding(&mut self) -> Checked {
        let until_us = self.now_us() + FINISH_US;
        let mut calm_us = self.now_us();
        // The request of a leader that has lost its majority may be committed once it has one again.
        while self.plan.resharding_pause_us.is_some() && self.now_us() < calm_us + 20 * STEP_US {
            let is_changing = self.newest_topology().is_none_or(|newest| newest.next_shards().is_some());
            if is_changing || !self.unchanged_nodes().is_empty() || self.operator.asks_for_shards() {
                calm_us = self.now_us();
            }
            if self.now_us() >= until_us {
                self.describe_leaders();
                let seen =
                    format!("nodes {:?} lack the number of {:?}", self.unchanged_nodes(), self.newest_topology());
                return Err(Violation::new("a change of the number of shards ends", seen));
            }
            self.run_until(self.now_us() + STEP_US)?;
        }
        Ok(())
    }
}
