//! The counts of one replica, for metrics and status.
//!
//! Invariant: each event is counted for the replica and for the shard. So the sums of the shard never decrease when a
//! replica is dropped.

use ringraft_raft::{GroupId, Index, RaftCore, Role, Term};

use crate::metrics::record::{Recorder, Rejection, ReplicaState, Tally, Transition};

/// The counts of a replica, and the last events that were counted.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReplicaStats {
    pub(super) tally: Tally,
    pub(super) commit_index: Index,
    /// The last term whose leader was known.
    leader_term: Term,
    /// When that leader became known. It is 0 if the host has no clock.
    pub(super) leader_since_us: u64,
    /// The last term in which this replica stood for election.
    election_term: Term,
    /// The role after the last change.
    role: ReplicaState,
    /// The time of that change, or 0.
    changed_us: u64,
}

impl ReplicaStats {
    fn count(&mut self, metrics: &mut Recorder, count: impl Fn(&mut Tally)) {
        count(&mut self.tally);
        count(&mut metrics.tally);
    }

    /// Counts a request that the shard has rejected, and has already counted for itself.
    pub(crate) fn count_rejected(&mut self, reason: Rejection) {
        self.tally.reject(reason);
    }

    /// Counts the committed entries up to `commit_index`. Entries that commit before the replica serves are left out,
    /// because a long history may commit at once then.
    pub(super) fn count_commits(&mut self, commit_index: Index, is_serving: bool, metrics: &mut Recorder) {
        let commits = commit_index.saturating_sub(self.commit_index);
        self.commit_index = commit_index;
        if is_serving {
            self.count(metrics, |tally| tally.commits += commits);
        }
    }

    /// Whether the leader has changed since this time of the host's clock. A group's first election does not count.
    pub(crate) fn leader_changed_since(&self, since_us: u64) -> bool {
        self.leader_term > 1 && self.leader_since_us >= since_us
    }

    /// Counts a change of the role, the leader or the term.
    pub(super) fn count_role(&mut self, group: GroupId, core: &RaftCore, metrics: &mut Recorder, now_us: u64) {
        let (leader, term) = (core.leader(), core.term());
        // The only voter of a group leads without ever being seen as a candidate.
        if matches!(core.role(), Role::Candidate | Role::Leader) && term > self.election_term {
            self.election_term = term;
            self.count(metrics, |tally| tally.elections += 1);
            // A handover skips the pre-vote.
            metrics.unplanned_elections += u64::from(self.role == ReplicaState::PreCandidate);
        }
        if leader.is_some() && term > self.leader_term {
            (self.leader_term, self.leader_since_us) = (term, now_us);
            self.count(metrics, |tally| tally.leader_changes += 1);
        }
        let transition = Transition {
            group: group.0,
            term,
            state: reported_role(core),
            before: self.role,
            leader: leader.map_or(0, |node| node.0),
            since_us: self.changed_us,
            at_us: now_us,
        };
        (self.role, self.changed_us) = (transition.state, now_us);
        metrics.changed(transition);
    }
}

/// The role as metrics report it. They distinguish learners from other followers.
pub(super) fn reported_role(core: &RaftCore) -> ReplicaState {
    let (members, me) = (core.membership(), core.config().id);
    match core.role() {
        Role::Leader => ReplicaState::Leader,
        Role::Candidate => ReplicaState::Candidate,
        Role::PreCandidate => ReplicaState::PreCandidate,
        Role::Follower if members.contains(me) && !members.is_voter(me) => ReplicaState::Learner,
        Role::Follower => ReplicaState::Follower,
    }
}
