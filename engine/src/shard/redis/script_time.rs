//! The processor time that scripts may take, so that heartbeats and other clients get to run.
//!
//! Scripts run up a debt of CPU time, and may run while it is at most [`TICK_US`]. The debt is paid off continuously,
//! at that much per tick, so no script waits for the end of a tick. It is paid off faster only while the shard works
//! for no other client, neither as a leader nor as a follower.

use std::time::Duration;

/// Time for scripts per tick.
const TICK_US: u64 = 4_000;
/// Scripts get this many times as much when the shard has not worked for another client for [`ALONE_US`].
const ALONE_FACTOR: u64 = 3;
/// The shard counts as serving only scripts when it has had no other client for this long.
const ALONE_US: u64 = 2_000_000;
/// Scripts wait this much longer than they must, so that one wake-up and one commit round serve many. They then run
/// for about half a millisecond.
const PAUSE_US: u64 = 3_000;

/// The debt of CPU time of all scripts of a shard.
#[derive(Debug, Default)]
pub(super) struct ScriptTime {
    owed_ns: u64,
    /// The time of the last payment, on the host's clock.
    paid_at_us: u64,
    /// The nanoseconds of debt that are paid off per millisecond.
    rate: u64,
    /// When the shard last worked for another client.
    pub(super) others_at_us: u64,
}

impl ScriptTime {
    pub(super) fn pay(&mut self, now_us: u64, tick_us: u64) {
        if self.alarm_us().is_some_and(|alarm_us| now_us < alarm_us) {
            return;
        }
        let factor = if now_us >= self.others_at_us + ALONE_US { ALONE_FACTOR } else { 1 };
        self.rate = (factor * TICK_US * 1_000_000).div_ceil(tick_us.max(1));
        self.owed_ns = self.owed_ns.saturating_sub((now_us - self.paid_at_us).saturating_mul(self.rate) / 1_000);
        self.paid_at_us = now_us;
    }

    pub(super) fn spend(&mut self, time: Duration) {
        self.owed_ns += time.as_nanos() as u64;
    }

    pub(super) fn is_left(&self) -> bool {
        self.owed_ns <= 1_000 * TICK_US
    }

    /// When scripts may continue; `None` if they have time left.
    pub(super) fn alarm_us(&self) -> Option<u64> {
        let over_ns = self.owed_ns.checked_sub(1_000 * TICK_US + 1)?;
        Some(self.paid_at_us + over_ns * 1_000 / self.rate.max(1) + PAUSE_US)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The milliseconds that scripts get of one second, if another client came this long before it.
    fn share_ms(others_ago_us: u64) -> u64 {
        let (mut now_us, mut ran_us) = (10_000_000, 0);
        let mut time = ScriptTime { others_at_us: now_us - others_ago_us, ..ScriptTime::default() };
        while now_us < 11_000_000 {
            time.pay(now_us, 25_000);
            let before_us = ran_us;
            while time.is_left() {
                time.spend(Duration::from_micros(10));
                ran_us += 10;
            }
            let alarm_us = time.alarm_us().expect("no time is left");
            assert!(alarm_us - now_us < 2 * PAUSE_US && ran_us - before_us <= TICK_US + 10);
            time.pay(alarm_us - 1, 25_000);
            assert!(!time.is_left(), "a turn for others does not end the pause");
            now_us = alarm_us;
        }
        let paid_us = time.paid_at_us - 10_000_000;
        ((ran_us - TICK_US) * 1_000 + paid_us / 2) / paid_us
    }

    #[test]
    fn scripts_get_a_sixth_of_the_time_and_half_of_it_without_other_clients() {
        assert_eq!((share_ms(0), share_ms(ALONE_US)), (160, 480));
    }
}
