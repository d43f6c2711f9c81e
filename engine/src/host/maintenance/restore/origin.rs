//! What backups say about the cluster that they come from, which a restore keeps unless it is told otherwise.
//!
//! The head of a backup has the replication factor, and whether TLS was required. Up to release 0.1.4 it had neither.
//! But group 0 has the users, and the topology once that has changed, so most such backups still show both.
//!
//! Invariant: data counts as secured if any of its backups shows that.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use ringraft_access::Document;

use super::READ_BYTES;
use crate::snapshot::{BLOCK_BYTES, BackupHead, BackupReader};
use crate::state_machine::{ACCESS_KEY, TOPOLOGY_KEY};
use crate::topology::Topology;

/// The cluster that a backup comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// Its number of groups.
    pub groups: u32,
    /// Its replication factor, if the backups show it.
    pub replication_factor: Option<u32>,
    /// Whether it admitted only clients with credentials.
    pub was_secured: bool,
}

impl Origin {
    /// Reads the beginning of one backup, or of all parts of one. `None` if there is none or one cannot be read; a
    /// restore then reports why.
    #[must_use]
    pub fn of(backups: &[PathBuf]) -> Option<Self> {
        let mut origin =
            Self { groups: head_of(backups.first()?)?.groups, replication_factor: None, was_secured: false };
        let mut logged_factor = None;
        for path in backups {
            let head = head_of(path)?;
            let says_all = head.part.is_none() && head.replication_factor.is_some() && head.tls_required.is_some();
            let control = if says_all { ControlKeys::default() } else { ControlKeys::read(path)? };

            origin.was_secured |= was_secured(head.tls_required, control.users.as_deref());
            origin.replication_factor = origin.replication_factor.max(head.replication_factor);
            logged_factor = logged_factor.or(control.replication_factor);
        }

        // The head of a part has the factor that its node knew last, and that node may have missed a change.
        origin.replication_factor = logged_factor.or(origin.replication_factor);
        Some(origin)
    }
}

/// The head of a backup. `None` if the path is not a regular file that begins with one.
#[must_use]
pub fn head_of(backup: &Path) -> Option<BackupHead> {
    // What is read from a pipe is lost to the next reader.
    if !backup.is_file() {
        return None;
    }
    let mut block = [0; BLOCK_BYTES];
    File::open(backup).ok()?.read_exact(&mut block).ok()?;

    let mut reader = BackupReader::default();
    reader.push(&block, |_, _| {}).ok()?;
    reader.head().cloned()
}

/// Whether a backup has secured data, by its head and by its document of `users`.
pub(super) fn was_secured(tls_required: Option<bool>, users: Option<&[u8]>) -> bool {
    match users.map(Document::decode) {
        None => tls_required == Some(true),
        // Only TLS tells users apart, so they are the sign of it where the head is silent.
        Some(Ok(document)) => document.enforced || tls_required.unwrap_or(!document.users.is_empty()),
        // A node admits no client under a document that it cannot read.
        Some(Err(_)) => true,
    }
}

/// What the cluster's own keys in group 0 say.
#[derive(Default)]
struct ControlKeys {
    users: Option<Vec<u8>>,
    replication_factor: Option<u32>,
}

impl ControlKeys {
    /// Reads a backup up to the end of its first group.
    fn read(backup: &Path) -> Option<Self> {
        let mut file = File::open(backup).ok()?;
        let mut reader = BackupReader::default();
        let mut buffer = vec![0; READ_BYTES];
        let mut found = Self::default();
        while reader.groups().is_empty() {
            let count = file.read(&mut buffer).ok().filter(|count| *count > 0)?;
            reader.push(&buffer[..count], |_, key| found.note(key.key, key.value)).ok()?;
        }
        Some(found)
    }

    fn note(&mut self, key: &[u8], value: &[u8]) {
        if key == ACCESS_KEY {
            self.users = Some(value.to_vec());
        } else if key == TOPOLOGY_KEY {
            self.replication_factor = Topology::decode(value).ok().map(|topology| topology.replication_factor());
        }
    }
}
