//! Recovery: turns the images of the segment files into the state from which a [`Wal`](crate::Wal) continues.
//!
//! It is a pure function, without I/O or clock. `FORMAT.md` has the decision table, and `tests/suite/recovery_*.rs` have a
//! test for each row.
//! Invariants: recovery never drops a batch that a later header calls durable (if such a batch is bad, the result
//! is [`RecoveryError::Corruption`]); a second recovery gives the same result; recovery writes nothing.
//! Damage in batches that neither a header nor `wal.reach` calls durable looks like a torn write (row 27).
//! Recovery does not repair a log from peers.

mod link;
mod old_formats;
mod recovered;
pub(crate) mod scan;

use std::collections::BTreeSet;
use std::fmt;

pub(crate) use recovered::RecoveredSegment;
pub(crate) use recovered::WriteCursor;
pub use recovered::{Recovered, RecoveredEntry, RecoveredGroup};
pub use scan::{Scan, StopReason};

use crate::config::{ValidConfig, WalIdentity};
use crate::disk::FileNumber;
use crate::format::batch::BatchHeader;
use crate::format::reach::{Reach, decode_remark};
use crate::snapshots::{SnapshotFile, SnapshotName};
use scan::SegmentScan;

/// A finding of recovery that is not an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
    /// The last batch is incomplete, and no header calls it durable. Writing goes on in a new segment.
    TornTail {
        /// Where the log ends.
        file: FileNumber,
        /// First byte after the last intact batch.
        offset: u64,
        /// The sequence that was expected there.
        sequence: u64,
        /// What was found there instead.
        reason: StopReason,
    },
    /// A whole segment that follows a torn tail; nothing in it was ever acknowledged. Its file is used again.
    LeftoverSegment {
        /// The file.
        file: FileNumber,
        /// Its segment.
        segment_id: u64,
    },
    /// One copy of a hard state is damaged, the other is intact.
    HardStateCopyDamaged {
        /// The file.
        file: FileNumber,
        /// Where the batch's records begin.
        offset: u64,
        /// The batch.
        sequence: u64,
    },
    /// A snapshot of a group cannot be loaded, but the log does not need it.
    SnapshotSkipped {
        /// The snapshot whose file is missing or has the wrong size.
        snapshot: SnapshotName,
    },
    /// The log has format version 1. Opening it changes that for good.
    OldFormat,
}

impl fmt::Display for Note {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TornTail { file, offset, sequence, reason } => {
                write!(formatter, "{file} at {offset}: the log ends before batch {sequence}: {reason}")
            }
            Self::LeftoverSegment { file, segment_id } => {
                write!(formatter, "{file}: segment {segment_id} follows a torn tail and is not part of the log")
            }
            Self::HardStateCopyDamaged { file, offset, sequence } => {
                write!(formatter, "{file} at {offset}: batch {sequence} holds a damaged copy of a hard state")
            }
            Self::SnapshotSkipped { snapshot } => {
                write!(formatter, "{snapshot} is missing or has another size; the log can do without it")
            }
            Self::OldFormat => formatter.write_str(
                "the log has format version 1. It is continued in version 3, which a binary of version 1 cannot read",
            ),
        }
    }
}

/// Entries of a group that are lost or unreadable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LostRange {
    /// The group.
    pub group: u32,
    /// The first index that is missing.
    pub first_index: u64,
    /// The last missing index, if a later entry was found.
    pub last_index: Option<u64>,
}

/// Damage in something that may have been acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDamage {
    /// The damaged file.
    pub file: FileNumber,
    /// First damaged byte, a block boundary.
    pub offset: u64,
    /// The batch that was expected there.
    pub sequence: u64,
    /// The highest batch that is known to have been durable.
    pub durable_sequence: u64,
    /// What was found there instead.
    pub reason: StopReason,
    /// What is lost, as far as it is known.
    pub lost: Vec<LostRange>,
}

impl fmt::Display for LogDamage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{} at byte {}: batch {} was durable (all up to {} were), but {}",
            self.file, self.offset, self.sequence, self.durable_sequence, self.reason
        )?;
        for lost in &self.lost {
            match lost.last_index {
                Some(last) => {
                    write!(formatter, "; group {} lost entries {} to {last}", lost.group, lost.first_index)?;
                }
                None => write!(formatter, "; group {} may have lost entries from {} on", lost.group, lost.first_index)?,
            }
        }
        Ok(())
    }
}

/// Why a WAL cannot be recovered. Nothing was changed on disk.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryError {
    /// Something that may have been acknowledged is damaged.
    #[error(
        "the write-ahead log is damaged: {0}. This copy lacks acknowledged entries, so this node must not vote \
         or acknowledge from it. Check the disk"
    )]
    Corruption(Box<LogDamage>),
    /// A group's log lacks entries that no snapshot covers.
    #[error(
        "the write-ahead log is damaged: the log of group {group} has entry {last_index} and then entry {index}, and its \
         snapshots cover only up to entry {covered}"
    )]
    Gap {
        /// The group.
        group: u32,
        /// The last entry before the gap, 0 if it is at the beginning.
        last_index: u64,
        /// The first entry after the gap.
        index: u64,
        /// The last index that the newest snapshot mark covers, 0 if there is none.
        covered: u64,
    },
    /// A group's log continues a snapshot whose file is not there.
    #[error(
        "{snapshot} {}, and without it the log of group {} has no beginning: if the file was moved, put it back",
        match found {
            Some(found) => format!("has {found} bytes instead of {expected}"),
            None => String::from("is missing"),
        },
        snapshot.group
    )]
    SnapshotMissing {
        /// The snapshot.
        snapshot: SnapshotName,
        /// The size recorded in its mark.
        expected: u64,
        /// The size of the file, if there is one.
        found: Option<u64>,
    },
    /// A segment file that `wal.meta` counts is not there.
    #[error("{file} is missing: {expected} segment files were made. If the file was moved, put it back")]
    MissingFile {
        /// The file.
        file: FileNumber,
        /// The number of files that `wal.meta` counts.
        expected: u32,
    },
    /// A segment file beyond those that `wal.meta` counts was written to.
    #[error(
        "{file} was written to, but wal.meta counts only {counted} segment files: wal.meta is an old copy. If you have the right one, put it back"
    )]
    Uncounted {
        /// The file.
        file: FileNumber,
        /// Files that are counted.
        counted: u32,
    },
    /// A segment file's size has changed since it was created.
    #[error("{file} has {found} bytes instead of {expected}: it was cut or extended by something else")]
    FileSize {
        /// The file.
        file: FileNumber,
        /// Configured size.
        expected: u64,
        /// Actual size.
        found: u64,
    },
    /// A segment file of another WAL.
    #[error("{file} belongs to another cluster, node or shard: it was copied here by mistake; put the right file back")]
    ForeignSegment {
        /// The file.
        file: FileNumber,
    },
    /// Two files claim to be the same segment.
    #[error("{file} and {other} both hold segment {segment_id}: one is a copy; put the right file back")]
    DuplicateSegment {
        /// One file.
        file: FileNumber,
        /// The other.
        other: FileNumber,
        /// The segment.
        segment_id: u64,
    },
    /// A batch of another format version.
    #[error(
        "{file} at byte {offset} has format version {version}, which does not match this program or wal.meta: \
         use the program that wrote it, and the latest wal.meta"
    )]
    Version {
        /// The file.
        file: FileNumber,
        /// Where.
        offset: u64,
        /// The version found.
        version: u16,
    },
    /// The directory was made with other values.
    #[error(
        "the directory was made with {field} = {found}, the configuration says {configured}: use the value it was made with"
    )]
    Geometry {
        /// Which setting.
        field: &'static str,
        /// In the directory.
        found: u64,
        /// In the configuration.
        configured: u64,
    },
    /// The directory belongs to another cluster, node or shard.
    #[error(
        "the directory is the WAL of {found}, not of {configured}: give the right directory, or an empty one for a new node"
    )]
    Identity {
        /// In the directory.
        found: Box<WalIdentity>,
        /// In the configuration.
        configured: Box<WalIdentity>,
    },
    /// Both copies in `wal.meta` are unreadable.
    #[error("wal.meta is damaged in both copies")]
    Meta,
    /// `wal.meta` was written by another version.
    #[error("wal.meta has version {version}, this program knows versions 1 and 2: use the program that wrote it")]
    MetaVersion {
        /// The version found.
        version: u16,
    },
    /// The directory holds segments but no `wal.meta`.
    #[error("there are segment files but no wal.meta: if it was moved, put it back")]
    MetaMissing,
}

/// Gathers the images of all segment files, then decides.
pub struct Recovery {
    config: ValidConfig,
    file_count: u32,
    scans: Vec<SegmentScan>,
    /// The files of which only the first block was read, ordered by the segment id in that block.
    unread: BTreeSet<(u64, FileNumber)>,
    snapshots: Vec<SnapshotFile>,
    reach: Reach,
    remark: Vec<u8>,
}

impl Recovery {
    /// Starts a recovery of `file_count` segment files (the number in `wal.meta`).
    #[must_use]
    pub fn new(config: &ValidConfig, file_count: u32) -> Self {
        Self {
            config: config.clone(),
            file_count,
            scans: Vec::new(),
            unread: BTreeSet::new(),
            snapshots: Vec::new(),
            reach: Reach::default(),
            remark: Vec::new(),
        }
    }

    /// Whether a file begins with a batch. A file beyond the count in `wal.meta` must not, because the count is raised
    /// before a new file is used.
    #[must_use]
    pub fn holds_batches(image: &[u8]) -> bool {
        BatchHeader::decode(image).is_ok()
    }

    /// Takes the whole image of one segment file; in any order, one at a time. The image can be dropped afterwards.
    ///
    /// # Errors
    /// The file has the wrong size, or belongs to another WAL or version.
    pub fn segment(&mut self, file: FileNumber, image: &[u8]) -> Result<(), RecoveryError> {
        let mut scan = self.begin_segment(file);
        scan.advance(image);
        self.end_segment(scan)
    }

    /// Takes the first block of a file. Once every file's first block was given, [`Recovery::next_file`] says which
    /// files must be read in full.
    pub fn first_block(&mut self, file: FileNumber, block: &[u8]) {
        self.unread.insert((scan::named_segment(&self.config, block).unwrap_or(u64::MAX), file));
    }

    /// The next file to read, newest first; `None` once the unread files are known to be free.
    pub fn next_file(&mut self) -> Option<FileNumber> {
        let (segment_id, _) = self.unread.last()?;
        if !link::is_whole_above(*segment_id, &self.scans, self.reach.sequence) {
            return self.unread.pop_last().map(|(_, file)| file);
        }
        for (_, file) in std::mem::take(&mut self.unread) {
            self.scanned(self.begin_segment(file).skip());
        }
        None
    }

    /// Starts an incremental scan of one segment file. Pass the bytes to [`Scan::advance`] as they are read.
    #[must_use]
    pub fn begin_segment(&self, file: FileNumber) -> Scan {
        Scan::new(&self.config, file)
    }

    /// Takes the scan of a whole file.
    ///
    /// # Errors
    /// As [`Recovery::segment`].
    pub fn end_segment(&mut self, scan: Scan) -> Result<(), RecoveryError> {
        let scan = scan.finish()?;
        self.scanned(scan);
        Ok(())
    }

    /// Takes note of a finished snapshot file; in any order.
    pub fn snapshot(&mut self, file: SnapshotFile) {
        self.snapshots.push(file);
    }

    /// Takes the content of `wal.reach`.
    pub fn reach(&mut self, file: &[u8]) {
        self.reach = Reach::decode(file, &self.config);
        self.remark = decode_remark(file, &self.config).to_vec();
    }

    pub(crate) fn scanned(&mut self, scan: SegmentScan) {
        match self.scans.binary_search_by_key(&scan.file, |known| known.file) {
            Ok(at) => self.scans[at] = scan,
            Err(at) => self.scans.insert(at, scan),
        }
    }

    /// Reconstructs the log from the scans.
    ///
    /// # Errors
    /// A missing file, damage in something that may have been acknowledged, or a group that lacks both its first
    /// entries and a snapshot of them.
    pub fn finish(self) -> Result<Recovered, RecoveryError> {
        let mut recovered = self.finish_for_rescue()?;
        recovered.groups.keys().try_for_each(|group| recovered.check_snapshots(*group))?;
        recovered.note_skipped_snapshots();
        Ok(recovered)
    }

    /// Like `finish`, but for salvaging data: a group that lacks the start of its log does not fail the others, and
    /// [`Recovered::check_snapshots`] detects it. No node may start from this result.
    pub(crate) fn finish_for_rescue(self) -> Result<Recovered, RecoveryError> {
        for number in 0..self.file_count {
            let file = FileNumber(number);
            if self.scans.get(number as usize).is_none_or(|scan| scan.file != file) {
                return Err(RecoveryError::MissingFile { file, expected: self.file_count });
            }
        }
        let scans: Vec<SegmentScan> = self.scans.into_iter().filter(|scan| scan.file.0 < self.file_count).collect();
        let mut recovered = link::link(&self.config, scans, self.file_count, self.reach.sequence)?;
        recovered.take_reach(self.reach);
        recovered.remark = self.remark;
        recovered.snapshots = self.snapshots;
        recovered.snapshots.sort_unstable();
        Ok(recovered)
    }
}
