//! How a voter learns that its disk lost acknowledged entries, and how that restricts its votes.
//!
//! ```text
//!   leader: node 3 holds 1..10, committed is 9          node 3: its log ends with 7 since it was restarted
//!     AppendEntries after 10     ---------------------->  refuses             a late answer looks the same: a suspected loss
//!     Heartbeat, leader_commit 9 ---------------------->  9 > 7: no vote for a log below entry 9; durable, then it answers
//!     AppendEntries after 10     ---------------------->  refuses             match_index = 0: resend the entries
//! ```
//!
//! The first refusal proves nothing, because it may be older than the acknowledgement. The second one follows a
//! heartbeat that the member has answered, so it is new.
//!
//! **How the member knows.** The `leader_commit` of a heartbeat is never above what this member acknowledged to this
//! leader in this term, and within a term acknowledged entries are never truncated. So a member that lacks an entry at
//! or below that index, or holds a different one, has lost it: its disk reported a flush that did not survive a power
//! failure.
//!
//! **Whom it still votes for.** A log at least as up to date as (that leader's term, `leader_commit`) holds all these
//! entries: by log matching if its last entry is of that term (Raft 5.3), by leader completeness if it is of a later
//! one (Raft 5.4). "Protocol-Aware Recovery for Consensus-Based Storage" (FAST '18) keeps a damaged replica's promises
//! in the same way.
//!
//! **Why the heartbeat comes first.** By lowering `match_index`, the leader forgets which commits rest on this member.
//! So the member must have learned that before. Once the link to a member breaks, its earlier acknowledgements count
//! for no new commit until it repeats them.
//!
//! Not covered: a leader that is gone before its first heartbeat arrives (a restarted voter waits for one for
//! `election_ticks_min`); entries that were acknowledged to earlier leaders only; a vote that was lost with the same
//! flush. The host covers these, if any peer remembers how far the log went: see [`RaftCore::keep_forgotten_promises`].
//!
//! Deliberately absent: the record that preserves the vote restriction across a restart. The host writes it.

use crate::{
    core::RaftCore,
    ids::{EntryId, Index, NodeId},
    message::HardState,
    ready::Loss,
    role::{Follower, RoleState},
};

impl RaftCore {
    /// Records a loss and restricts this replica's votes, if a heartbeat has shown that it once acknowledged the
    /// leader's entry `lacking`, which it does not hold. Returns whether it has recorded a new loss. If so, the caller
    /// sends no response, and the host holds back all later ones until
    /// [`Ready::votes_from`](crate::Ready::votes_from) is durable.
    pub(crate) fn record_new_loss(&mut self, lacking: Index) -> bool {
        let RoleState::Follower(Follower { acknowledged, .. }) = self.role else { return false };
        let votes_from = EntryId { term: self.hard_state.current_term, index: acknowledged };

        // The same restriction is recorded only once. Afterwards the replica must answer again, or the leader would never resend.
        let was_acknowledged = lacking <= acknowledged;
        let is_recorded = votes_from <= self.votes_from;
        if !was_acknowledged || is_recorded {
            return false;
        }

        self.votes_from = votes_from;
        self.outbox.votes_from = Some(votes_from);

        let loss = Loss { node: self.config.id, first: lacking, last: acknowledged };
        self.outbox.losses.push(loss);
        self.lost = Some(loss);
        true
    }

    /// Takes over the bounds of what this replica may have promised in a log that is gone: it acts on `stored`, unless
    /// it knows a later term or has voted in that one, and votes for no log that ends before `floor`. The next `Ready`
    /// has what must be persisted.
    pub fn keep_forgotten_promises(&mut self, stored: Option<HardState>, floor: EntryId) {
        self.step_down();
        if let Some(stored) = stored.filter(|stored| stored.current_term >= self.hard_state.current_term) {
            self.become_follower(stored.current_term, None);
            self.hard_state.voted_for = self.hard_state.voted_for.or(stored.voted_for);
        }

        if floor > self.votes_from {
            self.votes_from = floor;
            self.outbox.votes_from = Some(floor);
        }
        self.check();
    }

    /// `peer` has discarded its log, and keeps its promises by other means. Its acknowledgements no longer count.
    pub fn forget_log_of(&mut self, peer: NodeId) {
        if let RoleState::Leader(leader) = &mut self.role
            && let Some(progress) = leader.peers.iter_mut().find(|progress| progress.id == peer)
        {
            progress.forget_log(self.log.last().index + 1, self.now);
        }
        self.check();
    }

    /// This node's latest loss since it started. It may have received the entries again.
    #[must_use]
    pub fn lost(&self) -> Option<Loss> {
        self.lost
    }
}
