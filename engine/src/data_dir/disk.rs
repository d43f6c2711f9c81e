//! The real file system: what `rules.rs` sees of it, and the steps on it. All calls block.
//!
//! Invariant: a change is durable when its call has succeeded.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::layout::ShardDirectories;
use super::{Files, Step};

/// Bytes freed at a time, and the pause after that. To free a gigabyte at once can stall all flushes of a disk.
const FREE_BYTES: u64 = 4 << 20;
const FREE_PAUSE: Duration = Duration::from_millis(4);

/// The files of this machine.
pub(crate) struct OnDisk;

impl Files for OnDisk {
    fn has(&self, path: &Path) -> bool {
        path.exists()
    }

    fn list(&self, dir: &Path) -> Vec<PathBuf> {
        let mut paths: Vec<_> = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
        paths.sort();
        paths
    }

    fn text(&self, path: &Path) -> Option<String> {
        fs::read_to_string(path).ok()
    }

    fn link(&self, path: &Path) -> Option<PathBuf> {
        fs::read_link(path).ok()
    }
}

/// Carries out a step. The caller itself must perform the steps that write logs or identities.
pub(crate) fn perform(step: &Step) -> io::Result<()> {
    match step {
        Step::CreateDirectory(path) => fs::create_dir_all(path).and_then(|()| flush_parent(path)),
        Step::Write(path, text) => write(path, text.as_bytes()),
        Step::Rename(from, to) => {
            fs::rename(from, to).and_then(|()| flush_parent(to)).and_then(|()| flush_parent(from))
        }
        Step::Remove(path) => remove(path),
        Step::Carry(_) | Step::SetShards(_) | Step::CopyBackup => unreachable!("{step:?} needs the configuration"),
    }
}

/// Writes a small file. After a crash it has its old or its new content, and a temporary file `NAME.new` may be left.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = if bytes.is_empty() { path.to_owned() } else { path.with_added_extension("new") };
    let mut file = File::create(&temporary)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&temporary, path)?;
    flush_parent(path)
}

/// Removes a file, or a directory with its content, if it is there.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.and_then(|()| flush_parent(path)),
    }
}

/// Empties the files at or below a path. It takes about a second per gigabyte.
pub(crate) fn free_slowly(path: &Path) -> io::Result<()> {
    let found = fs::symlink_metadata(path)?;
    if found.is_dir() {
        return OnDisk.list(path).iter().try_for_each(|entry| free_slowly(entry));
    }
    // Do not truncate a file that has another hard link, for example in a copy of the directory.
    if found.is_file() && found.nlink() == 1 {
        let file = File::options().write(true).open(path)?;
        for step in (0..found.len() / FREE_BYTES).rev() {
            file.set_len(step * FREE_BYTES)?;
            std::thread::sleep(FREE_PAUSE);
        }
    }
    Ok(())
}

/// Makes the entries of a directory durable.
pub(crate) fn flush(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

fn flush_parent(path: &Path) -> io::Result<()> {
    flush(path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new(".")))
}

/// Checks that the directory of a log can be renamed.
pub(crate) fn check_movable(log: &Path) -> io::Result<()> {
    let device = |path: &Path| fs::metadata(path).map(|found| found.dev()).ok();
    if device(log).is_some() && device(log) != device(&log.join("..")) {
        return Err(io::Error::other(
            "it is a mount point, and a repair must rename it: move its files to a directory on that disk, and link to that",
        ));
    }
    Ok(())
}

/// The time since the last repair of a shard. It is zero if the clock was set back.
pub(crate) fn since_repair(dirs: &ShardDirectories) -> Option<Duration> {
    Some(SystemTime::now().duration_since(fs::metadata(&dirs.stamp).ok()?.modified().ok()?).unwrap_or_default())
}
