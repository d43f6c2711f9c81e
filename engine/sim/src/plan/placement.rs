//! The part of a plan in which nodes have the setting `placement`, and the operator changes the replication factor.
//!
//! Only plans with membership changes have it: in the others, every node holds every group.
//! This part draws from a random stream of its own, so it does not affect the other seeds.

use super::RunPlan;
use crate::random::Random;

/// The highest replication factor that the operator chooses.
pub(crate) const FACTOR_MAX: u32 = 5;

/// The setting `placement` of one node during a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlacementSetting {
    /// Whether it is `even` at first.
    pub(crate) is_even: bool,
    /// The times at which it changes to the other value.
    pub(crate) changes_us: Vec<u64>,
}

pub(super) fn draw(plan: &mut RunPlan) {
    let random = &mut Random::stream(plan.seed, "placement");
    let Some(members) = &mut plan.members else { return };
    members.changes_factor = random.chance(400_000);

    // A third of the plans stays with the ring, and a third is even from the start.
    let kind = random.below(3);
    let ends_even = random.chance(700_000);
    let ends_agreed = random.chance(800_000);
    let (from_us, until_us) = (plan.faults_from_us, plan.faults_until_us);
    let mut draw_setting = || {
        if kind < 2 {
            return PlacementSetting { is_even: kind == 1, changes_us: Vec::new() };
        }
        let changes = random.below(3);
        let changes_us = (0..changes).map(|_| random.between(from_us, until_us)).collect();
        let is_even_at_last = if ends_agreed { ends_even } else { random.chance(500_000) };
        PlacementSetting { is_even: is_even_at_last ^ (changes % 2 == 1), changes_us }
    };
    plan.placements = (0..plan.nodes).map(|_| draw_setting()).collect();
}

impl RunPlan {
    /// Whether the setting `placement` of a node is `even` at this time.
    pub(crate) fn places_evenly(&self, node: usize, at_us: u64) -> bool {
        self.placements.get(node).is_some_and(|setting| {
            let changes = setting.changes_us.iter().filter(|change_us| **change_us <= at_us).count();
            setting.is_even ^ (changes % 2 == 1)
        })
    }

    /// Whether the setting of a node changes within a period.
    pub(crate) fn changes_placement(&self, node: usize, from_us: u64, until_us: u64) -> bool {
        let changes = self.placements.get(node).map_or(&[][..], |setting| &setting.changes_us);
        changes.iter().any(|change_us| (from_us..=until_us).contains(change_us))
    }
}
