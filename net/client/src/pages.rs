//! Pages: a listing of a range, merged in key order from the answers of the groups that can hold its keys.
//!
//! ```text
//!   group 0   a  d  f ...   --.
//!   group 1   b  c          --+--> a b c d ...  the page, until it is full; `next` is where the next one begins
//!   group 2   (not answered) -'    nothing is taken while a group that may have a smaller key has not answered
//! ```
//!
//! Invariants: a page has the keys of the range in order, each once, without gaps, as far as each group had them when
//! it answered; it ends at `limit` keys or [`PAGE_BYTES_MAX`]; memory is bounded by the page and one answer of each
//! group.
//! A page is not a snapshot of the cluster: each group is read at its own moment.
//!
//! The requests are sent in `tokio`.

use ringraft_net::keys::{key_behind, prefix_end};
use ringraft_net::limits::RANGE_KEYS_MAX;
use ringraft_net::range_groups::groups_of_range;
use ringraft_net::wire::Operation;
use ringraft_net::wire::items::{self, ItemRef, ItemsError};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

/// Default number of keys per page.
pub const PAGE_KEYS: usize = 1_000;
/// Maximum bytes of keys and values in a page. The first item is always included.
pub const PAGE_BYTES_MAX: usize = 4 << 20;

/// The range of keys to list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RangeQuery {
    /// The first key that may be part of the answer.
    pub start: Vec<u8>,
    /// Exclusive end; empty means unbounded.
    pub end: Vec<u8>,
    /// Maximum keys per page; 0 means [`PAGE_KEYS`].
    pub limit: u32,
    /// Whether to leave out the values.
    pub keys_only: bool,
}

impl RangeQuery {
    /// A query for all keys that begin with `prefix`.
    #[must_use]
    pub fn prefix(prefix: impl Into<Vec<u8>>) -> Self {
        let start = prefix.into();
        Self { end: prefix_end(&start), start, ..Self::default() }
    }

    /// Sets the maximum number of keys per page.
    #[must_use]
    pub fn limit(self, limit: u32) -> Self {
        Self { limit, ..self }
    }

    /// The query for the next page. `cursor` is the previous page's [`RangePage::next`].
    #[must_use]
    pub fn after(self, cursor: Vec<u8>) -> Self {
        Self { start: cursor, ..self }
    }
}

/// A key with its value and version.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct KeyValue {
    /// The key.
    pub key: Vec<u8>,
    /// The key's value; empty when only keys were asked for.
    pub value: Vec<u8>,
    /// The key's version, for `compare_version_and_set`. It is never 0, and grows with every write of the key.
    pub version: u64,
}

impl From<ItemRef<'_>> for KeyValue {
    fn from(item: ItemRef<'_>) -> Self {
        let value = item.value.unwrap_or_default().to_vec();
        Self { key: item.key.to_vec(), value, version: item.version }
    }
}

/// One page of a listing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RangePage {
    /// The items, sorted by key.
    pub items: Vec<KeyValue>,
    /// The cursor of the next page, for [`RangeQuery::after`]. `None` if this is the last page.
    pub next: Option<Vec<u8>>,
}

/// The items received from one group so far.
#[derive(Debug)]
struct Source {
    /// Items that are not yet in the heap, smallest first.
    items: VecDeque<KeyValue>,
    /// Start key of the next request to this group.
    start: Vec<u8>,
    /// The group may have more keys.
    more: bool,
    /// One of its items is in the heap.
    in_heap: bool,
}

/// A page that is being merged.
#[derive(Debug)]
pub(super) struct Merge {
    query: RangeQuery,
    limit: usize,
    /// Number of keys to request from a group at a time.
    portion: u32,
    /// The group of the first source. The others follow in order.
    first_group: u32,
    sources: Vec<Source>,
    /// The smallest key of each group that has any left, with the position of its source.
    heads: BinaryHeap<Reverse<(KeyValue, usize)>>,
    page: Vec<KeyValue>,
    page_bytes: usize,
    full: bool,
}

impl Merge {
    /// Starts a page in a cluster that has `groups` groups.
    pub(super) fn new(query: &RangeQuery, groups: u32) -> Self {
        let limit = if query.limit == 0 { PAGE_KEYS } else { query.limit as usize };
        let asked = groups_of_range(&query.start, &query.end, groups);

        // Keys are spread evenly, so request an equal share from each group, plus a margin.
        let share = (limit / asked.len().max(1)).min(RANGE_KEYS_MAX);
        let portion = (share * 2 + 16).min(limit).min(RANGE_KEYS_MAX) as u32;

        let source = |_| Source { items: VecDeque::new(), start: query.start.clone(), more: true, in_heap: false };
        Self {
            limit,
            portion,
            first_group: asked.start,
            sources: asked.map(source).collect(),
            heads: BinaryHeap::new(),
            page: Vec::new(),
            page_bytes: 0,
            full: false,
            query: query.clone(),
        }
    }

    /// The range requests needed to continue the page; empty if the page is complete.
    pub(super) fn requests(&self) -> Vec<(u32, Operation)> {
        let (end, keys_only) = (&self.query.end, self.query.keys_only);
        let ask = |(group, source): (u32, &Source)| {
            let (start, end, limit) = (source.start.clone(), end.clone(), self.portion);
            (group, Operation::Range { group, start, end, limit, keys_only })
        };
        let waiting = (self.first_group..).zip(&self.sources).filter(|(_, source)| source.more && !source.in_heap);
        if self.full { Vec::new() } else { waiting.map(ask).collect() }
    }

    /// Stores a group's reply. Merging continues once all queried groups have replied.
    pub(super) fn answer(&mut self, group: u32, bytes: &[u8], more: bool) -> Result<(), ItemsError> {
        let position = group.checked_sub(self.first_group);
        let Some(source) = position.and_then(|at| self.sources.get_mut(at as usize)) else { return Ok(()) };
        for item in items::items(bytes) {
            source.items.push_back(item?.into());
        }
        // Ignore `more` in an empty reply, or the same request would repeat forever.
        source.more = more && !source.items.is_empty();
        if let Some(last) = source.items.back() {
            source.start = key_behind(&last.key);
        }
        Ok(())
    }

    /// Moves keys into the page until it is full or another reply is needed.
    pub(super) fn go_on(&mut self) {
        for at in 0..self.sources.len() {
            self.lift(at);
        }
        let mut missing = self.sources.iter().filter(|source| source.more && !source.in_heap).count();
        while missing == 0 && !self.full {
            let Some(Reverse((item, at))) = self.heads.pop() else { return };
            let bytes = item.key.len() + item.value.len();
            let is_full = self.page.len() >= self.limit || self.page_bytes + bytes > PAGE_BYTES_MAX;
            if is_full && !self.page.is_empty() {
                self.full = true;
                self.heads.push(Reverse((item, at)));
                return;
            }
            self.page_bytes += bytes;
            self.page.push(item);
            self.sources[at].in_heap = false;
            self.lift(at);
            missing = usize::from(self.sources[at].more && !self.sources[at].in_heap);
            self.full = self.page.len() >= self.limit;
        }
    }

    /// Moves a group's next key into the heap, unless the group already has one there.
    fn lift(&mut self, at: usize) {
        let source = &mut self.sources[at];
        if !source.in_heap
            && let Some(item) = source.items.pop_front()
        {
            source.in_heap = true;
            self.heads.push(Reverse((item, at)));
        }
    }

    /// Returns the page. Call this when no more requests are needed.
    pub(super) fn into_page(self) -> RangePage {
        let more = !self.heads.is_empty() || self.sources.iter().any(|source| source.more);
        let next = self.page.last().filter(|_| more).map(|last| key_behind(&last.key));
        RangePage { items: self.page, next }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use ringraft_net::slots;
    use std::collections::BTreeMap;

    type Model = BTreeMap<Vec<u8>, Vec<u8>>;

    /// Simulates a group's reply.
    fn answer(model: &Model, groups: u32, operation: &Operation, bytes_max: usize) -> (Vec<u8>, bool) {
        let Operation::Range { group, start, end, limit, keys_only } = operation else { panic!("{operation:?}") };
        let inside = |key: &[u8]| key >= &start[..] && (end.is_empty() || key < &end[..]);
        let of_group = |key: &[u8]| slots::group_of_key(key, groups) == *group;
        let (mut bytes, mut count) = (Vec::new(), 0);
        for (key, value) in model.iter().filter(|(key, _)| inside(key) && of_group(key)) {
            if count == *limit || (count > 0 && bytes.len() > bytes_max) {
                return (bytes, true);
            }
            let value = if *keys_only { &[][..] } else { value };
            items::push(&mut bytes, &ItemRef { key, value: Some(value), version: 1 });
            count += 1;
        }
        (bytes, false)
    }

    fn page(model: &Model, groups: u32, query: &RangeQuery, bytes_max: usize) -> RangePage {
        let mut merge = Merge::new(query, groups);
        for round in 0.. {
            let requests = merge.requests();
            if requests.is_empty() {
                return merge.into_page();
            }
            assert!(round < 10_000, "a page that does not end");
            for (group, operation) in requests {
                let (bytes, more) = answer(model, groups, &operation, bytes_max);
                merge.answer(group, &bytes, more).unwrap();
            }
            merge.go_on();
        }
        unreachable!()
    }

    #[test]
    fn ends_of_prefixes() {
        assert_eq!(prefix_end(b"ab"), b"ac");
        assert_eq!(prefix_end(b"a\xff\xff"), b"b");
        assert_eq!(prefix_end(b"\xff"), b"");
        assert_eq!(prefix_end(b""), b"");
        let query = RangeQuery::prefix("a").limit(3).after(b"ax\0".to_vec());
        assert_eq!((&query.start[..], &query.end[..], query.limit), (&b"ax\0"[..], &b"b"[..], 3));
    }

    #[test]
    fn an_answer_without_keys_ends_its_group_whatever_it_promises() {
        let mut merge = Merge::new(&RangeQuery::default(), 1);
        merge.answer(0, &[], true).unwrap();
        merge.go_on();
        assert!(merge.requests().is_empty());
        assert_eq!(merge.into_page(), RangePage::default());
    }

    #[test]
    fn every_page_of_a_prefix_with_a_whole_tag_takes_one_request() {
        let model: Model = (0..900).map(|number| (format!("{{user:7}}/{number:03}").into_bytes(), vec![1])).collect();
        let mut query = RangeQuery::prefix("{user:7}/").limit(500);
        for expected_keys in [500, 400] {
            let mut merge = Merge::new(&query, 168);
            let [(group, operation)] = &merge.requests()[..] else { panic!("{:?}", merge.requests()) };
            let (bytes, more) = answer(&model, 168, operation, usize::MAX);
            merge.answer(*group, &bytes, more).unwrap();
            merge.go_on();
            assert!(merge.requests().is_empty());

            let page = merge.into_page();
            assert_eq!((page.items.len(), page.next.is_some()), (expected_keys, expected_keys == 500));
            query = query.after(page.next.unwrap_or_default());
        }
    }

    #[test]
    fn a_page_is_bounded_in_bytes_and_has_one_key_at_least() {
        let value = vec![1; PAGE_BYTES_MAX / 2 + 1];
        let model: Model = (0..3_u8).map(|key| (vec![key], value.clone())).collect();
        let first = page(&model, 2, &RangeQuery::default(), 1);
        assert_eq!((first.items.len(), first.next), (1, Some(vec![0, 0])));
    }

    proptest! {
        #[test]
        fn pages_are_the_range_in_order(
            keys in prop::collection::btree_map(prop::collection::vec(0..4_u8, 1..5), prop::collection::vec(any::<u8>(), 0..9), 0..120),
            start in prop::collection::vec(0..4_u8, 0..3), end in prop::collection::vec(0..4_u8, 0..3),
            groups in 1..9_u32, limit in 0..40_u32, keys_only in any::<bool>(), bytes_max in 1..400_usize,
        ) {
            let query = RangeQuery { start, end, limit, keys_only };
            let inside = |key: &Vec<u8>| *key >= query.start && (query.end.is_empty() || *key < query.end);
            let expected: Vec<_> = keys.iter().filter(|(key, _)| inside(key)).collect();
            let (mut found, mut next) = (Vec::new(), query.clone());
            loop {
                let page = page(&keys, groups, &next, bytes_max);
                let keys_max = if limit == 0 { PAGE_KEYS } else { limit as usize };
                prop_assert!(page.items.len() <= keys_max);
                prop_assert!(page.next.is_none() || !page.items.is_empty());
                found.extend(page.items);
                let Some(cursor) = page.next else { break };
                next = next.after(cursor);
            }
            prop_assert_eq!(found.len(), expected.len());
            for (item, (key, value)) in found.iter().zip(expected) {
                prop_assert_eq!(&item.key, key);
                let expected = if keys_only { &[][..] } else { &value[..] };
                prop_assert_eq!(&item.value, expected);
            }
        }
    }
}
