//! What the gateway is told by its node: addresses, bounds, and where metrics come from.
//!
//! Invariant: every bound is at least one, checked by `start`.
//! It reads no configuration: the node's does, and fills this.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime};

use ringraft_access::{Access, AuditEvent};
use ringraft_net::limits::CLIENT_FRAME_BYTES_MAX;
use ringraft_net::tls::Tls;

/// Addresses and bounds of the gateway of one node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The node it belongs to.
    pub node: u64,
    /// Native addresses to begin with, the own node's first.
    pub endpoints: Vec<SocketAddr>,
    /// The cluster it must be.
    pub cluster: Option<[u8; 16]>,
    /// HTTP and, unless `grpc_address` is given, gRPC listen here (`host:port`); empty: not at all.
    pub http_address: String,
    /// gRPC listens here alone; empty: at `http_address`.
    pub grpc_address: String,
    /// `/metrics` is served here too; empty: at `http_address` only.
    pub metrics_address: String,
    /// `/debug/pprof/` is served here and nowhere else; empty: not at all.
    pub pprof_address: String,
    /// A write that came to a follower is passed on to the leader instead of answered with `307`.
    pub proxy: bool,
    /// Connections at once, of all listeners; further ones wait to be accepted.
    pub connections_max: usize,
    /// Requests at once; further ones are refused with `429`.
    pub requests_max: usize,
    /// Bytes of clients' answers that wait to be taken, of all connections together.
    pub answers_bytes_max: usize,
    /// Longest time for which a client may take nothing of an answer; then its connection is closed.
    pub write_timeout: Duration,
    /// Bytes of a request's body.
    pub body_bytes_max: usize,
    /// Bytes of a request to the cluster, as its shards allow them: they close a connection that brings more.
    pub request_bytes_max: usize,
    /// Longest time between the end of one request and the end of the next one's head, on one connection.
    pub head_timeout: Duration,
    /// Longest time a request's body may take to come.
    pub body_timeout: Duration,
    /// Longest time the cluster may take to answer a request.
    pub request_timeout: Duration,
    /// Where spans go; `None`: there are none.
    pub telemetry: Option<Telemetry>,
    /// Which connections are TLS: of clients, and to the cluster.
    pub tls: Tls,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            node: 0,
            endpoints: Vec::new(),
            cluster: None,
            http_address: String::new(),
            grpc_address: String::new(),
            metrics_address: String::new(),
            pprof_address: String::new(),
            proxy: false,
            connections_max: 10_000,
            requests_max: 4_096,
            answers_bytes_max: 64 << 20,
            write_timeout: Duration::from_secs(30),
            body_bytes_max: 4 << 20,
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
    /// Whether anything is to be served, or sent, at all.
    #[must_use]
    pub fn is_on(&self) -> bool {
        let addresses = [&self.http_address, &self.grpc_address, &self.metrics_address, &self.pprof_address];
        self.telemetry.is_some() || addresses.iter().any(|address| !address.is_empty())
    }
}

/// Where spans go.
#[derive(Clone, Debug, PartialEq)]
pub struct Telemetry {
    /// The collector's OTLP/gRPC address, `host:port`.
    pub endpoint: String,
    /// What the nodes of this cluster are called there.
    pub service_name: String,
    /// Share of the requests without a sampled parent, 0 to 1; changes are always sent.
    pub sample_ratio: f64,
}

/// Role, leader or term of a replica became others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaChange {
    /// The group.
    pub group: u32,
    /// The term from here on.
    pub term: u64,
    /// The part it plays from here on, as `raft_state` names it.
    pub role: &'static str,
    /// The part it played before.
    pub role_before: &'static str,
    /// The leader's node from here on, 0: none is known.
    pub leader: u64,
    /// When what it was before began.
    pub since: SystemTime,
    /// When it changed.
    pub at: SystemTime,
}

/// Processor time of the node's process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CpuProfile {
    /// Names of functions with semicolons between them, the outermost first, and how often they were seen.
    pub stacks: Vec<(String, u64)>,
    /// Processor time between two looks at a thread.
    pub period_ns: i64,
    /// How long it was recorded.
    pub duration: Duration,
}

/// Records the own process for so long, or until the flag is raised; blocks its thread. The error is for people.
pub type Profiler = Arc<dyn Fn(Duration, &AtomicBool) -> Result<CpuProfile, String> + Send + Sync>;

/// Where the gateway gets what it does not ask the cluster for.
#[derive(Clone)]
pub struct Sources {
    /// The metrics of the node, as Prometheus reads them. Called off the shards' threads.
    pub metrics: Arc<dyn Fn() -> String + Send + Sync>,
    /// What replicas of the node have become since it was called last; only called when there are spans.
    pub changes: Arc<dyn Fn() -> Vec<ReplicaChange> + Send + Sync>,
    /// Records profiles; only called when there is a `pprof_address`.
    pub profile: Profiler,
    /// Who may do what. Called for each request, off the shards' threads.
    pub access: Arc<dyn Fn() -> Arc<Access> + Send + Sync>,
    /// Takes what an operator may have to look up later.
    pub audit: Arc<dyn Fn(AuditEvent) + Send + Sync>,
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
        Self { metrics: Arc::new(String::new), changes: Arc::new(Vec::new), profile, access, audit }
    }
}
