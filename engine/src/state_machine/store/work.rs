//! Accounts for the work of commands, which may scan a long value and return little of it, and for that of long tasks.
//!
//! Invariant: none of this is part of the state.

use std::cell::Cell;

use super::Store;

thread_local! {
    static WALKED: Cell<u64> = const { Cell::new(0) };
}

/// The keys that this thread has sorted, copied, moved or freed in bulk. Only checkers read it.
#[must_use]
pub fn keys_walked() -> u64 {
    WALKED.get()
}

pub(super) fn note_walked(keys: usize) {
    WALKED.set(WALKED.get() + keys as u64);
}

#[derive(Debug, Default)]
pub(super) struct WorkMeter {
    bytes: Cell<usize>,
    choices: Cell<u64>,
    is_filled: Cell<bool>,
}

impl Store {
    /// Counts bytes of values that were scanned or rewritten.
    pub(in super::super) fn count_work(&self, bytes: usize) {
        self.work.bytes.update(|before| before.saturating_add(bytes));
    }

    /// Returns and resets the count of bytes.
    pub(in super::super) fn take_work(&self) -> usize {
        self.work.bytes.take()
    }

    /// Seeds the random choices of a logged request, so that they depend only on its log position.
    pub(in super::super) fn seed_choices(&self, seed: u64) {
        self.work.choices.set(seed);
    }

    /// Returns and increments the counter that seeds the random choices of reads.
    pub(in super::super) fn count_choice(&self) -> u64 {
        self.work.choices.replace(self.work.choices.get().wrapping_add(1))
    }

    /// Notes that a collection was written. A blocked client may be waiting for its members.
    pub(in super::super) fn note_filled(&self) {
        self.work.is_filled.set(true);
    }

    /// Whether a collection was written since the last call.
    pub(in super::super) fn take_filled(&self) -> bool {
        self.work.is_filled.take()
    }
}
