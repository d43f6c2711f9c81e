//! `slow_follower_recovery`: pauses a follower and then kills one, under load. Measures its lag when it returns, its
//! time to catch up, and the effect on clients.
//!
//! ```text
//!   load ── calm ── SIGSTOP ── --absence ── SIGCONT ── catches up ── calm ── kill -9 ── --absence ── start ── catches up ── calm
//! ```

use std::time::Duration;

use anyhow::Result;
use ringraft_bench::Sampled;
use ringraft_bench::figures::count;
use ringraft_bench::plot::{self, Moments, OverTime, PlotLine};
use ringraft_bench::samples::{self, OperationSample};
use serde::Serialize;
use serde_json::json;

use super::section::{self, Grid, Plot, Section, seconds};
use super::testbed::Testbed;
use crate::command::experiment::outage::{Outage, OutageKind};

const CALM: Duration = Duration::from_secs(2);
/// The polling interval while a node is away.
const SLOW_LOOK: Duration = Duration::from_millis(100);
/// A follower has caught up if it lags by at most this much write time: some entries are always in flight.
const LAG_TIME: Duration = Duration::from_millis(50);
/// The tolerated lag is at least this many entries.
const LAG_MIN: u64 = 100;

/// Runs the benchmark.
pub(super) fn run(testbed: &mut Testbed<'_>) -> Result<Section> {
    let load = testbed.load()?;
    let away = testbed.suite.absence;
    let lag_max = ((load.rate as f64 * LAG_TIME.as_secs_f64()) as u64).max(LAG_MIN);
    let (sampled, absences) = testbed.run_during(&load, |context| {
        let mut absences = Vec::new();
        context.sleep(CALM)?;
        for way in [OutageKind::Sleep, OutageKind::Kill] {
            let mut outage = Outage::begin(context, way)?;
            while context.now() < outage.left_ns + away.as_nanos() as u64 {
                outage.look(context);
                context.sleep(SLOW_LOOK)?;
            }
            absences.push(outage.end(context, lag_max)?);
            context.sleep(CALM)?;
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
    section.expect_no_errors("slow_follower_recovery", &sampled);
    fill(&mut section, &sampled, &absences)?;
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

fn fill(section: &mut Section, sampled: &Sampled, absences: &[Outage]) -> Result<()> {
    let start_ns = sampled.window_start_ns;
    let mut grid = Grid::new(&["follower", "node", "away", "entries behind", "caught up after"]);
    let recoveries: Vec<Recovery> = absences.iter().map(recovery).collect();
    for recovery in &recoveries {
        let (node, away) = (format!("node {}", recovery.node), format!("{:.1} s", recovery.away_s));
        let behind = count(recovery.behind_entries as f64);
        grid.row([recovery.way.to_owned(), node, away, behind, format!("{:.0} ms", recovery.catch_up_ms)]);
    }
    section.grids.push(grid);
    section.grids.push(phases(sampled, absences));
    section.grids.push(section::loads(&[("put", sampled)]));
    section.figures["recoveries"] = json!(recoveries);
    section.figures["load"] = section::load_figures(sampled);
    section.plots.push(section::over_time("puts: latency over time", sampled, moments(absences, start_ns))?);
    section.plots.push(lag_plot(absences, start_ns)?);
    Ok(())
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
fn phases(sampled: &Sampled, absences: &[Outage]) -> Grid {
    let mut grid = Grid::new(&["puts meanwhile", "operations", "failed", "p50", "p99", "max"]);
    let mut row = |name: String, from_ns: u64, to_ns: u64| {
        let within = |sample: &&OperationSample| (from_ns..to_ns).contains(&sample.intended_ns);
        let samples: Vec<OperationSample> = sampled.samples.iter().filter(within).copied().collect();
        for phase in samples::intervals(&samples, from_ns, u64::MAX) {
            let latencies = [phase.p50_ms, phase.p99_ms, phase.max_ms].map(|ms| format!("{ms:.2} ms"));
            let counts = [phase.operations, phase.errors].map(|number| count(number as f64));
            grid.row(std::iter::once(name.clone()).chain(counts).chain(latencies));
        }
    };
    let mut calm_ns = sampled.window_start_ns;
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

fn moments(absences: &[Outage], start_ns: u64) -> Vec<Moments<'static>> {
    let of = |name, read: fn(&Outage) -> u64| Moments {
        name,
        at_s: absences.iter().map(|absence| seconds(read(absence), start_ns)).collect(),
    };
    vec![
        of("follower goes", |absence| absence.left_ns),
        of("follower returns", |absence| absence.returned_ns),
        of("has caught up", |absence| absence.caught_up_ns),
    ]
}

fn lag_plot(absences: &[Outage], start_ns: u64) -> Result<Plot> {
    let lags = absences.iter().flat_map(|absence| &absence.lags);
    let points = lags.map(|(at_ns, lag)| (seconds(*at_ns, start_ns), *lag as f64)).collect();
    let lines = vec![PlotLine { name: "entries behind", points }];
    let moments = moments(absences, start_ns);
    let drawing = OverTime {
        title: "entries that the follower lacks, over time",
        y: "entries behind",
        logarithmic: false,
        lines,
        moments,
    };
    let caption = "Entries that are committed and that the follower has not applied.".to_owned();
    Ok(Plot { caption, svg: plot::over_time(&drawing)? })
}
