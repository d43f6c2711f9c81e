//! Adds up the sizes of a shard's replicas, in memory and on the disk.

use ringraft_raft::{GroupId, NodeId};

use crate::capacity::memory::MemoryUse;
use crate::capacity::rules;
use crate::group::Group;
use crate::ports::peer_table::PeerTable;
use crate::shard::port::ShardPort;

/// The bytes of memory that one entry takes in the indexes of the WAL and of the Raft core.
pub(super) const ENTRY_BYTES: u64 = 32;

/// The sizes of a shard's replicas.
#[derive(Clone, Debug, Default)]
pub(super) struct GroupSizes {
    /// The memory of the replicas, without caches and queues.
    pub(super) memory: MemoryUse,
    /// The number of entries in the replicas' logs.
    pub(super) entries: u64,
    /// The number of those entries that are applied, so that a snapshot could replace them.
    pub(super) applied_entries: u64,
    /// The total size that snapshots of the present states would have.
    pub(super) state_bytes: u64,
    /// Like `state_bytes`, but each replica counts with at least the size of its newest snapshot file, and of a
    /// snapshot that it is receiving.
    pub(super) newest_bytes: u64,
    /// The size of the largest snapshot that a replica would write or is receiving.
    pub(super) largest_bytes: u64,
    /// The replicas that wait for memory, or have waited since they were last up to date.
    pub(super) starved: Vec<GroupId>,
    /// Some replica does not serve, or is starved.
    pub(super) is_behind: bool,
}

/// Whether no peer knows the group's size better than this replica. That is so if the replica leads, or if it was
/// created for a move and has not been added to the group yet.
fn knows_own_size(group: &Group) -> bool {
    group.has_taken_over() || (group.core().last().index == 0 && group.core().leader().is_none())
}

/// The newest size of a replica's group that this node knows; `None` if the replica is behind and no peer has reported
/// the size.
pub(super) fn present_bytes(group: &Group, reports: &PeerTable) -> Option<u64> {
    let own_bytes = group.state.machine().data_bytes();
    if knows_own_size(group) {
        return Some(own_bytes);
    }
    reports
        .newest_state(group.id())
        .and_then(|newest| rules::present_bytes(group.state.last_applied(), own_bytes, newest))
        .or(group.state.is_serving().then_some(own_bytes))
}

/// The bytes by which a replica's replay peak exceeds its current memory.
pub(super) fn replay_excess_bytes(group: &Group) -> u64 {
    rules::replay_excess(group.state.memory.peak_bytes(), group.footprint().claimed_bytes)
}

/// One replica's contribution to the memory of its node.
fn memory_of(group: &Group, reports: &PeerTable) -> MemoryUse {
    // Data moves between groups, so sizes from different times can add up to more than ever existed. An outdated size
    // must therefore not cause writes to be refused.
    let is_leader_current =
        |leader: &NodeId| reports.state_on(*leader, group.id()).is_none_or(|state| state.is_current);
    let leader = group.core().leader().filter(is_leader_current);
    let is_up_to_date = knows_own_size(group) || reports.in_touch().any(|node| Some(node) == leader);
    let footprint = group.footprint();
    let present_bytes = if is_up_to_date { present_bytes(group, reports) } else { None };
    let proposed_bytes = if group.has_taken_over() { group.core().uncommitted_bytes() } else { 0 };
    let replays = !group.state.is_serving() && group.state.last_applied() < group.core().commit_index();
    MemoryUse {
        data_bytes: present_bytes.unwrap_or(0),
        uncertain_bytes: if present_bytes.is_some() { proposed_bytes } else { footprint.claimed_bytes },
        held_bytes: footprint.held_bytes,
        promised_bytes: footprint.claimed_bytes - footprint.held_bytes.min(footprint.claimed_bytes) + proposed_bytes,
        replay_excess_bytes: replay_excess_bytes(group),
        is_reloading: group.state.machine().is_hollow()
            || group.state.last_applied() < group.state.memory.held_before(),
        new_bytes: group.state.memory.new_bytes(),
        is_freeing: group.snapshots.are_under_way()
            || group.state.machine().has_leftovers()
            || (replays && !group.is_starved()),
        ..MemoryUse::default()
    }
}

impl GroupSizes {
    pub(super) fn measure(shard: &ShardPort<'_>) -> Self {
        let mut sizes = Self::default();
        sizes.memory.held_bytes = shard.io.background.leftovers.bytes();
        sizes.memory.is_freeing = !shard.io.background.leftovers.is_empty();
        for group in shard.groups.iter() {
            sizes.memory = sizes.memory + memory_of(group, &shard.io.peers.table);
            let marks = shard.io.storage.wal.continued_marks(group.id().0);
            let base_index = marks.first().map_or(0, |mark| mark.index);
            sizes.entries += group.core().last().index.saturating_sub(base_index);
            sizes.applied_entries += group.state.last_applied().saturating_sub(base_index);

            let state_bytes = group.state.machine().snapshot_bytes();
            let next_bytes = state_bytes.max(group.snapshots.incoming_bytes());
            sizes.state_bytes += state_bytes;
            sizes.newest_bytes += next_bytes.max(marks.last().map_or(0, |mark| mark.file_bytes));
            sizes.largest_bytes = sizes.largest_bytes.max(next_bytes);

            if group.is_starved() || group.state.memory.starved_ticks() > 0 {
                sizes.starved.push(group.id());
            }
            sizes.is_behind |= !group.state.is_serving() || group.is_starved();
        }
        sizes
    }
}
