//! The flags that only a whole run has: threads, a common start, named workloads, the check, and conditions.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clap::{Args, ValueEnum};
use thiserror::Error;

use crate::load::arguments::{BenchArgs, PreloadWhen, Protocol, TargetName};
use crate::load::arrivals::Arrivals;
use crate::load::share::Share;
use crate::load::workload::{Blend, KeyChoice, KeyDistribution, LoadKind, MARK_BYTES, Mix, Variety};
use crate::reporting::conditions::FailCondition;
use crate::runner::rival_flags::RivalArgs;

/// The most keys with `--verify`, which keeps a few hundred bytes for each.
const VERIFIED_KEYS_MAX: u64 = 10_000_000;
/// The most keys with `--key-range own`. It is more than any preload has, and fits 64 times into all key numbers.
pub(super) const OWN_KEYS_MAX: u64 = 150_000_000;
const START_DELAY_MAX: Duration = Duration::from_secs(86_400);

/// Whether other generators use the keys of a run; see `key_range.rs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum KeyRange {
    /// Keys that no generator with another --seed uses.
    Own,
    /// The keys from bench-0000000000 on. They are not deleted afterwards.
    Shared,
}

/// Further flags of `ringraft bench`, beside [`BenchArgs`], which is frozen. A new flag is a field here.
#[derive(Args, Clone, Debug)]
#[non_exhaustive]
pub struct RunArgs {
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

    /// A workload of YCSB, or compare-and-sets. Keys are zipfian, and values have 1000 bytes unless --value-size is given
    #[arg(long, value_name = "NAME", ignore_case = true, help_heading = "Data",
          conflicts_with_all = ["read_percent", "deletes", "distribution"])]
    pub workload: Option<Mix>,

    /// Give values every size from --value-size up to this one, equally often
    #[arg(long, value_name = "BYTES", help_heading = "Data", value_parser = clap::value_parser!(u32).range(0..=1_048_576))]
    pub value_size_max: Option<u32>,

    /// Whether generators that load one running system have keys of their own, or share them [default: own if they are
    /// deleted afterwards, and with --start-at if --verify or --deletes needs that; otherwise shared]
    #[arg(long, value_name = "WHOSE", help_heading = "Data")]
    pub(crate) key_range: Option<KeyRange>,

    /// Check while measuring that the replies are linearizable, and read every key at the end. A violation gives exit
    /// code 4. Nobody else may write the keys of the load
    #[arg(long, help_heading = "Output", conflicts_with = "deletes")]
    pub verify: bool,

    /// Exit with code 1 if a figure of the report meets this condition, such as 'p99>10ms', 'achieved<9900',
    /// 'get.p99.95>=1ms' or 'error_rate>0.1%'. Names are paths of --json. May be given several times
    #[arg(long, value_name = "CONDITION", help_heading = "Output")]
    pub fail_if: Vec<FailCondition>,

    /// Count a write to Redis or Valkey only once so many of its replicas have flushed it too (WAITAOF)
    #[arg(long, value_name = "N", help_heading = "Systems", value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) wait_replicas: Option<u16>,

    #[command(flatten)]
    pub(crate) rivals: RivalArgs,

    /// The operations of a workload file.
    #[arg(skip)]
    pub(crate) of_file: Option<Blend>,
}

impl Default for RunArgs {
    fn default() -> Self {
        Self {
            threads: 1,
            arrivals: Arrivals::Even,
            start_at: None,
            workload: None,
            value_size_max: None,
            key_range: None,
            verify: false,
            fail_if: Vec::new(),
            wait_replicas: None,
            rivals: RivalArgs::default(),
            of_file: None,
        }
    }
}

/// A flag of [`RunArgs`] that cannot be followed.
#[derive(Debug, Error, PartialEq, Eq)]
#[error("{0}")]
pub struct RunArgsError(String);

fn parse_moment(text: &str) -> Result<SystemTime, String> {
    let seconds = text.trim().trim_start_matches('@').parse::<f64>().ok();
    let counted = seconds.and_then(|seconds| UNIX_EPOCH.checked_add(Duration::try_from_secs_f64(seconds).ok()?));
    let moment = counted.or_else(|| humantime::parse_rfc3339_weak(text.trim()).ok());
    moment.ok_or_else(|| "expected seconds since 1970, or a time in UTC such as 2030-01-31T12:00:00Z".to_owned())
}

impl RunArgs {
    /// Finds contradictions with the other flags.
    pub fn validate(&self, args: &BenchArgs) -> Result<(), RunArgsError> {
        let (threads, is_cas) = (u64::from(self.threads), self.workload == Some(Mix::Cas));
        let divided = [
            if args.closed { ("--clients", args.clients.into()) } else { ("--outstanding", args.outstanding.into()) },
            ("--operations", args.operations),
            ("--keys with --deletes", if args.deletes { args.keys } else { u64::MAX }),
        ];
        if let Some((flag, number)) = divided.into_iter().find(|divided| divided.1 < threads) {
            return Err(RunArgsError(format!("--threads {threads} is more than {flag}, which is {number}")));
        }
        let is_redis_port = args.target == TargetName::Ringraft && args.protocol == Protocol::Redis;
        let delay = self.start_at.map(|at| at.duration_since(SystemTime::now()));
        let rules = [
            (
                self.value_size_max.is_some_and(|max| max < args.value_size),
                "--value-size-max is below --value-size, which by default is 128, or 1000 with --workload",
            ),
            (
                self.is_numbered() && (args.value_size as usize) < MARK_BYTES,
                "--verify and workloads with read-modify-writes or compare-and-sets need a --value-size of at least 8",
            ),
            (
                (self.verify || is_cas) && args.preload == PreloadWhen::Never,
                "--verify and --workload cas must know every value, so they cannot have --preload never",
            ),
            (self.verify && args.keys > VERIFIED_KEYS_MAX, "--keys must be at most 10000000 with --verify"),
            (
                self.key_range == Some(KeyRange::Shared) && self.needs_own_keys(args),
                "--verify and --deletes would take the writes of other generators for faults, so they cannot have --key-range shared",
            ),
            (
                self.key_range == Some(KeyRange::Own) && args.keys > OWN_KEYS_MAX,
                "--keys must be at most 150000000 with --key-range own",
            ),
            (
                is_redis_port && self.has(LoadKind::Scan),
                "a workload with scans, such as e, needs another --protocol than redis, which has no scan in the order of the keys",
            ),
            (self.start_at.is_some() && args.systems().len() > 1, "--start-at is for one system, without rivals"),
            (matches!(delay, Some(Err(_))), "--start-at is in the past"),
            (
                matches!(delay, Some(Ok(delay)) if delay > START_DELAY_MAX),
                "--start-at is more than a day ahead; a number is seconds since 1970",
            ),
        ];
        if let Some((_, rule)) = rules.into_iter().find(|rule| rule.0) {
            return Err(RunArgsError(rule.to_owned()));
        }
        self.applied_to(args).validate().map_err(|error| RunArgsError(error.to_string()))
    }

    /// Whether the load writes keys beyond `--keys`.
    #[must_use]
    pub fn inserts(&self) -> bool {
        self.has(LoadKind::Insert)
    }

    /// Whether the load checks its answers in a way that the writes of another generator would upset. After a preload,
    /// a delete fails if its key is missing.
    pub(super) fn needs_own_keys(&self, args: &BenchArgs) -> bool {
        self.verify || (args.deletes && args.preloads())
    }

    /// The operations of `--workload`.
    pub(crate) fn blend(&self) -> Option<Blend> {
        self.workload?.blend().or_else(|| self.of_file.clone())
    }

    pub(crate) fn has(&self, kind: LoadKind) -> bool {
        self.blend().is_some_and(|blend| blend.share(kind) > 0.0)
    }

    fn is_numbered(&self) -> bool {
        self.verify || self.blend().is_some_and(|blend| blend.has_two_steps())
    }

    /// The other flags, with what these imply.
    pub(crate) fn applied_to(&self, args: &BenchArgs) -> BenchArgs {
        let mut args = args.clone();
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

    pub(crate) fn variety(&self, args: &BenchArgs, share: Share, first_new_key: u64, earlier_writes: u64) -> Variety {
        let value_bytes_max = self.value_size_max.unwrap_or(args.value_size) as usize;
        Variety {
            blend: self.blend(),
            value_bytes_max,
            is_numbered: self.is_numbered(),
            share,
            first_new_key,
            earlier_writes,
        }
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
        #[command(flatten)]
        run: RunArgs,
    }

    #[test]
    fn contradictions_are_named() {
        for (words, said) in [
            ("--threads 3 --closed --clients 2", "more than --clients"),
            ("--threads 3 --deletes --keys 2", "more than --keys"),
            ("--value-size-max 5", "below --value-size"),
            ("--verify --value-size 7", "at least 8"),
            ("--workload cas --preload never", "--preload never"),
            ("--verify --keys 10000001", "at most 10000000"),
            ("--verify --key-range shared", "cannot have --key-range shared"),
            ("--deletes --key-range shared", "cannot have --key-range shared"),
            ("--key-range own --keys 150000001", "at most 150000000"),
            ("--workload a --keys 100000001", "when they are preloaded"),
            ("--start-at 2001-01-01T00:00:00Z", "in the past"),
            ("--start-at 99999999999", "more than a day"),
        ] {
            let Program { bench, run } = Program::parse_from(format!("bench {words}").split(' '));
            let error = run.validate(&bench).unwrap_err().to_string();
            assert!(error.contains(said), "{words}: {error}");
        }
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
