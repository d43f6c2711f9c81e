//! A client learns the masters from `CLUSTER SLOTS`, and asks only those for all keys. So a guess would hide keys.

use ringraft_net::wire::PROTOCOL_VERSION;
use ringraft_raft::NodeId;

use super::{Client, clients_of_leader, key};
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

#[test]
fn no_client_is_sent_to_a_replica_whose_disk_hangs() {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    let leader = cluster.leader(0);
    let (hung, sound) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let mut reader = Client::new(&mut cluster, hung);
    assert_eq!(reader.ask(&mut cluster, "READONLY"), "+OK\r\n");

    cluster.nodes[hung as usize - 1].flushing = false;
    assert_eq!(client.ask(&mut cluster, &format!("SET {} v", key(0, 0))), "+OK\r\n");
    cluster.tick(100);

    let nodes = await_reply(&mut cluster, &mut client, "CLUSTER NODES").0;
    assert_eq!([hung, sound].map(|node| nodes.contains(&format!("127.0.0.1:{node}"))), [false, true], "{nodes}");
    let reply = reader.ask(&mut cluster, &format!("GET {}", key(0, 0)));
    assert!(reply.starts_with("-MOVED") && reply.ends_with(&format!(":{leader}\r\n")), "{reply}");
}
