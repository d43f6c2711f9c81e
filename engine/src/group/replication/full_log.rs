//! Decides what a replica still takes from its leader when the log of its shard is full.
//!
//! Segments are freed oldest first, and no snapshot frees an uncommitted entry. If such entries hold the oldest segment,
//! only a leader's append can commit or replace them. A log that refused that append for lack of space would stay full
//! for ever, and with it all groups of the shard.
//!
//! The replica needs only a few bytes of the append. Every term begins with an empty entry, the *no-op*. So where two
//! logs first differ, at least one of them has a no-op, and writing that no-op cuts off all that follows:
//!
//! ```text
//!   index     1    2    3    4          1    2    3    4
//!   leader    t1   t2   t2   t2         t1   t1   t1   t3
//!   own       t1   t1   t1   t1         t1   t2   t2   t2
//!             the leader's no-op 2      the own no-op 2 is written again, at the end of the log
//! ```
//! Invariant: the replica stays silent if its answer would gain nothing, because the leader would then resend at once.

use ringraft_raft::{EntryId, EntryMeta, Index, NOOP_LENGTH, RaftCore};
use ringraft_wal::record;

use crate::ports::convert::Append;

/// The part of an append that a full log takes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::group) struct Relief {
    /// The number of entries that the core gets. The log holds all of them already, except perhaps a final no-op.
    pub(in crate::group) count: usize,
    /// The last of these entries is such a no-op.
    pub(super) takes_noop: bool,
    /// The own no-op that conflicts with the leader's next entry, and is to be written again.
    pub(in crate::group) cuts_after: Option<EntryId>,
}

impl Relief {
    /// What to take of `append`, whose entries are `entries`; `None` if nothing helps. The replica's entries before `end`
    /// are in the oldest segment, and those up to `committed` are known to be committed.
    pub(super) fn of(
        core: &RaftCore,
        append: &Append,
        entries: &[EntryMeta],
        committed: Index,
        end: Index,
    ) -> Option<Self> {
        // A log that has an entry of this leader matches its log, and heartbeats commit it.
        if append.term < core.term() || core.last().term == append.term {
            return None;
        }

        // The rejection makes the leader go back to where the logs differ.
        let is_held = |entry: EntryId| entry.index < core.base().index || core.term_at(entry.index) == Some(entry.term);
        if !is_held(append.prev) {
            return Some(Self::default());
        }

        let ids = (append.prev.index + 1..).zip(entries).map(|(index, entry)| EntryId { term: entry.term, index });
        let count = ids.take_while(|entry| is_held(*entry)).count();
        let next = append.prev.index + count as Index + 1;
        let held = Self { count, ..Self::default() };
        match entries.get(count) {
            // The whole append stops the node with that conflict, once there is space.
            Some(_) if next <= committed => None,
            // Even without a conflict, the leader may need this copy of its no-op to commit the entries before it.
            Some(entry) if entry.length as usize == record::HEADER_BYTES => {
                Some(Self { count: count + 1, takes_noop: true, ..held })
            }
            Some(_) if next < end && is_noop(core, next) => {
                Some(Self { cuts_after: core.term_at(next).map(|term| EntryId { term, index: next }), ..held })
            }
            // The leader sends further entries only when these are acknowledged.
            _ if count > 0 => Some(held),
            // Entries that turn out to be committed can be applied, and a snapshot then frees them.
            _ => (append.leader_commit.min(append.prev.index) > core.commit_index()).then_some(held),
        }
    }

    /// Whether the log must take an entry.
    pub(super) fn writes(self) -> bool {
        self.takes_noop || self.cuts_after.is_some()
    }
}

/// Whether the replica's own entry is the first of its term, and no larger than a no-op counts.
fn is_noop(core: &RaftCore, index: Index) -> bool {
    core.term_at(index) != core.term_at(index - 1)
        && core.bytes_after(index - 1) - core.bytes_after(index) <= u64::from(NOOP_LENGTH)
}
