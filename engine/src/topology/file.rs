//! `topology.json` in the data directory: the newest known topology, with which a restarted node finds its peers.
//!
//! Invariants: the file is replaced atomically (temporary file, fsync, rename, fsync of the directory). A topology read
//! from it is valid.
//! The file is only a cache. Group 0 is the source of truth, and overrides it.

use std::io;
use std::path::Path;

use crate::data_dir::{disk, layout};

use super::{Topology, TopologyError};

/// The file.
pub const NAME: &str = layout::TOPOLOGY;

/// Why the file cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// An I/O error.
    #[error("cannot read {NAME}: {0}")]
    Io(#[from] io::Error),
    /// The file holds no valid topology.
    #[error(
        "{NAME} is damaged: {0}; remove it if this node is a founding member of the cluster, otherwise replace the \
         node"
    )]
    Invalid(#[from] TopologyError),
}

impl FileError {
    /// Reading again may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Io(_))
    }
}

impl Topology {
    /// Reads the topology in a data directory; `None` if there is no file.
    ///
    /// # Errors
    /// The file is unreadable or invalid.
    pub fn read_file(directory: &Path) -> Result<Option<Self>, FileError> {
        match std::fs::read(directory.join(NAME)) {
            Ok(bytes) => Ok(Some(Self::decode(&bytes)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Writes the topology to a data directory, atomically and durably.
    ///
    /// # Errors
    /// An I/O error. The file is never left partly written.
    pub fn write_file(&self, directory: &Path) -> io::Result<()> {
        if self.next_shards.is_some() {
            disk::write(&directory.join(layout::RESHARDED), &[])?;
        }
        disk::write(&directory.join(NAME), &self.encode())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ringraft_raft::NodeId;

    #[test]
    fn a_topology_is_found_again_and_damage_is_named() {
        let directory = tempfile::tempdir().unwrap();
        let nodes = [(NodeId(1), vec![String::from("a:1")]), (NodeId(2), vec![String::from("b:1")])];
        let first = Topology::initial(nodes, 4, 1, 3).unwrap();
        assert!(Topology::read_file(directory.path()).unwrap().is_none());
        first.write_file(directory.path()).unwrap();
        assert_eq!(Topology::read_file(directory.path()).unwrap(), Some(first.clone()));
        let second = first.remove(NodeId(2)).unwrap().unwrap();
        second.write_file(directory.path()).unwrap();
        assert_eq!(Topology::read_file(directory.path()).unwrap(), Some(second));
        std::fs::write(directory.path().join(NAME), "{}").unwrap();
        let error = Topology::read_file(directory.path()).unwrap_err();
        assert!(!error.is_retryable() && error.to_string().contains("damaged"), "{error}");
    }
}
