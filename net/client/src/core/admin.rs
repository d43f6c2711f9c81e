//! Decides which node gets an admin call that only the leader of a group can answer.
//!
//! Invariants: the search follows a hint at once, and pauses before it guesses. Its topology never gets older.
//! The driver must not repeat a call whose answer was lost: only the caller knows whether that is safe.

use std::time::Duration;

use ringraft_net::slots;
use ringraft_net::wire::{NodeInfo, Topology};

/// The pause before the next node is asked, if nobody has named a leader.
const PAUSE: Duration = Duration::from_millis(50);

/// The topology has no address at which the group could be asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoCandidate {
    /// The topology is empty.
    #[error("the cluster reports no nodes")]
    NoNodes,
    /// A node lacks the shard that hosts the group.
    #[error("node {node} has no shard {shard}")]
    NoShard {
        /// The node.
        node: u64,
        /// The shard.
        shard: u16,
    },
}

/// The search for the leader of one group.
#[derive(Debug)]
pub struct LeaderSearch {
    topology: Topology,
    group: u32,
    hint: Option<u64>,
    /// The nodes that have redirected since the last pause. Hints to them are ignored, because two nodes that are cut
    /// off from the leader may name each other.
    visited: Vec<u64>,
    /// Selects the node to ask when there is no usable hint.
    turn: usize,
}

impl LeaderSearch {
    /// Starts a search at the leader that `topology` names.
    #[must_use]
    pub fn new(topology: Topology, group: u32) -> Self {
        let hint = topology.leaders.get(group as usize).copied().flatten();
        Self { group, topology, hint, visited: Vec::new(), turn: 0 }
    }

    /// Returns the node to ask next, and the address of its shard that hosts the group.
    ///
    /// # Errors
    /// [`NoCandidate`].
    pub fn candidate(&self) -> Result<(u64, String), NoCandidate> {
        let nodes = &self.topology.nodes;
        let hinted = nodes.iter().find(|info| Some(info.node) == self.hint);
        let info = hinted.or(nodes.get(self.turn % nodes.len().max(1))).ok_or(NoCandidate::NoNodes)?;
        // Use this node's own number of shards, because the nodes differ while the cluster changes that number.
        let shard = slots::shard_of_group(self.group, info.addresses.len().clamp(1, u16::MAX.into()) as u16);
        let missing = NoCandidate::NoShard { node: info.node, shard };
        Ok((info.node, info.addresses.get(usize::from(shard)).ok_or(missing)?.clone()))
    }

    /// Records that node `asked` does not lead, and returns the pause before the next attempt.
    /// `shown` is that node's topology, which may contain a leader that joined recently.
    pub fn redirected(&mut self, asked: u64, leader: Option<u64>, shown: Topology) -> Duration {
        if shown.epoch > self.topology.epoch && !shown.nodes.is_empty() {
            self.topology = shown;
        } else if let Some(own) = shown.nodes.into_iter().find(|info| info.node == asked) {
            let differs = |info: &&mut NodeInfo| info.node == asked && info.addresses.len() != own.addresses.len();
            self.topology.nodes.iter_mut().find(differs).into_iter().for_each(|info| info.clone_from(&own));
        }
        let is_known = |node: u64| self.topology.nodes.iter().any(|info| info.node == node);
        self.visited.push(asked);
        self.hint = leader.filter(|leader| !self.visited.contains(leader) && is_known(*leader));
        if self.hint.is_some() { Duration::ZERO } else { self.skip() }
    }

    /// Skips the current candidate, and returns the pause before the next attempt.
    pub fn skip(&mut self) -> Duration {
        self.hint = None;
        self.visited.clear();
        self.turn += 1;
        PAUSE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_nodes_that_name_each_other_do_not_hide_the_third() {
        let nodes = (1..=3).map(|node| NodeInfo { node, addresses: vec![format!("host{node}:1")] }).collect();
        let topology = Topology { epoch: 1, groups: 1, shards: 1, nodes, leaders: vec![None] };
        let mut search = LeaderSearch::new(topology.clone(), 0);
        for node in [1, 2, 2, 1] {
            assert_eq!(search.candidate().unwrap().0, node);
            search.redirected(node, Some(3 - node), topology.clone());
        }
        assert_eq!(search.candidate().unwrap().0, 3);
    }
}
