//! Submits the host's operations on snapshot files to the disk. [`Wal::complete`] returns their results.
//!
//! Invariant: a file that a mark still needs is neither removed nor replaced, unless it is damaged. A failed operation is not retried and
//! does not poison the WAL.

use std::rc::Rc;

use super::files::FileOperation;
use super::{PIECE_BYTES_MAX, SnapshotName};
use crate::disk::{Disk, DiskOperation, Ticket};
use crate::error::SnapshotError;
use crate::format::record::SnapshotMark;
use crate::rules;
use crate::wal::Wal;

impl Wal {
    /// Writes a piece of a snapshot to its part file. The piece at offset 0 starts the file over; the others follow in
    /// order, one at a time. [`Wal::complete`] returns the result, as for all snapshot operations.
    ///
    /// # Errors
    /// The piece is out of order or not whole blocks, a mark names the finished file, too many operations are in
    /// flight, an earlier one failed, or the WAL is poisoned. Nothing is submitted in these cases.
    pub fn write_snapshot(
        &mut self,
        snapshot: SnapshotName,
        offset: u64,
        bytes: &[u8],
        disk: &mut dyn Disk,
    ) -> Result<Ticket, SnapshotError> {
        self.check_snapshot_piece(snapshot, offset, bytes.len())?;
        self.snapshot_files.admit(snapshot, FileOperation::Write)?;
        self.check_unmarked(snapshot)?;
        self.snapshot_files.extend(snapshot, offset, bytes.len())?;
        let length = bytes.len();
        let mut buffer = disk.allocate(length);
        buffer.bytes_mut()[..length].copy_from_slice(bytes);
        buffer.trim(length);
        let ticket = self.snapshot_files.begin(&mut self.tickets, snapshot, FileOperation::Write);
        disk.submit(DiskOperation::WriteSnapshot { ticket, snapshot, offset, buffer: Rc::new(buffer), length });
        Ok(ticket)
    }

    /// Makes a snapshot whose pieces are all written durable under its final name.
    ///
    /// # Errors
    /// No piece was written, a piece failed, a mark names the finished file, too many operations are in flight, or the
    /// WAL is poisoned.
    pub fn finish_snapshot(&mut self, snapshot: SnapshotName, disk: &mut dyn Disk) -> Result<Ticket, SnapshotError> {
        self.check_poison().map_err(|_| SnapshotError::Poisoned)?;
        self.snapshot_files.admit(snapshot, FileOperation::Finish)?;
        self.check_unmarked(snapshot)?;
        let bytes = self.snapshot_files.written(snapshot)?;
        let ticket = self.snapshot_files.begin(&mut self.tickets, snapshot, FileOperation::Finish);
        disk.submit(DiskOperation::FinishSnapshot { ticket, snapshot, bytes });
        Ok(ticket)
    }

    /// Reads whole blocks of a finished snapshot; a short read is an error.
    ///
    /// # Errors
    /// The range is not whole blocks, too many operations are in flight, or the WAL is poisoned.
    pub fn read_snapshot(
        &mut self,
        snapshot: SnapshotName,
        offset: u64,
        length: usize,
        disk: &mut dyn Disk,
    ) -> Result<Ticket, SnapshotError> {
        self.check_snapshot_piece(snapshot, offset, length)?;
        self.snapshot_files.admit(snapshot, FileOperation::Read)?;
        let ticket = self.snapshot_files.begin(&mut self.tickets, snapshot, FileOperation::Read);
        disk.submit(DiskOperation::ReadSnapshot { ticket, snapshot, offset, length });
        Ok(ticket)
    }

    /// Removes a snapshot's finished file, or its part file.
    ///
    /// # Errors
    /// The log still needs the finished file, too many operations are in flight, or the WAL is poisoned.
    pub fn remove_snapshot(
        &mut self,
        snapshot: SnapshotName,
        part: bool,
        disk: &mut dyn Disk,
    ) -> Result<Ticket, SnapshotError> {
        self.check_poison().map_err(|_| SnapshotError::Poisoned)?;
        self.snapshot_files.admit(snapshot, FileOperation::Remove { part })?;
        if !part && self.needs_snapshot(snapshot) {
            return Err(SnapshotError::Needed { snapshot });
        }
        let ticket = self.snapshot_files.begin(&mut self.tickets, snapshot, FileOperation::Remove { part });
        disk.submit(DiskOperation::RemoveSnapshot { ticket, snapshot, part });
        Ok(ticket)
    }

    /// The snapshot marks of a group that leave no gap before the log's first entry, oldest first. The file of any
    /// other mark is of no use.
    #[must_use]
    pub fn continued_marks(&self, group: u32) -> &[SnapshotMark] {
        let Some(known) = self.groups.get(&group) else { return &[] };
        &known.marks[known.marks.partition_point(|mark| mark.index + 1 < known.first)..]
    }

    /// Whether the snapshot's file must stay: one of the group's `continued_marks` names it, or a crash could still
    /// lose the newest mark and bring an older mark back.
    fn needs_snapshot(&self, snapshot: SnapshotName) -> bool {
        let group = snapshot.group;
        rules::snapshot_is_needed(snapshot.index, self.continued_marks(group), self.marks_are_durable(group))
    }

    /// Whether a crash would leave the group's [`Wal::snapshot_marks`] as they are now.
    #[must_use]
    pub fn marks_are_durable(&self, group: u32) -> bool {
        self.groups.get(&group).is_none_or(|known| known.mark_sequence <= self.durable_sequence)
    }

    /// Records that a marked file is damaged. It may be written again, and its next mark replaces the old one.
    pub fn note_damaged_snapshot(&mut self, snapshot: SnapshotName) {
        let mut damaged: Vec<_> = self.damaged_snapshots().filter(|other| *other != snapshot).collect();
        damaged.push(snapshot);
        self.snapshot_files.damaged = damaged;
    }

    /// The damaged snapshot files that one of the `continued_marks` still names.
    pub fn damaged_snapshots(&self) -> impl Iterator<Item = SnapshotName> + '_ {
        let is_continued =
            |name: &SnapshotName| self.continued_marks(name.group).iter().any(|mark| mark.index == name.index);
        self.snapshot_files.damaged.iter().copied().filter(is_continued)
    }

    /// Refuses to rewrite a file that a mark names: it must keep the size recorded in the mark.
    fn check_unmarked(&self, snapshot: SnapshotName) -> Result<(), SnapshotError> {
        let marked = self.snapshot_marks(snapshot.group).iter().any(|mark| mark.index == snapshot.index);
        if marked && !self.snapshot_files.damaged.contains(&snapshot) {
            Err(SnapshotError::Needed { snapshot })
        } else {
            Ok(())
        }
    }

    fn check_snapshot_piece(&self, snapshot: SnapshotName, offset: u64, bytes: usize) -> Result<(), SnapshotError> {
        self.check_poison().map_err(|_| SnapshotError::Poisoned)?;
        let block = self.config.block_bytes;
        let whole = bytes.is_multiple_of(block) && offset.is_multiple_of(block as u64);
        if whole && (1..=PIECE_BYTES_MAX).contains(&bytes) {
            return Ok(());
        }
        Err(SnapshotError::Piece { snapshot, offset, bytes, bytes_max: PIECE_BYTES_MAX })
    }
}
