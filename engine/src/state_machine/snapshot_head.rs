//! The summary of a state that its snapshot begins with.

use ringraft_raft::EntryId;

/// Describes the state in a snapshot. The loaded state must match it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotHead {
    /// The last entry that was applied.
    pub last: EntryId,
    /// The state's hash after it, see [`super::StateDigest`].
    pub state_hash: u64,
    /// Live keys.
    pub key_count: u64,
    /// Open sessions.
    pub session_count: u64,
}
