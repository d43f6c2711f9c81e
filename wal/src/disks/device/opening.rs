//! Recovers the log from a directory that this process has locked: locks, flushes and reads the files.
//!
//! Invariants: the steps of [`steps`] come before the first segment is read; no record and no finished snapshot is
//! changed in a directory that is refused; every finished step is reported, so that a start on a slow disk is not mistaken
//! for a hang. [`Recovery`] decides what the log contains.

use std::fs;
use std::io;

use rustix::rand::{GetRandomFlags, getrandom};

use super::host::Lane;
use super::log_directory::LogDirectory;
use crate::directory::checks::{self, OpenError, io_error};
use crate::directory::opening::{OnProgress, OpenProgress, OpenStep, steps};
use crate::disk::{DiskError, FileNumber};
use crate::format::meta::{self, Meta};
use crate::recovery::{Recovered, Recovery, RecoveryError};
use crate::snapshots::SnapshotFile;

/// What a full disk means for the segments that a log starts with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstSegments {
    /// The log does not open.
    Required,
    /// The log opens as a full one, and makes them when there is space.
    IfThereIsSpace,
}

impl LogDirectory {
    pub(crate) async fn recover(
        &mut self,
        first_segments: FirstSegments,
        on_progress: OnProgress<'_>,
    ) -> Result<Recovered, OpenError> {
        let file_count = self.read_meta().await?;
        if let Some(error) = checks::uncounted(&self.path, file_count).map_err(io_error("look into", &self.path))? {
            return Err(self.refused(error));
        }
        self.open_segments(file_count, on_progress).await?;
        self.prepare(file_count, on_progress).await?;
        // Unless the segments are required now, a log that already has a file creates its spare files later, while it
        // runs.
        if file_count == 0 || first_segments == FirstSegments::Required {
            match self.make_first_segments(on_progress).await {
                Err(OpenError::NoSpace { .. }) if first_segments == FirstSegments::IfThereIsSpace => {}
                made => made?,
            }
        }
        let snapshots = self.snapshots.clear_parts(on_progress).await?;
        let mut recovered = self.read(snapshots, on_progress).await?;
        // Convert a log of version 1 last, so that a directory that is refused stays readable in that version.
        if recovered.salt.is_none() {
            self.add_salt(recovered.file_count).await?;
            recovered.salt = self.config.salt();
        }
        Ok(recovered)
    }

    /// Draws a salt and makes it durable.
    async fn add_salt(&mut self, file_count: u32) -> Result<(), OpenError> {
        let (path, mut salt) = (self.path.join(meta::FILE_NAME), [0; 4]);
        let drawn = rustix::io::retry_on_intr(|| getrandom(&mut salt, GetRandomFlags::empty()));
        drawn.map_err(io::Error::from).map_err(io_error("get random bytes for", &path))?;
        self.config = self.config.with_salt(Some(u32::from_le_bytes(salt)));
        self.write_meta(file_count).await.map_err(io_error("write", &path))
    }

    /// Takes over the salt, and returns the number of segment files. Makes `wal.meta` in a new directory.
    async fn read_meta(&mut self) -> Result<u32, OpenError> {
        let path = self.path.join(meta::FILE_NAME);
        match fs::read(&path) {
            Ok(bytes) => {
                let meta = Meta::decode(&bytes).map_err(|error| self.refused(error))?;
                meta.check(&self.config).map_err(|error| self.refused(error))?;
                self.config = self.config.with_salt(meta.salt);
                Ok(meta.file_count)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                if checks::has_segments(&self.path).map_err(io_error("read the directory", &self.path))? {
                    return Err(self.refused(RecoveryError::MetaMissing));
                }
                self.add_salt(0).await?;
                Ok(0)
            }
            Err(error) => Err(io_error("read", &path)(error)),
        }
    }

    async fn open_segments(&self, file_count: u32, on_progress: OnProgress<'_>) -> Result<(), OpenError> {
        for number in 0..file_count {
            let file = FileNumber(number);
            let path = self.segment_path(file);
            match fs::metadata(&path) {
                Ok(found) if found.len() != self.config.segment_bytes => {
                    let (expected, found) = (self.config.segment_bytes, found.len());
                    return Err(self.refused(RecoveryError::FileSize { file, expected, found }));
                }
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    return Err(self.refused(RecoveryError::MissingFile { file, expected: file_count }));
                }
                Err(error) => return Err(io_error("open", &path)(error)),
            }
            let opened = self.open_segment(file).await.map_err(io_error("open", &path))?;
            self.files.borrow_mut().push(opened);
            on_progress(OpenProgress::Step);
        }
        Ok(())
    }

    /// Waits until all earlier writes have completed, and makes them durable.
    async fn prepare(&self, file_count: u32, on_progress: OnProgress<'_>) -> Result<(), OpenError> {
        for step in steps(file_count) {
            match step {
                OpenStep::Lock(file) => {
                    let (path, opened) = (self.segment_path(file), self.segment(file));
                    let locked = opened.lock_when_written(&file.to_string(), on_progress).await;
                    locked.map_err(io_error("lock", &path))?;
                    opened.wait_for_direct_writes(self.config.segment_bytes).await;
                }
                OpenStep::Flush(file) => {
                    let flushed = self.segment(file).flush(Lane::Background).await;
                    flushed.map_err(io_error("flush", &self.segment_path(file)))?;
                }
                OpenStep::FlushDirectory => self.handle.sync().await.map_err(io_error("flush", &self.path))?,
            }
            on_progress(OpenProgress::Step);
        }
        Ok(())
    }

    /// A new WAL starts with one active segment plus `segments_ready` free ones.
    async fn make_first_segments(&self, on_progress: OnProgress<'_>) -> Result<(), OpenError> {
        let wanted = (self.config.segments_ready + 1).min(self.config.segments_max);
        let have = self.files.borrow().len() as u32;
        for number in have..wanted {
            let file = FileNumber(number);
            self.create_segment(file, self.zeroing(0), on_progress).await.map_err(|error| match error {
                DiskError::NoSpace => OpenError::NoSpace {
                    directory: self.path.clone(),
                    needed: u64::from(wanted - number) * self.config.segment_bytes,
                },
                error => io_error("make", &self.segment_path(file))(io::Error::other(error.to_string())),
            })?;
        }
        Ok(())
    }

    /// Reads the segments from the device, one at a time, and decides what the log is.
    async fn read(&self, snapshots: Vec<SnapshotFile>, on_progress: OnProgress<'_>) -> Result<Recovered, OpenError> {
        let file_count = self.files.borrow().len() as u32;
        let mut recovery = Recovery::new(&self.config, file_count);
        recovery.reach(&checks::reach(&self.path));
        snapshots.into_iter().for_each(|file| recovery.snapshot(file));
        for file in (0..file_count).map(FileNumber) {
            let block = self.segment(file).read(0, self.config.block_bytes).await;
            recovery.first_block(file, block.map_err(io_error("read", &self.segment_path(file)))?.as_ref());
            on_progress(OpenProgress::Step);
        }
        let mut unread = Vec::new();
        while let Some(file) = recovery.next_file() {
            let mut scan = recovery.begin_segment(file);
            self.read_segment(file, |piece| {
                unread.extend_from_slice(piece);
                let from = scan.from();
                scan.advance(&unread);
                unread.drain(..(scan.from() - from) as usize);
                on_progress(OpenProgress::Step);
            })
            .await?;
            recovery.end_segment(scan).map_err(|error| self.refused(error))?;
            unread.clear();
        }
        recovery.finish().map_err(|error| self.refused(error))
    }
}
