//! `--fail-if`: conditions on the figures of a report, such as `p99>10ms`.
//!
//! Invariants: a name that no report has is refused before the run; a figure that was not measured meets every condition.

use std::str::FromStr;

use serde_json::Value;

use crate::duration;
use crate::recorder::ErrorKind;
use crate::workload::LoadKind;

const PERCENTILES: &str = "p50 p90 p99 p999 p9999 max mean samples";
/// The figures of a system, by the path of their object; `N` is a place in a list.
const OF_SYSTEM: [(&str, &str); 10] = [
    (
        "",
        "offered_ops_s achieved_ops_s operations errors conflicts server_cpu_us_per_op generator_cpu_us_per_op \
         machine_cpu_us_per_op steal_percent device_writes_per_op device_written_bytes_per_op device_flushes_per_op \
         server_written_bytes_per_op server_rss_bytes server_rss_peak_bytes nodes groups value_bytes value_bytes_max \
         key_bytes clients pipeline connections duration_s events warnings",
    ),
    ("steps", "writes"),
    ("per_node.N", "node cpu_us_per_op log_flushes_per_op"),
    ("rounds.N", "achieved_ops_s errors p50_us p99_us server_cpu_us_per_op"),
    (
        "machine",
        "steal_worst_second_percent steal_felt_percent disk_flushes disk_flush_p50_us disk_flush_max_us \
         disk_stalled_percent",
    ),
    ("machine.before_load", "flush_p50_us flush_p99_us flush_max_us disk_stalled_percent steal_percent"),
    ("generator", "processes threads cpu_percent core_wait_percent collector_wait_percent"),
    ("verification", "operations undecided unread_keys"),
    ("ratios.N", "achieved p50 p99 server_cpu"),
    ("floor", "flush_us round_trip_us majority_flush_us"),
];

/// A comparison of one figure with a number.
#[derive(Clone, Debug, PartialEq)]
pub struct FailCondition {
    text: String,
    /// Keys and places in the JSON report, between dots.
    path: String,
    comparison: &'static str,
    /// In the unit of the figure.
    bound: f64,
}

/// Whether a report can have a figure at this path.
pub(crate) fn is_figure(path: &str) -> bool {
    let words: Vec<&str> = path.split('.').map(|word| if word.parse::<usize>().is_ok() { "N" } else { word }).collect();
    let has = |names: &str, name: &str| names.split(' ').any(|known| known == name);
    let is_kind = |name: &str| LoadKind::ALL.iter().any(|kind| kind.name() == name);
    match words.strip_prefix(&["rivals", "N"]).unwrap_or(&words) {
        ["latency_us" | "service_us", name] => has(PERCENTILES, name),
        [kind, "latency_us" | "service_us", name] => is_kind(kind) && has(PERCENTILES, name),
        ["errors_by_kind", name] => ErrorKind::ALL.iter().any(|kind| kind.name() == *name),
        ["steps", "median" | "slowest", "writes" | "mean_us"] => true,
        ["steps", "median" | "slowest", "steps", "N", "node" | "mean_us"] => true,
        [object @ .., name] => OF_SYSTEM.iter().any(|known| known.0 == object.join(".") && has(known.1, name)),
        [] => false,
    }
}

/// Spells out the short names: `p99.9`, `get.p99`, `achieved`.
fn full_path(name: &str) -> String {
    let name = name.replace("p99.9", "p999");
    let (object, last) = name.split_at(name.rfind('.').map_or(0, |dot| dot + 1));
    let longer = [name.clone(), format!("{object}latency_us.{last}"), format!("{name}_ops_s")];
    longer.into_iter().find(|path| is_figure(path)).unwrap_or(name)
}

/// Reads a bound in the unit of its figure. A time must have a unit, because a bare number would be a guess.
fn bound(path: &str, text: &str) -> Result<f64, String> {
    let is_count = path.ends_with(".samples") || path.ends_with("_ops_s");
    let per_second = if path.contains("_us") { Some(1e6) } else { path.ends_with("_s").then_some(1.0) };
    if let Some(per_second) = per_second.filter(|_| !is_count) {
        let time = duration::parse(&text.replace(' ', ""))
            .map_err(|_| format!("{path} is a time, such as 10ms, not `{text}`"))?;
        return Ok(time.as_nanos() as f64 / (1e9 / per_second));
    }
    let units = [("KiB", 1_024.0), ("MiB", 1_048_576.0), ("GiB", 1_073_741_824.0)].into_iter();
    let units = units.filter(|_| path.contains("_bytes")).chain(path.ends_with("_percent").then_some(("%", 1.0)));
    let (number, scale) =
        units.filter_map(|unit| Some((text.strip_suffix(unit.0)?, unit.1))).next().unwrap_or((text, 1.0));
    let number = number.trim().parse::<f64>().ok().filter(|number| number.is_finite());
    number.map(|number| number * scale).ok_or_else(|| format!("{path} is a number, such as 9900 or 0.5, not `{text}`"))
}

impl FromStr for FailCondition {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let split = |sign: &'static str| text.split_once(sign).map(|(name, bound)| (name.trim(), sign, bound.trim()));
        let Some((name, comparison, limit)) = ["<=", ">=", "==", "!=", "<", ">"].into_iter().find_map(split) else {
            return Err("expected a figure, one of < <= > >= == !=, and a number, all in quotes: 'p99>10ms'".to_owned());
        };
        let path = full_path(name);
        if !is_figure(&path) {
            return Err(format!(
                "a report has no figure `{name}`: use p50, p99, max, achieved, errors, or a path of --json"
            ));
        }
        Ok(Self { text: text.trim().to_owned(), bound: bound(&path, limit)?, path, comparison })
    }
}

impl FailCondition {
    /// Whether it says how many errors the first system may have.
    pub(crate) fn is_about_errors(&self) -> bool {
        self.path == "errors"
    }

    /// A sentence if the report meets the condition. A list counts as its length.
    pub(crate) fn met_by(&self, report: &Value) -> Option<String> {
        let Self { text, path, comparison, bound } = self;
        let at = |path: &str| report.pointer(&format!("/{}", path.replace('.', "/")));
        let figure = at(path).and_then(|value| value.as_f64().or_else(|| Some(value.as_array()?.len() as f64)));
        let errors = path.rsplit_once('.').map(|parts| parts.0).filter(|object| object.ends_with("errors_by_kind"));
        let Some(figure) = figure.or(errors.and_then(at).map(|_| 0.0)) else {
            return Some(format!("--fail-if '{text}': {path} was not measured"));
        };
        let is_met = match *comparison {
            "<" => figure < *bound,
            "<=" => figure <= *bound,
            ">" => figure > *bound,
            ">=" => figure >= *bound,
            "==" => figure == *bound,
            _ => figure != *bound,
        };
        is_met.then(|| format!("--fail-if '{text}' is met: {path} is {figure}"))
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::seq::IndexedRandom;
    use rand::{Rng, SeedableRng};

    use super::*;

    fn report() -> Value {
        serde_json::json!({
            "latency_us": {"p99": 10_000.0, "p999": 25_000.0}, "achieved_ops_s": 9_800.5, "errors_by_kind": {},
            "get": {"latency_us": {"p50": 300.0}}, "server_rss_bytes": 3 << 20, "steal_percent": null, "events": [1, 2],
            "rivals": [{"errors": 3}], "ratios": [{"p99": 0.4}], "duration_s": 30.0,
        })
    }

    #[test]
    fn conditions_compare_in_the_unit_of_their_figure() {
        let met =
            ["p99>=10ms", "p99.9 > 0.02 s", "achieved<9900", "get.p50==300us", "server_rss_bytes>2MiB", "events>1"];
        let also = ["rivals.0.errors!=0", "ratios.0.p99<0.5", "duration_s<1m", "steal_percent>5%", "rivals.1.errors>0"];
        let unmet = ["p99>10ms", "latency_us.p99<10ms", "achieved_ops_s<=9800", "errors_by_kind.timeout>0", "events>2"];
        for (text, expected) in
            met.iter().chain(&also).map(|text| (text, true)).chain(unmet.iter().map(|text| (text, false)))
        {
            assert_eq!(text.parse::<FailCondition>().unwrap().met_by(&report()).is_some(), expected, "{text}");
        }
    }

    #[test]
    fn mistakes_are_named() {
        let mistakes = [
            ("p99", "in quotes"),
            ("p98>1ms", "no figure `p98`"),
            ("p99>10", "is a time"),
            ("errors>1ms", "is a number"),
        ];
        for (text, said) in
            mistakes.into_iter().chain([("achieved<10,000", "is a number"), ("errors>nan", "is a number")])
        {
            let error = text.parse::<FailCondition>().unwrap_err();
            assert!(error.contains(said), "{text}: {error}");
        }
    }

    #[test]
    fn any_text_is_refused_or_names_a_figure() {
        let pieces = ["p99", "get", "errors", "rivals", "0", ".", ".", ">", "<=", "1", "ms", " ", "é", "/", "~", "%"];
        let mut random = SmallRng::seed_from_u64(1);
        let mut text =
            || (0..random.random_range(0..6)).filter_map(|_| pieces.choose(&mut random).copied()).collect::<String>();
        let accepted: Vec<FailCondition> = (0..50_000).filter_map(|_| text().parse().ok()).collect();
        assert!(!accepted.is_empty());
        for condition in accepted {
            assert!(is_figure(&condition.path) && condition.bound.is_finite(), "{condition:?}");
            assert!(condition.met_by(&Value::Null).is_some_and(|said| said.contains("not measured")));
        }
    }
}
