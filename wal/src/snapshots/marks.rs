//! Snapshot marks and beginnings. A mark records that a snapshot is durable and covers everything up to an entry. A
//! beginning records that a group's log starts over.
//!
//! Invariants: a mark covers only entries that the log holds or an earlier mark covers, unless it replaces the log;
//! only a group's newest two marks count, both here and in recovery. Marks and beginnings may use the last reserved
//! blocks, because they are needed to free up space.
//! This module does not access snapshot files.

use super::note_mark;
use crate::disk::Disk;
use crate::error::WalError;
use crate::format::record::{BEGINNING_BYTES, Beginning, SNAPSHOT_MARK_BYTES, SnapshotMark};
use crate::wal::{Appended, Wal};
use crate::write::append::SpaceNeeded;
use crate::write::open_batch::Purpose;

impl Wal {
    /// Appends a mark: the finished file of `group` and `mark.index` is durable. With [`SnapshotMark::replaces_log`]
    /// the group's entries are dropped at once, and the next one must be `mark.index + 1`. Earlier entries may still be
    /// reported durable. Before reclaiming entries or removing files because of a mark, wait until
    /// [`Durable::snapshot`](crate::Durable::snapshot) reports it durable.
    ///
    /// # Errors
    /// It covers entries that the log does not hold, or less than was reclaimed; full, or poisoned.
    pub fn append_snapshot_mark(
        &mut self,
        group: u32,
        mark: SnapshotMark,
        disk: &mut dyn Disk,
    ) -> Result<Appended, WalError> {
        self.check_poison()?;
        self.check_mark(group, &mark)?;
        let bytes = SNAPSHOT_MARK_BYTES;
        self.make_space(SpaceNeeded { bytes, hard_states: 0, purpose: Purpose::SnapshotMark }, disk)?;
        let open = self.open.as_mut().expect("space was made");
        open.push_snapshot_mark(group, &mark, false);
        let sequence = open.placement.sequence;
        let durable = self.note_record(group);
        durable.snapshot = Some(mark.index);
        if mark.replaces_log {
            durable.entry = None;
            self.void_log(group, mark.index + 1);
        }
        let known = self.groups.entry(group).or_default();
        self.snapshot_files.damaged.retain(|name| (name.group, name.index) != (group, mark.index));
        note_mark(&mut known.marks, mark);
        known.check();
        known.mark_sequence = sequence;
        self.stats.record_bytes += bytes as u64;
        Ok(Appended { sequence, length: bytes as u32 })
    }

    /// Records that the disk lost the end of a group's log, which may have been acknowledged up to `(term, index)`. The
    /// log is unchanged; [`Wal::beginning`] and recovery report that entry from now on.
    ///
    /// # Errors
    /// Full, or poisoned.
    pub fn note_loss(&mut self, group: u32, term: u64, index: u64, disk: &mut dyn Disk) -> Result<Appended, WalError> {
        let first = Beginning { held: true, term, index, is_first: true };
        let beginning = self.beginning(group).map_or(first, |known| Beginning { term, index, ..known });
        let accepted = self.push_beginning(group, beginning, true, disk)?; // flagged as carried, so it voids nothing
        self.note_record(group); // so that the group gets a `Durable` for this batch
        Ok(accepted)
    }

    /// Appends a beginning: the group's entries and marks are void at once, and the next entry is 1 or a mark that
    /// replaces the log. Earlier records may still be reported durable. The group's snapshot files may be removed once
    /// the beginning is durable.
    ///
    /// # Errors
    /// Full, or poisoned.
    pub fn append_beginning(
        &mut self,
        group: u32,
        beginning: Beginning,
        disk: &mut dyn Disk,
    ) -> Result<Appended, WalError> {
        let accepted = self.push_beginning(group, beginning, false, disk)?;
        let durable = self.note_record(group);
        durable.entry = None;
        durable.snapshot = None;
        self.void_log(group, 1);
        let known = self.groups.entry(group).or_default();
        known.marks.clear();
        known.check();
        Ok(accepted)
    }

    fn push_beginning(
        &mut self,
        group: u32,
        beginning: Beginning,
        carried: bool,
        disk: &mut dyn Disk,
    ) -> Result<Appended, WalError> {
        self.check_poison()?;
        let bytes = BEGINNING_BYTES;
        self.make_space(SpaceNeeded { bytes, hard_states: 0, purpose: Purpose::SnapshotMark }, disk)?;
        let open = self.open.as_mut().expect("space was made");
        open.push_beginning(group, &beginning, carried);
        let sequence = open.placement.sequence;
        let known = self.groups.entry(group).or_default();
        known.beginning = Some(beginning);
        known.mark_sequence = sequence;
        self.stats.record_bytes += bytes as u64;
        Ok(Appended { sequence, length: bytes as u32 })
    }

    fn check_mark(&mut self, group: u32, mark: &SnapshotMark) -> Result<(), WalError> {
        let known = self.groups.entry(group).or_default();
        let (first, last, covered) = (known.first, known.next() - 1, known.covered());
        let fits = if mark.replaces_log {
            mark.index > covered && mark.index < u64::MAX
        } else {
            mark.index > 0 && mark.index >= first - 1 && mark.index <= last
        };
        if fits { Ok(()) } else { Err(WalError::SnapshotMark { group, index: mark.index, first, last, covered }) }
    }

    /// Drops all entries of a group; `next` is the next index.
    fn void_log(&mut self, group: u32, next: u64) {
        let newest = self.segments.newest_id();
        let known = self.groups.entry(group).or_default();
        known.locations.forget(usize::MAX, |location, run| {
            self.segments.remove_live(location.segment_id(newest), run);
        });
        assert!(known.locations.is_empty(), "the first index moves, but entries remain");
        known.first = next;
        self.segments.release_dead();
    }
}
