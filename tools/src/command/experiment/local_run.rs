//! A temporary local cluster for one measurement.
//!
//! Invariant: it is stopped and its folder is removed, even after ^C. If this process is killed, the nodes stop by
//! themselves.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use ringraft_bench::ServerProcess;
use ringraft_tools::folder::real_folder;
use ringraft_tools::local_cluster::{Lifetime, LocalCluster, Shape};
use tempfile::TempDir;

pub(super) const START_PATIENCE: Duration = Duration::from_secs(30);
pub(super) const STOP_PATIENCE: Duration = Duration::from_secs(10);

/// A temporary cluster that serves.
pub(super) struct LocalRun {
    pub(super) cluster: LocalCluster,
    pub(super) folder: TempDir,
}

impl LocalRun {
    /// Starts a cluster in a new folder under `parent` (default: on a real disk), running `binary` (default: this one).
    pub(super) fn start(parent: Option<&Path>, binary: Option<&Path>, shape: &Shape) -> Result<Self> {
        let parent = parent.map_or_else(real_folder, Path::to_owned);
        let folder = TempDir::with_prefix_in("ringraft-bench-", &parent);
        let folder = folder.with_context(|| format!("cannot make a folder in {}", parent.display()))?;
        let executable = match binary {
            Some(binary) => binary.canonicalize().with_context(|| format!("cannot find {}", binary.display()))?,
            None => std::env::current_exe().context("cannot find the own binary")?,
        };
        let mut cluster = LocalCluster::create(folder.path(), &executable, Lifetime::Tied, shape)?;
        cluster.start()?;
        cluster.wait_until_serving(START_PATIENCE)?;
        Ok(Self { cluster, folder })
    }

    pub(super) fn stop(mut self) -> Result<()> {
        self.cluster.stop(STOP_PATIENCE)?;
        drop(self.cluster);
        self.folder.close().context("cannot remove the folder of the cluster")
    }
}

/// The running processes of a cluster.
pub(super) fn servers(cluster: &mut LocalCluster) -> Vec<ServerProcess> {
    let ids: Vec<u64> = cluster.file().nodes.iter().map(|node| node.id).collect();
    ids.into_iter().filter_map(|node| cluster.running_pid(node).map(|pid| ServerProcess { pid, node })).collect()
}
