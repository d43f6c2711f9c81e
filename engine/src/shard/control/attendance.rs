//! Finds out which nodes work. Shard 0 of every node does that once a second, for `topology/absences.rs`.
//!
//! Say that only the link between the nodes 1 and 3 is broken. If node 1 went by its own link, it would move the groups off
//! node 3 whenever it leads group 0, and every other leader would move them back. So the word of any group's leader
//! counts too.
//!
//! Invariant: no time passes for an absence while this node knows no leader of group 0. It may be the one that is cut off.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::condition::Reason;
use ringraft_net::wire::HealthReport;
use ringraft_raft::NodeId;

use super::gossip::Gossip;
use crate::shard::board::KnownGroups;
use crate::shard::port::ShardPort;
use crate::topology::{Absences, CONTROL_GROUP, LiveNode, Observation};
use crate::verdict::Verdict;

/// Adds the last report interval to the records of all members.
pub(super) fn observe(absences: &mut Absences, known: &KnownGroups, gossip: &Gossip, shard: &ShardPort<'_>) {
    let settings = shard.settings;
    if shard.groups.get(CONTROL_GROUP).is_none_or(|replica| replica.core().leader().is_none()) {
        return;
    }

    let vouched_for = vouched_for(known);
    let working = working(gossip, shard);
    let mut seen = BTreeMap::new();
    for node in settings.topology.nodes().iter().map(|record| record.id) {
        let is_working = working.iter().any(|live| live.node == node);
        let serves_here = is_working && verdict(node, gossip, shard).may_serve;

        // The leaders of one shard do not know that the disk of another one hangs.
        let condition = gossip.condition(node).unwrap_or_default();
        let serves = serves_here || (Verdict::of(condition).may_serve && vouched_for.contains(&node));

        // The health is that of shard 0. The condition also tells if the log of another shard is full.
        let is_full = |health: &HealthReport| health.free_memory_bytes <= 0 || health.free_space_bytes <= 0;
        let takes_replicas = is_working && !condition.has(Reason::Full) && !health(node, shard).is_some_and(is_full);
        seen.insert(node, Observation { serves, takes_replicas });
    }

    let elapsed_ms = (settings.reports(1) * settings.consensus.tick_us).div_ceil(1_000);
    absences.observe(&seen, elapsed_ms, settings.live.rebuild_after_ms);
}

/// The nodes on which a move can rely. One whose disk hangs still reports, but is of no more use than a dead one.
pub(super) fn working(gossip: &Gossip, shard: &ShardPort<'_>) -> Vec<LiveNode> {
    let mut nodes = gossip.alive(shard.ticks, shard.settings);
    nodes.retain(|live| verdict(live.node, gossip, shard).may_get_groups);
    nodes
}

/// The last health report of a node's shard 0.
pub(super) fn health<'a>(node: NodeId, shard: &'a ShardPort<'_>) -> Option<&'a HealthReport> {
    if node == shard.settings.node { Some(shard.io.capacity.health()) } else { shard.io.peers.table.last_health(node) }
}

/// The verdict on a whole node: on what it says of any of its shards, and what this shard sees of it.
fn verdict(node: NodeId, gossip: &Gossip, shard: &ShardPort<'_>) -> Verdict {
    Verdict::of(shard.io.peers.table.condition(node) | gossip.condition(node).unwrap_or_default())
}

/// The followers that keep up with the leader of some group. A leader does not vouch for itself, because its report
/// outlives it.
fn vouched_for(known: &KnownGroups) -> BTreeSet<NodeId> {
    let mut nodes = BTreeSet::new();
    for led in known.values() {
        let members = led.view.members.members().into_iter();
        nodes.extend(members.filter(|node| *node != led.leader && !led.behind.contains(node)));
    }
    nodes
}
