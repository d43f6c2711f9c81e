//! Nodes that are killed under load: nothing acknowledged is lost, nothing is done twice.

use std::time::Duration;

use ringraft_tools::local_cluster::Shape;

use crate::client::Session;
use crate::harness::{TestCluster, eventually, shape};
use crate::load::{self, Load};

/// The time limit from the kill to the new leader's first reply, with the default timers.
const NEW_LEADER_WITHIN: Duration = Duration::from_secs(20);
const TIMEOUT: Duration = Duration::from_secs(30);
const WRITERS: usize = 8;

#[test]
fn a_killed_leader_under_load_costs_no_acknowledged_write() {
    let mut cluster = TestCluster::start(&shape(3));
    let endpoints = cluster.file().endpoints();
    let load = Load::start(&endpoints, WRITERS, TIMEOUT);
    load.wait_for_more(200, TIMEOUT);
    for round in 0..2 {
        let old = cluster.leader(0);
        cluster.kill(old).expect("the leader is killed");
        let (new, took) = cluster.wait_for_new_leader(old);
        println!("round {round}: node {old} killed, node {new} leads after {took:?}");
        assert!(took < NEW_LEADER_WITHIN, "a new leader took {took:?}");
        load.wait_for_more(200, TIMEOUT);
        cluster.start_node(old).expect("the old leader starts again");
        cluster.serve();
        load.wait_for_more(100, TIMEOUT);
    }
    let promises = load.stop();
    load::assert_all_went_on(&promises);
    cluster.wait_for_equal_replicas(TIMEOUT);
    load::check(&endpoints, &promises);
}

pub(crate) fn the_log_of_a_node_says_who_leads_and_who_is_missing() {
    let mut cluster = TestCluster::start_alone(&shape(3));
    let old = cluster.leader(0);
    cluster.kill(old).expect("the leader is killed");
    let (new, _) = cluster.wait_for_new_leader(old);
    let expect_logged = |cluster: &TestCluster, line: &str| {
        let log = || std::fs::read_to_string(cluster.log_path(new)).expect("a log");
        let reported = eventually(TIMEOUT, || log().lines().any(|reported| reported.contains(line)).then_some(()));
        assert!(reported.is_some(), "{line}: {}", log());
    };
    expect_logged(&cluster, &format!("leader={new}"));
    expect_logged(&cluster, &format!("a member does not answer, or lags behind group=0 member={old}"));
    cluster.start_node(old).expect("the old leader starts again");
    expect_logged(&cluster, &format!("a member has caught up group=0 member={old}"));
}

#[test]
fn a_killed_leader_is_replaced_without_an_election_timeout() {
    let mut shape = shape(3);
    // The timeout is far longer than the test waits.
    shape.node_arguments.extend(["--election-ticks-min=10000", "--election-ticks-max=20000"].map(String::from));
    let mut cluster = TestCluster::start(&shape);
    let old = cluster.leader(0);
    cluster.wait_for_equal_replicas(TIMEOUT);
    cluster.kill(old).expect("the leader is killed");
    assert_ne!(cluster.wait_for_new_leader(old).0, old);
}

#[test]
fn a_killed_follower_is_not_noticed_by_writers() {
    let mut shape = shape(3);
    // Long election timeouts prevent a leader change, however slow the machine is.
    shape.node_arguments.extend(["--election-ticks-min=800", "--election-ticks-max=1600"].map(String::from));
    let mut cluster = TestCluster::start(&shape);
    let endpoints = cluster.file().endpoints();
    let leader = cluster.leader(0);
    let follower = (1..=3).find(|id| *id != leader).expect("a follower");
    let load = Load::start(&endpoints, WRITERS, TIMEOUT);
    load.wait_for_more(100, TIMEOUT);
    cluster.kill(follower).expect("a follower is killed");
    load.wait_for_more(300, TIMEOUT);
    assert_eq!(cluster.wait_for_new_leader(follower).0, leader, "the leader must not change");
    cluster.start_node(follower).expect("it starts again");
    let promises = load.stop();
    load::assert_all_went_on(&promises);
    cluster.wait_for_equal_replicas(TIMEOUT);
    load::check(&endpoints, &promises);
}

#[test]
fn all_nodes_killed_at_once_come_back_with_every_acknowledged_write() {
    let mut cluster = TestCluster::start(&shape(3));
    let endpoints = cluster.file().endpoints();
    // Use a short timeout, because all nodes will be down. Each writer may be left with one unanswered step.
    let load = Load::start(&endpoints, WRITERS, Duration::from_secs(1));
    load.wait_for_more(400, TIMEOUT);
    for id in 1..=3 {
        cluster.kill(id).expect("a node is killed");
    }
    std::thread::sleep(Duration::from_millis(1500));
    let promises = load.stop();
    cluster.start().expect("all start again");
    cluster.serve();
    load::check(&endpoints, &promises);
    cluster.wait_for_equal_replicas(TIMEOUT);
}

#[test]
fn a_single_node_keeps_what_it_acknowledged() {
    let mut cluster = TestCluster::start(&shape(1));
    let endpoints = cluster.file().endpoints();
    let mut promises = Vec::new();
    let load = Load::start(&endpoints, 4, Duration::from_secs(1));
    load.wait_for_more(200, TIMEOUT);
    cluster.kill(1).expect("the node is killed");
    std::thread::sleep(Duration::from_millis(1200));
    promises.extend(load.stop());
    cluster.start().expect("it starts again");
    cluster.serve();
    load::check(&endpoints, &promises);
    // The data also survives a graceful stop and a restart.
    cluster.stop(Duration::from_secs(10)).expect("it stops");
    assert_eq!(
        cluster.exit_status(1).and_then(|status| status.code()),
        Some(0),
        "a graceful stop ends with exit code 0"
    );
    cluster.start().expect("it starts again");
    cluster.serve();
    load::check(&endpoints, &promises);
}

#[test]
fn several_groups_on_several_shards_serve_after_a_kill() {
    let shape = Shape { groups: 4, shards: 2, ..shape(3) };
    let mut cluster = TestCluster::start(&shape);
    let mut session = Session::without(&cluster.file().addresses());
    for number in 0..40 {
        session.put(&format!("key-{number}"), &number.to_string()).expect("a write");
    }
    let old = cluster.leader(0);
    cluster.kill(old).expect("a leader is killed");
    let mut session = Session::without(&cluster.addresses_without(&[old]));
    for number in 0..40 {
        let value = session.get(&format!("key-{number}")).expect("a read");
        assert_eq!(value, Some(number.to_string()));
    }
    cluster.start_node(old).expect("it starts again");
    cluster.wait_for_equal_replicas(TIMEOUT);
}
