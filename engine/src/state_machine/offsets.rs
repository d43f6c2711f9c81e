//! The record of how the time of a log differs from the wall clocks. It is the value of `\0ringraft/ahead`.
//!
//! ```text
//!  0            8             16
//!  | ahead u64  | behind u64  | resume i64 |        old format: protocol 7 wrote only the first field
//! ```
//! Invariant: no stored value can make a sum overflow.

/// No offset is larger than this.
const OFFSET_MAX_MS: i64 = 1 << 60;

/// The log time minus the wall-clock time, in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Offsets {
    /// The offset that commands add to the absolute expiry times of clients.
    pub(crate) absolute_ms: i64,
    /// The offset that a leader adds to the wall clocks to resume the log time after all replicas were down. It is
    /// lower while the clocks disagree.
    pub(crate) resume_ms: i64,
}

impl Offsets {
    /// A value of `resume_ms` so low that the wall clocks never advance the log time.
    pub(crate) const NO_RESUME_MS: i64 = -OFFSET_MAX_MS;

    /// The offset of a time of the log from a time of the clocks.
    pub(crate) fn between(log_ms: u64, clock_ms: u64) -> i64 {
        let size_ms = log_ms.abs_diff(clock_ms).min(OFFSET_MAX_MS.cast_unsigned()).cast_signed();
        if log_ms < clock_ms { -size_ms } else { size_ms }
    }

    /// Reads a value of any length. Missing fields have their defaults.
    pub(crate) fn decode(value: &[u8]) -> Self {
        let field = |at: usize| value.get(at..).and_then(<[u8]>::first_chunk).copied();
        let size = |at| field(at).map_or(0, u64::from_le_bytes).min(OFFSET_MAX_MS.cast_unsigned()).cast_signed();
        let absolute_ms = size(0) - size(8);
        Self {
            absolute_ms,
            resume_ms: field(16).map_or(absolute_ms, i64::from_le_bytes).clamp(-OFFSET_MAX_MS, OFFSET_MAX_MS),
        }
    }

    pub(crate) fn encode(self) -> Vec<u8> {
        [self.absolute_ms.max(0), (-self.absolute_ms).max(0), self.resume_ms].map(i64::to_le_bytes).concat()
    }

    /// The time of the clocks that a time of the log stands for.
    pub(crate) fn to_clocks(self, log_ms: u64) -> u64 {
        log_ms.saturating_sub_signed(self.absolute_ms)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_value_of_protocol_7_keeps_its_meaning_both_ways() {
        let ahead = Offsets { absolute_ms: 3_000, resume_ms: 3_000 };
        assert_eq!((Offsets::decode(&3_000_u64.to_le_bytes()), Offsets::decode(b"")), (ahead, Offsets::default()));
        assert_eq!(ahead.encode()[..8], 3_000_u64.to_le_bytes());
        assert_eq!(
            Offsets { absolute_ms: -2, resume_ms: -1 }.encode(),
            [[0; 8], [2, 0, 0, 0, 0, 0, 0, 0], [255; 8]].concat()
        );
    }

    proptest! {
        #[test]
        fn any_value_is_read_within_bounds_and_written_as_it_was_read(value in prop::collection::vec(any::<u8>(), 0..30)) {
            let offsets = Offsets::decode(&value);
            prop_assert!(offsets.absolute_ms.abs().max(offsets.resume_ms.abs()) <= OFFSET_MAX_MS);
            prop_assert_eq!(Offsets::decode(&offsets.encode()), offsets);
        }
    }
}
