//! The replies that a Redis connection is owed, in the order of its commands. Groups answer into this queue.
//!
//! ```text
//!   commands    SET a      GET a      PING       SET b
//!   places      [ waits ]  [ waits ]  [ +PONG ]  [ waits ]     a reply leaves when all before it have left
//! ```
//! Redis replies carry no ids, so only their order matches them to commands.
//! Invariants: each command gets one reply, in order. A read sees all earlier writes of its connection and no later
//! ones. Replies that are ready out of order use little memory.
//!
//! A command that returns values takes effect after all earlier ones, also those of other groups. It may simply wait for their
//! replies. But there are two ways for it to take effect on arrival, so that a whole pipeline shares one round:
//! - Behind other reads, its reply is made at once ([`Path::Early`]).
//! - Behind writes it goes into the log, and each group with a request of the connection gets a fence (`group/writes.rs`). The
//!   shard fills all logs in the order of arrival, and the fences keep other clients from seeing which group commits first.
//!
//! Writes to different groups succeed or fail independently, whatever stands between them.

mod merge;

use std::collections::VecDeque;

use ringraft_net::redis::commands::Class;
use ringraft_net::redis::{Answer, Value, Version, reply};
use ringraft_net::wire::{OutcomeRef, ReplyRef};

use self::merge::PartialReply;
pub(crate) use self::merge::{Merge, ScanCursor, Then};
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
/// The budget for the replies to logged commands in flight, which nothing can hold back.
const SHARES: usize = 1 << 16;
/// What a reply takes of it that is long, or may be.
pub(crate) const SHARE_MAX: usize = SHARES / 8;
/// The bytes of such replies for each share, if their values stay as they are.
const SHARE_BYTES: usize = 8;

/// How a request is executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Path {
    /// According to its class: a read needs no log entry.
    Direct,
    /// Through the log, even if it only reads.
    Log,
    /// A read whose reply is made at once, and leaves when a quorum has confirmed the leader.
    Early,
}

/// An estimate of the length of a reply.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReplySize {
    /// From the present state.
    pub(crate) bytes: usize,
    /// If all open writes make its values longer.
    pub(crate) bytes_max: usize,
}

impl ReplySize {
    /// Its part of the budget, unless it may be long. At worst, all short replies together have half of `outgoing_bytes_max`.
    pub(crate) fn share(self, outgoing_bytes_max: usize) -> Option<usize> {
        let at_worst = self.bytes_max.saturating_mul(2 * SHARES).div_ceil(outgoing_bytes_max.max(1));
        Some(at_worst.max(self.bytes / SHARE_BYTES)).filter(|share| *share <= SHARE_MAX)
    }
}

/// When the next command of a connection is tried.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Resume {
    #[default]
    AtOnce,
    /// When some replies have been sent.
    AfterReplies,
    /// At the next tick, even if nothing is sent before then.
    AtTick,
}

/// What a connection waits for in a command that no other one may follow before its reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Awaits {
    #[default]
    Nothing,
    /// Its script is queued, or the writes of that script are on their way.
    Script,
    /// An attempt of its blocking command is in flight.
    Pop,
    /// The last attempt found nothing.
    Members,
}

/// The commands of one Redis connection that have no reply yet.
#[derive(Debug, Default)]
pub(crate) struct ReplyQueue {
    pub(crate) version: Version,
    pub(crate) resume: Resume,
    pub(crate) awaits: Awaits,
    /// Bytes of commands in the receive buffer. Limits how much a blocked client may send.
    pub(crate) unread_bytes: usize,
    /// The versions of the keys of the latest `WATCH`.
    pub(crate) watch_versions: Vec<u64>,
    /// One of its reads has had to wait for earlier replies. Until then none is early: a group's batch of reads costs less.
    pub(crate) reads_early: bool,
    partial: PartialReply,
    /// The request number of the first element of `places`.
    first: u32,
    places: VecDeque<PendingReply>,
    parked_bytes: usize,
    /// The groups that it has asked since nothing was in flight, in their order.
    under_way: Vec<UnderWay>,
    all: Counts,
    /// The groups that have got a logged request since their last fence.
    unfenced: Vec<u32>,
    under_way_bytes: usize,
}

/// A request that was made from a command and has no outcome yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenRequest {
    pub(crate) group: u32,
    pub(crate) class: Class,
    pub(crate) path: Path,
    /// The size of the encoded request.
    pub(crate) bytes: usize,
    /// Its part of the budget for replies.
    pub(crate) share: usize,
    pub(crate) slot: u16,
    pub(crate) answer: Answer,
    pub(crate) then: Then,
}

#[derive(Debug)]
enum PendingReply {
    /// A request to this group awaits its result.
    Waits(OpenRequest),
    /// The reply to an early read. An error replaces it if the leader is not confirmed.
    Unconfirmed(OpenRequest, Vec<u8>),
    /// A finished reply that waits for earlier ones.
    Answered(Vec<u8>, Then),
}

/// Counts the requests in flight to one group.
#[derive(Debug, Default)]
struct UnderWay {
    group: u32,
    counts: Counts,
    is_unfenced: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Counts {
    reads: usize,
    /// Early reads. A write waits for them too: if they fail, their client may repeat them.
    early: usize,
    /// Requests that go through the log.
    logged: usize,
    /// Logged requests that are no reads.
    writes: usize,
    shares: usize,
}

impl Counts {
    fn add(&mut self, request: &OpenRequest, times: isize) {
        let of_path = match request.path {
            Path::Direct => &mut self.reads,
            Path::Early => &mut self.early,
            Path::Log => &mut self.logged,
        };
        *of_path = of_path.strict_add_signed(times);
        self.writes = self.writes.strict_add_signed(times * isize::from(request.class != Class::Read));
        self.shares = self.shares.strict_add_signed(times * request.share.cast_signed());
    }
}

impl ReplyQueue {
    /// Whether the client is under back-pressure until some replies are sent. A blocked client is still read: otherwise
    /// its disconnect would go unnoticed, and members would be popped for it.
    pub(crate) fn is_full(&self) -> bool {
        if self.is_blocked() {
            return self.unread_bytes >= UNREAD_BYTES_MAX;
        }
        self.resume != Resume::AtOnce
            || self.places.len() >= PLACES_MAX
            || self.parked_bytes >= PARKED_BYTES_MAX
            || self.under_way_bytes >= UNDER_WAY_BYTES_MAX
    }

    /// Whether all its commands are answered.
    pub(crate) fn is_idle(&self) -> bool {
        self.places.is_empty() && self.awaits != Awaits::Script
    }

    /// Whether it is in a blocking command.
    pub(crate) fn is_blocked(&self) -> bool {
        matches!(self.awaits, Awaits::Pop | Awaits::Members)
    }

    /// Bytes of replies that wait for earlier replies.
    pub(crate) fn parked_bytes(&self) -> usize {
        self.parked_bytes
    }

    /// Answers a command that needs no group.
    pub(crate) fn reply(&mut self, reply: Vec<u8>, out: &mut Vec<u8>) {
        if self.places.is_empty() {
            out.extend_from_slice(&reply);
        } else {
            self.parked_bytes += reply.len();
            self.places.push_back(PendingReply::Answered(reply, Then::Reply));
        }
    }

    /// The bytes that further early reads may return; `None` while an earlier request has yet to take effect.
    pub(crate) fn space_for_early_reads(&self) -> Option<usize> {
        let are_all_early = self.all.reads + self.all.logged == 0;
        PARKED_BYTES_MAX.checked_sub(self.parked_bytes).filter(|_| are_all_early)
    }

    fn place_of(&self, group: u32) -> Result<usize, usize> {
        self.under_way.binary_search_by_key(&group, |own| own.group)
    }

    fn counts_of(&self, group: u32) -> Counts {
        self.place_of(group).map_or(Counts::default(), |place| self.under_way[place].counts)
    }

    /// The path on which a request to `group` stays in order without a fence; `None` if there is none.
    pub(crate) fn path(&self, group: u32, class: Class) -> Option<Path> {
        let own = self.counts_of(group);
        let (is_alone, reads) = (own == self.all, own.reads + own.early);
        match class {
            Class::Write => (reads == 0).then_some(Path::Log),
            Class::Read if own.writes == 0 => (is_alone && own.logged == 0).then_some(Path::Direct),
            Class::Read | Class::Exchange => (is_alone && reads == 0).then_some(Path::Log),
        }
    }

    pub(crate) fn has_writes(&self) -> bool {
        self.all.writes > 0
    }

    /// The other groups that need a fence if this request goes into the log; `None` if it must wait for earlier reads.
    pub(crate) fn needed_fences(&self, group: u32, class: Class) -> Option<&[u32]> {
        (self.all.reads == 0 && (class == Class::Read || self.counts_of(group).early == 0)).then_some(&self.unfenced)
    }

    /// The next group that needs a fence. The caller sets it.
    pub(crate) fn next_fence(&mut self) -> Option<u32> {
        let group = self.unfenced.pop()?;
        self.place_of(group).into_iter().for_each(|place| self.under_way[place].is_unfenced = false);
        Some(group)
    }

    /// Whether so much of the budget for replies is left.
    pub(crate) fn has_share(&self, share: usize) -> bool {
        self.all.shares + share <= SHARES
    }

    /// Reserves the reply slot for a request of `bytes` bytes. Returns the request's number.
    pub(crate) fn begin(&mut self, request: OpenRequest) -> u32 {
        let number = self.first.wrapping_add(self.places.len() as u32);
        self.under_way_bytes += request.bytes;
        self.count(&request, 1);
        if request.then == Then::Block {
            self.awaits = Awaits::Pop;
        }
        self.places.push_back(PendingReply::Waits(request));
        number
    }

    fn count(&mut self, request: &OpenRequest, times: isize) {
        let group = request.group;
        let place = self.place_of(group).unwrap_or_else(|place| {
            self.under_way.insert(place, UnderWay { group, ..UnderWay::default() });
            place
        });
        let own = &mut self.under_way[place];
        own.counts.add(request, times);
        self.all.add(request, times);
        if times > 0 && request.path == Path::Log && !std::mem::replace(&mut own.is_unfenced, true) {
            self.unfenced.push(group);
        }
        if self.all == Counts::default() {
            self.under_way.clear();
            self.unfenced.clear();
        }
    }

    /// Records a request's result. If it is first in line, appends its reply and the finished replies after it.
    fn answer(&mut self, number: u32, outcome: &OutcomeRef<'_>, out: &mut Vec<u8>) {
        let place = number.wrapping_sub(self.first) as usize;
        let request = match self.places.get(place) {
            Some(PendingReply::Waits(request)) => *request,
            Some(PendingReply::Unconfirmed(request, reply)) => {
                self.parked_bytes -= reply.len();
                *request
            }
            _ => return,
        };
        let OpenRequest { path, slot, answer, then, .. } = request;
        // A read can be repeated, unless it might then see a later write.
        let is_repeatable = matches!(outcome, OutcomeRef::OutcomeUnknown) && self.counts_of(request.group).writes == 0;
        let outcome =
            if is_repeatable { &OutcomeRef::NotLeader { group: request.group, leader: None } } else { outcome };
        let is_unconfirmed = path == Path::Early && matches!(outcome, OutcomeRef::Done(_));
        if place == 0 && then == Then::Reply && !is_unconfirmed {
            answer.append(outcome, slot, self.version, out);
            self.places.pop_front();
            self.first = self.first.wrapping_add(1);
        } else {
            let version = if then == Then::Reply { self.version } else { Version::Three };
            let mut reply = Vec::new();
            answer.append(outcome, slot, version, &mut reply);
            self.parked_bytes += reply.len();
            if is_unconfirmed {
                self.places[place] = PendingReply::Unconfirmed(request, reply);
                return;
            }
            self.places[place] = PendingReply::Answered(reply, then);
        }
        self.end(request, out);
    }

    /// Lets the reply to an early read leave.
    fn confirm(&mut self, number: u32, out: &mut Vec<u8>) {
        let place = number.wrapping_sub(self.first) as usize;
        let Some(&mut PendingReply::Unconfirmed(request, ref mut reply)) = self.places.get_mut(place) else { return };
        self.places[place] = PendingReply::Answered(std::mem::take(reply), request.then);
        self.end(request, out);
    }

    fn end(&mut self, request: OpenRequest, out: &mut Vec<u8>) {
        self.under_way_bytes -= request.bytes;
        self.count(&request, -1);
        self.send_parked(out);
    }

    fn send_parked(&mut self, out: &mut Vec<u8>) {
        while let Some(PendingReply::Answered(reply, then)) =
            self.places.pop_front_if(|place| matches!(place, PendingReply::Answered(..)))
        {
            self.first = self.first.wrapping_add(1);
            self.parked_bytes -= reply.len();
            match then {
                Then::Reply => out.extend_from_slice(&reply),
                Then::Block if Value::parse(&reply) == Some(Value::Null) => self.awaits = Awaits::Members,
                Then::Block => {
                    self.awaits = Awaits::Nothing;
                    reply::translated(out, &reply, self.version);
                }
                Then::Watch if let Some(Value::List(versions)) = Value::parse(&reply) => {
                    let number = |found| if let Value::Integer(found) = found { found.cast_unsigned() } else { 0 };
                    self.watch_versions = versions.into_iter().map(number).collect();
                    reply::simple(out, "OK");
                }
                Then::Watch => reply::translated(out, &reply, self.version),
                Then::Scan { cursor, next } => merge::scanned(&reply, cursor, next, self.version, out),
                Then::Part(_) => self.partial.add(&reply),
                Then::Last(merge) => {
                    self.partial.add(&reply);
                    std::mem::take(&mut self.partial).finish(merge, out);
                }
            }
        }
    }
}

impl Clients {
    /// A connection speaks the Redis protocol from now on.
    pub fn speak_redis(&mut self, id: ConnectionId) {
        self.put_queue(id, Box::default());
        self.find(id).into_iter().for_each(|client| client.is_redis = true);
    }

    #[inline]
    pub(crate) fn speaks_redis(&self, id: ConnectionId) -> bool {
        self.slots.get(id.slot as usize).is_some_and(|client| client.redis.is_some())
    }

    /// The queue of a Redis connection, unless that is closed.
    pub(crate) fn queue(&mut self, id: ConnectionId) -> Option<&mut ReplyQueue> {
        self.find(id)?.redis.as_deref_mut()
    }

    /// Lends that queue. It must come back by [`Self::put_queue`] before a group runs.
    pub(crate) fn take_queue(&mut self, id: ConnectionId) -> Option<Box<ReplyQueue>> {
        self.find(id)?.redis.take()
    }

    pub(crate) fn put_queue(&mut self, id: ConnectionId, queue: Box<ReplyQueue>) {
        if let Some(client) = self.find(id) {
            client.redis = Some(queue);
        }
    }

    /// Ends a script or a blocking command. Returns the protocol version for its reply, unless the client has gone.
    pub(crate) fn end_wait(&mut self, id: ConnectionId) -> Option<Version> {
        let queue = self.queue(id)?;
        queue.awaits = Awaits::Nothing;
        Some(queue.version)
    }

    /// The buffer for the next Redis reply: it stays behind replies that are delayed until the next tick.
    pub(crate) fn ordered_outgoing(&mut self, id: ConnectionId) -> &mut Vec<u8> {
        if self.find(id).is_some_and(|client| !client.late.is_empty()) { self.late(id) } else { self.outgoing(id) }
    }

    /// Connections whose next command waits for a tick.
    #[must_use]
    pub fn waiting_for_tick(&self) -> Vec<ConnectionId> {
        let waits = |client: &ClientState| client.redis.as_ref().is_some_and(|queue| queue.resume == Resume::AtTick);
        let found = (0..).zip(&self.slots).filter(|(_, client)| waits(client));
        found.map(|(slot, client)| ConnectionId { slot, generation: client.generation }).collect()
    }

    /// Whether this is a Redis connection with held reads, which later replies must not overtake.
    pub(crate) fn holds_earlier(&self, id: ConnectionId) -> bool {
        let client = self.slots.get(id.slot as usize);
        client.is_some_and(|client| client.redis.is_some() && !client.held.is_empty())
    }

    /// Whether this is a Redis command behind one that has no reply yet.
    pub(crate) fn is_behind(&mut self, requester: Requester) -> bool {
        self.queue(requester.connection).is_some_and(|queue| queue.first != requester.correlation)
    }

    /// Bytes of unsent replies, including those that wait for earlier replies.
    pub(crate) fn unsent_redis_bytes(&mut self, id: ConnectionId) -> usize {
        self.unsent_bytes(id) + self.queue(id).map_or(0, |queue| queue.parked_bytes)
    }

    /// Answers a request if it was made for Redis clients. Returns whether it was.
    #[inline]
    pub(super) fn answer_redis(&mut self, requester: Requester, outcome: &OutcomeRef<'_>) -> bool {
        let Requester { connection, correlation } = requester;
        if connection == ConnectionId::SCRIPTS {
            let (slot, mut reply) = (correlation as u16, Vec::new());
            Answer::Transaction.append(outcome, slot, Version::Three, &mut reply);
            self.script_results.push((slot, reply));
            return true;
        }
        let Some(mut queue) = self.take_queue(connection) else { return false };
        queue.answer(correlation, outcome, self.ordered_outgoing(connection));
        self.put_queue(connection, queue);
        true
    }

    /// A quorum has confirmed the leader that made the reply to an early read.
    pub(crate) fn confirm_read(&mut self, Requester { connection, correlation }: Requester) {
        let Some(mut queue) = self.take_queue(connection) else { return };
        queue.confirm(correlation, self.ordered_outgoing(connection));
        self.put_queue(connection, queue);
    }

    /// Answers a request with the next tick.
    pub(crate) fn answer_late(&mut self, requester: Requester, reply: ReplyRef<'_>) {
        let (Requester { connection, correlation }, mut bytes) = (requester, Vec::new());
        match self.queue(connection) {
            Some(queue) => queue.answer(correlation, &reply.outcome, &mut bytes),
            None => _ = reply.append_frame(self.late(connection), correlation),
        }
        if !bytes.is_empty() {
            self.late(connection).extend_from_slice(&bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::OperationResultRef;

    use super::*;

    const DONE: OutcomeRef<'_> = OutcomeRef::Done(&[OperationResultRef::Put { replaced: false }]);

    fn begin(redis: &mut ReplyQueue, group: u32, class: Class) -> Option<u32> {
        let path = redis.path(group, class)?;
        let answer = if class == Class::Write { Answer::Ok } else { Answer::Value };
        let share = if class == Class::Exchange { SHARE_MAX } else { 0 };
        let request = OpenRequest { group, class, path, bytes: 100, share, slot: 7, answer, then: Then::Reply };
        redis.has_share(share).then(|| redis.begin(request))
    }

    #[test]
    fn replies_leave_in_the_order_of_their_commands() {
        let mut clients = Clients::new(1, 1 << 20, 1);
        let id = clients.open().expect("space");
        clients.speak_redis(id);
        let redis = clients.queue(id).expect("it does");
        let numbers: Vec<_> = (0..3).filter_map(|group| begin(redis, group, Class::Write)).collect();
        redis.reply(b"+PONG\r\n".to_vec(), &mut Vec::new());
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
        let redis = clients.queue(id).expect("it does");
        assert!(redis.is_idle() && redis.under_way.is_empty());
        assert_eq!((redis.parked_bytes, redis.under_way_bytes), (0, 0));
    }

    #[test]
    fn reads_and_writes_of_a_connection_keep_their_order() {
        let mut redis = ReplyQueue::default();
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
        assert_eq!((many, redis.has_share(1)), (8, false));
        redis.answer(write, &DONE, &mut Vec::new());
        assert_eq!(redis.path(1, Class::Write), Some(Path::Log));
    }

    #[test]
    fn a_logged_read_that_is_lost_may_be_repeated_unless_a_later_write_is_lost_too() {
        let (mut redis, mut out) = (ReplyQueue::default(), Vec::new());
        for number in [Class::Write, Class::Read, Class::Write, Class::Read].map(|class| begin(&mut redis, 1, class)) {
            redis.answer(number.unwrap(), &OutcomeRef::OutcomeUnknown, &mut out);
        }
        let codes: Vec<_> = str::from_utf8(&out).unwrap().lines().flat_map(|line| line.split(' ').next()).collect();
        assert_eq!(codes, ["-TIMEOUT", "-TIMEOUT", "-TIMEOUT", "-TRYAGAIN"]);
    }

    #[test]
    fn who_asks_for_much_at_once_waits_for_replies() {
        let mut redis = ReplyQueue::default();
        while !redis.is_full() {
            begin(&mut redis, 1, Class::Write).expect("writes need not wait for each other");
        }
        assert_eq!(redis.places.len(), PLACES_MAX);
    }
}
