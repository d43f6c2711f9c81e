//! Reads a whole backup and checks it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context, Result};
use ringraft_engine::snapshot::{BackupGroup, BackupHead, BackupReader};
use ringraft_engine::state_machine::{KeyRecord, RESERVED};

/// The size of the buffer for verifying a backup, in bytes.
const READ_BYTES: usize = 1 << 20;

/// Reads and checks the backup in a file, or on standard input.
pub(crate) fn verify(path: &Path) -> Result<(BackupHead, Vec<BackupGroup>)> {
    if path == Path::new("-") {
        return verify_from(io::stdin().lock(), path);
    }
    verify_from(File::open(path).with_context(|| format!("cannot read {}", path.display()))?, path)
}

/// Reads and checks a whole backup. The key counts exclude the cluster's own keys, which any group may have.
pub(super) fn verify_from(mut file: impl Read, path: &Path) -> Result<(BackupHead, Vec<BackupGroup>)> {
    let (mut reader, mut buffer, mut own) = (BackupReader::default(), vec![0; READ_BYTES], BTreeMap::new());
    loop {
        let count = file.read(&mut buffer).with_context(|| format!("cannot read {}", path.display()))?;
        if count == 0 {
            let (head, mut groups) = reader.finish().with_context(|| path.display().to_string())?;
            own.into_iter().for_each(|(group, keys): (u32, u64)| groups[group as usize].keys -= keys);
            return Ok((head, groups));
        }
        let count_own = |group, key: KeyRecord<'_>| {
            if key.key.starts_with(RESERVED) {
                *own.entry(group).or_default() += 1;
            }
        };
        reader.push(&buffer[..count], count_own).with_context(|| path.display().to_string())?;
    }
}
