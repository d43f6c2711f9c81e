//! Copies the files of a node, and puts them back later, as the snapshot of a virtual machine does.
//!
//! Invariant: a node that is put back counts against the budget of lost nodes until it has all that it had promised.
//! If no witness tells it of its loss, `lies.rs` keeps it from voting, as after a lying disk.

use ringraft_engine::data_dir::Task;

use super::World;
use crate::checkers::Checked;
use crate::disk::{Medium, ProcessEnding};
use crate::events::Event;
use crate::nemesis::{FaultAction, FaultTarget};
use crate::node::{LAYOUT, Lost, NodeCopy, SimNode};

impl World {
    /// Copies a node, and schedules its return to that copy.
    pub(super) fn copy(&mut self, target: FaultTarget, age_us: u64, stops_first: bool, stops_another: bool) -> Checked {
        let node = self.aim(target);
        let sim_node = &self.nodes[node];
        let is_made = sim_node.may_start() && !sim_node.being_made && !sim_node.newcomer;
        if self.are_faults_over() || !is_made || sim_node.copy.is_some() || self.checkers.losses.is_short(node) {
            return Ok(());
        }

        if stops_first {
            self.crash(node, ProcessEnding::Killed, age_us / 8)?;
        }
        let copy = NodeCopy::of(&self.nodes[node], self.now_us());
        self.nodes[node].copy = Some(Box::new(copy));

        // The other node returns together with the copy. It lacks the same writes, and the two may be a majority.
        let down_us = self.streams.crash.magnitude(1_000, 2_000_000);
        if stops_another {
            let other = (node + 1 + self.streams.crash.below(self.plan.nodes as u64 - 1) as usize) % self.plan.nodes;
            self.crash(other, ProcessEnding::Killed, age_us + down_us)?;
        }
        self.events.after(age_us, Event::Act(FaultAction::PutBack { node, down_us }));
        Ok(())
    }

    /// Cuts the power of a node, and replaces its files by its copy.
    pub(super) fn put_back(&mut self, node: usize, down_us: u64) -> Checked {
        let Some(copy) = self.nodes[node].copy.take() else { return Ok(()) };
        let copies_of_a_group = self.plan.nodes.min(self.plan.replication_factor as usize);
        let is_within_budget = self.losers_beside(node) < (copies_of_a_group - 1) / 2;
        let is_sound = self.is_sound(node);
        if self.are_faults_over() || !is_within_budget || !is_sound {
            return Ok(());
        }

        self.end_process(node, ProcessEnding::PowerLost, Some(down_us))?;
        let members: Vec<_> = self.nodes[node].kept.nodes().iter().map(|member| member.id).collect();
        self.checkers.put_back(node, copy.taken_us, &members);
        self.statistics.copies_put_back += 1;
        self.note(format_args!("n{} is put back to its copy of {} us", node + 1, copy.taken_us));
        copy.restore(&mut self.nodes[node]);
        Ok(())
    }

    /// Does what the manual tells the operator of a shard that keeps its copy: discards its log, and restarts the node.
    pub(super) fn discard_kept_copy(&mut self, node: usize, shard: usize) -> Checked {
        let groups = (shard as u32..self.plan.groups).step_by(self.nodes[node].media.len());
        self.nodes[node].lost = Some(Lost::Damaged);
        self.nodes[node].damaged_groups.extend(groups);

        // Two nodes without their logs would wait for each other.
        let is_other_repairing =
            (0..self.plan.nodes).any(|other| other != node && self.nodes[other].has_discarded_copy);
        let is_marked =
            LAYOUT.shard(shard as u16, &self.nodes[node].directory).is_discarded(&self.nodes[node].directory);
        if is_other_repairing || is_marked {
            return Ok(());
        }

        self.note(format_args!("n{} shard {shard} keeps its copy, and the operator discards it", node + 1));
        self.nodes[node].has_discarded_copy = true;
        self.carry_out(node, Task::Discard(shard as u16))?;
        self.stop_gracefully(node, 10_000);
        Ok(())
    }
}

impl NodeCopy {
    fn of(node: &SimNode, taken_us: u64) -> Self {
        Self {
            taken_us,
            media: node.media.iter().map(Medium::copy).collect(),
            protocol: node.protocol,
            promises: node.promises.clone(),
            budget_before: node.budget_before,
            is_drained: node.is_drained,
            others: node.others.clone(),
            kept: node.kept.clone(),
            access: node.access.clone(),
        }
    }

    fn restore(self, node: &mut SimNode) {
        for (medium, copy) in node.media.iter_mut().zip(self.media) {
            medium.put_back(copy);
        }
        node.protocol = self.protocol;
        node.promises = self.promises;
        node.budget_before = self.budget_before;
        node.is_drained = self.is_drained;
        node.others = self.others;
        node.kept = self.kept;
        node.access = self.access;
    }
}
