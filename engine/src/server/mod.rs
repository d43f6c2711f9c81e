//! The logic that connects a shard to sockets, disk and clock. It does no I/O itself.
//!
//! ```text
//!                 ── bytes, disk completions, the time ─────────────>
//!   host: sockets                                                      ShardServer ──> Shard
//!     disk, clock <── bytes to send, commands: close, link, log ──────
//! ```
//! Two hosts drive it: glommio in production, and the simulator.
//!
//! Invariants:
//! - It reads no clock. Its only randomness is the seeded jitter of its reconnect pauses.
//! - No data from a connection reaches the shard before the handshake has succeeded.
//! - Disk completions reach the shard at the start of a turn.
//! - Commands come out in the order in which they must be executed. The host decides only the timing.
//!
//! Incoming connections are in `accepted.rs`, links to peers in `dialed.rs`, and sending in `send_buffers.rs`.

mod accepted;
mod connection_limits;
mod dialed;
mod memory;
mod refusal;
mod send_buffers;

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use ringraft_access::AuditEvent;
use ringraft_net::handshake::Identity;
use ringraft_net::wire::Introduction;
use ringraft_raft::NodeId;
use ringraft_wal::DiskCompletion;

use self::connection_limits::ConnectionLimits;
use self::dialed::Sender;
use self::memory::ConnectionMemory;
pub(crate) use self::memory::SocketProbe;
use self::send_buffers::ClientSender;
use crate::ports::fatal::Fatal;
use crate::ports::io::Now;
use crate::shard::Shard;
use crate::shard::board::NodeBoard;
use crate::shard::control::Contact;
use crate::shard::lifecycle::shutdown::End;
use crate::shard::observe::changes::GroupChange;

pub use self::accepted::{AcceptedConnection, AfterReceive, Greeting, Proof, READ_BYTES_MIN};
pub use self::connection_limits::HANDSHAKES_MAX;
pub use self::dialed::{AfterGreeting, NotLinked, SenderStep};
pub use self::send_buffers::{OutgoingBuffer, To};

/// Identifies the sender that maintains the link to a peer. It is valid while the peer's address stays the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SenderId {
    /// The peer.
    pub node: NodeId,
    number: u64,
}

/// An action for the host. `L` is the host's handle of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostCommand<L> {
    /// Close this connection. Its reader then sees the end of the stream.
    Close(L),
    /// Process the input of this connection again, although nothing was sent on it ([`AfterReceive::Full`]).
    LookAgain(L),
    /// Link to a peer: execute this sender's steps until they end ([`ShardServer::next_step`]).
    Link(SenderId),
    /// Log an event for the operator.
    Tell(Notice),
}

/// An event to log for the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// The link to a peer is up.
    Linked {
        /// The peer.
        node: NodeId,
        /// Where it was reached.
        address: String,
    },
    /// Linking to a peer failed, for a different reason than last time.
    NotLinked {
        /// The peer.
        node: NodeId,
        /// The cause.
        reason: String,
    },
    /// The link to a peer broke.
    LinkBroke {
        /// The peer.
        node: NodeId,
    },
    /// Two processes run as this node.
    Double {
        /// The node.
        node: NodeId,
    },
    /// A connection was refused, or closed because of its input.
    Refused {
        /// Where it came from.
        from: IpAddr,
        /// The cause.
        reason: String,
    },
    /// The number of further refusals that were not logged individually.
    MoreRefused(u32),
    /// A client's connection was closed.
    Closed {
        /// Where it came from.
        from: IpAddr,
        /// The cause.
        reason: String,
    },
    /// The number of further closed connections that were not logged individually.
    MoreClosed(u32),
    /// A group changed.
    Changed(GroupChange),
    /// For the audit log.
    Audited(AuditEvent),
}

/// Ticks that a graceful stop waits for the *marks* at the end of an idle log: empty WAL batches which confirm that the
/// earlier batches were flushed. Writing them normally takes fewer ticks.
const MARK_TICKS: u32 = 10;

/// The fixed values that a shard sends in every handshake, and its bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Local {
    /// The cluster.
    pub cluster: [u8; 16],
    /// The node.
    pub node: u64,
    /// The shard.
    pub shard: u16,
    /// Digest of the settings that nodes share.
    pub config_digest: u64,
    /// Distinguishes the node's data directory from any other.
    pub instance: u64,
    /// Limit on client connections from one address.
    pub connections_per_address_max: usize,
    /// Time limit for a graceful stop, in ticks.
    pub stop_ticks_max: u32,
}

/// One shard of a node with its connections. `L` is the host's handle of a connection.
pub struct ShardServer<L> {
    shard: Shard,
    local: Local,
    limits: ConnectionLimits<L>,
    /// Indexed by connection slot.
    clients: Vec<Option<ClientSender<L>>>,
    memory: ConnectionMemory,
    /// Clients whose reads are deferred until the next poll.
    deferred: Vec<L>,
    senders: Vec<Sender<L>>,
    senders_made: u64,
    /// The contacts that the senders link to.
    followed: Arc<Vec<Contact>>,
    commands: VecDeque<HostCommand<L>>,
    probe: SocketProbe<L>,
    /// Ticks since the shard began to stop; `None` if it is not stopping.
    stopping: Option<u32>,
}

impl<L: Clone> ShardServer<L> {
    /// A shard without any connection.
    #[must_use]
    pub fn new(shard: Shard, local: Local) -> Self {
        Self {
            shard,
            local,
            limits: ConnectionLimits::default(),
            clients: Vec::new(),
            memory: ConnectionMemory::default(),
            deferred: Vec::new(),
            senders: Vec::new(),
            senders_made: 0,
            followed: Arc::default(),
            commands: VecDeque::new(),
            probe: SocketProbe::default(),
            stopping: None,
        }
    }

    /// Read access to the shard.
    #[must_use]
    pub fn shard(&self) -> &Shard {
        &self.shard
    }

    /// Mutable access to the shard, for work that involves no connection.
    pub fn shard_mut(&mut self) -> &mut Shard {
        &mut self.shard
    }

    /// The next command. The host must drain these after its other calls, at the latest when it has sent a turn's
    /// output.
    pub fn next_command(&mut self) -> Option<HostCommand<L>> {
        self.commands.pop_front()
    }

    fn command(&mut self, command: HostCommand<L>) {
        self.commands.push_back(command);
    }

    fn notify(&mut self, notice: Notice) {
        self.command(HostCommand::Tell(notice));
    }

    /// One tick, however late it is: see [`Shard::tick`]. [`ShardServer::exchange`] follows.
    pub fn tick(&mut self, now: Now) {
        self.shard.observe_time(now);
        self.shard.tick();
        self.measure_connections();
        for change in self.shard.changes() {
            self.notify(Notice::Changed(change));
        }
        for id in self.shard.clients().waiting_for_tick() {
            if let Some(link) = self.client(id).map(|client| client.link.clone()) {
                self.command(HostCommand::LookAgain(link));
            }
        }
        self.stopping = self.stopping.map(|ticks| ticks + 1);
        if self.stopping > Some(MARK_TICKS) && self.shard.is_drained() {
            self.shard.close_log();
        }
        if let Some(count) = self.limits.refused.end_round(now.clock_us) {
            self.notify(Notice::MoreRefused(count));
        }
        if let Some(count) = self.limits.closed.end_round(now.clock_us) {
            self.notify(Notice::MoreClosed(count));
        }
    }

    /// Exchanges state with the node's other shards. Then updates the links to match the known contacts, and begins a
    /// graceful stop if the node is shutting down.
    pub fn exchange(&mut self, board: &mut NodeBoard) {
        self.shard.exchange(board);
        if self.shard.is_removed() && !self.shard.is_needed_by_backup() {
            board.life_mut().end_as(End::Removed);
        }
        for event in self.shard.clients().take_audited() {
            self.notify(Notice::Audited(event));
        }
        for (id, reason) in self.shard.take_dismissed() {
            if let Some(client) = self.client(id) {
                let (link, from) = (client.link.clone(), client.from);
                self.notify_closed(from, reason);
                self.command(HostCommand::Close(link));
            }
        }
        let contacts = Arc::clone(self.shard.contacts());
        if !Arc::ptr_eq(&self.followed, &contacts) {
            self.follow(&contacts);
            self.followed = contacts;
        }
        if board.life().end().is_some() && !self.is_stopping() {
            self.stopping = Some(0);
            self.shard.begin_stop();
        }
    }

    /// Whether the shard refuses new connections and requests because the node is shutting down.
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.stopping.is_some()
    }

    /// Whether a stopping shard may end now: it is drained, or the time limit has passed. It waits only briefly for
    /// the marks at the end of its log, and after `MARK_TICKS` takes no more entries so that they can be written.
    #[must_use]
    pub fn may_end(&self) -> bool {
        self.stopping.is_some_and(|ticks| {
            let is_done = self.shard.is_drained() && (self.shard.is_marked() || ticks > 3 * MARK_TICKS);
            is_done || ticks > self.local.stop_ticks_max
        })
    }

    /// Runs one turn, after all input was delivered. `done` yields the disk's completions. Returns the time on the
    /// host's clock when the next turn is due even without input, if any.
    ///
    /// # Errors
    /// The shard cannot continue safely: nothing more may be sent, and the node must exit.
    pub fn turn(&mut self, now: Now, done: impl Iterator<Item = DiskCompletion>) -> Result<Option<u64>, Fatal> {
        self.shard.observe_time(now);
        done.for_each(|completion| self.shard.disk_done(completion));
        self.shard.turn();
        self.watch_connections();
        match self.shard.fatal() {
            Some(fatal) => Err(fatal.clone()),
            None => Ok(self.shard.alarm_us(!self.deferred.is_empty())),
        }
    }

    /// Whether another turn should follow soon even without input. Call it after sending a turn's output.
    #[must_use]
    pub fn wants_turn(&self) -> bool {
        self.shard.wants_turn()
    }

    /// The deferred clients that must be read before the turn at `now_us`.
    pub fn clients_to_read(&mut self, now_us: u64) -> Vec<L> {
        let is_due = self.shard.next_poll_us().is_none_or(|poll_us| poll_us <= now_us);
        if is_due { std::mem::take(&mut self.deferred) } else { Vec::new() }
    }

    /// This shard's identity for handshakes, with the members that it knows now.
    fn identity(&self, board: &NodeBoard) -> Identity {
        let (topology, introductions) = (self.shard.topology(), board.introductions());
        let Local { cluster, node, shard, config_digest, instance, .. } = self.local;
        Identity {
            cluster,
            node,
            shard,
            config_digest,
            members: self.shard.admitted(),
            removed: topology.removed().to_vec(),
            introduction: Introduction { instance, newcomer: introductions.is_newcomer(), expects: 0 },
            instances: introductions.instances(topology),
            founds_alone: introductions.is_alone(),
            knows_all: introductions.knows_all(),
        }
    }
}

/// Handles a peer that knows this node with a different data directory. A node with data continues with the peers that
/// accept it. A newcomer must stop. So must a node without other members: it was wiped and then founded a cluster
/// alone.
fn on_known_otherwise(board: &mut NodeBoard) {
    if board.introductions().is_newcomer() || board.topology().nodes().len() == 1 {
        board.life_mut().end_as(End::Wiped);
    }
}
