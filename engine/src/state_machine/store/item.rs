//! One key with its value, in one block of the allocator. The table holds only the block's address and length.
//!
//! ```text
//!  | version 8 | sizes 8 | key | expiry time 8, if any | value | unused | item hash 8, in a large block |
//!                        `---------------- body ---------------'
//! ```
//! Data path 8/9.
//! Invariant: an item has the smallest block that holds it, so its memory follows from its content. Overwriting a value
//! allocates only when it needs another size of block.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::{Content, Splice, allocated};
use crate::state_machine::digest;

/// Seed of the table's hash function. Cursors of scans depend on it.
const TABLE_SEED: u64 = 0x7269_6e67_7261_6674;
/// A processor fetches memory in pieces of this size.
const CACHE_LINE_BYTES: usize = 64;

const WORD_BYTES: usize = size_of::<u64>();
const HEAD_BYTES: usize = 2 * WORD_BYTES;
/// A larger block keeps its item's hash. For a smaller one, computing it again costs less than the space.
const SMALL_BYTES_MAX: usize = 1 << 10;

/// Added to the length of a key that expires, for its item's hash.
const EXPIRES: usize = 1 << 31;

/// The word `sizes`, from its lowest bit: the length of the key, whether it expires, the unused bytes, and the last
/// snapshot that copied the item or began before it was made.
const KEY_BITS: u32 = 20;
const UNUSED_SHIFT: u32 = KEY_BITS + 1;
const EPOCH_SHIFT: u32 = UNUSED_SHIFT + u16::BITS;
/// The numbers of snapshots are below this.
pub(super) const EPOCHS: u32 = 1 << (u64::BITS - EPOCH_SHIFT);

/// One key.
#[derive(Clone, Debug)]
pub(in super::super) struct Item(Box<[u8]>);

/// Where the table keeps a key.
#[inline]
pub(super) fn key_hash(key: &[u8]) -> u64 {
    FixedState::with_seed(TABLE_SEED).hash_one(key)
}

/// Computes an item's hash from its snapshot record, which ends with the item's body.
pub(in super::super) fn record_hash(record: &[u8], key_bytes: usize, content: Content<'_>, version: u64) -> u64 {
    let body = &record[record.len() - key_bytes - content.bytes()..];
    digest::item_hash(body, key_bytes | content.expires_ms.map_or(0, |_| EXPIRES), version)
}

#[inline]
fn hash_bytes(block_bytes: usize) -> usize {
    if block_bytes > SMALL_BYTES_MAX { WORD_BYTES } else { 0 }
}

/// The size of the block whose body ends at `end`.
#[inline]
fn block_bytes(end: usize) -> usize {
    allocated(end + hash_bytes(end)) as usize
}

impl Item {
    pub(super) fn new(key: &[u8], content: Content<'_>, version: u64, copied_in: u32) -> Self {
        assert!(key.len() < 1 << KEY_BITS, "no limit allows such a key");
        let end = HEAD_BYTES + key.len() + content.bytes();
        let sizes = key.len() as u64 | u64::from(copied_in) << EPOCH_SHIFT;
        let mut block = Vec::with_capacity(block_bytes(end));
        block.extend_from_slice(&[0; WORD_BYTES]);
        block.extend_from_slice(&sizes.to_le_bytes());
        block.extend_from_slice(key);
        if let Some(expires_ms) = content.expires_ms {
            block.extend_from_slice(&expires_ms.to_le_bytes());
        }
        block.extend_from_slice(content.value);
        Self::of_block(block, content.expires_ms.is_some(), version)
    }

    fn of_block(mut block: Vec<u8>, expires: bool, version: u64) -> Self {
        let end = block.len();
        block.resize(block_bytes(end), 0);
        let mut item = Self(block.into_boxed_slice());
        item.describe(end, expires, version);
        item
    }

    /// Writes the head and the hash for a body that ends at `end`.
    #[inline]
    fn describe(&mut self, end: usize, expires: bool, version: u64) {
        let hash_at = self.0.len() - hash_bytes(self.0.len());
        let kept = self.key_length() as u64 | u64::from(self.copied_in()) << EPOCH_SHIFT;
        self.set_word(0, version);
        self.set_word(WORD_BYTES, kept | u64::from(expires) << KEY_BITS | ((hash_at - end) as u64) << UNUSED_SHIFT);
        if hash_at < self.0.len() {
            self.set_word(hash_at, self.compute_hash());
        }
    }

    #[inline]
    pub(super) fn overwrite(&mut self, content: Content<'_>, version: u64) {
        let start = HEAD_BYTES + self.key_length();
        let end = start + content.bytes();
        if block_bytes(end) != self.0.len() {
            *self = Self::new(self.key(), content, version, self.copied_in());
            return;
        }
        if let Some(expires_ms) = content.expires_ms {
            self.set_word(start, expires_ms);
        }
        self.0[end - content.value.len()..end].copy_from_slice(content.value);
        self.describe(end, content.expires_ms.is_some(), version);
    }

    /// Replaces spans of the value, so that it has `value_bytes`.
    pub(super) fn splice(&mut self, splices: &[Splice], value_bytes: usize, version: u64) {
        let start = HEAD_BYTES + self.body().len() - self.value().len();
        let mut block = Vec::with_capacity(block_bytes(start + value_bytes));
        block.extend_from_slice(&self.0[..start]);
        Splice::apply(splices, self.value(), &mut block);
        *self = Self::of_block(block, self.expires(), version);
    }

    /// Replaces or removes the expiry time.
    pub(super) fn set_expiry(&mut self, expires_ms: Option<u64>, version: u64) {
        if let Some(expires_ms) = expires_ms.filter(|_| self.expires()) {
            self.set_word(HEAD_BYTES + self.key_length(), expires_ms);
            self.describe(HEAD_BYTES + self.body().len(), true, version);
        } else {
            *self = Self::new(self.key(), Content { value: self.value(), expires_ms }, version, self.copied_in());
        }
    }

    #[inline]
    fn word(&self, at: usize) -> u64 {
        self.0[at..].first_chunk().map_or(0, |word| u64::from_le_bytes(*word))
    }

    #[inline]
    fn set_word(&mut self, at: usize, word: u64) {
        self.0[at..at + WORD_BYTES].copy_from_slice(&word.to_le_bytes());
    }

    #[inline]
    fn sizes(&self) -> u64 {
        self.word(WORD_BYTES)
    }

    /// The place in the log of the request that wrote it.
    #[inline]
    pub(super) fn version(&self) -> u64 {
        self.word(0)
    }

    #[inline]
    pub(super) fn copied_in(&self) -> u32 {
        (self.sizes() >> EPOCH_SHIFT) as u32
    }

    #[inline]
    pub(super) fn set_copied_in(&mut self, epoch: u32) {
        self.set_word(WORD_BYTES, (self.sizes() % (1 << EPOCH_SHIFT)) | u64::from(epoch) << EPOCH_SHIFT);
    }

    /// Its part of the state hash.
    #[inline]
    pub(super) fn hash(&self) -> u64 {
        if hash_bytes(self.0.len()) > 0 { self.word(self.0.len() - WORD_BYTES) } else { self.compute_hash() }
    }

    #[inline]
    pub(super) fn compute_hash(&self) -> u64 {
        record_hash(self.body(), self.key_length(), self.content(), self.version())
    }

    #[inline]
    pub(super) fn key_hash(&self) -> u64 {
        key_hash(self.key())
    }

    #[inline]
    pub(super) fn block_bytes(&self) -> u64 {
        self.0.len() as u64
    }

    #[inline]
    pub(super) fn body(&self) -> &[u8] {
        let unused = usize::from((self.sizes() >> UNUSED_SHIFT) as u16);
        &self.0[HEAD_BYTES..self.0.len() - hash_bytes(self.0.len()) - unused]
    }

    #[inline]
    fn key_length(&self) -> usize {
        (self.sizes() % (1 << KEY_BITS)) as usize
    }

    #[inline]
    pub(super) fn key(&self) -> &[u8] {
        &self.0[HEAD_BYTES..HEAD_BYTES + self.key_length()]
    }

    #[inline]
    pub(super) fn value(&self) -> &[u8] {
        &self.body()[self.key_length() + usize::from(self.expires()) * WORD_BYTES..]
    }

    #[inline]
    pub(super) fn expires(&self) -> bool {
        self.sizes() & 1 << KEY_BITS != 0
    }

    /// When the key expires.
    #[inline]
    pub(in super::super) fn expires_ms(&self) -> Option<u64> {
        self.expires().then(|| self.word(HEAD_BYTES + self.key_length()))
    }

    #[inline]
    pub(in super::super) fn content(&self) -> Content<'_> {
        Content { value: self.value(), expires_ms: self.expires_ms() }
    }

    /// Whether the key is absent at this time.
    #[inline]
    pub(super) fn is_due(&self, now_ms: u64) -> bool {
        self.expires_ms().is_some_and(|expires_ms| expires_ms <= now_ms)
    }
}

/// Fetches the starts of items into the CPU caches. Reads that follow each other closely overlap their waits for memory.
#[inline]
pub(super) fn prefetch_keys<'a>(items: impl Iterator<Item = &'a Item>) {
    std::hint::black_box(items.fold(0, |touched, item| touched ^ item.sizes()));
}

/// The same for all of a short item.
#[inline]
pub(super) fn prefetch_values<'a>(items: impl Iterator<Item = &'a Item>) {
    std::hint::black_box(items.fold(0, |touched, Item(block)| {
        let byte = |at: usize| block.get(at).unwrap_or(&0);
        touched ^ byte(0) ^ byte(CACHE_LINE_BYTES) ^ byte(2 * CACHE_LINE_BYTES) ^ block.last().unwrap_or(&0)
    }));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_item_is_its_last_content_whatever_it_held_before(
            steps in prop::collection::vec(
                (prop_oneof![0..40_usize, 980..1_030_usize, 524_250..524_290_usize], any::<Option<u64>>(), 0..3_u8), 1..8),
            epoch in 0..EPOCHS,
        ) {
            let mut item = Item::new(b"key", Content::lasting(b""), 0, EPOCHS - 1);
            item.set_copied_in(epoch);
            let (mut value, mut expires_ms) = (Vec::new(), None);
            for (version, (length, time, way)) in (1..).zip(steps) {
                let splice = Splice { span: 0..value.len(), bytes: vec![version as u8; length] };
                if way != 0 {
                    value.clone_from(&splice.bytes);
                }
                expires_ms = if way == 1 { expires_ms } else { time };
                let content = Content { value: &value, expires_ms };
                match way {
                    0 => item.set_expiry(expires_ms, version),
                    1 => item.splice(&[splice], length, version),
                    _ => item.overwrite(content, version),
                }
                let fresh = Item::new(b"key", content, version, 0);
                prop_assert!(item.key() == b"key" && item.content() == content);
                prop_assert_eq!((item.version(), item.copied_in()), (version, epoch));
                prop_assert_eq!((item.hash(), item.block_bytes()), (fresh.compute_hash(), fresh.block_bytes()));
            }
        }
    }
}
