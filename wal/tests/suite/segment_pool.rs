//! Creating, reusing and running out of segment files. A segment of these tests takes 31 batches of one block.

use ringraft_wal::mem::{MemDisk, Survival};
use ringraft_wal::{Beginning, DiskError, DiskOperation, FileNumber, WalConfig, WalError};

use crate::common::operations::io_error;
use crate::common::{BLOCK, Log, config, identity, small, three_segments};
use crate::reference::bytes::Record;
use crate::reference::recover_with_both;

fn without_files(config: WalConfig) -> Log {
    let config = config.validate(identity()).unwrap();
    Log::open(config.clone(), MemDisk::new(&config, 0)).unwrap().0
}

fn limited_to_three_files() -> Log {
    Log::with(WalConfig { segments_max: 3, ..small() })
}

/// A log with entries 1 to 32 that waits for file 3, and for nothing else.
fn creating_a_file() -> Log {
    let mut log = Log::new(config());
    log.flushed_entries(1, 1, 31, 100);
    log.entry(1, 1, 32, 100);
    log.submit();
    log.finish(0);
    log.finish(0);
    assert_eq!(log.pending_files(), [3]);
    log
}

#[test]
fn files_are_created_one_at_a_time_until_enough_are_ready_or_the_limit_is_reached() {
    for (segments_ready, segments_max, files) in [(1, 64, 1), (5, 64, 5), (5, 3, 3)] {
        let mut log = without_files(WalConfig { segments_ready, segments_max, ..small() });
        for file in 0..files {
            log.ticks(2);
            log.submit();
            assert_eq!((log.pending_files(), log.wal.is_making_segment()), (vec![file], true));
            log.finish(0);
        }
        assert_eq!((log.wal.stats().files, log.wal.is_making_segment()), (files, false));
    }
}

#[test]
fn a_file_is_not_used_before_its_creation_completes() {
    let mut log = without_files(small());
    assert!(!log.wal.has_room(32) && !log.wal.has_room_for_hard_state());
    assert_eq!(log.try_entry(1, 1, 1, 0), Err(WalError::Full));
    assert_eq!((log.wal.stats().pool_empty, log.wal.stats().disk_full), (1, false));
    log.finish(0);
    assert_eq!(log.entry(1, 1, 1, 0), 1, "the refusal has used no sequence");
}

#[test]
fn the_disk_learns_how_much_the_log_can_take_without_the_new_file() {
    let space = |log: &Log| match log.disk.pending() {
        [DiskOperation::CreateSegment { bytes: 16_384, room: space, .. }] => *space as usize,
        other => panic!("{other:?}"),
    };
    assert_eq!(space(&without_files(small())), 0);
    let (active, ready, margin) = (30, 32, 8);
    assert_eq!(space(&creating_a_file()), (active + ready - margin) * BLOCK);
}

#[test]
fn a_slow_creation_holds_up_no_flush() {
    let mut log = creating_a_file();
    for index in 33..=80 {
        let sequence = log.entry(1, 1, index, 100);
        log.submit();
        while log.disk.pending().len() > 1 {
            log.finish(1);
        }
        assert_eq!((log.wal.durable_sequence(), log.pending_files()), (sequence, vec![3]));
    }
}

#[test]
fn after_a_shortage_the_same_file_is_tried_again_on_the_eighth_tick() {
    let mut log = without_files(small());
    for error in [DiskError::NoDescriptors, DiskError::NoSpace] {
        assert!(log.fail(0, error).is_ok() && log.wal.stats().disk_full);
        log.ticks(7);
        log.submit();
        assert_eq!(log.pending_files(), []);
        log.ticks(1);
        assert_eq!(log.pending_files(), [0]);
    }
    log.finish(0);
    assert!(!log.wal.stats().disk_full);
}

#[test]
fn the_disk_no_longer_counts_as_full_when_enough_files_were_reclaimed() {
    let mut log = creating_a_file();
    log.fail(0, DiskError::NoSpace).unwrap();
    assert!(log.wal.stats().disk_full);
    assert_eq!(log.reclaim(1, 32), 1);
    log.ticks(20);
    assert_eq!((log.wal.stats().disk_full, log.pending_files()), (false, vec![]));
}

#[test]
fn a_log_that_a_creation_has_poisoned_neither_retries_nor_waits_for_marks() {
    let mut log = creating_a_file();
    assert!(log.wal.wants_mark());
    assert_eq!(log.fail(0, io_error()).err(), Some(WalError::Poisoned { cause: io_error() }));
    log.ticks(20);
    assert!(log.disk.pending().is_empty() && !log.wal.wants_mark());
}

#[test]
fn a_log_at_its_limit_of_files_is_full_although_the_disk_is_not() {
    let mut log = limited_to_three_files();
    log.fill_up();
    log.ticks(20);
    assert_eq!((log.wal.stats().disk_full, log.pending_files()), (false, vec![]));
    let raised = WalConfig { segments_max: 4, ..small() }.validate(identity()).unwrap();
    let (mut log, _) = Log::open(raised, log.crashed()).unwrap();
    log.flush();
    assert_eq!(log.fill_up(), 89 + 31);
}

/// How often `append` succeeds if each record is flushed alone.
fn count_flushed(log: &mut Log, append: impl Fn(&mut Log) -> bool) -> u64 {
    let mut count = 0;
    while append(log) {
        log.flush();
        count += 1;
    }
    count
}

/// The reserve is an eighth of a segment, at most 64 blocks. A hard state takes two blocks.
#[test]
fn the_last_segment_keeps_a_reserve_for_votes_and_a_quarter_of_it_for_snapshot_marks() {
    for (blocks, reserve, votes, marks) in [(32, 4, 1, 2), (128, 16, 6, 4), (1_024, 64, 24, 16)] {
        let mut log = Log::with(WalConfig { segments_max: 3, segment_bytes: blocks * BLOCK as u64, ..small() });
        assert_eq!(log.fill_up(), 3 * (blocks - 1) - reserve);
        assert_eq!(count_flushed(&mut log, |log| log.wal.append_hard_state(1, 2, None, &mut log.disk).is_ok()), votes);
        assert!(!log.wal.has_room_for_hard_state());
        assert_eq!(count_flushed(&mut log, |log| log.try_mark(1, 1, false).is_ok()), marks);
    }
}

#[test]
fn the_reserve_takes_a_term_a_cut_and_a_mark_of_every_group() {
    const GROUPS: u32 = 8;
    let mut log = Log::with(WalConfig { segments_max: 3, segment_bytes: 2_048 * BLOCK as u64, ..small() });
    (2..=GROUPS).for_each(|group| log.flushed_entries(group, 1, 2, 100));
    log.fill_up();
    count_flushed(&mut log, |log| log.wal.append_mark(&mut log.disk).is_ok());
    assert!(!log.wal.has_room_for_hard_state());

    for group in 1..=GROUPS {
        assert!(log.wal.make_space_to_shrink(true, &mut log.disk));
        log.hard_state(group, 2, None);
        log.flush();
        assert!(log.wal.make_space_to_shrink(false, &mut log.disk));
        log.entry(group, 2, 2, 0);
        log.flush();
    }
    for group in (1..=GROUPS).rev() {
        assert!(log.wal.has_room_for_snapshot_mark());
        log.try_mark(group, 1, false).unwrap();
        log.flush();
    }
    assert_eq!(log.restarted().wal.entry_range(1), Some((1, 2)));
}

#[test]
fn cuts_that_come_together_share_a_batch() {
    let mut log = Log::with(WalConfig { segments_max: 3, segment_bytes: 128 * BLOCK as u64, ..small() });
    (2..=3).for_each(|group| log.flushed_entries(group, 1, 2, 100));
    log.fill_up();
    count_flushed(&mut log, |log| log.wal.append_mark(&mut log.disk).is_ok());

    let sequences = [1, 2, 3].map(|group| {
        assert!(log.wal.make_space_to_shrink(true, &mut log.disk));
        log.hard_state(group, 2, None);
        log.entry(group, 2, 2, 0)
    });
    assert_eq!(sequences, [sequences[0]; 3]);
    log.flush();
    assert_eq!(log.restarted().wal.entry_range(3), Some((1, 2)));
}

#[test]
fn a_log_says_when_no_waiting_gives_it_another_file() {
    assert!(!creating_a_file().wal.has_filled_all_files());
    let mut log = limited_to_three_files();
    log.flushed_entries(1, 1, 40, 100);
    assert!(!log.wal.has_filled_all_files());
    log.flushed_entries(1, 41, 80, 100);
    assert!(log.wal.has_filled_all_files());
}

#[test]
fn an_open_batch_does_not_grow_into_the_reserve() {
    let mut log = limited_to_three_files();
    log.flushed_entries(1, 1, 88, 100);
    let taken = (89..200).take_while(|index| log.try_entry(1, 1, *index, 100).is_ok()).count();
    assert_eq!(taken, 3, "one block is left for entries");
    log.hard_state(1, 2, None);
}

#[test]
fn a_full_log_keeps_its_reserve_and_its_entries_over_a_restart() {
    let mut log = limited_to_three_files();
    let last = log.fill_up();
    let mut log = log.restarted();
    assert_eq!(log.try_entry(1, 2, 5, 0), Err(WalError::Full));
    assert_eq!(log.wal.entry_range(1), Some((1, last)), "a refused entry replaces nothing");
    log.hard_state(1, 2, Some(3));
}

#[test]
fn discarding_a_replica_frees_a_log_that_is_too_full_for_anything_else() {
    let mut log = limited_to_three_files();
    log.fill_up();
    assert_eq!(count_flushed(&mut log, |log| log.wal.append_mark(&mut log.disk).is_ok()), 3);
    log.try_begin(1, Beginning { held: false, term: 1, index: 89, is_first: false }).unwrap();
    log.flushed_entries(2, 1, 40, 100);
    let restarted = log.restarted();
    assert_eq!([1, 2].map(|group| restarted.wal.entry_range(group)), [None, Some((1, 40))]);
}

#[test]
fn a_segment_is_released_exactly_with_its_last_entry_and_the_newest_never() {
    let (mut log, _) = three_segments();
    log.mark(1, 80, false);
    let releasing: Vec<u64> = (0..=81).filter(|before| log.wal.reclaim(1, *before).unwrap() > 0).collect();
    assert_eq!(releasing, [32, 63]);
    assert_eq!((log.wal.stats().segments, log.wal.oldest_segment_groups()), (1, vec![]));
}

#[test]
fn one_live_entry_keeps_its_segment_and_all_later_ones() {
    let mut log = Log::new(config());
    log.flushed_entry(2, 1, 1, 0);
    log.flushed_entries(1, 1, 100, 100);
    assert_eq!(log.reclaim(1, 101), 0);
    assert_eq!(log.wal.oldest_segment_groups(), [(2, 2)]);
    assert_eq!(log.reclaim(2, 2), 3);
}

#[test]
fn the_groups_of_the_oldest_segment_are_listed_in_order() {
    let mut log = Log::new(config());
    assert_eq!(log.wal.oldest_segment_groups(), []);
    for (group, entries) in [(40, 1), (7, 2), (u32::MAX, 3), (0, 4), (9, 30), (8, 5)] {
        log.flushed_entries(group, 1, entries, 100);
    }
    assert_eq!(log.wal.oldest_segment_groups(), [(0, 5), (7, 3), (9, 22), (40, 2), (u32::MAX, 4)]);
}

#[test]
fn replaced_entries_keep_no_segment() {
    let (mut log, _) = three_segments();
    log.flushed_entry(1, 2, 1, 10);
    assert_eq!(log.restarted().wal.stats().segments, 1, "a start releases them");
    assert_eq!(log.wal.reclaim(1, 0), Ok(2), "and so does any reclaim");
}

#[test]
fn a_reclaim_survives_a_restart_only_for_whole_segments_and_only_after_the_next_batch() {
    let (mut log, _) = three_segments();
    log.mark(1, 50, false);
    log.flush();
    assert_eq!(log.wal.reclaim(1, 51), Ok(1));
    assert_eq!(log.restarted().wal.entry_range(1), Some((1, 80)));
    log.flushed_entry(1, 1, 81, 0);
    assert_eq!(log.restarted().wal.entry_range(1), Some((32, 81)));
}

#[test]
fn a_batch_that_was_closed_before_a_reclaim_still_needs_the_segment() {
    let (mut log, _) = three_segments();
    log.entry(1, 1, 81, 4 * BLOCK - 96);
    assert_eq!(log.reclaim(1, 63), 2, "its mark opens the next batch");
    log.submit();
    assert!(log.pending_batches().iter().map(|(_, header)| header.live_segment()).eq([1, 3]));
    log.finish(0);
    assert_eq!(log.restarted().wal.entry_range(1), Some((1, 81)));
}

#[test]
fn a_reused_file_waits_for_the_batch_that_released_it_but_not_for_the_seal() {
    let mut log = Log::with(WalConfig { segments_max: 3, flushes_in_flight_max: 8, ..small() });
    let last = log.fill_up();
    let files = |log: &Log| log.pending_batches().iter().map(|(file, _)| *file).collect::<Vec<_>>();
    log.reclaim(1, 32);
    log.entry(1, 1, last + 1, 5 * BLOCK);
    log.submit();
    assert_eq!(files(&log), [2, 2], "the mark and the seal");
    assert!(!log.wal.can_submit());
    log.finish(0);
    assert!(log.wal.can_submit());
    log.submit();
    assert_eq!(files(&log), [2, 0]);
    log.finish(1);
    assert_eq!(log.restarted().wal.entry_range(1), Some((32, last)));
}

#[test]
fn a_ready_file_is_preferred_to_a_released_one_that_would_have_to_wait() {
    let mut log = Log::with(WalConfig { flushes_in_flight_max: 8, ..small() });
    log.disk.files_max = Some(3);
    let last = log.fill_up();
    log.reclaim(1, 32);
    log.disk.files_max = None;
    log.ticks(8);
    log.finish(0);
    log.entry(1, 1, last + 1, 5 * BLOCK);
    assert_eq!(log.wal.submit(&mut log.disk), Ok(3));
    assert_eq!(log.wal.entry_place(1, last + 1).unwrap().file, FileNumber(3));
}

/// The last durable header still needs those segments, and a torn segment gets no seal that could say otherwise.
#[test]
fn files_that_are_released_after_a_torn_end_are_not_overwritten() {
    let mut log = limited_to_three_files();
    let last = log.fill_up();
    log.mark(1, last, false);
    log.flush();
    log.hard_state(1, 2, None);
    log.submit();
    let (mut log, _) = Log::open(log.config.clone(), log.disk.crash(&mut |_, _| Survival::Torn(20))).unwrap();
    assert_eq!(log.wal.reclaim(1, last + 1), Ok(2));
    assert!(!log.wal.has_room(32));
    assert_eq!(log.try_entry(1, 2, last + 1, 0), Err(WalError::Full));
}

#[test]
fn two_files_are_enough_for_an_endless_log_and_silent_groups_keep_their_state() {
    let mut log = without_files(WalConfig { segments_max: 2, ..small() });
    log.flush();
    log.hard_state(2, 8, Some(0));
    log.mark(2, 40, true);
    log.wal.note_loss(2, 8, 44, &mut log.disk).unwrap();
    log.flush();
    let silent = recover_with_both(&log.config, &log.disk).unwrap().groups[&2].clone();
    for _ in 0..10 {
        let last = log.fill_up();
        assert_eq!(log.reclaim(1, last), 1);
        log.flush();
        let found = recover_with_both(&log.config, &log.disk).unwrap().groups;
        assert_eq!((found[&1].entries.last(), &found[&2]), (Some(&Record::entry(1, 1, last, 100)), &silent));
    }
    assert_eq!((log.wal.stats().files, log.wal.stats().segments_recycled), (2, 9));
}

/// Such files are free but cannot be used yet, so they must not count as ready.
#[test]
fn a_torn_log_with_only_released_files_continues_when_there_is_space_for_another() {
    for is_released_at_the_start in [false, true] {
        let mut log = Log::new(config());
        log.disk.files_max = Some(3);
        log.flushed_entries(1, 1, 70, 100);
        let last = if is_released_at_the_start { 1 } else { 71 };
        log.entry(1, 2, last, 100);
        log.mark(1, last, false);
        log.flush();
        log.hard_state(1, 2, None);
        log.submit();
        let (mut log, _) = Log::open(config(), log.disk.crash(&mut |_, _| Survival::Torn(20))).unwrap();
        log.flush();
        log.wal.reclaim(1, last).unwrap();
        let while_full = log.wal.stats();
        log.disk.files_max = None;
        log.ticks(8);
        log.flush();
        log.flushed_entries(1, last + 1, last + 40, 100);
        assert_eq!((while_full.pool_free, while_full.disk_full), (2, true));
        assert_eq!(log.restarted().wal.entry_range(1).unwrap().1, last + 40);
    }
}

/// A log of five files whose entries are all covered, and that should keep only the fewest.
fn with_surplus() -> Log {
    let (mut log, _) = three_segments();
    log.mark(1, 80, false);
    log.flush();
    log.reclaim(1, 81);
    log.wal.limit_files(0, 0);
    log
}

#[test]
fn a_log_makes_no_file_beyond_its_share_of_the_volume() {
    let mut log = Log::new(config());
    log.wal.limit_files(4, 4);
    let spare_bytes = log.wal.spare_bytes();
    log.fill_up();
    assert_eq!((log.wal.stats().files, log.wal.stats().disk_full), (4, false));
    assert!(spare_bytes > 3 * 16_384 && log.wal.spare_bytes() < 8_192, "{spare_bytes}, {}", log.wal.spare_bytes());
}

#[test]
fn surplus_files_are_removed_and_a_crash_at_any_step_loses_nothing() {
    let mut log = with_surplus();
    let before = log.wal.stats().files;
    for index in 81..=90 {
        log.ticks(1);
        log.submit();
        while !log.disk.pending().is_empty() {
            assert_eq!(
                log.restarted().try_entry(1, 1, index + 1, 0),
                Err(WalError::Gap { group: 1, index: index + 1, next: index })
            );
            log.finish(0);
        }
        log.flushed_entry(1, 1, index, 100);
    }
    assert_eq!((before, log.wal.stats().files), (5, log.config.segments_ready + 1));
    assert_eq!(log.restarted().wal.stats().files, log.config.segments_ready + 1);
}

#[test]
fn a_file_stays_if_the_disk_cannot_count_one_less() {
    let mut log = with_surplus();
    log.ticks(1);
    assert_eq!(log.pending_files(), [4]);
    assert!(log.fail(0, DiskError::NoSpace).is_ok());
    assert_eq!(log.wal.stats().files, 5);
    log.flushed_entries(1, 81, 180, 100);
    assert!(log.restarted().wal.entry_place(1, 180).is_some());
}

#[test]
fn a_segment_is_freed_when_a_leader_has_replaced_its_last_entries() {
    let mut log = Log::new(config());
    log.flushed_entries(1, 1, 40, 100);
    log.flushed_entry(1, 2, 1, 100);
    log.ticks(1);
    assert_eq!(log.wal.stats().segments, 1);
    (2..=100).for_each(|index| log.flushed_entry(1, 2, index, 100));
    assert!(log.restarted().wal.entry_place(1, 1).is_some());
}

#[test]
fn a_segment_that_holds_only_votes_is_freed() {
    let mut log = Log::new(config());
    for term in 1..=200 {
        log.hard_state(1, term, None);
        log.flush();
        log.ticks(1);
    }
    assert_eq!(log.wal.stats().segments, 1);
    assert_eq!(log.restarted().wal.hard_state(1).map(|state| state.current_term), Some(200));
}

#[test]
fn a_full_log_has_space_for_a_snapshot_mark_of_each_group() {
    let mut log = Log::with(WalConfig { segments_max: 4, ..small() });
    (2..=12).for_each(|group| log.flushed_entry(group, 1, 1, 100));
    let last = log.fill_up();
    while log.wal.append_hard_state(1, 1, None, &mut log.disk).is_ok() {
        log.flush();
    }
    for (group, index) in (2..=12).map(|group| (group, 1)).chain([(1, last)]) {
        log.mark(group, index, false);
        log.flush();
        log.reclaim(group, index + 1);
    }
    assert_eq!(log.wal.stats().segments, 1);
}
