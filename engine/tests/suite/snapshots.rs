//! Snapshots in a cluster of in-memory disks: they are taken during writes, bound the log, and serve lagging followers
//! and restarts.

use std::sync::Arc;

use crate::cluster::{Cluster, get, group_of, put, settings, value, wal_config, with};
use ringraft_engine::ports::settings::SnapshotSettings;
use ringraft_engine::shard::board::NodeBoard;
use ringraft_engine::snapshot::{ChunkBytes, load_group, load_newest};
use ringraft_net::wire::{AdminReply, AdminRequest, OperationResult, Outcome, SnapshotPiece, begin_snapshot_piece};
use ringraft_wal::mem::MemDisk;

/// A snapshot every few dozen entries, in chunks of one block.
pub(crate) fn eager() -> SnapshotSettings {
    SnapshotSettings {
        identity: 7,
        log_bytes: 8 << 10,
        state_percent: 0,
        log_entries: 40,
        chunk_bytes: ChunkBytes::new(4096).expect("a block"),
        segments: 1,
        timeout_ticks: 20,
        ..SnapshotSettings::default()
    }
}

fn key(number: u32) -> String {
    format!("{{k}}{number}")
}

/// Writes `count` values of 100 bytes, each acknowledged.
pub(crate) fn write(cluster: &mut Cluster, from: u32, count: u32) {
    let group = group_of("{k}");
    for number in from..from + count {
        let leader = cluster.leader(group);
        let answer = cluster.ask(leader, &put(&key(number % 500), &format!("{number:0100}")));
        let done =
            matches!(&answer, Some(Outcome::Done(results)) if matches!(results[..], [OperationResult::Put { .. }]));
        assert!(done, "put {number}: {answer:?}");
        if number.is_multiple_of(7) {
            cluster.tick(1);
        }
    }
}

fn read(cluster: &mut Cluster, number: u32) -> Option<Outcome> {
    let leader = cluster.leader(group_of("{k}"));
    let correlation = cluster.send(leader, &get(&key(number % 500)));
    cluster.tick(4);
    cluster.answers.replies.remove(&correlation).map(|reply| reply.outcome)
}

fn same_state(cluster: &mut Cluster, nodes: u64) {
    let group = group_of("{k}");
    cluster.tick(40);
    let all: Vec<_> = (1..=nodes).map(|node| cluster.status(node, group)).collect();
    for status in &all {
        assert_eq!((status.last_applied, &status.state_hash), (all[0].last_applied, &all[0].state_hash));
    }
}

#[test]
fn a_crowded_disk_takes_no_snapshot_from_a_leader_before_the_first_tick() {
    let mut cluster = Cluster::with(3, eager());
    let group = group_of("{k}");
    write(&mut cluster, 0, 300);
    let leader = cluster.leader(group);
    let follower = leader % 3 + 1;
    let slot = follower as usize - 1;
    cluster.crash(follower);
    write(&mut cluster, 300, 600);

    cluster.restart(follower);
    let files = |cluster: &mut Cluster| -> Vec<_> {
        cluster.nodes[slot].shard.disk::<MemDisk>().snapshots().keys().copied().collect()
    };
    let before = files(&mut cluster);
    assert!(before.iter().filter(|name| name.group == group).count() > 1, "{before:?}");
    let mut board = NodeBoard::new(Arc::clone(cluster.nodes[slot].shard.topology()));
    board.resources_mut().volume_bytes = vec![64 << 10];
    cluster.nodes[slot].shard.exchange(&mut board);

    for _ in 0..8 {
        cluster.nodes[leader as usize - 1].shard.tick();
        cluster.settle();
    }
    assert_eq!(files(&mut cluster), before, "the older one must go first");
}

#[test]
fn logs_stay_short_and_restarts_begin_at_a_snapshot() {
    let mut cluster = Cluster::with(3, eager());
    let group = group_of("{k}");
    write(&mut cluster, 0, 600);
    same_state(&mut cluster, 3);
    for node in 1..=3 {
        let status = cluster.status(node, group);
        assert!(status.first_index > 400, "node {node} holds its log from {} on", status.first_index);
        let files = cluster.nodes[node as usize - 1].shard.disk::<MemDisk>().snapshots().keys();
        assert!(files.filter(|name| name.group == group).count() <= 3, "old files go");
    }
    for node in 1..=3 {
        cluster.crash(node);
        cluster.restart(node);
        let status = cluster.status(node, group);
        assert!(status.last_applied > 400, "node {node} came back at {}", status.last_applied);
    }
    assert_eq!(read(&mut cluster, 599), value(&format!("{:0100}", 599)));
    write(&mut cluster, 600, 200);
    same_state(&mut cluster, 3);
}

#[test]
fn a_follower_that_was_away_for_too_long_gets_a_snapshot() {
    let mut cluster = Cluster::with(3, eager());
    let group = group_of("{k}");
    write(&mut cluster, 0, 50);
    let leader = cluster.leader(group);
    let away = (1..=3).find(|node| *node != leader).expect("a follower");
    cluster.crash(away);
    write(&mut cluster, 50, 600);
    let leader = cluster.leader(group);
    let held = cluster.status(leader, group).first_index;
    assert!(held > 300, "the leader compacted up to {held}");
    cluster.restart(away);
    cluster.tick(60);
    same_state(&mut cluster, 3);
    assert!(cluster.status(away, group).first_index > 300, "its log begins behind the snapshot");
    // The follower is a full replica again: it survives a restart and the loss of another node.
    cluster.crash(away);
    cluster.restart(away);
    cluster.tick(40);
    cluster.crash(leader);
    write(&mut cluster, 650, 30);
    assert_eq!(read(&mut cluster, 649), value(&format!("{:0100}", 649)));
    cluster.restart(leader);
    same_state(&mut cluster, 3);
}

#[test]
fn a_damaged_snapshot_falls_back_to_the_one_before_and_two_damaged_ones_are_an_error() {
    let mut cluster = Cluster::with(3, eager());
    let group = group_of("{k}");
    write(&mut cluster, 0, 2600); // more than a segment, so that the log's beginning is gone
    same_state(&mut cluster, 3);
    let leader = cluster.leader(group);
    let victim = (1..=3).find(|node| *node != leader).expect("a follower");
    let slot = victim as usize - 1;
    cluster.crash(victim);
    let mut names: Vec<_> = cluster.nodes[slot].shard.disk::<MemDisk>().snapshots().keys().copied().collect();
    names.retain(|name| name.group == group);
    let [.., older, newest] = names[..] else { panic!("two snapshots: {names:?}") };
    let damage = |cluster: &mut Cluster, name, bit: u8| {
        let bytes = cluster.nodes[slot].shard.disk::<MemDisk>().snapshots_mut().get_mut(&name).expect("a file");
        let middle = bytes.len() / 2;
        bytes[middle] ^= bit;
    };
    damage(&mut cluster, newest, 1);
    cluster.restart(victim);
    assert_eq!(cluster.status(victim, group).last_applied, older.index, "the one before, then the log");
    same_state(&mut cluster, 3);
    cluster.crash(victim);
    let names: Vec<_> = cluster.nodes[slot].shard.disk::<MemDisk>().snapshots().keys().copied().collect();
    let names: Vec<_> = names.into_iter().filter(|name| name.group == group).collect();
    names.iter().for_each(|name| damage(&mut cluster, *name, 2));
    let recovered = {
        let config = wal_config(victim);
        cluster.nodes[slot].shard.disk::<MemDisk>().recover(&config).expect("the log itself is whole")
    };
    let disk = cluster.nodes[slot].shard.disk::<MemDisk>();
    let read = |name, loader: &mut ringraft_engine::snapshot::FileLoader| {
        loader.push(&disk.snapshots()[&name]).map_err(|error| error.to_string())
    };
    let mut skipped = Vec::new();
    let limits = ringraft_engine::limits::Limits::default();
    let loaded = load_newest(&recovered, 7, limits, read, |name, _| skipped.push(name));
    let Err(error) = loaded else { panic!("there is nothing to begin with") };
    let error = error.to_string();
    assert!(error.contains("has no intact snapshot") && error.contains("snapshot"), "{error}");
    assert!(skipped.len() == 2 && skipped[0] > skipped[1], "the newest first: {skipped:?}");
    for other in recovered.groups.keys() {
        let loaded = load_group(&recovered, *other, 7, limits, &mut { read }, &mut |_, _| {});
        assert_eq!(loaded.is_err(), *other == group, "a recovery takes the others without it");
    }
}

#[test]
fn a_snapshot_that_is_reported_as_taken_survives_a_power_failure() {
    let mut cluster = Cluster::new(1);
    cluster.leader(0);
    cluster.tick(10);
    cluster.nodes[0].flushing = false;
    let request = cluster.administrate(1, &AdminRequest::Snapshot { group: 0 });
    // The disk completes one operation per tick, so a tick falls between any two of them.
    for _ in 0..100 {
        cluster.tick(1);
        if let Some(&AdminReply::SnapshotTaken { index, .. }) = cluster.answers.admin_replies.get(&request) {
            cluster.crash(1);
            cluster.restart(1);
            return assert_eq!(cluster.status(1, 0).snapshot_index, index);
        }
        let shard = &mut cluster.nodes[0].shard;
        if !shard.disk::<MemDisk>().pending().is_empty() {
            let completion = shard.disk::<MemDisk>().finish(0);
            shard.disk_done(completion);
        }
    }
    panic!("no snapshot was reported");
}

/// Asks a node for a snapshot, lets `meanwhile` happen after a few ticks, and returns the reply.
fn snapshot_at(cluster: &mut Cluster, node: u64, meanwhile: impl FnOnce(&mut Cluster)) -> AdminReply {
    let request = cluster.administrate(node, &AdminRequest::Snapshot { group: group_of("{k}") });
    cluster.tick(5);
    meanwhile(cluster);
    cluster.tick(300);
    cluster.answers.admin_replies.remove(&request).expect("a reply")
}

#[test]
fn a_requested_snapshot_covers_what_was_committed_while_its_replica_was_away() {
    for (nodes, has_led) in [(3, false), (3, true), (5, false), (5, true)] {
        let (mut cluster, group) = (Cluster::new(nodes), group_of("{k}"));
        write(&mut cluster, 0, 10);
        let leader = cluster.leader(group);
        let away = if has_led { leader } else { leader % nodes + 1 };
        assert!(matches!(snapshot_at(&mut cluster, away, |_| {}), AdminReply::SnapshotTaken { .. }));

        // The node misses the election too, so a leader still takes itself for one.
        cluster.cut = (1..=nodes).flat_map(|node| [(away, node), (node, away)]).collect();
        cluster.nodes[away as usize - 1].paused = true;
        cluster.tick(50);
        write(&mut cluster, 10, 20);
        let leader = cluster.leader(group);
        let committed = cluster.status(leader, group).commit_index;
        cluster.resume(away);

        let reply = snapshot_at(&mut cluster, away, |cluster| cluster.cut.clear());
        assert!(matches!(reply, AdminReply::SnapshotTaken { index, .. } if index >= committed), "{reply:?}");
    }
}

#[test]
fn a_replica_that_cannot_catch_up_is_named_and_still_takes_its_snapshot() {
    let (mut cluster, group) = (Cluster::new(3), group_of("{k}"));
    write(&mut cluster, 0, 10);
    cluster.tick(10);
    let away = cluster.leader(group) % 3 + 1;
    cluster.cut = (1..=3).flat_map(|node| [(away, node), (node, away)]).collect();

    let reply = snapshot_at(&mut cluster, away, |_| {});
    let named = format!("the replica of group {group} on node {away} cannot learn what is committed");
    assert!(matches!(&reply, AdminReply::Refused { message, .. } if message.contains(&named)), "{reply:?}");
    let status = cluster.status(away, group);
    assert_eq!(status.snapshot_index, status.last_applied);
}

#[test]
fn a_replica_that_knows_the_commit_index_but_cannot_apply_it_is_named() {
    let slow = SnapshotSettings { timeout_ticks: 2, send_bytes_per_tick: 1, ..eager() };
    let (mut cluster, group) = (Cluster::with(3, slow), group_of("{k}"));
    let leader = cluster.leader(group);
    let away = leader % 3 + 1;
    cluster.crash(away);
    for number in 0..60 {
        assert!(matches!(cluster.ask(leader, &put(&key(number), &"x".repeat(10_000))), Some(Outcome::Done(_))));
        cluster.tick(2);
    }
    cluster.restart(away);

    // The leader's snapshot takes 150 ticks, and the request waits for 60.
    let reply = snapshot_at(&mut cluster, away, |_| {});
    assert!(matches!(&reply, AdminReply::Refused { message, .. } if message.contains("let it catch up")), "{reply:?}");
}

/// No append follows such a snapshot, and so none brings the follower the commit index.
#[test]
fn a_follower_serves_after_a_snapshot_that_ends_the_log() {
    let mut cluster = Cluster::with(3, eager());
    let group = group_of("{k}");
    let leader = cluster.leader(group);
    let follower = leader % 3 + 1;
    cluster.crash(follower);
    write(&mut cluster, 0, 300);
    cluster.administrate(leader, &AdminRequest::Snapshot { group });
    cluster.tick(40);
    cluster.restart(follower);
    same_state(&mut cluster, 3);
    let status = cluster.status(follower, group);
    assert_eq!(status.first_index, status.last_index + 1, "it has nothing but the snapshot");
    assert!(status.serving);
}

#[test]
fn a_group_without_a_majority_does_not_keep_the_log_from_shrinking() {
    let stuck = group_of("{k}");
    let other_key = ["a", "b", "c", "d", "e"].into_iter().find(|key| group_of(key) != stuck).expect("a key");
    for (restarts, has_uncommitted) in [(false, true), (true, false), (true, true)] {
        let mut cluster = Cluster::of((1..=3).map(|node| {
            with(settings(node, 3), |own| {
                own.initial[1 - stuck as usize] = settings(node, 1).initial.remove(0);
                own.live.snapshots = SnapshotSettings { log_bytes: 1 << 20, ..eager() };
            })
        }));
        write(&mut cluster, 0, 5);
        let leader = cluster.leader(stuck);
        cluster.administrate(leader, &AdminRequest::Transfer { group: stuck, to: 1 });
        cluster.tick(20);
        assert_eq!(cluster.leader(stuck), 1);
        let committed = cluster.status(1, stuck).last_applied;
        (2..=3).for_each(|node| cluster.crash(node));
        if has_uncommitted {
            assert_eq!(cluster.ask(1, &put(&key(9), "in doubt")), None);
        }
        if restarts {
            cluster.restart(1);
        }

        assert_eq!(cluster.leader(1 - stuck), 1);
        for _ in 0..600 {
            assert!(matches!(cluster.ask(1, &put(other_key, &"x".repeat(50_000))), Some(Outcome::Done(_))));
            cluster.tick(1);
        }
        cluster.tick(100);
        assert_eq!(cluster.nodes[0].shard.status().wal.segments, 1, "{restarts} {has_uncommitted}");
        assert_eq!(cluster.status(1, stuck).last_applied, committed, "only committed entries are applied");

        (1..=3).for_each(|node| cluster.restart(node));
        assert_eq!(read(&mut cluster, 4), value(&format!("{:0100}", 4)));
        same_state(&mut cluster, 3);
    }
}

#[test]
#[should_panic(expected = "the shard keeps its copy")]
fn a_replica_keeps_its_copy_if_a_leader_contradicts_its_snapshot() {
    let mut cluster = Cluster::with(3, eager());
    write(&mut cluster, 0, 5);
    let copies = [2, 3].map(|node| (node, cluster.disk_now(node)));
    write(&mut cluster, 5, 300);
    assert!(cluster.status(1, group_of("{k}")).first_index > 100);
    (1..=3).for_each(|node| cluster.crash(node));
    for (node, disk) in copies {
        cluster.restart_with(node, disk);
    }
    write(&mut cluster, 400, 1);
    cluster.restart(1);
    cluster.tick(100);
}

#[test]
fn a_leader_takes_a_new_snapshot_however_often_it_fails_to_send_its_damaged_ones() {
    let (mut cluster, group) = (Cluster::with(3, eager()), group_of("{k}"));
    let leader = cluster.leader(group);
    let (slot, away) = (leader as usize - 1, leader % 3 + 1);
    cluster.crash(away);
    write(&mut cluster, 0, 300);
    cluster.administrate(leader, &AdminRequest::Snapshot { group });
    cluster.tick(40);
    write(&mut cluster, 300, 1); // too little for a snapshot to fall due
    cluster.nodes[slot].shard.disk::<MemDisk>().snapshots_mut().values_mut().for_each(|file| file.fill(0));
    cluster.restart(away);
    cluster.tick(100);
    assert!(cluster.nodes[slot].shard.status().counters.snapshots_failed > 0);
    same_state(&mut cluster, 3);
}

#[test]
fn a_received_snapshot_keeps_its_file_while_it_waits_for_space_in_the_log() {
    let (mut cluster, group) = (Cluster::with(3, eager()), group_of("{k}"));
    cluster.crash(3);
    write(&mut cluster, 0, 5);
    let leader = cluster.leader(group);
    cluster.administrate(leader, &AdminRequest::Snapshot { group });
    cluster.tick(20);
    let term = cluster.status(leader, group).term;
    let (name, file) = cluster.disk_now(leader).snapshots_mut().pop_last().expect("a snapshot");

    let mut full = MemDisk::new(&wal_config(3), 0);
    full.files_max = Some(0);
    cluster.restart_with(3, full);
    (1..=2).for_each(|node| cluster.crash(node));
    let (last_index, file_bytes) = (name.index, file.len() as u64);
    for (offset, chunk) in (0..).step_by(4096).zip(file.chunks(4096)) {
        let piece = SnapshotPiece { group, term, last_term: term, last_index, offset, file_bytes };
        let mut bytes = Vec::new();
        let mut frame = begin_snapshot_piece(&mut bytes, &piece);
        frame.bytes().extend_from_slice(chunk);
        frame.finish();
        cluster.deliver(leader, 3, &bytes);
    }
    cluster.tick(20);
    assert_eq!(cluster.status(3, group).last_applied, 0, "it waits");
    assert!(cluster.nodes[2].shard.disk::<MemDisk>().snapshots().contains_key(&name));

    cluster.nodes[2].shard.disk::<MemDisk>().files_max = None;
    cluster.tick(100);
    cluster.restart(3);
    assert_eq!(cluster.status(3, group).last_applied, last_index);
}

#[test]
fn a_log_that_is_too_long_causes_a_snapshot_before_the_next_report() {
    let mut cluster = Cluster::with(1, SnapshotSettings { segments: 1, ..SnapshotSettings::default() });
    cluster.tick(41); // a report is due every 20 ticks
    let value = "x".repeat(500_000);
    for _ in 0..20 {
        assert!(matches!(cluster.ask(1, &put("{k}", &value)), Some(Outcome::Done(_))));
    }
    assert_eq!(cluster.status(1, group_of("{k}")).snapshot_index, 0);
    cluster.tick(15);
    assert!(cluster.status(1, group_of("{k}")).snapshot_index > 0);
}
