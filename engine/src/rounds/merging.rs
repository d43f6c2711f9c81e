//! Measures whether merging pays: to hold requests until all recent clients have sent theirs.
//!
//! It pays if a round costs much, whatever its size. It does not if the clients need long for their answers, because two
//! half batches then keep the clients and the nodes busy at the same time. So a shard periodically tries both ways.
//!
//! ```text
//!   | 96 rounds as before | 32 rounds merged | 32 rounds not merged | 864 rounds the better way | ...
//! ```
//! Invariant: outside a trial, merging is off only if it clearly lost the last two trials.

use super::trial::{PERIOD, TRIED};

/// The parts of a period that are measured, in units of [`TRIED`] rounds. The trial of the quorum comes before them.
const MERGED: usize = 3;
const UNMERGED: usize = 4;
/// Merging loses if it takes less than this share of the requests per second.
const LOSING_PERCENT: u64 = 90;
/// One lost trial can be the work of a busy machine.
const LOSSES_MIN: u32 = 2;

/// The state of these trials since the load last was something else than many waiting clients.
#[derive(Clone, Debug, Default)]
pub(super) struct Merging {
    rounds: usize,
    merged: Throughput,
    unmerged: Throughput,
    /// Trials in a row that merging has lost.
    losses: u32,
}

#[derive(Clone, Copy, Debug, Default)]
struct Throughput {
    requests: u64,
    time_us: u64,
}

impl Merging {
    fn part(&self) -> usize {
        self.rounds % PERIOD / TRIED
    }

    /// Whether the next round may wait for more requests.
    pub(super) fn is_on(&self) -> bool {
        match self.part() {
            MERGED => true,
            UNMERGED => false,
            _ => self.losses < LOSSES_MIN,
        }
    }

    /// Counts a round of `requests` that begins `after_us` after the one before. The caller caps outliers.
    pub(super) fn begin(&mut self, requests: usize, after_us: u64) {
        let part = self.part();
        self.rounds += 1;
        let way = match part {
            MERGED => &mut self.merged,
            UNMERGED => &mut self.unmerged,
            _ => return,
        };
        way.requests += requests as u64;
        way.time_us += after_us;
        if self.part() > UNMERGED {
            let (merged, unmerged) = (std::mem::take(&mut self.merged), std::mem::take(&mut self.unmerged));
            let has_lost =
                100 * merged.requests * unmerged.time_us < LOSING_PERCENT * unmerged.requests * merged.time_us;
            self.losses = if has_lost { LOSSES_MIN.min(self.losses + 1) } else { 0 };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_stops_after_two_clear_losses_and_returns_after_one_win() {
        let mut merging = Merging::default();
        let stays_on = [400, 600, 460, 460, 400, 400, 400, 500].map(|half_batch_us| {
            for _ in 0..PERIOD {
                let (requests, after_us) = if merging.is_on() { (64, 1_000) } else { (32, half_batch_us) };
                merging.begin(requests, after_us);
            }
            merging.is_on()
        });
        assert_eq!(stays_on, [true, true, true, true, true, false, false, true]);
    }
}
