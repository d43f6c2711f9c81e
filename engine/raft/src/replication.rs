//! The leader's side of replication: it sends `AppendEntries`, handles the responses and advances the commit index.
//!
//! Steps 5 and 7 of a write: the Raft core, and the commit.
//!
//! # The problem
//!
//! The leader must learn which entries a quorum holds durably. It has only the responses of its *peers*, the other
//! members, and those can arrive late, twice or never. It keeps one `Progress` for each peer (`progress.rs`), whose
//! `match_index` says how far that peer has acknowledged the log.
//!
//! The core handles no bytes. A message names a range of entries, and the *host*, the code around the core, fills it.
//!
//! # An example
//!
//! Node 1 leads three voters. All hold the entries up to 6, and it proposes 7 and 8.
//!
//! ```text
//!                                     durable at node   1   2   3    commit index
//!   it sends 7 and 8, and flushes them meanwhile        6   6   6    6
//!   node 2 acknowledges 8                               6   8   6    6
//!   its own flush ends                                  8   8   6    8
//! ```
//!
//! An acknowledgement of node 3 would have done as well as the leader's own flush.
//!
//! # Invariants
//!
//! - An index is committed when a quorum holds it durably and its entry is of the current term (Raft 5.4.2).
//! - The leader is part of that quorum only up to its own `durable_index`, in a group of one too (etcd #14370).
//! - A response of a past term changes nothing, and a late or repeated acknowledgement never lowers a `match_index`.
//! - A rejection lowers the `match_index` of a voter only after the voter has been told what it had acknowledged.

use crate::{
    core::RaftCore,
    ids::{Index, NodeId, Term},
    message::AppendResult,
    progress::{HeartbeatAck, RefusalMeaning, SendContext},
    ready::Loss,
    role::{Leader, RoleState},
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

        // Writes wait during a transfer of leadership, and its target may be dead. The transfer does not end at once,
        // because the target may also be campaigning already.
        self.shorten_transfer(peer);
        self.check();
    }

    // Time

    /// Advances the leader's timers by one tick. It steps down if it has lost contact with a quorum.
    pub(crate) fn tick_leader(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };

        // The tick only marks the heartbeats as due. `send_to_peers` sends them.
        leader.heartbeat_elapsed += 1;
        leader.heartbeat_due |= leader.heartbeat_elapsed >= self.config.heartbeat_ticks;

        // The host may have failed to leave a joint configuration. The core forgets that it has asked, and asks again.
        leader.left_joint = 0;

        // A peer that lags gets its bytes for this tick (`pace.rs`). A stream of entries that has made no progress for
        // an election timeout counts as lost, and starts over.
        let timeout = self.config.election_ticks_max;
        leader.tick_pace(self.now, &self.log, self.commit_index, &self.config);
        for peer in &mut leader.peers {
            peer.tick(&self.log, self.now, timeout);
        }

        // Check-quorum (thesis 6.2): a leader that is cut off can commit nothing, so its clients should try elsewhere.
        let is_in_contact = |node| node == self.config.id || has_responded_within(leader, node, self.now, timeout);
        if !self.memberships.current().has_quorum(is_in_contact) {
            self.become_follower(self.hard_state.current_term, None);
            return;
        }

        self.tick_left_out();
        self.tick_transfer();
    }

    /// Ticks since the last multiple of `heartbeat_ticks`. Aligning to it makes the heartbeats of many groups coincide.
    pub(crate) fn heartbeat_phase(&self) -> u32 {
        (self.now % u64::from(self.config.heartbeat_ticks)) as u32
    }

    // Sending

    /// Sends the heartbeats that are due, and as many entries as the flow control of each peer allows.
    ///
    /// Only [`RaftCore::ready`] calls this, so the entries that were proposed since its last call can share a message.
    pub(crate) fn send_to_peers(&mut self) {
        rules::send_heartbeats(self);

        let RoleState::Leader(leader) = &mut self.role else { return };
        let context = SendContext {
            config: &self.config,
            log: &self.log,
            term: self.hard_state.current_term,
            leader_commit: self.commit_index,
            now: self.now,
            paced: leader.pace.bytes_per_tick().is_some(),
        };

        for peer in &mut leader.peers {
            // The peer's next entry may be compacted. The call then also stops its entries, while the host sends it a
            // snapshot.
            if peer.begin_snapshot_if_needed(&self.log) {
                self.outbox.snapshots.push(peer.id);
            }

            while let Some(message) = peer.next_append(&context) {
                self.outbox.messages.push((peer.id, message));
            }
        }
    }

    // Responses

    /// Does what every response asks for, whatever it says: it follows a higher term, or notes that the peer is in
    /// contact. Returns the peer's position in `Leader::peers`, or `None` if the rest of the response means nothing.
    fn note_response(&mut self, from: NodeId, term: Term) -> Option<usize> {
        // A later term has begun. The response does not say who leads it.
        if term > self.hard_state.current_term {
            self.become_follower(term, None);
            return None;
        }

        // The response is to a message of a past term, and either log may have changed since then.
        if term < self.hard_state.current_term {
            return None;
        }

        // While the response was on its way, this node may have stepped down, or the sender may have been removed.
        let RoleState::Leader(leader) = &mut self.role else { return None };
        let position = leader.peers.iter().position(|peer| peer.id == from)?;

        leader.peers[position].contact_tick = self.now;
        Some(position)
    }

    /// Handles the response to an `AppendEntries`.
    pub(crate) fn step_append_response(&mut self, from: NodeId, term: Term, result: AppendResult) {
        let Some(position) = self.note_response(from, term) else { return };
        match result {
            AppendResult::Accepted { match_index } => self.on_accepted(position, match_index),
            AppendResult::Rejected { .. } => self.on_rejected(position, from, result),
        }
    }

    /// Handles the acknowledgement that the peer at `position` holds the log up to `match_index`.
    fn on_accepted(&mut self, position: usize, match_index: Index) {
        // This leader has sent no such entry, so the response cannot be true.
        if match_index > self.log.last().index {
            return;
        }

        let RoleState::Leader(leader) = &mut self.role else { return };
        let is_news = leader.peers[position].accepted(match_index, &self.log, self.now);
        if is_news {
            // Commit first, because a transfer of leadership waits until every entry is committed.
            self.advance_commit();
            self.hand_over();

            // The entry may carry reads, which need not wait for this leader's own flush.
            self.confirm_reads();
        }
    }

    /// Handles a rejection: the peer `from`, at `position`, does not hold the entry at `prev_index`. What that means
    /// depends on how far the peer has acknowledged the log.
    ///
    /// | the rejection, if `match_index` is 10 | what it means | what the leader does |
    /// |---|---|---|
    /// | a learner's log ends before 10 | its replica was recreated | starts over at the end of that log |
    /// | `prev_index` is below 10 | the response is late | nothing |
    /// | `prev_index` is above 10 | the logs differ, or entries are missing | goes back to where they may match |
    /// | `prev_index` is 10 | the response is late, or entries are lost | sends a heartbeat, and asks again |
    /// | `prev_index` is 10 after that heartbeat | entries are lost | resends them, and reports the loss |
    fn on_rejected(&mut self, position: usize, from: NodeId, rejection: AppendResult) {
        let AppendResult::Rejected { prev_index, last_index: peer_last_index, .. } = rejection else { return };
        let is_learner = !self.membership().is_voter(from);
        let RoleState::Leader(leader) = &mut self.role else { return };
        let peer = &mut leader.peers[position];

        // A learner is part of no quorum, so the leader may simply forget what it has acknowledged. If the response was
        // only late, that costs one probe.
        if is_learner && peer_last_index < peer.match_index {
            peer.begins_anew(peer_last_index, self.now);
            return;
        }

        // The peer has acknowledged more since it sent this response.
        if rules::refusal_is_stale(prev_index, peer.match_index) {
            return;
        }

        // Heartbeats carry the number of a read round. The number in a response shows which of them the peer has seen.
        let next_round = leader.reads.closed_sequence + 1;
        match peer.rejected(rejection, &self.log, self.now, self.commit_index, next_round) {
            // `rejected` has gone back in the log, or has found that the response needs no action.
            RefusalMeaning::Expected => {}

            // Commits may rest on a voter's acknowledgements. Before the leader forgets them, a heartbeat must tell the
            // voter of them, so that it elects nobody who lacks those entries (`loss.rs`).
            RefusalMeaning::LossSuspected => leader.reads.need(),

            // `rejected` has lowered the match index, so the entries are sent again. The host reports the faulty disk.
            RefusalMeaning::Lost(last) => {
                let first = peer_last_index.saturating_add(1);
                self.outbox.losses.push(Loss { node: from, first, last });
            }
        }
    }

    /// Handles the response to a heartbeat. It may resume replication, renew the lease and confirm reads.
    pub(crate) fn step_heartbeat_response(&mut self, from: NodeId, term: Term, read_sequence: u64, ack: HeartbeatAck) {
        let Some(position) = self.note_response(from, term) else { return };
        let may_renew_lease = rules::ack_may_renew_lease(self, ack.sent_us);
        let RoleState::Leader(leader) = &mut self.role else { return };
        let peer = &mut leader.peers[position];

        // The peer can be reached, so a probe that it has not answered is worth repeating.
        peer.answered_heartbeat(self.now);

        // A late response must not replace the promise of a newer one (`lease.rs`).
        let is_newer = ack.sent_us > peer.ack.sent_us;
        if is_newer && may_renew_lease {
            peer.ack = ack;
        }

        // The peer still followed this leader after that read round began (`read_index.rs`). If it was asked to take
        // over before the round, the response also shows that it has declined (`transfer.rs`).
        if let Some(round) = rules::answered_read_round(read_sequence, leader.reads.closed_sequence)
            && round > peer.read_sequence
        {
            peer.read_sequence = round;
            self.confirm_reads();
            self.abort_declined_transfer(from, round);
        }
    }

    // The commit

    /// Commits what a quorum holds, if it is of the current term (Raft 5.3, 5.4.2). It runs after an acknowledgement,
    /// after the leader's own flush, after an election and after a change of members.
    pub(crate) fn advance_commit(&mut self) {
        let RoleState::Leader(leader) = &self.role else { return };

        let quorum_index = rules::quorum_index(self, |node| rules::counted_index(self, leader, node));
        if quorum_index <= self.commit_index {
            return;
        }

        // Another leader could still replace an entry of an earlier term, even if a quorum holds it (Raft figure 8).
        // Such an entry is committed together with the first entry of this term.
        if !rules::may_commit_by_counting(leader, quorum_index) {
            return;
        }

        rules::commit_as_leader(self, quorum_index);

        // A transfer of leadership may be waiting for the backlog to commit, and a read for its index.
        self.prolong_transfer();
        self.confirm_reads();
    }
}

/// Whether `node` is a peer whose last response came less than `timeout` ticks before `now`.
fn has_responded_within(leader: &Leader, node: NodeId, now: u64, timeout: u32) -> bool {
    let peer = leader.peers.iter().find(|peer| peer.id == node);
    peer.is_some_and(|peer| now - peer.contact_tick < u64::from(timeout))
}
