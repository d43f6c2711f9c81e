//! The rules that keep out a node whose disk was wiped, one function each. `planted.rs` breaks them for the simulator.

use std::collections::BTreeMap;

use ringraft_net::wire::Introduction;

use super::{Introductions, Met};
use crate::topology::Topology;

/// A known node must come back with the same instance, or it has forgotten its votes and entries (Raft figure 2). An
/// instance that this node has met overrides the one in the topology.
#[inline]
pub(super) fn expected_instances(introductions: &Introductions, topology: &Topology) -> Vec<(u64, u64)> {
    let listed = topology.nodes().iter().filter(|node| node.instance != 0).map(|node| (node.id.0, node.instance));
    let mut known: BTreeMap<u64, u64> = listed.collect();
    known.extend(introductions.met.iter().map(|(node, met)| (*node, met.instance)));
    known.into_iter().collect()
}

/// An unknown node counts as new only if this node has recorded instances since its own first start.
#[inline]
pub(super) fn unknown_nodes_are_new(introductions: &Introductions) -> bool {
    introductions.knows_all
}

/// A node gets an answer only with the instance that it was first met with. A new founder also waits until that instance is
/// durable here.
#[inline]
pub(super) fn may_answer(met: Met, introduction: Introduction) -> bool {
    met.instance == introduction.instance && (met.kept || !introduction.newcomer)
}
