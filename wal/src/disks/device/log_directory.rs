//! The directory of a WAL on the production disk: its segment files, `wal.meta` and `wal.reach`.
//!
//! Invariants: a write is done after its own fdatasync (or is one `O_DSYNC` write); a segment file is counted in
//! `wal.meta` only when it is whole, durable and locked.

use std::cell::{Cell, RefCell};
use std::io;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::rc::Rc;

use rustix::fs::OFlags;

use super::errors::{disk_error, final_error};
use super::files::{Backend, DirectoryHandle, DiskFile, padded};
use super::host::Lane;
use super::snapshots::SnapshotDirectory;
use super::zeros::Zeroing;
use crate::buffer::Buffer;
use crate::config::ValidConfig;
use crate::directory::checks::{DSYNC, OpenError, io_error};
use crate::directory::opening::OnProgress;
use crate::disk::{DiskError, Done, FileNumber};
use crate::format::meta::{self, Meta};
use crate::format::reach;
use crate::recovery::RecoveryError;
use crate::space::zeros::ZeroingPace;

/// Bytes of a log that are read at once.
const READ_PIECE_BYTES: usize = 256 << 10;
const META_TEMPORARY: &str = "wal.meta.new";

/// How a batch is made durable. Which is faster depends on the device: [`measure`](fn@super::measure) compares them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FlushMethod {
    /// A write, then fdatasync.
    #[default]
    Fdatasync,
    /// One write on a handle opened with `O_DSYNC`.
    DsyncWrite,
}

/// A directory that this process has locked.
pub(crate) struct LogDirectory {
    pub(crate) path: PathBuf,
    pub(crate) handle: Rc<DirectoryHandle>,
    pub(crate) snapshots: SnapshotDirectory,
    pub(crate) config: ValidConfig,
    pub(crate) flush_method: FlushMethod,
    pub(crate) backend: Backend,
    /// The segments, each locked.
    pub(crate) files: RefCell<Vec<DiskFile>>,
    /// `wal.reach`, once it was written to.
    pub(crate) reach: RefCell<Option<DiskFile>>,
    /// Bytes of the log written since it was opened.
    pub(crate) logged: Cell<u64>,
    /// Held, not read: two processes must not write one WAL.
    pub(crate) _lock: OwnedFd,
}

impl LogDirectory {
    pub(crate) fn segment_path(&self, file: FileNumber) -> PathBuf {
        self.path.join(file.to_string())
    }

    pub(crate) fn refused(&self, error: RecoveryError) -> OpenError {
        OpenError::Recovery { directory: self.path.clone(), error: Box::new(error) }
    }

    /// Replaces `wal.meta`: writes a temporary file, flushes and renames it, then flushes the directory.
    pub(crate) async fn write_meta(&self, file_count: u32) -> io::Result<()> {
        let aside = self.path.join(META_TEMPORARY);
        let file = self.backend.create_anew(&aside).await?;
        file.write(Lane::Background, &padded(&Meta::new(&self.config, file_count).encode(), meta::FILE_BYTES), 0)
            .await?;
        file.flush(Lane::Background).await?;
        file.close().await?;

        self.backend.rename(&aside, &self.path.join(meta::FILE_NAME)).await?;

        // The file is counted now. Hide the error kind, so that no caller assumes a full disk and recreates the file.
        let flushed = self.handle.sync().await;
        flushed.map_err(|error| io::Error::other(format!("cannot flush the directory: {error}")))
    }

    /// Overwrites `wal.reach` in place. Only its first write is flushed, which may create it.
    pub(crate) async fn write_reach(&self, note: &[u8]) -> io::Result<()> {
        let known = self.reach.borrow().clone();
        let is_first = known.is_none();
        let file = match known {
            Some(file) => file,
            None => self.backend.open(&self.path.join(reach::FILE_NAME), OFlags::WRONLY | OFlags::CREATE).await?,
        };
        self.reach.replace(Some(file.clone()));
        file.write(Lane::Background, &padded(note, reach::FILE_BYTES), 0).await?;
        if is_first {
            file.flush(Lane::Background).await?;
            self.handle.sync().await?;
        }
        Ok(())
    }

    pub(crate) fn segment(&self, file: FileNumber) -> DiskFile {
        self.files.borrow()[file.0 as usize].clone()
    }

    pub(crate) async fn open_segment(&self, file: FileNumber) -> io::Result<DiskFile> {
        let dsync = if self.flush_method == FlushMethod::DsyncWrite { DSYNC } else { OFlags::empty() };
        self.backend.open(&self.segment_path(file), OFlags::RDWR | dsync).await
    }

    /// Makes a segment file full of zeros, durable, counted in `wal.meta`, and opens it.
    pub(crate) async fn create_segment(
        &self,
        file: FileNumber,
        zeroing: Zeroing,
        on_progress: OnProgress<'_>,
    ) -> Result<(), DiskError> {
        let path = self.segment_path(file);
        let filled = zeroing.fill(file, &path, &self.logged, self.config.is_hurried(), on_progress).await;
        if filled.is_err() {
            // Gives back the space of a half-made file; it is not counted yet, so nothing is lost.
            self.backend.empty(&path).await.ok();
        }
        filled?;
        self.handle.sync().await.map_err(|error| disk_error("flush the directory of", file, error))?;
        // Open the file before counting it: a failure may recreate it, which is only safe while it is not counted.
        let opened = self.open_segment(file).await.map_err(|error| disk_error("open", file, error))?;
        let locked = opened.lock_when_written(&file.to_string(), on_progress).await;
        locked.map_err(|error| disk_error("lock", file, error))?;
        assert!(self.files.borrow().len() == file.0 as usize, "{file} does not follow the files there are");
        self.write_meta(file.0 + 1).await.map_err(|error| disk_error("write wal.meta for", file, error))?;
        self.files.borrow_mut().push(opened);
        Ok(())
    }

    /// Removes the last segment file. Its first block is zeroed before `wal.meta` stops counting the file, because
    /// recovery refuses an uncounted file that begins with a batch.
    pub(crate) async fn remove_segment(&self, file: FileNumber) -> Result<(), DiskError> {
        assert!(self.files.borrow().len() == file.0 as usize + 1, "{file} is not the last file");
        let block_bytes = self.config.block_bytes;
        self.write(file, 0, Rc::new(Buffer::Write(padded(&[], block_bytes))), block_bytes).await?;
        self.write_meta(file.0).await.map_err(|error| disk_error("write wal.meta without", file, error))?;

        // Errors can be ignored: `wal.meta` no longer counts the file, and a later file with this number replaces it.
        let removed = self.files.borrow_mut().pop();
        if let Some(removed) = removed {
            removed.close().await.ok();
        }
        self.backend.remove(&self.segment_path(file)).await.ok();
        Ok(())
    }

    /// Starts the pacing for a new segment. Without that segment the log has space for `space` bytes.
    pub(crate) fn zeroing(&self, space: u64) -> Zeroing {
        Zeroing::begin(ZeroingPace { bytes: self.config.segment_bytes, space }, self.logged.get(), self.backend)
    }

    /// Reads a segment file in pieces, and passes each to `take`. So a flush on this disk waits for one piece at most,
    /// and another thread on this processor waits for one call of `take` at most.
    pub(crate) async fn read_segment(&self, file: FileNumber, mut take: impl FnMut(&[u8])) -> Result<(), OpenError> {
        let path = self.segment_path(file);
        let handle = self.segment(file);
        let mut offset = 0;
        while offset < self.config.segment_bytes {
            let length = (READ_PIECE_BYTES as u64).min(self.config.segment_bytes - offset) as usize;
            take(handle.read(offset, length).await.map_err(io_error("read", &path))?.as_ref());
            offset += length as u64;
        }
        Ok(())
    }

    pub(crate) async fn write(
        &self,
        file: FileNumber,
        offset: u64,
        buffer: Rc<Buffer>,
        length: usize,
    ) -> Result<Done, DiskError> {
        self.logged.set(self.logged.get() + length as u64);
        let handle = self.segment(file);
        let Buffer::Write(bytes) = &*buffer else { unreachable!("the WAL writes buffers it allocated") };
        assert_eq!(bytes.len(), length, "a batch's buffer is trimmed to its length");
        handle.write(Lane::Log, bytes, offset).await.map_err(|error| disk_error("write", file, error))?;
        if self.flush_method == FlushMethod::Fdatasync {
            handle.flush(Lane::Log).await.map_err(|error| final_error("flush", file, error))?;
        }
        Ok(Done::Written)
    }

    pub(crate) async fn read_blocks(&self, file: FileNumber, offset: u64, length: usize) -> Result<Done, DiskError> {
        self.segment(file).read(offset, length).await.map(Done::Read).map_err(|error| disk_error("read", file, error))
    }
}
