//! A leader with a large log, whose followers must take its uncommitted entries into small ones.
//!
//! Node 1 leads. The logs begin large, and a node gets a small one by a restart.

use ringraft_engine::shard::ShardSettings;
use ringraft_net::slots::group_of_key;
use ringraft_raft::Membership;
use ringraft_sim::kit::TestShard;
use ringraft_wal::mem::MemDisk;
use ringraft_wal::{ValidConfig, WalConfig};

use super::full_log::hand_over;
use super::*;
use crate::cluster::{settings_of, wal_config, with};

const SEGMENT_BYTES: u64 = 256 << 10;
/// The `segments_max` of a small log. It has two files, and may borrow one.
const SMALL: u32 = 3;
const LARGE: u32 = 1_000;
const VALUE_BYTES: usize = 20_000;
/// This many values are several times as much as a small log holds.
const MANY: usize = 120;

fn log_of(node: u64, segments_max: u32) -> ValidConfig {
    let config = WalConfig {
        segment_bytes: SEGMENT_BYTES,
        segments_max,
        segments_ready: 1,
        batch_bytes_max: 64 << 10,
        record_bytes_max: 48 << 10,
        ..WalConfig::default()
    };
    config.validate(*wal_config(node).identity()).unwrap()
}

/// A cluster with these voters for each group. The first voter of a group leads it.
fn cluster_of(nodes: u64, voters: &[Vec<u64>], segments_max: impl Fn(u64) -> u32) -> Cluster {
    let members = |voters: &Vec<u64>| Membership::new(voters.iter().copied().map(NodeId).collect());
    let own = |node| -> ShardSettings {
        with(settings_of(node, nodes, voters.len() as u32), |own| {
            own.initial = voters.iter().map(members).collect();
            own.entry_bytes_max = 32 << 10;
            own.live.snapshots.segments = LARGE as usize;
        })
    };

    let mut cluster = Cluster::of((1..=nodes).map(own));
    for node in 1..=nodes {
        let log = log_of(node, segments_max(node));
        *cluster.nodes[node as usize - 1] = TestShard::start(own(node), &log, MemDisk::new(&log, 2)).unwrap();
    }
    cluster.link_all();
    for (group, voters) in (0..).zip(voters).filter(|(_, voters)| voters.len() < nodes as usize) {
        cluster.retarget(group, voters, &[]);
    }

    run(&mut cluster, 50);
    for (group, voters) in (0..).zip(voters) {
        if cluster.leader(group) != voters[0] {
            hand_over(&mut cluster, group, voters[0]);
        }
    }
    run(&mut cluster, 1);
    cluster
}

fn run(cluster: &mut Cluster, ticks: u32) {
    run_with(cluster, ticks, |_, _| {});
}

fn restart(cluster: &mut Cluster, node: u64, segments_max: u32) {
    let disk = cluster.disk_now(node);
    let restarted = &mut cluster.nodes[node as usize - 1];
    restarted.settings.incarnation += 1;
    **restarted = TestShard::start(restarted.settings.clone(), &log_of(node, segments_max), disk).unwrap();
    cluster.link_all();
}

fn cut_off(cluster: &mut Cluster, node: u64, others: impl IntoIterator<Item = u64>) {
    cluster.cut.extend(others.into_iter().flat_map(|other| [(node, other), (other, node)]));
}

fn key_of(group: u32, groups: u32) -> String {
    let mut keys = (0..10_000).map(|number| format!("key{number}"));
    keys.find(|key| group_of_key(key.as_bytes(), groups) == group).expect("a key")
}

/// Asks `node` to put a value of `bytes`, in a commit round of its own.
fn write(cluster: &mut Cluster, node: u64, key: &str, bytes: usize) -> Option<Outcome> {
    cluster.nodes[node as usize - 1].clock_us += 100_000; // a round stops waiting for the one before it
    cluster.ask(node, &put(key, &"x".repeat(bytes)))
}

#[track_caller]
fn assert_serves(cluster: &mut Cluster, group: u32, groups: u32) {
    let leader = cluster.find_leader(group).unwrap_or_else(|| panic!("group {group} of {groups} is blocked"));
    let delete = Operation::Delete { key: key_of(group, groups).into() };
    let outcome = cluster.ask(leader, &Request { operations: vec![delete], ..Request::default() });
    assert!(matches!(outcome, Some(Outcome::Done(_))), "group {group} of {groups}: {outcome:?}");
}

#[test]
fn followers_with_small_logs_commit_what_a_leader_has_kept_without_them() {
    for (nodes, groups, running) in [(3, 1, 3), (3, 4, 3), (3, 4, 2), (3, 60, 2), (5, 4, 5), (5, 4, 3)] {
        let mut cluster = cluster_of(nodes, &vec![(1..=nodes).collect(); groups as usize], |_| LARGE);
        cut_off(&mut cluster, 1, 2..=nodes);
        for group in (0..groups).cycle().take(MANY) {
            assert_eq!(write(&mut cluster, 1, &key_of(group, groups), VALUE_BYTES), None);
        }

        // The followers have less room than when the entries were made. Only node 1 can win the next elections.
        cluster.cut.clear();
        (nodes / 2 + 2..=nodes).for_each(|node| cluster.crash(node));
        (1..=nodes).for_each(|node| restart(&mut cluster, node, if node == 1 { LARGE } else { SMALL }));
        run(&mut cluster, 100);

        cluster.nodes[..running].iter_mut().for_each(|node| node.up = true);
        cluster.link_all();
        run(&mut cluster, 200);
        (0..groups).for_each(|group| assert_serves(&mut cluster, group, groups));
    }
}

#[test]
fn a_group_that_waits_for_other_nodes_leaves_room_for_a_majority_that_works() {
    let mut cluster = cluster_of(4, &[vec![1, 2, 3], vec![1, 2, 4]], |_| LARGE);
    cut_off(&mut cluster, 1, [2, 3]);
    for _ in 0..MANY {
        assert_eq!(write(&mut cluster, 1, &key_of(0, 2), VALUE_BYTES), None);
    }

    for _ in 0..MANY {
        assert!(matches!(write(&mut cluster, 1, &key_of(1, 2), VALUE_BYTES), Some(Outcome::Done(_))));
    }
}

#[test]
fn writes_that_wait_for_room_go_on_without_a_tick() {
    let mut cluster = cluster_of(3, &vec![vec![1, 2, 3]; 4], |_| LARGE);
    let requests = (0..4).cycle().take(MANY).map(|group| put(&key_of(group, 4), &"x".repeat(VALUE_BYTES)));
    let sent: Vec<u32> = requests.map(|request| cluster.send(1, &request)).collect();
    cluster.settle();

    for correlation in sent {
        let outcome = cluster.answers.replies.remove(&correlation).map(|reply| reply.outcome);
        assert!(matches!(outcome, Some(Outcome::Done(_))), "{outcome:?}");
    }
}

#[test]
fn a_follower_with_a_small_log_catches_up_with_a_restarted_leader_that_needs_it() {
    let mut cluster = cluster_of(3, &[vec![1, 2, 3]], |node| if node == 3 { SMALL } else { LARGE });
    cut_off(&mut cluster, 3, [1, 2]);
    for _ in 0..MANY {
        assert!(matches!(write(&mut cluster, 1, "key", VALUE_BYTES), Some(Outcome::Done(_))));
    }
    run(&mut cluster, 10); // the leader notes what is committed

    cluster.crash(2);
    cluster.cut.clear();
    restart(&mut cluster, 1, LARGE);
    run(&mut cluster, 500);
    assert_serves(&mut cluster, 0, 1);
}

#[test]
fn two_logs_that_wait_for_each_other_get_free_with_one_file_to_borrow() {
    let mut cluster = cluster_of(2, &[vec![1, 2], vec![2, 1], vec![1], vec![2]], |_| SMALL);
    cut_off(&mut cluster, 1, [2]);
    for (leader, group) in [(1, 0), (2, 1)].repeat(3) {
        assert_eq!(write(&mut cluster, leader, &key_of(group, 4), VALUE_BYTES), None);
    }
    for (node, group) in [(1, 2), (2, 3)] {
        run(&mut cluster, 1); // renews the credit for writes
        let key = key_of(group, 4);
        assert!((0..1_000).any(|_| !matches!(write(&mut cluster, node, &key, 0), Some(Outcome::Done(_)))));
    }

    // Both must borrow their file for an election, before they know that the other one needs it too.
    run(&mut cluster, 100);
    cluster.cut.clear();
    run(&mut cluster, 500);
    (0..4).for_each(|group| assert_serves(&mut cluster, group, 4));
}
