//! Fills in the status of a shard, for clients and for the metrics.
//!
//! Invariant: no field gets a default here, so one that is added to a report does not compile until it has a value.

use std::collections::BTreeMap;

use ringraft_net::status_report::{LatencyTotals, OutlookReport, RoomReport, ShardReport, StatusRefusal, WalReport};

use crate::metrics::histogram::Histogram;
use crate::ports::clients::ConnectionId;
use crate::shard::{Shard, scrub};
use crate::topology::{CONTROL_VOTERS, FORMAT_4_SINCE, NodeState, Outlook, Placement};

/// Report intervals after a start in which all peers should have dialled a shard again.
const LINKING_REPORTS: u64 = 5;

impl Shard {
    /// The status as JSON, as clients get it.
    #[must_use]
    pub fn status_json(&self) -> String {
        json_of(&self.status())
    }

    /// The same with the traffic, in which `asker` sees only the keys that it may read.
    pub(in crate::shard) fn traffic_json(&mut self, asker: ConnectionId) -> String {
        let (clients, now_us) = (&self.io.clients, self.io.now_us);
        let may_read = &|key: &[u8]| clients.may_read(asker, key);

        let mut traffic = clients.traffic.report(self.settings.groups, may_read, now_us);
        (traffic.largest_values, traffic.has_seen_all_values) = self.largest.ask(may_read, now_us);
        json_of(&ShardReport { traffic: Some(traffic), ..self.status() })
    }

    /// The state of this shard.
    #[must_use]
    pub fn status(&self) -> ShardReport {
        let topology = &self.settings.topology;
        let replicas = self.groups.iter().map(|group| {
            let requests = self.io.metrics.group_requests.of(group.id());
            group.inspect(&self.io.peers).status(self.io.storage.snapshot_index(group.id()), requests)
        });
        ShardReport {
            groups: replicas.collect(),
            nodes: self.control.gossip.node_statuses(self.ticks, &self.settings),
            elsewhere: self.control.leaders.elsewhere(&self.groups),
            stopped_by_zones: if self.settings.shard == 0 { topology.stopped_by_zones() } else { BTreeMap::new() },
            ..self.short_status()
        }
    }

    /// The status without its lists of groups and nodes. The metrics take it every second, and those lists can be long.
    pub(super) fn short_status(&self) -> ShardReport {
        let topology = &self.settings.topology;
        let protection = self.control.protection;
        let own_node = topology.node(self.settings.node);
        let joining = topology.nodes().iter().filter(|node| node.state == NodeState::Joining);
        let linked = self.io.peers.nodes().filter(|node| self.io.peers.is_connected(*node));
        let placement = if self.settings.live.places_evenly { Placement::Even } else { Placement::Ring };

        ShardReport {
            node: self.settings.node.0,
            shard: self.settings.shard,
            cluster_id: self.cluster_id(),
            now_us: self.io.now_us,
            counters: self.counters(),
            peer_messages_dropped: self.io.peers.dropped(),
            topology_epoch: self.settings.topology.epoch(),
            http_address: self.control.services.http.clone(),
            grpc_address: self.control.services.grpc.clone(),
            tls: self.settings.security.tls.name().to_owned(),
            certificate_ends_s: protection.certificate_ends_s,
            plain_connections: protection.plain_connections,
            plain_connections_ever: protection.plain_connections_ever,
            access_epoch: self.control.users.lasting_epoch(),
            access_enforced: self.access().is_enforced(),
            peers_connected: linked.map(|node| node.0).collect(),
            missing_founders: self.founding.introductions().awaited(),
            instances: self.instances(),
            doubled_nodes: self.io.peers.doubles(self.io.now_us).map(|node| node.0).collect(),
            losses: self.io.losses.latest(),
            lost_writes: self.witness.conflicts.reports(&self.settings).collect(),
            clients: self.io.clients.open_count() as u64,
            condition: self.io.peers.table.own_condition,
            disk_stalled: self.stall.is_stalled(),
            disk_slow: self.speed.is_disk_slow(),
            room: self.room_status(),
            damaged_files: scrub::damaged_files(&self.io.storage).collect(),
            repair: self.repair_status(),
            warnings: self.io.warnings.texts().map(String::from).collect(),
            warning_topics: self.io.warnings.topics().collect(),
            commit_latency: latency_totals(&self.io.metrics.latencies.commit),
            wal: self.wal_status(),
            release: env!("CARGO_PKG_VERSION").to_owned(),
            needs_restart: self.reloads.unapplied.needs_restart(),
            process_cpu_us: self.cpu_clock.map(|read| read()),
            slow: self.is_slow(),
            drained: self.control.is_drain_saved,
            stopping: self.control.is_stopping,
            needs_operator: self.needs_operator(),
            joining_nodes: joining.map(|node| node.id.0).collect(),
            voters_wanted: self.voters_wanted(),
            shard_addresses: own_node.map(|node| node.addresses.clone()).unwrap_or_default(),
            next_shards: topology.next_shards(),
            shards_at_next_start: self.control.saved_shards,
            old_clients: self.old_clients,
            pinned_groups: self.groups.pinned(),
            io_backend: self.io_backend.to_owned(),
            caveats: self.caveats.clone(),
            background_us: self.io.background.named_times_us().map(|(task, us)| (task.to_owned(), us)).collect(),
            zone: topology.zone(self.settings.node).map(str::to_owned),
            silent_peers: self.silent_peers(),
            just_started: self.ticks < self.settings.reports(LINKING_REPORTS),
            replication_factor: topology.replication_factor(),
            placement: placement.name().to_owned(),
            outlook: self.control.outlook().map(outlook_report),
            recent_crashes: self.io.metrics.crashes.count_at(self.io.now_us),
            slow_flushes_us: self.io.metrics.slow_flushes.recent_us(self.io.now_us),
            ..ShardReport::default()
        }
    }

    fn cluster_id(&self) -> String {
        let shared = self.settings.shared.iter().find(|(key, _)| key == "cluster_id");
        shared.map(|(_, id)| id.clone()).unwrap_or_default()
    }

    fn instances(&self) -> BTreeMap<u64, String> {
        let known = self.founding.introductions().instances(&self.settings.topology);
        known.into_iter().map(|(node, instance)| (node, instance.to_string())).collect()
    }

    /// The memory of this node and the free space of this shard, as of the last tick.
    #[must_use]
    pub fn room_status(&self) -> RoomReport {
        let own = self.io.capacity.health();
        let known = |bytes: i64| (bytes < i64::MAX).then_some(bytes.max(0).unsigned_abs());
        RoomReport {
            memory_bytes: own.memory_bytes,
            memory_budget_bytes: own.memory_budget_bytes,
            memory_room_bytes: known(own.free_memory_bytes),
            data_bytes: self.resources.data_bytes(),
            disk_room_bytes: known(own.free_space_bytes),
            clock_off_ms: self.io.clock_off_ms(),
            log_time_ahead_ms: self.clocks.ahead_ms,
        }
    }

    fn wal_status(&self) -> WalReport {
        let (wal, stats) = (&self.io.storage.wal, self.io.storage.wal.stats());
        WalReport {
            durable_sequence: wal.durable_sequence(),
            flushes: stats.flushes,
            flush_latency: latency_totals(&self.io.metrics.latencies.flush),
            bytes_written: stats.bytes_written,
            record_bytes: stats.record_bytes,
            segments: stats.segments as u64,
            pool_free: stats.pool_free as u64,
            full: self.is_full(),
            pool_empty: stats.pool_empty,
        }
    }

    /// The number of voters that every group has at least, once its members have been changed.
    pub(super) fn voters_wanted(&self) -> u64 {
        let topology = &self.settings.topology;
        let staying_nodes = topology.nodes().iter().filter(|node| node.is_placeable()).count();
        let voters = staying_nodes.min(topology.replication_factor() as usize);

        // Group 0 gets no further voters while a member could not read the topology that has them.
        let is_capped = !self.io.peers.cluster_protocol.all_understand(FORMAT_4_SINCE);
        (if is_capped { voters.min(CONTROL_VOTERS) } else { voters }) as u64
    }

    /// The peers that have stopped reporting, or whose round trip exceeds the election timeout. No election succeeds
    /// over such a slow link, so it counts as silent too.
    pub(super) fn silent_peers(&self) -> Vec<u64> {
        self.io.peers.table.silent_or_distant().map(|node| node.0).collect()
    }
}

fn json_of(status: &ShardReport) -> String {
    serde_json::to_string(status).unwrap_or_else(|error| error_json(&error.to_string()))
}

/// The JSON that is sent instead of a status that cannot be provided.
pub(in crate::shard) fn error_json(message: &str) -> String {
    serde_json::json!(StatusRefusal { error: message.to_owned() }).to_string()
}

fn outlook_report(outlook: &Outlook) -> OutlookReport {
    OutlookReport {
        epoch: outlook.epoch,
        groups_moving: outlook.groups_moving,
        groups_waiting: outlook.groups_waiting,
        groups_held_back: outlook.groups_held_back,
        placement: outlook.placement.map(|placement| placement.name().to_owned()),
        short_nodes: outlook.short.iter().map(|node| node.0).collect(),
        absences: outlook.absences.clone(),
    }
}

fn latency_totals(histogram: &Histogram) -> LatencyTotals {
    LatencyTotals { count: histogram.count(), sum_us: histogram.sum(), max_us: histogram.maximum() }
}
