//! Read-only reports on a replica: for operators, for metrics, for other nodes and for the simulator's checkers.

use ringraft_net::condition::Condition;
use ringraft_net::status_report::{FollowerReport, GroupRequestCounts, ReplicaReport, TargetReport};
use ringraft_raft::{EntryId, GroupId, Index, NodeId, ProgressState, RaftCore, Role};

use super::apply::AppliedState;
use super::leader_moves::Move;
use super::membership::driver::MembershipDriver;
use super::stats::{ReplicaStats, reported_role};
use crate::metrics::group_requests::RequestCounts;
use crate::metrics::sample::{FollowerSample, GroupSample, GroupSums};
use crate::ports::peers::Peers;
use crate::ports::views::{GroupView, MembershipView};

/// A read-only view of a replica, from which the reports are built.
pub(crate) struct Inspector<'a> {
    pub(super) id: GroupId,
    pub(super) core: &'a RaftCore,
    pub(super) state: &'a AppliedState,
    pub(super) members: &'a MembershipDriver,
    pub(super) stats: &'a ReplicaStats,
    pub(super) durable_index: Index,
    pub(super) snapshot_state: u64,
    pub(super) waiting: usize,
    pub(super) peers: &'a Peers,
    pub(super) condition: Condition,
    pub(super) leader_move: Option<Move>,
}

impl Inspector<'_> {
    /// The report for operators. `snapshot_index` is the newest snapshot's index.
    pub(crate) fn status(&self, snapshot_index: Index, [reads, writes]: RequestCounts) -> ReplicaReport {
        let leader = self.core.role() == Role::Leader;
        let progress = self.core.progress().filter(|_| leader);
        let me = self.core.config().id;
        let followers = progress
            .filter(|(node, ..)| *node != me)
            .map(|(node, match_index, next_index, _)| FollowerReport { node: node.0, match_index, next_index })
            .collect();
        let membership = self.core.membership();
        let target = self
            .members
            .target()
            .map(|target| TargetReport { voters: numbers(target.voters()), learners: numbers(target.learners()) });
        ReplicaReport {
            group: self.id.0,
            role: String::from(match self.core.role() {
                Role::Follower => "follower",
                Role::PreCandidate => "pre_candidate",
                Role::Candidate => "candidate",
                Role::Leader => "leader",
            }),
            term: self.core.term(),
            leader: self.core.leader().map(|node| node.0),
            leader_since_us: self.core.leader().map(|_| self.stats.leader_since_us),
            serving: self.state.is_serving(),
            commit_index: self.core.commit_index(),
            last_applied: self.state.machine.last_applied(),
            first_index: self.core.first_index(),
            last_index: self.core.last().index,
            durable_index: self.durable_index,
            snapshot_index,
            keys: self.state.machine.key_count() as u64,
            sessions: self.state.machine.session_count() as u64,
            state_hash: format!("{:016x}", self.state.machine.digest().hash),
            waiting: self.waiting as u64,
            elections: self.stats.tally.elections,
            voters: numbers(membership.voters()),
            outgoing: numbers(membership.outgoing()),
            learners: numbers(membership.learners()),
            membership_index: self.core.memberships().last_index(),
            target,
            change: self.members.stage_name().to_owned(),
            followers,
            data_bytes: self.state.machine.data_bytes(),
            snapshot_bytes: self.state.machine.snapshot_bytes(),
            condition: self.condition,
            behind: if leader { numbers(&self.members.lagging(self.id, self.core, self.peers)) } else { Vec::new() },
            leader_move: self.leader_move.map(Move::report),
            requests: Some(GroupRequestCounts { reads, writes }),
        }
    }

    /// The report on the members, for other nodes.
    pub(crate) fn membership(&self) -> MembershipView {
        let commit_index = self.core.commit_index();
        MembershipView {
            group: self.id.0,
            leads: self.core.role() == Role::Leader,
            term: self.core.term(),
            members: self.core.membership().clone(),
            index: self.core.memberships().last_index(),
            committed: EntryId { term: self.core.term_at(commit_index).unwrap_or(0), index: commit_index },
        }
    }

    /// The report for checkers. It also says what is durable.
    pub(crate) fn view(&self) -> GroupView {
        GroupView {
            group: self.id.0,
            role: self.core.role(),
            leader: self.core.leader(),
            hard_state: self.core.hard_state(),
            durable_hard_state: self.core.durable_hard_state(),
            commit_index: self.core.commit_index(),
            last_applied: self.state.machine.last_applied(),
            base: self.core.base(),
            last: self.core.last(),
            durable_index: self.durable_index,
            state_hash: self.state.machine.digest().hash,
            waiting: self.waiting,
            answers_stale_reads: self.state.answers_stale_reads(),
            serving: self.state.is_serving(),
        }
    }

    /// The report for metrics.
    pub(crate) fn sample(&self, snapshot_index: Index, requests: RequestCounts) -> GroupSample {
        GroupSample {
            status: self.status(snapshot_index, requests),
            state: reported_role(self.core),
            snapshot_state: self.snapshot_state,
            requests,
            tally: self.stats.tally,
            followers: self.follower_samples().collect(),
        }
    }

    /// Adds the replica to the sums of its shard.
    pub(crate) fn count_in(&self, sums: &mut GroupSums) {
        sums.states[reported_role(self.core) as usize] += 1;
        sums.without_leader += u64::from(self.core.leader().is_none());
        sums.not_serving += u64::from(!self.state.is_serving());
        sums.waiting += self.waiting as u64;
        sums.keys += self.state.machine.key_count() as u64;
        sums.sessions += self.state.machine.session_count() as u64;
        let apply_lag = self.core.commit_index().saturating_sub(self.state.machine.last_applied());
        sums.apply_lag_max = sums.apply_lag_max.max(apply_lag);
        let lag = self.follower_samples().map(|follower| follower.lag).max();
        sums.follower_lag_max = sums.follower_lag_max.max(lag.unwrap_or(0));
    }

    /// The other members, as this leader sees them.
    fn follower_samples(&self) -> impl Iterator<Item = FollowerSample> {
        let (last_index, me, leads) = (self.core.last().index, self.core.config().id, self.core.role() == Role::Leader);
        let others = self.core.progress().filter(move |(node, ..)| leads && *node != me);
        others.map(move |(node, match_index, _, state)| FollowerSample {
            node: node.0,
            lag: last_index.saturating_sub(match_index),
            state: match state {
                ProgressState::Probe => 0,
                ProgressState::Replicate => 1,
                ProgressState::Snapshot => 2,
            },
        })
    }
}

fn numbers(nodes: &[NodeId]) -> Vec<u64> {
    nodes.iter().map(|node| node.0).collect()
}
