//! The executor of one shard: tasks that move bytes between sockets, the disk and the [`ShardServer`].
//!
//! Steps 1, 6a and 9 of a write: receiving, the completions of the group commit, and the reply.
//!
//! # The problem
//!
//! The server decides everything, but does no I/O and reads no clock. Tasks on one thread do that for it. They bring it
//! input and raise the signal `work`. One *turn* of the shard then handles all input that has come, and its output goes
//! to the sockets.
//!
//! | task | how many | waits for |
//! |---|---|---|
//! | [`ShardHost::turn_forever`] | one | `work`, or the time that the last turn has named |
//! | [`ShardHost::tick_forever`] | one | the next tick |
//! | [`accept_forever`] | one | a new connection |
//! | a reader (`accept.rs`), and for a client a writer | one for each connection | its socket or its signals |
//! | a link (`peer.rs`), with a writer | one for each peer | its socket or its signals |
//! | a watcher | one for each of the two sets of client sockets | input on any socket of its set |
//!
//! Under a steady stream of writes, waking up for each request is wasted, because the request waits for the next commit
//! round anyway. So the server may *defer* a client that has just written: its requests stay in its socket until the
//! shard *polls* its clients, when the round is due. All other clients are *prompt*, and are read as soon as they send.
//!
//! # One deferred read
//!
//! A round begins every 900 us.
//!
//! ```text
//!     0 us  reader     passes a put to the server, which defers the client; its socket joins the deferred set
//!           turn task  runs a turn, which begins a round and names 900 us as the time of the next poll
//!   300 us  client     sends another put
//!           watcher    wakes, sees that clients are deferred, and waits for the poll; further puts wake nobody
//!   900 us  turn task  polls: wakes the readers of the deferred sockets that have input, and yields to them
//!           reader     passes the put to the server, which defers the client again
//!           turn task  runs a turn, whose round includes the put
//! ```
//!
//! # Invariants
//!
//! - The tasks decide when things happen, and end what has failed. The server decides all that concerns the data.
//! - The server is never borrowed across an await, because the other tasks borrow it too.

mod accept;
mod handshake;
mod peer;

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_lite::future::{or, yield_now};
use ringraft_net::connection::Connection;
use ringraft_wal::glommio::DiskCompletions;
use tracing::{error, info, warn};

pub(super) use self::accept::accept_forever;
use super::machine::clock::{core_times, now, now_us, thread_cpu_us};
use super::machine::resources::ResidentMemory;
use super::machine::sharing::give_way;
use super::maintenance::repair::HostRepair;
use super::sockets::{ListedConnection, ShardSockets};
use super::waiting::{Signal, SocketSet, ThisThread, sleep, spawn, take_retry};
use super::{HostError, NodeContext};
use crate::ports::io::Now;
use crate::ports::warnings::WarningLine;
use crate::server::{HostCommand, Notice, OutgoingBuffer, ShardServer, SocketProbe, To};
use crate::shard::lifecycle::shutdown::End;
use crate::shard::observe::changes::GroupChange;

/// One connection, and the signals that wake its reader and its writer.
#[derive(Clone)]
pub(super) struct ConnectionHandle(Rc<ConnectionEnds>);

struct ConnectionEnds {
    socket: ListedConnection,
    /// Raised when the writer has bytes to send.
    writable: Signal,
    /// Raised when a reader whose requests the server did not take should offer them again.
    resumed: Signal,
    /// Raised when a client has sent something that may be read now.
    readable: Signal,
    ended: Cell<bool>,
}

impl ConnectionHandle {
    pub(super) fn new(socket: ListedConnection) -> Self {
        Self(Rc::new(ConnectionEnds {
            socket,
            writable: Signal::default(),
            resumed: Signal::default(),
            readable: Signal::default(),
            ended: Cell::new(false),
        }))
    }

    pub(super) fn stream(&self) -> &Connection {
        self.0.socket.stream()
    }

    /// Closes the connection and wakes its reader and its writer so that they end.
    pub(super) fn hang_up(&self) {
        self.0.ended.set(true);
        self.stream().close();
        for signal in [&self.0.writable, &self.0.resumed, &self.0.readable] {
            signal.raise();
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        self.0.ended.get()
    }

    /// Wakes the reader if back-pressure or a waiting Redis command has stopped it. The reader asks the server again,
    /// so a needless call does no harm.
    fn resume_reading(&self) {
        self.0.resumed.raise();
    }

    /// Waits until some output was sent, the server asks for the input again, or the connection is closed.
    async fn wait_until_resumed(&self) {
        self.0.resumed.wait().await;
    }
}

/// The clients that the server has [deferred](crate::server::AfterReceive::Rest) after their last read.
///
/// They are held back all together, or not at all. A client that had sent nothing at a poll stays in the set. It is
/// then read as soon as it sends, unless the server has deferred any client since that poll.
struct DeferredClients {
    sockets: SocketSet,
    /// Whether the server has deferred a client since the last poll. If so, none of the sockets is read.
    is_deferring: Cell<bool>,
    /// Raised when a poll has cleared `is_deferring`.
    has_polled: Signal,
}

impl DeferredClients {
    fn new() -> io::Result<Self> {
        Ok(Self { sockets: SocketSet::new()?, is_deferring: Cell::new(false), has_polled: Signal::default() })
    }

    /// Leaves the input of all sockets of the set unread until the next poll.
    fn defer(&self) {
        self.is_deferring.set(true);
    }

    /// Ends the deferring, and wakes the readers whose sockets have input. Returns whether there are any.
    fn poll(&self) -> bool {
        self.is_deferring.set(false);
        let has_woken = self.sockets.wake_readers();
        self.has_polled.raise();
        has_woken
    }

    /// Wakes the readers whose sockets get input while the server is not deferring.
    async fn watch_forever(&self) {
        loop {
            self.sockets.readable().await;

            if !self.is_deferring.get() {
                let has_woken = self.sockets.wake_readers();
                if has_woken {
                    yield_now().await; // let the readers run: the server may defer them again
                }
            }

            // The set stays readable while input lies in it, so watching it before the poll would be a busy loop.
            while self.is_deferring.get() {
                self.has_polled.wait().await;
            }
        }
    }
}

/// How the disk asks for a turn. The disk is opened before the [`ShardHost`] exists, so this is made first.
pub(super) struct DiskSignals {
    work: Signal,
    /// Each operation that ends raises `work`.
    pub(super) completions: DiskCompletions,
}

impl DiskSignals {
    pub(super) fn new() -> Self {
        let work = Signal::default();
        let work_of_disk = work.clone();
        Self { work, completions: DiskCompletions::of_host(move || work_of_disk.raise(), &ThisThread) }
    }
}

/// State shared by the tasks of one executor.
pub(super) struct ShardHost {
    pub(super) server: RefCell<ShardServer<ConnectionHandle>>,

    // The input of a turn.
    /// Raised when a turn is needed. However often that happens before the turn, there is only one.
    pub(super) work: Signal,
    /// The disk operations that have ended since the last turn. Each raises `work`.
    completions: DiskCompletions,
    /// The sockets of the clients that are read as soon as they send.
    prompt: SocketSet,
    deferred: DeferredClients,

    // What a tick looks after.
    repair: HostRepair,
    /// The state of the disk at the last tick.
    is_disk_full: Cell<bool>,
    /// Reads the resident memory of the process. Only the first shard does that.
    resident: Option<ResidentMemory>,

    // The end of the shard.
    /// Counts turns and ticks. The watchdog ends the process if this stands still.
    counter: Arc<AtomicU64>,
    /// The first error that has stopped the shard.
    pub(super) failed: RefCell<Option<HostError>>,
    /// Raised when the shard has stopped, with or without an error.
    pub(super) finished: Signal,
    /// The listener and all connections, which are closed first when the shard or the process ends.
    pub(super) sockets: ShardSockets,

    /// What all shards of the node share.
    pub(super) node: Arc<NodeContext>,
}

impl ShardHost {
    /// Makes the state. The caller starts the tasks.
    ///
    /// # Errors
    /// An epoll set cannot be created.
    pub(super) fn new(
        mut server: ShardServer<ConnectionHandle>,
        repair: HostRepair,
        disk: DiskSignals,
        sockets: ShardSockets,
        counter: Arc<AtomicU64>,
        node: Arc<NodeContext>,
    ) -> io::Result<Rc<Self>> {
        let resident = if repair.shard == 0 { ResidentMemory::open() } else { None };
        server.probe_sockets(SocketProbe {
            queued_bytes: |link| link.stream().queued_bytes(),
            discard: |link| link.stream().discard_at_close(),
        });

        Ok(Rc::new(Self {
            server: RefCell::new(server),
            work: disk.work,
            completions: disk.completions,
            prompt: SocketSet::new()?,
            deferred: DeferredClients::new()?,
            repair,
            is_disk_full: Cell::default(),
            resident,
            counter,
            failed: RefCell::new(None),
            finished: Signal::default(),
            sockets,
            node,
        }))
    }

    // Turns

    /// Runs turns for as long as the node lives: completions in, one turn, bytes out.
    pub(super) async fn turn_forever(self: Rc<Self>) {
        // When the next turn is due even without input, for example to begin a round or to poll the clients.
        let mut alarm_us: Option<u64> = None;
        loop {
            if let Some(alarm_us) = alarm_us {
                let time_left = Duration::from_micros(alarm_us.saturating_sub(now_us()));
                or(self.work.wait(), sleep(time_left)).await;
            } else {
                self.work.wait().await;
            }
            self.counter.fetch_add(1, Ordering::Relaxed);

            let now = self.poll_clients().await;
            let done = std::iter::from_fn(|| self.completions.pop());
            let turned = self.server.borrow_mut().turn(now, done);
            match turned {
                Ok(next_us) => alarm_us = next_us,
                Err(fatal) => {
                    // The shard cannot continue safely, so nothing of this turn may be sent.
                    self.fail(HostError::Fatal { shard: self.repair.shard, fatal });
                    return;
                }
            }

            // The turn may have ended the deferring, for example because the stream of writes is over. No alarm is set
            // for a poll then, so the deferred clients must be woken here.
            self.poll_if_due(now.clock_us);

            // Commands come last, because sending can add some, such as closing a client that reads no replies.
            self.send_all();
            self.run_commands();

            // The other nodes can serve without this shard, so its replay may leave the core to other processes.
            if self.server.borrow().shard().replays_in_background() {
                give_way();
            }

            // Even the shortest sleep lets sockets and the disk come before the next slice of long work. A mere yield
            // would not, because it lets only those tasks run that are awake already.
            if self.server.borrow().wants_turn() {
                sleep(Duration::ZERO).await;
                self.work.raise();
            }
        }
    }

    /// Stops the shard with an error.
    fn fail(&self, error: HostError) {
        self.failed.borrow_mut().get_or_insert(error);
        self.finished.raise();
    }

    /// Executes the server's pending commands.
    fn run_commands(self: &Rc<Self>) {
        loop {
            // In a `while let`, the server would stay borrowed throughout the body.
            let next = self.server.borrow_mut().next_command();
            let Some(command) = next else { return };

            match command {
                HostCommand::Close(link) => link.hang_up(),
                HostCommand::LookAgain(link) => link.resume_reading(),
                HostCommand::Link(sender) => spawn(peer::link_forever(Rc::clone(self), sender)),
                HostCommand::Tell(Notice::Audited(event)) => self.node.audit.note(&event),
                HostCommand::Tell(notice) => log_notice(notice),
            }
        }
    }

    // Waking the readers of clients

    /// If a poll of the clients is due, runs their deferred reads before the turn. Returns the time for that turn.
    async fn poll_clients(&self) -> Now {
        let before = now();
        let has_woken = self.poll_if_due(before.clock_us);
        if !has_woken {
            return before;
        }

        // Tasks run in the order in which they were woken. So the readers run before this task goes on, and their
        // requests join the round that the turn begins.
        yield_now().await;

        // Each reader has asked for a turn. The one that follows serves them all, so a second would find nothing.
        self.work.lower();

        // The readers have told the server later times than `before`.
        now()
    }

    /// Polls the deferred clients if the server says that it is time. Returns whether that has woken a reader.
    fn poll_if_due(&self, now_us: u64) -> bool {
        // Which clients the server names does not matter, because one system call finds all that have input.
        let is_due = !self.server.borrow_mut().clients_to_read(now_us).is_empty();
        if !is_due {
            return false;
        }
        self.deferred.poll()
    }

    /// Wakes the readers of the prompt clients, for as long as the node lives.
    pub(super) async fn watch_prompt_forever(self: Rc<Self>) {
        loop {
            self.prompt.readable().await;
            self.prompt.wake_readers();
        }
    }

    /// Wakes the readers of the deferred set whenever the server is not deferring, for as long as the node lives.
    pub(super) async fn watch_deferred_forever(self: Rc<Self>) {
        self.deferred.watch_forever().await;
    }

    // Sending

    /// Starts the sends of this turn: one write for each connection. It never waits for a socket, so that a slow
    /// connection holds up no other.
    fn send_all(&self) {
        loop {
            // This borrow must end before the body borrows the server again.
            let next = self.server.borrow_mut().next_outgoing();
            let Some(buffer) = next else { return };
            let link = buffer.link.clone();

            match link.stream().try_write(buffer.unsent()) {
                Ok(count) => {
                    let is_all_sent = self.server.borrow_mut().sent(buffer, count);
                    if !is_all_sent {
                        link.0.writable.raise(); // the connection's writer sends the rest
                    }
                }
                Err(_) => self.not_sent(buffer),
            }

            // Fewer replies wait in the shard, so the server may take more requests.
            link.resume_reading();
        }
    }

    /// The *writer* of a connection: sends the bytes that the socket did not accept in a turn, and waits for the socket
    /// as long as that takes. Runs until the connection is closed.
    pub(super) async fn write_forever(&self, link: &ConnectionHandle, to: To) {
        loop {
            link.0.writable.wait().await;
            if link.has_ended() {
                return;
            }

            // Until this loop has found nothing more, the server gives the output of later turns to it, and not to
            // `send_all`. So the bytes of a connection stay in order.
            loop {
                let next = self.server.borrow_mut().next_unsent(to);
                let Some(buffer) = next else { break };

                let count = buffer.unsent().len();
                match link.stream().write_all(buffer.unsent()).await {
                    Ok(()) => _ = self.server.borrow_mut().sent(buffer, count),
                    Err(_) => self.not_sent(buffer),
                }
                link.resume_reading();

                // A turn sends the replies that waited for space, and notifies the Raft cores of dropped messages.
                self.work.raise();
            }
        }
    }

    /// Closes a connection on which a write has failed, and gives the buffer back to the server.
    fn not_sent(&self, buffer: OutgoingBuffer<ConnectionHandle>) {
        buffer.link.hang_up();
        self.server.borrow_mut().not_sent(buffer);
    }

    // Ticks

    /// Ticks until the node may end. A tick that comes late is not made up for.
    pub(super) async fn tick_forever(self: Rc<Self>, interval: Duration) {
        loop {
            sleep(interval).await;
            self.counter.fetch_add(1, Ordering::Relaxed);

            if let Err(error) = self.tick() {
                self.fail(error);
                return;
            }
            self.exchange();

            // The next turn sends what the tick has caused, such as heartbeats.
            self.work.raise();

            if self.server.borrow().may_end() {
                self.finished.raise();
                return;
            }
        }
    }

    /// Runs one tick of the server, logs what the shard has to report, and does the file work that a repair asks for.
    ///
    /// # Errors
    /// The repair has failed, and the node must stop.
    fn tick(&self) -> Result<(), HostError> {
        let mut server = self.server.borrow_mut();
        server.tick(now());

        // The disk repeats some reads and writes by itself, so the shard learns of that only here.
        let shard = server.shard_mut();
        if let Some(cause) = take_retry() {
            shard.on_disk_retry(&cause);
        }

        // Measuring is a system call, so it is done only for the sample of each second.
        if shard.is_sample_due() {
            shard.observe_cpu_time(thread_cpu_us());
        }
        shard.observe_core(core_times);

        for loss in shard.take_losses() {
            error!("{loss}");
        }
        for WarningLine { topic, text } in shard.take_warnings() {
            match text {
                Some(text) => warn!(topic, "{text}"),
                None => info!(topic, "the warning has ended"),
            }
        }
        let is_full = shard.is_disk_full();
        log_disk_change(self.is_disk_full.replace(is_full), is_full);

        self.repair.follow(shard)
    }

    /// Exchanges state with the node's other shards through the *board*, which they share under a lock. This is also
    /// how the shard learns that the node stops.
    pub(super) fn exchange(self: &Rc<Self>) {
        // Measuring is a system call, so it comes before the lock, for which the other shards may wait.
        let resident_bytes = self.resident.as_ref().and_then(ResidentMemory::bytes);

        let is_ending = {
            let mut board = self.node.board();
            if let Some(bytes) = resident_bytes {
                board.resources_mut().resident_bytes = bytes;
            }

            // A signal sets `stopping` at once, and `stop` after `stop_delay_ms`. Both go onto the board before the
            // server reads it, so that a graceful stop begins in this very exchange.
            board.is_stopping = self.node.stopping.load(Ordering::Relaxed);
            if self.node.stop.load(Ordering::Relaxed) {
                board.life_mut().end_as(End::Asked);
            }

            self.server.borrow_mut().exchange(&mut board);
            self.node.follow_access(board.access());
            board.life().end().is_some()
        };

        // The allocator serves the whole process, so only the shard that measures tells it to return free pages.
        if resident_bytes.is_some() {
            ringraft_heap::purge_at_once(self.server.borrow().shard().is_short_of_memory());
        }

        // Shards that are still starting do not exchange yet. They watch only this flag.
        if is_ending {
            self.node.stop.store(true, Ordering::Relaxed);
        }

        self.run_commands();
    }
}

/// Logs that the disk has become full, or has space again.
fn log_disk_change(was_full: bool, is_full: bool) {
    match (was_full, is_full) {
        (false, true) => warn!(
            "the disk, or the quota, has no space for the log: free some space. Until then this node takes no new \
             writes when the files it has are full, and cannot become a leader"
        ),
        (true, false) => info!("the disk has space for the log again"),
        _ => {}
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
        GroupChange::Moved { group, from, why } => info!(group, from, why, "the leader has moved"),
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
