//! The client connections of one shard: what is to be written to each, without any socket.
//!
//! Data path 9/9: replies of a turn are encoded straight into the connection's outgoing bytes and leave in one send.
//!
//! ```text
//!   replies ──▶ outgoing ──▶ socket        less than `outgoing_bytes_max`: everything is answered
//!                  │                       more: no requests are taken, reads wait, long answers of writes are asked for again
//!                  └─ twice as much and a reply: the connection is closed
//! ```
//! Invariants: a `ConnectionId` of a closed connection never reaches a later one (generation);
//! outgoing bytes and the reads that wait for room are bounded for each connection; who does not read its replies holds up
//! nobody else, nor do many long answers: a turn gives `SLICE_BYTES` of them, and connections take turns.

mod audit;
mod redis;
mod rights;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use ringraft_access::{Caller, Usages};
use ringraft_net::limits::CLIENT_FRAME_BYTES_MAX;
use ringraft_net::wire::{OutcomeRef, ReplyRef};
use ringraft_raft::GroupId;

use self::audit::Audit;

pub(crate) use self::redis::{Blocked, OpenRequest, Path, RedisClient, Running, ScanCursor, Then, Transaction, Whole};

/// So many connections are kept for the machines of the cluster, for operators and gateways there; a quarter of few.
const KEPT_PLACES: usize = 64;
/// An answer of so many bytes goes out whatever waits: it says less than what would stand in its place.
const SHORT_BYTES: usize = 1 << 10;
/// Answers to reads of so many bytes are made in one turn; further reads wait for the next one.
const SLICE_BYTES: usize = 4 << 20;
/// A read waits while its connection has so many unsent bytes: more would cost memory and bring nothing sooner.
const AHEAD_BYTES: usize = 2 << 20;
/// No requests are taken from a connection while reads of so many bytes wait on it.
const HELD_BYTES_MAX: usize = 64 << 10;
/// What a read that waits costs beside its request.
const HELD_BYTES: usize = 64;

/// Names one client connection of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ConnectionId {
    /// Place in the table, reused.
    pub slot: u32,
    /// Tells the users of a place apart.
    pub generation: u32,
}

/// Who asked: a connection and the number it gave its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Requester {
    /// Where the reply goes.
    pub connection: ConnectionId,
    /// Repeated in the reply's frame header.
    pub correlation: u32,
}

impl Requester {
    /// Whoever needs no answer: replies to it vanish, as to a connection that is closed.
    pub(crate) const NOBODY: Self = Self { connection: ConnectionId { slot: u32::MAX, generation: 0 }, correlation: 0 };

    /// The same for writes of the users.
    pub(crate) const USERS: Self = Self { correlation: 1, ..Self::NOBODY };

    /// The same for the time that a leader tells its group.
    pub(crate) const TIME: Self = Self { correlation: 2, ..Self::NOBODY };

    /// The same for a leader that says which topology it acts on.
    pub(crate) const EPOCH: Self = Self { correlation: 3, ..Self::NOBODY };
}

/// A read that may be answered, and waits until its connection takes more.
#[derive(Debug)]
pub(crate) struct HeldRead {
    pub(crate) group: GroupId,
    pub(crate) requester: Requester,
    pub(crate) request: Vec<u8>,
    /// What the replica had applied when it might have answered. One that was begun anew may have less.
    pub(crate) applied: u64,
}

#[derive(Debug, Default)]
struct ClientState {
    generation: u32,
    open: bool,
    /// The names in his certificate, and what he may do.
    names: Arc<[String]>,
    caller: Caller,
    /// Where he is.
    from: Option<IpAddr>,
    dirty: bool,
    overflowed: bool,
    /// It is in `relieved`.
    relieved: bool,
    outgoing: Vec<u8>,
    held: VecDeque<HeldRead>,
    held_bytes: usize,
    watches: usize,
    /// Refusals for the next tick. Until then nothing more is read from a client that used more than its limits: a
    /// refusal must not cost more than an answer.
    late: Vec<u8>,
    /// It speaks the Redis protocol.
    redis: Option<Box<RedisClient>>,
}

/// All client connections of a shard.
#[derive(Debug)]
pub struct Clients {
    slots: Vec<ClientState>,
    free: Vec<u32>,
    dirty: Vec<ConnectionId>,
    /// Connections whose reads that wait can be answered, in the order of their turns.
    relieved: VecDeque<ConnectionId>,
    /// Connections with refusals for the next tick.
    late: Vec<ConnectionId>,
    /// Answers to reads since the turn began.
    slice_bytes: usize,
    /// Whose command waits until its keys have members, in the order in which they came.
    pub(crate) blocked: Vec<ConnectionId>,
    /// Whose script is to run again.
    pub(crate) outrun: Vec<ConnectionId>,
    /// Connections that were closed since they read nothing.
    overflowed: u64,
    outgoing_bytes_max: usize,
    connections_max: usize,
    scratch: Vec<u8>,
    /// What users with limits have used of this shard.
    usages: Usages,
    /// Of connections that are closed.
    nobody: Caller,
    audit: Audit,
    /// Replies of this shard when a client asked last to count them anew.
    pub(crate) counted_from: u64,
    /// Of all connections.
    watches: usize,
    watches_max: usize,
}

impl Clients {
    /// `connections_max` open connections at once, `outgoing_bytes_max` unsent reply bytes for each, `watches_max` watches of
    /// all together.
    #[must_use]
    pub fn new(connections_max: usize, outgoing_bytes_max: usize, watches_max: usize) -> Self {
        Self {
            slots: Vec::new(),
            free: Vec::new(),
            dirty: Vec::new(),
            relieved: VecDeque::new(),
            late: Vec::new(),
            slice_bytes: 0,
            blocked: Vec::new(),
            outrun: Vec::new(),
            overflowed: 0,
            outgoing_bytes_max,
            connections_max,
            scratch: Vec::new(),
            usages: Usages::default(),
            nobody: Caller::nobody(),
            audit: Audit::default(),
            counted_from: 0,
            watches: 0,
            watches_max,
        }
    }

    /// Registers a connection that may do everything; `None` when the shard has as many as it may.
    pub fn open(&mut self) -> Option<ConnectionId> {
        self.open_for(Arc::default(), Caller::UNBOUND)
    }

    /// The same for whoever has a certificate with these names, and may do no more than `caller`.
    pub fn open_for(&mut self, names: Arc<[String]>, caller: Caller) -> Option<ConnectionId> {
        if self.open_count() >= self.connections_max {
            return None;
        }
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(ClientState::default());
            (self.slots.len() - 1) as u32
        });
        let client = &mut self.slots[slot as usize];
        client.generation = client.generation.wrapping_add(1);
        client.open = true;
        client.overflowed = false;
        client.redis = None;
        (client.names, client.caller, client.from) = (names, caller, None);
        Some(ConnectionId { slot, generation: client.generation })
    }

    /// Whether there is a place for one more; some are kept for connections from machines of the cluster.
    #[must_use]
    pub fn has_room(&self, is_of_cluster: bool) -> bool {
        let kept = if is_of_cluster { 0 } else { KEPT_PLACES.min(self.connections_max / 4) };
        self.open_count() + kept < self.connections_max
    }

    /// The most that may be open at once.
    #[must_use]
    pub fn connections_max(&self) -> usize {
        self.connections_max
    }

    /// Other bounds from now on; connections beyond them stay until they end.
    pub(crate) fn set_bounds(&mut self, connections_max: usize, outgoing_bytes_max: usize) {
        (self.connections_max, self.outgoing_bytes_max) = (connections_max, outgoing_bytes_max);
    }

    /// Forgets a connection; replies to it vanish from now on.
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

    /// A connection has one more watch; `false`: it is closed, or there are as many as may be, of its user or of all.
    pub(crate) fn begin_watch(&mut self, id: ConnectionId) -> bool {
        let allowed = self.watches < self.watches_max && !self.has_many_watches(id);
        let Some(client) = self.find(id).filter(|_| allowed) else { return false };
        client.watches += 1;
        self.watches += 1;
        true
    }

    /// A watch of a connection is over; closed connections have none.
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

    /// Whether a connection has fewer unsent bytes than this, and than it may; `None`: it is closed, or is about to be.
    pub(crate) fn takes_more(&mut self, id: ConnectionId, bytes_max: usize) -> Option<bool> {
        let bytes_max = bytes_max.min(self.outgoing_bytes_max);
        self.find(id).filter(|client| !client.overflowed).map(|client| client.outgoing.len() < bytes_max)
    }

    /// Whether so much waits to be sent on a connection that it gets no more to do.
    #[must_use]
    pub fn is_full(&self, id: ConnectionId) -> bool {
        let client = self.slots.get(id.slot as usize).filter(|client| client.generation == id.generation);
        client.is_some_and(|client| {
            let is_full = client.outgoing.len() >= self.outgoing_bytes_max
                || client.held_bytes >= HELD_BYTES_MAX
                || !client.late.is_empty()
                || client.redis.as_ref().is_some_and(|redis| redis.is_full());
            client.open && !client.overflowed && is_full
        })
    }

    /// Where a refusal goes that is to be sent with the next tick.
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

    /// A tick: refusals that waited go out.
    pub(crate) fn send_late(&mut self) {
        for id in std::mem::take(&mut self.late) {
            let late = self.find(id).map(|client| std::mem::take(&mut client.late)).unwrap_or_default();
            self.outgoing(id).extend_from_slice(&late);
        }
    }

    /// Whether the answer to a read waits, since its connection has enough to send.
    pub(crate) fn has_enough(&self, id: ConnectionId) -> bool {
        self.unsent_bytes(id) >= AHEAD_BYTES.min(self.outgoing_bytes_max)
    }

    /// A turn begins: reads are answered again.
    pub(crate) fn begin_slice(&mut self) {
        self.slice_bytes = 0;
    }

    /// Whether reads wait for the next turn, since this one gave many bytes of answers.
    pub(crate) fn ended_slice(&self) -> bool {
        self.slice_bytes >= SLICE_BYTES
    }

    /// An answer cost as much as so many bytes more.
    pub(crate) fn note_work(&mut self, bytes: usize) {
        self.slice_bytes += bytes;
    }

    /// Whether there is still somebody to answer.
    pub(crate) fn is_open(&self, id: ConnectionId) -> bool {
        self.slots.get(id.slot as usize).is_some_and(|client| client.open && client.generation == id.generation)
    }

    /// Unsent bytes of a connection.
    pub(crate) fn unsent_bytes(&self, id: ConnectionId) -> usize {
        self.slots.get(id.slot as usize).map_or(0, |client| client.outgoing.len())
    }

    /// A read was answered on a connection that had `before` unsent bytes.
    pub(crate) fn note_answer(&mut self, id: ConnectionId, before: usize, now_us: u64) {
        let bytes = self.unsent_bytes(id).saturating_sub(before);
        self.slice_bytes += bytes;
        self.note_bytes(id, bytes, now_us);
    }

    /// Keeps a read until the next turn, or until its connection takes more if it has enough; `false`: too many wait already.
    pub(crate) fn hold(&mut self, group: GroupId, applied: u64, requester: Requester, request: &[u8]) -> bool {
        let bytes_max = self.outgoing_bytes_max;
        let Some(client) = self.find(requester.connection) else { return true };
        let bytes = client.held_bytes + request.len() + HELD_BYTES;
        if bytes > bytes_max {
            return false;
        }
        client.held_bytes = bytes;
        client.held.push_back(HeldRead { group, requester, request: request.to_vec(), applied });
        if !self.has_enough(requester.connection) {
            self.relieve(requester.connection);
        }
        true
    }

    /// Reads that wait on a connection can be answered.
    fn relieve(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id).filter(|client| !client.relieved) {
            client.relieved = true;
            self.relieved.push_back(id);
        }
    }

    /// The next read whose connection has room for its answer; none after many bytes of answers in this turn.
    pub(crate) fn next_held(&mut self) -> Option<HeldRead> {
        while !self.ended_slice() {
            let id = self.relieved.pop_front()?;
            let has_enough = self.has_enough(id);
            let Some(client) = self.find(id) else { continue };
            if let Some(held) = client.held.pop_front_if(|_| !has_enough) {
                client.held_bytes -= held.request.len() + HELD_BYTES;
                self.relieved.push_back(id);
                return Some(held);
            }
            client.relieved = false;
        }
        None
    }

    /// Whether reads that waited can be answered.
    #[must_use]
    pub fn has_relieved(&self) -> bool {
        !self.relieved.is_empty()
    }

    /// Connections that were closed since they did not read their replies.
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

    /// Answers a write, which cannot wait for room as a read can. A long answer beyond the bound is not told: the client
    /// hears that it does not know, and asks for it again under its session.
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

    /// Where the bytes of a reply go; bytes for a closed or overflowed connection are written and forgotten.
    pub fn outgoing(&mut self, id: ConnectionId) -> &mut Vec<u8> {
        // One reply may cross the bound however long it is: what follows it must find room.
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
            self.dirty.push(id);
        }
        &mut client.outgoing
    }

    /// The next connection with unsent bytes since the last call.
    pub fn next_dirty(&mut self) -> Option<ConnectionId> {
        while let Some(id) = self.dirty.pop() {
            if let Some(client) = self.find(id)
                && client.dirty
            {
                client.dirty = false;
                return Some(id);
            }
        }
        None
    }

    /// Exchanges the outgoing bytes with `empty`, whose memory is used from now on. `false`: the connection must close.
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

    /// Unsent bytes of the connection with most of them.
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
