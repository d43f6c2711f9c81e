//! A small host appends, reads, takes snapshots and reclaims. Each of its disk operations meets each error, and a crash.

use std::collections::BTreeSet;

use ringraft_wal::mem::Survival;
use ringraft_wal::{
    Completed, DiskError, DiskOperation, Done, ReadDone, ReadError, SnapshotDone, SnapshotMark, SnapshotName,
    WalConfig, WalError,
};

use crate::common::operations::{CompleteResult, disk_errors};
use crate::common::random::Random;
use crate::common::{BLOCK, Log, mark, small};
use crate::reference::bytes::Record;
use crate::reference::recover_with_both;

const ENTRIES: u64 = 44;
const ENTRY_BYTES: usize = 450;
const SNAPSHOT_EVERY: u64 = 5;

fn name(index: u64) -> SnapshotName {
    SnapshotName { group: 1, index }
}

/// A snapshot has two pieces.
fn piece(index: u64, number: u64) -> [u8; BLOCK] {
    [(2 * index + number) as u8; BLOCK]
}

/// The next thing to do for a snapshot.
#[derive(Clone, Copy)]
enum SnapshotStep {
    Write(u64),
    Finish,
    Mark,
}

struct Host {
    log: Log,
    random: Random,
    /// The highest entry and term that are known to be durable.
    acknowledged: u64,
    acknowledged_term: u64,
    snapshot: Option<(u64, SnapshotStep)>,
    read_up_to: u64,
}

impl Host {
    fn new(seed: u64) -> Self {
        Self::on(Log::with(WalConfig { segment_bytes: 16 * BLOCK as u64, flushes_in_flight_max: 3, ..small() }), seed)
    }

    fn on(log: Log, seed: u64) -> Self {
        let acknowledged_term = log.wal.hard_state(1).map_or(0, |state| state.current_term);
        let acknowledged = log.wal.entry_range(1).map_or(0, |(_, last)| last);
        Self { log, random: Random(seed), acknowledged, acknowledged_term, snapshot: None, read_up_to: 0 }
    }

    fn append(&mut self) {
        let next = self.log.wal.entry_range(1).map_or(1, |(_, last)| last + 1);
        if next > ENTRIES || self.log.disk.pending().len() > 2 || self.log.wal.has_open_batch() {
            return;
        }
        if let Err(error) = self.log.try_entry(1, 1, next, ENTRY_BYTES) {
            assert_eq!(error, WalError::Full);
        } else if next.is_multiple_of(7) && self.log.wal.has_room_for_hard_state() {
            self.log.hard_state(1, next, Some(2));
        }
    }

    fn read(&mut self) {
        if self.acknowledged >= self.read_up_to + 10 {
            self.read_up_to = self.acknowledged;
            let (first, _) = self.log.wal.entry_range(1).unwrap();
            self.log.wal.read_entries(1, first, 3_000).unwrap();
            self.log.submit();
        }
    }

    /// The WAL answers `Busy` while the previous step is pending.
    fn take_snapshot(&mut self) {
        let Log { wal, disk, .. } = &mut self.log;
        let covered = wal.snapshot_marks(1).last().map_or(0, |mark| mark.index);
        if self.acknowledged >= covered + SNAPSHOT_EVERY {
            self.snapshot.get_or_insert((self.acknowledged, SnapshotStep::Write(0)));
        }
        let Some((index, step)) = self.snapshot else { return };
        let begun = match step {
            SnapshotStep::Write(number) => {
                wal.write_snapshot(name(index), number * BLOCK as u64, &piece(index, number), disk)
            }
            SnapshotStep::Finish => wal.finish_snapshot(name(index), disk),
            SnapshotStep::Mark => {
                let mark = SnapshotMark { file_bytes: 2 * BLOCK as u64, ..mark(1, index, false) };
                if wal.append_snapshot_mark(1, mark, disk).is_err() {
                    return;
                }
                self.snapshot = None;
                wal.read_snapshot(name(index), 0, BLOCK, disk)
            }
        };
        assert!(begun.err().is_none_or(|error| error.is_retryable()));
    }

    /// Frees space as early as it can: only the WAL's own checks protect what a crash would still need.
    fn clean_up(&mut self) {
        let Log { wal, disk, .. } = &mut self.log;
        let [older, newer] = *wal.snapshot_marks(1) else { return };
        wal.reclaim(1, older.index + 1).unwrap();
        let files: Vec<_> = disk.snapshots().keys().copied().filter(|file| file.index <= newer.index).collect();
        for file in files {
            wal.remove_snapshot(file, false, disk).ok();
        }
    }

    /// Runs until an operation is pending, and picks one. Returns `None` when all work is done.
    fn next_operation(&mut self) -> Option<usize> {
        for _ in 0..20 {
            self.log.ticks(1);
            for _ in 0..2 {
                self.append();
                self.log.submit();
            }
            self.read();
            self.take_snapshot();
            self.clean_up();
            if !self.log.disk.pending().is_empty() {
                return Some(self.random.index(self.log.disk.pending().len()));
            }
        }
        None
    }

    fn handle(&mut self, result: CompleteResult) {
        match result.unwrap() {
            Some(Completed::Reads(reads)) => reads.into_iter().for_each(check_read),
            Some(Completed::Snapshot(done)) => self.snapshot_done(&done),
            None => {}
        }
        for durable in self.log.durables.drain(..) {
            self.acknowledged = durable.entry.map_or(self.acknowledged, |(_, index)| index);
            self.acknowledged_term = durable.hard_state.map_or(self.acknowledged_term, |(term, _)| term);
        }
    }

    fn snapshot_done(&mut self, done: &SnapshotDone) {
        if let Ok(Done::Read(bytes)) = &done.result {
            assert_eq!(bytes.as_ref(), piece(done.snapshot.index, 0));
        }
        let Some((_, step)) = self.snapshot.as_mut().filter(|(index, _)| *index == done.snapshot.index) else { return };
        *step = match (*step, &done.result) {
            (_, Err(_)) => SnapshotStep::Write(0),
            (SnapshotStep::Write(0), _) => SnapshotStep::Write(1),
            (SnapshotStep::Write(_), _) => SnapshotStep::Finish,
            _ => SnapshotStep::Mark,
        };
    }

    /// Completes up to `limit` operations, and returns how many there were.
    fn run(&mut self, limit: usize) -> usize {
        for count in 0..limit {
            let Some(position) = self.next_operation() else { return count };
            let result = self.log.complete(position);
            self.handle(result);
        }
        limit
    }

    /// Crashes, checks that all acknowledged data and both marked snapshots survived, and starts again.
    fn crash(&self, mut survival: impl FnMut() -> Survival) -> Self {
        let disk = self.log.disk.crash(&mut |_, _| survival());
        let found = recover_with_both(&self.log.config, &disk).unwrap().groups.remove(&1).unwrap_or_default();
        assert!(found.next() > self.acknowledged, "entry {} was acknowledged", self.acknowledged);
        assert!(found.hard_state.as_ref().map_or(0, |state| state.term) >= self.acknowledged_term);
        for entry in &found.entries {
            assert_eq!(*entry, Record::entry(1, 1, entry.index, ENTRY_BYTES));
        }
        for Record { index, .. } in &found.marks {
            assert!(found.first() <= index + 1, "the log does not continue snapshot {index}");
            assert!(disk.snapshots()[&name(*index)] == [piece(*index, 0), piece(*index, 1)].concat());
        }
        Self::on(Log::open(self.log.config.clone(), disk).unwrap().0, self.random.0)
    }

    fn run_to_the_end(&mut self) {
        assert!(self.run(1_000) < 1_000, "the host never comes to rest");
        assert_eq!(self.acknowledged, ENTRIES);
        assert_eq!((self.log.disk.snapshots().len(), self.log.disk.parts().len()), (2, 0));
        assert_eq!((self.log.wal.in_flight(), self.log.wal.reads_in_flight()), (0, 0));
        self.crash(|| Survival::Lost);
    }
}

fn check_read(read: ReadDone) {
    let bytes = read.result.unwrap();
    for (index, record) in (read.first_index..).zip(bytes.chunks(ringraft_wal::record::padded_length(ENTRY_BYTES))) {
        assert_eq!(Record::decode(record), Some(Record::entry(1, 1, index, ENTRY_BYTES)));
    }
}

fn kind_of(operation: &DiskOperation) -> &'static str {
    match operation {
        DiskOperation::Write { .. } => "write",
        DiskOperation::Read { .. } => "read",
        DiskOperation::CreateSegment { .. } => "create",
        DiskOperation::WriteSnapshot { .. } => "write snapshot",
        DiskOperation::FinishSnapshot { .. } => "finish snapshot",
        DiskOperation::ReadSnapshot { .. } => "read snapshot",
        DiskOperation::RemoveSnapshot { .. } => "remove snapshot",
    }
}

/// Fails the next operation, checks the WAL's reaction, and lets the host finish its work. Returns the operation's kind.
fn fail_next(mut host: Host, error: &DiskError) -> &'static str {
    let position = host.next_operation().unwrap();
    let kind = kind_of(&host.log.disk.pending()[position]);
    let is_shortage = matches!(error, DiskError::NoSpace | DiskError::NoDescriptors);
    let result = host.log.fail(position, error.clone());
    assert_eq!(host.log.wal.is_poisoned(), kind == "write" || (kind == "create" && !is_shortage), "{kind}: {error}");
    match result {
        Err(poisoned) => {
            assert_eq!(poisoned, WalError::Poisoned { cause: error.clone() });
            assert_eq!(host.log.durables, []);
            host = host.crash(|| Survival::Kept);
        }
        Ok(Some(Completed::Snapshot(done))) => {
            assert_eq!(done.result.as_ref().err(), Some(error));
            host.snapshot_done(&done);
        }
        Ok(Some(Completed::Reads(reads))) => {
            for read in reads {
                let was_reclaimed = host.log.wal.entry_place(1, read.first_index).is_none();
                assert!(was_reclaimed || read.result == Err(ReadError::Disk(error.clone())));
            }
        }
        Ok(completed) => assert!(completed.is_none() && kind == "create"),
    }
    host.run_to_the_end();
    kind
}

#[test]
fn the_host_finishes_its_work_after_every_error_at_every_operation() {
    let mut kinds = BTreeSet::new();
    for completed in 0..Host::new(0).run(1_000) {
        for error in disk_errors() {
            println!("after {completed} operations: {error}");
            let mut host = Host::new(0);
            host.run(completed);
            kinds.insert(fail_next(host, &error));
        }
    }
    assert_eq!(kinds.len(), 7, "the workload must use every kind of operation: {kinds:?}");
}

#[test]
fn the_host_finishes_its_work_after_a_crash_at_every_operation() {
    let (mut host, mut random) = (Host::new(1), Random(1));
    while let Some(position) = host.next_operation() {
        host.crash(|| Survival::Lost);
        host.crash(|| Survival::Kept);
        host.crash(|| random.survival()).run_to_the_end();
        let result = host.log.complete(position);
        host.handle(result);
    }
    assert!(host.log.wal.stats().segments_recycled > 0, "the workload must reuse files");
}

#[test]
fn a_host_that_crashes_again_and_again_makes_progress() {
    for seed in 0..6 {
        let (mut host, mut random) = (Host::new(seed), Random(seed));
        for _ in 0..15 {
            host.run(random.index(8));
            host.next_operation();
            host = host.crash(|| random.survival());
        }
        host.run_to_the_end();
    }
}
