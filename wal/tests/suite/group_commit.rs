//! When batches go to the disk, when they count as durable, and how an idle log protects its last batch.

use ringraft_wal::{DiskCompletion, DiskError, Done, Ticket, WalConfig, WalError};

use crate::common::operations::{completion_orders, io_error};
use crate::common::{BLOCK, Log, config, small};

/// A log with `count` batches in flight. Batch n holds entry n.
fn in_flight(count: usize) -> Log {
    let mut log = Log::with(WalConfig { flushes_in_flight_max: count, ..small() });
    for index in 1..=count as u64 {
        log.entry(1, 1, index, 10);
        log.submit();
    }
    log
}

fn reported(log: &Log) -> Vec<u64> {
    log.durables.iter().map(|durable| durable.sequence).collect()
}

#[test]
fn in_every_order_of_completions_exactly_the_complete_prefix_is_durable() {
    for order in completion_orders(5) {
        let (mut log, mut pending) = (in_flight(5), vec![1, 2, 3, 4, 5]);
        for position in &order {
            log.finish(*position);
            pending.remove(*position);
            let prefix = pending.first().map_or(5, |oldest| oldest - 1);
            assert_eq!(reported(&log), Vec::from_iter(1..=prefix), "{order:?}");
            assert_eq!((log.wal.durable_sequence(), log.wal.in_flight() as u64), (prefix, 5 - prefix));
            assert_eq!(log.disk.recover(&log.config).unwrap().last_sequence(), prefix);
        }
    }
}

#[test]
fn in_every_order_of_completions_nothing_is_reported_after_a_failure() {
    for order in completion_orders(4) {
        for failing in 0..4 {
            let mut log = in_flight(4);
            order[..failing].iter().for_each(|position| log.finish(*position));
            let before = reported(&log);
            let failed = log.pending_batches()[order[failing]].1.sequence;
            assert!(log.fail(order[failing], io_error()).is_err());
            assert!(order[failing + 1..].iter().all(|position| log.complete(*position).is_err()));
            assert_eq!(reported(&log), before);
            assert_eq!(log.restarted().wal.durable_sequence(), failed - 1, "{order:?}");
        }
    }
}

#[test]
fn in_every_order_of_completions_a_change_of_segments_is_recoverable() {
    let mut before = Log::with(WalConfig { flushes_in_flight_max: 4, segments_ready: 1, ..small() });
    before.flushed_entries(1, 1, 30, 100);
    for order in completion_orders(4) {
        let mut log = before.restarted();
        for index in 31..=33 {
            log.entry(1, 1, index, 100);
            log.submit();
        }
        for position in &order {
            log.finish(*position);
            assert_eq!(log.restarted().wal.durable_sequence(), log.wal.durable_sequence(), "{order:?}");
        }
        assert_eq!(reported(&log), [31, 33, 34], "batch 32 is the seal");
    }
}

#[test]
fn the_first_error_remains_the_cause() {
    let mut log = in_flight(2);
    let poisoned = Some(WalError::Poisoned { cause: io_error() });
    assert_eq!(log.fail(1, io_error()).err(), poisoned);
    assert_eq!(log.fail(0, DiskError::NoSpace).err(), poisoned);
}

#[test]
fn a_repeated_or_unknown_completion_changes_nothing() {
    let mut log = in_flight(3);
    let [first, _, third] = [0, 1, 2].map(|position| log.disk.pending()[position].ticket());
    log.finish(2);
    log.finish(0);
    for ticket in [first, third, Ticket(0), Ticket(u64::MAX)] {
        for result in [Ok(Done::Written), Err(io_error())] {
            let completed = log.wal.complete(DiskCompletion { ticket, result }, &mut log.durables, &mut log.disk);
            assert!(completed.unwrap().is_none());
        }
    }
    assert_eq!(reported(&log), [1]);
}

/// After a failed flush the kernel may report success for data that it has dropped.
#[test]
fn a_later_success_of_the_failed_write_does_not_heal_the_log() {
    let mut log = in_flight(1);
    let success = DiskCompletion { ticket: log.disk.pending()[0].ticket(), result: Ok(Done::Written) };
    assert!(log.fail(0, io_error()).is_err());
    assert!(log.wal.complete(success, &mut log.durables, &mut log.disk).is_err());
    assert_eq!(log.wal.durable_sequence(), 0);
}

#[test]
fn everything_that_arrives_during_a_flush_shares_the_next_one() {
    let mut log = in_flight(1);
    for group in [30, 10, 20] {
        assert_eq!(log.entry(group, 1, 1, 10), 2);
        assert_eq!(log.wal.submit(&mut log.disk), Ok(0));
    }
    log.flush();
    assert_eq!(log.wal.stats().flushes, 2);
    assert!(log.durables.iter().map(|durable| durable.group).eq([1, 30, 10, 20]), "in the order of arrival");
}

#[test]
fn a_completion_out_of_order_does_not_make_space_for_another_flush() {
    let mut log = in_flight(2);
    log.entry(1, 1, 3, 10);
    log.finish(1);
    assert_eq!((log.wal.can_submit(), log.wal.submit(&mut log.disk)), (false, Ok(0)));
}

#[test]
fn only_submit_writes_and_it_takes_closed_batches_before_the_open_one() {
    let mut log = Log::new(config());
    for index in 1..=3 {
        log.entry(1, 1, index, 3 * BLOCK);
    }
    log.ticks(10);
    assert!(log.disk.pending().is_empty());
    assert_eq!(log.wal.submit(&mut log.disk), Ok(2));
    log.finish(0);
    log.finish(0);
    assert!(log.disk.pending().is_empty());
    assert_eq!(log.entry(1, 1, 4, 10), 3, "the third batch is still open");
    assert_eq!(log.wal.submit(&mut log.disk), Ok(1));
    assert_eq!(log.wal.submit(&mut log.disk), Ok(0));
}

#[test]
fn the_size_of_a_batch_is_known_from_its_close_to_its_eviction() {
    let mut log = Log::with(WalConfig { cache_bytes_max: 0, ..small() });
    let sizes = |log: &Log| [0, 1, 2, u64::MAX].map(|sequence| log.wal.batch_size(sequence).map(|size| size.bytes));
    log.entry(1, 1, 1, BLOCK);
    assert_eq!(sizes(&log), [None; 4]);
    log.submit();
    log.entry(1, 1, 2, 0);
    assert_eq!(sizes(&log), [None, Some(2 * BLOCK), None, None]);
    log.submit();
    log.finish(0);
    assert_eq!(sizes(&log), [None, None, Some(BLOCK), None]);
}

/// Which of the next 20 ticks append an empty batch, if the disk is fast.
fn marking_ticks(log: &mut Log) -> Vec<u32> {
    let marks = |_: &u32| {
        log.ticks(1);
        let has_marked = log.wal.has_open_batch();
        log.flush();
        has_marked
    };
    (1..=20).filter(marks).collect()
}

#[test]
fn an_empty_log_is_never_marked() {
    assert_eq!(marking_ticks(&mut Log::new(config())), []);
}

#[test]
fn two_marks_follow_each_kind_of_record_after_three_whole_idle_ticks() {
    let appends: [fn(&mut Log) -> u64; 4] = [
        |log| log.entry(1, 1, 1, 10),
        |log| log.hard_state(1, 2, None),
        |log| log.mark(1, 1, false),
        |log| log.wal.note_loss(1, 1, 9, &mut log.disk).unwrap().sequence,
    ];
    let mut log = Log::new(config());
    for append in appends {
        append(&mut log);
        log.flush();
        assert!(log.wal.wants_mark());
        assert_eq!(marking_ticks(&mut log), [4, 5]);
        assert!(!log.wal.wants_mark());
    }
    assert_eq!(reported(&log), [1, 4, 7, 10], "marks are not reported");
}

#[test]
fn a_log_that_is_written_every_third_tick_is_never_marked() {
    let mut log = Log::new(config());
    for index in 1..=10 {
        log.flushed_entry(1, 1, index, 10);
        log.ticks(3);
        assert!(!log.wal.has_open_batch());
    }
}

#[test]
fn a_mark_waits_until_the_batch_before_it_is_durable() {
    let mut log = in_flight(1);
    for durable in 1..=2 {
        log.ticks(20);
        assert!(!log.wal.wants_mark() && !log.wal.has_open_batch());
        log.finish(0);
        log.ticks(3);
        log.submit();
        let (_, header) = log.pending_batches()[0];
        assert_eq!((header.durable_sequence, header.record_count, header.body_length), (durable, 1, 32));
    }
}

#[test]
fn a_start_protects_the_last_batch_of_a_process_that_crashed_under_load() {
    let mut log = Log::new(config());
    log.flushed_entry(1, 1, 1, 10);
    assert_eq!(marking_ticks(&mut log.restarted()), [4, 5]);
}

#[test]
fn marks_continue_in_the_next_segment() {
    let mut log = Log::new(config());
    log.flushed_entries(1, 1, 31, 100);
    assert_eq!(marking_ticks(&mut log), [4, 5]);
    assert_eq!((log.wal.stats().segments, log.restarted().wal.durable_sequence()), (2, 34));
}

/// Three files take 89 entries.
#[test]
fn marks_leave_the_reserve_and_one_more_block_of_a_full_log_alone() {
    for (entries, marks) in [(86, 2), (87, 1), (88, 0), (89, 0)] {
        let mut log = Log::with(WalConfig { segments_max: 3, ..small() });
        log.flushed_entries(1, 1, entries, 100);
        assert_eq!(marking_ticks(&mut log).len(), marks, "after {entries} entries");
    }
}
