//! The three plots of a run, with all systems in each: latency by percentile, latency over time, throughput over time.

use std::collections::BTreeMap;

use crate::findings::WholeSystem;
use crate::nodes::EventKind;
use crate::plot::{self, Moments, NARROW, OverTime, PlotError, PlotLine, Series, WIDE};
use crate::recorder::Recorder;
use crate::timeline::Timeline;

/// A system with its histograms and its windows.
pub(crate) type Plotted<'a> = (WholeSystem<'a>, &'a Recorder, &'a [Timeline]);

/// One plot as SVG, in two sizes.
pub(crate) struct Picture {
    pub(crate) file: &'static str,
    pub(crate) caption: String,
    pub(crate) wide: String,
    pub(crate) narrow: String,
}

type Points = Vec<(f64, f64)>;

/// The lines of one system over time. Its windows follow each other.
#[derive(Default)]
struct SystemLines {
    /// In milliseconds: p99, p50 and the slowest.
    latency: [Points; 3],
    achieved: Points,
    errors: Points,
}

impl SystemLines {
    fn of(windows: &[Timeline]) -> Self {
        let (mut lines, mut earlier_ns) = (Self::default(), 0);
        for window in windows {
            for (number, interval) in (0..).zip(&window.intervals) {
                let start_ns = number * window.interval_ns;
                // Late answers stand at the end of their window.
                let at_s = (earlier_ns + (start_ns + window.interval_ns / 2).min(window.window_ns)) as f64 / 1e9;
                let latencies = interval.latencies.histogram(None);
                if !latencies.is_empty() {
                    for (points, quantile) in lines.latency.iter_mut().zip([0.99, 0.5, 1.0]) {
                        points.push((at_s, latencies.value_at_quantile(quantile) as f64 / 1e6));
                    }
                }
                let length_ns = window.window_ns.saturating_sub(start_ns).min(window.interval_ns);
                if length_ns == window.interval_ns || (number == 0 && length_ns > 0) {
                    lines.achieved.push((at_s, interval.achieved as f64 * 1e9 / length_ns as f64));
                    lines.errors.push((at_s, interval.errors as f64 * 1e9 / length_ns as f64));
                }
            }
            earlier_ns += window.window_ns;
        }
        lines
    }
}

/// Draws the plots. The events are those of the first system.
pub(crate) fn pictures(systems: &[Plotted<'_>]) -> Result<[Picture; 3], PlotError> {
    let (mut series, mut latency, mut throughput) = (Vec::new(), Vec::new(), Vec::new());
    for (system, total, windows) in systems {
        let (name, lines) = (system.report.target.name(), SystemLines::of(windows));
        series.extend(
            total.kinds().map(|(kind, it)| Series { name: format!("{name} {}", kind.name()), histogram: &it.response }),
        );
        let named =
            ["p99", "p50", "max"].into_iter().zip(lines.latency).map(|line| (format!("{name} {}", line.0), line.1));
        latency.extend(named.take([3, 2].get(systems.len() - 1).copied().unwrap_or(1)));
        throughput.push((name.to_owned(), lines.achieved));
        throughput.extend((system.report.errors > 0).then(|| (format!("{name} errors"), lines.errors)));
    }
    let (first, _, windows) = systems[0];
    let mut events: BTreeMap<EventKind, Vec<f64>> = BTreeMap::new();
    first.findings.events.iter().for_each(|event| events.entry(event.kind).or_default().push(event.at_s));
    let over_time = |size, title, y, logarithmic, lines: &[(String, Points)]| {
        let lines = lines.iter().map(|(name, points)| PlotLine { name, points: points.clone() }).collect();
        let moments = events.iter().map(|(kind, at_s)| Moments { name: kind.name(), at_s: at_s.clone() }).collect();
        plot::over_time_in(size, &OverTime { title, y, logarithmic, lines, moments })
    };
    let picture = |file, caption: String, draw: &dyn Fn((u32, u32)) -> Result<String, PlotError>| {
        Ok(Picture { file, caption, wide: draw(WIDE)?, narrow: draw(NARROW)? })
    };
    let load = match first.report.mode {
        "open" => format!("open loop, {:.0} ops/s", first.report.offered_ops_s),
        _ => format!("closed loop, {} clients x {}", first.report.clients, first.report.pipeline),
    };
    let title = format!("{load}, {} B values", first.report.value_bytes);
    let interval = crate::figures::time(windows.first().map_or(0.0, |window| window.interval_ns as f64 / 1e3));
    let point = format!("A point stands for the operations that ended within {interval}.");
    Ok([
        picture("latency.svg", "Latency by percentile, from the moment an operation was due.".to_owned(), &|size| {
            plot::by_percentile_in(size, &title, &series)
        })?,
        picture("latency-over-time.svg", format!("{point} Vertical lines are events."), &|size| {
            over_time(size, "latency over time", "latency from intended start, ms", true, &latency)
        })?,
        picture("throughput.svg", point.clone(), &|size| {
            over_time(size, "throughput over time", "operations per second", false, &throughput)
        })?,
    ])
}
