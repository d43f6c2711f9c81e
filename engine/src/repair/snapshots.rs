//! Loads the snapshot files of a directory, and distinguishes damage from other causes: permissions, limits, or a bug.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::num::NonZero;
use std::path::Path;

use ringraft_wal::{Recovered, SnapshotName};
use rustix::fs::{Advice, fadvise};

use crate::config::NodeConfig;
use crate::snapshot::{FileLoader, LoadFailure, Loaded, load_within};

/// The bytes that are read at once. Loading them takes about half a millisecond.
const READ_BYTES: usize = 128 << 10;
/// The bytes that were read are dropped from the page cache in steps of this size, because nothing reads them there
/// again.
const CACHED_BYTES_MAX: u64 = 4 << 20;

/// Why a snapshot was not loaded.
#[derive(Debug)]
pub(crate) struct Unloaded {
    pub(crate) text: String,
    pub(crate) is_damage: bool,
}

/// Whether an error of the system means that the disk cannot read a block.
pub(crate) fn is_bad_block(error: &io::Error) -> bool {
    [libc::EIO, libc::EBADMSG, libc::ENODATA].map(Some).contains(&error.raw_os_error())
}

/// Feeds a file to its loader, for as long as `goes_on` holds. `goes_on` receives the size of each piece.
pub(crate) fn read_file(
    path: &Path,
    loader: &mut FileLoader,
    mut goes_on: impl FnMut(usize) -> bool,
) -> Result<(), Unloaded> {
    let unread = |error: io::Error| Unloaded { text: error.to_string(), is_damage: is_bad_block(&error) };
    let (mut file, mut buffer) = (File::open(path).map_err(unread)?, vec![0; READ_BYTES]);
    let mut offset = 0;
    loop {
        let count = file.read(&mut buffer).map_err(unread)?;
        offset += count as u64;
        if count == 0 || offset.is_multiple_of(CACHED_BYTES_MAX) {
            _ = fadvise(&file, 0, NonZero::new(offset), Advice::DontNeed);
        }
        if !goes_on(count) {
            return Err(Unloaded { text: String::from("the node was asked to stop"), is_damage: false });
        } else if count == 0 {
            return Ok(());
        }
        let refused = |error: LoadFailure| Unloaded {
            text: error.to_string(),
            is_damage: !matches!(error, LoadFailure::State(_)),
        };
        loader.push(&buffer[..count]).map_err(refused)?;
    }
}

/// Runs [`load_within`] over the files of a directory. The last file that was tried decides whether a failure is damage.
pub(crate) fn load_dir(
    dir: &Path,
    recovered: &Recovered,
    config: &NodeConfig,
    budget_bytes: u64,
    mut goes_on: impl FnMut(usize) -> bool,
    skipped: impl FnMut(SnapshotName, &str),
) -> Result<BTreeMap<u32, Loaded>, Unloaded> {
    let mut is_damage = true;
    let read = |name: SnapshotName, loader: &mut FileLoader| {
        let read = read_file(&dir.join(name.to_string()), loader, &mut goes_on);
        is_damage = read.as_ref().map_or_else(|unloaded| unloaded.is_damage, |()| !loader.is_complete());
        read.map_err(|unloaded| unloaded.text)
    };
    let loaded =
        load_within(budget_bytes, recovered, crc32c::crc32c(&config.cluster_id.0), config.limits(), read, skipped);
    loaded.map_err(|error| Unloaded { text: format!("{}: {error}", dir.display()), is_damage })
}
