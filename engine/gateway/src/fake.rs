//! A fake node for tests that serves little besides its status.
//!
//! Invariant: it counts the requests it receives and stores nothing.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::Router;
use ringraft_client::Options;
use ringraft_client::tokio::Client;
use ringraft_net::frame::{self, Frame, FrameKind};
use ringraft_net::handshake::{Acceptor, Identity};
use ringraft_net::limits::Limits;
use ringraft_net::wire::items::{self, ItemRef};
use ringraft_net::wire::{self, NodeInfo, OperationRef, OperationResultRef, OutcomeRef, Position, ReplyRef, Topology};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Handle};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::entrance::{Entrance, Guards};
use crate::limits::slots::ConnectionSlots;
use crate::listen::Listeners;
use crate::settings::{Settings, Sources};
use crate::state::GatewayState;
use crate::telemetry::Spans;
use crate::threads::Threads;

/// The node.
pub(crate) const NODE: u64 = 1;
/// A second node that has an address but does not exist.
pub(crate) const OTHER: u64 = 2;

const CLUSTER: [u8; 16] = [7; 16];

/// The fake's behaviour and request counters.
#[derive(Debug)]
pub(crate) struct Script {
    /// The leader that it reports.
    pub(crate) leader: u64,
    /// It reports no leader in this many first status replies.
    pub(crate) leaderless_statuses: usize,
    /// Whether it answers status requests.
    pub(crate) answers: bool,
    /// Status requests received.
    pub(crate) statuses: usize,
    /// Client requests received.
    pub(crate) requests: usize,
    /// If set, it refuses client requests as `Unavailable` with this message. Otherwise it does not answer them.
    pub(crate) refusal: Option<String>,
    /// If set, it answers reads with this value, and takes every write.
    pub(crate) value: Option<Vec<u8>>,
}

/// Runs a test on a runtime of its own.
pub(crate) fn run<F: Future<Output = ()>>(test: F) {
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { timeout(Duration::from_secs(50), test).await.expect("the test hangs") });
}

/// Waits until a condition holds.
pub(crate) async fn until(mut is_so: impl FnMut() -> bool) {
    while !is_so() {
        sleep(Duration::from_millis(1)).await;
    }
}

/// Serves these routes until the returned sender is dropped. Also returns the address.
pub(crate) async fn serve(settings: &Settings, routes: Router) -> (String, watch::Sender<bool>) {
    listen(settings, Entrance::of_routes(&guards(settings, None), routes)).await
}

/// Like `serve`, with all of HTTP and gRPC.
pub(crate) async fn serve_clients(state: &GatewayState) -> (String, watch::Sender<bool>) {
    let guards = Arc::new(Guards { state: state.clone(), node: Arc::default(), spans: None });
    listen(state.settings(), Entrance::of_clients(&guards, true, true)).await
}

/// The guards of a gateway that needs no cluster.
pub(crate) fn guards(settings: &Settings, spans: Option<Spans>) -> Arc<Guards> {
    let client = Client::start(Options { endpoints: vec![([127, 0, 0, 1], 0).into()], ..Options::default() }).unwrap();
    Arc::new(Guards {
        state: GatewayState::new(settings.clone(), Sources::default(), client),
        node: Arc::default(),
        spans,
    })
}

async fn listen(settings: &Settings, entrance: Entrance) -> (String, watch::Sender<bool>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (stop, stopped) = watch::channel(false);
    let slots = Arc::new(ConnectionSlots::new(settings.connections_max));
    let threads = Arc::new(Threads::new(vec![Handle::current()]));
    let mut listeners = Listeners::new(settings, threads, Arc::default(), slots, stopped);
    listeners.serve(crate::listen::Listener::Own(listener), vec![entrance]);
    tokio::spawn(listeners.run(Duration::ZERO));
    (address, stop)
}

/// A node with one shard and one group.
#[derive(Clone, Debug)]
pub(crate) struct Fake {
    pub(crate) address: SocketAddr,
    script: Arc<Mutex<Script>>,
}

impl Fake {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let script = Script {
            leader: NODE,
            leaderless_statuses: 0,
            answers: true,
            statuses: 0,
            requests: 0,
            refusal: None,
            value: None,
        };
        let fake = Self { address: listener.local_addr().unwrap(), script: Arc::new(Mutex::new(script)) };
        let accepting = fake.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let fake = accepting.clone();
                tokio::spawn(async move { fake.connection(stream).await });
            }
        });
        fake
    }

    pub(crate) fn script(&self) -> MutexGuard<'_, Script> {
        self.script.lock().unwrap()
    }

    /// A gateway state connected to this fake.
    pub(crate) fn state(&self, change: impl FnOnce(&mut Settings)) -> GatewayState {
        let mut settings = Settings { node: NODE, endpoints: vec![self.address], ..Settings::default() };
        settings.request_timeout = Duration::from_secs(60);
        change(&mut settings);
        let endpoints = settings.endpoints.clone();
        let options = Options { endpoints, request_timeout: settings.request_timeout, ..Options::default() };
        let options = Options { in_flight_max: settings.requests_max, disk_full_patience: Duration::ZERO, ..options };
        let client = Client::start(options).unwrap();
        GatewayState::new(settings, Sources::default(), client).for_client(Default::default()).unwrap()
    }

    async fn connection(&self, mut stream: TcpStream) {
        let identity = Identity {
            cluster: CLUSTER,
            node: NODE,
            shard: 0,
            config_digest: 0,
            members: vec![NODE, OTHER],
            removed: Vec::new(),
            ..Identity::default()
        };
        let (mut received, mut greeted, mut bytes) = (Vec::new(), false, vec![0; 64 << 10]);
        while let Ok(count @ 1..) = stream.read(&mut bytes).await {
            received.extend_from_slice(&bytes[..count]);
            let mut out = Vec::new();
            if !greeted {
                let accepted = Acceptor::new(&identity).receive(&received, || self.topology(), &mut out).unwrap();
                if let Some(accepted) = accepted {
                    received.drain(..accepted.consumed);
                    greeted = true;
                }
            }
            while let Some(frame) = frame::parse(&received, &Limits::CLIENT).unwrap().filter(|_| greeted) {
                self.asked(&frame, &mut out);
                let total_bytes = frame.total_bytes;
                received.drain(..total_bytes);
            }
            if stream.write_all(&out).await.is_err() {
                return;
            }
        }
    }

    fn asked(&self, frame: &Frame<'_>, out: &mut Vec<u8>) {
        let correlation = frame.correlation;
        let mut script = self.script();
        match frame.kind {
            FrameKind::Status => {
                script.statuses += 1;
                if script.answers {
                    let leader = (script.statuses > script.leaderless_statuses).then_some(script.leader);
                    wire::append_status_reply(out, correlation, &status(leader));
                }
            }
            _ => {
                script.requests += 1;
                if let Some(message) = &script.refusal {
                    let outcome = OutcomeRef::Unavailable { message };
                    ReplyRef { position: Position::default(), outcome, term: 0 }.append_frame(out, correlation);
                } else if let Some(value) = &script.value {
                    append_result(frame, value, out);
                }
            }
        }
    }

    fn topology(&self) -> Topology {
        let node = |node| NodeInfo { node, addresses: vec![self.address.to_string()] };
        Topology { epoch: 1, groups: 1, shards: 1, nodes: vec![node(NODE)], leaders: vec![Some(NODE)] }
    }
}

/// Answers a request of one operation as if every key had this value.
fn append_result(frame: &Frame<'_>, value: &[u8], out: &mut Vec<u8>) {
    let mut listed = Vec::new();
    let result = match wire::view_request(frame.head).unwrap().operations().next().unwrap() {
        OperationRef::OpenSession { .. } => OperationResultRef::Session { client: 1 },
        OperationRef::Get { .. } => OperationResultRef::Value(Some(value)),
        OperationRef::Range { start, .. } => {
            items::push(&mut listed, &ItemRef { key: start, value: Some(value), version: 1 });
            OperationResultRef::Items { items: &listed, more: false }
        }
        _ => OperationResultRef::Put { replaced: true },
    };
    let outcome = OutcomeRef::Done(&[result]);
    ReplyRef { position: Position::default(), outcome, term: 1 }.append_frame(out, frame.correlation);
}

fn status(leader: Option<u64>) -> String {
    let role = if leader == Some(NODE) { "leader" } else { "follower" };
    let text = json!({
        "node": NODE,
        "now_us": 1,
        "disk_stalled": false,
        "groups": [{
            "group": 0, "role": role, "term": 1, "leader": leader, "serving": true, "commit_index": 1,
            "last_applied": 1, "last_index": 1, "keys": 0, "voters": [NODE, OTHER], "learners": [],
            "snapshot_index": 0, "followers": [],
        }],
        "nodes": [{
            "node": OTHER, "alive": true, "release": "", "requests_per_second": 0, "http_address": "other:80",
        }],
    });
    text.to_string()
}
