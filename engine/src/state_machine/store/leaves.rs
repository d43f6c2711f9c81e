//! A sorted set of keys, packed into leaves. A key takes its own bytes and about six more.
//!
//! ```text
//!   name      leaf: each key follows its length
//!   ""    ─▶ | 3 ant | 3 bee | 4 crow |
//!   "dog" ─▶ | 3 eel | 3 fox |
//! ```
//! A leaf holds the keys from its *name* up to the name of the next leaf.
//! A long key is stored in a block of its own instead, because its share of a leaf's name and unused space would
//! cost more.
//!
//! Invariant: if the set has any leaf, it has one with the empty name.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Included, Unbounded};

use super::{SLICE_BYTES, TREE_KEY_BYTES, allocated};

/// A leaf is split when it has at least this many bytes and `LEAF_KEYS` keys. It is merged into the previous leaf when
/// it falls to a quarter of either.
const LEAF_BYTES: usize = 1 << 10;
const LEAF_KEYS: usize = 16;
/// A key of at least this many bytes is long. The length of any other key fits into one byte.
const LONG_KEY_BYTES: usize = 96;
/// The estimated overhead of a key in a leaf, in bytes. It is added to one and a half times the key's length.
const PACKED_KEY_BYTES: u64 = 8;

#[derive(Debug, Default)]
pub(super) struct Leaves {
    by_name: BTreeMap<Box<[u8]>, Vec<u8>>,
    pub(super) long_keys: BTreeSet<Box<[u8]>>,
}

/// The keys of a leaf, each with the offset of its length.
fn keys(leaf: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let mut rest = leaf;
    std::iter::from_fn(move || {
        let at = leaf.len() - rest.len();
        let (length, behind_length) = rest.split_first()?;
        let (key, behind_key) = behind_length.split_at(usize::from(*length));
        rest = behind_key;
        Some((at, key))
    })
}

/// The offset of a key in its leaf, or, as the error, the offset at which the key would be inserted.
fn search(leaf: &[u8], key: &[u8]) -> Result<usize, usize> {
    match keys(leaf).find(|(_, found)| *found >= key) {
        Some((at, found)) if found == key => Ok(at),
        found => Err(found.map_or(leaf.len(), |(at, _)| at)),
    }
}

/// Gives a leaf the smallest block for `bytes`. `realloc` would keep one that is up to twice too large.
fn fit(leaf: &mut Vec<u8>, bytes: usize) {
    if allocated(bytes) as usize != leaf.capacity() {
        let old = std::mem::replace(leaf, Vec::with_capacity(allocated(bytes) as usize));
        leaf.extend_from_slice(&old);
    }
}

/// Cuts the upper half off a full leaf, and returns it with its name.
fn split(leaf: &mut Vec<u8>) -> Option<(Box<[u8]>, Vec<u8>)> {
    let count = (leaf.len() >= LEAF_BYTES).then(|| keys(leaf).count()).filter(|count| *count >= LEAF_KEYS)?;
    let (at, name) = keys(leaf).nth(count / 2)?;
    let upper = (name.into(), leaf.split_off(at));
    fit(leaf, at);
    Some(upper)
}

impl Leaves {
    /// The estimated memory that a key of this length takes in the set.
    #[inline]
    pub(super) fn memory_bytes_for(key_bytes: usize) -> u64 {
        if key_bytes >= LONG_KEY_BYTES {
            allocated(key_bytes) + TREE_KEY_BYTES
        } else {
            PACKED_KEY_BYTES + key_bytes as u64 * 3 / 2
        }
    }

    fn leaf_of(&mut self, key: &[u8]) -> Option<(&[u8], &mut Vec<u8>)> {
        self.by_name.range_mut::<[u8], _>((Unbounded, Included(key))).next_back().map(|(name, leaf)| (&**name, leaf))
    }

    pub(super) fn insert(&mut self, key: &[u8]) {
        if key.len() >= LONG_KEY_BYTES {
            self.long_keys.insert(key.into());
            return;
        }
        if self.by_name.is_empty() {
            self.by_name.insert(Box::default(), Vec::new());
        }
        let Some((_, leaf)) = self.leaf_of(key) else { return };
        let Err(at) = search(leaf, key) else { return };
        let bytes = 1 + key.len();
        fit(leaf, leaf.len() + bytes);
        leaf.push(key.len() as u8);
        leaf.extend_from_slice(key);
        leaf[at..].rotate_right(bytes);
        let upper = split(leaf);
        self.by_name.extend(upper);
    }

    pub(super) fn remove(&mut self, key: &[u8]) {
        if key.len() >= LONG_KEY_BYTES {
            self.long_keys.remove(key);
            return;
        }
        let Some((name, leaf)) = self.leaf_of(key) else { return };
        let Ok(at) = search(leaf, key) else { return };
        let end = keys(&leaf[at..]).nth(1).map_or(leaf.len(), |(next, _)| at + next);
        leaf.drain(at..end);
        fit(leaf, leaf.len());
        if name.is_empty() || (leaf.len() > LEAF_BYTES / 4 && keys(leaf).nth(LEAF_KEYS / 4).is_some()) {
            return;
        }
        let name = name.to_vec();
        if let Some(rest) = self.by_name.remove(&*name)
            && let Some((_, before)) = self.leaf_of(&name)
        {
            fit(before, before.len() + rest.len());
            before.extend_from_slice(&rest);
            let upper = split(before);
            self.by_name.extend(upper);
        }
    }

    /// The keys from `start` on.
    pub(super) fn from<'a>(&'a self, start: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        let first =
            self.by_name.range::<[u8], _>((Unbounded, Included(start))).next_back().map_or(start, |(name, _)| name);
        let leaves = self.by_name.range::<[u8], _>((Included(first), Unbounded));
        let packed = leaves.flat_map(|(_, leaf)| keys(leaf)).map(|(_, key)| key);
        let mut short_keys = packed.skip_while(move |key| *key < start).peekable();
        let mut long_keys = self.long_keys.range::<[u8], _>((Included(start), Unbounded)).map(|key| &**key).peekable();
        std::iter::from_fn(move || match long_keys.peek() {
            Some(long_key) => short_keys.next_if(|short_key| short_key < long_key).or_else(|| long_keys.next()),
            None => short_keys.next(),
        })
    }

    /// Frees one leaf or long key of a discarded set. Returns whether there was one.
    pub(super) fn give_back(&mut self) -> bool {
        self.by_name.pop_last().is_some() || self.long_keys.pop_last().is_some()
    }

    /// Moves one slice of the leaves to new memory, from the name `start` on. Returns the name of the next leaf, if
    /// any.
    pub(super) fn defragment(&mut self, start: &[u8]) -> Option<Box<[u8]>> {
        let (mut copies, mut bytes) = (Vec::new(), 0);
        let mut leaves = self.by_name.range::<[u8], _>((Included(start), Unbounded));
        while bytes < SLICE_BYTES
            && let Some((name, leaf)) = leaves.next()
        {
            copies.push((name.clone(), leaf.clone()));
            bytes += leaf.len() as u64;
        }
        let next = leaves.next().map(|(name, _)| name.clone());
        copies.iter().for_each(|(name, _)| _ = self.by_name.remove(name));
        self.by_name.extend(copies);
        next
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_is_a_sorted_set_whose_leaves_stay_filled(
            steps in prop::collection::vec((any::<u8>(), 0..4_u8), 0..600),
            width in prop_oneof![1..LONG_KEY_BYTES, LONG_KEY_BYTES - 7..LONG_KEY_BYTES, 1..300_usize],
            start in any::<u8>(),
        ) {
            let (mut leaves, mut model) = (Leaves::default(), BTreeSet::new());
            for (number, kind) in steps {
                let key = vec![number; width + usize::from(number % 8)];
                if kind == 0 {
                    leaves.remove(&key);
                    model.remove(&key);
                } else {
                    leaves.insert(&key);
                    model.insert(key);
                }
            }
            leaves.defragment(&[start]);
            prop_assert!(leaves.from(&[start]).eq(model.range(vec![start]..).map(Vec::as_slice)));
            model.extract_if(.., |key| key[0] % 8 != 0).for_each(|key| leaves.remove(&key));
            prop_assert!(leaves.from(b"").eq(model.iter().map(Vec::as_slice)));
            prop_assert!(leaves.by_name.len() <= 1 + model.len() / 4);
        }
    }
}
