//! Asks the nodes for their status while they may have different numbers of shards.

use ringraft_engine::internal::ClusterReport;
pub use ringraft_engine::internal::Resharding;
use ringraft_net::internal::ShardReport;
use ringraft_net::wire::Topology;

use crate::status::{self, ClusterStatus};

/// Gives each node of `topology` the shard addresses that the node itself reports, because the node that sent the topology
/// knew only its own number of shards. Returns whether anything has changed.
pub fn correct(topology: &mut Topology, reports: &[ShardReport]) -> bool {
    let mut has_changed = false;
    for node in &mut topology.nodes {
        let Some(report) = reports.iter().find(|report| report.node == node.node) else { continue };
        let own = &report.shard_addresses;
        if own.len() != node.addresses.len() && own.first() == node.addresses.first() {
            node.addresses.clone_from(own);
            has_changed = true;
        }
    }
    has_changed
}

/// Asks every shard of every node, and [`correct`]s the topology.
pub fn report(topology: &mut Topology) -> ClusterReport {
    let first = status::cluster_report(&addresses(topology));
    if correct(topology, &first.shards) { status::cluster_report(&addresses(topology)) } else { first }
}

/// Like [`report`], for a caller that needs a [`ClusterStatus`].
pub fn status(topology: &mut Topology) -> ClusterStatus {
    let first = status::cluster(&addresses(topology));
    let reports: Vec<ShardReport> = first.reports().collect();
    if correct(topology, &reports) { status::cluster(&addresses(topology)) } else { first }
}

fn addresses(topology: &Topology) -> Vec<String> {
    topology.nodes.iter().flat_map(|node| node.addresses.clone()).collect()
}
