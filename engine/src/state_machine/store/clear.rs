//! Removes all keys at once: the tables are set aside in one step, and their memory is freed in slices.
//!
//! Invariants: the cluster's lasting keys stay; a running snapshot continues with the old keys.

use std::collections::VecDeque;

use super::order::KeyOrder;
use super::table::Table;
use super::{Due, FREE_BYTES, Item, MemberIndexes, SLICE_BYTES, Store};
use crate::state_machine::LASTING_KEYS;

/// The former keys of a store.
#[derive(Debug)]
pub(super) struct Remains {
    pub(super) table: Table,
    order: KeyOrder,
    due: Due,
    indexes: MemberIndexes,
    /// The memory that the keys held when they were discarded.
    pub(super) bytes: u64,
}

/// Discarded keys that are still to be freed. Dropping them frees all at once, which takes 30 ms for a million.
#[derive(Debug, Default)]
#[must_use]
pub(crate) struct Leftovers {
    queue: VecDeque<Remains>,
    bytes: u64,
}

impl Leftovers {
    pub(super) fn add(&mut self, remains: Remains) {
        self.bytes += remains.bytes;
        self.queue.push_back(remains);
    }

    pub(crate) fn append(&mut self, more: Self) {
        more.queue.into_iter().for_each(|remains| self.add(remains));
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// The memory of the discarded keys. The keys of one store count in full until all of them are freed.
    #[inline]
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Frees one slice, and returns its work.
    pub(crate) fn free_slice(&mut self) -> u64 {
        let mut work_bytes = 0;
        while work_bytes < SLICE_BYTES
            && let Some(Remains { table, order, due, indexes, bytes }) = self.queue.front_mut()
        {
            let items = table.give_back();
            work_bytes += FREE_BYTES * (1 + items.unwrap_or(0) as u64);
            if items.is_none() && due.keys.pop_first().is_none() && !order.keys.give_back() && !indexes.drop_one() {
                self.bytes -= *bytes;
                self.queue.pop_front();
            }
        }
        work_bytes
    }
}

impl Store {
    /// Takes out all keys and their indexes. The store's hash and byte counts are not reset.
    pub(super) fn take_keys(&mut self) -> Remains {
        self.forget_earlier_values();
        let indexes = std::mem::take(&mut self.indexes);
        let bytes = if self.counted > 0 { 0 } else { self.data_bytes() + indexes.memory_bytes() };
        let table = std::mem::replace(&mut self.table, Table::new());
        self.own_keys = 0;
        self.marks = 0;
        Remains { table, order: std::mem::take(&mut self.order), due: std::mem::take(&mut self.due), indexes, bytes }
    }

    /// Consumes the store, and returns everything that it holds, to be freed in slices.
    pub(in super::super) fn into_leftovers(mut self) -> Leftovers {
        self.abort_copy();
        let remains = self.take_keys();
        self.leftovers.add(remains);
        self.leftovers
    }

    /// Removes all keys except the cluster's lasting keys.
    pub(in super::super) fn clear(&mut self) {
        let own: Vec<Item> = LASTING_KEYS.into_iter().filter_map(|key| self.take(key)).collect();
        let remains = self.take_keys();
        match &self.copying {
            // The snapshot needs only the first table: later tables hold only keys written after it began.
            Some(_) if self.copied_from.is_none() => self.copied_from = Some(Box::new(remains)),
            _ => self.leftovers.add(remains),
        }
        self.hash = 0;
        self.bytes = 0;
        self.items_bytes = 0;
        own.into_iter().for_each(|item| self.insert(item));
    }

    /// Like `clear`, but also keeps the internal expiring keys that start with `dir`. If there are any, it scans the
    /// expiring keys until it has found them all.
    pub(in super::super) fn clear_except(&mut self, dir: &[u8]) {
        let lasting = LASTING_KEYS.into_iter().filter(|key| self.get(key).is_some()).count();
        let count_max = self.own_keys - lasting - self.marks;
        let keys = self.due.keys.iter().map(|(_, key)| key).filter(|key| key.starts_with(dir));
        let keys: Vec<Box<[u8]>> = keys.take(count_max).cloned().collect();
        let kept: Vec<Item> = keys.iter().filter_map(|key| self.take(key)).collect();
        self.clear();
        kept.into_iter().for_each(|item| self.insert(item));
    }

    /// Frees one slice of the cleared keys. Returns whether more remains.
    pub(in super::super) fn give_back(&mut self) -> bool {
        self.leftovers.free_slice();
        !self.leftovers.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::super::Content;
    use super::*;
    use crate::state_machine::TOPOLOGY_KEY;
    use crate::state_machine::stream::records::{self, Record};

    #[test]
    fn all_keys_go_at_once_and_their_memory_bit_by_bit() {
        let mut store = Store::new();
        store.put(TOPOLOGY_KEY, b"nodes", 1);
        for key in 0..5_000_u32 {
            store.set(&key.to_le_bytes(), Content { value: b"v", expires_ms: Some(u64::from(key) + 1) }, 2);
        }
        while !store.build_order() {}
        store.clear();
        assert_eq!((store.len(), store.expiring(), store.get(TOPOLOGY_KEY)), (1, 0, Some(&b"nodes"[..])));
        assert_eq!((store.hash(), store.bytes()), (store.recompute_hash(), TOPOLOGY_KEY.len() as u64 + 5));
        store.put(b"new", b"", 3);
        let slices = (1..).find(|_| !store.give_back()).unwrap();
        assert!((5..50).contains(&slices), "{slices} slices");
        assert_eq!((store.len(), store.is_ordered()), (2, false));
    }

    #[test]
    fn a_snapshot_that_runs_has_the_keys_as_they_were() {
        let mut store = Store::new();
        (0..3_000_u32).for_each(|key| _ = store.put(&key.to_le_bytes(), b"old", 1));
        store.begin_copy();
        let (mut stream, mut cleared) = (Vec::new(), 0);
        loop {
            let end = stream.len() + 5_000;
            if !store.copy_slice(&mut stream, end) {
                break;
            }
            if cleared < 3 {
                store.put(&cleared_key(cleared), b"new", 2);
                store.clear();
                store.put(&cleared_key(cleared), b"newer", 3);
                cleared += 1;
            }
        }
        let (bounds, mut count, mut rest) =
            (records::RecordBounds::new(&crate::limits::Limits::default()), 0, &stream[..]);
        while !rest.is_empty() {
            let (record, behind) = rest.split_at(records::wanted(rest, &bounds).unwrap());
            let Record::Key { value, expires_ms: None, version: 1, .. } = records::decode(record) else {
                panic!("{record:?}")
            };
            assert_eq!(value, b"old");
            count += 1;
            rest = behind;
        }
        assert_eq!((count, store.len()), (3_000, 1));
        while store.give_back() {}
    }

    fn cleared_key(number: u32) -> [u8; 4] {
        (number * 7).to_le_bytes()
    }
}
