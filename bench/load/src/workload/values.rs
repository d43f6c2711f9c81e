//! The values of a workload: random bytes behind a mark, by which a value that is read can be told from a wrong one.
//!
//! ```text
//! ordinary  | hash of the key, 64 bits                        | bytes from a seeded pool at a random offset    |
//! numbered  | hash of the key, 20 bits | number of the write  | offset and length are functions of the mark    |
//! ```
//!
//! The *mark* is the first eight bytes. A numbered value identifies its write, and can be rebuilt from its mark alone,
//! so a compare-and-set can pass it as the expected value.

use std::ops::RangeInclusive;

use rand::rngs::SmallRng;
use rand::{RngCore, SeedableRng};

/// The number of offsets in the pool of random bytes at which a value can begin.
const POOL_BYTES: usize = 256 * 1024;
/// The low bits of a numbered value's mark that hold the hash of the key.
const KEY_BITS: u32 = 20;
/// The least size of a numbered value.
pub const MARK_BYTES: usize = 8;

/// Makes and checks values.
pub(super) struct ValuePool {
    pool: Vec<u8>,
    sizes: RangeInclusive<usize>,
    is_numbered: bool,
}

/// The mark of a numbered value; never zero. The preload's writes have the number 0.
pub(crate) fn numbered_mark(key_number: u64, write: u64) -> u64 {
    write << KEY_BITS | mix(key_number) & ((1 << KEY_BITS) - 1) | 1
}

/// The number of the write that made a value of this key, if the mark is one of that key.
pub(crate) fn write_number(key_number: u64, mark: u64) -> Option<u64> {
    Some(mark >> KEY_BITS).filter(|write| numbered_mark(key_number, *write) == mark)
}

/// The mark of an ordinary value of this length.
pub(super) fn ordinary_mark(key_number: u64, length: usize) -> u64 {
    if length < MARK_BYTES { mix(key_number) & ((1 << (8 * length)) - 1) } else { mix(key_number) }
}

impl ValuePool {
    /// Numbered values are the same for every seed, because one thread expects what another wrote.
    pub(super) fn new(random: &mut SmallRng, sizes: RangeInclusive<usize>, is_numbered: bool) -> Self {
        let mut pool = vec![0; POOL_BYTES + sizes.end()];
        random.fill_bytes(&mut pool);
        if is_numbered {
            SmallRng::seed_from_u64(0).fill_bytes(&mut pool);
        }
        Self { pool, sizes, is_numbered }
    }

    fn length(&self, bits: u64) -> usize {
        self.sizes.start() + scale(mix(bits), (self.sizes.end() - self.sizes.start() + 1) as u64) as usize
    }

    /// Makes an ordinary value inside the pool, and returns its offset there.
    pub(super) fn ordinary(&mut self, key_number: u64, bits: u64) -> std::ops::Range<usize> {
        let (start, length) = (bits as usize % POOL_BYTES, self.length(bits));
        let bytes = length.min(MARK_BYTES);
        self.pool[start..][..bytes].copy_from_slice(&mix(key_number).to_le_bytes()[..bytes]);
        start..start + length
    }

    pub(super) fn pool(&self) -> &[u8] {
        &self.pool
    }

    /// Puts the numbered value with this mark into `value`.
    pub(super) fn numbered(&self, mark: u64, value: &mut Vec<u8>) {
        value.clear();
        value.extend_from_slice(&mark.to_le_bytes());
        value.extend_from_slice(&self.pool[mix(!mark) as usize % POOL_BYTES..][..self.length(mark) - MARK_BYTES]);
    }

    /// Whether a value of this length and mark can have been written to the key.
    pub(super) fn fits(&self, key_number: u64, length: usize, mark: u64) -> bool {
        if self.is_numbered {
            write_number(key_number, mark).is_some() && length == self.length(mark)
        } else {
            self.sizes.contains(&length) && mark == ordinary_mark(key_number, length)
        }
    }
}

/// Maps 64 random bits to `0..bound` without a division.
pub(super) fn scale(bits: u64, bound: u64) -> u64 {
    ((u128::from(bits) * u128::from(bound)) >> 64) as u64
}

/// The finalizer of splitmix64: a fixed bijection of 64 bits.
pub(super) fn mix(number: u64) -> u64 {
    let mut z = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
