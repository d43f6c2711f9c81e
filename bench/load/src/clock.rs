//! The clock of a run: nanoseconds since the run began.
//!
//! A trait so that tests of the loop can stop and move time.

use std::fs;
use std::time::Instant;

/// Tells the time of a run in nanoseconds since its beginning; never goes back.
pub trait Clock {
    /// Nanoseconds since the beginning of the run.
    fn now(&self) -> u64;
}

/// The real clock: `CLOCK_MONOTONIC` since an epoch. Targets use copies of it to timestamp completions.
#[derive(Clone, Copy, Debug)]
pub struct MonotonicClock {
    epoch: Instant,
}

impl MonotonicClock {
    /// A clock that starts at zero now.
    #[must_use]
    pub fn start() -> Self {
        Self { epoch: Instant::now() }
    }
}

impl Clock for MonotonicClock {
    fn now(&self) -> u64 {
        // 2^64 ns are 584 years.
        self.epoch.elapsed().as_nanos() as u64
    }
}

/// How long the calling thread has waited for a processor since it began, µs: the second number of its `schedstat`.
#[must_use]
pub fn waited_for_processor_us() -> u64 {
    let text = fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    text.split_ascii_whitespace().nth(1).and_then(|waited_ns| waited_ns.parse::<u64>().ok()).unwrap_or(0) / 1_000
}
