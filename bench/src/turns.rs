//! Rounds in turns: the one way in which systems, builds and commands are compared.
//!
//! Invariants: each round runs every rival once, and every second round has the opposite order. Figures are compared
//! within a round, because a machine's speed changes within minutes.

use ringraft_load::figures::median;
use serde::Serialize;

/// Calls `run` with each round and each of `rivals`, both counted from 0. Returns the results of each rival.
///
/// # Errors
/// The first of `run`.
pub fn in_turns<T, E>(
    rivals: usize,
    rounds: u32,
    mut run: impl FnMut(u32, usize) -> Result<T, E>,
) -> Result<Vec<Vec<T>>, E> {
    let mut results: Vec<Vec<T>> = (0..rivals).map(|_| Vec::new()).collect();
    for round in 0..rounds {
        for index in 0..rivals {
            let rival = if round.is_multiple_of(2) { index } else { rivals - 1 - index };
            results[rival].push(run(round, rival)?);
        }
    }
    Ok(results)
}

/// The median of the ratios within the rounds, and its confidence interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct MedianRatio {
    /// The median.
    pub ratio: f64,
    /// The lower end of the interval. With few rounds it is only the lowest ratio.
    pub ratio_low: f64,
    /// The upper end.
    pub ratio_high: f64,
}

impl MedianRatio {
    /// Divides the first figure of each round by the second, unless that is zero. `chance` is how often the interval
    /// may miss the true median.
    pub fn of(rounds: impl IntoIterator<Item = (f64, f64)>, chance: f64) -> Option<Self> {
        let mut ratios: Vec<f64> = rounds.into_iter().filter(|pair| pair.1 > 0.0).map(|pair| pair.0 / pair.1).collect();
        ratios.sort_by(f64::total_cmp);
        let ratio = median(ratios.clone())?;
        let outside = outside(ratios.len(), chance);
        Some(Self { ratio, ratio_low: ratios[outside], ratio_high: ratios[ratios.len() - 1 - outside] })
    }
}

/// The number of sorted ratios outside the confidence interval at each end. Uses the sign test: each ratio exceeds the
/// true median with probability one half, whatever the distribution.
fn outside(rounds: usize, chance_max: f64) -> usize {
    let mut chance = 2.0 * 0.5_f64.powi(rounds as i32); // that all ratios fall on one side
    let (mut sum, mut outside) = (chance, 0);
    while outside < rounds / 2 {
        chance *= (rounds - outside) as f64 / (outside + 1) as f64;
        sum += chance;
        if sum > chance_max {
            break;
        }
        outside += 1;
    }
    outside
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_second_round_has_the_opposite_order() {
        let mut turns = 0..;
        let results = in_turns(3, 3, |_, _| turns.next().ok_or(()));
        assert_eq!(results, Ok(vec![vec![0, 5, 6], vec![1, 4, 7], vec![2, 3, 8]]));
    }

    /// Matches the tables of the sign test.
    #[test]
    fn more_rounds_leave_more_outside() {
        let expected = [(5, 0), (6, 0), (7, 0), (8, 1), (10, 1), (11, 2), (13, 3), (20, 5), (100, 41)];
        assert_eq!(expected.map(|(rounds, _)| (rounds, outside(rounds, 0.1))), expected);
        assert_eq!([1, 2, 8, 9, 35].map(|rounds| outside(rounds, 0.05)), [0, 0, 0, 1, 11]);
    }
}
