//! The index at which the logs of a restored cluster begin. Versions and fencing tokens derive from it.
//!
//! The index must be above every index that was used since the backup, by the old cluster or by earlier restores of
//! that backup. Nothing records those indexes, so the restore leaves a *gap* that grows with the backup's age, faster
//! than a log usually grows. But JSON numbers are exact only up to 2^53, so the gap grows ever more slowly, and takes
//! at most half of the indexes whose versions are still below that.

use ringraft_net::wire::items::index_of_version;

/// The gap for a backup that was just made, in log indexes: about a day's entries at the highest rate.
const GAP_MIN: u64 = 1 << 30;
/// The first index whose versions have more than 53 bits.
const INEXACT: u64 = 1 << 37;
/// At this age, a backup gets half of the largest gap.
const HALF_MS: u128 = 60 * 86_400_000;

/// What a restore knows about the time since its backup.
#[derive(Clone, Copy, Debug)]
pub struct SinceBackup {
    /// The wall clock, in milliseconds since 1970.
    pub now_ms: u64,
    /// A version that is known to have been issued, or 0. The new versions begin above it.
    pub version: u64,
}

impl SinceBackup {
    /// Reads the clock.
    #[must_use]
    pub fn now(version: u64) -> Self {
        Self { now_ms: crate::host::machine::clock::now().unix_ms, version }
    }

    /// The index for a backup that began at `begun_s`, and whose highest index is `last`.
    pub(super) fn first_index(self, last: u64, begun_s: u64) -> u64 {
        let base = last.max(index_of_version(self.version)).saturating_add(GAP_MIN);
        // The indexes that are left below `INEXACT`. If too few are left, ignore that limit: it then only matters that
        // no version is issued twice.
        let left = INEXACT.checked_sub(base).filter(|left| *left >= GAP_MIN).unwrap_or(INEXACT);
        let age_ms = u128::from(self.now_ms.saturating_sub(begun_s.saturating_mul(1_000)));
        base.saturating_add((u128::from(left / 2) * age_ms / (age_ms + HALF_MS)) as u64)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use ringraft_net::wire::items::version_at;

    use super::*;

    #[test]
    fn the_index_rises_as_fast_as_the_manual_says() {
        let at = |age_s: u64| SinceBackup { now_ms: age_s * 1_000, version: 0 }.first_index(1_000_000, 0);
        for (days, per_second) in [(0, 13_000), (7, 10_000), (30, 5_800), (365, 260)] {
            assert!(at(days * 86_400 + 1) - at(days * 86_400) >= per_second, "{days}");
        }
    }

    proptest! {
        #[test]
        fn versions_begin_above_the_floor_and_stay_exact(last in 0..1_u64 << 36, version in 0..1_u64 << 52, now_ms: u64, begun_s: u32) {
            let index = SinceBackup { now_ms, version }.first_index(last, begun_s.into());
            prop_assert!(index > last && (version + 1..7 << 50).contains(&version_at(index, 0)));
        }
    }
}
