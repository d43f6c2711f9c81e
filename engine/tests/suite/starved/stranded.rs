//! A replica whose uncommitted entries hold a full log, and which is cut off from its leader but not from the followers.
//!
//! Node 1 has the small log, and is the only voter of group 1. Node 2 leads group 0.

use ringraft_engine::snapshot::ChunkBytes;
use ringraft_net::wire::Stranded;

use super::full_log::{
    FILES, PARTITION, SEGMENT_BYTES, UNMOVABLE_BYTES, fill_log, hand_over, keys, run_on_small_volume,
    with_small_logs_and,
};
use super::*;

/// A cluster in which node 1 has led group 0, and was cut off from all others with two uncommitted values of
/// `ballast_bytes`. Node 2 is the pinned leader now. A snapshot is sent at 4 KiB per tick.
fn with_a_deposed_leader(nodes: u64, ballast_bytes: usize) -> Cluster {
    let chunk_bytes = ChunkBytes::new(4 << 10).unwrap();
    let snapshots = SnapshotSettings { chunk_bytes, send_bytes_per_tick: 1, ..SnapshotSettings::default() };
    let voters: Vec<u64> = (1..=nodes).collect();
    let mut cluster = with_small_logs_and(snapshots, nodes, 1, &[&voters, &[1]]);
    let [stuck_key, _] = keys();
    hand_over(&mut cluster, 0, 1);
    run_on_small_volume(&mut cluster, 1); // renews the credit for writes
    cluster.cut = (2..=nodes).flat_map(|node| [(1, node), (node, 1)]).collect();
    for _ in 0..2 {
        cluster.nodes[0].clock_us += 100_000; // a round stops waiting for the one before it
        assert_eq!(cluster.ask(1, &put(&stuck_key, &"x".repeat(ballast_bytes))), None);
    }
    cluster.tick(100);
    hand_over(&mut cluster, 0, 2);
    cluster
}

/// Heals all links but `cut`, and then fills the log of node 1.
fn strand(cluster: &mut Cluster, cut: &[(u64, u64)]) {
    cluster.cut = cut.into();
    run_on_small_volume(cluster, 400);
    let status = cluster.status(1, 0);
    assert!(status.commit_index + 2 <= status.last_index, "{status:?}");
    assert_eq!(cluster.leader(0), 2, "a log with space asks for nothing");
    fill_log(cluster, &keys::<2>()[1]);
}

fn assert_is_free(cluster: &mut Cluster) {
    let leader = cluster.leader(0);
    assert_eq!(cluster.status(1, 0).last_applied, cluster.status(leader, 0).last_applied);
    assert!(matches!(cluster.ask(1, &put(&keys::<2>()[1], "fits")), Some(Outcome::Done(_))));
}

/// Lets the group write 300 KB and drop its log, so that node 1 needs a snapshot that takes 75 ticks.
fn outrun_node_1(cluster: &mut Cluster) {
    let [stuck_key, _] = keys();
    for number in 0..30 {
        let request = put(&format!("{{{stuck_key}}}{number}"), &"x".repeat(10_000));
        cluster.nodes[1].clock_us += 100_000;
        assert!(matches!(cluster.ask(2, &request), Some(Outcome::Done(_))));
        run_with(cluster, 1, |_, _| {});
    }
    cluster.tick(SnapshotSettings::default().timeout_ticks);
    for _ in 0..3 {
        assert!(matches!(cluster.ask(2, &put(&stuck_key, "new")), Some(Outcome::Done(_))));
        cluster.tick(5);
        for node in [2, 3] {
            cluster.administrate(node, &AdminRequest::Snapshot { group: 0 });
        }
        cluster.tick(40);
    }
    assert!(cluster.status(1, 0).last_index < cluster.status(3, 0).first_index);
}

#[test]
fn a_leader_hands_over_to_a_voter_that_reaches_a_stranded_replica() {
    let mut cluster = with_a_deposed_leader(3, UNMOVABLE_BYTES);
    strand(&mut cluster, &PARTITION);
    run_on_small_volume(&mut cluster, 200);
    assert_eq!(cluster.leader(0), 3);
    assert_is_free(&mut cluster);
}

#[test]
fn a_replica_that_hears_its_leader_but_cannot_answer_is_stranded_too() {
    let mut cluster = with_a_deposed_leader(3, 0);
    outrun_node_1(&mut cluster);
    cluster.nodes[0].shard.peer_disconnected(NodeId(2));
    strand(&mut cluster, &[(1, 2)]);
    assert_eq!(cluster.status(1, 0).leader, Some(2));
    run_on_small_volume(&mut cluster, 400);
    assert_eq!(cluster.leader(0), 3);
    assert_is_free(&mut cluster);
}

#[test]
fn a_replica_that_can_move_its_entries_asks_for_no_other_leader() {
    let mut cluster = with_a_deposed_leader(3, 0);
    let term = cluster.status(2, 0).term;
    strand(&mut cluster, &PARTITION);
    run_on_small_volume(&mut cluster, 200);
    assert_eq!(cluster.status(2, 0).term, term);
    assert!(!cluster.nodes[0].shard.status().wal.full);
}

#[test]
fn only_a_leader_that_the_stranded_replica_does_not_reach_hands_over() {
    for (reached, leader) in [(vec![1, 2, 3], 2), (vec![1, 3], 3)] {
        let mut cluster = Cluster::with_groups(3, 1);
        cluster.tick(50);
        hand_over(&mut cluster, 0, 2);
        let mut frame = Vec::new();
        Stranded { group: 0, reached }.append_frame(&mut frame);
        cluster.deliver(1, 3, &frame);
        cluster.tick(50);
        assert_eq!(cluster.leader(0), leader);
        let warnings = cluster.nodes[1].shard.status().warnings;
        assert_eq!(warnings.iter().any(|text| text.contains("hands group 0 to node 3")), leader == 3, "{warnings:?}");
    }
}

#[test]
fn a_drained_voter_leads_until_the_stranded_replica_has_its_snapshot() {
    let mut cluster = with_a_deposed_leader(3, UNMOVABLE_BYTES);
    outrun_node_1(&mut cluster);
    let term = cluster.status(2, 0).term;
    strand(&mut cluster, &PARTITION);
    // Node 1 counts as full before node 3 leads, so node 3 would hand over only to node 2.
    cluster.cut.push((1, 3));
    run_on_small_volume(&mut cluster, 60);
    cluster.cut = PARTITION.into();
    run_with(&mut cluster, 400, |id, board| {
        board.start_as(id == 3, 0, false);
        if id == 1 {
            board.resources_mut().volume_bytes = vec![u64::from(FILES + 3) * SEGMENT_BYTES];
        }
    });
    assert_eq!((cluster.leader(0), cluster.status(2, 0).term), (2, term + 2), "there and back");
    assert_eq!(cluster.status(1, 0).keys, 31);
    assert!(!cluster.nodes[0].shard.status().wal.full);
}

#[test]
fn a_voter_that_fails_to_take_over_makes_way_for_another_one() {
    for stopping in [3, 4] {
        let mut cluster = with_a_deposed_leader(5, UNMOVABLE_BYTES);
        strand(&mut cluster, &[(1, 2), (2, 1), (1, 5), (5, 1)]);
        cluster.nodes[stopping as usize - 1].shard.begin_stop(); // it declines each transfer
        run_on_small_volume(&mut cluster, 400);
        assert_eq!(cluster.leader(0), 7 - stopping);
        assert_is_free(&mut cluster);
    }
}
