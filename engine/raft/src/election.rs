//! Elections: timeouts, pre-vote, votes, changes of role and term.
//!
//! ```text
//!              timeout              quorum would vote            quorum voted, own vote durable
//!   Follower ----------> PreCandidate ----------> Candidate ------------------------> Leader
//!      ^                      |                       |                                 |
//!      +----------------------+-----------------------+---------------------------------+
//!        higher term, leader of this term, a quorum refused        majority silent, step_down
//! ```
//!
//! Relations: a node votes once per term, and responds only when the vote is durable. A candidate sends `RequestVote`
//! only when its own vote and its whole log are durable; otherwise a vote could outlive the log it was granted for. For
//! `election_ticks_min` after a message from a leader, a node neither becomes a candidate nor votes, even if it learns
//! of a later term (thesis 4.2.3, 9.6). Leases rely on this. Only a transfer by the leader overrides it, or
//! the end of a leader that was promised no lease (`succession.rs`).
//!
//! Deliberately absent: priorities in votes. `succession.rs` only lets some nodes ask later, and leadership transfer is
//! in `transfer.rs`.

use crate::{
    core::{NOOP_LENGTH, RaftCore},
    ids::{EntryId, NodeId, Term},
    message::{EntryMeta, HardState, Message, VoteRequest},
    pace::Pace,
    progress::Progress,
    role::{Follower, Leader, ReadRounds, RoleState, Tally, record_vote},
    rules,
};
use alloc::{boxed::Box, vec::Vec};

/// How often a candidate asks a silent voter within the shortest election timeout. More often would burden a shard whose
/// thousands of groups all hold an election.
const REQUESTS_PER_TIMEOUT: u32 = 4;

impl RaftCore {
    /// Starts an election at once, as a timeout would: with a pre-vote, which a live leader's followers refuse.
    pub fn campaign(&mut self) {
        self.start_election();
        self.check();
    }

    /// Makes a leader or candidate step down, because its disk is stalled or full. The other
    /// members elect a leader after their timeout.
    pub fn step_down(&mut self) {
        if !matches!(self.role, RoleState::Follower(_)) {
            self.become_follower(self.hard_state.current_term, None);
        }
        self.check();
    }

    pub(crate) fn tick_election(&mut self) {
        self.election_elapsed = self.election_elapsed.saturating_add(1);
        if self.election_elapsed >= self.election_timeout {
            if let RoleState::Follower(follower) = &mut self.role {
                follower.leader = None; // even if this node cannot campaign
            }
            self.start_election();
        } else if self.election_elapsed.is_multiple_of(self.config.election_ticks_min.div_ceil(REQUESTS_PER_TIMEOUT)) {
            self.ask_silent_voters();
        }
    }

    /// Repeats a candidate's request to the voters that have not answered (Raft 5.1). A link that was down or full for a
    /// moment would otherwise cost the group a whole election timeout.
    fn ask_silent_voters(&mut self) {
        let (RoleState::PreCandidate(tally) | RoleState::Candidate(tally)) = &self.role else { return };
        let mut silent = self.other_voters();
        silent.retain(|voter| tally.iter().all(|(answered, _)| answered != voter));

        let (term, last) = (self.hard_state.current_term, self.log.last());
        if matches!(self.role, RoleState::PreCandidate(_)) {
            let request = Message::PreVote { term: term + 1, last };
            self.outbox.messages.extend(silent.into_iter().map(|voter| (voter, request)));
        } else if self.durable_hard_state == self.hard_state {
            // Until the vote is durable, the first requests have not left. A leader that has asked for this election
            // learns the new term from the answer to its next heartbeat, so no request needs to be forced again.
            let request = Message::RequestVote { term, last, forced: false };
            rules::request_votes_after_flush(&mut self.outbox, silent.into_iter().map(|voter| (voter, request)));
        }
    }

    pub(crate) fn reset_election_timer(&mut self) {
        self.election_elapsed = 0;
        self.draw_election_timeout();
    }

    pub(crate) fn draw_election_timeout(&mut self) {
        // A follower that should not lead draws from the end of the range. Once it has campaigned, the better voters have
        // had their chance, and it needs the whole range so that it does not split the votes again and again.
        let (shortest, longest) = (self.config.election_ticks_min, self.config.election_ticks_max);
        let gives_way = matches!(self.role, RoleState::Follower(_)) && self.has_better_voter();
        let from = if gives_way { shortest.max(longest.saturating_sub(2)) } else { shortest };
        self.election_timeout = self.prng.range(from, longest);
    }

    /// Starts the pre-vote round (thesis 9.6), unless the disk is behind: a node cannot win a term that it cannot
    /// persist.
    fn start_election(&mut self) {
        if matches!(self.role, RoleState::Leader(_)) {
            return;
        }
        self.reset_election_timer();
        if !self.may_campaign() {
            return;
        }
        self.role = RoleState::PreCandidate(self.tally_of_own_vote());
        let (term, last) = (self.hard_state.current_term + 1, self.log.last());
        for peer in self.other_voters() {
            self.outbox.messages.push((peer, Message::PreVote { term, last }));
        }
        self.count_votes();
    }

    /// Whether this node may be needed as a leader, and its disk has the current term.
    pub(crate) fn may_campaign(&self) -> bool {
        let exhausted = self.hard_state.current_term >= Term::MAX - 1;
        !exhausted
            && rules::keeps_promises(self, self.log.last())
            && self.may_be_needed()
            && self.durable_hard_state == self.hard_state
    }

    /// Whether the group may need this node as leader. That holds for a voter. It holds for a former voter whose
    /// removal is not known to be committed, since only this node may have that entry (thesis 4.2.2). It also holds if
    /// another leader overwrote the entry that made this node a voter: a node that still has the entry waits for this
    /// node's vote, and does not get it if this node's log is newer.
    pub(crate) fn may_be_needed(&self) -> bool {
        let id = self.config.id;
        let knows_voters = !self.membership().voters().is_empty(); // a new replica has nobody to ask
        self.memberships.may_need(id, self.commit_index) || (self.asked_for_vote && knows_voters)
    }

    /// Campaigns in the next term. `forced`: the leader asked for it.
    pub(crate) fn become_candidate(&mut self, forced: bool) {
        let term = self.hard_state.current_term + 1;
        self.hard_state = HardState { current_term: term, voted_for: Some(self.config.id) };
        self.role = RoleState::Candidate(self.tally_of_own_vote());
        self.reset_election_timer();
        let last = self.log.last();
        let request = Message::RequestVote { term, last, forced };
        let requests = self.other_voters().into_iter().map(|peer| (peer, request));
        rules::request_votes_after_flush(&mut self.outbox, requests);
    }

    pub(crate) fn become_leader(&mut self) {
        let term = self.hard_state.current_term;
        let noop = self.log.push(EntryMeta { term, length: NOOP_LENGTH });
        self.outbox.noop = Some(noop);
        let mut members = self.membership().members();
        members.retain(|member| *member != self.config.id);
        let peers = members.iter().map(|member| Progress::new(*member, noop.index, self.now)).collect();
        self.role = RoleState::Leader(Box::new(Leader {
            peers,
            first_index_of_term: noop.index,
            heartbeat_elapsed: self.heartbeat_phase(),
            heartbeat_due: false,
            reads: ReadRounds::default(),
            transfer: None,
            timeout_now_sent: false,
            pace: Pace::new(self.log.last().index, self.commit_index),
            left_joint: 0,
        }));
        self.advance_commit();
    }

    /// Follows `leader`, or nobody yet, in `term`, which is not below the current one.
    pub(crate) fn become_follower(&mut self, term: Term, leader: Option<NodeId>) {
        if term > self.hard_state.current_term {
            self.hard_state = HardState { current_term: term, voted_for: None };
            self.outbox.append_response = None;
        }
        let led = matches!(self.role, RoleState::Leader(_));
        self.outbox.reads_failed |= led;
        if led || leader.is_some() {
            self.reset_election_timer();
        }
        if let Some(leader) = leader {
            self.line_up_behind(leader);
        }
        self.role = RoleState::Follower(Follower { leader, ..Follower::default() });
    }

    /// Handles a message from a leader and returns whether this node follows it. Returns false for a past term, and for
    /// the impossible case of a second leader in the same term.
    pub(crate) fn follow(&mut self, from: NodeId, term: Term) -> bool {
        if term < self.hard_state.current_term {
            return false;
        }
        let same_term = term == self.hard_state.current_term;
        match &self.role {
            RoleState::Leader(_) if same_term => return false,
            RoleState::Follower(Follower { leader: Some(leader), .. }) if same_term => {
                if *leader != from {
                    return false;
                }
                self.election_elapsed = 0;
            }
            _ => self.become_follower(term, Some(from)),
        }
        self.contact_tick = Some(self.now);
        self.asked_for_vote = false;
        true
    }

    pub(crate) fn step_pre_vote(&mut self, from: NodeId, term: Term, last: EntryId) {
        let current_term = self.hard_state.current_term;
        self.asked_for_vote |= !self.has_live_leader();
        let up_to_date = rules::log_is_up_to_date(last, self.log.last());
        let granted = term > current_term && up_to_date && rules::keeps_promises(self, last) && !self.has_live_leader();
        if term > current_term {
            self.note_rival(from, last);
        }
        let term = if granted { term } else { current_term };
        self.send_once_term_is_durable(from, Message::PreVoteResponse { term, granted });
    }

    pub(crate) fn step_pre_vote_response(&mut self, from: NodeId, term: Term, granted: bool) {
        let current_term = self.hard_state.current_term;
        if !granted && term > current_term {
            return self.become_follower(term, None);
        }
        let asked = if granted { current_term + 1 } else { current_term };
        if let RoleState::PreCandidate(tally) = &mut self.role
            && term == asked
        {
            // A voter that has refused while its leader seemed alive may grant the same request later (`succession.rs`).
            tally.retain(|(voter, _)| !granted || *voter != from);
            record_vote(tally, from, granted);
            self.count_votes();
        }
    }

    pub(crate) fn step_request_vote(&mut self, request: VoteRequest) {
        let VoteRequest { candidate, term, last, forced } = request;
        if term > self.hard_state.current_term {
            if self.has_live_leader() && !forced {
                return; // do not even adopt the term (thesis 4.2.3)
            }
            self.become_follower(term, None);
        }
        let current_term = self.hard_state.current_term;
        let free = rules::vote_is_free_for(self, candidate);
        let up_to_date = rules::log_is_up_to_date(last, self.log.last());
        let granted = term == current_term && free && up_to_date && rules::keeps_promises(self, last);

        // A repeated request restarts no timer, or a candidate that cannot hear would keep this node from campaigning.
        if granted && self.hard_state.voted_for != Some(candidate) {
            // This node may have learned the term from a response, while the leader of an earlier one still has its promise.
            if self.has_live_leader() && self.leader().is_none() && !forced {
                return;
            }

            self.hard_state.voted_for = Some(candidate);
            if !matches!(self.role, RoleState::Follower(_)) {
                self.role = RoleState::Follower(Follower::default());
            }
            self.reset_election_timer();
        }
        rules::answer_vote_after_flush(self, request, granted);
    }

    pub(crate) fn step_vote_response(&mut self, from: NodeId, term: Term, granted: bool) {
        if term > self.hard_state.current_term {
            return self.become_follower(term, None); // adopt the term without voting (openraft #1220)
        }
        rules::count_vote(self, from, term, granted);
    }

    /// Checks whether the election is decided. A candidate wins only once its own vote is durable.
    pub(crate) fn count_votes(&mut self) {
        let (RoleState::PreCandidate(tally) | RoleState::Candidate(tally)) = &self.role else { return };
        let voted = |node, answer| tally.contains(&(node, answer));
        let won = rules::election_is_won(self.membership(), |node| voted(node, true));
        let lost = !self.membership().has_quorum(|node| !voted(node, false));
        let is_candidate = matches!(self.role, RoleState::Candidate(_));
        if lost || (won && !is_candidate && self.has_live_leader()) {
            self.become_follower(self.hard_state.current_term, None);
        } else if won && !is_candidate {
            self.become_candidate(false);
        } else if won && rules::own_vote_counts(self) {
            self.become_leader();
        }
    }

    fn tally_of_own_vote(&self) -> Tally {
        Vec::from([(self.config.id, true)])
    }

    fn other_voters(&self) -> Vec<NodeId> {
        let (id, membership) = (self.config.id, self.membership());
        let mut voters = membership.members();
        voters.retain(|node| *node != id && membership.is_voter(*node));
        voters
    }
}
