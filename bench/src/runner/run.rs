//! One run: connects to each system in turn, loads it, and produces the report and its files.
//!
//! Only one system is loaded at a time. With several rounds the systems alternate, because a machine's speed drifts
//! over minutes and only adjacent rounds are comparable.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use ringraft_load::clock::MonotonicClock;
use ringraft_load::nodes::WatchNodes;

use super::command_line::Arguments;
use super::hidden::hidden_words;
use super::rounds::{Asking, SystemRounds};
use super::sizing;
use crate::flags::{BenchArgs, TargetName};
use crate::reporting::ended::Ended;
use crate::reporting::error::BenchError;
use crate::reporting::report::{self, BenchReport, RunFacts, SystemReport};
use crate::turns::in_turns;
use crate::watch::cluster::{Cluster, Layout, flushes_by_node, watch};
use crate::watch::machine::{self, BareReport, CountFlushes};
use crate::watch::scratch::Scratch;
use crate::watch::{host, steal};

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

/// Runs the load that the arguments describe, timed by `clock`. Call [`Ended::write`] to write the output files.
pub fn measure(
    arguments: &Arguments,
    cluster: &Cluster,
    clock: MonotonicClock,
    signals: RunSignals<'_>,
) -> Result<Ended, BenchError> {
    let mut arguments = arguments.clone();
    arguments.bench = arguments.with_implied();
    let args = &arguments;
    args.check_runnable()?;
    check_rights(args)?;
    // A sleep of 100 us must not become 150: the default slack is 50 us. A refusal costs only precision.
    let _ = rustix::thread::set_current_timer_slack(std::num::NonZeroU64::new(1_000));
    let started_unix_s = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_secs());
    let disk = cluster.dir.as_deref().map(measure_disk).transpose().map_err(BenchError::Disk)?;

    let (watched, tls) = (&cluster.watched, &args.tls);
    let news: &WatchNodes<'_> = &|clock, stop, report_news| watch(watched, tls, clock, stop, report_news);
    let flushes: &CountFlushes<'_> = &|| flushes_by_node(watched, tls);
    let news = (!watched.is_empty()).then_some(news);
    let flushes = (news.is_some() && !cluster.servers.is_empty()).then_some(flushes);
    let asking = Asking { news, flushes };

    // The load is sized once, so that all rounds have the same.
    let layout = Layout::ask(&cluster.watched, &args.tls);
    let loads = load_of_each_system(args, layout);

    let mut systems = Vec::new();
    for (name, load) in &loads {
        let name = *name;
        let mut system = SystemRounds::new(name, load, cluster, layout, asking)?;
        let is_there = |dir| name == TargetName::Ringraft || system.sampler.is_on_disk_of(dir);
        system.disk = disk.as_ref().filter(|_| cluster.dir.as_deref().is_some_and(is_there));
        systems.push(system);
    }
    // Report an unreachable rival before spending time on the other systems.
    for rival in systems.iter().skip(1) {
        rival.connect(0, clock)?;
    }
    in_turns(systems.len(), args.repeat, |_, index| {
        if signals.stop.load(Ordering::Relaxed) {
            Ok(())
        } else {
            systems[index].round(clock, signals.begun, signals.stop)
        }
    })?;
    let interrupted = signals.stop.load(Ordering::Relaxed);
    if interrupted && !has_something_to_report(args, &systems) {
        return Err(BenchError::Interrupted);
    }

    let report = assemble(args, &systems, started_unix_s, interrupted);
    let last = systems[0].rounds.pop().map(|round| (round.outcome.samples, round.outcome.window_start_ns));
    let (samples, window_start_ns) = last.unwrap_or_default();
    Ok(Ended {
        report,
        samples,
        window_start_ns,
        conditions: args.fail_if.clone(),
        keys_written: systems[0].first_new_key,
        recordings: systems.into_iter().map(|system| system.recording).collect(),
    })
}

/// Whether a run that was stopped early still gets a report.
fn has_something_to_report(args: &Arguments, systems: &[SystemRounds<'_>]) -> bool {
    // After inserts the caller needs the result, to know which keys to delete.
    let is_touched =
        |system: &SystemRounds<'_>| system.recording.total.operations() > 0 || system.first_new_key != args.keys;

    // A caller that keeps samples may stop the load right after it begins, and still needs a report.
    let is_wanted = args.keeps_samples && !systems[0].rounds.is_empty();
    is_wanted || systems.iter().any(is_touched)
}

/// The systems of a run with their arguments. Without a `layout`, the flags keep their defaults.
fn load_of_each_system(args: &Arguments, layout: Option<Layout>) -> Vec<(TargetName, Arguments)> {
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32);
    let load_of = |system| match layout {
        Some(layout) => sizing::fitted(args, system, layout, cores),
        None => args.clone(),
    };
    args.systems().into_iter().map(|system| (system, load_of(system))).collect()
}

/// Probes a directory's disk while the cluster is idle.
fn measure_disk(dir: &Path) -> std::io::Result<(Scratch, BareReport)> {
    let scratch = machine::scratch(dir)?;
    let bare = machine::bare(&scratch)?;
    Ok((scratch, bare))
}

fn assemble(args: &Arguments, systems: &[SystemRounds<'_>], started_unix_s: u64, interrupted: bool) -> BenchReport {
    let mut reports: Vec<SystemReport> = systems.iter().map(SystemRounds::report).collect();
    let rivals = reports.split_off(1);
    let mut system = reports.remove(0);
    system.warnings.extend(args.warnings.iter().cloned());
    let devices = systems.iter().flat_map(|system| system.sampler.devices().iter().copied()).collect();
    BenchReport {
        ratios: rivals.iter().map(|rival| report::ratio(&system, rival)).collect(),
        rivals,
        system,
        floor: None,
        run: run_facts(args, started_unix_s, interrupted),
        host: host::facts(&devices),
    }
}

pub(crate) fn run_facts(args: &BenchArgs, started_unix_s: u64, interrupted: bool) -> RunFacts {
    RunFacts {
        version: env!("CARGO_PKG_VERSION"),
        started_unix_s,
        command: hidden_words(&Vec::from_iter(std::env::args_os().map(|word| word.to_string_lossy().into_owned()))),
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
    }
}
