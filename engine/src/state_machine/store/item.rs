//! One key with its value. The table holds only an address and a length.
//!
//! ```text
//!  joined   | version 8 | sizes 8 | key | expiry time 8, if any | value | unused | item hash 8, in a large block |
//!                                 `---------------- body ---------------'
//!  split    | version 8 | sizes 8 | item hash 8 | address and length 16 | ──▶ | body | unused |
//! ```
//! The allocator's block sizes are up to a quarter apart. If a body nearly fills a block, as a short key with 1,000 bytes
//! does, the few bytes around it would cost that quarter. Such an item is split, at the price of one more memory access.
//!
//! Invariant: an item has the layout that takes the least memory, so its memory follows from its content. Overwriting a
//! value allocates only when it needs another layout.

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
/// A block of more than this many bytes stores its item's hash. For a smaller block, recomputing the hash is cheaper
/// than the space.
const SMALL_BYTES_MAX: usize = 1 << 10;

/// The flag that is combined with the key length in the item hash if the key expires.
const EXPIRES: usize = 1 << 31;

/// The bits of the key length in the word `sizes`. From its lowest bit, that word holds the key length, whether the key
/// expires, the number of unused bytes, and the item's *epoch*: the number of the last snapshot that has copied the
/// item or began before the item was created.
const KEY_BITS: u32 = 20;
const UNUSED_SHIFT: u32 = KEY_BITS + 1;
const EPOCH_SHIFT: u32 = UNUSED_SHIFT + u16::BITS;
/// Snapshot numbers wrap around at this value, so that they fit in `sizes`.
pub(super) const EPOCHS: u32 = 1 << (u64::BITS - EPOCH_SHIFT);

/// One key.
#[derive(Clone, Debug)]
pub(in super::super) struct Item(Blocks);

const _: () = assert!(size_of::<Item>() == 16, "every slot of the table has this size");

#[derive(Clone, Debug)]
enum Blocks {
    Joined(Box<[u8]>),
    Split(Box<SplitItem>),
}

#[derive(Clone, Debug)]
struct SplitItem {
    head: [u8; HEAD_BYTES],
    hash: u64,
    body: Box<[u8]>,
}

/// How an item is stored, and the size in bytes of the block that holds its body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ItemLayout {
    Joined(usize),
    Split(usize),
}

impl ItemLayout {
    /// The layout that takes the least memory for a body of this length.
    #[inline]
    fn for_body(body_bytes: usize) -> Self {
        let end = HEAD_BYTES + body_bytes;
        let joined = Self::Joined(allocated(end + hash_bytes(end)) as usize);
        let split = Self::Split(allocated(body_bytes) as usize);
        if split.memory_bytes() < joined.memory_bytes() { split } else { joined }
    }

    #[inline]
    fn memory_bytes(self) -> u64 {
        match self {
            Self::Joined(block_bytes) => block_bytes as u64,
            Self::Split(block_bytes) => block_bytes as u64 + allocated(size_of::<SplitItem>()),
        }
    }

    /// Allocates the blocks of an item with this head. `append_body` appends the body to its block.
    #[inline]
    fn allocate(self, head: [u8; HEAD_BYTES], append_body: impl FnOnce(&mut Vec<u8>)) -> Blocks {
        let (Self::Joined(block_bytes) | Self::Split(block_bytes)) = self;
        let mut block = Vec::with_capacity(block_bytes);
        if let Self::Joined(_) = self {
            block.extend_from_slice(&head);
        }
        append_body(&mut block);
        block.resize(block_bytes, 0);
        match self {
            Self::Joined(_) => Blocks::Joined(block.into_boxed_slice()),
            Self::Split(_) => Blocks::Split(Box::new(SplitItem { head, hash: 0, body: block.into_boxed_slice() })),
        }
    }
}

/// The hash by which the table places a key.
#[inline]
pub(super) fn key_hash(key: &[u8]) -> u64 {
    FixedState::with_seed(TABLE_SEED).hash_one(key)
}

/// Computes an item's hash from its snapshot record, which ends with the item's body.
pub(in super::super) fn record_hash(record: &[u8], key_bytes: usize, content: Content<'_>, version: u64) -> u64 {
    let body = &record[record.len() - key_bytes - content.bytes()..];
    digest::item_hash(body, key_bytes | content.expires_ms.map_or(0, |_| EXPIRES), version)
}

/// The bytes that the item hash takes at the end of a joined block of this size.
#[inline]
fn hash_bytes(block_bytes: usize) -> usize {
    if block_bytes > SMALL_BYTES_MAX { WORD_BYTES } else { 0 }
}

#[inline]
fn word(bytes: &[u8], at: usize) -> u64 {
    bytes[at..].first_chunk().map_or(0, |word| u64::from_le_bytes(*word))
}

#[inline]
fn set_word(bytes: &mut [u8], at: usize, word: u64) {
    bytes[at..at + WORD_BYTES].copy_from_slice(&word.to_le_bytes());
}

/// Builds a head with only the key length and the epoch, the two fields that a new value does not change.
#[inline]
fn new_head(key_bytes: usize, copied_in: u32) -> [u8; HEAD_BYTES] {
    let mut head = [0; HEAD_BYTES];
    set_word(&mut head, WORD_BYTES, key_bytes as u64 | u64::from(copied_in) << EPOCH_SHIFT);
    head
}

impl Item {
    pub(super) fn new(key: &[u8], content: Content<'_>, version: u64, copied_in: u32) -> Self {
        assert!(key.len() < 1 << KEY_BITS, "no limit allows such a key");
        let body_bytes = key.len() + content.bytes();
        let mut item = Self(ItemLayout::for_body(body_bytes).allocate(new_head(key.len(), copied_in), |block| {
            block.extend_from_slice(key);
            if let Some(expires_ms) = content.expires_ms {
                block.extend_from_slice(&expires_ms.to_le_bytes());
            }
            block.extend_from_slice(content.value);
        }));
        item.describe(body_bytes, content.expires_ms.is_some(), version);
        item.update_hash();
        item
    }

    /// Writes the head for a body of this length.
    #[inline]
    fn describe(&mut self, body_bytes: usize, expires: bool, version: u64) {
        let unused_bytes = (self.body_space().len() - body_bytes) as u64;
        let kept = self.key_length() as u64 | u64::from(self.copied_in()) << EPOCH_SHIFT;
        let head = self.head_mut();
        set_word(head, 0, version);
        set_word(head, WORD_BYTES, kept | u64::from(expires) << KEY_BITS | unused_bytes << UNUSED_SHIFT);
    }

    /// Stores the hash of the present content, if the item has space for one.
    #[inline]
    pub(super) fn update_hash(&mut self) {
        if self.stored_hash().is_some() {
            let hash = self.compute_hash();
            match &mut self.0 {
                Blocks::Joined(block) => {
                    let hash_at = block.len() - WORD_BYTES;
                    set_word(block, hash_at, hash);
                }
                Blocks::Split(split) => split.hash = hash,
            }
        }
    }

    #[inline]
    pub(super) fn overwrite(&mut self, content: Content<'_>, version: u64) {
        let key_bytes = self.key_length();
        let body_bytes = key_bytes + content.bytes();
        if ItemLayout::for_body(body_bytes) != self.layout() {
            *self = Self::new(self.key(), content, version, self.copied_in());
            return;
        }
        let body = self.body_mut(body_bytes);
        if let Some(expires_ms) = content.expires_ms {
            set_word(body, key_bytes, expires_ms);
        }
        body[body_bytes - content.value.len()..].copy_from_slice(content.value);
        self.describe(body_bytes, content.expires_ms.is_some(), version);
        self.update_hash();
    }

    /// Replaces spans of the value, so that it has `value_bytes`. [`Self::update_hash`] must follow.
    pub(super) fn splice(&mut self, splices: &[Splice], value_bytes: usize, version: u64) {
        let expires = self.expires();
        let before_bytes = self.value().len();
        let value_at = self.body().len() - before_bytes;
        let layout = ItemLayout::for_body(value_at + value_bytes);
        if layout == self.layout() {
            let body = self.body_mut(value_at + value_bytes.max(before_bytes));
            Splice::apply_within(splices, &mut body[value_at..], before_bytes);
        } else {
            self.0 = layout.allocate(new_head(self.key_length(), self.copied_in()), |block| {
                block.extend_from_slice(&self.body()[..value_at]);
                Splice::copy(splices, self.value(), block);
            });
        }
        self.describe(value_at + value_bytes, expires, version);
    }

    /// Replaces or removes the expiry time. [`Self::update_hash`] must follow.
    pub(super) fn set_expiry(&mut self, expires_ms: Option<u64>, version: u64) {
        if let Some(expires_ms) = expires_ms
            && self.expires()
        {
            let key_bytes = self.key_length();
            let body_bytes = self.body().len();
            set_word(self.body_mut(body_bytes), key_bytes, expires_ms);
            self.describe(body_bytes, true, version);
        } else {
            *self = Self::new(self.key(), Content { value: self.value(), expires_ms }, version, self.copied_in());
        }
    }

    #[inline]
    fn layout(&self) -> ItemLayout {
        match &self.0 {
            Blocks::Joined(block) => ItemLayout::Joined(block.len()),
            Blocks::Split(split) => ItemLayout::Split(split.body.len()),
        }
    }

    #[inline]
    fn head(&self) -> &[u8] {
        match &self.0 {
            Blocks::Joined(block) => &block[..HEAD_BYTES],
            Blocks::Split(split) => &split.head,
        }
    }

    #[inline]
    fn head_mut(&mut self) -> &mut [u8] {
        match &mut self.0 {
            Blocks::Joined(block) => &mut block[..HEAD_BYTES],
            Blocks::Split(split) => &mut split.head,
        }
    }

    /// The whole block that holds the body.
    #[inline]
    fn body_block(&self) -> &[u8] {
        match &self.0 {
            Blocks::Joined(block) => block,
            Blocks::Split(split) => &split.body,
        }
    }

    /// The body, and the unused bytes behind it.
    #[inline]
    fn body_space(&self) -> &[u8] {
        match &self.0 {
            Blocks::Joined(block) => &block[HEAD_BYTES..block.len() - hash_bytes(block.len())],
            Blocks::Split(split) => &split.body,
        }
    }

    /// The bytes that a body of this length occupies.
    #[inline]
    fn body_mut(&mut self, body_bytes: usize) -> &mut [u8] {
        match &mut self.0 {
            Blocks::Joined(block) => &mut block[HEAD_BYTES..HEAD_BYTES + body_bytes],
            Blocks::Split(split) => &mut split.body[..body_bytes],
        }
    }

    #[inline]
    fn stored_hash(&self) -> Option<u64> {
        match &self.0 {
            Blocks::Joined(block) => (hash_bytes(block.len()) > 0).then(|| word(block, block.len() - WORD_BYTES)),
            Blocks::Split(split) => Some(split.hash),
        }
    }

    #[inline]
    fn sizes(&self) -> u64 {
        word(self.head(), WORD_BYTES)
    }

    /// The log position of the request that wrote it.
    #[inline]
    pub(in super::super) fn version(&self) -> u64 {
        word(self.head(), 0)
    }

    #[inline]
    pub(super) fn copied_in(&self) -> u32 {
        (self.sizes() >> EPOCH_SHIFT) as u32
    }

    #[inline]
    pub(super) fn set_copied_in(&mut self, epoch: u32) {
        let sizes = (self.sizes() % (1 << EPOCH_SHIFT)) | u64::from(epoch) << EPOCH_SHIFT;
        set_word(self.head_mut(), WORD_BYTES, sizes);
    }

    /// The item's contribution to the state hash.
    #[inline]
    pub(super) fn hash(&self) -> u64 {
        self.stored_hash().unwrap_or_else(|| self.compute_hash())
    }

    #[inline]
    pub(super) fn compute_hash(&self) -> u64 {
        record_hash(self.body(), self.key_length(), self.content(), self.version())
    }

    #[inline]
    pub(super) fn key_hash(&self) -> u64 {
        key_hash(self.key())
    }

    /// The memory of the item's one or two blocks.
    #[inline]
    pub(super) fn block_bytes(&self) -> u64 {
        self.layout().memory_bytes()
    }

    #[inline]
    pub(super) fn body(&self) -> &[u8] {
        let unused = usize::from((self.sizes() >> UNUSED_SHIFT) as u16);
        let space = self.body_space();
        &space[..space.len() - unused]
    }

    #[inline]
    fn key_length(&self) -> usize {
        (self.sizes() % (1 << KEY_BITS)) as usize
    }

    #[inline]
    pub(super) fn key(&self) -> &[u8] {
        &self.body_space()[..self.key_length()]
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
        self.expires().then(|| word(self.body_space(), self.key_length()))
    }

    #[inline]
    pub(in super::super) fn content(&self) -> Content<'_> {
        Content { value: self.value(), expires_ms: self.expires_ms() }
    }

    /// Whether the key has expired by `now_ms`.
    #[inline]
    pub(super) fn is_due(&self, now_ms: u64) -> bool {
        self.expires_ms().is_some_and(|expires_ms| expires_ms <= now_ms)
    }
}

/// Fetches the starts of items into the CPU caches. Reads that follow each other closely overlap their waits for memory.
#[inline]
pub(super) fn prefetch_keys<'a>(items: impl Iterator<Item = &'a Item>) {
    std::hint::black_box(items.fold(0, |touched, item| touched ^ word(item.body_block(), WORD_BYTES)));
}

/// Fetches items into the CPU caches: their first three cache lines and their last, so all of a short item.
#[inline]
pub(super) fn prefetch_values<'a>(items: impl Iterator<Item = &'a Item>) {
    std::hint::black_box(items.fold(0, |touched, item| {
        let block = item.body_block();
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
                (prop_oneof![0..40_usize, 230..260_usize, 980..1_030_usize, 524_250..524_290_usize], any::<Option<u64>>(), 0..3_u8), 1..8),
            epoch in 0..EPOCHS,
        ) {
            let mut item = Item::new(b"key", Content::lasting(b""), 0, EPOCHS - 1);
            item.set_copied_in(epoch);
            let (mut value, mut expires_ms) = (Vec::new(), None);
            for (version, (length, time, way)) in (1..).zip(steps) {
                let splice = Splice { span: 0..value.len(), content: vec![version as u8; length] };
                if way != 0 {
                    value.clone_from(&splice.content);
                }
                expires_ms = if way == 1 { expires_ms } else { time };
                let content = Content { value: &value, expires_ms };
                match way {
                    0 => item.set_expiry(expires_ms, version),
                    1 => item.splice(&[splice], length, version),
                    _ => item.overwrite(content, version),
                }
                item.update_hash();
                let fresh = Item::new(b"key", content, version, 0);
                prop_assert!(item.key() == b"key" && item.content() == content);
                prop_assert_eq!((item.version(), item.copied_in()), (version, epoch));
                prop_assert_eq!((item.hash(), item.block_bytes()), (fresh.compute_hash(), fresh.block_bytes()));
            }
        }
    }
}
