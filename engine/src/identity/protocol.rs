//! `protocol.json` in the data directory: the oldest protocol version that any member speaks.
//!
//! `ports/cluster_protocol.rs` says how it is found. Old format: a directory of 0.1.3 or older has no such file.

use std::io;
use std::path::Path;

use ringraft_net::wire::OldestProtocol;
use serde::{Deserialize, Serialize};

use crate::config::digest_of;
use crate::data_dir::disk;
use crate::data_dir::layout::PROTOCOL as FILE;
use crate::ports::cluster_protocol::ClusterProtocol;

#[derive(Serialize, Deserialize)]
struct ProtocolFile {
    epoch: u64,
    generation: u64,
    at_least: u16,
    at_most: u16,
    /// Detects damage.
    digest: String,
}

fn digest(oldest: OldestProtocol) -> String {
    let OldestProtocol { epoch, generation, at_least, at_most } = oldest;
    let values = format!("{epoch} {generation} {at_least} {at_most}");
    format!("{:016x}", digest_of([("oldest", values.as_str())].into_iter()))
}

/// What the file holds in a new data directory.
#[must_use]
pub fn of_new_node(joins: bool) -> OldestProtocol {
    ClusterProtocol::of_new_node(joins).oldest()
}

/// Reads the stored version; `None` if there is no file.
///
/// # Errors
/// The file is damaged or cannot be read.
pub(crate) fn read(directory: &Path) -> io::Result<Option<OldestProtocol>> {
    let bytes = match std::fs::read(directory.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        read => read?,
    };

    let stored: ProtocolFile = serde_json::from_slice(&bytes)?;
    let ProtocolFile { epoch, generation, at_least, at_most, .. } = stored;
    let oldest = OldestProtocol { epoch, generation, at_least, at_most };
    if stored.digest != digest(oldest) {
        return Err(io::Error::other("its digest does not match its values"));
    }
    Ok(Some(oldest))
}

/// Replaces the file atomically and durably.
///
/// # Errors
/// An I/O error. The file is never left partly written.
pub(crate) fn write(directory: &Path, oldest: OldestProtocol) -> io::Result<()> {
    let OldestProtocol { epoch, generation, at_least, at_most } = oldest;
    let stored = ProtocolFile { epoch, generation, at_least, at_most, digest: digest(oldest) };
    disk::write(&directory.join(FILE), &serde_json::to_vec_pretty(&stored)?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OLDEST: OldestProtocol = OldestProtocol { epoch: 4, generation: 6, at_least: 7, at_most: 10 };
    const GOLDEN: &str = r#"{"epoch":4,"generation":6,"at_least":7,"at_most":10,"digest":"0a21156539734134"}"#;

    #[test]
    fn the_file_is_golden() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(read(directory.path()).unwrap(), None);
        write(directory.path(), OLDEST).unwrap();
        let text = std::fs::read_to_string(directory.path().join(FILE)).unwrap();
        assert_eq!(text.split_whitespace().collect::<String>(), GOLDEN);
        assert_eq!(read(directory.path()).unwrap(), Some(OLDEST));
    }

    proptest! {
        #[test]
        fn a_damaged_file_gives_no_other_version(at in 0..GOLDEN.len(), byte in b' '..b'~') {
            let (directory, mut bytes) = (tempfile::tempdir().unwrap(), Vec::from(GOLDEN));
            bytes[at] = byte;
            std::fs::write(directory.path().join(FILE), bytes).unwrap();
            prop_assert!(read(directory.path()).ok().is_none_or(|found| found == Some(OLDEST)));
        }
    }
}
