//! `access.json` in the data directory: the last access permissions that the node knew.
//!
//! Invariants: the file applies only until the node receives the permissions from group 0, which replace it. The file
//! is written even if the cluster has no users, so that a restarted node knows that too.

use std::io;

use ringraft_access::Access;
use ringraft_net::tls::Mode;

use super::HostError;
use crate::config::ValidNodeConfig;
use crate::data_dir::layout::ACCESS as NAME;

/// Reads the stored access permissions; `None` if the file does not exist.
///
/// # Errors
/// The file cannot be read, or access control is enforced and this node cannot authenticate users.
pub fn kept(config: &ValidNodeConfig) -> Result<Option<Access>, HostError> {
    let text = match std::fs::read(config.data_dir.join(NAME)) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => {
            let reason = format!("{NAME}: {error}");
            return Err(HostError::Topology { directory: config.data_dir.clone(), reason });
        }
    };
    let access = Access::read(&text, config.cluster_id.0);
    if access.is_enforced() && config.tls != Mode::Require {
        return Err(HostError::Users { tls: config.tls.name() });
    }
    Ok(Some(access))
}
