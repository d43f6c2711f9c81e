//! The sorted key index. It holds only the spans of keys that somebody has listed, and is updated on every insert and removal.
//!
//! A *span* is an interval of keys, and a *walk* is one pass over the whole table, in slices. The first range read in a
//! span waits for one walk, which picks out the span's keys. Spans that wait at the same time share the walk. A store
//! in which many spans are listed sorts all its keys, and then needs no more walks.
//!
//! Invariants: the index holds only keys of the table, and all those of a span whose walk has ended. A walk goes by the
//! positions of `scan.rs`, so it misses no key that stays. The index is not part of the state: hash and snapshot ignore it,
//! and no result depends on when it was built. Overwriting a key never touches it.

use ringraft_net::limits::{RANGE_BYTES_MAX, RANGE_KEYS_MAX};
use ringraft_net::wire::items::{self, ITEM_HEADER_BYTES, ItemRef};

use super::leaves::Leaves;
use super::work::note_walked;
use super::{Item, MOVE_BYTES, POSITION_BITS, Store, VISIT_BYTES};
use crate::state_machine::RESERVED;

/// At this many spans the store begins to sort all keys, because the spans' walks have already cost about as much.
const SPANS_MANY: usize = 8;
/// The most spans. A range read that would need another span waits until all keys are sorted.
const SPANS_MAX: usize = 32;
/// The number of scan positions that one walk covers.
const POSITIONS: u64 = 1 << POSITION_BITS;

/// The keys from `start` up to `end`. An empty `end` is no bound.
#[derive(Debug)]
struct Span {
    start: Vec<u8>,
    end: Vec<u8>,
    /// The number of positions that the walk must still cover before this span is complete.
    left: u64,
}

impl Span {
    #[inline]
    fn holds(&self, key: &[u8]) -> bool {
        key >= &*self.start && (self.end.is_empty() || key < &*self.end)
    }

    fn covers(&self, Listing { start, end, .. }: &Listing<'_>) -> bool {
        *start >= &*self.start && (self.end.is_empty() || (!end.is_empty() && *end <= &*self.end))
    }
}

#[derive(Debug, Default)]
pub(super) struct KeyOrder {
    pub(super) keys: Leaves,
    spans: Vec<Span>,
    /// The position of the walk that the spans share. It wraps around, so a span can join at any position.
    position: u64,
    /// The position of the walk for all keys, once that has begun.
    all: Option<u64>,
}

impl KeyOrder {
    #[inline]
    fn holds(&self, key: &[u8]) -> bool {
        self.all.is_some() || self.spans.iter().any(|span| span.holds(key))
    }

    #[inline]
    pub(super) fn insert(&mut self, key: &[u8]) {
        if self.holds(key) {
            self.keys.insert(key);
        }
    }

    #[inline]
    pub(super) fn remove(&mut self, key: &[u8]) {
        if self.holds(key) {
            self.keys.remove(key);
        }
    }
}

/// What to list.
#[derive(Clone, Copy, Debug)]
pub(in super::super) struct Listing<'a> {
    pub(in super::super) start: &'a [u8],
    /// Exclusive; empty means no upper bound.
    pub(in super::super) end: &'a [u8],
    /// The most keys to list; 0 for as many as fit in an answer.
    pub(in super::super) limit: u32,
    pub(in super::super) keys_only: bool,
}

impl Listing<'_> {
    fn keys_max(&self) -> usize {
        if self.limit == 0 { RANGE_KEYS_MAX } else { RANGE_KEYS_MAX.min(self.limit as usize) }
    }

    /// Whether the range covers at most one key, and so needs no sorted index.
    pub(in super::super) fn is_of_one_key(&self) -> bool {
        !self.start.is_empty() && self.end.strip_prefix(self.start) == Some(&[0])
    }
}

impl Store {
    /// Whether all keys are sorted.
    pub(super) fn is_ordered(&self) -> bool {
        self.order.all == Some(POSITIONS)
    }

    /// Whether a range can be answered now.
    pub(in super::super) fn can_list(&self, listing: &Listing<'_>) -> bool {
        self.is_ordered()
            || listing.is_of_one_key()
            || self.order.spans.iter().any(|span| span.left == 0 && span.covers(listing))
    }

    /// Lets the next slices sort the keys of a range.
    pub(in super::super) fn want_order(&mut self, listing: &Listing<'_>) {
        let KeyOrder { spans, all, .. } = &mut self.order;
        let is_all = listing.start.is_empty() && listing.end.is_empty();
        if !is_all && spans.len() < SPANS_MAX && !spans.iter().any(|span| span.covers(listing)) {
            spans.push(Span { start: listing.start.to_vec(), end: listing.end.to_vec(), left: POSITIONS });
        }
        if is_all || spans.len() >= SPANS_MANY {
            all.get_or_insert(0);
        }
    }

    /// The number of walks that have not ended.
    #[inline]
    pub(in super::super) fn walks(&self) -> usize {
        let for_all = self.order.all.is_some_and(|position| position < POSITIONS);
        self.order.spans.iter().filter(|span| span.left > 0).count() + usize::from(for_all)
    }

    /// Advances a walk by one part of the table: the walk of the spans if any span waits, and otherwise the walk for
    /// all keys. Returns the work done, in bytes.
    pub(in super::super) fn sort_slice(&mut self) -> u64 {
        let KeyOrder { keys, spans, position, all } = &mut self.order;
        let mut waiting: Vec<&mut Span> = spans.iter_mut().filter(|span| span.left > 0).collect();
        *position %= POSITIONS;
        let walk = if waiting.is_empty() { all.as_mut().filter(|all| **all < POSITIONS) } else { Some(position) };
        let Some(position) = walk else { return 0 };
        let (items, end) = self.table.part_from(*position);
        let (mut visited, mut inserted) = (0, 0);
        for key in items.map(Item::key) {
            visited += 1;
            if waiting.is_empty() || waiting.iter().any(|span| span.holds(key)) {
                keys.insert(key);
                inserted += 1;
            }
        }
        waiting.iter_mut().for_each(|span| span.left = span.left.saturating_sub(end - *position));
        *position = end;
        note_walked(visited);
        visited as u64 * VISIT_BYTES + (1 + inserted) * MOVE_BYTES
    }

    /// Does one slice of sorting all keys. Returns whether that is complete.
    pub(in super::super) fn build_order(&mut self) -> bool {
        self.order.all.get_or_insert(0);
        self.sort_slice();
        self.is_ordered()
    }

    /// The sorted keys of a range, including expired keys and excluding the cluster's internal keys.
    fn keys_of<'a>(&'a self, &Listing { start, end, .. }: &Listing<'a>) -> impl Iterator<Item = &'a [u8]> {
        self.order.keys.from(start).take_while(move |key| end.is_empty() || *key < end).filter(|key| !is_reserved(key))
    }

    /// Whether a range read would have to skip more keys that are due at `unix_ms` than an answer can hold.
    pub(in super::super) fn passes_many(&self, listing: &Listing<'_>, unix_ms: u64) -> bool {
        let mut live = 0;
        let due = self.keys_of(listing).map(|key| self.lookup(key).is_some_and(|item| item.is_due(unix_ms)));
        let passed = due.take_while(|is_due| {
            live += usize::from(!is_due);
            live <= listing.keys_max()
        });
        self.expiring() > RANGE_KEYS_MAX && passed.filter(|is_due| *is_due).nth(RANGE_KEYS_MAX).is_some()
    }

    /// Appends the keys in the range to `out` and returns whether more follow. Skips the cluster's internal keys.
    ///
    /// # Panics
    /// Unless [`Store::can_list`].
    pub(in super::super) fn list(&self, listing: &Listing<'_>, out: &mut Vec<u8>) -> bool {
        let Listing { start, end, keys_only, .. } = *listing;
        if listing.is_of_one_key() {
            let found = self.find(start).filter(|_| !is_reserved(start));
            found.into_iter().for_each(|item| push(out, item, keys_only));
            return false;
        }
        if !end.is_empty() && start >= end {
            return false;
        }
        assert!(self.can_list(listing), "the order is built before it is used");
        let (begin, mut count) = (out.len(), 0);
        for key in self.keys_of(listing) {
            let Some(item) = self.find(key) else { continue };
            let value_bytes = if keys_only { 0 } else { item.value().len() };
            let bytes = out.len() - begin + ITEM_HEADER_BYTES + key.len() + value_bytes;
            if count == listing.keys_max() || (count > 0 && bytes > RANGE_BYTES_MAX) {
                return true;
            }
            push(out, item, keys_only);
            count += 1;
        }
        false
    }
}

fn push(out: &mut Vec<u8>, item: &Item, keys_only: bool) {
    let value = if keys_only { &[] } else { item.value() };
    items::push(out, &ItemRef { key: item.key(), value: Some(value), version: item.version() });
}

fn is_reserved(key: &[u8]) -> bool {
    key.starts_with(RESERVED)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    type Listed = (Vec<u8>, Vec<u8>, u64);

    fn listed(store: &Store, listing: &Listing<'_>) -> (Vec<Listed>, bool) {
        let mut out = Vec::new();
        let more = store.list(listing, &mut out);
        let items = items::all_items(&out).unwrap();
        let owned = |item: &ItemRef<'_>| (item.key.to_vec(), item.value.unwrap().to_vec(), item.version);
        (items.iter().map(owned).collect(), more)
    }

    fn everything() -> Listing<'static> {
        Listing { start: b"", end: b"", limit: 0, keys_only: false }
    }

    fn build(store: &mut Store) -> usize {
        (1..).find(|_| store.build_order()).unwrap()
    }

    #[test]
    fn the_order_is_built_in_slices_while_keys_come_and_go() {
        let mut store = Store::new();
        for number in 0..20_000_u32 {
            store.put(&number.to_be_bytes(), b"x", 1);
        }
        assert!(!store.is_ordered());
        let mut slices = 0_u32;
        while !store.build_order() {
            // New keys make the table grow, so that items move to buckets that were already visited.
            for number in 0..100 {
                store.put(&(100_000 + slices * 100 + number).to_be_bytes(), b"new", 2);
                store.delete(&(slices * 100 + number * 2).to_be_bytes());
            }
            slices += 1;
            assert!(slices < 1_000, "a walk that does not end");
        }
        assert!(slices >= 9, "{slices} slices");
        let mut found = store.order.keys.from(b"").map(|key| key.to_vec()).collect::<Vec<_>>();
        let mut expected: Vec<_> = store.table.iter().map(|item| item.key().to_vec()).collect();
        expected.sort();
        assert_eq!(found.len(), store.len());
        found.sort();
        assert_eq!(found, expected);
    }

    #[test]
    fn only_what_is_listed_is_sorted_until_many_spans_are() {
        let mut store = Store::new();
        (0..8_000_u32).for_each(|number| _ = store.put(&number.to_le_bytes(), b"x", 1));
        let bounds: Vec<[u8; 1]> = (0..=SPANS_MANY as u8).map(|byte| [byte]).collect();
        let span = |at: usize| Listing { start: &bounds[at], end: &bounds[at + 1], ..everything() };
        // The second span joins a walk that is under way, while the table grows.
        store.want_order(&span(0));
        (0..5).for_each(|_| _ = store.sort_slice());
        store.want_order(&span(1));
        (8_000..25_600_u32).for_each(|number| _ = store.put(&number.to_le_bytes(), b"x", 1));
        while store.sort_slice() > 0 {}
        assert_eq!([0, 1].map(|at| listed(&store, &span(at)).0.len()), [100, 100]);
        assert_eq!((store.order.keys.from(b"").count(), store.can_list(&span(2))), (200, false));

        (2..SPANS_MANY).for_each(|at| store.want_order(&span(at)));
        while !store.can_list(&span(SPANS_MANY - 1)) {
            store.sort_slice();
        }
        assert_eq!(store.order.keys.from(b"").count(), 100 * SPANS_MANY, "the spans come first");
        while store.sort_slice() > 0 {}
        assert_eq!((store.order.keys.from(b"").count(), store.can_list(&everything())), (25_600, true));
    }

    #[test]
    fn an_answer_is_bounded_in_keys_and_bytes_and_has_one_key_at_least() {
        let mut store = Store::new();
        for number in 0..5_000_u32 {
            store.put(&number.to_be_bytes(), b"x", 1);
        }
        assert!(build(&mut store) > 1);
        let (keys, more) = listed(&store, &everything());
        assert_eq!((keys.len(), more), (RANGE_KEYS_MAX, true));
        let (keys, more) = listed(&store, &Listing { limit: 1 << 31, start: &4_000_u32.to_be_bytes(), ..everything() });
        assert_eq!((keys.len(), more), (1_000, false));
        store.put(&[0xff, 1], &vec![1; RANGE_BYTES_MAX], 2);
        store.put(&[0xff, 2], &vec![1; RANGE_BYTES_MAX], 3);
        let large = Listing { start: &[0xff], ..everything() };
        let (keys, more) = listed(&store, &large);
        assert_eq!((keys.len(), more, keys[0].2), (1, true, 2));
        let (keys, more) = listed(&store, &Listing { keys_only: true, ..large });
        assert_eq!((keys.len(), more, keys[1].1.len()), (2, false, 0));
    }

    #[test]
    fn one_key_needs_no_order_and_the_clusters_own_are_not_shown() {
        let mut store = Store::new();
        store.put(b"a", b"1", 7);
        store.put(b"\0ringraft/topology", b"2", 8);
        let one = |start, end| Listing { start, end, ..everything() };
        assert_eq!(listed(&store, &one(b"a", b"a\0")).0, [(b"a".to_vec(), b"1".to_vec(), 7)]);
        assert!(listed(&store, &one(b"b", b"b\0")).0.is_empty());
        assert!(listed(&store, &one(b"\0ringraft/topology", b"\0ringraft/topology\0")).0.is_empty());
        assert!(store.order.keys.from(b"").next().is_none());
        assert!(!one(b"", b"\0").is_of_one_key() && !one(b"a", b"a\x01").is_of_one_key());
        build(&mut store);
        assert_eq!(listed(&store, &everything()).0.len(), 1);
        assert_eq!(listed(&store, &one(b"b", b"a")), (vec![], false), "an end before the start");
    }

    #[derive(Clone, Debug)]
    enum Step {
        Put(Vec<u8>, Vec<u8>),
        Delete(Vec<u8>),
        RolledBack(Vec<u8>),
        Slice,
    }

    fn any_key() -> impl Strategy<Value = Vec<u8>> {
        prop::collection::vec(0..4_u8, 1..4)
    }

    fn any_step() -> impl Strategy<Value = Step> {
        prop_oneof![
            5 => (any_key(), prop::collection::vec(any::<u8>(), 0..6)).prop_map(|(key, value)| Step::Put(key, value)),
            2 => any_key().prop_map(Step::Delete),
            1 => any_key().prop_map(Step::RolledBack),
            1 => Just(Step::Slice),
        ]
    }

    proptest! {
        #[test]
        fn ranges_are_those_of_a_sorted_map(
            steps in prop::collection::vec(any_step(), 0..200), start in prop::collection::vec(0..4_u8, 0..3),
            end in prop::collection::vec(0..5_u8, 0..3), limit in 0..20_u32, keys_only in any::<bool>(),
        ) {
            let (mut store, mut model) = (Store::new(), BTreeMap::new());
            for (version, step) in (1..).zip(steps) {
                match step {
                    Step::Put(key, value) => {
                        store.put(&key, &value, version);
                        model.insert(key, (value, version));
                    }
                    Step::Delete(key) => {
                        store.delete(&key);
                        model.remove(&key);
                    }
                    Step::RolledBack(key) => {
                        let previous = store.take(&key);
                        store.put(&key, b"undone", version);
                        store.restore(&key, previous);
                    }
                    Step::Slice => _ = store.build_order(),
                }
            }
            build(&mut store);
            let inside = |key: &[u8]| key >= &start[..] && (end.is_empty() || key < &end[..]);
            let all: Vec<_> = model.into_iter().filter(|(key, _)| inside(key)).collect();
            let count = if limit == 0 { all.len() } else { all.len().min(limit as usize) };
            let value = |value: Vec<u8>| if keys_only { vec![] } else { value };
            let more = count < all.len();
            let expected: Vec<_> =
                all.into_iter().take(count).map(|(key, (bytes, version))| (key, value(bytes), version)).collect();
            prop_assert_eq!(listed(&store, &Listing { start: &start, end: &end, limit, keys_only }), (expected, more));
        }
    }
}
