//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

pub(crate) fn is_damaged(stored_checksum: u32, computed_checksum: u32) -> bool {
    !is_active(Mutant::DamagedFrameTaken) && sound::is_damaged(stored_checksum, computed_checksum)
}
