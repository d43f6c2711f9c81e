//! Notices a response that its client has stopped reading.
//!
//! Nearly all responses leave at once, so they must cost neither a timer nor a look at the clock. Time is therefore divided
//! into *periods*, and a connection only counts its unsent responses by the period of their last progress.
//!
//! With a timeout of 30 s, a period has 5 s. A response that begins in period 10, and makes no progress, is still counted
//! there when period 17 begins. Six whole periods have passed by then, so the connection is stalled.
//!
//! Invariant: a stall is noticed no sooner than the timeout, and at most one period later.

use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicU8, AtomicU32};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::sleep;

/// The whole periods in a timeout.
const TIMEOUT_PERIODS: u8 = 6;
/// The periods that have a count: the one in which a stall has begun, the whole ones after it, and the current one.
const PERIODS: u8 = TIMEOUT_PERIODS + 2;

/// The unsent responses of one connection.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The current period, modulo `PERIODS`.
    period: AtomicU8,
    counts: [AtomicU32; PERIODS as usize],
    begun: Notify,
}

/// The period in which one response is counted.
#[derive(Debug)]
pub(super) struct ProgressMark(AtomicU8);

impl Progress {
    /// Counts a new response, until [`Self::end`].
    pub(super) fn begin(&self) -> ProgressMark {
        let period = self.period.load(SeqCst);
        self.count(period).fetch_add(1, SeqCst);
        self.begun.notify_one();
        ProgressMark(period.into())
    }

    /// Notes that a piece of a response has been written.
    pub(super) fn advance(&self, mark: &ProgressMark) {
        let period = self.period.load(SeqCst);
        self.count(period).fetch_add(1, SeqCst);
        self.count(mark.0.swap(period, SeqCst)).fetch_sub(1, SeqCst);
    }

    pub(super) fn end(&self, mark: &ProgressMark) {
        self.count(mark.0.load(SeqCst)).fetch_sub(1, SeqCst);
    }

    fn count(&self, period: u8) -> &AtomicU32 {
        &self.counts[usize::from(period % PERIODS)]
    }

    /// Returns once a response has made no progress for `timeout`. The periods pass only while this is awaited.
    pub(crate) async fn is_stalled(&self, timeout: Duration) {
        loop {
            // An idle connection has no timer.
            if self.counts.iter().all(|count| count.load(SeqCst) == 0) {
                self.begun.notified().await;
            }
            sleep(timeout / TIMEOUT_PERIODS.into()).await;

            // The count after that of the new period is the oldest one.
            let period = (self.period.load(SeqCst) + 1) % PERIODS;
            self.period.store(period, SeqCst);
            if self.count(period + 1).load(SeqCst) > 0 {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::runtime::Builder;
    use tokio::time::{Instant, timeout};

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(30);
    const SECOND: Duration = Duration::from_secs(1);

    /// The seconds from the end of `client` to the stall, on a simulated clock; `None` if there is none in an hour.
    fn seconds_to_stall(client: impl AsyncFnOnce(&Progress)) -> Option<u64> {
        let progress = Progress::default();
        let stalled = async { timeout(3_600 * SECOND, progress.is_stalled(TIMEOUT)).await.map(|()| Instant::now()) };
        let ended = async {
            client(&progress).await;
            Instant::now()
        };

        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let (stalled, ended) = runtime.block_on(async { tokio::join!(stalled, ended) });
        Some((stalled.ok()? - ended).as_secs())
    }

    #[test]
    fn a_stall_is_noticed_within_one_period_after_the_timeout() {
        for (idle_seconds, busy_seconds) in (0..12).flat_map(|idle| (0..50).map(move |busy| (idle, busy))) {
            let seconds = seconds_to_stall(async |progress| {
                progress.end(&progress.begin());
                sleep(idle_seconds * SECOND).await;

                let mark = progress.begin();
                for _ in 0..busy_seconds {
                    sleep(SECOND).await;
                    progress.advance(&mark);
                }
            });
            assert!(matches!(seconds, Some(30..=35)), "{idle_seconds} and {busy_seconds} s: {seconds:?}");
        }
    }

    #[test]
    fn a_client_that_reads_in_time_is_never_stalled() {
        let seconds = seconds_to_stall(async |progress| {
            let mark = progress.begin();
            for _ in 0..20 {
                sleep(TIMEOUT - SECOND).await;
                progress.advance(&mark);
            }
            progress.end(&mark);
        });
        assert_eq!(seconds, None);
    }
}
