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
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow, ensure};
use ringraft_client::internal::owning_token_key;
use ringraft_engine::host::CheckedBackup;
use ringraft_engine::host::restore::RestoreError;
use ringraft_engine::snapshot::BackupError;
use ringraft_net::keys::LEASE_SUFFIX;

use super::found::{End, Entry, Found, Sink};

/// The bound of the memory for token keys.
const LOCKS_MAX: usize = 100_000;

/// Passes the keys with the prefix to `sink`.
pub(super) fn read(file: File, sink: &mut Sink) -> Result<()> {
    ensure!(!file.metadata()?.is_dir(), "it is a directory: give a file that `ringraft backup` has written");

    // With `sudo -u USER ringraft import - < FILE`, the shell has opened a file that this user may not open again.
    let can_reopen = file.metadata()?.is_file() && File::open(path_of(&file)).is_ok();
    let file = if can_reopen { file } else { spooled(file, sink)? };

    let mut token_keys = BTreeSet::new();
    let mut locks = 0_usize;
    let show =
        |bytes, all: u64| sink.progress.set_message(format!("checking the backup: {}%", 100 * bytes / all.max(1)));
    let note_lock = |key: &[u8]| {
        let Some(token_key) = token_key_of_lease(key, &sink.prefix) else { return };
        locks += 1;
        if locks <= LOCKS_MAX {
            token_keys.insert(token_key.to_vec());
        }
    };
    let backup = CheckedBackup::check(path_of(&file), show, note_lock).map_err(described)?;

    // The token key of a lock that was not noted would be imported like any key, and stay for ever.
    ensure!(
        locks <= LOCKS_MAX,
        "{locks} locks are held among the keys to import, and one import can skip the tokens of at most {LOCKS_MAX}: \
         import in parts with --prefix"
    );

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

/// A path that leads to the same file in both passes, also if it has no name, or a newer backup takes its name.
fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// If `key` is the lease of a lock whose internal keys may have the prefix, returns the token key of that lock.
fn token_key_of_lease<'a>(key: &'a [u8], prefix: &[u8]) -> Option<&'a [u8]> {
    if !key.ends_with(LEASE_SUFFIX) {
        return None;
    }

    // The lease and the queue begin with the token key, so a prefix that is longer than that may still select them.
    owning_token_key(key).filter(|token_key| token_key.starts_with(prefix) || prefix.starts_with(token_key))
}

/// Copies what can be read only once into a file without a name, because a backup is read twice.
fn spooled(mut input: File, sink: &Sink) -> Result<File> {
    sink.progress.set_message("receiving the backup");
    let mut file = tempfile::tempfile().context("cannot make a temporary file: set TMPDIR")?;
    io::copy(&mut input, &mut file).context("cannot copy it into a temporary file of TMPDIR")?;
    Ok(file)
}

/// The error without the path that was read, and without the remedies that only a restore has.
fn described(error: RestoreError) -> anyhow::Error {
    match error {
        RestoreError::Backup { error: error @ BackupError::Other, .. } => {
            anyhow!("{error}: decompress a backup first, and give an export to `ringraft put-batch`")
        }
        RestoreError::Backup { error, .. } => error.into(),
        RestoreError::Io { error, .. } => error.into(),
        RestoreError::PartMissing { .. } | RestoreError::Incomplete { .. } => anyhow!(
            "this is only one node's part of a backup: give all parts to `ringraft restore`, and import a backup of \
             that cluster"
        ),
        other => other.into(),
    }
}
