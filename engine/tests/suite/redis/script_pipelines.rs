//! The scripts of one connection share commit rounds, and keep the order of its commands.

use super::{Client, clients_of_leader, counted, key};
use crate::cluster::{Cluster, group_of, put};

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
    let of_user = |user| {
        let mut scripted = (0..).map(|number| format!("a{user}-{number}"));
        let scripted = scripted.find(|key| group_of(key) == 0).expect("there are enough");
        [increment(&scripted), format!("INCR {}", key(1, user)), format!("EXISTS {}", key(1, user))]
    };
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

#[test]
fn a_write_does_not_reach_the_log_of_its_group_before_an_earlier_script() {
    let (mut cluster, [mut client, _]) = cluster_and_clients();
    let lock = (0..).map(|number| format!("lock{number}")).find(|lock| group_of(lock) == group_of("data")).unwrap();
    cluster.nodes.iter_mut().for_each(|node| node.flushing = false);
    client.offer(&mut cluster, &[increment("data"), format!("DEL {lock}")]);
    assert!(!client.received.filled().is_empty(), "the write waits in the buffer");
    cluster.nodes.iter_mut().for_each(|node| node.flushing = true);
    assert_eq!(client.await_lines(&mut cluster, 2), [":1", ":0"]);
}

#[test]
fn long_replies_after_short_ones_do_not_close_the_connection() {
    let (mut cluster, [mut client]) = clients_of_leader(|settings| {
        settings.consensus.tick_us = 1;
        settings.live.reply_bytes_max = 1 << 20;
    });
    client.offer(&mut cluster, &[increment("n"), increment("n"), String::from("SETRANGE k 299999 v")]);
    client.await_lines(&mut cluster, 3);
    client.offer(&mut cluster, &vec![String::from("EVAL return(redis.call('GET',KEYS[1])) 1 k"); 40]);
    cluster.tick(100); // the client reads nothing meanwhile
    assert_eq!(client.await_lines(&mut cluster, 40).len(), 40);
}

#[test]
fn a_pipeline_that_waits_for_scripts_does_not_wait_for_later_ones() {
    let (mut cluster, [mut scripted, mut plain]) = cluster_and_clients();
    scripted.offer(&mut cluster, &[increment("k")]);
    cluster.turn(scripted.node as usize - 1);
    plain.offer(&mut cluster, &vec![String::from("INCR k"); 20]);
    scripted.offer(&mut cluster, &[increment("k")]);
    let numbers: Vec<usize> =
        plain.await_lines(&mut cluster, 20).iter().map(|line| line[1..].parse().unwrap()).collect();
    assert_eq!(numbers[19] - numbers[0], 19, "{numbers:?}");
}
