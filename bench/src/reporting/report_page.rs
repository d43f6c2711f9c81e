//! `report.html`: the figures at a glance and the verdict, then the plots, and then all details.

use std::time::{Duration, UNIX_EPOCH};

use ringraft_page::internal::{Block, Grid, Page, Tile, Tone};

use super::findings::{JudgedReport, JudgedSystem};
use super::pictures::{self, Plotted};
use super::report::Ratio;
use super::table;
use crate::figures::{count, time};
use crate::watch::nodes::EventKind;
use crate::watch::steps;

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
pub(super) fn page(report: &JudgedReport<'_>, systems: &[Plotted<'_>], met: &[String]) -> Page {
    let first = report.first;
    let mut blocks = vec![Block::Note(table::head(report)), Block::Tiles(headline_tiles(first))];
    let rivals = report.systems().skip(1).zip(report.ratios);
    blocks.extend(rivals.map(|(rival, ratio)| Block::Tiles(ratio_tiles(first, rival, ratio))));
    blocks.extend(verdicts(report, met));
    blocks.extend(table::warnings(first).into_iter().map(Block::Warning));

    blocks.extend([Block::Heading("Over time".to_owned()), Block::Note(HINT.to_owned())]);
    blocks.extend([pictures::latency_over_time(systems).into(), pictures::throughput(systems).into()]);
    blocks.extend(pictures::heat_maps(systems));
    blocks.extend([Block::Heading("Percentiles".to_owned()), pictures::by_percentile(systems).into()]);
    if let Some(report) = &first.report.steps {
        let mut rows = steps::rows(report).into_iter().map(Vec::from);
        let grid = Grid { head: rows.next().unwrap_or_default(), rows: rows.collect() };
        blocks.extend([Block::Heading("Steps".to_owned()), pictures::steps(report), Block::Table(grid)]);
    }
    blocks.extend([Block::Heading("Figures".to_owned()), Block::Table(table::rows(report))]);
    blocks.extend(report.systems().flat_map(table::notes).chain(table::comparisons(report)).map(Block::Note));
    for rival in report.systems().skip(1) {
        let sentences =
            rival.findings.verdict.iter().map(|sentence| format!("{}: {sentence}", rival.report.target.name()));
        blocks.extend(sentences.chain(table::warnings(rival)).map(Block::Warning));
    }
    blocks.extend(report.systems().flat_map(event_blocks));
    let started = UNIX_EPOCH + Duration::from_secs(report.run.started_unix_s.min(UNIX_S_MAX));
    let started = format!("ringraft {}, started {}", report.run.version, humantime::format_rfc3339_seconds(started));
    blocks.push(Block::Heading("Run".to_owned()));
    blocks.extend([started, report.run.command.join(" "), table::host(report)].map(Block::Note));
    Page { title: "ringraft bench", blocks }
}

fn tile(name: &str, value: String, detail: String) -> Tile {
    Tile { name: name.to_owned(), value, detail, tone: Tone::Plain }
}

fn headline_tiles(JudgedSystem { report, findings }: JudgedSystem<'_>) -> Vec<Tile> {
    let offered = findings.asked_ops_s.map(|rate| format!("of {} offered", count(rate as f64)));
    let (latency, operations) = (report.latency_us, count(report.operations as f64));
    let errors = tile("errors", count(report.errors as f64), format!("of {operations} operations"));
    vec![
        tile(&format!("{} ops/s", report.target.name()), count(report.achieved_ops_s), offered.unwrap_or_default()),
        tile("p50", time(latency.p50), String::new()),
        tile("p99", time(latency.p99), String::new()),
        tile("p99.9", time(latency.p999), format!("max {}", time(latency.max))),
        Tile { tone: if report.errors == 0 { Tone::Plain } else { Tone::Bad }, ..errors },
    ]
}

/// Tiles with the first system's figures divided by a rival's.
fn ratio_tiles(first: JudgedSystem<'_>, rival: JudgedSystem<'_>, ratio: &Ratio) -> Vec<Tile> {
    let (name, theirs) = (rival.report.target.name(), rival.report);
    let rounds = theirs.rounds.len();
    let compared = |what: &str, ratio: Option<f64>, is_more_better: bool, theirs: String| {
        let clear = ratio.filter(|ratio| (ratio - 1.0).abs() > RATIO_NOISE);
        let tone = clear.map_or(Tone::Plain, |ratio| Tone::of((ratio > 1.0) == is_more_better));
        let value = ratio.map_or("-".to_owned(), |ratio| format!("{ratio:.2}×"));
        // With several rounds, omit the rival's own figure: it covers all rounds, so it would not match the median
        // ratio.
        let detail = if rounds > 1 { format!("median of {rounds} rounds") } else { format!("{name}: {theirs}") };
        Tile { tone, ..tile(&format!("{what} / {name}"), value, detail) }
    };
    let cpu = theirs.server_cpu_us_per_op.map_or("-".to_owned(), |us| format!("{us:.1} us"));
    let remarks = match (rival.findings.stalls_s.is_empty(), table::warnings(rival).is_empty()) {
        (false, _) => "it stalled: see Figures",
        (true, false) => "it has warnings: see Figures",
        (true, true) => "",
    };
    let errors = tile(&format!("errors of {name}"), count(theirs.errors as f64), remarks.to_owned());
    vec![
        compared(&format!("{} ops/s", first.report.target.name()), ratio.achieved, true, count(theirs.achieved_ops_s)),
        compared("p50", ratio.p50, false, time(theirs.latency_us.p50)),
        compared("p99", ratio.p99, false, time(theirs.latency_us.p99)),
        compared("CPU", ratio.server_cpu, false, cpu),
        Tile { tone: if theirs.errors == 0 { Tone::Plain } else { Tone::Bad }, ..errors },
    ]
}

/// The verdict blocks: linearizability violations, the first system's story, and whether it reached its goal.
fn verdicts(report: &JudgedReport<'_>, met: &[String]) -> Vec<Block> {
    let (mut blocks, mut proved) = (Vec::new(), Vec::new());
    for system in report.systems() {
        let Some(found) = &system.findings.verification else { continue };
        let verdict = found.verdict(system.report.target.name());
        if found.linearizable == Some(true) {
            proved.push(verdict);
        } else {
            blocks.push(Block::Verdict(Tone::Bad, verdict));
            blocks.extend((!found.violation.is_empty()).then(|| Block::Lines(found.violation.join("\n"))));
        }
    }
    let story = &report.first.findings.verdict;
    let name =
        if report.ratios.is_empty() { String::new() } else { format!("{}: ", report.first.report.target.name()) };
    blocks.extend(story.first().map(|first| Block::Verdict(Tone::Notable, format!("{name}{first}"))));
    blocks.extend(story.iter().skip(1).map(|further| Block::Warning(format!("{name}{further}"))));
    let (is_reached, goal) = report.first.goal();
    let has_stalled = !report.first.findings.stalls_s.is_empty();
    blocks.push(Block::Verdict(if is_reached && has_stalled { Tone::Plain } else { Tone::of(is_reached) }, goal));
    blocks.extend(met.iter().map(|sentence| Block::Verdict(Tone::Bad, sentence.clone())));
    blocks.extend((!proved.is_empty()).then(|| Block::Verdict(Tone::Good, proved.join("; "))));
    blocks
}

/// A table with one row per event of the nodes. Events of the machine are only counted, because the plots show them.
fn event_blocks(system: JudgedSystem<'_>) -> Vec<Block> {
    let mut shown = system.findings.events.clone();
    let all = shown.sums();
    let stalls: Vec<_> = system.findings.stalls_s.iter().map(|[from, to]| *from..*to).collect();
    shown.listed.retain(|event| !MACHINE_EVENTS.contains(&event.kind));
    shown.keep(ROWS_MAX, &stalls);
    let mut grid = Grid::new(["event", "second"]);
    shown.listed.iter().for_each(|event| grid.row([event.text.clone(), format!("{:.2}", event.at_s)]));
    let counted = all.iter().filter(|&(kind, _)| MACHINE_EVENTS.contains(kind) || shown.unlisted.contains_key(kind));
    let counted = counted.map(|(kind, (number, seconds))| {
        let lasted = if *seconds > 0.0 { format!(", for {seconds:.2} s") } else { String::new() };
        let some = if shown.unlisted.contains_key(kind) { "; only the most important are shown" } else { "" };
        Block::Note(format!("{number} x {}{lasted} in all{some}", kind.name()))
    });
    let heading = (!all.is_empty()).then(|| Block::Heading(format!("Events of {}", system.report.target.name())));
    let table = (!grid.rows.is_empty()).then_some(Block::Table(grid));
    heading.into_iter().chain(table).chain(counted).collect()
}
