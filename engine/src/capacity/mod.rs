//! The capacity of a shard: how much its data may still grow in memory and on the disk, here and on its peers.
//!
//! ```text
//!   shard/resources/health.rs measures, once per tick ──> memory.rs, disk.rs: limits ──> Capacity ──> admission, replicas, snapshots
//! ```
//! Invariants:
//! - Only `shard/resources/health.rs` sets the limits. Between two ticks, other code reads them and records what it
//!   spends.
//! - Capacity decides whether a request gets into a log, and when a replica applies an entry. It never decides what an
//!   entry does, so replicas with different limits reach the same state.

pub(crate) mod disk;
pub(crate) mod memory;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
pub(crate) mod rules;

pub use self::disk::ShardFiles;
use ringraft_net::wire;
use ringraft_net::wire::HealthReport;
use ringraft_raft::NodeId;

use self::disk::DiskLimits;
use self::memory::{MemoryLimits, slack_bytes};
use crate::state_machine::Growth;

/// The bytes by which a shard may exceed its disk limit to take a replica that moves here.
const DISK_SLACK_BYTES: i64 = 16 << 20;

/// The bytes by which writes that add no value, such as renames, may take a shard beyond its disk limit.
const DISK_OVERDRAFT_BYTES: i64 = 1 << 20;

/// In one tick a leader may use 1/`MEMORY_PARTS` of the free memory. It gets only a part because several leaders use
/// that memory at once, and health reports arrive late.
const MEMORY_PARTS: i64 = 2;
/// In one tick a leader may use 1/`SPACE_PARTS` of the free disk space, for the same reasons as [`MEMORY_PARTS`].
const SPACE_PARTS: i64 = 4;

/// The report of a shard that knows of no limit.
pub(crate) const UNBOUNDED: HealthReport = HealthReport {
    sent_us: 0,
    echo_us: 0,
    unix_ms: 0,
    memory_bytes: 0,
    memory_budget_bytes: 0,
    free_memory_bytes: i64::MAX,
    free_space_bytes: i64::MAX,
    credit_bytes: u64::MAX,
    largest_snapshot_bytes: 0,
    flush_us: 0,
    flushed_bytes: 0,
    is_fit: false,
};

/// Why a write is not admitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Shortage {
    /// A voter is out of memory. Holds the message for the client.
    Memory(String),
    /// The disk of this node is full.
    OwnDisk,
    /// The disk of this other node is full, and the group needs it for a majority.
    PeerDisk(NodeId),
    /// Memory or space is being freed, and the write should be tried again.
    Brief,
}

/// The limit up to which a replica may raise the memory use of its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ceiling {
    /// The limit that follows from the memory budget.
    Budget,
    /// The memory of the machine. Only for a replica that has no other way forward.
    Machine,
}

/// The limits of a shard for one tick.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TickLimits {
    /// The memory limits of the whole node.
    pub(crate) memory: MemoryLimits,
    /// The number of shards that share `memory`.
    pub(crate) shards: u16,
    /// The part of this shard's share of the memory that the other shards may spend instead.
    pub(crate) lent_bytes: u64,
    pub(crate) disk: DiskLimits,
    /// The bytes that the log can take before only deletes get in.
    pub(crate) log_bytes: i64,
    /// The log is full, and has been for seconds, or the kernel gives it no more space.
    pub(crate) is_log_stuck: bool,
    /// A backup still reads an older snapshot, whose space the next one needs.
    pub(crate) is_held_by_backup: bool,
    /// The shard's own health. Peers may be given more credit than this.
    pub(crate) health: HealthReport,
    /// The bytes of writes that may be admitted without [`Capacity::check`]: the smallest credit among this shard, its
    /// log and its peers.
    pub(crate) credit_bytes: u64,
}

/// The limits of this tick, and what was spent of them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Capacity {
    limits: TickLimits,
    /// The bytes of the writes that were admitted in this tick.
    admitted_bytes: u64,
    /// The memory that replicas have taken or reserved in this tick.
    claimed_bytes: u64,
}

impl Default for Capacity {
    fn default() -> Self {
        Self::new(TickLimits {
            memory: MemoryLimits::NONE,
            shards: 1,
            lent_bytes: 0,
            disk: DiskLimits::NONE,
            log_bytes: i64::MAX,
            is_log_stuck: false,
            is_held_by_backup: false,
            health: UNBOUNDED,
            credit_bytes: u64::MAX,
        })
    }
}

/// Whether a shard has both free memory and free disk space.
fn is_open(health: &HealthReport) -> bool {
    health.free_memory_bytes > 0 && health.free_space_bytes > 0
}

/// The bytes that one of `shards` shards may add to a node in one tick. `until_wait_bytes` is [`MemoryLimits::until_wait_bytes`].
pub(crate) fn credit_bytes(health: &HealthReport, until_wait_bytes: i64, shards: u16) -> u64 {
    if !is_open(health) || until_wait_bytes <= 0 {
        return 0;
    }
    let memory_bytes =
        health.free_memory_bytes.saturating_add(slack_bytes(health.memory_budget_bytes)).min(until_wait_bytes);
    let bytes = (memory_bytes / MEMORY_PARTS / i64::from(shards)).min(health.free_space_bytes / SPACE_PARTS);
    bytes.max(1).unsigned_abs()
}

impl Capacity {
    /// Begins a tick.
    pub(crate) fn new(limits: TickLimits) -> Self {
        Self { limits, admitted_bytes: 0, claimed_bytes: 0 }
    }

    #[inline]
    pub(crate) fn limits(&self) -> &TickLimits {
        &self.limits
    }

    #[inline]
    pub(crate) fn health(&self) -> &HealthReport {
        &self.limits.health
    }

    /// The most bytes of waiting requests in this shard. Waiting replies have a separate limit of the same size.
    #[inline]
    pub(crate) fn buffer_bytes_max(&self) -> u64 {
        self.limits.memory.buffer_bytes_max / u64::from(self.limits.shards)
    }

    /// Whether the disk is full, or the log must shrink before the data can grow.
    pub(crate) fn lacks_space(&self) -> bool {
        self.health().free_space_bytes <= 0 || self.limits.disk.log_must_shrink
    }

    /// Whether a write needs no [`Self::check`], although `backlog_bytes` of entries are not applied yet.
    #[inline]
    pub(crate) fn has_credit(&self, backlog_bytes: u64) -> bool {
        self.admitted_bytes + backlog_bytes < self.limits.credit_bytes
    }

    /// Lowers the credit of this tick, because a peer has reported that it accepts only `bytes` per tick.
    pub(crate) fn lower_credit(&mut self, bytes: u64) {
        self.limits.credit_bytes = self.limits.credit_bytes.min(bytes);
    }

    #[inline]
    pub(crate) fn note_admitted(&mut self, bytes: u64) {
        self.admitted_bytes += bytes;
    }

    /// Decides whether to admit a write that exceeds the credit. `me` is this node, `others` are the other voters of the
    /// write's group that have sent a health report, and a commit can do without `spare_voters` of those with a full disk.
    ///
    /// # Errors
    /// The shortage that keeps the write out.
    pub(crate) fn check<'a>(
        &'a self,
        growth: Growth,
        me: NodeId,
        spare_voters: usize,
        others: impl Iterator<Item = (NodeId, &'a HealthReport)> + Clone,
    ) -> Result<(), Shortage> {
        let log_bytes = self.limits.log_bytes.saturating_sub_unsigned(self.admitted_bytes);
        if !rules::log_takes(growth, log_bytes, self.limits.disk.log_reserve_bytes) {
            return Err(if self.limits.is_log_stuck { Shortage::OwnDisk } else { Shortage::Brief });
        }
        let known = std::iter::once((me, self.health())).chain(others.clone());
        // Writes that seem to add nothing can do so together: a rename, and then a put of the old name.
        let is_overdrawn = |(_, voter): (NodeId, &HealthReport)| {
            voter.free_memory_bytes <= -2 * slack_bytes(voter.memory_budget_bytes)
                || voter.free_space_bytes <= -DISK_OVERDRAFT_BYTES
        };
        let growth = if growth == Growth::Shifts && known.clone().any(is_overdrawn) { Growth::Adds } else { growth };
        if !rules::needs_space(growth) {
            return Ok(());
        }
        if let Some((node, full)) = known.clone().find(|(node, voter)| rules::lacks_memory(voter, *node == me)) {
            return Err(Shortage::Memory(out_of_memory(node, full)));
        }
        // A minority with full disks falls behind, and the others go on.
        let mut full = others.filter(|(_, voter)| voter.free_space_bytes <= 0).map(|(node, _)| node);
        if self.health().free_space_bytes <= 0 {
            return Err(Shortage::OwnDisk);
        } else if let Some(node) = full.nth(spare_voters) {
            return Err(Shortage::PeerDisk(node));
        }
        let credit_bytes = known.filter(|(_, voter)| is_open(voter)).map(|(_, voter)| voter.credit_bytes).min();
        if credit_bytes.is_some_and(|bytes| self.admitted_bytes >= bytes) { Err(Shortage::Brief) } else { Ok(()) }
    }

    /// The bytes by which all replicas of the node together may grow when they apply committed entries.
    #[inline]
    pub(crate) fn node_growth_bytes(&self, ceiling: Ceiling) -> i64 {
        let MemoryLimits { until_starving_bytes, until_oom_bytes, .. } = self.limits.memory;
        rules::growth_bytes(until_starving_bytes, until_oom_bytes, ceiling == Ceiling::Machine)
    }

    /// The largest state that a replica could hold in place of one of `own_bytes`.
    pub(crate) fn largest_state_bytes(&self, own_bytes: u64) -> u64 {
        own_bytes.saturating_add(self.node_growth_bytes(Ceiling::Budget).max(0).unsigned_abs())
    }

    /// The bytes by which this shard's replicas may still grow in this tick.
    #[inline]
    pub(crate) fn growth_bytes(&self, ceiling: Ceiling) -> u64 {
        let share_bytes = self.node_growth_bytes(ceiling).max(0).unsigned_abs() / u64::from(self.limits.shards);
        share_bytes.saturating_sub(self.claimed_bytes + self.limits.lent_bytes)
    }

    /// Notes that a replica has grown, or has set memory aside.
    #[inline]
    pub(crate) fn note_claimed(&mut self, bytes: u64) {
        self.claimed_bytes += bytes;
    }

    pub(crate) fn claimed_bytes(&self) -> u64 {
        self.claimed_bytes
    }

    /// Whether a state that is being loaded, and has `bytes` so far, may keep growing beside the state that it
    /// replaces.
    pub(crate) fn fits_beside(&self, bytes: u64) -> bool {
        let share_bytes = self.limits.memory.until_wait_bytes / i64::from(self.limits.shards);
        rules::fits_beside(share_bytes.saturating_sub_unsigned(self.claimed_bytes + self.limits.lent_bytes), bytes)
    }

    /// The most bytes of overwritten values that a snapshot in progress may keep. The queue that holds them needs three
    /// times as much memory while it grows.
    pub(crate) fn old_value_bytes_max(&self) -> usize {
        /// The bytes that a snapshot may keep however short memory is, unless 1/64 of the budget is less.
        const BYTES_MIN: u64 = 1 << 20;
        let share_bytes = self.limits.memory.until_ceiling_bytes.max(0).unsigned_abs() / u64::from(self.limits.shards);
        let bytes = (share_bytes / 3).max(BYTES_MIN.min(self.health().memory_budget_bytes / 64));
        usize::try_from(bytes).unwrap_or(usize::MAX)
    }
}

/// Whether a node can take a replica with this size in memory and on disk. The limits have some slack, so that a node
/// as large as the current holders can take the replica even when those are full.
pub(crate) fn takes_replica(node: &HealthReport, memory_bytes: u64, file_bytes: u64) -> bool {
    let free_memory_bytes = node.free_memory_bytes.saturating_add(2 * slack_bytes(node.memory_budget_bytes));
    let space_bytes = node.free_space_bytes.saturating_add(DISK_SLACK_BYTES).saturating_mul(2);
    // If the group becomes the largest there, the space for the next snapshot grows too.
    let needed_bytes = file_bytes + file_bytes.saturating_sub(node.largest_snapshot_bytes);
    rules::takes_replica(
        free_memory_bytes.saturating_sub_unsigned(memory_bytes),
        space_bytes.saturating_sub_unsigned(needed_bytes),
    )
}

/// The error for clients of a group without a leader, from a node whose disk is too full to record a vote.
pub(crate) fn too_full_to_lead(NodeId(node): NodeId) -> String {
    format!("the group has no leader, and the disk of node {node} is full: free some space there")
}

/// The message for clients and operators of a node whose memory is full.
pub(crate) fn out_of_memory(NodeId(node): NodeId, health: &HealthReport) -> String {
    let [used, budget] = [health.memory_bytes, health.memory_budget_bytes].map(|bytes| bytes >> 20);
    format!(
        "{}node {node} uses {used} MiB of its budget of {budget} MiB, and needs the rest to work: delete keys, or give it more \
         memory (memory_bytes_max). Reads and deletes go on, and writes resume by themselves",
        wire::OUT_OF_MEMORY
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: i64 = 1 << 20;

    /// A node with a budget of 320 MiB, and this much free memory, free space and credit.
    fn health([memory, space, credit]: [i64; 3]) -> HealthReport {
        HealthReport {
            memory_budget_bytes: 320 << 20,
            free_memory_bytes: memory * MIB,
            free_space_bytes: space * MIB,
            credit_bytes: (credit * MIB).unsigned_abs(),
            ..UNBOUNDED
        }
    }

    #[test]
    fn one_voter_without_memory_or_a_majority_without_space_refuses_what_adds_bytes() {
        const WELL: [i64; 3] = [9, 9, 1];
        let no_memory = |node, figures| Err(Shortage::Memory(out_of_memory(NodeId(node), &health(figures))));
        for (growth, nodes, expected) in [
            (Growth::Adds, [WELL, WELL, WELL], Ok(())),
            (Growth::Adds, [WELL, WELL, [0, 9, 0]], no_memory(3, [0, 9, 0])),
            (Growth::Replaces, [[-99, -9, 0], WELL, WELL], Ok(())),
            (Growth::Shifts, [[-39, 9, 0], WELL, WELL], Ok(())),
            (Growth::Shifts, [[-40, 9, 0], WELL, WELL], no_memory(1, [-40, 9, 0])),
            (Growth::Adds, [[9, 0, 0], WELL, WELL], Err(Shortage::OwnDisk)),
            (Growth::Adds, [WELL, [9, 0, 0], WELL], Ok(())),
            (Growth::Adds, [WELL, [9, 0, 0], [9, 0, 0]], Err(Shortage::PeerDisk(NodeId(3)))),
            (Growth::Adds, [WELL, [9, 9, 0], WELL], Err(Shortage::Brief)),
        ] {
            let reports = nodes.map(health);
            let capacity = Capacity::new(TickLimits { health: reports[0], ..Capacity::default().limits });
            let others = [2, 3].map(NodeId).into_iter().zip(&reports[1..]);
            assert_eq!(capacity.check(growth, NodeId(1), 1, others), expected, "{growth:?} with {nodes:?}");
        }
    }

    #[test]
    fn the_credit_is_a_part_of_what_is_left() {
        for (free, spare, shards, expected) in [
            ([60, 999, 0], 999, 1, 40),
            ([60, 999, 0], 999, 4, 10),
            ([60, 999, 0], 8, 1, 4),
            ([60, 8, 0], 999, 1, 2),
            ([60, 999, 0], 0, 1, 0),
            ([0, 999, 0], 999, 1, 0),
        ] {
            assert_eq!(credit_bytes(&health(free), spare * MIB, shards) >> 20, expected, "{free:?}, {spare}");
        }
    }

    #[test]
    fn a_shard_does_not_spend_what_the_others_may_have_spent() {
        let memory = MemoryLimits { until_starving_bytes: 1_000, until_wait_bytes: 1_000, ..MemoryLimits::NONE };
        let capacity = Capacity::new(TickLimits { memory, shards: 2, lent_bytes: 200, ..Capacity::default().limits });
        assert_eq!(capacity.growth_bytes(Ceiling::Budget), 300);
        assert!(capacity.fits_beside(299) && !capacity.fits_beside(300));
    }

    #[test]
    fn a_group_that_becomes_the_largest_of_a_shard_needs_its_space_twice() {
        let takes = |largest: u64, file: u64| {
            let node = HealthReport { largest_snapshot_bytes: largest << 20, ..health([999, 84, 0]) };
            takes_replica(&node, 0, file << 20)
        };
        assert_eq!([takes(0, 100), takes(0, 101), takes(200, 200), takes(200, 201)], [true, false, true, false]);
    }
}
