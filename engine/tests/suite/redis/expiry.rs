//! Keys expire by the time of the log, whatever the clocks of the nodes show.

use super::*;

#[test]
fn a_lock_is_free_when_its_time_has_passed_on_every_node() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let (mut client, mut reader) = (Client::new(&mut cluster, leader), Client::new(&mut cluster, leader % 3 + 1));
    let wait_ms = 20 * TICK_US / 1_000;
    let take = format!("SET {key} me NX PX {wait_ms}");
    assert_eq!(client.ask(&mut cluster, &take), "+OK\r\n");
    assert_eq!(client.ask(&mut cluster, &take), "$-1\r\n");
    assert_eq!(reader.ask(&mut cluster, "READONLY"), "+OK\r\n");
    cluster.tick(18);
    assert_eq!(reader.ask(&mut cluster, &format!("GET {key}")), "$2\r\nme\r\n");
    cluster.tick(4);
    assert_eq!(reader.ask(&mut cluster, &format!("GET {key}")), "$-1\r\n");
    assert_eq!(client.ask(&mut cluster, &take), "+OK\r\n");
    assert_eq!(client.ask(&mut cluster, &format!("TTL {key}")), format!(":{}\r\n", (wait_ms + 500) / 1_000));
    let next = {
        cluster.crash(leader);
        (0..200).for_each(|_| cluster.tick(1));
        cluster.leader(0)
    };
    let mut client = Client::new(&mut cluster, next);
    assert_eq!(client.ask(&mut cluster, &format!("GET {key}")), "$-1\r\n", "it does not return");
    assert_eq!(client.ask(&mut cluster, "DBSIZE"), ":0\r\n");
}

#[test]
fn a_replica_whose_clock_is_ahead_waits_no_longer_than_the_key_is_there() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let at = leader % 3 + 1;
    let (mut client, mut reader) = (Client::new(&mut cluster, leader), Client::new(&mut cluster, at));

    assert_eq!(client.ask(&mut cluster, &format!("SET {key} me PX {}", 10 * TICK_US / 1_000)), "+OK\r\n");
    assert_eq!(reader.ask(&mut cluster, "READONLY"), "+OK\r\n");
    cluster.tick(8);
    cluster.nodes[at as usize - 1].clock_us += 5 * TICK_US;
    assert_eq!(reader.ask(&mut cluster, &format!("GET {key}")), "", "it is due by this clock, and not by the leader's");
    (0..4).for_each(|_| reader.tick(&mut cluster));
    assert_eq!(reader.replied(), "$-1\r\n");
}

#[test]
fn a_follower_shows_no_expired_key_while_the_leader_cannot_commit_the_time() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let at = leader % 3 + 1;
    let (mut client, mut reader) = (Client::new(&mut cluster, leader), Client::new(&mut cluster, at));
    assert_eq!(client.ask(&mut cluster, &format!("SET {key} me PX {}", 10 * TICK_US / 1_000)), "+OK\r\n");
    assert_eq!(reader.ask(&mut cluster, "READONLY"), "+OK\r\n");
    cluster.tick(8);
    (1..=3).for_each(|node| cluster.nodes[node as usize - 1].flushing = node == at);
    cluster.tick(4);
    assert_eq!(reader.ask(&mut cluster, &format!("GET {key}")), "", "it waits for the time of the log");
    (0..25).for_each(|_| reader.tick(&mut cluster));
    let reply = reader.replied();
    assert!(reply.starts_with('-') && reply.contains("the log has not removed them yet"), "{reply}");
}

#[test]
fn a_calendar_that_was_wrong_for_a_moment_makes_no_lock_last_for_ever() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let (mut client, wait_ms) = (Client::new(&mut cluster, leader), 20 * TICK_US / 1_000);
    let take = format!("SET {key} me NX PX {wait_ms}");
    cluster.nodes[leader as usize - 1].ahead_ms = 100_000_000;
    cluster.tick(1);
    assert_eq!(client.ask(&mut cluster, &take), "+OK\r\n");
    cluster.nodes[leader as usize - 1].ahead_ms = 0;
    cluster.tick(18);
    assert_eq!(client.ask(&mut cluster, &take), "$-1\r\n");
    cluster.tick(6);
    assert_eq!(client.ask(&mut cluster, &take), "+OK\r\n");
}

#[test]
fn a_lock_outlives_a_restart_of_all_nodes() {
    let mut cluster = Cluster::new(3);
    cluster.nodes.iter_mut().for_each(|node| node.clock_us += 3_600_000_000); // the machines run for an hour
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let mut client = Client::new(&mut cluster, leader);
    let take = format!("SET {key} me NX PX {}", 200 * TICK_US / 1_000);
    assert_eq!(client.ask(&mut cluster, &take), "+OK\r\n");
    (1..=3).for_each(|node| cluster.crash(node));
    (1..=3).for_each(|node| cluster.restart(node));
    let leader = cluster.leader(0);
    cluster.tick(4);
    let mut client = Client::new(&mut cluster, leader);
    assert_eq!(client.answer(&mut cluster, &take.split(' ').collect::<Vec<_>>()), "$-1");
    cluster.tick(200);
    assert_eq!(client.ask(&mut cluster, &take), "+OK\r\n");
}

#[test]
fn a_read_of_a_due_key_waits_for_a_majority_that_confirms_the_time() {
    let mut cluster = Cluster::new(3);
    let (key, leader) = (key(0, 0), cluster.leader(0));
    cluster.tick(4);
    let mut client = Client::new(&mut cluster, leader);
    // No tick comes. Only the monotonic clock counts.
    for (passed_us, ahead_ms, expected) in [(2_000, 0, "$-1\r\n"), (0, 2, "$1\r\nv\r\n")] {
        cluster.nodes[leader as usize - 1].clock_us += 1_000;
        assert_eq!(client.ask(&mut cluster, &format!("SET {key} v PX 1")), "+OK\r\n");
        let node = &mut cluster.nodes[leader as usize - 1];
        (node.clock_us, node.ahead_ms) = (node.clock_us + passed_us, node.ahead_ms + ahead_ms);
        assert_eq!(client.ask(&mut cluster, &format!("GET {key}")), expected);
    }
}
