//! Machines die while nobody acts, and an operator then makes mistakes. The cluster survives what its nodes allow.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::atomic::AtomicBool;
use std::thread;

use ringraft_raft::NodeId;
use ringraft_tools::admin::TopologyPoller;
use ringraft_tools::status;

use crate::harness::{START_TIMEOUT, TestCluster, eventually};
use crate::repair::run;
use crate::replicas::{Done, even_shape, verify_until};

/// Runs a command against these nodes, checks its exit code, and returns its output.
#[track_caller]
fn says(cluster: &TestCluster, nodes: &[u64], code: i32, words: &[&str]) -> String {
    let (found, output) = run(cluster, nodes, words);
    assert_eq!(found, Some(code), "{words:?}: {output}");
    output
}

/// Waits until `status` prints `text`, and returns all that it has printed.
#[track_caller]
fn await_status(cluster: &TestCluster, nodes: &[u64], text: &str) -> String {
    let status = || run(cluster, nodes, &["status", "--short"]).1;
    let found = eventually(8 * START_TIMEOUT, || Some(status()).filter(|output| output.contains(text)));
    found.unwrap_or_else(|| panic!("no `{text}` in {}", status()))
}

#[test]
fn seven_nodes_lose_four_without_an_operator_and_without_a_failed_operation() {
    let mut shape = even_shape(7);
    shape.node_arguments.push(String::from("--rebuild-after-ms=2000"));
    let mut cluster = TestCluster::start_alone(&shape);
    let last = [5, 6, 7];
    says(&cluster, &last, 0, &["wait", "--settled", "--timeout-ms=100000"]);

    let endpoints = cluster.file().endpoints().join(",");
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| verify_until(&endpoints, &is_done));
        let _done = Done(&is_done);

        for node in 1..=4 {
            cluster.kill(node).unwrap();
            await_status(&cluster, &last, &format!("run `ringraft node remove {node}`"));
        }
    });
    await_status(&cluster, &last, "1 further node may fail");
}

#[test]
fn no_mistake_takes_a_copy_away_and_status_names_the_way_out() {
    let mut cluster = TestCluster::start(&even_shape(3));
    assert!(says(&cluster, &[1, 2], 1, &["node", "remove", "3"]).contains("ringraft cluster replicas 2"));

    cluster.kill(3).unwrap();
    let status = await_status(&cluster, &[1, 2], "node 3 has been away for ");
    assert!(status.contains("there is no spare node") && status.contains("--replace 3"), "{status}");
    assert!(says(&cluster, &[1, 2], 1, &["node", "remove", "2"]).contains("First start or replace node 3"));

    // Group 0 has no leader that could refuse.
    cluster.kill(2).unwrap();
    let refusal = says(&cluster, &[1], 1, &["node", "remove", "3", "--timeout-ms=3000"]);
    assert!(refusal.contains("ringraft recover"), "{refusal}");
}

#[test]
fn a_removal_can_be_taken_back_while_it_waits() {
    let mut cluster = TestCluster::start(&even_shape(4));
    says(&cluster, &[1, 2], 0, &["wait", "--settled", "--timeout-ms=100000"]);

    // The groups that lack node 3 cannot leave node 4 while it is down.
    says(&cluster, &[1, 2], 0, &["node", "remove", "4", "--no-wait"]);
    cluster.kill(3).unwrap();
    says(&cluster, &[1, 2], 0, &["node", "remove", "4", "--undo", "--timeout-ms=60000"]);

    cluster.start_node(3).unwrap();
    says(&cluster, &[1, 2], 0, &["wait", "--settled", "--timeout-ms=100000"]);
    says(&cluster, &[1, 2], 0, &["node", "remove", "4"]);
    assert!(says(&cluster, &[1, 2], 1, &["node", "remove", "4", "--undo"]).contains("cannot be taken back"));
}

#[test]
fn a_lost_majority_is_said_once_with_its_remedy() {
    let mut cluster = TestCluster::start(&even_shape(5));
    says(&cluster, &[1, 2], 0, &["wait", "--settled", "--timeout-ms=100000"]);
    let report = status::cluster(&cluster.file().addresses());
    let voters = report.replicas(1).next().unwrap().1.voters.clone();
    cluster.kill(voters[0]).unwrap();
    cluster.kill(voters[1]).unwrap();

    let old = voters[0].to_string();
    let replace = ["node", "replace", &old, "--with=9", "--address=127.0.0.1:1", "--timeout-ms=60000"];
    for words in [&replace[..], &["wait", "--settled", "--timeout-ms=5000"], &["status", "--short"]] {
        let said = says(&cluster, &voters[2..], 1, words);
        assert!(!said.contains("--replace"), "{said}");
        assert_eq!(
            [said.matches("lost the majority").count(), said.matches("ringraft recover").count()],
            [1, 1],
            "{said}"
        );
    }
}

#[test]
fn the_cluster_has_recorded_a_drain_when_the_command_returns() {
    let mut cluster = TestCluster::start(&even_shape(4));
    says(&cluster, &[1, 2], 0, &["node", "drain", "4", "--timeout-ms=60000"]);

    let mut poller = TopologyPoller::new(&cluster.file().addresses());
    assert!(poller.look().unwrap().topology.is_drained(NodeId(4)));

    cluster.kill(4).unwrap();
    assert!(run(&cluster, &[1, 2], &["node", "list"]).1.contains("down, drained"));
}
