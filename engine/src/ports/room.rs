//! How much the data may still grow, in the memory of this node and of its peers, and on their disks.
//!
//! ```text
//!   memory  | data .......... | room | working memory | beyond the budget |   the process is killed at about 5/4
//!           0                                       budget               9/8
//!   writes that add bytes are refused when the room is gone; a follower stops catching up at 9/8
//! ```
//! `shard/room.rs` measures, once per tick. Between two ticks a shard admits a part of the least room that it knows.
//! Invariant: room decides only whether a request gets into a log, and when a replica takes entries. It never decides what
//! an entry does.

use ringraft_net::wire::{self, Condition};
use ringraft_raft::NodeId;

use super::conditions::Conditions;
use super::rules;
use crate::state_machine::Growth;

/// The part of a budget that is kept for caches, connections and requests in progress.
pub(crate) fn working_bytes(budget_bytes: u64) -> u64 {
    (budget_bytes / 4).min((256 << 20) + budget_bytes / 32)
}

/// The data may pass its limit by this much, because the news of it takes a few ticks.
fn slack_bytes(condition: &Condition) -> i64 {
    (working_bytes(condition.memory_budget_bytes) / 4).cast_signed()
}

/// A replica may take a shard this far beyond its limit on the disk.
const DISK_SLACK_BYTES: i64 = 16 << 20;

/// The data of a shard may pass its limit on the disk by this much, through writes that add no value.
const DISK_OVERDRAFT_BYTES: i64 = 1 << 20;

/// Why a write is not admitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NoRoom {
    /// The message for the client.
    Memory(String),
    /// The disk of this node, or of this other one, is full.
    Disk(Option<NodeId>),
    /// There will be room in a moment.
    Briefly,
}

/// The room of a shard, as of the last tick.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Room {
    /// What the peers are told.
    pub(crate) own: Condition,
    /// The memory that the process can still take before it is in danger.
    pub(crate) headroom_bytes: i64,
    /// The bytes that the log can take before only deletes get in.
    pub(crate) log_bytes: i64,
    /// The bytes that the log keeps for deletes, and for the entries with which a leader begins.
    pub(crate) log_reserve_bytes: i64,
    /// The log cannot grow, and nothing is about to free a part of it.
    pub(crate) is_log_stuck: bool,
    /// Older snapshots must be removed before the next one begins.
    pub(crate) is_crowded: bool,
    /// The memory for requests that wait, and the same again for replies.
    pub(crate) buffer_bytes_max: u64,
    /// The bytes of the writes that were admitted in this tick.
    pub(crate) spent_bytes: u64,
    /// Up to this many, a write needs no closer look.
    pub(crate) credit_bytes: u64,
}

impl Default for Room {
    fn default() -> Self {
        Self {
            own: Condition { is_fit: false, ..Condition::UNBOUNDED },
            headroom_bytes: i64::MAX,
            log_bytes: i64::MAX,
            log_reserve_bytes: 0,
            is_log_stuck: false,
            is_crowded: false,
            buffer_bytes_max: u64::MAX,
            spent_bytes: 0,
            credit_bytes: u64::MAX,
        }
    }
}

fn has_room(condition: &Condition) -> bool {
    condition.memory_room_bytes > 0 && condition.disk_room_bytes > 0
}

/// The bytes that one of `shards` shards may add to a node in one tick.
fn credit_of(condition: &Condition, shards: u16) -> u64 {
    let memory = condition.memory_room_bytes.saturating_add(slack_bytes(condition)) / 2 / i64::from(shards);
    if has_room(condition) { memory.min(condition.disk_room_bytes / 4).unsigned_abs() } else { 0 }
}

impl Room {
    /// Begins a tick.
    pub(crate) fn refill(&mut self, peers: &Conditions, shards: u16) {
        let credits = peers.all().chain([&self.own]).map(|condition| credit_of(condition, shards));
        self.credit_bytes = credits.fold(self.log_bytes.max(0).unsigned_abs(), u64::min);
        self.spent_bytes = 0;
    }

    /// Decides about a write that is beyond the credit, for a group with these voters. This node is `me`.
    ///
    /// # Errors
    /// It does not fit.
    pub(crate) fn check(
        &self,
        growth: Growth,
        me: NodeId,
        voters: &[NodeId],
        peers: &Conditions,
        shards: u16,
    ) -> Result<(), NoRoom> {
        let log_bytes = self.log_bytes.saturating_sub_unsigned(self.spent_bytes);
        if !rules::log_takes(growth, log_bytes, self.log_reserve_bytes) {
            return Err(if self.is_log_stuck { NoRoom::Disk(None) } else { NoRoom::Briefly });
        }
        let others = voters.iter().filter_map(|node| Some((*node, peers.of(*node)?)));
        let known = std::iter::once((me, &self.own)).chain(others.clone());
        // Writes that seem to add nothing can do so together: a rename, and then a put of the old name.
        let is_overdrawn = |(_, voter): (NodeId, &Condition)| {
            voter.memory_room_bytes <= -2 * slack_bytes(voter) || voter.disk_room_bytes <= -DISK_OVERDRAFT_BYTES
        };
        let growth = if growth == Growth::Shifts && known.clone().any(is_overdrawn) { Growth::Adds } else { growth };
        if !rules::needs_room(growth) {
            return Ok(());
        }
        if let Some((node, full)) = known.clone().find(|(node, voter)| rules::lacks_memory(voter, *node == me)) {
            return Err(NoRoom::Memory(out_of_memory(node, full)));
        }
        // A minority with full disks falls behind, and the others go on. A full memory would kill its process.
        let mut full = others.filter(|(_, voter)| voter.disk_room_bytes <= 0).map(|(node, _)| node);
        if self.own.disk_room_bytes <= 0 {
            return Err(NoRoom::Disk(None));
        } else if let Some(node) = full.nth(voters.len().saturating_sub(1) / 2) {
            return Err(NoRoom::Disk(Some(node)));
        }
        let credits = known.filter(|(_, voter)| has_room(voter)).map(|(_, voter)| credit_of(voter, shards));
        if credits.min().is_some_and(|credit| self.spent_bytes >= credit) { Err(NoRoom::Briefly) } else { Ok(()) }
    }

    /// Whether the memory can take `bytes` more of what the others have committed.
    #[inline]
    pub(crate) fn can_follow(&self, bytes: u64) -> bool {
        rules::can_follow(self.headroom_bytes, bytes)
    }

    /// Whether a state of `bytes` can be built beside the one that it replaces.
    pub(crate) fn fits_beside(&self, bytes: u64) -> bool {
        rules::fits_beside(self.own.memory_room_bytes, bytes)
    }
}

/// Whether a node can take a replica of this size. A node like those that hold it can, also when they are full.
pub(crate) fn takes_replica(node: &Condition, memory_bytes: u64, file_bytes: u64) -> bool {
    let memory = node.memory_room_bytes.saturating_add(2 * slack_bytes(node));
    let disk = node.disk_room_bytes.saturating_add(DISK_SLACK_BYTES).saturating_mul(2);
    rules::takes_replica(memory.saturating_sub_unsigned(memory_bytes), disk.saturating_sub_unsigned(file_bytes))
}

/// The sentence for clients and operators of a node whose memory is full.
pub(crate) fn out_of_memory(NodeId(node): NodeId, condition: &Condition) -> String {
    let [used, budget] = [condition.memory_bytes, condition.memory_budget_bytes].map(|bytes| bytes >> 20);
    format!(
        "{}node {node} uses {used} MiB of its budget of {budget} MiB, and needs the rest to work: delete keys, or give it more \
         memory (memory_bytes_max). Reads and deletes go on, and writes resume by themselves",
        wire::OUT_OF_MEMORY
    )
}
