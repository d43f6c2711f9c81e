//! A follower that missed 100,000 entries.
//!
//! An entry is a batch, and a flush carries one batch per active group. So several groups produce many entries with few
//! flushes.

use std::thread;
use std::time::{Duration, Instant};

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::slots;
use ringraft_tools::local_cluster::Shape;
use ringraft_tools::status;

use crate::client::Session;
use crate::harness::{TestCluster, eventually, shape};

const GROUPS: u32 = 16;
const WRITE_TIMEOUT: Duration = Duration::from_secs(240);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(120);

#[test]
fn a_follower_that_missed_10_000_entries_catches_up() {
    catches_up(10_000);
}

#[test]
#[ignore = "a long campaign: bash .ci/run campaigns"]
fn campaign_of_a_follower_that_missed_100_000_entries() {
    catches_up(100_000);
}

fn catches_up(missed: u64) {
    let mut cluster = TestCluster::start(&Shape { groups: GROUPS, ..shape(3) });
    let down = 3;
    let before = last_indexes(&cluster.serve());
    cluster.kill(down).expect("a node is killed");
    let rest = cluster.addresses_without(&[down]);
    let start = Instant::now();
    thread::scope(|scope| {
        for group in 0..GROUPS {
            let rest = &rest;
            scope.spawn(move || fill(group, missed, rest, start));
        }
    });
    let all_answer = || Some(status::cluster(&rest)).filter(|status| status.replicas(0).count() == rest.len());
    let after = last_indexes(&eventually(WRITE_TIMEOUT, all_answer).expect("nodes that answer"));
    println!("{} entries written in {:?}", after - before, start.elapsed());
    assert!(after - before >= missed, "only {} entries were written in {:?}", after - before, start.elapsed());
    cluster.start_node(down).expect("it starts again");
    let start = Instant::now();
    let status = cluster.wait_for_equal_replicas(CATCH_UP_TIMEOUT);
    println!("caught up in {:?}", start.elapsed());
    assert_eq!(last_indexes(&status), last_indexes_of(&status, down), "the follower has what the others have");
}

fn last_indexes(status: &ClusterReport) -> u64 {
    (0..GROUPS).map(|group| status.replicas(group).map(|(_, replica)| replica.last_index).max().unwrap_or(0)).sum()
}

fn last_indexes_of(status: &ClusterReport, node: u64) -> u64 {
    let of_node =
        |group| status.replicas(group).find(|(id, _)| *id == node).map_or(0, |(_, replica)| replica.last_applied);
    (0..GROUPS).map(of_node).sum()
}

/// One write after the other: each becomes an entry of its own.
fn fill(group: u32, missed: u64, endpoints: &[String], start: Instant) {
    let key = key_of(group);
    let mut session = Session::without(endpoints);
    for number in 0..=missed / u64::from(GROUPS) {
        session.put(&key, &number.to_string()).expect("a write");
        assert!(start.elapsed() < WRITE_TIMEOUT, "group {group} wrote only {number} entries in {WRITE_TIMEOUT:?}");
    }
}

fn key_of(group: u32) -> String {
    let keys = (0..).map(|number: u32| format!("key-{number}"));
    keys.into_iter().find(|key| slots::group_of_key(key.as_bytes(), GROUPS) == group).expect("some key")
}
