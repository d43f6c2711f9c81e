//! A limit refuses a transaction or a script whole, as soon as all nodes are known to do so.

use ringraft_net::wire::PROTOCOL_VERSION;
use ringraft_raft::NodeId;

use super::{Client, key};
use crate::cluster::Cluster;

/// Sends a transaction whose last command reaches a limit. Returns whether its first command has had no effect either.
fn is_refused_whole(cluster: &mut Cluster) -> bool {
    let leader = cluster.leader(0);
    let mut client = Client::new(cluster, leader);
    let key = key(0, 0);
    for words in [&["DEL", &key][..], &["MULTI"], &["INCR", &key], &["SETRANGE", &key, "2000000", "x"]] {
        assert!(!client.answer(cluster, words).starts_with('-'));
    }
    let reply = client.answer(cluster, &["EXEC"]);
    let is_absent = client.answer(cluster, &["EXISTS", &key]) == ":0";
    assert_eq!(reply.starts_with("-EXECABORT Transaction discarded because of: string exceeds"), is_absent, "{reply}");
    is_absent
}

#[test]
fn the_rules_follow_the_oldest_node() {
    let mut cluster = Cluster::new(3);
    let leader = cluster.leader(0);
    for protocol in [9, PROTOCOL_VERSION, 9, PROTOCOL_VERSION] {
        cluster.nodes[leader as usize - 1].shard.peer_connected(NodeId(leader % 3 + 1), protocol);
        assert_eq!(is_refused_whole(&mut cluster), protocol > 9);
        cluster.tick(4);
        assert!((1..=3).all(|node| cluster.status(node, 0).state_hash == cluster.status(leader, 0).state_hash));
    }
}

#[test]
fn the_rules_outlast_a_restart_while_a_node_is_down() {
    for protocol in [9, PROTOCOL_VERSION] {
        let mut cluster = Cluster::new(3);
        assert!(is_refused_whole(&mut cluster));
        cluster.tick(50);
        let leader = cluster.leader(0);
        cluster.nodes[leader as usize - 1].shard.peer_connected(NodeId(leader % 3 + 1), protocol);
        cluster.tick(4);
        (1..=3).for_each(|node| cluster.crash(node));
        (1..=2).for_each(|node| cluster.restart(node));
        assert_eq!(is_refused_whole(&mut cluster), protocol > 9);
    }
}

/// No group has had a command, and the nodes that remain restart one after the other. So none of their processes has
/// seen node 3.
#[test]
fn the_first_command_goes_by_what_the_cluster_knows_of_a_node_that_is_down() {
    for protocol in [9, PROTOCOL_VERSION] {
        let mut cluster = Cluster::new(5);
        cluster.tick(50);
        for node in [0, 1, 3, 4] {
            cluster.nodes[node].shard.peer_connected(NodeId(3), protocol);
        }
        cluster.crash(3);
        for node in [1, 2, 4, 5] {
            cluster.crash(node);
            cluster.restart(node);
            cluster.tick(50);
        }
        assert_eq!(is_refused_whole(&mut cluster), protocol > 9);
    }
}

#[test]
fn a_leader_learns_of_a_downgraded_node_that_it_does_not_reach() {
    let mut cluster = Cluster::new(3);
    assert!(is_refused_whole(&mut cluster));
    let leader = cluster.leader(0);
    let (downgraded, witness) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    cluster.crash(downgraded);
    cluster.nodes[witness as usize - 1].shard.peer_connected(NodeId(downgraded), 9);
    cluster.tick(50);
    assert!(!is_refused_whole(&mut cluster));
}

#[test]
fn a_script_cannot_catch_a_limit_and_go_on() {
    let mut cluster = Cluster::new(1);
    let leader = cluster.leader(0);
    let mut client = Client::new(&mut cluster, leader);
    let key = key(0, 0);
    for (caught, reply, exists) in
        [("'SETRANGE', KEYS[1], 2e6, 'x'", "-ERR string exceeds", ":0"), ("'LPOP', KEYS[1]", ":7", ":1")]
    {
        let script = format!("redis.call('INCR', KEYS[1]) redis.pcall({caught}) return 7");
        assert!(client.answer(&mut cluster, &["EVAL", &script, "1", &key]).starts_with(reply));
        assert_eq!(client.answer(&mut cluster, &["EXISTS", &key]), exists);
    }
}
