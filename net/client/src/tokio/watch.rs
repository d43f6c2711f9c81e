//! Drives a [`Watcher`] with tokio: one task for each watch. `watch_links.rs` has the sockets.
//!
//! ```text
//!   WatchStream ◀── bounded channel ── watch task: Watcher ◀── inbox ── link tasks
//! ```
//!
//! Invariants: the channel bounds the memory, in messages and in bytes. If nobody reads the stream, the watch task stops, and
//! its links drop the watch once its inbox is full. Dropping the stream ends the task.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ::tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use ::tokio::time::{Instant, sleep_until};
use ringraft_net::limits::KEY_BYTES_MAX;

use super::Client;
use super::watch_links::{EventSpace, Inbox, LinkEvent, Subscription};
use crate::ClientError;
use crate::core::{WatchAction, WatchLinkId, Watcher, micros};
use crate::watch::{Change, WatchFrom, WatchMessage};

/// The most messages that wait in a stream.
const MESSAGES_MAX: usize = 1_024;
/// The most bytes of keys and values that wait in a stream, unless a single message is larger.
const MESSAGES_BYTES_MAX: usize = 1 << 20;

/// What the watch task sends to the stream.
#[derive(Debug)]
enum StreamItem {
    /// The permit holds the message's share of [`MESSAGES_BYTES_MAX`] until it is read.
    Message {
        message: WatchMessage,
        resume_at: u64,
        _permit: Option<OwnedSemaphorePermit>,
        space: Option<Arc<EventSpace>>,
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
    /// The memory reserved for the last returned message. It stays reserved until the reader asks for the next message.
    space: Option<Arc<EventSpace>>,
}

impl WatchStream {
    /// Waits for the next message. Returns `None` after an error has ended the watch. Cancelling the wait loses no message.
    ///
    /// # Errors
    /// The client was closed, the cluster refuses the watch or has too many, a node sent malformed changes, or the timeout of
    /// [`Client::watch_within`] has passed.
    pub async fn next(&mut self) -> Option<Result<WatchMessage, ClientError>> {
        self.space = None;
        loop {
            match self.items.recv().await? {
                StreamItem::Message { message, resume_at, space, .. } => {
                    self.space = space;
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
    ///
    /// The call returns before the nodes have started the watch; see [`WatchFrom::Now`]. While no node serves the
    /// watch, the stream waits without a timeout. If all nodes have too many watches to start another, the stream ends
    /// with an error.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn watch(&self, prefix: impl Into<Vec<u8>>, from: WatchFrom) -> Result<WatchStream, ClientError> {
        self.watch_within(prefix, from, Duration::MAX).await
    }

    /// Like [`Client::watch`], but the watch ends with an error when no node has served one of its groups for `timeout`.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn watch_within(
        &self,
        prefix: impl Into<Vec<u8>>,
        from: WatchFrom,
        timeout: Duration,
    ) -> Result<WatchStream, ClientError> {
        self.watch_groups(prefix.into(), &from, timeout, None).await
    }

    /// Watches all groups that can hold keys with the prefix, or `only` one.
    pub(super) async fn watch_groups(
        &self,
        prefix: Vec<u8>,
        from: &WatchFrom,
        timeout: Duration,
        only: Option<u32>,
    ) -> Result<WatchStream, ClientError> {
        if prefix.len() > KEY_BYTES_MAX {
            let message = format!("a prefix has {} bytes, at most {KEY_BYTES_MAX} are allowed", prefix.len());
            return Err(ClientError::BadRequest { message });
        }
        let info = self.known_info().await?;
        let starts = (0..info.groups).map(|group| (group, from.of_group(group)));
        let positions = starts.filter(|(_, index)| *index > 0).collect();
        let (stream, items) = mpsc::channel(MESSAGES_MAX);
        let (inbox, events) = Inbox::new();
        let mut task = WatchTask {
            client: self.clone(),
            watcher: Watcher::new(info, prefix, from, 0).with_patience(micros(timeout)).only(only),
            links: BTreeMap::new(),
            inbox,
            events,
            stream,
            space: Arc::new(Semaphore::new(MESSAGES_BYTES_MAX)),
        };
        ::tokio::spawn(async move {
            if let Err(error) = task.run().await {
                // The stream may have been dropped.
                let _ = task.stream.send(StreamItem::Failed(error)).await;
            }
        });
        Ok(WatchStream { items, positions, space: None })
    }
}

struct WatchTask {
    client: Client,
    watcher: Watcher,
    links: BTreeMap<WatchLinkId, Subscription>,
    inbox: Inbox,
    events: mpsc::UnboundedReceiver<LinkEvent>,
    stream: mpsc::Sender<StreamItem>,
    space: Arc<Semaphore>,
}

impl WatchTask {
    /// Runs until the stream is dropped or the watch fails.
    async fn run(&mut self) -> Result<(), ClientError> {
        let start = Instant::now();
        let now_us = || micros(start.elapsed());
        let mut event_space = None;
        loop {
            if self.watcher.needs_cluster_info(now_us()) {
                self.watcher.set_cluster_info(self.client.info().await?);
            }
            self.watcher.tick(now_us());
            while let Some(action) = self.watcher.poll_action() {
                self.perform(action, event_space.as_ref()).await?;
            }
            event_space = None;
            ::tokio::select! {
                () = self.stream.closed() => return Ok(()),
                () = sleep_until(start + Duration::from_micros(self.watcher.next_deadline_us())) => {}
                Some(event) = self.events.recv() => match event {
                    LinkEvent::Received(link, event, space) => {
                        event_space = Some(Arc::new(space));
                        self.watcher.receive(link, event, now_us())?;
                    }
                    LinkEvent::Closed(link, refusal) => {
                        self.links.remove(&link);
                        self.watcher.closed(link, refusal, now_us())?;
                    }
                },
            }
        }
    }

    /// Carries out one action of the watcher. `space` is the memory reserved for the event that caused the action.
    async fn perform(&mut self, action: WatchAction, space: Option<&Arc<EventSpace>>) -> Result<(), ClientError> {
        match action {
            WatchAction::Connect(id, address, to) => {
                let subscription = self.client.watch_links.subscribe(id, address, to, self.inbox.clone(), &self.client);
                self.links.insert(id, subscription);
            }
            WatchAction::Send(id, request) => {
                if let Some(link) = self.links.get(&id) {
                    link.watch(request);
                }
            }
            WatchAction::Close(id) => _ = self.links.remove(&id),
            WatchAction::RefreshTopology { fresh_us } => self.client.refresh(Duration::from_micros(fresh_us)).await?,
            WatchAction::Deliver(message, resume_at) => {
                let bytes = match &message {
                    WatchMessage::Change(change) => change.key.len() + change.value.as_ref().map_or(0, Vec::len),
                    _ => 0,
                };
                let permit = Arc::clone(&self.space).acquire_many_owned(bytes.min(MESSAGES_BYTES_MAX) as u32).await;
                self.deliver(StreamItem::Message { message, resume_at, _permit: permit.ok(), space: space.cloned() })
                    .await?;
            }
            WatchAction::Advance { group, index } => self.deliver(StreamItem::Advanced { group, index }).await?,
        }
        Ok(())
    }

    async fn deliver(&self, item: StreamItem) -> Result<(), ClientError> {
        self.stream.send(item).await.map_err(|_| ClientError::Closed { outcome_unknown: false })
    }
}
