//! A disk probe: a prewritten, synced file whose blocks are overwritten and flushed with plain system calls.
//!
//! Invariant: measured writes only overwrite existing blocks, as the WAL does, so they change no metadata.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rustix::fs::OFlags;

/// Bytes of one write.
pub const BLOCK_BYTES: usize = 4096;

/// How the name of each file begins. The id of its process follows.
const PREFIX: &str = ".ringraft-probe-";

/// Removes the files of processes that were killed.
fn remove_leftovers(dir: &Path) {
    for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let owner = name.to_str().and_then(|name| name.strip_prefix(PREFIX)?.split_once('-')?.0.parse::<u32>().ok());
        if owner.is_some_and(|pid| !Path::new(&format!("/proc/{pid}")).exists()) {
            _ = std::fs::remove_file(entry.path());
        }
    }
}

/// The files of this process that exist.
fn existing() -> MutexGuard<'static, BTreeSet<PathBuf>> {
    static EXISTING: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    EXISTING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Removes all files, and calls `end` to end the process. No other thread can create one meanwhile.
pub fn remove_all_and(end: impl FnOnce()) {
    let existing = existing();
    for path in existing.iter() {
        _ = std::fs::remove_file(path);
    }
    end();
}

/// A prewritten, synced file that is deleted on drop.
#[derive(Debug)]
pub struct Scratch {
    /// The file, opened with the requested flags.
    pub file: File,
    /// The file's path.
    pub path: PathBuf,
    blocks: u64,
    block: AlignedBlock,
}

impl Scratch {
    /// Creates the file, named after this process and `name`, and opens it with `flags`. Like a node, it does without
    /// direct I/O if the file system has none.
    ///
    /// # Errors
    /// The directory is not writable, or does not support these flags.
    pub fn create(dir: &Path, name: &str, flags: OFlags, blocks: u64) -> io::Result<Self> {
        remove_leftovers(dir);
        let path = dir.join(format!("{PREFIX}{}-{name}", std::process::id()));
        let mut plain = {
            let mut existing = existing();
            existing.insert(path.clone());
            File::create(&path).map_err(|error| said(&format!("cannot create {}", path.display()), &error))?
        };
        let mut scratch = Self { file: plain.try_clone()?, path, blocks, block: AlignedBlock::new(5) };
        let zeros = vec![0; BLOCK_BYTES];
        for _ in 0..blocks {
            plain.write_all(&zeros).map_err(|error| said("cannot write to the directory", &error))?;
        }
        plain.sync_all()?;
        let open = |flags: OFlags| {
            OpenOptions::new().read(true).write(true).custom_flags(flags.bits() as i32).open(&scratch.path)
        };
        let opened = match open(flags) {
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => open(flags - OFlags::DIRECT),
            opened => opened,
        };
        let cannot = |error| said(&format!("cannot open {} for direct I/O", scratch.path.display()), &error);
        scratch.file = opened.map_err(cannot)?;
        if blocks > 0 {
            let cannot = |error| said(&format!("cannot write {BLOCK_BYTES} bytes with direct I/O"), &error);
            scratch.write(0).map_err(cannot)?;
        }
        Ok(scratch)
    }

    /// Overwrites block `number`, modulo the file's block count.
    ///
    /// # Errors
    /// An I/O error.
    pub fn write(&self, number: u64) -> io::Result<()> {
        self.file.write_all_at(self.block.bytes(), number % self.blocks.max(1) * BLOCK_BYTES as u64)
    }

    /// Overwrites one block and waits until it is durable. Returns the elapsed time.
    ///
    /// # Errors
    /// An I/O error.
    pub fn flush(&self, number: u64) -> io::Result<Duration> {
        let before = Instant::now();
        self.write(number)?;
        self.file.sync_data()?;
        Ok(before.elapsed())
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
        existing().remove(&self.path);
    }
}

fn said(what: &str, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{what}: {error}"))
}

/// One block of memory, aligned as direct I/O wants it.
#[derive(Debug)]
struct AlignedBlock {
    memory: Vec<u8>,
    start: usize,
}

impl AlignedBlock {
    fn new(fill: u8) -> Self {
        let memory = vec![fill; 2 * BLOCK_BYTES];
        let start = memory.as_ptr().align_offset(BLOCK_BYTES);
        Self { memory, start }
    }

    fn bytes(&self) -> &[u8] {
        &self.memory[self.start..self.start + BLOCK_BYTES]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_aligned() {
        for fill in 0..20 {
            let block = AlignedBlock::new(fill);
            assert_eq!(block.bytes().as_ptr() as usize % BLOCK_BYTES, 0);
            assert_eq!(block.bytes().len(), BLOCK_BYTES);
        }
    }

    #[test]
    fn the_file_keeps_its_size_and_goes_away() {
        let dir = tempfile::tempdir().unwrap();
        let scratch = Scratch::create(dir.path(), "a", OFlags::empty(), 2).unwrap();
        for number in 0..5 {
            scratch.flush(number).unwrap();
        }
        assert_eq!(std::fs::read(&scratch.path).unwrap(), [5; 2 * BLOCK_BYTES]);
        drop(scratch);
        assert_eq!(dir.path().read_dir().unwrap().count(), 0);
        let nowhere = dir.path().join("nowhere");
        let error = Scratch::create(&nowhere, "a", OFlags::empty(), 2).unwrap_err().to_string();
        assert!(error.contains("cannot create") && error.contains("nowhere"), "{error}");
    }
}
