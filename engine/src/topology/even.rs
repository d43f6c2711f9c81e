//! The balance of the placement `even`: the cores of a shard hold equally many replicas, and so do the nodes.
//!
//! Keys spread evenly over the groups, so the busiest core limits the rate of a cluster, and the fullest node its data.
//! A replica moves from a *giver* to a *taker* if the zones allow it and `rules::evens_out` holds:
//!
//! ```text
//!               node 1   node 2   node 3
//!   shard 0       4        3        2       1 gives to 3: on this shard it has two more
//!   shard 1       2        3        3
//!   shard 2       2        3        2       2 gives to 1: on this shard it has one more, and then two more in all
//! ```
//! A node's *share* is its number of replicas when nothing moves any more. If the replicas do not divide evenly, the nodes
//! with the lowest ids get one more. So without zones the shares do not depend on the order in which moves have ended,
//! and `cluster prepare` can predict them.
//!
//! Invariants:
//! - Every move makes a shard more even; or leaves it so, and makes the nodes more even; or leaves both so, and takes a
//!   replica to a lower id. So does any part of a plan, if the rest is not made. So the moves come to an end.
//! - Without zones they end only when the cores of each shard differ by at most one replica, and every node has its share.
//! - A plan moves at most one replica of a group, and only to a node that has room for it.
//! - A lost node neither gives nor takes, and has no share.
//! - The work is one pass over all groups, and for each move a few passes over one shard's groups and the pairs of nodes.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use super::layout::{GroupMove, Layout, Loads};
use super::node_set::NodeSet;
use super::room::Room;
use crate::rules;

/// The most equal moves among which one is sought that gives a group the same nodes as another.
const EQUAL_MOVES_MAX: usize = 64;

/// How much a move evens out. The larger gain goes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Gain {
    /// How many more replicas the giver has on the shard than the taker.
    on_shard: isize,
    /// Whether the giver is above its share and the taker below. After any other move, one of them needs a second one.
    is_direct: bool,
    /// How much further the giver is above its share than the taker.
    in_all: isize,
}

/// The move of one replica.
#[derive(Clone, Copy, Debug)]
struct Step {
    group: usize,
    giver: usize,
    taker: usize,
    gain: Gain,
}

/// The groups of one shard.
#[derive(Clone, Default)]
struct ShardGroups {
    /// Those that may still move in this plan.
    movable: Vec<usize>,
    /// For each giver, the takers that some movable group allows. After a move, it may name too many.
    takers: Vec<NodeSet>,
    /// The placements that groups of this shard have, or get in this plan.
    placements: BTreeSet<NodeSet>,
}

/// One plan of moves for balance.
pub(super) struct EvenPlan<'a> {
    layout: &'a Layout<'a>,
    room: Room<'a>,
    shards: Vec<ShardGroups>,
    /// By node.
    shares: Vec<usize>,
    /// The loads if only the givers followed the plan, and if only the takers did. A move that evens out these is an
    /// improvement even if the others are not made.
    giving: Loads,
    taking: Loads,
}

impl<'a> EvenPlan<'a> {
    /// Begins a plan for the groups for which `is_movable` holds. None of them may be on a leaving node.
    pub(super) fn new(layout: &'a Layout<'a>, room: Room<'a>, is_movable: impl Fn(usize) -> bool) -> Self {
        let loads = &layout.loads;
        let mut shards = vec![ShardGroups::default(); loads.shards()];
        for (number, shard) in shards.iter_mut().enumerate() {
            let groups = || (number..layout.placements.len()).step_by(loads.shards()).filter(|group| *group != 0);
            shard.movable = groups().filter(|group| is_movable(*group)).collect();
            shard.placements = groups().map(|group| layout.placements[group]).collect();
            shard.takers = takers_by_giver(layout, &room, &shard.movable);
        }
        Self { layout, room, shards, shares: shares(layout), giving: loads.clone(), taking: loads.clone() }
    }

    /// From now on, plans as if every node had room for everything.
    pub(super) fn ignore_room(&mut self) {
        if self.room.tight().is_empty() {
            return;
        }
        self.room.lift();
        for shard in &mut self.shards {
            shard.takers = takers_by_giver(self.layout, &self.room, &shard.movable);
        }
    }

    pub(super) fn share(&self, node: usize) -> usize {
        self.shares[node]
    }

    /// The nodes that should give a replica to one of `takers`.
    pub(super) fn givers(&self, takers: NodeSet) -> NodeSet {
        let gives =
            |giver: &usize| (0..self.shards.len()).any(|shard| self.gains(shard, *giver, takers).next().is_some());
        self.layout.lasting().iter().filter(gives).collect()
    }

    /// Plans up to `moves_max` further moves, those with the largest difference on their shard first. `allowance` has the
    /// most replicas that each node may take.
    pub(super) fn extend(&mut self, mut allowance: Vec<usize>, moves_max: usize) -> Vec<GroupMove> {
        // A plan only lowers the gains. So a shard waits with the last one that it had, which is an upper bound. The
        // bound leaves out `in_all`, which each move changes for all shards: they would all be searched again.
        let unknown = (isize::MAX, true);
        let mut waiting: BinaryHeap<_> = (0..self.shards.len()).map(|shard| (unknown, Reverse(shard))).collect();
        let mut moves = Vec::new();
        while moves.len() < moves_max
            && let Some((bound, Reverse(shard))) = waiting.pop()
        {
            let takers = self.layout.lasting().iter().filter(|node| allowance[*node] > 0).collect();
            let Some(step) = self.find_step(shard, takers) else { continue };

            // If the gain is below its bound, another shard may have a larger one.
            let gain = (step.gain.on_shard, step.gain.is_direct);
            if gain == bound {
                allowance[step.taker] -= 1;
                moves.push(self.take_step(shard, step));
            }
            waiting.push((gain, Reverse(shard)));
        }
        moves
    }

    /// The best move of a shard to one of `takers`.
    fn find_step(&mut self, shard: usize, takers: NodeSet) -> Option<Step> {
        let gain = self.best_gain(shard, takers)?;
        if let Some(step) = self.step_with(gain, shard, takers) {
            return Some(step);
        }

        // The groups that allowed this gain have moved earlier in the plan, or no longer fit.
        self.shards[shard].takers = takers_by_giver(self.layout, &self.room, &self.shards[shard].movable);
        self.step_with(self.best_gain(shard, takers)?, shard, takers)
    }

    fn best_gain(&self, shard: usize, takers: NodeSet) -> Option<Gain> {
        let all = self.layout.lasting().iter().flat_map(|giver| self.gains(shard, giver, takers));
        all.map(|(_, gain)| gain).max()
    }

    /// Those of `takers` to which `giver` should give a replica of this shard, each with the gain.
    fn gains(&self, shard: usize, giver: usize, takers: NodeSet) -> impl Iterator<Item = (usize, Gain)> {
        let lead = |more: usize, fewer: usize| more.cast_signed() - fewer.cast_signed();
        (self.shards[shard].takers[giver] & takers).iter().filter_map(move |taker| {
            let on_shard = lead(self.giving.of_core(shard, giver), self.taking.of_core(shard, taker));
            let in_all = lead(self.giving.of_node(giver), self.taking.of_node(taker));
            if !rules::evens_out(on_shard, in_all, taker < giver) {
                return None;
            }

            let surplus = lead(self.giving.of_node(giver), self.shares[giver]);
            let lack = lead(self.shares[taker], self.taking.of_node(taker));
            Some((taker, Gain { on_shard, is_direct: surplus > 0 && lack > 0, in_all: surplus + lack }))
        })
    }

    /// A move with this gain. If it can, it gives its group the nodes of another group of the shard: the two can then
    /// share a leader, and so their flushes.
    fn step_with(&self, gain: Gain, shard: usize, takers: NodeSet) -> Option<Step> {
        let takers_with_gain = |giver| {
            let equal = self.gains(shard, giver, takers).filter(|(_, other)| *other == gain);
            equal.map(|(taker, _)| taker).collect::<NodeSet>()
        };
        let takers_of: Vec<NodeSet> = (0..self.shares.len()).map(takers_with_gain).collect();

        let mut equal_steps = Vec::new();
        for &group in &self.shards[shard].movable {
            let replicas = self.layout.placements[group];
            for giver in replicas.iter().filter(|giver| !takers_of[*giver].is_empty()) {
                let allowed = self.layout.takers(self.room.takers(group, takers_of[giver]), replicas, giver);
                equal_steps.extend(allowed.iter().map(|taker| Step { group, giver, taker, gain }));
            }
            if equal_steps.len() >= EQUAL_MOVES_MAX {
                break;
            }
        }

        let shares_nodes = |step: &&Step| self.shards[shard].placements.contains(&self.target_of(**step));
        equal_steps.iter().find(shares_nodes).or(equal_steps.first()).copied()
    }

    fn target_of(&self, step: Step) -> NodeSet {
        self.layout.placements[step.group].without(step.giver).with(step.taker)
    }

    fn take_step(&mut self, shard: usize, step: Step) -> GroupMove {
        self.giving.remove(step.group, NodeSet::EMPTY.with(step.giver));
        self.taking.add(step.group, NodeSet::EMPTY.with(step.taker));
        self.room.take(step.group, NodeSet::EMPTY.with(step.taker));

        let target = self.target_of(step);
        self.shards[shard].movable.retain(|group| *group != step.group);
        self.shards[shard].placements.insert(target);
        self.layout.move_to(step.group, target)
    }
}

/// For each node, the nodes to which it could give its replica of one of these groups.
fn takers_by_giver(layout: &Layout<'_>, room: &Room<'_>, groups: &[usize]) -> Vec<NodeSet> {
    let mut takers = vec![NodeSet::EMPTY; layout.topology.nodes.len()];
    for group in groups {
        let replicas = layout.placements[*group];
        let with_room = room.takers(*group, layout.lasting());
        for giver in replicas.iter() {
            takers[giver] = takers[giver] | layout.takers(with_room, replicas, giver);
        }
    }
    takers
}

/// The share of each node. A node that is leaving or lost has none.
fn shares(layout: &Layout<'_>) -> Vec<usize> {
    let nodes = layout.lasting().len();
    let on_lost_nodes: usize = (layout.staying & layout.lost).iter().map(|node| layout.loads.of_node(node)).sum();
    let replicas = ((layout.placements.len() - 1) * layout.group_size()).saturating_sub(on_lost_nodes);

    let mut shares = vec![0; layout.topology.nodes.len()];
    for (rank, node) in layout.lasting().iter().enumerate() {
        shares[node] = replicas / nodes + usize::from(rank < replicas % nodes);
    }
    shares
}
