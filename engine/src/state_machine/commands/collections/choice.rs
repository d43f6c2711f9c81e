//! Random choice of members. A write is seeded with its position in the log, so every replica chooses the same members.

use std::collections::BTreeSet;

use super::{Failed, Keyspace, KeyspaceView, is, numbers};

/// Maximum number of members that a command with a negative count returns. Members may repeat.
const REPEATED_MAX: u64 = 16_384;

/// The golden ratio constant, which maps nearby numbers far apart.
const SPREAD: u64 = 0x9e37_79b9_7f4a_7c15;

/// A pseudo-random generator (splitmix64, Steele, Lea and Flood 2014).
pub(super) struct SplitMix64(u64);

impl SplitMix64 {
    /// For a command in the log.
    pub(super) fn of_write(keys: &Keyspace<'_>) -> Self {
        Self(keys.version)
    }

    /// For a read-only command. Each read gets a different seed.
    pub(super) fn of_read(view: KeyspaceView<'_>) -> Self {
        Self(view.now_ms.wrapping_add(view.store.count_choice().wrapping_mul(SPREAD)))
    }

    /// A number below `end`, which is not 0.
    pub(super) fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_add(SPREAD);
        let mut mixed = self.0;
        mixed = (mixed ^ mixed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ mixed >> 31) % end as u64) as usize
    }

    /// `count` distinct indexes below `end`, sorted; all of them if there are fewer (Floyd's algorithm).
    pub(super) fn some(&mut self, count: usize, end: usize) -> BTreeSet<usize> {
        let mut indexes = BTreeSet::new();
        for last in end.saturating_sub(count)..end {
            let index = self.below(last + 1);
            if !indexes.insert(index) {
                indexes.insert(last);
            }
        }
        indexes
    }
}

/// `[count [WITHVALUES | WITHSCORES]]` from the arguments after the key.
pub(super) struct RandomChoice {
    /// `None`: the reply is a single member instead of an array.
    pub(super) count: Option<i64>,
    pub(super) has_values: bool,
}

impl RandomChoice {
    pub(super) fn read<'a>(mut words: impl ExactSizeIterator<Item = &'a [u8]>, option: &str) -> Result<Self, Failed> {
        let count = words.next().map(numbers::integer).transpose()?;
        let has_values = words.next().map(|word| if is(word, option) { Ok(true) } else { Err(Failed::syntax()) });
        if words.next().is_some() {
            return Err(Failed::syntax());
        }
        if count.is_some_and(|count| count < 0 && count.unsigned_abs() > REPEATED_MAX) {
            return Err(Failed::limit(format!("ERR value is out of range: at least -{REPEATED_MAX}")));
        }
        Ok(Self { count, has_values: has_values.transpose()?.unwrap_or(false) })
    }

    /// The indexes to return from a collection of `length` members. They may repeat if the count is negative.
    pub(super) fn indexes(&self, random: &mut SplitMix64, length: usize) -> Vec<usize> {
        match self.count.unwrap_or(1) {
            _ if length == 0 => Vec::new(),
            count @ ..0 => (0..count.unsigned_abs()).map(|_| random.below(length)).collect(),
            count => {
                random.some(usize::try_from(count).unwrap_or(usize::MAX).min(length), length).into_iter().collect()
            }
        }
    }
}
