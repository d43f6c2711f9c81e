//! The data directory of a node that joins an existing cluster.
//!
//! Invariant: a node gives up its id only if it never ran, so that no vote and no write is forgotten.

use std::collections::BTreeMap;
use std::path::Path;

use super::{FILE, IdentityError, IdentityFile, NodeIdentity, OWN_FILES, difference, io_error, read, sync_directory};
use crate::config::ValidNodeConfig;
use crate::topology::Topology;

impl NodeIdentity {
    /// Creates the data directory of a joining node, or opens it if it exists. `shared` and `topology` come from a
    /// member of the cluster.
    ///
    /// # Errors
    /// [`IdentityError`]; nothing was changed unless it is `Io`.
    pub fn join(
        config: &ValidNodeConfig,
        shared: &[(String, String)],
        topology: &Topology,
    ) -> Result<Self, IdentityError> {
        let own = IdentityFile::of(config);
        if read(&config.data_dir)?.is_some() {
            return Self::reopen(config, &own);
        }
        if topology.removed().binary_search(&config.id).is_ok() {
            return Err(IdentityError::IdRemoved { node: config.id });
        }
        let cluster: BTreeMap<String, String> = shared.iter().cloned().collect();
        let joined = IdentityFile::with(config.id, cluster, true, 0);
        if let Some((key, cluster, configured)) = difference(&joined, &own) {
            return Err(IdentityError::OtherCluster { key, cluster, configured });
        }
        Self::create(config, joined, Some(topology))
    }

    /// The id of the node in a data directory, if one was made there.
    ///
    /// # Errors
    /// [`IdentityError`]
    pub fn node_in(data_directory: &Path) -> Result<Option<u64>, IdentityError> {
        Ok(read(data_directory)?.map(|stored| stored.node))
    }

    /// Gives up an id that was assigned to another node, so that the directories count as empty again. Returns `false`
    /// and changes nothing if this node may have run.
    ///
    /// # Errors
    /// [`IdentityError`]
    pub fn give_up(self, config: &ValidNodeConfig) -> Result<bool, IdentityError> {
        let (data_directory, wal_directory) = (config.data_dir.as_path(), config.wal_directory());
        if !self.stored.joined || !self.stored.being_made || holds_more(&wal_directory)? {
            return Ok(false);
        }
        // Remove the data directory's identity last: as long as that file exists, the node exists.
        if config.wal_dir.is_some() {
            remove(&wal_directory)?;
        }
        remove(data_directory)?;
        Ok(true)
    }
}

/// Whether the directory holds files other than those that creating a node writes.
fn holds_more(directory: &Path) -> Result<bool, IdentityError> {
    let failed = || io_error("read the directory", directory);
    for entry in std::fs::read_dir(directory).map_err(failed())? {
        let name = entry.map_err(failed())?.file_name();
        if !OWN_FILES.iter().any(|own| name == *own) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn remove(directory: &Path) -> Result<(), IdentityError> {
    let path = directory.join(FILE);
    std::fs::remove_file(&path).map_err(io_error("remove", &path))?;
    sync_directory(directory)
}
