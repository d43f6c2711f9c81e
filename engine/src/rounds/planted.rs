//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

pub(crate) fn stream_has_ended(now_us: u64, last_round_us: u64, pause_max_us: u64) -> bool {
    !is_active(Mutant::HeldForEver) && sound::stream_has_ended(now_us, last_round_us, pause_max_us)
}

pub(crate) fn hold_requests(now_us: u64, deadline_us: u64, wake_at_us: &mut Option<u64>) -> bool {
    is_active(Mutant::HeldForEver) || sound::hold_requests(now_us, deadline_us, wake_at_us)
}

pub(crate) fn is_disk_late(now_us: u64, late_at_us: u64) -> bool {
    !is_active(Mutant::LeaderWaitsForOwnDisk) && sound::is_disk_late(now_us, late_at_us)
}

pub(crate) fn flush_starts(bytes: usize) -> bool {
    if is_active(Mutant::FlushHeldForEver) { bytes == 0 || bytes >= 256 } else { sound::flush_starts(bytes) }
}
