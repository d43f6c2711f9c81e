//! The plans with one fault that is no crash, in a cluster whose other machines are healthy and alike.
//!
//! The latency of a healthy majority then follows from the plan, so `checkers/latency.rs` can demand it while the fault
//! lasts. This part draws from its own stream.

use super::{DiskPace, MILLISECOND_US, RunPlan, SECOND_US};
use crate::network::NetworkLatency;
use crate::random::Random;

/// The fault begins when the first leaders have settled.
const FAULT_FROM_US: u64 = 8 * SECOND_US;
/// Clients are watched for this long.
const WATCHED_US: u64 = 6 * SECOND_US;

/// What is wrong with one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SingleFault {
    /// Its disk stands still for this long in every second.
    DiskPauses { pause_us: u64 },
    /// Each operation of its disk takes up to this much longer.
    SlowDisk { slow_us: u64 },
    /// Its network card sends far less than the load needs.
    NarrowLink,
    /// The cards of all nodes are that slow. No node is better than another, so no latency is demanded.
    NarrowLinks,
    /// Its process stands still.
    Frozen,
    /// It reaches nobody, and nobody reaches it.
    Isolated,
    /// It sends, but receives nothing.
    Deaf,
}

impl SingleFault {
    /// The time that the cluster may take to move its groups away from the node, and clients to follow.
    pub(crate) fn takeover_us(self) -> u64 {
        match self {
            // The leader can run and send, so no client may notice anything.
            Self::DiskPauses { .. } => 0,
            // A shard learns from its peers' reports, once a second, how fast they are.
            Self::SlowDisk { .. } => 2 * SECOND_US,
            // The comparison takes seconds, and its messages wait in the link's queue too.
            Self::NarrowLink | Self::NarrowLinks => 24 * SECOND_US,
            Self::Frozen | Self::Isolated | Self::Deaf => 6 * SECOND_US,
        }
    }

    pub(crate) fn is_of_bandwidth(self) -> bool {
        matches!(self, Self::NarrowLink | Self::NarrowLinks)
    }
}

/// A single fault, and whom it strikes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Struck {
    pub(crate) fault: SingleFault,
    /// It strikes the leader of group 0. Otherwise it strikes another node, which may lead other groups.
    pub(crate) is_of_leader: bool,
}

/// The plan of a seed, if that seed is one of the few with a single fault.
pub(super) fn draw(seed: u64) -> Option<RunPlan> {
    let random = &mut Random::stream(seed, "single fault");
    if !random.chance(60_000) {
        return None;
    }

    let pauses = SingleFault::DiskPauses { pause_us: random.between(100, 600) * MILLISECOND_US };
    let slow_disk = SingleFault::SlowDisk { slow_us: random.magnitude(10, 200) * MILLISECOND_US };
    let faults = [
        pauses,
        pauses,
        pauses,
        slow_disk,
        SingleFault::NarrowLink,
        SingleFault::NarrowLink,
        SingleFault::NarrowLinks,
        SingleFault::Frozen,
        SingleFault::Isolated,
        SingleFault::Deaf,
    ];
    let struck = Struck { fault: *random.pick(&faults), is_of_leader: random.chance(750_000) };
    Some(RunPlan::with_single_fault(seed, struck))
}

impl RunPlan {
    /// A healthy cluster of a shape that the seed decides, and this fault.
    pub(crate) fn with_single_fault(seed: u64, struck: Struck) -> Self {
        let random = &mut Random::stream(seed, "healthy cluster");
        let nodes = *random.pick(&[3, 3, 5]);
        let shards = *random.pick(&[1, 1, 2]);
        let groups = random.between(shards.into(), 4) as u32;

        let mut plan = Self::calm(seed, nodes, shards, groups);
        plan.replication_factor = *random.pick(&[3, nodes as u32]);
        plan.latency = NetworkLatency { min_us: random.between(30, 300), jitter_us: random.between(20, 200) };
        plan.disk = DiskPace { write_us: random.between(50, 600), ..plan.disk };
        plan.wal.flushes_in_flight_max = random.between(1, 3) as usize;
        plan.commit_delay_max_us = *random.pick(&[0, 1_500]);

        // Mostly puts, and reads that only a leader serves. A read that a client sends to the faulty node on purpose
        // may be slow.
        plan.load.mix = [3, 0, 8, 1, 1, 1, 0];
        plan.load.reads = [1, 1, 0];
        plan.load.hot_per_million = 100_000;
        plan.load.outstanding_max = 64;
        if struck.fault.is_of_bandwidth() {
            plan.let_load_fill_links();
        }

        plan.faults_from_us = FAULT_FROM_US;
        plan.faults_until_us = FAULT_FROM_US + struck.fault.takeover_us() + WATCHED_US;
        plan.single_fault = Some(struck);
        plan
    }

    /// Makes the values large, and lets a leader queue more than half a megabyte for each follower.
    fn let_load_fill_links(&mut self) {
        self.load.value_bytes_min = 6_000;
        self.load.value_bytes_max = 7_000;
        self.load.cold_tags = 8;
        self.load.mix = [1, 0, 8, 0, 0, 0, 0];
        self.load.request_timeout_us = 10 * SECOND_US;

        // The requests after the fault read several of these values at once.
        self.limits.answer_bytes_max = 64 << 10;

        self.consensus.inflight_bytes_max = 1 << 20;
        self.consensus.uncommitted_bytes_max = 4 << 20;
        self.peer_queue_bytes_max = 4 << 20;
        self.wal.segment_bytes = 4 << 20; // the uncommitted entries get only a part of one file
        self.wal.cache_bytes_max = 8 << 20;
        self.snapshots.log_bytes = 4 << 20;
    }

    /// The time within which a healthy majority of this plan answers nearly every call.
    ///
    /// The simulator draws each delay from an exponential distribution, so each step counts with a multiple of its mean.
    pub(crate) fn majority_latency_us(&self) -> u64 {
        // From the client to the leader, to a follower, and back both ways.
        let network_us = 4 * (self.latency.min_us + 3 * self.latency.jitter_us + 3 * self.turn_us);
        let flush_us = 4 * self.disk.write_us;

        // A write may wait for the round before it, and for its batch.
        2 * (network_us + flush_us) + self.commit_delay_max_us
    }
}
