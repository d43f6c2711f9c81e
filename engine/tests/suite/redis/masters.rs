//! A client learns the masters from `CLUSTER SLOTS`, and asks only those for all keys. So a guess would hide keys.

use ringraft_net::wire::PROTOCOL_VERSION;
use ringraft_raft::NodeId;

use super::Client;
use crate::cluster::{Cluster, GROUPS};

/// Ticks until the reply comes, and returns it with their number.
fn await_reply(cluster: &mut Cluster, client: &mut Client, line: &str) -> (String, u32) {
    let (mut reply, mut ticks) = (client.ask(cluster, line), 0);
    while reply.is_empty() {
        assert!(ticks < 100, "no reply to {line}");
        client.tick(cluster);
        (reply, ticks) = (client.replied(), ticks + 1);
    }
    (reply, ticks)
}

#[test]
fn a_node_that_has_just_started_guesses_no_masters() {
    for line in ["CLUSTER SLOTS", "CLUSTER SHARDS", "cluster nodes"] {
        let mut cluster = Cluster::new(3);
        let mut client = Client::new(&mut cluster, 3);
        assert_eq!(client.ask(&mut cluster, "CLUSTER KEYSLOT a"), ":15495\r\n");
        let (first, _) = await_reply(&mut cluster, &mut client, line);
        (0..GROUPS).for_each(|group| _ = cluster.leader(group));
        cluster.tick(2);
        assert_eq!(first, client.ask(&mut cluster, line));
    }
}

#[test]
fn without_a_majority_the_masters_are_reported_at_once_after_a_while() {
    let mut cluster = Cluster::new(3);
    cluster.crash(1);
    cluster.crash(2);
    let mut client = Client::new(&mut cluster, 3);
    assert!(await_reply(&mut cluster, &mut client, "CLUSTER SLOTS").0.starts_with('*'));
    let mut next = Client::new(&mut cluster, 3);
    assert_eq!(await_reply(&mut cluster, &mut next, "CLUSTER SLOTS").1, 0);
}

#[test]
fn a_link_that_comes_and_goes_does_not_hold_the_masters_back() {
    let mut cluster = Cluster::new(3);
    cluster.crash(1);
    cluster.crash(2);
    let mut client = Client::new(&mut cluster, 3);
    let mut reply = client.ask(&mut cluster, "CLUSTER SLOTS");
    for _ in 0..100 {
        cluster.nodes[2].shard.peer_connected(NodeId(1), PROTOCOL_VERSION);
        cluster.nodes[2].shard.peer_disconnected(NodeId(1));
        client.tick(&mut cluster);
        reply += &client.replied();
    }
    assert!(reply.starts_with('*'), "{reply:?}");
}
