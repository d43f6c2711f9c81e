//! Starts the shards: opens each (`open.rs`), listens, and spawns the tasks.
//!
//! Invariants:
//! - A shard does not listen before its recovery is done.
//! - If one shard fails, the others stop too.

use std::net::TcpListener;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock, mpsc};
use std::time::Duration;

use ringraft_wal::glommio::DiskCompletions;
use tracing::{error, info};

use super::executor::{ShardHost, accept_forever};
use super::lookup::Lookup;
use super::open::Opening;
use super::repair::HostRepair;
use super::waiting::{self, LogRing, Signal, in_glommio, sleep, spawn};
use super::watchdog::TurnCounter;
use super::{HostError, NodeContext, environment};
use crate::config::{NodeConfig, ValidNodeConfig};
use crate::exit;
use crate::server::{Local, ShardServer};
use crate::shard::shutdown::End;

/// One executor's thread.
pub(super) type ShardThread = glommio::ExecutorJoinHandle<Result<(), HostError>>;

/// Polling interval for the stop flag during startup.
const STOP_PAUSE: Duration = Duration::from_millis(50);

/// Builds the executors of all shards, and then lets each of them `run`. If one cannot be built, none runs.
pub(super) fn spawn_all<F: Future<Output = Result<(), HostError>> + 'static>(
    config: &NodeConfig,
    run: impl FnOnce(u16) -> F + Clone + Send + 'static,
) -> Result<Vec<ShardThread>, HostError> {
    environment::check_cores(config)?;
    environment::raise_limit(rustix::process::Resource::Memlock);
    let all_are_built = Arc::new(OnceLock::new());
    let spawn = |shard: u16| {
        let (run, all_are_built, (built, is_built)) = (run.clone(), Arc::clone(&all_are_built), mpsc::channel());
        let cpu = config.cpus.0.get(usize::from(shard)).map(|cpu| usize::from(*cpu));
        // Like glommio, only a shard that has a core to itself spins.
        let spin = Duration::from_micros(cpu.map_or(0, |_| config.spin_before_park_us));
        let thread = environment::sized_builder(&format!("shard-{shard}"), cpu, config).spawn(move || async move {
            let _ = built.send(waiting::prepare());
            // This blocks the thread, so it is no wake of an executor from another thread.
            if *all_are_built.wait() { waiting::run(spin, run(shard)).await } else { Ok(()) }
        });
        let not_built = |error| environment::not_built(shard, config, &error);
        let thread = thread.map_err(not_built)?;
        match is_built.recv() {
            Ok(prepared) => prepared.map(|()| thread).map_err(|error| not_built(error.into())),
            Err(_) => Err(not_built(thread.join().expect_err("glommio has dropped the task without running it"))),
        }
    };
    let threads: Result<Vec<_>, _> = (0..config.shards).map(spawn).collect();
    all_are_built.get_or_init(|| threads.is_ok());
    threads
}

/// Runs one shard to its end, and then stops the node.
pub(super) async fn run(
    shard: u16,
    config: Arc<ValidNodeConfig>,
    counter: TurnCounter,
    node: Arc<NodeContext>,
) -> Result<(), HostError> {
    let result = run_shard(shard, &config, counter, Arc::clone(&node)).await;
    if let Err(error) = &result {
        error!(shard, %error, "the shard failed, so the node stops");
        node.board().life_mut().end_as(End::Failed);
    }
    node.stop.store(true, Ordering::Relaxed);
    result
}

async fn run_shard(
    shard: u16,
    config: &ValidNodeConfig,
    counter: TurnCounter,
    node: Arc<NodeContext>,
) -> Result<(), HostError> {
    let start_error = |reason: String| HostError::Start { shard, reason, exit_code: exit::CANNOT_START };
    let work = Signal::default();
    let notify = work.clone();
    let completions = DiskCompletions::of_ring(move || notify.raise(), &LogRing);
    let repair = HostRepair::new(shard, config);
    let opening = Opening { shard, config, node: &node, completions: &completions, counter: &counter };
    let built = unless_stopped(&node, in_glommio(opening.build(&repair))).await.transpose()?.flatten();
    let Some(mut machine) = built else { return Ok(()) };
    machine.scrub_every(config.scrub_interval_ms.div_ceil(config.tick_ms));
    machine.tune(config.tuning());
    machine.cpu_clock = Some(super::clock::cpu_us);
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
        .map_err(|error| start_error(format!("cannot make an epoll set: {error}")))?;
    host.exchange(); // the links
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

/// Awaits `starting`, or returns `None` if the node is told to stop first. Startup can wait a long time for a slow disk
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
const LISTEN_LOOKUP_PATIENCE: Duration = Duration::from_secs(5);

async fn listen(shard: u16, config: &ValidNodeConfig) -> Result<TcpListener, String> {
    let address = config.listen_address(shard);
    let found = Lookup::begin(&address).answer(LISTEN_LOOKUP_PATIENCE).await;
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
