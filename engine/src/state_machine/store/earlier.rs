//! Keeps earlier values of large collections for watches, without copying them.
//!
//! ```text
//!   version 5  <── splices ──  version 8  <── splices ──  the present value
//! ```
//! An earlier value is stored as its *way back*: the splices that rebuild it from the next newer value. The newest
//! earlier value becomes a full copy when its key is replaced or removed, or when its way back grows larger than a
//! copy.
//! Invariant: none of this is part of the state.

use std::collections::{BTreeMap, VecDeque};

use super::{Item, Splice, Store};

/// The memory of a splice beside its content, in bytes.
const SPLICE_BYTES: usize = 80;

#[derive(Debug, Default)]
struct EarlierValue {
    version: u64,
    /// A full copy of the value. If it is `None`, `way_back` is applied to the next kept value, or else to the present
    /// value.
    copy: Option<Vec<u8>>,
    /// The inverse of each later change, oldest first.
    way_back: Vec<Vec<Splice>>,
    memory_bytes: usize,
}

impl EarlierValue {
    /// Turns the next newer value into this one.
    fn restore(&self, value: &mut Vec<u8>) {
        match &self.copy {
            Some(copy) => value.clone_from(copy),
            None => self.way_back.iter().rev().for_each(|splices| Splice::apply(splices, value)),
        }
    }
}

/// The kept values of all keys, oldest first.
#[derive(Debug, Default)]
pub(super) struct EarlierValues {
    by_key: BTreeMap<Box<[u8]>, VecDeque<EarlierValue>>,
    pub(super) memory_bytes: usize,
}

impl EarlierValues {
    /// The kept value that depends on the present value of a key.
    #[inline]
    fn dependent(&mut self, key: &[u8]) -> Option<&mut EarlierValue> {
        self.by_key.get_mut(key)?.back_mut().filter(|newest| newest.copy.is_none())
    }

    /// Call this before `value` is spliced.
    pub(super) fn before_splice(&mut self, key: &[u8], value: &[u8], splices: &[Splice]) {
        let Some(newest) = self.dependent(key) else { return };
        let bytes: usize = splices.iter().map(|splice| SPLICE_BYTES + splice.span.len()).sum();
        if newest.memory_bytes + bytes > value.len() {
            return self.before_replace(key, value);
        }
        newest.way_back.push(Splice::inverse(splices, value));
        newest.memory_bytes += bytes;
        self.memory_bytes += bytes;
    }

    /// Call this before `value` is replaced or removed.
    #[inline]
    pub(super) fn before_replace(&mut self, key: &[u8], value: &[u8]) {
        let Some(newest) = self.dependent(key) else { return };
        let mut copy = value.to_vec();
        newest.restore(&mut copy);
        let freed_bytes = newest.memory_bytes;
        let memory_bytes = copy.capacity();
        *newest = EarlierValue { version: newest.version, copy: Some(copy), way_back: Vec::new(), memory_bytes };
        self.memory_bytes = self.memory_bytes + memory_bytes - freed_bytes;
    }
}

impl Store {
    /// Keeps the present value of a key, until [`Self::forget_oldest_value`] reaches it.
    pub(in super::super) fn keep_value(&mut self, key: &[u8]) {
        let kept = EarlierValue { version: self.version(key), ..EarlierValue::default() };
        self.earlier.by_key.entry(key.into()).or_default().push_back(kept);
    }

    pub(in super::super) fn forget_oldest_value(&mut self, key: &[u8]) {
        let Some(values) = self.earlier.by_key.get_mut(key) else { return };
        self.earlier.memory_bytes -= values.pop_front().map_or(0, |oldest| oldest.memory_bytes);
        if values.is_empty() {
            self.earlier.by_key.remove(key);
        }
    }

    pub(in super::super) fn forget_earlier_values(&mut self) {
        self.earlier = EarlierValues::default();
    }

    /// Calls `visit` with the version and the bytes of each kept value of a key, from the newest back to `version_min`.
    pub(in super::super) fn visit_kept_values(&self, key: &[u8], version_min: u64, mut visit: impl FnMut(u64, &[u8])) {
        let mut value = self.lookup(key).map(Item::value).unwrap_or_default().to_vec();
        let newest_first = self.earlier.by_key.get(key).into_iter().flatten().rev();
        for kept in newest_first.take_while(|kept| kept.version >= version_min) {
            kept.restore(&mut value);
            visit(kept.version, &value);
        }
    }
}
