//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::internal::{Mutant, is_active};
use ringraft_net::wire::Condition;

pub(crate) use self::sound::{CLOCKS_APART_MS, MajorityClocks};
use crate::state_machine::Growth;

pub(crate) fn agreed_time(own_ms: u64, clocks: &MajorityClocks) -> u64 {
    if is_active(Mutant::OwnClockBelieved) { own_ms } else { sound::agreed_time(own_ms, clocks) }
}

pub(crate) fn clocks_that_count(own_ms: u64, of_majority: (u64, u64)) -> (u64, u64) {
    if is_active(Mutant::OwnClockBelieved) { (own_ms, own_ms) } else { sound::clocks_that_count(own_ms, of_majority) }
}

pub(crate) fn may_get_groups(is_fit: bool, is_on_probation: bool) -> bool {
    is_active(Mutant::UnfitNodePreferred) || sound::may_get_groups(is_fit, is_on_probation)
}

pub(crate) fn next_probation_us(last_us: u64, least_us: u64) -> u64 {
    if is_active(Mutant::FlappingNodePreferred) { 0 } else { sound::next_probation_us(last_us, least_us) }
}

pub(crate) fn needs_room(growth: Growth) -> bool {
    is_active(Mutant::DeletesNeedRoom) || (!is_active(Mutant::NoBudget) && sound::needs_room(growth))
}

pub(crate) fn log_takes(growth: Growth, room_bytes: i64, reserve_bytes: i64) -> bool {
    is_active(Mutant::LogWithoutReserve) || sound::log_takes(growth, room_bytes, reserve_bytes)
}

pub(crate) fn lacks_memory(voter: &Condition, is_leader: bool) -> bool {
    (is_leader || !is_active(Mutant::OnlyLeaderHasBudget)) && sound::lacks_memory(voter, is_leader)
}

pub(crate) fn can_follow(headroom_bytes: i64, bytes: u64) -> bool {
    is_active(Mutant::FollowerTakesAnything) || sound::can_follow(headroom_bytes, bytes)
}

pub(crate) fn fits_beside(room_bytes: i64, bytes: u64) -> bool {
    is_active(Mutant::SnapshotBesideState) || sound::fits_beside(room_bytes, bytes)
}

pub(crate) fn takes_replica(memory_left_bytes: i64, disk_left_bytes: i64) -> bool {
    is_active(Mutant::MovedWithoutRoom) || sound::takes_replica(memory_left_bytes, disk_left_bytes)
}
