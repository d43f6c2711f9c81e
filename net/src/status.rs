//! The excerpts of a shard's status that releases export. `status_report.rs` has the whole of it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A replica on the node that was asked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct ReplicaView {
    /// Its group.
    pub group: u32,
    /// `follower`, `pre_candidate`, `candidate` or `leader`.
    pub role: String,
    /// Its term.
    pub term: u64,
    /// The leader, if known.
    pub leader: Option<u64>,
    /// When that leader became known, in microseconds of the node's clock.
    #[serde(default)]
    pub leader_since_us: Option<u64>,
    /// Whether it has applied what was committed before its start.
    pub serving: bool,
    /// Highest committed entry it knows.
    pub commit_index: u64,
    /// Highest applied entry.
    pub last_applied: u64,
    /// Last entry of its log.
    pub last_index: u64,
    /// Keys it holds.
    pub keys: u64,
    /// The voting members.
    pub voters: Vec<u64>,
    /// The non-voting members.
    pub learners: Vec<u64>,
    /// The last entry in its newest snapshot; 0 without one.
    pub snapshot_index: u64,
    /// On a leader: the replication progress of the other members.
    pub followers: Vec<FollowerView>,
}

/// A member's replication progress, as known to its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowerView {
    /// The node.
    pub node: u64,
    /// Highest entry known to be durable there.
    pub match_index: u64,
    /// Next entry to send.
    pub next_index: u64,
}

/// A group that has no replica on the node that was asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElsewhereView {
    /// The group.
    pub group: u32,
    /// Its leader.
    pub leader: u64,
    /// The leader's term.
    pub term: u64,
}

/// A node, as the node that was asked knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct NodeView {
    /// The node.
    pub node: u64,
    /// Whether the node has reported recently.
    pub alive: bool,
    /// Its release.
    pub release: String,
    /// Requests per second.
    pub requests_per_second: u64,
    /// The node's HTTP address; empty if it reported none.
    #[serde(default)]
    pub http_address: String,
    /// The node's gRPC address; empty if it reported none.
    #[serde(default)]
    pub grpc_address: String,
}

/// One line for each caveat, with the nodes that have it.
pub fn caveat_lines<'a>(caveats: impl IntoIterator<Item = (u64, &'a str)>) -> Vec<String> {
    let mut by_text: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (node, text) in caveats {
        by_text.entry(text).or_default().push(node.to_string());
    }
    let name = |nodes: &[String]| if nodes.len() == 1 { "node" } else { "nodes" };
    by_text.iter().map(|(text, nodes)| format!("{} {}: {text}", name(nodes), nodes.join(", "))).collect()
}
