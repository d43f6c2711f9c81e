//! Drives a [`Watcher`] with tokio: one task for the watch, and one for each of its links.
//!
//! ```text
//!   WatchStream ◀── bounded channel ── watch task: Watcher ◀── bounded channel ── link tasks: one socket each
//! ```
//!
//! Invariants: the channels bound the memory, in messages and in bytes. If nobody reads the stream, back-pressure stops the
//! watch task, then the links, then the nodes. Dropping the stream ends all tasks. A link to a node that has stopped
//! answering ends after twice [`SILENCE`], even if its socket stays open.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use crate::limits::KEY_BYTES_MAX;
use crate::tls::Tls;
use crate::wire::{RefusalCode, WatchEvent, WatchRequest};
use ::tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use ::tokio::time::{Instant, sleep, sleep_until, timeout};

use super::Client;
use super::shard::ShardConnection;
use super::stream::NodeStream;
use crate::client_library::core::{Destination, WatchAction, WatchLinkId, Watcher, micros};
use crate::client_library::watch::{Change, WatchFrom, WatchMessage};
use crate::client_library::{Address, ClientError, ConnectionError};

/// The most messages that wait in a stream.
const MESSAGES_MAX: usize = 1_024;
/// The most bytes of keys and values that wait in a stream, unless a single message is larger.
const MESSAGES_BYTES_MAX: usize = 1 << 20;
/// The most events that wait between the links and the watch task.
const EVENTS_MAX: usize = 16;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// After this time without an event, a link sends a probe. It waits as long for the answer.
const SILENCE: Duration = Duration::from_secs(3);
/// A probe is a watch of this group. No cluster has it, so every shard refuses it at once.
const PROBED_GROUP: u32 = u32::MAX;

/// What the watch task sends to the stream.
#[derive(Debug)]
enum StreamItem {
    /// The permit holds the message's share of [`MESSAGES_BYTES_MAX`] until it is read.
    Message {
        message: WatchMessage,
        resume_at: u64,
        _permit: Option<OwnedSemaphorePermit>,
    },
    Advanced {
        group: u32,
        index: u64,
    },
    Failed(ClientError),
}

/// The messages of a watch. Dropping it ends the watch.
#[derive(Debug)]
pub struct WatchStream {
    items: mpsc::Receiver<StreamItem>,
    positions: BTreeMap<u32, u64>,
}

impl WatchStream {
    /// Waits for the next message. Returns `None` after an error has ended the watch. Cancelling the wait loses no message.
    ///
    /// # Errors
    /// The client was closed, the cluster refuses the watch, a node sent malformed changes, or the patience of
    /// [`Client::watch_within`] is used up.
    pub async fn next(&mut self) -> Option<Result<WatchMessage, ClientError>> {
        loop {
            match self.items.recv().await? {
                StreamItem::Message { message, resume_at, .. } => {
                    let (WatchMessage::Change(Change { group, .. })
                    | WatchMessage::Compacted { group, .. }
                    | WatchMessage::Started { group, .. }) = message;
                    self.positions.insert(group, resume_at);
                    return Some(Ok(message));
                }
                StreamItem::Advanced { group, index } => _ = self.positions.insert(group, index),
                StreamItem::Failed(error) => return Some(Err(error)),
            }
        }
    }

    /// Returns where each group resumes after the messages read so far, for [`WatchFrom::Positions`].
    ///
    /// A watch that resumes there misses no change. If only some changes of an entry were read, it reports those again.
    /// A group that is watched from now on has no position until its [`WatchMessage::Started`] is read.
    #[must_use]
    pub fn positions(&self) -> &BTreeMap<u32, u64> {
        &self.positions
    }
}

impl Client {
    /// Reports every change of the keys that begin with `prefix`, starting at `from`.
    /// It returns before the nodes have started the watch; see [`WatchFrom::Now`].
    /// While no node serves the watch, it waits, however long that takes.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn watch(&self, prefix: impl Into<Vec<u8>>, from: WatchFrom) -> Result<WatchStream, ClientError> {
        self.watch_within(prefix, from, Duration::MAX).await
    }

    /// Like [`Client::watch`], but the watch ends with an error when no node has served one of its groups for `patience`.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn watch_within(
        &self,
        prefix: impl Into<Vec<u8>>,
        from: WatchFrom,
        patience: Duration,
    ) -> Result<WatchStream, ClientError> {
        let prefix = prefix.into();
        if prefix.len() > KEY_BYTES_MAX {
            let message = format!("a prefix has {} bytes, at most {KEY_BYTES_MAX} are allowed", prefix.len());
            return Err(ClientError::BadRequest { message });
        }
        let info = self.known_info().await?;
        let starts = (0..info.groups).map(|group| (group, from.of_group(group)));
        let positions = starts.filter(|(_, index)| *index > 0).collect();
        let (stream, items) = mpsc::channel(MESSAGES_MAX);
        let (event_sender, events) = mpsc::channel(EVENTS_MAX);
        let mut task = WatchTask {
            client: self.clone(),
            requests_max: info.groups as usize + 1,
            probe: WatchRequest { group: PROBED_GROUP, from: 0, prefix: prefix.clone() },
            watcher: Watcher::new(info, prefix, &from, 0).with_patience(micros(patience)),
            links: BTreeMap::new(),
            event_sender,
            events,
            stream,
            room: Arc::new(Semaphore::new(MESSAGES_BYTES_MAX)),
        };
        ::tokio::spawn(async move {
            if let Err(error) = task.run().await {
                // The stream may have been dropped.
                let _ = task.stream.send(StreamItem::Failed(error)).await;
            }
        });
        Ok(WatchStream { items, positions })
    }
}

enum LinkEvent {
    Received(WatchLinkId, WatchEvent),
    /// The error is set if the node refused this client.
    Closed(WatchLinkId, Option<ClientError>),
}

struct WatchTask {
    client: Client,
    watcher: Watcher,
    /// It has the prefix of the watch, because a node audits a prefix that the user may not read.
    probe: WatchRequest,
    /// Dropping a sender closes its link.
    links: BTreeMap<WatchLinkId, mpsc::Sender<WatchRequest>>,
    /// The capacity of a link's queue. Each group has at most one request in it.
    requests_max: usize,
    event_sender: mpsc::Sender<LinkEvent>,
    events: mpsc::Receiver<LinkEvent>,
    stream: mpsc::Sender<StreamItem>,
    room: Arc<Semaphore>,
}

impl WatchTask {
    /// Runs until the stream is dropped or the watch fails.
    async fn run(&mut self) -> Result<(), ClientError> {
        let start = Instant::now();
        let now_us = || micros(start.elapsed());
        loop {
            if self.watcher.needs_cluster_info(now_us()) {
                self.watcher.set_cluster_info(self.client.info().await?);
            }
            self.watcher.tick(now_us());
            while let Some(action) = self.watcher.poll_action() {
                self.perform(action).await?;
            }
            ::tokio::select! {
                () = self.stream.closed() => return Ok(()),
                () = sleep_until(start + Duration::from_micros(self.watcher.next_deadline_us())) => {}
                Some(event) = self.events.recv() => match event {
                    LinkEvent::Received(link, event) => self.watcher.receive(link, event, now_us())?,
                    LinkEvent::Closed(link, refusal) => {
                        self.links.remove(&link);
                        self.watcher.closed(link, refusal, now_us())?;
                    }
                },
            }
        }
    }

    async fn perform(&mut self, action: WatchAction) -> Result<(), ClientError> {
        match action {
            WatchAction::Connect(id, address, to) => {
                let (sender, requests) = mpsc::channel(self.requests_max);
                self.links.insert(id, sender);
                let link = LinkTask {
                    id,
                    requests,
                    events: self.event_sender.clone(),
                    probe: self.probe.clone(),
                    probed_at_bytes: None,
                };
                ::tokio::spawn(link.run(address, to, self.client.tls.clone()));
            }
            WatchAction::Send(id, request) => {
                if self.links.get(&id).is_some_and(|link| link.try_send(request).is_err()) {
                    // The link reports its end, and the watcher then asks another node.
                    self.links.remove(&id);
                }
            }
            WatchAction::Close(id) => _ = self.links.remove(&id),
            WatchAction::RefreshTopology { fresh_us } => self.client.look(Duration::from_micros(fresh_us)).await?,
            WatchAction::Deliver(message, resume_at) => {
                let bytes = match &message {
                    WatchMessage::Change(change) => change.key.len() + change.value.as_ref().map_or(0, Vec::len),
                    _ => 0,
                };
                let permit = Arc::clone(&self.room).acquire_many_owned(bytes.min(MESSAGES_BYTES_MAX) as u32).await;
                self.deliver(StreamItem::Message { message, resume_at, _permit: permit.ok() }).await?;
            }
            WatchAction::Advance { group, index } => self.deliver(StreamItem::Advanced { group, index }).await?,
        }
        Ok(())
    }

    async fn deliver(&self, item: StreamItem) -> Result<(), ClientError> {
        self.stream.send(item).await.map_err(|_| ClientError::Closed { outcome_unknown: false })
    }
}

struct LinkTask {
    id: WatchLinkId,
    requests: mpsc::Receiver<WatchRequest>,
    events: mpsc::Sender<LinkEvent>,
    probe: WatchRequest,
    /// The bytes that the connection had received when the last probe was sent.
    probed_at_bytes: Option<u64>,
}

impl LinkTask {
    async fn run(mut self, address: Address, to: Destination, tls: Tls) {
        let connect = async {
            let stream = NodeStream::to(&address, &tls).await.map_err(|_| None)?;
            ShardConnection::greet(stream, to).await.map_err(refusal_in)
        };
        let refusal = match timeout(CONNECT_TIMEOUT, connect).await {
            Ok(Ok((mut connection, _))) => {
                while self.relay(&mut connection).await.is_some() {}
                None
            }
            Ok(Err(refusal)) => refusal,
            Err(_) => None,
        };
        // The watch may have ended.
        let _ = self.events.send(LinkEvent::Closed(self.id, refusal)).await;
    }

    /// Passes on one request or one event. Returns `None` when the socket breaks, the node does not answer a probe, or
    /// the watch drops the link.
    async fn relay(&mut self, connection: &mut ShardConnection) -> Option<()> {
        ::tokio::select! {
            request = self.requests.recv() => connection.watch(&request?).await.ok(),
            event = connection.next_watch_event() => {
                self.events.send(LinkEvent::Received(self.id, event.ok()?)).await.ok()
            }
            () = sleep(SILENCE) => {
                let received = connection.received_bytes();
                if self.probed_at_bytes.replace(received) == Some(received) {
                    return None;
                }
                connection.watch(&self.probe).await.ok()
            }
        }
    }
}

/// Returns the refusal if a greeting failed because the node does not accept this client.
fn refusal_in(error: ConnectionError) -> Option<ClientError> {
    match error {
        ConnectionError::Protocol(error) => error.lasting_refusal(),
        ConnectionError::Io(error) if error.kind() == ErrorKind::PermissionDenied => {
            Some(ClientError::Refused { code: RefusalCode::Credentials, message: error.to_string() })
        }
        _ => None,
    }
}
