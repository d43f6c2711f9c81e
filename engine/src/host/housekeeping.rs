//! The housekeeping thread does a node's blocking file work. It persists the newest topology, the introductions of other
//! nodes and their oldest protocol, this node's own admission and drain, the access permissions and the audit log. It also reloads the configuration on request
//! and warns before the certificate expires.
//!
//! It communicates through the board and never wakes an executor, so it may wait for a slow disk.
//! Invariant: losing the newest topology file is harmless, because group 0 stores the topology. A failed write is
//! retried.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use ringraft_net::tls::{GRACE, Mode};
use tracing::{error, info, warn};

use super::NodeContext;
use super::reload::{Reloader, renewal};
use crate::data_dir::disk;
use crate::identity::{finish_introduction, instances, protocol};
use crate::shard::board::Protection;
use crate::shard::board::saving::Save;

/// The longest pause between two rounds of the thread.
const ROUND: Duration = Duration::from_millis(200);

/// A node that stops waits this long for the last round of the thread, because a disk may hang.
const LAST_ROUND_TIMEOUT: Duration = Duration::from_secs(5);

/// The running thread.
pub(super) struct Housekeeping {
    /// Nothing is sent. The thread drops the sender when it ends.
    ended: mpsc::Receiver<()>,
}

impl Housekeeping {
    /// Waits for the last round, once `done` is set. The next start would otherwise go by older files, for example by the
    /// users from before the last change.
    pub(super) fn finish(self, node: &NodeContext) {
        node.wake_housekeeping();
        if self.ended.recv_timeout(LAST_ROUND_TIMEOUT) == Err(mpsc::RecvTimeoutError::Timeout) {
            warn!("the disk has not taken the last changes of the files in the data directory");
        }
    }
}

/// Starts the housekeeping thread.
///
/// # Errors
/// The thread could not be started.
pub(super) fn start(node: Arc<NodeContext>, done: Arc<AtomicBool>, mut reloader: Reloader) -> io::Result<Housekeeping> {
    let (running, ended) = mpsc::channel();
    std::thread::Builder::new().name(String::from("housekeeping")).spawn(move || {
        let _ = node.housekeeping.set(std::thread::current());
        let mut files = FileWriter::default();
        let mut certificate = CertificateWriter::default();
        while !done.load(Ordering::Relaxed) {
            std::thread::park_timeout(ROUND);
            files.round(&node);
            reloader.round(&node);
            reloader.follow_budget(&node);
            certificate.round(&node, reloader.node_id());
            node.board().set_protection(protection(&node));
            node.audit.write();
        }

        files.round(&node);
        node.audit.end();
        drop(running);
    })?;
    Ok(Housekeeping { ended })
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
                remedy, "the certificate of this node has expired; others accept it for {grace_days} days only"
            );
        } else if now + ENDS_SOON > Duration::from_secs(keys.chain_expires()) {
            warn!(days, remedy, "the certificate of this node expires soon");
        } else if now + ENDS_SOON > Duration::from_secs(keys.expires()) {
            warn!(
                days = days_to(keys.expires()),
                remedy, "the certificate authority of this node expires soon, or has expired"
            );
        }
    }
}

/// After this time, a new founder logs which founders have not admitted it.
const MISSING_AFTER: Duration = Duration::from_secs(3);
/// The interval at which that line is repeated.
const MISSING_AGAIN: Duration = Duration::from_secs(30);

/// How long a sole founder waits for nodes that know it, counted from the creation of its logs. Longer than the longest
/// reconnect pause (`PAUSE_MAX` in `server/dialed.rs`).
const ALONE_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Writes the state that the board lists as unsaved to the files of the data directory.
#[derive(Default)]
struct FileWriter {
    /// The files whose last write has failed.
    failed: BTreeSet<&'static str>,
    /// When to log the missing founders next.
    next_line: Option<Instant>,
    /// When a sole founder began to wait for nodes that know it.
    alone_since: Option<Instant>,
}

impl FileWriter {
    fn round(&mut self, node: &NodeContext) {
        let mut tried = BTreeSet::new();
        loop {
            let unsaved = node.board().unsaved(node.tls.mode() != Mode::Off);
            let Some(save) = unsaved.into_iter().find(|save| tried.insert(save.file())) else { break };
            if matches!(save, Save::Admission) && !self.may_take_part(node) {
                continue;
            }
            let (file, directory) = (save.file(), node.data_directory.display());
            match write(&save, node) {
                Ok(()) => {
                    self.failed.remove(file);
                    node.board().on_saved(save);
                }
                Err(error) if self.failed.insert(file) => {
                    warn!(%error, %directory, "cannot write {file}; trying again");
                }
                Err(_) => {}
            }
        }
        self.name_missing_founders(node);
    }

    /// Whether this node's admission to the cluster may be saved now. Its creation must be finished, because only one
    /// thread at a time may write the identity file. A sole founder also waits for `ALONE_TIMEOUT` first.
    fn may_take_part(&mut self, node: &NodeContext) -> bool {
        let is_alone = node.board().introductions().is_alone();
        is_made(node) && (!is_alone || self.alone_since.get_or_insert_with(Instant::now).elapsed() >= ALONE_TIMEOUT)
    }

    fn name_missing_founders(&mut self, node: &NodeContext) {
        let missing = node.board().introductions().missing();
        let waits = !missing.is_empty() && is_made(node) && node.board().introductions().is_newcomer();
        if waits && Instant::now() >= *self.next_line.get_or_insert_with(|| Instant::now() + MISSING_AFTER) {
            warn!(
                ?missing,
                "this node is new and waits until more of the other nodes have met it: start the missing nodes"
            );
            self.next_line = Some(Instant::now() + MISSING_AGAIN);
        }
    }
}

/// Whether the node has all its logs, and is not stopping.
fn is_made(node: &NodeContext) -> bool {
    !node.stop.load(Ordering::Relaxed) && node.logs_to_make.load(Ordering::Acquire) == 0
}

fn write(save: &Save, node: &NodeContext) -> io::Result<()> {
    let (directory, path) = (&node.data_directory, node.data_directory.join(save.file()));
    match save {
        Save::Instances(kept) => instances::write(directory, kept)?,
        Save::Protocol(oldest) => protocol::write(directory, *oldest)?,
        Save::Promises(record) => crate::identity::promises::write(directory, record)?,
        Save::Admission => {
            finish_introduction(directory).map_err(io::Error::other)?;
            info!("enough nodes of this new cluster have met: it starts to serve");
        }
        Save::Drain(true) => {
            disk::write(&path, &[]).map(|()| info!("the node is drained: it hands its groups over"))?;
        }
        Save::Drain(false) => disk::remove(&path).map(|()| info!("the node may lead again"))?,
        Save::Budget(bytes) => disk::write(&path, bytes.to_string().as_bytes())?,
        Save::Users(access) => {
            access.text().map_or(Ok(()), |text| disk::write(&path, text))?;
            if access.epoch() > 0 {
                info!(epoch = access.epoch(), enforced = access.is_enforced(), "the users of the cluster are saved");
            }
        }
        Save::Topology(topology) => {
            topology.write_file(directory)?;
            info!(epoch = topology.epoch(), nodes = topology.nodes().len(), "the topology is saved");
        }
    }
    Ok(())
}
