//! What the controller knows: the topology, the reports of the groups' leaders, and the nodes that are alive.

use std::collections::BTreeMap;

use ringraft_raft::{GroupId, Membership, NodeId};

use super::{CONTROL_GROUP, Topology};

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
    alive: &'a [LiveNode],
    pub(super) rules: &'a LeaderRules,
}

impl<'a> ControllerView<'a> {
    pub(super) fn new(
        topology: &'a Topology,
        reports: &'a [GroupReport],
        alive: &'a [LiveNode],
        rules: &'a LeaderRules,
    ) -> Self {
        let mut known: Vec<Option<&GroupReport>> = vec![None; topology.placements.len()];
        for report in reports.iter().filter(|report| report.epoch == topology.epoch) {
            let Some(slot) = known.get_mut(report.group.0 as usize) else { continue };
            if slot.is_none_or(|before| before.term < report.term) {
                *slot = Some(report);
            }
        }
        Self { topology, reports: known, alive, rules }
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = GroupId> + use<> {
        (0..self.topology.groups()).map(GroupId)
    }

    pub(super) fn report(&self, group: GroupId) -> Option<&'a GroupReport> {
        self.reports[group.0 as usize]
    }

    pub(super) fn is_pinned(&self, report: &GroupReport) -> bool {
        self.rules.pins.get(&report.group) == Some(&report.leader)
    }

    pub(super) fn is_alive(&self, node: NodeId) -> bool {
        self.priority(node).is_some()
    }

    /// A node's leader priority; `None` if it is not alive.
    pub(super) fn priority(&self, node: NodeId) -> Option<u32> {
        self.alive.iter().find(|live| live.node == node).map(|live| live.leader_priority)
    }

    pub(super) fn is_leaving(&self, node: NodeId) -> bool {
        self.topology.node(node).is_none_or(|record| !record.is_placeable())
    }

    /// Whether a group's members match its target. The learners of group 0 are ignored.
    pub(super) fn is_settled(&self, group: GroupId) -> bool {
        self.report(group).is_some_and(|report| {
            let membership = &report.membership;
            let no_strangers = group == CONTROL_GROUP || membership.learners().is_empty();
            !membership.is_joint() && no_strangers && membership.voters() == self.topology.replicas(group)
        })
    }
}
