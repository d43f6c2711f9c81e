//! `ringraft bench sweep`: latency and CPU from an idle system to one that cannot keep up.
//!
//! Invariant: each rate has a run of its own, on a new temporary cluster unless `--endpoints` names one, so no rate suffers
//! from the one before it.

mod curve;
mod search;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, bail};
use clap::Args;
use ringraft_bench::{duration, hidden_words, with_credentials_of};
use ringraft_load::figures::time;
use ringraft_tools::status;

use self::curve::{Curve, Point, Setting};
use self::search::Showing;
use super::reports::{self, System};
use crate::command::shared::outcome::Usage;

/// The flags of `ringraft bench` that name another system. Each takes one value.
const RIVAL_FLAGS: [&str; 3] = ["--etcd", "--redis", "--valkey"];
/// The flags of `ringraft bench` that apply only to ringraft and take one value.
const RINGRAFT_FLAGS: [&str; 7] =
    ["--endpoints", "--protocol", "--read-consistency", "--nodes", "--groups", "--shards", "--dir"];
/// The flags that apply only to ringraft and take no value.
const RINGRAFT_SWITCHES: [&str; 2] = ["--keep-keys", "--secure"];
/// The duration of each run of a search, unless `--duration` is given.
const PROBE: Duration = Duration::from_secs(10);
/// A run that confirms the result of a search is this many times as long as the other runs.
const LONGER: u32 = 3;

const EXAMPLES: &str = "\
Examples:
  ringraft bench sweep
      the curve of a temporary cluster, in rounds of 30 s
  ringraft bench sweep --search -- --endpoints 10.0.0.1:7100
      how much that cluster can take with a p99 of at most 10 ms
  ringraft bench sweep --search -- --endpoints 10.0.0.1:7100 --command '3 GET page:__key__' --command 'INCR hits:__key__'
      the same for your own mix of Redis commands
  ringraft bench sweep --rates 1000,10000,100000 --output results -- --duration 10s --nodes 5
      three rates for a cluster of five nodes; figures and plots go to the directory results
  ringraft bench sweep -- --duration 10s --redis 127.0.0.1:6379
      the same load for Redis, in the same table
  ringraft bench sweep --before old/ringraft -- --duration 10s
      an earlier build too, in turns with this one";

/// Measures latency and CPU at rising rates, and says up to which rate each system keeps its p99 below a limit.
#[derive(Clone, Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Sweep {
    /// Operations per second, from low to high. The sweep ends early when no system keeps up
    #[arg(long, value_name = "N,..", value_delimiter = ',', value_parser = clap::value_parser!(u64).range(1..=10_000_000),
        default_value = "1000,2000,5000,10000,20000,50000,100000,200000", default_value_if("search", "true", "100,10000000"))]
    rates: Vec<u64>,
    /// Search for the highest rate within --limit, in runs of 10s unless they get a --duration, and confirm it in a run
    /// three times as long. With --rates, it stays between the lowest and the highest of those
    #[arg(long)]
    search: bool,
    /// The p99 that a system must keep, for example 10ms
    #[arg(long, value_name = "TIME", default_value = "10ms", value_parser = duration::parse)]
    limit: Duration,
    /// Also measure this earlier build of ringraft at each rate, on a temporary cluster of its own
    #[arg(long, value_name = "BINARY")]
    before: Option<PathBuf>,
    /// Write sweep.html, sweep.json, latency.svg and cpu.svg to this directory
    #[arg(long, value_name = "DIR")]
    output: Option<PathBuf>,
    /// Print the report as one JSON object
    #[arg(long)]
    json: bool,
    /// Arguments for `ringraft bench`, after `--`; `ringraft bench --help` lists them
    #[arg(last = true, value_name = "BENCH ARGUMENTS")]
    bench_arguments: Vec<String>,
}

pub(super) fn run(arguments: &Sweep, stop: &AtomicBool) -> Result<()> {
    let bench_arguments = &arguments.bench_arguments;
    if arguments.before.is_some() && bench_arguments.iter().any(|word| word.starts_with("--endpoints")) {
        return Err(Usage::of("with --before, each build starts its own cluster: leave out --endpoints").into());
    }
    if let Some(dir) = &arguments.output {
        reports::prepare_dir(dir, curve::REPORT)?;
    }
    let own = std::env::current_exe().context("cannot find the path of this program")?;
    let shown = hidden_words(bench_arguments);
    let mut curve = Curve {
        bench_arguments: &shown,
        setting: setting(bench_arguments),
        p99_limit_us: arguments.limit.as_micros().try_into()?,
        ..Curve::default()
    };
    let duration = arguments.search.then(|| probe_duration(bench_arguments)).transpose().map_err(Usage::of)?;
    let mut loads = if arguments.search { each_system(bench_arguments) } else { vec![bench_arguments.clone()] }
        .into_iter()
        .map(|words| SweptLoad { binary: &own, words, suffix: "", stop })
        .collect::<Vec<_>>();
    if let Some(binary) = &arguments.before {
        let words = split_flags(&with_credentials_of("ringraft", &loads[0].words), &RIVAL_FLAGS).0;
        loads.push(SweptLoad { binary, words, suffix: ", before", stop });
    }
    let rates = Vec::from_iter(BTreeSet::from_iter(arguments.rates.iter().copied()));
    let measured = match duration {
        Some(duration) => search(&loads, rates[0]..=rates[rates.len() - 1], duration, &mut curve),
        None => rise(&loads, &rates, &mut curve),
    };
    if curve.points.is_empty() {
        return measured;
    }
    curve.interrupted = measured.is_err();
    curve.conclude(duration.map(|duration| LONGER * duration));
    let (as_json, text) = (serde_json::to_string_pretty(&curve)?, curve::page(&curve, None).text());
    let written = arguments.output.as_ref().map_or(Ok(()), |dir| curve::write(dir, &curve, &as_json));
    let ending = curve.verdict.as_ref().map(|verdict| format!("\n{}\n\n{verdict}", curve.bars()));
    println!("{}", if arguments.json { as_json } else { text + &ending.unwrap_or_default() });
    if let (Some(dir), Ok(())) = (&arguments.output, &written) {
        reports::name_page(dir, "sweep.html");
    }
    measured.and(written)
}

/// When and where a sweep runs, and the release of the cluster if that is a running one and tells it.
fn setting(bench_arguments: &[String]) -> Setting {
    let endpoints = split_flags(bench_arguments, &["--endpoints"]).1;
    let is_gateway = split_flags(bench_arguments, &["--protocol"]).1.iter().any(|(_, it)| it == "http" || it == "grpc");
    let first = endpoints.first().and_then(|(_, list)| list.split(',').next());

    let version = env!("CARGO_PKG_VERSION");
    let cluster_release = match first {
        None => Some(version.to_owned()),
        Some(_) if is_gateway => None,
        Some(address) => status::shard(address).ok().map(|shard| shard.release),
    };
    Setting {
        started_utc: ringraft_access::rfc3339(SystemTime::now()),
        version,
        cluster_release,
        host: ringraft_bench::host::facts(&BTreeSet::new()),
    }
}

/// A `ringraft bench` command line without its `--rate`.
struct SweptLoad<'a> {
    binary: &'a Path,
    words: Vec<String>,
    /// The suffix for the names of this load's systems in the report.
    suffix: &'static str,
    stop: &'a AtomicBool,
}

impl SweptLoad<'_> {
    fn run(&self, rate: u64, duration: Option<Duration>) -> Result<Vec<System>> {
        let length = duration.map_or(String::new(), |duration| format!(" for {duration:?}"));
        let label = format!("measuring {rate} operations/s{length}");
        let duration = duration.map(|duration| format!("--duration={}us", duration.as_micros()));
        let words = [&[format!("--rate={rate}")], duration.as_slice(), &self.words].concat();
        let systems = reports::run(self.binary, &words, &label, self.stop)
            .with_context(|| format!("the run of {} with {rate} operations/s failed", self.binary.display()))?
            .with_context(|| format!("stopped at {rate} operations/s"))?;

        // A load that is refused would be refused at any rate, so its runs say nothing about the capacity.
        if let Some(refused) = systems.iter().find_map(|system| system.refused.as_ref()) {
            bail!("at {rate} operations/s, {refused}");
        }
        Ok(systems.into_iter().map(|system| System { target: system.target + self.suffix, ..system }).collect())
    }
}

/// Runs all systems at each rate, until none keeps up.
fn rise(loads: &[SweptLoad<'_>], rates: &[u64], curve: &mut Curve<'_>) -> Result<()> {
    for &rate in rates {
        eprintln!("{rate} operations/s ...");
        let mut point = Point { rate, confirms: false, systems: loads[0].run(rate, None)? };
        if let Some(before) = loads.get(1) {
            point.systems.splice(1..1, before.run(rate, None)?);
        }
        let is_last = point.systems.iter().all(|system| point.shows(system, curve.p99_limit_us) == Showing::Overloaded);
        curve.points.push(point);
        if is_last {
            break;
        }
    }
    Ok(())
}

/// Searches for the highest rate of each system. The systems take turns, and their confirming runs come last, close
/// together in time.
fn search(
    loads: &[SweptLoad<'_>],
    rates: RangeInclusive<u64>,
    duration: Duration,
    curve: &mut Curve<'_>,
) -> Result<()> {
    eprintln!("searching for the highest rate within the limit, in runs of {duration:?}");
    let mut runs = vec![Vec::new(); loads.len()];
    loop {
        let probes: Vec<_> = runs.iter().map(|runs| search::next(&rates, runs)).collect();
        let Some(confirms) = probes.iter().flatten().map(|probe| probe.confirms).min() else { return Ok(()) };
        let duration = if confirms { LONGER * duration } else { duration };
        for ((load, runs), probe) in loads.iter().zip(&mut runs).zip(probes) {
            let Some(probe) = probe.filter(|probe| probe.confirms == confirms) else { continue };
            let point = Point { rate: probe.rate, confirms, systems: load.run(probe.rate, Some(duration))? };
            let system = &point.systems[0];
            eprintln!(
                "{}: {} operations/s for {duration:?}: p99 {}",
                system.target,
                probe.rate,
                time(system.latency_us.p99)
            );
            runs.push((probe, point.shows(system, curve.p99_limit_us)));
            curve.points.push(point);
        }
    }
}

fn probe_duration(words: &[String]) -> Result<Duration, String> {
    match split_flags(words, &["--output", "--json", "--rate", "--closed", "--operations"]).1.first() {
        Some((flag @ ("--output" | "--json"), _)) => return Err(format!("{flag} belongs before `--`")),
        Some((flag, _)) => {
            return Err(format!("--search chooses the rate and the length of each run: leave out {flag}"));
        }
        None => {}
    }
    match &split_flags(words, &["--duration"]).1[..] {
        [] => Ok(PROBE),
        [(_, text)] => match duration::parse(text).map_err(|error| format!("--duration: {error}"))? {
            long if long > Duration::from_secs(86_400) / LONGER => {
                Err("with --search, --duration is at most 8h".to_owned())
            }
            duration => Ok(duration),
        },
        _ => Err("--search takes one --duration".to_owned()),
    }
}

/// For each system of a load, the arguments that measure only that one. They have no `--duration`.
fn each_system(words: &[String]) -> Vec<Vec<String>> {
    let (rest, target) = split_flags(&split_flags(words, &["--duration"]).0, &["--target"]);
    let (rest, addresses) = split_flags(&rest, &RIVAL_FLAGS);
    let mut names = vec![target.first().map_or("ringraft", |target| &target.1)];
    for (flag, _) in &addresses {
        names.extend(flag.strip_prefix("--").filter(|name| !names.contains(name)));
    }
    let alone = |name: &str| {
        let own = addresses.iter().filter(|it| it.0[2..] == *name).map(|(flag, address)| format!("{flag}={address}"));
        let load = if name == "ringraft" { rest.clone() } else { without_ringraft_flags(&rest) };
        own.chain([format!("--target={name}")]).chain(with_credentials_of(name, &load)).collect()
    };
    names.into_iter().map(alone).collect()
}

/// The arguments for a rival's run. The others would have no effect there, and the run would warn of them.
fn without_ringraft_flags(words: &[String]) -> Vec<String> {
    let before_node_arguments = split_flags(words, &RINGRAFT_FLAGS).0.into_iter().take_while(|word| word != "--");
    before_node_arguments.filter(|word| !RINGRAFT_SWITCHES.contains(&word.as_str())).collect()
}

/// The arguments of `ringraft bench` without some flags, and those flags with their values.
fn split_flags(arguments: &[String], flags: &[&'static str]) -> (Vec<String>, Vec<(&'static str, String)>) {
    let (mut words, mut kept, mut taken) = (arguments.iter().map(String::as_str), Vec::new(), Vec::new());
    while let Some(word) = words.next() {
        let (name, value) = word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value)));
        match flags.iter().find(|flag| **flag == name) {
            Some(flag) => taken.push((*flag, value.or_else(|| words.next()).unwrap_or_default().to_owned())),
            None if word == "--" => kept.extend([word].into_iter().chain(&mut words).map(String::from)),
            None => kept.push(word.to_owned()),
        }
    }
    (kept, taken)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_earlier_build_gets_the_load_without_the_other_systems() {
        let arguments = ["--redis", "a:1", "--protocol", "redis", "--etcd=b:2", "--nodes=5"].map(String::from);
        assert_eq!(split_flags(&arguments, &RIVAL_FLAGS).0, ["--protocol", "redis", "--nodes=5"]);
    }

    #[test]
    fn a_search_loads_each_system_alone() {
        let each =
            |line: &str| Vec::from_iter(each_system(&shlex::split(line).unwrap()).iter().map(|words| words.join(" ")));
        assert_eq!(
            each("--duration 1s --etcd a --etcd=b -- --redis"),
            ["--target=ringraft -- --redis", "--etcd=a --etcd=b --target=etcd"]
        );
        assert_eq!(
            each("--endpoints e --keep-keys --keys 5 --valkey v"),
            ["--target=ringraft --endpoints e --keep-keys --keys 5", "--valkey=v --target=valkey --keys 5"]
        );
        assert_eq!(
            each("--redis r --target valkey --valkey v"),
            ["--valkey=v --target=valkey", "--redis=r --target=redis"]
        );
    }
}
