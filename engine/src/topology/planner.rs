//! Plans the moves that the groups need whatever the balance is: off lost and leaving nodes, to their size, and out of
//! risky zones.
//!
//! The present placement is changed as little as possible:
//!
//! ```text
//!   drop leaving nodes -> replace lost ones -> add or drop replicas up to the size -> swap while that lowers the risk
//! ```
//! Say that a group is on the nodes 1, 2 and 3, and node 3 leaves. The group keeps 1 and 2. Its third node is one that
//! works, chosen by the zones first, then by its room, and last by its load. If there is none, the group keeps node 3, and
//! is *held*. `even.rs` or `mean_load.rs` then even out the loads.
//!
//! A node that joins in place of node 3 is its *heir*. Without zones, the group waits for the heir and goes there if it fits.
//!
//! With the placement `ring` and without zones, a group goes where the ring wants it, if the nodes allow that now.
//!
//! Invariants:
//! - A new replica goes only to a node that is alive, and has room for it beside all others of the plan.
//! - Every group gets the lowest risk that those nodes allow (`zones.rs`).
//! - Unless nodes leave or the factor changes, no move makes a group depend on a zone that it could do without. That also
//!   holds during the move, when the group needs the majorities of both placements.
//! - A lost node never leaves a group with fewer voters than the factor.
//! - The work for a group is a few passes over the nodes for each replica that changes.

use std::cmp::Reverse;

use ringraft_net::status_report::Obstacle;
use ringraft_raft::GroupId;

use super::layout::{Layout, Loads};
use super::mean_load::approach_mean_load;
use super::node_set::NodeSet;
use super::reports::ControllerView;
use super::room::Room;
use crate::rules;

/// The smallest number of voters that group 0 falls back to, if more would be less safe.
const CONTROL_VOTERS_MIN: usize = 3;

/// Chooses the replicas that the groups add and drop.
pub(super) struct Planner<'a> {
    layout: &'a Layout<'a>,
    view: &'a ControllerView<'a>,
    /// Whether the nodes agree on the placement `ring`, which knows only the loads of whole nodes.
    is_ring: bool,
    /// The room and the loads after the moves that are planned so far.
    room: Room<'a>,
    loads: Loads,
}

/// Where the groups have to be.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) placements: Vec<NodeSet>,
    /// The groups that need a further move, which no node allows now. They are in ascending order.
    pub(super) held: Vec<usize>,
    /// The replicas that groups lack for their size only because the nodes have no room.
    pub(super) shortages: Vec<Shortage>,
    /// The replicas that stay on lost nodes: the node of each, and the reason.
    pub(super) kept: Vec<(usize, Obstacle)>,
}

/// Replicas of one group for which there is no room.
pub(super) struct Shortage {
    pub(super) group: usize,
    pub(super) replicas: usize,
    /// The nodes that would have taken one, each with the resource that it lacks.
    pub(super) lacks: Vec<(usize, &'static str)>,
}

/// A group whose replicas are being chosen.
struct Draft {
    group: usize,
    replicas: NodeSet,
    size: usize,
    /// The zones that were fatal before the move.
    was_fatal: NodeSet,
    is_held: bool,
    shortage: Option<Shortage>,
}

impl<'a> Planner<'a> {
    pub(super) fn new(layout: &'a Layout<'a>, view: &'a ControllerView<'a>, room: Room<'a>, is_ring: bool) -> Self {
        Self { layout, view, is_ring, room, loads: layout.loads.clone() }
    }

    pub(super) fn plan(mut self) -> Plan {
        let layout = self.layout;
        let topology = layout.topology;
        let has_zones = !topology.zones.is_empty();
        let ring = (self.is_ring && !has_zones)
            .then(|| topology.placements_of_ring(topology.groups(), layout.control_voters_max));

        let mut plan = Plan::default();
        for (group, &before) in layout.placements.iter().enumerate() {
            let mut draft = if group == 0 { self.control_voters() } else { self.safest(group, layout.group_size()) };
            if let Some(ring) = &ring {
                self.follow_ring(&mut draft, topology.set_of(&ring[group]));
            }

            for lost in (draft.replicas & layout.lost).iter() {
                let obstacle = self.stand_in(group, draft.replicas, lost).err();
                plan.kept.push((lost, obstacle.unwrap_or(Obstacle::NoSpareNode)));
            }

            // Every node holds group 0, so its voters change neither loads nor room.
            if group != 0 {
                self.loads.remove(group, before - draft.replicas);
                self.loads.add(group, draft.replicas - before);
                self.room.take(group, draft.replicas - before);
            }
            plan.placements.push(draft.replicas);
            plan.held.extend(draft.is_held.then_some(group));
            plan.shortages.extend(draft.shortage);
        }

        if self.is_ring && has_zones && plan.placements[1..] == layout.placements[1..] {
            approach_mean_load(layout, &mut self.room, &mut plan.placements);
        }
        plan
    }

    /// Takes the ring's placement instead of the draft, if the group can go there now.
    fn follow_ring(&self, draft: &mut Draft, target: NodeSet) {
        let layout = self.layout;
        let before = layout.placements[draft.group];
        if !(target & layout.lost).is_empty() {
            return;
        }

        let added = target - before;
        let has_takers = self.room.takers(draft.group, added & layout.open()) == added;
        let has_majority = 2 * (target & layout.alive).len() > target.len();

        // The group's leader would refuse to shrink to a replica that is dead or lags.
        let unsound = (target - layout.alive) | (target & self.lagging(draft.group));
        let shrinks_unsound = target.len() < before.len() && !unsound.is_empty();

        if target == before || (has_takers && has_majority && !shrinks_unsound) {
            *draft = Draft { replicas: target, is_held: false, shortage: None, ..*draft };
        } else {
            draft.is_held = true;
        }
    }

    /// The voters of group 0. A lost one that nobody can stand in for only raises the majority. So the group gives it up,
    /// down to the factor, unless it would then depend on a zone.
    fn control_voters(&self) -> Draft {
        let layout = self.layout;
        let most = layout.control_voters_max.min(layout.staying.len());
        let fewest = CONTROL_VOTERS_MIN.max(layout.topology.replication_factor as usize).min(most);
        let fatal = |draft: &Draft| layout.zones.fatal(draft.replicas, draft.replicas.len());

        // Five voters may depend on a zone where three do not.
        let best_up_to = |size| {
            let many = self.safest(0, size);
            let few = self.safest(0, fewest);
            if fatal(&few).is_empty() && !fatal(&many).is_empty() { few } else { many }
        };

        let size = layout.lasting().len().clamp(fewest, most);
        let draft = best_up_to(size);
        if size == most || (fatal(&draft) - draft.was_fatal).is_empty() {
            return draft;
        }
        best_up_to(layout.placements[0].len().clamp(size, most))
    }

    /// The placement of this size with the lowest risk that keeps the most replicas of the group.
    fn safest(&self, group: usize, size: usize) -> Draft {
        let Layout { zones, staying, placements, .. } = self.layout;
        let before = placements[group];
        let was_fatal = zones.fatal(before, before.len());
        let mut draft = Draft { group, replicas: before & *staying, size, was_fatal, is_held: false, shortage: None };

        // A spare node is worth more to a lost replica than to one that is leaving, and may still work.
        self.replace_lost(&mut draft);
        self.shed_lost(&mut draft);

        // With zones, a new node may be in another zone than the one that it replaces, and is a candidate like any other.
        if self.layout.topology.zones.is_empty() {
            self.inherit(&mut draft);
        }

        while draft.replicas.len() < size {
            let Some(node) = self.node_to_add(&mut draft) else {
                self.hold(&mut draft);
                return draft;
            };
            draft.replicas = draft.replicas.with(node);
        }

        // A group that kept a dead replica for the sake of its zone would survive no further failure.
        while draft.replicas.len() > size {
            let replicas = draft.replicas;
            let dead_first = replicas.prefer(self.layout.lost).prefer(replicas - self.layout.alive);
            draft.replicas = replicas.without(self.node_to_drop(dead_first, &draft));
        }

        self.lower_risk(&mut draft);
        draft
    }

    fn replace_lost(&self, draft: &mut Draft) {
        let layout = self.layout;
        let leaving = layout.placements[draft.group] - layout.staying;
        for lost in (draft.replicas & layout.lost).iter() {
            // A group that is to shrink simply drops it.
            if (draft.replicas - layout.lost).len() >= draft.size {
                return;
            }
            if let Ok(node) = self.stand_in(draft.group, draft.replicas | leaving, lost) {
                draft.replicas = draft.replicas.without(lost).with(node);
            }
        }
    }

    /// Drops the lost replicas that a shrinking group can do without. It could otherwise keep one and drop a leaving node
    /// that works, which its leader refuses. The leaving node then stays until it has a successor.
    fn shed_lost(&self, draft: &mut Draft) {
        let Layout { topology, placements, alive, lost, .. } = self.layout;
        let working = (placements[draft.group] & *alive) - *lost;
        let fewest = draft.size.max(topology.replication_factor as usize);

        while (draft.replicas | working).len() > fewest && !(draft.replicas & *lost).is_empty() {
            let candidates = draft.replicas & *lost;
            let dead_first = candidates.prefer(candidates - *alive);
            draft.replicas = draft.replicas.without(self.node_to_drop(dead_first, draft));
        }
    }

    /// Gives the replica of a replaced node to its heir, if that has room. So no group is copied twice.
    fn inherit(&self, draft: &mut Draft) {
        let layout = self.layout;
        let nodes = &layout.topology.nodes;
        let leaving = layout.placements[draft.group] - layout.staying;
        for heir in (layout.heirs - draft.replicas).iter() {
            let Some(former) = leaving.iter().find(|former| nodes[*former].seat == nodes[heir].seat) else { continue };
            if draft.replicas.len() >= draft.size {
                return;
            }

            if self.room.takers(draft.group, layout.heirs & (layout.alive - layout.out)).contains(heir) {
                draft.replicas = draft.replicas.with(heir);
            } else if layout.awaited.contains(heir) && !layout.lost.contains(former) {
                draft.replicas = draft.replicas.with(former);
                draft.is_held = true;
            }
        }
    }

    /// The node that takes over the replica on `lost`, in a group that has these `replicas`.
    fn stand_in(&self, group: usize, replicas: NodeSet, lost: usize) -> Result<usize, Obstacle> {
        if !self.view.has_live_majority(self.layout.topology.replicas(GroupId(group as u32))) {
            return Err(Obstacle::NoMajority);
        }

        let spare = self.layout.open() - replicas;
        if spare.is_empty() {
            let full = (self.layout.staying & self.layout.alive & self.layout.out) - replicas;
            return Err(if full.is_empty() { Obstacle::NoSpareNode } else { Obstacle::NoRoom });
        }

        let safe = rules::takers_for_rebuild(spare, self.layout.zones.safe_takers(spare, replicas, lost));
        if safe.is_empty() {
            return Err(Obstacle::Zones);
        }
        self.lightest(group, self.room.takers(group, safe)).ok_or(Obstacle::NoRoom)
    }

    /// The node for one more replica, if there is one. Notes in the draft if only room is lacking.
    fn node_to_add(&self, draft: &mut Draft) -> Option<usize> {
        let layout = self.layout;

        // A node that is alive but away may be in a repair, which waits for the removal of the leaving node.
        let is_draining = !(layout.placements[draft.group] - layout.staying).is_empty();
        let working = if is_draining { layout.alive } else { layout.alive - layout.away };

        // A replacement that does not run yet is worth the wait, if all other nodes are in a riskier zone.
        let usable = layout.staying & (working | layout.awaited);
        let safest = layout.zones.safest_to_add(usable, draft.replicas, draft.size, draft.was_fatal) & working;

        let takers = self.room.takers(draft.group, safest - layout.out);
        if takers.is_empty() {
            let lack_of = |node| Some((node, self.room.lack(draft.group, node)?));
            let lacks: Vec<_> = safest.iter().filter_map(lack_of).collect();
            let replicas = draft.size - draft.replicas.len();
            draft.shortage = (!lacks.is_empty()).then_some(Shortage { group: draft.group, replicas, lacks });
        }
        self.lightest(draft.group, takers)
    }

    /// Lets a group that cannot reach its size keep the leaving nodes for which it has no successor.
    fn hold(&self, draft: &mut Draft) {
        let Layout { placements, staying, alive, away, .. } = self.layout;
        let before = placements[draft.group];
        let dropped = before - *staying - draft.replicas;
        let working = dropped & *alive;
        let mut dead = dropped - *alive;

        // A node that is alive but away is in a repair, and may have room only when that has ended. The repair in turn waits
        // until the dead nodes are removed. Their replicas count for nothing anyway.
        if working.is_empty() && !dead.is_empty() && !draft.replicas.is_empty() && !(*alive & *away).is_empty() {
            dead = NodeSet::EMPTY;
            draft.shortage = None;
        }

        // After the factor was lowered, any further one would only raise the majority.
        let most = before.len().min(self.layout.topology.voters_max(GroupId(draft.group as u32)));
        let missing = most.saturating_sub(draft.replicas.len());
        draft.replicas = draft.replicas | working.iter().chain(dead.iter()).take(missing).collect();
        draft.is_held = true;
    }

    fn lower_risk(&self, draft: &mut Draft) {
        let zones = &self.layout.zones;
        if zones.fatal(draft.replicas, draft.size).is_empty() {
            return;
        }

        // Each swap takes a replica from a fatal zone to one that is not full, so there are fewer than `size` of them.
        let takers = self.room.takers(draft.group, self.layout.open());
        while zones.can_be_safer(draft.replicas, takers) {
            let kept = draft.replicas.without(self.node_to_drop(draft.replicas, draft));
            let safest = zones.safest_to_add(takers, kept, draft.size, draft.was_fatal);
            draft.replicas = kept.with(self.lightest(draft.group, safest).expect("a safer placement has a taker"));
        }
        draft.is_held = zones.can_be_safer(draft.replicas, self.layout.lasting());
    }

    /// The one of `nodes` that should take a replica of this group.
    fn lightest(&self, group: usize, nodes: NodeSet) -> Option<usize> {
        let layout = self.layout;
        let soundest = nodes.prefer(nodes - layout.away).prefer(nodes - layout.unsteady).prefer(nodes - layout.drained);
        let shard = self.loads.shard_of(group);
        soundest.iter().min_by_key(|node| self.weight(shard, *node))
    }

    /// The one of `nodes` that should give up its replica.
    fn node_to_drop(&self, nodes: NodeSet, draft: &Draft) -> usize {
        let layout = self.layout;
        let safest = layout.zones.safest_to_drop(nodes, draft.replicas, draft.size, draft.was_fatal);

        let newcomers = layout.topology.set_of(&Vec::from_iter(self.view.newcomers(GroupId(draft.group as u32))));
        let weakest = safest.prefer(safest - layout.alive).prefer(newcomers).prefer(self.lagging(draft.group));

        let shard = self.loads.shard_of(draft.group);
        let heaviest = weakest.prefer(self.room.tight()).iter().min_by_key(|node| Reverse(self.weight(shard, *node)));
        heaviest.expect("only a group with replicas drops one")
    }

    fn lagging(&self, group: usize) -> NodeSet {
        let report = self.view.report(GroupId(group as u32));
        report.map_or(NodeSet::EMPTY, |report| self.layout.topology.set_of(&report.behind))
    }

    /// Orders the nodes from the one that should take a replica of this shard to the one that should give one up.
    fn weight(&self, shard: usize, node: usize) -> (usize, usize, usize) {
        if self.is_ring {
            return (0, self.loads.of_node(node), 0);
        }
        // This is the order of `even.rs`, so that it finds little to move afterwards.
        (self.loads.of_core(shard, node), self.loads.of_node(node), node)
    }
}
