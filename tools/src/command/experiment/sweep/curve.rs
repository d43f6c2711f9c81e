//! The results of a sweep: as JSON, as text, and as a page with plots.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use ringraft_bench::figures::{count, time};
use ringraft_bench::internal::{Across, Block, Chart, Grid, KEEPS_UP, Line, Page, Tile, Tone};
use serde::Serialize;

use super::search::Showing;
use crate::command::experiment::reports::{self, System};

pub(super) const REPORT: &str = "sweep.json";
const LIMIT_COLOUR: u32 = 0xb3_141f;
/// The length in characters of a bar that reaches the p99 limit, in the terminal's bar chart.
const BAR_CHARS: usize = 30;

#[derive(Clone, Debug, Serialize)]
pub(super) struct Point {
    /// The offered rate, in operations per second.
    pub(super) rate: u64,
    /// Whether this is one of the longer runs that confirm the result of a search.
    pub(super) confirms: bool,
    pub(super) systems: Vec<System>,
}

impl Point {
    pub(super) fn shows(&self, system: &System, limit_us: u64) -> Showing {
        // Random arrivals may have brought fewer operations than the rate.
        let due_ops_s = (self.rate as f64).min(system.drawn_ops_s.unwrap_or(f64::INFINITY));

        if system.errors > 0 || system.achieved_ops_s < KEEPS_UP * due_ops_s {
            Showing::Overloaded
        } else if system.latency_us.p99 > limit_us as f64 {
            Showing::Slow
        } else {
            Showing::Within
        }
    }
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Curve<'a> {
    pub(super) bench_arguments: &'a [String],
    pub(super) p99_limit_us: u64,
    /// The highest rate that each system sustains within the limit; absent if there is none.
    pub(super) highest_rate: BTreeMap<String, u64>,
    /// The first system's highest rate divided by that of each other system; absent if both rates are only lower
    /// bounds.
    pub(super) ratios: BTreeMap<String, f64>,
    /// The result of a search, in one sentence.
    pub(super) verdict: Option<String>,
    pub(super) interrupted: bool,
    pub(super) points: Vec<Point>,
}

fn runs(points: &[Point]) -> impl Iterator<Item = (&Point, &System)> {
    points.iter().flat_map(|point| point.systems.iter().map(move |system| (point, system)))
}

/// The names of the systems, in the order of their first runs.
fn names(points: &[Point]) -> Vec<&str> {
    let mut seen = BTreeSet::new();
    runs(points).map(|run| run.1.target.as_str()).filter(|name| seen.insert(*name)).collect()
}

/// The last run of a system at each rate.
fn by_rate<'a>(points: &'a [Point], name: &str) -> BTreeMap<u64, (&'a Point, &'a System)> {
    runs(points).filter(|run| run.1.target == name).map(|run| (run.0.rate, run)).collect()
}

impl Curve<'_> {
    /// Computes the highest rates, the ratios and the verdict. After a search, `confirmation` is the length of its
    /// confirming runs.
    pub(super) fn conclude(&mut self, confirmation: Option<Duration>) {
        let within = runs(&self.points).filter(|(point, system)| {
            point.confirms == confirmation.is_some() && point.shows(system, self.p99_limit_us) == Showing::Within
        });
        self.highest_rate = within.map(|(point, system)| (system.target.clone(), point.rate)).collect();
        let (names, highest) = (names(&self.points), |name: &str| self.highest_rate.get(name).map(|rate| *rate as f64));
        self.ratios = names
            .iter()
            .skip(1)
            .filter(|name| self.open_end(name).and(self.open_end(names[0])).is_none())
            .filter_map(|name| Some(((*name).to_owned(), highest(names[0])? / highest(name)?)))
            .collect();
        self.verdict = confirmation.map(|length| {
            let each: Vec<String> = names.iter().map(|name| self.capacity(name, names[0])).collect();
            format!("With a p99 of at most {:?} over {length:?}, {}.", self.limit(), each.join("; "))
        });
    }

    fn limit(&self) -> Duration {
        Duration::from_micros(self.p99_limit_us)
    }

    /// Why a system's highest rate is only a lower bound; `None` if the system itself failed at the next rate, or has
    /// no highest rate.
    fn open_end(&self, name: &str) -> Option<&'static str> {
        match by_rate(&self.points, name).range(self.highest_rate.get(name)? + 1..).next() {
            None => Some("no higher rate was tried"),
            Some((_, (_, above))) => above.is_generator_bound.then_some("the generator was the limit"),
        }
    }

    fn capacity(&self, name: &str, first: &str) -> String {
        let Some(&rate) = self.highest_rate.get(name) else {
            let last = runs(&self.points).filter(|run| run.1.target == name).last().filter(|_| !self.interrupted);
            let failed = last.map(|run| format!("{name} does not even take {} ops/s", count(run.0.rate as f64)));
            return failed.unwrap_or_else(|| format!("no rate of {name} is confirmed yet"));
        };
        let more = self.open_end(name).map(|why| format!(" or more ({why})")).unwrap_or_default();
        let bound = self.open_end(first).map(|_| "at least ").or(self.open_end(name).map(|_| "at most ")).unwrap_or("");
        let ratio = self.ratios.get(name).map(|ratio| format!(", so {first} takes {bound}{ratio:.2} times as much"));
        format!("{name} takes {} ops/s{more}{}", count(rate as f64), ratio.unwrap_or_default())
    }

    /// The p99 at each rate as a bar, for a terminal.
    pub(super) fn bars(&self) -> String {
        let mut lines = Vec::new();
        for name in names(&self.points) {
            lines.push(format!("\n{:<1$}| {2:?}", format!("p99 of {name}"), BAR_CHARS + 17, self.limit()));
            for (rate, (point, system)) in by_rate(&self.points, name) {
                let chars = (system.latency_us.p99 / self.p99_limit_us as f64 * BAR_CHARS as f64).ceil() as usize;
                let [within, beyond] =
                    [chars.min(BAR_CHARS), chars.saturating_sub(BAR_CHARS).min(10)].map(|n| "█".repeat(n));
                let remark = match point.shows(system, self.p99_limit_us) {
                    Showing::Overloaded => ", did not keep up",
                    _ if point.confirms => ", longer run",
                    _ => "",
                };
                let (rate, p99) = (count(rate as f64), time(system.latency_us.p99));
                lines.push(format!("{rate:>10} ops/s {within:<BAR_CHARS$}|{beyond:<10} {p99}{remark}"));
            }
        }
        lines.join("\n")
    }

    /// The warnings of all runs. Each appears once, with the rates at which it occurred unless it occurred at all of
    /// them.
    fn caveats(&self) -> Vec<String> {
        let mut rates: BTreeMap<(&str, &str), BTreeSet<u64>> = BTreeMap::new();
        for (point, system) in runs(&self.points) {
            system
                .warnings
                .iter()
                .for_each(|text| _ = rates.entry((&system.target, text)).or_default().insert(point.rate));
        }
        let lines = rates.into_iter().map(|((name, text), rates)| {
            let each: Vec<String> = rates.iter().map(u64::to_string).collect();
            let is_always = rates.len() == by_rate(&self.points, name).len();
            if is_always { format!("{name}: {text}") } else { format!("{name}: {text}, at {} ops/s", each.join(", ")) }
        });
        lines.chain(self.interrupted.then(|| "stopped early".to_owned())).collect()
    }
}

/// A plot with one line for each system.
fn chart(points: &[Point], title: &str, y: &str, value: impl Fn(&System) -> Option<f64>) -> Chart {
    let line = |name: &str| {
        let values = by_rate(points, name).into_iter().filter_map(|(rate, run)| Some((rate as f64, value(run.1)?)));
        Line::new(name, Line::colour_of(name), values.collect())
    };
    Chart { lines: names(points).into_iter().map(line).collect(), ..Chart::new(title, Across::Rate, y) }
}

fn latency(Curve { points, p99_limit_us, .. }: &Curve<'_>) -> Chart {
    let mut tail = chart(points, "Latency at rising rates", "latency, ms", |system| Some(system.latency_us.p99 / 1e3));
    let medians = chart(points, "", "", |system| Some(system.latency_us.p50 / 1e3)).lines;
    tail.lines.iter_mut().for_each(|line| line.name += " p99");
    tail.lines.extend(medians.into_iter().map(|line| Line { name: line.name + " p50", dash: 1, ..line }));
    let rates = BTreeSet::from_iter(points.iter().map(|point| point.rate));
    let level = rates.into_iter().map(|rate| (rate as f64, *p99_limit_us as f64 / 1e3));
    tail.lines.push(Line { dash: 2, ..Line::new("limit", LIMIT_COLOUR, level.collect()) });
    tail
}

fn cpu(points: &[Point]) -> Chart {
    chart(points, "CPU of the servers at rising rates", "us per operation", |system| system.server_cpu_us_per_op)
}

pub(super) fn write(dir: &Path, curve: &Curve<'_>, as_json: &str) -> Result<()> {
    reports::write(dir, REPORT, &format!("{as_json}\n"))?;
    reports::write(dir, "latency.svg", &latency(curve).svg()?)?;
    reports::write(dir, "cpu.svg", &cpu(&curve.points).svg()?)?;
    reports::write(dir, "sweep.html", &page(curve, curve.verdict.clone()).html())
}

pub(super) fn page(curve: &Curve<'_>, headline: Option<String>) -> Page {
    let mut grid = Grid::new(["rate", "system", "answered/s", "errors", "p50", "p99", "server CPU, us/op", "steal"]);
    for point in &curve.points {
        for system in &point.systems {
            let optional =
                |value: Option<f64>, unit: &str| value.map_or(String::new(), |value| format!("{value:.1}{unit}"));
            grid.row([
                count(point.rate as f64),
                format!("{}{}", system.target, if point.confirms { ", longer run" } else { "" }),
                count(system.achieved_ops_s),
                count(system.errors as f64),
                time(system.latency_us.p50),
                time(system.latency_us.p99),
                optional(system.server_cpu_us_per_op, ""),
                optional(system.steal_percent, "%"),
            ]);
        }
    }
    let (mut tiles, mut verdicts, limit) = (Vec::new(), Vec::new(), curve.limit());
    for name in names(&curve.points) {
        let highest = curve.highest_rate.get(name);
        let value = highest.map_or("-".to_owned(), |rate| count(*rate as f64));
        let detail = format!("the highest rate with a p99 of at most {limit:?}");
        tiles.push(Tile { name: format!("{name} ops/s"), value, detail, tone: Tone::Plain });
        verdicts.push(Block::Note(match highest {
            Some(rate) => format!("{name} answers {rate} operations/s with a p99 of at most {limit:?}."),
            None => format!("{name} keeps a p99 of at most {limit:?} at none of these rates."),
        }));
    }
    let mut blocks =
        vec![Block::Note(format!("ringraft bench --rate N {}", curve.bench_arguments.join(" "))), Block::Tiles(tiles)];
    blocks.extend(headline.map(|sentence| Block::Verdict(Tone::Plain, sentence)));
    blocks.extend(curve.caveats().into_iter().map(Block::Warning));
    blocks.extend([latency(curve).into(), cpu(&curve.points).into(), Block::Table(grid)]);
    blocks.extend(verdicts.into_iter().filter(|_| curve.verdict.is_none()));
    Page { title: "ringraft bench sweep", blocks }
}

#[cfg(test)]
mod tests {
    use super::reports::ParsedLatency;
    use super::*;

    fn point(rate: u64, answered: f64, p99: f64) -> Point {
        let system = System {
            target: String::from("ringraft"),
            achieved_ops_s: answered,
            drawn_ops_s: None,
            errors: 0,
            latency_us: ParsedLatency { p50: 1.0, p99 },
            server_cpu_us_per_op: (rate > 10).then_some(5.0),
            steal_percent: None,
            warnings: Vec::new(),
            is_generator_bound: false,
        };
        Point { rate, confirms: false, systems: vec![system] }
    }

    fn concluded(points: &[Point], p99_limit_us: u64, confirmation: Option<Duration>) -> Curve<'static> {
        let mut curve = Curve { points: points.to_vec(), p99_limit_us, ..Curve::default() };
        curve.conclude(confirmation);
        curve
    }

    #[test]
    fn a_search_tells_the_confirmed_rates_with_their_caveats() {
        let mut points = [
            point(40, 40.0, 9.0),
            point(20, 20.0, 9.0),
            point(40, 40.0, 11.0),
            point(30, 30.0, 9.0),
            point(22, 9.0, 9.0),
        ];
        points[1..].iter_mut().for_each(|point| point.confirms = true);
        points[1].systems[0].target = "valkey".into();
        points[4].systems[0].target = "valkey".into();
        points[2].systems[0].is_generator_bound = true;
        points[2].systems[0].warnings = vec!["careful".into()];
        assert!(concluded(&points[..4], 10, Some(Duration::ZERO)).ratios.is_empty(), "both could take more");
        let curve = concluded(&points, 10, Some(Duration::from_secs(3)));
        assert_eq!(curve.caveats(), ["ringraft: careful, at 40 ops/s"]);
        assert_eq!(
            curve.verdict.unwrap(),
            "With a p99 of at most 10µs over 3s, ringraft takes 30 ops/s or more (the generator was the limit); valkey takes \
             20 ops/s, so ringraft takes at least 1.50 times as much."
        );
    }

    #[test]
    fn a_system_need_not_answer_operations_that_random_arrivals_did_not_bring() {
        for (drawn_ops_s, showing) in [(85.0, Showing::Within), (99.0, Showing::Overloaded)] {
            let mut point = point(100, 85.0, 1.0);
            point.systems[0].drawn_ops_s = Some(drawn_ops_s);
            assert_eq!(point.shows(&point.systems[0], 10), showing);
        }
    }

    #[test]
    fn the_highest_rate_is_answered_in_time_and_whole() {
        let curve =
            [point(10, 10.0, 900.0), point(20, 19.5, 1_000.0), point(40, 39.0, 1_100.0), point(80, 60.0, 900.0)];
        assert_eq!(concluded(&curve, 1_000, None).highest_rate, BTreeMap::from([(String::from("ringraft"), 20)]));
        assert!(concluded(&curve, 100, None).highest_rate.is_empty());
        let cpu = cpu(&curve).lines;
        assert_eq!(cpu[0].points, [(20.0, 5.0), (40.0, 5.0), (80.0, 5.0)]);
    }
}
