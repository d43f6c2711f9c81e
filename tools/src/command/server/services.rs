//! Starts a node's gateway (HTTP, gRPC, metrics and spans) from the node's configuration.
//!
//! Invariant: nothing starts unless an address or tracing is configured.

use std::net::{SocketAddr, ToSocketAddrs};
use std::num::NonZero;
use std::os::fd::AsRawFd;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use ringraft_client::blocking::resolve_within;
use ringraft_engine::address::Address;
use ringraft_engine::config::{HttpProxy, Switch, ValidNodeConfig};
use ringraft_engine::host::{self, Observer};
use ringraft_gateway::{
    Addresses, CpuProfile, Forwarding, OwnNode, ReplicaChange, Running, Settings, Sources, Telemetry, start,
};
use ringraft_net::tls::Tls;
use ringraft_tools::perf::{self, Process, RecordMode};
use rustix::thread::{CpuSet, sched_getaffinity};

/// The size limit of a body, as a multiple of the limit of a request. Base64 and escapes make a body longer than the
/// request in it.
const BODY_FACTOR: usize = 2;
/// The maximum time to receive a request body. A shorter `http_head_timeout_ms` lowers this limit too.
const BODY_TIMEOUT_MAX: Duration = Duration::from_secs(10);
/// How long the start waits for the names of other nodes to resolve. The gateway learns all nodes from the local node
/// anyway.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(250);
/// The most gateway threads. Each is a client of the cluster, with a connection to every shard and a session in every
/// group, and more clients mean smaller batches.
const THREADS_MAX: usize = 8;
/// The threads of all gateways together take at most an eighth of a shard's connections.
const CONNECTIONS_DIVISOR: usize = 8;
/// The lowest value to which a small `http_connections_max` lowers the limit of watches.
const GATEWAY_WATCHES_MIN: u32 = 256;

/// Starts the configured services. Returns `None` if there are none.
pub(crate) fn serve(config: &ValidNodeConfig, tls: &Tls, observer: &mut Observer) -> Result<Option<Running>> {
    let settings = settings(config, tls)?;
    if !settings.is_on() {
        return Ok(None);
    }
    let threads = settings.threads;
    let running = start(settings, sources(config, observer))?;
    if let Some(port) = running.shared_port().map(AssertUnwindSafe) {
        observer.to_gateway = Some(Arc::new(move |stream| port.offer(stream)));
    }
    let addresses = running.addresses();
    let Addresses { http, grpc, metrics, pprof } = addresses;
    tracing::info!(?http, ?grpc, ?metrics, ?pprof, threads, "the gateway listens");
    if let Some(telemetry) = telemetry(config) {
        let Telemetry { endpoint, service_name, sample_ratio } = telemetry;
        tracing::info!(endpoint, service_name, sample_ratio, "spans are sent to a collector");
    }
    Ok(Some(running))
}

/// The threads of the gateway: one for each of the `allowed` cores that no shard is pinned to. If the shards are not
/// pinned, one for each shard, or for every second core if that is more.
fn threads(shards: u16, pinned: &[u16], allowed: &CpuSet) -> NonZero<usize> {
    let free = (0..CpuSet::MAX_CPU).filter(|core| allowed.is_set(*core) && !pinned.contains(&(*core as u16))).count();
    let count = if pinned.is_empty() { usize::from(shards).max(free / 2) } else { free };
    NonZero::new(count.min(THREADS_MAX)).unwrap_or(NonZero::<usize>::MIN)
}

/// The most threads that the gateway of each of `nodes` may have, if a shard takes `connections_max` connections.
fn threads_that_fit(connections_max: u32, nodes: usize) -> NonZero<usize> {
    let of_all_gateways = connections_max as usize / CONNECTIONS_DIVISOR;
    NonZero::new(of_all_gateways / nodes.max(1)).unwrap_or(NonZero::<usize>::MIN)
}

/// The gateway's data sources, backed by the node's observer.
fn sources(config: &ValidNodeConfig, observer: &Observer) -> Sources {
    let recorder = observer.clone();
    let record = Box::new(move |protocol, end, time| recorder.record(protocol, end, time));
    let node = OwnNode { address: config.address(config.node(), 0), record: Some(record) };

    let (metrics, changes) = (observer.clone(), observer.clone());
    let (access, audit) = (observer.clone(), observer.clone());
    Sources {
        metrics: Arc::new(move || metrics.metrics()),
        changes: Arc::new(move || changes.changes().iter().map(change).collect()),
        profile: Arc::new(|duration, stop| profile(duration, stop).map_err(|error| format!("{error:#}"))),
        access: Arc::new(move || access.access()),
        audit: Arc::new(move |event| audit.audit(&event)),
        stopping: observer.stopping(),
        node: Arc::new(node),
    }
}

/// Records a CPU profile of this process.
fn profile(duration: Duration, stop: &AtomicBool) -> Result<CpuProfile> {
    perf::check()?;
    let pid = std::process::id();
    // The file is unnamed, so it disappears however this process ends.
    let file = tempfile::tempfile().context("cannot make a file for the recording")?;
    let data = PathBuf::from(format!("/proc/{pid}/fd/{}", file.as_raw_fd()));
    let own = vec![Process { pid, name: String::from("ringraft") }];
    let stacks = perf::read(&data, perf::record(own, RecordMode::OnCpu, duration, &data, stop)?, stop)?;
    let period_ns = 1_000_000_000 / i64::from(perf::FREQUENCY);
    Ok(CpuProfile { stacks: stacks.on_cpu.into_iter().collect(), period_ns, duration: stacks.duration })
}

fn change(change: &host::RoleChange) -> ReplicaChange {
    let host::RoleChange { transition, since, at } = *change;
    ReplicaChange {
        group: transition.group,
        term: transition.term,
        role: transition.state.name(),
        role_before: transition.before.name(),
        leader: transition.leader,
        since,
        at,
    }
}

fn telemetry(config: &ValidNodeConfig) -> Option<Telemetry> {
    (config.tracing_enabled == Switch::On).then(|| Telemetry {
        endpoint: config.tracing_endpoint.0.of_shard(0),
        service_name: config.tracing_service_name.0.clone(),
        sample_ratio: config.tracing_sample_ratio.fraction(),
    })
}

fn settings(config: &ValidNodeConfig, tls: &Tls) -> Result<Settings> {
    let head_timeout = Duration::from_millis(config.http_head_timeout_ms);
    let text = |address: &Option<Address>| address.as_ref().map(|address| address.of_shard(0)).unwrap_or_default();
    let threads = threads(config.shards, &config.cpus.0, &sched_getaffinity(None).unwrap_or_default());

    Ok(Settings {
        node: config.id,
        endpoints: endpoints(config)?,
        cluster: Some(config.cluster_id.0),
        peer_address: config.peers.0[&config.id].of_shard(0),
        http_address: text(&config.http_address),
        grpc_address: text(&config.grpc_address),
        metrics_address: text(&config.metrics_address),
        pprof_address: text(&config.pprof_address),
        shares_port: config.shares_port(),
        threads: threads.min(threads_that_fit(config.connections_max, config.addresses().len())),
        forwarding: match config.http_proxy {
            HttpProxy::Auto => Forwarding::ExceptVerbs,
            HttpProxy::On => Forwarding::Always,
            HttpProxy::Off => Forwarding::Never,
        },
        connections_max: config.http_connections_max as usize,
        requests_max: config.http_requests_max as usize,
        // Limit watches like connections: HTTP/2 carries many watches on one connection, and each takes about as much
        // memory as a connection.
        watches_max: config.watches_max.min(config.http_connections_max.max(GATEWAY_WATCHES_MIN)) as usize,
        answers_bytes_max: config.http_answers_bytes_max as usize,
        write_timeout: Duration::from_millis(config.http_write_timeout_ms),
        body_bytes_max: config.request_bytes_max as usize * BODY_FACTOR,
        // Bodies get only 1/32 of the memory budget, because each is copied a few times on its way to a leader.
        bodies_bytes_max: NonZero::new(config.memory_budget_bytes() as usize / 32).map_or(usize::MAX, NonZero::get),
        request_bytes_max: config.request_bytes_max as usize,
        head_timeout,
        body_timeout: head_timeout.min(BODY_TIMEOUT_MAX),
        request_timeout: Duration::from_millis(config.http_request_timeout_ms),
        telemetry: telemetry(config),
        tls: tls.clone(),
    })
}

/// The listen address of this node, and the addresses of those other nodes whose names resolve at once.
fn endpoints(config: &ValidNodeConfig) -> Result<Vec<SocketAddr>> {
    let own = config.listen_address(0);
    let resolved = own.to_socket_addrs().with_context(|| format!("cannot resolve {own}"))?.next();
    let mut endpoints = vec![resolved.with_context(|| format!("{own} resolves to no address"))?];
    let others = config.addresses().into_iter().filter(|(node, _)| *node != config.node());
    let others = others.filter_map(|(_, addresses)| addresses.into_iter().next());
    thread::scope(|scope| {
        let lookups: Vec<_> = others.map(|name| scope.spawn(move || resolve_within(&name, LOOKUP_TIMEOUT))).collect();
        endpoints.extend(lookups.into_iter().filter_map(|lookup| lookup.join().ok()?.ok()).flatten());
    });
    Ok(endpoints)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gateway_leaves_pinned_shards_their_cores() {
        let count = |shards, pinned: &[u16], cores| {
            let mut allowed = CpuSet::new();
            (0..cores).for_each(|core| allowed.set(core));
            threads(shards, pinned, &allowed).get()
        };
        assert_eq!([count(2, &[0, 1], 2), count(2, &[2, 3], 4), count(2, &[6, 7], 3)], [1, 2, 3]);
        assert_eq!([count(1, &[], 2), count(3, &[], 2), count(1, &[], 8), count(1, &[], 64)], [1, 3, 4, THREADS_MAX]);
    }

    #[test]
    fn the_gateways_leave_a_shard_its_connections() {
        let counts = [(4_096, 64), (64, 3), (16, 3), (1, 1)].map(|(max, nodes)| threads_that_fit(max, nodes).get());
        assert_eq!(counts, [THREADS_MAX, 2, 1, 1]);
    }
}
