//! Finds a way forward for *starved* replicas, which wait for memory (`group/memory.rs`). Shards exchange the sizes of
//! their states for this.
//!
//! | the replica | what happens when its wait times out |
//! |---|---|
//! | follows, and the group's present state would fit | it asks the leader for a new snapshot, and skips the log before it |
//! | follows, and the data does not fit | it stays behind. If its budget was lowered, the data that it held before may exceed the new budget |
//! | leads, and another voter is better off | it hands the group over |
//! | leads, and no other voter can take over | it may exceed the budget, so that keys can be read and deleted |
//!
//! Invariant: if the present states of all groups fit together, then at least one starved replica can replace its old
//! state with the present one, or can go on without that. So all starved replicas eventually catch up.

use ringraft_net::condition::Reason;
use ringraft_net::wire::{HealthReport, StateSize, StateSizes};
use ringraft_raft::{GroupId, NodeId};

use super::health::HealthMonitor;
use super::sizes::present_bytes;
use crate::capacity::rules;
use crate::group::Group;
use crate::group::leadership::LeaderChange;
use crate::group::memory::Overdraft;
use crate::ports::io::Io;
use crate::shard::port::ShardPort;
use crate::verdict::Counts;

/// The report intervals (seconds) for which a starved replica waits before it looks for another way forward.
const TIMEOUT_REPORTS: u64 = 1;
/// The factor by which [`TIMEOUT_REPORTS`] grows while other work may free memory. The wait stays finite, because a
/// busy node may never finish such work.
const FREEING_FACTOR: u64 = 8;
/// The report intervals (seconds) for which a starved leader tries to hand its group over.
const HANDOVER_REPORTS: u64 = 30;
/// The report intervals (seconds) after which unchanged sizes are sent again, because a full link drops frames.
const REPEAT_REPORTS: u64 = 10;
/// A node no longer counts as reloading its old data once its replicas have grown by more than 1/`NEW_PARTS` of its
/// budget through new entries.
const NEW_PARTS: u64 = 32;

const TOPIC: &str = "starved";

/// After a tick: counts how long each starved replica has waited, and sets its overdraft or hands its group over.
/// `is_defragmenting` means that a pass has begun and its result is not known yet. `previous_budget_bytes` is the
/// budget within which the node last held all its replicas.
pub(super) fn tick(
    health: &HealthMonitor,
    is_defragmenting: bool,
    previous_budget_bytes: u64,
    shard: &mut ShardPort<'_>,
) {
    let timeout_ticks = shard.settings.reports(TIMEOUT_REPORTS);
    let own = *shard.io.capacity.health();
    let is_reloading = rules::budget_was_lowered(own.memory_budget_bytes, previous_budget_bytes)
        && own.free_memory_bytes <= 0
        && health.node.new_bytes <= own.memory_budget_bytes / NEW_PARTS;
    let tick_counts = !(health.node.is_freeing || is_defragmenting) || shard.ticks.is_multiple_of(FREEING_FACTOR);
    for id in &health.sizes.starved {
        let Some(group) = shard.groups.get_mut(*id) else { continue };
        let counts_as_starved = group.is_starved() && tick_counts;
        let is_leader = group.is_leader();
        group.state.memory.tick(counts_as_starved, is_leader);
        if group.state.memory.starved_ticks() < timeout_ticks {
            continue;
        }
        let overdraft = if is_leader {
            let has_waited_long = group.state.memory.starved_leader_ticks() >= shard.settings.reports(HANDOVER_REPORTS);
            let is_alone = try_handover(group, has_waited_long, shard.io) == Handover::NoSuccessor;
            // A voter that has just restarted may be able to take over in a moment.
            let alone_ticks = group.state.memory.count_alone_tick(is_alone);
            if is_alone && rules::has_led_enough(alone_ticks, timeout_ticks) {
                Overdraft::Unlimited
            } else {
                Overdraft::Denied
            }
        } else if is_reloading {
            Overdraft::Until(group.state.memory.held_before())
        } else {
            Overdraft::Denied
        };
        group.state.memory.set_overdraft(overdraft);
        if group.is_starved() && shard.settings.is_report_due(shard.ticks) {
            warn(group, health.sizes.starved.len() - 1, shard.io);
        }
    }
}

/// What a starved leader finds when it looks for a successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Handover {
    /// Another voter is better off, and can take over.
    Possible,
    /// The leader hears from a majority, but has no voter to hand over to.
    NoSuccessor,
    /// The leader has no successor among the voters that it hears from, but they are not a majority.
    NoMajority,
}

/// Looks for a voter that is better off, and hands the group to that voter if this leader still waits for memory.
/// A leader that `has_waited_long` no longer tries.
fn try_handover(group: &mut Group, has_waited_long: bool, io: &mut Io) -> Handover {
    let reports = &io.peers.table;
    let core = group.core();
    let voters = core.membership().voters();
    let heard = voters.iter().filter_map(|node| Some((*node, reports.health(*node)?)));
    let hears_majority = 2 * (heard.clone().count() + 1) > voters.len();
    // A voter is better off if it is not starved, or else if it has the larger budget.
    let rank = |is_starved: bool, report: &HealthReport| {
        (!is_starved, if report.memory_budget_bytes == 0 { u64::MAX } else { report.memory_budget_bytes })
    };
    let able = heard.filter_map(|(node, report)| {
        let is_starved = reports.state_on(node, group.id()).is_some_and(|state| state.is_starved);
        let has_log = core.progress().any(|(member, index, ..)| member == node && index >= core.commit_index());
        let takes_entries = reports.verdict_in(group.id(), node).counts >= Counts::ForNow;
        (has_log || takes_entries).then_some((rank(is_starved, report), node))
    });
    let own = rank(true, io.capacity.health());
    let better = if has_waited_long { None } else { rules::better_voter(able.max(), &own) };
    let Some(successor) = better else {
        return if hears_majority { Handover::NoSuccessor } else { Handover::NoMajority };
    };
    if group.is_starved() {
        group.change_leader(LeaderChange::HandTo(successor, Reason::Starved.into()), io);
    }
    Handover::Possible
}

/// Warns the operator of a starved replica. `others` is the number of further starved replicas in the shard.
fn warn(group: &Group, others: usize, io: &mut Io) {
    let GroupId(id) = group.id();
    let id = if others == 0 { id.to_string() } else { format!("{id} and {others} more") };
    if group.is_leader() || io.capacity.health().free_memory_bytes <= 0 {
        let text = format!(
            "this node has no memory for the entries of group {id}, and stays behind: delete keys, or give it more memory \
             (memory_bytes_max)"
        );
        io.warnings.state(TOPIC, text);
        io.warnings.call_operator(TOPIC);
    } else {
        io.warnings.state(
            "awaits_snapshot",
            format!("this node has no memory for older states of group {id}, and waits for a new snapshot"),
        );
    }
}

/// Whether a starved follower should ask for a new snapshot: its wait has timed out, and its group's present state
/// would fit in place of its own.
fn wants_snapshot(group: &Group, shard: &ShardPort<'_>) -> bool {
    let has_waited = group.state.memory.starved_ticks() >= shard.settings.reports(TIMEOUT_REPORTS);
    if !has_waited || !group.is_starved() || group.snapshots.incoming_bytes() > 0 {
        return false;
    }
    let bytes_max = shard.io.capacity.largest_state_bytes(group.footprint().claimed_bytes);
    let is_behind =
        shard.io.peers.table.newest_state(group.id()).is_some_and(|newest| newest.applied > group.state.last_applied());
    is_behind && rules::wants_snapshot(present_bytes(group, &shard.io.peers.table), bytes_max)
}

/// Once a second: sends the sizes of this shard's replicas to all peers, if they differ from `last_sent`, a repeat is
/// due, or a replica wants a snapshot.
pub(super) fn broadcast_sizes(last_sent: &mut StateSizes, shard: &mut ShardPort<'_>) {
    let sizes = sizes(shard);
    let is_due = shard.ticks.is_multiple_of(shard.settings.reports(REPEAT_REPORTS));
    if sizes != *last_sent || is_due || sizes.0.iter().any(|size| size.wants_snapshot) {
        for node in shard.io.peers.nodes().collect::<Vec<_>>() {
            shard.io.peers.send_frame(node, |out| sizes.append_frame(out));
        }
    }
    *last_sent = sizes;
}

/// Sends the sizes of this shard's replicas to a peer that has just connected.
pub(super) fn send_sizes(node: NodeId, shard: &mut ShardPort<'_>) {
    let sizes = sizes(shard);
    shard.io.peers.send_frame(node, |out| sizes.append_frame(out));
}

/// The sizes and the condition of this shard's replicas, as its peers get them.
fn sizes(shard: &ShardPort<'_>) -> StateSizes {
    let sizes = shard.groups.iter().map(|group| {
        let is_starved = group.is_starved() || group.state.memory.starved_ticks() > 0;
        StateSize {
            applied: group.state.last_applied(),
            data_bytes: group.state.machine().data_bytes(),
            group: group.id().0,
            is_current: group.state.is_serving() && !is_starved,
            is_starved,
            wants_snapshot: wants_snapshot(group, shard),
        }
    });
    StateSizes(sizes.collect())
}

/// Records the sizes of a peer's replicas, and passes its requests for snapshots to the leaders here.
pub(super) fn on_sizes(from: NodeId, sizes: StateSizes, shard: &mut ShardPort<'_>) {
    for size in sizes.0.iter().filter(|size| size.wants_snapshot) {
        if let Some(group) = shard.groups.get_mut(GroupId(size.group)).filter(|group| group.is_leader()) {
            group.snapshots.on_wish(from, group.state.last_applied());
        }
    }
    shard.io.peers.table.record_sizes(from, sizes);
}
