//! The part of a plan in which memory is tight under all other faults, and the data moves from group to group.
//!
//! A tenant fills one `{tag}`, and then replaces it by the next, value by value. So the states that the groups had at
//! different times never fit together. `world/tenant.rs` writes, and `checkers/memory.rs` judges.
//! This part draws from its own stream.

use super::{MILLISECOND_US, RunPlan, SECOND_US};
use crate::random::Random;

const BUDGET_BYTES: u64 = 2 << 20;

/// How the data compares with the budgets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tenancy {
    /// It is always this many percent of every budget, which fits.
    Fits(u64),
    /// At times the tenant writes more than the budgets hold.
    Overflows,
    /// This node has half the budget of the others, and they outgrow it while it is away.
    Outgrows(usize),
    /// From half of the faults on, this node starts with half its budget, on a machine to match.
    Lowered(usize),
}

/// Gives some plans a tenant.
pub(super) fn draw(plan: &mut RunPlan) {
    let random = &mut Random::stream(plan.seed, "tenants");
    let is_about_shortage = plan.resources.shortage.is_some() || plan.resources.desertion.is_some();
    if is_about_shortage || plan.far.is_some() || !random.chance(120_000) {
        return;
    }
    let node = random.below(plan.founders as u64) as usize;
    let outgrows = if plan.founders >= 3 { Tenancy::Outgrows(node) } else { Tenancy::Overflows };
    let all =
        [Tenancy::Fits(42), Tenancy::Fits(42), Tenancy::Fits(60), Tenancy::Overflows, outgrows, Tenancy::Lowered(node)];
    plan.groups = plan.groups.max(random.between(3, 4) as u32);
    if random.chance(700_000) {
        // As by default, the bytes of its own log bring a group's snapshot, and deletes add few of them.
        plan.snapshots.log_entries = 1 << 30;
        plan.snapshots.segments = 4_000;
    }

    plan.faults_until_us = plan.faults_until_us.min(14 * SECOND_US);
    if let Some(handicapped) = &mut plan.handicapped {
        handicapped.from_us = handicapped.from_us.min(plan.faults_until_us);
    }
    plan.add_tenant(*random.pick(&all));
}

impl RunPlan {
    /// Scales the caches and the other clients' data down to the budget, as the configuration of a real node does.
    pub(crate) fn add_tenant(&mut self, tenancy: Tenancy) {
        self.load.clients = 3;
        self.load.connections = 1;
        self.load.cold_tags = self.load.cold_tags.min(15);
        self.load.value_bytes_max = self.load.value_bytes_max.min(100);
        self.consensus.inflight_bytes_max = 256 << 10;
        self.wal.cache_bytes_max = self.wal.cache_bytes_max.min(16 << 10);
        self.snapshots.log_bytes = self.snapshots.log_bytes.max(512 << 10);
        self.snapshots.chunk_bytes = super::chunk_bytes(32 << 10);
        while !self.segments_suffice() {
            self.wal.segment_bytes *= 2;
        }
        self.resources.tenancy = Some(tenancy);
        self.resources.is_squeezed = false;
        self.resources.volume_bytes = None;
        self.resources.budget_bytes = vec![BUDGET_BYTES; self.nodes];
        let half_us = self.faults_until_us / 2;
        match tenancy {
            Tenancy::Outgrows(node) => {
                self.resources.budget_bytes[node] /= 2;
                // Every other time it returns to a log, not to a snapshot.
                if self.seed.is_multiple_of(2) {
                    self.snapshots.log_bytes = 1 << 30;
                }
                self.resources.away = Some((node, SECOND_US, half_us));
                if self.restarts_small_node() {
                    self.faults_until_us += 12 * SECOND_US;
                    self.snapshots.log_entries = 20;
                    self.shards = 2;
                }
            }
            Tenancy::Lowered(node) => self.resources.away = Some((node, half_us, 200 * MILLISECOND_US)),
            Tenancy::Fits(_) | Tenancy::Overflows => {}
        }
    }

    /// Whether the node that was outgrown restarts often after its return, while the data stands still. Each start may find
    /// the memory for other groups than the one before.
    pub(crate) fn restarts_small_node(&self) -> bool {
        matches!(self.resources.tenancy, Some(Tenancy::Outgrows(_))) && self.seed % 4 >= 2
    }

    /// Whether that is now.
    pub(crate) fn tenant_rests(&self, now_us: u64) -> bool {
        let back_us = self.resources.away.map_or(0, |(_, at_us, down_us)| at_us + down_us);
        self.restarts_small_node() && (back_us..back_us + 9 * SECOND_US).contains(&now_us)
    }

    /// The bytes that the tenant wants to have at this time. After the faults they fit every node.
    pub(crate) fn tenant_bytes(&self, now_us: u64) -> u64 {
        let is_early = now_us < self.faults_until_us / 4 * 3;
        let percent = match self.resources.tenancy {
            Some(Tenancy::Overflows) if is_early => 100,
            Some(Tenancy::Outgrows(_)) if is_early => 66,
            Some(Tenancy::Lowered(_)) if is_early => 60,
            Some(Tenancy::Outgrows(_)) => 15,
            Some(Tenancy::Fits(percent)) => percent,
            _ => 40,
        };
        BUDGET_BYTES / 100 * percent
    }

    /// Whether a node that starts now has half its budget.
    pub(crate) fn lowers_budget(&self, node: usize, now_us: u64) -> bool {
        self.resources.tenancy == Some(Tenancy::Lowered(node)) && now_us >= self.faults_until_us / 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_leaves_every_plan_consistent() {
        for plan in (0..5_000).map(RunPlan::draw) {
            let RunPlan { seed, load, resources, .. } = &plan;
            assert!(load.value_bytes_min <= load.value_bytes_max.max(8), "seed {seed}");
            let has_small_log =
                resources.volume_bytes.is_some() || (0..plan.nodes).any(|node| plan.segments_max(node) < 10);
            assert!(resources.desertion.is_none() || has_small_log, "seed {seed}");
        }
    }
}
