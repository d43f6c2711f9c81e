//! Reads of entries that meet errors or get wrong bytes.

use std::ops::RangeInclusive;

use ringraft_wal::record::RecordError;
use ringraft_wal::{
    Beginning, Completed, Disk, DiskCompletion, DiskOperation, Done, FileNumber, ReadDone, ReadError, WalError,
};

use crate::common::operations::{CompleteResult, io_error};
use crate::common::{BLOCK, Log, begin_read, block, config, read, reads_of, ten, three_segments};
use crate::reference::bytes::{FILLER, Record};

fn records(indexes: RangeInclusive<u64>) -> Vec<u8> {
    indexes.flat_map(|index| Record::entry(1, 1, index, 100).encode()).collect()
}

/// Begins a read of group 1 from `first` to its end.
fn begin(log: &mut Log, first: u64) {
    begin_read(log, 1, first, usize::MAX);
}

#[track_caller]
fn done(result: CompleteResult) -> ReadDone {
    match result {
        Ok(Some(Completed::Reads(mut reads))) if reads.len() == 1 => reads.remove(0),
        other => panic!("expected the end of a read: {other:?}"),
    }
}

#[test]
fn a_read_asks_for_just_the_blocks_of_its_entries_and_ends_with_its_segment() {
    let (mut log, _) = three_segments();
    begin(&mut log, 30);
    let [DiskOperation::Read { file: FileNumber(0), offset, length, .. }] = Vec::from_iter(log.disk.pending())[..]
    else {
        panic!("{:?}", log.disk.pending())
    };
    assert_eq!((*offset as usize, *length), (29 * BLOCK, 2 * BLOCK));
    assert_eq!((log.wal.reads_in_flight(), log.wal.stats().reads), (1, 1));
    assert_eq!(done(log.complete(0)).result, Ok(records(30..=31)));
}

#[test]
fn a_failed_operation_fails_all_its_reads_and_a_retry_works() {
    let (mut log, _) = ten();
    log.wal.read_entries(1, 7, 0).unwrap();
    begin(&mut log, 1);
    let reads = reads_of(Vec::from_iter(log.fail(0, io_error()).unwrap()));
    assert_eq!(reads.len(), 2);
    assert!(reads.iter().all(|read| read.result == Err(ReadError::Disk(io_error()))));
    assert_eq!(read(&mut log, 1, 1, usize::MAX), records(1..=10));
}

#[test]
fn an_error_that_hits_only_replaced_entries_does_not_count() {
    let (mut log, _) = ten();
    begin(&mut log, 6);
    log.entry(1, 2, 6, 100);
    assert_eq!(done(log.fail(0, io_error())).result, Ok(Vec::new()));
}

#[test]
fn entries_that_are_replaced_while_their_read_waits_are_dropped() {
    let (mut log, _) = ten();
    log.wal.read_entries(1, 2, usize::MAX).unwrap();
    log.entry(1, 2, 7, 100);
    log.submit();
    assert_eq!(done(log.complete(0)).result, Ok(records(2..=6)));
}

#[test]
fn a_read_does_not_hand_entries_of_a_dropped_replica_to_its_successor() {
    let (mut log, _) = ten();
    begin(&mut log, 1);
    log.try_begin(1, Beginning { held: true, term: 1, index: 10, is_first: false }).unwrap();
    log.entry(1, 1, 1, 100);
    assert_eq!(done(log.complete(0)).result, Ok(Vec::new()));
}

#[test]
fn overlapping_reads_share_an_operation_and_get_their_own_results() {
    let (mut log, _) = ten();
    let asked = [2, 7, 2].map(|first| (log.wal.read_entries(1, first, 272).unwrap(), first));
    assert_ne!(asked[0], asked[2]);
    log.submit();
    assert_eq!((log.disk.pending().len(), log.wal.reads_in_flight()), (1, 3));
    let reads = reads_of(Vec::from_iter(log.complete(0).unwrap()));
    assert_eq!(Vec::from_iter(reads.iter().map(|read| (read.ticket, read.first_index))), asked);
    assert!(reads.iter().all(|read| read.result == Ok(records(read.first_index..=read.first_index + 1))));
    assert_eq!(log.wal.reads_in_flight(), 0);
}

#[test]
fn an_intact_but_different_record_is_damage() {
    let others = [
        Record::entry(2, 1, 10, 100),
        Record::entry(1, 1, 9, 100),
        Record::entry(1, 1, 10, 92),
        Record::entry(1, 1, 10, 108),
        Record { kind: FILLER, ..Record::entry(1, 1, 10, 100) },
    ];
    let (file, offset, error) = (FileNumber(0), 9 * BLOCK as u64 + 64, RecordError::Unexpected);
    let (mut log, _) = ten();
    for other in others {
        block(&mut log.disk, 0, 9)[64..][..other.padded_length()].copy_from_slice(&other.encode());
        begin(&mut log, 1);
        let expected = ReadError::Damaged { group: 1, index: 10, file, offset, error };
        assert_eq!(done(log.complete(0)).result, Err(expected), "{other:?}");
    }
}

#[test]
fn damage_between_the_requested_entries_does_not_fail_a_read() {
    let mut log = Log::new(config());
    for (group, index) in [(1, 1), (2, 1), (1, 2)] {
        log.flushed_entry(group, 1, index, 100);
    }
    block(&mut log.disk, 0, 1).fill(0xEE);
    assert_eq!(read(&mut log, 1, 1, usize::MAX), records(1..=2));
}

#[test]
fn a_disk_that_reports_success_without_the_bytes_causes_an_error() {
    let (mut log, _) = ten();
    for wrong in [Done::Read(log.disk.allocate(0)), Done::Written] {
        begin(&mut log, 1);
        let completion = DiskCompletion { ticket: log.disk.finish(0).ticket, result: Ok(wrong) };
        assert!(done(log.wal.complete(completion, &mut log.durables, &mut log.disk)).result.is_err());
    }
}

#[test]
fn a_read_stops_before_the_first_entry_that_is_not_durable() {
    let (mut log, _) = ten();
    log.entry(1, 1, 11, 100);
    log.submit();
    assert_eq!(log.wal.read_entries(1, 11, 0), Err(WalError::NotFlushed { group: 1, index: 11 }));
    begin(&mut log, 9);
    assert_eq!(done(log.complete(1)).result, Ok(records(9..=10)));
}

#[test]
fn the_limit_of_a_read_counts_padding() {
    let (mut log, _) = ten();
    assert_eq!([271, 272].map(|limit| read(&mut log, 1, 1, limit).len()), [136, 272]);
}

#[test]
fn a_read_outside_the_log_does_not_reach_the_disk() {
    let (mut log, _) = ten();
    log.reclaim(1, 4);
    for (group, index) in [(1, 0), (1, 3), (1, 11), (1, u64::MAX), (2, 1)] {
        assert_eq!(log.wal.read_entries(group, index, 0), Err(WalError::Missing { group, index }));
    }
    log.submit();
    assert_eq!((log.wal.reads_in_flight(), log.wal.stats().reads), (0, 0));
}

#[test]
fn running_and_waiting_reads_still_end_after_the_log_was_poisoned() {
    let (mut log, _) = ten();
    begin(&mut log, 10);
    begin(&mut log, 9);
    log.poison();
    assert_eq!(done(log.complete(0)).result, Ok(records(10..=10)));
    assert!(log.wal.submit(&mut log.disk).is_err());
    assert_eq!(done(log.complete(0)).result, Ok(records(9..=10)));
}
