//! Tells when a log has been idle long enough for a durability mark; `group_commit.rs` says what such a mark is for.

/// A log is idle after this many whole ticks in which it got no new batch and had nothing left to flush.
const IDLE_TICKS: u32 = 3;

/// Counts the ticks for which the same batch has been the newest one, and durable.
#[derive(Debug, Default)]
pub(crate) struct IdleWatch {
    newest_sequence: u64,
    quiet_ticks: u32,
}

impl IdleWatch {
    pub(crate) fn on_tick(&mut self, newest_sequence: u64, durable_sequence: u64) {
        let is_quiet = durable_sequence == newest_sequence && self.newest_sequence == newest_sequence;
        self.quiet_ticks = if is_quiet { self.quiet_ticks.saturating_add(1) } else { 0 };
        self.newest_sequence = newest_sequence;
    }

    /// Notes that the batch `sequence` is a durability mark, which does not count as activity. So the log is still idle
    /// if the mark is durable by the next tick. If its flush takes longer, the count starts again.
    pub(crate) fn on_mark(&mut self, sequence: u64) {
        self.newest_sequence = sequence;
        self.quiet_ticks = IDLE_TICKS;
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.quiet_ticks >= IDLE_TICKS
    }
}
