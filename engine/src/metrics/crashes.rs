//! How often a node has crashed lately, for its status and its metrics. `host/supervision/crash_record.rs` does the counting.

/// A run of this length ends a series of crashes.
pub(crate) const CALM_S: u64 = 30 * 60;

/// The crashes in a row that came before this process. They are recent until it has run for [`CALM_S`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RecentCrashes {
    count: u32,
    calm_at_us: u64,
}

impl RecentCrashes {
    /// `started_us` is the start of this process on the host's monotonic clock.
    pub(crate) fn new(count: u32, started_us: u64) -> Self {
        Self { count, calm_at_us: started_us + CALM_S * 1_000_000 }
    }

    pub(crate) fn count_at(self, now_us: u64) -> u32 {
        if now_us < self.calm_at_us { self.count } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crashes_are_forgotten_after_a_calm_time() {
        let crashes = RecentCrashes::new(4, 7_000_000);
        let after_s = |seconds: u64| crashes.count_at((7 + seconds) * 1_000_000);
        assert_eq!([after_s(0), after_s(CALM_S - 1), after_s(CALM_S)], [4, 4, 0]);
    }
}
