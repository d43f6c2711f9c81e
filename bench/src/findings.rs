//! The figures of a system that stand beside those of its [`SystemReport`], and the report as a whole.
//!
//! In JSON both are one object.

use serde::{Deserialize, Serialize};

use crate::figures::{count, time};
use crate::host::HostFacts;
use crate::nodes::EventKind;
use crate::recorder::Recorder;
use crate::report::{BenchReport, Floor, KindReport, Ratio, RunFacts, SystemReport, kind_report};
use crate::verification::Verification;
use crate::workload::{LoadKind, Mix};

/// The goal: so many operations per second without an error, with a p99 below [`GOAL_P99_US`].
const GOAL_OPS_S: f64 = 10_000.0;
const GOAL_P99_US: f64 = 10_000.0;
/// A thread that is busy for this share of the time has no reserve.
const BUSY_PERCENT: f64 = 90.0;
/// The most events of a system that are kept.
pub(crate) const EVENTS_MAX: usize = 1_000;

/// Something that happened during the measurement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct RunEvent {
    /// Seconds of measured time: the windows of several rounds follow each other.
    pub(crate) at_s: f64,
    pub(crate) kind: EventKind,
    pub(crate) text: String,
}

/// How busy the generator was. Shares are of the window, for its busiest thread.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct GeneratorReport {
    pub(crate) processes: u32,
    /// Of all processes together.
    pub(crate) threads: u32,
    pub(crate) cpu_percent: f64,
    /// It could run, but had no core.
    pub(crate) core_wait_percent: f64,
    /// It waited for the thread that records and verifies.
    pub(crate) collector_wait_percent: f64,
    /// Why the generator was the limit; `None` if it was not.
    pub(crate) limit: Option<String>,
}

impl GeneratorReport {
    /// Keeps the shares of the busier thread.
    pub(crate) fn take_busier(&mut self, other: &Self) {
        if other.busy_percent() > self.busy_percent() {
            *self = Self { processes: self.processes, threads: self.threads, ..other.clone() };
        }
    }

    fn busy_percent(&self) -> f64 {
        self.cpu_percent + self.core_wait_percent + self.collector_wait_percent
    }

    /// An open loop may be busy all the time and still keep its schedule.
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
    pub(crate) value_bytes_max: usize,
    pub(crate) insert: Option<KindReport>,
    pub(crate) scan: Option<KindReport>,
    pub(crate) read_modify_write: Option<KindReport>,
    pub(crate) compare_and_set: Option<KindReport>,
    /// Compare-and-sets that found another value. They are no errors.
    pub(crate) conflicts: Option<u64>,
    pub(crate) generator: GeneratorReport,
    pub(crate) events: Vec<RunEvent>,
    pub(crate) verification: Option<Verification>,
    pub(crate) goal_reached: bool,
}

impl Findings {
    /// Fills in what follows from the system's other figures.
    pub(crate) fn conclude(&mut self, system: &SystemReport, total: &Recorder) {
        self.insert = kind_report(total, LoadKind::Insert);
        self.scan = kind_report(total, LoadKind::Scan);
        self.read_modify_write = kind_report(total, LoadKind::ReadModifyWrite);
        self.compare_and_set = kind_report(total, LoadKind::CompareAndSet);
        self.conflicts = self.compare_and_set.map(|_| total.conflicts);
        self.generator.find_limit(system);
        self.events.sort_by(|one, other| one.at_s.total_cmp(&other.at_s));
        self.events.truncate(EVENTS_MAX);
        self.goal_reached = misses(system).is_empty();
    }

    /// The kinds of operations that the system ran.
    pub(crate) fn kinds(&self, system: &SystemReport) -> Vec<(LoadKind, KindReport)> {
        let Self { insert, scan, read_modify_write, compare_and_set, .. } = *self;
        let all = [system.put, system.get, system.delete, insert, scan, read_modify_write, compare_and_set];
        LoadKind::ALL.into_iter().zip(all).filter_map(|(kind, report)| Some((kind, report?))).collect()
    }
}

/// In what a system missed the goal. The rate is the offered one: all those operations were answered if none failed.
fn misses(system: &SystemReport) -> Vec<String> {
    let rate = if system.mode == "open" { "offered" } else { "achieved" };
    let misses = [
        (system.offered_ops_s.round() < GOAL_OPS_S)
            .then(|| format!("only {} ops/s {rate}", count(system.offered_ops_s))),
        (system.latency_us.p99 >= GOAL_P99_US).then(|| format!("a p99 of {}", time(system.latency_us.p99))),
        (system.errors > 0).then(|| format!("{} errors", count(system.errors as f64))),
    ];
    misses.into_iter().flatten().collect()
}

/// One line that says whether a system reached the goal.
pub(crate) fn goal(system: &SystemReport) -> String {
    let goal = format!("{} ops/s with a p99 below {} ms", count(GOAL_OPS_S), GOAL_P99_US / 1e3);
    let (name, rate, p99) = (system.target.name(), count(system.achieved_ops_s), time(system.latency_us.p99));
    match misses(system).as_slice() {
        [] => format!("{name} reached {goal}: {rate} ops/s, p99 {p99}"),
        misses => format!("{name} did not reach {goal}: {}", misses.join(", ")),
    }
}

/// All figures of one system.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct WholeSystem<'a> {
    #[serde(flatten)]
    pub(crate) report: &'a SystemReport,
    #[serde(flatten)]
    pub(crate) findings: &'a Findings,
}

/// A [`BenchReport`] with the findings of its systems.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct WholeReport<'a> {
    #[serde(flatten)]
    pub(crate) first: WholeSystem<'a>,
    rivals: Vec<WholeSystem<'a>>,
    pub(crate) ratios: &'a [Ratio],
    pub(crate) floor: Option<Floor>,
    pub(crate) run: &'a RunFacts,
    pub(crate) host: &'a HostFacts,
}

impl<'a> WholeReport<'a> {
    /// `findings` are those of the first system and of each rival.
    pub(crate) fn new(report: &'a BenchReport, findings: impl Fn(usize) -> &'a Findings) -> Self {
        let whole = |place, report| WholeSystem { report, findings: findings(place) };
        let rivals = (1..).zip(&report.rivals).map(|(place, rival)| whole(place, rival)).collect();
        let BenchReport { system, ratios, floor, run, host, .. } = report;
        Self { first: whole(0, system), rivals, ratios, floor: *floor, run, host }
    }

    pub(crate) fn systems(&self) -> impl Iterator<Item = WholeSystem<'a>> {
        std::iter::once(self.first).chain(self.rivals.clone())
    }
}
