//! The status of a shard, as clients and the metrics get it.

use ringraft_net::status_report::ShardReport;
use serde_json::json;

use crate::cluster::{Cluster, settings_of};

fn running_cluster() -> Cluster {
    let mut cluster = Cluster::of((1..=4).map(|node| settings_of(node, 4, 4)));
    cluster.leader(0);
    cluster.tick(100);
    cluster
}

#[test]
fn a_client_reads_every_value_of_the_status() {
    for node in &running_cluster().nodes {
        let read = ShardReport::parse(&node.shard.status_json()).unwrap();
        assert!(!read.groups.is_empty());
        assert_eq!(json!(read), json!(node.shard.status()));
    }
}

#[test]
fn the_metrics_have_the_values_of_the_status() {
    for node in &running_cluster().nodes {
        let status = node.shard.status();
        let sample = node.shard.sample(&Default::default());

        let sampled = ShardReport {
            groups: sample.groups.into_iter().map(|group| group.status).collect(),
            nodes: status.nodes.clone(),
            elsewhere: status.elsewhere.clone(),
            ..sample.status
        };
        assert_eq!(json!(sampled), json!(status));
    }
}
