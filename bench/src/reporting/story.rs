//! Says what happened in a run: when answers stalled and why, and what explains a long tail.
//!
//! Invariant: a cause is named only if it falls in the time in which operations waited, and is large enough.
//!
//! | cause | same time | large enough |
//! |---|---|---|
//! | a silent node | its silence begins with the stall | it lasts half of the longest wait |
//! | an election | it ends within the stall | always |
//! | steal, other programs, a slow flush | it overlaps the wait | it took a third of the wait; of steal, the mean of the run is deducted |
//! | background work | most of the slowest operations waited during it | they are twice as frequent then as otherwise |
//!
//! The *tail* is the slowest 1% of the operations. A *wait* is the time from an operation's intended start to its end.
//! A *stall* is a period in which some operation waited unusually long, or all failed. A node is *silent* while it does
//! not answer the requests that watch it. *Steal* is CPU time that the hypervisor gave to other guests.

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
    /// A sentence on whether the machine explains the tail; `None` if the tail is short or nothing is known about it.
    pub(super) of_tail: Option<String>,
    /// The causes in the machine that delayed the tail, the largest first.
    pub(super) disturbances: Vec<&'static str>,
}

/// What the machine did to the slowest 1% of the operations.
struct Blame {
    causes: Vec<&'static str>,
    /// The fraction of the tail that these causes delayed, if it is known.
    share: Option<f64>,
    /// A clause that names the causes and their extent.
    waited: String,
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
        let (tail, time) = (self.tail_share, self.time_share);
        let is_twice_as_frequent = tail * (1.0 - time) >= 2.0 * (1.0 - tail) * time;
        tail >= 0.5 && time <= 0.9 && is_twice_as_frequent
    }

    /// How much more of the tail ended during the task than its duration would account for.
    fn excess(&self) -> f64 {
        self.tail_share - self.time_share
    }
}

/// The causes whose size is positive and at least `least`, the largest first.
fn largest_causes(sizes: impl IntoIterator<Item = (&'static str, f64)>, least: f64) -> Vec<&'static str> {
    let mut sizes: Vec<_> = sizes.into_iter().filter(|(_, size)| *size > 0.0 && *size >= least).collect();
    sizes.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    sizes.into_iter().map(|(cause, _)| cause).collect()
}

fn overlap_s(event: &RunEvent, from_s: f64, to_s: f64) -> f64 {
    ((event.at_s + event.length_s).min(to_s) - event.at_s.max(from_s)).max(0.0)
}

/// Names the nodes of these events, such as `node 1` or `nodes 1, 2 and 3`.
fn node_names(events: &[&RunEvent]) -> String {
    let nodes: BTreeSet<u64> = events.iter().filter_map(|event| event.node).collect();
    match nodes.iter().map(u64::to_string).collect::<Vec<_>>().as_slice() {
        [] => "a node".to_owned(),
        [only] => format!("node {only}"),
        [others @ .., last] => format!("nodes {} and {last}", others.join(", ")),
    }
}

/// Says how long operations waited in a period, and how many failed.
fn cost_clause(period: &Stall) -> String {
    let waited = format!("operations waited up to {}", time(period.latency_max_s * 1e6));
    if period.errors == 0 { waited } else { format!("{waited} and {} failed", count(period.errors as f64)) }
}

impl Evidence<'_> {
    pub(super) fn story(&self) -> Story {
        let Stalls { listed: mut stalls, unlisted, .. } = self.stalls();
        let stalls_s = stalls.iter().map(|stall| [stall.span.start, stall.span.end].map(rounded)).collect();
        stalls.sort_by(|one, other| length(&other.longest).total_cmp(&length(&one.longest)));
        let mut sentences: Vec<String> =
            stalls.iter().take(STALLS_DESCRIBED_MAX).map(|stall| self.stall_sentence(stall)).collect();
        match unlisted.saturating_add(stalls.len().saturating_sub(STALLS_DESCRIBED_MAX) as u64) {
            0 => {}
            1 => sentences.push("there was one more stall, a shorter one".to_owned()),
            more => sentences.push(format!("there were {more} shorter stalls")),
        }
        for mut failover in self.quick_failovers(&stalls) {
            sentences.push(format!("{}: {}", self.node_clauses(&failover).join(", and "), cost_clause(&failover)));
            // A failover explains a tail as a stall does. Its operations end a little after the election.
            failover.span.end += NODE_SLACK_S;
            stalls.push(failover);
        }
        let is_stalled = |interval: &Placed<'_>| {
            stalls.iter().any(|stall| stall.span.contains(&interval.wait.start.midpoint(interval.wait.end)))
        };
        let is_from_stalls = if self.is_coarse() {
            self.system.latency_us.p99 / 1e6 >= self.stall_min_s()
        } else {
            self.share_of_tail(is_stalled) >= 0.5
        };
        let blame = if self.is_coarse() && !is_from_stalls { self.blame_by_time() } else { self.blame_by_waits() };
        let of_tail = self.tail_sentence(is_from_stalls, &blame);
        sentences.extend(of_tail.clone().filter(|_| !is_from_stalls));
        sentences
            .extend(self.background_sentence().filter(|_| self.has_tail() && !is_from_stalls && !self.is_coarse()));
        Story { sentences, stalls_s, of_tail, disturbances: if self.has_tail() { blame.causes } else { Vec::new() } }
    }

    fn interval_s(&self) -> f64 {
        self.intervals.first().map_or(0.0, |first| length(&first.span))
    }

    fn is_coarse(&self) -> bool {
        self.interval_s() > COARSE_S
    }

    /// The shortest wait that counts as a stall. The calm latency is the lower quartile of the intervals' medians.
    fn stall_min_s(&self) -> f64 {
        let answered = self.intervals.iter().filter(|interval| interval.slice.achieved > 0);
        let mut medians: Vec<u64> = answered.map(|interval| interval.latencies.value_at_quantile(0.5)).collect();
        medians.sort_unstable();
        let calm_s = medians.get(medians.len() / 4).map_or(0.0, |ns| *ns as f64 / 1e9);
        STALL_S.max(STALL_RATIO * calm_s)
    }

    /// The stalls, in chronological order. They are normally derived from the longest wait of each interval. A long
    /// interval can hide several stalls, so the collector's list is used once the intervals have grown. That list has a
    /// fixed threshold, so it is not used if normal latency is close to that threshold.
    fn stalls(&self) -> Stalls {
        let least_s = self.stall_min_s();
        if self.interval_s() > STALL_S && least_s <= STALL_S && !self.noted.listed.is_empty() {
            return self.noted.clone();
        }
        let waits = self.intervals.iter().map(|interval| interval.wait.clone()).chain(self.failures());
        let mut stalls = Stalls::default();
        stalls.listed = waits.filter(|wait| length(wait) >= least_s).map(Stall::of).collect();
        stalls.tidy();
        for Stall { span, latency_max_s, errors, has_gap, .. } in &mut stalls.listed {
            for it in self.intervals.iter().filter(|it| it.span.end >= span.start && it.span.start <= span.end) {
                *latency_max_s = latency_max_s.max(length(&it.wait));
                *errors = errors.saturating_add(it.slice.errors);
                *has_gap |= it.is_whole && it.slice.achieved == 0 && span.contains(&it.span.start);
            }
        }
        stalls
    }

    /// The periods in which all operations failed. These can be stalls even if a short timeout kept each wait short.
    fn failures(&self) -> impl Iterator<Item = Range<f64>> {
        self.intervals.split(|interval| interval.slice.achieved > 0).filter_map(|unanswered| {
            let mut failing = unanswered.iter().filter(|interval| interval.slice.errors > 0);
            let (first, last) = (failing.next()?, failing.next_back()?);
            Some((first.span.start - length(&first.wait)).max(0.0)..last.span.end)
        })
    }

    fn stall_sentence(&self, stall: &Stall) -> String {
        let Range { start, end } = stall.span;
        let mut clauses = self.node_clauses(stall);
        let is_from_nodes = !clauses.is_empty();
        let causes = self.machine_causes(&stall.longest).join(" and ");
        if !is_from_nodes {
            let verb = if stall.has_gap { "stalled" } else { "were late" };
            clauses.push(format!("answers {verb} from {start:.1} s to {end:.1} s"));
        }
        let cause = match (causes.is_empty(), self.machine_ruled_out()) {
            (false, _) => format!(", while {causes}"),
            (true, Some(not)) if !is_from_nodes => format!(", and {not} it"),
            (true, _) => String::new(),
        };
        format!("{}: {}{cause}", clauses.join(", and "), cost_clause(stall))
    }

    /// The first few failovers that were too quick to cause a stall, as when a leader's process is killed.
    fn quick_failovers(&self, stalls: &[Stall]) -> Vec<Stall> {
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
        // The times of both events are uncertain.
        let soon = silence.at_s..silence.at_s + silence.length_s.min(2.0 * NODE_SLACK_S);
        let is_takeover = |election: &&RunEvent| soon.contains(&election.at_s) && election.node != silence.node;
        let elected_s = self.events(EventKind::Election).find(is_takeover)?.at_s;
        let begins_with_silence = |stall: &Stall| (stall.span.start - silence.at_s).abs() <= NODE_SLACK_S;
        if stalls.iter().any(|stall| begins_with_silence(stall) || stall.span.contains(&elected_s)) {
            return None;
        }
        let mut failover = Stall::of(silence.at_s..elected_s);
        // A longer wait belongs to a stall that merely shares the interval.
        let stall_min_s = self.stall_min_s();
        for interval in self.intervals.iter().filter(|interval| length(&interval.wait) < stall_min_s) {
            if interval.span.end >= silence.at_s && interval.span.start <= elected_s + NODE_SLACK_S {
                failover.latency_max_s = failover.latency_max_s.max(length(&interval.wait));
                failover.errors = failover.errors.saturating_add(interval.slice.errors);
            }
        }
        (failover.latency_max_s > 0.0).then_some(failover)
    }

    fn events(&self, kind: EventKind) -> impl Iterator<Item = &RunEvent> {
        self.events.listed.iter().filter(move |event| event.kind == kind)
    }

    /// Whether the stall's longest wait ended before the run did, and operations succeeded again.
    fn is_answered_after(&self, stall: &Stall) -> bool {
        stall.longest.end < self.intervals.last().map_or(0.0, |last| last.span.end)
            && self
                .intervals
                .iter()
                .any(|interval| interval.span.end >= stall.longest.end && interval.slice.achieved > 0)
    }

    /// The clauses that describe the silent nodes and the elections that belong to a stall.
    fn node_clauses(&self, stall: &Stall) -> Vec<String> {
        let is_cause = |event: &&RunEvent| {
            let begins = |at_s: f64| (event.at_s - at_s).abs() <= NODE_SLACK_S;
            (begins(stall.span.start) || begins(stall.longest.start)) && event.length_s >= length(&stall.longest) / 2.0
        };
        let silent: Vec<&RunEvent> = self.events(EventKind::SilentNode).filter(is_cause).collect();
        let first_s = silent.first().map_or(0.0, |first| first.at_s).max(stall.span.start);
        let during = first_s..stall.span.end + NODE_SLACK_S;
        let elected: Vec<&RunEvent> = self.events(EventKind::Election).filter(|it| during.contains(&it.at_s)).collect();
        // A silence counts from the last sign of life, which may be earlier than the last answer to the load.
        let went = silent.first().map(|first| match first.at_s.max(stall.span.start) {
            _ if first.at_s == 0.0 => format!("{} went silent in the warm-up", node_names(&silent)),
            at_s => format!("{} went silent at {at_s:.1} s", node_names(&silent)),
        });
        let took = elected.last().map(|last| format!("{} took over at {:.1} s", node_names(&elected), last.at_s));
        // Answers may resume well after the election: a client leaves a paused leader only after its own timeout.
        let is_late = |last: &&&RunEvent| stall.longest.end > last.at_s + NODE_SLACK_S && self.is_answered_after(stall);
        let back = elected.last().filter(is_late).map(|_| format!("answers were back at {:.1} s", stall.longest.end));
        went.into_iter().chain(took).chain(back).collect()
    }

    /// The causes in the machine that each account for at least a third of a wait, the largest first.
    fn machine_causes(&self, wait: &Range<f64>) -> Vec<&'static str> {
        let (from_s, to_s) = (wait.start - SAMPLE_S, wait.end + SAMPLE_S);
        let stolen = |event: &RunEvent| overlap_s(event, from_s, to_s) * event.percent.unwrap_or(0.0) / 100.0;
        // Deduct the run's mean steal: it slows every operation, so it cannot explain an unusually long wait.
        let usual_s = length(wait) * self.system.steal_percent.unwrap_or(0.0) / 100.0;
        let stolen_s = self.events(EventKind::Steal).map(stolen).sum::<f64>() - usual_s;
        // `--steal` takes the cores in short pieces, so it can explain only short waits.
        let ordered_s = 2.0 * SAMPLE_S * f64::from(self.steal_ordered_percent.unwrap_or(0)) / 100.0;
        let flushing_s = self.events(EventKind::DiskStall).map(|event| overlap_s(event, wait.start, wait.end)).sum();
        let crowded_s = self.events(EventKind::OtherPrograms).map(stolen).sum::<f64>();
        largest_causes(
            [(ORDERED, ordered_s), (STEAL, stolen_s), (PROGRAMS, crowded_s), (DISK, flushing_s)],
            length(wait) / 3.0,
        )
    }

    /// The mean fraction of the CPU time that the events of this kind took while they lasted.
    fn share_of_cores(&self, kind: EventKind) -> f64 {
        let (mut percent_seconds, mut length_s) = (0.0_f64, 0.0_f64);
        for event in self.events(kind) {
            percent_seconds += event.length_s * event.percent.unwrap_or(0.0);
            length_s += event.length_s;
        }
        percent_seconds / 100.0 / length_s.max(SAMPLE_S)
    }

    /// The start of a clause that rules out the machine as the cause; `None` if the measurements are insufficient for
    /// that.
    fn machine_ruled_out(&self) -> Option<&'static str> {
        // Reports written by earlier releases lack the lengths of events.
        if self.events(EventKind::Steal).chain(self.events(EventKind::DiskStall)).any(|event| event.length_s == 0.0) {
            return None;
        }
        let machine = self.system.machine.as_ref().filter(|machine| machine.steal_felt_percent.is_some())?;
        Some(match machine.disk_stalled_percent {
            Some(_) => "neither steal nor the bare disk explains",
            None => "steal does not explain",
        })
    }

    /// The fraction of the tail that ended in the selected intervals.
    fn share_of_tail(&self, is_selected: impl Fn(&Placed<'_>) -> bool) -> f64 {
        // Multiply by 999 instead of 1,000, because the report's p99 may have been rounded up.
        let p99_ns = (self.system.latency_us.p99 * 999.0) as u64;
        let slow = |interval: &Placed<'_>| interval.latencies.count_between(p99_ns, u64::MAX);
        let all: u64 = self.intervals.iter().map(slow).sum();
        let selected: u64 = self.intervals.iter().filter(|interval| is_selected(interval)).map(slow).sum();
        selected as f64 / all.max(1) as f64
    }

    /// Whether the p99 is high enough to need an explanation.
    fn has_tail(&self) -> bool {
        let latency = &self.system.latency_us;
        latency.p99 > GOAL_P99_US && (self.system.mode == "open" || latency.p99 > TAIL_RATIO * latency.p50)
    }

    /// A sentence about the background task that coincides best with the tail, if any task explains it.
    fn background_sentence(&self) -> Option<String> {
        let tasks: BTreeSet<&str> = self.events(EventKind::Background).map(|event| &*event.text).collect();
        let overlaps = tasks.into_iter().map(|task| {
            let events: Vec<&RunEvent> =
                self.events(EventKind::Background).filter(|event| event.text == task).collect();
            let is_during =
                |it: &Placed<'_>| events.iter().any(|event| overlap_s(event, it.span.start, it.span.end) > 0.0);
            let intervals_during = self.intervals.iter().filter(|it| is_during(it)).count();
            TaskOverlap {
                task: format!("{task} on {}", node_names(&events)),
                tail_share: self.share_of_tail(is_during),
                time_share: intervals_during as f64 / self.intervals.len() as f64,
            }
        });
        let fitting = overlaps.filter(TaskOverlap::explains_tail);
        let best = fitting.max_by(|one, other| one.excess().total_cmp(&other.excess()))?;
        let (tail, time, task) = (best.tail_share * 100.0, best.time_share * 100.0, best.task);
        Some(format!(
            "{tail:.0}% of the slowest operations fell in the {time:.0}% of the run with this background work: {task}"
        ))
    }

    /// Finds the causes of the tail by matching the longest wait of each interval with the machine's events.
    fn blame_by_waits(&self) -> Blame {
        let all: BTreeSet<&str> = self.intervals.iter().flat_map(|it| self.machine_causes(&it.wait)).collect();
        let frequent = all.into_iter().filter(|cause| {
            self.share_of_tail(|it| self.machine_causes(&it.wait).contains(cause)) >= CAUSE_TAIL_SHARE_MIN
        });
        let mut causes: Vec<&str> = frequent.collect();
        causes.sort_by_cached_key(|cause| {
            (self.share_of_tail(|it| self.machine_causes(&it.wait).first() == Some(cause)) * -1e6) as i64
        });
        let share = self.share_of_tail(|it| !self.machine_causes(&it.wait).is_empty());
        let waited = format!("{:.0}% of the slowest operations waited while {}", share * 100.0, causes.join(", or "));
        Blame { causes, share: Some(share), waited }
    }

    /// Finds possible causes of the tail from the total duration of each disturbance, for runs with coarse intervals.
    fn blame_by_time(&self) -> Blame {
        let time_and_cores = |kind| (100.0 * self.share_of_time(kind), self.share_of_cores(kind));
        let sizes = BTreeMap::from([
            (ORDERED, (self.steal_ordered_percent.map_or(0.0, f64::from), 1.0)),
            (STEAL, time_and_cores(EventKind::Steal)),
            (PROGRAMS, time_and_cores(EventKind::OtherPrograms)),
            (DISK, (self.system.machine.as_ref().and_then(|machine| machine.disk_stalled_percent).unwrap_or(0.0), 1.0)),
        ]);
        let lasting = sizes.iter().filter(|(_, (percent, _))| *percent >= DISTURBED_PERCENT_MIN);
        let causes = largest_causes(lasting.map(|(cause, (percent, share))| (*cause, percent * share)), 0.0);
        let each: Vec<String> =
            causes.iter().map(|cause| format!("{cause} in {:.1}% of the time", sizes[cause].0)).collect();
        Blame { causes, share: None, waited: each.join(", and ") }
    }

    /// The fraction of the run that the events of this kind lasted in total.
    fn share_of_time(&self, kind: EventKind) -> f64 {
        let (Some((_, seconds)), Some(last)) = (self.sums.get(&kind), self.intervals.last()) else { return 0.0 };
        (seconds / last.span.end).min(1.0)
    }

    /// A sentence on what explains a long tail. It also names the longest step of the slowest puts, unless the tail
    /// comes from stalls (`is_from_stalls`), in which case that step is not the cause.
    fn tail_sentence(&self, is_from_stalls: bool, Blame { causes, share, waited }: &Blame) -> Option<String> {
        let latency = &self.system.latency_us;
        if !self.has_tail() {
            return None;
        }
        let p99 = time(latency.p99);
        // A few puts among many gets do not set the p99.
        let steps =
            self.system.steps.as_ref().filter(|steps| steps.writes as u64 >= latency.samples / 4 && !is_from_stalls);
        let step = steps.and_then(slowest_waited_for);
        let step = step.map(|step| format!("the slowest 1% of the puts waited longest for this: {step}"));
        let unexplained = match (causes.is_empty(), self.machine_ruled_out()) {
            (false, _) if share.is_none() => format!("this machine may have a part in the p99 of {p99}: {waited}"),
            (false, _) if *share >= Some(0.5) => {
                return Some(format!("this machine can explain the p99 of {p99}: {waited}"));
            }
            (false, _) => format!("this machine explains only a part of the p99 of {p99}: {waited}"),
            (true, Some(not)) => format!("{not} the p99 of {p99}"),
            (true, None) => return step,
        };
        Some(step.map_or(unexplained.clone(), |step| format!("{unexplained}; {step}")))
    }
}

#[cfg(test)]
mod tests;
