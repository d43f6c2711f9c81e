//! The stream of a snapshot: a state machine as a sequence of records.
//!
//! ```text
//!   StateMachine ── writer ──> records ──┬── loader ──────> StateMachine
//!                                        └── key_reader ──> keys alone
//! ```
//! The store and the sessions write their own records. So they use `records`, `copy_on_write` and `load_error`, which
//! know neither of them. Files and chunks are in `crate::snapshot`.

pub(super) mod copy_on_write;
pub(super) mod key_reader;
pub(super) mod load_error;
pub(super) mod loader;
pub(super) mod records;
pub(super) mod writer;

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
