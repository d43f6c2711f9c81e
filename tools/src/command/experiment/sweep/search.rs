//! Chooses the rates of `bench sweep --search`.
//!
//! It doubles or halves the rate until one run is within the limit and another is not, and narrows that gap.
//! Invariants: only a longer run makes a rate the result; a search ends, whatever its runs show.

use std::ops::RangeInclusive;

const FIRST_RATE: u64 = 10_000;
/// The search stops narrowing once the lowest failing rate is at most this multiple of the highest passing rate.
const PRECISION: f64 = 1.1;
/// The factors by which the rate is lowered after the first, second and each further confirming run that fails.
const RETREATS: [f64; 5] = [0.9, 0.8, 0.7, 0.5, 0.5];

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
    /// The system kept up, but its p99 was too high. One hiccup can cause that in a short run, so the rate is tried
    /// twice.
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
    let probe = |rate: u64, confirms| Some(Probe { rate: rate.clamp(*rates.start(), *rates.end()), confirms });
    let Some((&(last, showing), earlier)) = runs.split_last() else { return probe(FIRST_RATE, false) };
    if last.confirms {
        let share =
            RETREATS.get(earlier.iter().filter(|run| run.0.confirms).count()).filter(|_| showing != Showing::Within)?;
        return probe(round_rate(last.rate as f64 * share).min(last.rate - 1), true)
            .filter(|next| next.rate < last.rate);
    }
    if showing == Showing::Slow && earlier.iter().all(|run| run.0 != last) {
        return Some(last);
    }
    let good = runs.iter().filter(|run| run.1 == Showing::Within).map(|run| run.0.rate).max();
    let Some(good) = good else {
        return probe(round_rate(last.rate as f64 / 2.0), false).filter(|next| next.rate < last.rate);
    };
    let higher = match runs.iter().map(|run| run.0.rate).filter(|rate| *rate > good).min() {
        None => probe(2 * good, false),
        Some(bad) if bad as f64 <= PRECISION * good as f64 => None,
        Some(bad) => probe(round_rate(((good * bad) as f64).sqrt()), false).filter(|next| next.rate < bad),
    };
    higher.filter(|next| next.rate > good).or(probe(good, true))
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
        runs.pop().filter(|last| last.0.confirms && last.1 == Showing::Within).map(|last| last.0.rate)
    }

    fn up_to(most: u64, probe: Probe) -> Showing {
        if probe.rate <= most { Showing::Within } else { Showing::Slow }
    }

    #[test]
    fn it_comes_within_a_tenth_of_the_limit_despite_a_hiccup() {
        for (most, hiccup) in
            [100, 777, 9_999, 10_000, 83_000, 9_000_000].into_iter().flat_map(|most| (0..4).map(move |at| (most, at)))
        {
            let mut turns = 0..;
            let rate =
                found(
                    100..=10_000_000,
                    |probe| if turns.next() == Some(hiccup) { Showing::Slow } else { up_to(most, probe) },
                );
            assert!((most * 9 / 10..=most).contains(&rate.unwrap()), "{rate:?} of {most}");
        }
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
