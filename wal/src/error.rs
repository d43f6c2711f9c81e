//! What can go wrong with a WAL call.

use crate::disk::DiskError;
use crate::format::record::RecordError;
use crate::snapshots::SnapshotName;

/// Why a WAL call failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WalError {
    /// No segment is left to write to and the disk (or `segments_max`) allows no new one. Reads still work. Appends
    /// succeed again once space is reclaimed or freed.
    #[error("the write-ahead log is full: no free segment and no space for another")]
    Full,
    /// More bytes wait for a flush than `backlog_bytes_max`.
    #[error("more than {bytes_max} bytes wait for a flush")]
    Backlog {
        /// The bound.
        bytes_max: usize,
    },
    /// A write or flush failed. Records not yet reported durable may or may not be on disk. The process must exit; the
    /// next one recovers from the disk.
    #[error(
        "a write or flush of the write-ahead log failed ({cause}); the outcome of what was not acknowledged is unknown"
    )]
    Poisoned {
        /// The first error.
        cause: DiskError,
    },
    /// A record is longer than `record_bytes_max`.
    #[error("a record of {bytes} bytes is longer than record_bytes_max = {bytes_max}")]
    RecordTooLarge {
        /// Its length.
        bytes: usize,
        /// The bound.
        bytes_max: usize,
    },
    /// An entry does not follow the last one of its group.
    #[error("entry {index} of group {group} does not follow its log, the next one is {next}")]
    Gap {
        /// The group.
        group: u32,
        /// The entry.
        index: u64,
        /// The next index of the group's log.
        next: u64,
    },
    /// An entry is in a snapshot already: it is committed, and cannot be written again.
    #[error("entry {index} of group {group} is in its snapshot, which covers all up to {covered}")]
    Covered {
        /// The group.
        group: u32,
        /// The entry.
        index: u64,
        /// The last index that the newest mark covers.
        covered: u64,
    },
    /// A snapshot mark does not match its group's log.
    #[error(
        "a snapshot of group {group} up to entry {index} does not fit its log, which holds entries {first} to {last} \
         and whose newest snapshot covers all up to {covered}"
    )]
    SnapshotMark {
        /// The group.
        group: u32,
        /// The last entry the snapshot covers.
        index: u64,
        /// The first index of the log.
        first: u64,
        /// The last index of the log, `first - 1` if it holds none.
        last: u64,
        /// The last index that the newest mark covers, 0 if there is none.
        covered: u64,
    },
    /// The entries to reclaim are not all covered by a snapshot.
    #[error(
        "entries of group {group} below {before_index} cannot be reclaimed: its snapshots cover only up to {covered}"
    )]
    NotCovered {
        /// The group.
        group: u32,
        /// The caller wanted to reclaim the entries below this index.
        before_index: u64,
        /// The last index that the newest mark covers, 0 if there is none.
        covered: u64,
    },
    /// The given bytes are not a valid record.
    #[error("not a record: {0}")]
    Record(#[from] RecordError),
    /// An entry to read is not in the log.
    #[error("entry {index} of group {group} is not in the log")]
    Missing {
        /// The group.
        group: u32,
        /// The entry.
        index: u64,
    },
    /// An entry to read from disk is not there yet; its bytes are in the cache.
    #[error("entry {index} of group {group} is not flushed yet")]
    NotFlushed {
        /// The group.
        group: u32,
        /// The entry.
        index: u64,
    },
}

impl WalError {
    /// Whether the same call may succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Full | Self::Backlog { .. } | Self::NotFlushed { .. })
    }
}

/// Why entries could not be read back.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The disk failed.
    #[error("{0}")]
    Disk(#[from] DiskError),
    /// The bytes read differ from the bytes written.
    #[error("entry {index} of group {group} in {file} at byte {offset} is damaged: {error}")]
    Damaged {
        /// The group.
        group: u32,
        /// The entry.
        index: u64,
        /// The segment file.
        file: crate::disk::FileNumber,
        /// Where its record begins.
        offset: u64,
        /// What is wrong with it.
        error: RecordError,
    },
}

/// Why an operation on a snapshot file was not started. None of these errors affects the log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// Another operation on this snapshot, or too many in total, are in flight. Retry after one completes.
    #[error("{snapshot}: another operation on it is under way, or too many on other snapshots")]
    Busy {
        /// The snapshot.
        snapshot: SnapshotName,
    },
    /// The piece is empty, too long, or not of whole blocks.
    #[error("{snapshot}: a piece of {bytes} bytes at byte {offset} is not 1 to {bytes_max} bytes in whole blocks")]
    Piece {
        /// The snapshot.
        snapshot: SnapshotName,
        /// Where it begins.
        offset: u64,
        /// Its length.
        bytes: usize,
        /// The maximum length.
        bytes_max: usize,
    },
    /// The piece does not follow the ones before, or the file to be finished is not being written.
    #[error("{snapshot}: the next piece begins at byte {expected}, not at {offset}")]
    Order {
        /// The snapshot.
        snapshot: SnapshotName,
        /// Where it begins.
        offset: u64,
        /// Where the pieces so far end.
        expected: u64,
    },
    /// An earlier operation on this snapshot failed. Remove the file, or start again at byte 0.
    #[error("{snapshot}: an earlier operation on it failed")]
    Failed {
        /// The snapshot.
        snapshot: SnapshotName,
    },
    /// A mark refers to the file, or the mark that replaces it is not durable yet.
    #[error("{snapshot}: the log still needs it")]
    Needed {
        /// The snapshot.
        snapshot: SnapshotName,
    },
    /// The write-ahead log is poisoned; the process must end.
    #[error("the write-ahead log failed")]
    Poisoned,
}

impl SnapshotError {
    /// Whether the same call may succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Busy { .. })
    }
}
