//! Nodes in a restricted environment either report what is missing or work within the limits.

use std::net::TcpStream;
use std::process::{Command, Output, Stdio};

use ringraft_tools::ports;
use rustix::process::{Pid, Signal, kill_process};

use crate::client::Session;
use crate::harness::{START_TIMEOUT, binary, eventually, place, temp_dir};

fn flags(data: &std::path::Path, address: &str) -> Vec<String> {
    let mut flags =
        ["node", "--init", "--id=1", "--cluster-id=000102030405060708090a0b0c0d0e0f"].map(String::from).to_vec();
    flags.extend([format!("--peers=1={address}"), format!("--data-dir={}", data.display())]);
    flags.extend(["--segment-bytes=32MiB", "--segment-pool=1"].map(String::from));
    flags
}

/// Runs the binary where the kernel refuses this system call.
fn refusing(call: i64, errno: i32, arguments: &[String]) -> Output {
    let mut command = Command::new("python3");
    command
        .args([concat!(env!("CARGO_MANIFEST_DIR"), "/tests/refuse.py"), &call.to_string(), &errno.to_string()])
        .arg(binary())
        .args(arguments);
    command.stdin(Stdio::null()).output().expect("python3 runs")
}

#[track_caller]
fn cannot_start(call: i64, errno: i32, further: &[&str], reason: &str) {
    let _one = place();
    let dir = temp_dir();
    let address = format!("127.0.0.1:{}", ports::free_run(1).expect("a port"));
    let mut arguments = flags(&dir.path().join("data"), &address);
    arguments.extend(further.iter().copied().map(String::from));
    let output = refusing(call, errno, &arguments);
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(73), "{said}");
    assert!(said.contains(reason) && !said.contains("panic"), "{said}");
}

#[test]
#[ignore = "needs python3"]
fn without_io_uring_a_node_that_demands_it_says_so_and_all_others_fall_back() {
    let reason = "does not let this process use io_uring";
    let calls = [libc::SYS_io_uring_setup, libc::SYS_io_uring_enter, libc::SYS_io_uring_register];
    for (call, errno) in calls.map(|call| (call, libc::EPERM)).into_iter().chain([(calls[0], libc::ENOSYS)]) {
        cannot_start(call, errno, &["--io-backend=io_uring"], reason);
        let _one = place();
        let dir = temp_dir();
        let doctor = ["doctor", "--seconds=1", "--json", "--data-dir", &dir.path().to_string_lossy()].map(String::from);
        let output = refusing(call, errno, &doctor);
        let reported: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
        let findings = reported["findings"].as_array().expect("a list");
        let finding = findings.iter().find(|finding| finding["check"] == "io_uring works").expect("it is looked at");
        let said = finding["finding"].as_str().expect("a text");
        assert_eq!((output.status.code(), &finding["level"]), (Some(0), &"warn".into()), "{said}");
        assert!(said.contains(reason) && said.contains("seccomp") && said.contains("fallback"), "{said}");
        let bench = ["bench", "--nodes=1", "--rate=50", "--warmup=0s", "--duration=1s"].map(String::from);
        let output = refusing(call, errno, &bench);
        assert!(output.status.success() && String::from_utf8_lossy(&output.stdout).contains(reason), "{output:?}");
    }
}

#[test]
#[ignore = "needs python3"]
fn a_forbidden_core_is_named() {
    cannot_start(libc::SYS_sched_setaffinity, libc::EINVAL, &["--cpus=0"], "cpus names core 0");
}

/// Just enough for a few log files and some connections.
const OPEN_FILES: usize = 200;

#[test]
fn idle_connections_leave_descriptors_to_the_log() {
    let _one = place();
    let dir = temp_dir();
    let port = ports::free_run(2).expect("two ports");
    let (address, http) = (format!("127.0.0.1:{port}"), format!("127.0.0.1:{}", port + 1));
    let mut command = Command::new("prlimit");
    command.arg(format!("--nofile={OPEN_FILES}")).arg(binary()).args(flags(&dir.path().join("data"), &address));
    command.arg(format!("--http-address={http}")).stdin(Stdio::null()).stderr(Stdio::piped());
    let mut node = command.spawn().expect("util-linux is there");
    let mut session = Session::without(std::slice::from_ref(&address));
    let value = "x".repeat(1 << 20);
    let served = eventually(START_TIMEOUT, || session.put("key", &value).ok());
    let idle: Vec<_> = [&http, &address]
        .into_iter()
        .flat_map(|address| (0..OPEN_FILES).map(|_| TcpStream::connect(address.as_str())))
        .collect();
    // Write twice the size of a log file, so that new files must be created.
    let written: Vec<_> = (0..64).map(|_| session.put("key", &value).map_err(|error| format!("{error:#}"))).collect();
    let ended = node.try_wait().expect("a child");
    if ended.is_none() {
        kill_process(Pid::from_child(&node), Signal::TERM).expect("it runs");
    }
    let output = node.wait_with_output().expect("it ends");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(served.is_some() && idle.iter().all(Result::is_ok), "{said}");
    assert_eq!((ended, output.status.code()), (None, Some(0)), "{said}");
    assert!(written.iter().all(Result::is_ok), "{written:?}\n{said}");
    assert!(said.contains("the limit of 200 open files"), "{said}");
    assert!(!said.contains("Too many open files"), "{said}");
}
