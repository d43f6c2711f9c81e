//! Reports to the replicas what the links show of a peer, where timeouts alone would mislead them.
//!
//! | the links show | so |
//! |---|---|
//! | the peer's process has ended | its followers elect at once, unless they have promised a lease |
//! | a long frame is arriving, and no heartbeat gets past it | that time does not count as silence |
//! | nothing arrives from any peer | leaders ask a follower to take over, in case their heartbeats still arrive |
//! | entries wait for a full link | leaders are slow to send them again |
//!
//! Invariant: no timeout is put off for ever. A frame is bounded, and the time counts again when a heartbeat of any group
//! follows it.

use ringraft_net::wire::append_no_leases;
use ringraft_raft::{GroupId, NodeId};

use super::port::ShardPort;
use super::{leading, rules};
use crate::group::Group;
use crate::group::leadership::LeaderChange;
use crate::ports::cluster_protocol::ClusterProtocol;
use crate::verdict::Cause;

/// Over a full link, entries that were not acknowledged are sent again after this many times the usual wait.
const RESEND_FACTOR: u64 = 16;

/// What has arrived from the peers in this heartbeat interval.
#[derive(Debug, Default)]
pub(super) struct LinkWatch {
    /// The peers that have sent a part of a frame.
    sending: Vec<NodeId>,
    /// The peers that have sent heartbeats.
    heard: Vec<NodeId>,
    /// The ticks since any byte has come from any peer.
    deaf_ticks: u32,
}

impl LinkWatch {
    #[inline]
    pub(super) fn on_bytes(&mut self) {
        self.deaf_ticks = 0;
    }

    /// The bytes that have just come from `node` end within a frame.
    pub(super) fn on_partial_frame(&mut self, node: NodeId) {
        if !self.sending.contains(&node) {
            self.sending.push(node);
        }
    }

    pub(super) fn on_heartbeats(&mut self, node: NodeId) {
        if !self.heard.contains(&node) {
            self.heard.push(node);
        }
    }

    /// Call it before the tick of the groups.
    pub(super) fn tick(&mut self, shard: &mut ShardPort<'_>) {
        if shard.ticks.is_multiple_of(shard.settings.consensus.heartbeat_ticks.into()) {
            for node in rules::take_excused(&mut self.sending, &self.heard) {
                // Excuse only a leader's silence: only a leader sends long frames, and heartbeats that end the excuse.
                if !led_by(node, shard).is_empty() {
                    shard.groups.for_each(|group| group.excuse_silence(node, shard.io));
                }
            }
            self.heard.clear();
        }

        // If this node can still send, its heartbeats keep the followers from electing another leader. They would only
        // begin to wait once it has stepped down. If it cannot send, they are about to campaign anyway.
        self.deaf_ticks = self.deaf_ticks.saturating_add(1);
        if self.deaf_ticks == shard.settings.consensus.election_ticks_min {
            leading::give_up_all(Cause::Deaf, shard);
        }

        // Over a full link, only every `RESEND_FACTOR`-th tick counts toward resending entries.
        if !shard.ticks.is_multiple_of(RESEND_FACTOR) {
            for node in shard.io.peers.with_full_links() {
                shard.groups.for_each_awake(|group| {
                    if !shard.io.peers.has_crowded_out(node, group.id()) {
                        group.put_off_resend(node);
                    }
                });
            }
        }
        // Repeat the introduction: the versions change, and a peer that did not know this node yet has dropped the waiver.
        if shard.settings.is_report_due(shard.ticks) {
            shard.settings.others().for_each(|node| introduce(node, shard));
        }
    }
}

/// Sends `node` what it must know before this shard's other messages.
pub(super) fn introduce(node: NodeId, shard: &mut ShardPort<'_>) {
    let peers = &mut shard.io.peers;

    // A new node may lead as soon as it has got the log, and may have no link to a member that is down.
    let oldest = peers.cluster_protocol.oldest();
    peers.send_frame(node, |out| oldest.append_frame(out));

    // With a drift of 100 percent this node uses no leases, so its followers need not promise any.
    if shard.settings.consensus.lease_drift_percent == 100 {
        peers.send_frame(node, append_no_leases);
    }
}

/// Updates the oldest protocol version of the cluster, by what a peer or another shard has `heard`, and by the links.
pub(super) fn observe_protocols(heard: Option<ClusterProtocol>, shard: &mut ShardPort<'_>) {
    let peers = &mut shard.io.peers;

    // The links come last, because a link that is up overrules whatever the others have seen earlier.
    if let Some(heard) = heard {
        peers.cluster_protocol.merge(heard);
    }
    let sighting = peers.sighting(shard.settings.topology.epoch());
    peers.cluster_protocol.observe(sighting);
}

/// Replaces the leaders on `node`, whose links have closed and whose port refuses connections, unless this shard has
/// promised them a lease.
pub(super) fn on_ended(node: NodeId, shard: &mut ShardPort<'_>) {
    if shard.io.peers.promise(node).is_none_or(|promise| promise.binds(shard.io.now_us)) {
        return;
    }
    for group in led_by(node, shard) {
        if let Some(group) = shard.groups.get_mut(group) {
            group.change_leader(LeaderChange::Replace, shard.io);
        }
    }
}

fn led_by(node: NodeId, shard: &ShardPort<'_>) -> Vec<GroupId> {
    shard.groups.iter().filter(|group| group.core().leader() == Some(node)).map(Group::id).collect()
}
