//! The clusters and loads on which the scenarios run.

use super::{MILLISECOND_US, SECOND_US};
use crate::plan::{
    Calendar, FarNode, Handicap, Handicapped, MembershipChurn, PlacementSetting, RunPlan, Shortage, Tenancy,
};
use crate::random::Random;

pub(super) fn three(seed: u64) -> RunPlan {
    RunPlan::calm(seed, 3, 1, 2)
}

pub(super) fn five(seed: u64) -> RunPlan {
    RunPlan::calm(seed, 5, 1, 2)
}

pub(super) fn skewed(seed: u64) -> RunPlan {
    let mut plan = three(seed);
    plan.node_tick_us = vec![plan.tick_us * 9 / 10, plan.tick_us, plan.tick_us * 11 / 10];
    plan.consensus.lease_drift_percent = 20;
    plan
}

/// Clocks drift as much as leases allow, elections follow quickly, and all clients read the hot keys.
pub(super) fn leased(seed: u64) -> RunPlan {
    let mut plan = skewed(seed);
    plan.consensus.lease_drift_percent = 19;
    plan.consensus.election_ticks_max = 30;
    plan.load.clients = 8;
    plan.load.pause_us = 10 * MILLISECOND_US;
    plan.load.cold_tags = 1;
    plan.load.reads = [0, 4, 1];
    plan.load.request_timeout_us = 500 * MILLISECOND_US;
    plan
}

/// All clients write a few keys and read them from any node that believes it is leader.
pub(super) fn watched(seed: u64) -> RunPlan {
    let mut plan = leased(seed);
    plan.load.reads = [1, 0, 0];
    plan
}

/// Three nodes of five groups, and three that may join.
pub(super) fn with_spares(seed: u64) -> RunPlan {
    RunPlan::calm(seed, 3, 1, 5).with_spares(3)
}

/// The same cluster with hardly any load.
pub(super) fn quiet_with_spares(seed: u64) -> RunPlan {
    let mut plan = with_spares(seed);
    plan.load.pause_us = 5 * SECOND_US;
    plan
}

/// The same cluster, whose one client is mostly silent for the whole run.
pub(super) fn idle_with_spares(seed: u64) -> RunPlan {
    let mut plan = with_spares(seed);
    plan.load.clients = 1;
    plan.load.pause_us = 30 * SECOND_US;
    plan
}

/// Enough spares to replace every founder, and then one node more.
pub(super) fn with_many_spares(seed: u64) -> RunPlan {
    RunPlan::calm(seed, 3, 2, 4).with_spares(4)
}

/// Three nodes with many groups, and three that may join. All have the placement `even`.
pub(super) fn evenly_placed(seed: u64) -> RunPlan {
    let mut plan = RunPlan::calm(seed, 3, 3, 12).with_spares(3);
    plan.placements = vec![PlacementSetting { is_even: true, changes_us: Vec::new() }; plan.nodes];
    plan.faults_until_us = 24 * SECOND_US;
    plan
}

/// The same in three zones.
pub(super) fn evenly_in_zones(seed: u64) -> RunPlan {
    RunPlan { zones: 3, ..evenly_placed(seed) }
}

/// The same, but one founder has `ring` until shortly before the end.
pub(super) fn with_one_ring_node(seed: u64) -> RunPlan {
    let mut plan = evenly_placed(seed);
    plan.placements[seed as usize % plan.founders] =
        PlacementSetting { is_even: false, changes_us: vec![20 * SECOND_US] };
    plan
}

/// A cluster with three replicas on these nodes and one that may join, whose operator sleeps through deaths.
pub(super) fn unattended(seed: u64, nodes: usize) -> RunPlan {
    let mut plan = RunPlan::calm(seed, nodes, 2, 8).with_spares(1);
    plan.placements = vec![PlacementSetting { is_even: true, changes_us: Vec::new() }; plan.nodes];
    plan.rebuild_after_ms = 3_000;
    plan.members = Some(MembershipChurn { has_deaths: true, floor: 3, ..MembershipChurn::scripted() });
    plan
}

pub(super) fn busy(seed: u64) -> RunPlan {
    let mut plan = three(seed);
    plan.proposals_max = 12;
    plan.load.clients = 10;
    plan.load.pause_us = 10 * MILLISECOND_US;
    plan.load.outstanding_max = 8;
    plan
}

/// Only the bytes of its own log make a group take a snapshot.
pub(super) fn with_tenant(seed: u64, nodes: usize, tenancy: Tenancy) -> RunPlan {
    let mut plan = RunPlan::calm(seed, nodes, 1, 4);
    plan.add_tenant(tenancy);
    plan.snapshots.log_entries = 1 << 30;
    plan.snapshots.segments = 4_000;
    plan
}

/// The others outgrow a small node, and three more may join.
pub(super) fn starved_with_spares(seed: u64) -> RunPlan {
    let mut plan = with_spares(seed);
    plan.add_tenant(Tenancy::Outgrows(2));
    plan
}

pub(super) fn small_cache(seed: u64) -> RunPlan {
    let mut plan = three(seed);
    plan.wal.cache_bytes_max = 0;
    plan.load.pause_us = 10 * MILLISECOND_US;
    plan
}

pub(super) fn slow_reads(seed: u64) -> RunPlan {
    let mut plan = small_cache(seed);
    plan.disk.read_us = 40 * MILLISECOND_US;
    plan.load.clients = 6;
    plan
}

/// A snapshot takes half a second to send, and the log is compacted sooner unless it is retained.
pub(super) fn snapshots_under_load(seed: u64) -> RunPlan {
    let mut plan = RunPlan::calm(seed, 3, 1, 1);
    plan.snapshots.log_bytes = 8 << 10;
    plan.snapshots.state_percent = 0;
    plan.snapshots.send_bytes_per_tick = 8 << 10;
    plan.load.clients = 10;
    plan.load.pause_us = 10 * MILLISECOND_US;
    plan.load.cold_tags = 150;
    plan.load.hot_per_million = 0;
    plan.load.value_bytes_max = 1_000;
    plan.load.mix = [1, 0, 10, 0, 0, 0, 0];
    plan
}

/// The log is never compacted, so no snapshot rescues a follower to which the leader fails to send entries.
pub(super) fn without_snapshots(seed: u64) -> RunPlan {
    let mut plan = RunPlan::calm(seed, 3, 1, 1);
    plan.snapshots.log_bytes = 1 << 30;
    plan.snapshots.log_entries = 1 << 30;
    plan.snapshots.segments = 1 << 10;
    plan
}

/// Locks are taken all the time. The clocks are an hour ahead, are corrected, and jump ahead again.
pub(super) fn wrong_clocks(seed: u64) -> RunPlan {
    let mut plan = three(seed);
    let hour_ms = 3_600_000;
    plan.calendar = Calendar::set_together(&[(0, hour_ms), (4 * SECOND_US, 0), (40 * SECOND_US, hour_ms)]);
    plan.snapshots.log_bytes = 1 << 30;
    plan.snapshots.log_entries = 1 << 30;
    plan.snapshots.segments = 1 << 10;
    plan.commands_per_million = 900_000;
    plan.faults_until_us = 50 * SECOND_US;
    plan
}

/// Locks are taken all the time in one group, while all clocks are set as `settings` say.
pub(super) fn with_locks(seed: u64, settings: &[(u64, i64)]) -> RunPlan {
    let mut plan = RunPlan { calendar: Calendar::set_together(settings), groups: 1, ..wrong_clocks(seed) };
    plan.load.pause_us = 15 * MILLISECOND_US;
    plan.faults_until_us = 26 * SECOND_US;
    plan
}

pub(super) fn far_follower(seed: u64) -> RunPlan {
    let mut plan = RunPlan::calm(seed, 3, 1, 1);
    plan.place_far(FarNode { node: 2, one_way_us: 50 * MILLISECOND_US });
    plan
}

pub(super) fn with_handicap(seed: u64, handicap: Handicap, node: Option<usize>) -> RunPlan {
    let mut plan = RunPlan::calm(seed, 3, 1, 6);
    plan.handicap(Handicapped { handicap, node, from_us: 4 * SECOND_US });
    plan.faults_until_us = 5 * SECOND_US;
    plan
}

/// One group, to which a value of nearly 4 KB is written every few seconds.
pub(super) fn with_large_values(seed: u64) -> RunPlan {
    let mut plan = RunPlan::calm(seed, 3, 1, 1);
    plan.consensus.heartbeat_ticks = 4;
    // A leader resends after the longest election timeout, and the small frames of the simulator never fill its queue.
    plan.consensus.election_ticks_max = 120;
    plan.load.clients = 1;
    plan.load.pause_us = 4 * SECOND_US;
    plan.load.outstanding_max = 1;
    plan.load.cold_tags = 1;
    plan.load.value_bytes_min = 3_500;
    plan.load.value_bytes_max = 3_800;
    plan.load.mix = [0, 0, 1, 0, 0, 0, 0];
    plan.load.request_timeout_us = 10 * SECOND_US;
    plan.faults_until_us = 70 * SECOND_US;
    plan
}

pub(super) fn with_scripts(seed: u64) -> RunPlan {
    RunPlan { scripts: true, ..RunPlan::calm(seed, 3, 1, 1) }
}

pub(super) fn with_backups(seed: u64) -> RunPlan {
    RunPlan { backups: true, ..RunPlan::calm(seed, 3, 2, 6) }
}

/// A random plan of a rare kind: the first one that is drawn from seeds which `seed` stands for.
fn drawn_until(seed: u64, is_of_kind: fn(&RunPlan) -> bool) -> RunPlan {
    let mut seeds = Random::stream(seed, "plans of a kind");
    std::iter::repeat_with(|| RunPlan::draw(seeds.number() >> 32)).find(is_of_kind).expect("the draws never end")
}

pub(super) fn short_of_memory(seed: u64) -> RunPlan {
    drawn_until(seed, |plan| plan.resources.shortage == Some(Shortage::Memory))
}

pub(super) fn shards_on_a_full_volume(seed: u64) -> RunPlan {
    drawn_until(seed, |plan| plan.resources.shortage == Some(Shortage::FullVolume) && plan.shards > 1)
}

pub(super) fn changes_of_shards(seed: u64) -> RunPlan {
    drawn_until(seed, |plan| plan.resharding_pause_us.is_some() && plan.founders >= 3)
}

/// A single node, whose first start is from a backup in every other run.
pub(super) fn single(seed: u64) -> RunPlan {
    RunPlan { faults_until_us: 3 * SECOND_US, ..RunPlan::calm(seed, 1, 3, 3) }
}

/// Locks are taken all the time. From the fourth second on, the clock of one node is an hour ahead.
pub(super) fn one_wrong_clock(seed: u64) -> RunPlan {
    RunPlan { calendar: Calendar::set_one(seed as usize % 3, 4 * SECOND_US, 3_600_000), ..with_locks(seed, &[]) }
}

/// The others outgrow node 3 while it is away. It returns to a log, and the data stays too large for it for a long time.
pub(super) fn outgrown_for_long(seed: u64) -> RunPlan {
    RunPlan { faults_until_us: 24 * SECOND_US, ..with_tenant(seed.wrapping_mul(4), 3, Tenancy::Outgrows(2)) }
}
