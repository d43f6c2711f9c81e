//! Seeded random numbers: a test that uses them does the same in every run.

use ringraft_wal::mem::Survival;

/// The SplitMix64 generator. The field is the seed.
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
        (mixed ^ mixed >> 31) % bound
    }

    pub(crate) fn index(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }

    pub(crate) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.index(choices.len())]
    }

    /// What a crash leaves of one block.
    pub(crate) fn survival(&mut self) -> Survival {
        let torn = Survival::Torn(self.index(super::BLOCK));
        self.pick(&[Survival::Lost, Survival::Kept, Survival::Kept, Survival::Kept, torn])
    }
}
