//! Dispatch: writes waiting requests to connections, and requeues them when a connection breaks.
//!
//! An endpoint is one shard of one node. To pump a list is to send as many of its requests as can be sent now.
//!
//! Invariants: until it can be sent, a request waits on exactly one list (its group's, or the client's while the
//! cluster is unknown). Every event that may unblock a list pumps it: a connection becomes ready, a session opens, a
//! session window advances, a leader becomes known, or a backoff ends.
//!
//! Replies are handled in `incoming.rs`.

use super::connection::{ConnectionState, PooledConnection};
use super::overdue::OVERDUE_US;
use super::protocol::Destination;
use super::routing::NO_ENDPOINT;
use super::session::{self, Numbers};
use super::slab::{RequestKind, SlotList, SlotLocation};
use super::{Action, ConnectionId, Core, Times};
use crate::{Address, ClientError};
use std::io;

use ringraft_net::frame;
use ringraft_net::link::{ceiling_us, jittered_us};
use ringraft_net::wire::{self, Consistency, OperationRef, RequestRef};

/// Maximum number of concurrent handshakes with one shard. A client that is short of CPU and starts many handshakes at
/// once would finish none of them before the timeout.
const OPENING_MAX: usize = 8;
/// Number of consecutive redirects that are followed without backoff.
pub(super) const REDIRECTS_AT_ONCE: u32 = 4;
/// During this many attempts to find a group's leader, the backoff is capped at a quarter of its usual maximum. With
/// the default settings, these attempts last longer than an election.
const ELECTION_ATTEMPTS: u32 = 48;
/// After this many failed attempts to reach a node, the client checks that it is still a member.
const ATTEMPTS_UNTIL_REFRESH: u32 = 8;
/// Maximum number of connections: a table index must fit in 16 bits.
const CONNECTIONS_MAX: usize = 1 << 16;

/// Whether a write has what it needs to be sent.
enum Prepared {
    Yes,
    Blocked,
    Gone,
}

impl Core {
    /// Assigns session numbers to a new write, unless other writes are waiting or the group is backing off.
    #[inline]
    pub(super) fn numbers_at_once(&mut self, group: u32, now_us: u64) -> Option<Numbers> {
        let state = &mut self.routing.groups[group as usize];
        if !self.options.sessions || !state.writes.is_empty() || now_us < state.paused_until_us {
            return None;
        }
        state.session.assign(self.options.session_window_max)
    }

    /// Sends a new request, or queues it.
    #[inline]
    pub(super) fn first_try(&mut self, index: u32, known: bool, now_us: u64) {
        if !known {
            self.slab.get_mut(index).location = SlotLocation::Unrouted;
            self.slab.push_back(&mut self.unrouted, index);
            self.bootstrap(now_us);
            return;
        }
        let slot = self.slab.get(index);
        let (kind, group) = (slot.kind, slot.group);
        let numbered = kind != RequestKind::Write || slot.sequence != 0 || !self.options.sessions;
        let free = match kind {
            RequestKind::Status => true,
            RequestKind::StaleRead | RequestKind::ReplicaRead => true,
            RequestKind::Read | RequestKind::LeaderCheck => self.is_first(group, |state| state.reads, now_us),
            RequestKind::Write | RequestKind::OpenSession => self.is_first(group, |state| state.writes, now_us),
        };
        if !(free && numbered && self.send(index, now_us)) {
            self.wait(index, false);
            if kind == RequestKind::Status {
                self.pump_statuses(now_us);
            } else {
                self.pump(group, now_us);
            }
        }
    }

    #[inline]
    fn is_first(&self, group: u32, list: impl Fn(&super::routing::GroupRoute) -> SlotList, now_us: u64) -> bool {
        let state = &self.routing.groups[group as usize];
        now_us >= state.paused_until_us && list(state).is_empty()
    }

    /// Puts a request on its wait list. It must not be on any list yet.
    pub(super) fn wait(&mut self, index: u32, front: bool) {
        let slot = self.slab.get_mut(index);
        slot.location = SlotLocation::Waiting;
        let (kind, group) = (slot.kind, slot.group as usize);
        let list = match kind {
            RequestKind::Status => &mut self.statuses,
            RequestKind::Read | RequestKind::LeaderCheck => &mut self.routing.groups[group].reads,
            RequestKind::StaleRead | RequestKind::ReplicaRead => &mut self.routing.groups[group].replica_reads,
            RequestKind::Write => &mut self.routing.groups[group].writes,
            RequestKind::OpenSession => &mut self.routing.groups[group].opening,
        };
        if front { self.slab.push_front(list, index) } else { self.slab.push_back(list, index) }
    }

    /// Takes a waiting, unrouted or sent request from its list.
    #[inline]
    pub(super) fn unlist(&mut self, index: u32) {
        let slot = self.slab.get(index);
        let (kind, group) = (slot.kind, slot.group as usize);
        let list = match slot.location {
            SlotLocation::Free => return,
            SlotLocation::Unrouted => &mut self.unrouted,
            SlotLocation::Sent { connection } | SlotLocation::Abandoned { connection } => {
                &mut self.connections[connection as usize].sent
            }
            SlotLocation::Waiting => match kind {
                RequestKind::Status => &mut self.statuses,
                RequestKind::Read | RequestKind::LeaderCheck => &mut self.routing.groups[group].reads,
                RequestKind::StaleRead | RequestKind::ReplicaRead => &mut self.routing.groups[group].replica_reads,
                RequestKind::Write => &mut self.routing.groups[group].writes,
                RequestKind::OpenSession => &mut self.routing.groups[group].opening,
            },
        };
        self.slab.remove(list, index);
    }

    /// Sends as many of a group's waiting requests as possible.
    pub(super) fn pump(&mut self, group: u32, now_us: u64) {
        let state = &self.routing.groups[group as usize];
        if now_us < state.paused_until_us {
            let until = state.paused_until_us;
            self.note_timer(until);
            return;
        }
        self.routing.skip_unreachable(group, now_us);
        self.pump_replica_reads(group, now_us);
        while let Some(index) = self.routing.groups[group as usize].reads.front() {
            if !self.send_waiting(index, now_us) {
                break;
            }
        }
        let until = self.routing.groups[group as usize].writes_paused_until_us;
        if now_us < until {
            return self.note_timer(until);
        }
        self.pump_opening(group, now_us);
        while let Some(index) = self.routing.groups[group as usize].writes.front() {
            match self.prepare(index, now_us) {
                Prepared::Gone => {}
                Prepared::Blocked => break,
                Prepared::Yes if self.send_waiting(index, now_us) => {}
                Prepared::Yes => break,
            }
        }
    }

    /// Tries each node in turn. If no node can take the first read, none can take the reads after it.
    fn pump_replica_reads(&mut self, group: u32, now_us: u64) {
        let mut turns = self.routing.nodes.len();
        while turns > 0
            && let Some(index) = self.routing.groups[group as usize].replica_reads.front()
        {
            turns = if self.send_waiting(index, now_us) { self.routing.nodes.len() } else { turns - 1 };
        }
    }

    fn pump_opening(&mut self, group: u32, now_us: u64) {
        let Some(index) = self.routing.groups[group as usize].opening.front() else { return };
        if self.routing.groups[group as usize].writes.is_empty() {
            // Nobody needs the session any more.
            self.unlist(index);
            self.fail(index, ClientError::DeadlineExceeded { outcome_unknown: false });
        } else {
            self.send_waiting(index, now_us);
        }
    }

    pub(super) fn pump_statuses(&mut self, now_us: u64) {
        let mut next = self.statuses.front();
        while let Some(index) = next {
            // Each request targets its own shard, so an unreachable shard must not block the others.
            next = self.slab.after(index);
            self.send_waiting(index, now_us);
        }
    }

    /// Sends a waiting request. Returns `false`, and leaves the request on its list, if no connection is ready.
    fn send_waiting(&mut self, index: u32, now_us: u64) -> bool {
        let Some(connection_index) = self.choose(index, now_us) else { return false };
        self.unlist(index);
        self.transmit(index, connection_index, now_us);
        true
    }

    /// Sends a request that is on no list. Returns `false`, without queueing it, if it cannot be sent.
    #[inline]
    fn send(&mut self, index: u32, now_us: u64) -> bool {
        let Some(connection_index) = self.choose(index, now_us) else { return false };
        self.transmit(index, connection_index, now_us);
        true
    }

    #[inline]
    pub(super) fn transmit(&mut self, index: u32, connection_index: u32, now_us: u64) {
        let correlation = self.slab.next_correlation(index);
        let slot = self.slab.get_mut(index);
        frame::set_correlation(&mut slot.frame, correlation);
        let connection = &mut self.connections[connection_index as usize];
        slot.location = SlotLocation::Sent { connection: connection_index };
        slot.sent_us = now_us;
        slot.stream_offset = connection.outgoing.end_total();
        connection.outgoing.tail().extend_from_slice(&slot.frame);
        self.slab.push_back(&mut connection.sent, index);
        self.statistics.sends += 1;
        self.mark_writable(connection_index);
        self.note_timer(now_us + self.times.stall_us.min(OVERDUE_US));
    }

    #[inline]
    pub(super) fn mark_writable(&mut self, connection_index: u32) {
        let connection = &mut self.connections[connection_index as usize];
        if !connection.writable {
            connection.writable = true;
            let id = self.id_of(connection_index);
            self.writable.push_back(id);
        }
    }

    /// Picks a ready connection for a request. If there is none, starts connecting.
    #[inline]
    fn choose(&mut self, index: u32, now_us: u64) -> Option<u32> {
        let slot = self.slab.get(index);
        let endpoint = match slot.kind {
            RequestKind::Status => {
                let (node, shard) = slot.asked;
                self.routing.find(node, shard)?
            }
            RequestKind::StaleRead | RequestKind::ReplicaRead => {
                self.stale_turn += 1;
                // Prefer the near node only on the first attempt.
                let near = self.options.near.filter(|_| slot.sent_us == 0);
                let near = near.and_then(|node| self.routing.node_index_of(node));
                let turn = near.unwrap_or(self.stale_turn % self.routing.nodes.len());
                let any = self.routing.endpoint_of(turn, slot.group);
                if let Some(connection_index) = self.ready_connection(any, now_us) {
                    return Some(connection_index);
                }
                self.routing.target(self.slab.get(index).group)
            }
            RequestKind::Read | RequestKind::Write | RequestKind::OpenSession | RequestKind::LeaderCheck => {
                self.routing.target(slot.group)
            }
        };
        self.ready_connection(endpoint, now_us)
    }

    /// The next ready connection of an endpoint; opens those that are missing.
    #[inline]
    pub(super) fn ready_connection(&mut self, endpoint: u32, now_us: u64) -> Option<u32> {
        let state = &mut self.routing.endpoints[endpoint as usize];
        if state.connections.len() < self.options.connections {
            self.open_connections(endpoint, now_us);
        }
        let state = &mut self.routing.endpoints[endpoint as usize];
        for _ in 0..state.connections.len() {
            state.turn += 1;
            if state.turn >= state.connections.len() {
                state.turn = 0;
            }
            let connection_index = state.connections[state.turn];
            if self.connections[connection_index as usize].state == ConnectionState::Ready {
                return Some(connection_index);
            }
        }
        None
    }

    fn open_connections(&mut self, endpoint: u32, now_us: u64) {
        let state = &self.routing.endpoints[endpoint as usize];
        let Some(address) = state.address.clone() else {
            self.note_problem(format!("shard {} of node {} has no usable address", state.shard, state.node), now_us);
            return;
        };
        if now_us < state.retry_at_us {
            let at = state.retry_at_us;
            self.note_timer(at);
            return;
        }
        let to = Destination::shard(self.routing.cluster, state.node, state.shard);
        let is_opening =
            |connection_index: &&u32| self.connections[**connection_index as usize].state != ConnectionState::Ready;
        let opening = state.connections.iter().filter(is_opening).count();
        let missing = (self.options.connections - state.connections.len()).min(OPENING_MAX.saturating_sub(opening));
        for _ in 0..missing {
            let Some(connection_index) = self.open(address.clone(), endpoint, to, now_us) else { return };
            self.routing.endpoints[endpoint as usize].connections.push(connection_index);
        }
    }

    pub(super) fn open(&mut self, address: Address, endpoint: u32, to: Destination, now_us: u64) -> Option<u32> {
        let connection_index = match self.free_connections.pop() {
            Some(connection_index) => {
                self.connections[connection_index as usize].reuse(address.clone(), endpoint, to, now_us);
                connection_index
            }
            None if self.connections.len() >= CONNECTIONS_MAX => return None,
            None => {
                self.connections.push(PooledConnection::new(address.clone(), endpoint, to, now_us));
                (self.connections.len() - 1) as u32
            }
        };
        self.statistics.connects += 1;
        self.actions.push_back(Action::Connect { connection: self.id_of(connection_index), address });
        self.note_timer(now_us + self.times.connect_us.min(OVERDUE_US));
        Some(connection_index)
    }

    /// Gives a write its session numbers if it needs them.
    fn prepare(&mut self, index: u32, now_us: u64) -> Prepared {
        if !self.options.sessions {
            return Prepared::Yes;
        }
        let slot = self.slab.get_mut(index);
        let group = slot.group;
        let session = &mut self.routing.groups[group as usize].session;
        if slot.sequence != 0 {
            if session.is_current(slot.session_generation) {
                return Prepared::Yes;
            }
            if slot.maybe_applied {
                self.unlist(index);
                self.fail(index, ClientError::SessionExpired);
                return Prepared::Gone;
            }
            slot.sequence = 0;
        }
        if let Some(numbers) = session.assign(self.options.session_window_max) {
            slot.sequence = numbers.sequence;
            slot.session_generation = numbers.generation;
            wire::set_session(&mut slot.frame, numbers.client, numbers.sequence, numbers.acknowledged);
            return Prepared::Yes;
        }
        if session.state == session::SessionState::Closed {
            self.open_session(group, now_us);
        }
        Prepared::Blocked
    }

    fn open_session(&mut self, group: u32, now_us: u64) {
        let Some(index) = self.slab.take(0, RequestKind::OpenSession, u64::MAX) else { return };
        self.routing.groups[group as usize].session.state = session::SessionState::Opening;
        let operations = [OperationRef::OpenSession { group }];
        let request = RequestRef {
            client: 0,
            sequence: 0,
            acknowledged: 0,
            consistency: Consistency::Linearizable,
            operations: &operations,
        };
        let slot = self.slab.get_mut(index);
        slot.group = group;
        let bytes = request.append_frame(&mut slot.frame, 0);
        self.slab.pending_bytes += bytes;
        if !self.send(index, now_us) {
            self.wait(index, false);
        }
    }

    /// Backs off from a group, longer each time. Waits at least `at_least_us`, even if a backoff is already running.
    pub(super) fn pause(&mut self, group: u32, at_least_us: u64, now_us: u64) {
        let state = &mut self.routing.groups[group as usize];
        if now_us < state.paused_until_us {
            state.paused_until_us = state.paused_until_us.max(now_us + at_least_us);
            return;
        }
        let Times { backoff_min_us, mut backoff_max_us, .. } = self.times;
        if at_least_us == 0 && state.attempts < ELECTION_ATTEMPTS {
            backoff_max_us = backoff_min_us.max(backoff_max_us / 4);
        }
        let ceiling = ceiling_us(backoff_min_us, backoff_max_us, state.attempts).max(at_least_us);
        state.attempts += 1;
        state.paused_until_us = now_us + jittered_us(ceiling, &mut self.random).max(at_least_us);
        let until = state.paused_until_us;
        self.note_timer(until);
    }

    /// Handles a reply that endpoint `asked` does not lead the group. `leader` is its hint.
    pub(super) fn redirect(&mut self, group: u32, asked: u32, leader: Option<u64>, now_us: u64) {
        self.statistics.redirects += 1;
        if leader.is_some_and(|node| self.routing.node_index_of(node).is_none()) {
            self.refresh_topology(now_us);
        }
        let hint = leader
            .and_then(|node| self.routing.node_index_of(node))
            .filter(|&node_index| self.is_worth_asking(node_index, group, asked));
        let Some(node_index) = hint else {
            // Record a problem only if the node knows no leader. If the leader is known but unreachable, the error of
            // its connection is the better explanation.
            if leader.is_none() {
                let node = self.routing.endpoints[asked as usize].node;
                let remedy =
                    "an election needs a majority of the group's nodes, so check that they run and reach each other";
                self.note_problem(format!("node {node} knows no leader of group {group}; {remedy}"), now_us);
            }
            self.routing.forget_leader(group, asked);
            return self.pause(group, 0, now_us);
        };
        let state = &mut self.routing.groups[group as usize];
        if state.leader == Some(node_index) {
            return;
        }
        state.leader = Some(node_index);
        if state.attempts < REDIRECTS_AT_ONCE {
            state.guess = node_index;
            state.attempts += 1;
        } else {
            // If this hint is wrong too, the search continues with the node after the one that gave the hint, so that
            // every node is eventually asked.
            if state.guess == self.routing.endpoints[asked as usize].node_index {
                state.guess = (state.guess + 1) % self.routing.nodes.len();
            }
            self.pause(group, 0, now_us);
        }
    }

    /// Whether to follow a hint that this node leads the group. A hint is ignored if it names the endpoint that was
    /// just asked, or an endpoint that was recently unreachable.
    fn is_worth_asking(&self, node_index: usize, group: u32, asked: u32) -> bool {
        let endpoint = self.routing.endpoint_of(node_index, group);
        let state = &self.routing.endpoints[endpoint as usize];
        let reachable = state.attempts == 0
            || state.connections.iter().any(|&own| self.connections[own as usize].state == ConnectionState::Ready);
        endpoint != asked && reachable
    }

    /// Sends as many waiting requests as possible, for all groups.
    pub(super) fn pump_all(&mut self, now_us: u64) {
        for group in 0..self.routing.groups.len() {
            if !self.routing.groups[group].is_quiet() {
                self.pump(group as u32, now_us);
            }
        }
        self.pump_statuses(now_us);
    }

    /// The driver's socket is connected.
    pub fn connected(&mut self, connection: ConnectionId, now_us: u64) {
        let Some(connection_index) = self.connection_index_of(connection) else { return };
        let state = &mut self.connections[connection_index as usize];
        if state.state != ConnectionState::Connecting {
            return;
        }
        state.state = ConnectionState::Greeting;
        state.last_activity_us = now_us;
        state.protocol.greet(state.outgoing.tail());
        self.mark_writable(connection_index);
        self.note_timer(now_us + self.times.connect_us.min(OVERDUE_US));
    }

    /// Reports that the driver's socket failed to connect, or broke. The core then forgets the connection.
    pub fn disconnected(&mut self, connection: ConnectionId, now_us: u64) {
        if let Some(connection_index) = self.connection_index_of(connection) {
            self.lose(connection_index, now_us);
        }
    }

    /// Like `disconnected`, with a reason that [`Core::problem`] then reports.
    pub fn broke(&mut self, connection: ConnectionId, reason: &io::Error, now_us: u64) {
        if let Some(connection_index) = self.connection_index_of(connection) {
            self.note_problem(format!("{}: {reason}", self.connections[connection_index as usize].address), now_us);
            self.lose(connection_index, now_us);
        }
    }

    /// Closes a connection on the core's own initiative.
    pub(super) fn give_up(&mut self, connection_index: u32, problem: &str, now_us: u64) {
        self.note_problem(format!("{}: {problem}", self.connections[connection_index as usize].address), now_us);
        self.actions.push_back(Action::Close { connection: self.id_of(connection_index) });
        self.lose(connection_index, now_us);
    }

    fn lose(&mut self, connection_index: u32, now_us: u64) {
        let was_ready = self.connections[connection_index as usize].state == ConnectionState::Ready;
        let endpoint = self.connections[connection_index as usize].endpoint;
        self.free(connection_index);
        if self.bootstrap.connection == Some(connection_index) {
            self.lose_bootstrap(now_us);
        }
        if endpoint == NO_ENDPOINT {
            self.pump_all(now_us);
        } else {
            self.lose_endpoint(endpoint, connection_index, was_ready, now_us);
        }
    }

    /// Frees a connection and recovers its in-flight requests.
    pub(super) fn free(&mut self, connection_index: u32) {
        self.statistics.breaks +=
            u64::from(self.connections[connection_index as usize].state == ConnectionState::Ready);
        while let Some(index) = self.connections[connection_index as usize].sent.back() {
            self.unlist(index);
            self.recover(index, connection_index);
        }
        self.connections[connection_index as usize].state = ConnectionState::Free;
        self.free_connections.push(connection_index);
    }

    /// Retries a request whose connection broke, or fails it with an unknown outcome.
    fn recover(&mut self, index: u32, connection_index: u32) {
        let sent_total = self.connections[connection_index as usize].outgoing.sent_total();
        let slot = self.slab.get_mut(index);
        if matches!(slot.location, SlotLocation::Abandoned { .. }) {
            return self.release(index);
        }
        if slot.kind == RequestKind::Write && sent_total > slot.stream_offset {
            slot.maybe_applied = true;
            // Sequence 0 means that the write has no session, so a retry could apply it twice.
            if slot.sequence == 0 {
                return self.fail(index, ClientError::OutcomeUnknown);
            }
        }
        self.statistics.retries += 1;
        self.wait(index, true);
    }

    fn lose_endpoint(&mut self, endpoint: u32, connection_index: u32, was_ready: bool, now_us: u64) {
        let (min_us, max_us) = (self.times.backoff_min_us, self.times.backoff_max_us);
        let state = &mut self.routing.endpoints[endpoint as usize];
        state.connections.retain(|&other| other != connection_index);
        state.attempts = if was_ready { 0 } else { state.attempts };
        let ceiling = ceiling_us(min_us, max_us, state.attempts);
        state.attempts += 1;
        state.retry_at_us = now_us + jittered_us(ceiling, &mut self.random);
        let (retry_at_us, attempts) = (state.retry_at_us, state.attempts);
        self.note_timer(retry_at_us);
        if attempts % ATTEMPTS_UNTIL_REFRESH == 0 {
            self.refresh_topology(now_us);
        }
        let shard = self.routing.endpoints[endpoint as usize].shard;
        if shard > 0 && !was_ready {
            // The node may have restarted with fewer shards. Connect to its first shard, whose `Welcome` reports the
            // number.
            self.ready_connection(endpoint - u32::from(shard), now_us);
        }
        let others = &self.routing.endpoints[endpoint as usize].connections;
        if !others.iter().any(|&other| self.connections[other as usize].state == ConnectionState::Ready) {
            for group in 0..self.routing.groups.len() as u32 {
                if self.routing.target(group) == endpoint {
                    self.routing.forget_leader(group, endpoint);
                }
            }
        }
        self.pump_all(now_us);
    }
}
