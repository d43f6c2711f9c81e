//! The memory of one replica: the peak that a replay of its log would reach, and whether it waits for memory.
//!
//! ```text
//!   an entry adds bytes, and the node has none left ──> starved: it applies nothing
//!     ├─ other groups shrink or take snapshots ───────> it goes on
//!     ├─ the group's present state would fit ─────────> it asks the leader for a new snapshot       shard/resources/starved.rs
//!     └─ there is no other way ───────────────────────> it may exceed the budget (`Overdraft`)      shard/resources/starved.rs
//! ```
//! Invariant: `peak_bytes` is at least every size of the state since the newest durable snapshot.

use ringraft_raft::Index;

use crate::capacity::{Capacity, Ceiling};

/// What a replica adds to the memory of its node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Footprint {
    /// The bytes that the replica holds now.
    pub(crate) held_bytes: u64,
    /// `held_bytes`, plus the memory that the replica has reserved for a snapshot that it is loading.
    pub(crate) claimed_bytes: u64,
}

/// Which entries a replica may apply even if its node then exceeds its memory budget.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Overdraft {
    /// Every entry must fit into the budget.
    #[default]
    Denied,
    /// The entries up to this index, which the replica already had before its process started.
    Until(Index),
    /// Any entry, because the replica leads and no other voter can take over.
    Unlimited,
}

/// Decides whether a replica's state may grow, and remembers how large it has been.
#[derive(Debug, Default)]
pub(crate) struct MemoryGate {
    peak_bytes: u64,
    /// The index of the snapshot that is not durable yet, and the peak since then.
    next_peak: (Index, u64),
    /// The last entry whose state the node has held in memory before this start.
    held_before: Index,
    /// The bytes by which the state has grown through entries that it had not applied before this start.
    new_bytes: u64,
    /// The size of the next entry, while that entry waits for memory. The gate is then *closed*.
    waits_for: Option<u64>,
    /// The ticks for which the replica has waited for memory since it was last up to date.
    starved_ticks: u64,
    /// The consecutive calls of [`Self::tick`] at which the replica was the leader.
    led_ticks: u64,
    /// The consecutive ticks in which this leader has heard from a majority, and no voter could take over.
    alone_ticks: u64,
    overdraft: Overdraft,
}

impl MemoryGate {
    /// The gate of a replica that starts with a state of `data_bytes`.
    pub(super) fn new(data_bytes: u64, held_before: Index) -> Self {
        let new_bytes = if held_before == 0 { data_bytes } else { 0 };
        Self { peak_bytes: data_bytes, held_before, new_bytes, ..Self::default() }
    }

    pub(crate) fn peak_bytes(&self) -> u64 {
        self.peak_bytes
    }

    pub(crate) fn new_bytes(&self) -> u64 {
        self.new_bytes
    }

    pub(crate) fn held_before(&self) -> Index {
        self.held_before
    }

    pub(crate) fn starved_ticks(&self) -> u64 {
        self.starved_ticks
    }

    #[inline]
    pub(super) fn is_closed(&self) -> bool {
        self.waits_for.is_some()
    }

    /// The memory limit that applies to the state as of the entry `index`.
    #[inline]
    pub(super) fn ceiling(&self, index: Index) -> Ceiling {
        match self.overdraft {
            Overdraft::Until(last) if index <= last => Ceiling::Machine,
            Overdraft::Unlimited => Ceiling::Machine,
            Overdraft::Denied | Overdraft::Until(_) => Ceiling::Budget,
        }
    }

    /// Whether the entry `index`, which has `bytes`, may be applied now. If not, the gate closes.
    #[inline]
    pub(super) fn admits(
        &mut self,
        index: Index,
        bytes: u64,
        capacity: &Capacity,
        adds: impl FnOnce() -> bool,
    ) -> bool {
        let is_admitted = capacity.growth_bytes(self.ceiling(index)) > bytes || !adds();
        self.waits_for = (!is_admitted).then_some(bytes);
        is_admitted
    }

    /// Opens the gate if the entry `index` fits now.
    pub(super) fn reopen(&mut self, index: Index, capacity: &Capacity) {
        let growth_bytes = capacity.growth_bytes(self.ceiling(index));
        self.waits_for.take_if(|bytes| growth_bytes > *bytes);
    }

    /// Records that the entry `index` has changed the size of the state from `before_bytes` to `data_bytes`.
    #[inline]
    pub(super) fn note_size(&mut self, index: Index, before_bytes: u64, data_bytes: u64) {
        self.peak_bytes = self.peak_bytes.max(data_bytes);
        self.next_peak.1 = self.next_peak.1.max(data_bytes);
        self.new_bytes += if index > self.held_before { data_bytes.saturating_sub(before_bytes) } else { 0 };
    }

    /// Starts to track a new peak, because a snapshot of the present state has begun or a leader's snapshot was
    /// installed.
    pub(super) fn on_snapshot(&mut self, index: Index, data_bytes: u64) {
        self.next_peak = (index, data_bytes);
    }

    /// Forgets the entry that waits, because a snapshot covers it.
    pub(super) fn open(&mut self) {
        self.waits_for = None;
    }

    /// Records that the snapshot `index` is durable, so that a restart would replay only the entries after it.
    pub(super) fn on_snapshot_durable(&mut self, index: Index) {
        if index == self.next_peak.0 {
            self.peak_bytes = self.next_peak.1;
        }
    }

    /// Counts one tick of a replica that has lacked memory since it was last up to date.
    pub(crate) fn tick(&mut self, counts_as_starved: bool, is_leader: bool) {
        self.starved_ticks += u64::from(counts_as_starved);
        self.led_ticks = if is_leader { self.led_ticks + 1 } else { 0 };
    }

    /// The ticks for which the replica has waited for memory as the leader. Its time as a follower does not count,
    /// because a new leader does not know its voters yet.
    pub(crate) fn starved_leader_ticks(&self) -> u64 {
        self.led_ticks.min(self.starved_ticks)
    }

    /// Counts one tick of a starved leader. `is_alone` means that it hears from a majority, but no voter can take over.
    /// Returns the number of consecutive ticks for which that has been so.
    pub(crate) fn count_alone_tick(&mut self, is_alone: bool) -> u64 {
        self.alone_ticks = if is_alone { self.starved_leader_ticks().min(self.alone_ticks + 1) } else { 0 };
        self.alone_ticks
    }

    pub(crate) fn set_overdraft(&mut self, overdraft: Overdraft) {
        self.overdraft = overdraft;
    }

    /// Ends the starvation, because the replica has applied all entries that it knows to be committed.
    pub(super) fn on_caught_up(&mut self) {
        self.starved_ticks = 0;
        self.alone_ticks = 0;
        self.overdraft = Overdraft::Denied;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_peak_falls_only_when_a_later_snapshot_is_durable() {
        let mut gate = MemoryGate::new(50, 10);
        gate.note_size(10, 50, 90);
        gate.note_size(11, 90, 20);
        gate.on_snapshot(11, 20);
        gate.note_size(12, 20, 30);
        gate.on_snapshot_durable(7);
        assert_eq!((gate.peak_bytes(), gate.new_bytes()), (90, 10));
        gate.on_snapshot_durable(11);
        assert_eq!(gate.peak_bytes(), 30);
    }
}
