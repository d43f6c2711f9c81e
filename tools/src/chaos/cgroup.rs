//! A memory cgroup, of version 1 or 2: the kernel kills a process in it that takes more than its limit.
//!
//! Invariant: dropping it removes it, if its processes have ended.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

const ROOT: &str = "/sys/fs/cgroup";

/// A cgroup.
#[derive(Debug)]
pub(super) struct Cgroup {
    dir: PathBuf,
}

impl Cgroup {
    /// Makes one for the node `id` of this process.
    pub(super) fn create(id: u64, bytes: u64) -> Result<Self> {
        let first = Path::new(ROOT).join("memory");
        let (parent, limit, swap) = if first.join("memory.limit_in_bytes").exists() {
            (first, "memory.limit_in_bytes", "memory.swappiness")
        } else {
            (PathBuf::from(ROOT), "memory.max", "memory.swap.max")
        };
        let dir = parent.join(format!("ringraft-chaos-{}-{id}", std::process::id()));
        let needs = || format!("needs a memory cgroup in {}, and the permissions of root", parent.display());
        fs::create_dir(&dir).with_context(needs)?;
        let made = Self { dir };
        fs::write(made.dir.join(limit), bytes.to_string()).with_context(needs)?;
        let _ = fs::write(made.dir.join(swap), "0"); // a kernel without swap has no such file
        Ok(made)
    }

    /// A process joins by writing its id into this file.
    pub(super) fn processes(&self) -> PathBuf {
        self.dir.join("cgroup.procs")
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        let _ = fs::remove_dir(&self.dir);
    }
}
