//! The names of a node's files. They are the same in every release.
//!
//! ```text
//!   data_dir/                  the files below, and wal/ unless the node has a wal_dir
//!   wal/identity.json          only in a wal_dir: a copy, so that two directories cannot be mixed up
//!   wal/shard-0                a log with its snapshots. With a file REPAIRING in it, the next start discards it
//!   wal/shard-0.new            the new log of a repair, until its bounds are durable. No start trusts it
//!   wal/shard-0.next           the same once they are, until it has taken the place of shard-0
//!   wal/shard-0.damaged/       the sign of a repair whose replicas are not whole yet; 1/ is the log that was discarded
//!   wal/shard-0.repaired       an empty file with the time of the last repair
//!   wal/shards.new/shard-0     a log for another number of shards. No start trusts it before RESHARDING exists
//!   wal/shards.old/shard-0     a log from before that change, kept during a repair until its space is needed
//! ```

use std::path::{Path, PathBuf};

use super::Files;

/// The cluster and the node that the directory belongs to, and the settings that all nodes share.
pub const IDENTITY: &str = "identity.json";
/// The newest topology that the node knows.
pub const TOPOLOGY: &str = "topology.json";
/// The data directories of the nodes that this node has met.
pub const INSTANCES: &str = "instances.json";
/// The oldest protocol version that any member speaks, as far as the node knows.
pub const PROTOCOL: &str = "protocol.json";
/// The generations of the logs, the peers that were away at a start, and the writes that are known to be lost.
pub const PROMISES: &str = "promises.json";
/// The newest users and permissions that the node knows.
pub const ACCESS: &str = "access.json";
/// Holds the last memory budget within which the node's replicas fitted, in bytes; 0 for none.
pub const BUDGET: &str = "BUDGET";
/// A running node holds an advisory lock on this file.
pub const LOCK: &str = "LOCK";
/// The node runs, or its last run did not end with an orderly stop. Holds the number of its crashes in a row.
pub const RUNNING: &str = "RUNNING";
/// An operator has drained the node, so it leads no group.
pub const DRAINED: &str = "DRAINED";
/// The node required TLS at its last start, so a backup that is recovered from it has secured data.
pub const SECURED: &str = "SECURED";
/// A backup is being restored, so the directory holds no usable node yet.
pub const RESTORING: &str = "RESTORING";
/// The data was exported for another cluster, so the node never starts again.
pub const RECOVERED: &str = "RECOVERED";
/// Holds the new number of shards while the new logs take the place of the old ones.
pub const RESHARDING: &str = "RESHARDING";
/// The node has learned of a change of the number of shards, even if that was taken back.
pub const RESHARDED: &str = "RESHARDED";
/// The directory of the logs, unless the node has a `wal_dir`.
pub(crate) const WAL: &str = "wal";
pub(super) const REPAIRING: &str = "REPAIRING";
const SHARD: &str = "shard-";

/// The two directories of a node.
#[derive(Clone, Debug)]
pub struct Layout {
    /// The data directory.
    pub data: PathBuf,
    /// The directory of the logs.
    pub wal: PathBuf,
}

impl Layout {
    /// The layout for the settings `data_dir` and `wal_dir`.
    #[must_use]
    pub fn new(data: &Path, wal: Option<&Path>) -> Self {
        Self { data: data.to_owned(), wal: wal.map_or_else(|| data.join(WAL), Path::to_owned) }
    }

    /// The directory of a shard's log. It may be a link.
    #[must_use]
    pub fn log(&self, shard: u16) -> PathBuf {
        self.wal.join(format!("{SHARD}{shard}"))
    }

    /// All directories of a shard. If the log directory is a link, the other directories are beside the link's target.
    #[must_use]
    pub fn shard(&self, shard: u16, files: &impl Files) -> ShardDirectories {
        let log = self.log(shard);
        let log = files.link(&log).map_or(log, |target| self.wal.join(target.components()));
        let [new, next, damaged, stamp] =
            ["new", "next", "damaged", "repaired"].map(|ending| log.with_added_extension(ending));
        ShardDirectories { log, new, next, damaged, stamp }
    }

    /// The marker that forbids a start, if there is one.
    #[must_use]
    pub fn obstacle(&self, files: &impl Files) -> Option<&'static str> {
        [RESTORING, RESHARDING, RECOVERED].into_iter().find(|marker| files.has(&self.data.join(marker)))
    }

    /// Where the logs for another number of shards are written.
    pub(super) fn staged(&self) -> Self {
        Self { wal: self.wal.join("shards.new"), ..self.clone() }
    }

    /// Where the old logs are kept after a change of the number of shards.
    pub(super) fn retired(&self) -> Self {
        Self { wal: self.wal.join("shards.old"), ..self.clone() }
    }

    /// The number of shards, by their directories.
    pub(super) fn count_shards(&self, files: &impl Files) -> u16 {
        self.of_shards(files).iter().map(|(shard, _)| shard.saturating_add(1)).max().unwrap_or(0)
    }

    /// The files and directories that belong to shards, each with the number of its shard.
    pub(super) fn of_shards(&self, files: &impl Files) -> Vec<(u16, PathBuf)> {
        let number = |path: &Path| path.file_prefix()?.to_str()?.strip_prefix(SHARD)?.parse().ok();
        files.list(&self.wal).into_iter().filter_map(|path| Some((number(&path)?, path))).collect()
    }
}

/// The paths of one shard, as in the figure above.
#[derive(Clone, Debug)]
pub struct ShardDirectories {
    /// The shard's log.
    pub log: PathBuf,
    /// The new log of a repair.
    pub new: PathBuf,
    pub(crate) next: PathBuf,
    /// The sign of a repair, with the logs that were discarded.
    pub damaged: PathBuf,
    pub(crate) stamp: PathBuf,
}

impl ShardDirectories {
    /// Whether no start may trust the log. Either it is marked for repair, and its files are still there, or a repair
    /// has already removed it.
    #[must_use]
    pub fn is_discarded(&self, files: &impl Files) -> bool {
        files.has(&self.log.join(REPAIRING)) || (!files.has(&self.log) && files.has(&self.new))
    }
}
