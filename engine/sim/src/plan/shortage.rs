//! The part of a plan in which a resource runs out: memory or the volume.
//!
//! Some seeds are about one shortage alone, so that `checkers/shortage.rs` can demand more than safety. Some others get
//! tight memory or small volumes on top of their faults. The limits stay until all nodes are healed and all groups serve.
//! This part draws last and from its own stream, so it does not affect the other seeds.

use super::{MILLISECOND_US, RunPlan, SECOND_US, Tenancy};
use crate::random::Random;

/// The budget of a node that is squeezed. Its resident memory is drawn around the limits that follow from it.
const SQUEEZED_BYTES: u64 = 64 << 20;

/// The volume of a large node is this many times that of the others.
const LARGE_FACTOR: u64 = 32;
/// The log of a large node may have at least this many files.
const LARGE_FILES: u32 = 256;

/// The shortage that a seed is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shortage {
    /// Clients write more than the budgets hold.
    Memory,
    /// Clients write many times the volume, to few keys.
    SmallVolume,
    /// Clients write more than the volume holds.
    FullVolume,
    /// Other files take all free space.
    FilledDisks,
}

/// A group whose followers are killed together, and return together. Its leader keeps entries that it cannot commit,
/// while the other groups of its shard fill the log behind them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Desertion {
    pub(crate) group: u32,
    pub(crate) sequel: Sequel,
}

/// What becomes of a deserted leader when its followers return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sequel {
    /// It has the longest log, so it is likely to lead again and to commit its entries.
    Stays,
    /// It is away, so another node leads and replaces its entries. Its log has no file to borrow.
    Deposed,
    /// It is deposed, and `segments_max` keeps the logs of all nodes small.
    DeposedAmongSmallLogs,
    /// It leads all groups, and only its own log is large. It leads again, with followers that lack all its entries.
    AboveSmallLogs,
    /// It is deposed, and the link to the new leader stays broken.
    Stranded,
}

/// The resources of the nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Resources {
    pub(crate) shortage: Option<Shortage>,
    pub(crate) tenancy: Option<Tenancy>,
    /// The memory budget of each node; empty if they have none.
    pub(crate) budget_bytes: Vec<u64>,
    /// Something else in each process takes memory now and then.
    pub(super) is_squeezed: bool,
    /// The volume of each node, which its shards share.
    pub(crate) volume_bytes: Option<u64>,
    /// A node whose volume and `segments_max` are far larger than those of the others.
    pub(crate) large_node: Option<usize>,
    /// The files of the logs share their blocks with a copy, so a full disk refuses to overwrite them.
    pub(crate) is_copied: bool,
    /// A volume has no space for a new log beside a damaged one.
    pub(crate) has_one_log: bool,
    /// A node that is killed, when, and for how long.
    pub(crate) away: Option<(usize, u64, u64)>,
    pub(crate) desertion: Option<Desertion>,
}

impl RunPlan {
    /// The resident memory that a node's host sees.
    pub(crate) fn resident_bytes(&self, node: usize, now_us: u64) -> u64 {
        if !self.resources.is_squeezed {
            return 0;
        }
        let random = &mut Random::stream(self.seed ^ (node as u64 + 1) << 32 ^ (now_us / (2 * SECOND_US)), "resident");
        let refuses_at = SQUEEZED_BYTES / 8 * 9;
        *random.pick(&[
            0,
            0,
            refuses_at - 1_000,
            refuses_at - 1_000,
            refuses_at - 1_000,
            refuses_at,
            2 * SQUEEZED_BYTES,
        ])
    }

    /// A calm plan whose clients write values of 2 to 3 KB to `tags` times three keys, and delete some.
    fn hoarding(seed: u64, nodes: usize, groups: u32, tags: u64) -> Self {
        let mut plan = Self::calm(seed, nodes, 1, groups);
        let load = &mut plan.load;
        load.value_bytes_min = 2_000;
        load.value_bytes_max = 3_000;
        load.cold_tags = tags;
        load.hot_per_million = 0;
        load.pause_us = 8 * MILLISECOND_US;
        load.outstanding_max = 1_000;
        load.mix = [1, 0, 12, 1, 0, 0, 0];
        plan.snapshots.write_bytes_per_tick = 1 << 20;
        plan.snapshots.send_bytes_per_tick = 1 << 20;
        plan.snapshots.chunk_bytes = super::chunk_bytes(64 << 10);
        plan.snapshots.log_entries = 1 << 30;
        plan.faults_until_us = 14 * SECOND_US;
        plan
    }

    /// Five nodes with small volumes, of which three hold each group. One leader is deserted.
    pub(crate) fn deserted(seed: u64, sequel: Sequel) -> Self {
        let random = &mut Random::stream(seed, "desertion");
        let mut plan = Self::hoarding(seed, 5, random.between(3, 6) as u32, 16);
        plan.replication_factor = 3;
        plan.load.pause_us = random.between(15, 40) * MILLISECOND_US;
        let group = random.between(1, u64::from(plan.groups) - 1) as u32;
        let desertion = Desertion { group, sequel };
        plan.resources.desertion = Some(desertion);

        let volume_bytes = Some(random.between(8, 12) * plan.wal.segment_bytes);
        match sequel {
            Sequel::Stays => plan.resources.volume_bytes = volume_bytes,
            // The new leader keeps its log, because a snapshot would replace the stale entries without a cut.
            Sequel::Deposed => {
                plan.load.pause_us /= 2;
                plan.snapshots.log_bytes = 1 << 30;
                plan.snapshots.segments = 4_000;
            }
            Sequel::DeposedAmongSmallLogs => {
                plan.wal.segments_max = random.between(6, 9) as u32;
                plan.load.pause_us /= 2;
            }
            Sequel::AboveSmallLogs => return Self::above_small_logs(seed, desertion, plan.groups, random),
            // The other groups need time to fill the log behind the broken link.
            Sequel::Stranded => {
                plan.resources.volume_bytes = volume_bytes;
                plan.faults_until_us = 24 * SECOND_US;
            }
        }
        plan
    }

    /// All nodes hold all groups. Their volumes or `segments_max` keep their logs small, except that of the first node.
    fn above_small_logs(seed: u64, desertion: Desertion, groups: u32, random: &mut Random) -> Self {
        let nodes = *random.pick(&[3, 3, 5]);
        let mut plan = Self::hoarding(seed, nodes, groups * *random.pick(&[1, 1, 4]), 8);
        plan.load.pause_us = random.between(15, 40) * MILLISECOND_US;
        plan.resources.desertion = Some(desertion);

        plan.resources.large_node = Some(0);
        if random.chance(500_000) {
            plan.resources.volume_bytes = Some(random.between(8, 12) * plan.wal.segment_bytes);
        } else {
            plan.wal.segments_max = random.between(4, 9) as u32;
        }
        plan
    }

    /// The size of a node's volume, if it is small.
    pub(crate) fn volume_bytes(&self, node: usize) -> Option<u64> {
        let factor = if self.resources.large_node == Some(node) { LARGE_FACTOR } else { 1 };
        self.resources.volume_bytes.map(|bytes| bytes * factor)
    }

    /// The setting `segments_max` of a node.
    pub(crate) fn segments_max(&self, node: usize) -> u32 {
        match self.resources.desertion {
            Some(Desertion { group, sequel: Sequel::Deposed }) if self.deserted_and_successor(group).0 == node => {
                self.wal.segments_ready + 1
            }
            Some(_) if self.resources.large_node == Some(node) => self.wal.segments_max.max(LARGE_FILES),
            _ => self.wal.segments_max,
        }
    }

    /// The node that leads a group when it is deserted, and the one that leads it afterwards.
    pub(crate) fn deserted_and_successor(&self, group: u32) -> (usize, usize) {
        let topology = self.initial_topology();
        let replicas = topology.replicas(ringraft_raft::GroupId(group));
        (replicas[0].0 as usize - 1, replicas[1].0 as usize - 1)
    }
}

/// Gives the plan of a seed its resources, or replaces it by one about a shortage.
pub(super) fn draw(plan: &mut RunPlan) {
    let (seed, random) = (plan.seed, &mut Random::stream(plan.seed, "shortage"));
    let nodes = *random.pick(&[1, 3, 3]);
    let (shortage, made) = match random.below(100) {
        0..=3 => (Shortage::Memory, short_of_memory(seed, random)),
        4 => (Shortage::SmallVolume, RunPlan::hoarding(seed, nodes, random.between(1, 4) as u32, 4)),
        5 => (Shortage::FullVolume, RunPlan::hoarding(seed, nodes, random.between(1, 4) as u32, 600)),
        6 => (Shortage::FilledDisks, RunPlan::hoarding(seed, nodes, 1, 40)),
        7 | 8 => return *plan = RunPlan::deserted(seed, Sequel::Stays),
        9 => {
            let sequel = *random.pick(&[Sequel::Deposed, Sequel::DeposedAmongSmallLogs, Sequel::Stranded]);
            return *plan = RunPlan::deserted(seed, sequel);
        }
        10 => return *plan = RunPlan::deserted(seed, Sequel::AboveSmallLogs),
        _ => {
            if random.chance(200_000) {
                plan.resources.is_squeezed = true;
                plan.resources.budget_bytes = vec![SQUEEZED_BYTES; plan.nodes];
            }
            plan.resources.volume_bytes =
                random.chance(200_000).then(|| random.between(5, 30) * u64::from(plan.shards) * plan.wal.segment_bytes);
            plan.resources.is_copied = random.chance(400_000);
            plan.resources.has_one_log = random.chance(400_000);
            if plan.nodes >= 3 && random.chance(400_000) {
                plan.resources.large_node = Some(random.below(plan.nodes as u64) as usize);
            }
            return;
        }
    };
    *plan = made;
    plan.resources.shortage = Some(shortage);
    match shortage {
        Shortage::Memory => {}
        Shortage::SmallVolume | Shortage::FullVolume => {
            plan.wal.segment_bytes = 256 << 10;
            plan.snapshots.log_bytes = 1 << 30;
            plan.snapshots.segments = 4_000;
            if plan.groups > 1 && random.chance(700_000) {
                plan.shards = plan.groups.min(3) as u16;
                plan.load.is_skewed = true;
            }
            let files = random.between(9, 17) + 3 * u64::from(plan.shards);
            plan.resources.volume_bytes = Some(files * plan.wal.segment_bytes);
        }
        Shortage::FilledDisks => {
            plan.wal.segment_bytes = 512 << 10;
            plan.load.mix = [0, 0, 200, 1, 0, 0, 0];
        }
    }
}

/// Budgets of 3 MiB and clients with 7 MB of data. One node is like the others or smaller, and stays, is away, or joins.
fn short_of_memory(seed: u64, random: &mut Random) -> RunPlan {
    let (mut plan, node) = (RunPlan::hoarding(seed, 3, 1, 900), random.below(3) as usize);
    let mut budget_bytes = vec![3 << 20; 3];
    match random.below(5) {
        0 => plan.groups = 3,
        1 => budget_bytes[node] = 3 << 19,
        // It returns to a log that it cannot hold.
        2 => {
            budget_bytes[node] = 3 << 19;
            plan.snapshots.log_bytes = 1 << 30;
            plan.snapshots.segments = 4_000;
            plan.resources.away = Some((node, SECOND_US, 7 * SECOND_US));
        }
        // It returns to a snapshot that it can hold, but not beside its state.
        3 => {
            plan.load.cold_tags = 260;
            plan.snapshots.state_percent = 20;
            plan.resources.away = Some((node, 6 * SECOND_US, 5 * SECOND_US));
        }
        _ => {
            plan.groups = 3;
            plan.faults_until_us = 16 * SECOND_US;
            plan = plan.with_spares(1);
            budget_bytes.push(256 << 10);
        }
    }
    plan.resources.budget_bytes = budget_bytes;
    plan
}
