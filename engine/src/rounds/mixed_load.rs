//! Finds out whether clients that both read and write may wait for the next commit round with their reads too.
//!
//! # The problem
//!
//! Under a steady stream of writes, the host reads its clients only once per round. A client's next request may be a
//! read, which needs no round. If the host reads each request as it comes, the shard and its followers wake up for
//! every one, and on a busy machine that makes the tail long. So reads should wait for the round too.
//!
//! But that suits only clients that send at their own pace. Clients that wait for each reply get less done if their
//! reads take longer. The shard cannot see which kind it has, so it tries both ways and counts the requests:
//!
//! ```text
//!   | 100 ms: reads at once | 100 ms: reads wait | 3 s: reads wait, unless that has cost a tenth of the requests | again
//! ```
//!
//! # Invariants
//!
//! - The first read after a pause may wait for one round, because nobody expects it. Those after it begin a trial.
//! - This concerns only connections that have written lately (`server/accepted.rs`). One that only reads never waits.

use super::is_recent;

/// The length of each of the two measurements. At 10,000 requests a second, chance changes its count by about 3%.
const TRIAL_US: u64 = 100_000;
/// For how long the result holds. The measurements take a small part of the time, and a change of load is soon noticed.
const RESULT_US: u64 = 3_000_000;
/// Reads keep waiting if the shard gets at least this share of the requests that it gets otherwise.
const KEPT_PERCENT_MIN: u64 = 90;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// Counts the requests while reads do not wait.
    #[default]
    Prompt,
    /// Counts the requests while reads wait. Without that, this many came in a second.
    Waiting { prompt_rate: u64 },
    /// Goes by the result.
    Decided { reads_wait: bool },
}

/// The reads beside the writes of a shard.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct MixedLoad {
    /// When the latest read arrived; `None` if that was long ago.
    last_read_us: Option<u64>,
    phase: Phase,
    began_us: u64,
    /// The reads and writes since the phase began.
    requests: u64,
}

impl MixedLoad {
    pub(super) fn on_read(&mut self, now_us: u64) {
        if self.last_read_us.replace(now_us).is_none() {
            self.begin(Phase::Prompt, now_us);
        }
        self.requests += 1;
    }

    pub(super) fn on_writes(&mut self, count: usize) {
        self.requests += count as u64;
    }

    /// Goes on to the next phase, if the present one is over. Call it in each turn.
    pub(super) fn advance(&mut self, now_us: u64) {
        self.last_read_us = self.last_read_us.filter(|read_us| is_recent(*read_us, now_us));

        let elapsed_us = now_us.saturating_sub(self.began_us);
        let length_us = if matches!(self.phase, Phase::Decided { .. }) { RESULT_US } else { TRIAL_US };
        if self.last_read_us.is_none() || elapsed_us < length_us {
            return;
        }

        let rate = self.requests * 1_000_000 / elapsed_us;
        let next = match self.phase {
            Phase::Prompt => Phase::Waiting { prompt_rate: rate },
            Phase::Waiting { prompt_rate } => {
                Phase::Decided { reads_wait: 100 * rate >= KEPT_PERCENT_MIN * prompt_rate }
            }
            Phase::Decided { .. } => Phase::Prompt,
        };
        self.begin(next, now_us);
    }

    fn begin(&mut self, phase: Phase, now_us: u64) {
        self.phase = phase;
        self.began_us = now_us;
        self.requests = 0;
    }

    /// Whether a request that may be a read can wait for the next round.
    pub(super) fn may_wait(&self) -> bool {
        self.last_read_us.is_none() || matches!(self.phase, Phase::Waiting { .. } | Phase::Decided { reads_wait: true })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a load whose reads come `prompt_gap_us` apart, or `waiting_gap_us` while they wait. Returns the share of the
    /// time in which they wait, in percent.
    fn waiting_percent(prompt_gap_us: u64, waiting_gap_us: u64) -> u64 {
        let mut load = MixedLoad::default();
        let (mut now_us, mut waited_us) = (0, 0);
        while now_us < 10_000_000 {
            load.on_read(now_us);
            load.advance(now_us);
            now_us += if load.may_wait() { waiting_gap_us } else { prompt_gap_us };
            waited_us += if load.may_wait() { waiting_gap_us } else { 0 };
        }
        100 * waited_us / now_us
    }

    #[test]
    fn reads_wait_only_if_that_costs_no_requests() {
        assert!(waiting_percent(100, 100) >= 95, "clients send at their own pace");
        assert!(waiting_percent(100, 150) <= 5, "clients wait for their replies");
    }

    #[test]
    fn a_read_after_a_pause_does_not_wait() {
        let mut load = MixedLoad::default();
        assert!(load.may_wait(), "nobody reads");
        for now_us in (1..20).map(|step| step * 150_000) {
            load.advance(now_us);
            load.on_read(now_us);
            load.advance(now_us + 50_000);
            assert!(!load.may_wait());
        }
    }
}
