//! `ringraft bench`: puts load on a cluster and reports the results. Starts a temporary cluster if none is given.
//!
//! Invariant: the measurements are printed even if a later step fails.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::{Context, Error, Result, ensure};
use clap::builder::ArgPredicate;
use clap::{Args, Subcommand};
use ringraft_bench::conditions::FailCondition;
use ringraft_bench::internal::{Run, measure};
use ringraft_bench::machine::CountFlushes;
use ringraft_bench::nodes::WatchNodes;
use ringraft_bench::workload::{KEY_PREFIX, KEYS_MAX, number_of};
use ringraft_bench::{BenchArgs, ClusterUnderLoad, Ended, Floor, Protocol, RunArgs, RunSignals, TargetName};
use ringraft_client::tokio::Client;
use ringraft_client::{Options, RangeQuery};
use ringraft_tools::local_cluster::{ClusterFile, Http, LocalCluster, Shape};
use ringraft_tools::{admin, credentials, greeting, output, status};

use super::compare::{self, Compare};
use super::local_run::{LocalRun, servers};
use super::scenario::{self, Scenario};
use super::suite::{self, Suite};
use super::sweep::{self, Sweep};
use super::{idle, interrupt, nodes};
use crate::command::machine::doctor;
use crate::command::shared::client::runtime;
use crate::command::shared::outcome::{COMPARE_FAILED, CommandOutcome, SUCCESS, Usage};
use crate::command::shared::removal;

/// Loads a cluster, by default a temporary one of three nodes on this machine, and reports throughput and latency.
///
/// Exit code 0 only if every operation succeeded, 4 if --verify finds a violation, and otherwise 1.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(mut_arg("value_size", |size| size.default_value_if("workload", ArgPredicate::IsPresent, "1000")))]
pub(crate) struct Bench {
    #[command(subcommand)]
    further: Option<BenchCommand>,
    #[command(flatten)]
    pub(super) bench: BenchArgs,
    #[command(flatten)]
    pub(super) more: RunArgs,
    /// Where to create the folder of the temporary cluster; must be on a real disk [default: the temporary folder, or
    /// the current folder if that one is in memory]
    #[arg(long, value_name = "FOLDER", help_heading = "Local cluster", conflicts_with = "endpoints")]
    pub(super) dir: Option<PathBuf>,
    /// Nodes of the temporary cluster
    #[arg(long, value_parser = ["1", "3", "5", "7"], default_value = "3", help_heading = "Local cluster")]
    nodes: String,
    /// Raft groups of the temporary cluster [default: one per shard]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=16_384), help_heading = "Local cluster")]
    groups: Option<u32>,
    /// Shards of each node of the temporary cluster, one core each
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=64), help_heading = "Local cluster")]
    shards: u16,
    /// Secure the temporary cluster: all connections use TLS
    #[arg(long, help_heading = "Local cluster", conflicts_with_all = ["endpoints", "protocol"])]
    secure: bool,
    /// Measure what clients notice while the temporary cluster grows from three nodes to seven, shrinks back to three,
    /// and replaces a node whose disk was wiped: failed operations and latency of each step
    #[arg(long, help_heading = "Local cluster", conflicts_with_all = ["endpoints", "protocol", "closed", "etcd", "redis", "valkey", "nodes", "start_at"])]
    grow: bool,
    /// Measure what clients notice while a node is paused for 30 s and catches up, and while a node is killed and
    /// restarted: failed operations and latency of each step
    #[arg(long, help_heading = "Local cluster", conflicts_with_all = ["endpoints", "protocol", "closed", "etcd", "redis", "valkey", "grow", "start_at"])]
    outage: bool,
    /// Send no load; measure the processor time of idle groups, and how soon all groups have a leader after the first
    /// start and after a restart of all nodes
    #[arg(long, help_heading = "Local cluster", conflicts_with_all = ["endpoints", "protocol", "closed", "etcd", "redis", "valkey", "grow", "outage", "steal", "start_at", "threads", "verify", "workload", "fail_if"])]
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
}

/// Makes one report from the --output folders of several generators that ran at the same time.
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  ringraft bench merge first second --output both
      one report of two runs that were given the same --start-at and an --output each")]
struct Merge {
    /// The --output folder of each generator
    #[arg(value_name = "FOLDER", required = true, num_args = 1..=1_000)]
    folders: Vec<PathBuf>,
    /// Write the files of the merged report to this folder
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
    /// The temporary cluster that this load asks for.
    pub(super) fn shape(&self) -> Result<Shape> {
        let protocol = self.bench.protocol;
        let mut node_arguments = self.node_arguments.clone();
        if protocol == Protocol::Http {
            // Proxying lets the load spread its connections over all nodes, as it does for other systems.
            node_arguments.splice(..0, ["--http-proxy", "on"].map(String::from));
        }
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

    /// Where the load is sent to.
    pub(super) fn endpoints(&self, file: &ClusterFile) -> Vec<String> {
        match self.bench.protocol {
            Protocol::Native | Protocol::Redis => file.endpoints(),
            Protocol::Http | Protocol::Grpc => file.nodes.iter().filter_map(|node| node.http.clone()).collect(),
        }
    }
}

pub(crate) fn run(arguments: &Bench) -> Result<CommandOutcome> {
    let stop = interrupt::stop_flag()?;
    match &arguments.further {
        Some(BenchCommand::Compare(compare)) => return compare::run(compare, &stop).map(CommandOutcome::of),
        Some(BenchCommand::Suite(suite)) => return suite::run(suite, &stop).map(CommandOutcome::of),
        Some(BenchCommand::Sweep(sweep)) => return sweep::run(sweep, &stop).map(|()| SUCCESS),
        Some(BenchCommand::Merge(merge)) => {
            let ended = ringraft_bench::merge::merge(&merge.folders)?;
            merge.output.as_deref().map(ringraft_bench::prepare_output).transpose().map_err(once)?;
            return Ok(tell(&ended, merge.output.as_deref(), merge.json, &merge.fail_if, None));
        }
        None => {}
    }
    let (bench, more) = (&arguments.bench, &arguments.more);
    more.validate(bench).map_err(Usage::of)?;
    ringraft_bench::check_rights(&arguments.bench)?;
    let scenarios = [(arguments.grow, Scenario::Grow), (arguments.outage, Scenario::Outage)];
    if let Some((_, scenario)) = scenarios.into_iter().find(|(is_asked, _)| *is_asked) {
        scenario::prepare_output(scenario, &arguments.bench)?;
        let mut local = LocalRun::start(arguments.dir.as_deref(), None, &arguments.shape()?)?;
        let outcome = scenario::run(scenario, bench, more, &mut local.cluster, &stop);
        local.stop()?;
        return outcome;
    }
    if arguments.idle {
        let started = Instant::now();
        let mut local = LocalRun::start(arguments.dir.as_deref(), None, &arguments.shape()?)?;
        let good = idle::run(&arguments.bench, &mut local.cluster, started, &stop);
        local.stop()?;
        return good.map(CommandOutcome::of);
    }
    if let Some(folder) = &arguments.bench.output {
        ringraft_bench::prepare_output(folder).map_err(once)?;
    }
    let (ended, trouble) = if arguments.bench.needs_cluster() {
        with_local_cluster(arguments, &stop)?
    } else {
        in_cluster_of_others(bench, more, &stop)?
    };
    Ok(tell(&ended, bench.output.as_deref(), bench.json, &more.fail_if, trouble.as_ref()))
}

/// The message of such an error has its cause already, which the chain of causes would repeat.
fn once(error: impl std::fmt::Display) -> Error {
    anyhow::anyhow!("{error}")
}

/// Saves and prints the report. It is printed even if saving fails.
fn tell(
    ended: &Ended,
    folder: Option<&Path>,
    json: bool,
    conditions: &[FailCondition],
    trouble: Option<&Error>,
) -> CommandOutcome {
    let written = folder.map_or(Ok(()), |folder| ended.write(folder));
    // Print errors first: if the reader closes the pipe, printing the report ends this process.
    if let Err(error) = &written {
        eprintln!("ringraft: {error}");
    }
    if let Some(error) = trouble {
        eprintln!("ringraft: {error:#}");
    }
    let judged = ended.judge(conditions);
    output::checked(ended.print(json));
    let violations = if json && ended.has_violation() { ended.verification() } else { Vec::new() };
    judged.clone().err().into_iter().flatten().chain(violations).for_each(|line| eprintln!("ringraft: {line}"));
    if ended.has_violation() {
        COMPARE_FAILED
    } else {
        CommandOutcome::of(written.is_ok() && trouble.is_none() && judged.is_ok())
    }
}

/// Runs against an existing cluster and cleans up. Returns the result and any error after the run. Keys that will be
/// deleted start at a random number, so they are unlikely to collide with those of a user or another run.
fn in_cluster_of_others(bench: &BenchArgs, more: &RunArgs, stop: &AtomicBool) -> Result<(Ended, Option<Error>)> {
    let is_ringraft = bench.target == TargetName::Ringraft;
    let is_cleaned = is_ringraft && bench.protocol == Protocol::Native && !bench.keep_keys;
    // The addresses of the gateways do not speak the native protocol.
    let are_shards = matches!(bench.protocol, Protocol::Native | Protocol::Redis);
    if is_ringraft && are_shards && bench.endpoints.len() > 1 {
        greeting::greet(&bench.endpoints, None, admin::PATIENCE)?;
    }
    if is_ringraft {
        let afterwards = if is_cleaned { "It deletes them afterwards" } else { "They stay there" };
        eprintln!("ringraft: the load writes keys that begin with {KEY_PREFIX} into this cluster. {afterwards}.");
    }
    // Inserts need room behind the keys.
    let first_key_max = (KEYS_MAX - bench.keys) / if more.inserts() { 2 } else { 1 };
    let first_key = if is_cleaned { rand::random_range(0..=first_key_max) } else { 0 };
    let bench = &BenchArgs { first_key, tls: credentials::tls_of(&bench.endpoints), ..bench.clone() };
    let cluster = ClusterUnderLoad { endpoints: &bench.endpoints, ..ClusterUnderLoad::default() };
    let watch: &WatchNodes<'_> = &|clock, stop, tell| nodes::watch(&bench.endpoints, clock, stop, tell);
    let watch = are_shards.then_some(watch);
    let ended = measure(Run {
        args: bench,
        more,
        cluster: &cluster,
        watch_nodes: watch,
        signals: RunSignals { begun: &AtomicBool::new(false), stop },
    });
    let keys = ended.as_ref().map_or(bench.keys, Ended::keys_written);
    let cleaned = if is_cleaned { remove_keys(&bench.endpoints, first_key..first_key + keys) } else { Ok(()) };
    let trouble =
        cleaned.context(format!("some keys of the load, which begin with {KEY_PREFIX}, are still there")).err();
    if let (Err(_), Some(trouble)) = (&ended, &trouble) {
        eprintln!("ringraft: {trouble:#}");
    }
    Ok((ended.map_err(once)?, trouble))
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
fn with_local_cluster(arguments: &Bench, stop: &AtomicBool) -> Result<(Ended, Option<Error>)> {
    let shape = arguments.shape()?;
    let mut local = LocalRun::start(arguments.dir.as_deref(), None, &shape)?;
    let (folder, count) = (local.folder.path().to_owned(), shape.nodes);
    let alone = arguments.bench.is_one_at_a_time();
    let floor_before = alone.then(|| doctor::floor(&folder, count)).transpose()?;
    let processes = servers(&mut local.cluster);
    let file = local.cluster.file();
    let endpoints = arguments.endpoints(file);
    let bench = BenchArgs { tls: credentials::tls_of(&endpoints), ..arguments.bench.clone() };
    let signals = RunSignals { begun: &AtomicBool::new(false), stop };
    let addresses = file.addresses();
    let count_flushes = || flushes_by_node(&addresses);
    let count_flushes = Some(&count_flushes as &CountFlushes<'_>);
    let watch: &WatchNodes<'_> = &|clock, stop, tell| nodes::watch(&addresses, clock, stop, tell);
    let cluster = ClusterUnderLoad {
        servers: &processes,
        endpoints: &endpoints,
        folder: Some(&folder),
        count_flushes,
        ask_times: None,
    };
    let mut ended =
        measure(Run { args: &bench, more: &arguments.more, cluster: &cluster, watch_nodes: Some(watch), signals });
    let nodes_ended = report_ended(&mut local.cluster);
    let mut trouble = None;
    if let (Some(before), Ok(ended)) = (floor_before, &mut ended) {
        match doctor::floor(&folder, count) {
            Ok(after) => ended.report.floor = Some(Floor::mean(before, after)),
            Err(error) => trouble = Some(error.context("the floor was not measured")),
        }
    }
    let stopped = local.stop();
    let ended = ended.map_err(once).with_context(|| format!("the run gave no report{nodes_ended}"))?;
    Ok((ended, trouble.or(stopped.err())))
}

/// The number of log flushes per node; empty if any shard does not report it.
fn flushes_by_node(addresses: &[String]) -> BTreeMap<u64, u64> {
    let status = status::cluster(addresses);
    let mut by_node = BTreeMap::new();
    for shard in &status.shards {
        let flushes = shard.rest.get("wal").and_then(|wal| wal["flushes"].as_u64());
        let Some(flushes) = flushes.filter(|_| status.unreachable.is_empty()) else { return BTreeMap::new() };
        *by_node.entry(shard.node).or_default() += flushes;
    }
    by_node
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
        let folder = tempfile::tempdir().expect("a folder");
        let output = folder.path().to_str().expect("UTF-8").to_owned();
        std::fs::write(folder.path().join("report.json"), "kept").expect("a file");
        // Nothing listens at this address, so a run that started would fail with a different error.
        let refused = run(&parsed(&["--endpoints", "127.0.0.1:1", "--output", &output])).expect_err("it is refused");
        assert!(refused.to_string().contains("exists already"), "{refused}");
        assert_eq!(std::fs::read_to_string(folder.path().join("report.json")).expect("it is there"), "kept");
    }

    #[test]
    fn contradicting_flags_are_wrong_usage() {
        for words in [["--target", "etcd"], ["--target", "redis"], ["--duration", "0s"]] {
            let refused = run(&parsed(&words)).expect_err("it is refused");
            assert!(refused.is::<Usage>(), "{words:?}: {refused}");
        }
    }
}
