//! Decides when a replica has caught up with its group, after a start or an election.
//!
//! # The problem
//!
//! A replica that restarts has an old state. If it served stale reads and watches from that state, clients would miss
//! writes that were committed long ago (openraft #1511). So it first applies the log up to a *target*: an index that
//! covers everything which was committed before the start. Only a leader knows such an index, and not every commit
//! index that a leader sends will do:
//!
//! - A heartbeat names no more than its receiver has acknowledged. Only an append or a read index names the leader's
//!   real commit index.
//! - A new leader's own commit index may be too low, until it points at an entry of that leader's term (thesis 6.4).
//!
//! A follower needs both: the real commit index, and a commit index that points at an entry of the leader's term in
//! the follower's own log. They may come in different messages, and the target is the higher one. The target of a
//! leader is the first entry of its term.
//!
//! # An example
//!
//! A follower restarts with the entries up to 100. Its leader has committed 500. All entries are of the leader's term.
//!
//! | message | its commit index | target | why |
//! |---|--:|--:|---|
//! | heartbeat | 100 | none | the real commit index is unknown |
//! | append of 101 to 200 | 500 | none | the follower lacks entry 500, so it cannot check its term |
//! | heartbeat | 200 | 500 | entry 200 is of the leader's term, and the append has named 500 |
//! | append of 201 to 300 | 520 | 500 | the target does not follow later commits |
//!
//! The follower serves once it has applied entry 500.
//!
//! # Invariants
//!
//! - Once a replica has caught up, `has_caught_up_once` stays true. An election gives it a new target all the same.
//! - A message of an earlier term changes nothing.

use ringraft_raft::{Index, RaftCore, Term};

use super::rules;

/// The first commit index that a leader has sent in an append or as a read index.
#[derive(Clone, Copy, Debug)]
struct FirstCommit {
    term: Term,
    index: Index,
}

/// How far a replica must apply to have caught up.
#[derive(Debug, Default)]
pub(super) struct CatchUp {
    /// Everything that was committed before this replica started, or last began to lead, is at or below this index.
    target: Option<Index>,
    /// The first real commit index of the latest leader that has sent one.
    first_commit: Option<FirstCommit>,
    /// The replica has reached a target since it started.
    has_caught_up_once: bool,
    /// It had done so before it found that its log is an older copy.
    had_caught_up: bool,
}

impl CatchUp {
    /// Whether the target is known, and `applied` has reached it.
    pub(super) fn is_reached(&self, applied: Index) -> bool {
        self.target.is_some_and(|target| applied >= target)
    }

    pub(super) fn has_caught_up_once(&self) -> bool {
        self.has_caught_up_once
    }

    /// Whether the state is recent enough for a stale read. That of an older copy is old, but it was committed.
    pub(super) fn allows_stale_reads(&self) -> bool {
        self.has_caught_up_once || self.had_caught_up
    }

    /// Begins again, because the log has turned out to be an older copy.
    pub(super) fn begin_again(&mut self) {
        *self = Self { had_caught_up: self.allows_stale_reads(), ..Self::default() };
    }

    /// Whether the replica has never caught up, and lacks the real commit index of the leader of `term`.
    pub(super) fn lacks_commit_index(&self, term: Term) -> bool {
        !self.has_caught_up_once && self.is_new_leader(term)
    }

    /// Whether neither the leader of `term` nor a later one has sent its real commit index.
    fn is_new_leader(&self, term: Term) -> bool {
        self.first_commit.is_none_or(|first| first.term < term)
    }

    /// Takes the real commit index of the leader of `term`: that of an append, or a read index.
    pub(super) fn on_real_commit(&mut self, term: Term, leader_commit: Index, core: &RaftCore) {
        if term >= core.term() && self.is_new_leader(term) {
            self.first_commit = Some(FirstCommit { term, index: leader_commit });

            // The former leader may have been cut off from its group, and its commit index may have been out of date.
            if !self.has_caught_up_once {
                self.target = None;
            }
        }

        self.on_any_commit(term, leader_commit, core);
    }

    /// Takes any commit index of the leader of `term`, also that of a heartbeat, and sets the target if it can.
    pub(super) fn on_any_commit(&mut self, term: Term, leader_commit: Index, core: &RaftCore) {
        if self.target.is_some() || term < core.term() {
            return;
        }

        // A new leader may not know yet all that its predecessors have committed.
        if !rules::covers_earlier_terms(leader_commit, term, core) {
            return;
        }

        // `leader_commit` alone is not enough, because a heartbeat's is no higher than this replica has acknowledged.
        if let Some(first) = self.first_commit
            && first.term == term
        {
            self.target = Some(first.index.max(leader_commit));
        }
    }

    /// Makes the first entry of this leader's term the target. All committed entries of earlier terms precede it.
    pub(super) fn on_elected(&mut self, first_index: Index) {
        self.target = Some(first_index);
    }

    /// Records that the replica has applied the log up to its target.
    pub(super) fn on_caught_up(&mut self) {
        self.has_caught_up_once = true;
    }
}
