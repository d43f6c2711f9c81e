//! File and buffer helpers shared by all parts of the production disk.
//!
//! Data path 6a/9.
//! Invariant: a file that this process did not make is written to only when its lock is held. This module knows nothing
//! of logs or snapshots.

use std::fs;
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use ::glommio::GlommioError;
use ::glommio::io::{DmaFile, ReadResult};
use ::glommio::timer::sleep;

use crate::disk::{DiskError, FileName};
use crate::folder::OpenError;
use crate::lock::try_lock;
use crate::opening::{OnProgress, OpenProgress};

/// Aligned memory for direct I/O.
pub type DmaBuffer = ::glommio::io::DmaBuffer;

/// Pause between two tries to lock a file.
const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// Memory of a [`GlommioDisk`](super::GlommioDisk).
#[derive(Debug)]
pub enum Buffer {
    /// A buffer for writing.
    Write(Rc<DmaBuffer>),
    /// The result of a read.
    Read(ReadResult),
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        match self {
            Self::Write(buffer) => buffer.as_bytes(),
            Self::Read(result) => result,
        }
    }
}

pub(crate) fn glommio_error(operation: &'static str, path: &Path) -> impl FnOnce(GlommioError<()>) -> OpenError {
    move |error| OpenError::Io { operation, path: path.to_owned(), error: error.into() }
}

pub(crate) fn disk_error(operation: &'static str, file: impl Into<FileName>, error: GlommioError<()>) -> DiskError {
    match final_error(operation, file, error) {
        DiskError::Io { errno: libc::ENOSPC | libc::EDQUOT, .. } => DiskError::NoSpace,
        DiskError::Io { errno: libc::EMFILE | libc::ENFILE, .. } => DiskError::NoDescriptors,
        error => error,
    }
}

/// An error after which nothing is tried again, whatever its number.
pub(crate) fn final_error(operation: &'static str, file: impl Into<FileName>, error: GlommioError<()>) -> DiskError {
    // Take the errno first: converting glommio's enhanced error to `io::Error` loses it.
    let errno = error.raw_os_error();
    let error: io::Error = error.into();
    let errno = errno.or(error.raw_os_error()).unwrap_or(0);
    DiskError::Io { operation, file: file.into(), errno, message: error.to_string() }
}

pub(crate) fn short(operation: &'static str, file: impl Into<FileName>, done: u64, expected: u64) -> DiskError {
    DiskError::Short { operation, file: file.into(), done, expected }
}

/// Creates a new file. An existing one is unlinked first, because a dead process may still have writes in flight to it.
pub(crate) async fn create_anew(path: &Path) -> Result<DmaFile, GlommioError<()>> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
        _ => DmaFile::create(path).await,
    }
}

/// Waits for the lock of a file, which stays held while an earlier process has writes in flight to it.
pub(crate) async fn lock_when_written(file: &impl AsRawFd, name: &str, on_progress: OnProgress<'_>) -> io::Result<()> {
    let mut tries = 0;
    while !try_lock(file)? {
        tries += 1;
        on_progress(OpenProgress::Waiting { file: name, tries });
        sleep(LOCK_PAUSE).await;
    }
    Ok(())
}

/// Waits for direct writes of a process that held no lock on the file. Preallocating allocated space changes nothing,
/// but waits for direct writes on ext4 and XFS. The wait comes first, so an error (as on a full XFS) can be ignored.
pub(crate) async fn wait_for_direct_writes(file: &DmaFile, bytes: u64) {
    if bytes > 0 {
        file.pre_allocate(bytes, true).await.ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::FileNumber;

    /// Converts an error number in both forms in which glommio reports it.
    fn converted(errno: i32) -> [DiskError; 2] {
        let source = || io::Error::from_raw_os_error(errno);
        let enhanced = GlommioError::EnhancedIoError { source: source(), op: "Writing", path: None, fd: Some(3) };
        [GlommioError::IoError(source()), enhanced].map(|error| disk_error("write", FileNumber(4), error))
    }

    /// A node survives these errors when it creates a segment. Any other error stops it.
    #[test]
    fn shortages_of_space_and_descriptors_are_recognised() {
        for errno in [libc::ENOSPC, libc::EDQUOT] {
            assert_eq!(converted(errno), [DiskError::NoSpace, DiskError::NoSpace]);
        }
        for errno in [libc::EMFILE, libc::ENFILE] {
            assert_eq!(converted(errno), [DiskError::NoDescriptors, DiskError::NoDescriptors]);
        }
    }

    #[test]
    fn any_other_error_keeps_its_number_and_names_the_file() {
        for error in converted(libc::EROFS) {
            assert!(matches!(error, DiskError::Io { errno: libc::EROFS, .. }), "{error:?}");
            assert!(error.to_string().starts_with("write of 0004.segment failed: "), "{error}");
        }
    }
}
