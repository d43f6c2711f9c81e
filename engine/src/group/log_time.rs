//! The time of a group's log between its entries: what a leader writes next, and by which a replica finds a key due.
//!
//! Only monotonic clocks advance it. Each replica knows "the log says L, and at least D has passed since that entry was
//! made", and replicas exchange these readings. A new leader continues from the best one, and then counts alone.
//! While no key has a time to live, the time also moves up to the wall clocks.
//!
//! Terms:
//! - A *time* is a value of the log time, in milliseconds since 1970. Fields named `_us` are of the local monotonic
//!   clock.
//! - An *anchor* pairs a time with a moment of the monotonic clock. The current time is extrapolated from the anchor.
//! - A *reading* is a replica's estimate of the current time, as it sends it to the others.
//! - A leader *counts* once it has fixed its anchor for its term. Only then does it write times into the log.
//! - A shard *stalls* while its thread does not run, so that messages wait for it.
//!
//! ```text
//!   leader 1   counts ── L ─────────── L + D ──x                 the wall clocks may do anything meanwhile:
//!   leader 2             applies L ─── is sent ─── counts ──>    the log records how it differs from them
//! ```
//! Invariants:
//! - While a key has a time to live, the time advances by no more than monotonic clocks have counted. The one exception
//!   is a leader that reaches no replica which kept running: it takes the gap from a majority of the wall clocks.
//!   If those that kept running lack the last time on its disk, it takes only what both they and the wall clocks have counted.
//! - A leader counts only when it has applied all earlier entries, and sets a new time before its first command. So a
//!   reading of L is never younger than a time to live that began at L.
//! - With each command, the log has an offset by which the wall clocks give no later time than the leader's.

use ringraft_net::wire::LogTimeReading;
use ringraft_raft::{EntryId, GroupId, Index, NodeId, RaftCore, Role, Term};

use super::rules;
use crate::ports::io::Now;
use crate::ports::peer_table::{CLOCKS_APART_MS, SLOWER_PPM_MAX, VoterClocks};
use crate::ports::peers::Peers;
use crate::state_machine::{Offsets, StateMachine};

/// A new leader waits this long at most for readings and clocks. Another node may need a second to link to it again.
const TIMEOUT_US: u64 = 2_000_000;

/// The most milliseconds that the log time should fall behind at an election. Such a lag is never made up while keys
/// have a time to live.
const LOSS_MS: u64 = 10;
/// Two clocks that are read in whole milliseconds differ by this much.
const ROUNDING_MS: u64 = 1;
/// An earlier time is used to estimate when a later one was made only if they are less than this many ms apart.
const DATED_MS: u64 = 4_000;

/// A leader's time, and the moment at which it reached this replica.
#[derive(Clone, Copy, Debug)]
struct Arrival {
    time_ms: u64,
    at_us: u64,
    /// The total duration of this shard's stalls up to `at_us`.
    stalled_us: u64,
}

/// The leader's last time that arrived without delay. It serves to backdate later times that waited during a stall of
/// this shard. Other delays are not corrected, because they look the same as a pause of the leader's clock.
#[derive(Clone, Copy, Debug, Default)]
struct Timely {
    term: Term,
    slower_ppm: u64,
    known: Option<Arrival>,
}

impl Timely {
    /// Records by how many parts per million the leader's clock may run slower than this one. Each new link measures
    /// that anew, but within one term the clock is the same, so the tightest bound is kept.
    fn note_rate(&mut self, term: Term, slower_ppm: u64) {
        if term == self.term {
            self.slower_ppm = self.slower_ppm.min(slower_ppm);
        } else {
            *self = Self { term, slower_ppm, known: None };
        }
    }

    /// Returns the anchor, as `(time_ms, at_us)`, for a time from the leader of `term`. If a stall has delayed the
    /// time, the anchor is backdated to the latest moment at which the leader can have made it.
    fn anchor(&mut self, term: Term, new: Arrival) -> (u64, u64) {
        if term < self.term {
            return (new.time_ms, new.at_us);
        }
        // Assume the worst rate if none is known: the shard may stall before the leader's first reading arrives.
        self.note_rate(term, SLOWER_PPM_MAX);
        if let Some(known) = self.known {
            let Some(since_ms) = new.time_ms.checked_sub(known.time_ms) else { return (known.time_ms, known.at_us) };
            // The longest that the leader's `since_ms` can have lasted by the local clock.
            let since_us = (since_ms.min(DATED_MS) + ROUNDING_MS) * (1_000_000 + self.slower_ppm) / 1_000;
            let made_us =
                (known.at_us + since_us).max(new.at_us.saturating_sub(new.stalled_us.saturating_sub(known.stalled_us)));
            if since_ms < DATED_MS && made_us + LOSS_MS * 1_000 < new.at_us {
                return (new.time_ms, rules::time_was_made_by(new.at_us, made_us));
            }
        }
        self.known = Some(new);
        (new.time_ms, new.at_us)
    }
}

/// A new leader's request for the readings of the other voters.
#[derive(Clone, Debug)]
struct Question {
    term: Term,
    until_us: u64,
    /// When the request is sent again.
    again_us: u64,
    answered: Vec<NodeId>,
}

/// The end of a replica's log, and its `made_us`, just before the leader of `term` first sent it requests.
#[derive(Clone, Copy, Debug)]
struct HeldBefore {
    term: Term,
    last_index: Index,
    made_us: u64,
}

/// One replica's knowledge of the time of its log.
#[derive(Clone, Debug, Default)]
pub(super) struct LogTime {
    /// The newest committed time that is known here.
    log_ms: u64,
    /// The log's time had advanced to `anchor_ms` when the monotonic clock showed `anchor_us`.
    anchor_ms: u64,
    anchor_us: u64,
    /// Every entry with a time that this replica holds was made before this reading of the monotonic clock.
    made_us: u64,
    /// Keeps the earlier `made_us` for the old leader's entries. A new leader's entries may arrive before those are
    /// applied, and must not make their times look more recent.
    held_before: Option<HeldBefore>,
    /// The last applied entry that has moved the time.
    pub(super) moved_at: EntryId,
    timely: Timely,
    /// This replica made the latest entries from its own anchor, so the anchor stays valid after it stops leading.
    is_own: bool,
    /// This replica has made or received entries since its start, so the last time need not be from its disk.
    has_new_entries: bool,
    /// See [`LogTimeReading::has_run`].
    has_run: bool,
    /// The highest reading of another replica, and the monotonic clock at its arrival. It is kept until a leader counts
    /// again. It may be based on an older entry than `log_ms`, so it cannot move the log time by itself, but reads use
    /// it.
    heard: Option<(u64, u64)>,
    /// The last term in which this replica counted.
    counts_in: Option<Term>,
    question: Option<Box<Question>>,
    /// The second of the monotonic clock in which `try_record_alone` last ran.
    recorded_s: u64,
}

impl LogTime {
    /// The time at the moment `clock_us`, extrapolated from the anchor.
    fn counted_ms(&self, clock_us: u64) -> u64 {
        self.anchor_ms.saturating_add(clock_us.saturating_sub(self.anchor_us) / 1_000)
    }

    /// The time at the moment `clock_us`, extrapolated from `heard`; 0 without such a reading.
    fn heard_ms(&self, clock_us: u64) -> u64 {
        self.heard.map_or(0, |(now_ms, at_us)| now_ms.saturating_add(clock_us.saturating_sub(at_us) / 1_000))
    }

    fn set(&mut self, now_ms: u64, clock_us: u64) {
        (self.anchor_ms, self.anchor_us) = (now_ms, clock_us);
    }

    /// Whether this replica leads, and its time is the one that gets into the log.
    pub(super) fn is_counting(&self, core: &RaftCore) -> bool {
        self.counts_in == Some(core.term()) && core.role() == Role::Leader
    }

    /// The current log time, or 0 without a wall clock. Until some replica is known to have kept running, the result is
    /// at least the wall clock plus the recorded offset.
    pub(super) fn now_ms(&self, now: Now, machine: &StateMachine) -> u64 {
        match (now.unix_ms, self.has_run) {
            (0, _) => 0,
            (_, true) => rules::time_for_log(now.unix_ms, self.counted_ms(now.clock_us), self.heard_ms(now.clock_us)),
            (_, false) => {
                self.counted_ms(now.clock_us).max(now.unix_ms.saturating_add_signed(machine.offsets().resume_ms))
            }
        }
    }

    /// The replica makes an entry that may set the time.
    pub(super) fn on_own_entry(&mut self, clock_us: u64) {
        self.on_entries(clock_us);
        self.is_own = true;
    }

    /// The replica gets entries that may set the time. They come from the leader of `term`, and follow `last_index`.
    pub(super) fn on_append(&mut self, term: Term, last_index: Index, clock_us: u64) {
        let first = Some(HeldBefore { term, last_index, made_us: self.made_us }).filter(|held| held.made_us > 0);
        let held_before = self.held_before.filter(|held| held.term == term).or(first);
        self.on_entries(clock_us);
        self.held_before = held_before;
    }

    /// Records an installed snapshot. Its time may come from a later leader, so it must not be backdated.
    pub(super) fn on_snapshot(&mut self, clock_us: u64) {
        self.on_entries(clock_us);
        self.timely.known = None;
    }

    fn on_entries(&mut self, clock_us: u64) {
        self.made_us = clock_us;
        self.has_new_entries = true;
        self.held_before = None;
        self.is_own = false;
        self.heard = None;
    }

    /// Moves the anchor to `log_ms`, the time of the applied state. The anchor uses the moment at which the entry
    /// arrived, because the entry may have waited for its commit through a whole election.
    pub(super) fn follow(&mut self, log_ms: u64, core: &RaftCore, peers: &Peers, clock_us: u64) {
        if self.made_us == 0 {
            self.made_us = clock_us; // the entries loaded from the disk were made before now
        }
        if log_ms > self.log_ms && clock_us > 0 {
            self.log_ms = log_ms;
            if !self.is_counting(core) && !self.is_own {
                let held = self.held_before.filter(|held| self.moved_at.index <= held.last_index);
                let made_us = held.map_or(self.made_us, |held| held.made_us);
                let stalled_us = peers.table.stalled_until(made_us);
                let arrival = Arrival { time_ms: log_ms, at_us: made_us, stalled_us };
                (self.anchor_ms, self.anchor_us) = self.timely.anchor(self.moved_at.term, arrival);
            }
        }
    }

    /// The reading that this replica sends to the others.
    pub(super) fn reading(&self, group: GroupId, core: &RaftCore, clock_us: u64) -> LogTimeReading {
        let now_ms = if self.anchor_us == 0 { 0 } else { self.counted_ms(clock_us) };
        let Self { log_ms, has_run, .. } = *self;
        LogTimeReading {
            log_ms,
            now_ms,
            group: group.0,
            has_run,
            is_counting: self.is_counting(core),
            is_question: false,
        }
    }

    /// Adopts the reading of another replica if it is newer or further ahead. A counting leader's reading may also set
    /// this replica's estimate back, so that the two do not drift apart.
    pub(super) fn on_reading(
        &mut self,
        from: NodeId,
        reading: &LogTimeReading,
        core: &RaftCore,
        peers: &Peers,
        clock_us: u64,
    ) {
        if self.is_counting(core) {
            return;
        }
        let is_better = reading.is_counting || reading.now_ms > self.counted_ms(clock_us);
        // Do not adopt a newer time from a leader that asks: this replica may get a better estimate when it applies
        // that time itself.
        let is_newer = reading.log_ms > self.log_ms && !reading.is_question;
        if is_newer || (reading.log_ms == self.log_ms && is_better) {
            self.log_ms = reading.log_ms;
            self.is_own = false;
            self.set(reading.now_ms.max(reading.log_ms), clock_us);
            if reading.is_counting && core.leader() == Some(from) {
                self.timely.note_rate(core.term(), peers.table.slower_ppm(from));
                let arrival = Arrival {
                    time_ms: self.anchor_ms,
                    at_us: clock_us,
                    stalled_us: peers.table.stalled_until(clock_us),
                };
                (self.anchor_ms, self.anchor_us) = self.timely.anchor(core.term(), arrival);
            }
        }
        self.has_run |= reading.has_run;
        if reading.is_counting {
            self.heard = None;
        } else if reading.has_run {
            self.heard = Some((reading.now_ms.max(self.heard_ms(clock_us)), clock_us));
        }
        // A replica that has not applied the latest time yet may know more when it has, so it is asked again.
        let is_answer =
            |question: &&mut Box<Question>| reading.log_ms == self.log_ms && !question.answered.contains(&from);
        if let Some(question) = self.question.as_mut().filter(is_answer) {
            question.answered.push(from);
        }
    }

    /// Sends the reading to the other members.
    pub(super) fn broadcast(&self, group: GroupId, core: &RaftCore, peers: &mut Peers, clock_us: u64) {
        let reading = self.reading(group, core, clock_us);
        for node in core.membership().members() {
            peers.send_frame(node, |out| reading.append_frame(out));
        }
    }

    /// Makes a leader that has applied all earlier entries begin to count. Returns `false` if it must first wait for
    /// the readings or the wall clocks of other voters.
    pub(super) fn start(
        &mut self,
        group: GroupId,
        core: &RaftCore,
        machine: &StateMachine,
        peers: &mut Peers,
        now: Now,
    ) -> bool {
        let clocks = voter_clocks(core, peers);
        let counted_ms = if self.anchor_us == 0 { 0 } else { self.counted_ms(now.clock_us) };
        let mut now_ms = counted_ms.max(machine.now_ms().saturating_add(1));
        if machine.next_due_ms().is_none() {
            now_ms = now_ms.max(clocks.map_or(now.unix_ms, |clocks| clocks.best_ms));
        } else {
            let resumed = |ms: u64| ms.saturating_add_signed(machine.offsets().resume_ms);
            // If the wall clocks agree with this replica's estimate, the leader need not ask the other voters.
            let is_in_step = clocks.is_some_and(|clocks| resumed(clocks.latest_ms).abs_diff(now_ms) <= LOSS_MS);
            if !(self.has_run && is_in_step) && self.ask_voters(group, core, clocks.is_some(), peers, now.clock_us) {
                return false;
            }
            let heard_ms = self.heard_ms(now.clock_us);
            if let Some(clocks) = clocks
                && let Some(clocks_ms) =
                    rules::time_from_clocks(resumed(clocks.earliest_ms), heard_ms, self.has_run, self.has_new_entries)
            {
                now_ms = now_ms.max(clocks_ms);
            }
        }
        self.set(now_ms, now.clock_us);
        self.heard = None;
        self.has_run = true;
        self.counts_in = Some(core.term());
        self.question = None;
        self.broadcast(group, core, peers, now.clock_us);
        true
    }

    /// Asks the voters for their readings. Returns whether the leader must still wait.
    fn ask_voters(
        &mut self,
        group: GroupId,
        core: &RaftCore,
        has_clocks: bool,
        peers: &mut Peers,
        clock_us: u64,
    ) -> bool {
        let reading = LogTimeReading { is_question: true, ..self.reading(group, core, clock_us) };
        self.question.take_if(|question| question.term != core.term());
        let question = self.question.get_or_insert_with(|| {
            let answered = vec![core.config().id];
            Box::new(Question { term: core.term(), until_us: clock_us + TIMEOUT_US, again_us: 0, answered })
        });
        let has_answered = |node: NodeId| question.answered.contains(&node);
        let voters = core.membership().voters().iter().copied();
        let missing: Vec<NodeId> = voters.filter(|node| !has_answered(*node)).collect();
        // Before it believes wall clocks, it also waits for voters that have no link yet: one of them may have kept running.
        let knows_enough = match self.has_run {
            true => !missing.iter().any(|node| peers.is_connected(*node)) || core.membership().has_quorum(has_answered),
            false => missing.is_empty() && has_clocks,
        };
        if knows_enough || clock_us >= question.until_us {
            return false;
        }
        if clock_us >= question.again_us {
            question.again_us = clock_us + core.config().tick_us;
            missing.into_iter().for_each(|node| peers.send_frame(node, |out| reading.append_frame(out)));
        }
        true
    }

    /// Whether to write new offsets to the log although no command needs them. A large change of `resume_ms` is written
    /// at once. Any other change, as from a slewed clock, is written by the first call in each second.
    pub(super) fn try_record_alone(&mut self, recorded: Offsets, new: Offsets, clock_us: u64) -> bool {
        let second = clock_us / 1_000_000;
        let is_new_second = second != self.recorded_s;
        self.recorded_s = second;

        is_new_second || recorded.resume_ms.abs_diff(new.resume_ms) > CLOCKS_APART_MS
    }

    /// Moves the time up to the clocks. The leader calls it only while no time to live runs or is proposed.
    pub(super) fn catch_up(&mut self, clocks: VoterClocks, clock_us: u64) {
        if clocks.best_ms > self.counted_ms(clock_us) {
            self.set(clocks.best_ms, clock_us);
        }
    }
}

/// The wall clocks of a group's voters.
pub(super) fn voter_clocks(core: &RaftCore, peers: &Peers) -> Option<VoterClocks> {
    peers.table.voter_clocks(core.membership().voters(), core.config().id)
}

/// The offsets from the wall clocks that the log should record at its time `now_ms`, or `None` if `recorded` is still
/// good enough.
pub(super) fn new_offsets(
    recorded: Offsets,
    now_ms: u64,
    clocks: Option<VoterClocks>,
    has_commands: bool,
) -> Option<Offsets> {
    let Some(clocks) = clocks else {
        return Some(Offsets { resume_ms: Offsets::NO_RESUME_MS, ..recorded }).filter(|wanted| *wanted != recorded);
    };
    let offset = |clock_ms: u64| Offsets::between(now_ms, clock_ms);
    let near =
        |kept_ms: i64, found_ms: i64| if found_ms.abs_diff(kept_ms) <= CLOCKS_APART_MS { kept_ms } else { found_ms };
    let possible =
        clocks.earliest_ms.saturating_sub(CLOCKS_APART_MS)..=clocks.latest_ms.saturating_add(CLOCKS_APART_MS);
    // Keep the recorded offset while the clocks allow it. Otherwise use the measured one, or 0 if that is small.
    let absolute_ms = match near(0, offset(clocks.best_ms)) {
        _ if possible.contains(&recorded.to_clocks(now_ms)) => recorded.absolute_ms,
        found_ms => found_ms,
    };
    let found_ms = offset(clocks.latest_ms);
    // Without commands, only a change that the clocks prove is worth an entry. A slow message may only look like one.
    let proven_ms = offset(clocks.earliest_ms).min(found_ms.saturating_add_unsigned(CLOCKS_APART_MS));
    let highest_ms = if has_commands { found_ms } else { proven_ms.max(found_ms) };
    let lowest_ms = found_ms.saturating_sub_unsigned(LOSS_MS);
    let fits = |kept_ms: &i64| {
        *kept_ms >= lowest_ms && rules::gains_nothing(*kept_ms, highest_ms.saturating_add_unsigned(ROUNDING_MS))
    };
    // Prefer an existing offset, if a restart with it would not move the time ahead and would lose little.
    let resume_ms = [recorded.resume_ms, absolute_ms].into_iter().find(fits).unwrap_or(found_ms);
    Some(Offsets { absolute_ms, resume_ms }).filter(|wanted| *wanted != recorded)
}

#[cfg(test)]
mod tests {
    use ringraft_raft::{Config, HardState, LogTerms, Membership, Memberships, Message};

    use super::*;

    /// A replica that has just started.
    fn started() -> (LogTime, RaftCore, Peers) {
        let config = Config::new(NodeId(1), 0).validate().expect("valid");
        let members = Memberships::new(Membership::new([1, 2, 3].map(NodeId).into()));
        let core = RaftCore::new(config, members, HardState::default(), LogTerms::default());
        (LogTime::default(), core, Peers::new([], 0))
    }

    #[test]
    fn a_time_from_the_disk_does_not_gain_the_uptime_of_the_machine() {
        const UPTIME_US: u64 = 3_600_000_000;
        let (mut time, core, peers) = started();
        time.follow(7_000, &core, &peers, 0); // the host has not shown its clock yet
        time.follow(7_000, &core, &peers, UPTIME_US);
        assert_eq!(time.counted_ms(UPTIME_US + 5_000), 7_005);
    }

    #[test]
    fn reads_go_by_the_reading_of_a_replica_that_lacks_the_last_time() {
        let (mut time, core, peers) = started();
        time.follow(7_000, &core, &peers, 1_000_000);
        let reading = LogTimeReading {
            log_ms: 6_000,
            now_ms: 15_000,
            group: 0,
            has_run: true,
            is_counting: false,
            is_question: false,
        };
        time.on_reading(NodeId(2), &reading, &core, &peers, 1_000_000);
        let now = Now { clock_us: 1_005_000, unix_ms: 20_000 };
        assert_eq!(time.now_ms(now, &StateMachine::new(GroupId(0), crate::limits::Limits::default())), 15_005);
        assert_eq!(time.counted_ms(now.clock_us), 7_005, "the count stays");
    }

    #[test]
    fn the_entries_of_a_new_leader_make_no_earlier_time_younger() {
        let (mut time, core, peers) = started();
        time.on_append(1, 4, 1_000_000);
        time.on_append(2, 5, 8_000_000);
        time.on_append(2, 6, 9_000_000);
        for (term, index, log_ms, age_ms) in [(1, 5, 7_000, 8_000), (2, 7, 15_000, 0)] {
            time.moved_at = EntryId { term, index };
            time.follow(log_ms, &core, &peers, 9_000_000);
            assert_eq!(time.counted_ms(9_000_000), log_ms + age_ms, "term {term}");
        }
    }

    #[test]
    fn a_late_time_is_dated_back_only_as_far_as_this_shard_has_stood_still() {
        for (stalled_us, made_us) in [(0, 3_000_000), (500_000, 2_500_000), (2_000_000, 1_110_000)] {
            let known = Some(Arrival { time_ms: 7_000, at_us: 1_000_000, stalled_us: 0 });
            let late = Arrival { time_ms: 7_099, at_us: 3_000_000, stalled_us };
            assert_eq!(Timely { term: 1, slower_ppm: 100_000, known }.anchor(1, late), (7_099, made_us));
        }
    }

    #[test]
    fn a_late_time_is_dated_back_before_the_rate_of_the_leaders_clock_is_known() {
        let mut timely = Timely::default();
        timely.anchor(1, Arrival { time_ms: 7_000, at_us: 1_000_000, stalled_us: 0 });
        let late = Arrival { time_ms: 7_199, at_us: 5_000_000, stalled_us: 3_900_000 };
        assert_eq!(timely.anchor(1, late), (7_199, 1_250_000));
    }

    #[test]
    fn the_time_of_a_snapshot_is_not_dated_back_by_an_earlier_leader() {
        let (mut time, ..) = started();
        time.timely.anchor(1, Arrival { time_ms: 7_000, at_us: 1_000_000, stalled_us: 0 });
        time.on_snapshot(5_000_000);
        let of_snapshot = Arrival { time_ms: 7_199, at_us: 5_000_000, stalled_us: 3_900_000 };
        assert_eq!(time.timely.anchor(1, of_snapshot), (7_199, 5_000_000));
    }

    #[test]
    fn a_follower_that_stood_still_dates_the_times_of_its_leader_back() {
        let (mut time, mut core, _) = started();
        let mut peers = Peers::new([NodeId(2)], 0);
        core.step(NodeId(2), Message::Heartbeat { term: 1, leader_commit: 0, read_sequence: 0, sent_us: 0 });
        for (index, log_ms, clock_us) in [(1, 7_000, 1_000_000), (2, 7_199, 5_000_000)] {
            peers.table.observe_time(clock_us, 0); // the shard has stood still until now
            time.on_append(1, index - 1, clock_us);
            time.moved_at = EntryId { term: 1, index };
            time.follow(log_ms, &core, &peers, clock_us);
        }
        assert_eq!((time.anchor_ms, time.anchor_us), (7_199, 1_250_000));
    }

    #[test]
    fn the_rate_of_a_leaders_clock_outlasts_its_link_but_not_its_term() {
        for (term, made_us) in [(1, 2_001_000), (2, 2_250_000)] {
            let mut timely = Timely::default();
            timely.note_rate(1, 1_000);
            timely.note_rate(term, 250_000);
            timely.anchor(term, Arrival { time_ms: 7_000, at_us: 1_000_000, stalled_us: 0 });
            let late = Arrival { time_ms: 7_999, at_us: 4_000_000, stalled_us: 3_000_000 };
            assert_eq!(timely.anchor(term, late), (7_999, made_us));
        }
    }

    #[test]
    fn the_offsets_follow_what_a_majority_of_the_clocks_proves() {
        const NOW_MS: u64 = 1_000_000;
        // Recorded offsets, the bounds of the clocks less the time of the log, whether it may be behind, new offsets.
        for (recorded, (earliest, latest), expected) in [
            ((0, 0), (-200, 1), None),
            // A small correction moves no absolute time, and a restart must not gain it.
            ((0, 0), (240, 240), Some((0, -240))),
            ((0, -240), (0, 0), Some((0, 0))),
            ((0, 0), (-5_000, -5_000), Some((5_000, 5_000))),
            ((5_000, 5_000), (-2_000, -2_000), Some((2_000, 2_000))),
            ((5_000, 5_000), (10, 10), Some((0, -10))),
            ((0, 0), (5_000, 5_000), Some((-5_000, -5_000))),
            // Two clocks disagree: absolute times stay, and a restart gains nothing whichever is right.
            ((0, 0), (0, 5_000), Some((0, -5_000))),
            ((0, 0), (-5_000, 0), None),
        ] {
            let offsets = |(absolute_ms, resume_ms)| Offsets { absolute_ms, resume_ms };
            let [earliest_ms, latest_ms] = [earliest, latest].map(|off_ms| NOW_MS.strict_add_signed(off_ms));
            let clocks = Some(VoterClocks { earliest_ms, latest_ms, best_ms: earliest_ms });
            let found = new_offsets(offsets(recorded), NOW_MS, clocks, true);
            assert_eq!(found, expected.map(offsets), "{recorded:?}, {earliest} to {latest}");
        }
    }
}
