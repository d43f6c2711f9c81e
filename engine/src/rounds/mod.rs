//! Decides when the next commit round begins: group commit that adapts to the duration of a round.
//!
//! Data path 4/9. A round is all the work for one batch of requests: a write and a flush on every replica, the messages
//! between them and their wake-ups. A round of one request costs about as much as a round of a hundred.
//!
//! ```text
//!   requests wait ── as many as the recent peak, or load is light ───> the round begins at once
//!        |────────── a full batch ───────────────────────────────────> the round begins at once
//!        └────────── otherwise more are expected: hold them ─────────> until the gap since the last round is over
//! ```
//! In a steady stream, the timer starts each round regardless of new requests. So the host leaves requests in the
//! sockets and reads them all when the round is due: one wake-up per round instead of one per request. The entries of
//! such a round are sent to only a quorum, with the followers taking turns, unless the round is late. The same applies
//! to the entries of a single client that sends without a pause.
//! With a `delay_max_us` of 0, requests wait only for the round in flight, and only until that round is late.
//!
//! Invariants: a client that has been alone at its shard for sixteen rounds is never delayed. No request is held beyond
//! `delay_max_us` after the last round began, unless that is 0. Without a clock, nothing is held. This code sees only times
//! and counts, and decides only timing: when a round begins, and when a follower receives or applies its entries.

#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
#[cfg(test)]
mod tests;

pub(crate) use self::rules::flush_starts;

/// The gap between the starts of two rounds, as a multiple of the flush time in a steady stream, and of the duration of
/// a round otherwise.
const ROUND_GAP: u64 = 3;
/// A round is late after this many average round durations. Its entries then go to the remaining followers too.
const LATE: u64 = 2;
/// A late round adds this much to the lateness score, and every round subtracts 1.
const LATE_WEIGHT: u32 = 8;
/// From this lateness score on, rounds go to all replicas: with many late rounds, sending to only a quorum costs more
/// time than it saves work.
const LATE_MANY: u32 = 16;
/// The highest lateness score.
const LATE_MAX: u32 = 128;
/// Rounds that are remembered.
const ROUNDS: usize = 16;
/// Load counts as a stream if at least this many requests were pending at once in most remembered rounds. One less is
/// enough if requests arrive faster than rounds end.
const STREAM_MIN: usize = 3;
/// A batch of this many requests is full and does not wait for more. Its requests then cost more than the round itself,
/// so later requests are better served by a second, concurrent round.
const FULL_REQUESTS: usize = 128;
/// A batch of this many bytes is full too.
const FULL_BYTES: usize = 64 << 10;
/// After a pause of this length, the history no longer predicts the load.
const FORGET_US: u64 = 100_000;
/// A stream counts as steady after this many rounds that the timer started while more requests were expected.
const TIMELY_MIN: u32 = 4;
/// The highest value of the score `Rounds::timely`.
const TIMELY_MAX: u32 = 8;
/// Penalty for a round that the timer did not start. Two such rounds end a steady stream.
const UNTIMELY: u32 = 3;

/// The writes that a shard has taken and not answered yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Open {
    /// Requests that wait to become entries.
    pub(crate) queued: usize,
    /// Bytes of the queued requests.
    pub(crate) queued_bytes: usize,
    /// Requests in entries that are not applied yet.
    pub(crate) proposed: usize,
}

impl Open {
    pub(crate) const NONE: Self = Self { queued: 0, queued_bytes: 0, proposed: 0 };

    /// Updates this sum: subtracts `before` and adds `now`.
    pub(crate) fn replace(&mut self, before: Self, now: Self) {
        self.queued = self.queued + now.queued - before.queued;
        self.queued_bytes = self.queued_bytes + now.queued_bytes - before.queued_bytes;
        self.proposed = self.proposed + now.proposed - before.proposed;
    }
}

/// The thresholds for a large commit round. Only the simulator, whose loads are small, overrides the defaults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LargeRound {
    /// This field has no effect.
    pub requests: usize,
    /// From this many bytes of entries on (at least 1), a follower starts their flush before it applies earlier
    /// entries. Applying fewer bytes takes no longer than the extra turn would.
    pub bytes: usize,
}

impl Default for LargeRound {
    fn default() -> Self {
        Self { requests: 16, bytes: 12 << 10 }
    }
}

/// What happens between two turns, as far as rounds depend on it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RoundEvent {
    /// An entry was applied, this many microseconds after its proposal.
    Applied(u64),
    /// A flush has taken this many microseconds.
    Flushed(u64),
    /// A client reads. It must not wait for a round.
    Read,
    /// A client has sent a read, which must not wait for a round.
    ReadIndex,
    /// A follower has asked for a read index, so rounds must not skip any follower.
    Received(usize),
}

/// What all groups of a shard do in one turn.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TurnPlan {
    /// A commit round begins.
    pub(crate) may_propose: bool,
    /// If its entries go to only a quorum, a number that selects it.
    pub(crate) quorum: Option<usize>,
    /// The round in flight takes too long, so the followers that were left out of it should help.
    pub(crate) is_late: bool,
    /// Received entries go to the disk first. Applying waits for the next turn.
    pub(crate) flushes_first: bool,
}

/// One of the latest rounds.
#[derive(Clone, Copy, Debug, Default)]
struct PastRound {
    requests: usize,
    /// The time since the round before it began.
    after_us: u64,
    /// The peak number of pending requests in that time.
    most_open: usize,
}

/// The history of a shard's latest rounds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rounds {
    /// Longest time that a request waits for others.
    delay_max_us: u64,
    /// When the last round began.
    began_us: u64,
    /// The smoothed time from proposing an entry to applying it. The wait before the proposal is excluded, so that a
    /// longer wait does not lead to an even longer one.
    takes_us: u64,
    /// The smoothed time of a flush.
    flush_us: u64,
    /// A ring in which `next` is the oldest.
    past: [PastRound; ROUNDS],
    next: usize,
    /// The peak number of pending requests since the last round began.
    most_since: usize,
    held_until_us: Option<u64>,
    /// A score that rises with each round that the timer started, and falls with every other round.
    timely: u32,
    /// The time of the last read request. For [`FORGET_US`] after it, requests are not left in the sockets.
    read_us: u64,
    next_poll_us: Option<u64>,
    /// When a follower last requested a read index. For [`FORGET_US`] after that, rounds go to all replicas.
    asked_us: u64,
    /// The deadline of the current round, if its entries went to only a quorum.
    late_us: Option<u64>,
    /// A score of how many recent rounds were late; see `LATE_WEIGHT`.
    lateness: u32,
    large: LargeRound,
    /// Bytes of entries that leaders sent since the last turn.
    received_bytes: usize,
    /// The last turn put off applying.
    flushed_first: bool,
}

/// Adds a time to a moving average.
fn smooth(mean_us: &mut u64, took_us: u64) {
    let before = if *mean_us == 0 { took_us } else { *mean_us };
    // A stall says little about the next round, and must not widen the gap. The 16 lets a tiny mean grow.
    let sample = took_us.min(before + before / 2 + 16);
    *mean_us = (15 * before + sample) / 16;
}

impl Rounds {
    pub(crate) fn new(delay_max_us: u64, large: LargeRound) -> Self {
        Self { delay_max_us, large, ..Self::default() }
    }

    /// Records an event that affects the timing of later rounds.
    #[inline]
    pub(crate) fn note(&mut self, event: RoundEvent, now_us: u64) {
        match event {
            RoundEvent::Applied(took_us) => smooth(&mut self.takes_us, took_us),
            RoundEvent::Flushed(took_us) => smooth(&mut self.flush_us, took_us),
            RoundEvent::Read => self.read_us = now_us,
            RoundEvent::ReadIndex => self.asked_us = now_us,
            RoundEvent::Received(bytes) => self.received_bytes += bytes,
        }
    }

    /// Decides what the groups do in this turn. `can_flush` says whether the log can start another flush.
    pub(crate) fn plan(&mut self, now_us: u64, open: Open, can_flush: bool) -> TurnPlan {
        let (is_late, may_propose) = (self.is_late(now_us), self.begins(now_us, open, can_flush));
        TurnPlan { may_propose, quorum: self.quorum_turn(), is_late, flushes_first: self.flushes_first(can_flush) }
    }

    /// When the next turn is due. `unread` says whether the host has left requests in the sockets.
    pub(crate) fn alarm_us(&self, unread: bool) -> Option<u64> {
        let next_poll_us = self.next_poll_us.filter(|_| unread);
        [self.held_until_us, self.late_us, next_poll_us].into_iter().flatten().min()
    }

    /// Applies a reloaded setting.
    pub(crate) fn set_delay_max(&mut self, delay_max_us: u64) {
        self.delay_max_us = delay_max_us;
    }

    /// When the held requests are released; `None` if none are held.
    pub(crate) fn held_until_us(&self) -> Option<u64> {
        self.held_until_us
    }

    /// If this round's entries go to only a quorum, a number that selects it. `None` if they go to all replicas.
    fn quorum_turn(&self) -> Option<usize> {
        self.late_us.map(|_| self.next)
    }

    /// Whether this turn defers applying to the next turn, which runs during the flush. The leader waits for the flush,
    /// not for the apply. Call it once per turn. It is never true twice in a row, so applying always keeps up.
    fn flushes_first(&mut self, can_flush: bool) -> bool {
        let is_much = std::mem::take(&mut self.received_bytes) >= self.large.bytes;
        self.flushed_first = is_much && can_flush && !self.flushed_first;
        self.flushed_first
    }

    /// Whether the round in flight has passed its deadline. Returns `true` at most once per round.
    fn is_late(&mut self, now_us: u64) -> bool {
        let is_late = self.late_us.take_if(|late_us| *late_us <= now_us).is_some();
        if is_late {
            self.lateness = LATE_MAX.min(self.lateness + LATE_WEIGHT);
        }
        is_late
    }

    /// The time until which the host may leave requests in the sockets; `None` if it must read them at once.
    pub(crate) fn next_poll_us(&self) -> Option<u64> {
        self.next_poll_us
    }

    /// The earliest time at which a request that is read now can have arrived.
    pub(crate) fn unread_since_us(&self, now_us: u64) -> u64 {
        if self.next_poll_us.is_some_and(|poll_us| poll_us <= now_us) { self.began_us } else { now_us }
    }

    /// Whether the waiting requests become entries now. `can_flush` says whether the log can start another flush.
    fn begins(&mut self, now_us: u64, open: Open, can_flush: bool) -> bool {
        let begins = self.decide(now_us, open, can_flush);
        if begins {
            self.choose_followers(now_us);
        } else if open.proposed == 0 {
            self.late_us = None;
        }
        let next_us = self.began_us + self.gap_us(begins || open.proposed > 0);
        if open.queued == 0 && now_us >= next_us {
            self.timely = 0; // the stream has ended
        }
        let reads = self.read_us + FORGET_US > now_us;
        self.next_poll_us = (self.is_steady() && !reads && now_us < next_us).then_some(next_us);
        begins
    }

    /// Whether the load is a steady stream.
    fn is_steady(&self) -> bool {
        let last = &self.past[(self.next + ROUNDS - 1) % ROUNDS];
        if self.delay_max_us == 0 { self.takes_us > 0 && last.requests > 1 } else { self.timely >= TIMELY_MIN }
    }

    /// Decides whether the new round goes to only a quorum or to all followers. In a stream the followers take turns,
    /// which saves work. If many clients wait for the end of each round, all followers get it, so the fastest one sets
    /// the latency.
    fn choose_followers(&mut self, now_us: u64) {
        self.lateness = self.lateness.saturating_sub(1);
        let must_go_to_all = self.lateness >= LATE_MANY || self.asked_us + FORGET_US > now_us;
        let needs_only_quorum = (self.is_steady() || self.is_lone_stream()) && !must_go_to_all;
        self.late_us = needs_only_quorum.then_some(now_us + LATE * self.takes_us);
    }

    /// Whether the load is a single client that sends each request as soon as it has the previous reply.
    fn is_lone_stream(&self) -> bool {
        self.delay_max_us > 0 && self.most_open() == 1 && self.outrun_rounds(2 * ROUNDS)
    }

    /// The time between the starts of rounds while more requests are expected. On average, half of the gap adds to the
    /// latency of a steady stream. So in a steady stream the gap is only long enough to let the disk rest (at most 3/5
    /// of `delay_max_us`) or to let the last round end (9/8 of its usual duration).
    fn gap_us(&self, is_in_flight: bool) -> u64 {
        if self.delay_max_us == 0 {
            return if is_in_flight { LATE * self.takes_us } else { 0 };
        }
        let rest_us = (ROUND_GAP * self.flush_us).min(self.delay_max_us * 3 / 5);
        let gap_us = if self.is_steady() { rest_us.max(self.takes_us * 9 / 8) } else { ROUND_GAP * self.takes_us };
        gap_us.min(self.delay_max_us)
    }

    /// Whether a round begins now. If requests are held instead, sets `held_until_us`.
    fn decide(&mut self, now_us: u64, open: Open, can_flush: bool) -> bool {
        self.held_until_us = None;
        self.most_since = self.most_since.max(open.queued + open.proposed);
        if !can_flush || open.queued == 0 {
            return false;
        }
        if rules::stream_has_ended(now_us, self.began_us, FORGET_US) {
            self.past = Default::default();
            self.most_since = open.queued + open.proposed;
        }
        let is_full = open.queued >= FULL_REQUESTS || open.queued_bytes >= FULL_BYTES;
        let expects_more = !is_full && self.expects_more_than(open.queued);
        let due_us = self.began_us + self.gap_us(open.proposed > 0);
        if expects_more && rules::hold_requests(now_us, due_us, &mut self.held_until_us) {
            return false;
        }
        self.timely = if expects_more { TIMELY_MAX.min(self.timely + 1) } else { self.timely.saturating_sub(UNTIMELY) };
        self.remember(now_us, open.queued);
        true
    }

    /// Adds the round that begins now to the history.
    fn remember(&mut self, now_us: u64, requests: usize) {
        let after_us = now_us.saturating_sub(std::mem::replace(&mut self.began_us, now_us)).min(FORGET_US);
        self.past[self.next] = PastRound { requests, after_us, most_open: std::mem::take(&mut self.most_since) };
        self.next = (self.next + 1) % ROUNDS;
    }

    /// The recent peak of pending requests.
    fn most_open(&self) -> usize {
        self.past.iter().map(|round| round.most_open).max().unwrap_or(0)
    }

    /// Whether one round for each of `requests`, one after another, would take longer than the remembered rounds span.
    fn outrun_rounds(&self, requests: usize) -> bool {
        requests as u64 * self.takes_us > self.past.iter().map(|round| round.after_us).sum()
    }

    /// Whether a round for each request would keep the nodes busy all the time.
    fn is_stream(&self) -> bool {
        let mostly_open = |count| 2 * self.past.iter().filter(|round| round.most_open >= count).count() > ROUNDS;
        let requests = self.past.iter().map(|round| round.requests).sum();
        mostly_open(STREAM_MIN) || (mostly_open(STREAM_MIN - 1) && self.outrun_rounds(requests))
    }

    /// Whether the load is a stream whose recent peak exceeds `queued`. Requests in flight count, because their clients
    /// will send again. Otherwise two half batches would alternate, each costing as much as a whole one.
    fn expects_more_than(&self, queued: usize) -> bool {
        self.delay_max_us == 0 || (self.most_open() > queued && self.is_stream())
    }
}
