//! A repaired shard keeps the promises of the log that it discarded.
//!
//! Properties, checked on the disk when the new log replaces the damaged one:
//! - It cannot vote again in a term in which the old log voted for another node.
//! - Its floor covers every entry that was committed when the shard began to ask.
//! - Every other node has answered two rounds of this process.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_net::wire::RepairQuestion;
use ringraft_raft::{EntryId, HardState, NodeId};
use ringraft_wal::RecoveredGroup;

use super::{Checked, ReplicaKey, Violation};

/// The promises of the logs that were discarded, and the answers that were sent.
#[derive(Debug, Default)]
pub(crate) struct Repairs {
    /// By node and group: the last vote for another node, as its term, and the last committed entry.
    promised: BTreeMap<(usize, u32), (u64, EntryId)>,
    /// The rounds that were answered, by asking node, shard, incarnation and answering node.
    answered: BTreeMap<(usize, usize, u64, usize), BTreeSet<u64>>,
    /// By node: the nodes that the cluster had when it began to ask.
    nodes: BTreeMap<usize, Vec<NodeId>>,
}

impl Repairs {
    /// A replica has discarded a log with this hard state.
    pub(super) fn begin(&mut self, replica: ReplicaKey, old: HardState, committed: EntryId, nodes: &[NodeId]) {
        let voted = old.voted_for.filter(|node| node.0 != replica.node as u64 + 1).map_or(0, |_| old.current_term);
        let promised = self.promised.entry((replica.node, replica.group)).or_default();
        *promised = (promised.0.max(voted), committed);
        self.nodes.insert(replica.node, nodes.to_vec());
    }

    pub(super) fn answers(&mut self, from: usize, to: usize, shard: usize, question: RepairQuestion) {
        self.answered.entry((to, shard, question.incarnation, from)).or_default().insert(question.round);
    }

    /// Checks that all nodes have answered which were in the cluster at the beginning, and are still in it.
    pub(super) fn check_answers(&self, node: usize, shard: usize, incarnation: u64, nodes: &[NodeId]) -> Checked {
        let stayed = self.nodes.get(&node).into_iter().flatten().filter(|other| nodes.contains(other));
        let rounds = |other: usize| self.answered.get(&(node, shard, incarnation, other)).map_or(0, BTreeSet::len);
        let Some(other) = stayed.map(|other| other.0 as usize - 1).find(|other| *other != node && rounds(*other) < 2)
        else {
            return Ok(());
        };
        let seen = format!(
            "node {} shard {shard} goes on, and node {} has answered {} rounds",
            node + 1,
            other + 1,
            rounds(other)
        );
        Err(Violation::new("a repair asks every node", seen))
    }

    /// Checks what the new log holds of a group. Returns the committed entry that it must cover.
    pub(super) fn check(&self, replica: ReplicaKey, found: Option<&RecoveredGroup>) -> Result<EntryId, Violation> {
        let (voted, committed) = self.promised.get(&(replica.node, replica.group)).copied().unwrap_or_default();
        let (state, beginning) = (found.and_then(|found| found.hard_state), found.and_then(|found| found.beginning));
        let votes_from = state.map_or(1, |state| state.current_term + u64::from(state.voted_for.is_some()));
        let floor = beginning.map_or(EntryId::ZERO, |floor| EntryId { term: floor.term, index: floor.index });
        if votes_from > voted && floor >= committed {
            return Ok(committed);
        }
        let seen = format!(
            "{replica} voted in term {voted}, {committed} is committed, and it begins with {state:?}, {beginning:?}"
        );
        Err(Violation::new("a repair keeps the promises of the old log", seen))
    }
}
