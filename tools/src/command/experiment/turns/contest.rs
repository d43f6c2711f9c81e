//! Runs commands in turns, and compares the figures of their reports. `turns` and `compare` differ only in what they
//! run, and in how they show the result.
//!
//! Invariants: the order of the commands alternates between rounds. Figures are compared within a round, because a
//! machine's speed varies over time.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, Output};
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use ringraft_bench::{MedianRatio, hidden_in_message, in_turns};
use serde_json::Value;

use crate::command::experiment::reports;

/// What stands in place of a ratio that [`Contest::is_withheld`].
pub(super) const WITHHELD: &str = "no ratio: the generator was the limit";

/// The flags that `turns` and `compare` share.
#[derive(Clone, Copy, Debug, Args)]
pub(super) struct ContestArgs {
    /// Give ratios of rates and latencies even if a load generator was the limit. They then describe generator and servers
    /// together, as when these share their cores
    #[arg(long)]
    with_generator: bool,
}

/// A command that prints a JSON object as its last line.
pub(super) struct Contender {
    /// Its name in messages, without credentials.
    pub(super) shown: String,
    pub(super) program: OsString,
    pub(super) arguments: Vec<String>,
    /// Whether it must get a ^C only once, from this process. A release that gets it twice does not clean up.
    pub(super) has_own_group: bool,
}

impl Contender {
    /// `None` if it was stopped.
    fn run(&self, figures: &[String], stop: &AtomicBool) -> Result<Option<Value>> {
        let mut command = Command::new(&self.program);
        command.args(&self.arguments);
        if self.has_own_group {
            command.process_group(0);
        }
        reports::output(&mut command, "running", stop)?.map(|output| report_of(&output, figures)).transpose()
    }
}

fn figure(report: &Value, path: &str) -> Option<f64> {
    report.pointer(&format!("/{}", path.replace('.', "/")))?.as_f64()
}

fn report_of(output: &Output, figures: &[String]) -> Result<Value> {
    let printed = String::from_utf8_lossy(&output.stdout);
    let report = serde_json::from_str::<Value>(printed.trim_end().lines().last().unwrap_or_default());

    if !output.status.success() {
        let report = report.unwrap_or_default();
        match (report["refused"].as_str(), report["errors"].as_u64()) {
            (Some(refused), _) => bail!("{refused}"),
            (None, Some(errors @ 1..)) => bail!("{errors} operations failed: {}", report["errors_by_kind"]),
            _ => bail!("{}: {}", output.status, hidden_in_message(String::from_utf8_lossy(&output.stderr).trim())),
        }
    }

    let report = report.context("its last line is not JSON")?;
    for path in figures {
        figure(&report, path).with_context(|| format!("its JSON has no number at {path}"))?;
    }
    Ok(report)
}

/// The results of the rounds that all commands have completed.
pub(super) struct Contest {
    /// For each command, the report of each round.
    pub(super) reports: Vec<Vec<Value>>,
    arguments: ContestArgs,
}

impl Contest {
    /// Runs until all rounds are done, or a run is stopped. Every report must have the `figures`.
    pub(super) fn run(
        contenders: &[Contender],
        rounds: u32,
        figures: &[String],
        arguments: ContestArgs,
        stop: &AtomicBool,
    ) -> Result<Self> {
        let mut goes_on = true;
        let results = in_turns(contenders.len(), rounds, |round, index| {
            if !goes_on {
                return Ok(None);
            }
            let turn = format!("round {} of {rounds}: {}", round + 1, contenders[index].shown);
            eprintln!("{turn}");
            contenders[index].run(figures, stop).inspect(|report| goes_on = report.is_some()).context(turn)
        })?;

        let whole = results.iter().map(|own| own.iter().flatten().count()).min().unwrap_or(0);
        ensure!(whole > 0, "stopped in round 1 of {rounds}");
        let reports = results.into_iter().map(|own| own.into_iter().flatten().take(whole).collect()).collect();
        Ok(Self { reports, arguments })
    }

    #[cfg(test)]
    pub(super) fn of(reports: Vec<Vec<Value>>) -> Self {
        Self { reports, arguments: ContestArgs { with_generator: false } }
    }

    pub(super) fn rounds(&self) -> usize {
        self.reports[0].len()
    }

    /// A command's figure in each round; `None` if a round lacks it.
    pub(super) fn values(&self, command: usize, path: &str) -> Option<Vec<f64>> {
        self.reports[command].iter().map(|report| figure(report, path)).collect()
    }

    /// Whether a figure of two commands may describe a load generator, and not the systems. One such run is enough: a
    /// generator without reserve in one run may be close to that in the next, unnoticed.
    pub(super) fn is_withheld(&self, commands: [usize; 2], path: &str) -> bool {
        let is_of_pace =
            ["ops_s", "latency_us", "service_us", "p50_us", "p99_us"].iter().any(|name| path.contains(name));
        is_of_pace && commands.iter().any(|command| self.was_limited(*command)) && !self.arguments.with_generator
    }

    /// Whether a command's generator was the limit in any run, for any system.
    pub(super) fn was_limited(&self, command: usize) -> bool {
        let rivals = self.reports[command].iter().filter_map(|report| report["rivals"].as_array()).flatten();
        self.reports[command].iter().chain(rivals).any(|system| system["generator"]["limit"].is_string())
    }

    /// The first command's figure divided by the second's. `chance` is how often the interval may miss the true median.
    pub(super) fn ratio(&self, commands: [usize; 2], path: &str, chance: f64) -> Option<MedianRatio> {
        if self.is_withheld(commands, path) {
            return None;
        }
        MedianRatio::of(std::iter::zip(self.values(commands[0], path)?, self.values(commands[1], path)?), chance)
    }

    /// The reasons to read a command's figures with care.
    pub(super) fn warnings(&self, command: usize) -> BTreeSet<String> {
        self.reports[command].iter().flat_map(reports::caveats).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn one_run_at_the_limit_of_its_generator_withholds_rates_and_latencies_but_not_the_cpu() {
        let run = |limit: Option<&str>| json!({ "achieved_ops_s": 2, "get": { "latency_us": { "p99": 2 } }, "server_cpu_us_per_op": 2, "generator": { "limit": limit } });
        let reports = vec![vec![run(None); 2], vec![run(None), run(Some("busy"))], vec![run(None); 2]];
        let mut contest = Contest::of(reports);

        let paths = ["achieved_ops_s", "get.latency_us.p99", "server_cpu_us_per_op"];
        let has_ratios = |contest: &Contest, pair| paths.map(|path| contest.ratio(pair, path, 0.05).is_some());
        assert_eq!(has_ratios(&contest, [0, 1]), [false, false, true]);
        assert_eq!(has_ratios(&contest, [0, 2]), [true; 3]);

        contest.arguments.with_generator = true;
        assert_eq!(has_ratios(&contest, [0, 1]), [true; 3]);
    }
}
