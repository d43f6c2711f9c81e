//! Fills a hollow state from its snapshot file. The replica had no memory to build it beside the old state.
//!
//! Invariants: the file is durable, was verified when it arrived, and the log begins at it. So the replica has no other
//! way forward, and a file that cannot be read stops the node, as it would at a start.

use ringraft_raft::Index;
use ringraft_wal::{Disk, DiskError, Done, SnapshotDone, SnapshotMark, Ticket};

use super::catalog::Catalog;
use crate::ports::fatal::Fatal;
use crate::ports::storage::{FileOwner, Storage};
use crate::snapshot::FileLoader;
use crate::state_machine::StateMachine;

/// A snapshot file that is being loaded.
#[derive(Debug)]
pub(super) struct SnapshotLoader {
    mark: SnapshotMark,
    file: FileLoader,
    offset: u64,
    reading: Option<Ticket>,
}

impl SnapshotLoader {
    pub(super) fn new(mark: SnapshotMark, catalog: &Catalog) -> Self {
        let file = FileLoader::new(catalog.group, catalog.settings.identity, catalog.limits);
        Self { mark, file, offset: 0, reading: None }
    }

    pub(super) fn index(&self) -> Index {
        self.mark.index
    }

    /// Starts to read the next piece, unless one is in flight. If the WAL is busy, the next turn tries again.
    pub(super) fn start_read<D: Disk>(&mut self, catalog: &Catalog, storage: &mut Storage<D>) {
        if self.reading.is_none() {
            let length = (self.mark.file_bytes - self.offset).min(catalog.settings.chunk_bytes.get() as u64) as usize;
            let started = storage.start_file_operation(FileOwner::Loader, |wal, disk| {
                wal.read_snapshot(catalog.name(self.mark.index), self.offset, length, disk)
            });
            self.reading = started.ok();
        }
    }

    /// Takes a piece that was read. Returns the state after the last one, which ends `loading`.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub(super) fn on_read(
        loading: &mut Option<Box<Self>>,
        done: &SnapshotDone<impl AsRef<[u8]>>,
    ) -> Result<Option<StateMachine>, Fatal> {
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
        (loader.offset, loader.reading) = (loader.offset + bytes.len() as u64, None);
        let Some(loader) = loading.take_if(|loader| loader.offset >= loader.mark.file_bytes) else { return Ok(None) };
        loader.file.finish().map(|loaded| Some(loaded.machine)).map_err(damaged)
    }
}
