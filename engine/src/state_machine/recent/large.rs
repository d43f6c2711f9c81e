//! The changes of large collections. A watch receives whole values, but a change must not cost a copy of one.
//!
//! So the history only notes that such a key has changed, and the store keeps what is needed to rebuild the key's
//! earlier values (`store/earlier.rs`). A value is built when a watch asks for it.
//! Invariants: these changes come after the other changes of their request, in the order of their keys. Each counts
//! with the size of its value, and is kept at least as long as an ordinary change of that size would be.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ringraft_net::wire::items::{self, ItemRef, index_of_version};
use ringraft_raft::Index;

use super::Recent;
use crate::state_machine::store::Store;

/// The most bytes of large values that are built as news at once. An entry of the default size changes at most half of that.
const NEWS_BYTES_MAX: usize = 32 << 20;
/// Building this many bytes of a value for a watch counts as one byte of work.
const COPY_SPEED: usize = 16;

/// A change whose value is in the store.
#[derive(Debug)]
pub(super) struct LargeChange {
    key: Box<[u8]>,
    version: u64,
    value_bytes: usize,
    /// [`Recent::noted_bytes`] just after this change.
    end: usize,
}

/// The changes that watches have not seen yet.
pub(crate) struct News<'a> {
    /// A list of items. It lacks the large collections that nobody watches.
    pub(crate) items: Cow<'a, [u8]>,
    /// The size of all changes, with those that are left out.
    pub(crate) bytes: usize,
    /// Watched keys whose changes are left out, because they are too much to send. Their watches must end.
    pub(crate) overrun: Vec<&'a [u8]>,
}

/// The history of a state machine, together with the store that has its large values.
pub(crate) struct History<'a> {
    pub(crate) recent: &'a mut Recent,
    pub(in super::super) store: &'a mut Store,
}

impl History<'_> {
    /// Records the present value of a large collection as a change.
    pub(in super::super) fn note_large(&mut self, key: &[u8]) {
        let value_bytes = self.store.get(key).map_or(0, <[u8]>::len);
        self.store.keep_value(key);
        if self.recent.news_at.is_some() {
            self.store.count_work(value_bytes / COPY_SPEED); // so that a turn applies few such entries
        }
        self.recent.noted_bytes += value_bytes;
        let end = self.recent.noted_bytes;
        self.recent.large.push_back(LargeChange {
            key: key.into(),
            version: self.store.version(key),
            value_bytes,
            end,
        });
    }

    /// Forgets the large changes that two generations of changes have followed, unless they are news.
    #[inline]
    pub(crate) fn trim(&mut self) {
        let recent = &mut *self.recent;
        let mut end = recent.noted_bytes.saturating_sub(2 * recent.generation_bytes);
        if recent.news_at.is_some() {
            end = end.min(recent.taken_bytes);
        }
        while let Some(change) = recent.large.pop_front_if(|change| change.end <= end) {
            recent.older.lose(&change.key, index_of_version(change.version));
            self.store.forget_oldest_value(&change.key);
        }
    }

    /// The changes since the last call, or since all keys were removed.
    pub(crate) fn take_news(&mut self, is_watched: impl Fn(&[u8]) -> bool) -> News<'_> {
        let taken_bytes = std::mem::replace(&mut self.recent.taken_bytes, self.recent.noted_bytes);
        let span = self.recent.take_ring_news();
        let new = self.recent.large.iter().rev().take_while(|change| change.end > taken_bytes);
        let mut watched: Vec<_> = new.filter(|change| is_watched(&change.key)).collect();
        let overrun = busiest_keys(&watched);
        watched.retain(|change| !overrun.contains(&&*change.key));
        let items = merge(&self.recent.current[span], &watched, self.store);
        News { items, bytes: self.recent.noted_bytes - taken_bytes, overrun }
    }

    /// The kept changes of keys with this prefix from entry `from` on, as a list of items.
    pub(crate) fn since(&self, from: Index, prefix: &[u8]) -> Vec<u8> {
        let small: Vec<&[u8]> = self.recent.since(from, prefix).map(|change| change.bytes).collect();
        let is_wanted =
            |change: &&LargeChange| index_of_version(change.version) >= from && change.key.starts_with(prefix);
        let large: Vec<_> = self.recent.large.iter().filter(is_wanted).collect();
        merge(&small.concat(), &large, self.store).into_owned()
    }
}

/// The keys that must be left out, so that the other changes fit into [`NEWS_BYTES_MAX`].
fn busiest_keys<'a>(changes: &[&'a LargeChange]) -> Vec<&'a [u8]> {
    let mut bytes_by_key = BTreeMap::<&[u8], usize>::new();
    for change in changes {
        *bytes_by_key.entry(&change.key).or_default() += change.value_bytes;
    }
    let mut keys: Vec<_> = bytes_by_key.into_iter().collect();
    keys.sort_by_key(|(_, bytes)| *bytes);
    let mut total_bytes = 0;
    let fits = |(_, bytes): &(&[u8], usize)| {
        total_bytes += bytes;
        // Other keys must not end the watch of a key that has changed little.
        total_bytes <= NEWS_BYTES_MAX || *bytes <= ringraft_net::limits::VALUE_BYTES_MAX
    };
    keys.into_iter().skip_while(fits).map(|(key, _)| key).collect()
}

/// Inserts large changes into a list of items. For each of its keys, `large` must hold all changes from some version
/// on.
fn merge<'a>(small: &'a [u8], large: &[&LargeChange], store: &Store) -> Cow<'a, [u8]> {
    if large.is_empty() {
        return Cow::Borrowed(small);
    }
    let mut oldest_versions = BTreeMap::<&[u8], u64>::new();
    for change in large {
        let oldest = oldest_versions.entry(&change.key).or_insert(change.version);
        *oldest = change.version.min(*oldest);
    }
    let mut values = BTreeMap::new();
    for (key, oldest) in oldest_versions {
        store.visit_kept_values(key, oldest, |version, value| _ = values.insert((version, key), value.to_vec()));
    }
    let large_bytes = large.iter().map(|change| items::ITEM_HEADER_BYTES + change.key.len() + change.value_bytes);
    let mut merged = Vec::with_capacity(small.len() + large_bytes.sum::<usize>());
    let mut small = items::items(small).map_while(Result::ok).peekable();
    for ((version, key), value) in values {
        while let Some(item) = small.next_if(|item| item.version <= version) {
            items::push(&mut merged, &item);
        }
        items::push(&mut merged, &ItemRef { key, value: Some(&value), version });
    }
    small.for_each(|item| items::push(&mut merged, &item));
    Cow::Owned(merged)
}
