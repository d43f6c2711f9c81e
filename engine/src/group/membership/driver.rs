//! Moves the members of a group to their target, one entry at a time (Raft 6, thesis 4).
//!
//! This part only decides. It may look at the links and start a handover in the core; `Group` does the rest.
//!
//! ```text
//!   every replica:      set_target
//!   leader, each tick:  log the epoch -> next_step -> for other voters: proof.rs -> entry -> committed -> next_step -> ...
//!                       Ready::membership_due -> the entry that leaves a joint configuration
//! ```
//! Invariants:
//! - A step depends only on the current configuration and the target, so the next leader can continue.
//! - One change is in progress at a time.
//! - No leader acts on an older topology than an earlier leader did. The log records the epoch, because the controller
//!   lets a node go as soon as the group has acted on a topology without it.
//! - Once the log records an epoch in which the group is paused, no leader begins a change before a later epoch.

use ringraft_net::wire::OperationRef;
use ringraft_raft::{GroupId, Membership, NodeId, RaftCore, Role};

use super::plan::{MembershipStep, Target, next_step, without_absent};
use super::proof::Proof;
use crate::capacity;
use crate::group::apply::AppliedState;
use crate::group::leadership::successors;
use crate::group::rules;
use crate::group::writes::Proposal;
use crate::ports::clients::Requester;
use crate::ports::peers::Peers;

use crate::state_machine::TOPOLOGY_KEY;
use crate::topology::{FIRST_EPOCH, Topology};
use crate::verdict::Counts;

/// A leader that must leave the group tries this often to hand over. Then it makes the change itself.
const HANDOVERS_MAX: u32 = 2;

/// How far a leader is on the way to its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ChangeStage {
    /// This replica does not lead, or knows no target.
    Idle,
    Settled,
    /// An earlier leader acted on a newer topology than this node knows.
    Outdated,
    /// A configuration is not committed yet, or an earlier entry is not applied yet.
    Committing,
    /// The controller is deciding whether to take the move back.
    Paused,
    /// A new voter has no space for the group.
    NoSpace,
    CatchingUp,
    HandingOver,
    Joint,
}

/// The next thing that the replica must do for a change of members.
pub(in crate::group) enum MembershipAction {
    /// Record in the log that the group acts on the topology of this epoch.
    LogEpoch(u64),
    /// Make an entry, by which the members can show that they flush.
    Probe,
    /// Warn the operator that this node has no space for the group.
    AwaitSpace(NodeId),
    /// Send the messages of the handover that the core has started.
    HandOver,
    Propose(Membership),
}

/// The target of a group's members, and the leader's progress toward it.
#[derive(Debug)]
pub(crate) struct MembershipDriver {
    target: Option<Target>,
    stage: ChangeStage,
    /// The handovers that this leader has tried in order to leave the group.
    handovers: u32,
    /// A new member gets its vote when it lacks at most this many committed bytes.
    catch_up_bytes: u64,
    /// The latest round of proofs, while the voters are about to change.
    proof: Option<Proof>,
}

impl MembershipDriver {
    pub(in crate::group) fn new(catch_up_bytes: u64) -> Self {
        Self { target: None, stage: ChangeStage::Idle, handovers: 0, catch_up_bytes, proof: None }
    }

    pub(crate) fn set_catch_up_bytes(&mut self, bytes: u64) {
        self.catch_up_bytes = bytes;
    }

    /// Sets the members that the group should have. Every replica knows them, and the leader acts.
    pub(crate) fn set_target(&mut self, target: Target) {
        self.target = Some(target);
    }

    pub(crate) fn target(&self) -> Option<&Target> {
        self.target.as_ref()
    }

    /// The other members that lag or take no entries, as this leader sees them.
    pub(in crate::group) fn lagging(&self, group: GroupId, core: &RaftCore, peers: &Peers) -> Vec<NodeId> {
        let others = core.membership().members().into_iter().filter(|node| *node != core.config().id);
        others.filter(|node| !self.keeps_up(*node, group, core, peers)).collect()
    }

    fn keeps_up(&self, node: NodeId, group: GroupId, core: &RaftCore, peers: &Peers) -> bool {
        core.has_caught_up(node, self.catch_up_bytes) && peers.table.verdict_in(group, node).counts > Counts::No
    }

    /// The stage as the status shows it.
    pub(in crate::group) fn stage_name(&self) -> &'static str {
        match self.stage {
            ChangeStage::Idle => "idle",
            ChangeStage::Settled => "settled",
            ChangeStage::Outdated => "outdated",
            ChangeStage::Committing => "committing",
            ChangeStage::Paused => "paused",
            ChangeStage::NoSpace => "no_room",
            ChangeStage::CatchingUp => "catching_up",
            ChangeStage::HandingOver => "handing_over",
            ChangeStage::Joint => "joint",
        }
    }

    /// Whether no change is in progress.
    pub(in crate::group) fn is_idle(&self) -> bool {
        matches!(self.stage, ChangeStage::Idle | ChangeStage::Settled)
    }

    /// Whether this leader has asked another node to lead, because it is to leave the group.
    pub(in crate::group) fn is_handing_over(&self) -> bool {
        self.handovers > 0
    }

    pub(in crate::group) fn on_elected(&mut self) {
        self.stage = ChangeStage::Idle;
        self.handovers = 0;
        self.proof = None;
    }

    /// Decides on the next step toward the target.
    pub(in crate::group) fn tick(
        &mut self,
        core: &mut RaftCore,
        state: &AppliedState,
        peers: &Peers,
        now_us: u64,
    ) -> Option<MembershipAction> {
        let (stage, action) = match &self.target {
            None => (ChangeStage::Idle, None),
            Some(_) if core.role() != Role::Leader => (ChangeStage::Idle, None),
            Some(_) if rules::is_change_pending(core) => (ChangeStage::Committing, None),
            Some(_) if core.transfer_target().is_some() => (ChangeStage::HandingOver, None),
            Some(target) => match logged_epoch(state) {
                None => (ChangeStage::Committing, None),
                Some(logged) if rules::is_outdated(target.epoch(), logged) => (ChangeStage::Outdated, None),
                Some(logged) if logged < target.epoch() => {
                    (ChangeStage::Committing, Some(MembershipAction::LogEpoch(target.epoch())))
                }
                Some(_) if target.is_paused() => (ChangeStage::Paused, None),
                Some(_) if let Some(node) = without_space(target, core.membership(), state, peers) => {
                    (ChangeStage::NoSpace, Some(MembershipAction::AwaitSpace(node)))
                }
                Some(_) => {
                    let (step, proof) = self.proven_step(target, state.group, core, peers, now_us);
                    self.proof = proof;
                    match step {
                        MembershipStep::CatchUp if proof.is_some_and(|proof| proof.lacks_probe(core)) => {
                            (ChangeStage::CatchingUp, Some(MembershipAction::Probe))
                        }
                        step => self.start(step, core, peers),
                    }
                }
            },
        };
        self.stage = stage;
        action
    }

    /// The next step, and the round of proofs on which it rests or for which it waits.
    fn proven_step(
        &self,
        target: &Target,
        group: GroupId,
        core: &RaftCore,
        peers: &Peers,
        now_us: u64,
    ) -> (MembershipStep, Option<Proof>) {
        let me = core.config().id;
        let is_out = |node| peers.table.verdict_in(group, node).counts == Counts::No;
        let plan = |counts: &dyn Fn(NodeId) -> bool| match next_step(core.membership(), target, me, counts, is_out) {
            MembershipStep::CatchUp => {
                around_repair(target, core, peers, counts).map_or(MembershipStep::CatchUp, MembershipStep::Propose)
            }
            step => step,
        };
        if !rules::needs_proof() {
            return (plan(&|node| core.has_caught_up(node, self.catch_up_bytes)), None);
        }

        // A step that is ruled out anyway, or that changes only learners, costs no probe.
        let keeps_up = |node| self.keeps_up(node, group, core, peers);
        let hoped = plan(&keeps_up);
        if !hoped.changes_voters() {
            return (hoped, None);
        }

        let proof = Proof::renewed(self.proof, core, now_us);
        let proven = plan(&|node| keeps_up(node) && proof.is_given_by(node, core));

        // The plan takes the leader for sound. And the first answers alone might allow only a worse step, such as one
        // without a handover.
        let lacks_own = target.voters().contains(&me) && !proof.is_given_by(me, core);
        let may_improve = proven != hoped && proof.is_young(core, now_us);
        (if lacks_own || may_improve { MembershipStep::CatchUp } else { proven }, Some(proof))
    }

    fn start(
        &mut self,
        step: MembershipStep,
        core: &mut RaftCore,
        peers: &Peers,
    ) -> (ChangeStage, Option<MembershipAction>) {
        match step {
            MembershipStep::Settled => (ChangeStage::Settled, None),
            MembershipStep::Joint => (ChangeStage::Joint, None),
            MembershipStep::CatchUp => (ChangeStage::CatchingUp, None),
            MembershipStep::HandOver { to, .. } if self.hand_over(&to, core, peers) => {
                (ChangeStage::HandingOver, Some(MembershipAction::HandOver))
            }
            MembershipStep::Propose(membership) | MembershipStep::HandOver { otherwise: membership, .. } => {
                (ChangeStage::Committing, Some(MembershipAction::Propose(membership)))
            }
        }
    }

    /// Starts a handover to a reachable node of `staying` that would keep the group. Returns `false` if there is none, or
    /// after too many attempts.
    fn hand_over(&mut self, staying: &[NodeId], core: &mut RaftCore, peers: &Peers) -> bool {
        if self.handovers >= HANDOVERS_MAX {
            return false;
        }

        // A voter that must give up its groups would hand this one back before it has made the change.
        let would_keep = |node: &NodeId| staying.contains(node) && peers.table.verdict(*node).gives_up.is_none();
        let candidates = successors(core, peers).into_iter().filter(would_keep);
        let Some(to) = candidates.cycle().nth(self.handovers as usize) else { return false };
        self.handovers += 1;
        core.transfer_leadership(to).is_ok()
    }
}

/// The configuration without the absent voters, if a voter of the target is repairing its log and waits for them.
fn around_repair(
    target: &Target,
    core: &RaftCore,
    peers: &Peers,
    has_caught_up: impl Fn(NodeId) -> bool,
) -> Option<Membership> {
    if !rules::drops_absent_voters_first(target.voters(), |node| peers.table.lacks_log(node)) {
        return None;
    }
    let is_current = |node| node == core.config().id || has_caught_up(node);
    let is_absent = |node| !is_current(node) && peers.table.standing(node).is_none_or(|standing| standing.lacks_log);
    without_absent(core.membership(), target, is_absent, is_current)
}

/// A future voter that has no space for the group. A learner may hold the data already, so the group's size is not
/// counted against it again.
fn without_space(target: &Target, members: &Membership, state: &AppliedState, peers: &Peers) -> Option<NodeId> {
    // If all future voters wait for memory, nobody could send them a smaller snapshot once this leader has left.
    let is_starved = |node: &NodeId| peers.table.state_on(*node, state.group).is_some_and(|size| size.is_starved);
    if target.voters().iter().all(is_starved) && !state.memory.is_closed() {
        return target.voters().first().copied();
    }
    let mut new = target.voters().iter().copied().filter(|node| !members.is_voter(*node));
    new.find(|node| {
        let (report, memory_bytes, file_bytes) = match members.contains(*node) {
            true => (peers.table.health(*node), 0, 0),
            // Use the last known report even if it is old, because a node does not gain space by falling silent.
            false => (peers.table.last_health(*node), state.machine().data_bytes(), state.machine().snapshot_bytes()),
        };
        report.is_some_and(|report| !capacity::takes_replica(report, memory_bytes, file_bytes))
    })
}

/// On a leader: the epoch of the newest topology that any leader of the group has acted on. It is `None` until the leader
/// has applied the entries of earlier terms.
pub(crate) fn logged_epoch(state: &AppliedState) -> Option<u64> {
    state.has_caught_up().then(|| state.machine().get(TOPOLOGY_KEY).map_or(FIRST_EPOCH, Topology::mentioned))
}

/// The write that raises [`logged_epoch`] to `epoch`.
pub(in crate::group) fn epoch_write(epoch: u64, state: &AppliedState, now_us: u64) -> Proposal {
    let (expected, value) = (state.machine().get(TOPOLOGY_KEY), Topology::mention(epoch));
    Proposal::own(OperationRef::CompareAndSet { key: TOPOLOGY_KEY, expected, value: &value }, Requester::EPOCH, now_us)
}
