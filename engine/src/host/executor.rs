//! The executor of one shard: tasks that move bytes between sockets, the disk and the [`ShardServer`], and decide nothing.
//!
//! Data path 1/9 and 9/9 (sockets), 6a/9 (disk completions).
//! Tasks: one for each connection and each link to a peer, one for each of the two sets of client sockets, the acceptor, the
//! ticker, and the one that runs the turns.
//! Invariant: the server is borrowed for one call at a time, never across an await.
//!
//! A client is *deferred* while its requests are left in its socket until the shard's next *poll* of its clients.

mod accept;
mod handshake;
mod peer;

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_lite::future::or;
use ringraft_net::internal::Connection;
use ringraft_wal::glommio::{DiskCompletions, GlommioDisk};
use tracing::{error, info, warn};

pub(super) use self::accept::accept_forever;
use super::machine::clock::{now, now_us};
use super::machine::resources::ResidentMemory;
use super::machine::sharing::give_way;
use super::maintenance::repair::HostRepair;
use super::waiting::{Signal, SocketSet, sleep, spawn, take_retry};
use super::{HostError, NodeContext};
use crate::ports::io::Now;
use crate::ports::warnings::WarningLine;
use crate::server::{HostCommand, Notice, OutgoingBuffer, ShardServer, SocketProbe, To};
use crate::shard::lifecycle::shutdown::End;
use crate::shard::observe::changes::GroupChange;

/// One connection and the signals between its reader and its writer.
#[derive(Clone)]
pub(super) struct ConnectionHandle(Rc<ConnectionEnds>);

struct ConnectionEnds {
    stream: Connection,
    /// Raised when the writer has bytes to send.
    writable: Signal,
    /// Raised when queued output was sent, so that requests held by back-pressure may proceed.
    relieved: Signal,
    /// Raised when a client has sent something that may be read now.
    readable: Signal,
    ended: Cell<bool>,
}

impl ConnectionHandle {
    pub(super) fn new(stream: Connection) -> Self {
        let (writable, relieved, readable) = (Signal::default(), Signal::default(), Signal::default());
        Self(Rc::new(ConnectionEnds { stream, writable, relieved, readable, ended: Cell::new(false) }))
    }

    pub(super) fn stream(&self) -> &Connection {
        &self.0.stream
    }

    /// Closes the connection and wakes its reader and its writer so that they end.
    pub(super) fn hang_up(&self) {
        self.0.ended.set(true);
        self.0.stream.close();
        for signal in [&self.0.writable, &self.0.relieved, &self.0.readable] {
            signal.raise();
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.0.ended.get()
    }

    /// Waits until some queued output was sent or the connection is closed.
    pub(super) async fn relieved(&self) {
        self.0.relieved.wait().await;
    }
}

/// State shared by the tasks of one executor.
pub(super) struct ShardHost {
    pub(super) server: RefCell<ShardServer<GlommioDisk, ConnectionHandle>>,
    pub(super) work: Signal,
    completions: DiskCompletions,
    /// The sockets of the clients that are read as soon as they send.
    prompt: SocketSet,
    /// The sockets of the clients that were [deferred](crate::server::AfterReceive::Rest) after their last read.
    deferred: SocketSet,
    /// Whether the server has deferred a client since the last poll. If so, no socket in `deferred` is read.
    is_deferring: Cell<bool>,
    /// Raised when a poll has cleared `is_deferring`.
    has_polled: Signal,
    repair: HostRepair,
    pub(super) failed: RefCell<Option<HostError>>,
    pub(super) finished: Signal,
    counter: Arc<AtomicU64>,
    /// Whether the disk was full, and whether it was stalled, at the last tick.
    disk: Cell<(bool, bool)>,
    /// Reads the resident memory of the process. Only the first shard does that.
    resident: Option<ResidentMemory>,
    pub(super) node: Arc<NodeContext>,
}

impl ShardHost {
    pub(super) fn new(
        mut server: ShardServer<GlommioDisk, ConnectionHandle>,
        repair: HostRepair,
        work: Signal,
        completions: DiskCompletions,
        counter: Arc<AtomicU64>,
        node: Arc<NodeContext>,
    ) -> io::Result<Rc<Self>> {
        let resident = (repair.shard == 0).then(ResidentMemory::open).flatten();
        server.probe_sockets(SocketProbe {
            queued_bytes: |link| link.stream().queued_bytes(),
            discard: |link| link.stream().discard_at_close(),
        });
        Ok(Rc::new(Self {
            server: RefCell::new(server),
            work,
            completions,
            prompt: SocketSet::new()?,
            deferred: SocketSet::new()?,
            is_deferring: Cell::new(false),
            has_polled: Signal::default(),
            repair,
            failed: RefCell::new(None),
            finished: Signal::default(),
            counter,
            disk: Cell::default(),
            resident,
            node,
        }))
    }

    /// Exchanges state with the node's other shards through the board.
    pub(super) fn exchange(self: &Rc<Self>) {
        let resident_bytes = self.resident.as_ref().and_then(ResidentMemory::bytes);
        let is_ending = {
            let mut board = self.node.board();
            if let Some(bytes) = resident_bytes {
                board.resources_mut().resident_bytes = bytes;
            }
            board.is_stopping = self.node.stopping.load(Ordering::Relaxed);
            if self.node.stop.load(Ordering::Relaxed) {
                board.life_mut().end_as(End::Asked);
            }
            self.server.borrow_mut().exchange(&mut board);
            self.node.follow_access(board.access());
            board.life().end().is_some()
        };
        if resident_bytes.is_some() {
            ringraft_heap::purge_at_once(self.server.borrow().shard().is_short_of_memory());
        }
        if is_ending {
            self.node.stop.store(true, Ordering::Relaxed); // for shards that are still starting
        }
        self.obey();
    }

    /// Executes the server's pending commands.
    fn obey(self: &Rc<Self>) {
        loop {
            let next = self.server.borrow_mut().next_command();
            match next {
                Some(HostCommand::Close(link)) => link.hang_up(),
                Some(HostCommand::LookAgain(link)) => link.0.relieved.raise(),
                Some(HostCommand::Link(sender)) => {
                    spawn(peer::link_forever(Rc::clone(self), sender));
                }
                Some(HostCommand::Tell(Notice::Audited(event))) => self.node.audit.note(&event),
                Some(HostCommand::Tell(notice)) => log_notice(notice),
                None => return,
            }
        }
    }

    /// Runs turns for as long as the node lives: completions in, one turn, bytes out.
    pub(super) async fn turn_forever(self: Rc<Self>) {
        let mut due_us: Option<u64> = None;
        loop {
            match due_us {
                Some(due_us) => {
                    or(self.work.wait(), sleep(Duration::from_micros(due_us.saturating_sub(now_us())))).await;
                }
                None => self.work.wait().await,
            }
            self.counter.fetch_add(1, Ordering::Relaxed);
            let now = self.poll_clients().await;
            let done = std::iter::from_fn(|| self.completions.pop());
            let turned = self.server.borrow_mut().turn(now, done);
            match turned {
                Ok(until_us) => due_us = until_us,
                Err(fatal) => return self.fail(HostError::Fatal { shard: self.repair.shard, fatal }),
            }
            self.wake_deferred(now.clock_us);
            self.send_all();
            self.obey();
            if self.server.borrow().shard().replays_in_background() {
                give_way();
            }
            if self.server.borrow().wants_turn() {
                sleep(Duration::ZERO).await; // sockets and the disk come before the next slice of long work
                self.work.raise();
            }
        }
    }

    fn fail(&self, error: HostError) {
        self.failed.borrow_mut().get_or_insert(error);
        self.finished.raise();
    }

    /// If a poll of the clients is due, runs their deferred reads before the turn. Returns the time for that turn.
    async fn poll_clients(&self) -> Now {
        let before = now();
        if !self.wake_deferred(before.clock_us) {
            return before;
        }
        futures_lite::future::yield_now().await; // the readers have their turn first
        self.work.lower();
        now()
    }

    /// Wakes the deferred readers if a poll is due. Returns whether it woke any.
    fn wake_deferred(&self, now_us: u64) -> bool {
        if self.server.borrow_mut().clients_to_read(now_us).is_empty() {
            return false;
        }
        self.is_deferring.set(false);
        let has_woken = self.deferred.wake_readers();
        self.has_polled.raise();
        has_woken
    }

    /// Wakes the readers of the clients that are read at once, for as long as the node lives.
    pub(super) async fn watch_prompt_forever(self: Rc<Self>) {
        loop {
            self.prompt.readable().await;
            self.prompt.wake_readers();
        }
    }

    /// Wakes the readers of the clients that can be deferred, whenever the server is not deferring them.
    pub(super) async fn watch_deferred_forever(self: Rc<Self>) {
        loop {
            self.deferred.readable().await;
            if !self.is_deferring.get() && self.deferred.wake_readers() {
                futures_lite::future::yield_now().await; // let the readers run: the server may defer them again
            }
            while self.is_deferring.get() {
                self.has_polled.wait().await;
            }
        }
    }

    /// Starts the sends of this turn: one write for each connection.
    fn send_all(&self) {
        loop {
            let next = self.server.borrow_mut().next_outgoing();
            let Some(buffer) = next else { return };
            let link = buffer.link.clone();
            match link.stream().try_write(buffer.unsent()) {
                Ok(count) => {
                    if !self.server.borrow_mut().sent(buffer, count) {
                        link.0.writable.raise();
                    }
                }
                Err(_) => self.not_sent(buffer),
            }
            link.0.relieved.raise();
        }
    }

    fn not_sent(&self, buffer: OutgoingBuffer<ConnectionHandle>) {
        buffer.link.hang_up();
        self.server.borrow_mut().not_sent(buffer);
    }

    /// Writes the bytes that the socket did not accept immediately. Runs until the connection is closed.
    pub(super) async fn write_forever(&self, link: &ConnectionHandle, to: To) {
        loop {
            link.0.writable.wait().await;
            if link.has_ended() {
                return;
            }
            loop {
                let next = self.server.borrow_mut().next_unsent(to);
                let Some(buffer) = next else { break };
                let count = buffer.unsent().len();
                match link.stream().write_all(buffer.unsent()).await {
                    Ok(()) => _ = self.server.borrow_mut().sent(buffer, count),
                    Err(_) => self.not_sent(buffer),
                }
                link.0.relieved.raise();
                self.work.raise(); // send waiting replies, and notify the cores of dropped messages
            }
        }
    }

    /// Ticks until the node may end.
    pub(super) async fn tick_forever(self: Rc<Self>, tick: Duration) {
        loop {
            sleep(tick).await;
            self.counter.fetch_add(1, Ordering::Relaxed);
            {
                let mut server = self.server.borrow_mut();
                server.tick(now());
                let shard = server.shard_mut();
                take_retry().inspect(|cause| shard.on_disk_retry(cause));
                shard.take_losses().for_each(|loss| error!("{loss}"));
                for WarningLine { topic, text } in shard.take_warnings() {
                    text.map_or_else(|| info!(topic, "the warning has ended"), |text| warn!(topic, "{text}"));
                }
                self.log_disk_changes(shard.is_disk_full(), shard.is_disk_stalled());
                if let Err(error) = self.repair.follow(shard) {
                    return self.fail(error);
                }
            }
            self.exchange();
            self.work.raise();
            if self.server.borrow().may_end() {
                return self.finished.raise();
            }
        }
    }

    fn log_disk_changes(&self, is_full: bool, is_stalled: bool) {
        let (was_full, was_stalled) = self.disk.replace((is_full, is_stalled));
        match (was_stalled, is_stalled) {
            (false, true) => {
                warn!("the disk does not finish what the log needs: this node leads no group until it does");
            }
            (true, false) => info!("the disk works again"),
            _ => {}
        }
        match (was_full, is_full) {
            (false, true) => warn!(
                "the disk, or the quota, has no space for the log: free some space. Until then this node takes no new writes \
                 when the files it has are full, and cannot become a leader"
            ),
            (true, false) => info!("the disk has space for the log again"),
            _ => {}
        }
    }
}

/// Logs a notice of the server.
fn log_notice(notice: Notice) {
    match notice {
        Notice::Linked { node, address } => info!(peer = node.0, address, "connected to a peer"),
        Notice::NotLinked { node, reason } => {
            warn!(peer = node.0, reason, "cannot connect to a peer yet; trying again");
        }
        Notice::LinkBroke { node } => info!(peer = node.0, "the connection to a peer broke"),
        Notice::Double { node } => error!(
            peer = node.0,
            "two processes run as this node: one of them uses a copy of its data directory; stop that one at once"
        ),
        Notice::Refused { from, reason } => warn!(%from, reason, "a connection was refused"),
        Notice::MoreRefused(count) => warn!(count, "more connections were refused"),
        Notice::Closed { from, reason } => info!(%from, reason, "a client connection was closed"),
        Notice::MoreClosed(count) => info!(count, "more client connections were closed"),
        Notice::Changed(change) => log_group_change(change),
        Notice::Audited(_) => {} // the audit log has it
    }
}

fn log_group_change(change: GroupChange) {
    match change {
        GroupChange::Led { group, term, leader } => info!(group, term, leader, "the group has a leader"),
        GroupChange::Leaderless { group, term } => info!(group, term, "the group has no leader that this node hears"),
        GroupChange::Members { group, voters, learners } => {
            info!(group, ?voters, ?learners, "the group has other members");
        }
        GroupChange::Lags { group, node } => info!(group, member = node, "a member does not answer, or lags behind"),
        GroupChange::CaughtUp { group, node } => info!(group, member = node, "a member has caught up"),
        GroupChange::Snapshot { group, index } => info!(group, index, "the group has a new snapshot here"),
        GroupChange::More(count) => info!(count, "more groups have changed"),
    }
}
