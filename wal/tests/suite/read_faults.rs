//! Reads of entries that take several disk operations, meet errors, or get wrong bytes.

use std::ops::RangeInclusive;

use ringraft_wal::record::RecordError;
use ringraft_wal::{
    Beginning, Completed, Disk, DiskCompletion, DiskError, DiskOperation, Done, FileNumber, ReadDone, ReadError,
    WalError,
};

use crate::common::operations::{CompleteResult, completion_orders, io_error};
use crate::common::{BLOCK, Log, block, config, read, ten, three_segments};
use crate::reference::bytes::{FILLER, Record};

fn records(indexes: RangeInclusive<u64>) -> Vec<u8> {
    indexes.flat_map(|index| Record::entry(1, 1, index, 100).encode()).collect()
}

/// Begins a read of group 1 from `first` to its end.
fn begin(log: &mut Log, first: u64) {
    log.wal.read_entries(1, first, usize::MAX, &mut log.disk).unwrap();
}

#[track_caller]
fn done(result: CompleteResult) -> ReadDone {
    match result {
        Ok(Some(Completed::Read(read))) => read,
        other => panic!("expected the end of a read: {other:?}"),
    }
}

#[test]
fn a_read_asks_each_file_for_just_the_blocks_of_its_entries() {
    let (mut log, _) = three_segments();
    log.wal.read_entries(1, 30, 35 * 136, &mut log.disk).unwrap();
    let blocks = log.disk.pending().iter().map(|operation| match operation {
        DiskOperation::Read { file, offset, length, .. } => (file.0, *offset as usize, *length),
        other => panic!("{other:?}"),
    });
    assert_eq!(Vec::from_iter(blocks), [(0, 29 * BLOCK, 2 * BLOCK), (1, 0, 31 * BLOCK), (2, 0, 2 * BLOCK)]);
    assert_eq!((log.wal.reads_in_flight(), log.wal.stats().reads), (1, 3));
}

#[test]
fn a_read_ends_with_its_last_operation_in_any_order() {
    let (mut log, _) = three_segments();
    for order in completion_orders(3) {
        begin(&mut log, 5);
        assert!(order[..2].iter().all(|position| log.complete(*position).unwrap().is_none()));
        assert_eq!(done(log.complete(0)).result, Ok(records(5..=80)), "{order:?}");
    }
}

#[test]
fn one_failed_operation_fails_the_whole_read_and_a_retry_works() {
    let (mut log, _) = three_segments();
    for failing in 0..3 {
        begin(&mut log, 1);
        let [first, second, third] =
            [0, 1, 2].map(|at| if at == failing { log.fail(0, io_error()) } else { log.complete(0) });
        assert!(first.unwrap().is_none() && second.unwrap().is_none());
        assert_eq!(done(third).result, Err(ReadError::Disk(io_error())));
        assert_eq!(read(&mut log, 1, 1, usize::MAX), records(1..=80));
    }
}

#[test]
fn a_read_reports_its_first_error() {
    let (mut log, _) = three_segments();
    begin(&mut log, 60);
    log.fail(1, io_error()).unwrap();
    assert_eq!(done(log.fail(0, DiskError::NoDescriptors)).result, Err(ReadError::Disk(io_error())));
}

#[test]
fn an_error_that_hits_only_replaced_entries_does_not_count() {
    let (mut log, _) = three_segments();
    begin(&mut log, 60);
    log.entry(1, 2, 63, 100);
    log.fail(1, io_error()).unwrap();
    assert_eq!(done(log.complete(0)).result, Ok(records(60..=62)));
}

#[test]
fn entries_that_are_replaced_after_their_bytes_arrived_are_dropped_too() {
    let (mut log, _) = three_segments();
    begin(&mut log, 60);
    log.finish(1);
    log.entry(1, 2, 70, 100);
    assert_eq!(done(log.complete(0)).result, Ok(records(60..=69)));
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
fn overlapping_reads_get_their_own_results_in_any_order() {
    let (mut log, _) = ten();
    for order in completion_orders(3) {
        let mut pending =
            Vec::from([2, 7, 2].map(|first| (log.wal.read_entries(1, first, 272, &mut log.disk).unwrap(), first)));
        assert_ne!(pending[0], pending[2]);
        for position in order {
            let read = done(log.complete(position));
            assert_eq!((read.ticket, read.first_index), pending.remove(position));
            assert_eq!(read.result, Ok(records(read.first_index..=read.first_index + 1)));
            assert_eq!(log.wal.reads_in_flight(), pending.len());
        }
    }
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
    assert_eq!(log.wal.read_entries(1, 11, 0, &mut log.disk), Err(WalError::NotFlushed { group: 1, index: 11 }));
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
        assert_eq!(log.wal.read_entries(group, index, 0, &mut log.disk), Err(WalError::Missing { group, index }));
    }
    assert!(log.disk.pending().is_empty());
}

#[test]
fn a_pending_read_still_ends_after_the_log_was_poisoned() {
    let (mut log, _) = ten();
    begin(&mut log, 10);
    log.poison();
    assert_eq!(done(log.complete(0)).result, Ok(records(10..=10)));
}
