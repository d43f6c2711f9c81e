//! The figures of a system that stand beside those of its [`SystemReport`], and the report as a whole.
//!
//! In JSON both are one object.

use serde::{Deserialize, Serialize};

use crate::figures::{count, time};
use crate::load::arrivals::Arrivals;
use crate::load::recorder::Recorder;
use crate::load::team::GeneratorReport;
use crate::load::verification::Verification;
use crate::load::workload::{LoadKind, Mix};
use crate::reporting::causes::Cause;
use crate::reporting::report::{BenchReport, Floor, KindReport, Ratio, RunFacts, SystemReport, kind_report};
use crate::watch::host::HostFacts;
use crate::watch::nodes::RunEvents;

/// A system keeps up with a rate if it answers this share of it.
pub const KEEPS_UP: f64 = 0.95;
/// The goal of the default run: so many operations per second without an error, with a p99 below [`GOAL_P99_US`].
const GOAL_OPS_S: f64 = 10_000.0;
pub(super) const GOAL_P99_US: f64 = 10_000.0;
/// A thread that is busy for this share of the time has no reserve.
const BUSY_PERCENT: f64 = 90.0;

impl GeneratorReport {
    /// Sets `limit` if the generator was the bottleneck. A busy thread is not enough for that in an open loop, which
    /// must also have fallen behind its schedule.
    fn find_limit(&mut self, system: &SystemReport) {
        let Self { cpu_percent: cpu, core_wait_percent: core, collector_wait_percent: collector, .. } = *self;
        let is_late = system.latency_us.p99 > 1.5 * system.service_us.p99;
        let is_behind = system.mode == "closed" || is_late || system.achieved_ops_s < 0.99 * system.offered_ops_s;
        self.limit = (is_behind && self.busy_percent() >= BUSY_PERCENT).then(|| {
            if collector > core.max(100.0 - BUSY_PERCENT) {
                format!("it waited {collector:.0}% of the time for its own bookkeeping; run several generators")
            } else if cpu >= BUSY_PERCENT {
                format!("a thread was busy for {cpu:.0}% of the time; give it more --threads")
            } else {
                format!(
                    "a thread ran for {cpu:.0}% of the time and waited {core:.0}% for a core; give it cores of its own"
                )
            }
        });
    }
}

/// Further figures of one system.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Findings {
    pub(crate) workload: Option<Mix>,
    /// The operations and keys of that workload, in words.
    pub(crate) mix: Option<String>,
    /// The rate of an open loop.
    pub(crate) asked_ops_s: Option<u64>,
    /// How an open loop spread its operations over time.
    pub(crate) arrivals: Option<Arrivals>,
    /// The rate that random arrivals really had. It differs from the asked one by chance.
    pub(crate) drawn_ops_s: Option<f64>,
    /// The share of the operations that failed.
    #[serde(default)]
    pub(crate) error_rate: f64,
    pub(crate) value_bytes_max: usize,
    /// The number in the first key; `None` if merged generators had different ones.
    pub(crate) first_key: Option<u64>,
    pub(crate) insert: Option<KindReport>,
    pub(crate) scan: Option<KindReport>,
    pub(crate) read_modify_write: Option<KindReport>,
    pub(crate) compare_and_set: Option<KindReport>,
    /// Compare-and-sets that found another value. They are no errors.
    pub(crate) conflicts: Option<u64>,
    pub(crate) generator: GeneratorReport,
    #[serde(flatten)]
    pub(crate) events: RunEvents,
    pub(crate) verification: Option<Verification>,
    /// Whether the system reached the goal of the default run, regardless of the requested rate.
    pub(crate) goal_reached: bool,
    /// What happened, the most important first; empty for a calm run.
    #[serde(default)]
    pub(crate) verdict: Vec<String>,
    /// The causes that the verdict names.
    #[serde(default)]
    pub(crate) causes: Vec<Cause>,
    /// The cause of the p99 in words, if it lies in the machine.
    #[serde(default)]
    pub(crate) disturbances: Vec<String>,
    /// The start and end of each stall, in seconds.
    #[serde(default)]
    pub(crate) stalls_s: Vec<[f64; 2]>,
    /// Whether there were stalls, and the system answered at the offered rate for most of the time beside them.
    #[serde(skip)]
    pub(crate) keeps_up_outside_stalls: bool,
    /// How many cores a temporary cluster left unused, and the flags that would use more of them.
    pub(crate) unused_cores: Option<String>,
}

impl Findings {
    /// Fills in what follows from the system's other figures.
    pub(crate) fn conclude(&mut self, system: &SystemReport, total: &Recorder) {
        self.insert = kind_report(total, LoadKind::Insert);
        self.scan = kind_report(total, LoadKind::Scan);
        self.read_modify_write = kind_report(total, LoadKind::ReadModifyWrite);
        self.compare_and_set = kind_report(total, LoadKind::CompareAndSet);
        self.conflicts = self.compare_and_set.map(|_| total.conflicts);
        self.error_rate = system.errors as f64 / system.operations.max(1) as f64;
        self.generator.find_limit(system);

        // Half of all runs with random arrivals are offered less than the rate that they ask for.
        let judged = JudgedSystem { report: system, findings: self };
        let is_rate_met = self.drawn_ops_s.is_some() && judged.asked_ops_s() >= GOAL_OPS_S && !judged.is_behind();
        self.goal_reached = misses(system, !is_rate_met).is_empty();
    }

    /// The operations and keys in words, such as `workload c (100% get, zipfian keys)`.
    pub(crate) fn operations(&self, run: &RunFacts) -> String {
        let Some(mix) = self.workload else {
            let operations = if run.deletes { "deletes".to_owned() } else { format!("{}% gets", run.read_percent) };
            return format!("{operations}, {:?} keys", run.distribution).to_lowercase();
        };
        let shares = self.mix.as_ref().map(|shares| format!(" ({shares})")).unwrap_or_default();
        format!("workload {}{shares}", format!("{mix:?}").to_lowercase())
    }

    /// The kinds of operations that the system ran.
    pub(crate) fn kinds(&self, system: &SystemReport) -> Vec<(LoadKind, KindReport)> {
        let Self { insert, scan, read_modify_write, compare_and_set, .. } = *self;
        let all = [system.put, system.get, system.delete, insert, scan, read_modify_write, compare_and_set];
        LoadKind::ALL.into_iter().zip(all).filter_map(|(kind, report)| Some((kind, report?))).collect()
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

/// All figures of one system.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct JudgedSystem<'a> {
    #[serde(flatten)]
    pub(crate) report: &'a SystemReport,
    #[serde(flatten)]
    pub(crate) findings: &'a Findings,
}

impl JudgedSystem<'_> {
    /// The rate of an open loop, in operations per second.
    fn asked_ops_s(&self) -> f64 {
        self.findings.asked_ops_s.map_or(self.report.offered_ops_s.round(), |asked| asked as f64)
    }

    /// Whether the system answered clearly fewer operations than an open loop asked for.
    pub(crate) fn is_behind(&self) -> bool {
        // The answer to the last operation may come after the window.
        let answered = self.report.achieved_ops_s + 1.0 / self.report.duration_s;

        // Random arrivals may have brought fewer operations than were asked for.
        let due = self.asked_ops_s().min(self.findings.drawn_ops_s.unwrap_or(f64::INFINITY));
        self.report.mode == "open" && answered < KEEPS_UP * due
    }

    /// Whether the system did what was asked of it, and one line that says so. The p99 is judged only at the default
    /// rate.
    pub(crate) fn goal(&self) -> (bool, String) {
        let system = self.report;
        let (name, rate, p99) = (system.target.name(), count(system.achieved_ops_s), time(system.latency_us.p99));
        let errors = (system.errors > 0).then(|| format!("{} errors", count(system.errors as f64)));
        if system.mode != "open" {
            let ending = errors.unwrap_or(format!("p99 {p99}"));
            return (system.errors == 0, format!("{name} answered {rate} ops/s in a closed loop: {ending}"));
        }
        let asked = self.asked_ops_s();
        let is_behind = self.is_behind();
        if asked == GOAL_OPS_S {
            let goal = format!("{} ops/s with a p99 below {} ms", count(GOAL_OPS_S), GOAL_P99_US / 1e3);
            // With --operations the window lasts until the last answer, which lowers the offered rate.
            return match misses(system, is_behind).as_slice() {
                [] => (true, format!("{name} reached {goal}: {rate} ops/s, p99 {p99}")),
                misses => (false, format!("{name} did not reach {goal}: {}", misses.join(", "))),
            };
        }

        // A stall at the end of the window pushes answers beyond it, which says nothing about the system's rate.
        if is_behind && self.findings.keeps_up_outside_stalls {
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

/// A [`BenchReport`] with the findings of its systems.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct JudgedReport<'a> {
    #[serde(flatten)]
    pub(crate) first: JudgedSystem<'a>,
    rivals: Vec<JudgedSystem<'a>>,
    pub(crate) ratios: &'a [Ratio],
    pub(crate) floor: Option<Floor>,
    pub(crate) run: &'a RunFacts,
    pub(crate) host: &'a HostFacts,
}

impl<'a> JudgedReport<'a> {
    /// `findings` are those of the first system and of each rival.
    pub(crate) fn new(report: &'a BenchReport, findings: impl Fn(usize) -> &'a Findings) -> Self {
        let judged = |index, report| JudgedSystem { report, findings: findings(index) };
        let rivals = (1..).zip(&report.rivals).map(|(index, rival)| judged(index, rival)).collect();
        let BenchReport { system, ratios, floor, run, host, .. } = report;
        Self { first: judged(0, system), rivals, ratios, floor: *floor, run, host }
    }

    pub(crate) fn systems(&self) -> impl Iterator<Item = JudgedSystem<'a>> {
        std::iter::once(self.first).chain(self.rivals.clone())
    }
}
