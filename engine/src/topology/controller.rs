//! The controller plans the next step toward the wanted placement, based on the groups' reports.
//!
//! The leader of group 0 calls it periodically, proposes the next topology, and requests the leadership transfers.
//!
//! A group's *target* is its list of replicas in the topology. The group is *settled* if its members match the target,
//! and *moving* otherwise.
//!
//! ```text
//!   nodes that have all their groups: Joining -> Active         leaving nodes that hold nothing: removed
//!   new targets: `moves.rs`                                     leaders: `transfers.rs`
//! ```
//!
//! Invariants:
//! - A report counts only if the group's log records the current epoch, so that its current and future leaders act on
//!   this topology. A group without such a report counts as moving.
//! - A node becomes active when it has caught up in all groups that it is going to get. Moves that are held back do not
//!   count, because they may never be made.
//! - No move shrinks a group below `min(factor, nodes that stay)`, unless a repair waits for the removal of a dead node.
//!
//! A group that lost its majority sends no reports. While that lasts, no leaving node is deleted.
//! Each group's leader drives its own membership change. The controller keeps no state: a new leader of group 0
//! continues from the topology and the reports.

use ringraft_net::status_report::AbsenceReport;
use ringraft_raft::{GroupId, NodeId};

use super::layout::Layout;
use super::moves::Moves;
use super::planner::Planner;
use super::reports::{ControllerView, GroupReport, LeaderRules, LiveNode};
use super::room::Room;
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

/// Plans the next step for the placement `ring`, and balances the leaders group by group. The order of reports and of
/// nodes alive does not matter.
#[must_use]
pub fn plan(topology: &Topology, reports: &[GroupReport], alive: &[LiveNode], bounds: PlanBounds) -> ControllerPlan {
    let placing = PlacementRules::agreed(Placement::Ring);
    plan_around(topology, reports, alive, (&LeaderRules::default(), Balance::Groups), &placing, bounds)
}

/// Like [`plan`], but `rules` limits the choice of leaders, `balance` says how they are evened out, and `placing` how the
/// replicas are.
pub(crate) fn plan_around(
    topology: &Topology,
    reports: &[GroupReport],
    alive: &[LiveNode],
    (rules, balance): (&LeaderRules, Balance),
    placing: &PlacementRules,
    bounds: PlanBounds,
) -> ControllerPlan {
    let view = ControllerView::new(topology, reports, alive, rules);
    let next = next_topology(&view, placing, bounds.moves_max);
    ControllerPlan { next, transfers: transfers(&view, balance, bounds.transfers_max) }
}

/// The topology to propose in place of the present one, if anything changes.
pub(super) fn next_topology(view: &ControllerView<'_>, placing: &PlacementRules, moves_max: usize) -> Option<Topology> {
    let topology = view.topology;
    let mut next = topology.clone();
    if topology.next_shards.is_none() {
        let moves = Moves::new(view, placing);
        view.activate(&mut next, &moves);
        view.let_go(&mut next);
        moves.begin(&mut next, moves_max);
    } else if topology.next_shards == Some(topology.shards) && topology.nodes.iter().all(|node| view.is_alive(node.id))
    {
        next.next_shards = None; // only nodes with the same number of shards report to this one
    }

    if next == *topology {
        return None;
    }
    next.epoch += 1;
    debug_assert_eq!(next.validate(), Ok(()), "a plan leads to a valid topology");
    Some(next)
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
    let moves = Moves::new(&view, placing);
    let forecast = moves.forecast();

    // A group that is moving counts only as that.
    let is_settled = |group: &GroupId| view.is_settled(*group);
    Outlook {
        epoch: topology.epoch,
        groups_moving: view.groups().filter(|group| !is_settled(group)).count() as u32,
        groups_waiting: forecast.waiting.iter().map(|later| later.group).filter(is_settled).count() as u32,
        groups_held_back: forecast.held_back.into_iter().filter(is_settled).count() as u32,
        placement: placing.placement,
        short: moves.short_nodes(),
        absences: absences(&view, placing),
    }
}

/// What will happen to the groups of each node that is not steady.
fn absences(view: &ControllerView<'_>, placing: &PlacementRules) -> Vec<AbsenceReport> {
    let mut layout = Layout::new(view, placing);
    let nodes = layout.unsteady & layout.staying;
    if nodes.is_empty() {
        return Vec::new();
    }

    // An operator must learn now whether the cluster can help itself, and not when the time has passed.
    layout.lost = layout.away - layout.drained;
    let plan = Planner::new(&layout, view, Room::new(view, placing), placing.is_ring()).plan();

    let report = |position: usize| {
        let node = view.topology.nodes[position].id;
        let drained = layout.drained.contains(position);
        let mut obstacles = plan.kept.iter().filter(|(lost, _)| *lost == position).map(|(_, obstacle)| *obstacle);
        AbsenceReport {
            node: node.0,
            since_ms: placing.absences.since_ms(node).unwrap_or(0),
            steady_in_ms: placing.absences.steady_in_ms(node),
            rebuild_in_ms: placing.absences.rebuild_in_ms(node).filter(|_| !drained),
            drained,
            groups: view.groups().filter(|group| view.relies_on(*group, node)).count() as u32,
            groups_kept: obstacles.clone().count() as u32,
            kept_for: obstacles.next(),
        }
    };
    nodes.iter().map(report).collect()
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
    /// Activates the joining nodes that have caught up in all their groups, and get no further ones.
    fn activate(&self, next: &mut Topology, moves: &Moves<'_>) {
        let current: Vec<NodeId> = self.joining().filter(|node| self.is_current(*node)).collect();
        if current.is_empty() {
            return; // spares the forecast
        }

        let awaiting = moves.awaiting_groups();
        for node in next.nodes.iter_mut().filter(|node| current.contains(&node.id) && !awaiting.contains(&node.id)) {
            node.state = NodeState::Active;
        }
    }

    /// Whether a node votes in a group, or is meant to.
    fn relies_on(&self, group: GroupId, node: NodeId) -> bool {
        let votes = self.latest_report(group).is_some_and(|report| report.membership.is_voter(node));
        votes || self.topology.replicas(group).contains(&node)
    }

    /// Whether a node has caught up in all groups that it has so far.
    fn is_current(&self, node: NodeId) -> bool {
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
        next.zones.retain(|node, _| !gone.contains(&node.0));
        next.drained.retain(|node| !gone.contains(&node.0));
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
}
