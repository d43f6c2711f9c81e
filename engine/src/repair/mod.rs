//! Finds the damaged shards of a stopped node, and gives them up. The node's next start repairs them (`shard/repair`).
//!
//! Invariant: a log counts as damaged only if a start would refuse it, and not because it belongs elsewhere or is missing.

mod folders;

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use ringraft_wal::inspect::{InspectError, Log};
use ringraft_wal::{RecoveryError, SnapshotName, WalIdentity};

pub(crate) use self::folders::ShardFolders;
use crate::config::NodeConfig;
use crate::identity::{IdentityError, NodeIdentity, is_of_one_node};
use crate::snapshot::{FileLoader, load_newest};

/// Why a node cannot be prepared for a repair.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RepairError {
    /// The node runs, or its identity cannot be read.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// A folder is not what it should be.
    #[error("{}: {problem}", path.display())]
    Folder {
        /// The folder.
        path: PathBuf,
        /// What is wrong, and the remedy.
        problem: String,
    },
}

fn refused(path: &Path, problem: &(impl ToString + ?Sized)) -> RepairError {
    RepairError::Folder { path: path.to_owned(), problem: problem.to_string() }
}

/// Whether a log that recovery refuses is damaged. Else it is whole, and meant for another node, setting or release.
pub(crate) fn is_damage(error: &RecoveryError) -> bool {
    !matches!(
        error,
        RecoveryError::Geometry { .. } | RecoveryError::Identity { .. } | RecoveryError::MetaVersion { .. }
    )
}

/// Whether an error of the system means that the disk cannot read a block.
pub(crate) fn is_bad_block(error: &io::Error) -> bool {
    [libc::EIO, libc::EBADMSG, libc::ENODATA].map(Some).contains(&error.raw_os_error())
}

/// A stopped node, locked until this value is dropped.
#[derive(Debug)]
pub struct StoppedNode {
    wal_directory: PathBuf,
    config: NodeConfig,
    identity: NodeIdentity,
}

impl StoppedNode {
    /// Locks the node. `wal_directory` is needed if the log is outside the data directory.
    ///
    /// # Errors
    /// The node runs, or the folders hold no node.
    pub fn open(data_directory: &Path, wal_directory: Option<&Path>) -> Result<Self, RepairError> {
        let identity = NodeIdentity::of_survivor(data_directory)?;
        let identity = identity.ok_or_else(|| refused(data_directory, "it is not the data directory of a node"))?;
        if let Some(path) = wal_directory
            && !is_of_one_node(data_directory, path)?
        {
            return Err(refused(path, "it is not the wal_dir of this node"));
        }
        let config = NodeConfig::of_shared(&identity.shared()).map_err(|error| refused(data_directory, &error))?;
        Ok(Self {
            wal_directory: wal_directory.map_or_else(|| data_directory.join("wal"), Path::to_owned),
            config,
            identity,
        })
    }

    /// The number of its shards.
    #[must_use]
    pub fn shards(&self) -> u16 {
        self.config.shards
    }

    /// Reads a shard as a start would. Returns what is damaged, or that the shard was given up before.
    ///
    /// # Errors
    /// Its log is missing, belongs elsewhere, or may not be read.
    pub fn damage(&self, shard: u16) -> Result<Option<String>, RepairError> {
        let folders = ShardFolders::of(&self.wal_directory, shard);
        let log = match Log::open(&folders.log) {
            _ if folders.is_given_up() => return Ok(Some(String::from("it was given up before"))),
            Ok(log) => log,
            Err(InspectError::Recovery(error)) if is_damage(&error) => return Ok(Some(error.to_string())),
            Err(InspectError::Io { what, error }) if is_bad_block(&error) => {
                return Ok(Some(format!("{what}: {error}")));
            }
            Err(InspectError::Io { error, .. }) if error.kind() == io::ErrorKind::NotFound => {
                return Err(refused(
                    &folders.log,
                    "there is no log. Name the node's wal_dir with --wal-dir, or mount its disk",
                ));
            }
            Err(error) => return Err(refused(&folders.log, &error)),
        };
        let cluster = self.config.cluster_id.0;
        if log.identity() != (WalIdentity { cluster, node: self.identity.node(), shard: u32::from(shard) }) {
            return Err(refused(&folders.log, &format!("this is the log of {}", log.identity())));
        }
        let mut buffer = vec![0; 1 << 20];
        let read = |name: SnapshotName, loader: &mut FileLoader| {
            read_file(&folders.log.join(name.to_string()), loader, &mut buffer)
        };
        let recovered = log.recovered();
        let missing = recovered.groups.keys().find_map(|group| recovered.check_snapshots(*group).err());
        let unloaded = || load_newest(recovered, crc32c::crc32c(&cluster), self.config.limits(), read, |_, _| {}).err();
        Ok(missing.map(|error| error.to_string()).or_else(|| unloaded().map(|error| error.to_string())))
    }

    /// Makes the next start give up the log of a shard, and repair it.
    ///
    /// # Errors
    /// Its folder cannot be written, or could not be renamed.
    pub fn give_up(&self, shard: u16) -> Result<(), RepairError> {
        let folders = ShardFolders::of(&self.wal_directory, shard);
        if folders.is_given_up() { Ok(()) } else { folders.give_up().map_err(|error| refused(&folders.log, &error)) }
    }
}

/// Feeds a snapshot file to its loader.
pub(crate) fn read_file(path: &Path, loader: &mut FileLoader, buffer: &mut [u8]) -> Result<(), String> {
    let mut file = File::open(path).map_err(|error| error.to_string())?;
    loop {
        match file.read(buffer).map_err(|error| error.to_string())? {
            0 => return Ok(()),
            count => loader.push(&buffer[..count]).map_err(|error| error.to_string())?,
        }
    }
}
