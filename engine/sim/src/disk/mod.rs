//! The virtual disk of one shard: stored data, operations in flight, and the effects of a crash.
//!
//! ```text
//!   Shard --submit--> SimDisk --take--> Medium::begin --(time passes)--> Medium::finish --> completion
//!                                          |
//!                                          +-- power lost: any subset of the unfinished blocks survives, torn or whole
//!                                          +-- killed: a write is there, is not there, or lands later (`late`)
//! ```
//!
//! Invariants: the medium changes only when a write lands, in a crash, or by injected damage. An operation reported as
//! done is on the medium. As in production, `wal.meta` counts only complete segment files. Files beyond that count may
//! exist, short or full-length.
//! The caller supplies time and randomness.

mod damage;
mod directory;
mod late;
mod lies;
mod snapshots;

use std::collections::{BTreeMap, BTreeSet};

use ringraft_engine::snapshot::NoBeginning;
use ringraft_wal::{
    Buffer, Disk, DiskCompletion, DiskError, DiskOperation, Done, FileName, FileNumber, RecordPlace, Recovered,
    Recovery, RecoveryError, SnapshotFile, SnapshotName, Ticket, ValidConfig,
};

pub(crate) use self::directory::Directory;
use crate::random::Random;

const SECTOR_BYTES: usize = 512;

/// The disk as the shard sees it: a list of submitted operations.
#[derive(Debug, Default)]
pub(crate) struct SimDisk {
    submitted: Vec<DiskOperation>,
    /// The newest content for `wal.reach`.
    pub(crate) reach: Option<Vec<u8>>,
    /// The write of that file that has not ended.
    pub(crate) reach_ticket: Option<Ticket>,
}

impl SimDisk {
    /// Takes the operations submitted since the last call.
    pub(crate) fn take(&mut self) -> Vec<DiskOperation> {
        std::mem::take(&mut self.submitted)
    }
}

impl Disk for SimDisk {
    fn allocate(&mut self, bytes: usize) -> Buffer {
        Buffer::from(vec![0xA5; bytes]) // not zeros: the WAL must not rely on them
    }

    fn submit(&mut self, operation: DiskOperation) {
        self.submitted.push(operation);
    }

    fn write_reach(&mut self, ticket: Ticket, note: Vec<u8>) -> bool {
        self.reach = Some(note);
        self.reach_ticket = Some(ticket);
        true
    }
}

/// How an operation ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiskVerdict {
    /// Success.
    Sound,
    /// An error. Any part of a write may have reached the medium.
    Failed,
    /// No space is left (only where a segment is made or a snapshot written).
    NoSpace,
}

/// How a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProcessEnding {
    /// The process was killed: an unfinished write is there or not there.
    Killed,
    /// Power loss: any subset of an unfinished write's blocks survives, with the last one torn.
    PowerLost,
}

/// Kinds of silent corruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlockDamage {
    BitFlip,
    Zeroed,
    /// The block holds the bytes of another block.
    Misdirected,
    /// The log reads as zeros from some batch to its end, so no header is left to call that batch durable.
    EndZeroed,
    /// Both copies of `wal.meta` are damaged.
    MetaLost,
    /// An old `wal.meta` is back: it counts fewer files.
    MetaOld,
    /// A segment file is shorter than it was.
    FileCut,
    /// A bit flips in a finished snapshot file.
    SnapshotBitFlip,
}

/// One block, or `None` while it is zeros.
type Block = Option<Box<[u8]>>;

/// A segment file.
#[derive(Clone, Debug, Default)]
struct SegmentFile {
    length: u64,
    blocks: Vec<Block>,
}

#[derive(Clone, Debug, Default)]
enum MetaFile {
    #[default]
    Missing,
    Counts(u32),
    Damaged,
}

/// Why a directory cannot be opened.
#[derive(Clone, Debug)]
pub(crate) enum OpenError {
    NoSpace,
    Refused(RecoveryError),
    NoBeginning(NoBeginning),
}

/// One shard's directory.
#[derive(Debug)]
pub(crate) struct Medium {
    /// The log's id in the [`Directory`].
    pub(crate) id: u64,
    config: ValidConfig,
    files: Vec<SegmentFile>,
    meta: MetaFile,
    /// `wal.reach`, and what it held before. It is never flushed.
    reach: [Vec<u8>; 2],
    snapshots: BTreeMap<SnapshotName, Vec<u8>>,
    /// Snapshot files being written. Their state after a crash is irrelevant, because the next start removes them.
    parts: BTreeMap<SnapshotName, Vec<u8>>,
    pending: Vec<(u64, DiskOperation)>,
    /// In-flight writes of killed processes.
    late: Vec<(u64, DiskOperation)>,
    unflushed: late::Unflushed,
    /// Damage that only a start finds was done since the last one.
    needs_start: bool,
    /// The nemesis has damaged it at some time.
    pub(crate) was_damaged: bool,
    /// The snapshots that were damaged, and not written again.
    damaged_snapshots: BTreeSet<SnapshotName>,
    /// The snapshots that the node itself has removed.
    removed_snapshots: BTreeSet<SnapshotName>,
    next_operation: u64,
    image: Vec<u8>,
}

impl Medium {
    /// An empty directory.
    pub(crate) fn new(config: ValidConfig) -> Self {
        Self {
            id: 0,
            config,
            files: Vec::new(),
            meta: MetaFile::Missing,
            reach: Default::default(),
            snapshots: BTreeMap::new(),
            parts: BTreeMap::new(),
            pending: Vec::new(),
            late: Vec::new(),
            unflushed: late::Unflushed::default(),
            needs_start: false,
            was_damaged: false,
            damaged_snapshots: BTreeSet::new(),
            removed_snapshots: BTreeSet::new(),
            next_operation: 1,
            image: Vec::new(),
        }
    }

    /// Gets a snapshot of another directory, if that has it.
    pub(crate) fn link(&mut self, other: &Self, name: SnapshotName) {
        self.snapshots.extend(other.snapshots.get(&name).map(|bytes| (name, bytes.clone())));
        self.damaged_snapshots.extend(other.damaged_snapshots.get(&name));
    }

    /// The configuration of the log in it.
    pub(crate) fn config(&self) -> &ValidConfig {
        &self.config
    }

    /// Overwrites `wal.reach`.
    pub(crate) fn write_reach(&mut self, note: Vec<u8>) {
        self.reach.swap(0, 1);
        self.reach[0] = note;
    }

    /// Starts an operation and returns its id.
    pub(crate) fn begin(&mut self, operation: DiskOperation) -> u64 {
        let name = self.next_operation;
        self.next_operation += 1;
        self.pending.push((name, operation));
        name
    }

    /// The kind of a pending operation; `None` if it is no longer pending.
    pub(crate) fn kind(&self, name: u64) -> Option<OperationKind> {
        let (_, operation) = self.pending.iter().find(|(pending, _)| *pending == name)?;
        Some(OperationKind::of(operation))
    }

    /// Completes an operation. Returns `None` if a crash discarded it.
    pub(crate) fn finish(&mut self, name: u64, verdict: DiskVerdict, random: &mut Random) -> Option<DiskCompletion> {
        let position = self.pending.iter().position(|(pending, _)| *pending == name)?;
        let (_, operation) = self.pending.remove(position);
        let ticket = operation.ticket();
        let failed = |operation, file: FileNumber| Err(injected(operation, file));
        let result = match (&operation, verdict) {
            (DiskOperation::Write { file, offset, buffer, length, .. }, DiskVerdict::Sound) => {
                self.write(*file, *offset, &buffer.as_ref().as_ref()[..*length]);
                let first = (*offset / self.config.block_bytes as u64) as usize;
                self.is_flushed(*file, first..first + length / self.config.block_bytes);
                Ok(Done::Written)
            }
            (DiskOperation::Write { file, .. }, verdict) => {
                self.survive(&operation, ProcessEnding::PowerLost, random);
                if verdict == DiskVerdict::NoSpace { Err(DiskError::NoSpace) } else { failed("write", *file) }
            }
            (DiskOperation::Read { file, offset, length, .. }, DiskVerdict::Sound) => {
                Ok(Done::Read(Buffer::from(self.read(*file, *offset, *length))))
            }
            (DiskOperation::Read { file, .. }, _) => failed("read", *file),
            (DiskOperation::CreateSegment { file, bytes: 0, .. }, verdict) => {
                self.remove_last(*file, if verdict == DiskVerdict::Sound { 3 } else { 1 });
                match verdict {
                    DiskVerdict::Sound => Ok(Done::Removed),
                    DiskVerdict::NoSpace => Err(DiskError::NoSpace),
                    DiskVerdict::Failed => failed("write wal.meta without", *file),
                }
            }
            (DiskOperation::CreateSegment { file, .. }, DiskVerdict::Sound) => {
                self.create(file.0);
                Ok(Done::Created)
            }
            (DiskOperation::CreateSegment { file, .. }, DiskVerdict::NoSpace) => {
                self.leave_uncounted(file.0, 0);
                Err(DiskError::NoSpace)
            }
            (DiskOperation::CreateSegment { file, bytes, .. }, DiskVerdict::Failed) => {
                self.leave_uncounted(file.0, *bytes / 2);
                failed("write zeros to", *file)
            }
            (operation, verdict) => self.finish_snapshot_operation(operation, verdict, random),
        };
        Some(DiskCompletion { ticket, result })
    }

    fn write(&mut self, file: FileNumber, offset: u64, bytes: &[u8]) {
        let block_bytes = self.config.block_bytes;
        let first = (offset / block_bytes as u64) as usize;
        let blocks = &mut self.files[file.0 as usize].blocks;
        for (block_index, block) in bytes.chunks_exact(block_bytes).enumerate() {
            match &mut blocks[first + block_index] {
                Some(old) => old.copy_from_slice(block),
                none => *none = Some(block.into()),
            }
        }
    }

    fn read(&self, file: FileNumber, offset: u64, length: usize) -> Vec<u8> {
        let block_bytes = self.config.block_bytes;
        let first = (offset / block_bytes as u64) as usize;
        let mut bytes = vec![0; length];
        for (block_index, target) in bytes.chunks_mut(block_bytes).enumerate() {
            if let Some(block) = &self.files[file.0 as usize].blocks[first + block_index] {
                target.copy_from_slice(block);
            }
        }
        bytes
    }

    /// The bytes of a record, as stored on the medium.
    pub(crate) fn record(&self, location: RecordPlace) -> Vec<u8> {
        let block_bytes = self.config.block_bytes as u64;
        let start = location.offset / block_bytes * block_bytes;
        let end = (location.offset + location.bytes as u64).next_multiple_of(block_bytes);
        let mut bytes = self.read(location.file, start, (end - start) as usize);
        bytes.drain(..(location.offset - start) as usize);
        bytes.truncate(location.bytes);
        bytes
    }

    /// Makes a segment file as the production disk does: complete, then counted.
    fn create(&mut self, number: u32) {
        self.leave_uncounted(number, self.config.segment_bytes);
        self.meta = MetaFile::Counts(number + 1);
    }

    /// Does the first `steps` of the three in which the production disk removes its last file.
    fn remove_last(&mut self, file: FileNumber, steps: u64) {
        if steps >= 1 {
            self.files[file.0 as usize].blocks[0] = None;
        }
        if steps == 2 {
            self.replace_meta_unflushed();
        }
        if steps >= 2 {
            self.meta = MetaFile::Counts(file.0);
        }
        if steps >= 3 {
            self.files.truncate(file.0 as usize);
        }
    }

    /// Whether it writes several snapshots, so that it receives at least one.
    pub(crate) fn receives_snapshot(&self) -> bool {
        self.parts.len() > 1
    }

    /// The space that its files take.
    pub(crate) fn bytes(&self) -> u64 {
        let snapshot_bytes: usize = self.snapshots.values().chain(self.parts.values()).map(Vec::len).sum();
        u64::from(self.file_count()) * self.config.segment_bytes + snapshot_bytes as u64
    }

    /// Checks that a volume of `volume_bytes` holds the files after a pending operation. The error lists them.
    pub(crate) fn fits(&self, name: u64, volume_bytes: u64) -> Result<(), String> {
        let more_bytes = match self.pending.iter().find(|(pending, _)| *pending == name) {
            Some((_, DiskOperation::CreateSegment { bytes: bytes @ 1.., .. })) => *bytes,
            Some((_, DiskOperation::WriteSnapshot { length, .. })) => *length as u64,
            _ => return Ok(()),
        };
        let snapshots = || self.snapshots.iter().chain(&self.parts).map(|(name, bytes)| (name, bytes.len() as u64));
        let (files, segment_bytes) = (u64::from(self.file_count()), self.config.segment_bytes);
        if self.bytes() + more_bytes <= volume_bytes {
            return Ok(());
        }
        let snapshots: Vec<_> = snapshots().map(|(name, bytes)| format!("{name} of {bytes}")).collect();
        Err(format!("{files} files of {segment_bytes}, {snapshots:?} and {more_bytes} more in {volume_bytes} bytes"))
    }

    /// A file that `wal.meta` does not count (yet).
    fn leave_uncounted(&mut self, number: u32, length: u64) {
        self.files.truncate(number as usize);
        self.files.push(SegmentFile { length, blocks: vec![None; self.config.segment_blocks() as usize] });
    }

    fn survive(&mut self, operation: &DiskOperation, ending: ProcessEnding, random: &mut Random) {
        match operation {
            DiskOperation::Write { file, offset, buffer, length, .. } => {
                let bytes = &buffer.as_ref().as_ref()[..*length];
                match (ending, random.below(4)) {
                    (_, 0) => {}
                    (_, 1) | (ProcessEnding::Killed, 2..) => self.write_unflushed(*file, *offset, bytes),
                    (ProcessEnding::PowerLost, _) => self.survive_in_part(*file, *offset, bytes, random),
                }
            }
            DiskOperation::Read { .. } => {}
            DiskOperation::WriteSnapshot { .. }
            | DiskOperation::FinishSnapshot { .. }
            | DiskOperation::ReadSnapshot { .. }
            | DiskOperation::RemoveSnapshot { .. } => self.survive_snapshot_operation(operation, random),
            DiskOperation::CreateSegment { file, bytes: 0, .. } => self.remove_last(*file, random.below(4)),
            DiskOperation::CreateSegment { file, bytes, .. } => match random.below(4) {
                0 => {}
                1 => self.leave_uncounted(file.0, random.below(*bytes)),
                2 => self.leave_uncounted(file.0, *bytes),
                _ => {
                    self.replace_meta_unflushed();
                    self.create(file.0);
                }
            },
        }
    }

    fn survive_in_part(&mut self, file: FileNumber, offset: u64, bytes: &[u8], random: &mut Random) {
        let block_bytes = self.config.block_bytes;
        for (block_index, block) in bytes.chunks_exact(block_bytes).enumerate() {
            let at = offset + (block_index * block_bytes) as u64;
            match random.below(3) {
                0 => {}
                1 => self.write_unflushed(file, at, block),
                _ => {
                    let sectors = random.below((block_bytes / SECTOR_BYTES) as u64 + 1) as usize;
                    let mut torn = self.read(file, at, block_bytes);
                    torn[..sectors * SECTOR_BYTES].copy_from_slice(&block[..sectors * SECTOR_BYTES]);
                    self.write_unflushed(file, at, &torn);
                }
            }
        }
    }

    /// Prepares recovery like the production disk: reads `wal.meta`, checks the files, creates the first segments.
    /// `steps` is the number of segments that may be created before the process crashes; `None` means no crash.
    pub(crate) fn open(&mut self, space_segments: u32, steps: Option<u32>) -> Result<(), OpenError> {
        self.open_with(true, space_segments, steps)
    }

    /// Without `needs_segments`, a log opens although the disk has no space for its first segments.
    pub(crate) fn open_with(
        &mut self,
        needs_segments: bool,
        space_segments: u32,
        steps: Option<u32>,
    ) -> Result<(), OpenError> {
        let count = match self.meta {
            MetaFile::Counts(count) => count,
            MetaFile::Damaged => return Err(OpenError::Refused(RecoveryError::Meta)),
            MetaFile::Missing if self.is_empty() => 0,
            MetaFile::Missing => return Err(OpenError::Refused(RecoveryError::MetaMissing)),
        };
        self.meta = MetaFile::Counts(count);
        let behind = self.files.get(count as usize).and_then(|file| file.blocks.first()?.as_ref());
        if behind.is_some_and(|block| Recovery::holds_batches(block)) {
            let file = FileNumber(count);
            return Err(OpenError::Refused(RecoveryError::Uncounted { file, counted: count }));
        }
        for number in 0..count {
            let (file, expected) = (FileNumber(number), self.config.segment_bytes);
            match self.files.get(number as usize) {
                None => return Err(OpenError::Refused(RecoveryError::MissingFile { file, expected: count })),
                Some(found) if found.length != expected => {
                    let found = found.length;
                    return Err(OpenError::Refused(RecoveryError::FileSize { file, expected, found }));
                }
                Some(_) => {}
            }
        }
        let wanted = (self.config.segments_ready + 1).min(self.config.segments_max);
        let wanted = if count == 0 || needs_segments { wanted } else { count };
        let made = steps.map_or(wanted, |steps| wanted.min(count + steps));
        for number in count..made {
            if number >= space_segments {
                self.leave_uncounted(number, 0);
                if needs_segments {
                    return Err(OpenError::NoSpace);
                }
                break;
            }
            self.create(number);
        }
        self.flush_before_reading();
        self.needs_start = false;
        self.parts.clear();
        Ok(())
    }

    /// Whether the directory has no log files (`has_log` in `engine/src/host/startup/open.rs`).
    pub(crate) fn is_empty(&self) -> bool {
        matches!(self.meta, MetaFile::Missing) && self.files.is_empty()
    }

    /// The number of segment files according to `wal.meta`.
    pub(crate) fn file_count(&self) -> u32 {
        match self.meta {
            MetaFile::Counts(count) => count,
            MetaFile::Missing | MetaFile::Damaged => 0,
        }
    }

    /// Runs the production recovery over the images of the files.
    pub(crate) fn recover(&mut self) -> Result<Recovered, RecoveryError> {
        let count = self.file_count();
        let mut recovery = Recovery::new(&self.config, count);
        recovery.reach(&self.reach[0]);
        for number in 0..count {
            let zeros = vec![0; self.config.block_bytes];
            let block = self.files[number as usize].blocks.first().and_then(Option::as_deref);
            recovery.first_block(FileNumber(number), block.unwrap_or(&zeros));
        }
        while let Some(file) = recovery.next_file() {
            self.fill_image(file.0);
            recovery.segment(file, &self.image)?;
        }
        for (name, bytes) in &self.snapshots {
            recovery.snapshot(SnapshotFile { name: *name, bytes: bytes.len() as u64 });
        }
        recovery.finish()
    }

    /// Calls `visit` with the image of every file of a recovered log, oldest first.
    pub(crate) fn images(&mut self, recovered: &Recovered, mut visit: impl FnMut(FileNumber, &[u8])) {
        for file in recovered.replay_order() {
            self.fill_image(file.0);
            visit(file, &self.image);
        }
    }

    /// The bytes of a finished snapshot.
    pub(crate) fn snapshot(&self, name: SnapshotName) -> &[u8] {
        self.snapshots.get(&name).map_or(&[], Vec::as_slice)
    }

    fn fill_image(&mut self, number: u32) {
        // This crate is only lightly optimised, so `resize` would write the zeros one by one.
        self.image = vec![0; self.config.segment_bytes as usize];
        let blocks = self.image.chunks_exact_mut(self.config.block_bytes);
        for (target, block) in blocks.zip(&self.files[number as usize].blocks) {
            if let Some(block) = block {
                target.copy_from_slice(block);
            }
        }
    }

    /// The files as they are now. Operations in flight are not in the copy.
    pub(crate) fn copy(&self) -> Self {
        Self {
            id: self.id,
            files: self.files.clone(),
            meta: self.meta.clone(),
            reach: self.reach.clone(),
            snapshots: self.snapshots.clone(),
            removed_snapshots: self.removed_snapshots.clone(),
            ..Self::new(self.config.clone())
        }
    }

    /// Replaces the files by a [`Medium::copy`]. The ids of operations go on, so that no old completion matches a new one.
    pub(crate) fn put_back(&mut self, copy: Self) {
        *self = Self { next_operation: self.next_operation, ..copy };
    }

    /// Erases everything.
    pub(crate) fn wipe(&mut self) {
        self.files.clear();
        self.meta = MetaFile::Missing;
        self.reach = Default::default();
        self.snapshots.clear();
        self.parts.clear();
        self.pending.clear();
        self.late.clear();
        self.unflushed = late::Unflushed::default();
    }
}

fn injected(operation: &'static str, file: impl Into<FileName>) -> DiskError {
    let message = String::from("injected: input/output error");
    DiskError::Io { operation, file: file.into(), errno: 5, message }
}

/// Kinds of operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OperationKind {
    Write,
    Read,
    Create,
    /// A piece of a snapshot.
    SnapshotWrite,
    /// A snapshot gets its final name, or is removed.
    SnapshotChange,
    /// A piece of a finished snapshot.
    SnapshotRead,
}

impl OperationKind {
    /// Whether the operation is on a snapshot file rather than the log.
    pub(crate) fn is_of_snapshot(self) -> bool {
        matches!(self, Self::SnapshotWrite | Self::SnapshotChange | Self::SnapshotRead)
    }

    pub(crate) fn of(operation: &DiskOperation) -> Self {
        match operation {
            DiskOperation::Write { .. } => Self::Write,
            DiskOperation::Read { .. } => Self::Read,
            DiskOperation::CreateSegment { .. } => Self::Create,
            DiskOperation::ReadSnapshot { .. } => Self::SnapshotRead,
            DiskOperation::WriteSnapshot { .. } => Self::SnapshotWrite,
            DiskOperation::FinishSnapshot { .. } | DiskOperation::RemoveSnapshot { .. } => Self::SnapshotChange,
        }
    }
}
