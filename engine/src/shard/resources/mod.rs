//! Manages a shard's memory and disk space: measures both, sets the limits of the next tick, and frees what it can.
//!
//! ```text
//!   after a tick   measure ──> is it full? ──> enforce: the capacity, the log's files, starved replicas
//!   in a tick      reclaim: snapshots that free segments or memory (`shrinking`), a pass of `defragment`
//!   each second    report: to the operator and to the peers
//! ```
//! `capacity` does the arithmetic. Admission and the replicas only spend what `Io::capacity` allows.

mod defragment;
mod health;
mod shrinking;
mod sizes;
mod starved;
mod stranded;

use ringraft_net::wire::{HealthReport, StateSizes};
use ringraft_raft::NodeId;

use self::defragment::Defragmenter;
use self::health::{HealthMonitor, Pressure};
use self::shrinking::Shrinking;
pub(super) use self::stranded::on_stranded;
use super::board::NodeBoard;
use super::port::ShardPort;
use super::speed::Speed;
use crate::background::Pace;
use crate::capacity::memory::MemoryLimits;

#[derive(Debug, Default)]
pub(super) struct ShardResources {
    health: HealthMonitor,
    defragmenter: Defragmenter,
    shrinking: Shrinking,
    sent_sizes: StateSizes,
}

impl ShardResources {
    /// After a tick: measures memory and disk use together with the node's other shards, and computes the limits.
    pub(super) fn measure(&mut self, board: &mut NodeBoard, request_bytes: usize, shard: &ShardPort<'_>) -> Pressure {
        self.health.share_memory(board, request_bytes, self.defragmenter.is_moving(), shard);
        let waste_bytes = self.defragmenter.lasting_waste_bytes(&self.health.node, board.resources(), shard);
        self.health.find_limits(board, waste_bytes, shard)
    }

    /// Applies the limits that [`Self::measure`] has computed.
    pub(super) fn enforce(&mut self, pressure: &Pressure, speed: &Speed, board: &NodeBoard, shard: &mut ShardPort<'_>) {
        self.health.set_capacity(pressure, speed, &mut shard.for_health());
        self.shrinking.limit_log(&self.health.sizes, shard);

        // A leader may offer a snapshot before the next tick, and so before the first one.
        shrinking::note_crowding(&self.health.sizes, shard);

        starved::tick(&self.health, self.defragmenter.is_urgent(), board.saved.budget_bytes, shard);
    }

    /// Before the groups' tick: begins the work that frees memory and disk space.
    pub(super) fn reclaim(&mut self, shard: &mut ShardPort<'_>) {
        shrinking::drop_indexes(shard);
        self.defragmenter.tick(&self.health.node, shard);
        self.shrinking.tick(&self.health, shard);
    }

    /// Once a second: warns the operator of shortages, and sends the health report and the state sizes to the peers.
    pub(super) fn report(&mut self, speed: &Speed, shard: &mut ShardPort<'_>) {
        self.health.warn(&mut shard.for_health());
        self.health.broadcast_report(speed, &mut shard.for_health());
        starved::broadcast_sizes(&mut self.sent_sizes, shard);
    }

    /// The pace of the defragmenting that is under way.
    #[inline]
    pub(super) fn pace(&self, memory: &MemoryLimits) -> Option<Pace> {
        self.defragmenter.pace(memory)
    }

    /// Runs one slice of defragmenting, and returns its bytes of work.
    pub(super) fn slice(&mut self, shard: &mut ShardPort<'_>) -> u64 {
        self.defragmenter.slice(shard.ticks, shard.settings, shard.groups)
    }

    /// Sends the health report and the sizes of the states to a peer that has just connected.
    pub(super) fn on_link(&self, node: NodeId, shard: &mut ShardPort<'_>) {
        self.health.send_report(node, &mut shard.for_health());
        starved::send_sizes(node, shard);
    }

    pub(super) fn on_report(&self, from: NodeId, report: HealthReport, shard: &mut ShardPort<'_>) {
        self.health.on_report(from, report, &mut shard.for_health());
    }

    pub(super) fn on_sizes(&mut self, from: NodeId, sizes: StateSizes, shard: &mut ShardPort<'_>) {
        starved::on_sizes(from, sizes, shard);
        self.health.forget_sizes();
    }

    /// Records the memory of the client connections, and the part of it that holds waiting requests and replies.
    pub(super) fn set_connection_bytes(&mut self, held_bytes: u64, waiting_bytes: u64) {
        self.health.connection_bytes = (held_bytes, waiting_bytes);
    }

    /// The bytes that the shard's states hold or will soon hold.
    pub(super) fn data_bytes(&self) -> u64 {
        self.health.sizes.memory.held_bytes + self.health.sizes.memory.promised_bytes
    }
}
