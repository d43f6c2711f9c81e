//! The founding of a cluster, and founders that come back with an empty disk.

use std::process::{Command, Stdio};
use std::time::Duration;

use ringraft_engine::exit;
use ringraft_tools::ports;

use crate::client::Session;
use crate::harness::{TestCluster, binary, eventually, ringraft_within, shape, temp_dir};

const TIMEOUT: Duration = Duration::from_secs(20);

/// Nodes 1 and 2 acknowledge writes while node 3 is down. Then node 1 goes down, and node 2 restarts wiped as a new
/// node.
#[test]
fn a_wiped_founder_does_not_help_to_forget_what_it_acknowledged() {
    let mut cluster = TestCluster::start(&shape(3));
    cluster.kill(3).expect("it is killed");
    let mut session = Session::without(&cluster.addresses_without(&[3]));
    for number in 0..20 {
        session.put(&format!("key-{number}"), "value").expect("nodes 1 and 2 are a majority");
    }
    for id in [1, 2] {
        cluster.kill(id).expect("it is killed");
    }
    std::fs::remove_dir_all(cluster.data_directory(2)).expect("its disk is lost");
    cluster.add_arguments(2, &["--init"]).expect("a node of the cluster");
    for id in [2, 3] {
        cluster.start_node(id).expect("it starts");
    }
    let ended = eventually(TIMEOUT, || cluster.exit_status(2)).expect("it must not go on");
    assert_eq!(ended.code(), Some(exit::IDENTITY_MISMATCH));
    let log = cluster.log_tail(2);
    assert!(log.contains("join --replace 2"), "it names the remedy: {log}");

    cluster.start_node(1).expect("it starts");
    let mut session = Session::without(&cluster.addresses_without(&[2])).timeout(TIMEOUT);
    for number in 0..20 {
        let key = format!("key-{number}");
        assert_eq!(session.get(&key).expect("a majority"), Some("value".into()), "{key} was acknowledged");
    }
}

#[test]
fn a_new_cluster_does_not_count_as_serving_before_every_founder_takes_part() {
    let mut cluster = TestCluster::prepare(&shape(3));
    let nowhere = format!("--moved={}=127.0.0.1:{}", cluster.address(3), ports::free_run(1).expect("a port"));
    cluster.add_arguments(2, &[&nowhere]).expect("a node of the cluster");
    cluster.start().expect("nodes start");
    cluster.wait_for_new_leader(2);
    let said = format!("{:#}", cluster.wait_until_serving(Duration::from_secs(1)).expect_err("node 2 waits"));
    assert!(said.contains("node 2 takes no part until it has reached"), "{said}");
}

/// A wiped member is told to found a single-node cluster. If it did, it would serve empty data under its old id.
#[test]
fn a_wiped_node_does_not_found_a_cluster_alone_while_others_know_it() {
    let mut cluster = TestCluster::start(&shape(3));
    cluster.kill(3).expect("it is killed");
    std::fs::remove_dir_all(cluster.data_directory(3)).expect("its disk is lost");
    let mut arguments = cluster.arguments(3);
    let peers = arguments.iter().position(|word| word == "--peers").expect("a flag");
    arguments[peers + 1] = format!("3={}", cluster.address(3));
    arguments.push(String::from("--init"));
    let arguments: Vec<&str> =
        arguments.iter().map(String::as_str).filter(|word| *word != "--stop-on-stdin-end").collect();
    let (code, said) = ringraft_within(TIMEOUT, &arguments);
    assert_eq!(code, Some(exit::IDENTITY_MISMATCH), "{said}");
    assert!(said.contains("join --replace 3") && !said.contains("it starts to serve"), "{said}");
}

/// The sole founder of a grown cluster is wiped while all nodes are down, and serves an empty cluster under its old id.
#[test]
fn a_wiped_founder_that_serves_alone_ends_when_a_member_comes_back() {
    let mut cluster = TestCluster::start(&shape(1));
    let (dir, address) = (temp_dir(), format!("127.0.0.1:{}", ports::free_run(1).expect("a port")));
    let data = dir.path().join("data").to_string_lossy().into_owned();
    let spawn = |arguments: &[&str]| {
        let mut command = Command::new(binary());
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn().expect("the binary runs")
    };
    let mut joined = spawn(&["join", "--data-dir", &data, "--address", &address, "--seed", &cluster.address(1)]);
    let has_met =
        || std::fs::read_to_string(dir.path().join("data/instances.json")).is_ok_and(|it| it.contains("\"1\""));
    let met = eventually(TIMEOUT, || has_met().then_some(()));
    joined.kill().and_then(|()| joined.wait()).expect("a child");
    assert!(met.is_some(), "the new node has met the first one");

    cluster.kill(1).expect("it is killed");
    std::fs::remove_dir_all(cluster.data_directory(1)).expect("its disk is lost");
    cluster.add_arguments(1, &["--init"]).expect("a node of the cluster");
    cluster.start_node(1).expect("it starts");
    eventually(TIMEOUT, || cluster.log_tail(1).contains("it starts to serve").then_some(())).expect("nobody stops it");
    let peers = format!("2={address}");
    let file = cluster.file();
    let (name, groups) = (file.cluster_id.clone(), file.groups.to_string());
    let mut back = spawn(&[
        "node",
        "--id",
        "2",
        "--cluster-id",
        &name,
        "--data-dir",
        &data,
        "--peers",
        &peers,
        "--groups",
        &groups,
    ]);
    let ended = eventually(TIMEOUT, || cluster.exit_status(1));
    back.kill().and_then(|()| back.wait()).expect("a child");
    assert_eq!(ended.and_then(|status| status.code()), Some(exit::IDENTITY_MISMATCH), "{}", cluster.log_tail(1));
}

/// Three machines are set up in turn. The cluster must not start with two, because they cannot know whether the third
/// has run before.
#[test]
fn a_new_cluster_begins_when_its_founders_have_met() {
    let mut cluster = TestCluster::prepare(&shape(3));
    for id in [1, 2] {
        cluster.start_node(id).expect("it starts");
    }
    let said = eventually(TIMEOUT, || Some(cluster.log_tail(1)).filter(|log| log.contains("missing=[3]")));
    assert!(said.is_some(), "it says whom it waits for: {}", cluster.log_tail(1));
    let status = ringraft_tools::status::cluster(&cluster.addresses_without(&[3]));
    assert!(status.leaders().is_empty());
    assert_eq!(status.newcomers().get(&1), Some(&vec![3]));
    // Operators tend to restart a node with the same command that created it.
    cluster.kill(1).expect("it is killed");
    cluster.add_arguments(1, &["--init"]).expect("a node of the cluster");
    for id in [1, 3] {
        cluster.start_node(id).expect("it starts");
    }
    cluster.serve();
    // From now on a majority is enough, after any crash.
    for id in [1, 2, 3] {
        cluster.kill(id).expect("it is killed");
    }
    for id in [2, 3] {
        cluster.start_node(id).expect("it starts");
    }
    Session::without(&cluster.addresses_without(&[1])).put("key", "value").expect("two of three");
}
