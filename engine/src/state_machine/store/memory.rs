//! Estimates the memory of a store from the sizes that the allocator hands out.
//!
//! Data path: additions, a few shifts per write.
//! Invariant: no result and no hash depends on the estimate. It includes the sorted index even if that is not built yet,
//! because the first range builds it, and a read must find space.

use super::{Content, Item, Leftovers, Store, Table, allocated};
use crate::state_machine::LASTING_KEYS;

/// A key's share of the nodes of the index of expiry times.
const DUE_BYTES: u64 = 40;
/// The sorted index takes this much for a key, and one and a half times its length.
const ORDER_BYTES: u64 = 8;

impl Item {
    /// The memory of the item's bytes and of its places in the indexes.
    #[inline]
    pub(super) fn memory_bytes(&self) -> u64 {
        let key_bytes = self.key().len();
        let due_bytes = if self.expires() { allocated(key_bytes) + DUE_BYTES } else { 0 };
        self.block_bytes() + ORDER_BYTES + key_bytes as u64 * 3 / 2 + due_bytes
    }
}

impl Store {
    /// The memory of the keys, also of those that were only counted.
    #[inline]
    pub(in super::super) fn data_bytes(&self) -> u64 {
        let counted_bytes = if self.counted > 0 { Table::memory_bytes_for(self.counted) } else { 0 };
        self.items_bytes + self.table.memory_bytes() + counted_bytes
    }

    /// The memory that the store holds: no counted keys, but cleared ones until all of them are freed.
    #[inline]
    pub(in super::super) fn held_bytes(&self) -> u64 {
        let cleared_bytes = self.leftovers.bytes() + self.copied_from.as_ref().map_or(0, |old| old.bytes);
        cleared_bytes + if self.counted > 0 { 0 } else { self.data_bytes() }
    }

    /// Gives up all keys but the cluster's lasting ones, as if they had only been counted.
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
