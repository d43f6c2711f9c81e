//! The rounds of a backup, with played shards: three nodes of two shards, of which node 1 leads four groups.

use std::collections::BTreeSet;

use ringraft_net::wire::{AdminRefusal, BackupFile, BackupSource, BackupStep, GroupIndex};

use super::*;

const GROUPS: u32 = 4;
const INDEX: u64 = 5_000;

fn shards() -> Vec<ShardId> {
    (1..=3).flat_map(|node| (0..2).map(move |shard| ShardId { node, shard })).collect()
}

/// The reply of a sound shard in an idle cluster.
fn reply(shard: ShardId, request: &AdminRequest) -> AdminReply {
    let groups = (u32::from(shard.shard)..GROUPS).step_by(2);
    if let AdminRequest::Backup(BackupStep::Survey | BackupStep::Hold { .. }) = request {
        let led = groups.clone().filter(|_| shard.node == 1).map(|group| GroupIndex { group, index: INDEX });
        let sources = groups.map(|group| BackupSource { group, applied: INDEX, is_busy: false, is_reluctant: false });
        return AdminReply::BackupView { led: led.collect(), sources: sources.collect() };
    }
    let finished = groups.map(|group| BackupFile { group, file_bytes: 8 }).collect();
    AdminReply::BackupFiles { finished, written_bytes: 0 }
}

/// Makes an attempt whose rounds are a second apart. `change` gets each reply, with the number of its round.
fn attempt(attempts: &Attempts, change: impl Fn(u64, ShardId, &mut AdminReply)) -> Result<Vec<GroupFile>, Setback> {
    let mut cut = attempts.begin(GROUPS, shards());
    for number in 0..100 {
        let mut replies = Replies::new();
        for (shard, request) in cut.round() {
            let mut reply = reply(shard, &request);
            change(number, shard, &mut reply);
            replies.push((shard, Ok(reply)));
        }
        if let CutProgress::Done(files) = cut.take(replies, number * 1_000_000)? {
            return Ok(files);
        }
    }
    panic!("the attempt does not end");
}

fn nodes_of(files: &[GroupFile]) -> BTreeSet<u64> {
    files.iter().map(|file| file.source.node).collect()
}

fn refusal() -> AdminReply {
    AdminReply::Refused { code: AdminRefusal::Failed, message: String::from("no space") }
}

#[test]
fn the_groups_spread_over_all_shards_of_the_followers() {
    let files = attempt(&Attempts::new(0), |_, _, _| {}).unwrap();
    let sources: Vec<_> = files.iter().map(|file| (file.source.node, file.source.shard)).collect();
    assert_eq!(sources, [(2, 0), (3, 1), (3, 0), (2, 1)]);
}

#[test]
fn a_replica_that_lags_or_has_other_worries_is_spared() {
    let worries: [fn(&mut BackupSource); 3] =
        [|offer| offer.applied = 1, |offer| offer.is_busy = true, |offer| offer.is_reluctant = true];
    for worry in worries {
        let files = attempt(&Attempts::new(0), |_, shard, reply| {
            if let (2.., AdminReply::BackupView { sources, .. }) = (shard.node, reply) {
                sources.iter_mut().for_each(worry);
            }
        });
        assert_eq!(nodes_of(&files.unwrap()), [1].into());
    }
}

#[test]
fn a_group_that_has_moved_or_lost_its_leader_spoils_the_cut() {
    let changes: [fn(&mut Vec<GroupIndex>); 2] = [|led| led[1].index += 1, |led| led.truncate(1)];
    for change in changes {
        let outcome = attempt(&Attempts::new(0), |number, shard, reply| {
            if let (3, 1, AdminReply::BackupView { led, .. }) = (number, shard.shard, reply) {
                change(led);
            }
        });
        assert_eq!(outcome, Err(Setback::Moved(3)));
    }
}

#[test]
fn the_cluster_does_not_pause_while_a_group_has_no_leader() {
    let outcome = attempt(&Attempts::new(0), |number, shard, reply| {
        assert_eq!(number, 0, "only the first survey is sent");
        if shard == (ShardId { node: 1, shard: 1 }) {
            *reply = refusal();
        }
    });
    assert_eq!(outcome.unwrap_err().to_string(), "group 1 has no leader with a majority; node 1: no space");
}

#[test]
fn a_node_that_writes_nothing_fails_and_is_avoided_but_a_slow_one_is_awaited() {
    let with_progress = |bytes_per_round: u64| {
        move |number: u64, shard: ShardId, reply: &mut AdminReply| {
            if let (2, ..60, AdminReply::BackupFiles { finished, written_bytes }) = (shard.node, number, reply) {
                finished.clear();
                *written_bytes = number * bytes_per_round;
            }
        }
    };
    let mut attempts = Attempts::new(0);
    assert_eq!(nodes_of(&attempt(&attempts, with_progress(1)).unwrap()), [2, 3].into());

    let setback = attempt(&attempts, with_progress(0)).unwrap_err();
    assert!(matches!(setback, Setback::Source(ShardId { node: 2, .. }, _)), "{setback}");
    assert!(attempts.after(&setback, 0).is_some());
    assert_eq!(nodes_of(&attempt(&attempts, with_progress(0)).unwrap()), [3].into());
}

#[test]
fn every_kind_of_setback_ends_the_backup_in_the_end() {
    let count = |setback: Setback| {
        let mut attempts = Attempts::new(5_000_000);
        (0..10_000).take_while(|second| attempts.after(&setback, second * 1_000_000).is_some()).count()
    };
    assert_eq!(count(Setback::Unserved(String::new())), 0);
    assert_eq!(count(Setback::NotReady(String::new())), 5);
    assert_eq!(count(Setback::Busy(0)), 1_800);
    assert_eq!(count(Setback::Moved(0)), 5);
    assert_eq!(count(Setback::Source(shards()[0], String::new())), 5);
}

/// Answers a round of the copy with pieces of `piece_bytes`, and returns their offsets.
fn fetch(copying: &mut Copying, checked_groups: usize, piece_bytes: usize) -> Result<Vec<u64>, Setback> {
    let piece = || Ok(AdminReply::SnapshotPiece { file_bytes: 8, bytes: vec![0; piece_bytes] });
    let replies = copying.round(checked_groups, 0).into_iter().map(|(shard, _)| (shard, piece())).collect();
    let mut offsets: Vec<u64> = copying.take(replies)?.iter().map(|piece| piece.offset).collect();
    offsets.sort_unstable();
    Ok(offsets)
}

fn copying(width: usize) -> Copying {
    Copying::new(&attempt(&Attempts::new(0), |_, _, _| {}).unwrap(), width, 0)
}

#[test]
fn the_last_group_is_fetched_when_all_others_are_checked() {
    let mut copying = copying(8);
    assert_eq!(fetch(&mut copying, 0, 4), Ok(vec![0, 8, 16]));
    assert_eq!(fetch(&mut copying, 0, 4), Ok(vec![4, 12, 20]));
    assert_eq!(fetch(&mut copying, 2, 4), Ok(vec![]));
    assert_eq!((fetch(&mut copying, 3, 8), copying.whole_bytes()), (Ok(vec![24]), 32));
}

#[test]
fn a_pipe_gets_its_pieces_in_order_and_the_other_shards_get_reminders() {
    let mut copying = copying(1);
    let offsets: Vec<_> = (0..4).flat_map(|_| fetch(&mut copying, 0, 4).unwrap()).collect();
    assert_eq!(offsets, [0, 4, 8, 12]);

    let round = copying.round(2, 60_000_000);
    let read = AdminRequest::ReadSnapshot { group: 2, index: INDEX, offset: 0 };
    assert_eq!(round, [(shards()[3], AdminRequest::Backup(BackupStep::Progress)), (shards()[4], read)]);
}

#[test]
fn a_piece_that_is_empty_or_too_long_is_a_failure_of_its_shard() {
    for piece_bytes in [0, 9] {
        let setback = fetch(&mut copying(1), 0, piece_bytes).unwrap_err();
        assert_eq!(setback.to_string(), "node 2, shard 0: its snapshot is not 8 bytes long, as it said");
    }
}
