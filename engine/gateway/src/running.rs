//! Starts and stops the gateway.
//!
//! Invariants: each thread has its own client of the cluster; [`start`] returns a bind failure instead of just
//! logging it; [`Running::stop`] waits at most [`DRAIN`] for requests in flight, then sends their spans.

use std::future;
use std::io;
use std::iter;
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use ringraft_client::tokio::Client;
use ringraft_client::{Options, OptionsError};
use tokio::net::{TcpListener, TcpSocket, lookup_host};
use tokio::sync::mpsc::Receiver;
use tokio::sync::watch;

use crate::entrance::{Entrance, Guards};
use crate::http;
use crate::limits::slots::ConnectionSlots;
use crate::listen::{Listener, Listeners};
use crate::settings::{Settings, Sources};
use crate::shared_port::SharedPort;
use crate::state::GatewayState;
use crate::telemetry::Spans;
use crate::threads::{self, THREAD_NAME, Threads};

/// Maximum wait for requests in flight at shutdown.
const DRAIN: Duration = Duration::from_secs(3);
/// How long a write is retried on a full disk. Within this time a node with free space takes over, if there is one.
const DISK_FULL_TIMEOUT: Duration = Duration::from_secs(1);
/// Connections that the kernel holds until they are accepted.
const BACKLOG: u32 = 4_096;

/// Why the gateway could not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// An address cannot be listened on.
    #[error("{setting} = {address}: cannot listen: {error}")]
    Listen {
        /// The setting.
        setting: &'static str,
        /// The address.
        address: String,
        /// The I/O error.
        error: io::Error,
    },
    /// The thread or its runtime cannot be made.
    #[error("cannot start the gateway's thread: {0}")]
    Thread(io::Error),
    /// The cluster client's options are invalid.
    #[error(transparent)]
    Client(#[from] OptionsError),
    /// The tracing endpoint is invalid.
    #[error("tracing_endpoint = {endpoint}: {problem}")]
    Telemetry {
        /// The collector.
        endpoint: String,
        /// The reason.
        problem: String,
    },
    /// A limit is zero.
    #[error("{0} must be at least 1")]
    Bound(&'static str),
}

/// Where the gateway listens.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Addresses {
    /// HTTP.
    pub http: Option<SocketAddr>,
    /// gRPC, when it has an address of its own.
    pub grpc: Option<SocketAddr>,
    /// Metrics, when they have an address of their own.
    pub metrics: Option<SocketAddr>,
    /// Profiles.
    pub pprof: Option<SocketAddr>,
}

/// A running gateway.
#[derive(Debug)]
pub struct Running {
    addresses: Addresses,
    stop: watch::Sender<bool>,
    thread: Option<JoinHandle<()>>,
    shared_port: Option<SharedPort>,
}

impl Running {
    /// Where it listens.
    #[must_use]
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// Where the shard passes connections on, if the two share a port.
    #[must_use]
    pub fn shared_port(&self) -> Option<SharedPort> {
        self.shared_port.clone()
    }

    /// Stops accepting connections, finishes the requests in flight, and shuts down.
    pub fn stop(mut self) {
        self.end();
    }

    fn end(&mut self) {
        let _ = self.stop.send(true);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.end();
    }
}

/// Starts the gateway on threads of its own; returns when everything is bound.
///
/// # Errors
/// [`StartError`].
pub fn start(settings: Settings, sources: Sources) -> Result<Running, StartError> {
    check(&settings)?;
    if !settings.pprof_address.is_empty() {
        ringraft_heap::start_sampling();
    }
    let (stop, stopped) = watch::channel(false);
    let (bound, answer) = mpsc::channel();
    let slots = Arc::new(ConnectionSlots::new(settings.connections_max));
    let (shared_port, from_shard) = settings.shares_port.then(|| SharedPort::new(&slots)).unzip();

    let serve = move || {
        let thread_count = settings.threads;
        let work = async |threads| run(settings, sources, threads, Intake { slots, from_shard }, stopped, &bound).await;
        if let Err(error) = threads::run_on(thread_count, work) {
            _ = bound.send(Err(StartError::Thread(error)));
        }
    };
    let thread = thread::Builder::new().name(String::from(THREAD_NAME)).spawn(serve).map_err(StartError::Thread)?;

    let gone = || StartError::Thread(io::Error::other("it ended at once"));
    let addresses = answer.recv().map_err(|_| gone())??;
    Ok(Running { addresses, stop, thread: Some(thread), shared_port })
}

fn check(settings: &Settings) -> Result<(), StartError> {
    let bounds = [
        ("connections_max", settings.connections_max),
        ("requests_max", settings.requests_max),
        ("answers_bytes_max", settings.answers_bytes_max),
        ("body_bytes_max", settings.body_bytes_max),
        ("request_bytes_max", settings.request_bytes_max),
    ];
    match bounds.into_iter().find(|(_, bound)| *bound == 0) {
        Some((name, _)) => Err(StartError::Bound(name)),
        None => Ok(()),
    }
}

/// The options of the client on the thread with this number.
fn client_options(settings: &Settings, thread: usize) -> Options {
    Options {
        endpoints: settings.endpoints.clone(),
        cluster: settings.cluster,
        // Any one thread may get all the requests that the gateway admits.
        in_flight_max: settings.requests_max.clamp(1_024, ringraft_client::IN_FLIGHT_MAX),
        request_timeout: settings.request_timeout,
        disk_full_patience: DISK_FULL_TIMEOUT,
        near: Some(settings.node),
        // With one seed, all threads would repeat their requests at the same moments.
        seed: 1 + thread as u64,
        tls: settings.tls.clone(),
        ..Options::default()
    }
}

/// Starts a client on each thread. Returns the client of this thread, which is the first, and those of the others.
fn start_clients(settings: &Settings, threads: &Threads) -> Result<(Client, Vec<Client>), OptionsError> {
    let first = Client::start(client_options(settings, 0))?;
    let mut others = Vec::new();
    for (thread, runtime) in threads.runtimes().iter().enumerate().skip(1) {
        let _on_that_thread = runtime.enter();
        others.push(first.start_sibling(client_options(settings, thread))?);
    }
    Ok((first, others))
}

/// What the listeners share with the shard, which may pass connections on.
struct Intake {
    slots: Arc<ConnectionSlots>,
    from_shard: Option<Receiver<TcpStream>>,
}

/// Serves until the gateway is stopped. Sends the addresses to `bound` as soon as it listens, or else the reason why not.
async fn run(
    settings: Settings,
    sources: Sources,
    threads: Arc<Threads>,
    Intake { slots, from_shard }: Intake,
    stopped: watch::Receiver<bool>,
    bound: &mpsc::Sender<Result<Addresses, StartError>>,
) {
    let sockets = Bound::all(&settings, from_shard).await;
    let started = sockets.and_then(|sockets| Ok((sockets, start_clients(&settings, &threads)?, spans(&settings)?)));
    let (sockets, (first_client, other_clients), spans) = match started {
        Ok(started) => started,
        Err(error) => {
            _ = bound.send(Err(error));
            return;
        }
    };

    let node = Arc::clone(&sources.node);
    let state = GatewayState::new(settings, sources.clone(), first_client);
    let states = iter::once(state.clone()).chain(other_clients.into_iter().map(|client| state.for_thread(client)));
    let guards: Vec<_> =
        states.map(|state| Arc::new(Guards { state, node: Arc::clone(&node), spans: spans.clone() })).collect();
    let listeners = Listeners::new(state.settings(), threads, node, slots, stopped.clone());
    let _ = bound.send(Ok(sockets.addresses()));

    tokio::select! {
        () = end_watches(&state, stopped) => {}
        () = serve(sockets, listeners, &guards, &sources) => {}
        () = report_spans(spans.as_ref(), &sources, &state) => {}
    }
    if let Some(spans) = spans {
        spans.finish(&sources).await;
    }
}

fn spans(settings: &Settings) -> Result<Option<Spans>, StartError> {
    let Some(telemetry) = &settings.telemetry else { return Ok(None) };
    let endpoint = telemetry.endpoint.clone();
    Spans::new(settings.node, telemetry).map(Some).map_err(|problem| StartError::Telemetry { endpoint, problem })
}

async fn end_watches(state: &GatewayState, mut stopped: watch::Receiver<bool>) {
    _ = stopped.wait_for(|stopped| *stopped).await;
    state.end_watches();
    future::pending::<()>().await;
}

/// Makes the spans that no request makes itself: those of replica changes, and of the steps of writes.
async fn report_spans(spans: Option<&Spans>, sources: &Sources, state: &GatewayState) {
    match spans {
        Some(spans) => _ = tokio::join!(spans.watch(sources), spans.report_writes(state.timelines())),
        None => future::pending().await,
    }
}

/// Serves all sockets. `guards` has those of each thread.
async fn serve(bound: Bound, mut listeners: Listeners, guards: &[Arc<Guards>], sources: &Sources) {
    let of_each_thread = |entrance: &dyn Fn(&Arc<Guards>) -> Entrance| guards.iter().map(entrance).collect();
    if let Some(listener) = bound.http {
        // If gRPC has its own port, do not also serve it on the HTTP port.
        let has_grpc = bound.grpc.is_none();
        listeners.serve(listener, of_each_thread(&|guards| Entrance::of_clients(guards, true, has_grpc)));
    }
    if let Some(listener) = bound.grpc {
        listeners.serve(listener, of_each_thread(&|guards| Entrance::of_clients(guards, false, true)));
    }
    if let Some(listener) = bound.metrics {
        let entrance = |guards: &Arc<Guards>| Entrance::of_routes(guards, http::watchers_router(&guards.state));
        listeners.serve_plain(listener, of_each_thread(&entrance));
    }
    if let Some(listener) = bound.pprof {
        // All threads share this router, because it holds the locks that allow one profile at a time.
        let routes = http::profile_router(sources.profile.clone());
        listeners.serve_plain(listener, of_each_thread(&|guards| Entrance::of_routes(guards, routes.clone())));
    }
    listeners.run(DRAIN).await;
}

/// Sockets that listen.
struct Bound {
    http: Option<Listener>,
    grpc: Option<Listener>,
    metrics: Option<Listener>,
    pprof: Option<Listener>,
}

impl Bound {
    async fn all(settings: &Settings, from_shard: Option<Receiver<TcpStream>>) -> Result<Self, StartError> {
        Ok(Self {
            http: match from_shard {
                Some(handed) => Some(Listener::OfShard(settings.endpoints.first().copied(), handed)),
                None => bind("http_address", &settings.http_address).await?,
            },
            grpc: bind("grpc_address", &settings.grpc_address).await?,
            metrics: bind("metrics_address", &settings.metrics_address).await?,
            pprof: bind("pprof_address", &settings.pprof_address).await?,
        })
    }

    fn addresses(&self) -> Addresses {
        let address = |listener: &Option<Listener>| listener.as_ref()?.address();
        Addresses {
            http: address(&self.http),
            grpc: address(&self.grpc),
            metrics: address(&self.metrics),
            pprof: address(&self.pprof),
        }
    }
}

/// Number of retries if a port is in use. The kernel takes a while to release the sockets of a killed node.
const LISTEN_RETRIES: u32 = 20;
/// The pause between two attempts to bind a port that is in use.
const LISTEN_PAUSE: Duration = Duration::from_millis(100);

async fn bind(setting: &'static str, address: &str) -> Result<Option<Listener>, StartError> {
    if address.is_empty() {
        return Ok(None);
    }
    let mut retries = LISTEN_RETRIES;
    let listener = loop {
        match listen(address).await {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && retries > 0 => retries -= 1,
            ended => break ended,
        }
        tokio::time::sleep(LISTEN_PAUSE).await;
    };
    listener.map(Listener::Own).map(Some).map_err(|error| StartError::Listen {
        setting,
        address: address.to_owned(),
        error,
    })
}

async fn listen(address: &str) -> io::Result<TcpListener> {
    let address = lookup_host(address).await?.next().ok_or(io::ErrorKind::NotFound)?;
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

#[cfg(test)]
mod tests;
