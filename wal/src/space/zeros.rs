//! How fast the zeros of a new segment are written: slowly enough that flushes do not wait for them.
//!
//! Writing a 64 MiB segment in one go stalls every flush on that disk, for half a second if three nodes share it.
//! Invariant: zeroing keeps ahead of the log, so the file is ready when the log has used half of its remaining space.

/// The minimum rate of zeroing: a segment of 64 MiB takes four seconds.
const BYTES_PER_SECOND: u64 = 16 << 20;

/// The pace of one segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ZeroingPace {
    /// The size of the segment.
    pub(crate) bytes: u64,
    /// Bytes that the log could still accept when the segment was requested.
    pub(crate) space: u64,
}

impl ZeroingPace {
    /// Bytes of zeros that are due `elapsed_us` after the request, if the log has written `logged` bytes since then.
    pub(crate) fn due(&self, elapsed_us: u64, logged: u64) -> u64 {
        let by_time = elapsed_us.saturating_mul(BYTES_PER_SECOND) / 1_000_000;
        let by_need = u128::from(self.bytes) * 2 * u128::from(logged) / u128::from(self.space.max(1));
        let by_need = if self.space == 0 { self.bytes } else { u64::try_from(by_need).unwrap_or(u64::MAX) };
        by_time.saturating_add(by_need).min(self.bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn pace(space: u64) -> ZeroingPace {
        ZeroingPace { bytes: 64 * MIB, space }
    }

    #[test]
    fn an_idle_log_gets_its_segment_slowly_and_a_busy_one_in_time() {
        let pace = pace(96 * MIB);
        assert_eq!(pace.due(0, 0), 0);
        assert_eq!(pace.due(1_000_000, 0), 16 * MIB);
        assert_eq!(pace.due(4_000_000, 0), 64 * MIB);
        assert_eq!(pace.due(0, 24 * MIB), 32 * MIB, "a quarter of the space is written, half of the zeros are due");
        assert_eq!(pace.due(0, 48 * MIB), 64 * MIB);
        assert_eq!(pace.due(u64::MAX, u64::MAX), 64 * MIB);
    }

    #[test]
    fn a_log_without_space_does_not_wait() {
        assert_eq!(pace(0).due(0, 0), 64 * MIB);
    }
}
