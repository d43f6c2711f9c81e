//! Keys and values of one group, with the rolling hash over them.
//!
//! Data path 8/9.
//! Invariants: `hash` is the XOR of the items' hashes; `bytes` is the sum of key and value lengths; no result depends
//! on the table's order. An item has the smallest block of the allocator that holds it, so its memory follows from its
//! content. Overwriting a value allocates only when it needs another size of block. It knows neither requests nor sessions.
//!
//! ```text
//!  item   | bytes: key, value in one allocation | key hash | item hash | version | key length | copied in |   56 bytes + bytes
//!           `-- with the time between them, if the key expires
//! ```
//! The key's hash is stored in the item, so that a growing `table` is rearranged without reading the keys. An expired
//! key is absent, although its item stays until `expiry` removes it. Once keys are listed, the store also keeps them
//! sorted in `order`. While a snapshot runs (`copy`), an item it has not copied yet is kept aside before it changes.

mod clear;
mod copy;
mod defragment;
mod expiry;
mod memory;
mod order;
#[cfg_attr(feature = "mutants", path = "store/planted.rs")]
mod rules;
mod scan;
mod table;
mod work;

use std::hash::BuildHasher;
use std::ops::Range;

use foldhash::fast::FixedState;

use self::clear::Leftovers;
pub(crate) use self::defragment::DefragmentCursor;
use self::expiry::Due;
pub(super) use self::expiry::{REMOVED_BYTES_MAX, REMOVED_MAX};
use self::order::KeyOrder;
pub(super) use self::order::Listing;
pub(super) use self::table::POSITION_BITS;
use self::table::Table;
use self::work::WorkMeter;
use super::stream::copy_on_write::Copying;
use super::{RESERVED, digest};

/// Maximum number of keys that are prefetched together.
pub(crate) const PREFETCH_KEYS_MAX: usize = 16;
/// A processor fetches memory in pieces of this size.
const CACHE_LINE_BYTES: usize = 64;

/// Seed of the table's hash function. Any value does: no result depends on the order of the table.
const TABLE_SEED: u64 = 0x7269_6e67_7261_6674;

/// Set in `key_bytes` if an expiry time is stored between key and value.
const EXPIRES: u32 = 1 << 31;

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

/// Bytes that take the place of a span of a value.
#[derive(Debug)]
pub(super) struct Splice {
    pub(super) span: Range<usize>,
    pub(super) bytes: Vec<u8>,
}

impl Splice {
    /// Appends `value` with these splices, which are in order and do not overlap.
    pub(super) fn apply(splices: &[Self], value: &[u8], out: &mut Vec<u8>) {
        let mut copied = 0;
        for Self { span, bytes } in splices {
            out.extend_from_slice(&value[copied..span.start]);
            out.extend_from_slice(bytes);
            copied = span.end;
        }
        out.extend_from_slice(&value[copied..]);
    }
}

/// One key.
#[derive(Debug)]
pub(super) struct Item {
    bytes: Vec<u8>,
    key_hash: u64,
    item_hash: u64,
    /// Place in the log of the request that wrote it.
    version: u64,
    /// Length of the key, and whether it expires.
    key_bytes: u32,
    /// The last snapshot that copied this item, or that began before it was created.
    copied_in: u32,
}

const _: () = assert!(size_of::<Item>() == 56);

impl Item {
    fn new(key: &[u8], key_hash: u64, content: Content<'_>, version: u64, copied_in: u32) -> Self {
        let mut bytes = Vec::with_capacity(allocated(key.len() + content.bytes()) as usize);
        bytes.extend_from_slice(key);
        let mut item = Self { bytes, key_hash, item_hash: 0, version: 0, key_bytes: key.len() as u32, copied_in };
        item.set(content, version);
        item
    }

    #[inline]
    fn overwrite(&mut self, content: Content<'_>, version: u64) {
        let key_bytes = self.key_length();
        self.bytes.truncate(key_bytes);
        self.fit(key_bytes + content.bytes());
        self.set(content, version);
    }

    /// Gives the item the size of block that `bytes` need.
    #[inline]
    fn fit(&mut self, bytes: usize) {
        if allocated(bytes) as usize != self.bytes.capacity() {
            self.move_to_block(allocated(bytes) as usize);
        }
    }

    /// Copies the item into a new block. `realloc` would keep one that is up to twice too large.
    fn move_to_block(&mut self, block_bytes: usize) {
        let mut block = Vec::with_capacity(block_bytes);
        block.extend_from_slice(&self.bytes);
        self.bytes = block;
    }

    /// Writes the expiry time, if any, and the value after the key.
    #[inline]
    fn set(&mut self, content: Content<'_>, version: u64) {
        self.key_bytes &= !EXPIRES;
        if let Some(expires_ms) = content.expires_ms {
            self.key_bytes |= EXPIRES;
            self.bytes.extend_from_slice(&expires_ms.to_le_bytes());
        }
        self.bytes.extend_from_slice(content.value);
        self.version = version;
        self.item_hash = self.hash();
    }

    /// Replaces spans of the value, so that it has `value_bytes`.
    fn splice(&mut self, splices: &[Splice], value_bytes: usize, version: u64) {
        let start = self.bytes.len() - self.value().len();
        let mut block = Vec::with_capacity(allocated(start + value_bytes) as usize);
        block.extend_from_slice(&self.bytes[..start]);
        Splice::apply(splices, &self.bytes[start..], &mut block);
        self.bytes = block;
        self.version = version;
        self.item_hash = self.hash();
    }

    /// Replaces or removes the expiry time.
    fn set_expiry(&mut self, expires_ms: Option<u64>, version: u64) {
        let (start, end) = (self.key_length(), self.bytes.len() - self.value().len());
        let time = expires_ms.map(u64::to_le_bytes);
        self.bytes.splice(start..end, time.into_iter().flatten());
        self.fit(self.bytes.len());
        self.key_bytes = start as u32 | if expires_ms.is_some() { EXPIRES } else { 0 };
        self.version = version;
        self.item_hash = self.hash();
    }

    #[inline]
    fn hash(&self) -> u64 {
        digest::item_hash(&self.bytes, self.key_bytes as usize, self.version)
    }

    #[inline]
    fn has_key(&self, key: &[u8], key_hash: u64) -> bool {
        self.key_hash == key_hash && self.key() == key
    }

    #[inline]
    fn key_length(&self) -> usize {
        (self.key_bytes & !EXPIRES) as usize
    }

    #[inline]
    fn key(&self) -> &[u8] {
        &self.bytes[..self.key_length()]
    }

    #[inline]
    fn value(&self) -> &[u8] {
        let time_bytes = if self.key_bytes & EXPIRES == 0 { 0 } else { TIME_BYTES };
        &self.bytes[self.key_length() + time_bytes..]
    }

    /// When the key expires.
    #[inline]
    pub(super) fn expires_ms(&self) -> Option<u64> {
        if self.key_bytes & EXPIRES == 0 {
            return None;
        }
        self.bytes[self.key_length()..].first_chunk().map(|time| u64::from_le_bytes(*time))
    }

    #[inline]
    pub(super) fn content(&self) -> Content<'_> {
        Content { value: self.value(), expires_ms: self.expires_ms() }
    }

    /// Whether the key is absent at this time.
    #[inline]
    fn is_due(&self, now_ms: u64) -> bool {
        self.expires_ms().is_some_and(|expires_ms| expires_ms <= now_ms)
    }
}

/// The size of mimalloc's block for `bytes`: it has four sizes between two powers of two, and large blocks are whole slices.
#[inline]
fn allocated(bytes: usize) -> u64 {
    let step = (1_usize << (bytes | 1).ilog2() >> 2).clamp(16, 64 << 10);
    ((bytes + step - 1) & !(step - 1)) as u64
}

/// Computes an item's hash from its snapshot record, which ends with the item's bytes.
pub(super) fn record_hash(record: &[u8], key_bytes: usize, content: Content<'_>, version: u64) -> u64 {
    let item = &record[record.len() - key_bytes - content.bytes()..];
    let expires = if content.expires_ms.is_some() { EXPIRES } else { 0 };
    digest::item_hash(item, key_bytes | expires as usize, version)
}

/// All keys of a group.
#[derive(Debug)]
pub(super) struct Store {
    table: Table,
    hasher: FixedState,
    hash: u64,
    bytes: u64,
    /// The memory of the items, without the table (`memory`).
    items_bytes: u64,
    /// Keys that were counted instead of stored.
    counted: usize,
    /// The number of the cluster's internal keys.
    own_keys: usize,
    /// Number of the latest snapshot, running or not.
    epoch: u32,
    copying: Option<Copying>,
    /// The sorted key index; `None` until keys are first listed.
    order: Option<Box<KeyOrder>>,
    /// The time of the log, in milliseconds since 1970; 0 if none was set.
    now_ms: u64,
    /// The keys that expire.
    due: Due,
    /// The old table that a running snapshot still walks after the store was cleared.
    copied_from: Option<Table>,
    leftovers: Leftovers,
    work: WorkMeter,
}

impl Store {
    pub(super) fn new() -> Self {
        let hasher = FixedState::with_seed(TABLE_SEED);
        Self {
            table: Table::new(),
            hasher,
            hash: 0,
            bytes: 0,
            items_bytes: 0,
            counted: 0,
            own_keys: 0,
            epoch: 0,
            copying: None,
            order: None,
            now_ms: 0,
            due: Due::default(),
            copied_from: None,
            leftovers: Leftovers::default(),
            work: WorkMeter::default(),
        }
    }

    /// XOR of the items' hashes.
    pub(super) fn hash(&self) -> u64 {
        self.hash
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
        self.find(key).map_or(0, |item| item.version)
    }

    #[inline]
    fn find(&self, key: &[u8]) -> Option<&Item> {
        self.lookup(key).filter(|item| !item.is_due(self.now_ms))
    }

    /// The item of a key, even if it has expired.
    #[inline]
    fn lookup(&self, key: &[u8]) -> Option<&Item> {
        let key_hash = self.hasher.hash_one(key);
        self.table.find(key_hash, |item| item.has_key(key, key_hash))
    }

    /// Prefetches the items of up to [`PREFETCH_KEYS_MAX`] keys into the CPU caches. Each lookup waits for memory three times;
    /// independent lookups issued back to back overlap these waits.
    #[inline]
    pub(super) fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        let mut hashes = [0; PREFETCH_KEYS_MAX];
        let count = hashes.iter_mut().zip(keys).map(|(hash, key)| *hash = self.hasher.hash_one(key)).count();
        // The first item with the hash's tag is nearly always the right one, and finding it does not wait for it.
        let mut items = [None; PREFETCH_KEYS_MAX];
        items.iter_mut().zip(&hashes[..count]).for_each(|(item, hash)| *item = self.table.find(*hash, |_| true));
        let items = items[..count].iter().flatten();
        // An item may lie in two cache lines.
        let ends = items.clone().fold(0, |ends, item| ends ^ item.bytes.capacity() ^ item.copied_in as usize);
        let touched = items.fold(ends as u8, |touched, Item { bytes, .. }| {
            let byte = |at: usize| bytes.get(at).unwrap_or(&0);
            touched ^ byte(0) ^ byte(CACHE_LINE_BYTES) ^ byte(2 * CACHE_LINE_BYTES) ^ bytes.last().unwrap_or(&0)
        });
        std::hint::black_box(touched);
    }

    /// Sets a key in place; returns whether it had a value.
    #[inline]
    pub(super) fn put(&mut self, key: &[u8], value: &[u8], version: u64) -> bool {
        self.set(key, Content::lasting(value), version)
    }

    /// Like `put`, with an optional expiry time.
    #[inline]
    pub(super) fn set(&mut self, key: &[u8], content: Content<'_>, version: u64) -> bool {
        let key_hash = self.hasher.hash_one(key);
        if let Some(item) = self.table.find_mut(key_hash, |item| item.has_key(key, key_hash)) {
            if let Some(copying) = &mut self.copying {
                rules::keep_pre_image(copying, item);
            }
            let had_value = !item.is_due(self.now_ms);
            self.due.replace(key, item.expires_ms(), content.expires_ms);
            self.hash ^= item.item_hash;
            self.bytes -= item.bytes.len() as u64;
            self.items_bytes -= item.memory_bytes();
            item.overwrite(content, version);
            self.hash ^= item.item_hash;
            self.bytes += item.bytes.len() as u64;
            self.items_bytes += item.memory_bytes();
            return had_value;
        }
        self.insert(Item::new(key, key_hash, content, version, self.epoch));
        false
    }

    /// Changes the expiry time and the version of an existing key.
    pub(super) fn set_expiry(&mut self, key: &[u8], expires_ms: Option<u64>, version: u64) {
        self.change(key, |item| item.set_expiry(expires_ms, version));
    }

    /// Changes spans of an existing key's value, which has `value_bytes` afterwards, and its version.
    pub(super) fn splice(&mut self, key: &[u8], splices: &[Splice], value_bytes: usize, version: u64) {
        self.change(key, |item| item.splice(splices, value_bytes, version));
    }

    fn change(&mut self, key: &[u8], change: impl FnOnce(&mut Item)) {
        let key_hash = self.hasher.hash_one(key);
        let Some(item) = self.table.find_mut(key_hash, |item| item.has_key(key, key_hash)) else { return };
        if let Some(copying) = &mut self.copying {
            rules::keep_pre_image(copying, item);
        }
        let expired_ms = item.expires_ms();
        self.hash ^= item.item_hash;
        self.bytes -= item.bytes.len() as u64;
        self.items_bytes -= item.memory_bytes();
        change(item);
        self.due.replace(key, expired_ms, item.expires_ms());
        self.hash ^= item.item_hash;
        self.bytes += item.bytes.len() as u64;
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
        let key_hash = self.hasher.hash_one(key);
        let mut item = self.table.remove(key_hash, |item| item.has_key(key, key_hash))?;
        if let Some(copying) = &mut self.copying {
            rules::keep_pre_image(copying, &mut item);
        }
        if let Some(order) = &mut self.order {
            order.remove(key);
        }
        self.due.replace(key, item.expires_ms(), None);
        self.hash ^= item.item_hash;
        self.bytes -= item.bytes.len() as u64;
        self.items_bytes -= item.memory_bytes();
        self.own_keys -= usize::from(item.key().starts_with(RESERVED));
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
        if let Some(order) = &mut self.order {
            order.insert(item.key());
        }
        self.due.replace(item.key(), None, item.expires_ms());
        self.hash ^= item.item_hash;
        self.bytes += item.bytes.len() as u64;
        self.items_bytes += item.memory_bytes();
        self.own_keys += usize::from(item.key().starts_with(RESERVED));
        self.table.insert(item);
    }

    /// The hash computed anew from every item; equals [`Store::hash`].
    pub(super) fn recompute_hash(&self) -> u64 {
        let items = self.table.iter();
        items.fold(0, |hash, item| hash ^ item.hash())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overwriting_keeps_the_allocation_if_the_value_needs_the_same_size_of_block() {
        let mut store = Store::new();
        assert!(!store.put(b"key", &[1; 1000], 1));
        let capacity = |store: &Store| store.table.iter().next().unwrap().bytes.capacity();
        let place = |store: &Store| store.get(b"key").unwrap().as_ptr();
        let before = place(&store);
        for length in [1000, 1021, 900] {
            assert!(store.put(b"key", &vec![2; length], 2));
            assert_eq!(place(&store), before);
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
