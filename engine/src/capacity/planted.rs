//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[path = "rules.rs"]
mod sound;

use ringraft_mutants::{Mutant, is_active};
use ringraft_net::wire::{HealthReport, StateSize};
use ringraft_raft::NodeId;

pub(crate) use self::sound::SpaceClaim;
use crate::state_machine::Growth;

pub(crate) fn needs_space(growth: Growth) -> bool {
    is_active(Mutant::DeletesNeedRoom) || (!is_active(Mutant::NoBudget) && sound::needs_space(growth))
}

pub(crate) fn log_takes(growth: Growth, free_bytes: i64, reserve_bytes: i64) -> bool {
    is_active(Mutant::LogWithoutReserve) || sound::log_takes(growth, free_bytes, reserve_bytes)
}

pub(crate) fn lacks_memory(voter: &HealthReport, is_leader: bool) -> bool {
    (is_leader || !is_active(Mutant::OnlyLeaderHasBudget)) && sound::lacks_memory(voter, is_leader)
}

pub(crate) fn growth_bytes(until_starving_bytes: i64, until_oom_bytes: i64, may_overdraw: bool) -> i64 {
    if is_active(Mutant::FollowerTakesAnything) {
        i64::MAX
    } else {
        sound::growth_bytes(until_starving_bytes, until_oom_bytes, may_overdraw)
    }
}

pub(crate) fn replay_excess(peak_bytes: u64, current_bytes: u64) -> u64 {
    if is_active(Mutant::ReplayPeakIgnored) { 0 } else { sound::replay_excess(peak_bytes, current_bytes) }
}

pub(crate) fn loaded_at_start(left_bytes: u64) -> u64 {
    if is_active(Mutant::StartLoadsAnything) { u64::MAX } else { sound::loaded_at_start(left_bytes) }
}

pub(crate) fn present_bytes(own_applied: u64, own_bytes: u64, reported: &StateSize) -> Option<u64> {
    let bytes = sound::present_bytes(own_applied, own_bytes, reported)?;
    Some(if is_active(Mutant::OldSizesCount) { own_bytes } else { bytes })
}

pub(crate) fn fits_beside(spare_bytes: i64, bytes: u64) -> bool {
    is_active(Mutant::SnapshotBesideState) || sound::fits_beside(spare_bytes, bytes)
}

pub(crate) fn wants_snapshot(present_bytes: Option<u64>, bytes_max: u64) -> bool {
    !is_active(Mutant::StarvedForEver) && sound::wants_snapshot(present_bytes, bytes_max)
}

pub(crate) fn refuses_entries(starved_ticks: u64, election_ticks: u32) -> bool {
    !is_active(Mutant::StarvedForEver) && sound::refuses_entries(starved_ticks, election_ticks)
}

pub(crate) fn better_voter<Rank: Ord>(best: Option<(Rank, NodeId)>, own: &Rank) -> Option<NodeId> {
    if is_active(Mutant::SmallLeaderOverdraws) { None } else { sound::better_voter(best, own) }
}

pub(crate) fn takes_replica(memory_left_bytes: i64, disk_left_bytes: i64) -> bool {
    is_active(Mutant::MovedWithoutRoom) || sound::takes_replica(memory_left_bytes, disk_left_bytes)
}

pub(crate) fn usable_bytes(volume_bytes: Option<u64>) -> i64 {
    sound::usable_bytes(volume_bytes.filter(|_| !is_active(Mutant::LogIgnoresVolume)))
}

pub(crate) fn claimed_space(file_bytes: u64, needed_bytes: u64) -> SpaceClaim {
    sound::claimed_space(file_bytes, if is_active(Mutant::VolumeSplitEvenly) { file_bytes } else { needed_bytes })
}

pub(crate) fn budget_was_lowered(budget_bytes: u64, previous_bytes: u64) -> bool {
    is_active(Mutant::HeldPassesBudget) || sound::budget_was_lowered(budget_bytes, previous_bytes)
}

pub(crate) fn has_led_enough(alone_ticks: u64, timeout_ticks: u64) -> bool {
    is_active(Mutant::NewLeaderOverdraws) || sound::has_led_enough(alone_ticks, timeout_ticks)
}
