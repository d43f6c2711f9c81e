//! The controller plans the next step toward the ring's placement, based on the groups' reports.
//!
//! The leader of group 0 calls it periodically, proposes the next topology, and requests the leadership transfers.
//!
//! ```text
//!   nodes that caught up: Joining -> Active     leaving nodes that hold nothing: removed     group 0: its voters
//!   other groups: at most `moves_max` on the move, those with leaving nodes first            leaders: evened out
//! ```
//!
//! Invariants:
//! - A report counts only if the group's log records the current epoch, so that its current and future leaders act on
//!   this topology. A group without such a report counts as moving.
//! - A settled group moves only if its target differs from the ring's.
//! - A moving group gets a new target only to release a leaving node.
//! - No new replica is placed on a dead node, and a majority of every new target is alive.
//! - No target has fewer replicas than `min(factor, nodes that stay)`.
//!
//! A group that lost its majority sends no reports. While that lasts, it counts as one move and no leaving node is
//! deleted.
//! Each group's leader drives its own membership change. The controller keeps no state: a new leader of group 0
//! continues from the topology and the reports.

use ringraft_raft::{GroupId, Membership, NodeId};

use super::leaders::{Leaders, LedGroup, Move};
use super::{CONTROL_GROUP, NodeRecord, NodeState, Topology};

/// A leader's report on its group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupReport {
    /// The group.
    pub group: GroupId,
    /// The leader's term. Of two reports on a group, the one with the higher term counts.
    pub term: u64,
    /// Epoch of the newest topology that a leader of the group has acted on, by the group's log.
    pub epoch: u64,
    /// The leader.
    pub leader: NodeId,
    /// The configuration in force. It is committed.
    pub membership: Membership,
    /// Members that have not caught up with the leader.
    pub behind: Vec<NodeId>,
}

impl GroupReport {
    fn has_caught_up(&self, node: NodeId) -> bool {
        self.membership.contains(node) && !self.behind.contains(&node)
    }
}

/// A node that has reported recently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LiveNode {
    /// The node.
    pub node: NodeId,
    /// Among the nodes that could lead a group, those with the highest priority are preferred.
    pub leader_priority: u32,
}

/// Limits on one plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlanBounds {
    /// Groups on the move at once, group 0 not counted. As many may move off leaving nodes that are dead or behind.
    pub moves_max: usize,
    /// Transfers of leadership in one plan.
    pub transfers_max: usize,
}

/// A request to transfer a group's leadership to another voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlannedTransfer {
    /// The group.
    pub group: GroupId,
    /// The current leader, which receives the request.
    pub from: NodeId,
    /// The intended leader.
    pub to: NodeId,
}

/// What to do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerPlan {
    /// The topology to propose in place of the present one, if anything changes.
    pub next: Option<Topology>,
    /// Transfers to ask for.
    pub transfers: Vec<PlannedTransfer>,
}

/// Plans the next step. The order of reports and of nodes alive does not matter.
#[must_use]
pub fn plan(topology: &Topology, reports: &[GroupReport], alive: &[LiveNode], bounds: PlanBounds) -> ControllerPlan {
    plan_around(topology, reports, alive, &[], bounds)
}

/// Like [`plan`], but the nodes in `unfit` get no groups to lead.
pub(crate) fn plan_around(
    topology: &Topology,
    reports: &[GroupReport],
    alive: &[LiveNode],
    unfit: &[NodeId],
    bounds: PlanBounds,
) -> ControllerPlan {
    let view = ControllerView::new(topology, reports, alive, unfit);
    let mut next = topology.clone();
    view.activate(&mut next);
    view.let_go(&mut next);
    view.place(&mut next, bounds.moves_max);
    let changed = next != *topology;
    if changed {
        next.epoch += 1;
        debug_assert_eq!(next.validate(), Ok(()), "a plan leads to a valid topology");
    }
    ControllerPlan { next: changed.then_some(next), transfers: view.transfers(bounds.transfers_max) }
}

/// The controller's input, indexed by group.
struct ControllerView<'a> {
    topology: &'a Topology,
    /// The report of each group; `None` if there is no current one.
    reports: Vec<Option<&'a GroupReport>>,
    alive: &'a [LiveNode],
    unfit: &'a [NodeId],
}

impl<'a> ControllerView<'a> {
    fn new(topology: &'a Topology, reports: &'a [GroupReport], alive: &'a [LiveNode], unfit: &'a [NodeId]) -> Self {
        let mut known: Vec<Option<&GroupReport>> = vec![None; topology.placements.len()];
        for report in reports.iter().filter(|report| report.epoch == topology.epoch) {
            let Some(place) = known.get_mut(report.group.0 as usize) else { continue };
            if place.is_none_or(|before| before.term < report.term) {
                *place = Some(report);
            }
        }
        Self { topology, reports: known, alive, unfit }
    }

    fn groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..self.topology.groups()).map(GroupId)
    }

    fn report(&self, group: GroupId) -> Option<&'a GroupReport> {
        self.reports[group.0 as usize]
    }

    fn is_alive(&self, node: NodeId) -> bool {
        self.priority(node).is_some()
    }

    /// A node's leader priority; `None` if it is not alive.
    fn priority(&self, node: NodeId) -> Option<u32> {
        self.alive.iter().find(|live| live.node == node).map(|live| live.leader_priority)
    }

    fn is_leaving(&self, node: NodeId) -> bool {
        self.topology.node(node).is_none_or(|record| !record.is_placeable())
    }

    /// Whether a group's members match its target. The learners of group 0 are ignored.
    fn is_settled(&self, group: GroupId) -> bool {
        self.report(group).is_some_and(|report| {
            let membership = &report.membership;
            let no_strangers = group == CONTROL_GROUP || membership.learners().is_empty();
            !membership.is_joint() && no_strangers && membership.voters() == self.topology.replicas(group)
        })
    }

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
        self.is_alive(node)
            && has_caught_up(CONTROL_GROUP)
            && own.all(|group| self.is_settled(group) && has_caught_up(group))
    }

    /// Removes leaving nodes, dead or alive, that hold no replicas. A group without a report may still include them.
    fn let_go(&self, next: &mut Topology) {
        let gone: Vec<u64> =
            self.topology.nodes.iter().filter(|node| self.holds_nothing(node)).map(|node| node.id.0).collect();
        next.nodes.retain(|node| !gone.contains(&node.id.0));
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

    /// Moves targets toward the ring's, with at most `moves_max` groups moving at once. Group 0 does not count.
    fn place(&self, next: &mut Topology, moves_max: usize) {
        let wanted = self.topology.placements_of_ring(self.topology.groups());
        let (draining, others): (Vec<GroupId>, Vec<GroupId>) =
            self.groups().partition(|group| self.is_draining(*group));
        let moving = || self.groups().filter(|group| *group != CONTROL_GROUP && !self.is_settled(*group));
        let mut room = moves_max.saturating_sub(moving().count());
        // Other moves may wait for a repair, and a repair waits until the leaving nodes that do not answer are removed.
        let mut room_to_release =
            moves_max.saturating_sub(moving().filter(|group| self.holds_absent_leaver(*group)).count());
        for group in draining.into_iter().chain(others) {
            let target = &wanted[group.0 as usize];
            if *target == self.topology.replicas(group) || !self.may_place(group, target) {
                continue;
            }
            if self.is_settled(group) && group != CONTROL_GROUP {
                let releases = self.holds_absent_leaver(group);
                if room == 0 && !(releases && room_to_release > 0) {
                    continue;
                }
                room = room.saturating_sub(1);
                room_to_release = room_to_release.saturating_sub(usize::from(releases));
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

    /// Leaders move first from nodes that leave or have a lower priority, then from those that lead more than others.
    fn transfers(&self, transfers_max: usize) -> Vec<PlannedTransfer> {
        let known: Vec<&GroupReport> = self.reports.iter().copied().flatten().collect();
        let staying = self.topology.placeable().map(|node| node.id).filter(|node| self.is_alive(*node));
        let mut leaders = Leaders::new(staying);
        for report in &self.reports {
            match report {
                Some(report) => leaders.count(report.leader),
                None => leaders.count_unknown(),
            }
        }
        let (misled, others): (Vec<&GroupReport>, _) =
            known.iter().partition(|report| self.is_leaving(report.leader) || self.is_outranked(report));
        let mut transfers = Vec::new();
        for report in misled {
            if let Some(to) = leaders.least(self.candidates(report)).filter(|_| transfers.len() < transfers_max) {
                leaders.count(to);
                transfers.push(PlannedTransfer { group: report.group, from: report.leader, to });
            }
        }
        // Do not rebalance group 0: its leader runs the controller.
        for report in others.into_iter().filter(|report| report.group != CONTROL_GROUP && self.is_settled(report.group))
        {
            leaders.offer(LedGroup {
                group: report.group.0,
                leader: report.leader,
                candidates: self.candidates(report),
            });
        }
        let moves = leaders.even_out(transfers_max - transfers.len());
        transfers.extend(moves.into_iter().filter_map(|Move { group, to }| {
            let group = GroupId(group);
            self.report(group).map(|report| PlannedTransfer { group, from: report.leader, to })
        }));
        transfers
    }

    /// Whether another of a settled group's voters has a higher priority than its leader.
    fn is_outranked(&self, report: &GroupReport) -> bool {
        let best = self.candidates(report).first().and_then(|node| self.priority(*node));
        self.is_settled(report.group) && self.priority(report.leader).zip(best).is_some_and(|(own, best)| own < best)
    }

    /// The candidates for leading a group: its live, fit voters that have caught up. Nodes that stay are preferred, and then
    /// only those with the highest priority remain.
    fn candidates(&self, report: &GroupReport) -> Vec<NodeId> {
        if report.membership.is_joint() {
            return Vec::new();
        }
        let voters = report
            .membership
            .voters()
            .iter()
            .copied()
            .filter(|node| *node == report.leader || !self.unfit.contains(node));
        let able: Vec<NodeId> = voters.filter(|node| self.is_alive(*node) && report.has_caught_up(*node)).collect();
        let target = self.topology.replicas(report.group);
        let staying: Vec<NodeId> =
            able.iter().copied().filter(|node| target.contains(node) && !self.is_leaving(*node)).collect();
        let fit = if staying.is_empty() { able } else { staying };
        let best = fit.iter().filter_map(|node| self.priority(*node)).max();
        fit.into_iter().filter(|node| self.priority(*node) == best).collect()
    }
}
