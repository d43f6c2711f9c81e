//! Tells the replicas of a shard which nodes should not lead, so that those campaign last when a leader is lost.
//!
//! Each node judges itself and its peers by the same reports, so all arrive at the same order within a second
//! (`raft/src/succession.rs`). If they differ, an election only takes a moment longer.

use ringraft_raft::{NodeId, Reluctance};

use super::port::ShardPort;

/// Gives each replica the present order, if it has another one. `is_fit` is this shard's verdict on itself.
pub(super) fn order(is_fit: bool, shard: &mut ShardPort<'_>) {
    let peers = &shard.io.peers;
    let own = if !is_fit || shard.stopping {
        Reluctance::Unfit
    } else if shard.settings.leader_priority == 0 {
        Reluctance::LastResort
    } else if peers.table.is_own_on_probation() {
        Reluctance::Slight
    } else {
        Reluctance::None
    };

    // Nobody should wait for the turn of a node that is gone. At the start, no link has had the time to come up.
    let is_gone = |node| peers.was_linked(node) && !peers.is_connected(node);
    let of_peer = |node| (node, if is_gone(node) { Reluctance::Unfit } else { peers.table.reluctance(node) });

    let mut reluctant: Vec<(NodeId, Reluctance)> = peers.nodes().map(of_peer).collect();
    reluctant.push((shard.settings.node, own));
    reluctant.retain(|(_, reluctance)| *reluctance != Reluctance::None);

    // Look before taking a replica, because that wakes it if it is quiesced.
    for id in shard.groups.ids() {
        let is_outdated = shard.groups.get(id).is_some_and(|group| group.core().reluctant() != reluctant);
        if is_outdated && let Some(group) = shard.groups.get_mut(id) {
            group.set_reluctant(&reluctant);
        }
    }
}
