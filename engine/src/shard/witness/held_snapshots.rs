//! Holds snapshots back at the end of a partition, until the shard has dialed all its peers again.
//!
//! A peer may have been put back to an older copy meanwhile. Its testimony makes this shard doubt its leaders
//! (`conflicts.rs`), but that comes too late if the leader's link is up first, and its snapshot has replaced the log.
//!
//! Invariant: a peer that stays away holds a snapshot back for two seconds at most.

use std::collections::BTreeMap;

use ringraft_net::wire::{SnapshotAnswer, SnapshotPiece};
use ringraft_raft::NodeId;

use crate::shard::port::ShardPort;

/// Report intervals, or seconds, within which a shard dials every peer again (`PAUSE_MAX` in `server/dialed.rs`).
const DIALING_REPORTS: u64 = 2;

/// The snapshots that wait.
#[derive(Debug, Default)]
pub(in crate::shard) struct HeldSnapshots {
    /// Until this tick the shard may still be dialing. It is 0 unless the shard was cut off, and still lacks a peer.
    until_tick: u64,
    /// By group: the sender, and the answer that makes it begin again.
    offers: BTreeMap<u32, (NodeId, SnapshotAnswer)>,
}

impl HeldSnapshots {
    /// Whether `piece` must be dropped for now. Its sender is then asked for it again later.
    pub(in crate::shard) fn hold(&mut self, from: NodeId, piece: &SnapshotPiece) -> bool {
        if self.until_tick == 0 {
            return false;
        }

        let &SnapshotPiece { group, term, last_index, .. } = piece;
        self.offers.insert(group, (from, SnapshotAnswer { group, term, last_index, next_offset: 0 }));
        true
    }

    pub(super) fn tick(&mut self, shard: &mut ShardPort<'_>) {
        let peers = &mut shard.io.peers;
        let reached = peers.nodes().filter(|node| peers.is_reached(*node)).count();
        if reached == peers.nodes().count() || reached > 0 && shard.ticks >= self.until_tick {
            self.until_tick = 0;
            for (to, answer) in std::mem::take(&mut self.offers).into_values() {
                peers.send_snapshot_answer(to, &answer);
            }
        } else if reached == 0 {
            self.until_tick = shard.ticks + shard.settings.reports(DIALING_REPORTS);
        }
    }
}
