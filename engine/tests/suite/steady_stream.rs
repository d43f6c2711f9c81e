//! A steady stream of writes: followers take turns, none of them is left behind, and leaders share their flushes.
//!
//! Tests only.

use std::collections::VecDeque;

use crate::cluster::{Cluster, group_of, put, settings, settings_of, with};
use ringraft_engine::ports::views::GroupView;
use ringraft_net::slots::group_of_key;
use ringraft_net::wire::AdminRequest;

const STEP_US: u64 = 50;
const STEPS_A_TICK: u64 = 200;
/// Every follower receives an entry within this time, long before a tick would trigger it.
const SOON_US: u64 = 5_000;

/// Three nodes that batch requests, and the node that leads both groups.
fn led_by_one() -> (Cluster, u64) {
    let mut cluster =
        Cluster::of((1..=3).map(|node| with(settings(node, 3), |settings| settings.live.commit_delay_max_us = 3_000)));
    let to = cluster.leader(0);
    let from = cluster.leader(1);
    if from != to {
        cluster.administrate(from, &AdminRequest::Transfer { group: 1, to });
        cluster.tick(5);
    }
    assert_eq!((cluster.leader(0), cluster.leader(1)), (to, to));
    (cluster, to)
}

fn view(cluster: &Cluster, node: u64, group: u32) -> GroupView {
    let found = cluster.nodes[node as usize - 1].shard.group_views().find(|view| view.group == group);
    found.expect("a replica")
}

#[test]
fn a_group_with_few_writes_beside_a_stream_leaves_no_follower_behind() {
    let (mut cluster, leader) = led_by_one();
    let followers = || (1..=3).filter(|node| *node != leader);
    let key_of = |group| ["a", "b", "c", "d", "e"].into_iter().find(|key| group_of(key) == group).expect("a key");
    let mut proposed = [VecDeque::new(), VecDeque::new()];
    let (mut left_out, mut seen) = (0, 0);
    for step in 0..6_000 {
        for node in &mut cluster.nodes {
            node.clock_us += STEP_US;
            node.flushing = step % 4 == 0;
            if step % STEPS_A_TICK == 0 {
                node.show_clock();
                node.shard.tick();
            }
        }
        (0..3).for_each(|_| _ = cluster.send(leader, &put(key_of(0), "1")));
        let rounds = view(&cluster, leader, 0).last.index;
        if rounds >= seen + 2 {
            seen = rounds; // in every second round
            cluster.send(leader, &put(key_of(1), "1"));
        }
        (0..3).for_each(|place| _ = cluster.turn(place));
        for (group, proposed) in (0..).zip(&mut proposed) {
            let led = view(&cluster, leader, group);
            proposed.push_back(led.last.index);
            let soon = (proposed.len() as u64 > SOON_US / STEP_US).then(|| proposed.pop_front()).flatten();
            for follower in followers() {
                let last = view(&cluster, follower, group).last.index;
                left_out += u64::from(last < led.commit_index);
                assert!(soon <= Some(last), "step {step}: node {follower} lacks {soon:?} of group {group}, has {last}");
            }
        }
    }
    assert!(left_out > 500, "followers take turns: {left_out}");
}

#[test]
fn a_follower_starts_a_large_flush_before_it_applies() {
    for (bytes, is_put_off) in [(100, false), (13_000, true)] {
        let (mut cluster, leader) = led_by_one();
        let (follower, group) = (leader % 3 + 1, group_of("a"));
        let place = follower as usize - 1;
        cluster.send(leader, &put("a", "1"));
        cluster.settle();
        cluster.nodes[place].flushing = false;
        cluster.send(leader, &put("a", &"2".repeat(bytes)));
        cluster.turn(leader as usize - 1);
        cluster.turn(place);
        let seen = view(&cluster, follower, group);
        assert_eq!(seen.last_applied < seen.commit_index, is_put_off, "{bytes} bytes");
        assert!(!cluster.nodes[place].shard.disk().pending().is_empty(), "the flush is under way");
        assert_eq!(cluster.nodes[place].shard.wants_turn(), is_put_off);
        cluster.turn(place);
        assert_eq!(view(&cluster, follower, group).last_applied, seen.commit_index, "it does not wait for the disk");
    }
}

/// Three nodes that batch requests. Node `n` leads group `n - 1`.
fn led_by_all() -> Cluster {
    let batching = |node| with(settings_of(node, 3, 3), |settings| settings.live.commit_delay_max_us = 3_000);
    let mut cluster = Cluster::of((1..=3).map(batching));
    for (group, to) in (0..3).zip(1..) {
        let from = cluster.leader(group);
        if from != to {
            cluster.administrate(from, &AdminRequest::Transfer { group, to });
            cluster.tick(5);
        }
        assert_eq!(cluster.leader(group), to);
    }
    cluster
}

/// Sends a put to each of `leaders` in every step. Each flush takes four steps. Returns the flushes of each node.
fn stream_to(cluster: &mut Cluster, leaders: &[u64], steps: u64) -> [u64; 3] {
    let (mut flushes, mut busy_steps) = ([0; 3], [0; 3]);
    for _ in 0..steps {
        for leader in leaders {
            let is_led = |key: &String| u64::from(group_of_key(key.as_bytes(), 3)) + 1 == *leader;
            let key = (0..).map(|number| format!("{number}")).find(is_led).expect("a key");
            cluster.send(*leader, &put(&key, "1"));
        }
        cluster.nodes.iter_mut().for_each(|node| node.clock_us += STEP_US);
        for place in 0..3 {
            let node = &mut cluster.nodes[place];
            let pending = node.shard.disk().pending().len() as u64;
            busy_steps[place] = if pending == 0 { 0 } else { busy_steps[place] + 1 };
            node.flushing = busy_steps[place] == 4;
            if node.flushing {
                (flushes[place], busy_steps[place]) = (flushes[place] + pending, 0);
            }
            cluster.turn(place);
        }
    }
    flushes
}

#[test]
fn one_flush_takes_the_entries_of_all_leaders() {
    let mut cluster = led_by_all();
    let rounds = |cluster: &Cluster| [0, 1, 2].map(|group| view(cluster, u64::from(group) + 1, group).last.index);
    stream_to(&mut cluster, &[1], 7); // the nodes do not start in step
    stream_to(&mut cluster, &[1, 2], 5);
    stream_to(&mut cluster, &[1, 2, 3], 1_000);
    let before = rounds(&cluster);
    let flushes = stream_to(&mut cluster, &[1, 2, 3], 2_000);
    for ((before, after), flushes) in before.into_iter().zip(rounds(&cluster)).zip(flushes) {
        let own = after - before;
        assert!(own > 50 && flushes <= own + 1, "{flushes} flushes for {own} rounds of each leader");
    }
}

#[test]
fn an_alarm_starts_a_flush_that_waits_for_leaders_who_send_nothing() {
    let mut cluster = led_by_all();
    stream_to(&mut cluster, &[1, 2, 3], 1_000);
    let held_until_us = |cluster: &Cluster| cluster.nodes[0].shard.flush_held_until_us();
    (cluster.nodes[1].paused, cluster.nodes[2].paused) = (true, true);
    for _ in 0..SOON_US / STEP_US {
        if held_until_us(&cluster).is_none() {
            stream_to(&mut cluster, &[1], 1);
        }
    }
    let deadline_us = held_until_us(&cluster).expect("a flush waits");
    let node = &mut cluster.nodes[0];
    assert_eq!(node.shard.alarm_us(false), Some(deadline_us));
    (node.flushing, node.clock_us) = (true, deadline_us - 1);
    cluster.settle();
    assert!(cluster.status(1, 0).durable_index < view(&cluster, 1, 0).last.index);
    cluster.nodes[0].clock_us = deadline_us;
    cluster.settle();
    assert_eq!(cluster.status(1, 0).durable_index, view(&cluster, 1, 0).last.index);
}
