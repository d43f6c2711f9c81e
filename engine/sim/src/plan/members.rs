//! The part of a plan for membership changes: spare nodes, how often the operator acts, and within which limits.
//!
//! A third of the seeds have it. The budget for data-losing faults would depend on a group's changing members, so in
//! these seeds the nemesis draws no damage, wipe, dead disk or permanent stall. Instead, the operator destroys a
//! machine and replaces it. The next machine is destroyed only after the cluster has removed the previous one. So every
//! configuration in use loses at most one of its three or more voters.
//! In some plans machines also die while the operator sleeps, each once no group relies on the previous one.
//! This part draws last and from its own stream, so it does not affect the other seeds.

use super::{Fault, RunPlan, SECOND_US};
use crate::random::Random;

/// How nodes come and go.
#[derive(Clone, Debug)]
pub(crate) struct MembershipChurn {
    /// Pause of the operator between two changes, on average.
    pub(crate) pause_us: u64,
    /// The minimum number of nodes.
    pub(crate) floor: usize,
    /// Weights: a node is added, removed, replaced while it runs, replaced after it was destroyed.
    pub(crate) jobs: [u32; 4],
    /// The chance per million that a fault hits a leader right after it proposes a membership change.
    pub(crate) ambush_per_million: u32,
    /// The operator also changes the replication factor, but never below `floor`.
    pub(crate) changes_factor: bool,
    /// Machines die for good, and the operator does nothing about them until the cluster has helped itself.
    pub(crate) has_deaths: bool,
}

/// Replicas per group, once there are enough nodes.
const REPLICATION_FACTOR: u32 = 3;
/// Faults that destroy a node's data. Plans with membership changes have no budget for them.
const LOSING: [Fault; 4] = [Fault::Damage, Fault::Wipe, Fault::DeadDisk, Fault::DiskStallForEver];

impl MembershipChurn {
    /// Only a script triggers changes.
    pub(crate) fn scripted() -> Self {
        Self {
            pause_us: u64::MAX,
            floor: 1,
            jobs: [0; 4],
            ambush_per_million: 0,
            changes_factor: false,
            has_deaths: false,
        }
    }
}

/// Lets members change in a third of the plans.
pub(super) fn draw(plan: &mut RunPlan) {
    let random = &mut Random::stream(plan.seed, "members");
    if !random.chance(333_333) {
        return;
    }
    let floor = if plan.founders < 3 || random.chance(200_000) { random.between(1, 2) } else { 3 } as usize;
    let losses = u32::from(floor >= 3);
    plan.members = Some(MembershipChurn {
        pause_us: random.magnitude(SECOND_US / 2, 6 * SECOND_US),
        floor,
        jobs: [
            random.between(1, 3) as u32,
            random.between(0, 3) as u32,
            random.between(0, 2) as u32,
            losses * random.between(0, 2) as u32,
        ],
        ambush_per_million: *random.pick(&[0, 100_000, 400_000]),
        changes_factor: false, // drawn in `placement.rs`
        has_deaths: false,
    });
    plan.groups = random.between(u64::from(plan.shards).max(2), 5) as u32;
    plan.report_us = *random.pick(&[SECOND_US / 4, SECOND_US / 2, SECOND_US]);
    let spares = random.between(2, 4) as usize;
    plan.make_space(spares, random);
    for fault in LOSING {
        plan.set_weight(fault, 0);
    }
    plan.set_weight(Fault::InsideChange, if random.chance(700_000) { 12 } else { 0 });
    plan.fault_pause_us = random.magnitude(SECOND_US / 2, 6 * SECOND_US);
    plan.faults_until_us += random.between(10 * SECOND_US, 30 * SECOND_US);
}

/// Lets nodes be lost within seconds in half of the plans with membership changes, so that rebuilds meet all other faults.
///
/// A repair and a change of shards need every member, so only in the other plans do machines die unnoticed.
pub(super) fn draw_deaths(plan: &mut RunPlan) {
    let random = &mut Random::stream(plan.seed, "deaths");
    let Some(members) = plan.members.as_mut().filter(|_| random.chance(500_000)) else { return };
    plan.rebuild_after_ms = random.between(1_000, 6_000);

    let needs_all = plan.repairs || plan.resharding_pause_us.is_some();
    members.has_deaths = members.floor >= 3 && !needs_all && random.chance(700_000);
}

/// Puts nodes back to older copies in most of the plans in which that is the only way to lose data.
///
/// An older copy must hear from every other node, so none may be lost for good. A change of shards begins new logs, of
/// which the peers remember nothing.
pub(super) fn draw_older_copies(plan: &mut RunPlan) {
    let keeps_three_copies = plan.founders >= 3 && plan.members.as_ref().is_none_or(|members| members.floor >= 3);
    let burns = plan.members.as_ref().is_some_and(|members| members.jobs[3] > 0 || members.has_deaths);
    let loses_data = burns || plan.repairs || LOSING.into_iter().any(|fault| plan.weight(fault) > 0);
    let has_faults = plan.faults.iter().any(|weight| *weight > 0);

    let applies = keeps_three_copies && !loses_data && has_faults && plan.resharding_pause_us.is_none();
    if applies && Random::stream(plan.seed, "older copies").chance(700_000) {
        plan.set_weight(Fault::OlderCopy, 8 + plan.faults.iter().sum::<u32>() / 4);
    }
}

impl RunPlan {
    /// Adds spare nodes that may join.
    fn make_space(&mut self, spares: usize, random: &mut Random) {
        self.nodes += spares;
        self.replication_factor = REPLICATION_FACTOR;
        // A spare copies a founder's clock and disk speed, so the drift that leases allow for does not change.
        for _ in 0..spares {
            let like = random.below(self.founders as u64) as usize;
            self.node_tick_us.push(self.node_tick_us[like]);
            self.disk_percent.push(self.disk_percent[like]);
        }
    }

    /// Lets disks lose flushed writes. This replaces the permanent faults. Faults are spaced out so that the other
    /// nodes mostly serve: they must report the loss to the affected node.
    pub(super) fn let_disks_lie(&mut self) {
        for fault in LOSING {
            self.set_weight(fault, 0);
        }
        self.set_weight(Fault::LyingDisk, 24);
        self.fault_pause_us = self.fault_pause_us.max(SECOND_US);
    }

    /// Damages nodes often, and expects them to heal. That replaces the other permanent faults of the nemesis.
    /// Members still come and go, and the operator still loses machines.
    pub(crate) fn let_nodes_repair(&mut self) {
        for fault in LOSING.into_iter().chain([Fault::LyingDisk]) {
            self.set_weight(fault, 0);
        }
        self.set_weight(Fault::Damage, 8 + self.faults.iter().sum::<u32>() / 3);
        if let Some(members) = &mut self.members {
            members.floor = 3;
            members.jobs[3] += 2;
        }
        self.repairs = true;
    }

    /// How often a class of faults is drawn; 0: never.
    pub(crate) fn weight(&self, fault: Fault) -> u32 {
        let classes = Fault::ALL.iter().zip(&self.faults);
        classes.filter(|(class, _)| **class == fault).map(|(_, weight)| *weight).sum()
    }

    pub(super) fn set_weight(&mut self, fault: Fault, weight: u32) {
        let classes = Fault::ALL.iter().zip(&mut self.faults);
        classes.filter(|(class, _)| **class == fault).for_each(|(_, now)| *now = weight);
    }

    /// The same plan with spare nodes, for a script that lets them join.
    pub(crate) fn with_spares(mut self, spares: usize) -> Self {
        let random = &mut Random::stream(self.seed, "members");
        self.make_space(spares, random);
        self.members = Some(MembershipChurn::scripted());
        self.report_us = SECOND_US / 2;
        self
    }
}
