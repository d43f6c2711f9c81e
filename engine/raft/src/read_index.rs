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
//! A host with a timer can save work ([`RaftCore::set_read_timeout`]). The first round of each tick goes to all members, and
//! the others go only to the quorum that answered first, one at a time. Both limits end for a round that is late.
//!
//! Under a stream of writes, a round needs no heartbeats at all: the acknowledgements of the next entry, its *carrier*,
//! confirm it ([`RaftCore::confirm_reads_by_next_entry`]).
//!
//! Deliberately absent: leases (`lease.rs`), and the reads themselves.

use crate::{
    core::RaftCore,
    ids::{Index, NodeId},
    ready::{ReadContext, ReadError, ReadReady},
    role::{ReadRound, ReadRounds, RoleState},
    rules,
};

/// Maximum number of rounds in flight.
pub(crate) const READ_ROUNDS_MAX: usize = 4;

impl ReadRounds {
    /// Closes the open round. Its reads may be served once it is confirmed and `index` is applied.
    fn close(&mut self, index: Index, carrier: Option<Index>) {
        self.open = false;
        self.is_needed = false;
        self.is_held = false;

        self.closed_sequence = rules::next_read_round(self.closed_sequence);
        self.waiting.push_back(ReadRound { sequence: self.closed_sequence, index, carrier });
    }
}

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

    /// Like [`RaftCore::read_index`], for a read at the member `node`. That member gets a heartbeat as soon as it may
    /// apply the round's index.
    pub fn read_index_for(&mut self, node: NodeId) -> Result<ReadContext, ReadError> {
        if let RoleState::Leader(leader) = &mut self.role {
            leader.peers.iter_mut().for_each(|peer| peer.is_reading |= peer.id == node);
        }
        self.read_index()
    }

    /// Asks a quorum whether this replica still leads. Once [`RaftCore::is_lead_confirmed`], the commit index covers
    /// everything that was committed before this call. Unlike a read, it does not wait for the read floor.
    pub fn question_lead(&mut self) -> Result<ReadContext, ReadError> {
        let round = self.read_index()?;
        if let RoleState::Leader(leader) = &mut self.role {
            leader.reads.need();
        }
        Ok(round)
    }

    /// Whether this replica still leads in the term of `round`, and a quorum has answered that round.
    #[must_use]
    pub fn is_lead_confirmed(&self, round: ReadContext) -> bool {
        let RoleState::Leader(leader) = &self.role else { return false };
        let confirmed = rules::confirmed_read_round(leader, self.config.id, self.memberships.current());
        round.term == self.hard_state.current_term && round.sequence <= confirmed
    }

    /// Lets a round wait this long for the fastest quorum before all members are asked. The host must call
    /// [`RaftCore::ready`] at [`RaftCore::read_deadline_us`]. With 0, the default, every round goes to all.
    pub fn set_read_timeout(&mut self, timeout_us: u64) {
        self.read_timeout_us = timeout_us;
    }

    /// While it is held, the open round collects reads and does not close. So the rounds of several groups can leave together.
    #[inline]
    pub fn hold_read_round(&mut self, is_held: bool) {
        if let RoleState::Leader(leader) = &mut self.role {
            leader.reads.is_held = is_held;
        }
    }

    /// Closes the open round without sending heartbeats, because the host is about to propose an entry. If a quorum has
    /// not acknowledged one after twice the [read timeout](Self::set_read_timeout), all members get a heartbeat.
    pub fn confirm_reads_by_next_entry(&mut self) {
        let index = self.read_floor();
        let last_index = self.log.last().index;
        let RoleState::Leader(leader) = &mut self.role else { return };
        let reads = &mut leader.reads;

        // The core's own rounds and the reads of followers wait for the heartbeats themselves.
        let needs_heartbeats = reads.is_needed || leader.peers.iter().any(|peer| peer.is_reading);
        let has_timer = self.read_timeout_us > 0 && self.observed_us > 0;
        let may_close = reads.open && index <= last_index && reads.waiting.len() < READ_ROUNDS_MAX;
        if needs_heartbeats || !has_timer || !may_close {
            return;
        }

        // An acknowledgement takes a flush longer than the answer to a heartbeat.
        reads.deadline_us = Some(self.observed_us + 2 * self.read_timeout_us);

        // Only an entry that does not exist yet proves anything. A peer may have acknowledged any other one before the
        // reads arrived, and have voted for another leader since.
        reads.close(index, Some(last_index + 1));

        self.confirm_reads(); // a group of one voter has its quorum already
    }

    /// When the round in flight is late, unless it is already.
    #[must_use]
    pub fn read_deadline_us(&self) -> Option<u64> {
        if let RoleState::Leader(leader) = &self.role { leader.reads.deadline_us } else { None }
    }

    /// Makes all later reads of this term wait until `index` is committed. `Index::MAX` stands for the index of the next call.
    pub fn set_read_floor(&mut self, index: Index) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        leader.reads.floor = index;
        let rounds = leader.reads.waiting.iter_mut().map(|round| &mut round.index);
        let awaited = leader.peers.iter_mut().filter_map(|peer| peer.awaited_commit.as_mut());
        for unknown in rounds.chain(awaited).filter(|awaited| **awaited == Index::MAX) {
            *unknown = index.max(self.commit_index);
        }
        self.confirm_reads();
    }

    /// The index that a read must see if it arrives at this leader now.
    #[must_use]
    pub fn read_floor(&self) -> Index {
        let floor = if let RoleState::Leader(leader) = &self.role { leader.reads.floor } else { 0 };
        floor.max(self.commit_index)
    }

    /// Closes the open round unless it has to wait: records its index and schedules heartbeats.
    pub(crate) fn close_read_round(&mut self) {
        let (index, now_us) = (self.read_floor(), self.observed_us);
        let RoleState::Leader(leader) = &mut self.role else { return };
        if leader.reads.deadline_us.take_if(|deadline_us| *deadline_us <= now_us).is_some() {
            leader.heartbeat_due |= leader.reads.raced_at.take().is_some() || leader.reads.is_newest_carried();
        }
        if !leader.reads.open || leader.reads.deadline_us.is_some() {
            return;
        }
        let is_needed = leader.reads.is_needed;
        if !is_needed && (leader.reads.is_held || index > self.log.last().index) {
            return;
        }
        if leader.reads.waiting.len() >= READ_ROUNDS_MAX {
            // If the last round waits only for its index, the new one answers its reads too.
            let confirmed = rules::confirmed_read_round(leader, self.config.id, self.memberships.current());
            if !is_needed || leader.reads.waiting.pop_back_if(|round| round.sequence <= confirmed).is_none() {
                return;
            }
        }
        let is_patient = self.read_timeout_us > 0 && now_us > 0 && leader.reads.waiting.is_empty();
        leader.reads.deadline_us = is_patient.then_some(now_us + self.read_timeout_us);
        if is_patient && leader.reads.raced_at == Some(self.now) && leader.transfer.is_none() {
            leader.reads.asks_fastest = true;
        } else {
            leader.reads.raced_at = None;
            leader.heartbeat_due = true;
        }
        for peer in &mut leader.peers {
            if core::mem::take(&mut peer.is_reading) {
                peer.awaited_commit = Some(index);
            }
        }
        leader.reads.close(index, None);
        self.confirm_reads(); // a group of one voter has its quorum already
    }

    /// Hands out every round that a quorum has answered, and whose index is committed.
    pub(crate) fn confirm_reads(&mut self) {
        let (id, term) = (self.config.id, self.hard_state.current_term);
        let RoleState::Leader(leader) = &mut self.role else { return };
        if leader.reads.waiting.is_empty() {
            return;
        }
        let confirmed = rules::confirmed_read_round(leader, id, self.memberships.current());
        let reads = &mut leader.reads;

        // The first answers to heartbeats in a tick show which peers are the fastest. Entries show nothing of that.
        let has_ended_in_time = confirmed >= reads.closed_sequence && reads.deadline_us.take().is_some();
        if has_ended_in_time && reads.raced_at.is_none() && !reads.is_newest_carried() {
            reads.raced_at = Some(self.now);
            leader.peers.iter_mut().for_each(|peer| peer.is_fast = peer.read_sequence >= confirmed);
        }

        let is_over = |round: &mut ReadRound| round.sequence <= confirmed && round.index <= self.commit_index;
        while let Some(round) = reads.waiting.pop_front_if(is_over) {
            let context = ReadContext { term, sequence: round.sequence };
            self.outbox.reads.push(ReadReady { context, index: round.index });
        }
    }
}
