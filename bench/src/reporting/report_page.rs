//! Lays out `report.html`, the page that shows one benchmark run.
//!
//! Most readers want only the result, and a few want every detail. So the page begins with the figures at a glance and
//! the verdict, goes on with the plots, and ends with the details. A run measures one system, the *first*, and may
//! compare it with *rivals*. With ringraft as the first system and etcd as a rival, the page is:
//!
//! ```text
//!   (summary)            [ringraft ops/s] [p50] [p99] [p99.9] [errors]          a [tile] is one large figure
//!                        [ringraft ops/s / etcd] [p50 / etcd] [p99 / etcd] [CPU / etcd] [errors of etcd]
//!                        the verdicts, and ringraft's warnings
//!   Over time            latency, throughput and heat maps
//!   Percentiles          latency by percentile
//!   Steps                where the time of a put went, if that was recorded
//!   Figures              the table of all figures, notes, and etcd's story and warnings
//!   Events of ringraft   one such section for each system that has events
//!   Run                  version, command and machine
//! ```
//!
//! Each section has a function that returns its blocks, and [`page`] puts them in order. A system's *story* is the
//! sentences on what happened in its run, which `story.rs` has written.

use std::time::{Duration, UNIX_EPOCH};

use ringraft_load::figures::{count, time};
use ringraft_load::nodes::EventKind;
use ringraft_load::steps::{self, StepsReport};
use ringraft_page::{Block, Grid, Page, Tile, Tone};

use super::pictures::{self, Plotted};
use super::report::{BenchReport, Ratio, SystemReport};
use super::table;

/// The maximum number of rows in a table of events.
const ROWS_MAX: usize = 100;
/// The last second of the year 9999, the latest time that `humantime` can format.
const UNIX_S_MAX: u64 = 253_402_300_799;
/// A ratio that differs from 1 by at most this much gets no colour, because rounds vary as much.
const RATIO_NOISE: f64 = 0.1;
/// The kinds of events that the machine causes, and not the nodes.
const MACHINE_EVENTS: [EventKind; 3] = [EventKind::Steal, EventKind::DiskStall, EventKind::OtherPrograms];
const HINT: &str = "Point at a plot for its values. Drag to zoom all plots over time, and double-click to go back. \
    A click in a legend hides or shows a series.";

/// Builds the page. `met` has a sentence for each condition of `--fail-if` that is met.
pub(super) fn page(report: &BenchReport, systems: &[Plotted<'_>], met: &[String]) -> Page {
    let mut blocks = summary_section(report, met);

    blocks.extend(over_time_section(systems));
    blocks.extend(percentiles_section(systems));
    if let Some(steps) = &report.system.steps {
        blocks.extend(steps_section(steps));
    }

    blocks.extend(figures_section(report));
    for system in report.systems() {
        blocks.extend(events_section(system));
    }
    blocks.extend(run_section(report));

    Page { title: "ringraft bench", blocks }
}

// The summary

/// The top of the page: the load in one line, the tiles, the verdicts, and the first system's warnings.
fn summary_section(report: &BenchReport, met: &[String]) -> Vec<Block> {
    let first = &report.system;
    let mut blocks = vec![Block::Note(table::head(report)), Block::Tiles(headline_tiles(first))];

    for (rival, ratio) in report.rivals.iter().zip(&report.ratios) {
        blocks.push(Block::Tiles(ratio_tiles(first, rival, ratio)));
    }

    blocks.extend(verdicts(report, met));
    for warning in table::warnings(first) {
        blocks.push(Block::Warning(warning));
    }
    blocks.extend(first.unused_cores.clone().map(Block::Note));
    blocks
}

/// Tiles with a system's throughput, latency and errors.
fn headline_tiles(report: &SystemReport) -> Vec<Tile> {
    let latency = report.latency_us;
    let operations = count(report.operations as f64);

    // Only an open loop asks for a rate.
    let offered = match report.asked_ops_s {
        Some(rate) => format!("of {} offered", count(rate as f64)),
        None => String::new(),
    };

    vec![
        tile(&format!("{} ops/s", report.target.name()), count(report.achieved_ops_s), offered),
        tile("p50", time(latency.p50), String::new()),
        tile("p99", time(latency.p99), String::new()),
        tile("p99.9", time(latency.p999), format!("max {}", time(latency.max))),
        errors_tile("errors", report.errors, format!("of {operations} operations")),
    ]
}

/// Tiles with the first system's figures divided by a rival's, and one with the rival's errors.
fn ratio_tiles(first: &SystemReport, rival: &SystemReport, ratio: &Ratio) -> Vec<Tile> {
    let name = rival.target.name();
    let rounds = rival.rounds.len();

    let ratio_tile = |what: &str, ratio: Option<f64>, better: Better, their_figure: String| {
        let value = ratio.map_or("-".to_owned(), |ratio| format!("{ratio:.2}×"));

        // With several rounds, omit the rival's own figure: it covers all rounds, so it would not match the median
        // ratio.
        let detail = if rounds > 1 { format!("median of {rounds} rounds") } else { format!("{name}: {their_figure}") };
        Tile { tone: ratio_tone(ratio, better), ..tile(&format!("{what} / {name}"), value, detail) }
    };

    let throughput = format!("{} ops/s", first.target.name());
    let their_cpu = rival.server_cpu_us_per_op.map_or("-".to_owned(), |us| format!("{us:.1} us"));
    vec![
        ratio_tile(&throughput, ratio.achieved, Better::Higher, count(rival.achieved_ops_s)),
        ratio_tile("p50", ratio.p50, Better::Lower, time(rival.latency_us.p50)),
        ratio_tile("p99", ratio.p99, Better::Lower, time(rival.latency_us.p99)),
        ratio_tile("CPU", ratio.server_cpu, Better::Lower, their_cpu),
        errors_tile(&format!("errors of {name}"), rival.errors, rival_remark(rival).to_owned()),
    ]
}

/// Which values of a figure are the better ones.
#[derive(Clone, Copy)]
enum Better {
    Higher,
    Lower,
}

/// The colour of a ratio: good if the first system is clearly better than the rival, and bad if it is clearly worse.
fn ratio_tone(ratio: Option<f64>, better: Better) -> Tone {
    let Some(ratio) = ratio else { return Tone::Plain };

    let is_clear = (ratio - 1.0).abs() > RATIO_NOISE;
    if !is_clear {
        return Tone::Plain;
    }

    match better {
        Better::Higher => Tone::of(ratio > 1.0),
        Better::Lower => Tone::of(ratio < 1.0),
    }
}

/// Points to a rival's stalls or warnings. They can distort the ratios, but stand far below them on the page.
fn rival_remark(rival: &SystemReport) -> &'static str {
    if !rival.stalls_s.is_empty() {
        "it stalled: see Figures"
    } else if !table::warnings(rival).is_empty() {
        "it has warnings: see Figures"
    } else {
        ""
    }
}

fn tile(name: &str, value: String, detail: String) -> Tile {
    Tile { name: name.to_owned(), value, detail, tone: Tone::Plain }
}

fn errors_tile(name: &str, errors: u64, detail: String) -> Tile {
    let tone = if errors == 0 { Tone::Plain } else { Tone::Bad };
    Tile { tone, ..tile(name, count(errors as f64), detail) }
}

/// The verdicts: checks of linearizability that did not pass, the first system's story, whether it reached its goal,
/// the conditions of `--fail-if` that are `met`, and the checks that passed.
fn verdicts(report: &BenchReport, met: &[String]) -> Vec<Block> {
    let mut blocks = Vec::new();

    // A check that has failed or is undecided comes first. Those that have passed share one line at the end.
    let mut passed = Vec::new();
    for system in report.systems() {
        let Some(verification) = &system.verification else { continue };
        let verdict = verification.verdict(system.target.name());
        if verification.linearizable == Some(true) {
            passed.push(verdict);
            continue;
        }

        blocks.push(Block::Verdict(Tone::Bad, verdict));
        if !verification.violation.is_empty() {
            blocks.push(Block::Lines(verification.violation.join("\n")));
        }
    }

    blocks.extend(story_blocks(report));
    blocks.push(goal_verdict(&report.system));
    for sentence in met {
        blocks.push(Block::Verdict(Tone::Bad, sentence.clone()));
    }

    if !passed.is_empty() {
        blocks.push(Block::Verdict(Tone::Good, passed.join("; ")));
    }
    blocks
}

/// The first system's story. Its most important sentence stands out, and the others follow as warnings.
fn story_blocks(report: &BenchReport) -> Vec<Block> {
    let Some((most_important, others)) = report.system.verdict.split_first() else { return Vec::new() };

    // In a comparison, a sentence must say which system it is about.
    let is_comparison = !report.ratios.is_empty();
    let prefix = if is_comparison { format!("{}: ", report.system.target.name()) } else { String::new() };

    let mut blocks = vec![Block::Verdict(Tone::Notable, format!("{prefix}{most_important}"))];
    for sentence in others {
        blocks.push(Block::Warning(format!("{prefix}{sentence}")));
    }
    blocks
}

/// Says whether a system did what was asked of it.
fn goal_verdict(system: &SystemReport) -> Block {
    let (is_reached, sentence) = system.goal();

    // A short stall need not show in the p99. Such a run reaches its goal, but does not get the colour of a good one.
    let has_stalled = !system.stalls_s.is_empty();
    let tone = if is_reached && has_stalled { Tone::Plain } else { Tone::of(is_reached) };
    Block::Verdict(tone, sentence)
}

// The plots

fn over_time_section(systems: &[Plotted<'_>]) -> Vec<Block> {
    let mut blocks = vec![
        Block::Heading("Over time".to_owned()),
        Block::Note(HINT.to_owned()),
        pictures::latency_over_time(systems).into(),
        pictures::throughput(systems).into(),
    ];
    blocks.extend(pictures::heat_maps(systems));
    blocks
}

fn percentiles_section(systems: &[Plotted<'_>]) -> Vec<Block> {
    vec![Block::Heading("Percentiles".to_owned()), pictures::by_percentile(systems).into()]
}

/// Shows where the time of a put went, as a plot and as a table.
fn steps_section(report: &StepsReport) -> Vec<Block> {
    let mut rows = steps::rows(report).into_iter().map(Vec::from);
    let head = rows.next().unwrap_or_default();
    let grid = Grid { head, rows: rows.collect() };

    vec![Block::Heading("Steps".to_owned()), pictures::steps(report), Block::Table(grid)]
}

// The details

/// The table of all figures, the notes on each system, the comparisons, and the rivals' stories and warnings.
fn figures_section(report: &BenchReport) -> Vec<Block> {
    let mut blocks = vec![Block::Heading("Figures".to_owned()), Block::Table(table::rows(report))];

    for system in report.systems() {
        for note in table::notes(system) {
            blocks.push(Block::Note(note));
        }
    }
    for comparison in table::comparisons(report) {
        blocks.push(Block::Note(comparison));
    }

    // The first system has its story and its warnings in the summary.
    for rival in &report.rivals {
        for sentence in &rival.verdict {
            blocks.push(Block::Warning(format!("{}: {sentence}", rival.target.name())));
        }
        for warning in table::warnings(rival) {
            blocks.push(Block::Warning(warning));
        }
    }
    blocks
}

/// A table with one row per event of the nodes. Events of the machine are only counted, because the plots show them.
fn events_section(system: &SystemReport) -> Vec<Block> {
    let mut blocks = Vec::new();

    // The sums cover all events, also those that get no row.
    let sums = system.events.sums();
    if !sums.is_empty() {
        blocks.push(Block::Heading(format!("Events of {}", system.target.name())));
    }

    // If there are too many rows, long events and those near a stall are preferred.
    let stalls: Vec<_> = system.stalls_s.iter().map(|[from, to]| *from..*to).collect();
    let mut shown = system.events.clone();
    shown.listed.retain(|event| !MACHINE_EVENTS.contains(&event.kind));
    shown.keep(ROWS_MAX, &stalls);

    let mut grid = Grid::new(["event", "second"]);
    for event in &shown.listed {
        grid.row([event.text.clone(), format!("{:.2}", event.at_s)]);
    }
    if !grid.rows.is_empty() {
        blocks.push(Block::Table(grid));
    }

    // A kind needs a sum only if the table does not have all of its events.
    for (kind, (number, seconds)) in sums {
        let are_some_dropped = shown.unlisted.contains_key(&kind);
        if MACHINE_EVENTS.contains(&kind) || are_some_dropped {
            blocks.push(Block::Note(sum_sentence(kind, number, seconds, are_some_dropped)));
        }
    }
    blocks
}

/// Sums up the events of one kind, such as "12 x steal, for 1.50 s in all".
fn sum_sentence(kind: EventKind, number: u64, seconds: f64, are_some_dropped: bool) -> String {
    // Some events, such as elections, have no length.
    let lasted = if seconds > 0.0 { format!(", for {seconds:.2} s") } else { String::new() };
    let remark = if are_some_dropped { "; only the most important are shown" } else { "" };
    format!("{number} x {}{lasted} in all{remark}", kind.name())
}

/// Says which version ran, when, with which command, and on which machine.
fn run_section(report: &BenchReport) -> Vec<Block> {
    // The time may come from a report file, which can hold any number.
    let started = UNIX_EPOCH + Duration::from_secs(report.run.started_unix_s.min(UNIX_S_MAX));
    let started = humantime::format_rfc3339_seconds(started);

    vec![
        Block::Heading("Run".to_owned()),
        Block::Note(format!("ringraft {}, started {started}", report.run.version)),
        Block::Note(report.run.command.join(" ")),
        Block::Note(table::host(report)),
    ]
}
