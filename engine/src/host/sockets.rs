//! The open sockets of each shard, so that a node that ends can close them before anything else.
//!
//! # The problem
//!
//! Followers elect at once when their leader's links have closed and its port refuses connections (`shard/links.rs`),
//! and clients turn to another node when their connection ends. But Linux frees the memory of a process before it
//! closes its sockets, which takes about 300 ms for 3 GiB. A shard that has failed also waits up to 3 s for the other
//! shards to stop.
//!
//! So a shard that ends closes its sockets itself. After a panic or a stall the shard cannot do that, and the thread
//! that ends the process does it for all shards, while some of them still run. Both use `shutdown`: it ends a
//! connection whoever else holds the socket, such as io_uring, and leaves the descriptor to its owner.
//!
//! # Invariants
//!
//! - A shard's port refuses connections only after all its connections have ended, and later ones end before their
//!   first byte. So the shard acknowledges nothing and serves no read from then on, even if its thread still runs.
//! - Only the sockets of shards are touched. Standard error may be a socket, and the gateway finishes its requests.
//! - A shard takes its lock only when a connection begins or ends, and nobody else takes it while the node serves.
//!
//! The one `unsafe` line borrows the descriptor of a connection that belongs to another thread.

use std::collections::BTreeSet;
use std::net::TcpListener;
use std::os::fd::{AsRawFd, BorrowedFd, RawFd};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use ringraft_net::connection::Connection;
use rustix::net::{Shutdown, shutdown};

/// How often a process that ends tries to take a lock, with [`LOCK_PAUSE`] between the tries.
const LOCK_TRIES: u32 = 100;
const LOCK_PAUSE: Duration = Duration::from_millis(1);

/// The sockets of all shards that have begun to listen. It is static, because a panic can come from any thread.
static SHARDS: Mutex<Vec<ShardSockets>> = Mutex::new(Vec::new());

/// The listener and the connections of one shard.
#[derive(Clone)]
pub(super) struct ShardSockets(Arc<Mutex<OpenSockets>>);

struct OpenSockets {
    /// `None` once the sockets are closed.
    listener: Option<Arc<TcpListener>>,
    /// The descriptor of each [`ListedConnection`].
    connections: BTreeSet<RawFd>,
}

/// A connection that ends when the sockets of its shard are closed.
pub(super) struct ListedConnection {
    stream: Connection,
    sockets: ShardSockets,
}

impl ShardSockets {
    /// The sockets of a shard that has just begun to listen.
    pub(super) fn new(listener: Arc<TcpListener>) -> Self {
        let open = OpenSockets { listener: Some(listener), connections: BTreeSet::new() };
        let sockets = Self(Arc::new(Mutex::new(open)));
        SHARDS.lock().unwrap_or_else(PoisonError::into_inner).push(sockets.clone());
        sockets
    }

    /// Lists a new connection. Call it before anything is sent.
    pub(super) fn add(&self, stream: Connection) -> ListedConnection {
        let mut open = self.lock();
        open.connections.insert(descriptor_of(&stream));

        // A shard goes on accepting and dialing while another thread ends the process.
        if open.listener.is_none() {
            stream.close();
        }
        ListedConnection { stream, sockets: self.clone() }
    }

    /// Ends all connections, and stops listening.
    pub(super) fn close(&self) {
        self.lock().close();
    }

    pub(super) fn are_closed(&self) -> bool {
        self.lock().listener.is_none()
    }

    fn lock(&self) -> MutexGuard<'_, OpenSockets> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl OpenSockets {
    #[allow(unsafe_code)]
    fn close(&mut self) {
        let Some(listener) = self.listener.take() else { return };

        for descriptor in &self.connections {
            // SAFETY: a `ListedConnection` keeps its descriptor open until it has taken it out of this set, for which it
            // needs the lock that the caller holds.
            let socket = unsafe { BorrowedFd::borrow_raw(*descriptor) };
            _ = shutdown(socket, Shutdown::Both); // it fails if the connection has ended already
        }

        // The port comes last, because its refusal tells the peers that this shard serves nobody.
        _ = shutdown(&listener, Shutdown::Both);
    }
}

impl ListedConnection {
    pub(super) fn stream(&self) -> &Connection {
        &self.stream
    }
}

impl Drop for ListedConnection {
    fn drop(&mut self) {
        self.sockets.lock().connections.remove(&descriptor_of(&self.stream));
    }
}

fn descriptor_of(stream: &Connection) -> RawFd {
    stream.with_descriptor(|socket| socket.as_raw_fd())
}

/// Closes the sockets of all shards, from any thread, because the process is about to exit.
pub(super) fn close_all() {
    let Some(shards) = lock_soon(&SHARDS) else { return };
    for sockets in shards.iter() {
        if let Some(mut open) = lock_soon(&sockets.0) {
            open.close();
        }
    }
}

/// Takes a lock, unless it stays taken. Its holder may be the thread that has stalled or panicked, and the process must
/// exit all the same. The kernel then closes the sockets.
fn lock_soon<T>(mutex: &Mutex<T>) -> Option<MutexGuard<'_, T>> {
    for _ in 0..LOCK_TRIES {
        if let Ok(guard) = mutex.try_lock() {
            return Some(guard);
        }
        thread::sleep(LOCK_PAUSE);
    }
    None
}

#[cfg(test)]
mod tests {
    use std::io::{ErrorKind, Read, Write};
    use std::net::TcpStream;

    use futures_lite::future::block_on;
    use ringraft_net::socket::SocketOptions;

    use super::*;

    fn listening() -> (Arc<TcpListener>, ShardSockets) {
        let listener = Arc::new(TcpListener::bind("127.0.0.1:0").unwrap());
        (Arc::clone(&listener), ShardSockets::new(listener))
    }

    /// Both ends of a new connection.
    fn connect(listener: &TcpListener) -> (TcpStream, Connection) {
        let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        client.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        let accepted = block_on(Connection::accept(listener, &SocketOptions::default(), |_, _| Box::pin(async {})));
        (client, accepted.unwrap())
    }

    #[test]
    fn a_shard_whose_port_refuses_can_send_nothing_more() {
        let (listener, sockets) = listening();
        let (mut client, early) = connect(&listener);
        let (_late_client, late) = connect(&listener);
        let early = sockets.add(early);
        assert_eq!(early.stream().try_write(b"reply").unwrap(), 5);

        thread::scope(|scope| _ = scope.spawn(|| sockets.close()));
        let refused = TcpStream::connect(listener.local_addr().unwrap()).unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
        assert!(early.stream().try_write(b"more").is_err());
        assert!(sockets.add(late).stream().try_write(b"more").is_err());

        let mut received = String::new();
        client.read_to_string(&mut received).unwrap();
        assert_eq!(received, "reply", "what was sent before still arrives");
    }

    #[test]
    fn a_connection_that_the_gateway_has_taken_stays_open() {
        let (listener, sockets) = listening();
        let (_client, accepted) = connect(&listener);
        let listed = sockets.add(accepted.clone());
        let duplicate = accepted.with_descriptor(|socket| socket.try_clone_to_owned()).unwrap();
        drop(listed);

        sockets.close();
        TcpStream::from(duplicate).write_all(b"reply").unwrap();
    }

    #[test]
    fn a_lock_that_stays_taken_keeps_no_process_from_ending() {
        let mutex = Mutex::new(());
        let _held = mutex.lock().unwrap();
        assert!(lock_soon(&mutex).is_none());
    }
}
