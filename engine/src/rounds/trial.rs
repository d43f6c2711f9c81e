//! Measures whether large commit rounds end sooner if their entries first go to only a quorum.
//!
//! They do if the nodes share processors, a disk or the leader's network link, because the other followers then do not
//! compete. They do not if each node has its own, because the faster follower then completes the commit. So a shard
//! periodically tries both ways, each time with a different quorum.
//!
//! ```text
//!   | 32 rounds to all | 32 rounds to a quorum | 960 rounds the faster way | 32 rounds to all | ...
//! ```
//! Invariants: the other followers receive their entries at least every 16th round. A quorum is kept only if its mean
//! round was clearly shorter, or if it was in recent trials and is not clearly longer now.

/// Rounds that are timed each way.
const TRIED: usize = 32;
/// Rounds from one trial to the next.
const PERIOD: usize = 1_024;
/// One in this many rounds always goes to all followers.
const TO_ALL_EVERY: usize = 16;
/// A quorum wins if it needs less than this share of the time.
const WINNING_PERCENT: u64 = 95;
/// On a busy machine one trial is easily off by a tenth. So if quorums won [`WINS_MIN`] of the last eight trials, a quorum
/// is kept up to this share.
const KEEPING_PERCENT: u64 = 115;
const WINS_MIN: u32 = 3;

/// The state of the trials of one shard.
#[derive(Clone, Debug, Default)]
pub(super) struct Trial {
    /// Large rounds so far.
    rounds: usize,
    to_all: Times,
    to_quorum: Times,
    /// The latest round of the shard is a large one.
    is_in_round: bool,
    /// A round of the quorum trial had to go to all followers, which invalidates the trial.
    is_spoiled: bool,
    /// One bit for each of the last eight valid trials: whether its quorum won.
    wins: u8,
}

/// The sum and count of commit latencies.
#[derive(Clone, Copy, Debug, Default)]
struct Times {
    sum_us: u64,
    count: u64,
}

impl Times {
    fn mean_us(self) -> Option<u64> {
        self.sum_us.checked_div(self.count)
    }
}

impl Trial {
    /// Starts a large round. Returns the quorum to send it to, or `None` to send it to all.
    pub(super) fn begin(&mut self, must_go_to_all: bool) -> Option<usize> {
        let (period, round) = (self.rounds / PERIOD, self.rounds % PERIOD);
        if round == 0 {
            let has_won = self.quorum_needs_less_than(WINNING_PERCENT);
            let wins = if self.is_spoiled { self.wins } else { self.wins << 1 | u8::from(has_won) };
            *self = Self { rounds: self.rounds, wins, ..Self::default() };
        }
        self.rounds += 1;
        self.is_in_round = true;
        let is_tried = round / TRIED == 1;
        self.is_spoiled |= is_tried && must_go_to_all;
        let percent = if self.wins.count_ones() >= WINS_MIN { KEEPING_PERCENT } else { WINNING_PERCENT };
        let wants_quorum = !self.is_spoiled && (is_tried || self.quorum_needs_less_than(percent));
        // Use the middle of each 16 rounds, so that a trial includes the cost of the other followers catching up.
        let goes_to_all = must_go_to_all || round % TO_ALL_EVERY == TO_ALL_EVERY / 2;
        (wants_quorum && !goes_to_all).then_some(period)
    }

    fn quorum_needs_less_than(&self, percent: u64) -> bool {
        let means = self.to_quorum.mean_us().zip(self.to_all.mean_us());
        means.is_some_and(|(quorum_us, all_us)| 100 * quorum_us < percent * all_us)
    }

    /// A round begins that is not part of a trial.
    pub(super) fn skip(&mut self) {
        self.is_in_round = false;
    }

    /// Records the time from an entry's proposal until it was applied. The caller caps outliers.
    pub(super) fn applied(&mut self, took_us: u64) {
        let times = match self.is_in_round.then(|| (self.rounds - 1) % PERIOD / TRIED) {
            Some(0) => &mut self.to_all,
            Some(1) => &mut self.to_quorum,
            _ => return,
        };
        times.sum_us += took_us;
        times.count += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One period in which rounds take as long as `takes_us` says. Returns how many went to a quorum.
    fn period(trial: &mut Trial, takes_us: impl Fn(usize, Option<usize>) -> u64) -> usize {
        let (mut count, mut in_a_row) = (0, 0);
        for round in 0..PERIOD {
            let quorum = trial.begin(false);
            trial.applied(takes_us(round, quorum));
            count += usize::from(quorum.is_some());
            in_a_row = if quorum.is_some() { in_a_row + 1 } else { 0 };
            assert!(in_a_row < TO_ALL_EVERY, "the other followers wait too long");
        }
        count
    }

    #[test]
    fn a_quorum_is_kept_only_while_it_is_clearly_faster() {
        let mut trial = Trial::default();
        let kept = [400, 490, 900, 400].map(|us| period(&mut trial, |_, quorum| quorum.map_or(500, |_| us)) > TRIED);
        assert_eq!(kept, [true, false, false, true]);
    }

    #[test]
    fn after_several_wins_a_quorum_survives_a_close_trial_but_not_for_ever() {
        let mut trial = Trial::default();
        let mut is_kept = |us| period(&mut trial, |_, quorum| quorum.map_or(500, |_| us)) > TRIED;
        assert_eq!([400, 400, 400, 540, 900].map(&mut is_kept), [true, true, true, true, false]);
        assert_eq!([540; 6].map(is_kept), [true, true, true, true, false, false]);
    }

    #[test]
    fn each_trial_has_another_quorum() {
        let mut trial = Trial::default();
        let one_is_far = |_, quorum: Option<usize>| quorum.map_or(500, |quorum| [900, 400][quorum % 2]);
        assert_eq!([(); 2].map(|()| period(&mut trial, one_is_far) > TRIED), [false, true]);
    }

    #[test]
    fn the_rounds_in_which_the_others_catch_up_count_against_a_quorum() {
        let takes_us = |round, quorum: Option<usize>| if round < TRIED { 500 } else { quorum.map_or(2_000, |_| 450) };
        assert!(period(&mut Trial::default(), takes_us) <= TRIED);
    }

    #[test]
    fn a_quorum_does_not_win_by_rounds_that_went_to_all() {
        let mut trial = Trial::default();
        for round in 0..2 * TRIED {
            assert_eq!(trial.begin(true), None);
            trial.applied(if round < TRIED { 500 } else { 100 });
        }
        assert!((0..100).all(|_| trial.begin(false).is_none()));
    }
}
