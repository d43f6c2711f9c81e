//! A limit refuses a transaction or a script whole.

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
fn every_leader_begins_the_rules_also_while_a_node_is_down() {
    let mut cluster = Cluster::new(3);
    assert!(is_refused_whole(&mut cluster));
    cluster.tick(4);
    assert!((2..=3).all(|node| cluster.status(node, 0).state_hash == cluster.status(1, 0).state_hash));

    (1..=3).for_each(|node| cluster.crash(node));
    (1..=2).for_each(|node| cluster.restart(node));
    assert!(is_refused_whole(&mut cluster));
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
