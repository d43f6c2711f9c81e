//! New entries go to a quorum first; the others get them together with the next ones.
//!
//! Data path 5/9.
//! Quorum-first replication (Moraru 2013): a commit needs a quorum, and each message costs its receiver a wake-up, a
//! write and a flush.
//!
//! ```text
//!   round      1        2        3        4
//!   node 2     1 ------ . ------ 2+3 ---- .         three nodes: one of the two others a round
//!   node 3     . ------ 1+2 ---- . ------ 3+4       a slow one is chosen less often
//! ```
//!
//! Relations: a skipped member receives the missing entries on its turn, or at the latest on the second tick after the
//! last proposal. It lacks at most half of `append_bytes_max`. The members are chosen again for every proposal. No
//! member is skipped during a membership change or a leadership transfer.
//!
//! Deliberately absent: when this is worthwhile, how long a turn lasts, and when a quorum is late. The host decides
//! these.

use crate::{core::RaftCore, progress::Progress, ready::ProgressState, role::RoleState, rules};

impl RaftCore {
    /// Sends the entries proposed since the last [`RaftCore::ready`] to only as many members as a commit needs. It
    /// prefers members with the fewest entries in flight, and rotates among equals. Groups given the same `turn` choose
    /// the same nodes, so only those wake up. If a commit takes too long, call [`RaftCore::send_to_all`].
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
        let rank = |position: usize, peer: &Progress| {
            (peer.next_index - peer.match_index, (position + count - first % count) % count)
        };
        for position in 0..count {
            let own = rank(position, &leader.peers[position]);
            let goes_before = |(other, peer): (usize, &Progress)| may_wait(peer) && rank(other, peer) < own;
            let before = leader.peers.iter().enumerate().filter(|(other, peer)| goes_before((*other, peer))).count();
            let waits = before >= needed && may_wait(&leader.peers[position]);
            leader.peers[position].waits_since = waits.then_some(self.now);
        }
    }

    /// Resumes sending to all members.
    pub fn send_to_all(&mut self) {
        if let RoleState::Leader(leader) = &mut self.role {
            leader.peers.iter_mut().for_each(|peer| peer.waits_since = None);
        }
    }

    /// Whether entries are being held back from any member.
    #[must_use]
    pub fn leaves_out_any(&self) -> bool {
        matches!(&self.role, RoleState::Leader(leader) if leader.peers.iter().any(|peer| peer.waits_since.is_some()))
    }

    /// Resumes sending to members that were skipped for a whole tick.
    pub(crate) fn tick_left_out(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        for peer in &mut leader.peers {
            peer.waits_since.take_if(|since| rules::deferred_entries_are_due(*since, self.now));
        }
    }
}
