//! Nodes that join: prepared for a service, several at the same moment, interrupted, and before the cluster serves.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use ringraft_tools::{ports, status};
use serde_json::Value;

use crate::harness::{TestCluster, binary, eventually, ringraft, shape, temp_dir, text};
use crate::machines::LoneNode;

const TIMEOUT: Duration = Duration::from_secs(60);

/// `ringraft join --prepare` for a node in a directory of its own, at a port of its own.
fn preparing(dir: &Path, seed: &str, more: &[&str]) -> Command {
    let address = format!("127.0.0.1:{}", ports::free_run(1).expect("a port"));
    let mut command = Command::new(binary());
    command.arg("join").arg("--data-dir").arg(dir.join("data")).arg("--prepare").arg(dir.join("node.toml"));
    command.args(["--address", &address, "--seed", seed, "--wait=60"]).args(more);
    command.args(["--", "--segment-bytes=32MiB", "--segment-pool=1"]);
    command.env_remove("RINGRAFT_ENDPOINTS").stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

#[track_caller]
fn expect(output: &Output, code: i32, says: &str) {
    let said = format!("{}{}", text(output), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.code() == Some(code) && said.contains(says), "{:?}, not {says:?}: {said}", output.status);
}

/// The id in a configuration file.
fn id_in(dir: &Path) -> u64 {
    let file = fs::read_to_string(dir.join("node.toml")).expect("a file");
    file.lines().find_map(|line| line.strip_prefix("id = ")?.parse().ok()).expect("an id")
}

fn start(dir: &Path) -> Child {
    let mut command = Command::new(binary());
    command.args(["node", "--stop-on-stdin-end", "--config"]).arg(dir.join("node.toml")).current_dir("/");
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it runs") // ends with the test
}

/// Waits until these are the nodes of the cluster, and all have caught up.
fn wait_for_active(seed: &str, ids: &[u64]) {
    let mut last = Value::Null;
    let active = eventually(TIMEOUT, || {
        last = serde_json::from_str(&text(&ringraft(&["node", "list", "--json", "--addr", seed]))).ok()?;
        let nodes = last["nodes"].as_array()?.iter();
        let active = nodes.filter(|node| node["state"] == "active" && node["down"] == false);
        active.map(|node| node["id"].as_u64()).eq(ids.iter().map(|id| Some(*id))).then_some(())
    });
    active.unwrap_or_else(|| panic!("not all of {ids:?} are active: {last}"));
}

#[test]
fn a_prepared_node_is_started_by_its_file_alone() {
    let cluster = TestCluster::start(&shape(1));
    let (scratch, seed) = (temp_dir(), cluster.address(1));
    let file = scratch.path().join("node.toml");
    fs::write(&file, "precious").expect("a file");
    expect(&preparing(scratch.path(), &seed, &[]).output().expect("it runs"), 2, "never overwritten");
    assert!(!scratch.path().join("data").exists(), "nothing is made before");
    wait_for_active(&seed, &[1]);
    fs::remove_file(&file).expect("a file");

    expect(&preparing(scratch.path(), &seed, &["--replace=77"]).output().expect("it runs"), 1, "no node 77");
    assert!(!file.exists() && scratch.path().join("data").exists(), "it was interrupted halfway");
    let mut first = preparing(scratch.path(), &seed, &[]);
    expect(&first.output().expect("it runs"), 0, "ringraft node --config");
    let (id, before) = (id_in(scratch.path()), fs::read_to_string(&file).expect("a file"));
    assert_eq!(id, 2);
    assert!(!before.contains("\nplacement"), "a default is not written down: {before}");
    fs::remove_file(&file).expect("a file");
    expect(&first.output().expect("it runs"), 0, "node 2 has joined");
    assert_eq!(fs::read_to_string(&file).expect("a file"), before, "the same node again");

    let mut node = start(scratch.path());
    wait_for_active(&seed, &[1, 2]);
    drop(node.stdin.take());
    assert!(node.wait().expect("it ends").success());
}

#[test]
fn nodes_that_join_at_the_same_moment_get_ids_of_their_own() {
    let cluster = TestCluster::start(&shape(1));
    let seed = cluster.address(1);
    // This one has chosen id 2 and is interrupted before the cluster knows of it.
    let late = temp_dir();
    expect(&preparing(late.path(), &seed, &["--replace=77"]).output().expect("it runs"), 1, "no node 77");
    let dirs = [temp_dir(), temp_dir(), temp_dir()];
    let joining: Vec<Child> =
        dirs.iter().map(|dir| preparing(dir.path(), &seed, &[]).spawn().expect("it runs")).collect();
    for child in joining {
        expect(&child.wait_with_output().expect("its output"), 0, "has joined");
    }
    expect(&preparing(late.path(), &seed, &[]).output().expect("it runs"), 0, "another node got the id 2");
    let ids: BTreeSet<u64> = dirs.iter().chain([&late]).map(|dir| id_in(dir.path())).collect();
    assert_eq!(ids, BTreeSet::from([2, 3, 4, 5]));
    let _nodes: Vec<Child> = dirs.iter().chain([&late]).map(|dir| start(dir.path())).collect();
    wait_for_active(&seed, &[1, 2, 3, 4, 5]);
}

#[test]
fn a_node_joins_a_cluster_that_is_just_starting() {
    let mut cluster = TestCluster::prepare(&shape(3));
    let (scratch, seed) = (temp_dir(), cluster.address(1));
    let joining = preparing(scratch.path(), &seed, &[]).spawn().expect("it runs");
    // The cluster has no leader until all three founders have met.
    cluster.start_node(1).expect("it starts");
    let waits = eventually(TIMEOUT, || cluster.log_tail(1).contains("missing=[2, 3]").then_some(()));
    assert!(waits.is_some(), "{}", cluster.log_tail(1));
    for id in [2, 3] {
        cluster.start_node(id).expect("it starts");
    }
    expect(&joining.wait_with_output().expect("its output"), 0, "node 4 has joined");
}

#[test]
fn a_replacement_that_is_taken_back_leaves_the_old_node_in_the_cluster() {
    let mut cluster = TestCluster::start(&shape(3));
    let (scratch, seed) = (temp_dir(), cluster.address(1));
    expect(&preparing(scratch.path(), &seed, &["--replace=3"]).output().expect("it runs"), 0, "node 4 has joined");
    expect(&ringraft(&["node", "remove", "4", "--wait=60", "--addr", &seed]), 0, "node 3 stays in place of node 4");
    wait_for_active(&seed, &[1, 2, 3]);
    cluster.wait_for_equal_replicas(TIMEOUT);
}

#[test]
fn a_node_whose_port_is_in_use_is_not_admitted() {
    let cluster = TestCluster::start(&shape(1));
    let (scratch, seed) = (temp_dir(), cluster.address(1));
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let taken = taken.local_addr().expect("its address").to_string();
    let (data, free) = (scratch.path().join("data"), format!("127.0.0.1:{}", ports::free_run(1).expect("a port")));
    let join = ["join", "--data-dir", data.to_str().expect("text"), "--seed", &seed, "--address"];
    for rest in [&[&taken[..]][..], &[&free, "--", "--http-address", &taken]] {
        expect(&ringraft(&[&join[..], rest].concat()), 73, &format!("cannot listen on {taken}"));
        let nodes = text(&ringraft(&["node", "list", "--json", "--addr", &seed]));
        assert_eq!(serde_json::from_str::<Value>(&nodes).expect("JSON")["nodes"].as_array().map(Vec::len), Some(1));
    }
    expect(&preparing(scratch.path(), &seed, &[]).output().expect("it runs"), 0, "node 2 has joined");
}

#[test]
fn a_node_takes_the_placement_of_the_others_and_gets_its_groups() {
    let mut shape = shape(3);
    shape.groups = 6;
    shape.node_arguments.push(String::from("--placement=ring"));
    let cluster = TestCluster::start(&shape);
    let (scratch, seed) = (temp_dir(), cluster.address(1));

    let refused = preparing(scratch.path(), &seed, &[]).arg("--placement=even").output().expect("it runs");
    expect(&refused, 2, "placement = even and the others have ring");
    assert!(!scratch.path().join("data").exists(), "nothing is made before");

    expect(&preparing(scratch.path(), &seed, &[]).output().expect("it runs"), 0, "node 4 has joined");
    let _node = LoneNode(start(scratch.path()));
    expect(&ringraft(&["wait", "--settled", "--timeout-ms=60000", "--addr", &seed]), 0, "settled");
    let shards = serde_json::from_str::<Value>(&text(&ringraft(&["status", "--json", "--addr", &seed]))).expect("JSON");
    let joined = &shards["shards"][3];
    assert!(joined["placement"] == "ring" && joined["groups"][1].is_object(), "{joined}");
}

#[test]
fn a_file_needs_the_placement_of_the_cluster_but_not_its_factor() {
    let mut shape = shape(1);
    shape.node_arguments.extend(["--replication-factor=5", "--placement=ring"].map(String::from));
    let cluster = TestCluster::start(&shape);
    let (scratch, seed) = (temp_dir(), cluster.address(1));
    let address = format!("127.0.0.1:{}", ports::free_run(1).expect("a port"));
    let file = scratch.path().join("node.toml");
    let join = |more: &str| {
        let (cluster_id, data) = (&cluster.file().cluster_id, scratch.path().join("data"));
        let own = format!("id = 2\ncluster_id = '{cluster_id}'\ndata_dir = {data:?}\npeers = '2={address}'\n");
        let log = "groups = 1\nsegment_bytes = '32MiB'\nsegment_pool = 1\n";
        fs::write(&file, own + log + more).expect("a file");
        ringraft(&["join", "--seed", &seed, "--config", &file.to_string_lossy()])
    };

    expect(&join(""), 2, "write `placement = \"ring\"` into");
    assert!(!join("placement = 'ring'\nreplication_factor = 3").status.success(), "a stated factor must be right");
    expect(&join("placement = 'ring'"), 0, "node 2 has joined");

    let _node = LoneNode(start(scratch.path()));
    wait_for_active(&seed, &[1, 2]);
    assert_eq!(status::shard(&address).expect("it answers").replication_factor, 5);
}
