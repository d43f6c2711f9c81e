//! Snapshot files on the production disk.
//!
//! Every operation opens the file it needs and closes it again, so no descriptor outlives an abandoned snapshot.
//! Invariants: a part file is written only through a locked handle, so the next process knows when its last write has
//! ended; a file is renamed only after its bytes are flushed and its size is what was written; a rename or removal
//! completes only after the directory is flushed. One large
//! obsolete file is kept as a spare part file, and the next snapshot overwrites it. Other large files are renamed to
//! part files and freed in steps: on ext4 with `discard`, freeing a gigabyte at once stalls all flushes for up to half
//! a second. This module makes no decisions and does not interpret snapshots.

use std::cell::Cell;
use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant};

use ::glommio::sync::{Permit, Semaphore};
use rustix::fs::OFlags;

use super::errors::disk_error;
use super::files::{Backend, DirectoryHandle, DiskFile};
use super::host::Lane;
use crate::buffer::Buffer;
use crate::directory::checks::{self, OpenError, io_error};
use crate::directory::opening::{OnProgress, OpenProgress};
use crate::disk::{DiskError, FileName};
use crate::snapshots::{SnapshotFile, SnapshotName};

/// Smaller files are cheap to free and are deleted at once.
const SPARE_BYTES_MIN: u64 = 8 << 20;

/// Bytes freed per step. With `discard` a step stalls flushes for a millisecond.
const FREE_BYTES: u64 = 2 << 20;

/// The pause after a step of freeing, as a multiple of the time that the step took. It leaves most of the disk's time
/// to flushes, even if several files are freed at once.
const PAUSE_FACTOR: u32 = 20;
/// The shortest pause between two steps. It always applies if anything may be waiting for the file to be freed.
const PAUSE_MIN: Duration = Duration::from_millis(2);
/// The longest pause between two steps.
const PAUSE_MAX: Duration = Duration::from_millis(50);
/// A file is freed with the shortest pauses if the volume has no space for this many files of its size, or if more than
/// this many files are being freed at once, because each of them occupies one operation.
const UNHURRIED_FILES: u64 = 6;

/// The snapshots of one WAL's directory.
pub(crate) struct SnapshotDirectory {
    path: PathBuf,
    handle: Rc<DirectoryHandle>,
    backend: Backend,
    /// An unused part file whose space the next snapshot reuses.
    spare: Cell<Option<SnapshotName>>,
    /// Held while a file becomes the spare or ceases to be it.
    spare_lock: Semaphore,
    /// The size of the latest snapshot. A file of more than twice that size is not worth its space as a spare.
    finished_bytes: Cell<u64>,
    /// The number of files that are being freed in steps.
    freeing: Cell<u64>,
}

/// Closes the file whether or not the operation succeeded. Returns the first error.
async fn close<T>(file: DiskFile, outcome: io::Result<T>) -> io::Result<T> {
    let closed = file.close().await;
    let value = outcome?;
    closed.map(|()| value)
}

impl SnapshotDirectory {
    pub(crate) fn new(path: PathBuf, handle: Rc<DirectoryHandle>, backend: Backend) -> Self {
        Self {
            path,
            handle,
            backend,
            spare: Cell::new(None),
            spare_lock: Semaphore::new(1),
            finished_bytes: Cell::new(u64::MAX),
            freeing: Cell::new(0),
        }
    }

    fn path_of(&self, file: FileName) -> PathBuf {
        self.path.join(file.to_string())
    }

    /// Removes the part files of earlier processes and returns the finished files.
    pub(crate) async fn clear_parts(&self, on_progress: OnProgress<'_>) -> Result<Vec<SnapshotFile>, OpenError> {
        let (finished, parts) = checks::snapshots(&self.path).map_err(io_error("read the directory", &self.path))?;
        for part in parts {
            let name = FileName::Part(part);
            let path = self.path_of(name);
            let written = self.wait_for_writes(name, on_progress).await;
            written.map_err(io_error("lock", &path))?;
            self.remove(part, true, on_progress)
                .await
                .map_err(|error| io_error("remove", &path)(io::Error::other(error)))?;
            on_progress(OpenProgress::Step);
        }
        Ok(finished)
    }

    /// Waits until no earlier process has a write in flight to a part file, so that its space can be reused.
    async fn wait_for_writes(&self, name: FileName, on_progress: OnProgress<'_>) -> io::Result<()> {
        let file = self.backend.open(&self.path_of(name), OFlags::WRONLY).await?;
        let locked = file.lock_when_written(&name.to_string(), on_progress).await;
        let size = file.size().await.unwrap_or(0);
        file.wait_for_direct_writes(size).await;
        close(file, locked).await
    }

    /// Opens a part file to write to it, locked.
    async fn open_part(&self, part: FileName, flags: OFlags) -> Result<DiskFile, DiskError> {
        let file = self.backend.open(&self.path_of(part), OFlags::WRONLY | flags).await;
        let file = file.map_err(|error| disk_error("open", part, error))?;
        let locked = file.lock_when_written(&part.to_string(), &|_| {}).await;
        locked.map_err(|error| disk_error("lock", part, error))?;
        Ok(file)
    }

    /// Waits until no other operation moves the spare.
    ///
    /// The WAL never lets two operations change one snapshot at once. But the spare has the name of an old snapshot,
    /// and a new one renames it. An operation on the old snapshot must not use that name until the rename has ended.
    async fn lock_spare(&self) -> Permit<'_> {
        self.spare_lock.acquire_permit(1).await.expect("the semaphore is never closed")
    }

    /// Makes the spare, if there is one, the part file of a snapshot that begins.
    async fn reuse_spare(&self, part: FileName) -> Result<(), DiskError> {
        let _lock = self.lock_spare().await;
        let Some(spare) = self.spare.take().map(FileName::Part) else { return Ok(()) };

        match self.backend.rename(&self.path_of(spare), &self.path_of(part)).await {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(disk_error("reuse", spare, error)),
            _ => Ok(()),
        }
    }

    pub(crate) async fn write(&self, snapshot: SnapshotName, offset: u64, buffer: Rc<Buffer>) -> Result<(), DiskError> {
        let part = FileName::Part(snapshot);
        let Buffer::Write(bytes) = &*buffer else { unreachable!("the WAL writes buffers it allocated") };
        if offset == 0 {
            self.reuse_spare(part).await?;
        }

        let file = self.open_part(part, if offset == 0 { OFlags::CREATE } else { OFlags::empty() }).await?;
        let written = file.write(Lane::Background, bytes, offset).await;
        close(file, written).await.map_err(|error| disk_error("write", part, error))
    }

    pub(crate) async fn finish(&self, snapshot: SnapshotName, bytes: u64) -> Result<(), DiskError> {
        let (part, finished) = (FileName::Part(snapshot), FileName::Snapshot(snapshot));
        let file = self.open_part(part, OFlags::empty()).await?;
        let flushed = self.flush_to(&file, bytes).await;
        let size = close(file, flushed).await.map_err(|error| disk_error("flush", part, error))?;
        if size != bytes {
            return Err(DiskError::Short { operation: "finish", file: part, done: size, expected: bytes });
        }
        self.finished_bytes.set(bytes);
        let renamed = self.backend.rename(&self.path_of(part), &self.path_of(finished)).await;
        renamed.map_err(|error| disk_error("rename", part, error))?;
        self.handle.sync().await.map_err(|error| disk_error("flush the directory of", finished, error))
    }

    /// Truncates a reused file to the snapshot's `bytes`, flushes it and returns its size.
    async fn flush_to(&self, file: &DiskFile, bytes: u64) -> io::Result<u64> {
        self.shrink_to(file, bytes, async || false, &|_| {}).await?;
        file.flush(Lane::Background).await?;
        file.size().await
    }

    /// Truncates a file to `bytes` in steps.
    async fn shrink_to(
        &self,
        file: &DiskFile,
        bytes: u64,
        has_time: impl AsyncFn() -> bool,
        on_progress: OnProgress<'_>,
    ) -> io::Result<()> {
        let mut size = file.size().await?;
        while size > bytes {
            size = bytes.max(size.saturating_sub(FREE_BYTES));
            let began = Instant::now();
            file.truncate(size).await?;
            let step_time = began.elapsed();

            let pause_max = if has_time().await { PAUSE_MAX } else { PAUSE_MIN };
            let pause = (PAUSE_FACTOR * step_time).clamp(PAUSE_MIN, pause_max);
            on_progress(OpenProgress::Step);
            self.backend.sleep(pause).await;
        }
        Ok(())
    }

    pub(crate) async fn read(&self, snapshot: SnapshotName, offset: u64, length: usize) -> Result<Buffer, DiskError> {
        let name = FileName::Snapshot(snapshot);
        let file = self.backend.open(&self.path_of(name), OFlags::RDONLY).await;
        let file = file.map_err(|error| disk_error("open", name, error))?;
        let read = file.read(offset, length).await;
        close(file, read).await.map_err(|error| disk_error("read", name, error))
    }

    /// Deletes the file, or keeps it as the spare.
    async fn free(&self, name: FileName, snapshot: SnapshotName, on_progress: OnProgress<'_>) -> io::Result<()> {
        let path = self.path_of(name);
        let part = self.path_of(FileName::Part(snapshot));
        let is_finished = path != part;

        // If the spare itself is to go, no snapshot may take it while it shrinks.
        let lock = self.lock_spare().await;
        let was_spare = !is_finished && self.spare.get() == Some(snapshot);
        if was_spare {
            self.spare.set(None);
        }

        // The same snapshot may be being written again. The rename below would replace its part file.
        let bytes = self.backend.size_of(&path).await?;
        if bytes < SPARE_BYTES_MIN || (is_finished && self.backend.has(&part).await?) {
            drop(lock);
            return self.backend.remove(&path).await;
        }

        self.backend.rename(&path, &part).await?;
        if !was_spare && self.spare.get().is_none() && bytes / 2 <= self.finished_bytes.get() {
            self.spare.set(Some(snapshot));
            return Ok(());
        }
        drop(lock);

        let has_space =
            async || self.backend.free_bytes(&self.path).await.is_ok_and(|free| free / UNHURRIED_FILES > bytes);
        let has_time = async || is_finished && self.freeing.get() <= UNHURRIED_FILES && has_space().await;

        self.handle.sync().await?; // make the rename durable before truncating
        let file = self.backend.open(&part, OFlags::WRONLY).await?;
        self.freeing.update(|count| count + 1);
        let freed = self.shrink_to(&file, 0, has_time, on_progress).await;
        self.freeing.update(|count| count - 1);
        close(file, freed).await?;
        self.backend.remove(&part).await
    }

    pub(crate) async fn remove(
        &self,
        snapshot: SnapshotName,
        part: bool,
        on_progress: OnProgress<'_>,
    ) -> Result<(), DiskError> {
        let name = if part { FileName::Part(snapshot) } else { FileName::Snapshot(snapshot) };
        match self.free(name, snapshot, on_progress).await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(disk_error("remove", name, error)),
            Ok(()) => {}
        }
        self.handle.sync().await.map_err(|error| disk_error("flush the directory of", name, error))
    }
}
