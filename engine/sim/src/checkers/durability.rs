//! Durability: after a crash a replica has everything that it had reported durable, including its vote. A damaged
//! replica stops instead, or is repaired (`repairs`).
//!
//! ```text
//!   before   known.base | known.base + 1 ......... last durable
//!   after            base | base + 1 ................. last      compared: from base + 1 to the last durable
//! ```
//!
//! Entries up to the new base are in a snapshot: the base must be in the archive, and `state_hash` checks the state.
//! The base may exceed the replica's old commit index only if a leader's snapshot replaced its log. In that case, it is
//! correct to discard later entries that conflict with the base.

use ringraft_engine::ports::views::GroupView;
use ringraft_raft::{EntryId, HardState, Index, Term};
use ringraft_wal::{LOST, RecoveredGroup};

use super::archive::Archive;
use super::{Checked, ReplicaKey, Violation};

/// The state that a replica had reported durable when its process ended.
#[derive(Clone, Debug, Default)]
struct Durable {
    base: EntryId,
    /// Terms of the entries after the base.
    terms: Vec<Term>,
    hard_state: HardState,
    /// The end of the durable part of a log that a snapshot was replacing. Its term is that of the snapshot, because the
    /// replica no longer shows the old entries.
    replaced: EntryId,
}

impl Durable {
    fn last_index(&self) -> Index {
        self.base.index + self.terms.len() as Index
    }

    fn last(&self) -> EntryId {
        self.terms.last().map_or(self.base, |term| EntryId { term: *term, index: self.last_index() })
    }

    /// The term of an entry after the base.
    fn term_at(&self, index: Index) -> Option<Term> {
        self.terms.get(index.checked_sub(self.base.index + 1)? as usize).copied()
    }

    /// Whether a snapshot that ends at `base` replaces this log, because the log has a different entry there or none.
    fn gives_way_to(&self, base: EntryId) -> bool {
        base.index > self.base.index && self.term_at(base.index) != Some(base.term)
    }
}

/// The last durable state, by node and group.
#[derive(Debug)]
pub(crate) struct Durability {
    known: Vec<Vec<Durable>>,
}

impl Durability {
    pub(crate) fn new(nodes: usize, groups: usize) -> Self {
        Self { known: vec![vec![Durable::default(); groups]; nodes] }
    }

    /// Records the durable state of a replica whose process ends.
    pub(crate) fn note(&mut self, replica: ReplicaKey, view: &GroupView, term_at: impl Fn(Index) -> Option<Term>) {
        let hard_state = view.durable_hard_state;
        if view.durable_index < view.base.index {
            // A snapshot is replacing the log: the replica may restart with either.
            let replaced = EntryId { term: view.base.term, index: view.durable_index };
            self.known[replica.node][replica.group as usize] = Durable { hard_state, replaced, ..Durable::default() };
            return;
        }
        let base = view.base;
        let terms = (base.index + 1..=view.durable_index).filter_map(term_at).collect();
        self.known[replica.node][replica.group as usize] = Durable { base, terms, hard_state, ..Durable::default() };
    }

    /// Forgets a dropped replica, except for its term and vote. Returns its last durable entry: it acknowledged nothing
    /// beyond that.
    pub(crate) fn discarded(&mut self, replica: ReplicaKey) -> EntryId {
        let known = &mut self.known[replica.node][replica.group as usize];
        let last = known.last();
        *known = Durable { hard_state: known.hard_state, ..Durable::default() };
        last
    }

    /// Checks a restart without the replica. That is allowed only if there was none, or a newly created, empty one.
    pub(crate) fn check_absent(&self, replica: ReplicaKey) -> Checked {
        let last = self.known[replica.node][replica.group as usize].last_index();
        if last == 0 {
            return Ok(());
        }
        let seen = format!("{replica} had entries up to index {last} on its disk and is not there after its restart");
        Err(Violation::new("durable entries survive", seen))
    }

    /// Whether a replica whose process is down had reported a committed entry durable.
    pub(crate) fn holds(&self, replica: ReplicaKey, entry: EntryId) -> bool {
        let known = &self.known[replica.node][replica.group as usize];
        entry.index <= known.base.index || known.term_at(entry.index) == Some(entry.term)
    }

    /// Accepts that the disk lost the entries that the restarted process lacks. If any are missing, returns the log's
    /// former last entry.
    pub(crate) fn lose(
        &mut self,
        replica: ReplicaKey,
        view: &GroupView,
        term_at: impl Fn(Index) -> Option<Term>,
    ) -> Option<EntryId> {
        let known = &mut self.known[replica.node][replica.group as usize];

        // The replica is back with neither the snapshot nor all of the log that it had acknowledged before.
        let replaced = std::mem::take(&mut known.replaced);
        if view.last.index < replaced.index {
            return Some(replaced);
        }

        let behind = known.base.index.max(view.base.index) + 1;
        let first = (behind..=known.last_index()).find(|index| term_at(*index) != known.term_at(*index))?;
        let last = known.last();
        known.terms.truncate((first - known.base.index - 1) as usize);
        Some(last)
    }

    /// Forgets a replica whose log is damaged. Returns its term and vote.
    pub(crate) fn take_hard_state(&mut self, replica: ReplicaKey) -> HardState {
        std::mem::take(&mut self.known[replica.node][replica.group as usize]).hard_state
    }

    /// Forgets a replica that is put back to an older copy. Returns its last durable entry, its term and its vote.
    pub(crate) fn take(&mut self, replica: ReplicaKey) -> (EntryId, HardState) {
        let known = std::mem::take(&mut self.known[replica.node][replica.group as usize]);
        (known.last().max(known.replaced), known.hard_state)
    }

    /// The node's disk was emptied on purpose.
    pub(crate) fn forget(&mut self, node: usize) {
        self.known[node].fill(Durable::default());
    }

    /// Checks a replica after a restart. Its base must be in the archive.
    pub(crate) fn check(
        &self,
        replica: ReplicaKey,
        view: &GroupView,
        archive: &Archive,
        term_at: impl Fn(Index) -> Option<Term>,
    ) -> Checked {
        let known = &self.known[replica.node][replica.group as usize];
        let from = if known.gives_way_to(view.base) { known.last_index() } else { view.base.index };
        for index in from + 1..=known.last_index() {
            // Recovery may bring back entries that were already compacted.
            let expected = known.term_at(index).or_else(|| archive.term_at(replica.group, index));
            let found = term_at(index);
            if found != expected {
                let seen = format!(
                    "{replica} had reported index {index} of term {expected:?} durable and has {found:?} after its restart: \
                     behind {} up to {}, now behind {} up to {}",
                    known.base,
                    known.last_index(),
                    view.base,
                    view.last
                );
                return Err(Violation::new("durable entries survive", seen));
            }
        }
        let (before, now) = (known.hard_state, view.hard_state);
        let same_term = before.current_term == now.current_term;
        let kept = now.current_term > before.current_term
            || same_term && (before.voted_for.is_none() || before.voted_for == now.voted_for);
        if kept {
            return Ok(());
        }
        let seen = format!("{replica} had {before:?} on disk and has {now:?} after its restart");
        Err(Violation::new("durable votes survive", seen))
    }
}

/// A replica's floor is in no view of it, and matters only in rare elections. So it is compared on the disks.
pub(crate) fn check_carried(
    replica: ReplicaKey,
    old: Option<&RecoveredGroup>,
    new: Option<&RecoveredGroup>,
) -> Checked {
    let is_lost = |found: Option<&RecoveredGroup>| found.is_some_and(|found| found.beginning == Some(LOST));
    if is_lost(new) && !is_lost(old) {
        return Err(Violation::new("no step discards a sound replica", format!("{replica} is not carried over")));
    }
    let [before, now] = [old, new].map(|found| found.and_then(|found| found.beginning));
    if before == now {
        return Ok(());
    }
    Err(Violation::new("floors survive", format!("{replica} had {before:?}, and its new log has {now:?}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::testing::{archive, view};

    const REPLICA: ReplicaKey = ReplicaKey { node: 0, group: 0 };
    const ARCHIVED: [Term; 4] = [1, 1, 2, 2];

    /// A log with these terms from index 1. Entries up to `base` are hidden.
    fn at(base: Index, terms: &[Term]) -> impl Fn(Index) -> Option<Term> {
        move |index: Index| if index <= base { None } else { terms.get(index as usize - 1).copied() }
    }

    fn based(index: Index, terms: &[Term], archive: &Archive) -> GroupView {
        let base = EntryId { term: archive.term_at(0, index).unwrap(), index };
        view(base, index, terms.len() as Index)
    }

    /// Whether a log that ended as `before` (base, terms) may come back as `after`.
    fn may_become(before: (Index, &[Term]), after: (Index, &[Term])) -> bool {
        let (mut durability, archive) = (Durability::new(1, 1), archive(&ARCHIVED));
        durability.note(REPLICA, &based(before.0, before.1, &archive), at(before.0, before.1));
        durability.check(REPLICA, &based(after.0, after.1, &archive), &archive, at(after.0, after.1)).is_ok()
    }

    #[test]
    fn nothing_durable_behind_the_base_is_lost_or_changed() {
        assert!(may_become((0, &[1, 1, 2]), (0, &[1, 1, 2])));
        assert!(!may_become((0, &[1, 1, 2]), (0, &[1, 1])));
        assert!(!may_become((0, &[1, 1, 2]), (0, &[1, 1, 3])));
        assert!(may_become((2, &[1, 1, 2, 5]), (3, &[1, 1, 2, 5])));
        assert!(!may_become((2, &[1, 1, 2, 5]), (3, &[1, 1, 2])), "what is behind the new base stays");
        assert!(!may_become((2, &[1, 1, 2, 5]), (3, &[1, 1, 2, 6])));
    }

    #[test]
    fn a_log_may_come_back_with_more_of_its_front() {
        assert!(may_become((3, &[1, 1, 2, 5]), (1, &[1, 1, 2, 5])));
        assert!(!may_become((3, &[1, 1, 2, 5]), (1, &[1, 4, 2, 5])), "but with the front that was committed");
        assert!(!may_become((3, &[1, 1, 2]), (1, &[1, 1])), "and with all of it");
    }

    #[test]
    fn a_leaders_snapshot_replaces_what_contradicts_it() {
        assert!(may_become((0, &[1, 1]), (4, &ARCHIVED)), "it lay behind");
        assert!(may_become((0, &[1, 1, 1, 1, 1]), (4, &ARCHIVED)), "it held other entries");
        assert!(!may_become((0, &[1, 1, 2, 2, 5]), (4, &ARCHIVED)), "an entry behind the base it agrees with stays");
    }

    #[test]
    fn a_log_that_a_snapshot_was_replacing_can_lose_its_tail() {
        let lost = |base: Index, after: &[Term]| {
            let (mut durability, archive) = (Durability::new(1, 1), archive(&ARCHIVED));
            let installing = GroupView { durable_index: 3, ..based(4, &ARCHIVED, &archive) };
            durability.note(REPLICA, &installing, at(4, &ARCHIVED));
            durability.lose(REPLICA, &based(base, after, &archive), at(base, after))
        };

        assert_eq!(lost(0, &ARCHIVED[..2]), Some(EntryId { term: 2, index: 3 }));
        assert_eq!(lost(0, &ARCHIVED[..3]), None, "the old log is whole");
        assert_eq!(lost(4, &ARCHIVED), None, "the snapshot has replaced it");
    }

    #[test]
    fn a_node_that_is_down_holds_what_its_snapshot_covers() {
        let (mut durability, archive) = (Durability::new(1, 1), archive(&ARCHIVED));
        durability.note(REPLICA, &based(2, &ARCHIVED[..3], &archive), at(2, &ARCHIVED));
        let holds = |term, index| durability.holds(REPLICA, EntryId { term, index });
        assert!(holds(1, 1) && holds(2, 3));
        assert!(!holds(3, 3) && !holds(2, 4));
    }
}
