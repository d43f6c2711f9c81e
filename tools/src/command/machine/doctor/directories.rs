//! Finds the disks that a node would write to, behind `wal_dir` and symbolic links.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use ringraft_engine::config::NodeConfig;
use ringraft_engine::data_dir::layout;
use ringraft_net::text;
use ringraft_wal::glommio::file_system_of;
use rustix::fs::{Access, access};
use serde_json::Value;

use super::{Finding, Level};
use crate::command::machine::place::nearest_dir;

const CHECK: &str = "folders";

/// Returns one directory on each disk that holds the log of a shard, and what is wrong with the node's directories.
pub(super) fn examine(node: &NodeConfig) -> (Vec<PathBuf>, Vec<Finding>) {
    let logs = (0..node.shards).map(|shard| nearest_dir(&node.layout().log(shard)));
    let found = nearest_dir(&node.data_dir).and_then(|data| Ok((data, logs.collect::<Result<Vec<_>, _>>()?)));
    let (data, mut logs) = match found {
        Ok(found) => found,
        Err(problem) => {
            return (Vec::new(), vec![Finding::bad(CHECK, problem, "mount its disk, or name another directory")]);
        }
    };
    logs.sort_by_key(|log| device(log));
    logs.dedup_by_key(|log| device(log));
    let shown = data.display();
    let finding = if let Err(error) = access(&data, Access::WRITE_OK) {
        Some(Finding::bad(
            CHECK,
            format!("cannot write in {shown}: {error}"),
            "give the data directory to the user of the node",
        ))
    } else {
        let is_lost = ["tmpfs", "ramfs"].contains(&file_system_of(&data).as_str());
        let text = format!("{shown} lives in memory: after a restart of the machine the node has lost its identity");
        let is_apart = logs.iter().all(|log| device(log) != device(&data));
        (is_lost && is_apart).then(|| Finding::new(CHECK, Level::Warn, text, "put data_dir on a disk"))
    };
    (logs, finding.into_iter().collect())
}

/// The number of the node's shards whose log is on the disk of `dir`.
pub(super) fn shards_on(node: &NodeConfig, dir: &Path) -> u16 {
    let logs = (0..node.shards).filter_map(|shard| nearest_dir(&node.layout().log(shard)).ok());
    logs.filter(|log| device(log) == device(dir)).count() as u16
}

/// The number of groups of the node in `data_dir`; `None` if there is no node yet, or this user cannot read its files.
pub(super) fn stored_groups(data_dir: &Path) -> Option<u32> {
    let identity = text::read(&data_dir.join(layout::IDENTITY), text::FILE_BYTES_MAX).ok()?;
    let identity: Value = serde_json::from_str(&identity).ok()?;
    identity["shared"]["groups"].as_str()?.parse().ok()
}

fn device(dir: &Path) -> Option<u64> {
    dir.metadata().map(|found| found.dev()).ok()
}
