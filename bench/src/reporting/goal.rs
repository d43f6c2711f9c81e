//! Judges the figures of a system: whether it kept up, whether it reached the goal, and whether the generator was the limit.

use ringraft_load::figures::{count, time};
use ringraft_load::recorder::Recorder;
use ringraft_load::targets::error_texts::by_frequency;
use ringraft_load::targets::operation::ErrorKind;
use ringraft_load::team::GeneratorReport;
use ringraft_load::workload::LoadKind;

use crate::reporting::report::{KindReport, RunFacts, SystemReport, kind_report};

/// A system keeps up with a rate if it answers this share of it.
pub const KEEPS_UP: f64 = 0.95;
/// The goal of the default run: so many operations per second without an error, with a p99 below [`GOAL_P99_US`].
const GOAL_OPS_S: f64 = 10_000.0;
pub(super) const GOAL_P99_US: f64 = 10_000.0;
/// A thread that is busy for this share of the time has no reserve.
const BUSY_PERCENT: f64 = 90.0;

impl SystemReport {
    /// Fills in what follows from the other figures.
    pub(crate) fn conclude(&mut self, total: &Recorder) {
        self.insert = kind_report(total, LoadKind::Insert);
        self.scan = kind_report(total, LoadKind::Scan);
        self.read_modify_write = kind_report(total, LoadKind::ReadModifyWrite);
        self.compare_and_set = kind_report(total, LoadKind::CompareAndSet);
        for (position, command) in (0..=u8::MAX).zip(&mut self.commands) {
            command.latencies = kind_report(total, LoadKind::Command(position));
        }
        self.conflicts = self.compare_and_set.map(|_| total.conflicts);
        self.error_rate = self.errors as f64 / self.operations.max(1) as f64;
        self.refused = self.refusal_line();
        self.generator.limit = self.generator_limit();

        // Half of all runs with random arrivals are offered less than the rate that they ask for.
        let is_rate_met = self.drawn_ops_s.is_some() && self.asked_rate() >= GOAL_OPS_S && !self.is_behind();
        self.goal_reached = misses(self, !is_rate_met).is_empty();
    }

    /// Why the generator was the bottleneck, if it was. A busy thread is not enough for that in an open loop, which must
    /// also have fallen behind its schedule.
    fn generator_limit(&self) -> Option<String> {
        let is_late = self.latency_us.p99 > 1.5 * self.service_us.p99;
        let is_behind = self.mode == "closed" || is_late || self.achieved_ops_s < 0.99 * self.offered_ops_s;
        let is_busy = self.generator.busy_percent() >= BUSY_PERCENT;
        if !(is_behind && is_busy) {
            return None;
        }

        let GeneratorReport { cpu_percent: cpu, core_wait_percent: core, collector_wait_percent: collector, .. } =
            self.generator;
        Some(if collector > core.max(100.0 - BUSY_PERCENT) {
            format!("it waited {collector:.0}% of the time for its own bookkeeping; run several generators")
        } else if cpu >= BUSY_PERCENT {
            format!("a thread was busy for {cpu:.0}% of the time; give it more --threads")
        } else {
            format!("a thread ran for {cpu:.0}% of the time and waited {core:.0}% for a core; give it cores of its own")
        })
    }

    /// The operations and keys in words, such as `workload c (100% get, zipfian keys)`.
    pub(crate) fn load_in_words(&self, run: &RunFacts) -> String {
        if let (None, Some(commands)) = (self.workload, &self.mix) {
            return commands.clone();
        }
        let Some(mix) = self.workload else {
            let operations = if run.deletes { "deletes".to_owned() } else { format!("{}% gets", run.read_percent) };
            return format!("{operations}, {:?} keys", run.distribution).to_lowercase();
        };
        let shares = self.mix.as_ref().map(|shares| format!(" ({shares})")).unwrap_or_default();
        format!("workload {}{shares}", format!("{mix:?}").to_lowercase())
    }

    /// The kinds of operations that the system ran.
    pub(crate) fn kinds(&self) -> Vec<(LoadKind, KindReport)> {
        let Self { put, get, delete, insert, scan, read_modify_write, compare_and_set, .. } = *self;
        let all = [put, get, delete, insert, scan, read_modify_write, compare_and_set];
        let all = all.into_iter().chain(self.commands.iter().map(|command| command.latencies));
        LoadKind::ALL.into_iter().zip(all).filter_map(|(kind, report)| Some((kind, report?))).collect()
    }

    /// What a table or a plot calls a kind of operation.
    pub(crate) fn label(&self, kind: LoadKind) -> &str {
        match kind {
            LoadKind::Command(position) if let Some(it) = self.commands.get(usize::from(position)) => &it.command,
            _ => kind.name(),
        }
    }

    /// The operations that the server has refused for what they are, and not for their rate.
    pub(crate) fn refusals(&self) -> u64 {
        let kinds = ErrorKind::ALL.into_iter().filter(|kind| kind.is_refusal());
        kinds.filter_map(|kind| self.errors_by_kind.get(kind.name())).fold(0, |sum, count| sum.saturating_add(*count))
    }

    /// Says that the server has refused operations and why, if those are most of its errors.
    pub(super) fn refusal_line(&self) -> Option<String> {
        // A stray error is no sign that the load itself is refused.
        let is_stray = self.refusals() < self.operations / 100;
        if is_stray || self.refusals() <= self.errors / 2 {
            return None;
        }

        let (refused, all) = (count(self.refusals() as f64), count(self.operations as f64));
        let reason = by_frequency(&self.error_texts).first().map(|(text, _)| format!(": {text}")).unwrap_or_default();
        Some(format!("{} refused {refused} of {all} operations{reason}", self.target.name()))
    }

    /// The rate of an open loop, in operations per second.
    fn asked_rate(&self) -> f64 {
        self.asked_ops_s.map_or(self.offered_ops_s.round(), |asked| asked as f64)
    }

    /// Whether the system answered clearly fewer operations than an open loop asked for.
    pub(crate) fn is_behind(&self) -> bool {
        // A refusal is an answer too. The answer to the last operation may come after the window.
        let answered = self.achieved_ops_s + (self.refusals() as f64 + 1.0) / self.duration_s;

        // Random arrivals may have brought fewer operations than were asked for.
        let due = self.asked_rate().min(self.drawn_ops_s.unwrap_or(f64::INFINITY));
        self.mode == "open" && answered < KEEPS_UP * due
    }

    /// Whether the system did what was asked of it, and one line that says so. The p99 is judged only at the default
    /// rate.
    pub(crate) fn goal(&self) -> (bool, String) {
        if let Some(line) = &self.refused {
            return (false, line.clone());
        }

        let (name, rate, p99) = (self.target.name(), count(self.achieved_ops_s), time(self.latency_us.p99));
        let errors = (self.errors > 0).then(|| format!("{} errors", count(self.errors as f64)));
        if self.mode != "open" {
            let ending = errors.unwrap_or(format!("p99 {p99}"));
            return (self.errors == 0, format!("{name} answered {rate} ops/s in a closed loop: {ending}"));
        }
        let asked = self.asked_rate();
        let is_behind = self.is_behind();
        if asked == GOAL_OPS_S {
            let goal = format!("{} ops/s with a p99 below {} ms", count(GOAL_OPS_S), GOAL_P99_US / 1e3);
            // With --operations the window lasts until the last answer, which lowers the offered rate.
            return match misses(self, is_behind).as_slice() {
                [] => (true, format!("{name} reached {goal}: {rate} ops/s, p99 {p99}")),
                misses => (false, format!("{name} did not reach {goal}: {}", misses.join(", "))),
            };
        }

        // A stall at the end of the window pushes answers beyond it, which says nothing about the system's rate.
        if is_behind && self.keeps_up_outside_stalls {
            let ending = errors.unwrap_or(format!("p99 {p99}"));
            return (false, format!("{name} kept up with {} ops/s except while it stalled: {ending}", count(asked)));
        }

        let misses: Vec<String> =
            is_behind.then(|| format!("only {rate} ops/s answered")).into_iter().chain(errors).collect();
        if misses.is_empty() {
            (true, format!("{name} kept up with {} ops/s: p99 {p99}", count(asked)))
        } else {
            (false, format!("{name} did not keep up with {} ops/s: {}", count(asked), misses.join(", ")))
        }
    }
}

/// The ways in which a system missed the goal. The offered rate is judged, because all offered operations were answered
/// if none failed.
fn misses(system: &SystemReport, judges_rate: bool) -> Vec<String> {
    let rate = if system.mode == "open" { "offered" } else { "achieved" };
    let misses = [
        (judges_rate && system.offered_ops_s.round() < GOAL_OPS_S)
            .then(|| format!("only {} ops/s {rate}", count(system.offered_ops_s))),
        (system.latency_us.p99 >= GOAL_P99_US).then(|| format!("a p99 of {}", time(system.latency_us.p99))),
        (system.errors > 0).then(|| format!("{} errors", count(system.errors as f64))),
    ];
    misses.into_iter().flatten().collect()
}
