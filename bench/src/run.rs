//! One run: connects to each system in turn, loads it, and produces the report and its files.
//!
//! Only one system is loaded at a time. With several rounds the systems alternate, because a machine's speed drifts
//! over minutes and only adjacent rounds are comparable.

mod error;

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::{SystemTime, UNIX_EPOCH};

use ringraft_client::listed;

pub use self::error::BenchError;
use crate::arguments::{BenchArgs, Protocol, TargetName};
use crate::clock::MonotonicClock;
use crate::driver::{Driver, LoadSpec};
use crate::machine::{self, BareReport, CountFlushes, Watched};
use crate::plot::Series;
use crate::progress::RunObserver;
use crate::recorder::Recorder;
use crate::report::{self, BenchReport, Deployment, MeasuredRound, RunFacts, SystemReport};
use crate::scratch::Scratch;
use crate::steal::{self, StealThreads};
use crate::steps::{self, AskTimes};
use crate::system::{DeviceNumber, Sampler, ServerProcess, listening_processes};
use crate::targets::etcd::{EtcdApi, EtcdTarget};
use crate::targets::redis::RedisTarget;
use crate::targets::ringraft::RingraftTarget;
use crate::targets::ringraft_grpc::{RingraftApi, RingraftGrpcTarget};
use crate::targets::ringraft_http::RingraftHttpTarget;
use crate::targets::{LoadTarget, TargetError, TargetFacts};
use crate::workload::{OperationKind, Workload, WorkloadOptions};
use crate::{hgrm, host, plot, samples, table};

/// The report in the folder of `--output`.
const REPORT: &str = "report.json";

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

/// One system over all rounds.
struct System<'a> {
    name: TargetName,
    endpoints: Vec<String>,
    /// Asks its nodes how often they flushed their logs.
    count_flushes: Option<&'a CountFlushes<'a>>,
    ask_times: Option<&'a AskTimes<'a>>,
    /// The probe file on the system's disk, and the baseline from before the load.
    disk: Option<&'a (Scratch, BareReport)>,
    sampler: Sampler,
    /// The processes were auto-detected, so their number must be checked against the system's node count.
    is_guessed: bool,
    /// Why the figures of its processes are missing.
    uncounted: Option<String>,
    facts: TargetFacts,
    rounds: Vec<MeasuredRound>,
    total: Recorder,
    preloaded: bool,
}

/// A finished run: its report and the data for the `--output` files.
pub struct Ended {
    /// Its figures.
    pub report: BenchReport,
    /// The histograms of each system.
    totals: Vec<(TargetName, Recorder)>,
}

impl Ended {
    /// Writes the files of `--output`.
    pub fn write(&self, folder: &Path) -> Result<(), BenchError> {
        write_files(folder, &self.report, &self.totals)
    }

    /// Prints the report on standard output, as one JSON object or as a table.
    pub fn print(&self, json: bool) -> std::io::Result<()> {
        use std::io::Write as _;
        let mut out = std::io::stdout().lock();
        if json {
            writeln!(out, "{}", self.report.to_json())?;
        } else {
            writeln!(out, "{}", table::format(&self.report))?;
        }
        out.flush()
    }
}

/// Creates the `--output` folder before the run. Fails if it already holds a report.
pub fn prepare_output(folder: &Path) -> Result<(), BenchError> {
    let error = |source| BenchError::Output { path: folder.display().to_string(), source };
    fs::create_dir_all(folder).map_err(error)?;
    let path = folder.join(REPORT);
    if path.try_exists().map_err(error)? {
        return Err(BenchError::Exists { path: path.display().to_string() });
    }
    Ok(())
}

/// Checks in advance that the process has the privileges that the flags need.
pub fn check_rights(args: &BenchArgs) -> Result<(), BenchError> {
    if args.steal.is_some() { steal::check().map_err(BenchError::Steal) } else { Ok(()) }
}

/// Runs the load that the flags describe. `servers` are the processes of the ringraft cluster and `endpoints` its
/// addresses, as in [`ClusterUnderLoad`]. Call [`Ended::write`] to write the output files.
pub fn run(args: &BenchArgs, servers: &[ServerProcess], endpoints: &[String]) -> Result<Ended, BenchError> {
    run_until(
        args,
        &ClusterUnderLoad { servers, endpoints, ..ClusterUnderLoad::default() },
        RunSignals { begun: &AtomicBool::new(false), stop: &AtomicBool::new(false) },
    )
}

/// Like [`run`], but sets `begun` when the first window begins, and ends early with a partial report when `stop`
/// becomes true.
pub fn run_until(
    args: &BenchArgs,
    cluster: &ClusterUnderLoad<'_>,
    signals: RunSignals<'_>,
) -> Result<Ended, BenchError> {
    args.validate()?;
    check_rights(args)?;
    // A sleep of 100 us must not become 150: the default slack is 50 us. A refusal costs only precision.
    let _ = rustix::thread::set_current_timer_slack(std::num::NonZeroU64::new(1_000));
    let started_unix_s = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_secs());
    let disk = cluster.folder.map(look_at_disk).transpose().map_err(BenchError::Disk)?;
    let mut systems = Vec::new();
    for name in args.systems() {
        let mut system = System::new(name, args, cluster)?;
        let is_there = |folder| name == TargetName::Ringraft || system.sampler.is_on_disk_of(folder);
        system.disk = disk.as_ref().filter(|_| cluster.folder.is_some_and(is_there));
        systems.push(system);
    }
    // Report an unreachable rival before spending time on the other systems.
    for rival in systems.iter().skip(1) {
        let connected = rival.connect(args, MonotonicClock::start());
        connected.map_err(|source| BenchError::Target { system: rival.name.name(), source })?;
    }
    for round in 0..args.repeat {
        for system in &mut systems {
            if !signals.stop.load(Ordering::Relaxed) {
                let measured = system.round(args, args.load(), round, MonotonicClock::start(), signals);
                measured.map_err(|error| error.of(system.name))?;
            }
        }
    }
    let interrupted = signals.stop.load(Ordering::Relaxed);
    if interrupted && systems.iter().all(|system| system.total.operations() == 0) {
        return Err(BenchError::Interrupted);
    }
    let report = assemble(args, &systems, started_unix_s, interrupted);
    Ok(Ended { report, totals: systems.into_iter().map(|system| (system.name, system.total)).collect() })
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
    let mut system =
        System::new(args.target, args, &ClusterUnderLoad { servers, endpoints, ..ClusterUnderLoad::default() })?;
    let load = LoadSpec { samples_max: samples::SAMPLES_MAX, ..args.load() };
    system.round(args, load, 0, clock, signals).map_err(|error| error.of(system.name))?;
    let report = system.report(args);
    let outcome = system.rounds.pop().ok_or(BenchError::Interrupted)?.outcome;
    let (samples, window_start_ns) = (outcome.samples, outcome.window_start_ns);
    Ok(Sampled { report, recorder: system.total, samples, window_start_ns, devices: system.sampler.devices().clone() })
}

/// An error before it is known which system it belongs to.
enum RoundError {
    Target(TargetError),
    Preload { written: u64, failures: usize, first: &'static str },
    Steal(std::io::Error),
}

impl From<TargetError> for RoundError {
    fn from(error: TargetError) -> Self {
        Self::Target(error)
    }
}

impl RoundError {
    fn of(self, name: TargetName) -> BenchError {
        let system = name.name();
        match self {
            Self::Target(source) => BenchError::Target { system, source },
            Self::Steal(source) => BenchError::Steal(source),
            Self::Preload { written, failures, first } => BenchError::Preload { system, written, failures, first },
        }
    }
}

impl<'a> System<'a> {
    fn new(name: TargetName, args: &BenchArgs, cluster: &ClusterUnderLoad<'a>) -> Result<Self, BenchError> {
        let (servers, endpoints) = (cluster.servers, cluster.endpoints);
        let endpoints = match name {
            TargetName::Ringraft if endpoints.is_empty() => args.endpoints.clone(),
            TargetName::Ringraft => endpoints.to_vec(),
            TargetName::Etcd => args.etcd.clone(),
            TargetName::Redis => args.redis.iter().cloned().collect(),
            TargetName::Valkey => args.valkey.iter().cloned().collect(),
        };
        let endpoints = listed(&endpoints);
        if endpoints.is_empty() {
            return Err(BenchError::NoEndpoints);
        }
        let is_guessed = name != TargetName::Ringraft || servers.is_empty();
        let servers = if is_guessed { listening_processes(&addresses(&endpoints)) } else { servers.to_vec() };
        Ok(Self {
            name,
            endpoints,
            count_flushes: cluster.count_flushes.filter(|_| name == TargetName::Ringraft),
            ask_times: cluster.ask_times.filter(|_| name == TargetName::Ringraft),
            disk: None,
            sampler: Sampler::new(&servers),
            is_guessed,
            uncounted: None,
            facts: TargetFacts::default(),
            rounds: Vec::new(),
            total: Recorder::new(),
            preloaded: false,
        })
    }

    fn connect(&self, args: &BenchArgs, clock: MonotonicClock) -> Result<Box<dyn LoadTarget>, TargetError> {
        let (endpoints, connections) = (&self.endpoints, args.connections as usize);
        Ok(match self.name {
            TargetName::Ringraft => return connect_ringraft(args, endpoints, clock),
            TargetName::Etcd => Box::new(EtcdTarget::connect(EtcdApi, endpoints, connections, args.timeout, clock)?),
            TargetName::Redis | TargetName::Valkey => {
                Box::new(RedisTarget::connect(&endpoints[0], connections, clock)?)
            }
        })
    }

    /// Connects, preloads if that has not been done, and runs warm-up, window and drain.
    fn round(
        &mut self,
        args: &BenchArgs,
        load: LoadSpec,
        round: u32,
        clock: MonotonicClock,
        signals: RunSignals<'_>,
    ) -> Result<(), RoundError> {
        let mut target = self.connect(args, clock)?;
        if self.is_guessed
            && let Err(reason) = check_all_found(self.sampler.servers().len(), target.facts().nodes)
        {
            self.sampler = Sampler::new(&[]);
            self.uncounted = Some(reason);
        }
        let seed = args.seed.wrapping_add(u64::from(round) << 32);
        let mut workload = Workload::new(WorkloadOptions { seed, ..args.workload() });
        let label = self.name.name();
        // With deletes, preload again to restore the keys that the previous round removed.
        if args.preloads() && (args.deletes || !self.preloaded) {
            self.preload(args, target.as_mut(), &mut workload, &clock, signals.stop)?;
        }
        let mut observer = self.observer(args, label.to_owned());
        observer.begun = Some(signals.begun);
        let load = LoadSpec { writes_max: self.ask_times.map_or(0, |_| steps::WRITES_MAX), ..load };
        let steal_threads = args.steal.map(|percent| StealThreads::start(percent, args.steal_seed)).transpose();
        let steal_threads = steal_threads.map_err(RoundError::Steal)?;
        let (outcome, watched) = self.watched(&clock, &mut observer, |observer| {
            Driver::new(target.as_mut(), &clock, &mut workload, load).run(observer, signals.stop)
        });
        drop(steal_threads);
        let outcome = outcome?;
        let (before, after) = (observer.before.take(), observer.after.take());
        let watched = watched.map(|seen| seen.within(outcome.window_start_ns, outcome.window_ns));
        self.facts = target.facts();
        self.facts.warnings.extend(self.uncounted.clone());
        self.total.merge(&outcome.recorder);
        let traced = self.ask_times.filter(|_| !outcome.writes.is_empty());
        let traced = traced.map(|ask| steps::join(&outcome.writes, &ask(), steps::clock_began_ns(&clock)));
        self.rounds.push(MeasuredRound { outcome, before, after, watched, traced: traced.unwrap_or_default() });
        Ok(())
    }

    /// Runs a load, and samples the machine meanwhile if the servers are local.
    fn watched<T>(
        &self,
        clock: &MonotonicClock,
        observer: &mut RunObserver<'_>,
        load: impl FnOnce(&mut RunObserver<'_>) -> T,
    ) -> (T, Option<Watched>) {
        if self.sampler.servers().is_empty() {
            return (load(observer), None);
        }
        let (edge, edges) = mpsc::channel();
        observer.edge = Some(edge);
        let (scratch, count_flushes) = (self.disk.map(|(scratch, _)| scratch), self.count_flushes);
        thread::scope(|scope| {
            let watching = scope.spawn(move || machine::watch(clock, scratch, count_flushes, &edges));
            let ends = EndsWatch(observer);
            let loaded = load(ends.0);
            drop(ends);
            (loaded, watching.join().ok())
        })
    }

    fn observer(&self, args: &BenchArgs, label: String) -> RunObserver<'_> {
        use std::io::IsTerminal as _;
        RunObserver::new(&self.sampler, label, args.progress || std::io::stderr().is_terminal())
    }

    fn preload(
        &mut self,
        args: &BenchArgs,
        target: &mut dyn LoadTarget,
        workload: &mut Workload,
        clock: &MonotonicClock,
        stop: &AtomicBool,
    ) -> Result<(), RoundError> {
        let mut observer = self.observer(args, format!("{} preload", self.name.name()));
        let preload = Driver::new(target, clock, workload, args.preload_load()).preload(&mut observer, stop)?;
        if let Some(first) = preload.failures.first() {
            let (written, failures) = (preload.written, preload.failures.len());
            return Err(RoundError::Preload { written, failures, first: first.name() });
        }
        self.preloaded = true;
        Ok(())
    }

    fn report(&self, args: &BenchArgs) -> SystemReport {
        let place = Deployment { servers: self.sampler.servers(), before_load: self.disk.map(|(_, bare)| *bare) };
        report::system_report(self.name, args, self.facts.clone(), place, &self.rounds, &self.total)
    }
}

/// Stops the sampling thread on drop. This must also happen on a panic, because the scope joins that thread.
struct EndsWatch<'a, 'b>(&'a mut RunObserver<'b>);

impl Drop for EndsWatch<'_, '_> {
    fn drop(&mut self) {
        self.0.edge = None;
    }
}

fn connect_ringraft(
    args: &BenchArgs,
    endpoints: &[String],
    clock: MonotonicClock,
) -> Result<Box<dyn LoadTarget>, TargetError> {
    let (connections, consistency) = (args.connections as usize, args.read_consistency);
    Ok(match args.protocol {
        Protocol::Native => {
            Box::new(RingraftTarget::connect(endpoints, connections, consistency, args.timeout, &args.tls, clock)?)
        }
        Protocol::Http => Box::new(RingraftHttpTarget::connect(endpoints, connections, consistency, clock)?),
        Protocol::Grpc => {
            let api = RingraftApi { consistency };
            Box::new(RingraftGrpcTarget::connect(api, endpoints, connections, args.timeout, clock)?)
        }
        Protocol::Redis => Box::new(RedisTarget::connect_to_leader(endpoints, connections, clock)?),
    })
}

/// Checks that one process was found per node, since partial figures would mislead. Zero means remote servers.
fn check_all_found(found: usize, nodes: usize) -> Result<(), String> {
    if found == 0 || found == nodes {
        return Ok(());
    }
    let what = "CPU, memory and writes of the servers are not counted";
    Err(match nodes {
        0 => format!("{what}: the system does not say how many nodes it has"),
        _ => format!(
            "{what}: {found} local processes listen at the addresses given, of {nodes} nodes; give all addresses"
        ),
    })
}

/// Resolves addresses or URLs, skipping those that fail.
fn addresses(endpoints: &[String]) -> Vec<SocketAddr> {
    let plain = endpoints.iter().map(|endpoint| endpoint.rsplit_once("://").map_or(endpoint.as_str(), |(_, a)| a));
    plain.filter_map(|address| crate::targets::socket::resolve(address.trim_end_matches('/')).ok()).collect()
}

fn assemble(args: &BenchArgs, systems: &[System<'_>], started_unix_s: u64, interrupted: bool) -> BenchReport {
    let mut reports: Vec<SystemReport> = systems.iter().map(|system| system.report(args)).collect();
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

/// `report.json`, `SYSTEM-KIND.hgrm` (from intended start), `SYSTEM-KIND-service.hgrm`, `latency.svg`.
fn write_files(folder: &Path, report: &BenchReport, totals: &[(TargetName, Recorder)]) -> Result<(), BenchError> {
    let write = |name: &str, text: &str| {
        let path = folder.join(name);
        fs::write(&path, text).map_err(|source| BenchError::Output { path: path.display().to_string(), source })
    };
    write(REPORT, &(report.to_json() + "\n"))?;
    let mut series = Vec::new();
    for (name, total) in totals {
        for (kind, kind_name) in OperationKind::NAMED {
            let recorder = total.kind(kind);
            if recorder.response.is_empty() {
                continue;
            }
            let name = name.name();
            write(&format!("{name}-{kind_name}.hgrm"), &hgrm::format(&recorder.response))?;
            write(&format!("{name}-{kind_name}-service.hgrm"), &hgrm::format(&recorder.service))?;
            series.push(Series { name: format!("{name} {kind_name}"), histogram: &recorder.response });
        }
    }
    let first = &report.system;
    let load = match first.mode {
        "open" => format!("open loop, {:.0} ops/s", first.offered_ops_s),
        _ => format!("closed loop, {} clients x {}", first.clients, first.pipeline),
    };
    write("latency.svg", &plot::svg(&format!("{load}, {} B values", first.value_bytes), &series)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_are_counted_only_when_all_were_found() {
        assert!(check_all_found(3, 3).is_ok() && check_all_found(1, 1).is_ok());
        assert!(check_all_found(0, 3).is_ok(), "they run elsewhere");
        for (found, nodes) in [(1, 3), (2, 3), (4, 3), (1, 0)] {
            assert!(
                check_all_found(found, nodes).is_err_and(|reason| reason.contains("not counted")),
                "{found}, {nodes}"
            );
        }
    }

    #[test]
    fn a_report_that_is_there_already_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let output = folder.path().join("a/b");
        prepare_output(&output).unwrap();
        prepare_output(&output).unwrap();
        fs::write(output.join("report.json"), "kept").unwrap();
        let error = prepare_output(&output).unwrap_err().to_string();
        assert!(error.contains("report.json exists already"), "{error}");
        assert_eq!(fs::read_to_string(output.join("report.json")).unwrap(), "kept");
        assert!(prepare_output(&output.join("report.json")).is_err(), "no folder");
    }
}
