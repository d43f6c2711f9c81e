//! `--fail-if`: conditions on the figures of a report, such as `p99>10ms`.
//!
//! Invariants: a name that no report has is refused before the run; a figure that was not measured meets every condition.

use std::str::FromStr;

use ringraft_load::recorder::Recorder;
use ringraft_load::targets::operation::ErrorKind;
use ringraft_load::workload::LoadKind;
use serde_json::Value;

use crate::duration;

/// The fields of a histogram in the JSON report. Other percentiles are read from the histogram itself.
const PERCENTILES: &str = "p50 p90 p99 p999 p9999 max mean samples";
/// The other figures of a system: the path of a JSON object, and its fields separated by spaces. `N` stands for an
/// index in a list.
const OF_SYSTEM: [(&str, &str); 10] = [
    (
        "",
        "offered_ops_s achieved_ops_s asked_ops_s drawn_ops_s operations errors error_rate conflicts server_cpu_us_per_op generator_cpu_us_per_op \
         machine_cpu_us_per_op steal_percent device_writes_per_op device_written_bytes_per_op device_flushes_per_op \
         server_written_bytes_per_op server_rss_bytes server_rss_peak_bytes nodes groups value_bytes value_bytes_max \
         key_bytes first_key clients pipeline connections duration_s events warnings stalls_s",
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
    /// Keys and indexes in the JSON report, between dots.
    path: String,
    /// A percentile that the report does not list. The path then leads to the median of the same histogram.
    percentile: Option<f64>,
    comparison: &'static str,
    /// In the unit of the figure.
    bound: f64,
}

/// Whether a report can have a figure at this path.
pub(crate) fn is_figure(path: &str) -> bool {
    let words: Vec<&str> = path.split('.').map(|word| if word.parse::<usize>().is_ok() { "N" } else { word }).collect();
    let has = |names: &str, name: &str| names.split(' ').any(|known| known == name);
    let is_kind = |name: &str| LoadKind::BUILT_IN.iter().any(|kind| kind.name() == name);
    match words.strip_prefix(&["rivals", "N"]).unwrap_or(&words) {
        ["latency_us" | "service_us", name] => has(PERCENTILES, name),
        [kind, "latency_us" | "service_us", name] => is_kind(kind) && has(PERCENTILES, name),
        ["commands", "N", "latency_us" | "service_us", name] => has(PERCENTILES, name),
        ["commands", "N", "errors"] => true,
        ["errors_by_kind", name] => ErrorKind::ALL.iter().any(|kind| kind.name() == *name),
        ["steps", "median" | "slowest", "writes" | "mean_us"] => true,
        ["steps", "median" | "slowest", "steps", "N", "node" | "mean_us"] => true,
        [object @ .., name] => OF_SYSTEM.iter().any(|known| known.0 == object.join(".") && has(known.1, name)),
        [] => false,
    }
}

/// Splits a name that ends in a percentile, such as `get.p99.95`, into what comes before and that number.
fn split_percentile(name: &str) -> Option<(&str, f64)> {
    let (object, digits) = name.rsplit_once('p')?;
    let is_plain = digits.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    let percentile = digits.parse().ok().filter(|percentile| is_plain && (0.0..=100.0).contains(percentile))?;
    (object.is_empty() || object.ends_with('.')).then_some((object, percentile))
}

/// Spells out the short names: `p99.9`, `get.p99`, `achieved`.
fn full_path(name: &str) -> String {
    let name = name.replace("p99.9", "p999");
    let (object, last) = name.split_at(name.rfind('.').map_or(0, |dot| dot + 1));
    let longer = [name.clone(), format!("{object}latency_us.{last}"), format!("{name}_ops_s")];
    longer.into_iter().find(|path| is_figure(path)).unwrap_or(name)
}

/// Reads a bound in the unit of its figure. A time must have a unit, because a bare number would be a guess.
/// The error says what is expected.
fn bound(path: &str, text: &str) -> Result<f64, &'static str> {
    let is_count = [".samples", "_ops_s", "stalls_s"].iter().any(|end| path.ends_with(end));
    let per_second = if path.contains("_us") { Some(1e6) } else { path.ends_with("_s").then_some(1.0) };
    if let Some(per_second) = per_second.filter(|_| !is_count) {
        let time = duration::parse(&text.replace(' ', "")).map_err(|_| "a time, such as 10ms")?;
        return Ok(time.as_nanos() as f64 / (1e9 / per_second));
    }
    let units = [("KiB", 1_024.0), ("MiB", 1_048_576.0), ("GiB", 1_073_741_824.0)].into_iter();
    let units = units.filter(|_| path.contains("_bytes")).chain(path.ends_with("_percent").then_some(("%", 1.0)));
    let units = units.chain(path.ends_with("error_rate").then_some(("%", 0.01)));
    let (number, scale) =
        units.filter_map(|unit| Some((text.strip_suffix(unit.0)?, unit.1))).next().unwrap_or((text, 1.0));
    let number = number.trim().parse::<f64>().ok().filter(|number| number.is_finite());
    // Refuse an error rate of 1 or more: the condition would never be met, but would turn off the default check for
    // errors.
    if path.ends_with("error_rate") && !text.ends_with('%') && number >= Some(1.0) {
        return Err("a percentage such as 5%, or a fraction below 1");
    }
    number.map(|number| number * scale).ok_or("a number, such as 9900 or 0.5")
}

impl FromStr for FailCondition {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let split = |sign: &'static str| text.split_once(sign).map(|(name, bound)| (name.trim(), sign, bound.trim()));
        let Some((name, comparison, limit)) = ["<=", ">=", "==", "!=", "<", ">"].into_iter().find_map(split) else {
            return Err("expected a figure, one of < <= > >= == !=, and a number, all in quotes: 'p99>10ms'".to_owned());
        };
        let unlisted = split_percentile(name).filter(|_| !is_figure(&full_path(name)));
        let path = unlisted.map_or_else(|| full_path(name), |(object, _)| full_path(&format!("{object}p50")));
        if !is_figure(&path) || (unlisted.is_some() && !path.ends_with("_us.p50")) {
            return Err(format!(
                "a report has no figure `{name}`: use a percentile such as p99.5, max, achieved, errors, error_rate, or a path of --json"
            ));
        }
        let (percentile, bound) = (unlisted.map(|unlisted| unlisted.1), bound(&path, limit));
        let mut condition = Self { text: text.trim().to_owned(), bound: 0.0, path, percentile, comparison };
        condition.bound = bound.map_err(|what| format!("{} is {what}, not `{limit}`", condition.figure()))?;
        Ok(condition)
    }
}

impl FailCondition {
    /// Whether this condition limits the errors of the first system.
    pub(crate) fn is_about_errors(&self) -> bool {
        self.path == "errors" || self.path == "error_rate"
    }

    /// The whole name of its figure.
    fn figure(&self) -> String {
        self.percentile.map_or(self.path.clone(), |percentile| self.path.replace("p50", &format!("p{percentile}")))
    }

    /// A percentile of the histogram that the path leads to, in microseconds.
    fn read(&self, percentile: f64, totals: &[&Recorder]) -> Option<f64> {
        let words: Vec<&str> = self.path.split('.').collect();
        let total = if words[0] == "rivals" {
            totals.get(1..)?.get(words[1].parse::<usize>().ok()?)?
        } else {
            totals.first()?
        };
        let command = words.windows(2).find(|pair| pair[0] == "commands").and_then(|pair| pair[1].parse().ok());
        let is_named = |kind: LoadKind| words.contains(&kind.name()) || command.map(LoadKind::Command) == Some(kind);
        let kind = total.kinds().find(|kind| is_named(kind.0));
        let histogram = match (kind, words.contains(&"service_us")) {
            (Some((_, kind)), true) => kind.service.clone(),
            (Some((_, kind)), false) => kind.response.clone(),
            (None, true) => total.service(),
            (None, false) => total.response(),
        };
        Some((histogram.value_at_percentile(percentile).min(histogram.max()) as f64 / 100.0).round() / 10.0)
    }

    /// Returns a sentence if the report meets the condition. A list is compared by its length. `totals` are the
    /// histograms of the report's systems.
    pub(crate) fn met_by(&self, report: &Value, totals: &[&Recorder]) -> Option<String> {
        let Self { text, path, comparison, bound, percentile } = self;
        let at = |path: &str| report.pointer(&format!("/{}", path.replace('.', "/")));
        let figure = at(path).and_then(|value| value.as_f64().or_else(|| Some(value.as_array()?.len() as f64)));
        let figure =
            figure.and_then(|listed| percentile.map_or(Some(listed), |percentile| self.read(percentile, totals)));
        // The report omits the kinds of errors that did not occur, so a missing kind counts as zero.
        let errors = path.rsplit_once('.').map(|parts| parts.0).filter(|object| object.ends_with("errors_by_kind"));
        let Some(figure) = figure.or(errors.and_then(at).map(|_| 0.0)) else {
            return Some(format!("--fail-if '{text}': {} was not measured", self.figure()));
        };
        let is_met = match *comparison {
            "<" => figure < *bound,
            "<=" => figure <= *bound,
            ">" => figure > *bound,
            ">=" => figure >= *bound,
            "==" => figure == *bound,
            _ => figure != *bound,
        };
        is_met.then(|| format!("--fail-if '{text}' is met: {} is {figure}", self.figure()))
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
            assert_eq!(text.parse::<FailCondition>().unwrap().met_by(&report(), &[]).is_some(), expected, "{text}");
        }
    }

    #[test]
    fn any_percentile_and_the_error_rate_are_figures() {
        let (mut first, mut rival) = (Recorder::new(), Recorder::new());
        for us in 1..=2_000 {
            first.record(LoadKind::ALL[usize::from(us <= 1_000)], Ok(us * 100), us * 1_000);
            rival.record(LoadKind::Put, Ok(1), us * 5_000);
        }
        let listed = serde_json::json!({ "latency_us": {"p50": 1}, "service_us": {"p50": 1} });
        let report = serde_json::json!({
            "latency_us": {"p50": 1}, "service_us": {"p50": 1}, "get": listed, "rivals": [listed], "error_rate": 0.002,
        });
        let met = |text: &str| text.parse::<FailCondition>().unwrap().met_by(&report, &[&first, &rival]);
        for (name, us) in
            [("p95", 1_900), ("p99.95", 1_999), ("get.p75", 750), ("service_us.p25", 50), ("rivals.0.p10", 1_000)]
        {
            assert!(
                met(&format!("{name}>={us}us")).is_some() && met(&format!("{name}>{}us", us + 2)).is_none(),
                "{name}"
            );
        }
        assert!(met("put.p95>1h").unwrap().ends_with("put.latency_us.p95 was not measured"));
        assert!(
            met("error_rate>0.1%").is_some() && met("error_rate>0.3%").is_none() && met("error_rate>0.01").is_none()
        );
    }

    #[test]
    fn mistakes_are_named() {
        let mistakes = [
            ("p99", "in quotes"),
            ("p101>1ms", "no figure `p101`"),
            ("ratios.0.p98>1", "no figure"),
            ("get.p99.5>1", "get.latency_us.p99.5 is a time"),
            ("p99>10", "is a time"),
            ("error_rate>5", "such as 5%"),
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
        let pieces =
            ["p99", "p7", "get", "errors", "rivals", "0", ".", ".", ">", "<=", "1", "ms", " ", "é", "/", "~", "%"];
        let mut random = SmallRng::seed_from_u64(1);
        let mut text =
            || (0..random.random_range(0..6)).filter_map(|_| pieces.choose(&mut random).copied()).collect::<String>();
        let accepted: Vec<FailCondition> = (0..50_000).filter_map(|_| text().parse().ok()).collect();
        assert!(!accepted.is_empty());
        for condition in accepted {
            assert!(is_figure(&condition.path) && condition.bound.is_finite(), "{condition:?}");
            assert!(condition.met_by(&Value::Null, &[]).is_some_and(|said| said.contains("not measured")));
        }
    }
}
