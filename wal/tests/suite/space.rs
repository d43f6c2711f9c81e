//! The log reports its free space reliably: a host that checks first is not refused.

use proptest::prelude::*;
use ringraft_wal::mem::Survival;
use ringraft_wal::{WalConfig, WalError, record};

use crate::common::steps::{Step, apply, step};
use crate::common::{BLOCK, Log, Tracked, config, identity, small};

/// A log after random steps, on a disk that may be full.
fn after(steps: &[Step], blocks: u64, files: u32) -> Tracked {
    let config = WalConfig { segment_bytes: blocks * BLOCK as u64, ..small() };
    let mut tracked = Tracked::new(config.validate(identity()).unwrap());
    tracked.log.disk.files_max = Some(files);
    steps.iter().enumerate().for_each(|(number, step)| apply(&mut tracked, step, number as u64 + 1));
    tracked
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    prop::collection::vec(step(), 0..120)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, ..ProptestConfig::default() })]

    #[test]
    fn entries_for_which_there_is_space_are_taken(
        steps in steps(),
        blocks in 16..200_u64,
        files in 3..7_u32,
        sizes in prop::collection::vec((0..5_u32, 0..1_500_usize), 1..6),
    ) {
        let mut tracked = after(&steps, blocks, files);
        let bytes = sizes.iter().map(|(_, bytes)| record::padded_length(*bytes)).sum();
        // Until the log is full.
        while tracked.log.wal.has_room(bytes) {
            for (group, bytes) in &sizes {
                let index = tracked.next_index(*group);
                prop_assert_eq!(tracked.log.try_entry(*group, 500, index, *bytes).err(), None);
                tracked.model.entry(*group, 500, index, *bytes);
            }
            tracked.log.flush();
        }
    }

    #[test]
    fn a_hard_state_for_which_there_is_space_is_taken(
        steps in steps(), blocks in 16..48_u64, files in 3..7_u32, group in 0..6_u32,
    ) {
        let mut tracked = after(&steps, blocks, files);
        for number in 0..30 {
            if !tracked.log.wal.has_room_for_hard_state() {
                break;
            }
            let (wal, disk) = (&mut tracked.log.wal, &mut tracked.log.disk);
            prop_assert_eq!(wal.append_hard_state(group + number, 500, None, disk).err(), None);
            if number % 3 == 0 {
                tracked.log.flush();
            }
        }
    }

    /// When entries are refused, each group can still append a snapshot mark, which frees space. The last tests show
    /// the exceptions: a crash tore the end of a full log, or marks that freed nothing used up the reserve.
    #[test]
    fn a_full_log_takes_entries_again_when_all_groups_are_snapshots(
        steps in steps(), blocks in 16..48_u64, files in 3..7_u32,
    ) {
        let steps: Vec<Step> = steps.into_iter().filter(|step| !matches!(step, Step::Crash { .. })).collect();
        let mut tracked = after(&[], blocks, files);
        for (number, step) in steps.iter().enumerate() {
            if tracked.log.wal.has_room(0) {
                apply(&mut tracked, step, number as u64 + 1);
            }
        }
        tracked.log.flush();
        let mut refused = None;
        for _ in 0..2_000 {
            let index = tracked.next_index(1);
            match tracked.log.try_entry(1, 500, index, 200) {
                Ok(_) => tracked.model.entry(1, 500, index, 200),
                Err(error) => {
                    refused = Some(error);
                    break;
                }
            }
            tracked.log.flush();
        }
        prop_assert_eq!(refused, Some(WalError::Full));
        for group in 0..4 {
            if let Some((_, last)) = tracked.log.wal.entry_range(group) {
                prop_assert!(tracked.mark(group, last, false)); // all in one batch
                tracked.log.wal.reclaim(group, last + 1).unwrap();
            }
        }
        tracked.log.flush();
        prop_assert!(tracked.log.wal.has_room(record::padded_length(200)));
        let index = tracked.next_index(1);
        prop_assert_eq!(tracked.log.try_entry(1, 500, index, 200).err(), None);
        tracked.log.flush();
    }

    /// Snapshots of the groups that the WAL names are enough to free the oldest segment.
    #[test]
    fn the_oldest_segment_goes_with_the_entries_that_are_named(steps in steps(), blocks in 16..48_u64) {
        let mut tracked = after(&steps, blocks, 60);
        for (group, before) in tracked.log.wal.oldest_segment_groups() {
            let (first, last) = tracked.log.wal.entry_range(group).unwrap();
            prop_assert!((first + 1..=last + 1).contains(&before));
            if tracked.covered(group) < before - 1 {
                prop_assert!(tracked.mark(group, before - 1, false));
            }
        }
        let others = usize::from(tracked.log.wal.stats().segments > 1);
        let mut named = tracked.log.wal.oldest_segment_groups();
        let last = named.pop();
        for (group, before) in named {
            prop_assert_eq!(tracked.log.wal.reclaim(group, before), Ok(0));
        }
        if let Some((group, before)) = last {
            prop_assert!(tracked.log.wal.reclaim(group, before).unwrap() >= others);
        }
    }
}

/// The rest of a segment with a torn tail is never written, so a full log needs another file before it accepts
/// anything. It resumes by itself once there is space for one.
#[test]
fn a_full_log_whose_end_was_torn_waits_for_another_file() {
    let mut log = Log::new(config());
    log.disk.files_max = Some(3);
    let mut last = 0;
    while log.try_entry(1, 1, last + 1, 300).is_ok() {
        last += 1;
        log.flush();
    }
    log.hard_state(1, 2, None);
    log.submit();
    let torn = log.disk.crash(&mut |_, _| Survival::Torn(20));
    let (mut log, recovered) = Log::open(config(), torn).unwrap();
    assert_eq!((recovered.groups[&1].entries.len() as u64, recovered.notes.len()), (last, 1));
    assert!(!log.wal.has_room(40) && !log.wal.has_room_for_hard_state());
    assert_eq!(log.try_mark(1, last, false).err(), Some(WalError::Full));
    log.disk.run(&mut log.wal, &mut log.durables).unwrap();
    assert!(log.wal.stats().disk_full);
    log.disk.files_max = None;
    for _ in 0..8 {
        log.wal.tick(&mut log.disk);
        log.disk.run(&mut log.wal, &mut log.durables).unwrap();
    }
    assert!(log.wal.has_room(record::padded_length(300)) && log.wal.has_room_for_hard_state());
    log.flushed_entry(1, 2, last + 1, 300);
    assert_eq!(log.crashed().recover(&log.config).unwrap().groups[&1].entries.len() as u64, last + 1);
}

/// Each mark that is flushed alone takes a block. A full log reserves some blocks for marks. If they are used up and no
/// segment was freed, it waits for another file.
#[test]
fn a_full_log_with_many_marks_that_free_nothing_waits_for_another_file() {
    let mut log = Log::new(config());
    log.disk.files_max = Some(3);
    log.flushed_entry(2, 1, 1, 300); // holds the oldest segment
    let mut last = 0;
    while log.try_entry(1, 1, last + 1, 300).is_ok() {
        last += 1;
        log.flush();
    }
    let taken = (1..=last).take_while(|index| log.try_mark(1, *index, false).is_ok_and(|_| (log.flush(), true).1));
    assert!((1..last).contains(&(taken.count() as u64)));
    assert_eq!(log.try_mark(2, 1, false).err(), Some(WalError::Full));
    log.disk.files_max = None;
    for _ in 0..8 {
        log.wal.tick(&mut log.disk);
        log.disk.run(&mut log.wal, &mut log.durables).unwrap();
    }
    log.mark(2, 1, false);
    log.flushed_entry(1, 2, last + 1, 300);
}
