//! The async client, for tokio: one task owns the core and its sockets, and each [`Client`] sends it requests.
//!
//! ```text
//!   Client (any number, any thread) ── bounded channel ──▶ Driver task: Core, sockets, timer
//!                                   ◀──── oneshot ────────
//! ```
//!
//! Invariants: the driver never blocks and is the only user of core and sockets; a call returns once, at its deadline at
//! the latest, also when it takes several requests; calls and dials that wait are bounded in number and time; when the last
//! handle is dropped the driver ends.
//!
//! The core makes all decisions.

mod admin;
mod commands;
mod driver;
mod list_watch;
pub(crate) mod lock;
mod operations;
mod page_space;
mod pending_answer;
mod pending_share;
mod ranges;
mod shard;
mod stream;
mod watch;
mod watch_links;

pub use self::admin::Connector;
pub use self::list_watch::ListWatch;
pub use self::lock::Lock;
#[doc(hidden)]
pub use self::pending_answer::PendingAnswer;
pub use self::ranges::VersionCompared;
pub use self::shard::ShardConnection;
pub use self::watch::WatchStream;
pub use crate::core::lock::token_key;

use std::sync::atomic::AtomicUsize;
use std::{fmt::Debug, future::poll_fn, io, net::SocketAddr, sync::Arc, task::Poll, time::Duration};

use ::tokio::net::{ToSocketAddrs, lookup_host};
use ::tokio::runtime::Handle;
use ::tokio::sync::{mpsc, oneshot};
use ::tokio::time::{Instant, sleep_until, timeout, timeout_at};
use ringraft_net::tls::Tls;
use ringraft_net::traffic::Origin;
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position};

use self::driver::Driver;
use self::pending_share::PendingShare;
use self::watch_links::WatchLinks;
use crate::address::unresolved;
use crate::{ClientError, ClusterInfo, Core, ExplainedError, Options, OptionsError};

/// Capacity of the channel from the handles to the driver.
const QUEUE_MAX: usize = 1_024;
/// The longest valid timeout. A longer one could overflow the clock before the options are checked.
const LONGEST_WAIT: Duration = Duration::from_secs(86_400);
/// Bytes read from a socket at once.
const READ_BYTES: usize = 64 << 10;

/// A result and its position in the group's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer<T> {
    /// The result.
    pub value: T,
    /// The position in the log.
    pub position: Position,
    /// The term of a write's entry, or of the replica that served a read. It is 0 if no longer known, which can only
    /// happen for a retried write.
    pub term: u64,
}

/// Why connecting failed.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The options are invalid.
    #[error(transparent)]
    Options(#[from] OptionsError),
    /// None of the addresses can be resolved. The error names the one that failed first.
    #[error("cannot resolve {0}")]
    Resolve(#[from] io::Error),
    /// The blocking client cannot start its background thread.
    #[error("cannot start the thread of the client: {0}")]
    Thread(io::Error),
    /// No node answered in time.
    #[error("no node of the cluster answered within {within:?}{}", problem.as_ref().map(|problem| format!("; last: {problem}")).unwrap_or_default())]
    NoAnswer {
        /// How long the client tried.
        within: Duration,
        /// The latest connection error.
        problem: Option<String>,
    },
    /// The cluster refused this client.
    #[error(transparent)]
    Refused(ClientError),
}

type CallOutcome = Result<((Position, u64), CallReply), ClientError>;

#[derive(Debug)]
enum CallReply {
    Results(Vec<OperationResult>),
    Status(String),
}

#[derive(Debug)]
enum DriverCommand {
    Request {
        origin: Option<Origin>,
        operations: Vec<Operation>,
        consistency: Consistency,
        max_staleness_ms: u32,
        timeout: Option<Duration>,
        reply: oneshot::Sender<CallOutcome>,
    },
    Status {
        node: u64,
        shard: u16,
        reply: oneshot::Sender<CallOutcome>,
    },
    Ready {
        reply: oneshot::Sender<Result<(), ClientError>>,
    },
    Info {
        reply: oneshot::Sender<ClusterInfo>,
    },
    Explain {
        error: ClientError,
        reply: oneshot::Sender<ExplainedError>,
    },
    Seeds(Vec<SocketAddr>),
    Refresh {
        fresh: Duration,
    },
}

/// An async client of a cluster. Clones are cheap, and share one background task with its connections and sessions.
///
/// The client finds the leader of each key's group, and retries a request until its timeout. With the default
/// [`Options`], a write takes effect at most once. After an error, [`ClientError::is_outcome_unknown`] says whether it
/// may have been applied.
///
/// # Examples
/// ```no_run
/// use ringraft_client::Options;
/// use ringraft_client::tokio::Client;
///
/// #[tokio::main(flavor = "current_thread")]
/// async fn main() -> Result<(), Box<dyn std::error::Error>> {
///     let client = Client::connect(&["127.0.0.1:7100"], Options::default()).await?;
///
///     client.put("greeting", "hello").await?;
///     let answer = client.get("greeting").await?;
///     assert_eq!(answer.value, Some(b"hello".to_vec()));
///
///     let visits = client.increment("visits", 1).await?.value;
///     println!("{visits} visits");
///     Ok(())
/// }
/// ```
#[derive(Clone, Debug)]
pub struct Client {
    commands: mpsc::Sender<DriverCommand>,
    request_timeout: Duration,
    connect_timeout: Duration,
    tls: Tls,
    /// The client of a gateway for which this handle asks.
    origin: Option<Origin>,
    /// The runtime of the background task. A watch link runs there too, because it may outlive the runtime of the watch
    /// that has opened it.
    runtime: Handle,
    watch_links: Arc<WatchLinks>,
    /// The bytes that this client and its siblings have in flight.
    pending_bytes: Arc<AtomicUsize>,
}

impl Client {
    /// Connects to the cluster that `hosts` (`HOST:PORT`) and `options.endpoints` belong to. One reachable node is
    /// enough.
    ///
    /// Starts the background task on the current runtime, and waits up to `options.request_timeout` for a node to send
    /// the topology. A name that does not resolve is skipped, because some name services forget a node while it is
    /// down. A name that resolves slowly does not delay the others.
    ///
    /// # Errors
    /// [`ConnectError`].
    pub async fn connect<A: ToSocketAddrs + Debug>(hosts: &[A], mut options: Options) -> Result<Self, ConnectError> {
        let within = options.request_timeout;
        let deadline = Instant::now() + within.min(LONGEST_WAIT);
        let mut lookups: Vec<_> = hosts.iter().map(|host| Box::pin(lookup(host))).collect();
        let mut failure = None;
        while options.endpoints.is_empty() && !lookups.is_empty() {
            let late =
                |_| ConnectError::NoAnswer { within, problem: Some(format!("no name server resolves {hosts:?}")) };
            match timeout_at(deadline, first_of(&mut lookups)).await.map_err(late)? {
                Ok(addresses) => options.endpoints = addresses,
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        if let Some(error) = failure.filter(|_| options.endpoints.is_empty()) {
            return Err(error.into());
        }
        let client = Self::start(options)?;
        let (reply, mut answer) = oneshot::channel();
        client.send(DriverCommand::Ready { reply }).await.map_err(ConnectError::Refused)?;
        loop {
            ::tokio::select! {
                biased;
                found = first_of(&mut lookups) => {
                    client.send(DriverCommand::Seeds(found.unwrap_or_default())).await.map_err(ConnectError::Refused)?;
                }
                ready = &mut answer => match ready {
                    Ok(ready) => return ready.map(|()| client).map_err(ConnectError::Refused),
                    Err(_) => break,
                },
                () = sleep_until(deadline) => break,
            }
        }
        Err(ConnectError::NoAnswer { within, problem: client.info().await.ok().and_then(|info| info.problem) })
    }

    /// Starts the background task on the current runtime without waiting for the cluster.
    ///
    /// # Errors
    /// [`OptionsError`].
    pub fn start(options: Options) -> Result<Self, OptionsError> {
        let watch_links = Arc::new(WatchLinks::new(options.tls.clone()));
        Self::start_sharing(options, watch_links, Arc::default())
    }

    /// Starts another client of the same cluster on the current runtime, with its own task, connections and sessions.
    ///
    /// Siblings take no more memory than one client: `pending_bytes_max` bounds their requests together, and their watches
    /// share their connections and their memory. So all their runtimes must run as long as one of them watches.
    ///
    /// # Errors
    /// [`OptionsError`].
    #[doc(hidden)]
    pub fn start_sibling(&self, options: Options) -> Result<Self, OptionsError> {
        Self::start_sharing(options, Arc::clone(&self.watch_links), Arc::clone(&self.pending_bytes))
    }

    fn start_sharing(
        options: Options,
        watch_links: Arc<WatchLinks>,
        pending_bytes: Arc<AtomicUsize>,
    ) -> Result<Self, OptionsError> {
        let request_timeout = options.request_timeout;
        let connect_timeout = options.connect_timeout;
        let tls = options.tls.clone();
        let core = Core::new(options)?;

        let (commands, queue) = mpsc::channel(QUEUE_MAX);
        let pending = PendingShare::new(Arc::clone(&pending_bytes));
        let runtime = Handle::current();
        runtime.spawn(Driver::new(core, pending, connect_timeout, tls.clone(), queue));
        Ok(Self { commands, request_timeout, connect_timeout, tls, origin: None, runtime, watch_links, pending_bytes })
    }

    /// Executes several operations on keys of one group atomically.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn request(
        &self,
        operations: Vec<Operation>,
        consistency: Consistency,
    ) -> Result<Answer<Vec<OperationResult>>, ClientError> {
        self.request_within(operations, consistency, None).await
    }

    /// Like [`Client::request`], with a custom timeout.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn request_within(
        &self,
        operations: Vec<Operation>,
        consistency: Consistency,
        timeout: Option<Duration>,
    ) -> Result<Answer<Vec<OperationResult>>, ClientError> {
        self.request_with(operations, consistency, 0, timeout).await
    }

    /// Like [`Client::request_within`]. `max_staleness_ms` bounds the age of a stale read; 0 means no limit.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn request_with(
        &self,
        operations: Vec<Operation>,
        consistency: Consistency,
        max_staleness_ms: u32,
        timeout: Option<Duration>,
    ) -> Result<Answer<Vec<OperationResult>>, ClientError> {
        self.submit(operations, consistency, max_staleness_ms, timeout).await
    }

    /// A handle whose requests the shards report as those of `origin`.
    #[doc(hidden)]
    #[must_use]
    pub fn on_behalf_of(&self, origin: Option<Origin>) -> Self {
        Self { origin, ..self.clone() }
    }

    /// Like [`Client::request_with`], but the request begins at once, so that several can be in flight.
    #[doc(hidden)]
    pub fn submit(
        &self,
        operations: Vec<Operation>,
        consistency: Consistency,
        max_staleness_ms: u32,
        timeout: Option<Duration>,
    ) -> PendingAnswer {
        let (reply, answer) = oneshot::channel();
        let command =
            DriverCommand::Request { origin: self.origin, operations, consistency, max_staleness_ms, timeout, reply };
        PendingAnswer::new(&self.commands, command, answer)
    }

    /// Returns the status of one shard of a node as JSON text.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn status(&self, node: u64, shard: u16) -> Result<String, ClientError> {
        let (reply, answer) = oneshot::channel();
        self.send(DriverCommand::Status { node, shard, reply }).await?;
        match answer.await.map_err(|_| ClientError::Closed { outcome_unknown: false })?? {
            (_, CallReply::Status(json)) => Ok(json),
            (_, CallReply::Results(_)) => {
                Err(ClientError::BadRequest { message: String::from("answered with results") })
            }
        }
    }

    /// Returns the client's view of its cluster.
    ///
    /// # Errors
    /// [`ClientError::Closed`].
    pub async fn info(&self) -> Result<ClusterInfo, ClientError> {
        let (reply, answer) = oneshot::channel();
        self.send(DriverCommand::Info { reply }).await?;
        answer.await.map_err(|_| ClientError::Closed { outcome_unknown: false })
    }

    /// Adds the cause to the error of a call that has just ended; see [`Core::explain`].
    pub async fn explain(&self, error: ClientError) -> ExplainedError {
        let (reply, answer) = oneshot::channel();
        let _ = self.send(DriverCommand::Explain { error: error.clone(), reply }).await; // a closed client drops `reply`
        answer.await.unwrap_or_else(|_| error.into())
    }

    /// Passes on the result of a call that has just ended, and adds the cause to an error.
    ///
    /// # Errors
    /// The error in `result`, as [`Client::explain`] returns it.
    pub async fn explained<T>(&self, result: Result<T, ClientError>) -> Result<T, ExplainedError> {
        match result {
            Ok(value) => Ok(value),
            Err(error) => Err(self.explain(error).await),
        }
    }

    /// Returns a function that gives the remaining time of a call that starts now.
    fn time_left(&self) -> impl Fn() -> Duration + use<> {
        let until = Instant::now() + self.request_timeout;
        move || until.saturating_duration_since(Instant::now())
    }

    /// Like [`Client::info`], but waits until the cluster is known.
    async fn known_info(&self) -> Result<ClusterInfo, ClientError> {
        let (reply, answer) = oneshot::channel();
        self.send(DriverCommand::Ready { reply }).await?;
        let late = |_| ClientError::DeadlineExceeded { outcome_unknown: false };
        let answer = timeout(self.request_timeout, answer).await.map_err(late)?;
        answer.map_err(|_| ClientError::Closed { outcome_unknown: false })??;
        self.info().await
    }

    /// Starts a topology refresh, unless a topology was received within the last `fresh`. The result appears later in
    /// [`Client::info`].
    async fn refresh(&self, fresh: Duration) -> Result<(), ClientError> {
        self.send(DriverCommand::Refresh { fresh }).await
    }

    async fn send(&self, command: DriverCommand) -> Result<(), ClientError> {
        self.commands.send(command).await.map_err(|_| ClientError::Closed { outcome_unknown: false })
    }
}

/// Waits for the first of these futures that is ready, and removes it. It never returns if there is none.
async fn first_of<F: Future + Unpin>(futures: &mut Vec<F>) -> F::Output {
    poll_fn(|context| {
        for index in 0..futures.len() {
            if let Poll::Ready(output) = std::pin::Pin::new(&mut futures[index]).poll(context) {
                futures.remove(index);
                return Poll::Ready(output);
            }
        }
        Poll::Pending
    })
    .await
}

async fn lookup(host: impl ToSocketAddrs + Debug) -> io::Result<Vec<SocketAddr>> {
    lookup_host(&host).await.map(Vec::from_iter).map_err(|error| unresolved(&host, &error))
}
