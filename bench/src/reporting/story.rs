//! Says what happened in a run: when answers stalled and why, and what explains a long tail.
//!
//! Invariant: a cause is named only if it falls in the time in which operations waited, and is large enough.
//!
//! | cause | same time | large enough |
//! |---|---|---|
//! | a silent node | its silence begins with the stall | it lasts half of the longest wait |
//! | an election | it ends within the stall | always |
//! | steal, a slow flush | it overlaps the wait | it took a third of the wait; of steal, the mean of the run is deducted |
//! | background work | most of the slowest operations waited during it | they are twice as frequent then as otherwise |

use std::collections::BTreeSet;
use std::ops::Range;

use super::findings::GOAL_P99_US;
use super::report::SystemReport;
use crate::figures::{count, rounded, time};
use crate::load::timeline::Placed;
use crate::watch::nodes::{EventKind, RunEvent};
use crate::watch::steps::slowest_waited_for;

/// A wait is a stall if it is this long, and [`STALL_RATIO`] times the median latency of calm intervals.
const STALL_S: f64 = 0.1;
const STALL_RATIO: f64 = 10.0;
/// More stalls are only counted.
const STALLS_TOLD_MAX: usize = 3;
/// The machine is sampled so often, so the time of steal is known no better.
const SAMPLE_S: f64 = 0.1;
/// The time of an event of the nodes may be off by so much.
const NODE_SLACK_S: f64 = 0.3;
/// In a closed loop all operations queue, so the p99 counts as a tail only above this multiple of the median.
const TAIL_RATIO: f64 = 3.0;

/// What is known of one system.
pub(super) struct Evidence<'a> {
    pub(super) system: &'a SystemReport,
    pub(super) intervals: &'a [Placed<'a>],
    pub(super) events: &'a [RunEvent],
    /// The share of `--steal`, which the kernel does not count as steal.
    pub(super) steal_ordered_percent: Option<u8>,
}

/// What follows from it.
pub(super) struct Story {
    /// The most important first, without their full stops.
    pub(super) sentences: Vec<String>,
    pub(super) stalls_s: Vec<[f64; 2]>,
    /// Whether the machine explains a long tail; `None` if there is none.
    pub(super) of_tail: Option<String>,
}

/// A time in which some operation waited for long, or all failed, without a break.
struct Stall {
    span: Range<f64>,
    longest: Range<f64>,
}

fn length(span: &Range<f64>) -> f64 {
    span.end - span.start
}

fn overlap(event: &RunEvent, from_s: f64, to_s: f64) -> f64 {
    ((event.at_s + event.length_s).min(to_s) - event.at_s.max(from_s)).max(0.0)
}

/// Such as `node 1` or `nodes 1, 2 and 3`.
fn nodes_of(events: &[&RunEvent]) -> String {
    let nodes: BTreeSet<u64> = events.iter().filter_map(|event| event.node).collect();
    match nodes.iter().map(u64::to_string).collect::<Vec<_>>().as_slice() {
        [] => "a node".to_owned(),
        [only] => format!("node {only}"),
        [others @ .., last] => format!("nodes {} and {last}", others.join(", ")),
    }
}

impl Evidence<'_> {
    pub(super) fn story(&self) -> Story {
        let mut stalls = self.stalls();
        let stalls_s = stalls.iter().map(|stall| [stall.span.start, stall.span.end].map(rounded)).collect();
        stalls.sort_by(|one, other| length(&other.longest).total_cmp(&length(&one.longest)));
        let mut sentences: Vec<String> =
            stalls.iter().take(STALLS_TOLD_MAX).map(|stall| self.of_stall(stall)).collect();
        match stalls.len().saturating_sub(STALLS_TOLD_MAX) {
            0 => {}
            1 => sentences.push("there was one more stall, a shorter one".to_owned()),
            more => sentences.push(format!("there were {more} shorter stalls")),
        }
        let is_stalled = |interval: &Placed<'_>| stalls.iter().any(|stall| stall.span.contains(&interval.wait.start));
        let is_told = self.share_of_tail(is_stalled) >= 0.5;
        let of_tail = self.of_tail(is_told);
        sentences.extend(of_tail.clone().filter(|_| !is_told));
        sentences.extend(self.of_background().filter(|_| self.has_tail() && !is_told));
        Story { sentences, stalls_s, of_tail }
    }

    /// In the order of time.
    fn stalls(&self) -> Vec<Stall> {
        let answered = self.intervals.iter().filter(|interval| interval.slice.achieved > 0);
        let mut medians: Vec<u64> = answered.map(|interval| interval.latencies.value_at_quantile(0.5)).collect();
        medians.sort_unstable();
        let calm_s = medians.get(medians.len() / 4).map_or(0.0, |ns| *ns as f64 / 1e9);
        let waits = self.intervals.iter().map(|interval| interval.wait.clone()).chain(self.failures());
        let mut waits: Vec<Range<f64>> =
            waits.filter(|wait| length(wait) >= STALL_S.max(STALL_RATIO * calm_s)).collect();
        waits.sort_by(|one, other| one.start.total_cmp(&other.start));
        let mut stalls: Vec<Stall> = Vec::new();
        for wait in waits {
            match stalls.last_mut().filter(|last| wait.start < last.span.end) {
                Some(last) => {
                    last.span.end = last.span.end.max(wait.end);
                    if length(&wait) > length(&last.longest) {
                        last.longest = wait;
                    }
                }
                None => stalls.push(Stall { span: wait.clone(), longest: wait }),
            }
        }
        stalls
    }

    /// The times in which all operations failed, however short their timeout was.
    fn failures(&self) -> impl Iterator<Item = Range<f64>> {
        self.intervals.split(|interval| interval.slice.achieved > 0).filter_map(|unanswered| {
            let mut failing = unanswered.iter().filter(|interval| interval.slice.errors > 0);
            let (first, last) = (failing.next()?, failing.next_back()?);
            Some((first.span.start - length(&first.wait)).max(0.0)..last.span.end)
        })
    }

    /// What the operations of a stall went through.
    fn suffered(&self, stall: &Stall) -> String {
        let inside =
            || self.intervals.iter().filter(|it| it.span.end >= stall.span.start && it.span.start <= stall.span.end);
        let waited = time(inside().map(|interval| length(&interval.wait)).fold(0.0, f64::max) * 1e6);
        match inside().fold(0, |sum, interval| interval.slice.errors.saturating_add(sum)) {
            0 => format!("operations waited up to {waited}"),
            failed => format!("operations waited up to {waited} and {} failed", count(failed as f64)),
        }
    }

    fn of_stall(&self, stall: &Stall) -> String {
        let Range { start, end } = stall.span;
        let mut told = self.of_nodes(stall);
        let of_machine = self.of_machine(&stall.longest).join(" and ");
        if told.is_empty() {
            let is_gap = |it: &Placed<'_>| it.is_whole && it.slice.achieved == 0 && stall.span.contains(&it.span.start);
            let verb = if self.intervals.iter().any(is_gap) { "stalled" } else { "were late" };
            told.push(format!("answers {verb} from {start:.1} s to {end:.1} s"));
        }
        let cause = match (of_machine.is_empty(), self.not_the_machine()) {
            (false, _) => format!(", while {of_machine}"),
            (true, Some(not)) if self.of_nodes(stall).is_empty() => format!(", and {not} it"),
            (true, _) => String::new(),
        };
        format!("{}: {}{cause}", told.join(", and "), self.suffered(stall))
    }

    fn events(&self, kind: EventKind) -> impl Iterator<Item = &RunEvent> {
        self.events.iter().filter(move |event| event.kind == kind)
    }

    fn is_answered_after(&self, stall: &Stall) -> bool {
        self.intervals.iter().any(|interval| interval.span.end >= stall.longest.end && interval.slice.achieved > 0)
    }

    /// The silences and elections that belong to a stall.
    fn of_nodes(&self, stall: &Stall) -> Vec<String> {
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
            _ if first.at_s == 0.0 => format!("{} went silent in the warm-up", nodes_of(&silent)),
            at_s => format!("{} went silent at {at_s:.1} s", nodes_of(&silent)),
        });
        let took = elected.last().map(|last| format!("{} took over at {:.1} s", nodes_of(&elected), last.at_s));
        // A client leaves a leader that is paused, not dead, only after a time limit of its own.
        let is_late = |last: &&&RunEvent| stall.longest.end > last.at_s + NODE_SLACK_S && self.is_answered_after(stall);
        let back = elected.last().filter(is_late).map(|_| format!("answers were back at {:.1} s", stall.longest.end));
        went.into_iter().chain(took).chain(back).collect()
    }

    /// What the machine did that accounts for a wait.
    fn of_machine(&self, wait: &Range<f64>) -> Vec<&'static str> {
        let (from_s, to_s) = (wait.start - SAMPLE_S, wait.end + SAMPLE_S);
        let stolen = |event: &RunEvent| overlap(event, from_s, to_s) * event.percent.unwrap_or(0.0) / 100.0;
        // What is taken all the time slows every operation, and cannot be why this one waited for so long.
        let usual_s = length(wait) * self.system.steal_percent.unwrap_or(0.0) / 100.0;
        let stolen_s = self.events(EventKind::Steal).map(stolen).sum::<f64>() - usual_s;
        let ordered_s = 2.0 * SAMPLE_S * f64::from(self.steal_ordered_percent.unwrap_or(0)) / 100.0;
        let flushing_s = self.events(EventKind::DiskStall).map(|event| overlap(event, wait.start, wait.end)).sum();
        let causes = [
            (ordered_s, "--steal took the cores"),
            (stolen_s, "the host took processor time away (steal)"),
            (flushing_s, "the bare disk stood still"),
        ];
        causes.into_iter().filter(|cause| cause.0 > 0.0 && cause.0 >= length(wait) / 3.0).map(|cause| cause.1).collect()
    }

    /// The start of a clause that clears the machine; `None` if that was not watched.
    fn not_the_machine(&self) -> Option<&'static str> {
        // The files of a release do not say how long its events lasted.
        if self.events(EventKind::Steal).chain(self.events(EventKind::DiskStall)).any(|event| event.length_s == 0.0) {
            return None;
        }
        let machine = self.system.machine.as_ref().filter(|machine| machine.steal_felt_percent.is_some())?;
        Some(match machine.disk_stalled_percent {
            Some(_) => "neither steal nor the bare disk explains",
            None => "steal does not explain",
        })
    }

    /// The share of the slowest 1% of the operations that ended in such intervals.
    fn share_of_tail(&self, is_such: impl Fn(&Placed<'_>) -> bool) -> f64 {
        // A little less, because the report's p99 is rounded.
        let p99_ns = (self.system.latency_us.p99 * 999.0) as u64;
        let slow = |interval: &Placed<'_>| interval.latencies.count_between(p99_ns, u64::MAX);
        let all: u64 = self.intervals.iter().map(slow).sum();
        self.intervals.iter().filter(|interval| is_such(interval)).map(slow).sum::<u64>() as f64 / all.max(1) as f64
    }

    fn has_tail(&self) -> bool {
        let latency = &self.system.latency_us;
        latency.p99 > GOAL_P99_US && (self.system.mode == "open" || latency.p99 > TAIL_RATIO * latency.p50)
    }

    /// The background task whose time fits that of the slowest operations best.
    fn of_background(&self) -> Option<String> {
        let tasks: BTreeSet<&str> = self.events(EventKind::Background).map(|event| &*event.text).collect();
        let shares = tasks.into_iter().map(|task| {
            let events: Vec<&RunEvent> =
                self.events(EventKind::Background).filter(|event| event.text == task).collect();
            let is_during =
                |it: &Placed<'_>| events.iter().any(|event| overlap(event, it.span.start, it.span.end) > 0.0);
            let of_time = self.intervals.iter().filter(|it| is_during(it)).count() as f64 / self.intervals.len() as f64;
            (self.share_of_tail(is_during), of_time, format!("{task} on {}", nodes_of(&events)))
        });
        let fitting = shares
            .filter(|(tail, time, _)| *tail >= 0.5 && *time <= 0.9 && tail * (1.0 - time) >= 2.0 * (1.0 - tail) * time);
        let (tail, time, task) = fitting.max_by(|one, other| (one.0 - one.1).total_cmp(&(other.0 - other.1)))?;
        let (tail, time) = (tail * 100.0, time * 100.0);
        Some(format!(
            "{tail:.0}% of the slowest operations fell in the {time:.0}% of the run with this background work: {task}"
        ))
    }

    /// The steps of the slowest puts are no cause if those puts waited for a stall, which `is_told` says.
    fn of_tail(&self, is_told: bool) -> Option<String> {
        let latency = &self.system.latency_us;
        if !self.has_tail() {
            return None;
        }
        let p99 = time(latency.p99);
        let causes: BTreeSet<&str> = self.intervals.iter().flat_map(|it| self.of_machine(&it.wait)).collect();
        let is_frequent = |cause: &&str| self.share_of_tail(|it| self.of_machine(&it.wait).contains(cause)) >= 0.1;
        let causes = causes.into_iter().filter(is_frequent).collect::<Vec<_>>().join(", or ");
        let share = self.share_of_tail(|interval| !self.of_machine(&interval.wait).is_empty());
        let waited = format!("{:.0}% of the slowest operations waited while {causes}", share * 100.0);
        // A few puts among many gets do not set the p99.
        let steps = self.system.steps.as_ref().filter(|steps| steps.writes as u64 >= latency.samples / 4 && !is_told);
        let step = steps.and_then(slowest_waited_for);
        let step = step.map(|step| format!("the slowest 1% of the puts waited longest for this: {step}"));
        let unexplained = match (causes.is_empty(), self.not_the_machine()) {
            (false, _) if share >= 0.5 => return Some(format!("this machine can explain the p99 of {p99}: {waited}")),
            (false, _) => format!("this machine explains only a part of the p99 of {p99}: {waited}"),
            (true, Some(not)) => format!("{not} the p99 of {p99}"),
            (true, None) => return step,
        };
        Some(step.map_or(unexplained.clone(), |step| format!("{unexplained}; {step}")))
    }
}

#[cfg(test)]
mod tests;
