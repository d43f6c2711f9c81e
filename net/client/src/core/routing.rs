//! Routing: the client's view of the cluster's nodes, shards, groups and leaders.
//!
//! Invariants:
//! - The endpoints of a node are consecutive, in the order of its shards.
//! - While a cluster changes its number of shards, its nodes have different numbers. Each node's own report counts.
//! - A group's leader is either one that a node reported or unknown, in which case the nodes are tried in turn.
//!
//! Connections appear here only as indexes into the connection table.

use super::session::ClientSession;
use super::slab::{NONE, SlotList};
use crate::Address;
use ringraft_net::limits::NODES_MAX;
use ringraft_net::slots;
use ringraft_net::wire::{Topology, Welcome};
use std::collections::BTreeMap;
use std::ops::Range;

/// One shard of one node.
#[derive(Debug)]
pub(super) struct Endpoint {
    pub(super) node: u64,
    /// Index of that node.
    pub(super) node_index: usize,
    pub(super) shard: u16,
    /// `None` if the topology has no valid address for this shard.
    pub(super) address: Option<Address>,
    /// Indexes into the connection table.
    pub(super) connections: Vec<u32>,
    /// Round-robin cursor into `connections`.
    pub(super) turn: usize,
    pub(super) attempts: u32,
    /// Earliest time to dial again.
    pub(super) retry_at_us: u64,
}

/// One group.
#[derive(Debug)]
pub(super) struct GroupRoute {
    /// The shard that hosts the group, on nodes that have [`Routing::shards`] shards.
    pub(super) shard: u16,
    /// Index of the leader's node, if known.
    pub(super) leader: Option<usize>,
    /// Index of the node to try while the leader is unknown.
    pub(super) guess: usize,
    pub(super) attempts: u32,
    /// Nothing is sent to the group before this time.
    pub(super) paused_until_us: u64,
    /// No waiting write is sent before this time, because the group has no space. Reads go on.
    pub(super) writes_paused_until_us: u64,
    pub(super) session: ClientSession,
    /// The request that opens the session, while it waits.
    pub(super) opening: SlotList,
    pub(super) reads: SlotList,
    /// Reads that any replica may answer: they do not wait for the leader.
    pub(super) replica_reads: SlotList,
    pub(super) writes: SlotList,
}

impl GroupRoute {
    /// Whether the group has no waiting requests.
    #[inline]
    pub(super) fn is_quiet(&self) -> bool {
        self.reads.is_empty() && self.replica_reads.is_empty() && self.writes.is_empty() && self.opening.is_empty()
    }
}

/// The cluster as far as known; empty at first.
#[derive(Debug, Default)]
pub(super) struct Routing {
    pub(super) cluster: Option<[u8; 16]>,
    /// The topology's epoch; never decreases.
    pub(super) epoch: u64,
    /// The largest number of shards of any node.
    pub(super) shards: u16,
    pub(super) nodes: Vec<u64>,
    /// The endpoints of each node.
    spans: Vec<Range<u32>>,
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) groups: Vec<GroupRoute>,
}

impl Routing {
    /// The cluster is known.
    #[inline]
    pub(super) fn is_known(&self) -> bool {
        !self.groups.is_empty()
    }

    /// Adopts the first topology received. Returns `false` if it is invalid.
    pub(super) fn learn(&mut self, cluster: [u8; 16], topology: &Topology) -> bool {
        let Topology { groups, shards, nodes, leaders, .. } = topology;
        if !is_sensible(topology) {
            return false;
        }
        self.cluster = Some(cluster);
        self.epoch = topology.epoch;
        self.set_nodes(addresses_of(topology));
        self.groups = (0..*groups)
            .map(|group| {
                let reported = leaders.get(group as usize).copied().flatten();
                let leader = reported.and_then(|node| self.node_index_of(node));
                GroupRoute::new(slots::shard_of_group(group, *shards), leader, group as usize % nodes.len())
            })
            .collect();
        true
    }

    fn set_nodes(&mut self, nodes: NodeAddresses) {
        (self.nodes, self.spans, self.endpoints) = Default::default();
        for (node_index, (node, addresses)) in nodes.into_iter().enumerate() {
            let first = self.endpoints.len() as u32;
            let endpoints = addresses.into_iter().zip(0..);
            self.endpoints.extend(endpoints.map(|(address, shard)| Endpoint::new(node, node_index, shard, address)));
            self.nodes.push(node);
            self.spans.push(first..self.endpoints.len() as u32);
        }
        let shards = self.spans.iter().map(Range::len).max().unwrap_or(0) as u16;
        if std::mem::replace(&mut self.shards, shards) != shards {
            (0..).zip(&mut self.groups).for_each(|(group, state)| state.shard = slots::shard_of_group(group, shards));
        }
    }

    /// Whether `topology` could be a later version of this cluster's topology.
    pub(super) fn can_follow(&self, topology: &Topology) -> bool {
        is_sensible(topology) && topology.groups as usize == self.groups.len()
    }

    /// Whether a `Welcome` has a newer topology, or shows that its node's number of shards has changed.
    pub(super) fn is_news(&self, welcome: &Welcome) -> bool {
        let differs = |node_index: usize| self.spans[node_index].len() != usize::from(welcome.topology.shards);
        welcome.topology.epoch > self.epoch || self.node_index_of(welcome.node).is_some_and(differs)
    }

    fn endpoints_of(&self, node_index: usize) -> &[Endpoint] {
        let span = &self.spans[node_index];
        &self.endpoints[span.start as usize..span.end as usize]
    }

    /// The nodes and their addresses after a `Welcome`. The sender lists every node with the sender's own number of
    /// shards, so for a node with a ready connection the client keeps the number that this node reported itself.
    fn nodes_after(&self, welcome: &Welcome, is_ready: impl Fn(u32) -> bool) -> NodeAddresses {
        let known =
            |node_index| self.endpoints_of(node_index).iter().map(|endpoint| endpoint.address.clone()).collect();
        let mut shown = addresses_of(&welcome.topology);
        if welcome.topology.epoch <= self.epoch {
            let mut own = shown.into_iter().find(|(node, _)| *node == welcome.node);
            let mut pick =
                |(node_index, &node)| own.take_if(|own| own.0 == node).unwrap_or_else(|| (node, known(node_index)));
            return self.nodes.iter().enumerate().map(&mut pick).collect();
        }
        for (node, addresses) in shown.iter_mut().filter(|(node, _)| *node != welcome.node) {
            let Some(node_index) = self.node_index_of(*node) else { continue };
            let mut connections = self.endpoints_of(node_index).iter().flat_map(|endpoint| &endpoint.connections);
            if self.spans[node_index].len() != addresses.len() && connections.any(|connection| is_ready(*connection)) {
                *addresses = known(node_index);
            }
        }
        shown
    }

    /// Adopts the topology of a `Welcome`, which must pass [`Routing::can_follow`]. Returns the new index of each old
    /// endpoint whose shard still has the same address. Afterwards no endpoint lists any connection.
    pub(super) fn follow(&mut self, welcome: &Welcome, is_ready: impl Fn(u32) -> bool) -> Vec<Option<u32>> {
        let (topology, nodes) = (&welcome.topology, self.nodes_after(welcome, is_ready));
        let (old_nodes, old_endpoints) = (std::mem::take(&mut self.nodes), std::mem::take(&mut self.endpoints));
        self.epoch = self.epoch.max(topology.epoch);
        self.set_nodes(nodes);
        let new: BTreeMap<_, _> =
            self.endpoints.iter().zip(0_u32..).map(|(state, at)| (state.identity(), at)).collect();
        let moves: Vec<_> = old_endpoints.iter().map(|old| new.get(&old.identity()).copied()).collect();
        for (old, now) in old_endpoints.iter().zip(&moves) {
            if let Some(now) = now {
                let state = &mut self.endpoints[*now as usize];
                state.attempts = old.attempts;
                state.retry_at_us = old.retry_at_us;
            }
        }
        let new_indexes: Vec<_> = old_nodes.iter().map(|node| self.node_index_of(*node)).collect();
        let nodes = self.nodes.len();
        for (group, state) in self.groups.iter_mut().enumerate() {
            state.leader = state.leader.and_then(|node_index| new_indexes[node_index]);
            state.guess = new_indexes[state.guess].unwrap_or(group % nodes);
        }
        self.learn_leaders(&topology.leaders);
        moves
    }

    /// Fills in unknown leaders from another node's list.
    pub(super) fn learn_leaders(&mut self, leaders: &[Option<u64>]) {
        for (group, leader) in leaders.iter().enumerate().take(self.groups.len()) {
            let node_index = leader.and_then(|node| self.node_index_of(node));
            let known = &mut self.groups[group].leader;
            *known = known.or(node_index);
        }
    }

    pub(super) fn node_index_of(&self, node: u64) -> Option<usize> {
        self.nodes.iter().position(|&known| known == node)
    }

    /// The endpoint of a node that hosts a group.
    #[inline]
    pub(super) fn endpoint_of(&self, node_index: usize, group: u32) -> u32 {
        let span = &self.spans[node_index];
        let shards = span.len() as u16;
        let shard = if shards == self.shards {
            self.groups[group as usize].shard
        } else {
            slots::shard_of_group(group, shards)
        };
        span.start + u32::from(shard)
    }

    /// The endpoint of a node's shard.
    pub(super) fn find(&self, node: u64, shard: u16) -> Option<u32> {
        self.spans[self.node_index_of(node)?].clone().nth(usize::from(shard))
    }

    /// The endpoint to send a group's requests to.
    #[inline]
    pub(super) fn target(&self, group: u32) -> u32 {
        let state = &self.groups[group as usize];
        self.endpoint_of(state.leader.unwrap_or(state.guess), group)
    }

    /// Moves the search for a group's leader past the endpoints that have failed repeatedly, and may not be dialed yet.
    pub(super) fn skip_unreachable(&mut self, group: u32, now_us: u64) {
        for _ in 0..self.nodes.len() {
            let target = self.target(group);
            let endpoint = &self.endpoints[target as usize];
            if endpoint.attempts < 2 || endpoint.retry_at_us <= now_us || !endpoint.connections.is_empty() {
                return;
            }
            self.forget_leader(group, target);
        }
    }

    /// Records that endpoint `asked` does not lead the group. Moves on to the next node unless another leader is known.
    pub(super) fn forget_leader(&mut self, group: u32, asked: u32) {
        let nodes = self.nodes.len();
        let asked = self.endpoints[asked as usize].node_index;
        let state = &mut self.groups[group as usize];
        if state.leader == Some(asked) {
            state.leader = None;
        }
        if state.leader.is_none() && state.guess == asked {
            state.guess = (asked + 1) % nodes;
        }
    }
}

/// Each node, with the address of each of its shards.
type NodeAddresses = Vec<(u64, Vec<Option<Address>>)>;

fn addresses_of(topology: &Topology) -> NodeAddresses {
    let parsed = |addresses: &[String]| addresses.iter().map(|address| Address::parse(address)).collect();
    topology.nodes.iter().map(|node| (node.node, parsed(&node.addresses))).collect()
}

fn is_sensible(topology: &Topology) -> bool {
    let Topology { groups, shards, nodes, .. } = topology;
    (1..=u32::from(slots::SLOTS)).contains(groups)
        && *shards >= 1
        && !nodes.is_empty()
        && nodes.len() <= NODES_MAX
        && nodes.iter().all(|node| node.addresses.len() == usize::from(*shards))
}

impl Endpoint {
    /// The endpoint's identity. Its connections are usable only while this stays the same.
    fn identity(&self) -> (u64, u16, Option<&Address>) {
        (self.node, self.shard, self.address.as_ref())
    }

    fn new(node: u64, node_index: usize, shard: u16, address: Option<Address>) -> Self {
        Self { node, node_index, shard, address, connections: Vec::new(), turn: 0, attempts: 0, retry_at_us: 0 }
    }
}

impl GroupRoute {
    fn new(shard: u16, leader: Option<usize>, guess: usize) -> Self {
        Self {
            shard,
            leader,
            guess: leader.unwrap_or(guess),
            attempts: 0,
            paused_until_us: 0,
            writes_paused_until_us: 0,
            session: ClientSession::new(),
            opening: SlotList::new(),
            reads: SlotList::new(),
            replica_reads: SlotList::new(),
            writes: SlotList::new(),
        }
    }
}

/// The endpoint of a connection that was opened before the cluster was known.
pub(super) const NO_ENDPOINT: u32 = NONE;
