//! `ringraft bench sweep`: latency and CPU from an idle system to one that cannot keep up.
//!
//! Invariant: each rate has a run of its own, on a new temporary cluster unless `--endpoints` names one, so no rate suffers
//! from the one before it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;
use ringraft_bench::duration;
use ringraft_bench::figures::{count, time};
use ringraft_bench::internal::{Across, Block, Chart, Grid, KEEPS_UP, Line, Page, Tile, Tone};
use serde::Serialize;

use super::reports::{self, System};
use crate::command::shared::outcome::Usage;

/// The flags of `ringraft bench` that name another system. Each takes one value.
const RIVAL_FLAGS: [&str; 3] = ["--etcd", "--redis", "--valkey"];
const LIMIT_COLOUR: u32 = 0xb3_141f;
const REPORT: &str = "sweep.json";

const EXAMPLES: &str = "\
Examples:
  ringraft bench sweep
      the curve of a temporary cluster, in rounds of 30 s
  ringraft bench sweep --rates 1000,10000,100000 --output results -- --duration 10s --nodes 5
      three rates for a cluster of five nodes; figures and plots go to the folder results
  ringraft bench sweep -- --duration 10s --redis 127.0.0.1:6379
      the same load for Redis, in the same table
  ringraft bench sweep --before old/ringraft -- --duration 10s
      an earlier build too, in turns with this one";

/// Measures latency and CPU at rising rates, and says up to which rate each system keeps its p99 below a limit.
#[derive(Clone, Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Sweep {
    /// Operations per second, from low to high. The sweep ends early when no system keeps up
    #[arg(long, value_name = "N,..", value_delimiter = ',', value_parser = clap::value_parser!(u64).range(1..=10_000_000),
        default_value = "1000,2000,5000,10000,20000,50000,100000,200000")]
    rates: Vec<u64>,
    /// The p99 that a system must keep, for example 10ms
    #[arg(long, value_name = "TIME", default_value = "10ms", value_parser = duration::parse)]
    limit: Duration,
    /// Also measure this earlier build of ringraft at each rate, on a temporary cluster of its own
    #[arg(long, value_name = "BINARY")]
    before: Option<PathBuf>,
    /// Write sweep.html, sweep.json, latency.svg and cpu.svg to this folder
    #[arg(long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Print the report as one JSON object
    #[arg(long)]
    json: bool,
    /// Arguments for `ringraft bench`, after `--`; `ringraft bench --help` lists them
    #[arg(last = true, value_name = "BENCH ARGUMENTS")]
    bench_arguments: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
struct Point {
    /// The offered rate, in operations per second.
    rate: u64,
    systems: Vec<System>,
}

impl Point {
    fn keeps_up(&self, system: &System) -> bool {
        system.errors == 0 && system.achieved_ops_s >= KEEPS_UP * self.rate as f64
    }
}

#[derive(Debug, Serialize)]
struct Curve<'a> {
    bench_arguments: &'a [String],
    p99_limit_us: u64,
    /// The highest rate that each system sustains within the limit; absent if there is none.
    highest_rate: BTreeMap<String, u64>,
    points: Vec<Point>,
}

pub(super) fn run(arguments: &Sweep, stop: &AtomicBool) -> Result<()> {
    if arguments.before.is_some() && arguments.bench_arguments.iter().any(|word| word.starts_with("--endpoints")) {
        return Err(Usage::of("with --before, each build starts its own cluster: leave out --endpoints").into());
    }
    if let Some(folder) = &arguments.output {
        reports::prepare_folder(folder, REPORT)?;
    }
    let binary = std::env::current_exe().context("cannot find the own binary")?;
    let mut rates = arguments.rates.clone();
    rates.sort_unstable();
    rates.dedup();
    let mut points = Vec::new();
    for rate in rates {
        eprintln!("{rate} operations/s ...");
        let load = [[String::from("--rate"), rate.to_string()].as_slice(), &arguments.bench_arguments].concat();
        let report =
            reports::run(&binary, &load).with_context(|| format!("the run with {rate} operations/s failed"))?;
        let mut systems = vec![report.system];
        if let Some(before) = arguments.before.as_ref().filter(|_| !stop.load(Ordering::Relaxed)) {
            let failed = || format!("the run of {} with {rate} operations/s failed", before.display());
            let system = reports::run(before, &without_rivals(&load)).with_context(failed)?.system;
            systems.push(System { target: format!("{}, before", system.target), ..system });
        }
        ensure!(!stop.load(Ordering::Relaxed), "stopped at {rate} operations/s");
        let point = Point { rate, systems: [systems, report.rivals].concat() };
        let is_last = !point.systems.iter().any(|system| point.keeps_up(system));
        points.push(point);
        if is_last {
            break;
        }
    }
    let p99_limit_us = u64::try_from(arguments.limit.as_micros())?;
    let highest_rate = highest(&points, p99_limit_us as f64);
    let curve = Curve { bench_arguments: &arguments.bench_arguments, p99_limit_us, highest_rate, points };
    let as_json = serde_json::to_string_pretty(&curve)?;
    let page = page(&curve, arguments.limit);
    let written = arguments.output.as_ref().map_or(Ok(()), |folder| write(folder, &curve, &as_json, &page));
    println!("{}", if arguments.json { as_json } else { page.text() });
    written
}

/// Removes the other systems from arguments of `ringraft bench`, so that they are measured only once at each rate.
fn without_rivals(arguments: &[String]) -> Vec<String> {
    let (mut words, mut kept) = (arguments.iter(), Vec::new());
    while let Some(word) = words.next() {
        match word.split_once('=') {
            Some((flag, _)) if RIVAL_FLAGS.contains(&flag) => {}
            None if RIVAL_FLAGS.contains(&word.as_str()) => _ = words.next(),
            _ => kept.push(word.clone()),
        }
    }
    kept
}

fn highest(points: &[Point], limit_us: f64) -> BTreeMap<String, u64> {
    let mut highest = BTreeMap::new();
    for point in points {
        for system in point.systems.iter().filter(|system| point.keeps_up(system) && system.latency_us.p99 <= limit_us)
        {
            highest.insert(system.target.clone(), point.rate);
        }
    }
    highest
}

/// A plot with one line for each system.
fn chart(points: &[Point], title: &str, y: &str, value: impl Fn(&System) -> Option<f64>) -> Chart {
    let line = |(place, system): (usize, &System)| {
        let values = points.iter().map(|point| Some((point.rate as f64, value(point.systems.get(place)?)?)));
        Line::new(&system.target, Line::colour_of(&system.target), values.flatten().collect())
    };
    let lines = points.first().into_iter().flat_map(|first| first.systems.iter().enumerate()).map(line).collect();
    Chart { lines, ..Chart::new(title, Across::Rate, y) }
}

fn latency(points: &[Point]) -> Chart {
    let mut tail = chart(points, "Latency at rising rates", "latency, ms", |system| Some(system.latency_us.p99 / 1e3));
    let medians = chart(points, "", "", |system| Some(system.latency_us.p50 / 1e3)).lines;
    tail.lines.iter_mut().for_each(|line| line.name += " p99");
    tail.lines.extend(medians.into_iter().map(|line| Line { name: line.name + " p50", dash: 1, ..line }));
    tail
}

fn cpu(points: &[Point]) -> Chart {
    chart(points, "CPU of the servers at rising rates", "us per operation", |system| system.server_cpu_us_per_op)
}

fn write(folder: &Path, curve: &Curve<'_>, as_json: &str, page: &Page) -> Result<()> {
    reports::write(folder, REPORT, &format!("{as_json}\n"))?;
    reports::write(folder, "latency.svg", &latency(&curve.points).svg()?)?;
    reports::write(folder, "cpu.svg", &cpu(&curve.points).svg()?)?;
    reports::write(folder, "sweep.html", &page.html())
}

fn page(curve: &Curve<'_>, limit: Duration) -> Page {
    let mut grid = Grid::new(["rate", "system", "answered/s", "errors", "p50", "p99", "server CPU, us/op", "steal"]);
    for point in &curve.points {
        for system in &point.systems {
            let optional =
                |value: Option<f64>, unit: &str| value.map_or(String::new(), |value| format!("{value:.1}{unit}"));
            grid.row([
                count(point.rate as f64),
                system.target.clone(),
                count(system.achieved_ops_s),
                count(system.errors as f64),
                time(system.latency_us.p50),
                time(system.latency_us.p99),
                optional(system.server_cpu_us_per_op, ""),
                optional(system.steal_percent, "%"),
            ]);
        }
    }
    let (mut tiles, mut verdicts) = (Vec::new(), Vec::new());
    for name in curve.points.first().into_iter().flat_map(|point| &point.systems).map(|system| &system.target) {
        let highest = curve.highest_rate.get(name);
        let value = highest.map_or("-".to_owned(), |rate| count(*rate as f64));
        let detail = format!("the highest rate with a p99 of at most {limit:?}");
        tiles.push(Tile { name: format!("{name} ops/s"), value, detail, tone: Tone::Plain });
        verdicts.push(Block::Note(match highest {
            Some(rate) => format!("{name} answers {rate} operations/s with a p99 of at most {limit:?}."),
            None => format!("{name} keeps a p99 of at most {limit:?} at none of these rates."),
        }));
    }
    let mut blocks =
        vec![Block::Note(format!("ringraft bench --rate N {}", curve.bench_arguments.join(" "))), Block::Tiles(tiles)];
    let systems = curve.points.iter().flat_map(|point| &point.systems);
    let warnings = systems.flat_map(|system| system.warnings.iter().map(|text| format!("{}: {text}", system.target)));
    blocks.extend(BTreeSet::from_iter(warnings).into_iter().map(Block::Warning));
    let mut latency = latency(&curve.points);
    let level = curve.points.iter().map(|point| (point.rate as f64, limit.as_secs_f64() * 1e3));
    latency.lines.push(Line { dash: 2, ..Line::new("limit", LIMIT_COLOUR, level.collect()) });
    blocks.extend([latency.into(), cpu(&curve.points).into(), Block::Table(grid)]);
    Page { title: "ringraft bench sweep", blocks: [blocks, verdicts].concat() }
}

#[cfg(test)]
mod tests {
    use super::super::reports::ParsedLatency;
    use super::*;

    fn point(rate: u64, answered: f64, p99: f64) -> Point {
        let system = System {
            target: String::from("ringraft"),
            achieved_ops_s: answered,
            errors: 0,
            latency_us: ParsedLatency { p50: 1.0, p99 },
            server_cpu_us_per_op: (rate > 10).then_some(5.0),
            steal_percent: None,
            warnings: Vec::new(),
        };
        Point { rate, systems: vec![system] }
    }

    #[test]
    fn the_earlier_build_gets_the_load_without_the_other_systems() {
        let arguments = ["--redis", "a:1", "--protocol", "redis", "--etcd=b:2", "--nodes=5"].map(String::from);
        assert_eq!(without_rivals(&arguments), ["--protocol", "redis", "--nodes=5"]);
    }

    #[test]
    fn the_highest_rate_is_answered_in_time_and_whole() {
        let curve =
            [point(10, 10.0, 900.0), point(20, 19.5, 1_000.0), point(40, 39.0, 1_100.0), point(80, 60.0, 900.0)];
        assert_eq!(highest(&curve, 1_000.0), BTreeMap::from([(String::from("ringraft"), 20)]));
        assert!(highest(&curve, 100.0).is_empty());
        let cpu = cpu(&curve).lines;
        assert_eq!(cpu[0].points, [(20.0, 5.0), (40.0, 5.0), (80.0, 5.0)]);
    }
}
