//! Decides which groups get a new target now, and which have to wait.
//!
//! The *wanted* moves come first. The moves for balance of `even` begin when none of those is due.
//!
//! ```text
//!   placement              wanted moves                           moves for balance
//!   ring, without zones    to the ring (`ring.rs`)
//!   ring, with zones       `planner.rs`, then `mean_load.rs`
//!   even                   `planner.rs`                           `even.rs`
//!   the nodes disagree     `planner.rs`
//! ```
//! A group's *target* is its list of replicas in the topology. The group is *settled* if its members match the target,
//! and *moving* otherwise. It is *draining* if its target includes a leaving node. A move is *stuck* if it has begun, and
//! *held back* if it has not, while it waits for a node that is down or has no room.
//!
//! Invariants:
//! - A moving group gets a new target only to release a leaving node, or because the replication factor was lowered.
//! - No new replica is placed on a dead node, and a majority of every new target is alive.
//! - A group becomes smaller only if a majority of its new target has caught up, unless a node leaves it.
//! - No move for balance goes to a node without room.
//! - Except with `ring`, a move that is stuck or held back delays no move that could end. The room of a node is only an
//!   estimate here, so a move of a far larger group than the others can wait for room without counting as stuck.

use ringraft_raft::{GroupId, NodeId};

use super::even::EvenPlan;
use super::layout::{GroupMove, Layout};
use super::mean_load::approach_mean_load;
use super::planner::Planner;
use super::reports::ControllerView;
use super::{CONTROL_GROUP, Placement, PlacementRules, Topology};
use crate::rules;

/// A forecast stops when its moves for balance have looked at this many groups and pairs of nodes. That is 873 moves
/// with 12 nodes and 6 groups on each shard, and 6 with 64 nodes and 16,384 groups on one shard.
const FORECAST_WORK_MAX: usize = 1 << 17;

/// The moves that have not begun. More may follow them.
#[derive(Default)]
pub(super) struct Forecast {
    /// They begin now, or when earlier moves have ended.
    pub(super) waiting: Vec<GroupMove>,
    pub(super) held_back: Vec<GroupMove>,
}

/// The moves of one plan.
pub(super) struct Moves<'a> {
    view: &'a ControllerView<'a>,
    placing: &'a PlacementRules,
    layout: Layout<'a>,
    /// In the order of the groups.
    wanted: Vec<GroupMove>,
}

impl<'a> Moves<'a> {
    pub(super) fn new(view: &'a ControllerView<'a>, placing: &'a PlacementRules) -> Self {
        let mut moves = Self { view, placing, layout: Layout::new(view.topology), wanted: Vec::new() };
        moves.wanted = moves.wanted_moves();
        moves
    }

    fn is_ring(&self) -> bool {
        self.placing.placement == Some(Placement::Ring)
    }

    fn is_even(&self) -> bool {
        !self.is_ring() && rules::moves_for_balance(self.placing.placement.is_some())
    }

    fn has_room(&self, node: NodeId) -> bool {
        self.placing.room.get(&node) != Some(&0)
    }

    fn wanted_moves(&self) -> Vec<GroupMove> {
        let (layout, topology) = (&self.layout, self.view.topology);
        if self.is_ring() && topology.zones.is_empty() {
            let of_ring = self.view.groups().zip(topology.placements_of_ring(topology.groups()));
            let changed = of_ring.filter(|(group, target)| target != topology.replicas(*group));
            return changed.map(|(group, target)| GroupMove { group, target }).collect();
        }

        let mut placements = Planner::new(layout, self.view, self.room_left(), self.is_ring()).placements();
        if self.is_ring() && placements[1..] == layout.placements[1..] {
            approach_mean_load(layout, &mut placements);
        }
        layout.moves_to(&placements)
    }

    /// Gives groups their new targets, so that at most `moves_max` move at once. Group 0 does not count.
    pub(super) fn begin(&self, next: &mut Topology, moves_max: usize) {
        let view = self.view;
        let is_counted = |group: &GroupId| match self.is_ring() {
            true => !self.keeps_unsound_voter(*group, view.topology.replicas(*group)),
            false => !self.is_stuck(*group),
        };
        let mut moves_left = moves_max.saturating_sub(self.moving().filter(is_counted).count());

        // Moves off leaving nodes that are dead or lag have a limit of their own, which avoids a deadlock: other moves
        // may wait for a repair, and a repair waits until the leaving nodes that do not answer are removed.
        let releasing = self.moving().filter(|group| view.holds_absent_leaver(*group));
        let mut releases_left = moves_max.saturating_sub(releasing.count());

        // A wanted move is tried even without room, because the group's leader knows better what fits. These moves need
        // a limit of their own too: they are stuck at once, and would all go on together.
        let cramped = self.moving().filter(|group| view.newcomers(*group).any(|node| !self.has_room(node)));
        let mut cramped_left = moves_max.saturating_sub(cramped.count());

        let (draining, others): (Vec<_>, Vec<_>) = self.wanted.iter().partition(|due| view.is_draining(due.group));
        for wanted in draining.into_iter().chain(others).filter(|wanted| self.may_begin(wanted)) {
            if view.is_settled(wanted.group) && wanted.group != CONTROL_GROUP {
                let releases = view.holds_absent_leaver(wanted.group);
                let is_cramped = !self.is_ring() && self.lacks_room(wanted);
                let is_within_limit = moves_left > 0 && (!is_cramped || cramped_left > 0);
                if !(is_within_limit || (releases && releases_left > 0)) {
                    continue;
                }
                moves_left = moves_left.saturating_sub(1);
                releases_left = releases_left.saturating_sub(usize::from(releases));
                cramped_left = cramped_left.saturating_sub(usize::from(is_cramped));
            }
            next.placements[wanted.group.0 as usize].clone_from(&wanted.target);
        }

        // The wanted moves change the loads, so a move for balance before them might have to be taken back.
        if self.is_even() && moves_left > 0 && !self.wanted.iter().any(|wanted| self.is_due(wanted)) {
            for GroupMove { group, target } in self.for_balance(moves_left) {
                next.placements[group.0 as usize] = target;
            }
        }
    }

    /// The moves for balance that may begin now.
    fn for_balance(&self, moves_max: usize) -> Vec<GroupMove> {
        let mut plan = self.even_plan(|group| self.view.is_settled(group));
        let room = self.room_left();
        let moves = plan.extend(self.after_giving(&plan, &room), moves_max);
        if !moves.is_empty() || self.moving().any(|group| !self.is_stuck(group)) {
            return moves;
        }

        // Nothing moves, and nothing may begin. If nodes wait for each other to give first, then one has to take first.
        plan.extend(room, 1)
    }

    /// Begins a plan for those groups that want no other move, have a live majority, and for which `is_free` holds.
    fn even_plan(&self, is_free: impl Fn(GroupId) -> bool) -> EvenPlan<'_> {
        EvenPlan::new(&self.layout, |number| {
            let group = GroupId(number as u32);
            let wants_move = self.wanted.binary_search_by_key(&group, |wanted| wanted.group).is_ok();
            !wants_move && self.view.has_live_majority(self.view.topology.replicas(group)) && is_free(group)
        })
    }

    /// By node: how many groups it can take, beside those that are on their way to it. A dead node can take none.
    fn room_left(&self) -> Vec<usize> {
        let topology = self.view.topology;
        let room_of = |node: NodeId| match self.view.is_alive(node) {
            true => self.placing.room.get(&node).copied().unwrap_or(usize::MAX),
            false => 0,
        };
        let mut room: Vec<usize> = topology.nodes.iter().map(|node| room_of(node.id)).collect();

        let arriving = self.moving().flat_map(|group| self.view.newcomers(group));
        for node in arriving.filter_map(|node| topology.position_of(node)) {
            room[node] = room[node].saturating_sub(1);
        }
        room
    }

    /// Lowers the `room` of the nodes that still have replicas to give, so that they give before they take.
    ///
    /// A node keeps a replica until its taker has it. So a node that took first could hold far more than before and
    /// after. It may exceed its share by one replica, or else nodes that have their shares could exchange none.
    fn after_giving(&self, plan: &EvenPlan<'_>, room: &[usize]) -> Vec<usize> {
        let topology = self.view.topology;
        let mut givers = plan.givers((0..room.len()).filter(|node| room[*node] > 0).collect());
        let mut held: Vec<usize> = (0..room.len()).map(|node| self.layout.loads.of_node(node)).collect();
        for group in self.moving().filter(|group| !self.is_stuck(*group)) {
            let Some(report) = self.view.report(group) else { continue };
            let departing = topology.set_of(&report.membership.members()) - self.layout.placements[group.0 as usize];
            for node in departing.iter() {
                held[node] += 1;
            }
            givers = givers | departing;
        }

        let mut allowance = room.to_vec();
        for node in givers.iter() {
            allowance[node] = room[node].min((plan.share(node) + 1).saturating_sub(held[node]));
        }
        allowance
    }

    /// The moves that have not begun.
    pub(super) fn forecast(&self) -> Forecast {
        let (held_back, waiting) = self.wanted.iter().cloned().partition(|wanted| self.is_held_back(wanted));
        let mut forecast = Forecast { waiting, held_back };
        if !self.is_even() {
            return forecast;
        }

        let topology = self.view.topology;
        let nodes = topology.nodes.len();
        let work_of_move = topology.placements.len() / usize::from(topology.shards) + nodes * nodes;
        let moves_max = FORECAST_WORK_MAX / work_of_move;

        let mut plan = self.even_plan(|group| !self.is_stuck(group));
        let possible = plan.extend(self.room_left(), moves_max);

        // What remains could be done only if all nodes ran, and had room.
        forecast.held_back.extend(plan.extend(vec![usize::MAX; nodes], moves_max - possible.len()));
        forecast.waiting.extend(possible);
        forecast
    }

    /// The joining nodes that may get further groups, by moves that are not held back.
    pub(super) fn awaiting_groups(&self, moves_max: usize) -> Vec<NodeId> {
        if self.is_ring() && self.moving().filter(|group| self.is_stuck(*group)).count() >= moves_max {
            return Vec::new(); // no further move can begin
        }

        // The ring's targets are final. The other planners take one step at a time, so any move may lead to one more.
        let is_final = self.is_ring() && self.view.topology.zones.is_empty();
        let waiting = self.forecast().waiting;
        let awaits = |node: &NodeId| waiting.iter().any(|due| !is_final || self.added(due).any(|new| new == *node));
        self.view.joining().filter(awaits).collect()
    }

    /// The moving groups, without group 0.
    fn moving(&self) -> impl Iterator<Item = GroupId> {
        self.view.groups().filter(|group| *group != CONTROL_GROUP && !self.view.is_settled(*group))
    }

    /// Whether a group is moving, and cannot settle before a node returns or gets room.
    fn is_stuck(&self, group: GroupId) -> bool {
        let view = self.view;
        if view.is_settled(group) {
            return false;
        }
        let target = view.topology.replicas(group);
        !view.has_live_majority(target)
            || view.newcomers(group).any(|node| !view.is_alive(node) || !self.has_room(node))
            || self.keeps_unsound_voter(group, target)
    }

    /// Whether a group would shrink to a lower replication factor, but keep a voter that is dead or lags. The group's
    /// leader refuses that, because the next failure would stop the group.
    fn keeps_unsound_voter(&self, group: GroupId, target: &[NodeId]) -> bool {
        let Some(report) = self.view.report(group).filter(|_| group != CONTROL_GROUP) else { return false };
        let voters = report.membership.voters();
        let shrinks = voters.len() > target.len().max(self.view.topology.replication_factor as usize);
        let is_unsound = |node: &NodeId| !self.view.is_alive(*node) || report.behind.contains(node);
        shrinks && target.iter().any(|node| voters.contains(node) && is_unsound(node))
    }

    /// Whether a group's target has more replicas than the replication factor, which was lowered since.
    fn is_oversized(&self, group: GroupId) -> bool {
        let topology = self.view.topology;
        group != CONTROL_GROUP && topology.replicas(group).len() > topology.replication_factor as usize
    }

    /// The nodes that get a replica by this move.
    fn added(&self, planned: &GroupMove) -> impl Iterator<Item = NodeId> {
        let before = self.view.topology.replicas(planned.group);
        planned.target.iter().copied().filter(|node| !before.contains(node))
    }

    fn lacks_room(&self, planned: &GroupMove) -> bool {
        planned.group != CONTROL_GROUP && self.added(planned).any(|node| !self.has_room(node))
    }

    /// Whether a move must wait for a node that is down, or for one that lags in a group that is to shrink.
    fn lacks_nodes(&self, planned: &GroupMove) -> bool {
        let GroupMove { group, target } = planned;
        !self.view.has_live_majority(target)
            || self.added(planned).any(|node| !self.view.is_alive(node))
            || (!self.view.is_draining(*group) && self.keeps_unsound_voter(*group, target))
    }

    fn is_held_back(&self, planned: &GroupMove) -> bool {
        let may_turn = self.view.is_draining(planned.group) || self.is_oversized(planned.group);
        let waits_for_earlier_move = self.is_stuck(planned.group) && !may_turn;
        waits_for_earlier_move || self.lacks_nodes(planned) || self.lacks_room(planned)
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
        if self.lacks_nodes(wanted) {
            return false;
        }

        // A replica that lags may be in a repair, which waits for the removal of the leaving node.
        if self.view.is_draining(*group) {
            return true;
        }

        // A node that is added gets its vote only when it has caught up.
        let is_current = |node: &&NodeId| self.view.is_alive(**node) && !report.behind.contains(node);
        let shrinks = target.len() < self.view.topology.replicas(*group).len();

        // A group that is stuck on its way to a higher factor must be able to turn back.
        let is_free = self.view.is_settled(*group) || (self.is_oversized(*group) && !report.membership.is_joint());
        is_free && (!shrinks || target.iter().filter(is_current).count() > target.len() / 2)
    }
}
