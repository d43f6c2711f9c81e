//! Notices that other threads keep the shard from its core.
//!
//! On such a *crowded* machine a request spends most of its time in queues for a core. Each round adds to those queues,
//! because it wakes the followers and the gateways. So under a high load, `Rounds::gap_us` spaces the rounds further
//! apart, which answers sooner although each request is held longer.
//!
//! An example is three nodes on two cores, under 256 gRPC clients: each shard runs for 15% of the time, and waits for a core
//! for 25%.
//!
//! Invariant: a shard that has a core to itself is never crowded, however busy it is.

/// How the shard's thread has spent its time since it began, as the kernel counts it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CoreTimes {
    pub(crate) ran_us: u64,
    /// The time for which it was ready to run, but had no core.
    pub(crate) waited_us: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Crowding {
    /// The totals of the last sample of this load.
    totals: Option<CoreTimes>,
    /// What the latest samples have added. Each counts three quarters as much as the one after it.
    recent: CoreTimes,
}

impl Crowding {
    pub(super) fn on_sample(&mut self, totals: CoreTimes) {
        let Some(before) = self.totals.replace(totals) else { return };
        let ran_us = totals.ran_us.saturating_sub(before.ran_us);
        let waited_us = totals.waited_us.saturating_sub(before.waited_us);

        // A tick has only a few rounds, so one sample says little.
        self.recent.ran_us = self.recent.ran_us * 3 / 4 + ran_us;
        self.recent.waited_us = self.recent.waited_us * 3 / 4 + waited_us;
    }

    /// Whether the thread has lately waited for a core more than three quarters as long as it has run.
    ///
    /// The two times are about equal when the machine runs out of idle time. The threshold is a little lower, so that
    /// the noise of the samples does not end the verdict.
    pub(super) fn is_crowded(&self) -> bool {
        4 * self.recent.waited_us > 3 * self.recent.ran_us
    }
}
