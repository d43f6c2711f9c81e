//! The owner of a node's data directory: the name of every file, and the order in which maintenance changes them.
//!
//! ```text
//!   the files that are there ──> next_steps(task) ──> the host or the simulator carries them out, one by one
//!   (`Files`)                    (`rules.rs`)         (`disk.rs`)
//! ```
//! Invariants:
//! - Steps follow from the files alone. So after a crash between any two, the next start finds the rest.
//! - A step is durable before the next one begins.
//! - No step discards a sound replica.

mod carry;
pub(crate) mod disk;
pub mod layout;
mod old_formats;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

pub use self::carry::{Carry, NewShard};
pub use self::layout::{Layout, ShardDirectories};
pub use self::rules::next_steps;

/// A read-only view of a real or simulated file system.
pub trait Files {
    /// Whether a file or directory exists.
    fn has(&self, path: &Path) -> bool;
    /// The entries of a directory, sorted. A missing directory has none.
    fn list(&self, dir: &Path) -> Vec<PathBuf>;
    /// The content of a small file.
    fn text(&self, path: &Path) -> Option<String>;
    /// The target of a symbolic link.
    fn link(&self, path: &Path) -> Option<PathBuf>;
}

/// A maintenance task. An unnamed `u16` field is the number of the shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Task {
    /// Gives a node the number of shards that its cluster wants. It is repeated until it has no more steps.
    Start {
        /// The number in `identity.json`.
        shards: u16,
        /// The number in the topology; `None` once a [`Step::Carry`] has failed.
        wanted: Option<u16>,
    },
    /// Finishes a [`Task::ReplaceLog`] that a crash has interrupted, before the shard opens its log.
    Open(u16),
    /// Marks the log for repair, so that the next start does not use it. This deletes nothing.
    Discard(u16),
    /// Makes an empty directory for the new log of a repair.
    BeginRepair(u16),
    /// Cancels a repair whose new log has not replaced the old one yet.
    AbandonRepair(u16),
    /// Sets the damaged log aside, and replaces it with the new one.
    ReplaceLog(u16),
    /// Removes the damaged log before the repair has ended.
    FreeSpace(u16),
    /// Removes the damaged log, and the sign of the repair.
    EndRepair(u16),
    /// Makes a node from a backup, in empty directories.
    Restore,
    /// Removes what an unfinished restore has left.
    UndoRestore {
        /// Whether the unfinished restore has written to the log directory. If not, that directory may belong to
        /// another node.
        owns_logs: bool,
    },
}

/// One change of the files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Makes a directory, unless it exists.
    CreateDirectory(PathBuf),
    /// Writes a small file atomically.
    Write(PathBuf, String),
    /// Moves a file or directory atomically.
    Rename(PathBuf, PathBuf),
    /// Removes a file, or a directory with its content. A crash may leave any part of that.
    Remove(PathBuf),
    /// Writes new logs from old ones. A crash may leave any part of them.
    Carry(Carry),
    /// Records this number of shards in `identity.json`.
    SetShards(u16),
    /// Writes the identity, snapshots and logs of a restored node. A crash may leave any part of them.
    CopyBackup,
}
