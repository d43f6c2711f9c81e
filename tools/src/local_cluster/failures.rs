//! Error messages for a local cluster that does not serve: which node failed, why, and what to do.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use ringraft_engine::cluster_health::ClusterReport;
use ringraft_engine::exit;

use super::{Lifetime, LocalCluster};

/// Longest part of a log shown in an error.
const LOG_TAIL_BYTES: u64 = 2_000;
/// The maximum number of groups named in an error.
const GROUPS_NAMED: usize = 8;

impl LocalCluster {
    /// The end of a node's log, for an error message.
    #[must_use]
    pub fn log_tail(&self, id: u64) -> String {
        let path = self.log_path(id);
        let tail = tail(&path, LOG_TAIL_BYTES).unwrap_or_else(|error| format!("cannot be read: {error}"));
        let name = match self.lifetime {
            Lifetime::Detached => path.display().to_string(),
            Lifetime::Tied => format!("the log of node {id}"),
        };
        format!("\n--- end of {name} ---\n{}", tail.trim_end())
    }

    /// Describes an unexpected exit of a node, with its last log line.
    pub(super) fn last_words(&self, id: u64, status: ExitStatus) -> String {
        format!("node {id} ended with {}: {}", describe(status), self.last_line(id))
    }

    /// The error message for a node that exited after it was started.
    pub(super) fn why_ended(&self, id: u64, status: ExitStatus) -> String {
        let (said, command) = (self.last_words(id, status), self.start_command());
        if status.code() == Some(exit::REMOVED) {
            let forget = format!("`ringraft cluster remove {id} --dir {}`", self.directory.display());
            return format!("{said}\nRun {forget}, so that it is not started again. Then run {command}.");
        }
        format!("{said}\nDo what this says, then run {command}.{}", self.log_tail(id))
    }

    /// The error message for a cluster that does not serve after `timeout`.
    pub(super) fn why_unserved(&self, status: &ClusterReport, unserved: &[u32], timeout: Duration) -> String {
        let mut lines = vec![format!("the cluster does not serve after {timeout:?}:")];
        let mut silent = Vec::new();
        for node in &self.file().nodes {
            if let Some(shard) = status.unreachable.iter().find(|shard| node.addresses.contains(&shard.address)) {
                silent.push(node.id);
                let (id, address, error, said) = (node.id, &shard.address, &shard.error, self.last_line(node.id));
                lines.push(format!("node {id} does not answer at {address}: {error}; its log ends with: {said}"));
            }
        }
        if !unserved.is_empty() {
            let named: Vec<String> = unserved.iter().take(GROUPS_NAMED).map(u32::to_string).collect();
            lines.push(format!("{} group(s) without a leader that serves: {}", unserved.len(), named.join(", ")));
        }
        for (node, missing) in status.newcomers() {
            lines.push(format!("node {node} takes no part until it has reached the nodes {missing:?}"));
        }
        let remedy = match self.lifetime {
            Lifetime::Detached => "Do what the logs say, or give the nodes more time (--patience-seconds)",
            Lifetime::Tied => "Do what the logs say",
        };
        lines.push(format!("{remedy}: run {}.", self.start_command()));
        let shown = if silent.is_empty() { self.ids() } else { silent };
        lines.join("\n") + &shown.into_iter().map(|id| self.log_tail(id)).collect::<String>()
    }

    fn start_command(&self) -> String {
        match self.lifetime {
            Lifetime::Detached => format!("`ringraft cluster start --dir {}` again", self.directory.display()),
            Lifetime::Tied => String::from("this command again"), // the directory is about to be deleted
        }
    }

    fn last_line(&self, id: u64) -> String {
        let tail = tail(&self.log_path(id), LOG_TAIL_BYTES).unwrap_or_default();
        tail.trim_end().lines().next_back().unwrap_or("(nothing)").to_owned()
    }
}

fn describe(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => {
            let meaning = exit::meaning(code).map(|text| format!(" ({text})")).unwrap_or_default();
            format!("exit code {code}{meaning}")
        }
        (None, Some(signal)) => format!("signal {signal}"),
        (None, None) => status.to_string(),
    }
}

fn tail(path: &Path, bytes_max: u64) -> io::Result<String> {
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(bytes_max)))?;
    let mut bytes = Vec::new();
    file.take(bytes_max).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
