//! All that a shard knows of the same shard of each other node, and the condition of each shard, its own included.
//!
//! Four messages fill a peer's row: its condition, its health report, the sizes of its replicas' states, and its
//! *standing*, which has its round trips (`standings.rs`).

mod clocks;
mod standings;

use std::collections::BTreeMap;
use std::sync::Arc;

use ringraft_net::condition::{Condition, Reason};
use ringraft_net::wire::{HealthReport, StateSize, StateSizes};
use ringraft_raft::{GroupId, NodeId};

use self::clocks::OwnClocks;
pub(crate) use self::clocks::{SLOWER_PPM_MAX, VoterClocks};
use self::standings::{OwnStanding, PeerStanding};
pub(crate) use super::rules::CLOCKS_APART_MS;
use crate::verdict::Verdict;

/// A peer's report about itself is used for this long.
const FRESH_US: u64 = 3_000_000;
/// A leader reports every second. After this time it has missed a report, and its groups may have changed unseen.
const IN_TOUCH_US: u64 = 1_500_000;
/// The network delay that is assumed for a report without an *echo*: a timestamp of this node that the peer sends back.
const DELAY_US: u64 = 1_000_000;

#[derive(Clone, Copy, Debug)]
struct PeerHealth {
    report: HealthReport,
    at_us: u64,
    /// The peer's link has not broken since this report.
    is_linked: bool,
    /// See [`PeerTable::slower_ppm`].
    slower_ppm: u64,
}

impl PeerHealth {
    /// An upper bound on the time that the report spent in transit.
    fn delay_us(&self) -> u64 {
        let echo_us = self.report.echo_us;
        if echo_us == 0 { DELAY_US } else { self.at_us.saturating_sub(echo_us) }
    }

    /// Whether the report was certainly sent less than `age_us` ago, and its link has not broken since.
    fn is_younger(&self, age_us: u64, now_us: u64) -> bool {
        self.is_linked && now_us + self.delay_us() < self.at_us + age_us
    }
}

/// The link that this shard dials. The peer's reports arrive on another one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Link {
    #[default]
    NeverUp,
    Up,
    Broken,
}

#[derive(Debug, Default)]
struct PeerRow {
    /// What the peer has last said of itself.
    condition: Option<Condition>,
    link: Link,
    health: Option<PeerHealth>,
    sizes: StateSizes,
    standing: Option<PeerStanding>,
}

/// One row for each peer that has reported.
#[derive(Debug, Default)]
pub(crate) struct PeerTable {
    peers: BTreeMap<NodeId, PeerRow>,
    now_us: u64,
    clocks: OwnClocks,
    own: OwnStanding,
    /// This node.
    me: Option<NodeId>,
    /// What this shard has found of itself in its latest tick.
    pub(crate) own_condition: Condition,
    /// The shortest election timeout.
    election_us: u64,
    /// The setting `disk_stall_ms`.
    pub(crate) stall_us: u64,
    /// The peers whose `leader_priority` is 0.
    pub(crate) last_resorts: Arc<[NodeId]>,
}

impl PeerTable {
    pub(crate) fn start(&mut self, me: NodeId, election_us: u64) {
        self.me = Some(me);
        self.election_us = election_us;
    }

    pub(crate) fn record_condition(&mut self, from: NodeId, condition: Condition) {
        self.peers.entry(from).or_default().condition = Some(condition);
    }

    /// What the shard on `node` has last said of itself.
    pub(crate) fn reported(&self, node: NodeId) -> Condition {
        if Some(node) == self.me {
            return self.own_condition;
        }

        // A peer of the release before sends no condition, and its other reports show only this much.
        let health = self.health(node);
        self.peers.get(&node).and_then(|peer| peer.condition).unwrap_or_else(|| {
            Condition::of([
                (Reason::Stalled, health.is_some_and(|report| report.flush_us >= self.stall_us.max(1))),
                (Reason::Applying, health.is_some_and(|report| !report.is_fit)),
                (Reason::Full, health.is_some_and(|report| report.free_space_bytes <= 0)),
                (Reason::LacksLog, self.standing(node).is_some_and(|standing| standing.lacks_log)),
            ])
        })
    }

    /// The condition of the shard on `node`: what it says of itself, and what this shard sees of it.
    pub(crate) fn condition(&self, node: NodeId) -> Condition {
        if Some(node) == self.me {
            return self.own_condition | Condition::of([(Reason::Probation, self.is_own_on_probation())]);
        }

        let link = self.peers.get(&node).map(|peer| peer.link).unwrap_or_default();
        let seen = Condition::of([
            (Reason::Gone, link == Link::Broken),
            (Reason::Silent, link == Link::NeverUp || self.health(node).is_none()),
            (Reason::Distant, self.is_distant(node)),
            (Reason::Probation, self.is_on_probation(node)),
            (Reason::LastResort, self.last_resorts.contains(&node)),
        ]);
        self.reported(node) | seen
    }

    /// The verdict on the shard on `node`.
    pub(crate) fn verdict(&self, node: NodeId) -> Verdict {
        Verdict::of(self.condition(node))
    }

    /// The verdict on the replica of `group` on another node.
    pub(crate) fn verdict_in(&self, group: GroupId, node: NodeId) -> Verdict {
        let state = self.state_on(node, group);
        let of_replica = Condition::of([
            (Reason::Starved, state.is_some_and(|state| state.is_starved)),
            (Reason::Behind, state.is_some_and(|state| !state.is_current)),
        ]);
        Verdict::of(self.condition(node) | of_replica)
    }

    /// Whether a round trip to `node` takes so long that no election succeeds over its link.
    fn is_distant(&self, node: NodeId) -> bool {
        self.standing(node).is_some() && self.trip_us(node) >= self.election_us.max(1)
    }

    /// The latest reading of the monotonic clock.
    pub(super) fn now_us(&self) -> u64 {
        self.now_us
    }

    /// Forgets all nodes but these.
    pub(crate) fn keep(&mut self, nodes: &[NodeId]) {
        self.peers.retain(|node, _| nodes.contains(node));
        self.clocks.bounds = None;
    }

    pub(crate) fn link(&mut self, node: NodeId) {
        self.peers.entry(node).or_default().link = Link::Up;
    }

    pub(crate) fn unlink(&mut self, node: NodeId) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        peer.link = Link::Broken;
        if let Some(health) = &mut peer.health {
            health.is_linked = false;
        }
    }

    fn latest(&self, node: NodeId) -> Option<&PeerHealth> {
        self.peers.get(&node)?.health.as_ref()
    }

    /// The report of `node`; `None` if it is silent, or of a release that sends none.
    pub(crate) fn health(&self, node: NodeId) -> Option<&HealthReport> {
        self.latest(node).filter(|peer| peer.is_younger(FRESH_US, self.now_us)).map(|peer| &peer.report)
    }

    /// The last report of `node`, however old.
    pub(crate) fn last_health(&self, node: NodeId) -> Option<&HealthReport> {
        self.latest(node).map(|peer| &peer.report)
    }

    /// The peers whose link is up, but whose reports have stopped.
    pub(crate) fn silent(&self) -> impl Iterator<Item = NodeId> {
        let is_silent = |peer: &PeerHealth| peer.is_linked && !peer.is_younger(FRESH_US, self.now_us);
        self.peers.keys().copied().filter(move |node| self.latest(*node).is_some_and(is_silent))
    }

    /// The silent peers, and those that report but are distant.
    pub(crate) fn silent_or_distant(&self) -> impl Iterator<Item = NodeId> {
        let is_silent = |node| self.silent().any(|silent| silent == node);
        let is_distant = |node| self.health(node).is_some() && self.is_distant(node);
        self.peers.keys().copied().filter(move |node| is_silent(*node) || is_distant(*node))
    }

    /// The recent reports of all peers, as [`Self::health`] returns them.
    pub(crate) fn health_of_all(&self) -> impl Iterator<Item = &HealthReport> {
        self.peers.keys().filter_map(|node| self.health(*node))
    }

    /// The peers whose reports arrive on time, so that the reported sizes of their states are up to date.
    pub(crate) fn in_touch(&self) -> impl Iterator<Item = NodeId> {
        self.peers
            .keys()
            .copied()
            .filter(|node| self.latest(*node).is_some_and(|peer| peer.is_younger(IN_TOUCH_US, self.now_us)))
    }

    pub(crate) fn record_sizes(&mut self, from: NodeId, sizes: StateSizes) {
        self.peers.entry(from).or_default().sizes = sizes;
    }

    /// What `node` has last said of its replica of `group`.
    pub(crate) fn state_on(&self, node: NodeId, group: GroupId) -> Option<&StateSize> {
        self.peers.get(&node)?.sizes.of(group.0)
    }

    /// The newest state of `group` that a peer has reported as current.
    pub(crate) fn newest_state(&self, group: GroupId) -> Option<&StateSize> {
        let states = self.peers.values().filter_map(|peer| peer.sizes.of(group.0));
        states.filter(|state| state.is_current).max_by_key(|state| state.applied)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verdict::Counts;

    const PEER: NodeId = NodeId(2);

    /// A table to which the peer has just reported, with flushes that take `flush_us`.
    fn table_with(flush_us: u64) -> PeerTable {
        let mut table = PeerTable { stall_us: 2_000_000, ..PeerTable::default() };
        let report = HealthReport { flush_us, is_fit: true, free_space_bytes: 1, ..HealthReport::default() };
        table.record_health(PEER, report);
        table
    }

    #[test]
    fn a_peer_that_reports_counts_only_while_this_shard_reaches_it() {
        let mut table = table_with(100);
        assert_eq!(table.verdict(PEER).counts, Counts::No);
        table.link(PEER);
        assert_eq!(table.verdict(PEER).counts, Counts::Fully);
        table.unlink(PEER);
        assert_eq!(table.verdict(PEER).counts, Counts::No);
    }

    #[test]
    fn a_peer_that_names_no_condition_is_stalled_by_its_flushes() {
        assert_eq!(table_with(100).reported(PEER), Condition::default());
        assert_eq!(table_with(2_000_000).reported(PEER), Reason::Stalled.into());
    }

    #[test]
    fn a_replica_is_judged_with_what_its_node_says_of_its_state() {
        let verdict = |is_current, is_starved| {
            let mut table = table_with(100);
            let size = StateSize { applied: 1, data_bytes: 0, group: 0, is_current, is_starved, wants_snapshot: false };
            table.link(PEER);
            table.record_sizes(PEER, StateSizes(vec![size]));

            let verdict = table.verdict_in(GroupId(0), PEER);
            (verdict.counts, verdict.may_lead())
        };
        assert_eq!(verdict(true, false), (Counts::Fully, true));
        assert_eq!(verdict(false, false), (Counts::ForNow, true));
        assert_eq!(verdict(false, true), (Counts::No, false));
    }
}
