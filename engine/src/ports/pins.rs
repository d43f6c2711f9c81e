//! The snapshots that backups need from this shard. `shard/backups/` pins them, and all who remove files look here.
//!
//! Invariants:
//! - The file of a pinned snapshot stays, even if newer ones replace it or its replica is dropped.
//! - A replica stays while it takes a pinned snapshot.

use std::collections::BTreeMap;

use ringraft_raft::{GroupId, Index};
use ringraft_wal::SnapshotName;

/// The pinned snapshots, each with whether its file is finished.
#[derive(Debug, Default)]
pub(crate) struct Pins(BTreeMap<SnapshotName, bool>);

impl FromIterator<(SnapshotName, bool)> for Pins {
    fn from_iter<I: IntoIterator<Item = (SnapshotName, bool)>>(pins: I) -> Self {
        Self(pins.into_iter().collect())
    }
}

impl Pins {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn has(&self, name: SnapshotName) -> bool {
        self.0.contains_key(&name)
    }

    /// The index of the pinned snapshot that the replica of `group` has yet to finish. There is at most one.
    pub(crate) fn unfinished(&self, GroupId(group): GroupId) -> Option<Index> {
        let mut of_group = self.0.range(SnapshotName { group, index: 0 }..=SnapshotName { group, index: Index::MAX });
        of_group.find(|(_, is_finished)| !**is_finished).map(|(name, _)| name.index)
    }
}
