//! A log that has reached `segments_max`, behind entries that a new leader replaces or commits.
//!
//! Node 1 has that log, and is the only voter of group 1, which fills it. All nodes hold the other groups.

use ringraft_raft::Membership;
use ringraft_sim::kit::TestShard;
use ringraft_wal::mem::{MemDisk, Survival};
use ringraft_wal::{ValidConfig, WalConfig};

use super::full_log::{FILES, SEGMENT_BYTES, UNMOVABLE_BYTES, fill_log, hand_over, keys, run_on_small_volume};
use super::*;
use crate::cluster::{settings_of, wal_config, with};

fn small_log() -> ValidConfig {
    let config = WalConfig {
        segment_bytes: SEGMENT_BYTES,
        segments_max: FILES,
        batch_bytes_max: 64 << 10,
        record_bytes_max: 96 << 10,
        ..WalConfig::default()
    };
    config.validate(*wal_config(1).identity()).unwrap()
}

fn start_node_1(nodes: u64, disk: MemDisk) -> TestShard {
    TestShard::start(own_settings(1, nodes), &small_log(), disk).unwrap()
}

fn own_settings(node: u64, nodes: u64) -> ringraft_engine::shard::ShardSettings {
    let all = Membership::new((1..=nodes).map(NodeId).collect());
    with(settings_of(node, nodes, 3), |own| own.initial = vec![all.clone(), Membership::new(vec![NodeId(1)]), all])
}

fn cluster_of(nodes: u64) -> Cluster {
    let mut cluster = Cluster::of((1..=nodes).map(|node| own_settings(node, nodes)));
    *cluster.nodes[0] = start_node_1(nodes, MemDisk::new(&small_log(), FILES));
    cluster.link_all();
    cluster.retarget(1, &[1], &[]);
    run_on_small_volume(&mut cluster, 50);
    cluster
}

fn isolate(cluster: &mut Cluster, node: u64) {
    cluster.cut = (1..=cluster.nodes.len() as u64).flat_map(|other| [(node, other), (other, node)]).collect();
}

/// Lets the leader of group 0 append more than a log can move. It gets no majority for that.
fn append_ballast(cluster: &mut Cluster, leader: u64) {
    for _ in 0..2 {
        cluster.nodes[leader as usize - 1].clock_us += 100_000; // a round stops waiting for the one before it
        assert_eq!(cluster.ask(leader, &put(&keys::<3>()[0], &"x".repeat(UNMOVABLE_BYTES))), None);
    }
}

/// Node 1 has led group 0, and has appended entries while it was cut off. The others have elected a new leader.
fn with_a_stale_tail(nodes: u64) -> Cluster {
    let mut cluster = cluster_of(nodes);
    hand_over(&mut cluster, 0, 1);
    run_on_small_volume(&mut cluster, 1); // renews the credit for writes
    isolate(&mut cluster, 1);
    append_ballast(&mut cluster, 1);
    fill_log(&mut cluster, &keys::<3>()[1]);
    cluster.tick(100);
    cluster
}

/// Heals all links, and checks that node 1 catches up, takes writes again, and can read its log back.
fn assert_gets_free(cluster: &mut Cluster) {
    run_on_small_volume(cluster, 50);
    assert!(!matches!(cluster.ask(1, &put(&keys::<3>()[1], "")), Some(Outcome::Done(_))), "the log is full");
    cluster.cut.clear();
    run_on_small_volume(cluster, 300);

    let leader = cluster.leader(0);
    let state = |cluster: &Cluster, node| {
        let status = cluster.status(node, 0);
        (status.last_index, status.last_applied, status.state_hash)
    };
    assert_eq!(state(cluster, 1), state(cluster, leader));
    assert!(matches!(cluster.ask(1, &put(&keys::<3>()[1], "fits")), Some(Outcome::Done(_))));

    let disk = cluster.nodes[0].shard.disk::<MemDisk>().crash(&mut |_, _| Survival::Lost);
    *cluster.nodes[0] = start_node_1(cluster.nodes.len() as u64, disk);
    cluster.link_all();
    run_on_small_volume(cluster, 100);
    let leader = cluster.leader(0);
    assert_eq!(state(cluster, 1), state(cluster, leader));
}

#[test]
fn the_first_entry_of_a_new_leader_cuts_the_tail() {
    for nodes in [3, 5] {
        assert_gets_free(&mut with_a_stale_tail(nodes));
    }
}

#[test]
fn a_leader_that_has_gone_on_finds_where_the_logs_differ() {
    let mut cluster = with_a_stale_tail(3);
    for to in [2, 3, 2] {
        hand_over(&mut cluster, 0, to);
        cluster.nodes[to as usize - 1].clock_us += 100_000;
        assert!(matches!(cluster.ask(to, &put(&keys::<3>()[0], &"y".repeat(40_000))), Some(Outcome::Done(_))));
    }
    assert_gets_free(&mut cluster);
}

#[test]
fn the_tail_is_cut_although_elections_have_used_up_the_space_for_terms() {
    let mut cluster = with_a_stale_tail(3);
    hand_over(&mut cluster, 0, 2);

    // Node 1 hears only node 3, whose terms in group 2 use up the space.
    cluster.cut = vec![(1, 2), (2, 1), (1, 3)];
    let refuses_terms = (0..50).any(|round| {
        hand_over(&mut cluster, 2, 2 + round % 2);
        cluster.nodes[0].shard.status().counters.messages_refused_full > 0
    });
    isolate(&mut cluster, 1);
    hand_over(&mut cluster, 0, 3);
    assert!(refuses_terms && cluster.status(1, 0).term < cluster.status(3, 0).term);
    assert_gets_free(&mut cluster);
}

/// The leader's entry at the conflict is large, because it belongs to an earlier term than the tail.
#[test]
fn the_own_first_entry_of_a_lost_term_cuts_the_tail() {
    let mut cluster = cluster_of(3);
    hand_over(&mut cluster, 0, 3);
    run_on_small_volume(&mut cluster, 5);
    isolate(&mut cluster, 3);
    append_ballast(&mut cluster, 3);

    // Node 1 wins the vote of node 2, which then gets none of its entries.
    let term = cluster.status(2, 0).term;
    for _ in 0..15 {
        for slot in [0, 1] {
            cluster.nodes[slot].clock_us += cluster.nodes[slot].tick_us;
            cluster.nodes[slot].show_clock();
            cluster.nodes[slot].shard.tick();
        }
        for slot in [0, 1].repeat(20) {
            cluster.turn(slot);
            if cluster.status(2, 0).term > term && !cluster.cut.contains(&(1, 2)) {
                cluster.cut.push((1, 2));
            }
        }
    }
    assert_eq!(cluster.status(1, 0).role, "leader");
    isolate(&mut cluster, 1);
    // A leader that has committed nothing yet takes writes only while it has ample space.
    run_with(&mut cluster, 1, |_, board| board.resources_mut().volume_bytes = vec![1 << 40]);
    append_ballast(&mut cluster, 1);
    fill_log(&mut cluster, &keys::<3>()[1]);
    cluster.tick(100);

    let lost_index = cluster.status(1, 0).commit_index + 1;
    let term_at = |node: usize| cluster.nodes[node].shard.term_at(0, lost_index);
    assert!(term_at(1) < term_at(0) && term_at(1) == term_at(2), "{:?}", cluster.status(1, 0));
    assert_gets_free(&mut cluster);
}

#[test]
fn a_tail_that_the_new_leader_has_too_is_committed() {
    let mut cluster = cluster_of(3);
    hand_over(&mut cluster, 0, 1);
    run_on_small_volume(&mut cluster, 1);
    cluster.cut = vec![(2, 1), (3, 1)];
    append_ballast(&mut cluster, 1);
    cluster.tick(3);
    isolate(&mut cluster, 1);
    fill_log(&mut cluster, &keys::<3>()[1]);
    cluster.tick(100);

    let leader = cluster.leader(0);
    assert_eq!(cluster.status(leader, 0).keys, 1);
    assert_gets_free(&mut cluster);
}
