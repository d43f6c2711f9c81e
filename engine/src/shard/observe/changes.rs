//! Detects changes in a shard's groups, for the node's log.
//!
//! Once a second, each replica is compared with its last reported state. The work is spread over the ticks. A change
//! that is reverted between two checks shows only in the term.
//! Invariants: at most `REPORTED_MAX` changes are reported per second, and the rest are counted. This code does not affect
//! behaviour.

use ringraft_raft::{Index, Membership, NodeId, Term};

use crate::group::Group;
use crate::group::leader_moves::Move;
use crate::ports::io::Io;
use crate::shard::port::ShardPort;

/// Limit on changes reported per second.
const REPORTED_MAX: usize = 16;
/// Consecutive checks needed before a member is reported as lagging or caught up.
const CHECKS: u8 = 3;

/// A change in a group, as its replica on this node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupChange {
    /// The group has a new leader, or the same one again.
    Led {
        /// The group.
        group: u32,
        /// The term.
        term: Term,
        /// The leader's node.
        leader: u64,
    },
    /// A leader has left, and this replica was that leader or is its successor.
    Moved {
        /// The group.
        group: u32,
        /// The node that has led.
        from: u64,
        /// The code of the cause.
        why: &'static str,
    },
    /// The replica no longer knows a leader.
    Leaderless {
        /// The group.
        group: u32,
        /// The term.
        term: Term,
    },
    /// The members or their roles have changed.
    Members {
        /// The group.
        group: u32,
        /// The voting members.
        voters: Vec<u64>,
        /// The members without a vote.
        learners: Vec<u64>,
    },
    /// This node leads, and a member has been unresponsive or far behind for some seconds.
    Lags {
        /// The group.
        group: u32,
        /// The member.
        node: u64,
    },
    /// A lagging member has caught up.
    CaughtUp {
        /// The group.
        group: u32,
        /// The member.
        node: u64,
    },
    /// The group's replica on this node has a newer snapshot.
    Snapshot {
        /// The group.
        group: u32,
        /// The last entry it covers.
        index: Index,
    },
    /// The number of further changes in this second that were not reported.
    More(usize),
}

/// The last reported state of a replica.
#[derive(Clone, Debug)]
struct ReportedState {
    led: Option<(Term, NodeId)>,
    moved: Option<Move>,
    members: Membership,
    snapshot_index: Index,
    /// Other members that lag.
    behind: Vec<NodeId>,
    /// Consecutive checks in which the lagging members differed from `behind`.
    checks: u8,
}

/// The last reported states, indexed by the group's position in the shard.
#[derive(Debug, Default)]
pub(in crate::shard) struct Changes {
    reported: Vec<Option<ReportedState>>,
    /// Changes reported in the current second.
    reported_now: usize,
    left_out: usize,
}

impl Changes {
    /// Checks this tick's share of the groups, and returns their changes. Each group is checked once a second.
    pub(in crate::shard) fn take(&mut self, shard: &ShardPort<'_>) -> Vec<GroupChange> {
        let (ticks, period) = (shard.ticks as usize, shard.settings.report_ticks.max(1) as usize);
        let Self { reported, reported_now, left_out } = self;
        let mut changes = Vec::new();
        reported.resize(shard.groups.ids().count(), None);
        for (group, reported) in shard.groups.ids().zip(reported).skip(ticks % period).step_by(period) {
            match shard.groups.get(group) {
                Some(replica) => observe(replica, reported, &mut changes, shard.io),
                None => *reported = None,
            }
        }
        *left_out += changes.len().saturating_sub(REPORTED_MAX - *reported_now);
        changes.truncate(REPORTED_MAX - *reported_now);
        *reported_now += changes.len();
        if (ticks + 1).is_multiple_of(period) {
            changes.extend((*left_out > 0).then_some(GroupChange::More(*left_out)));
            (*reported_now, *left_out) = (0, 0);
        }
        changes
    }
}

fn observe(replica: &Group, reported: &mut Option<ReportedState>, changes: &mut Vec<GroupChange>, io: &Io) {
    let (group, term) = (replica.id().0, replica.core().term());
    let (members, snapshot_index) =
        (replica.core().memberships().at(replica.core().commit_index()), io.storage.snapshot_index(replica.id()));
    let reported = reported.get_or_insert_with(|| {
        let (members, behind) = (members.clone(), Vec::new());
        ReportedState { led: None, moved: None, members, snapshot_index, behind, checks: 0 }
    });
    if let Some(moved) = replica.leader_moves.latest.filter(|moved| reported.moved != Some(*moved)) {
        changes.push(GroupChange::Moved { group, from: moved.from.0, why: moved.cause.code() });
        reported.moved = Some(moved);
    }
    let led = replica.core().leader().map(|leader| (term, leader));
    if led != reported.led {
        changes.push(match led {
            Some((term, leader)) => GroupChange::Led { group, term, leader: leader.0 },
            None => GroupChange::Leaderless { group, term },
        });
        reported.led = led;
    }
    if *members != reported.members && !members.is_joint() {
        let [voters, learners] =
            [members.voters(), members.learners()].map(|nodes| nodes.iter().map(|node| node.0).collect());
        changes.push(GroupChange::Members { group, voters, learners });
        reported.members = members.clone();
    }
    if snapshot_index > reported.snapshot_index {
        changes.push(GroupChange::Snapshot { group, index: snapshot_index });
        reported.snapshot_index = snapshot_index;
    }
    if !replica.is_leader() {
        (reported.behind, reported.checks) = (Vec::new(), 0);
        return;
    }
    let behind = replica.lagging(&io.peers);
    reported.checks = if behind == reported.behind { 0 } else { reported.checks + 1 };
    if reported.checks == CHECKS {
        let new = behind.iter().filter(|node| !reported.behind.contains(node));
        changes.extend(new.map(|node| GroupChange::Lags { group, node: node.0 }));
        // Do not report a removed member as caught up.
        let over = reported.behind.iter().filter(|node| !behind.contains(node) && members.contains(**node));
        changes.extend(over.map(|node| GroupChange::CaughtUp { group, node: node.0 }));
        (reported.behind, reported.checks) = (behind, 0);
    }
}
