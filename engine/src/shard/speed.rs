//! Finds out whether a shard is slow, by comparing what its clients would get with what other nodes could give.
//!
//! A write waits for the leader's flush, and for a round trip to a majority. A shard measures both, whether it leads or
//! not, so a slow disk, a distant or lossy network and a starved process all show in one number.
//!
//! It is *slow* once it has been far slower than two peers for three seconds.
//! A shard that sends much has slow round trips on any link that it fills. So a peer that seems faster must first show
//! that it could send as much (`link_test.rs`).
//!
//! Invariant: only a comparison makes a shard slow. So a cluster that is evenly slow, evenly distant or merely busy keeps
//! its leaders. `ports/peer_table/standings.rs` withholds groups from a node for a while after its trouble has ended.
//!
//! A shard's *standing* is the message in which it reports its round trips and troubles to a peer.

use ringraft_net::condition::{Condition, Reason};
use ringraft_net::wire::{HealthReport, Standing};
use ringraft_raft::NodeId;

use super::link_test::{LinkTests, peers_needed, voting_peers};
use super::port::SpeedPort;
use super::rules::{self, WriteCost};
use super::settings::ShardSettings;
use crate::ports::peers::Peers;

/// A shard counts as slow after it has been slower than its peers for this many consecutive report intervals.
const SLOW_REPORTS: u32 = 3;
/// The round trips that are measured in a report interval.
const TRIPS_PER_REPORT: u64 = 4;
/// The round trips of a shard that logs this many bytes in a report interval are ignored. They may be long for the work
/// that all nodes have with these bytes, which no test of a link can show.
const BUSY_BYTES: u64 = 8 << 20;

/// The speed of a shard's disk and network.
#[derive(Debug, Default)]
pub(super) struct Speed {
    /// The flush that is being timed, and when it began.
    timed: Option<(u64, u64)>,
    /// The number of flushes that were timed in this interval, and their total time.
    flushes: (u64, u64),
    /// The bytes that the log had written when the interval began.
    written_bytes: u64,
    /// The cost of a write, as measured in the last interval.
    cost: WriteCost,
    /// Consecutive report intervals in which this shard was clearly slower than two peers.
    slow_reports: u32,
    pub(super) link_tests: LinkTests,
}

impl Speed {
    /// The batch `sequence` was handed to the disk.
    #[inline]
    pub(super) fn on_submitted(&mut self, sequence: u64, now_us: u64) {
        self.timed.get_or_insert((sequence, now_us));
    }

    /// The batches up to `sequence` are durable. Returns how long the flush has taken, if it was timed.
    #[inline]
    pub(super) fn on_durable(&mut self, sequence: u64, now_us: u64) -> Option<u64> {
        let (_, began_us) = self.timed.take_if(|(timed, _)| *timed <= sequence)?;
        self.flushes = (self.flushes.0 + 1, self.flushes.1 + (now_us - began_us));
        Some(now_us - began_us)
    }

    /// Fills in the speed of the disk.
    pub(super) fn describe(&self, report: &mut HealthReport) {
        report.flush_us = self.cost.flush_us;
        report.flushed_bytes = self.cost.flushed_bytes;
    }

    /// The cost of a write in the last report interval.
    pub(super) fn cost(&self) -> WriteCost {
        self.cost
    }

    /// What the speed adds to the shard's condition.
    pub(super) fn condition(&self, settings: &ShardSettings) -> Condition {
        // An orderly handover first commits all entries, which takes several round trips.
        let is_distant = self.is_slow() && self.cost.quorum_us >= settings.election_us();
        Condition::of([(Reason::Slow, self.is_slow()), (Reason::Distant, is_distant)])
    }

    pub(super) fn is_slow(&self) -> bool {
        self.slow_reports >= SLOW_REPORTS
    }

    /// Whether the shard is slow, and its disk contributes more to that than its network.
    pub(super) fn is_disk_slow(&self) -> bool {
        self.is_slow() && self.cost.flush_us > self.cost.quorum_us
    }

    fn standing(&self, shard: &SpeedPort<'_>) -> Standing {
        Standing {
            asked_us: shard.now_us,
            quorum_us: self.cost.quorum_us,
            is_answer: false,
            is_slow: self.is_slow(),
            has_lost_group: shard.peers.table.has_lost_group(shard.now_us),
            lacks_log: shard.peers.table.own_condition.has(Reason::LacksLog),
        }
    }

    /// On each tick: now and then asks all peers for their standing, and notes those that are absent.
    pub(super) fn ask_peers(&mut self, shard: &mut SpeedPort<'_>) {
        let consensus = &shard.settings.consensus;
        // Ask in the same ticks as the heartbeats, so that an idle shard causes no extra wake-ups on its peers.
        let heartbeat_ticks = u64::from(consensus.heartbeat_ticks);
        let period = (shard.settings.reports(1) / TRIPS_PER_REPORT / heartbeat_ticks).max(1) * heartbeat_ticks;
        if !shard.ticks.is_multiple_of(period) {
            return;
        }
        let (own, peers) = (self.standing(shard), &mut *shard.peers);
        let linked: Vec<NodeId> = peers.nodes().filter(|node| peers.is_connected(*node)).collect();
        let silence_us = (period + u64::from(consensus.election_ticks_min)) * consensus.tick_us;
        peers.table.note_troubles(&own, |node| linked.contains(&node), silence_us, own.asked_us);
        linked.into_iter().for_each(|node| peers.send_frame(node, |out| own.append_frame(out)));
    }

    /// Takes a peer's standing, and answers it if it is a question.
    pub(super) fn on_standing(&self, from: NodeId, reported: Standing, shard: &mut SpeedPort<'_>) {
        shard.peers.table.record_standing(from, reported, shard.now_us);
        if !reported.is_answer {
            let answer = Standing { asked_us: reported.asked_us, is_answer: true, ..self.standing(shard) };
            shard.peers.send_frame(from, |out| answer.append_frame(out));
        }
    }

    /// Ends an interval, and returns its figures.
    fn measure(&mut self, shard: &SpeedPort<'_>) -> WriteCost {
        let (peers, now_us) = (&*shard.peers, shard.now_us);
        let (count, total_us) = std::mem::take(&mut self.flushes);
        let flush_us =
            total_us.checked_div(count).unwrap_or_else(|| self.timed.map_or(0, |(_, began_us)| now_us - began_us));
        let written_bytes = shard.storage.wal.stats().bytes_written;
        let flushed_bytes = written_bytes - std::mem::replace(&mut self.written_bytes, written_bytes);

        // The messages that measure a round trip overtake the entries in a full link's queue, but a new entry cannot.
        let queueing_us = |node| self.link_tests.queueing_us(peers.backlog_bytes(node), shard.settings);
        let trip_us = |node| peers.table.trip_us(node) + queueing_us(node);
        let mut trips_us: Vec<u64> = voting_peers(&shard.settings.topology, shard.settings.node).map(trip_us).collect();
        trips_us.sort_unstable();

        let needed = peers_needed(shard.settings);
        let is_busy = flushed_bytes >= BUSY_BYTES;
        let quorum_us = trips_us[..needed].last().copied().filter(|_| !is_busy).map_or(0, |us| us.max(1));
        WriteCost { quorum_us, flush_us, flushed_bytes }
    }

    /// Returns whether two peers are clearly faster, also under this shard's load. Those that seem so are asked to show
    /// it, for a later call.
    fn compare_with_peers(&self, shard: &mut SpeedPort<'_>) -> bool {
        let own = self.cost;
        let mut seeming = Vec::new();
        let mut proven_count = 0;
        for node in shard.peers.nodes() {
            let Some(idle) = cost_of_peer(node, own, shard.peers) else { continue };
            if !rules::is_clearly_faster(&idle, &own) {
                continue;
            }
            seeming.push(node);

            // Without a result, the peer's network counts as no better than this one. Its disk may still be.
            let loaded_us = self.link_tests.loaded_trip_us(node, idle.quorum_us, own.quorum_us, shard.settings);
            let loaded = WriteCost { quorum_us: loaded_us.unwrap_or(own.quorum_us), ..idle };
            proven_count += usize::from(rules::is_clearly_faster(&loaded, &own));
        }

        // With one faster peer, the fault may as well lie with the third node.
        if seeming.len() >= 2 {
            self.link_tests.ask(&seeming, own.quorum_us, shard);
        }
        proven_count >= 2
    }

    /// Once a second: finds out whether this shard is slow.
    pub(super) fn update(&mut self, shard: &mut SpeedPort<'_>) {
        self.link_tests.end_interval(shard.ticks, shard.settings);
        self.cost = self.measure(shard);
        let is_slower = self.compare_with_peers(shard);
        self.slow_reports = if is_slower { self.slow_reports.saturating_add(1) } else { 0 };
        self.warn(shard);
    }

    fn warn(&self, shard: &mut SpeedPort<'_>) {
        const RESULT: &str = "far longer than on the other nodes, so this node leads no group that they can lead";
        let [flush_ms, quorum_ms] = [self.cost.flush_us, self.cost.quorum_us].map(|us| us / 1_000);
        if self.is_disk_slow() {
            let text = format!("a flush takes {flush_ms} ms, {RESULT}: check its disk, and what else uses it");
            shard.warnings.state("slow_disk", text);
        } else if self.is_slow() && shard.settings.leader_priority > 0 {
            let text = format!(
                "a round trip to a majority takes {quorum_ms} ms, {RESULT}: check its network and its CPU, or set \
                 leader_priority = 0 if it is meant to be far away"
            );
            shard.warnings.state("slow_network", text);
        }
    }
}

/// What a write costs on `node` by its own reports; `None` if it is silent. `own` is the cost on this shard.
fn cost_of_peer(node: NodeId, own: WriteCost, peers: &Peers) -> Option<WriteCost> {
    // A health report proves its age by a timestamp of this shard, which a slow link delays on its way out. A recent
    // standing shows that the peer's reports arrive all the same.
    let standing = peers.table.standing(node);
    let report = if standing.is_some() { peers.table.last_health(node) } else { peers.table.health(node) }?;

    // A peer that is busy or older has not measured its round trips.
    let measured_us = standing.map(|standing| standing.quorum_us).filter(|quorum_us| *quorum_us > 0);
    let quorum_us = measured_us.unwrap_or(own.quorum_us);
    Some(WriteCost { quorum_us, flush_us: report.flush_us, flushed_bytes: report.flushed_bytes })
}

/// The time in which the two fastest peers receive and flush an entry; `None` unless two have flushed lately.
pub(super) fn followers_us(peers: &Peers) -> Option<u64> {
    let time_us = |node| {
        let report = peers.table.health(node).filter(|report| report.flushed_bytes > 0)?;
        Some(peers.table.trip_us(node).saturating_add(report.flush_us))
    };
    let mut times_us: Vec<u64> = peers.nodes().filter_map(time_us).collect();
    times_us.sort_unstable();
    times_us.get(1).copied()
}
