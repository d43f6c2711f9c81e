//! Takes the reads of clients, and replies to them when their wait is over.
//!
//! # The problem
//!
//! A read needs a proof that the state is recent enough (`mod.rs`). Which proof depends on its consistency, and
//! [`ReadServer::take`] chooses it. But a read that has its proof may have to wait further, also more than once:
//!
//! | it waits | while | in |
//! |---|---|---|
//! | as a *held* read | its connection has many unsent bytes, or this turn has made many replies | `ports/clients.rs` |
//! | for expiry | it would show a *due* key: one whose time has passed by the clock, but not yet by the log | `Lane::Expiry` |
//! | for removal | it would count or skip many due keys | `Lane::Removal` |
//! | for the order | it is a range, and the keys are not sorted yet | `Lane::KeyOrder` |
//!
//! A key *expires* when the *log time* passes its time: the latest time that a leader has written into an entry. Entries
//! then *remove* expired keys, a bounded number at a time. A due key cannot simply be left out of a reply, because a later
//! read at a replica with a slower clock could show it again.
//!
//! An *early* read, which only a Redis pipeline makes, has none of these waits. Its reply is built on arrival
//! (`shard/redis/early.rs`), and sent once a *round* of heartbeats has confirmed the leader.
//!
//! # An example
//!
//! A key expires at 5,000 ms. A get reaches the leader at 5,002 ms, while the time of the log is still 4,990 ms. A round
//! confirms the leader, but the key is due, so the get moves to `Lane::Expiry`. The leader writes an entry with the time.
//! When that is applied, the get is answered without a value.
//!
//! # Invariants
//!
//! - A read is answered once, from a state at least as new as the one that it waited for. An early read is answered
//!   from the state at its arrival, if a later round confirms the leader.
//! - Unless the read is stale, a replica never shows a key that was due by its clock when the read arrived.
//! - A wait for a key to expire lasts at most one election timeout, and then the read fails. This replica's clock may be
//!   ahead, or the leader may be unable to commit an entry, and a follower cannot tell which.
//! - A follower read without an index fails if the leader changes, if the link to it breaks, or if an election timeout passes
//!   without a response. One that has its index, and so is *confirmed*, needs no leader. It times out if nothing is
//!   applied for that long.
//! - A read that fails is always safe to repeat.

use ringraft_net::protocols::RequestTime;
use ringraft_net::wire::{self, ArchivedRequest, Consistency, OutcomeRef};
use ringraft_raft::{RaftCore, ReadError, Role};

use super::Reads;
use super::queue::{Lane, ReadBatch, ReadWait};
use crate::group::apply::AppliedState;
use crate::group::rules;
use crate::metrics::record::Rejection;
use crate::ports::clients::Requester;
use crate::ports::io::{RETRY_AFTER_US, Replies};
use crate::state_machine::PREFETCH_KEYS_MAX;

const NOT_EXPIRED_YET: &str = "keys have expired by the clock of this node, but the log has not removed them yet; \
                               ask again, and compare the clocks of the nodes if this goes on";
const NOT_REMOVED_YET: &str = "many keys have just expired and are still being removed; ask again";

/// The placeholder in the queue for an early read, whose reply is already built.
const REPLIED: &[u8] = &[];

/// The reads of a replica, together with all that is needed to answer them.
pub(crate) struct ReadServer<'a> {
    pub(in crate::group) reads: &'a mut Reads,
    /// Opens read rounds, and knows the lease.
    pub(in crate::group) core: &'a mut RaftCore,
    pub(in crate::group) state: &'a mut AppliedState,
    pub(in crate::group) replies: Replies<'a>,
    /// When the read that is being handled has arrived.
    pub(in crate::group) arrived_us: u64,
}

impl ReadServer<'_> {
    /// Takes an admitted read. `view` is the validated form of the bytes `request`.
    pub(crate) fn take(&mut self, view: &ArchivedRequest, request: &[u8], requester: Requester) {
        match (view.consistency.to_native(), view.max_staleness_ms()) {
            (Consistency::Lease, _) if self.holds_lease() => {
                self.replies.counters.lease_reads += 1;
                self.answer(request, requester);
            }
            // Without a lease, a round gives the same guarantee.
            (Consistency::Linearizable | Consistency::Lease, _) => self.await_quorum(request, requester),

            // Any age will do, but a replica that has restarted must not show less than it did before.
            (Consistency::Stale, None) if self.state.answers_stale_reads() => self.answer(request, requester),
            (Consistency::Stale, None) => self.refuse_not_caught_up(requester),

            // A state that may be too old for the bound is brought up to date, as for a follower read.
            (Consistency::Stale, Some(bound_ms)) if self.is_fresh(bound_ms) => self.answer(request, requester),
            (Consistency::Follower | Consistency::Stale, _) => self.await_read_index(request, requester),
        }
    }

    /// Takes an early read whose reply has just been built. That reply is sent when a later round is confirmed, which
    /// proves that no other node led at this moment.
    pub(crate) fn take_early(&mut self, requester: Requester) {
        self.await_quorum(REPLIED, requester);
    }

    /// Whether this replica has a lease and has applied all that a read must see.
    fn holds_lease(&mut self) -> bool {
        self.core.observe_time(self.replies.now.clock_us);
        self.state.last_applied() >= self.core.read_floor() && self.core.holds_lease()
    }

    /// Whether the state is known to be at most `bound_ms` old.
    fn is_fresh(&mut self, bound_ms: u64) -> bool {
        let now_us = self.replies.now.clock_us;
        self.core.observe_time(now_us);

        let oldest_us = now_us.saturating_sub(bound_ms.saturating_mul(1_000));
        let fresh_at_us = self.reads.fresh_at_us(self.core, self.state.last_applied());
        fresh_at_us.is_some_and(|at_us| at_us >= oldest_us) && self.state.is_serving()
    }

    fn await_quorum(&mut self, request: &[u8], requester: Requester) {
        match self.core.read_index() {
            Ok(round) => {
                // The round stays open until a turn starts the rounds of all groups together.
                self.core.hold_read_round(true);
                self.reads.queue.push(Lane::Leader, ReadWait::Quorum(round), request, requester, self.arrived_us);
            }
            // A new leader does not know what is committed before it has committed an entry of its own.
            Err(ReadError::NotReady) => self.refuse_not_caught_up(requester),
            Err(_) => self.replies.not_leader(requester, self.state.position(), self.core.leader()),
        }
    }

    fn await_read_index(&mut self, request: &[u8], requester: Requester) {
        // A leader has nobody to ask but its quorum.
        if self.core.role() == Role::Leader {
            return self.await_quorum(request, requester);
        }
        if self.core.leader().is_none() {
            return self.refuse_without_leader(requester);
        }

        // The request in flight is older than this read, so the read waits for the next one.
        let wait = self.reads.next_request();
        self.reads.queue.push(Lane::Follower, wait, request, requester, self.arrived_us);
    }

    /// Answers the leader's reads that are confirmed and whose index is applied.
    pub(in crate::group) fn serve_leader_reads(&mut self) {
        let applied = self.state.last_applied();
        let is_over = |wait| matches!(wait, ReadWait::Apply(index) if rules::leader_may_serve(index, applied));
        self.drain(Lane::Leader, is_over, Self::answer);
    }

    /// Answers the follower reads that are confirmed and whose index is applied.
    pub(in crate::group) fn serve_follower_reads(&mut self) {
        let applied = self.state.last_applied();
        let is_over = |wait| matches!(wait, ReadWait::Apply(index) if rules::follower_may_serve(index, applied));
        self.drain(Lane::Follower, is_over, |this, request, requester| {
            this.replies.counters.follower_reads += 1;
            this.answer(request, requester);
        });
    }

    /// Answers the reads whose keys have expired by now, and those that have waited too long for that.
    pub(in crate::group) fn serve_expiry_reads(&mut self) {
        self.serve_expired(Lane::Expiry);
        self.serve_expired(Lane::Removal);
    }

    fn serve_expired(&mut self, lane: Lane) {
        loop {
            let oldest = self.reads.queue.waits(lane).next();
            let Some(ReadWait::Expiry { until_ms, ticks_left }) = oldest else { return };

            // The later batches wait too, because a lane keeps its order.
            let obstacle = self.obstacle_of_expiry(lane, until_ms);
            let is_over = obstacle.is_none() || ticks_left == 0;
            let Some(batch) = self.reads.queue.pop_oldest(lane, |_| is_over) else { return };

            // The reply skips `resume`, or keys that became due since the reads began to wait would delay them again.
            self.finish(batch, |this, request, requester| {
                if let Some(message) = obstacle {
                    this.refuse(requester, message);
                } else if this.admit_reply(request, requester) {
                    this.reply(request, requester);
                }
            });
        }
    }

    /// Why the reads in `lane` that wait for the log time `until_ms` cannot be answered yet, as the text of an error.
    fn obstacle_of_expiry(&self, lane: Lane, until_ms: u64) -> Option<&'static str> {
        let machine = self.state.machine();
        let log_ms = machine.now_ms();
        let next_due_ms = machine.next_due_ms().unwrap_or(u64::MAX);

        // This comes first, because the log time may stop between the last due key and the time of the reads.
        if next_due_ms > until_ms {
            return None;
        }
        if log_ms < until_ms {
            return Some(NOT_EXPIRED_YET);
        }

        // An entry removes only a bounded number of the keys that it makes expire.
        let awaits_removal = lane == Lane::Removal && next_due_ms <= log_ms;
        awaits_removal.then_some(NOT_REMOVED_YET)
    }

    /// Answers the range reads that waited for the keys to be sorted. They all share one batch.
    pub(in crate::group) fn serve_ranges(&mut self) {
        if let Some(batch) = self.reads.queue.pop_oldest(Lane::KeyOrder, |_| true) {
            self.finish(batch, Self::answer);
        }
    }

    /// Answers a read for which the state is recent enough.
    fn answer(&mut self, request: &[u8], requester: Requester) {
        // The reply to an early read has only waited for the round.
        if request == REPLIED {
            return self.replies.confirmed(requester, self.time());
        }

        if self.admit_reply(request, requester) {
            self.resume(request, requester, self.arrived_us);
        }
    }

    /// Applies back-pressure. Returns `true` if the reply to this read may be written now.
    ///
    /// Otherwise the connection holds the read, and the shard passes it to [`Self::resume`] later. If it holds too many, the
    /// read is refused.
    fn admit_reply(&mut self, request: &[u8], requester: Requester) -> bool {
        let clients = &mut *self.replies.clients;
        let connection = requester.connection;

        // Nobody would get the reply.
        if !clients.is_open(connection) {
            return false;
        }

        // The read of a Redis client must not overtake one that is held.
        let is_full = clients.is_backlogged(connection) || clients.holds_earlier(connection);
        if !is_full && !clients.is_slice_used_up() {
            return true;
        }

        // The counter is for clients that read slowly, and not for turns that are long.
        self.replies.counters.replies_put_off += u64::from(is_full);

        let is_held = clients.hold(self.reads.group, self.state.last_applied(), requester, request, self.arrived_us);
        if !is_held {
            let outcome = OutcomeRef::Overloaded { retry_after_us: RETRY_AFTER_US };
            self.replies.reject(requester, self.state.position(), Rejection::Overloaded, outcome);
        }
        false
    }

    /// Answers a read whose connection has space. If the read would show a due key, it first waits for the key to expire.
    pub(crate) fn resume(&mut self, request: &[u8], requester: Requester, arrived_us: u64) {
        self.arrived_us = arrived_us;

        // If no key of the group has a time to live, this costs neither a look at the request nor at the clock.
        let machine = self.state.machine();
        if machine.next_due_ms().is_some()
            && let Ok(view) = wire::view_request(request)
            && let until_ms = self.state.clock_ms(self.replies.now)
            && rules::must_await_expiry(view, until_ms, machine)
        {
            let lane = if machine.needs_removal(view, until_ms) { Lane::Removal } else { Lane::Expiry };
            let wait = ReadWait::Expiry { until_ms, ticks_left: self.core.config().election_ticks_max };
            return self.reads.queue.push(lane, wait, request, requester, arrived_us);
        }

        // An earlier read of this Redis pipeline may wait in that lane, and must take effect first. This read waits for
        // no time of its own, and only keeps its position.
        if self.reads.queue.has(Lane::Expiry) && self.replies.clients.is_behind(requester) {
            let wait = ReadWait::Expiry { until_ms: 0, ticks_left: 0 };
            return self.reads.queue.push(Lane::Expiry, wait, request, requester, arrived_us);
        }

        self.reply(request, requester);
    }

    fn time(&self) -> RequestTime {
        RequestTime::Read(self.replies.now.clock_us.saturating_sub(self.arrived_us))
    }

    /// Replies from the current state. Only a range may still have to wait, until the keys are sorted.
    fn reply(&mut self, request: &[u8], requester: Requester) {
        // A hollow state has its keys only on the disk, so it would show all of them as absent.
        let machine = self.state.machine();
        if machine.is_hollow() {
            return self.refuse_not_caught_up(requester);
        }

        let time = self.time();
        let replies = &mut self.replies;
        let position = self.state.position();
        let term = self.core.term();
        let unsent_before = replies.clients.unsent_redis_bytes(requester.connection);

        match wire::view_request(request) {
            // The user may have lost permissions while the read waited.
            Ok(view) if let Err(denied) = replies.clients.check(requester.connection, view.operations()) => {
                replies.deny(requester, position, denied);
            }
            // Sorting takes many turns. `serve_ranges` answers the read when it is done.
            Ok(view) if machine.wants_order(view) => {
                self.state.machine.sort_for(view);
                self.reads.queue.push(Lane::KeyOrder, ReadWait::KeyOrder, request, requester, self.arrived_us);
            }
            Ok(view) => {
                let clock_ms = self.state.clock_ms(replies.now);
                replies.clients.traffic.begin_run(requester.id());
                machine.read(view, clock_ms, |outcome| {
                    replies.count(requester, &outcome, Some(time));
                    replies.read(requester, position, term, outcome);
                });
                replies.clients.note_work(machine.take_read_work());
            }
            Err(error) => {
                let outcome = OutcomeRef::BadRequest { message: &error.to_string() };
                replies.reject(requester, position, Rejection::Malformed, outcome);
            }
        }

        // The reply counts against this turn's budget, and against its user's rate limit.
        replies.clients.note_answer(requester.connection, unsent_before, replies.now.clock_us);
    }

    /// Counts one tick for the follower reads, and fails those that time out. This must go on while the disk is stalled.
    pub(crate) fn tick_follower_reads(&mut self) {
        // Reads that have their index, at a replica that does not get there.
        let oldest = self.reads.queue.waits(Lane::Follower).next();
        let do_reads_wait = matches!(oldest, Some(ReadWait::Apply(_)));
        let ticks_max = self.core.config().election_ticks_max;
        if self.reads.stall.tick(do_reads_wait, self.state.last_applied(), ticks_max) {
            self.fail_confirmed_follower_reads();
        }

        // Reads whose request has no response.
        if let Some(sent) = &mut self.reads.in_flight {
            sent.ticks_left -= 1;
            if sent.ticks_left == 0 {
                self.fail_unconfirmed_follower_reads();
            }
        }
    }

    /// Fails the reads that this replica took as the leader.
    pub(in crate::group) fn fail_leader_reads(&mut self) {
        let position = self.state.position();
        let leader = self.core.leader();
        self.drain(Lane::Leader, |_| true, |this, _, requester| this.replies.not_leader(requester, position, leader));
    }

    /// Abandons the ReadIndex request in flight, and fails all follower reads that have no index yet.
    pub(in crate::group) fn fail_unconfirmed_follower_reads(&mut self) {
        self.reads.in_flight = None;

        // They are the newest of their lane. The older ones have their index, which stays valid under any leader.
        let is_unconfirmed = |wait| matches!(wait, ReadWait::ReadIndex(_));
        while let Some(batch) = self.reads.queue.pop_newest(Lane::Follower, is_unconfirmed) {
            self.finish(batch, |this, _, requester| this.refuse_without_leader(requester));
        }
    }

    fn fail_confirmed_follower_reads(&mut self) {
        let message = format!("this replica of group {} is behind the leader; ask another node", self.reads.group);
        let is_confirmed = |wait| matches!(wait, ReadWait::Apply(_));
        self.drain(Lane::Follower, is_confirmed, |this, _, requester| this.refuse(requester, &message));
    }

    /// The node drops this replica. Fails all reads but those of a leader, which [`Self::fail_leader_reads`] fails.
    pub(in crate::group) fn close(&mut self) {
        self.fail_unconfirmed_follower_reads();
        self.fail_confirmed_follower_reads();

        let message = format!("this node is discarding its replica of group {}; ask another node", self.reads.group);
        let outcome = OutcomeRef::Unavailable { message: &message };
        let position = self.state.position();
        for lane in [Lane::KeyOrder, Lane::Expiry, Lane::Removal] {
            self.drain(lane, |_| true, |this, _, requester| this.replies.error(requester, position, outcome));
        }
    }

    /// Removes batches from the front of `lane` while their wait is over, and passes each of their reads to `handle`.
    fn drain(&mut self, lane: Lane, is_over: impl Fn(ReadWait) -> bool, handle: impl Fn(&mut Self, &[u8], Requester)) {
        while let Some(batch) = self.reads.queue.pop_oldest(lane, &is_over) {
            self.finish(batch, &handle);
        }
    }

    /// Passes each read of a batch that has left the queue to `handle`.
    fn finish(&mut self, batch: ReadBatch, handle: impl Fn(&mut Self, &[u8], Requester)) {
        let mut ahead = batch.requests();
        for (number, (requester, request)) in batch.requests().enumerate() {
            // A lookup mostly waits for memory, and the waits of several keys overlap if they are fetched together.
            if number % PREFETCH_KEYS_MAX == 0 && ahead.len() > 1 {
                let next = ahead.by_ref().take(PREFETCH_KEYS_MAX).map(|(_, request)| request);
                let unanswered = next.filter(|request| *request != REPLIED);
                self.state.machine().prefetch(unanswered.flat_map(wire::view_request));
            }

            self.arrived_us = batch.arrived_us(number);
            handle(self, request, requester);
        }

        drop(ahead);
        self.reads.queue.recycle(batch);
    }

    fn refuse_not_caught_up(&mut self, requester: Requester) {
        let group = self.reads.group;
        let message = format!("group {group} has not applied what was committed before its start; try again later");
        self.refuse(requester, &message);
    }

    fn refuse_without_leader(&mut self, requester: Requester) {
        let message = format!(
            "this replica of group {} cannot tell how current it is: it reaches no leader, or the leader changed; ask \
             again or ask another",
            self.reads.group
        );
        self.refuse(requester, &message);
    }

    fn refuse(&mut self, requester: Requester, message: &str) {
        self.replies.reject(requester, self.state.position(), Rejection::NotReady, OutcomeRef::Unavailable { message });
    }
}
