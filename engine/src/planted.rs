//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[expect(unreachable_pub, reason = "this file exports the public rule in its place")]
#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

/// Whether an interrupted first start goes on.
#[must_use]
pub fn creation_goes_on(being_made: bool) -> bool {
    !is_active(Mutant::FirstStartOnlyOnce) && sound::creation_goes_on(being_made)
}
