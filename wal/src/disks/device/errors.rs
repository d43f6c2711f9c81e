//! The errors of the production disk.

use std::io;

use ::glommio::GlommioError;

use crate::disk::{DiskError, FileName};

/// Keeps the error number, which glommio's own conversion loses.
pub(crate) fn from_glommio(error: GlommioError<()>) -> io::Error {
    error.raw_os_error().map_or_else(|| error.into(), io::Error::from_raw_os_error)
}

/// A read or write that stayed short.
#[derive(Debug, thiserror::Error)]
#[error("it ended after {done} of {expected} bytes")]
pub(crate) struct Short {
    pub(crate) done: u64,
    pub(crate) expected: u64,
}

pub(crate) fn disk_error(operation: &'static str, file: impl Into<FileName>, error: io::Error) -> DiskError {
    match error.raw_os_error() {
        Some(libc::ENOSPC | libc::EDQUOT) => DiskError::NoSpace,
        Some(libc::EMFILE | libc::ENFILE) => DiskError::NoDescriptors,
        _ => final_error(operation, file, error),
    }
}

/// Converts an I/O error into one that is never retried, even if its error number says that the disk is full.
pub(crate) fn final_error(operation: &'static str, file: impl Into<FileName>, error: io::Error) -> DiskError {
    let file = file.into();
    match error.downcast() {
        Ok(Short { done, expected }) => DiskError::Short { operation, file, done, expected },
        Err(error) => {
            DiskError::Io { operation, file, errno: error.raw_os_error().unwrap_or(0), message: error.to_string() }
        }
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
        [GlommioError::IoError(source()), enhanced].map(|error| disk_error("write", FileNumber(4), from_glommio(error)))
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
