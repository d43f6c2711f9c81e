//! What a node does with connections, disk and time beside its shards, without any I/O of its own.
//!
//! ```text
//!                 ── bytes, the ends of disk operations, the time ──>
//!   host: sockets                                                      ShardServer ──> Shard
//!     disk, clock <── bytes to send, commands: close, link, tell ─────
//! ```
//! Two hosts drive it: glommio in production, and the simulator.
//! Invariants: it looks at no clock and draws no randomness but that of its seeded pauses; nothing of a connection reaches the
//! shard before its first frames were understood; what the disk finished reaches it at the start of a turn; what a host is to
//! do comes out in the order in which it is to be done, and a host decides nothing but when.
//! Accepted connections are in `accepted.rs`, links to peers in `dialed.rs`, what goes out in `parcels.rs`.

mod accepted;
mod dialed;
mod guests;
mod parcels;

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use ringraft_access::AuditEvent;
use ringraft_net::handshake::Identity;
use ringraft_net::wire::Introduction;
use ringraft_raft::NodeId;
use ringraft_wal::{Disk, DiskCompletion};

use self::dialed::Sender;
use self::guests::Guests;
use self::parcels::ClientSender;
use crate::ports::fatal::Fatal;
use crate::ports::io::Now;
use crate::shard::Shard;
use crate::shard::board::NodeBoard;
use crate::shard::changes::GroupChange;
use crate::shard::control::Contact;
use crate::shard::life::End;

pub use self::accepted::{AfterReceive, Greeting, Guest, Proof, READ_BYTES_MIN};
pub use self::dialed::{AfterGreeting, NotLinked, SenderStep};
pub use self::guests::HANDSHAKES_MAX;
pub use self::parcels::{Parcel, To};

/// Names what keeps the link to a peer up, for as long as the peer is to be reached at the same address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SenderId {
    /// The peer.
    pub node: NodeId,
    number: u64,
}

/// What a host is to do; `L` is what it knows a connection by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostCommand<L> {
    /// Close this connection: whoever reads it finds its end.
    Close(L),
    /// Process the input of this connection again, although nothing was sent on it ([`AfterReceive::Full`]).
    LookAgain(L),
    /// There is a peer to link to: take the steps of this sender until they end ([`ShardServer::next_step`]).
    Link(SenderId),
    /// Tell the operator.
    Tell(Notice),
}

/// What an operator may want to know of connections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// The link to a peer stands.
    Linked {
        /// The peer.
        node: NodeId,
        /// Where it was reached.
        address: String,
    },
    /// A peer cannot be linked to for another reason than before.
    NotLinked {
        /// The peer.
        node: NodeId,
        /// Why.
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
    /// A connection was refused, or closed for what came on it.
    Refused {
        /// Where it came from.
        from: IpAddr,
        /// Why.
        reason: String,
    },
    /// So many more were refused.
    MoreRefused(u32),
    /// A client's connection was closed.
    Closed {
        /// Where it came from.
        from: IpAddr,
        /// Why.
        reason: String,
    },
    /// So many more were closed.
    MoreClosed(u32),
    /// A group changed.
    Changed(GroupChange),
    /// For the audit log.
    Audited(AuditEvent),
}

/// A graceful stop waits so many ticks for the marks at the end of an idle log; an idle log is marked in fewer.
const MARK_TICKS: u32 = 10;

/// What a shard says of itself in every handshake besides what it knows of the cluster, and its bounds.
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
    /// Tells its data directory from any other.
    pub instance: u64,
    /// Connections of clients at one address.
    pub connections_per_address_max: usize,
    /// A graceful stop takes so many ticks at most.
    pub stop_ticks_max: u32,
}

/// One shard of a node with its connections; `L` is what the host knows a connection by.
pub struct ShardServer<D: Disk, L> {
    shard: Shard<D>,
    local: Local,
    guests: Guests<L>,
    /// By their places in the shard.
    clients: Vec<Option<ClientSender<L>>>,
    /// Clients that are not read before the next look at them.
    resting: Vec<L>,
    senders: Vec<Sender<L>>,
    senders_made: u64,
    /// Whom the senders link to.
    followed: Arc<Vec<Contact>>,
    commands: VecDeque<HostCommand<L>>,
    /// Ticks since it began to stop.
    stopping: Option<u32>,
}

impl<D: Disk, L: Clone> ShardServer<D, L> {
    /// A shard without any connection.
    #[must_use]
    pub fn new(shard: Shard<D>, local: Local) -> Self {
        Self {
            shard,
            local,
            guests: Guests::default(),
            clients: Vec::new(),
            resting: Vec::new(),
            senders: Vec::new(),
            senders_made: 0,
            followed: Arc::default(),
            commands: VecDeque::new(),
            stopping: None,
        }
    }

    /// The shard, to look at.
    #[must_use]
    pub fn shard(&self) -> &Shard<D> {
        &self.shard
    }

    /// The shard, for what concerns no connection.
    pub fn shard_mut(&mut self) -> &mut Shard<D> {
        &mut self.shard
    }

    /// What is to be done next. To be asked after everything else that a host calls, at the latest when it has sent what a
    /// turn brought.
    pub fn next_command(&mut self) -> Option<HostCommand<L>> {
        self.commands.pop_front()
    }

    fn command(&mut self, command: HostCommand<L>) {
        self.commands.push_back(command);
    }

    fn tell(&mut self, notice: Notice) {
        self.command(HostCommand::Tell(notice));
    }

    /// One tick, however late it is: see [`Shard::tick`]. [`ShardServer::exchange`] follows.
    pub fn tick(&mut self, now: Now) {
        self.shard.observe_time(now);
        self.shard.tick();
        for change in self.shard.changes() {
            self.tell(Notice::Changed(change));
        }
        for id in self.shard.clients().waiting_for_tick() {
            if let Some(link) = self.client(id).map(|client| client.link.clone()) {
                self.command(HostCommand::LookAgain(link));
            }
        }
        self.stopping = self.stopping.map(|ticks| ticks + 1);
        if let Some(count) = self.guests.refused.end_round(now.clock_us) {
            self.tell(Notice::MoreRefused(count));
        }
        if let Some(count) = self.guests.closed.end_round(now.clock_us) {
            self.tell(Notice::MoreClosed(count));
        }
    }

    /// Meets the other shards of the node. Then the links follow what is known of the cluster, and when the node is to end
    /// this shard begins to.
    pub fn exchange(&mut self, board: &mut NodeBoard) {
        self.shard.exchange(board);
        if self.shard.is_removed() {
            board.life_mut().end_as(End::Removed);
        }
        for event in self.shard.clients().take_audited() {
            self.tell(Notice::Audited(event));
        }
        for (id, reason) in self.shard.take_dismissed() {
            if let Some(client) = self.client(id) {
                let (link, from) = (client.link.clone(), client.from);
                self.tell_closed(from, reason);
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

    /// Whether it refuses new connections and requests, since its node is going to end.
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.stopping.is_some()
    }

    /// Whether it is stopping and may end now: nobody waits for an answer and nothing is lost, or it took too long. The marks
    /// at the end of an idle log are waited for only as long as an idle log takes.
    #[must_use]
    pub fn may_end(&self) -> bool {
        self.stopping.is_some_and(|ticks| {
            let is_done = self.shard.is_drained() && (self.shard.is_marked() || ticks > MARK_TICKS);
            is_done || ticks > self.local.stop_ticks_max
        })
    }

    /// Everything that came is there, `done` is what the disk finished. When the next turn is due although nothing comes, by
    /// the host's clock; `None`: never.
    ///
    /// # Errors
    /// Going on would be wrong: nothing more may be sent, and the node must end.
    pub fn turn(
        &mut self,
        now: Now,
        done: impl Iterator<Item = DiskCompletion<D::Buffer>>,
    ) -> Result<Option<u64>, Fatal> {
        self.shard.observe_time(now);
        done.for_each(|completion| self.shard.disk_done(completion));
        self.shard.turn();
        match self.shard.fatal() {
            Some(fatal) => Err(fatal.clone()),
            None => Ok(self.shard.alarm_us(!self.resting.is_empty())),
        }
    }

    /// Whether another turn should follow soon although nothing comes. To be asked when what a turn brought was sent.
    #[must_use]
    pub fn wants_turn(&self) -> bool {
        self.shard.wants_turn()
    }

    /// Clients that rested and are to be read now, before the turn of this time.
    pub fn clients_to_read(&mut self, now_us: u64) -> Vec<L> {
        let is_due = self.shard.next_look_us().is_none_or(|look_us| look_us <= now_us);
        if is_due { std::mem::take(&mut self.resting) } else { Vec::new() }
    }

    /// Who it says it is, with the members as it knows them now.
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

/// Another node knows this one with another data directory. One that has data goes on with those who know it; one that is new
/// must not, nor one without other members: it was wiped and founded a cluster alone.
fn known_otherwise(board: &mut NodeBoard) {
    if board.introductions().is_newcomer() || board.topology().nodes().len() == 1 {
        board.life_mut().end_as(End::Wiped);
    }
}
