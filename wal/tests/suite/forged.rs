//! Logs with a wrong field but valid checksums, as a faulty program could write them. They are either refused or
//! usable. No value causes a panic.

use std::collections::BTreeSet;

use proptest::prelude::*;
use ringraft_wal::mem::MemDisk;
use ringraft_wal::{Beginning, EntryBytes, FileNumber, Recovered, SnapshotName};

use crate::common::{BLOCK, Log, config, read};
use crate::reference::bytes::hash_of_body;

/// The offset and width of each numeric field of a batch header.
const HEADER_FIELDS: &[(usize, usize)] = &[(6, 2), (8, 8), (16, 8), (24, 8), (32, 4), (36, 4), (44, 4), (56, 4)];
/// The offset and width of each numeric field of a record.
const RECORD_FIELDS: &[(usize, usize)] =
    &[(4, 4), (8, 1), (9, 1), (10, 2), (12, 4), (16, 8), (24, 8), (32, 8), (40, 8)];

fn number(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// The start and end offsets (without padding) of a file's batches, as far as their headers can be followed.
fn batches(image: &[u8]) -> Vec<(usize, usize)> {
    let (mut spans, mut start) = (Vec::new(), 0);
    while let Some(header) = image.get(start..start + 64)
        && &header[..4] == b"RWAL"
    {
        let end = start + 64 + number(&header[36..40]) as usize;
        if end > image.len() {
            break;
        }
        spans.push((start, end));
        start = end.next_multiple_of(BLOCK);
    }
    spans
}

/// The start and end offsets of the records of one batch.
fn records(image: &[u8], start: usize, end: usize) -> Vec<(usize, usize)> {
    let (mut spans, mut at) = (Vec::new(), start + 64);
    while at + 32 <= end {
        let length = number(&image[at + 4..at + 8]) as usize;
        if length < 32 || at + length > end {
            break;
        }
        spans.push((at, at + length));
        at = (at + length).next_multiple_of(8);
    }
    spans
}

/// Recomputes all checksums: of records, of batches, and from each batch to the next over all files.
fn sign(disk: &mut MemDisk) {
    let mut files: Vec<FileNumber> = disk.files().keys().copied().collect();
    files.sort_by_key(|file| number(&disk.files()[file][16..24]));
    let mut previous = None; // the first one keeps its value
    for file in files {
        let image = disk.files_mut().get_mut(&file).unwrap();
        for (start, end) in batches(image) {
            for (at, behind) in records(image, start, end) {
                let crc = crc32c::crc32c(&image[at + 4..behind]);
                image[at..at + 4].copy_from_slice(&crc.to_le_bytes());
            }
            let hash = hash_of_body(number(&image[start + 52..start + 56]), &image[start + 64..end]) as u32;
            image[start + 40..start + 44].copy_from_slice(&hash.to_le_bytes());
            if let Some(previous) = previous {
                image[start + 48..start + 52].copy_from_slice(&u32::to_le_bytes(previous));
            }
            let crc = crc32c::crc32c(&image[start..start + 60]);
            image[start + 60..start + 64].copy_from_slice(&crc.to_le_bytes());
            previous = Some(crc);
        }
    }
}

/// How a field is modified.
#[derive(Clone, Copy, Debug)]
enum Change {
    Add(u64),
    Set(u64),
}

impl Change {
    fn apply(self, image: &mut [u8], at: usize, width: usize) {
        let Some(field) = image.get_mut(at..at + width) else { return };
        let new = match self {
            Self::Add(amount) => number(field).wrapping_add(amount),
            Self::Set(new) => new,
        };
        field.copy_from_slice(&new.to_le_bytes()[..width]);
    }
}

/// Which numbers change: in one batch or record, or in all of a file.
#[derive(Clone, Debug)]
struct Forgery {
    file: u32,
    /// `None`: all batches.
    batch: Option<usize>,
    in_record: bool,
    field: usize,
    change: Change,
}

impl Forgery {
    fn apply(&self, disk: &mut MemDisk) {
        let image = disk.files_mut().get_mut(&FileNumber(self.file)).unwrap();
        let spans = batches(image);
        let chosen = self.batch.map(|batch| batch % spans.len().max(1));
        for (position, batch) in spans.into_iter().enumerate() {
            if chosen.is_some_and(|chosen| chosen != position) {
                continue;
            }
            if !self.in_record {
                let (at, width) = HEADER_FIELDS[self.field % HEADER_FIELDS.len()];
                self.change.apply(image, batch.0 + at, width);
                continue;
            }
            for record in records(image, batch.0, batch.1) {
                let (at, width) = RECORD_FIELDS[self.field % RECORD_FIELDS.len()];
                self.change.apply(&mut image[record.0..record.1], at, width);
            }
        }
    }
}

fn forgery() -> impl Strategy<Value = Forgery> {
    let edge = prop::sample::select(vec![0, 1, 2, 1 << 31, (1 << 32) - 1, 1 << 32, 1 << 63, u64::MAX - 1, u64::MAX]);
    let change = prop_oneof![
        3 => edge.clone().prop_map(Change::Set),
        2 => edge.prop_map(Change::Add),
        2 => (0..90_u64).prop_map(Change::Set),
        2 => (0..5_u64).prop_map(|less| Change::Add(less.wrapping_neg())),
    ];
    (0..4_u32, prop::option::weighted(0.7, 0..32_usize), any::<bool>(), any::<usize>(), change)
        .prop_map(|(file, batch, in_record, field, change)| Forgery { file, batch, in_record, field, change })
}

/// Three live segments with three groups and every type of record, plus one dead segment.
fn written() -> Log {
    let mut log = Log::new(config());
    log.flushed_entries(1, 1, 40, 100);
    log.reclaim(1, 38);
    for index in 41..=90 {
        log.entry(1, 1, index, 100);
        match index {
            50 => {
                log.mark(2, 6, true);
                log.entry(2, 1, 7, 30);
            }
            60 => {
                log.try_begin(3, Beginning { held: true, term: 1, index: 4, is_first: false }).unwrap();
                log.membership(3, 1, 1);
            }
            75 => {
                log.hard_state(1, 3, Some(2));
                log.mark(1, 70, false);
            }
            _ => {}
        }
        log.flush();
    }
    log
}

/// Uses the log that was recovered as a host does.
fn go_on(disk: MemDisk) -> Result<(), TestCaseError> {
    let Ok((mut log, recovered)) = Log::open(config(), disk) else { return Ok(()) };
    for file in recovered.replay_order() {
        recovered.replay_segment(file, &log.disk.files()[&file], &mut |_| {}).unwrap();
    }
    let groups: BTreeSet<u32> = recovered.groups.keys().copied().collect();
    for group in groups {
        use_group(&mut log, &recovered, group)?;
    }
    log.flush();
    log.crashed().recover(&log.config).unwrap();
    Ok(())
}

fn use_group(log: &mut Log, recovered: &Recovered, group: u32) -> Result<(), TestCaseError> {
    let found = &recovered.groups[&group];
    if let Some((first, _)) = log.wal.entry_range(group) {
        prop_assert_eq!(log.wal.entry_bytes(group, first), EntryBytes::OnDisk);
        prop_assert!(!read(log, group, first, 1 << 20).is_empty());
    }
    let last = found.entries.back().map_or(found.first_index() - 1, |last| last.index);
    if log.try_entry(group, 90, last.saturating_add(1), 60).is_ok() {
        log.flush();
        prop_assert_eq!(log.wal.entry_range(group).map(|(_, last)| last), Some(last + 1));
        let again = log.crashed().recover(&log.config).unwrap();
        prop_assert_eq!(again.groups[&group].entries.back().map(|entry| entry.index), Some(last + 1));
        log.mark(group, last + 1, false);
        log.wal.reclaim(group, last + 2).unwrap();
    }
    Ok(())
}

/// Creates a snapshot file for every mark, so that the result depends only on the log.
fn with_snapshots(disk: &mut MemDisk) {
    let marks: Vec<(u32, u64, u64)> = disk
        .files()
        .values()
        .flat_map(|image| {
            let records = batches(image).into_iter().flat_map(|(start, end)| records(image, start, end));
            let marks = records.filter(|(at, behind)| image[at + 8] == 5 && behind - at == 56);
            marks
                .map(|(at, _)| {
                    let field = |from: usize, width: usize| number(&image[at + from..at + from + width]);
                    (field(12, 4) as u32, field(24, 8), field(32, 8))
                })
                .collect::<Vec<_>>()
        })
        .collect();
    for (group, index, bytes) in marks.into_iter().filter(|(_, _, bytes)| *bytes <= 4 * BLOCK as u64) {
        disk.snapshots_mut().insert(SnapshotName { group, index }, vec![7; bytes as usize]);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, max_shrink_iters: 5000, ..ProptestConfig::default() })]

    #[test]
    fn a_log_with_any_numbers_is_refused_or_gone_on_from(forgeries in prop::collection::vec(forgery(), 1..4)) {
        let mut disk = written().crashed();
        forgeries.iter().for_each(|forgery| forgery.apply(&mut disk));
        sign(&mut disk);
        with_snapshots(&mut disk);
        go_on(disk)?;
    }
}

#[test]
fn every_number_may_be_as_low_or_high_as_it_can() {
    let log = written();
    let fields = (0..HEADER_FIELDS.len()).map(|field| (false, field));
    let fields: Vec<_> = fields.chain((0..RECORD_FIELDS.len()).map(|field| (true, field))).collect();
    for (file, batch) in [(0, None), (1, None), (2, None), (2, Some(0)), (3, None)] {
        for (in_record, field) in &fields {
            for number in [0, 1 << 31, u64::MAX - 1, u64::MAX] {
                let mut disk = log.crashed();
                let forgery =
                    Forgery { file, batch, in_record: *in_record, field: *field, change: Change::Set(number) };
                forgery.apply(&mut disk);
                sign(&mut disk);
                with_snapshots(&mut disk);
                go_on(disk).unwrap();
            }
        }
    }
}

/// An entry's index needs a predecessor and a successor. A mark that replaces the log needs a successor.
#[test]
fn an_index_that_no_log_reaches_is_damage() {
    for (is_mark, index) in [(false, 0), (false, u64::MAX), (true, 0), (true, u64::MAX)] {
        let mut log = Log::new(config());
        if is_mark {
            log.mark(1, 9, true)
        } else {
            log.entry(1, 1, 1, 100)
        };
        log.flush();
        log.wal.append_mark(&mut log.disk).unwrap(); // declares it durable
        log.flush();
        let mut disk = log.crashed();
        let change = Change::Set(index);
        Forgery { file: 0, batch: Some(0), in_record: true, field: 6, change }.apply(&mut disk);
        sign(&mut disk);
        with_snapshots(&mut disk);
        let error = crate::common::refused(&log.config, &disk).to_string();
        assert!(error.contains("records of the batch are damaged"), "{error}");
    }
}

/// The index keeps 32 bits of a segment's id.
#[test]
fn segments_too_far_apart_to_be_told_from_each_other_are_refused() {
    let log = written();
    for apart in [1 << 30, 1 << 31, 0xF000_0000] {
        let mut disk = log.crashed();
        let newest = disk.files().iter().max_by_key(|(_, image)| number(&image[16..24])).unwrap().0.0;
        for field in [1, 7] {
            let change = Change::Add(apart);
            Forgery { file: newest, batch: None, in_record: false, field, change }.apply(&mut disk);
        }
        sign(&mut disk);
        let error = crate::common::refused(&log.config, &disk).to_string();
        assert!(error.contains("contradicts itself"), "{error}");
        go_on(disk).unwrap();
    }
}

#[test]
fn signing_a_log_that_nobody_changed_changes_nothing() {
    let mut disk = written().crashed();
    let before = disk.files().clone();
    sign(&mut disk);
    assert!(*disk.files() == before);
    assert!(disk.recover(&config()).unwrap().groups.len() == 3);
}
