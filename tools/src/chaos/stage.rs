//! The stage of one run: a cluster, its network and disks, a load, and methods to inject and heal faults.
//!
//! The "history" is the load's record of client calls. Its clock counts nanoseconds since the load started. The "mark"
//! is a time on that clock from which the next acknowledged write is awaited. Methods that inject a fault set the mark
//! and return the time of the fault.
//!
//! Invariants: a node that exits unexpectedly fails the run at the next wait. Every wait has a deadline and ends at ^C.
//! Dropping the stage cleans up everything that it mounted, created or started.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_net::status_report::ShardReport;
use rustix::process::Signal;

use super::cgroup::Cgroup;
use super::console::Console;
use super::disk::{FaultyDisk, Loss, Lost, Settings};
use super::image::Image;
use super::journal::{Journal, milliseconds};
use super::load::BackgroundLoad;
use super::network::{Network, NetworkMember};
use super::rights::Need;
use super::setup::{Environment, Setup};
use crate::local_cluster::{Http, Lifetime, LocalCluster, Shape};
use crate::status;

/// The default limit for a wait. It is generous, because nodes, clients and other programs may share two cores.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// The time allowed for an election with the default timers on a busy machine.
pub const ELECTION_TIMEOUT: Duration = Duration::from_secs(20);
const SHORT_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// For this long before a power loss, disk requests are delayed by a tenth of it, so that some are in flight.
const BEFORE_POWER_LOSS: Duration = Duration::from_millis(200);

/// The cluster, load and fault injectors that a scenario works with.
#[derive(Debug)]
pub struct ChaosStage<'a> {
    environment: Environment<'a>,
    pub(super) journal: Journal,
    pub(super) cluster: LocalCluster,
    pub(super) load: Option<BackgroundLoad>,
    /// Nodes that the scenario has taken down.
    down: BTreeSet<u64>,
    /// Nodes that are stopped (SIGSTOP).
    paused: BTreeSet<u64>,
    pub(super) failovers_ms: Vec<u64>,
    // Dropped after the cluster, in this order.
    pub(super) disks: BTreeMap<u64, FaultyDisk>,
    pub(super) images: BTreeMap<u64, Image>,
    pub(super) network: Option<Network>,
    cgroups: Vec<Cgroup>,
}

impl<'a> ChaosStage<'a> {
    /// Prepares the disks and starts the cluster and the load. Must run in the clients' network namespace.
    ///
    /// # Errors
    /// When the cluster does not start serving.
    pub fn set(
        setup: &Setup,
        environment: Environment<'a>,
        dir: &Path,
        network: Option<Network>,
        journal: Journal,
    ) -> Result<Self> {
        // Use the smallest log files, because a node fills them with zeros before it serves.
        let arguments =
            ["--segment-bytes=32MiB", "--segment-pool=1", "--open-network=on"].iter().chain(setup.arguments);
        let mut node_arguments: Vec<String> = arguments.copied().map(String::from).collect();

        // A node that repairs itself would hide a fault that has damaged its log.
        if !setup.arguments.contains(&"--repair=auto") {
            node_arguments.push(String::from("--repair=off"));
        }

        let hosts = network.as_ref().map(Network::hosts).unwrap_or_default();
        let shape = Shape {
            nodes: setup.nodes,
            groups: setup.groups,
            shards: setup.shards,
            base_port: None,
            http: if setup.arguments.contains(&"--http-proxy=on") { Http::Free } else { Http::Off },
            hosts,
            node_arguments,
            secure: false,
        };
        let mut cluster = LocalCluster::create(dir, environment.executable, Lifetime::Tied, &shape)?;
        for (id, arguments) in (1..).zip(setup.node_arguments) {
            cluster.add_arguments(id, arguments)?;
        }
        let mut stage = Self {
            environment,
            journal,
            cluster,
            load: None,
            down: BTreeSet::new(),
            paused: BTreeSet::new(),
            failovers_ms: Vec::new(),
            disks: BTreeMap::new(),
            images: BTreeMap::new(),
            network,
            cgroups: Vec::new(),
        };
        stage.prepare_disks(setup)?;
        for (id, bytes) in (1..).zip(setup.memory_bytes) {
            let cgroup = Cgroup::create(id, *bytes)?;
            stage.cluster.cgroups.insert(id, cgroup.processes());
            stage.cgroups.push(cgroup);
        }
        stage.cluster.start()?;
        stage.serve()?;
        let leader = stage.leader()?;
        stage.note(format!("{} nodes serve, node {leader} leads", setup.nodes));
        let endpoints = stage.cluster.file().endpoints();
        crate::status::cluster(&endpoints).caveats().into_iter().for_each(|caveat| stage.note(caveat));
        stage.load = Some(BackgroundLoad::start(&endpoints, environment.load));
        stage.progress(100)?;
        Ok(stage)
    }

    fn prepare_disks(&mut self, setup: &Setup) -> Result<()> {
        for id in self.ids() {
            let (dir, data) = (self.cluster.node_directory(id), self.cluster.data_directory(id));
            if setup.needs.contains(&Need::Disk) {
                self.disks.insert(id, FaultyDisk::mount(&dir.join("backing"), &data)?);
            }
            if setup.needs.contains(&Need::Image) {
                std::fs::create_dir_all(&dir)?;
                self.images.insert(id, Image::mount(&dir.join("image"), setup.image_bytes, &data)?);
            }
        }
        Ok(())
    }

    /// Writes a line into the journal.
    pub fn note(&mut self, text: impl Into<String>) {
        self.journal.note(text);
    }

    /// All nodes.
    #[must_use]
    pub fn ids(&self) -> Vec<u64> {
        self.cluster.file().nodes.iter().map(|node| node.id).collect()
    }

    /// All nodes but these.
    #[must_use]
    pub fn others(&self, without: &[u64]) -> Vec<u64> {
        self.ids().into_iter().filter(|id| !without.contains(id)).collect()
    }

    /// Nodes that the scenario has taken down.
    #[must_use]
    pub fn down(&self) -> Vec<u64> {
        self.down.iter().copied().collect()
    }

    /// The nodes among `ids` that are running or paused.
    #[must_use]
    pub fn running(&self, ids: &[u64]) -> Vec<u64> {
        ids.iter().copied().filter(|id| !self.down.contains(id)).collect()
    }

    /// Whether a node is paused.
    #[must_use]
    pub fn is_paused(&self, id: u64) -> bool {
        self.paused.contains(&id)
    }

    /// The seed of this run.
    #[must_use]
    pub fn seed(&self) -> u64 {
        self.environment.load.seed
    }

    /// Fetches the status of these nodes.
    #[must_use]
    pub fn ask(&self, ids: &[u64]) -> ClusterReport {
        status::cluster(&self.shard_addresses(ids))
    }

    /// Fetches the reports of those shards of a node that answer.
    pub(super) fn reports(&self, id: u64) -> Vec<ShardReport> {
        status::cluster(&self.shard_addresses(&[id])).shards
    }

    fn shard_addresses(&self, ids: &[u64]) -> Vec<String> {
        let nodes = self.cluster.file().nodes.iter().filter(|node| ids.contains(&node.id));
        nodes.flat_map(|node| node.addresses.clone()).collect()
    }

    /// The leader, and its term.
    ///
    /// # Errors
    /// When nobody leads in time.
    pub fn leader_and_term(&mut self) -> Result<(u64, u64)> {
        self.wait("a leader", ELECTION_TIMEOUT, |stage| {
            let running = stage.others(&stage.down());
            Ok(stage.ask(&running).leaders().get(&0).copied())
        })
    }

    /// The leader.
    ///
    /// # Errors
    /// When nobody leads in time.
    pub fn leader(&mut self) -> Result<u64> {
        Ok(self.leader_and_term()?.0)
    }

    /// Waits until one of these nodes leads.
    ///
    /// # Errors
    /// When none does in time.
    pub fn wait_for_leader_among(&mut self, ids: &[u64]) -> Result<u64> {
        self.wait("a new leader", ELECTION_TIMEOUT, |stage| Ok(stage.ask(ids).leaders().get(&0).map(|(node, _)| *node)))
    }

    /// Waits until all nodes answer and a leader serves.
    ///
    /// # Errors
    /// When they do not in time, or a node ends.
    pub fn serve(&mut self) -> Result<()> {
        ensure!(!self.environment.stop.load(Ordering::Relaxed), "interrupted");
        self.cluster.wait_until_serving(TIMEOUT).map(|_| ())
    }

    /// Polls `ask` until it returns a value.
    ///
    /// # Errors
    /// At the deadline, at ^C, when a node exits unexpectedly, or when the load fails.
    pub fn wait<T>(
        &mut self,
        what: &str,
        timeout: Duration,
        mut ask: impl FnMut(&mut Self) -> Result<Option<T>>,
    ) -> Result<T> {
        let deadline = Instant::now() + timeout;
        loop {
            self.check()?;
            if let Some(answer) = ask(self)? {
                return Ok(answer);
            }
            if Instant::now() >= deadline {
                let states: Vec<String> = self.ask(&self.ids()).shards.iter().map(describe).collect();
                bail!("waited {timeout:?} in vain for {what}; {}", states.join("; "));
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Lets time pass.
    ///
    /// # Errors
    /// As [`Self::wait`].
    pub fn sleep(&mut self, time: Duration) -> Result<()> {
        let end = Instant::now() + time;
        while Instant::now() < end {
            self.check()?;
            thread::sleep(POLL_INTERVAL.min(end.saturating_duration_since(Instant::now())));
        }
        Ok(())
    }

    /// Fails after ^C, or if a node or the load ended unexpectedly.
    fn check(&mut self) -> Result<()> {
        ensure!(!self.environment.stop.load(Ordering::Relaxed), "interrupted");
        for id in self.others(&self.down()) {
            if let Some(status) = self.cluster.exit_status(id) {
                bail!("node {id} ended by itself ({status}){}", self.cluster.log_tail(id));
            }
        }
        if self.load.as_ref().is_some_and(BackgroundLoad::has_failed) {
            let ended = self.load.take().map(BackgroundLoad::stop);
            bail!("the load ended by itself: {:?}", ended.and_then(Result::err));
        }
        Ok(())
    }

    /// The running load.
    ///
    /// # Errors
    /// When it was stopped.
    pub fn load(&self) -> Result<&BackgroundLoad> {
        self.load.as_ref().context("the load does not run")
    }

    /// Waits until `writes` more writes are acknowledged.
    ///
    /// # Errors
    /// As [`Self::wait`].
    pub fn progress(&mut self, writes: u64) -> Result<()> {
        let before = self.load()?.acknowledged();
        let what = format!("{writes} more acknowledged writes");
        self.wait(&what, TIMEOUT, |stage| Ok((stage.load()?.acknowledged() >= before + writes).then_some(())))
    }

    /// Waits until a write invoked after the last mark is acknowledged. Returns the time from `since` until then.
    ///
    /// # Errors
    /// As [`Self::wait`].
    pub fn first_write(&mut self, since: u64) -> Result<Duration> {
        let time = self.wait("an acknowledged write", TIMEOUT, |stage| Ok(stage.load()?.first_after_mark()))?;
        Ok(Duration::from_nanos(time.saturating_sub(since)))
    }

    /// Waits until one of `ids` leads and a new write is acknowledged. Records and returns the time from `since` until
    /// then. Writes invoked before the new leader was seen do not count, because the old leader may have acknowledged
    /// them.
    ///
    /// # Errors
    /// As [`Self::wait`].
    pub fn fail_over(&mut self, since: u64, ids: &[u64]) -> Result<Duration> {
        let new = self.wait_for_leader_among(ids)?;
        let elected = Duration::from_nanos(self.load()?.mark().saturating_sub(since));
        self.note(format!("node {new} leads, seen {elected:.2?} after the fault"));
        let took = self.first_write(since)?;
        self.failed_over(took);
        Ok(took)
    }

    /// Records the duration of a failover for the report.
    pub fn failed_over(&mut self, took: Duration) {
        self.failovers_ms.push(milliseconds(took));
    }

    /// Kills a node and returns the history's time just before. Sets the mark once the node is gone, so that later
    /// writes cannot have been acknowledged by it.
    ///
    /// # Errors
    /// When it does not run.
    pub fn kill(&mut self, id: u64) -> Result<u64> {
        self.down.insert(id);
        let before = self.load()?.now();
        self.cluster.kill(id)?;
        self.paused.remove(&id);
        self.load()?.mark();
        Ok(before)
    }

    /// Cuts the power of nodes at the same time, during writes and flushes: their processes die and unflushed data is
    /// lost. Returns the history's time just before, and the damage. Sets the mark once the nodes are gone.
    ///
    /// # Errors
    /// When a node does not run or has no FUSE disk.
    pub fn cut_power(&mut self, nodes: &[(u64, Loss)]) -> Result<(u64, Lost)> {
        for (id, _) in nodes {
            self.disk(*id)?.set(Settings { delay: BEFORE_POWER_LOSS / 10, ..Settings::default() });
        }
        self.sleep(BEFORE_POWER_LOSS)?;
        self.cut_power_now(nodes)
    }

    /// As [`Self::cut_power`], but at once, without slowing the disks first.
    ///
    /// # Errors
    /// As [`Self::cut_power`].
    pub fn cut_power_now(&mut self, nodes: &[(u64, Loss)]) -> Result<(u64, Lost)> {
        let before = self.load()?.now();
        for (id, loss) in nodes {
            self.down.insert(*id);
            self.disk(*id)?.cut_power(*loss)?;
        }
        for (id, _) in nodes {
            self.cluster.signal(*id, Signal::KILL)?;
            self.disk(*id)?.switch_off();
        }
        let mut total = Lost::default();
        for (id, _) in nodes {
            ensure!(self.cluster.wait_gone(*id, TIMEOUT), "node {id} does not go away");
            self.paused.remove(id);
            let lost = self.disk(*id)?.lost();
            total.sectors += lost.sectors;
            total.kept += lost.kept;
            total.names += lost.names;
        }
        self.load()?.mark();
        Ok((before, total))
    }

    /// Clears the disk faults of a node that is down, and starts it.
    ///
    /// # Errors
    /// When it is already running.
    pub fn start(&mut self, id: u64) -> Result<()> {
        if let Some(disk) = self.disks.get(&id) {
            disk.power_on();
        }
        self.start_as_it_is(id)
    }

    /// Starts these nodes, one after the other.
    pub(super) fn start_each(&mut self, ids: &[u64]) -> Result<()> {
        ids.iter().try_for_each(|id| self.start(*id))
    }

    /// Starts all nodes. Returns the time until the first acknowledged write.
    pub(super) fn start_all_and_write(&mut self) -> Result<Duration> {
        let mark = self.load()?.mark();
        self.start_each(&self.ids())?;
        self.first_write(mark)
    }

    /// Starts a node that is down, without clearing its disk faults.
    ///
    /// # Errors
    /// When it is already running.
    pub fn start_as_it_is(&mut self, id: u64) -> Result<()> {
        self.cluster.start_node(id)?;
        self.down.remove(&id);
        Ok(())
    }

    /// Stops a node gracefully and returns how long that took.
    ///
    /// # Errors
    /// When it does not exit with code 0.
    pub fn stop_in_order(&mut self, id: u64) -> Result<Duration> {
        let start = Instant::now();
        self.down.insert(id);
        self.cluster.signal(id, Signal::TERM)?;
        self.expect_exit(id, 0)?;
        Ok(start.elapsed())
    }

    /// Waits until a node exits with this code.
    ///
    /// # Errors
    /// When it keeps running or exits with another code.
    pub fn expect_exit(&mut self, id: u64, code: i32) -> Result<()> {
        self.down.insert(id);
        let status = self.wait(&format!("node {id} to end"), TIMEOUT, |stage| Ok(stage.cluster.exit_status(id)))?;
        ensure!(
            status.code() == Some(code),
            "node {id} should have ended with exit code {code}: {status}{}",
            self.cluster.log_tail(id)
        );
        Ok(())
    }

    /// Pauses a node with SIGSTOP.
    ///
    /// # Errors
    /// When it does not run.
    pub fn pause(&mut self, id: u64) -> Result<u64> {
        let mark = self.load()?.mark();
        self.cluster.signal(id, Signal::STOP)?;
        self.paused.insert(id);
        Ok(mark)
    }

    /// Resumes a paused node.
    ///
    /// # Errors
    /// When it does not run.
    pub fn resume(&mut self, id: u64) -> Result<()> {
        self.cluster.signal(id, Signal::CONT)?;
        self.paused.remove(&id);
        Ok(())
    }

    /// The network, to cut links in.
    ///
    /// # Errors
    /// When the scenario has none of its own.
    pub fn network(&mut self) -> Result<&mut Network> {
        self.network.as_mut().context("this scenario has no network of its own")
    }

    /// Cuts all links between these nodes and the others; clients reach all.
    ///
    /// # Errors
    /// As [`Self::network`].
    pub fn split(&mut self, one: &[u64], other: &[u64]) -> Result<u64> {
        let mark = self.load()?.mark();
        let members = |ids: &[u64]| ids.iter().copied().map(NetworkMember::Node).collect::<Vec<_>>();
        let (one, other) = (members(one), members(other));
        self.network()?.split(&one, &other)?;
        Ok(mark)
    }

    /// The disk of a node.
    ///
    /// # Errors
    /// When the scenario has no disks of its own.
    pub fn disk(&self, id: u64) -> Result<&FaultyDisk> {
        self.disks.get(&id).with_context(|| format!("node {id} has no disk that can fail"))
    }

    /// Sets the faults of a node's disk.
    ///
    /// # Errors
    /// As [`Self::disk`].
    pub fn fault(&self, id: u64, settings: Settings) -> Result<u64> {
        let mark = self.load()?.mark();
        self.disk(id)?.set(settings);
        Ok(mark)
    }

    /// The file system image that holds a node's data directory.
    ///
    /// # Errors
    /// The scenario gave this node no image.
    pub fn image(&self, id: u64) -> Result<&Image> {
        self.images.get(&id).with_context(|| format!("node {id} has no disk that can be filled"))
    }

    /// A client for the scenario's own requests.
    ///
    /// # Errors
    /// No node answers.
    pub fn console(&self) -> Result<Console> {
        Console::connect(&self.cluster.file().endpoints(), TIMEOUT)
    }

    /// A client with a short timeout, for requests of the scenario that the cluster may refuse.
    ///
    /// # Errors
    /// No node answers.
    pub fn short_console(&self) -> Result<Console> {
        Console::connect(&self.cluster.file().endpoints(), SHORT_TIMEOUT)
    }

    /// Repairs these nodes, their disks, and their links to each other and to the clients. Other faults remain.
    ///
    /// # Errors
    /// When a repair fails.
    pub fn mend(&mut self, ids: &[u64]) -> Result<()> {
        let members: Vec<NetworkMember> =
            ids.iter().copied().map(NetworkMember::Node).chain([NetworkMember::Clients]).collect();
        if let Some(network) = &mut self.network {
            network.heal_among(&members)?;
        }
        for id in ids {
            if let Some(disk) = self.disks.get(id) {
                disk.power_on();
            }
            if self.paused.remove(id) {
                self.cluster.signal(*id, Signal::CONT)?;
            }
            if self.down.contains(id) {
                self.start(*id)?;
            }
        }
        Ok(())
    }

    /// Repairs all faults that the scenario left.
    ///
    /// # Errors
    /// When a repair fails.
    pub fn heal(&mut self) -> Result<()> {
        self.mend(&self.ids())?;
        self.serve()
    }

    /// Logs of the nodes.
    #[must_use]
    pub fn logs(&self) -> Vec<PathBuf> {
        self.ids().into_iter().map(|id| self.cluster.log_path(id)).collect()
    }
}

impl Drop for ChaosStage<'_> {
    fn drop(&mut self) {
        // Switch the disks off first: a process that waits for a stalled disk cannot be killed.
        self.disks.values().for_each(FaultyDisk::switch_off);
    }
}

fn describe(shard: &ringraft_net::status_report::ShardReport) -> String {
    let groups = shard.groups.iter().map(|group| {
        let serving = if group.serving { "" } else { ", not serving" };
        format!(
            "{} of term {}, applied {} of {}{serving}",
            group.role, group.term, group.last_applied, group.last_index
        )
    });
    format!("node {}: {}", shard.node, groups.collect::<Vec<_>>().join(", "))
}
