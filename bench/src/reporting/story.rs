//! Says what happened in a run: when answers stalled and why, and what explains a long tail.
//!
//! # The problem
//!
//! Much happens during a run that could delay an operation: a node dies, the hypervisor takes CPU time, the disk is
//! slow. Totals do not tell which of these did it. They would blame a little steal over the whole run for one long
//! pause. So the story compares times: what happened *while* the operations waited, and was it large enough?
//!
//! # Words
//!
//! - A *wait* is the time from an operation's intended start to its end.
//! - The *tail* is the slowest 1% of the operations.
//! - A *stall* is a period in which some operation waited unusually long, or all failed.
//! - A node is *silent* while it does not answer the requests that watch it.
//! - *Steal* is CPU time that the hypervisor gave to other guests. The option `--steal` imitates it.
//! - The run is cut into *intervals*. Each has the latencies of the operations that ended in it, and the times of its
//!   longest wait. Intervals last 0.1 s at first, and grow in a long run because their number is bounded.
//!
//! # An example
//!
//! ```text
//!   second     1                            7.1       8.5  9      10
//!   answers  ................................|  stall  |............
//!   node 1                                   |------ silent -------
//!   node 2                                             * elected
//!   steal      |------------------ 20% --------------------|
//! ```
//!
//! The story is "node 1 went silent at 7.1 s, and node 2 took over at 8.5 s: operations waited up to 1.40 s". Steal
//! overlaps the stall too, but took only 0.1 s more than the run's mean of 16% would. That is less than a third of the
//! wait, so steal is not named.
//!
//! # Invariant
//!
//! A cause is named only if it falls in the time in which operations waited, and is large enough.
//!
//! | cause | same time | large enough |
//! |---|---|---|
//! | a silent node | its silence begins with the stall, or with its longest wait | it lasts half of the longest wait |
//! | an election | it ends within the stall, or at most [`NODE_SLACK_S`] after it | always |
//! | other programs, a slow flush | it overlaps the wait | it took a third of the wait |
//! | steal | it overlaps the wait | it took a third of the wait, after the run's mean is deducted |
//! | background work | half of the tail ended during it | the tail is twice as frequent then as otherwise |
//!
//! There are two exceptions, where times are not known. `--steal` is taken to act during the whole run. And if the
//! intervals are too long to compare times, the story says only that the machine "may have a part" in the tail, unless
//! stalls made that tail.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::findings::GOAL_P99_US;
use super::report::SystemReport;
use crate::figures::{count, rounded, time};
use crate::load::stalls::{STALL_S, Stall, Stalls, length};
use crate::load::timeline::Placed;
use crate::watch::nodes::{EventKind, EventSums, NODE_SLACK_S, RunEvent, RunEvents};
use crate::watch::steps::slowest_waited_for;

/// A wait is a stall if it lasts at least [`STALL_S`], and at least this many times the median latency of a calm
/// interval.
const STALL_RATIO: f64 = 10.0;
/// The number of stalls that get a sentence of their own. Shorter ones are only counted.
const STALLS_DESCRIBED_MAX: usize = 3;
/// The sampling interval of the machine in seconds, and thus the precision of the times of steal.
const SAMPLE_S: f64 = 0.1;
/// Intervals longer than this many seconds are *coarse*: their slowest operation says nothing about the others.
const COARSE_S: f64 = 5.0;
/// In a closed loop all operations queue, so the p99 counts as a tail only above this multiple of the median.
const TAIL_RATIO: f64 = 3.0;
/// A cause is named if it delayed at least this fraction of the tail.
const CAUSE_TAIL_SHARE_MIN: f64 = 0.1;
/// A disturbance that lasts for this percentage of the run can delay half of the slowest 1% of the operations.
const DISTURBED_PERCENT_MIN: f64 = 0.5;

/// This text and the next three name the causes that lie in the machine.
const ORDERED: &str = "--steal took the cores";
const STEAL: &str = "the host took processor time away (steal)";
const PROGRAMS: &str = "other programs took the cores";
const DISK: &str = "the bare disk stood still";

/// The measurements of one system from which its story is written.
pub(super) struct Evidence<'a> {
    pub(super) system: &'a SystemReport,
    pub(super) intervals: &'a [Placed<'a>],
    /// The stalls that the collector recorded from individual operations during the run.
    pub(super) noted: &'a Stalls,
    pub(super) events: &'a RunEvents,
    /// The number and the total length of the events of each kind, including those that `events` does not list.
    pub(super) sums: EventSums,
    /// The percentage of each core that `--steal` took. The kernel does not count it as steal.
    pub(super) steal_ordered_percent: Option<u8>,
}

/// The conclusions from the evidence.
pub(super) struct Story {
    /// The sentences of the verdict, the most important first, without their full stops.
    pub(super) sentences: Vec<String>,
    /// The start and end of each stall, in seconds.
    pub(super) stalls_s: Vec<[f64; 2]>,
    /// A sentence on what explains the tail; `None` if the tail is short or nothing is known about it.
    pub(super) of_tail: Option<String>,
    /// The causes in the machine that delayed the tail, the largest first.
    pub(super) disturbances: Vec<&'static str>,
}

/// What the machine did to the slowest 1% of the operations.
struct Blame {
    /// The causes that are worth naming, the largest first.
    causes: Vec<&'static str>,
    /// The fraction of the tail that any cause in the machine delayed; `None` if only totals were compared.
    share: Option<f64>,
    /// A clause that names the causes and their extent.
    clause: String,
}

/// The total extent of one cause in the machine.
struct Disturbance {
    /// The percentage of the run in which it acted.
    time_percent: f64,
    /// The fraction of the CPU time that it took meanwhile; 1 for a cause that stops the work altogether.
    strength: f64,
}

/// How well the times of a background task coincide with those of the tail.
struct TaskOverlap {
    /// The task and its nodes, in words.
    task: String,
    /// The fraction of the tail that ended while the task ran.
    tail_share: f64,
    /// The fraction of the intervals in which the task ran.
    time_share: f64,
}

impl TaskOverlap {
    /// Whether at least half of the tail ended during the task, and at least twice as often as outside it. A task that
    /// ran for more than 90% of the time explains nothing.
    fn explains_tail(&self) -> bool {
        let tail = self.tail_share;
        let time = self.time_share;

        // This is `tail / time >= 2 * (1 - tail) / (1 - time)`, without the divisions.
        let is_twice_as_frequent = tail * (1.0 - time) >= 2.0 * (1.0 - tail) * time;
        tail >= 0.5 && time <= 0.9 && is_twice_as_frequent
    }

    /// How much more of the tail ended during the task than its duration would account for.
    fn excess(&self) -> f64 {
        self.tail_share - self.time_share
    }
}

impl Evidence<'_> {
    /// Writes the story: the longest stalls, the number of the others, quick failovers, and then the tail.
    pub(super) fn story(&self) -> Story {
        let Stalls { listed: mut stalls, unlisted, .. } = self.stalls();
        let mut sentences = Vec::new();

        // The report lists the stalls by time, but the sentences begin with the longest.
        let stalls_s = stalls.iter().map(|stall| [stall.span.start, stall.span.end].map(rounded)).collect();
        stalls.sort_by(|one, other| length(&other.longest).total_cmp(&length(&one.longest)));
        for stall in stalls.iter().take(STALLS_DESCRIBED_MAX) {
            sentences.push(self.stall_sentence(stall));
        }

        let undescribed = stalls.len().saturating_sub(STALLS_DESCRIBED_MAX) as u64;
        let shorter = unlisted.saturating_add(undescribed);
        if shorter > 0 {
            sentences.push(shorter_stalls_sentence(shorter));
        }

        for mut failover in self.quick_failovers(&stalls) {
            sentences.push(self.failover_sentence(&failover));

            // A failover explains a tail as a stall does. Its operations end a little after the election.
            failover.span.end += NODE_SLACK_S;
            stalls.push(failover);
        }

        if !self.has_tail() {
            return Story { sentences, stalls_s, of_tail: None, disturbances: Vec::new() };
        }

        // A coarse interval knows the times of only its longest wait. That is enough only if stalls made the tail.
        let is_from_stalls = self.is_tail_from(&stalls);
        let blame = if self.is_coarse() && !is_from_stalls { self.blame_by_time() } else { self.blame_by_waits() };
        let of_tail = self.tail_sentence(is_from_stalls, &blame);

        // If stalls made the tail, the sentences above have already explained it.
        if !is_from_stalls {
            if let Some(sentence) = &of_tail {
                sentences.push(sentence.clone());
            }
            if let Some(sentence) = self.background_sentence() {
                sentences.push(sentence);
            }
        }

        Story { sentences, stalls_s, of_tail, disturbances: blame.causes }
    }

    fn events(&self, kind: EventKind) -> impl Iterator<Item = &RunEvent> {
        self.events.listed.iter().filter(move |event| event.kind == kind)
    }

    fn interval_s(&self) -> f64 {
        self.intervals.first().map_or(0.0, |first| length(&first.span))
    }

    fn is_coarse(&self) -> bool {
        self.interval_s() > COARSE_S
    }

    // When did answers stall?

    /// The stalls, in chronological order. They are normally derived from the longest wait of each interval.
    fn stalls(&self) -> Stalls {
        let stall_min_s = self.stall_min_s();

        // A long interval can hide several stalls, so the collector's list is better once the intervals have grown. But
        // that list has the fixed threshold `STALL_S`, which is too low if the calm latency is close to it.
        let have_intervals_grown = self.interval_s() > STALL_S;
        let is_fixed_threshold_right = stall_min_s <= STALL_S;
        if have_intervals_grown && is_fixed_threshold_right && !self.noted.listed.is_empty() {
            return self.noted.clone();
        }

        let longest_waits = self.intervals.iter().map(|interval| interval.wait.clone());
        let periods = longest_waits.chain(self.failing_periods());
        let mut stalls = Stalls::default();
        stalls.listed = periods.filter(|period| length(period) >= stall_min_s).map(Stall::of).collect();

        // Merge the periods that overlap first, so that a stall counts the errors of an interval only once.
        stalls.tidy();
        for stall in &mut stalls.listed {
            self.add_cost(stall);
        }
        stalls
    }

    /// The shortest wait that counts as a stall. The calm latency is the lower quartile of the intervals' medians.
    fn stall_min_s(&self) -> f64 {
        let answered = self.intervals.iter().filter(|interval| interval.slice.achieved > 0);
        let mut medians_ns: Vec<u64> = answered.map(|interval| interval.latencies.value_at_quantile(0.5)).collect();
        medians_ns.sort_unstable();

        let calm_s = medians_ns.get(medians_ns.len() / 4).map_or(0.0, |ns| *ns as f64 / 1e9);
        STALL_S.max(STALL_RATIO * calm_s)
    }

    /// The periods in which all operations failed. These can be stalls even if a short timeout kept each wait short.
    fn failing_periods(&self) -> impl Iterator<Item = Range<f64>> {
        let series_without_success = self.intervals.split(|interval| interval.slice.achieved > 0);

        series_without_success.filter_map(|series| {
            // A period needs errors in at least two intervals.
            let mut failing = series.iter().filter(|interval| interval.slice.errors > 0);
            let first = failing.next()?;
            let last = failing.next_back()?;

            // An operation counts in the interval in which it ends, so the trouble began one wait earlier.
            let start_s = (first.span.start - length(&first.wait)).max(0.0);
            Some(start_s..last.span.end)
        })
    }

    /// Fills in a stall's longest latency, its errors and whether it has a gap, from the intervals that it touches.
    fn add_cost(&self, stall: &mut Stall) {
        for interval in self.intervals {
            if !touches(interval, stall.span.start, stall.span.end) {
                continue;
            }
            stall.latency_max_s = stall.latency_max_s.max(length(&interval.wait));
            stall.errors = stall.errors.saturating_add(interval.slice.errors);

            // An interval that the end of the window has cut off may be too short to hold an answer.
            let is_without_success = interval.is_whole && interval.slice.achieved == 0;
            if is_without_success && stall.span.contains(&interval.span.start) {
                stall.has_gap = true;
            }
        }
    }

    /// Says what happened in a stall, what it cost, and what the machine had to do with it. For example: "answers
    /// stalled from 3.0 s to 3.5 s: operations waited up to 500.00 ms, while the bare disk stood still".
    fn stall_sentence(&self, stall: &Stall) -> String {
        let node_clauses = self.node_clauses(stall);
        let is_from_nodes = !node_clauses.is_empty();
        let what_happened = if is_from_nodes { node_clauses.join(", and ") } else { answers_clause(stall) };

        let mut sentence = format!("{what_happened}: {}", cost_clause(stall));

        // Ruling out the machine is worth saying only if the stall has no other explanation.
        let causes = self.machine_causes(&stall.longest);
        if !causes.is_empty() {
            sentence += &format!(", while {}", causes.join(" and "));
        } else if !is_from_nodes && let Some(ruled_out) = self.machine_ruled_out() {
            sentence += &format!(", and {ruled_out} it");
        }
        sentence
    }

    // What did the nodes do?

    /// The clauses that describe the silent nodes and the elections that belong to a stall, in the order of the events.
    fn node_clauses(&self, stall: &Stall) -> Vec<String> {
        let mut clauses = Vec::new();

        let silences: Vec<&RunEvent> =
            self.events(EventKind::SilentNode).filter(|silence| is_cause_of(stall, silence)).collect();
        // A silence counts from the last sign of life, which may be earlier than the last answer to the load.
        let began_s = silences.first().map_or(0.0, |first| first.at_s).max(stall.span.start);
        if let Some(first) = silences.first() {
            let nodes = node_names(&silences);
            // Times count from the start of the window, so an earlier silence stands at 0.
            if first.at_s == 0.0 {
                clauses.push(format!("{nodes} went silent in the warm-up"));
            } else {
                clauses.push(format!("{nodes} went silent at {began_s:.1} s"));
            }
        }

        // An election before the silence is no takeover.
        let during = began_s..stall.span.end + NODE_SLACK_S;
        let elections: Vec<&RunEvent> =
            self.events(EventKind::Election).filter(|election| during.contains(&election.at_s)).collect();
        let Some(last_election) = elections.last() else { return clauses };
        clauses.push(format!("{} took over at {:.1} s", node_names(&elections), last_election.at_s));

        // Answers may resume well after the election: a client leaves a paused leader only after its own timeout.
        let outlasts_election = stall.longest.end > last_election.at_s + NODE_SLACK_S;
        if outlasts_election && self.is_answered_after(stall) {
            clauses.push(format!("answers were back at {:.1} s", stall.longest.end));
        }
        clauses
    }

    /// Whether the stall's longest wait ended before the run did, and operations succeeded again.
    fn is_answered_after(&self, stall: &Stall) -> bool {
        let wait_end_s = stall.longest.end;
        let run_end_s = self.intervals.last().map_or(0.0, |last| last.span.end);

        let has_later_success = |interval: &Placed<'_>| interval.span.end >= wait_end_s && interval.slice.achieved > 0;
        wait_end_s < run_end_s && self.intervals.iter().any(has_later_success)
    }

    /// The first few failovers that were too quick to cause a stall, as when a leader's process is killed.
    fn quick_failovers(&self, stalls: &[Stall]) -> Vec<Stall> {
        // The cost of a failover is taken from its intervals, and a coarse one is mostly about other times.
        if self.is_coarse() {
            return Vec::new();
        }

        let silences = self.events(EventKind::SilentNode);
        let mut failovers: Vec<Stall> = silences.filter_map(|silence| self.quick_failover(silence, stalls)).collect();

        // Nodes that fall silent together count as one failover.
        failovers.dedup_by(|later, earlier| later.span.start <= earlier.span.end);
        failovers.truncate(STALLS_DESCRIBED_MAX);
        failovers
    }

    /// The period from a node's silence to the election of another node, with what it cost the load. `None` if no
    /// election followed at once, if it belongs to one of the stalls, or if its cost is unknown.
    fn quick_failover(&self, silence: &RunEvent, stalls: &[Stall]) -> Option<Stall> {
        // The times of both events are uncertain, so the slack counts twice.
        let soon = silence.at_s..silence.at_s + silence.length_s.min(2.0 * NODE_SLACK_S);
        let is_takeover = |election: &&RunEvent| soon.contains(&election.at_s) && election.node != silence.node;
        let elected_s = self.events(EventKind::Election).find(is_takeover)?.at_s;

        // A slower failover is a stall, and must not be described twice.
        let is_this_failover =
            |stall: &Stall| begins_near(silence, stall.span.start) || stall.span.contains(&elected_s);
        if stalls.iter().any(is_this_failover) {
            return None;
        }

        let mut failover = Stall::of(silence.at_s..elected_s);
        let stall_min_s = self.stall_min_s();
        for interval in self.intervals {
            // A longer wait belongs to a stall that merely shares the interval.
            let wait_s = length(&interval.wait);
            if wait_s < stall_min_s && touches(interval, silence.at_s, elected_s + NODE_SLACK_S) {
                failover.latency_max_s = failover.latency_max_s.max(wait_s);
                failover.errors = failover.errors.saturating_add(interval.slice.errors);
            }
        }

        let is_cost_known = failover.latency_max_s > 0.0;
        is_cost_known.then_some(failover)
    }

    /// For example: "node 1 went silent at 4.0 s, and node 2 took over at 4.1 s: operations waited up to 70.06 ms".
    fn failover_sentence(&self, failover: &Stall) -> String {
        let what_happened = self.node_clauses(failover).join(", and ");
        format!("{what_happened}: {}", cost_clause(failover))
    }

    // What did the machine do?

    /// The causes in the machine that each account for at least a third of a wait, the largest first.
    fn machine_causes(&self, wait: &Range<f64>) -> Vec<&'static str> {
        // `--steal` takes the cores in short pieces, so it can explain only short waits.
        let ordered_s = 2.0 * SAMPLE_S * f64::from(self.steal_ordered_percent.unwrap_or(0)) / 100.0;

        // Deduct the run's mean steal: it slows every operation, so it cannot explain an unusually long wait.
        let usual_steal_s = length(wait) * self.system.steal_percent.unwrap_or(0.0) / 100.0;
        let stolen_s = self.cpu_taken_s(EventKind::Steal, wait) - usual_steal_s;

        let programs_s = self.cpu_taken_s(EventKind::OtherPrograms, wait);
        let flushing_s = self.events(EventKind::DiskStall).map(|event| overlap_s(event, wait.start, wait.end)).sum();

        let sizes_s = [(ORDERED, ordered_s), (STEAL, stolen_s), (PROGRAMS, programs_s), (DISK, flushing_s)];
        largest_causes(sizes_s, length(wait) / 3.0)
    }

    /// The seconds that the events of this kind took from each core, on average, around a wait.
    fn cpu_taken_s(&self, kind: EventKind, wait: &Range<f64>) -> f64 {
        // The times of these events are only as precise as the sampling.
        let from_s = wait.start - SAMPLE_S;
        let to_s = wait.end + SAMPLE_S;

        self.events(kind).map(|event| overlap_s(event, from_s, to_s) * event.percent.unwrap_or(0.0) / 100.0).sum()
    }

    /// The start of a clause that rules out the machine as the cause; `None` if the measurements are insufficient for
    /// that.
    fn machine_ruled_out(&self) -> Option<&'static str> {
        // Reports written by earlier releases lack the lengths of events.
        let mut events = self.events(EventKind::Steal).chain(self.events(EventKind::DiskStall));
        if events.any(|event| event.length_s == 0.0) {
            return None;
        }

        // Only what was watched can be ruled out.
        let machine = self.system.machine.as_ref()?;
        let was_steal_watched = machine.steal_felt_percent.is_some();
        let was_disk_watched = machine.disk_stalled_percent.is_some();
        match (was_steal_watched, was_disk_watched) {
            (true, true) => Some("neither steal nor the bare disk explains"),
            (true, false) => Some("steal does not explain"),
            (false, _) => None,
        }
    }

    // What explains the tail?

    /// Whether the p99 is high enough to need an explanation.
    fn has_tail(&self) -> bool {
        let latency = &self.system.latency_us;
        let stands_out = self.system.mode == "open" || latency.p99 > TAIL_RATIO * latency.p50;
        latency.p99 > GOAL_P99_US && stands_out
    }

    /// Whether these stalls made the tail: at least half of it ended in intervals whose longest wait has its middle in
    /// a stall.
    fn is_tail_from(&self, stalls: &[Stall]) -> bool {
        // Coarse intervals cannot place the tail in time, so ask whether the p99 itself is as long as a stall.
        if self.is_coarse() {
            let p99_s = self.system.latency_us.p99 / 1e6;
            return p99_s >= self.stall_min_s();
        }

        let is_stalled = |interval: &Placed<'_>| {
            let middle_s = interval.wait.start.midpoint(interval.wait.end);
            stalls.iter().any(|stall| stall.span.contains(&middle_s))
        };
        self.share_of_tail(is_stalled) >= 0.5
    }

    /// The fraction of the tail that ended in the selected intervals.
    fn share_of_tail(&self, is_selected: impl Fn(&Placed<'_>) -> bool) -> f64 {
        // Multiply by 999 instead of 1,000, because the report's p99 may have been rounded up.
        let p99_ns = (self.system.latency_us.p99 * 999.0) as u64;
        let count_slow = |interval: &Placed<'_>| interval.latencies.count_between(p99_ns, u64::MAX);

        let all: u64 = self.intervals.iter().map(count_slow).sum();
        let selected: u64 = self.intervals.iter().filter(|interval| is_selected(interval)).map(count_slow).sum();
        selected as f64 / all.max(1) as f64
    }

    /// Finds the causes of the tail by matching the longest wait of each interval with the machine's events. That wait
    /// stands for all operations of the tail that ended in its interval.
    fn blame_by_waits(&self) -> Blame {
        let causes_in = |interval: &Placed<'_>| self.machine_causes(&interval.wait);

        let candidates: BTreeSet<&str> = self.intervals.iter().flat_map(causes_in).collect();
        let mut causes = Vec::new();
        for cause in candidates {
            let share_delayed = self.share_of_tail(|interval| causes_in(interval).contains(&cause));
            if share_delayed >= CAUSE_TAIL_SHARE_MIN {
                causes.push(cause);
            }
        }

        // Several causes can delay the same operations, so each ranks by the share in which it was the largest. The key
        // is negative to put the highest share first, and an integer because floats have no total order.
        causes.sort_by_cached_key(|cause| {
            let share_as_largest = self.share_of_tail(|interval| causes_in(interval).first() == Some(cause));
            (share_as_largest * -1e6) as i64
        });

        let share = self.share_of_tail(|interval| !causes_in(interval).is_empty());
        let clause = format!("{:.0}% of the slowest operations waited while {}", share * 100.0, causes.join(", or "));
        Blame { causes, share: Some(share), clause }
    }

    /// Finds possible causes of the tail from the total duration of each disturbance, for runs with coarse intervals.
    fn blame_by_time(&self) -> Blame {
        let ordered_percent = self.steal_ordered_percent.map_or(0.0, f64::from);
        let disk_percent = self.system.machine.as_ref().and_then(|machine| machine.disk_stalled_percent).unwrap_or(0.0);
        let disturbances = BTreeMap::from([
            (ORDERED, Disturbance { time_percent: ordered_percent, strength: 1.0 }),
            (STEAL, self.disturbance_of_cores(EventKind::Steal)),
            (PROGRAMS, self.disturbance_of_cores(EventKind::OtherPrograms)),
            (DISK, Disturbance { time_percent: disk_percent, strength: 1.0 }),
        ]);

        // The time alone decides whether a cause is named. Its strength counts for the order.
        let mut sizes = Vec::new();
        for (cause, disturbance) in &disturbances {
            if disturbance.time_percent >= DISTURBED_PERCENT_MIN {
                sizes.push((*cause, disturbance.time_percent * disturbance.strength));
            }
        }
        let causes = largest_causes(sizes, 0.0);

        let with_extent = |cause: &&str| format!("{cause} in {:.1}% of the time", disturbances[cause].time_percent);
        let clauses: Vec<String> = causes.iter().map(with_extent).collect();
        Blame { causes, share: None, clause: clauses.join(", and ") }
    }

    /// The total extent of steal, or of other programs.
    fn disturbance_of_cores(&self, kind: EventKind) -> Disturbance {
        Disturbance { time_percent: 100.0 * self.share_of_time(kind), strength: self.share_of_cores(kind) }
    }

    /// The fraction of the run that the events of this kind lasted in total.
    fn share_of_time(&self, kind: EventKind) -> f64 {
        let Some((_, total_s)) = self.sums.get(&kind) else { return 0.0 };
        let Some(last) = self.intervals.last() else { return 0.0 };

        (total_s / last.span.end).min(1.0)
    }

    /// The mean fraction of the CPU time that the events of this kind took while they lasted.
    fn share_of_cores(&self, kind: EventKind) -> f64 {
        let mut percent_seconds = 0.0_f64;
        let mut length_s = 0.0_f64;
        for event in self.events(kind) {
            percent_seconds += event.length_s * event.percent.unwrap_or(0.0);
            length_s += event.length_s;
        }

        // Without events, the length is 0 and cannot be the divisor.
        percent_seconds / 100.0 / length_s.max(SAMPLE_S)
    }

    /// Says how far the machine explains a long tail, and where the slowest puts waited. `None` if neither is known.
    fn tail_sentence(&self, is_from_stalls: bool, blame: &Blame) -> Option<String> {
        let p99 = time(self.system.latency_us.p99);
        let extent = &blame.clause;

        let of_machine = if blame.causes.is_empty() {
            self.machine_ruled_out().map(|ruled_out| format!("{ruled_out} the p99 of {p99}"))
        } else {
            match blame.share {
                // This explanation is enough, so no step of the puts follows it.
                Some(share) if share >= 0.5 => {
                    return Some(format!("this machine can explain the p99 of {p99}: {extent}"));
                }
                Some(_) => Some(format!("this machine explains only a part of the p99 of {p99}: {extent}")),
                None => Some(format!("this machine may have a part in the p99 of {p99}: {extent}")),
            }
        };

        // In a stall, the step in which the puts happened to wait is not the cause.
        let of_step = if is_from_stalls { None } else { self.slowest_step_clause() };

        match (of_machine, of_step) {
            (Some(of_machine), Some(of_step)) => Some(format!("{of_machine}; {of_step}")),
            (Some(only), None) | (None, Some(only)) => Some(only),
            (None, None) => None,
        }
    }

    /// Names the step of a write, such as a node's flush, in which the slowest puts spent the most time.
    fn slowest_step_clause(&self) -> Option<String> {
        let steps = self.system.steps.as_ref()?;

        // A few puts among many gets do not set the p99.
        let are_puts_frequent = steps.writes as u64 >= self.system.latency_us.samples / 4;
        if !are_puts_frequent {
            return None;
        }

        let step = slowest_waited_for(steps)?;
        Some(format!("the slowest 1% of the puts waited longest for this: {step}"))
    }

    /// A sentence about the background task that coincides best with the tail, if any task explains it.
    fn background_sentence(&self) -> Option<String> {
        // A coarse interval does not tell which of its operations ended during the task.
        if self.is_coarse() {
            return None;
        }

        let tasks: BTreeSet<&str> = self.events(EventKind::Background).map(|event| &*event.text).collect();
        let fitting = tasks.into_iter().map(|task| self.task_overlap(task)).filter(TaskOverlap::explains_tail);
        let best = fitting.max_by(|one, other| one.excess().total_cmp(&other.excess()))?;

        let tail = best.tail_share * 100.0;
        let time = best.time_share * 100.0;
        let task = best.task;
        Some(format!(
            "{tail:.0}% of the slowest operations fell in the {time:.0}% of the run with this background work: {task}"
        ))
    }

    /// Compares the times of the tail with those at which any node worked on this task.
    fn task_overlap(&self, task: &str) -> TaskOverlap {
        let events: Vec<&RunEvent> = self.events(EventKind::Background).filter(|event| event.text == task).collect();
        let is_during = |interval: &Placed<'_>| {
            events.iter().any(|event| overlap_s(event, interval.span.start, interval.span.end) > 0.0)
        };

        let intervals_during = self.intervals.iter().filter(|interval| is_during(interval)).count();
        TaskOverlap {
            task: format!("{task} on {}", node_names(&events)),
            tail_share: self.share_of_tail(is_during),
            time_share: intervals_during as f64 / self.intervals.len() as f64,
        }
    }
}

// Comparing times and sizes

/// For how many seconds an event lasted between these two times.
fn overlap_s(event: &RunEvent, from_s: f64, to_s: f64) -> f64 {
    let start_s = event.at_s.max(from_s);
    let end_s = (event.at_s + event.length_s).min(to_s);
    (end_s - start_s).max(0.0)
}

/// Whether an interval has at least one moment between these two times, both included.
fn touches(interval: &Placed<'_>, from_s: f64, to_s: f64) -> bool {
    interval.span.end >= from_s && interval.span.start <= to_s
}

/// Whether a node's event begins at this time, as far as its own time is known.
fn begins_near(event: &RunEvent, at_s: f64) -> bool {
    (event.at_s - at_s).abs() <= NODE_SLACK_S
}

/// Whether a node's silence has the right time and length to have caused a stall.
fn is_cause_of(stall: &Stall, silence: &RunEvent) -> bool {
    let begins_with_it = begins_near(silence, stall.span.start) || begins_near(silence, stall.longest.start);
    let is_long_enough = silence.length_s >= length(&stall.longest) / 2.0;
    begins_with_it && is_long_enough
}

/// The causes whose size is positive and at least `least`, the largest first.
fn largest_causes(sizes: impl IntoIterator<Item = (&'static str, f64)>, least: f64) -> Vec<&'static str> {
    let mut sizes: Vec<_> = sizes.into_iter().filter(|(_, size)| *size > 0.0 && *size >= least).collect();
    sizes.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    sizes.into_iter().map(|(cause, _)| cause).collect()
}

// Wording

/// Counts the stalls that have no sentence of their own.
fn shorter_stalls_sentence(number: u64) -> String {
    if number == 1 {
        "there was one more stall, a shorter one".to_owned()
    } else {
        format!("there were {number} shorter stalls")
    }
}

/// Says when a stall was. Answers have *stalled* if none came for a while, and were only *late* otherwise.
fn answers_clause(stall: &Stall) -> String {
    let Range { start, end } = stall.span;
    let verb = if stall.has_gap { "stalled" } else { "were late" };
    format!("answers {verb} from {start:.1} s to {end:.1} s")
}

/// Says how long operations waited in a period, and how many failed.
fn cost_clause(period: &Stall) -> String {
    let waited = format!("operations waited up to {}", time(period.latency_max_s * 1e6));
    if period.errors == 0 { waited } else { format!("{waited} and {} failed", count(period.errors as f64)) }
}

/// Names the nodes of these events, such as `node 1` or `nodes 1, 2 and 3`.
fn node_names(events: &[&RunEvent]) -> String {
    let nodes: BTreeSet<u64> = events.iter().filter_map(|event| event.node).collect();
    let numbers: Vec<String> = nodes.iter().map(u64::to_string).collect();

    match numbers.as_slice() {
        [] => "a node".to_owned(),
        [only] => format!("node {only}"),
        [others @ .., last] => format!("nodes {} and {last}", others.join(", ")),
    }
}

#[cfg(test)]
mod tests;
