//! Decides when the next commit round begins: group commit that adapts to the duration of a round.
//!
//! Data path 4/9. A round is all the work for one batch of requests: a write and a flush on every replica, the messages
//! between them and their wake-ups. A round of one request costs about as much as a round of a hundred.
//!
//! ```text
//!   requests wait ── as many as the recent peak, or load is light ───> the round begins at once
//!        |────────── a full batch ───────────────────────────────────> the round begins at once
//!        └────────── otherwise more are expected: hold them ─────────> until `ROUND_GAP` round durations have passed
//!                                                                      since the last round began, at most
//!                                                                      `delay_max_us`
//! ```
//! In a steady stream, the timer starts each round regardless of new requests. So the host leaves requests in the
//! sockets and reads them all when the round is due: one wake-up per round instead of one per request.
//!
//! Invariants: a lone client is never delayed. No request is held beyond `delay_max_us` after the last round began.
//! Without a clock, no request is held. This code sees only times and counts, and decides only timing: when a round
//! begins, when a follower receives its entries, and when a follower applies.

mod trial;

use crate::rules;

use self::trial::Trial;
use super::settings::LargeRound;

/// The gap between the starts of rounds in a steady stream, in round durations. At 3, the nodes need about two thirds
/// of the CPU that they need without this delay, and the median latency is 2.5 rounds.
const ROUND_GAP: u64 = 3;
/// A round is late after this many average round durations. Its entries then go to the remaining followers too.
const LATE: u64 = 2;
/// A late round adds `LATE_WEIGHT` to the lateness score, and every round subtracts 1. From `LATE_MANY` on, rounds go
/// to all replicas: with many late rounds, sending to only a quorum costs more time than it saves work.
const LATE_WEIGHT: u32 = 8;
const LATE_MANY: u32 = 16;
const LATE_MAX: u32 = 128;
/// Rounds that are remembered.
const ROUNDS: usize = 16;
/// Load counts as a stream if at least this many requests were pending at once in most remembered rounds.
const STREAM_MIN: usize = 3;
/// A batch of this many requests, or bytes, is full and does not wait for more.
const FULL_REQUESTS: usize = 256;
const FULL_BYTES: usize = 64 << 10;
/// After a pause of this length, the history no longer predicts the load.
const FORGET_US: u64 = 100_000;
/// A stream counts as steady after this many rounds that the timer started while more requests were expected.
const TIMELY_MIN: u32 = 4;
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

/// The history of a shard's latest rounds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rounds {
    /// Longest time that a request waits for others; 0 disables waiting.
    delay_max_us: u64,
    /// When the last round began.
    began_us: u64,
    /// The smoothed time from proposing an entry to applying it. The wait before the proposal is excluded, so that a
    /// longer wait does not lead to an even longer one.
    takes_us: u64,
    /// The peak number of pending requests in each of the latest intervals between rounds.
    most_open: [usize; ROUNDS],
    next: usize,
    /// The peak number of pending requests since the last round began.
    most_since: usize,
    held_until_us: Option<u64>,
    /// A score that rises with each round that the timer started, and falls with every other round.
    timely: u32,
    /// The time of the last read request. For [`FORGET_US`] after it, requests are not left in the sockets.
    read_us: u64,
    next_look_us: Option<u64>,
    /// When a follower last requested a read index. For [`FORGET_US`] after that, rounds go to all replicas.
    asked_us: u64,
    /// The deadline of the current round, if its entries went to only a quorum.
    late_us: Option<u64>,
    /// A score of how many recent rounds were late; see `LATE_WEIGHT`.
    lateness: u32,
    large: LargeRound,
    trial: Trial,
    /// The quorum of the latest round, if the same quorum is kept for many rounds in a row.
    kept_quorum: Option<usize>,
    /// Bytes of entries that leaders sent since the last turn.
    received_bytes: usize,
    /// The last turn put off applying.
    flushed_first: bool,
}

impl Rounds {
    pub(crate) fn new(delay_max_us: u64, large: LargeRound) -> Self {
        Self { delay_max_us, large, ..Self::default() }
    }

    /// Applies a reloaded setting.
    pub(crate) fn set_delay_max(&mut self, delay_max_us: u64) {
        self.delay_max_us = delay_max_us;
    }

    /// When the held requests are released; `None` if none are held.
    pub(crate) fn held_until_us(&self) -> Option<u64> {
        self.held_until_us
    }

    /// Records that a follower requested a read index.
    pub(crate) fn asked(&mut self, now_us: u64) {
        self.asked_us = now_us;
    }

    /// If this round's entries go to only a quorum, a rotating number that selects it. `None` if they go to all
    /// replicas.
    pub(crate) fn quorum_turn(&self) -> Option<usize> {
        self.late_us.map(|_| self.kept_quorum.unwrap_or(self.next))
    }

    /// Whether the followers that this round skips may keep lagging in groups where no request awaits a commit.
    pub(crate) fn keeps_quorum(&self) -> bool {
        self.kept_quorum.is_some()
    }

    /// Counts bytes of entries received from a leader.
    pub(crate) fn received(&mut self, bytes: usize) {
        self.received_bytes += bytes;
    }

    /// Whether this turn defers applying to the next turn, which runs during the flush. The leader waits for the flush,
    /// not for the apply. Call it once per turn. It is never true twice in a row, so applying always keeps up.
    pub(crate) fn flushes_first(&mut self, can_flush: bool) -> bool {
        let is_much = std::mem::take(&mut self.received_bytes) >= self.large.bytes;
        self.flushed_first = is_much && can_flush && !self.flushed_first;
        self.flushed_first
    }

    /// When to send the current round to the skipped followers too; `None` if that is not needed.
    pub(crate) fn late_us(&self) -> Option<u64> {
        self.late_us
    }

    /// Whether that deadline has passed. Returns `true` at most once per round.
    pub(crate) fn is_late(&mut self, now_us: u64) -> bool {
        let is_late = self.late_us.take_if(|late_us| *late_us <= now_us).is_some();
        if is_late {
            self.lateness = LATE_MAX.min(self.lateness + LATE_WEIGHT);
        }
        is_late
    }

    /// The time until which the host may leave requests in the sockets; `None` if it must read them at once.
    pub(crate) fn next_look_us(&self) -> Option<u64> {
        self.next_look_us
    }

    /// The earliest time at which a request that is read now can have arrived.
    pub(crate) fn unread_since_us(&self, now_us: u64) -> u64 {
        if self.next_look_us.is_some_and(|look_us| look_us <= now_us) { self.began_us } else { now_us }
    }

    /// Records a read request. Reads must not wait for a round.
    pub(crate) fn read(&mut self, now_us: u64) {
        self.read_us = now_us;
    }

    /// Records the time from an entry's proposal until it was applied.
    pub(crate) fn applied(&mut self, took_us: u64) {
        let before = if self.takes_us == 0 { took_us } else { self.takes_us };
        let sample = took_us.min(4 * before); // a stall says little about the next round
        self.takes_us = (15 * before + sample) / 16;
        self.trial.applied(sample);
    }

    /// Whether the waiting requests become entries now. `can_flush` says whether the log can start another flush.
    pub(crate) fn begins(&mut self, now_us: u64, open: Open, can_flush: bool) -> bool {
        let begins = self.decide(now_us, open, can_flush);
        if begins {
            self.choose_followers(now_us, open.queued);
        } else if open.proposed == 0 {
            self.late_us = None;
        }
        let next_us = self.began_us + self.gap_us();
        if open.queued == 0 && now_us >= next_us {
            self.timely = 0; // the stream has ended
        }
        let reads = self.read_us + FORGET_US > now_us;
        self.next_look_us = (self.timely >= TIMELY_MIN && !reads && now_us < next_us).then_some(next_us);
        begins
    }

    /// Chooses the followers for the new round. In a stream they take turns, which saves work. If clients wait for the
    /// end of each round, only the round's duration matters.
    fn choose_followers(&mut self, now_us: u64, requests: usize) {
        self.lateness = self.lateness.saturating_sub(1);
        let must_go_to_all = self.lateness >= LATE_MANY || self.asked_us + FORGET_US > now_us;
        let is_stream = self.timely >= TIMELY_MIN;
        self.kept_quorum = if !is_stream && requests >= self.large.requests && self.gap_us() > 0 {
            self.trial.begin(must_go_to_all)
        } else {
            self.trial.skip();
            None
        };
        let needs_only_quorum = self.keeps_quorum() || (is_stream && !must_go_to_all);
        self.late_us = needs_only_quorum.then_some(now_us + LATE * self.takes_us);
    }

    /// The time between the starts of rounds in a steady stream.
    fn gap_us(&self) -> u64 {
        (ROUND_GAP * self.takes_us).min(self.delay_max_us)
    }

    fn decide(&mut self, now_us: u64, open: Open, can_flush: bool) -> bool {
        self.held_until_us = None;
        self.most_since = self.most_since.max(open.queued + open.proposed);
        if !can_flush || open.queued == 0 {
            return false;
        }
        if rules::stream_has_ended(now_us, self.began_us, FORGET_US) {
            (self.most_open, self.most_since) = ([0; ROUNDS], open.queued + open.proposed);
        }
        let is_full = open.queued >= FULL_REQUESTS || open.queued_bytes >= FULL_BYTES;
        let expects_more = !is_full && self.expects_more_than(open.queued);
        if expects_more && rules::hold_requests(now_us, self.began_us + self.gap_us(), &mut self.held_until_us) {
            return false;
        }
        self.timely = if expects_more { TIMELY_MAX.min(self.timely + 1) } else { self.timely.saturating_sub(UNTIMELY) };
        self.began_us = now_us;
        self.most_open[self.next] = std::mem::take(&mut self.most_since);
        self.next = (self.next + 1) % ROUNDS;
        true
    }

    /// Whether the load is a stream whose recent peak exceeds `queued`. Requests in flight count, because their clients
    /// will send again. Otherwise two half batches would alternate, each costing as much as a whole one.
    fn expects_more_than(&self, queued: usize) -> bool {
        let rounds_of_many = self.most_open.iter().filter(|most| **most >= STREAM_MIN).count();
        2 * rounds_of_many > ROUNDS && self.most_open.iter().any(|most| *most > queued)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const STEP_US: u64 = 50;
    const TAKES_US: u64 = 600;

    /// Models a shard whose rounds all take `TAKES_US`, with one turn every `STEP_US`.
    struct Model {
        rounds: Rounds,
        now_us: u64,
        queued: usize,
        /// The end time and request count of each round in flight.
        under_way: Vec<(u64, usize)>,
        /// The latest rounds: when they began, and their requests.
        began: Vec<(u64, usize)>,
    }

    impl Model {
        fn new() -> Self {
            let rounds = Rounds::new(4_000, LargeRound::default());
            Self { rounds, now_us: 1_000_000, queued: 0, under_way: Vec::new(), began: Vec::new() }
        }

        /// Adds `arrived` requests and runs a turn. Returns how many requests are answered.
        fn step(&mut self, arrived: usize) -> usize {
            self.now_us += STEP_US;
            self.queued += arrived;
            let now_us = self.now_us;
            let (ended, under_way) = self.under_way.iter().partition(|(end_us, _)| *end_us <= now_us);
            self.under_way = under_way;
            let ended: Vec<(u64, usize)> = ended;
            ended.iter().for_each(|_| self.rounds.applied(TAKES_US));
            let proposed = self.under_way.iter().map(|(_, requests)| requests).sum();
            let open = Open { queued: self.queued, queued_bytes: 200 * self.queued, proposed };
            if self.rounds.begins(now_us, open, self.under_way.len() < 2) {
                self.under_way.push((now_us + TAKES_US, self.queued));
                self.began.push((now_us, std::mem::take(&mut self.queued)));
            }
            ended.iter().map(|(_, requests)| requests).sum()
        }

        /// Runs `clients` clients that each send the next request as soon as they get a reply.
        fn closed_loop(&mut self, clients: usize, steps: usize) {
            let mut back = clients / 2;
            let mut late = clients - back; // the other half starts while the first is in flight
            for step in 0..steps {
                let arrived = std::mem::take(&mut back) + if step == 4 { std::mem::take(&mut late) } else { 0 };
                back = self.step(arrived);
            }
        }

        /// The shortest gap and the smallest batch among the latest rounds.
        fn latest(&self) -> (u64, usize) {
            let latest = &self.began[self.began.len() - 10..];
            let gaps = latest.windows(2).map(|pair| pair[1].0 - pair[0].0);
            (gaps.min().unwrap_or(0), latest.iter().map(|(_, requests)| *requests).min().unwrap_or(0))
        }
    }

    #[test]
    fn a_lone_client_never_waits() {
        let mut model = Model::new();
        model.closed_loop(1, 2_000);
        assert_eq!(model.latest(), (TAKES_US + STEP_US, 1), "the next round begins with the next request");
    }

    #[test]
    fn a_few_requests_now_and_then_do_not_wait() {
        let mut model = Model::new();
        for step in 0..4_000 {
            model.step(usize::from(step % 20 == 0));
            assert_eq!(model.rounds.held_until_us(), None, "one request a millisecond");
        }
    }

    #[test]
    fn a_stream_gathers() {
        let mut model = Model::new();
        (0..2_000).for_each(|step| _ = model.step(usize::from(step % 2 == 0)));
        let (gap_us, requests) = model.latest();
        assert!((ROUND_GAP * TAKES_US..ROUND_GAP * TAKES_US + 2 * STEP_US).contains(&gap_us), "{gap_us}");
        assert!(requests >= 17, "{requests} of 10,000 a second");
    }

    #[test]
    fn what_a_stream_sends_is_looked_at_when_a_round_is_due() {
        let mut model = Model::new();
        (0..2_000).for_each(|step| _ = model.step(usize::from(step % 2 == 0)));
        let look_us = model.rounds.next_look_us().expect("nothing makes the next round begin sooner");
        assert_eq!(look_us, model.rounds.began_us + ROUND_GAP * TAKES_US);
        assert_eq!(model.rounds.unread_since_us(look_us - 1), look_us - 1, "who was not left unread");
        assert_eq!(model.rounds.unread_since_us(look_us), model.rounds.began_us);
        model.rounds.read(model.now_us);
        model.step(0);
        assert_eq!(model.rounds.next_look_us(), None, "who reads does not wait for a round");
        (0..FORGET_US / STEP_US + 1).for_each(|step| _ = model.step(usize::from(step % 2 == 0)));
        assert!(model.rounds.next_look_us().is_some(), "that was long ago");
        (0..2 * ROUND_GAP * TAKES_US / STEP_US + 1).for_each(|_| _ = model.step(0)); // the last requests have their round
        assert_eq!(model.rounds.next_look_us(), None, "the stream has ended");
    }

    #[test]
    fn a_stream_needs_only_a_quorum_unless_it_is_late_or_somebody_asks_another_replica() {
        let mut model = Model::new();
        (0..2_000).for_each(|step| _ = model.step(usize::from(step % 2 == 0)));
        while !model.under_way.is_empty() || model.queued == 0 {
            model.step(1);
        }
        while model.under_way.is_empty() {
            assert_eq!(model.rounds.quorum_turn(), None, "no round is under way");
            model.step(1);
        }
        let late_us = model.rounds.late_us().expect("a round of a stream");
        assert_eq!(late_us, model.now_us + LATE * TAKES_US);
        assert!(model.rounds.quorum_turn().is_some());
        assert!(!model.rounds.is_late(late_us - 1) && model.rounds.is_late(late_us) && !model.rounds.is_late(late_us));
        model.rounds.asked(model.now_us);
        for _ in 0..(FORGET_US / 2) / STEP_US {
            model.step(1);
            assert_eq!(model.rounds.quorum_turn(), None);
        }
    }

    #[test]
    fn where_many_rounds_are_late_they_go_to_all_for_a_while() {
        let mut model = Model::new();
        let mut turns = Vec::new();
        for _ in 0..20_000 {
            let rounds = model.began.len();
            model.step(1);
            if model.began.len() > rounds {
                turns.push(model.rounds.quorum_turn().is_some());
                model.rounds.is_late(u64::MAX); // the follower that got the entries is slow
            }
        }
        let to_quorum = turns.iter().filter(|to_quorum| **to_quorum).count();
        assert!(to_quorum > 2 && 5 * to_quorum < turns.len(), "{to_quorum} of {}", turns.len());
    }

    #[test]
    fn only_large_rounds_that_clients_wait_for_are_tried_with_a_quorum() {
        for (clients, delay_max_us, expected) in [(1, 4_000, 0), (8, 4_000, 0), (64, 0, 0), (64, 4_000, 30)] {
            let (mut model, mut back, mut to_quorum) = (Model::new(), clients, 0);
            model.rounds.set_delay_max(delay_max_us);
            while model.began.len() < 500 {
                let rounds = model.began.len();
                back = model.step(back);
                to_quorum += usize::from(model.began.len() > rounds && model.rounds.quorum_turn().is_some());
            }
            assert_eq!(to_quorum, expected, "{clients} clients, and a quorum is no faster");
        }
    }

    #[test]
    fn a_follower_puts_off_applying_for_one_turn_and_only_for_a_large_flush() {
        let mut rounds = Rounds::new(4_000, LargeRound::default());
        let much = rounds.large.bytes;
        let turns = [(much - 1, true), (1, true), (much, false), (much, true), (much, true), (much, true)];
        let put_off = turns.map(|(bytes, can_flush)| {
            rounds.received(bytes);
            rounds.flushes_first(can_flush)
        });
        assert_eq!(put_off, [false, false, false, true, false, true]);
    }

    #[test]
    fn clients_that_come_back_together_are_read_at_once() {
        let mut model = Model::new();
        (0..2_000).for_each(|step| _ = model.step(usize::from(step % 2 == 0)));
        (model.queued, model.under_way) = (0, Vec::new());
        // All 64 requests are waiting at every poll, so each poll starts a whole round.
        model.closed_loop(64, 2 * ROUNDS * (ROUND_GAP * TAKES_US / STEP_US) as usize);
        assert_eq!(model.rounds.next_look_us(), None);
    }

    #[test]
    fn half_batches_merge() {
        let mut model = Model::new();
        model.closed_loop(64, 2_000);
        assert_eq!(model.latest(), (TAKES_US + STEP_US, 64), "each round has all clients, and no needless delay");
    }

    #[test]
    fn who_left_is_not_waited_for_for_long() {
        let mut model = Model::new();
        model.closed_loop(64, 2_000);
        (model.queued, model.under_way) = (0, Vec::new());
        model.closed_loop(32, 16 * 4_000 / STEP_US as usize);
        assert_eq!(model.latest(), (TAKES_US + STEP_US, 32));
    }

    #[test]
    fn a_lone_client_after_a_burst_does_not_wait() {
        let mut model = Model::new();
        model.closed_loop(64, 400);
        (model.queued, model.under_way) = (0, Vec::new());
        model.now_us += 2 * FORGET_US;
        for step in 0..400 {
            model.step(usize::from(step % 20 == 0));
            assert_eq!(model.rounds.held_until_us(), None);
        }
    }

    /// A shard that expects more than one request.
    fn expectant() -> Rounds {
        Rounds {
            began_us: 1_000,
            takes_us: 1_000,
            most_open: [50; ROUNDS],
            ..Rounds::new(2_000, LargeRound::default())
        }
    }

    #[test]
    fn what_is_full_or_cannot_be_timed_does_not_wait() {
        let one = Open { queued: 1, queued_bytes: 200, proposed: 0 };
        let mut rounds = expectant();
        assert!(!rounds.begins(1_500, one, true));
        assert_eq!(rounds.held_until_us(), Some(3_000), "the bound, since three rounds take longer");
        assert!(!rounds.begins(1_500, one, false), "the log takes no flush");
        assert_eq!(rounds.held_until_us(), None, "a flush that ends brings the next turn");
        assert!(expectant().begins(3_000, one, true));
        assert!(expectant().begins(1_500, Open { queued: FULL_REQUESTS, ..one }, true));
        assert!(expectant().begins(1_500, Open { queued_bytes: FULL_BYTES, ..one }, true));
        let mut off = expectant();
        off.set_delay_max(0);
        assert!(off.begins(1_500, one, true));
        let mut without_clock = Rounds { most_open: [50; ROUNDS], ..Rounds::new(2_000, LargeRound::default()) };
        without_clock.applied(0);
        assert!(without_clock.begins(0, one, true));
    }

    proptest! {
        #[test]
        fn nobody_waits_longer_than_the_bound(events in proptest::collection::vec((0u64..3_000, 0usize..9), 1..400)) {
            let mut model = Model::new();
            let mut waits_since_us = None;
            for (pause_us, arrived) in events {
                model.now_us += pause_us;
                model.step(arrived);
                let before = model.rounds.held_until_us();
                if let Some(until_us) = before {
                    let since_us = *waits_since_us.get_or_insert(model.now_us);
                    prop_assert!(until_us > model.now_us && until_us <= since_us + 4_000);
                    let open = Open { queued: model.queued, queued_bytes: 0, proposed: 0 };
                    let mut rounds = model.rounds.clone();
                    prop_assert!(rounds.begins(until_us, open, true), "the wait is over then");
                } else {
                    prop_assert!(model.queued == 0 || model.under_way.len() == 2, "nothing else holds requests back");
                    waits_since_us = None;
                }
            }
        }
    }
}
