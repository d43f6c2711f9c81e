//! The queue of writes that wait to become entries, and the rule for how many of them share one entry.
//!
//! An entry is applied in one go, so it must be neither too long nor too much work. A request therefore counts with
//! its bytes, with the 4 bytes of its length, and with its *cost*: the bytes that its commands will scan or write.
//!
//! For example, `entry_bytes_max` is 256 KiB, and the queue holds requests of 60 bytes. One entry takes 4,096 of them
//! if they are puts, but only two if each is a command that copies 100 KiB.
//!
//! Invariant: the two sums of [`Proposals`] cover exactly the requests in its queue.

use std::collections::VecDeque;
use std::rc::Rc;

use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::wire::{Consistency, OperationRef, RequestRef};

use crate::group::replication::EntrySize;
use crate::payload::{ENTRY_REQUESTS_MAX, REQUEST_PREFIX_BYTES};
use crate::ports::clients::Requester;

/// One admitted write: a range of a shared receive buffer, and its requester.
#[derive(Debug)]
pub(crate) struct Proposal {
    buffer: Rc<ReceiveBuffer>,
    start: u32,
    length: u32,
    pub(super) requester: Requester,
    pub(super) arrived_us: u64,
    /// The bytes that applying it scans or writes, in addition to its own. A short command can write a long value.
    pub(super) cost_bytes: u32,
}

impl Proposal {
    /// Wraps the request at `start..start + length` of the filled part of `buffer`.
    pub(crate) fn new(
        buffer: Rc<ReceiveBuffer>,
        start: usize,
        length: usize,
        requester: Requester,
        arrived_us: u64,
    ) -> Self {
        debug_assert!(start + length <= buffer.filled().len());
        Self { buffer, start: start as u32, length: length as u32, requester, arrived_us, cost_bytes: 0 }
    }

    /// Builds a write of one operation that the cluster itself makes.
    pub(crate) fn own(operation: OperationRef<'_>, requester: Requester, now_us: u64) -> Self {
        let request = RequestRef {
            client: 0, // no session
            sequence: 0,
            acknowledged: 0,
            consistency: Consistency::Linearizable,
            operations: &[operation],
        };
        let mut bytes = Vec::new();
        request.append_to(&mut bytes);

        // No connection has received this request, so it gets a buffer of its own.
        let mut buffer = ReceiveBuffer::new();
        buffer.extend(&bytes);
        Self::new(Rc::new(buffer), 0, bytes.len(), requester, now_us)
    }

    /// The encoded request.
    pub(super) fn bytes(&self) -> &[u8] {
        &self.buffer.filled()[self.start as usize..(self.start + self.length) as usize]
    }

    /// The size of the request in an entry, where its length precedes it.
    fn payload_bytes(&self) -> usize {
        REQUEST_PREFIX_BYTES + self.length as usize
    }
}

/// The writes that wait to become entries. They are in order of arrival, except for those that were put in front.
#[derive(Debug, Default)]
pub(super) struct Proposals {
    queue: VecDeque<Proposal>,
    /// The total size of the proposals as the payload of entries.
    payload_bytes: usize,
    /// The sum of their `cost_bytes`.
    cost_bytes: u64,
}

impl Proposals {
    pub(super) fn push(&mut self, proposal: Proposal) {
        self.add_to_sums(&proposal);
        self.queue.push_back(proposal);
    }

    /// Adds a write so that `position` others are before it.
    pub(super) fn insert(&mut self, position: usize, proposal: Proposal) {
        self.add_to_sums(&proposal);
        self.queue.insert(position, proposal);
    }

    fn add_to_sums(&mut self, proposal: &Proposal) {
        self.payload_bytes += proposal.payload_bytes();
        self.cost_bytes += u64::from(proposal.cost_bytes);
    }

    /// Moves the last write to `position`, if it is this requester's.
    pub(super) fn move_last_to(&mut self, position: usize, requester: Requester) {
        if let Some(last) = self.queue.pop_back_if(|last| last.requester == requester) {
            self.queue.insert(position, last);
        }
    }

    /// Sizes the next entry. It takes as many requests as fit in `entry_bytes_max` together with their costs.
    pub(super) fn next_entry(&self, entry_bytes_max: usize) -> EntrySize {
        let mut entry = EntrySize { requests: 0, payload_bytes: 0 };
        let mut cost_bytes = 0;

        for proposal in &self.queue {
            let payload_bytes = entry.payload_bytes + proposal.payload_bytes();
            cost_bytes += proposal.cost_bytes as usize;
            let fits = payload_bytes + cost_bytes <= entry_bytes_max && entry.requests < ENTRY_REQUESTS_MAX;

            // The first request is taken even if it does not fit, or it would never leave the queue.
            if !fits && entry.requests > 0 {
                break;
            }
            entry = EntrySize { requests: entry.requests + 1, payload_bytes };
        }
        entry
    }

    /// Takes the first `count` requests. They leave the queue even if the iterator is not used.
    pub(super) fn drain(&mut self, count: usize) -> impl Iterator<Item = Proposal> + '_ {
        for proposal in self.queue.range(..count) {
            self.payload_bytes -= proposal.payload_bytes();
            self.cost_bytes -= u64::from(proposal.cost_bytes);
        }
        self.queue.drain(..count)
    }

    /// Discards the first request.
    pub(super) fn remove_first(&mut self) {
        drop(self.drain(1));
    }

    pub(super) fn len(&self) -> usize {
        self.queue.len()
    }

    pub(super) fn payload_bytes(&self) -> usize {
        self.payload_bytes
    }

    pub(super) fn cost_bytes(&self) -> u64 {
        self.cost_bytes
    }

    /// When the first request of the queue arrived; `None` if the queue is empty.
    pub(super) fn first_arrived_us(&self) -> Option<u64> {
        self.queue.front().map(|first| first.arrived_us)
    }

    pub(super) fn requesters(&self) -> impl Iterator<Item = Requester> {
        self.queue.iter().map(|proposal| proposal.requester)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::ports::clients::ConnectionId;

    pub(in crate::group::writes) fn proposal(length: usize) -> Proposal {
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
        assert_eq!(proposals.next_entry(100), EntrySize { requests: 1, payload_bytes: 1004 });
        assert_eq!(proposals.drain(1).count(), 1);
        assert_eq!(proposals.next_entry(28), EntrySize { requests: 2, payload_bytes: 28 });
        assert_eq!(proposals.next_entry(27), EntrySize { requests: 1, payload_bytes: 14 });
        assert_eq!((proposals.queue.len(), proposals.payload_bytes), (3, 42));
    }
}
