//! Fills a hollow state from its snapshot file. A state is *hollow*, without its keys, if the replica had no memory for
//! them when it started, or beside its old state.
//!
//! Invariants:
//! - The memory for the whole state is set aside before the first read, so two half states never block each other.
//! - The file is durable and was verified, and the replica has no other state. So a file that cannot be read stops the node,
//!   as it would at a start.

use ringraft_raft::Index;
use ringraft_wal::{DiskError, Done, SnapshotDone, Ticket};

use super::catalog::Catalog;
use crate::capacity::{Capacity, Ceiling};
use crate::ports::fatal::Fatal;
use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::FileLoader;
use crate::state_machine::{Leftovers, StateMachine};

/// A snapshot file that is being loaded.
#[derive(Debug)]
pub(super) struct SnapshotLoader {
    index: Index,
    file: FileLoader,
    /// The memory that the complete state needs.
    needed_bytes: u64,
    reserved_bytes: u64,
    /// The size of the file, once the first read has begun.
    file_bytes: u64,
    offset: u64,
    reading: Option<Ticket>,
}

impl SnapshotLoader {
    /// The loader that `machine` needs, if it is hollow.
    pub(super) fn of(machine: &StateMachine, catalog: &Catalog) -> Option<Box<Self>> {
        let needed_bytes = machine.data_bytes();
        machine.is_hollow().then(|| {
            Box::new(Self {
                index: machine.last_applied(),
                file: FileLoader::new(catalog.group, catalog.settings.identity, catalog.limits),
                needed_bytes,
                reserved_bytes: 0,
                file_bytes: 0,
                offset: 0,
                reading: None,
            })
        })
    }

    pub(super) fn index(&self) -> Index {
        self.index
    }

    pub(super) fn held_bytes(&self) -> u64 {
        self.file.held_bytes()
    }

    pub(super) fn reserved_bytes(&self) -> u64 {
        self.reserved_bytes
    }

    pub(super) fn has_memory(&self) -> bool {
        self.reserved_bytes == self.needed_bytes
    }

    /// Reserves as much of the missing memory as this tick allows, if the node has room for all of it. Otherwise
    /// releases the partial reservation.
    pub(super) fn reserve(&mut self, ceiling: Ceiling, capacity: &mut Capacity) {
        let missing_bytes = self.needed_bytes - self.reserved_bytes;
        if capacity.node_growth_bytes(ceiling) > missing_bytes.cast_signed() {
            let bytes = missing_bytes.min(capacity.growth_bytes(ceiling));
            capacity.note_claimed(bytes);
            self.reserved_bytes += bytes;
        } else if missing_bytes > 0 {
            self.reserved_bytes = 0;
        }
    }

    /// The keys so far, to be freed in slices.
    pub(super) fn into_leftovers(self) -> Leftovers {
        self.file.into_leftovers()
    }

    pub(super) fn may_read(&self) -> bool {
        self.reading.is_none() && self.has_memory()
    }

    /// Starts to read the next piece, and returns the work. If the WAL is busy, the next turn tries again.
    pub(super) fn slice(&mut self, catalog: &Catalog, storage: &mut Storage) -> u64 {
        let mark = storage.wal.snapshot_marks(catalog.group.0).iter().find(|mark| mark.index == self.index);
        self.file_bytes = mark.map_or(self.file_bytes, |mark| mark.file_bytes);
        let length = (self.file_bytes - self.offset).min(catalog.settings.chunk_bytes.get() as u64) as usize;
        let started = storage.start_file_operation(FileOwner::Loader, |wal, disk| {
            wal.read_snapshot(catalog.name(self.index), self.offset, length, disk)
        });
        self.reading = started.ok();
        self.reading.map_or(0, |_| length as u64)
    }

    /// Takes a piece that was read. Returns the state after the last one, which ends `loading`.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub(super) fn on_read(loading: &mut Option<Box<Self>>, done: &SnapshotDone) -> Result<Option<StateMachine>, Fatal> {
        let Some(loader) = loading.as_mut().filter(|loader| loader.reading == Some(done.ticket)) else {
            return Ok(None); // a newer snapshot was installed
        };
        let (group, index) = (done.snapshot.group, done.snapshot.index);
        let damaged = |error| Fatal::Unreadable { group, index, error: format!("{}: {error}", done.snapshot) };
        let bytes = match &done.result {
            Ok(Done::Read(buffer)) => buffer.as_ref(),
            Ok(_) => &[],
            Err(DiskError::NoDescriptors) => {
                loader.reading = None; // the next turn tries again
                return Ok(None);
            }
            Err(error) => return Err(Fatal::Wal(error.to_string())),
        };
        loader.file.push(bytes).map_err(damaged)?;
        loader.offset += bytes.len() as u64;
        loader.reading = None;
        let Some(loader) = loading.take_if(|loader| loader.offset >= loader.file_bytes) else { return Ok(None) };
        loader.file.finish().map(|loaded| Some(loaded.machine)).map_err(damaged)
    }
}
