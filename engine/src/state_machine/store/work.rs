//! What reading costs: a command may look through a long value and tell little of it.
//!
//! Invariant: nothing of this is part of the state.

use std::cell::Cell;

use super::Store;

#[derive(Debug, Default)]
pub(super) struct WorkMeter {
    bytes: Cell<usize>,
    choices: Cell<u64>,
    is_filled: Cell<bool>,
}

impl Store {
    /// Counts bytes of values that were looked through or written anew; how many there are since [`Store::take_work`].
    pub(in super::super) fn count_work(&self, bytes: usize) -> usize {
        self.work.bytes.update(|before| before.saturating_add(bytes));
        self.work.bytes.get()
    }

    /// Bytes counted since this was asked last.
    pub(in super::super) fn take_work(&self) -> usize {
        self.work.bytes.take()
    }

    /// A request of the log begins: what it chooses at random follows from its place alone.
    pub(in super::super) fn seed_choices(&self, seed: u64) {
        self.work.choices.set(seed);
    }

    /// How often a read has chosen at random.
    pub(in super::super) fn count_choice(&self) -> u64 {
        self.work.choices.replace(self.work.choices.get().wrapping_add(1))
    }

    /// A collection was written, and may have members that somebody waits for.
    pub(in super::super) fn note_filled(&self) {
        self.work.is_filled.set(true);
    }

    /// Whether one was since this was asked last.
    pub(in super::super) fn take_filled(&self) -> bool {
        self.work.is_filled.take()
    }
}
