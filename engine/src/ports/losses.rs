//! Records acknowledged entries that a disk lost, for the node's log and status.
//!
//! Invariant: only the latest `KEPT_MAX` losses are kept, and each is handed to the host once.

use std::collections::VecDeque;
use std::fmt;

/// Losses that are kept.
const KEPT_MAX: usize = 16;

/// Entries that a node had acknowledged and does not hold any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct LossStatus {
    /// The group.
    pub group: u32,
    /// The node that lost them.
    pub node: u64,
    /// The first entry known to be lost.
    pub first_index: u64,
    /// The last entry known to be lost.
    pub last_index: u64,
}

impl fmt::Display for LossStatus {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { group, node, first_index, last_index } = self;
        write!(
            formatter,
            "node {node} lost entries {first_index} to {last_index} of group {group}, which its disk had reported as \
             flushed; its leader sends them again, and until then the node does not vote. Its disk, or what lies below \
             it, does not keep flushed writes when the power fails: repair that, or replace the node"
        )
    }
}

/// The latest losses.
#[derive(Debug, Default)]
pub(crate) struct Losses {
    latest: VecDeque<LossStatus>,
    /// How many of the latest losses have not been reported to the host.
    unreported: usize,
}

impl Losses {
    pub(crate) fn push(&mut self, loss: LossStatus) {
        if self.latest.len() == KEPT_MAX {
            self.latest.pop_front();
        }
        self.latest.push_back(loss);
        self.unreported = (self.unreported + 1).min(self.latest.len());
    }

    /// Returns the unreported losses and marks them as reported.
    pub(crate) fn take_unreported(&mut self) -> impl Iterator<Item = LossStatus> + '_ {
        let Self { latest, unreported } = self;
        latest.range(latest.len() - std::mem::take(unreported)..).copied()
    }

    pub(crate) fn latest(&self) -> Vec<LossStatus> {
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
            losses.push(LossStatus { group, node: 1, first_index: 2, last_index: 3 });
        }
        let latest = losses.latest();
        assert_eq!((latest.len(), latest[0].group, losses.unreported), (KEPT_MAX, 3, KEPT_MAX));
    }
}
