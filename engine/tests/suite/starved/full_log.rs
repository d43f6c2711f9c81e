//! Elections with full logs. Most of them begin with an entry that no snapshot can free, because it is not committed.

use ringraft_sim::kit::TestShard;
use ringraft_wal::WalConfig;
use ringraft_wal::mem::MemDisk;

use super::*;
use crate::cluster::{get, value, wal_config, with};

const SEGMENT_BYTES: u64 = 256 << 10;
const FILES: u32 = 3;
/// Two values of this size are more than a log can move.
const UNMOVABLE_BYTES: usize = 50_000;
const PARTITION: [(u64, u64); 2] = [(1, 2), (2, 1)];

/// Runs ticks in which the volume of node 1 allows its log only `FILES` files.
fn run_on_small_volume(cluster: &mut Cluster, ticks: u32) {
    run_with(cluster, ticks, |id, board| {
        if id == 1 {
            board.resources_mut().volume_bytes = vec![u64::from(FILES + 3) * SEGMENT_BYTES];
        }
    });
}

/// Two nodes in a partition, and the group in which both hold that entry. Another group has filled the log of node 1.
/// Two values of `ballast_bytes` are uncommitted too.
fn with_a_full_log(ballast_bytes: usize) -> (Cluster, u32) {
    let stuck = group_of("{k}");
    let other_key = ["a", "b", "c", "d", "e"].into_iter().find(|key| group_of(key) != stuck).expect("a key");
    let other = group_of(other_key);
    let own = |node| with(settings(node, 2), |own| own.initial[other as usize] = settings(node, 1).initial.remove(0));
    let mut cluster = Cluster::of((1..=2).map(own));
    let config = WalConfig {
        segment_bytes: SEGMENT_BYTES,
        batch_bytes_max: 64 << 10,
        record_bytes_max: 96 << 10,
        ..WalConfig::default()
    };
    let config = config.validate(*wal_config(1).identity()).unwrap();
    *cluster.nodes[0] = TestShard::start(own(1), &config, MemDisk::new(&config, FILES)).unwrap();
    cluster.link_all();
    cluster.retarget(other, &[1], &[]);
    run_on_small_volume(&mut cluster, 50);

    let leader = cluster.leader(stuck);
    cluster.cut = vec![(3 - leader, leader)];
    assert_eq!(cluster.ask(leader, &put("{k}", "in doubt")), None);
    for key in ["{k}1", "{k}2"] {
        assert_eq!(cluster.ask(leader, &put(key, &"x".repeat(ballast_bytes))), None);
    }
    cluster.cut = PARTITION.into();
    run_on_small_volume(&mut cluster, 1); // renews the credit for writes
    let is_full = (0..1_000).any(|_| !matches!(cluster.ask(1, &put(other_key, "")), Some(Outcome::Done(_))));
    assert!(is_full);
    (cluster, stuck)
}

#[test]
fn a_full_log_passes_its_limit_once_its_oldest_entries_can_be_committed() {
    let (mut cluster, stuck) = with_a_full_log(UNMOVABLE_BYTES);
    run_on_small_volume(&mut cluster, 100);
    assert_eq!(cluster.nodes[0].shard.disk().files().len(), FILES as usize, "the other group would fill a new file");
    cluster.cut.clear();
    run_on_small_volume(&mut cluster, 200);
    let leader = cluster.leader(stuck);
    assert_eq!(cluster.ask(leader, &get("{k}")), value("in doubt"));
}

#[test]
fn a_node_without_space_for_a_vote_grants_no_pre_vote() {
    let (mut cluster, stuck) = with_a_full_log(UNMOVABLE_BYTES);
    // Elections use up the blocks that are kept for votes. The node does not measure, so its limit stays.
    let refuses_votes = (0..50).any(|_| {
        cluster.cut = PARTITION.into();
        cluster.tick(50);
        cluster.cut.clear();
        cluster.tick(50);
        cluster.nodes[0].shard.status().counters.messages_refused_full > 0
    });
    assert!(refuses_votes);
    let term = cluster.status(2, stuck).term;
    cluster.tick(200);
    assert_eq!(cluster.status(2, stuck).term, term);
}

#[test]
fn a_full_log_passes_its_limit_to_move_its_oldest_entries() {
    let (mut cluster, _) = with_a_full_log(0);
    run_on_small_volume(&mut cluster, 200);
    assert!(!cluster.nodes[0].shard.status().wal.full);
}

#[test]
fn a_log_that_stays_without_space_is_reported_as_full() {
    let (mut cluster, _) = with_a_full_log(UNMOVABLE_BYTES);
    run_on_small_volume(&mut cluster, 100);
    let status = cluster.nodes[0].shard.status();
    assert!(status.wal.full && status.warnings.iter().any(|text| text.starts_with("the log is full")), "{status:?}");
}

/// Five nodes, their leader, and the only two that it reaches. All others reach each other.
fn with_a_leader_that_misses_two() -> (Cluster, [u64; 3]) {
    let mut cluster = Cluster::with_groups(5, 1);
    run_with(&mut cluster, 100, |_, _| {});
    let leader = cluster.leader(0);
    let [first, second, third, fourth] = [0, 1, 2, 3].map(|step| (leader + step) % 5 + 1);
    for node in [third, fourth] {
        cluster.cut.extend([(leader, node), (node, leader)]);
        cluster.nodes[leader as usize - 1].shard.peer_disconnected(NodeId(node));
    }
    (cluster, [leader, first, second])
}

#[test]
fn a_leader_whose_majority_includes_a_full_disk_makes_way_for_one_that_reaches_more_voters() {
    let (mut cluster, [old, sound, full]) = with_a_leader_that_misses_two();
    cluster.nodes[full as usize - 1].shard.disk().files_max = Some(3);
    let large = put("a", &"x".repeat(50_000));
    assert!((0..1_000).any(|_| cluster.ask(old, &large).is_none()), "24 MiB are full some time");
    // Its snapshots would free the log.
    cluster.nodes[full as usize - 1].flushing = false;
    run_with(&mut cluster, 150, |_, _| {});
    assert_eq!(cluster.leader(0), sound);
    assert!(matches!(cluster.ask(sound, &large), Some(Outcome::Done(_))));
}
