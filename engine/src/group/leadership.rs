//! Deliberate changes of a group's leader (thesis 3.10). The core runs the protocol; this part picks the successor.
//!
//! It may look at the links to the peers. It sends nothing itself, and cannot make a node lead: the successor still needs
//! the votes of a quorum.
//! A leader is *unfit* if the verdict on its shard says that it must leave (`crate::verdict`). A leader that an operator
//! has chosen is *pinned*: it ignores the cluster's preferred leader until it is deposed or unfit.
//! A leader that has taken over to *rescue* a stranded replica (`shard/resources/stranded.rs`) keeps the group until that
//! replica has its snapshot, even if it is unfit or another node is preferred. Another leader would begin the snapshot anew.
//! Invariant: at most one operator waits here, and gets one reply within two election timeouts. The time does not
//! run while the disk is stalled, because the shard then does not tick its groups.

use ringraft_net::condition::Reason;
use ringraft_net::wire::{AdminRefusal, AdminReply};
use ringraft_raft::{GroupId, NodeId, ProgressState, RaftCore, Role, TransferError};

use crate::ports::clients::Requester;
use crate::ports::peers::Peers;
use crate::verdict::{Cause, Counts, Departure};

/// After a failed attempt to hand over, an unfit leader waits this many election timeouts until the next one.
const UNFIT_PAUSE_ELECTIONS: u32 = 4;

/// A leader begins at most one handover to a preferred node in this many election timeouts, because a handover that
/// fails blocks writes for one election timeout.
const PREFER_PAUSE_ELECTIONS: u32 = 3;

/// A leader whose log takes nothing begins one handover in this many election timeouts. One that fails lasts for the first
/// of them, and in the other the clients learn that the disk is full.
const FULL_PAUSE_ELECTIONS: u32 = 2;

/// An operator's transfer may take this many election timeouts.
const TRANSFER_ELECTIONS: u32 = 2;

/// A change of the leader that the node wants.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LeaderChange {
    /// Start an election here at once.
    Campaign,
    /// Elect another leader without waiting for the timeout, because the leader's process has ended.
    Replace,
    /// Leave the group to the best other voter, in the way that the cause demands.
    GiveUp(Cause),
    /// Hand over to this voter, if it can take over.
    HandTo(NodeId, Cause),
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
    /// Why this leader has begun its latest attempt to leave, while that lasts.
    cause: Option<Cause>,
    /// The ticks until being unfit may cause the next handover.
    unfit_pause_ticks: u32,
    /// The ticks until a log that takes nothing may cause the next handover.
    full_pause_ticks: u32,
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
            cause: None,
            unfit_pause_ticks: 0,
            full_pause_ticks: 0,
            prefer_pause_ticks: 0,
            is_pinned: false,
            chosen_ticks: 0,
            rescue: None,
        }
    }

    pub(super) fn on_elected(&mut self) {
        self.asked = Vec::new();
        self.cause = None;
        self.unfit_pause_ticks = 0;
        self.full_pause_ticks = 0;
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

    /// Why this replica has tried to leave, if that attempt lasts or has just succeeded.
    pub(super) fn cause(&self) -> Option<Cause> {
        self.cause
    }

    /// Lets a node that begins to stop ask every voter once more.
    pub(crate) fn on_stop(&mut self) {
        self.asked.clear();
    }

    /// Whether no transfer is in progress or planned.
    pub(super) fn is_idle(&self, core: &RaftCore) -> bool {
        let pauses = self.unfit_pause_ticks > 0 || (self.prefer_pause_ticks > 0 && core.role() == Role::Leader);
        !pauses
            && self.full_pause_ticks == 0
            && self.chosen_ticks == 0
            && self.rescue.is_none()
            && self.pending.is_none()
            && core.transfer_target().is_none()
    }

    /// Counts one tick.
    pub(super) fn tick(&mut self, core: &RaftCore) {
        if let Some(pending) = &mut self.pending {
            pending.ticks_left = pending.ticks_left.saturating_sub(1);
        }
        if core.transfer_target().is_none() {
            self.cause = None;
            self.unfit_pause_ticks = self.unfit_pause_ticks.saturating_sub(1);
        }
        self.full_pause_ticks = self.full_pause_ticks.saturating_sub(1);
        self.prefer_pause_ticks = self.prefer_pause_ticks.saturating_sub(1);
        self.chosen_ticks = self.chosen_ticks.saturating_sub(1);
        if let Some(rescue) = &mut self.rescue {
            rescue.ticks_left = rescue.ticks_left.saturating_sub(1);
            if rescue.ticks_left == 0 && !is_in_state(rescue.node, ProgressState::Snapshot, core) {
                self.rescue = None;
            }
        }
    }

    /// Asks the core for a change. Returns whether the core has started it.
    pub(super) fn start(&mut self, change: LeaderChange, core: &mut RaftCore, peers: &Peers) -> bool {
        match change {
            LeaderChange::Campaign => core.campaign(),
            LeaderChange::Replace => core.give_up_leader(),
            LeaderChange::GiveUp(cause) if self.give_up(cause, core, peers) => self.cause = Some(cause),
            LeaderChange::HandTo(to, cause) if self.hand_to(to, cause, core, peers) => self.cause = Some(cause),
            LeaderChange::GiveUp(_) | LeaderChange::HandTo(..) => return false,
        }
        true
    }

    fn give_up(&mut self, cause: Cause, core: &mut RaftCore, peers: &Peers) -> bool {
        let successors = successors(core, peers);
        let departure = cause.departure();

        // Writes wait during a handover, so a cause that lasts leads to one only now and then.
        let lasts = matches!(cause, Cause::Condition(_)) && departure <= Departure::Nominating;
        if lasts {
            self.is_pinned = false;
            if self.unfit_pause_ticks > 0 {
                return false;
            }
        }

        let group = self.group;
        let fit = successors.iter().copied().filter(|node| peers.table.verdict_in(group, *node).may_lead());
        match departure {
            Departure::AtOnce => {
                match successors.first() {
                    Some(successor) => core.step_down_for(*successor),
                    None => core.step_down(),
                }
                true
            }
            Departure::Hurried => {
                let Some(to) = successors.iter().copied().find(|node| !self.asked.contains(node)) else { return false };
                self.transfer(to, core)
            }
            Departure::Nominating => {
                // An election is of use only if the others can hold it among themselves.
                let have_quorum = core.membership().has_quorum(|voter| successors.contains(&voter));
                let Some(to) = self.next_to_ask(fit).filter(|_| have_quorum) else { return false };
                core.nominate(to);
                self.note_asked(to, core);
                true
            }
            Departure::InOrder => self.next_to_ask(fit).is_some_and(|to| self.transfer_after_backlog(to, core)),
        }
    }

    /// Begins a handover, because this leader's log takes not even a delete. Returns whether one is under way.
    ///
    /// A leader whose disk is merely full waits for a successor that is fit to lead. This one serves no write at all, so any
    /// voter with space is better, also one that is drained, or has only just got its space back.
    pub(super) fn leave_full_log(&mut self, core: &mut RaftCore, peers: &Peers) -> bool {
        if core.transfer_target().is_some() {
            return true;
        }
        if self.full_pause_ticks > 0 || self.rescue.is_some() {
            return false;
        }

        let group = self.group;
        let has_space = |node: &NodeId| peers.table.verdict_in(group, *node).counts >= Counts::ForNow;
        let Some(to) = self.next_to_ask(successors(core, peers).into_iter().filter(has_space)) else { return false };
        if !self.transfer(to, core) {
            return false;
        }

        self.cause = Some(Reason::Full.into());
        self.full_pause_ticks = FULL_PAUSE_ELECTIONS * core.config().election_ticks_max;
        true
    }

    fn hand_to(&mut self, to: NodeId, cause: Cause, core: &mut RaftCore, peers: &Peers) -> bool {
        let keeps_up = is_in_state(to, ProgressState::Replicate, core);
        let election_ticks = core.config().election_ticks_max;

        match cause {
            // This leader serves nobody, so it waits neither for a rescue nor for the successor to keep up.
            Cause::Condition(Reason::Starved) => {
                if self.unfit_pause_ticks > 0 || core.transfer_leadership(to).is_err() {
                    return false;
                }
                self.unfit_pause_ticks = election_ticks;
                true
            }
            Cause::Stranded => {
                if self.unfit_pause_ticks > 0 || !keeps_up || self.rescue.is_some() {
                    return false;
                }
                // A voter that has failed to take over is passed over once, so that another one gets its turn.
                self.asked.pop_if(|asked| *asked == to).is_none() && self.transfer_after_backlog(to, core)
            }
            // The cluster repeats its preference, and a leader takes no requests during a transfer. In an idle group a node
            // whose disk has just hung seems to keep up, so a pause lets writes through between two attempts.
            _ => {
                let is_welcome = peers.table.verdict_in(self.group, to).may_get_leaders;
                let is_able = keeps_up && peers.is_connected(to) && is_welcome;
                let is_free = !self.is_pinned && self.rescue.is_none() && self.prefer_pause_ticks == 0;
                if !is_able || !is_free || core.transfer_leadership(to).is_err() {
                    return false;
                }
                self.prefer_pause_ticks = PREFER_PAUSE_ELECTIONS * election_ticks;
                true
            }
        }
    }

    fn transfer(&mut self, to: NodeId, core: &mut RaftCore) -> bool {
        let has_begun = core.transfer_leadership(to).is_ok();
        if has_begun {
            self.note_asked(to, core);
        }
        has_begun
    }

    /// Begins a transfer that fails only when an election timeout passes without a commit. A rescue comes first.
    fn transfer_after_backlog(&mut self, to: NodeId, core: &mut RaftCore) -> bool {
        let has_begun = self.rescue.is_none() && self.transfer(to, core);
        if has_begun {
            core.let_transfer_wait_for_backlog();
        }
        has_begun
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
        self.cause = Some(Cause::Operator);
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
        (peers.table.verdict(*node).reluctance, std::cmp::Reverse(*match_index), *node)
    });
    reachable.into_iter().map(|(node, ..)| node).collect()
}
