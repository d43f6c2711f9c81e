//! The plan that a seed determines: cluster shape, network and disk speed, client load and faults.
//!
//! Swarm testing: each seed switches every fault class on or off and draws its strength, so that one class does not
//! mask another. A scenario writes its plan by hand.
//! Invariants: sizes keep the proportions that the production configuration requires (an append fits in a segment many
//! times, a request fits in a record). The plan is a function of the seed.

use std::net::{IpAddr, SocketAddr};

use ringraft_engine::limits::Limits;
use ringraft_engine::ports::settings::{LargeRound, LiveSettings, SnapshotSettings};
use ringraft_engine::snapshot::ChunkBytes;
use ringraft_engine::topology::Topology;
use ringraft_raft::{Config, NodeId};
use ringraft_wal::{ValidConfig, WalConfig, WalIdentity};

use crate::network::NetworkLatency;
use crate::random::Random;

mod calendar;
mod fault;
mod growth;
mod handicap;
mod members;
mod placement;
mod shortage;
mod single_fault;
mod tenants;

pub(crate) use calendar::Calendar;
pub use fault::Fault;
pub(crate) use growth::SHARDS_MAX;
pub(crate) use handicap::{FarNode, Handicap, Handicapped};
pub(crate) use members::MembershipChurn;
pub(crate) use placement::{FACTOR_MAX, PlacementSetting};
pub(crate) use shortage::{Desertion, Resources, Sequel, Shortage};
pub(crate) use single_fault::{SingleFault, Struck};
pub(crate) use tenants::Tenancy;

/// The address clients and peers know a shard by.
pub(crate) fn address(node: usize, shard: usize) -> String {
    format!("10.0.0.{}:{}", node + 1, 7_000 + shard)
}

/// The addresses of all shards of a node.
pub(crate) fn addresses(node: usize, shards: u16) -> Vec<String> {
    (0..usize::from(shards)).map(|shard| address(node, shard)).collect()
}

/// The node index and shard index of an address.
pub(crate) fn shard_at(address: SocketAddr) -> Option<(usize, usize)> {
    let IpAddr::V4(host) = address.ip() else { return None };
    Some((usize::from(host.octets()[3]).checked_sub(1)?, usize::from(address.port()).checked_sub(7_000)?))
}

/// The client workload.
#[derive(Clone, Debug)]
pub(crate) struct ClientLoad {
    pub(crate) clients: usize,
    /// Pause between two requests of a client, on average.
    pub(crate) pause_us: u64,
    pub(crate) outstanding_max: usize,
    pub(crate) sessions: bool,
    pub(crate) connections: usize,
    /// All keys are in one group.
    pub(crate) is_skewed: bool,
    pub(crate) hot_tags: u64,
    pub(crate) cold_tags: u64,
    pub(crate) hot_per_million: u32,
    pub(crate) value_bytes_min: u64,
    pub(crate) value_bytes_max: u64,
    /// Weights of the kinds of fresh reads: linearizable, lease, follower.
    pub(crate) reads: [u32; 3],
    /// A stale read uses one of these age bounds, in milliseconds; 0 means unbounded.
    pub(crate) bounds_ms: [u32; 2],
    /// Weights: get, stale get, put, delete, compare-and-set, several operations, several gets.
    pub(crate) mix: [u32; 7],
    pub(crate) request_timeout_us: u64,
}

/// How the disks behave when nothing is wrong.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DiskPace {
    pub(crate) write_us: u64,
    pub(crate) read_us: u64,
    pub(crate) create_us: u64,
}

/// Everything that is fixed when a run begins.
#[derive(Clone, Debug)]
pub(crate) struct RunPlan {
    pub(crate) seed: u64,
    /// The plan is a fixed scenario, so it keeps its whole load, and all its nodes are healed at once.
    pub(crate) is_scenario: bool,
    /// The total number of nodes: first the founders, then those that may join.
    pub(crate) nodes: usize,
    pub(crate) founders: usize,
    pub(crate) replication_factor: u32,
    /// The plan for membership changes; `None` if there are none.
    pub(crate) members: Option<MembershipChurn>,
    /// Time between two reports of nodes to each other.
    pub(crate) report_us: u64,
    /// The shards of every node at first.
    pub(crate) shards: u16,
    /// The mean pause between two changes of the number of shards; `None` if it stays.
    pub(crate) resharding_pause_us: Option<u64>,
    /// The nodes are in this many zones; 0: in none.
    pub(crate) zones: usize,
    /// The setting `placement` of each node; empty if all have `ring`.
    pub(crate) placements: Vec<PlacementSetting>,
    /// The setting `rebuild_after_ms` of all nodes.
    pub(crate) rebuild_after_ms: u64,
    pub(crate) groups: u32,
    pub(crate) tick_us: u64,
    /// Length of each node's tick.
    pub(crate) node_tick_us: Vec<u64>,
    /// The configuration of every group's Raft core.
    pub(crate) consensus: Config,
    /// Bytes of requests in one entry.
    pub(crate) entry_bytes_max: usize,
    /// When snapshots are taken, and how fast they are written and sent.
    pub(crate) snapshots: SnapshotSettings,
    pub(crate) wal: WalConfig,
    pub(crate) limits: Limits,
    pub(crate) proposals_max: usize,
    pub(crate) connections_max: usize,
    pub(crate) reply_bytes_max: usize,
    pub(crate) peer_queue_bytes_max: usize,
    pub(crate) latency: NetworkLatency,
    pub(crate) disk: DiskPace,
    /// The latency of each node's disk, in percent of `disk`.
    pub(crate) disk_percent: Vec<u64>,
    /// The maximum duration of a start.
    pub(crate) open_us: u64,
    /// Minimum and maximum downtime of a crashed node.
    pub(crate) away_us: (u64, u64),
    /// The mean delay between new work and the turn that handles it.
    pub(crate) turn_us: u64,
    /// The maximum time that a write waits to be batched with others.
    pub(crate) commit_delay_max_us: u64,
    pub(crate) large_round: LargeRound,
    pub(crate) load: ClientLoad,
    pub(crate) calendar: Calendar,
    pub(crate) resources: Resources,
    pub(crate) handicapped: Option<Handicapped>,
    pub(crate) far: Option<FarNode>,
    /// The only fault of the run, under which the latency of the clients is judged.
    pub(crate) single_fault: Option<Struck>,
    /// How many requests per million are followed by a command.
    pub(crate) commands_per_million: u32,
    /// Clients send `FLUSHALL`, at most once to each group.
    pub(crate) flushes: bool,
    /// A Redis client runs Lua scripts.
    pub(crate) scripts: bool,
    /// One backup follows the other.
    pub(crate) backups: bool,
    /// Clients have certificates, and one of them has permissions that change.
    pub(crate) users: bool,
    /// Whether damaged nodes repair themselves, and shards scrub their files.
    pub(crate) repairs: bool,
    /// Weight of each class of [`Fault::ALL`]; 0 is off.
    pub(crate) faults: Vec<u32>,
    /// Pause between two faults, on average.
    pub(crate) fault_pause_us: u64,
    /// Faults happen between these moments.
    pub(crate) faults_from_us: u64,
    pub(crate) faults_until_us: u64,
}

const MILLISECOND_US: u64 = 1_000;
const SECOND_US: u64 = 1_000_000;
/// The number of groups in a plan with many. Most of them are quiesced, and their heartbeats share frames.
const MANY_GROUPS: u32 = 40;

impl RunPlan {
    /// The plan of a seed.
    pub(crate) fn draw(seed: u64) -> Self {
        single_fault::draw(seed).unwrap_or_else(|| Self::with_random_faults(seed))
    }

    /// The plan of a seed in which faults of many kinds meet.
    fn with_random_faults(seed: u64) -> Self {
        let random = &mut Random::stream(seed, "plan");
        let shards = if random.chance(700_000) { 1 } else { 2 };
        let groups = random.between(u64::from(shards), 4) as u32;
        let nodes = *random.pick(&[1, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5]);
        let nodes =
            if nodes == 3 { *Random::stream(seed, "even").pick(&[2, 4, 3, 3, 3, 3, 3, 3, 3, 3]) } else { nodes };
        let many = Random::stream(seed, "groups").chance(40_000);
        let mut plan = Self::calm(seed, nodes, shards, if many { MANY_GROUPS } else { groups });
        plan.wal = draw_wal(random);
        plan.proposals_max = *random.pick(&[6, 40, 1_000]);
        plan.peer_queue_bytes_max = *random.pick(&[64 << 10, 1 << 20]);
        plan.limits.sessions_max = if random.chance(100_000) { 4 } else { 1_000 };
        plan.latency = NetworkLatency { min_us: random.magnitude(20, 2_000), jitter_us: random.magnitude(20, 4_000) };
        plan.disk = DiskPace {
            write_us: random.magnitude(40, 8_000),
            read_us: random.magnitude(40, 4_000),
            create_us: random.magnitude(2 * MILLISECOND_US, 100 * MILLISECOND_US),
        };
        if random.chance(500_000) {
            plan.disk_percent = (0..nodes).map(|_| *random.pick(&[30, 100, 100, 300, 1_000])).collect();
        }
        plan.open_us = random.magnitude(3_000, 200_000);
        plan.away_us = *random.pick(&[(5_000, 200_000), (20_000, 2_000_000), (20_000, 8_000_000)]);
        plan.turn_us = random.magnitude(5, 500);
        plan.commit_delay_max_us = *Random::stream(seed, "rounds").pick(&[0, 3_000, 3_000, 100_000]);
        let all_large = LargeRound { bytes: 1 };
        plan.large_round = *Random::stream(seed, "large rounds").pick(&[LargeRound::default(), all_large]);
        plan.reply_bytes_max = *Random::stream(seed, "replies").pick(&[2 << 10, 256 << 10, 256 << 10]);
        plan.load = draw_load(random);
        draw_consensus(&mut plan, random);
        if random.chance(500_000) {
            let tick_us = plan.tick_us;
            plan.node_tick_us = (0..nodes).map(|_| random.between(tick_us * 9 / 10, tick_us * 11 / 10)).collect();
        }
        draw_reads(&mut plan);
        let pace = &mut Random::stream(seed, "pace");
        plan.consensus.catch_up_bytes_per_tick = *pace.pick(&[0, 256, 4 << 10, 64 << 10]);
        while !plan.segments_suffice() {
            plan.wal.segment_bytes *= 2;
        }
        draw_faults(&mut plan, random);
        plan.users = Random::stream(seed, "users").chance(250_000);

        plan.commands_per_million = *Random::stream(seed, "commands").pick(&[0, 0, 300_000]);
        plan.flushes = Random::stream(seed, "flushes").chance(150_000);
        plan.backups = Random::stream(seed, "backups").chance(400_000);
        members::draw(&mut plan);
        if plan.members.is_none() && plan.nodes >= 3 && Random::stream(seed, "lies").chance(400_000) {
            plan.let_disks_lie();
        }
        if plan.nodes >= 3 && Random::stream(seed, "answers").chance(200_000) {
            plan.set_weight(Fault::LateAnswers, 12);
        }
        if plan.founders >= 3 && Random::stream(seed, "repairs").chance(300_000) {
            plan.let_nodes_repair();
        }
        handicap::draw(&mut plan);
        shortage::draw(&mut plan);
        tenants::draw(&mut plan);
        plan.calendar = Calendar::draw(seed, plan.nodes, plan.faults_until_us);
        if plan.calendar.jumps() && plan.resources.shortage.is_none() && Random::stream(seed, "locks").chance(600_000) {
            plan.commands_per_million = 300_000;
        }
        growth::draw(&mut plan);
        placement::draw(&mut plan);
        members::draw_deaths(&mut plan);
        members::draw_older_copies(&mut plan);
        plan
    }

    /// The setting of one process. In some seeds, each start of a node may turn its leases off or on again.
    pub(crate) fn lease_drift_percent(&self, node: usize, incarnation: u32) -> u32 {
        let is_mixed = !self.is_scenario && Random::stream(self.seed, "mixed leases").chance(300_000);
        let is_off = Random::stream(self.seed, &format!("leases of {node} at {incarnation}")).chance(500_000);
        if is_mixed && is_off { 100 } else { self.consensus.lease_drift_percent }
    }

    /// A cluster without faults, as a base for scenarios.
    pub(crate) fn calm(seed: u64, nodes: usize, shards: u16, groups: u32) -> Self {
        let tick_us = 25 * MILLISECOND_US;
        Self {
            seed,
            is_scenario: false,
            nodes,
            founders: nodes,
            replication_factor: nodes as u32,
            members: None,
            report_us: SECOND_US,
            shards,
            resharding_pause_us: None,
            zones: 0,
            placements: Vec::new(),
            rebuild_after_ms: LiveSettings::default().rebuild_after_ms,
            groups,
            tick_us,
            node_tick_us: vec![tick_us; nodes],
            consensus: calm_consensus(tick_us),
            entry_bytes_max: 8 << 10,
            snapshots: calm_snapshots(),
            wal: calm_wal(),
            limits: Limits {
                key_bytes_max: 128,
                value_bytes_max: 8 << 10,
                request_bytes_max: 16 << 10,
                operations_max: 64,
                answer_bytes_max: 12 << 10,
                sessions_max: 1_000,
                session_window_max: 256,
                sessions_bytes_max: 16 << 20,
            },
            proposals_max: 1_000,
            connections_max: 64,
            reply_bytes_max: 256 << 10,
            peer_queue_bytes_max: 1 << 20,
            latency: NetworkLatency { min_us: 100, jitter_us: 100 },
            disk: DiskPace { write_us: 200, read_us: 200, create_us: 10 * MILLISECOND_US },
            disk_percent: vec![100; nodes],
            open_us: 100 * MILLISECOND_US,
            away_us: (20_000, 8 * SECOND_US),
            turn_us: 20,
            commit_delay_max_us: 3_000,
            large_round: LargeRound::default(),
            load: calm_load(),
            calendar: Calendar::default(),
            handicapped: None,
            far: None,
            single_fault: None,
            resources: Resources::default(),
            commands_per_million: 0,
            flushes: false,
            scripts: false,
            backups: false,
            users: false,
            repairs: false,
            faults: vec![0; Fault::ALL.len()],
            fault_pause_us: SECOND_US,
            faults_from_us: 2 * SECOND_US,
            faults_until_us: 12 * SECOND_US,
        }
    }

    /// The cluster's initial topology.
    ///
    /// # Panics
    /// When the plan makes no valid topology.
    pub(crate) fn initial_topology(&self) -> Topology {
        let nodes = (0..self.founders).map(|node| (NodeId(node as u64 + 1), addresses(node, self.shards)));
        Topology::initial(nodes, self.groups, self.shards, self.replication_factor)
            .unwrap_or_else(|error| panic!("a plan makes a valid topology: {error}"))
    }

    /// The cluster id that all nodes and clients use.
    pub(crate) fn cluster(&self) -> [u8; 16] {
        let mut cluster = [0x51; 16];
        cluster[..8].copy_from_slice(&self.seed.to_le_bytes());
        cluster
    }

    /// The log of one shard.
    ///
    /// # Panics
    /// When the plan's sizes are out of their bounds.
    pub(crate) fn wal_of(&self, node: usize, shard: usize) -> ValidConfig {
        let identity = WalIdentity { cluster: self.cluster(), node: node as u64 + 1, shard: shard as u32 };
        let config = WalConfig { segments_max: self.segments_max(node), ..self.wal.clone() };
        config.validate(identity).expect("the plan keeps the bounds of the log")
    }

    /// Ticks without disk progress after which a leader steps down.
    pub(crate) fn disk_stall_ticks(&self) -> u32 {
        self.ticks(2 * SECOND_US)
    }

    /// The maximum difference between two clock rates, in percent, rounded up.
    fn drift_percent(&self) -> u32 {
        let slowest = self.node_tick_us.iter().max().copied().unwrap_or(1);
        let fastest = self.node_tick_us.iter().min().copied().unwrap_or(1);
        (100 * (slowest - fastest)).div_ceil(slowest) as u32
    }

    /// Whether no clock is set or drifts.
    pub(crate) fn has_right_clocks(&self) -> bool {
        self.calendar.is_right() && self.node_tick_us.iter().all(|tick_us| *tick_us == self.tick_us)
    }

    /// The true length of an interval on the slowest clock, in percent, rounded up.
    pub(crate) fn slowest_clock_percent(&self) -> u64 {
        let slowest = self.node_tick_us.iter().max().copied().unwrap_or(self.tick_us);
        (100 * slowest).div_ceil(self.tick_us) + 1
    }

    /// Whether every append finds space in an empty segment, as the production configuration demands.
    fn segments_suffice(&self) -> bool {
        let config = self.wal.clone().validate(WalIdentity::default()).expect("the bounds of the log");
        let bytes = self.wal.record_bytes_max.max(self.consensus.append_bytes_max as usize);
        let fewest_shards = if self.resharding_pause_us.is_some() { 1 } else { self.shards };
        config.segment_takes(bytes, self.groups.div_ceil(u32::from(fewest_shards)) as usize)
    }

    /// A node's leader priority. Nodes have different priorities in every fourth run.
    pub(crate) fn leader_priority(&self, node: usize) -> u32 {
        if self.seed.is_multiple_of(4) { 100 + node as u32 % 3 } else { 100 }
    }

    /// Leaders are balanced group by group in every third run.
    pub(crate) fn spreads_leaders(&self) -> bool {
        self.seed.is_multiple_of(3)
    }

    /// A time in ticks of the nominal clock.
    pub(crate) fn ticks(&self, time_us: u64) -> u32 {
        time_us.div_ceil(self.tick_us).max(1) as u32
    }
}

fn draw_faults(plan: &mut RunPlan, random: &mut Random) {
    let switch = |fault: &Fault| match fault {
        Fault::InsideChange | Fault::LyingDisk | Fault::LateAnswers | Fault::OlderCopy => 0, // drawn below
        fault if random.chance(450_000) => fault.weight(),
        _ => 0,
    };
    plan.faults = Fault::ALL.iter().map(switch).collect();
    plan.fault_pause_us = random.magnitude(200 * MILLISECOND_US, 4 * SECOND_US);
    plan.faults_until_us = plan.faults_from_us + random.between(5 * SECOND_US, 25 * SECOND_US);
}

fn draw_wal(random: &mut Random) -> WalConfig {
    // At least 64 blocks: with fewer, the reserve for hard states runs out while a slow disk creates a file.
    let (block_bytes, segment_bytes, batch_bytes_max) = *random.pick(&[
        (512, 32 << 10, 8 << 10),
        (512, 64 << 10, 16 << 10),
        (512, 128 << 10, 32 << 10),
        (1_024, 128 << 10, 16 << 10),
        (2_048, 128 << 10, 32 << 10),
        (4_096, 256 << 10, 64 << 10),
    ]);
    WalConfig {
        block_bytes,
        segment_bytes,
        segments_max: 4_096,
        segments_ready: random.between(1, 2) as u32,
        batch_bytes_max,
        record_bytes_max: 20 << 10,
        flushes_in_flight_max: random.between(1, 4) as usize,
        backlog_bytes_max: *random.pick(&[96 << 10, 1 << 20]),
        cache_bytes_max: *random.pick(&[0, 16 << 10, 256 << 10, 8 << 20]),
    }
}

fn draw_load(random: &mut Random) -> ClientLoad {
    ClientLoad {
        clients: random.between(3, 10) as usize,
        pause_us: random.magnitude(15 * MILLISECOND_US, 300 * MILLISECOND_US),
        outstanding_max: random.magnitude(1, 12) as usize,
        sessions: random.chance(700_000),
        connections: random.between(1, 2) as usize,
        is_skewed: false,
        hot_tags: random.between(1, 4),
        cold_tags: random.magnitude(4, 200),
        hot_per_million: *random.pick(&[200_000, 700_000, 950_000]),
        value_bytes_min: 8,
        value_bytes_max: random.magnitude(30, 1_500),
        mix: [
            random.between(0, 6) as u32,
            random.between(0, 2) as u32,
            random.between(1, 8) as u32,
            random.between(0, 2) as u32,
            random.between(0, 4) as u32,
            random.between(0, 2) as u32,
            random.between(0, 2) as u32,
        ],
        reads: [1, 0, 0],
        bounds_ms: [0, 0],
        request_timeout_us: random.magnitude(300 * MILLISECOND_US, 6 * SECOND_US),
    }
}

/// Draws the kinds of reads. Leases either allow for the clock drift or are off; then lease reads ask a majority.
fn draw_reads(plan: &mut RunPlan) {
    let random = &mut Random::stream(plan.seed, "reads");
    plan.load.reads = *random.pick(&[[1, 0, 0], [1, 1, 1], [1, 1, 1], [0, 1, 0], [0, 3, 1], [0, 0, 1]]);
    let bound_ms = random.magnitude(1, 5_000) as u32;
    plan.load.bounds_ms = *random.pick(&[[0, 0], [0, bound_ms], [bound_ms, 1 + bound_ms / 10]]);
    let drift_percent = plan.drift_percent().max(1);
    let spare_percent = *random.pick(&[0, 0, 5, 30]);
    let leases = random.chance(800_000);
    plan.consensus.lease_drift_percent = if leases { drift_percent + spare_percent } else { 100 };
}

fn draw_snapshots(plan: &mut RunPlan, random: &mut Random) {
    plan.snapshots = SnapshotSettings {
        log_bytes: random.magnitude(2 << 10, 1 << 20),
        state_percent: *random.pick(&[0, 50, 200]),
        log_entries: random.magnitude(10, 3_000),
        segments: random.between(3, 12) as usize,
        chunk_bytes: chunk_bytes(*random.pick(&[4 << 10, 16 << 10, 64 << 10])),
        write_bytes_per_tick: *random.pick(&[1, 16 << 10, 1 << 20]),
        send_bytes_per_tick: *random.pick(&[1, 16 << 10, 1 << 20]),
        streams_max: random.between(1, 3) as usize,
        ..plan.snapshots
    };
}

fn chunk_bytes(bytes: u32) -> ChunkBytes {
    ChunkBytes::new(bytes).expect("a chunk is whole blocks")
}

fn draw_consensus(plan: &mut RunPlan, random: &mut Random) {
    if random.chance(500_000) {
        plan.tick_us = *random.pick(&[10 * MILLISECOND_US, 25 * MILLISECOND_US, 50 * MILLISECOND_US]);
        plan.consensus.election_ticks_min = random.between(8, 20) as u32;
        // A narrow spread makes several replicas campaign in the same term.
        let shortest = plan.consensus.election_ticks_min;
        let spread = *random.pick(&[(shortest / 2).max(4), shortest, 2 * shortest]);
        plan.consensus.election_ticks_max = plan.consensus.election_ticks_min + spread;
        plan.consensus.heartbeat_ticks = random.between(1, 3) as u32;
        plan.node_tick_us.fill(plan.tick_us);
    }
    plan.consensus.inflight_bytes_max = *random.pick(&[32 << 10, 256 << 10]);
    plan.consensus.uncommitted_bytes_max = *random.pick(&[64 << 10, 1 << 20]);
    plan.consensus.append_bytes_max = *random.pick(&[4 << 10, 16 << 10]);
    plan.entry_bytes_max = *random.pick(&[1 << 10, 8 << 10]);
    draw_snapshots(plan, random);
}

fn calm_load() -> ClientLoad {
    ClientLoad {
        clients: 4,
        pause_us: 40 * MILLISECOND_US,
        outstanding_max: 4,
        sessions: true,
        connections: 1,
        is_skewed: false,
        hot_tags: 2,
        cold_tags: 50,
        hot_per_million: 600_000,
        value_bytes_min: 8,
        value_bytes_max: 200,
        reads: [1, 1, 1],
        bounds_ms: [0, 300],
        mix: [4, 1, 5, 1, 2, 1, 1],
        request_timeout_us: 3 * SECOND_US,
    }
}

fn calm_consensus(tick_us: u64) -> Config {
    Config {
        election_ticks_min: 20,
        election_ticks_max: 40,
        heartbeat_ticks: 2,
        append_bytes_max: 16 << 10,
        inflight_bytes_max: 256 << 10,
        catch_up_bytes_per_tick: 0,
        uncommitted_bytes_max: 1 << 20,
        tick_us,
        lease_drift_percent: 10,
        ..Config::new(NodeId(0), 0) // each node has its own
    }
}

/// Small segments, so that a run fills many.
fn calm_wal() -> WalConfig {
    WalConfig {
        block_bytes: 512,
        segment_bytes: 128 << 10,
        segments_max: 4_096,
        segments_ready: 2,
        batch_bytes_max: 32 << 10,
        record_bytes_max: 20 << 10,
        flushes_in_flight_max: 2,
        backlog_bytes_max: 1 << 20,
        cache_bytes_max: 256 << 10,
    }
}

fn calm_snapshots() -> SnapshotSettings {
    SnapshotSettings {
        identity: 0x51,
        log_bytes: 64 << 10,
        state_percent: 50,
        log_entries: 400,
        segments: 8,
        chunk_bytes: chunk_bytes(8 << 10),
        write_bytes_per_tick: 64 << 10,
        send_bytes_per_tick: 64 << 10,
        streams_max: 2,
        timeout_ticks: 80,
    }
}
