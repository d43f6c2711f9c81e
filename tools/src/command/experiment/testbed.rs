//! A temporary cluster, and the one way in which benchmarks and profiles load it and act on it meanwhile.
//!
//! Invariants: work during a load starts and ends within the load's window. The cluster is stopped and its directory is
//! removed, even after ^C. If this process is killed, the nodes stop by themselves.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use ringraft_bench::system::ServerProcess;
use ringraft_bench::{Arguments, Cluster, Ended, Protocol, RunSignals, measure};
use ringraft_engine::host::raise_limit;
use ringraft_load::clock::{Clock, MonotonicClock};
use ringraft_tools::local_cluster::{ClusterFile, Lifetime, LocalCluster, Shape};
use ringraft_tools::real_disk::directory_on_disk;
use ringraft_tools::{credentials, status};
use rustix::process::Resource;
use tempfile::TempDir;

pub(super) const START_TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for waits on the cluster, other than its start and stop.
pub(super) const TIMEOUT: Duration = Duration::from_secs(300);
/// The polling interval.
const POLL: Duration = Duration::from_millis(10);
/// The duration of a load in `measure_during`. It exceeds any work, so the load ends when the work does.
const LOAD_MAX: Duration = Duration::from_secs(86_400);

/// A temporary cluster that serves.
pub(super) struct Testbed<'a> {
    pub(super) cluster: LocalCluster,
    pub(super) dir: TempDir,
    pub(super) executable: PathBuf,
    /// When its first process was started.
    pub(super) started: Instant,
    /// The clock that all loads on this cluster share.
    pub(super) clock: MonotonicClock,
    /// The nodes' warnings about what the machine does not provide. Every report includes them.
    pub(super) caveats: Vec<String>,
    stop: &'a AtomicBool,
}

/// Ends the load, also when the work panics.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl<'a> Testbed<'a> {
    /// Starts a cluster in a new directory under `parent` (default: on a real disk), running `binary` (default: this one).
    /// `stop` ends its loads and waits.
    pub(super) fn start(
        parent: Option<&Path>,
        binary: Option<&Path>,
        shape: &Shape,
        stop: &'a AtomicBool,
    ) -> Result<Self> {
        let parent = parent.map_or_else(directory_on_disk, Path::to_owned);
        let dir = TempDir::with_prefix_in("ringraft-bench-", &parent);
        let dir = dir.with_context(|| format!("cannot make a directory in {}", parent.display()))?;
        let executable = match binary {
            Some(binary) => binary.canonicalize().with_context(|| format!("cannot find {}", binary.display()))?,
            None => std::env::current_exe().context("cannot find the path of this program")?,
        };
        let started = Instant::now();
        let mut cluster = LocalCluster::create(dir.path(), &executable, Lifetime::Tied, shape)?;
        cluster.start()?;
        let caveats = cluster.wait_until_serving(START_TIMEOUT)?.caveats();
        Ok(Self { cluster, dir, executable, started, clock: MonotonicClock::start(), caveats, stop })
    }

    pub(super) fn stop(mut self) -> Result<()> {
        self.cluster.stop(STOP_TIMEOUT)?;
        drop(self.cluster);
        self.dir.close().context("cannot remove the directory of the cluster")
    }

    /// The cluster as the generator must know it to load and watch all of it.
    pub(super) fn described(&mut self, protocol: Protocol) -> Cluster {
        let (servers, file) = (servers(&mut self.cluster), self.cluster.file());
        let endpoints = match protocol {
            Protocol::Native | Protocol::Redis => file.endpoints(),
            Protocol::Http | Protocol::Grpc => file.nodes.iter().filter_map(|node| node.http.clone()).collect(),
        };
        Cluster { servers, endpoints, watched: file.addresses(), dir: Some(self.dir.path().to_owned()) }
    }

    /// Runs a load to its end.
    pub(super) fn measure(&mut self, load: &Arguments) -> Result<Ended> {
        let signals = RunSignals { begun: &AtomicBool::new(false), stop: self.stop };
        measure_secured(load.clone(), &self.described(load.protocol), self.clock, signals)
    }

    /// Runs a load until `work` is done, which starts when the window has begun.
    pub(super) fn measure_during<T>(
        &mut self,
        load: &Arguments,
        cluster: &Cluster,
        work: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<(Ended, T)> {
        let (mut load, clock) = (load.clone(), self.clock);
        load.bench.duration = LOAD_MAX;
        let (begun, done) = (AtomicBool::new(false), AtomicBool::new(false));
        let (ended, worked) = thread::scope(|scope| {
            let loading =
                scope.spawn(|| measure_secured(load, cluster, clock, RunSignals { begun: &begun, stop: &done }));
            let ends = StopOnDrop(&done);
            while !(begun.load(Ordering::Acquire) || loading.is_finished() || self.is_stopped()) {
                thread::sleep(POLL);
            }
            let worked = (begun.load(Ordering::Acquire) && !self.is_stopped()).then(|| work(self));
            drop(ends);
            (loading.join().unwrap_or_else(|_| Err(anyhow!("the load panicked"))), worked)
        });
        // The error of the work comes first: it is the reason why the load ended.
        let (worked, mut ended) = (worked.transpose()?, ended?);
        ended.report.run.interrupted = false;
        Ok((ended, worked.context("stopped before anything was measured")?))
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Now, by the clock of the loads.
    pub(super) fn now(&self) -> u64 {
        self.clock.now()
    }

    /// Lets time pass.
    pub(super) fn sleep(&self, duration: Duration) -> Result<()> {
        let end = Instant::now() + duration;
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            ensure!(!self.is_stopped(), "interrupted");
            thread::sleep(left.min(10 * POLL));
        }
        Ok(())
    }

    /// Polls until `poll` returns a value.
    pub(super) fn wait<T>(&self, what: &str, mut poll: impl FnMut() -> Option<T>) -> Result<T> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            if let Some(answer) = poll() {
                return Ok(answer);
            }
            ensure!(Instant::now() < deadline, "waited {TIMEOUT:?} in vain for {what}");
            self.sleep(POLL)?;
        }
    }

    /// Addresses of all nodes but one.
    pub(super) fn addresses_without(&self, id: u64) -> Vec<String> {
        let nodes = self.cluster.file().nodes.iter().filter(|node| node.id != id);
        nodes.flat_map(|node| node.addresses.clone()).collect()
    }

    /// The node that leads group 0, as the shards at these addresses know.
    pub(super) fn leader(&self, addresses: &[String]) -> Result<u64> {
        self.wait("a leader", || status::cluster(addresses).leaders().get(&0).map(|(node, _)| *node))
    }
}

/// A warning if `--dir` has a cluster, which other commands would take that flag to mean.
pub(super) fn other_cluster(dir: Option<&Path>) -> Option<String> {
    let endpoints = ClusterFile::read(dir?).ok()?.endpoints().join(",");
    Some(format!(
        "this measures a temporary cluster, not the one in {}; `ringraft bench --endpoints {endpoints}` loads that",
        dir?.display()
    ))
}

/// Measures with the credentials that belong to the cluster.
pub(super) fn measure_secured(
    mut load: Arguments,
    cluster: &Cluster,
    clock: MonotonicClock,
    signals: RunSignals<'_>,
) -> Result<Ended> {
    // Each thread of the generator has a socket to every shard, which can exceed the usual 1,024 open files.
    raise_limit(Resource::Nofile);

    // The credentials of a local cluster are known by its native addresses, also if the load goes to its gateways.
    load.bench.tls =
        credentials::tls_of(if cluster.watched.is_empty() { &cluster.endpoints } else { &cluster.watched });
    measure(&load, cluster, clock, signals).map_err(once)
}

/// Converts an error whose message already includes its cause. Dropping the source keeps the cause from being printed
/// twice.
pub(super) fn once(error: impl std::fmt::Display) -> anyhow::Error {
    anyhow!("{error}")
}

/// The running processes of a cluster.
pub(super) fn servers(cluster: &mut LocalCluster) -> Vec<ServerProcess> {
    let ids: Vec<u64> = cluster.file().nodes.iter().map(|node| node.id).collect();
    ids.into_iter().filter_map(|node| cluster.running_pid(node).map(|pid| ServerProcess { pid, node })).collect()
}
