//! The part of a plan in which nodes work, but badly, for long: during the other faults, and for a while after them.
//!
//! `checkers/leaders.rs` then judges who leads. A far node stays far to the end, and must still catch up.
//! This part draws from its own stream.

use super::{MILLISECOND_US, RunPlan, SECOND_US};
use crate::random::Random;

/// What a node suffers from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Handicap {
    SlowDisk,
    /// The node's messages to and from other nodes are late.
    Distant,
    /// A fifth of the node's packets must be sent again.
    Lossy,
    /// The node is cut off for two seconds of every five.
    Flapping,
    /// An operator has asked the node to lead nothing.
    Drained,
}

/// A handicap of one node, or of all.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Handicapped {
    pub(crate) handicap: Handicap,
    pub(crate) node: Option<usize>,
    pub(crate) from_us: u64,
}

/// A node that is far from the others for the whole run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FarNode {
    pub(crate) node: usize,
    pub(crate) one_way_us: u64,
}

/// Gives some plans a handicap, and some a far node.
pub(super) fn draw(plan: &mut RunPlan) {
    let random = &mut Random::stream(plan.seed, "handicap");
    // Distance must not make elections impossible.
    let election_us = u64::from(plan.consensus.election_ticks_min) * plan.tick_us;
    if plan.founders < 3 || election_us < 400 * MILLISECOND_US {
        return;
    }
    let node = random.below(plan.founders as u64) as usize;
    match random.below(100) {
        0..=17 => {
            let all = [Handicap::SlowDisk, Handicap::Distant, Handicap::Lossy, Handicap::Flapping, Handicap::Drained];
            let handicap = *random.pick(&all);
            let is_even = matches!(handicap, Handicap::SlowDisk | Handicap::Distant) && random.chance(350_000);
            let from_us = random.between(SECOND_US, plan.faults_until_us);
            plan.handicap(Handicapped { handicap, node: (!is_even).then_some(node), from_us });
        }
        18..=24 => plan.place_far(FarNode { node, one_way_us: random.between(20, 60) * MILLISECOND_US }),
        _ => {}
    }
}

impl RunPlan {
    /// Makes the machines fast and alike, so that only the handicap or the distance tells them apart.
    fn level(&mut self) {
        self.disk_percent.fill(100);
        self.disk.write_us = self.disk.write_us.min(2 * MILLISECOND_US);
        self.latency.jitter_us = self.latency.jitter_us.min(MILLISECOND_US);
    }

    /// A disk is judged by its flushes, so every shard gets some.
    pub(crate) fn handicap(&mut self, handicapped: Handicapped) {
        self.level();
        self.load.pause_us = 40 * MILLISECOND_US;
        self.load.mix[2] = 8;
        self.load.hot_per_million = 200_000;
        self.load.cold_tags = self.load.cold_tags.max(50);
        self.handicapped = Some(handicapped);
    }

    /// The node misses the last faults, and then needs a snapshot that takes longer than the log takes to pass it.
    pub(crate) fn place_far(&mut self, far: FarNode) {
        self.level();
        let load = &mut self.load;
        load.clients = 4;
        load.pause_us = 25 * MILLISECOND_US;
        load.outstanding_max = 12;
        load.value_bytes_min = 500;
        load.value_bytes_max = 1_000;
        load.cold_tags = 100;
        load.hot_per_million = 0;
        load.mix[2] = 30;
        let snapshots = &mut self.snapshots;
        snapshots.log_bytes = 32 << 10;
        snapshots.state_percent = 0;
        snapshots.chunk_bytes = super::chunk_bytes(4 << 10);
        snapshots.write_bytes_per_tick = 1 << 20;
        self.consensus.inflight_bytes_max = 256 << 10;
        self.faults_until_us = self.faults_until_us.min(12 * SECOND_US);
        self.resources.away = Some((far.node, self.faults_until_us - 4 * SECOND_US, 4 * SECOND_US));
        self.far = Some(far);
    }
}
