//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};
use ringraft_net::wire::ArchivedRequest;
use ringraft_raft::{EntryId, GroupId, Index, NodeId, RaftCore, Role, Term};
use ringraft_wal::{ReadTicket, SnapshotMark};

pub(crate) use self::sound::{FileStage, WriteStage};
use crate::group::replication::Replication;
use crate::ports::fatal::Fatal;
use crate::ports::storage::Storage;
use crate::state_machine::StateMachine;

pub(crate) fn is_same_entry(proposed: EntryId, applied: EntryId) -> bool {
    is_active(Mutant::ReplyByIndexAlone) || sound::is_same_entry(proposed, applied)
}

pub(crate) fn take_abandoned<W: Default>(waiters: &mut W) -> W {
    if is_active(Mutant::ReplyByIndexAlone) { W::default() } else { sound::take_abandoned(waiters) }
}

pub(crate) fn may_still_commit(stage: WriteStage) -> bool {
    !is_active(Mutant::UnknownToldAsFailed) && sound::may_still_commit(stage)
}

pub(crate) fn fetch_next(
    group: GroupId,
    machine: &mut StateMachine,
    fetching: &mut Option<ReadTicket>,
    storage: &mut Storage,
) -> Result<(), Fatal> {
    if is_active(Mutant::AppliedAheadOfData) {
        machine.pass_over(machine.last_applied() + 1);
        return Ok(());
    }
    sound::fetch_next(group, machine, fetching, storage)
}

pub(crate) fn covers_earlier_terms(leader_commit: Index, term: Term, core: &RaftCore) -> bool {
    is_active(Mutant::ReadyAtAnyCommit) || sound::covers_earlier_terms(leader_commit, term, core)
}

pub(crate) fn leader_may_serve(read_index: Index, applied: Index) -> bool {
    is_active(Mutant::ReadBeforeApply) || sound::leader_may_serve(read_index, applied)
}

pub(crate) fn follower_may_serve(read_index: Index, applied: Index) -> bool {
    is_active(Mutant::ReadBeforeApply)
        || is_active(Mutant::FollowerReadBeforeApply)
        || sound::follower_may_serve(read_index, applied)
}

pub(crate) fn must_await_expiry(read: &ArchivedRequest, clock_ms: u64, machine: &StateMachine) -> bool {
    !is_active(Mutant::DueKeyShown) && sound::must_await_expiry(read, clock_ms, machine)
}

pub(crate) fn is_change_pending(core: &RaftCore) -> bool {
    !is_active(Mutant::SecondChange) && sound::is_change_pending(core)
}

pub(crate) fn is_outdated(target_epoch: u64, logged_epoch: u64) -> bool {
    !is_active(Mutant::OutdatedTarget) && sound::is_outdated(target_epoch, logged_epoch)
}

pub(crate) fn may_mark(file: FileStage) -> bool {
    is_active(Mutant::MarkBeforeFile) || sound::may_mark(file)
}

pub(crate) fn may_install(file: FileStage) -> bool {
    is_active(Mutant::ReceivedUnfinished) || sound::may_install(file)
}

pub(crate) fn persist_install(mark: SnapshotMark, replication: &mut Replication, storage: &mut Storage) {
    if !is_active(Mutant::InstallWithoutMark) {
        sound::persist_install(mark, replication, storage);
    }
}

pub(crate) fn is_snapshot_needed(index: Index, marks: &[SnapshotMark]) -> bool {
    let forgotten = if is_active(Mutant::OlderSnapshotRemovedEarly) { marks.len().saturating_sub(1) } else { 0 };
    sound::is_snapshot_needed(index, &marks[forgotten..])
}

pub(crate) fn time_for_log(clock_ms: u64, counted_ms: u64, heard_ms: u64) -> u64 {
    if is_active(Mutant::LogWaitsForClocks) {
        return clock_ms;
    }
    sound::time_for_log(clock_ms, counted_ms, heard_ms).max(if is_active(Mutant::ClocksDriveLog) {
        clock_ms
    } else {
        0
    })
}

pub(crate) fn time_was_made_by(arrived_us: u64, implied_us: u64) -> u64 {
    if is_active(Mutant::TimeCountsFromArrival) { arrived_us } else { sound::time_was_made_by(arrived_us, implied_us) }
}

pub(crate) fn gains_nothing(recorded_ms: i64, true_ms: i64) -> bool {
    sound::gains_nothing(recorded_ms, true_ms + if is_active(Mutant::SmallCorrectionIgnored) { 250 } else { 0 })
}

pub(crate) fn time_from_clocks(clocks_ms: u64, heard_ms: u64, has_run: bool, has_new_entries: bool) -> Option<u64> {
    sound::time_from_clocks(clocks_ms, heard_ms, has_run && !is_active(Mutant::ClocksAtEveryElection), has_new_entries)
}

pub(crate) fn may_decide(role: Role, has_caught_up: bool) -> bool {
    sound::may_decide(role, has_caught_up || is_active(Mutant::TimeFromReplayingState))
}

pub(crate) fn log_bytes_kept(is_any_recovering: bool, snapshot_bytes: u64) -> u64 {
    sound::log_bytes_kept(is_any_recovering && !is_active(Mutant::FarFollowerLeftBehind), snapshot_bytes)
}

pub(crate) fn chunk_window_bytes(core: &RaftCore) -> u64 {
    if is_active(Mutant::FarFollowerLeftBehind) { 0 } else { sound::chunk_window_bytes(core) }
}

pub(crate) fn drops_absent_voters_first(future_voters: &[NodeId], lacks_log: impl Fn(NodeId) -> bool) -> bool {
    !is_active(Mutant::RemovalWaitsForRepair) && sound::drops_absent_voters_first(future_voters, lacks_log)
}

pub(crate) fn needs_proof() -> bool {
    sound::needs_proof() && !is_active(Mutant::VoterWithoutProof)
}
