//! `TIME`: the wall clock, which the host reports in milliseconds, refined by the monotonic clock.
//!
//! Invariant: each answer is later than the one before, unless the wall clock was set back by more than a second.
//! Scripts use the time as a name, so it differs even between the scripts of one turn.

use ringraft_net::redis::reply;

use crate::ports::io::Now;

/// If the wall clock is set back by more than this, `TIME` follows it. Otherwise the time would stand still for that
/// long.
const BACK_US_MAX: u64 = 1_000_000;

/// Answers `TIME`, and remembers the last answer.
#[derive(Debug, Default)]
pub(super) struct TimeCommand {
    unix_us: u64,
    clock_us: u64,
}

impl TimeCommand {
    /// Appends the seconds since 1970, and the microseconds.
    pub(super) fn answer(&mut self, now: Now, out: &mut Vec<u8>) {
        let unix_us = self.next_us(now);
        reply::array(out, 2);
        for number in [unix_us / 1_000_000, unix_us % 1_000_000] {
            reply::bulk(out, number.to_string().as_bytes());
        }
    }

    fn next_us(&mut self, now: Now) -> u64 {
        let (passed_us, earliest_us) = (now.clock_us.saturating_sub(self.clock_us), now.unix_ms * 1_000);
        let found_us = (self.unix_us + passed_us).clamp(earliest_us, earliest_us + 999);
        let is_set_back = found_us + BACK_US_MAX < self.unix_us;
        let unix_us = if is_set_back { found_us } else { found_us.max(self.unix_us + 1) };
        *self = Self { unix_us, clock_us: now.clock_us };
        unix_us
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_goes_back_only_with_a_clock_that_is_set_far_back() {
        let mut time = TimeCommand::default();
        let mut at = |clock_us, unix_ms| time.next_us(Now { clock_us, unix_ms });
        assert_eq!([at(900, 9_000), at(900, 9_000), at(1_100, 9_000)], [9_000_000, 9_000_001, 9_000_201]);
        assert_eq!([at(1_200, 9_001), at(1_300, 8_500), at(1_400, 5_000)], [9_001_000, 9_001_001, 5_000_999]);
    }
}
