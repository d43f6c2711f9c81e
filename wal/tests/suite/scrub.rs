//! The scrub finds what recovery would refuse, and a retired segment no longer matters.

use ringraft_wal::FileNumber;

use crate::common::operations::io_error;
use crate::common::{BLOCK, Log, block, three_segments};

/// Runs a pass in pieces of `blocks`, and returns what it has found.
fn pass(log: &mut Log, blocks: usize) -> Option<String> {
    log.wal.begin_scrub();
    while log.wal.scrub(blocks * BLOCK, &mut log.disk) {
        assert!(log.complete(0).unwrap().is_none());
    }
    log.wal.take_damage()
}

fn idle(log: &mut Log) {
    for _ in 0..10 {
        log.ticks(1);
        log.flush();
    }
}

#[test]
fn a_whole_log_has_no_damage_in_pieces_of_any_size_and_after_a_restart() {
    let (mut log, _) = three_segments();
    for blocks in [0, 1, 3, 1_000] {
        assert_eq!((pass(&mut log, blocks), log.wal.retiring()), (None, None));
    }
    let mut log = log.restarted();
    log.flush();
    assert_eq!(pass(&mut log, 2), None);
}

#[test]
fn every_damaged_block_is_found_and_healed_by_a_snapshot() {
    let blocks = three_segments().0.config.segment_blocks();
    let mut refused = 0;
    for (file, block_number) in (0..3).flat_map(|file| (0..blocks).map(move |block_number| (file, block_number))) {
        let (mut log, _) = three_segments();
        idle(&mut log);
        block(&mut log.disk, file, block_number)[8..80].iter_mut().for_each(|byte| *byte ^= 0x10);
        if log.crashed().recover(&log.config).is_ok() {
            continue; // unused, or one of the idle marks
        }
        refused += 1;
        let found = pass(&mut log, 3).unwrap_or_else(|| panic!("block {block_number} of file {file}"));
        assert!(found.starts_with(&format!("{}: at byte", FileNumber(file))), "{found}");
        assert_eq!(log.wal.retiring(), Some(FileNumber(file)));
        let (_, last) = log.wal.entry_range(1).unwrap();
        log.mark(1, last, false);
        log.flush();
        log.reclaim(1, last + 1);
        idle(&mut log);
        assert_eq!((log.wal.retiring(), pass(&mut log, 3)), (None, None));
        log.crashed()
            .recover(&log.config)
            .unwrap_or_else(|error| panic!("block {block_number} of file {file}: {error}"));
    }
    assert!(refused > 2 * blocks, "{refused}");
}

#[test]
fn a_failed_read_is_damage_unless_its_segment_has_left_the_log() {
    for has_left in [false, true] {
        let (mut log, _) = three_segments();
        let (_, last) = log.wal.entry_range(1).unwrap();
        log.mark(1, last, false);
        log.flush();
        log.wal.begin_scrub();
        assert!(log.wal.scrub(BLOCK, &mut log.disk));
        if has_left {
            log.reclaim(1, last + 1);
        }
        assert!(log.fail(0, io_error()).unwrap().is_none(), "it does not poison the log");
        assert_eq!(log.wal.take_damage().is_none(), has_left);
    }
}

#[test]
fn a_pass_makes_an_idle_log_declare_the_dead_segments_that_it_skips() {
    let (mut log, _) = three_segments();
    let (_, last) = log.wal.entry_range(1).unwrap();
    log.mark(1, last, false);
    idle(&mut log);
    log.reclaim(1, last + 1);
    block(&mut log.disk, 1, 0)[8..80].iter_mut().for_each(|byte| *byte ^= 0x10);
    idle(&mut log);
    assert!(log.crashed().recover(&log.config).is_err(), "a start still reads it");
    assert_eq!(pass(&mut log, 3), None);
    idle(&mut log);
    log.crashed().recover(&log.config).unwrap();
}
