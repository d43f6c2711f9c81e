//! Remembers who waits for the reply to each request of a proposed entry.
//!
//! An entry does not say who sent its requests. But entries are applied in the order of their proposal, and the
//! requests of an entry in their order, so two queues are enough to match each result with its requester:
//!
//! ```text
//!   entries    index 7, 3 requests | index 8, no request | index 9, 2 requests
//!   requests   A  B  C             |                     | D  A
//! ```
//!
//! When entry 7 is applied, [`Waiters::take`] hands out A, B and C. An entry without requests is the first of a
//! leader's term, or a change of members.
//!
//! Invariants: the entries are ordered by index, and their counts add up to the number of requests.

use std::collections::VecDeque;

use ringraft_raft::EntryId;

use crate::group::rules;
use crate::ports::clients::Requester;
use crate::ports::io::Proposed;

/// Whether requesters waited for the index of an applied entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) enum Waited {
    /// Nobody here waits for this index.
    Nobody,
    /// This replica has proposed the entry. Its requesters, if it has any, get the results.
    ForThis(Proposed),
    /// Requesters waited for an entry that another leader replaced. Their writes did not happen.
    ForAnother,
}

/// One entry that is proposed but not applied.
#[derive(Debug)]
struct EntryWaiters {
    id: EntryId,
    /// The number of its requests.
    count: u32,
    /// The sum of their costs.
    cost_bytes: u64,
    proposed: Proposed,
}

/// The requesters of the entries that are proposed but not applied, oldest entry first.
#[derive(Debug, Default)]
pub(in crate::group) struct Waiters {
    entries: VecDeque<EntryWaiters>,
    /// The requester of each request, with the time at which the request arrived.
    requests: VecDeque<(Requester, u64)>,
    /// How many of the requests are clock operations, for which no client waits.
    clock_operations: usize,
    /// The sum of the `cost_bytes` of the requests.
    cost_bytes: u64,
}

impl Waiters {
    /// Adds an entry that was just proposed. [`Waiters::push`] adds its requesters.
    pub(in crate::group) fn open(&mut self, id: EntryId, proposed: Proposed) {
        debug_assert!(self.entries.back().is_none_or(|last| last.id.index < id.index));
        self.entries.push_back(EntryWaiters { id, count: 0, cost_bytes: 0, proposed });
    }

    /// Adds the next request of the entry opened last.
    pub(super) fn push(&mut self, requester: Requester, arrived_us: u64, cost_bytes: u32) {
        let Some(entry) = self.entries.back_mut() else { return };
        entry.count += 1;
        entry.cost_bytes += u64::from(cost_bytes);

        self.requests.push_back((requester, arrived_us));
        self.cost_bytes += u64::from(cost_bytes);
        if requester == Requester::TIME {
            self.clock_operations += 1;
        }
    }

    /// Moves the requesters that wait for the index of `applied` into `out`, in the order of their requests.
    pub(in crate::group) fn take(&mut self, applied: EntryId, out: &mut Vec<(Requester, u64)>) -> Waited {
        out.clear();

        // Entries are applied in order, so only the oldest one can have this index.
        let Some(entry) = self.entries.pop_front_if(|oldest| oldest.id.index == applied.index) else {
            return Waited::Nobody;
        };

        out.extend(self.requests.drain(..entry.count as usize));
        self.cost_bytes -= entry.cost_bytes;

        // A clock operation is the first of its entry.
        if matches!(out.first(), Some((Requester::TIME, _))) {
            self.clock_operations -= 1;
        }

        // The term must match too, because another leader may have reused the index.
        if rules::is_same_entry(entry.id, applied) { Waited::ForThis(entry.proposed) } else { Waited::ForAnother }
    }

    /// The number of requests, without clock operations.
    pub(super) fn len(&self) -> usize {
        self.requests.len() - self.clock_operations
    }

    pub(super) fn cost_bytes(&self) -> u64 {
        self.cost_bytes
    }

    /// The requesters of all requests, oldest first.
    pub(super) fn requesters(&self) -> impl Iterator<Item = Requester> {
        self.requests.iter().map(|(requester, _)| *requester)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ports::clients::ConnectionId;

    fn requester(correlation: u32) -> Requester {
        Requester { connection: ConnectionId { slot: 0, generation: 0 }, correlation }
    }

    #[test]
    fn requesters_leave_with_their_entry_in_order() {
        let mut waiters = Waiters::default();
        let mut out = Vec::new();
        let [first, second] = [70, 80].map(|at_us| Proposed { at_us, number: at_us / 10 });
        waiters.open(EntryId { term: 1, index: 5 }, first);
        waiters.push(requester(1), 0, 5);
        waiters.push(requester(2), 0, 5);
        waiters.open(EntryId { term: 1, index: 6 }, second);
        waiters.push(requester(3), 0, 5);
        assert_eq!(waiters.take(EntryId { term: 1, index: 4 }, &mut out), Waited::Nobody);
        assert!(out.is_empty(), "nobody waits for index 4");
        assert_eq!(waiters.take(EntryId { term: 1, index: 5 }, &mut out), Waited::ForThis(first));
        assert_eq!(out.iter().map(|requester| requester.0.correlation).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(waiters.requests, [(requester(3), 0)]);
        let replaced = EntryId { term: 2, index: 6 };
        assert_eq!(waiters.take(replaced, &mut out), Waited::ForAnother, "another term took the index");
        assert_eq!(out[0].0.correlation, 3);
        assert_eq!(waiters.len(), 0);
    }
}
