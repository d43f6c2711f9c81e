//! Starts a shard, and runs it to its end: opens it, listens, and spawns its tasks.
//!
//! # The problem
//!
//! Each shard of a node starts on a thread of its own, and a start can be long, because it reads the shard's log and
//! snapshots. Meanwhile the other shards may already serve, one of them may fail, or the node may be asked to stop. No
//! thread may wake another shard, so they all watch one flag, `NodeContext::stop`.
//!
//! ```text
//!   open (open.rs) ──────> listen ───────────> spawn the tasks, and accept connections
//!     │ an error, or the     │ an error, or the    │ an error, or a graceful stop has ended;
//!     │ flag, which is read  │ port is still       │ each tick reads the flag
//!     │ every 50 ms          │ taken after 2 s     │
//!     └──────────────────────┴─────────────────────┴──> set the flag, so that the other shards stop too
//! ```
//!
//! # Invariants
//!
//! - A shard does not listen before its recovery is done. Until then, its port refuses connections.
//! - A shard that ends closes its connections and its port before it frees anything (`sockets.rs`).
//! - If one shard ends, with or without an error, the others stop too.

use std::io::ErrorKind;
use std::net::TcpListener;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_lite::future::or;
use tracing::{error, info, warn};

use super::open::Opening;
use crate::config::ValidNodeConfig;
use crate::exit;
use crate::host::executor::{DiskSignals, ShardHost, accept_forever};
use crate::host::lookup::Lookup;
use crate::host::machine::{clock, environment, resources};
use crate::host::maintenance::repair::HostRepair;
use crate::host::sockets::ShardSockets;
use crate::host::supervision::watchdog::TurnCounter;
use crate::host::waiting::{in_glommio, sleep, spawn};
use crate::host::{HostError, NodeContext};
use crate::server::{Local, ShardServer};
use crate::shard::Shard;
use crate::shard::lifecycle::shutdown::End;

/// Polling interval for the stop flag while a shard is being opened.
const STOP_PAUSE: Duration = Duration::from_millis(50);
/// Time limit for a graceful stop.
const STOP_MS: u64 = 3_000;

/// Retries for a port that is in use. The kernel takes a while to release the sockets of a killed node.
const LISTEN_RETRIES: u32 = 20;
/// The pause before each of the [`LISTEN_RETRIES`].
const LISTEN_PAUSE: Duration = Duration::from_millis(100);
/// Timeout for resolving the node's own name.
const LISTEN_LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs the shard with this `number` to its end, and then stops the node. `fallback` says why it has no io_uring.
///
/// # Errors
/// The shard could not start, or could not continue safely. A stop while it opens its log is not an error.
pub(in crate::host) async fn run(
    number: u16,
    fallback: Option<String>,
    config: Arc<ValidNodeConfig>,
    counter: TurnCounter,
    node: Arc<NodeContext>,
) -> Result<(), HostError> {
    let result = run_shard(number, fallback, &config, counter, Arc::clone(&node)).await;

    // The flag only says that the node stops. The board, which the shards share, records why.
    if let Err(error) = &result {
        error!(shard = number, %error, "the shard failed, so the node stops");
        node.board().life_mut().end_as(End::Failed);
    }
    node.stop.store(true, Ordering::Relaxed);

    result
}

async fn run_shard(
    number: u16,
    fallback: Option<String>,
    config: &ValidNodeConfig,
    counter: TurnCounter,
    node: Arc<NodeContext>,
) -> Result<(), HostError> {
    let cannot_start = |reason: String| HostError::Start { shard: number, reason, exit_code: exit::CANNOT_START };

    // Open.
    let disk = DiskSignals::new();
    let repair = HostRepair::new(number, config);
    let opening = Opening { shard: number, config, node: &node, completions: &disk.completions, counter: &counter };
    let Some(mut shard) = open(&opening, &repair).await? else { return Ok(()) };
    configure(&mut shard, number, config, fallback.as_deref());
    shard.observe_crashes(node.crashes);

    // A quick start can be ahead of the thread that measures the volume. The log would then grow without a limit.
    resources::measure_volume_if_unknown(&node, config);

    // Listen.
    let listener = Arc::new(listen(number, config).await.map_err(cannot_start)?);
    let sockets = ShardSockets::new(Arc::clone(&listener));

    // Spawn.
    let local = Local {
        cluster: config.cluster_id.0,
        node: config.id,
        shard: number,
        config_digest: node.config_digest,
        instance: node.instance,
        connections_per_address_max: config.connections_per_address_max as usize,
        stop_ticks_max: config.ticks(STOP_MS),
    };
    let server = ShardServer::new(shard, local);
    let host = ShardHost::new(server, repair, disk, sockets.clone(), counter, node)
        .inspect_err(|_| sockets.close())
        .map_err(|error| cannot_start(format!("cannot create an epoll set: {error}")))?;
    spawn_tasks(&host, config);

    // The service manager is told that the node is ready once this count is 0.
    host.node.shards_to_listen.fetch_sub(1, Ordering::Relaxed);
    info!(node = config.id, shard = number, "serving");

    // Nothing cancels a spawned task. The acceptor runs in this one, so it ends with the shard.
    or(host.finished.wait(), accept_forever(Rc::clone(&host), &listener)).await;

    // Peers and clients must not wait until the other shards have stopped, and the memory is freed.
    sockets.close();

    let failed = host.failed.borrow_mut().take();
    match failed {
        Some(error) => Err(error),
        None => Ok(()),
    }
}

/// Builds the shard from its directory. Returns `None` if the node is asked to stop first.
async fn open(opening: &Opening<'_>, repair: &HostRepair) -> Result<Option<Shard>, HostError> {
    // Opening can wait a long time for a slow disk or for writes of the previous process, so a stop abandons it.
    let stopped = async {
        while !opening.node.stop.load(Ordering::Relaxed) {
            sleep(STOP_PAUSE).await;
        }
        Ok(None)
    };

    // glommio does the work on files, and runs only while a task asks for it.
    or(in_glommio(opening.build(repair)), stopped).await
}

/// Gives a shard that was just opened its remaining settings, and tells it about the machine that it runs on.
fn configure(shard: &mut Shard, number: u16, config: &ValidNodeConfig, fallback: Option<&str>) {
    let scrub_ticks = config.scrub_interval_ms.div_ceil(config.tick_ms);
    shard.scrub_every(scrub_ticks);

    // The shard decides nothing by these. It shows them in its status and in the texts of refusals.
    shard.cpu_clock = Some(clock::cpu_us);
    shard.clients().traffic.cpu_clock = Some(clock::thread_cpu_us);
    shard.io_backend = if fallback.is_some() { "epoll" } else { "io_uring" };
    shard.listen_address = config.listen_address(0); // every shard names the address of the first
    shard.caveats = fallback.map(environment::fallback_caveat).into_iter().collect();

    for caveat in &shard.caveats {
        warn!(shard = number, "{caveat}");
    }
}

/// Listens on the address of the shard with this `number`.
///
/// # Errors
/// The message for the operator, if the address cannot be resolved or bound.
async fn listen(number: u16, config: &ValidNodeConfig) -> Result<TcpListener, String> {
    // Resolving a name blocks, so `Lookup` does it on another thread.
    let address = config.listen_address(number);
    let answer = Lookup::begin(&address).answer(LISTEN_LOOKUP_TIMEOUT).await;
    let Some(found) = answer else {
        return Err(format!("cannot resolve {address}: no name server answers. Use a numeric address for --listen"));
    };
    let resolved = found?[0]; // a lookup that finds no address is an error

    let mut retries_left = LISTEN_RETRIES;
    loop {
        let error = match ringraft_net::connection::listener(resolved) {
            Ok(listener) => return Ok(listener),
            Err(error) => error,
        };

        let may_retry = error.kind() == ErrorKind::AddrInUse && retries_left > 0;
        if !may_retry {
            return Err(format!("cannot listen on {address}: {error}; is another process using the port?"));
        }
        retries_left -= 1;
        sleep(LISTEN_PAUSE).await;
    }
}

/// Starts the tasks that run for as long as the shard does.
fn spawn_tasks(host: &Rc<ShardHost>, config: &ValidNodeConfig) {
    // The first exchange with the other shards does not wait for a tick. It starts the links to the peers, and gives
    // the log its space limit before the first turn.
    host.exchange();

    spawn(Rc::clone(host).tick_forever(Duration::from_millis(config.tick_ms)));
    spawn(Rc::clone(host).turn_forever());
    spawn(Rc::clone(host).watch_prompt_forever());
    spawn(Rc::clone(host).watch_deferred_forever());
}
