//! A node that its peers refuse is not reported as serving.
//!
//! `tools/tests/upgrade.sh` rolls a cluster from the newest release to this build.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use crate::backup::fails;
use crate::harness::{TestCluster, shape};

#[test]
fn cluster_start_fails_if_all_peers_refuse_a_node() {
    let mut cluster = TestCluster::start(&shape(3));
    // Node 3 finds node 2 where it looks for node 1, and the other way round.
    let [one, two] = [1, 2].map(|node| cluster.address(node));
    let [named_one, named_two] = [&one, &two].map(|address| address.replace("127.0.0.1", "localhost"));
    cluster.kill(3).unwrap();
    cluster.add_arguments(3, &[&format!("--moved={one}={named_two},{two}={named_one}")]).unwrap();
    cluster.start().unwrap();
    cluster.serve();
    let directory = cluster.node_directory(3).join("..").display().to_string();
    let (code, said) = fails(&["cluster", "start", "--dir", &directory, "--patience-seconds=5"]);
    assert!(code == 1 && said.contains("node 3 runs, but no other node has accepted it"), "{code} {said}");
    assert!(said.contains("the other side wants node"), "{said}");
}
