//! Runs `ringraft bench` of any build as a child process and parses its report, and saves what is made of such reports.
//!
//! Invariants: only fields that every release writes are needed. A summary has the [`caveats`] of all its runs.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Output};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use ringraft_bench::hidden_in_message;
use ringraft_tools::credentials;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::interrupt;
use crate::command::shared::variables::CREDENTIALS;

/// The figures of one system; names and units are those of `ringraft bench --json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct System {
    pub(super) target: String,
    pub(super) achieved_ops_s: f64,
    /// The rate that random arrivals really had.
    pub(super) drawn_ops_s: Option<f64>,
    pub(super) errors: u64,
    pub(super) latency_us: ParsedLatency,
    pub(super) server_cpu_us_per_op: Option<f64>,
    pub(super) steal_percent: Option<f64>,
    #[serde(default)]
    pub(super) warnings: Vec<String>,
    #[serde(skip)]
    pub(super) is_generator_bound: bool,
    /// The length of the run's window.
    #[serde(default)]
    pub(super) duration_s: f64,
    /// Says that the server has refused operations, and why.
    #[serde(default, skip_serializing)]
    pub(super) refused: Option<String>,
    /// Its version, its nodes and its load in words.
    #[serde(skip)]
    pub(super) shape: String,
}

impl System {
    /// Parses the systems of a report: the main one, and then its rivals.
    pub(super) fn all_of(report: &Value) -> Result<Vec<Self>> {
        let read = |system: &Value| {
            let is_generator_bound = system["generator"]["limit"].is_string();
            Ok(Self {
                warnings: own_caveats(system),
                is_generator_bound,
                shape: shape_of(system),
                ..Self::deserialize(system)?
            })
        };
        std::iter::once(report).chain(items(&report["rivals"])).map(read).collect()
    }
}

/// For example `3 node(s), 6 group(s), shards=2, protocol redis, values of 128 bytes`. What is not known is left out.
fn shape_of(system: &Value) -> String {
    let number = |key: &str| system[key].as_u64().filter(|number| *number > 0);
    let setting = |key: &str| Some(format!("{key}={}", system["settings"][key].as_str()?));
    let parts = [
        setting("version"),
        number("nodes").map(|nodes| format!("{nodes} node(s)")),
        number("groups").map(|groups| format!("{groups} group(s)")),
        setting("shards"),
        setting("tls"),
        system["protocol"].as_str().map(|protocol| format!("protocol {protocol}")),
        number("value_bytes").map(|bytes| format!("values of {bytes} bytes")),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// The warnings about one system. The texts added here contain no numbers, so that duplicates from many runs can be
/// merged.
fn own_caveats(system: &Value) -> Vec<String> {
    let texts = |key: &str| items(&system[key]).filter_map(Value::as_str);
    let limit = system["generator"]["limit"].is_string().then_some("the generator was the limit");
    let disturbances = texts("disturbances").map(|cause| format!("the machine was in the way: {cause}"));
    texts("warnings").chain(limit).map(String::from).chain(disturbances).collect()
}

/// The reasons to read a report with care.
pub(super) fn caveats(report: &Value) -> Vec<String> {
    let mut all = own_caveats(report);
    for rival in items(&report["rivals"]) {
        all.extend(
            own_caveats(rival).iter().map(|text| format!("{}: {text}", rival["target"].as_str().unwrap_or("a rival"))),
        );
    }
    all
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct ParsedLatency {
    pub(super) p50: f64,
    pub(super) p99: f64,
}

/// Runs a command; `None` if it was stopped. Its notices, such as on keys that it leaves, are passed on once.
/// On a terminal, a live line shows `label` and the elapsed time.
pub(super) fn output(command: &mut Command, label: &str, stop: &AtomicBool) -> Result<Option<Output>> {
    static SAID: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if stop.load(Ordering::Relaxed) {
        return Ok(None);
    }
    let style = ProgressStyle::with_template("{spinner} {elapsed:>3} {wide_msg}")?;
    let live_line = ProgressBar::new_spinner().with_style(style).with_message(label.to_owned());
    if !live_line.is_hidden() {
        live_line.enable_steady_tick(Duration::from_millis(250));
    }
    command.envs(credentials::own_path().map(|path| (CREDENTIALS, path)));
    let output = interrupt::output(command);
    live_line.finish_and_clear();
    let output = output?;
    // If the command printed no report, the caller's error includes these notices instead.
    for line in String::from_utf8_lossy(&output.stderr)
        .lines()
        .filter(|_| !output.stdout.is_empty() || stop.load(Ordering::Relaxed))
    {
        if line.starts_with("ringraft: ") && SAID.lock().unwrap_or_else(PoisonError::into_inner).insert(line.to_owned())
        {
            eprintln!("{line}");
        }
    }
    Ok(Some(output).filter(|_| !stop.load(Ordering::Relaxed)))
}

/// Runs `BINARY bench --json ARGUMENTS`; `None` if it was stopped. A run in which operations failed has a report, too.
pub(super) fn run(binary: &Path, arguments: &[String], label: &str, stop: &AtomicBool) -> Result<Option<Vec<System>>> {
    // A name without a slash would be searched in PATH.
    let mut command = Command::new(std::path::absolute(binary)?);
    command.process_group(0); // a release that gets a signal twice does not clean up
    let Some(output) = output(command.args(["bench", "--json"]).args(arguments), label, stop)? else { return Ok(None) };
    let systems = serde_json::from_slice(&output.stdout).map_err(Into::into).and_then(|report| System::all_of(&report));
    let is_explained = output.status.code() == Some(1) && systems.iter().flatten().any(|system| system.errors > 0);
    ensure!(
        output.status.success() || is_explained,
        "{}: {}",
        output.status,
        hidden_in_message(String::from_utf8_lossy(&output.stderr).trim())
    );
    systems.map(Some).context("its report is not understood")
}

/// Makes a directory for results, unless it has this report already.
pub(super) fn prepare_dir(dir: &Path, report: &str) -> Result<()> {
    fs::create_dir_all(dir).with_context(|| format!("cannot make {}", dir.display()))?;
    let report = dir.join(report);
    ensure!(!report.exists(), "{} exists already: choose another directory, or move it away", report.display());
    Ok(())
}

/// Says on standard error where the page with the plots is.
pub(super) fn name_page(dir: &Path, page: &str) {
    eprintln!("Open {} in a browser to see the plots.", dir.join(page).display());
}

pub(super) fn write(dir: &Path, name: &str, text: &str) -> Result<()> {
    let path = dir.join(name);
    fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_read_as_bench_writes_it() {
        let system = r#""target": "ringraft", "achieved_ops_s": 9.5, "errors": 0,
            "latency_us": {"p50": 1.5, "p90": 2, "p99": 3.5}, "server_cpu_us_per_op": null, "steal_percent": 0.1"#;
        let text = format!(
            r#"{{{system}, "run": {{}}, "disturbances": ["x"], "rivals": [{{{system}, "generator": {{"limit": "busy"}}}}]}}"#
        );
        let report = serde_json::from_str(&text).expect("a report");
        let [system, rival] = &System::all_of(&report).unwrap()[..] else { panic!("two systems") };
        assert_eq!((system.achieved_ops_s, system.latency_us.p99, system.server_cpu_us_per_op), (9.5, 3.5, None));
        assert_eq!(rival.warnings, ["the generator was the limit"]);
        assert_eq!(caveats(&report), ["the machine was in the way: x", "ringraft: the generator was the limit"]);
    }
}
