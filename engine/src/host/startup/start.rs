//! Starts a shard: opens it (`open.rs`), listens, and spawns the tasks.
//!
//! Invariants:
//! - A shard does not listen before its recovery is done.
//! - If one shard fails, the others stop too.

use std::net::TcpListener;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ringraft_wal::glommio::DiskCompletions;
use tracing::{error, info, warn};

use super::open::Opening;
use crate::config::ValidNodeConfig;
use crate::exit;
use crate::host::executor::{ShardHost, accept_forever};
use crate::host::lookup::Lookup;
use crate::host::machine::{environment, resources};
use crate::host::maintenance::repair::HostRepair;
use crate::host::supervision::watchdog::TurnCounter;
use crate::host::waiting::{Signal, ThisThread, in_glommio, sleep, spawn};
use crate::host::{HostError, NodeContext};
use crate::server::{Local, ShardServer};
use crate::shard::lifecycle::shutdown::End;

/// Polling interval for the stop flag during startup.
const STOP_PAUSE: Duration = Duration::from_millis(50);

/// Runs one shard to its end, and then stops the node. `fallback` says why it has no io_uring.
pub(in crate::host) async fn run(
    shard: u16,
    fallback: Option<String>,
    config: Arc<ValidNodeConfig>,
    counter: TurnCounter,
    node: Arc<NodeContext>,
) -> Result<(), HostError> {
    let result = run_shard(shard, fallback, &config, counter, Arc::clone(&node)).await;
    if let Err(error) = &result {
        error!(shard, %error, "the shard failed, so the node stops");
        node.board().life_mut().end_as(End::Failed);
    }
    node.stop.store(true, Ordering::Relaxed);
    result
}

async fn run_shard(
    shard: u16,
    fallback: Option<String>,
    config: &ValidNodeConfig,
    counter: TurnCounter,
    node: Arc<NodeContext>,
) -> Result<(), HostError> {
    let start_error = |reason: String| HostError::Start { shard, reason, exit_code: exit::CANNOT_START };
    let work = Signal::default();
    let notify = work.clone();
    let completions = DiskCompletions::of_host(move || notify.raise(), &ThisThread);
    let repair = HostRepair::new(shard, config);
    let opening = Opening { shard, config, node: &node, completions: &completions, counter: &counter };
    let built = unless_stopped(&node, in_glommio(opening.build(&repair))).await.transpose()?.flatten();
    let Some(mut machine) = built else { return Ok(()) };
    machine.scrub_every(config.scrub_interval_ms.div_ceil(config.tick_ms));
    machine.tune(config.tuning());
    machine.cpu_clock = Some(crate::host::machine::clock::cpu_us);
    machine.io_backend = if fallback.is_some() { "epoll" } else { "io_uring" };
    machine.listen_address = config.listen_address(0);
    machine.caveats = environment::caveats(config, shard, fallback.as_deref());
    machine.caveats.iter().for_each(|caveat| warn!(shard, "{caveat}"));
    resources::measure_volume_if_unknown(&node, config);
    let listener = listen(shard, config).await.map_err(start_error)?;
    let local = Local {
        cluster: config.cluster_id.0,
        node: config.id,
        shard,
        config_digest: node.config_digest,
        instance: node.instance,
        connections_per_address_max: config.connections_per_address_max as usize,
        stop_ticks_max: config.ticks(STOP_MS),
    };
    let host = ShardHost::new(ShardServer::new(machine, local), repair, work, completions, counter, node)
        .map_err(|error| start_error(format!("cannot create an epoll set: {error}")))?;
    host.exchange(); // starts the links to the peers, and gives the log its space limit
    spawn(Rc::clone(&host).tick_forever(Duration::from_millis(config.tick_ms)));
    spawn(Rc::clone(&host).turn_forever());
    spawn(Rc::clone(&host).watch_prompt_forever());
    spawn(Rc::clone(&host).watch_deferred_forever());
    host.node.shards_to_listen.fetch_sub(1, Ordering::Relaxed);
    info!(node = config.id, shard, "serving");
    futures_lite::future::or(host.finished.wait(), accept_forever(Rc::clone(&host), listener)).await;
    let failed = host.failed.borrow_mut().take();
    failed.map_or(Ok(()), Err)
}

/// Awaits `starting`, or returns `None` if the node is asked to stop first. Startup can wait a long time for a slow disk
/// or for writes of the previous process.
async fn unless_stopped<T>(node: &NodeContext, starting: impl Future<Output = T>) -> Option<T> {
    let stopped = async {
        while !node.stop.load(Ordering::Relaxed) {
            sleep(STOP_PAUSE).await;
        }
        None
    };
    futures_lite::future::or(async { Some(starting.await) }, stopped).await
}

/// Time limit for a graceful stop.
const STOP_MS: u64 = 3_000;

/// Retries for a port that is in use, and the pause between them. The kernel takes a while to release the sockets of a
/// killed node.
const LISTEN_RETRIES: u32 = 20;
const LISTEN_PAUSE: Duration = Duration::from_millis(100);
/// Timeout for resolving the node's own name.
const LISTEN_LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

async fn listen(shard: u16, config: &ValidNodeConfig) -> Result<TcpListener, String> {
    let address = config.listen_address(shard);
    let found = Lookup::begin(&address).answer(LISTEN_LOOKUP_TIMEOUT).await;
    let found = found.ok_or_else(|| {
        format!("cannot resolve {address}: no name server answers. Use a numeric address for --listen")
    })?;
    let resolved = found?[0];
    let mut retries = LISTEN_RETRIES;
    loop {
        match ringraft_net::internal::listener(resolved) {
            Err(error) if error.kind() == std::io::ErrorKind::AddrInUse && retries > 0 => retries -= 1,
            Err(error) => {
                return Err(format!("cannot listen on {address}: {error}; is another process using the port?"));
            }
            Ok(listener) => return Ok(listener),
        }
        sleep(LISTEN_PAUSE).await;
    }
}
