//! Frees the memory that the allocator wastes, by moving the states of a shard to new memory in slices.
//!
//! ```text
//!   the waste has grown ──> Moving: group after group ──> Settling: the allocator returns empty pages
//! ```
//! `state_machine/store/defragment.rs` says why that works.
//! Invariant: writes are refused only for waste that has survived a pass during which the data hardly changed. Any
//! other pass may have left new waste behind, so writes wait for the next pass.

use ringraft_raft::GroupId;

use crate::background::Pace;
use crate::capacity::memory::{MemoryLimits, MemoryUse, working_bytes};
use crate::shard::board::Resources;
use crate::shard::groups::Groups;
use crate::shard::port::ShardPort;
use crate::shard::settings::ShardSettings;
use crate::state_machine::{DefragmentCursor, SLICE_BYTES};

/// The report intervals (seconds) between the end of a pass and the measurement of its result. Spare buffers are freed
/// within one second, and the allocator returns an empty page within two.
const SETTLE_REPORTS: u64 = 3;

/// The pause after a pass, as a multiple of the pass's duration. There is no pause while writes wait.
const PAUSE_FACTOR: u64 = 4;

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Idle,
    /// The pass has reached this position in this group.
    Moving(GroupId, DefragmentCursor),
    /// The last shard of the node has ended its pass at this tick.
    Settling(u64),
}

/// Schedules and runs the defragmentation passes of one shard.
#[derive(Debug, Default)]
pub(super) struct Defragmenter {
    stage: Stage,
    /// The tick at which the latest pass began.
    began_at: u64,
    /// The tick before which no pass begins, unless writes wait.
    paused_until: u64,
    /// The node's memory use when the latest pass began. `None` unless writes were waiting then and little was deleted
    /// since, because only such a pass shows how much waste cannot be freed.
    baseline: Option<MemoryUse>,
    /// The least waste since the last pass that had a `baseline`; `None` before the first measurement.
    lasting_bytes: Option<u64>,
}

impl Defragmenter {
    pub(super) fn is_moving(&self) -> bool {
        matches!(self.stage, Stage::Moving(..))
    }

    /// Whether a pass is under way for which writes or replicas wait.
    pub(super) fn is_urgent(&self) -> bool {
        self.baseline.is_some() && !matches!(self.stage, Stage::Idle)
    }

    /// Processes the measurement of a tick. Returns the bytes of waste that a pass would not free.
    pub(super) fn lasting_waste_bytes(
        &mut self,
        node: &MemoryUse,
        resources: &Resources,
        shard: &ShardPort<'_>,
    ) -> u64 {
        let waste_bytes = node.waste_bytes(resources.resident_bytes + resources.kernel_bytes);
        let deleted_bytes_max = working_bytes(resources.memory_budget_bytes) / 16;
        // Data that moves from one group to another keeps its size, and leaves as much waste as data that is deleted.
        self.baseline.take_if(|then| {
            then.held_bytes + node.new_bytes.saturating_sub(then.new_bytes) > node.held_bytes + deleted_bytes_max
        });
        match self.stage {
            Stage::Settling(_) if node.is_defragmenting => self.stage = Stage::Settling(shard.ticks),
            Stage::Settling(since) if shard.ticks >= since + shard.settings.reports(SETTLE_REPORTS) => {
                self.stage = Stage::Idle;
                self.lasting_bytes = self.baseline.map(|_| waste_bytes).or(self.lasting_bytes);
            }
            _ => {}
        }
        // A start leaves waste too. Before the first pass, at most the size of the working memory counts as lasting.
        let before_bytes = self.lasting_bytes.unwrap_or(working_bytes(resources.memory_budget_bytes));
        *self.lasting_bytes.insert(before_bytes.min(waste_bytes))
    }

    /// Begins a pass if one is due.
    pub(super) fn tick(&mut self, node: &MemoryUse, shard: &ShardPort<'_>) {
        let memory = &shard.io.capacity.limits().memory;
        let is_urgent = memory.until_wait_bytes <= 0;
        let may_begin = match self.stage {
            Stage::Idle => is_urgent || shard.ticks >= self.paused_until,
            Stage::Moving(..) => false,
            Stage::Settling(_) => is_urgent && self.baseline.is_none(),
        };
        if memory.wants_defragmenting && may_begin {
            self.stage = Stage::Moving(GroupId(u32::from(shard.settings.shard)), DefragmentCursor::START);
            self.began_at = shard.ticks;
            self.baseline = is_urgent.then_some(*node);
        }
    }

    /// The pace of the pass that is under way.
    #[inline]
    pub(super) fn pace(&self, memory: &MemoryLimits) -> Option<Pace> {
        self.is_moving().then_some(if memory.until_wait_bytes <= 0 { Pace::FULL } else { Pace::BRISK })
    }

    /// Moves one slice of a state to new memory, and returns the bytes of work.
    pub(super) fn slice(&mut self, ticks: u64, settings: &ShardSettings, groups: &mut Groups) -> u64 {
        let Stage::Moving(group, cursor) = std::mem::take(&mut self.stage) else { return 0 };
        let next_group = GroupId(group.0 + u32::from(settings.shards));
        self.stage = match groups.get_mut(group).and_then(|replica| replica.state.defragment(cursor)) {
            Some(cursor) => Stage::Moving(group, cursor),
            None if groups.lives_here(next_group) => Stage::Moving(next_group, DefragmentCursor::START),
            None => {
                self.paused_until = ticks + PAUSE_FACTOR * (ticks - self.began_at);
                Stage::Settling(ticks)
            }
        };
        SLICE_BYTES
    }
}
