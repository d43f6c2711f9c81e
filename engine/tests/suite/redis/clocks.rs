//! Wrong clocks spoil neither absolute times nor the length of locks, also across restarts.

use super::*;

const DAY_MS: u64 = 86_400_000;

fn true_ms(cluster: &Cluster) -> u64 {
    1_700_000_000_000 - 1_000 + cluster.nodes[0].clock_us / 1_000
}

/// Sets the clocks of the leader, or of all nodes, a day ahead for one `INCR`. Returns the cluster and the leader.
fn after_a_jump(nodes: u64, are_all_wrong: bool) -> (Cluster, u64) {
    let mut cluster = Cluster::new(nodes);
    let leader = cluster.leader(0);
    cluster.tick(25);
    let mut client = Client::new(&mut cluster, leader);
    assert_eq!(client.ask(&mut cluster, &format!("SET {} 1 EX 3600", key(0, 1))), "+OK\r\n");
    for ahead_ms in [DAY_MS, 0] {
        let wrong = (1..=nodes).filter(|node| are_all_wrong || *node == leader);
        wrong.for_each(|node| cluster.nodes[node as usize - 1].ahead_ms = ahead_ms);
        cluster.tick(45);
        assert!(client.ask(&mut cluster, &format!("INCR {}", key(0, 2))).starts_with(':'));
        let off_ms = cluster.nodes[leader as usize - 1].shard.room_status().clock_off_ms.unsigned_abs();
        assert!(off_ms.abs_diff(if are_all_wrong { 0 } else { ahead_ms }) < 100, "{off_ms}");
    }
    (cluster, leader)
}

fn times_are_right(cluster: &mut Cluster, leader: u64) {
    let (mut client, key) = (Client::new(cluster, leader), key(0, 0));
    let at_s = true_ms(cluster) / 1_000 + 3_600;
    assert_eq!(client.ask(cluster, &format!("SET {key} x EXAT {at_s}")), "+OK\r\n");
    assert_eq!(client.ask(cluster, &format!("EXPIRETIME {key}")), format!(":{at_s}\r\n"));
    let left = client.ask(cluster, &format!("TTL {key}"));
    assert!([":3599\r\n", ":3600\r\n"].contains(&&left[..]), "{left}");
    assert_eq!(client.ask(cluster, &format!("SET {key} me PX {}", 40 * TICK_US / 1_000)), "+OK\r\n");
    let held = (0..100).take_while(|_| {
        cluster.tick(1);
        client.ask(cluster, &format!("INCR {}", super::key(0, 2)));
        client.ask(cluster, &format!("EXISTS {key}")) == ":1\r\n"
    });
    assert!((38..=41).contains(&held.count()));
}

#[test]
fn the_clock_of_one_node_does_not_move_the_time_of_the_log() {
    let (mut cluster, leader) = after_a_jump(3, false);
    let mut client = Client::new(&mut cluster, leader);
    assert_eq!(client.ask(&mut cluster, &format!("EXISTS {}", key(0, 1))), ":1\r\n", "it has not expired early");
    assert_eq!(cluster.nodes[leader as usize - 1].shard.room_status().log_time_ahead_ms, 0);
    times_are_right(&mut cluster, leader);
}

/// Sets the clocks of all nodes, and lets them notice that.
fn set_clocks(cluster: &mut Cluster, ahead_ms: u64) {
    cluster.nodes.iter_mut().for_each(|node| node.ahead_ms = ahead_ms);
    cluster.tick(45);
}

#[test]
fn a_log_stays_behind_clocks_that_jump_ahead_and_says_so() {
    for nodes in [1, 3] {
        let (mut cluster, leader) = after_a_jump(nodes, true);
        set_clocks(&mut cluster, DAY_MS);
        set_clocks(&mut cluster, DAY_MS);
        let warnings = cluster.nodes[leader as usize - 1].shard.status().warnings.concat();
        assert!(warnings.contains("s behind the clocks"), "{warnings}");
        let mut client = Client::new(&mut cluster, leader);
        assert_eq!(client.ask(&mut cluster, &format!("EXISTS {}", key(0, 1))), ":1\r\n", "it has not expired early");
        set_clocks(&mut cluster, 0);
        times_are_right(&mut cluster, leader);
    }
}

/// A cluster whose log took its time from clocks that were a day ahead. They are corrected.
fn with_a_log_ahead(nodes: u64) -> Cluster {
    let mut cluster = Cluster::new(nodes);
    let leader = cluster.leader(0);
    for ahead_ms in [DAY_MS, 0] {
        set_clocks(&mut cluster, ahead_ms);
        assert!(Client::new(&mut cluster, leader).ask(&mut cluster, &format!("INCR {}", key(0, 2))).starts_with(':'));
    }
    cluster.tick(45);
    cluster
}

#[test]
fn a_log_that_got_ahead_says_so_and_translates_also_after_a_restart() {
    for nodes in [1, 3] {
        let mut cluster = with_a_log_ahead(nodes);
        let leader = cluster.leader(0);
        let status = cluster.nodes[leader as usize - 1].shard.status();
        assert!(status.room.log_time_ahead_ms.abs_diff(DAY_MS) < 1_000, "{:?}", status.room);
        assert!(status.warnings.concat().contains("the time of the log is 86"), "{:?}", status.warnings);
        times_are_right(&mut cluster, leader);
        (1..=nodes).for_each(|node| cluster.crash(node));
        (1..=nodes).for_each(|node| cluster.restart(node));
        let leader = cluster.leader(0);
        cluster.tick(25);
        times_are_right(&mut cluster, leader);
    }
}

#[test]
fn a_lock_that_is_asked_for_while_the_log_is_replayed_lasts_its_length() {
    let mut cluster = with_a_log_ahead(1);
    cluster.crash(1);
    cluster.nodes[0].clock_us += 6_000_000;
    cluster.restart(1);
    let (mut client, lock) = (Client::new(&mut cluster, 1), key(0, 0));
    let length = (40 * TICK_US / 1_000).to_string();
    cluster.nodes[0].show_clock();
    assert_eq!(client.answer(&mut cluster, &["SET", &lock, "first", "NX", "PX", &length]), "+OK");
    let held = (0..100).take_while(|_| {
        cluster.tick(1);
        client.answer(&mut cluster, &["SET", &lock, "second", "NX"]) != "+OK"
    });
    assert!((38..=41).contains(&held.count()));
}

#[test]
fn the_time_without_a_leader_counts_although_the_last_entry_was_not_known_to_be_committed() {
    let mut cluster = Cluster::new(3);
    let leader = cluster.leader(0);
    cluster.tick(25);
    let lock = key(0, 0);
    assert_eq!(Client::new(&mut cluster, leader).ask(&mut cluster, &format!("SET {lock} me EX 100")), "+OK\r\n");
    let follower = leader % 3 + 1;
    [leader, follower].into_iter().for_each(|node| cluster.crash(node));
    let survivor_ms = |cluster: &Cluster| cluster.nodes[follower as usize % 3].clock_us / 1_000;
    let since_ms = survivor_ms(&cluster);
    cluster.tick(400);
    let down = cluster.nodes.iter_mut().filter(|node| !node.up);
    down.for_each(|node| node.clock_us += 400 * TICK_US);
    cluster.restart(follower);
    let leader = cluster.leader(0);
    cluster.tick(25);
    let left = Client::new(&mut cluster, leader).answer(&mut cluster, &["PTTL", &lock]);
    let passed_ms = survivor_ms(&cluster) - since_ms;
    let late_ms = (left[1..].parse::<u64>().unwrap() + passed_ms).checked_sub(100_000);
    assert!(passed_ms > 4_000 && late_ms.is_some_and(|ms| ms < 300), "{left} after {passed_ms} ms");
}

/// A cluster in which all nodes know of a lock of 100 s. Returns it, a client of its leader, and when the lock ends.
fn with_a_lock() -> (Cluster, Client, u64) {
    let mut cluster = Cluster::new(3);
    let leader = cluster.leader(0);
    cluster.tick(45); // after two reports they know each other's clocks
    let mut client = Client::new(&mut cluster, leader);
    assert_eq!(client.ask(&mut cluster, &format!("SET {} me EX 100", key(0, 0))), "+OK\r\n");
    let end_ms = true_ms(&cluster) + 100_000;
    cluster.tick(5);
    (cluster, client, end_ms)
}

/// Lets four seconds pass, also on the machines that are down, and restarts `node`. Returns when that lock ends then.
fn end_after_an_outage(cluster: &mut Cluster, node: u64) -> u64 {
    cluster.tick(400);
    cluster.nodes.iter_mut().filter(|node| !node.up).for_each(|node| node.clock_us += 400 * TICK_US);
    let restarted_ms = true_ms(cluster);
    cluster.restart(node);
    cluster.tick(100);
    let leader = cluster.find_leader(0).expect("a leader");
    let left = Client::new(cluster, leader).ask(cluster, &format!("PTTL {}", key(0, 0)));
    restarted_ms + 100 * TICK_US / 1_000 + left[1..].trim_end().parse::<u64>().unwrap()
}

#[test]
fn a_leader_that_lost_its_majority_keeps_its_count_when_it_applies_its_own_last_time() {
    let (mut cluster, mut client, end_ms) = with_a_lock();
    (1..=3).filter(|node| *node != client.node).for_each(|node| cluster.crash(node));
    assert_eq!(client.ask(&mut cluster, &format!("INCR {}", key(0, 1))), "");
    let found_ms = end_after_an_outage(&mut cluster, client.node % 3 + 1);
    assert!((end_ms..end_ms + 20).contains(&found_ms), "{found_ms} instead of {end_ms}");
}

#[test]
fn the_time_without_a_leader_counts_although_the_only_witness_lacks_the_last_time() {
    let (mut cluster, mut client, end_ms) = with_a_lock();
    let successor = client.node % 3 + 1;
    let witness = successor % 3 + 1;
    cluster.cut.push((client.node, witness));
    assert_eq!(client.answer(&mut cluster, &["INCR", &key(0, 1)]), ":1");
    [client.node, successor].into_iter().for_each(|node| cluster.crash(node));
    let found_ms = end_after_an_outage(&mut cluster, successor);
    assert!((end_ms..end_ms + 20).contains(&found_ms), "{found_ms} instead of {end_ms}");
}
