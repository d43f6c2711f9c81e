//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

use crate::core::{Outbox, RaftCore};
use crate::ids::{EntryId, Index, NodeId, Term};
use crate::log::LogTerms;
use crate::membership::{Membership, Memberships};
use crate::message::{EntryMeta, Message, VoteRequest};
use crate::role::{Leader, RoleState};
use alloc::vec::Vec;
use core::ops::RangeInclusive;

// Elections

pub(crate) fn log_is_up_to_date(candidate_last: EntryId, own_last: EntryId) -> bool {
    is_active(Mutant::VoteWithoutLogCheck) || sound::log_is_up_to_date(candidate_last, own_last)
}

pub(crate) fn keeps_promises(core: &RaftCore, candidate_last: EntryId) -> bool {
    (is_active(Mutant::LossForgotten) && core.lost.is_some()) || sound::keeps_promises(core, candidate_last)
}

pub(crate) fn vote_is_free_for(core: &RaftCore, candidate: NodeId) -> bool {
    (is_active(Mutant::SecondVote) && matches!(core.role, RoleState::Follower(_)))
        || sound::vote_is_free_for(core, candidate)
}

pub(crate) fn request_votes_after_flush(outbox: &mut Outbox, requests: impl Iterator<Item = (NodeId, Message)>) {
    if is_active(Mutant::OwnVoteBeforeFlush) {
        outbox.messages.extend(requests);
    } else {
        sound::request_votes_after_flush(outbox, requests);
    }
}

pub(crate) fn answer_vote_after_flush(core: &mut RaftCore, request: VoteRequest, granted: bool) {
    sound::answer_vote_after_flush(core, request, granted);
    if is_active(Mutant::VoteBeforeFlush) || (is_active(Mutant::ForcedVoteBeforeFlush) && request.forced) {
        core.outbox.messages.extend(core.outbox.after_flush.pop());
    }
}

pub(crate) fn count_vote(core: &mut RaftCore, voter: NodeId, term: Term, granted: bool) {
    sound::count_vote(core, voter, term, granted || is_active(Mutant::SeenVoteCounted));
}

pub(crate) fn own_vote_counts(core: &RaftCore) -> bool {
    is_active(Mutant::OwnVoteBeforeFlush) || sound::own_vote_counts(core)
}

pub(crate) fn election_is_won(membership: &Membership, granted: impl Fn(NodeId) -> bool) -> bool {
    if is_active(Mutant::JointVotesByOutgoing) && membership.is_joint() {
        return Membership::new(membership.outgoing().to_vec()).has_quorum(granted);
    }
    sound::election_is_won(membership, granted)
}

pub(crate) fn campaign_for_transfer(core: &mut RaftCore) {
    if is_active(Mutant::TimeoutNowAppoints) {
        core.become_candidate(true);
        core.become_leader();
    } else {
        sound::campaign_for_transfer(core);
    }
}

// Replication, at a follower

pub(crate) fn log_matches(log: &LogTerms, prev: EntryId) -> bool {
    (is_active(Mutant::AppendWithoutPrevCheck) && prev.index <= log.last().index) || sound::log_matches(log, prev)
}

pub(crate) fn delete_conflicting_entries(
    core: &mut RaftCore,
    first_new: Index,
    new_entries: &[EntryMeta],
) -> Option<Index> {
    if is_active(Mutant::LateAppendTruncates) && first_new > core.commit_index {
        return core.truncate_log_from(first_new);
    }
    sound::delete_conflicting_entries(core, first_new, new_entries)
}

pub(crate) fn acknowledge_after_flush(outbox: &mut Outbox, leader: NodeId, response: Message) {
    if is_active(Mutant::AppendBeforeFlush) {
        outbox.messages.push((leader, response));
    } else {
        sound::acknowledge_after_flush(outbox, leader, response);
    }
}

pub(crate) fn commit_after_append(core: &mut RaftCore, leader_commit: Index, match_index: Index) {
    let match_index = if is_active(Mutant::CommitBeyondMatch) { core.log.last().index } else { match_index };
    sound::commit_after_append(core, leader_commit, match_index);
}

pub(crate) fn committed_by_heartbeat(core: &RaftCore, leader_commit: Index) -> Index {
    if is_active(Mutant::HeartbeatCommitsAnything) {
        leader_commit.min(core.log.last().index)
    } else {
        sound::committed_by_heartbeat(core, leader_commit)
    }
}

// Replication, at the leader

pub(crate) fn refusal_is_stale(prev_index: Index, match_index: Index) -> bool {
    (is_active(Mutant::LossIgnored) && prev_index == match_index) || sound::refusal_is_stale(prev_index, match_index)
}

pub(crate) fn deferred_entries_are_due(deferred_tick: u64, now: u64) -> bool {
    !is_active(Mutant::LeftOutForEver) && sound::deferred_entries_are_due(deferred_tick, now)
}

pub(crate) fn counted_index(core: &RaftCore, leader: &Leader, node: NodeId) -> Index {
    if is_active(Mutant::OwnEntryBeforeFlush) && node == core.config.id {
        core.log.last().index
    } else {
        sound::counted_index(core, leader, node)
    }
}

pub(crate) fn quorum_index(core: &RaftCore, match_index: impl Fn(NodeId) -> Index) -> Index {
    let (id, membership) = (core.config.id, core.membership());
    if is_active(Mutant::JointByIncoming) {
        return membership.leave_joint().quorum_value(match_index);
    }
    if is_active(Mutant::LearnerCounts) {
        let mut reached: Vec<Index> = membership.members().into_iter().map(match_index).collect();
        reached.sort_unstable_by(|left, right| right.cmp(left));
        return reached[membership.voters().len() / 2];
    }
    if is_active(Mutant::RemovedLeaderCounts) && !membership.is_voter(id) {
        let stand_in = membership.voters().first().copied();
        return membership.quorum_value(|node| match_index(if Some(node) == stand_in { id } else { node }));
    }
    sound::quorum_index(core, match_index)
}

pub(crate) fn may_commit_by_counting(leader: &Leader, index: Index) -> bool {
    is_active(Mutant::CommitOlderTerm) || sound::may_commit_by_counting(leader, index)
}

pub(crate) fn commit_as_leader(core: &mut RaftCore, index: Index) {
    if is_active(Mutant::MembersWhenCommitted) {
        core.commit_index = index;
        core.follow_membership();
    }
    sound::commit_as_leader(core, index);
}

// Membership

pub(crate) fn membership_in_force(core: &RaftCore) -> &Membership {
    if is_active(Mutant::MembersWhenCommitted) {
        core.memberships.at(core.commit_index)
    } else {
        sound::membership_in_force(core)
    }
}

pub(crate) fn change_is_pending(memberships: &Memberships, commit_index: Index) -> bool {
    !is_active(Mutant::SecondChange) && sound::change_is_pending(memberships, commit_index)
}

pub(crate) fn leader_is_removed(core: &RaftCore) -> bool {
    !is_active(Mutant::RemovedLeaderCounts) && sound::leader_is_removed(core)
}

pub(crate) fn adopt_memberships(
    memberships: &mut Memberships,
    changes: &[(Index, Membership)],
    appended: RangeInclusive<Index>,
) {
    if is_active(Mutant::TruncatedMembersStay)
        && let Some((index, _)) = changes.iter().find(|(index, _)| appended.contains(index))
    {
        // Otherwise the assertion in `push` would find the bug before a checker can.
        memberships.truncate(*index);
    }
    sound::adopt_memberships(memberships, changes, appended);
}

pub(crate) fn truncate_log(log: &mut LogTerms, memberships: &mut Memberships, from: Index) {
    if is_active(Mutant::TruncatedMembersStay) {
        log.truncate(from);
    } else {
        sound::truncate_log(log, memberships, from);
    }
}

pub(crate) fn replace_log_by_snapshot(core: &mut RaftCore, last: EntryId, membership: Membership) {
    let membership = if is_active(Mutant::SnapshotMembersIgnored) { core.membership().clone() } else { membership };
    sound::replace_log_by_snapshot(core, last, membership);
}

// Reads

pub(crate) fn may_serve_reads(leader: &Leader, commit_index: Index) -> bool {
    is_active(Mutant::ReadBeforeOwnCommit) || sound::may_serve_reads(leader, commit_index)
}

pub(crate) fn next_read_round(last_round: u64) -> u64 {
    if is_active(Mutant::ReadContextReused) { last_round.max(1) } else { sound::next_read_round(last_round) }
}

pub(crate) fn answered_read_round(named_round: u64, last_round: u64) -> Option<u64> {
    if is_active(Mutant::AnswerConfirmsAnyRound) {
        Some(last_round)
    } else {
        sound::answered_read_round(named_round, last_round)
    }
}

pub(crate) fn confirmed_read_round(leader: &Leader, own_id: NodeId, membership: &Membership) -> u64 {
    if is_active(Mutant::ReadWithoutQuorum) {
        leader.reads.closed_sequence
    } else {
        sound::confirmed_read_round(leader, own_id, membership)
    }
}

// Leases

pub(crate) fn transfer_ends_lease(leader: &Leader) -> bool {
    !is_active(Mutant::LeaseKeptInTransfer) && sound::transfer_ends_lease(leader)
}

pub(crate) fn lease_duration_us(shield_us: u64, drift_percent: u64) -> u64 {
    sound::lease_duration_us(shield_us, if is_active(Mutant::LeaseWithoutDrift) { 0 } else { drift_percent })
}

/// The clock of `LeaseIgnoresPauses`: it counts ticks, so it stands still while the process is paused.
fn tick_clock_us(core: &RaftCore) -> u64 {
    (core.now + 1) * core.config.tick_us
}

pub(crate) fn send_heartbeats(core: &mut RaftCore) {
    let first_new = core.outbox.messages.len();
    sound::send_heartbeats(core);
    if is_active(Mutant::LeaseIgnoresPauses) {
        let clock_us = tick_clock_us(core);
        for (_, message) in &mut core.outbox.messages[first_new..] {
            if let Message::Heartbeat { sent_us, .. } = message {
                *sent_us = clock_us;
            }
        }
    }
}

pub(crate) fn ack_may_renew_lease(core: &RaftCore, sent_us: u64) -> bool {
    if is_active(Mutant::LeaseIgnoresPauses) {
        sent_us <= tick_clock_us(core)
    } else {
        sound::ack_may_renew_lease(core, sent_us)
    }
}

pub(crate) fn quorum_grants_lease(core: &RaftCore, now_us: u64, end_us: impl Fn(NodeId) -> u64) -> bool {
    let now_us = if is_active(Mutant::LeaseIgnoresPauses) { tick_clock_us(core) } else { now_us };
    sound::quorum_grants_lease(core, now_us, end_us)
}

// Quiescence

pub(crate) fn leader_is_idle(core: &RaftCore, leader: &Leader) -> bool {
    if is_active(Mutant::IdleWhileMemberLags) {
        let mut alone = leader.clone();
        alone.peers.clear();
        return sound::leader_is_idle(core, &alone);
    }
    // A quiesced leader would stamp its heartbeats with the host's clock, not with the clock of this bug.
    !is_active(Mutant::LeaseIgnoresPauses) && sound::leader_is_idle(core, leader)
}
