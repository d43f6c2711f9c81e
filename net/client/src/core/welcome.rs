//! Welcome: how the client discovers its cluster and tracks nodes that join and leave.
//!
//! Every `Welcome` carries the node's topology. The client adopts a topology with a higher epoch: it starts to use new
//! nodes and closes connections to removed ones. It also adopts a node's own number of shards. These events trigger a refresh, over a dedicated connection to any
//! node:
//!
//! ```text
//!   nothing known yet ─────────────────────────┐
//!   the caller asks for an unknown node ───────┤
//!   NotLeader or Moved names an unknown node ──┼──▶ wanted ── pause over ──▶ Hello ──▶ Welcome ── newer ──▶ replace
//!   a node could not be reached several times ─┤       ▲                                  └─ same or older: longer pause
//!   a watching caller requests a refresh ──────┘       └── no answer: the next node
//! ```
//!
//! Invariants: the epoch never decreases; the number of groups never changes; a request in flight to a removed node is
//! treated as if its connection broke; only one refresh runs at a time, with increasing backoff.
//!
//! The core never refreshes without one of these triggers.

use super::connection::ConnectionState;
use super::protocol::{Destination, ProtocolError};
use super::routing::NO_ENDPOINT;
use super::slab::{RequestKind, SlotList};
use super::{Action, Core};
use crate::{Address, ClientError};
use ringraft_net::frame;
use ringraft_net::link::{ceiling_us, jittered_us};
use ringraft_net::wire::{self, RefusalCode, Welcome};

impl Core {
    /// Starts discovery, unless the cluster is known or discovery is already running.
    pub(super) fn bootstrap(&mut self, now_us: u64) {
        if !self.routing.is_known() {
            self.refresh_topology(now_us);
        }
    }

    /// Refreshes the topology, unless one was received within the last `fresh_us`. For callers that send no requests
    /// and so would not otherwise learn of new nodes.
    pub fn look(&mut self, fresh_us: u64, now_us: u64) {
        if !self.routing.is_known() || now_us.saturating_sub(self.bootstrap.refreshed_at_us) >= fresh_us {
            self.refresh_topology(now_us);
        }
    }

    /// Asks some node for the topology, now or when the pause is over.
    pub(super) fn refresh_topology(&mut self, now_us: u64) {
        self.bootstrap.wanted = true;
        if self.bootstrap.connection.is_some() {
            return;
        }
        if now_us < self.bootstrap.retry_at_us {
            self.note_timer(self.bootstrap.retry_at_us);
            return;
        }
        let address = self.someone();
        let to = Destination::any_shard(self.routing.cluster.or(self.options.cluster));
        self.bootstrap.connection = self.open(address, NO_ENDPOINT, to, now_us);
    }

    /// The next node to query. Prefers connected nodes, then rotates through all known and seed addresses.
    fn someone(&mut self) -> Address {
        let turn = self.bootstrap.next_endpoint;
        self.bootstrap.next_endpoint += 1;
        let is_ready =
            |connection_index: &u32| self.connections[*connection_index as usize].state == ConnectionState::Ready;
        let endpoints = &self.routing.endpoints;
        if self.bootstrap.attempts.is_multiple_of(2) {
            let ready = || endpoints.iter().filter(|endpoint| endpoint.connections.iter().any(is_ready));
            let chosen = ready().nth(turn % ready().count().max(1));
            if let Some(address) = chosen.and_then(|endpoint| endpoint.address.clone()) {
                return address;
            }
        }
        let known =
            endpoints.iter().filter(|endpoint| endpoint.shard == 0).filter_map(|endpoint| endpoint.address.clone());
        let all: Vec<_> = known.chain(self.options.endpoints.iter().copied().map(Address::from)).collect();
        all[turn % all.len()].clone()
    }

    /// Backs off after a refresh that found nothing new.
    pub(super) fn lose_bootstrap(&mut self, now_us: u64) {
        self.bootstrap.connection = None;
        let ceiling = ceiling_us(self.times.backoff_min_us, self.times.backoff_max_us, self.bootstrap.attempts);
        self.bootstrap.attempts = self.bootstrap.attempts.saturating_add(1);
        self.bootstrap.retry_at_us = now_us + jittered_us(ceiling, &mut self.random);
        self.note_timer(self.bootstrap.retry_at_us);
    }

    /// Fails the requests that wait for the cluster if `error` shows that no node will accept this client.
    pub(super) fn note_refusal(&mut self, connection_index: u32, error: &ProtocolError, now_us: u64) {
        if self.connections[connection_index as usize].endpoint == NO_ENDPOINT
            && let Some(refusal) = error.lasting_refusal()
        {
            // Try the next seed address: this one may now belong to another cluster while the others are still correct.
            let is_stranger = matches!(refusal, ClientError::Refused { code: RefusalCode::Cluster, .. });
            if is_stranger && self.bootstrap.next_endpoint < self.options.endpoints.len() {
                self.bootstrap.connection = None;
                return self.refresh_topology(now_us);
            }
            self.fail_unrouted(&refusal);
            self.refusal = Some(refusal);
        }
    }

    pub(super) fn welcomed(&mut self, connection_index: u32, welcome: &Welcome, now_us: u64) -> Result<(), String> {
        let first = self.connections[connection_index as usize].endpoint == NO_ENDPOINT;
        let newer = self.learn(welcome, connection_index)?;
        self.bootstrap.refreshed_at_us = now_us;
        if first {
            self.bootstrap.wanted = false;
            if newer {
                self.bootstrap.connection = None;
                self.bootstrap.attempts = 0;
            } else {
                self.lose_bootstrap(now_us);
            }
        }
        // The new topology may give this node another address. Then treat the connection as a discovery connection.
        let homeless = self.connections[connection_index as usize].endpoint == NO_ENDPOINT;
        if !homeless || self.keep(connection_index, welcome) {
            let connection = &mut self.connections[connection_index as usize];
            connection.state = ConnectionState::Ready;
            let endpoint = connection.endpoint as usize;
            self.routing.endpoints[endpoint].attempts = 0;
            self.routing.endpoints[endpoint].retry_at_us = 0;
        }
        self.route_all(now_us);
        self.pump_all(now_us);
        Ok(())
    }

    /// Adopts new information from a `Welcome`. Returns whether it had a new topology.
    fn learn(&mut self, welcome: &Welcome, connection_index: u32) -> Result<bool, String> {
        let topology = &welcome.topology;
        if self.routing.is_known() && !self.routing.is_news(welcome) {
            self.routing.learn_leaders(&topology.leaders);
            return Ok(false);
        }
        if !self.routing.is_known() {
            let sensible = self.routing.learn(welcome.cluster, topology);
            return sensible.then_some(true).ok_or_else(|| String::from("it reports an invalid topology"));
        }
        if !self.routing.can_follow(topology) {
            return Err(String::from("it reports a topology that does not follow from the previous one"));
        }
        self.follow(welcome, connection_index);
        if self.routing.find(welcome.node, welcome.shard).is_none() {
            return Err(String::from("it is not part of the topology that it reports"));
        }
        Ok(true)
    }

    /// Switches to a newer topology and closes connections to removed nodes, except `kept`, which the caller handles.
    fn follow(&mut self, welcome: &Welcome, kept: u32) {
        self.statistics.topologies += 1;
        let is_ready =
            |connection_index: u32| self.connections[connection_index as usize].state == ConnectionState::Ready;
        let moves = self.routing.follow(welcome, is_ready);
        for connection_index in 0..self.connections.len() as u32 {
            let connection = &mut self.connections[connection_index as usize];
            if connection.state == ConnectionState::Free || connection.endpoint == NO_ENDPOINT {
                continue;
            }
            match moves[connection.endpoint as usize] {
                Some(endpoint) => {
                    connection.endpoint = endpoint;
                    self.routing.endpoints[endpoint as usize].connections.push(connection_index);
                }
                None if connection_index == kept => connection.endpoint = NO_ENDPOINT,
                None => {
                    connection.endpoint = NO_ENDPOINT;
                    self.actions.push_back(Action::Close { connection: self.id_of(connection_index) });
                    self.free(connection_index);
                }
            }
        }
        self.fail_statuses_of_strangers();
    }

    /// Keeps a discovery connection if its endpoint needs another connection; otherwise closes it.
    fn keep(&mut self, connection_index: u32, welcome: &Welcome) -> bool {
        let missing = self
            .routing
            .find(welcome.node, welcome.shard)
            .filter(|endpoint| self.routing.endpoints[*endpoint as usize].connections.len() < self.options.connections);
        if let Some(endpoint) = missing {
            self.connections[connection_index as usize].endpoint = endpoint;
            self.routing.endpoints[endpoint as usize].connections.push(connection_index);
            return true;
        }
        self.actions.push_back(Action::Close { connection: self.id_of(connection_index) });
        self.free(connection_index);
        false
    }

    fn fail_statuses_of_strangers(&mut self) {
        let mut kept = SlotList::new();
        while let Some(index) = self.statuses.front() {
            self.unlist(index);
            let (node, shard) = self.slab.get(index).asked;
            if self.routing.find(node, shard).is_some() {
                self.slab.push_back(&mut kept, index);
            } else {
                self.fail(index, ClientError::no_such_shard(node, shard));
            }
        }
        self.statuses = kept;
    }

    /// Routes the requests that were waiting for the cluster to become known.
    fn route_all(&mut self, now_us: u64) {
        while let Some(index) = self.unrouted.front() {
            self.unlist(index);
            let slot = self.slab.get_mut(index);
            if slot.kind == RequestKind::Status {
                let (node, shard) = slot.asked;
                if self.routing.find(node, shard).is_none() {
                    self.fail(index, ClientError::no_such_shard(node, shard));
                    continue;
                }
            } else {
                let head = frame::head_of(&slot.frame);
                let group = wire::view_request(head).map_err(|error| error.to_string()).and_then(|request| {
                    wire::group_of_request(request, self.routing.groups.len() as u32).map_err(|error| error.to_string())
                });
                match group {
                    Ok(group) => slot.group = group,
                    Err(message) => {
                        self.fail(index, ClientError::BadRequest { message });
                        continue;
                    }
                }
            }
            self.first_try(index, true, now_us);
        }
    }

    fn fail_unrouted(&mut self, error: &ClientError) {
        while let Some(index) = self.unrouted.front() {
            self.unlist(index);
            self.fail(index, error.clone());
        }
    }
}
