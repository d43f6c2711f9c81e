//! Tests that `rivals.sh` stops exactly the processes it started, and never mistakes another server for its own.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::{Command, Output};

/// Runs the script in `dir`, with `etcd` as the source of a fake etcd program.
fn rivals(dir: &Path, etcd: &str, port: u16, words: [&str; 2]) -> Output {
    let programs = dir.join("programs");
    fs::create_dir_all(&programs).unwrap();
    write_program(&programs.join("etcd"), etcd);
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    script(dir, words).env("PATH", path).env("ETCD_PORT", port.to_string()).output().unwrap()
}

fn write_program(path: &Path, text: &str) {
    fs::write(path, format!("#!/bin/sh\n{text}\n")).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

fn script(dir: &Path, words: [&str; 2]) -> Command {
    let mut command = Command::new("/bin/sh");
    command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("rivals.sh")).args(words);
    command.current_dir(dir).env("PATIENCE", "1");
    command
}

/// Creates a PATH directory with the tools that the script needs, but no servers.
fn tools_alone(dir: &Path) {
    fs::create_dir(dir).unwrap();
    let path = std::env::var_os("PATH").unwrap();
    for tool in ["awk", "cut", "grep", "mkdir", "readlink", "rm", "rmdir", "sed", "sleep", "stat"] {
        let path_of_tool =
            std::env::split_paths(&path).map(|dir| dir.join(tool)).find(|path_of_tool| path_of_tool.exists());
        symlink(path_of_tool.unwrap(), dir.join(tool)).unwrap();
    }
}

/// Ids of the processes that were started in `data`.
fn recorded(data: &Path) -> Vec<u32> {
    let text = fs::read_to_string(data.join("pids")).unwrap();
    text.lines().map(|line| line.split(' ').next().unwrap().parse().unwrap()).collect()
}

fn runs(pid: u32) -> bool {
    fs::read_to_string(format!("/proc/{pid}/status")).is_ok_and(|status| !status.contains("State:\tZ"))
}

#[test]
fn a_stranger_who_listens_is_not_the_server_that_was_started() {
    let dir = tempfile::tempdir().unwrap();
    let stranger = TcpListener::bind("127.0.0.1:0").unwrap();
    // The first node listens on the base port plus 10.
    let port = stranger.local_addr().unwrap().port() - 10;
    let started = rivals(dir.path(), "exit 1", port, ["start", "data"]);
    let text = String::from_utf8_lossy(&started.stderr).into_owned();
    assert!(!started.status.success() && text.contains("ended before it listened"), "{text}");
    let stopped = rivals(dir.path(), "exit 1", port, ["stop", "data"]);
    assert!(stopped.status.success() && !dir.path().join("data").exists());
}

#[test]
fn what_was_started_is_stopped_by_another_name_of_the_directory_and_other_ports() {
    let dir = tempfile::tempdir().unwrap();
    let started = rivals(dir.path(), "exec sleep 1000", 20_000, ["start", "data"]);
    let text = String::from_utf8_lossy(&started.stderr).into_owned();
    assert!(!started.status.success() && text.contains("does not listen"), "{text}");
    let data = dir.path().join("data");
    let pids = recorded(&data);
    assert!(pids.len() == 3 && pids.iter().all(|&pid| runs(pid)));
    let stopped = rivals(dir.path(), "", 21_000, ["stop", "./programs/../data"]);
    assert!(stopped.status.success(), "{}", String::from_utf8_lossy(&stopped.stderr));
    assert!(!pids.iter().any(|&pid| runs(pid)) && !data.exists());
}

#[test]
fn a_valkey_that_is_named_is_started_where_there_is_no_other_server() {
    let dir = tempfile::tempdir().unwrap();
    let (tools, valkey, data) = (dir.path().join("tools"), dir.path().join("valkey"), dir.path().join("data"));
    tools_alone(&tools);
    write_program(&valkey, "exec sleep 1000");
    let run = |word| script(dir.path(), [word, "data"]).env("PATH", &tools).env("VALKEY_SERVER", &valkey).output();
    let started = run("start").unwrap();
    let text = String::from_utf8_lossy(&started.stderr).into_owned();
    for expected in ["etcd is not installed", "redis-server is not installed", "valkey does not listen"] {
        assert!(text.contains(expected), "{text}");
    }
    let pids = recorded(&data);
    assert!(pids.len() == 1 && runs(pids[0]));
    assert!(run("stop").unwrap().status.success() && !runs(pids[0]) && !data.exists());
}

#[test]
fn a_process_that_got_a_recorded_id_is_left_alone() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    fs::create_dir(&data).unwrap();
    // The recorded start time does not match this process.
    fs::write(data.join("pids"), format!("{} 1 2379\n", std::process::id())).unwrap();
    assert!(rivals(dir.path(), "", 20_000, ["stop", "data"]).status.success());
    // Without a recorded start time the process cannot be identified, so nothing is removed.
    fs::create_dir_all(&data).unwrap();
    fs::write(data.join("pids"), format!("{}\n", std::process::id())).unwrap();
    let stopped = rivals(dir.path(), "", 20_000, ["stop", "data"]);
    assert!(!stopped.status.success() && String::from_utf8_lossy(&stopped.stderr).contains("still running"));
    assert!(data.join("pids").exists());
}
