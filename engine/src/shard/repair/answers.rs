//! Answers the shards of other nodes that have discarded their logs.
//!
//! Invariants: a leader forgets the asker's acknowledgements before it answers. An answer is sent only when everything
//! that it reports is durable, so a log that it describes still exists after a crash.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::wire::{GroupWitness, RepairAnswer, RepairQuestion};
use ringraft_raft::{GroupId, NodeId};

use crate::shard::lifecycle::replica_start::floor;
use crate::shard::port::ShardPort;
use crate::shard::witness::Conflicts;

/// The answers that wait until a WAL batch is durable, each with that batch's sequence number. At most one per peer.
#[derive(Debug, Default)]
pub(super) struct Answers(BTreeMap<NodeId, (u64, RepairAnswer)>);

impl Answers {
    /// Prepares the answer to a question. With `has_log` it describes each group; otherwise it is empty, which says
    /// that this shard has no log either.
    pub(super) fn on_question(
        &mut self,
        from: NodeId,
        question: RepairQuestion,
        has_log: bool,
        conflicts: &Conflicts,
        shard: &mut ShardPort<'_>,
    ) {
        if self.0.get(&from).is_some_and(|(_, answer)| answer.question == question) {
            return;
        }
        shard.groups.for_each(|group| group.on_log_discarded(from, shard.io));
        let members = shard.groups.iter().flat_map(|group| group.core().membership().members());

        // Nobody can get the entries of a replica that abstains, so only its term is a bound.
        let describe = |group: GroupId| {
            let whole = witness(group, from, shard);
            if conflicts.abstains(group.0) {
                GroupWitness { term: whole.term, ..GroupWitness::default() }
            } else {
                whole
            }
        };
        let answer = RepairAnswer {
            question,
            epoch: shard.settings.topology.epoch(),
            members: members.map(|node| node.0).collect::<BTreeSet<_>>().into_iter().collect(),
            groups: shard.groups.ids().filter(|_| has_log).map(describe).collect(),
        };
        self.0.insert(from, (shard.io.storage.wal.accepted_sequence(), answer));
    }

    /// Sends the answers that are durable.
    pub(super) fn send(&mut self, shard: &mut ShardPort<'_>) {
        let durable = shard.io.storage.wal.durable_sequence();
        for (to, (_, answer)) in self.0.extract_if(.., |_, (sequence, _)| *sequence <= durable) {
            shard.io.peers.send_frame(to, |out| answer.append_frame(out));
        }
    }
}

/// What this shard knows about a group: its term, its last entry, and whether `asker` is a member.
pub(super) fn witness(group: GroupId, asker: NodeId, shard: &ShardPort<'_>) -> GroupWitness {
    let wal = &shard.io.storage.wal;
    let (term, floor) = (wal.hard_state(group.0).map_or(0, |state| state.current_term), floor(wal.beginning(group.0)));
    let stored = GroupWitness { term, floor_term: floor.term, floor_index: floor.index, ..GroupWitness::default() };
    let Some(core) = shard.groups.get(group).map(|replica| replica.core()) else { return stored };
    let members = core.membership();
    GroupWitness {
        term: term.max(core.term()),
        last_term: core.last().term,
        last_index: core.last().index,
        knows_voters: !members.voters().is_empty(),
        is_voter: members.is_voter(shard.settings.node),
        names_asker: members.contains(asker),
        asker_votes_alone: members.voters() == [asker] || members.outgoing() == [asker],
        ..stored
    }
}
