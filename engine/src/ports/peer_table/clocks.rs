//! The time on which the clocks in the peers' health reports agree.
//!
//! ```text
//!   our frame leaves      the peer reads its clock      its frame arrives
//!        echo_us ─────────────── unix_ms ─────────────────── at_us          so its clock is between two bounds now
//! ```
//! Invariants: the agreed time is this node's wall clock, unless a majority of the clocks contradicts it. If there are
//! only two clocks, the earlier one is used, because a key must not expire early. A slow link only widens the bounds.

use std::ops::Range;

use ringraft_net::wire::HealthReport;
use ringraft_raft::NodeId;

use super::{FRESH_US, PeerHealth, PeerTable};
use crate::ports::rules::{self, CLOCKS_APART_MS, MajorityClocks};

/// A peer's clock reading is used, with bounds that widen as it ages, until another reading is this much newer.
const CLOCK_US: u64 = 20_000_000;
/// Until it is measured, one monotonic clock may run this much slower than another, in parts per million.
pub(crate) const SLOWER_PPM_MAX: u64 = 250_000;
/// A shard that handles no event for this long counts as stalled.
const STALL_US: u64 = 50_000;
/// The bounds are computed again after this time, if this node's clock is outside them.
const BOUNDS_US: u64 = 10_000;

impl PeerHealth {
    /// The lower and upper bound of what the peer's wall clock shows now. The bounds widen with the age of the report,
    /// because monotonic clocks may differ in rate by an eighth.
    fn clock_ms(&self, now_us: u64) -> (u64, u64) {
        let (unix_ms, delay_us) = (self.report.unix_ms, self.delay_us());
        let age_us = now_us.saturating_sub(self.at_us);
        let drift_us = age_us.saturating_sub(FRESH_US / 2) / 8;
        let after = |us: u64| unix_ms.saturating_add(us / 1_000);
        (after(age_us - drift_us), after(age_us + drift_us + delay_us))
    }
}

/// What the wall clocks of a group's voters show. If a minority of them is wrong, the true time is between both bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VoterClocks {
    /// A majority shows this time or a later one.
    pub(crate) earliest_ms: u64,
    /// A majority shows this time or an earlier one.
    pub(crate) latest_ms: u64,
    /// The best estimate: this node's own clock, which is known exactly, if it is close to `earliest_ms`, and otherwise
    /// `earliest_ms`.
    pub(crate) best_ms: u64,
}

/// This shard's own clocks.
#[derive(Debug, Default)]
pub(super) struct OwnClocks {
    /// The total time for which this shard has been stalled.
    stalled_us: u64,
    /// The period of the latest stall.
    last_stall_us: Range<u64>,
    /// This node's wall clock.
    own_ms: u64,
    /// When the bounds of the agreed time were computed, and what they were then.
    pub(super) bounds: Option<(u64, MajorityClocks)>,
}

impl PeerTable {
    pub(crate) fn record_health(&mut self, from: NodeId, report: HealthReport) {
        let before = self.latest(from).filter(|before| before.is_linked && before.report.echo_us > 0);
        let slower_ppm = before.map_or(SLOWER_PPM_MAX, |before| {
            // Compare the time between the peer's last two reports by its clock with the most that it can have been by
            // ours.
            let its_us = report.sent_us.saturating_sub(before.report.sent_us);
            let more_us = self.now_us.saturating_sub(before.report.echo_us).saturating_sub(its_us);
            more_us.saturating_mul(1_000_000).checked_div(its_us).unwrap_or(u64::MAX).min(before.slower_ppm)
        });
        self.peers.entry(from).or_default().health =
            Some(PeerHealth { report, at_us: self.now_us, is_linked: true, slower_ppm });
        self.clocks.bounds = None;
    }

    /// The total time for which this shard was stalled up to `at_us`, which must be recent. Messages may have waited
    /// unread during that time.
    pub(crate) fn stalled_until(&self, at_us: u64) -> u64 {
        self.clocks.stalled_us
            - self.clocks.last_stall_us.end.saturating_sub(at_us.max(self.clocks.last_stall_us.start))
    }

    /// An upper bound on how much slower the monotonic clock of `node` runs than this node's, in parts per million.
    pub(crate) fn slower_ppm(&self, node: NodeId) -> u64 {
        self.latest(node).map_or(SLOWER_PPM_MAX, |peer| peer.slower_ppm)
    }

    /// The value of [`HealthReport::echo_us`] for `node`.
    pub(crate) fn echo_us(&self, node: NodeId) -> u64 {
        let peer = self.latest(node).filter(|peer| peer.is_linked);
        peer.map_or(0, |peer| peer.report.sent_us.saturating_add(self.now_us - peer.at_us))
    }

    /// This node's wall clock.
    pub(crate) fn own_ms(&self) -> u64 {
        self.clocks.own_ms
    }

    /// Records a reading of this node's monotonic and wall clocks, and returns the agreed time.
    #[inline]
    pub(crate) fn observe_time(&mut self, now_us: u64, own_ms: u64) -> u64 {
        if now_us > self.now_us + STALL_US {
            self.clocks.stalled_us += now_us - self.now_us;
            self.clocks.last_stall_us = self.now_us..now_us;
        }
        (self.now_us, self.clocks.own_ms) = (now_us, own_ms);
        let agreed = |(at_us, clocks): (u64, MajorityClocks)| {
            let MajorityClocks { earliest_min_ms, latest_min_ms, latest_max_ms } = clocks;
            let [earliest_min_ms, latest_min_ms, latest_max_ms] =
                [earliest_min_ms, latest_min_ms, latest_max_ms].map(|ms| ms.saturating_add((now_us - at_us) / 1_000));
            rules::agreed_time(own_ms, &MajorityClocks { earliest_min_ms, latest_min_ms, latest_max_ms })
        };
        match self.clocks.bounds {
            Some(bounds) if agreed(bounds) == own_ms => own_ms,
            Some(bounds) if now_us < bounds.0 + BOUNDS_US => agreed(bounds),
            _ => agreed(*self.clocks.bounds.insert(self.find_bounds())),
        }
    }

    /// The clocks of `voters`, of which this node is `me`; `None` while those of a majority are not known.
    pub(crate) fn voter_clocks(&self, voters: &[NodeId], me: NodeId) -> Option<VoterClocks> {
        let bounds = voters.iter().filter_map(|node| match self.latest(*node) {
            _ if *node == me => Some((self.clocks.own_ms, self.clocks.own_ms)),
            Some(peer) if peer.report.unix_ms > 0 && self.now_us < peer.at_us + CLOCK_US => {
                // Without an echo the delay of the report is only a guess, so use no upper bound: a wrong one would
                // shift absolute times. The agreed time does use the guess, because a time that is too early expires no
                // key.
                let (low_ms, high_ms) = peer.clock_ms(self.now_us);
                Some((low_ms, if peer.report.echo_us == 0 { u64::MAX } else { high_ms }))
            }
            _ => None,
        });
        let (earliest_ms, latest_ms) = rules::clocks_that_count(self.clocks.own_ms, &bounds, voters.len())?;
        let best_ms =
            if self.clocks.own_ms.abs_diff(earliest_ms) <= CLOCKS_APART_MS { self.clocks.own_ms } else { earliest_ms };
        Some(VoterClocks { earliest_ms, latest_ms, best_ms })
    }

    #[cold]
    fn find_bounds(&self) -> (u64, MajorityClocks) {
        let clocks = self.peers.values().filter_map(|peer| peer.health.as_ref()).filter(|peer| peer.report.unix_ms > 0);
        let newest_us = clocks.clone().map(|peer| peer.at_us).max().unwrap_or(0);
        let clocks = clocks.filter(|peer| newest_us - peer.at_us < CLOCK_US);
        let (mut low, mut high): (Vec<u64>, Vec<u64>) = clocks.map(|peer| peer.clock_ms(self.now_us)).unzip();
        low.sort_unstable();
        high.sort_unstable();
        // The number of peers that form a majority together with this node.
        let others = low.len().div_ceil(2);
        let latest = |bounds: &[u64]| bounds.get(bounds.len() - others).copied().unwrap_or(u64::MAX);
        let earliest_min_ms = if low.len() < 2 { 0 } else { low[others - 1] };
        (self.now_us, MajorityClocks { earliest_min_ms, latest_min_ms: latest(&low), latest_max_ms: latest(&high) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOON_MS: u64 = 1_700_000_000_000;
    const DAY_MS: i64 = 86_400_000;

    /// How far the agreed time is off if the clocks are off by these values, this node's first.
    fn agreed(off_ms: &[i64], delay_us: u64) -> i64 {
        let mut reports = PeerTable::default();
        reports.observe_time(100_000_000, NOON_MS);
        for (node, off_ms) in (2..).zip(&off_ms[1..]) {
            let unix_ms = NOON_MS.strict_add_signed(*off_ms) - delay_us / 1_000;
            reports.record_health(
                NodeId(node),
                HealthReport { unix_ms, echo_us: 100_000_000 - delay_us, ..crate::capacity::UNBOUNDED },
            );
        }
        reports.observe_time(101_000_000, NOON_MS.strict_add_signed(off_ms[0]) + 1_000).cast_signed()
            - (NOON_MS + 1_000).cast_signed()
    }

    #[test]
    fn a_condition_that_was_long_on_its_way_does_not_count() {
        let mut reports = PeerTable::default();
        reports.observe_time(100_000_000, NOON_MS);
        reports.record_health(NodeId(2), HealthReport { echo_us: 99_000_000, ..crate::capacity::UNBOUNDED });
        reports.record_health(NodeId(3), HealthReport { echo_us: 96_000_000, ..crate::capacity::UNBOUNDED });
        assert!(reports.health(NodeId(2)).is_some() && reports.health(NodeId(3)).is_none());
        assert!(reports.in_touch().eq([NodeId(2)]));
        reports.observe_time(100_500_000, NOON_MS);
        assert!(reports.health(NodeId(2)).is_some() && reports.in_touch().next().is_none());
    }

    #[test]
    fn the_true_time_is_between_the_bounds_of_the_voters_whichever_of_them_are_up() {
        let bounds = |off_ms: &[i64]| {
            let mut reports = PeerTable::default();
            reports.observe_time(100_000_000, NOON_MS.strict_add_signed(off_ms[0]));
            for (node, off_ms) in (2..).zip(&off_ms[1..]) {
                let unix_ms = NOON_MS.strict_add_signed(*off_ms);
                reports.record_health(
                    NodeId(node),
                    HealthReport { unix_ms, echo_us: 100_000_000, ..crate::capacity::UNBOUNDED },
                );
            }
            let clocks = reports.voter_clocks(&[1, 2, 3].map(NodeId), NodeId(1))?;
            Some([clocks.earliest_ms, clocks.latest_ms].map(|ms| ms.cast_signed() - NOON_MS.cast_signed()))
        };
        assert_eq!((bounds(&[DAY_MS, 0, 0]), bounds(&[0, -DAY_MS, 0])), (Some([0, 0]), Some([0, 0])));
        assert_eq!((bounds(&[DAY_MS, 0]), bounds(&[0, -DAY_MS])), (Some([0, DAY_MS]), Some([-DAY_MS, 0])));
        assert_eq!(bounds(&[0]), None);
    }

    #[test]
    fn the_first_reports_on_two_links_may_be_any_time_old() {
        let mut reports = PeerTable::default();
        reports.observe_time(100_000_000, NOON_MS);
        for node in [2, 3] {
            reports
                .record_health(NodeId(node), HealthReport { unix_ms: NOON_MS - 5_000, ..crate::capacity::UNBOUNDED });
        }
        let clocks = reports.voter_clocks(&[1, 2, 3].map(NodeId), NodeId(1)).unwrap();
        assert!((clocks.earliest_ms..=clocks.latest_ms).contains(&NOON_MS), "{clocks:?}");
    }

    #[test]
    fn a_majority_of_the_clocks_overrules_the_own_one() {
        assert_eq!(agreed(&[DAY_MS], 0), DAY_MS, "nobody knows better");
        assert_eq!((agreed(&[DAY_MS, 0, 7], 0), agreed(&[-DAY_MS, 0, 7], 0)), (7, 0));
        assert_eq!((agreed(&[0, DAY_MS, 0], 0), agreed(&[0, -DAY_MS, 0], 0)), (0, 0));
        assert_eq!((agreed(&[DAY_MS, 0], 0), agreed(&[0, DAY_MS], 0)), (0, 0), "of two the earlier one counts");
        assert_eq!(agreed(&[DAY_MS, DAY_MS, 0, 0, 0], 0), 0);
        assert_eq!(agreed(&[200, 0, 0], 0), 200, "a small difference is none");
        assert_eq!(agreed(&[0, 0, 0], 20_000_000), 0, "a slow link does not look like a wrong clock");
        assert_eq!(agreed(&[DAY_MS, 0, 0], 900_000), -900, "and it makes no key expire early");
    }
}
