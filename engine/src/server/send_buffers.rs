//! Outgoing bytes: one send per connection and turn, and the remainder that the socket does not accept at once.
//!
//! Steps 6b and 9 of a write: replication, and the reply.
//!
//! ```text
//!   a turn ─> next_outgoing ─> one write ──> sent      all of it: done
//!                                             │        some: the rest is kept, and the connection has a writer now
//!                          next_unsent <──────┘        the writer goes on until nothing is left
//! ```
//! Invariants: peers are served first, because client replies depend on their acknowledgements. A connection's bytes
//! leave in order: while it has a writer, turns do not send on it. A client that does not read its replies is
//! disconnected.

use std::net::IpAddr;

use super::{SenderId, ShardServer};
use crate::ports::clients::ConnectionId;

/// The recipient of outgoing bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum To {
    /// The peer of a sender.
    Peer(SenderId),
    /// A client.
    Client(ConnectionId),
}

/// Bytes for one connection.
#[derive(Debug)]
pub struct OutgoingBuffer<L> {
    /// The connection.
    pub link: L,
    /// The recipient.
    pub to: To,
    rest: Rest,
}

impl<L> OutgoingBuffer<L> {
    /// The bytes that remain to be sent.
    #[must_use]
    pub fn unsent(&self) -> &[u8] {
        &self.rest.bytes[self.rest.start..]
    }

    /// Whether nothing was sent yet, so that the bytes start at a frame boundary.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.rest.start == 0
    }
}

/// A buffer, and the offset of its first unsent byte.
#[derive(Debug)]
pub(super) struct Rest {
    pub(super) bytes: Vec<u8>,
    start: usize,
}

impl Rest {
    fn all(bytes: Vec<u8>) -> Self {
        Self { bytes, start: 0 }
    }
}

/// Bytes that a connection's socket did not accept.
#[derive(Debug, Default)]
pub(super) struct Unsent {
    pub(super) rest: Option<Rest>,
    /// Whether the writer task is active. It sends the remainder and everything queued meanwhile.
    pub(super) has_writer: bool,
}

/// The sending side of a client's connection.
#[derive(Debug)]
pub(super) struct ClientSender<L> {
    pub(super) id: ConnectionId,
    pub(super) link: L,
    pub(super) from: IpAddr,
    /// The buffer of the last send, kept for reuse.
    spare: Vec<u8>,
    /// The memory of the buffer that is being sent.
    lent_bytes: usize,
    unsent: Unsent,
    /// The length and the capacity of the connection's receive buffer.
    pub(super) received: (usize, usize),
    /// The bytes in the socket when the kernel was last asked, plus the bytes handed out for sending since.
    pub(super) socket_bytes: u64,
}

impl<L> ClientSender<L> {
    pub(super) fn new(id: ConnectionId, link: L, from: IpAddr) -> Self {
        Self {
            id,
            link,
            from,
            spare: Vec::new(),
            lent_bytes: 0,
            unsent: Unsent::default(),
            received: (0, 0),
            socket_bytes: 0,
        }
    }

    /// The capacities of the buffer that is being sent and of the spare buffer. With `frees`, the spare one is freed
    /// first.
    pub(super) fn sending_bytes(&mut self, frees: bool) -> (usize, usize) {
        if frees {
            self.spare = Vec::new();
        }
        (self.lent_bytes, self.spare.capacity())
    }
}

impl<L: Clone> ShardServer<L> {
    /// The next output of the turn. Write as much as the socket accepts without blocking, then report the count to
    /// [`ShardServer::sent`].
    pub fn next_outgoing(&mut self) -> Option<OutgoingBuffer<L>> {
        if self.shard.fatal().is_some() {
            return None;
        }
        while let Some(node) = self.shard.peers().next_dirty() {
            let sender = self.senders.iter().find(|sender| sender.id.node == node && !sender.unsent.has_writer);
            if let Some(buffer) = sender.map(|sender| sender.id).and_then(|id| self.queued_for_peer(id)) {
                return Some(buffer);
            }
        }
        while let Some(id) = self.shard.clients().next_dirty() {
            let has_writer = self.client(id).is_none_or(|client| client.unsent.has_writer);
            if !has_writer && let Some(buffer) = self.queued_for_client(id) {
                return Some(buffer);
            }
        }
        None
    }

    /// Records that `count` bytes of a buffer were sent. Returns `false` if the connection's writer must send the rest,
    /// which it gets from [`ShardServer::next_unsent`].
    pub fn sent(&mut self, mut buffer: OutgoingBuffer<L>, count: usize) -> bool {
        self.shard.note_sent(count);
        buffer.rest.start += count;
        if buffer.rest.start >= buffer.rest.bytes.len() {
            self.take_back(buffer);
            return true;
        }
        let unsent = match buffer.to {
            To::Peer(id) => self.sender(id).map(|sender| &mut sender.unsent),
            To::Client(id) => self.client(id).map(|client| &mut client.unsent),
        };
        match unsent {
            Some(unsent) => *unsent = Unsent { rest: Some(buffer.rest), has_writer: true },
            None => self.take_back(buffer), // the connection is closed
        }
        false
    }

    /// The connection of a buffer is broken.
    pub fn not_sent(&mut self, buffer: OutgoingBuffer<L>) {
        self.take_back(buffer);
    }

    /// The next bytes for a connection's writer: first the remainder, then the bytes queued meanwhile. After `None`,
    /// turns send on the connection again.
    pub fn next_unsent(&mut self, to: To) -> Option<OutgoingBuffer<L>> {
        if self.shard.fatal().is_some() {
            return None; // the reply could be wrong
        }
        match to {
            To::Peer(id) => {
                let sender = self.sender(id)?;
                if let Some(rest) = sender.unsent.rest.take() {
                    return Some(OutgoingBuffer { link: sender.link()?, to, rest });
                }
                let next = self.queued_for_peer(id);
                self.sender(id)?.unsent.has_writer = next.is_some();
                next
            }
            To::Client(id) => {
                let client = self.client(id)?;
                if let Some(rest) = client.unsent.rest.take() {
                    return Some(OutgoingBuffer { link: client.link.clone(), to, rest });
                }
                let next = self.queued_for_client(id);
                self.client(id)?.unsent.has_writer = next.is_some();
                next
            }
        }
    }

    pub(super) fn client(&mut self, id: ConnectionId) -> Option<&mut ClientSender<L>> {
        self.clients.get_mut(id.slot as usize)?.as_mut().filter(|client| client.id == id)
    }

    fn queued_for_peer(&mut self, id: SenderId) -> Option<OutgoingBuffer<L>> {
        let link = self.sender(id)?.link()?;
        let bytes = self.shard.peers().take_outgoing(id.node)?;
        Some(OutgoingBuffer { link, to: To::Peer(id), rest: Rest::all(bytes) })
    }

    fn queued_for_client(&mut self, id: ConnectionId) -> Option<OutgoingBuffer<L>> {
        let client = self.client(id)?;
        let (link, from, mut bytes) = (client.link.clone(), client.from, std::mem::take(&mut client.spare));
        if !self.shard.clients().take_outgoing(id, &mut bytes) {
            self.notify_closed(from, String::from("it does not read its replies: twice reply_bytes_max are waiting"));
            self.reset(link);
            return None;
        }
        if bytes.is_empty() {
            self.client(id)?.spare = bytes;
            return None;
        }
        let client = self.client(id)?;
        client.lent_bytes = bytes.capacity();
        client.socket_bytes += bytes.len() as u64;
        Some(OutgoingBuffer { link, to: To::Client(id), rest: Rest::all(bytes) })
    }

    /// Recycles a buffer.
    fn take_back(&mut self, buffer: OutgoingBuffer<L>) {
        let mut bytes = buffer.rest.bytes;
        match buffer.to {
            To::Peer(id) => self.shard.peers().give_back(id.node, bytes),
            To::Client(id) => {
                bytes.clear();
                if let Some(client) = self.client(id) {
                    client.spare = bytes;
                    client.lent_bytes = 0;
                }
            }
        }
    }
}
