//! Taking a snapshot of the state machine: a stream of records as of one entry, made in slices while entries are
//! applied.
//!
//! Invariants: the stream is the state as of the entry that was applied last when the snapshot began, whatever is
//! applied between its slices; at most one snapshot runs at a time; a slice does a bounded amount of work. Sessions
//! come first, since they all change at once under load; keys follow. The saved pre-images are at most as large as the
//! state at the start. `snapshot_pending_bytes` reports their size; above a bound, the caller ignores its
//! limit of bytes per second. It knows nothing of files and chunks; `crate::snapshot` does. The record layout is in
//! `records`.
//!
//! ```text
//!   begin_snapshot -> head      apply  slice  apply  apply  slice  slice (answers: no more)
//!                      as of here ^
//! ```

use super::SnapshotHead;
use crate::state_machine::{StateMachine, rules};

/// A snapshot cannot begin, since another one is not finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a snapshot of this group is being taken already")]
pub struct SnapshotRuns;

impl SnapshotRuns {
    /// Always true: the running snapshot will end.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        true
    }
}

impl StateMachine {
    /// The head of a snapshot of the current state.
    #[must_use]
    pub fn snapshot_head(&self) -> SnapshotHead {
        SnapshotHead {
            last: self.last_applied,
            state_hash: self.digest().hash,
            key_count: (self.store.len() + self.store.counted()) as u64,
            session_count: self.sessions.len() as u64,
        }
    }

    /// Begins a snapshot as of the last applied entry.
    ///
    /// # Errors
    /// Another snapshot is running.
    pub fn begin_snapshot(&mut self) -> Result<SnapshotHead, SnapshotRuns> {
        if self.snapshot_runs() {
            return Err(SnapshotRuns);
        }
        Ok(rules::begin_snapshot(self))
    }

    /// A snapshot has begun and its last slice was not taken.
    #[must_use]
    pub fn snapshot_runs(&self) -> bool {
        self.store.is_copying()
    }

    /// Bytes of pre-images that wait for the next slices.
    #[must_use]
    pub fn snapshot_pending_bytes(&self) -> usize {
        self.sessions.pending_bytes() + self.store.pending_bytes()
    }

    /// Bounds the pre-images from now on. Returns `false` if an earlier bound was reached: abort the snapshot then.
    pub(crate) fn bound_pre_images(&mut self, bytes_max: usize) -> bool {
        self.store.bound_pending(bytes_max)
    }

    /// Appends the next bytes of the stream to `out`: about `bytes_max`, at most one record more, perhaps fewer or
    /// none. Returns whether more remains; if not, the snapshot is complete.
    ///
    /// # Panics
    /// When no snapshot runs.
    pub fn snapshot_slice(&mut self, out: &mut Vec<u8>, bytes_max: usize) -> bool {
        assert!(self.snapshot_runs(), "a slice of a snapshot that did not begin");
        let end = out.len().saturating_add(bytes_max);
        self.sessions.copy_slice(out, end) || self.store.copy_slice(out, end)
    }

    /// Aborts the running snapshot, if any, and drops its pre-images.
    pub fn abort_snapshot(&mut self) {
        self.sessions.abort_copy();
        self.store.abort_copy();
    }
}
