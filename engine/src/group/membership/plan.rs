//! Plans the next step from the current members of a group to its target. The step is a pure function of both.
//!
//! Thesis 4.2, 4.3.
//!
//! ```text
//!   {1,2,3}  target {3,4,5}
//!      |  the new nodes of the target become learners             {1,2,3} + 4,5
//!      |  all of them have caught up, a majority of the target flushes
//!      |  a leader outside the target hands over, if it can
//!      v  joint configuration                                     {3,4,5} and {1,2,3}
//!      |  committed: the core asks to leave it
//!      v                                                          {3,4,5}
//! ```
//! Invariants: every step is allowed from where it starts. From any configuration that is not joint, the steps reach the
//! target and then stop. A step depends on no earlier one, so the next leader can continue an interrupted change.
//! `driver.rs` carries the steps out.

use ringraft_raft::{Membership, NodeId};

use crate::topology::FIRST_EPOCH;

/// The most voters, and the most learners, of a target. During a change, a configuration must hold twice as many.
pub const TARGET_NODES_MAX: usize = crate::snapshot::MEMBERS_MAX / 2;

/// The members that a group should have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    epoch: u64,
    voters: Vec<NodeId>,
    learners: Vec<NodeId>,
    /// A group with more voters than this has them from before the replication factor was lowered.
    voters_max: usize,
    /// The nodes that are leaving the cluster.
    leaving: Vec<NodeId>,
    /// The group must keep its present members, because the controller may make them its target.
    is_paused: bool,
}

/// The reason why a target is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TargetError {
    /// Nobody would have a vote.
    #[error("a group needs at least one voter")]
    NoVoter,
    /// A configuration cannot hold so many nodes.
    #[error("more than {TARGET_NODES_MAX} voters or learners")]
    TooMany,
}

impl Target {
    /// Builds a target from nodes in any order. A node that is in both lists is a voter.
    ///
    /// # Errors
    /// There is no voter, or a list is too long.
    pub fn new(voters: Vec<NodeId>, learners: Vec<NodeId>) -> Result<Self, TargetError> {
        let [voters, mut learners] = [voters, learners].map(|mut nodes| {
            nodes.sort_unstable();
            nodes.dedup();
            nodes
        });
        learners.retain(|node| voters.binary_search(node).is_err());
        if voters.is_empty() {
            return Err(TargetError::NoVoter);
        }
        if voters.len().max(learners.len()) > TARGET_NODES_MAX {
            return Err(TargetError::TooMany);
        }
        Ok(Self {
            epoch: FIRST_EPOCH,
            voters,
            learners,
            voters_max: TARGET_NODES_MAX,
            leaving: Vec::new(),
            is_paused: false,
        })
    }

    /// Sets the epoch of the topology that the target comes from. The default is the first epoch.
    #[must_use]
    pub fn of_epoch(self, epoch: u64) -> Self {
        Self { epoch, ..self }
    }

    /// Sets the most voters that the group has with the replication factor of that topology.
    pub(crate) fn of_factor(self, voters_max: usize) -> Self {
        Self { voters_max, ..self }
    }

    /// Sets the nodes that are leaving in that topology.
    pub(crate) fn releasing(self, leaving: Vec<NodeId>) -> Self {
        Self { leaving, ..self }
    }

    /// Sets whether the group is paused in that topology.
    #[must_use]
    pub fn paused(self, is_paused: bool) -> Self {
        Self { is_paused, ..self }
    }

    pub(super) fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// The epoch of the topology that the target comes from.
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// The intended voters, sorted.
    #[must_use]
    pub fn voters(&self) -> &[NodeId] {
        &self.voters
    }

    /// The intended learners, sorted.
    #[must_use]
    pub fn learners(&self) -> &[NodeId] {
        &self.learners
    }

    /// Whether these members have more voters than the target, because the replication factor was lowered.
    fn lowers_factor_of(&self, membership: &Membership) -> bool {
        membership.voters().len() > self.voters_max.max(self.voters.len())
    }

    fn is_voter(&self, node: NodeId) -> bool {
        self.voters.binary_search(&node).is_ok()
    }
}

/// The next step toward a target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MembershipStep {
    /// The members match the target.
    Settled,
    /// Wait until the core asks to leave the joint configuration.
    Joint,
    /// Wait, because new voters lag behind, or too few of the target's voters answer.
    CatchUp,
    /// This leader must leave. It hands over to one of `to`. If that fails, it proposes `otherwise`.
    HandOver { to: Vec<NodeId>, otherwise: Membership },
    /// Propose this configuration.
    Propose(Membership),
}

impl MembershipStep {
    /// Whether the group will depend on other voters after this step.
    pub(super) fn changes_voters(&self) -> bool {
        match self {
            Self::HandOver { .. } => true,
            Self::Propose(membership) => membership.is_joint(),
            Self::Settled | Self::Joint | Self::CatchUp => false,
        }
    }
}

/// Plans the step of the leader `me` from the committed `membership`. `has_caught_up` says whether another member answers
/// and holds nearly all entries. `is_out` says whether its verdict is that it counts for no majority.
pub(crate) fn next_step(
    membership: &Membership,
    target: &Target,
    me: NodeId,
    has_caught_up: impl Fn(NodeId) -> bool,
    is_out: impl Fn(NodeId) -> bool,
) -> MembershipStep {
    if membership.is_joint() {
        return MembershipStep::Joint;
    }
    let voters = membership.voters();
    let wanted = target.learners.iter().chain(&target.voters).copied();
    let learners: Vec<NodeId> = wanted.filter(|node| !membership.is_voter(*node)).collect();
    let prepared = Membership::with(voters.to_vec(), Vec::new(), learners.clone());
    // First make learners of the target's nodes that have no vote. A voter that is to be a learner becomes one only
    // after it has lost its vote.
    if prepared != *membership {
        return MembershipStep::Propose(prepared);
    }
    if voters == target.voters {
        return MembershipStep::Settled;
    }
    let is_current = |node: NodeId| node == me || has_caught_up(node);
    let new_voters_are = target.voters.iter().all(|node| membership.is_voter(*node) || is_current(*node));
    if !new_voters_are || !Membership::new(target.voters.clone()).has_quorum(is_current) {
        return MembershipStep::CatchUp;
    }

    // A lower replication factor drops no voter that may work while one of those that remain is away: the next failure
    // would stop the group. A voter that is not current may only seem away, for example to a new leader. One that is out
    // does nothing but raise the majority.
    let drops_working = voters.iter().any(|node| !target.is_voter(*node) && !is_out(*node));
    if target.lowers_factor_of(membership) && drops_working && !target.voters.iter().copied().all(is_current) {
        return MembershipStep::CatchUp;
    }

    let joint = membership.enter_joint(target.voters.clone(), learners);
    let staying: Vec<NodeId> =
        target.voters.iter().copied().filter(|node| membership.is_voter(*node) && has_caught_up(*node)).collect();
    if target.is_voter(me) || staying.is_empty() {
        MembershipStep::Propose(joint)
    } else {
        MembershipStep::HandOver { to: staying, otherwise: joint }
    }
}

/// The joint configuration that drops the absent voters which leave the cluster, without waiting for the new voters to
/// catch up. A new voter that repairs its log needs this step, because it takes no replica until the absent nodes have
/// answered or were removed. To drop a node that stays a member would not help the repair.
pub(crate) fn without_absent(
    membership: &Membership,
    target: &Target,
    is_absent: impl Fn(NodeId) -> bool,
    is_current: impl Fn(NodeId) -> bool,
) -> Option<Membership> {
    let goes = |node: NodeId| !target.is_voter(node) && target.leaving.contains(&node) && is_absent(node);
    let staying: Vec<NodeId> = membership.voters().iter().copied().filter(|node| !goes(*node)).collect();
    let is_possible = staying != membership.voters() && Membership::new(staying.clone()).has_quorum(is_current);
    is_possible.then(|| membership.enter_joint(staying, membership.learners().to_vec()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn ids(numbers: &[u64]) -> Vec<NodeId> {
        numbers.iter().copied().map(NodeId).collect()
    }

    fn members(voters: &[u64], outgoing: &[u64], learners: &[u64]) -> Membership {
        Membership::with(ids(voters), ids(outgoing), ids(learners))
    }

    fn target(voters: &[u64], learners: &[u64]) -> Target {
        Target::new(ids(voters), ids(learners)).unwrap()
    }

    /// The step of a leader for which no node is out.
    fn next_step(now: &Membership, to: &Target, me: NodeId, has_caught_up: impl Fn(NodeId) -> bool) -> MembershipStep {
        super::next_step(now, to, me, has_caught_up, |_| false)
    }

    #[test]
    fn targets_are_sorted_and_bounded() {
        let target = Target::new(ids(&[3, 1, 3]), ids(&[9, 1, 2])).unwrap();
        assert_eq!((target.voters(), target.learners()), (&ids(&[1, 3])[..], &ids(&[2, 9])[..]));
        assert_eq!(Target::new(Vec::new(), ids(&[1])), Err(TargetError::NoVoter));
        assert_eq!(Target::new((0..65).map(NodeId).collect(), Vec::new()), Err(TargetError::TooMany));
    }

    #[test]
    fn a_lower_factor_drops_voters_only_while_all_that_remain_answer() {
        let (me, five) = (NodeId(1), members(&[1, 2, 3, 4, 5], &[], &[]));
        let three = target(&[1, 2, 3], &[]).of_factor(3);
        let joint = MembershipStep::Propose(members(&[1, 2, 3], &[1, 2, 3, 4, 5], &[]));
        assert_eq!(next_step(&five, &three, me, |node| node.0 != 3), MembershipStep::CatchUp);
        assert_eq!(next_step(&five, &three, me, |node| node.0 == 2), MembershipStep::CatchUp);
        assert_eq!(next_step(&five, &three, me, |node| node.0 <= 3), joint);

        // The removal of a node does not wait for another one that is down.
        let four = target(&[1, 2, 3, 4], &[]).of_factor(5);
        assert!(matches!(next_step(&five, &four, me, |node| node.0 != 3), MembershipStep::Propose(_)));
    }

    #[test]
    fn a_lower_factor_keeps_a_voter_that_is_away_if_it_drops_only_ones_that_are_out() {
        let seven = members(&[1, 2, 3, 4, 5, 6, 7], &[], &[]);
        let five = target(&[1, 2, 3, 4, 5], &[]).of_factor(5);
        let step =
            |out: &[u64]| super::next_step(&seven, &five, NodeId(1), |node| node.0 <= 4, |node| out.contains(&node.0));

        let joint = members(&[1, 2, 3, 4, 5], &[1, 2, 3, 4, 5, 6, 7], &[]);
        assert_eq!(step(&[5, 6, 7]), MembershipStep::Propose(joint));
        assert_eq!(step(&[5, 6]), MembershipStep::CatchUp, "7 may only seem away");
    }

    #[test]
    fn a_replica_is_replaced_step_by_step() {
        let (me, target) = (NodeId(1), target(&[1, 2, 4], &[]));
        let old = members(&[1, 2, 3], &[], &[]);
        let learning = members(&[1, 2, 3], &[], &[4]);
        assert_eq!(next_step(&old, &target, me, |_| true), MembershipStep::Propose(learning.clone()));
        assert_eq!(next_step(&learning, &target, me, |node| node.0 != 4), MembershipStep::CatchUp);
        let joint = members(&[1, 2, 4], &[1, 2, 3], &[]);
        assert_eq!(next_step(&learning, &target, me, |node| node.0 != 3), MembershipStep::Propose(joint.clone()));
        assert_eq!(next_step(&joint, &target, me, |_| true), MembershipStep::Joint);
        assert_eq!(next_step(&joint.leave_joint(), &target, me, |_| true), MembershipStep::Settled);
    }

    #[test]
    fn a_leader_that_is_to_go_hands_over_to_a_voter_that_stays() {
        let target = target(&[2, 3, 4], &[]);
        let learning = members(&[1, 2, 3], &[], &[4]);
        let joint = members(&[2, 3, 4], &[1, 2, 3], &[]);
        let step = next_step(&learning, &target, NodeId(1), |node| node.0 != 3);
        assert_eq!(step, MembershipStep::HandOver { to: ids(&[2]), otherwise: joint });
        let none_stays = members(&[1], &[], &[2, 3, 4]);
        let joint = members(&[2, 3, 4], &[1], &[]);
        assert_eq!(next_step(&none_stays, &target, NodeId(1), |_| true), MembershipStep::Propose(joint));
    }

    #[test]
    fn a_group_is_not_given_to_voters_that_do_not_answer() {
        let target = target(&[2, 3], &[]);
        let members = members(&[1, 2, 3], &[], &[]);
        assert_eq!(next_step(&members, &target, NodeId(1), |node| node.0 == 2), MembershipStep::CatchUp);
        assert!(matches!(next_step(&members, &target, NodeId(1), |_| true), MembershipStep::HandOver { .. }));
    }

    #[test]
    fn only_an_absent_voter_that_leaves_goes_first_and_only_if_the_rest_answer() {
        let (waiting, rebuild) = (members(&[1, 2, 3], &[], &[4]), target(&[1, 2, 4], &[]));
        assert_eq!(
            without_absent(&waiting, &rebuild, |node| node.0 == 3, |node| node.0 <= 2),
            None,
            "3 stays a member"
        );

        let target = rebuild.releasing(ids(&[2, 3]));
        let step = |absent: u64, current: u64| {
            without_absent(&waiting, &target, |node| node.0 == absent, |node| node.0 <= current)
        };
        assert_eq!(step(3, 2), Some(members(&[1, 2], &[1, 2, 3], &[4])));
        assert_eq!((step(2, 3), step(3, 1)), (None, None));
    }

    #[test]
    fn a_voter_becomes_a_learner_by_losing_its_vote_first() {
        let target = target(&[1, 2], &[3]);
        let joint = members(&[1, 2], &[1, 2, 3], &[]);
        assert_eq!(
            next_step(&members(&[1, 2, 3], &[], &[]), &target, NodeId(1), |_| true),
            MembershipStep::Propose(joint.clone())
        );
        let demoted = members(&[1, 2], &[], &[3]);
        assert_eq!(
            next_step(&joint.leave_joint(), &target, NodeId(1), |_| true),
            MembershipStep::Propose(demoted.clone())
        );
        assert_eq!(next_step(&demoted, &target, NodeId(1), |_| true), MembershipStep::Settled);
    }

    fn nodes(count: std::ops::Range<usize>) -> impl Strategy<Value = Vec<u64>> {
        prop::collection::vec(1..10_u64, count)
    }

    proptest! {
        #[test]
        fn every_step_is_allowed_and_few_of_them_settle(
            voters in nodes(1..6), learners in nodes(0..4), to_voters in nodes(1..6), to_learners in nodes(0..4),
            leader in any::<prop::sample::Index>(),
        ) {
            let target = target(&to_voters, &to_learners);
            let mut membership = members(&voters, &[], &learners);
            let mut steps = 0;
            loop {
                let me = membership.voters()[leader.index(membership.voters().len())];
                let next = match next_step(&membership, &target, me, |_| true) {
                    MembershipStep::Settled => break,
                    MembershipStep::Joint => membership.leave_joint(),
                    MembershipStep::CatchUp => return Err(TestCaseError::fail("all have caught up")),
                    MembershipStep::HandOver { to, otherwise } => {
                        prop_assert!(!to.is_empty() && !target.is_voter(me));
                        otherwise
                    }
                    MembershipStep::Propose(next) => next,
                };
                prop_assert!(next != membership && membership.may_become(&next), "{membership:?} -> {next:?}");
                membership = next;
                steps += 1;
                prop_assert!(steps <= 4);
            }
            prop_assert_eq!(membership.voters(), target.voters());
            prop_assert_eq!(membership.learners(), target.learners());
        }
    }
}
