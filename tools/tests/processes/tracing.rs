//! Checks the spans that a live cluster sends to a test collector over OTLP/gRPC.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue};
use opentelemetry_proto::tonic::trace::v1::Span;
use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use ringraft_gateway::grpc::proto::kv::kv_service_client::KvServiceClient;
use ringraft_gateway::grpc::proto::kv::{self, DeleteRequest, GetRequest, PutBatchRequest, PutRequest};
use ringraft_tools::local_cluster::{Http, Lifetime, LocalCluster, Shape};
use rustix::process::Signal;
use serde_json::json;
use tokio::runtime::{Builder, Runtime};
use tonic::transport::{Channel, Endpoint, Server, server::TcpIncoming};
use tonic::{Request, Response, Status};

use crate::harness::{START_TIMEOUT, TestCluster, binary, eventually, place, ringraft_within, shape, temp_dir};
use crate::http;

const PARENT: &str = "b7ad6b7169203331";
/// How long a write's steps are awaited before another write is tried. On a busy machine a node may miss them.
const STEPS_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a node is frozen, which is too short for an election.
const FROZEN: Duration = Duration::from_millis(200);

/// A span and the node it came from.
#[derive(Clone, Debug)]
struct ExportedSpan {
    service: String,
    node: String,
    version: String,
    span: Span,
}

impl ExportedSpan {
    fn attribute(&self, key: &str) -> String {
        attribute(&self.span.attributes, key)
    }

    fn is_of_request(&self) -> bool {
        self.span.kind() == SpanKind::Server
    }

    fn number(&self, key: &str) -> u64 {
        self.attribute(key).parse().unwrap_or_else(|_| panic!("no {key}: {self:#?}"))
    }

    fn begin(&self) -> u64 {
        self.span.start_time_unix_nano
    }

    fn end(&self) -> u64 {
        self.span.end_time_unix_nano
    }
}

fn attribute(attributes: &[KeyValue], key: &str) -> String {
    let found = attributes.iter().find(|attribute| attribute.key == key);
    match found.and_then(|attribute| attribute.value.clone()) {
        Some(AnyValue { value: Some(Value::StringValue(text)) }) => text,
        Some(AnyValue { value: Some(Value::IntValue(number)) }) => number.to_string(),
        other => other.map_or_else(String::new, |value| format!("{value:?}")),
    }
}

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().expect("a runtime")
}

/// Collects spans until the test ends.
#[derive(Clone, Default)]
struct Collector {
    exported: Arc<Mutex<Vec<ExportedSpan>>>,
}

impl Collector {
    /// Starts a collector and returns it with its address.
    fn start() -> (Self, String) {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a socket");
        let address = listener.local_addr().expect("an address").to_string();
        listener.set_nonblocking(true).expect("a socket");
        let collector = Self::default();
        let service = TraceServiceServer::new(collector.clone());
        thread::spawn(move || {
            runtime().block_on(async {
                let incoming = TcpIncoming::from(tokio::net::TcpListener::from_std(listener).expect("a socket"));
                Server::builder().serve_with_incoming(service, incoming).await.expect("a collector");
            });
        });
        (collector, address)
    }

    /// The spans received so far that match `wanted`.
    fn exported(&self, wanted: impl Fn(&ExportedSpan) -> bool) -> Vec<ExportedSpan> {
        self.exported.lock().expect("no panic").iter().filter(|exported| wanted(exported)).cloned().collect()
    }

    /// Waits for `count` requests of a trace.
    fn wait_for(&self, trace: &str, count: usize) -> Vec<ExportedSpan> {
        let id = u128::from_str_radix(trace, 16).expect("a trace id").to_be_bytes();
        let found = eventually(START_TIMEOUT, || {
            let exported = self.exported(|exported| exported.span.trace_id == id && exported.is_of_request());
            (exported.len() >= count).then_some(exported)
        });
        found.unwrap_or_else(|| panic!("{count} spans of {trace}: {:#?}", self.exported(ExportedSpan::is_of_request)))
    }

    /// Lets `send` make a request with a new `traceparent`, and waits for the steps of its `writes`. Returns `None` if
    /// the request fails, or its steps do not come.
    fn trace(&self, writes: usize, send: impl FnOnce(&str) -> bool) -> Option<Trace> {
        static TRACES: AtomicU64 = AtomicU64::new(1);
        let id = u128::from(TRACES.fetch_add(1, Ordering::Relaxed));
        if !send(&format!("00-{id:032x}-{PARENT}-01")) {
            return None;
        }

        // The last span of a write is that of its apply.
        let trace = eventually(STEPS_TIMEOUT, || {
            let trace = Trace(self.exported(|exported| exported.span.trace_id == id.to_be_bytes()));
            (trace.0.iter().any(ExportedSpan::is_of_request) && trace.named("raft.apply").len() == writes)
                .then_some(trace)
        })?;
        trace.assert_nested();
        Some(trace)
    }
}

/// The spans of one request.
#[derive(Debug)]
struct Trace(Vec<ExportedSpan>);

impl Trace {
    fn named(&self, name: &str) -> Vec<&ExportedSpan> {
        self.0.iter().filter(|exported| exported.span.name == name).collect()
    }

    fn request(&self) -> &ExportedSpan {
        self.0.iter().find(|exported| exported.is_of_request()).expect("a request")
    }

    fn children(&self, parent: &ExportedSpan) -> Vec<&ExportedSpan> {
        self.0.iter().filter(|exported| exported.span.parent_span_id == parent.span.span_id).collect()
    }

    /// Each step lies within its parent, and names a node and an entry, but no key and no value.
    fn assert_nested(&self) {
        for step in self.0.iter().filter(|exported| !exported.is_of_request()) {
            let parent = self.0.iter().find(|parent| parent.span.span_id == step.span.parent_span_id);
            let parent = parent.unwrap_or_else(|| panic!("a step without its parent: {self:#?}"));
            assert!([parent.begin(), step.begin(), step.end(), parent.end()].is_sorted(), "{self:#?}");
            assert!(step.number("raft.node") > 0 && step.number("raft.index") > 0, "{step:#?}");
            assert!(!format!("{step:?}").contains("secret"), "{step:#?}");
        }
    }
}

#[tonic::async_trait]
impl TraceService for Collector {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        let mut exported = self.exported.lock().expect("no panic");
        for of_node in request.into_inner().resource_spans {
            let resource = of_node.resource.unwrap_or_default().attributes;
            let named = |key| attribute(&resource, key);
            for span in of_node.scope_spans.into_iter().flat_map(|scope| scope.spans) {
                let (service, node) = (named("service.name"), named("service.instance.id"));
                exported.push(ExportedSpan { service, node, version: named("service.version"), span });
            }
        }
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

fn traced(nodes: u64, endpoint: &str, ratio: &str) -> Shape {
    let mut shape = Shape { http: Http::Free, ..shape(nodes) };
    let endpoint = format!("--tracing-endpoint={endpoint}");
    let ratio = format!("--tracing-sample-ratio={ratio}");
    let flags = ["--tracing-enabled=on", &endpoint, "--tracing-service-name=store", &ratio];
    shape.node_arguments.extend(flags.map(String::from));
    shape
}

fn put(address: &str, traceparent: Option<&str>) -> u16 {
    let mut headers = vec![("Content-Type", "text/plain")];
    headers.extend(traceparent.map(|parent| ("traceparent", parent)));
    http::call(address, "PUT /kv/secret-key", &headers, b"secret value").status
}

/// A put and a get by gRPC, children of the same span.
fn call(address: &str, traceparent: &str) {
    runtime().block_on(async {
        let channel = Endpoint::from_shared(format!("http://{address}")).expect("an address").connect_lazy();
        let mut node = KvServiceClient::new(channel);
        let mut request =
            Request::new(PutRequest { key: "secret-key".into(), value: "secret value".into(), ttl_ms: 0 });
        request.metadata_mut().insert("traceparent", traceparent.parse().expect("text"));
        node.put(request).await.expect("a put");
        let mut request = Request::new(GetRequest { consistency: 77, ..GetRequest::default() });
        request.metadata_mut().insert("traceparent", traceparent.parse().expect("text"));
        node.get(request).await.expect_err("no such consistency");
    });
}

#[test]
fn requests_and_elections_reach_a_collector() {
    let (collector, endpoint) = Collector::start();
    // With ratio 0, a request is traced only if its caller sampled it.
    let mut cluster = TestCluster::start(&traced(3, &format!("http://{endpoint}"), "0"));
    let leader = cluster.leader(0);
    let (address, node) = (http::http(&cluster, leader), leader.to_string());
    let (http_trace, grpc_trace, last_trace) = ("1".repeat(32), "2".repeat(32), "3".repeat(32));
    let sampled = |trace: &str| format!("00-{trace}-{PARENT}-01");

    let written = eventually(START_TIMEOUT, || (put(&address, None) == 200).then_some(()));
    written.expect("a node that takes writes");
    assert_eq!(put(&address, Some(&format!("00-{}-{PARENT}-00", "4".repeat(32)))), 200);
    assert_eq!(put(&address, Some(&sampled(&http_trace))), 200);
    call(&address, &sampled(&grpc_trace));

    let exported = collector.wait_for(&http_trace, 1).remove(0);
    assert_eq!((exported.service.as_str(), &exported.node), ("store", &node));
    assert_eq!((exported.version.as_str(), exported.span.name.as_str()), (env!("CARGO_PKG_VERSION"), "PUT /kv/{*key}"));
    for (key, value) in [
        ("http.request.method", "PUT"),
        ("http.route", "/kv/{*key}"),
        ("http.response.status_code", "200"),
        ("raft.node", &node),
    ] {
        assert_eq!(exported.attribute(key), value, "{key}");
    }
    let calls = collector.wait_for(&grpc_trace, 2);
    for (method, code) in [("Put", "0"), ("Get", "3")] {
        let call = calls.iter().find(|exported| exported.attribute("rpc.method") == method).expect("a call");
        assert_eq!(call.span.name, format!("kv.v1.KVService/{method}"));
        let says = ["rpc.system", "rpc.service", "rpc.grpc.status_code"].map(|key| call.attribute(key));
        assert_eq!(says, ["grpc", "kv.v1.KVService", code], "{method}");
    }

    elections_are_reported(&collector, leader);

    // Pending spans are exported before the node exits.
    assert_eq!(put(&address, Some(&sampled(&last_trace))), 200);
    cluster.signal(leader, Signal::TERM).expect("a node that runs");
    assert!(cluster.wait_gone(leader, START_TIMEOUT) && cluster.exit_status(leader).is_some_and(|end| end.success()));
    collector.wait_for(&last_trace, 1);

    let requests = collector.exported(ExportedSpan::is_of_request);
    assert_eq!(requests.len(), 4, "nothing is sent that was not sampled: {requests:#?}");
    for exported in &requests {
        assert_eq!(exported.span.parent_span_id, u64::from_str_radix(PARENT, 16).expect("a span id").to_be_bytes());
        assert!(exported.span.end_time_unix_nano > exported.span.start_time_unix_nano);
        assert!(!format!("{exported:?}").contains("secret"), "{exported:#?}");
    }
}

/// Every node reported its role changes in the first election.
fn elections_are_reported(collector: &Collector, leader: u64) {
    let of_node = |id: u64| {
        let is_wanted = |exported: &ExportedSpan| {
            exported.span.name == "raft.transition" && exported.node == id.to_string() && exported.service == "store"
        };
        let mut transitions = collector.exported(is_wanted);
        transitions.sort_by_key(|exported| exported.span.end_time_unix_nano);
        transitions
    };
    for id in 1..=3 {
        let knows = || of_node(id).into_iter().find(|exported| exported.attribute("raft.leader") == leader.to_string());
        let exported = eventually(START_TIMEOUT, knows).unwrap_or_else(|| panic!("{id}: {:#?}", of_node(id)));
        let role = if id == leader { "leader" } else { "follower" };
        assert_eq!((exported.attribute("raft.role").as_str(), exported.attribute("raft.group").as_str()), (role, "0"));
        assert!(exported.attribute("raft.term").parse::<u64>().is_ok_and(|term| term > 0));
        assert!(exported.span.parent_span_id.is_empty());
    }
    let path = of_node(leader);
    assert_eq!(path[0].attribute("raft.role.before"), "follower");
    for (before, after) in path.iter().zip(&path[1..]) {
        assert_eq!(after.attribute("raft.role.before"), before.attribute("raft.role"), "{path:#?}");
    }
    let won = path.iter().find(|exported| exported.attribute("raft.role") == "leader").expect("an election");
    assert_eq!(
        (won.attribute("raft.role.before"), won.attribute("raft.node")),
        ("candidate".into(), leader.to_string())
    );
    assert!(won.span.end_time_unix_nano > won.span.start_time_unix_nano, "an election takes time");
}

/// Sends a request with this `traceparent`, and returns whether it has succeeded.
type SendRequest<'a> = &'a (dyn Fn(&str) -> bool + Sync);

/// An HTTP request with JSON. Returns whether it has succeeded.
fn send_http(address: &str, line: &str, body: &serde_json::Value, traceparent: &str) -> bool {
    let headers = [("Content-Type", "application/json"), ("traceparent", traceparent)];
    let body = if body.is_null() { String::new() } else { body.to_string() };
    http::call(address, line, &headers, body.as_bytes()).status == 200
}

/// A gRPC call. Returns its answer if it has succeeded.
fn send_grpc<M, A>(
    address: &str,
    message: M,
    traceparent: &str,
    call: impl AsyncFnOnce(&mut KvServiceClient<Channel>, Request<M>) -> Result<Response<A>, Status>,
) -> Option<A> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("traceparent", traceparent.parse().expect("text"));
    runtime().block_on(async {
        let channel = Endpoint::from_shared(format!("http://{address}")).expect("an address").connect_lazy();
        call(&mut KvServiceClient::new(channel), request).await.ok().map(Response::into_inner)
    })
}

/// A put by gRPC, which any node forwards. Returns its position in the log.
fn put_by_grpc(address: &str, traceparent: &str) -> Option<kv::Position> {
    let message = PutRequest { key: "secret-key".into(), value: "secret value".into(), ttl_ms: 0 };
    send_grpc(address, message, traceparent, async |node, request| node.put(request).await)?.position
}

#[test]
fn every_kind_of_write_has_its_steps_and_a_read_has_none() {
    let (collector, endpoint) = Collector::start();
    let cluster = TestCluster::start(&Shape { groups: 2, shards: 2, ..traced(1, &endpoint, "0") });
    let address = &http::http(&cluster, 1);

    // The reads come first, so that their steps would have arrived by the end.
    let read_trace = "5".repeat(32);
    let read_parent = format!("00-{read_trace}-{PARENT}-01");
    let reads = || send_http(address, "POST /commands", &json!({ "commands": [["GET", "a"]] }), &read_parent);
    eventually(START_TIMEOUT, || reads().then_some(())).expect("a read");
    assert!(!send_http(address, "GET /kv/absent", &json!(null), &read_parent));

    // The keys `a` and `b` are in different groups.
    let puts = ["a", "b"].map(|key| json!({ "op": "put", "key": key, "value": "secret" }));
    let items = ["a", "b"].map(|key| kv::KeyValue { key: key.into(), value: "secret".into() });
    let by_http = |line, body| move |parent: &str| send_http(address, line, &body, parent);
    let delete = |parent: &str| {
        let message = DeleteRequest { key: "a".into(), expected_version: None };
        send_grpc(address, message, parent, async |node, request| node.delete(request).await).is_some()
    };
    let put_batch = |parent: &str| {
        let message = PutBatchRequest { items: items.to_vec() };
        send_grpc(address, message, parent, async |node, request| node.put_batch(request).await).is_some()
    };
    let kinds: [(usize, SendRequest<'_>); 8] = [
        (1, &by_http("PUT /kv/a", json!({ "value": "secret" }))),
        (1, &by_http("PUT /kv/b?ttl_ms=100000", json!({ "value": "secret" }))),
        (1, &by_http("DELETE /kv/a", json!(null))),
        (1, &by_http("POST /commands", json!({ "commands": [["INCR", "secret"]] }))),
        (2, &by_http("POST /batch", json!({ "operations": puts }))),
        (1, &|parent| put_by_grpc(address, parent).is_some()),
        (1, &delete),
        (2, &put_batch),
    ];
    thread::scope(|scope| {
        for (kind, (writes, send)) in kinds.into_iter().enumerate() {
            let collector = &collector;
            scope.spawn(move || {
                let trace = eventually(START_TIMEOUT, || collector.trace(writes, send));
                assert_steps_of_one_node(&trace.unwrap_or_else(|| panic!("no steps for kind {kind}")), writes);
            });
        }
    });

    let read_id = collector.wait_for(&read_trace, 2).remove(0).span.trace_id;
    let steps = collector.exported(|exported| exported.span.trace_id == read_id && !exported.is_of_request());
    assert!(steps.is_empty(), "{steps:#?}");
}

/// Each of the writes has a round, a flush and an apply, in this order and in a group of its own.
fn assert_steps_of_one_node(trace: &Trace, writes: usize) {
    let steps = trace.children(trace.request());
    let groups: BTreeSet<u64> = steps.iter().map(|step| step.number("raft.group")).collect();
    assert_eq!(groups.len(), writes, "{trace:#?}");
    for group in groups {
        let steps: Vec<_> = steps.iter().filter(|step| step.number("raft.group") == group).collect();
        let names: Vec<_> = steps.iter().map(|step| step.span.name.as_str()).collect();
        assert_eq!(names, ["raft.round", "raft.flush", "raft.apply"], "{trace:#?}");
        assert!(steps.iter().flat_map(|step| [step.begin(), step.end()]).is_sorted(), "{trace:#?}");
        for step in steps {
            assert_eq!((step.number("raft.node"), step.number("raft.clock_error_us")), (1, 0), "{step:#?}");
        }
    }
}

#[test]
fn steps_show_which_node_a_write_has_waited_for() {
    let (collector, endpoint) = Collector::start();
    let mut cluster = TestCluster::start(&traced(3, &endpoint, "0"));
    frozen_nodes_are_found(&mut cluster, &collector);
}

#[test]
fn a_write_keeps_its_steps_when_its_leader_hands_over() {
    let (collector, endpoint) = Collector::start();
    let mut cluster = TestCluster::start(&traced(3, &endpoint, "0"));
    let has_steps_of_old_leader = || {
        let (leader, followers) = roles(&mut cluster)?;
        let address = http::http(&cluster, followers[0]);

        // Asking for the status makes the gateway learn of the new leader before it looks the write up.
        let trace = collector.trace(1, |parent| {
            put_by_grpc(&address, parent).is_some()
                && http::send(&address, "POST /admin/transfer", &json!({ "group": 0, "to": followers[1] })).status
                    == 200
                && http::get(&address, "/cluster/status").status == 200
        })?;
        (trace.named("raft.round")[0].number("raft.node") == leader).then_some(())
    };
    eventually(START_TIMEOUT, has_steps_of_old_leader).expect("the steps of the write");
}

#[test]
#[ignore = "needs root and time namespaces"]
fn steps_are_true_although_each_node_has_another_clock() {
    let (collector, endpoint) = Collector::start();
    let (_place, directory) = (place(), temp_dir());

    // Each node's machine seems to have started at another time: as many seconds earlier as its process id says.
    let executable = directory.path().join("ringraft");
    let script = format!("#!/bin/sh\nexec unshare --time --boottime=$$ '{}' \"$@\"\n", binary().display());
    fs::write(&executable, script).expect("a script");
    fs::set_permissions(&executable, Permissions::from_mode(0o755)).expect("a script");

    let shape = traced(3, &endpoint, "0");
    let cluster = LocalCluster::create(&directory.path().join("cluster"), &executable, Lifetime::Tied, &shape);
    let mut cluster = cluster.expect("a cluster");
    cluster.start().expect("nodes start");
    frozen_nodes_are_found(&mut cluster, &collector);
}

/// Freezes the followers and then the leader of three nodes during a write. Its steps must say so.
fn frozen_nodes_are_found(cluster: &mut LocalCluster, collector: &Collector) {
    // A busy machine may elect another leader, or send the write only after the thaw. Then it is tried again.
    let followers_are_found = || {
        let (leader, followers) = roles(cluster)?;
        let (trace, thawed) = write_while_frozen(cluster, collector, leader, &followers)?;
        let follower = *trace.named("raft.follower").first()?;
        let flush = trace.children(follower)[0];
        assert_eq!((flush.span.name.as_str(), flush.number("raft.node")), ("raft.flush", follower.number("raft.node")));
        let is_flush_after_thaw = flush.begin() + flush.number("raft.clock_error_us") * 1_000 > thawed;
        let is_named = followers.contains(&follower.number("raft.node"));
        (is_named && spans_the_thaw(follower, thawed) && is_flush_after_thaw).then_some(())
    };
    eventually(START_TIMEOUT, followers_are_found).expect("a write that waits for a follower");

    let leader_is_found = || {
        let (leader, followers) = roles(cluster)?;
        let (trace, thawed) = write_while_frozen(cluster, collector, followers[0], &[leader])?;
        let (round, apply) = (trace.named("raft.round")[0], trace.named("raft.apply")[0]);
        assert_eq!(trace.request().number("raft.node"), followers[0]);
        assert_eq!(round.number("raft.node"), apply.number("raft.node"));
        (round.number("raft.node") == leader && spans_the_thaw(round, thawed)).then_some(())
    };
    eventually(START_TIMEOUT, leader_is_found).expect("a forwarded write that waits for its round");
}

/// The leader of group 0, and the two other nodes.
fn roles(cluster: &mut LocalCluster) -> Option<(u64, Vec<u64>)> {
    let leader = cluster.wait_until_serving(START_TIMEOUT).ok()?.leaders()[&0].0;
    Some((leader, (1..=3).filter(|node| *node != leader).collect()))
}

/// Sends a put to the node `via` while others are frozen. Returns its trace, and when they were thawed.
fn write_while_frozen(
    cluster: &mut LocalCluster,
    collector: &Collector,
    via: u64,
    frozen: &[u64],
) -> Option<(Trace, u64)> {
    let node = cluster.file().nodes.iter().find(|node| node.id == via);
    let address = node.and_then(|node| node.http.clone()).expect("a node with HTTP");

    // The gateway's first write opens a session, and that would wait instead.
    put_by_grpc(&address, &format!("00-{}-{PARENT}-00", "6".repeat(32)))?;

    let mut signal = |signal| frozen.iter().for_each(|node| cluster.signal(*node, signal).expect("a node that runs"));
    let (mut thawed, mut position) = (0, None);
    let trace = collector.trace(1, |parent| {
        signal(Signal::STOP);
        thread::scope(|scope| {
            let put = scope.spawn(|| put_by_grpc(&address, parent));
            thread::sleep(FROZEN);
            thawed = UNIX_EPOCH.elapsed().expect("a clock").as_nanos() as u64;
            signal(Signal::CONT);
            position = put.join().expect("no panic");
        });
        position.is_some()
    })?;

    let position = position?;
    for step in trace.0.iter().filter(|exported| !exported.is_of_request()) {
        assert_eq!((step.number("raft.group"), step.number("raft.index")), (position.group.into(), position.index));
    }
    Some((trace, thawed))
}

/// Whether a step began before the thaw and ended after it, and its times are exact enough to prove that it waited.
fn spans_the_thaw(step: &ExportedSpan, thawed: u64) -> bool {
    let error_ns = step.number("raft.clock_error_us") * 1_000;
    step.begin() + 2 * error_ns < thawed && thawed < step.end() + error_ns
}

#[test]
fn probes_and_scrapes_are_not_traced() {
    let (collector, endpoint) = Collector::start();
    let cluster = TestCluster::start(&traced(1, &endpoint, "1"));
    let address = http::http(&cluster, 1);
    let trace = "7".repeat(32);
    let parent = format!("00-{trace}-{PARENT}-01");

    for path in ["/metrics", "/health", "/livez", "/readyz"] {
        assert_ne!(http::get(&address, path).status, 404, "{path}");
        assert_ne!(http::call(&address, &format!("GET {path}"), &[("traceparent", &parent)], b"").status, 404);
    }
    let check = "POST /grpc.health.v1.Health/Check";
    assert_eq!(http::call(&address, check, &[("Content-Type", "application/grpc")], &[0; 5]).status, 200);

    // Spans arrive in order, so those of the probes would be there before this one.
    http::call(&address, "GET /cluster/status", &[("traceparent", &parent)], b"");
    collector.wait_for(&trace, 1);
    let names: Vec<_> = collector.exported(ExportedSpan::is_of_request).into_iter().map(|one| one.span.name).collect();
    assert_eq!(names, ["GET /cluster/status"]);
}

#[test]
fn without_a_collector_requests_go_on() {
    let nobody = TcpListener::bind("127.0.0.1:0").expect("a socket").local_addr().expect("an address").to_string();
    let mut cluster = TestCluster::start(&traced(1, &nobody, "1"));
    let address = http::http(&cluster, 1);
    let written = eventually(START_TIMEOUT, || (put(&address, None) == 200).then_some(()));
    written.expect("a node that takes writes");
    let warned = || {
        assert_eq!(put(&address, None), 200);
        cluster.log_tail(1).contains("the collector does not take spans").then_some(())
    };
    eventually(START_TIMEOUT, warned).expect("a warning");
    for _ in 0..20 {
        let begin = Instant::now();
        assert_eq!(put(&address, None), 200);
        assert!(begin.elapsed() < Duration::from_secs(5));
    }
    cluster.signal(1, Signal::TERM).expect("a node that runs");
    assert!(cluster.wait_gone(1, START_TIMEOUT) && cluster.exit_status(1).is_some_and(|end| end.success()));
}

#[test]
fn settings_of_tracing_are_refused_by_name() {
    for (flag, says) in [
        (
            "--tracing-endpoint=nowhere",
            "tracing_endpoint = `nowhere` (from --tracing-endpoint): `nowhere` is not host:port",
        ),
        ("--tracing-endpoint=https://collector:4317", "TLS is not supported here"),
        (
            "--tracing-sample-ratio=1.5",
            "tracing_sample_ratio = `1.5` (from --tracing-sample-ratio): it is not between 0 and 1",
        ),
        ("--tracing-service-name=", "tracing_service_name"),
    ] {
        let (code, said) = ringraft_within(START_TIMEOUT, &["node", "--id=1", flag]);
        assert!(code == Some(64) && said.contains(says), "{flag}: {code:?} {said}");
    }
}
