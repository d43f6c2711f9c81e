//! Loads the state from the bytes of a snapshot file when a node starts.
//!
//! Invariant: a loaded state is complete and matches the hash in the head. Otherwise the error names the location.
//! There is no I/O here: the caller passes the bytes in order, in pieces of any size.

use std::collections::BTreeMap;

use ringraft_raft::GroupId;
use ringraft_wal::{Recovered, RecoveredGroup, SnapshotName};

use super::FileHead;
use super::chunk::{ChunkError, ChunkProblem, HEADER_BYTES, chunk_length};
use super::reader::{Chunk, ChunkReader, Expected};
use crate::capacity::memory::loadable_bytes;
use crate::capacity::rules;
use crate::limits::Limits;
use crate::state_machine::{Leftovers, LoadError, StateLoader, StateMachine};

/// The content of a snapshot file.
#[derive(Debug)]
pub struct Loaded {
    /// The snapshot's metadata.
    pub head: FileHead,
    /// The state.
    pub machine: StateMachine,
}

/// Why a file cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub enum LoadFailure {
    /// A chunk is invalid or belongs to another snapshot.
    #[error(transparent)]
    Chunk(#[from] ChunkError),
    /// The records do not form a valid state.
    #[error(transparent)]
    State(#[from] LoadError),
    /// The file ends too early.
    #[error("the file ends in the middle, after {0} bytes of whole chunks")]
    Short(u64),
}

/// A group cannot start: its log was compacted, and it has no usable snapshot.
#[derive(Clone, Debug, thiserror::Error)]
#[error("group {group} has no intact snapshot, and its log begins at entry {first_index}: {reason}")]
pub struct NoBeginning {
    /// The group.
    pub group: u32,
    /// The first entry of its log.
    pub first_index: u64,
    /// What is wrong with the last file that was tried.
    pub reason: String,
}

/// Loads the newest intact snapshot of every group that has one. `read` feeds a file's bytes to the loader. `skipped`
/// is called for each unusable snapshot.
///
/// # Errors
/// A group needs a snapshot and has no intact one.
pub fn load_newest(
    recovered: &Recovered,
    identity: u32,
    limits: Limits,
    read: impl FnMut(SnapshotName, &mut FileLoader) -> Result<(), String>,
    skipped: impl FnMut(SnapshotName, &str),
) -> Result<BTreeMap<u32, Loaded>, NoBeginning> {
    load_within(0, recovered, identity, limits, read, skipped)
}

/// Like [`load_newest`], for a shard whose memory budget is `budget_bytes`; 0 means no limit. A state that does not fit
/// is only verified. It stays *hollow*, without its keys, until the running shard has the memory for it.
///
/// # Errors
/// A group needs a snapshot and has no intact one.
pub fn load_within(
    budget_bytes: u64,
    recovered: &Recovered,
    identity: u32,
    limits: Limits,
    mut read: impl FnMut(SnapshotName, &mut FileLoader) -> Result<(), String>,
    mut skipped: impl FnMut(SnapshotName, &str),
) -> Result<BTreeMap<u32, Loaded>, NoBeginning> {
    let mut all = BTreeMap::new();
    let mut left_bytes = if budget_bytes == 0 { u64::MAX } else { loadable_bytes(budget_bytes) };
    for group in recovered.groups.keys() {
        let mut read = |name, loader: &mut FileLoader| {
            loader.bytes_max = rules::loaded_at_start(left_bytes);
            read(name, loader)
        };
        if let Some(loaded) = load_group(recovered, *group, identity, limits, &mut read, &mut skipped)? {
            left_bytes = left_bytes.saturating_sub(loaded.machine.held_bytes());
            all.insert(*group, loaded);
        }
    }
    Ok(all)
}

/// Like `load_newest`, for one group. `None` if no snapshot was loaded and the log is complete.
///
/// # Errors
/// The group needs a snapshot and has no intact one.
pub fn load_group(
    recovered: &Recovered,
    group: u32,
    identity: u32,
    limits: Limits,
    read: &mut impl FnMut(SnapshotName, &mut FileLoader) -> Result<(), String>,
    skipped: &mut impl FnMut(SnapshotName, &str),
) -> Result<Option<Loaded>, NoBeginning> {
    let mut reason = String::from("there is no snapshot file");
    for mark in recovered.usable_snapshots(group) {
        let name = SnapshotName { group, index: mark.index };
        let mut loader = FileLoader::new(GroupId(group), identity, limits);
        match read(name, &mut loader).and_then(|()| loader.finish().map_err(|error| error.to_string())) {
            Ok(loaded) => return Ok(Some(loaded)),
            Err(error) => {
                skipped(name, &error);
                reason = format!("{name}: {error}");
            }
        }
    }
    let first_index = recovered.groups.get(&group).map_or(1, RecoveredGroup::first_index);
    if first_index > 1 { Err(NoBeginning { group, first_index, reason }) } else { Ok(None) }
}

/// A file being loaded.
#[derive(Debug)]
pub struct FileLoader {
    group: GroupId,
    limits: Limits,
    reader: ChunkReader,
    content: Option<(FileHead, StateLoader)>,
    builds_state: bool,
    /// A state that grows beyond this becomes hollow.
    bytes_max: u64,
    /// The bytes of an incomplete chunk.
    partial: Vec<u8>,
}

impl FileLoader {
    /// A loader of a snapshot of `group` of the cluster with this identity.
    #[must_use]
    pub fn new(group: GroupId, identity: u32, limits: Limits) -> Self {
        let expected = Expected { group, identity, limits_digest: limits.digest() };
        Self {
            group,
            limits,
            reader: ChunkReader::new(expected),
            content: None,
            builds_state: true,
            bytes_max: u64::MAX,
            partial: Vec::new(),
        }
    }

    /// A loader that only checks the chunks. [`Self::is_complete`] gives its result.
    pub(crate) fn checking(group: GroupId, identity: u32, limits: Limits) -> Self {
        Self { builds_state: false, ..Self::new(group, identity, limits) }
    }

    /// The memory of the keys so far.
    pub(crate) fn held_bytes(&self) -> u64 {
        self.content.as_ref().map_or(0, |(_, loader)| loader.held_bytes())
    }

    /// The keys so far, to be freed in slices.
    pub(crate) fn into_leftovers(self) -> Leftovers {
        self.content.map(|(_, mut loader)| loader.make_hollow()).unwrap_or_default()
    }

    /// Whether the bytes so far are a whole file.
    pub(crate) fn is_complete(&self) -> bool {
        self.reader.is_complete() && self.partial.is_empty()
    }

    /// Consumes the next bytes of the file.
    ///
    /// # Errors
    /// The bytes are not a valid continuation of the snapshot.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), LoadFailure> {
        self.partial.extend_from_slice(bytes);
        let held = std::mem::take(&mut self.partial);
        let mut start = 0;
        while held.len() - start >= HEADER_BYTES {
            let length = chunk_length(&held[start..]).map_err(|problem| self.error(problem))?;
            let Some(chunk) = held.get(start..start + length) else { break };
            self.take(chunk)?;
            start += length;
        }
        self.partial = held;
        self.partial.drain(..start);
        Ok(())
    }

    fn error(&self, problem: ChunkProblem) -> ChunkError {
        ChunkError { sequence: self.reader.next_sequence(), offset: self.reader.offset(), problem }
    }

    fn take(&mut self, chunk: &[u8]) -> Result<(), LoadFailure> {
        match self.reader.take(chunk)? {
            Chunk::Head(head) if self.builds_state => {
                let loader = StateLoader::new(self.group, self.limits, head.state);
                self.content = Some((head, loader));
            }
            Chunk::Data(bytes) => {
                if let Some((_, loader)) = &mut self.content {
                    loader.push(bytes)?;
                    if loader.held_bytes() > self.bytes_max {
                        drop(loader.make_hollow()); // this happens only at start-up, so no client waits for the drop
                    }
                }
            }
            Chunk::Head(_) | Chunk::End => {}
        }
        Ok(())
    }

    /// Returns the state at the end of the file.
    ///
    /// # Errors
    /// The file is incomplete, or the state does not match the head.
    pub fn finish(self) -> Result<Loaded, LoadFailure> {
        let whole = self.is_complete();
        match self.content {
            Some((head, loader)) if whole => Ok(Loaded { head, machine: loader.finish()? }),
            _ => Err(LoadFailure::Short(self.reader.offset())),
        }
    }
}
