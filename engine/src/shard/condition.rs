//! Collects what the parts of a shard have found into its condition, and tells the peers. `crate::verdict` has the design.
//!
//! Invariant: the peers hear of a change in the tick that finds it, and before any handover that it causes.

use ringraft_net::condition::{Condition, Reason};
use ringraft_net::wire::{CONDITION_SINCE, append_condition};
use ringraft_raft::NodeId;

use super::port::{ShardPort, port};
use super::{Shard, leading};
use crate::verdict::Verdict;

/// The report intervals (seconds) for which a shard stays short after a shortage. Otherwise nodes that are all nearly
/// full would keep passing the groups around.
const SHORT_REPORTS: u64 = 5;
/// For this many report intervals after the start, a replica counts as applying even if it has no leader.
const YOUNG_REPORTS: u64 = 3;

/// What the exchanges with the node's other shards have shown.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) is_drained: bool,
    short_until_tick: u64,
}

/// Takes what a peer says of itself.
pub(super) fn on_condition(from: NodeId, condition: Condition, shard: &mut ShardPort<'_>) {
    let table = &mut shard.io.peers.table;
    let could_lead = table.verdict(from).may_lead();
    table.record_condition(from, condition);

    // The peer has ranked itself anew. Two nodes that each ranked themselves first would split the vote.
    if !could_lead && table.verdict(from).may_lead() {
        leading::order_successors(shard);
    }
}

impl Shard {
    /// Notes that the disk is full, or that writes have waited long for memory.
    pub(super) fn note_shortage(&mut self) {
        self.findings.short_until_tick = self.ticks + self.settings.reports(SHORT_REPORTS);
    }

    /// On each tick: collects the condition, and acts on it.
    pub(super) fn follow_condition(&mut self) {
        let is_due = self.settings.is_report_due(self.ticks);
        let condition = self.collect_condition();
        let before = std::mem::replace(&mut self.io.peers.table.own_condition, condition);

        // A full link drops frames, so the condition is repeated.
        let has_changed = condition != before;
        if has_changed || is_due {
            for node in self.io.peers.nodes().collect::<Vec<_>>() {
                self.tell_condition(node);
            }
        }

        // In a rolling restart the next node stops as soon as this one has caught up, so nobody may wait for a report.
        let verdict = Verdict::of(condition);
        if verdict.may_lead() && !Verdict::of(before).may_lead() {
            self.resources.report(&self.speed, &mut port!(self));
            leading::order_successors(&mut port!(self));
        }

        // The successor of a node that stops may decline or die, so that handover is tried in every tick.
        if let Some(reason) = verdict.gives_up
            && (has_changed || is_due || self.stopping)
        {
            leading::give_up_all(reason.into(), &mut port!(self));
        }
    }

    pub(super) fn tell_condition(&mut self, node: NodeId) {
        let condition = self.io.peers.table.own_condition;
        self.io.peers.send_since(CONDITION_SINCE, node, |out| append_condition(out, condition));
    }

    fn collect_condition(&self) -> Condition {
        let is_short = self.ticks < self.findings.short_until_tick;
        let is_applying = self.is_applying();
        let takes_no_bytes = self.io.capacity.health().credit_bytes == 0;

        let found = Condition::of([
            (Reason::Stalled, self.stall.is_stalled()),
            (Reason::Stopping, self.stopping),
            (Reason::ToldToStop, self.control.is_stopping),
            (Reason::Drained, self.findings.is_drained),
            (Reason::Full, self.is_full()),
            (Reason::Short, is_short),
            (Reason::Choked, takes_no_bytes && (is_short || is_applying)),
            (Reason::Applying, is_applying),
            (Reason::Repairing, self.repair.is_under_way()),
            (Reason::LacksLog, !self.has_usable_log()),
            (Reason::Newcomer, self.founding.is_newcomer()),
            (Reason::LastResort, self.settings.leader_priority == 0),
        ]);
        found | self.speed.condition(&self.settings)
    }

    /// Whether the kernel has denied the log a file, or the data has all the space that it may have.
    pub(super) fn is_full(&self) -> bool {
        self.is_disk_full() || self.io.capacity.health().free_space_bytes <= 0
    }

    fn is_applying(&self) -> bool {
        // A shard learns only after its first tick whether the node is drained, so it must not look fit before.
        if self.ticks < 2 {
            return true;
        }

        // A look at all replicas is worth each tick only while it may find that they are done.
        let was_applying = self.io.peers.table.own_condition.has(Reason::Applying);
        if !was_applying && !self.settings.is_report_due(self.ticks) {
            return false;
        }

        let is_young = self.ticks <= self.settings.reports(YOUNG_REPORTS);
        self.groups.iter().any(|group| !group.state.is_serving() && (is_young || group.core().leader().is_some()))
    }
}
