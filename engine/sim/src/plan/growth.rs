//! The part of a plan in which the number of shards changes, and in which nodes have zones.
//!
//! This part draws from a random stream of its own, so it does not affect the other seeds.

use super::{RunPlan, SECOND_US, Sequel};
use crate::random::Random;

/// The most shards that a node gets.
pub(crate) const SHARDS_MAX: u16 = 3;

pub(super) fn draw(plan: &mut RunPlan) {
    let random = &mut Random::stream(plan.seed, "growth");
    if plan.members.is_some() && random.chance(300_000) {
        plan.zones = random.between(2, 4) as usize;
    }
    // A change of shards would take the majority from a group with a stranded replica, or merge logs beyond a small
    // `segments_max`.
    let is_deposed = plan.resources.desertion.is_some_and(|desertion| desertion.sequel != Sequel::Stays);
    if plan.groups > 1 && !is_deposed && random.chance(250_000) {
        plan.resharding_pause_us = Some(random.magnitude(SECOND_US / 2, 8 * SECOND_US));
        // Most volumes have the space for a second set of logs.
        plan.resources.volume_bytes.iter_mut().for_each(|bytes| *bytes += 8 * plan.wal.segment_bytes);
        plan.faults_until_us += 10 * SECOND_US;
        while !plan.segments_suffice() {
            plan.wal.segment_bytes *= 2;
        }
    }
}

impl RunPlan {
    /// The setting `zone` of a node.
    pub(crate) fn zone(&self, node: usize) -> String {
        node.checked_rem(self.zones).map_or_else(String::new, |zone| format!("zone-{zone}"))
    }
}
