//! The plots of a run. Line charts show all systems, but mark only the events of the first one.

use ringraft_load::figures::time;
use ringraft_load::nodes::{EventKind, RunEvent};
use ringraft_load::recorder::Recorder;
use ringraft_load::steps::{StepsReport, WriteStep};
use ringraft_load::timeline::Placed;
use ringraft_page::{Across, Block, Chart, Line, Mark, css};
use serde_json::{Value, json};

use super::report::SystemReport;

/// The rows of a heat map for each factor of ten.
const ROWS_PER_DECADE: f64 = 10.0;
/// The steps with their colours: grey for the client's side, violet for the network, and yellow for the disk.
const STEPS: [(WriteStep, &str, u32); 6] = [
    (WriteStep::Generator, "sent late", 0x9a_a5b1),
    (WriteStep::Round, "way to a leader, and wait for its batch", 0x5b_5f97),
    (WriteStep::Messages, "messages to a follower", 0x9f_a3d6),
    (WriteStep::BusyDisk, "disk is busy", 0xf2_cf7c),
    (WriteStep::Disk, "write and flush", 0xc9_9700),
    (WriteStep::Answer, "answer", 0x3d_4852),
];

/// The colours of the bands that mark steal, other programs and disk stalls: grey, violet and orange.
const STEAL_COLOUR: u32 = 0x5a_6675;
const PROGRAMS_COLOUR: u32 = 0x5b_5f97;
const DISK_COLOUR: u32 = 0xe6_9f00;
/// The opacity of the bands for steal and other programs.
const CPU_OPACITY: f64 = 0.1;
/// The opacity of the bands for disk stalls.
const DISK_OPACITY: f64 = 0.25;

/// A system with its histograms and its intervals.
pub(super) struct Plotted<'a> {
    pub(super) system: &'a SystemReport,
    pub(super) total: &'a Recorder,
    pub(super) intervals: Vec<Placed<'a>>,
}

/// Marks an event in a plot: an event of the machine as a band, an event of the nodes as a vertical line.
fn event_mark(event: &RunEvent) -> Mark {
    let line = Mark::moment(event.kind.name(), event.kind as usize, event.at_s).with_text(&event.text);
    let to_s = event.at_s + event.length_s;
    match event.kind {
        EventKind::Steal => line.band(to_s, STEAL_COLOUR, CPU_OPACITY),
        EventKind::OtherPrograms => line.band(to_s, PROGRAMS_COLOUR, CPU_OPACITY),
        EventKind::DiskStall | EventKind::SlowFlush => line.band(to_s, DISK_COLOUR, DISK_OPACITY),
        _ => line,
    }
}

impl Plotted<'_> {
    fn name(&self) -> &'static str {
        self.system.target.name()
    }

    fn line(&self, what: &str, dash: usize, points: Vec<(f64, f64)>) -> Line {
        Line { dash, ..Line::new(format!("{} {what}", self.name()).trim_end(), Line::colour_of(self.name()), points) }
    }

    fn marks(&self) -> Vec<Mark> {
        let stalls = self.system.stalls_s.iter().copied().map(Mark::stall);
        stalls.chain(self.system.events.listed.iter().map(event_mark)).collect()
    }

    /// A latency quantile in milliseconds over time. An interval without answers is drawn as a gap only during a stall,
    /// because at a low rate it may simply have had no operations.
    fn latency_points(&self, quantile: f64) -> Vec<(f64, f64)> {
        let stalls = &self.system.stalls_s;
        let point = |interval: &Placed<'_>| {
            let at_s = midpoint_s(interval);
            if interval.latencies.is_empty() {
                return stalls.iter().any(|[from, to]| (from..to).contains(&&at_s)).then_some((at_s, f64::NAN));
            }
            Some((at_s, interval.latencies.value_at_quantile(quantile) as f64 / 1e6))
        };
        self.intervals.iter().filter_map(point).collect()
    }

    /// A count per second over time. Intervals that the end of the window cuts short are left out.
    fn rate_points(&self, count: fn(&Placed<'_>) -> u64) -> Vec<(f64, f64)> {
        let whole = self.intervals.iter().filter(|interval| interval.is_whole);
        whole.map(|it| (midpoint_s(it), (count(it) as f64 / (it.span.end - it.span.start)).round())).collect()
    }
}

fn midpoint_s(interval: &Placed<'_>) -> f64 {
    f64::midpoint(interval.span.start, interval.span.end)
}

fn end_s(systems: &[Plotted<'_>]) -> f64 {
    systems.iter().map(|plotted| plotted.system.duration_s).fold(0.0, f64::max)
}

fn over_time(systems: &[Plotted<'_>], title: &str, y: &str, lines: Vec<Line>) -> Chart {
    Chart { lines, marks: systems[0].marks(), end: end_s(systems), ..Chart::new(title, Across::Time, y) }
}

pub(super) fn by_percentile(systems: &[Plotted<'_>]) -> Chart {
    let lines = systems.iter().flat_map(|plotted| {
        plotted.total.kinds().enumerate().map(|(dash, (kind, recorder))| {
            plotted.line(plotted.system.label(kind), dash, Line::by_percentile("", 0, &recorder.response).points)
        })
    });
    Chart::by_percentile(lines.collect())
}

pub(super) fn latency_over_time(systems: &[Plotted<'_>]) -> Chart {
    let shown = [("p99", 0.99), ("p50", 0.5), ("max", 1.0)].into_iter().take(if systems.len() == 1 { 3 } else { 2 });
    let lines = systems.iter().flat_map(|plotted| {
        shown
            .clone()
            .enumerate()
            .map(|(dash, (name, quantile))| plotted.line(name, dash, plotted.latency_points(quantile)))
    });
    let interval = time(systems[0].intervals.first().map_or(0.0, |first| first.span.end * 1e6));
    let caption =
        format!("A point stands for the measured operations that ended within {interval}; in a gap none did.");
    Chart { caption, ..over_time(systems, "Latency over time", "latency, ms", lines.collect()) }
}

pub(super) fn throughput(systems: &[Plotted<'_>]) -> Chart {
    let mut lines = Vec::new();
    for plotted in systems {
        lines.push(plotted.line("", 0, plotted.rate_points(|interval| interval.slice.achieved)));
        if plotted.system.errors > 0 {
            lines.push(plotted.line("errors", 2, plotted.rate_points(|interval| interval.slice.errors)));
        }
    }
    Chart { logarithmic: false, ..over_time(systems, "Throughput over time", "operations per second", lines) }
}

/// A heat map for each system that has latencies. All have the same rows.
pub(super) fn heat_maps(systems: &[Plotted<'_>]) -> Vec<Block> {
    let row_of = |ns: u64| ((ns.max(1) as f64).log10() * ROWS_PER_DECADE) as usize;
    let filled = || systems.iter().flat_map(|it| &it.intervals).map(|it| &it.latencies).filter(|it| !it.is_empty());
    let lowest = filled().map(|latencies| row_of(latencies.min())).min().unwrap_or(0);
    let highest = filled().map(|latencies| row_of(latencies.max())).max().unwrap_or(0);
    // The boundaries of the rows. Subtracting 6 from the exponent converts nanoseconds to milliseconds.
    let ms: Vec<f64> = (lowest..=highest + 1).map(|row| 10_f64.powf(row as f64 / ROWS_PER_DECADE - 6.0)).collect();
    let map = |plotted: &Plotted<'_>| {
        let (mut seconds, mut counts) = (vec![0.0], vec![Vec::new(); highest - lowest + 1]);
        for interval in &plotted.intervals {
            // Answers that arrived after the end of a window have an empty span, and are added to its last column.
            if !interval.span.is_empty() {
                seconds.push(interval.span.end);
                counts.iter_mut().for_each(|row| row.push(0));
            }
            for step in interval.latencies.iter_recorded() {
                let row = row_of(step.value_iterated_to()).clamp(lowest, highest) - lowest;
                if let Some(count) = counts[row].last_mut() {
                    *count += step.count_at_value();
                }
            }
        }
        let data = json!({
            "kind": "heat", "across": "time", "end": end_s(systems), "seconds": seconds, "ms": ms, "counts": counts,
            "colour": css(Line::colour_of(plotted.name())), "marks": plotted.marks().iter().map(Mark::data).collect::<Value>(),
        });
        let caption = "The darker a cell, the more operations ended then with that latency.".to_owned();
        Block::Plot { title: format!("Heat map of {}", plotted.name()), caption, data }
    };
    systems.iter().filter(|plotted| plotted.system.latency_us.samples > 0).map(map).collect()
}

/// The steps of the median put and of the slowest puts, as two stacked bars.
pub(super) fn steps(report: &StepsReport) -> Block {
    let bars = [("median", &report.median), ("slowest 1%", &report.slowest)];
    let parts = STEPS.into_iter().map(|(step, name, colour)| {
        let ms = bars.map(|(_, class)| {
            let on_each_node = class.steps.iter().filter(|it| it.step == step);
            on_each_node.map(|it| it.mean_us / 1e3).sum::<f64>()
        });
        json!({ "name": name, "colour": css(colour), "ms": ms })
    });
    let names = bars.map(|(name, class)| format!("{name}: {} ", time(class.mean_us)));
    Block::Plot {
        title: "The steps of a put".to_owned(),
        caption: "Each bar is the whole latency, in the order of the steps. The wait for a new leader counts as the way to it.".to_owned(),
        data: json!({ "kind": "bars", "bars": names, "parts": parts.collect::<Value>() }),
    }
}
