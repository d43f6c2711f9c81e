//! What releases export and the product does not use. It forwards to the runner and the report.

pub mod verdict;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::clock::MonotonicClock;
use crate::load::arguments::{BenchArgs, TargetName};
use crate::load::recorder::Recorder;
use crate::load::samples;
use crate::reporting::ended::Ended;
use crate::reporting::error::BenchError;
use crate::reporting::findings::{Findings, JudgedReport};
use crate::reporting::report::{BenchReport, Deployment, MeasuredRound, SystemReport, of_system};
use crate::reporting::table::format_judged;
use crate::runner::command_line::Arguments;
use crate::runner::rounds::Asking;
use crate::runner::run::{RunSignals, measure, measure_asking};
use crate::runner::run_arguments::RunArgs;
use crate::targets::TargetFacts;
use crate::targets::operation::OperationKind;
use crate::watch::cluster::Cluster;
use crate::watch::machine::CountFlushes;
use crate::watch::nodes::{NodeNews, WatchNodes};
use crate::watch::steps::{self, AskTimes};
use crate::watch::system::{DeviceNumber, ServerProcess};

/// How often [`ClusterUnderLoad::ask_times`] is called.
const ASK_EVERY: Duration = Duration::from_millis(250);

/// The caller's description of the ringraft cluster under test.
#[derive(Clone, Copy, Default)]
pub struct ClusterUnderLoad<'a> {
    /// The processes whose CPU, memory and writes are counted. If empty, the local listeners at the endpoints are used,
    /// provided that they cover all nodes.
    pub servers: &'a [ServerProcess],
    /// Its addresses.
    pub endpoints: &'a [String],
    /// A writable directory on the cluster's data disk, for the disk probe.
    pub folder: Option<&'a Path>,
    /// Asks the nodes how often they flushed their logs.
    pub count_flushes: Option<&'a CountFlushes<'a>>,
    /// Fetches the stage timestamps of the latest log entries. The nodes must run on this machine.
    pub ask_times: Option<&'a AskTimes<'a>>,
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

/// Runs the load that the flags describe. `servers` are the processes of the ringraft cluster and `endpoints` its
/// addresses, as in [`ClusterUnderLoad`]. Call [`Ended::write`] to write the output files.
pub fn run(args: &BenchArgs, servers: &[ServerProcess], endpoints: &[String]) -> Result<Ended, BenchError> {
    let cluster = ClusterUnderLoad { servers, endpoints, ..ClusterUnderLoad::default() };
    run_until(args, &cluster, RunSignals { begun: &AtomicBool::new(false), stop: &AtomicBool::new(false) })
}

/// Like [`run`], but sets `begun` when the first window begins, and ends early with a partial report when `stop`
/// becomes true.
pub fn run_until(
    args: &BenchArgs,
    cluster: &ClusterUnderLoad<'_>,
    signals: RunSignals<'_>,
) -> Result<Ended, BenchError> {
    run_with(args, &RunArgs::default(), cluster, None, signals)
}

/// Like [`run_until`], with the further flags, which must have passed [`RunArgs::validate`]. `watch_nodes` brings the
/// events, costs and steps of a ringraft cluster.
pub fn run_with(
    args: &BenchArgs,
    run: &RunArgs,
    cluster: &ClusterUnderLoad<'_>,
    watch_nodes: Option<&WatchNodes<'_>>,
    signals: RunSignals<'_>,
) -> Result<Ended, BenchError> {
    let asked: &WatchNodes<'_> = &|_, stop, report_news| {
        let mut is_last = false;
        while !is_last {
            std::thread::sleep(ASK_EVERY);
            is_last = stop.load(Ordering::Relaxed);
            let times = cluster.ask_times.into_iter().flat_map(|ask| ask());
            times.for_each(|(node, entries)| report_news(NodeNews::Times { node, entries }));
        }
    };
    let both: &WatchNodes<'_> = &|clock, stop, report_news| {
        std::thread::scope(|scope| {
            scope.spawn(|| cluster.ask_times.map(|_| asked(clock, stop, report_news)));
            watch_nodes.inspect(|watch| watch(clock, stop, report_news));
        });
    };
    let news = (watch_nodes.is_some() || cluster.ask_times.is_some()).then_some(both);
    let asking = Asking { news, flushes: cluster.count_flushes };
    let target = Cluster { dir: cluster.folder.map(Path::to_owned), ..cluster_of(cluster.servers, cluster.endpoints) };
    measure_asking(&Arguments::of(args.clone(), run.clone()), &target, asking, MonotonicClock::start(), signals)
}

fn cluster_of(servers: &[ServerProcess], endpoints: &[String]) -> Cluster {
    Cluster { servers: servers.to_vec(), endpoints: endpoints.to_vec(), ..Cluster::default() }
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
    let mut alone = BenchArgs { repeat: 1, ..args.clone() };
    alone.etcd.retain(|_| args.target == TargetName::Etcd);
    alone.redis.take_if(|_| args.target != TargetName::Redis);
    alone.valkey.take_if(|_| args.target != TargetName::Valkey);
    let mut arguments = Arguments::of(alone, RunArgs::default());
    arguments.keeps_samples = true;
    let Ended { report, mut recordings, samples, window_start_ns, devices, .. } =
        measure(&arguments, &cluster_of(servers, endpoints), clock, signals)?;
    Ok(Sampled { report: report.system, recorder: recordings.remove(0).total, samples, window_start_ns, devices })
}

/// Makes the figures of one system; `total` is the sum of the rounds' recorders.
#[must_use]
pub fn system_report(
    target: TargetName,
    args: &BenchArgs,
    facts: TargetFacts,
    deployment: Deployment<'_>,
    rounds: &[MeasuredRound],
    total: &Recorder,
) -> SystemReport {
    let mut report = of_system(target, args, facts, deployment, rounds, total);
    report.steps = steps::report(rounds.iter().flat_map(|round| round.traced.clone()).collect());
    let tail = verdict::Tail {
        latency: &report.latency_us,
        is_open_loop: report.mode == "open",
        steal_percent: report.steal_percent,
        steal_ordered_percent: args.steal,
        slowest_waited_for: report.steps.as_ref().and_then(steps::slowest_waited_for),
    };
    if let Some(machine) = &mut report.machine {
        machine.verdict = verdict::verdict(&tail, machine);
    }
    report
}

/// Formats a report.
#[must_use]
pub fn format(report: &BenchReport) -> String {
    let systems = std::iter::once(&report.system).chain(&report.rivals);
    let verdicts = systems.map(|system| system.machine.iter().filter_map(|machine| machine.verdict.clone()).collect());
    let findings: Vec<Findings> = verdicts.map(|verdict| Findings { verdict, ..Findings::default() }).collect();
    format_judged(&JudgedReport::new(report, |index| &findings[index]))
}

impl OperationKind {
    /// All kinds with their names in reports.
    pub const NAMED: [(Self, &'static str); 3] = [(Self::Put, "put"), (Self::Get, "get"), (Self::Delete, "delete")];
}
