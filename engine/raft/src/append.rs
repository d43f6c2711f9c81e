//! The follower's side of replication: `AppendEntries` and `Heartbeat`.
//!
//! Data path 5/9 and 6b/9, at the follower.
//!
//! ```text
//!   prev |  e1  e2  e3  e4                 prev is not held             -> Rejected, with a hint
//!   own  |  e1  e2  x3  x4  x5             e1 e2 held (skip), x3.. replaced (truncate_from), e3 e4 new
//!              ^ commit_index              a difference at or below it  -> refused and counted
//! ```
//!
//! Relations: committed and compacted entries are never truncated (openraft #511). A response covers only entries known
//! to match the leader of the current term, and is sent after the flush. No append commits beyond that point. A
//! heartbeat has no `prev` to check the log against. So it commits only entries known to match, or up to an entry of
//! the leader's own term, which proves that the logs match.
//!
//! Deliberately absent: the records themselves; the host appends those that the outcome selects.

use crate::{
    core::RaftCore,
    ids::{EntryId, Index, NodeId, Term},
    message::{AppendResult, EntryMeta, IncomingEntries, Message},
    ready::AppendOutcome,
    role::RoleState,
    rules,
};

impl RaftCore {
    /// Raises the commit index to one that the host has stored (thesis 3.8). A leader commits by its own first entry.
    #[doc(hidden)]
    pub fn recall_commit(&mut self, index: Index) {
        if !matches!(self.role, RoleState::Leader(_)) {
            self.commit_index = self.commit_index.max(index.min(self.log.last().index));
        }
        self.check();
    }

    /// Drops a follower's entries after `index`. The host must have seen that the entry `index` conflicts with the log of
    /// the present leader, so none of them is committed (Raft 5.3).
    #[doc(hidden)]
    pub fn drop_entries_after(&mut self, index: Index) {
        assert!(matches!(self.role, RoleState::Follower(_)), "only a follower drops entries");
        self.make_space(index + 1);
        self.check();
    }

    /// The receiver's half of `AppendEntries` (Raft figure 2).
    pub(crate) fn append(&mut self, from: NodeId, incoming: &IncomingEntries<'_>) -> AppendOutcome {
        let IncomingEntries { term, prev, leader_commit, entries, changes } = *incoming;
        if !is_well_formed(term, prev, entries) {
            return AppendOutcome::Ignored;
        }
        if !self.follow(from, term) {
            if term < self.hard_state.current_term {
                self.reject(from, prev.index); // sends a deposed leader the term
            }
            return AppendOutcome::Ignored;
        }
        if !rules::log_matches(&self.log, prev) {
            if prev.index <= self.commit_index {
                self.refused_conflicts += 1;
            } else if !self.finds_loss(prev.index) {
                self.reject(from, prev.index);
            }
            return AppendOutcome::Ignored;
        }
        let skip = self.held_entries(prev, entries);
        let last_index = prev.index + entries.len() as u64;
        let (first_new, new_entries) = (prev.index + skip as u64 + 1, &entries[skip..]);
        if !new_entries.is_empty() {
            if first_new <= self.commit_index {
                self.refused_conflicts += 1;
                return AppendOutcome::Ignored;
            }
            if self.finds_loss(first_new) {
                return AppendOutcome::Ignored; // treated as lost: the leader resends it
            }
        }
        let truncate_from = rules::delete_conflicting_entries(self, first_new, new_entries);
        for entry in new_entries {
            self.log.push(*entry);
        }
        rules::adopt_memberships(&mut self.memberships, changes, first_new..=last_index);
        self.accept(from, last_index, leader_commit);
        AppendOutcome::Accepted { skip, truncate_from }
    }

    /// How many leading entries are in the log already.
    fn held_entries(&self, prev: EntryId, entries: &[EntryMeta]) -> usize {
        if prev.index >= self.log.last().index {
            return 0; // the common case: nothing overlaps
        }
        let base = self.log.base().index;
        let held = |(index, entry): (Index, &EntryMeta)| index < base || self.log.term_at(index) == Some(entry.term);
        (prev.index + 1..).zip(entries).take_while(|pair| held(*pair)).count()
    }

    /// Truncates the local log from `index` on. Returns `index` if any entries were dropped.
    pub(crate) fn make_space(&mut self, index: Index) -> Option<Index> {
        if index > self.log.last().index {
            return None;
        }
        assert!(index > self.commit_index, "committed entries are never truncated: {index}");
        rules::truncate_log(&mut self.log, &mut self.memberships, index);
        self.durable_index = self.durable_index.min(index - 1);
        if self.outbox.noop.is_some_and(|noop| noop.index >= index) {
            self.outbox.noop = None; // it never reached the host
        }
        Some(index)
    }

    /// Records and acknowledges that the log matches the leader's up to `last_index`.
    pub(crate) fn accept(&mut self, from: NodeId, last_index: Index, leader_commit: Index) {
        let base = self.log.base().index;
        let RoleState::Follower(follower) = &mut self.role else { return };
        follower.match_index = follower.match_index.max(last_index).max(base);
        let match_index = follower.match_index;
        rules::commit_after_append(self, leader_commit, match_index);
        let term = self.hard_state.current_term;
        let response = Message::AppendEntriesResponse { term, result: AppendResult::Accepted { match_index } };
        rules::acknowledge_after_flush(&mut self.outbox, from, response);
    }

    /// Rejects with a hint: the conflicting term and its first index (Raft 5.3, end).
    pub(crate) fn reject(&mut self, from: NodeId, prev_index: Index) {
        let last_index = self.log.last().index;
        let conflict_index = prev_index.min(last_index);
        let result = AppendResult::Rejected {
            prev_index,
            conflict_term: self.log.term_at(conflict_index).unwrap_or(0),
            conflict_first_index: self.log.first_index_of_term_at(conflict_index),
            last_index,
        };
        self.send_append_refusal(from, result);
    }

    pub(crate) fn step_heartbeat(
        &mut self,
        from: NodeId,
        term: Term,
        leader_commit: Index,
        read_sequence: u64,
        sent_us: u64,
    ) {
        let follows = self.follow(from, term);
        if let RoleState::Follower(follower) = &mut self.role
            && follows
        {
            follower.acknowledged = follower.acknowledged.max(leader_commit);
            if self.finds_loss(self.log.last().index + 1) {
                return;
            }
            self.commit_index = self.commit_index.max(rules::committed_by_heartbeat(self, leader_commit));
        } else if term >= self.hard_state.current_term {
            return; // a term cannot have a second leader
        }
        // A deposed leader learns only the term: if it leads the new term, its read sequence starts over.
        let (read_sequence, sent_us) = if follows { (read_sequence, sent_us) } else { (0, 0) };
        let (term, shield_us) = (self.hard_state.current_term, self.shield_us());
        let response = Message::HeartbeatResponse { term, read_sequence, sent_us, shield_us };
        self.send_once_term_is_durable(from, response);
    }
}

/// Whether a leader of `term` can have sent these terms after `prev`, and the indexes do not overflow.
fn is_well_formed(term: Term, prev: EntryId, entries: &[EntryMeta]) -> bool {
    let mut lowest = prev.term;
    let rises = entries.iter().all(|entry| {
        let rises = entry.term >= lowest;
        lowest = entry.term;
        rises
    });
    rises && lowest <= term && prev.index.checked_add(entries.len() as u64).is_some_and(|last| last < Index::MAX)
}
