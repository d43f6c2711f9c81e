//! The report as text: the details first, and then what was asked for: rate, percentiles and verdict.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use ringraft_load::arrivals::Arrivals;
use ringraft_load::figures::{LatencyPercentiles, count, time};
use ringraft_load::nodes::{EventKind, NODE_SLACK_S, RunEvent};
use ringraft_load::steps;
use ringraft_load::targets::error_texts::by_frequency;
use ringraft_page::{Grid, printable};

use crate::reporting::report::{BenchReport, NodeReport, SystemReport, is_generator_limit};

/// More events than this are only counted.
const EVENTS_SHOWN_MAX: usize = 6;

/// The most texts of errors that are shown.
const TEXTS_SHOWN_MAX: usize = 3;

/// What to do instead when a system cannot keep up with an open loop.
const BEHIND_ADVICE: &str = "at a rate beyond the system, latency is mostly queueing. Measure its highest rate with --closed, \
    or its highest rate below 10 ms with `ringraft bench sweep --search`";

pub(crate) fn format(report: &BenchReport) -> String {
    let columns = columns(report);
    let mut lines = vec![head(report), host(report), grid(&columns, plain_rows(ROWS_OF_COST, &columns)).text()];
    for system in report.systems() {
        lines.extend(notes(system));
        lines.extend(system.steps.as_ref().map(steps::format));
        lines.extend(events(system));
    }
    lines.extend([String::new(), grid(&columns, result_rows(&columns)).text()]);
    lines.extend(comparisons(report));
    lines.extend(report.systems().flat_map(warnings));
    lines.extend(report.systems().flat_map(|system| named(system, system.verdict.clone())));
    if is_overloaded(&report.system) {
        lines.extend(named(&report.system, [BEHIND_ADVICE.to_owned()]));
    }
    lines.extend(named(&report.system, report.system.unused_cores.clone()));
    lines.push(report.system.goal().1);
    lines.extend(verification(report));
    printable(&lines.join("\n"))
}

/// Whether the system fell behind an open loop, and neither the generator nor a failure or a stall explains that.
fn is_overloaded(system: &SystemReport) -> bool {
    let has_failure = system.events.listed.iter().any(|event| event.kind == EventKind::Election);
    let is_explained = system.generator.limit.is_some() || system.keeps_up_outside_stalls;
    system.is_behind() && !is_explained && !has_failure
}

/// The violations, and then each system's verdict.
pub(crate) fn verification(report: &BenchReport) -> Vec<String> {
    let verified = || report.systems().filter_map(|it| Some((it.target.name(), it.verification.as_ref()?)));
    let violations =
        verified().filter(|it| !it.1.violation.is_empty()).map(|it| format!("{}: {}", it.0, it.1.violation.join("\n")));
    violations.chain(verified().map(|it| it.1.verdict(it.0))).collect()
}

/// The ratios to the rivals and to the floor.
pub(crate) fn comparisons(report: &BenchReport) -> Vec<String> {
    let mut text = String::new();
    for (ratio, rival) in report.ratios.iter().zip(&report.rivals) {
        let is_limited = is_generator_limit(&report.system, rival);
        let part = |name: &str, value: Option<f64>| value.map_or(String::new(), |v| format!("  {name} {v:.2}x"));
        let _ = writeln!(
            text,
            "{} / {}:{}{}{}{}{}",
            report.system.target.name(),
            ratio.rival.name(),
            part("throughput", ratio.achieved),
            part("p50", ratio.p50),
            part("p99", ratio.p99),
            part("server CPU", ratio.server_cpu),
            if is_limited { "  (no ratio of rates or latencies: the generator was the limit)" } else { "" },
        );
    }
    if let Some(floor) = &report.floor {
        let _ = writeln!(
            text,
            "floor: flush of 4 KiB {} + loopback round trip {} = {}; the median put takes {:.1} times that",
            time(floor.flush_us),
            time(floor.round_trip_us),
            time(floor.sum_us()),
            report.system.latency_us.p50 / floor.sum_us(),
        );
        let _ = writeln!(
            text,
            "floor of {} nodes on this one disk: flush of a majority {} + two round trips = {}; {:.1} times that",
            report.system.nodes,
            time(floor.majority_flush_us),
            time(floor.replicated_us()),
            report.system.latency_us.p50 / floor.replicated_us(),
        );
    }
    text.lines().map(String::from).collect()
}

/// The load in one line.
pub(crate) fn head(report: &BenchReport) -> String {
    let BenchReport { system, run, .. } = report;
    let load = if system.mode == "open" {
        format!(
            "open loop{}, {} ops/s offered",
            if system.arrivals == Some(Arrivals::Poisson) { " with Poisson arrivals" } else { "" },
            count(system.asked_ops_s.map_or(system.offered_ops_s, |asked| asked as f64))
        )
    } else {
        format!("closed loop, {} clients x {} outstanding", system.clients, system.pipeline)
    };
    let sizes = Some(system.value_bytes_max).filter(|max| *max > system.value_bytes);
    let generators = match (system.generator.processes, system.generator.threads) {
        (_, ..=1) => String::new(),
        (1, threads) => format!(" by {threads} threads"),
        (processes, threads) => format!(" by {threads} threads of {processes} generators"),
    };
    format!(
        "{load}{generators}; {}, {} B values, {} keys; window {} s after {} s of warm-up{}{}{}",
        system.load_in_words(run),
        sizes.map_or(system.value_bytes.to_string(), |max| format!("{} to {max}", system.value_bytes)),
        count(run.keys as f64),
        system.duration_s,
        run.warmup_s,
        if run.repeat > 1 { format!(", {} rounds", run.repeat) } else { String::new() },
        run.steal_ordered_percent.map_or(String::new(), |percent| format!("; --steal takes {percent}% of each core")),
        if run.interrupted { "; STOPPED EARLY" } else { "" },
    )
}

type TableRow = (&'static str, fn(&SystemReport) -> String);

const ROWS: &[TableRow] = &[
    ("offered ops/s", |s| count(s.offered_ops_s)),
    ("achieved ops/s", |s| count(s.achieved_ops_s)),
    ("operations", |s| count(s.operations as f64)),
    ("errors", |s| count(s.errors as f64)),
    ("latency p50", |s| time(s.latency_us.p50)),
    ("latency p90", |s| time(s.latency_us.p90)),
    ("latency p99", |s| time(s.latency_us.p99)),
    ("latency p99.9", |s| time(s.latency_us.p999)),
    ("latency p99.99", |s| time(s.latency_us.p9999)),
    ("latency max", |s| time(s.latency_us.max)),
    ("service p50", |s| time(s.service_us.p50)),
    ("service p99", |s| time(s.service_us.p99)),
];

const ROWS_OF_COST: &[TableRow] = &[
    ("server CPU us/op", |s| number(s.server_cpu_us_per_op)),
    ("generator CPU us/op", |s| number(s.generator_cpu_us_per_op)),
    ("machine CPU us/op", |s| number(s.machine_cpu_us_per_op)),
    ("device writes/op (whole device)", |s| number(s.device_writes_per_op)),
    ("device bytes/op (whole device)", |s| number(s.device_written_bytes_per_op)),
    ("device flushes/op (whole device)", |s| number(s.device_flushes_per_op)),
    ("server RSS", |s| s.server_rss_bytes.map_or(none(), |bytes| format!("{:.1} MiB", bytes as f64 / 1_048_576.0))),
    ("nodes / groups", |s| format!("{} / {}", s.nodes, s.groups.map_or(none(), |groups| groups.to_string()))),
    ("connections", |s| s.connections.to_string()),
    ("protocol", |s| s.protocol.to_owned()),
];

/// A system under its heading.
type Column<'a> = (&'a str, &'a SystemReport);

fn columns(report: &BenchReport) -> Vec<Column<'_>> {
    report.systems().map(|system| (system.target.name(), system)).collect()
}

/// All figures of a report in one table, with a column for each system.
pub(crate) fn rows(report: &BenchReport) -> Grid {
    figures(&columns(report))
}

/// All figures of these systems in one table.
pub(crate) fn figures(columns: &[Column<'_>]) -> Grid {
    grid(columns, [result_rows(columns), plain_rows(ROWS_OF_COST, columns)].concat())
}

fn grid(columns: &[Column<'_>], rows: Vec<Vec<String>>) -> Grid {
    Grid { rows, ..Grid::new(std::iter::once("").chain(columns.iter().map(|column| column.0))) }
}

fn row(name: &str, columns: &[Column<'_>], read: impl Fn(&SystemReport) -> String) -> Vec<String> {
    std::iter::once(name.to_owned()).chain(columns.iter().map(|column| read(column.1))).collect()
}

fn plain_rows(rows: &[TableRow], columns: &[Column<'_>]) -> Vec<Vec<String>> {
    rows.iter().map(|(name, read)| row(name, columns, read)).collect()
}

/// The rows with rates, errors and latencies.
fn result_rows(columns: &[Column<'_>]) -> Vec<Vec<String>> {
    let systems = || columns.iter().map(|column| column.1);
    let mut rows = plain_rows(ROWS, columns);
    let kinds: BTreeSet<_> = systems().flat_map(SystemReport::kinds).map(|kind| kind.0).collect();
    if kinds.len() > 1 {
        for kind in kinds {
            rows.push(row(&format!("{} latency p50 / p99", columns[0].1.label(kind)), columns, |system| {
                let found = system.kinds().into_iter().find(|found| found.0 == kind);
                found.map_or(none(), |found| pair(&found.1.latency_us))
            }));
        }
    }
    for (position, command) in columns[0].1.commands.iter().enumerate() {
        let errors = |system: &SystemReport| system.commands.get(position).map_or(0, |command| command.errors);
        if systems().any(|system| errors(system) > 0) {
            rows.push(row(&format!("{} errors", command.command), columns, |system| count(errors(system) as f64)));
        }
    }
    if systems().any(|system| system.conflicts.is_some()) {
        rows.push(row("conflicts", columns, |system| {
            system.conflicts.map_or(none(), |conflicts| count(conflicts as f64))
        }));
    }
    rows
}

/// Settings and details of one system.
pub(crate) fn notes(system: &SystemReport) -> Vec<String> {
    let mut notes = Vec::new();
    if !system.settings.is_empty() {
        notes
            .push(system.settings.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(", "));
    }
    notes.extend(system.errors_by_kind.iter().map(|(kind, number)| format!("error {kind}: {}", count(*number as f64))));
    let texts = by_frequency(&system.error_texts).into_iter().take(TEXTS_SHOWN_MAX);
    notes.extend(texts.map(|(text, number)| format!("{} x {text}", count(number as f64))));
    if let Some(nodes @ [_, _, ..]) = system.per_node.as_deref() {
        notes.push(format!("per op, {}", nodes.iter().map(node).collect::<Vec<_>>().join("; ")));
    }
    if system.rounds.len() > 1 {
        let rates: Vec<String> = system.rounds.iter().map(|round| count(round.achieved_ops_s)).collect();
        notes.push(format!("ops/s by round: {}", rates.join("  ")));
        let tails: Vec<String> = system.rounds.iter().map(|round| time(round.p99_us)).collect();
        notes.push(format!("p99 by round: {}", tails.join("  ")));
    }
    named(system, notes)
}

/// The reasons to read the figures of one system with care.
pub(crate) fn warnings(system: &SystemReport) -> Vec<String> {
    let warnings = system.warnings.iter().map(|warning| format!("warning: {warning}"));
    let generator = system.generator.limit.iter().map(|why| format!("the generator was the limit: {why}"));
    named(system, warnings.chain(generator))
}

/// A line for each event, and one line that counts the others: those that recur outside of any stall, or all if they are many.
fn events(system: &SystemReport) -> Vec<String> {
    let SystemReport { events, stalls_s, .. } = system;
    let is_in_stall = |event: &RunEvent| {
        stalls_s.iter().any(|[from_s, to_s]| {
            event.at_s <= to_s + NODE_SLACK_S && from_s - NODE_SLACK_S <= event.at_s + event.length_s
        })
    };
    let recurs = |event: &RunEvent| events.listed.iter().filter(|other| topic(other) == topic(event)).count() > 1;
    let (mut shown, mut counted): (Vec<&RunEvent>, Vec<&RunEvent>) =
        events.listed.iter().partition(|event| is_in_stall(event) || !recurs(event));

    // A failover brings much routine work with it, which must not crowd out the failover itself.
    if shown.len() > EVENTS_SHOWN_MAX {
        counted
            .extend(shown.extract_if(.., |event| !matches!(event.kind, EventKind::Election | EventKind::SilentNode)));
    }
    if shown.len() > EVENTS_SHOWN_MAX {
        counted.append(&mut shown);
    }

    let mut counts: BTreeMap<Cow<'_, str>, u64> =
        events.unlisted.iter().map(|(kind, sum)| (kind.name().into(), sum.0)).collect();
    for event in counted {
        *counts.entry(topic(event)).or_default() += 1;
    }
    let mut lines: Vec<String> = shown.iter().map(|event| format!("at {:.1} s {}", event.at_s, event.text)).collect();
    if !counts.is_empty() {
        let counts: Vec<String> = counts.iter().map(|(topic, count)| format!("{count} x {topic}")).collect();
        lines.push(format!("events: {}", counts.join(", ")));
    }
    named(system, lines)
}

/// The name under which an event is counted.
fn topic(event: &RunEvent) -> Cow<'_, str> {
    match (event.kind, event.node) {
        (EventKind::Background, _) => event.text.as_str().into(),
        (EventKind::SlowFlush, Some(node)) => format!("slow flush of node {node}").into(),
        (kind, _) => kind.name().into(),
    }
}

fn named(system: &SystemReport, lines: impl IntoIterator<Item = String>) -> Vec<String> {
    lines.into_iter().map(|line| format!("{}: {line}", system.target.name())).collect()
}

fn node(node: &NodeReport) -> String {
    let flushes = node.log_flushes_per_op.map_or(String::new(), |flushes| format!(", {flushes:.2} flushes"));
    format!("node {}: {} us CPU{flushes}", node.node, number(node.cpu_us_per_op))
}

/// The machine in one line.
pub(crate) fn host(report: &BenchReport) -> String {
    let mut text = report.host.summary();
    for disk in &report.host.disks {
        let cache = disk.write_cache.as_deref().unwrap_or("unknown");
        let _ = write!(text, "; {} on {} ({}, cache {cache})", disk.filesystem, disk.device, disk.mount_point);
    }
    if let Some(steal) = report.system.steal_percent.filter(|steal| *steal >= 0.5) {
        let _ = write!(text, "; steal {steal:.1}%");
    }
    text
}

fn none() -> String {
    "-".to_owned()
}

fn number(value: Option<f64>) -> String {
    value.map_or(none(), |value| if value >= 100.0 { count(value) } else { format!("{value:.2}") })
}

fn pair(latency: &LatencyPercentiles) -> String {
    format!("{} / {}", time(latency.p50), time(latency.p99))
}
