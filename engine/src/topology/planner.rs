//! Plans the moves that the groups need whatever the balance is: off leaving nodes, to their size, and out of risky zones.
//!
//! The ring ignores where the groups are. Here the present placement is changed as little as possible:
//!
//! ```text
//!   drop leaving nodes -> add or drop replicas up to the size -> swap replicas while that lowers the risk
//! ```
//! Say that a group is on the nodes 1, 2 and 3, and node 3 leaves. The group keeps 1 and 2. Its third node is chosen by
//! the zones first, then by the nodes' health, and last by their loads. `even.rs` or `mean_load.rs` then even out the loads.
//!
//! Invariants:
//! - Every group gets the lowest risk that the nodes allow (`zones.rs`).
//! - Unless nodes leave or the size of the group changes, no move makes a group depend on a zone that it could do without.
//!   That also holds during the move, when the group needs the majorities of both placements.
//! - A group that has made its move needs no other, whichever other moves are made.
//! - The work for a group is one pass over the nodes for each replica that changes.

use std::cmp::Reverse;

use ringraft_raft::GroupId;

use super::CONTROL_VOTERS_MAX;
use super::layout::{Layout, Loads};
use super::node_set::NodeSet;
use super::reports::ControllerView;

/// The smallest number of voters that group 0 falls back to, if five voters would not survive the loss of a zone but
/// fewer would.
const CONTROL_VOTERS_MIN: usize = 3;

/// Chooses the replicas that the groups add and drop.
pub(super) struct Planner<'a> {
    layout: &'a Layout<'a>,
    view: &'a ControllerView<'a>,
    /// Whether the nodes agree on the placement `ring`, which knows only the loads of whole nodes.
    is_ring: bool,
    alive: NodeSet,
    /// By node: how many groups it can take after the moves that are planned so far.
    room: Vec<usize>,
    /// The nodes for which that is not 0.
    roomy: NodeSet,
    /// The loads after the moves that are planned so far.
    loads: Loads,
}

/// A group whose replicas are being chosen.
struct Draft {
    group: usize,
    replicas: NodeSet,
    size: usize,
    /// The zones that were fatal before the move.
    was_fatal: NodeSet,
    /// Whether the health of the nodes counts, where the zones leave a choice.
    minds_health: bool,
}

impl<'a> Planner<'a> {
    pub(super) fn new(layout: &'a Layout<'a>, view: &'a ControllerView<'a>, room: Vec<usize>, is_ring: bool) -> Self {
        let alive = layout.topology.set_where(|node| view.is_alive(node.id));
        let roomy = (0..room.len()).filter(|node| room[*node] > 0).collect();
        Self { layout, view, is_ring, alive, room, roomy, loads: layout.loads.clone() }
    }

    /// Where each group has to be.
    pub(super) fn placements(mut self) -> Vec<NodeSet> {
        let size = self.layout.group_size();
        let mut placements = vec![self.control_voters()];
        for (group, &before) in self.layout.placements.iter().enumerate().skip(1) {
            let after = self.safest(group, size);
            self.loads.remove(group, before - after);
            self.loads.add(group, after - before);

            // The lightest node is often the smallest, and would otherwise get every group.
            for node in (after - before).iter() {
                self.room[node] = self.room[node].saturating_sub(1);
                if self.room[node] == 0 {
                    self.roomy = self.roomy.without(node);
                }
            }
            placements.push(after);
        }
        placements
    }

    fn control_voters(&self) -> NodeSet {
        let most = CONTROL_VOTERS_MAX.min(self.layout.staying.len());
        let fewest = CONTROL_VOTERS_MIN.max(self.layout.topology.replication_factor as usize).min(most);
        let many = self.safest(0, most);
        let few = self.safest(0, fewest);

        let is_safe = |voters: NodeSet| self.layout.zones.fatal(voters, voters.len()).is_empty();
        if is_safe(few) && !is_safe(many) { few } else { many }
    }

    /// The placement of this size with the lowest risk that keeps the most replicas of the group.
    fn safest(&self, group: usize, size: usize) -> NodeSet {
        let Layout { zones, staying, placements, .. } = self.layout;
        let before = placements[group];
        let mut draft = Draft {
            group,
            replicas: before & *staying,
            size,
            was_fatal: zones.fatal(before, before.len()),
            // With `ring`, every release must choose the same successor for a replica, and older ones ignore health.
            minds_health: !self.is_ring || before.len() != size,
        };

        while draft.replicas.len() < size {
            self.add_replica(&mut draft);
        }
        while draft.replicas.len() > size {
            self.drop_replica(&mut draft);
        }

        // Each swap takes a replica from a fatal zone to one that is not full, so there are fewer than `size` of them.
        while zones.can_be_safer(draft.replicas, *staying) {
            self.drop_replica(&mut draft);
            self.add_replica(&mut draft);
        }
        draft.replicas
    }

    fn add_replica(&self, draft: &mut Draft) {
        let Layout { zones, staying, .. } = self.layout;
        let mut nodes = zones.safest_to_add(*staying, draft.replicas, draft.size, draft.was_fatal);
        if draft.minds_health {
            nodes = nodes.prefer(self.alive).prefer(self.roomy);
        }

        let shard = self.loads.shard_of(draft.group);
        let lightest = nodes.iter().min_by_key(|node| self.weight(shard, *node));
        draft.replicas = draft.replicas.with(lightest.expect("a group has at most as many replicas as nodes stay"));
    }

    fn drop_replica(&self, draft: &mut Draft) {
        let mut nodes = self.layout.zones.safest_to_drop(draft.replicas, draft.size, draft.was_fatal);
        if draft.minds_health {
            let group = GroupId(draft.group as u32);
            let report = self.view.report(group);
            let behind = report.map_or(NodeSet::EMPTY, |report| self.layout.topology.set_of(&report.behind));
            let newcomers = self.layout.topology.set_of(&Vec::from_iter(self.view.newcomers(group)));
            nodes = nodes.prefer(nodes - self.alive).prefer(newcomers).prefer(behind).prefer(nodes - self.roomy);
        }

        let shard = self.loads.shard_of(draft.group);
        let heaviest = nodes.iter().min_by_key(|node| Reverse(self.weight(shard, *node)));
        draft.replicas = draft.replicas.without(heaviest.expect("only a group with replicas drops one"));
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
