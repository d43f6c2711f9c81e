//! The kinds of operations, and the named mixes of them.
//!
//! The mixes `a` to `f` are the core workloads of YCSB (Cooper and others 2010, table 2; `f` is from its distribution).

use serde::{Deserialize, Serialize};

/// What a user would call one operation. Each kind has histograms of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LoadKind {
    Put,
    Get,
    Delete,
    /// A put of a new key.
    Insert,
    Scan,
    /// A get, and then a put of the same key.
    ReadModifyWrite,
    /// A get, and then a put that takes effect only if the value is still the same.
    CompareAndSet,
}

impl LoadKind {
    /// All kinds, in order of their discriminant.
    pub(crate) const ALL: [Self; 7] =
        [Self::Put, Self::Get, Self::Delete, Self::Insert, Self::Scan, Self::ReadModifyWrite, Self::CompareAndSet];

    /// The name in reports and in the names of files.
    pub(crate) fn name(self) -> &'static str {
        ["put", "get", "delete", "insert", "scan", "read_modify_write", "compare_and_set"][self as usize]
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

/// The longest scan, in keys. Every length up to it is equally frequent.
pub(super) const SCAN_KEYS_MAX: u64 = 100;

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
}

impl Mix {
    /// The percentage of the first kind. The rest is of the second.
    pub(crate) fn shares(self) -> (u8, LoadKind, LoadKind) {
        match self {
            Self::A => (50, LoadKind::Get, LoadKind::Put),
            Self::B => (95, LoadKind::Get, LoadKind::Put),
            Self::C => (100, LoadKind::Get, LoadKind::Put),
            Self::D => (95, LoadKind::Get, LoadKind::Insert),
            Self::E => (95, LoadKind::Scan, LoadKind::Insert),
            Self::F => (50, LoadKind::Get, LoadKind::ReadModifyWrite),
            Self::Cas => (0, LoadKind::Get, LoadKind::CompareAndSet),
        }
    }

    /// Its name and its shares.
    pub(crate) fn description(self) -> String {
        let (percent, first, second) = self.shares();
        let parts = [(percent, first), (100 - percent, second)].into_iter().filter(|part| part.0 > 0);
        let parts: Vec<String> = parts.map(|part| format!("{}% {}", part.0, part.1.name())).collect();
        format!("workload {} ({})", format!("{self:?}").to_lowercase(), parts.join(", "))
    }
}
