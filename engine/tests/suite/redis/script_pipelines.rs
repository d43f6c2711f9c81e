//! The scripts of one connection share commit rounds, and keep the order of its commands.

use super::{Client, clients_of_leader, counted, key};
use crate::cluster::{Cluster, put};

fn increment(key: &str) -> String {
    format!("EVAL return(redis.call('INCR',KEYS[1])) 1 {key}")
}

/// Two clients. The first has shown that it pipelines scripts with short replies.
fn cluster_and_clients() -> (Cluster, [Client; 2]) {
    let (mut cluster, mut clients) = clients_of_leader(|settings| {
        // With so short a tick, the time for scripts is back after any step of the clock.
        settings.consensus.tick_us = 1;
        settings.live.reply_bytes_max = 64 << 20;
    });
    clients[0].offer(&mut cluster, &[increment("first"), increment("first")]);
    assert_eq!(clients[0].await_lines(&mut cluster, 2), counted(2));
    (cluster, clients)
}

#[test]
fn scripts_and_the_commands_between_them_reach_the_log_before_any_is_flushed() {
    let (mut cluster, [mut client, _]) = cluster_and_clients();
    let of_user = |user| [increment(&format!("a{user}")), format!("INCR b{user}"), format!("EXISTS b{user}")];
    cluster.nodes.iter_mut().for_each(|node| node.flushing = false);
    client.offer(&mut cluster, &(0..30).flat_map(of_user).collect::<Vec<_>>());
    cluster.tick(30);
    let open = cluster.status(client.node, 0).waiting + cluster.status(client.node, 1).waiting;
    assert!(open >= 90, "{open} requests");
    cluster.nodes.iter_mut().for_each(|node| node.flushing = true);
    assert_eq!(client.await_lines(&mut cluster, 90), [":1"; 90]);
}

#[test]
fn scripts_on_one_key_share_entries() {
    let (mut cluster, [mut client, _]) = cluster_and_clients();
    let before = cluster.status(client.node, 0).commit_index;
    client.offer(&mut cluster, &vec![increment(&key(0, 0)); 300]);
    assert_eq!(client.await_lines(&mut cluster, 300), counted(300));
    let entries = cluster.status(client.node, 0).commit_index - before;
    assert!(entries <= 100, "{entries} entries");
}

#[test]
fn scripts_that_run_again_keep_their_order_among_plain_commands() {
    let (mut cluster, [mut client, _]) = cluster_and_clients();
    let line = |number| if number % 3 == 0 { String::from("INCR k") } else { increment("k") };
    client.offer(&mut cluster, &(0..30).map(line).collect::<Vec<_>>());
    assert!(client.received.filled().is_empty());
    assert_eq!(client.await_lines(&mut cluster, 30), counted(30));
}

/// Such a write could be the effect of a later command of the script's connection.
#[test]
fn a_script_that_runs_again_sees_no_write_that_has_arrived_after_it() {
    let (mut cluster, [mut client, mut other]) = cluster_and_clients();
    other.queue(&mut cluster, &["SET", "k", "10"]);
    client.offer(&mut cluster, &[increment("k")]);
    other.queue(&mut cluster, &["SET", "k", "20"]);
    cluster.send(client.node, &put("k", "30"));
    assert_eq!(client.await_reply(&mut cluster), ":11");
    assert_eq!(client.answer(&mut cluster, &["INCR", "k"]), ":31");
}

#[test]
fn scripts_wait_for_full_lanes_in_order_of_arrival() {
    let (mut cluster, mut clients) = clients_of_leader::<12>(|settings| settings.consensus.tick_us = 1);
    let long = [format!("{} {}", increment("k"), "v".repeat(600_000))];
    clients.iter_mut().rev().for_each(|client| client.offer(&mut cluster, &long));
    for (later, client) in clients.iter_mut().enumerate() {
        assert_eq!(client.await_reply(&mut cluster), format!(":{}", 12 - later));
    }
}
