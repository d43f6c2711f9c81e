//! The benchmarks that do more than one load: one list, each of whose entries gives a [`Section`].
//!
//! `ringraft bench suite` runs several, each on its own local cluster, and writes one combined report. A flag such as
//! `ringraft bench --grow` runs one, with any load and cluster.
//!
//! Invariants: latency counts from the intended start. The files of earlier benchmarks are
//! kept if a later one fails. The exit code is 1 if any benchmark's checks fail.
//!
//! ```text
//!   for each name:  cluster ── load (+ concurrent actions) ── Section ──▶ DIR/NAME.txt
//!   at the end:     all sections ──▶ DIR/suite.json, DIR/suite.html, standard output
//! ```

mod background;
mod failover;
mod idle;
mod latency;
mod outage;
mod section;
mod slow_follower;
mod stale;
mod steps;

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, ensure};
use clap::{Args, ValueEnum};
use ringraft_bench::host::HostFacts;
use ringraft_bench::page::{Block, Page};
use ringraft_bench::{Arguments, duration};
use ringraft_tools::local_cluster::{Http, Shape};
use serde_json::{Map, Value, json};

use self::section::Section;
use super::reports::write;
use super::testbed::{Testbed, other_cluster};
use crate::command::shared::outcome::{COMPARE_FAILED, CommandOutcome};

/// The defaults of `--rounds` and `--absence`.
const ROUNDS: u32 = 5;
const ABSENCE: Duration = Duration::from_secs(10);

const EXAMPLES: &str = "\
Examples:
  ringraft bench suite                                            the first six, about three minutes
  ringraft bench suite write_latency read_latency --rate 10000 --duration 30s
  ringraft bench suite failover_time --rounds 20 --out results
  ringraft bench suite slow_follower_recovery --absence 30s
  ringraft bench suite --nodes 5 -- --log-level warn              more arguments for every node
  ringraft bench suite --json | jq '.benchmarks.failover_time.first_write_ms'

tools/docs/benchmarking.md says what each benchmark measures.

Exit code 0: no operation failed, every read was as fresh as required, and every follower caught up.";

/// The benchmarks, in the order in which they run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
#[value(rename_all = "snake_case")]
pub(super) enum Name {
    /// Puts at a fixed rate
    WriteLatency,
    /// Linearizable gets at a fixed rate
    ReadLatency,
    /// Deletes of keys that exist at a fixed rate
    DeleteLatency,
    /// Kills the leader (kill -9) under load; measures the time to the first write at the next leader
    FailoverTime,
    /// How old the results of reads are, and what reads cost, for each consistency
    StaleReads,
    /// A follower that was paused, and one that was killed, catch up under load
    SlowFollowerRecovery,
    /// Nodes join, leave and are replaced under load
    Grow,
    /// A follower is paused for 30 s, and one is killed, under load
    Outage,
    /// Snapshots, a backup, a mass expiry and restarts under load
    Background,
    /// The processor time of idle groups, and how soon all have a leader
    Idle,
}

/// What a benchmark is given beside its cluster.
struct Plan {
    load: Arguments,
    /// How often the leader is killed.
    rounds: u32,
    /// How long a follower is away.
    absence: Duration,
}

impl Name {
    fn run(self, plan: &Plan, testbed: &mut Testbed<'_>) -> Result<Section> {
        match self {
            Self::WriteLatency => latency::write(plan, testbed),
            Self::ReadLatency => latency::read(plan, testbed),
            Self::DeleteLatency => latency::delete(plan, testbed),
            Self::FailoverTime => failover::run(plan, testbed),
            Self::StaleReads => stale::run(plan, testbed),
            Self::SlowFollowerRecovery => slow_follower::run(plan, testbed),
            Self::Grow => steps::run("grow", &steps::GROW, plan, testbed),
            Self::Outage => steps::run("outage", &steps::OUTAGES, plan, testbed),
            Self::Background => steps::run("background", &steps::BACKGROUND, plan, testbed),
            Self::Idle => idle::run(plan, testbed),
        }
    }
}

/// Runs one benchmark with the load and the cluster of `ringraft bench`, and prints its result.
pub(super) fn run_alone(name: Name, load: &Arguments, mut testbed: Testbed<'_>) -> Result<CommandOutcome> {
    let section = name.run(&Plan { load: load.clone(), rounds: ROUNDS, absence: ABSENCE }, &mut testbed);
    let common = [testbed.caveats.clone(), load.warnings.clone()].concat();
    let stopped = testbed.stop();
    let section = section?;

    let warnings: Vec<String> = common.iter().cloned().chain(section.own_warnings(&common)).collect();
    if load.json {
        let mut all = section.to_json();
        all["version"] = json!(env!("CARGO_PKG_VERSION"));
        all["host"] = json!(section.host);
        all["warnings"] = json!(warnings);
        println!("{all}");
    } else {
        println!("{}", section_text(&section, warnings));
    }

    stopped?;
    Ok(if section.has_violation { COMPARE_FAILED } else { CommandOutcome::of(section.problems.is_empty()) })
}

fn section_text(section: &Section, warnings: Vec<String>) -> String {
    let blocks = section.all_blocks().into_iter().chain(warnings.into_iter().map(Block::Warning)).collect();
    Page { title: "", blocks }.text()
}

/// Runs several benchmarks, each on its own temporary cluster; reports as text, JSON and one page with plots.
#[derive(Clone, Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Suite {
    /// Benchmarks to run [default: the first six]
    #[arg(value_enum, value_name = "NAME")]
    names: Vec<Name>,
    /// Operations per second; each is sent when it is due, even if the cluster is slow
    #[arg(long, value_name = "N", default_value_t = 2_000, value_parser = clap::value_parser!(u64).range(10..=1_000_000))]
    rate: u64,
    /// How long to measure each latency, for example 10s or 1m
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = duration::parse)]
    duration: Duration,
    /// Warm-up: how long to load before measuring
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = duration::parse)]
    warmup: Duration,
    /// Size of a value in bytes
    #[arg(long, value_name = "BYTES", default_value_t = 128, value_parser = clap::value_parser!(u32).range(8..=1_048_576))]
    value_size: u32,
    /// Number of distinct keys
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    keys: u64,
    /// How often failover_time kills the leader
    #[arg(long, value_name = "N", default_value_t = ROUNDS, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// How long slow_follower_recovery stops the follower
    #[arg(long, value_name = "TIME", default_value = format!("{ABSENCE:?}"), value_parser = duration::parse)]
    absence: Duration,
    /// Seed of the random keys, values and order
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Nodes of each cluster
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u64).range(3..=7))]
    nodes: u64,
    /// Directory for NAME.txt, suite.json and suite.html
    #[arg(long, value_name = "DIR", default_value = ".results/benchmark")]
    out: PathBuf,
    /// Where to create the temporary clusters; must be on a real disk [default: the temporary directory, or the current
    /// directory if that one is in memory]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Print suite.json instead of text
    #[arg(long)]
    json: bool,
    /// More arguments for every node, after `--`
    #[arg(last = true, value_name = "NODE ARGUMENTS")]
    node_arguments: Vec<String>,
}

impl Suite {
    /// An open loop of puts, as the command line describes it.
    fn plan(&self) -> Plan {
        let mut load = Arguments::default();
        load.keeps_samples = true;
        load.bench.rate = self.rate;
        load.bench.duration = self.duration;
        load.bench.warmup = self.warmup;
        load.bench.seed = self.seed;
        load.bench.value_size = self.value_size;
        load.bench.keys = self.keys;
        Plan { load, rounds: self.rounds, absence: self.absence }
    }

    fn shape(&self) -> Shape {
        Shape {
            nodes: self.nodes,
            groups: 1,
            shards: 1,
            base_port: None,
            http: Http::Off,
            hosts: Vec::new(),
            node_arguments: [&["--lease-reads=on".to_owned()][..], &self.node_arguments].concat(),
            secure: false,
        }
    }

    /// The selected benchmarks in run order, without duplicates.
    fn chosen(&self) -> Vec<Name> {
        let is_chosen = |name: &Name| self.names.contains(name) || (self.names.is_empty() && *name < Name::Grow);
        Name::value_variants().iter().copied().filter(is_chosen).collect()
    }
}

/// The results, with command, time and machine.
struct SuiteReport {
    generated_utc: String,
    command: String,
    host: HostFacts,
    warnings: Vec<String>,
    sections: Vec<Section>,
    is_whole: bool,
}

/// Caveats that apply to all figures.
const CAVEATS: [&str; 5] = [
    "Latency runs from the moment an operation was meant to start, so that a stall shows in every operation it delayed \
     (no coordinated omission). Times are of the client, over loopback.",
    "Tails (p95, p99 and beyond) vary from run to run by the jitter of the scheduler, the disk and whatever else the \
     machine does. Compare medians of several runs on the same machine.",
    "All nodes and the load generator share the processors and one disk. CPU per operation is that of all nodes together.",
    "Heap allocations of the server processes are not counted here. That the leader's shard makes none for a put is \
     tested: cargo test -p ringraft-engine --test suite allocations.",
    "Units: ops/s is operations per second, us microseconds (1e-6 s), ms milliseconds (1e-3 s), MiB 1,048,576 bytes.",
];

/// Runs the selected benchmarks and returns whether all their checks passed.
pub(super) fn run(suite: &Suite, stop: &AtomicBool) -> Result<bool> {
    ensure!(!suite.duration.is_zero() && !suite.absence.is_zero(), "--duration and --absence must be longer than zero");
    fs::create_dir_all(&suite.out).with_context(|| format!("cannot make {}", suite.out.display()))?;
    let mut report = SuiteReport {
        generated_utc: ringraft_access::rfc3339(SystemTime::now()),
        command: std::env::args().collect::<Vec<_>>().join(" "),
        host: HostFacts::default(),
        warnings: warnings().into_iter().chain(other_cluster(suite.dir.as_deref())).collect(),
        sections: Vec::new(),
        is_whole: false,
    };
    for name in suite.chosen() {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        match one(name, suite, &mut report.warnings, stop) {
            Err(_) if stop.load(Ordering::Relaxed) => break,
            section => report.sections.push(section?),
        }
    }
    report.is_whole = report.sections.len() == suite.chosen().len();
    report.warnings.extend((!report.is_whole).then(|| "stopped early".to_owned()));
    ensure!(!report.sections.is_empty(), "stopped before anything was measured");
    report.host = report.sections[0].host.clone();
    let as_json = serde_json::to_string_pretty(&report.to_json())?;
    write(&suite.out, "suite.json", &(as_json.clone() + "\n"))?;
    write(&suite.out, "suite.html", &report.page().html())?;
    if suite.json {
        println!("{as_json}");
    } else {
        println!("{}\n\nfiles: {}", report.page().text(), suite.out.display());
    }
    super::reports::name_page(&suite.out, "suite.html");
    Ok(report.is_good() && !stop.load(Ordering::Relaxed))
}

fn one(name: Name, suite: &Suite, warnings: &mut Vec<String>, stop: &AtomicBool) -> Result<Section> {
    let label = name.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned());
    eprintln!("{label}: a cluster of {} nodes", suite.nodes);
    let mut testbed = Testbed::start(suite.dir.as_deref(), None, &suite.shape(), stop)?;
    warnings.retain(|warning| !testbed.caveats.contains(warning));
    warnings.extend_from_slice(&testbed.caveats);
    let section = name.run(&suite.plan(), &mut testbed).with_context(|| format!("{label} gave no figures"))?;
    ensure!(!testbed.is_stopped(), "{label} was interrupted");
    let own: Vec<String> = section.own_warnings(&testbed.caveats).map(|text| format!("{label}, {text}")).collect();
    warnings.extend_from_slice(&own);

    let text = section_text(&section, [testbed.caveats.clone(), own].concat());
    testbed.stop()?;
    write(&suite.out, &format!("{label}.txt"), &(text + "\n"))?;
    Ok(section)
}

fn warnings() -> Vec<String> {
    let slow = "This binary was built without optimisation: its figures say nothing about ringraft.";
    if cfg!(debug_assertions) { vec![slow.to_owned()] } else { Vec::new() }
}

impl SuiteReport {
    fn is_good(&self) -> bool {
        self.is_whole && self.sections.iter().all(|section| section.problems.is_empty())
    }

    fn machine(&self) -> String {
        let mut text = self.host.summary();
        for disk in &self.host.disks {
            let cache = disk.write_cache.as_deref().unwrap_or("unknown");
            text.push_str(&format!("; {} on {} (write cache: {cache})", disk.filesystem, disk.device));
        }
        text
    }

    fn to_json(&self) -> Value {
        let benchmarks: Map<String, Value> =
            self.sections.iter().map(|section| (section.name.to_owned(), section.to_json())).collect();
        json!({
            "generated_utc": self.generated_utc,
            "version": env!("CARGO_PKG_VERSION"),
            "command": self.command,
            "host": self.host,
            "ok": self.is_good(),
            "warnings": self.warnings,
            "caveats": CAVEATS,
            "benchmarks": benchmarks,
        })
    }

    fn page(&self) -> Page {
        let command = format!("ringraft {}, {}", env!("CARGO_PKG_VERSION"), self.command);
        let facts = [format!("generated (UTC): {}", self.generated_utc), self.machine(), command];
        let mut blocks = Vec::from(facts.map(Block::Note));
        blocks.extend(self.warnings.iter().cloned().map(Block::Warning));
        blocks.extend(self.sections.iter().flat_map(Section::all_blocks));
        blocks.push(Block::Heading("How to read this".to_owned()));
        blocks.extend(CAVEATS.map(|caveat| Block::Note(format!("- {caveat}"))));
        Page { title: "ringraft bench suite", blocks }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Program {
        #[command(flatten)]
        suite: Suite,
    }

    fn parse(words: &[&str]) -> Result<Suite, clap::Error> {
        Program::try_parse_from(std::iter::once(&"suite").chain(words)).map(|program| program.suite)
    }

    #[test]
    fn names_are_chosen_once_and_in_order() {
        assert_eq!(parse(&[]).unwrap().chosen(), Name::value_variants()[..6]);
        assert_eq!(parse(&["idle", "grow"]).unwrap().chosen(), [Name::Grow, Name::Idle]);
        let some = parse(&["stale_reads", "write_latency", "stale_reads"]).unwrap();
        assert_eq!(some.chosen(), [Name::WriteLatency, Name::StaleReads]);
        assert!(parse(&["write-latency"]).is_err() && parse(&["--rate", "0"]).is_err());
        let with = parse(&["failover_time", "--", "--log-level", "debug"]).unwrap();
        assert_eq!(with.node_arguments, ["--log-level", "debug"]);
    }
}
