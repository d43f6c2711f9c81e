//! Entries that are read back from the disk.

use proptest::prelude::*;
use ringraft_wal::{DiskOperation, WalConfig, record};

use crate::common::steps::{Step, apply, step};
use crate::common::{Log, Tracked, identity, payload, reads_of, small};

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
    let range = |operation: &DiskOperation<_>| match operation {
        DiskOperation::Read { offset, length, .. } => Some((*offset, *length as u64)),
        _ => None,
    };
    log.disk.pending().iter().filter_map(range).collect()
}

#[test]
fn one_operation_reads_at_most_a_mebibyte_or_one_record() {
    let mut log = wide();
    for (index, bytes) in [(1, 300 << 10), (2, 300 << 10), (3, 300 << 10), (4, 300 << 10), (5, 2 << 20), (6, 100)] {
        log.entry(1, 1, index, bytes);
    }
    log.flush();
    log.wal.read_entries(1, 1, 16 << 20, &mut log.disk).unwrap();
    let lengths: Vec<u64> = ranges(&log).into_iter().map(|(_, length)| length).collect();
    assert_eq!(lengths.len(), 4, "{lengths:?}");
    assert!(lengths[0] > 900 << 10 && lengths[0] <= 1 << 20, "the first three");
    assert!(lengths[1] < 400 << 10 && lengths[2] > 2 << 20 && lengths[3] == 4_096, "{lengths:?}");
    let reads = reads_of(log.disk.run(&mut log.wal, &mut log.durables).unwrap());
    assert_eq!(reads[0].result.as_ref().unwrap().len(), 4 * (32 + (300 << 10)) + 32 + (2 << 20) + 136);
}

#[test]
fn entries_are_read_together_if_at_most_64_kib_of_others_stand_between_them() {
    for (between, operations) in [(60 << 10, 1), (80 << 10, 2)] {
        let mut log = wide();
        log.entry(1, 1, 1, 100);
        log.entry(2, 1, 1, between);
        log.entry(1, 1, 2, 100);
        log.flush();
        log.wal.read_entries(1, 1, 1 << 20, &mut log.disk).unwrap();
        assert_eq!(ranges(&log).len(), operations, "{between} bytes between them");
    }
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
            if let Ok(ticket) = log.wal.read_entries(group, first + ahead, bytes_max, &mut log.disk) {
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
        let ended = reads_of(log.disk.run(&mut log.wal, &mut log.durables).unwrap());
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
