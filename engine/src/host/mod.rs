//! The glommio host: one executor per shard, a watchdog, signals. It moves bytes and decides nothing.
//!
//! Rules of this host, because glommio 0.9 can park with a runnable task when its preemption timer fires and can lose
//! a wake that comes from another thread:
//! 1. the preemption timer is out of reach (one hour);
//! 2. there is one task queue, of latency class `NotImportant` (glommio's default queue);
//! 3. nothing wakes an executor from another thread: no channels into it, signals set a flag that the ticker reads;
//! 4. long work goes in slices that end in an await on the reactor.
//!
//! `engine/tests/executor_stress.rs` runs an executor built by [`executor_builder`] under CPU contention.

mod audit;
mod clock;
mod environment;
mod executor;
mod keeper;
mod load;
mod lookup;
mod observer;
pub mod reload;
mod repeats;
pub mod restore;
mod service;
mod signal;
pub mod standard_error;
mod start;
mod users;
mod wake_timer;
pub mod watchdog;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock};
use std::thread::Thread;
use std::time::Duration;

use glommio::{LocalExecutorBuilder, Placement};
use ringraft_access::Access;
use ringraft_net::tls::{Mode, Tls};
use ringraft_raft::{Membership, NodeId};
use tracing::{error, info, warn};

use self::audit::AuditLog;
use self::reload::{Reload, Reloader};
use self::service::Service;
use crate::config::{Switch, ValidNodeConfig};
use crate::exit;
use crate::identity::{NodeIdentity, instances};
use crate::ports::fatal::Fatal;
use crate::shard::board::{Board, NodeBoard};
use crate::shard::introductions::Introductions;
use crate::shard::life::End;
use crate::topology::Topology;
use crate::topology::file::FileError;

pub use self::environment::try_io_uring;
pub use self::observer::{Observer, RoleChange};

/// Why a node ended other than by a graceful stop.
#[derive(Debug, thiserror::Error)]
pub enum HostError {
    /// The data directory cannot be used.
    #[error("{0}")]
    Identity(#[from] crate::identity::IdentityError),
    /// io_uring is not there or not allowed.
    #[error("the system does not let this process use io_uring: {cause}")]
    Refused {
        /// Who refuses it, and the remedy.
        cause: String,
    },
    /// The executor cannot be built.
    #[error(
        "cannot start the io_uring executor of shard {shard}: {reason}; run `ringraft doctor` \
         (the usual cause: too little memory may be locked, `ulimit -l`)"
    )]
    Executor {
        /// The shard.
        shard: u16,
        /// What glommio said.
        reason: String,
    },
    /// A core that the configuration names cannot be used.
    #[error(
        "cpus names core {core}, but this process may only use {allowed} ({reason}): name one of these, or allow more cores \
         (cpuset of the container or service)"
    )]
    Core {
        /// The core.
        core: usize,
        /// What the system said.
        reason: String,
        /// Those that can be used.
        allowed: String,
    },
    /// A shard could not start.
    #[error("shard {shard} cannot start: {reason}")]
    Start {
        /// The shard.
        shard: u16,
        /// What is wrong and what to do.
        reason: String,
        /// The exit code that tells scripts what it was.
        exit_code: i32,
    },
    /// A shard stopped because going on would be wrong.
    #[error("shard {shard} stopped: {fatal}")]
    Fatal {
        /// The shard.
        shard: u16,
        /// Why.
        fatal: Fatal,
    },
    /// The topology this node kept cannot be used.
    #[error("{directory}: {reason}", directory = directory.display())]
    Topology {
        /// The data directory.
        directory: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// Users have limited rights, and this node would not know who they are.
    #[error(
        "the users of this cluster have limited rights, but tls is `{tls}` on this node, so that it cannot tell who they are: set \
         tls = require. If you want to go back, run `ringraft access off` at another node first, and then remove access.json \
         from the data directory of this one"
    )]
    Users {
        /// The setting.
        tls: &'static str,
    },
    /// The cluster removed this node; it has stopped gracefully.
    #[error(
        "node {node} was removed from the cluster: you may delete its data. To use the machine again, join with an empty \
         data directory and a new id (ringraft join)"
    )]
    Removed {
        /// This node.
        node: u64,
    },
    /// The node is new, and the cluster knows it with other data.
    #[error(
        "node {node} ran before, with other data than {directory} holds, which is new: what it acknowledged then is not here. \
         If its old data directory still exists, start it with that one. If it is lost, empty {directory} and let a new node \
         take its place: ringraft join --replace {node}. If the cluster has never served, delete the data directories of all \
         its nodes and create them again", directory = directory.display()
    )]
    Wiped {
        /// This node.
        node: u64,
        /// Its data directory.
        directory: PathBuf,
    },
    /// A thread or signal handler could not be set up.
    #[error("cannot set up {what}: {reason}")]
    Setup {
        /// What.
        what: &'static str,
        /// Why not.
        reason: String,
    },
}

impl HostError {
    /// The process exit code, as listed in `tools/RUNBOOK.md`.
    #[must_use]
    pub fn exit_code(&self) -> i32 {
        match self {
            Self::Identity(error) => error.exit_code(),
            Self::Refused { .. } | Self::Executor { .. } | Self::Core { .. } | Self::Setup { .. } => exit::CANNOT_START,
            Self::Topology { .. } => exit::DATA_CORRUPT,
            Self::Users { .. } => exit::USAGE,
            Self::Removed { .. } => exit::REMOVED,
            Self::Wiped { .. } => exit::IDENTITY_MISMATCH,
            Self::Start { exit_code, .. } => *exit_code,
            Self::Fatal { fatal: Fatal::Wal(_), .. } => exit::WAL_POISONED,
            Self::Fatal { fatal: Fatal::Unreadable { .. } | Fatal::Topology(_), .. } => exit::DATA_CORRUPT,
            Self::Fatal { fatal: Fatal::Diverged { .. } | Fatal::Conflict { .. }, .. } => exit::STATE_DIVERGED,
        }
    }
}

/// The executor every shard runs on, with the preemption timer out of reach. `cpu` pins it to one core.
#[must_use]
pub fn executor_builder(name: &str, cpu: Option<usize>, spin_before_park: Duration) -> LocalExecutorBuilder {
    let placement = cpu.map_or(Placement::Unbound, Placement::Fixed);
    LocalExecutorBuilder::new(placement)
        .name(name)
        .preempt_timer(Duration::from_secs(3600))
        .spin_before_park(spin_before_park)
        .ring_depth(1024)
        .io_memory(1 << 20)
}

/// Runs a node until it is told to stop by SIGTERM or SIGINT. `tls` has its certificates; `reload` is used at SIGHUP and when
/// an operator asks, `observer` shows the node to other threads.
///
/// # Errors
/// Whatever keeps the node from starting or going on; [`HostError::exit_code`] is meant for the process.
pub fn run(config: ValidNodeConfig, tls: Tls, reload: Reload, observer: &Observer) -> Result<(), HostError> {
    let identity = NodeIdentity::open(&config)?;
    if config.init && !identity.is_being_made() {
        warn!(
            "--init is only for the first start of a node: leave it out, or a node that loses its disk may come back empty"
        );
    }
    run_as(config, identity, tls, reload, observer)
}

/// Runs a node on a data directory that is already open, as [`NodeIdentity::join`] leaves it.
///
/// # Errors
/// See [`run`].
pub fn run_as(
    config: ValidNodeConfig,
    identity: NodeIdentity,
    tls: Tls,
    reload: Reload,
    observer: &Observer,
) -> Result<(), HostError> {
    end_on_panic();
    environment::check(&config)?;
    let stop = Arc::new(AtomicBool::new(false));
    for signal in [signal_hook::consts::SIGTERM, signal_hook::consts::SIGINT] {
        signal_hook::flag::register(signal, Arc::clone(&stop))
            .map_err(|error| HostError::Setup { what: "a signal handler", reason: error.to_string() })?;
    }
    if config.open_network == Switch::Off
        && let Some(address) = config.open_address()
    {
        warn!(
            address,
            "whoever can connect to this address can read and change all data: secure the cluster (tools/RUNBOOK.md, Secure a \
             running cluster), or set open_network = on if nobody else can connect"
        );
    }
    let reloader = Reloader::new(reload, config.clone())?;
    let node = Arc::new(NodeContext::new(&config, &identity, tls, Arc::clone(&stop))?);
    observer.attach(&node);
    let config = Arc::new(config);
    let counters: Vec<watchdog::TurnCounter> = (0..config.shards).map(|_| Arc::new(AtomicU64::new(0))).collect();
    let executors: Vec<_> = (0..config.shards)
        .map(|shard| {
            let counter = Arc::clone(&counters[usize::from(shard)]);
            start::spawn(shard, Arc::clone(&config), counter, Arc::clone(&node))
        })
        .collect::<Result<_, _>>()?;
    let done = Arc::new(AtomicBool::new(false));
    let (mut service, watched) = (Service::of_environment(), Arc::clone(&node));
    let on_round = move || service.round(&watched);
    watchdog::start(counters, Duration::from_millis(config.watchdog_ms), Arc::clone(&done), hang, on_round)
        .map_err(|error| HostError::Setup { what: "the watchdog", reason: error.to_string() })?;
    keeper::start(Arc::clone(&node), Arc::clone(&done), reloader)
        .map_err(|error| HostError::Setup { what: "the keeper of the topology", reason: error.to_string() })?;
    let result = join_all(executors);
    done.store(true, Ordering::Relaxed);
    drop(identity);
    info!(node = config.id, "stopped");
    result?;
    let end = node.board().life().end();
    match end {
        Some(End::Wiped) => Err(HostError::Wiped { node: config.id, directory: config.data_dir.clone() }),
        Some(End::Removed) => Err(HostError::Removed { node: config.id }),
        _ => Ok(()),
    }
}

/// What the executors of a node share, off the data path.
struct NodeContext {
    /// One more than there are shards whose logs are still to be made; 0 for a node that exists. None listens before that.
    logs_to_make: AtomicU16,
    /// Shards that do not listen yet.
    shards_to_listen: AtomicU16,
    data_directory: PathBuf,
    /// The members that every group began with; none if this node joined later.
    initial: Vec<Membership>,
    /// See [`NodeIdentity::shared`].
    shared: Arc<Vec<(String, String)>>,
    /// See [`NodeIdentity::cluster_digest`].
    config_digest: u64,
    /// See [`NodeIdentity::instance`].
    instance: u64,
    /// See [`ValidNodeConfig::moved_addresses`].
    moved: BTreeMap<String, String>,
    /// How it connects, and who may connect.
    tls: Tls,
    /// Who may do what, as shard 0 knows it.
    access: RwLock<Arc<Access>>,
    audit: AuditLog,
    /// Writes what is to be kept; woken when somebody waits for that.
    keeper: OnceLock<Thread>,
    /// Locked by each shard once a tick, never across an await.
    board: Mutex<NodeBoard>,
    /// The node is to end; signals set it.
    stop: Arc<AtomicBool>,
}

impl Board for &NodeContext {
    fn with<T>(&mut self, act: impl FnOnce(&mut NodeBoard) -> T) -> T {
        act(&mut self.board())
    }
}

impl NodeContext {
    fn new(
        config: &ValidNodeConfig,
        identity: &NodeIdentity,
        tls: Tls,
        stop: Arc<AtomicBool>,
    ) -> Result<Self, HostError> {
        let data_directory = config.data_dir.clone();
        let unusable = |reason: String| HostError::Topology { directory: config.data_dir.clone(), reason };
        let founded = config.initial_topology().map_err(|error| unusable(error.to_string()))?;
        let kept = Topology::read_file(&data_directory).map_err(|error| match error {
            FileError::Io(error) => {
                let path = data_directory.join(crate::topology::file::NAME);
                HostError::Identity(crate::identity::IdentityError::Io { action: "read", path, error })
            }
            FileError::Invalid(_) => unusable(error.to_string()),
        })?;
        if kept.is_none() && identity.joined() {
            let name = crate::topology::file::NAME;
            return Err(unusable(format!(
                "{name} is missing, and a node that joined its cluster cannot start without it: replace the node (ringraft \
                 join --replace)"
            )));
        }
        let mut kept_instances = instances::read(&data_directory)?;
        kept_instances.instances.insert(config.id, identity.instance()); // an operator may mistype it
        let others = || founded.nodes().iter().map(|node| node.id.0).filter(|node| *node != config.id).collect();
        let introductions =
            Introductions::new(kept_instances, identity.is_newcomer().then(others)).of_joined(identity.joined());
        let initial = if identity.joined() { Vec::new() } else { founded.memberships() };
        let topology = kept.unwrap_or(founded);
        if (topology.groups(), topology.shards()) != (config.groups, config.shards) {
            return Err(unusable(String::from(
                "the numbers of groups and shards in the topology differ from those of the configuration",
            )));
        }
        for (node, configured, kept) in not_taken(config, &topology) {
            warn!(
                node,
                configured,
                kept,
                "`peers` gives this node another address than the cluster has; the cluster's address is used. If the node \
                 moved, tell the cluster with `ringraft node move`; otherwise correct `peers` (tools/RUNBOOK.md, Move a node to \
                 another address)"
            );
        }
        let board = NodeBoard::new(Arc::new(topology)).with_services(config.services());
        let mut board = board.with_introductions(introductions);
        let kept = users::kept(config)?;
        if config.tls != Mode::Off {
            board = board.with_users(config.cluster_id.0, kept);
        }
        tls.take_tokens(board.access().may_know_tokens());
        Ok(Self {
            logs_to_make: AtomicU16::new(if identity.is_being_made() { config.shards + 1 } else { 0 }),
            shards_to_listen: AtomicU16::new(config.shards),
            data_directory,
            initial,
            shared: Arc::new(identity.shared()),
            config_digest: identity.cluster_digest(),
            instance: identity.instance(),
            moved: config.moved_addresses(),
            tls,
            access: RwLock::new(Arc::clone(board.access())),
            audit: AuditLog::new(config)?,
            keeper: OnceLock::new(),
            board: Mutex::new(board),
            stop,
        })
    }

    /// Who may do what.
    fn access(&self) -> Arc<Access> {
        Arc::clone(&self.access.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Others than the shards go by what the board says too. It is written only when that has changed.
    fn follow_access(&self, newest: &Arc<Access>) {
        if !Arc::ptr_eq(&self.access(), newest) {
            *self.access.write().unwrap_or_else(PoisonError::into_inner) = Arc::clone(newest);
            self.tls.take_tokens(newest.may_know_tokens());
        }
    }

    /// The board, for as long as the guard lives: a panic elsewhere ends the process anyway.
    fn board(&self) -> MutexGuard<'_, NodeBoard> {
        self.board.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Somebody waits for what the keeper writes.
    fn wake_keeper(&self) {
        if let Some(keeper) = self.keeper.get() {
            keeper.unpark();
        }
    }
}

/// Nodes whose first address in the configuration is not the one that the topology has: id, the former, the latter.
fn not_taken(config: &ValidNodeConfig, topology: &Topology) -> Vec<(u64, String, String)> {
    let differs = |(id, configured): (NodeId, Vec<String>)| {
        let (configured, kept) = (configured.first()?.clone(), topology.node(id)?.addresses.first()?.clone());
        (configured != kept).then_some((id.0, configured, kept))
    };
    config.addresses().into_iter().filter_map(differs).collect()
}

/// A panic anywhere is a bug: the process ends at once, nothing goes on with half a state.
fn end_on_panic() {
    std::panic::set_hook(Box::new(|panic| {
        if environment::is_trial() {
            return;
        }
        let thread = std::thread::current().name().unwrap_or("without a name").to_owned();
        let backtrace = Backtrace::capture();
        let frames = if backtrace.status() == BacktraceStatus::Captured { "stack backtrace:\n" } else { "" };
        let panic = format!("thread '{thread}' {panic}\n{frames}");
        standard_error::end(101, LastWords { panic, backtrace });
    }));
}

/// Of a panic. Who writes them looks up the names of the functions, which takes a while.
struct LastWords {
    panic: String,
    backtrace: Backtrace,
}

impl fmt::Display for LastWords {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.panic)?;
        if self.backtrace.status() == BacktraceStatus::Captured {
            writeln!(formatter, "{}", self.backtrace)?;
        }
        formatter.write_str(
            "ringraft: the node stops after a panic (exit code 101), which is a bug: restart it, and report this with the log",
        )
    }
}

fn join_all(executors: Vec<start::ShardThread>) -> Result<(), HostError> {
    let mut result = Ok(());
    for (shard, executor) in executors.into_iter().enumerate() {
        let shard = shard as u16;
        let ended = match executor.join() {
            Ok(ended) => ended,
            Err(error) => Err(HostError::Executor { shard, reason: error.to_string() }),
        };
        if let Err(error) = ended {
            error!(%error, "a shard stopped");
            result = result.and(Err(error));
        }
    }
    result
}

/// Ends the process: a shard has not turned for too long and nothing in here can help it.
fn hang(shard: usize, limit: Duration) {
    let code = exit::SHARD_STALLED;
    let words = format!(
        "ringraft: shard {shard} made no progress for {limit:?}: the node stops (exit code {code}); restart it, and \
         report this with the log"
    );
    standard_error::end(code, words);
}
