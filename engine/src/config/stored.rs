//! The numbers of groups, replicas and shards that a data directory decides.
//!
//! Invariants: an existing node keeps its numbers of groups and replicas, whatever a new cluster would get. A node whose
//! cluster changes or has changed its number of shards starts with the number of its logs, whatever its configuration
//! says.

use std::path::Path;
use std::{fs, io};

use serde_json::Value;

use super::resolved::Resolved;
use super::{NodeConfig, NodeConfigError};
use crate::data_dir::Layout;
use crate::data_dir::layout::{IDENTITY, RESHARDED, RESHARDING};
use crate::topology::Topology;

/// The key of the replication factor.
pub(super) const FACTOR: &str = "replication_factor";
/// The fewest replicas that survive two failed nodes.
const REPLICAS_FOR_TWO_FAILURES: u32 = 5;

/// The replication factor of a new cluster that begins with this many nodes, unless its operator chooses one.
#[must_use]
pub fn default_replication_factor(nodes: usize) -> u32 {
    if nodes >= REPLICAS_FOR_TWO_FAILURES as usize {
        REPLICAS_FOR_TWO_FAILURES
    } else {
        NodeConfig::default().replication_factor
    }
}

impl NodeConfig {
    /// Where the files of the node are.
    #[must_use]
    pub fn layout(&self) -> Layout {
        Layout::new(&self.data_dir, self.wal_dir.as_deref())
    }
}

/// Replaces `shards`, and fits `cpus` to it.
pub(super) fn complete_shards(resolved: &mut Resolved) -> Result<(), NodeConfigError> {
    let directory = resolved.config.data_dir.clone();
    let Some(Ok(Some(shards))) = resolved.is_set("data_dir").then(|| stored(&directory.join(IDENTITY), "shards"))
    else {
        return Ok(());
    };
    let topology = Topology::read_file(&directory).ok().flatten();
    let (given, wanted) = (resolved.config.shards, topology.map_or(shards, |known| known.wanted_shards().into()));
    if wanted == shards && ![RESHARDING, RESHARDED].iter().any(|name| directory.join(name).exists()) {
        return Ok(());
    }
    if resolved.is_set("shards") && u32::from(given) != wanted {
        resolved
            .warn(format!("shards = {given} has no effect, because the cluster has changed it: set it to {wanted}"));
    }
    resolved.set("shards", &shards.to_string(), IDENTITY)?;
    let cores = resolved.config.cpus.0.len();
    resolved.config.cpus.0.truncate(if cores < shards as usize { 0 } else { shards as usize });
    if (1..shards as usize).contains(&cores) {
        resolved
            .warn(format!("cpus names {cores} core(s) for {shards} shards, so no shard is pinned: name one for each"));
    }
    Ok(())
}

/// Fills in `groups`.
pub(super) fn complete_groups(resolved: &mut Resolved) -> Result<(), NodeConfigError> {
    if resolved.is_set("groups") {
        return Ok(());
    }
    let path = resolved.config.data_dir.join(IDENTITY);
    match resolved.is_set("data_dir").then(|| stored(&path, "groups")) {
        Some(Ok(Some(groups))) => return resolved.set("groups", &groups.to_string(), IDENTITY),
        Some(Err(error)) if error.kind() == io::ErrorKind::PermissionDenied => {
            resolved.warn(format!(
                "cannot read {}, which may record a different number of groups: {error}",
                path.display()
            ));
        }
        _ => {} // a damaged file is reported when the node starts
    }
    // The configurations of other Raft programs describe clusters with one leader.
    let per_shard = if resolved.has_foreign_peers() { 1 } else { resolved.config.groups };
    resolved.config.groups = per_shard * u32::from(resolved.config.shards);
    Ok(())
}

/// Fills in `replication_factor`. The handshake hashes it, so the data directory decides before the number of founders
/// does: a node may have it from a backup, from the cluster that it has joined, or from a release with another default.
pub(super) fn complete_replication_factor(resolved: &mut Resolved) -> Result<(), NodeConfigError> {
    if resolved.is_set(FACTOR) {
        return Ok(());
    }

    let of_new_cluster = default_replication_factor(resolved.config.peers.0.len());
    let follows_from_peers = of_new_cluster != resolved.config.replication_factor;
    let path = resolved.config.data_dir.join(IDENTITY);
    match resolved.is_set("data_dir").then(|| stored(&path, FACTOR)) {
        Some(Ok(Some(factor))) => return resolved.set(FACTOR, &factor.to_string(), IDENTITY),
        Some(Err(error)) if error.kind() == io::ErrorKind::PermissionDenied && follows_from_peers => {
            let path = path.display();
            resolved.warn(format!("cannot read {path}, which may record a different replication factor: {error}"));
        }
        _ => {} // a damaged file is reported when the node starts
    }

    resolved.config.replication_factor = of_new_cluster;
    Ok(())
}

/// A number among the shared settings of a node.
fn stored(path: &Path, key: &str) -> io::Result<Option<u32>> {
    let identity: Value = serde_json::from_slice(&fs::read(path)?)?;
    Ok(identity["shared"][key].as_str().and_then(|number| number.parse().ok()))
}
