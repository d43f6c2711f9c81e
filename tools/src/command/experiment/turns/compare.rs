//! `ringraft bench compare`: whether one build of ringraft is faster or slower than another. It is `turns` with the
//! commands and the figures filled in, and a verdict on each figure.
//!
//! Invariant: a difference counts only if chance alone would produce it in fewer than one in ten comparisons.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use clap::Args;
use ringraft_bench::page::{Across, Block, Chart, Grid, Line, Page, Tile, Tone};
use ringraft_bench::{MedianRatio, hidden_words};
use ringraft_load::figures::median;
use serde::Serialize;

use super::contest::{Contender, Contest, ContestArgs, WITHHELD};
use crate::command::experiment::reports;

/// The positions of the builds in the contest.
const BEFORE: usize = 0;
const NOW: usize = 1;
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
    #[command(flatten)]
    contest: ContestArgs,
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
    /// Where a report has it.
    path: &'static str,
}

const FIGURES: [Figure; 4] = [
    Figure { name: "operations per second", more_is_better: true, path: "achieved_ops_s" },
    Figure { name: "latency p50, us", more_is_better: false, path: "latency_us.p50" },
    Figure { name: "latency p99, us", more_is_better: false, path: "latency_us.p99" },
    Figure { name: "CPU of the nodes per operation, us", more_is_better: false, path: "server_cpu_us_per_op" },
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum ComparisonVerdict {
    Better,
    Worse,
    /// The rounds do not show a difference; there may be a smaller one.
    NoDifference,
    /// The figure may describe a load generator.
    Withheld,
}

impl ComparisonVerdict {
    fn text(self) -> &'static str {
        match self {
            Self::Better => "better",
            Self::Worse => "worse",
            Self::NoDifference => "no difference shown",
            Self::Withheld => WITHHELD,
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
    /// The median of `now / before` over the rounds, and its confidence interval; absent if it is withheld.
    ratio: Option<f64>,
    ratio_low: Option<f64>,
    ratio_high: Option<f64>,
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
pub(in crate::command::experiment) fn run(arguments: &Compare, stop: &AtomicBool) -> Result<bool> {
    let builds = [contender(&arguments.before, arguments)?, contender(&arguments.now, arguments)?];
    if let Some(dir) = &arguments.output {
        reports::prepare_dir(dir, REPORT)?;
    }

    let contest = Contest::run(&builds, arguments.rounds, &[FIGURES[0].path.to_owned()], arguments.contest, stop)?;
    let comparison = compare(arguments, &contest);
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

fn contender(binary: &Path, arguments: &Compare) -> Result<Contender> {
    ensure!(binary.is_file(), "{} is not a file: expected the path of a ringraft binary", binary.display());
    Ok(Contender {
        shown: format!("{} bench", binary.display()),
        // A name without a slash would be searched in PATH.
        program: std::path::absolute(binary)?.into(),
        arguments: [&["bench".to_owned(), "--json".to_owned()], &arguments.bench_arguments[..]].concat(),
        has_own_group: true,
    })
}

fn compare(arguments: &Compare, contest: &Contest) -> Comparison {
    let mut warnings = BTreeSet::new();
    for (build, name) in [(BEFORE, "before"), (NOW, "now")] {
        warnings.extend(contest.warnings(build).iter().map(|text| format!("{name}: {text}")));
    }
    if contest.rounds() < arguments.rounds as usize {
        warnings.insert(format!("stopped early; a verdict needs {ROUNDS_MIN} rounds"));
    }

    let steal = |build| median(contest.values(build, "steal_percent")?);
    Comparison {
        before: arguments.before.clone(),
        now: arguments.now.clone(),
        bench_arguments: hidden_words(&arguments.bench_arguments),
        rounds: contest.rounds(),
        figures: FIGURES.iter().filter_map(|figure| compared(*figure, contest, arguments.tolerance)).collect(),
        steal_percent_before: steal(BEFORE),
        steal_percent_now: steal(NOW),
        warnings,
    }
}

/// `None` if a round lacks the figure, or has zero, which gives no ratio.
fn compared(figure: Figure, contest: &Contest, tolerance_percent: f64) -> Option<Compared> {
    let (before, now) = (contest.values(BEFORE, figure.path)?, contest.values(NOW, figure.path)?);
    if before.iter().chain(&now).any(|value| *value <= 0.0) {
        return None;
    }

    let ratio = contest.ratio([NOW, BEFORE], figure.path, CHANCE_MAX);

    // A generator can only make a build look slower than it is. So a build that it has not held back is truly worse than one
    // that it has, although nobody knows by how much.
    let measured = MedianRatio::of(std::iter::zip(now.clone(), before.clone()), CHANCE_MAX)?;
    let verdict = match judge(figure, measured, contest.rounds(), tolerance_percent) {
        ComparisonVerdict::Worse if !contest.was_limited(NOW) => ComparisonVerdict::Worse,
        _ if ratio.is_none() => ComparisonVerdict::Withheld,
        verdict => verdict,
    };

    Some(Compared {
        figure: figure.name,
        rounds: std::iter::zip(before.clone(), now.clone()).collect(),
        before: median(before)?,
        now: median(now)?,
        ratio: ratio.map(|it| it.ratio),
        ratio_low: ratio.map(|it| it.ratio_low),
        ratio_high: ratio.map(|it| it.ratio_high),
        verdict,
    })
}

fn judge(figure: Figure, ratio: MedianRatio, rounds: usize, tolerance_percent: f64) -> ComparisonVerdict {
    let is_large = rounds >= ROUNDS_MIN && (ratio.ratio - 1.0).abs() * 100.0 > tolerance_percent;
    match (ratio.ratio_low > 1.0, ratio.ratio_high < 1.0) {
        (true, _) if is_large && figure.more_is_better => ComparisonVerdict::Better,
        (_, true) if is_large && !figure.more_is_better => ComparisonVerdict::Better,
        (true, _) | (_, true) if is_large => ComparisonVerdict::Worse,
        _ => ComparisonVerdict::NoDifference,
    }
}

fn page(comparison: &Comparison) -> Page {
    let mut grid = Grid::new(["median of the rounds", "before", "now", "now / before", "interval", "now is"]);
    let (mut tiles, mut plots) = (Vec::new(), Vec::new());
    for figure in &comparison.figures {
        let value = |value: f64| if value < 100.0 { format!("{value:.1}") } else { format!("{value:.0}") };
        let verdict = if comparison.rounds < ROUNDS_MIN { "too few rounds" } else { figure.verdict.text() };
        let (name, verdict) = (figure.figure.to_owned(), verdict.to_owned());
        let shown = |ratio: Option<f64>| ratio.map_or("-".to_owned(), |ratio| format!("{ratio:.2}"));
        let (ratio, interval) =
            (shown(figure.ratio), format!("{} to {}", shown(figure.ratio_low), shown(figure.ratio_high)));
        let is_shown = matches!(figure.verdict, ComparisonVerdict::Better | ComparisonVerdict::Worse);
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
        let median = MedianRatio::of(ratios.iter().map(|ratio| (50.0 * ratio, 50.0)), CHANCE_MAX).unwrap();
        judge(figure, median, ratios.len(), 3.0)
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
    fn a_build_is_worse_without_a_ratio_if_only_the_other_one_was_held_back_by_its_generator() {
        let runs =
            |rate: u64, limit| vec![serde_json::json!({ "achieved_ops_s": rate, "generator": { "limit": limit } }); 5];
        for (limit_now, expected) in [(None, ComparisonVerdict::Worse), (Some("busy"), ComparisonVerdict::Withheld)] {
            let contest = Contest::of(vec![runs(100, Some("busy")), runs(50, limit_now)]);
            let Compared { ratio, verdict, .. } = compared(MORE, &contest, 3.0).unwrap();
            assert_eq!((ratio, verdict), (None, expected));
        }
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
