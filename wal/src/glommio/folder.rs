//! The folder of a WAL on the production disk: its segment files, `wal.meta` and `wal.reach`.
//!
//! Data path 6a/9.
//! Invariants: a write is done after its own fdatasync (or is one `O_DSYNC` write); a short read or write is an error; a
//! segment file is counted in `wal.meta` only when it is whole, durable and locked.

use std::cell::{Cell, RefCell};
use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::rc::Rc;

use ::glommio::GlommioError;
use ::glommio::io::{Directory, DmaFile, OpenOptions};

use super::files::{Buffer, DmaBuffer, create_anew, disk_error, final_error, glommio_error, lock_when_written, short};
use super::ring::HostRing;
use super::snapshots::SnapshotFolder;
use super::zeros::{Zeroing, zeros_of};
use crate::config::ValidConfig;
use crate::disk::{DiskError, Done, FileNumber};
use crate::folder::{OpenError, io_error};
use crate::meta::{self, Meta};
use crate::opening::OnProgress;
use crate::reach;
use crate::recovery::RecoveryError;
use crate::zeros::ZeroingPace;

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

/// A folder that this process has locked.
pub(crate) struct Folder {
    pub(crate) path: PathBuf,
    pub(crate) handle: Rc<Directory>,
    pub(crate) snapshots: SnapshotFolder,
    pub(crate) config: ValidConfig,
    pub(crate) flush_method: FlushMethod,
    /// What the log's writes and flushes go through; `None`: glommio.
    pub(crate) ring: Option<&'static dyn HostRing>,
    /// The segments, each locked.
    pub(crate) files: RefCell<Vec<Rc<DmaFile>>>,
    /// `wal.reach`, once it was written to.
    pub(crate) reach: RefCell<Option<Rc<DmaFile>>>,
    /// Bytes of the log written since it was opened.
    pub(crate) logged: Cell<u64>,
    /// Held, not read: two processes must not write one WAL.
    pub(crate) _lock: File,
}

impl Folder {
    pub(crate) fn segment_path(&self, file: FileNumber) -> PathBuf {
        self.path.join(file.to_string())
    }

    pub(crate) fn refused(&self, error: RecoveryError) -> OpenError {
        OpenError::Recovery { directory: self.path.clone(), error: Box::new(error) }
    }

    /// Replaces `wal.meta`: writes a temporary file, flushes and renames it, then flushes the directory.
    pub(crate) async fn write_meta(&self, file_count: u32) -> Result<(), GlommioError<()>> {
        let aside = self.path.join(META_TEMPORARY);
        let file = create_anew(&aside).await?;
        let mut buffer = file.alloc_dma_buffer(meta::FILE_BYTES);
        buffer.as_bytes_mut().copy_from_slice(&Meta::new(&self.config, file_count).encode());
        let written = file.write_at(buffer, 0).await?;
        if written != meta::FILE_BYTES {
            return Err(io::Error::from(io::ErrorKind::WriteZero).into());
        }
        file.fdatasync().await?;
        file.close().await?;
        fs::rename(&aside, self.path.join(meta::FILE_NAME))?;
        // The file is counted now. Hide the error kind, so that no caller assumes a full disk and recreates the file.
        let flushed = self.handle.sync().await;
        flushed.map_err(|error| io::Error::other(format!("cannot flush the folder: {error}")).into())
    }

    /// Overwrites `wal.reach` in place. Only its first write is flushed, which may create it.
    pub(crate) async fn write_reach(&self, note: &[u8]) -> Result<(), GlommioError<()>> {
        let known = self.reach.borrow().clone();
        let is_first = known.is_none();
        let file = match known {
            Some(file) => file,
            None => {
                Rc::new(OpenOptions::new().write(true).create(true).dma_open(self.path.join(reach::FILE_NAME)).await?)
            }
        };
        self.reach.replace(Some(Rc::clone(&file)));
        let mut block = zeros_of(reach::FILE_BYTES as u64);
        block.as_bytes_mut()[..note.len()].copy_from_slice(note);
        file.write_at(block, 0).await?;
        if is_first {
            file.fdatasync().await?;
            self.handle.sync().await?;
        }
        Ok(())
    }

    pub(crate) fn segment(&self, file: FileNumber) -> Rc<DmaFile> {
        Rc::clone(&self.files.borrow()[file.0 as usize])
    }

    pub(crate) async fn open_segment(&self, file: FileNumber) -> Result<DmaFile, GlommioError<()>> {
        let mut options = OpenOptions::new();
        options.read(true).write(true);
        if self.flush_method == FlushMethod::DsyncWrite {
            options.custom_flags(libc::O_DSYNC);
        }
        options.dma_open(self.segment_path(file)).await
    }

    /// Makes a segment file full of zeros, durable, counted in `wal.meta`, and opens it.
    pub(crate) async fn create_segment(
        &self,
        file: FileNumber,
        zeroing: Zeroing,
        on_progress: OnProgress<'_>,
    ) -> Result<(), DiskError> {
        let path = self.segment_path(file);
        let filled = zeroing.fill(file, &path, &self.logged, on_progress).await;
        if filled.is_err() {
            // Gives back the space of a half-made file; it is not counted yet, so nothing is lost.
            File::options().write(true).open(&path).and_then(|made| made.set_len(0)).ok();
        }
        filled?;
        self.handle.sync().await.map_err(|error| disk_error("flush the folder of", file, error))?;
        // Open the file before counting it: a failure may recreate it, which is only safe while it is not counted.
        let opened = self.open_segment(file).await.map_err(|error| disk_error("open", file, error))?;
        let locked = lock_when_written(&opened, &file.to_string(), on_progress).await;
        locked.map_err(|error| disk_error("lock", file, error.into()))?;
        assert!(self.files.borrow().len() == file.0 as usize, "{file} does not follow the files there are");
        self.write_meta(file.0 + 1).await.map_err(|error| disk_error("write wal.meta for", file, error))?;
        self.files.borrow_mut().push(Rc::new(opened));
        Ok(())
    }

    /// Removes the last segment file. Its first batch goes first: recovery refuses an uncounted file that begins with one.
    pub(crate) async fn remove_segment(&self, file: FileNumber) -> Result<(), DiskError> {
        assert!(self.files.borrow().len() == file.0 as usize + 1, "{file} is not the last file");
        let block_bytes = self.config.block_bytes;
        self.write(file, 0, Rc::new(Buffer::Write(Rc::new(zeros_of(block_bytes as u64)))), block_bytes).await?;
        self.write_meta(file.0).await.map_err(|error| disk_error("write wal.meta without", file, error))?;
        // The file is not counted any more, so an error leaves only a file that the next one of its number replaces.
        fs::remove_file(self.segment_path(file)).ok();
        let removed = self.files.borrow_mut().pop();
        if let Some(removed) = removed {
            removed.close_rc().await.ok();
        }
        Ok(())
    }

    /// Starts the pacing for a new segment. Without that segment the log has space for `space` bytes.
    pub(crate) fn zeroing(&self, space: u64) -> Zeroing {
        Zeroing::begin(ZeroingPace { bytes: self.config.segment_bytes, space }, self.logged.get(), self.ring)
    }

    /// Reads a segment file in pieces. So other flushes on this disk wait for one piece at most, and other threads on
    /// this processor for one call of `take`.
    pub(crate) async fn read_segment(&self, file: FileNumber, mut take: impl FnMut(&[u8])) -> Result<(), OpenError> {
        let path = self.segment_path(file);
        let handle = self.segment(file);
        let mut offset = 0;
        while offset < self.config.segment_bytes {
            let length = (READ_PIECE_BYTES as u64).min(self.config.segment_bytes - offset) as usize;
            let piece = handle.read_at_aligned(offset, length).await.map_err(glommio_error("read", &path))?;
            if piece.len() != length {
                let error = io::Error::from(io::ErrorKind::UnexpectedEof);
                return Err(io_error("read", &path)(error));
            }
            take(&piece);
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
    ) -> Result<Done<Buffer>, DiskError> {
        self.logged.set(self.logged.get() + length as u64);
        let handle = self.segment(file);
        let Buffer::Write(bytes) = &*buffer else { unreachable!("the WAL writes buffers it allocated") };
        assert_eq!(bytes.len(), length, "a batch's buffer is trimmed to its length");
        let done =
            self.write_at(&handle, Rc::clone(bytes), offset).await.map_err(|error| disk_error("write", file, error))?;
        if done != length {
            // Linux reports the error of a short write only with the next one.
            let mut rest = zeros_of((length - done) as u64);
            rest.as_bytes_mut().copy_from_slice(&bytes.as_bytes()[done..]);
            let again = self.write_at(&handle, Rc::new(rest), offset + done as u64).await;
            let error = again.err().map(|error| disk_error("write", file, error));
            return Err(error
                .filter(|error| *error == DiskError::NoSpace)
                .unwrap_or_else(|| short("write", file, done as u64, length as u64)));
        }
        if self.flush_method == FlushMethod::Fdatasync {
            let flushed = match self.ring {
                Some(ring) => ring.flush(handle).await.map(drop).map_err(GlommioError::from),
                None => handle.fdatasync().await,
            };
            flushed.map_err(|error| final_error("flush", file, error))?;
        }
        Ok(Done::Written)
    }

    async fn write_at(&self, file: &Rc<DmaFile>, bytes: Rc<DmaBuffer>, offset: u64) -> Result<usize, GlommioError<()>> {
        match self.ring {
            Some(ring) => Ok(ring.write(Rc::clone(file), bytes, offset).await?),
            None => file.write_rc_at(bytes, offset).await,
        }
    }

    pub(crate) async fn read_blocks(
        &self,
        file: FileNumber,
        offset: u64,
        length: usize,
    ) -> Result<Done<Buffer>, DiskError> {
        let handle = self.segment(file);
        let read = handle.read_at_aligned(offset, length).await.map_err(|error| disk_error("read", file, error))?;
        if read.len() != length {
            return Err(short("read", file, read.len() as u64, length as u64));
        }
        Ok(Done::Read(Buffer::Read(read)))
    }
}
