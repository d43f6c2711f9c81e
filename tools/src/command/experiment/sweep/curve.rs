//! The results of a sweep: as JSON, as text, and as a page with plots.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use ringraft_bench::KEEPS_UP;
use ringraft_bench::host::HostFacts;
use ringraft_bench::page::{Across, Block, Chart, Grid, Line, Page, Tile, Tone};
use ringraft_load::figures::{count, time};
use ringraft_net::excerpt::shell_word;
use serde::Serialize;

use super::search::{FAILURES_MIN, Showing};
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

/// When, where and with what a sweep has run.
#[derive(Debug, Default, Serialize)]
pub(super) struct Setting {
    pub(super) started_utc: String,
    /// That of the generator.
    pub(super) version: &'static str,
    pub(super) cluster_release: Option<String>,
    /// The machine of the generator.
    pub(super) host: HostFacts,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Curve<'a> {
    #[serde(flatten)]
    pub(super) setting: Setting,
    pub(super) bench_arguments: &'a [String],
    pub(super) p99_limit_us: u64,
    /// The highest rate that each system sustains within the limit; absent if there is none.
    pub(super) highest_rate: BTreeMap<String, u64>,
    /// The first system's highest rate divided by that of each other system; absent if either rate is only a lower
    /// bound.
    pub(super) ratios: BTreeMap<String, f64>,
    /// The result of a search, in one sentence.
    pub(super) verdict: Option<String>,
    pub(super) interrupted: bool,
    pub(super) points: Vec<Point>,
    #[serde(skip)]
    pub(super) is_search: bool,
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
        self.is_search = confirmation.is_some();

        // Once a rate has passed, only higher ones are tried. So the last run that passed has the highest.
        for (point, system) in runs(&self.points) {
            if point.confirms == self.is_search && point.shows(system, self.p99_limit_us) == Showing::Within {
                self.highest_rate.insert(system.target.clone(), point.rate);
            }
        }

        let names = names(&self.points);
        let ratio_to = |name: &str| Some(self.own_limit(names[0])? / self.own_limit(name)?);
        self.ratios = names.iter().skip(1).filter_map(|name| Some(((*name).to_owned(), ratio_to(name)?))).collect();

        self.verdict = confirmation.map(|planned| {
            let length = self.judged_length().unwrap_or(planned);
            let each: Vec<String> = names.iter().map(|name| self.capacity(name, names[0])).collect();
            format!("With a p99 of at most {:?} over {length:?}, {}.", self.limit(), each.join("; "))
        });
    }

    /// The length of the runs on which the verdict of a search rests: the shortest that has confirmed a rate, or else the
    /// shortest of all. A workload file may end a run early, and a search may end before any longer run.
    fn judged_length(&self) -> Option<Duration> {
        let confirms = |(point, system): &(&Point, &System)| {
            point.confirms && self.highest_rate.get(&system.target) == Some(&point.rate)
        };
        let judged = runs(&self.points).filter(|run| self.highest_rate.is_empty() || confirms(run));
        let shortest_s = judged.map(|(_, system)| system.duration_s).reduce(f64::min)?;
        (shortest_s > 0.0).then(|| Duration::from_millis((shortest_s * 1e3).round() as u64))
    }

    /// The date, the machine, and the shape of each system.
    fn notes(&self) -> Vec<String> {
        let Setting { started_utc, version, cluster_release, host } = &self.setting;
        let mut notes = vec![format!("{started_utc}; generator {version} on {}", host.summary())];

        for name in names(&self.points) {
            let Some((_, system)) = runs(&self.points).find(|(_, system)| system.target == name) else { continue };
            let release = cluster_release.as_ref().filter(|_| name == "ringraft").map(|release| format!(" {release}"));
            notes.push(format!("{name}{}: {}", release.unwrap_or_default(), system.shape));
        }
        notes
    }

    fn limit(&self) -> Duration {
        Duration::from_micros(self.p99_limit_us)
    }

    /// A system's highest rate, if it is more than a lower bound.
    fn own_limit(&self, name: &str) -> Option<f64> {
        let rate = *self.highest_rate.get(name)?;
        self.open_end(name).is_none().then_some(rate as f64)
    }

    /// Why a system may take more than its runs have shown; `None` if they show its own limit.
    fn open_end(&self, name: &str) -> Option<&'static str> {
        let own_runs = || runs(&self.points).filter(|(_, system)| system.target == name);

        // Any such run counts. A generator without reserve in one run may be close to that in the next, unnoticed.
        if own_runs().any(|(_, system)| system.is_generator_bound) {
            return Some("the generator was the limit in a run");
        }

        let highest = self.highest_rate.get(name).copied().unwrap_or(0);
        let mut failures_by_rate: BTreeMap<u64, usize> = BTreeMap::new();
        for (point, system) in own_runs() {
            if point.rate > highest && point.shows(system, self.p99_limit_us) != Showing::Within {
                *failures_by_rate.entry(point.rate).or_default() += 1;
            }
        }

        let has_failed_again = failures_by_rate.values().any(|failures| *failures >= FAILURES_MIN);
        if failures_by_rate.is_empty() {
            Some("no higher rate was tried")
        } else if self.is_search && (self.interrupted || !has_failed_again) {
            Some("the search did not finish")
        } else {
            None
        }
    }

    /// What follows a highest rate that is only a lower bound.
    fn or_more(&self, name: &str) -> String {
        self.open_end(name).map(|why| format!(" or more ({why})")).unwrap_or_default()
    }

    fn capacity(&self, name: &str, first: &str) -> String {
        let Some(&rate) = self.highest_rate.get(name) else {
            // A lower rate may have passed its short run, and never have got a longer one.
            let own_runs = runs(&self.points).filter(|(_, system)| system.target == name);
            let failed = own_runs.filter(|(point, system)| point.shows(system, self.p99_limit_us) != Showing::Within);
            let lowest = failed.map(|(point, _)| point.rate).min().unwrap_or(0);

            return match self.open_end(name) {
                Some(why) => format!("no rate of {name} is confirmed ({why})"),
                None => format!("{name} does not even take {} ops/s", count(lowest as f64)),
            };
        };

        let ratio = self.ratios.get(name).map(|ratio| format!(", so {first} takes {ratio:.2} times as much"));
        format!("{name} takes {} ops/s{}{}", count(rate as f64), self.or_more(name), ratio.unwrap_or_default())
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
        let detail = match curve.open_end(name).filter(|_| highest.is_some()) {
            Some(why) => format!("or more, with a p99 of at most {limit:?}: {why}"),
            None => format!("the highest rate with a p99 of at most {limit:?}"),
        };
        tiles.push(Tile { name: format!("{name} ops/s"), value, detail, tone: Tone::Plain });
        verdicts.push(Block::Note(match highest {
            Some(rate) => {
                format!("{name} answers {rate} operations/s{} with a p99 of at most {limit:?}.", curve.or_more(name))
            }
            None => format!("{name} keeps a p99 of at most {limit:?} at none of these rates."),
        }));
    }
    let words: Vec<String> = curve.bench_arguments.iter().map(|word| shell_word(word)).collect();
    let mut blocks = vec![Block::Note(format!("ringraft bench --rate N {}", words.join(" ")))];
    blocks.extend(curve.notes().into_iter().map(Block::Note));
    blocks.push(Block::Tiles(tiles));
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
            duration_s: 0.0,
            refused: None,
            shape: String::from("3 node(s), 6 group(s)"),
        };
        Point { rate, confirms: false, systems: vec![system] }
    }

    fn concluded(points: &[Point], p99_limit_us: u64, confirmation: Option<Duration>) -> Curve<'static> {
        let mut curve = Curve { points: points.to_vec(), p99_limit_us, ..Curve::default() };
        curve.conclude(confirmation);
        curve
    }

    /// The longer runs of a search in which ringraft takes 30 ops/s, and valkey 20.
    fn searched() -> Vec<Point> {
        let run = |(name, rate, p99): (&str, u64, f64)| {
            let mut point = Point { confirms: true, ..point(rate, rate as f64, p99) };
            point.systems[0].target = name.to_owned();
            point
        };
        let of_ringraft = [(33, 11.0), (30, 9.0), (33, 11.0)].map(|(rate, p99)| ("ringraft", rate, p99));
        let of_valkey = [(22, 11.0), (20, 9.0), (22, 11.0)].map(|(rate, p99)| ("valkey", rate, p99));
        of_ringraft.into_iter().chain(of_valkey).map(run).collect()
    }

    #[test]
    fn a_search_tells_the_confirmed_rates_with_their_caveats() {
        let mut points = searched();
        points.insert(0, point(33, 33.0, 9.0));
        points[1].systems[0].warnings = vec!["careful".into()];

        let curve = concluded(&points, 10, Some(Duration::from_secs(3)));
        assert_eq!(curve.caveats(), ["ringraft: careful, at 33 ops/s"]);
        assert_eq!(
            curve.verdict.unwrap(),
            "With a p99 of at most 10µs over 3s, ringraft takes 30 ops/s; valkey takes 20 ops/s, so ringraft takes 1.50 \
             times as much."
        );
    }

    #[test]
    fn the_page_names_its_setting_and_the_length_that_the_runs_really_had() {
        let mut failed = [point(10, 10.0, 11.0), point(10, 10.0, 11.0)];
        failed.iter_mut().for_each(|point| point.systems[0].duration_s = 1.0);
        let mut curve = concluded(&failed, 10, Some(Duration::from_secs(3)));
        assert!(curve.verdict.as_ref().unwrap().contains("over 1s, ringraft does not even"), "{:?}", curve.verdict);

        curve.setting.started_utc = "2030-01-31T12:00:00Z".to_owned();
        curve.setting.cluster_release = Some("0.1.4".to_owned());
        let text = page(&curve, None).text();
        assert!(text.contains("2030-01-31") && text.contains("ringraft 0.1.4: 3 node(s), 6 group(s)"), "{text}");

        let mut cut_short = searched();
        cut_short.iter_mut().for_each(|point| point.systems[0].duration_s = 2.5);
        assert!(concluded(&cut_short, 10, Some(Duration::from_secs(3))).verdict.unwrap().contains("over 2.5s"));
    }

    fn assert_no_ratio(points: Vec<Point>, interrupted: bool, reason: &str) {
        let mut curve = Curve { points, p99_limit_us: 10, interrupted, ..Curve::default() };
        curve.conclude(Some(Duration::from_secs(3)));

        let verdict = curve.verdict.clone().unwrap();
        assert!(curve.ratios.is_empty() && verdict.contains(&format!("or more ({reason})")), "{verdict}");
        assert!(!page(&curve, Some(verdict)).html().contains("times as much"));
    }

    #[test]
    fn there_is_no_ratio_if_the_generator_was_the_limit_in_any_run() {
        for run in 0..searched().len() {
            let mut points = searched();
            points[run].systems[0].is_generator_bound = true;
            assert_no_ratio(points, false, "the generator was the limit in a run");
        }
    }

    #[test]
    fn there_is_no_ratio_unless_both_systems_failed_twice_at_a_higher_rate() {
        for top_rate in [33, 22] {
            let mut points = searched();
            points.retain(|point| point.rate != top_rate);
            assert_no_ratio(points, false, "no higher rate was tried");
        }
        assert_no_ratio(searched()[1..].to_vec(), false, "the search did not finish");
        assert_no_ratio(searched(), true, "the search did not finish");
    }

    #[test]
    fn a_rate_that_passed_its_short_run_is_not_called_too_high() {
        let longer = Point { confirms: true, ..point(200, 200.0, 11.0) };
        let curve = concluded(&[point(100, 100.0, 9.0), longer.clone(), longer], 10, Some(Duration::ZERO));
        assert!(curve.verdict.unwrap().ends_with("ringraft does not even take 200 ops/s."));
    }

    #[test]
    fn a_system_is_not_blamed_for_a_generator_that_reached_no_rate() {
        let mut points = [point(100, 50.0, 9.0), point(100, 50.0, 9.0)];
        let verdict = |points: &[Point]| concluded(points, 10, Some(Duration::ZERO)).verdict.unwrap();
        assert!(verdict(&points).ends_with("ringraft does not even take 100 ops/s."));

        points[0].systems[0].is_generator_bound = true;
        assert!(verdict(&points).ends_with("no rate of ringraft is confirmed (the generator was the limit in a run)."));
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
