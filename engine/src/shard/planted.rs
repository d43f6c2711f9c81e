//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_access::Access;
use ringraft_mutants::{Mutant, is_active};
use ringraft_net::wire::{Bulletin, LogPosition, RepairQuestion};
use ringraft_raft::{EntryId, HardState, NodeId, RaftCore, Term};
use ringraft_wal::Beginning;

pub(crate) use self::sound::WriteCost;
use crate::capacity::Capacity;
use crate::group::Group;
use crate::ports::clients::{Clients, ConnectionId};
use crate::ports::views::MembershipView;

pub(crate) fn is_overloaded(waiting: usize, waiting_max: usize, adds_to_costly_work: bool) -> bool {
    !is_active(Mutant::QueueUnbounded) && sound::is_overloaded(waiting, waiting_max, adds_to_costly_work)
}

pub(crate) fn tries_idle_disk() -> bool {
    sound::tries_idle_disk() && !is_active(Mutant::IdleDiskUntried)
}

pub(crate) fn disk_is_stalled(ticks_without_progress: u64, stall_ticks: u32) -> bool {
    !is_active(Mutant::StalledLeaderStays) && sound::disk_is_stalled(ticks_without_progress, stall_ticks)
}

pub(crate) fn reauthorize_clients(clients: &mut Clients, access: &Access) -> Vec<(ConnectionId, String)> {
    if is_active(Mutant::RightsOfTheBeginning) { Vec::new() } else { sound::reauthorize_clients(clients, access) }
}

pub(crate) fn load_hard_state(stored: ringraft_wal::HardState) -> HardState {
    let state = sound::load_hard_state(stored);
    if is_active(Mutant::VoteNotKept) { HardState { voted_for: None, ..state } } else { state }
}

pub(crate) fn load_vote_floor(core: &mut RaftCore, floor: EntryId) {
    if !is_active(Mutant::ForgetfulVotes) {
        sound::load_vote_floor(core, floor);
    }
}

pub(crate) fn proof_of_removal(leader_view: Option<&MembershipView>, node: NodeId) -> Option<EntryId> {
    if is_active(Mutant::DroppedWithoutProof) {
        Some(EntryId { term: u64::MAX, index: u64::MAX })
    } else {
        sound::proof_of_removal(leader_view, node)
    }
}

pub(crate) fn may_drop(replica: &Group) -> bool {
    is_active(Mutant::DroppedWithoutProof) || sound::may_drop(replica)
}

pub(crate) fn vote_floor_after_drop(last: EntryId, proof: EntryId) -> Option<EntryId> {
    sound::vote_floor_after_drop(last, proof)
        .map(|floor| if is_active(Mutant::DroppedWithoutProof) { last } else { floor })
}

pub(crate) fn is_clearly_faster(peer: &WriteCost, own: &WriteCost) -> bool {
    if is_active(Mutant::SlowWithoutComparison) {
        return own.flush_us + own.quorum_us > 25_000;
    }
    let own = WriteCost { quorum_us: if is_active(Mutant::NetworkNotJudged) { 0 } else { own.quorum_us }, ..*own };
    !is_active(Mutant::SlowLeaderStays) && sound::is_clearly_faster(peer, &own)
}

pub(crate) fn trip_under_load(idle_us: u64, sending_us: u64, padding_bytes: u64, load_bytes: u64) -> u64 {
    if is_active(Mutant::FullLinkExcusesLeader) && load_bytes >= 64 << 10 {
        u64::MAX
    } else if is_active(Mutant::IdleLinksCompared) {
        idle_us
    } else {
        sound::trip_under_load(idle_us, sending_us, padding_bytes, load_bytes)
    }
}

pub(crate) fn round_is_complete(answered: usize, others: usize) -> bool {
    sound::round_is_complete(answered, others) || is_active(Mutant::RepairByMajority) && 2 * (answered + 1) > others + 1
}

pub(crate) fn answer_counts(answered: RepairQuestion, asked: RepairQuestion) -> bool {
    is_active(Mutant::RepairByOldAnswer) || sound::answer_counts(answered, asked)
}

pub(crate) fn hard_state_after_repair(highest_term: Term, me: NodeId) -> Option<HardState> {
    let state = sound::hard_state_after_repair(highest_term, me)?;
    Some(if is_active(Mutant::RepairVotesAgain) { HardState { voted_for: None, ..state } } else { state })
}

pub(crate) fn beginning_after_repair(highest: EntryId, held: bool) -> Beginning {
    sound::beginning_after_repair(if is_active(Mutant::RepairWithoutFloor) { EntryId::ZERO } else { highest }, held)
}

pub(crate) fn may_replace_log(is_complete: bool, durable_sequence: u64, bounds_sequence: u64) -> bool {
    is_active(Mutant::RepairEndsEarly) || sound::may_replace_log(is_complete, durable_sequence, bounds_sequence)
}

pub(crate) fn frees_damaged_log(is_disk_full: bool, capacity: &Capacity) -> bool {
    !is_active(Mutant::DamagedLogKeepsSpace) && sound::frees_damaged_log(is_disk_full, capacity)
}

pub(crate) fn takes_users(own_version: u64, bulletin: &Bulletin) -> bool {
    let mutant = if own_version > 0 { Mutant::UsersOfOwnReplica } else { Mutant::UsersNotVouchedFor };
    !is_active(mutant) && sound::takes_users(own_version, bulletin)
}

pub(crate) fn restarts_for(settled: u16, own: u16, tried: u16) -> bool {
    !is_active(Mutant::LeftBehindStays) && sound::restarts_for(settled, own, tried)
}

pub(crate) fn waits_under_load(lacks_space: bool, waited_ticks: u64, election_ticks: u32) -> bool {
    !is_active(Mutant::PipelineHole) && sound::waits_under_load(lacks_space, waited_ticks, election_ticks)
}

pub(crate) fn is_stranded(leader: Option<NodeId>, reached: &[u64]) -> bool {
    !is_active(Mutant::StrandedForEver) && sound::is_stranded(leader, reached)
}

pub(crate) fn take_excused(sending: &mut Vec<NodeId>, heard: &[NodeId]) -> Vec<NodeId> {
    if is_active(Mutant::SilenceExcusedForEver) {
        return sound::take_excused(&mut sending.clone(), heard);
    }
    let excused = sound::take_excused(sending, heard);
    if is_active(Mutant::FullLinkIsSilence) { Vec::new() } else { excused }
}

pub(crate) fn has_script_failed(reply: &[u8]) -> bool {
    !is_active(Mutant::FailedScriptLogged) && sound::has_script_failed(reply)
}

pub(crate) fn has_forgotten(told_at_most: LogPosition, remembered: Option<LogPosition>) -> bool {
    !is_active(Mutant::OlderCopyVotes) && sound::has_forgotten(told_at_most, remembered)
}

pub(crate) fn holds_writes(hold_ticks: u32) -> bool {
    !is_active(Mutant::BackupWithoutPause) && sound::holds_writes(hold_ticks)
}
