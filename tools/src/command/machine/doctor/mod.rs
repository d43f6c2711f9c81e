//! `ringraft doctor`: checks whether this machine and this directory can run a node, and how fast.
//!
//! Invariant: every finding that is not ok names its remedy.
//! It changes nothing, except for temporary files in the directory, which it removes.

mod directories;
mod disk;
mod glommio;
mod interrupt;
mod network;
mod security;
mod shards;
mod system;
mod trial;
mod tuning;

use std::fmt;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use comfy_table::{ContentArrangement, Table, presets};
use ringraft_bench::Floor;
use ringraft_engine::config::IoBackend;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::place::{NodeLocation, nearest_dir};
use super::tune::{self, TunedNode};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft doctor --data-dir /var/lib/ringraft
  ringraft doctor --config /etc/ringraft/node.toml       also: who can get at its data
  ringraft doctor --data-dir /var/lib/ringraft --shards 8 --json | jq .findings
  ringraft doctor --data-dir /var/lib/ringraft --json | jq .disk_shards

It loads the disk for some seconds, to find the most shards with which it holds 10,000 puts/s below 10 ms. Give that \
number to `ringraft cluster prepare --disk-shards`.

Settings of the machine that make a node slower are warnings; `ringraft tune` shows the better ones and can set them. A `?` \
marks one that the machine does not show.

Exit code 0: a node can run here, perhaps with warnings. Exit code 1: something must change first.";

/// Measures the latency floor of a single write with plain system calls: a flush in `dir`, a round trip, and the
/// flush of a majority when all `nodes` share that directory's disk.
pub(crate) fn floor(dir: &Path, nodes: u64) -> Result<Floor> {
    let round_trip_us = network::measure()?.value_at_quantile(0.5) as f64;
    let flush_us = disk::flush_p50_us(dir, FLOOR_TIMEOUT)? as f64;
    let majority_flush_us = disk::majority_flush_p50_us(dir, nodes, FLOOR_TIMEOUT)? as f64;
    Ok(Floor { flush_us, round_trip_us, majority_flush_us })
}

/// The time allowed for each flush measurement of the latency floor.
const FLOOR_TIMEOUT: Duration = Duration::from_millis(500);

/// Checks whether this machine can run a node: kernel, io_uring, limits, direct I/O, flush latency, the shards that
/// its disk holds, loopback, settings that slow it down, and what is open.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Doctor {
    #[command(flatten)]
    location: NodeLocation,
    /// Time limit of each flush measurement, in seconds. The search for the disk's shards takes up to 2.4 times as long.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=60))]
    seconds: u64,
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Only builds the executors and writes a file to each disk.
    #[arg(long, hide = true)]
    probe_executor: bool,
}

/// How bad a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Level {
    /// As it should be.
    Ok,
    /// A node runs, but not as well or as safely as it could.
    Warn,
    /// A node cannot run.
    Bad,
}

impl fmt::Display for Level {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Ok => "ok",
            Self::Warn => "WARN",
            Self::Bad => "BAD",
        })
    }
}

/// The value that marks a check whose subject the machine does not show. Its level is `Ok`, since nothing is known to
/// be wrong.
const NOT_MEASURED: &str = "not_measured";

/// The result of one check.
#[derive(Debug, Serialize)]
pub(crate) struct Finding {
    check: &'static str,
    level: Level,
    finding: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    remedy: Option<String>,
    #[serde(skip_serializing_if = "Map::is_empty")]
    values: Map<String, Value>,
}

impl Finding {
    fn new(check: &'static str, level: Level, finding: impl Into<String>, remedy: impl Into<String>) -> Self {
        let remedy = if level == Level::Ok { None } else { Some(remedy.into()) };
        Self { check, level, finding: finding.into(), remedy, values: Map::new() }
    }

    fn ok(check: &'static str, finding: impl Into<String>) -> Self {
        Self::new(check, Level::Ok, finding, "")
    }

    fn bad(check: &'static str, finding: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::new(check, Level::Bad, finding, remedy)
    }

    /// Lowers a failed check of an io_uring requirement to a warning, if the node may fall back to epoll.
    fn with_fallback(mut self, backend: IoBackend) -> Self {
        if self.level == Level::Bad && backend != IoBackend::IoUring {
            self.level = Level::Warn;
            self.finding += ". A node runs on the slower fallback, epoll";
        }
        self
    }

    /// The first column of the table.
    fn mark(&self) -> String {
        if self.values.contains_key(NOT_MEASURED) { String::from("?") } else { self.level.to_string() }
    }

    fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.values.insert(name.to_owned(), value.into());
        self
    }
}

pub(crate) fn run(arguments: &Doctor) -> Result<CommandOutcome> {
    interrupt::remove_files_on_signals()?;
    let location = &arguments.location;
    let config = location.read()?;
    let node = location.settings(config.as_ref());
    let (logs, of_dirs) = directories::examine(&node);
    if arguments.probe_executor {
        self::glommio::probe(&node, &logs)?;
        return Ok(SUCCESS);
    }

    let backend = config.as_ref().map_or(IoBackend::Auto, |config| config.io_backend);
    let of_io_uring = [system::kernel(), system::io_uring_allowed()];
    let mut findings = Vec::from(of_io_uring.map(|finding| finding.with_fallback(backend)));
    findings.push(system::executor(&node, backend, &logs));
    findings.extend([system::memlock(&node), system::open_files()]);

    // Measure the disks before the cores are judged, because the disks bound the advice on shards.
    let timeout = Duration::from_secs(arguments.seconds);
    let of_disks: Vec<Finding> = logs.iter().flat_map(|log| disk::examine(log, &node, backend, timeout)).collect();
    let disk_shards = shards::of_slowest_disk(&of_disks);
    findings.push(system::cores(&node, config.is_some(), disk_shards));
    findings.extend(of_disks);
    findings.extend(of_dirs);

    findings.push(network::loopback());
    findings.extend(config.iter().flat_map(network::missing_addresses));
    findings.push(election_timeout(&findings));
    findings.extend(tune::advise(&TunedNode::of(location, config.as_ref())).into_iter().map(tuning::finding));
    findings.extend(config.iter().flat_map(security::examine));

    let worst = findings.iter().map(|finding| finding.level).max().unwrap_or(Level::Ok);
    if arguments.json {
        let dir = nearest_dir(&node.data_dir).unwrap_or(node.data_dir);
        let report =
            json!({ "worst": worst, "data_dir": dir, (shards::DISK_SHARDS): disk_shards, "findings": findings });
        println!("{}", serde_json::to_string_pretty(&report)?);
    } else {
        println!("{}", table(&findings));
    }
    Ok(CommandOutcome::of(worst != Level::Bad))
}

/// The election timeout should be at least this many times a slow flush plus a slow round trip, which is what a vote
/// costs. Otherwise a slow flush is mistaken for a dead leader.
const FLUSHES_PER_ELECTION_TIMEOUT: u64 = 10;

fn election_timeout(findings: &[Finding]) -> Finding {
    let p999 =
        |name: &str| -> Vec<u64> { findings.iter().filter_map(|finding| finding.values.get(name)?.as_u64()).collect() };
    // Each disk has one finding for each of the two flush methods, and a node uses the faster method. The slowest disk
    // decides.
    let Some(flush_us) = p999("p999_us").chunks(2).filter_map(|disk| disk.iter().min().copied()).max() else {
        return Finding::new(
            "election timeout",
            Level::Warn,
            "unknown, because flushes could not be measured",
            "make direct I/O work in the directory first",
        );
    };
    let round_trip_us = p999("round_trip_p999_us").pop().unwrap_or(0);
    let bears_ms = FLUSHES_PER_ELECTION_TIMEOUT * (flush_us + round_trip_us).div_ceil(1000);
    let (tick_ms, used_ms) = system::default_timers_ms();
    let text =
        format!("this disk is fast enough for election timeouts from {bears_ms} ms; the default is {used_ms} ms");
    let level = if bears_ms <= used_ms { Level::Ok } else { Level::Warn };
    let ticks = bears_ms.div_ceil(tick_ms);
    let remedy = format!(
        "use a faster disk, or start nodes with --election-ticks-min={ticks} --election-ticks-max={}",
        2 * ticks
    );
    Finding::new("election timeout", level, text, remedy).with("bears_ms", bears_ms).with("default_ms", used_ms)
}

fn table(findings: &[Finding]) -> Table {
    let mut table = Table::new();
    table.load_preset(presets::NOTHING).set_content_arrangement(ContentArrangement::Dynamic);
    for finding in findings {
        let remedy = finding.remedy.as_ref().map(|remedy| format!("\n-> {remedy}")).unwrap_or_default();
        table.add_row([finding.mark(), finding.check.to_owned(), format!("{}{remedy}", finding.finding)]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_flushes_call_for_a_longer_election_timeout() {
        let flush = |us: u64| Finding::ok("flush", "").with("p999_us", us);
        assert_eq!(election_timeout(&[flush(900)]).level, Level::Ok);
        let slow = election_timeout(&[flush(900), flush(800), flush(400_000), flush(500_000)]);
        assert_eq!(slow.level, Level::Warn);
        assert_eq!(slow.values["bears_ms"], 4000);
        assert!(slow.remedy.is_some_and(|remedy| remedy.contains("--election-ticks-min=160")));
        assert_eq!(election_timeout(&[]).level, Level::Warn);
    }

    #[test]
    fn only_an_ok_finding_has_no_remedy() {
        assert!(Finding::ok("a", "b").remedy.is_none());
        assert!(Finding::new("a", Level::Warn, "b", "c").remedy.is_some());
        assert!(Level::Bad > Level::Warn && Level::Warn > Level::Ok);
    }
}
