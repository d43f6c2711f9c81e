//! The data directory of a node that joins a cluster that is there.
//!
//! Invariant: a node gives its id up only if it never ran, so that no vote and no write is forgotten.

use std::collections::BTreeMap;
use std::path::Path;

use super::{FILE, IdentityError, IdentityFile, NodeIdentity, OWN_FILES, difference, io_error, read, sync_directory};
use crate::config::ValidNodeConfig;
use crate::topology::Topology;

impl NodeIdentity {
    /// Creates the data directory of a node that joins a cluster: `shared` and `topology` are what a member says. When it
    /// was created before, it is opened.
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

    /// Gives up an id that another node got: the directories are as good as empty then. `false`: this node may have run, and
    /// nothing is changed.
    ///
    /// # Errors
    /// [`IdentityError`]
    pub fn give_up(self, config: &ValidNodeConfig) -> Result<bool, IdentityError> {
        let (data_directory, wal_directory) = (config.data_dir.as_path(), config.wal_directory());
        if !self.stored.joined || !self.stored.being_made || holds_more(&wal_directory)? {
            return Ok(false);
        }
        // The data directory last: while its file is there, the node exists.
        if config.wal_dir.is_some() {
            remove(&wal_directory)?;
        }
        remove(data_directory)?;
        Ok(true)
    }
}

/// Whether there is anything beside what the creation of a node makes.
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
