//! The balance of the placement `ring` in a cluster with zones: no node is far above the mean load, or far below it.
//!
//! A node's load may exceed the mean by as much as the ring allows, and may fall below the mean by the same amount. So
//! with 24 groups of three replicas on six nodes, replicas move until each node has 9 to 15. Shards do not count.
//!
//! Invariant: every move evens out the loads, whichever other moves are made. So the moves come to an end.

use std::cmp::Reverse;

use super::layout::Layout;
use super::node_set::NodeSet;
use super::ring::Ring;
use super::room::Room;

/// Moves at most one replica of each group. `placements` begins with group 0, which stays as it is.
pub(super) fn approach_mean_load(layout: &Layout<'_>, room: &mut Room<'_>, placements: &mut [NodeSet]) {
    let groups = placements.len() - 1;
    let size = layout.group_size();
    let nodes = layout.lasting().len().max(1);
    let most = Ring::capacity(groups, size, nodes);
    let least = (2 * groups * size).div_ceil(nodes).saturating_sub(most);

    // Count the replicas that nodes give up apart from the replicas that they receive, so that each move is an
    // improvement even if the others are not made.
    let mut giving = layout.loads.clone();
    let mut taking = layout.loads.clone();
    for (group, replicas) in placements.iter_mut().enumerate().skip(1) {
        let with_room = room.takers(group, layout.open());
        let best_move_of = |from: usize| {
            let takers = layout.takers(with_room, *replicas, from);
            let to = takers.iter().max_by_key(|node| Reverse(taking.of_node(*node)))?;
            let high = giving.of_node(from);
            let low = taking.of_node(to);
            let is_needed = high > low + 1 && (high > most || low < least);
            is_needed.then(|| (high - low, to, from))
        };
        let Some((_, to, from)) = (*replicas - layout.lost).iter().filter_map(best_move_of).max() else { continue };

        *replicas = replicas.without(from).with(to);
        giving.remove(group, NodeSet::EMPTY.with(from));
        taking.add(group, NodeSet::EMPTY.with(to));
        room.take(group, NodeSet::EMPTY.with(to));
    }
}
