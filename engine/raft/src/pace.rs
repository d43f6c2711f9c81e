//! Throttles the catch-up of a lagging member, so that it does not slow down client requests.
//!
//! ```text
//!   log:  ... match_index | what is committed without it ......... commit_index | .. last
//!                          <-- more than a message: it lags -->
//! ```
//!
//! Relations: a member is throttled only while it lags and new entries are committed without it. It then receives three
//! times the rate of new entries, and at least the configured rate, so it always catches up. If commits stop because
//! the quorum needs this member, throttling ends within two windows.
//!
//! Deliberately absent: a clock. Windows are counted in ticks.

use crate::{ids::Index, log::LogTerms};

/// The window, in ticks, over which the rate of new entries is measured.
const WINDOW_TICKS: u64 = 8;
/// After this many idle ticks, further ticks change nothing.
pub(crate) const TICKS_TO_SETTLE: u64 = 2 * WINDOW_TICKS;
/// A lagging member receives this multiple of the rate of new entries.
const TIMES: u64 = 3;

/// A leader's measurement of how fast its log grows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pace {
    /// The last entry, and the last committed one, when the window began.
    began: (Index, Index),
    /// Bytes per tick that a lagging member may receive; `None` means no limit.
    bytes_per_tick: Option<u64>,
}

impl Pace {
    pub(crate) fn new(last: Index, commit_index: Index) -> Self {
        Self { began: (last, commit_index), bytes_per_tick: None }
    }

    /// Handles tick number `now`. `bytes_min` is the configured minimum per tick; 0 disables throttling.
    pub(crate) fn tick(&mut self, now: u64, log: &LogTerms, commit_index: Index, bytes_min: u64) {
        if bytes_min == 0 || !now.is_multiple_of(WINDOW_TICKS) {
            return;
        }
        let (last, committed) = self.began;
        let came = log.bytes_between(last, log.last().index);
        self.bytes_per_tick =
            (came > 0 && commit_index > committed).then(|| (came.saturating_mul(TIMES) / WINDOW_TICKS).max(bytes_min));
        self.began = (log.last().index, commit_index);
    }

    pub(crate) fn bytes_per_tick(&self) -> Option<u64> {
        self.bytes_per_tick
    }
}
