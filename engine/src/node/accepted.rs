//! Connections that others made: what they say first, what is read of them, and how they end.
//!
//! Data path 1/9.
//!
//! ```text
//!   accepted ──> greet, greet, ... ──> received, received, ... ──> left
//!                  │ first frames         │ what came              always, and last
//!                  └ Refused              └ Over
//! ```
//! Invariants: a mismatch is told to the other side with both values and to the operator with where it came from; a node that
//! introduced itself is answered when its instance is durable; who does not take its replies gets no more to do.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use ringraft_access::{AuditEvent, Caller, Refusal, identity};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::MAGIC;
use ringraft_net::handshake::{Acceptor, HandshakeError};
use ringraft_net::redis;
use ringraft_net::tls::{Proven, TokenError};
use ringraft_net::wire::{Introduction, RefusalCode, Refused, Role as Who};
use ringraft_raft::NodeId;
use ringraft_wal::Disk;

use super::guests::{HANDSHAKES_MAX, UnfinishedShare};
use super::parcels::{ClientSender, To};
use super::{HostCommand, Notice, ShardServer, known_otherwise};
use crate::ports::clients::ConnectionId;
use crate::ports::io::Now;
use crate::shard::board::{Board, NodeBoard};

/// Room for one read at least.
pub const READ_BYTES_MIN: usize = 32 << 10;
/// What was answered before a bad frame, or before the client closed, may still go out.
const LAST_REPLIES: Duration = Duration::from_millis(20);
/// So many ticks after its start a node lets clients wait until it knows who may do what.
const USERS_TICKS: u64 = 50;
/// A client that sends at least so often has sent something by the next look.
const OFTEN_US: u64 = 5_000;
/// So many more connections of an address may say what they are: other nodes are not refused because of clients beside them.
const UNGREETED_PER_ADDRESS_MAX: usize = 64;

/// A connection that somebody made.
#[derive(Debug)]
pub struct Guest<L> {
    link: L,
    from: IpAddr,
    /// It comes from this machine.
    is_here: bool,
    role: RemoteRole,
    speaks_redis: bool,
    proof: Proof,
    unfinished: UnfinishedShare,
}

/// Whether whoever is at the other end has shown who it is.
#[derive(Clone, Debug, Default)]
pub enum Proof {
    /// Nobody asks for that.
    #[default]
    NotAsked,
    /// It does not use TLS, and would have to.
    Missing,
    /// It has neither a certificate nor a token that counts.
    Wrong(TokenError),
    /// It has.
    Given(Proven),
}

/// Who is at the other end.
#[derive(Clone, Copy, Debug)]
enum RemoteRole {
    Unknown,
    Peer { node: NodeId, number: u64, reported: bool },
    Client { id: ConnectionId, habit: Habit },
}

impl<L> Guest<L> {
    /// The client at the other end.
    #[must_use]
    pub fn client(&self) -> Option<To> {
        if let RemoteRole::Client { id, .. } = self.role { Some(To::Client(id)) } else { None }
    }

    /// Its first bytes have told whether it shows who it is.
    pub fn prove(&mut self, proof: Proof) {
        self.proof = proof;
    }

    /// What it has shown of who it is.
    #[must_use]
    pub fn proven(&self) -> Option<&Proven> {
        if let Proof::Given(proven) = &self.proof { Some(proven) } else { None }
    }

    /// The names in the certificate that it has shown.
    fn names(&self) -> Arc<[String]> {
        self.proven().map_or_else(Arc::default, |proven| Arc::clone(proven.names()))
    }

    /// How long it stays when nothing more is read of it.
    #[must_use]
    pub fn stays_for(&self) -> Duration {
        if self.client().is_some() { LAST_REPLIES } else { Duration::ZERO }
    }
}

/// What is to be done with a new connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Greeting {
    /// Read more of it, then ask again.
    Read,
    /// Ask again in a moment: what the board has to keep is not durable yet.
    Wait,
    /// Send the answer. What follows on it is for [`ShardServer::received`].
    Stays,
    /// Send the answer and close it.
    Refused,
}

/// What is to be done with a connection of which something was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterReceive {
    /// Read more of it.
    Read,
    /// Leave what comes in its socket until it is among [`ShardServer::clients_to_read`].
    Rest,
    /// Read nothing before some of its replies were sent; then ask again.
    Full,
    /// Close it.
    Over,
}

/// Whether somebody types, or speaks HTTP: a frame begins otherwise.
fn is_text(bytes: &[u8]) -> bool {
    let is_letter = |byte: &u8| byte.is_ascii_graphic() || byte.is_ascii_whitespace();
    bytes.first().is_some_and(|first| is_letter(first) && *first != MAGIC.to_le_bytes()[0])
}

impl<D: Disk, L: Clone> ShardServer<D, L> {
    /// Whether there is a place for another connection; else it waits in the kernel. There are places for clients, other
    /// nodes, and those that have not said yet what they are.
    pub fn has_place(&mut self) -> bool {
        let places = self.shard.topology().nodes().len() + self.shard.clients().connections_max() + HANDSHAKES_MAX;
        self.guests.places.taken() < places
    }

    /// Somebody at `from` made a connection to the address `to` of this machine.
    pub fn accepted(&mut self, link: L, from: IpAddr, to: IpAddr) -> Guest<L> {
        let from = from.to_canonical();
        self.guests.places.take(from);
        Guest {
            link,
            from,
            is_here: to.to_canonical() == from,
            role: RemoteRole::Unknown,
            speaks_redis: false,
            proof: Proof::NotAsked,
            unfinished: UnfinishedShare::default(),
        }
    }

    /// How long a connection has to wait before its TLS handshake begins; `None`: it is to be closed. Machines of the cluster do
    /// not wait.
    pub fn handshake_pause(&mut self, guest: &Guest<L>, now_us: u64) -> Option<Duration> {
        if self.is_of_cluster(guest) { Some(Duration::ZERO) } else { self.guests.turns.take(guest.from, now_us) }
    }

    /// Looks at the first frames of a connection, and before any came; writes the answer.
    pub fn greet(
        &mut self,
        guest: &mut Guest<L>,
        received: &mut ReceiveBuffer,
        board: &mut impl Board,
        now_us: u64,
        answer: &mut Vec<u8>,
    ) -> Greeting {
        answer.clear();
        guest.speaks_redis = redis::begins(received.filled());
        if let Some((code, message)) = self.refusal_of_anybody(guest) {
            return self.refuse(guest, code, message, answer);
        }
        if guest.speaks_redis {
            return self.greet_client(guest, answer);
        }
        if is_text(received.filled()) {
            guest.speaks_redis = true; // whoever it is can read the answer
            let message =
                "this port takes the protocols of ringraft and of Redis, which sends commands as arrays of strings";
            return self.refuse(guest, RefusalCode::NotHello, String::from(message), answer);
        }
        let identity = board.with(|board| self.identity(board));
        let acceptor = Acceptor::new(&identity).proven(guest.proven());
        let seen = acceptor.receive(received.filled(), || self.shard.client_topology(), answer);
        let accepted = match seen {
            Ok(None) => return Greeting::Read,
            Ok(Some(accepted)) => accepted,
            Err(error) => {
                if let HandshakeError::WantsOther { .. } = &error {
                    board.with(known_otherwise);
                }
                self.tell_refused(guest.from, error.to_string());
                return Greeting::Refused;
            }
        };
        let node = accepted.hello.node;
        if accepted.introduction.is_some_and(|said| !board.with(|board| may_answer(board, node, said))) {
            answer.clear();
            return Greeting::Wait;
        }
        if accepted.hello.role == Who::Client {
            let greeting = self.greet_client(guest, answer);
            if greeting != Greeting::Stays {
                return greeting;
            }
        } else {
            self.open_link(guest, NodeId(accepted.hello.node), now_us);
        }
        received.consume(accepted.consumed);
        Greeting::Stays
    }

    /// Lets a client in, or says why not.
    fn greet_client(&mut self, guest: &mut Guest<L>, answer: &mut Vec<u8>) -> Greeting {
        let opened = match self.refusal_of_client(guest) {
            Some(message) => Err((RefusalCode::TooManyConnections, message)),
            None => self.admit(guest.names()),
        };
        match opened {
            Ok(id) => {
                self.open_client(guest, id);
                Greeting::Stays
            }
            Err((RefusalCode::Stopping, _)) if self.shard.ticks() <= USERS_TICKS => {
                answer.clear();
                Greeting::Wait
            }
            Err((code, message)) => self.refuse(guest, code, message, answer),
        }
    }

    fn refuse(&mut self, guest: &Guest<L>, code: RefusalCode, message: String, answer: &mut Vec<u8>) -> Greeting {
        answer.clear();
        if guest.speaks_redis {
            let first_word = match (&guest.proof, code) {
                (Proof::Wrong(TokenError::Malformed | TokenError::Ended), _) => "WRONGPASS",
                (_, RefusalCode::Credentials) => "NOAUTH",
                _ => "ERR",
            };
            redis::reply::error(answer, &format!("{first_word} {message}"));
        } else {
            Refused { code, message: message.clone() }.append_frame(answer);
        }
        if code == RefusalCode::Credentials && self.guests.refused.has_room() {
            let user = identity(&Caller::nobody(), &guest.names());
            let (action, refused) = (String::from("connect"), Some(message.clone()));
            self.tell(Notice::Audited(AuditEvent { from: Some(guest.from), user, action, refused, more: 0 }));
        }
        self.tell_refused(guest.from, message);
        Greeting::Refused
    }

    /// Why a connection may not even say what it wants.
    fn refusal_of_anybody(&self, guest: &Guest<L>) -> Option<(RefusalCode, String)> {
        if self.is_stopping() {
            return Some((RefusalCode::Stopping, String::from("this node is stopping")));
        }
        if let Proof::Missing = guest.proof {
            let message =
                "this node takes TLS connections only: give a client --credentials, a node the setting tls = prefer";
            return Some((RefusalCode::Protocol, String::from(message)));
        }
        if let Proof::Wrong(error) = &guest.proof {
            return Some((RefusalCode::Credentials, error.to_string()));
        }
        let max = self.local.connections_per_address_max;
        let are_many = self.guests.places.of(guest.from) > max + UNGREETED_PER_ADDRESS_MAX;
        (are_many && !self.is_of_cluster(guest)).then(|| (RefusalCode::TooManyConnections, too_many_of_address(max)))
    }

    /// Why a client may not come in. Machines of the cluster have no bound of their own: gateways ask shards from there.
    fn refusal_of_client(&mut self, guest: &Guest<L>) -> Option<String> {
        let (is_of_cluster, max) = (self.is_of_cluster(guest), self.local.connections_per_address_max);
        if !is_of_cluster && self.guests.places.of(guest.from) > max {
            return Some(too_many_of_address(max));
        }
        (!self.shard.clients().has_room(is_of_cluster)).then(too_many_clients)
    }

    /// Whether a connection comes from this machine, or from that of a node which this one dials.
    fn is_of_cluster(&self, guest: &Guest<L>) -> bool {
        guest.is_here || self.senders.iter().any(|sender| sender.is_at(guest.from))
    }

    /// A place for a client that may do something.
    fn admit(&mut self, names: Arc<[String]>) -> Result<ConnectionId, (RefusalCode, String)> {
        // What the shard goes by: when that changes, it looks up all that were let in by it.
        let caller = self.shard.access().caller(&names).map_err(|refusal| {
            let is_known = !matches!(refusal, Refusal::NotKnown(_));
            let code = if is_known { RefusalCode::Credentials } else { RefusalCode::Stopping };
            (code, refusal.to_string())
        })?;
        if let Some(count) = self.shard.clients().too_many_of(&caller) {
            let user = caller.name().unwrap_or_default();
            let message =
                format!("user {user} has {count} connections to this shard, and more are not allowed: close some");
            return Err((RefusalCode::TooManyConnections, message));
        }
        let opened = self.shard.clients().open_for(names, caller);
        opened.ok_or_else(|| (RefusalCode::TooManyConnections, too_many_clients()))
    }

    fn open_client(&mut self, guest: &mut Guest<L>, id: ConnectionId) {
        let place = id.slot as usize;
        if self.clients.len() <= place {
            self.clients.resize_with(place + 1, || None);
        }
        self.clients[place] = Some(ClientSender::new(id, guest.link.clone(), guest.from));
        if guest.speaks_redis {
            self.shard.clients().speak_redis(id);
        }
        self.shard.clients().came_from(id, guest.from);
        guest.role = RemoteRole::Client { id, habit: Habit::default() };
    }

    fn open_link(&mut self, guest: &mut Guest<L>, node: NodeId, now_us: u64) {
        let (number, silent) = self.guests.links.accept(node.0, guest.link.clone(), guest.from, now_us);
        guest.role = RemoteRole::Peer { node, number, reported: false };
        if let Some((link, from)) = silent {
            self.tell_refused(from, String::from("the node that it speaks as has two newer links"));
            self.command(HostCommand::Close(link));
        }
    }

    /// Takes what came on a connection, of which the last read brought `count` bytes.
    #[inline]
    pub fn received(
        &mut self,
        guest: &mut Guest<L>,
        received: &mut ReceiveBuffer,
        count: usize,
        now: Now,
    ) -> AfterReceive {
        self.shard.observe_time(now);
        let taken = match guest.role {
            RemoteRole::Unknown => return AfterReceive::Over,
            RemoteRole::Peer { .. } => self.received_of_peer(guest, received, now.clock_us),
            RemoteRole::Client { id, .. } => self.shard.client_bytes(id, received),
        };
        if let Err(reason) = taken {
            match guest.role {
                RemoteRole::Peer { node, .. } => self.tell_refused(guest.from, format!("as node {node}: {reason}")),
                _ => self.tell_closed(guest.from, reason),
            }
            return AfterReceive::Over;
        }
        let waiting = received.filled().len();
        let longest = self.guests.unfinished.note(&mut guest.unfinished, waiting, &guest.link, guest.from);
        if let Some((link, from)) = longest {
            let reason = "too many bytes wait for the ends of their frames, and its frame was the longest";
            self.tell_refused(from, String::from(reason));
            self.command(HostCommand::Close(link));
        }
        let RemoteRole::Client { id, habit } = &mut guest.role else { return AfterReceive::Read };
        if self.shard.clients().is_full(*id) {
            return AfterReceive::Full;
        }
        let may_rest = habit.came(count, READ_BYTES_MIN, waiting, now.clock_us);
        if may_rest && self.shard.next_look_us().is_some() {
            self.resting.push(guest.link.clone());
            return AfterReceive::Rest;
        }
        AfterReceive::Read
    }

    fn received_of_peer(
        &mut self,
        guest: &mut Guest<L>,
        received: &mut ReceiveBuffer,
        now_us: u64,
    ) -> Result<(), String> {
        let RemoteRole::Peer { node, number, reported } = &mut guest.role else { return Ok(()) };
        if received.filled().is_empty() {
            return Ok(());
        }
        if self.guests.links.note_activity(node.0, *number, now_us) {
            self.shard.peers().note_double(*node, now_us);
            if !std::mem::replace(reported, true) {
                self.command(HostCommand::Tell(Notice::Double { node: *node }));
            }
        }
        let taken = self.shard.peer_bytes(*node, received.filled())?;
        received.consume(taken);
        Ok(())
    }

    /// Somebody did not get so far as to say anything: the operator hears why.
    pub fn refused(&mut self, guest: &Guest<L>, reason: String) {
        self.tell_refused(guest.from, reason);
    }

    /// A connection is over, whatever became of it.
    pub fn left(&mut self, mut guest: Guest<L>) {
        self.guests.unfinished.note(&mut guest.unfinished, 0, &guest.link, guest.from);
        match guest.role {
            RemoteRole::Unknown => {}
            RemoteRole::Peer { node, number, .. } => self.guests.links.end(node.0, number),
            RemoteRole::Client { id, .. } => {
                self.shard.clients().close(id);
                self.clients[id.slot as usize] = None;
            }
        }
        self.guests.places.leave(guest.from);
    }

    fn tell_refused(&mut self, from: IpAddr, reason: String) {
        if self.guests.refused.takes() {
            self.tell(Notice::Refused { from, reason });
        }
    }

    pub(super) fn tell_closed(&mut self, from: IpAddr, reason: String) {
        if self.guests.closed.takes() {
            self.tell(Notice::Closed { from, reason });
        }
    }
}

/// Whether a node that introduced itself may be answered: the instance of a new founder is made durable first.
fn may_answer(board: &mut NodeBoard, node: u64, said: Introduction) -> bool {
    if board.topology().node(NodeId(node)).is_none() {
        return true; // it may be a member that this node does not know yet
    }
    board.introductions_mut().meet(node, said)
}

fn too_many_clients() -> String {
    String::from("this shard has as many clients as connections_max allows: close some, or raise it")
}

fn too_many_of_address(max: usize) -> String {
    format!(
        "this address (with IPv6: its /64 network) has {max} connections to this shard, and more are not allowed: close some, or raise \
         connections_per_address_max"
    )
}

/// How a client sends: which may be left alone until the next look at them (`Shard::next_look_us`). None is in the middle of a
/// frame, nor while more than one read takes is there, so that a large request costs no commit round for each of its parts; nor if
/// it sends seldom, since looking for nothing costs more than being woken up.
#[derive(Clone, Copy, Debug, Default)]
struct Habit {
    /// When something came last.
    came_us: u64,
}

impl Habit {
    /// Whether it may be left alone now that `count` bytes of at most `count_max` were read, and `rest` of them are no whole
    /// frame yet.
    fn came(&mut self, count: usize, count_max: usize, rest: usize, now_us: u64) -> bool {
        let is_often = now_us < std::mem::replace(&mut self.came_us, now_us) + OFTEN_US;
        is_often && count < count_max && rest == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_sends_often_and_whole_frames_may_rest() {
        let mut habit = Habit::default();
        assert!(!habit.came(100, 1_000, 0, 1_000_000), "nothing is known of it");
        assert!(habit.came(100, 1_000, 0, 1_000_000 + OFTEN_US - 1));
        assert!(!habit.came(100, 1_000, 7, 1_000_000 + OFTEN_US), "the rest of a frame is on its way");
        assert!(!habit.came(1_000, 1_000, 0, 1_000_000 + OFTEN_US), "there may be more");
        assert!(habit.came(999, 1_000, 0, 1_000_000 + OFTEN_US));
        assert!(!habit.came(100, 1_000, 0, 1_000_000 + 2 * OFTEN_US), "it sends seldom");
    }
}
