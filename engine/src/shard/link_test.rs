//! Finds out whether a peer's round trips would still be short if it had to send as much as this shard does.
//!
//! # The problem
//!
//! A leader behind a slow link fills that link, and its round trips grow to seconds. Its followers send little, so their
//! round trips stay short, even if their links are just as slow. A comparison of round trips (`speed.rs`) would then
//! pass the groups from node to node for nothing. So the leader, the *suspect*, asks the peers that seem faster to load
//! their own links for a moment.
//!
//! # An example
//!
//! Node 1 sends 2.5 MB a second, and a round trip takes 2 s. So its *load*, the bytes that it sends during one round
//! trip, is 5 MB. It asks node 2 to send 256 KiB of padding to node 3, which is a twentieth of that load.
//!
//! | the link from node 2 to node 3 | the padding takes | so the load would take | node 1 |
//! |---|---|---|---|
//! | 10 Gbit/s | 0.2 ms | 4 ms | hands its groups over, if node 3 is as fast |
//! | 20 Mbit/s, like that of node 1 | 100 ms | 2 s | keeps them |
//!
//! # Invariants
//!
//! - Nothing is tested unless a peer seems clearly faster, and then once per report interval.
//! - The link between the tester and the suspect is not tested, because it may be the suspect's that is slow.
//! - Without a result, a peer does not count as faster. So doubt moves no group.

use std::collections::BTreeMap;

use ringraft_net::wire::{LinkTest, LinkTestStep, PADDING_BYTES_MAX};
use ringraft_raft::{GroupId, NodeId};

use super::port::SpeedPort;
use super::rules;
use super::settings::ShardSettings;
use crate::topology::Topology;

/// A smaller load fits into one packet, so it cannot be why round trips are slow.
const LOAD_BYTES_MIN: u64 = 1 << 10;
/// The padding is at most what this node sends in a quarter of a second. So a test takes no more than a quarter of the
/// time of a link that is equally slow.
const PADDING_US_MAX: u64 = 250_000;
/// The most peers that are asked at once. Two must turn out to be faster.
const TESTERS_MAX: usize = 4;
/// A result is used for this many report intervals. A request may wait for seconds in the suspect's own queue.
const RESULT_REPORTS: u64 = 5;
/// The rate of sending is the highest of this many report intervals. A slow socket takes its bytes in rare, large
/// pieces, so a single interval may see none.
const RATE_REPORTS: usize = 3;

/// How long the padding took from one peer to another, and back.
#[derive(Clone, Copy, Debug)]
struct TestResult {
    tick: u64,
    padding_bytes: u64,
    took_us: u64,
}

impl TestResult {
    /// The tester's round trip under `load_bytes`, which take `own_us` here. It has sent the padding to `links` peers at
    /// once, and its round trip without load is `idle_us`.
    fn loaded_trip_us(&self, links: usize, idle_us: u64, own_us: u64, load_bytes: u64) -> u64 {
        let padding_bytes = self.padding_bytes * links as u64;

        // The distance to the peer is no time for sending. But a long idle trip may be a queue on a link as narrow as
        // this shard's, so it excuses at most half of the time that this shard would need for the padding.
        let own_sending_us = own_us.saturating_mul(padding_bytes) / load_bytes;
        let sending_us = self.took_us.saturating_sub(idle_us.min(own_sending_us / 2));

        rules::trip_under_load(idle_us, sending_us, padding_bytes, load_bytes)
    }
}

/// What this node sends, and how fast its peers could send that.
#[derive(Debug, Default)]
pub(super) struct LinkTests {
    /// The bytes that this shard has sent to peers and clients in the present report interval.
    sent_bytes: u64,
    /// The same for the latest intervals, the last one first.
    earlier_bytes: [u64; RATE_REPORTS],
    /// What the other shards of this node send in an interval. They use the same network card.
    pub(super) others_bytes: u64,
    /// By the tester, and the peer to which it has sent its padding.
    results: BTreeMap<(NodeId, NodeId), TestResult>,
}

/// The peers of `node` that a write may have to wait for.
///
/// A lost node stays a member when the others have taken its groups. If it counted, three nodes that are left of four would
/// each need both others for a majority, and the one that is slow would seem no slower than they.
pub(super) fn voting_peers(topology: &Topology, node: NodeId) -> impl Iterator<Item = NodeId> {
    let has_vote = |peer: NodeId| (0..topology.groups()).any(|group| topology.replicas(GroupId(group)).contains(&peer));
    topology.nodes().iter().map(|record| record.id).filter(move |peer| *peer != node && has_vote(*peer))
}

/// The number of peers that form a majority together with one node.
pub(super) fn peers_needed(settings: &ShardSettings) -> usize {
    voting_peers(&settings.topology, settings.node).count().div_ceil(2)
}

impl LinkTests {
    #[inline]
    pub(super) fn on_sent(&mut self, bytes: usize) {
        self.sent_bytes += bytes as u64;
    }

    pub(super) fn end_interval(&mut self, ticks: u64, settings: &ShardSettings) {
        self.earlier_bytes.rotate_right(1);
        self.earlier_bytes[0] = std::mem::take(&mut self.sent_bytes);

        self.results.retain(|_, result| ticks <= result.tick + settings.reports(RESULT_REPORTS));
    }

    /// What this shard sends in a report interval.
    pub(super) fn own_bytes(&self) -> u64 {
        self.earlier_bytes.into_iter().max().unwrap_or(0)
    }

    /// What the whole node sends in this time.
    fn node_bytes_in(&self, time_us: u64, settings: &ShardSettings) -> u64 {
        let interval_us = settings.reports(1) * settings.consensus.tick_us;
        (self.own_bytes() + self.others_bytes).saturating_mul(time_us) / interval_us.max(1)
    }

    /// For how long an entry waits behind `backlog_bytes` on one link, if all links get equal shares of what the shard sends.
    pub(super) fn queueing_us(&self, backlog_bytes: usize, settings: &ShardSettings) -> u64 {
        let interval_us = settings.reports(1) * settings.consensus.tick_us;
        let link_bytes = self.own_bytes() / settings.others().count().max(1) as u64;
        (backlog_bytes as u64 * interval_us).checked_div(link_bytes).unwrap_or(0)
    }

    /// Asks peers to test their links with the load of this shard, whose round trips take `own_us`.
    pub(super) fn ask(&self, testers: &[NodeId], own_us: u64, shard: &mut SpeedPort<'_>) {
        if self.node_bytes_in(own_us, shard.settings) < LOAD_BYTES_MIN {
            return;
        }

        // A tester sends to all its peers at once, and is done when a majority has answered.
        let total_bytes = self.node_bytes_in(own_us.min(PADDING_US_MAX), shard.settings).min(PADDING_BYTES_MAX.into());
        let padding_bytes = (total_bytes / peers_needed(shard.settings).max(1) as u64).max(1) as u32;

        let request = LinkTest { step: LinkTestStep::Request, node: 0, time_us: 0, padding_bytes };
        for tester in testers.iter().take(TESTERS_MAX) {
            send(request, *tester, shard);
        }
    }

    /// How long a round trip to a majority would take for `tester` under the load of this shard. Without load, it takes
    /// `idle_us` there. It takes `own_us` here. `None` if the tester has not shown that.
    pub(super) fn loaded_trip_us(
        &self,
        tester: NodeId,
        idle_us: u64,
        own_us: u64,
        settings: &ShardSettings,
    ) -> Option<u64> {
        let load_bytes = self.node_bytes_in(own_us, settings);
        if load_bytes < LOAD_BYTES_MIN {
            return Some(idle_us);
        }

        let needed = peers_needed(settings);
        let of_tester = self.results.range((tester, NodeId(0))..=(tester, NodeId(u64::MAX)));
        let trip_us = |result: &TestResult| result.loaded_trip_us(needed, idle_us, own_us, load_bytes);
        let mut trips_us: Vec<u64> = of_tester.map(|(_, result)| trip_us(result)).collect();
        trips_us.sort_unstable();
        trips_us.get(needed.checked_sub(1)?).copied()
    }

    /// Takes the next step of a test, as the tester, as its other peer, or as the suspect.
    pub(super) fn on_message(&mut self, from: NodeId, test: LinkTest, shard: &mut SpeedPort<'_>) {
        match test.step {
            LinkTestStep::Request => {
                // The padding must leave the send queue to the entries, also if that queue is small.
                let bytes_max = u32::try_from(shard.settings.peer_queue_bytes_max / 8).unwrap_or(u32::MAX);
                let padding_bytes = test.padding_bytes.min(bytes_max).max(1);
                let padding =
                    LinkTest { step: LinkTestStep::Padding, node: from.0, time_us: shard.now_us, padding_bytes };

                for other in shard.settings.others().filter(|other| *other != from) {
                    if !shard.peers.is_congested(other) {
                        send(padding, other, shard);
                    }
                }
            }
            LinkTestStep::Padding => send(LinkTest { step: LinkTestStep::Echo, ..test }, from, shard),
            LinkTestStep::Echo => {
                let time_us = shard.now_us.saturating_sub(test.time_us);
                send(LinkTest { step: LinkTestStep::Result, node: from.0, time_us, ..test }, NodeId(test.node), shard);
            }
            LinkTestStep::Result => {
                // Only members get a place, which bounds the results.
                let other = NodeId(test.node);
                if shard.settings.topology.node(other).is_some() {
                    let padding_bytes = test.padding_bytes.into();
                    let result = TestResult { tick: shard.ticks, padding_bytes, took_us: test.time_us };
                    self.results.insert((from, other), result);
                }
            }
        }
    }
}

fn send(test: LinkTest, to: NodeId, shard: &mut SpeedPort<'_>) {
    shard.peers.send_frame(to, |out| test.append_frame(out));
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The suspect sends 2.5 MB a second, so the padding would take 100 ms there.
    fn loaded_ms(idle_ms: u64, took_ms: u64) -> u64 {
        let result = TestResult { tick: 0, padding_bytes: 250_000, took_us: took_ms * 1_000 };
        result.loaded_trip_us(1, idle_ms * 1_000, 2_000_000, 5_000_000) / 1_000
    }

    #[test]
    fn a_member_without_groups_is_no_part_of_a_majority() {
        let addresses = |id: u64| vec![format!("10.0.0.{id}:7000")];
        let three = Topology::initial((1..=3).map(|id| (NodeId(id), addresses(id))), 4, 1, 3).unwrap();
        let four = three.add(NodeId(4), &addresses(4), 0).unwrap().unwrap();
        assert!(voting_peers(&four, NodeId(1)).eq([NodeId(2), NodeId(3)]));
    }

    #[test]
    fn distance_does_not_make_a_link_narrow_and_a_queue_does_not_make_it_wide() {
        assert_eq!(loaded_ms(30, 31), 50);
        assert_eq!(loaded_ms(0, 100), 2_000);
        assert_eq!(loaded_ms(100, 100), 1_100);
    }
}
