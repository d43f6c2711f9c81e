//! The admin messages of a backup. `engine/src/backup` says in which order a client sends them, and why.
//!
//! Invariant: each step concerns all groups of the receiving shard, and belongs to the connection that has sent it.

use rkyv::{Archive, Deserialize, Serialize};

/// The longest time for which a shard holds its writes for one request, in milliseconds.
pub const HOLD_MS_MAX: u32 = 2_000;

/// One step of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
#[repr(u8)]
pub enum BackupStep {
    /// Reads the commit index of each group that the shard leads, linearizably. The reply ends a hold.
    Survey,
    /// The shard makes no new entries. It replies when the groups that it leads have applied their whole logs.
    Hold {
        /// The hold ends by itself after this time, which is at most [`HOLD_MS_MAX`].
        time_ms: u32,
    },
    /// The shard takes a snapshot of each group as of exactly this entry, and keeps the file until it is read.
    Pin {
        /// The groups, each with its entry.
        snapshots: Vec<GroupIndex>,
    },
    /// Asks which of the pinned snapshots are finished.
    Progress,
}

/// An entry of a group's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct GroupIndex {
    /// The group.
    pub group: u32,
    /// The index of the entry.
    pub index: u64,
}

/// A replica that could take a snapshot for a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct BackupSource {
    /// Its group.
    pub group: u32,
    /// The last entry that it has applied.
    pub applied: u64,
    /// It is still taking the snapshot of another backup.
    pub is_busy: bool,
    /// Another replica had better do it: this one is moving away, or its node is short of space or memory.
    pub is_reluctant: bool,
}

/// A pinned snapshot that is finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Archive, Serialize, Deserialize)]
pub struct BackupFile {
    /// Its group.
    pub group: u32,
    /// The size of its file.
    pub file_bytes: u64,
}
