//! Keys in an order that stays the same while the table grows, for scans that resume from a numeric cursor.
//!
//! ```text
//!   position   the bits by which the directory finds an item, the lowest first
//!   part of depth 2 |00........|01........|10........|11........|   its items are neighbours, and stay so when it is split
//! ```
//! Invariant: a key that exists from the first call to the last is found, whatever is inserted or removed meanwhile.

use super::table::{POSITION_BITS, entry_of};
use super::{Item, Store};
use crate::state_machine::RESERVED;

/// Bytes of keys after which a call ends.
const KEYS_BYTES_MAX: usize = 256 << 10;
/// Parts of the table that one call looks at.
const PARTS_MAX: usize = 16;

/// What one call of a scan found.
#[derive(Debug)]
pub(in super::super) struct Scanned<'a> {
    pub(in super::super) keys: Vec<&'a [u8]>,
    /// Where to resume; `None` at the end.
    pub(in super::super) next: Option<u64>,
}

impl Store {
    /// Visits the keys in the part of the table that has `position`, each with the length of its value. Returns the
    /// position of the next part, or `None` at the end.
    pub(in super::super) fn visit_sizes(&self, position: u64, mut visit: impl FnMut(&[u8], usize)) -> Option<u64> {
        let (items, end) = self.table.part_from(position);
        for item in items.filter(|item| !item.is_due(self.now_ms) && !item.key().starts_with(RESERVED)) {
            visit(item.key(), item.value().len());
        }
        (end < 1 << POSITION_BITS).then_some(end)
    }

    /// About `count` keys from `position` on, plus any that share the last key's position.
    pub(in super::super) fn scan(&self, mut position: u64, count: usize) -> Scanned<'_> {
        let (mut keys, mut bytes, mut last) = (Vec::new(), 0, None);
        for _ in 0..PARTS_MAX {
            let (items, end) = self.table.part_from(position);
            let items = items.map(|item| (position_of(item.key_hash()), item));
            let mut items: Vec<(u64, &Item)> = items.filter(|(at, _)| *at >= position).collect();
            items.sort_unstable_by_key(|(at, _)| *at);
            for (at, item) in items {
                let is_enough = keys.len() >= count.max(1) || bytes >= KEYS_BYTES_MAX;
                if is_enough && last != Some(at) {
                    return Scanned { keys, next: Some(at) };
                }
                if !item.is_due(self.now_ms) && !item.key().starts_with(RESERVED) {
                    keys.push(item.key());
                    bytes += item.key().len();
                    last = Some(at);
                }
            }
            if end >> POSITION_BITS != 0 {
                return Scanned { keys, next: None };
            }
            position = end;
        }
        Scanned { keys, next: Some(position) }
    }
}

/// The scan position of a key with this hash.
#[inline]
pub(super) fn position_of(hash: u64) -> u64 {
    entry_of(hash).reverse_bits() as u64 >> (u64::BITS - POSITION_BITS)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_key_that_stays_is_missed_while_the_table_grows() {
        for count in [1, 10, 900] {
            let mut store = Store::new();
            (0..3_000_u32).for_each(|key| _ = store.put(&key.to_le_bytes(), b"", 1));
            let (mut found, mut position, mut added) = (BTreeSet::new(), Some(0), 3_000_u32);
            while let Some(at) = position {
                let scanned = store.scan(at, count);
                assert!(scanned.keys.len() <= count + 2 && scanned.next.is_none_or(|next| next > at));
                found.extend(scanned.keys.iter().map(|key| key.to_vec()));
                position = scanned.next;
                if added < 40_000 {
                    (0..500).for_each(|more| _ = store.put(&(added + more).to_le_bytes(), b"", 1));
                    added += 500;
                }
            }
            assert!((0..3_000_u32).all(|key| found.contains(&key.to_le_bytes()[..])), "{count} at once");
        }
    }

    #[test]
    fn the_clusters_own_keys_and_those_whose_time_has_come_are_not_shown() {
        let mut store = Store::new();
        store.put(b"\0ringraft/topology", b"", 1);
        store.set(b"gone", super::super::Content { value: b"", expires_ms: Some(5) }, 1);
        store.put(b"here", b"", 1);
        store.advance_time(5);
        let scanned = store.scan(0, 10);
        assert_eq!((scanned.keys, scanned.next), (vec![&b"here"[..]], None));
    }
}
