//! The disk interface of the WAL: operations and their completions.
//!
//! The WAL submits operations and never waits; the host gives every completion back to
//! [`Wal::complete`](crate::Wal::complete), in any order. Invariant for implementors: a write is reported done only
//! when its bytes are durable (written and flushed, or one `O_DSYNC` write), a write that stays short is an error, and no
//! flush is retried. Implementations: `glommio` (production), `mem` (tests and the simulator).

use std::any::Any;
use std::fmt;
use std::rc::Rc;

use crate::buffer::Buffer;
use crate::snapshots::SnapshotName;

/// Identifies one operation. A WAL never reuses a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub u64);

/// Gives out the tickets of one WAL.
#[derive(Debug, Default)]
pub(crate) struct Tickets(u64);

impl Tickets {
    pub(crate) fn take(&mut self) -> Ticket {
        self.0 += 1;
        Ticket(self.0)
    }
}

/// A segment file: `0000.segment` is 0. Numbers are contiguous; files are recycled, and only the last is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileNumber(pub u32);

impl fmt::Display for FileNumber {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:04}.segment", self.0)
    }
}

/// One thing that a disk does before the first segment is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenStep {
    /// Lock this file, which waits until no earlier process has a write in flight to it.
    Lock(FileNumber),
    /// Flush this file.
    Flush(FileNumber),
    /// Flush the directory: names, sizes and `wal.meta` as they were found.
    FlushDirectory,
}

/// A file in a WAL's directory that an operation can refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FileName {
    /// A segment of the log.
    Segment(FileNumber),
    /// A finished snapshot.
    Snapshot(SnapshotName),
    /// A snapshot that is being written.
    Part(SnapshotName),
}

impl From<FileNumber> for FileName {
    fn from(file: FileNumber) -> Self {
        Self::Segment(file)
    }
}

impl fmt::Display for FileName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Segment(file) => file.fmt(formatter),
            Self::Snapshot(snapshot) => snapshot.fmt(formatter),
            Self::Part(snapshot) => write!(formatter, "{snapshot}{}", crate::snapshots::PART_SUFFIX),
        }
    }
}

/// One thing for the disk to do.
#[derive(Debug)]
pub enum DiskOperation {
    /// Write the first `length` bytes of `buffer`, then flush.
    Write {
        /// Comes back with the completion.
        ticket: Ticket,
        /// The segment file to write.
        file: FileNumber,
        /// First byte in the file, a multiple of the block size.
        offset: u64,
        /// The bytes; the WAL keeps reading them while they are written.
        buffer: Rc<Buffer>,
        /// A multiple of the block size; always `buffer`'s length after [`Buffer::trim`].
        length: usize,
    },
    /// Read whole blocks.
    Read {
        /// Comes back with the completion.
        ticket: Ticket,
        /// The segment file to read.
        file: FileNumber,
        /// First byte, a multiple of the block size.
        offset: u64,
        /// A multiple of the block size.
        length: usize,
    },
    /// Make a segment file: create it (or empty what an earlier attempt left), write zeros to its full size, flush it and
    /// its directory, and note the new number of files in `wal.meta`.
    ///
    /// A size of 0 removes the last file instead: write zeros to its first block, note the new number of files, and delete
    /// it. A WAL asks for that only after [`Wal::limit_files`](crate::Wal::limit_files).
    CreateSegment {
        /// Comes back with the completion.
        ticket: Ticket,
        /// Its number: the number of files before it.
        file: FileNumber,
        /// Its size.
        bytes: u64,
        /// Bytes that the log can accept without this file. The disk should finish before half of that is written.
        room: u64,
    },
    /// Write a piece of a part file. The piece at offset 0 creates the file or starts it over. The bytes need not be
    /// durable yet.
    WriteSnapshot {
        /// Comes back with the completion.
        ticket: Ticket,
        /// Which snapshot.
        snapshot: SnapshotName,
        /// First byte in the file, a multiple of the block size: the end of the pieces before.
        offset: u64,
        /// The bytes.
        buffer: Rc<Buffer>,
        /// `buffer`'s length, a multiple of the block size.
        length: usize,
    },
    /// Flush a part file, check that it has this size, give it its final name (in place of a file of that name) and flush
    /// the directory.
    FinishSnapshot {
        /// Comes back with the completion.
        ticket: Ticket,
        /// Which snapshot.
        snapshot: SnapshotName,
        /// Its size.
        bytes: u64,
    },
    /// Read whole blocks of a finished file.
    ReadSnapshot {
        /// Comes back with the completion.
        ticket: Ticket,
        /// Which snapshot.
        snapshot: SnapshotName,
        /// First byte, a multiple of the block size.
        offset: u64,
        /// A multiple of the block size.
        length: usize,
    },
    /// Remove a file and flush the directory. A missing file is not an error.
    RemoveSnapshot {
        /// Comes back with the completion.
        ticket: Ticket,
        /// Which snapshot.
        snapshot: SnapshotName,
        /// The part file instead of the finished one.
        part: bool,
    },
}

impl DiskOperation {
    /// The operation's ticket.
    #[must_use]
    pub fn ticket(&self) -> Ticket {
        match self {
            Self::Write { ticket, .. }
            | Self::Read { ticket, .. }
            | Self::CreateSegment { ticket, .. }
            | Self::WriteSnapshot { ticket, .. }
            | Self::FinishSnapshot { ticket, .. }
            | Self::ReadSnapshot { ticket, .. }
            | Self::RemoveSnapshot { ticket, .. } => *ticket,
        }
    }
}

/// The result of a successful operation.
#[derive(Debug)]
pub enum Done {
    /// The bytes are durable. A piece of a snapshot is only written, not flushed.
    Written,
    /// The bytes that were read.
    Read(Buffer),
    /// The segment file is there, durable, full of zeros.
    Created,
    /// The snapshot is durable under its final name.
    Finished,
    /// The file is removed, and the removal is durable.
    Removed,
}

/// Why an operation failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DiskError {
    /// No space (or quota) left.
    #[error("no space left on the device")]
    NoSpace,
    /// The process has reached its limit of open files. The error clears once a file is closed.
    #[error("no file descriptors left; raise the limit of open files (ulimit -n)")]
    NoDescriptors,
    /// Any other error.
    #[error("{operation} of {file} failed: {message}")]
    Io {
        /// The operation that failed.
        operation: &'static str,
        /// The affected file.
        file: FileName,
        /// The OS error number, or 0 if there is none.
        errno: i32,
        /// The OS error message.
        message: String,
    },
    /// Fewer bytes were written or read than asked.
    #[error("{operation} of {file} ended after {done} of {expected} bytes")]
    Short {
        /// The operation that failed.
        operation: &'static str,
        /// The affected file.
        file: FileName,
        /// Bytes that were transferred.
        done: u64,
        /// Bytes that were requested.
        expected: u64,
    },
}

/// The completion of an operation.
#[derive(Debug)]
pub struct DiskCompletion {
    /// Which operation.
    pub ticket: Ticket,
    /// How it ended.
    pub result: Result<Done, DiskError>,
}

/// A disk as the WAL sees it. It is `Any`, so that a host can get its own disk back from whatever holds it.
pub trait Disk: Any {
    /// Memory of at least `bytes` (a multiple of the block size), suitably aligned. Its content is undefined.
    fn allocate(&mut self, bytes: usize) -> Buffer;

    /// Starts an operation. Must not call back.
    fn submit(&mut self, operation: DiskOperation);

    /// Starts to replace the content of `wal.reach`, without a flush. Returns whether a completion follows.
    fn write_reach(&mut self, _ticket: Ticket, _note: Vec<u8>) -> bool {
        false
    }
}
