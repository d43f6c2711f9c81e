//! The client connections of one shard and their outgoing buffers. There are no sockets here.
//!
//! Data path 9/9: a turn's replies are encoded directly into the connection's buffer and leave in one send.
//!
//! ```text
//!   replies ──▶ outgoing ──▶ socket        below `outgoing_bytes_max`: everything is answered
//!                  │                       above: no new requests, reads wait, writes with long replies must be retried
//!                  └─ twice that bound plus one reply: the connection is closed
//! ```
//! Invariants:
//! - The `ConnectionId` of a closed connection never matches a later connection (generation).
//! - Outgoing bytes and held reads are bounded per connection.
//! - A client that does not read its replies delays no other client.
//! - Neither do many long replies: a turn produces `SLICE_BYTES` of them, and connections are served round-robin.

mod audit;
mod permissions;
mod reply_queue;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use ringraft_access::{Caller, Usages};
use ringraft_net::internal::RequestProtocol;
use ringraft_net::limits::CLIENT_FRAME_BYTES_MAX;
use ringraft_net::wire::{AdminReply, OutcomeRef, ReplyRef};
use ringraft_raft::GroupId;

use self::audit::Audit;
use crate::metrics::readings::ShardCounters;

pub(crate) use self::reply_queue::{
    Awaits, Merge, OpenRequest, Path, ReplyQueue, ReplySize, Resume, SHARE_MAX, SHARES, ScanCursor, Then,
};

/// Slots reserved for operators and gateways on the cluster's machines, but at most a quarter of all slots.
const RESERVED_SLOTS: usize = 64;
/// A write's reply up to this size is sent even to a full connection: replacing it would save little.
const SHORT_BYTES: usize = 1 << 10;
/// Bytes of read replies per turn. Further reads wait for the next turn.
const SLICE_BYTES: usize = 4 << 20;
/// Reads wait while their connection has this many unsent bytes. More would use memory without arriving sooner.
const AHEAD_BYTES: usize = 2 << 20;
/// No requests are accepted from a connection while its held reads take this many bytes.
const HELD_BYTES_MAX: usize = 64 << 10;
/// Overhead of a held read, in addition to its request.
const HELD_BYTES: usize = 64;

/// Identifies one client connection of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ConnectionId {
    /// Index in the connection table. Slots are reused.
    pub slot: u32,
    /// Distinguishes successive connections in the same slot.
    pub generation: u32,
}

impl ConnectionId {
    /// The internal connection that submits the writes of scripts, whose permissions were checked command by command.
    /// The correlation number of such a request is the hash slot of the script's keys.
    pub(crate) const SCRIPTS: Self = Self { slot: u32::MAX, generation: 1 };
}

/// The requester: a connection, and the correlation number of its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Requester {
    /// Where the reply goes.
    pub connection: ConnectionId,
    /// Repeated in the reply's frame header.
    pub correlation: u32,
}

impl Requester {
    /// An internal requester that needs no reply. Its replies are discarded like those to a closed connection.
    pub(crate) const NOBODY: Self = Self { connection: ConnectionId { slot: u32::MAX, generation: 0 }, correlation: 0 };

    /// The internal requester for writes of the access permissions.
    pub(crate) const USERS: Self = Self { correlation: 1, ..Self::NOBODY };

    /// The internal requester for the time entries that a leader writes.
    pub(crate) const TIME: Self = Self { correlation: 2, ..Self::NOBODY };

    /// The internal requester for the entry in which a leader records its topology epoch.
    pub(crate) const EPOCH: Self = Self { correlation: 3, ..Self::NOBODY };

    /// The internal requester for the entry in which a leader records how far the time of the log is ahead.
    pub(crate) const AHEAD: Self = Self { correlation: 4, ..Self::NOBODY };

    /// The internal requester for the deletion of a key that has outlived its lease.
    pub(crate) const LEASES: Self = Self { correlation: 5, ..Self::NOBODY };

    /// The internal requester for the write that sets the rules of commands.
    pub(crate) const RULES: Self = Self { correlation: 6, ..Self::NOBODY };
}

/// A read that is ready to be answered, but is held until its connection has space.
#[derive(Debug)]
pub(crate) struct HeldRead {
    pub(crate) group: GroupId,
    pub(crate) requester: Requester,
    pub(crate) request: Vec<u8>,
    /// The applied index when the read became ready. A replica that was recreated since may have a lower one.
    pub(crate) applied: u64,
    pub(crate) arrived_us: u64,
}

#[derive(Debug, Default)]
struct ClientState {
    generation: u32,
    open: bool,
    /// The names in the client's certificate. `caller` holds its permissions.
    names: Arc<[String]>,
    caller: Caller,
    /// The client's address.
    from: Option<IpAddr>,
    /// Whether the connection is in the `dirty` queue.
    dirty: bool,
    /// Too many replies have piled up: further replies are discarded, and the host must close the connection.
    overflowed: bool,
    /// Whether the connection is in the `relieved` queue.
    relieved: bool,
    outgoing: Vec<u8>,
    held: VecDeque<HeldRead>,
    held_bytes: usize,
    watches: usize,
    /// Refusals to send at the next tick. Until then, nothing more is read from a client that exceeded its limits: a
    /// refusal must not cost more than a reply.
    late: Vec<u8>,
    /// Present if the client speaks the Redis protocol.
    redis: Option<Box<ReplyQueue>>,
    /// Whether the connection speaks the Redis protocol. Unlike `redis`, this flag outlasts the connection.
    is_redis: bool,
}

/// All client connections of a shard.
#[derive(Debug)]
pub struct Clients {
    slots: Vec<ClientState>,
    free: Vec<u32>,
    /// Connections with new bytes to send.
    dirty: VecDeque<ConnectionId>,
    /// Connections whose held reads can be answered, in round-robin order.
    relieved: VecDeque<ConnectionId>,
    /// Connections with refusals for the next tick.
    late: Vec<ConnectionId>,
    /// Bytes of read replies in this turn.
    slice_bytes: usize,
    /// The replies to the requests of [`ConnectionId::SCRIPTS`], each with its hash slot. They have the format of a
    /// transaction's reply.
    pub(crate) script_results: Vec<(u16, Vec<u8>)>,
    /// The Redis requests that were not executed because this shard no longer leads their group, each with that group.
    pub(crate) leaderless: Vec<(GroupId, Requester)>,
    /// Before this tick, Redis pipelines assume that other connections have set fences (see `clients/reply_queue.rs`).
    pub(crate) fenced_until_tick: u64,
    /// The number of connections that were opened since a client last reset the statistics.
    pub(crate) opened: u64,
    /// The number of connections closed because the client did not read its replies.
    overflowed: u64,
    outgoing_bytes_max: usize,
    connections_max: usize,
    /// Receives the bytes that are to be discarded, such as replies to closed connections.
    scratch: Vec<u8>,
    /// Usage of this shard by rate-limited users.
    usages: Usages,
    /// The empty permissions that apply to closed connections.
    nobody: Caller,
    audit: Audit,
    /// The number of watches on all connections.
    watches: usize,
    watches_max: usize,
}

impl Clients {
    /// Allows `connections_max` open connections, `outgoing_bytes_max` unsent reply bytes per connection, and
    /// `watches_max` watches in total.
    #[must_use]
    pub fn new(connections_max: usize, outgoing_bytes_max: usize, watches_max: usize) -> Self {
        Self {
            slots: Vec::new(),
            free: Vec::new(),
            dirty: VecDeque::new(),
            relieved: VecDeque::new(),
            late: Vec::new(),
            slice_bytes: 0,
            script_results: Vec::new(),
            leaderless: Vec::new(),
            fenced_until_tick: 0,
            opened: 0,
            overflowed: 0,
            outgoing_bytes_max,
            connections_max,
            scratch: Vec::new(),
            usages: Usages::default(),
            nobody: Caller::nobody(),
            audit: Audit::default(),
            watches: 0,
            watches_max,
        }
    }

    /// Registers a connection with unrestricted permissions; `None` if the connection limit is reached.
    pub fn open(&mut self) -> Option<ConnectionId> {
        self.open_for(Arc::default(), Caller::UNBOUND)
    }

    /// Like `open`, for a client with these certificate names and the permissions of `caller`.
    pub fn open_for(&mut self, names: Arc<[String]>, caller: Caller) -> Option<ConnectionId> {
        if self.open_count() >= self.connections_max {
            return None;
        }
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(ClientState::default());
            (self.slots.len() - 1) as u32
        });
        self.opened += 1;
        let client = &mut self.slots[slot as usize];
        client.generation = client.generation.wrapping_add(1);
        client.open = true;
        client.overflowed = false;
        client.redis = None;
        client.is_redis = false;
        client.names = names;
        client.caller = caller;
        client.from = None;
        Some(ConnectionId { slot, generation: client.generation })
    }

    /// Whether a slot is free. Some slots are reserved for connections from the cluster's machines.
    #[must_use]
    pub fn has_room(&self, is_of_cluster: bool) -> bool {
        let reserved = if is_of_cluster { 0 } else { RESERVED_SLOTS.min(self.connections_max / 4) };
        self.open_count() + reserved < self.connections_max
    }

    /// The limit on open connections.
    #[must_use]
    pub fn connections_max(&self) -> usize {
        self.connections_max
    }

    /// The bound on the unsent bytes of a connection.
    pub(crate) fn outgoing_bytes_max(&self) -> usize {
        self.outgoing_bytes_max
    }

    /// Changes the bounds. Connections beyond the new limit stay open.
    pub(crate) fn set_bounds(&mut self, connections_max: usize, outgoing_bytes_max: usize) {
        self.connections_max = connections_max;
        self.outgoing_bytes_max = outgoing_bytes_max;
    }

    /// Forgets a connection. Later replies to it are discarded.
    pub fn close(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id) {
            client.open = false;
            client.dirty = false;
            client.relieved = false;
            client.outgoing = Vec::new();
            (client.held, client.held_bytes) = (VecDeque::new(), 0);
            client.late = Vec::new();
            client.redis = None;
            let watches = std::mem::take(&mut client.watches);
            self.watches -= watches;
            self.free.push(id.slot);
        }
    }

    /// Counts a new watch. Returns `false` if the connection is closed, or the user's or the shard's limit is reached.
    pub(crate) fn begin_watch(&mut self, id: ConnectionId) -> bool {
        let allowed = self.watches < self.watches_max && !self.has_many_watches(id);
        let Some(client) = self.find(id).filter(|_| allowed) else { return false };
        client.watches += 1;
        self.watches += 1;
        true
    }

    /// Releases a watch. Closing a connection has already released all of its watches.
    pub(crate) fn end_watch(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id).filter(|client| client.watches > 0) {
            client.watches -= 1;
            self.watches -= 1;
        }
    }

    /// Watches of all connections.
    #[must_use]
    pub fn watches(&self) -> usize {
        self.watches
    }

    /// Whether a connection's unsent bytes are below both `bytes_max` and its bound; `None` if it is closed or closing.
    pub(crate) fn takes_more(&mut self, id: ConnectionId, bytes_max: usize) -> Option<bool> {
        let bytes_max = bytes_max.min(self.outgoing_bytes_max);
        self.find(id).filter(|client| !client.overflowed).map(|client| client.outgoing.len() < bytes_max)
    }

    /// Whether the connection is under back-pressure, so that no more of its requests are processed.
    #[must_use]
    pub fn is_full(&self, id: ConnectionId) -> bool {
        self.is_full_with(id, self.slots.get(id.slot as usize).and_then(|client| client.redis.as_deref()))
    }

    /// Like [`Self::is_full`], for a caller that may have borrowed the connection's queue of Redis replies.
    pub(crate) fn is_full_with(&self, id: ConnectionId, queue: Option<&ReplyQueue>) -> bool {
        let client = self.slots.get(id.slot as usize).filter(|client| client.generation == id.generation);
        client.is_some_and(|client| {
            let is_full = client.outgoing.len() >= self.outgoing_bytes_max
                || client.held_bytes >= HELD_BYTES_MAX
                || !client.late.is_empty()
                || queue.is_some_and(ReplyQueue::is_full);
            client.open && !client.overflowed && is_full
        })
    }

    /// The buffer for refusals that are sent at the next tick.
    pub(crate) fn late(&mut self, id: ConnectionId) -> &mut Vec<u8> {
        if self.find(id).is_none() {
            self.scratch.clear();
            return &mut self.scratch;
        }
        if self.slots[id.slot as usize].late.is_empty() {
            self.late.push(id);
        }
        &mut self.slots[id.slot as usize].late
    }

    /// Answers a native request with the next tick.
    pub(crate) fn delay_refusal(&mut self, requester: Requester, reply: ReplyRef<'_>) {
        reply.append_frame(self.late(requester.connection), requester.correlation);
    }

    /// Sends the delayed refusals. Called once per tick.
    pub(crate) fn send_delayed_refusals(&mut self) {
        for id in std::mem::take(&mut self.late) {
            let late = self.find(id).map(|client| std::mem::take(&mut client.late)).unwrap_or_default();
            self.outgoing(id).extend_from_slice(&late);
        }
    }

    /// Whether reads must be held because the connection has enough unsent bytes.
    pub(crate) fn is_backlogged(&self, id: ConnectionId) -> bool {
        self.unsent_bytes(id) >= AHEAD_BYTES.min(self.outgoing_bytes_max)
    }

    /// Resets the budget for read replies at the start of a turn.
    pub(crate) fn begin_slice(&mut self) {
        self.slice_bytes = 0;
    }

    /// Whether this turn's budget for read replies is used up.
    pub(crate) fn ended_slice(&self) -> bool {
        self.slice_bytes >= SLICE_BYTES
    }

    /// Charges extra work, expressed in bytes, to this turn's budget.
    pub(crate) fn note_work(&mut self, bytes: usize) {
        self.slice_bytes += bytes;
    }

    /// The protocol of a client; `None` for a requester within the node.
    #[inline]
    pub(crate) fn protocol(&self, id: ConnectionId) -> Option<RequestProtocol> {
        Some(if self.slots.get(id.slot as usize)?.is_redis { RequestProtocol::Redis } else { RequestProtocol::Native })
    }

    /// Whether the connection is still open.
    pub(crate) fn is_open(&self, id: ConnectionId) -> bool {
        self.slots.get(id.slot as usize).is_some_and(|client| client.open && client.generation == id.generation)
    }

    /// Unsent bytes of a connection.
    pub(crate) fn unsent_bytes(&self, id: ConnectionId) -> usize {
        self.slots.get(id.slot as usize).map_or(0, |client| client.outgoing.len())
    }

    /// The capacity of a connection's outgoing buffer, in bytes. With `frees`, the buffer is first shrunk to fit.
    pub(crate) fn outgoing_capacity(&mut self, id: ConnectionId, frees: bool) -> usize {
        let Some(client) = self.find(id) else { return 0 };
        if frees {
            client.outgoing.shrink_to_fit();
        }
        client.outgoing.capacity()
    }

    /// Discards the unsent replies of a connection that is about to be closed, and all later replies to it.
    pub(crate) fn overflow(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id).filter(|client| !client.overflowed) {
            client.overflowed = true;
            client.outgoing = Vec::new();
            self.overflowed += 1;
        }
    }

    /// The bytes of the replies to reads in this turn.
    pub(crate) fn slice_bytes(&self) -> usize {
        self.slice_bytes
    }

    /// Charges the reply to a read to this turn's budget and to the user's rate limit. `before` is the connection's
    /// number of unsent bytes before the reply was added.
    pub(crate) fn note_answer(&mut self, id: ConnectionId, before: usize, now_us: u64) {
        let bytes = self.unsent_redis_bytes(id).saturating_sub(before);
        self.slice_bytes += bytes;
        self.note_bytes(id, bytes, now_us);
    }

    /// Holds a read until the next turn in which its connection has space. Returns `false` if too many are held already.
    pub(crate) fn hold(
        &mut self,
        group: GroupId,
        applied: u64,
        requester: Requester,
        request: &[u8],
        arrived_us: u64,
    ) -> bool {
        let bytes_max = self.outgoing_bytes_max;
        let Some(client) = self.find(requester.connection) else { return true };
        let bytes = client.held_bytes + request.len() + HELD_BYTES;
        // The reply queue bounds the reads of a Redis connection, and a refusal would leave a hole in its pipeline.
        if bytes > bytes_max && !client.is_redis {
            return false;
        }
        client.held_bytes = bytes;
        client.held.push_back(HeldRead { group, requester, request: request.to_vec(), applied, arrived_us });
        if !self.is_backlogged(requester.connection) {
            self.relieve(requester.connection);
        }
        true
    }

    /// Queues a connection whose held reads can be answered.
    fn relieve(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id).filter(|client| !client.relieved) {
            client.relieved = true;
            self.relieved.push_back(id);
        }
    }

    /// The next held read whose connection has space for the reply; `None` once the turn's budget is used up.
    pub(crate) fn next_held(&mut self) -> Option<HeldRead> {
        while !self.ended_slice() {
            let id = self.relieved.pop_front()?;
            let is_backlogged = self.is_backlogged(id);
            let Some(client) = self.find(id) else { continue };
            if let Some(held) = client.held.pop_front_if(|_| !is_backlogged) {
                client.held_bytes -= held.request.len() + HELD_BYTES;
                self.relieved.push_back(id);
                return Some(held);
            }
            client.relieved = false;
        }
        None
    }

    /// Whether any held read can be answered.
    #[must_use]
    pub(crate) fn has_answerable_reads(&self) -> bool {
        !self.relieved.is_empty()
    }

    /// The number of connections closed because the client did not read its replies.
    #[must_use]
    pub fn overflowed(&self) -> u64 {
        self.overflowed
    }

    fn find(&mut self, id: ConnectionId) -> Option<&mut ClientState> {
        let client = self.slots.get_mut(id.slot as usize)?;
        (client.open && client.generation == id.generation).then_some(client)
    }

    /// Answers a request in the protocol of its connection.
    #[inline]
    pub(crate) fn answer(&mut self, requester: Requester, reply: ReplyRef<'_>) {
        if !self.answer_redis(requester, &reply.outcome) {
            reply.append_frame(self.outgoing(requester.connection), requester.correlation);
        }
    }

    /// Answers a write, which cannot be held like a read. If the connection is full, a long reply is replaced by
    /// "outcome unknown" and the result is `false`. The client then retries in its session to get the reply.
    #[inline]
    pub(crate) fn answer_write(&mut self, requester: Requester, reply: ReplyRef<'_>) -> bool {
        if self.answer_redis(requester, &reply.outcome) {
            return true;
        }
        let bytes_max = self.outgoing_bytes_max;
        let out = self.outgoing(requester.connection);
        let start = out.len();
        reply.append_frame(out, requester.correlation);
        let fits = start < bytes_max || out.len() - start <= SHORT_BYTES;
        if !fits {
            out.truncate(start);
            ReplyRef { outcome: OutcomeRef::OutcomeUnknown, ..reply }.append_frame(out, requester.correlation);
        }
        fits
    }

    /// Replies to an operator.
    pub(crate) fn reply_admin(&mut self, requester: Requester, reply: &AdminReply, counters: &mut ShardCounters) {
        counters.replies += 1;
        reply.append_frame(self.outgoing(requester.connection), requester.correlation);
    }

    /// The buffer for a connection's replies. Bytes for a closed or overflowed connection are discarded.
    pub fn outgoing(&mut self, id: ConnectionId) -> &mut Vec<u8> {
        // One reply of any length may cross the bound, and the replies after it still need space.
        let bytes_max = self.outgoing_bytes_max.saturating_mul(2).saturating_add(CLIENT_FRAME_BYTES_MAX);
        let usable = match self.find(id) {
            Some(client) if client.outgoing.len() > bytes_max => {
                let is_new = !std::mem::replace(&mut client.overflowed, true);
                self.overflowed += u64::from(is_new);
                false
            }
            Some(client) => !client.overflowed,
            None => false,
        };
        if !usable {
            self.scratch.clear();
            return &mut self.scratch;
        }
        let client = &mut self.slots[id.slot as usize];
        if !client.dirty {
            client.dirty = true;
            self.dirty.push_back(id);
        }
        &mut client.outgoing
    }

    /// The next connection that has got new bytes to send. Connections are returned in the order in which they got
    /// them.
    pub fn next_dirty(&mut self) -> Option<ConnectionId> {
        while let Some(id) = self.dirty.pop_front() {
            if let Some(client) = self.find(id)
                && client.dirty
            {
                client.dirty = false;
                return Some(id);
            }
        }
        None
    }

    /// Swaps the outgoing buffer with `empty`. Returns `false` if the connection must be closed.
    pub fn take_outgoing(&mut self, id: ConnectionId, empty: &mut Vec<u8>) -> bool {
        debug_assert!(empty.is_empty());
        match self.find(id) {
            Some(client) if !client.overflowed => {
                std::mem::swap(&mut client.outgoing, empty);
                if !client.held.is_empty() {
                    self.relieve(id);
                }
                true
            }
            _ => false,
        }
    }

    /// The largest number of unsent bytes on any connection.
    #[must_use]
    pub fn longest_outgoing_bytes(&self) -> usize {
        self.slots.iter().map(|client| client.outgoing.len()).max().unwrap_or(0)
    }

    /// Open connections.
    #[must_use]
    pub fn open_count(&self) -> usize {
        self.slots.len() - self.free.len()
    }
}
