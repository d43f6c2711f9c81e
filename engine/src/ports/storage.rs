//! The WAL of a shard with its disk, and the owners of the disk operations that are in flight.
//!
//! A part of a replica names itself when it starts a read or an operation on a snapshot file. The completion then goes to
//! that part alone.
//! Invariant: an owner is recorded from the start of an operation until its completion, so the WAL's bound on operations
//! also bounds the records.

use std::collections::BTreeMap;

use ringraft_raft::{GroupId, Index, NOOP_LENGTH, NodeId};
use ringraft_wal::{Disk, ReadTicket, SnapshotError, SnapshotName, Ticket, Wal, WalError};

use super::fatal::Fatal;
use super::rules;

/// The part of a replica that reads entries from the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadOwner {
    /// The entries are to be applied.
    Apply,
    /// The entries are to be sent to this follower.
    Follower(NodeId),
    /// The entries are to be moved to the end of the log.
    Tail,
}

/// The part of a replica that works on a snapshot file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileOwner {
    /// Writes a snapshot of the local state.
    Taker,
    /// Reads a snapshot for a follower.
    Sender,
    /// Writes a snapshot that the leader sends.
    Receiver,
    /// Reads a snapshot to fill a *hollow* state, whose keys are only on disk.
    Loader,
    /// The shard reads a snapshot for a backup.
    Backup,
    /// The shard reads a snapshot to check it.
    Scrub,
}

/// The groups whose entries a log takes into a file that it has borrowed in order to shrink.
#[derive(Debug)]
pub(crate) struct Reservation {
    /// The groups whose uncommitted entries hold the oldest segment.
    pub(crate) holders: Vec<GroupId>,
    /// The groups that may hold the oldest segment of a full peer. They get in only with entries that are not committed
    /// yet. Those are bounded (`tails.rs`), and what a replica lags behind is not.
    pub(crate) of_full_peers: Vec<GroupId>,
}

/// The entries of one append, as far as they matter for the space of the log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Offered {
    pub(crate) bytes: usize,
    /// The group has committed all of them without this replica.
    pub(crate) is_committed: bool,
}

/// The durable storage of a shard.
pub(crate) struct Storage {
    pub(crate) wal: Wal,
    pub(crate) disk: Box<dyn Disk>,
    /// Who may use the rest of the log, while that is a borrowed file.
    pub(crate) reservation: Option<Reservation>,
    fatal: Option<Fatal>,
    read_owners: BTreeMap<ReadTicket, ReadOwner>,
    file_owners: BTreeMap<Ticket, FileOwner>,
    /// Partly written snapshot files that are to be removed when the operation in flight on them has completed.
    abandoned: Vec<SnapshotName>,
}

impl Storage {
    pub(crate) fn new(wal: Wal, disk: Box<dyn Disk>) -> Self {
        Self {
            wal,
            disk,
            reservation: None,
            fatal: None,
            read_owners: BTreeMap::new(),
            file_owners: BTreeMap::new(),
            abandoned: Vec::new(),
        }
    }

    /// Whether the log can accept these entries from the leader of `group`.
    #[inline]
    pub(crate) fn has_space_to_follow(&self, group: GroupId, offered: Offered) -> bool {
        let admits = |reservation: &Reservation| {
            reservation.holders.contains(&group)
                || (!offered.is_committed && reservation.of_full_peers.contains(&group))
        };
        self.wal.has_room(offered.bytes) && self.reservation.as_ref().is_none_or(admits)
    }

    /// The index after the last entry of `group` in the oldest segment, if that segment is finished and an entry after
    /// `commit_index` keeps it in use.
    pub(crate) fn pinning_end(&self, group: GroupId, commit_index: Index) -> Option<Index> {
        let (_, end) = self.wal.oldest_segment_groups().into_iter().find(|(holder, _)| *holder == group.0)?;
        (self.wal.stats().segments > 1 && rules::hears_leader_when_full(commit_index, end)).then_some(end)
    }

    /// Stops the node, because its data cannot be written or trusted any more. Only the first reason is kept.
    pub(crate) fn fail(&mut self, fatal: Fatal) {
        self.fatal.get_or_insert(fatal);
    }

    /// The reason why the node must stop, if there is one.
    pub(crate) fn fatal(&self) -> Option<&Fatal> {
        self.fatal.as_ref()
    }

    /// Whether the first entry of a leader's term would fit in the log.
    pub(crate) fn has_space_to_lead(&self) -> bool {
        self.wal.has_room(NOOP_LENGTH as usize)
    }

    /// The last index in the group's newest snapshot, or 0 if it has none. The snapshot's *mark*, the WAL record that
    /// names its file, may not be durable yet.
    pub(crate) fn snapshot_index(&self, group: GroupId) -> Index {
        self.wal.snapshot_marks(group.0).last().map_or(0, |mark| mark.index)
    }

    /// Like [`Self::snapshot_index`], but 0 while a crash could still lose the mark.
    pub(crate) fn durable_snapshot_index(&self, group: GroupId) -> Index {
        if self.wal.marks_are_durable(group.0) { self.snapshot_index(group) } else { 0 }
    }

    /// Queues a read of at most `bytes_max` bytes of entries, from index `first` on. The end of the turn starts it.
    pub(crate) fn read_entries(
        &mut self,
        owner: ReadOwner,
        group: GroupId,
        first: Index,
        bytes_max: usize,
    ) -> Result<ReadTicket, WalError> {
        let ticket = self.wal.read_entries(group.0, first, bytes_max)?;
        self.read_owners.insert(ticket, owner);
        Ok(ticket)
    }

    /// Starts an operation on a snapshot file.
    pub(crate) fn start_file_operation(
        &mut self,
        owner: FileOwner,
        start: impl FnOnce(&mut Wal, &mut dyn Disk) -> Result<Ticket, SnapshotError>,
    ) -> Result<Ticket, SnapshotError> {
        let ticket = start(&mut self.wal, &mut *self.disk)?;
        self.file_owners.insert(ticket, owner);
        Ok(ticket)
    }

    /// Removes a partly written snapshot file. While a write to it is in flight, or too many other operations are, the
    /// removal is put off until one of them completes.
    pub(crate) fn remove_part(&mut self, name: SnapshotName) {
        if self.wal.remove_snapshot(name, true, &mut *self.disk).is_err() && !self.abandoned.contains(&name) {
            self.abandoned.push(name);
        }
    }

    /// Handles the completion of an operation on a snapshot file, before its owner does.
    pub(crate) fn on_file_done(&mut self) {
        self.abandoned.retain(|name| self.wal.remove_snapshot(*name, true, &mut *self.disk).is_err());
    }

    /// Returns and forgets the owner of a read that has completed.
    pub(crate) fn take_read_owner(&mut self, ticket: ReadTicket) -> Option<ReadOwner> {
        self.read_owners.remove(&ticket)
    }

    /// Returns and forgets the owner of a file operation that has completed. The removal of a file has no owner.
    pub(crate) fn take_file_owner(&mut self, ticket: Ticket) -> Option<FileOwner> {
        self.file_owners.remove(&ticket)
    }
}
