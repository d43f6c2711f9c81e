//! Snapshots as the WAL knows them: files beside the segments, and marks in the log that say which are durable.
//!
//! ```text
//!   pieces --> part file --finish--> finished file --mark--> the mark is durable: older entries may be reclaimed
//!     (files)               (disk)                 (marks)                         and older files removed
//! ```
//!
//! The format is in `FORMAT.md`.
//! Invariants: a mark is appended only for a finished file (the host's duty); a failed file operation affects only its
//! snapshot and never poisons the log. The WAL does not interpret snapshots.

pub(crate) mod files;
mod marks;
mod operations;

use std::fmt;

use crate::format::record::SnapshotMark;

/// The longest piece of a snapshot file.
pub const PIECE_BYTES_MAX: usize = 4 << 20;
/// Operations on snapshot files that may be in flight at once.
pub const OPERATIONS_MAX: usize = 16;

/// Snapshots that may be written at once. For a backup, each of up to 16,384 groups writes one, and some more arrive
/// from other nodes.
pub const PARTS_MAX: usize = 16_384 + 64;
/// The suffix of a finished file.
pub(crate) const SUFFIX: &str = ".snapshot";
/// Appended to the final name while the file is being written.
pub(crate) const PART_SUFFIX: &str = ".part";

/// Identifies a snapshot by its group and last entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SnapshotName {
    /// The group.
    pub group: u32,
    /// The last entry it covers.
    pub index: u64,
}

impl SnapshotName {
    /// Reads the name of a finished file.
    #[must_use]
    pub fn parse(file_name: &str) -> Option<Self> {
        let (group, index) = file_name.strip_suffix(SUFFIX)?.split_once('-')?;
        let name = Self { group: u32::from_str_radix(group, 16).ok()?, index: u64::from_str_radix(index, 16).ok()? };
        (name.to_string() == file_name).then_some(name)
    }
}

impl fmt::Display for SnapshotName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:08x}-{:016x}{SUFFIX}", self.group, self.index)
    }
}

/// A finished file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SnapshotFile {
    /// Its group and last entry.
    pub name: SnapshotName,
    /// Its size.
    pub bytes: u64,
}

/// The number of marks kept per group.
pub(crate) const MARKS_MAX: usize = 2;

/// Adds a mark to its group's marks, replacing those at or above its index.
pub(crate) fn note_mark(marks: &mut Vec<SnapshotMark>, mark: SnapshotMark) {
    marks.retain(|known| known.index < mark.index && !mark.replaces_log);
    marks.push(mark);
    if marks.len() > MARKS_MAX {
        marks.remove(0);
    }
    assert!(marks.is_sorted_by(|older, newer| older.index < newer.index));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_as_they_are_written_and_nothing_else_is() {
        let name = SnapshotName { group: 42, index: 8000 };
        assert_eq!(name.to_string(), "0000002a-0000000000001f40.snapshot");
        assert_eq!(SnapshotName::parse("0000002a-0000000000001f40.snapshot"), Some(name));
        for other in [
            "",
            ".snapshot",
            "0000.segment",
            "2a-1f40.snapshot",
            "0000002A-0000000000001f40.snapshot",
            "+000002a-0000000000001f40.snapshot",
            "0000002a-0000000000001f40.snapshot.part",
            "0000002a-0000000000001f40",
        ] {
            assert_eq!(SnapshotName::parse(other), None, "{other}");
        }
    }
}
