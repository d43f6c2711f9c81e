//! Starts the shards: recovers the WAL, restores the groups, listens, and spawns the tasks.
//!
//! Invariants:
//! - A shard does not listen before its recovery is done.
//! - If one shard fails, the others stop too.
//! - A log is created only while the node is being created: a node that lost its log must not come back empty.
//! - A new node listens only when the logs of all its shards are durable.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock, mpsc};
use std::time::{Duration, Instant};

use glommio::net::TcpListener;
use ringraft_net::tls::Mode;
use ringraft_wal::RecoveryError;
use ringraft_wal::glommio::{DiskCompletions, FlushMethod, OpenError, Opened};
use ringraft_wal::opening::OpenProgress;
use tracing::{error, info, warn};

use super::clock;
use super::executor::{ShardHost, accept_forever};
use super::load;
use super::lookup::Lookup;
use super::signal::Signal;
use super::timers::sleep;
use super::wake_timer::WakeTimer;
use super::watchdog::TurnCounter;
use super::{HostError, NodeContext, environment, membarrier};
use crate::config::{FlushMethod as FlushSetting, NodeConfig, ValidNodeConfig};
use crate::exit;
use crate::identity::finish_creation;
use crate::server::{Local, ShardServer};
use crate::shard::Shard;
use crate::shard::shutdown::End;
use crate::snapshot::Loaded;

/// One executor's thread.
pub(super) type ShardThread = glommio::ExecutorJoinHandle<Result<(), HostError>>;

/// Rounds of the start-up test that chooses the flush method.
const MEASURE_ROUNDS: usize = 64;

/// While a start waits for the previous process's writes, it logs once per this many tries: every ten seconds.
const TRIES_PER_LINE: u64 = 1_000;

/// Polling interval for the stop flag during startup.
const STOP_PAUSE: Duration = Duration::from_millis(50);

/// Polling interval while waiting for the other shards to create their logs.
const OTHERS_PAUSE: Duration = Duration::from_millis(5);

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
        let thread = environment::sized_builder(&format!("shard-{shard}"), cpu, config).spawn(move || async move {
            let _ = built.send(());
            // This blocks the thread, so it is no wake of an executor from another thread.
            if *all_are_built.wait() { run(shard).await } else { Ok(()) }
        });
        let not_built = |error| environment::not_built(shard, config, &error);
        let thread = thread.map_err(not_built)?;
        match is_built.recv() {
            Ok(()) => Ok(thread),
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
    let work = Signal::default();
    let notify = work.clone();
    let completions = DiskCompletions::new(move || notify.raise());
    let wake_timer = WakeTimer::begin();
    let Some(opened) = unless_stopped(&node, open_wal(shard, &node, config, completions.clone(), &counter)).await
    else {
        return Ok(());
    };
    let opened = opened?;
    if !all_logs_are_made(&node, &counter).await? {
        return Ok(());
    }
    drop(wake_timer);
    let start_error = |reason: String| HostError::Start { shard, reason, exit_code: exit::CANNOT_START };
    let loaded = load::load_snapshots(shard, config, &opened.recovered, &counter, &node.stop);
    if node.stop.load(Ordering::Relaxed) {
        return Ok(());
    }
    let loaded = loaded?;
    let mut machine = restore(shard, config, &node, opened, loaded).map_err(start_error)?;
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
    let host = ShardHost::new(ShardServer::new(machine, local), work, completions, counter, node)
        .map_err(|error| start_error(format!("cannot watch the sockets of clients (epoll): {error}")))?;
    if config.shards > 1
        && let Err(error) = membarrier::skip_in_this_thread()
    {
        warn!(shard, %error, "cannot install a seccomp filter, so this shard interrupts the others whenever it sleeps");
    }
    host.exchange(); // the links
    let acceptor = glommio::spawn_local(accept_forever(Rc::clone(&host), listener)).detach();
    let tick = Duration::from_millis(config.tick_ms);
    glommio::spawn_local(Rc::clone(&host).tick_forever(tick)).detach();
    glommio::spawn_local(Rc::clone(&host).turn_forever()).detach();
    glommio::spawn_local(Rc::clone(&host).watch_prompt_forever()).detach();
    glommio::spawn_local(Rc::clone(&host).watch_resting_forever()).detach();
    host.node.shards_to_listen.fetch_sub(1, Ordering::Relaxed);
    info!(node = config.id, shard, "serving");
    host.finished.wait().await;
    acceptor.cancel();
    let failed = host.failed.borrow_mut().take();
    failed.map_or(Ok(()), |fatal| Err(HostError::Fatal { shard, fatal }))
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

/// If the node is being created, waits until every shard has its log. Returns `false` if the node should stop.
async fn all_logs_are_made(node: &NodeContext, counter: &TurnCounter) -> Result<bool, HostError> {
    if node.logs_to_make.load(Ordering::Acquire) == 0 {
        return Ok(true);
    }
    if node.logs_to_make.fetch_sub(1, Ordering::AcqRel) == 2 {
        finish_creation(&node.data_directory)?;
        node.logs_to_make.store(0, Ordering::Release);
    }
    while node.logs_to_make.load(Ordering::Acquire) > 0 {
        if node.stop.load(Ordering::Relaxed) {
            return Ok(false);
        }
        counter.fetch_add(1, Ordering::Relaxed); // the shard it waits for has a counter of its own
        sleep(OTHERS_PAUSE).await;
    }
    Ok(true)
}

async fn open_wal(
    shard: u16,
    node: &NodeContext,
    config: &ValidNodeConfig,
    completions: DiskCompletions,
    counter: &TurnCounter,
) -> Result<Opened, HostError> {
    let directory = config.wal_directory().join(format!("shard-{shard}"));
    if node.logs_to_make.load(Ordering::Relaxed) == 0 && !has_log(&directory) {
        return Err(log_is_gone(shard, &directory));
    }
    let failed = |error: OpenError| {
        let exit_code = match &error {
            OpenError::Recovery { error, .. } => match **error {
                RecoveryError::Geometry { .. } => exit::USAGE,
                RecoveryError::Identity { .. } => exit::IDENTITY_MISMATCH,
                _ => exit::DATA_CORRUPT,
            },
            OpenError::Locked { .. } => exit::LOCKED,
            _ => exit::CANNOT_START,
        };
        HostError::Start { shard, reason: error.to_string(), exit_code }
    };
    let on_progress = |progress: OpenProgress<'_>| {
        counter.fetch_add(1, Ordering::Relaxed);
        if let OpenProgress::Waiting { file, tries } = progress
            && tries % TRIES_PER_LINE == 1
        {
            warn!(shard, file, "waiting: the disk has not finished the writes of an earlier process of this node");
        }
    };
    let wal = config.wal(shard);
    let method = match config.flush_method {
        FlushSetting::Fdatasync => FlushMethod::Fdatasync,
        FlushSetting::Dsync => FlushMethod::DsyncWrite,
        FlushSetting::Auto => {
            std::fs::create_dir_all(&directory).map_err(|error| HostError::Start {
                shard,
                reason: format!("cannot create {}: {error}", directory.display()),
                exit_code: exit::CANNOT_START,
            })?;
            match ringraft_wal::glommio::measure(&directory, wal.block_bytes, MEASURE_ROUNDS, &on_progress).await {
                Ok(measured) => measured.better(),
                Err(error) if error.is_disk_full() => {
                    warn!(shard, %error, "flushes are not measured because the disk is full: using fdatasync (flush_method)");
                    FlushMethod::Fdatasync
                }
                Err(error) => return Err(failed(error)),
            }
        }
    };
    let started = Instant::now();
    let opened =
        ringraft_wal::glommio::open(&directory, &wal, method, completions, &on_progress).await.map_err(failed)?;
    let seconds = started.elapsed().as_secs_f64();
    let live = || opened.recovered.groups.values().flat_map(|group| &group.entries);
    let (entries, bytes) = (live().count(), live().map(|entry| u64::from(entry.length)).sum());
    let rate = load::gigabytes_per_second(bytes, seconds);
    let directory = directory.display();
    info!(shard, ?method, entries, bytes, seconds, gigabytes_per_second = rate, %directory, "the write-ahead log is open");
    for note in &opened.recovered.notes {
        info!(shard, %note, "recovery");
    }
    Ok(opened)
}

/// Whether any log file exists. Detecting damage is left to recovery.
fn has_log(directory: &Path) -> bool {
    let Ok(mut entries) = std::fs::read_dir(directory) else { return false };
    entries.any(|entry| {
        entry.is_ok_and(|entry| {
            let name = entry.file_name();
            name == ringraft_wal::meta::FILE_NAME || Path::new(&name).extension().is_some_and(|last| last == "segment")
        })
    })
}

fn log_is_gone(shard: u16, directory: &Path) -> HostError {
    let reason = format!(
        "{}: the write-ahead log is missing, but this node was created before. If the node has a wal_dir, add that setting. Else \
         mount or restore the folder, or replace the node (ringraft join --replace). Only if the cluster has never served, delete the data directories of all its nodes and start them with --init",
        directory.display()
    );
    HostError::Start { shard, reason, exit_code: exit::DATA_CORRUPT }
}

fn restore(
    shard: u16,
    config: &ValidNodeConfig,
    node: &NodeContext,
    opened: Opened,
    loaded: BTreeMap<u32, Loaded>,
) -> Result<Shard<ringraft_wal::glommio::GlommioDisk>, String> {
    let (topology, initial) = (Arc::clone(node.board().topology()), node.initial.clone());
    let mut settings = config.shard_settings(shard, topology, initial, clock::incarnation());
    settings.shared = Arc::clone(&node.shared);
    settings.security.random = (config.tls == Mode::Require).then_some(random as fn() -> u64);
    Shard::restore(settings, config.wal(shard), opened.recovered, loaded, opened.disk)
        .map_err(|error| error.to_string())
}

/// An unpredictable number from the operating system.
fn random() -> u64 {
    let mut bytes = [0; 8];
    let filled = rustix::rand::getrandom(&mut bytes, rustix::rand::GetRandomFlags::empty());
    assert_eq!(filled, Ok(bytes.len()), "Linux gives so few at once");
    u64::from_ne_bytes(bytes)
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
        match ringraft_net::glommio::listen(resolved) {
            Err(error) if error.kind() == std::io::ErrorKind::AddrInUse && retries > 0 => retries -= 1,
            Err(error) => {
                return Err(format!("cannot listen on {address}: {error}; is another process using the port?"));
            }
            Ok(listener) => return Ok(listener),
        }
        sleep(LISTEN_PAUSE).await;
    }
}
