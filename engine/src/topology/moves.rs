//! Decides which groups get a new target now, and which have to wait.
//!
//! The *wanted* moves of `planner.rs` come first. The moves for balance of `even.rs` begin when none of those is due.
//!
//! A group's *target* is its list of replicas in the topology. The group is *settled* if its members match the target,
//! and *moving* otherwise. It is *draining* if its target includes a leaving node. A move is *stuck* if it has begun, and
//! *held back* if it has not, while it waits for a node that is down or has no room.
//!
//! A move that stays stuck is *taken back*: the group's present voters become its target. The next plan then begins from
//! there, with the nodes that work by then.
//!
//! The report that names those voters may be a second old, and the group may have ended its move since. To send it back
//! then could cost it a voter, or its safety from zones. So the group is first *paused*: its leader begins no change.
//! Only its report on that topology decides whether the move is taken back or goes on.
//!
//! ```text
//!   voters 1 2 3, target 1 2 4 ── node 4 dies ──> paused ── voters 1 2 3 ──> target 1 2 3 ── next plan ──> target 1 2 5
//! ```
//! Invariants:
//! - A move is taken back only to voters that the group still has.
//! - A moving group gets a new target only if its move is taken back, to release a leaving node, or because the
//!   replication factor was lowered.
//! - No move begins that would be taken back while the nodes stay as they are.
//! - No new replica is placed on a dead node or one without room, and a majority of every new target is alive.
//! - A group becomes smaller only if a majority of its new target has caught up, unless a node leaves it.
//! - A move that is stuck or held back delays no move that could end.

use ringraft_raft::{GroupId, NodeId};

use super::even::EvenPlan;
use super::layout::{GroupMove, Layout};
use super::node_set::NodeSet;
use super::planner::Planner;
use super::reports::ControllerView;
use super::room::Room;
use super::valid::PAUSED_MAX;
use super::{CONTROL_GROUP, PlacementRules, Topology};
use crate::rules;

/// A forecast stops when its moves for balance have looked at this many groups and pairs of nodes. That is 873 moves
/// with 12 nodes and 6 groups on each shard, and 6 with 64 nodes and 16,384 groups on one shard.
const FORECAST_WORK_MAX: usize = 1 << 17;

/// The moves that have not begun. More may follow them.
#[derive(Default)]
pub(super) struct Forecast {
    /// They begin now, or when earlier moves have ended.
    pub(super) waiting: Vec<GroupMove>,
    pub(super) held_back: Vec<GroupId>,
}

/// The moves of one plan.
pub(super) struct Moves<'a> {
    view: &'a ControllerView<'a>,
    placing: &'a PlacementRules,
    layout: Layout<'a>,
    room: Room<'a>,
    /// In the order of the groups.
    wanted: Vec<GroupMove>,
    /// The groups for which the planner has found no node, in ascending order.
    held: Vec<usize>,
}

impl<'a> Moves<'a> {
    pub(super) fn new(view: &'a ControllerView<'a>, placing: &'a PlacementRules) -> Self {
        let layout = Layout::new(view, placing);
        let room = Room::new(view, placing);
        let plan = Planner::new(&layout, view, room.clone(), placing.is_ring()).plan();
        Self { view, placing, wanted: layout.moves_to(&plan.placements), held: plan.held, layout, room }
    }

    fn is_even(&self) -> bool {
        !self.placing.is_ring() && rules::moves_for_balance(self.placing.placement.is_some())
    }

    /// The nodes that have no room for the largest group.
    pub(super) fn short_nodes(&self) -> Vec<NodeId> {
        self.view.topology.ids_of(self.room.tight() & self.layout.alive & self.layout.staying)
    }

    /// Gives groups their new targets, so that at most `moves_max` move at once. Group 0 does not count, and neither
    /// does a move that may never end.
    pub(super) fn begin(&self, next: &mut Topology, moves_max: usize) {
        let view = self.view;
        let takes_back = self.take_back(next);

        let counted = self.moving().filter(|group| !self.is_stuck(*group) && !self.may_not_fit(*group));
        let mut moves_left = moves_max.saturating_sub(counted.count());

        // Moves off leaving nodes that are dead or lag have a limit of their own, which avoids a deadlock: other moves
        // may wait for a repair, and a repair waits until the leaving nodes that do not answer are removed.
        let releasing = self.moving().filter(|group| view.holds_absent_leaver(*group));
        let mut releases_left = moves_max.saturating_sub(releasing.count());

        // The groups that lack a working replica go first.
        let mut due: Vec<&GroupMove> = self.wanted.iter().filter(|wanted| self.may_begin(wanted)).collect();
        due.sort_by_key(|wanted| (!self.holds_lost_node(wanted.group), !view.is_draining(wanted.group)));
        for wanted in due {
            if view.is_settled(wanted.group) && wanted.group != CONTROL_GROUP {
                let releases = view.holds_absent_leaver(wanted.group);
                if moves_left == 0 && !(releases && releases_left > 0) {
                    continue;
                }
                moves_left = moves_left.saturating_sub(1);
                releases_left = releases_left.saturating_sub(usize::from(releases));
            }
            next.placements[wanted.group.0 as usize].clone_from(&wanted.target);
        }

        // The other moves change the loads, so a move for balance before them might have to be reversed.
        let loads_change = takes_back || self.wanted.iter().any(|wanted| self.is_due(wanted));
        if self.is_even() && moves_left > 0 && !loads_change {
            for GroupMove { group, target } in self.for_balance(moves_left) {
                next.placements[group.0 as usize] = target;
            }
        }
    }

    /// Pauses the groups whose move cannot end, and takes back the moves of those that were paused. Returns whether there
    /// is any such group.
    fn take_back(&self, next: &mut Topology) -> bool {
        let view = self.view;

        // A pause ends with the group's report, also if the move has ended or can go on. A group without a leader gives
        // its place to another one, and is paused anew when it has one again.
        next.paused.retain(|group| view.report(*group).is_none() && view.latest_report(*group).is_some());

        let mut is_any = false;
        for group in view.groups() {
            let Some(voters) = self.way_back(group) else { continue };
            is_any = true;

            if view.topology.is_paused(group) {
                next.placements[group.0 as usize] = voters;
            } else if next.paused.len() < PAUSED_MAX {
                next.paused.push(group);
            }
        }
        next.paused.sort_unstable();
        is_any
    }

    /// The present voters of a group whose move must be taken back.
    fn way_back(&self, group: GroupId) -> Option<Vec<NodeId>> {
        let layout = &self.layout;
        let topology = layout.topology;

        // An older node cannot read a topology with a pause, so the move waits for the end of the upgrade.
        if self.placing.has_older_member {
            return None;
        }

        // A joint configuration ends by itself, or not at all.
        let members = &self.view.report(group)?.membership;
        if self.view.is_settled(group) || members.is_joint() {
            return None;
        }

        // A lost node that is alive may be in a repair, and then be the only one that can release a leaving node.
        let voters = topology.set_of(members.voters());
        let releases = !(voters - layout.staying).is_empty();
        let lost = if releases { NodeSet::EMPTY } else { layout.lost };
        let hopeless = layout.out | lost;

        let newcomers = layout.placements[group.0 as usize] - voters;

        // The group may have grown since the plan. A learner keeps its move, because the copy itself may have used its room.
        let outgrown = self.room.outgrown_by(group, self.view.newcomers(group));
        let lacks_room = outgrown.iter().any(|node| !members.contains(*node));

        let cannot_end = !(newcomers & hopeless).is_empty()
            || lacks_room
            || self.keeps_unsound_voter(group, topology.replicas(group));

        // The report comes from the network, and an invalid topology would stop every node.
        let is_valid = voters.len() == members.voters().len() && voters.len() <= topology.replicas_max();
        (rules::takes_move_back(cannot_end) && is_valid).then(|| topology.ids_of(voters))
    }

    /// The moves for balance that may begin now.
    fn for_balance(&self, moves_max: usize) -> Vec<GroupMove> {
        let mut plan = self.even_plan(|group| self.view.is_settled(group));
        let takers = self.layout.open() - self.layout.unsteady;
        let moves = plan.extend(self.after_giving(&plan, takers), moves_max);
        if !moves.is_empty() || self.moving().any(|group| !self.is_stuck(group)) {
            return moves;
        }

        // Nothing moves, and nothing may begin. If nodes wait for each other to give first, then one has to take first.
        plan.extend(self.allowance_of(takers), 1)
    }

    /// Begins a plan for those groups that need no other move, have a live majority, and for which `is_free` holds.
    fn even_plan(&self, is_free: impl Fn(GroupId) -> bool) -> EvenPlan<'_> {
        EvenPlan::new(&self.layout, self.room.clone(), |number| {
            let group = GroupId(number as u32);
            let needs_move = self.is_wanted(group) || self.held.binary_search(&number).is_ok();
            !needs_move && self.view.has_live_majority(self.view.topology.replicas(group)) && is_free(group)
        })
    }

    /// By node: how many replicas it may take, if these nodes may take any number.
    fn allowance_of(&self, takers: NodeSet) -> Vec<usize> {
        let nodes = 0..self.view.topology.nodes.len();
        nodes.map(|node| if takers.contains(node) { usize::MAX } else { 0 }).collect()
    }

    /// The allowance of the `takers`, which is low for those that still have replicas to give. They give before they take.
    ///
    /// A node keeps a replica until its taker has it. So a node that took first could hold far more than before and
    /// after. It may exceed its share by one replica, or else nodes that have their shares could exchange none.
    fn after_giving(&self, plan: &EvenPlan<'_>, takers: NodeSet) -> Vec<usize> {
        let topology = self.view.topology;
        let mut givers = plan.givers(takers);
        let mut held: Vec<usize> = (0..topology.nodes.len()).map(|node| self.layout.loads.of_node(node)).collect();
        for group in self.moving().filter(|group| !self.is_stuck(*group)) {
            let Some(report) = self.view.report(group) else { continue };
            let departing = topology.set_of(&report.membership.members()) - self.layout.placements[group.0 as usize];
            for node in departing.iter() {
                held[node] += 1;
            }
            givers = givers | departing;
        }

        let mut allowance = self.allowance_of(takers);
        for node in (givers & takers).iter() {
            allowance[node] = (plan.share(node) + 1).saturating_sub(held[node]);
        }
        allowance
    }

    /// The moves that have not begun.
    pub(super) fn forecast(&self) -> Forecast {
        let mut forecast = Forecast::default();
        for wanted in &self.wanted {
            if self.is_held_back(wanted) {
                forecast.held_back.push(wanted.group);
            } else {
                forecast.waiting.push(wanted.clone());
            }
        }
        let held = self.held.iter().map(|group| GroupId(*group as u32));
        forecast.held_back.extend(held.filter(|group| !self.is_wanted(*group)));
        if !self.is_even() {
            return forecast;
        }

        let topology = self.view.topology;
        let nodes = topology.nodes.len();
        let work_of_move = topology.placements.len() / usize::from(topology.shards) + nodes * nodes;
        let moves_max = FORECAST_WORK_MAX / work_of_move;

        let mut plan = self.even_plan(|group| !self.is_stuck(group));
        let possible = plan.extend(self.allowance_of(self.layout.open()), moves_max);

        // What remains could be done only if all nodes ran, and had room. A drained node is spared on purpose.
        plan.ignore_room();
        let takers = self.layout.open() | (self.layout.lasting() - self.layout.drained);
        let impossible = plan.extend(self.allowance_of(takers), moves_max - possible.len());
        forecast.held_back.extend(impossible.iter().map(|planned| planned.group));
        forecast.waiting.extend(possible);
        forecast
    }

    /// The joining nodes that may get further groups, by moves that are not held back.
    pub(super) fn awaiting_groups(&self) -> Vec<NodeId> {
        // The ring's targets are final. The other planners take one step at a time, so any move may lead to one more.
        let is_final = self.placing.is_ring() && self.view.topology.zones.is_empty();
        let waiting = self.forecast().waiting;
        let awaits = |node: &NodeId| waiting.iter().any(|due| !is_final || self.added(due).any(|new| new == *node));
        self.view.joining().filter(awaits).collect()
    }

    /// The moving groups, without group 0.
    fn moving(&self) -> impl Iterator<Item = GroupId> {
        self.view.groups().filter(|group| *group != CONTROL_GROUP && !self.view.is_settled(*group))
    }

    fn is_wanted(&self, group: GroupId) -> bool {
        self.wanted.binary_search_by_key(&group, |wanted| wanted.group).is_ok()
    }

    fn holds_lost_node(&self, group: GroupId) -> bool {
        !(self.layout.placements[group.0 as usize] & self.layout.lost).is_empty()
    }

    /// Whether a group is moving, and cannot settle before a node returns or gets room.
    fn is_stuck(&self, group: GroupId) -> bool {
        let view = self.view;
        if view.is_settled(group) {
            return false;
        }
        let target = view.topology.replicas(group);
        !view.has_live_majority(target)
            || view.newcomers(group).any(|node| !view.is_alive(node) || self.placing.absences.is_out(node))
            || self.keeps_unsound_voter(group, target)
    }

    /// Whether a moving group is larger than the room of a node that has yet to get it. A part of the copy may have used
    /// that room, so the move may still end.
    fn may_not_fit(&self, group: GroupId) -> bool {
        let Some(report) = self.view.report(group) else { return false };
        let outgrown = self.room.outgrown_by(group, self.view.newcomers(group));
        outgrown.iter().any(|node| !report.has_caught_up(*node))
    }

    /// Whether a group would shrink to a lower replication factor, but keep a voter that is dead or lags. The group's
    /// leader refuses that, because the next failure would stop the group, unless it drops only voters that are out.
    fn keeps_unsound_voter(&self, group: GroupId, target: &[NodeId]) -> bool {
        let view = self.view;
        let Some(report) = view.report(group) else { return false };
        let voters = report.membership.voters();
        if voters.len() <= target.len().max(view.topology.voters_max(group)) {
            return false;
        }

        // Lost machines only raise the majority, so the group is better off without them, whichever voters it keeps. Its
        // leader must agree, and one of an older release does not.
        let dropped = view.topology.set_of(voters) - view.topology.set_of(target);
        let useless = (self.layout.lost - self.layout.alive) & view.topology.set_of(&report.behind);
        if (dropped - useless).is_empty() && !self.placing.has_older_member {
            return false;
        }

        // A replica that lags may be in a repair, which waits for the removal of a leaving node.
        let releases = voters.iter().any(|node| view.is_leaving(*node));
        let is_unsound = |node: &NodeId| !view.is_alive(*node) || (report.behind.contains(node) && !releases);
        target.iter().any(|node| voters.contains(node) && is_unsound(node))
    }

    /// Whether a group's target has more replicas than the replication factor, which was lowered since.
    fn is_oversized(&self, group: GroupId) -> bool {
        self.view.topology.replicas(group).len() > self.view.topology.voters_max(group)
    }

    /// The nodes that get a replica by this move.
    fn added(&self, planned: &GroupMove) -> impl Iterator<Item = NodeId> {
        let before = self.view.topology.replicas(planned.group);
        planned.target.iter().copied().filter(|node| !before.contains(node))
    }

    /// Whether a move must wait for a node that is down, or for one that lags in a group that is to shrink.
    fn lacks_nodes(&self, planned: &GroupMove) -> bool {
        !self.view.has_live_majority(&planned.target) || self.keeps_unsound_voter(planned.group, &planned.target)
    }

    fn is_held_back(&self, planned: &GroupMove) -> bool {
        let may_turn = self.view.is_draining(planned.group) || self.is_oversized(planned.group);
        let waits_for_earlier_move = self.is_stuck(planned.group) && !may_turn;
        waits_for_earlier_move || self.lacks_nodes(planned)
    }

    /// Whether a wanted move changes the loads now, or may do so as soon as its group has reported.
    fn is_due(&self, wanted: &GroupMove) -> bool {
        let is_near = self.may_begin(wanted) || self.view.report(wanted.group).is_none();
        wanted.group != CONTROL_GROUP && is_near && !self.is_held_back(wanted)
    }

    /// Whether a group may get this target now. A group without a report is left alone, because it may be moving.
    fn may_begin(&self, wanted: &GroupMove) -> bool {
        let GroupMove { group, target } = wanted;
        let Some(report) = self.view.report(*group) else { return false };

        // The planner has built on the present target. If that is taken back, its move may have the same flaw.
        if self.lacks_nodes(wanted) || self.way_back(*group).is_some() {
            return false;
        }

        // A replica that lags may be in a repair, which waits for the removal of the leaving node.
        if self.view.is_draining(*group) {
            return true;
        }

        // A node that comes and goes would begin the same copy again and again.
        if self.added(wanted).any(|node| self.placing.absences.since_ms(node).is_some()) {
            return false;
        }

        // A node that is added gets its vote only when it has caught up.
        let is_current = |node: &&NodeId| self.view.is_alive(**node) && !report.behind.contains(node);
        let shrinks = target.len() < self.view.topology.replicas(*group).len();

        // A group that is on its way to a higher factor must be able to turn back.
        let is_free = self.view.is_settled(*group) || (self.is_oversized(*group) && !report.membership.is_joint());
        is_free && (!shrinks || target.iter().filter(is_current).count() > target.len() / 2)
    }
}
