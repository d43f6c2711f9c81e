//! Simulates CPU steal: real-time threads occupy the cores, as a busy host does.
//!
//! ```text
//! core 0  ----####--------##-----------######----      # taken: 1 to 10 ms
//! core 1  -##---------#######-----###------------      - left to everybody
//! ```
//!
//! Invariants: the seed determines the schedule of each core. The threads belong to this process. After
//! [`StealThreads`] is dropped, they end within one piece of their schedule.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rand_xoshiro::Xoshiro256PlusPlus;
use rand_xoshiro::rand_core::{RngCore as _, SeedableRng as _};
use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

use crate::watch::real_time;

/// The shortest piece.
const PIECE_US_MIN: u64 = 1_000;
/// The longest piece.
const PIECE_US_MAX: u64 = 10_000;

/// An interval in which a core is occupied, relative to the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Piece {
    begin_us: u64,
    end_us: u64,
}

/// The endless schedule of occupied intervals for one core.
struct Pieces {
    random: Xoshiro256PlusPlus,
    percent: u64,
    now_us: u64,
}

impl Pieces {
    fn new(seed: u64, core: usize, percent: u8) -> Self {
        let random = Xoshiro256PlusPlus::seed_from_u64(seed.rotate_left(16) ^ core as u64);
        Self { random, percent: u64::from(percent), now_us: 0 }
    }
}

impl Iterator for Pieces {
    type Item = Piece;

    /// The gap before a piece is uniformly random. Its mean scales with the piece's length to give the target share.
    fn next(&mut self) -> Option<Piece> {
        let length_us = PIECE_US_MIN + self.random.next_u64() % (PIECE_US_MAX - PIECE_US_MIN + 1);
        let gap_us_mean = length_us * (100 - self.percent) / self.percent;
        let begin_us = self.now_us + self.random.next_u64() % (2 * gap_us_mean + 1);
        self.now_us = begin_us + length_us;
        Some(Piece { begin_us, end_us: self.now_us })
    }
}

/// Threads that take a share of each core until this is dropped.
pub(crate) struct StealThreads {
    stop: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl StealThreads {
    /// Begins to take `percent` of each core that this process may use.
    ///
    /// # Errors
    /// When the system does not allow real-time threads.
    pub(crate) fn start(percent: u8, seed: u64) -> io::Result<Self> {
        let allowed = sched_getaffinity(None)?;
        let mut steal_threads = Self { stop: Arc::new(AtomicBool::new(false)), threads: Vec::new() };
        let (ready, readies) = mpsc::channel();
        let start = Instant::now();
        for core in (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core)) {
            let (stop, ready) = (Arc::clone(&steal_threads.stop), ready.clone());
            steal_threads.threads.push(thread::Builder::new().name(format!("steal-{core}")).spawn(move || {
                let entered = enter(core);
                let is_ready = entered.is_ok();
                let _ = ready.send(entered);
                // The spawning thread waits until all senders are dropped.
                drop(ready);
                if is_ready {
                    take(Pieces::new(seed, core, percent), start, &stop);
                }
            })?);
        }
        drop(ready);
        readies.iter().collect::<io::Result<()>>()?;
        Ok(steal_threads)
    }
}

impl Drop for StealThreads {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            thread.thread().unpark();
            let _ = thread.join();
        }
    }
}

/// Whether this process may take cores away.
///
/// # Errors
/// When the system does not allow real-time threads.
pub(crate) fn check() -> io::Result<()> {
    thread::spawn(real_time::enter).join().unwrap_or_else(|_| Err(io::Error::other("the thread panicked")))
}

fn enter(core: usize) -> io::Result<()> {
    let mut one = CpuSet::new();
    one.set(core);
    sched_setaffinity(None, &one)?;
    real_time::enter()
}

fn take(pieces: Pieces, start: Instant, stop: &AtomicBool) {
    for piece in pieces {
        let [begin, end] = [piece.begin_us, piece.end_us].map(|us| start + Duration::from_micros(us));
        loop {
            let now = Instant::now();
            if stop.load(Ordering::Relaxed) {
                return;
            }
            if now >= end {
                break;
            }
            match begin.checked_duration_since(now) {
                Some(wait) if !wait.is_zero() => thread::park_timeout(wait),
                _ => std::hint::spin_loop(),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pieces(seed: u64, core: usize, percent: u8) -> Vec<Piece> {
        Pieces::new(seed, core, percent).take(20_000).collect()
    }

    #[test]
    fn a_seed_gives_one_schedule_for_each_core() {
        assert_eq!(pieces(7, 1, 20), pieces(7, 1, 20));
        assert_ne!(pieces(7, 1, 20), pieces(8, 1, 20));
        assert_ne!(pieces(7, 1, 20), pieces(7, 0, 20));
        assert_ne!(pieces(7, 0, 20), pieces(6, 1, 20), "neighbouring seeds share no core's schedule");
        let first = Piece { begin_us: 15_894, end_us: 19_468 };
        assert_eq!(pieces(1, 0, 20)[0], first, "a seed means the same schedule in every release");
    }

    #[test]
    fn the_share_is_taken_in_pieces_of_1_to_10_ms_that_do_not_overlap() {
        for percent in [1, 20, 50, 90] {
            let pieces = pieces(3, 0, percent);
            assert!(pieces.iter().all(|piece| (1_000..=10_000).contains(&(piece.end_us - piece.begin_us))));
            assert!(pieces.windows(2).all(|pair| pair[0].end_us <= pair[1].begin_us));
            let taken: u64 = pieces.iter().map(|piece| piece.end_us - piece.begin_us).sum();
            let share = taken as f64 * 100.0 / pieces[pieces.len() - 1].end_us as f64;
            let percent = f64::from(percent);
            assert!((share - percent).abs() < 0.05 * percent, "{share}% instead of {percent}%");
        }
    }

    #[test]
    #[ignore = "needs the right to run real-time threads"]
    fn thieves_end_when_they_are_dropped() {
        let steal_threads = StealThreads::start(10, 1).unwrap();
        let stop = Arc::downgrade(&steal_threads.stop);
        drop(steal_threads);
        assert!(stop.upgrade().is_none(), "a thread still holds it");
    }
}
