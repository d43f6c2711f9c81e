//! What speaks against a shard or a replica. The nodes tell each other, and their status shows it.
//!
//! This file only names the reasons. `engine/src/verdict` says what follows from each.
//! Invariant: a reason keeps its number and its code. One of a later release is ignored.

use std::ops::BitOr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Declares the reasons, each with its bit on the wire and its code in JSON.
macro_rules! reasons {
    ($($(#[$meaning:meta])+ $name:ident = $bit:literal, $code:literal;)+) => {
        /// One thing that speaks against a shard or a replica.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Reason {
            $($(#[$meaning])+ $name = $bit,)+
        }

        impl Reason {
            /// All reasons, in the order of their bits.
            pub const ALL: &[Self] = &[$(Self::$name),+];

            /// The word for it in the log and in the status.
            #[must_use]
            pub fn code(self) -> &'static str {
                match self {
                    $(Self::$name => $code,)+
                }
            }
        }
    };
}

reasons! {
    /// The disk finishes no flush, or no read.
    Stalled = 0, "stalled";
    /// The shard refuses new requests, and is about to end.
    Stopping = 1, "stopping";
    /// The node was told to stop, and may still serve for `stop_delay_ms`.
    ToldToStop = 2, "told_to_stop";
    /// A round trip takes longer than an election.
    Distant = 3, "distant";
    /// Writes take far longer than on two other nodes.
    Slow = 4, "slow";
    /// An operator has asked the node to lead no group.
    Drained = 5, "drained";
    /// The disk has no space for more data.
    Full = 6, "full";
    /// Within the last seconds the disk was full, or writes have waited long for memory.
    Short = 7, "short";
    /// The shard is short or applying, and can take no bytes now.
    Choked = 8, "choked";
    /// Some replica of the shard still applies its log.
    Applying = 9, "applying";
    /// The shard repairs its log.
    Repairing = 10, "repairing";
    /// The shard does not know all that it has promised, or holds writes that the others have lost.
    LacksLog = 11, "lacks_log";
    /// The node is new, and waits for the other founders.
    Newcomer = 12, "newcomer";
    /// The node has `leader_priority = 0`.
    LastResort = 13, "last_resort";
    /// The replica waits for memory.
    Starved = 14, "starved";
    /// The replica lacks entries that are committed.
    Behind = 15, "behind";
    /// The link to the shard has broken.
    Gone = 16, "gone";
    /// No recent report has come from the shard, or it was never reached.
    Silent = 17, "silent";
    /// The node has had trouble lately.
    Probation = 18, "probation";
}

/// A set of reasons. It is empty if nothing is wrong. In JSON it is the list of their codes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Condition(pub(crate) u32);

impl Condition {
    /// The condition with those of the reasons that hold.
    #[inline]
    pub fn of(findings: impl IntoIterator<Item = (Reason, bool)>) -> Self {
        Self(findings.into_iter().fold(0, |bits, (reason, holds)| bits | u32::from(holds) << reason as u32))
    }

    /// Whether `reason` is among them.
    #[inline]
    #[must_use]
    pub fn has(self, reason: Reason) -> bool {
        self.0 >> reason as u32 & 1 == 1
    }

    /// The reasons, in the order of their bits.
    #[inline]
    pub fn reasons(self) -> impl Iterator<Item = Reason> {
        // Most conditions are empty, and cost no loop.
        let candidates = if self.0 == 0 { &[] } else { Reason::ALL };
        candidates.iter().copied().filter(move |reason| self.has(*reason))
    }
}

impl From<Reason> for Condition {
    fn from(reason: Reason) -> Self {
        Self::of([(reason, true)])
    }
}

impl BitOr for Condition {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl Serialize for Condition {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.reasons().map(Reason::code))
    }
}

impl<'de> Deserialize<'de> for Condition {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let codes = Vec::<String>::deserialize(deserializer)?;
        Ok(Self::of(Reason::ALL.iter().map(|reason| (*reason, codes.iter().any(|code| code == reason.code())))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_is_a_list_of_codes_and_unknown_ones_are_ignored() {
        let condition: Condition = serde_json::from_str(r#"["full", "of_a_later_release", "stalled"]"#).unwrap();
        assert_eq!(condition.reasons().collect::<Vec<_>>(), [Reason::Stalled, Reason::Full]);
        assert_eq!(serde_json::to_string(&condition).unwrap(), r#"["stalled","full"]"#);
        assert_eq!(Condition(1 << 31 | 1).reasons().collect::<Vec<_>>(), [Reason::Stalled]);
    }
}
