//! The folders of one shard during a repair.
//!
//! ```text
//!   shard-0            the log. With a file REPAIRING in it, the next start gives it up
//!   shard-0.new        the new log, until its bounds are durable. No start trusts it
//!   shard-0.next       the same once they are, until it has taken the place of shard-0
//!   shard-0.damaged/1  the log that was given up, until the replicas are whole or its space is needed
//!   shard-0.repaired   an empty file with the time of the last repair
//! ```
//! Invariant: the damaged log is not changed before all other nodes have answered. `shard-0` is that log, or is missing, until
//! the new one takes its place. So a program that knows nothing of repairs refuses the node.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::durable;

pub(crate) const MARKER: &str = "REPAIRING";
/// Bytes freed per step, and the pause between steps. To free a gigabyte at once can stall all flushes of a disk.
const FREE_BYTES: u64 = 4 << 20;
const FREE_PAUSE: Duration = Duration::from_millis(4);

/// The paths of a shard.
#[derive(Clone, Debug)]
pub(crate) struct ShardFolders {
    pub(crate) log: PathBuf,
    pub(crate) new: PathBuf,
    pub(crate) next: PathBuf,
    pub(crate) damaged: PathBuf,
    stamp: PathBuf,
}

impl ShardFolders {
    /// If the folder of the log is a link, the others lie beside its target.
    pub(crate) fn of(wal_directory: &Path, shard: u16) -> Self {
        let log = wal_directory.join(format!("shard-{shard}"));
        let log = fs::read_link(&log).map_or(log, |target| wal_directory.join(target.components()));
        let [new, next, damaged, stamp] =
            ["new", "next", "damaged", "repaired"].map(|ending| log.with_added_extension(ending));
        Self { log, new, next, damaged, stamp }
    }

    /// Whether an operator has given the log up, or it was removed during a repair.
    pub(crate) fn is_given_up(&self) -> bool {
        self.log.join(MARKER).exists() || (!self.log.exists() && self.new.exists())
    }

    /// Makes the next start give the log up.
    pub(crate) fn give_up(&self) -> io::Result<()> {
        self.check_movable()?;
        durable::replace(&self.log, MARKER, &[])
    }

    pub(crate) fn check_movable(&self) -> io::Result<()> {
        let device = |path: &Path| fs::metadata(path).map(|found| found.dev()).ok();
        if device(&self.log).is_some() && device(&self.log) != device(&self.log.join("..")) {
            return Err(io::Error::other(
                "it is a mount point, and a repair must rename it: move its files to a folder on that disk, and link to that",
            ));
        }
        Ok(())
    }

    /// The time since the last repair. It is zero if the clock was set back.
    pub(crate) fn since_repair(&self) -> Option<Duration> {
        Some(fs::metadata(&self.stamp).ok()?.modified().ok()?.elapsed().unwrap_or_default())
    }

    /// Makes the folder of the new log, or empties it. It must not go, because it may be the only sign of the repair.
    pub(crate) fn clear_new(&self) -> io::Result<()> {
        self.check_movable()?;
        fs::create_dir_all(&self.new)?;
        fs::read_dir(&self.new)?.try_for_each(|entry| fs::remove_file(entry?.path()))
    }

    /// Ends a repair that has promised nothing, if the old log is in its place.
    pub(crate) fn abandon(&self) {
        if self.log.exists() {
            fs::remove_file(self.log.join(MARKER)).ok();
            fs::remove_dir_all(&self.new).ok();
        }
    }

    /// Moves the damaged log away, durably.
    pub(crate) fn set_aside(&self) -> io::Result<()> {
        if !self.log.exists() {
            return Ok(());
        }
        File::create(&self.stamp)?.set_modified(std::time::SystemTime::now())?;
        fs::create_dir_all(&self.damaged)?;
        let free = (1..u32::MAX).map(|number| self.damaged.join(number.to_string())).find(|path| !path.exists());
        fs::rename(&self.log, free.ok_or(io::ErrorKind::AlreadyExists)?)?;
        File::open(&self.damaged)?.sync_all()?;
        self.flush_parent()
    }

    /// Finishes the renames that a crash has interrupted.
    pub(crate) fn finish_replacing(&self) -> io::Result<()> {
        if self.next.exists() {
            self.set_aside()?;
            fs::rename(&self.next, &self.log)?;
            self.flush_parent()?;
        }
        Ok(())
    }

    fn flush_parent(&self) -> io::Result<()> {
        File::open(self.damaged.join(".."))?.sync_all()
    }

    /// Removes the logs that were set aside. It takes about a second per gigabyte. Their folder stays, as the sign of a repair.
    pub(crate) fn empty_damaged(&self) -> io::Result<()> {
        let logs = fs::read_dir(&self.damaged).into_iter().flatten().flatten();
        for entry in logs.flat_map(|log| fs::read_dir(log.path())).flatten().flatten() {
            // A file that has another name too, as in a copy made of hard links, keeps its bytes.
            let Some(found) = entry.metadata().ok().filter(|found| found.is_file() && found.nlink() == 1) else {
                continue;
            };
            let file = File::options().write(true).open(entry.path())?;
            for step in (0..found.len() / FREE_BYTES).rev() {
                file.set_len(step * FREE_BYTES)?;
                std::thread::sleep(FREE_PAUSE);
            }
        }
        fs::read_dir(&self.damaged).into_iter().flatten().try_for_each(|log| fs::remove_dir_all(log?.path()))
    }

    /// Ends a repair.
    pub(crate) fn remove_damaged(&self) -> io::Result<()> {
        if self.damaged.exists() { fs::remove_dir_all(&self.damaged) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log_in(folder: &Path, text: &str) {
        fs::create_dir_all(folder).unwrap();
        fs::write(folder.join("wal.meta"), text).unwrap();
    }

    #[test]
    fn a_start_finishes_the_renames_wherever_a_crash_has_ended_them() {
        for (is_set_aside, is_link) in [(false, false), (true, false), (true, true)] {
            let wal = tempfile::tempdir().unwrap();
            if is_link {
                fs::create_dir(wal.path().join("disk")).unwrap();
                std::os::unix::fs::symlink("disk/log/", wal.path().join("shard-0")).unwrap();
            }
            let folders = ShardFolders::of(wal.path(), 0);
            log_in(&folders.log, "old");
            folders.give_up().unwrap();
            log_in(&folders.next, "new");
            if is_set_aside {
                folders.set_aside().unwrap();
            }
            ShardFolders::of(wal.path(), 0).finish_replacing().unwrap();
            assert_eq!(fs::read_to_string(wal.path().join("shard-0/wal.meta")).unwrap(), "new");
            assert_eq!(fs::read_to_string(folders.damaged.join("1/wal.meta")).unwrap(), "old");
            assert!(!folders.is_given_up() && folders.since_repair().is_some());
            folders.empty_damaged().and_then(|()| folders.remove_damaged()).unwrap();
            assert!(!folders.damaged.exists());
        }
    }

    #[test]
    fn a_missing_log_is_not_given_up_unless_a_repair_has_begun() {
        let wal = tempfile::tempdir().unwrap();
        let folders = ShardFolders::of(wal.path(), 0);
        assert!(!folders.is_given_up());
        log_in(&folders.new, "untrusted");
        folders.clear_new().unwrap();
        folders.abandon();
        assert!(folders.is_given_up() && !folders.new.join("wal.meta").exists());
    }
}
