//! Keeps a node from opening its data to a network by accident.
//!
//! A secured node whose three TLS settings get lost would serve everybody, and so would a local node that is given
//! `0.0.0.0`. So every start needs `tls = require`, loopback addresses, or `open_network = on`. The one exception is a node
//! that was open at its last start: to refuse it would protect nothing, and stop a cluster that works.
//!
//! Invariant: a start that is not open ends the exception.

use ringraft_net::tls::Mode;

use super::{FORMAT, IdentityError, IdentityFile, NodeIdentity, io_error, read, write};
use crate::config::{Switch, ValidNodeConfig};
use crate::data_dir::disk;
use crate::data_dir::layout::SECURED;

/// The first format of the directory that says whether the node is open.
const FORMAT_WITH_OPEN: u32 = 3;

impl NodeIdentity {
    /// Checks only that an existing node would not open itself to a network, for a caller that is about to listen.
    ///
    /// # Errors
    /// [`IdentityError::OpenNetwork`]. Any other flaw of the directory is left to [`NodeIdentity::open`].
    pub fn check_network(config: &ValidNodeConfig) -> Result<(), IdentityError> {
        match read(&config.data_dir) {
            Ok(Some(stored)) => check(config, Some(&stored)),
            Ok(None) | Err(_) => Ok(()),
        }
    }
}

/// Refuses a configuration that would open the node. `stored` is `None` for a new node.
pub(super) fn check(config: &ValidNodeConfig, stored: Option<&IdentityFile>) -> Result<(), IdentityError> {
    // An old format does not say, so there the first start of this release decides.
    let may_be_open = stored.is_some_and(|stored| stored.open || stored.format < FORMAT_WITH_OPEN);

    match config.open_address() {
        Some(address) if config.open_network == Switch::Off && !may_be_open => {
            Err(IdentityError::OpenNetwork { address })
        }
        _ => Ok(()),
    }
}

/// Notes whether this start is open. The caller holds the lock of the directory.
pub(super) fn record(config: &ValidNodeConfig) -> Result<(), IdentityError> {
    let Some(stored) = read(&config.data_dir)? else { return Ok(()) };

    // A start that finishes a change of shards has not been checked yet, and must not grant itself the exception.
    check(config, Some(&stored))?;
    record_tls(config)?;

    let open = config.open_address().is_some();
    if stored.open == open {
        return Ok(());
    }

    // An older release would take the unknown field for damage, unless the format tells it otherwise.
    write(&config.data_dir, &IdentityFile { open, format: FORMAT, ..stored }.signed())
}

/// Notes whether this start requires TLS. `ringraft recover` has only the directory to learn that from.
fn record_tls(config: &ValidNodeConfig) -> Result<(), IdentityError> {
    let marker = config.data_dir.join(SECURED);
    match (config.tls == Mode::Require, marker.exists()) {
        (true, false) => disk::write(&marker, &[]).map_err(io_error("write", &marker)),
        (false, true) => disk::remove(&marker).map_err(io_error("remove", &marker)),
        _ => Ok(()),
    }
}
