//! How well each peer could lead: its round trips, what it says of itself, and its probation.
//!
//! ```text
//!   trouble      ██         ██                 ██                      silent, unlinked, slow, or it lost a group
//!   probation      ─ 4 s ─    ───── 8 s ─────    ────────── 16 s ──    the balance of leaders gives it no group
//! ```
//! A peer's *standing* is its report on how well it could lead. A *probation* is the time after a trouble in which a
//! node is given no groups. The other nodes track it, so it outlasts a restart of the node that had the trouble.
//! Invariant: a probation never keeps a node from being elected, nor from taking over from a leader that must step
//! down.

use ringraft_net::condition::Reason;
use ringraft_net::wire::Standing;
use ringraft_raft::NodeId;

use super::{FRESH_US, PeerTable};
use crate::ports::rules;

/// The number of recent round-trip times that are kept for each peer.
const TRIPS_KEPT: usize = 8;
/// This many of the longest round trips are ignored, so that a lossy link shows but a single late answer does not.
const TRIPS_IGNORED: usize = 2;
/// The length of the first probation after a node was absent or lost a group.
const ABSENT_PROBATION_US: u64 = 4_000_000;
/// The length of the first probation after a node was slow.
const SLOW_PROBATION_US: u64 = 30_000_000;
/// The longest probation.
const PROBATION_MAX_US: u64 = 960_000_000;
/// Troubles less than this far apart count as one episode, as do troubles seen in two consecutive checks.
const EPISODE_US: u64 = 1_000_000;
/// Each period of this length without trouble halves the next probation.
const FORGIVEN_US: u64 = 600_000_000;

/// The time for which a node gets no groups after its latest trouble.
#[derive(Clone, Copy, Debug, Default)]
struct Probation {
    troubled_us: u64,
    length_us: u64,
}

impl Probation {
    fn note_trouble(&mut self, least_us: u64, episode_us: u64, now_us: u64) {
        let quiet_us = now_us - std::mem::replace(&mut self.troubled_us, now_us);
        // The rule below doubles `last_us`, so halving it here keeps the length unchanged within one episode.
        let last_us = if quiet_us < episode_us.max(EPISODE_US) {
            self.length_us / 2
        } else {
            self.length_us >> (quiet_us / FORGIVEN_US).min(63)
        };
        self.length_us = rules::next_probation_us(last_us, least_us).min(PROBATION_MAX_US);
    }

    fn note(&mut self, standing: &Standing, episode_us: u64, now_us: u64) {
        if standing.is_slow || standing.has_lost_group {
            self.note_trouble(
                if standing.is_slow { SLOW_PROBATION_US } else { ABSENT_PROBATION_US },
                episode_us,
                now_us,
            );
        }
    }

    fn lasts(&self, now_us: u64) -> bool {
        // A host without a clock reports the time 0. Exclude it, or the probation would never end.
        (1..self.troubled_us + self.length_us).contains(&now_us)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct PeerStanding {
    latest: Standing,
    heard_us: u64,
    /// The recent round-trip times, latest first.
    trips_us: [u64; TRIPS_KEPT],
    probation: Probation,
}

/// This shard's own standing.
#[derive(Debug, Default)]
pub(super) struct OwnStanding {
    /// This shard's own probation, tracked in the same way as its peers track it.
    probation: Probation,
    /// Until when this shard reports to its peers that it has lost a group.
    lost_group_until_us: u64,
    /// A peer that is silent for this long is absent. It is longer than the time between two checks.
    silence_us: u64,
    /// The time of the latest received standing or check. The age of standings and probations is measured against it.
    checked_us: u64,
}

impl PeerTable {
    pub(crate) fn record_standing(&mut self, from: NodeId, standing: Standing, now_us: u64) {
        self.own.checked_us = now_us;
        let peer = self.peers.entry(from).or_default().standing.get_or_insert_default();
        (peer.latest, peer.heard_us) = (standing, now_us);
        peer.probation.note(&standing, self.own.silence_us, now_us);
        if standing.is_answer {
            peer.trips_us.rotate_right(1);
            peer.trips_us[0] = now_us.saturating_sub(standing.asked_us);
        }
    }

    /// Records that a replica of this shard has lost its leadership, other than by balancing or a membership change.
    pub(crate) fn note_lost_group(&mut self, now_us: u64) {
        self.own.lost_group_until_us = now_us + EPISODE_US / 2;
    }

    pub(crate) fn has_lost_group(&self, now_us: u64) -> bool {
        now_us < self.own.lost_group_until_us
    }

    /// Notes the troubles of this shard, and the peers that have been silent for `silence_us` or are not linked.
    pub(crate) fn note_troubles(
        &mut self,
        own: &Standing,
        is_linked: impl Fn(NodeId) -> bool,
        silence_us: u64,
        now_us: u64,
    ) {
        (self.own.silence_us, self.own.checked_us) = (silence_us, now_us);
        self.own.probation.note(own, silence_us, now_us);
        let is_absent = |node: NodeId, peer: &PeerStanding| !is_linked(node) || peer.heard_us + silence_us < now_us;
        let known = self.peers.iter().filter_map(|(node, peer)| Some((*node, peer.standing.as_ref()?)));
        // A shard that hears nobody is probably the one that is absent.
        if known.clone().all(|(node, peer)| is_absent(node, peer)) && known.count() > 1 {
            return self.own.probation.note_trouble(ABSENT_PROBATION_US, silence_us, now_us);
        }
        for peer in self
            .peers
            .iter_mut()
            .filter_map(|(node, peer)| peer.standing.as_mut().filter(|peer| is_absent(*node, peer)))
        {
            peer.probation.note_trouble(ABSENT_PROBATION_US, silence_us, now_us);
        }
    }

    /// What `node` has lately said of itself.
    pub(crate) fn standing(&self, node: NodeId) -> Option<&Standing> {
        self.fresh(node).map(|peer| &peer.latest)
    }

    fn fresh(&self, node: NodeId) -> Option<&PeerStanding> {
        self.peers.get(&node)?.standing.as_ref().filter(|peer| self.own.checked_us < peer.heard_us + FRESH_US)
    }

    /// The round-trip time to `node`, without outliers. A silent node gets the maximum, `FRESH_US`.
    pub(crate) fn trip_us(&self, node: NodeId) -> u64 {
        self.fresh(node).map_or(FRESH_US, |peer| {
            let mut trips_us = peer.trips_us;
            trips_us.sort_unstable();
            trips_us[TRIPS_KEPT - 1 - TRIPS_IGNORED].min(FRESH_US)
        })
    }

    pub(super) fn is_on_probation(&self, node: NodeId) -> bool {
        self.peers
            .get(&node)
            .and_then(|peer| peer.standing.as_ref())
            .is_some_and(|peer| peer.probation.lasts(self.own.checked_us))
    }

    pub(super) fn is_own_on_probation(&self) -> bool {
        self.own.probation.lasts(self.own.checked_us)
    }

    /// Whether `node` has discarded its log, and can take no replica before the other nodes have answered it.
    pub(crate) fn lacks_log(&self, node: NodeId) -> bool {
        self.standing(node).is_some() && self.reported(node).has(Reason::LacksLog)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_US: u64 = 1_000_000;

    #[test]
    fn each_trouble_doubles_the_probation_and_quiet_times_halve_it() {
        let mut probation = Probation::default();
        let mut after = |at_ms: u64| {
            probation.note_trouble(ABSENT_PROBATION_US, 0, at_ms * 1_000);
            probation.length_us / SECOND_US
        };
        assert_eq!([after(5_000), after(5_500), after(6_200)], [4, 4, 4], "one long trouble");
        assert_eq!([after(10_000), after(15_000), after(75_000)], [8, 16, 32]);
        assert_eq!([after(1_300_000), after(90_000_000)], [16, 4]);
    }

    #[test]
    fn two_late_answers_are_no_slow_link_but_three_are() {
        let (mut standings, node) = (PeerTable::default(), NodeId(2));
        let trips_us = [100, 300_000, 100, 300_000, 100, 200_000].map(|trip_us| {
            standings.record_standing(
                node,
                Standing { asked_us: SECOND_US - trip_us, is_answer: true, ..Standing::default() },
                SECOND_US,
            );
            standings.trip_us(node)
        });
        assert_eq!(trips_us, [0, 0, 100, 100, 100, 200_000]);
    }
}
