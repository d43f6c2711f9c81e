//! Read, then watch: the present keys with a prefix, and then their changes, without a gap between the two.
//!
//! ```text
//!   the watch has started in its groups  ──▶ Reset ──▶ the pages of each group ──▶ Complete ──▶ changes
//!                                              ▲                                                   │
//!                                              └──────────────── changes were missed ──────────────┘
//! ```
//! Invariants: the listing is linearizable and begins after the watch, so the watch has every later change. A change that
//! the page of its key already shows is dropped, so no key reverts to an older value.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

use crate::watch::{Change, ListWatchMessage, WatchMessage};
use ringraft_net::keys::{key_behind, prefix_end};
use ringraft_net::range_groups::groups_of_prefix;
use ringraft_net::wire::Operation;
use ringraft_net::wire::items::{self, ItemRef, ItemsError, index_of_version};

#[derive(Debug)]
enum ListPhase {
    /// The watch has not started in these groups.
    Starting(BTreeSet<u32>),
    /// This group is read next, from this key on.
    Listing(u32, Vec<u8>),
    Watching,
}

/// What the driver of a [`Listing`] does next, once it has no key of a page left.
#[derive(Debug)]
pub enum ListStep {
    /// Send this linearizable read, and call [`Listing::on_page`].
    Read(Operation),
    /// Deliver [`ListWatchMessage::Complete`].
    Complete,
    /// Give the next message of the watch to [`Listing::on_message`].
    Watch,
}

/// Joins the pages of a prefix with a watch of it that begins now.
#[derive(Debug)]
pub struct Listing {
    prefix: Vec<u8>,
    /// The groups that can hold keys with the prefix.
    groups: Range<u32>,
    phase: ListPhase,
    /// The number of keys of the last page that were delivered to the caller.
    delivered: u32,
    /// The number of keys of the last page that were not delivered yet.
    undelivered: usize,
    /// Whether the last page's group has more keys after that page.
    has_more: bool,
    /// By group: the first key of each page, and the index at which it was read.
    pages: Vec<Vec<(Vec<u8>, u64)>>,
}

impl Listing {
    /// Starts a listing of `prefix` in a cluster that has `groups` groups.
    #[must_use]
    pub fn new(prefix: Vec<u8>, groups: u32) -> Self {
        let pages = vec![Vec::new(); groups as usize];
        let groups = groups_of_prefix(&prefix, groups);
        let phase = ListPhase::Starting(groups.clone().collect());
        Self { prefix, groups, phase, delivered: 0, undelivered: 0, has_more: false, pages }
    }

    /// The next step.
    pub fn step(&mut self) -> ListStep {
        let ListPhase::Listing(group, start) = &self.phase else { return ListStep::Watch };
        if *group == self.groups.end {
            self.phase = ListPhase::Watching;
            return ListStep::Complete;
        }
        // If the driver could not keep all keys of the last page, ask for only as many keys as it delivered.
        let limit = if self.undelivered > 0 { self.delivered } else { 0 };
        let (start, end) = (start.clone(), prefix_end(&self.prefix));
        ListStep::Read(Operation::Range { group: *group, start, end, limit, keys_only: false })
    }

    /// Handles the page that was read at the log index `index`, and returns its keys. The driver passes the first key
    /// to [`Self::deliver`], and as many more as it can keep in memory. The other keys are read again.
    ///
    /// # Errors
    /// The page is malformed.
    pub fn on_page(&mut self, index: u64, bytes: &[u8], has_more: bool) -> Result<VecDeque<Change>, ItemsError> {
        let ListPhase::Listing(group, ref start) = self.phase else { return Ok(VecDeque::new()) };
        let pair = |ItemRef { key, value, version }: ItemRef<'_>| Change {
            group,
            index: index_of_version(version),
            key: key.to_vec(),
            value: value.map(<[u8]>::to_vec),
            version,
        };
        let keys: VecDeque<Change> = items::all_items(bytes)?.into_iter().map(pair).collect();
        self.delivered = 0;
        self.undelivered = keys.len();
        self.has_more = has_more;
        self.pages[group as usize].push((start.clone(), index));
        if keys.is_empty() {
            self.phase = ListPhase::Listing(group + 1, self.prefix.clone());
        }
        Ok(keys)
    }

    /// Moves the listing past a key of its page.
    pub fn deliver(&mut self, pair: Change) -> ListWatchMessage {
        self.delivered += 1;
        self.undelivered -= 1;
        self.phase = match self.undelivered > 0 || self.has_more {
            true => ListPhase::Listing(pair.group, key_behind(&pair.key)),
            false => ListPhase::Listing(pair.group + 1, self.prefix.clone()),
        };
        ListWatchMessage::Change(pair)
    }

    pub(crate) fn is_page_delivered(&self) -> bool {
        self.undelivered == 0
    }

    /// Handles a message of the watch. Returns the message for the caller, if there is one.
    pub fn on_message(&mut self, message: WatchMessage) -> Option<ListWatchMessage> {
        let lists = match (&mut self.phase, message) {
            (
                ListPhase::Starting(groups),
                WatchMessage::Started { group, .. } | WatchMessage::Compacted { group, .. },
            ) => groups.remove(&group) && groups.is_empty(),
            (ListPhase::Watching, WatchMessage::Change(change)) => {
                let pages = &self.pages[change.group as usize];
                let page = pages[..pages.partition_point(|(start, _)| *start <= change.key)].last();
                let is_news = page.is_none_or(|(_, index)| change.index > *index);
                return is_news.then_some(ListWatchMessage::Change(change));
            }
            (ListPhase::Watching, WatchMessage::Compacted { group, first_index }) => {
                self.pages[group as usize].iter().any(|(_, index)| index + 1 < first_index)
            }
            _ => false,
        };
        if lists {
            self.pages.iter_mut().for_each(Vec::clear);
            self.phase = ListPhase::Listing(self.groups.start, self.prefix.clone());
        }
        lists.then_some(ListWatchMessage::Reset)
    }
}
