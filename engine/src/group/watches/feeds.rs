//! The changes that watches have not been sent yet: one queue for each watched prefix.
//!
//! Such a queue is a *feed*, and each watch is a *reader* of one feed. The *news* are the newly applied changes.
//!
//! ```text
//!   news ──▶ one search among the prefixes ──▶ config/   | change | change | change |
//!                                                           ^ a slow reader          ^ the others
//! ```
//! Invariants: a feed has only changes of its prefix, and only those that one of its readers lacks. A change that several
//! feeds have is in memory once. A change that nobody watches costs the search and nothing else.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use std::rc::Rc;

use ringraft_net::limits::{WATCH_BYTES_MAX, WATCH_EVENTS_MAX};
use ringraft_raft::Index;

use crate::state_machine::{EncodedChange, changes, shared_bytes};

/// Names a watch: the slot and the generation of its connection, and its correlation.
pub(super) type WatchId = (u32, u32, u32);

#[derive(Debug)]
struct QueuedChange {
    index: Index,
    bytes: Rc<[u8]>,
    /// The number of readers that have not been sent this change.
    readers: u32,
}

#[derive(Debug, Default)]
struct Feed {
    changes: VecDeque<QueuedChange>,
    /// The number of changes that have left the queue.
    removed: u64,
    /// The bytes of all changes that have ever entered the queue.
    added_bytes: u64,
    readers: u32,
    /// The readers that have all changes, and wait for the next.
    waiting: BTreeSet<WatchId>,
}

/// The position of one watch in its feed.
#[derive(Debug)]
pub(super) struct FeedReader {
    pub(super) prefix: Rc<[u8]>,
    /// Changes of earlier entries are skipped.
    pub(super) from: Index,
    /// The changes from before the reader joined the feed. They are sent first.
    history: VecDeque<QueuedChange>,
    history_bytes: u64,
    /// The number of the feed's changes that this reader has passed. `passed_bytes` is their size.
    passed: u64,
    passed_bytes: u64,
}

/// All feeds of a replica.
#[derive(Debug, Default)]
pub(super) struct Feeds {
    by_prefix: BTreeMap<Rc<[u8]>, Feed>,
    /// The bytes in all feeds and histories.
    bytes: u64,
}

impl Feeds {
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Adds a reader that gets `history`, and then all later news from entry `from` on.
    pub(super) fn join(&mut self, prefix: &[u8], from: Index, history: &[EncodedChange<'_>]) -> FeedReader {
        let prefix = self.by_prefix.get_key_value(prefix).map_or_else(|| prefix.into(), |(known, _)| Rc::clone(known));
        let feed = self.by_prefix.entry(Rc::clone(&prefix)).or_default();
        feed.readers += 1;
        let history_bytes = history.iter().map(|change| change.bytes.len() as u64).sum();
        self.bytes += history_bytes;
        let queued =
            |change: &EncodedChange<'_>| QueuedChange { index: change.index, bytes: change.bytes.into(), readers: 1 };
        let (history, passed) = (history.iter().map(queued).collect(), feed.removed + feed.changes.len() as u64);
        FeedReader { prefix, from, history, history_bytes, passed, passed_bytes: feed.added_bytes }
    }

    /// Removes a reader, and the changes that only it lacked.
    pub(super) fn leave(&mut self, id: WatchId, mut reader: FeedReader) {
        let Some(feed) = self.by_prefix.get_mut(&reader.prefix) else { return };
        while reader.peek(feed).is_some() {
            self.bytes -= reader.advance(feed);
        }
        feed.waiting.remove(&id);
        feed.readers -= 1;
        if feed.readers == 0 {
            self.by_prefix.remove(&reader.prefix);
        }
    }

    /// Whether a prefix of this key has a feed.
    pub(super) fn covers(&self, key: &[u8]) -> bool {
        let mut probe = key;
        while let Some((prefix, _)) =
            self.by_prefix.range::<[u8], _>((Bound::Unbounded, Bound::Included(probe))).next_back()
        {
            if probe.starts_with(prefix) {
                return true;
            }
            probe = &probe[..shared_bytes(prefix, probe)];
        }
        false
    }

    /// Queues each change in the feeds of its key's prefixes. Appends the readers that waited for it to `woken`.
    pub(super) fn distribute(&mut self, news: &[u8], woken: &mut VecDeque<WatchId>) {
        for change in changes(news) {
            let (mut bytes, mut longest) = (None::<Rc<[u8]>>, Some(change.key));
            // Every watched prefix of the key that is not found yet is a prefix of `longest`.
            while let Some(probe) = longest
                && let Some((prefix, feed)) =
                    self.by_prefix.range_mut::<[u8], _>((Bound::Unbounded, Bound::Included(probe))).next_back()
            {
                let shared = shared_bytes(prefix, probe);
                if shared < prefix.len() {
                    longest = Some(&probe[..shared]);
                    continue;
                }
                longest = shared.checked_sub(1).map(|shorter| &probe[..shorter]);
                let bytes = Rc::clone(bytes.get_or_insert_with(|| change.bytes.into()));
                feed.changes.push_back(QueuedChange { index: change.index, bytes, readers: feed.readers });
                feed.added_bytes += change.bytes.len() as u64;
                self.bytes += change.bytes.len() as u64;
                woken.extend(std::mem::take(&mut feed.waiting));
            }
        }
    }

    /// Appends all readers that wait to `woken`.
    pub(super) fn wake_all(&mut self, woken: &mut VecDeque<WatchId>) {
        woken.extend(self.by_prefix.values_mut().flat_map(|feed| std::mem::take(&mut feed.waiting)));
    }

    /// Appends a reader's next changes to `items`, as many as fit into a frame and `bytes_max`, but at least one.
    /// Returns the log index of the first change that is left. If none is left, the reader joins the feed's waiting
    /// readers.
    pub(super) fn read(
        &mut self,
        id: WatchId,
        reader: &mut FeedReader,
        items: &mut Vec<u8>,
        bytes_max: usize,
    ) -> Option<Index> {
        let bytes_max = bytes_max.min(WATCH_BYTES_MAX);
        let feed = self.by_prefix.get_mut(&reader.prefix)?;
        let mut count = 0;
        while let Some(change) = reader.peek(feed) {
            if count == WATCH_EVENTS_MAX || (!items.is_empty() && items.len() + change.bytes.len() > bytes_max) {
                return Some(change.index);
            }
            if change.index >= reader.from {
                items.extend_from_slice(&change.bytes);
            }
            self.bytes -= reader.advance(feed);
            count += 1;
        }
        feed.waiting.insert(id);
        None
    }

    /// The bytes of the changes that a reader lacks.
    pub(super) fn lag_bytes(&self, reader: &FeedReader) -> u64 {
        let feed = self.by_prefix.get(&reader.prefix);
        reader.history_bytes + feed.map_or(0, |feed| feed.added_bytes - reader.passed_bytes)
    }
}

impl FeedReader {
    fn peek<'a>(&'a self, feed: &'a Feed) -> Option<&'a QueuedChange> {
        self.history.front().or_else(|| feed.changes.get((self.passed - feed.removed) as usize))
    }

    /// Passes the next change. Returns the bytes that have left the queues.
    fn advance(&mut self, feed: &mut Feed) -> u64 {
        if let Some(change) = self.history.pop_front() {
            self.history_bytes -= change.bytes.len() as u64;
            if self.history.is_empty() {
                self.history = VecDeque::new();
            }
            return change.bytes.len() as u64;
        }
        let Some(change) = feed.changes.get_mut((self.passed - feed.removed) as usize) else { return 0 };
        let bytes = change.bytes.len() as u64;
        self.passed += 1;
        self.passed_bytes += bytes;
        change.readers -= 1;
        if change.readers > 0 {
            return 0;
        }
        // All readers have passed this change, and so all earlier ones. It is therefore at the front of the queue.
        feed.changes.pop_front();
        feed.removed += 1;
        if feed.changes.is_empty() {
            feed.changes.shrink_to(0);
        }
        bytes
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use ringraft_net::wire::items::{ItemRef, push, version_at};

    use super::*;

    #[derive(Clone, Debug)]
    enum FeedStep {
        Join(Vec<u8>),
        Write(Vec<u8>),
        Read(usize),
        Leave(usize),
    }

    fn step() -> impl Strategy<Value = FeedStep> {
        let key = |least| prop::collection::vec(0..3_u8, least..4);
        prop_oneof![
            2 => key(0).prop_map(FeedStep::Join),
            5 => key(1).prop_map(FeedStep::Write),
            3 => (0..8_usize).prop_map(FeedStep::Read),
            1 => (0..8_usize).prop_map(FeedStep::Leave),
        ]
    }

    proptest! {
        #[test]
        fn every_reader_gets_the_changes_of_its_prefix_and_nothing_stays(steps in prop::collection::vec(step(), 0..200)) {
            let (mut feeds, mut readers) = (Feeds::default(), Vec::<(WatchId, FeedReader, Vec<u8>)>::new());
            for (number, step) in (1..).zip(steps) {
                match step {
                    FeedStep::Join(prefix) => readers.push(((0, 0, number), feeds.join(&prefix, 1, &[]), Vec::new())),
                    FeedStep::Write(key) => {
                        let mut item = Vec::new();
                        push(&mut item, &ItemRef { key: &key, value: None, version: version_at(number.into(), 0) });
                        feeds.distribute(&item, &mut VecDeque::new());
                        let matching = readers.iter_mut().filter(|(_, reader, _)| key.starts_with(&reader.prefix));
                        matching.for_each(|(.., owed)| owed.extend(&item));
                    }
                    FeedStep::Read(at) => {
                        let Some((id, reader, owed)) = readers.get_mut(at) else { continue };
                        prop_assert_eq!(feeds.lag_bytes(reader), owed.len() as u64);
                        let mut items = Vec::new();
                        prop_assert_eq!(feeds.read(*id, reader, &mut items, usize::MAX), None);
                        prop_assert_eq!(items, std::mem::take(owed));
                    }
                    FeedStep::Leave(at) if at < readers.len() => {
                        let (id, reader, _) = readers.remove(at);
                        feeds.leave(id, reader);
                    }
                    FeedStep::Leave(_) => {}
                }
            }
            readers.into_iter().for_each(|(id, reader, _)| feeds.leave(id, reader));
            prop_assert_eq!((feeds.bytes, feeds.by_prefix.len()), (0, 0));
        }
    }
}
