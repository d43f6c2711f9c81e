//! Validates a configuration, and derives the settings of each part of a node from it.
//!
//! Invariant: only [`NodeConfig::validate`] creates a [`ValidNodeConfig`], so code that receives one needs no checks.

use std::collections::{BTreeMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use ringraft_net::slots::SLOTS;
use ringraft_net::tls::Mode;
use ringraft_raft::{Config, GroupId, Membership, NodeId};
use xxhash_rust::xxh3::xxh3_64;

use super::memory::BUDGET_BYTES_MIN;
use super::{NodeConfig, NodeConfigError, Resolved, SETTINGS, Switch};
use crate::address::Address;
use crate::background::CopyLimits;
use crate::limits::Limits;
use crate::ports::promise_record::PromiseRecord;
use crate::ports::settings::{LargeRound, LiveSettings, SnapshotSettings};
use crate::shard::board::{Reloaded, Services};
use crate::shard::{FIRST_ELECTION_TICKS, SecuritySettings, ShardSettings, WatchSettings};
use crate::snapshot::ChunkBytes;
use crate::topology::{NODES_MAX, Placement, Topology, TopologyError};

/// Time between two reports to other nodes.
const REPORT_MS: u64 = 1_000;

/// If a follower does not acknowledge a snapshot chunk within this time, the leader backs off from it for a while.
const SNAPSHOT_TIMEOUT_MS: u64 = 10_000;

/// Overhead of an archived request, in addition to its keys and values.
const REQUEST_OVERHEAD_BYTES: u32 = 1024;

/// Overhead of a record, in addition to its requests.
const RECORD_OVERHEAD_BYTES: usize = 4096;

/// A checked configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidNodeConfig(
    NodeConfig,
    /// The values that were asked for, if some may have been lowered to fit the machine.
    pub(super) Vec<(&'static str, String)>,
);

impl std::ops::Deref for ValidNodeConfig {
    type Target = NodeConfig;

    fn deref(&self) -> &NodeConfig {
        &self.0
    }
}

fn relation(holds: bool, message: impl FnOnce() -> String) -> Result<(), NodeConfigError> {
    if holds { Ok(()) } else { Err(NodeConfigError::Relation(message())) }
}

impl NodeConfig {
    /// The bounds of the state machine and of requests.
    #[must_use]
    pub fn limits(&self) -> Limits {
        Limits {
            key_bytes_max: self.key_bytes_max,
            value_bytes_max: self.value_bytes_max,
            request_bytes_max: self.request_bytes_max,
            operations_max: self.operations_max,
            sessions_max: self.sessions_max,
            session_window_max: self.session_window_max,
            sessions_bytes_max: self.sessions_bytes_max,
            ..Limits::default()
        }
    }

    /// Checks every bound and every relation between settings.
    ///
    /// # Errors
    /// The first violation, with its remedy.
    pub fn validate(self) -> Result<ValidNodeConfig, NodeConfigError> {
        self.check_bounds()?;
        self.check_required()?;
        self.check_addresses()?;
        self.check_relations()?;
        self.check_first_users()?;
        let config = ValidNodeConfig(self, Vec::new());
        let moved = config.moved_addresses();
        relation(!moved.values().any(|new| moved.contains_key(new)), || {
            String::from(
                "moved names an address as an old and as a new one: move these nodes one after the other, with `ringraft node move`",
            )
        })?;
        let core = config.consensus().validate();
        core.map_err(|error| NodeConfigError::Relation(error.to_string()))?;
        let wal = config.wal_config().validate(config.wal_identity(0));
        let wal = wal.map_err(|error| NodeConfigError::Relation(error.to_string()))?;
        let groups = config.groups.div_ceil(u32::from(config.shards));
        let bytes = wal.record_bytes_max.max(config.append_bytes_max as usize);
        relation(wal.segment_takes(bytes, groups as usize), || {
            format!(
                "segment_bytes = {} cannot hold {bytes} bytes of entries (append_bytes_max, or the largest entry) in \
                 addition to the states of {groups} groups of a shard: raise segment_bytes or use fewer groups",
                wal.segment_bytes
            )
        })?;
        let topology = config.initial_topology().map_err(|error| NodeConfigError::Relation(error.to_string()))?;
        let (bytes, bytes_max) = (topology.encode().len(), config.value_bytes_max as usize);
        relation(bytes <= bytes_max, || {
            format!(
                "value_bytes_max = {bytes_max} is too small for the cluster's own topology: make it at least {bytes}"
            )
        })?;
        Ok(config)
    }

    fn check_first_users(&self) -> Result<(), NodeConfigError> {
        let Some(document) = self.first_users.document() else { return Ok(()) };
        relation(self.tls == Mode::Require, || {
            String::from(
                "first_users cannot be recognized without certificates: set tls = require, or remove first_users",
            )
        })?;

        let bytes = document.encode().len();
        relation(bytes <= self.value_bytes_max as usize, || {
            format!("value_bytes_max = {} is too small for first_users: make it at least {bytes}", self.value_bytes_max)
        })
    }

    fn check_required(&self) -> Result<(), NodeConfigError> {
        self.missing().first().map_or(Ok(()), |key| Err(NodeConfigError::missing(key)))
    }

    /// The required settings that were not given.
    #[must_use]
    pub fn missing(&self) -> Vec<&'static str> {
        let required = [
            ("id", self.id != 0),
            ("cluster_id", self.cluster_id.0 != [0; 16]),
            ("data_dir", !self.data_dir.as_os_str().is_empty()),
            ("peers", !self.peers.0.is_empty()),
        ];
        required.into_iter().filter(|(_, given)| !given).map(|(key, _)| key).collect()
    }

    fn check_addresses(&self) -> Result<(), NodeConfigError> {
        let peers = &self.peers.0;
        relation(peers.contains_key(&self.id), || {
            format!(
                "peers names the nodes {} but not this one ({}): list it with its own address",
                self.peers.ids(),
                self.id
            )
        })?;
        relation(peers.len() <= NODES_MAX, || {
            format!("peers names {} nodes, but at most {NODES_MAX} are allowed", peers.len())
        })?;
        let last_shard = self.shards - 1;
        let mut taken = HashSet::new();
        for (id, address) in peers {
            relation(address.port.checked_add(last_shard).is_some(), || {
                format!("node {id}: port {} is too high for {} shards: choose a lower one", address.port, self.shards)
            })?;
            for shard in 0..self.shards {
                relation(taken.insert(address.of_shard(shard)), || {
                    format!(
                        "peers gives {} to two nodes: shard s listens on port + s, so keep the ports of nodes on one \
                         host at least {} apart",
                        address.of_shard(shard),
                        self.shards
                    )
                })?;
            }
        }
        self.check_services()?;
        let listen = self.listen.as_ref();
        relation(listen.is_none_or(|address| address.port.checked_add(last_shard).is_some()), || {
            format!("listen: the port is too high for {} shards: choose a lower one", self.shards)
        })
    }

    /// Whether shard 0 listens for the gateway too. With TLS it could not tell their clients apart by the first bytes.
    #[must_use]
    pub fn shares_port(&self) -> bool {
        let spelled = |address: &Address| (address.host.replace("localhost", "127.0.0.1"), address.port);
        let both = self.listen.as_ref().or(self.peers.0.get(&self.id)).zip(self.http_address.as_ref());
        self.tls == Mode::Off && both.is_some_and(|(own, http)| spelled(own) == spelled(http))
    }

    /// Checks that the ports for HTTP, gRPC, metrics and profiles differ from each other and from the shards' ports.
    fn check_services(&self) -> Result<(), NodeConfigError> {
        let first = self.listen.as_ref().unwrap_or(&self.peers.0[&self.id]);
        let given = [
            ("http_address", &self.http_address),
            ("grpc_address", &self.grpc_address),
            ("metrics_address", &self.metrics_address),
            ("pprof_address", &self.pprof_address),
        ];
        let mut taken = Vec::new();
        for (key, address) in given.into_iter().filter_map(|(key, address)| Some((key, address.as_ref()?))) {
            let shards = first.port..=first.port.saturating_add(self.shards - 1);
            relation(!shards.contains(&address.port) || key == "http_address" && self.shares_port(), || {
                let rule = format!(
                    "only http_address may be the node's own address, {}, and only with tls = off",
                    first.of_shard(0)
                );
                format!("{key}: port {} is used by a shard of this node: choose another one ({rule})", address.port)
            })?;
            relation(!taken.contains(&address.port), || {
                format!("{key}: port {} is taken by another address of this node: choose another one", address.port)
            })?;
            taken.push(address.port);
        }
        Ok(())
    }

    fn check_relations(&self) -> Result<(), NodeConfigError> {
        let space = self.key_bytes_max + self.value_bytes_max + REQUEST_OVERHEAD_BYTES;
        relation(self.request_bytes_max >= space, || {
            format!(
                "request_bytes_max = {} cannot hold a key of key_bytes_max = {} and a value of value_bytes_max = {}: \
                 make it at least {space}",
                self.request_bytes_max, self.key_bytes_max, self.value_bytes_max
            )
        })?;
        relation(self.groups >= u32::from(self.shards), || {
            format!(
                "groups = {} leaves some of the {} shards without work: use at least one group per shard",
                self.groups, self.shards
            )
        })?;
        relation(self.inflight_bytes_max >= u64::from(self.append_bytes_max), || {
            format!(
                "inflight_bytes_max = {} is below append_bytes_max = {}: raise the first or lower the second",
                self.inflight_bytes_max, self.append_bytes_max
            )
        })?;
        relation(!(1..BUDGET_BYTES_MIN).contains(&self.memory_bytes_max), || {
            format!(
                "memory_bytes_max = {} is too small for a node: give it at least 32MiB, or 0",
                self.memory_bytes_max
            )
        })?;
        let (copy_min, copy_max) = (self.copy_bytes_per_second_min, self.copy_bytes_per_second_max);
        relation(copy_min <= copy_max, || {
            format!(
                "copy_bytes_per_second_min = {copy_min} is above copy_bytes_per_second_max = {copy_max}: lower the \
                 first or raise the second"
            )
        })?;
        relation(self.io_ring_depth.is_power_of_two(), || {
            format!("io_ring_depth = {} is not a power of two", self.io_ring_depth)
        })?;
        let cpus = self.cpus.0.len();
        relation(cpus == 0 || cpus == usize::from(self.shards), || {
            format!("cpus names {cpus} cores for {} shards: name one core per shard, or none", self.shards)
        })?;
        let has_keys = self.tls_certificate.is_some() && self.tls_key.is_some() && self.tls_authorities.is_some();
        relation(self.tls == Mode::Off || has_keys, || {
            String::from("tls needs tls_certificate, tls_key and tls_authorities: `ringraft tls node` makes them")
        })?;
        relation(self.disk_stall_ms >= self.tick_ms && self.digest_ms >= self.tick_ms, || {
            format!("disk_stall_ms and digest_ms must be at least tick_ms = {}", self.tick_ms)
        })?;
        relation(self.watchdog_ms > 2 * self.tick_ms, || {
            format!("watchdog_ms = {} must be more than two ticks of {} ms", self.watchdog_ms, self.tick_ms)
        })
    }

    /// The shortest election timeout, in milliseconds.
    #[must_use]
    pub fn election_timeout_min_ms(&self) -> u64 {
        u64::from(self.election_ticks_min) * self.tick_ms
    }

    /// The longest election timeout, in milliseconds.
    #[must_use]
    pub fn election_timeout_max_ms(&self) -> u64 {
        u64::from(self.election_ticks_max) * self.tick_ms
    }
}

impl Resolved {
    /// Checks every bound and every relation between settings.
    ///
    /// # Errors
    /// The first violation, with its remedy.
    pub fn validate(&self) -> Result<ValidNodeConfig, NodeConfigError> {
        self.config.clone().validate()
    }

    /// Checks values and relations. Missing settings get placeholders, because flags may supply them later.
    ///
    /// # Errors
    /// See [`NodeConfig::validate`].
    pub fn check(&self) -> Result<(), NodeConfigError> {
        let mut config = self.config.clone();
        let first = config.peers.0.keys().next().copied();
        for key in self.config.missing() {
            let id = if config.id == 0 { first.unwrap_or(1) } else { config.id };
            let value = match key {
                "id" => id.to_string(),
                "cluster_id" => "1".repeat(32),
                "peers" => format!("{id}=localhost:1024"),
                _ => String::from("."),
            };
            config
                .assign(key, &value)
                .map_err(|problem| NodeConfigError::value(super::info(key).key, &value, "check", problem))?;
        }
        config.validate().map(drop)
    }
}

impl ValidNodeConfig {
    /// This node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        NodeId(self.id)
    }

    /// All nodes, this one included, in the order of their ids.
    #[must_use]
    pub fn nodes(&self) -> Vec<NodeId> {
        self.peers.nodes().collect()
    }

    /// The other nodes.
    #[must_use]
    pub fn other_nodes(&self) -> Vec<NodeId> {
        self.peers.nodes().filter(|node| node.0 != self.id).collect()
    }

    /// The advertised addresses of each node's shards.
    #[must_use]
    pub fn addresses(&self) -> Vec<(NodeId, Vec<String>)> {
        let shards = |address: &Address| (0..self.shards).map(|shard| address.of_shard(shard)).collect();
        self.peers.0.iter().map(|(id, address)| (NodeId(*id), shards(address))).collect()
    }

    /// Maps each old shard address to its new one.
    #[must_use]
    pub fn moved_addresses(&self) -> BTreeMap<String, String> {
        let of_shards = |(old, new): &(Address, Address)| {
            (0..self.shards).map(|shard| (old.of_shard(shard), new.of_shard(shard))).collect::<Vec<_>>()
        };
        self.moved.0.iter().flat_map(of_shards).collect()
    }

    /// The initial topology of a new cluster of these nodes.
    ///
    /// # Errors
    /// There are more groups or nodes than a topology can hold, or an address is invalid.
    pub fn initial_topology(&self) -> Result<Topology, TopologyError> {
        Topology::initial(self.addresses(), self.groups, self.shards, self.replication_factor)
    }

    /// The advertised address of a node's shard.
    #[must_use]
    pub fn address(&self, node: NodeId, shard: u16) -> Option<String> {
        self.peers.0.get(&node.0).map(|address| address.of_shard(shard))
    }

    /// Where a shard of this node listens.
    #[must_use]
    pub fn listen_address(&self, shard: u16) -> String {
        let address = self.listen.as_ref().unwrap_or(&self.peers.0[&self.id]);
        address.of_shard(shard)
    }

    /// The first address that exposes this node's data to the network; `None` if TLS is required. Names are not
    /// resolved: every name except `localhost` counts as a network address.
    #[must_use]
    pub fn open_address(&self) -> Option<String> {
        if self.tls == Mode::Require {
            return None;
        }
        let own = self.listen.as_ref().unwrap_or(&self.peers.0[&self.id]);
        let given = [Some(own), self.http_address.as_ref(), self.grpc_address.as_ref()];
        given.into_iter().flatten().find(|address| !address.is_loopback()).map(|address| address.of_shard(0))
    }

    /// The advertised HTTP and gRPC addresses. A wildcard listen address is replaced by this node's host in `peers`.
    #[must_use]
    pub fn services(&self) -> Services {
        let own = &self.peers.0[&self.id].host;
        let everywhere = ["0.0.0.0", "[::]"];
        let reached = |address: &Address| {
            let host = if everywhere.contains(&address.host.as_str()) { own } else { &address.host };
            format!("{host}:{}", address.port)
        };
        let http = self.http_address.as_ref().map(reached).unwrap_or_default();
        let grpc = self.grpc_address.as_ref().map(reached);
        Services { grpc: grpc.unwrap_or_else(|| http.clone()), http }
    }

    /// The core a shard is pinned to.
    #[must_use]
    pub fn cpu(&self, shard: u16) -> Option<usize> {
        self.cpus.0.get(usize::from(shard)).map(|cpu| usize::from(*cpu))
    }

    /// The groups whose replicas live on a shard, in order.
    pub fn groups_of_shard(&self, shard: u16) -> impl Iterator<Item = GroupId> + use<> {
        (u32::from(shard)..self.groups).step_by(usize::from(self.shards)).map(GroupId)
    }

    /// Directory of the log: one directory per shard below it.
    #[must_use]
    pub fn wal_directory(&self) -> PathBuf {
        self.layout().wal
    }

    /// `ms` in ticks, at least one.
    #[must_use]
    pub fn ticks(&self, ms: u64) -> u32 {
        u32::try_from(ms.div_ceil(self.tick_ms)).unwrap_or(u32::MAX).max(1)
    }

    /// The settings of a shard that may change while it runs.
    #[must_use]
    pub fn live(&self) -> LiveSettings {
        let per_tick = |per_second: u64| (per_second.saturating_mul(self.tick_ms) / 1_000).max(1);
        LiveSettings {
            proposals_max: self.proposals_max as usize,
            connections_max: self.connections_max as usize,
            reply_bytes_max: self.reply_bytes_max as usize,
            commit_delay_max_us: self.commit_delay_max_us,
            large_round: LargeRound::default(),
            runs_scripts: self.scripts == Switch::On,
            disk_stall_ticks: self.ticks(self.disk_stall_ms),
            digest_ticks: self.ticks(self.digest_ms),
            catch_up_bytes: self.catch_up_bytes,
            redis_keys_max: self.redis_keys_max as usize,
            spreads_leaders: self.spread_leaders == Switch::On,
            places_evenly: self.placement == Placement::Even,
            rebuild_after_ms: self.rebuild_after_ms,
            copies: CopyLimits {
                bytes_per_second_min: self.copy_bytes_per_second_min,
                bytes_per_second_max: self.copy_bytes_per_second_max,
            },
            snapshots: SnapshotSettings {
                identity: crc32c::crc32c(&self.cluster_id.0),
                log_bytes: self.snapshot_log_bytes,
                state_percent: self.snapshot_state_percent,
                log_entries: self.snapshot_log_entries,
                segments: self.snapshot_segments as usize,
                chunk_bytes: ChunkBytes::default(),
                write_bytes_per_tick: per_tick(self.snapshot_write_bytes_per_second),
                send_bytes_per_tick: per_tick(self.snapshot_send_bytes_per_second),
                streams_max: self.snapshot_streams_max as usize,
                timeout_ticks: self.ticks(SNAPSHOT_TIMEOUT_MS),
            },
        }
    }

    /// The settings of one shard. `topology` and `initial` come from the data directory. `incarnation` identifies this
    /// run of the process.
    #[must_use]
    pub fn shard_settings(
        &self,
        shard: u16,
        topology: Arc<Topology>,
        initial: Vec<Membership>,
        incarnation: u64,
    ) -> ShardSettings {
        ShardSettings {
            node: self.node(),
            shard,
            shards: self.shards,
            groups: self.groups,
            topology,
            initial,
            shared: Arc::default(),
            limits: self.limits(),
            consensus: self.consensus(),
            entry_bytes_max: self.entry_bytes_max as usize,
            peer_queue_bytes_max: self.peer_queue_bytes_max as usize,
            leader_priority: self.leader_priority,
            watches: WatchSettings {
                watches_max: self.watches_max as usize,
                ring_bytes: self.watch_ring_bytes as usize,
            },
            report_ticks: self.ticks(REPORT_MS),
            first_election_ticks: FIRST_ELECTION_TICKS,
            incarnation,
            log_id: 0,
            promises: PromiseRecord::default(),
            security: SecuritySettings {
                cluster: self.cluster_id.0,
                tls: self.tls,
                first_users: self.first_users.document(),
                random: None,
            },
            script_time: None,
            live: self.live(),
        }
    }

    /// Returns this configuration with the reloadable settings taken from `new`, and a list of the differences.
    ///
    /// # Errors
    /// The new values conflict with settings that cannot be reloaded.
    pub fn with_reloaded(&self, new: &Self) -> Result<(Self, Reloaded), NodeConfigError> {
        let mut next = self.0.clone();
        let mut reloaded = Reloaded::default();
        for (info, ((key, before), (_, after))) in SETTINGS.iter().zip(next.values().into_iter().zip(new.values())) {
            if before == after {
                continue;
            }
            if !info.reload {
                reloaded.restart.push(key.to_owned());
                continue;
            }
            next.assign(key, &after)
                .map_err(|problem| NodeConfigError::value(key, &after, "the configuration", problem))?;
            reloaded.changed.push((key.to_owned(), after));
        }
        let Self(config, _) = next.validate()?;
        Ok((Self(config, self.1.clone()), reloaded))
    }

    /// Whether a setting differs only because it follows from others, such as a cache from the memory budget.
    pub(crate) fn asks_the_same(&self, new: &Self, key: &str) -> bool {
        self.1.iter().any(|asked| asked.0 == key && new.1.contains(asked))
    }

    /// The configuration of every group's Raft core.
    fn consensus(&self) -> Config {
        let per_tick = self.catch_up_bytes_per_second.saturating_mul(self.tick_ms) / 1_000;
        Config {
            id: self.node(),
            election_ticks_min: self.election_ticks_min,
            election_ticks_max: self.election_ticks_max,
            heartbeat_ticks: self.heartbeat_ticks,
            append_bytes_max: self.append_bytes_max,
            inflight_bytes_max: self.inflight_bytes_max,
            catch_up_bytes_per_tick: if self.catch_up_bytes_per_second == 0 { 0 } else { per_tick.max(1) },
            uncommitted_bytes_max: self.uncommitted_bytes_max,
            tick_us: self.tick_ms * 1_000,
            lease_drift_percent: if self.lease_reads == Switch::On { self.lease_drift_percent } else { 100 },
            seed: self.cluster_digest() ^ self.id.wrapping_mul(0x9E37_79B9_7F4A_7C15),
        }
    }

    /// Maximum size of a request that changes the topology. It holds both the old and the new value.
    fn topology_bytes_max(&self) -> u32 {
        2 * self.value_bytes_max + REQUEST_OVERHEAD_BYTES
    }

    fn wal_config(&self) -> ringraft_wal::WalConfig {
        ringraft_wal::WalConfig {
            block_bytes: self.block_bytes as usize,
            segment_bytes: self.segment_bytes,
            segments_max: self.segments_max,
            segments_ready: self.segment_pool,
            batch_bytes_max: self.batch_bytes_max as usize,
            record_bytes_max: self.entry_bytes_max.max(self.request_bytes_max).max(self.topology_bytes_max()) as usize
                + RECORD_OVERHEAD_BYTES,
            flushes_in_flight_max: self.flushes_in_flight_max as usize,
            backlog_bytes_max: self.backlog_bytes_max as usize,
            cache_bytes_max: self.cache_bytes_max as usize,
        }
    }

    /// The identity of a shard's log.
    #[must_use]
    pub fn wal_identity(&self, shard: u16) -> ringraft_wal::WalIdentity {
        ringraft_wal::WalIdentity { cluster: self.cluster_id.0, node: self.id, shard: u32::from(shard) }
    }

    /// The configuration of a shard's log.
    #[must_use]
    pub fn wal(&self, shard: u16) -> ringraft_wal::ValidConfig {
        self.wal_config().validate(self.wal_identity(shard)).expect("checked by validate()")
    }

    /// The values that must be equal on all nodes, in a fixed order. They are stored in the data directory.
    #[must_use]
    pub fn shared_values(&self) -> Vec<(&'static str, String)> {
        let is_shared = |key: &str| SETTINGS.iter().any(|info| info.shared && info.key == key);
        let mut values: Vec<_> = self.values().into_iter().filter(|(key, _)| is_shared(key)).collect();
        values.push(("slots", SLOTS.to_string()));
        values.push(("nodes", self.peers.ids()));
        values
    }

    /// Digest of [`ValidNodeConfig::shared_values`]: compared in the handshake of peers.
    #[must_use]
    pub fn cluster_digest(&self) -> u64 {
        digest_of(self.shared_values().iter().map(|(key, value)| (*key, value.as_str())))
    }
}

/// Digest of keys and values in the given order.
pub(crate) fn digest_of<'a>(values: impl Iterator<Item = (&'a str, &'a str)>) -> u64 {
    let text: String = values.map(|(key, value)| format!("{key}={value}\n")).collect();
    xxh3_64(text.as_bytes())
}
