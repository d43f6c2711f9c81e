//! Drives a [`Listing`] with tokio, and keeps its pages within the memory of the client.

use std::time::Duration;

use ::tokio::sync::OwnedSemaphorePermit;
use ::tokio::time::{Instant, sleep, timeout};
use ringraft_net::wire::{Consistency, Operation};

use super::page_space::Page;
use super::ranges::{listed, malformed};
use super::watch_links::FREE_BYTES;
use super::{Answer, Client, WatchStream};
use crate::ClientError;
use crate::core::listing::{ListStep, Listing};
use crate::watch::{Change, ListWatchMessage, WatchFrom};

/// The pause before a page is asked for again.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The messages of [`Client::list_and_watch`]. Dropping it ends the watch.
#[derive(Debug)]
pub struct ListWatch {
    client: Client,
    changes: WatchStream,
    timeout: Duration,
    listing: Listing,
    unread: Page,
    has_failed: bool,
}

impl Client {
    /// Lists the existing keys that begin with `prefix`, and then reports their changes, without a gap between the two.
    ///
    /// The watch ends with an error when no node has served it for `timeout`, which may be [`Duration::MAX`].
    /// The user needs permission to read and to watch the keys.
    ///
    /// # Examples
    /// Keep a local copy of all keys under `config/`:
    ///
    /// ```no_run
    /// use std::collections::BTreeMap;
    /// use std::time::Duration;
    ///
    /// use ringraft_client::ClientError;
    /// use ringraft_client::tokio::Client;
    /// use ringraft_client::watch::ListWatchMessage;
    ///
    /// async fn follow_config(client: &Client) -> Result<(), ClientError> {
    ///     let mut config: BTreeMap<Vec<u8>, Vec<u8>> = BTreeMap::new();
    ///     let mut watch = client.list_and_watch("config/", Duration::from_secs(30)).await?;
    ///     while let Some(message) = watch.next().await {
    ///         match message? {
    ///             ListWatchMessage::Change(change) => {
    ///                 match change.value {
    ///                     Some(value) => config.insert(change.key, value),
    ///                     None => config.remove(&change.key),
    ///                 };
    ///             }
    ///             ListWatchMessage::Reset => config.clear(),
    ///             ListWatchMessage::Complete => println!("loaded {} keys", config.len()),
    ///             _ => {}
    ///         }
    ///     }
    ///     Ok(())
    /// }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn list_and_watch(
        &self,
        prefix: impl Into<Vec<u8>>,
        timeout: Duration,
    ) -> Result<ListWatch, ClientError> {
        let prefix = prefix.into();
        let changes = self.watch_within(prefix.clone(), WatchFrom::Now, timeout).await?;
        let listing = Listing::new(prefix, self.known_info().await?.groups);
        Ok(ListWatch { client: self.clone(), changes, timeout, listing, unread: Page::default(), has_failed: false })
    }
}

impl ListWatch {
    /// Waits for the next message. Returns `None` after an error has ended the watch. Cancelling the wait loses no message.
    ///
    /// # Errors
    /// The errors of [`WatchStream::next`], or the error of a read while the keys are listed.
    pub async fn next(&mut self) -> Option<Result<ListWatchMessage, ClientError>> {
        while !self.has_failed {
            if let Some(message) = self.step().await.transpose() {
                self.has_failed = message.is_err();
                return Some(message);
            }
        }
        None
    }

    /// Waits for one page or one message of the watch. Returns the message for the caller, if there is one.
    async fn step(&mut self) -> Result<Option<ListWatchMessage>, ClientError> {
        if let Some(pair) = self.unread.pop() {
            return Ok(Some(self.deliver(pair)));
        }
        match self.listing.step() {
            ListStep::Read(range) => self.read_page(&range).await,
            ListStep::Complete => Ok(Some(ListWatchMessage::Complete)),
            ListStep::Watch => {
                let message = self.changes.next().await.ok_or(ClientError::Closed { outcome_unknown: false })??;
                Ok(self.listing.on_message(message))
            }
        }
    }

    fn deliver(&mut self, pair: Change) -> ListWatchMessage {
        let message = self.listing.deliver(pair);
        if self.listing.is_page_delivered() {
            self.unread = Page::default();
        }
        message
    }

    /// Reads a page, and returns its first key.
    async fn read_page(&mut self, range: &Operation) -> Result<Option<ListWatchMessage>, ClientError> {
        let began = Instant::now();
        let (Answer { value: (bytes, more), position, .. }, space) = loop {
            match self.ask_for_page(range.clone()).await {
                Err(error) if error.is_retryable() && began.elapsed() < self.timeout => sleep(RETRY_PAUSE).await,
                answer => break answer?,
            }
        };
        let mut keys = self.listing.on_page(position.index, &bytes, more).map_err(malformed)?;
        let Some(first) = keys.pop_front() else { return Ok(None) };
        self.unread = self.client.watch_links.page_space.keep(keys, bytes.len().saturating_sub(FREE_BYTES), space);
        Ok(Some(self.deliver(first)))
    }

    /// Reserves memory for a page, then reads the page. The reservation bounds the memory when many watches start at
    /// once.
    async fn ask_for_page(
        &self,
        range: Operation,
    ) -> Result<(Answer<(Vec<u8>, bool)>, OwnedSemaphorePermit), ClientError> {
        let space = timeout(self.client.request_timeout, self.client.watch_links.page_space.reserve()).await;
        let space = space.ok().flatten().ok_or(ClientError::Overloaded { what: "listings under way" })?;
        Ok((listed(self.client.request(vec![range], Consistency::Linearizable).await?)?, space))
    }
}
