//! The results of one benchmark of the suite: as JSON, and as a part of the page.

use ringraft_bench::Ended;
use ringraft_bench::host::HostFacts;
use ringraft_bench::page::{Block, Chart, Line, Mark, Tone};
use ringraft_load::figures::time;
use ringraft_load::samples;
use serde_json::{Value, json};

use crate::command::experiment::reports::caveats;

/// The approximate minimum number of operations in an interval of `over_time`.
const OPERATIONS_MIN: f64 = 100.0;

/// One benchmark.
pub(super) struct Section {
    /// The name used on the command line.
    pub(super) name: &'static str,
    about: String,
    /// Failed checks.
    pub(super) problems: Vec<String>,
    /// Whether `--verify` has found replies that are not linearizable.
    pub(super) has_violation: bool,
    /// The warnings of the benchmark's loads, each with the name of its load.
    pub(super) caveats: Vec<(String, String)>,
    /// Its tables and plots.
    pub(super) blocks: Vec<Block>,
    /// Machine-readable figures.
    pub(super) figures: Value,
    /// The machine that its loads ran on.
    pub(super) host: HostFacts,
}

impl Section {
    pub(super) fn new(name: &'static str, about: String) -> Self {
        Self {
            name,
            about,
            problems: Vec::new(),
            has_violation: false,
            caveats: Vec::new(),
            blocks: Vec::new(),
            figures: json!({}),
            host: HostFacts::default(),
        }
    }

    /// The figures, and whether all went well.
    pub(super) fn to_json(&self) -> Value {
        let mut all = self.figures.clone();
        all["ok"] = json!(self.problems.is_empty());
        all["problems"] = json!(self.problems);
        all["about"] = json!(self.about);
        all
    }

    /// The warnings of its loads, each after the name of its load, except the `common` ones.
    pub(super) fn own_warnings(&self, common: &[String]) -> impl Iterator<Item = String> {
        let own = self.caveats.iter().filter(|(_, text)| !common.contains(text));
        own.map(|(load, text)| format!("{load}: {text}"))
    }

    /// Its name, its description, its problems, and its tables and plots.
    pub(super) fn all_blocks(&self) -> Vec<Block> {
        let problems = self.problems.iter().map(|problem| Block::Verdict(Tone::Bad, format!("PROBLEM: {problem}")));
        let head = [Block::Heading(self.name.to_owned()), Block::Note(self.about.clone())];
        head.into_iter().chain(problems).chain(self.blocks.iter().cloned()).collect()
    }

    /// Adds the table of these loads and their latency by percentile. Failed operations, or none at all, are problems.
    pub(super) fn add_loads(&mut self, loads: &[(&str, &Ended)]) {
        let mut lines = Vec::new();
        for (dash, (name, ended)) in loads.iter().enumerate() {
            let system = &ended.report.system;
            if system.errors > 0 {
                let (errors, operations, kinds) = (system.errors, system.operations, &system.errors_by_kind);
                self.problems.push(format!("{name}: {errors} of {operations} operations failed: {kinds:?}"));
            }
            if system.operations == 0 {
                self.problems.push(format!("{name}: nothing was measured"));
            }
            lines.push(Line { dash, ..Line::by_percentile(name, Line::colour_of("ringraft"), &ended.latencies()) });
            self.caveats.extend(caveats(&ended.figures()).into_iter().map(|text| ((*name).to_owned(), text)));
            self.host = ended.report.host.clone();
        }
        let mut grid = Ended::side_by_side(loads);
        let p95 = std::iter::once("latency p95".to_owned()).chain(loads.iter().map(|load| time(p95_us(load.1))));
        let index = grid.rows.iter().position(|row| row[0] == "latency p99").unwrap_or(0);
        grid.rows.insert(index, p95.collect());
        self.blocks.extend([Block::Table(grid), Chart::by_percentile(lines).into()]);
    }

    /// Adds the latency of a load over time, with what the benchmark did meanwhile.
    pub(super) fn add_course(&mut self, ended: &Ended, marks: Vec<Mark>) {
        let mut chart = ended.latency_over_time();
        chart.marks.extend(marks);
        self.blocks.push(chart.into());
    }
}

pub(super) fn seconds(at_ns: u64, start_ns: u64) -> f64 {
    at_ns.saturating_sub(start_ns) as f64 / 1e9
}

fn p95_us(ended: &Ended) -> f64 {
    let latencies = ended.latencies();
    latencies.value_at_quantile(0.95).min(latencies.max()) as f64 / 1e3
}

/// The report of a load as JSON, with a time series of at most 300 intervals, each of 50 ms at least.
pub(super) fn load_figures(ended: &Ended) -> Value {
    let system = &ended.report.system;
    let interval_s = (system.duration_s / 300.0).max(0.05).max(OPERATIONS_MIN / system.offered_ops_s.max(1.0));
    let mut figures = serde_json::to_value(system).unwrap_or_default();
    figures["latency_us"]["p95"] = json!(p95_us(ended));
    figures["server_cpu_ns_per_op"] = json!(system.server_cpu_us_per_op.map(|us| (us * 1e3).round()));
    figures["over_time"] = json!(samples::intervals(&ended.samples, ended.window_start_ns, (interval_s * 1e9) as u64));
    figures
}

#[cfg(test)]
mod tests {
    use ringraft_bench::page::Page;

    use super::*;

    #[test]
    fn problems_are_in_every_form() {
        let mut section = Section::new("write_latency", "Puts & <more>.".to_owned());
        assert_eq!(section.to_json()["ok"], true);
        section.problems.push("3 failed".to_owned());
        assert_eq!((&section.to_json()["ok"], &section.to_json()["problems"][0]), (&json!(false), &json!("3 failed")));
        let page = Page { title: "", blocks: section.all_blocks() };
        assert_eq!(page.text(), "write_latency\nPuts & <more>.\nPROBLEM: 3 failed");
        assert!(["PROBLEM: 3 failed", "Puts &amp; &lt;more&gt;."].iter().all(|part| page.html().contains(part)));
    }
}
