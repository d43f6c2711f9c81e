//! The archive: a full copy of every committed entry from index 1, including those that the replicas have compacted.
//!
//! ```text
//!   archive   1 ............................................ last committed
//!   a log                        base | base + 1 ........................... last
//!                (only in a snapshot) | (compared entry by entry)
//! ```
//!
//! Invariants: an entry is added when the first replica commits it, and never changes. The base of every log is an
//! archived entry. Up to its base, a log is taken to equal the archive.
//! The length of a run bounds the archive's size. It decides nothing; `committed` fills it.

use ringraft_engine::ports::views::GroupView;
use ringraft_raft::{EntryId, Index, Term};
use ringraft_wal::record;

use super::{Checked, ReplicaKey, Violation};

/// One committed entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Archived {
    pub(crate) term: Term,
    /// The term in which the entry was committed: the term of the first replica to see the commit, which is the leader.
    pub(crate) committed_in: Term,
    /// The record as stored in the logs, without padding.
    record: Box<[u8]>,
}

impl Archived {
    /// Creates the entry from a complete record.
    pub(crate) fn new(committed_in: Term, bytes: &[u8]) -> Self {
        let header = record::header(bytes);
        Self { term: header.term, committed_in, record: bytes[..header.length as usize].into() }
    }

    /// The record as stored in the logs, without padding.
    pub(crate) fn record(&self) -> &[u8] {
        &self.record
    }

    /// The requests in the entry. A configuration entry has none.
    pub(crate) fn payload(&self) -> &[u8] {
        record::requests(&self.record)
    }

    /// Whether a record, with or without padding, equals this entry byte for byte.
    pub(crate) fn is(&self, bytes: &[u8]) -> bool {
        bytes.get(..self.record.len()) == Some(&*self.record)
    }
}

/// The committed entries of every group.
#[derive(Debug)]
pub(crate) struct Archive {
    groups: Vec<Vec<Archived>>,
}

impl Archive {
    pub(crate) fn new(groups: usize) -> Self {
        Self { groups: vec![Vec::new(); groups] }
    }

    /// The entries of a group, from index 1.
    pub(crate) fn entries(&self, group: u32) -> &[Archived] {
        &self.groups[group as usize]
    }

    /// The entry at an index.
    pub(crate) fn get(&self, group: u32, index: Index) -> Option<&Archived> {
        self.entries(group).get((index as usize).checked_sub(1)?)
    }

    /// The term at an index. Index 0 has term 0.
    pub(crate) fn term_at(&self, group: u32, index: Index) -> Option<Term> {
        if index == 0 { Some(0) } else { self.get(group, index).map(|entry| entry.term) }
    }

    /// The last committed index of a group.
    pub(crate) fn last_index(&self, group: u32) -> Index {
        self.entries(group).len() as Index
    }

    /// The number of entries in all groups.
    pub(crate) fn count(&self) -> u64 {
        self.groups.iter().map(|entries| entries.len() as u64).sum()
    }

    /// Appends the next entry of a group.
    pub(crate) fn push(&mut self, group: u32, entry: Archived) {
        self.groups[group as usize].push(entry);
    }

    /// Index and term of each entry above `base` that was committed in a term before `term`.
    pub(crate) fn committed_before(&self, group: u32, term: Term, base: Index) -> impl Iterator<Item = EntryId> {
        let entries = (1..).zip(self.entries(group)).skip(base as usize);
        entries
            .filter(move |(_, entry)| entry.committed_in < term)
            .map(|(index, entry)| EntryId { term: entry.term, index })
    }

    /// Checks that a log's base is a committed entry: only committed entries may be compacted.
    pub(crate) fn covers_base(&self, replica: ReplicaKey, view: &GroupView) -> Checked {
        let (base, last) = (view.base, self.last_index(replica.group));
        match self.term_at(replica.group, base.index) {
            Some(term) if term == base.term => Ok(()),
            found => {
                let seen = format!(
                    "the log of {replica} begins behind {base}; committed is up to {last}, there in term {found:?}"
                );
                Err(Violation::new("a snapshot holds only what is committed", seen))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::testing::{archive, entry_record, view};

    #[test]
    fn an_archived_entry_is_its_record_to_the_last_byte() {
        let bytes = entry_record(2, 7, b"abc");
        let archived = Archived::new(3, &bytes);
        assert_eq!((archived.term, archived.committed_in, archived.payload()), (2, 3, &b"abc"[..]));
        assert!(archived.is(&bytes), "padding is not part of the record");
        assert!(!archived.is(&bytes[..bytes.len() - 8]));
        assert!(!archived.is(&entry_record(2, 7, b"abd")));
        assert!(!archived.is(&entry_record(1, 7, b"abc")));
    }

    #[test]
    fn terms_begin_at_zero_and_end_at_the_last_commit() {
        let archive = archive(&[1, 1, 3]);
        let terms: Vec<_> = (0..5).map(|index| archive.term_at(0, index)).collect();
        assert_eq!(terms, [Some(0), Some(1), Some(1), Some(3), None]);
        assert_eq!((archive.last_index(0), archive.count()), (3, 3));
        let before: Vec<_> = archive.committed_before(0, 3, 1).collect();
        assert_eq!(before, [EntryId { term: 1, index: 2 }], "above the base, committed before term 3");
    }

    #[test]
    fn a_base_is_a_committed_entry() {
        let (archive, replica) = (archive(&[1, 1, 3]), ReplicaKey { node: 0, group: 0 });
        let covers = |term, index| archive.covers_base(replica, &view(EntryId { term, index }, 3, 3)).is_ok();
        assert!(covers(0, 0) && covers(1, 2) && covers(3, 3));
        assert!(!covers(2, 2), "another entry was committed there");
        assert!(!covers(3, 4), "nothing was committed there");
    }
}
