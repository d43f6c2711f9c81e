//! The safety rules of a replica, each as one small function.

use ringraft_net::wire::{ArchivedRequest, Consistency, SNAPSHOT_WINDOW_BYTES};
use ringraft_raft::{EntryId, GroupId, Index, NodeId, RaftCore, Role, Term};
use ringraft_wal::{ReadTicket, SnapshotMark};

use crate::group::replication::Replication;
use crate::ports::fatal::Fatal;
use crate::ports::storage::{ReadOwner, Storage};
use crate::state_machine::StateMachine;

/// The most bytes of a group's entries that one disk read fetches for applying. They are applied in one go.
const FETCH_BYTES: usize = 256 << 10;

/// How far an unanswered write has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteStage {
    /// The write is not in any log.
    Queued,
    /// The write is in this replica's log, and perhaps in others.
    Proposed,
}

/// How far a complete snapshot file has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileStage {
    /// All chunks are written to the part file.
    Written,
    /// The file is flushed and has its final name.
    Durable,
}

/// A requester gets the result of an entry only if the term matches too. Another leader may have reused the index
/// (Raft 5.3).
#[inline]
pub(crate) fn is_same_entry(proposed: EntryId, applied: EntryId) -> bool {
    proposed == applied
}

/// Takes all waiters from a leader that steps down, because it may never learn whether their entries commit.
#[inline]
pub(crate) fn take_abandoned<W: Default>(waiters: &mut W) -> W {
    std::mem::take(waiters)
}

/// The next leader may commit any write that reached a log (Raft 5.4.2). Such a write must not be reported as failed.
#[inline]
pub(crate) fn may_still_commit(stage: WriteStage) -> bool {
    stage == WriteStage::Proposed
}

/// No entry is skipped. If the next one is only on the disk, the state machine waits for a read of it.
pub(crate) fn fetch_next(
    group: GroupId,
    machine: &mut StateMachine,
    fetching: &mut Option<ReadTicket>,
    storage: &mut Storage,
) -> Result<(), Fatal> {
    let started = storage.read_entries(ReadOwner::Apply, group, machine.last_applied() + 1, FETCH_BYTES);
    *fetching = Some(started.map_err(|error| Fatal::Wal(error.to_string()))?);
    Ok(())
}

/// The commit index of a new leader may be too low. It covers all earlier terms once it points at an entry of the leader's
/// own term (thesis 6.4).
#[inline]
pub(crate) fn covers_earlier_terms(leader_commit: Index, term: Term, core: &RaftCore) -> bool {
    core.term_at(leader_commit) == Some(term)
}

/// A leader serves a confirmed read only when it has applied the read index (thesis 6.4).
#[inline]
pub(crate) fn leader_may_serve(read_index: Index, applied: Index) -> bool {
    read_index <= applied
}

/// A follower serves a read only when it has applied the index that the leader named (thesis 6.4).
#[inline]
pub(crate) fn follower_may_serve(read_index: Index, applied: Index) -> bool {
    read_index <= applied
}

/// Unless it is stale, a read waits rather than show a key that is due at `clock_ms` (redis #1768).
#[inline]
pub(crate) fn must_await_expiry(read: &ArchivedRequest, clock_ms: u64, machine: &StateMachine) -> bool {
    read.consistency.to_native() != Consistency::Stale && machine.shows_due(read, clock_ms)
}

/// A leader starts no change of members while the last configuration is uncommitted (thesis 4.1).
pub(crate) fn is_change_pending(core: &RaftCore) -> bool {
    core.memberships().last_index() > core.commit_index()
}

/// A leader must not act on an older topology than an earlier leader did. It could bring back a node that was removed.
pub(crate) fn is_outdated(target_epoch: u64, logged_epoch: u64) -> bool {
    target_epoch < logged_epoch
}

/// The log may refer to a snapshot that was taken here only when a crash cannot lose its file.
pub(crate) fn may_mark(file: FileStage) -> bool {
    file == FileStage::Durable
}

/// A received snapshot may replace the log only when a crash cannot lose its file.
pub(crate) fn may_install(file: FileStage) -> bool {
    file == FileStage::Durable
}

/// The WAL records that a snapshot has replaced the log, before the leader is notified (Raft 7).
pub(crate) fn persist_install(mark: SnapshotMark, replication: &mut Replication, storage: &mut Storage) {
    if let Err(error) = replication.append_mark(mark, storage) {
        storage.fail(Fatal::Wal(error.to_string()));
    }
}

/// Whether the snapshot file `index` must be kept: one of `marks`, the snapshots from which the log can be replayed,
/// names it. The older of two is the fallback if the newer one is damaged.
pub(crate) fn is_snapshot_needed(index: Index, marks: &[SnapshotMark]) -> bool {
    marks.iter().any(|mark| mark.index == index)
}

/// The time of a log is the furthest that the monotonic clock of this replica or of another has counted, whatever the
/// wall clock shows. So a lock keeps its length when a wall clock jumps.
#[inline]
pub(crate) fn time_for_log(_clock_ms: u64, counted_ms: u64, heard_ms: u64) -> u64 {
    counted_ms.max(heard_ms)
}

/// The latest moment at which a leader can have made a log time: no later than its arrival, and no later than the
/// leader's earlier times imply.
#[inline]
pub(crate) fn time_was_made_by(arrived_us: u64, implied_us: u64) -> u64 {
    arrived_us.min(implied_us)
}

/// Whether the recorded offset of the log time from the wall clocks is at most the true one. A larger offset would make
/// the log time jump ahead after a restart of all replicas, which would shorten every lock.
#[inline]
pub(crate) fn gains_nothing(recorded_ms: i64, true_ms: i64) -> bool {
    recorded_ms <= true_ms
}

/// The time to which the wall clocks may advance a new leader's log, if any. They only fill a gap in which no replica
/// ran. If one `has_run`, but this leader has its last time only from its disk, the time advances no further than that
/// replica's reading, `heard_ms`.
pub(crate) fn time_from_clocks(clocks_ms: u64, heard_ms: u64, has_run: bool, has_new_entries: bool) -> Option<u64> {
    match (has_run, has_new_entries) {
        (false, _) => Some(clocks_ms),
        (true, false) => Some(clocks_ms.min(heard_ms)),
        (true, true) => None,
    }
}

/// Only a leader decides from its state, and only when it has applied its own first entry, and so all earlier ones.
#[inline]
pub(crate) fn may_decide(role: Role, has_caught_up: bool) -> bool {
    role == Role::Leader && has_caught_up
}

/// The most bytes of log to keep for lagging members. There is no limit while a member recovers from a snapshot,
/// because it needs all later entries, however long the transfer takes.
pub(crate) fn log_bytes_kept(is_any_recovering: bool, snapshot_bytes: u64) -> u64 {
    if is_any_recovering { u64::MAX } else { snapshot_bytes }
}

/// The most bytes of snapshot chunks that may be unanswered: the same limit as for entries, but no more than a receiver
/// buffers.
pub(crate) fn chunk_window_bytes(core: &RaftCore) -> u64 {
    core.config().inflight_bytes_max.min(SNAPSHOT_WINDOW_BYTES)
}

/// Whether a membership change first removes the absent voters. It must if a future voter lacks its log: the repair of
/// that voter waits for the absent ones, and the change would wait for the repair.
pub(crate) fn drops_absent_voters_first(future_voters: &[NodeId], lacks_log: impl Fn(NodeId) -> bool) -> bool {
    future_voters.iter().copied().any(lacks_log)
}

/// A change of voters relies only on members that have just flushed. Heartbeats also come from a node whose disk hangs.
pub(crate) fn needs_proof() -> bool {
    true
}
