//! The replies that a Redis connection is owed, in the order of its commands. Groups answer into this queue.
//!
//! ```text
//!   commands    SET a      GET a      PING       SET b
//!   pending     [ waits ]  [ waits ]  [ +PONG ]  [ waits ]     a reply leaves when all before it have left
//! ```
//! Redis replies carry no ids, so only their order matches them to commands.
//! Invariants: each command gets one reply, in order. A read sees all earlier writes of its connection and no later
//! ones. Replies that are ready out of order use bounded memory.
//!
//! A command that returns values takes effect after all earlier commands, including those sent to other groups. It can
//! simply wait for their replies. Two shortcuts let it take effect on arrival, so that a whole pipeline shares one
//! round:
//! - After other reads, it is an *early read*: its reply is computed at once (`shard/redis/early.rs`).
//! - After writes, it goes into the log, and each group with a request of the connection gets a *fence*, which makes
//!   later reads wait for all earlier writes (`group/writes.rs`). The shard fills all logs in the order of arrival, and
//!   the fences keep other clients from seeing which group commits first.
//!
//! A write waits for all earlier reads, in any group, that have not taken effect and are not in a log. Otherwise
//! another client could see the write, and then change what those reads return.
//!
//! Writes to different groups succeed or fail independently, whatever stands between them.

mod connections;
mod merge;

use std::collections::VecDeque;

use ringraft_net::limits::VALUE_BYTES_MAX;
use ringraft_net::redis::commands::Class;
use ringraft_net::redis::{Answer, Value, Version, reply};
use ringraft_net::wire::OutcomeRef;

use self::merge::PartialReply;
pub(crate) use self::merge::{Merge, ScanCursor, Then};

/// Commands of one connection that may wait for their replies.
const PENDING_MAX: usize = 4_096;
/// No more commands are accepted while this many bytes of replies wait for earlier replies. Early reads that are accepted
/// together may take more; see `Clients::parking_space`.
const PARKED_BYTES_MAX: usize = 64 << 10;
/// No more commands are accepted while this many bytes of requests are in flight.
const UNDER_WAY_BYTES_MAX: usize = 1 << 20;
/// Bytes of commands that a client may send while it is in a blocking command. The shard must read them to notice that
/// the client has gone, so more of them end the wait.
const UNREAD_BYTES_MAX: usize = 4 << 20;
/// A connection's budget for replies to commands that go through the log, in units called *shares*. Such a reply cannot
/// be delayed once its entry is applied, so the command reserves shares for it in advance.
pub(crate) const SHARES: usize = 1 << 16;
/// The shares that a reply reserves if it is long, or may be.
pub(crate) const SHARE_MAX: usize = SHARES / 8;
/// The bytes of a reply that one share stands for, going by the current size of the values.
const SHARE_BYTES: usize = 8;
/// The fewest shares that a script reserves. This limits how many scripts of one connection can delay other clients.
const SCRIPT_SHARE_MIN: usize = SHARES / 128;
/// For this many ticks after a pipeline has failed, further commands from its socket count as part of that pipeline.
const FAILING_TICKS: u64 = 3;

/// How a request is executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Path {
    /// According to its class: a read needs no log entry.
    Direct,
    /// Through the log, even if it only reads.
    Log,
    /// A read whose reply is computed at once, and is sent when a quorum has confirmed the leader.
    Early,
    /// A script, which waits in its hash slot's queue of scripts (its *lane*), then goes through the log. It needs no
    /// fence.
    Lane,
}

/// An estimate of the length of a reply.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReplySize {
    /// The length if the values stay as they are now.
    pub(crate) bytes: usize,
    /// The length if all pending writes make the values longer.
    pub(crate) bytes_max: usize,
}

impl ReplySize {
    /// The shares that the reply must reserve; `None` if it may be long. The shares are scaled so that, even in the
    /// worst case, all short replies together take at most half of `outgoing_bytes_max`.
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

/// What a connection waits for while it runs a command that must be answered before the next command may start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Awaits {
    #[default]
    Nothing,
    /// A script that is not pipelined is queued, or its writes are in flight.
    Script,
    /// An attempt of a blocking command, such as `BLPOP`, is in flight.
    Pop,
    /// The blocking command found nothing to pop, and waits until its keys have members.
    Members,
}

/// The commands of one Redis connection that have no reply yet.
#[derive(Debug, Default)]
pub(crate) struct ReplyQueue {
    pub(crate) version: Version,
    pub(crate) resume: Resume,
    pub(crate) awaits: Awaits,
    /// Bytes of commands in the receive buffer. Limits how much a blocked client may send.
    unread_bytes: usize,
    /// The versions of the keys of the latest `WATCH`.
    pub(crate) watch_versions: Vec<u64>,
    /// If the first pending request is a transaction: where its reply has the `OK` of an `UNWATCH`, as ascending
    /// positions among its results. The group never sees these commands.
    pub(crate) unwatch_positions: Vec<usize>,
    /// Whether the connection uses early reads. Set once one of its reads has had to wait for earlier replies; until
    /// then, ordinary reads are cheaper because a group handles them in batches.
    pub(crate) reads_early: bool,
    /// The client has once sent a command while an earlier one had no reply.
    pub(crate) has_pipelined: bool,
    /// The size of the connection's batch of requests that waits for admission. Meanwhile no further command may start.
    pub(crate) delayed_bytes: Option<usize>,
    /// Set when a command has been refused after waiting. The commands after it are refused too, at least until this
    /// tick.
    failing_until_tick: Option<u64>,
    /// The shares that the replies of the connection's latest scripts have needed.
    script_share: Option<usize>,
    partial: PartialReply,
    /// The request number of the first element of `pending`.
    first: u32,
    pending: VecDeque<PendingReply>,
    /// Bytes of finished replies that cannot be sent yet.
    parked_bytes: usize,
    /// Bytes of the early replies that were added since the queue was taken out. They are not in `parked_bytes` yet.
    new_early_bytes: usize,
    /// The requests in flight, counted per group and sorted by group. Cleared whenever nothing is in flight.
    under_way: Vec<UnderWay>,
    /// The requests in flight, summed over all groups.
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
    /// The request's share of the budget for replies.
    pub(crate) share: usize,
    /// The slot that a redirection would name; `None` if the request names no key.
    pub(crate) slot: Option<u16>,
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
    /// Early reads. A write to their group waits for them too, because the client may repeat them if they fail.
    early: usize,
    /// Requests that go through the log.
    logged: usize,
    /// Requests that may change data.
    writes: usize,
    /// Writes that are scripts.
    scripts: usize,
    shares: usize,
}

impl Counts {
    fn add(&mut self, request: &OpenRequest, times: isize) {
        let of_path = match request.path {
            Path::Direct => &mut self.reads,
            Path::Early => &mut self.early,
            Path::Log | Path::Lane => &mut self.logged,
        };
        *of_path = of_path.strict_add_signed(times);
        self.writes = self.writes.strict_add_signed(times * isize::from(request.class != Class::Read));
        self.scripts = self.scripts.strict_add_signed(times * isize::from(request.path == Path::Lane));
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
            || self.pending.len() >= PENDING_MAX
            || self.parked_bytes >= PARKED_BYTES_MAX
            || self.under_way_bytes >= UNDER_WAY_BYTES_MAX
    }

    /// Notes the bytes of commands in the receive buffer.
    pub(crate) fn note_unread(&mut self, bytes: usize) {
        self.unread_bytes = bytes;
        self.has_pipelined |= bytes > 0 && !self.is_idle();
    }

    /// Whether all its commands are answered.
    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Whether the reply to the request with this number has yet to leave the queue.
    pub(crate) fn owes(&self, number: u32) -> bool {
        (number.wrapping_sub(self.first) as usize) < self.pending.len()
    }

    /// The request with this number, unless it has its outcome.
    pub(crate) fn open_request(&self, number: u32) -> Option<OpenRequest> {
        match self.pending.get(number.wrapping_sub(self.first) as usize)? {
            PendingReply::Waits(request) | PendingReply::Unconfirmed(request, _) => Some(*request),
            PendingReply::Answered(..) => None,
        }
    }

    /// Whether commands on keys are refused, because an earlier command of their pipeline was refused after waiting.
    pub(crate) fn is_failing(&self) -> bool {
        self.failing_until_tick.is_some()
    }

    /// Accepts commands again once the whole failed pipeline is answered. Call it before new input is noted.
    pub(crate) fn end_failure(&mut self, ticks: u64) {
        if self.is_idle() && self.unread_bytes == 0 {
            self.failing_until_tick.take_if(|until_tick| *until_tick <= ticks);
        }
    }

    /// The shares that the next script must reserve for its reply, estimated from the replies of earlier scripts. The
    /// lower limit ensures that, even if every script returns the longest value, the replies stay within twice
    /// `outgoing_bytes_max`, beyond which the connection is closed.
    pub(crate) fn script_share(&self, outgoing_bytes_max: usize) -> usize {
        let at_worst = SHARES / (2 * outgoing_bytes_max / VALUE_BYTES_MAX).max(1);
        self.script_share.unwrap_or(SHARE_MAX).max(at_worst)
    }

    /// Whether a script on keys of this group has no outcome yet.
    pub(crate) fn has_script(&self, group: u32) -> bool {
        self.all.scripts > 0 && self.counts_of(group).scripts > 0
    }

    /// Whether an ordinary read (neither early nor logged) is pending in a group other than `group`.
    pub(crate) fn reads_elsewhere(&self, group: u32) -> bool {
        self.all.reads > self.counts_of(group).reads
    }

    /// Whether the connection is in a blocking command.
    pub(crate) fn is_blocked(&self) -> bool {
        matches!(self.awaits, Awaits::Pop | Awaits::Members)
    }

    /// Bytes of replies that wait for earlier replies.
    pub(crate) fn parked_bytes(&self) -> usize {
        self.parked_bytes
    }

    /// Answers a command that needs no group. The queue must be taken out, because `Clients` counts its parked bytes.
    pub(crate) fn reply(&mut self, reply: Vec<u8>, out: &mut Vec<u8>) {
        if self.pending.is_empty() {
            out.extend_from_slice(&reply);
        } else {
            self.parked_bytes += reply.len();
            self.pending.push_back(PendingReply::Answered(reply, Then::Reply));
        }
    }

    /// Whether all requests in flight have taken effect, so that the next read may be early too.
    pub(crate) fn are_all_early(&self) -> bool {
        self.all.reads + self.all.logged == 0
    }

    fn position_of(&self, group: u32) -> Result<usize, usize> {
        self.under_way.binary_search_by_key(&group, |own| own.group)
    }

    fn counts_of(&self, group: u32) -> Counts {
        self.position_of(group).map_or(Counts::default(), |position| self.under_way[position].counts)
    }

    /// The path on which a request to `group` stays in order without a fence; `None` if there is none.
    pub(crate) fn path(&self, group: u32, class: Class) -> Option<Path> {
        let own = self.counts_of(group);
        let (is_alone, reads) = (own == self.all, own.reads + own.early);
        match class {
            Class::Write => (self.all.reads + own.early == 0).then_some(Path::Log),
            Class::Read if own.writes == 0 => (is_alone && own.logged == 0).then_some(Path::Direct),
            Class::Read | Class::Exchange => (is_alone && reads == 0).then_some(Path::Log),
        }
    }

    pub(crate) fn has_writes(&self) -> bool {
        self.all.writes > 0
    }

    /// The groups that need a fence if a request to `group` goes into the log; `None` if it must wait for earlier
    /// reads.
    pub(crate) fn needed_fences(&self, group: u32, class: Class) -> Option<&[u32]> {
        (self.all.reads == 0 && (class == Class::Read || self.counts_of(group).early == 0)).then_some(&self.unfenced)
    }

    /// Whether any group has got a logged request since its last fence.
    pub(crate) fn has_unfenced(&self) -> bool {
        !self.unfenced.is_empty()
    }

    /// The next group that needs a fence. The caller sets it.
    pub(crate) fn next_fence(&mut self) -> Option<u32> {
        let group = self.unfenced.pop()?;
        self.position_of(group).into_iter().for_each(|position| self.under_way[position].is_unfenced = false);
        Some(group)
    }

    /// Whether `share` more shares fit into the budget for replies.
    pub(crate) fn has_share(&self, share: usize) -> bool {
        self.all.shares + share <= SHARES
    }

    /// Reserves a position in the queue for the reply to `request`. Returns the request's number.
    pub(crate) fn begin(&mut self, request: OpenRequest) -> u32 {
        let number = self.next_number();
        self.under_way_bytes += request.bytes;
        self.count(&request, 1);
        if request.then == Then::Block {
            self.awaits = Awaits::Pop;
        }
        self.pending.push_back(PendingReply::Waits(request));
        number
    }

    /// Adds the reply to an early read, which leaves when it is confirmed. Returns the request's number.
    ///
    /// The reply makes the connection full only after [`Self::park_early_replies`]. So all early reads that arrive together
    /// share one round, as far as `Clients::parking_space` allows.
    pub(crate) fn begin_early(&mut self, request: OpenRequest, reply: Vec<u8>) -> u32 {
        let number = self.next_number();
        self.count(&request, 1);
        self.new_early_bytes += reply.len();
        self.pending.push_back(PendingReply::Unconfirmed(request, reply));
        number
    }

    /// The number that the next request gets.
    #[inline]
    pub(crate) fn next_number(&self) -> u32 {
        self.first.wrapping_add(self.pending.len() as u32)
    }

    /// Ends a run of [`Self::begin_early`].
    fn park_early_replies(&mut self) {
        self.parked_bytes += std::mem::take(&mut self.new_early_bytes);
    }

    fn count(&mut self, request: &OpenRequest, times: isize) {
        let group = request.group;
        let position = self.position_of(group).unwrap_or_else(|position| {
            self.under_way.insert(position, UnderWay { group, ..UnderWay::default() });
            position
        });
        let own = &mut self.under_way[position];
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
        let position = number.wrapping_sub(self.first) as usize;
        if position == 0 && !self.unwatch_positions.is_empty() {
            return self.answer_with_unwatches(number, outcome, out);
        }

        let request = match self.pending.get(position) {
            Some(PendingReply::Waits(request)) => *request,
            Some(PendingReply::Unconfirmed(request, reply)) => {
                self.parked_bytes -= reply.len();
                *request
            }
            _ => return,
        };
        let OpenRequest { slot, answer, then, .. } = request;
        let slot = slot.unwrap_or_default();
        // A read can be repeated, unless it might then see a later write.
        // A `WATCH` that goes through the log counts among the writes, but is such a read.
        let own_writes = usize::from(then == Then::Watch && request.class != Class::Read);
        let is_repeatable =
            matches!(outcome, OutcomeRef::OutcomeUnknown) && self.counts_of(request.group).writes == own_writes;
        let outcome =
            if is_repeatable { &OutcomeRef::NotLeader { group: request.group, leader: None } } else { outcome };
        if position == 0 && then == Then::Reply {
            answer.append(outcome, slot, self.version, out);
            self.pending.pop_front();
            self.first = self.first.wrapping_add(1);
        } else {
            let version = if then == Then::Reply { self.version } else { Version::Three };
            let mut reply = Vec::new();
            answer.append(outcome, slot, version, &mut reply);
            self.parked_bytes += reply.len();
            self.pending[position] = PendingReply::Answered(reply, then);
        }
        self.end(request, out);
    }

    /// Records the result of a transaction that has `UNWATCH` among its commands.
    fn answer_with_unwatches(&mut self, number: u32, outcome: &OutcomeRef<'_>, out: &mut Vec<u8>) {
        let positions = std::mem::take(&mut self.unwatch_positions);
        match outcome {
            OutcomeRef::Done(results) => {
                self.answer(number, &OutcomeRef::Done(&merge::with_unwatches(results, &positions)), out);
            }
            _ => self.answer(number, outcome, out),
        }
    }

    /// Records the reply of a script, which is given in RESP3.
    fn answer_script(&mut self, number: u32, text: &[u8], out: &mut Vec<u8>) {
        let Some(request) = self.open_request(number) else { return };
        // The estimate follows a longer reply at once, and falls by at most an eighth per shorter reply.
        let share = (text.len() / SHARE_BYTES).max(self.script_share.unwrap_or(0) * 7 / 8);
        self.script_share = Some(share.clamp(SCRIPT_SHARE_MIN, SHARE_MAX));
        let mut reply = Vec::new();
        reply::translated(&mut reply, text, self.version);
        self.parked_bytes += reply.len();
        self.pending[number.wrapping_sub(self.first) as usize] = PendingReply::Answered(reply, Then::Reply);
        self.end(request, out);
    }

    /// Lets the reply to an early read leave.
    fn confirm(&mut self, number: u32, out: &mut Vec<u8>) {
        let position = number.wrapping_sub(self.first) as usize;
        let Some(&mut PendingReply::Unconfirmed(request, ref mut reply)) = self.pending.get_mut(position) else {
            return;
        };
        self.pending[position] = PendingReply::Answered(std::mem::take(reply), request.then);
        self.end(request, out);
    }

    fn end(&mut self, request: OpenRequest, out: &mut Vec<u8>) {
        self.under_way_bytes -= request.bytes;
        self.count(&request, -1);
        self.send_parked(out);
        if self.awaits == Awaits::Script && self.is_idle() {
            self.awaits = Awaits::Nothing;
        }
    }

    fn send_parked(&mut self, out: &mut Vec<u8>) {
        while let Some(PendingReply::Answered(reply, then)) =
            self.pending.pop_front_if(|reply| matches!(reply, PendingReply::Answered(..)))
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

#[cfg(test)]
mod tests {
    use ringraft_net::wire::OperationResultRef;

    use super::*;
    use crate::ports::clients::{Clients, Requester};

    const DONE: OutcomeRef<'_> = OutcomeRef::Done(&[OperationResultRef::Put { replaced: false }]);

    fn begin(redis: &mut ReplyQueue, group: u32, class: Class) -> Option<u32> {
        let path = redis.path(group, class)?;
        let answer = if class == Class::Write { Answer::Ok } else { Answer::Value };
        let share = if class == Class::Exchange { SHARE_MAX } else { 0 };
        let request = OpenRequest { group, class, path, bytes: 100, share, slot: Some(7), answer, then: Then::Reply };
        redis.has_share(share).then(|| redis.begin(request))
    }

    #[test]
    fn replies_leave_in_the_order_of_their_commands() {
        let mut clients = Clients::new(1, 1 << 20, 1);
        let id = clients.open().expect("space");
        clients.speak_redis(id);
        let mut redis = clients.take_queue(id).expect("it does");
        let numbers: Vec<_> = (0..3).filter_map(|group| begin(&mut redis, group, Class::Write)).collect();
        redis.reply(b"+PONG\r\n".to_vec(), &mut Vec::new());
        clients.put_queue(id, redis);
        let requester = |position: usize| Requester { connection: id, correlation: numbers[position] };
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
        assert_eq!(redis.path(2, Class::Write), None, "the read would see what others do after it");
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
    fn large_early_reads_share_a_round_within_a_bound_for_all_connections() {
        const MIB: usize = 1 << 20;
        let mut clients = Clients::new(4, 16 * MIB, 1);
        let park = |clients: &mut Clients| {
            let id = clients.open().expect("space");
            clients.speak_redis(id);
            let mut queue = clients.take_queue(id).expect("it does");
            let space_bytes = clients.parking_space(&queue);
            begin(&mut queue, 0, Class::Read).expect("nothing is under way");
            queue.reply(vec![0; space_bytes], &mut Vec::new());
            clients.put_queue(id, queue);
            (id, space_bytes)
        };

        let [first, second, third] = [(); 3].map(|()| park(&mut clients));
        assert_eq!([first.1, second.1, third.1], [2 * MIB, 2 * MIB, PARKED_BYTES_MAX]);

        // Replies give their space back when they leave, and when their connection closes.
        clients.answer_command(Requester { connection: first.0, correlation: 0 }, &DONE);
        clients.close(third.0);
        assert_eq!(park(&mut clients).1, 2 * MIB);
    }

    #[test]
    fn who_asks_for_much_at_once_waits_for_replies() {
        let mut redis = ReplyQueue::default();
        while !redis.is_full() {
            begin(&mut redis, 1, Class::Write).expect("writes need not wait for each other");
        }
        assert_eq!(redis.pending.len(), PENDING_MAX);
    }
}
