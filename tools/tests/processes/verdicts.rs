//! What the tools and the metrics say of a whole cluster: the failures that it survives, its moves, and its crashes.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;

use ringraft_tools::local_cluster::Shape;
use ringraft_tools::status;
use rustix::process::Signal;
use serde_json::Value;

use crate::harness::{
    QUICK_START, START_TIMEOUT, TestCluster, eventually, five_with_three_replicas, ringraft, shape, text,
};
use crate::http;

/// Runs a command on the cluster. Returns its exit code, its standard output and its standard error.
fn run(cluster: &TestCluster, words: &[&str]) -> (Option<i32>, String, String) {
    let directory = cluster.node_directory(1).join("..").display().to_string();
    let output = ringraft(&[words, &["--dir", &directory]].concat());
    (output.status.code(), text(&output), String::from_utf8_lossy(&output.stderr).into_owned())
}

fn json(cluster: &TestCluster, words: &[&str]) -> Value {
    serde_json::from_str(&run(cluster, &[words, &["--json"]].concat()).1).unwrap()
}

#[track_caller]
fn await_verdict(cluster: &TestCluster, expected: &str) {
    let verdict = || run(cluster, &["status"]).1.lines().last().unwrap().to_owned();
    assert!(eventually(START_TIMEOUT, || (verdict() == expected).then_some(())).is_some(), "{}", verdict());
}

#[track_caller]
fn await_metric(cluster: &TestCluster, node: u64, line: &str) {
    let has_line = || http::get(&http::http(cluster, node), "/metrics").text().lines().any(|found| found == line);
    assert!(eventually(START_TIMEOUT, || has_line().then_some(())).is_some(), "node {node} lacks {line}");
}

fn quick_shape(nodes: u64, groups: u32) -> Shape {
    let mut shape = Shape { groups, ..shape(nodes) };
    shape.node_arguments.push(String::from(QUICK_START));
    shape
}

fn stop(cluster: &mut TestCluster, node: u64) {
    cluster.signal(node, Signal::TERM).unwrap();
    assert!(cluster.wait_gone(node, START_TIMEOUT));
}

#[test]
fn five_nodes_with_three_replicas_survive_one_failure_and_say_so() {
    let mut shape = Shape { groups: 6, ..five_with_three_replicas() };
    shape.node_arguments.push(String::from(QUICK_START));
    let mut cluster = http::cluster(&shape);
    await_verdict(&cluster, "all 5 nodes are up; 1 node may fail");
    (1..=5).for_each(|node| await_metric(&cluster, node, "ringraft_failures_survived 1"));
    assert_eq!(json(&cluster, &["status"])["failures_survived"], 1);
    assert_eq!(json(&cluster, &["cluster", "start"])["failures_survived"], 1);

    let advice = "survives the loss of 1 node; to survive the loss of 2 nodes, run `ringraft cluster replicas 5";
    let (_, shown, _) = run(&cluster, &["status"]);
    assert!(shown.contains(advice), "{shown}");
    let (_, started, _) = run(&cluster, &["cluster", "start"]);
    assert!(started.contains(advice) && started.lines().last().unwrap().starts_with("serving: "), "{started}");

    // Take two voters from one group, one after the other.
    let voters = cluster.serve().replicas(1).next().unwrap().1.voters.clone();
    cluster.kill(voters[0]).unwrap();
    await_verdict(&cluster, &format!("node {} is down; no further node may fail", voters[0]));
    await_metric(&cluster, voters[2], "ringraft_failures_survived 0");

    cluster.kill(voters[1]).unwrap();
    let lost = json(&cluster, &["status"]);
    assert_eq!(lost.get("failures_survived"), Some(&Value::Null));
    assert!(lost["verdict"].as_str().unwrap().contains(" no majority "), "{}", lost["verdict"]);
}

#[test]
fn five_founders_survive_two_failures_by_default() {
    let mut cluster = TestCluster::start(&quick_shape(5, 6));
    await_verdict(&cluster, "all 5 nodes are up; 2 nodes may fail");

    // This node names only itself in `peers`, and its restart gives it no factor.
    let added = cluster.add_node(None, 4 * START_TIMEOUT, |_| {}).unwrap();
    stop(&mut cluster, added);
    cluster.start_node(added).unwrap();
    assert_eq!(run(&cluster, &["wait", "--settled"]).0, Some(0));

    cluster.kill(1).unwrap();
    cluster.kill(2).unwrap();
    await_verdict(&cluster, "nodes 1, 2 are down; no further node may fail");
}

#[test]
fn a_cluster_has_settled_only_when_a_new_node_has_all_its_groups() {
    let mut cluster = TestCluster::start(&quick_shape(3, 24));
    cluster.add_node(None, 4 * START_TIMEOUT, |_| {}).unwrap();

    let (code, said, progress) = run(&cluster, &["wait", "--settled"]);
    assert!(code == Some(0) && said.starts_with("settled: "), "{said}{progress}");

    let report = status::cluster(&cluster.file().addresses());
    let outlook = report.outlook().unwrap();
    assert_eq!((outlook.epoch, outlook.groups_moving, outlook.groups_waiting), (report.epoch(), 0, 0));
    let replicas: Vec<usize> = report.shards.iter().map(|shard| shard.groups.len()).collect();
    assert!(replicas[3] > 12 && replicas.iter().sum::<usize>() == 4 + 23 * 3, "{replicas:?}");

    cluster.kill(4).unwrap();
    let unsettled = json(&cluster, &["wait", "--settled", "--timeout-ms=500"]);
    assert_eq!([&unsettled["settled"], &unsettled["healthy"]], [false, false], "{unsettled}");
    assert!(unsettled["problems"].to_string().contains("node 4 does not answer"), "{unsettled}");
    assert_eq!(run(&cluster, &["wait", "--settled", "--node=1"]).0, Some(2));
    assert_eq!(run(&cluster, &["wait"]).0, Some(2));
}

#[test]
fn nodes_that_disagree_on_the_placement_end_the_wait() {
    let mut cluster = TestCluster::start(&quick_shape(3, 1));
    stop(&mut cluster, 2);
    cluster.add_arguments(2, &["--placement=ring"]).unwrap();
    cluster.start_node(2).unwrap();
    await_verdict(&cluster, "all 3 nodes are up; the nodes disagree on `placement`; 1 node may fail");
    assert_eq!(run(&cluster, &["wait", "--healthy", "--timeout-ms=30000"]).0, Some(0));
    cluster.free_places();

    let (code, _, said) = run(&cluster, &["wait", "--settled"]);
    let last = said.lines().last().unwrap();
    assert!(code == Some(1) && last.contains("waiting does not help"), "{said}");
    assert!(last.contains("it is `even` on nodes 1, 3, and `ring` on node 2"), "{said}");
}

#[test]
fn a_node_that_keeps_crashing_is_reported_while_it_is_up_and_orderly_restarts_are_not() {
    let mut cluster = http::cluster(&quick_shape(3, 1));
    for _ in 0..3 {
        stop(&mut cluster, 3);
        cluster.start_node(3).unwrap();
        cluster.serve();
    }
    await_metric(&cluster, 3, "ringraft_recent_crashes 0");

    // Each run is killed as soon as it has recorded its start, so nobody has asked it anything.
    let record = cluster.data_directory(2).join("RUNNING");
    for crashes in 1..=3 {
        cluster.kill(2).unwrap();
        cluster.start_node(2).unwrap();
        let has_begun = || fs::read_to_string(&record).ok().filter(|text| text.starts_with(&format!("{crashes} ")));
        eventually(START_TIMEOUT, has_begun).expect("the start counts the crash");
    }
    await_verdict(&cluster, "node 2 keeps crashing; 1 node may fail");
    await_metric(&cluster, 2, "ringraft_recent_crashes 3");
    for words in [&["status"][..], &["wait", "--healthy", "--node=1", "--timeout-ms=30000"]] {
        let (code, _, said) = run(&cluster, words);
        assert!(code == Some(0) && said.contains("warning: node 2 keeps crashing: it has ended 3 times"), "{said}");
    }

    stop(&mut cluster, 2);
    cluster.start_node(2).unwrap();
    await_verdict(&cluster, "all 3 nodes are up; 1 node may fail");
}
