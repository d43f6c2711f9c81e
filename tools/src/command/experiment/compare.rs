//! `ringraft bench compare`: whether one build of ringraft is faster or slower than another.
//!
//! Invariants: the builds take turns, and their order alternates between rounds. Figures are compared within a round,
//! because a machine's speed varies over time. A difference counts only if chance alone would produce it in fewer than
//! one in ten comparisons.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use clap::Args;
use ringraft_bench::figures::median;
use serde::Serialize;

use super::reports::{self, System};
use crate::command::shared::table;

/// The significance level: the accepted rate of false positives.
const CHANCE_MAX: f64 = 0.1;
/// Above this CPU steal, latencies say more about the host than about the builds.
const STEAL_PERCENT: f64 = 5.0;

const EXAMPLES: &str = "\
Examples:
  ringraft bench compare old/ringraft target/release/ringraft
      the default load, 10,000 puts/s for 30 s, six times for each build
  ringraft bench compare old/ringraft target/release/ringraft --rounds 9 -- --closed --clients 256 --duration 5s
      as many puts as 256 clients can make, in nine short rounds

Exit code 0: the second build is not worse. 1: it is worse in at least one figure, or a run failed.
Close other programs before you compare.";

/// Compares two builds of ringraft under the same load: they take turns, and the report has a verdict for each figure.
#[derive(Clone, Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Compare {
    /// The binary to compare with, for example that of the last release
    #[arg(value_name = "BEFORE")]
    before: PathBuf,
    /// The binary to judge
    #[arg(value_name = "NOW")]
    now: PathBuf,
    /// Number of rounds, at least 5; each runs both builds once. More rounds show smaller differences
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u32).range(5..=1_000))]
    rounds: u32,
    /// Ignore differences of up to this many percent
    #[arg(long, value_name = "PERCENT", default_value_t = 3.0, value_parser = percent)]
    tolerance: f64,
    /// Print the comparison as one JSON object
    #[arg(long)]
    json: bool,
    /// Arguments for `ringraft bench` of both builds, after `--`; `ringraft bench --help` lists them
    #[arg(last = true, value_name = "BENCH ARGUMENTS")]
    bench_arguments: Vec<String>,
}

fn percent(text: &str) -> Result<f64, String> {
    let value: f64 = text.parse().map_err(|_| format!("`{text}` is no number"))?;
    if (0.0..=100.0).contains(&value) { Ok(value) } else { Err(String::from("it must be between 0 and 100")) }
}

/// A metric of a run. Higher is better for throughput, lower for all others.
#[derive(Clone, Copy, Debug)]
struct Figure {
    name: &'static str,
    more_is_better: bool,
    of: fn(&System) -> Option<f64>,
}

const FIGURES: [Figure; 4] = [
    Figure { name: "operations per second", more_is_better: true, of: |run| Some(run.achieved_ops_s) },
    Figure { name: "latency p50, us", more_is_better: false, of: |run| Some(run.latency_us.p50) },
    Figure { name: "latency p99, us", more_is_better: false, of: |run| Some(run.latency_us.p99) },
    Figure { name: "CPU of the nodes per operation, us", more_is_better: false, of: |run| run.server_cpu_us_per_op },
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum ComparisonVerdict {
    Better,
    Worse,
    /// The rounds do not show a difference; there may be a smaller one.
    NoDifference,
}

impl ComparisonVerdict {
    fn text(self) -> &'static str {
        match self {
            Self::Better => "better",
            Self::Worse => "worse",
            Self::NoDifference => "no difference shown",
        }
    }
}

/// One figure of both builds.
#[derive(Clone, Debug, Serialize)]
struct Compared {
    figure: &'static str,
    /// Medians over the rounds.
    before: f64,
    now: f64,
    /// The median of `now / before` over the rounds, and its confidence interval.
    ratio: f64,
    ratio_low: f64,
    ratio_high: f64,
    verdict: ComparisonVerdict,
}

#[derive(Clone, Debug, Serialize)]
struct Comparison {
    before: PathBuf,
    now: PathBuf,
    bench_arguments: Vec<String>,
    rounds: usize,
    figures: Vec<Compared>,
    /// Medians over the rounds; absent if the kernel does not report steal.
    steal_percent_before: Option<f64>,
    steal_percent_now: Option<f64>,
}

/// Runs the comparison and returns whether `now` is no worse.
pub(super) fn run(arguments: &Compare, stop: &AtomicBool) -> Result<bool> {
    for binary in [&arguments.before, &arguments.now] {
        ensure!(binary.is_file(), "{} is no file: give the path of a ringraft binary", binary.display());
    }
    let mut rounds = Vec::new();
    for number in 1..=arguments.rounds {
        let one = |binary: &Path| {
            let run = run_once(binary, &arguments.bench_arguments);
            let run = run.with_context(|| format!("round {number}: {} bench failed", binary.display()))?;
            eprintln!(
                "round {number} of {}: {}: {:.0} operations/s, p99 {:.0} us",
                arguments.rounds,
                binary.display(),
                run.achieved_ops_s,
                run.latency_us.p99
            );
            Ok::<_, anyhow::Error>(run)
        };
        let pair = if number % 2 == 1 {
            let before = one(&arguments.before)?;
            (before, one(&arguments.now)?)
        } else {
            let now = one(&arguments.now)?;
            (one(&arguments.before)?, now)
        };
        ensure!(!stop.load(Ordering::Relaxed), "stopped in round {number} of {}", arguments.rounds);
        rounds.push(pair);
    }
    let comparison = compare(arguments, &rounds);
    if arguments.json {
        println!("{}", serde_json::to_string_pretty(&comparison)?);
    } else {
        tell(&comparison);
    }
    Ok(comparison.figures.iter().all(|figure| figure.verdict != ComparisonVerdict::Worse))
}

fn run_once(binary: &Path, bench_arguments: &[String]) -> Result<System> {
    let run = reports::run(binary, bench_arguments)?.system;
    ensure!(run.errors == 0, "{} operations failed", run.errors);
    Ok(run)
}

fn compare(arguments: &Compare, rounds: &[(System, System)]) -> Comparison {
    let figures = FIGURES.iter().filter_map(|figure| {
        let values = rounds.iter().map(|(before, now)| Some(((figure.of)(before)?, (figure.of)(now)?)));
        judge(*figure, &values.collect::<Option<Vec<_>>>()?, arguments.tolerance)
    });
    let steal =
        |of: fn(&(System, System)) -> Option<f64>| rounds.iter().map(of).collect::<Option<Vec<_>>>().and_then(median);
    Comparison {
        before: arguments.before.clone(),
        now: arguments.now.clone(),
        bench_arguments: arguments.bench_arguments.clone(),
        rounds: rounds.len(),
        figures: figures.collect(),
        steal_percent_before: steal(|(before, _)| before.steal_percent),
        steal_percent_now: steal(|(_, now)| now.steal_percent),
    }
}

/// `None`: a value is zero, and there is no ratio.
fn judge(figure: Figure, rounds: &[(f64, f64)], tolerance_percent: f64) -> Option<Compared> {
    if rounds.iter().any(|(before, now)| *before <= 0.0 || *now <= 0.0) {
        return None;
    }
    let mut ratios: Vec<f64> = rounds.iter().map(|(before, now)| now / before).collect();
    ratios.sort_by(f64::total_cmp);
    let outside = outside(ratios.len());
    let (low, high) = (ratios[outside], ratios[ratios.len() - 1 - outside]);
    let ratio = median(ratios)?;
    let is_large = (ratio - 1.0).abs() * 100.0 > tolerance_percent;
    let verdict = match (low > 1.0, high < 1.0) {
        (true, _) if is_large && figure.more_is_better => ComparisonVerdict::Better,
        (_, true) if is_large && !figure.more_is_better => ComparisonVerdict::Better,
        (true, _) | (_, true) if is_large => ComparisonVerdict::Worse,
        _ => ComparisonVerdict::NoDifference,
    };
    Some(Compared {
        figure: figure.name,
        before: median(rounds.iter().map(|(before, _)| *before).collect())?,
        now: median(rounds.iter().map(|(_, now)| *now).collect())?,
        ratio,
        ratio_low: low,
        ratio_high: high,
        verdict,
    })
}

/// The number of sorted ratios outside the confidence interval at each end. Uses the sign test: each ratio exceeds the
/// true median with probability one half, whatever the distribution.
fn outside(rounds: usize) -> usize {
    let mut chance = 2.0 * 0.5_f64.powi(rounds as i32); // that all ratios fall on one side
    let (mut sum, mut outside) = (chance, 0);
    while outside < rounds / 2 {
        chance *= (rounds - outside) as f64 / (outside + 1) as f64;
        sum += chance;
        if sum > CHANCE_MAX {
            break;
        }
        outside += 1;
    }
    outside
}

fn tell(comparison: &Comparison) {
    let mut table = table::headed(["median of the rounds", "before", "now", "now / before", "interval", "now is"]);
    for figure in &comparison.figures {
        let value = |value: f64| if value < 100.0 { format!("{value:.1}") } else { format!("{value:.0}") };
        table.add_row([
            figure.figure.to_owned(),
            value(figure.before),
            value(figure.now),
            format!("{:.2}", figure.ratio),
            format!("{:.2} to {:.2}", figure.ratio_low, figure.ratio_high),
            figure.verdict.text().to_owned(),
        ]);
    }
    println!("{table}");
    let steal = [comparison.steal_percent_before, comparison.steal_percent_now].map(Option::unwrap_or_default);
    if steal.iter().any(|steal| *steal >= STEAL_PERCENT) {
        println!(
            "The host took processor time away (steal: {:.0}% before, {:.0}% now). Trust the CPU per operation more than the \
             other figures.",
            steal[0], steal[1]
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MORE: Figure = FIGURES[0];
    const LESS: Figure = FIGURES[1];

    fn verdict(figure: Figure, ratios: &[f64]) -> ComparisonVerdict {
        let rounds: Vec<_> = ratios.iter().map(|ratio| (50.0, 50.0 * ratio)).collect();
        judge(figure, &rounds, 3.0).expect("no value is zero").verdict
    }

    #[test]
    fn a_difference_in_all_rounds_is_one() {
        let ratios = [1.2, 1.3, 1.1, 1.25, 1.4];
        assert_eq!(verdict(MORE, &ratios), ComparisonVerdict::Better);
        assert_eq!(verdict(LESS, &ratios), ComparisonVerdict::Worse);
        let ratios = ratios.map(|ratio| 1.0 / ratio);
        assert_eq!(
            (verdict(MORE, &ratios), verdict(LESS, &ratios)),
            (ComparisonVerdict::Worse, ComparisonVerdict::Better)
        );
    }

    #[test]
    fn what_changes_its_sign_or_is_within_the_tolerance_is_none() {
        assert_eq!(verdict(LESS, &[1.2, 1.3, 0.9, 1.25, 1.4]), ComparisonVerdict::NoDifference);
        assert_eq!(verdict(LESS, &[1.01, 1.02, 1.02, 1.03, 1.02]), ComparisonVerdict::NoDifference);
        assert_eq!(
            verdict(MORE, &[1.2, 1.3, 0.9, 1.25, 1.4, 1.2, 1.2, 1.3]),
            ComparisonVerdict::Better,
            "one of eight may differ"
        );
    }

    /// Matches the table of the sign test at a significance level of 0.1.
    #[test]
    fn more_rounds_leave_more_outside() {
        let expected = [(5, 0), (6, 0), (7, 0), (8, 1), (10, 1), (11, 2), (13, 3), (20, 5), (100, 41)];
        assert_eq!(expected.map(|(rounds, _)| (rounds, outside(rounds))), expected);
    }
}
