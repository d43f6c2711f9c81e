//! Asks the nodes for their status while they may have different numbers of shards.

use ringraft_engine::cluster_health::ClusterReport;
pub use ringraft_engine::cluster_health::Resharding;
use ringraft_net::status_report::ShardReport;
use ringraft_net::wire::Topology;

use crate::status;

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
    let first = status::cluster(&addresses(topology));
    if correct(topology, &first.shards) { status::cluster(&addresses(topology)) } else { first }
}

fn addresses(topology: &Topology) -> Vec<String> {
    topology.nodes.iter().flat_map(|node| node.addresses.clone()).collect()
}
