//! Runs `ringraft bench` of any build as a child process and parses its report, and saves what is made of such reports.
//!
//! Invariant: only fields that every release writes are read.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};

/// The results of the main system, and of its rivals under the same load.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct ParsedReport {
    #[serde(flatten)]
    pub(super) system: System,
    #[serde(default)]
    pub(super) rivals: Vec<System>,
}

/// The figures of one system; names and units are those of `ringraft bench --json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct System {
    pub(super) target: String,
    pub(super) achieved_ops_s: f64,
    pub(super) errors: u64,
    pub(super) latency_us: ParsedLatency,
    pub(super) server_cpu_us_per_op: Option<f64>,
    pub(super) steal_percent: Option<f64>,
    #[serde(default)]
    pub(super) warnings: Vec<String>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct ParsedLatency {
    pub(super) p50: f64,
    pub(super) p99: f64,
}

/// Runs `BINARY bench --json ARGUMENTS`. A run in which operations failed has a report, too.
pub(super) fn run(binary: &Path, arguments: &[String]) -> Result<ParsedReport> {
    // A name without a slash would be searched in PATH.
    let binary = std::path::absolute(binary)?;
    let mut command = Command::new(binary);
    command.args(["bench", "--json"]).args(arguments).stdin(Stdio::null());
    let output = command.output().context("it cannot be run")?;
    let report: serde_json::Result<ParsedReport> = serde_json::from_slice(&output.stdout);
    let is_explained =
        |report: &ParsedReport| report.system.errors > 0 || report.rivals.iter().any(|rival| rival.errors > 0);
    if !output.status.success() && !report.as_ref().is_ok_and(is_explained) {
        bail!("{}: {}", output.status, String::from_utf8_lossy(&output.stderr).trim());
    }
    report.context("its report is not understood")
}

/// Makes a folder for results, unless it has this report already.
pub(super) fn prepare_folder(folder: &Path, report: &str) -> Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
    let report = folder.join(report);
    ensure!(!report.exists(), "{} exists already: choose another folder, or move it away", report.display());
    Ok(())
}

pub(super) fn write(folder: &Path, name: &str, text: &str) -> Result<()> {
    let path = folder.join(name);
    fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_read_as_bench_writes_it() {
        let system = r#""target": "ringraft", "achieved_ops_s": 9.5, "errors": 0,
            "latency_us": {"p50": 1.5, "p90": 2, "p99": 3.5}, "server_cpu_us_per_op": null, "steal_percent": 0.1"#;
        let text = format!(r#"{{{system}, "run": {{}}, "rivals": [{{{system}}}]}}"#);
        let ParsedReport { system, rivals, .. } = serde_json::from_str(&text).expect("a report");
        assert_eq!((system.achieved_ops_s, system.latency_us.p99, system.server_cpu_us_per_op), (9.5, 3.5, None));
        assert_eq!(rivals.len(), 1);
    }
}
