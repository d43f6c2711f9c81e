//! One thread's part of a load.

use std::ops::Range;

/// The most threads without `--threads`. Each has a socket to every shard, and one collector keeps the books of all.
pub const THREADS_MAX: u32 = 16;

/// Thread `number` of `threads`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    /// Counted from 0.
    pub number: u64,
    /// All load threads of this generator.
    pub threads: u64,
}

impl Share {
    /// The share of a single thread that runs the whole load.
    pub(crate) const WHOLE: Self = Self { number: 0, threads: 1 };

    /// Its part of `0..total`. The parts of all threads cover that range, and differ by at most one in length.
    pub fn range(self, total: u64) -> Range<u64> {
        let start = |number: u64| total / self.threads * number + number.min(total % self.threads);
        start(self.number)..start(self.number + 1)
    }

    /// The length of [`range`](Self::range).
    pub fn of(self, total: u64) -> u64 {
        let range = self.range(total);
        range.end - range.start
    }

    /// This thread's `turn`th number, if all numbers are dealt to the threads round robin.
    pub(crate) fn nth(self, turn: u64) -> u64 {
        turn * self.threads + self.number
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shares_are_the_whole() {
        for (total, threads) in [(10, 3), (2, 5), (0, 2), (u64::MAX, 7)] {
            let ranges: Vec<Range<u64>> = (0..threads).map(|number| Share { number, threads }.range(total)).collect();
            assert_eq!((ranges[0].start, ranges[ranges.len() - 1].end), (0, total));
            assert!(ranges.windows(2).all(|pair| pair[0].end == pair[1].start), "{ranges:?}");
        }
    }
}
