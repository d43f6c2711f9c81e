//! An observer of all nodes that checks the safety properties of Raft figure 3.
//!
//! Relations: at most one leader per term; equal ids mean equal prefixes; a leader holds what was committed up to
//! its term; a committed entry is on a majority of disks, and no node ever commits another at its index.
//!
//! Deliberately absent: liveness; the property tests check it at their end.

use super::{Entry, Node};
use ringraft_raft::{Membership, NodeId, Term};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Oracle {
    /// Everything that any node has committed.
    pub committed: Vec<Entry>,
    /// For each of these, the term in which it was committed.
    committed_in: Vec<Term>,
    leaders: BTreeMap<Term, NodeId>,
}

impl Oracle {
    /// Election safety and leader completeness.
    pub fn leads(&mut self, id: NodeId, term: Term, entries: &[Entry]) {
        let leader = *self.leaders.entry(term).or_insert(id);
        assert_eq!(leader, id, "election safety: one leader in term {term}");
        for (position, committed) in self.committed_until(term).iter().enumerate() {
            assert_eq!(entries.get(position), Some(committed), "leader completeness: {id} in term {term}");
        }
    }

    /// What binds the leader of `term` (Raft 5.4.3). Late votes may elect it after a later term has committed more.
    fn committed_until(&self, term: Term) -> &[Entry] {
        &self.committed[..self.committed_in.iter().rposition(|of| *of <= term).map_or(0, |last| last + 1)]
    }

    /// State machine safety, and that a commit means a quorum of disks.
    pub fn commits(
        &mut self,
        id: NodeId,
        term: Term,
        fresh: &[Entry],
        disks: &[(NodeId, Vec<Entry>)],
        membership: &Membership,
    ) {
        for entry in fresh {
            let position = entry.id.index as usize - 1;
            if let Some(known) = self.committed.get(position) {
                assert_eq!(entry, known, "state machine safety: {id} at {position}");
                continue;
            }
            assert_eq!(position, self.committed.len(), "commits have no gaps");
            let holds = |node| disks.iter().any(|(disk, log)| *disk == node && log.get(position) == Some(entry));
            assert!(membership.has_quorum(holds), "{id} commits {} which no quorum has on disk", entry.id);
            self.committed.push(*entry);
            self.committed_in.push(term);
        }
    }

    /// No node truncates an entry that was committed up to its term, even one that it does not know to be committed.
    pub fn truncates(&self, id: NodeId, term: Term, gone: &[Entry]) {
        for entry in gone {
            let committed = self.committed_until(term).get(entry.id.index as usize - 1);
            assert_ne!(committed, Some(entry), "{id} truncates a committed entry");
        }
    }

    /// Log matching, over all pairs.
    pub fn logs_match<'nodes>(&self, nodes: &(impl Iterator<Item = &'nodes Node> + Clone)) {
        for left in nodes.clone() {
            for right in nodes.clone().filter(|node| node.id > left.id) {
                let pairs = left.entries.iter().zip(&right.entries);
                let common = pairs.clone().rposition_by(|(one, other)| one.id == other.id);
                let equal = pairs.take(common).all(|(one, other)| one == other);
                assert!(equal, "log matching: {} and {} up to {common}", left.id, right.id);
            }
        }
    }
}

trait RpositionBy: Iterator {
    /// How many items there are up to and including the last one that satisfies `holds`.
    fn rposition_by(self, holds: impl Fn(&Self::Item) -> bool) -> usize;
}

impl<I: Iterator> RpositionBy for I {
    fn rposition_by(self, holds: impl Fn(&Self::Item) -> bool) -> usize {
        self.enumerate().filter(|(_, item)| holds(item)).map(|(position, _)| position + 1).last().unwrap_or(0)
    }
}
