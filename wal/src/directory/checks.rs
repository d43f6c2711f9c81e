//! Checks of a WAL's directory before its files are read: its lock, its file system and unexpected files. Also the errors
//! of opening a directory.
//!
//! This module uses plain system calls and makes no decisions about the log itself.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::OFlags;

use super::mounts::file_system_of;
use crate::disk::FileNumber;
use crate::format::batch;
use crate::format::meta;
use crate::format::reach;
use crate::recovery::{Recovery, RecoveryError};
use crate::snapshots::{PART_SUFFIX, SnapshotFile, SnapshotName};

/// `O_DSYNC`. In rustix 1.1, `OFlags::DSYNC` is `O_SYNC`, which also flushes the times of the file.
pub const DSYNC: OFlags = OFlags::from_bits_retain(libc::O_DSYNC.cast_unsigned());

const LOCK_NAME: &str = "wal.lock";
/// The file systems that keep their data only in memory.
const IN_MEMORY: [&str; 3] = ["tmpfs", "ramfs", "devtmpfs"];
const PROBE_NAME: &str = "wal.probe";
/// `wal.meta` and snapshots are written in units of this size, whatever `block_bytes` is.
const SECTOR_BYTES_MAX: u64 = 4_096;

/// Why a WAL's directory could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The directory's contents cannot be recovered.
    #[error("{}: {error}", directory.display())]
    Recovery {
        /// The directory.
        directory: PathBuf,
        /// Why.
        error: Box<RecoveryError>,
    },
    /// Another process has it open.
    #[error("{}: another process uses this write-ahead log; stop it first", directory.display())]
    Locked {
        /// The directory.
        directory: PathBuf,
    },
    /// The file system does not do direct I/O.
    #[error(
        "{}: the file system ({file_system}) does not support direct I/O; put this directory on ext4 or XFS \
         (not tmpfs, ramfs or a network file system)",
        directory.display()
    )]
    DirectIo {
        /// The directory.
        directory: PathBuf,
        /// The type of the file system.
        file_system: String,
    },
    /// The file system reports flushes that it does not carry out.
    #[error(
        "{}: this is {file_system}, which ignores flushes, so a crash would lose acknowledged writes; put this directory \
         on a volume that is backed by a disk",
        directory.display()
    )]
    IgnoresFlushes {
        /// The directory.
        directory: PathBuf,
        /// What kind of file system it is.
        file_system: &'static str,
    },
    /// The device wants larger blocks.
    #[error("{}: the disk has sectors of {device} bytes; {}", directory.display(), sector_remedy(*device))]
    Alignment {
        /// The directory.
        directory: PathBuf,
        /// The device's unit.
        device: u64,
    },
    /// No space for the first segments.
    #[error("{}: no space for the first segments ({needed} bytes): free some, or set segment_bytes lower for a new directory", directory.display())]
    NoSpace {
        /// The directory.
        directory: PathBuf,
        /// The bytes needed.
        needed: u64,
    },
    /// A system call failed.
    #[error("{}: cannot {operation}: {error}", path.display())]
    Io {
        /// The operation that failed.
        operation: &'static str,
        /// The affected path.
        path: PathBuf,
        /// The error.
        error: io::Error,
    },
}

fn sector_remedy(sector_bytes: u64) -> String {
    if sector_bytes > SECTOR_BYTES_MAX {
        return format!("use a disk with sectors of at most {SECTOR_BYTES_MAX} bytes");
    }
    format!(
        "a new node needs block_bytes = {sector_bytes} or more. A log that was created with less cannot change: keep it on \
         a disk with smaller sectors, or replace the node"
    )
}

impl OpenError {
    /// Whether the disk is full and nothing else is wrong: an existing log of this version needs no more space.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        match self {
            Self::NoSpace { .. } => true,
            Self::Io { error, .. } => matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded),
            _ => false,
        }
    }
}

pub(crate) fn io_error(operation: &'static str, path: &Path) -> impl FnOnce(io::Error) -> OpenError {
    move |error| OpenError::Io { operation, path: path.to_owned(), error }
}

/// Locks the directory for as long as the file lives.
pub(crate) fn lock(directory: &Path) -> Result<File, OpenError> {
    let path = directory.join(LOCK_NAME);
    let lock = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path)
        .map_err(io_error("open the lock file", &path))?;
    match lock.try_lock() {
        Ok(()) => Ok(lock),
        Err(fs::TryLockError::WouldBlock) => Err(OpenError::Locked { directory: directory.to_owned() }),
        Err(fs::TryLockError::Error(error)) => Err(io_error("lock", &path)(error)),
    }
}

/// Checks that a log with blocks of this size can be written in an existing directory. It leaves nothing behind.
///
/// # Errors
/// The file system keeps data in memory or has no direct I/O, or the sectors of its disk are too large.
pub fn check_direct_io(directory: &Path, block_bytes: usize) -> Result<(), OpenError> {
    let file_system = file_system_of(directory);
    let refused = || OpenError::DirectIo { directory: directory.to_owned(), file_system: file_system.clone() };
    if IN_MEMORY.contains(&file_system.as_str()) {
        return Err(refused());
    }
    // Try `O_DIRECT` on the existing `wal.meta` before creating a probe file: a full XFS cannot even create an empty
    // file.
    let (path, mut options) = (directory.join(PROBE_NAME), File::options());
    let existing = options.read(true).custom_flags(libc::O_DIRECT).open(directory.join(meta::FILE_NAME));
    let opened = existing.or_else(|_| options.create(true).truncate(true).write(true).open(&path));
    fs::remove_file(&path).ok(); // the file may not exist
    match opened {
        Ok(_) => {}
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => return Err(refused()),
        Err(error) => return Err(io_error("create a file", &path)(error)),
    }
    match queue_setting(directory, "logical_block_size") {
        Some(device) if device > SECTOR_BYTES_MAX.min(block_bytes as u64) => {
            Err(OpenError::Alignment { directory: directory.to_owned(), device })
        }
        _ => Ok(()),
    }
}

/// Whether an existing directory is on a disk whose file system has no direct I/O.
#[must_use]
pub fn lacks_direct_io(directory: &Path) -> bool {
    let checked = check_direct_io(directory, SECTOR_BYTES_MAX as usize);
    matches!(checked, Err(OpenError::DirectIo { file_system, .. }) if !IN_MEMORY.contains(&file_system.as_str()))
}

/// Whether the disk of a directory has poll queues. glommio then spins while it reads or writes there.
#[must_use]
pub fn is_polled(directory: &Path) -> bool {
    queue_setting(directory, "io_poll") == Some(1) && queue_setting(directory, "rotational") == Some(0)
}

/// A queue attribute that the kernel reports for a directory's disk. A partition has the queue of its disk.
fn queue_setting(directory: &Path, name: &str) -> Option<u64> {
    let device = fs::metadata(directory).ok()?.dev();
    let device = format!("/sys/dev/block/{}:{}", rustix::fs::major(device), rustix::fs::minor(device));
    let read = |queue: &str| fs::read_to_string(format!("{device}/{queue}/{name}")).ok();
    read("queue").or_else(|| read("../queue"))?.trim().parse().ok()
}

/// Whether any segment file exists, even if the first is missing.
pub(crate) fn has_segments(directory: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(directory)? {
        if Path::new(&entry?.file_name()).extension().is_some_and(|extension| extension == "segment") {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The finished snapshot files, and the names of those that are being written, both in order.
pub(crate) fn snapshots(directory: &Path) -> io::Result<(Vec<SnapshotFile>, Vec<SnapshotName>)> {
    let (mut finished, mut parts) = (Vec::new(), Vec::new());
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let file_name = entry.file_name();
        let Some(file_name) = file_name.to_str() else { continue };
        if let Some(name) = SnapshotName::parse(file_name) {
            finished.push(SnapshotFile { name, bytes: entry.metadata()?.len() });
        }
        parts.extend(file_name.strip_suffix(PART_SUFFIX).and_then(SnapshotName::parse));
    }
    finished.sort_unstable();
    parts.sort_unstable();
    Ok((finished, parts))
}

/// Checks that the file after the `counted` ones holds no batch. It may exist half-created.
pub(crate) fn uncounted(directory: &Path, counted: u32) -> io::Result<Option<RecoveryError>> {
    let file = FileNumber(counted);
    let mut start = Vec::new();
    match File::open(directory.join(file.to_string())) {
        Ok(opened) => opened.take(batch::HEADER_BYTES as u64).read_to_end(&mut start)?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    Ok(Recovery::holds_batches(&start).then_some(RecoveryError::Uncounted { file, counted }))
}

/// The content of `wal.reach`. A file that is missing or cannot be read proves nothing, like a damaged one.
pub(crate) fn reach(directory: &Path) -> Vec<u8> {
    let mut note = Vec::new();
    let file = File::open(directory.join(reach::FILE_NAME));
    file.and_then(|file| file.take(reach::FILE_BYTES as u64).read_to_end(&mut note)).ok();
    note
}
