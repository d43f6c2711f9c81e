//! A steady stream of writes: followers take turns, and none of them is left behind.
//!
//! Tests only.

use std::collections::VecDeque;

use crate::cluster::{Cluster, get, group_of, put, settings, with};
use ringraft_engine::ports::views::GroupView;
use ringraft_net::wire::AdminRequest;
use ringraft_wal::mem::MemDisk;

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
        (0..3).for_each(|slot| _ = cluster.turn(slot));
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
        let slot = follower as usize - 1;
        cluster.send(leader, &put("a", "1"));
        cluster.settle();
        cluster.nodes[slot].flushing = false;
        cluster.send(leader, &put("a", &"2".repeat(bytes)));
        cluster.turn(leader as usize - 1);
        cluster.turn(slot);
        let seen = view(&cluster, follower, group);
        assert_eq!(seen.last_applied < seen.commit_index, is_put_off, "{bytes} bytes");
        assert!(!cluster.nodes[slot].shard.disk::<MemDisk>().pending().is_empty(), "the flush is under way");
        assert_eq!(cluster.nodes[slot].shard.wants_turn(), is_put_off);
        cluster.turn(slot);
        assert_eq!(view(&cluster, follower, group).last_applied, seen.commit_index, "it does not wait for the disk");
    }
}

#[test]
fn a_read_that_asks_a_silent_follower_sets_an_alarm_for_the_other() {
    let mut alarms = 0;
    for step in [0, 1] {
        let (mut cluster, leader) = led_by_one();
        cluster.send(leader, &get("a"));
        cluster.settle();
        cluster.nodes[(leader + step) as usize % 3].paused = true;
        let reads = |cluster: &Cluster| cluster.nodes[leader as usize - 1].shard.status().counters.reads;
        let before = reads(&cluster);
        cluster.send(leader, &get("a"));
        cluster.settle();
        if reads(&cluster) == before {
            let node = &mut cluster.nodes[leader as usize - 1];
            node.clock_us = node.shard.alarm_us(false).expect("a deadline");
            alarms += 1;
            cluster.settle();
        }
        assert_eq!(reads(&cluster), before + 1);
    }
    assert_eq!(alarms, 1, "only one follower is asked");
}
