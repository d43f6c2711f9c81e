//! ReadIndex: linearizable reads without writing to the log (thesis 6.4).
//!
//! ```text
//!   read_index()  read_index() | ready(): the round closes, its index is taken, heartbeats carry its sequence
//!        open round            |          a quorum answered that sequence or a later one: confirmed
//! ```
//!
//! Relations: a context (term, sequence) names one round of one leader and is never reused (etcd #20418); an answer to
//! a heartbeat confirms every round closed before that heartbeat was made, and nothing later; a leader without a
//! committed entry of its own term takes no reads (etcd #7331); at most `READ_ROUNDS_MAX` rounds are in flight. At that
//! limit the open round waits and collects more reads.
//!
//! Deliberately absent: leases (`lease.rs`), and the reads themselves.

use crate::{
    core::RaftCore,
    ready::{ReadContext, ReadError, ReadReady},
    role::{ReadRound, RoleState},
    rules,
};

/// Maximum number of rounds in flight.
pub(crate) const READ_ROUNDS_MAX: usize = 4;

impl RaftCore {
    /// Starts a linearizable read. It may be served once `Ready::reads` has its context and the host has applied the
    /// index that comes with it. Calls between two `ready` share a context.
    pub fn read_index(&mut self) -> Result<ReadContext, ReadError> {
        let term = self.hard_state.current_term;
        let RoleState::Leader(leader) = &mut self.role else {
            return Err(ReadError::NotLeader { leader: self.leader() });
        };
        if !rules::may_serve_reads(leader, self.commit_index) {
            return Err(ReadError::NotReady);
        }
        leader.reads.open = true;
        Ok(ReadContext { term, sequence: leader.reads.closed_sequence + 1 })
    }

    /// Closes the open round unless too many are in flight: records its index and schedules heartbeats.
    pub(crate) fn close_read_round(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        if !leader.reads.open || leader.reads.waiting.len() >= READ_ROUNDS_MAX {
            return;
        }
        leader.reads.open = false;
        leader.reads.closed_sequence = rules::next_read_round(leader.reads.closed_sequence);
        let round = ReadRound { sequence: leader.reads.closed_sequence, index: self.commit_index };
        leader.reads.waiting.push_back(round);
        leader.heartbeat_due = true;
        self.confirm_reads(); // a group of one voter has its quorum already
    }

    /// Hands out every round that a quorum has answered.
    pub(crate) fn confirm_reads(&mut self) {
        let (id, term) = (self.config.id, self.hard_state.current_term);
        let RoleState::Leader(leader) = &mut self.role else { return };
        if leader.reads.waiting.is_empty() {
            return;
        }
        let confirmed = rules::confirmed_read_round(leader, id, self.memberships.current());
        let reads = &mut leader.reads;
        while let Some(round) = reads.waiting.front().copied().filter(|round| round.sequence <= confirmed) {
            reads.waiting.pop_front();
            let context = ReadContext { term, sequence: round.sequence };
            self.outbox.reads.push(ReadReady { context, index: round.index });
        }
    }
}
