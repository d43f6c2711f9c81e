//! Creates and drops replicas in a running shard, and sets its peers and the target members of its groups.
//!
//! ```text
//!   create_replica: beginning (held) in the log -> an empty replica without members -> the leader adds and fills it
//!   drop_replica:   beginning (not held) in the log -> durable -> its snapshot files are removed, one per tick
//! ```
//! Invariants:
//! - The log records which replicas a node holds, so a restart neither revives a dropped one nor loses a new one.
//! - A replica is dropped only with proof that it is no longer needed.
//! - A recreated replica votes for no candidate that lacks entries which the old one may have acknowledged.
//! - Term and vote outlive a replica.
//!
//! Placement is decided elsewhere.

use ringraft_raft::{EntryId, GroupId, NodeId};
use ringraft_wal::{Beginning, Disk, RecoveredGroup, SnapshotName, WalError};

use super::Shard;
use super::restore::{floor, make_group};
use super::rules;
use crate::group::Group;
use crate::group::membership::plan::Target;
use crate::ports::fatal::Fatal;

/// Why a replica was not created or dropped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplicaError {
    /// There is no such group, or it belongs to another shard.
    #[error("group {0} does not belong to this shard")]
    NotHere(u32),
    /// The replica already exists.
    #[error("this node holds a replica of group {0} already")]
    Exists(u32),
    /// The replica does not exist.
    #[error("this node holds no replica of group {0}")]
    Absent(u32),
    /// The previous replica's files are not deleted yet.
    #[error("the replica of group {0} that this node gave up is still being deleted; try again later")]
    Busy(u32),
    /// The log has no room.
    #[error("the log is full: {0}; try again later")]
    Full(String),
    /// The replica leads or is in contact with a leader, so it is still a member.
    #[error("the replica of group {0} is in use: its leader speaks to it")]
    InUse(u32),
    /// The replica's log extends beyond the proof.
    #[error("the replica of group {group} holds entries up to {last}, behind {proof}: they may still be needed")]
    Needed {
        /// The group.
        group: u32,
        /// Its last entry.
        last: EntryId,
        /// The last entry that the proof covers.
        proof: EntryId,
    },
}

impl ReplicaError {
    /// The same call may succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Busy(_) | Self::Full(_) | Self::InUse(_))
    }
}

/// A dropped replica whose files are not removed yet.
#[derive(Debug)]
pub(super) struct Dropped {
    group: GroupId,
    /// The WAL batch that records the drop.
    sequence: u64,
    files: Vec<u64>,
}

impl<D: Disk> Shard<D> {
    /// Sets the target members of a group, if it has a replica here.
    pub fn set_target(&mut self, group: u32, target: Target) {
        let is_news = |replica: &Group| replica.members.target() != Some(&target);
        if self.groups.get(GroupId(group)).is_some_and(is_news)
            && let Some(replica) = self.groups.get_mut(GroupId(group))
        {
            replica.members.set_target(target);
        }
    }

    /// Sets the peers to `nodes`, except this node. Links to all others are dropped.
    pub fn set_peers(&mut self, nodes: &[NodeId]) {
        let mut peers: Vec<NodeId> = nodes.iter().copied().filter(|node| *node != self.settings.node).collect();
        peers.sort_unstable();
        peers.dedup();
        for gone in self.io.peers.set(&peers) {
            self.groups.for_each(|group| group.on_unreachable(gone, &mut self.io));
        }
    }

    /// The groups this node holds a replica of.
    pub fn replicas(&self) -> impl Iterator<Item = u32> + '_ {
        self.groups.iter().map(|group| group.id().0)
    }

    /// Creates an empty replica of a group. It knows no members until its leader sends them.
    ///
    /// # Errors
    /// The replica exists, does not belong to this shard, or cannot be created now.
    pub fn create_replica(&mut self, group: u32) -> Result<(), ReplicaError> {
        let id = GroupId(group);
        if !self.groups.lives_here(id) {
            return Err(ReplicaError::NotHere(group));
        }
        if self.groups.get(id).is_some() {
            return Err(ReplicaError::Exists(group));
        }
        if self.dropped.iter().any(|dropped| dropped.group == id) {
            return Err(ReplicaError::Busy(group));
        }
        let before = floor(self.io.storage.wal.beginning(group));
        let beginning = Beginning { held: true, term: before.term, index: before.index, is_first: false };
        let sequence = self.begin_anew(group, beginning)?;
        let mut found = RecoveredGroup::default();
        found.hard_state = self.io.storage.wal.hard_state(group);
        found.beginning = Some(beginning);
        let made = make_group(&self.settings, id, &found, None, Vec::new());
        match made {
            Ok(mut made) => {
                made.replication.start(sequence, self.groups.ticks_since(self.settings.consensus.heartbeat_ticks));
                self.groups.insert(made);
                self.io.counters.replicas_created += 1;
            }
            // Not expected: the other replicas were created with the same settings.
            Err(error) => self.io.storage.fail(Fatal::Unreadable { group, index: 0, error: error.to_string() }),
        }
        Ok(())
    }

    /// Drops the replica of a group that this node has left. Its log and snapshots are removed; its term and vote stay.
    /// `proof` comes from a leader of the group: an entry that is committed under a configuration without this node
    /// ([`crate::ports::views::MembershipView::excludes`]). Pending requests are told that this node is not the leader.
    ///
    /// # Errors
    /// The replica does not exist, may still be needed, or cannot be dropped now.
    pub fn drop_replica(&mut self, group: u32, proof: EntryId) -> Result<(), ReplicaError> {
        let id = GroupId(group);
        let replica = self.groups.get_mut(id).ok_or(ReplicaError::Absent(group))?;
        if !rules::may_drop(replica) {
            return Err(ReplicaError::InUse(group));
        }
        let last = replica.core().last();
        let proof = rules::vote_floor_after_drop(last, proof).ok_or(ReplicaError::Needed { group, last, proof })?;
        let proof = proof.max(floor(self.io.storage.wal.beginning(group)));
        let sequence =
            self.begin_anew(group, Beginning { held: false, term: proof.term, index: proof.index, is_first: false })?;
        if let Some(mut replica) = self.groups.remove(id) {
            let files = replica.close(&mut self.io);
            self.dropped.push(Dropped { group: id, sequence, files });
            self.io.counters.replicas_dropped += 1;
        }
        Ok(())
    }

    fn begin_anew(&mut self, group: u32, beginning: Beginning) -> Result<u64, ReplicaError> {
        match self.io.storage.wal.append_beginning(group, beginning, &mut self.io.storage.disk) {
            Ok(accepted) => Ok(accepted.sequence),
            Err(error @ WalError::Poisoned { .. }) => {
                self.io.storage.fail(Fatal::Wal(error.to_string()));
                Err(ReplicaError::Full(error.to_string()))
            }
            Err(error) => Err(ReplicaError::Full(error.to_string())),
        }
    }

    /// Schedules the removal of snapshot files that a crash left behind for groups without a replica.
    pub(super) fn note_leftovers(&mut self, files: impl Iterator<Item = SnapshotName>) {
        for SnapshotName { group, index } in files {
            let id = GroupId(group);
            if !self.groups.lives_here(id) || self.groups.get(id).is_some() {
                continue;
            }
            match self.dropped.iter_mut().find(|dropped| dropped.group == id) {
                Some(dropped) => dropped.files.push(index),
                None => self.dropped.push(Dropped { group: id, sequence: 0, files: vec![index] }),
            }
        }
    }

    /// On each tick, removes one file of each replica whose drop is durable.
    pub(super) fn remove_dropped(&mut self) {
        let durable = self.io.storage.wal.durable_sequence();
        let io = &mut self.io;
        self.dropped.retain_mut(|dropped| {
            if dropped.sequence > durable {
                return true;
            }
            let Some(index) = dropped.files.last().copied() else { return false };
            let name = SnapshotName { group: dropped.group.0, index };
            if io.storage.wal.remove_snapshot(name, false, &mut io.storage.disk).is_ok() {
                dropped.files.pop(); // removal fails during a read and is retried at a later tick
            }
            true
        });
    }
}
