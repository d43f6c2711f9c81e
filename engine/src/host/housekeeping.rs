//! The housekeeping thread does a node's blocking file work. It persists the newest topology, the introductions of other
//! nodes, this node's own admission and drain, the access rights and the audit log. It also reloads the configuration on request
//! and warns before the certificate expires.
//!
//! It communicates through the board and never wakes an executor, so it may wait for a slow disk.
//! Invariant: losing the newest topology file is harmless, because group 0 stores the topology. A failed write is
//! retried.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use ringraft_net::tls::GRACE;
use tracing::{error, info, warn};

use super::NodeContext;
use super::reload::{Reloader, renewal};
use super::users::UsersWriter;
use crate::durable;
use crate::identity::{finish_introduction, instances};
use crate::shard::board::Protection;
use crate::topology::Topology;

const ROUND: Duration = Duration::from_millis(200);

/// Starts the housekeeping thread.
///
/// # Errors
/// The thread could not be started.
pub(super) fn start(node: Arc<NodeContext>, done: Arc<AtomicBool>, mut reloader: Reloader) -> std::io::Result<()> {
    std::thread::Builder::new().name(String::from("housekeeping")).spawn(move || {
        let _ = node.housekeeping.set(std::thread::current());
        let mut written: Option<Arc<Topology>> = None;
        let (mut failed, mut introductions) = (false, IntroductionsWriter::default());
        let mut drain = DrainWriter::default();
        let (mut certificate, mut users) = (CertificateWriter::default(), UsersWriter::default());
        while !done.load(Ordering::Relaxed) {
            std::thread::park_timeout(ROUND);
            introductions.round(&node);
            drain.round(&node);
            reloader.round(&node);
            reloader.follow_budget(&node);
            certificate.round(&node, reloader.node_id());
            node.board().set_protection(protection(&node));
            users.round(&node);
            node.audit.write();
            let newest = Arc::clone(node.board().topology());
            if written.as_ref().is_some_and(|written| **written == *newest) {
                continue;
            }
            match newest.write_file(&node.data_directory) {
                Ok(()) => {
                    info!(epoch = newest.epoch(), nodes = newest.nodes().len(), "the topology is saved");
                    (written, failed) = (Some(newest), false);
                }
                Err(error) if !failed => {
                    warn!(%error, "cannot write the topology to the data directory; trying again");
                    failed = true;
                }
                Err(_) => {}
            }
        }
        node.audit.end();
    })?;
    Ok(())
}

/// An empty file in the data directory. While it exists, the node is drained.
pub(super) const DRAINED: &str = "DRAINED";

/// Keeps a drain over restarts.
#[derive(Default)]
struct DrainWriter {
    failed: bool,
}

impl DrainWriter {
    fn round(&mut self, node: &NodeContext) {
        let is_drained = node.board().is_drained;
        if is_drained == node.board().is_drain_saved {
            return;
        }
        let directory = &node.data_directory;
        let saved = match is_drained {
            true => durable::replace(directory, DRAINED, &[]),
            false => durable::remove(directory, DRAINED),
        };
        match &saved {
            Ok(()) => {
                node.board().is_drain_saved = is_drained;
                info!(
                    "{}",
                    if is_drained {
                        "the node is drained: it hands its groups over"
                    } else {
                        "the node may lead again"
                    }
                );
            }
            Err(error) if !self.failed => {
                warn!(%error, "cannot write the file {DRAINED} in the data directory; trying again");
            }
            Err(_) => {}
        }
        self.failed = saved.is_err();
    }
}

/// The daily warnings start this long before the certificate expires.
const ENDS_SOON: Duration = Duration::from_secs(30 * 86_400);
const DAY: Duration = Duration::from_secs(86_400);

/// Warns when the node's certificate is about to expire.
#[derive(Default)]
struct CertificateWriter {
    warned_at: Option<Instant>,
}

fn protection(node: &NodeContext) -> Protection {
    let (plain_connections, plain_connections_ever) = node.tls.plain();
    let certificate_ends_s = node.tls.keys().map_or(0, |keys| keys.expires());
    Protection { certificate_ends_s, plain_connections, plain_connections_ever }
}

impl CertificateWriter {
    fn round(&mut self, node: &NodeContext, id: u64) {
        if self.warned_at.is_some_and(|warned_at| warned_at.elapsed() < DAY) {
            return;
        }
        self.warned_at = Some(Instant::now());
        let Some(keys) = node.tls.keys() else { return };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let days_to = |end: u64| end as i64 / 86_400 - now.as_secs() as i64 / 86_400;
        let days = days_to(keys.chain_expires());
        let remedy = renewal(id, &keys);
        if days < 0 {
            let grace_days = GRACE.as_secs() / 86_400;
            let days_ago = -days;
            error!(
                days_ago,
                remedy, "the certificate of this node has ended; others accept it for {grace_days} days only"
            );
        } else if now + ENDS_SOON > Duration::from_secs(keys.chain_expires()) {
            warn!(days, remedy, "the certificate of this node ends soon");
        } else if now + ENDS_SOON > Duration::from_secs(keys.expires()) {
            warn!(days = days_to(keys.expires()), remedy, "the authority of this node ends soon, or has ended");
        }
    }
}

/// After this time, and periodically from then on, a new founder logs which founders have not admitted it.
const MISSING_AFTER: Duration = Duration::from_secs(3);
const MISSING_AGAIN: Duration = Duration::from_secs(30);

/// How long a sole founder waits for nodes that know it, counted from the creation of its logs. Longer than the longest
/// reconnect pause (`PAUSE_MAX` in `server/dialed.rs`).
const ALONE_PATIENCE: Duration = Duration::from_millis(1_500);

/// Persists the introductions of other nodes, and the fact that this node is no longer a newcomer.
#[derive(Default)]
struct IntroductionsWriter {
    failed: bool,
    /// When to log the missing founders next.
    next_line: Option<Instant>,
    /// When a sole founder began to wait for nodes that know it.
    alone_since: Option<Instant>,
}

impl IntroductionsWriter {
    fn round(&mut self, node: &NodeContext) {
        let to_keep = {
            let mut board = node.board();
            let topology = Arc::clone(board.topology());
            board.introductions_mut().to_keep(&topology)
        };
        let result = to_keep.map_or(Ok(()), |to_keep| {
            instances::write(&node.data_directory, &to_keep)?;
            node.board().introductions_mut().kept(&to_keep);
            Ok(())
        });
        let result = result.map_err(|error: std::io::Error| error.to_string()).and_then(|()| self.take_part(node));
        match result {
            Ok(()) => self.failed = false,
            Err(error) if !self.failed => {
                let directory = node.data_directory.display();
                warn!(%error, %directory, "cannot write the identities of the other nodes; new links to them wait until this works");
                self.failed = true;
            }
            Err(_) => {}
        }
    }

    fn take_part(&mut self, node: &NodeContext) -> Result<(), String> {
        // Only one thread at a time may write the identity, and a node that stops as wiped must not become a member.
        if node.stop.load(Ordering::Relaxed) || node.logs_to_make.load(Ordering::Acquire) > 0 {
            return Ok(());
        }
        let (missing, is_alone) = {
            let board = node.board();
            if board.life().end().is_some() || !board.introductions().is_newcomer() {
                return Ok(());
            }
            (board.introductions().missing(), board.introductions().is_alone())
        };
        if is_alone && self.alone_since.get_or_insert_with(Instant::now).elapsed() < ALONE_PATIENCE {
            return Ok(());
        }
        if missing.is_empty() {
            finish_introduction(&node.data_directory).map_err(|error| error.to_string())?;
            node.board().introductions_mut().take_part();
            info!("enough nodes of this new cluster have met: it starts to serve");
        } else if Instant::now() >= *self.next_line.get_or_insert_with(|| Instant::now() + MISSING_AFTER) {
            warn!(
                ?missing,
                "this node is new and waits until more of the other nodes have met it: start the missing nodes"
            );
            self.next_line = Some(Instant::now() + MISSING_AGAIN);
        }
        Ok(())
    }
}
