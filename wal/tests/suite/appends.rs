//! Appending: the limits of batches, records and the backlog, and what a host must not do.

use ringraft_wal::record::RecordError;
use ringraft_wal::{Appended, BatchSize, EntryBytes, FileNumber, RecordPlace, Stats, WalConfig, WalError};

use crate::common::operations::io_error;
use crate::common::{BLOCK, Log, config, read, read_all, small};
use crate::reference::bytes::Record;
use crate::reference::recover_with_both;

/// A log with an unfinished entry for which `announced` bytes are reserved.
fn begun(announced: usize) -> Log {
    let mut log = Log::new(config());
    log.wal.begin_entry(1, 2, 1, announced, &mut log.disk).unwrap();
    log
}

#[test]
fn an_entry_that_is_shorter_than_announced_takes_only_its_own_bytes() {
    let mut log = begun(1_500);
    [&b"ab"[..], b"", b"c"].iter().for_each(|piece| log.wal.put(piece));
    assert_eq!(log.wal.finish_entry(u16::MAX), Appended { sequence: 1, length: 40 });
    log.flush();
    assert_eq!(log.wal.batch_size(1), Some(BatchSize { bytes: BLOCK, records: 1 }));
    let expected = Record { count: u16::MAX, payload: b"abc".to_vec(), ..Record::entry(1, 2, 1, 0) };
    assert_eq!(read(&mut log, 1, 1, 0), expected.encode());
}

#[test]
fn an_entry_replaces_nothing_until_it_is_finished() {
    let mut log = Log::new(config());
    log.flushed_entries(1, 1, 3, 10);
    log.wal.begin_entry(1, 2, 2, 10, &mut log.disk).unwrap();
    assert_eq!(log.wal.entry_range(1), Some((1, 3)));
    log.wal.finish_entry(0);
    assert_eq!(log.wal.entry_range(1), Some((1, 2)));
}

#[test]
#[should_panic(expected = "more payload than announced")]
fn more_payload_than_announced_is_a_bug_of_the_host() {
    let mut log = begun(3);
    log.wal.put(b"abc");
    log.wal.put(b"d");
}

#[test]
#[should_panic(expected = "the entry before was not finished")]
fn an_entry_inside_an_entry_is_a_bug_of_the_host() {
    begun(8).entry(2, 1, 1, 0);
}

#[test]
#[should_panic(expected = "inside an unfinished entry")]
fn another_record_inside_an_entry_is_a_bug_of_the_host() {
    begun(8).hard_state(1, 2, None);
}

#[test]
#[should_panic(expected = "an entry was not finished")]
fn submitting_half_an_entry_is_a_bug_of_the_host() {
    let mut log = begun(0);
    log.wal.finish_entry(0);
    log.wal.begin_entry(1, 2, 2, 8, &mut log.disk).unwrap();
    log.submit();
}

#[test]
fn a_leader_can_send_only_one_whole_entry_at_a_time() {
    let entry = Record::entry(1, 1, 1, 5).encode();
    let refused = [
        Vec::new(),
        entry[..37].to_vec(),
        [&entry[..], &[0]].concat(),
        entry.repeat(2),
        Record::entry(1, 1, 0, 5).encode(),
    ];
    let mut log = Log::new(config());
    for bytes in refused {
        assert_eq!(log.wal.append_record(&bytes, &mut log.disk), Err(RecordError::Unexpected.into()), "{bytes:?}");
    }
    assert!(!log.wal.has_open_batch());
}

#[test]
fn a_leader_cannot_write_votes_marks_or_seals_into_the_log_of_a_follower() {
    let mut log = Log::new(config());
    for kind in 2..=6 {
        let bytes = Record { kind, ..Record::entry(1, 1, 1, 16) }.encode();
        assert_eq!(log.wal.append_record(&bytes, &mut log.disk), Err(RecordError::Unexpected.into()));
    }
}

#[test]
fn the_limit_of_a_record_does_not_count_its_padding() {
    let mut log = Log::with(WalConfig { record_bytes_max: 101, ..small() });
    let too_large = Err(WalError::RecordTooLarge { bytes: 102, bytes_max: 101 });
    for (bytes, expected) in [(69, Ok(Appended { sequence: 1, length: 104 })), (70, too_large)] {
        assert_eq!(log.try_entry(1, 1, 1, bytes), expected);
        assert_eq!(log.wal.append_record(&Record::entry(1, 1, 1, bytes).encode(), &mut log.disk), expected);
        assert_eq!(log.wal.append_membership(1, 1, 1, &vec![0; bytes], &mut log.disk), expected);
    }
}

#[test]
fn a_batch_fills_up_to_exactly_its_limit() {
    for limit in [2 * BLOCK, 4 * BLOCK, 16 * BLOCK] {
        for (extra, sequence) in [(0, 1), (1, 2)] {
            let mut log = Log::with(WalConfig { batch_bytes_max: limit, record_bytes_max: limit, ..small() });
            log.entry(1, 1, 1, 0);
            assert_eq!(log.entry(1, 1, 2, limit - 64 - 2 * 32 + extra), sequence, "limit {limit}");
        }
    }
}

#[test]
fn the_copies_of_hard_states_count_toward_the_limit_of_a_batch() {
    let mut log = Log::new(config());
    for group in 0..60 {
        log.hard_state(group, 1, None);
        log.entry(group, 1, 1, group as usize * 5);
    }
    log.flush();
    let sizes = (1..=7).map(|sequence| log.wal.batch_size(sequence).unwrap().bytes);
    assert!(sizes.max().unwrap() <= 4 * BLOCK);
}

#[test]
fn many_hard_states_of_one_group_take_the_space_of_one() {
    let mut log = Log::new(config());
    for term in 1..=500 {
        assert_eq!(log.hard_state(1, term, (term % 2 == 1).then_some(u64::MAX)), 1);
    }
    log.flush();
    assert_eq!(log.wal.batch_size(1), Some(BatchSize { bytes: 2 * BLOCK, records: 3 }));
    assert_eq!(Record::decode(&log.disk.files()[&FileNumber(0)][64..]), Some(Record::hard_state(1, 500, None)));
}

#[test]
fn a_hard_state_that_is_being_written_is_not_changed_by_the_next() {
    let mut log = Log::new(config());
    log.hard_state(1, 1, Some(1));
    log.submit();
    assert_eq!(log.hard_state(1, 2, Some(2)), 2);
    log.finish(0);
    assert_eq!(log.restarted().wal.hard_state(1).unwrap().voted_for, Some(1));
}

/// A log whose backlog of 12 blocks holds so many full batches of 4 blocks.
fn with_backlog(batches: u64) -> Log {
    let mut log = Log::with(WalConfig { backlog_bytes_max: 12 * BLOCK, segment_bytes: 128 * BLOCK as u64, ..small() });
    for index in 1..=batches {
        log.entry(1, 1, index, 4 * BLOCK - 96);
    }
    log
}

#[test]
fn space_is_promised_up_to_exactly_the_limit_of_the_backlog() {
    let log = with_backlog(2);
    assert_eq!([4 * BLOCK, 4 * BLOCK + 1].map(|bytes| log.wal.has_room(bytes)), [true, false]);
}

/// The extra batch holds the headers and padding of entries for which space was promised.
#[test]
fn entries_are_refused_one_batch_beyond_the_limit_of_the_backlog() {
    let mut log = with_backlog(3);
    assert_eq!(log.try_entry(1, 1, 4, 4 * BLOCK - 31), Err(WalError::Backlog { bytes_max: 12 * BLOCK }));
    log.entry(1, 1, 4, 4 * BLOCK - 32);
}

#[test]
fn a_full_backlog_does_not_hold_up_votes_and_marks() {
    let mut log = with_backlog(4);
    assert!(log.try_entry(1, 1, 5, 0).is_err() && log.wal.has_room_for_hard_state());
    assert_eq!((log.hard_state(1, 2, Some(1)), log.mark(1, 4, false)), (5, 5));
}

#[test]
fn a_batch_leaves_the_backlog_when_it_is_submitted() {
    let mut log = with_backlog(3);
    assert!(!log.wal.has_room(32));
    log.submit();
    assert!(log.wal.has_room(8 * BLOCK));
}

#[test]
fn the_largest_record_of_a_valid_configuration_fits_into_each_segment() {
    let record_bytes_max = 28 * BLOCK - 64;
    let mut log = Log::with(WalConfig { record_bytes_max, ..small() });
    log.hard_state(1, 1, None);
    log.flushed_entries(1, 1, 3, record_bytes_max - 32);
    assert_eq!(recover_with_both(&log.config, &log.disk).unwrap().groups[&1].entries.len(), 3);
}

#[test]
fn a_record_that_does_not_fit_beside_the_carried_records_is_refused_without_a_new_segment() {
    let mut log = Log::with(WalConfig { record_bytes_max: 27 * BLOCK, ..small() });
    for group in 0..40 {
        log.hard_state(group, 1, None);
    }
    assert!(!log.wal.has_room(26 * BLOCK));
    assert!(matches!(log.try_entry(1, 1, 1, 26 * BLOCK), Err(WalError::RecordTooLarge { bytes_max: 16_384, .. })));
    log.flushed_entry(1, 1, 1, 10);
    assert_eq!(log.wal.stats().segments, 1);
}

#[test]
fn what_a_segment_is_said_to_take_fits_beside_all_that_its_groups_can_carry() {
    for groups in [1, 10, 30] {
        let mut log = Log::with(WalConfig { record_bytes_max: 27 * BLOCK, ..small() });
        for group in 0..groups {
            log.hard_state(group, 1, None);
            log.wal.note_loss(group, 1, 1, &mut log.disk).unwrap();
            log.mark(group, 1, true);
            log.entry(group, 1, 2, 0);
            log.mark(group, 2, false);
            log.flush();
        }
        let sizes = (32..).step_by(8).take_while(|bytes| log.config.segment_takes(*bytes, groups as usize));
        let (largest, segments) = (sizes.last().unwrap(), log.wal.stats().segments);
        log.flushed_entries(0, 3, 12, largest - 32);
        assert!(log.wal.stats().segments > segments, "the test must begin a segment");
    }
}

#[test]
fn the_position_of_an_entry_is_final_when_it_is_appended() {
    let mut log = Log::new(config());
    let mut positions = Vec::new();
    for index in 1..=40 {
        log.entry(1, 1, index, index as usize * 23);
        positions.push(log.wal.entry_place(1, index).unwrap());
    }
    log.flush();
    assert_eq!(positions[0], RecordPlace { file: FileNumber(0), offset: 64, bytes: 56 });
    assert_eq!(positions[39].file, FileNumber(1));
    let restarted = log.restarted();
    for (index, position) in (1..).zip(positions) {
        let bytes = &log.disk.files()[&position.file][position.offset as usize..][..position.bytes];
        assert_eq!(bytes, Record::entry(1, 1, index, index as usize * 23).encode());
        assert_eq!(restarted.wal.entry_place(1, index), Some(position));
    }
}

#[test]
fn a_refused_call_leaves_no_group_on_the_disk() {
    let mut log = Log::new(config());
    assert!(log.try_entry(7, 1, 2, 0).is_err() && log.try_mark(8, 1, false).is_err() && log.wal.reclaim(9, 2).is_err());
    log.flushed_entries(1, 1, 40, 100);
    assert!(log.disk.recover(&log.config).unwrap().groups.keys().eq([&1]));
}

#[test]
fn a_poisoned_log_takes_no_record_of_a_leader_and_no_note_of_a_loss() {
    let mut log = Log::new(config());
    log.poison();
    let poisoned = Err(WalError::Poisoned { cause: io_error() });
    assert_eq!(log.wal.append_record(&Record::entry(1, 1, 1, 0).encode(), &mut log.disk), poisoned);
    assert_eq!(log.wal.note_loss(1, 1, 1, &mut log.disk), poisoned);
    assert_eq!((log.wal.entry_bytes(1, 1), log.wal.beginning(1)), (EntryBytes::Missing, None));
    assert!(!log.wal.has_room_for_hard_state());
}

#[test]
fn records_count_when_appended_batches_when_submitted_and_flushes_when_durable() {
    let mut log = Log::with(WalConfig { cache_bytes_max: 0, ..small() });
    log.entry(1, 1, 1, 100);
    log.hard_state(1, 1, None);
    log.mark(1, 1, false);
    log.wal.note_loss(1, 1, 5, &mut log.disk).unwrap();
    let idle = Stats { files: 3, segments: 1, pool_free: 2, ..Stats::default() };
    let appended = Stats { record_bytes: 136 + 48 + 56 + 40, ..idle };
    assert_eq!(log.wal.stats(), appended);
    log.submit();
    let submitted = Stats { batches: 1, bytes_written: 1_024, cache_bytes: 1_024, ..appended };
    assert_eq!(log.wal.stats(), submitted);
    log.finish(0);
    assert_eq!(log.wal.stats(), Stats { flushes: 1, cache_bytes: 0, ..submitted });
    assert_eq!(log.restarted().wal.stats(), idle);
}

/// A host keeps a retryable request waiting. If waiting cannot help, it would wait forever.
#[test]
fn an_error_is_retryable_exactly_if_the_same_call_succeeds_once_the_disk_has_caught_up() {
    type Call = fn(&mut Log) -> Option<WalError>;
    let calls: [Call; 9] = [
        |log| log.try_entry(1, 1, 5, 0).err(),
        |log| log.try_entry(1, 1, 6, 0).err(),
        |log| log.try_entry(1, 1, 2, 0).err(),
        |log| log.try_entry(1, 1, 5, 8 * BLOCK).err(),
        |log| log.try_mark(1, 5, false).err(),
        |log| log.wal.reclaim(1, 4).err(),
        |log| log.wal.append_record(&[0; 32], &mut log.disk).err(),
        |log| log.wal.read_entries(1, 4, 0).err(),
        |log| log.wal.read_entries(1, 5, 0).err(),
    ];
    for call in calls {
        let mut log = with_backlog(4);
        log.mark(1, 2, false);
        let error = call(&mut log).unwrap();
        log.flush();
        assert_eq!(error.is_retryable(), call(&mut log).is_none(), "{error}");
    }
}

#[test]
fn rewritten_entries_share_a_batch_however_full_the_open_one_is() {
    for others in 0..40 {
        let mut log = Log::new(config());
        log.flushed_entries(1, 1, 4, if others % 3 == 0 { BLOCK * 3 / 2 } else { 100 });
        let records = read_all(&mut log, 1);
        (1..=others).for_each(|index| _ = log.entry(2, 1, index, 100));
        log.wal.rewrite(&records, &mut log.disk).unwrap();
        log.submit();
        while log.wal.in_flight() > 0 {
            log.finish(0);
            let (mut reopened, _) = Log::open(config(), log.crashed()).unwrap();
            assert_eq!(read_all(&mut reopened, 1), records, "behind {others} others");
            log.submit();
        }
    }
}
