//! Changes of membership: one at a time, through the log, voters by joint consensus.
//!
//! Raft 6, thesis 4.3.
//!
//! ```text
//!   propose_membership(joint) -> entry -> committed by both majorities -> Ready::membership_due
//!        propose_membership(what it leads to) -> entry -> committed by the new majority -> a leader outside steps down
//! ```
//!
//! Relations: a configuration is in force from the moment its entry is in the log (Raft 6), and is discarded if that
//! entry is truncated. A change is proposed only after the previous change and an entry of this term are committed.
//! Otherwise two leaders could count different majorities (the bug of single-server changes, raft-dev 2015).
//!
//! Deliberately absent: the choice of members. The host decides, and encodes the entry.

use crate::{
    core::RaftCore,
    ids::{EntryId, NodeId},
    membership::Membership,
    message::EntryMeta,
    progress::Progress,
    ready::ChangeError,
    role::RoleState,
    rules,
};

impl RaftCore {
    /// The members: the last configuration of the log, committed or not.
    #[must_use]
    pub fn membership(&self) -> &Membership {
        rules::membership_in_force(self)
    }

    /// Adds an entry of `length` bytes that carries `membership`, which takes effect at once. The host appends its
    /// record right away.
    ///
    /// # Errors
    /// This node is not the leader, another change is pending, or the transition is not allowed.
    pub fn propose_membership(&mut self, length: u32, membership: Membership) -> Result<EntryId, ChangeError> {
        let noop_waits = self.outbox.noop.is_some();
        let RoleState::Leader(leader) = &self.role else {
            return Err(ChangeError::NotLeader { leader: self.leader() });
        };
        if leader.transfer.is_some() {
            return Err(ChangeError::NotLeader { leader: None });
        }
        let own_committed = self.commit_index >= leader.first_index_of_term;
        let pending = rules::change_is_pending(&self.memberships, self.commit_index);
        if noop_waits || !own_committed || pending {
            return Err(ChangeError::Pending);
        }
        if !self.memberships.current().may_become(&membership) {
            return Err(ChangeError::NotAllowed);
        }
        let id = self.log.push(EntryMeta { term: self.hard_state.current_term, length });
        self.memberships.push(id.index, membership);
        self.follow_membership();
        self.send_to_all();
        self.advance_commit();
        self.check();
        Ok(id)
    }

    /// Whether `node` is another member that responds and lacks at most `bytes_max` bytes of committed entries.
    #[must_use]
    pub fn has_caught_up(&self, node: NodeId, bytes_max: u64) -> bool {
        let RoleState::Leader(leader) = &self.role else { return false };
        let Some(peer) = leader.peers.iter().find(|peer| peer.id == node) else { return false };
        let streams = peer.match_index >= self.log.base().index && peer.match_index > 0;
        let answers = self.now - peer.contact_tick < u64::from(self.config.election_ticks_max);
        streams && answers && self.log.bytes_between(peer.match_index, self.commit_index) <= bytes_max
    }

    /// Updates the leader's peers so that it replicates to exactly the other members.
    pub(crate) fn follow_membership(&mut self) {
        let (id, now, next_index) = (self.config.id, self.now, self.log.last().index);
        let membership = self.membership().clone();
        let RoleState::Leader(leader) = &mut self.role else { return };
        leader.peers.retain(|peer| membership.contains(peer.id));
        for member in membership.members() {
            if member != id && leader.peers.iter().all(|peer| peer.id != member) {
                leader.peers.push(Progress::new(member, next_index, now));
            }
        }
        leader.peers.sort_unstable_by_key(|peer| peer.id);
        if leader.transfer.as_ref().is_some_and(|transfer| !membership.is_voter(transfer.to)) {
            leader.transfer = None;
        }
        self.confirm_reads(); // the remaining voters may already form a quorum, and no more replies may come
    }

    /// Asks the host to leave a committed joint configuration. The request is repeated every tick until it does.
    pub(crate) fn ask_to_leave_joint(&mut self) {
        let index = self.memberships.last_index();
        let RoleState::Leader(leader) = &mut self.role else { return };
        let due = self.memberships.current().is_joint()
            && !rules::change_is_pending(&self.memberships, self.commit_index)
            && self.commit_index >= leader.first_index_of_term
            && leader.left_joint != index.max(1);
        if due {
            leader.left_joint = index.max(1);
            self.outbox.membership_due = Some(self.memberships.current().leave_joint());
        }
    }

    /// A leader steps down once a configuration in which it is not a voter is committed (Raft 6).
    pub(crate) fn leave_if_removed(&mut self) {
        if rules::leader_is_removed(self) {
            self.become_follower(self.hard_state.current_term, None);
        }
    }
}
