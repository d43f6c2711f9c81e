//! Ends the faults: first for a majority of the nodes, and later for the others.
//!
//! Invariants: in [`Stage::Majority`] a node that is not healed keeps the faults that it had, and so do its links. Lost nodes
//! stay lost.

use ringraft_raft::NodeId;

use super::{Stage, World};
use crate::checkers::Checked;
use crate::checkers::chronicle::Cause;
use crate::network::{LinkId, Party};
use crate::node::{Lost, SimNodeState};

impl World {
    /// Whether the faults of a node stay as they are.
    pub(super) fn keeps_faults(&self, node: usize) -> bool {
        self.stage == Stage::Majority && !self.nodes[node].is_healed
    }

    /// Whether a link is spared the faults that the minority keeps.
    pub(super) fn is_link_healed(&self, link: LinkId) -> bool {
        let is_healed = |party| !matches!(party, Party::Shard { node, .. } if self.keeps_faults(node));
        self.stage == Stage::Majority
            && self.network.link(link).is_some_and(|link| is_healed(link.dialer) && is_healed(link.acceptor))
    }

    /// The nodes of the newest topology that any node knows.
    pub(super) fn member_nodes(&self) -> Vec<usize> {
        let known = self.nodes.iter().map(|node| &node.kept).chain(self.newest_topology());
        let newest = known.max_by_key(|topology| topology.epoch()).expect("there is a node");
        (0..self.plan.nodes).filter(|node| newest.node(NodeId(*node as u64 + 1)).is_some()).collect()
    }

    /// Enters [`Stage::Majority`]: no fault ends by itself any more. Only the clients stop their overload.
    pub(super) fn keep_faults(&mut self) {
        self.stage = Stage::Majority;
        self.active_faults.epoch += 1;
        self.active_faults.overload = false;
        self.network.prolong_delays(self.events.now_us());
        self.active_faults.refusing_until_us.retain(|_, until_us| *until_us > self.events.now_us());
        self.active_faults.refusing_until_us.values_mut().for_each(|until_us| *until_us = u64::MAX);
        for node in self.nodes.iter_mut().filter(|node| node.state == SimNodeState::Down) {
            node.starts += 1; // cancels its next start
        }
        // No node can tell that clients do not reach it, so that lasts only if the other nodes do not reach it either.
        for node in 0..self.plan.nodes {
            if (0..self.plan.nodes).any(|other| other != node && !self.network.is_blocked(node, other)) {
                self.clients_hosts().for_each(|client| self.network.heal_between(node, client));
            }
        }
    }

    /// Lets the stalls of the minority last `for_us` longer, and records in the chronicle all that hinders it.
    pub(super) fn prolong_faults(&mut self, for_us: u64) {
        let now_us = self.now_us();
        let chronicle = &mut self.checkers.chronicle;
        let faults = &self.active_faults;
        let has_broken_links = self.network.has_faults(now_us) || !faults.refusing_until_us.is_empty();
        if has_broken_links || faults.corrupt_per_million > 0 || faults.hazard.is_some() {
            chronicle.hinder(Cause::Network, now_us, for_us);
        }
        for node in self.nodes.iter_mut().filter(|node| !node.is_healed) {
            let is_stalled = node.trouble.stalled_until_us > now_us;
            if is_stalled {
                node.trouble.stalled_until_us = node.trouble.stalled_until_us.max(now_us + for_us);
            }
            if is_stalled || node.trouble.full || node.trouble.slow_us > 0 {
                chronicle.hinder(Cause::Resources, now_us, for_us);
            }
            if node.state == SimNodeState::Paused {
                chronicle.hinder(Cause::Pause, now_us, for_us);
            }
        }
    }

    /// Ends the temporary faults of a node, and those of its links to clients and to other healed nodes.
    pub(super) fn heal_node(&mut self, node: usize) -> Checked {
        self.note(format_args!("the faults of n{} end", node + 1));
        let now_us = self.now_us();
        self.checkers.service.begin_grace(now_us);
        for other in (0..self.plan.nodes).filter(|other| self.nodes[*other].is_healed).chain(self.clients_hosts()) {
            self.network.heal_between(node, other);
        }
        self.active_faults.refusing_until_us.remove(&node);
        self.cancel_coming_faults(node);
        let sim_node = &mut self.nodes[node];
        sim_node.is_healed = true;
        sim_node.trouble.slow_us = 0;
        if sim_node.trouble.stalled_until_us != u64::MAX {
            sim_node.trouble.stalled_until_us = sim_node.trouble.stalled_until_us.min(now_us);
        }
        let incarnation = sim_node.incarnation;
        match sim_node.state {
            SimNodeState::Down if sim_node.may_start() => self.start_after(node, 100_000),
            SimNodeState::Paused => self.resume(node, incarnation)?,
            SimNodeState::Down | SimNodeState::Opening | SimNodeState::Running => {}
        }
        Ok(())
    }

    /// Ends the faults that a node meets only when it next does something, such as a write that will fail.
    pub(super) fn cancel_coming_faults(&mut self, node: usize) {
        let sim_node = &mut self.nodes[node];
        sim_node.trap = None;
        sim_node.trouble.full = false;
        sim_node.trouble.failing_creates = 0;
        sim_node.trouble.failing_snapshot_writes = 0;
        if sim_node.lost != Some(Lost::DeadDisk) {
            sim_node.trouble.failing_writes = 0;
            sim_node.trouble.failing_reads = 0;
        }
    }

    /// Enters [`Stage::Healed`].
    pub(crate) fn heal(&mut self) -> Checked {
        self.note(format_args!("all faults end"));
        self.stage = Stage::Healed;
        self.active_faults.epoch += 1;
        self.active_faults.corrupt_per_million = 0;
        self.active_faults.hazard = None;
        self.active_faults.overload = false;
        self.active_faults.cuts.clear();
        self.network.heal();
        self.network.bytes_per_second = None;
        self.clear_handicap();
        (0..self.plan.nodes).try_for_each(|node| self.heal_node(node))
    }

    /// Enters [`Stage::Unlimited`].
    pub(crate) fn lift_limits(&mut self) -> Checked {
        self.note(format_args!("all limits are lifted"));
        self.stage = Stage::Unlimited;
        self.impose_handicap()
    }
}
