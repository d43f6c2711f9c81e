//! A leader whose disk makes no progress steps down, so that another replica can lead (etcd #15247).
//!
//! Time is measured in the node's own ticks, so pauses of the process do not count. A disk that answers that it is full does
//! not stand still: its leader serves reads, and hands over when it refuses a write.

use std::collections::BTreeSet;

use ringraft_engine::shard::Shard;
use ringraft_raft::Role;

use super::{Checked, Violation};
use crate::plan::{RunPlan, SHARDS_MAX};

/// Ticks granted beyond the setting.
const MARGIN_TICKS: u32 = 3;

/// For how many ticks each shard's log has waited for its disk, by node and shard.
#[derive(Debug)]
pub(crate) struct StalledLeader {
    waited: Vec<Vec<(u64, u32)>>,
    /// The shards, by node, whose latest write to the log the disk has refused for want of space.
    refused: BTreeSet<(usize, usize)>,
    ticks_max: u32,
}

impl StalledLeader {
    pub(crate) fn new(plan: &RunPlan) -> Self {
        let shards = usize::from(SHARDS_MAX);
        Self {
            waited: vec![vec![(0, 0); shards]; plan.nodes],
            refused: BTreeSet::new(),
            ticks_max: plan.disk_stall_ticks() + MARGIN_TICKS,
        }
    }

    pub(crate) fn restart(&mut self, node: usize) {
        self.waited[node].fill((0, 0));
        self.refused.retain(|(refused, _)| *refused != node);
    }

    /// The disk has answered a write to the log of a shard.
    pub(crate) fn on_write(&mut self, node: usize, shard: usize, is_refused: bool) {
        if is_refused {
            self.refused.insert((node, shard));
        } else {
            self.refused.remove(&(node, shard));
        }
    }

    /// Checks a shard after one of its ticks.
    pub(crate) fn tick(&mut self, node: usize, shard: usize, machine: &Shard) -> Checked {
        let cursors = machine.log_cursors();
        let (durable, ticks) = &mut self.waited[node][shard];
        // A shard that has stopped waiting for space gives up that excuse. Its report alone never earns it.
        let is_full = self.refused.contains(&(node, shard)) && machine.waits_for_space();
        let moves = cursors.durable != *durable || cursors.submitted == cursors.durable || is_full;
        *durable = cursors.durable;
        *ticks = if moves { 0 } else { *ticks + 1 };
        if *ticks <= self.ticks_max {
            return Ok(());
        }
        let Some(view) = machine.group_views().find(|view| view.role == Role::Leader) else { return Ok(()) };
        let seen =
            format!("node {} leads group {} although its disk stands still for {ticks} ticks", node + 1, view.group);
        Err(Violation::new("a stalled leader gives up", seen))
    }
}
