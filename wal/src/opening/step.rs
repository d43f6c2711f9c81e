//! The steps that a disk takes before a log is read.

use crate::disk::FileNumber;

/// One thing to do before the first segment is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenStep {
    /// Wait until no write of an earlier process is on its way to this file: get its lock.
    Lock(FileNumber),
    /// Flush what stands in this file.
    Flush(FileNumber),
    /// Flush the folder: names, sizes and `wal.meta` as they were found.
    FlushFolder,
}
