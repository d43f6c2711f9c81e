//! `ringraft repair` changes only what it should, and a shard without another copy keeps its log.
//!
//! The chaos scenarios `damaged-log` and `damaged-files` run whole repairs.

use std::fs;

use crate::harness::{START_PATIENCE, TestCluster, eventually, ringraft, ringraft_within, shape, text};

#[track_caller]
fn expect(code: i32, arguments: &[&str], said: &str) {
    let (found, output) = ringraft_within(START_PATIENCE, &[&["repair"], arguments].concat());
    assert!(found == Some(code) && output.contains(said), "{arguments:?}: {found:?}, {output}");
}

#[test]
fn a_lone_node_that_was_given_up_stops_once_and_has_lost_nothing() {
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
    expect(0, &[&path], "given up before");
    cluster.start_node(1).unwrap();
    let ended = eventually(START_PATIENCE, || cluster.exit_status(1)).expect("it stops");
    assert_eq!(ended.code(), Some(65));
    assert!(cluster.log_tail(1).contains("no other node has all of group 0"), "{}", cluster.log_tail(1));
    assert!(!marker.exists() && !data.join("wal/shard-0.new").exists());
    cluster.start_node(1).unwrap();
    cluster.serve();
    assert_eq!(text(&ringraft(&["get", "key", "--endpoints", &address])).trim(), "kept");
}
