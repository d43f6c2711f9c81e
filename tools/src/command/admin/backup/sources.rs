//! Chooses the node from which a backup fetches each group.
//!
//! A shard takes one snapshot at a time, and its copies share one pace. So a second fetch from the same shard would gain
//! nothing. With three nodes of one shard, of which node 1 leads, group 0 comes from node 2 and group 1 from node 3.
//! Group 2 waits until one of them is done.
//!
//! Invariants:
//! - No shard is chosen for two groups at once.
//! - A group never waits for a later one, because that one may be waiting to learn its position in the backup.
//! - A group asks every node once before it asks one again.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::slots;
use ringraft_net::wire::{NodeInfo, Topology};

/// The number of attempts per group when nodes fail, unless there are more nodes.
const ATTEMPTS: usize = 5;

/// A shard of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Source {
    pub(super) node: u64,
    pub(super) shard: u16,
}

/// What one group has learnt from its fetches so far.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    /// By node: how often it could not send the group.
    in_vain: BTreeMap<u64, usize>,
    /// The node that has taken a snapshot for a fetch that was called off.
    pub(super) has_snapshot: Option<u64>,
}

impl Attempts {
    pub(super) fn note_in_vain(&mut self, node: u64) {
        *self.in_vain.entry(node).or_default() += 1;
        self.has_snapshot = None;
    }

    fn in_vain_at(&self, node: u64) -> usize {
        self.in_vain.get(&node).copied().unwrap_or(0)
    }
}

/// Where a group is fetched next.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Choice {
    Free(Source),
    /// The fetch of this later group must be called off first.
    TakenFrom(u32, Source),
    /// An earlier group is about to free a shard.
    Wait,
    /// The group has used up its attempts.
    GiveUp,
}

/// The nodes of the cluster, and which of them have failed during this backup.
#[derive(Debug)]
pub(super) struct Sources {
    nodes: Vec<NodeInfo>,
    leaders: Vec<Option<u64>>,
    failed: BTreeSet<u64>,
}

impl Sources {
    pub(super) fn new(Topology { mut nodes, leaders, .. }: Topology) -> Self {
        nodes.retain(|node| matches!(u16::try_from(node.addresses.len()), Ok(1..)));
        Self { nodes, leaders, failed: BTreeSet::new() }
    }

    /// From now on, all groups try this node last.
    pub(super) fn note_failure(&mut self, node: u64) {
        self.failed.insert(node);
    }

    /// Whether something went wrong at this node, so that it may have restarted with other shards.
    pub(super) fn is_in_doubt(&self, node: u64, attempts: &Attempts) -> bool {
        self.failed.contains(&node) || attempts.in_vain_at(node) > 0
    }

    /// The node of a source that [`Self::choose`] has named.
    pub(super) fn node(&self, source: Source) -> &NodeInfo {
        self.nodes.iter().find(|node| node.node == source.node).expect("a source is a shard of one of the nodes")
    }

    /// Chooses a shard for `group`. `busy` has the groups that are being fetched, with their shards.
    pub(super) fn choose(&self, group: u32, attempts: &Attempts, busy: &[(u32, Source)]) -> Choice {
        if attempts.in_vain.values().sum::<usize>() >= ATTEMPTS.max(self.nodes.len()) {
            return Choice::GiveUp;
        }
        let suitable = self.most_suitable(group, attempts);
        let holder = |source: &Source| busy.iter().find(|(_, used)| used == source).map(|(group, _)| *group);

        // The shards of a node share its disk and its network, so take the node with the fewest fetches.
        let fetches_at = |source: &&Source| busy.iter().filter(|(_, used)| used.node == source.node).count();
        if let Some(free) = suitable.iter().filter(|source| holder(source).is_none()).min_by_key(fetches_at) {
            return Choice::Free(*free);
        }

        let held: Vec<_> = suitable.iter().filter_map(|source| Some((holder(source)?, *source))).collect();
        if held.iter().any(|(other, _)| *other < group) {
            return Choice::Wait;
        }
        let latest = held.into_iter().max_by_key(|(other, _)| *other);
        latest.map_or(Choice::GiveUp, |(other, source)| Choice::TakenFrom(other, source))
    }

    /// The shards of `group` on those nodes that are equally good for its next attempt.
    fn most_suitable(&self, group: u32, attempts: &Attempts) -> Vec<Source> {
        let leader = self.leaders.get(group as usize).copied().flatten();
        let drawbacks = |node: u64| {
            let has_failed = self.failed.contains(&node);
            let lacks_snapshot = attempts.has_snapshot != Some(node);
            // Followers have more time, and the clients' reads do not wait for them.
            let leads = leader == Some(node);
            (attempts.in_vain_at(node), has_failed, lacks_snapshot, leads)
        };
        let fewest = self.nodes.iter().map(|node| drawbacks(node.node)).min();

        let source = |node: &NodeInfo| Source {
            node: node.node,
            shard: slots::shard_of_group(group, node.addresses.len() as u16),
        };
        self.nodes.iter().filter(|node| Some(drawbacks(node.node)) == fewest).map(source).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three nodes, of which node 1 leads all groups.
    fn sources(shards: u16) -> Sources {
        let nodes = (1..=3).map(|node| NodeInfo { node, addresses: vec![String::new(); shards.into()] }).collect();
        Sources::new(Topology { epoch: 1, groups: 8, shards, nodes, leaders: vec![Some(1); 8] })
    }

    #[test]
    fn groups_spread_over_the_shards_of_the_followers_and_then_wait() {
        let sources = sources(2);
        let mut busy = Vec::new();
        for (group, (node, shard)) in (0..).zip([(2, 0), (3, 1), (3, 0), (2, 1)]) {
            let expected = Source { node, shard };
            assert_eq!(sources.choose(group, &Attempts::default(), &busy), Choice::Free(expected));
            busy.push((group, expected));
        }
        assert_eq!(sources.choose(4, &Attempts::default(), &busy), Choice::Wait);
    }

    #[test]
    fn a_group_that_tries_again_takes_the_shard_of_a_later_one() {
        let mut attempts = Attempts::default();
        attempts.note_in_vain(2);
        let other_follower = Source { node: 3, shard: 0 };
        assert_eq!(sources(1).choose(1, &attempts, &[(2, other_follower)]), Choice::TakenFrom(2, other_follower));
        assert_eq!(sources(1).choose(1, &attempts, &[(0, other_follower)]), Choice::Wait);
    }

    #[test]
    fn a_failed_node_comes_last_and_attempts_have_an_end() {
        let mut sources = sources(1);
        sources.note_failure(2);
        let mut attempts = Attempts::default();
        let mut asked = Vec::new();
        while let Choice::Free(source) = sources.choose(0, &attempts, &[]) {
            asked.push(source.node);
            attempts.note_in_vain(source.node);
        }
        assert_eq!(asked, [3, 1, 2, 3, 1]);
    }
}
