//! Finds what the head of a backup says about its cluster.
//!
//! Invariant: a backup does not fail for lack of these facts, and never calls a cluster open without knowing that.

use ringraft_engine::config::ClusterId;
use ringraft_engine::snapshot::BackupHead;
use ringraft_net::tls::Mode;
use ringraft_net::wire::Topology;
use ringraft_tools::{credentials, status};

/// The head of a backup of `cluster` that began at `begun_s`. `endpoints` are the addresses that the user has given.
pub(super) fn describe(cluster: ClusterId, topology: &Topology, endpoints: &[String], begun_s: u64) -> BackupHead {
    let mut head = BackupHead {
        cluster_id: cluster.to_string(),
        groups: topology.groups,
        begun_s,
        release: env!("CARGO_PKG_VERSION").to_owned(),
        replication_factor: None,
        tls_required: None,
        part: None,
    };

    // The leader of group 0 comes first, because every change of the factor begins there.
    let leader = topology.leaders.first().copied().flatten();
    let of_leader =
        topology.nodes.iter().find(|node| Some(node.node) == leader).and_then(|node| node.addresses.first());
    let mut problem = String::new();
    for address in of_leader.into_iter().chain(endpoints) {
        match status::shard(address) {
            Ok(report) => {
                head.replication_factor = Some(report.replication_factor);
                head.tls_required = Some(report.tls == Mode::Require.name());
                return head;
            }
            Err(error) => problem = format!("{address}: {error:#}"),
        }
    }

    // The data matters more than its description. A command that speaks TLS takes the cluster for a secured one.
    eprintln!(
        "ringraft: warning: the backup does not record the replication factor, because no node shows it: {problem}"
    );
    head.tls_required = credentials::tls_of(endpoints).connector().map(|_| true);
    head
}
