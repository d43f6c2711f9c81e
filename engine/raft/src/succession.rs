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
//! Nodes that should not lead, the *reluctant* ones, go after all others. They win only if no other does.
//!
//! Relations: the order only decides when a node asks for votes. Who gets them is decided in `election.rs`.

use crate::{
    core::RaftCore,
    ids::{EntryId, NodeId},
    role::{RefusedPreVote, Reluctance, RoleState, Succession},
};

impl RaftCore {
    /// Lets the first election after the loss of a leader go in the order of node ids. Without this call, every timeout is
    /// random. All replicas of a group should get the same direction.
    pub fn order_succession(&mut self, is_descending: bool) {
        self.succession = Some(Succession { is_descending, ..Succession::default() });
    }

    /// Lets these nodes campaign after the others. It may name this node too. All replicas should get the same list.
    pub fn set_reluctant(&mut self, reluctant: &[(NodeId, Reluctance)]) {
        let had_better_voter = self.has_better_voter();
        self.reluctant = reluctant.to_vec();

        // A timeout that is running was chosen by the old list. Without a leader it may be about to end, so it changes
        // only if this node must give way.
        let RoleState::Follower(follower) = &self.role else { return };
        match follower.leader {
            Some(leader) => self.line_up_behind(leader),
            None if self.has_better_voter() && !had_better_voter => self.draw_election_timeout(),
            None => {}
        }
    }

    /// The list that [`Self::set_reluctant`] has set.
    #[must_use]
    pub fn reluctant(&self) -> &[(NodeId, Reluctance)] {
        &self.reluctant
    }

    fn reluctance(&self, node: NodeId) -> Reluctance {
        let listed = self.reluctant.iter().find(|(listed, _)| *listed == node);
        listed.map_or(Reluctance::None, |(_, reluctance)| *reluctance)
    }

    /// Whether `one` should lead rather than `other`, for a reason that both know of. Slight reluctance does not count:
    /// after a partition each node may find it only in itself, and all would give way to each other.
    fn is_better(&self, one: NodeId, other: NodeId) -> bool {
        self.reluctance(one).max(Reluctance::Slight) < self.reluctance(other)
    }

    /// Whether another voter should lead rather than this node.
    pub(crate) fn has_better_voter(&self) -> bool {
        self.membership().voters().iter().any(|voter| self.is_better(*voter, self.config.id))
    }

    /// Reports that the process of this follower's leader seems to have ended. The follower grants votes from now on, and
    /// campaigns when it is its turn. The host must not call this while the leader may hold a lease by this node's promise.
    pub fn give_up_leader(&mut self) {
        let RoleState::Follower(follower) = &mut self.role else { return };
        let Some(leader) = follower.leader.take() else { return };
        let contact_tick = self.contact_tick.take();
        let mut rank = self.rank_behind(leader);

        // Another node has noticed the loss earlier, and this one has refused it.
        let refused = self.succession.and_then(|succession| succession.refused);
        if let Some(RefusedPreVote { tick, candidate, last }) = refused
            && Some(tick) >= contact_tick
        {
            if self.is_better(candidate, self.config.id) {
                // That node should lead rather than this one, so it gets a second answer.
                self.step_pre_vote(candidate, self.hard_state.current_term + 1, last);
            } else {
                rank = 0; // it has had its turn
            }
        }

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
        let own_id = self.config.id;
        let goes_first =
            self.is_better(candidate, own_id) || (candidate < own_id && !self.is_better(own_id, candidate));
        let Some(succession) = self.succession.as_mut().filter(|known| known.followed_term == Some(term)) else {
            return;
        };
        let is_asking = matches!(self.role, RoleState::PreCandidate(_));
        if has_live_leader {
            succession.refused = Some(RefusedPreVote { tick: self.now, candidate, last });
        } else if last < self.log.last() {
            self.campaign_within(1); // the candidate will not get this vote
        } else if is_asking && (last > self.log.last() || goes_first) {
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
        let place = |node: NodeId| (self.reluctance(node), distance(node));

        let others = self.membership().voters().iter().filter(|voter| **voter != leader);
        others.filter(|voter| place(**voter) < place(self.config.id)).count() as u32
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
