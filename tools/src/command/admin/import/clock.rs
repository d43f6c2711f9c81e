//! Converts the end of a key to a time of the cluster's wall clocks.
//!
//! `SET ... PX 500` lets a key live for 500 ms from whenever it is applied, which may be seconds later during an
//! election. So an import writes `PXAT`, and must know the time of the cluster: this machine's clock may be wrong.

use std::time::{Duration, Instant, SystemTime};

use super::found::End;

/// Later ends are moved to this one, which is millions of years away, so that no sum overflows in a node.
const END_MS_MAX: u64 = 1 << 60;

/// The time of the cluster at one moment. Setting this machine's clock does not change it.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClusterClock {
    moment: Instant,
    unix_ms: u64,
    /// Until then, the time is that of this machine.
    pub(super) is_checked: bool,
}

impl ClusterClock {
    pub(super) fn of_this_machine() -> Self {
        let since_1970 = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        Self { moment: Instant::now(), unix_ms: milliseconds(since_1970), is_checked: false }
    }

    /// Learns that the cluster had the time `unix_ms` at some moment of a request.
    pub(super) fn check(&mut self, unix_ms: u64, sent: Instant, answered: Instant) {
        // If the clocks agree as far as this request can tell, ours is the more exact one. Otherwise the latest moment
        // is taken, by which no key ends late.
        if !(self.time_of(sent)..=self.time_of(answered)).contains(&unix_ms) {
            self.moment = answered;
            self.unix_ms = unix_ms;
        }
        self.is_checked = true;
    }

    /// The end in milliseconds since 1970. It is at least 1, because `SET` refuses 0.
    pub(super) fn end_ms(&self, end: End) -> u64 {
        let end_ms = match end {
            End::Counted(moment) => self.time_of(moment),
            End::At(end_ms) => end_ms,
        };
        end_ms.clamp(1, END_MS_MAX)
    }

    /// Whether the end has passed. For [`End::At`] that is a guess until the clock is checked, so no write may depend
    /// on it.
    pub(super) fn has_passed(&self, end: End, now: Instant) -> bool {
        self.end_ms(end) <= self.time_of(now)
    }

    /// The time at `moment`, or at the last check if that was later.
    fn time_of(&self, moment: Instant) -> u64 {
        self.unix_ms.saturating_add(milliseconds(moment.saturating_duration_since(self.moment)))
    }
}

/// Whole milliseconds, within the bound of an end.
pub(super) fn milliseconds(time: Duration) -> u64 {
    time.as_millis().min(END_MS_MAX.into()) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_end_goes_by_the_clock_of_the_cluster_and_does_not_move_while_it_waits() {
        let start = Instant::now();
        let after = |ms| start + Duration::from_millis(ms);

        // In the first case the clocks agree. In the others, that of the cluster is behind or ahead.
        for (cluster_ms, end_ms) in [(50_004, 51_000), (20_000, 20_990), (90_000, 90_990)] {
            let mut clock = ClusterClock { moment: start, unix_ms: 50_000, is_checked: false };
            clock.check(cluster_ms, start, after(10));

            let end = End::Counted(after(1_000));
            assert_eq!(clock.end_ms(end), end_ms);
            assert_eq!([10, 999, 1_000].map(|now_ms| clock.has_passed(end, after(now_ms))), [false, false, true]);
        }
    }
}
