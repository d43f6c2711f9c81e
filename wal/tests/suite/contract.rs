//! Random calls, valid and invalid, against a model that predicts their results, the getters and the reports of durability.
//!
//! Each seed draws its own configuration. The disk completes operations in any order, fills up, and crashes.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_wal::{Appended, Beginning, Durable, EntryBytes, WalConfig, WalError};

use crate::common::random::Random;
use crate::common::{Log, read};
use crate::reference::bytes::{BEGINNING, CARRIED, ENTRY, HARD_STATE, MARK, Record, number};
use crate::reference::reader::GroupContent;
use crate::reference::recover_with_both;

const GROUPS: usize = 3;

type Groups = [GroupContent; GROUPS];

/// A call that succeeded.
enum Event {
    Append(Record),
    Reclaim { group: u32, before: u64 },
}

impl Event {
    fn apply(&self, groups: &mut Groups) {
        match self {
            Self::Append(record) => groups[record.group as usize].apply(record),
            Self::Reclaim { group, before } => groups[*group as usize].entries.retain(|entry| entry.index >= *before),
        }
    }
}

struct Run {
    log: Log,
    random: Random,
    /// The state recovered at the last start, the events since then with their batches, and the resulting state.
    recovered: Groups,
    journal: Vec<(u64, Event)>,
    groups: Groups,
    /// The rare situations that this run has reached.
    reached: BTreeSet<&'static str>,
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut random = Random(seed);
        let block_bytes = random.pick(&[512, 512, 1_024]);
        let batch_bytes_max = 2 * block_bytes + random.index(4 * block_bytes);
        let log = Log::with(WalConfig {
            block_bytes,
            segment_bytes: (16 + random.below(10)) * block_bytes as u64,
            segments_max: random.pick(&[4, 6, 12]),
            segments_ready: random.pick(&[1, 2, 3]),
            batch_bytes_max,
            record_bytes_max: 2_000,
            flushes_in_flight_max: random.pick(&[1, 2, 3, 8, 64]),
            backlog_bytes_max: batch_bytes_max + random.pick(&[2_000, 50_000]),
            cache_bytes_max: random.pick(&[0, 3_000, 1 << 20]),
        });
        let (recovered, journal, groups, reached) = Default::default();
        Self { log, random, recovered, journal, groups, reached }
    }

    fn step(&mut self, term: u64) {
        let group = self.random.index(GROUPS) as u32;
        let next = self.groups[group as usize].next();
        let near = (next + 1).saturating_sub(self.random.below(6));
        match self.random.below(100) {
            0..25 => self.entry(group, term, next),
            25..32 => self.entry(group, term, near),
            32..37 => self.hard_state(group, term),
            37..46 => self.mark(group, near, false),
            46..48 => self.mark(group, near, true),
            48..50 => self.beginning(group, term),
            50..59 => self.reclaim(group, near),
            59..75 => self.log.submit(),
            75..93 if !self.log.disk.pending().is_empty() => {
                self.log.finish(self.random.index(self.log.disk.pending().len()));
            }
            93..95 => self.log.disk.files_max = self.random.pick(&[None, Some(3)]),
            95..98 => self.crash(),
            _ => self.log.ticks(4),
        }
        self.check_getters(group);
    }

    fn record(&mut self, event: Event) {
        event.apply(&mut self.groups);
        self.journal.push((self.log.wal.accepted_sequence(), event));
    }

    /// A valid append may fail only for lack of space, and only if the WAL did not promise space.
    fn appended(&mut self, result: Result<Appended, WalError>, record: Record, has_room: bool) {
        match result {
            Ok(appended) => {
                let length = record.padded_length() as u32;
                assert_eq!(appended, Appended { sequence: self.log.wal.accepted_sequence(), length });
                assert!(appended.sequence > self.log.wal.submitted_sequence());
                self.record(Event::Append(record));
            }
            Err(WalError::Full) if !has_room => self.reached.extend(["full"]),
            Err(WalError::Backlog { .. }) if !has_room && record.kind == ENTRY => self.reached.extend(["backlog"]),
            Err(error) => panic!("{record:?}: {error}"),
        }
    }

    fn entry(&mut self, group: u32, term: u64, index: u64) {
        let bytes = self.random.pick(&[0, 0, 400, 1_900]) + self.random.index(80);
        let mut record = Record::entry(group, term, index, bytes);
        let has_room = self.log.wal.has_room(record.padded_length().max(48));
        let result = match self.random.below(5) {
            0 => {
                record = Record::configuration(group, term, index);
                self.log.try_membership(group, term, index)
            }
            1 | 2 => self.log.wal.append_record(&record.encode(), &mut self.log.disk),
            _ => self.log.try_entry(group, term, index, bytes),
        };
        let known = &self.groups[group as usize];
        let bytes = 32 + record.payload.len();
        match index {
            0 => assert!(result.is_err_and(|error| !error.is_retryable())),
            _ if index <= known.covered() => {
                assert_eq!(result, Err(WalError::Covered { group, index, covered: known.covered() }));
            }
            _ if index > known.next() => assert_eq!(result, Err(WalError::Gap { group, index, next: known.next() })),
            _ if bytes > 2_000 => assert_eq!(result, Err(WalError::RecordTooLarge { bytes, bytes_max: 2_000 })),
            _ => self.appended(result, record, has_room),
        }
    }

    fn hard_state(&mut self, group: u32, term: u64) {
        let vote = self.random.pick(&[None, Some(0), Some(3), Some(u64::MAX)]);
        let has_room = self.log.wal.has_room_for_hard_state();
        let result = self.log.wal.append_hard_state(group, term, vote, &mut self.log.disk);
        self.appended(result, Record::hard_state(group, term, vote), has_room);
    }

    fn mark(&mut self, group: u32, index: u64, replaces_log: bool) {
        let known = &self.groups[group as usize];
        let (first, last, covered) = (known.first(), known.next() - 1, known.covered());
        let allowed = if replaces_log { covered + 1..=u64::MAX } else { (first - 1).max(1)..=last };
        let has_room = self.log.wal.has_room_for_hard_state();
        let result = self.log.try_mark(group, index, replaces_log);
        if allowed.contains(&index) {
            self.appended(result, Record::mark(group, index, replaces_log), has_room);
        } else {
            assert_eq!(result, Err(WalError::SnapshotMark { group, index, first, last, covered }));
        }
    }

    /// Begins the log anew, or notes that it lost its end.
    fn beginning(&mut self, group: u32, term: u64) {
        let has_room = self.log.wal.has_room_for_hard_state();
        let beginning = Beginning { held: self.random.pick(&[true, false]), term, index: 5, is_first: false };
        if self.random.below(2) == 0 {
            let result = self.log.try_begin(group, beginning);
            return self.appended(result, Record::of_beginning(group, &beginning), has_room);
        }
        let first = Record::of_beginning(group, &Beginning { held: true, is_first: true, ..beginning });
        let latest = self.groups[group as usize].beginning.clone().unwrap_or(first);
        let result = self.log.wal.note_loss(group, term, 77, &mut self.log.disk);
        self.appended(result, Record { term, index: 77, flags: CARRIED, ..latest }, has_room);
    }

    fn reclaim(&mut self, group: u32, before: u64) {
        let covered = self.groups[group as usize].covered();
        let segments = self.log.wal.stats().segments;
        let result = self.log.wal.reclaim(group, before);
        if before > covered + 1 {
            assert_eq!(result, Err(WalError::NotCovered { group, before_index: before, covered }));
        } else {
            assert_eq!(result, Ok(segments - self.log.wal.stats().segments));
            self.record(Event::Reclaim { group, before });
        }
    }

    fn check_getters(&self, group: u32) {
        let (wal, known) = (&self.log.wal, &self.groups[group as usize]);
        assert_eq!(wal.entry_range(group), known.entries.last().map(|last| (known.first(), last.index)));
        let state = wal.hard_state(group).map(|state| Record::hard_state(group, state.current_term, state.voted_for));
        assert_eq!(state, known.hard_state);
        let marks: Vec<_> = wal.snapshot_marks(group).iter().map(|mark| Record::of_mark(group, mark)).collect();
        assert_eq!(marks, known.marks);
        assert_eq!(wal.beginning(group).map(|beginning| Record::of_beginning(group, &beginning)), known.beginning);
        for outside in [known.first() - 1, known.next()] {
            assert_eq!((wal.entry_bytes(group, outside), wal.entry_place(group, outside)), (EntryBytes::Missing, None));
        }
    }

    /// Each durable batch is reported once for each group that appended to it.
    fn check_reports(&self) {
        let mut expected = BTreeMap::new();
        for (sequence, event) in self.journal.iter().filter(|(batch, _)| *batch <= self.log.wal.durable_sequence()) {
            let Event::Append(Record { kind, flags, group, term, index, payload, .. }) = event else { continue };
            let empty = Durable { sequence: *sequence, group: *group, entry: None, hard_state: None, snapshot: None };
            let report = expected.entry((*sequence, *group)).or_insert(empty);
            match *kind {
                ENTRY => report.entry = Some((*term, *index)),
                HARD_STATE => report.hard_state = Some((*term, (payload[8] == 1).then(|| number(&payload[..8])))),
                MARK if payload[16] == 1 => (report.entry, report.snapshot) = (None, Some(*index)),
                MARK => report.snapshot = Some(*index),
                BEGINNING if *flags != CARRIED => (report.entry, report.snapshot) = (None, None),
                _ => {}
            }
        }
        let mut reports = self.log.durables.clone();
        assert!(reports.is_sorted_by_key(|report| report.sequence));
        reports.sort_by_key(|report| (report.sequence, report.group));
        assert_eq!(reports, expected.into_values().collect::<Vec<_>>());
    }

    fn check_entry_bytes(&mut self) {
        for entry in self.groups.iter().flat_map(|group| &group.entries) {
            let bytes = match self.log.wal.entry_bytes(entry.group, entry.index) {
                EntryBytes::Cached(bytes) => bytes.to_vec(),
                _ => read(&mut self.log, entry.group, entry.index, 0),
            };
            assert_eq!(Record::decode(&bytes).as_ref(), Some(entry));
        }
    }

    /// A start finds the state after some submitted batch. Reclaimed entries may be back.
    fn crash(&mut self) {
        let disk = self.log.disk.crash(&mut |_, _| self.random.survival());
        let mut found = recover_with_both(&self.log.config, &disk).unwrap();
        let (last, wal) = (found.last_sequence, &self.log.wal);
        assert!((wal.durable_sequence()..=wal.submitted_sequence()).contains(&last));
        self.reached.extend((last < wal.submitted_sequence()).then_some("lost write"));
        self.reached.extend((last > wal.durable_sequence()).then_some("unreported write"));
        self.reached.extend((wal.stats().segments_recycled > 0).then_some("recycled"));
        self.check_entry_bytes();
        self.check_reports();
        for (_, event) in self.journal.drain(..).filter(|(batch, _)| *batch <= last) {
            event.apply(&mut self.recovered);
        }
        self.groups = std::array::from_fn(|group| found.groups.remove(&(group as u32)).unwrap_or_default());
        for (mut found, expected) in self.groups.clone().into_iter().zip(&self.recovered) {
            found.entries.retain(|entry| entry.index >= expected.first());
            assert_eq!(found, *expected);
        }
        self.recovered = self.groups.clone();
        self.log = Log::open(self.log.config.clone(), disk).unwrap().0;
    }
}

#[test]
fn every_call_does_what_the_model_predicts() {
    let mut reached = BTreeSet::new();
    for seed in 0..80 {
        println!("seed {seed}");
        let mut run = Run::new(seed);
        (1..=400).for_each(|term| run.step(term));
        run.log.flush();
        assert_eq!(run.log.wal.durable_sequence(), run.log.wal.accepted_sequence(), "a batch waits forever");
        run.crash();
        reached.append(&mut run.reached);
    }
    assert_eq!(Vec::from_iter(reached), ["backlog", "full", "lost write", "recycled", "unreported write"]);
}

#[test]
fn whatever_happened_a_log_takes_entries_again_when_it_may_create_a_file() {
    for seed in 100..160 {
        let mut run = Run::new(seed);
        for term in 1..=300 {
            run.log.disk.files_max = Some(3);
            run.step(term);
        }
        for group in 0..GROUPS {
            run.reclaim(group as u32, run.groups[group].covered() + 1);
        }
        run.log.disk.files_max = None;
        run.log.ticks(8);
        run.log.flush();
        assert_eq!(run.log.try_entry(9, 1, 1, 1_000).err(), None, "seed {seed}");
    }
}
