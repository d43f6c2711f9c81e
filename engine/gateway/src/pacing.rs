//! Lets the thread of a busy gateway wake less often.
//!
//! In a steady stream of writes, each request and each reply would wake the thread with cold caches. So it *naps* before it
//! looks at its sockets. The requests that arrive meanwhile then share one wake-up, and one write to the shard.
//!
//! Invariants:
//! - Naps begin only after the thread has run out of work many times with writes open. A lone client never causes that.
//! - A read ends the naps, and so do several naps that collect hardly any writes.
//! - A nap lasts at most [`PERIOD_MAX`], and less than the usual time of a write without naps.
//!
//! Each thread decides for itself. A request stays on one thread, so the naps of several threads do not add up.

use std::cell::RefCell;
use std::time::{Duration, Instant};

/// The longest time from a wake-up to the end of the next nap.
const PERIOD_MAX: Duration = Duration::from_micros(1_200);
/// The score at which writes count as a steady stream, and naps begin. The score rises by 1 each time the thread runs
/// out of work while a write is open, that is, waiting for the cluster.
const STEADY_SCORE: u32 = 32;
/// How much the score falls when the thread runs out of work with no open write. That is usual if all clients wait for
/// the same commit round.
const IDLE_PENALTY: u32 = 16;
/// After this many naps the score is reset to 0, so that the duration of a write without naps is measured again.
const NAPS_MAX: u32 = 1_000;
/// The score is also reset to 0 after this many consecutive naps in which at most one write arrived.
const USELESS_NAPS_MAX: u32 = 4;

#[derive(Default)]
struct Pacing {
    open_writes: u32,
    score: u32,
    naps: u32,
    useless_naps: u32,
    /// The writes since the last nap.
    new_writes: u32,
    /// The smoothed time of the writes that began outside a steady stream.
    write_time: Duration,
    woke_at: Option<Instant>,
}

thread_local!(static PACING: RefCell<Pacing> = RefCell::default());

impl Pacing {
    /// Notes that the thread has run out of work. Returns how long after its wake-up it should look for more.
    fn next_period(&mut self) -> Duration {
        if self.open_writes == 0 {
            self.score = self.score.saturating_sub(IDLE_PENALTY);
            return Duration::ZERO;
        }
        self.score = (self.score + 1).min(2 * STEADY_SCORE);
        if self.score < STEADY_SCORE {
            return Duration::ZERO;
        }
        self.naps = (self.naps + 1) % NAPS_MAX;
        self.useless_naps =
            if std::mem::take(&mut self.new_writes) > 1 { 0 } else { self.useless_naps.saturating_add(1) };
        if self.naps == 0 || self.useless_naps >= USELESS_NAPS_MAX {
            self.score = 0;
        }
        PERIOD_MAX.min(self.write_time * 2 / 3)
    }
}

/// A guard that counts one write as open until it is dropped.
pub(crate) struct OpenWrite {
    /// When the write began. `None` in a steady stream, where its duration would include naps.
    began: Option<Instant>,
}

/// Notes a request to the cluster.
pub(crate) fn begin_request(is_write: bool) -> Option<OpenWrite> {
    PACING.with_borrow_mut(|pacing| {
        if !is_write {
            pacing.score = 0;
            return None;
        }
        // Wrap, because a program may serve these routes on a runtime of its own, where a write can end on another thread
        // than it began. The count is unused then.
        pacing.open_writes = pacing.open_writes.wrapping_add(1);
        pacing.new_writes = pacing.new_writes.saturating_add(1);
        Some(OpenWrite { began: (pacing.score < STEADY_SCORE).then(Instant::now) })
    })
}

impl Drop for OpenWrite {
    fn drop(&mut self) {
        PACING.with_borrow_mut(|pacing| {
            pacing.open_writes = pacing.open_writes.wrapping_sub(1);
            if let Some(began) = self.began {
                // A stall says little about the next writes, so one sample raises the mean only by a bounded step.
                let sample = began.elapsed().min(pacing.write_time + PERIOD_MAX / 2);
                pacing.write_time = (15 * pacing.write_time + sample) / 16;
            }
        });
    }
}

/// The runtime calls this before it waits for its sockets.
pub(crate) fn before_park() {
    let (period, woke_at) = PACING.with_borrow_mut(|pacing| (pacing.next_period(), pacing.woke_at));
    if let Some(woke_at) = woke_at
        && !period.is_zero()
    {
        std::thread::sleep(period.saturating_sub(woke_at.elapsed()));
    }
}

/// The runtime calls this when it has finished waiting for its sockets.
pub(crate) fn after_park() {
    PACING.with_borrow_mut(|pacing| pacing.woke_at = Some(Instant::now()));
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The next period, if writes take `write_us` without naps.
    fn period_us(write_us: u64) -> u128 {
        PACING.with_borrow_mut(|pacing| {
            pacing.write_time = Duration::from_micros(write_us);
            pacing.next_period().as_micros()
        })
    }

    #[test]
    fn clients_that_share_their_rounds_never_wait_for_a_nap() {
        for clients in [1, 8].repeat(100) {
            let round: Vec<_> = (0..clients).map(|_| (begin_request(true), period_us(3_000))).collect();
            assert!(round.into_iter().all(|(_, period)| period == 0));
            assert_eq!(period_us(3_000), 0);
        }
    }

    #[test]
    fn a_write_that_is_stuck_causes_few_naps_for_a_lone_client() {
        let _stuck = begin_request(true);
        let naps = (0..1_000).filter(|_| (begin_request(true), period_us(3_000)).1 > 0).count();
        assert!(naps < 150, "{naps}");
    }

    #[test]
    fn a_stream_naps_for_less_than_a_write_takes_until_a_client_reads() {
        let _open = begin_request(true);
        assert!((1..STEADY_SCORE).all(|_| period_us(3_000) == 0));
        assert_eq!([3_000, 300].map(period_us), [1_200, 200]);
        begin_request(false);
        assert_eq!(period_us(3_000), 0);
    }
}
