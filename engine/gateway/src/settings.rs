//! The gateway's inputs from its node: addresses, limits, and sources of data such as metrics.
//!
//! Invariant: every limit is at least one, checked by `start`.
//! The node fills these in from its configuration.

use std::fmt;
use std::net::SocketAddr;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime};

use ringraft_access::{Access, AuditEvent};
use ringraft_net::limits::CLIENT_FRAME_BYTES_MAX;
use ringraft_net::protocols::{RequestEnd, RequestProtocol, RequestTime};
use ringraft_net::tls::Tls;

/// Which HTTP writes of one key a follower forwards to the leader. It answers the others with `307`, which many clients
/// take for a success unless they are told to follow it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Forwarding {
    /// All of them.
    Always,
    /// All but `PUT /kv/put` and `POST /kv/del`, whose clients expect the redirect.
    ExceptVerbs,
    /// None of them.
    Never,
}

/// Addresses and bounds of the gateway of one node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The node it belongs to.
    pub node: u64,
    /// Seed addresses for the native protocol, the local node's first.
    pub endpoints: Vec<SocketAddr>,
    /// The expected cluster id.
    pub cluster: Option<[u8; 16]>,
    /// The node's own address in `peers`, whose host is a name by which a browser may ask.
    pub peer_address: String,
    /// HTTP and, unless `grpc_address` is given, gRPC listen here (`host:port`); empty: not at all.
    pub http_address: String,
    /// gRPC listens here alone; empty: at `http_address`.
    pub grpc_address: String,
    /// `/metrics` is served here too; empty: at `http_address` only.
    pub metrics_address: String,
    /// `/debug/pprof/` is served here and nowhere else; empty: not at all.
    pub pprof_address: String,
    /// Whether the shard at the first endpoint listens at `http_address`, and passes HTTP connections to the gateway.
    pub shares_port: bool,
    /// The connections are spread over this many threads. Each opens its own connection to every shard that it asks.
    pub threads: NonZero<usize>,
    /// Which HTTP writes a follower forwards to the leader.
    pub forwarding: Forwarding,
    /// Maximum open connections across all listeners; further ones wait to be accepted.
    pub connections_max: usize,
    /// Maximum concurrent requests; further ones are refused with `429`.
    pub requests_max: usize,
    /// Maximum concurrent watches.
    pub watches_max: usize,
    /// Maximum bytes of unsent client responses across all connections.
    pub answers_bytes_max: usize,
    /// A connection is closed if its client reads nothing of a response for this long.
    pub write_timeout: Duration,
    /// Maximum size of a request body.
    pub body_bytes_max: usize,
    /// Maximum size of the bodies of all requests in progress. Further long ones wait for half of `body_timeout`, and
    /// are then refused with `429`.
    pub bodies_bytes_max: usize,
    /// The shards' size limit for a request. They close a connection that exceeds it.
    pub request_bytes_max: usize,
    /// Longest time between the end of one request and the end of the next one's head, on one connection.
    pub head_timeout: Duration,
    /// Longest time a request's body may take to come.
    pub body_timeout: Duration,
    /// Longest time the cluster may take to answer a request.
    pub request_timeout: Duration,
    /// Tracing settings; `None` disables tracing.
    pub telemetry: Option<Telemetry>,
    /// TLS settings for connections from clients and to the cluster.
    pub tls: Tls,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            node: 0,
            endpoints: Vec::new(),
            cluster: None,
            peer_address: String::new(),
            http_address: String::new(),
            grpc_address: String::new(),
            metrics_address: String::new(),
            pprof_address: String::new(),
            shares_port: false,
            threads: NonZero::<usize>::MIN,
            forwarding: Forwarding::ExceptVerbs,
            connections_max: 10_000,
            requests_max: 4_096,
            watches_max: 256,
            answers_bytes_max: 64 << 20,
            write_timeout: Duration::from_secs(30),
            body_bytes_max: 4 << 20,
            bodies_bytes_max: usize::MAX,
            request_bytes_max: CLIENT_FRAME_BYTES_MAX,
            head_timeout: Duration::from_secs(60),
            body_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(5),
            telemetry: None,
            tls: Tls::default(),
        }
    }
}

impl Settings {
    /// Whether any listener or tracing is configured.
    #[must_use]
    pub fn is_on(&self) -> bool {
        let addresses = [&self.http_address, &self.grpc_address, &self.metrics_address, &self.pprof_address];
        self.telemetry.is_some() || addresses.iter().any(|address| !address.is_empty())
    }
}

type RecordRequest = Box<dyn Fn(RequestProtocol, RequestEnd, RequestTime) + Send + Sync>;

/// What the listeners need from the node that the gateway runs on.
#[derive(Default)]
pub struct OwnNode {
    /// Where native and Redis clients reach it.
    pub address: Option<String>,
    /// Called when a request on keys has ended, to record it.
    pub record: Option<RecordRequest>,
}

/// Tracing settings.
#[derive(Clone, Debug, PartialEq)]
pub struct Telemetry {
    /// The collector's OTLP/gRPC address, `host:port`.
    pub endpoint: String,
    /// The service name of this cluster's nodes in the collector.
    pub service_name: String,
    /// Sampling ratio, 0 to 1, for requests without a parent span. Role changes are always sent.
    pub sample_ratio: f64,
}

/// A change of a replica's role, leader or term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaChange {
    /// The group.
    pub group: u32,
    /// The new term.
    pub term: u64,
    /// The new role, named as in `raft_state`.
    pub role: &'static str,
    /// The previous role.
    pub role_before: &'static str,
    /// The new leader; 0 if unknown.
    pub leader: u64,
    /// When the previous state began.
    pub since: SystemTime,
    /// When it changed.
    pub at: SystemTime,
}

/// Processor time of the node's process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CpuProfile {
    /// Stacks with their sample counts. A stack is semicolon-separated function names, outermost first.
    pub stacks: Vec<(String, u64)>,
    /// CPU time between two samples of a thread.
    pub period_ns: i64,
    /// How long it was recorded.
    pub duration: Duration,
}

/// Profiles this process for the given duration or until the flag is set. Blocks. The error is a readable message.
pub type Profiler = Arc<dyn Fn(Duration, &AtomicBool) -> Result<CpuProfile, String> + Send + Sync>;

/// Callbacks for data that comes directly from the node instead of through the cluster client.
#[derive(Clone)]
pub struct Sources {
    /// The metrics of the node, as Prometheus reads them. Called off the shards' threads.
    pub metrics: Arc<dyn Fn() -> String + Send + Sync>,
    /// The replicas' state changes since the last call. Only called if tracing is enabled.
    pub changes: Arc<dyn Fn() -> Vec<ReplicaChange> + Send + Sync>,
    /// Records profiles; only called when there is a `pprof_address`.
    pub profile: Profiler,
    /// The current access rules. Called for each request, off the shards' threads.
    pub access: Arc<dyn Fn() -> Arc<Access> + Send + Sync>,
    /// Writes an event to the audit log.
    pub audit: Arc<dyn Fn(AuditEvent) + Send + Sync>,
    /// Set when the node is asked to stop. The node then no longer reports that it is ready.
    pub stopping: Arc<AtomicBool>,
    /// The node that the gateway runs on.
    pub node: Arc<OwnNode>,
}

impl fmt::Debug for Sources {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Sources").finish_non_exhaustive()
    }
}

impl Default for Sources {
    fn default() -> Self {
        let profile = Arc::new(|_, _: &AtomicBool| Ok(CpuProfile::default()));
        let access = Arc::<Access>::default();
        let access = Arc::new(move || Arc::clone(&access));
        let audit = Arc::new(|_| {});
        Self {
            metrics: Arc::new(String::new),
            changes: Arc::new(Vec::new),
            profile,
            access,
            audit,
            stopping: Arc::default(),
            node: Arc::default(),
        }
    }
}
