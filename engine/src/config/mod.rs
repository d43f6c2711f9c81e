//! The configuration of a node: every setting with its unit, default and bounds, declared once.
//!
//! Invariants:
//! - The precedence is flag > environment variable > configuration file > default.
//! - Code that receives a [`ValidNodeConfig`] may rely on every bound and relation.
//! - The cluster digest covers the values that all nodes must share: the `shared` settings and the node ids.
//! - Settings marked `reload` can change while the node runs. All others need a restart.
//!
//! The names and the order of the `shared` settings are a format: the handshake hashes them, so one more, or another
//! order, keeps two releases from linking.
//! This module writes no files. The data directory is managed by `identity.rs`.

mod certificates;
mod choices;
mod declare;
mod descriptors;
mod file;
mod first_users;
mod foreign;
mod load;
pub(crate) mod memory;
mod resolved;
mod stored;
mod valid;
mod values;
mod yaml;

use std::fmt::Display;
use std::path::PathBuf;

pub use choices::{HttpProxy, IoBackend};
pub use declare::{GivenSettings, SettingInfo};
use declare::{help_of_text, help_text, is_reloaded, is_shared, settings, shared_note};
pub use file::{Format, complete_file, default_file};
pub use first_users::FirstUsers;
pub use foreign::ForeignFlags;
pub use resolved::Resolved;
pub use stored::default_replication_factor;
pub use valid::ValidNodeConfig;
pub(crate) use valid::digest_of;
pub use values::{ClusterId, Collector, Cpus, FlushMethod, LogLevel, Moved, Peers, Ratio, Repair, ServiceName, Switch};
use values::{SettingText, Zone};

use ringraft_net::address::{NO_PASSWORD, may_hold_password};
use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, VALUE_CHARS_MAX, excerpt};
use ringraft_net::tls::Mode;

use crate::address::Address;
use crate::topology::Placement;

/// The settings of a node as flags and environment variables; the configuration file has the same keys.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct NodeArgs {
    /// Configuration file in TOML, YAML or JSON, depending on its extension. Its keys are the names of the flags, with
    /// underscores for dashes.
    ///
    /// `ringraft config default` prints one. If a setting is given in several places, the flag wins, then the
    /// environment variable, then the file, then the default.
    #[arg(long, env = "RINGRAFT_CONFIG", value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Create the node in empty directories. Use this only at the first start.
    ///
    /// This flag has no file key and no environment variable on purpose: a node that lost its disk must not
    /// come back empty under its old id.
    #[arg(long)]
    pub init: bool,
    /// One flag for each of [`SETTINGS`].
    #[command(flatten)]
    pub settings: GivenSettings,
    /// Flags of other programs that stand for several settings.
    #[command(flatten)]
    pub foreign: ForeignFlags,
}

/// Every setting but `config` and `init`.
pub const SETTINGS: &[SettingInfo] = NodeConfig::SETTINGS;

settings! {
    /// The settings of a node, typed, not yet checked; see [`NodeConfig::validate`].
    pub struct NodeConfig {
        /// Create the node in empty directories.
        init: bool,
    }
    numbers {
        /// Id of this node. Each node has its own, and an id is never reused.
        id: u64 = 0, 0..=18_446_744_073_709_551_615, "a number, at least 1", "RINGRAFT_ID", own | "node-id" | "node_id";
        /// Number of Raft groups in the cluster; fixed when the cluster is created. If you leave it out, a new cluster gets
        /// 6 for each shard, and an existing node keeps its number.
        groups: u32 = 6, 1..=16_384, "groups", "RINGRAFT_GROUPS", shared;
        /// Number of replicas of each group, if the cluster has that many nodes. Group 0, which stores the cluster's
        /// topology, has up to five, or this number if it is higher. If you leave it out, or empty in a file, a new
        /// cluster gets 3, or 5 if peers names five nodes or more, and an existing node keeps its number.
        replication_factor: u32 = 3, 1..=9, "replicas", "RINGRAFT_REPLICATION_FACTOR", shared;
        /// Number of shards of every node, one CPU core each. `ringraft node shards` changes it for an existing
        /// cluster; from then on, the node uses the number in its data directory.
        shards: u16 = 1, 1..=256, "shards", "RINGRAFT_SHARDS", shared;
        /// Length of a tick. Heartbeats and election timeouts are counted in ticks.
        tick_ms: u64 = 25, 1..=1_000, "milliseconds", "RINGRAFT_TICK_MS", own;
        /// Time between two heartbeats of a leader.
        heartbeat_ticks: u32 = 4, 1..=1_000, "ticks", "RINGRAFT_HEARTBEAT_TICKS", own;
        /// Shortest election timeout: how long a follower waits for a silent leader before it starts an election.
        /// Followers try in turn, within election_ticks_max. Must be at least twice heartbeat_ticks.
        election_ticks_min: u32 = 20, 2..=10_000, "ticks", "RINGRAFT_ELECTION_TICKS_MIN", own;
        /// Longest election timeout. Must be at least 1.5 times election_ticks_min, and at least 4 ticks longer.
        election_ticks_max: u32 = 40, 6..=20_000, "ticks", "RINGRAFT_ELECTION_TICKS_MAX", own;
        /// Preference for leadership. Among the replicas that could lead a group, one on a node with the highest
        /// priority takes over within seconds. Nodes with equal priority share the leaderships.
        leader_priority: u32 = 100, 0..=1_000, "a number", "RINGRAFT_LEADER_PRIORITY", own;
        /// Largest difference in clock rate between two nodes that leases tolerate; leases are shortened by it. Only
        /// used with lease_reads.
        lease_drift_percent: u32 = 10, 1..=90, "percent", "RINGRAFT_LEASE_DRIFT_PERCENT", own;
        /// Block size for writes to the write-ahead log; a power of two and at least the sector size of the disk. Fixed
        /// when the node is created.
        block_bytes: u32 = 4_096, 512..=65_536, "bytes", "RINGRAFT_BLOCK_BYTES", own;
        /// Size of each file of the write-ahead log; fixed when the node is created.
        segment_bytes: u64 = 67_108_864, 33_554_432..=17_179_869_184, "bytes", "RINGRAFT_SEGMENT_BYTES", own;
        /// Largest number of log files per shard. Together with segment_bytes it limits the disk space of the log.
        /// Up to two of them are kept for the writes that free a full log.
        segments_max: u32 = 4_096, 2..=65_536, "files", "RINGRAFT_SEGMENTS_MAX", own;
        /// Number of zeroed log files that each shard keeps ready in advance.
        segment_pool: u32 = 2, 1..=64, "files", "RINGRAFT_SEGMENT_POOL", own;
        /// How many flushes of a shard's log may overlap.
        flushes_in_flight_max: u32 = 2, 1..=64, "flushes", "RINGRAFT_FLUSHES_IN_FLIGHT_MAX", own;
        /// Longest time that a write waits for other writes under steady load, so that they share a flush. 0: a write
        /// waits only for the writes in flight. A client that is the only writer never waits. Under a high load on a machine
        /// that is short of CPU cores, the bound is four times as long.
        commit_delay_max_us: u64 = 1_500, 0..=100_000, "microseconds", "RINGRAFT_COMMIT_DELAY_MAX_US", own + reload;
        /// Largest batch that a single flush makes durable.
        batch_bytes_max: u64 = 1_048_576, 131_072..=8_388_608, "bytes", "RINGRAFT_BATCH_BYTES_MAX", own;
        /// How many bytes of log records may wait for a flush, per shard.
        backlog_bytes_max: u64 = 33_554_432, 16_777_216..=1_073_741_824, "bytes", "RINGRAFT_BACKLOG_BYTES_MAX", own;
        /// Memory budget of the node. Close to the budget, the node refuses writes that add data. 0: four fifths of the
        /// cgroup's memory limit, or of the machine's memory. Any other value must be at least 32 MiB. A small budget
        /// lowers the limits of caches and queues.
        memory_bytes_max: u64 = 0, 0..=1_125_899_906_842_624, "bytes", "RINGRAFT_MEMORY_BYTES_MAX", own + reload;
        /// Memory for recent log records, per shard. Entries for followers and for the state machine are read from this
        /// cache.
        cache_bytes_max: u64 = 33_554_432, 1_048_576..=68_719_476_736, "bytes", "RINGRAFT_CACHE_BYTES_MAX", own;
        /// Requests are packed into one log entry up to this size. A larger request gets an entry of its own.
        entry_bytes_max: u32 = 262_144, 4_096..=4_194_304, "bytes", "RINGRAFT_ENTRY_BYTES_MAX", own;
        /// Largest AppendEntries message; a single larger entry is sent alone.
        append_bytes_max: u32 = 1_048_576, 4_096..=8_388_608, "bytes", "RINGRAFT_APPEND_BYTES_MAX", own;
        /// How many bytes may be in flight to one follower of a group. Must be at least append_bytes_max.
        inflight_bytes_max: u64 = 8_388_608, 4_096..=1_073_741_824, "bytes", "RINGRAFT_INFLIGHT_BYTES_MAX", own;
        /// How many bytes of a group may be proposed but not yet committed.
        uncommitted_bytes_max: u64 = 67_108_864, 4_096..=1_073_741_824, "bytes", "RINGRAFT_UNCOMMITTED_BYTES_MAX", own;
        /// Longest key that is accepted.
        key_bytes_max: u32 = 4_096, 64..=4_096, "bytes", "RINGRAFT_KEY_BYTES_MAX", shared;
        /// Longest value that is accepted.
        value_bytes_max: u32 = 1_048_576, 65_536..=1_048_576, "bytes", "RINGRAFT_VALUE_BYTES_MAX", shared;
        /// Longest request that is accepted, measured as a frame of the client protocol.
        request_bytes_max: u32 = 4_194_304, 65_536..=4_194_304, "bytes", "RINGRAFT_REQUEST_BYTES_MAX", shared;
        /// Largest number of operations in one request.
        operations_max: u32 = 1_024, 1..=1_024, "operations", "RINGRAFT_OPERATIONS_MAX", shared;
        /// Number of client sessions kept per group. If there are more, the least recently used session is dropped.
        sessions_max: u32 = 10_000, 1..=1_000_000, "sessions", "RINGRAFT_SESSIONS_MAX", shared;
        /// Number of replies kept per session, for retries. A client may run this many requests ahead of its oldest
        /// unanswered request.
        session_window_max: u32 = 8_192, 1..=65_536, "requests", "RINGRAFT_SESSION_WINDOW_MAX", shared;
        /// Memory for the replies kept in all sessions of a group.
        sessions_bytes_max: u64 = 67_108_864, 1_048_576..=17_179_869_184, "bytes", "RINGRAFT_SESSIONS_BYTES_MAX", shared;
        /// Largest number of client connections per shard. The node lowers it if the limit of open files is too small.
        connections_max: u32 = 4_096, 1..=65_536, "connections", "RINGRAFT_CONNECTIONS_MAX", own + reload;
        /// Largest number of connections per shard from one IP address, or from one /64 network with IPv6.
        connections_per_address_max: u32 = 1_024, 1..=65_536, "connections", "RINGRAFT_CONNECTIONS_PER_ADDRESS_MAX", own;
        /// Memory for unsent replies, per connection. Beyond it, the node takes no more requests from a client until
        /// the client has read some replies.
        reply_bytes_max: u64 = 16_777_216, 65_536..=1_073_741_824, "bytes", "RINGRAFT_REPLY_BYTES_MAX", own + reload;
        /// How many requests may wait in a group; further ones are refused as overloaded.
        proposals_max: u32 = 65_536, 1..=4_194_304, "requests", "RINGRAFT_PROPOSALS_MAX", own + reload;
        /// How many bytes may wait to be sent to a peer, per shard. Beyond it, messages are dropped and sent again
        /// later.
        peer_queue_bytes_max: u64 = 33_554_432, 1_048_576..=1_073_741_824, "bytes", "RINGRAFT_PEER_QUEUE_BYTES_MAX", own;
        /// How long an idle shard polls before it sleeps. It takes effect only with cpus; use it only on cores that
        /// nothing else needs.
        spin_before_park_us: u64 = 0, 0..=1_000_000, "microseconds", "RINGRAFT_SPIN_BEFORE_PARK_US", own;
        /// Size of a shard's buffers for small disk reads; larger reads and the log use ordinary memory. The buffers
        /// need three times their size in locked memory (`ulimit -l`).
        io_memory_bytes: u64 = 65_536, 65_536..=1_073_741_824, "bytes", "RINGRAFT_IO_MEMORY_BYTES", own;
        /// Number of entries in each io_uring queue of a shard's executor, which reads the log and writes snapshots; a power
        /// of two. An entry needs up to 384 bytes of locked memory.
        io_ring_depth: u32 = 512, 128..=32_768, "entries", "RINGRAFT_IO_RING_DEPTH", own;
        /// Catch-up rate of a lagging replica while the others commit without it, per group. The leader sends at this
        /// rate or at three times the incoming write rate, whichever is higher. 0: no limit.
        catch_up_bytes_per_second: u64 = 8_388_608, 0..=1_099_511_627_776, "bytes", "RINGRAFT_CATCH_UP_BYTES_PER_SECOND", own;
        /// A new replica becomes a voter when it is at most this many bytes behind the committed log. A member that is
        /// further behind counts as lagging. Keep this at append_bytes_max or above, because a leader under load may
        /// hold back half of append_bytes_max.
        catch_up_bytes: u64 = 1_048_576, 0..=1_073_741_824, "bytes", "RINGRAFT_CATCH_UP_BYTES", own + reload;
        /// A group takes a snapshot when the log entries that it has applied since its last snapshot reach both this
        /// many bytes and snapshot_state_percent of the size of its state.
        snapshot_log_bytes: u64 = 268_435_456, 65_536..=1_099_511_627_776, "bytes", "RINGRAFT_SNAPSHOT_LOG_BYTES", own + reload;
        /// Lower limit for snapshot_log_bytes, as a percentage of the size of the group's state. It keeps a large state
        /// from being written again after a few changes.
        snapshot_state_percent: u32 = 100, 0..=10_000, "percent", "RINGRAFT_SNAPSHOT_STATE_PERCENT", own + reload;
        /// A group also takes a snapshot when it has applied this many log entries since the last one.
        snapshot_log_entries: u64 = 4_000_000, 16..=1_000_000_000_000, "entries", "RINGRAFT_SNAPSHOT_LOG_ENTRIES", own + reload;
        /// Number of files that a shard's log may have before snapshots are forced. Beyond it, every group with entries
        /// in the oldest file takes a snapshot, so that the file can be freed. A shard with much data may keep extra
        /// files: enough to hold twice snapshot_state_percent of its data. 0: one file for every 16 groups of the
        /// shard, but at least 2 and at most 32. Snapshots are always forced at half of segments_max files.
        snapshot_segments: u32 = 0, 0..=65_536, "files", "RINGRAFT_SNAPSHOT_SEGMENTS", own + reload;
        /// Speed limit for writing snapshots, in bytes per second and shard.
        snapshot_write_bytes_per_second: u64 = 268_435_456, 1_048_576..=1_099_511_627_776, "bytes", "RINGRAFT_SNAPSHOT_WRITE_BYTES_PER_SECOND", own + reload;
        /// Speed limit for sending snapshots, in bytes per second and shard.
        snapshot_send_bytes_per_second: u64 = 134_217_728, 1_048_576..=1_099_511_627_776, "bytes", "RINGRAFT_SNAPSHOT_SEND_BYTES_PER_SECOND", own + reload;
        /// How many snapshots a shard sends at the same time.
        snapshot_streams_max: u32 = 2, 1..=64, "snapshots", "RINGRAFT_SNAPSHOT_STREAMS_MAX", own + reload;
        /// Memory for recent changes, per shard, shared equally by its groups. Watches that start in the past read from
        /// it. The shard uses a quarter of this size in addition for older changes of rarely written keys, and up to
        /// four times this size for changes that wait for slow watchers.
        watch_ring_bytes: u64 = 4_194_304, 65_536..=1_073_741_824, "bytes", "RINGRAFT_WATCH_RING_BYTES", own;
        /// Largest number of watches that a node serves, however many groups there are. The node accepts the same
        /// number from HTTP and gRPC clients, but no more than http_connections_max or 256, whichever is more.
        watches_max: u32 = 16_384, 1..=65_536, "watches", "RINGRAFT_WATCHES_MAX", own;
        /// A disk that makes no progress for this long is stalled, and its leaders step down. An idle one is tried this often.
        disk_stall_ms: u64 = 2_000, 10..=600_000, "milliseconds", "RINGRAFT_DISK_STALL_MS", own + reload;
        /// Time between two passes in which a shard reads its snapshots and its log back, to find and replace damaged files.
        /// 0: never.
        scrub_interval_ms: u64 = 3_600_000, 0..=31_536_000_000, "milliseconds", "RINGRAFT_SCRUB_INTERVAL_MS", own;
        /// With repair = auto, the node stops if a shard is damaged again this soon after a repair, because its disk
        /// may be failing.
        repair_pause_ms: u64 = 86_400_000, 0..=31_536_000_000, "milliseconds", "RINGRAFT_REPAIR_PAUSE_MS", own;
        /// When a node has been away for this long, the other nodes take over its groups. It stays a member, and gets its
        /// share again if it returns. 0: never. The cluster uses the value of the leader of group 0.
        rebuild_after_ms: u64 = 900_000, 0..=31_536_000_000, "milliseconds", "RINGRAFT_REBUILD_AFTER_MS", own + reload;
        /// The node stops when one of its shards makes no progress for this long.
        watchdog_ms: u64 = 10_000, 100..=3_600_000, "milliseconds", "RINGRAFT_WATCHDOG_MS", own;
        /// Largest number of HTTP and gRPC connections; further ones wait until one ends. The node lowers it if the
        /// limit of open files is too small.
        http_connections_max: u32 = 24_000, 1..=1_000_000, "connections", "RINGRAFT_HTTP_CONNECTIONS_MAX", own;
        /// Largest number of HTTP and gRPC requests at a time; further ones are refused as overloaded.
        http_requests_max: u32 = 4_096, 1..=32_768, "requests", "RINGRAFT_HTTP_REQUESTS_MAX", own;
        /// Memory for HTTP and gRPC replies that clients have not read yet, for all connections together. A single
        /// connection may use an eighth of it.
        http_answers_bytes_max: u64 = 67_108_864, 8_388_608..=68_719_476_736, "bytes", "RINGRAFT_HTTP_ANSWERS_BYTES_MAX", own;
        /// The node closes an HTTP or gRPC connection when the client reads nothing of a reply for this long.
        http_write_timeout_ms: u64 = 30_000, 10..=86_400_000, "milliseconds", "RINGRAFT_HTTP_WRITE_TIMEOUT_MS", own;
        /// The node closes an HTTP connection when the headers of the next request are not complete after this long.
        /// The same timeout applies to a body, but is at most 10 s there.
        http_head_timeout_ms: u64 = 60_000, 10..=86_400_000, "milliseconds", "RINGRAFT_HTTP_HEAD_TIMEOUT_MS", own;
        /// Timeout of HTTP requests without timeout_ms, and of all gRPC calls, even those with a later deadline.
        http_request_timeout_ms: u64 = 5_000, 10..=3_600_000, "milliseconds", "RINGRAFT_HTTP_REQUEST_TIMEOUT_MS", own;
        /// Time between two comparisons of the replicas' state hashes.
        digest_ms: u64 = 1_000, 10..=3_600_000, "milliseconds", "RINGRAFT_DIGEST_MS", own + reload;
        /// The Redis command KEYS is refused if it would have to look at more keys than this. The shard serves no other
        /// request during the scan.
        redis_keys_max: u32 = 100_000, 0..=100_000, "keys", "RINGRAFT_REDIS_KEYS_MAX", own + reload;
        /// After SIGTERM or SIGINT, the node keeps serving for this long while /readyz returns 503. Give a load
        /// balancer the time that it needs to notice.
        stop_delay_ms: u64 = 0, 0..=30_000, "ms", "RINGRAFT_STOP_DELAY_MS", own;
        /// Speed of backups, and of snapshots for other nodes, while clients keep the node busy or its writes are slow.
        /// It is in bytes per second, for the whole node. Under a lighter load these copies speed up by themselves.
        copy_bytes_per_second_min: u64 = 67_108_864, 16_777_216..=1_099_511_627_776, "bytes", "RINGRAFT_COPY_BYTES_PER_SECOND_MIN", own + reload;
        /// Highest speed of those copies, in bytes per second for the whole node. They reach it beside a light load, or
        /// without clients.
        copy_bytes_per_second_max: u64 = 1_073_741_824, 16_777_216..=1_099_511_627_776, "bytes", "RINGRAFT_COPY_BYTES_PER_SECOND_MAX", own + reload;
    }
    texts {
        /// Id of the cluster. Create one with `openssl rand -hex 16`. If you leave it out, it is derived from the
        /// peers, unless they come from a configuration file.
        cluster_id: ClusterId = "", "32 hexadecimal digits", "RINGRAFT_CLUSTER_ID", shared;
        /// Data directory of this node.
        data_dir: PathBuf = "", "a path", "RINGRAFT_DATA_DIR", own | "data_dir" | "raft-dir" | "raft_dir";
        /// Directory of the write-ahead log, if it should be on another disk. Empty: data_dir/wal.
        wal_dir: Option<PathBuf> = "", "a path or empty", "RINGRAFT_WAL_DIR", own;
        /// The founding nodes of the cluster, including this one. A node that joins later names only itself. Shard s of
        /// a node uses the given port plus s. The cluster itself keeps track of nodes that are added or removed later.
        peers: Peers = "", "id=host:port, separated by commas", "RINGRAFT_PEERS", own;
        /// Address to listen on, if it differs from this node's address in peers. Shard s adds s to the port.
        listen: Option<Address> = "", "host:port or empty", "RINGRAFT_LISTEN", own;
        /// Node addresses that have changed: this node connects to each new address instead of the old one. Needed only
        /// if all nodes of a cluster have moved. Then run `ringraft node move` for each node, and remove the setting.
        moved: Moved = "", "old=new, separated by commas; both are host:port", "RINGRAFT_MOVED", own;
        /// Address that serves HTTP, and also gRPC unless grpc_address is set. Empty: none. Without TLS it may be
        /// the address on which the node listens, so that one port serves every protocol.
        http_address: Option<Address> = "", "host:port or empty", "RINGRAFT_HTTP_ADDRESS", own;
        /// Address that serves gRPC, if it should have a port of its own.
        grpc_address: Option<Address> = "", "host:port or empty", "RINGRAFT_GRPC_ADDRESS", own;
        /// Additional address that serves only the metrics and the probes /livez, /readyz and /health, never with TLS.
        metrics_address: Option<Address> = "", "host:port or empty", "RINGRAFT_METRICS_ADDRESS", own;
        /// Address that serves only profiles: /debug/pprof/heap, and /debug/pprof/profile, which runs perf. Let only
        /// operators reach this address. Empty: none.
        pprof_address: Option<Address> = "", "host:port or empty", "RINGRAFT_PPROF_ADDRESS", own;
        /// What a follower does with an HTTP write. on: it forwards the write to the leader. off: it returns 307 and
        /// names the leader. auto: it returns 307 for /kv/put and /kv/del, and forwards all other writes.
        http_proxy: HttpProxy = "auto", "auto, off or on", "RINGRAFT_HTTP_PROXY", own;
        /// Whether to send traces of requests and of role changes to a collector, with OTLP over gRPC.
        tracing_enabled: Switch = "off", "off or on", "RINGRAFT_TRACING_ENABLED", own;
        /// Address of the trace collector; http:// may precede it. TLS is not supported.
        tracing_endpoint: Collector = "127.0.0.1:4317", "host:port", "RINGRAFT_TRACING_ENDPOINT", own;
        /// Service name of this cluster in traces. The node's id is its service.instance.id.
        tracing_service_name: ServiceName = "ringraft", "1 to 255 characters", "RINGRAFT_TRACING_SERVICE_NAME", own;
        /// Share of requests to trace, unless the caller decides it with a traceparent header. 1: all. Changes of role,
        /// leader and term are always traced.
        tracing_sample_ratio: Ratio = "1", "0 to 1, in steps of 0.000001", "RINGRAFT_TRACING_SAMPLE_RATIO", own;
        /// Use of TLS on the connections of nodes, clients and HTTP. off: no TLS. accept: this node accepts TLS, but
        /// connects to other nodes without it. prefer: it also connects to other nodes with TLS. require: it refuses
        /// every connection without TLS. Only require protects the cluster.
        tls: Mode = "off", "off, accept, prefer or require", "RINGRAFT_TLS", own;
        /// Whether the node may listen on a network without `tls = require`. Whoever can connect to such a node can read and
        /// change all data. Loopback addresses are always allowed, and a node that was open at its last start stays so.
        open_network: Switch = "off", "off or on", "RINGRAFT_OPEN_NETWORK", own;
        /// The users with which a secured cluster begins, each with the role admin or monitor. Permissions are then on
        /// from its first request. Give all nodes the same value. It has no effect once the cluster has stored users.
        /// A new cluster with `tls = require` needs it. none: every certificate may do everything.
        first_users: FirstUsers = "", "name=role, separated by commas, or none", "RINGRAFT_FIRST_USERS", own;
        /// File with the certificate of this node, in PEM. `ringraft tls node` makes one. A reload of the configuration
        /// reads all three TLS files again.
        tls_certificate: Option<PathBuf> = "", "a path or empty", "RINGRAFT_TLS_CERTIFICATE", own + reload;
        /// File with the private key of this node's certificate, in PEM. Only the user that runs the node may read it.
        tls_key: Option<PathBuf> = "", "a path or empty", "RINGRAFT_TLS_KEY", own + reload;
        /// File with the certificates of the CAs that sign node and client certificates, in PEM.
        tls_authorities: Option<PathBuf> = "", "a path or empty", "RINGRAFT_TLS_AUTHORITIES", own + reload;
        /// File for the audit log: a JSON line for each change to the cluster or its users, naming who requested it,
        /// and for refused users. Empty: none.
        audit_file: Option<PathBuf> = "", "a path or empty", "RINGRAFT_AUDIT_FILE", own;
        /// Whether a leader that holds a lease may serve lease reads without asking a majority. This is safe only if
        /// the clocks of two nodes differ in rate by less than lease_drift_percent and keep running during every pause.
        /// Switch it off on all nodes before you lower tick_ms or election_ticks_min.
        lease_reads: Switch = "off", "off or on", "RINGRAFT_LEASE_READS", own;
        /// Whether Redis clients may run Lua scripts. The interpreter is C code that runs inside the node, so switch
        /// this off if no client needs it.
        scripts: Switch = "on", "off or on", "RINGRAFT_SCRIPTS", own + reload;
        /// How log writes are made durable. auto measures both methods at startup, and uses dsync, which needs less
        /// CPU, unless fdatasync is clearly faster.
        flush_method: FlushMethod = "auto", "auto, fdatasync or dsync", "RINGRAFT_FLUSH_METHOD", own;
        /// What a node does if it finds a damaged log at startup. off: it stops with exit code 65, and waits for
        /// `ringraft repair`. auto: the shard gets its data from the other nodes, and then discards the log. If they
        /// lack a group, it keeps the log and stops with exit code 65.
        repair: Repair = "auto", "off or auto", "RINGRAFT_REPAIR", own;
        /// CPU core of each shard. none: the kernel decides.
        cpus: Cpus = "none", "none, or one core number per shard: 0,1 and so on", "RINGRAFT_CPUS", own;
        /// How much the node logs to standard error.
        log_level: LogLevel = "info", "off, error, warn, info, debug or trace", "RINGRAFT_LOG_LEVEL", own + reload;
        /// How leaders are distributed. off: if possible, one node leads all groups of a shard, which needs the least
        /// CPU in total. on: all nodes lead equally many groups, which takes load off a saturated core. Give all nodes
        /// the same value, because the cluster uses the value of the leader of group 0.
        spread_leaders: Switch = "off", "off or on", "RINGRAFT_SPREAD_LEADERS", own + reload;
        /// How groups are spread over the nodes. ring: by a hash ring, or by the zones. even: the groups of each shard
        /// are spread evenly, so that more nodes relieve the busiest core and the fullest node. Groups move for balance
        /// only while all running nodes have the same value.
        placement: Placement = "even", "ring or even", "RINGRAFT_PLACEMENT", own + reload;
        /// The rack, room or site of this node. No zone gets a majority of the replicas of a group, if the nodes allow
        /// that. Zones take effect once every node has one.
        zone: Zone = "", "up to 63 letters, digits, and the signs - _ . or empty", "RINGRAFT_ZONE", own + reload;
        /// How the shards do network and file I/O. io_uring: the node does not start without it. epoll: a slower
        /// fallback with the same guarantees and files. auto: io_uring, or epoll if the machine does not allow io_uring
        /// or has no direct I/O.
        io_backend: IoBackend = "auto", "auto, io_uring or epoll", "RINGRAFT_IO_BACKEND", own;
    }
}

/// Why a configuration is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NodeConfigError {
    /// A value that is malformed or out of its bounds.
    #[error(
        "{key} = `{value}` (from {origin}): {problem}; allowed: {bounds}; \
         set it with --{flag}, {environment} or `{key} = ...` in the configuration file",
        flag = key.replace('_', "-"), value = short(value), origin = long(origin), problem = long(problem)
    )]
    Value {
        /// The setting.
        key: &'static str,
        /// The rejected value.
        value: String,
        /// Where the value came from.
        origin: String,
        /// What is wrong with it.
        problem: String,
        /// The allowed values.
        bounds: &'static str,
        /// The setting's environment variable.
        environment: &'static str,
    },
    /// A setting without a default was not given.
    #[error(
        "{key} is not set: {text} Set it with --{flag}, {environment} or `{key} = ...` in the configuration file \
         ({bounds})",
        flag = key.replace('_', "-")
    )]
    Missing {
        /// The setting.
        key: &'static str,
        /// The setting's help text.
        text: &'static str,
        /// The allowed values.
        bounds: &'static str,
        /// The setting's environment variable.
        environment: &'static str,
    },
    /// A key of the file that is not a setting.
    #[error("{path}: there is no setting `{key}`{hint}", path = long(path.display()), key = short(key))]
    UnknownKey {
        /// The file.
        path: PathBuf,
        /// The key.
        key: String,
        /// A suggested correction.
        hint: String,
    },
    /// The file cannot be read or parsed.
    #[error("cannot read the configuration file {path}: {problem}", path = long(path.display()), problem = long(problem))]
    File {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        problem: String,
    },
    /// A setting of another program that cannot be honoured here.
    #[error("{} (from {}): {}", short(name), long(origin), long(problem))]
    Foreign {
        /// The setting's name in the other program.
        name: String,
        /// Where the setting came from.
        origin: String,
        /// Why it cannot be honoured, and what to do.
        problem: String,
    },
    /// Two values conflict.
    #[error("{}", long(.0))]
    Relation(String),
}

/// A value or a key in a message.
fn short(text: impl Display) -> String {
    excerpt(text, VALUE_CHARS_MAX)
}

/// A part of a message that may quote the user.
fn long(text: impl Display) -> String {
    excerpt(text, MESSAGE_CHARS_MAX)
}

impl NodeConfigError {
    fn value(key: &'static str, value: &str, origin: &str, problem: String) -> Self {
        let info = info(key);

        // The problem quotes a part of the value, so neither can be shown.
        let (value, problem) = if info.is_address() && may_hold_password(value) {
            (String::from("***"), String::from(NO_PASSWORD))
        } else {
            (value.to_owned(), problem)
        };

        let origin = origin.to_owned();
        Self::Value { key, value, origin, problem, bounds: info.bounds, environment: info.environment }
    }

    fn missing(key: &'static str) -> Self {
        let info = info(key);
        Self::Missing { key, text: info.text.trim(), bounds: info.bounds, environment: info.environment }
    }

    /// The same configuration will never be accepted.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        false
    }

    /// The process exit code.
    #[must_use]
    pub fn exit_code(&self) -> i32 {
        crate::exit::USAGE
    }
}

fn info(key: &str) -> &'static SettingInfo {
    SETTINGS.iter().find(|info| info.key == key).expect("only settings are asked for")
}

#[cfg(test)]
mod tests;
