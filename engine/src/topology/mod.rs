//! The topology: which nodes a cluster has, where each group's replicas should be, and how both change.
//!
//! Group 0 stores it as the value of one key, so that replication delivers it to every node.
//!
//! ```text
//!   operator ── add, remove, replace ──┐
//!                                      v                                   reports of the groups, live nodes
//!   initial ──────────────────────> Topology (epoch n) <── compare-and-set ── controller: plan ──> leader transfers
//!                                      │
//!                                      └─> each group's leader drives its membership to `replicas(group)`
//! ```
//!
//! Invariants:
//! - A `Topology` is valid (`valid.rs`), because only this module creates one.
//! - It has exactly one encoding, and every change raises the epoch by one.
//! - The same input gives the same output on every node and in every release. There is no clock, no randomness and no
//!   map with random order here.
//!
//! This module proposes nothing, and only `file.rs` does I/O. It knows a group's actual members only from reports.
//! Slots never move between groups: `slots::group_of_key` and the number of groups determine the mapping.

mod absences;
mod at_rest;
mod bundles;
mod changes;
mod check;
mod controller;
mod document;
mod even;
mod factor;
pub mod file;
mod layout;
mod leaders;
mod mean_load;
mod moves;
mod node_set;
mod planner;
mod reports;
mod resharding;
mod ring;
mod room;
mod rules_of_placement;
mod transfers;
mod valid;
mod zones;

pub(crate) use absences::{Absences, Observation};
pub use changes::ChangeError;
pub(crate) use check::check_change;
pub use controller::{ControllerPlan, PlanBounds, plan};
pub(crate) use controller::{outlook, plan_around, unrest};
pub(crate) use document::FORMAT_4_SINCE;
pub use document::FORMAT_MAX;
pub(crate) use reports::LeaderRules;
pub use reports::{GroupReport, LiveNode};
use ring::Ring;
pub use rules_of_placement::Placement;
pub(crate) use rules_of_placement::{Outlook, PlacementRules};
pub(crate) use transfers::Balance;
pub use transfers::PlannedTransfer;
pub use valid::{
    ADDRESS_BYTES_MAX, BYTES_MAX, GROUPS_MAX, NODE_ID_MAX, NODES_MAX, REMOVED_MAX, REPLICATION_FACTOR_MAX, SHARDS_MAX,
    TopologyError,
};

use std::collections::BTreeMap;

use ringraft_raft::{GroupId, Membership, NodeId};

/// The group that keeps the topology. Every node is a member of it.
pub const CONTROL_GROUP: GroupId = GroupId(0);

/// The number of voters in group 0, unless the replication factor is higher. All other nodes are its learners.
pub const CONTROL_VOTERS: usize = 5;

/// Epoch of the topology that a cluster is made with.
pub const FIRST_EPOCH: u64 = 1;

/// The lifecycle state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// The node is getting its first data. Groups are placed on it already.
    Joining,
    /// The node has caught up once.
    Active,
    /// The node hands its data over, and is then removed. Nothing is placed on it any more.
    Leaving,
}

/// One node of the topology.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRecord {
    /// Its id, never used again once it was removed.
    pub id: NodeId,
    /// Its seat on the ring: its own id, or the seat of the node it replaced, so that it takes over the same groups.
    pub seat: u64,
    /// `host:port` of each shard, in order.
    pub addresses: Vec<String>,
    /// Identity of its data directory; 0: not known yet.
    pub instance: u64,
    /// Its lifecycle state.
    pub state: NodeState,
}

impl NodeRecord {
    /// Whether groups are placed on it.
    #[must_use]
    pub fn is_placeable(&self) -> bool {
        self.state != NodeState::Leaving
    }
}

/// The nodes of a cluster and the target placement of each group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    epoch: u64,
    shards: u16,
    replication_factor: u32,
    /// Sorted by id.
    nodes: Vec<NodeRecord>,
    /// Sorted.
    removed: Vec<u64>,
    /// The sorted replicas of each group. For group 0, only the voters.
    placements: Vec<Vec<NodeId>>,
    /// The number of shards that the nodes are changing to; see `resharding.rs`.
    next_shards: Option<u16>,
    /// The zones of the nodes that have one; see `zones.rs`.
    zones: BTreeMap<NodeId, String>,
    /// The nodes that have last reported that they are drained, sorted. A node that is down cannot say so itself.
    drained: Vec<NodeId>,
    /// The groups that must keep their present members, sorted. Their moves may be taken back; see `moves.rs`.
    paused: Vec<GroupId>,
}

impl Topology {
    /// The initial members of each group, for a cluster that is created with this topology.
    #[must_use]
    pub fn memberships(&self) -> Vec<Membership> {
        let members = |group| Membership::with(self.replicas(group).to_vec(), Vec::new(), self.learners(group));
        (0..self.groups()).map(GroupId).map(members).collect()
    }

    /// The topology of a new cluster. `nodes` gives each node's id and shard addresses, in any order.
    ///
    /// # Errors
    /// A node is invalid, or a number is out of bounds.
    pub fn initial(
        nodes: impl IntoIterator<Item = (NodeId, Vec<String>)>,
        groups: u32,
        shards: u16,
        replication_factor: u32,
    ) -> Result<Self, TopologyError> {
        let record = |(id, addresses): (NodeId, _)| {
            let state = NodeState::Active;
            NodeRecord { id, seat: id.0, addresses, instance: 0, state }
        };
        let mut nodes: Vec<NodeRecord> = nodes.into_iter().map(record).collect();
        nodes.sort_by_key(|node| node.id);
        let mut topology = Self {
            epoch: FIRST_EPOCH,
            shards,
            replication_factor,
            nodes,
            removed: Vec::new(),
            placements: Vec::new(),
            next_shards: None,
            zones: BTreeMap::new(),
            drained: Vec::new(),
            paused: Vec::new(),
        };
        topology.validate_settings(groups as usize)?;
        topology.validate_nodes()?;

        // Founders of every release must compute the same members. So group 0 gets further voters only by a move.
        topology.placements = topology.placements_of_ring(groups, CONTROL_VOTERS);
        topology.validate()?;
        Ok(topology)
    }

    /// Grows by one with every change.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Groups of the cluster.
    #[must_use]
    pub fn groups(&self) -> u32 {
        // Bounded by GROUPS_MAX.
        self.placements.len() as u32
    }

    /// Shards of every node.
    #[must_use]
    pub fn shards(&self) -> u16 {
        self.shards
    }

    /// Replicas a group has when there are enough nodes.
    #[must_use]
    pub fn replication_factor(&self) -> u32 {
        self.replication_factor
    }

    /// The voters that a group has when there are enough nodes. Group 0 has no fewer than any other, or it would be the
    /// first to stop.
    #[must_use]
    pub fn voters_max(&self, group: GroupId) -> usize {
        let factor = self.replication_factor as usize;
        if group == CONTROL_GROUP { factor.max(CONTROL_VOTERS) } else { factor }
    }

    /// Whether the node has last reported that it is drained.
    #[must_use]
    pub fn is_drained(&self, node: NodeId) -> bool {
        self.drained.contains(&node)
    }

    /// Whether the group must keep its present members, whatever its target is.
    #[must_use]
    pub fn is_paused(&self, group: GroupId) -> bool {
        self.paused.contains(&group)
    }

    /// The nodes, sorted by id.
    #[must_use]
    pub fn nodes(&self) -> &[NodeRecord] {
        &self.nodes
    }

    /// The node of this id.
    #[must_use]
    pub fn node(&self, id: NodeId) -> Option<&NodeRecord> {
        self.position_of(id).map(|position| &self.nodes[position])
    }

    /// The ids of removed nodes, sorted. They are never reused.
    #[must_use]
    pub fn removed(&self) -> &[u64] {
        &self.removed
    }

    /// The target voters of a group, sorted. The learners of group 0 are not included.
    ///
    /// # Panics
    /// If there is no such group.
    #[must_use]
    pub fn replicas(&self, group: GroupId) -> &[NodeId] {
        &self.placements[group.0 as usize]
    }

    /// The permanent learners of a group, sorted: all non-voters for group 0, and none for other groups.
    #[must_use]
    pub fn learners(&self, group: GroupId) -> Vec<NodeId> {
        if group != CONTROL_GROUP {
            return Vec::new();
        }
        let voters = self.replicas(group);
        self.nodes.iter().map(|node| node.id).filter(|id| voters.binary_search(id).is_err()).collect()
    }

    /// For each group the node that should lead it, so that every node leads as many as the others.
    #[must_use]
    pub fn preferred_leaders(&self) -> Vec<NodeId> {
        leaders::preferred(&self.placements)
    }

    /// The position of a node in the order in which a shard prefers its leaders. Each shard begins with another node.
    pub(crate) fn rank(&self, shard: u16, node: NodeId) -> usize {
        let count = self.nodes.len();
        let position = self.position_of(node).unwrap_or(0);
        (position + count - usize::from(shard) % count) % count
    }

    fn position_of(&self, id: NodeId) -> Option<usize> {
        self.nodes.binary_search_by_key(&id, |node| node.id).ok()
    }

    fn placeable(&self) -> impl Iterator<Item = &NodeRecord> {
        self.nodes.iter().filter(|node| node.is_placeable())
    }

    /// The hash ring's placement of each group on the nodes that are not leaving.
    fn placements_of_ring(&self, groups: u32, control_voters: usize) -> Vec<Vec<NodeId>> {
        let mut seats: Vec<(u64, NodeId)> = self.placeable().map(|node| (node.seat, node.id)).collect();
        seats.sort_unstable();
        let ring = Ring::new(seats.iter().map(|(seat, _)| *seat));
        let in_nodes = |positions: Vec<usize>| {
            let mut replicas: Vec<NodeId> = positions.into_iter().map(|position| seats[position].1).collect();
            replicas.sort_unstable();
            replicas
        };
        let control = ring.first(CONTROL_GROUP, control_voters);
        let data = ring.place(groups, self.replication_factor as usize);
        std::iter::once(control).chain(data).map(in_nodes).collect()
    }
}

#[cfg(test)]
mod tests;
