//! Reads the snapshots and the log of a running shard back, and heals what is damaged from the state in memory.
//!
//! | damaged | healed by |
//! |---|---|
//! | the newest snapshot of a group | a new one, under the same index if the group is idle |
//! | the older snapshot | cutting the log up to the newest, which removes the older |
//! | a segment | snapshots of the groups in it and before it (`shrinking.rs`), so that it leaves the log |
//!
//! Invariant: at most one read of [`READ_BYTES`] begins per tick, and reads are in flight for a twentieth of the time at
//! most, unless the disk stalls.

use ringraft_raft::GroupId;
use ringraft_wal::{Disk, DiskError, Done, SnapshotDone, SnapshotMark, SnapshotName};

use super::port::ScrubPort;
use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::FileLoader;

/// The size of one read.
const READ_BYTES: usize = 256 << 10;
/// The pause after a read, as a multiple of its duration.
const PAUSE_FACTOR: u64 = 19;
/// Limit on the pause, because a read that met a disk stall says nothing about the cost of the next one.
const PAUSE_US_MAX: u64 = 5_000_000;
/// After a snapshot has failed, the next pass begins this many times sooner.
const HASTE_FACTOR: u64 = 60;
const TOPIC: &str = "damaged_files";

/// The check of one snapshot file.
#[derive(Debug)]
struct FileCheck {
    name: SnapshotName,
    mark: SnapshotMark,
    file: FileLoader,
    offset: u64,
    is_reading: bool,
}

impl FileCheck {
    /// Whether the file is worth checking: the log still needs it, and it is not known to be damaged.
    fn matters(&self, Storage { wal, .. }: &Storage) -> bool {
        wal.continued_marks(self.name.group).contains(&self.mark)
            && wal.damaged_snapshots().all(|name| name != self.name)
    }
}

/// The scrub of a shard.
#[derive(Debug, Default)]
pub(super) struct Scrub {
    /// The ticks from the end of one pass to the beginning of the next; 0 if there are none.
    pub(super) interval_ticks: u64,
    /// The snapshots that this pass has yet to check, the next one last. The log is checked after them. `None` between
    /// passes.
    left: Option<Vec<(u32, SnapshotMark)>>,
    check: Option<Box<FileCheck>>,
    ended_tick: u64,
    /// A snapshot was skipped at startup, so the first pass begins at once.
    pub(super) is_urgent: bool,
    /// The number of failed snapshots when the last pass began.
    failures: u64,
    /// A read may begin in this tick.
    pub(super) may_read: bool,
    /// When the read in flight began.
    began_us: Option<u64>,
    pause_until_us: u64,
    /// The latest finding, for the operator.
    finding: String,
}

impl Scrub {
    pub(super) fn tick(&mut self, shard: &mut ScrubPort<'_>) {
        if let Some(problem) = shard.storage.wal.take_damage() {
            self.found(&problem, shard);
        }
        self.heal(shard);
        // Scrub sooner after a failure: a snapshot that could not be sent may be damaged, and a follower waits for it.
        let (failures, wal) = (shard.counters.snapshots_failed, &mut shard.storage.wal);
        let interval_ticks = self.interval_ticks / if failures > self.failures { HASTE_FACTOR } else { 1 };
        let is_due = std::mem::take(&mut self.is_urgent) || shard.ticks - self.ended_tick >= interval_ticks;
        if self.left.is_none() && self.interval_ticks > 0 && is_due {
            let mut left = Vec::new();
            for group in shard.groups.iter() {
                // Skip older snapshots whose files are gone. A restart forgets how far the log was cut, so the log may
                // still refer to a snapshot that was removed by that cut.
                let (id, marks) = (group.id().0, wal.continued_marks(group.id().0));
                let is_kept = |mark: &&SnapshotMark| marks.last() == Some(mark) || group.snapshots.has_file(mark.index);
                left.extend(marks.iter().filter(is_kept).map(|mark| (id, *mark)));
            }
            self.left = Some(left);
            self.failures = failures;
            wal.begin_scrub();
        }
        self.may_read = self.left.is_some() && self.began_us.is_none() && shard.now_us >= self.pause_until_us;
    }

    /// Begins the next read. Returns the bytes of work to charge for it.
    pub(super) fn slice(&mut self, shard: &mut ScrubPort<'_>) -> u64 {
        debug_assert!(self.may_read && self.began_us.is_none(), "one read begins per tick, after the last has ended");
        self.may_read = false;
        let (storage, settings) = (&mut *shard.storage, shard.settings);
        let next = std::iter::from_fn(|| self.left.as_mut()?.pop()).map(|(group, mark)| {
            let file = FileLoader::checking(GroupId(group), settings.live.snapshots.identity, settings.limits);
            Box::new(FileCheck {
                name: SnapshotName { group, index: mark.index },
                mark,
                file,
                offset: 0,
                is_reading: false,
            })
        });
        self.check = self.check.take().into_iter().chain(next).find(|check| check.matters(storage));
        let has_begun = if let Some(check) = &mut self.check {
            let length = (check.mark.file_bytes - check.offset).min(READ_BYTES as u64) as usize;
            let read = |wal: &mut ringraft_wal::Wal, disk: &mut dyn Disk| {
                wal.read_snapshot(check.name, check.offset, length, disk)
            };
            check.is_reading = storage.start_file_operation(FileOwner::Scrub, read).is_ok();
            check.is_reading
        } else {
            storage.wal.scrub(READ_BYTES, &mut *storage.disk)
        };
        self.began_us = has_begun.then_some(shard.now_us);
        if !has_begun && self.check.is_none() {
            self.left = None;
            self.ended_tick = shard.ticks;
            shard.counters.scrubs += 1;
        }
        READ_BYTES as u64
    }

    /// Checks a piece of a snapshot that was read.
    pub(super) fn on_read(&mut self, done: &SnapshotDone, shard: &mut ScrubPort<'_>) {
        let Some(mut check) = self.check.take().filter(|check| check.matters(&*shard.storage)) else { return };
        check.is_reading = false;
        let pushed = match &done.result {
            Ok(Done::Read(buffer)) => {
                check.offset += buffer.as_ref().len() as u64;
                check.file.push(buffer.as_ref()).map_err(|error| error.to_string())
            }
            Ok(_) | Err(DiskError::NoDescriptors) => Ok(()),
            Err(error) => Err(error.to_string()),
        };
        let problem = match pushed {
            Ok(()) if check.offset < check.mark.file_bytes => return self.check = Some(check),
            Ok(()) if check.file.is_complete() => return,
            Ok(()) => String::from("it is incomplete"),
            Err(problem) => problem,
        };
        shard.storage.wal.note_damaged_snapshot(check.name);
        self.found(&format!("{}: {problem}", check.name), shard);
    }

    /// Called after every disk completion. Begins the pause if the scrub's read has completed.
    pub(super) fn on_completion(&mut self, storage: &Storage, now_us: u64) {
        let has_ended =
            |_: &mut u64| !storage.wal.is_scrubbing() && !self.check.as_ref().is_some_and(|check| check.is_reading);
        if let Some(began_us) = self.began_us.take_if(has_ended) {
            self.pause_until_us = now_us + PAUSE_US_MAX.min(PAUSE_FACTOR * (now_us - began_us));
        }
    }

    fn found(&mut self, problem: &str, shard: &mut ScrubPort<'_>) {
        shard.counters.damages_found += 1;
        let at = shard.settings.shard;
        self.finding = format!(
            "a file of shard {at} is damaged ({problem}). The node replaces it from its memory: check the disk"
        );
        shard.warnings.news(TOPIC, self.finding.clone());
    }

    fn heal(&self, shard: &mut ScrubPort<'_>) {
        let storage = &*shard.storage;
        for name in storage.wal.damaged_snapshots() {
            let Some(group) = shard.groups.get_mut(GroupId(name.group)) else { continue };
            match storage.snapshot_index(group.id()) {
                newest if newest == name.index => group.snapshots.want(),
                newest => group.snapshots.release(newest.min(group.state.last_applied())),
            }
        }
        if shard.settings.is_report_due(shard.ticks) && damaged_files(storage).next().is_some() {
            shard.warnings.state(TOPIC, self.finding.clone());
        }
    }
}

/// The names of the damaged files that are not replaced yet.
pub(super) fn damaged_files(Storage { wal, .. }: &Storage) -> impl Iterator<Item = String> {
    wal.damaged_snapshots().map(|name| name.to_string()).chain(wal.retiring().map(|file| file.to_string()))
}
