//! Says what happened in a run: when answers stalled and why, and what explains a long tail.
//!
//! # The problem
//!
//! A p99 of 1.4 s does not tell whether a leader died or a disk is slow. The story turns the measurements into a few
//! sentences, and must not guess: a wrong explanation is worse than none.
//!
//! # Words
//!
//! - A *wait* is the time from an operation's intended start to its end.
//! - The *tail* is the slowest 1% of the operations.
//! - A *stall* is a period in which some operation waited unusually long, or all failed.
//! - A node is *silent* while it does not answer the requests that watch it.
//! - The run is cut into *intervals*. Each has the latencies of the operations that ended in it, and the times of its
//!   longest wait. Intervals last 0.1 s at first, and grow in a long run because their number is bounded.
//!
//! # An example
//!
//! ```text
//!   second     1                            7.1       8.5  9      10
//!   answers  ................................|  stall  |............
//!   node 1, the leader                       |------ silent -------
//!   node 2                                             * elected
//! ```
//!
//! The story is "node 1 went silent at 7.1 s, and node 2 took over at 8.5 s: operations waited up to 1.40 s".
//!
//! # Invariants
//!
//! - Each stall and the tail get the cause that `causes.rs` can prove, or else are said to have no known cause.
//! - A silence explains a stall only if it begins with it, lasts for half of its longest wait, and can stop a group.
//!   That of a leader can, and that of a follower only if the others are no majority.
//! - A silence and an election are a failover only if the election replaced the silent node.

use std::collections::BTreeSet;
use std::ops::Range;

use ringraft_load::figures::{count, rounded, time};
use ringraft_load::ledger::Suspect;
use ringraft_load::nodes::{EventKind, NODE_SLACK_S, RunEvent, RunEvents};
use ringraft_load::stalls::{STALL_S, Stall, Stalls, length};
use ringraft_load::timeline::Placed;

use super::causes::{Cause, Witness};
use super::goal::{GOAL_P99_US, KEEPS_UP};
use super::report::SystemReport;

/// A wait is a stall if it lasts at least [`STALL_S`], and at least this many times the median latency of a calm
/// interval.
const STALL_RATIO: f64 = 10.0;
/// The number of stalls that get a sentence of their own. Shorter ones are only counted.
const STALLS_DESCRIBED_MAX: usize = 3;
/// Intervals longer than this many seconds are *coarse*: their slowest operation says nothing about the others.
const COARSE_S: f64 = 5.0;
/// In a closed loop all operations queue, so the p99 counts as a tail only above this multiple of the median.
const TAIL_RATIO: f64 = 3.0;

/// Other programs are mentioned if they kept the machine busy for this part of the run.
const BUSY_PART_MIN: f64 = 0.5;

/// The measurements of one system from which its story is written.
pub(super) struct Evidence<'a> {
    pub(super) system: &'a SystemReport,
    pub(super) intervals: &'a [Placed<'a>],
    /// The stalls that the collector recorded from individual operations during the run.
    pub(super) noted: &'a Stalls,
    pub(super) events: &'a RunEvents,
    pub(super) witness: Witness<'a>,
    /// Whether the report warns that the generator could not send the load.
    pub(super) is_generator_limit: bool,
}

/// The conclusions from the evidence.
#[derive(Default)]
pub(super) struct Story {
    /// The sentences of the verdict, the most important first, without their full stops.
    pub(super) sentences: Vec<String>,
    /// The causes that they name.
    pub(super) causes: Vec<Cause>,
    /// The start and end of each stall, in seconds.
    pub(super) stalls_s: Vec<[f64; 2]>,
    pub(super) keeps_up_outside_stalls: bool,
    /// The cause of the tail in words, if it lies in the machine.
    pub(super) disturbances: Vec<String>,
}

impl Evidence<'_> {
    /// Writes the story: the longest stalls, the number of the others, quick failovers, and then the tail.
    pub(super) fn story(&self) -> Story {
        let Stalls { listed: mut stalls, unlisted, .. } = self.stalls();
        let mut story = Story {
            stalls_s: stalls.iter().map(|stall| [stall.span.start, stall.span.end].map(rounded)).collect(),
            keeps_up_outside_stalls: self.keeps_up_outside(&stalls),
            ..Story::default()
        };

        // The report lists the stalls by time, but the sentences begin with the longest.
        stalls.sort_by(|one, other| length(&other.longest).total_cmp(&length(&one.longest)));
        for stall in stalls.iter().take(STALLS_DESCRIBED_MAX) {
            let cause = self.witness.of_wait(&stall.longest, self.stall_min_s());
            self.tell_of_stall(stall, cause, &mut story);
        }

        let undescribed = stalls.len().saturating_sub(STALLS_DESCRIBED_MAX) as u64;
        let shorter = unlisted.saturating_add(undescribed);
        if shorter > 0 {
            story.sentences.push(shorter_stalls_sentence(shorter));
        }

        for mut failover in self.quick_failovers(&stalls) {
            self.tell_of_stall(&failover, None, &mut story);

            // A failover explains a tail as a stall does. Its operations end a little after the election.
            failover.span.end += NODE_SLACK_S;
            stalls.push(failover);
        }

        if self.has_tail() {
            self.tell_of_tail(self.is_tail_from(&stalls), &mut story);
        }
        story.sentences.extend(self.busy_machine_sentence());
        story
    }

    /// Says that other programs kept the machine busy during a slow run. What lasts for a whole run cannot be proved to be
    /// the cause (`causes.rs`), but the reader must know it.
    fn busy_machine_sentence(&self) -> Option<String> {
        let is_slow = self.system.latency_us.p99 > GOAL_P99_US || self.system.is_behind();
        let busy = || self.events(EventKind::OtherPrograms);

        let busy_s: f64 = busy().map(|event| event.length_s).sum();
        let percent = busy().map(|event| event.percent.unwrap_or(0.0) * event.length_s).sum::<f64>() / busy_s;
        let is_for_long = busy_s >= BUSY_PART_MIN * self.system.duration_s;

        (is_slow && is_for_long && busy_s > 0.0).then(|| {
            let run_s = self.system.duration_s;
            format!(
                "other programs took {percent:.0}% of the processor time for {:.1} s of the {run_s:.1} s",
                busy_s.min(run_s)
            )
        })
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
        // A server that refuses at once does not stall.
        let intervals = if self.system.refused.is_some() { &[] } else { self.intervals };
        let series_without_success = intervals.split(|interval| interval.slice.achieved > 0);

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

    /// Whether the system answered at the offered rate beside these stalls. An overload looks like a stall too once its
    /// queue is long, so the other intervals must be at least half of those with answers.
    fn keeps_up_outside(&self, stalls: &[Stall]) -> bool {
        let whole = || self.intervals.iter().filter(|interval| interval.is_whole);
        let is_stalled =
            |interval: &Placed<'_>| stalls.iter().any(|stall| touches(interval, stall.span.start, stall.span.end));
        let outside: Vec<&Placed<'_>> = whole().filter(|interval| !is_stalled(interval)).collect();

        let with_answers = whole().filter(|interval| interval.slice.achieved > 0).count();
        if stalls.is_empty() || outside.is_empty() || 2 * outside.len() < with_answers {
            return false;
        }

        let answers: f64 = outside.iter().map(|interval| interval.slice.achieved as f64).sum();
        let length_s: f64 = outside.iter().map(|interval| length(&interval.span)).sum();
        answers / length_s >= KEEPS_UP * self.system.offered_ops_s
    }

    /// Says what happened in a stall or a quick failover, what it cost, and why. For example: "answers stalled from
    /// 3.0 s to 3.5 s: operations waited up to 500.00 ms, while the disk of node 1 was slow".
    fn tell_of_stall(&self, stall: &Stall, measured: Option<Cause>, story: &mut Story) {
        // A node also seems silent if it gets no core, or if its link is full. So a measured cause goes first.
        let silences = if measured.is_none() { self.silences_behind(stall) } else { Vec::new() };

        // An election without a silence is told too, but it may be the stall's effect, or a mere coincidence.
        let mut clauses = self.node_clauses(stall, &silences);
        if silences.is_empty() {
            clauses.insert(0, answers_clause(stall));
        }

        let what_happened = clauses.join(", and ");
        let why = match &measured {
            Some(cause) => format!(", while {}", cause_clause(cause)),
            None if silences.is_empty() => String::from(", and the cause is not known"),
            None => String::new(),
        };
        story.sentences.push(format!("{what_happened}: {}{why}", cost_clause(stall)));

        let silent = (!silences.is_empty()).then(|| Cause::new(Suspect::SilentNode, nodes_of(&silences)));
        let wait_s = Some([stall.longest.start, stall.longest.end].map(rounded));
        story.causes.extend(measured.or(silent).map(|cause| Cause { wait_s, ..cause }));
    }

    // What did the nodes do?

    /// The silences that explain a stall.
    fn silences_behind(&self, stall: &Stall) -> Vec<&RunEvent> {
        let silences = || self.events(EventKind::SilentNode);

        // A follower matters only if half of the nodes are missing, of which some may have been silent for long.
        let middle_s = stall.longest.start.midpoint(stall.longest.end);
        let missing = silences().filter(|silence| (silence.at_s..silence.at_s + silence.length_s).contains(&middle_s));
        let missing: BTreeSet<u64> = missing.filter_map(|silence| silence.node).collect();
        let lacks_majority = missing.len() >= self.system.nodes.div_ceil(2).max(2);

        let can_stop_group = |silence: &RunEvent| !silence.led_before.is_empty() || lacks_majority;
        silences().filter(|silence| is_timed_like(stall, silence) && can_stop_group(silence)).collect()
    }

    /// The clauses that describe these silences and the elections that belong to a stall, in the order of the events.
    fn node_clauses(&self, stall: &Stall, silences: &[&RunEvent]) -> Vec<String> {
        let mut clauses = Vec::new();

        // A silence counts from the last sign of life, which may be earlier than the last answer to the load.
        let began_s = silences.first().map_or(0.0, |first| first.at_s).max(stall.span.start);
        if let Some(first) = silences.first() {
            let nodes = node_names(&nodes_of(silences));
            // Times count from the start of the window, so an earlier silence stands at 0.
            if first.at_s == 0.0 {
                clauses.push(format!("{nodes} went silent in the warm-up"));
            } else {
                clauses.push(format!("{nodes} went silent at {began_s:.1} s"));
            }
        }

        // An election before the silence is no takeover, and neither is one that replaced another node.
        let during = began_s..stall.span.end + NODE_SLACK_S;
        let belongs = |election: &&RunEvent| {
            let follows_silence = silences.is_empty() || silences.iter().any(|silence| replaces(election, silence));
            during.contains(&election.at_s) && follows_silence
        };
        let elections: Vec<&RunEvent> = self.events(EventKind::Election).filter(belongs).collect();
        let Some(last_election) = elections.last() else { return clauses };
        clauses.push(format!("{} took over at {:.1} s", node_names(&nodes_of(&elections)), last_election.at_s));

        // Answers may resume well after the election: a client leaves a paused leader only after its own timeout.
        let outlasts_election = stall.longest.end > last_election.at_s + NODE_SLACK_S;
        if outlasts_election && !silences.is_empty() && self.is_answered_after(stall) {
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
        let is_takeover = |election: &&RunEvent| soon.contains(&election.at_s) && replaces(election, silence);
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

    /// Says what explains a long tail. For example: "the p99 of 38.20 ms comes from times in which the disk of node 1
    /// was slow".
    fn tell_of_tail(&self, is_from_stalls: bool, story: &mut Story) {
        let p99 = time(self.system.latency_us.p99);
        let causes = self.witness.of_tail(self.system.latency_us.p99 / 1e6);

        let is_of_machine = |cause: &&Cause| matches!(cause.cause, Suspect::Steal | Suspect::Cores | Suspect::BareDisk);
        story.disturbances = causes.iter().filter(is_of_machine).map(cause_clause).collect();

        // Stalls have sentences of their own, which name no background task. A queue has its own line in the report.
        let has_task = causes.iter().any(|cause| cause.task.is_some());
        let is_behind = self.system.achieved_ops_s < KEEPS_UP * self.system.offered_ops_s;
        let is_queueing = self.is_generator_limit || (is_behind && !story.keeps_up_outside_stalls);
        if causes.is_empty() {
            if !is_from_stalls && !is_queueing {
                story.sentences.push(format!("the cause of the p99 of {p99} is not known"));
            }
        } else if has_task || !is_from_stalls {
            let clauses: Vec<String> = causes.iter().map(cause_clause).collect();
            story.sentences.push(format!("the p99 of {p99} comes from times in which {}", clauses.join(", and ")));
        }
        story.causes.extend(causes);
    }
}

// Comparing times and sizes

/// Whether an interval has at least one moment between these two times, both included.
fn touches(interval: &Placed<'_>, from_s: f64, to_s: f64) -> bool {
    interval.span.end >= from_s && interval.span.start <= to_s
}

/// Whether a node's event begins at this time, as far as its own time is known.
fn begins_near(event: &RunEvent, at_s: f64) -> bool {
    (event.at_s - at_s).abs() <= NODE_SLACK_S
}

/// Whether a node's silence has the right time and length to have caused a stall.
fn is_timed_like(stall: &Stall, silence: &RunEvent) -> bool {
    let begins_with_it = begins_near(silence, stall.span.start) || begins_near(silence, stall.longest.start);
    let is_long_enough = silence.length_s >= length(&stall.longest) / 2.0;
    begins_with_it && is_long_enough
}

/// Whether an election took a group from the node of this silence.
fn replaces(election: &RunEvent, silence: &RunEvent) -> bool {
    silence.node.is_some_and(|node| election.led_before.contains(&node))
}

fn nodes_of(events: &[&RunEvent]) -> BTreeSet<u64> {
    events.iter().filter_map(|event| event.node).collect()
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

/// Says what a cause did, so that it can follow "while".
fn cause_clause(cause: &Cause) -> String {
    let nodes = node_names(&cause.nodes);
    let are_several = cause.nodes.len() > 1;
    let was = if are_several { "were" } else { "was" };

    match cause.cause {
        Suspect::Steal => String::from("the host took processor time away (steal)"),
        Suspect::Cores => String::from("the servers or the generator waited for a core"),
        Suspect::Generator => String::from("the load generator was held up"),
        Suspect::Disk if are_several => format!("the disks of {nodes} were slow"),
        Suspect::Disk => format!("the disk of {nodes} was slow"),
        Suspect::BareDisk => String::from("the bare disk stood still"),
        Suspect::Link => format!("messages between {nodes} and the followers were slow"),
        Suspect::SilentNode => format!("{nodes} {was} silent"),
        Suspect::Background => format!("{nodes} {was} {}", cause.task.as_deref().unwrap_or("busy")),
    }
}

/// For example `node 1` or `nodes 1, 2 and 3`.
fn node_names(nodes: &BTreeSet<u64>) -> String {
    let numbers: Vec<String> = nodes.iter().map(u64::to_string).collect();

    match numbers.as_slice() {
        [] => "a node".to_owned(),
        [only] => format!("node {only}"),
        [others @ .., last] => format!("nodes {} and {last}", others.join(", ")),
    }
}

#[cfg(test)]
mod tests;
