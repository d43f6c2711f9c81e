//! Losses: tracks which replicas lost acknowledged entries because a disk lied about flushes, and whether they know.
//!
//! ```text
//!   power lost, the disk had lied -> short, unaware -> notified by leader -> aware, votes for nobody without them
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
use ringraft_raft::{EntryId, HardState, Index, Loss};

use super::{ReplicaKey, Violation};

/// A log that has lost its tail.
#[derive(Clone, Copy, Debug)]
struct ShortenedLog {
    /// The last durable entry before the loss.
    last: EntryId,
    /// Term and vote at the restart.
    hard_state: HardState,
    /// The replica knows of its loss up to this index.
    reported: Index,
}

impl ShortenedLog {
    /// Whether the known loss covers all committed entries that the replica had acknowledged.
    fn is_aware(&self, committed: Index) -> bool {
        self.reported >= self.last.index.min(committed)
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
}

impl Losses {
    /// A disk has lost flushed writes.
    pub(crate) fn lie(&mut self, node: usize) {
        self.lied.insert(node);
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
        self.short.insert(key, ShortenedLog { last, hard_state, reported: 0 });
    }

    /// Records term and vote at a restart. A replica that was unaware of its loss stays unaware.
    pub(super) fn restart(&mut self, replica: ReplicaKey, view: &GroupView) {
        if let Some(short) = self.short.get_mut(&(replica.node, replica.group)) {
            short.hard_state = view.hard_state;
        }
    }

    /// Whether some log of the node still lacks entries that it once had.
    pub(crate) fn is_short(&self, node: usize) -> bool {
        self.lied.contains(&node) || self.short.range((node, 0)..=(node, u32::MAX)).next().is_some()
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
        if view.last >= short.last && view.durable_index >= short.last.index {
            self.short.remove(&key);
            return Ok(false);
        }
        let reported = reported.map_or(0, |loss| loss.last);
        let learns = reported > short.reported;
        short.reported = short.reported.max(reported);
        Ok(learns)
    }

    /// Whether a replica that is unaware of its loss has voted since its restart, for itself or another. `committed` is
    /// its group's last committed index.
    pub(super) fn votes_unaware(&self, replica: ReplicaKey, view: &GroupView, committed: Index) -> bool {
        self.short.get(&(replica.node, replica.group)).is_some_and(|short| {
            !short.is_aware(committed) && view.hard_state.voted_for.is_some() && view.hard_state != short.hard_state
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
