//! Accepts connections, reads from them, and hands the bytes to the [`ShardServer`](crate::server::ShardServer).
//!
//! Step 1 of a write: receiving.
//!
//! # The problem
//!
//! All connections of a shard share one thread, and its tasks are not preempted. Reading each socket as fast as it
//! delivers would let one client take all of the shard's time or memory. So after each read the server says how to go
//! on, and the connection's task does as it is told ([`Reading`]).
//!
//! ```text
//!   accept ──> handshake ──> pass the bytes to the server ──> Over ──> linger ──> close
//!             handshake.rs     ^       │
//!                              │       ├─ Peer      read as soon as bytes come
//!                              │       ├─ Prompt    the same, for a client
//!                              │       ├─ Deferred  leave the bytes in the socket until the next commit round is due
//!                              │       ├─ Blocked   a Redis command waits: try it again at the next tick
//!                              │       └─ Full      read nothing until replies were sent
//!                              └────────────┘
//! ```
//!
//! # An example
//!
//! A client sends 1 MiB at once, and each read returns 32 KiB. It is `Prompt`, and since the reads are long, each
//! follows the last without waiting. After every ninth read, more than 256 KiB have come, and the other tasks get to
//! run. If the client lets its replies pile up, it becomes `Full`, and its further requests stay in the kernel.
//!
//! # Invariants
//!
//! - The server is notified of the end of every connection that it knows, whatever the cause.
//! - The socket of a client is in an epoll set ([`SocketSet`]) only while it is `Prompt` or `Deferred`. The sets are
//!   level-triggered, so they would report input that nobody reads again and again.

use std::future::pending;
use std::io;
use std::net::TcpListener;
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use futures_lite::future::{or, yield_now, zip};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::connection::Connection;
use ringraft_net::socket::{self, SocketOptions};
use tracing::{debug, warn};

use super::handshake::{Greeted, Handshake, discard_input};
use super::{ConnectionHandle, ShardHost};
use crate::host::machine::clock::{now, now_us};
use crate::host::waiting::{Member, SocketSet, sleep, socket_ready, spawn};
use crate::server::{AcceptedConnection, AfterReceive, READ_BYTES_MIN, To};

/// Polling interval while waiting for space for another connection.
const FULL_PAUSE: Duration = Duration::from_millis(10);
/// Time for connections that were closed to release their slots.
const CLOSING_PAUSE: Duration = Duration::from_millis(1);
/// Pause after a failed `accept`.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// How long a client may read nothing, or acknowledge nothing, before the kernel ends its connection. It is far above
/// the limit between nodes, because a program may stand still in a debugger or while its machine swaps.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(600);
/// The most unsent bytes that the kernel buffers for a client, beyond the bytes in flight. This is enough to keep a
/// fast link busy between two turns.
const UNSENT_BYTES_MAX: u32 = 128 << 10;

/// A read of at least this many bytes is *long*. More bytes usually follow it.
const LONG_READ_BYTES: usize = READ_BYTES_MIN / 2;
/// A reader yields to the other tasks once a run of long reads has brought more than this many bytes.
const UNBROKEN_BYTES_MAX: usize = 256 << 10;

/// Accepts connections while the node runs, and starts a task for each.
pub(in crate::host) async fn accept_forever(host: Rc<ShardHost>, listener: &TcpListener) {
    loop {
        // Connections beyond the limit wait in the kernel's backlog. Silent connections must not keep them out, so the
        // server closes some whose handshake is overdue.
        if !host.server.borrow_mut().has_place() {
            let has_closed = host.server.borrow_mut().make_room(now_us());
            host.run_commands();
            sleep(if has_closed { CLOSING_PAUSE } else { FULL_PAUSE }).await;
            continue;
        }

        let stream = match Connection::accept(listener, &SocketOptions::default(), socket_ready).await {
            Ok(stream) => stream,
            // Another thread is ending the process, and says why.
            Err(_) if host.sockets.are_closed() => return pending().await,
            Err(error) => {
                warn!(%error, "cannot accept a connection; trying again");
                sleep(RETRY_PAUSE).await;
                continue;
            }
        };

        // A socket without addresses is already closed.
        let Ok(from) = stream.peer_address() else { continue };
        let Ok(to) = stream.local_address() else { continue };

        let link = ConnectionHandle::new(host.sockets.add(stream));
        let connection = host.server.borrow_mut().accepted(link.clone(), from, to.ip());
        spawn(run_connection(Rc::clone(&host), link, connection));
    }
}

/// The task of one connection, from its first byte to its end.
async fn run_connection(
    host: Rc<ShardHost>,
    link: ConnectionHandle,
    mut connection: AcceptedConnection<ConnectionHandle>,
) {
    let mut received = ReceiveBuffer::new();
    let handshake = Handshake { host: &host, link: &link, connection: &mut connection, received: &mut received };
    let greeted = handshake.run().await;

    let client = connection.client();
    let reading = async {
        match greeted {
            Ok(Greeted::Stays) => {
                // This guard counts the connection as one without TLS, until serving ends.
                let _plain = if link.stream().has_tls() { None } else { Some(host.node.tls.count_plain()) };

                // A connection must not outlive the identity that it has proved.
                let time_left = connection.proven().and_then(|proven| proven.time_left(SystemTime::now()));
                let expiry = sleep(time_left.unwrap_or(Duration::MAX));
                or(serve(&host, &link, &mut connection, received), expiry).await;
            }
            Ok(Greeted::HandedOver) => {
                // Do not hang up. The gateway has a duplicate of this socket, and a shutdown would end that too.
                host.server.borrow_mut().left(connection);
                return;
            }
            Ok(Greeted::Refused) => {} // the server has reported the reason
            Err(reason) => debug!(reason, "a connection ended during its handshake"),
        }

        host.server.borrow_mut().left(connection);
        link.hang_up(); // this also ends the writer
    };

    // Only a client needs a writer. Messages to a peer go over the link that this node has dialed (`peer.rs`).
    if let Some(client) = client {
        zip(reading, host.write_forever(&link, client)).await;
    } else {
        reading.await;
    }
}

/// Serves a connection from its handshake to its end. `received` holds the bytes that followed the handshake.
async fn serve(
    host: &ShardHost,
    link: &ConnectionHandle,
    connection: &mut AcceptedConnection<ConnectionHandle>,
    received: ReceiveBuffer,
) {
    // Only the handshake shows whether the socket is a peer's or a client's.
    if connection.client().is_none() {
        link.stream().with_descriptor(|socket| socket::retransmit_soon(&socket));
    } else if set_client_options(link.stream()).is_err() {
        return;
    }

    // The reader is gone before the lingering, and with it its buffer and its place in an epoll set.
    let reader = Reader { host, link, connection, received, member: None, last_read_bytes: 0, unbroken_bytes: 0 };
    reader.run().await;

    let stays_for = connection.stays_for();
    if !stays_for.is_zero() {
        linger(link, stays_for).await;
    }
}

fn set_client_options(stream: &Connection) -> io::Result<()> {
    let bounded = stream.with_descriptor(|socket| socket::bound_unsent(&socket, UNSENT_BYTES_MAX));
    let options = SocketOptions { user_timeout: Some(CLIENT_TIMEOUT), ..SocketOptions::default() };
    stream.configure(&options).and(bounded)
}

/// Keeps a connection open after reading has ended, so that its last replies go out: for example, those to the requests
/// before a bad frame.
async fn linger(link: &ConnectionHandle, time: Duration) {
    let discarding = async {
        // Closing a socket with unread bytes would reset it, and discard the replies.
        discard_input(link).await;

        // A client that has closed its side may still read, so the end of its input does not shorten the time.
        pending::<()>().await;
    };
    or(discarding, sleep(time)).await;
}

/// How a reader goes on after the server has seen its bytes.
#[derive(Clone, Copy)]
enum Reading {
    /// The other side is a peer. The reader waits for the socket itself.
    Peer,
    /// The client in this connection slot is read as soon as it sends.
    Prompt { slot: u32 },
    /// The client has just written, and its next write would wait for a commit round anyway. Its bytes stay in the
    /// socket until the shard polls its clients. The head of `executor.rs` follows such a read.
    Deferred { slot: u32 },
    /// The buffer holds Redis commands that cannot run yet, for example behind a blocking one. The server must see them
    /// again, even if no more bytes come.
    Blocked,
    /// Back-pressure: the server takes no more requests until some replies were sent.
    Full,
    /// Nothing more is read.
    Over,
}

/// Reads one connection after its handshake.
struct Reader<'a> {
    host: &'a ShardHost,
    link: &'a ConnectionHandle,
    connection: &'a mut AcceptedConnection<ConnectionHandle>,
    /// The bytes that were read, and that the server has not consumed yet.
    received: ReceiveBuffer,
    /// `Some` while the socket is in an epoll set. Dropping it takes the socket out.
    member: Option<Member<'a>>,
    /// The bytes that the last read returned.
    last_read_bytes: usize,
    /// The bytes of the current run of long reads, since the reader last yielded.
    unbroken_bytes: usize,
}

impl<'a> Reader<'a> {
    /// Reads until the stream ends or fails, or the server wants no more.
    async fn run(mut self) {
        let host = self.host;
        let link = self.link;
        loop {
            // A read that finds bytes at once does not suspend the task, so a fast sender would let no other task run.
            self.unbroken_bytes = if self.was_read_long() { self.unbroken_bytes + self.last_read_bytes } else { 0 };
            if self.unbroken_bytes > UNBROKEN_BYTES_MAX {
                self.unbroken_bytes = 0;
                yield_now().await;
            }

            // The server comes before the read, because requests may have arrived together with the handshake.
            let read = match self.pass_to_server() {
                Reading::Peer => link.stream().read_some(&mut self.received, READ_BYTES_MIN).await,
                Reading::Prompt { slot } => {
                    let tries_at_once = self.was_read_long();
                    self.read_client(&host.prompt, slot, tries_at_once).await
                }
                Reading::Deferred { slot } => {
                    host.deferred.defer();
                    self.read_client(&host.deferred.sockets, slot, false).await
                }
                Reading::Blocked => {
                    self.member = None;

                    // Keep reading, to notice when the client closes the connection. But do not wait for bytes: the
                    // client may send none until it has the replies to the commands in the buffer.
                    let read = link.stream().read_now(&mut self.received, READ_BYTES_MIN);
                    let Some(read) = read.transpose() else {
                        link.wait_until_resumed().await; // at the next tick, at the latest
                        self.last_read_bytes = 0;
                        continue;
                    };
                    read
                }
                Reading::Full => {
                    self.member = None;

                    // If the client never reads its replies, the kernel ends the connection after `CLIENT_TIMEOUT`.
                    link.wait_until_resumed().await;
                    continue;
                }
                Reading::Over => return,
            };

            match read {
                Ok(0) | Err(_) => return,
                Ok(count) => self.last_read_bytes = count,
            }
        }
    }

    fn was_read_long(&self) -> bool {
        self.last_read_bytes >= LONG_READ_BYTES
    }

    /// Lets the server consume the buffer, and asks for a turn of the shard. Returns how to go on.
    fn pass_to_server(&mut self) -> Reading {
        // Read the clock after the bytes have arrived, because lease checks use this time.
        let now = now();
        let next =
            self.host.server.borrow_mut().received(self.connection, &mut self.received, self.last_read_bytes, now);
        self.host.work.raise();

        // A connection that was hung up has no more replies to wait for, so it is never `Blocked` or `Full`.
        match next {
            AfterReceive::Read if self.connection.has_blocked_commands && !self.link.has_ended() => Reading::Blocked,
            AfterReceive::Read | AfterReceive::Rest => match self.connection.client() {
                Some(To::Client(id)) if next == AfterReceive::Rest => Reading::Deferred { slot: id.slot },
                Some(To::Client(id)) => Reading::Prompt { slot: id.slot },
                _ => Reading::Peer,
            },
            AfterReceive::Full if !self.link.has_ended() => Reading::Full,
            AfterReceive::Full | AfterReceive::Over => Reading::Over,
        }
    }

    /// Moves a client's socket into `set`, and reads once the set reports input. With `tries_at_once`, the first try
    /// does not wait for the set.
    async fn read_client(&mut self, set: &'a SocketSet, slot: u32, tries_at_once: bool) -> io::Result<usize> {
        let stream = self.link.stream();
        let readable = &self.link.0.readable;

        // The socket stays in its set between reads, because a move costs two system calls.
        let is_in_set = self.member.as_ref().is_some_and(|member| member.is_of(set));
        if !is_in_set {
            match set.add(stream, slot, readable) {
                Ok(member) => self.member = Some(member),
                Err(error) => {
                    self.host.server.borrow_mut().refused(self.connection, format!("epoll: {error}"));
                    return Err(error);
                }
            }
        }

        if tries_at_once {
            readable.raise();
        }
        loop {
            readable.wait().await;
            if let Some(count) = stream.read_now(&mut self.received, READ_BYTES_MIN)? {
                return Ok(count);
            }
        }
    }
}
