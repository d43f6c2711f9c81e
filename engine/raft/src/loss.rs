//! A voter whose disk lost entries that it had acknowledged: how it learns of that, and for whom it does not vote then.
//!
//! ```text
//!   leader: node 3 holds 1..10, committed is 9          node 3: its log ends with 7 since it was restarted
//!     AppendEntries behind 10    ---------------------->  refuses             a late answer looks the same: doubt
//!     Heartbeat, leader_commit 9 ---------------------->  9 > 7: no vote for a log below entry 9; durable, then it answers
//!     AppendEntries behind 10    ---------------------->  refuses             match_index = 0: it is fed from where logs meet
//! ```
//!
//! Relations: the `leader_commit` of a heartbeat is never above what this member acknowledged to this leader in this term,
//! and within a term a log loses nothing that its leader acknowledged. So whoever lacks an entry at or below it, or holds
//! another one there, has lost it: a disk that called flushed what was not, at a loss of power. A log that is not below
//! (term of that leader, `leader_commit`) holds all of it: by log matching if its last entry is of that term (Raft 5.3), by
//! leader completeness if it is of a later one (Raft 5.4). This is how "Protocol-Aware Recovery for Consensus-Based Storage"
//! (FAST '18) keeps what a damaged replica promised. The leader tells before it lets `match_index` fall, and tells
//! everything that it committed by these promises: after that nobody knows of them but this member. And since the link to a
//! member broke it commits nothing more by what that had acknowledged before, until the member says so again.
//!
//! What stays uncovered: a leader that is gone before its first heartbeat arrives (a restarted voter waits for one for
//! `election_ticks_min`); entries that were acknowledged to earlier leaders only; a vote that was lost with the same flush.
//!
//! Deliberately absent: the record that keeps the entry over a restart. It is the host's.

use crate::{
    core::RaftCore,
    ids::{EntryId, Index},
    ready::Loss,
    role::{Follower, RoleState},
};

impl RaftCore {
    /// This replica does not hold the leader's entry `lacking`. Whether that is news of a loss: then nothing is answered
    /// before [`Ready::votes_from`](crate::Ready::votes_from) is durable.
    pub(crate) fn finds_loss(&mut self, lacking: Index) -> bool {
        let RoleState::Follower(Follower { acknowledged, .. }) = self.role else { return false };
        let votes_from = EntryId { term: self.hard_state.current_term, index: acknowledged };
        if lacking > acknowledged || votes_from <= self.votes_from {
            return false;
        }
        let loss = Loss { node: self.config.id, first: lacking, last: acknowledged };
        self.votes_from = votes_from;
        self.outbox.votes_from = Some(votes_from);
        self.outbox.losses.push(loss);
        self.lost = Some(loss);
        true
    }

    /// What this node lost last, since it was started; it may have got that again.
    #[must_use]
    pub fn lost(&self) -> Option<Loss> {
        self.lost
    }
}
