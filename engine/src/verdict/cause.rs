//! Why a leader leaves its group, and how.

use ringraft_net::condition::Reason;

use super::row;

/// How a leader leaves. A later one is quicker, and cares less for the writes that are under way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Departure {
    /// It commits its entries, and hands over to a voter that may lead. If that fails, it leads on, and tries again later.
    InOrder,
    /// It asks a voter that may lead to campaign now, because an election takes less time than its commits. Writes that
    /// are not committed get an unknown outcome. If that fails, it leads on.
    Nominating,
    /// It hands over to any voter, and asks one after the other without a pause.
    Hurried,
    /// It steps down, because it cannot commit (etcd #15247), and asks a voter to campaign.
    AtOnce,
}

/// Why a leader leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Something speaks against its shard or its replica.
    Condition(Reason),
    /// Its shard receives nothing, although its heartbeats may still arrive.
    Deaf,
    /// It could commit only with voters that it does not reach, and a successor might.
    Blocked,
    /// A replica needs a leader to free its log, and does not reach this one (`shard/resources/stranded.rs`).
    Stranded,
    /// The leader of group 0 prefers another node.
    Balance,
    /// An operator has asked for another leader.
    Operator,
    /// Its replica is to leave the group.
    Members,
}

impl From<Reason> for Cause {
    fn from(reason: Reason) -> Self {
        Self::Condition(reason)
    }
}

impl Cause {
    /// The word for it in the log and in the status.
    pub(crate) fn code(self) -> &'static str {
        match self {
            Self::Condition(reason) => reason.code(),
            Self::Deaf => "deaf",
            Self::Blocked => "blocked",
            Self::Stranded => "stranded",
            Self::Balance => "balance",
            Self::Operator => "operator",
            Self::Members => "members",
        }
    }

    /// Whether nothing is wrong with the leader.
    pub(crate) fn is_planned(self) -> bool {
        matches!(self, Self::Balance | Self::Operator | Self::Members)
    }

    pub(crate) fn departure(self) -> Departure {
        match self {
            Self::Condition(reason) => row(reason).4.unwrap_or(Departure::InOrder),
            Self::Deaf => Departure::Nominating,
            Self::Blocked => Departure::AtOnce,
            Self::Stranded | Self::Balance | Self::Operator | Self::Members => Departure::InOrder,
        }
    }
}
