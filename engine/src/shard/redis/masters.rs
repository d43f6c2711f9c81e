//! Finds out whether a client that asks each master about all keys may be missing a master.
//!
//! Commands such as `FLUSHALL` name no key, so they get no `MOVED`, and a client keeps asking the masters that it once
//! learned. Say that node 1 leads groups 0 and 1, and group 1 goes to node 2. A client that knows only node 1 would get
//! `OK` from it, and half of its keys would stay. So an address remembers the sets of masters that it has been part of.
//!
//! No address knows which set a client has. It assumes any set of the last five minutes before the connection's first
//! command, and any later one, until the connection asks for the masters itself.
//!
//! Only the groups of this shard count here. The same shard of the other nodes are the only addresses that can lead them.

use std::collections::{BTreeMap, VecDeque};

use ringraft_raft::{GroupId, NodeId};

use super::port::RedisPort;

/// For this long, a client that connects may come with masters that have changed since.
pub(super) const RECENT_US: u64 = 300_000_000;
/// The most sets that are remembered. The one that has not been seen for the longest time goes first.
const SETS_MAX: usize = 64;

/// The nodes that led the groups of this shard at one time. This node is among them.
#[derive(Debug)]
struct MasterSet {
    /// In ascending order.
    nodes: Vec<NodeId>,
    last_tick: u64,
}

/// What an address remembers of the masters.
#[derive(Debug, Default)]
pub(super) struct MasterHistory {
    /// In the order of their last ticks.
    sets: VecDeque<MasterSet>,
    /// The last tick in which this shard led each group.
    led_until: BTreeMap<GroupId, u64>,
    /// The nodes that lead now, in ascending order. It is a field so that a tick allocates nothing.
    present: Vec<NodeId>,
    has_begun: bool,
}

/// The tick from which on a client that connects now may have learned its masters.
pub(super) fn recent_tick(shard: &RedisPort<'_>) -> u64 {
    shard.ticks.saturating_sub(RECENT_US / shard.settings.consensus.tick_us.max(1))
}

impl MasterHistory {
    /// Notes the present masters.
    pub(super) fn observe(&mut self, shard: &RedisPort<'_>) {
        // A process does not know what the one before it has seen. So it assumes the worst: it was the only master.
        if !self.has_begun {
            self.has_begun = true;
            let has_run_before = shard.groups.iter().any(|replica| replica.core().last().index > 1);
            if has_run_before {
                self.sets.push_back(MasterSet { nodes: vec![shard.settings.node], last_tick: 0 });
            }
        }

        self.present.clear();
        if !shard.leads_any() {
            return;
        }

        let mut all_have_leaders = true;
        for group in shard.groups.ids() {
            if let Some(master) = shard.shown_master(group)
                && let Err(position) = self.present.binary_search(&master)
            {
                self.present.insert(position, master);
            }

            let leader = shard.reachable_leader(group);
            all_have_leaders &= leader.is_some();
            if leader == Some(shard.settings.node) {
                self.led_until.insert(group, shard.ticks);
            }
        }

        // Clients fetch the masters during an election too, and get a stand-in for the missing leader. But the first
        // elections of a new cluster do not count, or it would begin with five minutes of refusals.
        if all_have_leaders || !self.sets.is_empty() {
            self.remember_present(shard.ticks);
        }
    }

    fn remember_present(&mut self, tick: u64) {
        let position = self.sets.iter().rposition(|set| set.nodes == self.present);
        let known = position.and_then(|position| self.sets.remove(position));
        let nodes = known.map_or_else(|| self.present.clone(), |set| set.nodes);

        self.sets.push_back(MasterSet { nodes, last_tick: tick });
        if self.sets.len() > SETS_MAX {
            self.sets.pop_front();
        }
    }

    fn sets_since(&self, tick: u64) -> impl Iterator<Item = &MasterSet> {
        self.sets.iter().filter(move |set| set.last_tick >= tick)
    }

    /// Whether the masters of some tick since `tick` lack a present master, although all of them are still masters.
    ///
    /// A set with a former master needs no refusal here: that address refuses by itself.
    pub(super) fn has_grown_since(&self, tick: u64) -> bool {
        self.sets_since(tick)
            .any(|set| set.nodes.len() < self.present.len() && set.nodes.iter().all(|node| self.present.contains(node)))
    }

    /// Whether `node` was no master at some tick since `tick`, while this address was one.
    pub(super) fn was_missing_since(&self, node: NodeId, tick: u64) -> bool {
        self.sets_since(tick).any(|set| !set.nodes.contains(&node))
    }

    /// The groups that this shard has led at some tick since `tick`, and does not lead now.
    pub(super) fn lost_since(&self, tick: u64, shard: &RedisPort<'_>) -> impl Iterator<Item = GroupId> {
        let led = self.led_until.iter().filter(move |(_, until)| **until >= tick);
        led.map(|(group, _)| *group).filter(|group| !shard.leads(*group))
    }
}
