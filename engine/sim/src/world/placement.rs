//! Gives the nodes their setting `placement`, and asks the checkers of placement and of survival.

use ringraft_engine::ports::settings::LiveSettings;

use super::World;
use crate::checkers::survival::Promises;
use crate::checkers::{Checked, placement};
use crate::node::SimNodeState;
use crate::plan::Fault;

/// How long the metrics of a settled cluster may lag behind its status, and how often they are read meanwhile.
const AGREEMENT_US: u64 = 10_000_000;
const POLL_US: u64 = 500_000;

impl World {
    /// Reloads the settings of the running nodes whose `placement` has changed.
    pub(super) fn reload_placements(&mut self) {
        for (node, sim_node) in self.nodes.iter_mut().enumerate() {
            let places_evenly = self.plan.places_evenly(node, self.events.now_us());
            for host in sim_node.process.iter_mut().flat_map(|process| process.hosts.iter_mut().flatten()) {
                let shard = host.server.shard_mut();

                // A reload wakes every quiesced replica. One in each second would hide the faults of idle groups.
                if shard.live().places_evenly != places_evenly {
                    shard.set_live(LiveSettings { places_evenly, ..shard.live() });
                }
            }
        }
    }

    /// Judges the moves that have led to the topology of a node's first shard.
    pub(super) fn judge_moves(&mut self, node: usize) -> Checked {
        let Some(shard) = self.nodes[node].process.as_ref().and_then(|process| process.shard(0)) else {
            return Ok(());
        };
        self.checkers.judge_topology(shard.topology(), &self.plan, self.events.now_us())
    }

    /// Judges the failures that the cluster would promise to survive now.
    pub(super) fn judge_survival(&mut self) -> Checked {
        // A poll costs as much as many events, so only the plans pay for it in which voters change, starve or hang.
        let hangs = self.plan.weight(Fault::DiskStall) > 0;
        if self.plan.members.is_none() && self.plan.resources.tenancy.is_none() && !hangs {
            return Ok(());
        }
        let promises = self.promises();
        self.checkers.survives(&promises, &self.nodes, self.events.now_us())
    }

    /// Judges a cluster in which nothing moves any more.
    pub(super) fn judge_settled(&mut self) -> Checked {
        let Some(last) = self.newest_topology() else { return Ok(()) };
        placement::check_last(last, self.operator.factor, &self.plan, self.now_us())?;

        let until_us = self.now_us() + AGREEMENT_US;
        while !self.promises().agree() && self.now_us() < until_us {
            self.run_until(self.now_us() + POLL_US)?;
        }
        self.checkers.survives_exactly(&self.promises(), &self.nodes, self.now_us())
    }

    fn promises(&self) -> Promises {
        let (topology, report) = self.poll_status();
        let members = self.member_nodes();

        // The least that `wait` can demand of the members is that they have applied nothing.
        let before = report.commits().into_keys().map(|group| (group, 0)).collect();
        let against_stop = |node: &usize| report.problems(&topology, &before, Some(*node as u64 + 1));

        let metric = |node: &usize| {
            let sim_node = &self.nodes[*node];
            let process = sim_node.process.as_ref().filter(|_| sim_node.state == SimNodeState::Running)?;
            Some((*node, process.board.failures_survived()))
        };
        Promises {
            status: report.failures_survived(&topology),
            objections: members.iter().map(against_stop).find(|problems| !problems.is_empty()).unwrap_or_default(),
            is_changing_shards: self.is_changing_shards(),
            metrics: members.iter().filter_map(metric).collect(),
        }
    }
}
