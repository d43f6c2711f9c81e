//! Read-only views of a shard as plain values, for the simulator's checkers.
//!
//! Invariant: nothing here changes the shard or depends on the caller.

use ringraft_raft::{EntryId, GroupId, Index, Loss, Membership, Memberships, Term};
use ringraft_wal::{EntryBytes, RecordPlace, record};

use crate::group::membership::encode;
use crate::ports::views::{GroupView, MembershipView};
use crate::shard::{ConfigurationError, Shard};

/// The cursors of a shard's log, as batch sequences.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogCursors {
    /// The batch of the newest record.
    pub accepted: u64,
    /// The last batch handed to the disk.
    pub submitted: u64,
    /// All batches up to here are durable.
    pub durable: u64,
}

/// An entry's complete record in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryRecord<'a> {
    /// The record's bytes.
    Cached(&'a [u8]),
    /// The record's location on disk, because it is no longer cached.
    OnDisk(RecordPlace),
}

/// A shard's current use of the resources that its settings bound.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResourceUsage {
    /// The longest queue of unsent bytes to one peer.
    pub peer_bytes: usize,
    /// The most unsent reply bytes of one connection.
    pub reply_bytes: usize,
    /// Open client connections.
    pub connections: usize,
}

/// The configuration in a verified entry record, if it has one.
///
/// # Errors
/// The configuration cannot be decoded.
pub fn configuration_of(bytes: &[u8]) -> Result<Option<Membership>, ConfigurationError> {
    let brings_one = record::header(bytes).flags & record::FLAG_MEMBERSHIP != 0;
    brings_one.then(|| encode::decode(record::payload(bytes))).transpose()
}

impl Shard {
    /// Every replica hosted here, by group.
    pub fn group_views(&self) -> impl Iterator<Item = GroupView> + '_ {
        self.groups.iter().map(|replica| replica.inspect(&self.io.peers).view())
    }

    /// The term of a group's entry, or of its base; `None`: no such group here, or no such entry.
    #[must_use]
    pub fn term_at(&self, group: u32, index: Index) -> Option<Term> {
        self.groups.get(GroupId(group))?.core().term_at(index)
    }

    /// The bytes of the entries that the replica of a group does not know to be committed.
    #[must_use]
    pub fn uncommitted_bytes(&self, group: u32) -> u64 {
        self.groups.get(GroupId(group)).map_or(0, |replica| replica.core().uncommitted_bytes())
    }

    /// Whether the oldest segment of the log is finished and holds no entry that is still needed.
    #[must_use]
    pub fn has_dead_segment(&self) -> bool {
        let wal = &self.io.storage.wal;
        wal.stats().segments > 1 && wal.oldest_segment_groups().is_empty()
    }

    /// Whether a group's replica holds a lease when this node's clock shows `now_us`.
    #[must_use]
    pub fn holds_lease(&self, group: u32, now_us: u64) -> bool {
        self.groups.holds_lease(GroupId(group), now_us)
    }

    /// The record of a group's entry; `None`: the log does not hold it.
    #[must_use]
    pub fn entry(&self, group: u32, index: Index) -> Option<EntryRecord<'_>> {
        match self.io.storage.wal.entry_bytes(group, index) {
            EntryBytes::Cached(record) => Some(EntryRecord::Cached(record)),
            EntryBytes::OnDisk => self.io.storage.wal.entry_place(group, index).map(EntryRecord::OnDisk),
            EntryBytes::Missing => None,
        }
    }

    /// The members of a group, as the local replica knows them.
    #[must_use]
    pub fn membership(&self, group: u32) -> Option<MembershipView> {
        self.groups.get(GroupId(group)).map(|replica| replica.inspect(&self.io.peers).membership())
    }

    /// The configurations of a group's log, as the replica here holds them.
    #[must_use]
    pub fn memberships(&self, group: u32) -> Option<&Memberships> {
        self.groups.get(GroupId(group)).map(|replica| replica.core().memberships())
    }

    /// The entry that a candidate's log must reach to get this replica's vote, after a dropped log or lost entries.
    #[must_use]
    pub fn votes_withheld_until(&self, group: u32) -> Option<EntryId> {
        self.groups.get(GroupId(group)).map(|replica| replica.core().votes_withheld_until())
    }

    /// The loss of entries that was reported to a replica since its start, once it is durably recorded.
    #[must_use]
    pub fn lost(&self, group: u32) -> Option<Loss> {
        self.groups.get(GroupId(group))?.replication.lost(&self.io.storage)
    }

    /// The memory that the states of its replicas hold at this moment, also those that are being built.
    #[must_use]
    pub fn state_memory_bytes(&self) -> u64 {
        self.groups.iter().map(|group| group.footprint().held_bytes).sum::<u64>() + self.io.background.leftovers.bytes()
    }

    /// The number of slices of long tasks that the shard has run.
    #[must_use]
    pub fn slices(&self) -> u64 {
        self.io.background.slices
    }

    /// Whether the disk has refused a write of the log for want of space.
    #[must_use]
    pub fn waits_for_space(&self) -> bool {
        self.io.storage.wal.waits_for_space()
    }

    /// The snapshots of leaders that have replaced a state here.
    #[must_use]
    pub fn snapshots_installed(&self) -> u64 {
        self.io.counters.snapshots_installed
    }

    /// The cursors of the log.
    #[must_use]
    pub fn log_cursors(&self) -> LogCursors {
        let wal = &self.io.storage.wal;
        LogCursors {
            accepted: wal.accepted_sequence(),
            submitted: wal.submitted_sequence(),
            durable: wal.durable_sequence(),
        }
    }

    /// The current use of bounded resources.
    #[must_use]
    pub fn held(&self) -> ResourceUsage {
        ResourceUsage {
            peer_bytes: self.io.peers.longest_queue_bytes(),
            reply_bytes: self.io.clients.longest_outgoing_bytes(),
            connections: self.io.clients.open_count(),
        }
    }
}
