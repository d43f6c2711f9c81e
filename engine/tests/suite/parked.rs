//! Snapshots that have begun for a backup, and wait for their turn on a shard that has other worries.

use std::sync::Arc;

use ringraft_engine::ports::settings::SnapshotSettings;
use ringraft_engine::shard::board::{NodeBoard, Resources};
use ringraft_net::slots::group_of_key;
use ringraft_net::wire::{AdminReply, AdminRequest, BackupStep, GroupIndex, Operation, Outcome, Request};
use ringraft_wal::mem::MemDisk;
use ringraft_wal::{DiskOperation, SnapshotName};

use crate::cluster::{Cluster, GROUPS, put};

/// One node that leads both groups.
fn node(snapshots: SnapshotSettings) -> Cluster {
    let mut cluster = Cluster::with(1, SnapshotSettings { timeout_ticks: 50, ..snapshots });
    (0..GROUPS).for_each(|group| _ = cluster.leader(group));
    cluster
}

fn key(group: u32, number: usize) -> String {
    let keys = (0..).map(|suffix| format!("k{suffix}"));
    keys.filter(|key| group_of_key(key.as_bytes(), GROUPS) == group).nth(number).unwrap()
}

fn write(cluster: &mut Cluster, group: u32, number: usize, bytes: usize) {
    let outcome = cluster.ask(1, &put(&key(group, number), &"v".repeat(bytes)));
    assert!(matches!(outcome, Some(Outcome::Done(_))), "{outcome:?}");
}

fn applied(cluster: &Cluster, group: u32) -> GroupIndex {
    GroupIndex { group, index: cluster.status(1, group).last_applied }
}

fn step(cluster: &mut Cluster, step: BackupStep) -> AdminReply {
    let correlation = cluster.administrate(1, &AdminRequest::Backup(step));
    cluster.settle();
    cluster.answers.admin_replies.remove(&correlation).unwrap()
}

/// Runs `tick` until the backup has `count` snapshots, or returns why it has failed.
fn await_snapshots(cluster: &mut Cluster, count: usize, mut tick: impl FnMut(&mut Cluster)) -> Result<(), String> {
    for _ in 0..200 {
        tick(cluster);
        match step(cluster, BackupStep::Progress) {
            AdminReply::BackupFiles { finished, .. } if finished.len() == count => return Ok(()),
            AdminReply::Refused { message, .. } => return Err(message),
            _ => {}
        }
    }
    panic!("the backup still waits");
}

/// One tick, before which the node measures itself against these resources.
fn tick_with(cluster: &mut Cluster, provide: impl Fn(&mut Resources)) {
    let shard = &mut cluster.nodes[0].shard;
    let mut board = NodeBoard::new(Arc::clone(shard.topology()));
    provide(board.resources_mut());
    shard.exchange(&mut board);
    cluster.tick(1);
}

fn take_snapshot(cluster: &mut Cluster, group: u32) {
    let correlation = cluster.administrate(1, &AdminRequest::Snapshot { group });
    cluster.tick(40);
    assert!(matches!(cluster.answers.admin_replies[&correlation], AdminReply::SnapshotTaken { .. }));
}

#[test]
fn a_group_that_always_needs_a_snapshot_does_not_starve_a_backup() {
    for is_urgent in [false, true] {
        let log_entries = if is_urgent { u64::MAX } else { 1 };
        let mut cluster = node(SnapshotSettings { log_entries, state_percent: 0, ..SnapshotSettings::default() });
        let press = |cluster: &mut Cluster| {
            write(cluster, 0, 0, 100);
            if is_urgent {
                cluster.administrate(1, &AdminRequest::Snapshot { group: 0 });
            }
            cluster.tick(1);
        };
        (0..10).for_each(|_| press(&mut cluster));

        write(&mut cluster, 1, 0, 100);
        let snapshots = vec![applied(&cluster, 1)];
        step(&mut cluster, BackupStep::Pin { snapshots });
        assert_eq!(await_snapshots(&mut cluster, 1, press), Ok(()), "urgent: {is_urgent}");
    }
}

#[test]
fn a_backup_fails_if_its_own_files_leave_no_space_for_the_next_one() {
    let mut cluster = node(SnapshotSettings::default());
    write(&mut cluster, 0, 0, 10_000);
    take_snapshot(&mut cluster, 0);
    let older = applied(&cluster, 0);
    write(&mut cluster, 0, 0, 10_000);
    take_snapshot(&mut cluster, 0);
    write(&mut cluster, 1, 0, 10_000);

    let snapshots = vec![older, applied(&cluster, 1)];
    step(&mut cluster, BackupStep::Pin { snapshots });
    let crowd = |cluster: &mut Cluster| tick_with(cluster, |resources| resources.volume_bytes = vec![1 << 20]);
    let failure = await_snapshots(&mut cluster, 2, crowd).unwrap_err();
    assert!(failure.contains("the disk has no space for it"), "{failure}");
}

#[test]
fn a_parked_snapshot_fails_at_once_if_it_has_lost_an_old_value() {
    let mut cluster = node(SnapshotSettings { write_bytes_per_tick: 0, ..SnapshotSettings::default() });
    write(&mut cluster, 0, 0, 100);
    (0..3).for_each(|number| write(&mut cluster, 1, number, 300_000));
    let squeeze = |cluster: &mut Cluster| tick_with(cluster, |resources| resources.memory_budget_bytes = 2 << 20);
    squeeze(&mut cluster);

    // Group 0 gets the turn, and keeps it, because it may write nothing.
    let snapshots = vec![applied(&cluster, 0), applied(&cluster, 1)];
    step(&mut cluster, BackupStep::Pin { snapshots });
    squeeze(&mut cluster);
    let operations = (0..3).map(|number| Operation::Delete { key: key(1, number).into() }).collect();
    assert!(matches!(cluster.ask(1, &Request { operations, ..Request::default() }), Some(Outcome::Done(_))));

    let failure = await_snapshots(&mut cluster, 2, squeeze).unwrap_err();
    assert!(failure.contains("no space for their old values"), "{failure}");
}

#[test]
fn a_snapshot_that_gives_way_to_a_backup_while_it_is_finished_leaves_no_file() {
    let mut cluster = node(SnapshotSettings::default());
    write(&mut cluster, 1, 0, 100);
    let replaced = SnapshotName { group: 1, index: applied(&cluster, 1).index };

    // The disk does all but finish the file.
    cluster.nodes[0].flushing = false;
    let run = |cluster: &mut Cluster| {
        for _ in 0..20 {
            cluster.tick(1);
            let shard = &mut cluster.nodes[0].shard;
            let may_end = |operation: &DiskOperation| !matches!(operation, DiskOperation::FinishSnapshot { .. });
            while let Some(position) = shard.disk::<MemDisk>().pending().iter().position(may_end) {
                let completion = shard.disk::<MemDisk>().finish(position);
                shard.disk_done(completion);
            }
        }
    };
    cluster.administrate(1, &AdminRequest::Snapshot { group: 1 });
    run(&mut cluster);
    cluster.send(1, &put(&key(1, 0), "newer"));
    run(&mut cluster);
    assert_eq!(cluster.nodes[0].shard.disk::<MemDisk>().pending().len(), 1);

    let snapshots = vec![applied(&cluster, 1)];
    step(&mut cluster, BackupStep::Pin { snapshots });
    cluster.nodes[0].flushing = true;
    assert_eq!(await_snapshots(&mut cluster, 1, |cluster| cluster.tick(1)), Ok(()));
    cluster.tick(5);
    assert!(!cluster.nodes[0].shard.disk::<MemDisk>().snapshots().contains_key(&replaced));
}
