//! Remembers when the log waited unusually long for its disk, so that `ringraft bench` can name that disk.
//!
//! The time of a flush alone proves nothing. A shard that is frozen for 2 s, or gets no core, also sees a flush of 2 s.
//! So the longest gap between two of its turns does not count:
//!
//! ```text
//!   flush           |------------------ 100 ms ------------------|
//!   a slow disk     ..  .. ... . ..  ... .. . ..  ... .. ... . ...     longest gap   3 ms: 95 ms count
//!   a frozen node   .                                            .     longest gap 100 ms: nothing counts
//! ```
//! Invariants: recording does not affect behaviour and reads no clock. The times that count do not overlap.

use std::collections::VecDeque;

/// This much of a flush never counts. It is half of the p99 from which the load generator looks for a cause.
const USUAL_US: u64 = 5_000;
/// The generator asks twice a second, so these bounds lose nothing unless nearly every flush is slow.
const KEPT_MAX: usize = 64;
const KEPT_US: u64 = 5_000_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct SlowFlushes {
    /// Since when the log has waited without any flush ending.
    waiting_since_us: u64,
    last_turn_us: u64,
    /// The longest gap between two turns since `waiting_since_us`.
    longest_gap_us: u64,
    /// The start and end of what counted, the oldest first.
    spans_us: VecDeque<[u64; 2]>,
}

impl SlowFlushes {
    /// The shard is running.
    pub(crate) fn on_turn(&mut self, now_us: u64) {
        self.longest_gap_us = self.longest_gap_us.max(now_us.saturating_sub(self.last_turn_us));
        self.last_turn_us = now_us;
    }

    /// A flush begins, and no other is in flight.
    pub(crate) fn begin_waiting(&mut self, now_us: u64) {
        self.waiting_since_us = now_us;
        self.last_turn_us = now_us;
        self.longest_gap_us = 0;
    }

    /// A flush has ended. The wait for the next one in flight counts from now.
    pub(crate) fn on_durable(&mut self, now_us: u64) {
        self.on_turn(now_us);

        let counts_from_us = self.waiting_since_us + self.longest_gap_us.max(USUAL_US);
        if counts_from_us < now_us {
            if self.spans_us.len() == KEPT_MAX {
                self.spans_us.pop_front();
            }
            self.spans_us.push_back([counts_from_us, now_us]);
        }

        self.begin_waiting(now_us);
    }

    pub(crate) fn recent_us(&self, now_us: u64) -> Vec<[u64; 2]> {
        self.spans_us.iter().filter(|[_, end_us]| end_us + KEPT_US > now_us).copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What counts of a flush from 1,000 ms to 1,100 ms, with turns at these milliseconds.
    fn counted_ms(turns_ms: impl Iterator<Item = u64>) -> Vec<[u64; 2]> {
        let mut flushes = SlowFlushes::default();
        flushes.on_turn(0);
        flushes.begin_waiting(1_000_000);
        for turn_ms in turns_ms {
            flushes.on_turn(turn_ms * 1_000);
        }

        // A second flush was in flight, and ends right after the first.
        flushes.on_durable(1_100_000);
        flushes.on_durable(1_101_000);

        assert!(flushes.recent_us(1_100_000 + KEPT_US).is_empty());
        flushes.recent_us(1_101_000).into_iter().map(|span_us| span_us.map(|us| us / 1_000)).collect()
    }

    #[test]
    fn a_flush_counts_as_far_as_the_shard_was_running() {
        assert_eq!(counted_ms(1_000..1_100), [[1_005, 1_100]]);
        assert_eq!(counted_ms((1_000..1_100).step_by(10)), [[1_010, 1_100]]);
        assert_eq!(counted_ms([1_001, 1_099].into_iter()), [[1_098, 1_100]]);
        assert!(counted_ms(std::iter::empty()).is_empty());
    }
}
