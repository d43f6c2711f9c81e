//! The scripts of `tools/scripts` do what they say.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use serde_json::Value;

use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, shape, temp_dir, text};

/// The smallest log files.
const SMALL: [&str; 3] = ["--", "--segment-bytes=32MiB", "--segment-pool=1"];

fn script(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts").join(name)
}

fn command(dir: &Path, name: &str, arguments: &[&str]) -> Command {
    let mut command = Command::new(script(name));
    command.args(arguments).env("RINGRAFT", binary()).current_dir(dir).stdin(Stdio::null());
    // The developer's environment may set these.
    command.env_remove("CLUSTER_DIR").env_remove("RESULTS").env_remove("CLIENTS");
    command
}

fn run(dir: &Path, name: &str, arguments: &[&str]) -> Output {
    command(dir, name, arguments).output().expect("the script runs")
}

#[track_caller]
fn expect(code: i32, dir: &Path, name: &str, arguments: &[&str]) -> String {
    let output = run(dir, name, arguments);
    let (out, error) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{name} {arguments:?} said {out}{error}");
    out.into_owned()
}

#[test]
fn the_demo_shows_it_all() {
    let _one = place();
    let dir = temp_dir();
    let said = expect(0, dir.path(), "demo.sh", &[]);
    for part in
        ["serving: 1 group(s)", "group 0  node", "hello", "(not found: exit code 3)", "leader", "stopped 3 node(s)"]
    {
        assert!(said.contains(part), "{part:?} is missing: {said}");
    }
    assert_eq!(fs::read_dir(dir.path()).expect("the directory").count(), 0, "it leaves nothing behind");
}

/// Stops the cluster whatever the test does.
struct Stopped<'a>(&'a Path);

impl Drop for Stopped<'_> {
    fn drop(&mut self) {
        run(self.0, "run_cluster.sh", &["stop"]);
    }
}

#[test]
fn a_cluster_by_script_from_start_to_stop() {
    let _one = place();
    let dir = temp_dir();
    let start = [&["start"][..], &SMALL].concat();
    let _stopped = Stopped(dir.path());
    assert!(expect(0, dir.path(), "run_cluster.sh", &start).contains("serving: 1 group(s)"));
    let status = || Some(run(dir.path(), "run_cluster.sh", &["status"])).filter(|output| output.status.success());
    let status = eventually(START_TIMEOUT, status).expect("nodes that answer");
    assert!(text(&status).contains("leader"));
    assert!(expect(0, dir.path(), "run_cluster.sh", &["leader"]).contains("group 0  node"));
    assert!(expect(0, dir.path(), "run_cluster.sh", &["stop"]).contains("stopped 3 node(s)"));
    expect(2, dir.path(), "run_cluster.sh", &["restart"]);
}

#[test]
fn so_many_writes_and_reads_are_reported() {
    let _one = place();
    let dir = temp_dir();
    let arguments = [&["20", "30", "--out", "results/latest.md", "--keys", "100"][..], &SMALL].concat();
    let report: Value =
        serde_json::from_str(&expect(0, dir.path(), "benchmark.sh", &arguments)).expect("one JSON object");
    assert_eq!((&report["write"]["operations"], &report["read"]["operations"]), (&Value::from(20), &Value::from(30)));
    assert!(report["generated_utc"].as_str().is_some_and(|stamp| stamp.ends_with('Z')), "{report}");
    let markdown = fs::read_to_string(dir.path().join("results/latest.md")).expect("the report");
    assert!(markdown.contains("| write | 20 | ") && markdown.contains("| read | 30 | "), "{markdown}");
    let mean = markdown.lines().find(|line| line.starts_with("| write")).and_then(|line| line.split('|').nth(4));
    let mean: f64 = mean.expect("a cell").trim().parse().expect("a number");
    let expected = report["write"]["latency_us"]["mean"].as_f64().expect("a number") / 1e3;
    assert!((mean - expected).abs() < 0.01, "{mean} is not {expected}: {markdown}");
    expect(1, dir.path(), "benchmark.sh", &[]);
}

#[test]
fn faults_leave_their_results() {
    let _one = place();
    let dir = temp_dir();
    let dir_text = dir.path().to_string_lossy();
    let said = expect(0, dir.path(), "fault_tolerance.sh", &["leader-kill", "--dir", &dir_text]);
    assert!(said.contains("leader-kill: ok"), "{said}");
    let results = fs::read_dir(dir.path().join(".results/fault")).expect("results").next().expect("a run");
    let results = results.expect("a run").path();
    assert!(fs::read_to_string(results.join("summary.txt")).expect("a summary").contains("leader-kill: ok"));
    assert!(fs::read_dir(&results).expect("results").count() > 1, "steps, history and logs are kept");
}

#[test]
fn the_chaos_test_kills_a_leader() {
    let _one = place();
    let dir = temp_dir();
    let said = expect(0, dir.path(), "chaos_test.sh", &["--dir", &dir.path().to_string_lossy()]);
    for part in ["100 keys are written", "is killed", "leads", "read back", "more keys are written", "is back"] {
        assert!(said.contains(part), "{part:?} is missing: {said}");
    }
}

#[test]
fn the_last_backups_are_kept_and_none_goes_without_a_newer_one() {
    let (dir, cluster) = (temp_dir(), TestCluster::start(&shape(1)));
    let (path, addresses) = (dir.path().display().to_string(), cluster.addresses_without(&[]).join(","));
    let backup = |endpoints: &str| {
        let mut command = Command::new(script("backup.sh"));
        command.args([&path, "2"]).env("RINGRAFT", binary()).env("RINGRAFT_ENDPOINTS", endpoints);
        command.output().expect("the script runs").status.success()
    };
    let kept = || {
        let names = fs::read_dir(&path).expect("it is there").map(|entry| entry.expect("a name").file_name());
        let mut kept: Vec<_> = names.filter(|name| name != ".lock").collect();
        kept.sort();
        kept
    };
    fs::write(dir.path().join("ringraft-1.backup.part"), "of a run that was killed").expect("it can be written");
    assert!(backup(&addresses) && backup(&addresses));
    let two = kept();
    assert!(backup(&addresses));
    let three = kept();
    assert_eq!((two.len(), three.len(), &three[0]), (2, 2, &two[1]));
    assert!(!backup("127.0.0.1:1"));
    assert_eq!(kept(), three);
}

#[test]
fn damaged_nodes_heal_under_load() {
    let _one = place();
    let dir = temp_dir();
    // As many bytes as by default, so that there are snapshots, in a tenth of the keys to write, verify and delete.
    let mut damage = command(dir.path(), "damage.sh", &["2", "10", "--rate=200", "--keys=10000", "--value-size=1500"]);
    let output = damage.env("RINGRAFT_SEGMENT_BYTES", "32MiB").output().expect("the script runs");
    assert!(output.status.success() && text(&output).contains("repairs: 1,"), "{output:?}");
}
