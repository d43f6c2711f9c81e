//! Tests of `ringraft chaos`: some scenarios pass, faults that lose writes are found, nothing is left behind.
//!
//! Invariant: scenarios run one at a time, so they do not disturb each other's timing.

use std::fs;
use std::process::{Child, Command, Output, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

const TIMEOUT: Duration = Duration::from_secs(60);

static EXCLUSIVE: Mutex<()> = Mutex::new(());

fn exclusive() -> MutexGuard<'static, ()> {
    EXCLUSIVE.lock().unwrap_or_else(PoisonError::into_inner)
}

fn chaos(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ringraft"));
    // On the disk the binary was built on: the temporary directory may be in memory.
    command.args(["chaos", "--dir", env!("CARGO_TARGET_TMPDIR")]).args(arguments);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn said(output: &Output) -> String {
    [&output.stdout[..], &output.stderr[..]].map(String::from_utf8_lossy).concat()
}

/// Runs a scenario and returns its result.
fn run(scenario: &str) -> Value {
    let _one = exclusive();
    let output = chaos(&["--json", "--scenario", scenario]).output().expect("the binary runs");
    let said = said(&output);
    assert_eq!(output.status.code(), Some(0), "{said}");
    let mut report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let run = report["runs"][0].take();
    assert_eq!(run["scenario"], scenario);
    assert_eq!(run["verdict"], "ok", "{said}");
    run
}

#[test]
fn a_killed_leader_is_replaced_and_catches_up() {
    let run = run("leader-kill-catchup");
    let summary = &run["summary"];
    assert!(summary["counts"]["done"].as_u64() > Some(100), "{summary}");
    assert_eq!(run["failovers_ms"].as_array().map(Vec::len), Some(1), "{run}");
    assert!(run["steps"].as_array().is_some_and(|steps| steps.len() >= 8), "{run}");
}

#[test]
#[ignore = "needs root, ip and nft"]
fn a_partition_drops_packets_and_the_majority_goes_on() {
    let run = run("majority-partition");
    assert!(run["summary"]["packets_dropped"].as_u64() > Some(0), "{run}");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_loss_of_power_loses_sectors_and_no_promise() {
    let run = run("power-loss");
    assert!(run["summary"]["disk_faults"].as_u64() > Some(0), "{run}");
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn a_loss_of_power_while_the_leaders_disk_pauses_loses_no_write() {
    for scenario in ["power-loss-paused", "power-loss-paused-snapshots", "power-loss-paused-majority"] {
        run(scenario);
    }
}

#[test]
#[ignore = "needs root and /dev/fuse"]
fn writes_that_are_lost_are_found() {
    let run = run("lying-disks");
    let steps = run["steps"].to_string();
    assert!(steps.contains("not linearizable") && steps.contains(" call "), "{run}");
}

#[test]
fn an_unknown_scenario_is_refused_by_name() {
    let output = chaos(&["--scenario", "leader-kill,nonsense"]).output().expect("the binary runs");
    assert_eq!(output.status.code(), Some(2));
    assert!(said(&output).contains("\"nonsense\"") && said(&output).contains("--list"), "{}", said(&output));
}

#[test]
#[ignore = "needs root, ip, nft and /dev/fuse"]
fn an_interrupted_run_leaves_nothing_behind() {
    let _one = exclusive();
    for scenario in ["minority-partition", "stalled-disk-leader"] {
        let mut child = chaos(&["--scenario", scenario]).spawn().expect("the binary runs");
        let pid = child.id();
        wait_for_nodes(&mut child);
        let interrupted = kill_process(Pid::from_child(&child), Signal::INT);
        let output = child.wait_with_output().expect("its output");
        let said = said(&output);
        interrupted.expect("it ran");
        assert_eq!(output.status.code(), Some(1), "{said}");
        assert!(said.contains("interrupted"), "{said}");
        let namespaces = fs::read_dir("/run/netns").into_iter().flatten().flatten();
        let ours = format!("ringraft-chaos-{pid}-");
        let left: Vec<_> = namespaces
            .map(|entry| entry.file_name())
            .filter(|name| name.to_string_lossy().starts_with(&ours))
            .collect();
        assert!(left.is_empty(), "{left:?}");
        let kept = said.rsplit("kept: ").next().unwrap_or_default().lines().next().unwrap_or_default().to_owned();
        assert!(
            !kept.is_empty() && !fs::read_to_string("/proc/self/mounts").expect("mounts").contains(&kept),
            "{said}"
        );
        assert!(nodes_below(&kept) == 0, "{said}");
        fs::remove_dir_all(kept).expect("the directory of a run that failed is kept");
    }
}

/// Waits until the nodes of a run have started, or the run has ended.
fn wait_for_nodes(child: &mut Child) {
    let deadline = Instant::now() + TIMEOUT;
    while child.try_wait().expect("a child").is_none() && nodes_of(child.id()) < 3 {
        assert!(Instant::now() < deadline, "no nodes are started");
        thread::sleep(Duration::from_millis(20));
    }
    thread::sleep(Duration::from_secs(2));
}

fn command_lines() -> Vec<(u32, String)> {
    let entries = fs::read_dir("/proc").expect("/proc").flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_string_lossy().parse::<u32>().ok());
    pids.map(|pid| (pid, fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default())).collect()
}

fn nodes_of(parent: u32) -> usize {
    let is_child = |pid: u32| {
        let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
        status.lines().any(|line| line.strip_prefix("PPid:").is_some_and(|found| found.trim() == parent.to_string()))
    };
    command_lines().iter().filter(|(pid, line)| line.contains("\0node\0") && is_child(*pid)).count()
}

fn nodes_below(dir: &str) -> usize {
    command_lines().iter().filter(|(_, line)| line.contains("\0node\0") && line.contains(dir)).count()
}
