//! Outgoing links to peers: one task per link executes the steps that the [`ShardServer`](crate::server::ShardServer)
//! decides.
//!
//! Invariants: names are resolved on a separate thread. Connecting and the handshake have deadlines.

use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use futures_lite::future::{or, zip};
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::connection::Connection;
use ringraft_net::socket::{SocketOptions, bound_unsent, retransmit_soon};

use super::handshake::{in_time, read_more};
use super::{ConnectionHandle, ShardHost};
use crate::host::lookup::Lookup;
use crate::host::waiting::{sleep, socket_ready};
use crate::server::{AfterGreeting, SenderId, SenderStep, To};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Size of the read that detects a closed link. After the handshake, peers never send on a connection they accepted.
const NOTHING_BYTES: usize = 64;
/// The most unsent bytes that the kernel buffers for a link, beyond the bytes in flight. The limit is needed because a
/// heartbeat cannot overtake the entries in that buffer.
const UNSENT_BYTES_MAX: u32 = 256 << 10;

/// Keeps the link to a peer up for as long as the sender has another step.
pub(super) async fn link_forever(host: Rc<ShardHost>, sender: SenderId) {
    let mut asked: Option<Lookup> = None;
    loop {
        let step = host.server.borrow_mut().next_step(sender);
        match step {
            SenderStep::Resolve(name) => {
                let name = host.node.moved.get(&name).unwrap_or(&name);
                let lookup = asked.take().unwrap_or_else(|| Lookup::begin(name));
                let found = lookup.answer(LOOKUP_TIMEOUT).await;
                asked = found.is_none().then_some(lookup);
                host.server.borrow_mut().found(sender, found, &mut host.node.board());
            }
            SenderStep::Connect(address) => {
                if let Some(link) = connect(&host, sender, address).await {
                    host.serve_link(sender, link).await;
                }
            }
            SenderStep::Pause(time) => sleep(time).await,
            SenderStep::End => return,
        }
    }
}

/// Connects and runs the handshake. Returns `None` on failure, of which the server has then been notified.
async fn connect(host: &ShardHost, sender: SenderId, address: SocketAddr) -> Option<ConnectionHandle> {
    let failed = |reason: String| host.server.borrow_mut().failed(sender, reason, &mut host.node.board());
    let timeout = async {
        sleep(CONNECT_TIMEOUT).await;
        Err(io::ErrorKind::TimedOut.into())
    };
    let link = match or(Connection::connect(address, &SocketOptions::default(), socket_ready), timeout).await {
        Ok(stream) => {
            stream.with_descriptor(|socket| retransmit_soon(&socket));
            ConnectionHandle::new(host.sockets.add(stream))
        }
        Err(error) => {
            if error.kind() == io::ErrorKind::ConnectionRefused {
                host.server.borrow_mut().port_is_closed(sender);
                host.work.raise();
            }
            failed(format!("cannot connect to {address}: {error}"));
            return None;
        }
    };
    let answered = in_time(greet(host, sender, &link)).await;
    if answered == Ok(true) {
        return Some(link);
    }
    link.hang_up();
    if let Err(reason) = answered {
        failed(reason);
    }
    None
}

/// The dialing side's handshake. Returns whether the link is up.
async fn greet(host: &ShardHost, sender: SenderId, link: &ConnectionHandle) -> Result<bool, String> {
    let (mut hello, mut received) = (Vec::new(), ReceiveBuffer::new());
    link.stream()
        .with_descriptor(|socket| bound_unsent(&socket, UNSENT_BYTES_MAX))
        .map_err(|error| error.to_string())?;
    if let Some(session) = host.node.tls.dialing(Some(sender.node.0)).map_err(|error| error.to_string())? {
        link.stream().secure(session, &mut received).await.map_err(|error| format!("TLS: {error}"))?;
    }
    if !host.server.borrow_mut().connected(sender, link.clone(), &host.node.board(), &mut hello) {
        return Ok(false);
    }
    link.stream().write_all(&hello).await.map_err(|error| error.to_string())?;
    loop {
        read_more(link, &mut received).await?;
        let answered = host.server.borrow_mut().answered(sender, received.filled(), &mut host.node.board());
        match answered {
            AfterGreeting::Read => {}
            AfterGreeting::Up => {
                host.node.wake_housekeeping(); // a founder may participate once its peers have admitted it
                return Ok(true);
            }
            AfterGreeting::Over => return Ok(false),
        }
    }
}

impl ShardHost {
    /// Serves an established link until it breaks.
    async fn serve_link(&self, sender: SenderId, link: ConnectionHandle) {
        self.work.raise();
        zip(watch(&link), self.write_forever(&link, To::Peer(sender))).await;
        self.server.borrow_mut().lost(sender);
        self.work.raise();
    }
}

/// Waits for the other side to close.
async fn watch(link: &ConnectionHandle) {
    let mut nothing = ReceiveBuffer::new();
    let _ = link.stream().read_some(&mut nothing, NOTHING_BYTES).await; // any input ends the link
    link.hang_up();
}
