//! The controller plans the next step toward the wanted placement, based on the groups' reports. The wanted placement
//! comes from the hash ring or, in a cluster with zones, from `zones.rs`.
//!
//! The leader of group 0 calls it periodically, proposes the next topology, and requests the leadership transfers.
//!
//! A group's *target* is its list of replicas in the topology. The group is *settled* if its members match the target,
//! and *moving* otherwise. It is *draining* if its target includes a leaving node.
//!
//! ```text
//!   nodes that caught up: Joining -> Active     leaving nodes that hold nothing: removed     group 0: its voters
//!   other groups: at most `moves_max` on the move, those with leaving nodes first            leaders: `transfers.rs`
//! ```
//!
//! Invariants:
//! - A report counts only if the group's log records the current epoch, so that its current and future leaders act on
//!   this topology. A group without such a report counts as moving.
//! - A settled group moves only if its target differs from the wanted one.
//! - A moving group gets a new target only to release a leaving node.
//! - No new replica is placed on a dead node, and a majority of every new target is alive.
//! - No target has fewer replicas than `min(factor, nodes that stay)`.
//!
//! A group that lost its majority sends no reports. While that lasts, it counts as one move and no leaving node is
//! deleted.
//! Each group's leader drives its own membership change. The controller keeps no state: a new leader of group 0
//! continues from the topology and the reports.

use ringraft_raft::{GroupId, NodeId};

use super::reports::{ControllerView, GroupReport, LeaderRules, LiveNode};
use super::transfers::{Balance, PlannedTransfer, transfers};
use super::{CONTROL_GROUP, NodeRecord, NodeState, Outlook, Placement, PlacementRules, Topology};

/// Limits on one plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlanBounds {
    /// The most groups that move at once, not counting group 0. The same number may also move off leaving nodes that
    /// are dead or lag.
    pub moves_max: usize,
    /// The most leadership transfers in one plan. When whole shards are balanced, the limit applies to each shard.
    pub transfers_max: usize,
}

/// What to do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerPlan {
    /// The topology to propose in place of the present one, if anything changes.
    pub next: Option<Topology>,
    /// Transfers to ask for.
    pub transfers: Vec<PlannedTransfer>,
}

/// Plans the next step, and balances the leaders group by group. The order of reports and of nodes alive does not matter.
#[must_use]
pub fn plan(topology: &Topology, reports: &[GroupReport], alive: &[LiveNode], bounds: PlanBounds) -> ControllerPlan {
    let placing = PlacementRules::agreed(Placement::Ring);
    plan_around(topology, reports, alive, (&LeaderRules::default(), Balance::Groups), &placing, bounds)
}

/// Like [`plan`], but `rules` limits the choice of leaders, and `balance` says what is evened out.
pub(crate) fn plan_around(
    topology: &Topology,
    reports: &[GroupReport],
    alive: &[LiveNode],
    (rules, balance): (&LeaderRules, Balance),
    _placing: &PlacementRules,
    bounds: PlanBounds,
) -> ControllerPlan {
    let view = ControllerView::new(topology, reports, alive, rules);
    let mut next = topology.clone();
    if topology.next_shards.is_none() {
        view.activate(&mut next);
        view.let_go(&mut next);
        view.place(&mut next, bounds.moves_max);
    } else if topology.next_shards == Some(topology.shards) && topology.nodes.iter().all(|node| view.is_alive(node.id))
    {
        next.next_shards = None; // only nodes with the same number of shards report to this one
    }
    let changed = next != *topology;
    if changed {
        next.epoch += 1;
        debug_assert_eq!(next.validate(), Ok(()), "a plan leads to a valid topology");
    }
    ControllerPlan { next: changed.then_some(next), transfers: transfers(&view, balance, bounds.transfers_max) }
}

/// What is left to do until every group is where it should be.
pub(crate) fn outlook(
    topology: &Topology,
    reports: &[GroupReport],
    alive: &[LiveNode],
    placing: &PlacementRules,
) -> Outlook {
    let rules = LeaderRules::default();
    let view = ControllerView::new(topology, reports, alive, &rules);
    let wanted = view.wanted();

    let mut outlook =
        Outlook { epoch: topology.epoch, placement: placing.placement, short: placing.short(), ..Outlook::default() };
    for (group, target) in view.groups().zip(&wanted) {
        if !view.is_settled(group) {
            outlook.groups_moving += 1;
        } else if target != topology.replicas(group) && view.may_place(group, target) {
            outlook.groups_waiting += 1;
        } else if target != topology.replicas(group) {
            outlook.groups_held_back += 1;
        }
    }
    outlook
}

/// The first reason why the cluster is not stable: a node does not answer, or a group has no leader, is moving or has a
/// replica that lags. `None` if there is no such reason.
pub(crate) fn unrest(topology: &Topology, reports: &[GroupReport], alive: &[LiveNode]) -> Option<String> {
    let rules = LeaderRules::default();
    let view = ControllerView::new(topology, reports, alive, &rules);
    if let Some(silent) = topology.nodes.iter().find(|node| !view.is_alive(node.id)) {
        return Some(format!("node {} does not answer", silent.id.0));
    }
    let is_whole = |group| view.is_settled(group) && view.report(group).is_some_and(|report| report.behind.is_empty());
    let group = view.groups().find(|group| !is_whole(*group))?;
    Some(format!("group {} has no leader, is moving, or has a replica that lags", group.0))
}

impl ControllerView<'_> {
    /// Activates the joining nodes that have caught up in all their groups.
    fn activate(&self, next: &mut Topology) {
        for node in next.nodes.iter_mut().filter(|node| node.state == NodeState::Joining) {
            if self.has_joined(node.id) {
                node.state = NodeState::Active;
            }
        }
    }

    fn has_joined(&self, node: NodeId) -> bool {
        let has_caught_up = |group| self.report(group).is_some_and(|report| report.has_caught_up(node));
        let mut own = self.groups().filter(|group| self.topology.replicas(*group).contains(&node));
        // Without zones, a node gets its groups when it is added. With zones it gets them later, and stays joining
        // until then.
        let is_due = |(wanted, now): (&Vec<NodeId>, &Vec<NodeId>)| wanted.contains(&node) && !now.contains(&node);
        let awaits_groups = || self.topology.placements_in_zones().iter().zip(&self.topology.placements).any(is_due);
        self.is_alive(node)
            && (self.topology.zones.is_empty() || !awaits_groups())
            && has_caught_up(CONTROL_GROUP)
            && own.all(|group| self.is_settled(group) && has_caught_up(group))
    }

    /// Removes leaving nodes, dead or alive, that hold no replicas. A group without a report may still include them.
    fn let_go(&self, next: &mut Topology) {
        let gone: Vec<u64> =
            self.topology.nodes.iter().filter(|node| self.holds_nothing(node)).map(|node| node.id.0).collect();
        next.nodes.retain(|node| !gone.contains(&node.id.0));
        next.zones.retain(|node, _| !gone.contains(&node.0));
        next.removed.extend(gone);
        next.removed.sort_unstable();
    }

    fn holds_nothing(&self, node: &NodeRecord) -> bool {
        let is_free_of_it = |group| {
            let Some(report) = self.report(group) else { return false };
            // A node stays a learner of group 0 as long as it is in the topology.
            let is_member = match group {
                CONTROL_GROUP => report.membership.is_voter(node.id),
                _ => report.membership.contains(node.id),
            };
            !is_member && !self.topology.replicas(group).contains(&node.id)
        };
        !node.is_placeable() && self.groups().all(is_free_of_it)
    }

    /// Where each group should be.
    fn wanted(&self) -> Vec<Vec<NodeId>> {
        match self.topology.zones.is_empty() {
            true => self.topology.placements_of_ring(self.topology.groups()),
            false => self.topology.placements_in_zones(),
        }
    }

    /// Moves targets toward the wanted ones, with at most `moves_max` groups moving at once. Group 0 does not count.
    fn place(&self, next: &mut Topology, moves_max: usize) {
        let wanted = self.wanted();
        let (draining, others): (Vec<GroupId>, Vec<GroupId>) =
            self.groups().partition(|group| self.is_draining(*group));
        let moving = || self.groups().filter(|group| *group != CONTROL_GROUP && !self.is_settled(*group));
        let mut moves_left = moves_max.saturating_sub(moving().count());
        // Moves off leaving nodes that are dead or lag have a limit of their own, which avoids a deadlock: other moves
        // may wait for a repair, and a repair waits until the leaving nodes that do not answer are removed.
        let mut releases_left =
            moves_max.saturating_sub(moving().filter(|group| self.holds_absent_leaver(*group)).count());
        for group in draining.into_iter().chain(others) {
            let target = &wanted[group.0 as usize];
            if *target == self.topology.replicas(group) || !self.may_place(group, target) {
                continue;
            }
            if self.is_settled(group) && group != CONTROL_GROUP {
                let releases = self.holds_absent_leaver(group);
                if moves_left == 0 && !(releases && releases_left > 0) {
                    continue;
                }
                moves_left = moves_left.saturating_sub(1);
                releases_left = releases_left.saturating_sub(usize::from(releases));
            }
            next.placements[group.0 as usize].clone_from(target);
        }
    }

    /// Whether a member of a group is leaving, and is dead or behind. A group without a report may have one.
    fn holds_absent_leaver(&self, group: GroupId) -> bool {
        self.report(group).is_none_or(|report| {
            let is_absent = |node: NodeId| !self.is_alive(node) || !report.has_caught_up(node);
            report.membership.members().into_iter().any(|node| self.is_leaving(node) && is_absent(node))
        })
    }

    /// Whether a group's target includes a leaving node.
    fn is_draining(&self, group: GroupId) -> bool {
        self.topology.replicas(group).iter().any(|node| self.is_leaving(*node))
    }

    /// Whether a group may get this target now. It must be settled or draining, and all added nodes and a majority of
    /// the target must be alive. A group without a report is left alone, because it may be moving.
    fn may_place(&self, group: GroupId, target: &[NodeId]) -> bool {
        let may_move = self.is_settled(group) || (self.report(group).is_some() && self.is_draining(group));
        let before = self.topology.replicas(group);
        let mut added = target.iter().filter(|node| !before.contains(node));
        let alive = target.iter().filter(|node| self.is_alive(**node)).count();
        may_move && added.all(|node| self.is_alive(*node)) && alive > target.len() / 2
    }
}
