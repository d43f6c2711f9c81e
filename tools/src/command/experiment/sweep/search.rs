//! Chooses the rates of `bench sweep --search`.
//!
//! # The problem
//!
//! One pause of the host fails a run at any rate. A search that believes every run stays below that rate for ever, and
//! ends far too low. Repeating the run at once helps little, because such trouble often lasts for a while.
//!
//! So the search first narrows the gap between the highest rate that has passed and the next that has failed. Only then
//! does it try the failed rate again. If that passes now, the search climbs on.
//!
//! # An example
//!
//! A system takes 30,000 operations per second, and the second run meets a pause. Rates are in thousands:
//!
//! ```text
//!   short runs   10  20  14  17  18  19  20  40  28  33  30  33      longer runs   30
//!   passed       +   -   +   +   +   +   +   -   +   -   +   -                     +
//! ```
//!
//! The longer runs search in the same way, but begin at the result of the short ones, and never exceed it.
//!
//! # Invariants
//!
//! - Only a longer run makes a rate the result.
//! - A search ends, whatever its runs show. Unless it runs out of runs, it ends below a rate only if that failed twice.

use std::ops::RangeInclusive;

const FIRST_RATE: u64 = 10_000;
/// The search stops narrowing once the lowest failing rate is at most this multiple of the highest passing rate.
const PRECISION: f64 = 1.1;
/// The factors by which the rate is lowered after the first, second and each further confirming run that fails.
const RETREATS: [f64; 5] = [0.9, 0.8, 0.7, 0.5, 0.5];
/// A rate is beyond a system once so many runs at it have failed.
pub(super) const FAILURES_MIN: usize = 2;
/// The most short runs, and the most longer ones. Without a bad run, a search needs at most half as many short ones.
const SHORT_RUNS_MAX: usize = 36;
const LONGER_RUNS_MAX: usize = 12;

/// A run that is to be made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Probe {
    pub(super) rate: u64,
    pub(super) confirms: bool,
}

/// What a run has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Showing {
    Within,
    /// The system kept up, but its p99 was too high.
    Slow,
    Overloaded,
}

/// Rounds a rate to two significant digits.
fn round_rate(rate: f64) -> u64 {
    let unit = 10_u64.pow((rate as u64).max(10).ilog10() - 1);
    (rate / unit as f64).round() as u64 * unit
}

/// The run that follows these; `None` when the search is over.
pub(super) fn next(rates: &RangeInclusive<u64>, runs: &[(Probe, Showing)]) -> Option<Probe> {
    let short = Stage::of(runs, false, rates.clone());
    if let Some(rate) = short.next_rate() {
        return Some(Probe { rate, confirms: false });
    }

    let longer = Stage::of(runs, true, *rates.start()..=short.highest_passed()?);
    longer.next_rate().map(|rate| Probe { rate, confirms: true })
}

/// The runs of one length.
struct Stage {
    confirms: bool,
    /// The rates that it may try.
    rates: RangeInclusive<u64>,
    /// The rate of each run that was within the limit.
    passed: Vec<u64>,
    /// The rate of each other run.
    failed: Vec<u64>,
}

impl Stage {
    fn of(runs: &[(Probe, Showing)], confirms: bool, rates: RangeInclusive<u64>) -> Self {
        let mut stage = Self { confirms, rates, passed: Vec::new(), failed: Vec::new() };
        for (probe, showing) in runs.iter().filter(|(probe, _)| probe.confirms == confirms) {
            let list = if *showing == Showing::Within { &mut stage.passed } else { &mut stage.failed };
            list.push(probe.rate);
        }
        stage
    }

    fn highest_passed(&self) -> Option<u64> {
        self.passed.iter().copied().max()
    }

    /// The rate of its next run; `None` when it is over.
    fn next_rate(&self) -> Option<u64> {
        let runs_max = if self.confirms { LONGER_RUNS_MAX } else { SHORT_RUNS_MAX };
        if self.passed.len() + self.failed.len() >= runs_max {
            return None;
        }

        // A failure at or below a rate that has passed was a bad run, and bounds nothing.
        let good = self.highest_passed();
        let bad = self.failed.iter().copied().filter(|rate| *rate > good.unwrap_or(0)).min();

        match (good, bad) {
            (None, None) if self.confirms => Some(*self.rates.end()),
            (None, None) => Some(self.allowed(FIRST_RATE)),
            (Some(good), None) => Some(self.allowed(2 * good)).filter(|higher| *higher > good),
            (None, Some(bad)) => self.below(bad).or(self.again(bad)),
            (Some(good), Some(bad)) => between(good, bad).or(self.again(bad)),
        }
    }

    fn allowed(&self, rate: u64) -> u64 {
        rate.clamp(*self.rates.start(), *self.rates.end())
    }

    /// The next lower rate while none has passed; `None` if there is none to try.
    fn below(&self, bad: u64) -> Option<u64> {
        let factor = if self.confirms { *RETREATS.get(self.failed.len() - 1)? } else { 0.5 };

        // Rounding must not undo a step from a very low rate.
        let lower = round_rate(bad as f64 * factor).min(bad - 1);
        Some(self.allowed(lower)).filter(|lower| *lower < bad)
    }

    /// The rate itself, unless it has failed often enough.
    fn again(&self, bad: u64) -> Option<u64> {
        let failures = self.failed.iter().filter(|rate| **rate == bad).count();
        (failures < FAILURES_MIN).then_some(bad)
    }
}

/// The rate in the middle of a gap; `None` if the gap is narrow enough.
fn between(good: u64, bad: u64) -> Option<u64> {
    let is_wide = bad as f64 > PRECISION * good as f64;
    let middle = round_rate(((good * bad) as f64).sqrt());
    (is_wide && good < middle && middle < bad).then_some(middle)
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{Rng, SeedableRng};

    use super::*;

    fn found(rates: RangeInclusive<u64>, mut run: impl FnMut(Probe) -> Showing) -> Option<u64> {
        let mut runs = Vec::new();
        while let Some(probe) = next(&rates, &runs) {
            assert!(rates.contains(&probe.rate) && runs.len() < 50, "{runs:?}");
            runs.push((probe, run(probe)));
        }
        runs.iter().filter(|run| run.0.confirms && run.1 == Showing::Within).map(|run| run.0.rate).max()
    }

    fn up_to(most: u64, probe: Probe) -> Showing {
        if probe.rate <= most { Showing::Within } else { Showing::Slow }
    }

    #[test]
    fn it_comes_within_a_tenth_of_the_limit_whichever_run_is_bad() {
        for most in [100, 777, 9_999, 10_000, 83_000, 9_000_000] {
            for bad_run in 0..20 {
                for trouble in [Showing::Slow, Showing::Overloaded] {
                    let mut runs = 0..;
                    let run = |probe| if runs.next() == Some(bad_run) { trouble } else { up_to(most, probe) };
                    let rate = found(100..=10_000_000, run).unwrap_or(0);
                    assert!((most * 9 / 10..=most).contains(&rate), "{rate} of {most}, {trouble:?} in run {bad_run}");
                }
            }
        }
    }

    #[test]
    fn it_climbs_back_after_several_bad_runs_in_a_row() {
        let mut runs = 0..;
        let run = |probe| if runs.next() < Some(3) { Showing::Slow } else { up_to(83_000, probe) };
        assert_eq!(found(100..=10_000_000, run), Some(80_000));
    }

    #[test]
    fn only_a_longer_run_counts() {
        assert_eq!(
            found(100..=80_000, |probe| up_to(if probe.confirms { 60_000 } else { 90_000 }, probe)),
            Some(58_000)
        );
        assert_eq!(found(100..=80_000, |probe| up_to(if probe.confirms { 0 } else { 90_000 }, probe)), None);
        assert_eq!([0, 900].map(|most| found(100..=555, |probe| up_to(most, probe))), [None, Some(555)]);
    }

    #[test]
    fn it_ends_whatever_the_runs_show() {
        let mut random = SmallRng::seed_from_u64(1);
        for _ in 0..2_000 {
            let mut ends = [(); 2].map(|()| 10_f64.powf(random.random_range(0.0..7.0)) as u64);
            ends.sort_unstable();
            found(ends[0]..=ends[1], |_| {
                [Showing::Within, Showing::Slow, Showing::Overloaded][random.random_range(0..3)]
            });
        }
    }
}
