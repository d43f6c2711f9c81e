//! The metrics show which group gets the requests, and which shard uses the CPU.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::io::{Read, Write};

use ringraft_client::Options;
use ringraft_client::tokio::Client;
use ringraft_net::redis::reply;
use ringraft_net::slots;
use ringraft_net::wire::{Consistency, Operation};
use ringraft_tools::local_cluster::Shape;

use crate::harness::{START_TIMEOUT, TestCluster, eventually, shape};
use crate::http;

const GROUPS: u32 = 4;
/// It lives on shard 1.
const HOT_GROUP: u32 = 3;

fn one_node_of_two_shards() -> TestCluster {
    let mut shape = Shape { groups: GROUPS, shards: 2, ..shape(1) };
    shape.node_arguments.push(String::from("--lease-reads=on"));
    http::cluster(&shape)
}

fn hot_key() -> String {
    (0..1_000)
        .map(|number| format!("k{number}"))
        .find(|key| slots::group_of_key(key.as_bytes(), GROUPS) == HOT_GROUP)
        .unwrap()
}

/// The values of these series in one scrape. A series that is not published yet has the value 0.
fn scrape<const N: usize>(cluster: &TestCluster, node: u64, series: &[String; N]) -> [f64; N] {
    let text = http::get(&http::http(cluster, node), "/metrics").text();
    series.each_ref().map(|series| {
        let value = text.lines().find_map(|line| line.strip_prefix(series.as_str())?.strip_prefix(' '));
        value.map_or(0.0, |value| value.parse().unwrap())
    })
}

/// The reads and the writes of a group on one node.
fn requests(cluster: &TestCluster, node: u64, group: u32) -> [u64; 2] {
    let series =
        ["read", "write"].map(|kind| format!("ringraft_group_requests_total{{group=\"{group}\",kind=\"{kind}\"}}"));
    scrape(cluster, node, &series).map(|count| count as u64)
}

#[track_caller]
fn expect_requests(cluster: &TestCluster, expected: [u64; 2]) {
    eventually(START_TIMEOUT, || (requests(cluster, 1, HOT_GROUP) == expected).then_some(()));
    assert_eq!(requests(cluster, 1, HOT_GROUP), expected);
}

/// Sends Redis commands as one pipeline, and checks the replies.
#[track_caller]
fn pipeline(address: &str, commands: &[&[&str]], replies: &str) {
    let encode = |words: &&[&str]| reply::command(&words.iter().map(|word| word.as_bytes()).collect::<Vec<_>>());
    let mut stream = http::connect(address);
    stream.write_all(&commands.iter().flat_map(encode).collect::<Vec<u8>>()).unwrap();

    let mut answer = vec![0; replies.len()];
    stream.read_exact(&mut answer).unwrap();
    assert_eq!(String::from_utf8_lossy(&answer), replies);
}

#[tokio::test]
async fn every_request_counts_once_for_its_group() {
    let cluster = one_node_of_two_shards();
    let key = &hot_key();
    let shard = &cluster.file().nodes[0].addresses[1];

    // The session that the put opens is no request for a key.
    let client = Client::connect(&cluster.file().endpoints(), Options::default()).await.unwrap();
    client.put(key.as_str(), "v").await.unwrap();
    for consistency in [Consistency::Linearizable, Consistency::Lease, Consistency::Follower, Consistency::Stale] {
        let get = vec![Operation::Get { key: key.clone().into_bytes() }];
        client.request_with(get, consistency, 0, None).await.unwrap();
    }
    expect_requests(&cluster, [4, 1]);

    // The counts go on after the idle time. A read counts as one, whichever way the pipeline keeps it in order.
    let (get, set): (&[&str], &[&str]) = (&["GET", key], &["SET", key, "v"]);
    pipeline(shard, &[get, set, get, set], "$1\r\nv\r\n+OK\r\n$1\r\nv\r\n+OK\r\n");
    expect_requests(&cluster, [6, 3]);

    // Pipelined scripts share one request. A script without keys has no group.
    let reading: &[&str] = &["EVAL_RO", "return redis.call('STRLEN', KEYS[1])", "1", key];
    let writing: &[&str] = &["EVAL", "redis.call('SET', KEYS[1], 'w') return 1", "1", key];
    pipeline(shard, &[reading, reading, reading, writing, writing, &["EVAL", "return 1", "0"]], &":1\r\n".repeat(6));
    expect_requests(&cluster, [9, 5]);

    http::get(&http::http(&cluster, 1), &format!("/kv/{key}")).ok();
    expect_requests(&cluster, [10, 5]);
    assert_eq!(requests(&cluster, 1, 1), [0, 0], "the other group of the shard");
}

#[test]
fn a_follower_counts_the_reads_that_it_serves() {
    let cluster = http::three();
    let get: &[&str] = &["GET", "k"];
    pipeline(&cluster.address(2), &[&["READONLY"], get, get, get], "+OK\r\n$-1\r\n$-1\r\n$-1\r\n");

    let is_counted = eventually(START_TIMEOUT, || (requests(&cluster, 2, 0)[0] >= 3).then_some(()));
    assert!(is_counted.is_some(), "{:?}", requests(&cluster, 2, 0));
}

#[test]
fn the_shard_that_works_has_the_cpu_time() {
    let cluster = one_node_of_two_shards();
    let series = [0, 1].map(|shard| format!("ringraft_shard_cpu_seconds_total{{shard=\"{shard}\"}}"));
    let script: &[&str] = &["EVAL", "for i = 1, 20000 do end return 1", "1", &hot_key()];

    // A clock of the whole process would show both shards as equally busy, however long this goes on.
    let stands_out = eventually(START_TIMEOUT, || {
        pipeline(&cluster.file().nodes[0].addresses[1], &[script; 50], &":1\r\n".repeat(50));
        let [idle, busy] = scrape(&cluster, 1, &series);
        (idle > 0.0 && busy > 2.0 * idle).then_some(())
    });
    assert!(stands_out.is_some(), "{:?}", scrape(&cluster, 1, &series));
}
