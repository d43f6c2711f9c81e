//! `instances.json` in the data directory: the instance of each node's data directory, including this node's.
//!
//! It decides which process may connect as which node; see `shard/lifecycle/introductions.rs`. A data directory of protocol 3
//! has no such file.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::num::ParseIntError;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::IdentityError;
use crate::config::digest_of;
use crate::data_dir::disk;
use crate::data_dir::layout::INSTANCES as FILE;
use crate::shard::lifecycle::introductions::Kept;

const FORMAT: u32 = 1;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct InstancesFile {
    format: u32,
    /// See [`Kept::knows_all`].
    knows_all: bool,
    /// The instance of each node. Stored as text, because JSON parsers round large numbers.
    instances: BTreeMap<u64, String>,
    /// See [`Kept::let_in_by`].
    let_in_by: BTreeSet<u64>,
    /// Detects damage.
    digest: String,
}

impl InstancesFile {
    fn own_digest(&self) -> String {
        let nodes: Vec<String> = self.instances.keys().map(u64::to_string).collect();
        let instances = nodes.iter().map(String::as_str).zip(self.instances.values().map(String::as_str));
        let let_in_by = format!("{:?}", self.let_in_by);
        let head = [("knows_all", if self.knows_all { "true" } else { "false" }), ("let_in_by", &let_in_by)];
        format!("{:016x}", digest_of(head.into_iter().chain(instances)))
    }
}

/// Reads the stored instances. Old format: a directory of the first release has no such file, and then the result is empty.
///
/// # Errors
/// The file is damaged or cannot be read.
pub fn read(directory: &Path) -> Result<Kept, IdentityError> {
    let path = directory.join(FILE);
    let bytes = match std::fs::read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Kept::default()),
        Err(error) => return Err(super::io_error("read", &path)(error)),
    };
    let damaged = |problem: String| IdentityError::Damaged { path: path.clone(), problem };
    let stored: InstancesFile = serde_json::from_slice(&bytes).map_err(|error| damaged(error.to_string()))?;
    if stored.format != FORMAT {
        return Err(damaged(format!("its format is {}, but this release reads format {FORMAT}", stored.format)));
    }
    if stored.digest != stored.own_digest() {
        return Err(damaged(String::from("its digest does not match its values")));
    }
    let number = |(node, text): (u64, String)| text.parse().map(|instance| (node, instance));
    let instances = stored.instances.into_iter().map(number).collect::<Result<_, ParseIntError>>();
    let instances = instances.map_err(|error| damaged(error.to_string()))?;
    Ok(Kept { instances, knows_all: stored.knows_all, let_in_by: stored.let_in_by })
}

/// Replaces the file atomically and durably.
///
/// # Errors
/// An I/O error. The file is never left partly written.
pub fn write(directory: &Path, kept: &Kept) -> io::Result<()> {
    let instances = kept.instances.iter().map(|(node, number)| (*node, number.to_string())).collect();
    let (knows_all, let_in_by) = (kept.knows_all, kept.let_in_by.clone());
    let mut stored = InstancesFile { format: FORMAT, knows_all, instances, let_in_by, digest: String::new() };
    stored.digest = stored.own_digest();
    disk::write(&directory.join(FILE), &serde_json::to_vec_pretty(&stored).expect("plain maps and numbers"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instances_are_found_again_and_damage_is_named() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(read(directory.path()).unwrap(), Kept::default());
        let instances = BTreeMap::from([(1, u64::MAX), (7, 3)]);
        let kept = Kept { instances, knows_all: true, let_in_by: BTreeSet::from([7]) };
        write(directory.path(), &kept).unwrap();
        assert_eq!(read(directory.path()).unwrap(), kept);
        let path = directory.path().join(FILE);
        let whole = std::fs::read_to_string(&path).unwrap();
        for (before, after) in [(r#""3""#, r#""4""#), ("true", "false")] {
            std::fs::write(&path, whole.replace(before, after)).unwrap();
            let error = read(directory.path()).unwrap_err().to_string();
            assert!(error.contains(FILE) && error.contains("damaged"), "{error}");
        }
    }
}
