//! Fetches the snapshot of one group from one node, on a thread of its own.
//!
//! A node sends one piece of 256 KiB for each request. The thread asks for the next piece at once, so the node does not
//! wait while the backup checks, writes and flushes.
//!
//! Invariants: at most [`PIECES_MAX`] pieces wait, and together all pieces are exactly as long as the first one has
//! announced. Every wait for the node has an end. The thread wakes its starter whenever there is news, and ends at its
//! next step once the [`Fetch`] is dropped.

use std::sync::mpsc::{self, Receiver, SyncSender, TryRecvError};
use std::sync::{Arc, OnceLock, Weak};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ringraft_client::ConnectionError;
use ringraft_client::blocking::ShardConnection;
use ringraft_net::slots;
use ringraft_net::wire::{AdminRefusal, AdminReply, AdminRequest, NodeInfo};
use ringraft_tools::admin;

/// How long a node may answer nothing before another node is tried. A replica that takes a large snapshot replies late,
/// but its node still answers other requests.
const SILENCE: Duration = Duration::from_secs(10);
/// How long to wait for a lagging replica before trying another.
const LAG_TIMEOUT: Duration = Duration::from_secs(3);
/// The pause before a lagging replica is asked again.
const PAUSE: Duration = Duration::from_millis(10);
/// The most pieces that wait to be written: 2 MiB.
pub(super) const PIECES_MAX: usize = 8;

/// The node has no replica of the group. That is normal in a cluster with more nodes than replicas.
#[derive(Debug, thiserror::Error)]
#[error("it has no replica of the group")]
pub(super) struct NoReplica;

/// What to fetch.
pub(super) struct FetchOrder {
    pub(super) node: NodeInfo,
    /// Whether to ask the node for its addresses first.
    pub(super) renews_addresses: bool,
    pub(super) group: u32,
    /// The log entry that the snapshot must cover.
    pub(super) needed: u64,
    /// When to give up waiting for the snapshot.
    pub(super) deadline: Instant,
}

/// A fetch that has been started.
pub(super) struct Fetch {
    snapshot_bytes: Arc<OnceLock<u64>>,
    pieces: Receiver<Vec<u8>>,
    /// Apart from the pieces, so that a failure is known before they are written. `None` once the end has been taken.
    end: Option<Receiver<Result<()>>>,
}

impl Fetch {
    pub(super) fn start(order: FetchOrder) -> Result<Self> {
        let snapshot_bytes = Arc::default();
        let (piece_sender, pieces) = mpsc::sync_channel(PIECES_MAX);
        let (end_sender, end) = mpsc::channel();
        let fetcher = Fetcher {
            order,
            snapshot_bytes: Arc::downgrade(&snapshot_bytes),
            pieces: piece_sender,
            starter: thread::current(),
        };

        // Nobody joins the thread: one that is called off may wait for a silent node, and must not hold up the backup.
        let run = move || {
            _ = end_sender.send(fetcher.run());
            fetcher.starter.unpark();
        };
        thread::Builder::new().name(String::from("backup")).spawn(run).context("cannot start a thread")?;
        Ok(Self { snapshot_bytes, pieces, end: Some(end) })
    }

    /// The length of the snapshot, once its first piece has arrived.
    pub(super) fn snapshot_bytes(&self) -> Option<u64> {
        self.snapshot_bytes.get().copied()
    }

    /// Whether the node may still be at work, as far as [`Self::take_end`] has seen.
    pub(super) fn is_running(&self) -> bool {
        self.end.is_some()
    }

    /// Returns `true` once, when all pieces have arrived, or else the failure. Its text begins with the node's address.
    pub(super) fn take_end(&mut self) -> Result<bool> {
        let outcome = match self.end.as_ref().map(Receiver::try_recv) {
            None | Some(Err(TryRecvError::Empty)) => return Ok(false),
            Some(Err(TryRecvError::Disconnected)) => bail!("the thread that asks the node has ended"),
            Some(Ok(outcome)) => outcome,
        };
        self.end = None;
        outcome.map(|()| true)
    }

    /// The next piece, if it has arrived.
    pub(super) fn take_piece(&mut self) -> Option<Vec<u8>> {
        self.pieces.try_recv().ok()
    }
}

/// The thread's side of a [`Fetch`].
struct Fetcher {
    order: FetchOrder,
    /// Gone once the fetch is called off.
    snapshot_bytes: Weak<OnceLock<u64>>,
    pieces: SyncSender<Vec<u8>>,
    starter: Thread,
}

impl Fetcher {
    fn run(&self) -> Result<()> {
        let FetchOrder { node, renews_addresses, group, .. } = &self.order;
        let renewed = renews_addresses.then(|| admin::own_addresses(node).ok()).flatten();
        let addresses = renewed.as_ref().unwrap_or(&node.addresses);
        let shards = u16::try_from(addresses.len()).context("it names too many shards")?;
        let address = &addresses[usize::from(slots::shard_of_group(*group, shards))];

        let copied = self.await_snapshot(address).and_then(|(connection, index)| self.copy(connection, index));
        copied.with_context(|| address.clone())
    }

    /// Waits until the node has a snapshot that covers the needed entry. Returns the connection and the snapshot's index.
    fn await_snapshot(&self, address: &str) -> Result<(ShardConnection, u64)> {
        let FetchOrder { group, needed, deadline, .. } = self.order;
        let connect = || -> Result<ShardConnection> {
            let (mut connection, _) = admin::connect(address)?;
            connection.set_timeout(SILENCE)?;
            Ok(connection)
        };
        let mut connection = connect()?;
        let begun = Instant::now();

        loop {
            ensure!(self.snapshot_bytes.strong_count() > 0, "called off");
            let answer = match connection.administrate(&AdminRequest::ReadSnapshot { group, index: 0, offset: needed })
            {
                Err(ConnectionError::TimedOut) => {
                    let waited = begun.elapsed().as_secs();
                    ensure!(Instant::now() < deadline, "it has taken no snapshot within {waited} s: read its log");
                    connection = connect()?; // a handshake shows that the node is still alive
                    continue;
                }
                answer => answer?,
            };
            match answer {
                AdminReply::SnapshotTaken { index, .. } => return Ok((connection, index)),
                AdminReply::Refused { code: AdminRefusal::Pending, .. } if begun.elapsed() < LAG_TIMEOUT => {
                    thread::sleep(PAUSE);
                }
                AdminReply::Refused { message, .. } => bail!("{message}"),
                AdminReply::NotLeader { .. } => bail!(NoReplica),
                other => bail!("unexpected reply {other:?}"),
            }
        }
    }

    /// Passes on the pieces of the snapshot at the log index `index`.
    fn copy(&self, mut connection: ShardConnection, index: u64) -> Result<()> {
        let group = self.order.group;
        let mut offset = 0;
        loop {
            // The shard may serve another group by now.
            ensure!(self.snapshot_bytes.strong_count() > 0, "called off");
            let (file_bytes, piece) =
                match connection.administrate(&AdminRequest::ReadSnapshot { group, index, offset })? {
                    AdminReply::SnapshotPiece { file_bytes, bytes } if !bytes.is_empty() => (file_bytes, bytes),
                    AdminReply::Refused { message, .. } => bail!("{message}"),
                    _ => bail!("unexpected reply: expected a piece of the snapshot"),
                };

            // More bytes would overwrite the next group.
            let announced = *self.snapshot_bytes.upgrade().context("called off")?.get_or_init(|| file_bytes);
            offset += piece.len() as u64;
            ensure!(
                file_bytes == announced && offset <= announced,
                "its snapshot is not {announced} bytes long, as it said"
            );

            self.pieces.send(piece).ok().context("called off")?;
            self.starter.unpark();
            if offset == announced {
                return Ok(());
            }
        }
    }
}
