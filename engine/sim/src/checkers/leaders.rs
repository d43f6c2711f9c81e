//! A node with a handicap leads nothing that others could lead. A handicap of all nodes changes no leader.
//!
//! This is judged when the other faults have ended, and the handicap and the load go on. A node may still win an
//! election, so it is allowed to lead for a moment.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;

use super::{Checked, Violation};
use crate::node::{Process, SimNode};
use crate::plan::Handicapped;

/// A node with a handicap has this long to lose a group, after the other faults and after the group has last needed it.
pub(crate) const HAND_OVER_US: u64 = 12_000_000;

/// Counts how often a handicap was seen to be treated wrongly.
#[derive(Debug, Default)]
pub(crate) struct Leaders {
    checks: u32,
    wrong: Vec<String>,
    /// When the node last led each group in which the others were no majority. Every commit then needs it, whoever leads.
    needed_us: BTreeMap<u32, u64>,
}

impl Leaders {
    /// Returns a group that the node with the handicap leads, although it has had the time to lose it.
    pub(crate) fn kept_group(&mut self, node: usize, nodes: &[SimNode], now_us: u64) -> Option<u32> {
        let is_sound = |other: usize| other != node && nodes[other].is_well() && nodes[other].lost.is_none();
        let shards = nodes[node].process.iter().flat_map(Process::shards);
        let views = shards.flat_map(|shard| shard.replicas().filter_map(|group| shard.membership(group)));
        let mut kept = None;
        for view in views.filter(|view| view.leads) {
            if !view.members.has_quorum(|voter| is_sound(voter.0 as usize - 1)) {
                self.needed_us.insert(view.group, now_us);
            } else if self.needed_us.get(&view.group).is_none_or(|needed_us| needed_us + HAND_OVER_US <= now_us) {
                kept = kept.or(Some(view.group));
            }
        }
        kept
    }

    pub(crate) fn observe(&mut self, handicapped: Handicapped, nodes: &[SimNode], now_us: u64) {
        self.checks += 1;
        let shards = |node: usize| nodes[node].process.iter().flat_map(Process::shards);
        let wrong = match handicapped.node {
            Some(node) => {
                self.kept_group(node, nodes, now_us).map(|group| format!("node {} leads group {group}", node + 1))
            }
            None => (0..nodes.len())
                .find(|node| nodes[*node].lost.is_none() && shards(*node).any(Shard::is_slow))
                .map(|node| format!("node {} takes itself for slow", node + 1)),
        };
        self.wrong.extend(wrong);
    }

    pub(crate) fn check(&self, handicapped: Handicapped) -> Checked {
        if 4 * self.wrong.len() <= self.checks as usize {
            return Ok(());
        }
        let property = if handicapped.node.is_some() {
            "a bad node does not lead"
        } else {
            "an evenly slow cluster keeps its leaders"
        };
        let seen = format!("{handicapped:?}: {} in {} of {} checks", self.wrong[0], self.wrong.len(), self.checks);
        Err(Violation::new(property, seen))
    }
}
