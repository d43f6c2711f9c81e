//! Predicts where the groups come to rest, by running the controller on a cluster in which every move ends at once.

use ringraft_raft::GroupId;

use super::controller::next_topology;
use super::reports::{ControllerView, GroupReport, LeaderRules, LiveNode};
use super::{Placement, PlacementRules, Topology};

impl Topology {
    /// The topology that follows from this one if all nodes run, and have room. `placement` is their setting, or `None`
    /// if they disagree.
    #[must_use]
    pub fn at_rest(mut self, placement: Option<Placement>) -> Self {
        let placing = PlacementRules { placement, ..PlacementRules::default() };
        let rules = LeaderRules::default();

        // The loop ends, because every planner's moves do.
        loop {
            let reports = self.settled_reports();
            let alive = self.all_alive();
            let view = ControllerView::new(&self, &reports, &alive, &rules);
            match next_topology(&view, &placing, self.placements.len()) {
                Some(next) => self = next,
                None => return self,
            }
        }
    }

    /// What the leaders report when every group has the members that this topology gives it.
    pub(super) fn settled_reports(&self) -> Vec<GroupReport> {
        let report = |(group, membership)| {
            let leader = self.replicas(group)[0];
            GroupReport { group, term: 1, epoch: self.epoch, leader, membership, behind: Vec::new() }
        };
        (0..self.groups()).map(GroupId).zip(self.memberships()).map(report).collect()
    }

    pub(super) fn all_alive(&self) -> Vec<LiveNode> {
        self.nodes.iter().map(|node| LiveNode { node: node.id, leader_priority: 1 }).collect()
    }
}
