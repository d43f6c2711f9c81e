//! The leader's side of replication: it sends entries, handles responses and advances the commit index.
//!
//! Data path 5/9 (send) and 7/9 (commit).
//!
//! Relations: an index is committed when a quorum holds it durably and its entry is of the current term (Raft 5.4.2);
//! the leader is part of that quorum only up to its own `durable_index`, in a group of one too (etcd #14370); stale or
//! duplicate responses and those of another term never undo progress.
//!
//! Deliberately absent: bytes. A message names a range, the host fills it.

use crate::{
    core::RaftCore,
    ids::{NodeId, Term},
    message::AppendResult,
    progress::{HeartbeatAck, RefusalMeaning, SendContext},
    ready::Loss,
    role::RoleState,
    rules,
};

impl RaftCore {
    /// Reports that the host could not deliver to `peer`, or no longer has the bytes. After the peer's next heartbeat
    /// response, replication restarts from its match index.
    pub fn unreachable(&mut self, peer: NodeId) {
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(progress) = leader.peers.iter_mut().find(|progress| progress.id == peer)
        {
            progress.unreachable(self.now);
        }
        self.shorten_transfer(peer);
        self.check();
    }

    /// Heartbeats, stalled streams, check-quorum (thesis 6.2).
    pub(crate) fn tick_leader(&mut self) {
        let (id, now, timeout) = (self.config.id, self.now, self.config.election_ticks_max);
        let RoleState::Leader(leader) = &mut self.role else { return };
        leader.heartbeat_elapsed += 1;
        leader.left_joint = 0; // retry until the joint configuration is left
        leader.tick_pace(now, &self.log, self.commit_index, &self.config);
        leader.heartbeat_due |= leader.heartbeat_elapsed >= self.config.heartbeat_ticks;
        for peer in &mut leader.peers {
            peer.tick(&self.log, now, timeout);
        }
        let in_contact = |node| {
            let peer = leader.peers.iter().find(|peer| peer.id == node);
            node == id || peer.is_some_and(|peer| now - peer.contact_tick < u64::from(timeout))
        };
        if !self.memberships.current().has_quorum(in_contact) {
            return self.become_follower(self.hard_state.current_term, None);
        }
        self.tick_left_out();
        self.tick_transfer();
    }

    /// Ticks since the last multiple of `heartbeat_ticks`. Aligning to it makes the heartbeats of many groups coincide.
    pub(crate) fn heartbeat_phase(&self) -> u32 {
        (self.now % u64::from(self.config.heartbeat_ticks)) as u32
    }

    /// Sends the heartbeats that are due, and as many entries as each follower's window allows.
    pub(crate) fn send_to_peers(&mut self) {
        rules::send_heartbeats(self);
        let term = self.hard_state.current_term;
        let RoleState::Leader(leader) = &mut self.role else { return };
        let messages = &mut self.outbox.messages;
        let (config, log) = (&*self.config, &self.log);
        let paced = leader.pace.bytes_per_tick().is_some();
        let context = SendContext { config, log, term, leader_commit: self.commit_index, now: self.now, paced };
        for peer in &mut leader.peers {
            if peer.needs_snapshot(log) {
                self.outbox.snapshots.push(peer.id);
            }
            while let Some(message) = peer.next_append(&context) {
                messages.push((peer.id, message));
            }
        }
    }

    pub(crate) fn step_append_response(&mut self, from: NodeId, term: Term, result: AppendResult) {
        if term > self.hard_state.current_term {
            return self.become_follower(term, None);
        }
        let (now, last_index) = (self.now, self.log.last().index);
        let is_learner = !self.membership().is_voter(from);
        let RoleState::Leader(leader) = &mut self.role else { return };
        let Some(peer) = leader.peers.iter_mut().find(|peer| peer.id == from) else { return };
        if term < self.hard_state.current_term {
            return;
        }
        peer.contact_tick = now;
        match result {
            AppendResult::Accepted { match_index } if match_index <= last_index => {
                if peer.accepted(match_index, &self.log, now) {
                    self.advance_commit();
                    self.hand_over();
                }
            }
            AppendResult::Accepted { .. } => {} // beyond anything that this leader sent
            AppendResult::Rejected { last_index, .. } if last_index < peer.match_index && is_learner => {
                peer.begins_anew(last_index, now);
            }
            AppendResult::Rejected { prev_index, .. } if rules::refusal_is_stale(prev_index, peer.match_index) => {}
            AppendResult::Rejected { last_index, .. } => {
                let next_round = leader.reads.closed_sequence + 1;
                match peer.rejected(result, &self.log, now, self.commit_index, next_round) {
                    RefusalMeaning::Expected => {}
                    RefusalMeaning::LossSuspected => leader.reads.need(),
                    RefusalMeaning::Lost(last) => {
                        self.outbox.losses.push(Loss { node: from, first: last_index.saturating_add(1), last });
                    }
                }
            }
        }
    }

    pub(crate) fn step_heartbeat_response(&mut self, from: NodeId, term: Term, read_sequence: u64, ack: HeartbeatAck) {
        if term > self.hard_state.current_term {
            return self.become_follower(term, None);
        }
        let now = self.now;
        let may_renew_lease = rules::ack_may_renew_lease(self, ack.sent_us);
        let RoleState::Leader(leader) = &mut self.role else { return };
        let Some(peer) = leader.peers.iter_mut().find(|peer| peer.id == from) else { return };
        if term < self.hard_state.current_term {
            return;
        }
        peer.contact_tick = now;
        peer.answered_heartbeat(now);
        if ack.sent_us > peer.ack.sent_us && may_renew_lease {
            peer.ack = ack;
        }
        if let Some(round) = rules::answered_read_round(read_sequence, leader.reads.closed_sequence)
            && round > peer.read_sequence
        {
            peer.read_sequence = round;
            self.confirm_reads();
            self.abort_declined_transfer(from, round);
        }
    }

    /// Commits what a quorum holds, if it is of the current term (Raft 5.3, 5.4.2).
    pub(crate) fn advance_commit(&mut self) {
        let RoleState::Leader(leader) = &self.role else { return };
        let index = rules::quorum_index(self, |node| rules::counted_index(self, leader, node));
        if index > self.commit_index && rules::may_commit_by_counting(leader, index) {
            rules::commit_as_leader(self, index);
            self.prolong_transfer();
            self.confirm_reads();
        }
    }
}
