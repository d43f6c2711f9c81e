//! The validation of a topology, and its errors.
//!
//! Invariants: a valid topology has exactly one encoding, which fits in `BYTES_MAX` even after any number of changes by
//! the controller. Every list is sorted and has no duplicates. Every placement names existing nodes.

use std::collections::BTreeSet;

use ringraft_net::slots::SLOTS;
use ringraft_net::wire::{ZONE_BYTES_MAX, is_zone};
use ringraft_raft::{GroupId, NodeId};

use super::{CONTROL_VOTERS, NodeRecord, Topology};
use crate::address::Address;

/// Highest id of a new node. JavaScript and others parse JSON numbers as floating point, and would round a higher id to
/// another node's id. Existing nodes with higher ids keep them.
pub const NODE_ID_MAX: u64 = (1 << 53) - 1;

/// Maximum number of nodes, including leaving ones.
pub const NODES_MAX: usize = 64;

/// The highest replication factor that an operator can choose, as for the setting.
pub const REPLICATION_FACTOR_MAX: u32 = 9;

/// Maximum number of groups: each needs at least one slot.
pub const GROUPS_MAX: usize = SLOTS as usize;

/// Maximum number of shards per node.
pub const SHARDS_MAX: u16 = 256;

/// Longest address: the longest host name, a colon and a port.
pub const ADDRESS_BYTES_MAX: usize = 255 + 1 + 5;

/// Maximum number of nodes ever removed from a cluster. Their ids are stored forever.
pub const REMOVED_MAX: usize = 4_096;

/// Longest text of a topology.
pub const BYTES_MAX: usize = 1 << 20;

/// The most groups that are paused at once. Their list fits into `HEAD_BYTES`.
pub(super) const PAUSED_MAX: usize = 32;

/// The highest valid epoch. Epochs grow by one, so a higher one cannot be genuine.
const EPOCH_MAX: u64 = 1 << 62;

/// Bytes of the longest number and its separator.
const NUMBER_BYTES: usize = 21;
/// Bound on the encoded bytes other than nodes, removed ids and placements.
const HEAD_BYTES: usize = 512;
/// Bound on the encoded bytes of one node, without its addresses.
const NODE_BYTES: usize = 160;

/// Why a topology is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TopologyError {
    /// The encoding exceeds the size limit.
    #[error(
        "the topology takes {bytes} bytes, at most {BYTES_MAX} are allowed: \
         use smaller ids, shorter addresses or fewer groups"
    )]
    TooLong {
        /// Its length, or the length that it could grow to.
        bytes: usize,
    },
    /// Not JSON, or not the fields of a topology.
    #[error("the topology cannot be read: {problem}")]
    Syntax {
        /// The parser's error.
        problem: String,
    },
    /// The format version is not supported.
    #[error("the topology has format {found}, this release reads format {known}: run a release that knows both")]
    Format {
        /// The version in the text.
        found: u32,
        /// The version that this release reads.
        known: u32,
    },
    /// A number or a list is out of its bounds.
    #[error("{what}: {found}, allowed are {min} to {max}")]
    Bound {
        /// The quantity that is out of bounds.
        what: String,
        /// Its value.
        found: u64,
        /// The lower bound.
        min: u64,
        /// The upper bound.
        max: u64,
    },
    /// Parts of the topology contradict each other.
    #[error("{0}")]
    Contradiction(String),
}

impl TopologyError {
    /// The same topology will never be accepted.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        false
    }
}

fn bound(what: impl Into<String>, found: u64, min: u64, max: u64) -> Result<(), TopologyError> {
    if (min..=max).contains(&found) {
        return Ok(());
    }
    Err(TopologyError::Bound { what: what.into(), found, min, max })
}

pub(super) fn demand(holds: bool, message: impl FnOnce() -> String) -> Result<(), TopologyError> {
    if holds { Ok(()) } else { Err(TopologyError::Contradiction(message())) }
}

fn is_ascending<T: PartialOrd>(values: &[T]) -> bool {
    values.windows(2).all(|pair| pair[0] < pair[1])
}

impl Topology {
    /// Checks everything.
    pub(super) fn validate(&self) -> Result<(), TopologyError> {
        self.validate_settings(self.placements.len())?;
        self.validate_nodes()?;
        self.validate_removed()?;
        self.next_shards.map_or(Ok(()), |shards| bound("shards", shards.into(), 1, SHARDS_MAX.into()))?;
        demand(self.zones.iter().all(|(node, zone)| self.node(*node).is_some() && is_zone(zone)), || {
            String::from("a zone has no valid name, or belongs to no node")
        })?;
        demand(is_ascending(&self.drained) && self.drained.iter().all(|node| self.node(*node).is_some()), || {
            String::from("the drained nodes are not ascending, or one of them does not exist")
        })?;
        bound("paused groups", self.paused.len() as u64, 0, PAUSED_MAX as u64)?;
        demand(is_ascending(&self.paused) && self.paused.iter().all(|group| group.0 < self.groups()), || {
            String::from("the paused groups are not ascending, or one of them does not exist")
        })?;
        for (group, replicas) in (0..).map(GroupId).zip(&self.placements) {
            self.validate_placement(group, replicas)?;
        }
        let bytes = self.bytes_at_most();
        if bytes > BYTES_MAX { Err(TopologyError::TooLong { bytes }) } else { Ok(()) }
    }

    /// Checks the numbers that are fixed when a cluster is made.
    pub(super) fn validate_settings(&self, groups: usize) -> Result<(), TopologyError> {
        bound("epoch", self.epoch, 1, EPOCH_MAX)?;
        bound("groups", groups as u64, 1, GROUPS_MAX as u64)?;
        bound("shards", self.shards.into(), 1, SHARDS_MAX.into())?;
        bound("replication factor", self.replication_factor.into(), 1, NODES_MAX as u64)
    }

    /// Checks each node, and that the nodes do not conflict.
    pub(super) fn validate_nodes(&self) -> Result<(), TopologyError> {
        bound("nodes", self.nodes.len() as u64, 1, NODES_MAX as u64)?;
        demand(is_ascending(&self.nodes.iter().map(|node| node.id).collect::<Vec<_>>()), || {
            String::from("two nodes have the same id, or the nodes are not in the order of their ids")
        })?;
        demand(self.placeable().next().is_some(), || String::from("every node is leaving: at least one must stay"))?;
        for node in &self.nodes {
            self.validate_node(node)?;
        }
        let mut seats = BTreeSet::new();
        let mut addresses = BTreeSet::new();
        // Skip leaving nodes: a replacement may take over their seat and addresses.
        for node in self.placeable() {
            demand(seats.insert(node.seat), || {
                format!("node {}: another node also has seat {}", node.id.0, node.seat)
            })?;
            for address in &node.addresses {
                demand(addresses.insert(address), || {
                    format!(
                        "node {}: `{address}` is named twice: every shard of every node has its own address",
                        node.id.0
                    )
                })?;
            }
        }
        Ok(())
    }

    fn validate_node(&self, node: &NodeRecord) -> Result<(), TopologyError> {
        demand(node.id != NodeId(0), || String::from("a node has id 0: ids start at 1"))?;
        demand(node.seat != 0, || format!("node {}: its seat is 0: seats start at 1", node.id.0))?;
        demand(node.addresses.len() == usize::from(self.shards), || {
            let (id, given, shards) = (node.id.0, node.addresses.len(), self.shards);
            format!("node {id}: {given} addresses, but every node of this cluster has {shards} shards, each with one")
        })?;
        for address in &node.addresses {
            let length = address.len() as u64;
            bound(format!("node {}: bytes of an address", node.id.0), length, 1, ADDRESS_BYTES_MAX as u64)?;
            let is_plain = address.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'"' && byte != b'\\');
            let is_one = is_plain && Address::read(address).is_ok_and(|read| read.of_shard(0) == *address);
            demand(is_one, || format!("node {}: {address:?} is not host:port", node.id.0))?;
        }
        Ok(())
    }

    fn validate_removed(&self) -> Result<(), TopologyError> {
        let leaving = self.nodes.iter().filter(|node| !node.is_placeable()).count();
        let removed = self.removed.len() + leaving;
        bound("nodes that were removed or are leaving", removed as u64, 0, REMOVED_MAX as u64)?;
        demand(is_ascending(&self.removed), || String::from("the removed ids are not ascending"))?;
        demand(self.removed.first() != Some(&0), || String::from("id 0 was removed: ids start at 1"))?;
        match self.nodes.iter().find(|node| self.removed.binary_search(&node.id.0).is_ok()) {
            Some(node) => Err(TopologyError::Contradiction(format!(
                "node {} is listed both as removed and as a member",
                node.id.0
            ))),
            None => Ok(()),
        }
    }

    fn validate_placement(&self, group: GroupId, replicas: &[NodeId]) -> Result<(), TopologyError> {
        bound(format!("group {}: replicas", group.0), replicas.len() as u64, 1, self.replicas_max() as u64)?;
        demand(is_ascending(replicas), || {
            format!("group {}: a replica is named twice, or they are not in the order of their ids", group.0)
        })?;
        match replicas.iter().find(|id| self.position_of(**id).is_none()) {
            Some(id) => Err(TopologyError::Contradiction(format!(
                "group {}: it has a replica on node {}, but there is no such node",
                group.0, id.0
            ))),
            None => Ok(()),
        }
    }

    /// After the factor was lowered, a group keeps the replicas of an earlier factor until it has moved.
    pub(super) fn replicas_max(&self) -> usize {
        self.replication_factor.max(REPLICATION_FACTOR_MAX) as usize
    }

    /// An upper bound on the length of the encoded topology, whatever the controller does with these nodes.
    fn bytes_at_most(&self) -> usize {
        let addresses = self.nodes.iter().flat_map(|node| &node.addresses).map(|address| address.len() + 3);
        let nodes = self.nodes.len() * NODE_BYTES + addresses.sum::<usize>();
        // Placements use only current ids, of which the last is the longest. Its formatted form starts with `n`, and
        // that extra byte stands for the comma in JSON.
        let last = self.nodes.last().map_or(NUMBER_BYTES, |node| node.id.to_string().len());
        let largest = self.largest_placement().max(self.replication_factor as usize);
        let replicas = self.nodes.len().min(largest.max(CONTROL_VOTERS));
        let zones = self.zones.len() * (NUMBER_BYTES + ZONE_BYTES_MAX + 5);
        HEAD_BYTES + nodes + zones + self.removed.len() * NUMBER_BYTES + self.placements.len() * (3 + replicas * last)
    }
}
