//! The rule of `rules.rs` with a known bug planted in it. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

pub(super) fn has_stood_still(cut_index: u64, read_index: Option<u64>) -> bool {
    is_active(Mutant::BackupWithoutPause) || sound::has_stood_still(cut_index, read_index)
}
