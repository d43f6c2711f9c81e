//! The kinds of operations, and the named mixes of them.
//!
//! The mixes `a` to `f` are the core workloads of YCSB (Cooper and others 2010, table 2; `f` is from its distribution).

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::commands::{COMMANDS_MAX, CommandTemplate};
use super::keys::KeyChoice;

/// What a user would call one operation. Each kind has histograms of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LoadKind {
    /// A write of one key.
    Put,
    /// A read of one key.
    Get,
    /// A delete of one key.
    Delete,
    /// A put of a new key.
    Insert,
    /// A read of several keys in their order.
    Scan,
    /// A get, and then a put of the same key.
    ReadModifyWrite,
    /// A get, and then a put that takes effect only if the value is still the same.
    CompareAndSet,
    /// The command at this position in the user's own mix.
    Command(u8),
}

/// The names of the kinds, by [`LoadKind::number`].
const NAMES: [&str; LoadKind::ALL.len()] = [
    "put",
    "get",
    "delete",
    "insert",
    "scan",
    "read_modify_write",
    "compare_and_set",
    "command_1",
    "command_2",
    "command_3",
    "command_4",
    "command_5",
    "command_6",
    "command_7",
    "command_8",
    "command_9",
    "command_10",
    "command_11",
    "command_12",
    "command_13",
    "command_14",
    "command_15",
    "command_16",
];

impl LoadKind {
    /// The kinds that are no commands.
    pub const BUILT_IN: [Self; 7] =
        [Self::Put, Self::Get, Self::Delete, Self::Insert, Self::Scan, Self::ReadModifyWrite, Self::CompareAndSet];

    /// All kinds, in the order of their numbers.
    pub const ALL: [Self; Self::BUILT_IN.len() + COMMANDS_MAX] = {
        let mut all = [Self::Put; Self::BUILT_IN.len() + COMMANDS_MAX];
        let mut number = 0;
        while number < all.len() {
            all[number] = match number.checked_sub(Self::BUILT_IN.len()) {
                Some(position) => Self::Command(position as u8),
                None => Self::BUILT_IN[number],
            };
            number += 1;
        }
        all
    };

    /// Its position in [`Self::ALL`].
    #[inline]
    pub(crate) fn number(self) -> usize {
        match self {
            Self::Put => 0,
            Self::Get => 1,
            Self::Delete => 2,
            Self::Insert => 3,
            Self::Scan => 4,
            Self::ReadModifyWrite => 5,
            Self::CompareAndSet => 6,
            Self::Command(position) => Self::BUILT_IN.len() + usize::from(position),
        }
    }

    /// The name in reports and in the names of files.
    pub fn name(self) -> &'static str {
        NAMES[self.number()]
    }

    /// Whether it is one request that enters the log.
    pub(crate) fn is_one_write(self) -> bool {
        matches!(self, Self::Put | Self::Delete | Self::Insert)
    }

    /// Whether a write follows its get.
    pub(crate) fn has_two_steps(self) -> bool {
        matches!(self, Self::ReadModifyWrite | Self::CompareAndSet)
    }
}

/// A named workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Mix {
    /// 50% gets, 50% puts
    A,
    /// 95% gets, 5% puts
    B,
    /// Only gets
    C,
    /// 95% gets of the latest keys, 5% inserts
    D,
    /// 95% scans of 1 to 100 keys, 5% inserts
    E,
    /// 50% gets, 50% read-modify-writes
    F,
    /// Only compare-and-sets, each after a get of its key
    Cas,
    /// What a workload file of YCSB says
    #[value(skip)]
    File,
}

/// The composition of a load: its kinds of operations, its key distribution and its scan lengths.
#[derive(Clone, Debug, PartialEq)]
pub struct Blend {
    /// The kinds of operations with their shares, which are above zero and add up to one.
    shares: Vec<(LoadKind, f64)>,
    /// How its keys are chosen.
    pub keys: KeyChoice,
    /// The lengths of scans, which are equally frequent.
    pub scan_keys: RangeInclusive<u32>,
    /// What each [`LoadKind::Command`] stands for.
    pub(super) commands: Vec<CommandTemplate>,
}

impl Blend {
    /// The weights need not add up to anything, but one must be above zero.
    pub fn new(weights: &[(LoadKind, f64)], keys: KeyChoice) -> Self {
        let sum: f64 = weights.iter().map(|weight| weight.1).sum();
        let shares = weights.iter().filter(|weight| weight.1 > 0.0).map(|(kind, weight)| (*kind, weight / sum));
        Self { shares: shares.collect(), keys, scan_keys: 1..=100, commands: Vec::new() }
    }

    /// The user's own mix, of at most [`COMMANDS_MAX`] commands.
    pub fn of_commands(commands: &[CommandTemplate], keys: KeyChoice) -> Self {
        let weights = (0..).zip(commands).map(|(position, command)| (LoadKind::Command(position), command.weight));
        Self { commands: commands.to_vec(), ..Self::new(&weights.collect::<Vec<_>>(), keys) }
    }

    /// The kind of an operation, from 32 random bits.
    pub(super) fn kind(&self, bits: u32) -> LoadKind {
        let mut rest = f64::from(bits) / 4_294_967_296.0;
        for (kind, share) in &self.shares {
            rest -= share;
            if rest < 0.0 {
                return *kind;
            }
        }
        self.shares[0].0
    }

    /// The fraction of the operations that are of this kind.
    pub fn share(&self, kind: LoadKind) -> f64 {
        self.shares.iter().find(|share| share.0 == kind).map_or(0.0, |share| share.1)
    }

    /// Whether any of its operations reads before it writes.
    pub fn has_two_steps(&self) -> bool {
        self.shares.iter().any(|share| share.0.has_two_steps())
    }

    /// The mix in words, such as `95% get, 5% put, zipfian keys`.
    pub fn description(&self) -> String {
        let share = |(kind, share): &(LoadKind, f64)| {
            let lengths = format!(" of {} to {} keys", self.scan_keys.start(), self.scan_keys.end());
            let lengths = if *kind == LoadKind::Scan { lengths.as_str() } else { "" };
            let name = match kind {
                LoadKind::Command(position) => &self.commands[usize::from(*position)].text,
                _ => kind.name(),
            };
            format!("{}% {name}{lengths}", (share * 10_000.0).round() / 100.0)
        };
        format!("{}, {}", self.shares.iter().map(share).collect::<Vec<_>>().join(", "), self.keys.description())
    }
}

impl Mix {
    /// The composition of this workload; `None` for a workload file, which defines its own.
    pub fn blend(self) -> Option<Blend> {
        use LoadKind::{CompareAndSet, Get, Insert, Put, ReadModifyWrite, Scan};
        let weights: &[(LoadKind, f64)] = match self {
            Self::A => &[(Get, 50.0), (Put, 50.0)],
            Self::B => &[(Get, 95.0), (Put, 5.0)],
            Self::C => &[(Get, 100.0)],
            Self::D => &[(Get, 95.0), (Insert, 5.0)],
            Self::E => &[(Scan, 95.0), (Insert, 5.0)],
            Self::F => &[(Get, 50.0), (ReadModifyWrite, 50.0)],
            Self::Cas => &[(CompareAndSet, 100.0)],
            Self::File => return None,
        };
        Some(Blend::new(weights, if self == Self::D { KeyChoice::Latest } else { KeyChoice::Ycsb }))
    }
}
