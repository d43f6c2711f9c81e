//! `ringraft chaos`: injects faults into clusters of real processes and checks their guarantees.
//!
//! Invariant: all processes, mounts and network namespaces are cleaned up at the end, even after ^C.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use ringraft_tools::chaos::load::LoadOptions;
use ringraft_tools::chaos::runner::{RunResult, RunVerdict, Runner};
use ringraft_tools::chaos::scenario::{ChaosScenario, SCENARIOS, find};
use ringraft_tools::chaos::setup::Environment;
use ringraft_tools::real_disk::directory_on_disk;
use serde_json::{Value, json};

use super::interrupt;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS, Usage};

const EXAMPLES: &str = "\
Examples:
  ringraft chaos --list
  ringraft chaos --scenario leader-kill-catchup
  ringraft chaos --scenario leader-kill --repeat 20          median and longest failover time
  ringraft chaos --short                                     a few scenarios, for every change
  ringraft chaos --scenario all --out chaos-results          keeps all logs and histories
  ringraft chaos --scenario power-loss,full-disk --json | jq '.runs[].verdict'

Some scenarios need root: partitions use network namespaces and nft, disk faults use FUSE, full disks use a loop \
mount. A scenario that cannot run here is skipped, and the reason is printed.

Exit code 0: every scenario passed or was skipped. Exit code 1: a scenario failed.";

/// Kills, pauses and partitions real nodes under load, breaks their disks, and checks the replies that clients got.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Chaos {
    /// Scenarios to run, separated by commas, or `all`.
    #[arg(long, value_delimiter = ',', required_unless_present_any = ["short", "list"])]
    scenario: Vec<String>,
    /// Run the short set of scenarios.
    #[arg(long, conflicts_with = "scenario")]
    short: bool,
    /// List the scenarios and what they need.
    #[arg(long)]
    list: bool,
    /// How often to run each scenario.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    repeat: u32,
    /// Number of clients.
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=64))]
    clients: u32,
    /// Mean pause of a client between two calls, in microseconds.
    #[arg(long, default_value_t = 4_000, value_parser = clap::value_parser!(u64).range(0..=10_000_000))]
    pause_us: u64,
    /// Seed of the random choices; each further run of a scenario uses the next seed.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Directory that keeps the steps, histories and logs of every run. Without it, only failed runs are kept, in a
    /// temporary directory.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Where to create the temporary directories of the nodes; must be on a real disk [default: the temporary
    /// directory, or the current directory if that one is in memory].
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Print one JSON object at the end; progress goes to standard error.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(arguments: &Chaos) -> Result<CommandOutcome> {
    if arguments.list {
        list(arguments.json);
        return Ok(SUCCESS);
    }
    let scenarios = chosen(arguments)?;
    let stop = interrupt::stop_flag()?;
    let executable = std::env::current_exe().context("cannot find the path of this program")?;
    let load = LoadOptions { clients: arguments.clients, pause_us: arguments.pause_us, seed: arguments.seed };
    let environment = Environment { executable: &executable, stop: &stop, load };
    let parent = arguments.dir.clone().unwrap_or_else(directory_on_disk);
    let mut runner = Runner::new(environment, &parent, arguments.out.as_deref(), arguments.json);
    let say = |line: &str| if arguments.json { eprintln!("{line}") } else { println!("{line}") };
    let mut results = Vec::new();
    'all: for scenario in scenarios {
        for number in 1..=arguments.repeat {
            say(&format!("{}: {}", scenario.name, scenario.about));
            let result = runner.run(scenario, number)?;
            say(&format!("{}\n", result.line()));
            let skipped = result.verdict == RunVerdict::Skipped;
            results.push(result);
            if stop.load(std::sync::atomic::Ordering::Relaxed) {
                break 'all;
            }
            if skipped {
                break;
            }
        }
    }
    if arguments.json {
        println!("{}", serde_json::to_string_pretty(&json!({ "runs": results, "failover": failover(&results) }))?);
    } else {
        print_totals(&results);
    }
    Ok(CommandOutcome::of(results.iter().all(|result| result.verdict != RunVerdict::Failed)))
}

fn chosen(arguments: &Chaos) -> Result<Vec<&'static ChaosScenario>> {
    if arguments.short {
        return Ok(SCENARIOS.iter().filter(|scenario| scenario.in_short_set).collect());
    }
    if arguments.scenario.iter().any(|name| name == "all") {
        return Ok(SCENARIOS.iter().collect());
    }
    let unknown = |name| Usage::of(format!("there is no scenario {name:?}; `ringraft chaos --list` names them")).into();
    arguments.scenario.iter().map(|name| find(name).ok_or_else(|| unknown(name))).collect()
}

fn list(as_json: bool) {
    for scenario in SCENARIOS.iter().filter(|_| !as_json) {
        let mut notes: Vec<&str> = scenario.setup.needs.iter().map(|need| need.word()).collect();
        notes.extend(scenario.in_short_set.then_some("short set"));
        let notes = if notes.is_empty() { String::new() } else { format!(" ({})", notes.join(", ")) };
        println!("{:<24} {}{notes}", scenario.name, scenario.about);
    }
    if as_json {
        println!("{}", SCENARIOS.iter().map(row).collect::<Value>());
    }
}

fn row(scenario: &ChaosScenario) -> Value {
    let needs: Vec<&str> = scenario.setup.needs.iter().map(|need| need.word()).collect();
    json!({
        "name": scenario.name,
        "about": scenario.about,
        "nodes": scenario.setup.nodes,
        "needs": needs,
        "short": scenario.in_short_set,
    })
}

/// Median and longest of all failovers, in milliseconds.
fn failover(results: &[RunResult]) -> Value {
    let mut times: Vec<u64> = results.iter().flat_map(|result| result.failovers_ms.iter().copied()).collect();
    times.sort_unstable();
    match times.last() {
        None => Value::Null,
        Some(longest) => json!({ "count": times.len(), "p50_ms": times[(times.len() - 1) / 2], "max_ms": longest }),
    }
}

fn print_totals(results: &[RunResult]) {
    let count = |verdict: RunVerdict| results.iter().filter(|result| result.verdict == verdict).count();
    println!(
        "{} ok, {} failed, {} skipped",
        count(RunVerdict::Ok),
        count(RunVerdict::Failed),
        count(RunVerdict::Skipped)
    );
    if let Value::Object(failover) = failover(results) {
        println!("failover: {} times, p50 {} ms, max {} ms", failover["count"], failover["p50_ms"], failover["max_ms"]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(failovers_ms: Vec<u64>) -> RunResult {
        RunResult {
            scenario: "leader-kill".to_owned(),
            run: 1,
            verdict: RunVerdict::Ok,
            reason: None,
            elapsed_ms: 1,
            seed: 1,
            failovers_ms,
            summary: None,
            steps: Vec::new(),
            folder: None,
        }
    }

    #[test]
    fn the_median_and_the_longest_failover() {
        let results = [result(vec![30]), result(vec![10, 20])];
        assert_eq!(failover(&results), json!({ "count": 3, "p50_ms": 20, "max_ms": 30 }));
        assert_eq!(failover(&[result(Vec::new())]), Value::Null);
    }
}
