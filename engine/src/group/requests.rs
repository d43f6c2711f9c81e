//! Requests of one group on their way: those that wait to become entries, and who waits for the entries that a leader proposed.
//!
//! Data path 4/9 and 9/9.
//!
//! ```text
//!   client ──> Proposals: bytes stay in the receive buffer ──> an entry ──> Waiters ──> applied: (index, position) finds the client
//! ```
//! Invariants: a request's bytes are copied once, from the buffer the socket filled into the WAL's open batch; the entries of
//! `Waiters` are ordered by index without gaps in the current term, and their requests follow one another in `requests`.
//! How many wait is bounded by the shard's admission, not here. Nothing here knows what a request asks for, or decides an outcome.

use std::collections::VecDeque;
use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::wire::{Consistency, OperationRef, RequestRef};
use ringraft_raft::EntryId;
use ringraft_raft::mutants::{Mutant, is_active};

use crate::payload::{ENTRY_REQUESTS_MAX, REQUEST_PREFIX_BYTES};
use crate::ports::clients::Requester;
use crate::ports::io::Proposed;

/// One admitted request: a range of a shared receive buffer and who asked.
#[derive(Debug)]
pub(crate) struct Proposal {
    buffer: Rc<ReceiveBuffer>,
    start: u32,
    length: u32,
    pub(crate) requester: Requester,
    /// When it came in.
    arrived_us: u64,
    /// The release before does not understand it.
    pub(crate) is_new: bool,
    /// What applying it costs beside its own bytes: of commands, which may write long values with a few words.
    pub(crate) cost_bytes: u32,
}

impl Proposal {
    /// A request lying at `start..start + length` of the filled part of `buffer`.
    pub(crate) fn new(
        buffer: Rc<ReceiveBuffer>,
        start: usize,
        length: usize,
        requester: Requester,
        arrived_us: u64,
    ) -> Self {
        debug_assert!(start + length <= buffer.filled().len());
        Self { buffer, start: start as u32, length: length as u32, requester, arrived_us, is_new: false, cost_bytes: 0 }
    }

    /// A write of the cluster's own: one operation.
    pub(crate) fn own(operation: OperationRef<'_>, requester: Requester, now_us: u64) -> Self {
        let (consistency, operations) = (Consistency::Linearizable, &[operation]);
        let (mut bytes, mut buffer) = (Vec::new(), ReceiveBuffer::new());
        RequestRef { client: 0, sequence: 0, acknowledged: 0, consistency, operations }.append_to(&mut bytes);
        buffer.extend(&bytes);
        Self::new(Rc::new(buffer), 0, bytes.len(), requester, now_us)
    }

    /// The same of one that the release before does not understand.
    pub(crate) fn in_new_form(self) -> Self {
        Self { is_new: true, ..self }
    }

    /// The same of one that costs so many bytes more when it is applied. An entry is applied in one go, so few of these
    /// share one.
    pub(crate) fn costing(self, bytes: usize) -> Self {
        Self { cost_bytes: u32::try_from(bytes).unwrap_or(u32::MAX), ..self }
    }

    fn payload_bytes(&self) -> usize {
        REQUEST_PREFIX_BYTES + self.length as usize
    }

    /// The request's archive.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.buffer.filled()[self.start as usize..(self.start + self.length) as usize]
    }
}

/// The next entry's extent: how many of the waiting requests it takes and its payload bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NextEntry {
    pub(crate) count: usize,
    pub(crate) payload_bytes: usize,
}

/// Waiting requests of one group, in order of arrival.
#[derive(Debug, Default)]
pub(crate) struct Proposals {
    queue: VecDeque<Proposal>,
    /// Of all of them, as payload of entries.
    payload_bytes: usize,
    /// What applying them costs beside that.
    cost_bytes: u64,
}

impl Proposals {
    pub(crate) fn push(&mut self, proposal: Proposal) {
        self.payload_bytes += proposal.payload_bytes();
        self.cost_bytes += u64::from(proposal.cost_bytes);
        self.queue.push_back(proposal);
    }

    /// Adds one that comes before all others.
    pub(crate) fn push_first(&mut self, proposal: Proposal) {
        self.payload_bytes += proposal.payload_bytes();
        self.cost_bytes += u64::from(proposal.cost_bytes);
        self.queue.push_front(proposal);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    /// Their bytes as payload of entries.
    pub(crate) fn payload_bytes(&self) -> usize {
        self.payload_bytes
    }

    /// What applying them costs, in bytes that are written.
    pub(crate) fn cost_bytes(&self) -> u64 {
        self.cost_bytes
    }

    /// Whether one of them is this asker's.
    pub(crate) fn has(&self, requester: Requester) -> bool {
        self.queue.iter().any(|proposal| proposal.requester == requester)
    }

    /// When the oldest one came in.
    pub(crate) fn oldest_us(&self) -> Option<u64> {
        self.queue.front().map(|proposal| proposal.arrived_us)
    }

    /// What the next entry takes: at least one request, then as many as fit in `entry_bytes_max` of payload.
    pub(crate) fn next_entry(&self, entry_bytes_max: usize) -> NextEntry {
        let (mut next, mut cost_bytes) = (NextEntry { count: 0, payload_bytes: 0 }, 0);
        for proposal in &self.queue {
            let bytes = proposal.payload_bytes();
            cost_bytes += proposal.cost_bytes as usize;
            let full = next.payload_bytes + bytes + cost_bytes > entry_bytes_max || next.count == ENTRY_REQUESTS_MAX;
            if next.count > 0 && full {
                break;
            }
            next.count += 1;
            next.payload_bytes += bytes;
        }
        next
    }

    /// Takes the first `count` requests.
    pub(crate) fn drain(&mut self, count: usize) -> impl Iterator<Item = Proposal> + '_ {
        self.payload_bytes -= self.queue.range(..count).map(Proposal::payload_bytes).sum::<usize>();
        self.cost_bytes -= self.queue.range(..count).map(|proposal| u64::from(proposal.cost_bytes)).sum::<u64>();
        self.queue.drain(..count)
    }
}

#[derive(Debug)]
struct EntryWaiters {
    id: EntryId,
    count: u32,
    cost_bytes: u64,
    proposed: Proposed,
}

/// Whom an applied entry had waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Waited {
    /// Nobody here waits for this index.
    Nobody,
    /// This very entry was waited for.
    ForThis(Proposed),
    /// Another entry took its index: those who waited have lost theirs.
    ForAnother,
}

/// The waiting requests of one group, oldest entry first.
#[derive(Debug, Default)]
pub(crate) struct Waiters {
    entries: VecDeque<EntryWaiters>,
    requests: VecDeque<Requester>,
    /// How many of them only tell the time: nobody waits for those.
    times: usize,
    /// What applying them costs beside their own bytes.
    cost_bytes: u64,
}

impl Waiters {
    /// Adds an entry just proposed; its askers follow by [`Waiters::push`].
    pub(crate) fn open(&mut self, id: EntryId, proposed: Proposed) {
        debug_assert!(self.entries.back().is_none_or(|last| last.id.index < id.index));
        self.entries.push_back(EntryWaiters { id, count: 0, cost_bytes: 0, proposed });
    }

    /// Adds the next request of the entry opened last.
    pub(crate) fn push(&mut self, requester: Requester, cost_bytes: u32) {
        if let Some(last) = self.entries.back_mut() {
            last.count += 1;
            last.cost_bytes += u64::from(cost_bytes);
            self.cost_bytes += u64::from(cost_bytes);
            self.times += usize::from(requester == Requester::TIME);
            self.requests.push_back(requester);
        }
    }

    /// Takes the askers of the entry applied now, in order of position, into `out`.
    pub(crate) fn take(&mut self, applied: EntryId, out: &mut Vec<Requester>) -> Waited {
        out.clear();
        let Some(first) = self.entries.front() else { return Waited::Nobody };
        if first.id.index != applied.index {
            return Waited::Nobody;
        }
        let &EntryWaiters { id, count, cost_bytes, proposed } = first;
        self.cost_bytes -= cost_bytes;
        self.entries.pop_front();
        out.extend(self.requests.drain(..count as usize));
        // The time stands first in its entry.
        self.times -= usize::from(out.first() == Some(&Requester::TIME));
        if id == applied || is_active(Mutant::ReplyByIndexAlone) {
            Waited::ForThis(proposed)
        } else {
            Waited::ForAnother
        }
    }

    /// Takes every asker: leadership is lost and nobody here learns the outcome.
    pub(crate) fn take_all(&mut self, out: &mut Vec<Requester>) {
        out.clear();
        self.entries.clear();
        (self.times, self.cost_bytes) = (0, 0);
        out.extend(self.requests.drain(..));
    }

    /// Requests that somebody waits for.
    pub(crate) fn len(&self) -> usize {
        self.requests.len() - self.times
    }

    /// What applying their entries costs, in bytes that are written.
    pub(crate) fn cost_bytes(&self) -> u64 {
        self.cost_bytes
    }

    /// Whether one of them is this asker's.
    pub(crate) fn has(&self, requester: Requester) -> bool {
        self.requests.contains(&requester)
    }

    /// Index of the oldest entry somebody waits for.
    #[cfg(test)]
    pub(crate) fn first_index(&self) -> Option<ringraft_raft::Index> {
        self.entries.front().map(|entry| entry.id.index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ports::clients::ConnectionId;

    fn proposal(length: usize) -> Proposal {
        let requester = Requester { connection: ConnectionId { slot: 0, generation: 0 }, correlation: 0 };
        let mut buffer = ReceiveBuffer::new();
        buffer.extend(&vec![7; length]);
        Proposal::new(Rc::new(buffer), 0, length, requester, length as u64)
    }

    #[test]
    fn an_entry_takes_what_fits_and_at_least_one() {
        let mut proposals = Proposals::default();
        for length in [1000, 10, 10, 10] {
            proposals.push(proposal(length));
        }
        assert_eq!(proposals.next_entry(100), NextEntry { count: 1, payload_bytes: 1004 });
        assert_eq!(proposals.oldest_us(), Some(1000));
        assert_eq!(proposals.drain(1).count(), 1);
        assert_eq!(proposals.oldest_us(), Some(10));
        assert_eq!(proposals.next_entry(28), NextEntry { count: 2, payload_bytes: 28 });
        assert_eq!(proposals.next_entry(27), NextEntry { count: 1, payload_bytes: 14 });
        assert_eq!((proposals.len(), proposals.payload_bytes()), (3, 42));
        assert!(!proposals.is_empty());
    }

    fn requester(correlation: u32) -> Requester {
        Requester { connection: ConnectionId { slot: 0, generation: 0 }, correlation }
    }

    #[test]
    fn requesters_leave_with_their_entry_in_order() {
        let mut waiters = Waiters::default();
        let mut out = Vec::new();
        let [first, second] = [70, 80].map(|at_us| Proposed { at_us, number: at_us / 10 });
        waiters.open(EntryId { term: 1, index: 5 }, first);
        waiters.push(requester(1), 5);
        waiters.push(requester(2), 5);
        waiters.open(EntryId { term: 1, index: 6 }, second);
        waiters.push(requester(3), 5);
        assert_eq!(waiters.take(EntryId { term: 1, index: 4 }, &mut out), Waited::Nobody);
        assert!(out.is_empty(), "nobody waits for index 4");
        assert_eq!(waiters.take(EntryId { term: 1, index: 5 }, &mut out), Waited::ForThis(first));
        assert_eq!(out.iter().map(|requester| requester.correlation).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(waiters.first_index(), Some(6));
        assert!(waiters.has(requester(3)) && !waiters.has(requester(2)));
        let replaced = EntryId { term: 2, index: 6 };
        assert_eq!(waiters.take(replaced, &mut out), Waited::ForAnother, "another term took the index");
        assert_eq!(out[0].correlation, 3);
        assert_eq!(waiters.len(), 0);
    }
}
