//! Replaces or removes a small file atomically, with blocking I/O.
//!
//! Invariant: after a power failure the file has either its old or its new content. After a successful call it has the
//! new content.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

/// Writes `name` in `directory` through the temporary file `name.new`.
///
/// # Errors
/// An I/O error. The old file is still in place, unless only the final sync of the directory failed.
pub(crate) fn replace(directory: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    let temporary = directory.join(format!("{name}.new"));
    let mut file = File::create(&temporary)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    std::fs::rename(&temporary, directory.join(name))?;
    File::open(directory)?.sync_all()
}

/// Removes `name` from `directory`, if it is there.
///
/// # Errors
/// An I/O error.
pub(crate) fn remove(directory: &Path, name: &str) -> io::Result<()> {
    match std::fs::remove_file(directory.join(name)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => File::open(directory)?.sync_all(),
    }
}
