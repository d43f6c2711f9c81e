//! `ringraft bench compare`: whether one build of ringraft is faster or slower than another.
//!
//! Invariants: the builds take turns, and their order alternates between rounds. Figures are compared within a round,
//! because a machine's speed varies over time. A difference counts only if chance alone would produce it in fewer than
//! one in ten comparisons.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use clap::Args;
use ringraft_bench::page::{Across, Block, Chart, Grid, Line, Page, Tile, Tone};
use ringraft_bench::{MedianRatio, hidden_words};
use ringraft_load::figures::median;
use serde::Serialize;

use super::reports::{self, System};

/// The significance level: the accepted rate of false positives.
const CHANCE_MAX: f64 = 0.1;
/// Above this CPU steal, latencies say more about the host than about the builds.
const STEAL_PERCENT: f64 = 5.0;
/// The minimum number of rounds for a verdict. With fewer, chance alone would often put all ratios on one side of 1.
const ROUNDS_MIN: usize = 5;
const REPORT: &str = "compare.json";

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
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u32).range(ROUNDS_MIN as i64..=1_000))]
    rounds: u32,
    /// Ignore differences of up to this many percent
    #[arg(long, value_name = "PERCENT", default_value_t = 3.0, value_parser = percent)]
    tolerance: f64,
    /// Write compare.html and compare.json to this directory
    #[arg(long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Print the comparison as one JSON object
    #[arg(long)]
    json: bool,
    /// Arguments for `ringraft bench` of both builds, after `--`; `ringraft bench --help` lists them
    #[arg(last = true, value_name = "BENCH ARGUMENTS")]
    bench_arguments: Vec<String>,
}

fn percent(text: &str) -> Result<f64, String> {
    let value: f64 = text.parse().map_err(|_| format!("invalid value `{text}`: expected a number"))?;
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
    /// Before and now, in each round.
    rounds: Vec<(f64, f64)>,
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
    /// The warnings of all runs, each prefixed with its build.
    warnings: BTreeSet<String>,
}

/// Runs the comparison and returns whether `now` is no worse.
pub(super) fn run(arguments: &Compare, stop: &AtomicBool) -> Result<bool> {
    for binary in [&arguments.before, &arguments.now] {
        ensure!(binary.is_file(), "{} is not a file: expected the path of a ringraft binary", binary.display());
    }
    if let Some(dir) = &arguments.output {
        reports::prepare_dir(dir, REPORT)?;
    }
    let runs = reports::whole_rounds(2, arguments.rounds, |round, build| {
        let (binary, round) =
            ([&arguments.before, &arguments.now][build], format!("round {} of {}", round + 1, arguments.rounds));
        let report = reports::run(binary, &arguments.bench_arguments, &format!("{round}: {}", binary.display()), stop);
        let report = report.with_context(|| format!("{round}: {} bench failed", binary.display()))?;
        let Some(run) = report.into_iter().flatten().next() else { return Ok(None) };
        ensure!(run.errors == 0, "{round}: {} bench failed: {} operations failed", binary.display(), run.errors);
        eprintln!(
            "{round}: {}: {:.0} operations/s, p99 {:.0} us",
            binary.display(),
            run.achieved_ops_s,
            run.latency_us.p99
        );
        Ok(Some(run))
    })?;
    let comparison = compare(arguments, &std::iter::zip(runs[0].clone(), runs[1].clone()).collect::<Vec<_>>());
    let (as_json, page) = (serde_json::to_string_pretty(&comparison)?, page(&comparison));
    let written = arguments.output.as_ref().map_or(Ok(()), |dir| {
        reports::write(dir, REPORT, &format!("{as_json}\n"))?;
        reports::write(dir, "compare.html", &page.html())
    });
    println!("{}", if arguments.json { as_json } else { page.text() });
    if let (Some(dir), Ok(())) = (&arguments.output, &written) {
        reports::name_page(dir, "compare.html");
    }
    written.map(|()| {
        !stop.load(Ordering::Relaxed)
            && comparison.figures.iter().all(|figure| figure.verdict != ComparisonVerdict::Worse)
    })
}

fn compare(arguments: &Compare, rounds: &[(System, System)]) -> Comparison {
    let figures = FIGURES.iter().filter_map(|figure| {
        let values = rounds.iter().map(|(before, now)| Some(((figure.of)(before)?, (figure.of)(now)?)));
        judge(*figure, &values.collect::<Option<Vec<_>>>()?, arguments.tolerance)
    });
    let steal =
        |of: fn(&(System, System)) -> Option<f64>| rounds.iter().map(of).collect::<Option<Vec<_>>>().and_then(median);
    let runs = rounds.iter().flat_map(|(before, now)| [("before", before), ("now", now)]);
    Comparison {
        warnings: runs
            .flat_map(|(build, run)| run.warnings.iter().map(move |text| format!("{build}: {text}")))
            .chain(
                (rounds.len() < arguments.rounds as usize)
                    .then(|| format!("stopped early; a verdict needs {ROUNDS_MIN} rounds")),
            )
            .collect(),
        before: arguments.before.clone(),
        now: arguments.now.clone(),
        bench_arguments: hidden_words(&arguments.bench_arguments),
        rounds: rounds.len(),
        figures: figures.collect(),
        steal_percent_before: steal(|(before, _)| before.steal_percent),
        steal_percent_now: steal(|(_, now)| now.steal_percent),
    }
}

/// Compares one figure, given as (before, now) for each round. Returns `None` if a value is zero, which gives no ratio.
fn judge(figure: Figure, rounds: &[(f64, f64)], tolerance_percent: f64) -> Option<Compared> {
    if rounds.iter().any(|(before, now)| *before <= 0.0 || *now <= 0.0) {
        return None;
    }
    let MedianRatio { ratio, ratio_low: low, ratio_high: high } =
        MedianRatio::of(rounds.iter().map(|(before, now)| (*now, *before)), CHANCE_MAX)?;
    let is_large = rounds.len() >= ROUNDS_MIN && (ratio - 1.0).abs() * 100.0 > tolerance_percent;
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
        rounds: rounds.to_vec(),
    })
}

fn page(comparison: &Comparison) -> Page {
    let mut grid = Grid::new(["median of the rounds", "before", "now", "now / before", "interval", "now is"]);
    let (mut tiles, mut plots) = (Vec::new(), Vec::new());
    for figure in &comparison.figures {
        let value = |value: f64| if value < 100.0 { format!("{value:.1}") } else { format!("{value:.0}") };
        let verdict = if comparison.rounds < ROUNDS_MIN { "too few rounds" } else { figure.verdict.text() };
        let (name, verdict) = (figure.figure.to_owned(), verdict.to_owned());
        let (ratio, interval) =
            (format!("{:.2}", figure.ratio), format!("{:.2} to {:.2}", figure.ratio_low, figure.ratio_high));
        let is_shown = figure.verdict != ComparisonVerdict::NoDifference;
        let tone = if is_shown { Tone::of(figure.verdict == ComparisonVerdict::Better) } else { Tone::Plain };
        tiles.push(Tile {
            name: name.clone(),
            value: format!("{ratio}×"),
            detail: format!("{interval}: {verdict}"),
            tone,
        });
        grid.row([name, value(figure.before), value(figure.now), ratio, interval, verdict]);
        let line = |name, system, of: fn(&(f64, f64)) -> f64| {
            let points = (1..).map(f64::from).zip(figure.rounds.iter().map(of));
            Line::new(name, Line::colour_of(system), points.collect())
        };
        let lines = vec![line("now", "ringraft", |round| round.1), line("before", "", |round| round.0)];
        plots.push(Chart { lines, logarithmic: false, ..Chart::new(figure.figure, Across::Round, "") }.into());
    }
    let Comparison { before, now, rounds, bench_arguments, .. } = comparison;
    let about =
        format!("{} / {}, in {rounds} rounds of: bench {}", now.display(), before.display(), bench_arguments.join(" "));
    let mut blocks = vec![Block::Note(about), Block::Tiles(tiles), Block::Table(grid)];
    let [before, now] = [comparison.steal_percent_before, comparison.steal_percent_now].map(Option::unwrap_or_default);
    if before.max(now) >= STEAL_PERCENT {
        blocks.push(Block::Warning(format!(
            "The host took processor time away (steal: {before:.0}% before, {now:.0}% now). Trust the CPU per operation \
             more than the other figures."
        )));
    }
    blocks.extend(comparison.warnings.iter().cloned().map(Block::Warning).chain(plots));
    Page { title: "ringraft bench compare", blocks }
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
}
