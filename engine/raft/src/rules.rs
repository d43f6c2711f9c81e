//! The rules of Raft that implementations tend to get wrong, one function each, with their sources.
//!
//! `planted.rs` breaks them one at a time, to test that the simulator notices.

use core::{mem, ops::RangeInclusive};

use crate::{
    core::{Outbox, RaftCore},
    ids::{EntryId, Index, NodeId, Term},
    log::LogTerms,
    membership::{Membership, Memberships},
    message::{EntryMeta, Message, VoteRequest},
    progress::Progress,
    role::{Leader, ReadRound, RoleState, record_vote},
};

// Elections

/// A candidate gets a vote only if its log is at least as up to date as the voter's: by term, then by index (Raft 5.4.1).
#[inline]
pub(crate) fn log_is_up_to_date(candidate_last: EntryId, own_last: EntryId) -> bool {
    candidate_last >= own_last
}

/// A replica that lost or discarded acknowledged entries votes only for a log that holds them. This applies to its own
/// log too. `loss.rs` explains why it is enough to compare last entries (Alagappan 2018).
#[inline]
pub(crate) fn keeps_promises(core: &RaftCore, candidate_last: EntryId) -> bool {
    candidate_last >= core.votes_from
}

/// A node votes for one candidate per term (Raft 5.2). It gives no new vote once it knows the leader of the term.
#[inline]
pub(crate) fn vote_is_free_for(core: &RaftCore, candidate: NodeId) -> bool {
    let voted_for = core.hard_state.voted_for;
    voted_for == Some(candidate) || (voted_for.is_none() && core.leader().is_none())
}

/// A candidate asks for votes only when its term, its own vote and its log are durable (thesis 3.8).
#[inline]
pub(crate) fn request_votes_after_flush(outbox: &mut Outbox, requests: impl Iterator<Item = (NodeId, Message)>) {
    outbox.after_flush.extend(requests);
}

/// A voter answers only when its vote is durable, also during a leadership transfer (Raft figure 2).
#[inline]
pub(crate) fn answer_vote_after_flush(core: &mut RaftCore, request: VoteRequest, granted: bool) {
    let response = Message::RequestVoteResponse { term: core.hard_state.current_term, granted };
    core.outbox.after_flush.push((request.candidate, response));
}

/// An answer counts only for a candidate of its term, and only if it grants the vote. A refusal counts against the
/// candidate (openraft #1220).
#[inline]
pub(crate) fn count_vote(core: &mut RaftCore, voter: NodeId, term: Term, granted: bool) {
    if let RoleState::Candidate(tally) = &mut core.role
        && term == core.hard_state.current_term
    {
        record_vote(tally, voter, granted);
        core.count_votes();
    }
}

/// A candidate's own vote counts only when it is durable (thesis 3.8).
#[inline]
pub(crate) fn own_vote_counts(core: &RaftCore) -> bool {
    core.durable_hard_state == core.hard_state
}

/// A candidate needs a majority of the voters; in a joint configuration, a majority of both sets (Raft 5.2, thesis 4.3).
#[inline]
pub(crate) fn election_is_won(membership: &Membership, granted: impl Fn(NodeId) -> bool) -> bool {
    membership.has_quorum(granted)
}

/// The target of a leadership transfer skips the pre-vote, but it must still win the election (thesis 3.10).
#[inline]
pub(crate) fn campaign_for_transfer(core: &mut RaftCore) {
    core.become_candidate(true);
    core.count_votes();
}

// Replication, at a follower

/// A follower takes entries only if it holds the entry before them, with the same term (Raft 5.3). Entries below the base
/// of the log are committed, so they always match.
#[inline]
pub(crate) fn log_matches(log: &LogTerms, prev: EntryId) -> bool {
    prev.index < log.base().index || log.contains(prev)
}

/// A follower deletes entries only where new ones conflict with them. A late message that brings nothing new deletes
/// nothing (Raft figure 2, openraft #511). Returns the first deleted index.
#[inline]
pub(crate) fn delete_conflicting_entries(
    core: &mut RaftCore,
    first_new: Index,
    new_entries: &[EntryMeta],
) -> Option<Index> {
    if new_entries.is_empty() { None } else { core.truncate_log_from(first_new) }
}

/// A follower acknowledges entries only when they are durable (Raft figure 2). The next `Ready` lists `append_response`
/// under `after_flush`.
#[inline]
pub(crate) fn acknowledge_after_flush(outbox: &mut Outbox, leader: NodeId, response: Message) {
    outbox.append_response = Some((leader, response));
}

/// A follower commits only as far as its log is known to match the leader's (Raft figure 2).
#[inline]
pub(crate) fn commit_after_append(core: &mut RaftCore, leader_commit: Index, match_index: Index) {
    core.commit_index = core.commit_index.max(leader_commit.min(match_index));
}

/// A heartbeat commits only entries that the follower knows to be the leader's. The leader may be wrong about this log: the
/// disk may have lost its end, and other entries may stand there (cockroachdb #122690).
#[inline]
pub(crate) fn committed_by_heartbeat(core: &RaftCore, leader_commit: Index) -> Index {
    let RoleState::Follower(follower) = &core.role else { return 0 };
    // Only this leader makes entries of this term. A log that holds one matches up to it (Raft 5.3).
    if core.log.term_at(leader_commit) == Some(core.hard_state.current_term) {
        leader_commit
    } else {
        leader_commit.min(follower.match_index)
    }
}

// Replication, at the leader

/// A refusal below a member's match index is a late answer. A refusal at the match index may mean that the member lost
/// entries, so the leader must look into it (`loss.rs`).
#[inline]
pub(crate) fn refusal_is_stale(prev_index: Index, match_index: Index) -> bool {
    prev_index < match_index
}

/// A member that a commit did not need gets its entries after one full tick, even if no more entries follow.
#[inline]
pub(crate) fn deferred_entries_are_due(deferred_tick: u64, now: u64) -> bool {
    deferred_tick + 1 < now
}

/// The leader counts the copies that members have acknowledged, and its own copy only when it is durable (thesis 10.2.1,
/// etcd #14370).
#[inline]
pub(crate) fn counted_index(core: &RaftCore, leader: &Leader, node: NodeId) -> Index {
    match leader.peers.iter().find(|peer| peer.id == node) {
        Some(peer) => peer.counted(core.commit_index),
        None if node == core.config.id => core.durable_index,
        None => 0,
    }
}

/// The highest index that a majority of the voters holds; in a joint configuration, a majority of both sets (thesis 4.3).
/// Learners do not count (thesis 4.2.1), nor does a leader that has lost its vote (thesis 4.2.2).
#[inline]
pub(crate) fn quorum_index(core: &RaftCore, match_index: impl Fn(NodeId) -> Index) -> Index {
    core.membership().quorum_value(match_index)
}

/// A leader commits only entries of its own term by counting copies. Older entries commit with them (Raft 5.4.2).
#[inline]
pub(crate) fn may_commit_by_counting(leader: &Leader, index: Index) -> bool {
    index >= leader.first_index_of_term
}

/// A commit changes no members. It only ends the leadership of a node whose removal it commits (Raft 6).
#[inline]
pub(crate) fn commit_as_leader(core: &mut RaftCore, index: Index) {
    core.commit_index = index;
    core.leave_if_removed();
}

// Membership

/// The last configuration in the log is in force, whether it is committed or not (Raft 6).
#[inline]
pub(crate) fn membership_in_force(core: &RaftCore) -> &Membership {
    core.memberships.current()
}

/// A change of members is pending until its entry is committed. No other change may begin before that (thesis 4.1).
#[inline]
pub(crate) fn change_is_pending(memberships: &Memberships, commit_index: Index) -> bool {
    memberships.last_index() > commit_index
}

/// A leader is removed once a configuration in which it has no vote is committed (thesis 4.2.2).
#[inline]
pub(crate) fn leader_is_removed(core: &RaftCore) -> bool {
    core.memberships.last_index() <= core.commit_index && !core.membership().is_voter(core.config.id)
}

/// A follower adopts a configuration when it appends its entry, and not again when a message repeats it (Raft 6).
#[inline]
pub(crate) fn adopt_memberships(
    memberships: &mut Memberships,
    changes: &[(Index, Membership)],
    appended: RangeInclusive<Index>,
) {
    for (index, membership) in changes.iter().filter(|(index, _)| appended.contains(index)) {
        memberships.push(*index, membership.clone());
    }
}

/// Truncating the log also drops the configurations of the truncated entries (thesis 4.1, etcd #13466).
#[inline]
pub(crate) fn truncate_log(log: &mut LogTerms, memberships: &mut Memberships, from: Index) {
    log.truncate(from);
    memberships.truncate(from);
}

/// A snapshot replaces the configurations of the log as well as its entries (thesis 5.1).
#[inline]
pub(crate) fn replace_log_by_snapshot(core: &mut RaftCore, last: EntryId, membership: Membership) {
    core.log = LogTerms::after(last);
    core.memberships = Memberships::new(membership);
}

// Reads

/// A new leader serves reads only after it has committed an entry of its own term (thesis 6.4, etcd #7331).
#[inline]
pub(crate) fn may_serve_reads(leader: &Leader, commit_index: Index) -> bool {
    commit_index >= leader.first_index_of_term
}

/// Every read round has a new sequence, so a late answer cannot confirm a later read (etcd #20418).
#[inline]
pub(crate) fn next_read_round(last_round: u64) -> u64 {
    last_round + 1
}

/// A heartbeat response answers the round that it names, provided that the leader has sent this round.
#[inline]
pub(crate) fn answered_read_round(named_round: u64, last_round: u64) -> Option<u64> {
    (named_round <= last_round).then_some(named_round)
}

/// A read round is confirmed when a quorum has answered it or a later one (thesis 6.4). Returns the latest such round.
#[inline]
pub(crate) fn confirmed_read_round(leader: &Leader, own_id: NodeId, membership: &Membership) -> u64 {
    membership.quorum_value(|node| match leader.peers.iter().find(|peer| peer.id == node) {
        Some(peer) => {
            // An entry that was made after a round closed proves as much as a heartbeat does: the peer that has
            // acknowledged it was still in this term after the round's reads had arrived.
            let is_acknowledged = |round: &&ReadRound| round.carrier.is_some_and(|index| index <= peer.match_index);
            let carried = leader.reads.waiting.iter().rfind(is_acknowledged).map_or(0, |round| round.sequence);
            peer.read_sequence.max(carried)
        }
        None if node == own_id => leader.reads.closed_sequence,
        None => 0,
    })
}

// Leases

/// A transfer ends the lease, because voters elect its target at once (thesis 6.4.1). A `TimeoutNow` may arrive at any
/// later time, so sending one ends the lease for the whole term.
#[inline]
pub(crate) fn transfer_ends_lease(leader: &Leader) -> bool {
    leader.transfer.is_some() || leader.timeout_now_sent
}

/// A lease lasts as long as the follower promised not to vote, less the drift between clocks (thesis 6.4.1).
#[inline]
pub(crate) fn lease_duration_us(shield_us: u64, drift_percent: u64) -> u64 {
    shield_us / 100 * (100 - drift_percent)
}

/// Sends the heartbeats that are due, stamped with the host's time. Leases run on the host's clock, because ticks stop
/// while a process is paused and would prolong a lease.
#[inline]
pub(crate) fn send_heartbeats(core: &mut RaftCore) {
    let term = core.hard_state.current_term;
    let sent_us = core.observed_us;
    let phase = core.heartbeat_phase();
    let RoleState::Leader(leader) = &mut core.role else { return };
    let asks_all = mem::take(&mut leader.heartbeat_due);
    if asks_all {
        leader.heartbeat_elapsed = phase;
    }
    let asks_fastest = mem::take(&mut leader.reads.asks_fastest);
    let read_sequence = leader.reads.closed_sequence;
    for peer in &mut leader.peers {
        let leader_commit = core.commit_index.min(peer.match_index);
        let is_awaited = peer.awaited_commit.take_if(|index| *index <= leader_commit).is_some();
        if asks_all || (asks_fastest && peer.is_fast) || is_awaited {
            core.outbox.messages.push((peer.id, Message::Heartbeat { term, leader_commit, read_sequence, sent_us }));
        }
    }
}

/// A heartbeat response may renew the lease only if the time that it echoes has already passed on the host's clock.
#[inline]
pub(crate) fn ack_may_renew_lease(core: &RaftCore, sent_us: u64) -> bool {
    sent_us <= core.observed_us
}

/// The leader holds its lease while the promises of a quorum have not ended by the host's clock (thesis 6.4.1).
#[inline]
pub(crate) fn quorum_grants_lease(core: &RaftCore, now_us: u64, end_us: impl Fn(NodeId) -> u64) -> bool {
    now_us < core.membership().quorum_value(end_us)
}

// Quiescence

/// A leader is idle, and may quiesce, when nothing is pending and every member holds the whole log and has answered the
/// last read round. No member may be left out of new entries either: that ends with a tick, which the stand-in skips.
#[inline]
pub(crate) fn leader_is_idle(core: &RaftCore, leader: &Leader) -> bool {
    let Leader { peers, heartbeat_due, reads, transfer, left_joint, .. } = leader;
    let last_index = core.log.last().index;
    let waits = *heartbeat_due || reads.open || !reads.waiting.is_empty() || transfer.is_some() || *left_joint > 0;
    let has_all = |peer: &Progress| {
        peer.match_index == last_index && peer.is_idle() && peer.read_sequence == reads.closed_sequence
    };
    let is_settled = core.commit_index >= last_index && !core.memberships.current().is_joint();
    !waits && is_settled && !core.leaves_out_any() && peers.iter().all(has_all)
}
