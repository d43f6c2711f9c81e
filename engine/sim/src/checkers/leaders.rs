//! A node with a handicap leads nothing that others could lead. A handicap of all nodes changes no leader.
//!
//! It is judged when the other faults have ended, and the handicap and the load go on. A node may still win an election,
//! so it is allowed to lead for a moment.

use ringraft_engine::shard::Shard;

use super::{Checked, Violation};
use crate::node::{Process, SimNode};
use crate::plan::Handicapped;

/// Counts how often a handicap was seen to be treated wrongly.
#[derive(Debug, Default)]
pub(crate) struct Leaders {
    looks: u32,
    wrong: Vec<String>,
}

impl Leaders {
    pub(crate) fn look(&mut self, handicapped: Handicapped, nodes: &[SimNode]) {
        self.looks += 1;
        let shards = |node: usize| nodes[node].process.iter().flat_map(Process::shards);
        let wrong = match handicapped.node {
            Some(node) => {
                // Unless the others are a majority, every commit needs this node, whoever leads.
                let is_sound = |other: usize| other != node && nodes[other].is_well() && nodes[other].lost.is_none();
                let led = shards(node).flat_map(|shard| shard.replicas().filter_map(|group| shard.membership(group)));
                let mut led =
                    led.filter(|view| view.leads && view.members.has_quorum(|voter| is_sound(voter.0 as usize - 1)));
                led.next().map(|view| format!("node {} leads group {}", node + 1, view.group))
            }
            None => (0..nodes.len())
                .find(|node| nodes[*node].lost.is_none() && shards(*node).any(Shard::is_slow))
                .map(|node| format!("node {} takes itself for slow", node + 1)),
        };
        self.wrong.extend(wrong);
    }

    pub(crate) fn check(&self, handicapped: Handicapped) -> Checked {
        if 4 * self.wrong.len() <= self.looks as usize {
            return Ok(());
        }
        let property = if handicapped.node.is_some() {
            "a bad node does not lead"
        } else {
            "an evenly slow cluster keeps its leaders"
        };
        let seen = format!("{handicapped:?}: {} in {} of {} looks", self.wrong[0], self.wrong.len(), self.looks);
        Err(Violation::new(property, seen))
    }
}
