//! Lets a shard that starts leave time to other processes on its core, such as the other nodes of a local cluster.
//!
//! A start reads the log, loads the snapshots and replays, which keeps a core and the disk busy for seconds. The node
//! has no clients yet, so `background` sees no load. The kernel reports whether others want the core: the thread then
//! waits in its run queue.
//!
//! Invariants: a shard that has its core to itself never pauses. The pauses are never longer than the work between them.
//! So a shard that shares its core reads its files at least half as fast.

use std::cell::Cell;
use std::time::Duration;

use super::clock::{core_times, now_us};

/// The window over which the thread's waits for a core are measured, in microseconds. A shorter start has no pauses.
const WINDOW_US: u64 = 200_000;
/// A core counts as shared if the thread waited for it for at least 1/`SHARED_PART` of a window.
const SHARED_PART: u64 = 100;
/// The shortest pause, in microseconds. Shorter steps of work add up until they reach it.
const PAUSE_US_MIN: u64 = 500;
/// The longest pause, in microseconds. A step that took longer has mostly waited, not used the core.
const PAUSE_US_MAX: u64 = 10_000;

#[derive(Clone, Copy, Debug, Default)]
struct Sharing {
    /// When the current window began.
    window_us: u64,
    /// The total time that the thread had waited for a core when the window began.
    waited_us: u64,
    is_shared: bool,
    /// When the last pause ended.
    resumed_us: u64,
}

thread_local! {
    static SHARING: Cell<Sharing> = Cell::default();
}

impl Sharing {
    /// The pause after a step. `waited_us` reads how long the thread has waited for a core since it began.
    fn pause_us(&mut self, now_us: u64, waited_us: impl FnOnce() -> u64) -> u64 {
        if now_us >= self.window_us + WINDOW_US {
            let before_us = std::mem::replace(&mut self.waited_us, waited_us());
            let length_us = now_us - std::mem::replace(&mut self.window_us, now_us);
            self.is_shared = self.waited_us.saturating_sub(before_us) * SHARED_PART >= length_us;
        }
        let worked_us = now_us.saturating_sub(self.resumed_us);
        if self.is_shared && worked_us >= PAUSE_US_MIN { worked_us.min(PAUSE_US_MAX) } else { 0 }
    }
}

/// Blocks the thread for a few milliseconds if other processes want its core. Call it after each step of a start.
pub(in crate::host) fn give_way() {
    let mut sharing = SHARING.get();
    let pause_us = sharing.pause_us(now_us(), || core_times().unwrap_or_default().waited_us);
    if pause_us > 0 {
        std::thread::sleep(Duration::from_micros(pause_us));
        sharing.resumed_us = now_us();
    }
    SHARING.set(sharing);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pauses after so many steps of 300 us, each of which waits for its core.
    fn pauses_us(steps: u64, wait_us: u64) -> u64 {
        let (mut sharing, mut paused_us) = (Sharing::default(), 0);
        for step in 1..=steps {
            let now_us = 60_000_000 + step * 300 + paused_us;
            let pause_us = sharing.pause_us(now_us, || step * wait_us);
            paused_us += pause_us;
            if pause_us > 0 {
                sharing.resumed_us = now_us + pause_us;
            }
        }
        paused_us
    }

    #[test]
    fn only_a_long_start_on_a_shared_core_pauses_and_for_half_of_the_time() {
        assert_eq!((pauses_us(10_000, 1), pauses_us(600, 100)), (0, 0));
        assert!((2_700_000..=3_000_000).contains(&pauses_us(10_000, 30)));
    }
}
