//! `slow_follower_recovery`: pauses a follower and then kills one, under load. Measures its lag when it returns, its
//! time to catch up, and the effect on clients.
//!
//! ```text
//!   load ── calm ── SIGSTOP ── --absence ── SIGCONT ── catches up ── calm ── kill -9 ── --absence ── start ── catches up ── calm
//! ```

use std::time::Duration;

use anyhow::Result;
use ringraft_bench::Ended;
use ringraft_bench::page::{Across, Block, Chart, Grid, Line, Mark};
use ringraft_load::figures::count;
use ringraft_load::samples::{self, OperationSample};
use serde::Serialize;
use serde_json::json;

use super::Plan;
use super::outage::{Outage, OutageKind};
use super::section::{self, Section, seconds};
use crate::command::experiment::testbed::Testbed;

const CALM: Duration = Duration::from_secs(2);
/// The polling interval while a node is away.
const SLOW_POLL: Duration = Duration::from_millis(100);
/// A follower has caught up if it lags by at most this much write time: some entries are always in flight.
const LAG_TIME: Duration = Duration::from_millis(50);
/// The tolerated lag is at least this many entries.
const LAG_MIN: u64 = 100;

/// Runs the benchmark.
pub(super) fn run(plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
    let load = plan.load.clone();
    let away = plan.absence;
    let lag_max = ((load.rate as f64 * LAG_TIME.as_secs_f64()) as u64).max(LAG_MIN);
    let cluster = testbed.described(load.protocol);
    let (ended, absences) = testbed.measure_during(&load, &cluster, |testbed| {
        let mut absences = Vec::new();
        testbed.sleep(CALM)?;
        for way in [OutageKind::Sleep, OutageKind::Kill] {
            let mut outage = Outage::begin(testbed, way)?;
            while testbed.now() < outage.left_ns + away.as_nanos() as u64 {
                outage.observe(testbed);
                testbed.sleep(SLOW_POLL)?;
            }
            absences.push(outage.end(testbed, lag_max)?);
            testbed.sleep(CALM)?;
        }
        Ok(absences)
    })?;
    let about = format!(
        "{} puts per second (open loop) while a follower sleeps (SIGSTOP) for {} s and wakes, then is killed (kill -9) and \
         started again after the same time. It has caught up when it lacks at most {lag_max} entries.",
        load.rate,
        away.as_secs_f64()
    );
    let mut section = Section::new("slow_follower_recovery", about);
    fill(&mut section, &ended, &absences);
    Ok(section)
}

impl OutageKind {
    fn word(self) -> &'static str {
        match self {
            Self::Sleep => "slept",
            Self::Kill => "killed",
        }
    }
}

/// The machine-readable figures of one recovery.
#[derive(Debug, Serialize)]
struct Recovery {
    way: &'static str,
    node: u64,
    away_s: f64,
    behind_entries: u64,
    catch_up_ms: f64,
}

fn fill(section: &mut Section, ended: &Ended, absences: &[Outage]) {
    let start_ns = ended.window_start_ns;
    let mut grid = Grid::new(["follower", "node", "away", "entries behind", "caught up after"]);
    let recoveries: Vec<Recovery> = absences.iter().map(recovery).collect();
    for recovery in &recoveries {
        let (node, away) = (format!("node {}", recovery.node), format!("{:.1} s", recovery.away_s));
        let behind = count(recovery.behind_entries as f64);
        grid.row([recovery.way.to_owned(), node, away, behind, format!("{:.0} ms", recovery.catch_up_ms)]);
    }
    section.blocks.push(Block::Table(grid));
    section.blocks.push(Block::Table(phases(ended, absences)));
    section.add_loads(&[("put", ended)]);
    section.figures["recoveries"] = json!(recoveries);
    section.figures["load"] = section::load_figures(ended);
    section.add_course(ended, moments(absences, start_ns));
    section.blocks.push(lag_plot(absences, ended).into());
}

fn recovery(absence: &Outage) -> Recovery {
    Recovery {
        way: absence.way.word(),
        node: absence.node,
        away_s: seconds(absence.returned_ns, absence.left_ns),
        behind_entries: absence.behind,
        catch_up_ms: (seconds(absence.caught_up_ns, absence.returned_ns) * 1e4).round() / 10.0,
    }
}

/// The latencies per phase. An operation belongs to the phase of its intended start.
fn phases(ended: &Ended, absences: &[Outage]) -> Grid {
    let mut grid = Grid::new(["puts meanwhile", "operations", "failed", "p50", "p99", "max"]);
    let mut row = |name: String, from_ns: u64, to_ns: u64| {
        let within = |sample: &&OperationSample| (from_ns..to_ns).contains(&sample.intended_ns);
        let samples: Vec<OperationSample> = ended.samples.iter().filter(within).copied().collect();
        for phase in samples::intervals(&samples, from_ns, u64::MAX) {
            let latencies = [phase.p50_ms, phase.p99_ms, phase.max_ms].map(|ms| format!("{ms:.2} ms"));
            let counts = [phase.operations, phase.errors].map(|number| count(number as f64));
            grid.row(std::iter::once(name.clone()).chain(counts).chain(latencies));
        }
    };
    let mut calm_ns = ended.window_start_ns;
    for absence in absences {
        let word = absence.way.word();
        row("all nodes there".to_owned(), calm_ns, absence.left_ns);
        row(format!("follower away ({word})"), absence.left_ns, absence.returned_ns);
        row(format!("follower catches up ({word})"), absence.returned_ns, absence.caught_up_ns);
        calm_ns = absence.caught_up_ns;
    }
    row("all nodes there".to_owned(), calm_ns, u64::MAX);
    grid
}

fn moments(absences: &[Outage], start_ns: u64) -> Vec<Mark> {
    let of = |absence: &Outage| {
        let all = [
            ("follower goes", 3, absence.left_ns),
            ("follower returns", 1, absence.returned_ns),
            ("has caught up", 2, absence.caught_up_ns),
        ];
        all.map(|(name, kind, at_ns)| Mark::moment(name, kind, seconds(at_ns, start_ns)))
    };
    absences.iter().flat_map(of).collect()
}

fn lag_plot(absences: &[Outage], ended: &Ended) -> Chart {
    let lags = absences.iter().flat_map(|absence| &absence.lags);
    let points = lags.map(|(at_ns, lag)| (seconds(*at_ns, ended.window_start_ns), *lag as f64)).collect();
    Chart {
        caption: "Entries that are committed and that the follower has not applied.".to_owned(),
        logarithmic: false,
        lines: vec![Line::new("entries behind", Line::colour_of("ringraft"), points)],
        marks: moments(absences, ended.window_start_ns),
        end: ended.report.system.duration_s,
        ..Chart::new("The lag of the follower", Across::Time, "entries behind")
    }
}
