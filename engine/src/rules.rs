//! The rules of a node as a whole. `planted.rs` breaks them for the simulator.

use std::ops::BitAnd;

use ringraft_net::condition::Reason;

/// The number of steps that a start may take to create missing logs: one for each shard, and one to end the creation. Only
/// a first start has any, also if it goes on after an interruption: `being_made` is its mark in the data directory.
/// Without the mark, a missing log is a lost log.
#[inline]
#[must_use]
pub fn creation_steps(being_made: bool, shards: u16) -> u16 {
    if being_made { shards + 1 } else { 0 }
}

/// The lost groups of a new shard: only the groups that were in a damaged log. The others may hold the last copies of
/// their entries.
pub(crate) fn lost_groups(groups: &[u32], is_damaged: impl Fn(u32) -> bool) -> Vec<u32> {
    groups.iter().copied().filter(|group| is_damaged(*group)).collect()
}

/// The replicas of a group of this size that one zone may hold, so that a majority is left without it.
pub(crate) fn replicas_per_zone(size: usize) -> usize {
    (size.saturating_sub(1) / 2).max(1)
}

/// The number of shards whose replicas are evened out, each by itself. A shard has one core on every node, so nodes with
/// equal loads may still have a core that holds a whole shard.
pub(crate) fn shards_to_balance(shards: u16) -> usize {
    shards.into()
}

/// Whether a replica should move for balance. Its node has `on_shard` more replicas than the taker on the group's shard,
/// and `in_all` more on all shards.
///
/// A lead of one only changes sides. So it justifies a move only if the next measure gains, and the last measure has a
/// direction: toward the lower id.
#[inline]
pub(crate) fn evens_out(on_shard: isize, in_all: isize, taker_has_lower_id: bool) -> bool {
    let evens_nodes = in_all >= 2 || (in_all == 1 && taker_has_lower_id);
    on_shard >= 2 || (on_shard == 1 && evens_nodes)
}

/// The nodes that may take a replica for balance. Balance is never worth a higher risk from zones.
#[inline]
pub(crate) fn takers_for_balance<Nodes: BitAnd<Output = Nodes>>(without_replica: Nodes, in_safe_zone: Nodes) -> Nodes {
    without_replica & in_safe_zone
}

/// Whether groups move for balance. While the nodes disagree on `placement`, the next leader of group 0 might move them
/// all back.
pub(crate) fn moves_for_balance(nodes_agree: bool) -> bool {
    nodes_agree
}

/// The balance of leaders gives no group to a node that should not lead, or is on probation.
pub(crate) fn may_get_leaders(may_lead: bool, is_on_probation: bool) -> bool {
    may_lead && !is_on_probation
}

/// Every reason counts against a majority as far as its row says, also one that leaves the heartbeats alone.
pub(crate) fn lowers_count(_reason: Reason) -> bool {
    true
}

/// How much longer a node may be away until the others take over its groups. `None` if they never do.
pub(crate) fn rebuild_in_ms(away_ms: u64, rebuild_after_ms: u64) -> Option<u64> {
    (rebuild_after_ms > 0).then(|| rebuild_after_ms.saturating_sub(away_ms))
}

/// The nodes that may stand in for a lost one. When a whole zone fails, its groups must not pile up in the others: the
/// next failure of a zone would stop them, and all would have to move back.
pub(crate) fn takers_for_rebuild<Nodes: BitAnd<Output = Nodes>>(spare: Nodes, in_safe_zone: Nodes) -> Nodes {
    spare & in_safe_zone
}

/// A move that cannot end is taken back. Otherwise its group would never be planned again.
pub(crate) fn takes_move_back(cannot_end: bool) -> bool {
    cannot_end
}
