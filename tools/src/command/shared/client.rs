//! Shared code of the client commands: finds the cluster, runs one operation and returns its reply.
//!
//! Invariant: an error says whether the operation may have taken effect.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use clap::builder::Resettable;
use clap::{Arg, Args, FromArgMatches};
use ringraft_client::tokio::{Client, ConnectError};
use ringraft_client::{ClientError, Options, addresses};
use ringraft_engine::config::NodeArgs;
use ringraft_net::tls::Mode;
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position, Topology, items};
use ringraft_tools::local_cluster::ClusterFile;
use ringraft_tools::{admin, credentials, greeting};
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout_at;

use crate::command::shared::outcome::Usage;

/// How long to wait past the deadline for the client's own connection error, which names the cause.
const LAST_WORDS: Duration = Duration::from_millis(500);

/// The value of `--timeout-ms` if it is not given.
pub(crate) const TIMEOUT_MS_DEFAULT: u64 = 5_000;

/// The configuration of the package's service.
const NODE_FILE: &str = "/etc/ringraft/node.toml";

/// Where the cluster is and how to talk to it.
#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    /// Addresses of one or more nodes, `host:port,host:port`; the client learns the others from them.
    #[arg(long, visible_alias = "addr", value_name = "ADDRESSES", value_delimiter = ',')]
    #[arg(env = "RINGRAFT_ENDPOINTS", hide_env_values = true, required_unless_present = "dir")]
    endpoints: Vec<String>,
    /// Directory of a cluster made by `ringraft cluster start`; overrides --endpoints.
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
    /// The cluster that is meant, 32 hexadecimal digits as `ringraft status --json` shows them. Endpoints of other clusters
    /// are skipped [default: that of the endpoints, which must agree].
    #[arg(long, value_name = "ID", value_parser = cluster_id)]
    cluster_id: Option<[u8; 16]>,
    /// Timeout for the whole operation, retries included, in milliseconds.
    #[arg(long, default_value = TIMEOUT_MS_DEFAULT.to_string(), value_parser = clap::value_parser!(u64).range(1..=600_000))]
    timeout_ms: Option<u64>,
    /// Print one JSON object instead of plain text.
    #[arg(long)]
    pub(crate) json: bool,
    /// The endpoints, once one of them has answered.
    #[arg(skip)]
    greeted: OnceLock<Vec<String>>,
}

fn cluster_id(text: &str) -> Result<[u8; 16], &'static str> {
    hex::FromHex::from_hex(text).map_err(|_| "expected 32 hexadecimal digits")
}

/// Makes `--endpoints` optional, for a read-only command. The default is the node on this machine.
pub(crate) fn or_own_node(endpoints: Arg) -> Arg {
    let help = format!(
        "{} [default: the node in RINGRAFT_CONFIG or {NODE_FILE}]",
        endpoints.get_help().cloned().unwrap_or_default()
    );
    endpoints.required_unless_present(Resettable::Reset).help(help)
}

/// The address of the node that is configured on this machine or container. If that node requires TLS, its certificate
/// becomes the credentials of this process.
fn own_node() -> Result<Vec<String>> {
    let mut node = NodeArgs::from_arg_matches(
        &NodeArgs::augment_args(clap::Command::new("node")).try_get_matches_from(["node"])?,
    )?;
    node.config = node.config.or(Path::new(NODE_FILE).try_exists().unwrap_or(true).then(|| NODE_FILE.into()));
    let config = node.resolve().context("cannot use the configuration of the node on this machine")?.config;
    let own = config.peers.0.get(&config.id).context("no node is configured on this machine")?;
    if config.tls == Mode::Require
        && let Some(file) = node.config
    {
        credentials::take(&file)?; // unless the user has given others
    }
    Ok(vec![own.of_shard(0)])
}

impl ClusterArgs {
    /// The initial addresses to connect to. They belong to one cluster, and those that have answered come first.
    pub(crate) fn endpoints(&self) -> Result<Vec<String>> {
        if let Some(greeted) = self.greeted.get() {
            return Ok(greeted.clone());
        }
        let local = self.dir.as_deref().map(ClusterFile::read).transpose()?;
        let wanted = self.cluster_id.or_else(|| cluster_id(&local?.cluster_id).ok());
        let endpoints = greeting::greet(&self.given_endpoints()?, wanted, self.timeout().min(admin::TIMEOUT))?;
        if greeting::cluster().is_some() {
            _ = self.greeted.set(endpoints.clone());
        }
        Ok(endpoints)
    }

    /// The addresses as the user has given them.
    pub(crate) fn given_endpoints(&self) -> Result<Vec<String>> {
        match &self.dir {
            Some(directory) => Ok(ClusterFile::read(directory)?.endpoints()),
            None if self.endpoints.is_empty() => own_node().map_err(|error| {
                Usage::of(format!("give --endpoints or RINGRAFT_ENDPOINTS, or --dir of a local cluster: {error:#}"))
                    .into()
            }),
            None => addresses(&self.endpoints).map_err(|problem| {
                Usage::of(format!("{problem}; give --endpoints or RINGRAFT_ENDPOINTS, or --dir of a local cluster"))
                    .into()
            }),
        }
    }

    /// All addresses of the cluster, from its directory or from one of its nodes.
    pub(crate) fn all_addresses(&self) -> Result<Vec<String>> {
        if let Some(directory) = &self.dir {
            return Ok(ClusterFile::read(directory)?.addresses());
        }
        let mut topology = self.topology()?;
        let first = self.endpoints()?.first().and_then(|address| ringraft_tools::status::shard(address).ok());
        if first.is_some_and(|shard| shard.next_shards.is_some()) {
            ringraft_tools::resharding::report(&mut topology);
        }
        Ok(topology.nodes.into_iter().flat_map(|node| node.addresses).collect())
    }

    /// The topology according to one of the nodes.
    pub(crate) fn topology(&self) -> Result<Topology> {
        admin::welcome(&self.endpoints()?)
    }

    /// Longest time for the whole operation.
    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.unwrap_or(TIMEOUT_MS_DEFAULT))
    }

    /// Whether `--timeout-ms` has a value. A command that removes the flag's default learns from this whether it was given.
    pub(crate) fn has_timeout(&self) -> bool {
        self.timeout_ms.is_some()
    }
}

/// The reply to one operation.
#[derive(Debug)]
pub(crate) struct OperationAnswer {
    /// The operation's result.
    pub(crate) result: OperationResult,
    /// The operation's position in the log.
    pub(crate) position: Position,
}

impl OperationAnswer {
    /// Adds the position to a JSON object.
    pub(crate) fn with_position(&self, object: Value) -> Value {
        with_position(object, self.position)
    }

    /// The version of the value that this operation wrote.
    pub(crate) fn version(&self) -> u64 {
        items::version_at(self.position.index, self.position.position)
    }

    /// The error for a result that does not match the operation.
    pub(crate) fn unexpected(&self) -> anyhow::Error {
        anyhow!("unexpected result from the node: {:?}", self.result)
    }
}

/// Adds a position to a JSON object.
pub(crate) fn with_position(mut object: Value, position: Position) -> Value {
    let Position { group, index, position } = position;
    object["position"] = json!({ "group": group, "index": index, "position": position });
    object
}

/// Runs one operation with the given consistency. `max_staleness_ms` bounds the age of a stale read; 0 is unbounded.
pub(crate) fn run(
    target: &ClusterArgs,
    operation: Operation,
    consistency: Consistency,
    max_staleness_ms: u32,
) -> Result<OperationAnswer> {
    within_timeout(target, async |client, rest| request(&client, operation, consistency, max_staleness_ms, rest).await)
}

/// Runs `work` with a connected client and the time that is left.
pub(crate) fn within_timeout<T>(
    target: &ClusterArgs,
    work: impl AsyncFnOnce(Client, Duration) -> Result<T>,
) -> Result<T> {
    let deadline = Instant::now() + target.timeout();
    with_client(target, async |client| {
        work(client, deadline.saturating_duration_since(Instant::now()).max(Duration::from_millis(1))).await
    })
}

/// A single-threaded tokio runtime. Unlike tokio's own, it does not wait for a silent name server when it is dropped.
pub(crate) struct ClientRuntime(Option<Runtime>);

impl ClientRuntime {
    /// Runs a future to completion.
    pub(crate) fn block_on<F: Future>(&self, work: F) -> F::Output {
        self.0.as_ref().expect("the runtime exists until it is dropped").block_on(work)
    }
}

impl Drop for ClientRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// Starts a runtime.
pub(crate) fn runtime() -> Result<ClientRuntime> {
    Ok(ClientRuntime(Some(Builder::new_current_thread().enable_all().build().context("cannot start a runtime")?)))
}

/// Connects a client to the cluster.
pub(crate) async fn connect(target: &ClusterArgs) -> Result<Client> {
    let deadline = Instant::now() + target.timeout();
    let endpoints = target.endpoints()?; // for a local cluster, this also loads the credentials
    let options = Options {
        cluster: greeting::cluster(),
        request_timeout: target.timeout(),
        disk_full_patience: Duration::from_secs(1), // by then a node with free space leads, if there is one
        seed: u64::from(std::process::id()),
        tls: credentials::tls_of(&endpoints),
        ..Options::default()
    };
    // The client has its own timeout, but finding the endpoints has already used some of the time. If that was quick,
    // the client times out before this outer limit and reports the cause.
    let connected = timeout_at((deadline + LAST_WORDS).into(), Client::connect(&endpoints, options)).await;
    let silence = || Some(format!("no answer from {}", endpoints.join(", ")));
    connected
        .unwrap_or_else(|_| Err(ConnectError::NoAnswer { within: target.timeout(), problem: silence() }))
        .context("not done")
}

/// Sends one operation with the given consistency.
pub(crate) async fn request(
    client: &Client,
    operation: Operation,
    consistency: Consistency,
    max_staleness_ms: u32,
    timeout: Duration,
) -> Result<OperationAnswer> {
    let answer = client.request_with(vec![operation], consistency, max_staleness_ms, Some(timeout)).await;
    let answer = explained(client, answer).await?;
    let result = answer.value.into_iter().next().context("the server answered without a result")?;
    Ok(OperationAnswer { result, position: answer.position })
}

/// Adds the cause to the error of a call, and adds "not done" if the call certainly had no effect.
pub(crate) async fn explained<T>(client: &Client, result: Result<T, ClientError>) -> Result<T> {
    client.explained(result).await.map_err(|error| match error.error.is_outcome_unknown() {
        true => anyhow::Error::new(error),
        false => anyhow::Error::new(error).context("not done"),
    })
}

/// Runs `work` with a connected client.
pub(crate) fn with_client<T>(target: &ClusterArgs, work: impl AsyncFnOnce(Client) -> Result<T>) -> Result<T> {
    runtime()?.block_on(async { work(connect(target).await?).await })
}
