//! Test clusters: each has its own directory, only a few run at a time, and all are cleaned up even if the test fails.

use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::{Condvar, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_tools::local_cluster::{Http, Lifetime, LocalCluster, Shape};
use ringraft_tools::status;
use tempfile::TempDir;

/// Generous: three debug processes and the test share two cores.
pub(crate) const START_TIMEOUT: Duration = Duration::from_secs(30);

/// A cluster waits for about half of its time. With more of them, tests miss their timeouts on a slow machine.
fn places() -> usize {
    thread::available_parallelism().map_or(2, |cores| cores.get() + 1)
}

/// The places that are taken.
static TAKEN: Mutex<usize> = Mutex::new(0);
static FREED: Condvar = Condvar::new();
/// Held while a test waits for places, so that one that needs all of them gets its turn.
static NEXT: Mutex<()> = Mutex::new(());

/// Places of a test, held for as long as its processes run.
pub(crate) struct Places {
    count: usize,
    since: Instant,
}

impl Places {
    fn take(count: usize) -> Self {
        let _next = NEXT.lock().expect("nothing panics with it");
        let taken = FREED.wait_while(TAKEN.lock().expect("as above"), |taken| *taken + count > places());
        *taken.expect("as above") += count;
        Self { count, since: Instant::now() }
    }
}

impl Drop for Places {
    fn drop(&mut self) {
        *TAKEN.lock().expect("nothing panics with it") -= self.count;
        // Unlike the time of the whole test, this leaves out the wait for a place. `--show-output` prints it.
        println!("{} place(s) held for {:.1} s", self.count, self.since.elapsed().as_secs_f64());
        FREED.notify_one();
    }
}

/// A place beside other tests.
pub(crate) fn place() -> Places {
    Places::take(1)
}

/// All places, for a test that another one would disturb. List such a test in `alone.rs`.
pub(crate) fn exclusive() -> Places {
    Places::take(places())
}

/// The binary under test.
pub(crate) fn binary() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_ringraft"))
}

/// A directory on the disk that the binary was built on: `/tmp` may be in memory.
pub(crate) fn temp_dir() -> TempDir {
    TempDir::with_prefix_in("ringraft-test-", env!("CARGO_TARGET_TMPDIR")).expect("a temporary directory")
}

/// The smallest log files: they are written with zeros before a node serves.
pub(crate) const SMALL_LOG: [&str; 2] = ["--segment-bytes=32MiB", "--segment-pool=1"];

/// For nodes that start many times. By default, each start first measures which way to flush is faster.
pub(crate) const QUICK_START: &str = "--flush-method=fdatasync";

/// One group, one shard, and a small log.
pub(crate) fn shape(nodes: u64) -> Shape {
    let node_arguments = SMALL_LOG.map(String::from).to_vec();
    Shape {
        nodes,
        groups: 1,
        shards: 1,
        base_port: None,
        http: Http::Off,
        hosts: Vec::new(),
        node_arguments,
        secure: false,
    }
}

/// Five nodes, of which three hold each group. They keep the ring on which every cluster begins, so no group moves.
pub(crate) fn five_with_three_replicas() -> Shape {
    let mut shape = shape(5);
    shape.node_arguments.extend(["--replication-factor=3", "--placement=ring"].map(String::from));
    shape
}

/// Lets a node with a damaged log stop, unless the test has chosen otherwise. A repair would hide the damage.
pub(crate) fn stop_on_damage(node_arguments: &mut Vec<String>) {
    if !node_arguments.iter().any(|argument| argument.starts_with("--repair=")) {
        node_arguments.push(String::from("--repair=off"));
    }
}

/// A running cluster, its directory, and its places.
pub(crate) struct TestCluster {
    cluster: LocalCluster,
    // Dropped after the cluster, in this order.
    _dir: TempDir,
    places: Option<Places>,
}

impl TestCluster {
    /// Starts a cluster and waits until it serves.
    pub(crate) fn start(shape: &Shape) -> Self {
        Self::prepare(shape).started()
    }

    /// Like `start`, but no other test runs processes meanwhile.
    pub(crate) fn start_alone(shape: &Shape) -> Self {
        Self::create(shape, exclusive()).started()
    }

    /// Starts a cluster of one node from a backup.
    pub(crate) fn restored(shape: &Shape, backup: &Path) -> Self {
        let (dir, places) = (temp_dir(), place());
        let mut cluster =
            LocalCluster::create_for_restore(dir.path(), binary(), Lifetime::Tied, shape).expect("a cluster is made");
        cluster.restore(&[backup.to_owned()]).expect("it is restored");
        Self { cluster, _dir: dir, places: Some(places) }.started()
    }

    fn started(mut self) -> Self {
        self.cluster.start().expect("nodes start");
        // A majority serves before the last founder has noted that it was admitted.
        eventually(START_TIMEOUT, || self.serve().newcomers().is_empty().then_some(())).expect("all nodes take part");
        self
    }

    /// Creates a cluster without starting it.
    pub(crate) fn prepare(shape: &Shape) -> Self {
        Self::create(shape, place())
    }

    pub(crate) fn create(shape: &Shape, places: Places) -> Self {
        let mut shape = shape.clone();
        stop_on_damage(&mut shape.node_arguments);

        let dir = temp_dir();
        let cluster = LocalCluster::create(dir.path(), binary(), Lifetime::Tied, &shape).expect("a cluster is made");
        Self { cluster, _dir: dir, places: Some(places) }
    }

    /// Waits until all nodes answer and all groups have leaders that serve.
    pub(crate) fn serve(&mut self) -> ClusterReport {
        match self.cluster.wait_until_serving(START_TIMEOUT) {
            Ok(status) => status,
            Err(error) => panic!("{error:#}"),
        }
    }

    /// Lets another test have the places, for a test that only waits beside idle nodes from now on.
    pub(crate) fn free_places(&mut self) {
        drop(self.places.take());
    }

    /// Address of a node's first shard.
    pub(crate) fn address(&self, id: u64) -> String {
        let node = self.cluster.file().nodes.iter().find(|node| node.id == id);
        node.and_then(|node| node.addresses.first()).expect("a node of the cluster").clone()
    }

    /// Addresses of all nodes but these.
    pub(crate) fn addresses_without(&self, ids: &[u64]) -> Vec<String> {
        let nodes = self.cluster.file().nodes.iter().filter(|node| !ids.contains(&node.id));
        nodes.flat_map(|node| node.addresses.clone()).collect()
    }

    /// The node that leads a group.
    pub(crate) fn leader(&mut self, group: u32) -> u64 {
        self.serve().leaders()[&group].0
    }

    /// Polls the nodes other than `old` until one leads group 0. Returns that node and the time it took.
    pub(crate) fn wait_for_new_leader(&self, old: u64) -> (u64, Duration) {
        let addresses = self.addresses_without(&[old]);
        let start = Instant::now();
        let found = eventually(START_TIMEOUT, || {
            let leaders = status::cluster(&addresses).leaders();
            leaders.get(&0).map(|(node, _)| *node).filter(|node| *node != old)
        });
        (found.expect("no new leader"), start.elapsed())
    }

    /// Waits until all replicas have applied the same entries, and returns the status. Panics on timeout.
    pub(crate) fn wait_for_equal_replicas(&mut self, timeout: Duration) -> ClusterReport {
        let addresses = self.cluster.file().addresses();
        let groups = self.cluster.file().groups;
        let nodes = self.cluster.file().nodes.len();
        let mut last = None;
        let equal = eventually(timeout, || {
            let status = status::cluster(&addresses);
            let good = (0..groups).all(|group| replicas_are_equal(&status, group, nodes));
            last = Some(status.clone());
            good.then_some(status)
        });
        equal.unwrap_or_else(|| panic!("replicas differ after {timeout:?}: {last:#?}"))
    }
}

fn replicas_are_equal(status: &ClusterReport, group: u32, nodes: usize) -> bool {
    let states: Vec<_> =
        status.replicas(group).map(|(_, replica)| (replica.last_applied, &replica.state_hash)).collect();
    let leader_applied_all = status.replicas(group).all(|(_, replica)| replica.last_applied == replica.last_index);
    states.len() == nodes && leader_applied_all && states.windows(2).all(|pair| pair[0] == pair[1])
}

impl Deref for TestCluster {
    type Target = LocalCluster;

    fn deref(&self) -> &LocalCluster {
        &self.cluster
    }
}

impl DerefMut for TestCluster {
    fn deref_mut(&mut self) -> &mut LocalCluster {
        &mut self.cluster
    }
}

/// Polls until `ask` returns a value or the timeout expires.
pub(crate) fn eventually<T>(timeout: Duration, mut ask: impl FnMut() -> Option<T>) -> Option<T> {
    let deadline = Instant::now() + timeout;
    loop {
        if let Some(answer) = ask() {
            return Some(answer);
        }
        if Instant::now() > deadline {
            return None;
        }
        thread::sleep(Duration::from_millis(10));
    }
}

/// Checks that a command fails with exit code 1 and gives one of these reasons. `run` gets its `--timeout-ms` flag.
///
/// A refused command may retry until its timeout, so that is short. It grows if the command has not learnt the reason.
#[track_caller]
pub(crate) fn assert_refused(reasons: &[&str], run: impl Fn(&str) -> (i32, String)) {
    let mut answers = Vec::new();
    for timeout_ms in [500, 2_000, 8_000, 30_000] {
        let (code, said) = run(&format!("--timeout-ms={timeout_ms}"));
        assert_ne!(code, 0, "{said}");
        if code == 1 && reasons.iter().any(|reason| said.contains(reason)) {
            return;
        }
        answers.push((code, said));
    }
    panic!("none of {reasons:?} in {answers:?}");
}

/// Runs the binary to its end.
pub(crate) fn ringraft(arguments: &[&str]) -> Output {
    let mut command = Command::new(binary());
    command.args(arguments).env_remove("RINGRAFT_ENDPOINTS").stdin(Stdio::null());
    command.output().expect("the binary runs")
}

/// Runs the binary, killing it on timeout. Returns the exit code and both outputs.
pub(crate) fn ringraft_within(timeout: Duration, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(binary());
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the binary runs");
    let ended = eventually(timeout, || child.try_wait().expect("a child"));
    if ended.is_none() {
        child.kill().expect("a child");
    }
    let output = child.wait_with_output().expect("its output");
    let text = [output.stdout, output.stderr].concat();
    (ended.and_then(|status| status.code()), String::from_utf8_lossy(&text).into_owned())
}

/// Standard output as text.
pub(crate) fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}
