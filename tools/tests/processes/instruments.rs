//! A benchmark says what it measures, and reports and cleans up however it is ended.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::io::{BufRead, BufReader};
use std::process::{Command, Output, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::backup::does;
use crate::harness::{SMALL_LOG, TestCluster, binary, ringraft, shape, temp_dir};

/// Runs `bench`, and sends it a signal when it says `cue` on standard error.
fn stopped(line: &str, cue: &str, signal: Signal) -> (Value, Output) {
    let mut command = Command::new("env");
    command.arg("--default-signal=HUP").arg(binary()).arg("bench").args(shlex::split(line).unwrap());
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    assert!(BufReader::new(child.stderr.take().unwrap()).lines().any(|line| line.unwrap().contains(cue)), "{line}");
    kill_process(Pid::from_child(&child), signal).unwrap();
    let output = child.wait_with_output().unwrap();
    (serde_json::from_slice(&output.stdout).expect(line), output)
}

#[test]
fn what_was_measured_is_reported_after_a_signal_and_no_key_stays() {
    let (cluster, dir) = (TestCluster::start(&shape(1)), temp_dir());
    let (at, own) = (cluster.address(1), binary().display().to_string());
    let load = format!("--endpoints {at} --keys 20 --warmup 0s --timeout 1m");
    let (report, _) = stopped(&format!("--json --progress --rate 100 --duration 1h {load}"), " s ", Signal::HUP);
    assert_eq!(report["run"]["interrupted"], true);

    let load = format!("{load} --duration 300ms");
    let suite = format!("suite --json --rate 20 --keys 20 --warmup 0s --duration 300ms --out {}", dir.path().display());
    for (line, cue, part) in [
        (format!("sweep --json --search --rates 1,200 --limit 1m -- {load}"), "p99", "/points/0"),
        (format!("compare --json --rounds 999 {own} {own} -- --rate 50 {load}"), "round 2", "/figures/0"),
        (format!("turns --json --rounds 999 '{own} bench --json --rate 50 {load}'"), "round 2", "/reports/0/0"),
        (format!("{suite} -- {}", SMALL_LOG.join(" ")), "read_latency", "/benchmarks/write_latency"),
    ] {
        let (report, output) = stopped(&line, cue, Signal::TERM);
        assert!(report.pointer(part).is_some() && output.status.code() == Some(1), "{line}: {report}");
    }
    assert_eq!(does(&["list", "--endpoints", &at]), "");
}

#[test]
fn a_search_tries_each_system_and_keeps_their_caveats() {
    let cluster = TestCluster::start(&shape(1));
    // The node stands in for Redis.
    let (at, dir) = (cluster.address(1), cluster.data_directory(1).join("../..").display().to_string());
    let line = format!("bench sweep --search --json --rates 20 --limit 1m -- --dir {dir} --redis {at} --nodes 1");
    let line = format!("{line} --warmup 0s --duration 500ms --timeout 1m -- {}", SMALL_LOG.join(" "));
    let output = ringraft(&line.split(' ').collect::<Vec<_>>());
    let (said, curve) =
        (String::from_utf8_lossy(&output.stderr), serde_json::from_slice::<Value>(&output.stdout).unwrap_or_default());
    assert!(output.status.success() && said.matches("into redis. They stay there").count() == 1, "{said}");
    let first = |index: usize| &curve["points"][index]["systems"][0];
    assert_eq!(json!([first(0)["target"], first(1)["target"]]), json!(["ringraft", "redis"]));
    assert!(first(0)["warnings"].to_string().contains("a temporary cluster, not the one in"), "{said}");
    assert!(curve["verdict"].as_str().unwrap().starts_with("With a p99 of at most 60s over 1.5s"), "{said}");
}
