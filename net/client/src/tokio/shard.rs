//! Drives a [`Conversation`] on a tokio socket.
//!
//! The caller sets the time limits. It must drop a connection on which it cancelled a call, because a frame may be half sent.

use ::tokio::io::{AsyncReadExt, AsyncWriteExt};
use ringraft_net::wire::{AdminReply, AdminRequest, Reply, Request, WatchEvent, Welcome};

use super::READ_BYTES;
use super::stream::NodeStream;
use crate::ConnectionError;
use crate::core::{Conversation, Destination, Polled};

/// A connection to one shard, without routing, retries or sessions. [`Connector::open`](super::Connector::open) makes one.
#[derive(Debug)]
pub struct ShardConnection {
    stream: NodeStream,
    conversation: Conversation,
    received_bytes: u64,
}

impl ShardConnection {
    pub(super) async fn greet(stream: NodeStream, to: Destination) -> Result<(Self, Welcome), ConnectionError> {
        let mut connection = Self { stream, conversation: Conversation::new(to), received_bytes: 0 };
        connection.send().await?;
        let welcome = connection.receive(Conversation::poll_welcome).await?;
        Ok((connection, welcome))
    }

    /// Sends a request once and returns the reply, even if that is a redirect.
    ///
    /// # Errors
    /// [`ConnectionError`].
    pub async fn request(&mut self, request: &Request) -> Result<Reply, ConnectionError> {
        self.conversation.request(request);
        self.send().await?;
        self.receive(Conversation::poll_reply).await
    }

    /// Sends an admin call once and returns the reply, even if that is a refusal.
    ///
    /// # Errors
    /// [`ConnectionError`].
    pub async fn administrate(&mut self, request: &AdminRequest) -> Result<AdminReply, ConnectionError> {
        self.conversation.administrate(request);
        self.send().await?;
        self.receive(Conversation::poll_admin_reply).await
    }

    /// Returns the shard's status as JSON text.
    ///
    /// # Errors
    /// [`ConnectionError`].
    pub async fn status(&mut self) -> Result<String, ConnectionError> {
        self.conversation.status();
        self.send().await?;
        self.receive(Conversation::poll_status).await
    }

    /// Gives access to the conversation, to queue frames that get no direct answer. [`Self::send`] sends them.
    pub(super) fn conversation(&mut self) -> &mut Conversation {
        &mut self.conversation
    }

    /// Returns an event with its correlation. Cancelling this wait loses no event.
    pub(super) async fn next_watch_event(&mut self) -> Result<(u32, WatchEvent), ConnectionError> {
        self.receive(Conversation::poll_numbered_watch_event).await
    }

    /// All bytes that the shard has sent, also those of an unfinished frame.
    pub(super) fn received_bytes(&self) -> u64 {
        self.received_bytes
    }

    pub(super) async fn send(&mut self) -> Result<(), ConnectionError> {
        self.stream.write_all(&self.conversation.take_outgoing()).await?;
        Ok(self.stream.flush().await?)
    }

    async fn receive<T>(&mut self, poll: fn(&mut Conversation) -> Polled<T>) -> Result<T, ConnectionError> {
        loop {
            if let Some(answer) = poll(&mut self.conversation)? {
                return Ok(answer);
            }
            let incoming = self.conversation.incoming();
            match self.stream.read(incoming.spare(READ_BYTES)).await? {
                0 => return Err(ConnectionError::Closed),
                count => {
                    incoming.fill(count);
                    self.received_bytes += count as u64;
                }
            }
        }
    }
}
