//! Reads the keys of clients out of a backup, by the rules of a restore, for a cluster that is running.
//!
//! A backup is read twice. Damage may lie in its last block, and a key may come before the record that says how the
//! time of its group's log differs from the clocks.
//!
//! Invariant: a [`CheckedBackup`] exists only for a file that was whole, and had every group.

use std::io;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::slice;

use ringraft_raft::EntryId;

use super::restore::{RestoreError, read};
use crate::snapshot::BackupHead;
use crate::state_machine::{KeyRecord, LogOffsets, RESERVED};

/// A backup that was read to its end once.
#[derive(Debug)]
pub struct CheckedBackup {
    path: PathBuf,
    head: BackupHead,
    highest: EntryId,
    offsets: LogOffsets,
}

impl CheckedBackup {
    /// Reads a regular file. `progress` gets the bytes read and the total, and `each` the name of every key.
    ///
    /// # Errors
    /// The file cannot be read, is damaged, or lacks a group.
    pub fn check(
        path: PathBuf,
        mut progress: impl FnMut(u64, u64),
        mut each: impl FnMut(&[u8]),
    ) -> Result<Self, RestoreError> {
        let mut offsets = LogOffsets::default();
        let (head, highest) = read(slice::from_ref(&path), &mut offsets, &mut progress, |_, key| {
            each(key.key);
            Ok(())
        })?;
        Ok(Self { path, head, highest, offsets })
    }

    /// Calls `each` with every key that is not the cluster's own. Its expiry is a time of the wall clocks.
    ///
    /// # Errors
    /// The file has changed since the check, or `each` has stopped the reading.
    pub fn for_each_key(&self, mut each: impl FnMut(KeyRecord<'_>) -> ControlFlow<()>) -> Result<(), RestoreError> {
        let mut offsets = self.offsets.clone();
        let (head, highest) = read(slice::from_ref(&self.path), &mut offsets, &mut |_, _| {}, |_, key| {
            if key.key.starts_with(RESERVED) || each(key).is_continue() {
                return Ok(());
            }
            Err(RestoreError::Io { path: self.path.clone(), error: io::ErrorKind::Interrupted.into() })
        })?;

        if head == self.head && highest == self.highest { Ok(()) } else { Err(RestoreError::Changed) }
    }
}
