//! All that a shard knows of the same shard of each other node, and whether that one may lead.
//!
//! Three messages fill a peer's row: its health report, the sizes of its replicas' states, and its *standing*, which
//! says how well it could lead (`standings.rs`).

mod clocks;
mod standings;

use std::collections::BTreeMap;
use std::sync::Arc;

use ringraft_net::wire::{HealthReport, StateSize, StateSizes};
use ringraft_raft::{GroupId, NodeId, Reluctance};

use self::clocks::OwnClocks;
pub(crate) use self::clocks::{SLOWER_PPM_MAX, VoterClocks};
use self::standings::{OwnStanding, PeerStanding};
use super::rules;
pub(crate) use super::rules::CLOCKS_APART_MS;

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

#[derive(Debug, Default)]
struct PeerRow {
    health: Option<PeerHealth>,
    sizes: StateSizes,
    standing: Option<PeerStanding>,
}

/// Whether a peer may lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MayLead {
    /// The peer may take over from a leader that must step down: it is not slow, full, drained or still applying.
    pub(crate) if_needed: bool,
    /// The peer is not on probation either, so the balance of leaders may give it groups.
    pub(crate) for_balance: bool,
}

/// One row for each peer that has reported.
#[derive(Debug, Default)]
pub(crate) struct PeerTable {
    peers: BTreeMap<NodeId, PeerRow>,
    now_us: u64,
    clocks: OwnClocks,
    own: OwnStanding,
    /// The peers whose `leader_priority` is 0.
    pub(crate) last_resorts: Arc<[NodeId]>,
}

impl PeerTable {
    /// Whether `node` may be given groups to lead. A peer without a recent report counts as fit. A leader that waits
    /// for memory does not use this check: any voter with more memory is a better leader.
    pub(crate) fn may_lead(&self, node: NodeId) -> MayLead {
        let is_fit = self.health(node).is_none_or(|report| report.is_fit);
        MayLead { if_needed: is_fit, for_balance: rules::may_get_groups(is_fit, self.is_on_probation(node)) }
    }

    /// How much `node` should avoid leading. Elections and handovers both go by this.
    pub(crate) fn reluctance(&self, node: NodeId) -> Reluctance {
        let may_lead = self.may_lead(node);
        if !may_lead.if_needed {
            Reluctance::Unfit
        } else if self.last_resorts.contains(&node) {
            Reluctance::LastResort
        } else if !may_lead.for_balance {
            Reluctance::Slight
        } else {
            Reluctance::None
        }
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

    pub(crate) fn unlink(&mut self, node: NodeId) {
        self.peers
            .get_mut(&node)
            .into_iter()
            .flat_map(|peer| &mut peer.health)
            .for_each(|health| health.is_linked = false);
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

    /// The silent peers, and those whose round trips take `trip_us` or longer.
    pub(crate) fn silent_or_slower(&self, trip_us: u64) -> impl Iterator<Item = NodeId> {
        let is_slower = move |node| self.standing(node).is_some() && self.trip_us(node) >= trip_us;
        let is_silent = |node| self.silent().any(|silent| silent == node);
        self.peers
            .keys()
            .copied()
            .filter(move |node| is_silent(*node) || self.health(*node).is_some() && is_slower(*node))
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
