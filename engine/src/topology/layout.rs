//! The present placement in the form in which the planners read it: sets of nodes, and how many replicas each node has.
//!
//! The counts leave out group 0. Every node holds it, on shard 0, so it makes no difference between two nodes.
//!
//! Invariant: the counts are those of the groups' targets, so a move counts from its beginning.

use ringraft_raft::{GroupId, NodeId};

use super::node_set::NodeSet;
use super::reports::ControllerView;
use super::zones::Zones;
use super::{CONTROL_GROUP, CONTROL_VOTERS, NodeRecord, PlacementRules, Topology};
use crate::rules;

/// A new target for a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct GroupMove {
    pub(super) group: GroupId,
    /// Sorted.
    pub(super) target: Vec<NodeId>,
}

/// The number of replicas on each node, and on each of its cores.
#[derive(Clone)]
pub(super) struct Loads {
    /// By shard, and then by node.
    cores: Vec<Vec<usize>>,
    nodes: Vec<usize>,
}

impl Loads {
    pub(super) fn shards(&self) -> usize {
        self.cores.len()
    }

    pub(super) fn shard_of(&self, group: usize) -> usize {
        group % self.shards()
    }

    pub(super) fn of_core(&self, shard: usize, node: usize) -> usize {
        self.cores[shard][node]
    }

    pub(super) fn of_node(&self, node: usize) -> usize {
        self.nodes[node]
    }

    /// Counts a replica of `group` on each of these nodes.
    pub(super) fn add(&mut self, group: usize, nodes: NodeSet) {
        let shard = self.shard_of(group);
        for node in nodes.iter() {
            self.cores[shard][node] += 1;
            self.nodes[node] += 1;
        }
    }

    /// Takes back [`Loads::add`].
    pub(super) fn remove(&mut self, group: usize, nodes: NodeSet) {
        let shard = self.shard_of(group);
        for node in nodes.iter() {
            self.cores[shard][node] -= 1;
            self.nodes[node] -= 1;
        }
    }
}

/// Where the groups of a topology are, and which nodes a plan may use.
pub(super) struct Layout<'a> {
    pub(super) topology: &'a Topology,
    pub(super) zones: Zones,
    /// The nodes that are not leaving.
    pub(super) staying: NodeSet,
    /// The nodes that answer now.
    pub(super) alive: NodeSet,
    /// The nodes whose replicas do not work now. One of them may still be alive, for example during a repair.
    pub(super) away: NodeSet,
    /// The nodes that are away, or have only just returned.
    pub(super) unsteady: NodeSet,
    /// The nodes that have been dead or full for some seconds.
    pub(super) out: NodeSet,
    /// The nodes whose groups the others take over.
    pub(super) lost: NodeSet,
    pub(super) drained: NodeSet,
    /// The nodes that join in place of another one.
    pub(super) heirs: NodeSet,
    /// Those of them that do not run yet.
    pub(super) awaited: NodeSet,
    /// The number of voters that group 0 should have if there are enough nodes.
    pub(super) control_voters_max: usize,
    /// The target of each group.
    pub(super) placements: Vec<NodeSet>,
    pub(super) loads: Loads,
}

impl<'a> Layout<'a> {
    pub(super) fn new(view: &ControllerView<'a>, placing: &PlacementRules) -> Self {
        let topology = view.topology;
        let placements: Vec<NodeSet> = topology.placements.iter().map(|replicas| topology.set_of(replicas)).collect();

        let nodes = vec![0; topology.nodes.len()];
        let mut loads = Loads { cores: vec![nodes.clone(); rules::shards_to_balance(topology.shards)], nodes };
        for (group, replicas) in placements.iter().enumerate().skip(1) {
            loads.add(group, *replicas);
        }

        // Whoever drains a node looks after it, and knows when it will be back.
        let absences = &placing.absences;
        let drained = topology.set_of(&placing.drained);
        let lost = topology.set_where(|node| absences.is_lost(node.id)) - drained;

        let alive = topology.set_where(|node| view.is_alive(node.id));
        let heirs = topology.set_where(|node| topology.replaced_by(node).is_some());
        let control_voters_max =
            if placing.has_older_member { CONTROL_VOTERS } else { topology.voters_max(CONTROL_GROUP) };
        Self {
            topology,
            zones: Zones::new(topology),
            staying: topology.set_where(NodeRecord::is_placeable),
            alive,
            away: topology.set_where(|node| absences.is_away(node.id)),
            unsteady: topology.set_where(|node| absences.since_ms(node.id).is_some()),
            out: topology.set_where(|node| absences.is_out(node.id)),
            lost,
            drained,
            heirs,
            awaited: heirs - alive - lost,
            control_voters_max,
            placements,
            loads,
        }
    }

    /// The nodes that share the groups in the long run.
    pub(super) fn lasting(&self) -> NodeSet {
        self.staying - self.lost
    }

    /// The nodes that may get a replica although no operator has asked for a change.
    pub(super) fn open(&self) -> NodeSet {
        // A drained node is left out of a rebuild, and so out of the balance that would hand it the same groups.
        let left_alone = if self.lost.is_empty() { NodeSet::EMPTY } else { self.drained };
        (self.staying & self.alive) - self.away - self.out - left_alone
    }

    /// The number of replicas that each group but group 0 should have.
    pub(super) fn group_size(&self) -> usize {
        self.staying.len().min(self.topology.replication_factor as usize)
    }

    pub(super) fn move_to(&self, group: usize, target: NodeSet) -> GroupMove {
        GroupMove { group: GroupId(group as u32), target: self.topology.ids_of(target) }
    }

    /// The moves that lead to these placements, in the order of the groups.
    pub(super) fn moves_to(&self, wanted: &[NodeSet]) -> Vec<GroupMove> {
        let changed = (0..wanted.len()).filter(|group| wanted[*group] != self.placements[*group]);
        changed.map(|group| self.move_to(group, wanted[group])).collect()
    }

    /// Those of `nodes` to which the replica of `giver` may move for the sake of balance.
    pub(super) fn takers(&self, nodes: NodeSet, replicas: NodeSet, giver: usize) -> NodeSet {
        let without_replica = nodes - replicas;
        rules::takers_for_balance(without_replica, self.zones.safe_takers(without_replica, replicas, giver))
    }
}
