//! The workload: a seeded stream of operations over keys of 16 bytes, such as `bench-0000004217`.
//!
//! Invariants: the same seed gives the same stream, except that the latest keys depend on which inserts are answered;
//! value bytes are random, so they cannot be compressed; only inserts allocate.
//!
//! A value's *mark* is its first eight bytes, by which a read is checked. A *numbered* value has a mark that is unique
//! to its write, as the linearizability checker and compare-and-sets need; see `values.rs`.

mod commands;
mod keys;
mod mix;
mod values;

use std::collections::BTreeSet;
use std::ops::Range;

use rand::rngs::SmallRng;
use rand::{RngCore, SeedableRng};

pub use self::commands::{COMMANDS_MAX, CommandTemplate};
pub use self::keys::KeyChoice;
use self::keys::KeyChooser;
pub use self::mix::Mix;
pub use self::mix::{Blend, LoadKind};
pub use self::values::MARK_BYTES;
use self::values::{ValuePool, scale};
pub(crate) use self::values::{numbered_mark, write_number};
use crate::share::Share;
use crate::targets::operation::{FilledCommand, KEY_BYTES, KEY_PREFIX, Operation, OperationKind};

/// Largest number of keys: what ten digits can name.
pub const KEYS_MAX: u64 = 10_000_000_000;

/// The number in a benchmark key; `None` for any other key.
#[must_use]
pub fn number_of(key: &[u8]) -> Option<u64> {
    let digits =
        key.strip_prefix(KEY_PREFIX.as_bytes()).filter(|digits| digits.len() + KEY_PREFIX.len() == KEY_BYTES)?;
    digits.iter().try_fold(0, |number, digit| digit.is_ascii_digit().then(|| number * 10 + u64::from(digit - b'0')))
}

/// How keys are chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyDistribution {
    /// Every key equally often.
    Uniform,
    /// A few keys very often (exponent 0.99), scattered over the key space.
    Zipfian,
}

/// The parameters of a workload.
#[derive(Clone, Copy, Debug)]
pub struct WorkloadOptions {
    /// The number in the first key. `first_key + keys` must not exceed [`KEYS_MAX`].
    pub first_key: u64,
    /// Number of distinct keys, `1..=KEYS_MAX`.
    pub keys: u64,
    /// How they are chosen.
    pub distribution: KeyDistribution,
    /// Bytes of a value.
    pub value_bytes: usize,
    /// Share of gets, 0 to 100.
    pub read_percent: u8,
    /// Instead of puts and gets: deletes of keys that exist. Each key is deleted once, in scattered order; when none is
    /// left, all are written again in the same order, and so on.
    pub deletes: bool,
    /// Seed of everything random.
    pub seed: u64,
}

/// The settings of a workload in addition to its [`WorkloadOptions`].
#[derive(Clone, Debug)]
pub struct Variety {
    /// The mix of operations and keys. If set, it replaces `read_percent` and `distribution` of the options.
    pub blend: Option<Blend>,
    /// The largest value size. Sizes are uniformly distributed from `value_bytes` of the options up to this one.
    pub value_bytes_max: usize,
    /// Whether values are numbered, so that every write has a unique value.
    pub is_numbered: bool,
    /// Which of the load threads runs this workload.
    pub share: Share,
    /// The number of the first key that no earlier round has written.
    pub first_new_key: u64,
    /// The highest count of writes that any thread reached in earlier rounds. Numbering continues from there.
    pub earlier_writes: u64,
}

/// The facts about the current operation that are needed to send it and to check its answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Planned {
    pub(crate) kind: LoadKind,
    pub(crate) key_number: u64,
    /// The mark of the numbered value that it writes.
    pub(crate) mark: u64,
    pub(crate) scan_keys: u32,
}

/// The buffers for the write that follows the get of a read-modify-write or compare-and-set.
struct SecondStep {
    key: [u8; KEY_BYTES],
    value: Vec<u8>,
    /// The value that a compare-and-set expects.
    expected: Vec<u8>,
}

/// The operation stream: `Workload::advance` generates the next operation, and [`Workload::current`] returns it.
pub struct Workload {
    options: WorkloadOptions,
    variety: Variety,
    random: SmallRng,
    blend: Blend,
    chooser: KeyChooser,
    values: ValuePool,
    planned: Planned,
    key: [u8; KEY_BYTES],
    /// The position of the current value in the pool. If values are numbered, `numbered` holds it instead.
    in_pool: Range<usize>,
    numbered: Vec<u8>,
    second: SecondStep,
    /// The current operation, if it is a command.
    pub(crate) command: FilledCommand,
    /// Numbered values made so far, earlier rounds included.
    pub writes: u64,
    /// Inserts made so far.
    inserts: u64,
    /// The keys of the inserts that are in flight or have failed.
    uncertain: BTreeSet<u64>,
    /// Operations generated so far in a delete workload.
    turn: u64,
    /// The step between consecutive keys in a delete workload; coprime to the number of keys.
    stride: u64,
}

impl Workload {
    /// A stream from its beginning; options out of range are a programming error (the arguments are checked before).
    #[must_use]
    pub fn new(options: WorkloadOptions) -> Self {
        let (value_bytes_max, first_new_key) = (options.value_bytes, options.keys);
        Self::varied(
            options,
            Variety {
                blend: None,
                value_bytes_max,
                is_numbered: false,
                share: Share::WHOLE,
                first_new_key,
                earlier_writes: 0,
            },
        )
    }

    /// The operations of one load thread.
    pub fn varied(options: WorkloadOptions, variety: Variety) -> Self {
        assert!((1..=KEYS_MAX - options.first_key).contains(&options.keys), "keys out of range");
        assert!(options.read_percent <= 100, "read share out of range");
        let mut random = SmallRng::seed_from_u64(options.seed);
        let blend = variety.blend.clone().unwrap_or_else(|| {
            let gets = f64::from(options.read_percent);
            let keys =
                if options.distribution == KeyDistribution::Uniform { KeyChoice::Uniform } else { KeyChoice::Zipfian };
            Blend::new(&[(LoadKind::Get, gets), (LoadKind::Put, 100.0 - gets)], keys)
        });
        let key = *b"bench-0000000000";
        Self {
            values: ValuePool::new(&mut random, options.value_bytes..=variety.value_bytes_max, variety.is_numbered),
            chooser: KeyChooser::new(blend.keys, options.keys, variety.share.range(options.keys).start),
            writes: variety.earlier_writes,
            options,
            variety,
            random,
            blend,
            planned: Planned { kind: LoadKind::Put, key_number: 0, mark: 0, scan_keys: 0 },
            key,
            in_pool: 0..options.value_bytes,
            numbered: Vec::new(),
            second: SecondStep { key, value: Vec::new(), expected: Vec::new() },
            command: FilledCommand::default(),
            inserts: 0,
            uncertain: BTreeSet::new(),
            turn: 0,
            stride: stride_over(options.keys),
        }
    }

    /// Makes the next operation of the stream.
    pub(crate) fn advance(&mut self) {
        let bits = self.random.next_u64();
        let (kind, key_number) = if self.options.deletes { self.next_delete() } else { self.next_of_mix(bits) };
        let write = if kind.is_one_write() { self.next_write_number() } else { 0 };
        self.plan_operation(kind, key_number, write, bits);
    }

    /// The next operation of a delete workload. Each thread deletes all of its own keys, then writes them again, and so
    /// on.
    fn next_delete(&mut self) -> (LoadKind, u64) {
        let own = self.own_keys();
        let own_count = own.end - own.start;
        let (round, position) = (self.turn / own_count, self.turn % own_count);
        self.turn += 1;
        let kind = if round.is_multiple_of(2) { LoadKind::Delete } else { LoadKind::Put };
        (kind, scattered(own.start + position, self.stride, self.options.keys))
    }

    /// The next operation of a mix. The upper 32 of the random `bits` choose its kind.
    fn next_of_mix(&mut self, bits: u64) -> (LoadKind, u64) {
        let kind = self.blend.kind((bits >> 32) as u32);
        if kind == LoadKind::Insert {
            let key_number = self.inserted_key(self.inserts);
            self.inserts += 1;
            self.uncertain.insert(key_number);
            return (kind, key_number);
        }
        let drawn = self.chooser.draw(&mut self.random);
        let is_age = matches!(self.blend.keys, KeyChoice::Latest | KeyChoice::Exponential { .. });
        (kind, if is_age { self.latest_key(drawn) } else { drawn })
    }

    /// The key of this thread's insert with this number. Threads interleave their new keys.
    fn inserted_key(&self, insert: u64) -> u64 {
        self.variety.first_new_key + self.variety.share.nth(insert)
    }

    /// The key that is `age` keys older than this thread's newest acknowledged insert. Falls back to a preloaded key if
    /// there are too few inserts, or if that key's insert is unacknowledged.
    fn latest_key(&self, age: u64) -> u64 {
        let certain = self.inserts - self.uncertain.len() as u64;
        let inserted = certain.checked_sub(age + 1).map(|insert| self.inserted_key(insert));
        let preloaded = || (self.options.keys - 1).saturating_sub(age.saturating_sub(certain));
        inserted.filter(|key| !self.uncertain.contains(key)).unwrap_or_else(preloaded)
    }

    /// Records that an insert has succeeded, so that its key may be read.
    pub(crate) fn inserted(&mut self, key_number: u64) {
        self.uncertain.remove(&key_number);
    }

    /// The number that follows the highest key that this stream has tried to insert.
    pub fn first_new_key(&self) -> u64 {
        self.inserts.checked_sub(1).map_or(self.variety.first_new_key, |last| self.inserted_key(last) + 1)
    }

    /// The keys that this thread preloads.
    pub(crate) fn own_keys(&self) -> Range<u64> {
        self.variety.share.range(self.options.keys)
    }

    /// The keys that this thread preloads, and the keys of its acknowledged inserts.
    pub(crate) fn written_keys(&self) -> impl Iterator<Item = u64> + use<> {
        let Variety { first_new_key, share, .. } = self.variety;
        let uncertain = self.uncertain.clone();
        let inserted = (0..self.inserts).map(move |insert| first_new_key + share.nth(insert));
        self.own_keys().chain(inserted.filter(move |key| !uncertain.contains(key)))
    }

    /// A number that no other write of any thread has.
    fn next_write_number(&mut self) -> u64 {
        self.writes += 1;
        self.variety.share.nth(self.writes - 1) + 1
    }

    /// Makes a put of the key with this number, for preloading.
    pub fn put_of(&mut self, key_number: u64) {
        let bits = self.random.next_u64();
        self.plan_operation(LoadKind::Put, key_number, 0, bits);
    }

    /// Makes a get of the key with this number.
    pub(crate) fn get_of(&mut self, key_number: u64) {
        self.plan_operation(LoadKind::Get, key_number, 0, 0);
    }

    /// Sets the current operation. `write` is the number of a numbered value, and `bits` are random.
    fn plan_operation(&mut self, kind: LoadKind, key_number: u64, write: u64, bits: u64) {
        let (least, most) = (*self.blend.scan_keys.start(), *self.blend.scan_keys.end());
        let scan_keys = least + scale(bits << 32, u64::from(most - least + 1)) as u32;
        self.planned = Planned { kind, key_number, mark: 0, scan_keys };
        write_digits(&mut self.key, self.options.first_key + key_number);
        match kind {
            LoadKind::Put | LoadKind::Insert if self.variety.is_numbered => {
                self.planned.mark = numbered_mark(key_number, write);
                self.values.numbered(self.planned.mark, &mut self.numbered);
            }
            LoadKind::Put | LoadKind::Insert => self.in_pool = self.values.ordinary(key_number, bits),
            LoadKind::Command(position) => {
                let in_pool = self.values.ordinary(key_number, bits);
                let template = &self.blend.commands[usize::from(position)];
                template.fill(&self.key, &self.values.pool()[in_pool], &mut self.command);
            }
            _ => {}
        }
    }

    /// The first request of the most recently generated operation.
    #[must_use]
    pub fn current(&self) -> Operation<'_> {
        let (kind, value): (_, &[u8]) = match self.planned.kind {
            LoadKind::Put | LoadKind::Insert if self.variety.is_numbered => (OperationKind::Put, &self.numbered),
            LoadKind::Put | LoadKind::Insert => (OperationKind::Put, &self.values.pool()[self.in_pool.clone()]),
            LoadKind::Delete => (OperationKind::Delete, &[]),
            LoadKind::Get
            | LoadKind::Scan
            | LoadKind::ReadModifyWrite
            | LoadKind::CompareAndSet
            | LoadKind::Command(_) => (OperationKind::Get, &[]),
        };
        Operation { kind, key: &self.key, value }
    }

    pub(crate) fn planned(&self) -> Planned {
        self.planned
    }

    /// Makes the write that follows a get, without changing the current operation. Returns the mark of the new value,
    /// the put, and the old value that a compare-and-set expects, rebuilt from its mark `expected`.
    pub(crate) fn second_step(
        &mut self,
        key_number: u64,
        expected: Option<u64>,
    ) -> (u64, Operation<'_>, Option<&[u8]>) {
        let mark = numbered_mark(key_number, self.next_write_number());
        let SecondStep { key, value, expected: old } = &mut self.second;
        write_digits(key, self.options.first_key + key_number);
        self.values.numbered(mark, value);
        let expected = expected.map(|expected| {
            self.values.numbered(expected, old);
            old.as_slice()
        });
        (mark, Operation { kind: OperationKind::Put, key, value }, expected)
    }

    /// Whether this workload can have written a value of this length and mark to the key.
    pub(crate) fn fits(&self, key_number: u64, length: usize, mark: u64) -> bool {
        self.values.fits(key_number, length, mark)
    }

    /// The workload's parameters.
    #[must_use]
    pub fn options(&self) -> &WorkloadOptions {
        &self.options
    }
}

/// A stride that visits all `keys` keys before it repeats one.
fn stride_over(keys: u64) -> u64 {
    // About the golden ratio, so that consecutive keys are far apart.
    let mut stride = (keys as f64 * 0.618) as u64 | 1;
    while greatest_common_divisor(stride, keys) != 1 {
        stride += 2;
    }
    stride
}

fn greatest_common_divisor(mut first: u64, mut second: u64) -> u64 {
    while second != 0 {
        (first, second) = (second, first % second);
    }
    first
}

fn scattered(position: u64, stride: u64, keys: u64) -> u64 {
    (u128::from(position) * u128::from(stride) % u128::from(keys)) as u64
}

fn write_digits(key: &mut [u8; KEY_BYTES], mut number: u64) {
    for digit in key[KEY_PREFIX.len()..].iter_mut().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
    }
}

#[cfg(test)]
mod tests;
