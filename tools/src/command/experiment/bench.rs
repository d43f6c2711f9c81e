//! `ringraft bench`: puts load on a cluster and reports the results. Starts a temporary cluster if none is given.
//!
//! Invariant: the measurements are printed even if a later step fails.

use std::io::IsTerminal as _;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Error, Result, ensure};
use clap::{Args, Subcommand};
use ringraft_bench::{
    Arguments, Cluster, Ended, FailCondition, Floor, LocalRun, Protocol, RunSignals, SHARDS_MAX, TargetName,
};
use ringraft_client::tokio::Client;
use ringraft_client::{Options, RangeQuery};
use ringraft_load::clock::MonotonicClock;
use ringraft_load::targets::operation::KEY_PREFIX;
use ringraft_load::workload::number_of;
use ringraft_tools::local_cluster::{Http, LocalCluster, Shape};
use ringraft_tools::{admin, credentials, greeting, output};

use super::suite::{self, Name, Suite};
use super::sweep::{self, Sweep};
use super::testbed::{self, Testbed, measure_secured, once};
use super::turns::compare::{self, Compare};
use super::turns::{self, Turns};
use super::unused_flags::{self, RunKind};
use super::{interrupt, reports};
use crate::command::machine::doctor;
use crate::command::shared::client::runtime;
use crate::command::shared::outcome::{COMPARE_FAILED, CommandOutcome, SUCCESS, Usage};
use crate::command::shared::removal;

/// Loads a cluster, by default a temporary one of three nodes on this machine, and reports throughput and latency.
///
/// Exit code 0 only if every operation succeeded, 4 if --verify finds a violation, and otherwise 1.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Bench {
    #[command(subcommand)]
    further: Option<BenchCommand>,
    #[command(flatten)]
    pub(super) load: Arguments,
    /// Where to create the directory of the temporary cluster; must be on a real disk [default: the temporary
    /// directory, or the current directory if that one is in memory]
    #[arg(long, value_name = "DIR", help_heading = "Local cluster", conflicts_with = "endpoints")]
    pub(super) dir: Option<PathBuf>,
    /// Nodes of the temporary cluster
    #[arg(long, value_parser = ["1", "3", "5", "7"], default_value = "3", help_heading = "Local cluster")]
    nodes: String,
    /// Raft groups of the temporary cluster [default: one per shard]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=16_384), help_heading = "Local cluster")]
    groups: Option<u32>,
    /// Shards of each node of the temporary cluster, one core each
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=i64::from(SHARDS_MAX)), help_heading = "Local cluster")]
    shards: u16,
    /// Secure the temporary cluster: all connections use TLS
    #[arg(long, help_heading = "Local cluster", conflicts_with = "endpoints")]
    secure: bool,
    /// Run `grow` of the suite with this load: nodes join, leave and are replaced
    #[arg(long, help_heading = "Local cluster", conflicts_with_all = ["endpoints", "protocol", "commands", "closed", "etcd", "redis", "valkey", "nodes", "start_at"])]
    grow: bool,
    /// Run `outage` of the suite with this load: a follower is paused, and one is killed
    #[arg(long, help_heading = "Local cluster", conflicts_with_all = ["endpoints", "protocol", "commands", "closed", "etcd", "redis", "valkey", "grow", "start_at"])]
    outage: bool,
    /// Run `background` of the suite with this load: snapshots, a backup, a mass expiry, restarts
    #[arg(long, help_heading = "Local cluster", conflicts_with_all = ["endpoints", "protocol", "commands", "etcd", "redis", "valkey", "grow", "outage", "idle", "nodes", "start_at", "workload", "deletes", "operations"])]
    background: bool,
    /// With --background, the nodes run this ringraft binary, such as an older release [default: this one]
    #[arg(long, value_name = "FILE", help_heading = "Local cluster", requires = "background")]
    binary: Option<PathBuf>,
    /// Run `idle` of the suite: the processor time of idle groups, and how soon all have a leader
    #[arg(long, help_heading = "Local cluster", conflicts_with_all = ["endpoints", "protocol", "commands", "closed", "etcd", "redis", "valkey", "grow", "outage", "steal", "start_at", "threads", "verify", "workload", "fail_if"])]
    idle: bool,
    /// More arguments for every node of the temporary cluster, after `--`
    #[arg(last = true, value_name = "NODE ARGUMENTS")]
    node_arguments: Vec<String>,
}

#[derive(Debug, Subcommand)]
enum BenchCommand {
    Compare(Compare),
    Merge(Merge),
    Suite(Suite),
    Sweep(Sweep),
    Turns(Turns),
}

/// Makes one report from the --output directories of several generators that ran at the same time.
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  ringraft bench merge first second --output both
      one report of two runs that were given the same --start-at and an --output each")]
struct Merge {
    /// The --output directory of each generator
    #[arg(value_name = "DIR", required = true, num_args = 1..=1_000)]
    dirs: Vec<PathBuf>,
    /// Write the files of the merged report to this directory
    #[arg(long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Print the report as one JSON object
    #[arg(long)]
    json: bool,
    /// Exit with code 1 if a figure of the merged report meets this condition, such as 'p99>10ms'
    #[arg(long, value_name = "CONDITION")]
    fail_if: Vec<FailCondition>,
}

impl Bench {
    /// The benchmark of the suite that a flag names.
    fn benchmark(&self) -> Option<Name> {
        let flags = [
            (self.grow, Name::Grow),
            (self.outage, Name::Outage),
            (self.background, Name::Background),
            (self.idle, Name::Idle),
        ];
        flags.into_iter().find_map(|(is_given, name)| is_given.then_some(name))
    }

    /// The temporary cluster that this load asks for.
    pub(super) fn shape(&self) -> Result<Shape> {
        let protocol = self.load.protocol;
        let node_arguments = self.node_arguments.clone();
        Ok(Shape {
            nodes: self.nodes.parse()?,
            groups: self.groups.unwrap_or(u32::from(self.shards)),
            shards: self.shards,
            base_port: None,
            http: if matches!(protocol, Protocol::Native | Protocol::Redis) { Http::Off } else { Http::Free },
            hosts: Vec::new(),
            node_arguments,
            secure: self.secure,
        })
    }

    /// What decides how many cores a load on the temporary cluster uses.
    fn local_run(&self, load: &Arguments) -> Result<LocalRun> {
        // The prepared load differs from the flags if a workload file has set its rate.
        let has_own_rate = load.given.contains("rate") || load.rate != self.load.rate;

        Ok(LocalRun {
            nodes: self.nodes.parse()?,
            shards: self.shards.into(),
            groups: self.groups,
            has_default_rate: !load.closed && !has_own_rate,
        })
    }
}

pub(crate) fn run(arguments: &Bench) -> Result<CommandOutcome> {
    let stop = interrupt::stop_flag()?;
    match &arguments.further {
        Some(BenchCommand::Compare(compare)) => return compare::run(compare, &stop).map(CommandOutcome::of),
        Some(BenchCommand::Suite(suite)) => return suite::run(suite, &stop).map(CommandOutcome::of),
        Some(BenchCommand::Sweep(sweep)) => return sweep::run(sweep, &stop).map(|()| SUCCESS),
        Some(BenchCommand::Turns(turns)) => return turns::run(turns, &stop).map(|()| SUCCESS),
        Some(BenchCommand::Merge(merge)) => {
            let mut ended = ringraft_bench::merge(&merge.dirs)?;
            ended.conditions.clone_from(&merge.fail_if);
            merge.output.as_deref().map(ringraft_bench::prepare_output).transpose().map_err(once)?;
            return Ok(save_and_print(&ended, merge.output.as_deref(), merge.json, None));
        }
        None => {}
    }
    let benchmark = arguments.benchmark();
    let kind = match benchmark {
        Some(Name::Idle) => RunKind::Idle,
        Some(_) => RunKind::Steps,
        None => RunKind::Load,
    };
    let load = &prepared(arguments, kind)?;
    let start = || {
        if load.progress || std::io::stderr().is_terminal() {
            let nodes = if arguments.nodes == "1" { "node" } else { "nodes" };
            eprintln!("starting a temporary cluster of {} {nodes}", arguments.nodes);
        }
        Testbed::start(arguments.dir.as_deref(), arguments.binary.as_deref(), &arguments.shape()?, &stop)
    };
    if let Some(name) = benchmark {
        return suite::run_alone(name, load, start()?);
    }
    if let Some(dir) = &load.output {
        ringraft_bench::prepare_output(dir).map_err(once)?;
    }
    let (mut ended, trouble) =
        if load.needs_cluster() { in_own_cluster(load, start()?)? } else { in_cluster_of_others(load, &stop)? };

    // One request at a time gains nothing from more cores.
    if load.needs_cluster() && !load.is_one_at_a_time() {
        ended.name_unused_cores(arguments.local_run(load)?);
    }
    Ok(save_and_print(&ended, load.output.as_deref(), load.json, trouble.as_ref()))
}

/// Checks a load, and says what the user must know before it runs. The load of steps or of a profile is ended by its
/// caller, whatever a workload file says.
pub(super) fn prepared(bench: &Bench, kind: RunKind) -> Result<Arguments> {
    let mut load = bench.load.clone();
    if matches!(kind, RunKind::Steps | RunKind::Profile) {
        load.given.insert("duration".to_owned());
    }
    load.prepare().map_err(Usage::of)?;
    load.given.clone_from(&bench.load.given);
    load.warnings.extend(unused_flags::warnings(&load, kind));
    ringraft_bench::check_rights(&load)?;
    if load.needs_cluster() && std::env::var_os("RINGRAFT_ENDPOINTS").is_some_and(|value| !value.is_empty()) {
        let warning =
            "this measures a temporary cluster, not that of RINGRAFT_ENDPOINTS; only --endpoints names a running one";
        load.warnings.push(warning.to_owned());
    }
    load.warnings.extend(testbed::other_cluster(bench.dir.as_deref()).filter(|_| load.needs_cluster()));
    for rival in load.systems().into_iter().filter(|system| *system != TargetName::Ringraft) {
        eprintln!("ringraft: the load writes {} into {}. They stay there.", written_keys(&load), rival.name());
    }
    load.warnings.iter().for_each(|warning| eprintln!("ringraft: {warning}"));
    Ok(load)
}

fn written_keys(load: &Arguments) -> String {
    if load.commands.is_empty() {
        format!("keys that begin with {KEY_PREFIX}")
    } else {
        "whatever keys its commands write".to_owned()
    }
}

/// Saves and prints the report. It is printed even if saving fails.
fn save_and_print(ended: &Ended, dir: Option<&Path>, json: bool, trouble: Option<&Error>) -> CommandOutcome {
    let written = dir.map_or(Ok(()), |dir| ended.write(dir));
    // Print errors first: if the reader closes the pipe, printing the report ends this process.
    if let Err(error) = &written {
        eprintln!("ringraft: {error}");
    }
    if let Some(error) = trouble {
        eprintln!("ringraft: {error:#}");
    }
    let judged = ended.judge(&ended.conditions);
    output::checked(ended.print(json));
    let violations = if json && ended.has_violation() { ended.verification() } else { Vec::new() };
    judged.clone().err().into_iter().flatten().chain(violations).for_each(|line| eprintln!("ringraft: {line}"));
    if let (Some(dir), Ok(())) = (dir, &written) {
        reports::name_page(dir, "report.html");
    }
    if ended.has_violation() {
        COMPARE_FAILED
    } else {
        CommandOutcome::of(written.is_ok() && trouble.is_none() && judged.is_ok())
    }
}

/// Runs against an existing cluster and cleans up. Returns the result and any error after the run.
fn in_cluster_of_others(bench: &Arguments, stop: &AtomicBool) -> Result<(Ended, Option<Error>)> {
    let is_ringraft = bench.target == TargetName::Ringraft;
    let is_cleaned = bench.deletes_its_keys();
    // The addresses of the gateways do not speak the native protocol.
    let are_shards = matches!(bench.protocol, Protocol::Native | Protocol::Redis);
    if is_ringraft && are_shards && bench.endpoints.len() > 1 {
        greeting::greet(&bench.endpoints, None, admin::TIMEOUT)?;
    }
    if is_ringraft {
        let afterwards = if is_cleaned { "It deletes them afterwards" } else { "They stay there" };
        eprintln!("ringraft: the load writes {} into this cluster. {afterwards}.", written_keys(bench));
    }

    let mut load = bench.clone();
    load.place_keys(&mut rand::rng());
    let first_key = load.first_key;

    let endpoints = bench.endpoints.clone();
    let watched = if are_shards { endpoints.clone() } else { Vec::new() };
    let signals = RunSignals { begun: &AtomicBool::new(false), stop };
    let cluster = Cluster { endpoints, watched, ..Cluster::default() };
    let ended = measure_secured(load, &cluster, MonotonicClock::start(), signals);
    let keys = ended.as_ref().map_or(bench.keys, Ended::keys_written);
    let cleaned = if is_cleaned { remove_keys(&bench.endpoints, first_key..first_key + keys) } else { Ok(()) };
    let trouble =
        cleaned.context(format!("some keys of the load, which begin with {KEY_PREFIX}, are still there")).err();
    if let (Err(_), Some(trouble)) = (&ended, &trouble) {
        eprintln!("ringraft: if the load has begun, {trouble:#}");
    }
    Ok((ended?, trouble))
}

fn remove_keys(endpoints: &[String], numbers: Range<u64>) -> Result<()> {
    let is_own = |key: &[u8]| number_of(key).is_some_and(|number| numbers.contains(&number));
    let options = Options { tls: credentials::tls_of(endpoints), ..Options::default() };
    let (_, failed) = runtime()?.block_on(async {
        let client = Client::connect(endpoints, options).await?;
        removal::remove(&client, RangeQuery::prefix(KEY_PREFIX), is_own).await
    })?;
    ensure!(failed == 0, "{failed} deletes failed");
    Ok(())
}

/// Runs against a temporary cluster. Returns the result and any error after the run.
fn in_own_cluster(load: &Arguments, mut testbed: Testbed<'_>) -> Result<(Ended, Option<Error>)> {
    let (dir, count) = (testbed.dir.path().to_owned(), testbed.cluster.file().nodes.len() as u64);
    let floor_before = load.is_one_at_a_time().then(|| doctor::floor(&dir, count)).transpose()?;
    let mut ended = testbed.measure(load);
    let nodes_ended = report_ended(&mut testbed.cluster);
    let mut trouble = None;
    if let (Some(before), Ok(ended)) = (floor_before, &mut ended) {
        match doctor::floor(&dir, count) {
            Ok(after) => ended.report.floor = Some(Floor::mean(before, after)),
            Err(error) => trouble = Some(error.context("the floor was not measured")),
        }
    }
    let stopped = testbed.stop();
    let ended = ended.with_context(|| format!("the run gave no report{nodes_ended}"))?;
    Ok((ended, trouble.or(stopped.err())))
}

/// Reports nodes that exited during the run on standard error. Returns the text for use in an error message.
fn report_ended(cluster: &mut LocalCluster) -> String {
    let ids: Vec<u64> = cluster.file().nodes.iter().map(|node| node.id).collect();
    let mut text = String::new();
    for id in ids {
        if let Some(status) = cluster.exit_status(id) {
            text.push_str(&format!("\nnode {id} ended by itself ({status}){}", cluster.log_tail(id)));
        }
    }
    if !text.is_empty() {
        eprintln!("ringraft:{text}");
    }
    text
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};

    use super::*;

    fn parsed(words: &[&str]) -> Bench {
        let command = <Bench as Args>::augment_args(Command::new("bench")).no_binary_name(true);
        Bench::from_arg_matches(&command.get_matches_from(words)).expect("it is understood")
    }

    #[test]
    fn a_report_that_is_there_already_ends_the_run_before_it_begins() {
        let dir = tempfile::tempdir().expect("a directory");
        let output = dir.path().to_str().expect("UTF-8").to_owned();
        std::fs::write(dir.path().join("report.json"), "kept").expect("a file");
        // Nothing listens at this address, so a run that started would fail with a different error.
        let refused = run(&parsed(&["--endpoints", "127.0.0.1:1", "--output", &output])).expect_err("it is refused");
        assert!(refused.to_string().contains("exists already"), "{refused}");
        assert_eq!(std::fs::read_to_string(dir.path().join("report.json")).expect("it is there"), "kept");
    }

    #[test]
    fn contradicting_flags_are_wrong_usage() {
        for words in [["--target", "etcd"], ["--target", "redis"], ["--duration", "0s"], ["--workload", "g"]] {
            let refused = run(&parsed(&words)).expect_err("it is refused");
            assert!(refused.is::<Usage>(), "{words:?}: {refused}");
        }
    }
}
