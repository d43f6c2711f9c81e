//! The files in which a kernel shows a machine, below a root that a test can replace.
//!
//! Invariant: paths are those of the machine (`/sys/...`), whatever the root is; what is missing or unreadable is `None`.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Far above `/proc/interrupts` of the largest machines.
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

    /// A file without the white space around its text.
    pub(super) fn text(&self, path: impl AsRef<Path>) -> Option<String> {
        let mut bytes = Vec::new();
        File::open(self.at(path)).ok()?.take(BYTES_MAX).read_to_end(&mut bytes).ok()?;
        Some(String::from_utf8_lossy(&bytes).trim().to_owned())
    }

    /// The names in a folder, sorted; none if there is no such folder.
    pub(super) fn names(&self, folder: impl AsRef<Path>) -> Vec<String> {
        let entries = fs::read_dir(self.at(folder)).into_iter().flatten().flatten();
        let mut names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort_unstable();
        names
    }

    /// Where a path leads through symbolic links.
    pub(super) fn real(&self, path: impl AsRef<Path>) -> Option<PathBuf> {
        let real = fs::canonicalize(self.at(path)).ok()?;
        Some(Path::new("/").join(real.strip_prefix(&self.0).ok()?))
    }

    /// The same for a path that may not exist: as far as it does.
    pub(super) fn resolved(&self, path: &Path) -> PathBuf {
        let below = |above: &Path| Some(self.real(above)?.join(path.strip_prefix(above).ok()?).components().collect());
        path.ancestors().find_map(below).unwrap_or_else(|| path.to_owned())
    }

    /// The folder itself, or the nearest one above it, that has an entry of this name.
    pub(super) fn nearest_with<'a>(&self, name: &str, folder: &'a Path) -> Option<&'a Path> {
        folder.ancestors().find(|folder| self.at(folder).join(name).exists())
    }

    /// Whether the kernel lets root write a file: those of interrupts that a driver placed have no such permission.
    pub(super) fn is_writable(&self, path: impl AsRef<Path>) -> bool {
        fs::metadata(self.at(path)).is_ok_and(|file| file.permissions().mode() & 0o222 != 0)
    }

    /// Gives a setting another value.
    pub(super) fn write(&self, path: &str, value: &str) -> io::Result<()> {
        let mut file = OpenOptions::new().write(true).truncate(true).open(self.at(path))?;
        file.write_all(format!("{value}\n").as_bytes())
    }
}
