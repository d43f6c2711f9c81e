//! Reads from accepted connections and hands the bytes to the [`ShardServer`](crate::server::ShardServer), which decides
//! what to do next.
//!
//! Data path 1/9.
//! Invariants: a handshake has a deadline. The server is notified of the end of every connection, whatever the cause.

use std::io;
use std::net::TcpListener;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use futures_lite::future::{or, zip};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::internal::{Connection, Opening};
use ringraft_net::redis;
use ringraft_net::socket::{self, SocketOptions};
use ringraft_net::tls::{FIRST_BYTE, Mode, Token};
use tracing::{debug, warn};

use super::{ConnectionHandle, ShardHost};
use crate::host::machine::clock::{now, now_us};
use crate::host::waiting::{Member, sleep, socket_ready, spawn};
use crate::server::{AcceptedConnection, AfterReceive, Greeting, Proof, READ_BYTES_MIN, To};

/// Polling interval while waiting for an introduction to become durable.
const HOUSEKEEPING_PAUSE: Duration = Duration::from_millis(5);
/// Polling interval while waiting for space for another connection.
const FULL_PAUSE: Duration = Duration::from_millis(10);
/// Time for connections that were closed to release their slots.
const CLOSING_PAUSE: Duration = Duration::from_millis(1);
/// Pause after a failed `accept`.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// Time that a refused client gets to finish sending.
const LAST_WORDS: Duration = Duration::from_millis(100);
/// How long to wait for the first bytes of a client that is refused at once. They show in which protocol to refuse it.
const FIRST_WORDS: Duration = Duration::from_millis(20);
/// Timeout of a handshake, unless [`TLS_TIMEOUT`] applies.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout of the handshake of an accepted connection, if this node accepts TLS. It is long because a client that is
/// short of CPU and opens many connections works on all of them at once. If slots are short, a slow handshake is closed
/// earlier.
const TLS_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a client may read nothing, or acknowledge nothing, before the kernel ends its connection. It is far above
/// the limit between nodes, because a program may stand still in a debugger or while its machine swaps.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(600);
/// The most unsent bytes that the kernel buffers for a client, beyond the bytes in flight. This is enough to keep a
/// fast link busy between two turns.
const UNSENT_BYTES_MAX: u32 = 128 << 10;
/// The reader of a connection that sends without a pause yields to the other tasks after this many bytes.
const UNBROKEN_BYTES_MAX: usize = 256 << 10;
pub(super) const HANDSHAKE_READ_BYTES: usize = 4 << 10;

/// Accepts connections while the node runs. Connections beyond the limit wait in the kernel's backlog, until the server
/// has made space by closing silent connections.
pub(in crate::host) async fn accept_forever(host: Rc<ShardHost>, listener: TcpListener) {
    loop {
        if !host.server.borrow_mut().has_place() {
            let has_closed = host.server.borrow_mut().make_room(now_us());
            host.obey();
            sleep(if has_closed { CLOSING_PAUSE } else { FULL_PAUSE }).await;
            continue;
        }
        let stream = match Connection::accept(&listener, &SocketOptions::default(), socket_ready).await {
            Ok(stream) => stream,
            Err(error) => {
                warn!(%error, "cannot accept a connection; trying again");
                sleep(RETRY_PAUSE).await;
                continue;
            }
        };
        let (Ok(from), Ok(to)) = (stream.peer_address(), stream.local_address()) else { continue }; // already closed
        let link = ConnectionHandle::new(stream);
        let connection = host.server.borrow_mut().accepted(link.clone(), from.ip(), to.ip());
        spawn(welcome(Rc::clone(&host), link, connection));
    }
}

/// Serves a connection from its first frame to its end.
async fn welcome(host: Rc<ShardHost>, link: ConnectionHandle, mut connection: AcceptedConnection<ConnectionHandle>) {
    let mut received = ReceiveBuffer::new();
    let (timeout, mut is_late) =
        (if host.node.tls.mode() == Mode::Off { HANDSHAKE_TIMEOUT } else { TLS_TIMEOUT }, false);
    let late = async {
        sleep(timeout).await;
        is_late = true;
        Ok(Greeted::Refused)
    };
    let greeted = or(greet(&host, &link, &mut connection, &mut received), late).await;
    if is_late {
        host.server.borrow_mut().refused(&connection, format!("it has not finished its handshake within {timeout:?}"));
    }
    let client = connection.client();
    let reading = async {
        match greeted {
            Ok(Greeted::Stays) => {
                let _plain = (!link.stream().has_tls()).then(|| host.node.tls.count_plain());
                let time_left = connection.proven().and_then(|proven| proven.time_left(SystemTime::now()));
                or(host.serve(&link, &mut connection, received), sleep(time_left.unwrap_or(Duration::MAX))).await;
            }
            Ok(Greeted::HandedOver) => return host.server.borrow_mut().left(connection),
            Ok(Greeted::Refused) => {} // the server has reported the reason
            Err(reason) => debug!(reason, "a connection ended during its handshake"),
        }
        host.server.borrow_mut().left(connection);
        link.hang_up();
    };
    match client {
        Some(client) => _ = zip(reading, host.write_forever(&link, client)).await,
        None => reading.await,
    }
}

/// Runs a handshake with a timeout.
pub(super) async fn in_time<T>(handshake: impl Future<Output = Result<T, String>>) -> Result<T, String> {
    let timeout = async {
        sleep(HANDSHAKE_TIMEOUT).await;
        Err(format!("no handshake within {HANDSHAKE_TIMEOUT:?}"))
    };
    or(handshake, timeout).await
}

/// How a handshake has ended.
enum Greeted {
    Stays,
    Refused,
    /// The gateway has the socket now, so it must not be shut down.
    HandedOver,
}

/// Gives a connection to the gateway, if that shares this port and the client speaks HTTP. The first bytes are only
/// peeked at. If the gateway is full, the connection is refused, because while it waited here it would occupy one of
/// the shard's connection slots.
async fn hand_over(
    host: &ShardHost,
    link: &ConnectionHandle,
    connection: &mut AcceptedConnection<ConnectionHandle>,
) -> io::Result<bool> {
    if host.repair.shard != 0 {
        return Ok(false);
    }
    let Some(to_gateway) = host.node.to_gateway.as_ref() else { return Ok(false) };
    let mut first = [0; 128];
    let count = link.stream().peek(&mut first).await?;
    if !Opening::of(&first[..count]).is_http() {
        return Ok(false);
    }
    let is_taken = to_gateway(link.stream().with_descriptor(|socket| socket.try_clone_to_owned())?.into());
    connection.finds_gateway_full = !is_taken;
    Ok(is_taken)
}

/// Reads the first frames and answers them.
async fn greet(
    host: &ShardHost,
    link: &ConnectionHandle,
    connection: &mut AcceptedConnection<ConnectionHandle>,
    received: &mut ReceiveBuffer,
) -> Result<Greeted, String> {
    let (mut answer, mut is_begun) = (Vec::new(), false);
    loop {
        let greeting = host.server.borrow_mut().greet(connection, received, &mut &*host.node, now_us(), &mut answer);
        match greeting {
            Greeting::Read
                if !is_begun && hand_over(host, link, connection).await.map_err(|error| error.to_string())? =>
            {
                return Ok(Greeted::HandedOver);
            }
            Greeting::Read => {
                read_first(link, received).await?;
                if !std::mem::replace(&mut is_begun, true) {
                    let proof = prove(host, link, connection, received).await?;
                    connection.prove(proof);
                }
            }
            Greeting::Wait => {
                host.node.wake_housekeeping();
                sleep(HOUSEKEEPING_PAUSE).await;
            }
            // Send no refusal: a client that is about to start TLS could not read it.
            Greeting::Refused if !is_begun && host.node.tls.mode() != Mode::Off => return Ok(Greeted::Refused),
            // The first bytes show in which protocol to refuse.
            Greeting::Refused if !is_begun && has_spoken(link, received).await => is_begun = true,
            Greeting::Stays | Greeting::Refused => {
                link.stream().write_all(&answer).await.map_err(|error| error.to_string())?;
                if greeting == Greeting::Stays {
                    return Ok(Greeted::Stays);
                }
                let opening = Opening::of(received.filled());
                if link.stream().has_tls() || opening.is_http() || opening.is_redis() {
                    // Closing a socket with unread bytes resets it and discards the refusal. A body, or the bytes that follow
                    // a token, may still be in flight.
                    or(discard(link), sleep(LAST_WORDS)).await;
                }
                return Ok(Greeted::Refused);
            }
        }
    }
}

async fn has_spoken(link: &ConnectionHandle, received: &mut ReceiveBuffer) -> bool {
    or(async { _ = read_first(link, received).await }, sleep(FIRST_WORDS)).await;
    !received.filled().is_empty()
}

/// Authenticates the other side from its first bytes. Switches to TLS if they start a TLS handshake.
async fn prove(
    host: &ShardHost,
    link: &ConnectionHandle,
    connection: &AcceptedConnection<ConnectionHandle>,
    received: &mut ReceiveBuffer,
) -> Result<Proof, String> {
    let tls = &host.node.tls;
    if received.filled().first() != Some(&FIRST_BYTE) {
        return Ok(if tls.mode() == Mode::Require { Proof::Missing } else { Proof::NotAsked });
    }
    let pause = host.server.borrow_mut().handshake_pause(connection, now_us());
    match pause {
        Some(pause) if pause.is_zero() => {}
        Some(pause) => sleep(pause).await,
        None => return Err(String::from("too many TLS handshakes from one address")),
    }
    let Some(session) = tls.accepting().map_err(|error| error.to_string())? else { return Ok(Proof::NotAsked) };
    if let Err(error) = link.stream().secure(session, received).await {
        let reason = format!("TLS: {error}");
        host.server.borrow_mut().refused(connection, reason.clone());
        return Err(reason);
    }
    if let Some(proven) = link.stream().proven() {
        return Ok(Proof::Given(proven));
    }
    loop {
        let (bytes, now) = (received.filled(), SystemTime::now());
        let first = if Opening::of(bytes).is_redis() {
            let token = redis::first_token(bytes);
            token.and_then(|token| token.map(|token| Ok((token.proven(now)?, 0))).transpose()) // the shard answers it
        } else {
            Token::first_of(bytes, now)
        };
        match first {
            Ok(Some((proven, taken))) => {
                received.consume(taken);
                return Ok(Proof::Given(proven));
            }
            Ok(None) => read_first(link, received).await?,
            Err(error) => return Ok(Proof::Wrong(error)),
        }
    }
}

/// Reads more of a handshake.
pub(super) async fn read_first(link: &ConnectionHandle, received: &mut ReceiveBuffer) -> Result<(), String> {
    match link.stream().read_some(received, HANDSHAKE_READ_BYTES).await {
        Ok(0) => Err(String::from("the other side closed the connection during the handshake")),
        Ok(_) => Ok(()),
        Err(error) => Err(error.to_string()),
    }
}

impl ShardHost {
    /// Serves a connection from its handshake to its end. `received` holds the bytes that followed the handshake.
    async fn serve(
        &self,
        link: &ConnectionHandle,
        connection: &mut AcceptedConnection<ConnectionHandle>,
        mut received: ReceiveBuffer,
    ) {
        if connection.client().is_some() {
            let options = SocketOptions { user_timeout: Some(CLIENT_TIMEOUT), ..SocketOptions::default() };
            let bounded = link.stream().with_descriptor(|socket| socket::bound_unsent(&socket, UNSENT_BYTES_MAX));
            if link.stream().configure(&options).and(bounded).is_err() {
                return;
            }
        }
        let (mut count, mut member) = (0, None::<Member<'_>>);
        let mut unbroken_bytes = 0;
        loop {
            // Yield now and then during a run of large reads, because a read that finds bytes at once lets no other
            // task run.
            unbroken_bytes = if count >= READ_BYTES_MIN / 2 { unbroken_bytes + count } else { 0 };
            if unbroken_bytes > UNBROKEN_BYTES_MAX {
                unbroken_bytes = 0;
                futures_lite::future::yield_now().await;
            }
            let now = now(); // read the clock after the bytes arrive: lease checks use this time
            let taken = self.server.borrow_mut().received(connection, &mut received, count, now);
            self.work.raise();
            let read = match taken {
                // Keep reading a blocked client once per tick, to notice when it closes the connection.
                AfterReceive::Read if connection.has_deferred && !link.has_ended() => {
                    member = None;
                    let Some(read) = link.stream().read_now(&mut received, READ_BYTES_MIN).transpose() else {
                        link.relieved().await;
                        count = 0;
                        continue;
                    };
                    read
                }
                AfterReceive::Read | AfterReceive::Rest => match connection.client() {
                    Some(To::Client(id)) => {
                        let is_deferred = taken == AfterReceive::Rest;
                        self.is_deferring.set(self.is_deferring.get() || is_deferred);
                        let set = if is_deferred { &self.deferred } else { &self.prompt };
                        if !member.as_ref().is_some_and(|member| member.is_of(set)) {
                            match set.add(link.stream(), id.slot, &link.0.readable) {
                                Ok(added) => member = Some(added),
                                Err(error) => {
                                    break self.server.borrow_mut().refused(connection, format!("epoll: {error}"));
                                }
                            }
                        }
                        read_client(link, &mut received, !is_deferred && count >= READ_BYTES_MIN / 2).await
                    }
                    _ => link.stream().read_some(&mut received, READ_BYTES_MIN).await,
                },
                AfterReceive::Full if !link.has_ended() => {
                    // Back-pressure: read no more requests until the client reads its replies. If it never does, the
                    // kernel ends the connection.
                    member = None;
                    link.relieved().await;
                    continue;
                }
                AfterReceive::Full | AfterReceive::Over => break,
            };
            match read {
                Ok(0) | Err(_) => break,
                Ok(read) => count = read,
            }
        }
        drop((received, member));
        let stays_for = connection.stays_for();
        if !stays_for.is_zero() {
            // Let replies that precede a bad frame go out. Closing a socket with unread bytes would discard them.
            or(async { _ = zip(discard(link), std::future::pending::<()>()).await }, sleep(stays_for)).await;
        }
    }
}

/// Reads and discards all input.
async fn discard(link: &ConnectionHandle) {
    let mut received = ReceiveBuffer::new();
    while let Ok(1..) = link.stream().read_some(&mut received, READ_BYTES_MIN).await {
        received.clear();
        futures_lite::future::yield_now().await;
    }
}

/// Reads from a client once its epoll set reports input. If the previous read `was_long`, tries at once, because more
/// bytes usually follow.
async fn read_client(link: &ConnectionHandle, received: &mut ReceiveBuffer, was_long: bool) -> io::Result<usize> {
    if was_long {
        link.0.readable.raise();
    }
    loop {
        link.0.readable.wait().await;
        if let Some(count) = link.stream().read_now(received, READ_BYTES_MIN)? {
            return Ok(count);
        }
    }
}
