//! Chooses which of the ten billion key numbers a run uses in a system that others may use too.
//!
//! # The problem
//!
//! Several generators may load one system, and they know nothing of each other but that their seeds differ. A generator
//! that verifies its reads would take the writes of another for a fault of the system. One that cleans up would delete
//! the keys of another. Yet some runs must share their keys: one reads what an earlier one has left.
//!
//! # An example
//!
//! Each seed has a *home*, a key number. Every further seed halves one of the largest gaps between the homes so far:
//!
//! ```text
//!   key number   0         2.4e9       4.8e9       7.2e9       9.6e9
//!   seed         1           3           0           2
//! ```
//!
//! So few generators have billions of numbers each for their inserts, and many generators still fit.
//!
//! | keys | begin at |
//! |---|---|
//! | shared | 0 |
//! | own, and they stay | the home of the seed, so that the next run reuses them |
//! | own, and deleted afterwards | a random number; in a room of the seed if the run has `--start-at` and `--seed` |
//!
//! # Invariants
//!
//! - The homes of the seeds below 64 are at least [`ROOM`] apart. Those of the seeds below 512 are an eighth of that
//!   apart, which is more than `--verify` allows keys.
//! - Shared keys are never deleted.

use rand::Rng;
use ringraft_load::workload::KEYS_MAX;

use super::command_line::Arguments;
use crate::flags::checks::OWN_KEYS_MAX;
use crate::flags::{KeyRange, Protocol, TargetName};

/// The key numbers from its home on that each of the first 64 seeds has for itself.
const ROOM: u64 = OWN_KEYS_MAX;

/// The home of a seed.
fn home(seed: u64) -> u64 {
    // The default seed, 1, swaps places with 0. So its keys begin at 0, whether they are its own or shared.
    let place = seed ^ 1;

    // Read backwards as a binary fraction, the places 0, 1, 2, 3 are 0, 1/2, 1/4, 3/4.
    ((u128::from(place.reverse_bits()) * u128::from(64 * ROOM)) >> 64) as u64
}

impl Arguments {
    /// Whether the caller must delete the keys of the load from a running cluster afterwards.
    #[must_use]
    pub fn deletes_its_keys(&self) -> bool {
        let can_delete = self.target == TargetName::Ringraft && self.protocol == Protocol::Native;
        can_delete && !self.keep_keys && self.key_range != Some(KeyRange::Shared)
    }

    /// Sets the first key of a load on a running system. Call it after [`prepare`](Self::prepare).
    pub fn place_keys(&mut self, random: &mut impl Rng) {
        let is_one_of_several = self.start_at.is_some();

        // Generators with the same keys would insert the same new ones, so most inserts would add no key.
        let wants_own_keys = self.needs_own_keys() || self.inserts();
        let usual = if is_one_of_several && wants_own_keys { KeyRange::Own } else { KeyRange::Shared };

        self.bench.first_key = if self.deletes_its_keys() {
            self.random_first_key(random)
        } else if self.key_range.unwrap_or(usual) == KeyRange::Own {
            home(self.seed)
        } else {
            0
        };
    }

    /// The first of keys that will be deleted. It is random, so that they are unlikely to be those of a user, or of a
    /// run of which this one knows nothing.
    fn random_first_key(&self, random: &mut impl Rng) -> u64 {
        // Generators that start together with different seeds need no luck. The numbers at the home itself are left
        // out, because a run with `--keep-keys` may have left its keys there. Shared keys may be any number, so the
        // seed whose home they use moves to the last room, which is behind all others.
        let has_home = self.start_at.is_some() && self.given.contains("seed") && 2 * self.keys <= ROOM;
        let room = if home(self.seed) == 0 { KEYS_MAX - ROOM } else { home(self.seed) };
        let free = if has_home { room + self.keys..room + ROOM } else { 0..KEYS_MAX };

        // Inserts need space behind the keys.
        let spare = free.end - free.start - self.keys;
        let offset_max = if self.inserts() { spare / 2 } else { spare };
        free.start + random.random_range(0..=offset_max)
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};
    use rand::SeedableRng;
    use rand::rngs::SmallRng;

    use super::*;

    /// The arguments of a run on a running cluster. `TOGETHER` stands for a common start.
    fn placed(words: &str, random: &mut SmallRng) -> Arguments {
        let line = format!("bench --endpoints a:1 {}", words.replace("TOGETHER", "--start-at 1"));
        let matches = Arguments::augment_args(Command::new("bench")).get_matches_from(line.split_whitespace());
        let mut arguments = Arguments::from_arg_matches(&matches).unwrap();
        arguments.place_keys(random);
        arguments
    }

    #[test]
    fn generators_with_different_seeds_have_no_key_in_common() {
        let mut random = SmallRng::seed_from_u64(1);
        for (words, seeds) in [
            ("TOGETHER --verify --keys 10000000", 64),
            ("TOGETHER --verify --keys 10000000 --keep-keys", 512),
            ("TOGETHER --verify --protocol http", 8),
            ("TOGETHER --workload d --protocol http", 8),
            ("TOGETHER --verify --target redis --redis a:2", 8),
            ("TOGETHER --deletes --keys 100000000 --protocol redis", 64),
            ("--key-range own --keys 150000000 --protocol grpc", 64),
        ] {
            let mut all: Vec<_> =
                (0..seeds).map(|seed| placed(&format!("{words} --seed {seed}"), &mut random)).collect();
            all.sort_by_key(|run| run.first_key);
            assert!(all.windows(2).all(|pair| pair[0].first_key + pair[0].keys <= pair[1].first_key), "{words}");
        }
    }

    #[test]
    fn the_default_seed_deletes_none_of_a_large_shared_set() {
        let mut random = SmallRng::seed_from_u64(1);
        let run = placed("TOGETHER --seed 1", &mut random);
        assert!(run.deletes_its_keys() && run.first_key > home(u64::MAX - 1) + ROOM, "{}", run.first_key);
        assert!(run.first_key + run.keys <= KEYS_MAX);
    }

    #[test]
    fn the_keys_of_any_seed_have_ten_digits() {
        let mut random = SmallRng::seed_from_u64(1);
        for seed in [62, u64::MAX - 1, u64::MAX] {
            for words in ["--keys 150000000 --key-range own --keep-keys", "--keys 75000000", "--keys 10000000000"] {
                let run = placed(&format!("TOGETHER --seed {seed} {words}"), &mut random);
                assert!(run.first_key + run.keys <= KEYS_MAX, "{seed} {words}");
            }
        }
    }

    #[test]
    fn keys_that_another_run_may_read_begin_at_zero_and_stay() {
        let mut random = SmallRng::seed_from_u64(1);
        for words in [
            "--keep-keys --seed 2 --preload always",
            "--keep-keys --seed 2 --verify",
            "TOGETHER --keep-keys --verify",
            "TOGETHER --keep-keys --seed 2 --read-percent 100 --preload never",
            "TOGETHER --keep-keys --seed 2 --deletes --preload never",
            "TOGETHER --protocol http --seed 2",
            "TOGETHER --key-range shared --seed 2",
        ] {
            let run = placed(words, &mut random);
            assert_eq!((run.first_key, run.deletes_its_keys()), (0, false), "{words}");
        }
    }
}
