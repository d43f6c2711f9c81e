//! When the operations of an open loop are due: evenly spaced, or at random as those of independent clients.
//!
//! # The problem
//!
//! At 10,000 operations per second, an even schedule has one every 100 us. Independent clients form a *Poisson
//! process* instead: the gaps are exponentially distributed, so a tenth of them are below 11 us and a tenth above
//! 230 us. A server that batches its writes meets other batches and other queues then.
//!
//! The number of operations in a window is random too. Two seconds at 50 per second hold 100, give or take 10. So a
//! system is judged by the operations that were really due, and not only by the rate that was asked for.
//!
//! # Invariants
//!
//! - The times follow from the seed alone, whatever happens to the operations and however many threads send them. Each
//!   thread draws all gaps, and takes its share of the operations round robin.
//! - The backlog needs no memory: a second cursor runs ahead over the same times, and counts them.

use clap::ValueEnum;
use rand::{Rng, SeedableRng};
use rand_distr::Exp1;
use rand_xoshiro::Xoshiro256PlusPlus;
use serde::{Deserialize, Serialize};

use crate::schedule::Schedule;
use crate::share::Share;

/// Separates the random times from the keys and values, which have the same seed and the same kind of generator.
const SEED_OF_TIMES: u64 = u64::from_be_bytes(*b"arrivals");

/// How the operations of an open loop are spread over time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Arrivals {
    /// At equal distances.
    #[default]
    Even,
    /// At random, as from many independent clients. The times follow from --seed.
    Poisson,
}

/// One thread's operations of an open loop, with a cursor at the next one to send.
pub(crate) enum Timetable {
    Even(Schedule),
    Poisson {
        unsent: PoissonCursor,
        /// At the first operation that was not due yet when the backlog was last counted.
        not_due: PoissonCursor,
    },
}

impl Timetable {
    /// A thread's `share` of `rate` operations per second from `start_ns` on.
    pub(crate) fn new(arrivals: Arrivals, seed: u64, start_ns: u64, rate: u64, share: Share) -> Self {
        match arrivals {
            Arrivals::Even => Self::Even(Schedule::new(start_ns, rate).shared(share)),
            Arrivals::Poisson => {
                let first = PoissonCursor::new(seed, start_ns, rate, share);
                Self::Poisson { unsent: first.clone(), not_due: first }
            }
        }
    }

    /// The intended start of the next operation to send.
    pub(crate) fn next_start(&self) -> u64 {
        match self {
            Self::Even(schedule) => schedule.next_start(),
            Self::Poisson { unsent, .. } => unsent.at_ns(),
        }
    }

    /// Moves the cursor past the next operation.
    pub(crate) fn advance(&mut self) {
        match self {
            Self::Even(schedule) => schedule.advance(),
            Self::Poisson { unsent, .. } => unsent.advance(),
        }
    }

    /// Counts the unsent operations that were due before `now_ns`, which must not decrease from call to call.
    pub(crate) fn count_backlog(&mut self, now_ns: u64) -> u64 {
        match self {
            Self::Even(schedule) => schedule.count_before(now_ns).saturating_sub(schedule.next_number()),
            Self::Poisson { unsent, not_due } => {
                // After an hour without a backlog, drawing all its times again would stall the load.
                if not_due.number < unsent.number {
                    not_due.clone_from(unsent);
                }

                while not_due.at_ns() < now_ns {
                    not_due.advance();
                }
                not_due.number - unsent.number
            }
        }
    }
}

/// A position among one thread's operations of a Poisson process.
#[derive(Clone)]
pub(crate) struct PoissonCursor {
    random: Xoshiro256PlusPlus,
    start_ns: u64,
    mean_gap_ns: f64,
    threads: u64,
    /// How many operations of this thread lie before the position.
    number: u64,
    /// The time of the position. It is not rounded, because at a high rate rounded gaps would add up to another rate.
    since_start_ns: f64,
}

impl PoissonCursor {
    fn new(seed: u64, start_ns: u64, rate: u64, share: Share) -> Self {
        let mut cursor = Self {
            random: Xoshiro256PlusPlus::seed_from_u64(seed ^ SEED_OF_TIMES),
            start_ns,
            mean_gap_ns: 1e9 / rate as f64,
            threads: share.threads,
            number: 0,
            since_start_ns: 0.0,
        };

        // A gap comes before the very first operation too. Otherwise all generators would begin at the same moment.
        cursor.pass_gaps(share.number + 1);
        cursor
    }

    fn at_ns(&self) -> u64 {
        self.start_ns + self.since_start_ns as u64
    }

    fn advance(&mut self) {
        self.number += 1;
        self.pass_gaps(self.threads);
    }

    fn pass_gaps(&mut self, gaps: u64) {
        for _ in 0..gaps {
            self.since_start_ns += self.random.sample::<f64, _>(Exp1) * self.mean_gap_ns;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_NS: u64 = 1_000_000_000;

    fn poisson(seed: u64, share: Share) -> Timetable {
        Timetable::new(Arrivals::Poisson, seed, 0, 10_000, share)
    }

    fn starts_before(end_ns: u64, mut timetable: Timetable) -> Vec<u64> {
        let mut starts = Vec::new();
        while timetable.next_start() < end_ns {
            starts.push(timetable.next_start());
            timetable.advance();
        }
        starts
    }

    #[test]
    fn the_gaps_are_exponential_at_the_rate() {
        let starts = starts_before(10 * SECOND_NS, poisson(1, Share::WHOLE));
        assert!(starts.len().abs_diff(100_000) < 1_000, "{}", starts.len());

        for mean_gaps in [0.1_f64, 1.0, 3.0] {
            let longer = starts.windows(2).filter(|pair| (pair[1] - pair[0]) as f64 > mean_gaps * 1e5).count();
            let share = longer as f64 / starts.len() as f64;
            assert!((share - (-mean_gaps).exp()).abs() < 0.005, "{share} are longer than {mean_gaps} mean gaps");
        }
    }

    #[test]
    fn the_times_depend_on_the_seed_and_not_on_the_threads() {
        let of_thread = |number| starts_before(SECOND_NS, poisson(1, Share { number, threads: 3 }));
        let mut together: Vec<u64> = (0..3).flat_map(of_thread).collect();
        together.sort_unstable();

        assert_eq!(together, starts_before(SECOND_NS, poisson(1, Share::WHOLE)));
        assert_ne!(together, starts_before(SECOND_NS, poisson(2, Share::WHOLE)));
    }

    #[test]
    fn the_backlog_is_what_is_due_and_unsent() {
        for arrivals in [Arrivals::Even, Arrivals::Poisson] {
            let new = || Timetable::new(arrivals, 1, 7, 10_000, Share { number: 1, threads: 2 });
            let starts = starts_before(SECOND_NS, new());

            let mut timetable = new();
            let mut sent = 0;
            for (more_sent, due) in [(0, 0), (0, 40), (10, 40), (30, 41), (500, 540), (5, 900)] {
                (0..more_sent).for_each(|_| timetable.advance());
                sent += more_sent;
                assert_eq!(timetable.count_backlog(starts[due]), (due - sent) as u64, "{arrivals:?}");
            }
        }
    }
}
