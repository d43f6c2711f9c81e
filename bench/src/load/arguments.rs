//! The flags of `ringraft bench`: declared once, checked once, before anything starts.

use ringraft_net::tls::Tls;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Command, FromArgMatches, ValueEnum};
use ringraft_net::wire::Consistency;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::duration;
use crate::load::driver::{LoadSpec, Pacing};
use crate::load::workload::{KEYS_MAX, KeyDistribution, WorkloadOptions};

/// The system that is measured first, which rivals are compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TargetName {
    /// The cluster of `--endpoints`, or a temporary one.
    Ringraft,
    /// The etcd at `--etcd`.
    Etcd,
    /// The Redis at `--redis`.
    Redis,
    /// The Valkey at `--valkey`.
    Valkey,
}

impl TargetName {
    /// The name in reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Ringraft => "ringraft",
            Self::Etcd => "etcd",
            Self::Redis => "redis",
            Self::Valkey => "valkey",
        }
    }
}

/// The protocol between the generator and ringraft.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Protocol {
    /// The binary protocol of the shards.
    Native,
    /// HTTP/1.1 with raw bodies over connections that stay open.
    Http,
    /// gRPC.
    Grpc,
    /// The protocol of Redis Cluster clients.
    Redis,
}

impl Protocol {
    /// The name in reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Native => "native",
            Self::Http => "http",
            Self::Grpc => "grpc",
            Self::Redis => "redis",
        }
    }
}

/// When all keys are written before the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum PreloadWhen {
    /// If the run reads or deletes.
    Auto,
    /// Always.
    Always,
    /// Never; values that are read are then not verified.
    Never,
}

const EXAMPLES: &str = "Examples:
  ringraft bench
      10,000 puts/s for 30 s against a temporary cluster of three nodes
  ringraft bench --arrivals poisson
      the same rate at random times, as from many independent clients
  ringraft bench --closed --clients 256 --duration 15s
      as many puts as 256 clients can make
  ringraft bench --closed --clients 1 --read-percent 100
      latency of one linearizable get at a time
  ringraft bench --closed --clients 1 --operations 300
      300 puts, one after another
  ringraft bench --closed --read-percent 100 --read-consistency follower
      linearizable gets, served by all nodes
  ringraft bench --rate 50000 --distribution zipfian --read-percent 50 --output results
      half of the operations are reads, some keys are hot; files go to the directory results
  ringraft bench --closed --etcd 127.0.0.1:2379,127.0.0.1:2381,127.0.0.1:2383 --redis 127.0.0.1:6379 --repeat 3
      the same load for ringraft, etcd and Redis, which take turns three times
  ringraft bench --protocol grpc --closed --clients 64 --connections 64 --etcd 127.0.0.1:2379
      puts over gRPC, compared with etcd; one connection per client
  ringraft bench --endpoints 10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000 --json
      measures a running cluster; prints the report as JSON
  ringraft bench --workload a --verify --output results
      YCSB's workload A; checks that the replies are linearizable; results/report.html has the plots
  ringraft bench --workload workloads/workloadb --duration 30s
      the load of a workload file of YCSB
  ringraft bench --fail-if 'p99>10ms' --fail-if 'achieved<9900'
      for a CI job: the exit code is 1 if the cluster is too slow
  ringraft bench merge first second --output both
      one report of two generators that were given the same --start-at
  ringraft bench suite --out results
      six benchmarks: write, read and delete latency, failover, staleness, recovery of a follower
  ringraft bench --grow --rate 5000
      what clients notice while nodes join, leave and are replaced
  ringraft bench --steal 20
      like the first example, on a simulated busy host that takes 20% of each core away
  ringraft bench --idle --groups 1000 --duration 20s
      what 1,000 idle groups cost, and how soon they have leaders after a restart

Latency is measured from the moment when an operation was due, so a stall shows in every operation that it delayed.
tools/docs/benchmarking.md explains the figures and their limits.";

/// The flags of `ringraft bench`.
#[derive(Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct BenchArgs {
    /// How to connect to ringraft. Set by the caller.
    #[arg(skip)]
    pub tls: Tls,
    /// The number of the load's first key. The caller sets it to avoid existing keys.
    #[arg(skip)]
    pub first_key: u64,
    /// Open loop: operations per second; each is sent when it is due, even if the system is slow
    #[arg(long, value_name = "N", default_value_t = 10_000, conflicts_with = "closed", help_heading = "Load",
          value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    pub rate: u64,

    /// Closed loop: each client sends its next operation when the last one has its reply
    #[arg(long, help_heading = "Load")]
    pub closed: bool,

    /// Closed loop: number of clients. Without this flag, a cluster with several shards may get more than the default
    #[arg(long, value_name = "N", default_value_t = 256, help_heading = "Load",
          value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub clients: u32,

    /// Closed loop: operations that each client keeps in flight
    #[arg(long, value_name = "N", default_value_t = 1, help_heading = "Load",
          value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub pipeline: u32,

    /// Number of connections that the clients share: per leader (ringraft native and redis, Redis, Valkey), or in total
    /// (ringraft http and grpc, etcd). Without this flag, http has a pool with one request per connection at a time,
    /// and a cluster with several shards may get fewer for each
    #[arg(long, value_name = "N", default_value_t = 8, help_heading = "Load",
          value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub connections: u32,

    /// Open loop: how many operations may be in flight; further ones wait, and the wait counts as latency
    #[arg(long, value_name = "N", default_value_t = 16_384, help_heading = "Load",
          value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub outstanding: u32,

    /// Open loop: shortest sleep between two sends. Lower values use more CPU; higher values add up to that much
    /// latency. With --protocol http or grpc, whose servers need more of a shared CPU, the default is 400us. With
    /// --arrivals poisson it is 0s
    #[arg(long, value_name = "TIME", default_value = "100us", value_parser = duration::parse, help_heading = "Load")]
    pub wake: Duration,

    /// How long to measure, for example 15s, 500ms or 2m
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration::parse, help_heading = "Load")]
    pub duration: Duration,

    /// Stop after this many measured operations, even if --duration is not over
    #[arg(long, value_name = "N", default_value_t = u64::MAX, hide_default_value = true, help_heading = "Load",
          value_parser = clap::value_parser!(u64).range(1..))]
    pub operations: u64,

    /// Warm-up: how long to load before measuring
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = duration::parse, help_heading = "Load")]
    pub warmup: Duration,

    /// Deadline of each operation; at the end, how long to wait for the last replies
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = duration::parse, help_heading = "Load")]
    pub timeout: Duration,

    /// Number of rounds. With several systems they take turns, and ratios are medians over the rounds
    #[arg(long, value_name = "N", default_value_t = 1, help_heading = "Load",
          value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub repeat: u32,

    /// Simulate a busy host: take this share of each core away from everything else, in pieces of 1 to 10 ms at random
    /// times. Uses real-time threads, which need root or `ulimit -r`
    #[arg(long, value_name = "PERCENT", help_heading = "Load",
          value_parser = clap::value_parser!(u8).range(1..=90))]
    pub steal: Option<u8>,

    /// Seed of the random times of --steal
    #[arg(long, value_name = "N", default_value_t = 1, requires = "steal", help_heading = "Load")]
    pub steal_seed: u64,

    /// Size of a value in bytes
    #[arg(long, value_name = "BYTES", default_value_t = 128, help_heading = "Data",
          value_parser = clap::value_parser!(u32).range(0..=1_048_576))]
    pub value_size: u32,

    /// Number of distinct keys (16 bytes each)
    #[arg(long, value_name = "N", default_value_t = 100_000, help_heading = "Data",
          value_parser = clap::value_parser!(u64).range(1..=KEYS_MAX))]
    pub keys: u64,

    /// How keys are chosen
    #[arg(long, value_name = "HOW", default_value = "uniform", help_heading = "Data")]
    pub distribution: KeyDistribution,

    /// Share of gets; the rest are puts
    #[arg(long, value_name = "PERCENT", default_value_t = 0, help_heading = "Data",
          value_parser = clap::value_parser!(u8).range(0..=100))]
    pub read_percent: u8,

    /// Delete keys instead of reading and writing them. Each key is deleted once; when none is left, all are written
    /// again
    #[arg(long, help_heading = "Data", conflicts_with = "read_percent")]
    pub deletes: bool,

    /// How fresh gets must be (ringraft only): linearizable, lease (needs the node setting lease_reads), follower or
    /// stale. The last two are spread over all nodes
    #[arg(long, value_name = "KIND", default_value = "linearizable", help_heading = "Data")]
    pub read_consistency: Consistency,

    /// Seed of the random keys, values, order and arrivals
    #[arg(long, value_name = "N", default_value_t = 1, help_heading = "Data")]
    pub seed: u64,

    /// Whether to write every key once before the run, so that values can be verified when they are read
    #[arg(long, value_name = "WHEN", default_value = "auto", help_heading = "Data")]
    pub preload: PreloadWhen,

    /// The system to measure; others are compared with it
    #[arg(long, value_name = "SYSTEM", default_value = "ringraft", help_heading = "Systems")]
    pub target: TargetName,

    /// The protocol to use with ringraft. For http, set http_proxy on the nodes, so that followers pass writes on to
    /// the leader
    #[arg(long, value_name = "PROTOCOL", default_value = "native", help_heading = "Systems")]
    pub protocol: Protocol,

    /// Measure this running ringraft cluster instead of a temporary one; give its addresses for the chosen protocol
    #[arg(long, value_name = "HOST:PORT,..", value_delimiter = ',', help_heading = "Systems")]
    pub endpoints: Vec<String>,

    /// Do not delete the keys of the load from the cluster of --endpoints afterwards
    #[arg(long, requires = "endpoints", help_heading = "Systems")]
    pub keep_keys: bool,

    /// Measure this etcd too, in the same run
    #[arg(long, value_name = "HOST:PORT,..", value_delimiter = ',', help_heading = "Systems")]
    pub etcd: Vec<String>,

    /// Measure this Redis too, in the same run
    #[arg(long, value_name = "HOST:PORT", help_heading = "Systems")]
    pub redis: Option<String>,

    /// Measure this Valkey too, in the same run
    #[arg(long, value_name = "HOST:PORT", help_heading = "Systems")]
    pub valkey: Option<String>,

    /// Print the report as one JSON object
    #[arg(long, help_heading = "Output")]
    pub json: bool,

    /// Write report.html, report.json, the plots, and HdrHistogram's files (.hlog, .hgrm) to this directory
    #[arg(long, value_name = "DIR", help_heading = "Output")]
    pub output: Option<PathBuf>,

    /// Print a line per second to standard error, even if it is not a terminal
    #[arg(long, help_heading = "Output")]
    pub progress: bool,
}

/// Flags that contradict each other.
#[derive(Debug, Error, PartialEq, Eq)]
pub enum ArgumentsError {
    /// `--target X` without the address of X.
    #[error("--target {0} needs its address: --{0} HOST:PORT")]
    Address(&'static str),
    /// Nothing would be measured.
    #[error("--duration must be longer than zero")]
    Duration,
    /// Too coarse to be a schedule.
    #[error("--wake must be at most 100ms")]
    Wake,
    /// Every operation would fail.
    #[error("--timeout must be longer than zero")]
    Timeout,
    /// More than the generator holds.
    #[error("--clients times --pipeline must be at most 1000000")]
    Outstanding,
    /// The preload would not end.
    #[error("--keys must be at most 100000000 when they are preloaded (--preload never reads without it)")]
    Keys,
    /// The nodes of another machine would notice nothing.
    #[error("--steal slows only this machine, so --endpoints must be loopback addresses such as 127.0.0.1:7100")]
    StealElsewhere,
}

const OUTSTANDING_MAX: u64 = 1_000_000;
const PRELOAD_KEYS_MAX: u64 = 100_000_000;
/// Operations in flight during a preload.
const PRELOAD_OUTSTANDING: usize = 512;

impl BenchArgs {
    /// No flag is given.
    pub(crate) fn defaults() -> Self {
        let matches = Self::augment_args(Command::new("bench")).get_matches_from(["bench"]);
        Self::from_arg_matches(&matches).expect("every flag has a default")
    }

    /// Finds contradictions between flags; single flags were checked when they were parsed.
    pub fn validate(&self) -> Result<(), ArgumentsError> {
        match self.target {
            TargetName::Etcd if self.etcd.is_empty() => return Err(ArgumentsError::Address("etcd")),
            TargetName::Redis if self.redis.is_none() => return Err(ArgumentsError::Address("redis")),
            TargetName::Valkey if self.valkey.is_none() => return Err(ArgumentsError::Address("valkey")),
            _ => {}
        }
        if self.duration.is_zero() {
            return Err(ArgumentsError::Duration);
        }
        if self.timeout.is_zero() {
            return Err(ArgumentsError::Timeout);
        }
        if self.wake > Duration::from_millis(100) {
            return Err(ArgumentsError::Wake);
        }
        if u64::from(self.clients) * u64::from(self.pipeline) > OUTSTANDING_MAX {
            return Err(ArgumentsError::Outstanding);
        }
        if self.preloads() && self.keys > PRELOAD_KEYS_MAX {
            return Err(ArgumentsError::Keys);
        }
        let is_here =
            |endpoint: &String| endpoint.parse::<std::net::SocketAddr>().is_ok_and(|to| to.ip().is_loopback());
        if self.steal.is_some() && !self.endpoints.iter().all(is_here) {
            return Err(ArgumentsError::StealElsewhere);
        }
        Ok(())
    }

    /// Whether the caller has to start a ringraft cluster for this run.
    #[must_use]
    pub fn needs_cluster(&self) -> bool {
        self.target == TargetName::Ringraft && self.endpoints.is_empty()
    }

    /// Whether one client sends one request at a time, so that the run measures latency.
    #[must_use]
    pub fn is_one_at_a_time(&self) -> bool {
        self.closed && self.clients == 1 && self.pipeline == 1
    }

    /// Whether every key is written before the run.
    #[must_use]
    pub fn preloads(&self) -> bool {
        match self.preload {
            PreloadWhen::Auto => self.read_percent > 0 || self.deletes,
            PreloadWhen::Always => true,
            PreloadWhen::Never => false,
        }
    }

    /// The systems to measure, in order.
    #[must_use]
    pub fn systems(&self) -> Vec<TargetName> {
        let rivals = [
            (TargetName::Etcd, !self.etcd.is_empty()),
            (TargetName::Redis, self.redis.is_some()),
            (TargetName::Valkey, self.valkey.is_some()),
        ];
        let rivals = rivals.iter().filter(|(name, given)| *given && *name != self.target).map(|(name, _)| *name);
        std::iter::once(self.target).chain(rivals).collect()
    }

    /// The stream of operations.
    #[must_use]
    pub fn workload(&self) -> WorkloadOptions {
        WorkloadOptions {
            first_key: self.first_key,
            keys: self.keys,
            distribution: self.distribution,
            value_bytes: self.value_size as usize,
            read_percent: self.read_percent,
            deletes: self.deletes,
            seed: self.seed,
        }
    }

    /// The load parameters of the measured run.
    #[must_use]
    pub fn load(&self) -> LoadSpec {
        let pace = if self.closed {
            Pacing::Closed { outstanding: (self.clients * self.pipeline) as usize }
        } else {
            Pacing::Open { rate: self.rate, outstanding_max: self.outstanding as usize }
        };
        LoadSpec {
            pace,
            warmup_ns: self.warmup.as_nanos() as u64,
            window_ns: self.duration.as_nanos() as u64,
            timeout_ns: self.timeout.as_nanos() as u64,
            wake_ns_min: self.wake.as_nanos() as u64,
            verify_values: self.preloads(),
            samples_max: 0,
            writes_max: 0,
            operations_max: self.operations,
        }
    }

    /// The preload before the run.
    #[must_use]
    pub fn preload_load(&self) -> LoadSpec {
        // With large values, fewer operations in flight keep a system busy and save its memory.
        let outstanding = (PRELOAD_OUTSTANDING * 1024 / (self.value_size as usize).max(1024)).max(4);
        LoadSpec { pace: Pacing::Closed { outstanding }, verify_values: false, operations_max: u64::MAX, ..self.load() }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Program {
        #[command(flatten)]
        bench: BenchArgs,
    }

    fn parse(words: &[&str]) -> Result<BenchArgs, clap::Error> {
        Program::try_parse_from(std::iter::once(&"bench").chain(words)).map(|program| program.bench)
    }

    #[test]
    fn defaults_are_those_of_the_main_job() {
        let args = parse(&[]).unwrap();
        assert_eq!((args.rate, args.clients, args.connections, args.pipeline), (10_000, 256, 8, 1));
        assert_eq!((args.duration.as_secs(), args.warmup.as_secs(), args.value_size, args.keys), (30, 3, 128, 100_000));
        assert!(args.needs_cluster() && !args.preloads() && args.validate().is_ok());
        assert_eq!(args.protocol, Protocol::Native);
        assert!(matches!(args.load().pace, Pacing::Open { rate: 10_000, .. }));
        assert_eq!(args.systems(), [TargetName::Ringraft]);
    }

    #[test]
    fn rivals_join_the_run() {
        let words = ["--closed", "--etcd", "a:1,b:2,c:3", "--redis", "d:4", "--valkey", "e:5", "--clients", "64"];
        let args = parse(&words).unwrap();
        assert_eq!(args.etcd, ["a:1", "b:2", "c:3"]);
        assert_eq!(args.systems(), [TargetName::Ringraft, TargetName::Etcd, TargetName::Redis, TargetName::Valkey]);
        assert!(matches!(args.load().pace, Pacing::Closed { outstanding: 64 }));
        let args = parse(&["--target", "redis", "--redis", "d:4"]).unwrap();
        assert_eq!(args.systems(), [TargetName::Redis]);
        assert!(!args.needs_cluster());
    }

    #[test]
    fn nonsense_is_refused() {
        for words in [
            ["--rate", "0"],
            ["--read-percent", "101"],
            ["--value-size", "1048577"],
            ["--steal", "91"],
            ["--duration", "15"],
            ["--clients", "0"],
            ["--keys", "0"],
            ["--distribution", "normal"],
        ] {
            assert!(parse(&words).is_err(), "{words:?}");
        }
        assert!(parse(&["--closed", "--rate", "5"]).is_err());
        assert!(parse(&["--deletes", "--read-percent", "5"]).is_err());
        assert!(parse(&["--steal", "5", "--endpoints", "127.0.0.1:1"]).unwrap().validate().is_ok());
        let refused = |words: &[&str]| parse(words).unwrap().validate().unwrap_err();
        assert_eq!(refused(&["--steal", "5", "--endpoints", "10.0.0.1:1"]), ArgumentsError::StealElsewhere);
        assert_eq!(refused(&["--target", "etcd"]), ArgumentsError::Address("etcd"));
        assert_eq!(refused(&["--target", "valkey", "--redis", "d:4"]), ArgumentsError::Address("valkey"));
        assert_eq!(refused(&["--duration", "0s"]), ArgumentsError::Duration);
        assert_eq!(refused(&["--timeout", "0s"]), ArgumentsError::Timeout);
        assert_eq!(refused(&["--wake", "1s"]), ArgumentsError::Wake);
        assert_eq!(refused(&["--clients", "100000", "--pipeline", "1000"]), ArgumentsError::Outstanding);
        assert_eq!(refused(&["--keys", "200000000", "--read-percent", "1"]), ArgumentsError::Keys);
    }
}
