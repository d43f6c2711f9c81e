//! Decides how much of the log is removed once snapshots cover it.
//!
//! The log is cut up to the second newest durable snapshot, so that the replica can fall back to that snapshot if the
//! newest file is damaged. Only `shard/resources/shrinking.rs` has the log cut up to the newest snapshot: for an idle
//! group in a WAL that is too long, and to free disk space.
//!
//! ```text
//!   log:  | ......... older snapshot | ......... newest snapshot | ......... now
//!              ^ a lagging member continues here: the cut waits for it
//! ```
//! Invariant: the log is kept for a member only while the member answers, and only while that log is smaller than the
//! snapshot that would replace it. Once a member has needed a snapshot, the log stays until it has caught up, as far
//! as disk and memory allow (`shard/resources/shrinking.rs`).

use ringraft_raft::Index;

use super::catalog::Catalog;
use super::send::SnapshotSender;
use crate::group::replication::Replication;
use crate::group::rules;
use crate::ports::storage::Storage;

/// The compaction of one replica's log.
#[derive(Debug, Default)]
pub(super) struct Compaction {
    /// The log may be cut up to this index, but was not yet.
    deferred: Option<Index>,
}

impl Compaction {
    pub(super) fn is_deferred(&self) -> bool {
        self.deferred.is_some()
    }

    /// Stops waiting for members. Returns the index up to which the log was kept for them.
    pub(super) fn take_deferred(&mut self) -> Option<Index> {
        self.deferred.take()
    }

    /// Notes that the log may be cut up to `index`.
    pub(super) fn allow(&mut self, index: Index) {
        self.deferred = self.deferred.max(Some(index));
    }

    /// Cuts as much of the allowed part as no member needs.
    pub(super) fn run(
        &mut self,
        catalog: &Catalog,
        sender: &SnapshotSender,
        replication: &mut Replication,
        applied: Index,
        storage: &mut Storage,
    ) {
        let Some(allowed) = self.deferred else { return };
        let unneeded = if storage.wal.stats().disk_full {
            allowed
        } else {
            let snapshot_bytes = storage.wal.snapshot_marks(catalog.group.0).last().map_or(0, |mark| mark.file_bytes);
            let bytes_max = rules::log_bytes_kept(sender.is_any_recovering(), snapshot_bytes);
            let sent_to = |node| sender.index_for(node);
            replication.core.compactable(allowed, sent_to, catalog.settings.timeout_ticks, bytes_max)
        };
        self.deferred = (unneeded < allowed).then_some(allowed);
        cut_log(unneeded, replication, applied, storage);
    }
}

/// Cuts the log up to `index`, which a durable snapshot covers. Entries that are not applied yet stay.
pub(super) fn cut_log(index: Index, replication: &mut Replication, applied: Index, storage: &mut Storage) {
    replication.compact(index.min(applied).min(replication.core.commit_index()), storage);
}
