//! Chooses leadership transfers so that every node leads about the same number of groups.
//!
//! ```text
//!   n1 leads 5         n2 leads 4         n3 leads 3        n1 has no group that n3 could lead, but n2 has one:
//!      └── group 8: n2 ──>└── group 5: n3 ──>┘              the chain takes one from n1 and gives one to n3
//! ```
//!
//! Invariants: leadership moves only along a chain whose first node is known to lead at least two more groups than its
//! last. The last link moves first, so every transfer shortens the shortest chain. The process therefore terminates,
//! with the most even assignment (optimal semi-matching by cost-reducing paths; Harvey, Ladner, Lovász, Tamir).
//!
//! The caller decides which nodes are candidates for each group. It may balance one shard at a time. What the nodes lead
//! on the other shards then breaks ties, and decides which of them lead one group more on this one.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use ringraft_raft::NodeId;

/// The current leader and the candidates of each group.
pub(super) struct Leaders {
    /// The nodes being balanced, each with the number of groups that it leads.
    loads: BTreeMap<NodeId, usize>,
    groups: Vec<LedGroup>,
    /// The number of groups with an unknown leader. Any node may lead up to this many more.
    unknown: usize,
    elsewhere: Elsewhere,
}

/// The groups of the other shards.
#[derive(Clone, Default)]
pub(super) struct Elsewhere {
    /// How many of them each node leads.
    pub(super) led: BTreeMap<NodeId, usize>,
    /// How many of them have an unknown leader.
    pub(super) unknown: usize,
}

/// Possible transfers: source node -> target node -> index of the group.
type TransferGraph = BTreeMap<NodeId, BTreeMap<NodeId, usize>>;

/// The link by which the search reached each node; `None` for the start node.
type Reached = BTreeMap<NodeId, Option<(NodeId, usize)>>;

/// A group whose leader may move.
pub(super) struct LedGroup {
    /// The caller's id for the group.
    pub(super) group: u32,
    pub(super) leader: NodeId,
    /// The other nodes that could lead the group.
    pub(super) candidates: Vec<NodeId>,
}

/// A transfer of a group's leadership to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Move {
    pub(super) group: u32,
    pub(super) to: NodeId,
}

impl Leaders {
    /// Starts balancing `nodes`, each with a load of zero.
    pub(super) fn new(nodes: impl IntoIterator<Item = NodeId>) -> Self {
        let loads = nodes.into_iter().map(|node| (node, 0)).collect();
        Self { loads, groups: Vec::new(), unknown: 0, elsewhere: Elsewhere::default() }
    }

    /// Takes the groups of the other shards into account.
    pub(super) fn beside(self, elsewhere: Elsewhere) -> Self {
        Self { elsewhere, ..self }
    }

    /// The groups that a node leads on all shards. It must be among the nodes being balanced.
    fn total(&self, node: NodeId) -> usize {
        self.loads[&node] + self.elsewhere.led.get(&node).copied().unwrap_or(0)
    }

    /// Counts a group for the node that leads it.
    pub(super) fn count(&mut self, leader: NodeId) {
        if let Some(load) = self.loads.get_mut(&leader) {
            *load += 1;
        }
    }

    /// Counts a group whose leader is unknown.
    pub(super) fn count_unknown(&mut self) {
        self.unknown += 1;
    }

    /// The candidate that leads the fewest groups, among the nodes being balanced. The lowest total breaks ties, and then
    /// the lowest id.
    pub(super) fn least(&self, candidates: impl IntoIterator<Item = NodeId>) -> Option<NodeId> {
        let compared = candidates.into_iter().filter(|node| self.loads.contains_key(node));
        compared.min_by_key(|node| (self.loads[node], self.total(*node), *node))
    }

    /// Makes a group movable if its leader is among the nodes being balanced. The group must already be counted.
    pub(super) fn offer(&mut self, mut led: LedGroup) {
        led.candidates.retain(|node| self.loads.contains_key(node) && *node != led.leader);
        if self.loads.contains_key(&led.leader) && !led.candidates.is_empty() {
            self.groups.push(led);
        }
    }

    /// At most `moves_max` moves that make the loads more even, in an order in which they can be made one after another.
    /// No group is named twice.
    pub(super) fn even_out(&mut self, moves_max: usize) -> Vec<Move> {
        let mut moves = Vec::new();
        while moves.len() < moves_max {
            let Some(chain) = self.shortest_chain() else { break };
            for (position, to) in chain.into_iter().rev().take(moves_max - moves.len()) {
                moves.push(self.follow(position, to));
            }
        }

        // Only an even shard serves the totals. Otherwise this could take back the first move of an unfinished chain.
        if moves.is_empty()
            && moves_max > 0
            && let Some((position, to)) = self.link_for_totals()
        {
            moves.push(self.follow(position, to));
        }
        moves
    }

    /// A link (group index, target node) that leaves the loads as even as they are, and is known to even out the totals.
    fn link_for_totals(&self) -> Option<(usize, NodeId)> {
        let unknown_in_all = self.unknown + self.elsewhere.unknown;
        self.groups.iter().enumerate().find_map(|(position, led)| {
            let to = self.least(led.candidates.iter().copied())?;
            let keeps_loads_even = self.loads[&to] + self.unknown < self.loads[&led.leader];
            let evens_totals = self.total(to) + unknown_in_all + 2 <= self.total(led.leader);
            (keeps_loads_even && evens_totals).then_some((position, to))
        })
    }

    /// Applies one link of a chain, and excludes its group from further moves.
    fn follow(&mut self, position: usize, to: NodeId) -> Move {
        let led = &mut self.groups[position];
        let (group, from) = (led.group, led.leader);
        led.candidates.clear();
        for (node, change) in [(from, -1), (to, 1)] {
            let load = self.loads.get_mut(&node).expect("chains link compared nodes");
            *load = load.saturating_add_signed(change);
        }
        Move { group, to }
    }

    /// The links (group index, target node) of the shortest chain that makes the loads more even. Ties go to the chain
    /// whose ends differ most in load.
    fn shortest_chain(&self) -> Option<Vec<(usize, NodeId)>> {
        // A search from any other node would visit all nodes in vain.
        let fewest = self.loads.values().min()?;
        let mut starts = self.loads.iter().filter(|(_, load)| fewest + self.unknown + 2 <= **load).peekable();
        starts.peek()?;

        let links = self.links();
        let chains = starts.filter_map(|(first, most)| {
            let (last, came_by) = self.best_end(*first, &links)?;
            let chain = trace(last, &came_by);
            Some((chain.len(), Reverse(most - self.loads[&last]), chain))
        });
        chains.min_by_key(|(length, difference, _)| (*length, *difference)).map(|(.., chain)| chain)
    }

    /// For each pair of nodes the first group that could move from one to the other.
    fn links(&self) -> TransferGraph {
        let mut links = TransferGraph::new();
        for (position, led) in self.groups.iter().enumerate() {
            for candidate in &led.candidates {
                links.entry(led.leader).or_default().entry(*candidate).or_insert(position);
            }
        }
        links
    }

    /// Searches breadth-first for the nearest node that is known to lead at least two fewer groups than `first`. The
    /// lowest load breaks ties. Also returns the link by which each node was reached.
    fn best_end(&self, first: NodeId, links: &TransferGraph) -> Option<(NodeId, Reached)> {
        let mut came_by = Reached::from([(first, None)]);
        let mut level = vec![first];
        while !level.is_empty() {
            let last = self.least(level.iter().copied())?;
            if self.loads[&last] + self.unknown + 2 <= self.loads[&first] {
                return Some((last, came_by));
            }
            let mut next_level = Vec::new();
            for node in level {
                for (next, position) in links.get(&node).into_iter().flatten() {
                    if let Entry::Vacant(entry) = came_by.entry(*next) {
                        entry.insert(Some((node, *position)));
                        next_level.push(*next);
                    }
                }
            }
            level = next_level;
        }
        None
    }
}

fn trace(last: NodeId, came_by: &Reached) -> Vec<(usize, NodeId)> {
    let mut chain = Vec::new();
    let mut node = last;
    while let Some((before, position)) = came_by[&node] {
        chain.push((position, node));
        node = before;
    }
    chain.reverse();
    chain
}

/// Chooses a leader for each group from its replicas, as evenly as possible.
pub(super) fn preferred(placements: &[Vec<NodeId>]) -> Vec<NodeId> {
    let mut leaders: Vec<NodeId> = Vec::with_capacity(placements.len());
    let mut greedy = Leaders::new(placements.iter().flatten().copied());
    for replicas in placements {
        let leader = greedy.least(replicas.iter().copied()).expect("a group has replicas, all of which are compared");
        greedy.count(leader);
        leaders.push(leader);
    }
    loop {
        let mut even = Leaders::new(placements.iter().flatten().copied());
        for (group, replicas) in (0..).zip(placements) {
            let leader = leaders[group as usize];
            even.count(leader);
            even.offer(LedGroup { group, leader, candidates: replicas.clone() });
        }
        let moves = even.even_out(placements.len());
        if moves.is_empty() {
            return leaders;
        }
        for Move { group, to } in moves {
            leaders[group as usize] = to;
        }
    }
}
