//! No turn grows with the state: keys are sorted, copied, moved and freed only in slices, and a turn runs few of them.

use ringraft_engine::shard::Shard;
use ringraft_engine::state_machine::keys_walked;

use super::{Checked, Violation};

/// The most keys in a slice.
const SLICE_KEYS_MAX: u64 = 3_000;
/// The most keys in a turn.
const TURN_KEYS_MAX: u64 = 12_000;
/// The cluster's own keys may go with a state at any time.
const OWN_KEYS_MAX: u64 = 8;

/// The counts before a turn, a tick, or any other event of a shard.
#[derive(Clone, Copy)]
pub(crate) struct WorkBefore {
    keys: u64,
    slices: u64,
}

impl WorkBefore {
    pub(crate) fn of(shard: &Shard) -> Self {
        Self { keys: keys_walked(), slices: shard.slices() }
    }

    pub(crate) fn check(self, shard: &Shard) -> Checked {
        let (keys, slices) = (keys_walked() - self.keys, shard.slices() - self.slices);
        if keys <= OWN_KEYS_MAX + TURN_KEYS_MAX.min(slices * SLICE_KEYS_MAX) {
            return Ok(());
        }
        Err(Violation::new(
            "no turn grows with the state",
            format!("an event went through {keys} keys in {slices} slices"),
        ))
    }
}
