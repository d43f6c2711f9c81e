//! The default number of groups.
//!
//! Invariant: an existing node keeps the number that it was created with, even if the default has changed since.

use std::path::Path;
use std::{fs, io};

use serde_json::Value;

use super::NodeConfigError;
use super::resolved::Resolved;

/// The file in a data directory that has the shared settings of its cluster.
pub(crate) const IDENTITY_FILE: &str = "identity.json";

/// Fills in `groups`.
pub(super) fn complete(resolved: &mut Resolved) -> Result<(), NodeConfigError> {
    if resolved.is_set("groups") {
        return Ok(());
    }
    let path = resolved.config.data_dir.join(IDENTITY_FILE);
    match resolved.is_set("data_dir").then(|| stored(&path)) {
        Some(Ok(Some(groups))) => return resolved.set("groups", &groups.to_string(), IDENTITY_FILE),
        Some(Err(error)) if error.kind() == io::ErrorKind::PermissionDenied => {
            resolved.warn(format!("cannot read {}, which may have another number of groups: {error}", path.display()));
        }
        _ => {} // a damaged file is reported when the node starts
    }
    // The configurations of other Raft programs describe clusters with one leader.
    let per_shard = if resolved.has_foreign_peers() { 1 } else { resolved.config.groups };
    resolved.config.groups = per_shard * u32::from(resolved.config.shards);
    Ok(())
}

/// The number that a node was created with.
fn stored(path: &Path) -> io::Result<Option<u32>> {
    let identity: Value = serde_json::from_slice(&fs::read(path)?)?;
    Ok(identity["shared"]["groups"].as_str().and_then(|groups| groups.parse().ok()))
}
