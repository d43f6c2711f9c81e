//! What really happened to the nodes, in true time. The checkers of locks and of users judge by it.
//!
//! No node knows any of this.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;

use crate::node::{Process, SimNode};

/// After a fault of the network, broken links need this long to come back.
const RECOVERY_US: u64 = 3_000_000;

/// A replica became the leader of its group.
#[derive(Debug)]
pub(super) struct Election {
    pub(super) group: u32,
    pub(super) at_us: u64,
    /// The members that were running, each with the time since when it has run and has been a member.
    pub(super) members: Vec<(usize, u64)>,
}

/// What hinders nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Messages are late or lost.
    Network,
    /// A process stands still. Most checkers count that as a fault of the network.
    Pause,
    /// A disk is slow, or a node truly lacks memory or space.
    Resources,
    /// Nodes have different numbers of shards.
    Shards,
}

/// The record of one run.
#[derive(Debug, Default)]
pub(crate) struct Chronicle {
    /// The periods in which running nodes may not have heard each other in time.
    hindrances: Vec<(Cause, u64, u64)>,
    /// By node and group: since when the replica has been seen to run, and to know that it is a member.
    held_since_us: BTreeMap<(usize, u32), u64>,
    /// The node and the time of each end of a process.
    ends: Vec<(usize, u64)>,
    pub(super) elections: Vec<Election>,
}

impl Chronicle {
    pub(crate) fn hinder(&mut self, cause: Cause, now_us: u64, for_us: u64) {
        self.hindrances.push((cause, now_us, now_us + for_us + RECOVERY_US));
    }

    /// When the hindrances end that touch a period; `None` if there are none.
    pub(crate) fn hindered_until_us(&self, from_us: u64, until_us: u64) -> Option<u64> {
        self.hindrances
            .iter()
            .filter(|(_, begin, end)| *begin <= until_us && from_us <= *end)
            .map(|(.., end)| *end)
            .max()
    }

    /// Whether a hindrance with this cause has lasted into the time since `from_us`.
    pub(super) fn was_hindered(&self, by: Cause, from_us: u64) -> bool {
        let is_meant = |cause: Cause| cause == by || (cause, by) == (Cause::Pause, Cause::Network);
        self.hindrances.iter().any(|(cause, _, end)| is_meant(*cause) && from_us <= *end)
    }

    /// The begin of the first hindrance that lasts into the time since `from_us`, or the first end of a process since then.
    pub(super) fn next_trouble_us(&self, from_us: u64) -> u64 {
        let hindrances = self.hindrances.iter().filter(|(.., end)| from_us <= *end).map(|(_, begin, _)| *begin);
        hindrances
            .chain(self.ends.iter().map(|(_, at_us)| *at_us).filter(|at_us| from_us <= *at_us))
            .fold(u64::MAX, u64::min)
    }

    /// Whether a new leader may be unable to learn how much time has passed since `logged_us`, the last time in its log.
    /// Pauses are no reason for that while a replica keeps running.
    pub(super) fn may_lose_time(&self, election: &Election, logged_us: u64) -> bool {
        let is_witnessed = election.members.iter().any(|(_, since_us)| *since_us <= logged_us);
        self.hindrances.iter().any(|(cause, begin, end)| {
            (*cause != Cause::Pause || !is_witnessed) && *begin <= election.at_us + RECOVERY_US && logged_us <= *end
        })
    }

    pub(crate) fn process_ends(&mut self, node: usize, now_us: u64) {
        self.held_since_us.retain(|(holder, _), _| *holder != node);
        self.ends.push((node, now_us));
    }

    /// Whether a process of the node ended within a period.
    pub(super) fn has_ended(&self, node: usize, from_us: u64, until_us: u64) -> bool {
        self.ends.iter().any(|(ended, at_us)| *ended == node && (from_us..=until_us).contains(at_us))
    }

    /// Since when a replica has run.
    pub(super) fn held_since_us(&self, node: usize, group: u32) -> Option<u64> {
        self.held_since_us.get(&(node, group)).copied()
    }

    /// Notes which replicas run.
    pub(super) fn observe(&mut self, nodes: &[SimNode], now_us: u64) {
        let before = std::mem::take(&mut self.held_since_us);
        for (node_index, node) in nodes.iter().enumerate().filter(|(_, node)| node.lost.is_none()) {
            let views = node.process.iter().flat_map(Process::shards).flat_map(Shard::group_views);
            for key in views.filter(|view| view.last.index > 0).map(|view| (node_index, view.group)) {
                self.held_since_us.insert(key, before.get(&key).copied().unwrap_or(now_us));
            }
        }
    }

    pub(super) fn elected(&mut self, group: u32, members: impl Iterator<Item = usize>, at_us: u64) {
        let members = members.filter_map(|node| Some((node, self.held_since_us(node, group)?))).collect();
        self.elections.push(Election { group, at_us, members });
    }
}
