//! `ringraft profile`: flame graphs of running nodes, or of a temporary cluster under load.
//!
//! Invariant: the nodes run unmodified; `perf` observes them from outside.

mod costs;

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::io::BufWriter;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::parser::ValueSource;
use clap::{Args, Command, FromArgMatches};
use inferno::flamegraph::color::{MultiPalette, Palette};
use inferno::flamegraph::{self, Options};
use ringraft_bench::{Cluster, duration, hidden_words};
use ringraft_tools::local_cluster::{Lifetime, LocalCluster};
use ringraft_tools::perf::{self, FREQUENCY, Losses, Process, RecordMode, Recording, Stacks};
use ringraft_tools::status;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use self::costs::{Comparison, Costs, Per};
use super::bench::{Bench, prepared};
use super::interrupt;
use super::reports::{ParsedLatency, System};
use super::testbed::{self, Testbed};
use super::unused_flags::RunKind;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS, Usage};
use crate::command::shared::table;

/// The recording itself.
const DATA: &str = "perf.data";
const REPORT: &str = "profile.json";
/// Stacks with their weights, a line each.
const ON_CPU: &str = "on-cpu.folded";
const OFF_CPU: &str = "off-cpu.folded";
const DURATION: Duration = Duration::from_secs(10);
/// The longest recording. Recordings grow by several MiB per second.
const DURATION_MAX: Duration = Duration::from_secs(600);
/// The number of functions in the table.
const SHOWN: usize = 15;
/// The time for the load to settle before recording starts.
const BEFORE: Duration = Duration::from_secs(1);
/// Functions narrower than this percentage are left out of a flame graph.
const WIDTH_MIN_PERCENT: f64 = 0.05;
/// Threads that used less than this percentage of a core are left out of the table.
const SHOWN_PERCENT_MIN: f64 = 0.1;

/// Flags of `ringraft bench` that select a different kind of run instead of describing a load.
const NO_LOAD: [&str; 14] = [
    "fail_if",
    "start_at",
    "verify",
    "operations",
    "repeat",
    "endpoints",
    "target",
    "etcd",
    "redis",
    "valkey",
    "output",
    "grow",
    "outage",
    "idle",
];

const EXAMPLES: &str = "\
Examples:
  ringraft profile
      a temporary cluster of three nodes under the default load, 10,000 puts/s
  ringraft profile --output busy -- --closed --clients 256
      256 clients, each of which sends its next put when the last one has its reply
  ringraft profile --binary old/ringraft --output before
  ringraft profile --baseline before --output now
      two builds under the same load, and the functions that cost more or less than before
  ringraft profile --dir ./cluster --duration 30s
      the running nodes of a local cluster
  ringraft profile --pid 4711
      any running node on this machine

The directory of --output gets these files:
  on-cpu.svg, off-cpu.svg        flame graphs for a browser: click to enlarge, Ctrl+F to search
  difference.svg                 with --baseline: red costs more, blue costs less
  on-cpu.folded, off-cpu.folded  the same stacks as text, for speedscope and other programs
  perf.data                      the recording, for `perf report`
  profile.json                   processor time of threads and functions

The command needs `perf` and permission to use it: run it as root, or set kernel.perf_event_paranoid to -1.";

/// Draws flame graphs of nodes: where they spend processor time, and what their threads wait for. Without --pid and --dir
/// it starts a temporary cluster and loads it.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Profile {
    /// Process ids of running nodes on this machine
    #[arg(long, value_name = "PID,..", value_delimiter = ',', conflicts_with = "dir")]
    pid: Vec<u32>,
    /// Directory of a running local cluster; all of its nodes are recorded
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Directory of an earlier profile to compare with. Use the same load for both
    #[arg(long, value_name = "DIR")]
    baseline: Option<PathBuf>,
    /// Another build of ringraft for the nodes of the temporary cluster [default: this one]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["pid", "dir"])]
    binary: Option<PathBuf>,
    /// How long to record, at most 10m [default: the --duration after `--`, else 10s]
    #[arg(long, value_name = "TIME", value_parser = duration::parse)]
    duration: Option<Duration>,
    /// Directory for the flame graphs and the other files
    #[arg(long, value_name = "DIR", default_value = "profile")]
    output: PathBuf,
    /// Print the processor time of threads and functions as one JSON object
    #[arg(long)]
    json: bool,
    /// Options of `ringraft bench` that describe the load of the temporary cluster, after `--`
    #[arg(last = true, value_name = "BENCH ARGUMENTS", conflicts_with_all = ["pid", "dir"])]
    bench_arguments: Vec<String>,
}

impl Profile {
    /// Whether a cluster is started and loaded for the profile.
    fn loads(&self) -> bool {
        self.pid.is_empty() && self.dir.is_none()
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct ProfileReport {
    duration_s: f64,
    /// The clients' measurements; absent if this command ran no load.
    load: Option<System>,
    /// The arguments for `ringraft bench` that described it.
    load_arguments: Vec<String>,
    threads: Vec<Thread>,
    /// The top functions by self time, which excludes their callees.
    functions: Vec<Function>,
    /// The share of stacks that unwind to their thread's entry point.
    whole_stacks_percent: f64,
    /// An estimate of the samples that are missing. They appear as a thread and a function named [`perf::LOST`].
    #[serde(default)]
    lost_samples: u64,
    /// The records that the kernel has dropped: samples, and the beginnings and ends of waits.
    #[serde(default)]
    lost_records: u64,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Thread {
    process: String,
    thread: String,
    /// In percent of one core.
    cpu_percent: f64,
    /// The part of it in the kernel.
    kernel_percent: f64,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Function {
    name: String,
    /// Self time, in percent of all recorded CPU time.
    own_percent: f64,
}

pub(crate) fn run(arguments: &Profile) -> Result<CommandOutcome> {
    let stop = interrupt::stop_flag()?;
    let load = arguments.loads().then(|| load(&arguments.bench_arguments)).transpose()?;
    let duration = arguments.duration.or(load.as_ref().and_then(|(_, duration)| *duration)).unwrap_or(DURATION);
    if duration.is_zero() || duration > DURATION_MAX {
        return Err(Usage::of("--duration must be more than 0s and at most 10m").into());
    }
    let per = if load.is_some() { Per::Operation } else { Per::Second };
    let before = arguments.baseline.as_deref().map(|dir| Costs::read(dir, per)).transpose()?;
    perf::check()?;
    let (output, dir) = (&arguments.output, unfinished(&arguments.output)?);
    let data = dir.path().join(DATA);
    let record = |processes: Vec<Process>| {
        eprintln!("recording {} process(es) for {duration:?} ...", processes.len());
        perf::record(processes, RecordMode::OnAndOffCpu, duration, &data, &stop)
    };
    let (recording, seen) = if let Some(dir) = &arguments.dir {
        let mut cluster = LocalCluster::open(dir, &std::env::current_exe()?, Lifetime::Detached)?;
        (record(nodes(&mut cluster)?)?, None)
    } else if let Some((bench, _)) = load {
        let (recording, seen) = under_load(&bench, arguments.binary.as_deref(), &stop, record)?;
        (recording, Some(seen))
    } else {
        let processes = arguments.pid.iter().map(|pid| {
            ensure!(Path::new(&format!("/proc/{pid}")).exists(), "there is no process {pid}");
            ensure!(perf::is_node(*pid), "process {pid} is not a ringraft node");
            Ok(Process { pid: *pid, name: format!("process {pid}") })
        });
        (record(processes.collect::<Result<Vec<_>>>()?)?, None)
    };
    eprintln!("reading the recording ...");
    let (stacks, losses) = perf::read_with_losses(&data, recording, &stop)?;
    ensure!(!stacks.on_cpu.is_empty(), "no process used the processor while it was recorded");
    for warning in warnings(&stacks, losses) {
        eprintln!("ringraft: {warning}");
    }
    let report = report(&stacks, losses, seen, &arguments.bench_arguments);
    let now = Costs::new(&report, &stacks.on_cpu);
    let comparison = before.as_ref().map(|before| now.compare(before, SHOWN));
    write(dir.path(), &report, &stacks)?;
    if let Some(before) = &before {
        now.doubts(before).iter().for_each(|doubt| eprintln!("ringraft: {doubt}"));
        if now.has_whole_stacks() && before.has_whole_stacks() {
            let (path, lines) = (dir.path().join("difference.svg"), now.difference(before));
            draw(&path, "Processor time, before and now", "ps", &lines)?;
        }
    }
    fs::rename(dir.path(), output).with_context(|| format!("cannot make {}", output.display()))?;
    if arguments.json {
        let all = serde_json::json!({ "profile": report, "comparison": comparison });
        println!("{}", serde_json::to_string_pretty(&all)?);
    } else {
        print_report(&report, comparison.as_ref(), now.has_whole_stacks(), output);
    }
    Ok(SUCCESS)
}

/// The reasons not to trust the figures of a recording.
fn warnings(stacks: &Stacks, losses: Losses) -> Vec<String> {
    let mut warnings = Vec::new();
    let all: u64 = stacks.on_cpu.values().sum();

    if losses.samples > 0 {
        let (lost, percent) = (losses.samples, losses.samples as f64 * 100.0 / all as f64);
        warnings.push(format!(
            "about {lost} of {all} samples ({percent:.0}%) were lost, so the times of threads and functions are too low; \
             the missing time is shown as {}",
            perf::LOST
        ));
    }
    if losses.records > 0 {
        warnings.push(format!(
            "`perf` did not keep up, and the kernel dropped {} records, so off-cpu.svg may lack waits: record again, \
             with --output on a disk that is not busy",
            losses.records
        ));
    }
    if losses.is_throttled {
        warnings.push(format!(
            "the kernel allows fewer than {FREQUENCY} samples per second: raise the sysctl kernel.perf_event_max_sample_rate"
        ));
    }

    let samples = all - losses.samples;
    if samples < costs::SAMPLES_MIN {
        warnings.push(format!(
            "the recording has only {samples} samples, so its figures are rough: use a longer --duration"
        ));
    }
    warnings
}

/// Creates a temporary directory next to `output`, which holds the profile until it is complete.
fn unfinished(output: &Path) -> Result<TempDir> {
    let is_free = fs::read_dir(output).map_or(!output.exists(), |mut files| files.next().is_none());
    ensure!(is_free, "{} exists and is not an empty directory: give another --output", output.display());
    let parent = output.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut dir = tempfile::Builder::new();
    dir.prefix(".ringraft-profile-").permissions(Permissions::from_mode(0o755));
    dir.tempdir_in(parent).with_context(|| format!("cannot make a directory in {}", parent.display()))
}

/// Records a temporary cluster under load.
fn under_load(
    bench: &Bench,
    binary: Option<&Path>,
    stop: &AtomicBool,
    record: impl FnOnce(Vec<Process>) -> Result<Recording>,
) -> Result<(Recording, System)> {
    eprintln!("starting a cluster ...");
    let mut testbed = Testbed::start(bench.dir.as_deref(), binary, &bench.shape()?, stop)?;
    let processes = nodes(&mut testbed.cluster)?;
    // Do not poll the nodes during the load, because their answers would show up in the profile.
    let cluster = Cluster { watched: Vec::new(), dir: None, ..testbed.described(bench.load.protocol) };
    let recorded = testbed.measure_during(&bench.load, &cluster, |testbed| {
        testbed.sleep(BEFORE)?;
        record(processes)
    });
    let caveats = testbed.caveats.clone();
    testbed.stop()?;
    let (mut ended, recording) = recorded?;
    ended.report.system.warnings.extend(caveats);
    Ok((recording, System::all_of(&ended.figures())?.remove(0)))
}

/// Parses the arguments for `ringraft bench` into a load and, if given, its duration.
fn load(arguments: &[String]) -> Result<(Bench, Option<Duration>)> {
    let command = <Bench as Args>::augment_args(Command::new("ringraft bench")).no_binary_name(true);
    let matches = command.try_get_matches_from(arguments).map_err(Usage::of)?;
    if let Some(name) = matches.subcommand_name() {
        return Err(Usage::of(format!("a profile cannot record `ringraft bench {name}`")).into());
    }
    let is_given = |name| matches.value_source(name) == Some(ValueSource::CommandLine);
    if let Some(name) = NO_LOAD.into_iter().find(|name| is_given(name)) {
        let remedy = if name == "endpoints" { "; use --pid to record nodes that run already" } else { "" };
        return Err(
            Usage::of(format!("--{} does not describe the load of a profile{remedy}", name.replace('_', "-"))).into()
        );
    }
    let mut bench = Bench::from_arg_matches(&matches)?;
    bench.load = prepared(&bench, RunKind::Profile)?;
    let duration = is_given("duration").then_some(bench.load.duration);
    Ok((bench, duration))
}

/// The running nodes, labelled with their roles.
fn nodes(cluster: &mut LocalCluster) -> Result<Vec<Process>> {
    let leaders = status::cluster(&cluster.file().addresses()).leaders();
    let groups = cluster.file().groups as usize;
    let role = |node| match leaders.values().filter(|(leader, _)| *leader == node).count() {
        0 => String::from("follower"),
        led if led == groups => String::from("leader"),
        led => format!("leads {led} of {groups} groups"),
    };
    let running = testbed::servers(cluster).into_iter();
    let nodes: Vec<_> = running
        .map(|server| Process { pid: server.pid, name: format!("node {} ({})", server.node, role(server.node)) })
        .collect();
    ensure!(!nodes.is_empty(), "no node of this cluster runs: `ringraft cluster start --dir` starts them");
    Ok(nodes)
}

fn write(dir: &Path, report: &ProfileReport, stacks: &Stacks) -> Result<()> {
    let lines = |stacks: &BTreeMap<String, u64>| {
        stacks.iter().map(|(stack, weight)| format!("{stack} {weight}")).collect::<Vec<_>>()
    };
    let (on_cpu, off_cpu) = (lines(&stacks.on_cpu), lines(&stacks.off_cpu));
    let report = serde_json::to_string_pretty(report)?;
    for (name, text) in [(REPORT, report), (ON_CPU, on_cpu.join("\n")), (OFF_CPU, off_cpu.join("\n"))] {
        let path = dir.join(name);
        fs::write(&path, text + "\n").with_context(|| format!("cannot write {}", path.display()))?;
    }
    draw(&dir.join("on-cpu.svg"), "Processor time", "samples", &on_cpu)?;
    // Draw only the shard threads. The others sleep until they get work, and would fill the graph.
    let is_of_shard = |line: &String| line.split(';').nth(1).is_some_and(|thread| thread.starts_with("shard"));
    let of_shards: Vec<String> = off_cpu.into_iter().filter(is_of_shard).collect();
    draw(&dir.join("off-cpu.svg"), "Time in which the shards did not run", "us", &of_shards)
}

/// A flame graph of sorted lines.
fn draw(path: &Path, title: &str, unit: &str, lines: &[String]) -> Result<()> {
    if lines.is_empty() {
        return Ok(());
    }
    let mut options = Options::default();
    options.title = String::from(title);
    options.count_name = String::from(unit);
    options.colors = Palette::Multi(MultiPalette::Java);
    options.deterministic = true;
    options.min_width = WIDTH_MIN_PERCENT;
    let file = File::create(path).with_context(|| format!("cannot write {}", path.display()))?;
    flamegraph::from_lines(&mut options, lines.iter().map(String::as_str), BufWriter::new(file))
        .with_context(|| format!("cannot draw {}", path.display()))
}

fn report(stacks: &Stacks, losses: Losses, load: Option<System>, load_arguments: &[String]) -> ProfileReport {
    let all: u64 = stacks.on_cpu.values().sum();
    let samples_of_a_core = f64::from(FREQUENCY) * stacks.duration.as_secs_f64();
    let mut threads: BTreeMap<(&str, &str), (u64, u64)> = BTreeMap::new();
    let mut functions: BTreeMap<&str, u64> = BTreeMap::new();
    for (stack, count) in &stacks.on_cpu {
        let mut frames = stack.split(';');
        let (process, thread) = (frames.next().unwrap_or_default(), frames.next().unwrap_or_default());
        let Some(innermost) = frames.next_back() else { continue };
        let (samples, in_kernel) = threads.entry((process, thread)).or_default();
        *samples += count;
        *in_kernel += if innermost.ends_with(perf::KERNEL) { *count } else { 0 };
        *functions.entry(innermost).or_default() += count;
    }
    let mut functions: Vec<_> = functions.into_iter().collect();
    functions.sort_by_key(|(name, samples)| (std::cmp::Reverse(*samples), *name));
    let percent = |samples: u64, of: f64| samples as f64 * 100.0 / of;
    ProfileReport {
        duration_s: stacks.duration.as_secs_f64(),
        load,
        load_arguments: hidden_words(load_arguments),
        threads: threads
            .into_iter()
            .map(|((process, thread), (samples, in_kernel))| Thread {
                process: process.to_owned(),
                thread: thread.to_owned(),
                cpu_percent: percent(samples, samples_of_a_core),
                kernel_percent: percent(in_kernel, samples_of_a_core),
            })
            .collect(),
        functions: functions
            .into_iter()
            .take(SHOWN)
            .map(|(name, samples)| Function { name: name.to_owned(), own_percent: percent(samples, all as f64) })
            .collect(),
        // A lost sample has no stack, and says nothing about frame pointers.
        whole_stacks_percent: percent(stacks.whole, (all - losses.samples).max(1) as f64),
        lost_samples: losses.samples,
        lost_records: losses.records,
    }
}

fn print_report(report: &ProfileReport, comparison: Option<&Comparison>, is_whole: bool, dir: &Path) {
    if let Some(System { achieved_ops_s, errors, latency_us: ParsedLatency { p50, p99 }, warnings, .. }) = &report.load
    {
        warnings.iter().for_each(|warning| println!("warning: {warning}"));
        let (p50, p99) = (p50 / 1e3, p99 / 1e3);
        println!("{achieved_ops_s:.0} operations/s, {errors} errors, p50 {p50:.2} ms, p99 {p99:.2} ms\n");
    }
    let mut threads = table::headed(["process", "thread", "CPU, % of a core", "in the kernel"]);
    for thread in report.threads.iter().filter(|thread| thread.cpu_percent >= SHOWN_PERCENT_MIN) {
        let percent = [thread.cpu_percent, thread.kernel_percent].map(|percent| format!("{percent:.1}"));
        threads.add_row([thread.process.as_str(), &thread.thread, &percent[0], &percent[1]]);
    }
    println!("{threads}\n");
    match comparison {
        Some(comparison) => print_comparison(comparison),
        None => {
            let mut functions = table::headed(["own time, %", "function"]);
            for function in &report.functions {
                functions.add_row([format!("{:.1}", function.own_percent), readable(&function.name)]);
            }
            println!("{functions}\n");
        }
    }
    if !is_whole {
        println!(
            "Only {:.0}% of the stacks are whole, so the flame graphs do not show who called what. Build this binary with \
             `RUSTFLAGS='-C force-frame-pointers=yes'`.",
            report.whole_stacks_percent
        );
    }
    println!("Flame graphs: {}", dir.join("*.svg").display());
}

fn print_comparison(comparison: &Comparison) {
    let (unit, scale) = match comparison.per {
        Per::Operation => ("us per operation", 1e3),
        Per::Second => ("ms per second", 1e6),
    };
    let value = |ns: f64| format!("{:.3}", ns / scale);
    let mut functions = table::headed(["before", "now", "change", unit]);
    let all = (comparison.before_ns, comparison.now_ns, String::from("all functions"));
    let each = comparison.functions.iter();
    let each = each.map(|changed| (changed.before_ns, changed.now_ns, readable(&changed.function)));
    for (before, now, name) in std::iter::once(all).chain(each) {
        functions.add_row([value(before), value(now), format!("{:+.3}", (now - before) / scale), name]);
    }
    println!("{functions}\n");
}

fn readable(function: &str) -> String {
    function.replace(perf::KERNEL, " (kernel)")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_counted_by_thread_and_by_the_function_that_used_it() {
        let stack = |stack: &str, samples| (stack.to_owned(), samples);
        let on_cpu = BTreeMap::from([
            stack("node 1;shard;main;turn", 997),
            stack("node 1;shard;main;turn;write_[k]", 1_994),
            stack("node 2;shard;main;turn", 997),
        ]);
        let stacks = Stacks { on_cpu, whole: 997, duration: Duration::from_secs(10), ..Stacks::default() };
        assert_eq!(warnings(&stacks, Losses::default()), [""; 0]);
        let report = report(&stacks, Losses::default(), None, &[]);
        let thread = |process: &str, cpu_percent, kernel_percent| Thread {
            process: process.to_owned(),
            thread: String::from("shard"),
            cpu_percent,
            kernel_percent,
        };
        assert_eq!(report.threads, [thread("node 1", 30.0, 20.0), thread("node 2", 10.0, 0.0)]);
        let function = |name: &str| Function { name: name.to_owned(), own_percent: 50.0 };
        assert_eq!(report.functions, [function("turn"), function("write_[k]")]);
        assert_eq!(report.whole_stacks_percent, 25.0);
    }

    #[test]
    fn lost_samples_are_told_and_are_not_taken_for_broken_stacks() {
        let lost = format!("node 1;{0};{0}", perf::LOST);
        let on_cpu = BTreeMap::from([(String::from("node 1;shard;main"), 997), (lost, 2_991)]);
        let stacks = Stacks { on_cpu, whole: 997, duration: Duration::from_secs(10), ..Stacks::default() };
        let mut losses = Losses::default();
        (losses.samples, losses.records) = (2_991, 50_000);

        let warnings = warnings(&stacks, losses).join("\n");
        for told in ["about 2991 of 3988 samples (75%) were lost", "dropped 50000 records", "only 997 samples"] {
            assert!(warnings.contains(told), "{warnings}");
        }

        let report = report(&stacks, losses, None, &[]);
        assert_eq!((report.lost_samples, report.lost_records, report.whole_stacks_percent), (2_991, 50_000, 100.0));
        assert_eq!(report.threads.iter().map(|thread| thread.cpu_percent).sum::<f64>(), 40.0);
        let costs = Costs::new(&report, &stacks.on_cpu);
        let doubts = costs.doubts(&costs).join("\n");
        assert!(doubts.contains("the baseline lost") && doubts.contains("the baseline has only 997"), "{doubts}");
    }

    #[test]
    fn a_baseline_without_counts_of_losses_is_read() {
        let text = r#"{"duration_s": 1.0, "load": null, "load_arguments": [], "threads": [], "functions": [],
                       "whole_stacks_percent": 99.0}"#;
        assert_eq!(serde_json::from_str::<ProfileReport>(text).expect("a report").lost_samples, 0);
    }

    #[test]
    fn only_a_load_is_taken() {
        let load = |line: &str| load(&line.split(' ').map(String::from).collect::<Vec<_>>());
        let (bench, duration) = load("--closed --clients 9 --duration 3s").expect("a load");
        assert_eq!((bench.load.clients, duration), (9, Some(Duration::from_secs(3))));
        assert_eq!(load("--nodes 5").expect("a load").1, None);
        for line in ["--endpoints a:1", "sweep", "--grow", "--no-such-flag", "--timeout 0s"] {
            assert!(load(line).expect_err(line).is::<Usage>(), "{line}");
        }
    }

    #[test]
    fn nothing_is_overwritten() {
        let dir = tempfile::tempdir().expect("a directory");
        assert!(unfinished(dir.path()).is_ok() && unfinished(&dir.path().join("new")).is_ok());
        fs::write(dir.path().join("mine"), "kept").expect("a file");
        let refused = unfinished(dir.path()).expect_err("it is not empty").to_string();
        assert!(refused.contains("another --output"), "{refused}");
        assert_eq!(fs::read_dir(dir.path()).expect("a directory").count(), 1, "nothing is left behind");
    }

    #[test]
    fn a_profile_is_read_as_it_was_written() {
        let dir = tempfile::tempdir().expect("a directory");
        let on_cpu = BTreeMap::from([(String::from("node 1 (leader);shard;<A as B<&'_ C>>::\"d\" 3"), 5)]);
        let stacks = Stacks { on_cpu, duration: Duration::from_secs(2), ..Stacks::default() };
        let report = report(&stacks, Losses::default(), None, &[]);
        write(dir.path(), &report, &stacks).expect("it is written");
        let graph = fs::read_to_string(dir.path().join("on-cpu.svg")).expect("it is there");
        assert!(graph.starts_with("<?xml") && graph.contains("&lt;A as B"), "{graph}");
        assert_eq!(Costs::read(dir.path(), Per::Second).expect("it is read"), Costs::new(&report, &stacks.on_cpu));
        let refused = Costs::read(dir.path(), Per::Operation).expect_err("it had no load");
        assert!(refused.to_string().contains("cannot be the baseline"), "{refused}");
        fs::write(dir.path().join(ON_CPU), "no weight\n").expect("a file");
        assert!(Costs::read(dir.path(), Per::Second).expect_err("it is damaged").to_string().contains("damaged"));
    }

    #[test]
    fn the_report_has_the_load_without_its_credentials() {
        let load = ["--rate", "500", "--redis", "redis://alice:hunter2@h:1", "--etcd-password", "hunter2"];
        let report = report(&Stacks::default(), Losses::default(), None, &load.map(String::from));

        let saved = serde_json::to_string(&report).unwrap();
        assert!(saved.contains(r#""--rate","500""#) && !saved.contains("hunter2"), "{saved}");
    }
}
