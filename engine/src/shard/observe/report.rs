//! The status of a shard as the JSON that clients get.
//!
//! [`ShardStatus`] is frozen and may get no new fields, so every new key is a field of [`ShardReport`]. The conversions
//! here fill in no defaults: a field that is added to a report does not compile until it has a value.

use std::collections::BTreeMap;

use ringraft_net::internal::{
    CounterReport, LatencyTotals, LossReport, OutlookReport, PeerNodeReport, RepairProgress, ReplicaReport, RoomReport,
    ShardReport, StatusRefusal, TargetReport, WalReport,
};
use ringraft_net::{ElsewhereView, FollowerView};
use ringraft_raft::GroupId;
use ringraft_wal::Disk;

use super::status::{FollowerStatus, GroupStatus, ShardStatus};
use crate::metrics::counters::{LatencyStatus, RoomStatus, WalStatus};
use crate::metrics::readings::ShardCounters;
use crate::ports::losses::LossStatus;
use crate::shard::control::{ElsewhereStatus, NodeStatus};
use crate::shard::groups::Groups;
use crate::shard::{RepairStatus, Shard};
use crate::state_machine::StateMachine;
use crate::topology::{CONTROL_VOTERS_MAX, NodeState, Outlook, Placement};

/// Report intervals after a start in which all peers should have dialled a shard again.
const LINKING_REPORTS: u64 = 5;

impl<D: Disk> Shard<D> {
    /// The status as JSON, as clients get it.
    #[doc(hidden)]
    #[must_use]
    pub fn status_json(&self) -> String {
        let report = self.status_report(self.status());
        serde_json::to_string(&report).unwrap_or_else(|error| error_json(&error.to_string()))
    }

    fn status_report(&self, status: ShardStatus) -> ShardReport {
        let topology = &self.settings.topology;
        let own_node = topology.node(self.settings.node);
        let joining = topology.nodes().iter().filter(|node| node.state == NodeState::Joining);
        let placement = if self.io.tuning.places_evenly { Placement::Even } else { Placement::Ring };

        ShardReport {
            // What the frozen status has too.
            node: status.node,
            shard: status.shard,
            cluster_id: status.cluster_id,
            now_us: status.now_us,
            peer_messages_dropped: status.peer_messages_dropped,
            topology_epoch: status.topology_epoch,
            http_address: status.http_address,
            grpc_address: status.grpc_address,
            certificate_ends_s: status.certificate_ends_s,
            plain_connections: status.plain_connections,
            plain_connections_ever: status.plain_connections_ever,
            access_epoch: status.access_epoch,
            access_enforced: status.access_enforced,
            peers_connected: status.peers_connected,
            doubled_nodes: status.doubled_nodes,
            missing_founders: status.missing_founders,
            instances: status.instances,
            disk_stalled: status.disk_stalled,
            disk_slow: status.disk_slow,
            damaged_files: status.damaged_files,
            warnings: status.warnings,
            tls: status.tls.to_owned(),
            clients: status.clients as u64,
            groups: status.groups.into_iter().map(|group| replica_report(group, &self.groups)).collect(),
            nodes: status.nodes.into_iter().map(node_report).collect(),
            elsewhere: status.elsewhere.into_iter().map(elsewhere_view).collect(),
            losses: status.losses.into_iter().map(loss_report).collect(),
            room: Some(room_report(status.room)),
            repair: status.repair.map(repair_progress),
            commit_latency: Some(latency_totals(status.commit_latency)),
            wal: wal_report(&status.wal),

            // The shard has more counters than the frozen status.
            counters: self.counters().into(),

            // What only the report has.
            release: env!("CARGO_PKG_VERSION").to_owned(),
            needs_restart: Some(self.reloads.unapplied.needs_restart()),
            process_cpu_us: self.cpu_clock.map(|read| read()),
            slow: self.is_slow(),
            drained: self.control.is_drain_saved,
            stopping: self.control.is_stopping,
            needs_operator: self.needs_operator(),
            joining_nodes: joining.map(|node| node.id.0).collect(),
            voters_wanted: self.voters_wanted(),
            shard_addresses: own_node.map(|node| node.addresses.clone()).unwrap_or_default(),
            next_shards: topology.next_shards(),
            shards_at_next_start: Some(self.control.saved_shards),
            old_clients: Some(self.old_clients),
            pinned_groups: self.groups.pinned(),
            io_backend: self.io_backend.to_owned(),
            caveats: self.caveats.clone(),
            background_us: self.io.background.named_times_us().map(|(task, us)| (task.to_owned(), us)).collect(),
            zone: topology.zone(self.settings.node).map(str::to_owned),
            stopped_by_zones: if self.settings.shard == 0 { topology.stopped_by_zones() } else { BTreeMap::new() },
            silent_peers: self.silent_peers(),
            just_started: self.ticks < self.settings.reports(LINKING_REPORTS),
            replication_factor: Some(topology.replication_factor()),
            placement: Some(placement.name().to_owned()),
            outlook: self.control.outlook().map(outlook_report),
            recent_crashes: self.io.metrics.crashes.count_at(self.io.now_us),
            slow_flushes_us: self.io.metrics.slow_flushes.recent_us(self.io.now_us),
            error: (),
        }
    }

    /// The number of voters that every group has at least, once its members have been changed.
    pub(super) fn voters_wanted(&self) -> u64 {
        let topology = &self.settings.topology;
        let staying_nodes = topology.nodes().iter().filter(|node| node.is_placeable()).count();
        staying_nodes.min(topology.replication_factor() as usize).min(CONTROL_VOTERS_MAX) as u64
    }

    /// The peers that have stopped reporting, or whose round trip exceeds the election timeout. No election succeeds
    /// over such a slow link, so it counts as silent too.
    pub(super) fn silent_peers(&self) -> Vec<u64> {
        let consensus = &self.settings.consensus;
        let timeout_us = u64::from(consensus.election_ticks_min) * consensus.tick_us;
        self.io.peers.table.silent_or_slower(timeout_us.max(1)).map(|node| node.0).collect()
    }
}

/// The JSON that is sent instead of a status that cannot be provided.
pub(in crate::shard) fn error_json(message: &str) -> String {
    serde_json::json!(StatusRefusal { error: message.to_owned() }).to_string()
}

impl From<ShardCounters> for CounterReport {
    fn from(counters: ShardCounters) -> Self {
        macro_rules! by_name {
            ($($field:ident),* $(,)?) => {
                BTreeMap::from([$((stringify!($field).to_owned(), counters.$field)),*])
            };
        }
        Self {
            requests_proposed: counters.requests_proposed,
            reads: counters.reads,
            snapshots_installed: counters.snapshots_installed,
            scrubs: counters.scrubs,
            damages_found: counters.damages_found,
            repairs: counters.repairs,
            others: by_name![
                turns,
                entries_proposed,
                lease_reads,
                follower_reads,
                replies,
                overloaded,
                out_of_memory,
                moved,
                appends_refused_full,
                messages_refused_full,
                losses_of_followers,
                replies_put_off,
                clients_overflowed,
                bad_frames,
                disk_stalls,
                buffers_allocated,
                digests_compared,
                memberships_proposed,
                replicas_created,
                replicas_dropped,
                frames_without_replica,
                snapshots_taken,
                snapshots_failed,
                snapshots_sent,
                watch_bytes,
                redis_keys_refused
            ],
        }
    }
}

fn replica_report(status: GroupStatus, groups: &Groups) -> ReplicaReport {
    let state = groups.get(GroupId(status.group)).map(|replica| replica.state.machine());
    let follower = |FollowerStatus { node, match_index, next_index }| FollowerView { node, match_index, next_index };
    ReplicaReport {
        group: status.group,
        role: status.role.to_owned(),
        term: status.term,
        leader: status.leader,
        leader_since_us: status.leader_since_us,
        serving: status.serving,
        commit_index: status.commit_index,
        last_applied: status.last_applied,
        first_index: status.first_index,
        last_index: status.last_index,
        durable_index: status.durable_index,
        snapshot_index: status.snapshot_index,
        keys: status.keys,
        sessions: status.sessions,
        state_hash: status.state_hash,
        waiting: status.waiting as u64,
        elections: status.elections,
        voters: status.voters,
        outgoing: status.outgoing,
        learners: status.learners,
        membership_index: status.membership_index,
        target: status.target.map(|target| TargetReport { voters: target.voters, learners: target.learners }),
        change: status.change.to_owned(),
        followers: status.followers.into_iter().map(follower).collect(),
        data_bytes: state.map_or(0, StateMachine::data_bytes),
        snapshot_bytes: state.map_or(0, StateMachine::snapshot_bytes),
    }
}

fn outlook_report(outlook: &Outlook) -> OutlookReport {
    OutlookReport {
        epoch: outlook.epoch,
        groups_moving: outlook.groups_moving,
        groups_waiting: outlook.groups_waiting,
        groups_held_back: outlook.groups_held_back,
        placement: outlook.placement.map(|placement| placement.name().to_owned()),
        short_nodes: outlook.short.iter().map(|node| node.0).collect(),
    }
}

fn node_report(status: NodeStatus) -> PeerNodeReport {
    let NodeStatus { node, alive, epoch, release, requests_per_second, leader_priority, http_address, grpc_address } =
        status;
    PeerNodeReport { node, alive, epoch, release, requests_per_second, leader_priority, http_address, grpc_address }
}

fn elsewhere_view(status: ElsewhereStatus) -> ElsewhereView {
    let ElsewhereStatus { group, leader, term } = status;
    ElsewhereView { group, leader, term }
}

fn loss_report(status: LossStatus) -> LossReport {
    let LossStatus { group, node, first_index, last_index } = status;
    LossReport { group, node, first_index, last_index }
}

fn room_report(status: RoomStatus) -> RoomReport {
    RoomReport {
        memory_bytes: status.memory_bytes,
        memory_budget_bytes: status.memory_budget_bytes,
        memory_room_bytes: status.memory_room_bytes,
        data_bytes: status.data_bytes,
        disk_room_bytes: status.disk_room_bytes,
        clock_off_ms: status.clock_off_ms,
        log_time_ahead_ms: status.log_time_ahead_ms,
    }
}

fn repair_progress(status: RepairStatus) -> RepairProgress {
    let RepairStatus { stage, waits_for, groups_left } = status;
    RepairProgress { stage: stage.to_owned(), waits_for, groups_left }
}

fn latency_totals(status: LatencyStatus) -> LatencyTotals {
    let LatencyStatus { count, sum_us, max_us } = status;
    LatencyTotals { count, sum_us, max_us }
}

fn wal_report(status: &WalStatus) -> WalReport {
    WalReport {
        durable_sequence: status.durable_sequence,
        flushes: status.flushes,
        flush_latency: Some(latency_totals(status.flush_latency)),
        bytes_written: status.bytes_written,
        record_bytes: status.record_bytes,
        segments: status.segments,
        pool_free: status.pool_free,
        full: status.full,
        pool_empty: status.pool_empty,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_has_every_counter() {
        let counters = ShardCounters::default();
        let report = CounterReport::from(counters);
        assert_eq!(serde_json::to_value(report).unwrap(), serde_json::to_value(counters).unwrap());
    }
}
