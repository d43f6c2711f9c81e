//! When a snapshot file may be replaced or removed, and how many operations and part files there may be.

use ringraft_wal::snapshots::{OPERATIONS_MAX, PIECE_BYTES_MAX};
use ringraft_wal::{Beginning, Completed, SnapshotError, SnapshotMark, SnapshotName, WalError};

use crate::common::operations::io_error;
use crate::common::{BLOCK, Log, config, mark, ten};

fn name(index: u64) -> SnapshotName {
    SnapshotName { group: 1, index }
}

/// Writes the first piece of a snapshot, and waits for it.
fn write(log: &mut Log, index: u64) -> Result<(), SnapshotError> {
    log.wal.write_snapshot(name(index), 0, &[1; BLOCK], &mut log.disk)?;
    log.finish(log.disk.pending().len() - 1);
    Ok(())
}

/// Tries to remove all finished files, and returns the indexes of those that the WAL protects.
fn protected(log: &mut Log) -> Vec<u64> {
    for snapshot in log.disk.snapshots().clone().into_keys() {
        match log.wal.remove_snapshot(snapshot, false, &mut log.disk) {
            Ok(_) => log.finish(log.disk.pending().len() - 1),
            Err(error) => assert_eq!(error, SnapshotError::Needed { snapshot }),
        }
    }
    log.disk.snapshots().keys().map(|snapshot| snapshot.index).collect()
}

/// Ten entries, and durable marks at 3 and 6.
fn marked() -> Log {
    let (mut log, _) = ten();
    log.mark(1, 3, false);
    log.mark(1, 6, false);
    log.flush();
    log
}

#[test]
fn a_file_is_protected_until_the_record_that_drops_its_mark_is_durable() {
    type Append = fn(&mut Log) -> u64;
    const DISCARDED: Beginning = Beginning { held: false, term: 1, index: 10, is_first: false };
    let cases: [(Append, &[u64]); 5] = [
        (|log| log.mark(1, 9, false), &[6, 9]),
        (|log| log.mark(1, 5, false), &[3, 5]),
        (|log| log.mark(1, 20, true), &[20]),
        (|log| log.try_begin(1, DISCARDED).unwrap().sequence, &[]),
        (|log| log.wal.note_loss(1, 1, 12, &mut log.disk).unwrap().sequence, &[3, 6]),
    ];
    for (append, remaining) in cases {
        let mut log = marked();
        append(&mut log);
        let files = log.disk.snapshots().len();
        assert_eq!(protected(&mut log).len(), files, "in the open batch");
        log.submit();
        assert_eq!(protected(&mut log).len(), files, "in flight");
        log.finish(0);
        assert_eq!(protected(&mut log.restarted()), remaining);
        assert_eq!(protected(&mut log), remaining);
    }
}

#[test]
fn pending_entries_and_marks_of_other_groups_protect_nothing() {
    let mut log = marked();
    log.disk.snapshots_mut().extend([name(2), SnapshotName { group: 8, index: 3 }].map(|name| (name, Vec::new())));
    log.entry(1, 1, 11, 10);
    log.mark(2, 50, true);
    assert_eq!(protected(&mut log), [3, 6, 50]);
}

#[test]
fn a_part_file_cannot_replace_a_file_that_was_marked_meanwhile_but_can_be_removed() {
    let (mut log, _) = ten();
    write(&mut log, 4).unwrap();
    log.mark(1, 4, false);
    assert_eq!(log.wal.finish_snapshot(name(4), &mut log.disk), Err(SnapshotError::Needed { snapshot: name(4) }));
    log.wal.remove_snapshot(name(4), true, &mut log.disk).unwrap();
    log.flush();
    assert_eq!((log.disk.parts().len(), log.disk.snapshots().len()), (0, 1));
}

#[test]
fn neither_of_the_two_marked_files_can_be_written_again() {
    let mut log = marked().restarted();
    let refused: Vec<u64> = (1..=10).filter(|index| write(&mut log, *index).is_err()).collect();
    assert_eq!(refused, [3, 6]);
}

#[test]
fn a_part_file_takes_a_slot_until_it_is_finished_or_removed() {
    const LAST: u64 = ringraft_wal::snapshots::PARTS_MAX as u64;
    let mut log = Log::new(config());
    (1..=LAST).for_each(|index| write(&mut log, index).unwrap());
    let busy = |index| Err(SnapshotError::Busy { snapshot: name(index) });
    assert_eq!([LAST + 1, LAST].map(|index| write(&mut log, index)), [busy(LAST + 1), Ok(())]);
    log.wal.finish_snapshot(name(1), &mut log.disk).unwrap();
    log.wal.remove_snapshot(name(2), true, &mut log.disk).unwrap();
    log.fail(0, io_error()).unwrap();
    log.fail(0, io_error()).unwrap();
    assert_eq!(write(&mut log, LAST + 1), busy(LAST + 1), "a failed operation frees no slot");
    log.wal.finish_snapshot(name(3), &mut log.disk).unwrap();
    log.wal.remove_snapshot(name(1), true, &mut log.disk).unwrap();
    log.flush();
    assert_eq!([1, 2, 3].map(|more| write(&mut log, LAST + more)), [Ok(()), Ok(()), busy(LAST + 3)]);
}

#[test]
fn snapshot_operations_at_their_limit_hold_up_neither_flushes_nor_reads_of_entries() {
    let mut log = marked();
    log.wal.write_snapshot(name(9), 0, &[1; BLOCK], &mut log.disk).unwrap();
    let reads = (0..100).take_while(|_| log.wal.read_snapshot(name(6), 0, BLOCK, &mut log.disk).is_ok()).count();
    assert_eq!((reads, log.wal.reads_in_flight()), (OPERATIONS_MAX - 1, reads));
    let sequence = log.entry(1, 1, 11, 10);
    log.submit();
    log.finish(OPERATIONS_MAX);
    assert_eq!(log.wal.durable_sequence(), sequence);
    crate::common::begin_read(&mut log, 1, 11, 0);
    assert!(matches!(log.complete(OPERATIONS_MAX), Ok(Some(Completed::Reads(_)))));
}

#[test]
fn a_read_of_a_snapshot_is_aligned_and_at_most_one_piece_long() {
    let (mut log, snapshot, bytes_max) = (marked(), name(6), PIECE_BYTES_MAX);
    for (offset, bytes) in [(0, 0), (0, BLOCK + 8), (8, BLOCK), (0, bytes_max + BLOCK)] {
        let refused = log.wal.read_snapshot(snapshot, offset, bytes, &mut log.disk);
        assert_eq!(refused, Err(SnapshotError::Piece { snapshot, offset, bytes, bytes_max }));
    }
    log.wal.read_snapshot(snapshot, 0, bytes_max, &mut log.disk).unwrap();
}

#[test]
fn a_part_file_cannot_be_continued_after_a_restart() {
    let (mut log, snapshot) = (marked(), name(9));
    write(&mut log, 9).unwrap();
    let Log { wal, disk, .. } = &mut log.restarted();
    let refused = |offset| Err(SnapshotError::Order { snapshot, offset, expected: 0 });
    assert_eq!(wal.write_snapshot(snapshot, 512, &[2; BLOCK], disk), refused(512));
    assert_eq!(wal.finish_snapshot(snapshot, disk), refused(0));
}

#[test]
fn a_second_mark_for_the_same_entry_replaces_the_first_and_keeps_the_older_one() {
    let mut log = marked();
    let again = SnapshotMark { term: u64::MAX, state_hash: u64::MAX - 1, file_bytes: 5 << 32, ..mark(1, 6, false) };
    log.wal.append_snapshot_mark(1, again, &mut log.disk).unwrap();
    log.flush();
    for log in [log.restarted(), log] {
        assert_eq!(log.wal.snapshot_marks(1), [mark(1, 3, false), again]);
    }
}

#[test]
fn no_mark_covers_the_highest_number() {
    let mut log = marked();
    for replaces_log in [true, false] {
        let refused = WalError::SnapshotMark { group: 1, index: u64::MAX, first: 1, last: 10, covered: 6 };
        assert_eq!(log.try_mark(1, u64::MAX, replaces_log), Err(refused));
    }
}
