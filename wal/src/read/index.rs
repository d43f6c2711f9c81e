//! The in-memory index of each group: the locations of its live entries, and its latest other records.
//!
//! Invariant: the entries of a group are contiguous from `first`. It holds no bytes and no terms.

use hashbrown::HashMap;

use super::locations::{Location, Locations};
use crate::format::record::{Beginning, HardState, SnapshotMark};

/// The index of every group, by group id.
pub(crate) type Groups = HashMap<u32, GroupIndex, foldhash::fast::FixedState>;

/// The live entries, the latest hard state and beginning and the newest snapshot marks of one group.
#[derive(Debug)]
pub(crate) struct GroupIndex {
    /// Index of the first location, or of the next entry if there is none.
    pub(crate) first: u64,
    pub(crate) locations: Locations,
    pub(crate) hard_state: Option<HardState>,
    /// Oldest first.
    pub(crate) marks: Vec<SnapshotMark>,
    pub(crate) beginning: Option<Beginning>,
    /// Batch of the newest mark or beginning.
    pub(crate) mark_sequence: u64,
    /// The sequence of the batch that holds this group's latest summary, and the summary's position in it.
    pub(crate) summary: (u64, u32),
}

impl Default for GroupIndex {
    fn default() -> Self {
        let (locations, marks) = (Locations::default(), Vec::new());
        Self { first: 1, locations, hard_state: None, marks, beginning: None, mark_sequence: 0, summary: (0, 0) }
    }
}

impl GroupIndex {
    /// Asserts that the log has no gap after the newest mark and reaches at least that mark's index. Called whenever
    /// entries or marks change.
    pub(crate) fn check(&self) {
        let (first, covered, next) = (self.first, self.covered(), self.next());
        assert!(
            first > 0 && first - 1 <= covered && covered < next,
            "a log from {first} to before {next} and a mark at {covered}"
        );
    }

    /// The index after the last entry.
    pub(crate) fn next(&self) -> u64 {
        self.first + self.locations.len() as u64
    }

    /// The last entry that the newest snapshot mark covers, 0 if there is none.
    pub(crate) fn covered(&self) -> u64 {
        self.marks.last().map_or(0, |mark| mark.index)
    }

    pub(crate) fn get(&self, index: u64) -> Option<&Location> {
        self.locations.get(usize::try_from(index.checked_sub(self.first)?).ok()?)
    }

    pub(crate) fn range(&self) -> Option<(u64, u64)> {
        if self.locations.is_empty() { None } else { Some((self.first, self.next() - 1)) }
    }
}
