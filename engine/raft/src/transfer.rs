//! Leadership transfer: a leader lets an up-to-date follower campaign at once.
//!
//! Thesis 3.10.
//!
//! ```text
//!   transfer_leadership(to): no more proposals --all committed, to has all--> TimeoutNow --> RequestVote { forced }
//!                                   +--to declines, or an election timeout passes: leads on
//!   nominate(to):            the same, but TimeoutNow at once: for a leader that hears too little of `to`
//!   step_down_for(to):       TimeoutNow, and follows nobody at once: for a leader that can do nothing more
//! ```
//!
//! Relations: in a transfer the leader stays leader, with all its duties, until it sees a higher term. Only one
//! transfer runs at a time. There is no lease during a transfer, nor for the rest of a term in which `TimeoutNow` was
//! sent. With `transfer_leadership`, all proposals are committed before the leader hands over, so no request is left with
//! an unknown outcome. `TimeoutNow` promises nothing: its receiver needs the votes of a quorum like any candidate.
//!
//! The host may let each commit restart that election timeout, so that a leader with a long backlog can hand over.
//!
//! A node that stops or has no space ignores `TimeoutNow`. Writes wait during a transfer, so the leader must learn that
//! soon. It sends a heartbeat behind `TimeoutNow`: an answer in the same term shows that the target has not campaigned.
//! A broken link shows less: the target may be campaigning, and new entries would cost it the election. So the leader
//! then waits two more heartbeats.
//!
//! Deliberately absent: the choice of the target.

use crate::{
    core::RaftCore,
    ids::{NodeId, Term},
    message::Message,
    ready::TransferError,
    role::{RoleState, Transfer},
    rules,
};

impl RaftCore {
    /// Transfers leadership to `to`. Proposals are refused until the transfer completes or fails, at most for an
    /// election timeout.
    ///
    /// # Errors
    /// This node is not the leader, `to` is not another voter, or a transfer is already in progress.
    pub fn transfer_leadership(&mut self, to: NodeId) -> Result<(), TransferError> {
        let allowed = to != self.config.id && self.membership().is_voter(to);
        let ticks_left = self.config.election_ticks_max;
        let leader = match &mut self.role {
            RoleState::Leader(leader) => leader,
            _ => return Err(TransferError::NotLeader { leader: self.leader() }),
        };
        if !allowed {
            return Err(TransferError::NotAVoter);
        }
        if leader.transfer.is_some() {
            return Err(TransferError::Pending);
        }
        leader.transfer = Some(Transfer { to, ticks_left, waits_for_backlog: false, sent_before: None });
        self.send_to_all();
        self.hand_over();
        self.check();
        Ok(())
    }

    /// Steps down at once and asks `to` to campaign. Meant for a leader whose disk has stalled, so that it cannot wait
    /// for a transfer. If `to` is not another voter or misses the message, a normal election follows.
    pub fn step_down_for(&mut self, to: NodeId) {
        let term = self.hard_state.current_term;
        if matches!(self.role, RoleState::Leader(_)) && to != self.config.id && self.membership().is_voter(to) {
            self.outbox.messages.push((to, Message::TimeoutNow { term }));
        }
        self.step_down();
    }

    /// Like [`Self::transfer_leadership`], but asks `to` to campaign at once. Meant for a leader that cannot learn in time
    /// whether `to` has every entry, because it receives nothing or its link is too slow. It replaces any other transfer.
    pub fn nominate(&mut self, to: NodeId) {
        let is_other_voter = to != self.config.id && self.membership().is_voter(to);
        let RoleState::Leader(leader) = &mut self.role else { return };
        if !is_other_voter {
            return;
        }

        // Proposals stop, because a voter that got a later entry than `to` would refuse its vote.
        let ticks_left = self.config.election_ticks_max;
        leader.transfer = Some(Transfer { to, ticks_left, waits_for_backlog: false, sent_before: None });
        self.send_to_all();

        self.send_timeout_now();
        self.check();
    }

    /// The node that leadership is being handed to.
    #[must_use]
    pub fn transfer_target(&self) -> Option<NodeId> {
        match &self.role {
            RoleState::Leader(leader) => leader.transfer.as_ref().map(|transfer| transfer.to),
            _ => None,
        }
    }

    pub(crate) fn is_transferring(&self) -> bool {
        self.transfer_target().is_some()
    }

    /// Asks the target to campaign as soon as it has everything and everything is committed.
    pub(crate) fn hand_over(&mut self) {
        let RoleState::Leader(leader) = &self.role else { return };
        let Some(transfer) = leader.transfer.as_ref().filter(|transfer| transfer.sent_before.is_none()) else { return };

        let last_index = self.log.last().index;
        let has_everything = leader.peers.iter().any(|peer| peer.id == transfer.to && peer.counted(0) == last_index);
        if has_everything && self.commit_index >= last_index {
            self.send_timeout_now();
        }
    }

    /// Asks the target of the transfer to campaign, and sends a heartbeat behind that to learn whether it declines.
    fn send_timeout_now(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        let Some(transfer) = &mut leader.transfer else { return };

        transfer.sent_before = Some(leader.reads.closed_sequence + 1);
        leader.reads.need();
        leader.timeout_now_sent = true; // the voters will not honour this leader's lease
        self.outbox.messages.push((transfer.to, Message::TimeoutNow { term: self.hard_state.current_term }));
    }

    /// Aborts a transfer whose target has answered the read round `round` in this term, if that round followed `TimeoutNow`.
    pub(crate) fn abort_declined_transfer(&mut self, from: NodeId, round: u64) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        leader
            .transfer
            .take_if(|transfer| transfer.to == from && transfer.sent_before.is_some_and(|first| first <= round));
    }

    /// Shortens a transfer to `peer`, which cannot be reached, to two heartbeats.
    pub(crate) fn shorten_transfer(&mut self, peer: NodeId) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        if let Some(transfer) = leader.transfer.as_mut().filter(|transfer| transfer.to == peer) {
            transfer.ticks_left = transfer.ticks_left.min(2 * self.config.heartbeat_ticks);
            transfer.waits_for_backlog = false;
        }
    }

    /// Lets each commit restart the timeout of the present transfer, so that a slow leader with a long backlog can hand over.
    ///
    /// New writes would wait behind that backlog anyway, and it cannot grow during the transfer.
    pub fn let_transfer_wait_for_backlog(&mut self) {
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(transfer) = &mut leader.transfer
        {
            transfer.waits_for_backlog = true;
        }
    }

    /// Restarts the timeout of a transfer that waits for its backlog. Call it after a commit.
    pub(crate) fn prolong_transfer(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        if let Some(transfer) = leader.transfer.as_mut().filter(|transfer| transfer.waits_for_backlog) {
            transfer.ticks_left = self.config.election_ticks_max;
        }
    }

    /// Aborts a transfer that has timed out, so that proposals are accepted again (thesis 3.10).
    pub(crate) fn tick_transfer(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        if let Some(transfer) = &mut leader.transfer {
            transfer.ticks_left -= 1;
            if transfer.ticks_left == 0 {
                leader.transfer = None;
            }
        }
    }

    /// Handles `TimeoutNow`. This node campaigns only if it follows the sender and is allowed to campaign.
    pub(crate) fn step_timeout_now(&mut self, from: NodeId, term: Term) {
        let follows = matches!(self.role, RoleState::Follower(_)) && self.leader() == Some(from);
        if term == self.hard_state.current_term && follows && self.may_campaign() {
            rules::campaign_for_transfer(self);
        }
    }
}
