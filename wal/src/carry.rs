//! Carries the groups of a recovered log into a new one. A node does that when it changes its number of shards.
//!
//! ```text
//!   per group     beginning, hard state, the oldest mark that the log continues (as one that replaces the log)
//!   all groups    the entries after that mark, in the order of the old log
//!   per group     the newer marks
//! ```
//! Invariant: a replica starts from the new log as it would from the old one, with the same term, vote, floor,
//! snapshots and entries after them. The *floor* is the entry up to which earlier logs of the replica may have been
//! acknowledged.

use crate::disk::Disk;
use crate::error::WalError;
use crate::format::record::{Beginning, HardState, SnapshotMark};
use crate::recovery::{Recovered, RecoveredGroup};
use crate::rules::{self, ReplicaState};
use crate::wal::{RecordPlace, Wal};

/// The beginning of a group whose old log was damaged: it may have acknowledged any entry, and voted in any term.
pub const LOST: Beginning = Beginning { held: false, term: u64::MAX, index: u64::MAX, is_first: false };

/// One record for the new log. All but an entry name their group.
#[derive(Clone, Copy, Debug)]
pub enum Carried {
    /// Whether the replica is held, and its floor.
    Beginning(u32, Beginning),
    /// Term and vote.
    HardState(u32, HardState),
    /// A snapshot, whose file the new directory needs too.
    Mark(u32, SnapshotMark),
    /// An entry, with the position of its record in the old log.
    Entry(RecordPlace),
}

/// The mark at which the new log begins; `None` if it begins with the first entry.
fn base(found: &RecoveredGroup) -> Option<&SnapshotMark> {
    if found.first_index() > 1 { found.continued_marks().last() } else { None }
}

impl Recovered {
    /// The records of the `wanted` groups, in the order in which a new log takes them.
    #[must_use]
    pub fn carried(&self, wanted: impl Fn(u32) -> bool) -> Vec<Carried> {
        let mut records = Vec::new();
        let mut locations = Vec::new();
        let mut newer_marks = Vec::new();
        for (&group, found) in self.groups.iter().filter(|(group, _)| wanted(**group)) {
            records.extend(rules::carried_state(found.beginning, found.hard_state).map(|state| match state {
                ReplicaState::Beginning(beginning) => Carried::Beginning(group, beginning),
                ReplicaState::HardState(hard_state) => Carried::HardState(group, hard_state),
            }));
            records.extend(base(found).map(|mark| Carried::Mark(group, SnapshotMark { replaces_log: true, ..*mark })));
            let covered = base(found).map_or(0, |mark| mark.index);
            let is_carried = |index| rules::is_entry_carried(index, covered, found.first_uncommitted_index());
            locations.extend(found.entries.iter().filter(|entry| is_carried(entry.index)).map(|entry| entry.location));
            let newer = found.marks.iter().filter(|mark| mark.index > covered);
            newer_marks.extend(newer.map(|mark| Carried::Mark(group, SnapshotMark { replaces_log: false, ..*mark })));
        }
        let newest = self.segments.last().map_or(0, |segment| segment.id);
        locations.sort_unstable_by_key(|location| (location.segment_id(newest), location.offset()));
        records.extend(locations.iter().map(|location| {
            let segment = &self.segments[self.segments.partition_point(|older| older.id < location.segment_id(newest))];
            Carried::Entry(RecordPlace { file: segment.file, offset: location.offset(), bytes: location.padded() })
        }));
        records.append(&mut newer_marks);
        records
    }
}

impl Wal {
    /// Appends a record of another log. For an entry, `bytes` is its record as read from the old log.
    ///
    /// # Errors
    /// As the other appends. After a retryable one, the caller lets the disk work and tries again, unless the log is
    /// full and [`Wal::has_filled_all_files`].
    pub fn append_carried(&mut self, record: Carried, bytes: &[u8], disk: &mut dyn Disk) -> Result<(), WalError> {
        let appended = match record {
            Carried::Beginning(group, beginning) => self.append_beginning(group, beginning, disk),
            Carried::HardState(group, state) => {
                self.append_hard_state(group, state.current_term, state.voted_for, disk)
            }
            Carried::Mark(group, mark) => self.append_snapshot_mark(group, mark, disk),
            Carried::Entry(_) => self.append_record(bytes, disk),
        };
        if appended.is_err() && self.config.is_hurried() && self.backlog_bytes() == 0 {
            self.limit_files(u32::MAX, self.segments.file_count() + 1);
            self.make_segments(disk);
        }
        appended.map(drop)
    }

    /// Whether a log that is being carried over has filled `segments_max` files. No waiting gives it more space then.
    #[must_use]
    pub fn has_filled_all_files(&self) -> bool {
        self.segments.log().len() >= self.config.segments_max as usize
    }
}
