//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

use crate::state_machine::store::Item;
use crate::state_machine::stream::copy_on_write::Copying;

pub(super) fn keep_pre_image(copying: &mut Copying, item: &mut Item) {
    let pending_bytes = copying.pending.len();
    sound::keep_pre_image(copying, item);
    if is_active(Mutant::SnapshotWithoutPreImages) {
        copying.pending.truncate(pending_bytes);
    }
}

pub(super) fn record_time(copying: &mut Copying, now_ms: u64) {
    if !is_active(Mutant::TimeNotInSnapshot) {
        sound::record_time(copying, now_ms);
    }
}
