//! Gives the nodes their setting `placement`, and asks the checkers of placement and of survival.

use ringraft_engine::ports::settings::LiveSettings;

use super::World;
use crate::checkers::{Checked, placement};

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
        let checkers = &mut self.checkers;
        checkers.moves.check(shard.topology(), &self.plan, &checkers.chronicle, self.events.now_us())
    }

    /// Judges the failures that `ringraft status` would promise to survive now.
    pub(super) fn judge_survival(&self) -> Checked {
        // A poll costs as much as many events, so only the plans in which the voters change pay for it.
        if self.plan.members.is_none() {
            return Ok(());
        }
        let (topology, report) = self.poll_status();
        self.checkers.survives(report.failures_survived(&topology), &self.nodes)
    }

    /// Judges a cluster in which nothing moves any more.
    pub(super) fn judge_settled(&self) -> Checked {
        let Some(last) = self.newest_topology() else { return Ok(()) };
        placement::check_last(last, self.operator.factor, &self.plan, self.now_us())?;

        let (topology, report) = self.poll_status();
        self.checkers.survives_exactly(report.failures_survived(&topology), &self.nodes)
    }
}
