//! Finds flags that contradict each other. Single flags were checked when they were parsed.

use std::time::{Duration, SystemTime};

use ringraft_load::workload::{COMMANDS_MAX, LoadKind, MARK_BYTES, Mix};
use thiserror::Error;

use super::{BenchArgs, KeyRange, PreloadWhen, Protocol, TargetName};

const OUTSTANDING_MAX: u64 = 1_000_000;
const PRELOAD_KEYS_MAX: u64 = 100_000_000;
/// The most keys with `--verify`, which keeps a few hundred bytes for each.
const VERIFIED_KEYS_MAX: u64 = 10_000_000;
/// The most keys with `--key-range own`. It is more than any preload has, and fits 64 times into all key numbers.
pub(crate) const OWN_KEYS_MAX: u64 = 150_000_000;
const START_DELAY_MAX: Duration = Duration::from_secs(86_400);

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
    /// A thread would get no share of something.
    #[error("--threads {threads} is more than {flag}, which is {number}")]
    Threads { threads: u64, flag: &'static str, number: u64 },
    /// Flags that do not go together.
    #[error("{0}")]
    Combination(&'static str),
}

impl BenchArgs {
    /// Checks what the user has given, before anything starts.
    pub fn validate(&self) -> Result<(), ArgumentsError> {
        let (threads, is_cas) = (u64::from(self.threads), self.workload == Some(Mix::Cas));
        let divided = [
            if self.closed { ("--clients", self.clients.into()) } else { ("--outstanding", self.outstanding.into()) },
            ("--operations", self.operations),
            ("--keys with --deletes", if self.deletes { self.keys } else { u64::MAX }),
        ];
        if let Some((flag, number)) = divided.into_iter().find(|divided| divided.1 < threads) {
            return Err(ArgumentsError::Threads { threads, flag, number });
        }
        let is_redis_port = self.target == TargetName::Ringraft && self.protocol == Protocol::Redis;
        let delay = self.start_at.map(|at| at.duration_since(SystemTime::now()));
        let speaks_redis = |system: &TargetName| match system {
            TargetName::Ringraft => self.protocol == Protocol::Redis,
            TargetName::Etcd => false,
            TargetName::Redis | TargetName::Valkey => true,
        };
        let rules = [
            (self.commands.len() > COMMANDS_MAX, "a mix has at most 16 of --command"),
            (
                !self.commands.is_empty() && !self.systems().iter().all(speaks_redis),
                "--command sends Redis commands, so it goes only with --protocol redis, Redis and Valkey",
            ),
            (
                self.value_size_max.is_some_and(|max| max < self.value_size),
                "--value-size-max is below --value-size, which by default is 128, or 1000 with --workload",
            ),
            (
                self.is_numbered() && (self.value_size as usize) < MARK_BYTES,
                "--verify and workloads with read-modify-writes or compare-and-sets need a --value-size of at least 8",
            ),
            (
                (self.verify || is_cas) && self.preload == PreloadWhen::Never,
                "--verify and --workload cas must know every value, so they cannot have --preload never",
            ),
            (self.verify && self.keys > VERIFIED_KEYS_MAX, "--keys must be at most 10000000 with --verify"),
            (
                self.key_range == Some(KeyRange::Shared) && self.needs_own_keys(),
                "--verify and --deletes would take the writes of other generators for faults, so they cannot have --key-range shared",
            ),
            (
                self.key_range == Some(KeyRange::Own) && self.keys > OWN_KEYS_MAX,
                "--keys must be at most 150000000 with --key-range own",
            ),
            (
                is_redis_port && self.has(LoadKind::Scan),
                "a workload with scans, such as e, needs another --protocol than redis, which has no scan in the order of the keys",
            ),
            (self.start_at.is_some() && self.systems().len() > 1, "--start-at is for one system, without rivals"),
            (matches!(delay, Some(Err(_))), "--start-at is in the past"),
            (
                matches!(delay, Some(Ok(delay)) if delay > START_DELAY_MAX),
                "--start-at is more than a day ahead; a number is seconds since 1970",
            ),
        ];
        if let Some((_, rule)) = rules.into_iter().find(|rule| rule.0) {
            return Err(ArgumentsError::Combination(rule));
        }
        self.with_implied().check_runnable()
    }

    /// The checks that each run repeats, because a program may have set the flags itself. They leave out `--start-at`,
    /// which may have passed while the cluster started.
    pub(crate) fn check_runnable(&self) -> Result<(), ArgumentsError> {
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
            let Program { bench } = Program::parse_from(format!("bench {words}").split(' '));
            let error = bench.validate().unwrap_err().to_string();
            assert!(error.contains(said), "{words}: {error}");
        }
    }
}
