//! The follower's side of replication: it handles `AppendEntries` and `Heartbeat`.
//!
//! Steps 5 and 6b of a write: the Raft core, and replication, at the follower.
//!
//! # The problem
//!
//! A follower must make its log equal to the leader's. But messages can arrive late or twice, and the log may end with
//! entries of a deposed leader. The follower must replace those entries, and must not let a late message cut off
//! entries that it has acknowledged.
//!
//! The core knows only the term and the length of each entry. The *host*, the code around the core, has the records,
//! and appends those that the [`AppendOutcome`] selects.
//!
//! # An example
//!
//! The leader of term 3 sends the entries 6 to 9. The message names the entry before them, `prev`. Each number in the
//! rows is the term of an entry.
//!
//! ```text
//!   index          5     6   7   8   9   10
//!   message      prev=1  1   2   3   3
//!   log before     1     1   2   2   2   2       the commit index is 6
//!   log after      1     1   2   3   3
//! ```
//!
//! The follower holds `prev`, so the logs match up to 5. It skips 6 and 7, which it holds too. Entry 8 differs, so it
//! truncates its log from 8 on, appends 8 and 9, and acknowledges 9.
//!
//! If `prev` were the leader's entry 9, the follower would not hold it. It would reject the message, with a hint where
//! the logs may match. A difference at 5 or 6 would contradict a committed entry. The follower would then only count it
//! in `refused_conflicts`, and the host would stop.
//!
//! # Invariants
//!
//! - Committed and compacted entries are never truncated (openraft #511).
//! - An acknowledgement covers only entries that are known to match the leader of the current term, and is sent after
//!   their flush. A rejection promises no entry, so it waits only until the term is durable.
//! - A follower commits only entries that are known to match.

use crate::{
    core::RaftCore,
    ids::{EntryId, Index, NodeId, Term},
    message::{AppendResult, EntryMeta, IncomingEntries, Message},
    ready::AppendOutcome,
    role::RoleState,
    rules,
};

impl RaftCore {
    /// Raises the commit index to one that the host has stored (thesis 3.8). A leader ignores the call: it commits the
    /// earlier entries together with its own first entry.
    pub fn recall_commit(&mut self, index: Index) {
        if !matches!(self.role, RoleState::Leader(_)) {
            let held_index = index.min(self.log.last().index);
            self.commit_index = self.commit_index.max(held_index);
        }
        self.check();
    }

    /// Drops a follower's entries after `index`. The host must have seen that the entry `index` conflicts with the log
    /// of the present leader, so none of them is committed (Raft 5.3).
    pub fn drop_entries_after(&mut self, index: Index) {
        assert!(matches!(self.role, RoleState::Follower(_)), "only a follower drops entries");
        self.truncate_log_from(index + 1);
        self.check();
    }

    /// The receiver's half of `AppendEntries` (Raft figure 2).
    pub(crate) fn append(&mut self, from: NodeId, incoming: &IncomingEntries<'_>) -> AppendOutcome {
        let IncomingEntries { term, prev, leader_commit, entries, changes } = *incoming;

        // No correct leader has sent such a message, so not even its term is believed.
        if !is_well_formed(term, prev, entries) {
            return AppendOutcome::Ignored;
        }

        // A deposed leader learns the current term from the rejection, and steps down. The only other sender that is
        // not followed is a second leader of the current term. Raft rules that out, and it gets no response.
        let is_from_leader = self.follow(from, term);
        if !is_from_leader {
            if term < self.hard_state.current_term {
                self.reject(from, prev.index);
            }
            return AppendOutcome::Ignored;
        }

        // The entries do not continue this log. The rejection tells the leader how far to go back.
        if !rules::log_matches(&self.log, prev) {
            let is_fault = self.record_fault(prev.index);
            if !is_fault {
                self.reject(from, prev.index);
            }
            return AppendOutcome::Ignored;
        }

        // A late or repeated message overlaps the log. The entries that are held already must stay as they are.
        let skip = self.count_held_entries(prev, entries);
        let new_entries = &entries[skip..];
        let first_new = prev.index + skip as u64 + 1;
        let last_index = prev.index + entries.len() as u64;

        // Look for a fault before the log changes, so that no committed entry is cut off and no loss is covered up.
        if !new_entries.is_empty() && self.record_fault(first_new) {
            return AppendOutcome::Ignored;
        }

        let truncate_from = rules::delete_conflicting_entries(self, first_new, new_entries);
        for entry in new_entries {
            self.log.push(*entry);
        }
        rules::adopt_memberships(&mut self.memberships, changes, first_new..=last_index);

        // A message without new entries is acknowledged too: the leader may be probing where the logs match.
        self.accept(from, last_index, leader_commit);
        AppendOutcome::Accepted { skip, truncate_from }
    }

    /// Called when this log lacks the leader's entry `index`, or holds another one there. That is normal, except in two
    /// cases, the *faults*. Returns whether it has recorded one. The message then gets no response.
    fn record_fault(&mut self, index: Index) -> bool {
        // Every leader holds all committed entries (Raft 5.4), so some node has lost or invented a log. Nothing here
        // can repair that. The host sees the count and stops.
        if index <= self.commit_index {
            self.refused_conflicts += 1;
            return true;
        }

        // If this replica once acknowledged the entry, its disk has lost it. It must restrict its votes durably before
        // the leader hears of that (`loss.rs`). To the leader the message seems lost, so it sends another.
        self.record_new_loss(index)
    }

    /// How many leading entries of a message are in the log already.
    fn count_held_entries(&self, prev: EntryId, entries: &[EntryMeta]) -> usize {
        if prev.index >= self.log.last().index {
            return 0; // the common case: nothing overlaps
        }

        // The terms of compacted entries are gone. But those entries are committed, so they are the leader's.
        let base = self.log.base().index;
        let is_held = |index: Index, term: Term| index < base || self.log.term_at(index) == Some(term);

        let indexed = (prev.index + 1..).zip(entries);
        indexed.take_while(|(index, entry)| is_held(*index, entry.term)).count()
    }

    /// Drops the entries from `index` on, and all state that refers to them. Returns `index` if there were any.
    pub(crate) fn truncate_log_from(&mut self, index: Index) -> Option<Index> {
        if index > self.log.last().index {
            return None;
        }

        assert!(index > self.commit_index, "committed entries are never truncated: {index}");
        rules::truncate_log(&mut self.log, &mut self.memberships, index);

        // The entries that will take these indexes are not on the disk yet.
        self.durable_index = self.durable_index.min(index - 1);

        // This node may have led so briefly that the host has not taken its no-op. The host must not write it any more.
        if self.outbox.noop.is_some_and(|noop| noop.index >= index) {
            self.outbox.noop = None;
        }
        Some(index)
    }

    /// Records and acknowledges that the log matches the leader's up to `last_index`.
    pub(crate) fn accept(&mut self, from: NodeId, last_index: Index, leader_commit: Index) {
        let RoleState::Follower(follower) = &mut self.role else { return };

        // The response replaces an earlier one that is still in the outbox. So it names all that is known to match,
        // also after a late message. That includes the compacted entries, because they are committed.
        let match_index = follower.match_index.max(last_index).max(self.log.base().index);
        follower.match_index = match_index;

        rules::commit_after_append(self, leader_commit, match_index);

        let term = self.hard_state.current_term;
        let response = Message::AppendEntriesResponse { term, result: AppendResult::Accepted { match_index } };
        rules::acknowledge_after_flush(&mut self.outbox, from, response);
    }

    /// Rejects the entries after `prev_index`. The response names the conflicting term and its first index, so that the
    /// leader can go back a whole term at a time (Raft 5.3, end).
    pub(crate) fn reject(&mut self, from: NodeId, prev_index: Index) {
        // A log that ends before `prev_index` describes its last entry instead.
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

    /// Handles a heartbeat. The response echoes `read_sequence`, which confirms the leader's reads (`read_index.rs`),
    /// and `sent_us`, which renews its lease (`lease.rs`).
    pub(crate) fn step_heartbeat(
        &mut self,
        from: NodeId,
        term: Term,
        leader_commit: Index,
        read_sequence: u64,
        sent_us: u64,
    ) {
        // As in `append`, only a deposed leader gets a response. It learns the term, but nothing is echoed: it may lead
        // the new term by then. Its read sequence starts over there, so the old number could confirm a new read.
        let is_from_leader = self.follow(from, term);
        if !is_from_leader {
            if term < self.hard_state.current_term {
                self.answer_heartbeat(from, 0, 0);
            }
            return;
        }
        let RoleState::Follower(follower) = &mut self.role else { return };

        // The leader caps `leader_commit` at what this replica has acknowledged, so a shorter log has lost entries.
        // The replica then answers only a later heartbeat, when it has restricted its votes (`loss.rs`).
        follower.acknowledged = follower.acknowledged.max(leader_commit);
        let is_new_loss = self.record_new_loss(self.log.last().index + 1);
        if is_new_loss {
            return;
        }

        // A heartbeat has no `prev` to check the log against, and after a loss other entries may stand there. So it
        // commits only entries that are known to match, or up to an entry of the leader's own term, which proves that
        // the logs match.
        let committed = rules::committed_by_heartbeat(self, leader_commit);
        self.commit_index = self.commit_index.max(committed);

        self.answer_heartbeat(from, read_sequence, sent_us);
    }

    fn answer_heartbeat(&mut self, to: NodeId, read_sequence: u64, sent_us: u64) {
        let term = self.hard_state.current_term;
        let response = Message::HeartbeatResponse { term, read_sequence, sent_us, shield_us: self.shield_us() };
        self.send_once_term_is_durable(to, response);
    }
}

/// Whether a leader of `term` can have sent these entries after `prev`. Bytes from the network must not cause a panic,
/// and the log would panic on a term that falls.
fn is_well_formed(term: Term, prev: EntryId, entries: &[EntryMeta]) -> bool {
    let mut last_term = prev.term;
    for entry in entries {
        if entry.term < last_term {
            return false;
        }
        last_term = entry.term;
    }

    // A leader holds no entry of a later term than its own.
    if last_term > term {
        return false;
    }

    // The index after the last entry is computed too, so it must not overflow either.
    let last_index = prev.index.checked_add(entries.len() as u64);
    last_index.is_some_and(|index| index < Index::MAX)
}
