//! The identity of a data directory: created once at `--init`, checked at every start, locked while the node runs.
//!
//! Invariants:
//! - A node starts only if the directory's node id, cluster and shared settings match its configuration.
//! - An empty directory is never used without `--init`. A lost disk looks the same, and a node that forgot its vote and
//!   its log must not come back under its id.
//! - A node serves a network without TLS only if its configuration says so, or if its last start did too (`network.rs`).
//! - The identity file is durable before the log is written.
//! - A node is *being made* until its logs are durable. Any start during that time resumes the creation.
//!
//! A *founder* is one of the nodes that a cluster is created with. An *instance* is the random number that identifies
//! one data directory.
//!
//! This module does not read the log. `data_dir/layout.rs` lists the files.

use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io;
use std::path::Path;

use ringraft_net::tls::Mode;
use serde::{Deserialize, Serialize};

pub use self::error::IdentityError;
use crate::config::{ValidNodeConfig, digest_of};
use crate::data_dir::Layout;
use crate::data_dir::disk::{self, OnDisk};
use crate::data_dir::layout::{self, IDENTITY as FILE, LOCK, RECOVERED, RESTORING};
pub use crate::rules::creation_steps;
use crate::shard::lifecycle::introductions::Kept;
use crate::topology::{NODE_ID_MAX, Topology};

/// Files that an interrupted creation may leave behind, also under their temporary names.
const OWN_FILES: [&str; 8] =
    [RESTORING, FILE, LOCK, layout::TOPOLOGY, layout::INSTANCES, layout::PROTOCOL, layout::PROMISES, "lost+found"];

/// The version of everything in the directory. A release refuses a directory with a higher one.
///
/// Raise it with the first change that the newest release would misread, in any file or entry. A start writes the new
/// number before it changes any data ([`record_start`]), so going back never depends on what an operator cleans up.
const FORMAT: u32 = 3;
/// The format of the first release. Every later one can be opened.
const FIRST_FORMAT: u32 = 2;

/// The content of the file. Values are stored individually, so that a mismatch error can show both sides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct IdentityFile {
    format: u32,
    node: u64,
    /// A random number that distinguishes this directory from any other created for the same id.
    instance: u64,
    /// Whether the node joined an existing cluster; otherwise it is a founder.
    /// A node that joined starts with an empty replica of group 0, and learns the rest from it.
    joined: bool,
    /// The node's logs are not all created yet, so it has never served or voted. Omitted from the file when false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    being_made: bool,
    /// The node is a founder that the others have not admitted yet, so it has never voted. Omitted when false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    newcomer: bool,
    /// The node's last start served a network without TLS. Omitted when false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    open: bool,
    /// See [`ValidNodeConfig::shared_values`].
    shared: BTreeMap<String, String>,
    /// Digest of the fields above. It distinguishes a damaged file from a mismatch.
    digest: String,
}

impl IdentityFile {
    fn of(config: &ValidNodeConfig) -> Self {
        let shared: BTreeMap<_, _> =
            config.shared_values().into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
        Self::with(config.id, shared, false, 0)
    }

    fn with(node: u64, shared: BTreeMap<String, String>, joined: bool, instance: u64) -> Self {
        let (format, digest) = (FORMAT, String::new());
        Self { format, node, instance, joined, being_made: false, newcomer: false, open: false, shared, digest }
            .signed()
    }

    fn signed(mut self) -> Self {
        self.digest = self.own_digest();
        self
    }

    /// Returns this identity with a new random instance.
    fn instantiated(self) -> Self {
        Self::with(self.node, self.shared, self.joined, random_instance())
    }

    /// Whether both come from the same creation. The instance is ignored, because each retry draws a new one.
    fn is_same_creation(&self, other: &Self) -> bool {
        (self.format, self.node, self.joined, &self.shared) == (other.format, other.node, other.joined, &other.shared)
    }

    fn own_digest(&self) -> String {
        let head = [
            ("format", self.format.to_string()),
            ("node", self.node.to_string()),
            ("instance", self.instance.to_string()),
            ("joined", self.joined.to_string()),
        ];
        let flags = [("being_made", self.being_made), ("newcomer", self.newcomer), ("open", self.open)];
        let flags = flags.into_iter().filter(|(_, is_set)| *is_set).map(|(key, _)| (key, "true"));
        let head = head.iter().map(|(key, value)| (*key, value.as_str())).chain(flags);
        let shared = self.shared.iter().map(|(key, value)| (key.as_str(), value.as_str()));
        format!("{:016x}", digest_of(head.chain(shared)))
    }
}

/// This node's data directory, locked until this value is dropped.
#[derive(Debug)]
pub struct NodeIdentity {
    stored: IdentityFile,
    _lock: File,
}

impl NodeIdentity {
    /// Opens the data directory. If it is empty and `init` is set, creates the node in it. An interrupted creation
    /// resumes with or without `init`.
    ///
    /// # Errors
    /// [`IdentityError`]; nothing was changed unless it is `Io`.
    pub fn open(config: &ValidNodeConfig) -> Result<Self, IdentityError> {
        if config.init { Self::format(config) } else { Self::reopen(config, &IdentityFile::of(config)) }
    }

    /// Creates a founder of a new cluster, or opens it if it is there.
    ///
    /// # Errors
    /// [`IdentityError`]; nothing was changed unless it is `Io`.
    pub fn format(config: &ValidNodeConfig) -> Result<Self, IdentityError> {
        let (expected, is_there) = (IdentityFile::of(config), config.data_dir.join(RESTORING).exists());
        if is_there || read(&config.data_dir)?.is_some() {
            return Self::reopen(config, &expected);
        }

        // Without users, every certificate of the new cluster would be that of an administrator.
        if config.tls == Mode::Require && !config.first_users.are_chosen() {
            return Err(IdentityError::NoFirstUsers);
        }
        Self::create(config, expected, None)
    }

    /// Creates the data directory of a founder that is restored from a backup.
    ///
    /// # Errors
    /// [`IdentityError`]
    pub(crate) fn restore(config: &ValidNodeConfig) -> Result<Self, IdentityError> {
        Self::create(config, IdentityFile::of(config), None)
    }

    /// Opens the data directory of a node that will not run again, without checking its configuration. Returns `None`
    /// if it holds no node. Writes nothing, so the disk may be read-only.
    ///
    /// # Errors
    /// [`IdentityError`]
    pub(crate) fn of_survivor(data_directory: &Path) -> Result<Option<Self>, IdentityError> {
        match may_start(data_directory) {
            Ok(()) | Err(IdentityError::Recovered { .. }) => {}
            Err(error) => return Err(error),
        }
        let Some(stored) = read(data_directory)? else { return Ok(None) };
        let path = [LOCK, FILE].map(|name| data_directory.join(name)).into_iter().find(|path| path.exists());
        let path = path.unwrap_or_else(|| data_directory.to_owned());
        let lock = locked(File::open(&path).map_err(io_error("open", &path))?, data_directory)?;
        Ok(Some(Self { stored, _lock: lock }))
    }

    /// Checks that the directories hold the node of this configuration. It changes and locks nothing.
    ///
    /// # Errors
    /// The error with which a start would refuse the directories.
    pub fn check(config: &ValidNodeConfig) -> Result<(), IdentityError> {
        Self::checked(config, &IdentityFile::of(config)).map(drop)
    }

    fn checked(config: &ValidNodeConfig, expected: &IdentityFile) -> Result<IdentityFile, IdentityError> {
        let data_directory = config.data_dir.as_path();
        may_start(data_directory)?;
        let stored = check(data_directory, expected)?;
        network::check(config, Some(&stored))?;
        if let Some(wal_directory) = config.wal_dir.as_deref() {
            let log = check(wal_directory, expected)?;
            if log.instance != stored.instance {
                return Err(IdentityError::Mismatch {
                    path: wal_directory.to_owned(),
                    key: String::from("instance"),
                    stored: log.instance.to_string(),
                    configured: format!("{} in {}", stored.instance, data_directory.display()),
                });
            }
        }
        Ok(stored)
    }

    fn reopen(config: &ValidNodeConfig, expected: &IdentityFile) -> Result<Self, IdentityError> {
        let data_directory = config.data_dir.as_path();
        let stored = Self::checked(config, expected)?;
        let lock = lock(data_directory)?;
        may_start(data_directory)?; // the previous lock holder may have exported the data to another cluster
        sync_directory(data_directory)?; // the file may have been renamed just before a crash
        Ok(Self { stored, _lock: lock })
    }

    fn create(
        config: &ValidNodeConfig,
        stored: IdentityFile,
        topology: Option<&Topology>,
    ) -> Result<Self, IdentityError> {
        if let Some(node) = config.peers.0.keys().copied().find(|node| *node > NODE_ID_MAX) {
            return Err(IdentityError::IdTooHigh { node });
        }
        network::check(config, None)?;
        let data_directory = config.data_dir.as_path();
        check_empty(data_directory, None)?;
        if let Some(wal_directory) = config.wal_dir.as_deref() {
            check_empty(wal_directory, Some(&stored))?;
        }
        create_directory(data_directory)?;
        let lock = lock(data_directory)?;
        if read(data_directory)?.is_some() {
            return Err(IdentityError::Locked { path: data_directory.to_owned() }); // another process just created it
        }
        let stored = stored.instantiated();
        // Write the data directory's identity last: once that file exists, the node exists.
        let wal_directory = config.wal_directory();
        create_directory(&wal_directory)?;
        if config.wal_dir.is_some() {
            write(&wal_directory, &stored)?;
        }
        if let Some(topology) = topology {
            topology.write_file(data_directory).map_err(io_error("write the topology in", data_directory))?;
        }
        let kept = Kept { knows_all: true, ..Kept::default() };
        instances::write(data_directory, &kept)
            .map_err(io_error("write the identities of the other nodes in", data_directory))?;
        protocol::write(data_directory, protocol::of_new_node(stored.joined))
            .map_err(io_error("write the oldest protocol in", data_directory))?;
        let open = config.open_address().is_some();
        let stored = IdentityFile { being_made: true, newcomer: !stored.joined, open, ..stored }.signed();
        write(data_directory, &stored)?;
        Ok(Self { stored, _lock: lock })
    }

    /// Whether the node's logs are still to be made. It neither listens nor votes before [`finish_creation`].
    #[must_use]
    pub fn is_being_made(&self) -> bool {
        self.stored.being_made
    }

    /// Whether the node is a founder that the others have not admitted yet. It does not participate before
    /// [`finish_introduction`].
    #[must_use]
    pub fn is_newcomer(&self) -> bool {
        self.stored.newcomer
    }

    /// Whether the node joined an existing cluster.
    #[must_use]
    pub fn joined(&self) -> bool {
        self.stored.joined
    }

    /// The node.
    #[must_use]
    pub(crate) fn node(&self) -> u64 {
        self.stored.node
    }

    /// Distinguishes this data directory from any other created for the same id; never 0.
    #[must_use]
    pub fn instance(&self) -> u64 {
        self.stored.instance
    }

    /// The settings that all nodes of the cluster share, and the ids of its founders.
    #[must_use]
    pub fn shared(&self) -> Vec<(String, String)> {
        self.stored.shared.iter().map(|(key, value)| (key.clone(), value.clone())).collect()
    }

    /// Digest of [`NodeIdentity::shared`]: compared in the handshake of peers.
    #[must_use]
    pub fn cluster_digest(&self) -> u64 {
        digest_of(self.stored.shared.iter().map(|(key, value)| (key.as_str(), value.as_str())))
    }
}

/// Whether the directory of a log was made together with this data directory.
///
/// # Errors
/// [`IdentityError`]
pub(crate) fn is_of_one_node(data_directory: &Path, wal_directory: &Path) -> Result<bool, IdentityError> {
    let [data, log] = [read(data_directory)?, read(wal_directory)?].map(|stored| stored.map(|stored| stored.instance));
    Ok(data.is_some() && data == log)
}

/// Marks the data in `data_directory` as exported to another cluster. No node can start from it afterwards.
///
/// # Errors
/// [`IdentityError`]; nothing has changed then.
pub(crate) fn give_away(data_directory: &Path) -> Result<(), IdentityError> {
    let text = "The data of this node was recovered for a new cluster (ringraft recover backup).\n";
    let written = disk::write(&data_directory.join(RECOVERED), text.as_bytes());
    written.map_err(io_error("write", &data_directory.join(RECOVERED)))
}

/// Records that all logs of the node are durable. From now on a missing log means data loss.
///
/// # Errors
/// [`IdentityError`]; the creation then remains unfinished.
pub fn finish_creation(data_directory: &Path) -> Result<(), IdentityError> {
    change(data_directory, |stored| IdentityFile { being_made: false, ..stored })
}

/// Records that enough other founders know this data directory. From now on the node participates.
///
/// # Errors
/// [`IdentityError`]; the node then does not participate.
pub fn finish_introduction(data_directory: &Path) -> Result<(), IdentityError> {
    change(data_directory, |stored| IdentityFile { newcomer: false, ..stored })
}

/// Records a start: whether the node is open to a network, and the format of this release, so that older ones refuse the
/// directories if this one may write what they would misread. The caller holds the lock, and has changed no data yet.
pub(crate) fn record_start(config: &ValidNodeConfig) -> Result<(), IdentityError> {
    // This comes first, because the old format is what lets an open node of an older release start.
    network::record(config)?;
    raise_format_to(config, FORMAT)
}

fn raise_format_to(config: &ValidNodeConfig, format: u32) -> Result<(), IdentityError> {
    for directory in [&config.data_dir].into_iter().chain(&config.wal_dir) {
        if let Some(stored) = read(directory)?
            && stored.format < format
        {
            write(directory, &IdentityFile { format, ..stored }.signed())?;
        }
    }
    Ok(())
}

/// Records another number of shards in a data directory, or in the directory of its log.
pub(crate) fn set_shards(directory: &Path, shards: u16) -> Result<(), IdentityError> {
    change(directory, |mut stored| {
        stored.shared.insert(String::from("shards"), shards.to_string());
        stored
    })
}

fn change(data_directory: &Path, change: impl FnOnce(IdentityFile) -> IdentityFile) -> Result<(), IdentityError> {
    let stored = read(data_directory)?;
    let stored = stored.ok_or_else(|| IdentityError::NotInitialised { path: data_directory.to_owned() })?;
    write(data_directory, &change(stored).signed())
}

/// A random number seeded by the operating system. It only needs to be unique.
fn random_instance() -> u64 {
    RandomState::new().build_hasher().finish().max(1)
}

/// The first setting that differs: (key, stored value, expected value). The list of founders is not compared for a node
/// that joined.
fn difference(stored: &IdentityFile, expected: &IdentityFile) -> Option<(String, String, String)> {
    // Compare the cluster id first: if it differs, it explains all other differences.
    let keys = ["cluster_id"].into_iter().chain(stored.shared.keys().chain(expected.shared.keys()).map(String::as_str));
    for key in keys.filter(|key| *key != "nodes" || !stored.joined) {
        let (here, configured) = (stored.shared.get(key), expected.shared.get(key));
        if here != configured {
            let text = |value: Option<&String>| value.cloned().unwrap_or_else(|| String::from("(nothing)"));
            return Some((key.to_owned(), text(here), text(configured)));
        }
    }
    None
}

/// Refuses a directory whose restore or change of shards is incomplete, or whose data was exported to another cluster.
fn may_start(data_directory: &Path) -> Result<(), IdentityError> {
    let path = data_directory.to_owned();
    match Layout::new(data_directory, None).obstacle(&OnDisk) {
        None => Ok(()),
        Some(RESTORING) => Err(IdentityError::Restoring { path }),
        Some(RECOVERED) => Err(IdentityError::Recovered { path }),
        Some(marker) => Err(io_error("use", &path)(io::Error::other(format!(
            "a change of its number of shards was interrupted; a start with `ringraft node` finishes it, if the file \
             {marker} holds the new number"
        )))),
    }
}

fn io_error(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> IdentityError {
    let path = path.to_owned();
    move |error| IdentityError::Io { action, path, error }
}

/// Reads a directory's identity; `None` if the directory or the file does not exist.
fn read(directory: &Path) -> Result<Option<IdentityFile>, IdentityError> {
    let path = directory.join(FILE);
    let text = match std::fs::read_to_string(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            return Err(IdentityError::Damaged { path, problem: String::from("it is not text") });
        }
        Err(error) => return Err(io_error("read", &path)(error)),
    };
    let damaged = |problem: String| IdentityError::Damaged { path: path.clone(), problem };

    // Only a wrong digest tells a damaged format from a later one. A later release may also have other fields.
    let parsed = serde_json::from_str::<IdentityFile>(&text);
    if let Ok(stored) = &parsed
        && stored.digest != stored.own_digest()
    {
        return Err(damaged(format!("its digest is {}, but its values give {}", stored.digest, stored.own_digest())));
    }
    let format = serde_json::from_str::<serde_json::Value>(&text).ok().and_then(|fields| fields["format"].as_u64());
    if let Some(format) = format.filter(|format| *format > FORMAT.into()) {
        return Err(IdentityError::LaterRelease { path: directory.to_owned(), format });
    }

    let stored = parsed.map_err(|error| damaged(error.to_string()))?;
    Ok(Some(stored))
}

fn check(directory: &Path, expected: &IdentityFile) -> Result<IdentityFile, IdentityError> {
    let stored = read(directory)?.ok_or_else(|| IdentityError::NotInitialised { path: directory.to_owned() })?;
    compare(directory, &stored, expected)?;
    Ok(stored)
}

fn compare(directory: &Path, stored: &IdentityFile, expected: &IdentityFile) -> Result<(), IdentityError> {
    let mismatch = |key: &str, stored: String, configured: String| {
        Err(IdentityError::Mismatch { path: directory.to_owned(), key: key.to_owned(), stored, configured })
    };
    if stored.format < FIRST_FORMAT {
        return mismatch("format", stored.format.to_string(), expected.format.to_string());
    }
    if let Some((key, here, configured)) = difference(stored, expected) {
        return mismatch(&key, here, configured);
    }
    if stored.node != expected.node {
        return mismatch("id", stored.node.to_string(), expected.node.to_string());
    }
    Ok(())
}

/// Checks that a node can be created in the directory. A log directory that holds only this same identity is accepted:
/// an interrupted creation left it.
fn check_empty(directory: &Path, interrupted: Option<&IdentityFile>) -> Result<(), IdentityError> {
    let stored = read(directory)?;
    let of_another = |node: u64| IdentityError::AlreadyInitialised { path: directory.to_owned(), node };
    if let Some(stored) = &stored
        && !interrupted.is_some_and(|interrupted| stored.is_same_creation(interrupted))
    {
        return Err(of_another(stored.node));
    }
    let entries = match std::fs::read_dir(directory) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(io_error("read the directory", directory)(error)),
    };
    for entry in entries {
        let entry = entry.map_err(io_error("read the directory", directory))?;
        let name = entry.file_name();
        let own = OWN_FILES.iter().any(|own| name == *own || name == *format!("{own}.new"));
        // An interrupted creation may have left the log's directory, which is made before the identity. Accept it if it
        // is empty.
        let empty_directory =
            name == layout::WAL && std::fs::read_dir(entry.path()).is_ok_and(|mut list| list.next().is_none());
        if !own && !empty_directory {
            if let Some(stored) = stored {
                return Err(of_another(stored.node));
            }
            let found = name.to_string_lossy().into_owned();
            return Err(IdentityError::NotEmpty { path: directory.to_owned(), found });
        }
    }
    Ok(())
}

fn create_directory(directory: &Path) -> Result<(), IdentityError> {
    std::fs::create_dir_all(directory).map_err(io_error("create the directory", directory))?;
    match directory.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => sync_directory(parent),
        _ => Ok(()),
    }
}

fn sync_directory(directory: &Path) -> Result<(), IdentityError> {
    disk::flush(directory).map_err(io_error("sync the directory", directory))
}

pub(crate) fn lock(directory: &Path) -> Result<File, IdentityError> {
    let path = directory.join(LOCK);
    let file = File::options().create(true).truncate(false).write(true).open(&path).map_err(io_error("open", &path))?;
    locked(file, directory)
}

fn locked(file: File, directory: &Path) -> Result<File, IdentityError> {
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(IdentityError::Locked { path: directory.to_owned() }),
        Err(TryLockError::Error(error)) => Err(io_error("lock", directory)(error)),
    }
}

fn write(directory: &Path, stored: &IdentityFile) -> Result<(), IdentityError> {
    let text = serde_json::to_string_pretty(stored).expect("plain maps and numbers");
    disk::write(&directory.join(FILE), text.as_bytes()).map_err(io_error("write", &directory.join(FILE)))
}

mod error;
pub mod instances;
mod joining;
mod network;
pub(crate) mod promises;
pub mod protocol;

/// Whether a start may create missing logs, given the flag `being_made` of its identity file.
#[must_use]
pub fn creation_goes_on(being_made: bool) -> bool {
    creation_steps(being_made, 1) > 0
}

#[cfg(test)]
mod tests;
