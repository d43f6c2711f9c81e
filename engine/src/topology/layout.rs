//! The present placement in the form in which the planners read it: sets of nodes, and how many replicas each node has.
//!
//! The counts leave out group 0. Every node holds it, on shard 0, so it makes no difference between two nodes.
//!
//! Invariant: the counts are those of the groups' targets, so a move counts from its beginning.

use ringraft_raft::{GroupId, NodeId};

use super::node_set::NodeSet;
use super::zones::Zones;
use super::{NodeRecord, Topology};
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

/// Where the groups of a topology are.
pub(super) struct Layout<'a> {
    pub(super) topology: &'a Topology,
    pub(super) zones: Zones,
    /// The nodes that are not leaving.
    pub(super) staying: NodeSet,
    /// The target of each group.
    pub(super) placements: Vec<NodeSet>,
    pub(super) loads: Loads,
}

impl<'a> Layout<'a> {
    pub(super) fn new(topology: &'a Topology) -> Self {
        let placements: Vec<NodeSet> = topology.placements.iter().map(|replicas| topology.set_of(replicas)).collect();

        let nodes = vec![0; topology.nodes.len()];
        let mut loads = Loads { cores: vec![nodes.clone(); rules::shards_to_balance(topology.shards)], nodes };
        for (group, replicas) in placements.iter().enumerate().skip(1) {
            loads.add(group, *replicas);
        }

        let staying = topology.set_where(NodeRecord::is_placeable);
        Self { topology, zones: Zones::new(topology), staying, placements, loads }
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
