//! The memory of one replica: the peak that a replay of its log would reach, and whether it waits for memory.
//!
//! ```text
//!   an entry adds bytes, and the node has none left ──> starved: it applies nothing
//!     ├─ other groups shrink or take snapshots ───────> it goes on
//!     ├─ the group's present state would fit ─────────> it asks the leader for a new snapshot       shard/resources/starved.rs
//!     └─ there is no other way ───────────────────────> it may pass the budget, within the machine  shard/resources/starved.rs
//! ```
//! Invariant: `peak_bytes` is at least every size of the state since the newest durable snapshot.

use ringraft_raft::Index;

use crate::capacity::{Capacity, Ceiling};

/// What a replica adds to the memory of its node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Footprint {
    /// What it holds at this moment.
    pub(crate) held_bytes: u64,
    /// The same, with what it has set aside for a snapshot that it loads.
    pub(crate) claimed_bytes: u64,
}

/// What a replica had when its process started.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BeforeStart {
    /// The node has held the states up to this entry.
    pub(crate) held: Index,
    /// The last entry of the log.
    pub(crate) logged: Index,
}

/// Decides whether a replica's state may grow, and remembers how large it has been.
#[derive(Debug, Default)]
pub(crate) struct MemoryGate {
    peak_bytes: u64,
    /// The index of the snapshot that is not durable yet, and the peak since then.
    next_peak: (Index, u64),
    before: BeforeStart,
    /// What the state has grown by beyond what was held before.
    new_bytes: u64,
    /// The bytes of the next entry, while it waits for memory.
    waits_for: Option<u64>,
    /// The ticks for which it has waited in vain since it was last up to date.
    starved_ticks: u64,
    /// The latest of those ticks in which it has led without a break.
    pub(crate) led_ticks: u64,
    /// The latest of those in which it has heard a majority, and no voter could take over.
    pub(crate) alone_ticks: u64,
    /// The entries up to this one may pass the budget.
    overdraws_until: Index,
}

impl MemoryGate {
    /// The gate of a replica that starts with a state of `data_bytes`.
    pub(super) fn new(data_bytes: u64, before: BeforeStart) -> Self {
        let new_bytes = if before.held == 0 { data_bytes } else { 0 };
        Self { peak_bytes: data_bytes, before, new_bytes, ..Self::default() }
    }

    pub(crate) fn peak_bytes(&self) -> u64 {
        self.peak_bytes
    }

    pub(crate) fn new_bytes(&self) -> u64 {
        self.new_bytes
    }

    pub(crate) fn before_start(&self) -> BeforeStart {
        self.before
    }

    pub(crate) fn starved_ticks(&self) -> u64 {
        self.starved_ticks
    }

    #[inline]
    pub(super) fn is_closed(&self) -> bool {
        self.waits_for.is_some()
    }

    /// The ceiling for the state as of the entry `index`.
    #[inline]
    pub(super) fn ceiling(&self, index: Index) -> Ceiling {
        if index <= self.overdraws_until { Ceiling::Machine } else { Ceiling::Budget }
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

    /// The state as of the entry `index` has `data_bytes`, and the one before it had `before_bytes`.
    #[inline]
    pub(super) fn note_size(&mut self, index: Index, before_bytes: u64, data_bytes: u64) {
        self.peak_bytes = self.peak_bytes.max(data_bytes);
        self.next_peak.1 = self.next_peak.1.max(data_bytes);
        self.new_bytes += if index > self.before.held { data_bytes.saturating_sub(before_bytes) } else { 0 };
    }

    /// A snapshot of the present state has begun, or one of a leader has become that state.
    pub(super) fn on_snapshot(&mut self, index: Index, data_bytes: u64) {
        self.next_peak = (index, data_bytes);
    }

    /// Forgets the entry that waits, because a snapshot covers it.
    pub(super) fn open(&mut self) {
        self.waits_for = None;
    }

    /// A start would begin at the snapshot `index` now.
    pub(super) fn on_snapshot_durable(&mut self, index: Index) {
        if index == self.next_peak.0 {
            self.peak_bytes = self.next_peak.1;
        }
    }

    pub(crate) fn count_starved_tick(&mut self) {
        self.starved_ticks += 1;
    }

    /// Lets the entries up to `index` pass the budget.
    pub(crate) fn overdraw_until(&mut self, index: Index) {
        self.overdraws_until = index;
    }

    /// The replica has applied all that it knows to be committed.
    pub(super) fn on_caught_up(&mut self) {
        (self.starved_ticks, self.alone_ticks, self.overdraws_until) = (0, 0, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_peak_falls_only_when_a_later_snapshot_is_durable() {
        let mut gate = MemoryGate::new(50, BeforeStart { held: 10, logged: 10 });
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
