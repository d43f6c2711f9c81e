//! Records acknowledged entries that a disk lost, for the node's log and status.
//!
//! Invariant: only the latest `KEPT_MAX` losses are kept, and each is handed to the host once.

use std::collections::VecDeque;

use ringraft_net::status_report::LossReport;

/// Losses that are kept.
const KEPT_MAX: usize = 16;

/// The latest losses.
#[derive(Debug, Default)]
pub(crate) struct Losses {
    latest: VecDeque<LossReport>,
    /// How many of the latest losses have not been reported to the host.
    unreported: usize,
}

impl Losses {
    pub(crate) fn push(&mut self, loss: LossReport) {
        if self.latest.len() == KEPT_MAX {
            self.latest.pop_front();
        }
        self.latest.push_back(loss);
        self.unreported = (self.unreported + 1).min(self.latest.len());
    }

    /// Returns the unreported losses and marks them as reported.
    pub(crate) fn take_unreported(&mut self) -> impl Iterator<Item = LossReport> + '_ {
        let Self { latest, unreported } = self;
        latest.range(latest.len() - std::mem::take(unreported)..).copied()
    }

    pub(crate) fn latest(&self) -> Vec<LossReport> {
        self.latest.iter().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_losses_are_kept() {
        let mut losses = Losses::default();
        for group in 0..KEPT_MAX as u32 + 3 {
            losses.push(LossReport { group, node: 1, first_index: 2, last_index: 3 });
        }
        let latest = losses.latest();
        assert_eq!((latest.len(), latest[0].group, losses.unreported), (KEPT_MAX, 3, KEPT_MAX));
    }
}
