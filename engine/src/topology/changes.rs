//! Topology changes that an operator or a joining node can request: add, remove and replace nodes.
//!
//! Invariants: each change is a pure function from a topology to the next one. It returns `None` if the change is
//! already in effect, so requests can be retried. A removed id is never reused. A node with a different data directory
//! is never accepted as the same node, because it has forgotten its votes.
//!
//! ```text
//!            add                 controller: has caught up          remove, replace              controller: holds nothing
//!   (new) ─────────> Joining ───────────────────────────> Active ──────────────────> Leaving ────────────────────> removed
//!                       └──────────────────────── remove, replace ───────────────────────^
//! ```
//!
//! `keep` takes a removal back. Groups are moved by the controller, which gives those of a replaced node to the new one.
//! Removing the new one while it is joining takes the replacement back: the old one is active again, with its groups.
//!
//! A *seat* is a node's identity on the hash ring, which decides its groups. An *instance* identifies its data
//! directory.

use ringraft_raft::NodeId;

use super::{NODE_ID_MAX, NodeRecord, NodeState, Topology, TopologyError};

/// Why a change is refused, and what to do instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// The id was used by a node that is gone.
    #[error(
        "node {id} was removed and ids are never reused: give the node an empty data directory and an id that was \
         never used"
    )]
    Removed {
        /// The id.
        id: u64,
    },
    /// A new node's id is so high that some JSON parsers would round it.
    #[error("node {id}: ids of new nodes are at most {NODE_ID_MAX}, since programs that read JSON round higher ones")]
    TooHigh {
        /// The id.
        id: u64,
    },
    /// The node is on its way out.
    #[error(
        "node {id} is leaving the cluster: keep it with `ringraft node remove {id} --undo`, or wait until it is removed, \
         then add it as a new node with a new id"
    )]
    Leaving {
        /// The id.
        id: u64,
    },
    /// The removal of the node has ended.
    #[error("the removal of node {id} is complete, and cannot be taken back: let its machine join as a new node")]
    Gone {
        /// The id.
        id: u64,
    },
    /// The node is leaving because another one takes its place.
    #[error("node {id} is being replaced by node {new}: to keep it, remove node {new} while that is still joining")]
    Replaced {
        /// The id.
        id: u64,
        /// The node that takes its place.
        new: u64,
    },
    /// The id belongs to a node with another data directory.
    #[error(
        "node {id} is a member with another data directory: its disk was wiped, or another process uses its id; \
         bring back its data, or replace it by a node with a new id"
    )]
    OtherInstance {
        /// The id.
        id: u64,
    },
    /// The id belongs to a node at other addresses, and no instance proves that this is the same node.
    #[error(
        "node {id} is a member at {known}: to move it, use `ringraft node move`; to add another node, give it an id of its own"
    )]
    OtherAddresses {
        /// The id.
        id: u64,
        /// The address of its first shard.
        known: String,
    },
    /// There is no such node.
    #[error("there is no node {id}: the nodes are {known}")]
    Unknown {
        /// The id.
        id: u64,
        /// The existing nodes.
        known: String,
    },
    /// No node would remain.
    #[error("node {id} is the last one that is not leaving: add another node first, and remove this one then")]
    LastNode {
        /// The id.
        id: u64,
    },
    /// An existing member cannot replace another node.
    #[error("node {id} is already in the cluster: replace node {old} by a new node, or remove it")]
    NotNew {
        /// The node that was to take over.
        id: u64,
        /// The node that was to be replaced.
        old: u64,
    },
    /// The resulting topology would be invalid.
    #[error(transparent)]
    Invalid(#[from] TopologyError),
}

impl ChangeError {
    /// Whether the same request may be granted later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::LastNode { .. })
    }
}

impl Topology {
    /// Adds a node, or updates the addresses and instance of an existing one. An `instance` of 0 means unknown.
    ///
    /// # Errors
    /// The id is or was used by another node, or the node cannot be part of this cluster.
    pub fn add(&self, id: NodeId, addresses: &[String], instance: u64) -> Result<Option<Self>, ChangeError> {
        self.refuse_removed(id)?;
        let mut next = self.clone();
        match self.position_of(id) {
            Some(position) => next.nodes[position] = self.nodes[position].presented(addresses, instance)?,
            None => next.insert(id, id.0, addresses, instance)?,
        }
        self.changed(next)
    }

    /// Marks a node as leaving. It stays a member until its groups have moved. If it is still joining in place of
    /// another node, that node stays.
    ///
    /// # Errors
    /// There is no such node, or no node would remain.
    pub fn remove(&self, id: NodeId) -> Result<Option<Self>, ChangeError> {
        if self.removed.binary_search(&id.0).is_ok() {
            return Ok(None);
        }
        let position = self.known_position(id)?;
        let mut next = self.clone();
        next.nodes[position].state = NodeState::Leaving;
        if let Some(former) = self.replaced_by(&self.nodes[position]) {
            next.nodes[former].state = NodeState::Active;
            next.hand_over(id, self.nodes[former].id);
        }
        if next.placeable().next().is_none() {
            return Err(ChangeError::LastNode { id: id.0 });
        }
        self.changed(next)
    }

    /// Takes back the removal of a node.
    ///
    /// # Errors
    /// There is no such node, its removal is complete, or another node replaces it.
    pub fn keep(&self, id: NodeId) -> Result<Option<Self>, ChangeError> {
        if self.removed.binary_search(&id.0).is_ok() {
            return Err(ChangeError::Gone { id: id.0 });
        }
        let position = self.known_position(id)?;
        let node = &self.nodes[position];
        if node.is_placeable() {
            return Ok(None);
        }
        if let Some(new) = self.placeable().find(|new| new.seat == node.seat) {
            return Err(ChangeError::Replaced { id: id.0, new: new.id.0 });
        }

        let mut next = self.clone();
        next.nodes[position].state = NodeState::Active;
        self.changed(next)
    }

    /// The position of the node whose seat a joining node takes over, while that node is still there. If the seat was
    /// handed on several times, it is the one with the lowest id.
    pub(super) fn replaced_by(&self, new: &NodeRecord) -> Option<usize> {
        if new.state != NodeState::Joining {
            return None;
        }
        let is_former = |node: &NodeRecord| node.seat == new.seat && node.state == NodeState::Leaving;
        self.nodes.iter().position(is_former)
    }

    /// Gives the placements of one node to another.
    fn hand_over(&mut self, from: NodeId, to: NodeId) {
        for replicas in
            self.placements.iter_mut().filter(|replicas| replicas.contains(&from) && !replicas.contains(&to))
        {
            replicas.retain(|replica| *replica != from);
            replicas.push(to);
            replicas.sort_unstable();
        }
    }

    /// Replaces `old` with a new node, which takes over its seat. `old` is marked as leaving.
    ///
    /// # Errors
    /// There is no node `old`, or the replacement is not new.
    pub fn replace(
        &self,
        old: NodeId,
        id: NodeId,
        addresses: &[String],
        instance: u64,
    ) -> Result<Option<Self>, ChangeError> {
        self.refuse_removed(id)?;
        if let Some(node) = self.node(id) {
            return self.replaced_before(old, node, addresses, instance);
        }
        let position = self.known_position(old)?;
        let mut next = self.clone();
        let former = &mut next.nodes[position];
        // Pass on the seat even if the node was already leaving: it may still hold its groups.
        former.state = NodeState::Leaving;
        let seat = former.seat;
        let seat = if self.placeable().any(|node| node.seat == seat && node.id != old) { id.0 } else { seat };
        next.insert(id, seat, addresses, instance)?;
        self.changed(next)
    }

    /// Handles a repeated replace request. It succeeds if `old` is leaving or removed, and the new node is the same.
    fn replaced_before(
        &self,
        old: NodeId,
        node: &NodeRecord,
        addresses: &[String],
        instance: u64,
    ) -> Result<Option<Self>, ChangeError> {
        if self.removed.binary_search(&old.0).is_err() {
            let former = &self.nodes[self.known_position(old)?];
            if former.is_placeable() {
                return Err(ChangeError::NotNew { id: node.id.0, old: old.0 });
            }
        }
        self.add(node.id, addresses, instance)
    }

    /// Records which nodes are drained. `None` if nothing changes.
    pub(crate) fn with_drained(&self, drained: &[NodeId]) -> Result<Option<Self>, ChangeError> {
        self.changed(Self { drained: self.ids_of(self.set_of(drained)), ..self.clone() })
    }

    fn insert(&mut self, id: NodeId, seat: u64, addresses: &[String], instance: u64) -> Result<(), ChangeError> {
        if id.0 > NODE_ID_MAX {
            return Err(ChangeError::TooHigh { id: id.0 });
        }
        let record = NodeRecord { id, seat, addresses: addresses.to_vec(), instance, state: NodeState::Joining };
        let position = self.nodes.partition_point(|node| node.id < id);
        self.nodes.insert(position, record);
        Ok(())
    }

    fn refuse_removed(&self, id: NodeId) -> Result<(), ChangeError> {
        match self.removed.binary_search(&id.0) {
            Ok(_) => Err(ChangeError::Removed { id: id.0 }),
            Err(_) => Ok(()),
        }
    }

    fn known_position(&self, id: NodeId) -> Result<usize, ChangeError> {
        self.position_of(id).ok_or_else(|| {
            let known: Vec<String> = self.nodes.iter().map(|node| node.id.0.to_string()).collect();
            ChangeError::Unknown { id: id.0, known: known.join(", ") }
        })
    }

    /// Validates `next` and gives it the next epoch; `None` if it equals this topology.
    pub(super) fn changed(&self, mut next: Self) -> Result<Option<Self>, ChangeError> {
        if next == *self {
            return Ok(None);
        }
        if let Some(shards) = self.next_shards
            && next.next_shards.is_some()
        {
            return Err(ChangeError::Invalid(TopologyError::Contradiction(format!(
                "the cluster is changing to {shards} shard(s), and allows no other change until all nodes have restarted. If \
                 one never will, or to take the change back, run `ringraft node shards --end`"
            ))));
        }
        next.epoch = self.epoch + 1;
        next.validate()?;
        Ok(Some(next))
    }
}

impl NodeRecord {
    /// The updated record when a node asks to be added under this existing id. Fails if it may be a different node.
    fn presented(&self, addresses: &[String], instance: u64) -> Result<Self, ChangeError> {
        let id = self.id.0;
        let is_proven = instance != 0 && instance == self.instance;
        if self.state == NodeState::Leaving && !is_proven {
            return Err(ChangeError::Leaving { id });
        }
        if instance != 0 && self.instance != 0 && instance != self.instance {
            return Err(ChangeError::OtherInstance { id });
        }
        if !is_proven && addresses != self.addresses {
            let known = self.addresses.first().cloned().unwrap_or_default();
            return Err(ChangeError::OtherAddresses { id, known });
        }
        let instance = instance.max(self.instance);
        Ok(Self { addresses: addresses.to_vec(), instance, ..self.clone() })
    }
}
