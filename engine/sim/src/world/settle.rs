//! The end of a run with membership changes: the topology stops changing, and every node matches it.
//!
//! Invariants that must hold within a bounded time after the faults:
//! - All of the operator's requests are done, and no node is joining or leaving.
//! - No group moves any more.
//! - The members of every group are exactly its placement.
//! - Every node holds replicas of exactly the groups that it is a member of.
//! - Every removed node has learnt of its removal and stopped.
//!
//! A removed node believes only a majority of the nodes that it knows. If too many of those are gone too, it idles, and
//! the simulator switches it off.

use ringraft_engine::shard::Shard;
use ringraft_engine::topology::{NodeState, Topology};
use ringraft_raft::{GroupId, NodeId, Role};

use super::World;
use crate::checkers::Checked;
use crate::checkers::{Violation, zones};
use crate::disk::ProcessEnding;
use crate::node::{Process, SimNodeState};

/// Pending changes end within this.
const SETTLE_US: u64 = 120_000_000;
/// A topology that has lasted for this many report intervals has no moves left to make.
const LASTING_REPORTS: u64 = 7;
/// The polling interval.
const STEP_US: u64 = 250_000;

impl World {
    /// Runs until pending membership changes are complete.
    pub(crate) fn settle(&mut self) -> Checked {
        if self.plan.members.is_none() {
            return Ok(());
        }
        let until_us = self.now_us() + SETTLE_US;
        let (mut epoch, mut changed_us) = (None, self.now_us());
        loop {
            self.switch_strangers_off()?;

            // Between two moves everything matches too, so only a topology that lasts is the last one.
            let epoch_before = std::mem::replace(&mut epoch, self.newest_topology().map(|newest| newest.epoch()));
            let moves_on = || (epoch != epoch_before).then(|| format!("the topology still changes: epoch {epoch:?}"));
            if let Some(reason) = self.why_not_settled().or_else(moves_on) {
                if self.now_us() >= until_us {
                    self.describe_leaders();
                    return Err(Violation::new("changes of members end", reason));
                }
                changed_us = self.now_us();
            } else if self.now_us() >= changed_us + LASTING_REPORTS * self.plan.report_us {
                return self.judge_settled();
            }

            let step_us = self.now_us() + STEP_US;
            self.run_until(step_us)?;
        }
    }

    /// Switches off nodes that cannot learn of their removal, because no majority of the nodes they know is left.
    pub(crate) fn switch_strangers_off(&mut self) -> Checked {
        let changes = self.plan.members.is_some();
        let newest = self.newest_topology().filter(|_| changes).map(std::sync::Arc::clone);
        let Some(newest) = newest else { return Ok(()) };
        for node in 0..self.nodes.len() {
            let id = NodeId(node as u64 + 1);
            let Some(process) = &self.nodes[node].process else { continue };
            let reaches_majority = |known: &Topology| {
                let others = || known.nodes().iter().map(|other| other.id).filter(|other| *other != id);
                2 * others().filter(|other| newest.node(*other).is_some()).count() > others().count()
            };
            let is_stranger = newest.removed().contains(&id.0) && !reaches_majority(process.board.topology());
            if is_stranger {
                self.note(format_args!("n{} is switched off: most of those it knows are gone", node + 1));
                self.nodes[node].removed = true;
                self.end_process(node, ProcessEnding::PowerLost, None)?;
            }
        }
        Ok(())
    }

    /// What leaders know, for the report.
    pub(crate) fn describe_leaders(&mut self) {
        let shards = self.nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        let lines: Vec<String> = shards
            .map(Shard::status)
            .map(|status| {
                let groups: Vec<_> =
                    status.groups.iter().filter(|group| group.role != "follower" || group.leader.is_none()).collect();
                let (node, peers, nodes) = (status.node, &status.peers_connected, &status.nodes);
                let (wal, warnings) = (&status.wal, &status.warnings);
                let logs = status.groups.iter().map(|of| (of.group, of.first_index, of.commit_index, of.last_index));
                format!(
                    "n{node} has {} segments and {} free files with (group, first, committed, last) {:?}, warns {warnings:?}, \
                     is linked to {peers:?}, leads or wants to {groups:?}, has heard {nodes:?}",
                    wal.segments,
                    wal.pool_free,
                    logs.collect::<Vec<_>>()
                )
            })
            .collect();
        for line in lines {
            self.note(format_args!("{line}"));
        }
    }

    /// Why the membership has not settled yet, if it has not.
    fn why_not_settled(&self) -> Option<String> {
        if !self.operator.is_idle() {
            return Some(format!("the operator is not done: {:?}", self.operator));
        }
        let Some(newest) = self.newest_topology() else { return Some(String::from("nobody runs")) };
        if let Some(node) = newest.nodes().iter().find(|node| node.state != NodeState::Active) {
            return Some(format!("node {} is {:?} in {newest:?}", node.id, node.state));
        }
        let nodes = (0..self.nodes.len()).find_map(|node| self.why_node_not_settled(node, newest));
        let nodes = nodes.or_else(|| zones::why_unsafe(&self.plan, newest));
        let groups =
            nodes.or_else(|| (0..self.plan.groups).find_map(|group| self.why_group_not_settled(group, newest)));
        groups.or_else(|| self.why_moves_wait())
    }

    /// A node that has just returned gets its groups only when it is steady. The topology lasts until then, but is not
    /// the last one.
    fn why_moves_wait(&self) -> Option<String> {
        let shards = self.nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        let mut outlooks = shards.filter_map(|shard| shard.status().outlook);
        let outlook = outlooks.find(|outlook| outlook.groups_waiting > 0 && !outlook.absences.is_empty())?;
        Some(format!("groups wait for nodes that have returned: {outlook:?}"))
    }

    fn why_node_not_settled(&self, node: usize, newest: &Topology) -> Option<String> {
        let (sim_node, id) = (&self.nodes[node], NodeId(node as u64 + 1));
        let is_member = newest.node(id).is_some();
        let Some(process) = sim_node.process.as_ref().filter(|_| sim_node.state == SimNodeState::Running) else {
            return is_member.then(|| format!("node {id} is a member and does not run: {:?}", sim_node.state));
        };
        if !is_member {
            let linked: Vec<_> = process.shards().map(|shard| shard.status().peers_connected).collect();
            let known = process.board.topology().epoch();
            return Some(format!(
                "node {id} is not a member but runs, knows epoch {known}, is linked to {linked:?}: {newest:?}"
            ));
        }
        for shard in process.shards() {
            if **shard.topology() != *newest {
                let (known, epoch) = (shard.topology().epoch(), newest.epoch());
                return Some(format!("node {id} knows epoch {known} of {epoch}"));
            }
        }
        let held: Vec<u32> = process.shards().flat_map(Shard::replicas).collect();
        let belongs = |group: u32| group == 0 || newest.replicas(GroupId(group)).contains(&id);
        let wrong = (0..self.plan.groups).find(|group| held.contains(group) != belongs(*group))?;
        Some(format!(
            "node {id} holds groups {held:?}, group {wrong} is to be on {:?}",
            newest.replicas(GroupId(wrong))
        ))
    }

    fn why_group_not_settled(&self, group: u32, newest: &Topology) -> Option<String> {
        let shards = self.nodes.iter().filter_map(|node| node.process.as_ref()).flat_map(Process::shards);
        let leads = |shard: &&Shard| shard.group_views().any(|view| view.group == group && view.role == Role::Leader);
        let mut views = shards.filter(leads).filter_map(|shard| shard.membership(group));
        let Some(view) = views.next() else { return Some(format!("group {group} has no leader")) };
        let (voters, learners) = (newest.replicas(GroupId(group)), newest.learners(GroupId(group)));
        let members = &view.members;
        let is_it =
            view.is_committed() && !members.is_joint() && members.voters() == voters && members.learners() == learners;
        (!is_it)
            .then(|| format!("group {group} is to have voters {voters:?} and learners {learners:?}, it has {view:?}"))
    }
}
