//! Estimates the memory of a store from the sizes that the allocator hands out.
//!
//! Data path: additions, a few shifts per write.
//! Invariant: no result and no hash depends on the estimate. It includes the sorted index even if that is not built yet,
//! because the first range builds it, and a read must find room.

use super::{Content, Item, Store, allocated};

/// A key's share of the nodes of a sorted index.
const INDEX_BYTES: u64 = 40;

impl Item {
    /// The memory of the item's bytes and of its places in the indexes.
    #[inline]
    pub(super) fn memory_bytes(&self) -> u64 {
        let indexes = 1 + u64::from(self.key_bytes & super::EXPIRES != 0);
        allocated(self.bytes.capacity()) + indexes * (allocated(self.key_length()) + INDEX_BYTES)
    }
}

impl Store {
    /// The memory of the keys. Keys that were counted are included, and so are cleared ones until all of them are freed.
    pub(in super::super) fn memory_bytes(&self) -> u64 {
        let table = self.table.memory_bytes().max(super::Table::memory_bytes_for(self.counted));
        self.items_bytes + table + self.leftovers.bytes
    }

    /// Adds a key to the hash and to the estimate, but does not store it.
    pub(in super::super) fn count(&mut self, key: &[u8], content: Content<'_>, version: u64) {
        let item = Item::new(key, 0, content, version, 0);
        self.hash ^= item.item_hash;
        self.bytes += item.bytes.len() as u64;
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
            counted.count(&key.to_le_bytes(), content, 1);
        }
        assert_eq!((counted.hash(), counted.memory_bytes(), counted.len()), (store.hash(), store.memory_bytes(), 0));
        assert!((5_000_000..7_000_000).contains(&store.memory_bytes()));
        for key in 0..4_000_u32 {
            store.set_expiry(&key.to_le_bytes(), Some(7), 2);
            store.put(&key.to_le_bytes(), b"short", 3);
            store.delete(&key.to_le_bytes());
        }
        assert_eq!(store.items_bytes, store.table.iter().map(Item::memory_bytes).sum::<u64>());
        let before = store.memory_bytes();
        store.clear();
        assert_eq!(store.memory_bytes(), before, "nothing is freed yet");
        while store.give_back() {}
        assert_eq!(store.memory_bytes(), 0);
    }
}
