//! Closed, blocked and full outputs: commands end cleanly, and nodes keep running.

use std::fs::{self, OpenOptions};
use std::io::{PipeReader, Write};
use std::process::{Command, Output, Stdio};

use ringraft_tools::{ports, status};
use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
use rustix::process::{Pid, Signal, kill_process};

use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, ringraft, shape, temp_dir};

/// The exit code that a shell reports for SIGPIPE.
const READER_GONE: i32 = 141;

/// A pipe whose reader is gone before anything is written.
fn closed_pipe() -> Stdio {
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    writer.into()
}

/// A full pipe, which blocks writers as long as its reader is kept.
fn full_pipe() -> (PipeReader, Stdio) {
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    let flags = fcntl_getfl(&writer).expect("a pipe");
    fcntl_setfl(&writer, flags | OFlags::NONBLOCK).expect("a pipe");
    while writer.write(&[0; 4096]).is_ok() {}
    fcntl_setfl(&writer, flags).expect("a pipe");
    (reader, writer.into())
}

fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(binary());
    command.args(arguments).stdin(Stdio::null()).stdout(closed_pipe()).stderr(Stdio::piped());
    command
}

#[track_caller]
fn ends_quietly(arguments: &[&str]) {
    quiet(arguments, &command(arguments).output().expect("the binary runs"));
}

#[track_caller]
fn quiet(arguments: &[&str], output: &Output) {
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!((output.status.code(), &*said), (Some(READER_GONE), ""), "ringraft {arguments:?}");
}

#[test]
fn commands_that_print_end_quietly() {
    let table: [&[&str]; 6] = [
        &["completions", "bash"],
        &["config", "default"],
        &["chaos", "--list"],
        &["chaos", "--list", "--json"],
        &["sim", "--scenario", "list"],
        &["sim", "--seed", "1", "--trace"],
    ];
    for arguments in table {
        ends_quietly(arguments);
    }
    let help = command(&["--help"]).output().expect("the binary runs");
    assert_eq!((help.status.code(), help.stderr.len()), (Some(0), 0), "{help:?}");
}

#[test]
fn commands_to_a_cluster_end_quietly() {
    let cluster = TestCluster::start(&shape(1));
    let endpoint = cluster.address(1);
    let data = cluster.data_directory(1).to_string_lossy().into_owned();
    let put = ["put", "--endpoints", &endpoint, "key", "value"];
    ends_quietly(&put);
    let table: [&[&str]; 9] = [
        &["get", "--endpoints", &endpoint, "key"],
        &["get", "--endpoints", &endpoint, "key", "--json"],
        &["list", "--endpoints", &endpoint],
        &["status", "--endpoints", &endpoint],
        &["status", "--endpoints", &endpoint, "--json"],
        &["node", "list", "--endpoints", &endpoint],
        &["admin", "--endpoints", &endpoint, "--once"],
        &["watch", "--endpoints", &endpoint, "", "--from", "1"],
        &["wal", "inspect", "--records", &data],
    ];
    for arguments in table {
        ends_quietly(arguments);
    }
    let batch = ["get-batch", "--endpoints", &endpoint];
    let mut child = command(&batch).stdin(Stdio::piped()).spawn().expect("the binary runs");
    child.stdin.take().expect("a pipe").write_all(b"key\nkey\n").expect("keys");
    quiet(&batch, &child.wait_with_output().expect("it ends"));
}

#[test]
fn what_a_command_started_ends_with_it() {
    let _one = place();
    let dir = temp_dir();
    let cluster = dir.path().join("cluster");
    let dir_text = cluster.to_string_lossy();
    let start =
        ["cluster", "start", "--nodes", "1", "--dir", &dir_text, "--", "--segment-bytes=32MiB", "--segment-pool=1"];
    let started = command(&start).output().expect("the binary runs");
    let stop = Command::new(binary()).args(["cluster", "stop", "--dir", &dir_text]).output().expect("the binary runs");
    quiet(&start, &started);
    assert!(String::from_utf8_lossy(&stop.stdout).contains("stopped 1 node"), "what was started stays: {stop:?}");
    on_a_full_disk(0, &["cluster", "start", "--dir", &dir_text], "");
    on_a_full_disk(0, &["cluster", "stop", "--dir", &dir_text], "");
    let inner = dir.path().join("bench");
    fs::create_dir(&inner).expect("a directory");
    let dir_text = inner.to_string_lossy();
    let bench =
        ["bench", "--nodes", "1", "--rate", "100", "--warmup", "100ms", "--duration", "300ms", "--dir", &dir_text];
    let small = ["--json", "--", "--segment-bytes=32MiB", "--segment-pool=1"];
    let output = command(&[&bench[..], &small].concat()).output().expect("the binary runs");
    assert_eq!(output.status.code(), Some(READER_GONE), "{output:?}");
    assert!(!String::from_utf8_lossy(&output.stderr).contains("panicked"), "{output:?}");
    assert_eq!(fs::read_dir(&inner).expect("the directory").count(), 0, "its cluster is gone");
}

/// Runs the binary with this input and an unwritable standard output. It must report that, for changes only once.
#[track_caller]
fn on_a_full_disk(code: i32, arguments: &[&str], input: &str) {
    let full = OpenOptions::new().write(true).open("/dev/full").expect("Linux has it");
    let mut child = command(arguments).stdin(Stdio::piped()).stdout(full).spawn().expect("the binary runs");
    child.stdin.take().expect("a pipe").write_all(input.as_bytes()).expect("it reads");
    let output = child.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "ringraft {arguments:?}: {said}");
    assert!(said.contains("cannot write to standard output: No space left"), "ringraft {arguments:?}: {said}");
    assert!(said.matches("whether the change was made").count() <= 1, "ringraft {arguments:?}: {said}");
    assert!(!said.contains("panicked"), "ringraft {arguments:?}: {said}");
}

#[test]
fn a_full_disk_is_reported() {
    on_a_full_disk(1, &["config", "default"], "");
}

/// A command that changed something exits with the result of the change, even if it cannot print it.
#[test]
fn a_full_disk_makes_no_change_a_failure() {
    let cluster = TestCluster::start(&shape(1));
    let endpoint = cluster.address(1);
    let table: [(i32, &[&str], &str); 14] = [
        (0, &["put", "key", "1"], ""),
        (0, &["put", "--json", "key", "2"], ""),
        (0, &["cas", "key", "--expected", "2", "3"], ""),
        (4, &["cas", "key", "--expected", "2", "4"], ""),
        (0, &["put-batch", "--json"], "a=1\nb=2\nc=3\n"),
        (0, &["delete", "a"], ""),
        (3, &["delete", "a"], ""),
        (0, &["delete-batch", "--json"], "b\n"),
        (0, &["shell"], "set d 1\nset e 2\ndelete d\n"),
        (0, &["snapshot", "--all"], ""),
        (0, &["config", "reload"], ""),
        (1, &["transfer", "--group", "9", "--json"], ""),
        (1, &["get", "key"], ""),
        (1, &["shell"], "set f 1\nget f\nset g 1\n"),
    ];
    for (code, arguments, input) in table {
        on_a_full_disk(code, &[arguments, &["--endpoints", &endpoint]].concat(), input);
    }
    let left = Command::new(binary()).args(["list", "--endpoints", &endpoint]).output().expect("the binary runs");
    assert_eq!(String::from_utf8_lossy(&left.stdout), "c\t3\ne\t2\nf\t1\nkey\t3\n");
}

#[test]
fn a_node_whose_log_nobody_reads_any_more_goes_on() {
    goes_on(closed_pipe());
}

#[test]
fn a_node_whose_log_waits_to_be_read_goes_on() {
    let (_unread, pipe) = full_pipe();
    goes_on(pipe);
}

/// Checks that a node with this standard error becomes leader, accepts a write, and stops on request.
#[track_caller]
fn goes_on(standard_error: Stdio) {
    let _one = place();
    let dir = temp_dir();
    let data = dir.path().join("data");
    let address = format!("127.0.0.1:{}", ports::free_run(1).expect("a port"));
    let peers = format!("1={address}");
    let data = data.to_string_lossy();
    let id = "000102030405060708090a0b0c0d0e0f";
    let flags = ["node", "--init", "--id=1", "--cluster-id", id, "--peers", &peers, "--data-dir", &data];
    let mut node = command(&flags);
    node.args(["--segment-bytes=32MiB", "--segment-pool=1", "--log-level=debug"]).stderr(standard_error);
    let mut node = node.spawn().expect("the binary runs");
    let leads = eventually(START_TIMEOUT, || {
        let leaders = status::cluster(std::slice::from_ref(&address)).leaders();
        (!leaders.is_empty() || node.try_wait().expect("a child").is_some()).then_some(leaders)
    });
    let put = ringraft(&["put", "--endpoints", &address, "key", "value"]);
    let ended = node.try_wait().expect("a child");
    if ended.is_none() {
        kill_process(Pid::from_child(&node), Signal::TERM).expect("it runs");
    }
    let status = eventually(START_TIMEOUT, || node.try_wait().expect("a child"));
    if status.is_none() {
        node.kill().expect("a child");
    }
    assert!(ended.is_none() && leads.is_some_and(|leaders| !leaders.is_empty()), "it does not lead: {ended:?}");
    assert!(put.status.success(), "{put:?}");
    assert!(status.is_some_and(|status| status.success()), "it was told to stop: {status:?}");
}
