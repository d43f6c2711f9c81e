//! A cluster changes its number of shards as the manual says, also if a node dies, is damaged or crashes halfway.
//!
//! The clusters begin with two shards, so that their ports allow both numbers.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::path::Path;
use std::thread;

use ringraft_tools::local_cluster::Shape;
use ringraft_tools::status;

use crate::backup::listed;
use crate::harness::{START_TIMEOUT, TestCluster, eventually, ringraft_within, shape};
use crate::repair::{erase, erase_log, run, stop};

fn cluster_with_keys(nodes: u64, arguments: &[&str]) -> TestCluster {
    let mut shape = Shape { groups: 4, shards: 2, ..shape(nodes) };
    shape.node_arguments.extend(arguments.iter().map(|word| (*word).to_owned()));
    let cluster = TestCluster::start(&shape);
    for number in 0..16 {
        says(&cluster, 0, &["put", &format!("key{number}"), "value"], "");
        if number == 8 {
            says(&cluster, 0, &["snapshot", "--all"], "");
        }
    }
    cluster
}

/// Runs a command against all nodes, and checks its exit code and a part of its output.
#[track_caller]
fn says(cluster: &TestCluster, code: i32, words: &[&str], part: &str) {
    let nodes: Vec<u64> = cluster.file().nodes.iter().map(|node| node.id).collect();
    let timeout = ["--timeout-ms", if code == 0 || words.contains(&"--end") { "60000" } else { "3000" }];
    let (found, output) = run(cluster, &nodes, &[words, &timeout].concat());
    assert!(found == Some(code) && output.contains(part), "{words:?}: {found:?}, {output}");
}

/// Starts a node, and returns its number of shards.
fn start(cluster: &mut TestCluster, node: u64) -> usize {
    cluster.start_node(node).unwrap();
    let first = eventually(START_TIMEOUT, || status::shard(&cluster.address(node)).ok());
    first.unwrap_or_else(|| panic!("{}", cluster.log_tail(node))).shard_addresses.len()
}

fn restart(cluster: &mut TestCluster, node: u64) -> usize {
    stop(cluster, node);
    start(cluster, node)
}

#[test]
fn keys_and_versions_survive_the_way_down_and_up() {
    let mut cluster = cluster_with_keys(3, &[]);
    let before = listed(&cluster.address(1));
    says(&cluster, 1, &["node", "shards", "5"], "has 4 group(s)");
    says(&cluster, 0, &["node", "shards", "1"], "");
    says(&cluster, 0, &["node", "shards", "--end"], "the cluster has 2 shard(s)");
    assert!(cluster.data_directory(1).join("RESHARDED").exists(), "so a configuration that was edited does no harm");
    for shards in [1, 2] {
        says(&cluster, 0, &["node", "shards", &shards.to_string()], "restart node 1 next");
        says(&cluster, 1, &["node", "remove", "3"], "allows no other change");
        for node in 1..=3 {
            says(&cluster, 0, &["status"], &format!("restart node {node} next"));
            says(&cluster, 0, &["wait", "--healthy", "--node", &node.to_string()], "");
            assert_eq!(restart(&mut cluster, node), shards);
            assert_eq!(listed(&cluster.address(node)), before, "also through the node that is alone");
            if node == 1 {
                // Each refusal takes seconds.
                thread::scope(|scope| {
                    scope.spawn(|| says(&cluster, 1, &["wait", "--healthy", "--node", "1"], "restart node 2 next"));
                    says(&cluster, 1, &["node", "shards", "--end"], "must have the same number first");
                });
                says(&cluster, 0, &["node", "shards", &shards.to_string()], "restart node 2 next");
                let backup = tempfile::tempdir().unwrap();
                says(&cluster, 0, &["backup", "--to", &backup.path().join("halfway").to_string_lossy()], "");
            }
        }
        says(&cluster, 0, &["wait", "--healthy"], "");
        assert_eq!(restart(&mut cluster, 1), shards, "whatever its flags say");
    }
}

#[test]
fn a_node_that_dies_halfway_is_left_behind_and_follows_by_itself() {
    let mut cluster = cluster_with_keys(3, &[]);
    let before = listed(&cluster.address(1));
    let own = cluster.data_directory(3).join("topology.json");
    let unaware = fs::read(&own).unwrap();
    says(&cluster, 0, &["node", "shards", "1"], "");
    assert_eq!(restart(&mut cluster, 1), 1);
    cluster.kill(3).unwrap();
    says(&cluster, 1, &["status"], "restart node 2 next without waiting");
    assert_eq!(restart(&mut cluster, 2), 1);
    assert_eq!(listed(&cluster.address(1)), before);
    says(&cluster, 1, &["status"], "node shards --end");
    says(&cluster, 0, &["node", "shards", "--end"], "the cluster has 1 shard(s)");
    says(&cluster, 1, &["node", "shards", "2"], "node 3 does not answer");

    fs::write(&own, unaware).unwrap();
    cluster.start_node(3).unwrap();
    says(&cluster, 0, &["wait", "--healthy"], "");
    assert!(fs::read_to_string(cluster.log_path(3)).unwrap().contains("it starts again, to follow"));
}

#[test]
fn a_node_that_cannot_follow_restarts_only_once_and_status_fails() {
    let mut cluster = cluster_with_keys(3, &[]);
    says(&cluster, 0, &["node", "shards", "1"], "");
    assert_eq!(restart(&mut cluster, 3), 1);
    stop(&mut cluster, 3);
    says(&cluster, 0, &["node", "shards", "--end"], "the cluster has 2 shard(s)");
    let [own, elsewhere] = ["wal/shard-0", "elsewhere"].map(|name| cluster.data_directory(3).join(name));
    fs::rename(&own, &elsewhere).and_then(|()| std::os::unix::fs::symlink(&elsewhere, &own)).unwrap();
    cluster.start_node(3).unwrap();
    let log = || fs::read_to_string(cluster.log_path(3)).unwrap();
    assert!(eventually(START_TIMEOUT, || log().split_once("is a link")?.1.contains("serving").then_some(())).is_some());
    says(&cluster, 1, &["wait", "--healthy"], "node 3 is cut off");
    says(&cluster, 1, &["status"], "node 3 is cut off");
    assert_eq!(log().matches("it starts again").count(), 1);
}

/// Node 1 has one shard and lacks the newest writes. Nodes 2 and 3 are stopped with two, of which `damage` hits one each.
fn survives_damage_in_different_shards(damage: impl Fn(&Path, &str)) {
    let mut cluster = cluster_with_keys(3, &["--repair=auto"]);
    says(&cluster, 0, &["node", "shards", "1"], "");
    assert_eq!(restart(&mut cluster, 1), 1);
    for number in 16..32 {
        says(&cluster, 0, &["put", &format!("key{number}"), "value"], "");
    }
    let before = listed(&cluster.address(2));
    for (node, shard) in [(2, "shard-0"), (3, "shard-1")] {
        stop(&mut cluster, node);
        damage(&cluster.data_directory(node), shard);
    }
    assert_eq!([2, 3].map(|node| start(&mut cluster, node)), [1, 1]);
    says(&cluster, 0, &["wait", "--healthy"], "");
    assert_eq!(listed(&cluster.address(1)), before);
}

#[test]
fn damage_does_not_spread_to_the_groups_of_other_shards() {
    survives_damage_in_different_shards(|data, shard| erase_log(&data.join("wal").join(shard)));
}

#[test]
fn the_sound_groups_that_release_0_1_1_has_left_in_the_old_logs_come_back() {
    survives_damage_in_different_shards(|data, shard| {
        erase_log(&data.join("wal").join(shard));
        fs::create_dir_all(data.join("wal/shards.new/shard-0")).unwrap();
        fs::write(data.join("wal/shards.new/shard-0/REPAIRING"), "").unwrap();
        fs::write(data.join("RESHARDING"), "1").unwrap();
    });
}

#[test]
fn a_node_that_is_damaged_halfway_is_repaired_when_all_have_followed() {
    let mut cluster = cluster_with_keys(3, &["--repair=auto"]);
    let before = listed(&cluster.address(1));
    says(&cluster, 0, &["node", "shards", "1"], "");
    assert_eq!(restart(&mut cluster, 1), 1);
    stop(&mut cluster, 2);
    let data = cluster.data_directory(2);
    erase(&data);
    assert_eq!(start(&mut cluster, 2), 1);
    assert!(data.join("wal/shards.old/shard-1/wal.meta").exists(), "the old logs are kept");
    assert_eq!(restart(&mut cluster, 3), 1);
    says(&cluster, 0, &["wait", "--healthy"], "");
    assert_eq!(listed(&cluster.address(2)), before);
    assert!(!data.join("wal/shard-0.damaged").exists());
    restart(&mut cluster, 2);
    assert!(!data.join("wal/shards.old").exists());
}

#[test]
fn a_node_keeps_its_number_while_its_log_cannot_move_and_finishes_after_a_crash() {
    let mut cluster = cluster_with_keys(1, &[]);
    let (before, data) = (listed(&cluster.address(1)), cluster.data_directory(1));
    let identity = fs::read(data.join("identity.json")).unwrap();
    says(&cluster, 0, &["node", "shards", "1"], "");
    says(&cluster, 0, &["wait", "--healthy", "--node", "1"], "");
    assert_eq!(restart(&mut cluster, 1), 1);
    stop(&mut cluster, 1);

    // As after a crash that came when the new log had taken its place.
    fs::write(data.join("RESHARDING"), "1").unwrap();
    fs::write(data.join("identity.json"), identity).unwrap();
    let (code, said) = ringraft_within(START_TIMEOUT, &["repair", &data.to_string_lossy()]);
    assert!(code == Some(1) && said.contains("was interrupted"), "{said}");
    assert_eq!(start(&mut cluster, 1), 1);
    says(&cluster, 0, &["wait", "--healthy"], "");

    says(&cluster, 0, &["node", "shards", "2"], "");
    says(&cluster, 0, &["wait", "--healthy", "--node", "1"], "");
    stop(&mut cluster, 1);
    let [own, elsewhere] = ["wal/shard-0", "elsewhere"].map(|name| data.join(name));
    fs::rename(&own, &elsewhere).and_then(|()| std::os::unix::fs::symlink(&elsewhere, &own)).unwrap();
    assert_eq!(start(&mut cluster, 1), 1);
    let log = fs::read_to_string(cluster.log_path(1)).unwrap();
    assert!(log.contains("keeps its 1 shard(s), because") && log.contains("is a link"), "{log}");
    stop(&mut cluster, 1);
    fs::remove_file(&own).and_then(|()| fs::rename(&elsewhere, &own)).unwrap();
    assert_eq!(start(&mut cluster, 1), 2);
    assert_eq!(listed(&cluster.address(1)), before);
}

#[test]
fn new_logs_are_not_filled_with_zeros_while_the_node_is_down() {
    let mut cluster = cluster_with_keys(1, &[]);
    says(&cluster, 0, &["node", "shards", "1"], "");
    stop(&mut cluster, 1);
    // The start ends after the change, because it cannot read this.
    fs::write(cluster.data_directory(1).join("instances.json"), "").unwrap();
    cluster.start_node(1).unwrap();
    assert!(eventually(START_TIMEOUT, || cluster.exit_status(1)).is_some());
    let log = cluster.data_directory(1).join("wal/shard-0");
    let first = fs::File::open(log.join("0000.segment")).unwrap();
    rustix::fs::fadvise(&first, 0, None, rustix::fs::Advice::DontNeed).unwrap();
    let written = rustix::fs::seek(&first, rustix::fs::SeekFrom::Hole(0)).unwrap();
    assert!(written < 4 << 20 && !log.join("0001.segment").exists(), "{written}");
}
