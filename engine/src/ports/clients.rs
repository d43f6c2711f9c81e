//! The client connections of one shard, and the replies that wait to be sent to them. There are no sockets here.
//!
//! Step 9 of a write: the reply.
//!
//! # The problem
//!
//! A *turn* is one pass of the shard over all events that are ready. Its replies are encoded directly into each
//! connection's outgoing buffer, and the host then takes the whole buffer for one send.
//!
//! But a request of a few bytes can have a reply of a megabyte, and a client may ask faster than it reads. If the shard
//! answered everything at once, such a client would fill its memory, and one long turn would stall all other clients.
//!
//! So a connection is slowed down in stages. *The bound* is the setting `reply_bytes_max`, here `outgoing_bytes_max`.
//!
//! | the connection is | by its unsent bytes | what happens |
//! |---|---|---|
//! | *backlogged* | from 2 MiB, or from the bound if lower | reads are *held*: kept as requests, and answered later |
//! | *full* | from the bound | no requests are processed; a native client must retry a write with a long reply |
//! | *overflowed* | above twice the bound plus 4 MiB | replies are discarded, and the host closes it |
//!
//! *Unsent* bytes are those that the host has not taken yet. It takes the next buffer when the last one is sent.
//! A connection's requests also stop while its held reads take 64 KiB, while a delayed refusal waits, or while its
//! queue of Redis replies is full (`clients/reply_queue.rs`).
//!
//! Besides, each turn has a budget of 4 MiB for the replies to the reads of all connections, its *slice*. Reads beyond
//! it are held too.
//!
//! # An example
//!
//! The bound is 16 MiB, the default. A native client pipelines 100 gets of values of 1 MiB. Two are answered at once,
//! which makes the connection backlogged. The other 98 are held, and take about 10 KiB instead of 98 MiB. Each time the
//! host takes the buffer, two more are answered. If the client stops reading, the rest just stays held: the connection
//! is not full, and it is not closed.
//!
//! # Invariants
//!
//! - The `ConnectionId` of a closed connection never matches a later connection, because the generation differs.
//! - Outgoing bytes and held reads are bounded per connection.
//! - A client that does not read its replies delays no other client.
//! - Neither do many long replies: a turn produces one slice of them, and held reads are served round-robin.

mod audit;
mod permissions;
mod reply_queue;
#[cfg(test)]
mod tests;
mod traffic;

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use ringraft_access::{Caller, Usages};
use ringraft_net::limits::CLIENT_FRAME_BYTES_MAX;
use ringraft_net::protocols::RequestProtocol;
use ringraft_net::status_report::Counters;
use ringraft_net::wire::{AdminReply, OutcomeRef, ReplyRef};
use ringraft_raft::GroupId;

use self::audit::Audit;
use self::traffic::ConnectionActivity;
use crate::metrics::traffic::Traffic;

pub(crate) use self::reply_queue::{
    Awaits, Merge, OpenRequest, Path, ReplyQueue, ReplySize, Resume, SHARE_MAX, SHARES, ScanCursor, Then,
};

/// Slots reserved for operators and gateways on the cluster's machines, but at most a quarter of all slots.
const RESERVED_SLOTS: usize = 64;
/// A write's reply up to this size is sent even to a full connection: replacing it would save little.
const SHORT_REPLY_BYTES: usize = 1 << 10;
/// Bytes of read replies per turn. Further reads wait for the next turn.
const SLICE_BYTES: usize = 4 << 20;
/// Reads are held while their connection has this many unsent bytes. More would use memory without arriving sooner.
const BACKLOG_BYTES: usize = 2 << 20;
/// No requests are accepted from a connection while its held reads take this many bytes.
const HELD_BYTES_MAX: usize = 64 << 10;
/// Overhead of a held read, in addition to its request.
const HELD_OVERHEAD_BYTES: usize = 64;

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

    /// The internal requester for the entry by which members prove that they flush.
    pub(crate) const PROOF: Self = Self { correlation: 7, ..Self::NOBODY };
}

/// A read that is ready to be answered, but is held until its connection and a turn have space for the reply.
#[derive(Debug)]
pub(crate) struct HeldRead {
    pub(crate) group: GroupId,
    pub(crate) requester: Requester,
    pub(crate) request: Vec<u8>,
    /// The applied index when the read became ready. A replica that was recreated since may have a lower one, and must
    /// then not answer.
    pub(crate) applied: u64,
    pub(crate) arrived_us: u64,
}

/// The held reads of one connection, oldest first, and the memory that they take.
#[derive(Debug, Default)]
struct HeldReads {
    reads: VecDeque<HeldRead>,
    bytes: usize,
}

impl HeldReads {
    /// The memory that a held read with this request counts for.
    fn bytes_of(request: &[u8]) -> usize {
        request.len() + HELD_OVERHEAD_BYTES
    }

    fn is_empty(&self) -> bool {
        self.reads.is_empty()
    }

    fn push(&mut self, read: HeldRead) {
        self.bytes += Self::bytes_of(&read.request);
        self.reads.push_back(read);
    }

    fn pop(&mut self) -> Option<HeldRead> {
        let read = self.reads.pop_front()?;
        self.bytes -= Self::bytes_of(&read.request);
        Some(read)
    }
}

/// A buffer whose bytes nobody reads. It stands in for the buffer of a closed or overflowed connection, so that the
/// code that encodes a reply needs no case for that.
#[derive(Debug, Default)]
struct Sink(Vec<u8>);

impl Sink {
    /// Discards the previous bytes, and lends the buffer.
    fn buffer(&mut self) -> &mut Vec<u8> {
        self.0.clear();
        &mut self.0
    }
}

/// One slot of the connection table: an open connection, or what is left of the last one.
#[derive(Debug, Default)]
struct ClientState {
    generation: u32,
    open: bool,

    // Who the client is.
    /// The names that the client has proved. `caller` holds its permissions.
    names: Arc<[String]>,
    caller: Caller,
    /// The client's address.
    from: Option<IpAddr>,
    /// The reply queue of an open Redis connection, except while the code that works on it has taken it out.
    redis: Option<Box<ReplyQueue>>,
    /// Whether the connection speaks the Redis protocol. Unlike `redis`, this flag outlasts the connection.
    is_redis: bool,
    activity: ConnectionActivity,

    // What waits to be sent.
    /// The replies that the host has not taken yet.
    outgoing: Vec<u8>,
    /// Whether the connection is in the `dirty` queue.
    is_dirty: bool,
    /// Too many replies have piled up: further replies are discarded, and the host must close the connection.
    is_overflowed: bool,
    /// The encoded refusals that join `outgoing` at the next tick. See [`Clients::delay_refusal`].
    delayed_refusals: Vec<u8>,

    // What waits to be answered.
    held: HeldReads,
    /// Whether the connection is in the `answerable` queue.
    is_answerable: bool,
    watches: usize,
}

/// All client connections of a shard.
#[derive(Debug)]
pub struct Clients {
    // The connection table.
    slots: Vec<ClientState>,
    /// The slots whose connections have closed.
    free: Vec<u32>,
    connections_max: usize,
    /// The number of connections that were opened since a client last reset the statistics.
    pub(crate) opened: u64,

    // Replies.
    outgoing_bytes_max: usize,
    /// Connections with new bytes to send.
    dirty: VecDeque<ConnectionId>,
    /// Connections with refusals for the next tick.
    with_delayed_refusals: Vec<ConnectionId>,
    /// The number of connections that have overflowed.
    overflowed: u64,
    sink: Sink,

    // Held reads.
    /// Connections that had held reads and space for a reply when they were queued, in round-robin order.
    answerable: VecDeque<ConnectionId>,
    /// How much of this turn's slice is used up.
    slice_bytes: usize,

    // Redis.
    /// The replies to the requests of [`ConnectionId::SCRIPTS`], each with its hash slot. They have the format of a
    /// transaction's reply.
    pub(crate) script_results: Vec<(u16, Vec<u8>)>,
    /// The Redis requests that were not executed because this shard no longer leads their group, each with that group.
    pub(crate) leaderless: Vec<(GroupId, Requester)>,
    /// Before this tick, Redis pipelines assume that other connections have set fences (see `clients/reply_queue.rs`).
    pub(crate) fenced_until_tick: u64,
    /// The bytes of the replies that wait in all reply queues, apart from one that is taken out.
    parked_bytes: usize,

    // Users.
    /// Usage of this shard by rate-limited users.
    usages: Usages,
    /// The empty permissions of an id that matches no slot, such as a closed connection whose slot was reused.
    nobody: Caller,
    audit: Audit,
    /// Samples of the requests.
    pub(crate) traffic: Traffic,

    // Watches.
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
            connections_max,
            opened: 0,
            outgoing_bytes_max,
            dirty: VecDeque::new(),
            with_delayed_refusals: Vec::new(),
            overflowed: 0,
            sink: Sink::default(),
            answerable: VecDeque::new(),
            slice_bytes: 0,
            script_results: Vec::new(),
            leaderless: Vec::new(),
            fenced_until_tick: 0,
            parked_bytes: 0,
            usages: Usages::default(),
            nobody: Caller::nobody(),
            audit: Audit::default(),
            traffic: Traffic::default(),
            watches: 0,
            watches_max,
        }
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

    // The connection table.

    /// Whether a slot is free. Some slots are reserved for connections from the cluster's machines.
    #[must_use]
    pub fn has_room(&self, is_of_cluster: bool) -> bool {
        let reserved = if is_of_cluster { 0 } else { RESERVED_SLOTS.min(self.connections_max / 4) };
        self.open_count() + reserved < self.connections_max
    }

    /// Registers a connection with unrestricted permissions; `None` if the connection limit is reached.
    pub fn open(&mut self) -> Option<ConnectionId> {
        self.open_for(Arc::default(), Caller::UNBOUND)
    }

    /// Like `open`, for a client with these certificate names and the permissions of `caller`.
    pub fn open_for(&mut self, names: Arc<[String]>, caller: Caller) -> Option<ConnectionId> {
        // A free slot is not enough, because the limit may have been lowered since the table grew.
        if self.open_count() >= self.connections_max {
            return None;
        }

        let slot = if let Some(slot) = self.free.pop() {
            slot
        } else {
            self.slots.push(ClientState::default());
            (self.slots.len() - 1) as u32
        };
        self.opened += 1;

        // Requests of the slot's previous connection may still be in flight. Their replies must not reach this one.
        let client = &mut self.slots[slot as usize];
        client.generation = client.generation.wrapping_add(1);
        client.open = true;

        // `close` has emptied the buffers, but has left who the previous client was, and whether it overflowed.
        client.names = names;
        client.caller = caller;
        client.from = None;
        client.redis = None;
        client.is_redis = false;
        client.activity = ConnectionActivity::default();
        client.is_overflowed = false;
        Some(ConnectionId { slot, generation: client.generation })
    }

    /// Forgets a connection. Later replies to it are discarded.
    pub fn close(&mut self, id: ConnectionId) {
        drop(self.take_queue(id));
        let Some(client) = self.find(id) else { return };
        client.open = false;

        // The id may stay in the queues of connections. It is skipped when it comes up, because `find` fails for it.
        client.is_dirty = false;
        client.is_answerable = false;

        // Replacing the buffers frees their memory, which clearing them would keep.
        client.outgoing = Vec::new();
        client.held = HeldReads::default();
        client.delayed_refusals = Vec::new();

        let watches = std::mem::take(&mut client.watches);
        self.watches -= watches;
        self.free.push(id.slot);
    }

    /// The state of a connection; `None` if it is closed, also if its slot has a new connection.
    fn find(&mut self, id: ConnectionId) -> Option<&mut ClientState> {
        let client = self.slots.get_mut(id.slot as usize)?;
        (client.open && client.generation == id.generation).then_some(client)
    }

    /// Whether the connection is still open.
    pub(crate) fn is_open(&self, id: ConnectionId) -> bool {
        self.slots.get(id.slot as usize).is_some_and(|client| client.open && client.generation == id.generation)
    }

    /// The number of open connections.
    #[must_use]
    pub fn open_count(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// The protocol of the latest connection in this slot, even if it is closed; `None` for a requester within the
    /// node, which has no slot.
    #[inline]
    pub(crate) fn protocol(&self, id: ConnectionId) -> Option<RequestProtocol> {
        let client = self.slots.get(id.slot as usize)?;
        Some(if client.is_redis { RequestProtocol::Redis } else { RequestProtocol::Native })
    }

    // Replies, from the shard to the host.

    /// Answers a request in the protocol of its connection.
    #[inline]
    pub(crate) fn answer(&mut self, requester: Requester, reply: ReplyRef<'_>) {
        let is_answered = self.answer_redis(requester, &reply.outcome);
        if !is_answered {
            reply.append_frame(self.outgoing(requester.connection), requester.correlation);
        }
    }

    /// Answers a write. It cannot be held like a read, which is executed later: the write is applied already.
    ///
    /// If a native connection has reached its bound, a long reply is replaced by "outcome unknown" and the result is
    /// `false`. The client then retries in its session, which returns the reply without applying the write again.
    #[inline]
    pub(crate) fn answer_write(&mut self, requester: Requester, reply: ReplyRef<'_>) -> bool {
        // A Redis client has no session to retry in. Its command has reserved space for the reply in advance.
        let is_answered = self.answer_redis(requester, &reply.outcome);
        if is_answered {
            return true;
        }

        // Encode the reply in place first, which shows how long it is.
        let bytes_max = self.outgoing_bytes_max;
        let out = self.outgoing(requester.connection);
        let unsent_before = out.len();
        reply.append_frame(out, requester.correlation);

        let reply_bytes = out.len() - unsent_before;
        if unsent_before < bytes_max || reply_bytes <= SHORT_REPLY_BYTES {
            return true;
        }

        out.truncate(unsent_before);
        let unknown = ReplyRef { outcome: OutcomeRef::OutcomeUnknown, ..reply };
        unknown.append_frame(out, requester.correlation);
        false
    }

    /// Replies to an operator.
    pub(crate) fn reply_admin(&mut self, requester: Requester, reply: &AdminReply, counters: &mut Counters) {
        counters.replies += 1;
        reply.append_frame(self.outgoing(requester.connection), requester.correlation);
    }

    /// The buffer for a connection's replies. Bytes for a closed or overflowed connection are discarded.
    ///
    /// The call marks the connection as *dirty*, so that [`Self::next_dirty`] names it to the host. If it has far too
    /// many unsent bytes, the call marks it as overflowed instead.
    pub fn outgoing(&mut self, id: ConnectionId) -> &mut Vec<u8> {
        if !self.is_open(id) {
            return self.sink.buffer();
        }
        let client = &mut self.slots[id.slot as usize];

        // One reply, as long as the longest frame, may cross the bound. The replies after it still need space.
        let overflow_bytes = self.outgoing_bytes_max.saturating_mul(2).saturating_add(CLIENT_FRAME_BYTES_MAX);
        if client.outgoing.len() > overflow_bytes && !client.is_overflowed {
            client.is_overflowed = true;
            self.overflowed += 1;
        }
        if client.is_overflowed {
            return self.sink.buffer();
        }

        if !client.is_dirty {
            client.is_dirty = true;
            self.dirty.push_back(id);
        }
        &mut client.outgoing
    }

    /// Takes the next connection that has got new bytes to send. Connections come in the order in which they got them.
    pub fn next_dirty(&mut self) -> Option<ConnectionId> {
        while let Some(id) = self.dirty.pop_front() {
            if let Some(client) = self.find(id)
                && client.is_dirty
            {
                client.is_dirty = false;
                return Some(id);
            }
        }
        None
    }

    /// Swaps the outgoing buffer with `empty`. Returns `false` if the connection must be closed.
    pub fn take_outgoing(&mut self, id: ConnectionId, empty: &mut Vec<u8>) -> bool {
        debug_assert!(empty.is_empty());
        let Some(client) = self.find(id) else { return false };
        if client.is_overflowed {
            return false;
        }

        std::mem::swap(&mut client.outgoing, empty);

        // The bytes that the host has taken no longer count as unsent, so the connection is not backlogged any more.
        if !client.held.is_empty() {
            self.mark_answerable(id);
        }
        true
    }

    // Back-pressure.

    /// The bytes that the host has yet to take from the latest connection in this slot.
    pub(crate) fn unsent_bytes(&self, id: ConnectionId) -> usize {
        self.slots.get(id.slot as usize).map_or(0, |client| client.outgoing.len())
    }

    /// The largest number of unsent bytes on any connection.
    #[must_use]
    pub fn longest_outgoing_bytes(&self) -> usize {
        self.slots.iter().map(|client| client.outgoing.len()).max().unwrap_or(0)
    }

    /// Whether the connection has so many unsent bytes that its reads must be held.
    pub(crate) fn is_backlogged(&self, id: ConnectionId) -> bool {
        self.unsent_bytes(id) >= BACKLOG_BYTES.min(self.outgoing_bytes_max)
    }

    /// Whether the connection is under back-pressure, so that no more of its requests are processed.
    #[must_use]
    pub fn is_full(&self, id: ConnectionId) -> bool {
        let queue = self.slots.get(id.slot as usize).and_then(|client| client.redis.as_deref());
        self.is_full_with(id, queue)
    }

    /// Like [`Self::is_full`], for a caller that may have taken out the connection's queue of Redis replies.
    pub(crate) fn is_full_with(&self, id: ConnectionId, queue: Option<&ReplyQueue>) -> bool {
        // The host waits for a full connection until some replies are sent. A closed or overflowed one sends none.
        if !self.is_open(id) {
            return false;
        }
        let client = &self.slots[id.slot as usize];
        if client.is_overflowed {
            return false;
        }

        client.outgoing.len() >= self.outgoing_bytes_max
            || client.held.bytes >= HELD_BYTES_MAX
            || !client.delayed_refusals.is_empty()
            || queue.is_some_and(ReplyQueue::is_full)
    }

    /// Whether a connection's unsent bytes are below both `bytes_max` and its bound; `None` if it is closed or
    /// overflowed.
    pub(crate) fn takes_more(&mut self, id: ConnectionId, bytes_max: usize) -> Option<bool> {
        let bytes_max = bytes_max.min(self.outgoing_bytes_max);
        let client = self.find(id)?;
        if client.is_overflowed {
            return None;
        }
        Some(client.outgoing.len() < bytes_max)
    }

    /// The capacity of a connection's outgoing buffer, in bytes. With `frees`, the buffer is first shrunk to fit.
    pub(crate) fn outgoing_capacity(&mut self, id: ConnectionId, frees: bool) -> usize {
        let Some(client) = self.find(id) else { return 0 };
        if frees {
            client.outgoing.shrink_to_fit();
        }
        client.outgoing.capacity()
    }

    /// Discards the unsent replies of a connection that is about to be closed for lack of memory, and all later replies
    /// to it.
    pub(crate) fn overflow(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id)
            && !client.is_overflowed
        {
            client.is_overflowed = true;
            client.outgoing = Vec::new();
            self.overflowed += 1;
        }
    }

    /// The number of connections closed because too many bytes waited in them: too many for one connection, or for a
    /// node that was short of memory.
    #[must_use]
    pub fn overflowed(&self) -> u64 {
        self.overflowed
    }

    // Delayed refusals.

    /// Refuses a native request at the next tick. This is for a client that has exceeded its rate limit.
    ///
    /// If it were refused at once, it could ask again at once, and keep the shard busy with refusals. So its connection
    /// counts as full until the tick, and its further requests wait.
    pub(crate) fn delay_refusal(&mut self, requester: Requester, reply: ReplyRef<'_>) {
        let id = requester.connection;
        if !self.is_open(id) {
            return;
        }

        let refusals = &mut self.slots[id.slot as usize].delayed_refusals;
        if refusals.is_empty() {
            self.with_delayed_refusals.push(id);
        }
        reply.append_frame(refusals, requester.correlation);
    }

    /// Moves the delayed refusals to the outgoing buffers. Called once per tick.
    pub(crate) fn send_delayed_refusals(&mut self) {
        for id in std::mem::take(&mut self.with_delayed_refusals) {
            if let Some(client) = self.find(id) {
                let refusals = std::mem::take(&mut client.delayed_refusals);
                self.outgoing(id).extend_from_slice(&refusals);
            }
        }
    }

    // The slice: a turn's budget for the replies to reads.

    /// Resets the budget at the start of a turn.
    pub(crate) fn begin_slice(&mut self) {
        self.slice_bytes = 0;
    }

    /// Whether this turn's budget is used up.
    pub(crate) fn is_slice_used_up(&self) -> bool {
        self.slice_bytes >= SLICE_BYTES
    }

    /// The bytes that were charged to this turn's budget: replies to reads, and extra work.
    pub(crate) fn slice_bytes(&self) -> usize {
        self.slice_bytes
    }

    /// Charges extra work, expressed in bytes, to this turn's budget.
    pub(crate) fn note_work(&mut self, bytes: usize) {
        self.slice_bytes += bytes;
    }

    /// Charges the reply to a read to this turn's budget and to the user's rate limit. `unsent_before` is the value of
    /// [`Self::unsent_redis_bytes`] before the reply was added.
    pub(crate) fn note_answer(&mut self, id: ConnectionId, unsent_before: usize, now_us: u64) {
        // A Redis reply may wait for earlier ones outside the outgoing buffer, so that buffer alone would miss it.
        let reply_bytes = self.unsent_redis_bytes(id).saturating_sub(unsent_before);

        self.slice_bytes += reply_bytes;
        self.note_bytes(id, reply_bytes, now_us);
    }

    // Held reads.

    /// Holds a read until the next turn in which its connection has space. Returns `false` if too many are held
    /// already, and the caller must refuse the read.
    pub(crate) fn hold(
        &mut self,
        group: GroupId,
        applied: u64,
        requester: Requester,
        request: &[u8],
        arrived_us: u64,
    ) -> bool {
        let id = requester.connection;
        let bytes_max = self.outgoing_bytes_max;

        // The read of a closed connection needs neither a reply nor a refusal.
        let Some(client) = self.find(id) else { return true };

        // A connection is full much earlier, at `HELD_BYTES_MAX`, but reads that were admitted before that still come.
        // The reply queue bounds the reads of a Redis connection, and a refusal would leave a hole in its pipeline.
        let exceeds_bound = client.held.bytes + HeldReads::bytes_of(request) > bytes_max;
        if exceeds_bound && !client.is_redis {
            return false;
        }
        client.held.push(HeldRead { group, requester, request: request.to_vec(), applied, arrived_us });

        // A backlogged connection is queued when the host takes its bytes. Any other one only waits for a turn.
        if !self.is_backlogged(id) {
            self.mark_answerable(id);
        }
        true
    }

    /// Queues a connection whose held reads can be answered, unless it is queued already.
    fn mark_answerable(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id)
            && !client.is_answerable
        {
            client.is_answerable = true;
            self.answerable.push_back(id);
        }
    }

    /// Takes the next held read whose connection has space for the reply; `None` if there is none, or if the turn's
    /// budget is used up. The caller answers it before it asks again, so that the reply counts against both.
    pub(crate) fn next_held(&mut self) -> Option<HeldRead> {
        while !self.is_slice_used_up() {
            let id = self.answerable.pop_front()?;

            // Since the connection was queued, it may have got further replies, or it may have closed.
            let is_backlogged = self.is_backlogged(id);
            let Some(client) = self.find(id) else { continue };

            // After one read the connection goes to the back, so that a busy reader cannot keep a modest one waiting.
            if !is_backlogged && let Some(read) = client.held.pop() {
                self.answerable.push_back(id);
                return Some(read);
            }

            // It is backlogged, or has no reads left. `take_outgoing` or `hold` queues it again.
            client.is_answerable = false;
        }
        None
    }

    /// Whether a held read may be ready to be answered, so that the shard needs another turn. Only `next_held` finds
    /// out that a queued connection has none.
    #[must_use]
    pub(crate) fn has_answerable_reads(&self) -> bool {
        !self.answerable.is_empty()
    }

    // Watches. They are only counted here; the groups keep them.

    /// Counts a new watch. Returns `false` if the connection is closed, or the user's or the shard's limit is reached.
    pub(crate) fn begin_watch(&mut self, id: ConnectionId) -> bool {
        if self.watches >= self.watches_max || self.has_many_watches(id) {
            return false;
        }
        let Some(client) = self.find(id) else { return false };

        client.watches += 1;
        self.watches += 1;
        true
    }

    /// Releases a watch. Closing a connection has already released all of its watches.
    pub(crate) fn end_watch(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id)
            && client.watches > 0
        {
            client.watches -= 1;
            self.watches -= 1;
        }
    }

    /// The number of watches on all connections.
    #[must_use]
    pub fn watches(&self) -> usize {
        self.watches
    }
}
