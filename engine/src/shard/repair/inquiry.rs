//! Asks all other nodes for upper bounds of what this shard may have promised.
//!
//! The *promises* are the votes and acknowledgements that were in the discarded log. The nodes that answer are
//! *witnesses*.
//!
//! - **Term.** A candidate makes its term durable before it asks for votes, so this shard voted in no term above the
//!   highest that a witness reports. Every node must answer: a candidate outside a majority may hold the forgotten
//!   vote.
//! - **Entry.** An entry that was committed with this shard's acknowledgement is durable on another voter too. A leader
//!   stops counting this shard's acknowledgements when it is asked. Until then it may have committed further entries
//!   with them, which the answers already given do not show. So the bounds come from a round of questions that began
//!   after every node had answered an earlier round.
//!
//! A round waits for its slowest node, and the members of a group may change meanwhile. So a round counts only if the
//! previous round had the same nodes, and a repair gives up only if both rounds found the same logs.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::wire::{GroupWitness, RepairAnswer, RepairQuestion};
use ringraft_raft::{EntryId, GroupId, NodeId, Term};

use crate::shard::rules;
use crate::topology::Topology;

/// What a shard may have promised in one group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Bound {
    pub(super) group: GroupId,
    pub(super) term: Term,
    /// The highest entry that the shard may have acknowledged. It must not vote for a log that ends before this entry.
    pub(super) floor: EntryId,
    /// Another node knows this one as a member.
    pub(super) is_member: bool,
    /// This node has an older copy of the group, and no other voter has any.
    pub(super) is_only_copy: bool,
}

/// Why the answers give no bound for a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NoBound {
    /// Only this node held the group, or could commit alone.
    OnlyCopy(GroupId),
    /// Another node has promised an entry that no log has.
    Uncovered(GroupId),
}

/// The rounds of questions of one run of the process.
#[derive(Debug)]
pub(super) struct Inquiry {
    pub(super) question: RepairQuestion,
    answers: BTreeMap<NodeId, RepairAnswer>,
    /// The answers of the round before.
    earlier: BTreeMap<NodeId, RepairAnswer>,
    /// The nodes that have discarded their own log.
    pub(super) repairing: BTreeSet<NodeId>,
    /// What this shard's own log says of the groups, if it is an older copy.
    kept: BTreeMap<GroupId, GroupWitness>,
}

impl Inquiry {
    pub(super) fn new(incarnation: u64) -> Self {
        let question = RepairQuestion { incarnation, round: 0 };
        Self {
            question,
            answers: BTreeMap::new(),
            earlier: BTreeMap::new(),
            repairing: BTreeSet::new(),
            kept: BTreeMap::new(),
        }
    }

    /// Makes this the inquiry of a shard that has `kept` an older copy of its groups. It begins with `round`.
    pub(super) fn of_older_copy(self, round: u64, kept: BTreeMap<GroupId, GroupWitness>) -> Self {
        Self { question: RepairQuestion { round, ..self.question }, kept, ..self }
    }

    pub(super) fn on_answer(&mut self, from: NodeId, answer: RepairAnswer) {
        if answer.groups.is_empty() {
            self.repairing.insert(from);
        } else if rules::answer_counts(answer.question, self.question) {
            self.repairing.remove(&from);
            self.answers.insert(from, answer);
        }
    }

    /// The other nodes of `topology`, and the members that the answers name, unless they were removed.
    fn witnesses(&self, topology: &Topology, me: NodeId) -> BTreeSet<NodeId> {
        let members = self.answers.values().flat_map(|answer| &answer.members).map(|node| NodeId(*node));
        let nodes = topology.nodes().iter().map(|node| node.id).chain(members);
        nodes.filter(|node| *node != me && topology.removed().binary_search(&node.0).is_err()).collect()
    }

    /// The nodes whose answers are missing in this round.
    pub(super) fn missing(&self, topology: &Topology, me: NodeId) -> Vec<NodeId> {
        self.witnesses(topology, me).into_iter().filter(|node| !self.answers.contains_key(node)).collect()
    }

    /// Ends the round if it is complete, and begins the next. Returns the bounds of `groups` if the same nodes have
    /// answered the previous round too. `topology` is the newest that this shard knows of.
    pub(super) fn end_round(
        &mut self,
        groups: impl Iterator<Item = GroupId>,
        topology: &Topology,
        me: NodeId,
    ) -> Option<Result<Vec<Bound>, NoBound>> {
        let witnesses = self.witnesses(topology, me);
        let answered = witnesses.iter().filter(|node| self.answers.contains_key(node)).count();
        let knows_all_nodes = self.answers.values().all(|answer| answer.epoch <= topology.epoch());
        if !knows_all_nodes || !rules::round_is_complete(answered, witnesses.len()) {
            return None;
        }
        let mut answers = std::mem::take(&mut self.answers);
        answers.retain(|node, _| witnesses.contains(node));
        let earlier = std::mem::replace(&mut self.earlier, answers);
        self.question.round += 1;
        if !self.earlier.keys().eq(earlier.keys()) {
            return None;
        }
        let of_group = |(at, group)| {
            let [before, now] = [&earlier, &self.earlier]
                .map(|answers| answers.values().map(|answer| answer.groups[at]).collect::<Vec<GroupWitness>>());
            if let Some(own) = self.kept.get(&group) {
                return Some(bound_beside(group, own, &now));
            }
            match bound(group, &now) {
                Err(NoBound::OnlyCopy(_)) if !before.iter().map(last).eq(now.iter().map(last)) => None,
                found => Some(found),
            }
        };
        groups.enumerate().map(of_group).collect()
    }
}

fn last(witness: &GroupWitness) -> EntryId {
    EntryId { term: witness.last_term, index: witness.last_index }
}

fn bound(group: GroupId, witnesses: &[GroupWitness]) -> Result<Bound, NoBound> {
    let best = witnesses.iter().filter(|witness| witness.knows_voters).max_by_key(|witness| last(witness));
    // Take the floor from voters only. A learner may be ahead of all voters, and with its last entry as the floor
    // nobody could be elected.
    let highest = witnesses.iter().filter(|witness| witness.is_voter).map(last).max();
    let floor = highest.filter(|_| !best.is_some_and(|best| best.asker_votes_alone)).ok_or(NoBound::OnlyCopy(group))?;
    if witnesses.iter().any(|witness| floor_of(witness) > floor) {
        return Err(NoBound::Uncovered(group));
    }
    let term = witnesses.iter().map(|witness| witness.term).max().unwrap_or(0);
    let is_member = witnesses.iter().any(|witness| witness.names_asker);
    Ok(Bound { group, term, floor, is_member, is_only_copy: false })
}

/// The bound for a shard that has an older copy, its `own`. Unlike a damaged log, that is something to go on with even
/// if no other node has the group.
fn bound_beside(group: GroupId, own: &GroupWitness, witnesses: &[GroupWitness]) -> Result<Bound, NoBound> {
    let all = || witnesses.iter().chain([own]);
    let highest = all().filter(|witness| witness.is_voter).map(last).max().unwrap_or(EntryId::ZERO);
    if witnesses.iter().any(|witness| floor_of(witness) > highest) {
        return Err(NoBound::Uncovered(group));
    }

    Ok(Bound {
        group,
        term: all().map(|witness| witness.term).max().unwrap_or(0),
        floor: highest.max(floor_of(own)),
        is_member: witnesses.iter().any(|witness| witness.names_asker),
        is_only_copy: own.asker_votes_alone && !witnesses.iter().any(|witness| witness.is_voter),
    })
}

fn floor_of(witness: &GroupWitness) -> EntryId {
    EntryId { term: witness.floor_term, index: witness.floor_index }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GROUP: GroupId = GroupId(0);

    fn holder(term: u64, last_term: u64, last_index: u64) -> GroupWitness {
        GroupWitness {
            term,
            last_term,
            last_index,
            knows_voters: true,
            is_voter: true,
            names_asker: true,
            ..GroupWitness::default()
        }
    }

    fn answer(inquiry: &mut Inquiry, from: u64, members: &[u64], witness: GroupWitness) {
        let (question, members) = (inquiry.question, members.to_vec());
        inquiry.on_answer(NodeId(from), RepairAnswer { question, epoch: 1, members, groups: vec![witness] });
    }

    fn three() -> Topology {
        Topology::initial((1..=3).map(|node| (NodeId(node), vec![format!("n{node}:1")])), 1, 1, 3).unwrap()
    }

    fn end(inquiry: &mut Inquiry) -> Option<Result<Vec<Bound>, NoBound>> {
        inquiry.end_round([GROUP].into_iter(), &three(), NodeId(1))
    }

    #[test]
    fn the_bounds_come_from_the_second_round_that_all_have_answered() {
        let mut inquiry = Inquiry::new(7);
        let first = inquiry.question;
        answer(&mut inquiry, 2, &[], holder(4, 4, 10));
        assert_eq!((end(&mut inquiry), inquiry.missing(&three(), NodeId(1))), (None, vec![NodeId(3)]));
        answer(&mut inquiry, 3, &[], holder(4, 4, 10));
        assert_eq!(end(&mut inquiry), None);
        for question in [first, RepairQuestion { incarnation: 6, ..inquiry.question }] {
            inquiry
                .on_answer(NodeId(2), RepairAnswer { question, groups: vec![holder(1, 1, 1)], ..Default::default() });
        }
        assert_eq!(inquiry.missing(&three(), NodeId(1)).len(), 2, "answers to other questions");
        answer(&mut inquiry, 2, &[], holder(4, 4, 11));
        answer(&mut inquiry, 3, &[], holder(6, 3, 30));
        let floor = EntryId { term: 4, index: 11 };
        assert_eq!(
            end(&mut inquiry),
            Some(Ok(vec![Bound { group: GROUP, term: 6, floor, is_member: true, is_only_copy: false }]))
        );
    }

    #[test]
    fn a_member_that_an_answer_names_is_asked_twice_too() {
        let mut inquiry = Inquiry::new(7);
        for (round, nodes) in [&[2, 3][..], &[2, 3, 9], &[2, 3, 9]].into_iter().enumerate() {
            nodes.iter().for_each(|node| answer(&mut inquiry, *node, nodes, holder(1, 1, 1)));
            assert_eq!(end(&mut inquiry).is_some(), round == 2);
        }
    }

    #[test]
    fn a_node_that_repairs_too_or_knows_a_newer_topology_holds_the_round_up() {
        let mut inquiry = Inquiry::new(7);
        answer(&mut inquiry, 2, &[], holder(1, 1, 1));
        inquiry.on_answer(NodeId(3), RepairAnswer { question: inquiry.question, ..RepairAnswer::default() });
        assert_eq!((end(&mut inquiry), inquiry.repairing.len()), (None, 1));
        let (question, groups) = (inquiry.question, vec![holder(1, 1, 1)]);
        inquiry.on_answer(NodeId(3), RepairAnswer { question, epoch: 2, members: Vec::new(), groups });
        assert_eq!((end(&mut inquiry), inquiry.question.round), (None, 0));
    }

    fn learner(last_index: u64) -> GroupWitness {
        GroupWitness { is_voter: false, ..holder(1, 1, last_index) }
    }

    /// The floor that each round ends with, if these are the answers of node 2, node 3 and so on.
    fn floors(rounds: &[&[GroupWitness]]) -> Vec<Option<Result<u64, NoBound>>> {
        let mut inquiry = Inquiry::new(7);
        let floor = |witnesses: &&[GroupWitness]| {
            let nodes: Vec<u64> = (2..).take(witnesses.len()).collect();
            nodes.iter().zip(*witnesses).for_each(|(node, witness)| answer(&mut inquiry, *node, &nodes, *witness));
            Some(end(&mut inquiry)?.map(|bounds| bounds[0].floor.index))
        };
        rounds.iter().map(floor).collect()
    }

    #[test]
    fn learners_are_asked_again_if_the_voter_is_removed_during_the_round() {
        let found = floors(&[&[learner(5), learner(5), holder(1, 1, 5)], &[learner(5); 2], &[holder(1, 1, 8); 2]]);
        assert_eq!(found, [None, None, Some(Ok(8))]);
    }

    #[test]
    fn a_learner_is_asked_again_if_the_voter_leaves_the_group_during_the_round() {
        let gone = GroupWitness::default();
        let found = floors(&[&[learner(5), holder(1, 1, 5)], &[learner(5), gone], &[holder(1, 1, 8), gone]]);
        assert_eq!(found, [None, None, Some(Ok(8))]);
    }

    #[test]
    fn a_repair_gives_up_if_two_rounds_find_the_same_learners_and_no_voter() {
        assert_eq!(floors(&[&[learner(5); 2], &[learner(5); 2]]), [None, Some(Err(NoBound::OnlyCopy(GROUP)))]);
    }

    #[test]
    fn a_learner_does_not_raise_the_floor() {
        let learner = GroupWitness { is_voter: false, ..holder(5, 5, 11) };
        assert_eq!(bound(GROUP, &[learner, holder(5, 5, 10)]).map(|bound| bound.floor.index), Ok(10));
        assert_eq!(bound(GROUP, &[learner]), Err(NoBound::OnlyCopy(GROUP)));
    }

    #[test]
    fn an_older_copy_counts_as_a_witness_and_goes_on_alone_if_it_must() {
        let floor = |own, others: &[GroupWitness]| {
            bound_beside(GROUP, &own, others).map(|bound| (bound.term, bound.floor.index, bound.is_only_copy))
        };
        assert_eq!(floor(holder(2, 2, 5), &[holder(4, 3, 9), holder(2, 2, 1)]), Ok((4, 9, false)));
        assert_eq!(floor(holder(5, 5, 7), &[holder(4, 3, 9)]), Ok((5, 7, false)));

        let alone = GroupWitness { asker_votes_alone: true, ..holder(2, 2, 5) };
        assert_eq!(floor(alone, &[GroupWitness::default()]), Ok((2, 5, true)));
        let promised = GroupWitness { floor_term: 2, floor_index: 9, ..GroupWitness::default() };
        assert_eq!(floor(alone, &[promised]), Err(NoBound::Uncovered(GROUP)));
    }

    #[test]
    fn there_is_no_bound_without_another_copy() {
        let alone = GroupWitness { asker_votes_alone: true, ..holder(2, 2, 9) };
        let promised = GroupWitness { floor_term: 2, floor_index: 9, ..GroupWitness::default() };
        for witnesses in [&[][..], &[promised], &[alone, holder(2, 2, 8)]] {
            assert_eq!(bound(GROUP, witnesses), Err(NoBound::OnlyCopy(GROUP)));
        }
        assert_eq!(bound(GROUP, &[promised, holder(2, 2, 8)]), Err(NoBound::Uncovered(GROUP)));
        assert!(bound(GROUP, &[promised, alone, holder(2, 2, 10)]).is_ok());
    }
}
