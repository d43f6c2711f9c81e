//! The leader of group 0 decides that a group moves: it plans (`topology/controller.rs`), writes the topology, and
//! answers operators.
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
//! - A change that could hurt is written only after `topology/check.rs` has passed it.
//! - A node that loses leadership notifies the waiting operators.
//!
//! The next leader needs none of this state. It has its own record of the absences, which every node keeps.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ringraft_net::wire::{AdminRefusal, AdminReply, OperationRef, TransferWish, wildcard_problem, zone_doubts};
use ringraft_raft::{NodeId, ReadContext};

use super::attendance;
use super::gossip::Gossip;
use super::leaders::Leaders;
use super::placing::placement_rules;
use crate::group::Group;
use crate::group::writes::Proposal;
use crate::ports::clients::Requester;
use crate::ports::fatal::Fatal;
use crate::ports::io::Handled;
use crate::ports::warnings::Warnings;
use crate::shard::board::{LedGroup, NodeBoard};
use crate::shard::groups::Groups;
use crate::shard::lifecycle::introductions::Introductions;
use crate::shard::port::ShardPort;
use crate::shard::settings::ShardSettings;
use crate::state_machine::TOPOLOGY_KEY;
use crate::topology::{
    Absences, Balance, CONTROL_GROUP, ChangeError, GroupReport, LeaderRules, LiveNode, Outlook, PlacementRules,
    PlanBounds, Topology, check_change, outlook, plan_around, unrest,
};

/// This many groups may move at once, or one for each shard if that is more. The shards of a node share one pace for
/// their snapshots, so more moves do not load its disk or its network more.
const MOVES_MIN: usize = 4;

/// Limit on leadership transfers per plan.
const TRANSFERS_MAX: usize = 4;

/// Report intervals between two checks of a pending write.
const WRITE_REPORTS: u64 = 4;

/// Timeout for an operator's change, in report intervals.
const CHANGE_REPORTS: u64 = 10;

/// For this many report intervals, a request waits if its answer depends on the other nodes. Within that time every node
/// is dialed again, and reports the sizes that its groups had when the request arrived.
const LISTENING_REPORTS: u64 = 2;

/// Limit on pending operator changes.
const CHANGES_MAX: usize = 16;

/// A change of the nodes that an operator requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::shard) enum TopologyChange {
    Add { node: NodeId, addresses: Vec<String>, instance: u64 },
    Remove { node: NodeId },
    Keep { node: NodeId },
    Replace { old: NodeId, node: NodeId, addresses: Vec<String>, instance: u64 },
    BeginResharding { shards: u16 },
    EndResharding,
    ReplicationFactor { factor: u32 },
}

impl TopologyChange {
    /// The refusal for an `Add` whose instance differs from the one that the member introduced itself with.
    fn contradiction(&self, introductions: &Introductions) -> Option<String> {
        let Self::Add { node, instance: instance @ 1.., .. } = self else { return None };
        let known = introductions.contradicts(node.0, *instance)?;
        Some(format!(
            "node {node} uses another data directory (instance {known}, not {instance}): if that one is lost, replace \
             this node with one that has a new id (ringraft join --replace {node})"
        ))
    }

    /// Whether the change takes replicas from nodes, or gives groups more. One that only adds a node, or takes a removal
    /// back, is never refused: it may be the way out.
    fn needs_check(&self) -> bool {
        matches!(self, Self::Remove { .. } | Self::Replace { .. } | Self::ReplicationFactor { .. })
    }

    /// The topology after this change; `None` if the change is already in effect.
    fn apply(&self, topology: &Topology) -> Result<Option<Topology>, ChangeError> {
        match self {
            Self::Add { node, addresses, instance } => topology.add(*node, addresses, *instance),
            Self::Remove { node } => topology.remove(*node),
            Self::Keep { node } => topology.keep(*node),
            Self::Replace { old, node, addresses, instance } => topology.replace(*old, *node, addresses, *instance),
            Self::BeginResharding { shards } => topology.begin_resharding(*shards),
            Self::EndResharding => topology.end_resharding(),
            Self::ReplicationFactor { factor } => topology.with_replication_factor(*factor),
        }
    }
}

#[derive(Debug)]
struct PendingChange {
    requester: Requester,
    change: TopologyChange,
    /// The ReadIndex that confirms leadership after the request arrived.
    since: Option<ReadContext>,
    ticks_left: u64,
    /// Whether the change has been proposed.
    is_written: bool,
    /// Why the check has not passed it.
    objection: Option<String>,
}

impl PendingChange {
    fn has_listened(&self, settings: &ShardSettings) -> bool {
        self.ticks_left <= settings.reports(CHANGE_REPORTS - LISTENING_REPORTS)
    }
}

/// The topology as group 0 stores it, and the pending work of that group's leader.
#[derive(Debug, Default)]
pub(in crate::shard) struct Lead {
    /// The topology text in the local replica of group 0.
    stored: Option<Vec<u8>>,
    /// `last_applied` of group 0 when it was read.
    read_at: u64,
    changes: VecDeque<PendingChange>,
    write: Option<TopologyWrite>,
    /// Whether the cluster was healthy enough to change the number of shards at this leader's last plan. The error says
    /// why not.
    fitness: Option<Result<(), String>>,
    absences: Absences,
    /// What was left to do at this leader's last plan.
    pub(super) outlook: Option<Outlook>,
    /// The nodes that ran with other shared settings, such as `shards`, at the last attempt to link.
    pub(in crate::shard) differing: BTreeSet<NodeId>,
}

/// A topology write in flight.
#[derive(Debug)]
struct TopologyWrite {
    /// The stored value that it replaces.
    before: Option<Vec<u8>>,
    ticks_left: u64,
}

impl Lead {
    /// Reads the topology from group 0 if new entries were applied. Returns it if the shard must adopt it.
    pub(in crate::shard) fn read_topology(&mut self, shard: &mut ShardPort<'_>) -> Option<Topology> {
        let state = &shard.groups.get(CONTROL_GROUP)?.state;
        if std::mem::replace(&mut self.read_at, state.last_applied()) == self.read_at {
            return None;
        }
        let text = state.machine().get(TOPOLOGY_KEY);
        if text == self.stored.as_deref() {
            return None;
        }
        self.stored = text.map(<[u8]>::to_vec);
        let decoded = shard.settings.decode(text?);
        decoded.map_err(|error| shard.io.storage.fail(Fatal::Topology(error.to_string()))).ok()?
    }

    /// Takes an operator's request to change the nodes.
    pub(super) fn change_nodes(
        &mut self,
        change: TopologyChange,
        requester: Requester,
        introductions: &Introductions,
        shard: &ShardPort<'_>,
    ) -> Handled {
        let settings = shard.settings;
        if let Some(message) = change.contradiction(introductions) {
            return Handled::Now(AdminReply::Refused { code: AdminRefusal::NotAllowed, message });
        }
        if matches!(change, TopologyChange::BeginResharding { .. })
            && matches!(change.apply(&settings.topology), Ok(Some(_)))
            && let Err(cause) = self.fitness.clone().unwrap_or_else(|| Err(String::from("group 0 has a new leader")))
        {
            let message = format!("the number of shards changes only while all nodes are healthy, but {cause}");
            return Handled::Now(AdminReply::Refused { code: AdminRefusal::Pending, message });
        }

        if self.changes.len() >= CHANGES_MAX {
            let message = format!("{CHANGES_MAX} node changes are already in progress; try again later");
            return Handled::Now(AdminReply::Refused { code: AdminRefusal::Pending, message });
        }
        let ticks_left = settings.reports(CHANGE_REPORTS);
        let pending = PendingChange { requester, change, since: None, ticks_left, is_written: false, objection: None };
        self.changes.push_back(pending);
        Handled::Later
    }

    /// Does the work of the leader of group 0. Shard 0 calls it on each tick.
    pub(super) fn tick(
        &mut self,
        board: &mut NodeBoard,
        gossip: &Gossip,
        leaders: &Leaders,
        shard: &mut ShardPort<'_>,
    ) {
        let is_report_due = shard.settings.is_report_due(shard.ticks);
        if is_report_due {
            attendance::observe(&mut self.absences, board.known(), gossip, shard);
        }

        let leads = shard.groups.get(CONTROL_GROUP).is_some_and(Group::has_taken_over);
        if !leads || shard.stopping {
            self.write = None;
            self.fitness = None;
            self.outlook = None;
            let is_leader = shard.groups.get(CONTROL_GROUP).is_some_and(|replica| replica.is_leader());
            if !is_leader || shard.stopping {
                self.abandon_changes(leaders.hint(CONTROL_GROUP, shard.settings, shard.groups), shard);
            }
            return;
        }
        self.settle_write(shard);
        self.settle_changes(shard);
        if self.write.is_some() {
            return;
        }
        let topology = shard.settings.topology.clone();
        if self.stored.is_none() {
            return self.write_topology(&topology, shard); // a brand-new cluster
        }
        if let Some(next) = self.admit_first_change(board, gossip, shard) {
            return self.write_topology(&next, shard);
        }
        if is_report_due {
            self.plan_step(board, gossip, shard);
        }
    }

    /// The topology to write for the oldest change of an operator, if that may be made now.
    fn admit_first_change(&mut self, board: &NodeBoard, gossip: &Gossip, shard: &ShardPort<'_>) -> Option<Topology> {
        let topology = &shard.settings.topology;
        let first = self.changes.front()?;
        if first.objection.is_some() || self.stranded_by(first, topology).is_some() {
            return None;
        }
        let next = first.change.apply(topology).ok()??;

        let mut objection = None;
        if first.change.needs_check() {
            if !first.has_listened(shard.settings) {
                return None;
            }
            let reports = group_reports(board, shard.settings);
            let working = attendance::working(gossip, shard);
            let placing = placement_rules(gossip, &self.absences, shard);
            objection = check_change(topology, &next, &reports, &working, &placing).err();
        }

        let first = self.changes.front_mut()?;
        first.objection = objection;
        if first.objection.is_some() {
            return None;
        }
        first.is_written = true;
        Some(next)
    }

    /// A running node that this change would cut off.
    fn stranded_by(&self, pending: &PendingChange, topology: &Topology) -> Option<NodeId> {
        let ends = pending.change == TopologyChange::EndResharding && !pending.is_written;
        self.differing.iter().copied().find(|node| ends && topology.node(*node).is_some())
    }

    /// Allows the next write once the pending one is applied, superseded or lost. A write that is in the log but not
    /// committed keeps blocking further ones.
    fn settle_write(&mut self, shard: &ShardPort<'_>) {
        let Some(write) = &mut self.write else { return };
        write.ticks_left = write.ticks_left.saturating_sub(1);
        if write.ticks_left == 0 {
            write.ticks_left = shard.settings.reports(WRITE_REPORTS);
            let control = shard.groups.get(CONTROL_GROUP);
            if control.is_some_and(|replica| replica.writes.contains(Requester::NOBODY)) {
                return;
            }
            self.write = None;
        } else if write.before != self.stored {
            self.write = None;
        }
    }

    /// Answers the operators whose change is in effect, was refused, or timed out.
    fn settle_changes(&mut self, shard: &mut ShardPort<'_>) {
        let topology = shard.settings.topology.clone();
        let (seen, own) = (self.read_at, shard.settings.node);
        for mut pending in std::mem::take(&mut self.changes) {
            pending.ticks_left = pending.ticks_left.saturating_sub(1);
            let control = shard.groups.get_mut(CONTROL_GROUP);
            let is_followed = control.is_some_and(|replica| replica.confirm_state(&mut pending.since, seen, shard.io));
            let is_known = is_followed && self.stored.is_some();
            let has_waited = pending.has_listened(shard.settings);
            let reply = match pending.change.apply(&topology) {
                Ok(None) if is_known => topology_reply(shard.settings),
                Err(error) if is_known => {
                    AdminReply::Refused { code: AdminRefusal::NotAllowed, message: error.to_string() }
                }
                Ok(Some(_)) if is_known && let Some(message) = pending.objection.take() => {
                    AdminReply::Refused { code: AdminRefusal::NotAllowed, message }
                }
                Ok(Some(_)) if has_waited && let Some(node) = self.stranded_by(&pending, &topology) => {
                    let message = format!(
                        "the running nodes must have the same number first, but the shards of nodes {own} and {node} differ"
                    );
                    AdminReply::Refused { code: AdminRefusal::NotAllowed, message }
                }
                _ if pending.ticks_left == 0 => {
                    let message =
                        "the change was not committed in time; check whether it took effect, and try again if not";
                    AdminReply::Refused { code: AdminRefusal::TimedOut, message: String::from(message) }
                }
                Ok(Some(next)) if is_known && longest_bytes(&next) > shard.settings.limits.value_bytes_max as usize => {
                    let message = "the topology would be longer than value_bytes_max: remove nodes first";
                    AdminReply::Refused { code: AdminRefusal::NotAllowed, message: String::from(message) }
                }
                _ => {
                    self.changes.push_back(pending);
                    continue;
                }
            };
            shard.io.reply_admin(pending.requester, &reply);
        }
    }

    /// Fails all pending changes. The next leader may still commit those that are in the log.
    fn abandon_changes(&mut self, leader: Option<u64>, shard: &mut ShardPort<'_>) {
        for pending in std::mem::take(&mut self.changes) {
            let reply = if pending.is_written {
                let message = "this node is no longer the leader; the change may still take effect: try again";
                AdminReply::Refused { code: AdminRefusal::TimedOut, message: String::from(message) }
            } else {
                AdminReply::NotLeader { group: CONTROL_GROUP.0, leader }
            };
            shard.io.reply_admin(pending.requester, &reply);
        }
    }

    /// Plans and starts the next step toward the wanted placement. What the nodes say of themselves is recorded
    /// before any group moves.
    fn plan_step(&mut self, board: &mut NodeBoard, gossip: &Gossip, shard: &mut ShardPort<'_>) {
        let reports = group_reports(board, shard.settings);
        let table = &shard.io.peers.table;
        let nodes = shard.io.peers.nodes().chain([shard.settings.node]);
        let unfit: Vec<NodeId> = nodes.filter(|node| !table.verdict(*node).may_get_leaders).collect();
        let alive = gossip.alive(shard.ticks, shard.settings);

        // A change of shards moves nothing, and needs only the reports to end, also those of a node whose disk hangs.
        let is_resharding = shard.settings.topology.next_shards().is_some();
        let working = if is_resharding { alive.clone() } else { attendance::working(gossip, shard) };

        let balance = if shard.settings.live.spreads_leaders { Balance::Groups } else { Balance::Shards };
        let rules = LeaderRules { unfit, pins: gossip.pins(board, shard.settings.node) };
        let placing = placement_rules(gossip, &self.absences, shard);

        let moves_max = MOVES_MIN.max(shard.settings.shards.into());
        let bounds = PlanBounds { moves_max, transfers_max: TRANSFERS_MAX };
        let planned = plan_around(&shard.settings.topology, &reports, &working, (&rules, balance), &placing, bounds);
        self.outlook = Some(outlook(&shard.settings.topology, &reports, &working, &placing));

        for transfer in planned.transfers {
            if transfer.from == shard.settings.node {
                board.request_transfer(transfer.group, transfer.to);
            } else {
                let request = TransferWish { group: transfer.group.0, to: transfer.to.0 };
                shard.io.peers.send_transfer_request(transfer.from, request);
            }
        }
        let (topology, peers) = (&shard.settings.topology, &shard.io.peers);
        let unmet = shard.settings.others().find(|node| peers.protocol(*node).is_none());
        let reported = gossip.zones().chain([(shard.settings.node, board.zone.as_str())]);
        let zones: BTreeMap<NodeId, &str> = reported.collect();
        warn_of_doubts(topology, &zones, &alive, &mut shard.io.warnings);
        // Record the first zones only when every node has reported one. With only some of them, groups would move to
        // nodes whose zone is merely not known yet.
        let has_zones = topology.nodes().iter().any(|node| topology.zone(node.id).is_some());
        let is_whole = |next: &Topology| next.nodes().iter().all(|node| next.zone(node.id).is_some());
        let zoned = topology.with_zones(zones.into_iter()).ok().flatten().filter(|next| has_zones || is_whole(next));
        let unmet = unmet.map(|node| format!("there has been no link to node {} yet", node.0));
        self.fitness = Some(unrest(topology, &reports, &alive).or(unmet).map_or(Ok(()), Err));
        if let Some(next) = zoned.or_else(|| with_drains(topology, &placing)).or(planned.next) {
            self.write_topology(&next, shard);
        }
    }

    /// Proposes a topology to replace the one in group 0. There is no reply: the result is read from the state machine
    /// after the entry is applied.
    fn write_topology(&mut self, next: &Topology, shard: &mut ShardPort<'_>) {
        debug_assert!(self.write.is_none(), "at most one write is in flight");
        let value = next.encode();
        if value.len() > shard.settings.limits.value_bytes_max as usize {
            // An operator's change is refused earlier. A plan adds little, but the limit may be just as tight.
            let text =
                format!("no group moves: the next topology has {} bytes, more than value_bytes_max", value.len());
            return shard.io.warnings.state("topology_size", text);
        }
        self.fitness = Some(Err(String::from("nodes or groups are being moved")));
        let before = self.stored.clone();
        let write = OperationRef::CompareAndSet { key: TOPOLOGY_KEY, expected: before.as_deref(), value: &value };
        write_control_key(write, Requester::NOBODY, shard.io.now_us, shard.groups);
        let ticks_left = shard.settings.reports(WRITE_REPORTS);
        self.write = Some(TopologyWrite { before, ticks_left });
    }
}

/// The reports of the groups' leaders. This node's own are newer than those that it has sent.
fn group_reports(board: &NodeBoard, settings: &ShardSettings) -> Vec<GroupReport> {
    let elsewhere = board.known().values().filter(|led| led.leader != settings.node);
    board.led().chain(elsewhere).filter_map(LedGroup::report).collect()
}

/// The topology that records which nodes are drained, if this one does not, and every member could read it.
fn with_drains(topology: &Topology, placing: &PlacementRules) -> Option<Topology> {
    if placing.has_older_member {
        return None;
    }
    topology.with_drained(&placing.drained).ok()?
}

/// Warns of wildcard addresses and of zones that look mistaken, however they came into the cluster.
fn warn_of_doubts(topology: &Topology, zones: &BTreeMap<NodeId, &str>, alive: &[LiveNode], warnings: &mut Warnings) {
    let nodes = topology.nodes();
    if nodes.len() > 1
        && let Some((node, problem)) = nodes.iter().find_map(|node| Some((node.id, wildcard_problem(&node.addresses)?)))
    {
        warnings.state("addresses", format!("{problem}, with `ringraft node move {node}`, or remove that node"));
    }
    let zones: Vec<_> =
        alive.iter().map(|live| (live.node.0, zones.get(&live.node).copied().unwrap_or_default())).collect();
    if let Some(doubt) = zone_doubts(&zones).next() {
        warnings.state("zones", doubt);
    }
}

/// The length of a topology's text, now or after its change of the number of shards.
fn longest_bytes(topology: &Topology) -> usize {
    let later = topology.next_shards().and_then(|shards| topology.clone().with_shards(shards).ok());
    later.iter().chain([topology]).map(|topology| topology.encode().len()).max().unwrap_or(0)
}

/// Proposes a write of a reserved key. The reply is discarded.
pub(super) fn write_control_key(write: OperationRef<'_>, requester: Requester, now_us: u64, groups: &mut Groups) {
    if let Some(replica) = groups.get_mut(CONTROL_GROUP) {
        replica.writes.push(Proposal::own(write, requester, now_us));
    }
}

/// The reply to a topology request.
pub(in crate::shard) fn topology_reply(settings: &ShardSettings) -> AdminReply {
    let text = String::from_utf8_lossy(&settings.topology.encode()).into_owned();
    AdminReply::Topology { text, shared: settings.shared.as_ref().clone() }
}
