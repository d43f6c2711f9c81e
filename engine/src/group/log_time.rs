//! The time that a leader writes into the log of its group, and by which a replica tells whether a key is due.
//!
//! Normally it is the time on which the clocks agree. The time of a log never goes back, though. If the clocks were ahead
//! and are corrected, it runs on by the monotonic clock, and the leader records in the log how far ahead it is.
//!
//! ```text
//!   clocks      ──────────┐ a day ahead ┌──────────────────────────>
//!   the log     ───────────────────────────────────────────────────>   stays a day ahead; commands translate
//! ```
//! Invariant: a time to live keeps its length whatever the clocks do afterwards, unless they agree on a jump forward.

use super::rules;
use crate::ports::io::Now;

/// A log that is less far ahead than this runs a little slower, until the clocks have caught up.
const AHEAD_MIN_MS: u64 = 2_000;

/// The time of a log, continued by the monotonic clock.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogTime {
    /// The time of the log at one reading of the monotonic clock.
    anchor: Now,
    /// Whether it runs at the full rate. If it always did, the fastest monotonic clock would drive it ahead.
    is_far_ahead: bool,
}

impl LogTime {
    fn continued_ms(&self, clock_us: u64) -> u64 {
        let passed_ms = clock_us.saturating_sub(self.anchor.clock_us) / 1_000;
        self.anchor.unix_ms.saturating_add(if self.is_far_ahead { passed_ms } else { passed_ms * 7 / 8 })
    }

    /// The time now, in milliseconds since 1970, or 0 without a wall clock. The log says that it is `ahead_ms` ahead.
    pub(super) fn now_ms(&self, now: Now, ahead_ms: u64) -> u64 {
        let continued_ms = self.continued_ms(now.clock_us);
        // Clocks that have made up half of the difference were behind, and have been corrected.
        let is_corrected = now.unix_ms + ahead_ms / 2 > Self { is_far_ahead: true, ..*self }.continued_ms(now.clock_us);
        let ahead_ms = if is_corrected { 0 } else { ahead_ms };
        if now.unix_ms == 0 { 0 } else { rules::time_for_log(now.unix_ms + ahead_ms, continued_ms) }
    }

    /// Follows the log, whose time is `log_ms`, and which says that it is `ahead_ms` ahead.
    pub(super) fn follow(&mut self, log_ms: u64, ahead_ms: u64, now: Now) {
        let continued_ms = if self.anchor.unix_ms == 0 { 0 } else { self.continued_ms(now.clock_us) };
        let unix_ms = log_ms.max(continued_ms);
        let is_far_ahead = unix_ms > now.unix_ms + ahead_ms + AHEAD_MIN_MS;
        if now.clock_us > 0 && (log_ms > continued_ms || is_far_ahead != self.is_far_ahead) {
            *self = Self { anchor: Now { clock_us: now.clock_us, unix_ms }, is_far_ahead };
        }
    }

    /// How far the log is ahead of the clocks, if that is not what it says (`ahead_ms`).
    pub(super) fn news(&self, now: Now, ahead_ms: u64) -> Option<u64> {
        let found_ms = self.now_ms(now, ahead_ms).saturating_sub(now.unix_ms);
        let found_ms = if found_ms > AHEAD_MIN_MS { found_ms } else { 0 };
        (now.unix_ms > 0 && found_ms.abs_diff(ahead_ms) > AHEAD_MIN_MS).then_some(found_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_stays_ahead_while_it_is_idle_but_not_when_the_clocks_jump_to_it() {
        let at = |seconds: u64, jump_s: u64| Now {
            clock_us: seconds * 1_000_000,
            unix_ms: (1_000 + seconds + jump_s) * 1_000,
        };
        let mut time = LogTime::default();
        time.follow(1_061_000, 60_000, at(1, 0));
        assert_eq!((time.now_ms(at(601, 0), 60_000), time.news(at(601, 0), 60_000)), (1_661_000, None));
        assert_eq!((time.now_ms(at(601, 60), 60_000), time.news(at(601, 60), 60_000)), (1_661_000, Some(0)));
    }
}
