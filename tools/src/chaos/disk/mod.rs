//! A disk that fails on demand: our own FUSE file system over a directory.
//!
//! Invariants: unflushed writes are kept only in memory, so a power loss loses them. A failed flush discards its data,
//! like the page caches of ext4, XFS and Btrfs (Rebello et al., ATC 2020). Flushed data is in the directory.
//! `O_DIRECT` and `O_DSYNC` are supported; a write on an `O_DSYNC` handle flushes itself. Creating, renaming or
//! removing a name becomes durable when its directory is flushed.
//! Preallocated space is never lost: the new file length is durable at once.
//!
//! ```text
//!   node ── kernel ── FUSE ──▶ FileSystem ──▶ Queue (stall, delay, errors) ──▶ Files: unsynced writes │ directory
//! ```

mod faults;
mod file_system;
mod files;
mod names;
mod queue;
mod unsynced;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use fuser::{BackgroundSession, Config, MountOption};

use faults::Faults;
pub use faults::Settings;
use file_system::FileSystem;
use files::Files;

const UNMOUNT_TIMEOUT: Duration = Duration::from_secs(10);

/// The effect of a power loss on unflushed writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// All are lost, and all changes of names with them.
    All,
    /// Torn writes: this seed decides for each 512-byte sector whether it survives. The oldest name changes are kept.
    SomeSectors(u64),
}

/// The damage done by a power loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lost {
    /// Sectors that are gone.
    pub sectors: u64,
    /// Unsynced sectors that survived anyway.
    pub kept: u64,
    /// Creations, renames and removals that were undone.
    pub names: u64,
}

/// A mounted disk.
#[derive(Debug)]
pub struct FaultyDisk {
    mounted_at: PathBuf,
    faults: Arc<Faults>,
    files: Arc<Files>,
    session: Option<BackgroundSession>,
}

impl FaultyDisk {
    /// Mounts the directory `backing` at `at`; both are made if they do not exist.
    ///
    /// # Errors
    /// When FUSE is not available or the permissions are missing.
    pub fn mount(backing: &Path, at: &Path) -> Result<Self> {
        for dir in [backing, at] {
            fs::create_dir_all(dir).with_context(|| format!("cannot make {}", dir.display()))?;
        }
        let faults = Arc::new(Faults::default());
        let files = Files::over(backing, &backing.with_extension("removed"));
        let files = Arc::new(files.with_context(|| format!("cannot use {}", backing.display()))?);
        let file_system = FileSystem::new(Arc::clone(&files), Arc::clone(&faults))?;
        let mut config = Config::default();
        config.mount_options = vec![MountOption::FSName(String::from("ringraft-chaos")), MountOption::NoAtime];
        let session = fuser::spawn_mount(file_system, at, &config);
        let session = session.with_context(|| format!("cannot mount a FUSE file system at {}", at.display()))?;
        Ok(Self { mounted_at: at.to_owned(), faults, files, session: Some(session) })
    }

    /// Sets the faults that apply from now on.
    pub fn set(&self, settings: Settings) {
        self.faults.set(settings);
    }

    /// Cuts the power: all requests are held, and `loss` decides which unflushed data survives. Kill the node next,
    /// then call [`Self::switch_off`].
    ///
    /// # Errors
    /// When the surviving data cannot be written to the directory.
    pub fn cut_power(&self, loss: Loss) -> Result<()> {
        self.faults.hold_all();
        self.files.lose(loss)
    }

    /// Fails the dead node's pending requests, so that the kernel can release it. Pending writes may be torn.
    pub fn switch_off(&self) {
        self.faults.switch_off();
    }

    /// The damage done by the last power loss; complete once the node is gone.
    #[must_use]
    pub fn lost(&self) -> Lost {
        self.files.lost()
    }

    /// Does the writes that were set aside ([`Settings::late_writes`]), however late they are.
    pub fn land(&self) {
        self.faults.land();
    }

    /// Requests that met a fault so far.
    #[must_use]
    pub fn faults_met(&self) -> u64 {
        self.faults.hit()
    }

    /// Switches the power on, without faults.
    pub fn power_on(&self) {
        self.faults.set(Settings::default());
        self.faults.land(); // last, or a write set aside in between would never land
    }
}

impl Drop for FaultyDisk {
    fn drop(&mut self) {
        self.power_on();
        let Some(session) = self.session.take() else { return };
        // The kernel tears an io_uring down after its process is gone, and holds the files until then.
        let deadline = Instant::now() + UNMOUNT_TIMEOUT;
        while let Err(error) = unmount(&self.mounted_at) {
            if Instant::now() > deadline {
                // Keep the session: remaining users of the mount are served until this process ends.
                eprintln!("ringraft: cannot unmount {}: {error}", self.mounted_at.display());
                return;
            }
            thread::sleep(Duration::from_millis(50));
        }
        if let Err(error) = session.join() {
            eprintln!("ringraft: the file system of {} failed: {error}", self.mounted_at.display());
        }
    }
}

fn unmount(at: &Path) -> rustix::io::Result<()> {
    rustix::mount::unmount(at, rustix::mount::UnmountFlags::empty())
}
