//! The number of further failures that `ringraft status`, `wait` and the metric promise is true.
//!
//! A replica is *stuck* if it has had entries to flush or to apply for [`STUCK_US`], and has not got any further. So is
//! one whose disk has hung for that long, even if nobody writes.
//!
//! Properties:
//! - At any time, every group keeps a majority of its committed voters without any so many of the running replicas
//!   that are not stuck. The metric rests on reports, so it may be as old as [`METRIC_AGE_US`].
//! - In a cluster that has settled, all three say the same, and one failure more can stop a group.

use std::collections::{BTreeMap, VecDeque};

use ringraft_raft::{Index, Membership, NodeId};

use super::{Checked, Checkers, Violation};
use crate::node::{SimNode, SimNodeState};

const PROPERTY: &str = "status knows how many nodes may fail";

/// A node has this long to notice that a replica gets no further.
const STUCK_US: u64 = 8_000_000;
/// The reports of peers and leaders expire within this time.
const METRIC_AGE_US: u64 = 10_000_000;
/// How often the truth is noted. A metric can come from a state that has lasted for much less than a second.
const TRUTH_US: u64 = 100_000;

/// What the cluster says of itself.
#[derive(Debug)]
pub(crate) struct Promises {
    pub(crate) status: Option<u32>,
    /// What `wait` has against the stop of some one node. It is empty if any may stop.
    pub(crate) objections: Vec<String>,
    /// In a change of shards, `wait` allows a restart although groups pause.
    pub(crate) is_changing_shards: bool,
    /// The metric of each running member, by its index.
    pub(crate) metrics: Vec<(usize, u32)>,
}

impl Promises {
    /// Whether all three give the same number, as far as `wait` gives one.
    pub(crate) fn agree(&self) -> bool {
        let status = self.status.unwrap_or(0);
        self.objections.is_empty() == (status > 0) && self.metrics.iter().all(|(_, metric)| *metric == status)
    }
}

/// The index at which a replica stands while it has more to do, and since when.
type Standstill = Option<(Index, u64)>;

/// What the last seconds have shown.
#[derive(Debug, Default)]
pub(crate) struct Survival {
    /// For each running replica, by node and group: its flushes, its applying, and its disk.
    standstills: BTreeMap<(usize, u32), [Standstill; 3]>,
    /// For each running node: its incarnation, and since when it has been seen to run.
    running: BTreeMap<usize, (u32, u64)>,
    /// Recent times, each with the failures that the cluster then survived.
    truths: VecDeque<(u64, u32)>,
}

impl Survival {
    fn observe(&mut self, nodes: &[SimNode], now_us: u64) {
        let (standstills, running) = (std::mem::take(&mut self.standstills), std::mem::take(&mut self.running));
        let has_shards = |node: &SimNode| matches!(node.state, SimNodeState::Running | SimNodeState::Opening);
        for (node, sim_node) in nodes.iter().enumerate().filter(|(_, node)| has_shards(node)) {
            let earlier = running.get(&node).filter(|(incarnation, _)| *incarnation == sim_node.incarnation);
            self.running.insert(node, earlier.copied().unwrap_or((sim_node.incarnation, now_us)));

            for view in
                sim_node.process.iter().flat_map(|process| process.shards()).flat_map(|shard| shard.group_views())
            {
                let [flushes, applying, disk] =
                    earlier.and(standstills.get(&(node, view.group))).copied().unwrap_or_default();
                let follow = |before: Standstill, index, goal| {
                    (index < goal).then(|| before.filter(|(at, _)| *at == index).unwrap_or((index, now_us)))
                };
                let flushes = follow(flushes, view.durable_index, view.last.index);
                let applying = follow(applying, view.last_applied, view.commit_index);
                let disk = (sim_node.trouble.stalled_until_us > now_us).then(|| disk.unwrap_or((0, now_us)));
                self.standstills.insert((node, view.group), [flushes, applying, disk]);
            }
        }
    }

    fn is_stuck(&self, node: usize, group: u32, now_us: u64) -> bool {
        let mut standstills = self.standstills.get(&(node, group)).into_iter().flatten().flatten();
        standstills.any(|(_, since_us)| since_us + STUCK_US <= now_us)
    }
}

impl Checkers {
    /// After each event: notes what the cluster survives, if that is due and its promises are checked.
    pub(crate) fn follow_survival(&mut self, nodes: &[SimNode], now_us: u64) {
        if self.survival.truths.back().is_some_and(|(at_us, _)| at_us + TRUTH_US <= now_us) {
            self.note_survival(nodes, now_us);
        }
    }

    /// Notes what the cluster survives just before a machine dies. A metric may have seen that, however briefly it held.
    pub(crate) fn before_death(&mut self, nodes: &[SimNode], now_us: u64) {
        if !self.survival.truths.is_empty() {
            self.note_survival(nodes, now_us);
        }
    }

    fn note_survival(&mut self, nodes: &[SimNode], now_us: u64) -> (Option<u32>, u32) {
        self.survival.observe(nodes, now_us);
        let (survived, group) = self.failures_survived(nodes, now_us);

        let truths = &mut self.survival.truths;
        truths.push_back((now_us, survived.unwrap_or(0)));
        truths.retain(|(at_us, _)| at_us + METRIC_AGE_US >= now_us);
        (survived, group)
    }

    /// Each second: checks that the cluster survives the failures that it promises.
    pub(crate) fn survives(&mut self, promises: &Promises, nodes: &[SimNode], now_us: u64) -> Checked {
        let (survived, group) = self.note_survival(nodes, now_us);
        let Survival { truths, running, .. } = &self.survival;
        let lately = truths.iter().map(|(_, survived)| *survived).max().unwrap_or(0);

        // A node that was paused has yet to take a new sample.
        let has_run = |node: &usize| running.get(node).is_some_and(|(_, since_us)| since_us + METRIC_AGE_US <= now_us);
        let is_true = promises.status <= survived
            && (!promises.objections.is_empty() || promises.is_changing_shards || survived > Some(0))
            && promises.metrics.iter().all(|(node, metric)| *metric <= lately || !has_run(node));
        if is_true {
            return Ok(());
        }
        let members = self.committed_members(group);
        let seen = format!("it says {promises:?}, but group {group} with {members:?} survives {survived:?}");
        Err(Violation::new(PROPERTY, seen))
    }

    /// Checks that a settled cluster promises no less than is true, in whichever way it is asked.
    pub(crate) fn survives_exactly(&self, promises: &Promises, nodes: &[SimNode], now_us: u64) -> Checked {
        let (survived, _) = self.failures_survived(nodes, now_us);
        if promises.status == survived && promises.agree() {
            return Ok(());
        }
        Err(Violation::new(PROPERTY, format!("it says {promises:?}, but the settled cluster survives {survived:?}")))
    }

    /// The failures that the weakest group survives, and that group. `None` if it has no majority even now.
    fn failures_survived(&self, nodes: &[SimNode], now_us: u64) -> (Option<u32>, u32) {
        // A shard takes part as soon as it is open, while the others of its node may still read their logs.
        let runs = |node: usize, group| match nodes[node].state {
            SimNodeState::Running => true,
            SimNodeState::Opening => nodes[node].process.as_ref().is_some_and(|its| its.shard_of(group).is_some()),
            SimNodeState::Down | SimNodeState::Paused => false,
        };
        let ids_where = |holds: &dyn Fn(usize) -> bool| -> Vec<NodeId> {
            (0..nodes.len()).filter(|node| holds(*node)).map(|node| NodeId(node as u64 + 1)).collect()
        };

        // A replica goes by the last configuration in its log. So a group may have a majority by one that is about to be
        // committed, although no failure is safe yet.
        let has_next_majority = |group, running: &[NodeId]| {
            let shards = nodes.iter().filter_map(|node| node.process.as_ref()?.shard_of(group));
            let mut next = shards.filter_map(|shard| shard.membership(group)).filter(|view| !view.is_committed());
            next.any(|view| fewest_fatal(&view.members, running) > 0)
        };
        let of_group = |group| {
            let running = ids_where(&|node| runs(node, group));
            let working = ids_where(&|node| runs(node, group) && !self.survival.is_stuck(node, group, now_us));

            // A replica that is stuck may still vote, and so leave its group a leader.
            let members = self.committed_members(group);
            let has_majority = || fewest_fatal(members, &running) > 0 || has_next_majority(group, &running);
            (fewest_fatal(members, &working).checked_sub(1).or_else(|| has_majority().then_some(0)), group)
        };
        (0..self.groups).map(of_group).min().expect("a cluster has a group")
    }
}

/// The fewest of the running nodes without which the members have no majority. It tries every set of nodes, so that it
/// shares no arithmetic with the product.
fn fewest_fatal(members: &Membership, running: &[NodeId]) -> u32 {
    let is_fatal = |failed: &u32| {
        let survives = |node| running.iter().position(|other| *other == node).is_some_and(|at| failed >> at & 1 == 0);
        !members.has_quorum(survives)
    };
    (0..1_u32 << running.len()).filter(is_fatal).map(u32::count_ones).min().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(numbers: &[u64]) -> Vec<NodeId> {
        numbers.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn both_halves_of_a_joint_configuration_need_their_majority() {
        let (five, all) = (Membership::new(ids(&[1, 2, 3, 4, 5])), ids(&[1, 2, 3, 4, 5]));
        let joint = Membership::with(all.clone(), ids(&[1, 2, 3]), Vec::new());
        assert_eq!([fewest_fatal(&five, &all), fewest_fatal(&joint, &all)], [3, 2]);
        assert_eq!([fewest_fatal(&five, &ids(&[3, 4, 5])), fewest_fatal(&joint, &ids(&[3, 4, 5]))], [1, 0]);
    }
}
