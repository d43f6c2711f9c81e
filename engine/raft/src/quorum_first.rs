//! New entries go to a quorum first; the others get them together with the next ones.
//!
//! Data path 5/9. "Thrifty" replication (Moraru 2013): a commit needs a quorum, and each message costs its
//! receiver a wake-up, a write and a flush.
//!
//! ```text
//!   round      1        2        3        4
//!   node 2     1 ------ . ------ 2+3 ---- .         three nodes: one of the two others a round
//!   node 3     . ------ 1+2 ---- . ------ 3+4       a slow one is chosen less often
//! ```
//!
//! Relations: who is left out gets the rest when it is its turn, and with the second tick after the last proposal at the
//! latest; it lacks no more than half a message takes; with every proposal the choice is made anew; nobody is left out while
//! members change or leadership is handed over.
//!
//! Deliberately absent: when this is worth while, how long a turn lasts, and when a quorum is late. The host decides these.

use crate::{core::RaftCore, progress::Progress, ready::ProgressState, role::RoleState, rules};

impl RaftCore {
    /// What was proposed since the last [`RaftCore::ready`] goes to no more members than a commit needs: to those that have
    /// least to acknowledge, and by turns. Groups that are told the same `turn` choose the same nodes, so that only these
    /// are woken up. When a commit takes too long, [`RaftCore::send_to_all`].
    pub fn send_to_quorum(&mut self, turn: usize) {
        let membership = self.memberships.current();
        let needed = membership.voters().len() / 2;
        if self.is_transferring() || membership.is_joint() || !membership.is_voter(self.config.id) {
            return;
        }
        let (log, lacks_max) = (&self.log, u64::from(self.config.append_bytes_max) / 2);
        let RoleState::Leader(leader) = &mut self.role else { return };
        let may_wait = |peer: &Progress| {
            peer.state == ProgressState::Replicate
                && membership.is_voter(peer.id)
                && log.bytes_between(peer.match_index, log.last().index) <= lacks_max
        };
        let count = leader.peers.len();
        let first = turn % count.max(1) * needed;
        let rank = |place: usize, peer: &Progress| {
            (peer.next_index - peer.match_index, (place + count - first % count) % count)
        };
        for place in 0..count {
            let own = rank(place, &leader.peers[place]);
            let goes_before = |(other, peer): (usize, &Progress)| may_wait(peer) && rank(other, peer) < own;
            let before = leader.peers.iter().enumerate().filter(|(other, peer)| goes_before((*other, peer))).count();
            let waits = before >= needed && may_wait(&leader.peers[place]);
            leader.peers[place].waits_since = waits.then_some(self.now);
        }
    }

    /// Nobody is left out any more.
    pub fn send_to_all(&mut self) {
        if let RoleState::Leader(leader) = &mut self.role {
            leader.peers.iter_mut().for_each(|peer| peer.waits_since = None);
        }
    }

    /// Whether a member was left out and has not got everything since.
    #[must_use]
    pub fn leaves_out_any(&self) -> bool {
        matches!(&self.role, RoleState::Leader(leader) if leader.peers.iter().any(|peer| peer.waits_since.is_some()))
    }

    /// Who was left out for a whole tick is so no longer.
    pub(crate) fn tick_left_out(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        for peer in &mut leader.peers {
            peer.waits_since.take_if(|since| rules::deferred_entries_are_due(*since, self.now));
        }
    }
}
