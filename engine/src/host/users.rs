//! `access.json` in the data directory: the last access rights that the node knew.
//!
//! Invariants: the file applies only until the node receives the rights from group 0, which replace it. So the node
//! also stores the fact that there are no users.

use std::io;
use std::sync::Arc;

use ringraft_access::Access;
use ringraft_net::tls::Mode;
use tracing::{info, warn};

use super::{HostError, NodeContext};
use crate::config::ValidNodeConfig;
use crate::durable;

pub(super) const NAME: &str = "access.json";

/// Reads the stored access rights; `None` if the file does not exist.
///
/// # Errors
/// The file cannot be read, or access control is enforced and this node cannot authenticate users.
pub(super) fn kept(config: &ValidNodeConfig) -> Result<Option<Access>, HostError> {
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

/// Keeps the file up to date.
#[derive(Default)]
pub(super) struct UsersWriter {
    written: Option<Arc<Access>>,
    failed: bool,
}

impl UsersWriter {
    pub(super) fn round(&mut self, node: &NodeContext) {
        let (access, is_confirmed) = {
            let board = node.board();
            (Arc::clone(board.access()), board.is_access_confirmed())
        };
        let is_needed = is_confirmed && (node.tls.mode() != Mode::Off || access.epoch() > 0);
        let is_new = self.written.as_ref().is_none_or(|written| !Arc::ptr_eq(written, &access));
        let Some(text) = access.text().filter(|_| is_needed && is_new) else { return };
        match durable::replace(&node.data_directory, NAME, text) {
            Ok(()) => {
                if access.epoch() > 0 {
                    info!(
                        epoch = access.epoch(),
                        enforced = access.is_enforced(),
                        "the users of the cluster are saved"
                    );
                }
                (self.written, self.failed) = (Some(access), false);
            }
            Err(error) if !self.failed => {
                warn!(%error, "cannot write {NAME} to the data directory; trying again");
                self.failed = true;
            }
            Err(_) => {}
        }
    }
}
