//! Entries that are read back from the disk.

use proptest::prelude::*;
use ringraft_wal::{DiskOperation, WalConfig, record};

use crate::common::steps::{Step, apply, step};
use crate::common::{Log, Tracked, count_records, identity, payload, read, reads_of, small};

/// Blocks of 4 KiB, batches up to 2 MiB.
fn wide() -> Log {
    let config = WalConfig {
        block_bytes: 4_096,
        segment_bytes: 8 << 20,
        batch_bytes_max: 2 << 20,
        record_bytes_max: 3 << 20,
        backlog_bytes_max: 16 << 20,
        cache_bytes_max: 0,
        ..small()
    };
    Log::new(config.validate(identity()).unwrap())
}

/// The offset and length of each read in flight.
fn ranges(log: &Log) -> Vec<(u64, u64)> {
    let range = |operation: &DiskOperation| match operation {
        DiskOperation::Read { offset, length, .. } => Some((*offset, *length as u64)),
        _ => None,
    };
    log.disk.pending().iter().filter_map(range).collect()
}

const GROUPS: u32 = 64;
const ENTRIES: u64 = 400;

/// A log of 26 MB in which the entries of all groups take turns.
fn mixed() -> Log {
    let mut log = wide();
    for index in 1..=ENTRIES {
        (0..GROUPS).for_each(|group| _ = log.entry(group, 1, index, 1_000));
        log.flush();
    }
    log
}

/// Runs one disk operation. Each group that it serves asks for its next entries, as a state machine does. Returns the
/// length of the operation, and the groups that it served with their numbers of entries.
fn serve(log: &mut Log) -> (u64, Vec<(u32, u64)>) {
    log.submit();
    let [(_, length)] = ranges(log)[..] else { panic!("one operation at a time: {:?}", ranges(log)) };
    let mut served = Vec::new();
    for done in reads_of(log.disk.run(&mut log.wal, &mut log.durables).unwrap()) {
        let count = count_records(&done.result.unwrap());
        if done.first_index + count <= ENTRIES {
            log.wal.read_entries(done.group, done.first_index + count, 256 << 10).unwrap();
        }
        served.push((done.group, count));
    }
    (length, served)
}

#[test]
fn a_read_ends_with_the_mebibyte_in_which_it_begins_and_takes_at_least_one_record() {
    let mut log = wide();
    for (index, bytes) in [(1, 400 << 10), (2, 400 << 10), (3, 400 << 10), (4, 100), (5, 2 << 20), (6, 100)] {
        log.entry(1, 1, index, bytes);
    }
    log.flush();
    assert_eq!([1, 3, 4, 5, 6].map(|first| count_records(&read(&mut log, 1, first, 16 << 20))), [3, 1, 2, 1, 1]);
}

#[test]
fn groups_that_read_the_whole_log_share_operations_even_if_they_begin_at_different_times() {
    // The second figure bounds how often the log is read.
    for (groups_per_operation, times_max) in [(GROUPS, 1.1), (1, 6.0)] {
        let mut log = mixed();
        let (mut unstarted, mut bytes, mut entries) = (0..GROUPS, 0, 0);
        while entries < ENTRIES * u64::from(GROUPS) {
            for group in unstarted.by_ref().take(groups_per_operation as usize) {
                log.wal.read_entries(group, 1, 256 << 10).unwrap();
            }
            let (length, served) = serve(&mut log);
            bytes += length;
            entries += served.iter().map(|(_, count)| count).sum::<u64>();
        }
        let times = bytes as f64 / log.wal.stats().bytes_written as f64;
        assert!(times < times_max, "the log was read {times:.1} times");
    }
}

#[test]
fn a_group_that_is_far_behind_does_not_starve_one_that_reads_newer_entries() {
    let mut log = mixed();
    log.wal.read_entries(0, 1, 0).unwrap();
    log.wal.read_entries(1, ENTRIES, 0).unwrap();
    assert_eq!([(); 4].map(|()| serve(&mut log).1[0].0), [0, 0, 0, 1]);
}

#[test]
fn a_group_that_lags_a_little_catches_up_and_then_shares_its_operations() {
    let mut log = mixed();
    log.wal.read_entries(0, 1, 256 << 10).unwrap();
    log.wal.read_entries(1, 50, 256 << 10).unwrap();
    let served = [(); 12].map(|()| serve(&mut log).1.len());
    assert_eq!((served[0], &served[8..]), (1, &[2; 4][..]), "{served:?}");
}

/// Checks that `bytes` holds the log's current records from `first_index` on, whole and contiguous. Returns the next
/// index.
fn check(bytes: &[u8], tracked: &Tracked, group: u32, first_index: u64) -> Result<u64, TestCaseError> {
    let current = |index: u64| tracked.model.groups[&group].entries.iter().find(|entry| entry.1 == index);
    let (mut rest, mut index) = (bytes, first_index);
    while !rest.is_empty() {
        let (view, consumed) = record::parse(rest).unwrap().unwrap();
        prop_assert_eq!((view.group, view.index), (group, index));
        prop_assert_eq!(Some(view.term), current(index).map(|entry| entry.0));
        if view.flags & record::FLAG_MEMBERSHIP == 0 {
            prop_assert_eq!(view.payload, payload(group, view.term, index, view.payload.len()));
        }
        rest = &rest[consumed..];
        index += 1;
    }
    Ok(index)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, ..ProptestConfig::default() })]

    #[test]
    fn a_read_gives_only_entries_that_are_current_when_it_ends(
        before in prop::collection::vec(step(), 1..80),
        asked in prop::collection::vec((0..4_u32, 0..30_u64, 0..6_000_usize), 1..6),
        meanwhile in prop::collection::vec(step(), 0..20),
    ) {
        let config = WalConfig { cache_bytes_max: 0, ..small() };
        let mut tracked = Tracked::new(config.validate(identity()).unwrap());
        before.iter().enumerate().for_each(|(number, step)| apply(&mut tracked, step, number as u64 + 1));
        let mut tickets = Vec::new();
        for (group, ahead, bytes_max) in asked {
            let Some((first, _)) = tracked.log.wal.entry_range(group) else { continue };
            let log = &mut tracked.log;
            if let Ok(ticket) = log.wal.read_entries(group, first + ahead, bytes_max) {
                log.submit();
                tickets.push((ticket, bytes_max));
            }
        }
        prop_assert_eq!(tracked.log.wal.reads_in_flight(), tickets.len());
        // The reads must complete last, so skip `Finish` and `Flush`, which would complete them early.
        for (number, step) in meanwhile.iter().enumerate() {
            if !matches!(step, Step::Finish { .. } | Step::Flush | Step::Crash { .. }) {
                apply(&mut tracked, step, number as u64 + 200);
            }
        }
        let log = &mut tracked.log;
        let mut ended = Vec::new();
        for _ in &tickets {
            log.submit();
            ended.extend(reads_of(log.disk.run(&mut log.wal, &mut log.durables).unwrap()));
        }
        prop_assert_eq!(ended.len(), tickets.len());
        for done in ended {
            let (_, bytes_max) = tickets.iter().find(|(ticket, _)| *ticket == done.ticket).unwrap();
            let bytes = done.result.unwrap();
            let behind = check(&bytes, &tracked, done.group, done.first_index)?;
            prop_assert!(bytes.len() <= *bytes_max || behind == done.first_index + 1, "one entry at least");
        }
        prop_assert_eq!(tracked.log.wal.reads_in_flight(), 0);
    }
}
