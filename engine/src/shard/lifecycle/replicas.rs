//! Creates and drops replicas in a running shard, and sets their target members, as the topology says.
//!
//! ```text
//!   create_replica: beginning (held) in the log -> an empty replica without members -> the leader adds and fills it
//!   drop_replica:   beginning (not held) in the log -> durable -> its snapshot files are removed, one per tick
//! ```
//! Invariants:
//! - The log records which replicas a node holds, so a restart neither revives a dropped one nor loses a new one.
//! - A replica is dropped only with proof that it is no longer needed.
//! - A recreated replica votes for no candidate that lacks entries which the old one may have acknowledged.
//! - A backup survives a move: a replica stays until its snapshot is finished, and that file until it is read.
//! - Term and vote outlive a replica.
//!
//! Placement is decided elsewhere.

use ringraft_raft::{EntryId, GroupId};
use ringraft_wal::{Beginning, RecoveredGroup, SnapshotName, WalError};

use super::replica_start::{floor, make_group};
use crate::group::membership::plan::Target;
use crate::ports::fatal::Fatal;
use crate::ports::pins::Pins;
use crate::ports::storage::Storage;
use crate::shard::control::Leaders;
use crate::shard::groups::Groups;
use crate::shard::port::ShardPort;
use crate::shard::rules;
use crate::topology::CONTROL_GROUP;

/// Why a replica was not created or dropped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplicaError {
    /// There is no such group, or it belongs to another shard.
    #[error("group {0} does not belong to this shard")]
    NotHere(u32),
    /// The replica already exists.
    #[error("this node already holds a replica of group {0}")]
    Exists(u32),
    /// The replica does not exist.
    #[error("this node holds no replica of group {0}")]
    Absent(u32),
    /// The previous replica's files are not deleted yet.
    #[error("this node's discarded replica of group {0} is still being deleted; try again later")]
    Busy(u32),
    /// The log has no space.
    #[error("the log is full: {0}; try again later")]
    Full(String),
    /// The replica leads or is in contact with a leader, so it is still a member.
    #[error("the replica of group {0} is in use: it still hears from its leader")]
    InUse(u32),
    /// The replica has not finished its snapshot for a backup.
    #[error("the replica of group {0} is taking a snapshot for a backup")]
    Pinned(u32),
    /// The replica's log extends beyond the proof.
    #[error("the replica of group {group} holds entries up to {last}, behind {proof}: they may still be needed")]
    Needed {
        /// The group.
        group: u32,
        /// The replica's last entry.
        last: EntryId,
        /// The last entry that the proof covers.
        proof: EntryId,
    },
}

impl ReplicaError {
    /// Whether the call may succeed if it is repeated later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Busy(_) | Self::Full(_) | Self::InUse(_) | Self::Pinned(_))
    }
}

/// A dropped replica whose files are not removed yet.
#[derive(Debug)]
struct Dropped {
    group: GroupId,
    /// The WAL batch that records the drop.
    sequence: u64,
    files: Vec<u64>,
}

/// Creates and drops the replicas of a shard.
#[derive(Debug, Default)]
pub(in crate::shard) struct Replicas {
    dropped: Vec<Dropped>,
}

impl Replicas {
    /// Updates targets and replicas to match the topology. Steps that fail now are retried in a later report interval.
    pub(in crate::shard) fn follow_topology(
        &mut self,
        leaders: &Leaders,
        is_lost: impl Fn(GroupId) -> bool,
        may_drop: bool,
        shard: &mut ShardPort<'_>,
    ) {
        let (topology, me) = (&shard.settings.topology, shard.settings.node);
        let leaving: Vec<_> = topology.nodes().iter().filter(|node| !node.is_placeable()).map(|node| node.id).collect();
        for group in shard.groups.ids().filter(|group| !is_lost(*group)) {
            let voters = topology.replicas(group);
            // Every node is a member of group 0, and learns from it that it is one.
            let belongs = group == CONTROL_GROUP || voters.contains(&me);
            match (belongs, shard.groups.get(group).is_some()) {
                (true, false) if let Err(error @ ReplicaError::Full(_)) = self.create(group.0, shard) => {
                    let text = format!("this node cannot take group {} yet: {error}", group.0);
                    shard.io.warnings.state("creating_replicas", text);
                }
                (false, true)
                    if may_drop && let Some(proof) = rules::proof_of_removal(leaders.view_of_other(group, me), me) =>
                {
                    // This fails while the replica is in contact with a leader, or if its log extends beyond the proof.
                    _ = self.drop(group.0, proof, shard);
                }
                _ => {}
            }
            if let Ok(target) = Target::new(voters.to_vec(), topology.learners(group)) {
                let target = target.of_epoch(topology.epoch()).of_factor(topology.voters_max(group));
                shard.groups.set_target(group, target.releasing(leaving.clone()).paused(topology.is_paused(group)));
            }
        }
    }

    pub(in crate::shard) fn create(&mut self, group: u32, shard: &mut ShardPort<'_>) -> Result<(), ReplicaError> {
        let id = GroupId(group);
        if !shard.groups.lives_here(id) {
            return Err(ReplicaError::NotHere(group));
        }
        if shard.groups.get(id).is_some() {
            return Err(ReplicaError::Exists(group));
        }

        // A backup may keep a file of the earlier replica for long. The new replica takes it over, and removes it later.
        let is_pinned = |index: &u64| shard.io.snapshots.pins.has(SnapshotName { group, index: *index });
        let is_durable = |dropped: &Dropped| dropped.sequence <= shard.io.storage.wal.durable_sequence();
        let earlier = self.dropped.iter().position(|dropped| dropped.group == id);
        if earlier.is_some_and(|at| !is_durable(&self.dropped[at]) || !self.dropped[at].files.iter().all(is_pinned)) {
            return Err(ReplicaError::Busy(group));
        }

        let before = floor(shard.io.storage.wal.beginning(group));
        let beginning = Beginning { held: true, term: before.term, index: before.index, is_first: false };
        let sequence = begin_anew(group, beginning, &mut shard.io.storage)?;
        let files = earlier.map_or_else(Vec::new, |at| self.dropped.remove(at).files);
        start_empty(id, sequence, files, shard);
        Ok(())
    }

    pub(in crate::shard) fn drop(
        &mut self,
        group: u32,
        proof: EntryId,
        shard: &mut ShardPort<'_>,
    ) -> Result<(), ReplicaError> {
        let id = GroupId(group);
        let replica = shard.groups.get_mut(id).ok_or(ReplicaError::Absent(group))?;
        if !rules::may_drop(replica) {
            return Err(ReplicaError::InUse(group));
        }
        if shard.io.snapshots.pins.unfinished(id).is_some() {
            return Err(ReplicaError::Pinned(group));
        }
        let last = replica.core().last();
        let proof = rules::vote_floor_after_drop(last, proof).ok_or(ReplicaError::Needed { group, last, proof })?;
        let proof = proof.max(floor(shard.io.storage.wal.beginning(group)));
        let sequence = begin_anew(
            group,
            Beginning { held: false, term: proof.term, index: proof.index, is_first: false },
            &mut shard.io.storage,
        )?;
        if let Some(replica) = shard.groups.remove(id) {
            let files = replica.close(shard.io);
            self.dropped.push(Dropped { group: id, sequence, files });
            shard.io.counters.replicas_dropped += 1;
        }
        Ok(())
    }

    /// Schedules the removal of snapshot files that a crash left behind for groups without a replica.
    pub(in crate::shard) fn note_leftovers(&mut self, files: impl Iterator<Item = SnapshotName>, groups: &Groups) {
        for SnapshotName { group, index } in files {
            let id = GroupId(group);
            if !groups.lives_here(id) || groups.get(id).is_some() {
                continue;
            }
            match self.dropped.iter_mut().find(|dropped| dropped.group == id) {
                Some(dropped) => dropped.files.push(index),
                None => self.dropped.push(Dropped { group: id, sequence: 0, files: vec![index] }),
            }
        }
    }

    /// On each tick, removes one file of each replica whose drop is durable, unless a backup has pinned it.
    pub(in crate::shard) fn tick(&mut self, pins: &Pins, storage: &mut Storage) {
        let durable = storage.wal.durable_sequence();
        self.dropped.retain_mut(|dropped| {
            if dropped.sequence > durable {
                return true;
            }
            let name = |index: u64| SnapshotName { group: dropped.group.0, index };
            let Some(at) = dropped.files.iter().rposition(|index| !pins.has(name(*index))) else {
                return !dropped.files.is_empty();
            };
            if storage.wal.remove_snapshot(name(dropped.files[at]), false, &mut *storage.disk).is_ok() {
                dropped.files.remove(at); // removal fails during a read and is retried at a later tick
            }
            true
        });
    }
}

/// Starts a replica whose log has begun anew in the WAL batch `sequence`. It inherits the snapshot `files`.
pub(in crate::shard) fn start_empty(id: GroupId, sequence: u64, files: Vec<u64>, shard: &mut ShardPort<'_>) {
    let (wal, mut found) = (&shard.io.storage.wal, RecoveredGroup::default());
    (found.hard_state, found.beginning) = (wal.hard_state(id.0), wal.beginning(id.0));
    match make_group(shard.settings, id, &found, None, files) {
        Ok(mut made) => {
            made.replication.start(sequence, shard.groups.ticks_since(shard.settings.consensus.heartbeat_ticks));
            shard.groups.insert(made);
            shard.io.counters.replicas_created += 1;
        }
        // Not expected: the other replicas were created with the same settings.
        Err(error) => shard.io.storage.fail(Fatal::Unreadable { group: id.0, index: 0, error: error.to_string() }),
    }
}

fn begin_anew(group: u32, beginning: Beginning, storage: &mut Storage) -> Result<u64, ReplicaError> {
    match storage.wal.append_beginning(group, beginning, &mut *storage.disk) {
        Ok(accepted) => Ok(accepted.sequence),
        Err(error @ WalError::Poisoned { .. }) => {
            storage.fail(Fatal::Wal(error.to_string()));
            Err(ReplicaError::Full(error.to_string()))
        }
        Err(error) => Err(ReplicaError::Full(error.to_string())),
    }
}
