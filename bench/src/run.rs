//! One run: connects to each system in turn, loads it, and produces the report and its files.
//!
//! Only one system is loaded at a time. With several rounds the systems alternate, because a machine's speed drifts
//! over minutes and only adjacent rounds are comparable.

mod rounds;
mod team;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use self::rounds::SystemRounds;
use crate::arguments::{BenchArgs, TargetName};
use crate::clock::MonotonicClock;
pub use crate::compat::{run, run_until, run_with};
use crate::driver::LoadSpec;
pub use crate::ended::{Ended, prepare_output};
pub use crate::error::BenchError;
use crate::machine::{self, BareReport, CountFlushes};
use crate::nodes::WatchNodes;
use crate::recorder::Recorder;
use crate::report::{self, BenchReport, RunFacts, SystemReport};
use crate::run_arguments::RunArgs;
use crate::scratch::Scratch;
use crate::steps::AskTimes;
use crate::system::{DeviceNumber, ServerProcess};
use crate::{host, samples, steal};

/// The caller's description of the ringraft cluster under test.
#[derive(Clone, Copy, Default)]
pub struct ClusterUnderLoad<'a> {
    /// The processes whose CPU, memory and writes are counted. If empty, the local listeners at the endpoints are used,
    /// provided that they cover all nodes.
    pub servers: &'a [ServerProcess],
    /// Its addresses.
    pub endpoints: &'a [String],
    /// A writable folder on the cluster's data disk, for the disk probe.
    pub folder: Option<&'a Path>,
    /// Asks the nodes how often they flushed their logs.
    pub count_flushes: Option<&'a CountFlushes<'a>>,
    /// Fetches the stage timestamps of the latest log entries. The nodes must run on this machine.
    pub ask_times: Option<&'a AskTimes<'a>>,
}

/// The flags through which another thread follows and ends a run.
#[derive(Clone, Copy, Debug)]
pub struct RunSignals<'a> {
    /// The run sets this flag when its first measurement window begins.
    pub begun: &'a AtomicBool,
    /// The caller sets this flag to end the run early.
    pub stop: &'a AtomicBool,
}

/// Checks in advance that the process has the privileges that the flags need.
pub fn check_rights(args: &BenchArgs) -> Result<(), BenchError> {
    if args.steal.is_some() { steal::check().map_err(BenchError::Steal) } else { Ok(()) }
}

/// All that a run needs. What else it must be given becomes a field here.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct Run<'a> {
    /// The frozen flags.
    pub args: &'a BenchArgs,
    /// The other flags, which must have passed [`RunArgs::validate`].
    pub more: &'a RunArgs,
    /// The ringraft cluster.
    pub cluster: &'a ClusterUnderLoad<'a>,
    /// Brings the events, costs and steps of that cluster.
    pub watch_nodes: Option<&'a WatchNodes<'a>>,
    /// Tell when the first window begins, and end the run early with a partial report.
    pub signals: RunSignals<'a>,
}

/// Runs the load that the flags describe. Call [`Ended::write`] to write the output files.
#[doc(hidden)]
pub fn measure(Run { args, more, cluster, watch_nodes, signals }: Run<'_>) -> Result<Ended, BenchError> {
    let args = &more.applied_to(args);
    args.validate()?;
    check_rights(args)?;
    // A sleep of 100 us must not become 150: the default slack is 50 us. A refusal costs only precision.
    let _ = rustix::thread::set_current_timer_slack(std::num::NonZeroU64::new(1_000));
    let started_unix_s = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_secs());
    let disk = cluster.folder.map(look_at_disk).transpose().map_err(BenchError::Disk)?;
    let mut systems = Vec::new();
    for name in args.systems() {
        let mut system = SystemRounds::new(name, args, more, cluster)?;
        let is_there = |folder| name == TargetName::Ringraft || system.sampler.is_on_disk_of(folder);
        system.disk = disk.as_ref().filter(|_| cluster.folder.is_some_and(is_there));
        system.watch_nodes = watch_nodes.filter(|_| name == TargetName::Ringraft).map(|watch| watch as _);
        systems.push(system);
    }
    // Report an unreachable rival before spending time on the other systems.
    for rival in systems.iter().skip(1) {
        rival.connect(0, MonotonicClock::start())?;
    }
    for _ in 0..args.repeat {
        for system in &mut systems {
            if !signals.stop.load(Ordering::Relaxed) {
                system.round(args.load(), MonotonicClock::start(), signals)?;
            }
        }
    }
    let interrupted = signals.stop.load(Ordering::Relaxed);
    // After inserts the caller needs the result, to know which keys to delete.
    let is_untouched =
        |system: &SystemRounds<'_>| system.recording.total.operations() == 0 && system.first_new_key == args.keys;
    if interrupted && systems.iter().all(is_untouched) {
        return Err(BenchError::Interrupted);
    }
    let report = assemble(args, &mut systems, started_unix_s, interrupted);
    let keys_written = systems[0].first_new_key;
    Ok(Ended { report, recordings: systems.into_iter().map(|system| system.recording).collect(), keys_written })
}

/// Probes a folder's disk while the cluster is idle.
fn look_at_disk(folder: &Path) -> std::io::Result<(Scratch, BareReport)> {
    let scratch = machine::scratch(folder)?;
    let bare = machine::bare(&scratch)?;
    Ok((scratch, bare))
}

/// A run of one system with every operation recorded individually.
pub struct Sampled {
    /// Its figures.
    pub report: SystemReport,
    /// Its histograms.
    pub recorder: Recorder,
    /// Its operations, in the order in which they ended.
    pub samples: Vec<samples::OperationSample>,
    /// Start of the window, by the given clock.
    pub window_start_ns: u64,
    /// The devices that hold the servers' files.
    pub devices: BTreeSet<DeviceNumber>,
}

/// Runs one round of one system and records every operation, timed by `clock`. Sets `begun` when the window begins, and
/// ends early when `stop` becomes true.
pub fn run_sampled(
    args: &BenchArgs,
    servers: &[ServerProcess],
    endpoints: &[String],
    clock: MonotonicClock,
    signals: RunSignals<'_>,
) -> Result<Sampled, BenchError> {
    args.validate()?;
    let _ = rustix::thread::set_current_timer_slack(std::num::NonZeroU64::new(1_000));
    let (more, cluster) = (RunArgs::default(), ClusterUnderLoad { servers, endpoints, ..ClusterUnderLoad::default() });
    let mut system = SystemRounds::new(args.target, args, &more, &cluster)?;
    system.round(LoadSpec { samples_max: samples::SAMPLES_MAX, ..args.load() }, clock, signals)?;
    let (report, devices) = (system.report(), system.sampler.devices().clone());
    let outcome = system.rounds.pop().ok_or(BenchError::Interrupted)?.outcome;
    let (samples, window_start_ns) = (outcome.samples, outcome.window_start_ns);
    Ok(Sampled { report, recorder: system.recording.total, samples, window_start_ns, devices })
}

fn assemble(args: &BenchArgs, systems: &mut [SystemRounds<'_>], started_unix_s: u64, interrupted: bool) -> BenchReport {
    let mut reports: Vec<SystemReport> = systems.iter_mut().map(SystemRounds::report).collect();
    let rivals = reports.split_off(1);
    let system = reports.remove(0);
    let devices = systems.iter().flat_map(|system| system.sampler.devices().iter().copied()).collect();
    BenchReport {
        ratios: rivals.iter().map(|rival| report::ratio(&system, rival)).collect(),
        rivals,
        system,
        floor: None,
        run: RunFacts {
            version: env!("CARGO_PKG_VERSION"),
            started_unix_s,
            command: std::env::args().collect(),
            keys: args.keys,
            distribution: args.distribution,
            read_percent: args.read_percent,
            deletes: args.deletes,
            seed: args.seed,
            warmup_s: args.warmup.as_secs_f64(),
            repeat: args.repeat,
            preloaded: args.preloads(),
            wake_us: args.wake.as_secs_f64() * 1e6,
            steal_ordered_percent: args.steal,
            steal_seed: args.steal.map(|_| args.steal_seed),
            interrupted,
        },
        host: host::facts(&devices),
    }
}
