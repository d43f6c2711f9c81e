//! Clusters of local node processes: their directory, their processes, their logs.
//!
//! Invariants: a process is signalled only after a check that it is the recorded node. `--init` is passed only until
//! the cluster has served once, so that a wiped data directory is never mistaken for a new node.
//! There is no consensus logic here: the nodes' own status says whether a cluster serves.
//!
//! ```text
//! D/cluster.json     the started nodes: ids, addresses, pids
//! D/node-K/data/     the data directory of node K
//! D/node-K/log       the output of node K
//! D/tls/             the authority and certificates of a secured cluster
//! ```

mod certificates;
mod failures;
mod file;
mod inherited;
mod members;

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_engine::config::NodeConfig;
use ringraft_engine::data_dir::layout;
use rustix::process::{Pid, Signal, kill_process};
use serde::Serialize;

pub use self::file::{ClusterFile, NamespaceHost, NodeEntry, Shape, stored_arguments};
pub use crate::ports::Http;
use crate::{namespace, process, status};

/// How long a start waits for the kernel to release a killed node's resources.
const FREE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a stop waits for the ports of a node whose process is gone.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between two checks while waiting for nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const BUDGET: &str = "RINGRAFT_MEMORY_BYTES_MAX";
/// The smallest memory budget that a node gets when the machine's budget is divided among the nodes, in bytes.
const SHARE_BYTES_MIN: u64 = 64 << 20;
/// The working directory of the process that uses this path.
const WORKING_DIRECTORY: &str = "/proc/self/cwd";

/// The lifetime of the node processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifetime {
    /// The nodes keep running when this process ends.
    Detached,
    /// The nodes stop when this process ends, however it ends: their standard input is a pipe from it.
    Tied,
}

/// A cluster of local node processes.
#[derive(Debug)]
pub struct LocalCluster {
    pub(crate) directory: PathBuf,
    pub(crate) executable: PathBuf,
    lifetime: Lifetime,
    file: ClusterFile,
    children: BTreeMap<u64, Child>,
    /// By node id: the process list file of the cgroup in which that node starts, if it has its own cgroup.
    pub(crate) cgroups: BTreeMap<u64, PathBuf>,
    /// Further environment variables of nodes, by id.
    pub(crate) variables: BTreeMap<u64, Vec<(&'static str, std::ffi::OsString)>>,
}

impl LocalCluster {
    /// A new cluster in `directory`, nothing started yet. `executable` is the binary `ringraft`.
    ///
    /// # Errors
    /// When the directory cannot be made, holds a cluster already, or no ports are free.
    pub fn create(directory: &Path, executable: &Path, lifetime: Lifetime, shape: &Shape) -> Result<Self> {
        fs::create_dir_all(directory).with_context(|| format!("cannot make {}", directory.display()))?;
        ensure!(!directory.join("cluster.json").exists(), "{} holds a cluster already", directory.display());
        Self::make(directory, executable, lifetime, ClusterFile::plan(shape)?)
    }

    pub(crate) fn make(directory: &Path, executable: &Path, lifetime: Lifetime, file: ClusterFile) -> Result<Self> {
        if file.secure {
            let nodes: Vec<_> = file.nodes.iter().map(NodeEntry::for_certificate).collect();
            certificates::create(directory, &file.cluster_id, &nodes)?;
        }
        file.take_credentials(directory)?;
        file.write(directory)?;
        Ok(Self::with(directory, executable, lifetime, file))
    }

    /// The cluster that was made in `directory`.
    ///
    /// # Errors
    /// When there is none.
    pub fn open(directory: &Path, executable: &Path, lifetime: Lifetime) -> Result<Self> {
        Ok(Self::with(directory, executable, lifetime, ClusterFile::read(directory)?))
    }

    fn with(directory: &Path, executable: &Path, lifetime: Lifetime, file: ClusterFile) -> Self {
        let directory = fs::canonicalize(directory).unwrap_or_else(|_| directory.to_owned());
        Self {
            directory,
            executable: executable.to_owned(),
            lifetime,
            file,
            children: BTreeMap::new(),
            cgroups: BTreeMap::new(),
            variables: BTreeMap::new(),
        }
    }

    /// The contents of `cluster.json`.
    #[must_use]
    pub fn file(&self) -> &ClusterFile {
        &self.file
    }

    /// The directory of one node.
    #[must_use]
    pub fn node_directory(&self, id: u64) -> PathBuf {
        self.directory.join(format!("node-{id}"))
    }

    /// The data directory of one node.
    #[must_use]
    pub fn data_directory(&self, id: u64) -> PathBuf {
        self.node_directory(id).join("data")
    }

    /// The path by which the nodes' arguments refer to the cluster's directory.
    ///
    /// Settings are text, so a directory whose name is not UTF-8 becomes the nodes' working directory and is reached
    /// through `WORKING_DIRECTORY`. Exception: if node data already exists under the lossy UTF-8 form of the name, that
    /// form is used.
    fn dir_for_nodes(&self) -> PathBuf {
        let text = PathBuf::from(&*self.directory.to_string_lossy());
        let has_data = || self.ids().iter().any(|id| text.join(format!("node-{id}/data")).exists());
        if text == self.directory || has_data() { text } else { PathBuf::from(WORKING_DIRECTORY) }
    }

    /// The data directory of one node, as that node's `--data-dir` argument.
    fn data_argument(&self, id: u64) -> String {
        format!("{}/node-{id}/data", self.dir_for_nodes().display())
    }

    /// The environment variables that the nodes do not inherit. A detached cluster inherits all, as its operator has
    /// set them.
    fn withheld(&self) -> Vec<&'static str> {
        if self.lifetime == Lifetime::Tied { inherited::of_another_node(self.file.nodes.len()) } else { Vec::new() }
    }

    /// A command that runs `ringraft` for a node of this cluster.
    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new(&self.executable);
        if self.dir_for_nodes() == Path::new(WORKING_DIRECTORY) {
            command.current_dir(&self.directory);
        }
        command
    }

    /// The command for a node. Nodes share the default memory budget, unless a cgroup or a setting may give them their own.
    fn command_within_memory(&self, id: u64, arguments: &[String]) -> Command {
        if let Some(processes) = self.cgroups.get(&id) {
            let mut command = Command::new("sh");
            command.args(["-c", r#"echo $$ >"$0" && exec "$@""#]).arg(processes).arg(&self.executable);
            return command;
        }
        let mut command = self.command();
        command.envs(self.variables.get(&id).cloned().unwrap_or_default());
        let is_set = |name| std::env::var_os(name).is_some() && !self.withheld().contains(&name);
        if !is_set(BUDGET) && !is_set(inherited::CONFIG) && !arguments.iter().any(|flag| flag.starts_with("--config")) {
            let share = NodeConfig::default().memory_budget_bytes() / self.file.nodes.len().max(1) as u64;
            command.env(BUDGET, share.max(SHARE_BYTES_MIN).to_string());
        }
        command
    }

    /// The log file of one node.
    #[must_use]
    pub fn log_path(&self, id: u64) -> PathBuf {
        self.node_directory(id).join("log")
    }

    /// The arguments `ringraft` is started with for this node.
    #[must_use]
    pub fn arguments(&self, id: u64) -> Vec<String> {
        let joined = self.file.nodes.iter().find(|node| node.id == id && node.joined);
        let (joined, alone) = (joined.is_some(), joined.map(NodeEntry::as_peer));
        let peers = alone.or_else(|| self.file.founders.clone()).unwrap_or_else(|| self.file.peers());
        let mut arguments: Vec<String> = vec!["node".into()];
        let mut flag = |name: &str, value: String| arguments.extend([name.to_owned(), value]);
        flag("--id", id.to_string());
        flag("--cluster-id", self.file.cluster_id.clone());
        flag("--data-dir", self.data_argument(id));
        flag("--peers", peers);
        flag("--groups", self.file.groups.to_string());
        flag("--shards", self.file.shards.to_string());
        if let Some(http) = self.file.nodes.iter().find(|node| node.id == id).and_then(|node| node.http.clone()) {
            flag("--http-address", http);
        }
        // Do not repeat `--init` if an earlier, failed start has already created the directory.
        if !joined && !self.file.initialised && !self.data_directory(id).join(layout::IDENTITY).exists() {
            arguments.push("--init".into());
        }
        if self.lifetime == Lifetime::Tied {
            arguments.push("--stop-on-stdin-end".into());
        }
        if self.file.secure {
            arguments.extend(certificates::arguments(&self.dir_for_nodes(), id));
        }
        arguments.extend(self.file.node_arguments.iter().cloned());
        let own = self.file.nodes.iter().filter(|node| node.id == id).flat_map(|node| &node.arguments);
        arguments.extend(own.cloned());
        arguments
    }

    /// Gives further arguments to one node, from its next start on.
    ///
    /// # Errors
    /// When there is no such node.
    pub fn add_arguments(&mut self, id: u64, arguments: &[&str]) -> Result<()> {
        self.entry(id)?.arguments.extend(arguments.iter().copied().map(String::from));
        self.file.write(&self.directory)
    }

    /// Starts every node that is not running.
    ///
    /// # Errors
    /// When a process cannot be started. [`Self::wait_until_serving`] checks that they keep running.
    pub fn start(&mut self) -> Result<()> {
        for id in self.ids() {
            if self.running_pid(id).is_none() {
                self.start_node(id)?;
            }
        }
        Ok(())
    }

    /// Whether this process started the node, rather than found it running.
    #[must_use]
    pub fn has_started(&self, id: u64) -> bool {
        self.children.contains_key(&id)
    }

    /// Records that the restore is complete: all nodes of the cluster exist.
    ///
    /// # Errors
    /// When `cluster.json` cannot be written.
    pub fn finish_restore(&mut self) -> Result<()> {
        self.file.restoring = false;
        self.file.write(&self.directory)
    }

    pub(crate) fn ids(&self) -> Vec<u64> {
        self.file.nodes.iter().map(|node| node.id).collect()
    }

    /// Starts one node.
    ///
    /// # Errors
    /// When it runs already or cannot be started.
    pub fn start_node(&mut self, id: u64) -> Result<()> {
        self.spawn(id, &self.arguments(id))
    }

    /// Starts a node that is not part of the cluster yet.
    pub(crate) fn start_joining(&mut self, id: u64, replaced: Option<u64>) -> Result<()> {
        let entry = self.entry(id)?.clone();
        let others = self.file.nodes.iter().filter(|node| node.id != id);
        let seeds: Vec<String> = others.filter_map(|node| node.addresses.first().cloned()).collect();
        let mut arguments: Vec<String> = vec!["join".into()];
        let mut flag = |name: &str, value: String| arguments.extend([name.to_owned(), value]);
        if self.file.secure {
            certificates::add_node(&self.directory, &entry.for_certificate())?;
            flag("--credentials", certificates::credentials(&self.dir_for_nodes()).display().to_string());
        }
        flag("--data-dir", self.data_argument(id));
        flag("--id", id.to_string());
        flag("--address", entry.addresses.first().cloned().unwrap_or_default());
        flag("--seed", seeds.join(","));
        if let Some(old) = replaced {
            flag("--replace", old.to_string());
        }
        arguments.push("--".into());
        arguments.extend(entry.http.into_iter().flat_map(|http| [String::from("--http-address"), http]));
        if self.lifetime == Lifetime::Tied {
            arguments.push("--stop-on-stdin-end".into());
        }
        if self.file.secure {
            arguments.extend(certificates::arguments(&self.dir_for_nodes(), id));
        }
        arguments.extend(self.file.node_arguments.iter().cloned());
        self.spawn(id, &arguments)
    }

    /// Adds a node to `cluster.json`.
    pub(crate) fn insert(&mut self, node: NodeEntry) -> Result<()> {
        if self.file.founders.is_none() {
            self.file.founders = Some(self.file.peers());
        }
        self.file.nodes.push(node);
        self.file.take_credentials(&self.directory)?;
        self.file.write(&self.directory)
    }

    /// Removes a node from `cluster.json`.
    pub(crate) fn forget(&mut self, id: u64) -> Result<()> {
        if self.file.founders.is_none() {
            self.file.founders = Some(self.file.peers());
        }
        self.file.nodes.retain(|node| node.id != id);
        self.children.remove(&id);
        self.file.write(&self.directory)
    }

    /// Waits for the ports and the lock of a node that has ended: the kernel releases them after the process is gone.
    fn wait_until_free(&mut self, id: u64, timeout: Duration) -> Result<()> {
        let entry = self.entry(id)?.clone();
        if entry.namespace.is_some() {
            return Ok(());
        }
        let addresses: Vec<&str> = entry.addresses.iter().chain(&entry.http).map(String::as_str).collect();
        process::wait_until_free(&addresses, &self.data_directory(id), timeout)
    }

    fn spawn(&mut self, id: u64, arguments: &[String]) -> Result<()> {
        ensure!(self.running_pid(id).is_none(), "node {id} runs already");
        ensure!(
            self.wait_gone(id, FREE_TIMEOUT),
            "node {id} cannot start: its last process was killed but has not ended yet"
        );
        self.wait_until_free(id, FREE_TIMEOUT).with_context(|| format!("node {id} cannot start"))?;
        fs::create_dir_all(self.node_directory(id))?;
        let path = self.log_path(id);
        let log = OpenOptions::new().create(true).append(true).open(&path);
        let log = log.with_context(|| format!("cannot open {}", path.display()))?;
        let stdin = if self.lifetime == Lifetime::Tied { Stdio::piped() } else { Stdio::null() };
        let mut command = self.command_within_memory(id, arguments);
        command.args(arguments).stdin(stdin).stdout(log.try_clone()?).stderr(log);
        command.env_remove("RINGRAFT_CREDENTIALS"); // they are for another cluster; a secured one has its own
        for name in self.withheld() {
            command.env_remove(name);
        }
        // With a separate process group, ^C reaches only this process, which then stops its nodes gracefully.
        command.process_group(0);
        let start = || command.spawn().with_context(|| format!("cannot start {}", self.executable.display()));
        let namespace = self.file.nodes.iter().find(|node| node.id == id).and_then(|node| node.namespace.as_deref());
        let child = namespace::inside(namespace, start)?;
        self.entry(id)?.pid = Some(child.id());
        self.children.insert(id, child);
        self.file.write(&self.directory)
    }

    fn entry(&mut self, id: u64) -> Result<&mut NodeEntry> {
        self.file.nodes.iter_mut().find(|node| node.id == id).with_context(|| format!("there is no node {id}"))
    }

    /// The process id of a running node. A killed node does not count, even if its process still exists.
    #[must_use]
    pub fn running_pid(&mut self, id: u64) -> Option<u32> {
        self.present_pid(id).filter(|pid| !process::is_killed(*pid))
    }

    /// The process id of a node that is running or still being torn down.
    fn present_pid(&mut self, id: u64) -> Option<u32> {
        if let Some(child) = self.children.get_mut(&id) {
            return child.try_wait().is_ok_and(|ended| ended.is_none()).then(|| child.id());
        }
        let pid = self.file.nodes.iter().find(|node| node.id == id)?.pid?;
        let names = [self.data_directory(id), PathBuf::from(self.data_argument(id))];
        names.iter().any(|data| process::is_node(pid, data)).then_some(pid)
    }

    /// How a node that this process started has ended, if it has.
    pub fn exit_status(&mut self, id: u64) -> Option<ExitStatus> {
        self.children.get_mut(&id)?.try_wait().ok().flatten()
    }

    /// Sends a signal to a node that runs.
    ///
    /// # Errors
    /// When it does not run.
    pub fn signal(&mut self, id: u64, signal: Signal) -> Result<()> {
        let pid = self.running_pid(id).with_context(|| format!("node {id} does not run"))?;
        let pid = i32::try_from(pid).ok().and_then(Pid::from_raw).context("no process id")?;
        kill_process(pid, signal).with_context(|| format!("cannot signal node {id}"))
    }

    /// Ends a node at once, as a crash would, and waits until it is gone.
    ///
    /// # Errors
    /// When it does not run.
    pub fn kill(&mut self, id: u64) -> Result<()> {
        self.signal(id, Signal::KILL)?;
        ensure!(self.wait_gone(id, Duration::from_secs(10)), "node {id} does not stop");
        Ok(())
    }

    /// Waits until a node has gone; `false` if it has not within `timeout`.
    pub fn wait_gone(&mut self, id: u64, timeout: Duration) -> bool {
        let deadline = Instant::now() + timeout;
        let pid = self.file.nodes.iter().find(|node| node.id == id).and_then(|node| node.pid);
        while self.present_pid(id).is_some() || pid.is_some_and(process::is_exiting) {
            if Instant::now() >= deadline {
                return false;
            }
            thread::sleep(POLL_INTERVAL);
        }
        true
    }

    /// Stops every node that runs: SIGTERM, and SIGKILL to those that are still there after `timeout`. Returns when no
    /// process is left, and says which were stopped and which had to be killed. It also waits a while for their ports.
    ///
    /// # Errors
    /// When a node cannot be signalled.
    pub fn stop(&mut self, timeout: Duration) -> Result<Stopped> {
        let running: Vec<u64> = self.ids().into_iter().filter(|id| self.running_pid(*id).is_some()).collect();
        for id in &running {
            self.signal_if_running(*id, Signal::TERM)?;
            self.signal_if_running(*id, Signal::CONT)?;
        }
        let deadline = Instant::now() + timeout;
        let mut killed = Vec::new();
        for id in self.ids() {
            if !self.wait_gone(id, deadline.saturating_duration_since(Instant::now())) {
                if self.running_pid(id).is_some() {
                    self.signal_if_running(id, Signal::KILL)?;
                    killed.push(id);
                }
                ensure!(self.wait_gone(id, Duration::from_secs(10)), "node {id} does not stop");
            }
        }
        for id in &running {
            _ = self.wait_until_free(*id, RELEASE_TIMEOUT); // what is still taken then belongs to another process
        }
        Ok(Stopped { stopped: running, killed })
    }

    pub(crate) fn signal_if_running(&mut self, id: u64, signal: Signal) -> Result<()> {
        match self.signal(id, signal) {
            Err(error) if self.running_pid(id).is_some() => Err(error),
            _ => Ok(()),
        }
    }

    /// Waits until all nodes answer and take part, and every group has a serving leader. Restarts a node that
    /// [`Self::start`] found running but that has exited since: it was already shutting down.
    ///
    /// # Errors
    /// When a node exits, or at the deadline. The error names the nodes and quotes the end of their logs.
    pub fn wait_until_serving(&mut self, timeout: Duration) -> Result<ClusterReport> {
        let deadline = Instant::now() + timeout;
        loop {
            for id in self.ids() {
                if let Some(status) = self.exit_status(id) {
                    bail!(self.why_ended(id, status));
                }
                if self.present_pid(id).is_none() {
                    self.start_node(id)?;
                }
            }
            let status = status::cluster(&self.file.addresses());
            let unserved = status.groups_without_leader(self.file.groups);
            // Wait for every node, not only for leaders. Two of three founding nodes can elect a leader, but the third
            // could never take part if one of the two went down before meeting it.
            if unserved.is_empty() && status.unreachable.is_empty() && status.newcomers().is_empty() {
                self.file.initialised = true;
                self.file.write(&self.directory)?;
                return Ok(status);
            }
            if Instant::now() >= deadline {
                bail!(self.why_unserved(&status, &unserved, timeout));
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}

/// What [`LocalCluster::stop`] did.
#[derive(Debug, Default, Serialize)]
pub struct Stopped {
    /// The nodes that were running.
    pub stopped: Vec<u64>,
    /// The stopped nodes that had to be killed.
    pub killed: Vec<u64>,
}

impl Drop for LocalCluster {
    fn drop(&mut self) {
        if self.lifetime == Lifetime::Detached {
            return;
        }
        for child in self.children.values_mut() {
            // Ends a stopped (SIGSTOP) process too; one that has ended is only reaped.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
