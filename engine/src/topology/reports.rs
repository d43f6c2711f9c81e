//! What the controller knows: the topology, the reports of the groups' leaders, and the nodes that are alive.

use std::collections::BTreeMap;

use ringraft_raft::{GroupId, Membership, NodeId};

use super::{CONTROL_GROUP, NodeState, Topology};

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
    pub(super) fn has_caught_up(&self, node: NodeId) -> bool {
        self.membership.contains(node) && !self.behind.contains(&node)
    }

    /// Whether the members match the group's target. The learners of group 0 are ignored.
    fn matches_target(&self, topology: &Topology) -> bool {
        let membership = &self.membership;
        let no_strangers = self.group == CONTROL_GROUP || membership.learners().is_empty();
        !membership.is_joint() && no_strangers && membership.voters() == topology.replicas(self.group)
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

/// What limits the choice of leaders.
#[derive(Debug, Default)]
pub(crate) struct LeaderRules {
    /// The nodes that are given no groups to lead.
    pub(crate) unfit: Vec<NodeId>,
    /// The leaders that operators have chosen.
    pub(crate) pins: BTreeMap<GroupId, NodeId>,
}

/// The controller's input, indexed by group.
pub(super) struct ControllerView<'a> {
    pub(super) topology: &'a Topology,
    /// The report of each group; `None` if there is no current one.
    reports: Vec<Option<&'a GroupReport>>,
    /// The same, but also if the group has not acted on this topology yet.
    latest_reports: Vec<Option<&'a GroupReport>>,
    /// Whether each group is settled.
    settled: Vec<bool>,
    /// The leader priority of each node that is alive.
    alive: BTreeMap<NodeId, u32>,
    pub(super) rules: &'a LeaderRules,
}

impl<'a> ControllerView<'a> {
    pub(super) fn new(
        topology: &'a Topology,
        reports: &'a [GroupReport],
        alive: &'a [LiveNode],
        rules: &'a LeaderRules,
    ) -> Self {
        let known = by_group(topology, reports.iter().filter(|report| report.epoch == topology.epoch));
        let latest_reports = by_group(topology, reports.iter());

        let is_settled = |report: &Option<&GroupReport>| report.is_some_and(|report| report.matches_target(topology));
        let settled = known.iter().map(is_settled).collect();
        let alive = alive.iter().map(|live| (live.node, live.leader_priority)).collect();
        Self { topology, reports: known, latest_reports, settled, alive, rules }
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..self.topology.groups()).map(GroupId)
    }

    pub(super) fn report(&self, group: GroupId) -> Option<&'a GroupReport> {
        self.reports[group.0 as usize]
    }

    /// The report of a group, whichever topology it has acted on. Its members may be about to change.
    pub(super) fn latest_report(&self, group: GroupId) -> Option<&'a GroupReport> {
        self.latest_reports[group.0 as usize]
    }

    pub(super) fn is_pinned(&self, report: &GroupReport) -> bool {
        self.rules.pins.get(&report.group) == Some(&report.leader)
    }

    pub(super) fn is_alive(&self, node: NodeId) -> bool {
        self.priority(node).is_some()
    }

    /// A node's leader priority; `None` if it is not alive.
    pub(super) fn priority(&self, node: NodeId) -> Option<u32> {
        self.alive.get(&node).copied()
    }

    pub(super) fn has_live_majority(&self, voters: &[NodeId]) -> bool {
        voters.iter().filter(|node| self.is_alive(**node)).count() > voters.len() / 2
    }

    pub(super) fn joining(&self) -> impl Iterator<Item = NodeId> {
        self.topology.nodes.iter().filter(|node| node.state == NodeState::Joining).map(|node| node.id)
    }

    pub(super) fn is_leaving(&self, node: NodeId) -> bool {
        self.topology.node(node).is_none_or(|record| !record.is_placeable())
    }

    /// Whether a group's members are known to match its target.
    pub(super) fn is_settled(&self, group: GroupId) -> bool {
        self.settled[group.0 as usize]
    }

    /// The nodes of a group's target that are known to have no vote yet.
    pub(super) fn newcomers(&self, group: GroupId) -> impl Iterator<Item = NodeId> {
        let report = self.report(group);
        let target = self.topology.replicas(group).iter().copied();
        target.filter(move |node| report.is_some_and(|report| !report.membership.is_voter(*node)))
    }

    /// Whether a member of a group is leaving, and is dead or behind. A group without a report may have one.
    pub(super) fn holds_absent_leaver(&self, group: GroupId) -> bool {
        self.report(group).is_none_or(|report| {
            let is_absent = |node: NodeId| !self.is_alive(node) || !report.has_caught_up(node);
            report.membership.members().into_iter().any(|node| self.is_leaving(node) && is_absent(node))
        })
    }

    /// Whether a group's target includes a leaving node.
    pub(super) fn is_draining(&self, group: GroupId) -> bool {
        self.topology.replicas(group).iter().any(|node| self.is_leaving(*node))
    }
}

/// For each group, the report with the highest term.
fn by_group<'a>(topology: &Topology, reports: impl Iterator<Item = &'a GroupReport>) -> Vec<Option<&'a GroupReport>> {
    let mut known: Vec<Option<&GroupReport>> = vec![None; topology.placements.len()];
    for report in reports {
        let Some(slot) = known.get_mut(report.group.0 as usize) else { continue };
        if slot.is_none_or(|before| before.term < report.term) {
            *slot = Some(report);
        }
    }
    known
}
