//! A restarted replica is ready only after it has applied all entries that its leader knew to be committed at its start.
//!
//! A leader's first entry comes after all entries committed earlier. So a replica has them all once it has applied an
//! entry of its startup term or a later term. If the same leader committed the last entry before the start, the replica
//! needs that very entry.

use std::collections::BTreeMap;

use ringraft_engine::ports::views::GroupView;
use ringraft_raft::{EntryId, Index, Term};

use super::{Checked, ReplicaKey, Violation};

/// By node and group: the term and the last committed entry at startup, and whether the replica has been ready since.
#[derive(Debug, Default)]
pub(crate) struct Readiness {
    started: BTreeMap<(usize, u32), (Term, EntryId, bool)>,
    /// Frames have travelled without a link, so a process may get one that was sent before its start.
    pub(crate) has_loose_frames: bool,
}

impl Readiness {
    /// A process recovered this replica.
    pub(crate) fn starts(&mut self, replica: ReplicaKey, view: &GroupView, committed: EntryId) {
        self.started.insert((replica.node, replica.group), (view.hard_state.current_term, committed, false));
    }

    /// Forgets a dropped replica: its successor may start empty.
    pub(crate) fn forget(&mut self, replica: ReplicaKey) {
        self.started.remove(&(replica.node, replica.group));
    }

    pub(crate) fn observe(
        &mut self,
        replica: ReplicaKey,
        view: &GroupView,
        term_at: impl Fn(Index) -> Option<Term>,
    ) -> Checked {
        let Some((term, committed, ready)) = self.started.get_mut(&(replica.node, replica.group)) else {
            return Ok(());
        };
        if !view.serving || std::mem::replace(ready, true) {
            return Ok(());
        }
        let applied = term_at(view.last_applied).unwrap_or(0);
        let lacks_entries = applied == committed.term && view.last_applied < committed.index && !self.has_loose_frames;
        if applied >= *term && !lacks_entries {
            return Ok(());
        }
        let index = view.last_applied;
        let seen = format!(
            "{replica} started in term {term} behind {committed}, and is ready with entry {index} of term {applied} applied"
        );
        Err(Violation::new("ready means caught up", seen))
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::view;
    use super::*;

    #[test]
    fn a_replica_that_is_ready_too_soon_is_seen() {
        let replica = ReplicaKey { node: 1, group: 0 };
        let behind = view(EntryId::ZERO, 4, 9); // of term 9, and ready
        for (term_of_applied, ahead, is_sound) in [(8, 0, false), (9, 0, true), (9, 1, false)] {
            let mut readiness = Readiness::default();
            readiness.starts(replica, &behind, EntryId { term: 9, index: behind.last_applied + ahead });
            assert_eq!(readiness.observe(replica, &behind, |_| Some(term_of_applied)).is_ok(), is_sound);
            assert!(readiness.observe(replica, &behind, |_| None).is_ok(), "only the first moment counts");
        }
    }
}
