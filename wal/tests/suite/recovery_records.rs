//! What each record means to recovery, also in sequences that only a reclaimed or a forged log has.

use ringraft_wal::record::RecordError;
use ringraft_wal::recovery::{Note, StopReason};
use ringraft_wal::{FileNumber, RecoveredGroup, RecoveryError, SnapshotName, WalError};

use crate::common::{BLOCK, Log, config};
use crate::reference::bytes::{CARRIED, Record};
use crate::reference::content_of;
use crate::reference::reader::GroupContent;
use crate::reference::writer::Writer;

fn entry(index: u64) -> Record {
    Record::entry(1, 1, index, 5)
}

fn mark(index: u64) -> Record {
    Record::mark(1, index, false)
}

fn replacing(index: u64) -> Record {
    Record::mark(1, index, true)
}

/// Recovers group 1 from one durable batch.
fn recover(records: &[Record]) -> Result<RecoveredGroup, RecoveryError> {
    Ok(Writer::new().batch(records).confirm().recover()?.groups.remove(&1).unwrap())
}

/// The indexes of the recovered entries and marks.
fn indexes(records: &[Record]) -> (Vec<u64>, Vec<u64>) {
    let group = recover(records).unwrap();
    (group.entries.iter().map(|entry| entry.index).collect(), group.marks.iter().map(|mark| mark.index).collect())
}

fn gap(last_index: u64, index: u64, covered: u64) -> Option<RecoveryError> {
    Some(RecoveryError::Gap { group: 1, last_index, index, covered })
}

#[track_caller]
fn assert_damaged(record: &Record) {
    let result = recover(std::slice::from_ref(record));
    let is_damage = matches!(&result, Err(RecoveryError::Corruption(damage)) if damage.reason == StopReason::Body);
    assert!(is_damage, "{record:?}: {result:?}");
}

#[test]
fn the_later_record_wins_whatever_its_term() {
    let mut writer = Writer::new();
    writer.batch(&[Record::entry(1, 9, 1, 0), Record::hard_state(1, 9, Some(1))]);
    writer.batch(&[Record::entry(1, 2, 1, 0), Record::hard_state(1, 2, None)]);
    let group = &writer.recover().unwrap().groups[&1];
    assert_eq!((group.entries[0].term, group.hard_state.unwrap().current_term), (2, 2));
}

/// The segment with the replaced entries 1 to 6 is gone.
#[test]
fn an_entry_may_replace_more_than_the_live_segments_hold() {
    assert_eq!(indexes(&[entry(7), entry(8), entry(1)]), (vec![1], vec![]));
}

#[test]
fn a_mark_may_stand_behind_the_entries_that_need_it() {
    assert_eq!(indexes(&[entry(7), entry(8), mark(6)]), (vec![7, 8], vec![6]));
    assert_eq!(recover(&[entry(7), entry(8), mark(5)]).err(), gap(0, 7, 5));
}

#[test]
fn a_log_must_reach_its_newest_mark_exactly() {
    assert_eq!(indexes(&[entry(1), entry(2), mark(2)]), (vec![1, 2], vec![2]));
    assert_eq!(recover(&[entry(1), entry(2), mark(3)]).err(), gap(2, 3, 3));
}

#[test]
fn only_a_replacing_mark_excuses_a_hole_between_entries() {
    assert_eq!(recover(&[entry(1), mark(4), entry(5)]).err(), gap(1, 5, 4));
    assert_eq!(indexes(&[entry(1), replacing(4), entry(5)]), (vec![5], vec![4]));
}

#[test]
fn the_entry_after_a_replacing_mark_must_follow_it_directly() {
    for index in [1, 4, 6] {
        assert_eq!(recover(&[replacing(4), entry(index)]).err(), gap(4, index, 4));
    }
}

#[test]
fn the_entry_after_a_beginning_must_be_the_first() {
    assert_eq!(recover(&[entry(1), Record::beginning(1, true), entry(2), mark(2)]).err(), gap(0, 2, 0));
}

#[test]
fn carried_records_expect_no_particular_entry() {
    let carried = [replacing(4), Record::beginning(1, true)].map(|record| record.with_flags(CARRIED));
    assert_eq!(indexes(&[&carried[..], &[entry(20), mark(19)]].concat()), (vec![20], vec![4, 19]));
}

#[test]
fn a_dropped_mark_does_not_return_when_newer_ones_are_replaced() {
    let records = [entry(1), entry(2), entry(3), mark(1), mark(2), mark(3), mark(2)];
    assert_eq!(indexes(&records[..6]).1, [2, 3]);
    assert_eq!(indexes(&records).1, [2]);
}

#[test]
fn a_group_without_entries_continues_only_its_newest_mark() {
    let group = recover(&[mark(5), mark(8)]).unwrap();
    assert_eq!(group.first_index(), 9);
    assert!(group.continued_marks().map(|mark| mark.index).eq([8]));
}

#[test]
fn a_snapshot_is_usable_exactly_if_its_file_has_the_size_of_its_mark() {
    let sizes = [None, Some(BLOCK - 1), Some(BLOCK), Some(BLOCK + 1)];
    let name = |index| SnapshotName { group: 1, index };
    for (older, newer) in sizes.into_iter().flat_map(|older| sizes.map(|newer| (older, newer))) {
        let mut writer = Writer::new();
        writer.batch(&[entry(5), entry(6), mark(4), mark(6)]);
        let files = [(6, newer), (4, older)];
        writer.snapshots = files.iter().filter_map(|(index, size)| Some((name(*index), vec![0; (*size)?]))).collect();
        let (usable, skipped): (Vec<_>, Vec<_>) = files.into_iter().partition(|(_, size)| *size == Some(BLOCK));
        if usable.is_empty() {
            let found = newer.map(|size| size as u64);
            let missing = RecoveryError::SnapshotMissing { snapshot: name(6), expected: 512, found };
            assert_eq!(writer.recover().err(), Some(missing));
            continue;
        }
        let recovered = writer.recover().unwrap();
        assert!(recovered.usable_snapshots(1).map(|mark| mark.index).eq(usable.iter().map(|(index, _)| *index)));
        let notes: Vec<_> = skipped.iter().map(|(index, _)| Note::SnapshotSkipped { snapshot: name(*index) }).collect();
        assert_eq!(recovered.notes, notes);
    }
}

#[test]
fn the_snapshot_of_another_group_is_no_substitute() {
    let snapshot = SnapshotName { group: 2, index: 4 };
    let mut writer = Writer::new();
    writer.batch(&[replacing(4), Record::mark(2, 4, true)]).snapshots.remove(&snapshot);
    assert_eq!(writer.recover().err(), Some(RecoveryError::SnapshotMissing { snapshot, expected: 512, found: None }));
}

#[test]
fn seals_and_fillers_belong_to_no_group() {
    let recovered = Writer::new().confirm().seal(1).confirm().recover().unwrap();
    assert_eq!((recovered.last_sequence(), recovered.groups.len()), (3, 0));
    assert_eq!((recovered.check_snapshots(0), recovered.usable_snapshots(0).count()), (Ok(()), 0));
}

#[test]
fn a_payload_of_the_wrong_length_is_damage() {
    for valid in [Record::hard_state(1, 1, None), mark(1), Record::beginning(1, true)] {
        for length in [valid.payload.len() - 8, valid.payload.len() - 1, valid.payload.len() + 1] {
            let mut record = valid.clone();
            record.payload.resize(length, 0);
            assert_damaged(&record);
        }
    }
}

/// A later release may give these bytes a meaning. This one must not ignore it.
#[test]
fn an_unknown_value_in_a_mark_or_beginning_is_damage() {
    let mut unknown = mark(1);
    unknown.payload[16] = 2;
    assert_damaged(&unknown);
    for byte in 0..8 {
        let mut unknown = Record::beginning(1, true);
        unknown.payload[byte] = if byte < 2 { 2 } else { 1 };
        assert_damaged(&unknown);
    }
}

#[test]
fn a_record_of_an_unknown_kind_is_not_skipped() {
    assert_damaged(&Record { kind: 7, ..entry(1) });
}

#[test]
fn no_entry_or_mark_has_index_0() {
    [entry(0), mark(0), replacing(0)].iter().for_each(assert_damaged);
}

#[test]
fn a_log_at_the_highest_index_starts_and_refuses_further_entries() {
    let last = u64::MAX - 1;
    let (mut log, _) = Log::open(config(), Writer::new().batch(&[replacing(last - 1), entry(last)]).disk()).unwrap();
    assert_eq!(log.try_entry(1, 1, u64::MAX, 0), Err(WalError::Gap { group: 1, index: u64::MAX, next: u64::MAX }));
    log.reclaim(1, u64::MAX);
    log.flush();
    assert_eq!(log.restarted().wal.snapshot_marks(1)[1].index, last);
}

/// Most of these logs are nonsense. Recovery may refuse them, but what it accepts must be usable.
#[test]
fn every_short_sequence_of_records_is_refused_or_can_be_continued() {
    let beginning = Record::beginning(1, true);
    let mut alphabet = vec![beginning.with_flags(CARRIED), beginning, Record::configuration(1, 2, 2)];
    alphabet.extend((1..=3).flat_map(|index| [entry(index), mark(index), replacing(index)]));
    let (size, mut accepted) = (alphabet.len(), 0);
    for number in 0..size.pow(3) {
        let records = [number, number / size, number / size / size].map(|digit| alphabet[digit % size].clone());
        let Ok((mut log, recovered)) = Log::open(config(), Writer::new().batch(&records).disk()) else { continue };
        let mut expected = GroupContent::default();
        records.iter().for_each(|record| expected.apply(record));
        assert_eq!(content_of(&recovered, &log.disk).groups[&1], expected, "{records:?}");
        let configurations = expected.entries.iter().filter(|entry| entry.flags != 0).map(|entry| entry.index);
        assert!(recovered.groups[&1].memberships.iter().map(|(index, _)| *index).eq(configurations), "{records:?}");
        log.entry(1, 3, expected.next(), 0);
        assert_eq!(log.wal.entry_range(1), Some((expected.first(), expected.next())), "{records:?}");
        accepted += 1;
    }
    assert!((500..size.pow(3)).contains(&accepted), "{accepted} were accepted");
}

#[test]
fn replay_visits_live_entries_in_the_order_of_the_file() {
    let mut writer = Writer::new();
    writer.entries(2, [1]).entries(1, 1..=3).entries(2, [2]).seal(1).entries(1, [2]);
    let recovered = writer.recover().unwrap();
    let visited = |file: u32| {
        let mut visited = Vec::new();
        let image = &writer.files[file as usize];
        recovered.replay_segment(FileNumber(file), image, &mut |view| visited.push((view.group, view.index))).unwrap();
        visited
    };
    assert_eq!([0, 1, 2].map(visited), [vec![(2, 1), (1, 1), (2, 2)], vec![(1, 2)], vec![]]);
}

#[test]
fn replay_stops_at_a_record_that_changed_since_recovery() {
    let mut writer = Writer::new();
    let recovered = writer.entries(1, 1..=3).recover().unwrap();
    let replay = |image: &[u8]| {
        let mut count = 0;
        (recovered.replay_segment(FileNumber(0), image, &mut |_| count += 1), count)
    };
    assert_eq!(replay(&writer.files[0][..BLOCK]), (Err(RecordError::Unexpected), 1));
    writer.files[0][2 * BLOCK + 100] ^= 1;
    assert!(matches!(replay(&writer.files[0]), (Err(RecordError::Checksum { .. }), 2)));
}

/// No entry could follow it, so a WAL could not start from it.
#[test]
fn a_mark_at_the_highest_number_is_damage() {
    for record in [replacing(u64::MAX), mark(u64::MAX)] {
        let started = Log::open(config(), Writer::new().batch(&[record]).confirm().disk());
        assert!(matches!(started, Err(RecoveryError::Corruption(_))));
    }
}
