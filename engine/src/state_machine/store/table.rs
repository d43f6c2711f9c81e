//! The table of a store: extendible hashing (Fagin and others, ACM TODS 4(3), 1979) over small hash tables.
//!
//! Step 8 of a write: applying. A put ends in this table.
//!
//! A *part* is one of the small tables. A *walk* is a pass over all items, in slices.
//!
//! Invariants: an item is in the part that the low bits of its directory hash select. A part of depth `d` is referenced
//! by every `2^d`-th entry of the directory. Parts are numbered in the order of their creation. They are never removed,
//! but shrink with their items. An insert moves the items of at most one part, however large the table is. One big
//! table would stall while it doubles and moves all items.
//!
//! ```text
//!   hash  | tag 7 | ...... directory bits ...... | bucket in the part 10 |
//!
//!   directory  00 ─▶ part 0, depth 2        a full part is split by one more bit;
//!              01 ─▶ part 1, depth 1        when its depth is the directory's, the directory doubles: its
//!              10 ─▶ part 2, depth 2        second half begins as a copy of the first
//!              11 ─▶ part 1, depth 1
//! ```
//! The table does not compare keys: the caller supplies the equality test.

use hashbrown::HashTable;

use super::item::{prefetch_keys, prefetch_values};
use super::work::note_walked;
use super::{Item, allocated};

/// Bits of the position of a key in a scan.
pub(in super::super) const POSITION_BITS: u32 = 28;

/// A part is split at this many items: the capacity of a hash table with [`PART_BUCKETS`] buckets.
const PART_ITEMS: usize = PART_BUCKETS / 8 * 7;
/// The number of buckets in a full part. A split moves them all, which takes about 30 us.
const PART_BUCKETS: usize = 1 << PART_BITS;
const PART_BITS: u32 = 10;
/// Maximum directory entries per part. More would mean badly distributed hashes; a full part then grows like a plain
/// table instead of splitting.
const ENTRIES_PER_PART: usize = 64;
/// A part shrinks when it has this many buckets for each item.
const SPARSE_FACTOR: usize = 8;
/// A walk fetches the items of so many buckets into the CPU caches together.
const PREFETCHED_BUCKETS: usize = 32;
/// The highest depth. The top 7 bits of a hash are not available, because each part uses them as its tag.
const DEPTH_MAX: u32 = u64::BITS - 7 - PART_BITS;

/// One of the small tables.
#[derive(Debug)]
struct Subtable {
    items: HashTable<Item>,
    /// How many bits of the directory hash all its items share.
    depth: u32,
}

/// Items by the hash of their key.
#[derive(Debug)]
pub(super) struct Table {
    /// The part for each value of the low bits. The length is a power of two.
    directory: Vec<u32>,
    parts: Vec<Subtable>,
    count: usize,
    /// The memory of the parts.
    bytes: u64,
    /// The hash function. It is a field so that tests can choose hashes that collide.
    hash_of: fn(&Item) -> u64,
}

impl Drop for Table {
    fn drop(&mut self) {
        note_walked(self.count);
    }
}

impl Table {
    pub(super) fn new() -> Self {
        Self {
            directory: vec![0],
            parts: vec![Subtable { items: HashTable::new(), depth: 0 }],
            count: 0,
            bytes: 0,
            hash_of: Item::key_hash,
        }
    }

    /// Items.
    pub(super) fn len(&self) -> usize {
        self.count
    }

    /// The memory of the parts.
    #[inline]
    pub(super) fn memory_bytes(&self) -> u64 {
        self.bytes
    }

    /// About the memory of a table that grows to `items`.
    pub(super) fn memory_bytes_for(items: usize) -> u64 {
        let buckets = (items * PART_BUCKETS).div_ceil(PART_ITEMS).next_power_of_two();
        (buckets / PART_BUCKETS).max(1) as u64 * part_bytes(buckets.min(PART_BUCKETS))
    }

    /// Changes a part, and keeps count of its memory.
    #[inline]
    fn change(&mut self, part: usize, change: impl FnOnce(&mut HashTable<Item>)) {
        let items = &mut self.parts[part].items;
        let buckets = items.num_buckets();
        change(items);
        if items.num_buckets() != buckets {
            self.bytes = self.bytes + part_bytes(items.num_buckets()) - part_bytes(buckets);
        }
    }

    /// Moves a part, but not the bytes of its items, to new memory. Returns the number of its items, or `None` if there
    /// is no such part.
    pub(super) fn move_part(&mut self, part: usize) -> Option<u64> {
        let (count, hash_of) = (self.parts.get(part)?.items.len(), self.hash_of);
        self.change(part, |items| {
            prefetch_keys(items.iter());
            let old = std::mem::replace(items, HashTable::with_capacity(count));
            old.into_iter().for_each(|item| _ = items.insert_unique(hash_of(&item), item, hash_of));
        });
        note_walked(count);
        Some(count as u64)
    }

    #[inline]
    fn part_of(&self, hash: u64) -> usize {
        self.directory[entry_of(hash) & (self.directory.len() - 1)] as usize
    }

    #[inline]
    pub(super) fn find(&self, hash: u64, is_it: impl FnMut(&Item) -> bool) -> Option<&Item> {
        self.parts[self.part_of(hash)].items.find(hash, is_it)
    }

    #[inline]
    pub(super) fn find_mut(&mut self, hash: u64, is_it: impl FnMut(&Item) -> bool) -> Option<&mut Item> {
        let part = self.part_of(hash);
        self.parts[part].items.find_mut(hash, is_it)
    }

    /// Takes an item out.
    pub(super) fn remove(&mut self, hash: u64, is_it: impl FnMut(&Item) -> bool) -> Option<Item> {
        let part = self.part_of(hash);
        let (item, _) = self.parts[part].items.find_entry(hash, is_it).ok()?.remove();
        self.count -= 1;
        if self.parts[part].items.len() * SPARSE_FACTOR < self.parts[part].items.num_buckets() {
            let hash_of = self.hash_of;
            self.change(part, |items| items.shrink_to(2 * items.len(), hash_of));
        }
        Some(item)
    }

    /// Adds an item whose key is not there.
    pub(super) fn insert(&mut self, item: Item) {
        let hash_of = self.hash_of;
        let hash = hash_of(&item);
        let mut part = self.part_of(hash);
        while self.parts[part].items.len() >= PART_ITEMS && self.split(part) {
            part = self.part_of(hash);
        }
        self.count += 1;
        self.change(part, |items| _ = items.insert_unique(hash, item, hash_of));
    }

    /// Splits a part by one more bit of the hash. Returns `false` if the directory may not grow, so that the part has
    /// to grow instead.
    #[cold]
    fn split(&mut self, part: usize) -> bool {
        let depth = self.parts[part].depth;
        if 1 << depth == self.directory.len() {
            if depth == DEPTH_MAX || self.directory.len() >= self.parts.len() * ENTRIES_PER_PART {
                return false;
            }
            self.directory.extend_from_within(..);
        }
        let (made, bit) = (self.parts.len() as u32, 1 << depth);
        let empty = || HashTable::with_capacity(PART_ITEMS);
        let (mut low, mut high, items) = (empty(), empty(), std::mem::take(&mut self.parts[part].items));
        self.bytes -= part_bytes(items.num_buckets());
        let one = items.iter().next().map_or(0, |item| entry_of((self.hash_of)(item)));
        prefetch_keys(items.iter());
        for item in items {
            let hash = (self.hash_of)(&item);
            let side = if entry_of(hash) & bit == 0 { &mut low } else { &mut high };
            side.insert_unique(hash, item, self.hash_of);
        }
        self.bytes += part_bytes(low.num_buckets()) + part_bytes(high.num_buckets());
        self.parts[part] = Subtable { items: low, depth: depth + 1 };
        self.parts.push(Subtable { items: high, depth: depth + 1 });
        // Of the directory entries that led to the old part, point those with the new bit set at the new part.
        let first = (one & (bit - 1)) | bit;
        self.directory[first..].iter_mut().step_by(bit << 1).for_each(|entry| *entry = made);
        true
    }

    /// All items, in arbitrary order.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Item> {
        self.parts.iter().flat_map(|part| part.items.iter())
    }

    /// The items of the part that holds the scan position `position`, and the position at which the next part begins.
    pub(super) fn part_from(&self, position: u64) -> (impl Iterator<Item = &Item>, u64) {
        let entry = (position << (u64::BITS - POSITION_BITS)).reverse_bits() as usize;
        let part = &self.parts[self.directory[entry & (self.directory.len() - 1)] as usize];
        let width_bits = POSITION_BITS.saturating_sub(part.depth);
        prefetch_keys(part.items.iter());
        (part.items.iter(), ((position >> width_bits) + 1) << width_bits)
    }

    /// Frees one part of a discarded table. Returns the number of its items; `None` if no part is left.
    pub(super) fn give_back(&mut self) -> Option<usize> {
        let count = self.parts.pop()?.items.len();
        self.count -= count;
        note_walked(count);
        Some(count)
    }

    /// The exclusive end of the positions in a walk. Inserts and removals can move other items, also to positions that
    /// a walk has already passed.
    pub(super) fn positions_end(&self) -> usize {
        self.parts.len() << BUCKET_BITS
    }

    /// The item at `position`, which must be below [`Table::positions_end`], and the position to look at next.
    pub(super) fn at_mut(&mut self, position: usize) -> (Option<&mut Item>, usize) {
        let (part, bucket) = (&mut self.parts[position >> BUCKET_BITS].items, position & BUCKET_MASK);
        if bucket.is_multiple_of(PREFETCHED_BUCKETS) {
            prefetch_values((bucket..bucket + PREFETCHED_BUCKETS).filter_map(|ahead| part.get_bucket(ahead)));
        }
        match bucket < part.num_buckets() {
            true => (part.get_bucket_mut(bucket), position + 1),
            false => (None, (position | BUCKET_MASK) + 1),
        }
    }
}

/// The memory of a part. An empty one has one bucket, which is not allocated.
fn part_bytes(buckets: usize) -> u64 {
    if buckets > 1 { allocated(buckets * (size_of::<Item>() + 1)) } else { 0 }
}

/// The low bits of a position select the bucket within its part. This is far more than a part normally needs.
const BUCKET_BITS: u32 = 32;
const BUCKET_MASK: usize = (1 << BUCKET_BITS) - 1;

/// The hash bits that index the directory: those that a part's table does not use, lowest first.
#[inline]
pub(super) fn entry_of(hash: u64) -> usize {
    (hash >> PART_BITS) as usize
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::super::Content;
    use super::*;

    impl Table {
        pub(in super::super) fn buckets(&self) -> usize {
            self.parts.iter().map(|part| part.items.num_buckets() + 1).sum()
        }

        fn check(&mut self) {
            let entries = self.directory.len();
            assert!(entries.is_power_of_two());
            let mut named = vec![0; self.parts.len()];
            for (entry, part) in self.directory.iter().enumerate() {
                named[*part as usize] += 1;
                let (part, items) = (&self.parts[*part as usize], &self.parts[*part as usize].items);
                let shared = (1_usize << part.depth) - 1;
                assert!(items.iter().all(|item| entry_of((self.hash_of)(item)) & shared == entry & shared));
            }
            for (part, named) in self.parts.iter().zip(named) {
                assert_eq!(named << part.depth, entries, "each part is named by its share of the directory");
            }
            assert_eq!(self.iter().count(), self.count);
            assert_eq!(self.bytes, self.parts.iter().map(|part| part_bytes(part.items.num_buckets())).sum::<u64>());
            let (mut position, mut walked) = (0, 0);
            while position < self.positions_end() {
                let (item, next) = self.at_mut(position);
                assert!(next > position);
                (position, walked) = (next, walked + usize::from(item.is_some()));
            }
            assert_eq!(walked, self.count, "a walk passes by everything");
        }
    }

    fn item(key: u64, hash: u64) -> Item {
        Item::new(&key.to_le_bytes(), Content::lasting(b"value"), hash, 0)
    }

    fn hashed_by_version() -> Table {
        let mut table = Table::new();
        table.hash_of = Item::version;
        table
    }

    fn spread(key: u64) -> u64 {
        key.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(31).wrapping_mul(0xbf58_476d_1ce4_e5b9)
    }

    #[test]
    fn no_key_that_comes_moves_more_than_one_part() {
        let mut table = hashed_by_version();
        let mut largest = 0;
        for key in 0..200_000 {
            let before: Vec<usize> = match table.parts[table.part_of(spread(key))].items.len() {
                PART_ITEMS => table.parts.iter().map(|part| part.items.len()).collect(),
                _ => Vec::new(),
            };
            table.insert(item(key, spread(key)));
            let pairs = before.iter().zip(&table.parts);
            let changed = pairs.filter(|(before, part)| **before != part.items.len()).count();
            largest = largest.max(changed);
        }
        table.check();
        assert_eq!(largest, 1);
        assert!(table.parts.iter().all(|part| part.items.num_buckets() <= PART_BUCKETS));
        assert!(table.parts.len() < 2 * 200_000 / PART_ITEMS, "{} parts are less than half full", table.parts.len());
        assert!(table.directory.len() <= 4 * table.parts.len());
        for key in 0..200_000_u64 {
            let is_it = |item: &Item| item.key() == key.to_le_bytes();
            assert!(table.find(spread(key), is_it).is_some() && table.remove(spread(key), is_it).is_some());
            assert!(table.find(spread(key), is_it).is_none());
        }
        assert_eq!((table.len(), table.memory_bytes()), (0, 0));
        table.check();
    }

    #[test]
    fn keys_of_one_hash_cost_what_they_cost_a_plain_table() {
        let mut table = hashed_by_version();
        for key in 0..20_000 {
            table.insert(item(key, 7 << 50 | 3));
        }
        table.check();
        assert!(table.parts.len() <= 16 && table.directory.len() <= 16 * ENTRIES_PER_PART);
        for key in 0..20_000_u64 {
            table.insert(item(key, spread(key)));
        }
        table.check();
        assert!(table.remove(7 << 50 | 3, |item| item.key() == 19_999_u64.to_le_bytes()).is_some());
    }

    proptest! {
        #[test]
        fn it_is_a_map(steps in prop::collection::vec((0..4_000_u64, 0..4_u8, any::<bool>()), 0..6_000), narrow in 0..60_u32) {
            let (mut table, mut model) = (hashed_by_version(), BTreeMap::new());
            for (key, kind, twisted) in steps {
                let key = if twisted { key % 50 } else { key };
                let hash = spread(key) >> narrow << (narrow / 2); // forces more and more collisions
                let is_it = |item: &Item| item.key() == key.to_le_bytes();
                prop_assert_eq!(table.find(hash, is_it).is_some(), model.contains_key(&key));
                if kind == 0 {
                    prop_assert_eq!(table.remove(hash, is_it).is_some(), model.remove(&key).is_some());
                } else if model.insert(key, ()).is_none() {
                    table.insert(item(key, hash));
                }
                prop_assert_eq!(table.len(), model.len());
            }
            table.check();
        }
    }
}
