//! The classes of faults that a seed can switch on.

/// Classes of faults. One that is switched off never happens in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the name says it; nemesis.rs does it")]
pub enum Fault {
    Kill,
    PowerLoss,
    PowerLossOfAll,
    Trap,
    Pause,
    GracefulStop,
    RollingRestart,
    Partition,
    OneWayPartition,
    ClientsCut,
    Flapping,
    Slow,
    Sever,
    CorruptBytes,
    Datagrams,
    DiskStall,
    DiskSlow,
    WriteError,
    ReadError,
    DiskFull,
    Damage,
    Wipe,
    DeadDisk,
    DiskStallForEver,
    Overload,
    ClientRestart,
    Transfer,
    InsideChange,
    LyingDisk,
    LateAnswers,
    OlderCopy,
}

impl Fault {
    /// Every class.
    pub const ALL: [Self; 31] = [
        Self::Kill,
        Self::PowerLoss,
        Self::PowerLossOfAll,
        Self::Trap,
        Self::Pause,
        Self::GracefulStop,
        Self::RollingRestart,
        Self::Partition,
        Self::OneWayPartition,
        Self::ClientsCut,
        Self::Flapping,
        Self::Slow,
        Self::Sever,
        Self::CorruptBytes,
        Self::Datagrams,
        Self::DiskStall,
        Self::DiskSlow,
        Self::WriteError,
        Self::ReadError,
        Self::DiskFull,
        Self::Damage,
        Self::Wipe,
        Self::DeadDisk,
        Self::DiskStallForEver,
        Self::Overload,
        Self::ClientRestart,
        Self::Transfer,
        Self::InsideChange,
        Self::LyingDisk,
        Self::LateAnswers,
        Self::OlderCopy,
    ];

    /// The relative frequency of this class.
    pub(super) fn weight(self) -> u32 {
        match self {
            Self::Kill | Self::PowerLoss | Self::Trap | Self::Pause | Self::Partition => 8,
            Self::OneWayPartition
            | Self::Flapping
            | Self::Sever
            | Self::DiskStall
            | Self::ClientRestart
            | Self::Transfer => 4,
            Self::Wipe | Self::DeadDisk | Self::DiskStallForEver => 1,
            _ => 3,
        }
    }
}
