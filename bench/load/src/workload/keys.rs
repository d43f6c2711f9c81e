//! The ways to choose the key of an operation.

use rand::rngs::SmallRng;
use rand::{Rng, RngCore};
use rand_distr::{Distribution as _, Exp1, Zipf};

use super::values::{mix, scale};

/// Exponent of the zipfian distribution (YCSB's).
pub(crate) const ZIPF_EXPONENT: f64 = 0.99;

/// The number of zipfian ranks that YCSB draws from, however few keys there are. It hashes each rank to a key
/// (`ScrambledZipfianGenerator`). So the first rank always gets 3.8% of the operations, and the rare ranks reach every
/// key.
const YCSB_RANKS: f64 = 1e10;

/// A distribution of keys.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum KeyChoice {
    /// All keys are equally frequent.
    Uniform,
    /// As many zipfian ranks as there are keys, hashed to keys.
    Zipfian,
    /// The zipfian distribution of YCSB.
    Ycsb,
    /// The newest key has the first zipfian rank.
    Latest,
    /// The newest key is e to the power of `decay` times as frequent as the oldest.
    Exponential {
        /// How fast the frequency falls with a key's age.
        decay: f64,
    },
    /// The first `keys` of all keys get `operations` of all operations; both are fractions.
    Hotspot {
        /// The share of the keys that are hot.
        keys: f64,
        /// The share of the operations that go to them.
        operations: f64,
    },
    /// One key after the other.
    Sequential,
}

impl KeyChoice {
    pub(super) fn description(self) -> String {
        match self {
            Self::Uniform => "uniform keys".to_owned(),
            Self::Zipfian | Self::Ycsb => "zipfian keys".to_owned(),
            Self::Latest => "latest keys".to_owned(),
            Self::Exponential { .. } => "exponential keys".to_owned(),
            Self::Hotspot { keys, operations } => {
                format!("{:.1}% of them on {:.1}% of the keys", operations * 100.0, keys * 100.0)
            }
            Self::Sequential => "keys in order".to_owned(),
        }
    }
}

/// Draws numbers below `keys`.
pub(super) struct KeyChooser {
    choice: KeyChoice,
    keys: u64,
    zipf: Zipf<f64>,
    /// The key that the sequential distribution chose last.
    last: u64,
}

impl KeyChooser {
    /// Creates a chooser. The sequential distribution begins at the key `first`.
    pub(super) fn new(choice: KeyChoice, keys: u64, first: u64) -> Self {
        let ranks = if choice == KeyChoice::Ycsb { YCSB_RANKS } else { keys as f64 };
        let zipf = Zipf::new(ranks, ZIPF_EXPONENT).expect("there is a key");
        Self { choice, keys, zipf, last: first + keys - 1 }
    }

    /// Draws the number of a key. For [`KeyChoice::Latest`] and [`KeyChoice::Exponential`], draws its age instead: how
    /// many keys are newer.
    pub(super) fn draw(&mut self, random: &mut SmallRng) -> u64 {
        match self.choice {
            KeyChoice::Uniform => scale(random.next_u64(), self.keys),
            KeyChoice::Zipfian | KeyChoice::Ycsb => scale(mix(self.zipf.sample(random) as u64), self.keys),
            KeyChoice::Latest => self.zipf.sample(random) as u64 - 1,
            KeyChoice::Hotspot { keys, operations } => {
                let hot = ((self.keys as f64 * keys) as u64).clamp(1, self.keys);
                let is_hot = hot == self.keys || random.random_bool(operations);
                random.random_range(if is_hot { 0..hot } else { hot..self.keys })
            }
            // The distribution has no memory, so wrapping around is the same as drawing again, which YCSB does.
            KeyChoice::Exponential { decay } => {
                ((random.sample::<f64, _>(Exp1) / decay).fract() * self.keys as f64) as u64
            }
            KeyChoice::Sequential => {
                self.last = (self.last + 1) % self.keys;
                self.last
            }
        }
    }
}
