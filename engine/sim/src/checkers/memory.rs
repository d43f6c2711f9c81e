//! No node takes more than 9/8 of its budget, nor would its next start, and data that fits can be written to.
//!
//! The size of the data comes from a replay of the committed entries, which no node has. That the data is served, and that
//! every replica gets back within its budget, is checked by `service.rs`, `catch_up.rs` and the probes in the end.

use ringraft_engine::limits::Limits;
use ringraft_engine::shard::Shard;
use ringraft_engine::state_machine::StateMachine;
use ringraft_net::wire::OUT_OF_MEMORY;
use ringraft_raft::GroupId;

use super::archive::Archive;
use super::{Checked, Violation};
use crate::node::{Process, SimNode};
use crate::plan::{RunPlan, Tenancy};

/// A node that is cut off or paused may go by sizes that are this old.
const STALE_US: u64 = 10_000_000;

/// The memory that a machine gives its node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Allowance {
    pub(crate) budget_bytes: u64,
    /// The kernel kills the process here; 0 if it never does.
    pub(crate) limit_bytes: u64,
    /// The node has held more than this budget, and may hold that again.
    pub(crate) is_lowered: bool,
}

/// Checks a node after a start, a tick or a turn of one of its shards.
pub(crate) fn check(node_index: usize, node: &SimNode, allowance: Allowance) -> Checked {
    let bytes: u64 = node.process.iter().flat_map(Process::shards).map(Shard::state_memory_bytes).sum();
    let bytes_max = if allowance.is_lowered { allowance.limit_bytes } else { allowance.budget_bytes / 8 * 9 };
    if bytes <= bytes_max {
        return Ok(());
    }
    let seen = format!("node {} holds {bytes} bytes with {allowance:?}", node_index + 1);
    Err(Violation::new("no node runs out of memory", seen))
}

/// The true size of the data.
#[derive(Debug)]
pub(crate) struct DataSize {
    machines: Vec<StateMachine>,
    /// The time and the memory of all groups then.
    sizes: Vec<(u64, u64)>,
    /// By group: its memory after each entry.
    by_index: Vec<Vec<u64>>,
    /// The snapshots of all groups while they have no keys.
    pub(crate) empty_snapshot_bytes: u64,
}

impl DataSize {
    pub(super) fn new(groups: u32, limits: Limits) -> Self {
        let machines: Vec<_> = (0..groups).map(|group| StateMachine::new(GroupId(group), limits)).collect();
        let empty_snapshot_bytes = machines.iter().map(StateMachine::snapshot_bytes).sum();
        Self { machines, empty_snapshot_bytes, sizes: Vec::new(), by_index: vec![vec![0]; groups as usize] }
    }

    /// Applies what was committed since the last call, and notes the size.
    pub(super) fn weigh(&mut self, archive: &Archive, now_us: u64) -> Checked {
        for (group, machine) in (0..).zip(&mut self.machines) {
            while let Some(entry) = archive.get(group, machine.last_applied() + 1) {
                let applied = machine.apply_entry(machine.last_applied() + 1, entry.term, entry.payload(), |_, _| {});
                applied.map_err(|error| Violation::new("the log can be applied", format!("group {group}: {error}")))?;
                self.by_index[group as usize].push(machine.data_bytes());
            }
        }
        self.sizes.push((now_us, self.machines.iter().map(StateMachine::data_bytes).sum()));
        Ok(())
    }

    /// The memory and the snapshots of all groups when they were last weighed.
    pub(crate) fn newest(&self) -> (u64, u64) {
        (self.sizes.last().map_or(0, |(_, bytes)| *bytes), self.machines.iter().map(StateMachine::snapshot_bytes).sum())
    }

    /// The last entry of a group when it was last weighed, and the size of its snapshot.
    pub(crate) fn newest_of(&self, group: u32) -> (u64, u64) {
        let machine = &self.machines[group as usize];
        (machine.last_applied(), machine.snapshot_bytes())
    }

    /// The most memory that the data has needed. A start may pass through that again.
    pub(crate) fn largest_bytes(&self) -> u64 {
        self.sizes.iter().map(|(_, bytes)| *bytes).max().unwrap_or(0)
    }

    /// The largest size that a group has had between two entries.
    fn peak_bytes(&self, group: u32, first: u64, last: u64) -> u64 {
        let sizes = self.by_index[group as usize].iter().take(last as usize + 1);
        sizes.skip(first as usize).max().copied().unwrap_or(0)
    }

    /// The memory that a node needs until its replicas have caught up: each must pass through its largest size from where it is.
    pub(crate) fn catch_up_bytes(&self, node: &SimNode) -> u64 {
        let views = node.process.iter().flat_map(Process::shards).flat_map(Shard::group_views);
        views.map(|view| self.peak_bytes(view.group, view.last_applied, view.commit_index)).sum()
    }

    /// Checks that the replicas of a node which serve would fit together, each with its largest size since its snapshot.
    pub(crate) fn check_replay(&self, node_index: usize, node: &SimNode, allowance: Allowance) -> Checked {
        let groups = node.process.iter().flat_map(Process::shards).flat_map(|shard| shard.status().groups);
        let serving = groups.filter(|group| group.serving);
        let bytes: u64 =
            serving.map(|group| self.peak_bytes(group.group, group.snapshot_index, group.last_applied)).sum();
        if allowance.is_lowered || bytes <= allowance.budget_bytes / 8 * 9 {
            return Ok(());
        }
        let seen = format!("a start of node {} would pass through {bytes} bytes, with {allowance:?}", node_index + 1);
        Err(Violation::new("a start needs no more than the budget", seen))
    }

    /// Checks a call that was made at `invoked_us`, and refused with this message.
    pub(crate) fn refused(&self, plan: &RunPlan, message: &str, invoked_us: u64) -> Checked {
        let Some(tenancy) = plan.resources.tenancy.filter(|_| message.contains(OUT_OF_MEMORY)) else { return Ok(()) };
        let least_bytes = plan.resources.budget_bytes.iter().copied().min().unwrap_or(0);
        let budget_bytes = if matches!(tenancy, Tenancy::Lowered(_)) { least_bytes / 2 } else { least_bytes };
        let recent = self.sizes.iter().filter(|(at_us, _)| at_us + STALE_US >= invoked_us);
        match recent.map(|(_, bytes)| *bytes).max() {
            Some(bytes) if bytes < budget_bytes / 2 => {
                let seen = format!("the data has had at most {bytes} bytes, the budget is {budget_bytes}: {message}");
                Err(Violation::new("data that fits can be written to", seen))
            }
            _ => Ok(()),
        }
    }
}
