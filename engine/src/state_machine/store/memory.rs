//! Estimates the memory of a store from the sizes that the allocator hands out.
//!
//! A write costs a few additions and shifts.
//! Invariant: no result and no hash depends on the estimate. It includes the sorted index even if that is not built yet,
//! because the first range builds it, and a read must find space.
//!
//! A key is *counted* if it was added to the hash and to this estimate, but not stored. That happens when a snapshot
//! does not fit in memory.

use super::leaves::Leaves;
use super::{Content, Item, Leftovers, Store, TREE_KEY_BYTES, Table, allocated};
use crate::state_machine::LASTING_KEYS;

impl Item {
    /// The memory of the item's bytes and of its entries in the indexes.
    #[inline]
    pub(super) fn memory_bytes(&self) -> u64 {
        let key_bytes = self.key().len();
        let due_bytes = if self.expires() { allocated(key_bytes) + TREE_KEY_BYTES } else { 0 };
        self.block_bytes() + Leaves::memory_bytes_for(key_bytes) + due_bytes
    }
}

impl Store {
    /// The memory of the keys, also of those that were only counted.
    #[inline]
    pub(in super::super) fn data_bytes(&self) -> u64 {
        let counted_bytes = if self.counted > 0 { Table::memory_bytes_for(self.counted) } else { 0 };
        self.items_bytes + self.table.memory_bytes() + counted_bytes
    }

    /// The memory that the store really holds. It excludes counted keys. It includes cleared keys until all of them are
    /// freed, and the indexes and earlier values of collections.
    #[inline]
    pub(in super::super) fn held_bytes(&self) -> u64 {
        let cleared_bytes = self.leftovers.bytes() + self.copied_from.as_ref().map_or(0, |old| old.bytes);
        let collection_bytes = self.indexes.memory_bytes() + self.earlier.memory_bytes as u64;
        cleared_bytes + collection_bytes + if self.counted > 0 { 0 } else { self.data_bytes() }
    }

    /// Discards all keys but the cluster's lasting ones, as if they had only been counted.
    pub(in super::super) fn count_all(&mut self) -> Leftovers {
        let lasting: Vec<Item> = LASTING_KEYS.into_iter().filter_map(|key| self.take(key)).collect();
        let remains = self.take_keys();
        self.counted += remains.table.len();
        self.leftovers.add(remains);
        lasting.into_iter().for_each(|item| self.insert(item));
        std::mem::take(&mut self.leftovers)
    }

    /// Adds a key to the hash and to the estimate, but does not store it.
    pub(in super::super) fn count(&mut self, key: &[u8], content: Content<'_>, version: u64) {
        let item = Item::new(key, content, version, 0);
        self.hash ^= item.hash();
        self.bytes += item.body().len() as u64;
        self.items_bytes += item.memory_bytes();
        self.counted += 1;
    }

    /// The number of keys that were counted instead of stored.
    #[inline]
    pub(in super::super) fn counted(&self) -> usize {
        self.counted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The keys in a full part of the table. The table of 0.1.1 is at its best there.
    const PART_KEYS: u64 = 896;

    /// The memory that releases 0.1.1 and 0.1.2 count for a key, with its share of the table.
    fn released_bytes(key_bytes: u64, content: Content<'_>) -> [u64; 2] {
        let block = |bytes: u64| bytes.next_multiple_of(((1 << bytes.ilog2()) / 4).clamp(16, 64 << 10));
        let body = key_bytes + content.bytes() as u64;
        let in_tree = block(key_bytes) + 40;
        let expiry = if content.expires_ms.is_some() { in_tree } else { 0 };
        let head = if body + 16 > 1_024 { 24 } else { 16 };
        [
            block(body) + in_tree + expiry + (64 << 10) / PART_KEYS,
            block(head + body) + 8 + key_bytes * 3 / 2 + expiry + (20 << 10) / PART_KEYS,
        ]
    }

    fn assert_fits_as_in_the_releases(key: &[u8], value: &[u8]) {
        for expires_ms in [None, Some(9)] {
            let content = Content { value, expires_ms };
            let table_bytes = Table::memory_bytes_for(PART_KEYS as usize) / PART_KEYS;
            let bytes = Item::new(key, content, 1, 0).memory_bytes() + table_bytes;
            let released = released_bytes(key.len() as u64, content);
            assert!(
                released.iter().all(|before| bytes * 100 <= before * 105),
                "a key of {} with a value of {} takes {bytes} bytes, in the releases {released:?}",
                key.len(),
                value.len()
            );
        }
    }

    #[test]
    fn no_size_of_value_takes_5_percent_more_memory_than_in_a_release() {
        let value = vec![7; 64 << 10];
        for length in 0..=value.len() {
            assert_fits_as_in_the_releases(b"user000000000001", &value[..length]);
        }
    }

    #[test]
    fn no_size_of_key_takes_5_percent_more_memory_than_in_a_release() {
        let bytes = [7; 4 << 10];
        for key_length in 1..=bytes.len() {
            for value_length in (0..=1_024).step_by(if key_length <= 256 { 1 } else { 40 }) {
                assert_fits_as_in_the_releases(&bytes[..key_length], &bytes[..value_length]);
            }
        }
    }

    #[test]
    fn the_estimate_follows_the_keys_up_and_down() {
        assert_eq!([1, 17, 144, 65_540, 1 << 20].map(allocated), [16, 32, 160, 80 << 10, 1 << 20]);
        let (mut store, mut counted) = (Store::new(), Store::new());
        for key in 0..5_000_u32 {
            let content = Content { value: &[7; 1_000], expires_ms: (key % 2 == 0).then_some(9) };
            store.set(&key.to_le_bytes(), content, 1);
            if key < 1_000 {
                counted.set(&key.to_le_bytes(), content, 1);
            } else {
                drop(counted.count_all());
                counted.count(&key.to_le_bytes(), content, 1);
            }
        }
        assert_eq!((counted.hash(), counted.data_bytes(), counted.held_bytes()), (store.hash(), store.held_bytes(), 0));
        assert!((5_000_000..7_000_000).contains(&store.held_bytes()));
        for key in 0..4_000_u32 {
            store.set_expiry(&key.to_le_bytes(), Some(7), 2);
            store.put(&key.to_le_bytes(), b"short", 3);
            store.delete(&key.to_le_bytes());
        }
        assert_eq!(store.items_bytes, store.table.iter().map(Item::memory_bytes).sum::<u64>());
        let before = store.held_bytes();
        store.clear();
        assert_eq!(store.held_bytes(), before, "nothing is freed yet");
        while store.give_back() {}
        assert_eq!(store.held_bytes(), 0);
    }
}
