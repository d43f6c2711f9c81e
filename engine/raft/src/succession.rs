//! The order in which the followers of a lost leader campaign.
//!
//! With a random timeout for each group, clients would wait for the slowest group, and the leaders would be scattered. So
//! the first attempt goes by node ids, which all groups share:
//!
//! ```text
//!   leader 2 falls silent    ── election_ticks_min ──┼─ step ─ node 3 ─ step ─ node 1      later attempts are random
//!   its process has ended    node 3 ─ step ─ node 1
//! ```
//! The order begins behind the lost leader. So two nodes that cannot lead for long do not pass a group back and forth.
//!
//! Relations: the order only decides when a node asks for votes. Who gets them is decided in `election.rs`.

use crate::{
    core::RaftCore,
    ids::{EntryId, NodeId},
    role::{RoleState, Succession},
};

impl RaftCore {
    /// Lets the first election after the loss of a leader go in the order of node ids. Without this call, every timeout is
    /// random. All replicas of a group should get the same direction.
    #[doc(hidden)]
    pub fn order_succession(&mut self, is_descending: bool) {
        self.succession = Some(Succession { is_descending, ..Succession::default() });
    }

    /// Reports that the process of this follower's leader seems to have ended. The follower grants votes from now on, and
    /// campaigns when it is its turn. The host must not call this while the leader may hold a lease by this node's promise.
    #[doc(hidden)]
    pub fn give_up_leader(&mut self) {
        let RoleState::Follower(follower) = &mut self.role else { return };
        let Some(leader) = follower.leader.take() else { return };
        let contact_tick = self.contact_tick.take();
        // A node that has noticed it earlier has had its turn already.
        let has_refused = self.succession.is_some_and(|succession| succession.refused_tick >= contact_tick);
        let rank = if has_refused { 0 } else { self.rank_behind(leader) };
        self.campaign_within(1 + rank * self.succession_step());
        self.check();
    }

    /// Sets the election timeout for a leader that this replica begins to follow. Even the first node waits one step
    /// longer than it must, because the others may have heard the leader later.
    pub(crate) fn line_up_behind(&mut self, leader: NodeId) {
        let Some(succession) = &mut self.succession else { return };
        succession.followed_term = Some(self.hard_state.current_term);
        if self.membership().is_voter(self.config.id) {
            let timeout = self.config.election_ticks_min + (1 + self.rank_behind(leader)) * self.succession_step();
            self.election_timeout = timeout.min(self.config.election_ticks_max - 1);
        }
    }

    /// Reacts to the pre-vote of a candidate whose log ends with `last`, while no new term has begun.
    pub(crate) fn note_rival(&mut self, candidate: NodeId, last: EntryId) {
        let term = self.hard_state.current_term;
        let has_live_leader = self.has_live_leader();
        let Some(succession) = self.succession.as_mut().filter(|known| known.followed_term == Some(term)) else {
            return;
        };
        let is_asking = matches!(self.role, RoleState::PreCandidate(_));
        if has_live_leader {
            succession.refused_tick = Some(self.now);
        } else if last < self.log.last() {
            self.campaign_within(1); // the candidate will not get this vote
        } else if is_asking && (last > self.log.last() || candidate < self.config.id) {
            // Two candidates at once would split the votes. It yields only once, because the other may reach no majority.
            succession.followed_term = None;
            self.become_follower(term, None);
        }
    }

    /// The number of voters that campaign before this one.
    fn rank_behind(&self, leader: NodeId) -> u32 {
        let is_descending = self.succession.is_some_and(|succession| succession.is_descending);
        let distance =
            |node: NodeId| if is_descending { leader.0.wrapping_sub(node.0) } else { node.0.wrapping_sub(leader.0) };
        let before = 1..distance(self.config.id);
        self.membership().voters().iter().filter(|voter| before.contains(&distance(**voter))).count() as u32
    }

    /// The ticks between two nodes: one heartbeat, or less if the last voter would otherwise exceed the longest timeout.
    fn succession_step(&self) -> u32 {
        let spread = self.config.election_ticks_max - self.config.election_ticks_min;
        let voters = self.membership().voters().len().max(1) as u32;
        (spread / voters).clamp(1, self.config.heartbeat_ticks)
    }

    fn campaign_within(&mut self, ticks: u32) {
        self.election_elapsed = self.election_elapsed.max(self.election_timeout.saturating_sub(ticks));
    }
}
