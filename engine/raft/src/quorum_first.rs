//! Quorum-first replication (Moraru 2013): new entries go to only as many followers as a commit needs.
//!
//! Step 5 of a write: the Raft core.
//!
//! # The problem
//!
//! Each `AppendEntries` costs its receiver a wake-up, a write and a flush. With three nodes, a commit needs only one of
//! the two followers. So the leader can *leave out* the other, and send it the entries together with the next ones.
//!
//! This file only chooses who is left out, by setting `Progress::waits_since`. The *host*, the code around the core,
//! decides when that is worthwhile, when the next followers have their turn, and when a quorum is late.
//!
//! # An example
//!
//! Node 1 leads three nodes, and proposes one entry in each turn. Each follower flushes half as often as the leader.
//!
//! ```text
//!   turn                 0        1        2        3
//!   entries to node 2    1 ------ . ------ 2+3 ---- .
//!   entries to node 3    . ------ 1+2 ---- . ------ 3+4
//! ```
//!
//! If only node 3 has acknowledged its entries by turn 2, it takes that turn too. So a slow node is chosen less often.
//!
//! # Invariants
//!
//! - The members are chosen anew for every proposal.
//! - A member that is left out gets its entries on its turn, or at the latest on the second tick after the last
//!   proposal. It lacks at most half of `append_bytes_max`.
//! - A change of members resumes sending to all. No member is left out in a joint configuration, or during a transfer
//!   of leadership.

use crate::{
    core::RaftCore, log::LogTerms, membership::Membership, progress::Progress, ready::ProgressState, role::RoleState,
    rules,
};

impl RaftCore {
    /// Sends the entries proposed since the last [`RaftCore::ready`] to only as many members as a commit needs. It
    /// prefers members with the fewest entries in flight, and rotates among equals. Groups given the same `turn` choose
    /// the same nodes, so only those wake up. If a commit takes too long, call [`RaftCore::send_to_all`].
    pub fn send_to_quorum(&mut self, turn: usize) {
        // The target of a transfer needs every entry before it can take over.
        if self.is_transferring() {
            return;
        }

        // The count below holds only for a single majority, of which the leader is a part.
        let membership = self.memberships.current();
        if membership.is_joint() || !membership.is_voter(self.config.id) {
            return;
        }
        let followers_needed = membership.voters().len() / 2;

        let RoleState::Leader(leader) = &mut self.role else { return };
        if leader.peers.is_empty() {
            return; // a group of one has nobody to rotate among
        }

        // Each turn starts where the quorum of the previous one ended.
        let peer_count = leader.peers.len();
        let first_position = (turn % peer_count * followers_needed) % peer_count;
        let ranking = Ranking {
            membership,
            log: &self.log,
            lacking_bytes_max: u64::from(self.config.append_bytes_max) / 2,
            followers_needed,
            first_position,
        };

        for position in 0..peer_count {
            let is_left_out = ranking.leaves_out(&leader.peers, position);
            leader.peers[position].waits_since = is_left_out.then_some(self.now);
        }
    }

    /// Resumes sending to all members.
    pub fn send_to_all(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        for peer in &mut leader.peers {
            peer.waits_since = None;
        }
    }

    /// Whether entries are being held back from any member.
    #[must_use]
    pub fn leaves_out_any(&self) -> bool {
        let RoleState::Leader(leader) = &self.role else { return false };
        leader.peers.iter().any(|peer| peer.waits_since.is_some())
    }

    /// Resumes sending to the members that have been left out for a whole tick, since no further proposal may come.
    /// That takes two calls, because the first tick can follow the proposal at once.
    pub(crate) fn tick_left_out(&mut self) {
        let RoleState::Leader(leader) = &mut self.role else { return };
        for peer in &mut leader.peers {
            if let Some(since) = peer.waits_since
                && rules::deferred_entries_are_due(since, self.now)
            {
                peer.waits_since = None;
            }
        }
    }
}

/// Chooses the followers of one turn. It ranks those that are up to date, and leaves out all but the best.
///
/// In this example, node 1 leads five voters, so it needs two followers. Turn 1 starts at position 2.
///
/// ```text
///   node                   2      3      4      5
///   position               0      1      2      3
///   entries in flight      0      0      2      0
///   place in the rotation  2      3      0      1
///   rank                   2nd    3rd    4th    1st      nodes 5 and 2 get the entries
/// ```
struct Ranking<'core> {
    membership: &'core Membership,
    log: &'core LogTerms,
    /// A member is up to date only if at most this many bytes follow its match index.
    lacking_bytes_max: u64,
    /// How many followers form a majority together with the leader.
    followers_needed: usize,
    /// Where the rotation of this turn starts in the leader's peers, which are sorted by id.
    first_position: usize,
}

/// The lower rank is the better one. The fields are compared in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Entries that are sent and not acknowledged. A follower that still has some is slow, and would delay the commit.
    entries_in_flight: u64,
    /// No two peers have the same place, so there are no ties.
    place_in_rotation: usize,
}

impl Ranking<'_> {
    /// Whether enough better followers get the entries, so that the peer at `position` can do without them.
    fn leaves_out(&self, peers: &[Progress], position: usize) -> bool {
        // A peer without a rank is never left out, and takes the place of no follower that has one.
        let Some(own_rank) = self.rank(peers, position) else { return false };

        // Counting is quadratic, but peers are few, and it needs no memory for a sorted list.
        let ranks = (0..peers.len()).filter_map(|other| self.rank(peers, other));
        let better_followers = ranks.filter(|rank| *rank < own_rank).count();
        better_followers >= self.followers_needed
    }

    /// The rank of the peer at `position`. Only a voter that is up to date has one: the leader streams entries to it,
    /// and it lacks few of them. A learner has none, nor has a peer that is being probed or gets a snapshot.
    fn rank(&self, peers: &[Progress], position: usize) -> Option<Rank> {
        let peer = &peers[position];
        if peer.state != ProgressState::Replicate || !self.membership.is_voter(peer.id) {
            return None;
        }

        let lacking_bytes = self.log.bytes_between(peer.match_index, self.log.last().index);
        if lacking_bytes > self.lacking_bytes_max {
            return None;
        }

        Some(Rank {
            entries_in_flight: peer.next_index - peer.match_index - 1,
            place_in_rotation: (position + peers.len() - self.first_position) % peers.len(),
        })
    }
}
