//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};

pub(crate) use self::sound::{CLOCKS_APART_MS, MajorityClocks};

pub(crate) fn agreed_time(own_ms: u64, clocks: &MajorityClocks) -> u64 {
    if is_active(Mutant::OwnClockBelieved) { own_ms } else { sound::agreed_time(own_ms, clocks) }
}

pub(crate) fn clocks_that_count(
    own_ms: u64,
    bounds: &(impl Iterator<Item = (u64, u64)> + Clone),
    voters: usize,
) -> Option<(u64, u64)> {
    let of_majority = sound::clocks_that_count(own_ms, bounds, voters)?;
    Some(if is_active(Mutant::OwnClockBelieved) { (own_ms, own_ms) } else { of_majority })
}

pub(crate) fn next_probation_us(last_us: u64, least_us: u64) -> u64 {
    if is_active(Mutant::FlappingNodePreferred) { 0 } else { sound::next_probation_us(last_us, least_us) }
}

pub(crate) fn promise_binds(is_waived: bool, until_us: u64, now_us: u64) -> bool {
    !is_active(Mutant::RefusalEndsLease) && sound::promise_binds(is_waived, until_us, now_us)
}

pub(crate) fn hears_leader_when_full(commit_index: u64, end: u64) -> bool {
    !is_active(Mutant::StaleTailStays) && sound::hears_leader_when_full(commit_index, end)
}

pub(crate) fn has_room_for_tail(lacked_bytes: u64, entry_bytes: u64, room_bytes: u64) -> bool {
    is_active(Mutant::TailOutgrowsFollowers) || sound::has_room_for_tail(lacked_bytes, entry_bytes, room_bytes)
}
