//! A node that is put back to an older copy loses no acknowledged write if a witness can be reached. If the witness comes
//! too late, every node says so, and the witness keeps its copy.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::Command;

use ringraft_tools::local_cluster::Shape;
use rustix::process::Signal;
use serde_json::json;

use crate::harness::{START_TIMEOUT, TestCluster, eventually, five_with_three_replicas, shape};
use crate::http;
use crate::repair::{run, stop};

const KEYS: usize = 12;

fn copy_path(cluster: &TestCluster, node: u64) -> PathBuf {
    cluster.node_directory(node).join("copy")
}

/// Copies the data directory. A running node is paused meanwhile, as a virtual machine is for its snapshot.
fn copy(cluster: &mut TestCluster, node: u64) {
    let is_running = cluster.running_pid(node).is_some();
    if is_running {
        cluster.signal(node, Signal::STOP).unwrap();
    }
    let mut command = Command::new("cp");
    command.args(["-a", "--sparse=always"]).arg(cluster.data_directory(node)).arg(copy_path(cluster, node));
    assert!(command.status().unwrap().success());
    if is_running {
        cluster.signal(node, Signal::CONT).unwrap();
    }
}

fn put_back(cluster: &mut TestCluster, node: u64) {
    if cluster.running_pid(node).is_some() {
        cluster.kill(node).unwrap();
    }
    fs::remove_dir_all(cluster.data_directory(node)).unwrap();
    fs::rename(copy_path(cluster, node), cluster.data_directory(node)).unwrap();
}

fn start(cluster: &mut TestCluster, nodes: &[u64]) {
    for node in nodes {
        cluster.start_node(*node).unwrap();
    }
}

fn write(cluster: &TestCluster, nodes: &[u64], prefix: &str) {
    for key in 0..KEYS {
        let (code, said) = run(cluster, nodes, &["put", &format!("{prefix}/{key}"), "yes", "--timeout-ms=30000"]);
        assert_eq!(code, Some(0), "{said}");
    }
}

fn count(cluster: &TestCluster, nodes: &[u64], prefix: &str) -> usize {
    let (code, said) = run(cluster, nodes, &["list", prefix, "--keys-only", "--timeout-ms=30000"]);
    assert_eq!(code, Some(0), "{said}");
    said.lines().filter(|line| line.starts_with(prefix)).count()
}

#[track_caller]
fn wait_until_healthy(cluster: &TestCluster, nodes: &[u64]) {
    let (code, said) = run(cluster, nodes, &["wait", "--healthy", "--timeout-ms=60000"]);
    assert_eq!(code, Some(0), "{said}");
}

#[track_caller]
fn wait_for_status(cluster: &TestCluster, node: u64, text: &str) {
    let said = || run(cluster, &[node], &["status"]).1;
    assert!(eventually(START_TIMEOUT, || said().contains(text).then_some(())).is_some(), "{text}: {}", said());
}

/// Gives the nodes many times the tenth of a second after which they store what they know. Nothing shows that from outside.
fn let_nodes_store() {
    std::thread::sleep(std::time::Duration::from_secs(1));
}

#[test]
fn an_older_copy_and_a_lagging_node_elect_no_leader_while_a_witness_runs() {
    for shape in [Shape { groups: 6, ..shape(3) }, Shape { groups: 8, shards: 2, ..five_with_three_replicas() }] {
        let mut cluster = TestCluster::start(&shape);
        wait_until_healthy(&cluster, &[1]);
        stop(&mut cluster, 3);
        copy(&mut cluster, 1);
        write(&cluster, &[1, 2], "paid");

        put_back(&mut cluster, 1);
        start(&mut cluster, &[3, 1]);

        wait_until_healthy(&cluster, &[2]);
        assert_eq!(count(&cluster, &[1, 2, 3], "paid/"), KEYS);
        let log = fs::read_to_string(cluster.log_path(1)).unwrap();
        assert!(log.contains("it is an older copy"), "{log}");

        // The repair is not repeated: the node now serves although another one is down.
        stop(&mut cluster, 1);
        stop(&mut cluster, 3);
        start(&mut cluster, &[1]);
        write(&cluster, &[1, 2], "later");
    }
}

#[test]
fn a_witness_remembers_after_a_kill_although_it_lacks_the_writes_itself() {
    let mut cluster = TestCluster::start(&shape(3));
    stop(&mut cluster, 1);
    copy(&mut cluster, 1);
    start(&mut cluster, &[1]);
    write(&cluster, &[1, 2, 3], "seen");
    wait_until_healthy(&cluster, &[1]);
    let_nodes_store();

    cluster.kill(3).unwrap();
    write(&cluster, &[1, 2], "paid");
    cluster.kill(2).unwrap();
    put_back(&mut cluster, 1);

    start(&mut cluster, &[1, 3]);
    wait_for_status(&cluster, 1, "repairs an older copy of its log, and waits for node 2");
    assert_ne!(run(&cluster, &[1, 3], &["put", "other", "history", "--timeout-ms=2000"]).0, Some(0));

    start(&mut cluster, &[2]);
    wait_until_healthy(&cluster, &[1]);
    assert_eq!(count(&cluster, &[1, 2, 3], "paid/"), KEYS);
}

#[test]
fn nodes_that_are_all_put_back_go_on_with_the_newest_copy() {
    let mut cluster = TestCluster::start(&shape(3));
    for node in 1..=3 {
        write(&cluster, &[1, 2, 3], &format!("before/{node}"));
        cluster.wait_for_equal_replicas(START_TIMEOUT);
        let_nodes_store();
        copy(&mut cluster, node);
    }
    (1..=3).for_each(|node| put_back(&mut cluster, node));

    start(&mut cluster, &[1, 2, 3]);
    wait_until_healthy(&cluster, &[1]);
    assert_eq!(count(&cluster, &[1, 2, 3], "before/"), 3 * KEYS);
}

/// Only node 2, which is down, has the keys `paid/`. Nodes 1 and 3 have gone on without them.
fn with_a_late_witness() -> TestCluster {
    let mut cluster = http::cluster(&shape(3));
    wait_until_healthy(&cluster, &[1]);
    stop(&mut cluster, 3);
    stop(&mut cluster, 1);
    copy(&mut cluster, 1);
    start(&mut cluster, &[1]);
    write(&cluster, &[1, 2], "paid");
    let_nodes_store();
    stop(&mut cluster, 2);

    put_back(&mut cluster, 1);
    start(&mut cluster, &[1, 3]);
    write(&cluster, &[1, 3], "other");
    cluster
}

/// Makes nodes 1 and 3 cut their logs, so that they can send node 2 nothing but a snapshot.
fn compact(cluster: &TestCluster) {
    for round in 0..3 {
        write(cluster, &[1, 3], &format!("later/{round}"));
        for node in [1, 3] {
            http::send(&http::http(cluster, node), "POST /admin/snapshot", &json!({})).ok();
        }
    }
}

fn wait_until_all_name_the_holder(cluster: &TestCluster, nodes: &[u64]) {
    for node in nodes {
        wait_for_status(cluster, *node, "lost, and node 2 holds them");

        let address = http::http(cluster, *node);
        assert!(eventually(START_TIMEOUT, || TcpStream::connect(&address).ok()).is_some());
        let metrics = || http::get(&address, "/metrics").text();
        let names_it = |line: &str| line.starts_with("ringraft_lost_writes_holder") && line.ends_with(" 2");
        assert!(eventually(START_TIMEOUT, || metrics().lines().any(names_it).then_some(())).is_some(), "node {node}");
    }
}

/// The keys `paid/` that the manual's procedure gets out of the stopped node 2.
fn saved_keys(cluster: &TestCluster) -> usize {
    let path = |name: &str| cluster.node_directory(2).join(name).to_string_lossy().into_owned();
    let (data, report, plan, backup) = (path("copy"), path("report"), path("plan"), path("backup"));
    for words in [
        &["recover", "inspect", &data, "--to", &report][..],
        &["recover", "plan", &report, "--lost=1,3", "--addresses-reused", "--to", &plan],
        &["recover", "backup", &data, "--plan", &plan, "--to", &backup],
    ] {
        let output = crate::harness::ringraft(words);
        assert!(output.status.success(), "{words:?}: {output:?}");
    }
    fs::read(backup).unwrap().windows(5).filter(|bytes| bytes == b"paid/").count()
}

#[test]
fn a_late_witness_keeps_its_copy_over_restarts_until_an_operator_decides() {
    let mut cluster = with_a_late_witness();
    start(&mut cluster, &[2]);
    wait_until_all_name_the_holder(&cluster, &[1, 2, 3]);
    let_nodes_store();

    // The others serve on, and still name the holder while it is down and after their own restarts.
    stop(&mut cluster, 2);
    stop(&mut cluster, 3);
    start(&mut cluster, &[3]);
    wait_until_all_name_the_holder(&cluster, &[3]);
    compact(&cluster);

    start(&mut cluster, &[2]);
    wait_until_all_name_the_holder(&cluster, &[2]);
    assert_ne!(run(&cluster, &[1], &["wait", "--healthy", "--timeout-ms=3000"]).0, Some(0));
    assert_ne!(run(&cluster, &[2], &["get", "paid/0", "--consistency=stale", "--timeout-ms=1000"]).1.trim(), "yes");
    stop(&mut cluster, 2);
    copy(&mut cluster, 2);
    assert_eq!(saved_keys(&cluster), KEYS);

    let data = cluster.data_directory(2);
    assert!(crate::harness::ringraft(&["repair", &data.to_string_lossy(), "--shard=0"]).status.success());
    start(&mut cluster, &[2]);
    wait_until_healthy(&cluster, &[1]);
}

#[test]
fn a_late_witness_takes_no_snapshot_that_it_cannot_compare_with_its_copy() {
    let mut cluster = with_a_late_witness();
    compact(&cluster);
    stop(&mut cluster, 1);
    start(&mut cluster, &[1]);
    write(&cluster, &[1, 3], "restarted");

    start(&mut cluster, &[2]);
    wait_until_all_name_the_holder(&cluster, &[1, 2, 3]);
    stop(&mut cluster, 2);
    copy(&mut cluster, 2);
    assert_eq!(saved_keys(&cluster), KEYS);
}
