//! `grow`, `outage` and `background`: how membership changes, outages and background work affect clients.
//!
//! Invariants: each step has its own load, which starts before the step and ends after it. Latency counts from the
//! intended start, so it shows every stall that the step causes. A failed step ends the run. Each step has its own
//! directory under `--output`.
//!
//! ```text
//!   grow    3 nodes ── add, add ──▶ 5 ── add, add ──▶ 7 ── remove the oldest four ──▶ 3 ── wipe one, replace it ──▶ 3
//!   outage  3 nodes ── a follower of group 0 sleeps for 30 s ── it wakes and catches up ── the same with kill -9 and start
//! ```

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ringraft_bench::page::{Block, Grid};
use ringraft_bench::{Arguments, BenchArgs, Cluster, Ended};
use ringraft_load::figures::time;
use serde::Serialize;

use super::Plan;
use super::background::Work;
use super::outage::{Outage, OutageKind};
use super::section::Section;
use crate::command::experiment::reports::caveats;
use crate::command::experiment::testbed::{TIMEOUT, Testbed};

/// The duration of a baseline phase without any change.
const STEADY: Duration = Duration::from_secs(10);
/// The duration of a node's outage.
const OUTAGE: Duration = Duration::from_secs(30);
/// A node with at most this lag, in entries, has caught up: some entries are always in flight.
const LAG_MAX: u64 = 2_000;
/// The length of the warm-up, and also of the measured load before a step.
const BEFORE: Duration = Duration::from_secs(1);

/// The measurements of one step.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Phase {
    step: String,
    nodes: usize,
    step_ms: u64,
    operations: u64,
    errors: u64,
    p50_us: f64,
    p99_us: f64,
    max_us: f64,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Steady,
    Add,
    RemoveOldest,
    ReplaceWiped,
    Sleep,
    Wake,
    Kill,
    Start,
    During(Work),
}

impl Step {
    fn word(self) -> &'static str {
        match self {
            Self::Steady => "steady",
            Self::Add => "add",
            Self::RemoveOldest => "remove-oldest",
            Self::ReplaceWiped => "replace-wiped",
            Self::Sleep => "sleep",
            Self::Wake => "wake",
            Self::Kill => "kill",
            Self::Start => "start",
            Self::During(work) => work.word(),
        }
    }
}

pub(super) const OUTAGES: [Step; 7] =
    [Step::Steady, Step::Sleep, Step::Wake, Step::Steady, Step::Kill, Step::Start, Step::Steady];

pub(super) const BACKGROUND: [Step; 8] = [
    Step::During(Work::Nothing),
    Step::During(Work::DueSnapshots),
    Step::During(Work::Snapshots),
    Step::During(Work::Backup),
    Step::During(Work::Expiry),
    Step::During(Work::FirstList),
    Step::During(Work::Return),
    Step::During(Work::Restarts),
];

pub(super) const GROW: [Step; 13] = [
    Step::Steady,
    Step::Add,
    Step::Add,
    Step::Steady,
    Step::Add,
    Step::Add,
    Step::Steady,
    Step::RemoveOldest,
    Step::RemoveOldest,
    Step::RemoveOldest,
    Step::RemoveOldest,
    Step::ReplaceWiped,
    Step::Steady,
];

/// Where the files of each step go, if files are asked for.
fn outputs(steps: &[Step], bench: &BenchArgs) -> Vec<Option<PathBuf>> {
    let dir = |(number, step): (u32, &Step)| {
        bench.output.as_ref().map(|output| output.join(format!("{number:02}-{}", step.word())))
    };
    (1..).zip(steps).map(dir).collect()
}

/// Runs all steps. Each is judged as a run of its own.
pub(super) fn run(name: &'static str, steps: &[Step], plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
    let mut load = plan.load.clone();
    load.bench.warmup = BEFORE;
    load.keeps_samples = false;

    // A directory that has a report already must fail before the first step, and not minutes later.
    let outputs = outputs(steps, &load);
    for dir in outputs.iter().flatten() {
        ringraft_bench::prepare_output(dir)?;
    }

    let mut section = Section::new(name, "What clients notice in each step.".to_owned());
    let (mut phases, mut outage) = (Vec::new(), None);
    for (&step, output) in steps.iter().zip(outputs) {
        let (phase, ended) = match measured(&load, testbed, &mut outage, step) {
            // The steps that are done are still reported.
            Err(_) if testbed.is_stopped() => break,
            measured => measured?,
        };
        eprintln!("{}: {} ms, {} of {} failed", phase.step, phase.step_ms, phase.errors, phase.operations);
        if let Some(Err(error)) = output.map(|dir| ended.write(&dir)) {
            section.problems.push(error.to_string());
        }
        judge(&phase, &ended, &mut section);
        phases.push(phase);
    }

    ensure!(!phases.is_empty(), "stopped before anything was measured");
    section.problems.extend((phases.len() < steps.len()).then(|| "stopped early".to_owned()));
    section.blocks.push(Block::Table(table(&phases)));
    section.figures = serde_json::json!({ "phases": phases });
    if let Some(dir) = &load.output {
        eprintln!(
            "Each step has a directory in {}. Open its report.html in a browser to see the plots.",
            dir.display()
        );
    }
    Ok(section)
}

/// Adds the problems and the warnings of a step to the result.
fn judge(phase: &Phase, ended: &Ended, section: &mut Section) {
    let met = ended.judge(&ended.conditions).err();
    for line in ended.verification().iter().chain(met.iter().flatten()) {
        eprintln!("  {line}");
    }

    if let Some(met) = met {
        let failed = format!("{} of {} operations failed", phase.errors, phase.operations);
        let reasons = [vec![failed], met, ended.verification()].concat();
        section.problems.push(format!("{}: {}", phase.step, reasons.join("; ")));
    }
    section.has_violation |= ended.has_violation();
    section.caveats.extend(caveats(&ended.figures()).into_iter().map(|text| (phase.step.clone(), text)));
    section.host = ended.report.host.clone();
}

/// Measures one step under load.
fn measured(
    load: &Arguments,
    testbed: &mut Testbed<'_>,
    outage: &mut Option<Outage>,
    step: Step,
) -> Result<(Phase, Ended)> {
    if let Step::During(work) = step {
        work.prepare(load, testbed).with_context(|| format!("before step `{}`", step.word()))?;
    }
    // Do not name the server processes, because a step may start and stop some.
    let cluster = Cluster { servers: Vec::new(), dir: None, ..testbed.described(load.protocol) };
    let taken = testbed.measure_during(load, &cluster, |testbed| {
        testbed.sleep(BEFORE)?;
        let start = Instant::now();
        take(load, testbed, outage, step).map(|name| (name, start.elapsed()))
    });
    let (ended, (name, took)) = taken.with_context(|| format!("step `{}`", step.word()))?;
    let report = &ended.report;
    let latency = &report.system.latency_us;
    let phase = Phase {
        step: name,
        nodes: testbed.cluster.file().nodes.len(),
        step_ms: u64::try_from(took.as_millis()).unwrap_or(u64::MAX),
        operations: report.system.operations,
        errors: report.system.errors,
        p50_us: latency.p50,
        p99_us: latency.p99,
        max_us: latency.max,
    };
    Ok((phase, ended))
}

/// Executes a step and returns its name. `outage` holds the follower that is away from one step to the next.
fn take(load: &Arguments, testbed: &mut Testbed<'_>, outage: &mut Option<Outage>, step: Step) -> Result<String> {
    let cluster = &mut testbed.cluster;
    let log = |line: &str| eprintln!("  {line}");
    let oldest = || cluster.file().nodes.iter().map(|node| node.id).min().context("the cluster has no nodes");
    match step {
        Step::Steady => {
            testbed.sleep(STEADY)?;
            Ok(format!("{} nodes, no change", testbed.cluster.file().nodes.len()))
        }
        Step::During(work) => work.take(load, testbed),
        Step::Add => {
            let id = cluster.add_node(None, TIMEOUT, log)?;
            Ok(format!("add node {id}"))
        }
        Step::RemoveOldest => {
            let id = oldest()?;
            cluster.remove_node(id, TIMEOUT, log)?;
            Ok(format!("remove node {id}"))
        }
        Step::ReplaceWiped => {
            let old = oldest()?;
            cluster.kill(old)?;
            let data = cluster.data_directory(old);
            fs::remove_dir_all(&data).with_context(|| format!("cannot wipe {}", data.display()))?;
            let id = cluster.add_node(Some(old), TIMEOUT, log)?;
            Ok(format!("wipe node {old}, replace it by {id}"))
        }
        Step::Sleep | Step::Kill => {
            let (way, does) = match step {
                Step::Sleep => (OutageKind::Sleep, "sleeps"),
                _ => (OutageKind::Kill, "is down"),
            };
            let id = outage.insert(Outage::begin(testbed, way)?).node;
            testbed.sleep(OUTAGE)?;
            Ok(format!("node {id} {does}"))
        }
        Step::Wake | Step::Start => {
            let Outage { node, behind, .. } = outage.take().context("no node is away")?.end(testbed, LAG_MAX)?;
            let does = if matches!(step, Step::Wake) { "wakes" } else { "starts" };
            Ok(format!("node {node} {does}, {behind} entries behind"))
        }
    }
}

fn table(phases: &[Phase]) -> Grid {
    let mut table = Grid::new(["step", "nodes", "time", "operations", "failed", "p50", "p99", "max"]);
    for phase in phases {
        let latencies = [phase.p50_us, phase.p99_us, phase.max_us].map(time);
        let mut row = vec![phase.step.clone(), phase.nodes.to_string(), format!("{:.1} s", phase.step_ms as f64 / 1e3)];
        row.extend([phase.operations.to_string(), phase.errors.to_string()]);
        row.extend(latencies);
        table.row(row);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_steps_go_from_three_to_seven_and_back() {
        let mut nodes = vec![3_i32];
        for step in GROW {
            let change = match step {
                Step::Add => 1,
                Step::RemoveOldest => -1,
                _ => 0,
            };
            nodes.push(nodes[nodes.len() - 1] + change);
        }
        assert_eq!((nodes.iter().max(), nodes.iter().min(), nodes.last()), (Some(&7), Some(&3), Some(&3)));
    }

    #[test]
    fn each_step_has_a_directory_of_its_own() {
        let command = <BenchArgs as clap::Args>::augment_args(clap::Command::new("bench")).no_binary_name(true);
        let matches = command.get_matches_from(["--output", "results"]);
        let bench = <BenchArgs as clap::FromArgMatches>::from_arg_matches(&matches).expect("it is understood");
        for steps in [&GROW[..], &OUTAGES, &BACKGROUND] {
            let mut dirs = outputs(steps, &bench);
            assert_eq!(dirs[0], Some(PathBuf::from("results/01-steady")));
            dirs.sort_unstable();
            dirs.dedup();
            assert_eq!(dirs.len(), steps.len());
        }
    }

    #[test]
    fn a_row_for_each_step() {
        let phase = Phase {
            step: "add node 4".to_owned(),
            nodes: 4,
            step_ms: 1_500,
            operations: 9,
            errors: 0,
            p50_us: 700.0,
            p99_us: 4_200.0,
            max_us: 9_000.0,
        };
        let text = table(&[phase]).text();
        assert!(text.contains("add node 4") && text.contains("1.5 s") && text.contains("4.20 ms"), "{text}");
    }
}
