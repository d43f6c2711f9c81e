//! A set of a topology's nodes in one word, so that the planner can look at thousands of groups without allocating.
//!
//! A node is known by its *position* in [`Topology::nodes`]. With the nodes 2, 5 and 9, the set {2, 9} is `0b101`.
//!
//! Invariant: a set has a meaning only together with the topology that it was made from.

use std::ops::{BitAnd, BitOr, Sub};

use ringraft_raft::NodeId;

use super::valid::NODES_MAX;
use super::{NodeRecord, Topology};

const _: () = assert!(NODES_MAX <= u64::BITS as usize, "a set has one bit for each node");

/// Some nodes, by their positions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NodeSet(u64);

impl NodeSet {
    pub(super) const EMPTY: Self = Self(0);

    pub(super) fn with(self, node: usize) -> Self {
        Self(self.0 | 1 << node)
    }

    pub(super) fn without(self, node: usize) -> Self {
        Self(self.0 & !(1 << node))
    }

    pub(super) fn contains(self, node: usize) -> bool {
        self.0 & 1 << node != 0
    }

    pub(super) fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    pub(super) fn is_empty(self) -> bool {
        self == Self::EMPTY
    }

    /// The positions, in ascending order.
    pub(super) fn iter(self) -> impl Iterator<Item = usize> {
        let mut left = self;
        std::iter::from_fn(move || {
            if left.is_empty() {
                return None;
            }
            let node = left.0.trailing_zeros() as usize;
            left = left.without(node);
            Some(node)
        })
    }

    /// Those of these nodes that are `preferred`, or all of them if none is.
    pub(super) fn prefer(self, preferred: Self) -> Self {
        let both = self & preferred;
        if both.is_empty() { self } else { both }
    }
}

impl BitAnd for NodeSet {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }
}

impl BitOr for NodeSet {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl Sub for NodeSet {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }
}

impl FromIterator<usize> for NodeSet {
    fn from_iter<Nodes: IntoIterator<Item = usize>>(nodes: Nodes) -> Self {
        nodes.into_iter().fold(Self::EMPTY, Self::with)
    }
}

impl Topology {
    /// The set of these nodes. Ids that this topology does not have are left out.
    pub(super) fn set_of(&self, nodes: &[NodeId]) -> NodeSet {
        nodes.iter().filter_map(|node| self.position_of(*node)).collect()
    }

    /// The set of the nodes for which `holds` is true.
    pub(super) fn set_where(&self, holds: impl Fn(&NodeRecord) -> bool) -> NodeSet {
        (0..self.nodes.len()).filter(|position| holds(&self.nodes[*position])).collect()
    }

    /// The sorted ids of the nodes in a set.
    pub(super) fn ids_of(&self, nodes: NodeSet) -> Vec<NodeId> {
        nodes.iter().map(|position| self.nodes[position].id).collect()
    }
}
