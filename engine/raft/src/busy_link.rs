//! Keeps the time that messages spend on a full link from counting as silence.
//!
//! Relations: only timeouts are put off. No lease grows, and no read is confirmed.
//!
//! Deliberately absent: how a full link is recognised, and for how long it is excused. The host decides both.

use crate::{core::RaftCore, ids::NodeId, message::Message, role::RoleState};

impl RaftCore {
    /// Reports that bytes of `peer` have arrived in the last heartbeat interval, but that its heartbeats or responses still
    /// wait behind a long message. A follower notifies its leader that it is there, since it has nothing to respond to.
    pub fn excuse_silence(&mut self, peer: NodeId) {
        let interval = self.config.heartbeat_ticks;
        match &mut self.role {
            RoleState::Leader(leader) => {
                for progress in leader.peers.iter_mut().filter(|progress| progress.id == peer) {
                    progress.contact_tick = self.now.min(progress.contact_tick + u64::from(interval));
                }
            }
            RoleState::Follower(follower) if follower.leader == Some(peer) => {
                self.election_elapsed = self.election_elapsed.saturating_sub(interval);
                let term = self.hard_state.current_term;
                let sign_of_life = Message::HeartbeatResponse { term, read_sequence: 0, sent_us: 0, shield_us: 0 };
                self.send_once_term_is_durable(peer, sign_of_life);
            }
            RoleState::Follower(_) | RoleState::PreCandidate(_) | RoleState::Candidate(_) => {}
        }
        self.check();
    }

    /// Lets a leader wait one tick longer before it sends its entries to `peer` again, because they may not have left yet.
    pub fn put_off_resend(&mut self, peer: NodeId) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        for progress in leader.peers.iter_mut().filter(|progress| progress.id == peer) {
            progress.put_off_resend(self.now);
        }
    }
}
