//! The reads of a replica, and the proof that its state is recent enough for them (thesis 6.4, ReadIndex).
//!
//! # The problem
//!
//! A read is answered from memory, without an entry in the log. But a leader may have been replaced without knowing it,
//! and a follower may lag. Either would return a value that a client has already overwritten.
//!
//! So a read first needs an index that covers all that was committed when it arrived, its *read index*. It is answered
//! when that index is applied. A leader takes its commit index, and proves that it still leads by a *read round*: an
//! exchange of heartbeats with a quorum. A follower asks its leader, with a *ReadIndex request*.
//!
//! This file exchanges those proofs with the core and the peers. `queue.rs` holds the waiting reads, and `serve.rs` replies
//! to the clients. None of them touches the storage. A *turn* is one pass of the shard over all events that are ready.
//!
//! # An example
//!
//! A follower has applied entry 38, and its leader has committed entry 40.
//!
//! ```text
//!   follower                                                 leader
//!   reads A and B arrive; the turn sends request 7  ───────> it joins read round 12
//!   read C arrives, and waits for request 8                  a quorum confirms round 12
//!   applies 39 and 40, and answers A and B          <─────── the index of request 7 is 40
//!   the turn sends request 8                        ───────> ...
//! ```
//!
//! Read C cannot use the index 40. The leader may have named it before C arrived, and have committed entry 41 since.
//!
//! # Invariants
//!
//! - A follower has at most one ReadIndex request in flight.
//! - A response counts only for the request and the incarnation that it names. So its index was taken after all reads of
//!   that request had arrived.
//! - A leader holds at most one request of each node. A later request replaces it, since the node has abandoned it.

mod queue;
pub(crate) mod serve;

use ringraft_net::wire::{PeerBody, PeerMessage};
use ringraft_raft::{GroupId, Index, NodeId, RaftCore, ReadContext, Role, Term};

use self::queue::{Lane, ReadQueue, ReadWait};
use crate::ports::peers::Peers;

/// How long a read round waits for the fastest followers, before it asks the others too.
pub(super) const TIMEOUT_US: u64 = 1_000;

/// Identifies a ReadIndex request among all that a node ever sends for a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReadIndexId {
    /// Identifies the run of the sender's process. The numbers begin anew with each run, and a response may outlive one.
    pub(crate) incarnation: u64,
    pub(crate) number: u64,
}

/// The leader has refused a ReadIndex request or cannot be reached. The reads that depend on the request must fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NoReadIndex;

/// This follower's ReadIndex request, while it is in flight.
#[derive(Clone, Copy, Debug)]
struct SentRequest {
    to: NodeId,
    at_us: u64,
    /// The request is abandoned after this many ticks, because a message may be lost.
    ticks_left: u32,
}

/// A follower's ReadIndex request that waits for a read round of this leader.
#[derive(Clone, Copy, Debug)]
struct FollowerRequest {
    from: NodeId,
    id: ReadIndexId,
    round: ReadContext,
}

/// A query for a read index without a client's read, and how far it has come. A requested snapshot needs one, so that it
/// holds everything that was committed when the query began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommitQuery {
    Unasked,
    /// This leader waits for a quorum to confirm the round.
    Round(ReadContext),
    /// This follower waits for the response to the ReadIndex request of this number, or to a later one.
    Request(u64),
    Answered(Index),
}

/// How recent a follower knows its state to be. A stale read with a bound on its age needs no request while that suffices.
///
/// Only the response to a request proves a time. A commit index in a heartbeat does not: a deposed leader may have sent it.
#[derive(Debug, Default)]
struct Freshness {
    /// Everything that was committed before this time is applied. 0 means unknown.
    at_us: u64,
    /// An index, and the value that `at_us` takes when that index is applied.
    next: Option<(Index, u64)>,
}

impl Freshness {
    /// Notes the read index of a request that was sent at `sent_us`. The leader has taken it at that time or later.
    fn note_response(&mut self, index: Index, sent_us: u64) {
        // Keep an earlier index, because it is reached sooner. A follower that lags might never reach the newest.
        if sent_us > 0 && self.next.is_none() {
            self.next = Some((index, sent_us));
        }
    }

    fn note_applied(&mut self, applied: Index) {
        if let Some((_, at_us)) = self.next.take_if(|(index, _)| *index <= applied) {
            self.at_us = self.at_us.max(at_us);
        }
    }
}

/// Counts the ticks for which follower reads have had their index while nothing was applied.
#[derive(Debug, Default)]
struct ApplyStall {
    applied_at_tick: Index,
    ticks: u32,
}

impl ApplyStall {
    /// Counts one tick. Returns `true`, and begins anew, if the stall has lasted more than `ticks_max`.
    fn tick(&mut self, do_reads_wait: bool, applied: Index, ticks_max: u32) -> bool {
        // A follower that applies anything is catching up, however far behind it is.
        let has_progressed = applied != self.applied_at_tick;
        self.applied_at_tick = applied;
        self.ticks = if do_reads_wait && !has_progressed { self.ticks + 1 } else { 0 };

        let has_timed_out = self.ticks > ticks_max;
        if has_timed_out {
            self.ticks = 0;
        }
        has_timed_out
    }
}

/// The waiting reads of one replica.
#[derive(Debug)]
pub(crate) struct Reads {
    group: GroupId,
    queue: ReadQueue,

    // As a leader.
    /// The newest read round that a quorum has confirmed, and its index.
    confirmed: Option<(ReadContext, Index)>,
    follower_requests: Vec<FollowerRequest>,

    // As a follower.
    last_sent: ReadIndexId,
    in_flight: Option<SentRequest>,
    /// The number of the last request that got an index, and that index.
    answered: Option<(u64, Index)>,
    freshness: Freshness,
    stall: ApplyStall,
}

impl Reads {
    pub(super) fn new(group: GroupId, incarnation: u64) -> Self {
        Self {
            group,
            queue: ReadQueue::default(),
            confirmed: None,
            follower_requests: Vec::new(),
            last_sent: ReadIndexId { incarnation, number: 0 },
            in_flight: None,
            answered: None,
            freshness: Freshness::default(),
            stall: ApplyStall::default(),
        }
    }

    /// The number of waiting reads.
    pub(super) fn len(&self) -> usize {
        self.queue.len()
    }

    /// Whether nothing here has a timeout running.
    pub(super) fn are_idle(&self) -> bool {
        self.in_flight.is_none() && self.queue.len() == 0
    }

    /// Whether a turn has work to do here.
    pub(super) fn want_turn(&self) -> bool {
        self.need_quorum() || self.need_read_index() || self.need_key_order()
    }

    /// Whether a client or a follower waits for a read round of this leader.
    pub(super) fn need_quorum(&self) -> bool {
        self.queue.has(Lane::Leader) || !self.follower_requests.is_empty()
    }

    /// Whether a range waits for the keys to be sorted.
    pub(super) fn need_key_order(&self) -> bool {
        self.queue.has(Lane::KeyOrder)
    }

    /// Whether a read waits because keys are due.
    pub(super) fn need_expiry(&self) -> bool {
        self.queue.has(Lane::Expiry) || self.need_removal()
    }

    /// Whether a read waits for expired keys to be removed.
    pub(super) fn need_removal(&self) -> bool {
        self.queue.has(Lane::Removal)
    }

    /// Whether a read waits for a log time after `log_ms` that the clock has reached.
    pub(super) fn need_log_time(&self, log_ms: u64, clock_ms: u64) -> bool {
        let is_reached = |wait| match wait {
            ReadWait::Expiry { until_ms, .. } => log_ms < until_ms && until_ms <= clock_ms,
            _ => false,
        };
        self.queue.waits(Lane::Expiry).any(is_reached) || self.queue.waits(Lane::Removal).any(is_reached)
    }

    /// Whether follower reads have gathered for a request that may be sent now.
    fn need_read_index(&self) -> bool {
        let newest = self.queue.waits(Lane::Follower).next_back();
        self.in_flight.is_none() && newest == Some(self.next_request())
    }

    /// The event that a follower read waits for if it arrives now.
    fn next_request(&self) -> ReadWait {
        ReadWait::ReadIndex(self.last_sent.number + 1)
    }

    /// A quorum has confirmed `round`. The reads that it covers may be served once `index` is applied.
    pub(super) fn confirm(&mut self, round: ReadContext, index: Index, term: Term, peers: &mut Peers) {
        self.confirmed = Some((round, index));

        for wait in self.queue.waits_mut(Lane::Leader) {
            if matches!(*wait, ReadWait::Quorum(earlier) if covers(round, earlier)) {
                *wait = ReadWait::Apply(index);
            }
        }

        // A follower gets its index at once. It waits for that index itself, so this leader need not have applied it.
        while let Some(at) = self.follower_requests.iter().position(|request| covers(round, request.round)) {
            let request = self.follower_requests.swap_remove(at);
            self.respond(request.from, request.id, Some(index), term, peers);
        }
    }

    /// Whether the state at index `applied` holds everything that was committed when `round` began.
    pub(super) fn is_confirmed(&self, round: ReadContext, applied: Index) -> bool {
        self.confirmed.is_some_and(|(newest, index)| covers(newest, round) && index <= applied)
    }

    /// Takes the next step of a query. A step that fails, as it does without a leader, is repeated by the next call.
    pub(super) fn pursue(
        &mut self,
        query: CommitQuery,
        core: &mut RaftCore,
        peers: &mut Peers,
        now_us: u64,
    ) -> CommitQuery {
        if let Some(index) = self.answer_to(query) {
            return CommitQuery::Answered(index);
        }

        // A round is confirmed only within its term, so one of an earlier term is begun again.
        if core.role() == Role::Leader {
            return match query {
                CommitQuery::Round(round) if round.term == core.term() => query,
                _ => core.read_index().map_or(CommitQuery::Unasked, CommitQuery::Round),
            };
        }

        // A request that is in flight now may have got its index before the query began, so only the next one counts.
        let number = if let CommitQuery::Request(number) = query { number } else { self.last_sent.number + 1 };
        _ = self.request_index(core, peers, now_us);
        CommitQuery::Request(number)
    }

    /// The index that answers a query, if it has come. A later round or request serves as well as the query's own.
    fn answer_to(&self, query: CommitQuery) -> Option<Index> {
        match query {
            CommitQuery::Unasked => None,
            CommitQuery::Round(round) => {
                let (newest, index) = self.confirmed?;
                covers(newest, round).then_some(index)
            }
            CommitQuery::Request(number) => {
                let (newest, index) = self.answered?;
                (newest >= number).then_some(index)
            }
            CommitQuery::Answered(index) => Some(index),
        }
    }

    /// Takes a follower's ReadIndex request.
    pub(super) fn on_request(&mut self, from: NodeId, id: ReadIndexId, core: &mut RaftCore, peers: &mut Peers) {
        // A follower has one request in flight, so it has abandoned any earlier one.
        self.follower_requests.retain(|request| request.from != from);

        // The follower will wait for the entries that are committed now, which may have gone to a mere quorum.
        core.send_to_all();

        // This replica does not lead, or has not committed an entry of its term.
        let Ok(round) = core.read_index_for(from) else {
            return self.respond(from, id, None, core.term(), peers);
        };

        // The round stays open until a turn starts the rounds of all groups together.
        core.hold_read_round(true);
        self.follower_requests.push(FollowerRequest { from, id, round });
    }

    /// Refuses the ReadIndex requests of all followers.
    pub(super) fn refuse_followers(&mut self, term: Term, peers: &mut Peers) {
        while let Some(request) = self.follower_requests.pop() {
            self.respond(request.from, request.id, None, term, peers);
        }
    }

    fn respond(&self, to: NodeId, id: ReadIndexId, index: Option<Index>, term: Term, peers: &mut Peers) {
        let confirmed = index.is_some();
        let index = index.unwrap_or(0);
        let body = PeerBody::ReadIndexResponse { incarnation: id.incarnation, question: id.number, index, confirmed };
        peers.send_wire(to, &PeerMessage { group: self.group.0, term, body });
    }

    /// Sends one ReadIndex request for the follower reads that have gathered, unless a request is in flight.
    pub(super) fn send_request(&mut self, core: &RaftCore, peers: &mut Peers, now_us: u64) -> Result<(), NoReadIndex> {
        if self.need_read_index() { self.request_index(core, peers, now_us) } else { Ok(()) }
    }

    /// Asks the leader for a read index, unless a request is in flight.
    pub(super) fn request_index(&mut self, core: &RaftCore, peers: &mut Peers, now_us: u64) -> Result<(), NoReadIndex> {
        if self.in_flight.is_some() {
            return Ok(());
        }

        // Without a link the reads would only wait for the timeout. If they fail now, their clients can ask another node.
        let to = core.leader().filter(|leader| peers.is_connected(*leader)).ok_or(NoReadIndex)?;

        self.last_sent.number += 1;
        self.in_flight = Some(SentRequest { to, at_us: now_us, ticks_left: core.config().election_ticks_max });

        let body = PeerBody::ReadIndex { incarnation: self.last_sent.incarnation, question: self.last_sent.number };
        peers.send_wire(to, &PeerMessage { group: self.group.0, term: core.term(), body });
        Ok(())
    }

    /// Whether the request in flight went to `peer`.
    pub(super) fn wait_for(&self, peer: NodeId) -> bool {
        self.in_flight.is_some_and(|sent| sent.to == peer)
    }

    /// Takes a ReadIndex response, whose `index` is `None` for a refusal. Returns `false` if the response is outdated.
    pub(super) fn on_response(
        &mut self,
        from: NodeId,
        id: ReadIndexId,
        index: Option<Index>,
        applied: Index,
    ) -> Result<bool, NoReadIndex> {
        // The index of any other request may be older than the reads that wait now.
        let Some(sent) = self.in_flight.take_if(|sent| sent.to == from && id == self.last_sent) else {
            return Ok(false);
        };
        let index = index.ok_or(NoReadIndex)?;
        self.answered = Some((id.number, index));

        // The reads that have arrived since the request was sent go on waiting for the next one.
        for wait in self.queue.waits_mut(Lane::Follower) {
            if *wait == ReadWait::ReadIndex(id.number) {
                *wait = ReadWait::Apply(index);
            }
        }

        self.freshness.note_response(index, sent.at_us);
        self.freshness.note_applied(applied);
        Ok(true)
    }

    /// The latest known time such that everything committed before it is applied here.
    fn fresh_at_us(&mut self, core: &RaftCore, applied: Index) -> Option<u64> {
        // A leader may have been deposed. It knows only until when a quorum has followed it, and no other one committed.
        if core.role() == Role::Leader {
            return core.led_until_us().filter(|_| applied >= core.commit_index());
        }

        self.freshness.note_applied(applied);
        Some(self.freshness.at_us).filter(|at_us| *at_us > 0)
    }

    /// Counts one tick for the reads that wait for keys to expire.
    pub(super) fn tick_expiry(&mut self) {
        for lane in [Lane::Expiry, Lane::Removal] {
            for wait in self.queue.waits_mut(lane) {
                if let ReadWait::Expiry { ticks_left, .. } = wait {
                    *ticks_left = ticks_left.saturating_sub(1);
                }
            }
        }
    }
}

/// Whether the confirmation of the round `later` also confirms the round `earlier`.
fn covers(later: ReadContext, earlier: ReadContext) -> bool {
    earlier.term == later.term && earlier.sequence <= later.sequence
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ports::clients::Requester;

    fn round(term: Term, sequence: u64) -> ReadContext {
        ReadContext { term, sequence }
    }

    fn confirm(reads: &mut Reads, round: ReadContext, index: Index) {
        reads.confirm(round, index, round.term, &mut Peers::new(std::iter::empty(), 0));
    }

    #[test]
    fn a_round_confirms_itself_and_earlier_rounds_of_its_term() {
        let mut reads = Reads::new(GroupId(0), 7);
        for sequence in [1, 2] {
            reads.queue.push(Lane::Leader, ReadWait::Quorum(round(2, sequence)), b"a", Requester::NOBODY, 0);
        }
        confirm(&mut reads, round(2, 1), 10);
        confirm(&mut reads, round(1, 9), 5);
        assert!(reads.queue.waits(Lane::Leader).eq([ReadWait::Apply(10), ReadWait::Quorum(round(2, 2))]));
        confirm(&mut reads, round(2, 3), 12);
        assert!(reads.queue.waits(Lane::Leader).eq([ReadWait::Apply(10), ReadWait::Apply(12)]));
    }

    #[test]
    fn a_state_is_current_when_a_covering_round_is_confirmed_and_applied() {
        let (mut reads, asked) = (Reads::new(GroupId(0), 7), round(2, 5));
        assert!(!reads.is_confirmed(asked, 100), "nothing is confirmed");
        confirm(&mut reads, round(2, 4), 10);
        assert!(!reads.is_confirmed(asked, 100), "an earlier round proves nothing");
        confirm(&mut reads, asked, 10);
        assert!(!reads.is_confirmed(asked, 9) && reads.is_confirmed(asked, 10));
        confirm(&mut reads, round(2, 6), 12);
        assert!(!reads.is_confirmed(asked, 11) && reads.is_confirmed(asked, 12), "the newest index counts");
        confirm(&mut reads, round(4, 9), 13);
        assert!(!reads.is_confirmed(asked, 100), "a round of another term proves nothing");
    }

    #[test]
    fn a_response_confirms_only_the_reads_of_the_request_that_it_names() {
        let (mut reads, leader) = (Reads::new(GroupId(0), 7), NodeId(2));
        let id = |incarnation, number| ReadIndexId { incarnation, number };
        reads.queue.push(Lane::Follower, reads.next_request(), b"before", Requester::NOBODY, 0);
        (reads.last_sent, reads.in_flight) = (id(7, 1), Some(SentRequest { to: leader, at_us: 50, ticks_left: 9 }));
        reads.queue.push(Lane::Follower, reads.next_request(), b"after", Requester::NOBODY, 0);
        for (from, id) in [(leader, id(6, 1)), (leader, id(7, 0)), (NodeId(3), id(7, 1))] {
            assert_eq!(reads.on_response(from, id, Some(10), 9), Ok(false));
        }
        assert_eq!(reads.on_response(leader, id(7, 1), Some(10), 9), Ok(true));
        assert!(reads.queue.waits(Lane::Follower).eq([ReadWait::Apply(10), ReadWait::ReadIndex(2)]));
        assert_eq!(reads.freshness.at_us, 0, "entry 10 is not applied");
        reads.freshness.note_applied(10);
        assert_eq!(reads.freshness.at_us, 50, "the state is as fresh as the request, not as the response");
    }
}
