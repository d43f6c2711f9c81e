//! The glommio host: one executor per shard, a watchdog, signals. It moves bytes and decides nothing.
//!
//! `waiting` has the tasks of a shard and all that they wait for, and the rules that follow from glommio's faults.
//!
//! The *board* (`NodeBoard`) is the state that the shards and the other threads of a node share, behind one mutex.

pub(crate) mod bare_log;
mod executor;
mod housekeeping;
mod logging;
mod lookup;
pub(crate) mod machine;
pub(crate) mod maintenance;
mod observer;
pub mod reload;
mod sockets;
mod startup;
mod supervision;
mod threads;
pub mod users;
mod waiting;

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
use tracing::{info, warn};

use self::logging::audit::AuditLog;
use self::machine::{clock, resources};
use self::reload::{Reload, Reloader};
use self::startup::start;
use self::supervision::crash_record::CrashRecord;
use self::supervision::service::Service;
use self::supervision::signals;
use self::threads::ShardThreads;
use crate::config::{IoBackend, NodeConfig, Switch, ValidNodeConfig};
use crate::data_dir::layout;
use crate::exit;
use crate::identity::{NodeIdentity, instances};
use crate::metrics::crashes::RecentCrashes;
use crate::ports::fatal::Fatal;
use crate::shard::board::{Board, NodeBoard};
use crate::shard::lifecycle::introductions::Introductions;
use crate::shard::lifecycle::shutdown::End;
use crate::topology::Topology;
use crate::topology::file::FileError;

pub use self::bare_log::BareLog;
pub use self::logging::standard_error;
pub use self::machine::environment::{check_cores, locked_bytes, on_all_cores, raise_limit, usable_cores};
pub use self::maintenance::checked_backup::CheckedBackup;
pub use self::maintenance::reshard::change_shards;
pub use self::maintenance::restore;
pub use self::observer::{Observer, RoleChange};
pub use self::supervision::watchdog;

/// Why a node ended other than by a graceful stop.
#[derive(Debug, thiserror::Error)]
pub enum HostError {
    /// The data directory cannot be used.
    #[error("{0}")]
    Identity(#[from] crate::identity::IdentityError),
    /// io_uring is unavailable or not allowed.
    #[error("the system does not let this process use io_uring: {cause}")]
    Refused {
        /// The cause and the remedy.
        cause: String,
    },
    /// The executor cannot be built.
    #[error("cannot start the io_uring executor of shard {shard}: {reason}")]
    Executor {
        /// The shard.
        shard: u16,
        /// The cause, and the remedy if one is known.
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
        /// The error from the operating system.
        reason: String,
        /// The cores that this process may use.
        allowed: String,
    },
    /// A shard could not start.
    #[error("shard {shard} cannot start: {reason}")]
    Start {
        /// The shard.
        shard: u16,
        /// What is wrong and what to do.
        reason: String,
        /// The process exit code for this failure.
        exit_code: i32,
    },
    /// A shard stopped because it could not continue safely.
    #[error("shard {shard} stopped: {fatal}")]
    Fatal {
        /// The shard.
        shard: u16,
        /// The cause.
        fatal: Fatal,
    },
    /// The stored topology cannot be used.
    #[error("{directory}: {reason}", directory = directory.display())]
    Topology {
        /// The data directory.
        directory: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// Access control is enforced, but this node's TLS setting does not let it authenticate users.
    #[error(
        "the users of this cluster have limited permissions, but tls is `{tls}` on this node, so it cannot identify \
         them: set tls = require. If you want to go back, run `ringraft access off` at another node first, and then \
         remove access.json from the data directory of this one"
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
    /// The data directory is new, but the cluster knows this node with a different one.
    #[error(
        "node {node} ran before, but {directory} is new and lacks the writes that the node acknowledged then. If its \
         old data directory still exists, start it with that one. If it is lost, empty {directory} and let a new node \
         take its place: ringraft join --replace {node}. If the cluster has never served, delete the data directories \
         of all its nodes and create them again", directory = directory.display()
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
        /// The component that failed.
        what: &'static str,
        /// The cause.
        reason: String,
    },
}

impl HostError {
    /// The process exit code, as listed in `tools/docs/troubleshoot.md`.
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
        }
    }
}

/// Builds the executor of a shard. Its preemption timer is too long to matter. `cpu` pins it to one core.
#[must_use]
pub fn executor_builder(name: &str, cpu: Option<usize>, spin_before_park: Duration) -> LocalExecutorBuilder {
    let placement = cpu.map_or(Placement::Unbound, Placement::Fixed);
    LocalExecutorBuilder::new(placement)
        .name(name)
        .preempt_timer(Duration::from_secs(3600))
        .spin_before_park(spin_before_park)
        .ring_depth(1024)
        .io_memory(64 << 10)
}

/// Builds the io_uring executors of a node as its start does, runs `trial` on the first, and ends them.
///
/// # Errors
/// The error with which the node would not start, or the error of `trial`.
pub fn try_executors(
    config: &NodeConfig,
    trial: impl AsyncFnOnce() -> Result<(), String> + Clone + Send + 'static,
) -> Result<(), HostError> {
    let threads = ShardThreads::start(config, IoBackend::IoUring, |shard, _| async move {
        let tried = if shard == 0 { waiting::in_glommio(trial()).await } else { Ok(()) };
        tried.map_err(|reason| HostError::Start { shard, reason, exit_code: exit::CANNOT_START })
    })?;
    threads.join()
}

/// Runs a node until SIGTERM or SIGINT. `tls` holds its certificates. `reload` is called at SIGHUP and on an operator's
/// request. `observer` gives other threads a view of the node.
///
/// # Errors
/// The node cannot start or continue. The process should exit with [`HostError::exit_code`].
pub fn run(config: ValidNodeConfig, tls: Tls, reload: Reload, observer: &Observer) -> Result<(), HostError> {
    let identity = NodeIdentity::open(&config)?;
    if config.init && !identity.is_being_made() {
        warn!(
            "--init is only for the first start of a node: leave it out, or a node that loses its disk may come back empty"
        );
    }
    run_as(config, identity, tls, reload, observer)
}

/// Like `run`, but with a data directory that is already open, for example by [`NodeIdentity::join`].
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
    let stop = Arc::new(AtomicBool::new(false));
    signals::stop_after(Duration::from_millis(config.stop_delay_ms), observer.stopping(), Arc::clone(&stop))
        .map_err(|error| HostError::Setup { what: "a signal handler", reason: error.to_string() })?;
    if config.open_network == Switch::Off
        && let Some(address) = config.open_address()
    {
        warn!(
            address,
            "whoever can connect to this address can read and change all data: secure the cluster (tools/docs/security.md, Secure a \
             running cluster), or set open_network = on if nobody else can connect"
        );
    }
    let reloader = Reloader::new(reload, config.clone())?;
    let mut node = NodeContext::new(&config, &identity, tls, Arc::clone(&stop), observer)?;

    // A start that was refused above leaves the directory as it was. From here on, any end but a stop is a crash.
    crate::identity::record_start(&config)?;
    let crash_record = CrashRecord::begin(&config.data_dir);
    node.crashes = RecentCrashes::new(crash_record.crashes, clock::now_us());
    let node = Arc::new(node);
    observer.attach(&node);

    let config = Arc::new(config);
    let counters: Vec<watchdog::TurnCounter> = (0..config.shards).map(|_| Arc::new(AtomicU64::new(0))).collect();
    let run = {
        let (config, counters, node) = (Arc::clone(&config), counters.clone(), Arc::clone(&node));
        move |shard: u16, fallback| start::run(shard, fallback, config, Arc::clone(&counters[usize::from(shard)]), node)
    };
    let executors = ShardThreads::start(&config, config.io_backend, run)?;
    let done = Arc::new(AtomicBool::new(false));
    let (mut service, watched) = (Service::of_environment(), Arc::clone(&node));
    let on_round = move || service.round(&watched);
    watchdog::start(counters, Duration::from_millis(config.watchdog_ms), Arc::clone(&done), hang, on_round)
        .map_err(|error| HostError::Setup { what: "the watchdog", reason: error.to_string() })?;
    let housekeeping = housekeeping::start(Arc::clone(&node), Arc::clone(&done), reloader)
        .map_err(|error| HostError::Setup { what: "the housekeeping thread", reason: error.to_string() })?;
    resources::start(Arc::clone(&node), Arc::clone(&config), Arc::clone(&done))
        .map_err(|error| HostError::Setup { what: "the monitoring of memory and disk", reason: error.to_string() })?;

    let result = executors.join();
    done.store(true, Ordering::Relaxed);
    housekeeping.finish(&node);
    if result.is_ok() {
        crash_record.end(); // before the lock is released, because the next process writes the same file
    }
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

/// State shared by the executors of a node. It is not on the data path.
struct NodeContext {
    /// The number of shards that still have to create their logs, plus one. It is 0 once the node is created, and no
    /// shard listens before then.
    logs_to_make: AtomicU16,
    /// Shards that do not listen yet.
    shards_to_listen: AtomicU16,
    data_directory: PathBuf,
    /// The initial members of every group; empty if this node joined later.
    initial: Vec<Membership>,
    /// See [`NodeIdentity::shared`].
    shared: Arc<Vec<(String, String)>>,
    /// See [`NodeIdentity::cluster_digest`].
    config_digest: u64,
    /// See [`NodeIdentity::instance`].
    instance: u64,
    /// See [`ValidNodeConfig::moved_addresses`].
    moved: BTreeMap<String, String>,
    /// TLS for outgoing and incoming connections.
    tls: Tls,
    /// The access permissions, as shard 0 knows them.
    access: RwLock<Arc<Access>>,
    audit: AuditLog,
    /// The crashes that came before this process.
    crashes: RecentCrashes,
    /// The housekeeping thread. It is woken when a shard waits for one of its writes.
    housekeeping: OnceLock<Thread>,
    /// Locked by each shard once a tick, never across an await.
    board: Mutex<NodeBoard>,
    /// Set when the node should stop, for example by a signal.
    stop: Arc<AtomicBool>,
    /// Set by a signal, `stop_delay_ms` before `stop`.
    stopping: Arc<AtomicBool>,
    to_gateway: Option<observer::ToGateway>,
}

/// The stored oldest protocol version of the members. A node can do without it, because its peers know it too.
fn kept_protocol(directory: &std::path::Path) -> Option<ringraft_net::wire::OldestProtocol> {
    crate::identity::protocol::read(directory).unwrap_or_else(|error| {
        let file = directory.join(layout::PROTOCOL);
        tracing::warn!(%error, file = %file.display(), "cannot read this file; the node writes it again from what its peers know");
        Some(crate::ports::cluster_protocol::ClusterProtocol::default().oldest())
    })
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
        observer: &Observer,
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
        kept_instances.instances.insert(config.id, identity.instance()); // the file may hold an operator's typo
        let others = || founded.nodes().iter().map(|node| node.id.0).filter(|node| *node != config.id).collect();
        let introductions =
            Introductions::new(kept_instances, identity.is_newcomer().then(others)).of_joined(identity.joined());
        let initial = if identity.joined() { Vec::new() } else { founded.memberships() };
        let topology =
            kept.unwrap_or(founded).with_shards(config.shards).map_err(|error| unusable(error.to_string()))?;
        if topology.groups() != config.groups {
            return Err(unusable(String::from(
                "the number of groups in the topology differs from the number in the configuration",
            )));
        }
        warn_of_other_addresses(config, &topology);
        let board = NodeBoard::new(Arc::new(topology)).with_services(config.services());
        let mut board = board.with_introductions(introductions);
        board.recall_protocol(kept_protocol(&data_directory));
        board.recall_promises(crate::identity::promises::read(&data_directory)?);
        board.resources_mut().memory_budget_bytes = config.memory_budget_bytes();
        board.zone.clone_from(&config.zone.0);
        let budget_before = std::fs::read_to_string(data_directory.join(layout::BUDGET)).unwrap_or_default();
        board.start_as(
            data_directory.join(layout::DRAINED).exists(),
            budget_before.trim().parse().unwrap_or(0),
            observer.can_restart,
        );
        let kept = users::kept(config)?;
        if config.tls != Mode::Off {
            board = board.with_users(config.cluster_id.0, kept);
        }
        tls.take_tokens(board.access().may_know_tokens());
        Ok(Self {
            logs_to_make: AtomicU16::new(crate::identity::creation_steps(identity.is_being_made(), config.shards)),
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
            crashes: RecentCrashes::default(),
            housekeeping: OnceLock::new(),
            board: Mutex::new(board),
            stop,
            stopping: observer.stopping(),
            to_gateway: observer.to_gateway.clone(),
        })
    }

    /// The current access permissions.
    fn access(&self) -> Arc<Access> {
        Arc::clone(&self.access.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Publishes the board's access permissions to threads other than the shards. Takes the write lock only on a change.
    fn follow_access(&self, newest: &Arc<Access>) {
        if !Arc::ptr_eq(&self.access(), newest) {
            *self.access.write().unwrap_or_else(PoisonError::into_inner) = Arc::clone(newest);
            self.tls.take_tokens(newest.may_know_tokens());

            // An operator's command waits until they are stored.
            self.wake_housekeeping();
        }
    }

    /// Locks the board. Poisoning is ignored, because any panic ends the process.
    fn board(&self) -> MutexGuard<'_, NodeBoard> {
        self.board.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Wakes the housekeeping thread because a shard waits for one of its writes.
    fn wake_housekeeping(&self) {
        if let Some(housekeeping) = self.housekeeping.get() {
            housekeeping.unpark();
        }
    }
}

/// Warns of nodes whose configured first address differs from the topology's.
fn warn_of_other_addresses(config: &ValidNodeConfig, topology: &Topology) {
    let differs = |(id, configured): (NodeId, Vec<String>)| {
        let (configured, kept) = (configured.first()?.clone(), topology.node(id)?.addresses.first()?.clone());
        (configured != kept).then_some((id.0, configured, kept))
    };
    for (node, configured, kept) in config.addresses().into_iter().filter_map(differs) {
        warn!(
            node,
            configured,
            kept,
            "`peers` gives this node a different address than the cluster has; the cluster's address is used. If the \
             node moved, run `ringraft node move`; otherwise correct `peers` (tools/docs/operate.md, Move a node to \
             another address)"
        );
    }
}

/// Makes any panic end the process at once, so that no thread continues with inconsistent state.
fn end_on_panic() {
    std::panic::set_hook(Box::new(|panic| {
        // The report can take seconds, and neither peers nor clients should wait for it.
        sockets::close_all();

        let thread = std::thread::current().name().unwrap_or("without a name").to_owned();
        let backtrace = Backtrace::capture();
        let frames = if backtrace.status() == BacktraceStatus::Captured { "stack backtrace:\n" } else { "" };
        let panic = format!("thread '{thread}' {panic}\n{frames}");
        standard_error::end(101, PanicReport { panic, backtrace });
    }));
}

/// The final message of a panic. Formatting it resolves the backtrace's symbols, which is slow.
struct PanicReport {
    panic: String,
    backtrace: Backtrace,
}

impl fmt::Display for PanicReport {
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

/// Ends the process because a shard is stalled, which only a restart can fix.
fn hang(shard: usize, limit: Duration) {
    sockets::close_all();

    let code = exit::SHARD_STALLED;
    let words = format!(
        "ringraft: shard {shard} made no progress for {limit:?}: the node stops (exit code {code}); restart it, and \
         report this with the log"
    );
    standard_error::end(code, words);
}
