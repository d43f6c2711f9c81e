//! The rules of `rules.rs` with known bugs planted in them. Only the feature `mutants` compiles this file.

#[expect(unreachable_pub, reason = "this file exports the public rule in its place")]
#[path = "rules.rs"]
mod sound;

use std::ops::BitAnd;

use ringraft_mutants::{Mutant, is_active};
use ringraft_net::condition::Reason;

/// The number of steps that a start may take to create missing logs.
#[must_use]
pub fn creation_steps(being_made: bool, shards: u16) -> u16 {
    sound::creation_steps(being_made && !is_active(Mutant::FirstStartOnlyOnce), shards)
}

pub(crate) fn lost_groups(groups: &[u32], is_damaged: impl Fn(u32) -> bool) -> Vec<u32> {
    let lost = sound::lost_groups(groups, |group| is_damaged(group) && !is_active(Mutant::LostGroupForgotten));
    if is_active(Mutant::DamageSpreads) && !lost.is_empty() { groups.to_vec() } else { lost }
}

pub(crate) fn replicas_per_zone(size: usize) -> usize {
    sound::replicas_per_zone(size) + usize::from(is_active(Mutant::ZonesIgnored))
}

pub(crate) fn shards_to_balance(shards: u16) -> usize {
    sound::shards_to_balance(if is_active(Mutant::OnlyNodesEven) { 1 } else { shards })
}

pub(crate) fn evens_out(on_shard: isize, in_all: isize, taker_has_lower_id: bool) -> bool {
    sound::evens_out(on_shard, in_all, taker_has_lower_id || is_active(Mutant::SpareReplicaCircles))
}

pub(crate) fn takers_for_balance<Nodes: BitAnd<Output = Nodes>>(without_replica: Nodes, in_safe_zone: Nodes) -> Nodes {
    if is_active(Mutant::BalanceBeforeZones) {
        return without_replica;
    }
    sound::takers_for_balance(without_replica, in_safe_zone)
}

pub(crate) fn moves_for_balance(nodes_agree: bool) -> bool {
    sound::moves_for_balance(nodes_agree || is_active(Mutant::BalanceWithoutAgreement))
}

pub(crate) fn may_get_leaders(may_lead: bool, is_on_probation: bool) -> bool {
    is_active(Mutant::UnfitNodePreferred) || sound::may_get_leaders(may_lead, is_on_probation)
}

pub(crate) fn lowers_count(reason: Reason) -> bool {
    sound::lowers_count(reason) && !(is_active(Mutant::HungDiskCounts) && reason == Reason::Stalled)
}

pub(crate) fn rebuild_in_ms(away_ms: u64, rebuild_after_ms: u64) -> Option<u64> {
    sound::rebuild_in_ms(away_ms, rebuild_after_ms).filter(|_| !is_active(Mutant::LostNodeKeepsGroups))
}

pub(crate) fn takers_for_rebuild<Nodes: BitAnd<Output = Nodes>>(spare: Nodes, in_safe_zone: Nodes) -> Nodes {
    if is_active(Mutant::RebuildIgnoresZones) {
        return spare;
    }
    sound::takers_for_rebuild(spare, in_safe_zone)
}

pub(crate) fn takes_move_back(cannot_end: bool) -> bool {
    sound::takes_move_back(cannot_end) && !is_active(Mutant::MoveWaitsForTheDead)
}
