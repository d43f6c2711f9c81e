//! Incoming connections: handshake, reading and closing.
//!
//! Data path 1/9.
//!
//! ```text
//!   accepted ──> greet, greet, ... ──> received, received, ... ──> left
//!                  │ first frames         │ later bytes            always, and last
//!                  └ Refused              └ Over
//! ```
//! Invariants: a mismatch is reported to the other side with both values, and to the operator with the source address.
//! A node that introduces itself is answered only when its instance is durable. A client that does not read its replies
//! gets no more requests processed.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use ringraft_access::{AuditEvent, Caller, Refusal, identity};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::handshake::{Acceptor, HandshakeError};
use ringraft_net::internal::{BULLETIN_SINCE, FOLLOWS_SHARDS, INLINE_BYTES_MAX, Opening};
use ringraft_net::redis;
use ringraft_net::tls::{Proven, TokenError};
use ringraft_net::wire::{Introduction, RefusalCode, Role as Who};
use ringraft_raft::NodeId;
use ringraft_wal::Disk;

use super::connection_limits::{HANDSHAKES_MAX, PartialFrameId};
use super::refusal::ConnectionRefusal;
use super::send_buffers::{ClientSender, To};
use super::{HostCommand, Notice, ShardServer, known_otherwise};
use crate::ports::clients::{ConnectionId, Resume};
use crate::ports::io::Now;
use crate::shard::board::{Board, NodeBoard};

/// Minimum free buffer space for one read.
pub const READ_BYTES_MIN: usize = 32 << 10;
/// Time for sending the remaining replies after a bad frame, or after the client has closed its side.
const LAST_REPLIES: Duration = Duration::from_millis(20);
/// For this many ticks after the start, clients wait instead of being refused while the access permissions are unknown.
const USERS_TICKS: u64 = 50;
/// Extra connections per address that may handshake, so that peers are not refused because of clients on their machine.
const HANDSHAKES_PER_ADDRESS_MAX: usize = 64;

/// Limit on the unfinished handshakes that one call of `make_room` closes.
const DISPLACED_MAX: usize = HANDSHAKES_MAX / 2;

/// An incoming connection.
#[derive(Debug)]
pub struct AcceptedConnection<L> {
    link: L,
    from: IpAddr,
    /// The connection comes from this machine.
    is_here: bool,
    role: RemoteRole,
    opening: Opening,
    /// The client's address had too many connections. This one stays refused while the host waits for its first bytes.
    is_surplus: bool,
    /// The client speaks HTTP, and the gateway that shares this port takes no more connections.
    pub(crate) finds_gateway_full: bool,
    /// Commands wait behind a blocking command. The host must pass the buffer in again, even if no more bytes arrive.
    pub(crate) has_deferred: bool,
    proof: Proof,
    partial_frame: PartialFrameId,
    /// The connection's number among the unfinished handshakes, from the first call of `greet` on.
    pending: Option<u64>,
    /// For a peer's link: when its receive buffer was last freed.
    freed_us: u64,
}

/// The authentication state of the other side.
#[derive(Clone, Debug, Default)]
pub enum Proof {
    /// Authentication is not required.
    #[default]
    NotAsked,
    /// TLS is required, but the connection does not use it.
    Missing,
    /// The other side has neither a certificate nor a valid token.
    Wrong(TokenError),
    /// The other side is authenticated.
    Given(Proven),
}

/// The kind of party at the other end.
#[derive(Clone, Copy, Debug)]
enum RemoteRole {
    Unknown,
    Peer { node: NodeId, number: u64, reported: bool },
    Client { id: ConnectionId },
}

impl<L> AcceptedConnection<L> {
    /// The client at the other end.
    #[must_use]
    pub fn client(&self) -> Option<To> {
        if let RemoteRole::Client { id } = self.role { Some(To::Client(id)) } else { None }
    }

    /// Records the result of authentication.
    pub fn prove(&mut self, proof: Proof) {
        self.proof = proof;
    }

    /// The authenticated identity, if any.
    #[must_use]
    pub fn proven(&self) -> Option<&Proven> {
        if let Proof::Given(proven) = &self.proof { Some(proven) } else { None }
    }

    /// The names in the certificate that it has shown.
    fn names(&self) -> Arc<[String]> {
        self.proven().map_or_else(Arc::default, |proven| Arc::clone(proven.names()))
    }

    /// How long the connection stays open after reading has ended.
    #[must_use]
    pub fn stays_for(&self) -> Duration {
        if self.client().is_some() { LAST_REPLIES } else { Duration::ZERO }
    }
}

/// The host's next action for a connection in its handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Greeting {
    /// Read more bytes, then call again.
    Read,
    /// Call again shortly: an introduction is not durable yet, or the access permissions are not known yet.
    Wait,
    /// Send the answer. Pass all further bytes to [`ShardServer::received`].
    Stays,
    /// Send the answer and close the connection.
    Refused,
}

/// The host's next action for a connection whose input was processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterReceive {
    /// Read more bytes.
    Read,
    /// Leave new bytes in the socket until [`ShardServer::clients_to_read`] returns this connection. If it has
    /// sent nothing by then, the host may go on leaving its bytes there whenever another client is deferred.
    Rest,
    /// Back-pressure: read nothing until some replies were sent, then call again.
    Full,
    /// Close the connection.
    Over,
}

impl<D: Disk, L: Clone> ShardServer<D, L> {
    /// Whether there is space for another connection. If not, it waits in the kernel's backlog. The limit covers
    /// clients, peers and unfinished handshakes.
    pub fn has_place(&mut self) -> bool {
        let connections_max =
            self.shard.topology().nodes().len() + self.shard.clients().connections_max() + HANDSHAKES_MAX;
        self.limits.by_address.total() < connections_max
    }

    /// Closes some connections that have not finished their handshake in time. Call it when `has_place` is false.
    /// Returns whether it has closed any.
    pub fn make_room(&mut self, now_us: u64) -> bool {
        for closed in 0..DISPLACED_MAX {
            let Some(overdue) = self.limits.pending.take_overdue(now_us) else { return closed > 0 };
            let max = self.shard.clients().connections_max();
            let reason =
                format!("it has not finished its handshake, and all places are taken (connections_max = {max})");
            self.notify_closed(overdue.from, reason);
            self.command(HostCommand::Close(overdue.link));
        }
        true
    }

    /// Registers a new connection from `from` to the local address `to`.
    pub fn accepted(&mut self, link: L, from: IpAddr, to: IpAddr) -> AcceptedConnection<L> {
        let from = from.to_canonical();
        self.limits.by_address.add(from);
        AcceptedConnection {
            link,
            from,
            is_here: to.to_canonical() == from,
            role: RemoteRole::Unknown,
            opening: Opening::Unknown,
            is_surplus: false,
            finds_gateway_full: false,
            has_deferred: false,
            freed_us: 0,
            proof: Proof::NotAsked,
            partial_frame: PartialFrameId::default(),
            pending: None,
        }
    }

    /// How long a connection must wait before its TLS handshake; `None` means close it. The cluster's own machines do
    /// not wait.
    pub fn handshake_pause(&mut self, connection: &AcceptedConnection<L>, now_us: u64) -> Option<Duration> {
        connection.pending.into_iter().for_each(|number| self.limits.pending.begin(number));
        if self.is_of_cluster(connection) {
            Some(Duration::ZERO)
        } else {
            self.limits.handshakes.take(connection.from, now_us)
        }
    }

    /// Processes the first frames of a connection and writes the answer. It is also called before any bytes arrive.
    pub fn greet(
        &mut self,
        connection: &mut AcceptedConnection<L>,
        received: &mut ReceiveBuffer,
        board: &mut impl Board,
        now_us: u64,
        answer: &mut Vec<u8>,
    ) -> Greeting {
        answer.clear();
        let number = *connection
            .pending
            .get_or_insert_with(|| self.limits.pending.add(connection.link.clone(), connection.from, now_us));
        if !received.filled().is_empty() {
            self.limits.pending.begin(number);
        }
        connection.opening = Opening::of(received.filled());
        let lacks_line_end = || received.filled().len() < INLINE_BYTES_MAX && !received.filled().contains(&b'\n');
        match (connection.opening, self.check_any_connection(connection)) {
            // Only the end of the first line distinguishes an inline command from HTTP.
            (Opening::Http1 | Opening::Inline, Ok(())) if lacks_line_end() => return Greeting::Read,
            // Send an HTTP client to the gateway's address first, even if it also lacks TLS or a token.
            (
                Opening::Http1 | Opening::Http2,
                Ok(()) | Err(ConnectionRefusal::TlsRequired | ConnectionRefusal::Token(_)),
            ) => {
                return self.refuse(connection, &ConnectionRefusal::Http(self.shard.way_to_gateway()), answer);
            }
            // A client that has sent nothing may speak any protocol, so no answer is sure to be readable.
            (_, Err(refusal)) if received.filled().is_empty() => {
                return self.refuse(connection, &refusal, &mut Vec::new());
            }
            (_, Err(refusal)) => return self.refuse(connection, &refusal, answer),
            (Opening::Redis | Opening::Inline, _) => return self.greet_client(connection, answer),
            (Opening::Text, _) => return self.refuse(connection, &ConnectionRefusal::UnknownProtocol, answer),
            (Opening::Native | Opening::Unknown, _) => {}
        }
        let identity = board.with(|board| self.identity(board));
        let acceptor = Acceptor::new(&identity).proven(connection.proven()).sharing(self.shard.shared_settings());
        let seen = acceptor.receive(received.filled(), || self.shard.client_topology(), answer);
        let accepted = match seen {
            Ok(None) => return Greeting::Read,
            Ok(Some(accepted)) => accepted,
            Err(error) => {
                if let HandshakeError::WantsOther { .. } = &error {
                    board.with(known_otherwise);
                }
                let known = acceptor.acquaintance(received.filled());
                if self.local.shard == 0 && known.as_ref().is_some_and(|hello| hello.protocol >= BULLETIN_SINCE) {
                    let length = self.shard.bulletin().append_frame(answer);
                    answer.rotate_right(length); // the dialer reads nothing behind a refusal
                }
                // While the number of shards changes, peers are expected to differ. Only the dialing side logs that.
                let differs =
                    matches!(&error, HandshakeError::Mismatch(refused) if refused.code == RefusalCode::Config);
                if let Some(hello) = known {
                    self.shard.note_unlinked(NodeId(hello.node), differs);
                }
                if !differs || self.shard.topology().next_shards().is_none() {
                    self.notify_refused(connection.from, error.to_string());
                }
                return Greeting::Refused;
            }
        };
        let node = accepted.hello.node;
        if accepted.introduction.is_some_and(|said| !board.with(|board| may_answer(board, node, said))) {
            answer.clear();
            return Greeting::Wait;
        }
        if accepted.hello.role == Who::Client {
            let greeting = self.greet_client(connection, answer);
            if greeting != Greeting::Stays {
                return greeting;
            }
            self.shard.old_clients += u64::from(accepted.hello.config_digest != FOLLOWS_SHARDS);
        } else {
            self.open_link(connection, NodeId(accepted.hello.node), now_us);
        }
        received.consume(accepted.consumed);
        Greeting::Stays
    }

    /// Admits a client, or writes the refusal.
    fn greet_client(&mut self, connection: &mut AcceptedConnection<L>, answer: &mut Vec<u8>) -> Greeting {
        match self.admit(connection) {
            Ok(id) => {
                self.open_client(connection, id);
                Greeting::Stays
            }
            Err(ConnectionRefusal::Access(Refusal::NotKnown(_))) if self.shard.ticks() <= USERS_TICKS => {
                answer.clear();
                Greeting::Wait
            }
            Err(refusal) => self.refuse(connection, &refusal, answer),
        }
    }

    fn refuse(
        &mut self,
        connection: &AcceptedConnection<L>,
        refusal: &ConnectionRefusal,
        answer: &mut Vec<u8>,
    ) -> Greeting {
        let (code, message) = (refusal.code(), refusal.to_string());
        answer.clear();
        match (connection.opening, &connection.proof) {
            (Opening::Redis | Opening::Inline, Proof::Wrong(TokenError::Malformed | TokenError::Ended)) => {
                redis::reply::error(answer, &format!("WRONGPASS {message}"));
            }
            (opening, _) => opening.append_refusal(code, &message, answer),
        }
        if code == RefusalCode::Credentials && self.limits.refused.has_room() {
            let user = identity(&Caller::nobody(), &connection.names());
            let (action, refused) = (String::from("connect"), Some(message.clone()));
            self.notify(Notice::Audited(AuditEvent { from: Some(connection.from), user, action, refused, more: 0 }));
        }
        self.notify_refused(connection.from, message);
        Greeting::Refused
    }

    /// The checks that hold for clients and peers alike.
    fn check_any_connection(&self, connection: &mut AcceptedConnection<L>) -> Result<(), ConnectionRefusal> {
        if self.is_stopping() {
            return Err(ConnectionRefusal::Stopping);
        }
        if connection.finds_gateway_full {
            return Err(ConnectionRefusal::GatewayFull);
        }
        match &connection.proof {
            Proof::Missing => return Err(ConnectionRefusal::TlsRequired),
            Proof::Wrong(error) => return Err(ConnectionRefusal::Token(*error)),
            Proof::NotAsked | Proof::Given(_) => {}
        }
        let max = self.local.connections_per_address_max;
        let are_many = self.limits.by_address.of(connection.from) > max + HANDSHAKES_PER_ADDRESS_MAX;
        connection.is_surplus |= are_many && !self.is_of_cluster(connection);
        if connection.is_surplus {
            return Err(ConnectionRefusal::TooManyOfAddress { max });
        }
        Ok(())
    }

    /// Whether a connection comes from this machine, or from the machine of a node that this one dials.
    fn is_of_cluster(&self, connection: &AcceptedConnection<L>) -> bool {
        connection.is_here || self.senders.iter().any(|sender| sender.is_at(connection.from))
    }

    /// Allocates a connection slot for an authorized client. The cluster's machines have no per-address limit, because
    /// the gateways run there.
    fn admit(&mut self, connection: &AcceptedConnection<L>) -> Result<ConnectionId, ConnectionRefusal> {
        let (is_of_cluster, max) = (self.is_of_cluster(connection), self.local.connections_per_address_max);
        if !is_of_cluster && self.limits.by_address.of(connection.from) > max {
            return Err(ConnectionRefusal::TooManyOfAddress { max });
        }
        if !self.has_memory_for_client(is_of_cluster) {
            return Err(ConnectionRefusal::NoMemory);
        }
        if !self.shard.clients().has_room(is_of_cluster) {
            return Err(ConnectionRefusal::TooManyClients);
        }
        // Use the shard's copy of the permissions: when that copy changes, the shard rechecks all admitted clients.
        let names = connection.names();
        let caller = self.shard.access().caller(&names)?;
        if let Some(count) = self.shard.clients().too_many_of(&caller) {
            return Err(ConnectionRefusal::TooManyOfUser { user: caller.name().unwrap_or_default().to_owned(), count });
        }
        self.shard.clients().open_for(names, caller).ok_or(ConnectionRefusal::TooManyClients)
    }

    fn open_client(&mut self, connection: &mut AcceptedConnection<L>, id: ConnectionId) {
        let slot = id.slot as usize;
        if self.clients.len() <= slot {
            self.clients.resize_with(slot + 1, || None);
        }
        self.clients[slot] = Some(ClientSender::new(id, connection.link.clone(), connection.from));
        if connection.opening.is_redis() {
            self.shard.clients().speak_redis(id);
        }
        self.shard.clients().came_from(id, connection.from);
        connection.role = RemoteRole::Client { id };
        self.end_handshake(connection);
    }

    fn open_link(&mut self, connection: &mut AcceptedConnection<L>, node: NodeId, now_us: u64) {
        let (number, silent) = self.limits.links.accept(node.0, connection.link.clone(), connection.from, now_us);
        connection.role = RemoteRole::Peer { node, number, reported: false };
        self.shard.peers().promise(node).into_iter().for_each(|promise| promise.on_connected());
        self.end_handshake(connection);
        self.dial_back(node);
        if let Some((link, from)) = silent {
            self.notify_refused(from, String::from("the node that it claims to be has two newer links"));
            self.command(HostCommand::Close(link));
        }
    }

    /// Processes the bytes received on a connection. The last read returned `count` of them.
    #[inline]
    pub fn received(
        &mut self,
        connection: &mut AcceptedConnection<L>,
        received: &mut ReceiveBuffer,
        count: usize,
        now: Now,
    ) -> AfterReceive {
        self.shard.observe_time(now);
        let write_bytes = self.shard.write_buffer_bytes();
        let taken = match connection.role {
            RemoteRole::Unknown => return AfterReceive::Over,
            RemoteRole::Peer { .. } => self.received_of_peer(connection, received, now.clock_us),
            RemoteRole::Client { id } => self.shard.client_bytes(id, received),
        };
        if let Err(reason) = taken {
            match connection.role {
                RemoteRole::Peer { node, .. } => {
                    self.notify_refused(connection.from, format!("as node {node}: {reason}"));
                }
                _ => self.notify_closed(connection.from, reason),
            }
            return AfterReceive::Over;
        }
        let waiting = received.filled().len();
        let longest =
            self.limits.partial_frames.note(&mut connection.partial_frame, waiting, &connection.link, connection.from);
        if let Some((link, from)) = longest {
            let reason = "incomplete frames use too much memory, and its frame was the longest";
            self.notify_refused(from, String::from(reason));
            self.command(HostCommand::Close(link));
        }
        let RemoteRole::Client { id } = connection.role else {
            self.note_received_of_peer(received, &mut connection.freed_us, now.clock_us);
            return AfterReceive::Read;
        };
        self.note_received(id, received, count);
        if self.shard.clients().is_full(id) {
            return AfterReceive::Full;
        }
        connection.has_deferred =
            waiting > 0 && self.shard.clients().queue(id).is_some_and(|queue| queue.resume == Resume::AtTick);
        // A client that has just written will probably write again, and that write would wait for the next commit round
        // anyway. So defer reading from it, except within a large request, which must not wait a round for each part.
        let may_defer = self.shard.write_buffer_bytes() > write_bytes && waiting == 0 && count < READ_BYTES_MIN;
        if may_defer && self.shard.next_poll_us().is_some() {
            self.deferred.push(connection.link.clone());
            return AfterReceive::Rest;
        }
        AfterReceive::Read
    }

    fn received_of_peer(
        &mut self,
        connection: &mut AcceptedConnection<L>,
        received: &mut ReceiveBuffer,
        now_us: u64,
    ) -> Result<(), String> {
        let RemoteRole::Peer { node, number, reported } = &mut connection.role else { return Ok(()) };
        if received.filled().is_empty() {
            return Ok(());
        }
        if self.limits.links.note_activity(node.0, *number, now_us) {
            self.shard.peers().note_double(*node, now_us);
            if !std::mem::replace(reported, true) {
                self.command(HostCommand::Tell(Notice::Double { node: *node }));
            }
        }
        let taken = self.shard.peer_bytes(*node, received.filled())?;
        received.consume(taken);
        Ok(())
    }

    /// Logs why the host cannot serve a connection.
    pub fn refused(&mut self, connection: &AcceptedConnection<L>, reason: String) {
        self.notify_refused(connection.from, reason);
    }

    /// Releases a connection that has ended for any reason.
    pub fn left(&mut self, mut connection: AcceptedConnection<L>) {
        self.limits.partial_frames.note(&mut connection.partial_frame, 0, &connection.link, connection.from);
        match connection.role {
            RemoteRole::Unknown => self.end_handshake(&connection),
            RemoteRole::Peer { node, number, .. } => self.limits.links.end(node.0, number),
            RemoteRole::Client { id } => {
                self.shard.clients().close(id);
                self.clients[id.slot as usize] = None;
            }
        }
        self.limits.by_address.remove(connection.from);
    }

    fn end_handshake(&mut self, connection: &AcceptedConnection<L>) {
        connection.pending.into_iter().for_each(|number| self.limits.pending.remove(number));
    }

    fn notify_refused(&mut self, from: IpAddr, reason: String) {
        if self.limits.refused.allows() {
            self.notify(Notice::Refused { from, reason });
        }
    }

    pub(super) fn notify_closed(&mut self, from: IpAddr, reason: String) {
        if self.limits.closed.allows() {
            self.notify(Notice::Closed { from, reason });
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
