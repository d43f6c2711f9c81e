//! Tracks the operations in flight on snapshot files.
//!
//! Invariants: the number of operations in flight is bounded; the pieces of a file are written one at a time, without
//! holes; after an error, writing must restart at the beginning of the file.
//! This module submits nothing to the disk.

use std::collections::BTreeMap;

use super::{OPERATIONS_MAX, PARTS_MAX, SnapshotName};
use crate::disk::{DiskError, Done, Ticket, Tickets};
use crate::error::SnapshotError;

/// The completion of an operation on a snapshot file.
#[derive(Debug)]
pub struct SnapshotDone {
    /// Which operation.
    pub ticket: Ticket,
    /// Which snapshot.
    pub snapshot: SnapshotName,
    /// The result. An error affects only this snapshot.
    pub result: Result<Done, DiskError>,
}

/// The operations in flight and the part files being written.
#[derive(Debug, Default)]
pub(crate) struct SnapshotFiles {
    pending: Vec<Pending>,
    parts: BTreeMap<SnapshotName, PartFile>,
    /// Finished files that the host has found damaged.
    pub(super) damaged: Vec<SnapshotName>,
}

#[derive(Clone, Copy, Debug)]
struct Pending {
    ticket: Ticket,
    snapshot: SnapshotName,
    kind: FileOperation,
}

/// The type of an operation on a snapshot file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileOperation {
    Write,
    Finish,
    Read,
    Remove { part: bool },
}

/// A file that is being written.
#[derive(Clone, Copy, Debug)]
struct PartFile {
    bytes: u64,
    failed: bool,
}

impl SnapshotFiles {
    /// Checks that another operation may start. Reads of one file may overlap; any other operation needs the file to
    /// itself.
    pub(super) fn admit(&self, snapshot: SnapshotName, kind: FileOperation) -> Result<(), SnapshotError> {
        let mut own = self.pending.iter().filter(|pending| pending.snapshot == snapshot);
        let alone = own.all(|pending| (pending.kind, kind) == (FileOperation::Read, FileOperation::Read));
        let is_new = kind == FileOperation::Write && !self.parts.contains_key(&snapshot);
        let space = self.pending.len() < OPERATIONS_MAX && !(is_new && self.parts.len() >= PARTS_MAX);
        if alone && space { Ok(()) } else { Err(SnapshotError::Busy { snapshot }) }
    }

    pub(crate) fn reads(&self) -> usize {
        self.pending.iter().filter(|pending| pending.kind == FileOperation::Read).count()
    }

    /// Records the next piece of a part file. A piece at offset 0 starts the file over.
    pub(super) fn extend(&mut self, snapshot: SnapshotName, offset: u64, bytes: usize) -> Result<(), SnapshotError> {
        let known = self.parts.get(&snapshot).copied().unwrap_or(PartFile { bytes: 0, failed: false });
        if offset > 0 && known.failed {
            return Err(SnapshotError::Failed { snapshot });
        }
        if offset > 0 && offset != known.bytes {
            return Err(SnapshotError::Order { snapshot, offset, expected: known.bytes });
        }
        self.parts.insert(snapshot, PartFile { bytes: offset + bytes as u64, failed: false });
        assert!(self.parts.len() <= PARTS_MAX, "a part was not admitted");
        Ok(())
    }

    /// The size of a part file whose pieces were all written.
    pub(super) fn written(&self, snapshot: SnapshotName) -> Result<u64, SnapshotError> {
        match self.parts.get(&snapshot) {
            None => Err(SnapshotError::Order { snapshot, offset: 0, expected: 0 }),
            Some(part) if part.failed => Err(SnapshotError::Failed { snapshot }),
            Some(part) => Ok(part.bytes),
        }
    }

    /// Notes an operation that was admitted.
    pub(super) fn begin(&mut self, tickets: &mut Tickets, snapshot: SnapshotName, kind: FileOperation) -> Ticket {
        assert!(self.pending.len() < OPERATIONS_MAX, "an operation was not admitted");
        let ticket = tickets.take();
        self.pending.push(Pending { ticket, snapshot, kind });
        ticket
    }

    /// Records a completion and returns its snapshot; `None` if the ticket is not that of a snapshot operation.
    pub(crate) fn ended(&mut self, ticket: Ticket, result: &Result<Done, DiskError>) -> Option<SnapshotName> {
        let position = self.pending.iter().position(|pending| pending.ticket == ticket)?;
        let Pending { snapshot, kind, .. } = self.pending.swap_remove(position);
        match (kind, result) {
            (FileOperation::Finish, Ok(_)) => {
                let part = self.parts.remove(&snapshot);
                assert!(part.is_some_and(|part| !part.failed), "{snapshot} is finished and was not written");
            }
            (FileOperation::Remove { part: true }, Ok(_)) => {
                self.parts.remove(&snapshot);
            }
            (FileOperation::Write | FileOperation::Finish, Err(_)) => {
                self.parts.entry(snapshot).and_modify(|part| part.failed = true);
            }
            _ => {}
        }
        Some(snapshot)
    }
}
