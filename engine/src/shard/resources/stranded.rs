//! Gets a stranded replica a leader that it can reach, so that its shard's log can shrink.
//!
//! A replica is *stranded* if the log is short of space, the replica's uncommitted entries hold the oldest segment and
//! cannot move, and it reaches no leader. Only a leader can commit or replace those entries. If the group goes on behind
//! a broken link, no election brings another leader, and the other groups of the shard fill the log.
//!
//! ```text
//!   stranded replica ── "I reach only these nodes" ──> a follower ── the same message ──> the leader
//!                                                           ^────────────── hands over ───────┘
//! ```
//! Invariant: the message never moves a leader that the replica reaches. So a replica that stays full for another reason
//! does not pass the group from node to node.

use ringraft_net::wire::Stranded;
use ringraft_raft::{GroupId, NodeId};

use crate::group::leadership::LeaderChange;
use crate::shard::port::ShardPort;
use crate::shard::rules;
use crate::verdict::Cause;

/// Asks the peers for a leader of `group`, unless its replica here reaches one. The caller has found that the replica's
/// entries are in the way.
pub(super) fn ask_for_leader(group: GroupId, shard: &mut ShardPort<'_>) {
    let peers = &mut shard.io.peers;
    let is_reached = |node: &NodeId| peers.is_connected(*node) && peers.table.health(*node).is_some();
    let reached_peers: Vec<NodeId> = peers.nodes().filter(is_reached).collect();
    let reached: Vec<u64> = reached_peers.iter().chain([&shard.settings.node]).map(|node| node.0).collect();
    let leader = shard.groups.get(group).and_then(|replica| replica.core().leader());
    if !rules::is_stranded(leader, &reached) {
        return;
    }
    let stranded = Stranded { group: group.0, reached };
    for node in reached_peers {
        peers.send_frame(node, |out| stranded.append_frame(out));
    }
}

/// Handles the message of a stranded replica. A follower with space to lead passes it on to a leader that the replica does
/// not reach, and that leader hands over to the follower.
pub(in crate::shard) fn on_stranded(from: NodeId, stranded: &Stranded, shard: &mut ShardPort<'_>) {
    let group = GroupId(stranded.group);
    let leader = shard.groups.get(group).and_then(|replica| replica.core().leader());
    let Some(leader) = leader.filter(|leader| !stranded.reached.contains(&leader.0)) else { return };
    let Some(replica) = shard.groups.get_mut(group) else { return };
    if leader == shard.settings.node {
        replica.change_leader(LeaderChange::HandTo(from, Cause::Stranded), shard.io);
        if replica.core().transfer_target() == Some(from) {
            let text = format!(
                "this node hands group {} to node {}, which ends any pin. A replica needs a leader to free its log, and \
                 reaches that node but not this one: repair the broken link",
                group.0, from.0
            );
            shard.io.warnings.state("stranded_replica", text);
        }
    } else if stranded.reached.contains(&shard.settings.node.0) && replica.has_space_to_take_over(shard.io) {
        replica.expect_rescue(from);
        shard.io.peers.send_frame(leader, |out| stranded.append_frame(out));
    }
}
