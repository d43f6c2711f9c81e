//! A node keeps its data on io_uring, on epoll and on odd disks, and says what its machine withholds.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs::{self, File};
use std::process::{Command, Stdio};

use ringraft_tools::status;
use tempfile::TempDir;

use crate::client::Session;
use crate::harness::{
    Places, QUICK_START, SMALL_LOG, START_TIMEOUT, binary, eventually, place, ringraft, temp_dir, text,
};
use crate::machines::{LoneNode, configure};

/// The directory of a lone node that is started in several ways.
struct Machine {
    config: String,
    address: String,
    starts: usize,
    dir: TempDir,
    _place: Places,
}

impl Machine {
    fn new() -> Self {
        let (_place, dir) = (place(), temp_dir());
        let (config, address) = configure(dir.path(), &dir.path().join("data"), "flush_method = 'fdatasync'");
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/processes/odd_disk.c");
        let mut compiler = Command::new("cc");
        compiler.args(["-Wall", "-shared", "-fPIC", "-o", "odd.so", source]).current_dir(&dir);
        assert!(compiler.status().unwrap().success());
        Self { config, address, starts: 0, dir, _place }
    }

    /// Starts the node behind a wrapper. It must have what its earlier starts wrote, and writes more.
    fn start(&mut self, wrapper: &str, backend: &str) -> LoneNode {
        let mut command = Command::new("env");
        command.args(wrapper.split_whitespace()).arg(binary()).current_dir(&self.dir);
        command.args(["node", "--init", "--stop-on-stdin-end", "--config", &self.config, "--io-backend", backend]);
        command.stdin(Stdio::piped()).stderr(File::create(self.dir.path().join("log")).unwrap());
        let node = LoneNode(command.spawn().unwrap());
        let mut session = Session::without(std::slice::from_ref(&self.address));
        let value: String = (0..5_000).map(|number| number.to_string()).collect();
        let mut put = |key: String| eventually(START_TIMEOUT, || session.put(&key, &value).ok()).is_some();
        assert!(put(format!("snapshot{}", self.starts)), "{}", self.log());
        self.ask(&["wait", "--healthy"]);
        self.ask(&["snapshot", "--all"]);
        assert!(put(format!("log{}", self.starts)), "{}", self.log());
        self.starts += 1;
        for key in (0..self.starts).flat_map(|start| [format!("snapshot{start}"), format!("log{start}")]) {
            assert!(self.ask(&["get", &key]).trim_end() == value, "{key}");
        }
        node
    }

    fn start_odd(&mut self, kind: &str, backend: &str) -> LoneNode {
        self.start(&format!("LD_PRELOAD=./odd.so ARMED=armed ODD={kind}"), backend)
    }

    fn ask(&self, words: &[&str]) -> String {
        let output = ringraft(&[words, &["--endpoints", &self.address, "--timeout-ms=30000"]].concat());
        assert!(output.status.success(), "{output:?}");
        text(&output)
    }

    fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap()
    }

    #[track_caller]
    fn runs_on(&self, backend: &str, words: &str) {
        assert_eq!(status::shard(&self.address).unwrap().io_backend, backend);
        for said in [self.ask(&["status"]), self.log()] {
            assert!(said.contains(words) && said.contains("fallback") == (backend == "epoll"), "{said}");
        }
    }
}

#[test]
#[ignore = "needs io_uring"]
fn a_node_changes_between_io_uring_and_epoll_at_any_start() {
    let mut machine = Machine::new();
    for (setting, backend) in [("auto", "io_uring"), ("epoll", "epoll"), ("io_uring", "io_uring")] {
        let _killed = machine.start("", setting);
        machine.runs_on(backend, "");
    }
}

#[test]
fn a_node_falls_back_without_locked_memory_or_direct_io_and_keeps_its_data() {
    let mut machine = Machine::new();
    for _ in 0..2 {
        let node = machine.start_odd("cached", "auto");
        machine.runs_on("epoll", "has no direct I/O");
        drop(node);
        let _killed = machine.start("prlimit --memlock=65536", "auto");
        machine.runs_on("epoll", "io_uring");
    }
}

#[test]
fn reads_and_writes_that_end_early_are_tried_again_and_reported() {
    let mut machine = Machine::new();
    for _ in 0..2 {
        let _killed = machine.start_odd("flaky", "epoll");
        machine.runs_on("epoll", "was tried again");
    }
}

#[test]
fn a_write_that_never_passes_and_one_failed_flush_end_the_node() {
    let mut machine = Machine::new();
    for (kind, operation) in [("flush", "flush of"), ("stuck", "write of")] {
        let mut node = machine.start_odd(kind, "epoll");
        File::create(machine.dir.path().join("armed")).unwrap();
        assert!(!ringraft(&["put", "a", "b", "--timeout-ms=2000", "--endpoints", &machine.address]).status.success());
        let ended = eventually(START_TIMEOUT, || node.0.try_wait().unwrap()).and_then(|ended| ended.code());
        // The note that the log writes from time to time may meet the fault before the put does.
        let is_named = [operation, "write wal.reach"].iter().any(|words| machine.log().contains(words));
        assert!(ended == Some(70) && is_named, "{ended:?} {}", machine.log());
    }
}

#[test]
fn reports_name_the_fallback_also_in_the_environment_of_another_node() {
    let (_place, dir) = (place(), temp_dir());
    let further = "metrics_address = '127.0.0.1:1'\nwal_dir = 'theirs'";
    let (config, address) = configure(dir.path(), &dir.path().join("theirs"), further);
    for kind in ["--rate=50", "--idle", "sweep --rates=50 --", "suite write_latency --rate=50"] {
        let mut bench = Command::new(binary());
        bench
            .arg("bench")
            .args(kind.split(' '))
            .args(["--dir=.", "--warmup=0s", "--duration=1s", "--"])
            .args(SMALL_LOG)
            .arg(QUICK_START);
        bench.envs(["RINGRAFT_HTTP_ADDRESS", "RINGRAFT_LISTEN", "APP_PPROF_ADDR"].map(|name| (name, &address)));
        bench.envs([("RINGRAFT_CONFIG", &*config), ("RINGRAFT_WAL_DIR", "theirs"), ("RINGRAFT_TLS", "require")]);
        let output = bench.env("RINGRAFT_IO_BACKEND", "epoll").current_dir(&dir).output().unwrap();
        assert!(
            output.status.success() && text(&output).contains("nodes 1, 2, 3: the slower fallback"),
            "{kind}: {output:?}"
        );
    }
    assert!(!dir.path().join("theirs").exists());
    let said = String::from_utf8(ringraft(&["bench", "--", "--tick-ms=0"]).stderr).unwrap();
    assert!(said.contains("tick_ms") && !said.contains("ringraft-bench-"), "the directory is gone: {said}");
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn an_overlay_that_ignores_flushes_is_refused() {
    let _place = place();
    for (below, option, named) in
        [("true", "", None), ("true", ",volatile", Some("volatile")), ("mount -t tmpfs none b", "", Some("tmpfs"))]
    {
        let dir = temp_dir();
        // As in a container, the mount of the upper layer is out of sight.
        let script = format!(
            "mkdir l b m; {below}; mkdir b/u b/w; mount -t overlay none -o lowerdir=l,upperdir=b/u,workdir=b/w{option} m
            umount --lazy b || true; $0 doctor --seconds=1 --data-dir m || true; $0 bench --dir m --nodes=1 --rate=50 --warmup=0s --duration=1s"
        );
        let output = Command::new("unshare")
            .args(["--mount", "sh", "-ec", &script])
            .arg(binary())
            .current_dir(&dir)
            .output()
            .unwrap();
        let said = text(&output) + &String::from_utf8_lossy(&output.stderr);
        let lines: Vec<&str> = said.lines().filter(|line| line.contains("ignores flushes")).collect();
        assert_eq!(output.status.success(), named.is_none(), "{said}");
        assert_eq!(lines.len().min(2), named.map_or(0, |_| 2), "both `doctor` and the node say it: {said}");
        assert!(lines.iter().all(|line| line.contains(named.unwrap())), "{said}");
    }
}
