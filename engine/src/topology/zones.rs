//! The zones of the nodes, and which choices of replicas let a group survive the loss of any one zone.
//!
//! A group of five survives if no zone holds more than two of its replicas. A zone with two is *full*, and a zone with
//! more is *fatal*. The *risk* of a group is the number of replicas that would have to leave fatal zones.
//!
//! ```text
//!   replicas in the zones  a a a b c      a is fatal, and the risk is 1: one replica should move from a to b or c
//!                          a a b b c      a and b are full: a replica may move within its zone, or to c
//! ```
//! Invariants:
//! - A node without a zone is a zone of its own.
//! - A zone with only one replica is never fatal, because no placement could do better.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::BitOr;

use ringraft_raft::{GroupId, NodeId};

use super::node_set::NodeSet;
use super::{ChangeError, Topology};
use crate::rules::replicas_per_zone;

impl Topology {
    /// The zone of a node, if it has one.
    #[must_use]
    pub fn zone(&self, node: NodeId) -> Option<&str> {
        self.zones.get(&node).map(String::as_str)
    }

    /// Records the zones that nodes have reported. An empty name means none. `None` if nothing changes.
    ///
    /// # Errors
    /// A name is invalid, or the cluster allows no change now.
    pub fn with_zones<'a>(&self, zones: impl Iterator<Item = (NodeId, &'a str)>) -> Result<Option<Self>, ChangeError> {
        let mut next = self.clone();
        next.zones.extend(zones.map(|(node, zone)| (node, zone.to_owned())));
        next.zones.retain(|node, zone| !zone.is_empty() && self.node(*node).is_some());
        self.changed(next)
    }

    /// For each zone, the groups that have no majority without it. Zones that stop no group are left out.
    pub(crate) fn stopped_by_zones(&self) -> BTreeMap<String, Vec<u32>> {
        let mut stopped = BTreeMap::new();
        for zone in self.zones.values().collect::<BTreeSet<_>>() {
            let stops = |group: &u32| {
                let replicas = self.replicas(GroupId(*group));
                2 * replicas.iter().filter(|node| self.zones.get(node) != Some(zone)).count() <= replicas.len()
            };
            stopped.insert(zone.clone(), (0..self.groups()).filter(stops).collect::<Vec<_>>());
        }
        stopped.retain(|_, groups| !groups.is_empty());
        stopped
    }
}

/// The zones of a topology. Its methods name a zone by the set of all its nodes.
pub(super) struct Zones {
    /// The zone of each node.
    of_node: Vec<NodeSet>,
}

impl Zones {
    pub(super) fn new(topology: &Topology) -> Self {
        let names: Vec<Option<&str>> = topology.nodes.iter().map(|node| topology.zone(node.id)).collect();
        let zone_of = |node: usize| {
            let is_in_zone = |other: &usize| *other == node || (names[node].is_some() && names[*other] == names[node]);
            (0..names.len()).filter(is_in_zone).collect()
        };
        Self { of_node: (0..names.len()).map(zone_of).collect() }
    }

    /// The zones that hold more than `count` of these replicas.
    fn holding_more_than(&self, replicas: NodeSet, count: usize) -> NodeSet {
        let zones = replicas.iter().map(|node| self.of_node[node]);
        zones.filter(|zone| (*zone & replicas).len() > count).fold(NodeSet::EMPTY, BitOr::bitor)
    }

    /// The zones that are full or fatal in a group that has these replicas, and is to have `size`.
    fn full(&self, replicas: NodeSet, size: usize) -> NodeSet {
        self.holding_more_than(replicas, replicas_per_zone(size) - 1)
    }

    /// The zones that are fatal in a group that has these replicas, and is to have `size`.
    pub(super) fn fatal(&self, replicas: NodeSet, size: usize) -> NodeSet {
        self.holding_more_than(replicas, replicas_per_zone(size))
    }

    /// Whether the group would have a lower risk if one of `nodes` took one of its replicas.
    pub(super) fn can_be_safer(&self, replicas: NodeSet, nodes: NodeSet) -> bool {
        let size = replicas.len();
        !self.fatal(replicas, size).is_empty() && !(nodes - replicas - self.full(replicas, size)).is_empty()
    }

    /// Those of `nodes` that are the safest for one more replica. If every choice raises the risk, then it should at
    /// least not make a zone fatal that is neither so now, nor in `was_fatal`.
    pub(super) fn safest_to_add(&self, nodes: NodeSet, replicas: NodeSet, size: usize, was_fatal: NodeSet) -> NodeSet {
        let free = nodes - replicas;
        let harmless = free - self.full(replicas, size);
        if harmless.is_empty() { free.prefer(self.fatal(replicas, size) | was_fatal) } else { harmless }
    }

    /// Those of `nodes` whose replica is the safest to drop: one in a fatal zone. The best of them leaves a zone that is not
    /// in `was_fatal`, and ceases to be fatal without it.
    pub(super) fn safest_to_drop(&self, nodes: NodeSet, replicas: NodeSet, size: usize, was_fatal: NodeSet) -> NodeSet {
        let fatal = self.fatal(replicas, size);
        let stays_fatal = self.holding_more_than(replicas, replicas_per_zone(size) + 1);
        nodes.prefer(fatal).prefer(fatal - stays_fatal - was_fatal)
    }

    /// Those of `nodes` that can take the replica of `giver`, without a higher risk and without another fatal zone.
    pub(super) fn safe_takers(&self, nodes: NodeSet, replicas: NodeSet, giver: usize) -> NodeSet {
        let size = replicas.len();
        let harmless = nodes - self.full(replicas.without(giver), size);

        // From one fatal zone to another, the risk stays the same.
        let fatal = self.fatal(replicas, size);
        if fatal.contains(giver) { harmless | (nodes & fatal) } else { harmless }
    }
}
