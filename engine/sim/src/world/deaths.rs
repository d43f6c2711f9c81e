//! Machines that die for good while the operator sleeps. The cluster must make up for each by itself.
//!
//! ```text
//!   a machine dies ──> no group relies on it ──> the next one dies ──> ... ──> morning: the operator removes them all
//! ```
//! The first ones die among the other faults. After those, they go on dying under load until no node is spare.
//!
//! Invariant: a machine dies only if every group survives that.

use ringraft_raft::{GroupId, NodeId};

use super::World;
use crate::checkers::{Checked, Violation, rebuild};

/// A cluster without other faults has this long beyond `rebuild_after_ms`. A node that has often been lost needs most of
/// it to become steady, and so to count as a spare again.
const REBUILD_US: u64 = 90_000_000;
/// The polling interval.
const STEP_US: u64 = 250_000;

impl World {
    /// Whether a further machine may die unnoticed, whichever it is.
    pub(super) fn may_lose_machine(&self) -> bool {
        let Some(newest) = self.newest_topology() else { return false };
        let is_burnt = |node: &NodeId| self.nodes[node.0 as usize - 1].is_burnt();

        let survives = |group: u32| {
            let committed = self.checkers.committed_members(group);
            let target = newest.replicas(GroupId(group));
            let mut voters = committed.voters().iter().chain(committed.outgoing()).chain(target);
            target.len() >= 3 && self.can_lose_one(group) && !voters.any(is_burnt)
        };
        let is_all_else_sound = self.nodes.iter().all(|node| node.lost.is_none() || node.is_burnt());
        is_all_else_sound && self.living_members().len() >= 3 && (0..self.plan.groups).all(survives)
    }

    /// Waits until the cluster has made up for its dead machines, and lets further ones die while it has spare nodes.
    pub(crate) fn judge_deaths(&mut self) -> Checked {
        if !self.plan.members.as_ref().is_some_and(|members| members.has_deaths) {
            return Ok(());
        }

        loop {
            self.await_rebuild()?;
            let living = self.living_members();
            let has_spare = living.len() > (self.operator.factor as usize).max(3);
            if !has_spare || !self.may_lose_machine() {
                break;
            }
            let node = self.somebody(&living);
            self.note(format_args!("n{} dies, and nobody acts", node + 1));
            self.burn(node)?;
        }

        self.statistics.nodes_rebuilt += self.wake_operator();
        Ok(())
    }

    fn await_rebuild(&mut self) -> Checked {
        let until_us = self.now_us() + 1_000 * self.plan.rebuild_after_ms + REBUILD_US;
        loop {
            self.switch_strangers_off()?;
            let Some(reason) = self.why_not_rebuilt() else { return Ok(()) };
            if self.now_us() >= until_us {
                self.describe_leaders();
                return Err(Violation::new("a cluster with room regains its factor", reason));
            }
            self.run_until(self.now_us() + STEP_US)?;
        }
    }

    fn why_not_rebuilt(&self) -> Option<String> {
        if !self.operator.is_idle() {
            return Some(format!("the operator is not done: {:?}", self.operator));
        }
        let Some(newest) = self.newest_topology() else { return Some(String::from("nobody runs")) };
        (0..self.plan.groups).find_map(|group| {
            rebuild::why_not_rebuilt(GroupId(group), self.checkers.committed_members(group), newest, &self.nodes)
        })
    }
}
