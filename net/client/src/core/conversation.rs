//! A conversation with one shard: requests, admin calls, status and watches, without routing, retries or sessions.
//!
//! A driver makes a call, sends [`Conversation::take_outgoing`], and then feeds [`Conversation::incoming`] until the
//! matching `poll_` method returns the answer.
//!
//! Invariant: only the latest call gets an answer. A late answer to an earlier call is dropped.

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::limits::Limits;
use ringraft_net::wire::{self, AdminReply, AdminRequest, Reply, Request, WatchEvent, WatchRequest, Welcome};

use super::protocol::{ClientProtocol, Decoded, Destination, NodeMessage, ProtocolError};

/// An answer, or `None` if more bytes are needed.
pub type Polled<T> = Result<Option<T>, ProtocolError>;

/// The state of one connection to one shard. It carries either one call at a time or any number of watches.
#[derive(Debug)]
pub struct Conversation {
    protocol: ClientProtocol,
    incoming: ReceiveBuffer,
    outgoing: Vec<u8>,
    /// The number of the latest call.
    correlation: u32,
}

impl Conversation {
    /// Creates a conversation and queues its greeting. [`Self::poll_welcome`] returns the answer.
    #[must_use]
    pub fn new(to: Destination) -> Self {
        let (protocol, mut outgoing) = (ClientProtocol::new(to), Vec::new());
        protocol.greet(&mut outgoing);
        Self { protocol, incoming: ReceiveBuffer::new(), outgoing, correlation: 0 }
    }

    /// Takes the bytes that the driver must send.
    pub fn take_outgoing(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.outgoing)
    }

    /// The buffer into which the driver reads.
    pub fn incoming(&mut self) -> &mut ReceiveBuffer {
        &mut self.incoming
    }

    /// Queues a request. [`Self::poll_reply`] returns the answer.
    pub fn request(&mut self, request: &Request) {
        let correlation = self.next_correlation();
        request.append_frame(&mut self.outgoing, correlation);
    }

    /// Queues an admin call. [`Self::poll_admin_reply`] returns the answer.
    pub fn administrate(&mut self, request: &AdminRequest) {
        self.administrate_within(request, None);
    }

    /// Like [`Self::administrate`], for a caller that knows how long it will wait.
    pub(crate) fn administrate_within(&mut self, request: &AdminRequest, timeout: Option<std::time::Duration>) {
        let correlation = self.next_correlation();
        wire::append_admin_request(request, timeout, &mut self.outgoing, correlation);
    }

    /// Queues a status request. [`Self::poll_status`] returns the answer.
    pub fn status(&mut self) {
        let correlation = self.next_correlation();
        wire::append_status(&mut self.outgoing, correlation);
    }

    /// Like [`Self::status`], and asks for the shard's traffic too.
    pub(crate) fn status_with_traffic(&mut self) {
        let correlation = self.next_correlation();
        wire::append_status_with_traffic(&mut self.outgoing, correlation);
    }

    /// Starts to watch a group. [`Self::poll_watch_event`] returns the events of all watched groups.
    pub fn watch(&mut self, request: &WatchRequest) {
        self.watch_as(request.group, request);
    }

    /// Starts a watch under the given correlation id, which distinguishes several watches of the same group.
    pub(crate) fn watch_as(&mut self, correlation: u32, request: &WatchRequest) {
        request.append_frame(&mut self.outgoing, correlation);
    }

    /// Ends the watch with this correlation. Events that are on their way still arrive.
    pub(crate) fn unwatch(&mut self, correlation: u32) {
        wire::append_unwatch(&mut self.outgoing, correlation);
    }

    /// Returns the answer to the greeting.
    pub fn poll_welcome(&mut self) -> Polled<Welcome> {
        let welcome = self.poll("a hello", |message| match message {
            NodeMessage::Welcome(welcome) => Some(*welcome),
            _ => None,
        })?;
        match welcome {
            Some(Welcome { topology, .. }) if topology.shards == 0 || topology.groups == 0 => {
                Err(ProtocolError::EmptyTopology)
            }
            welcome => Ok(welcome),
        }
    }

    /// Returns the answer to a request.
    pub fn poll_reply(&mut self) -> Polled<Reply> {
        self.poll("a request", |message| match message {
            NodeMessage::Reply(reply) => Some(reply.to_owned_reply()),
            _ => None,
        })
    }

    /// Returns the answer to an admin call.
    pub fn poll_admin_reply(&mut self) -> Polled<AdminReply> {
        self.poll("an admin request", |message| match message {
            NodeMessage::Admin(reply) => Some(*reply),
            _ => None,
        })
    }

    /// Returns the shard's status as JSON text.
    pub fn poll_status(&mut self) -> Polled<String> {
        self.poll("a status request", |message| match message {
            NodeMessage::Status(json) => Some(json.to_owned()),
            _ => None,
        })
    }

    /// Returns the next event of any watched group.
    pub fn poll_watch_event(&mut self) -> Polled<WatchEvent> {
        Ok(self.poll_numbered_watch_event()?.map(|(_, event)| event))
    }

    /// Like [`Self::poll_watch_event`], but also returns the correlation of the event's watch.
    pub(crate) fn poll_numbered_watch_event(&mut self) -> Polled<(u32, WatchEvent)> {
        self.poll("a watch", |message| match message {
            NodeMessage::Watch(correlation, event) => Some((correlation, *event)),
            _ => None,
        })
    }

    fn next_correlation(&mut self) -> u32 {
        self.correlation = self.correlation.wrapping_add(1);
        self.correlation
    }

    /// Skips late answers. The next message must then be one that `expected` accepts.
    fn poll<T>(&mut self, call: &'static str, expected: fn(NodeMessage<'_>) -> Option<T>) -> Polled<T> {
        while let Some(decoded) = self.protocol.decode(self.incoming.filled(), &Limits::CLIENT)? {
            let Decoded { message, kind, correlation, total_bytes } = decoded;
            let is_answer = matches!(message, NodeMessage::Reply(_) | NodeMessage::Admin(_) | NodeMessage::Status(_));
            let is_late = is_answer && correlation != self.correlation;
            let answer = expected(message);
            self.incoming.consume(total_bytes);
            if !is_late {
                return answer.map(Some).ok_or(ProtocolError::WrongAnswer { call, kind });
            }
        }
        Ok(None)
    }
}
