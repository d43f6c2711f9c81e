//! Access to the kernel's `/sys` and `/proc` files, under a root that tests can replace.
//!
//! Invariant: callers use the machine's paths (`/sys/...`), whatever the root. A missing or unreadable file gives
//! `None`.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The most bytes that are read from one file: far more than `/proc/interrupts` has on the largest machines.
const BYTES_MAX: u64 = 64 << 20;

/// The root: `/`, or a made-up tree.
pub(super) struct Tree(PathBuf);

impl Tree {
    pub(super) fn new(root: &Path) -> Self {
        Self(fs::canonicalize(root).unwrap_or_else(|_| root.to_owned()))
    }

    fn at(&self, path: impl AsRef<Path>) -> PathBuf {
        let path = path.as_ref();
        self.0.join(path.strip_prefix("/").unwrap_or(path))
    }

    /// The trimmed contents of a file.
    pub(super) fn text(&self, path: impl AsRef<Path>) -> Option<String> {
        let mut bytes = Vec::new();
        File::open(self.at(path)).ok()?.take(BYTES_MAX).read_to_end(&mut bytes).ok()?;
        Some(String::from_utf8_lossy(&bytes).trim().to_owned())
    }

    /// The names in a directory, sorted; none if there is no such directory.
    pub(super) fn names(&self, dir: impl AsRef<Path>) -> Vec<String> {
        let entries = fs::read_dir(self.at(dir)).into_iter().flatten().flatten();
        let mut names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort_unstable();
        names
    }

    /// Resolves the symbolic links in a path.
    pub(super) fn real(&self, path: impl AsRef<Path>) -> Option<PathBuf> {
        let real = fs::canonicalize(self.at(path)).ok()?;
        Some(Path::new("/").join(real.strip_prefix(&self.0).ok()?))
    }

    /// Resolves the symbolic links in the existing prefix of a path.
    pub(super) fn resolved(&self, path: &Path) -> PathBuf {
        let below = |above: &Path| Some(self.real(above)?.join(path.strip_prefix(above).ok()?).components().collect());
        path.ancestors().find_map(below).unwrap_or_else(|| path.to_owned())
    }

    /// The directory itself, or the nearest one above it, that has an entry of this name.
    pub(super) fn nearest_with<'a>(&self, name: &str, dir: &'a Path) -> Option<&'a Path> {
        dir.ancestors().find(|dir| self.at(dir).join(name).exists())
    }

    /// Whether a file has write permission. The files of driver-managed interrupts do not.
    pub(super) fn is_writable(&self, path: impl AsRef<Path>) -> bool {
        fs::metadata(self.at(path)).is_ok_and(|file| file.permissions().mode() & 0o222 != 0)
    }

    /// Gives a setting another value.
    pub(super) fn write(&self, path: &str, value: &str) -> io::Result<()> {
        let mut file = OpenOptions::new().write(true).truncate(true).open(self.at(path))?;
        file.write_all(format!("{value}\n").as_bytes())
    }
}
