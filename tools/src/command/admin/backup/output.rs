//! The file or pipe that a backup is written to.
//!
//! The *checked* bytes are a valid beginning of a backup. A file may have further bytes after them, which were written ahead.
//!
//! Invariants: a pipe gets only checked bytes. A file gets its final name only when all its bytes are checked and durable,
//! and is removed otherwise. A file that other users can read gets no bytes.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, IsTerminal, Seek, SeekFrom, Write};
use std::num::NonZero;
use std::os::unix::fs::{FileExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use ringraft_engine::snapshot::{BackupGroup, BackupHead, BackupReader};
use ringraft_tools::output;
use rustix::fs::{Advice, fadvise};

use super::verification::verify_from;

/// Flush after this many bytes: one long flush at the end would stall nodes on the same disk.
const SYNC_BYTES: u64 = 4 << 20;
/// The most bytes that one step reads back and checks. It is more than a group gains between two steps.
const CHECK_BYTES: u64 = 4 << 20;

/// The target of a backup has failed. Another node would not help.
#[derive(Debug, thiserror::Error)]
#[error("cannot write {}: {error}", path.display())]
struct BackupTargetError {
    path: PathBuf,
    error: io::Error,
}

fn of_target(path: &Path) -> impl FnOnce(io::Error) -> BackupTargetError {
    |error| BackupTargetError { path: path.to_owned(), error }
}

/// Accepts the failure of a flush if the file system has no such operation.
fn if_supported(flushed: io::Result<()>) -> io::Result<()> {
    match flushed {
        Err(error) if matches!(error.kind(), ErrorKind::Unsupported | ErrorKind::InvalidInput) => Ok(()),
        flushed => flushed,
    }
}

/// Whether this is how a file system that only appends refuses a write at another offset.
fn is_refusal_to_skip(error: &io::Error) -> bool {
    use ErrorKind::{InvalidInput, NotSeekable, PermissionDenied, Unsupported};
    matches!(error.kind(), Unsupported | InvalidInput | NotSeekable | PermissionDenied)
}

fn check_absent(path: &Path) -> Result<()> {
    ensure!(path.symlink_metadata().is_err(), "{} exists already: choose another name", path.display());
    Ok(())
}

/// A valid beginning of a backup.
#[derive(Clone)]
pub(super) struct Checkpoint {
    bytes: u64,
    /// It has read these bytes.
    reader: BackupReader,
}

/// The output of a backup.
pub(crate) struct BackupOutput {
    /// `None` for standard output. Its position is the end of the checked bytes.
    file: Option<File>,
    path: PathBuf,
    part: PathBuf,
    checked: Checkpoint,
    /// The end of the furthest bytes that were written ahead.
    ahead_end: u64,
    unflushed_bytes: u64,
}

impl BackupOutput {
    pub(crate) fn create(path: &Path) -> Result<Self> {
        let mut part = path.as_os_str().to_owned();
        part.push(".part");
        let (path, part) = (path.to_owned(), PathBuf::from(part));
        if path == Path::new("-") {
            ensure!(
                !io::stdout().is_terminal(),
                "cannot write a backup to a terminal: give --to FILE, or pipe it to another program"
            );
            return Ok(Self::empty(None, path, part));
        }
        check_absent(&path)?;
        let file = OpenOptions::new().create(true).truncate(false).read(true).write(true).mode(0o600).open(&part);
        let file = file.map_err(of_target(&part))?;
        // Any other error means that the file system has no locks.
        let is_busy = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
        ensure!(!is_busy, "another backup is being written to {}", part.display());
        check_absent(&path)?; // the open file may be the one that another backup has just finished
        let found = file.metadata().map_err(of_target(&part))?;
        if found.len() > 0 {
            file.set_len(0).map_err(of_target(&part))?;
        }

        // FAT and CIFS ignore the mode that was asked for, and give every file that of the mount. The output exists
        // before the check, so that a refusal removes the file.
        let output = Self::empty(Some(file), path, part);
        let mode = found.permissions().mode() & 0o777;
        ensure!(
            mode & 0o044 == 0,
            "no backup was written, because other users can read {} (mode {mode:o}): choose another file system, or \
             mount this one with private files (FAT: umask=077, CIFS: file_mode=0600)",
            output.part.display()
        );
        Ok(output)
    }

    fn empty(file: Option<File>, path: PathBuf, part: PathBuf) -> Self {
        let checked = Checkpoint { bytes: 0, reader: BackupReader::default() };
        Self { file, path, part, checked, ahead_end: 0, unflushed_bytes: 0 }
    }

    pub(super) fn checked_bytes(&self) -> u64 {
        self.checked.bytes
    }

    /// The number of groups whose bytes are all checked.
    pub(super) fn checked_groups(&self) -> usize {
        self.checked.reader.groups().len()
    }

    pub(super) fn checkpoint(&self) -> Checkpoint {
        self.checked.clone()
    }

    /// Finds out whether the target takes bytes beyond its end, by writing one. A later byte replaces it.
    pub(super) fn try_writing_ahead(&mut self) -> Result<bool> {
        let Some(file) = &self.file else { return Ok(false) };
        match file.write_all_at(&[0], self.checked.bytes + 1) {
            Ok(()) => Ok(true),
            Err(error) if is_refusal_to_skip(&error) => Ok(false),
            Err(error) => Err(of_target(&self.part)(error).into()),
        }
    }

    /// Checks these bytes, and writes them after the checked ones.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.checked.reader.push(bytes, |_, _| {})?;
        match &mut self.file {
            Some(file) => file.write_all(bytes).map_err(of_target(&self.part))?,
            None => output::checked(io::stdout().write_all(bytes)),
        }
        let offset = self.checked.bytes;
        self.checked.bytes += bytes.len() as u64;
        self.send_to_disk(offset, bytes.len() as u64)
    }

    /// Writes bytes at an `offset` that the checked bytes have not reached yet.
    pub(super) fn write_ahead(&mut self, offset: u64, bytes: &[u8]) -> Result<()> {
        let file = self.file.as_ref().context("standard output takes its bytes only in order")?;
        file.write_all_at(bytes, offset).map_err(of_target(&self.part))?;
        self.ahead_end = self.ahead_end.max(offset + bytes.len() as u64);
        self.send_to_disk(offset, bytes.len() as u64)
    }

    /// Checks some of the bytes that were written ahead. All bytes before `written_end` must be written.
    pub(super) fn check_towards(&mut self, written_end: u64) -> Result<()> {
        let length = written_end.saturating_sub(self.checked.bytes).min(CHECK_BYTES);
        let Some(file) = self.file.as_mut().filter(|_| length > 0) else { return Ok(()) };
        let mut bytes = vec![0; length as usize];
        file.read_exact_at(&mut bytes, self.checked.bytes).map_err(of_target(&self.part))?;
        self.checked.reader.push(&bytes, |_, _| {})?;

        self.checked.bytes += length;
        file.seek(SeekFrom::Start(self.checked.bytes)).map_err(of_target(&self.part))?;
        Ok(())
    }

    /// Starts the write-back of bytes that were just written, and flushes the file if that is due.
    fn send_to_disk(&mut self, offset: u64, length: u64) -> Result<()> {
        let (Some(file), Some(length)) = (&self.file, NonZero::new(length)) else { return Ok(()) };

        // A node on the same disk waits behind all that is written at once. With this advice Linux begins to write the
        // pages now, and keeps them because they are dirty (`generic_fadvise`). If it refuses, the flush writes them.
        _ = fadvise(file, offset, Some(length), Advice::DontNeed);

        self.unflushed_bytes += length.get();
        if self.unflushed_bytes >= SYNC_BYTES {
            self.unflushed_bytes = 0;
            if_supported(file.sync_data()).map_err(of_target(&self.part))?;
        }
        Ok(())
    }

    /// Discards everything after this checkpoint.
    pub(super) fn go_back(&mut self, checkpoint: &Checkpoint) -> Result<()> {
        let has_written = self.checked.bytes.max(self.ahead_end) > checkpoint.bytes;
        self.checked = checkpoint.clone();
        if !has_written {
            return Ok(());
        }

        let lost = "what was written to standard output cannot be taken back";
        let file = self.file.as_mut().context(lost)?;
        let bytes = checkpoint.bytes;
        file.set_len(bytes).and_then(|()| file.seek(SeekFrom::Start(bytes))).map_err(of_target(&self.part))?;
        self.ahead_end = 0;
        Ok(())
    }

    /// Finishes the file, verifies it, and gives it its final name.
    pub(crate) fn finish(&mut self) -> Result<Option<(BackupHead, Vec<BackupGroup>)>> {
        // An attempt that was undone may have written beyond the end of the last group.
        self.go_back(&self.checkpoint())?;

        let end = self.checked.reader.end();
        self.write(&end)?;
        std::mem::take(&mut self.checked.reader).finish()?;
        let Some(file) = &mut self.file else {
            output::checked(io::stdout().flush());
            return Ok(None);
        };
        if_supported(file.sync_all()).and_then(|()| file.rewind()).map_err(of_target(&self.part))?;
        let found = verify_from(file, &self.part)?; // on CIFS, the lock keeps every other descriptor from reading
        // Unlike a rename, a link never replaces an existing file. But many file systems have no links.
        if fs::hard_link(&self.part, &self.path).is_ok() {
            let _ = fs::remove_file(&self.part);
        } else {
            check_absent(&self.path)?;
            fs::rename(&self.part, &self.path).map_err(of_target(&self.path))?;
        }
        self.file = None;
        let dir = self.path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        // Skip the flush if the directory cannot be opened: it may be writable but not readable.
        if let Ok(opened) = File::open(dir) {
            if_supported(opened.sync_all()).map_err(of_target(dir))?;
        }
        Ok(Some(found))
    }
}

impl Drop for BackupOutput {
    /// Removes the part file of a backup that is not complete.
    fn drop(&mut self) {
        if self.file.is_some() {
            let _ = fs::remove_file(&self.part);
        }
    }
}
