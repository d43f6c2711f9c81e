//! What changed in the groups of a shard, for the log of the node.
//!
//! Once a second each replica is compared with what was told of it, a part of them with every tick. What is over by then is
//! seen by the term alone.
//! Invariants: at most `TOLD_MAX` changes are told in a second, and the others are counted; nothing here decides anything.

use ringraft_raft::{Index, Membership, NodeId, Term};
use ringraft_wal::Disk;

use super::Shard;
use crate::group::Group;
use crate::ports::io::Io;

/// Changes that are told of in a second.
const REPORTED_MAX: usize = 16;
/// A member lags, or has caught up, when it was seen so many times in a row.
const LOOKS: u8 = 3;

/// A change in a group, as its replica on this node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupChange {
    /// It has another leader, or the same one again.
    Led {
        /// The group.
        group: u32,
        /// The term.
        term: Term,
        /// Who leads.
        leader: u64,
    },
    /// It hears no leader any more.
    Leaderless {
        /// The group.
        group: u32,
        /// The term.
        term: Term,
    },
    /// Its members are others, or have other rights.
    Members {
        /// The group.
        group: u32,
        /// Who votes.
        voters: Vec<u64>,
        /// Who has the data without a vote.
        learners: Vec<u64>,
    },
    /// This node leads, and a member has for some seconds not answered, or lacked much of the log.
    Lags {
        /// The group.
        group: u32,
        /// The member.
        node: u64,
    },
    /// That is over.
    CaughtUp {
        /// The group.
        group: u32,
        /// The member.
        node: u64,
    },
    /// Its replica here has a newer snapshot.
    Snapshot {
        /// The group.
        group: u32,
        /// The last entry it covers.
        index: Index,
    },
    /// So many more changes in this second.
    More(usize),
}

/// What was told of a replica.
#[derive(Clone, Debug)]
struct ReportedState {
    led: Option<(Term, NodeId)>,
    members: Membership,
    snapshot_index: Index,
    /// Other members that lag.
    behind: Vec<NodeId>,
    /// So many looks in a row found others.
    looks: u8,
}

/// What was told, by the place of the group.
#[derive(Debug, Default)]
pub(super) struct Changes {
    reported: Vec<Option<ReportedState>>,
    /// In this second.
    reported_now: usize,
    left_out: usize,
}

impl<D: Disk> Shard<D> {
    /// A tick is over: what changed in some of the groups. Each is looked at once a second.
    pub(crate) fn changes(&mut self) -> Vec<GroupChange> {
        let (ticks, period) = (self.ticks as usize, self.settings.report_ticks.max(1) as usize);
        let Changes { reported, reported_now, left_out } = &mut self.changes;
        let mut changes = Vec::new();
        reported.resize(self.groups.ids().count(), None);
        for (group, reported) in self.groups.ids().zip(reported).skip(ticks % period).step_by(period) {
            match self.groups.get(group) {
                Some(replica) => look(replica, reported, &mut changes, &self.io),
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

fn look<D: Disk>(replica: &Group, reported: &mut Option<ReportedState>, changes: &mut Vec<GroupChange>, io: &Io<D>) {
    let (group, term) = (replica.id().0, replica.core().term());
    let (members, snapshot_index) =
        (replica.core().memberships().at(replica.core().commit_index()), io.storage.snapshot_index(replica.id()));
    let reported = reported.get_or_insert_with(|| {
        let (members, behind) = (members.clone(), Vec::new());
        ReportedState { led: None, members, snapshot_index, behind, looks: 0 }
    });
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
        (reported.behind, reported.looks) = (Vec::new(), 0);
        return;
    }
    let behind = replica.members.lagging(replica.core());
    reported.looks = if behind == reported.behind { 0 } else { reported.looks + 1 };
    if reported.looks == LOOKS {
        let new = behind.iter().filter(|node| !reported.behind.contains(node));
        changes.extend(new.map(|node| GroupChange::Lags { group, node: node.0 }));
        // One that was removed has not caught up.
        let over = reported.behind.iter().filter(|node| !behind.contains(node) && members.contains(**node));
        changes.extend(over.map(|node| GroupChange::CaughtUp { group, node: node.0 }));
        (reported.behind, reported.looks) = (behind, 0);
    }
}
