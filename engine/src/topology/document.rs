//! The encoding of a topology: one JSON document.
//!
//! ```text
//! {"format":1,"epoch":1,"shards":1,"replication_factor":3,
//!  "nodes":[{"id":1,"seat":1,"addresses":["a:7000"],"instance":0,"state":"active"}],
//!  "removed":[],
//!  "placements":[[1],[1]]}                              the replicas of group 0, of group 1, ...; in one line
//! ```
//!
//! That is format 1. A topology with `"next_shards":2` or `"zones":{"1":"rack-a"}` at its end has format 2, which only
//! nodes of protocol 8 read. One in which a group has more replicas than the factor has format 3, which needs
//! protocol 11. One with `"drained":[2]` or `"paused":[7]` at its end, or with more than five voters of group 0, has
//! format 4.
//!
//! Invariants: the encoding is canonical, as compare-and-set requires. A decoded topology is valid. Unknown fields are
//! refused rather than ignored, because the next change would lose them.

use std::collections::BTreeMap;

use ringraft_raft::{GroupId, NodeId};
use serde::{Deserialize, Serialize};

use super::{BYTES_MAX, CONTROL_GROUP, CONTROL_VOTERS, NodeRecord, NodeState, Topology, TopologyError};

/// The highest format of a topology.
pub const FORMAT_MAX: u32 = 4;

/// The first protocol version whose nodes read format 4.
pub(crate) const FORMAT_4_SINCE: u16 = 12;

/// The format version, which is parsed before the rest.
#[derive(Deserialize)]
struct Head {
    format: u32,
}

/// The only part of the topology that groups other than group 0 store: `{"epoch":7}`.
#[derive(Deserialize)]
struct EpochOnly {
    epoch: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    format: u32,
    epoch: u64,
    shards: u16,
    replication_factor: u32,
    nodes: Vec<NodeDocument>,
    removed: Vec<u64>,
    placements: Vec<Vec<u64>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    next_shards: Option<u16>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    zones: BTreeMap<u64, String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    drained: Vec<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    paused: Vec<u32>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct NodeDocument {
    id: u64,
    seat: u64,
    addresses: Vec<String>,
    instance: u64,
    state: StateDocument,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum StateDocument {
    Joining,
    Active,
    Leaving,
}

impl Topology {
    /// Encodes a reference to the topology of this epoch.
    #[must_use]
    pub(crate) fn mention(epoch: u64) -> Vec<u8> {
        format!(r#"{{"epoch":{epoch}}}"#).into_bytes()
    }

    /// The epoch in an encoded topology or reference. Unreadable text was written by a newer release, so it counts as
    /// newer than any epoch.
    #[must_use]
    pub(crate) fn mentioned(text: &[u8]) -> u64 {
        serde_json::from_slice(text).map_or(u64::MAX, |EpochOnly { epoch }| epoch)
    }

    /// The lowest format that can hold this topology.
    pub(crate) fn format(&self) -> u32 {
        if !self.drained.is_empty() || !self.paused.is_empty() || self.replicas(CONTROL_GROUP).len() > CONTROL_VOTERS {
            return 4;
        }
        if self.largest_placement() > self.replication_factor as usize {
            return 3;
        }
        if self.next_shards.is_none() && self.zones.is_empty() { 1 } else { 2 }
    }

    /// Encodes the topology.
    ///
    /// # Panics
    /// Never: numbers, lists and strings always serialize.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let placements = self.placements.iter().map(|replicas| replicas.iter().map(|id| id.0).collect());
        let document = Document {
            format: self.format(),
            epoch: self.epoch,
            shards: self.shards,
            replication_factor: self.replication_factor,
            nodes: self.nodes.iter().map(NodeDocument::of).collect(),
            removed: self.removed.clone(),
            placements: placements.collect(),
            next_shards: self.next_shards,
            zones: self.zones.iter().map(|(node, zone)| (node.0, zone.clone())).collect(),
            drained: self.drained.iter().map(|node| node.0).collect(),
            paused: self.paused.iter().map(|group| group.0).collect(),
        };
        serde_json::to_vec(&document).expect("numbers, lists and strings are always JSON")
    }

    /// Decodes a topology.
    ///
    /// # Errors
    /// The text is malformed, has another format version, or describes an invalid topology.
    pub fn decode(bytes: &[u8]) -> Result<Self, TopologyError> {
        if bytes.len() > BYTES_MAX {
            return Err(TopologyError::TooLong { bytes: bytes.len() });
        }
        let syntax = |error: serde_json::Error| TopologyError::Syntax { problem: error.to_string() };
        let head: Head = serde_json::from_slice(bytes).map_err(syntax)?;
        if !(1..=FORMAT_MAX).contains(&head.format) {
            return Err(TopologyError::Format { found: head.format, known: FORMAT_MAX });
        }
        let document: Document = serde_json::from_slice(bytes).map_err(syntax)?;
        let placements = document.placements.into_iter().map(|replicas| replicas.into_iter().map(NodeId).collect());
        let topology = Self {
            epoch: document.epoch,
            shards: document.shards,
            replication_factor: document.replication_factor,
            nodes: document.nodes.into_iter().map(NodeDocument::into_record).collect(),
            removed: document.removed,
            placements: placements.collect(),
            next_shards: document.next_shards,
            zones: document.zones.into_iter().map(|(node, zone)| (NodeId(node), zone)).collect(),
            drained: document.drained.into_iter().map(NodeId).collect(),
            paused: document.paused.into_iter().map(GroupId).collect(),
        };
        topology.validate()?;
        if topology.format() != head.format {
            return Err(TopologyError::Syntax { problem: format!("its fields do not match format {}", head.format) });
        }
        Ok(topology)
    }
}

impl NodeDocument {
    fn of(node: &NodeRecord) -> Self {
        let state = match node.state {
            NodeState::Joining => StateDocument::Joining,
            NodeState::Active => StateDocument::Active,
            NodeState::Leaving => StateDocument::Leaving,
        };
        let addresses = node.addresses.clone();
        Self { id: node.id.0, seat: node.seat, addresses, instance: node.instance, state }
    }

    fn into_record(self) -> NodeRecord {
        let state = match self.state {
            StateDocument::Joining => NodeState::Joining,
            StateDocument::Active => NodeState::Active,
            StateDocument::Leaving => NodeState::Leaving,
        };
        let Self { id, seat, addresses, instance, .. } = self;
        NodeRecord { id: NodeId(id), seat, addresses, instance, state }
    }
}
