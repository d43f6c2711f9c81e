//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

use crate::state_machine::Leftovers;

pub(crate) fn free_later(leftovers: Leftovers, queue: &mut Leftovers) {
    if !is_active(Mutant::StateFreedAtOnce) {
        sound::free_later(leftovers, queue);
    }
}
