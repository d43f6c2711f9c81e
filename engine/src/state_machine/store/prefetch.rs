//! Fetches the items of several keys into the CPU caches together.
//!
//! A lookup waits for memory three times: for the tags of the table, for the slot, and for the item. Independent lookups
//! that follow each other closely overlap these waits. The keys may be in different stores, because a pipeline has few
//! keys in each group.
//!
//! Invariant: it changes nothing, so no result depends on it.

use super::item::prefetch_values;
use super::table::Table;

/// The most keys that are fetched together.
pub(crate) const PREFETCH_KEYS_MAX: usize = 16;

/// Keys that are about to be looked up.
#[derive(Default)]
pub(crate) struct KeyPrefetch<'a> {
    /// The table and the hash of each key.
    keys: [Option<(&'a Table, u64)>; PREFETCH_KEYS_MAX],
    count: usize,
}

impl<'a> KeyPrefetch<'a> {
    /// Adds a key, unless there are [`PREFETCH_KEYS_MAX`] already.
    #[inline]
    pub(super) fn add(&mut self, table: &'a Table, hash: u64) {
        if let Some(key) = self.keys.get_mut(self.count) {
            *key = Some((table, hash));
            self.count += 1;
        }
    }

    #[inline]
    pub(crate) fn fetch(&self) {
        // Take the first item whose tag matches the hash. It is nearly always the right one, and skipping the key
        // comparison avoids a wait for the item's memory.
        let mut items = [None; PREFETCH_KEYS_MAX];
        for (item, (table, hash)) in items.iter_mut().zip(self.keys[..self.count].iter().flatten()) {
            *item = table.find(*hash, |_| true);
        }

        // First all slots, and then all items, whose addresses are in the slots.
        let items = items[..self.count].iter().flatten();
        std::hint::black_box(items.clone().fold(0, |touched, item| touched ^ item.block_bytes()));
        prefetch_values(items.copied());
    }
}
