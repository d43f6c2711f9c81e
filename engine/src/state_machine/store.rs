//! Keys and values of one group, with the rolling hash over them.
//!
//! Invariants: `hash` is the XOR of the items' hashes; `bytes` is the sum of key and value lengths; no result depends
//! on the table's order. It knows neither requests nor sessions.
//!
//! An expired key is absent, although its `item` stays in the `table` until `expiry` removes it. Keys that are listed
//! are also kept sorted in `order`. While a snapshot runs (`copy`), an item it has not copied yet is kept aside before it changes.

mod absence;
mod clear;
mod copy;
mod defragment;
mod earlier;
mod expiry;
mod item;
mod leaves;
mod members;
mod memory;
mod order;
mod prefetch;
#[cfg_attr(feature = "mutants", path = "store/planted.rs")]
mod rules;
mod scan;
mod splice;
mod table;
mod work;

use std::collections::BTreeSet;

use ringraft_net::redis::collection::Kind;

pub(crate) use self::clear::Leftovers;
use self::clear::Remains;
pub(crate) use self::defragment::DefragmentCursor;
use self::earlier::EarlierValues;
use self::expiry::Due;
pub(crate) use self::expiry::REMOVAL_BYTES;
pub(super) use self::expiry::{REMOVED_BYTES_MAX, REMOVED_MAX};
use self::item::key_hash;
pub(super) use self::item::{Item, record_hash};
use self::members::MemberIndexes;
pub(super) use self::members::{EMPTY_BYTES, INDEXED_BYTES_MIN, Members};
use self::order::KeyOrder;
pub(super) use self::order::Listing;
pub(crate) use self::prefetch::{KeyPrefetch, PREFETCH_KEYS_MAX};
pub(super) use self::splice::Splice;
pub(super) use self::table::POSITION_BITS;
use self::table::Table;
use self::work::WorkMeter;
pub use self::work::keys_walked;
use super::RESERVED;
use super::stream::copy_on_write::Copying;

/// The work of one slice of a long task. Work is counted in the bytes that a snapshot would copy in the same time.
pub(crate) const SLICE_BYTES: u64 = 64 << 10;
/// The work of looking at a key that is not in the CPU caches, in the unit of `SLICE_BYTES`.
const VISIT_BYTES: u64 = 56;
/// The work of freeing a key, in the same unit.
const FREE_BYTES: u64 = 64;
/// The work of moving or indexing a key, in the same unit.
const MOVE_BYTES: u64 = 256;

/// A key's share of the nodes of a B-tree, in bytes.
const TREE_KEY_BYTES: u64 = 40;

/// A larger item that changes in place is hashed once per entry, not once per change.
const HASHED_AT_ONCE_BYTES_MAX: usize = 2 << 10;
/// Hashing this many bytes counts as one byte of work.
const HASH_SPEED: usize = 16;

/// The size of a stored expiry time.
const TIME_BYTES: usize = size_of::<u64>();

/// A value, and when its key expires, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Content<'a> {
    pub(super) value: &'a [u8],
    pub(super) expires_ms: Option<u64>,
}

impl<'a> Content<'a> {
    #[inline]
    fn bytes(&self) -> usize {
        self.value.len() + if self.expires_ms.is_some() { TIME_BYTES } else { 0 }
    }

    /// A value that never expires.
    #[inline]
    pub(super) fn lasting(value: &'a [u8]) -> Self {
        Self { value, expires_ms: None }
    }
}

/// The size of mimalloc's block for `bytes`: it has four sizes between two powers of two, and large blocks are whole slices.
#[inline]
fn allocated(bytes: usize) -> u64 {
    let step = (1_usize << (bytes | 1).ilog2() >> 2).clamp(16, 64 << 10);
    ((bytes + step - 1) & !(step - 1)) as u64
}

/// All keys of a group.
#[derive(Debug)]
pub(super) struct Store {
    table: Table,
    hash: u64,
    bytes: u64,
    /// The memory of the items, without the table (`memory`).
    items_bytes: u64,
    /// The number of snapshot keys that were only counted, for lack of memory to store them. If it is not 0, the state
    /// is hollow.
    counted: usize,
    /// The number of the cluster's internal keys.
    own_keys: usize,
    /// How many of those are marks of `absence`.
    marks: usize,
    /// Number of the latest snapshot, running or not.
    epoch: u32,
    copying: Option<Copying>,
    /// The sorted index of the keys that range reads list.
    order: KeyOrder,
    /// The time of the log, in milliseconds since 1970; 0 if none was set.
    now_ms: u64,
    /// The keys that expire.
    due: Due,
    /// The old table that a running snapshot still walks after the store was cleared.
    copied_from: Option<Box<Remains>>,
    pub(super) leftovers: Leftovers,
    work: WorkMeter,
    indexes: MemberIndexes,
    earlier: EarlierValues,
    /// The keys whose items may have outdated hashes, until [`Self::update_hashes`].
    unhashed: BTreeSet<Box<[u8]>>,
}

impl Store {
    pub(super) fn new() -> Self {
        Self {
            table: Table::new(),
            hash: 0,
            bytes: 0,
            items_bytes: 0,
            counted: 0,
            own_keys: 0,
            marks: 0,
            epoch: 0,
            copying: None,
            order: KeyOrder::default(),
            now_ms: 0,
            due: Due::default(),
            copied_from: None,
            leftovers: Leftovers::default(),
            work: WorkMeter::default(),
            indexes: MemberIndexes::default(),
            earlier: EarlierValues::default(),
            unhashed: BTreeSet::new(),
        }
    }

    /// XOR of the items' hashes.
    pub(super) fn hash(&self) -> u64 {
        debug_assert!(self.unhashed.is_empty(), "the hashes are up to date");
        self.hash
    }

    /// Hashes the large items that have changed in place.
    #[inline]
    pub(super) fn update_hashes(&mut self) {
        while let Some(key) = self.unhashed.pop_first() {
            let Some(item) = self.table.find_mut(key_hash(&key), |item| item.key() == &*key) else { continue };
            self.hash ^= item.hash();
            item.update_hash();
            self.hash ^= item.hash();
            let bytes = item.body().len();
            self.count_work(bytes / HASH_SPEED);
        }
    }

    /// The number of keys, including expired ones that are not removed yet.
    pub(super) fn len(&self) -> usize {
        self.table.len()
    }

    /// Like `len`, without the cluster's internal keys.
    pub(super) fn user_keys(&self) -> usize {
        self.len() - self.own_keys
    }

    /// Bytes of keys and values.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    #[inline]
    pub(super) fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.find(key).map(Item::value)
    }

    /// The item of a key, unless it is absent or expired.
    #[inline]
    pub(super) fn item(&self, key: &[u8]) -> Option<&Item> {
        self.find(key)
    }

    /// The log position of the request that wrote the key, or 0 if it is absent.
    #[inline]
    pub(super) fn version(&self, key: &[u8]) -> u64 {
        self.find(key).map_or(0, Item::version)
    }

    #[inline]
    fn find(&self, key: &[u8]) -> Option<&Item> {
        self.lookup(key).filter(|item| !item.is_due(self.now_ms))
    }

    /// The item of a key, even if it has expired.
    #[inline]
    fn lookup(&self, key: &[u8]) -> Option<&Item> {
        self.table.find(key_hash(key), |item| item.key() == key)
    }

    /// Fetches the items of up to [`PREFETCH_KEYS_MAX`] keys into the CPU caches.
    #[inline]
    pub(super) fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        let mut prefetch = KeyPrefetch::default();
        for key in keys.take(PREFETCH_KEYS_MAX) {
            self.add_to_prefetch(key, &mut prefetch);
        }
        prefetch.fetch();
    }

    #[inline]
    pub(super) fn add_to_prefetch<'a>(&'a self, key: &[u8], prefetch: &mut KeyPrefetch<'a>) {
        prefetch.add(&self.table, key_hash(key));
    }

    /// Sets a key in place; returns whether it had a value.
    #[inline]
    pub(super) fn put(&mut self, key: &[u8], value: &[u8], version: u64) -> bool {
        self.set(key, Content::lasting(value), version)
    }

    /// Like `put`, with an optional expiry time.
    #[inline]
    pub(super) fn set(&mut self, key: &[u8], content: Content<'_>, version: u64) -> bool {
        let key_hash = key_hash(key);
        if let Some(item) = self.table.find_mut(key_hash, |item| item.key() == key) {
            if let Some(copying) = &mut self.copying {
                rules::keep_pre_image(copying, item);
            }
            if Kind::of(item.value()).is_some() {
                self.indexes.remove(key);
                self.earlier.before_replace(key, item.value());
            }
            let had_value = !item.is_due(self.now_ms);
            self.due.replace(key, item.expires_ms(), content.expires_ms);
            self.hash ^= item.hash();
            self.bytes -= item.body().len() as u64;
            self.items_bytes -= item.memory_bytes();
            item.overwrite(content, version);
            self.hash ^= item.hash();
            self.bytes += item.body().len() as u64;
            self.items_bytes += item.memory_bytes();
            if !had_value {
                self.end_absence(key);
            }
            return had_value;
        }
        self.end_absence(key);
        self.insert(Item::new(key, content, version, self.epoch));
        false
    }

    /// Changes the expiry time and the version of an existing key.
    pub(super) fn set_expiry(&mut self, key: &[u8], expires_ms: Option<u64>, version: u64) {
        self.change(key, |item| item.set_expiry(expires_ms, version));
    }

    /// Replaces whole members of a [regular](Members::is_regular) collection, which must stay regular, and sets its version.
    pub(super) fn splice(&mut self, key: &[u8], splices: &[Splice], version: u64) {
        let Some(item) = self.table.find(key_hash(key), |item| item.key() == key) else { return };
        let value_bytes = Splice::length_after(splices, item.value().len());
        self.earlier.before_splice(key, item.value(), splices);
        self.indexes.follow(key, splices, value_bytes);
        self.change(key, |item| item.splice(splices, value_bytes, version));
    }

    fn change(&mut self, key: &[u8], change: impl FnOnce(&mut Item)) {
        let Some(item) = self.table.find_mut(key_hash(key), |item| item.key() == key) else { return };
        if let Some(copying) = &mut self.copying {
            rules::keep_pre_image(copying, item);
        }
        let expired_ms = item.expires_ms();
        self.hash ^= item.hash();
        self.bytes -= item.body().len() as u64;
        self.items_bytes -= item.memory_bytes();
        change(item);
        if item.body().len() <= HASHED_AT_ONCE_BYTES_MAX {
            item.update_hash();
        } else if !self.unhashed.contains(key) {
            self.unhashed.insert(key.into());
        }
        self.due.replace(key, expired_ms, item.expires_ms());
        self.hash ^= item.hash();
        self.bytes += item.body().len() as u64;
        self.items_bytes += item.memory_bytes();
    }

    /// Removes a key; returns whether it had a value.
    pub(super) fn delete(&mut self, key: &[u8]) -> bool {
        self.take_live(key).is_some()
    }

    /// Removes a live key and returns its item. An expired key is left to `expiry`, so that watchers are notified.
    pub(super) fn take_live(&mut self, key: &[u8]) -> Option<Item> {
        self.find(key)?;
        self.take(key)
    }

    /// Removes a key, expired or not, and returns its item.
    pub(super) fn take(&mut self, key: &[u8]) -> Option<Item> {
        self.take_undated(key).inspect(|item| self.due.replace(key, item.expires_ms(), None))
    }

    /// Removes a key like [`Self::take`], but leaves its entry in `due` for the caller to remove.
    fn take_undated(&mut self, key: &[u8]) -> Option<Item> {
        let mut item = self.table.remove(key_hash(key), |item| item.key() == key)?;
        if let Some(copying) = &mut self.copying {
            rules::keep_pre_image(copying, &mut item);
        }
        self.order.remove(key);
        if Kind::of(item.value()).is_some() {
            self.indexes.remove(key);
            self.earlier.before_replace(key, item.value());
        }
        self.hash ^= item.hash();
        self.bytes -= item.body().len() as u64;
        self.items_bytes -= item.memory_bytes();
        if key.starts_with(RESERVED) {
            self.own_keys -= 1;
            self.marks -= usize::from(absence::is_mark(key));
        }
        Some(item)
    }

    /// Whether an item that was taken had a value that clients could see.
    pub(super) fn was_there(&self, taken: Option<&Item>) -> bool {
        taken.is_some_and(|item| !item.is_due(self.now_ms))
    }

    /// Restores the item that [`Store::take`] returned for `key`, replacing the current one.
    pub(super) fn restore(&mut self, key: &[u8], previous: Option<Item>) {
        self.take(key);
        if let Some(item) = previous {
            debug_assert_eq!(item.key(), key);
            self.insert(item);
        }
    }

    fn insert(&mut self, item: Item) {
        self.order.insert(item.key());
        self.due.replace(item.key(), None, item.expires_ms());
        self.hash ^= item.hash();
        self.bytes += item.body().len() as u64;
        self.items_bytes += item.memory_bytes();
        if item.key().starts_with(RESERVED) {
            self.own_keys += 1;
            self.marks += usize::from(absence::is_mark(item.key()));
        }
        self.table.insert(item);
    }

    /// The hash computed anew from every item; equals [`Store::hash`]. It checks the indexes of collections too.
    pub(super) fn recompute_hash(&self) -> u64 {
        self.assert_indexes();
        let items = self.table.iter();
        items.fold(0, |hash, item| hash ^ item.compute_hash())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overwriting_keeps_the_allocation_if_the_value_needs_the_same_size_of_block() {
        let mut store = Store::new();
        assert!(!store.put(b"key", &[1; 1000], 1));
        let capacity = |store: &Store| store.table.iter().next().unwrap().block_bytes();
        let address = |store: &Store| store.get(b"key").unwrap().as_ptr();
        let before = address(&store);
        for length in [1000, 1005, 900] {
            assert!(store.put(b"key", &vec![2; length], 2));
            assert_eq!(address(&store), before);
            assert_eq!(store.bytes(), 3 + length as u64);
        }
        assert!(store.put(b"key", &[3; 10], 3));
        assert!(capacity(&store) < 100, "a short value does not keep the memory of a long one");
        assert_eq!(store.get(b"key"), Some(&[3; 10][..]));
        assert_eq!(store.hash(), store.recompute_hash());
    }

    #[test]
    fn what_was_taken_comes_back_as_it_was() {
        let mut store = Store::new();
        store.put(b"a", b"1", 1);
        store.put(b"b", b"2", 2);
        let (hash, bytes) = (store.hash(), store.bytes());
        let previous = store.take(b"a");
        assert_eq!(store.get(b"a"), None);
        store.put(b"a", b"other", 3);
        store.put(b"c", b"new", 3);
        store.restore(b"c", None);
        store.restore(b"a", previous);
        assert_eq!((store.hash(), store.bytes(), store.len()), (hash, bytes, 2));
        assert_eq!(store.get(b"a"), Some(&b"1"[..]));
    }

    #[test]
    fn the_hash_depends_on_the_state_and_not_on_the_way_to_it() {
        let (mut one, mut other) = (Store::new(), Store::new());
        for number in 0..1000_u32 {
            one.put(&number.to_le_bytes(), b"x", u64::from(number));
        }
        for number in (0..2000_u32).rev() {
            other.put(&number.to_le_bytes(), b"x", u64::from(number));
        }
        assert_ne!(one.hash(), other.hash());
        for number in 1000..2000_u32 {
            assert!(other.delete(&number.to_le_bytes()));
        }
        assert_eq!(one.hash(), other.hash());
        other.put(&7_u32.to_le_bytes(), b"x", 8);
        assert_ne!(one.hash(), other.hash(), "the version counts");
        assert_eq!(other.hash(), other.recompute_hash());
    }
}
