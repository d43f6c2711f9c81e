//! What it costs to read a log in which the entries of many groups are mixed.

use crate::cluster::{Cluster, put, settings_of, with};
use ringraft_net::slots::group_of_key;
use ringraft_wal::mem::MemDisk;

const GROUPS: u32 = 32;
const ROUNDS: usize = 400;
const VALUE_BYTES: usize = 1_000;
/// About the size of each node's log after [`write`].
const LOG_BYTES: usize = GROUPS as usize * ROUNDS * VALUE_BYTES;

/// Writes to all groups in turns.
fn write(cluster: &mut Cluster) {
    let key_of =
        |group| (0..).map(|number| format!("{number}")).find(|key| group_of_key(key.as_bytes(), GROUPS) == group);
    let targets: Vec<_> = (0..GROUPS).map(|group| (cluster.leader(group), key_of(group).expect("a key"))).collect();
    for _ in 0..ROUNDS {
        for (leader, key) in &targets {
            cluster.send(*leader, &put(key, &"x".repeat(VALUE_BYTES)));
        }
        cluster.settle();
    }
}

/// Checks that all replicas have applied everything. Returns how often the busiest node has read its log.
fn times_read(cluster: &mut Cluster) -> f64 {
    cluster.tick(100);
    for group in 0..GROUPS {
        let states =
            [1, 2, 3].map(|node| cluster.status(node, group)).map(|state| (state.last_applied, state.state_hash));
        assert!(
            states[0].0 >= ROUNDS as u64 && states.iter().all(|state| *state == states[0]),
            "group {group}: {states:?}"
        );
    }
    let most = cluster.nodes.iter_mut().map(|node| node.shard.disk::<MemDisk>().read_bytes()).max();
    most.expect("three nodes") as f64 / LOG_BYTES as f64
}

#[test]
fn a_node_that_starts_again_does_not_read_its_log_once_for_each_group() {
    let mut cluster = Cluster::with_groups(3, GROUPS);
    write(&mut cluster);
    cluster.crash(3);
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    cluster.restart(3);
    let times = times_read(&mut cluster);
    assert!((0.9..4.0).contains(&times), "the log was read {times:.1} times");
}

#[test]
fn a_leader_does_not_read_its_log_once_for_each_group_that_a_follower_lacks() {
    let mut cluster = Cluster::with_groups(3, GROUPS);
    cluster.crash(3);
    write(&mut cluster);
    cluster.restart(3);
    let times = times_read(&mut cluster);
    assert!((0.5..4.0).contains(&times), "the log was read {times:.1} times");
}

#[test]
fn groups_that_feed_a_follower_over_a_slow_link_do_not_overflow_its_queue() {
    let short_queue = |node| with(settings_of(node, 3, GROUPS), |settings| settings.peer_queue_bytes_max = 3 << 20);
    let mut cluster = Cluster::of((1..=3).map(short_queue));
    cluster.crash(3);
    write(&mut cluster);
    cluster.restart(3);
    let dropped = |cluster: &mut Cluster| [0, 1].map(|slot| cluster.nodes[slot].shard.peers().dropped());
    let before = dropped(&mut cluster);
    for _ in 0..40 {
        for slot in 0..3 {
            // The disk serves many reads before the link takes anything.
            cluster.nodes[slot].shard.tick();
            (0..50).for_each(|_| _ = cluster.nodes[slot].turn().expect("a turn"));
            cluster.turn(slot);
        }
    }
    assert_eq!(dropped(&mut cluster), before);
    assert!(times_read(&mut cluster) > 0.5);
}
