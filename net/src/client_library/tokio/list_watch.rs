//! Read, then watch: the present keys with a prefix, and then their changes, without a gap between the two.
//!
//! ```text
//!   the watch has started in every group ──▶ Reset ──▶ the pages of each group ──▶ Complete ──▶ changes
//!                                              ▲                                                   │
//!                                              └──────────────── changes were missed ──────────────┘
//! ```
//! Invariants: the listing is linearizable and begins after the watch, so the watch has every later change. A change that
//! the page of its key already shows is dropped, so no key goes back.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use crate::wire::items::{self, ItemRef, index_of_version};
use crate::wire::{Consistency, Operation};
use ::tokio::sync::OwnedSemaphorePermit;
use ::tokio::time::{Instant, sleep, timeout};

use super::page_space::Page;
use super::ranges::{listed, malformed};
use super::watch_links::FREE_BYTES;
use super::{Answer, Client, WatchStream};
use crate::client_library::watch::{Change, ListWatchMessage, WatchFrom, WatchMessage};
use crate::client_library::{ClientError, key_behind, prefix_end};

/// The pause before a page is asked for again.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

#[derive(Debug)]
enum ListPhase {
    /// The watch has not started in these groups.
    Starting(BTreeSet<u32>),
    /// This group is read next, from this key on.
    Listing(u32, Vec<u8>),
    Watching,
    Failed,
}

/// The messages of [`Client::list_and_watch`]. Dropping it ends the watch.
#[derive(Debug)]
pub struct ListWatch {
    client: Client,
    changes: WatchStream,
    prefix: Vec<u8>,
    patience: Duration,
    phase: ListPhase,
    unread: Page,
    /// How many keys of that page are told, how many are not, and whether its group has more.
    told: u32,
    untold: usize,
    has_more: bool,
    /// By group: the first key of each page, and the index at which it was read.
    pages: Vec<Vec<(Vec<u8>, u64)>>,
}

impl Client {
    /// Reports the present keys that begin with `prefix`, says when they are complete, and goes on with their changes.
    /// It needs the rights to read and to watch them. It ends with an error when no node has served it for `patience`,
    /// which may be [`Duration::MAX`].
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn list_and_watch(
        &self,
        prefix: impl Into<Vec<u8>>,
        patience: Duration,
    ) -> Result<ListWatch, ClientError> {
        let prefix = prefix.into();
        let changes = self.watch_within(prefix.clone(), WatchFrom::Now, patience).await?;
        let groups = self.known_info().await?.groups;
        Ok(ListWatch {
            client: self.clone(),
            changes,
            prefix,
            patience,
            phase: ListPhase::Starting((0..groups).collect()),
            unread: Page::default(),
            told: 0,
            untold: 0,
            has_more: false,
            pages: vec![Vec::new(); groups as usize],
        })
    }
}

impl ListWatch {
    /// Waits for the next message. Returns `None` after an error has ended the watch. Cancelling the wait loses no message.
    ///
    /// # Errors
    /// As [`WatchStream::next`], or the keys cannot be read.
    pub async fn next(&mut self) -> Option<Result<ListWatchMessage, ClientError>> {
        while !matches!(self.phase, ListPhase::Failed) {
            if let Some(message) = self.step().await.transpose() {
                if message.is_err() {
                    self.phase = ListPhase::Failed;
                }
                return Some(message);
            }
        }
        None
    }

    /// Waits for one page or one message of the watch. Returns what is to be told of it.
    async fn step(&mut self) -> Result<Option<ListWatchMessage>, ClientError> {
        if let Some(pair) = self.unread.pop() {
            return Ok(Some(self.tell(pair)));
        }
        if let ListPhase::Listing(group, start) = &self.phase {
            if *group as usize == self.pages.len() {
                self.phase = ListPhase::Watching;
                return Ok(Some(ListWatchMessage::Complete));
            }
            return self.read_page(*group, start.clone()).await;
        }
        let message = self.changes.next().await.ok_or(ClientError::Closed { outcome_unknown: false })??;
        let lists = match (&mut self.phase, message) {
            (
                ListPhase::Starting(groups),
                WatchMessage::Started { group, .. } | WatchMessage::Compacted { group, .. },
            ) => groups.remove(&group) && groups.is_empty(),
            (ListPhase::Watching, WatchMessage::Change(change)) => {
                let pages = &self.pages[change.group as usize];
                let page = pages[..pages.partition_point(|(start, _)| *start <= change.key)].last();
                let is_news = page.is_none_or(|(_, index)| change.index > *index);
                return Ok(is_news.then_some(ListWatchMessage::Change(change)));
            }
            (ListPhase::Watching, WatchMessage::Compacted { group, first_index }) => {
                self.pages[group as usize].iter().any(|(_, index)| index + 1 < first_index)
            }
            _ => false,
        };
        if lists {
            self.pages.iter_mut().for_each(Vec::clear);
            self.phase = ListPhase::Listing(0, self.prefix.clone());
        }
        Ok(lists.then_some(ListWatchMessage::Reset))
    }

    /// Moves the listing past a key of its page.
    fn tell(&mut self, pair: Change) -> ListWatchMessage {
        self.told += 1;
        self.untold -= 1;
        if self.untold == 0 {
            self.unread = Page::default();
        }
        self.phase = match self.untold > 0 || self.has_more {
            true => ListPhase::Listing(pair.group, key_behind(&pair.key)),
            false => ListPhase::Listing(pair.group + 1, self.prefix.clone()),
        };
        ListWatchMessage::Change(pair)
    }

    /// Reads a page, and returns its first key.
    async fn read_page(&mut self, group: u32, start: Vec<u8>) -> Result<Option<ListWatchMessage>, ClientError> {
        let began = Instant::now();
        let (Answer { value: (bytes, more), position, .. }, space) = loop {
            match self.ask_for_page(group, &start).await {
                Err(error) if error.is_retryable() && began.elapsed() < self.patience => sleep(RETRY_PAUSE).await,
                answer => break answer?,
            }
        };
        let pair = |ItemRef { key, value, version }: ItemRef<'_>| Change {
            group,
            index: index_of_version(version),
            key: key.to_vec(),
            value: value.map(<[u8]>::to_vec),
            version,
        };
        let mut keys: VecDeque<Change> = items::all_items(&bytes).map_err(malformed)?.into_iter().map(pair).collect();
        (self.told, self.untold, self.has_more) = (0, keys.len(), more);
        self.pages[group as usize].push((start, position.index));
        let Some(first) = keys.pop_front() else {
            self.phase = ListPhase::Listing(group + 1, self.prefix.clone());
            return Ok(None);
        };
        self.unread = self.client.watch_links.page_space.keep(keys, bytes.len().saturating_sub(FREE_BYTES), space);
        Ok(Some(self.tell(first)))
    }

    /// Reads a page once there is space for it, so that many watches that begin together take little memory.
    async fn ask_for_page(
        &self,
        group: u32,
        start: &[u8],
    ) -> Result<(Answer<(Vec<u8>, bool)>, OwnedSemaphorePermit), ClientError> {
        let space = timeout(self.client.request_timeout, self.client.watch_links.page_space.reserve()).await;
        let space = space.ok().flatten().ok_or(ClientError::Overloaded { what: "listings under way" })?;
        // A caller that was too slow for its last page gets a shorter one.
        let limit = if self.untold > 0 { self.told } else { 0 };
        let (start, end) = (start.to_vec(), prefix_end(&self.prefix));
        let range = Operation::Range { group, start, end, limit, keys_only: false };
        Ok((listed(self.client.request(vec![range], Consistency::Linearizable).await?)?, space))
    }
}
