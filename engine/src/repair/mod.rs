//! Finds the damaged shards of a stopped node, and marks their logs to be discarded. The node's next start repairs them (`shard/repair`).
//!
//! Invariant: a log counts as damaged only if a start would refuse it, and not because it belongs elsewhere or is missing.

mod snapshots;

use std::io;
use std::path::{Path, PathBuf};

use ringraft_wal::inspect::{InspectError, Log};
use ringraft_wal::{RecoveryError, WalIdentity};

pub(crate) use self::snapshots::{Unloaded, is_bad_block, load_dir, read_file};
use crate::config::NodeConfig;
use crate::data_dir::disk::{self, OnDisk};
use crate::data_dir::{Layout, Task, next_steps};
use crate::identity::{IdentityError, NodeIdentity, is_of_one_node, promises};
use crate::topology::Topology;

/// Why a node cannot be prepared for a repair.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RepairError {
    /// The node runs, or its identity cannot be read.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// A directory is not what it should be.
    #[error("{}: {problem}", path.display())]
    Directory {
        /// The directory.
        path: PathBuf,
        /// What is wrong, and the remedy.
        problem: String,
    },
}

fn refused(path: &Path, problem: &(impl ToString + ?Sized)) -> RepairError {
    RepairError::Directory { path: path.to_owned(), problem: problem.to_string() }
}

/// Whether a log that recovery refuses is damaged. Otherwise the log is intact, but meant for another node, setting or
/// release.
pub(crate) fn is_damage(error: &RecoveryError) -> bool {
    !matches!(
        error,
        RecoveryError::Version { .. }
            | RecoveryError::Geometry { .. }
            | RecoveryError::Identity { .. }
            | RecoveryError::MetaVersion { .. }
    )
}

/// A stopped node, locked until this value is dropped.
#[derive(Debug)]
pub struct StoppedNode {
    layout: Layout,
    config: NodeConfig,
    identity: NodeIdentity,
    /// Whether its cluster has no other node.
    is_alone: bool,
}

impl StoppedNode {
    /// Whether a shard keeps its copy, because it holds acknowledged writes that the other nodes have lost.
    ///
    /// # Errors
    /// `promises.json` is damaged or cannot be read.
    pub fn holds_lost_writes(&self, shard: u16) -> Result<bool, RepairError> {
        Ok(promises::read(&self.layout.data)?.keeps_copy(self.identity.node(), shard, self.shards()))
    }

    /// Locks the node. `wal_directory` is needed if the log is outside the data directory.
    ///
    /// # Errors
    /// The node runs, or the directories hold no node.
    pub fn open(data_directory: &Path, wal_directory: Option<&Path>) -> Result<Self, RepairError> {
        let identity = if data_directory.is_file() { None } else { NodeIdentity::of_survivor(data_directory)? };
        let identity = identity.ok_or_else(|| refused(data_directory, "it is not the data directory of a node"))?;
        if let Some(path) = wal_directory
            && !is_of_one_node(data_directory, path)?
        {
            return Err(refused(path, "it is not the wal_dir of this node"));
        }
        let config = NodeConfig::of_shared(&identity.shared()).map_err(|error| refused(data_directory, &error))?;
        // Ignore an unreadable topology here: the next start reports it.
        let topology = Topology::read_file(data_directory).ok().flatten();
        Ok(Self {
            is_alone: topology.is_some_and(|topology| topology.nodes().len() == 1),
            layout: Layout::new(data_directory, wal_directory),
            config,
            identity,
        })
    }

    /// The number of its shards.
    #[must_use]
    pub fn shards(&self) -> u16 {
        self.config.shards
    }

    /// Reads a shard as a start would. Returns what is damaged, or that the shard was discarded before.
    ///
    /// # Errors
    /// Its log is missing, belongs elsewhere, or may not be read.
    pub fn damage(&self, shard: u16) -> Result<Option<String>, RepairError> {
        let dirs = self.layout.shard(shard, &OnDisk);
        let log = match Log::open(&dirs.log) {
            _ if dirs.is_discarded(&OnDisk) || dirs.next.exists() => {
                return Ok(Some(String::from("it is already marked for repair")));
            }
            Ok(log) => log,
            Err(InspectError::Recovery(error)) if is_damage(&error) => return Ok(Some(error.to_string())),
            Err(InspectError::Io { what, error }) if is_bad_block(&error) => {
                return Ok(Some(format!("{what}: {error}")));
            }
            Err(InspectError::Io { error, .. }) if error.kind() == io::ErrorKind::NotFound => {
                return Err(refused(
                    &dirs.log,
                    "there is no log. Name the node's wal_dir with --wal-dir, or mount its disk",
                ));
            }
            Err(error) => return Err(refused(&dirs.log, &error)),
        };
        let cluster = self.config.cluster_id.0;
        if log.identity() != (WalIdentity { cluster, node: self.identity.node(), shard: u32::from(shard) }) {
            return Err(refused(&dirs.log, &format!("this is the log of {}", log.identity())));
        }
        let recovered = log.recovered();
        if let Some(missing) = recovered.groups.keys().find_map(|group| recovered.check_snapshots(*group).err()) {
            return Ok(Some(missing.to_string()));
        }
        // A memory budget of one byte makes this verify the snapshots without keeping their content.
        match load_dir(&dirs.log, recovered, &self.config, 1, |_| true, |_, _| {}) {
            Ok(_) => Ok(None),
            Err(Unloaded { text, is_damage: true }) => Ok(Some(text)),
            Err(Unloaded { text, .. }) => Err(refused(&dirs.log, &text)),
        }
    }

    /// Whether a repair of this shard has begun, and goes on at the next start.
    #[must_use]
    pub fn is_repairing(&self, shard: u16) -> bool {
        self.layout.shard(shard, &OnDisk).damaged.exists()
    }

    /// Makes the next start discard the log of a shard, and repair it.
    ///
    /// # Errors
    /// There is no other node, or its directory cannot be written, or could not be renamed.
    pub fn give_up(&self, shard: u16) -> Result<(), RepairError> {
        let dirs = self.layout.shard(shard, &OnDisk);
        if dirs.is_discarded(&OnDisk) || dirs.next.exists() {
            Ok(())
        } else if self.is_alone {
            Err(refused(&dirs.log, "its cluster has no other node to get it from. If it is damaged, restore a backup"))
        } else {
            let steps = next_steps(Task::Discard(shard), &self.layout, &OnDisk);
            let marked = disk::check_movable(&dirs.log).and_then(|()| steps.iter().try_for_each(disk::perform));
            marked.map_err(|error| refused(&dirs.log, &error))
        }
    }
}
