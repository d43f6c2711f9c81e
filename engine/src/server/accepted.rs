//! Incoming connections: finds out who is at the other end, admits or refuses it, and passes its bytes to the shard.
//!
//! Step 1 of a write: receiving.
//!
//! # The problem
//!
//! A shard has one port. Native clients, Redis clients and the other nodes (its *peers*) all connect to it, and so do
//! HTTP clients that have the wrong port. Only the first bytes tell them apart. Yet a connection takes resources from
//! the moment it is accepted, and a refusal helps only if it is written in a protocol that the other side can show.
//!
//! The *host* owns the sockets. It makes these calls for each connection, and their results tell it what to do next:
//!
//! ```text
//!   accepted ──> greet, greet, ... ──> received, received, ... ──> left
//!                  │ first frames         │ later bytes            always, and last
//!                  └ Refused              └ Over
//! ```
//!
//! | first bytes | who it is | handshake |
//! |---|---|---|
//! | a `Hello` frame | a native client, or a peer | the shard answers with a `Welcome` (`net/src/handshake.rs`) |
//! | a Redis command | a Redis client | none: the command stays in the buffer for `received` |
//! | HTTP | a client of the *gateway*, which serves HTTP and gRPC | refused, with the gateway's address |
//! | other text | unknown | refused |
//!
//! If the gateway shares this port, the host hands HTTP connections over to it instead, while it has space.
//!
//! # An example
//!
//! `connections_per_address_max` is 1,024, and a machine outside the cluster opens more and more connections.
//!
//! | its connection | a client | a peer |
//! |---|---|---|
//! | 1 to 1,024 | admitted | admitted |
//! | 1,025 to 1,088 | refused, once its first bytes show that it is a client | admitted |
//! | 1,089 and later | refused at once | refused at once |
//!
//! # Invariants
//!
//! - If the two sides of a handshake do not match, the other side is told both values. The operator is told too, with
//!   the source address, unless the mismatch is expected or the log has had too many such lines.
//! - A new founder of the cluster is answered only when its *instance*, the random number that identifies its data
//!   directory, is durable on this node.
//! - A client that does not read its replies gets no more requests processed.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use ringraft_access::{AuditEvent, Caller, Refusal, identity};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::handshake::{Acceptor, HandshakeError};
use ringraft_net::protocols::Opening;
use ringraft_net::redis;
use ringraft_net::redis::INLINE_BYTES_MAX;
use ringraft_net::tls::{Proven, TokenError};
use ringraft_net::wire::{FOLLOWS_SHARDS, Hello, Introduction, RefusalCode, Role, WITNESS_SINCE};
use ringraft_raft::NodeId;

use super::connection_limits::{HANDSHAKES_MAX, PartialFrameId};
use super::refusal::ConnectionRefusal;
use super::send_buffers::{ClientSender, To};
use super::{HostCommand, Notice, ShardServer, on_known_otherwise};
use crate::ports::clients::{ConnectionId, Resume};
use crate::ports::io::Now;
use crate::shard::board::{Board, NodeBoard};

/// Minimum free buffer space for one read.
pub const READ_BYTES_MIN: usize = 32 << 10;
/// Time for sending the remaining replies after a bad frame, or after the client has closed its side.
const LAST_REPLIES: Duration = Duration::from_millis(20);
/// For this many ticks after the start, a client waits instead of being refused while the permissions are unknown.
const PERMISSIONS_WAIT_TICKS: u64 = 50;
/// Extra connections per address that may handshake, so that peers are not refused because of clients on their machine.
const HANDSHAKES_PER_ADDRESS_MAX: usize = 64;
/// A client counts as one that writes until this many of its inputs in a row have had no write. With half reads and half
/// writes, that happens once in 256 inputs.
const WRITER_INPUTS: u8 = 8;
/// Limit on the unfinished handshakes that one call of `make_room` closes.
const DISPLACED_MAX: usize = HANDSHAKES_MAX / 2;

/// An incoming connection. `L` is the host's handle of it.
#[derive(Debug)]
pub struct AcceptedConnection<L> {
    link: L,
    from: IpAddr,
    port: u16,
    /// The connection comes from this machine.
    is_here: bool,
    role: RemoteRole,
    /// The connection's entry among the long frames that have partly arrived.
    partial_frame: PartialFrameId,

    // The handshake.
    /// The connection's number among the unfinished handshakes, from the first call of `greet` on.
    handshake_number: Option<u64>,
    /// The protocol that the first bytes look like.
    opening: Opening,
    proof: Proof,
    /// The address had too many connections. After a silent connection is refused, the host may wait briefly for its
    /// first bytes and greet it again, to refuse it in its own protocol. It stays refused even if others close meanwhile.
    is_surplus: bool,
    /// The client speaks HTTP, and the gateway that shares this port takes no more connections.
    pub(crate) finds_gateway_full: bool,

    // Only for a client.
    /// Commands wait behind a blocking command. The host must pass the buffer in again, even if no more bytes arrive.
    pub(crate) has_blocked_commands: bool,
    /// For this many further inputs without a write, the client still counts as one that writes.
    writer_inputs_left: u8,

    // Only for a peer.
    /// When the receive buffer was last freed.
    freed_us: u64,
    /// This link has shown that two processes run as its node, and the operator has been told.
    has_reported_double: bool,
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
    /// The handshake has not succeeded yet.
    Unknown,
    /// Another node. `link_number` tells this link from the other links of that node.
    Peer { node: NodeId, link_number: u64 },
    /// A native client or a Redis client.
    Client { id: ConnectionId },
}

impl<L> AcceptedConnection<L> {
    /// The client at the other end; `None` for a peer, and during the handshake.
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

    /// The names that the other side has proved. They are empty if it is not authenticated.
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
    /// The client is *deferred*: leave new bytes in the socket until [`ShardServer::clients_to_read`] returns this
    /// connection. The host may treat all deferred clients as one set: a client stays in that set until its next
    /// input, and is not read while any client of the set is deferred.
    Rest,
    /// Back-pressure: read nothing until some replies were sent, then call again.
    Full,
    /// Close the connection.
    Over,
}

impl<L: Clone> ShardServer<L> {
    // Accepting a connection.

    /// Whether there is space for another connection. If not, it waits in the kernel's backlog. The limit covers
    /// clients, peers and unfinished handshakes.
    pub fn has_place(&mut self) -> bool {
        let peers_max = self.shard.topology().nodes().len();
        let clients_max = self.shard.clients().connections_max();
        self.limits.by_address.total() < peers_max + clients_max + HANDSHAKES_MAX
    }

    /// Closes some connections that have not finished their handshake in time. Call it when `has_place` is false.
    /// Returns whether it has closed any.
    ///
    /// Without this, connections that send nothing would keep every new client out until their handshakes time out.
    pub fn make_room(&mut self, now_us: u64) -> bool {
        let mut has_closed = false;
        for _ in 0..DISPLACED_MAX {
            let Some(overdue) = self.limits.pending.take_overdue(now_us) else { break };

            let max = self.shard.clients().connections_max();
            let reason =
                format!("it has not finished its handshake, and all places are taken (connections_max = {max})");
            self.notify_closed(overdue.from, reason);
            self.command(HostCommand::Close(overdue.link));
            has_closed = true;
        }
        has_closed
    }

    /// Registers a new connection from `remote` to the local address `to`. It counts against the limits until
    /// [`ShardServer::left`], also if it is refused.
    pub fn accepted(&mut self, link: L, remote: SocketAddr, to: IpAddr) -> AcceptedConnection<L> {
        // An IPv6 socket shows an IPv4 address as `::ffff:10.0.0.1`. Both forms must compare as equal.
        let from = remote.ip().to_canonical();
        let is_here = to.to_canonical() == from;

        self.limits.by_address.add(from);
        AcceptedConnection {
            link,
            from,
            port: remote.port(),
            is_here,
            role: RemoteRole::Unknown,
            partial_frame: PartialFrameId::default(),
            handshake_number: None,
            opening: Opening::Unknown,
            proof: Proof::NotAsked,
            is_surplus: false,
            finds_gateway_full: false,
            has_blocked_commands: false,
            writer_inputs_left: 0,
            freed_us: 0,
            has_reported_double: false,
        }
    }

    /// Counts a TLS handshake, and returns how long the connection must wait before it; `None` means close it. Such a
    /// handshake blocks the shard, so each address is rate-limited. The cluster's own machines do not wait.
    pub fn handshake_pause(&mut self, connection: &AcceptedConnection<L>, now_us: u64) -> Option<Duration> {
        // The first bytes of TLS do not pass through `greet`, and `make_room` must not take the connection for silent.
        if let Some(number) = connection.handshake_number {
            self.limits.pending.begin(number);
        }

        if self.is_of_cluster(connection) {
            return Some(Duration::ZERO);
        }
        self.limits.handshakes.take(connection.from, now_us)
    }

    /// Whether a connection comes from this machine, or from the machine of a node that this one dials.
    fn is_of_cluster(&self, connection: &AcceptedConnection<L>) -> bool {
        connection.is_here || self.senders.iter().any(|sender| sender.is_at(connection.from))
    }

    // The handshake.

    /// Processes the first frames of a connection and writes the answer. It is also called before any bytes arrive.
    ///
    /// Each call starts from the first byte again, because nothing is consumed until the handshake succeeds.
    pub fn greet(
        &mut self,
        connection: &mut AcceptedConnection<L>,
        received: &mut ReceiveBuffer,
        board: &mut impl Board,
        now_us: u64,
        answer: &mut Vec<u8>,
    ) -> Greeting {
        answer.clear();
        let is_silent = received.filled().is_empty();
        self.track_handshake(connection, is_silent, now_us);

        // The protocol comes first, because a refusal is written in it.
        connection.opening = Opening::of(received.filled());

        if let Err(refusal) = self.screen(connection) {
            // TLS or a token would not help an HTTP client at this port. It needs the gateway's address first.
            let lacks_credentials = matches!(refusal, ConnectionRefusal::TlsRequired | ConnectionRefusal::Token(_));
            if connection.opening.is_http() && lacks_credentials {
                return self.refuse_http(connection, answer);
            }

            // A client that has sent nothing may speak any protocol, so no answer is sure to be readable. It gets none.
            if is_silent {
                return self.refuse(connection, &refusal, &mut Vec::new());
            }
            return self.refuse(connection, &refusal, answer);
        }

        match connection.opening {
            // Only the end of the first line tells the inline Redis command `GET /a` from the HTTP `GET /a HTTP/1.1`.
            Opening::Http1 | Opening::Inline if awaits_line_end(received.filled()) => Greeting::Read,
            Opening::Http1 | Opening::Http2 => self.refuse_http(connection, answer),
            Opening::Redis | Opening::Inline => self.greet_client(connection, answer),
            Opening::Text => self.refuse(connection, &ConnectionRefusal::UnknownProtocol, answer),

            // `Unknown` means no bytes yet, or bytes that are no text. The parser of frames asks for more, or refuses.
            Opening::Native | Opening::Unknown => self.greet_native(connection, received, board, now_us, answer),
        }
    }

    /// Lists a connection among the unfinished handshakes, and records whether it has sent anything. `make_room` closes
    /// the silent ones first.
    fn track_handshake(&mut self, connection: &mut AcceptedConnection<L>, is_silent: bool, now_us: u64) {
        let pending = &mut self.limits.pending;
        let add = || pending.add(connection.link.clone(), connection.from, now_us);
        let number = *connection.handshake_number.get_or_insert_with(add);

        if !is_silent {
            pending.begin(number);
        }
    }

    /// Takes a connection off the list of unfinished handshakes, so that `make_room` cannot close it.
    fn end_handshake(&mut self, connection: &AcceptedConnection<L>) {
        if let Some(number) = connection.handshake_number {
            self.limits.pending.remove(number);
        }
    }

    /// Applies the checks that hold for clients and peers alike, and marks a connection that is surplus. The checks
    /// for clients alone are in [`Self::admit`].
    fn screen(&self, connection: &mut AcceptedConnection<L>) -> Result<(), ConnectionRefusal> {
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

        // This may still be a peer, so the address gets a margin. Only clients are held to the exact limit, later.
        let max = self.local.connections_per_address_max;
        let exceeds_margin = self.limits.by_address.of(connection.from) > max + HANDSHAKES_PER_ADDRESS_MAX;
        if exceeds_margin && !self.is_of_cluster(connection) {
            connection.is_surplus = true;
        }
        if connection.is_surplus {
            return Err(ConnectionRefusal::TooManyOfAddress { max });
        }
        Ok(())
    }

    /// Runs the handshake of the native protocol. Its `Hello` says whether a client or a peer has dialed.
    fn greet_native(
        &mut self,
        connection: &mut AcceptedConnection<L>,
        received: &mut ReceiveBuffer,
        board: &mut impl Board,
        now_us: u64,
        answer: &mut Vec<u8>,
    ) -> Greeting {
        // The shards of a node share the board under a lock, so it is held only for the steps that need it.
        let identity = board.with(|board| self.identity(board));
        let acceptor = Acceptor::new(&identity).proven(connection.proven()).sharing(self.shard.shared_settings());

        // The acceptor writes its `Welcome` or its refusal into `answer`.
        let accepted = match acceptor.receive(received.filled(), || self.shard.client_topology(), answer) {
            Ok(Some(accepted)) => accepted,
            Ok(None) => return Greeting::Read,
            Err(error) => {
                // A peer knows this node with another data directory, so this node may have been wiped.
                if let HandshakeError::WantsOther { .. } = &error {
                    board.with(on_known_otherwise);
                }

                let known_peer = acceptor.acquaintance(received.filled());
                self.on_handshake_failed(connection.from, &error, known_peer.as_ref(), answer);
                return Greeting::Refused;
            }
        };

        let hello = &accepted.hello;
        if hello.role == Role::Client {
            let greeting = self.greet_client(connection, answer);
            if greeting != Greeting::Stays {
                return greeting;
            }

            // A client has no settings to compare. It uses the digest to say that it can adapt to a change of shards.
            if hello.config_digest != FOLLOWS_SHARDS {
                self.shard.old_clients += 1;
            }
        } else {
            let node = NodeId(hello.node);
            if let Some(introduction) = accepted.introduction {
                let may_answer = board.with(|board| record_introduction(board, node, introduction));
                if !may_answer {
                    answer.clear(); // the `Welcome` must not leave yet
                    return Greeting::Wait;
                }
            }
            self.open_link(connection, node, now_us);

            // The testimony goes in front of the `Welcome`, so that the peer has it before it can send a promise.
            if hello.protocol >= WITNESS_SINCE {
                let testimony_bytes = self.shard.testimony_for(node).append_frame(answer);
                answer.rotate_right(testimony_bytes);
            }
        }

        // Any bytes behind the handshake stay in the buffer for `received`.
        received.consume(accepted.consumed);
        Greeting::Stays
    }

    /// Completes and reports a refusal that the acceptor has written into `answer`.
    ///
    /// `known_peer` is the `Hello` of a peer that knows this node's instance, and whose only fault is that its shared
    /// settings differ. The number of shards is one of those settings.
    fn on_handshake_failed(
        &mut self,
        from: IpAddr,
        error: &HandshakeError,
        known_peer: Option<&Hello>,
        answer: &mut Vec<u8>,
    ) {
        let settings_differ = matches!(error, HandshakeError::Mismatch(refused) if refused.code == RefusalCode::Config);

        if let Some(hello) = known_peer {
            // Without a link, group 0 cannot replicate the users and the topology to that peer. So shard 0, which hosts
            // that group, sends them in a *bulletin*. It goes in front, because the dialer reads nothing behind a
            // refusal.
            if self.local.shard == 0 {
                let bulletin_bytes = self.shard.bulletin().append_frame(answer);
                answer.rotate_right(bulletin_bytes);
            }
            self.shard.note_unlinked(NodeId(hello.node), settings_differ);
        }

        // While the number of shards changes, peers are expected to differ. Only the dialing side logs that.
        let is_expected = settings_differ && self.shard.topology().next_shards().is_some();
        if !is_expected {
            self.notify_refused(from, error.to_string());
        }
    }

    /// Admits a client of either protocol, lets it wait, or writes the refusal. `answer` comes in with the `Welcome`
    /// for a native client, and empty for a Redis client.
    fn greet_client(&mut self, connection: &mut AcceptedConnection<L>, answer: &mut Vec<u8>) -> Greeting {
        match self.admit(connection) {
            Ok(id) => {
                self.open_client(connection, id);
                Greeting::Stays
            }

            // A node that has just started has yet to learn the permissions from group 0.
            Err(ConnectionRefusal::Access(Refusal::NotKnown(_))) if self.shard.ticks() <= PERMISSIONS_WAIT_TICKS => {
                answer.clear(); // the `Welcome` must not leave yet
                Greeting::Wait
            }

            Err(refusal) => self.refuse(connection, &refusal, answer),
        }
    }

    /// Checks the limits and the permissions of a client, and allocates its connection slot.
    fn admit(&mut self, connection: &AcceptedConnection<L>) -> Result<ConnectionId, ConnectionRefusal> {
        // The cluster's machines have no limit per address, because the gateways run there. The count includes this
        // connection.
        let is_of_cluster = self.is_of_cluster(connection);
        let max = self.local.connections_per_address_max;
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
            let user = caller.name().unwrap_or_default().to_owned();
            return Err(ConnectionRefusal::TooManyOfUser { user, count });
        }

        self.shard.clients().open_for(names, caller).ok_or(ConnectionRefusal::TooManyClients)
    }

    /// Ends the handshake of an admitted client, and sets up the way for its replies.
    fn open_client(&mut self, connection: &mut AcceptedConnection<L>, id: ConnectionId) {
        // The sending side has the same slot here as the connection has in the shard.
        let slot = id.slot as usize;
        if self.clients.len() <= slot {
            self.clients.resize_with(slot + 1, || None);
        }
        self.clients[slot] = Some(ClientSender::new(id, connection.link.clone(), connection.from));

        if connection.opening.is_redis() {
            self.shard.clients().speak_redis(id);
        }
        let now_us = self.shard.now_us();
        self.shard.clients().came_from(id, SocketAddr::new(connection.from, connection.port), now_us);

        connection.role = RemoteRole::Client { id };
        self.end_handshake(connection);
    }

    /// Ends the handshake of a peer. This link only brings the peer's messages; the link that this shard dials carries
    /// the other direction (`dialed.rs`).
    fn open_link(&mut self, connection: &mut AcceptedConnection<L>, node: NodeId, now_us: u64) {
        let (link_number, displaced) =
            self.limits.links.accept(node.0, connection.link.clone(), connection.from, now_us);
        connection.role = RemoteRole::Peer { node, link_number };

        // The peer may be a new process with other settings, so its earlier notice that it uses no leases is void.
        if let Some(promise) = self.shard.peers().promise(node) {
            promise.on_connected();
        }
        self.end_handshake(connection);

        // The peer is evidently up, so the pause before the next attempt to dial it may end early.
        self.dial_back(node);

        // A node has at most two links here. A third displaces the one that was silent longest.
        if let Some((link, from)) = displaced {
            self.notify_refused(from, String::from("the node that it claims to be has two newer links"));
            self.command(HostCommand::Close(link));
        }
    }

    /// Refuses an HTTP client, and tells it where the gateway is.
    fn refuse_http(&mut self, connection: &AcceptedConnection<L>, answer: &mut Vec<u8>) -> Greeting {
        let refusal = ConnectionRefusal::Http(self.shard.way_to_gateway());
        self.refuse(connection, &refusal, answer)
    }

    /// Replaces `answer` by a refusal in the protocol of the connection, and reports it to the operator.
    fn refuse(
        &mut self,
        connection: &AcceptedConnection<L>,
        refusal: &ConnectionRefusal,
        answer: &mut Vec<u8>,
    ) -> Greeting {
        let code = refusal.code();
        let message = refusal.to_string();

        // Redis has one error for a wrong password, and another, `NOAUTH`, for a missing one.
        answer.clear();
        let has_wrong_token = matches!(connection.proof, Proof::Wrong(TokenError::Malformed | TokenError::Ended));
        if connection.opening.is_redis() && has_wrong_token {
            redis::reply::error(answer, &format!("WRONGPASS {message}"));
        } else {
            connection.opening.append_refusal(code, &message, answer);
        }

        // The audit log shares the rate limit of the log. It asks first, because `notify_refused` counts this refusal.
        if code == RefusalCode::Credentials && self.limits.refused.has_room() {
            let event = AuditEvent {
                from: Some(connection.from),
                user: identity(&Caller::nobody(), &connection.names()),
                action: String::from("connect"),
                refused: Some(message.clone()),
                more: 0,
            };
            self.notify(Notice::Audited(event));
        }
        self.notify_refused(connection.from, message);
        Greeting::Refused
    }

    // After the handshake.

    /// Processes the bytes received on a connection. The last read returned `count` of them.
    #[inline]
    pub fn received(
        &mut self,
        connection: &mut AcceptedConnection<L>,
        received: &mut ReceiveBuffer,
        count: usize,
        now: Now,
    ) -> AfterReceive {
        // Leases and times to live need a time that was taken after these bytes arrived.
        self.shard.observe_time(now);

        match connection.role {
            RemoteRole::Client { id } => self.received_of_client(connection, id, received, count),
            RemoteRole::Peer { node, link_number } => {
                self.received_of_peer(connection, node, link_number, received, now.clock_us)
            }
            // No byte may reach the shard without a handshake.
            RemoteRole::Unknown => AfterReceive::Over,
        }
    }

    /// Passes a client's requests to the shard, and decides when the host reads from that client again.
    #[inline]
    fn received_of_client(
        &mut self,
        connection: &mut AcceptedConnection<L>,
        id: ConnectionId,
        received: &mut ReceiveBuffer,
        count: usize,
    ) -> AfterReceive {
        let write_bytes_before = self.shard.write_buffer_bytes();
        if let Err(reason) = self.shard.client_bytes(id, received) {
            self.notify_closed(connection.from, reason);
            return AfterReceive::Over;
        }

        // The shard leaves the start of an incomplete request in the buffer, and any requests that it cannot take yet.
        let leftover_bytes = received.filled().len();
        self.limit_partial_frames(connection, leftover_bytes);
        self.note_received(id, received, count);

        if self.shard.clients().is_full(id) {
            return AfterReceive::Full;
        }

        // A Redis client in a blocking command is still read, so that its disconnect is noticed. It may send nothing
        // more, so the host must offer the commands behind the blocking one again by itself.
        connection.has_blocked_commands =
            leftover_bytes > 0 && self.shard.clients().queue(id).is_some_and(|queue| queue.resume == Resume::AtTick);

        // A queued write keeps the buffer in which it arrived, so the memory of such buffers has grown.
        let has_written = self.shard.write_buffer_bytes() > write_bytes_before;
        connection.writer_inputs_left =
            if has_written { WRITER_INPUTS } else { connection.writer_inputs_left.saturating_sub(1) };

        // A read that may have filled the buffer may also have left bytes in the socket.
        let may_have_more = leftover_bytes > 0 || count >= READ_BYTES_MIN;

        // A client that has written lately will probably write again, and that write would wait for the next commit
        // round anyway. So defer reading from it, except within a large request, which must not wait a round for each
        // part. The shard names a time for the next poll only under a steady stream of writes (`rounds/mod.rs`).
        if connection.writer_inputs_left > 0 && !may_have_more && self.shard.next_poll_us().is_some() {
            self.deferred.push(connection.link.clone());
            return AfterReceive::Rest;
        }
        AfterReceive::Read
    }

    /// Passes a peer's messages to the shard. A peer is never deferred, and never under back-pressure.
    fn received_of_peer(
        &mut self,
        connection: &mut AcceptedConnection<L>,
        node: NodeId,
        link_number: u64,
        received: &mut ReceiveBuffer,
        now_us: u64,
    ) -> AfterReceive {
        // The host also calls with an empty buffer, right after the handshake. That is no activity of the link.
        if !received.filled().is_empty() {
            // A process sends only on one link. If two stay busy, two processes run as this node.
            let is_double = self.limits.links.note_activity(node.0, link_number, now_us);
            if is_double {
                self.shard.peers().note_double(node, now_us);
                if !connection.has_reported_double {
                    connection.has_reported_double = true;
                    self.notify(Notice::Double { node });
                }
            }

            match self.shard.peer_bytes(node, received.filled()) {
                Ok(taken_bytes) => received.consume(taken_bytes),
                Err(reason) => {
                    self.notify_refused(connection.from, format!("as node {node}: {reason}"));
                    return AfterReceive::Over;
                }
            }
        }

        self.limit_partial_frames(connection, received.filled().len());
        self.note_received_of_peer(received, &mut connection.freed_us, now_us);
        AfterReceive::Read
    }

    /// Records the bytes that are left in a connection's receive buffer. If all connections together have too many,
    /// closes the one with the most, which may be another one.
    #[inline]
    fn limit_partial_frames(&mut self, connection: &mut AcceptedConnection<L>, leftover_bytes: usize) {
        let partial_frames = &mut self.limits.partial_frames;
        let longest =
            partial_frames.note(&mut connection.partial_frame, leftover_bytes, &connection.link, connection.from);

        if let Some((link, from)) = longest {
            let reason = "incomplete frames use too much memory, and its frame was the longest";
            self.notify_refused(from, String::from(reason));
            self.command(HostCommand::Close(link));
        }
    }

    // The end of a connection.

    /// Logs why the host cannot serve a connection.
    pub fn refused(&mut self, connection: &AcceptedConnection<L>, reason: String) {
        self.notify_refused(connection.from, reason);
    }

    /// Releases a connection that has ended for any reason.
    pub fn left(&mut self, mut connection: AcceptedConnection<L>) {
        // Noting 0 bytes removes the connection's entry.
        self.limits.partial_frames.note(&mut connection.partial_frame, 0, &connection.link, connection.from);

        match connection.role {
            RemoteRole::Unknown => self.end_handshake(&connection),
            RemoteRole::Peer { node, link_number } => self.limits.links.end(node.0, link_number),
            RemoteRole::Client { id } => {
                self.shard.clients().close(id);
                self.clients[id.slot as usize] = None;
            }
        }

        self.limits.by_address.remove(connection.from);
    }

    /// Logs a refused connection. Beyond the rate limit it is only counted, so that retries cannot flood the log.
    fn notify_refused(&mut self, from: IpAddr, reason: String) {
        if self.limits.refused.allows() {
            self.notify(Notice::Refused { from, reason });
        }
    }

    /// Logs a closed connection, under a rate limit of its own.
    pub(super) fn notify_closed(&mut self, from: IpAddr, reason: String) {
        if self.limits.closed.allows() {
            self.notify(Notice::Closed { from, reason });
        }
    }
}

/// Whether the first line is incomplete, and still short enough to be an inline Redis command.
fn awaits_line_end(bytes: &[u8]) -> bool {
    bytes.len() < INLINE_BYTES_MAX && !bytes.contains(&b'\n')
}

/// Records the instance with which a peer has introduced itself, and returns whether the peer may be answered now.
///
/// A new founder must wait until its instance is durable here. This node can then refuse it if it comes back with a
/// wiped disk, also after a crash of its own (`shard/lifecycle/introductions.rs`).
fn record_introduction(board: &mut NodeBoard, node: NodeId, introduction: Introduction) -> bool {
    if board.topology().node(node).is_none() {
        return true; // it may be a member that this node does not know yet
    }
    board.introductions_mut().meet(node.0, introduction)
}
