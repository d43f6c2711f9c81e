//! The client's core. It makes all decisions and has no I/O and no clock.
//!
//! | part | decides |
//! |---|---|
//! | `protocol` | how a node is greeted and what its frames mean; every connection uses it |
//! | [`Core`] | where requests and status requests go, in which session, and when they are repeated |
//! | [`Conversation`] | which answer belongs to a call to one chosen shard |
//! | [`LeaderSearch`] | which node gets an admin call |
//! | [`Watcher`] | which replica a watch asks, and where it resumes |
//! | `listing` | how the present keys and their changes fit together |
//! | `lock` | when a lock is requested, renewed and released |
//!
//! A driver resolves names and owns the sockets. After every call that may have changed a [`Core`], it must:
//! 1. call [`Core::poll_action`] until `None`, open and close sockets, and report [`Core::connected`] and
//!    [`Core::disconnected`];
//! 2. call [`Core::next_writable`] until `None`, send [`Core::outgoing`], and report progress with `SendBuffer::sent`.
//!    It sends the rest when the socket is writable again;
//! 3. call [`Core::next_completion`] until `None`;
//! 4. pass received bytes to [`Core::receive`], and call [`Core::tick`] no later than [`Core::next_deadline_us`].
//!
//! Time is in microseconds since any fixed moment, and never goes back.
//!
//! Invariant: in steady state a request allocates nothing. Its frame is written into its slot's buffer and copied once into
//! the connection's buffer. Its answer is copied into the completion queue.

pub(super) mod admin;
mod completion;
mod connection;
mod conversation;
mod dispatch;
mod incoming;
mod info;
pub(crate) mod listing;
pub(crate) mod lock;
pub(super) mod overdue;
pub(super) mod protocol;
mod routing;
mod session;
mod slab;
mod timers;
mod watcher;
mod welcome;

pub use self::admin::{LeaderSearch, NoCandidate};
pub use self::completion::{Completion, Results};
pub use self::conversation::{Conversation, Polled};
pub use self::info::ClusterInfo;
pub use self::protocol::{Destination, ProtocolError};
pub use self::watcher::{WatchAction, WatchLinkId, Watcher};

use self::completion::CompletionQueue;
use self::connection::{ConnectionState, PooledConnection};
use self::overdue::LeaderChecks;
use self::routing::Routing;
use self::slab::{RequestKind, Slab, SlotList, SlotLocation};
use crate::{Address, ClientError, ExplainedError, IN_FLIGHT_MAX, Options, OptionsError};
use rand::SeedableRng;
use rand::rngs::SmallRng;
use ringraft_net::buffer::SendBuffer;
use ringraft_net::slots;
use ringraft_net::traffic::Origin;
use ringraft_net::wire::{self, Consistency, OperationRef, RequestClass, RequestRef};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

/// Identifies a connection between the core and its driver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ConnectionId(u32);

impl ConnectionId {
    /// A small index for the driver's tables, unique among open connections.
    #[must_use]
    pub fn place(self) -> usize {
        (self.0 & 0xffff) as usize
    }
}

/// An instruction for the driver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Open a socket; report `connected` or `disconnected`.
    Connect {
        /// The id of the new connection.
        connection: ConnectionId,
        /// The server's address.
        address: Address,
    },
    /// Close the socket, and report nothing more for it.
    Close {
        /// The connection to close.
        connection: ConnectionId,
    },
}

/// A request submitted by the caller.
#[derive(Clone, Copy, Debug)]
pub struct Submission<'a> {
    /// An id that is returned with the completion.
    pub tag: u64,
    /// The operations, applied atomically. All keys must be in one group.
    pub operations: &'a [OperationRef<'a>],
    /// The consistency of a read-only request.
    pub consistency: Consistency,
    /// Maximum age of the result of a stale read; 0 means no limit.
    pub max_staleness_ms: u32,
    /// The deadline; `None` uses the client's `request_timeout`.
    pub deadline_us: Option<u64>,
}

impl<'a> Submission<'a> {
    /// Creates a linearizable submission with the client's default timeout.
    #[must_use]
    pub fn new(tag: u64, operations: &'a [OperationRef<'a>]) -> Self {
        Self { tag, operations, consistency: Consistency::Linearizable, max_staleness_ms: 0, deadline_us: None }
    }
}

/// Counters since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CoreStatistics {
    /// Requests sent, including retries.
    pub sends: u64,
    /// Requests put back to be sent again.
    pub retries: u64,
    /// Replies that redirected the client.
    pub redirects: u64,
    /// Connection attempts.
    pub connects: u64,
    /// Connections that were ready and broke.
    pub breaks: u64,
    /// Sessions opened.
    pub sessions: u64,
    /// How often the client learnt a new set of nodes.
    pub topologies: u64,
}

/// The durations from the options, in microseconds.
#[derive(Clone, Copy, Debug)]
struct Times {
    request_us: u64,
    connect_us: u64,
    stall_us: u64,
    disk_full_us: u64,
    backoff_min_us: u64,
    backoff_max_us: u64,
}

/// State of the connection that discovers the cluster or refreshes its topology.
#[derive(Debug, Default)]
struct Bootstrap {
    connection: Option<u32>,
    next_endpoint: usize,
    attempts: u32,
    retry_at_us: u64,
    wanted: bool,
    /// When a node last sent a valid topology.
    refreshed_at_us: u64,
}

/// The client's state machine. The module documentation lists the duties of its driver.
#[derive(Debug)]
pub struct Core {
    options: Options,
    times: Times,
    routing: Routing,
    slab: Slab,
    /// Number of caller submissions in the slab. The other requests there are internal.
    submitted: usize,
    /// The bytes that other clients have in flight, and that count against this client's `pending_bytes_max` too.
    sibling_bytes: usize,
    unrouted: SlotList,
    statuses: SlotList,
    connections: Vec<PooledConnection>,
    free_connections: Vec<u32>,
    actions: VecDeque<Action>,
    writable: VecDeque<ConnectionId>,
    completions: CompletionQueue,
    bootstrap: Bootstrap,
    leader_checks: LeaderChecks,
    stale_turn: usize,
    /// How many connections were closed with a large request in flight since such a request was last answered quickly.
    long_stalls: u32,
    random: SmallRng,
    timer_us: u64,
    /// The latest reason for a retry, and its time.
    problem: Option<(String, u64)>,
    /// The latest message about a full disk. [`ClientError::DiskFull`] cannot carry it.
    disk_full: Option<String>,
    refusal: Option<ClientError>,
    statistics: CoreStatistics,
}

/// Slab size: space for all submissions plus one open-session request per group.
const SLAB_CAPACITY: usize = 1 << 16;
const _: () = assert!(IN_FLIGHT_MAX + slots::SLOTS as usize <= SLAB_CAPACITY);

impl Core {
    /// Creates an idle client. It connects on the first submission or on [`Core::start`].
    ///
    /// # Errors
    /// [`OptionsError`].
    pub fn new(options: Options) -> Result<Self, OptionsError> {
        options.validate()?;
        Ok(Self {
            times: Times {
                request_us: micros(options.request_timeout),
                connect_us: micros(options.connect_timeout),
                stall_us: micros(options.stall_timeout),
                disk_full_us: micros(options.disk_full_patience),
                backoff_min_us: micros(options.backoff_min),
                backoff_max_us: micros(options.backoff_max),
            },
            routing: Routing::default(),
            slab: Slab::new(SLAB_CAPACITY),
            submitted: 0,
            sibling_bytes: 0,
            unrouted: SlotList::new(),
            statuses: SlotList::new(),
            connections: Vec::new(),
            free_connections: Vec::new(),
            actions: VecDeque::new(),
            writable: VecDeque::new(),
            completions: CompletionQueue::default(),
            bootstrap: Bootstrap::default(),
            leader_checks: LeaderChecks::default(),
            stale_turn: 0,
            long_stalls: 0,
            random: SmallRng::seed_from_u64(options.seed),
            timer_us: u64::MAX,
            problem: None,
            disk_full: None,
            refusal: None,
            statistics: CoreStatistics::default(),
            options,
        })
    }

    /// Begins to look for the cluster before the first submission.
    pub fn start(&mut self, now_us: u64) {
        self.bootstrap(now_us);
    }

    /// The total frame size of the requests in flight.
    pub(super) fn pending_bytes(&self) -> usize {
        self.slab.pending_bytes
    }

    /// Sets how much of `pending_bytes_max` other clients use.
    pub(super) fn set_sibling_bytes(&mut self, bytes: usize) {
        self.sibling_bytes = bytes;
    }

    /// Adds to the addresses at which the client looks for the cluster.
    pub fn add_seeds(&mut self, seeds: &[SocketAddr]) {
        self.options.endpoints.extend(seeds);
    }

    /// Whether the cluster's groups, shards and nodes are known.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.routing.is_known()
    }

    /// Number of groups, 0 while unknown.
    #[must_use]
    pub fn groups(&self) -> u32 {
        self.routing.groups.len() as u32
    }

    /// Number of shards of each node, 0 while unknown.
    #[must_use]
    pub fn shards(&self) -> u16 {
        self.routing.shards
    }

    /// The ids of the nodes. Empty while the cluster is unknown.
    #[must_use]
    pub fn nodes(&self) -> &[u64] {
        &self.routing.nodes
    }

    /// The address of each shard of each node, without invalid ones. Empty while the cluster is unknown.
    pub fn addresses(&self) -> impl Iterator<Item = ((u64, u16), &Address)> {
        let endpoints = self.routing.endpoints.iter();
        endpoints.filter_map(|endpoint| Some(((endpoint.node, endpoint.shard), endpoint.address.as_ref()?)))
    }

    /// The topology's epoch, 0 while unknown.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.routing.epoch
    }

    /// The cluster's id, `None` while unknown.
    #[must_use]
    pub fn cluster(&self) -> Option<[u8; 16]> {
        self.routing.cluster
    }

    /// The leader of a group, if this client knows it.
    #[must_use]
    pub fn leader(&self, group: u32) -> Option<u64> {
        let node_index = self.routing.groups.get(group as usize)?.leader?;
        self.routing.nodes.get(node_index).copied()
    }

    /// The latest reason for a retry, such as a connection error, as readable text.
    #[must_use]
    pub fn problem(&self) -> Option<&str> {
        self.problem.as_ref().map(|(problem, _)| problem.as_str())
    }

    fn note_problem(&mut self, problem: String, now_us: u64) {
        self.problem = Some((problem, now_us));
    }

    /// Adds the cause to the error of a request that has just ended. The cause is this client's latest problem,
    /// which may have come from another request.
    #[must_use]
    pub fn explain(&self, error: ClientError, now_us: u64) -> ExplainedError {
        let recent = self.problem.as_ref().filter(|(_, at_us)| now_us <= at_us + self.times.request_us);
        let message = match (&error, &self.disk_full, recent) {
            (ClientError::DiskFull, Some(message), _) => message.clone(),
            (ClientError::DeadlineExceeded { .. }, _, Some((problem, _))) => format!("{error}; last: {problem}"),
            _ => return error.into(),
        };
        ExplainedError { error, message }
    }

    /// The error, if the first node that answered refused this client, or if no node belongs to the client's cluster.
    /// No request can succeed until that changes.
    #[must_use]
    pub fn refusal(&self) -> Option<&ClientError> {
        self.refusal.as_ref().filter(|_| !self.routing.is_known())
    }

    /// The client's counters.
    #[must_use]
    pub fn statistics(&self) -> CoreStatistics {
        self.statistics
    }

    /// The number of unfinished submissions plus the number of completions that were not taken yet.
    #[must_use]
    pub fn in_flight(&self) -> usize {
        self.submitted + self.completions.len()
    }

    /// Submits a request. Unless this call returns an error, the request completes exactly once, under its tag.
    ///
    /// # Errors
    /// [`ClientError::BadRequest`], [`ClientError::Overloaded`].
    pub fn submit(&mut self, submission: &Submission<'_>, now_us: u64) -> Result<(), ClientError> {
        self.submit_for(None, submission, now_us)
    }

    /// Like [`Self::submit`], for a gateway that tells the shard whose request this is.
    pub(crate) fn submit_for(
        &mut self,
        origin: Option<&Origin>,
        submission: &Submission<'_>,
        now_us: u64,
    ) -> Result<(), ClientError> {
        let kind = self.classify(submission)?;
        let known = self.routing.is_known();
        let operations = submission.operations;
        let group = if known { wire::group_of_operations(operations.iter().copied(), self.groups())? } else { 0 };
        let deadline_us = submission.deadline_us.unwrap_or(now_us.saturating_add(self.times.request_us));
        let index = self.take_slot(submission.tag, kind, deadline_us)?;
        let numbers = if known && kind == RequestKind::Write { self.numbers_at_once(group, now_us) } else { None };
        let (client, sequence, acknowledged) = numbers.map_or((0, 0, 0), |n| (n.client, n.sequence, n.acknowledged));
        let consistency = submission.consistency;
        let bounded = kind == RequestKind::ReplicaRead && consistency == Consistency::Stale;
        let number = if bounded { u64::from(submission.max_staleness_ms) } else { sequence };
        let request = RequestRef { client, sequence: number, acknowledged, consistency, operations };
        let slot = self.slab.get_mut(index);
        slot.group = group;
        slot.sequence = sequence;
        slot.session_generation = numbers.map_or(0, |numbers| numbers.generation);
        let mut bytes = request.append_frame(&mut slot.frame, 0);
        // The origin only serves reports, so it must not make a request too long.
        if let Some(origin) = origin.filter(|_| bytes + Origin::BYTES_MAX <= self.options.limits.frame_bytes_max) {
            ringraft_net::frame::add_tail(&mut slot.frame, |tail| origin.append_to(tail));
            bytes = slot.frame.len();
        }
        self.slab.pending_bytes += bytes;
        self.note_timer(deadline_us);
        if bytes > self.options.limits.frame_bytes_max {
            self.withdraw(index);
            let bytes_max = self.options.limits.frame_bytes_max;
            let message = format!("the request is a frame of {bytes} bytes, at most {bytes_max} are allowed; split it");
            return Err(ClientError::BadRequest { message });
        }
        self.first_try(index, known, now_us);
        Ok(())
    }

    /// Asks a shard for its status. The completion has the JSON text in [`super::Results::Status`].
    ///
    /// # Errors
    /// [`ClientError::BadRequest`] when no such shard is known, [`ClientError::Overloaded`].
    pub fn submit_status(&mut self, tag: u64, node: u64, shard: u16, now_us: u64) -> Result<(), ClientError> {
        if self.routing.is_known() && self.routing.find(node, shard).is_none() {
            // The node may have joined since the last topology refresh.
            self.refresh_topology(now_us);
            return Err(ClientError::no_such_shard(node, shard));
        }
        let deadline_us = now_us.saturating_add(self.times.request_us);
        let index = self.take_slot(tag, RequestKind::Status, deadline_us)?;
        let slot = self.slab.get_mut(index);
        slot.asked = (node, shard);
        let bytes = wire::append_status(&mut slot.frame, 0);
        self.slab.pending_bytes += bytes;
        self.note_timer(deadline_us);
        self.first_try(index, self.routing.is_known(), now_us);
        Ok(())
    }

    fn classify(&self, submission: &Submission<'_>) -> Result<RequestKind, ClientError> {
        let operations = submission.operations;
        let Options { limits, in_flight_max, pending_bytes_max, .. } = &self.options;
        if operations.is_empty() || operations.len() > limits.operations_max {
            let message = format!("{} operations, 1 to {} are allowed", operations.len(), limits.operations_max);
            return Err(ClientError::BadRequest { message });
        }
        let class = wire::validate_operations(operations.iter().map(as_point_read), limits)?;
        if self.submitted >= *in_flight_max {
            return Err(ClientError::Overloaded { what: "requests in flight" });
        }
        let payload: usize = operations.iter().map(OperationRef::payload_bytes).sum();
        if self.submitted > 0 && self.slab.pending_bytes + self.sibling_bytes + payload > *pending_bytes_max {
            return Err(ClientError::Overloaded { what: "bytes in flight" });
        }
        match (class, submission.consistency) {
            (RequestClass::Read, Consistency::Linearizable | Consistency::Lease) => Ok(RequestKind::Read),
            (RequestClass::Read, Consistency::Stale) if submission.max_staleness_ms == 0 => Ok(RequestKind::StaleRead),
            (RequestClass::Read, Consistency::Stale | Consistency::Follower) => Ok(RequestKind::ReplicaRead),
            (RequestClass::Write, _) => Ok(RequestKind::Write),
            (RequestClass::OpenSession, _) => {
                Err(ClientError::BadRequest { message: String::from("the client opens sessions itself") })
            }
        }
    }

    fn take_slot(&mut self, tag: u64, kind: RequestKind, deadline_us: u64) -> Result<u32, ClientError> {
        if self.submitted >= self.options.in_flight_max {
            return Err(ClientError::Overloaded { what: "requests in flight" });
        }
        let index =
            self.slab.take(tag, kind, deadline_us).ok_or(ClientError::Overloaded { what: "requests in flight" })?;
        self.submitted += 1;
        Ok(index)
    }

    /// Takes back a submission that was never sent.
    fn withdraw(&mut self, index: u32) {
        let slot = self.slab.get(index);
        let (group, generation, sequence) = (slot.group, slot.session_generation, slot.sequence);
        if sequence != 0 {
            self.routing.groups[group as usize].session.finish(generation, sequence);
        }
        self.release(index);
    }

    /// Frees a slot. It must be on no list.
    #[inline]
    fn release(&mut self, index: u32) {
        let is_internal = matches!(self.slab.get(index).kind, RequestKind::OpenSession | RequestKind::LeaderCheck);
        self.submitted -= usize::from(!is_internal);
        self.slab.release(index);
    }

    /// Fails a request, which must be on no list. Frees its slot unless the request is `Abandoned`.
    fn fail(&mut self, index: u32, error: ClientError) {
        let slot = self.slab.get(index);
        let (tag, kind, group) = (slot.tag, slot.kind, slot.group);
        let (generation, sequence) = (slot.session_generation, slot.sequence);
        if sequence != 0 {
            self.routing.groups[group as usize].session.finish(generation, sequence);
        }
        if kind == RequestKind::OpenSession {
            self.routing.groups[group as usize].session.state = session::SessionState::Closed;
        } else {
            self.completions.failed(tag, error);
        }
        if !matches!(self.slab.get(index).location, SlotLocation::Abandoned { .. }) {
            self.release(index);
        }
    }

    /// The next action for the driver.
    pub fn poll_action(&mut self) -> Option<Action> {
        self.actions.pop_front()
    }

    /// A connection that got new bytes to send since it was last returned here.
    pub fn next_writable(&mut self) -> Option<ConnectionId> {
        while let Some(id) = self.writable.pop_front() {
            if let Some(connection_index) = self.connection_index_of(id) {
                self.connections[connection_index as usize].writable = false;
                return Some(id);
            }
        }
        None
    }

    /// The bytes to send on a connection, or `None` if the connection is closed.
    pub fn outgoing(&mut self, connection: ConnectionId) -> Option<&mut SendBuffer> {
        let connection_index = self.connection_index_of(connection)?;
        Some(&mut self.connections[connection_index as usize].outgoing)
    }

    /// The next completion. It borrows the core: take what is needed from it before the next call.
    #[inline]
    pub fn next_completion(&mut self) -> Option<Completion<'_>> {
        self.completions.next()
    }

    /// When [`Core::tick`] should be called at the latest.
    #[must_use]
    pub fn next_deadline_us(&self) -> Option<u64> {
        (self.timer_us != u64::MAX).then_some(self.timer_us)
    }

    #[inline]
    fn note_timer(&mut self, at_us: u64) {
        self.timer_us = self.timer_us.min(at_us);
    }

    /// The table index of a connection, if the id is still current.
    #[inline]
    fn connection_index_of(&self, id: ConnectionId) -> Option<u32> {
        let connection = self.connections.get(id.place())?;
        let current = u32::from(connection.generation) == id.0 >> 16 && connection.state != ConnectionState::Free;
        current.then_some(id.0 & 0xffff)
    }

    fn id_of(&self, connection_index: u32) -> ConnectionId {
        ConnectionId(u32::from(self.connections[connection_index as usize].generation) << 16 | connection_index)
    }
}

/// Converts a duration to the unit of the core.
pub(super) fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// A range of exactly one key as a `Get`, and any other operation as it is.
///
/// A key is read with its version by such a range. If that key is too long, the error must name the limit of keys, and
/// not the larger one of a range's bounds.
fn as_point_read<'a>(operation: &OperationRef<'a>) -> OperationRef<'a> {
    match *operation {
        OperationRef::Range { start, end, .. } if !start.is_empty() && end.strip_suffix(&[0]) == Some(start) => {
            OperationRef::Get { key: start }
        }
        other => other,
    }
}
