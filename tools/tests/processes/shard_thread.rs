//! While a shard serves, its thread does nothing that may sleep in the file system.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::client::Session;
use crate::data_dir::Mounted;
use crate::harness::{START_TIMEOUT, binary, eventually, place, ringraft, temp_dir};
use crate::machines::{LoneNode, configure};

/// Starts a lone node with this command, and waits until it serves. Returns its address too.
fn start(mut command: Command, dir: &Path, data: &Path, backend: &str) -> (LoneNode, String) {
    let (config, address) = configure(dir, data, "flush_method = 'dsync'");
    command.args(["node", "--init", "--stop-on-stdin-end", "--config", &config, "--io-backend", backend]);
    let node = LoneNode(command.stdin(Stdio::piped()).spawn().unwrap());
    ask(&address, &["wait", "--healthy"]);
    (node, address)
}

fn ask(address: &str, words: &[&str]) {
    let output = ringraft(&[words, &["--endpoints", address, "--timeout-ms=60000"]].concat());
    assert!(output.status.success(), "{output:?}");
}

fn put(session: &mut Session, value: &str) {
    eventually(START_TIMEOUT, || session.put("key", value).ok()).expect("the node takes a write");
}

/// The calls on files below `data` since the shard began to accept connections: its own, and those of other threads.
fn calls_while_serving(trace: &Path, data: &Path) -> (Vec<String>, Vec<String>) {
    let trace = fs::read_to_string(trace).unwrap();
    let mut shards = BTreeSet::new();
    let mut own = Vec::new();
    let mut others = Vec::new();

    for (thread, call) in trace.lines().filter_map(|line| line.split_once(' ')) {
        if call.contains("accept4(") {
            shards.insert(thread);
        } else if !shards.is_empty() && call.contains(data.to_str().unwrap()) {
            let calls = if shards.contains(thread) { &mut own } else { &mut others };
            calls.push(call.trim().to_owned());
        }
    }
    (own, others)
}

#[test]
#[ignore = "needs strace"]
fn other_threads_rename_and_remove_the_files_of_snapshots_and_segments() {
    for backend in ["auto", "epoll"] {
        let (_place, dir) = (place(), temp_dir());
        let data = dir.path().canonicalize().unwrap().join("data");
        let trace = dir.path().join("trace");
        let mut strace = Command::new("strace");
        strace.args(["-f", "-y", "--trace=%file,accept4,ftruncate,fallocate,fsync,fdatasync", "-o"]);
        strace.arg(&trace).arg(binary());
        let (mut node, address) = start(strace, dir.path(), &data, backend);

        // These writes fill the first segment, so the log makes another. The third snapshot replaces the first.
        let mut session = Session::without(std::slice::from_ref(&address));
        let large = "x".repeat(64 << 10);
        for _ in 0..700 {
            put(&mut session, &large);
        }
        for _ in 0..4 {
            put(&mut session, "small");
            ask(&address, &["snapshot", "--all"]);
        }

        let expected = [("rename", "wal.meta.new"), ("rename", ".snapshot.part"), ("unlink", ".snapshot")];
        let own = eventually(START_TIMEOUT, || {
            let (own, others) = calls_while_serving(&trace, &data);
            let was_made = |(name, file): &(&str, &str)| {
                own.iter().chain(&others).any(|call| call.starts_with(name) && call.contains(file))
            };
            expected.iter().all(was_made).then_some(own)
        });
        node.0.wait().unwrap(); // this closes its standard input first

        // glommio asks for the type of the file system after each open. The answer comes from memory.
        let mut own = own.expect("the node makes a segment, and replaces a snapshot");
        own.retain(|call| !call.starts_with("statfs("));
        assert!(own.is_empty(), "on {backend}: {own:#?}");
    }
}

/// The bytes that the shard has sent to the disk itself. Linux counts a direct write for the thread that issues it.
fn bytes_written_by_shard(node: &LoneNode) -> u64 {
    let mut bytes = 0;
    for thread in fs::read_dir(format!("/proc/{}/task", node.0.id())).unwrap() {
        let thread = thread.unwrap().path();
        if fs::read_to_string(thread.join("comm")).is_ok_and(|name| name.starts_with("shard-")) {
            let counts = fs::read_to_string(thread.join("io")).unwrap();
            let count = counts.lines().find_map(|line| line.strip_prefix("write_bytes: ")).unwrap();
            bytes += count.parse::<u64>().unwrap();
        }
    }
    bytes
}

#[test]
#[ignore = "needs root, mkfs.ext4 and io_uring"]
fn a_worker_writes_the_log_only_where_the_time_of_its_file_goes_into_a_journal() {
    const PUTS: u64 = 200;
    const SECTOR_BYTES: u64 = 512;

    // On which kernels the option counts is tested beside `Mount`.
    let ext4 = ringraft_wal::mount_of("1 0 8:0 / / rw - ext4 /dev/sda rw", Path::new("/")).unwrap();
    let gains_by_lazytime = ext4.gains_by_lazytime(|path| fs::read_to_string(path).ok());

    for (option, shard_writes) in [("", false), (",lazytime", gains_by_lazytime)] {
        let (_place, dir) = (place(), temp_dir());
        let mounted = Mounted::image_of("ext4", dir.path(), 320 << 20, option);
        let (node, address) = start(Command::new(binary()), dir.path(), &mounted.at.join("data"), "io_uring");
        let mut session = Session::without(std::slice::from_ref(&address));

        let before = bytes_written_by_shard(&node);
        for _ in 0..PUTS {
            put(&mut session, "value");
        }
        let written = bytes_written_by_shard(&node) - before;

        assert_eq!(written >= PUTS * SECTOR_BYTES, shard_writes, "{written} bytes with loop{option}");
    }
}
