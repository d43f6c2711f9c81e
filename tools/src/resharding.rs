//! Asks the nodes for their status while they may have different numbers of shards.

pub use ringraft_engine::internal::Resharding;
use ringraft_net::wire::Topology;

use crate::status::{self, ClusterStatus};

/// Gives each node of `topology` the shards that it says it has: the node that showed it knew only its own number.
/// Returns whether anything has changed.
pub fn correct(topology: &mut Topology, status: &ClusterStatus) -> bool {
    let mut has_changed = false;
    for node in &mut topology.nodes {
        let told =
            status.shards.iter().find(|shard| shard.node == node.node).map(|shard| shard.report().shard_addresses);
        if let Some(own) = told.filter(|own| own.len() != node.addresses.len() && own.first() == node.addresses.first())
        {
            (node.addresses, has_changed) = (own, true);
        }
    }
    has_changed
}

/// Asks every shard of every node, and [`correct`]s the topology.
pub fn status(topology: &mut Topology) -> ClusterStatus {
    let ask = |topology: &Topology| {
        status::cluster(&topology.nodes.iter().flat_map(|node| node.addresses.clone()).collect::<Vec<_>>())
    };
    let first = ask(topology);
    if correct(topology, &first) { ask(topology) } else { first }
}
