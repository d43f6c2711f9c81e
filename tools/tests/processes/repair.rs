//! `ringraft repair` changes only what it should, a shard without another copy keeps its log, and no loss is silent.
//!
//! The chaos scenarios `damaged-log` and `damaged-files` run whole repairs.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::process::Signal;

use crate::harness::{
    START_TIMEOUT, TestCluster, eventually, five_with_three_replicas, ringraft, ringraft_within, shape, text,
};

#[track_caller]
fn expect(code: i32, arguments: &[&str], said: &str) {
    let (found, output) = ringraft_within(START_TIMEOUT, &[&["repair"], arguments].concat());
    assert!(found == Some(code) && output.contains(said), "{arguments:?}: {found:?}, {output}");
}

#[test]
fn a_lone_node_whose_log_was_discarded_stops_once_and_has_lost_nothing() {
    let mut cluster = TestCluster::start(&shape(1));
    let (address, data) = (cluster.address(1), cluster.data_directory(1));
    let (path, marker) = (data.to_string_lossy(), data.join("wal/shard-0/REPAIRING"));
    assert!(ringraft(&["put", "key", "kept", "--endpoints", &address]).status.success());
    expect(1, &[&path], "another process");
    cluster.kill(1).unwrap();
    expect(1, &[&format!("{path}/wal")], "not the data directory of a node");
    expect(1, &[&path, "--wal-dir", &format!("{path}/..")], "not the wal_dir");
    expect(2, &[&path, "--shard", "1"], "shards 0 to 0");
    expect(0, &[&path], "nothing was changed");
    fs::rename(data.join("wal"), data.join("away")).unwrap();
    expect(1, &[&path, "--shard", "0"], "there is no log");
    fs::rename(data.join("away"), data.join("wal")).unwrap();
    expect(1, &[&format!("{path}/identity.json")], "not the data directory of a node");
    expect(1, &[&path, "--shard", "0"], "no other node");
    assert!(!marker.exists());

    fs::write(&marker, "").unwrap();
    expect(0, &[&path], "already marked for repair");
    cluster.start_node(1).unwrap();
    let ended = eventually(START_TIMEOUT, || cluster.exit_status(1)).expect("it stops");
    assert_eq!(ended.code(), Some(65));
    assert!(cluster.log_tail(1).contains("no other node has all of group 0"), "{}", cluster.log_tail(1));
    assert!(!marker.exists() && !data.join("wal/shard-0.new").exists());
    cluster.start_node(1).unwrap();
    cluster.serve();
    assert_eq!(text(&ringraft(&["get", "key", "--endpoints", &address])).trim(), "kept");
}

#[test]
fn an_automatic_repair_keeps_the_only_copy_of_a_group() {
    for (nodes, reason) in [(1, "no other node to get the data from"), (2, "no other node has all of group")] {
        let mut shape = shape(nodes);
        shape.groups = 6;
        shape.node_arguments.extend(["--repair=auto", "--replication-factor=1"].map(String::from));
        let mut cluster = TestCluster::start(&shape);
        assert_eq!(run(&cluster, &[1], &["wait", "--settled", "--timeout-ms=60000"]).0, Some(0));
        for key in 0..12 {
            assert_eq!(run(&cluster, &[1], &["put", &format!("k{key}"), "kept"]).0, Some(0));
        }
        stop(&mut cluster, 1);

        let meta = cluster.data_directory(1).join("wal/shard-0/wal.meta");
        let sound = fs::read(&meta).unwrap();
        fs::write(&meta, vec![0; sound.len()]).unwrap();
        cluster.start_node(1).unwrap();
        assert_eq!(eventually(START_TIMEOUT, || cluster.exit_status(1)).expect("it stops").code(), Some(65));
        assert!(cluster.log_tail(1).contains(reason), "{}", cluster.log_tail(1));

        // With the damage undone, the log has everything.
        fs::write(&meta, sound).unwrap();
        cluster.start_node(1).unwrap();
        cluster.serve();
        assert_eq!(run(&cluster, &[1], &["list", "k"]).1.matches("kept").count(), 12, "{nodes} node(s)");
    }
}

/// Runs a command against these nodes.
pub(crate) fn run(cluster: &TestCluster, nodes: &[u64], words: &[&str]) -> (Option<i32>, String) {
    let endpoints: Vec<String> = nodes.iter().map(|node| cluster.address(*node)).collect();
    ringraft_within(4 * START_TIMEOUT, &[words, &["--endpoints", &endpoints.join(",")]].concat())
}

pub(crate) fn stop(cluster: &mut TestCluster, node: u64) {
    cluster.signal(node, Signal::TERM).unwrap();
    assert!(cluster.wait_gone(node, START_TIMEOUT));
}

/// Overwrites the start of every segment of a node's log with zeros.
pub(crate) fn erase(data: &Path) {
    erase_log(&data.join("wal/shard-0"));
}

pub(crate) fn erase_log(dir: &Path) {
    let files = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    for path in files.filter(|path| path.extension().is_some_and(|extension| extension == "segment")) {
        fs::OpenOptions::new().write(true).open(path).unwrap().write_all_at(&vec![0; 4 << 20], 0).unwrap();
    }
}

/// Three nodes that are all down. Only the first two of those returned have the key `new`, and the log of the second is erased.
fn with_an_erased_log() -> (TestCluster, [u64; 3]) {
    let mut shape = shape(3);
    shape.node_arguments.push(String::from("--repair=auto"));
    let mut cluster = TestCluster::start(&shape);
    let whole = cluster.leader(0);
    let [erased, lagging] = [whole % 3 + 1, (whole + 1) % 3 + 1];
    cluster.wait_for_equal_replicas(START_TIMEOUT);
    stop(&mut cluster, lagging);
    assert_eq!(run(&cluster, &[whole], &["put", "new", "kept", "--timeout-ms=30000"]).0, Some(0));
    stop(&mut cluster, erased);
    stop(&mut cluster, whole);
    erase(&cluster.data_directory(erased));
    (cluster, [whole, erased, lagging])
}

#[test]
fn an_erased_log_is_repaired_and_helps_no_lagging_node_to_lead() {
    let (mut cluster, [whole, erased, lagging]) = with_an_erased_log();
    [erased, lagging].into_iter().for_each(|node| cluster.start_node(node).unwrap());
    let waits =
        |(code, said): &(Option<i32>, String)| *code == Some(1) && said.contains(&format!("waits for node {whole}"));
    assert!(eventually(START_TIMEOUT, || Some(run(&cluster, &[lagging], &["status"])).filter(waits)).is_some());
    cluster.start_node(whole).unwrap();
    assert_eq!(run(&cluster, &[lagging], &["wait", "--healthy", "--timeout-ms=60000"]).0, Some(0));
    assert_eq!(run(&cluster, &[lagging], &["get", "new"]).1.trim(), "kept");
}

#[test]
fn a_node_keeps_its_log_when_the_others_have_lost_committed_entries() {
    let (mut cluster, [whole, erased, lagging]) = with_an_erased_log();
    for node in [erased, lagging] {
        fs::remove_file(cluster.data_directory(node).join("wal/shard-0/wal.reach")).unwrap();
        cluster.start_node(node).unwrap();
    }
    let written = || (run(&cluster, &[lagging], &["put", "other", "history"]).0 == Some(0)).then_some(());
    assert!(eventually(START_TIMEOUT, written).is_some(), "nothing tells these two of the loss");

    cluster.start_node(whole).unwrap();
    let is_loud = |(_, said): &(Option<i32>, String)| said.contains(&format!("were lost, and node {whole} holds them"));
    assert!(eventually(START_TIMEOUT, || Some(run(&cluster, &[lagging], &["status"])).filter(is_loud)).is_some());

    // Not even `repair = auto` discards that log.
    stop(&mut cluster, whole);
    let data = cluster.data_directory(whole);
    erase(&data);
    cluster.start_node(whole).unwrap();
    assert_eq!(eventually(START_TIMEOUT, || cluster.exit_status(whole)).expect("it stops").code(), Some(65));
    assert!(cluster.log_tail(whole).contains("that the other nodes have lost"), "{}", cluster.log_tail(whole));

    // The remedy of the manual, which must name the shard.
    expect(0, &[&data.to_string_lossy()], "`--shard 0` discards them");
    assert!(!data.join("wal/shard-0/REPAIRING").exists());
    expect(0, &[&data.to_string_lossy(), "--shard", "0"], "");
    cluster.start_node(whole).unwrap();
    assert_eq!(run(&cluster, &[lagging], &["wait", "--healthy", "--timeout-ms=60000"]).0, Some(0));
}

#[test]
fn a_dead_node_is_removed_while_a_repair_waits_for_it() {
    let mut shape = five_with_three_replicas();
    shape.groups = 6;
    shape.node_arguments.push(String::from("--repair=auto"));
    let mut cluster = TestCluster::start(&shape);
    assert_eq!(run(&cluster, &[1], &["wait", "--healthy", "--timeout-ms=60000"]).0, Some(0));
    [4, 5].into_iter().for_each(|node| stop(&mut cluster, node));
    erase(&cluster.data_directory(4));
    cluster.start_node(4).unwrap();
    let calls =
        || ringraft_tools::status::cluster(&[cluster.address(4)]).nodes_where(|shard| shard.needs_operator).pop_first();
    assert_eq!(eventually(START_TIMEOUT, calls), Some(4));
    let (code, said) = run(&cluster, &[1], &["status"]);
    assert!(code == Some(1) && said.contains("remove it if it is lost"), "{said}");
    let (code, said) = run(&cluster, &[1, 2, 3], &["node", "remove", "5", "--wait=90", "--timeout-ms=30000"]);
    assert_eq!(code, Some(0), "{said}");
    let (code, said) = run(&cluster, &[1], &["wait", "--healthy", "--timeout-ms=60000"]);
    assert_eq!(code, Some(0), "{said}");
}
