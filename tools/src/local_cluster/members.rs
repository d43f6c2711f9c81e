//! Adds nodes to a local cluster and removes them.
//!
//! Invariants: a node is in `cluster.json` from before its process starts until the process is gone. Ids are never
//! reused. Founders always start with their original peers.
//! The cluster, not this file, decides whether a change is safe.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ringraft_access::Document;
use ringraft_engine::data_dir::layout;
use ringraft_engine::exit;
use ringraft_engine::topology::Topology;
use ringraft_net::text;
use ringraft_net::wire::{AdminReply, AdminRequest};
use rustix::process::Signal;

use super::{ClusterFile, Lifetime, LocalCluster, NodeEntry, Shape, certificates};
use crate::admin::{self, Changed, Goal, TopologyPoller};
use crate::checked_change;
use crate::ports::{self, Http};

/// How long a process may take to end once its node is removed.
const END_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the decision about a change may take.
const DECISION_TIMEOUT: Duration = Duration::from_secs(30);

/// Checks that the node to be replaced exists.
fn check_replaced(topology: &Topology, replaced: Option<u64>) -> Result<()> {
    let Some(old) = replaced else { return Ok(()) };
    let ids = topology.nodes().iter().map(|node| node.id.0.to_string()).collect::<Vec<_>>().join(", ");
    let node = topology.nodes().iter().find(|node| node.id.0 == old);
    node.with_context(|| format!("there is no node {old} to replace; the cluster has {ids}"))?;
    Ok(())
}

impl LocalCluster {
    /// Creates a cluster to restore a backup into. It is marked incomplete until [`LocalCluster::finish_restore`].
    /// The new cluster has only the first node of `shape`, but the ports of all must be free.
    ///
    /// # Errors
    /// As [`LocalCluster::create`].
    pub fn create_for_restore(directory: &Path, executable: &Path, lifetime: Lifetime, shape: &Shape) -> Result<Self> {
        fs::create_dir_all(directory).with_context(|| format!("cannot make {}", directory.display()))?;
        let mut file = ClusterFile { initialised: true, restoring: true, ..ClusterFile::plan(shape)? };
        file.nodes.truncate(1);
        Self::make(directory, executable, lifetime, file)
    }

    /// Forgets nodes that an interrupted restore has only begun to add, so that they can be added again.
    ///
    /// # Errors
    /// When `cluster.json` cannot be written.
    pub fn forget_unfinished(&mut self) -> Result<()> {
        let nodes = self.file().nodes.iter().filter(|node| node.joined);
        let is_unfinished = |id: &u64| !self.data_directory(*id).join(layout::IDENTITY).exists();
        let unfinished: Vec<u64> = nodes.map(|node| node.id).filter(is_unfinished).collect();
        unfinished.into_iter().try_for_each(|id| self.forget(id))
    }

    /// Whether the first node's data is completely restored.
    #[must_use]
    pub fn is_restored(&self) -> bool {
        let data = self.data_directory(1);
        data.join(layout::IDENTITY).exists() && !data.join(layout::RESTORING).exists()
    }

    /// Restores the first node's data from one backup, or from several that together cover all groups.
    ///
    /// # Errors
    /// When the restore fails. The new cluster's files are then removed.
    pub fn restore(&mut self, backups: &[PathBuf]) -> Result<()> {
        self.restore_with(backups, &[])
    }

    /// Like [`Self::restore`], with further flags for `ringraft restore`.
    pub fn restore_with(&mut self, backups: &[PathBuf], flags: &[String]) -> Result<()> {
        let was_there = self.node_directory(1).exists();
        let arguments = self.arguments(1).into_iter().skip(1).filter(|argument| argument != "--stop-on-stdin-end");
        let backups = backups.iter().map(std::path::absolute).collect::<Result<Vec<_>, _>>()?;
        let mut restore = self.command();
        restore.arg("restore").args(backups).args(arguments).stdout(Stdio::null());
        restore.args(flags);
        let status = restore.status().context("cannot start ringraft restore")?;
        if status.success() {
            return Ok(());
        }
        ensure!(status.code() != Some(exit::LOCKED), "run the command again when the other restore has ended");
        if !was_there {
            let _ = fs::remove_dir_all(self.node_directory(1));
        }
        let _ = fs::remove_dir_all(self.directory.join("tls"));
        fs::remove_file(self.directory.join("cluster.json")).context("cannot remove cluster.json")?;
        let _ = fs::remove_dir(&self.directory); // unless there is something else in it
        bail!("there is no new cluster")
    }

    /// Adapts the credentials in the cluster's directory to the restored users. Returns the user to whom the
    /// credentials now belong, if that has changed.
    ///
    /// # Errors
    /// When the users cannot be read, or the credentials cannot be written.
    pub fn follow_restored_users(&self) -> Result<Option<String>> {
        let path = self.data_directory(1).join(layout::ACCESS);
        if !self.file().secure || !path.exists() {
            return Ok(None);
        }
        let text = fs::File::open(&path)
            .and_then(|file| text::bytes(file, text::FILE_BYTES_MAX))
            .with_context(|| format!("cannot read {}", path.display()))?;
        let owner = certificates::follow_users(&self.directory, &Document::decode(&text)?)?;
        certificates::take(&self.directory, self.file().addresses(), &self.file().cluster_id)?;
        Ok(owner)
    }

    /// Starts a new node, which joins or replaces `replaced`. Returns its id once it is active and any replaced node is
    /// removed. `log_step` gets a line for each step.
    ///
    /// # Errors
    /// When the cluster refuses the node, or the change is not complete in time.
    pub fn add_node(&mut self, replaced: Option<u64>, timeout: Duration, log_step: impl FnMut(&str)) -> Result<u64> {
        let has_http = self.file().nodes.iter().any(|node| node.http.is_some());
        self.add_node_at(None, if has_http { Http::Free } else { Http::Off }, replaced, timeout, log_step)
    }

    /// Like [`LocalCluster::add_node`], with ports as in a [`Shape`].
    ///
    /// # Errors
    /// Also when the ports are in use.
    pub fn add_node_at(
        &mut self,
        base_port: Option<u16>,
        http: Http,
        replaced: Option<u64>,
        timeout: Duration,
        log_step: impl FnMut(&str),
    ) -> Result<u64> {
        let mut watch = TopologyPoller::new(&self.file().endpoints());
        let view = watch.look()?;
        check_replaced(&view.topology, replaced)?;
        let (id, shards) = (self.unused_id(view.unused_id()), self.file().shards);
        let first = match base_port {
            Some(base) => ports::of_node(base, id, shards)?,
            None => ports::free_run(shards)?,
        };
        let addresses = (0..shards).map(|shard| format!("127.0.0.1:{}", first + shard)).collect();
        let (http, arguments) = (http.address(id, "127.0.0.1")?, Vec::new());
        self.insert(NodeEntry { id, pid: None, addresses, http, namespace: None, joined: true, arguments })?;
        if let Err(error) = self.start_joining(id, replaced) {
            self.forget(id)?;
            return Err(error);
        }
        let goals: Vec<Goal> = [Goal::Active(id)].into_iter().chain(replaced.map(Goal::Removed)).collect();
        let deadline = Instant::now() + timeout;
        if let Err(error) = self.complete(&mut watch, &goals, Some(id), deadline, log_step) {
            // If no node returns the topology, keep the entry: the node may have been admitted.
            if self.running_pid(id).is_none()
                && let Ok(view) = watch.look()
            {
                self.forget_stranger(id, &view.topology)?;
            }
            return Err(error);
        }
        if let Some(old) = replaced {
            self.end(old)?;
        }
        Ok(id)
    }

    /// The first id that is at least `unused`, above all ids in the file, and without data left by a refused node.
    fn unused_id(&self, unused: u64) -> u64 {
        let highest = self.file().nodes.iter().map(|node| node.id).max().unwrap_or(0);
        let mut id = unused.max(highest + 1);
        while self.data_directory(id).exists() {
            id += 1;
        }
        id
    }

    /// Forgets a node unless the cluster has admitted it.
    fn forget_stranger(&mut self, id: u64, topology: &Topology) -> Result<()> {
        if topology.nodes().iter().any(|node| node.id.0 == id) { Ok(()) } else { self.forget(id) }
    }

    /// Removes a node and ends its process; its directory stays.
    ///
    /// # Errors
    /// When the cluster refuses, or it is not complete in time.
    pub fn remove_node(&mut self, id: u64, timeout: Duration, log_step: impl FnMut(&str)) -> Result<()> {
        ensure!(self.file().nodes.iter().any(|node| node.id == id), "there is no node {id}");
        let endpoints = self.file().endpoints();
        let request = AdminRequest::RemoveNode { node: id };
        match checked_change::request(&endpoints, &request, Instant::now() + DECISION_TIMEOUT)? {
            Changed::Accepted => {}
            Changed::Refused(AdminReply::Refused { message, .. }) => bail!("node {id} cannot be removed: {message}"),
            Changed::Refused(other) => bail!("the removal of node {id} was answered with {other:?}"),
        }
        let deadline = Instant::now() + timeout;
        self.complete(&mut TopologyPoller::new(&endpoints), &[Goal::Removed(id)], None, deadline, log_step)?;
        self.end(id)
    }

    fn complete(
        &mut self,
        watch: &mut TopologyPoller,
        goals: &[Goal],
        started: Option<u64>,
        deadline: Instant,
        mut log_step: impl FnMut(&str),
    ) -> Result<()> {
        let mut reported = String::new();
        let mut log_once = |line: &str| {
            if line != reported {
                log_step(line);
                reported = line.to_owned();
            }
        };
        loop {
            let slice = deadline.min(Instant::now() + Duration::from_secs(1));
            if admin::wait_for(watch, goals, slice, &mut log_once)? {
                return Ok(());
            }
            if let Some(id) = started
                && let Some(status) = self.exit_status(id)
            {
                bail!("{}{}", self.last_words(id, status), self.log_tail(id));
            }
            if Instant::now() >= deadline {
                let topology = &watch.look()?.topology;
                let steps: Vec<String> = goals.iter().map(|goal| goal.progress(topology)).collect();
                bail!("not complete in time: {}", steps.join("; "));
            }
        }
    }

    /// Ends the process of a node that is removed, unless it ended by itself, and forgets it.
    fn end(&mut self, id: u64) -> Result<()> {
        let mut is_gone = self.wait_gone(id, Duration::from_secs(1));
        for signal in [Signal::TERM, Signal::KILL] {
            if !is_gone {
                self.signal_if_running(id, signal)
                    .with_context(|| format!("node {id} was removed, but its process still runs"))?;
                is_gone = self.wait_gone(id, END_TIMEOUT);
            }
        }
        self.forget(id)
    }
}

#[cfg(test)]
mod tests {
    use ringraft_raft::NodeId;

    use super::*;

    fn three() -> Topology {
        let nodes = (1..=3).map(|id| (NodeId(id), vec![format!("10.0.0.{id}:7100")]));
        Topology::initial(nodes, 4, 1, 3).unwrap()
    }

    #[test]
    fn only_a_node_that_is_there_is_replaced() {
        assert!(check_replaced(&three(), None).is_ok() && check_replaced(&three(), Some(3)).is_ok());
        let error = check_replaced(&three(), Some(9)).unwrap_err().to_string();
        assert_eq!(error, "there is no node 9 to replace; the cluster has 1, 2, 3");
    }

    #[test]
    fn a_node_that_was_refused_is_forgotten_and_one_that_was_taken_in_is_not() {
        let dir = tempfile::tempdir().unwrap();
        let shape = Shape {
            nodes: 3,
            groups: 1,
            shards: 1,
            base_port: None,
            http: Http::Off,
            hosts: Vec::new(),
            node_arguments: Vec::new(),
            secure: false,
        };
        let mut cluster =
            LocalCluster::create(dir.path(), std::path::Path::new("/bin/true"), Lifetime::Detached, &shape).unwrap();
        assert_eq!(cluster.unused_id(4), 4);
        // Both nodes created an identity before they asked to join.
        for id in [4, 5] {
            let (addresses, arguments) = (vec![format!("10.0.0.{id}:7100")], Vec::new());
            let node = NodeEntry { id, pid: None, addresses, http: None, namespace: None, joined: true, arguments };
            cluster.insert(node).unwrap();
            std::fs::create_dir_all(cluster.data_directory(id)).unwrap();
            std::fs::write(cluster.data_directory(id).join(layout::IDENTITY), "{}").unwrap();
        }
        let topology = three().add(NodeId(4), &["10.0.0.4:7100".to_owned()], 0).unwrap().unwrap();
        cluster.forget_stranger(4, &topology).unwrap();
        cluster.forget_stranger(5, &topology).unwrap();
        let ids: Vec<u64> = ClusterFile::read(dir.path()).unwrap().nodes.iter().map(|node| node.id).collect();
        assert_eq!(ids, [1, 2, 3, 4]);
        // A node needs an empty directory to join from.
        assert_eq!(cluster.unused_id(5), 6);
    }
}
