//! The state of a Redis connection, mainly the queue of commands that wait for their replies.
//!
//! ```text
//!   commands    SET a      GET a      PING       SET b
//!   places      [ waits ]  [ waits ]  [ +PONG ]  [ waits ]     a reply leaves when all before it have left
//! ```
//! Redis replies carry no ids, so only their order matches them to commands.
//! Invariants: each command gets one reply, in order. A read sees all earlier writes of its connection and no later
//! ones. Replies that are ready out of order use little memory.

mod gathered;
mod kept;

use std::collections::VecDeque;

use ringraft_net::redis::commands::Class;
use ringraft_net::redis::{Answer, Value, Version, reply};
use ringraft_net::wire::{OutcomeRef, ReplyRef};
use ringraft_raft::GroupId;

use self::gathered::Gathered;
pub(crate) use self::gathered::{ScanCursor, Then, Whole};
pub(crate) use self::kept::Transaction;
use super::{ClientState, Clients, ConnectionId, Requester};

/// Commands of one connection that may wait for their replies.
const PLACES_MAX: usize = 4_096;
/// No more commands are accepted while this many bytes of replies wait for earlier replies.
const PARKED_BYTES_MAX: usize = 64 << 10;
/// No more commands are accepted while this many bytes of requests are in flight.
const UNDER_WAY_BYTES_MAX: usize = 1 << 20;
/// Bytes of commands that a client may send while it is in a blocking command. The shard must read them to notice that
/// the client has gone, so more of them end the wait.
const UNREAD_BYTES_MAX: usize = 4 << 20;
/// Limit on logged commands in flight that return values, because their replies can be long.
const VALUES_MAX: usize = 8;

/// How a request is executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Path {
    /// According to its class: a read needs no log entry.
    Direct,
    /// Through the log, even if it only reads.
    Log,
}

/// A client that speaks the Redis protocol.
#[derive(Debug, Default)]
pub(crate) struct RedisClient {
    pub(crate) version: Version,
    /// Replicas may answer its reads (`READONLY`).
    pub(crate) reads_here: bool,
    /// The name it gave itself.
    pub(crate) name: Vec<u8>,
    /// The next command is deferred until some replies have been sent.
    pub(crate) waits: bool,
    /// The next command is retried at the next tick, even if nothing is sent before then.
    pub(crate) waits_for_tick: bool,
    /// The leaderless group that the client waits for, and the tick when the wait began.
    pub(crate) leaderless: Option<(u32, u64)>,
    /// The commands since `MULTI`.
    pub(crate) transaction: Option<Transaction>,
    /// Keys that must not change before `EXEC`, with their versions when they are known.
    pub(crate) watched: Vec<(Vec<u8>, Option<u64>)>,
    /// The command that waits until its keys have members.
    pub(crate) blocked: Option<Blocked>,
    /// The client's script is queued, or its writes are on their way. It has no other command in flight.
    pub(crate) awaits_script: bool,
    /// Bytes of commands in the receive buffer. Limits how much a blocked client may send.
    pub(crate) unread_bytes: usize,
    /// Partial results of a command that spans several groups.
    gathered: Gathered,
    /// The minimum length of the next command, in bytes.
    pub(crate) needed_bytes: usize,
    /// The request number of the first element of `places`.
    first: u32,
    places: VecDeque<PendingReply>,
    parked_bytes: usize,
    under_way: Vec<UnderWay>,
    under_way_bytes: usize,
}

/// A command that waits until its keys have members.
#[derive(Debug)]
pub(crate) struct Blocked {
    pub(crate) text: Vec<u8>,
    pub(crate) group: GroupId,
    pub(crate) slot: u16,
    /// The deadline, on the host's clock.
    pub(crate) until_us: u64,
    /// The last attempt found nothing, and no attempt is in flight.
    pub(crate) is_parked: bool,
}

/// A request that was made from a command and has no outcome yet.
#[derive(Debug)]
pub(crate) struct OpenRequest {
    pub(crate) group: u32,
    pub(crate) class: Class,
    pub(crate) path: Path,
    /// The size of the encoded request.
    pub(crate) bytes: usize,
    pub(crate) slot: u16,
    pub(crate) answer: Answer,
    pub(crate) then: Then,
}

#[derive(Debug)]
enum PendingReply {
    /// A request to this group awaits its result.
    Waits(OpenRequest),
    /// A finished reply that waits for earlier ones.
    Answered(Vec<u8>, Then),
}

/// Counts the requests in flight to one group.
#[derive(Debug, Default)]
struct UnderWay {
    group: u32,
    reads: usize,
    /// Requests that go through the log.
    logged: usize,
    /// Logged requests that return values.
    values: usize,
}

impl RedisClient {
    /// Whether the client is under back-pressure until some replies are sent. A blocked client is still read: otherwise
    /// its disconnect would go unnoticed, and members would be popped for it.
    pub(crate) fn is_full(&self) -> bool {
        if self.blocked.is_some() {
            return self.unread_bytes >= UNREAD_BYTES_MAX;
        }
        self.waits
            || self.waits_for_tick
            || self.places.len() >= PLACES_MAX
            || self.parked_bytes >= PARKED_BYTES_MAX
            || self.under_way_bytes >= UNDER_WAY_BYTES_MAX
    }

    /// Whether all its commands are answered.
    pub(crate) fn is_idle(&self) -> bool {
        self.places.is_empty() && !self.awaits_script
    }

    /// The path that a request to `group` may take now; `None` if it must wait for earlier replies.
    pub(crate) fn path(&self, group: u32, class: Class) -> Option<Path> {
        let others = self.under_way.iter().any(|other| other.group != group);
        let own = self.under_way.iter().find(|own| own.group == group);
        let (reads, logged, values) = own.map_or((0, 0, 0), |own| (own.reads, own.logged, own.values));
        match class {
            Class::Read if logged == 0 => (!others).then_some(Path::Direct),
            Class::Write => (reads == 0).then_some(Path::Log),
            Class::Read | Class::Exchange => (!others && reads == 0 && values < VALUES_MAX).then_some(Path::Log),
        }
    }

    /// Reserves the reply slot for a request of `bytes` bytes. Returns the request's number.
    pub(crate) fn begin(&mut self, request: OpenRequest) -> u32 {
        let number = self.first.wrapping_add(self.places.len() as u32);
        self.under_way_bytes += request.bytes;
        self.count(request.group, request.class, request.path, 1);
        self.places.push_back(PendingReply::Waits(request));
        number
    }

    fn count(&mut self, group: u32, class: Class, path: Path, more: isize) {
        let place = self.under_way.iter().position(|own| own.group == group).unwrap_or_else(|| {
            self.under_way.push(UnderWay { group, ..UnderWay::default() });
            self.under_way.len() - 1
        });
        let own = &mut self.under_way[place];
        let counted = if path == Path::Direct { &mut own.reads } else { &mut own.logged };
        *counted = counted.strict_add_signed(more);
        if path == Path::Log && class != Class::Write {
            own.values = own.values.strict_add_signed(more);
        }
        if own.reads + own.logged == 0 {
            self.under_way.swap_remove(place);
        }
    }

    /// Records a request's result. If it is first in line, appends its reply and the finished replies after it.
    fn answer(&mut self, number: u32, outcome: &OutcomeRef<'_>, out: &mut Vec<u8>) {
        let place = number.wrapping_sub(self.first) as usize;
        let Some(PendingReply::Waits(OpenRequest { group, class, path, bytes, slot, answer, then })) =
            self.places.get(place)
        else {
            return;
        };
        let (group, class, path, then) = (*group, *class, *path, *then);
        self.under_way_bytes -= bytes;
        if place == 0 && then == Then::Reply {
            answer.append(outcome, *slot, self.version, out);
            self.places.pop_front();
            self.first = self.first.wrapping_add(1);
        } else {
            let version = if then == Then::Reply { self.version } else { Version::Three };
            let mut reply = Vec::new();
            answer.append(outcome, *slot, version, &mut reply);
            self.parked_bytes += reply.len();
            self.places[place] = PendingReply::Answered(reply, then);
        }
        if place == 0 {
            self.send_parked(out);
        }
        self.count(group, class, path, -1);
    }

    fn send_parked(&mut self, out: &mut Vec<u8>) {
        while let Some(PendingReply::Answered(reply, then)) =
            self.places.pop_front_if(|place| matches!(place, PendingReply::Answered(..)))
        {
            self.first = self.first.wrapping_add(1);
            self.parked_bytes -= reply.len();
            match then {
                Then::Reply => out.extend_from_slice(&reply),
                Then::Block => self.unblock(&reply, out),
                Then::Watch => self.note_versions(&reply, out),
                Then::Scan { cursor, next } => gathered::scanned(&reply, cursor, next, self.version, out),
                Then::Part(_) => self.gathered.add(&reply),
                Then::Last(whole) => {
                    self.gathered.add(&reply);
                    std::mem::take(&mut self.gathered).finish(whole, out);
                }
            }
        }
    }

    /// Handles the result of a blocking command: replies, or parks the command if it found nothing.
    fn unblock(&mut self, text: &[u8], out: &mut Vec<u8>) {
        match &mut self.blocked {
            Some(blocked) if Value::parse(text) == Some(Value::Null) => blocked.is_parked = true,
            _ => {
                self.blocked = None;
                reply::translated(out, text, self.version);
            }
        }
    }

    /// Stores the versions of the keys of the latest `WATCH`.
    fn note_versions(&mut self, text: &[u8], out: &mut Vec<u8>) {
        let Some(Value::List(versions)) = Value::parse(text) else {
            self.watched.retain(|(_, version)| version.is_some());
            return reply::translated(out, text, self.version);
        };
        let unknown = self.watched.iter_mut().filter(|(_, version)| version.is_none());
        for ((_, version), found) in unknown.zip(versions) {
            *version = Some(if let Value::Integer(found) = found { found.cast_unsigned() } else { 0 });
        }
        reply::simple(out, "OK");
    }

    /// Forgets a transaction and what it watches.
    pub(crate) fn end_transaction(&mut self) {
        (self.transaction, self.watched) = (None, Vec::new());
    }
}

impl Clients {
    /// A connection speaks the Redis protocol from now on.
    pub fn speak_redis(&mut self, id: ConnectionId) {
        if let Some(client) = self.find(id) {
            client.redis = Some(Box::default());
        }
    }

    #[inline]
    pub(crate) fn speaks_redis(&self, id: ConnectionId) -> bool {
        self.slots.get(id.slot as usize).is_some_and(|client| client.redis.is_some())
    }

    /// The Redis state of a connection.
    pub(crate) fn redis(&mut self, id: ConnectionId) -> Option<&mut RedisClient> {
        self.find(id)?.redis.as_deref_mut()
    }

    /// Connections whose next command waits for a tick.
    #[must_use]
    pub fn waiting_for_tick(&self) -> Vec<ConnectionId> {
        let waits =
            |client: &ClientState| client.open && client.redis.as_ref().is_some_and(|redis| redis.waits_for_tick);
        let found = (0..).zip(&self.slots).filter(|(_, client)| waits(client));
        found.map(|(slot, client)| ConnectionId { slot, generation: client.generation }).collect()
    }

    /// Whether this is a Redis connection with held reads, which later replies must not overtake.
    pub(crate) fn holds_earlier(&self, id: ConnectionId) -> bool {
        let client = self.slots.get(id.slot as usize);
        client.is_some_and(|client| client.redis.is_some() && !client.held.is_empty())
    }

    /// Bytes of unsent replies, including those that wait for earlier replies.
    pub(crate) fn unsent_redis_bytes(&self, id: ConnectionId) -> usize {
        let redis = self.slots.get(id.slot as usize).and_then(|client| client.redis.as_ref());
        self.unsent_bytes(id) + redis.map_or(0, |redis| redis.parked_bytes)
    }

    /// Answers a command that needs no group.
    pub(crate) fn reply_redis(&mut self, id: ConnectionId, reply: Vec<u8>) {
        self.with_redis(id, |redis, out| {
            if redis.places.is_empty() {
                out.extend_from_slice(&reply);
            } else {
                redis.parked_bytes += reply.len();
                redis.places.push_back(PendingReply::Answered(reply, Then::Reply));
            }
        });
    }

    /// Answers a request if it was made for Redis clients. Returns whether it was.
    #[inline]
    pub(super) fn answer_redis(&mut self, requester: Requester, outcome: &OutcomeRef<'_>) -> bool {
        if requester.connection == ConnectionId::SCRIPTS {
            let (slot, mut reply) = (requester.correlation as u16, Vec::new());
            Answer::Transaction.append(outcome, slot, Version::Three, &mut reply);
            self.script_results.push((slot, reply));
            return true;
        }
        self.speaks_redis(requester.connection)
            && self.with_redis(requester.connection, |redis, out| redis.answer(requester.correlation, outcome, out))
    }

    /// Answers a request with the next tick.
    pub(crate) fn answer_late(&mut self, requester: Requester, reply: ReplyRef<'_>) {
        if !self.speaks_redis(requester.connection) {
            reply.append_frame(self.late(requester.connection), requester.correlation);
            return;
        }
        let mut bytes = Vec::new();
        let Some(redis) = self.redis(requester.connection) else { return };
        redis.answer(requester.correlation, &reply.outcome, &mut bytes);
        if !bytes.is_empty() {
            self.late(requester.connection).extend_from_slice(&bytes);
        }
    }

    /// Calls `change` with the connection's Redis state and reply buffer. Returns `false` if there is no such state.
    fn with_redis(&mut self, id: ConnectionId, change: impl FnOnce(&mut RedisClient, &mut Vec<u8>)) -> bool {
        let Some(client) = self.find(id) else { return false };
        let has_late = !client.late.is_empty();
        let Some(mut redis) = client.redis.take() else { return false };
        // Keep the order: replies that are delayed until the next tick come first.
        change(&mut redis, if has_late { self.late(id) } else { self.outgoing(id) });
        self.slots[id.slot as usize].redis = Some(redis);
        true
    }
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::OperationResultRef;

    use super::*;

    const DONE: OutcomeRef<'_> = OutcomeRef::Done(&[OperationResultRef::Put { replaced: false }]);

    fn begin(redis: &mut RedisClient, group: u32, class: Class) -> Option<u32> {
        let path = redis.path(group, class)?;
        let answer = if class == Class::Write { Answer::Ok } else { Answer::Value };
        Some(redis.begin(OpenRequest { group, class, path, bytes: 100, slot: 7, answer, then: Then::Reply }))
    }

    #[test]
    fn replies_leave_in_the_order_of_their_commands() {
        let mut clients = Clients::new(1, 1 << 20, 1);
        let id = clients.open().expect("room");
        clients.speak_redis(id);
        let redis = clients.redis(id).expect("it does");
        let numbers: Vec<_> = (0..3).filter_map(|group| begin(redis, group, Class::Write)).collect();
        clients.reply_redis(id, b"+PONG\r\n".to_vec());
        let requester = |place: usize| Requester { connection: id, correlation: numbers[place] };
        assert!(
            clients.answer_redis(requester(1), &OutcomeRef::OutcomeUnknown)
                && clients.answer_redis(requester(2), &DONE)
        );
        assert!(clients.outgoing(id).is_empty(), "the first one is not answered");
        assert!(clients.answer_redis(requester(0), &DONE) && clients.answer_redis(requester(0), &DONE), "once only");
        let sent = String::from_utf8(std::mem::take(clients.outgoing(id))).unwrap();
        let first_words: Vec<_> = sent.lines().map(|line| line.split(' ').next().unwrap()).collect();
        assert_eq!(first_words, ["+OK", "-TIMEOUT", "+OK", "+PONG"]);
        let redis = clients.redis(id).expect("it does");
        assert!(redis.is_idle() && redis.under_way.is_empty());
        assert_eq!((redis.parked_bytes, redis.under_way_bytes), (0, 0));
    }

    #[test]
    fn reads_and_writes_of_a_connection_keep_their_order() {
        let mut redis = RedisClient::default();
        let read = begin(&mut redis, 1, Class::Read).expect("nothing is under way");
        assert_eq!(redis.path(1, Class::Read), Some(Path::Direct));
        assert_eq!(redis.path(1, Class::Write), None, "the read would see it");
        assert_eq!(redis.path(2, Class::Read), None, "its long reply would wait for its turn");
        assert_eq!(redis.path(2, Class::Write), Some(Path::Log));
        redis.answer(read, &DONE, &mut Vec::new());
        let write = begin(&mut redis, 1, Class::Write).expect("the read is answered");
        assert_eq!(redis.path(1, Class::Read), Some(Path::Log), "behind the write");
        assert_eq!(redis.path(2, Class::Exchange), None);
        let many = std::iter::from_fn(|| begin(&mut redis, 1, Class::Exchange)).count();
        assert_eq!((many, redis.path(1, Class::Read)), (VALUES_MAX, None));
        redis.answer(write, &DONE, &mut Vec::new());
        assert_eq!(redis.path(1, Class::Write), Some(Path::Log));
    }

    #[test]
    fn who_asks_for_much_at_once_waits_for_replies() {
        let mut redis = RedisClient::default();
        while !redis.is_full() {
            begin(&mut redis, 1, Class::Write).expect("writes need not wait for each other");
        }
        assert_eq!(redis.places.len(), PLACES_MAX);
    }
}
