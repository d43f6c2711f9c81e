//! Deliberate changes of a group's leader (thesis 3.10). The core runs the protocol; this part picks the successor.
//!
//! It may look at the links to the peers. It sends nothing itself, and cannot make a node lead: the successor still needs
//! the votes of a quorum.
//! A leader is *unfit* if its shard is full, slow or drained. A leader that an operator has chosen is *pinned*: it
//! ignores the cluster's preferred leader until it is deposed or unfit.
//! A leader that has taken over to *rescue* a stranded replica (`shard/resources/stranded.rs`) keeps the group until that
//! replica has its snapshot, even if it is unfit or another node is preferred. Another leader would begin the snapshot anew.
//! Invariant: at most one operator waits here, and gets one reply within two election timeouts. The time does not
//! run while the disk is stalled, because the shard then does not tick its groups.

use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_raft::{GroupId, NodeId, ProgressState, RaftCore, Role, TransferError};

use crate::ports::clients::Requester;
use crate::ports::peers::Peers;

/// After a failed attempt to hand over, an unfit leader waits this many election timeouts until the next one.
const UNFIT_PAUSE_ELECTIONS: u32 = 4;

/// A leader begins at most one handover to a preferred node in this many election timeouts, because a handover that
/// fails blocks writes for one election timeout.
const PREFER_PAUSE_ELECTIONS: u32 = 3;

/// An operator's transfer may take this many election timeouts.
const TRANSFER_ELECTIONS: u32 = 2;

/// A change of the leader that the node wants.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LeaderChange {
    /// Start an election here at once.
    Campaign,
    /// Elect another leader without waiting for the timeout, because the leader's process has ended.
    Replace,
    /// Hand over to the best reachable voter that was not asked yet, because the node stops.
    HandOver,
    /// Hand over to a voter that is fit to lead, because this one is full, slow or drained. If that fails, keep leading.
    /// The transfer fails only when an election timeout passes without a commit.
    Relieve,
    /// Step down at once, because the disk has stalled (etcd #15247), or this leader cannot commit.
    /// A reachable voter is asked to start an election.
    StepDown,
    /// Ask the best voter to start an election at once, because this node receives nothing, or its round trips are longer
    /// than an election. Writes that are not committed get an unknown outcome. If that fails, keep leading.
    Nominate,
    /// Hand over to the node that the cluster prefers, if that node keeps up.
    Prefer(NodeId),
    /// Hand over to this voter, because this node has no memory to apply the log.
    MakeWay(NodeId),
    /// Hand over to this voter if it keeps up, because it reaches a replica that needs a leader to free its log, and this
    /// leader does not (`shard/resources/stranded.rs`).
    ReachStranded(NodeId),
}

/// An operator who waits for another node to lead.
#[derive(Clone, Copy, Debug)]
struct PendingTransfer {
    requester: Requester,
    to: NodeId,
    ticks_left: u32,
}

/// The stranded replica for which this one takes over.
#[derive(Clone, Copy, Debug)]
struct Rescue {
    node: NodeId,
    /// The ticks that are left to win the election and begin a snapshot. After them, the rescue ends as soon as no snapshot
    /// is being sent to `node`, also if one has failed.
    ticks_left: u32,
}

/// The leadership transfers of one replica.
#[derive(Debug)]
pub(crate) struct Leadership {
    group: GroupId,
    /// The voters that this leader has asked to take over, the latest last.
    asked: Vec<NodeId>,
    pending: Option<PendingTransfer>,
    /// Whether this replica led at its last change of role.
    leads: bool,
    /// How to hand over, if the shard was found to be full, slow or drained since the last tick.
    relief: Option<LeaderChange>,
    /// The ticks until being unfit may cause the next handover.
    unfit_pause_ticks: u32,
    /// The ticks until this leader follows a preference again.
    prefer_pause_ticks: u32,
    is_pinned: bool,
    /// If this replica wins an election within this many ticks, an operator has chosen it, and it is pinned.
    chosen_ticks: u32,
    rescue: Option<Rescue>,
}

impl Leadership {
    pub(super) fn new(group: GroupId) -> Self {
        Self {
            group,
            asked: Vec::new(),
            pending: None,
            leads: false,
            relief: None,
            unfit_pause_ticks: 0,
            prefer_pause_ticks: 0,
            is_pinned: false,
            chosen_ticks: 0,
            rescue: None,
        }
    }

    pub(super) fn on_elected(&mut self) {
        self.asked = Vec::new();
        self.unfit_pause_ticks = 0;
        self.prefer_pause_ticks = 0;
        self.leads = true;
        self.is_pinned = std::mem::take(&mut self.chosen_ticks) > 0;
    }

    pub(crate) fn is_pinned(&self) -> bool {
        self.leads && self.is_pinned
    }

    pub(super) fn expect_pin(&mut self, core: &RaftCore) {
        self.chosen_ticks = TRANSFER_ELECTIONS * core.config().election_ticks_max;
    }

    /// Notes that this follower has asked for the leadership, because only it reaches the stranded replica on `node`.
    pub(super) fn expect_rescue(&mut self, node: NodeId, core: &RaftCore) {
        self.rescue = Some(Rescue { node, ticks_left: TRANSFER_ELECTIONS * core.config().election_ticks_max });
    }

    /// Pins this leader or lifts its pin, and returns the reply for the operator.
    pub(super) fn set_pinned(&mut self, is_pinned: bool, core: &RaftCore) -> AdminReply {
        let group = self.group.0;
        if core.role() != Role::Leader {
            return AdminReply::NotLeader { group, leader: core.leader().map(|node| node.0) };
        }
        if is_pinned && core.transfer_target().is_some() {
            return under_way(group);
        }
        self.is_pinned = is_pinned;
        AdminReply::Transferred { group, leader: core.config().id.0, term: core.term() }
    }

    /// Notes that this replica does not lead. Returns whether it has just lost the leadership, other than by a transfer
    /// that the cluster or an operator asked for.
    pub(super) fn on_deposed(&mut self) -> bool {
        std::mem::take(&mut self.leads) && self.prefer_pause_ticks == 0 && self.pending.is_none()
    }

    /// Notes that the shard is slow or drained, or that a write was refused because its disk is full.
    pub(crate) fn on_unfit(&mut self) {
        self.relief.get_or_insert(LeaderChange::Relieve);
        self.is_pinned = false;
    }

    /// Notes that the shard's link is so slow that an election takes less time than committing the entries that wait.
    pub(crate) fn on_far_too_slow(&mut self) {
        self.relief = Some(LeaderChange::Nominate);
        self.is_pinned = false;
    }

    /// Lets a node that begins to stop ask every voter once more.
    pub(crate) fn on_stop(&mut self) {
        self.asked.clear();
    }

    /// Whether no transfer is in progress or planned.
    pub(super) fn is_idle(&self, core: &RaftCore) -> bool {
        let pauses = self.unfit_pause_ticks > 0 || (self.prefer_pause_ticks > 0 && core.role() == Role::Leader);
        self.relief.is_none()
            && !pauses
            && self.chosen_ticks == 0
            && self.rescue.is_none()
            && self.pending.is_none()
            && core.transfer_target().is_none()
    }

    /// Counts one tick. Returns how to hand over, if the shard is unfit. Writes wait during a handover,
    /// so it is tried only now and then.
    pub(super) fn tick(&mut self, core: &RaftCore) -> Option<LeaderChange> {
        if let Some(pending) = &mut self.pending {
            pending.ticks_left = pending.ticks_left.saturating_sub(1);
        }
        if core.transfer_target().is_none() {
            self.unfit_pause_ticks = self.unfit_pause_ticks.saturating_sub(1);
        }
        self.prefer_pause_ticks = self.prefer_pause_ticks.saturating_sub(1);
        self.chosen_ticks = self.chosen_ticks.saturating_sub(1);
        if let Some(rescue) = &mut self.rescue {
            rescue.ticks_left = rescue.ticks_left.saturating_sub(1);
            if rescue.ticks_left == 0 && !is_in_state(rescue.node, ProgressState::Snapshot, core) {
                self.rescue = None;
            }
        }
        self.relief.take().filter(|_| self.unfit_pause_ticks == 0)
    }

    /// Asks the core for a change. Returns whether the core has started it.
    pub(super) fn start(&mut self, change: LeaderChange, core: &mut RaftCore, peers: &Peers) -> bool {
        let successors = successors(core, peers);
        match change {
            LeaderChange::Relieve | LeaderChange::Prefer(_) | LeaderChange::ReachStranded(_)
                if self.rescue.is_some() =>
            {
                return false;
            }
            LeaderChange::Campaign => core.campaign(),
            LeaderChange::Replace => core.give_up_leader(),
            LeaderChange::StepDown => match successors.first() {
                Some(successor) => core.step_down_for(*successor),
                None => core.step_down(),
            },
            LeaderChange::Nominate => {
                // An election is of use only if the others can hold it among themselves.
                let have_quorum = core.membership().has_quorum(|voter| successors.contains(&voter));
                let able = successors.into_iter().filter(|node| peers.table.may_lead(*node).if_needed);
                let Some(to) = self.next_to_ask(able).filter(|_| have_quorum) else { return false };
                core.nominate(to);
                self.note_asked(to, core);
            }
            LeaderChange::HandOver | LeaderChange::Relieve => {
                let stops = matches!(change, LeaderChange::HandOver);
                let able = |node: &NodeId| {
                    if stops { !self.asked.contains(node) } else { peers.table.may_lead(*node).if_needed }
                };
                let Some(to) = self.next_to_ask(successors.into_iter().filter(able)) else { return false };
                if core.transfer_leadership(to).is_err() {
                    return false;
                }
                if !stops {
                    core.let_transfer_wait_for_backlog();
                }
                self.note_asked(to, core);
            }
            LeaderChange::MakeWay(to) => {
                if self.unfit_pause_ticks > 0 || core.transfer_leadership(to).is_err() {
                    return false;
                }
                self.unfit_pause_ticks = core.config().election_ticks_max;
            }
            LeaderChange::ReachStranded(to) => {
                if self.unfit_pause_ticks > 0 || !is_in_state(to, ProgressState::Replicate, core) {
                    return false;
                }
                // A voter that has failed to take over is passed over once, so that another one gets its turn.
                if self.asked.pop_if(|asked| *asked == to).is_some() || core.transfer_leadership(to).is_err() {
                    return false;
                }
                core.let_transfer_wait_for_backlog();
                self.note_asked(to, core);
            }
            LeaderChange::Prefer(to) => {
                // The cluster repeats its preference, and a leader takes no requests during a transfer. So a node that
                // accepts no entries, for example because its disk has stalled, is not asked. In an idle group such a node
                // seems to keep up, so a pause lets writes through between two attempts.
                let is_fit = peers.table.may_lead(to).for_balance;
                let is_able = successors.contains(&to) && is_in_state(to, ProgressState::Replicate, core) && is_fit;
                let is_possible = is_able && !self.is_pinned && core.transfer_target().is_none();
                if !is_possible || self.prefer_pause_ticks > 0 || core.transfer_leadership(to).is_err() {
                    return false;
                }
                self.prefer_pause_ticks = PREFER_PAUSE_ELECTIONS * core.config().election_ticks_max;
            }
        }
        true
    }

    /// The first of these voters that was not asked to take over yet, or else the one that was asked longest ago.
    fn next_to_ask(&self, voters: impl Iterator<Item = NodeId>) -> Option<NodeId> {
        voters.min_by_key(|voter| self.asked.iter().position(|asked| asked == voter))
    }

    /// Notes that `voter` was asked to take over, and begins the pause before the next attempt.
    fn note_asked(&mut self, voter: NodeId, core: &RaftCore) {
        self.asked.retain(|asked| *asked != voter);
        self.asked.push(voter);
        self.unfit_pause_ticks = UNFIT_PAUSE_ELECTIONS * core.config().election_ticks_max;
    }

    /// Starts a transfer to another node for an operator, and returns the successor. If `to` is 0, it prefers voters
    /// that are fit to lead, and among them the longest log.
    ///
    /// # Errors
    /// The refusal or redirection for the operator.
    pub(super) fn start_transfer(
        &mut self,
        to: u64,
        requester: Requester,
        core: &mut RaftCore,
        peers: &Peers,
    ) -> Result<NodeId, AdminReply> {
        let (group, me) = (self.group.0, core.config().id);
        if core.role() != Role::Leader {
            return Err(AdminReply::NotLeader { group, leader: core.leader().map(|node| node.0) });
        }
        let targets = successors(core, peers);
        let target = if to == 0 { targets.first().copied() } else { Some(NodeId(to)) };
        if let Some(target) = target
            && !core.membership().is_voter(target)
        {
            let voters: Vec<String> = core.membership().voters().iter().map(ToString::to_string).collect();
            let message = format!("node {target} has no vote in group {group}; voters are {}", voters.join(", "));
            return Err(AdminReply::Refused { code: AdminRefusal::NotAVoter, message });
        }
        let Some(target) = target.filter(|target| targets.contains(target)) else {
            let whom = if to == 0 { String::from("any other voter") } else { format!("node {to}") };
            let message = format!("node {me}, which leads group {group}, has no connection to {whom}");
            return Err(AdminReply::Refused { code: AdminRefusal::Unreachable, message });
        };
        match core.transfer_leadership(target) {
            Ok(()) => {}
            Err(TransferError::NotLeader { leader }) => {
                return Err(AdminReply::NotLeader { group, leader: leader.map(|node| node.0) });
            }
            Err(TransferError::NotAVoter) => {
                let message = format!("node {target} has no vote in group {group}");
                return Err(AdminReply::Refused { code: AdminRefusal::NotAVoter, message });
            }
            Err(TransferError::Pending) => return Err(under_way(group)),
        }
        let ticks_left = TRANSFER_ELECTIONS * core.config().election_ticks_max;
        self.pending = Some(PendingTransfer { requester, to: target, ticks_left });
        Ok(target)
    }

    /// The reply for the waiting operator, as soon as the result of the transfer is known.
    pub(super) fn take_result(&mut self, core: &RaftCore) -> Option<(Requester, AdminReply)> {
        let PendingTransfer { requester, to, ticks_left } = self.pending?;
        let (group, leads) = (self.group.0, core.role() == Role::Leader);
        let is_aborted = leads && core.transfer_target().is_none();
        let reply = match core.leader() {
            Some(leader) if leader == to => AdminReply::Transferred { group, leader: to.0, term: core.term() },
            Some(leader) if !leads => {
                let message = format!("node {} became leader of group {group} instead of node {}", leader.0, to.0);
                AdminReply::Refused { code: AdminRefusal::OtherLeader, message }
            }
            _ if is_aborted || ticks_left == 0 => {
                let rest = if is_aborted { "the old leader still leads" } else { "no new leader is known here" };
                let message = format!("node {} did not take over group {group} in time; {rest}", to.0);
                AdminReply::Refused { code: AdminRefusal::TimedOut, message }
            }
            _ => return None,
        };
        self.pending = None;
        Some((requester, reply))
    }

    /// The reply for the waiting operator when the node drops this replica.
    pub(super) fn close(&mut self) -> Option<(Requester, AdminReply)> {
        Some((self.pending.take()?.requester, AdminReply::NotLeader { group: self.group.0, leader: None }))
    }
}

/// Whether this replica leads, and its replication to `member` is in the state `wanted`.
fn is_in_state(member: NodeId, wanted: ProgressState, core: &RaftCore) -> bool {
    core.progress().any(|(node, _, _, state)| node == member && state == wanted)
}

fn under_way(group: u32) -> AdminReply {
    let message = format!("leadership of group {group} is already being transferred; try again later");
    AdminReply::Refused { code: AdminRefusal::Pending, message }
}

/// The other voters that have a link: the least reluctant first, and among equals the longest log.
/// The list is empty unless this replica leads.
pub(super) fn successors(core: &RaftCore, peers: &Peers) -> Vec<NodeId> {
    let voters = core.progress().filter(|(node, ..)| core.membership().is_voter(*node));
    let mut reachable: Vec<_> = voters.filter(|(node, ..)| peers.is_connected(*node)).collect();
    reachable.sort_unstable_by_key(|(node, match_index, ..)| {
        (peers.table.reluctance(*node), std::cmp::Reverse(*match_index), *node)
    });
    reachable.into_iter().map(|(node, ..)| node).collect()
}
