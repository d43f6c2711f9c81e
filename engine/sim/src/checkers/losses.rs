//! Losses: tracks which replicas lost acknowledged entries because a disk lied about flushes or was put back to
//! an older copy, and whether they know.
//!
//! ```text
//!   power lost, the disk had lied -> short, unaware ->     notified       -> aware, votes for nobody without them
//!                                        |                                     |
//!                                        +---- its log reaches as far again ---+--> whole
//! ```
//!
//! Not every such fault can be survived. The lost entries may remain on only one other node. While the node is unaware
//! of its loss, nothing stops it from electing a candidate that lacks them. So the run must suppress such a vote:
//! [`Losses::votes_unaware`] detects it, and `lies.rs` kills the process before it is sent. Once the node is aware, any
//! fault is allowed.
//!
//! Property: a loss is reported only to a replica that really had one.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_engine::ports::views::GroupView;
use ringraft_engine::shard::Shard;
use ringraft_raft::{EntryId, HardState, Index, Loss, Role};

use super::{ReplicaKey, Violation};
use crate::node::SimNode;

/// A log that has lost its tail.
#[derive(Clone, Copy, Debug)]
struct ShortenedLog {
    /// The last durable entry before the loss.
    last: EntryId,
    /// Term and vote at the restart.
    hard_state: HardState,
    /// The replica knows of its loss up to this index.
    reported: Index,
    /// Term and vote before the loss, if they may be lost too. A repair ends that.
    forgotten: Option<HardState>,
}

impl ShortenedLog {
    /// Whether the known loss covers all committed entries that the replica had acknowledged.
    fn is_aware(&self, committed: Index) -> bool {
        self.reported >= self.last.index.min(committed)
    }

    /// Whether the replica may have voted in its present term, and forgotten that.
    fn may_vote_twice(&self, now: HardState) -> bool {
        self.forgotten.is_some_and(|before| {
            before.voted_for.is_some() && before != now && now.current_term <= before.current_term
        })
    }

    /// Whether the replica follows a leader that a forgotten vote may have helped to depose.
    fn follows_deposed_leader(&self, replica: ReplicaKey, view: &GroupView) -> bool {
        let is_of_lone_candidate = |before: HardState| {
            before.voted_for.is_some_and(|node| node.0 == replica.node as u64 + 1)
                && self.last.term < before.current_term
        };
        let binding = self.forgotten.filter(|before| !is_of_lone_candidate(*before));
        view.leader.is_some() && binding.is_some_and(|before| view.hard_state.current_term < before.current_term)
    }
}

/// The losses, by node and group.
#[derive(Debug, Default)]
pub(crate) struct Losses {
    /// Nodes whose disks lost flushed writes, and that have not restarted since.
    lied: BTreeSet<usize>,
    /// Replicas that have ever lost entries.
    losers: BTreeSet<(usize, u32)>,
    short: BTreeMap<(usize, u32), ShortenedLog>,
    /// The shards of nodes that were put back, until they start.
    put_back: BTreeSet<(usize, usize)>,
    /// Nodes that have lost writes, until all witnesses have been heard. They may lack records that are in no view.
    suspects: BTreeSet<usize>,
    /// Nodes that have ever lost writes.
    ever_suspects: BTreeSet<usize>,
}

impl Losses {
    /// A disk has lost flushed writes.
    pub(crate) fn lie(&mut self, node: usize) {
        self.lied.insert(node);
        self.suspects.insert(node);
        self.ever_suspects.insert(node);
    }

    /// Whether the node's disk lost flushed writes and some shard has not been opened since.
    pub(super) fn has_lied(&self, node: usize) -> bool {
        self.lied.contains(&node)
    }

    /// All shards of the node are open.
    pub(crate) fn on_opened(&mut self, node: usize) {
        self.lied.remove(&node);
    }

    /// A replica came back without entries up to `last`.
    pub(super) fn begin(&mut self, replica: ReplicaKey, last: EntryId, hard_state: HardState) {
        let key = (replica.node, replica.group);
        self.losers.insert(key);
        let last = self.short.get(&key).map_or(last, |short| short.last.max(last));
        self.short.insert(key, ShortenedLog { last, hard_state, reported: 0, forgotten: None });
    }

    /// A replica that had the entries up to `last`, and this term and vote, is put back to an older copy.
    pub(super) fn put_back(&mut self, replica: ReplicaKey, last: EntryId, hard_state: HardState) {
        if last == EntryId::ZERO && hard_state == HardState::default() {
            return;
        }

        let key = (replica.node, replica.group);
        self.losers.insert(key);
        self.short.insert(key, ShortenedLog { last, hard_state, reported: 0, forgotten: Some(hard_state) });
    }

    /// A node with this many shards is put back.
    pub(super) fn on_put_back(&mut self, node: usize, shards: u16) {
        self.put_back.extend((0..usize::from(shards)).map(|shard| (node, shard)));
        self.suspects.insert(node);
        self.ever_suspects.insert(node);
    }

    /// Whether another node than this one has ever lost flushed writes.
    pub(super) fn has_other_loser(&self, node: usize) -> bool {
        self.ever_suspects.iter().any(|other| *other != node)
    }

    /// Whether this is the first start of a shard since its node was put back.
    pub(super) fn take_put_back(&mut self, node: usize, shard: usize) -> bool {
        self.put_back.remove(&(node, shard))
    }

    /// A repair has stored the bounds of a group. The node `has_replica` of it, or gets one.
    pub(super) fn on_bounded(&mut self, replica: ReplicaKey, has_replica: bool) {
        let key = (replica.node, replica.group);
        if !has_replica {
            self.short.remove(&key);
        } else if let Some(short) = self.short.get_mut(&key) {
            short.reported = Index::MAX;
            short.forgotten = None;
        }
    }

    /// A node has dropped a replica.
    pub(super) fn on_dropped(&mut self, replica: ReplicaKey) {
        self.short.remove(&(replica.node, replica.group));
    }

    /// Clears the nodes that have links to all their peers, and have nothing left to repair or to store.
    pub(super) fn clear_suspects(&mut self, nodes: &[SimNode]) {
        let is_done = |shard: &Shard| {
            let status = shard.status();
            status.repair.is_none() && status.peers_connected.len() + 1 >= shard.topology().nodes().len()
        };
        self.suspects.retain(|node| {
            let process = nodes[*node].process.as_ref().filter(|_| nodes[*node].is_well());
            !process.is_some_and(|process| process.board.is_promise_record_saved() && process.shards().all(is_done))
        });
    }

    /// Records term and vote at a restart. A replica that was unaware of its loss stays unaware.
    pub(super) fn restart(&mut self, replica: ReplicaKey, view: &GroupView) {
        if let Some(short) = self.short.get_mut(&(replica.node, replica.group)) {
            short.hard_state = view.hard_state;
        }
    }

    /// Whether some log of the node still lacks entries that it once had.
    pub(crate) fn is_short(&self, node: usize) -> bool {
        self.lied.contains(&node)
            || self.suspects.contains(&node)
            || self.short.range((node, 0)..=(node, u32::MAX)).next().is_some()
    }

    /// Whether a replica had this entry before its disk lost the tail of the log.
    pub(super) fn had(&self, replica: ReplicaKey, entry: EntryId) -> bool {
        self.short.get(&(replica.node, replica.group)).is_some_and(|short| entry.index <= short.last.index)
    }

    /// Checks a replica and returns whether it has just learnt of its loss.
    pub(super) fn observe(
        &mut self,
        replica: ReplicaKey,
        view: &GroupView,
        reported: Option<Loss>,
    ) -> Result<bool, Violation> {
        let key = (replica.node, replica.group);
        if reported.is_some() && !self.losers.contains(&key) {
            let seen = format!("{replica} takes {reported:?} for lost, and its disk has kept everything");
            return Err(Violation::new("only real losses are reported", seen));
        }
        let Some(short) = self.short.get_mut(&key) else { return Ok(false) };
        let has_entries = view.last >= short.last && view.durable_index >= short.last.index;
        let has_term = short.forgotten.is_none_or(|before| view.durable_hard_state.current_term >= before.current_term);
        if has_entries && has_term && !short.may_vote_twice(view.durable_hard_state) {
            self.short.remove(&key);
            return Ok(false);
        }
        let reported = reported.map_or(0, |loss| loss.last);
        let learns = reported > short.reported;
        short.reported = short.reported.max(reported);
        Ok(learns)
    }

    /// Whether a replica that is unaware of its loss has voted since its restart, for itself or another, or follows a
    /// leader against a vote that it has forgotten. `committed` is its group's last committed index.
    pub(super) fn votes_unaware(&self, replica: ReplicaKey, view: &GroupView, committed: Index) -> bool {
        self.short.get(&(replica.node, replica.group)).is_some_and(|short| {
            // A follower that has voted for itself is what a repair writes, or a candidate that has given up.
            let is_own = view.hard_state.voted_for.is_some_and(|node| node.0 == replica.node as u64 + 1);
            let is_idle_vote = is_own && view.role == Role::Follower;
            let has_voted = view.hard_state.voted_for.is_some() && view.hard_state != short.hard_state && !is_idle_vote;

            let lacks_entries = view.last < short.last && !short.is_aware(committed);
            has_voted && (lacks_entries || short.may_vote_twice(view.hard_state))
                || short.follows_deposed_leader(replica, view)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::testing::view;

    const REPLICA: ReplicaKey = ReplicaKey { node: 0, group: 0 };
    const LOSS: Loss = Loss { node: ringraft_raft::NodeId(1), first: 3, last: 4 };

    #[test]
    fn a_loss_that_was_none_is_seen() {
        let mut losses = Losses::default();
        let whole = view(EntryId::ZERO, 4, 4);
        assert_eq!(losses.observe(REPLICA, &whole, None), Ok(false));
        assert!(losses.observe(REPLICA, &whole, Some(LOSS)).is_err());
    }

    #[test]
    fn who_does_not_know_of_its_loss_must_not_vote() {
        let mut losses = Losses::default();
        let short = view(EntryId::ZERO, 1, 2);
        losses.begin(REPLICA, EntryId { term: short.last.term, index: 4 }, HardState::default());
        let voted = HardState { current_term: 9, voted_for: Some(ringraft_raft::NodeId(2)) };
        let votes = GroupView { hard_state: voted, ..short };
        assert!(losses.votes_unaware(REPLICA, &votes, 4) && losses.had(REPLICA, EntryId { term: 1, index: 4 }));
        assert_eq!(losses.observe(REPLICA, &short, Some(LOSS)), Ok(true));
        assert!(!losses.votes_unaware(REPLICA, &votes, 9) && losses.is_short(0));
        let whole = GroupView { last: EntryId { term: short.last.term, index: 4 }, durable_index: 4, ..short };
        assert_eq!(losses.observe(REPLICA, &whole, Some(LOSS)), Ok(false));
        assert!(!losses.is_short(0));
    }
}
