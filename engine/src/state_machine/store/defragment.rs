//! Moves everything that a store holds to new memory, in slices.
//!
//! An allocator can only reuse a page for another size, or return it, when the page is empty. After many deletes each page
//! keeps a few items. The allocator fills one page at a time, so moving all items packs them, and empties the other pages.
//! Invariant: no key, hash or size changes. An item that the table moves behind the cursor is left for the next pass.

use std::collections::BTreeSet;

use super::work::note_walked;
use super::{MOVE_BYTES, SLICE_BYTES, Store, VISIT_BYTES};

/// The keys that a slice moves in a B-tree.
const SLICE_KEYS: usize = (SLICE_BYTES / MOVE_BYTES) as usize;

/// The position at which a defragmentation pass continues.
#[derive(Debug)]
pub(crate) enum DefragmentCursor {
    /// At this position in the table.
    Items(usize),
    /// At this part of the table.
    Parts(usize),
    /// At this key of the sorted index.
    Order(Box<[u8]>),
    /// At this long key of the sorted index.
    LongKeys(Box<[u8]>),
    /// At this key of the index of expiry times.
    Due((u64, Box<[u8]>)),
}

impl DefragmentCursor {
    pub(crate) const START: Self = Self::Items(0);
}

impl Store {
    /// Moves one slice to new memory. Returns the cursor for the next slice, or `None` at the end.
    pub(in super::super) fn defragment(&mut self, cursor: DefragmentCursor) -> Option<DefragmentCursor> {
        use DefragmentCursor::*;
        match cursor {
            Items(position) => Some(self.move_items(position).map_or(Parts(0), Items)),
            Parts(part) => Some(self.move_parts(part).map_or(Order(Box::default()), Parts)),
            Order(key) => Some(self.order.keys.defragment(&key).map_or(LongKeys(Box::default()), Order)),
            LongKeys(key) => {
                Some(move_keys(&mut self.order.keys.long_keys, &key).map_or(Due(Default::default()), LongKeys))
            }
            Due(key) => move_keys(&mut self.due.keys, &key).map(Due),
        }
    }

    fn move_items(&mut self, mut position: usize) -> Option<usize> {
        let mut bytes = 0;
        while bytes < SLICE_BYTES {
            if position >= self.table.positions_end() {
                return None;
            }
            let (item, next) = self.table.at_mut(position);
            position = next;
            bytes += 1;
            if let Some(item) = item {
                *item = item.clone();
                note_walked(1);
                bytes += item.block_bytes().max(MOVE_BYTES);
            }
        }
        Some(position)
    }

    fn move_parts(&mut self, mut part: usize) -> Option<usize> {
        let mut bytes = 0;
        while bytes < SLICE_BYTES {
            bytes += MOVE_BYTES + self.table.move_part(part)? * VISIT_BYTES;
            part += 1;
        }
        Some(part)
    }
}

/// Replaces a run of keys by copies, which renews the nodes of the tree there too. Returns the key after the run.
fn move_keys<T: Ord + Clone>(keys: &mut BTreeSet<T>, from: &T) -> Option<T> {
    let mut copies: Vec<T> = keys.range(from..).take(SLICE_KEYS + 1).cloned().collect();
    let next = if copies.len() > SLICE_KEYS { copies.pop() } else { None };
    copies.iter().for_each(|key| _ = keys.remove(key));
    keys.extend(copies);
    next
}

#[cfg(test)]
mod tests {
    use super::super::Content;
    use super::*;

    #[test]
    fn a_pass_moves_the_long_keys_of_the_sorted_index() {
        let mut store = Store::new();
        for key in 0..1_000 {
            store.put(format!("{key:0200}").as_bytes(), b"", 1);
        }
        while !store.build_order() {}
        let addresses = |store: &Store| Vec::from_iter(store.order.keys.from(b"").map(<[u8]>::as_ptr));
        let before = addresses(&store);
        let mut cursor = Some(DefragmentCursor::START);
        while let Some(at) = cursor {
            cursor = store.defragment(at);
        }
        assert_eq!(addresses(&store).iter().zip(&before).filter(|(now, before)| now != before).count(), 1_000);
    }

    #[test]
    fn a_pass_moves_every_item_and_changes_nothing() {
        let mut store = Store::new();
        for key in 0..3_000_u32 {
            store.set(&key.to_le_bytes(), Content { value: &[7; 300], expires_ms: Some(u64::from(key) + 1) }, 1);
        }
        while !store.build_order() {}
        let addresses = |store: &Store| -> Vec<_> {
            (0..3_000_u32).map(|key| store.get(&key.to_le_bytes()).unwrap().as_ptr()).collect()
        };
        let (before, hash, bytes) = (addresses(&store), store.hash(), store.data_bytes());
        let (mut cursor, mut slices) = (Some(DefragmentCursor::START), 0);
        while let Some(at) = cursor {
            (cursor, slices) = (store.defragment(at), slices + 1);
        }
        assert!((25..45).contains(&slices), "{slices} slices");
        assert!(addresses(&store).iter().zip(&before).all(|(now, before)| now != before));
        assert_eq!((store.recompute_hash(), store.expiring(), store.is_ordered()), (hash, 3_000, true));
        assert!(store.data_bytes() <= bytes);
    }
}
