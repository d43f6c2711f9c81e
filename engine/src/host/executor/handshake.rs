//! Runs the handshake of an accepted connection: everything before its first request or Raft message.
//!
//! One port serves peers, native clients and Redis clients, with or without TLS, and sometimes HTTP too. Only the first
//! bytes show who is there. The server judges them ([`Greeting`]), and this file does the reading, writing and waiting.
//!
//! ```text
//!   Silent ── HTTP, and the gateway takes the socket ──────────────────────────────> HandedOver
//!     │
//!     │ the first bytes; if they begin TLS: its handshake, and a certificate or a token
//!     v
//!   Begun ──┬─ the server needs more bytes, or more time: ask it again
//!           ├─ the server admits the other side: send the answer ──────────────────> Stays
//!           └─ the server refuses it: send the refusal ────────────────────────────> Refused
//! ```
//!
//! The server can also refuse a connection that is still silent, for example because the node is stopping.
//!
//! `peer.rs` has the handshake of the side that dials, and shares [`in_time`] and [`read_more`].
//!
//! # Invariants
//!
//! - A handshake has a deadline.
//! - A socket goes to the gateway only with all its bytes unread.
//! - A connection that has sent nothing gets no refusal, because its protocol is unknown.

use std::io;
use std::time::{Duration, SystemTime};

use futures_lite::future::{or, yield_now};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::protocols::Opening;
use ringraft_net::redis;
use ringraft_net::tls::{FIRST_BYTE, Mode, Proven, Token, TokenError};

use super::{ConnectionHandle, ShardHost};
use crate::host::machine::clock::now_us;
use crate::host::waiting::sleep;
use crate::server::{AcceptedConnection, Greeting, Proof, READ_BYTES_MIN};

/// Timeout of a handshake, unless [`TLS_TIMEOUT`] applies.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout of the handshake of an accepted connection, if this node accepts TLS. It is long because a client that is
/// short of CPU and opens many connections works on all of them at once. If slots are short, a slow handshake is closed
/// earlier.
const TLS_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause before the server is asked again, after it has answered [`Greeting::Wait`].
const WAIT_PAUSE: Duration = Duration::from_millis(5);
/// How long to wait for the first bytes of a client that is refused at once.
const FIRST_BYTES_TIMEOUT: Duration = Duration::from_millis(20);
/// Time that a refused client gets to finish sending.
const LAST_BYTES_TIMEOUT: Duration = Duration::from_millis(100);
/// Minimum free buffer space for one read of a handshake.
const HANDSHAKE_READ_BYTES: usize = 4 << 10;
/// This many of the first bytes decide whether a connection is one for the gateway.
const PEEK_BYTES: usize = 128;

/// How a handshake has ended.
pub(super) enum Greeted {
    /// The other side is a client or a peer of this shard.
    Stays,
    /// The server has refused the connection, or the deadline has passed. The server logs the reason.
    Refused,
    /// The gateway has the socket.
    HandedOver,
}

/// Whether a handshake has read anything.
#[derive(Clone, Copy)]
enum Stage {
    /// All bytes are still in the socket, so the protocol is unknown.
    Silent,
    /// The first bytes were read.
    Begun,
}

/// The handshake of one accepted connection.
pub(super) struct Handshake<'a> {
    pub(super) host: &'a ShardHost,
    pub(super) link: &'a ConnectionHandle,
    pub(super) connection: &'a mut AcceptedConnection<ConnectionHandle>,
    /// Afterwards, this holds the bytes that followed the handshake.
    pub(super) received: &'a mut ReceiveBuffer,
}

impl Handshake<'_> {
    /// Runs the handshake until it ends or its deadline passes.
    ///
    /// # Errors
    /// The connection broke, or its TLS handshake failed or was not allowed.
    pub(super) async fn run(mut self) -> Result<Greeted, String> {
        let timeout = if self.host.node.tls.mode() == Mode::Off { HANDSHAKE_TIMEOUT } else { TLS_TIMEOUT };
        let deadline = async {
            sleep(timeout).await;
            None
        };
        let ended = or(async { Some(self.greet().await) }, deadline).await;
        if let Some(greeted) = ended {
            return greeted;
        }

        let reason = format!("it has not finished its handshake within {timeout:?}");
        self.host.server.borrow_mut().refused(self.connection, reason);
        Ok(Greeted::Refused)
    }

    /// Shows the server the bytes so far and does what it asks, until it has decided.
    async fn greet(&mut self) -> Result<Greeted, String> {
        let host = self.host;
        let mut answer = Vec::new();
        let mut stage = Stage::Silent;
        loop {
            // The first call comes before any read. From then on the server counts the handshake as unfinished, and can
            // close a silent connection to make space for another.
            let greeting =
                host.server.borrow_mut().greet(self.connection, self.received, &mut &*host.node, now_us(), &mut answer);

            match (greeting, stage) {
                (Greeting::Read, Stage::Silent) => {
                    // This must come before the first read, because the gateway gets only the socket.
                    if self.try_hand_over().await.map_err(|error| error.to_string())? {
                        return Ok(Greeted::HandedOver);
                    }

                    read_more(self.link, self.received).await?;
                    stage = Stage::Begun;

                    let proof = self.authenticate().await?;
                    self.connection.prove(proof);
                }
                (Greeting::Read, Stage::Begun) => read_more(self.link, self.received).await?,
                (Greeting::Wait, _) => {
                    // The access permissions are not known yet, or the introduction of a peer is not durable yet. The
                    // housekeeping thread writes the latter. No other thread may wake a task, so this one polls.
                    host.node.wake_housekeeping();
                    sleep(WAIT_PAUSE).await;
                }
                (Greeting::Stays, _) => {
                    self.send(&answer).await?;
                    return Ok(Greeted::Stays);
                }
                (Greeting::Refused, Stage::Silent) => {
                    // Send no refusal: a client that is about to start TLS could not read it.
                    if host.node.tls.mode() != Mode::Off {
                        return Ok(Greeted::Refused);
                    }

                    // The first bytes show in which protocol to refuse, so ask the server again with them. Without
                    // them, its answer is empty.
                    self.read_briefly().await;
                    if self.received.filled().is_empty() {
                        return self.refuse(&answer).await;
                    }
                    stage = Stage::Begun;
                }
                (Greeting::Refused, Stage::Begun) => return self.refuse(&answer).await,
            }
        }
    }

    /// Gives the connection to the gateway, if that shares this port and the client speaks HTTP. Returns whether the
    /// gateway has taken it.
    async fn try_hand_over(&mut self) -> io::Result<bool> {
        // The gateway can share only the port of the first shard.
        if self.host.repair.shard != 0 {
            return Ok(false);
        }
        let Some(to_gateway) = self.host.node.to_gateway.as_ref() else { return Ok(false) };

        let mut first = [0; PEEK_BYTES];
        let count = self.link.stream().peek(&mut first).await?;
        if !Opening::of(&first[..count]).is_http() {
            return Ok(false);
        }

        let duplicate = self.link.stream().with_descriptor(|socket| socket.try_clone_to_owned())?;
        let is_taken = to_gateway(duplicate.into());

        // If the gateway is full, the server refuses the connection. It does not wait for room, because it would hold
        // one of the shard's connection slots meanwhile.
        self.connection.finds_gateway_full = !is_taken;
        Ok(is_taken)
    }

    /// Finds out who the other side is, and switches to TLS if its first bytes start a TLS handshake. The server
    /// decides whether the proof is enough.
    async fn authenticate(&mut self) -> Result<Proof, String> {
        let tls = &self.host.node.tls;
        let starts_tls = self.received.filled().first() == Some(&FIRST_BYTE);
        if !starts_tls {
            return Ok(if tls.mode() == Mode::Require { Proof::Missing } else { Proof::NotAsked });
        }

        // The cryptography of a TLS handshake blocks the shard, so the server limits their rate for each address.
        let pause = self.host.server.borrow_mut().handshake_pause(self.connection, now_us());
        let Some(pause) = pause else { return Err(String::from("too many TLS handshakes from one address")) };
        if !pause.is_zero() {
            sleep(pause).await;
        }

        let Some(session) = tls.accepting().map_err(|error| error.to_string())? else {
            return Ok(Proof::NotAsked); // TLS is off, so the server gets the bytes as they are
        };
        if let Err(error) = self.link.stream().secure(session, self.received).await {
            let reason = format!("TLS: {error}");
            self.host.server.borrow_mut().refused(self.connection, reason.clone());
            return Err(reason);
        }

        match self.link.stream().proven() {
            Some(certified) => Ok(Proof::Given(certified)),
            None => self.read_token().await,
        }
    }

    /// Reads the token that a client without a certificate must send first.
    async fn read_token(&mut self) -> Result<Proof, String> {
        loop {
            match first_token(self.received.filled(), SystemTime::now()) {
                Ok(Some((proven, token_bytes))) => {
                    self.received.consume(token_bytes);
                    return Ok(Proof::Given(proven));
                }
                Ok(None) => read_more(self.link, self.received).await?,
                Err(error) => return Ok(Proof::Wrong(error)),
            }
        }
    }

    /// Reads the first bytes if they come soon. A connection that breaks counts as silent.
    async fn read_briefly(&mut self) {
        let read = async { _ = read_more(self.link, self.received).await };
        or(read, sleep(FIRST_BYTES_TIMEOUT)).await;
    }

    /// Sends a refusal, and sees to it that the other side can still read it after the close.
    async fn refuse(&self, refusal: &[u8]) -> Result<Greeted, String> {
        self.send(refusal).await?;

        // Closing a socket with unread bytes resets it and discards the refusal. A body, or the bytes that follow a
        // token, may still be in flight.
        let opening = Opening::of(self.received.filled());
        let may_send_more = self.link.stream().has_tls() || opening.is_http() || opening.is_redis();
        if may_send_more {
            or(discard_input(self.link), sleep(LAST_BYTES_TIMEOUT)).await;
        }
        Ok(Greeted::Refused)
    }

    async fn send(&self, answer: &[u8]) -> Result<(), String> {
        self.link.stream().write_all(answer).await.map_err(|error| error.to_string())
    }
}

/// The identity that the token at the start of `bytes` proves, and the number of bytes to consume. `Ok(None)` means
/// that more bytes are needed.
fn first_token(bytes: &[u8], now: SystemTime) -> Result<Option<(Proven, usize)>, TokenError> {
    if !Opening::of(bytes).is_redis() {
        return Token::first_of(bytes, now);
    }

    // A Redis client sends its token in `AUTH` or `HELLO`. That command stays in the buffer, for the shard to answer.
    let Some(token) = redis::first_token(bytes)? else { return Ok(None) };
    Ok(Some((token.proven(now)?, 0)))
}

/// Runs the handshake of a dialed connection with a timeout.
pub(super) async fn in_time<T>(handshake: impl Future<Output = Result<T, String>>) -> Result<T, String> {
    let timeout = async {
        sleep(HANDSHAKE_TIMEOUT).await;
        Err(format!("no handshake within {HANDSHAKE_TIMEOUT:?}"))
    };
    or(handshake, timeout).await
}

/// Reads more of a handshake.
pub(super) async fn read_more(link: &ConnectionHandle, received: &mut ReceiveBuffer) -> Result<(), String> {
    match link.stream().read_some(received, HANDSHAKE_READ_BYTES).await {
        Ok(0) => Err(String::from("the other side closed the connection during the handshake")),
        Ok(_) => Ok(()),
        Err(error) => Err(error.to_string()),
    }
}

/// Reads and discards input until the stream ends. The caller bounds the time.
pub(super) async fn discard_input(link: &ConnectionHandle) {
    let mut received = ReceiveBuffer::new();
    while let Ok(1..) = link.stream().read_some(&mut received, READ_BYTES_MIN).await {
        received.clear();
        yield_now().await; // a flood of input must not keep the other tasks from running
    }
}
