//! The queue in which the reads of a replica wait for their proof, and for its state.
//!
//! # The problem
//!
//! A replica may have thousands of waiting reads, and each event must find those that it frees without looking at all. So
//! reads that arrive one after another and wait for the same event share a *batch*, and only batches are looked at.
//!
//! The batches of one queue would wait for each other: a range that needs seconds of sorting would hold up every get. So
//! causes that end independently each have a *lane*. A read passes through these waits, and skips those that it does not need:
//!
//! ```text
//!   Leader:    Quorum ────confirm──> Apply ──┐
//!   Follower:  ReadIndex ──confirm──> Apply ──┴─> Expiry or Removal, if a key is due ──> KeyOrder, for a range ──> reply
//! ```
//!
//! # An example
//!
//! 200 gets reach a leader in one turn, and form one batch that waits for `Quorum(round 12)`. The next 50 come while that
//! round is in flight, and form a second batch. When round 12 is confirmed, one assignment makes the first batch wait for
//! `Apply(40)`.
//!
//! # Invariant
//!
//! The batches of a lane are served in order of arrival.

use std::collections::VecDeque;

use ringraft_raft::{Index, ReadContext};

use crate::ports::clients::Requester;

/// The most empty batches that are kept for reuse, so that a steady stream of reads allocates nothing.
const SPARE_BATCHES_MAX: usize = 8;

/// A sequence of batches that become ready in order.
///
/// A new lane also needs a place in `ReadQueue::lanes`, a [`ReadWait`], an event that serves it, and a mention in
/// `ReadServer::close`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lane {
    /// Linearizable reads at the leader.
    Leader,
    /// Linearizable reads at a follower.
    Follower,
    /// Reads that would show a key that is due.
    Expiry,
    /// Reads that would count due keys, or skip very many of them. These reads also wait until the keys are removed.
    Removal,
    /// Ranges that need the keys sorted.
    KeyOrder,
}

/// The event that a batch waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReadWait {
    /// A quorum confirms that this replica led in this read round.
    Quorum(ReadContext),
    /// The leader answers the ReadIndex request with this number.
    ReadIndex(u64),
    /// The entry with this index is applied.
    Apply(Index),
    /// The log time reaches `until_ms`, or `ticks_left` ticks pass.
    Expiry { until_ms: u64, ticks_left: u32 },
    /// The state machine has sorted its keys.
    KeyOrder,
}

/// One read of a batch, apart from its bytes.
#[derive(Clone, Copy, Debug)]
struct QueuedRead {
    requester: Requester,
    length: u32,
    arrived_us: u64,
}

/// Reads that wait for the same event.
#[derive(Debug)]
pub(super) struct ReadBatch {
    pub(super) wait: ReadWait,
    /// The requests, back to back.
    bytes: Vec<u8>,
    reads: Vec<QueuedRead>,
}

impl ReadBatch {
    pub(super) fn arrived_us(&self, number: usize) -> u64 {
        self.reads[number].arrived_us
    }

    /// The requesters with their requests, in order of arrival.
    pub(super) fn requests(&self) -> impl ExactSizeIterator<Item = (Requester, &[u8])> {
        let mut rest = self.bytes.as_slice();
        self.reads.iter().map(move |read| {
            let (request, later) = rest.split_at(read.length as usize);
            rest = later;
            (read.requester, request)
        })
    }
}

/// All waiting reads of one replica.
#[derive(Debug, Default)]
pub(super) struct ReadQueue {
    lanes: [VecDeque<ReadBatch>; 5],
    spare: Vec<ReadBatch>,
    len: usize,
}

impl ReadQueue {
    /// The number of reads in all lanes.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Whether a read waits in `lane`.
    pub(super) fn has(&self, lane: Lane) -> bool {
        self.len > 0 && !self.lanes[lane as usize].is_empty()
    }

    /// Adds a copy of a request at the end of `lane`.
    pub(super) fn push(&mut self, lane: Lane, wait: ReadWait, request: &[u8], requester: Requester, arrived_us: u64) {
        // Only the newest batch may be joined, or this read would overtake the ones behind it.
        let lane = &mut self.lanes[lane as usize];
        if lane.back().is_none_or(|batch| batch.wait != wait) {
            let batch = match self.spare.pop() {
                Some(spare) => ReadBatch { wait, ..spare },
                None => ReadBatch { wait, bytes: Vec::new(), reads: Vec::new() },
            };
            lane.push_back(batch);
        }

        // A read is short, so a copy is cheaper than keeping its whole receive buffer.
        let batch = lane.back_mut().expect("the lane has a batch now");
        batch.bytes.extend_from_slice(request);
        batch.reads.push(QueuedRead { requester, length: request.len() as u32, arrived_us });
        self.len += 1;
    }

    /// The events that the batches of `lane` wait for, oldest first.
    pub(super) fn waits(&self, lane: Lane) -> impl DoubleEndedIterator<Item = ReadWait> {
        self.lanes[lane as usize].iter().map(|batch| batch.wait)
    }

    /// Like [`Self::waits`], but lets the caller move a batch on to its next event.
    pub(super) fn waits_mut(&mut self, lane: Lane) -> impl Iterator<Item = &mut ReadWait> {
        self.lanes[lane as usize].iter_mut().map(|batch| &mut batch.wait)
    }

    /// Removes the oldest batch of `lane` if `is_over` holds for it.
    pub(super) fn pop_oldest(&mut self, lane: Lane, is_over: impl FnOnce(ReadWait) -> bool) -> Option<ReadBatch> {
        let batch = self.lanes[lane as usize].pop_front_if(|batch| is_over(batch.wait))?;
        self.len -= batch.reads.len();
        Some(batch)
    }

    /// Removes the newest batch of `lane` if `is_over` holds for it.
    pub(super) fn pop_newest(&mut self, lane: Lane, is_over: impl FnOnce(ReadWait) -> bool) -> Option<ReadBatch> {
        let batch = self.lanes[lane as usize].pop_back_if(|batch| is_over(batch.wait))?;
        self.len -= batch.reads.len();
        Some(batch)
    }

    /// Keeps the memory of a finished batch for the next one.
    pub(super) fn recycle(&mut self, mut batch: ReadBatch) {
        if self.spare.len() < SPARE_BATCHES_MAX {
            batch.bytes.clear();
            batch.reads.clear();
            self.spare.push(batch);
        }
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
    fn reads_that_wait_for_the_same_event_share_a_batch() {
        let mut queue = ReadQueue::default();
        queue.push(Lane::Follower, ReadWait::ReadIndex(1), b"a", requester(1), 0);
        queue.push(Lane::Follower, ReadWait::ReadIndex(1), b"bc", requester(2), 0);
        queue.push(Lane::Follower, ReadWait::ReadIndex(2), b"d", requester(3), 0);
        let batch = queue.pop_oldest(Lane::Follower, |_| true).unwrap();
        assert_eq!(batch.requests().collect::<Vec<_>>(), [(requester(1), &b"a"[..]), (requester(2), b"bc")]);
        assert_eq!(queue.len(), 1);
        queue.recycle(batch);
        queue.push(Lane::Follower, ReadWait::ReadIndex(3), b"e", requester(4), 0);
        let reused = queue.pop_newest(Lane::Follower, |wait| wait == ReadWait::ReadIndex(3)).unwrap();
        assert_eq!(reused.requests().collect::<Vec<_>>(), [(requester(4), &b"e"[..])]);
    }

    #[test]
    fn a_batch_delays_its_own_lane_and_no_other() {
        let mut queue = ReadQueue::default();
        queue.push(Lane::Leader, ReadWait::Apply(9), b"a", requester(1), 0);
        queue.push(Lane::Leader, ReadWait::Apply(5), b"b", requester(2), 0);
        queue.push(Lane::Follower, ReadWait::Apply(5), b"c", requester(3), 0);
        let is_over = |wait| wait == ReadWait::Apply(5);
        assert!(queue.pop_oldest(Lane::Leader, is_over).is_none());
        assert!(queue.pop_oldest(Lane::Follower, is_over).is_some());
        assert!(queue.has(Lane::Leader) && !queue.has(Lane::Follower));
    }
}
