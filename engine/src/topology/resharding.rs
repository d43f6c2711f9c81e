//! A change of the number of shards, as the topology records it.
//!
//! ```text
//!   shards 1            operator      shards 1, next 2    a node restarts    shards 2, next 2    all have     shards 2
//!   epoch 7        ───────────────>   epoch 8           ─────────────────>   epoch 8           ────────────>  epoch 9
//! ```
//! Nodes with different numbers refuse each other, which to Raft is a partition. Each side reads the same log of group 0.
//! Invariants:
//! - A node sees every topology with its own number of shards, and with the number that the cluster wants as `next_shards`.
//! - While `next_shards` is set, nodes, zones and placements stay as they are.

use super::valid::demand;
use super::{ChangeError, NodeState, Topology, TopologyError};
use crate::address::Address;

impl Topology {
    /// The number of shards that the cluster is changing to, if it is.
    #[must_use]
    pub fn next_shards(&self) -> Option<u16> {
        self.next_shards
    }

    /// The number of shards that every node should have.
    #[must_use]
    pub fn wanted_shards(&self) -> u16 {
        self.next_shards.unwrap_or(self.shards)
    }

    /// This topology as a node with this number of shards sees it. Shard `s` that is new listens at the first port plus `s`.
    ///
    /// # Errors
    /// There are not enough ports, or they would overlap another node's ports.
    pub fn with_shards(mut self, shards: u16) -> Result<Self, TopologyError> {
        if shards == self.shards {
            return Ok(self);
        }
        self.next_shards.get_or_insert(self.shards);
        for node in &mut self.nodes {
            let first = Address::read(&node.addresses[0]).map_err(TopologyError::Contradiction)?;
            node.addresses.truncate(shards.into());
            node.addresses.extend((self.shards..shards).map(|shard| first.of_shard(shard)));
        }
        self.shards = shards;
        self.validate().map(|()| self)
    }

    /// Begins the change to another number of shards. `None` if the cluster has that number, or is changing to it.
    pub(crate) fn begin_resharding(&self, shards: u16) -> Result<Option<Self>, ChangeError> {
        if shards == self.wanted_shards() {
            return Ok(None);
        }
        let next = self.changed(Self { next_shards: Some(shards), ..self.clone() })?;
        demand(u32::from(shards) <= self.groups(), || {
            let groups = self.groups();
            format!(
                "this cluster has {groups} group(s), and a shard needs at least one: use at most {groups} shard(s). Only a \
                 backup and a restore give a cluster more groups"
            )
        })?;
        demand(self.nodes.iter().all(|node| node.state == NodeState::Active), || {
            String::from("a node is joining or leaving: wait until `ringraft wait --healthy` succeeds")
        })?;
        self.clone().with_shards(shards).map_err(|error| {
            let remedy = "move that node to other ports first (`ringraft node move`)";
            TopologyError::Contradiction(format!("the addresses do not allow {shards} shards: {error}; {remedy}"))
        })?;
        Ok(next)
    }

    /// Ends a change. The cluster keeps the number of shards that this node runs with.
    pub(crate) fn end_resharding(&self) -> Result<Option<Self>, ChangeError> {
        self.changed(Self { next_shards: None, ..self.clone() })
    }
}
