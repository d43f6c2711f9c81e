//! Routing: the client's view of the cluster's nodes, shards, groups and leaders.
//!
//! Invariants: the endpoint index is `node index * shards + shard`; a group's leader is either one that a node reported
//! or unknown, in which case the nodes are tried in turn.
//!
//! Connections appear here only as indexes into the connection table.

use super::{
    session::ClientSession,
    slab::{NONE, SlotList},
};
use crate::client_library::Address;
use crate::{limits::NODES_MAX, slots, wire::Topology};
use std::collections::BTreeMap;

/// One shard of one node.
#[derive(Debug)]
pub(super) struct Endpoint {
    pub(super) node: u64,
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
    pub(super) shard: u16,
    /// Index of the leader's node, if known.
    pub(super) leader: Option<usize>,
    /// Index of the node to try while the leader is unknown.
    pub(super) guess: usize,
    pub(super) attempts: u32,
    /// Nothing is sent to the group before this time.
    pub(super) paused_until_us: u64,
    /// No waiting write is sent before this time, because the group has no room. Reads go on.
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
    pub(super) shards: u16,
    pub(super) nodes: Vec<u64>,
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
        self.shards = *shards;
        self.learn_nodes(topology);
        self.groups = (0..*groups)
            .map(|group| {
                let reported = leaders.get(group as usize).copied().flatten();
                let leader = reported.and_then(|node| self.place_of(node));
                GroupRoute::new(slots::shard_of_group(group, *shards), leader, group as usize % nodes.len())
            })
            .collect();
        true
    }

    fn learn_nodes(&mut self, topology: &Topology) {
        self.epoch = topology.epoch;
        self.nodes = topology.nodes.iter().map(|node| node.node).collect();
        let endpoints = topology.nodes.iter().flat_map(|node| {
            node.addresses.iter().zip(0..).map(|(address, shard)| Endpoint::new(node.node, shard, address))
        });
        self.endpoints = endpoints.collect();
    }

    /// Whether `topology` could be a later version of this cluster's topology.
    pub(super) fn can_follow(&self, topology: &Topology) -> bool {
        is_sensible(topology) && topology.shards == self.shards && topology.groups as usize == self.groups.len()
    }

    /// Adopts the nodes of a newer topology ([`Routing::can_follow`]). Returns the new index of each old endpoint whose
    /// shard still has the same address. Afterwards no endpoint lists any connection.
    pub(super) fn follow(&mut self, topology: &Topology) -> Vec<Option<u32>> {
        let (old_nodes, old_endpoints) = (std::mem::take(&mut self.nodes), std::mem::take(&mut self.endpoints));
        self.learn_nodes(topology);
        let new: BTreeMap<_, _> = self.endpoints.iter().zip(0_u32..).map(|(state, at)| (state.place(), at)).collect();
        let moves: Vec<_> = old_endpoints.iter().map(|old| new.get(&old.place()).copied()).collect();
        for (old, now) in old_endpoints.iter().zip(&moves) {
            if let Some(now) = now {
                let state = &mut self.endpoints[*now as usize];
                (state.attempts, state.retry_at_us) = (old.attempts, old.retry_at_us);
            }
        }
        let places: Vec<_> = old_nodes.iter().map(|node| self.place_of(*node)).collect();
        let nodes = self.nodes.len();
        for (group, state) in self.groups.iter_mut().enumerate() {
            state.leader = state.leader.and_then(|place| places[place]);
            state.guess = places[state.guess].unwrap_or(group % nodes);
        }
        self.learn_leaders(&topology.leaders);
        moves
    }

    /// Fills in unknown leaders from another node's list.
    pub(super) fn learn_leaders(&mut self, leaders: &[Option<u64>]) {
        for (group, leader) in leaders.iter().enumerate().take(self.groups.len()) {
            let place = leader.and_then(|node| self.place_of(node));
            let known = &mut self.groups[group].leader;
            *known = known.or(place);
        }
    }

    pub(super) fn place_of(&self, node: u64) -> Option<usize> {
        self.nodes.iter().position(|&known| known == node)
    }

    #[inline]
    pub(super) fn endpoint_of(&self, node_place: usize, shard: u16) -> u32 {
        (node_place * usize::from(self.shards) + usize::from(shard)) as u32
    }

    /// The endpoint of a node's shard.
    pub(super) fn find(&self, node: u64, shard: u16) -> Option<u32> {
        let place = self.place_of(node)?;
        (shard < self.shards).then(|| self.endpoint_of(place, shard))
    }

    /// The endpoint to send a group's requests to.
    #[inline]
    pub(super) fn target(&self, group: u32) -> u32 {
        let state = &self.groups[group as usize];
        self.endpoint_of(state.leader.unwrap_or(state.guess), state.shard)
    }

    /// Records that endpoint `asked` does not lead the group. Moves on to the next node unless another leader is known.
    pub(super) fn forget_leader(&mut self, group: u32, asked: u32) {
        let nodes = self.nodes.len();
        let asked = asked as usize / usize::from(self.shards);
        let state = &mut self.groups[group as usize];
        if state.leader == Some(asked) {
            state.leader = None;
        }
        if state.leader.is_none() && state.guess == asked {
            state.guess = (asked + 1) % nodes;
        }
    }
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
    fn place(&self) -> (u64, u16, Option<&Address>) {
        (self.node, self.shard, self.address.as_ref())
    }

    fn new(node: u64, shard: u16, address: &str) -> Self {
        Self {
            node,
            shard,
            address: Address::parse(address),
            connections: Vec::new(),
            turn: 0,
            attempts: 0,
            retry_at_us: 0,
        }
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
