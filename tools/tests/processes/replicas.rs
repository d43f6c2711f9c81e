//! The replication factor of a running cluster goes up and down, or the command says why it cannot.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use ringraft_tools::local_cluster::Shape;
use serde_json::Value;

use crate::backup::listed;
use crate::harness::{START_TIMEOUT, TestCluster, ringraft_within, shape};
use crate::repair::{run, stop};

pub(crate) fn even_shape(nodes: u64) -> Shape {
    let mut shape = Shape { groups: 6, ..shape(nodes) };
    shape.node_arguments.push(String::from("--replication-factor=3"));
    shape
}

/// Runs a command against the first three nodes, checks its exit code, and returns its output.
#[track_caller]
fn says(cluster: &TestCluster, code: i32, words: &[&str]) -> String {
    let (found, output) = run(cluster, &[1, 2, 3], words);
    assert_eq!(found, Some(code), "{words:?}: {output}");
    output
}

/// The number of voters of each group but group 0, as its leader reports them.
fn voters(cluster: &TestCluster) -> Vec<usize> {
    let status = ringraft_tools::status::cluster(&cluster.file().addresses());
    let replicas = status.shards.iter().flat_map(|shard| &shard.groups);
    replicas
        .filter(|replica| replica.role == "leader" && replica.group > 0)
        .map(|replica| replica.voters.len())
        .collect()
}

/// Runs `bench --verify` again and again until `is_done`, and demands that no operation fails.
pub(crate) fn verify_until(endpoints: &str, is_done: &AtomicBool) {
    for _ in 0..100 {
        let flags = ["--verify", "--rate=200", "--duration=5s", "--json", "--endpoints", endpoints];
        let (code, output) = ringraft_within(4 * START_TIMEOUT, &[&["bench"], &flags[..]].concat());
        assert_eq!(code, Some(0), "{output}");
        if is_done.load(Ordering::Relaxed) {
            return;
        }
    }
    panic!("the changes do not end");
}

/// Sets its flag when it is dropped, so also if the test fails.
pub(crate) struct Done<'a>(pub(crate) &'a AtomicBool);

impl Drop for Done<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
fn a_cluster_grows_to_five_replicas_loses_two_nodes_and_goes_back_without_a_failed_operation() {
    let mut cluster = TestCluster::start_alone(&even_shape(3));
    let endpoints = cluster.file().endpoints().join(",");
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| verify_until(&endpoints, &is_done));
        let _done = Done(&is_done);

        assert!(says(&cluster, 1, &["cluster", "replicas", "5"]).contains("add nodes first"));
        for _ in 4..=5 {
            cluster.add_node(None, 4 * START_TIMEOUT, |_| {}).unwrap();
        }
        assert!(says(&cluster, 0, &["cluster", "replicas", "5"]).contains("survives the loss of 2 nodes"));
        assert_eq!(voters(&cluster), [5; 5]);

        cluster.kill(1).unwrap();
        cluster.kill(4).unwrap();
        says(&cluster, 0, &["cluster", "replicas", "3", "--timeout-ms=60000"]);
        assert_eq!(voters(&cluster), [3; 5]);
    });
}

#[test]
fn a_change_goes_on_after_all_nodes_have_crashed_and_can_be_repeated() {
    let mut cluster = TestCluster::start(&even_shape(5));
    for number in 0..12 {
        says(&cluster, 0, &["put", &format!("key{number}"), "value"]);
    }
    let before = listed(&cluster.address(1));

    for factor in [5, 3] {
        says(&cluster, 0, &["cluster", "replicas", &factor.to_string(), "--no-wait", "--timeout-ms=60000"]);
        (1..=5).for_each(|node| cluster.kill(node).unwrap());
        (1..=5).for_each(|node| cluster.start_node(node).unwrap());
        says(&cluster, 0, &["wait", "--settled", "--timeout-ms=100000"]);
        assert_eq!(voters(&cluster), [factor; 5]);

        let again = says(&cluster, 0, &["cluster", "replicas", &factor.to_string(), "--json"]);
        let again: Value = serde_json::from_str(again.lines().find(|line| line.starts_with('{')).unwrap()).unwrap();
        assert_eq!((&again["replication_factor"], &again["complete"]), (&factor.into(), &true.into()));
        assert_eq!(listed(&cluster.address(1)), before);
    }
}

#[test]
fn nothing_changes_while_a_node_is_silent_or_lacks_the_memory() {
    let mut shape = even_shape(4);
    shape.node_arguments.retain(|argument| !argument.starts_with("--replication-factor"));
    shape.node_arguments.push(String::from("--replication-factor=1"));
    let mut cluster = TestCluster::start(&shape);
    says(&cluster, 0, &["wait", "--settled", "--timeout-ms=100000"]);
    says(
        &cluster,
        0,
        &[
            "bench",
            "--keys=3000",
            "--value-size=100000",
            "--preload=always",
            "--keep-keys",
            "--rate=10",
            "--duration=1s",
        ],
    );

    stop(&mut cluster, 4);
    assert!(says(&cluster, 1, &["cluster", "replicas", "4"]).contains("node 4"));

    cluster.add_arguments(4, &["--memory-bytes-max=384MiB"]).unwrap();
    cluster.start_node(4).unwrap();
    says(&cluster, 0, &["wait", "--healthy", "--timeout-ms=100000"]);
    let refusal = says(&cluster, 1, &["cluster", "replicas", "4"]);
    assert!(refusal.contains("too little memory on node 4"), "{refusal}");
    assert_eq!(voters(&cluster), [1; 5]);
}
