//! The steps that a disk takes before a log is read.

use crate::disk::FileNumber;

/// One thing to do before the first segment is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenStep {
    /// Lock this file, which waits until no earlier process has a write in flight to it.
    Lock(FileNumber),
    /// Flush this file.
    Flush(FileNumber),
    /// Flush the folder: names, sizes and `wal.meta` as they were found.
    FlushFolder,
}
