//! The duties of the leader of group 0: it writes the topology, plans moves, and answers operators.
//!
//! ```text
//!   operator's change, or plan(topology, reports, alive) -> next topology
//!      -> compare-and-set of the key in group 0's log -> applied -> adopted -> the operator is answered
//! ```
//! Invariants:
//! - At most one write is in flight.
//! - A write replaces exactly the topology that it was derived from, because it is a compare-and-set.
//! - An operator's change is confirmed or refused based on the state committed after the request arrived. A ReadIndex
//!   ensures that a deposed leader never refuses from stale state.
//! - A node that loses leadership tells the waiting operators so.
//!
//! The next leader needs none of this state.

use std::collections::VecDeque;

use ringraft_net::wire::{AdminRefusal, AdminReply, OperationRef, TransferWish};
use ringraft_raft::{NodeId, ReadContext};
use ringraft_wal::Disk;

use super::super::Shard;
use super::super::board::{LedGroup, NodeBoard};
use crate::group::Group;
use crate::group::writes::Proposal;
use crate::ports::clients::Requester;
use crate::state_machine::TOPOLOGY_KEY;
use crate::topology::{CONTROL_GROUP, ChangeError, GroupReport, PlanBounds, Topology, plan};

/// Limits on concurrent group moves, and on leadership transfers per plan.
const BOUNDS: PlanBounds = PlanBounds { moves_max: 4, transfers_max: 4 };

/// Report intervals between two checks of a pending write.
const WRITE_REPORTS: u32 = 4;

/// Timeout for an operator's change, in report intervals.
const CHANGE_REPORTS: u32 = 10;

/// Limit on pending operator changes.
const CHANGES_MAX: usize = 16;

/// A change of the nodes that an operator requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::shard) enum TopologyChange {
    Add { node: NodeId, addresses: Vec<String>, instance: u64 },
    Remove { node: NodeId },
    Replace { old: NodeId, node: NodeId, addresses: Vec<String>, instance: u64 },
}

impl TopologyChange {
    /// The topology after this change; `None` if the change is already in effect.
    fn apply(&self, topology: &Topology) -> Result<Option<Topology>, ChangeError> {
        match self {
            Self::Add { node, addresses, instance } => topology.add(*node, addresses, *instance),
            Self::Remove { node } => topology.remove(*node),
            Self::Replace { old, node, addresses, instance } => topology.replace(*old, *node, addresses, *instance),
        }
    }
}

#[derive(Debug)]
struct PendingChange {
    requester: Requester,
    change: TopologyChange,
    /// The ReadIndex that confirms leadership after the request arrived.
    since: Option<ReadContext>,
    ticks_left: u32,
    /// Whether the change has been proposed.
    is_written: bool,
}

/// The pending work of the leader of group 0.
#[derive(Debug, Default)]
pub(super) struct Lead {
    changes: VecDeque<PendingChange>,
    write: Option<TopologyWrite>,
}

/// A topology write in flight.
#[derive(Debug)]
struct TopologyWrite {
    /// The stored value that it replaces.
    before: Option<Vec<u8>>,
    ticks_left: u32,
}

impl<D: Disk> Shard<D> {
    /// Handles an operator's request to change the nodes.
    pub(in crate::shard) fn change_nodes(&mut self, change: TopologyChange, requester: Requester) {
        let group = CONTROL_GROUP.0;
        let leads = self.groups.get(CONTROL_GROUP).is_some_and(|replica| replica.is_leader()) && !self.stopping;
        let reply = if self.settings.shard != 0 {
            AdminReply::Moved { group, shard: 0 }
        } else if !leads {
            AdminReply::NotLeader { group, leader: self.leader_hint(CONTROL_GROUP) }
        } else if let Some(message) = self.contradiction(&change) {
            AdminReply::Refused { code: AdminRefusal::NotAllowed, message }
        } else if self.control.lead.changes.len() >= CHANGES_MAX {
            let message = format!("{CHANGES_MAX} node changes are already in progress; try again later");
            AdminReply::Refused { code: AdminRefusal::Pending, message }
        } else {
            let ticks_left = CHANGE_REPORTS * self.settings.report_ticks.max(1);
            return self.control.lead.changes.push_back(PendingChange {
                requester,
                change,
                since: None,
                ticks_left,
                is_written: false,
            });
        };
        self.io.reply_admin(requester, &reply);
    }

    /// The refusal for an `Add` whose instance differs from the one that the member introduced itself with.
    fn contradiction(&self, change: &TopologyChange) -> Option<String> {
        let TopologyChange::Add { node, instance: instance @ 1.., .. } = change else { return None };
        let known = self.founding.introductions().contradicts(node.0, *instance)?;
        Some(format!(
            "node {node} uses another data directory (instance {known}, not {instance}): if that one is lost, let a new node \
             with an id of its own take the place of this one (ringraft join --replace {node})"
        ))
    }

    /// The reply to a topology request.
    pub(in crate::shard) fn topology_reply(&self) -> AdminReply {
        let text = String::from_utf8_lossy(&self.settings.topology.encode()).into_owned();
        AdminReply::Topology { text, shared: self.settings.shared.as_ref().clone() }
    }

    /// Does the work of the leader of group 0. Shard 0 calls it on each tick.
    pub(super) fn lead_cluster(&mut self, board: &mut NodeBoard) {
        let leads = self.groups.get(CONTROL_GROUP).is_some_and(Group::has_taken_over);
        if !leads || self.stopping {
            self.control.lead.write = None;
            let is_leader = self.groups.get(CONTROL_GROUP).is_some_and(|replica| replica.is_leader());
            if !is_leader || self.stopping {
                self.give_changes_up();
            }
            return;
        }
        self.settle_write();
        self.settle_changes();
        if self.control.lead.write.is_some() {
            return;
        }
        let topology = self.settings.topology.clone();
        if self.control.stored.is_none() {
            return self.write_topology(&topology); // a brand-new cluster
        }
        if let Some(next) = self.next_change() {
            self.control.lead.changes.front_mut().into_iter().for_each(|first| first.is_written = true);
            return self.write_topology(&next);
        }
        if self.is_report_due() {
            self.plan_step(board);
        }
    }

    /// Allows the next write once the pending one is applied, superseded or lost. A write that is in the log but not
    /// committed keeps blocking further ones.
    fn settle_write(&mut self) {
        let Some(write) = &mut self.control.lead.write else { return };
        write.ticks_left = write.ticks_left.saturating_sub(1);
        if write.ticks_left == 0 {
            write.ticks_left = WRITE_REPORTS * self.settings.report_ticks.max(1);
            let control = self.groups.get(CONTROL_GROUP);
            if control.is_some_and(|replica| replica.writes.contains(Requester::NOBODY)) {
                return;
            }
            self.control.lead.write = None;
        } else if write.before != self.control.stored {
            self.control.lead.write = None;
        }
    }

    /// Answers the operators whose change is in effect, was refused, or timed out.
    fn settle_changes(&mut self) {
        let topology = self.settings.topology.clone();
        let seen = self.control.read_at;
        for mut pending in std::mem::take(&mut self.control.lead.changes) {
            pending.ticks_left = pending.ticks_left.saturating_sub(1);
            let control = self.groups.get_mut(CONTROL_GROUP);
            let is_followed =
                control.is_some_and(|replica| replica.confirm_state(&mut pending.since, seen, &mut self.io));
            let is_known = is_followed && self.control.stored.is_some();
            let reply = match pending.change.apply(&topology) {
                Ok(None) if is_known => self.topology_reply(),
                Err(error) if is_known => {
                    AdminReply::Refused { code: AdminRefusal::NotAllowed, message: error.to_string() }
                }
                _ if pending.ticks_left == 0 => {
                    let message =
                        "the change was not committed in time; ask what became of it, and again if it did not";
                    AdminReply::Refused { code: AdminRefusal::TimedOut, message: String::from(message) }
                }
                Ok(Some(next)) if is_known && next.encode().len() > self.settings.limits.value_bytes_max as usize => {
                    let message = "the topology would be longer than value_bytes_max: remove nodes first";
                    AdminReply::Refused { code: AdminRefusal::NotAllowed, message: String::from(message) }
                }
                _ => {
                    self.control.lead.changes.push_back(pending);
                    continue;
                }
            };
            self.io.reply_admin(pending.requester, &reply);
        }
    }

    fn next_change(&self) -> Option<Topology> {
        let first = self.control.lead.changes.front()?;
        first.change.apply(&self.settings.topology).ok().flatten()
    }

    /// Fails all pending changes. The next leader may still commit those that are in the log.
    fn give_changes_up(&mut self) {
        let leader = self.leader_hint(CONTROL_GROUP);
        for pending in std::mem::take(&mut self.control.lead.changes) {
            let reply = if pending.is_written {
                let message = "this node leads no more; the change may still be made: ask again";
                AdminReply::Refused { code: AdminRefusal::TimedOut, message: String::from(message) }
            } else {
                AdminReply::NotLeader { group: CONTROL_GROUP.0, leader }
            };
            self.io.reply_admin(pending.requester, &reply);
        }
    }

    /// Plans and starts the next step toward the placement given by the ring.
    fn plan_step(&mut self, board: &mut NodeBoard) {
        let elsewhere = board.known().values().filter(|led| led.leader != self.settings.node);
        let reports: Vec<GroupReport> = board.led().chain(elsewhere).filter_map(LedGroup::report).collect();
        let planned = plan(&self.settings.topology, &reports, &self.alive(), BOUNDS);
        for transfer in planned.transfers {
            if transfer.from == self.settings.node {
                board.request_transfer(transfer.group, transfer.to);
            } else {
                let request = TransferWish { group: transfer.group.0, to: transfer.to.0 };
                self.io.peers.send_transfer_request(transfer.from, request);
            }
        }
        if let Some(next) = planned.next {
            self.write_topology(&next);
        }
    }

    /// Proposes a topology to replace the one in group 0. There is no reply: the result is read from the state machine
    /// after the entry is applied.
    fn write_topology(&mut self, next: &Topology) {
        let value = next.encode();
        if value.len() > self.settings.limits.value_bytes_max as usize {
            return; // oversized changes are refused earlier; a plan adds only a few digits
        }
        let before = self.control.stored.clone();
        self.write_control_key(Requester::NOBODY, TOPOLOGY_KEY, before.as_deref(), &value);
        let ticks_left = WRITE_REPORTS * self.settings.report_ticks.max(1);
        self.control.lead.write = Some(TopologyWrite { before, ticks_left });
    }

    /// Proposes a compare-and-set of a reserved key. The reply is discarded.
    pub(super) fn write_control_key(&mut self, requester: Requester, key: &[u8], before: Option<&[u8]>, value: &[u8]) {
        let operation = OperationRef::CompareAndSet { key, expected: before, value };
        if let Some(replica) = self.groups.get_mut(CONTROL_GROUP) {
            replica.writes.push(Proposal::own(operation, requester, self.io.now_us));
        }
    }
}
