//! Drives a [`Conversation`] on a blocking socket. It needs neither a runtime nor a thread.
//!
//! Invariant: every wait for the socket has a time limit.

use std::time::Duration;

use ringraft_net::handshake::HandshakeError;
use ringraft_net::tls::Tls;
use ringraft_net::wire::{AdminReply, AdminRequest, Reply, Request, Welcome};

use super::stream::BlockingStream;
use crate::ConnectionError;
use crate::core::{Conversation, Destination, Polled, ProtocolError};

/// A connection to one shard, without routing, retries or sessions.
#[derive(Debug)]
pub struct ShardConnection {
    stream: BlockingStream,
    conversation: Conversation,
    timeout: Duration,
}

impl ShardConnection {
    /// Connects to the shard at `address` and performs the handshake. `timeout` limits each wait, also in later calls.
    ///
    /// # Errors
    /// Nothing answers at `address`, or the shard refuses this client.
    pub fn open(address: &str, tls: &Tls, timeout: Duration) -> Result<(Self, Welcome), ConnectionError> {
        let stream = BlockingStream::connect(address, tls, timeout)?;
        let mut connection = Self { stream, conversation: Conversation::new(Destination::any_shard(None)), timeout };
        connection.send()?;
        match connection.receive(Conversation::poll_welcome) {
            Ok(welcome) => Ok((connection, welcome)),
            // Unwrap the handshake error. The command line prints these errors, and users need the cause, not the
            // protocol step.
            Err(ConnectionError::Protocol(ProtocolError::Handshake(error))) => Err(match error {
                HandshakeError::Refused(refused) => ConnectionError::Refused(refused),
                HandshakeError::Frame(error) => ProtocolError::Frame(error).into(),
                HandshakeError::Wire(error) => ProtocolError::Wire(error).into(),
                other => ProtocolError::Handshake(other).into(),
            }),
            Err(error) => Err(error),
        }
    }

    /// Sets how long later calls wait for a silent shard.
    ///
    /// # Errors
    /// `timeout` is zero.
    pub fn set_timeout(&mut self, timeout: Duration) -> Result<(), ConnectionError> {
        self.stream.set_read_timeout(timeout).inspect(|()| self.timeout = timeout)
    }

    /// Sends a request once and returns the reply, even if that is a redirect.
    ///
    /// # Errors
    /// [`ConnectionError`].
    pub fn request(&mut self, request: &Request) -> Result<Reply, ConnectionError> {
        self.conversation.request(request);
        self.send()?;
        self.receive(Conversation::poll_reply)
    }

    /// Sends an admin call once and returns the reply, even if that is a refusal.
    ///
    /// # Errors
    /// [`ConnectionError`].
    pub fn administrate(&mut self, request: &AdminRequest) -> Result<AdminReply, ConnectionError> {
        self.conversation.administrate_within(request, Some(self.timeout));
        self.send()?;
        self.receive(Conversation::poll_admin_reply)
    }

    /// Returns the shard's status as JSON text.
    ///
    /// # Errors
    /// [`ConnectionError`].
    pub fn status(&mut self) -> Result<String, ConnectionError> {
        self.conversation.status();
        self.send()?;
        self.receive(Conversation::poll_status)
    }

    /// Like [`Self::status`], with the data of `ringraft top`.
    #[doc(hidden)]
    pub fn status_with_traffic(&mut self) -> Result<String, ConnectionError> {
        self.conversation.status_with_traffic();
        self.send()?;
        self.receive(Conversation::poll_status)
    }

    fn send(&mut self) -> Result<(), ConnectionError> {
        self.stream.send(&self.conversation.take_outgoing())
    }

    fn receive<T>(&mut self, poll: fn(&mut Conversation) -> Polled<T>) -> Result<T, ConnectionError> {
        loop {
            if let Some(answer) = poll(&mut self.conversation)? {
                return Ok(answer);
            }
            self.stream.receive(self.conversation.incoming())?;
        }
    }
}
