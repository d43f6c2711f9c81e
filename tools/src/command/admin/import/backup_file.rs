//! A backup as the source of an import.
//!
//! A lock that was held has a token key, whose version is its fencing token and which only its lease key removes. An
//! import gives new versions, and may come after the lease has ended. So it brings back the lock's own key, which
//! expires as it would have, and not the token, the lease and the queue.
//!
//! Invariant: no key is passed on before the whole backup was checked.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::ops::ControlFlow;
use std::os::fd::AsRawFd as _;

use anyhow::{Context, Result, anyhow};
use ringraft_client::internal::owning_token_key;
use ringraft_engine::host::CheckedBackup;
use ringraft_engine::host::restore::RestoreError;
use ringraft_net::keys::LEASE_SUFFIX;

use super::found::{End, Entry, Found, Sink};

/// The bound of the memory for token keys. Those of further locks are imported like any key, which breaks no lock: the
/// next holder overwrites them.
const LOCKS_MAX: usize = 100_000;

/// Passes the keys with the prefix to `sink`.
pub(super) fn read(file: File, sink: &mut Sink) -> Result<()> {
    let file = if file.metadata()?.is_file() { file } else { spooled(file, sink)? };

    // This path leads to the same file in both passes, also if it has no name, or a newer backup takes its name.
    let path = format!("/proc/self/fd/{}", file.as_raw_fd()).into();
    let mut token_keys = BTreeSet::new();
    let show =
        |bytes, all: u64| sink.progress.set_message(format!("checking the backup: {}%", 100 * bytes / all.max(1)));
    let note_lock = |key: &[u8]| {
        if key.ends_with(LEASE_SUFFIX) && token_keys.len() < LOCKS_MAX {
            token_keys.extend(owning_token_key(key).map(<[u8]>::to_vec));
        }
    };
    let backup = CheckedBackup::check(path, show, note_lock).map_err(described)?;

    let read = backup.for_each_key(|record| {
        if !record.key.starts_with(&sink.prefix) {
            return ControlFlow::Continue(());
        }

        let found = if token_keys.contains(owning_token_key(record.key).unwrap_or(record.key)) {
            Found::OfLock
        } else {
            let end = record.expires_ms.map(End::At);
            Found::Entry(Entry { key: record.key.to_vec(), value: record.value.to_vec(), end })
        };
        if sink.push(found).is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    read.map_err(described)
}

/// Copies a pipe into a file without a name, because a backup is read twice.
fn spooled(mut pipe: File, sink: &Sink) -> Result<File> {
    sink.progress.set_message("receiving the backup");
    let mut file = tempfile::tempfile().context("cannot make a temporary file: set TMPDIR")?;
    io::copy(&mut pipe, &mut file).context("cannot copy it into a temporary file of TMPDIR")?;
    Ok(file)
}

/// The error without the path that was read, and without the remedies that only a restore has.
fn described(error: RestoreError) -> anyhow::Error {
    match error {
        RestoreError::Backup { error, .. } => error.into(),
        RestoreError::Io { error, .. } => error.into(),
        RestoreError::PartMissing { .. } | RestoreError::Incomplete { .. } => anyhow!(
            "this is only one node's part of a backup: give all parts to `ringraft restore`, and import a backup of \
             that cluster"
        ),
        other => other.into(),
    }
}
