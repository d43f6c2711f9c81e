//! Acts on the verdicts on who should lead: ranks the successors of lost leaders, and makes this shard's leaders leave.

use std::collections::BTreeMap;

use ringraft_raft::{GroupId, Index, NodeId, RaftCore, Reluctance};

use super::port::ShardPort;
use crate::group::Group;
use crate::group::leadership::LeaderChange;
use crate::verdict::{Cause, Counts, Verdict};

/// A leader steps down after it has been blocked for this many report intervals (seconds).
const BLOCKED_REPORTS: u32 = 3;

/// Tells the replicas which nodes campaign last when a leader is lost.
///
/// Each node judges itself and its peers by the same conditions, so all arrive at the same order within a second
/// (`raft/src/succession.rs`). If they differ, an election only takes a moment longer.
pub(super) fn order_successors(shard: &mut ShardPort<'_>) {
    let peers = &shard.io.peers;
    let nodes = peers.nodes().chain([shard.settings.node]);
    let mut reluctant: Vec<(NodeId, Reluctance)> =
        nodes.map(|node| (node, peers.table.verdict(node).reluctance)).collect();
    reluctant.retain(|(_, reluctance)| *reluctance != Reluctance::None);

    // Look before taking a replica, because that wakes it if it is quiesced.
    for id in shard.groups.ids() {
        let is_outdated = shard.groups.get(id).is_some_and(|group| group.core().reluctant() != reluctant);
        if is_outdated && let Some(group) = shard.groups.get_mut(id) {
            group.set_reluctant(&reluctant);
        }
    }
}

/// Makes all leaders of this shard leave, as far as they can.
pub(super) fn give_up_all(cause: Cause, shard: &mut ShardPort<'_>) {
    let led = shard.groups.iter().filter(|group| group.is_leader()).map(Group::id).collect();
    give_up(led, cause, shard);
}

fn give_up(groups: Vec<GroupId>, cause: Cause, shard: &mut ShardPort<'_>) {
    for id in groups {
        if let Some(group) = shard.groups.get_mut(id) {
            group.change_leader(LeaderChange::GiveUp(cause), shard.io);
        }
    }
}

/// For each [blocked](is_blocked) leader, by group and commit index: the consecutive report intervals in which it was.
#[derive(Debug, Default)]
pub(super) struct BlockedLeaders(BTreeMap<(GroupId, Index), u32>);

impl BlockedLeaders {
    /// Once a second: makes the leaders step down that have been blocked at one commit index for seconds.
    pub(super) fn depose(&mut self, shard: &mut ShardPort<'_>) {
        let before = std::mem::take(&mut self.0);
        for group in shard.groups.iter().filter(|group| group.is_leader() && is_blocked(group.core(), shard)) {
            let position = (group.id(), group.core().commit_index());
            self.0.insert(position, before.get(&position).unwrap_or(&0) + 1);
        }

        let late = self.0.extract_if(.., |_, reports| *reports >= BLOCKED_REPORTS);
        give_up(late.map(|((group, _), _)| group).collect(), Cause::Blocked, shard);
    }
}

/// Whether a leader is *blocked*: it could commit only with voters that it cannot reach, because other voters are full,
/// stalled or without their log.
///
/// Those still answer heartbeats, so Raft keeps the leader, although a successor might reach a majority that works.
/// A voter that merely lags does not count as blocking: each new leader would restart its snapshot transfer.
fn is_blocked(core: &RaftCore, shard: &ShardPort<'_>) -> bool {
    let (peers, me, members) = (&shard.io.peers, shard.settings.node, core.membership());
    let is_reached = |node| node == me || peers.is_reached(node);

    // What a voter has said before it was lost from sight may be long over.
    let can_append = |node| match node == me {
        true => !shard.io.storage.wal.waits_for_space(),
        false => peers.table.health(node).is_none() || Verdict::of(peers.table.reported(node)).counts >= Counts::ForNow,
    };
    let helps = |node| can_append(node) && is_reached(node);

    core.commit_index() < core.last().index
        && !members.has_quorum(helps)
        && members.has_quorum(can_append)
        && members.voters().iter().any(|node| *node != me && helps(*node))
}
