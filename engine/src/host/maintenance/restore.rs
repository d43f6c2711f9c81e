//! Restores one backup, or several partial ones, as the first node of a new cluster. The other nodes join it.
//!
//! ```text
//!   backups ─ read once: count ── read again: copy ──> a snapshot of each new group ──> a mark for each in the log
//!             the file RESTORING exists until everything is durable
//! ```
//! Invariants:
//! - Keys keep their versions, and new versions are far higher than any in the backup (`first_index.rs`). So a version that a
//!   client still holds does not match a different value.
//! - Of the cluster's internal keys, only the replies for idempotency keys and the users and roles are restored. If
//!   their permissions are enforced, those are restored only with `tls = require`, without which no node can tell who a user is. Sessions are not restored.
//! - Secured data (`origin.rs`) goes only to a node with `tls = require`, unless the operator has said to open it.
//! - Memory use does not grow with the backup, except by a hash of each idempotency key if the groups differ.
//! - No node starts from an interrupted restore.

pub(crate) mod first_index;
mod origin;
mod placing;

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use ringraft_net::slots;
use ringraft_net::tls::Mode;
use ringraft_net::wire::items::version_at;
use ringraft_raft::{EntryId, GroupId, NodeId};
use ringraft_wal::{Carried, SnapshotMark, SnapshotName};

pub use self::first_index::SinceBackup;
pub use self::origin::{Origin, head_of};
use self::placing::Placing;
use super::new_log::{NewLog, on_executor};
use crate::config::ValidNodeConfig;
use crate::data_dir::disk::{self, OnDisk};
use crate::data_dir::layout::{ACCESS, RESTORING};
use crate::data_dir::{Step, Task, next_steps};
use crate::exit;
use crate::group::membership::encode::members_of;
use crate::identity::{IdentityError, NodeIdentity, finish_creation, is_of_one_node};
use crate::snapshot::{
    BLOCK_BYTES, BackupError, BackupGroup, BackupHead, BackupReader, ChunkBytes, ChunkWriter, FileHead,
};
use crate::state_machine::{ACCESS_KEY, KeyRecord, KeysDigest, LogOffsets, ONCE_PREFIX, RESERVED};

const READ_BYTES: usize = 1 << 20;
/// Total memory for the unfinished chunks of all new groups.
const CHUNKS_BYTES_MAX: u32 = 64 << 20;

/// What becomes of secured data if the new node does not require TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WithoutTls {
    /// It is not restored.
    Refuse,
    /// Whoever can connect gets it.
    Open,
}

/// What was restored.
#[derive(Clone, Debug)]
pub struct Restored {
    /// The backup's header.
    pub backup: BackupHead,
    /// Live keys.
    pub keys: u64,
    /// The data was secured, and no longer is.
    pub is_opened: bool,
}

/// What became of the users and roles of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RestoredUsers {
    /// The backup has none.
    Absent,
    /// The new cluster has this document.
    Kept(Vec<u8>),
    /// The backup enforced permissions, but the new node does not require TLS, so the restored keys are not protected.
    Dropped,
}

/// Why a backup was not restored. There is no new node then.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// `peers` names other nodes, which would have no data.
    #[error(
        "a backup is restored to one node, and the others join it (ringraft join): `peers` must name this node only"
    )]
    Peers,
    /// The target directory is not empty.
    #[error("{path} is not empty: choose another directory, or remove what is in it", path = path.display())]
    NotEmpty {
        /// The directory.
        path: PathBuf,
    },
    /// Another restore is writing to the directory.
    #[error("another `ringraft restore` is writing to {path}: let it finish", path = path.display())]
    Busy {
        /// The directory.
        path: PathBuf,
    },
    /// The backup is damaged.
    #[error("{path}: {error}", path = path.display())]
    Backup {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        error: BackupError,
    },
    /// The cluster id is unchanged, so clients and nodes could mistake the new cluster for the old one.
    #[error("the backup comes from a cluster with the same id ({0}): give the new cluster a different cluster_id")]
    SameCluster(String),
    /// The new node would serve secured data to everybody.
    #[error(
        "the backup is of a secured cluster, and with tls = {tls} whoever can connect could read and change its data: \
         set tls = require and give the node a certificate, or say --open"
    )]
    Secured {
        /// The node's setting.
        tls: &'static str,
    },
    /// The backups come from different clusters.
    #[error("{path} is a backup of a different cluster than the first backup", path = path.display())]
    Stranger {
        /// The second backup.
        path: PathBuf,
    },
    /// Two backups contain the same group, so it is unclear which one to use.
    #[error("group {group} is in {path} and in an earlier backup: give one backup, or those of one `ringraft recover plan`", path = path.display())]
    Twice {
        /// The group.
        group: u32,
        /// The second backup that contains the group.
        path: PathBuf,
    },
    /// The backups belong to different recovery plans.
    #[error("{path} and the first backup belong to different recovery plans: give those of one plan", path = path.display())]
    OtherPlan {
        /// The second backup.
        path: PathBuf,
    },
    /// A surviving node's backup is missing. Its data would be lost, or older data would be used instead.
    #[error(
        "the backup of {} is missing: run `ringraft recover backup` there too, even if the node contributes no group, \
         and pass all files",
        nodes.iter().map(|node| format!("node {node}")).collect::<Vec<_>>().join(", ")
    )]
    PartMissing {
        /// The nodes whose backups are missing.
        nodes: Vec<u64>,
    },
    /// No backup contains this group, so keys would be missing.
    #[error("group {group} is in none of these backups: give those of all nodes that `ringraft recover plan` named")]
    Incomplete {
        /// The group.
        group: u32,
    },
    /// The backup is not a regular file, so it cannot be read twice.
    #[error("{path} is not a regular file: write the backup to a file first, because it is read twice", path = path.display())]
    NoFile {
        /// The path.
        path: PathBuf,
    },
    /// The file changed during the restore.
    #[error("the backup has changed while it was read: try again")]
    Changed,
    /// A key or value does not fit.
    #[error("the backup has a {what} of {bytes} bytes: set {what}_bytes_max to {bytes} or more")]
    TooLong {
        /// Key or value.
        what: &'static str,
        /// Its length.
        bytes: usize,
    },
    /// An I/O error.
    #[error("{path}: {error}", path = path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The node cannot be created.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The node's log cannot be created.
    #[error("cannot make the write-ahead log of shard {shard}: {reason}")]
    Log {
        /// The shard.
        shard: u16,
        /// The cause.
        reason: String,
    },
}

impl RestoreError {
    /// The process exit code.
    #[must_use]
    pub fn exit_code(&self) -> i32 {
        match self {
            Self::Peers | Self::NotEmpty { .. } | Self::TooLong { .. } => exit::USAGE,
            Self::SameCluster(_) | Self::NoFile { .. } | Self::Secured { .. } => exit::USAGE,
            Self::Stranger { .. } | Self::Twice { .. } | Self::Incomplete { .. } => exit::USAGE,
            Self::OtherPlan { .. } | Self::PartMissing { .. } => exit::USAGE,
            Self::Backup { .. } => exit::DATA_CORRUPT,
            Self::Identity(error) => error.exit_code(),
            Self::Busy { .. } => exit::LOCKED,
            Self::Changed | Self::Io { .. } | Self::Log { .. } => exit::CANNOT_START,
        }
    }
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> RestoreError + '_ {
    |error| RestoreError::Io { path: path.to_owned(), error }
}

/// Creates the first node of a new cluster. Together, the backups must contain each group exactly once. `progress` receives
/// the progress in the current file: bytes read and total bytes.
/// Also returns what became of the users and roles, and the version above which the new cluster's versions begin.
///
/// # Errors
/// [`RestoreError`]
pub fn restore_above(
    config: &ValidNodeConfig,
    backups: &[PathBuf],
    since: SinceBackup,
    without_tls: WithoutTls,
    mut progress: impl FnMut(u64, u64),
) -> Result<(Restored, RestoredUsers, u64), RestoreError> {
    if config.peers.0.len() != 1 {
        return Err(RestoreError::Peers);
    }
    let (data_dir, wal_dir) = (config.data_dir.as_path(), config.wal_directory());
    let dirs = [wal_dir.as_path(), data_dir];
    let made = dirs.map(|dir| !dir.exists());
    fs::create_dir_all(data_dir).map_err(io_error(data_dir))?;
    // Without the lock, a second restore would delete the files that a running one is writing.
    let lock = File::open(data_dir).map_err(io_error(data_dir))?;
    lock.try_lock().map_err(|_| RestoreError::Busy { path: data_dir.to_owned() })?;
    let restored = copy_alone(config, dirs, backups, since, without_tls, &mut progress);
    if restored.is_err() {
        for (dir, _) in dirs.into_iter().zip(made).filter(|(_, was_made)| *was_made) {
            let _ = fs::remove_dir(dir); // unless somebody else's files are in it
        }
    }
    restored
}

/// Restores while the lock is held. `dirs` are the log directory and the data directory.
fn copy_alone(
    config: &ValidNodeConfig,
    dirs: [&Path; 2],
    backups: &[PathBuf],
    since: SinceBackup,
    without_tls: WithoutTls,
    progress: &mut impl FnMut(u64, u64),
) -> Result<(Restored, RestoredUsers, u64), RestoreError> {
    let [wal_dir, data_dir] = dirs;
    let steps = |task| next_steps(task, &config.layout(), &OnDisk);
    let perform = |step: &Step| disk::perform(step).map_err(io_error(data_dir));
    let undo = |owns_logs| steps(Task::UndoRestore { owns_logs }).iter().try_for_each(perform);
    // Clean up after an interrupted attempt. Remove the logs only if they belong to this data directory: `wal_dir` may
    // have changed since, and may hold another node's log.
    undo(data_dir.join(RESTORING).exists() && is_of_one_node(data_dir, wal_dir)?)?;
    for dir in dirs {
        if !contents(dir)?.is_empty() {
            return Err(RestoreError::NotEmpty { path: dir.to_owned() });
        }
    }
    let mut restored = None;
    for step in steps(Task::Restore) {
        match step {
            Step::CopyBackup => {
                restored = Some(
                    copy(config, backups, since, without_tls, progress).or_else(|error| undo(true).and(Err(error)))?,
                );
            }
            step => perform(&step)?,
        }
    }
    Ok(restored.expect("one step copies the backup"))
}

/// Does the actual restore, while the `RESTORING` file exists.
fn copy(
    config: &ValidNodeConfig,
    backups: &[PathBuf],
    since: SinceBackup,
    without_tls: WithoutTls,
    progress: &mut impl FnMut(u64, u64),
) -> Result<(Restored, RestoredUsers, u64), RestoreError> {
    for path in backups {
        if !fs::metadata(path).map_err(io_error(path))?.is_file() {
            return Err(RestoreError::NoFile { path: path.clone() });
        }
    }
    let (plan, head) = RestorePlan::read(config, backups, since, LogOffsets::default(), progress)?;
    let own = config.cluster_id.to_string();
    if head.cluster_id == own {
        return Err(RestoreError::SameCluster(own));
    }
    let is_opened = config.tls != Mode::Require && plan.was_secured;
    if is_opened && without_tls == WithoutTls::Refuse {
        return Err(RestoreError::Secured { tls: config.tls.name() });
    }

    // Open data that becomes secured is a new secured cluster, and needs users as a founder does.
    let gains_tls = config.tls == Mode::Require && !plan.was_secured;
    if gains_tls && plan.users == RestoredUsers::Absent && !config.first_users.are_chosen() {
        return Err(IdentityError::NoFirstUsers.into());
    }

    let identity = NodeIdentity::restore(config)?;
    let marks = plan.copy(config, backups, progress)?;
    for shard in 0..config.shards {
        let own = marks.iter().filter(|(group, _)| slots::shard_of_group(*group, config.shards) == shard);
        write_log(shard, config, own.copied().collect())?;
    }
    if let RestoredUsers::Kept(text) = &plan.users {
        // With this file, the node refuses to start with a TLS setting that cannot enforce the permissions.
        disk::write(&config.data_dir.join(ACCESS), text).map_err(io_error(&config.data_dir))?;
    }
    finish_creation(&config.data_dir)?;
    drop(identity);
    Ok((Restored { backup: head, keys: plan.keys, is_opened }, plan.users, version_at(plan.last.index, 0)))
}

/// The entries of a directory, except `lost+found`.
fn contents(dir: &Path) -> Result<Vec<PathBuf>, RestoreError> {
    let found = match fs::read_dir(dir) {
        Ok(found) => found,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(io_error(dir)(error)),
    };
    let paths: Result<Vec<PathBuf>, _> = found.map(|entry| entry.map(|entry| entry.path())).collect();
    let paths = paths.map_err(io_error(dir))?;
    Ok(paths.into_iter().filter(|path| !path.ends_with("lost+found")).collect())
}

/// Reads the backups; `each` gets the keys that are restored, with their groups in the backup. Returns the
/// head with the earliest time, which requires TLS if any head does, and the highest term and index.
pub(super) fn read(
    backups: &[PathBuf],
    offsets: &mut LogOffsets,
    progress: &mut impl FnMut(u64, u64),
    mut each: impl FnMut(u32, KeyRecord<'_>) -> Result<(), RestoreError>,
) -> Result<(BackupHead, EntryId), RestoreError> {
    let (mut first, mut lasts, mut given) = (None, Vec::new(), Vec::new());
    for path in backups {
        let (head, groups) = read_one(path, offsets, progress, &mut each)?;
        let first: &mut BackupHead = first.get_or_insert(head.clone());
        first.begun_s = first.begun_s.min(head.begun_s);
        first.tls_required = first.tls_required.max(head.tls_required);
        if (&head.cluster_id, head.groups) != (&first.cluster_id, first.groups) {
            return Err(RestoreError::Stranger { path: path.clone() });
        }
        if head.part.as_ref().map(|part| &part.plan) != first.part.as_ref().map(|part| &part.plan) {
            return Err(RestoreError::OtherPlan { path: path.clone() });
        }
        given.extend(head.part.map(|part| part.node));
        lasts.resize(groups.len(), EntryId::ZERO);
        for ((group, last), found) in (0..).zip(&mut lasts).zip(&groups).filter(|(_, found)| found.is_there()) {
            if *last != EntryId::ZERO {
                return Err(RestoreError::Twice { group, path: path.clone() });
            }
            *last = found.last;
        }
    }
    let parts = first.iter().filter_map(|head| head.part.as_ref()).flat_map(|part| &part.nodes);
    let missing: Vec<u64> = parts.copied().filter(|node| !given.contains(node)).collect();
    if !missing.is_empty() {
        return Err(RestoreError::PartMissing { nodes: missing });
    }
    if let Some(group) = lasts.iter().position(|last| *last == EntryId::ZERO) {
        return Err(RestoreError::Incomplete { group: group as u32 });
    }
    let last = lasts.iter().fold(EntryId { term: 1, index: 1 }, |highest, last| EntryId {
        term: highest.term.max(last.term),
        index: highest.index.max(last.index),
    });
    Ok((first.expect("there is a backup"), last))
}

fn read_one(
    path: &Path,
    offsets: &mut LogOffsets,
    progress: &mut impl FnMut(u64, u64),
    each: &mut impl FnMut(u32, KeyRecord<'_>) -> Result<(), RestoreError>,
) -> Result<(BackupHead, Vec<BackupGroup>), RestoreError> {
    let wrong = |error| RestoreError::Backup { path: path.to_owned(), error };
    let mut file = File::open(path).map_err(io_error(path))?;
    let all = file.metadata().map_err(io_error(path))?.len();
    let (mut reader, mut buffer, mut bytes) = (BackupReader::default(), vec![0; READ_BYTES], 0);
    loop {
        let count = file.read(&mut buffer).map_err(io_error(path))?;
        if count == 0 {
            return reader.finish().map_err(wrong);
        }
        let mut taken = Ok(());
        let pushed = reader.push(&buffer[..count], |group, key| {
            let key = offsets.translate(group, key);
            let is_restored =
                !key.key.starts_with(RESERVED) || key.key == ACCESS_KEY || key.key.starts_with(ONCE_PREFIX);
            if taken.is_ok() && is_restored {
                taken = each(group, key);
            }
        });
        pushed.map_err(wrong)?;
        taken?;
        bytes += count as u64;
        progress(bytes, all);
    }
}

/// Begins a pass over the backups. If the first has no head, the pass itself fails with the reason.
fn placing<'a>(config: &'a ValidNodeConfig, backups: &[PathBuf]) -> Placing<'a> {
    Placing::new(config, backups.first().and_then(|first| head_of(first)).map_or(config.groups, |head| head.groups))
}

/// Checks a key against the limits of the new cluster. The name of an internal key is not a client's, so it has none.
fn check_lengths(key: &KeyRecord<'_>, config: &ValidNodeConfig) -> Result<(), RestoreError> {
    if key.key.len() > config.key_bytes_max as usize && !key.key.starts_with(RESERVED) {
        return Err(RestoreError::TooLong { what: "key", bytes: key.key.len() });
    }
    if key.value.len() > config.value_bytes_max as usize {
        return Err(RestoreError::TooLong { what: "value", bytes: key.value.len() });
    }
    Ok(())
}

/// The expected content of the new groups.
struct RestorePlan {
    groups: Vec<KeysDigest>,
    /// The number of keys that users have written.
    keys: u64,
    users: RestoredUsers,
    was_secured: bool,
    /// The highest term and index of the backups.
    highest: EntryId,
    /// The last entry of every new snapshot. All logs start after it.
    last: EntryId,
    offsets: LogOffsets,
}

impl RestorePlan {
    fn read(
        config: &ValidNodeConfig,
        backups: &[PathBuf],
        since: SinceBackup,
        mut offsets: LogOffsets,
        progress: &mut impl FnMut(u64, u64),
    ) -> Result<(Self, BackupHead), RestoreError> {
        let mut groups = vec![KeysDigest::default(); config.groups as usize];
        let (mut keys, mut users) = (0, RestoredUsers::Absent);
        let mut old_users = None;
        let is_first = offsets.is_empty();
        let mut placing = placing(config, backups);
        let (head, highest) = read(backups, &mut offsets, progress, |old_group, key| {
            if key.key == ACCESS_KEY {
                users = RestoredUsers::Dropped;
                old_users = Some(key.value.to_vec());
            } else if !key.key.starts_with(RESERVED) {
                keys += 1;
            }

            placing.for_each_group(old_group, &key, |group| {
                check_lengths(&key, config)?;
                if key.key == ACCESS_KEY {
                    users = RestoredUsers::Kept(key.value.to_vec());
                }
                groups[group].add(&key);
                Ok(())
            })
        })?;
        if is_first && !offsets.is_empty() {
            // Read again: some keys may have come before their group's clock offset, which their expiry times need.
            return Self::read(config, backups, since, offsets, progress);
        }
        let last = EntryId { index: since.first_index(highest.index, head.begun_s), ..highest };
        let was_secured = origin::was_secured(head.tls_required, old_users.as_deref());
        Ok((Self { groups, keys, users, was_secured, highest, last, offsets }, head))
    }

    /// Writes the snapshot of each group. Returns the marks to append to the logs.
    fn copy(
        &self,
        config: &ValidNodeConfig,
        backups: &[PathBuf],
        progress: &mut impl FnMut(u64, u64),
    ) -> Result<Vec<(u32, SnapshotMark)>, RestoreError> {
        let mut copies = self.begin(config)?;
        let mut placing = placing(config, backups);
        let (_, highest) = read(backups, &mut self.offsets.clone(), progress, |old_group, key| {
            placing.for_each_group(old_group, &key, |group| {
                let copy = &mut copies[group];
                copy.digest.add(&key);
                copy.writer.push(key.record, &mut |chunk| copy.chunks.extend_from_slice(chunk));
                if copy.chunks.is_empty() { Ok(()) } else { copy.write() }
            })
        })?;
        if highest != self.highest || copies.iter().zip(&self.groups).any(|(copy, planned)| copy.digest != *planned) {
            return Err(RestoreError::Changed);
        }
        (0..).zip(copies).map(|(group, copy)| copy.finish(self.last).map(|mark| (group, mark))).collect()
    }

    fn begin(&self, config: &ValidNodeConfig) -> Result<Vec<Copy>, RestoreError> {
        let memberships = config.initial_topology().map(|topology| topology.memberships()).unwrap_or_default();
        let settings = config.live().snapshots;
        let share =
            (CHUNKS_BYTES_MAX / config.groups).max(BLOCK_BYTES as u32) / BLOCK_BYTES as u32 * BLOCK_BYTES as u32;
        let chunk_bytes = ChunkBytes::new(share).filter(|share| share.get() < settings.chunk_bytes.get());
        let mut copies = Vec::with_capacity(self.groups.len());
        for ((group, digest), members) in (0..).zip(&self.groups).zip(&memberships) {
            let shard = slots::shard_of_group(group, config.shards);
            let dir = config.layout().log(shard);
            fs::create_dir_all(&dir).map_err(io_error(&dir))?;
            let head = FileHead {
                identity: settings.identity,
                limits_digest: config.limits().digest(),
                source: NodeId(config.id),
                chunk_bytes: chunk_bytes.unwrap_or(settings.chunk_bytes),
                state: digest.head(self.last),
                members: members_of(members).expect("one node"),
            };
            let mut chunks = Vec::new();
            let writer = ChunkWriter::new(GroupId(group), &head, &mut |chunk| chunks.extend_from_slice(chunk));
            let path = dir.join(SnapshotName { group, index: self.last.index }.to_string());
            copies.push(Copy {
                path,
                writer,
                chunks,
                digest: KeysDigest::default(),
                state_hash: head.state.state_hash,
            });
        }
        Ok(copies)
    }
}

/// The snapshot of a new group, being written.
struct Copy {
    path: PathBuf,
    writer: ChunkWriter,
    /// Complete chunks that are not written yet.
    chunks: Vec<u8>,
    digest: KeysDigest,
    state_hash: u64,
}

impl Copy {
    fn write(&mut self) -> Result<(), RestoreError> {
        append(&self.path, &self.chunks)?;
        self.chunks.clear();
        Ok(())
    }

    fn finish(self, last: EntryId) -> Result<SnapshotMark, RestoreError> {
        let Self { path, writer, mut chunks, state_hash, .. } = self;
        let written = writer.finish(&mut |chunk| chunks.extend_from_slice(chunk));
        append(&path, &chunks)?;
        File::open(&path).and_then(|file| file.sync_all()).map_err(io_error(&path))?;
        let EntryId { term, index } = last;
        Ok(SnapshotMark { term, index, file_bytes: written.bytes, state_hash, replaces_log: true })
    }
}

/// Appends `bytes` to a snapshot file. The file is reopened for each call, because there may be thousands of them.
fn append(path: &Path, bytes: &[u8]) -> Result<(), RestoreError> {
    let file = File::options().create(true).append(true).open(path);
    file.and_then(|mut file| file.write_all(bytes)).map_err(io_error(path))
}

/// Creates the log of a shard, which starts after these snapshots.
fn write_log(shard: u16, config: &ValidNodeConfig, marks: Vec<(u32, SnapshotMark)>) -> Result<(), RestoreError> {
    let (directory, wal) = (config.layout().log(shard), config.wal(shard));
    let written = on_executor(config, async move || {
        let mut log = NewLog::create(&directory, wal).await?;
        for (group, mark) in marks {
            log.append(Carried::Mark(group, mark), &[]).await?;
        }
        log.finish(std::iter::empty()).await
    });
    written.map_err(|reason| RestoreError::Log { shard, reason })
}
