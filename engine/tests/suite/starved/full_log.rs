//! Elections with full logs. Most of them begin with an entry that no snapshot can free, because it is not committed.

use ringraft_net::slots::group_of_key;
use ringraft_raft::Membership;
use ringraft_sim::kit::TestShard;
use ringraft_wal::mem::MemDisk;
use ringraft_wal::{DiskOperation, WalConfig};

use super::*;
use crate::cluster::{get, settings_of, value, wal_config, with};

/// A leader of five nodes may keep a fifth of this uncommitted, which is enough for entries that cannot move.
pub(super) const SEGMENT_BYTES: u64 = 512 << 10;
pub(super) const FILES: u32 = 3;
/// Two values of this size are more than a log can move.
pub(super) const UNMOVABLE_BYTES: usize = 50_000;
pub(super) const PARTITION: [(u64, u64); 2] = [(1, 2), (2, 1)];

/// Runs ticks in which the volume of node 1 allows its log only `FILES` files.
pub(super) fn run_on_small_volume(cluster: &mut Cluster, ticks: u32) {
    run_on_small_volumes(cluster, 1, ticks);
}

/// Runs ticks in which the volumes of the first `small_nodes` allow each log only `FILES` files.
fn run_on_small_volumes(cluster: &mut Cluster, small_nodes: u64, ticks: u32) {
    run_with(cluster, ticks, |id, board| {
        if id <= small_nodes {
            board.resources_mut().volume_bytes = vec![u64::from(FILES + 3) * SEGMENT_BYTES];
        }
    });
}

/// A cluster with these voters for each group. The log of node 1 has `FILES` small files.
fn with_a_small_log(nodes: u64, voters: &[&[u64]]) -> Cluster {
    with_small_logs(nodes, 1, voters)
}

/// A cluster with these voters for each group. The logs of the first `small_nodes` have `FILES` small files.
fn with_small_logs(nodes: u64, small_nodes: u64, voters: &[&[u64]]) -> Cluster {
    with_small_logs_and(SnapshotSettings::default(), nodes, small_nodes, voters)
}

/// Like [`with_small_logs`], with these settings for snapshots.
pub(super) fn with_small_logs_and(
    snapshots: SnapshotSettings,
    nodes: u64,
    small_nodes: u64,
    voters: &[&[u64]],
) -> Cluster {
    let members = |voters: &&[u64]| Membership::new(voters.iter().copied().map(NodeId).collect());
    let own = |node| {
        with(settings_of(node, nodes, voters.len() as u32), |own| {
            own.initial = voters.iter().map(members).collect();
            own.live.snapshots = snapshots;
        })
    };
    let mut cluster = Cluster::of((1..=nodes).map(own));
    for node in 1..=small_nodes {
        let config = WalConfig {
            segment_bytes: SEGMENT_BYTES,
            batch_bytes_max: 64 << 10,
            record_bytes_max: 96 << 10,
            ..WalConfig::default()
        };
        let config = config.validate(*wal_config(node).identity()).unwrap();
        *cluster.nodes[node as usize - 1] = TestShard::start(own(node), &config, MemDisk::new(&config, FILES)).unwrap();
    }
    cluster.link_all();
    for (group, voters) in (0..).zip(voters).filter(|(_, voters)| voters.len() < nodes as usize) {
        cluster.retarget(group, voters, &[]);
    }
    run_on_small_volumes(&mut cluster, small_nodes, 50);
    cluster
}

/// One key of each of `N` groups.
pub(super) fn keys<const N: usize>() -> [String; N] {
    std::array::from_fn(|group| {
        let mut keys = (0..100).map(|number| format!("key{number}"));
        keys.find(|key| group_of_key(key.as_bytes(), N as u32) == group as u32).expect("a key")
    })
}

pub(super) fn hand_over(cluster: &mut Cluster, group: u32, to: u64) {
    let leader = cluster.leader(group);
    cluster.administrate(leader, &AdminRequest::Transfer { group, to });
    cluster.tick(5);
    assert_eq!(cluster.leader(group), to);
}

/// Fills the log of node 1, which is the only voter of the key's group.
pub(super) fn fill_log(cluster: &mut Cluster, key: &str) {
    run_on_small_volume(cluster, 1); // renews the credit for writes
    let is_full = (0..1_000).any(|_| !matches!(cluster.ask(1, &put(key, "")), Some(Outcome::Done(_))));
    assert!(is_full);
}

/// Two nodes in a partition, and the group in which both hold that entry. Another group has filled the log of node 1.
/// Two values of `ballast_bytes` are uncommitted too.
fn with_a_full_log(ballast_bytes: usize) -> (Cluster, u32) {
    let stuck = group_of("{k}");
    let mut voters: [&[u64]; 2] = [&[1], &[1]];
    voters[stuck as usize] = &[1, 2];
    let mut cluster = with_a_small_log(2, &voters);

    let leader = cluster.leader(stuck);
    cluster.cut = vec![(3 - leader, leader)];
    assert_eq!(cluster.ask(leader, &put("{k}", "in doubt")), None);
    for key in ["{k}1", "{k}2"] {
        assert_eq!(cluster.ask(leader, &put(key, &"x".repeat(ballast_bytes))), None);
    }
    cluster.cut = PARTITION.into();
    fill_log(&mut cluster, &keys::<2>()[1 - stuck as usize]);
    (cluster, stuck)
}

#[test]
fn a_full_log_passes_its_limit_once_its_oldest_entries_can_be_committed() {
    let (mut cluster, stuck) = with_a_full_log(UNMOVABLE_BYTES);
    run_on_small_volume(&mut cluster, 100);
    assert_eq!(
        cluster.nodes[0].shard.disk::<MemDisk>().files().len(),
        FILES as usize,
        "the other group would fill a new file"
    );
    cluster.cut.clear();
    run_on_small_volume(&mut cluster, 200);
    let leader = cluster.leader(stuck);
    assert_eq!(cluster.ask(leader, &get("{k}")), value("in doubt"));
}

#[test]
fn two_full_logs_whose_oldest_entries_wait_for_each_other_get_free() {
    let [first_key, second_key, first_filler, second_filler] = keys();
    let mut cluster = with_small_logs(2, 2, &[&[1, 2], &[1, 2], &[1], &[2]]);
    hand_over(&mut cluster, 0, 1);
    hand_over(&mut cluster, 1, 2);
    run_on_small_volumes(&mut cluster, 2, 1);
    cluster.cut = PARTITION.into();
    for (leader, key) in [(1, &first_key), (2, &second_key)].repeat(2) {
        cluster.nodes[leader as usize - 1].clock_us += 100_000; // a round stops waiting for the one before it
        assert_eq!(cluster.ask(leader, &put(key, &"x".repeat(UNMOVABLE_BYTES))), None);
    }
    for (node, key) in [(1, &first_filler), (2, &second_filler)] {
        run_on_small_volumes(&mut cluster, 2, 1); // renews the credit for writes
        cluster.nodes[node as usize - 1].clock_us += 100_000;
        assert!((0..1_000).any(|_| !matches!(cluster.ask(node, &put(key, "")), Some(Outcome::Done(_)))));
    }
    cluster.cut.clear();
    run_on_small_volumes(&mut cluster, 2, 300);
    for (node, group) in [(1, 0), (1, 1), (2, 0), (2, 1)] {
        let status = cluster.status(node, group);
        assert!(cluster.nodes[node as usize - 1].shard.status().counters.appends_refused_full > 0);
        assert_eq!((status.keys, status.last_applied), (1, status.last_index), "node {node}, group {group}");
    }
}

#[test]
fn a_node_without_space_for_a_vote_grants_no_pre_vote() {
    let [stuck_key, _, own_key] = keys();
    let mut cluster = with_a_small_log(3, &[&[1, 2], &[1, 3], &[1]]);
    hand_over(&mut cluster, 0, 1);
    cluster.cut = PARTITION.into();
    for _ in 0..2 {
        assert_eq!(cluster.ask(1, &put(&stuck_key, &"x".repeat(UNMOVABLE_BYTES))), None);
    }
    fill_log(&mut cluster, &own_key);

    // Elections of group 1 use up the blocks that are kept for votes. The node does not measure, so its limit stays.
    let refuses_votes = (0..50).any(|_| {
        cluster.cut.extend([(1, 3), (3, 1)]);
        cluster.tick(50);
        cluster.cut = PARTITION.into();
        cluster.tick(50);
        cluster.nodes[0].shard.status().counters.messages_refused_full > 0
    });
    assert!(refuses_votes);
    let term = cluster.status(3, 1).term;
    cluster.tick(200);
    assert_eq!(cluster.status(3, 1).term, term);
}

#[test]
fn a_full_log_passes_its_limit_to_move_its_oldest_entries() {
    let (mut cluster, _) = with_a_full_log(0);
    run_on_small_volume(&mut cluster, 200);
    assert!(!cluster.nodes[0].shard.status().wal.full);
}

#[test]
fn the_file_that_a_log_has_borrowed_is_kept_for_its_oldest_entries() {
    let [stuck_key, busy_key] = keys();
    let mut cluster = with_a_small_log(4, &[&[1, 2], &[1, 3, 4]]);
    hand_over(&mut cluster, 0, 1);
    hand_over(&mut cluster, 1, 3);
    cluster.cut = PARTITION.into();
    assert_eq!(cluster.ask(1, &put(&stuck_key, &"x".repeat(20_000))), None);

    // The entry is read slowly for its move, while the other group writes several times as much as the log holds.
    cluster.nodes[0].flushing = false;
    let is_no_read = |operation: &DiskOperation| !matches!(operation, DiskOperation::Read { .. });
    for _ in 0..600 {
        assert!(matches!(cluster.ask(3, &put(&busy_key, &"x".repeat(3_000))), Some(Outcome::Done(_))));
        run_on_small_volume(&mut cluster, 1);
        let shard = &mut cluster.nodes[0].shard;
        while let Some(position) = shard.disk::<MemDisk>().pending().iter().position(is_no_read) {
            let completion = shard.disk::<MemDisk>().finish(position);
            shard.disk_done(completion);
        }
    }
    assert_eq!(cluster.nodes[0].shard.disk::<MemDisk>().files().len(), FILES as usize + 1);
    assert!(cluster.nodes[0].shard.status().wal.full, "it takes no entries of the other group, and says so");

    cluster.nodes[0].flushing = true;
    run_on_small_volume(&mut cluster, 500);
    assert_eq!(cluster.status(1, 1).last_applied, cluster.status(3, 1).last_applied);
}

/// The log of node 1 is full behind its entries of group 0, and takes no more votes. That group has gone on without it.
fn behind_a_compacted_leader() -> Cluster {
    let [stuck_key, _, own_key] = keys();
    let isolation = [(1, 2), (2, 1), (1, 3), (3, 1)];
    let mut cluster = with_a_small_log(5, &[&[1, 2, 3], &[1, 4, 5], &[1]]);
    hand_over(&mut cluster, 0, 1);
    cluster.cut = isolation.into();
    for _ in 0..2 {
        assert_eq!(cluster.ask(1, &put(&stuck_key, &"x".repeat(UNMOVABLE_BYTES))), None);
    }
    fill_log(&mut cluster, &own_key);
    cluster.tick(100);

    // Elections of another group use up the blocks for votes. The node does not measure, so its limit stays.
    let refuses_votes = (0..50).any(|round| {
        hand_over(&mut cluster, 1, 4 + round % 2);
        cluster.nodes[0].shard.status().counters.messages_refused_full > 0
    });
    assert!(refuses_votes);

    // The others drop their logs, so they can only send a snapshot.
    cluster.tick(SnapshotSettings::default().timeout_ticks);
    let leader = cluster.leader(0);
    for _ in 0..3 {
        assert!(matches!(cluster.ask(leader, &put(&stuck_key, "new")), Some(Outcome::Done(_))));
        for node in [2, 3] {
            cluster.administrate(node, &AdminRequest::Snapshot { group: 0 });
            cluster.tick(40);
        }
    }
    cluster
}

#[test]
fn a_full_log_takes_the_snapshot_that_replaces_its_oldest_entries_into_its_reserve() {
    let mut cluster = behind_a_compacted_leader();
    cluster.cut.clear();
    cluster.tick(50);
    let leader = cluster.leader(0);
    assert_eq!(cluster.status(1, 0).last_applied, cluster.status(leader, 0).last_applied);
    assert_eq!(cluster.nodes[0].shard.status().counters.snapshots_installed, 1);
}

#[test]
fn a_full_log_passes_its_limit_for_the_snapshot_that_replaces_its_oldest_entries() {
    let mut cluster = behind_a_compacted_leader();

    // The terms of leaders that do not hear node 1 use up its reserve.
    cluster.cut = vec![(1, 2), (1, 3)];
    (0..20).for_each(|round| hand_over(&mut cluster, 0, 2 + round % 2));
    cluster.cut.clear();
    cluster.tick(50);
    let leader = cluster.leader(0);
    assert!(cluster.status(1, 0).last_applied + 1 < cluster.status(leader, 0).first_index);

    run_on_small_volume(&mut cluster, 200);
    assert_eq!(cluster.status(1, 0).last_applied, cluster.status(leader, 0).last_applied);
}

/// Node 2 leads, and writes until node 1 has refused two large entries. A small one would still fit there.
fn overfill_follower(cluster: &mut Cluster, cut: &[(u64, u64)]) {
    hand_over(cluster, 0, 2);
    cluster.cut = cut.into();
    let has_refused = (0..100).any(|_| {
        for _ in 0..4 {
            cluster.send(2, &put("a", &"x".repeat(60_000)));
        }
        cluster.nodes[1].clock_us += 100_000; // a round stops waiting for the one before it
        cluster.settle();
        cluster.nodes[0].shard.status().counters.appends_refused_full >= 2
    });
    assert!(has_refused, "{:?}", cluster.status(2, 0));
    cluster.cut.clear();
}

#[test]
fn a_follower_asks_for_the_entries_that_it_has_refused_as_soon_as_it_has_space() {
    let mut cluster = with_a_small_log(3, &[&[1, 2, 3]]);
    overfill_follower(&mut cluster, &[]);
    run_on_small_volume(&mut cluster, 12); // the leader would send them again after 20
    assert_eq!(cluster.status(1, 0).last_index, cluster.status(2, 0).last_index);
}

#[test]
fn a_full_log_passes_its_limit_for_the_large_entries_that_a_new_leader_must_commit() {
    let mut cluster = with_a_small_log(2, &[&[1, 2]]);
    cluster.nodes[1].settings.consensus.inflight_bytes_max = 2 * u64::from(FILES) * SEGMENT_BYTES;
    cluster.restart(2); // until it measures again, it does not spare the small volume
    cluster.tick(10);
    overfill_follower(&mut cluster, &[(1, 2)]);
    cluster.restart(2);
    run_on_small_volume(&mut cluster, 300);
    assert_eq!(cluster.status(1, 0).last_applied, cluster.status(2, 0).last_index);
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
    cluster.nodes[full as usize - 1].shard.disk::<MemDisk>().files_max = Some(3);
    let large = put("a", &"x".repeat(50_000));
    assert!((0..1_000).any(|_| cluster.ask(old, &large).is_none()), "24 MiB are full some time");
    // Its snapshots would free the log.
    cluster.nodes[full as usize - 1].flushing = false;
    run_with(&mut cluster, 150, |_, _| {});
    assert_eq!(cluster.leader(0), sound);
    assert!(matches!(cluster.ask(sound, &large), Some(Outcome::Done(_))));
}

#[test]
fn a_full_follower_is_given_no_more_data_once_every_commit_needs_it() {
    for is_stalled in [false, true] {
        let mut cluster = with_a_small_log(3, &[&[1, 2, 3]]);
        hand_over(&mut cluster, 0, 2);

        // The log of node 1 takes all of its volume, which leaves nothing for data.
        let run = |cluster: &mut Cluster| {
            run_with(cluster, 100, |id, board| {
                if id == 1 {
                    board.resources_mut().volume_bytes = vec![u64::from(FILES) * SEGMENT_BYTES];
                }
            });
        };
        run(&mut cluster);
        assert!(matches!(cluster.ask(2, &put("a", "1")), Some(Outcome::Done(_))), "nodes 2 and 3 are a majority");

        if is_stalled {
            cluster.nodes[2].flushing = false;
            cluster.ask(2, &put("a", "2"));
        } else {
            cluster.crash(3);
        }
        run(&mut cluster);

        let refusal = cluster.ask(2, &put("b", "1"));
        let names_node_1 = matches!(&refusal, Some(Outcome::Unavailable { message }) if message.contains("of node 1"));
        assert!(names_node_1, "{refusal:?}");
        assert!(matches!(cluster.ask(2, &put("a", "3")), Some(Outcome::Done(_))), "this one adds nothing");
    }
}
