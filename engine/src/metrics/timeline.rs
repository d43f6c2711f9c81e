//! Records when the latest entries reached each stage on this node, to show where a write spends its time.
//!
//! An entry costs a few stores, with timestamps that the shard already has.
//! Invariants: recording does not affect behaviour and reads no clock. Only the newest [`ENTRY_TIMES_MAX`] entries are
//! kept.
//! To compare nodes, the requester joins their timelines by group and index.

use std::collections::VecDeque;

use ringraft_net::limits::ENTRY_TIMES_MAX;
use ringraft_net::wire::EntryTimes;

/// The latest entries of a shard, in the order in which they were written to its log.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timeline {
    /// Each entry's flush batch and times.
    entries: VecDeque<(u64, EntryTimes)>,
    /// The number of entries evicted so far.
    forgotten: u64,
    /// The number of entries at the end that are not durable yet.
    open: usize,
    /// What an entry that is applied now gets as its `decided_by`.
    cause: u64,
}

impl Timeline {
    /// Attributes the following events to a message from `node`, or to this node's disk if `node` is 0. This node's own
    /// id stands for its backlog of committed entries.
    pub(crate) fn caused_by(&mut self, node: u64) {
        self.cause = node;
    }

    /// Starts to track an entry that was proposed here or received from the leader. Returns its timeline number.
    pub(crate) fn begun(&mut self, group: u32, index: u64, now_us: u64) -> u64 {
        if self.entries.len() == ENTRY_TIMES_MAX {
            self.entries.pop_front();
            self.forgotten += 1;
            self.open = self.open.min(self.entries.len());
        }
        let times =
            EntryTimes { group, index, begun_us: now_us, submitted_us: 0, durable_us: 0, applied_us: 0, decided_by: 0 };
        self.entries.push_back((u64::MAX, times));
        self.open += 1;
        self.forgotten + self.entries.len() as u64 - 1
    }

    /// Sets the flush batch of the newest entry.
    pub(crate) fn joined(&mut self, batch: u64) {
        if let Some((last, _)) = self.entries.back_mut() {
            *last = batch;
        }
    }

    /// A flush batch that was handed to the disk at `submitted_us` is durable, and so are all before it.
    pub(crate) fn durable(&mut self, batch: u64, submitted_us: u64, now_us: u64) {
        let first = self.entries.len() - self.open;
        for (_, times) in self.entries.range_mut(first..).take_while(|(of, _)| *of <= batch) {
            times.submitted_us = submitted_us;
            times.durable_us = now_us;
            self.open -= 1;
        }
    }

    /// The leader that proposed the entry with this number has applied and answered it.
    pub(crate) fn applied(&mut self, number: u64, now_us: u64) {
        let position = number.checked_sub(self.forgotten);
        if let Some((_, times)) = position.and_then(|position| self.entries.get_mut(position as usize)) {
            times.applied_us = now_us;
            times.decided_by = self.cause;
        }
    }

    /// The times of all retained entries.
    pub(crate) fn entries(&self) -> Vec<EntryTimes> {
        self.entries.iter().map(|(_, times)| *times).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_has_the_times_of_its_batch_and_of_its_commit() {
        let mut timeline = Timeline::default();
        let numbers = [(3, 7, 1, 100), (3, 8, 2, 110), (4, 8, 2, 110)].map(|(group, index, batch, at_us)| {
            let number = timeline.begun(group, index, at_us);
            timeline.joined(batch);
            number
        });
        timeline.durable(1, 100, 300);
        timeline.caused_by(2);
        timeline.applied(numbers[1], 350);
        timeline.durable(2, 120, 400);
        timeline.caused_by(0);
        timeline.applied(numbers[2], 400);
        let times = |entry: &EntryTimes| {
            (entry.begun_us, entry.submitted_us, entry.durable_us, entry.applied_us, entry.decided_by)
        };
        let all: Vec<_> = timeline.entries().iter().map(times).collect();
        assert_eq!(all, [(100, 100, 300, 0, 0), (110, 120, 400, 350, 2), (110, 120, 400, 400, 0)]);
    }

    #[test]
    fn of_too_many_entries_the_oldest_are_forgotten() {
        let mut timeline = Timeline::default();
        let count = ENTRY_TIMES_MAX as u64 + 10;
        for index in 0..count {
            assert_eq!(timeline.begun(0, index, index), index);
            timeline.joined(index);
        }
        timeline.applied(9, 7); // it is forgotten
        timeline.applied(11, 7);
        timeline.durable(count, 1, 2);
        let entries = timeline.entries();
        assert_eq!((entries.len(), entries[0].index), (ENTRY_TIMES_MAX, 10));
        assert_eq!(
            entries.iter().filter(|entry| entry.applied_us > 0).map(|entry| entry.index).collect::<Vec<_>>(),
            [11]
        );
        assert!(entries.iter().all(|entry| entry.durable_us == 2));
        assert_eq!(timeline.open, 0);
    }
}
