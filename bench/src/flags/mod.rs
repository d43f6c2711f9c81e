//! The flags of `ringraft bench`: declared once, checked once, before anything starts.

pub(crate) mod checks;
pub(crate) mod conditions;
pub(crate) mod rival_address;
pub(crate) mod rivals;
pub(crate) mod ycsb;

use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::builder::ArgPredicate;
use clap::{Args, Command, FromArgMatches, ValueEnum};
use ringraft_load::arrivals::Arrivals;
use ringraft_load::driver::{LoadSpec, Pacing};
use ringraft_load::share::Share;
use ringraft_load::workload::{
    Blend, CommandTemplate, KEYS_MAX, KeyChoice, KeyDistribution, LoadKind, Mix, Variety, WorkloadOptions,
};
use ringraft_net::tls::Tls;
use ringraft_net::wire::Consistency;
use serde::{Deserialize, Serialize};

use self::conditions::FailCondition;
use self::rivals::RivalArgs;
use crate::duration;

/// The system that is measured first, which rivals are compared with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TargetName {
    /// The cluster of `--endpoints`, or a temporary one.
    #[default]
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

/// Whether other generators use the keys of a run; see `runner/key_range.rs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum KeyRange {
    /// Keys that no generator with another --seed uses.
    Own,
    /// The keys from bench-0000000000 on. They are not deleted afterwards.
    Shared,
}

const EXAMPLES: &str = "Examples:
  ringraft bench
      10,000 puts/s for 30 s against a temporary cluster of three nodes
  ringraft bench --closed --clients 256 --duration 15s
      as many puts as 256 clients can make
  ringraft bench --rate 50000 --distribution zipfian --read-percent 50 --output results
      half of the operations are reads, some keys are hot; files go to the directory results
  ringraft bench --closed --etcd 127.0.0.1:2379,127.0.0.1:2381,127.0.0.1:2383 --redis 127.0.0.1:6379 --repeat 3
      the same load for ringraft, etcd and Redis, which take turns three times
  ringraft bench --endpoints 10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000 --json
      measures a running cluster; prints the report as JSON
  ringraft bench --workload a --verify --output results
      YCSB's workload A; checks that the replies are linearizable; results/report.html has the plots
  ringraft bench --command '3 SET session:__key__ __data__ EX 60' --command 'INCR hits:__key__'
      your own mix of Redis commands, with a histogram for each
  ringraft bench --fail-if 'p99>10ms' --fail-if 'achieved<9900'
      for a CI job: the exit code is 1 if the cluster is too slow

For the login and the TLS of other systems, there are --etcd-user, --etcd-password, --etcd-cacert, --etcd-cert, --etcd-key \
and --etcd-insecure, and the same for --redis and --valkey. Other users of the machine see flags, so give a password in \
ETCDCTL_PASSWORD, REDISCLI_AUTH or VALKEYCLI_AUTH.

Latency is measured from the moment when an operation was due, so a stall shows in every operation that it delayed.
tools/docs/benchmarking.md explains the figures and their limits.";

/// The flags of `ringraft bench`. A new flag is a field here.
#[derive(Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct BenchArgs {
    /// How to connect to ringraft. Set by the caller.
    #[arg(skip)]
    pub tls: Tls,
    /// The number of the load's first key. The caller sets it to avoid existing keys.
    #[arg(skip)]
    pub first_key: u64,
    /// The operations of a workload file.
    #[arg(skip)]
    pub(crate) of_file: Option<Blend>,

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

    /// Threads of the generator. They divide the rate, the clients and the connections among them. Without this
    /// flag, a cluster with several shards gets up to one for each shard, as far as there are cores
    #[arg(long, value_name = "N", default_value_t = 1, help_heading = "Load",
          value_parser = clap::value_parser!(u32).range(1..=256))]
    pub threads: u32,

    /// Open loop: how the operations of --rate are spread over time
    #[arg(long, value_name = "HOW", default_value = "even", help_heading = "Load")]
    pub(crate) arrivals: Arrivals,

    /// Begin the warm-up at this time, together with other generators: seconds since 1970, as from
    /// `date +%s -d '30 sec'`, or UTC such as 2030-01-31T12:00:00Z. `bench merge` joins their reports
    #[arg(long, value_name = "WHEN", value_parser = parse_moment, help_heading = "Load",
          conflicts_with = "repeat")]
    pub start_at: Option<SystemTime>,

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

    /// Share of gets; the rest are puts. With --verify the default is 50
    #[arg(long, value_name = "PERCENT", default_value_t = 0, default_value_if("verify", "true", "50"), help_heading = "Data",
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

    /// A workload of YCSB, or compare-and-sets. Keys are zipfian, and values have 1000 bytes unless --value-size is given
    #[arg(long, value_name = "NAME", ignore_case = true, help_heading = "Data",
          conflicts_with_all = ["read_percent", "deletes", "distribution"])]
    pub workload: Option<Mix>,

    /// A Redis command of your own mix, after its weight: '3 INCR count:__key__'. __key__ stands for a key, and __data__ for
    /// a value. Give it once for each command
    #[arg(long = "command", value_name = "'[WEIGHT] COMMAND'", help_heading = "Data",
          conflicts_with_all = ["read_percent", "deletes", "workload", "verify"])]
    pub commands: Vec<CommandTemplate>,

    /// Give values every size from --value-size up to this one, equally often
    #[arg(long, value_name = "BYTES", help_heading = "Data", value_parser = clap::value_parser!(u32).range(0..=1_048_576))]
    pub value_size_max: Option<u32>,

    /// Whether generators that load one running system have keys of their own, or share them [default: own if they are
    /// deleted afterwards, and with --start-at if the load verifies, deletes or inserts; otherwise shared]
    #[arg(long, value_name = "WHOSE", help_heading = "Data")]
    pub(crate) key_range: Option<KeyRange>,

    /// The system to measure; others are compared with it
    #[arg(long, value_name = "SYSTEM", default_value = "ringraft", help_heading = "Systems")]
    pub target: TargetName,

    /// The protocol to use with ringraft; with --command it is redis. For http, the setting http_proxy must not be off
    #[arg(
        long,
        value_name = "PROTOCOL",
        default_value = "native",
        default_value_if("commands", ArgPredicate::IsPresent, "redis"),
        help_heading = "Systems"
    )]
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

    /// Count a write to Redis or Valkey only once so many of its replicas have flushed it too (WAITAOF)
    #[arg(long, value_name = "N", help_heading = "Systems", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) wait_replicas: Option<u16>,

    /// Print the report as one JSON object
    #[arg(long, help_heading = "Output")]
    pub json: bool,

    /// Write report.html, report.json, the plots, and HdrHistogram's files (.hlog, .hgrm) to this directory
    #[arg(long, value_name = "DIR", help_heading = "Output")]
    pub output: Option<PathBuf>,

    /// Print a line per second to standard error, even if it is not a terminal
    #[arg(long, help_heading = "Output")]
    pub progress: bool,

    /// Check while measuring that the replies are linearizable, and read every key at the end. A violation gives exit
    /// code 4. Nobody else may write the keys of the load
    #[arg(long, help_heading = "Output", conflicts_with = "deletes")]
    pub verify: bool,

    /// Exit with code 1 if a figure of the report meets this condition, such as 'p99>10ms', 'achieved<9900',
    /// 'get.p99.95>=1ms' or 'error_rate>0.1%'. Names are paths of --json. May be given several times
    #[arg(long, value_name = "CONDITION", help_heading = "Output")]
    pub fail_if: Vec<FailCondition>,

    #[command(flatten)]
    pub(crate) rivals: RivalArgs,
}

fn parse_moment(text: &str) -> Result<SystemTime, String> {
    let seconds = text.trim().trim_start_matches('@').parse::<f64>().ok();
    let counted = seconds.and_then(|seconds| UNIX_EPOCH.checked_add(Duration::try_from_secs_f64(seconds).ok()?));
    let moment = counted.or_else(|| humantime::parse_rfc3339_weak(text.trim()).ok());
    moment.ok_or_else(|| "expected seconds since 1970, or a time in UTC such as 2030-01-31T12:00:00Z".to_owned())
}

/// Operations in flight during a preload.
const PRELOAD_OUTSTANDING: usize = 512;

impl BenchArgs {
    /// No flag is given, and no variable.
    pub(crate) fn defaults() -> Self {
        let command = Self::augment_args(Command::new("bench")).mut_args(|flag| flag.env(None));
        let matches = command.get_matches_from(["bench"]);
        Self::from_arg_matches(&matches).expect("every flag has a default")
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
    pub(crate) fn preloads(&self) -> bool {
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

    /// Whether the load writes keys beyond `--keys`.
    #[must_use]
    pub(crate) fn inserts(&self) -> bool {
        self.has(LoadKind::Insert)
    }

    /// Whether the load checks its answers in a way that the writes of another generator would upset. After a preload,
    /// a delete fails if its key is missing.
    pub(crate) fn needs_own_keys(&self) -> bool {
        self.verify || (self.deletes && self.preloads())
    }

    /// The operations of `--workload` or `--command`.
    pub(crate) fn blend(&self) -> Option<Blend> {
        if !self.commands.is_empty() {
            let is_even = self.distribution == KeyDistribution::Uniform;
            return Some(Blend::of_commands(
                &self.commands,
                if is_even { KeyChoice::Uniform } else { KeyChoice::Zipfian },
            ));
        }
        self.workload?.blend().or_else(|| self.of_file.clone())
    }

    pub(crate) fn has(&self, kind: LoadKind) -> bool {
        self.blend().is_some_and(|blend| blend.share(kind) > 0.0)
    }

    fn is_numbered(&self) -> bool {
        self.verify || self.blend().is_some_and(|blend| blend.has_two_steps())
    }

    /// These flags, with what `--workload` and `--verify` imply for the others.
    pub(crate) fn with_implied(&self) -> Self {
        let mut args = self.clone();
        if let Some(blend) = self.blend() {
            let is_even = matches!(blend.keys, KeyChoice::Uniform | KeyChoice::Sequential);
            args.distribution = if is_even { KeyDistribution::Uniform } else { KeyDistribution::Zipfian };
            args.read_percent = (blend.share(LoadKind::Get) * 100.0).round() as u8;
        }
        if (self.verify || self.workload.is_some()) && args.preload == PreloadWhen::Auto {
            args.preload = PreloadWhen::Always;
        }
        args
    }

    pub(crate) fn variety(&self, share: Share, first_new_key: u64, earlier_writes: u64) -> Variety {
        Variety {
            blend: self.blend(),
            value_bytes_max: self.value_bytes_max(),
            is_numbered: self.is_numbered(),
            share,
            first_new_key,
            earlier_writes,
        }
    }

    pub(crate) fn value_bytes_max(&self) -> usize {
        self.value_size_max.unwrap_or(self.value_size) as usize
    }

    /// The stream of operations.
    #[must_use]
    pub(crate) fn workload_options(&self) -> WorkloadOptions {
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
    pub(crate) fn load(&self) -> LoadSpec {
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
            operations_max: self.operations,
        }
    }

    /// The preload before the run.
    #[must_use]
    pub(crate) fn preload_load(&self) -> LoadSpec {
        // With large values, fewer operations in flight keep a system busy and save its memory.
        let outstanding = (PRELOAD_OUTSTANDING * 1024 / (self.value_size as usize).max(1024)).max(4);
        LoadSpec { pace: Pacing::Closed { outstanding }, verify_values: false, operations_max: u64::MAX, ..self.load() }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::checks::ArgumentsError;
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

    #[test]
    fn a_moment_is_a_number_or_a_time_in_utc() {
        let expected = Ok(UNIX_EPOCH + Duration::from_millis(1_896_091_200_500));
        for text in ["1896091200.5", "@1896091200.5", "2030-01-31T12:00:00.5Z", "2030-01-31 12:00:00.5"] {
            assert_eq!(parse_moment(text), expected, "{text}");
        }
        for text in ["", "-1", "1e300", "nan", "12:00", "2030-01-31T12:00:00+01:00"] {
            assert!(parse_moment(text).is_err(), "{text}");
        }
    }
}
