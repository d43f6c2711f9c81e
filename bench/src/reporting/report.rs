//! The report of a run: what was offered, what was achieved, at what latency, at what cost.
//!
//! Invariants: one JSON object; the first system's figures are at its top level, rivals are objects with the same
//! fields; a figure that could not be measured is `null`, never zero; names end with their unit.

use std::collections::BTreeMap;

use ringraft_load::arrivals::Arrivals;
use ringraft_load::driver::{LoadSpec, Measurement, Pacing};
use ringraft_load::figures::{LatencyPercentiles, rounded};
use ringraft_load::nodes::RunEvents;
use ringraft_load::recorder::Recorder;
use ringraft_load::steps::StepsReport;
use ringraft_load::targets::TargetFacts;
use ringraft_load::targets::operation::{ErrorKind, KEY_BYTES};
use ringraft_load::team::GeneratorReport;
use ringraft_load::verification::Verification;
use ringraft_load::workload::{CommandTemplate, KeyDistribution, LoadKind, Mix};
use serde::{Deserialize, Deserializer, Serialize};

use crate::flags::{BenchArgs, TargetName};
use crate::reporting::causes::Cause;
use crate::turns::MedianRatio;
use crate::watch::host::HostFacts;
use crate::watch::machine::{self, BareReport, MachineReport, Watched};
use crate::watch::system::{ResourceSample, ServerProcess};

/// One of a fixed set of names: a protocol, a mode or a kind of error. The alias keeps serde from borrowing the string
/// from its input.
type Word = &'static str;

fn known_word<E: serde::de::Error>(text: &str) -> Result<Word, E> {
    let words = ["native", "http", "grpc", "redis", "resp", "open", "closed"];
    let mut words = words.into_iter().chain(ErrorKind::ALL.map(ErrorKind::name));
    words.find(|word| *word == text).ok_or_else(|| E::custom(format!("unknown word {text:?}")))
}

fn read_word<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Word, D::Error> {
    known_word(&String::deserialize(deserializer)?)
}

fn read_counts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<Word, u64>, D::Error> {
    let counts = BTreeMap::<String, u64>::deserialize(deserializer)?;
    counts.into_iter().map(|(word, count)| Ok((known_word(&word)?, count))).collect()
}

fn own_version() -> Word {
    env!("CARGO_PKG_VERSION")
}

/// Latencies of one kind of operation.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct KindReport {
    /// Latency from the intended start.
    pub latency_us: LatencyPercentiles,
    /// Latency from the send.
    pub service_us: LatencyPercentiles,
}

/// One command of the user's own mix.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct CommandReport {
    /// As the user has written it, without its weight.
    pub(crate) command: String,
    pub(crate) errors: u64,
    /// `None` if it has no latencies, because it was never sent or always refused.
    #[serde(flatten)]
    pub(crate) latencies: Option<KindReport>,
}

/// One round of one system.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct RoundReport {
    /// Successful answers per second of the window.
    pub achieved_ops_s: f64,
    /// Failed operations.
    pub errors: u64,
    /// Median from the intended start.
    pub p50_us: f64,
    /// 99% from the intended start.
    pub p99_us: f64,
    /// CPU of the servers per answer.
    pub server_cpu_us_per_op: Option<f64>,
}

/// The cost of one node.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeReport {
    /// The node's id if it is known, otherwise the position of its address in the given list.
    pub node: u64,
    /// CPU of its process per answer of the whole system.
    pub cpu_us_per_op: Option<f64>,
    /// Flushes of its log per answer of the whole system.
    pub log_flushes_per_op: Option<f64>,
}

/// The figures of one system. A new key of the report is a field here. It needs a default, or `bench merge` refuses the
/// reports of earlier releases.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SystemReport {
    /// The system.
    pub target: TargetName,
    /// The protocol used: `native`, `http`, `grpc` or `resp`.
    #[serde(deserialize_with = "read_word")]
    pub protocol: Word,
    /// `open` or `closed`.
    #[serde(deserialize_with = "read_word")]
    pub mode: Word,
    /// Operations that were meant to start, per second of the window.
    pub offered_ops_s: f64,
    /// Operations answered successfully within the window, per second of it.
    pub achieved_ops_s: f64,
    /// Operations that were meant to start within the window, however they ended.
    pub operations: u64,
    /// Failed operations.
    pub errors: u64,
    /// Failed operations by kind of error.
    #[serde(deserialize_with = "read_counts")]
    pub errors_by_kind: BTreeMap<Word, u64>,
    /// What the server has said in its errors, and how often.
    #[serde(default)]
    pub error_texts: BTreeMap<String, u64>,
    /// Latency from the intended start, as a user sees it.
    pub latency_us: LatencyPercentiles,
    /// Latency from the send: the system's service time.
    pub service_us: LatencyPercentiles,
    /// Puts alone.
    pub put: Option<KindReport>,
    /// Gets alone.
    pub get: Option<KindReport>,
    /// Deletes alone.
    pub delete: Option<KindReport>,
    /// CPU of all server processes per answer.
    pub server_cpu_us_per_op: Option<f64>,
    /// Breakdown of write latency, from the nodes' timestamps.
    pub steps: Option<StepsReport>,
    /// The cost of each node.
    pub per_node: Option<Vec<NodeReport>>,
    /// CPU of the generator per answer; absent with `--steal`, whose threads are of the same process.
    pub generator_cpu_us_per_op: Option<f64>,
    /// CPU of the whole machine per answer: servers, generator, kernel threads, and whatever else ran.
    pub machine_cpu_us_per_op: Option<f64>,
    /// Share of the window's processor time which the hypervisor gave to others.
    pub steal_percent: Option<f64>,
    /// Steal and disk stalls during the run; absent for remote servers.
    pub machine: Option<MachineReport>,
    /// Write requests of the whole device, from all processes, per answer.
    pub device_writes_per_op: Option<f64>,
    /// Bytes written to the whole device per answer.
    pub device_written_bytes_per_op: Option<f64>,
    /// Cache flushes of the whole device per answer.
    pub device_flushes_per_op: Option<f64>,
    /// Bytes the server processes wrote per answer.
    pub server_written_bytes_per_op: Option<f64>,
    /// Resident memory of all server processes at the end.
    pub server_rss_bytes: Option<u64>,
    /// Sum of the servers' peak resident memory.
    pub server_rss_peak_bytes: Option<u64>,
    /// Nodes of the system.
    pub nodes: usize,
    /// Replication groups.
    pub groups: Option<u32>,
    /// Bytes of a value.
    pub value_bytes: usize,
    /// Bytes of a key.
    pub key_bytes: usize,
    /// Number of clients; in an open loop, the limit on operations in flight.
    pub clients: usize,
    /// Operations outstanding per client.
    pub pipeline: usize,
    /// Connections the load went over.
    pub connections: usize,
    /// Length of all windows together.
    pub duration_s: f64,
    /// Settings that decide what the figures mean.
    pub settings: BTreeMap<String, String>,
    /// Reasons to read the figures with care.
    pub warnings: Vec<String>,
    /// Each round by itself.
    pub rounds: Vec<RoundReport>,
    pub(crate) workload: Option<Mix>,
    /// The operations and keys of that workload, in words.
    pub(crate) mix: Option<String>,
    /// The rate of an open loop.
    pub(crate) asked_ops_s: Option<u64>,
    /// How an open loop spread its operations over time.
    pub(crate) arrivals: Option<Arrivals>,
    /// The rate that random arrivals really had. It differs from the asked one by chance.
    pub(crate) drawn_ops_s: Option<f64>,
    /// The share of the operations that failed.
    #[serde(default)]
    pub(crate) error_rate: f64,
    pub(crate) value_bytes_max: usize,
    /// The number in the first key; `None` if merged generators had different ones.
    pub(crate) first_key: Option<u64>,
    pub(crate) insert: Option<KindReport>,
    pub(crate) scan: Option<KindReport>,
    pub(crate) read_modify_write: Option<KindReport>,
    pub(crate) compare_and_set: Option<KindReport>,
    /// The commands of `--command`, in their order.
    #[serde(default)]
    pub(crate) commands: Vec<CommandReport>,
    /// Compare-and-sets that found another value. They are no errors.
    pub(crate) conflicts: Option<u64>,
    pub(crate) generator: GeneratorReport,
    #[serde(flatten)]
    pub(crate) events: RunEvents,
    pub(crate) verification: Option<Verification>,
    /// Whether the system reached the goal of the default run, regardless of the requested rate.
    pub(crate) goal_reached: bool,
    /// Says that the server has refused operations, and why, if those are most of its errors.
    pub(crate) refused: Option<String>,
    /// What happened, the most important first; empty for a calm run.
    #[serde(default)]
    pub(crate) verdict: Vec<String>,
    /// The causes that the verdict names.
    #[serde(default)]
    pub(crate) causes: Vec<Cause>,
    /// The cause of the p99 in words, if it lies in the machine.
    #[serde(default)]
    pub(crate) disturbances: Vec<String>,
    /// The start and end of each stall, in seconds.
    #[serde(default)]
    pub(crate) stalls_s: Vec<[f64; 2]>,
    /// Whether there were stalls, and the system answered at the offered rate for most of the time beside them.
    #[serde(skip)]
    pub(crate) keeps_up_outside_stalls: bool,
    /// How many cores a temporary cluster left unused, and the flags that would use more of them.
    pub(crate) unused_cores: Option<String>,
}

/// The first system's figures divided by a rival's, as medians over the rounds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Ratio {
    /// The rival.
    pub rival: TargetName,
    /// Throughput; more is better for the first system.
    pub achieved: Option<f64>,
    /// Median latency; less is better.
    pub p50: Option<f64>,
    /// 99% latency; less is better.
    pub p99: Option<f64>,
    /// CPU of the servers per operation; less is better.
    pub server_cpu: Option<f64>,
}

/// The parameters of the run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RunFacts {
    /// Version of the generator.
    #[serde(skip_deserializing, default = "own_version")]
    pub version: Word,
    /// Seconds since 1970 when the run began.
    pub started_unix_s: u64,
    /// The command line.
    pub command: Vec<String>,
    /// Number of distinct keys.
    pub keys: u64,
    /// How they were chosen.
    pub distribution: KeyDistribution,
    /// Share of gets.
    pub read_percent: u8,
    /// Deletes instead of puts and gets.
    pub deletes: bool,
    /// Seed.
    pub seed: u64,
    /// Warm-up before each window, not measured.
    pub warmup_s: f64,
    /// Rounds asked for.
    pub repeat: u32,
    /// Whether every key was written before, and values read were verified.
    pub preloaded: bool,
    /// Shortest sleep of the open loop.
    pub wake_us: f64,
    /// Share of each core that `--steal` took away.
    pub steal_ordered_percent: Option<u8>,
    /// The seed of the `--steal` schedule.
    pub steal_seed: Option<u64>,
    /// The run was stopped before its end.
    pub interrupted: bool,
}

/// The lower bound on the latency of a single write on this machine: a 4 KiB flush plus a round trip between two cores.
/// Measured right before and after the run.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Floor {
    /// Median of a direct write of 4 KiB and its fdatasync, by plain system calls.
    pub flush_us: f64,
    /// Median of a round trip of 64 bytes over loopback between two threads on two cores, by plain system calls.
    pub round_trip_us: f64,
    /// Median time until a majority of simultaneous flushes, one per node, is done. Nodes that share a disk wait for
    /// each other.
    pub majority_flush_us: f64,
}

impl Floor {
    /// The mean of two measurements.
    #[must_use]
    pub fn mean(before: Self, after: Self) -> Self {
        let mean = |read: fn(&Self) -> f64| (read(&before) + read(&after)) / 2.0;
        Self {
            flush_us: mean(|floor| floor.flush_us),
            round_trip_us: mean(|floor| floor.round_trip_us),
            majority_flush_us: mean(|floor| floor.majority_flush_us),
        }
    }

    /// One flush and one round trip.
    #[must_use]
    pub(crate) fn sum_us(&self) -> f64 {
        self.flush_us + self.round_trip_us
    }

    /// The minimum latency of a replicated put on nodes that share one disk: a client-leader round trip, a
    /// leader-follower round trip, and a majority flush.
    #[must_use]
    pub(crate) fn replicated_us(&self) -> f64 {
        self.majority_flush_us + 2.0 * self.round_trip_us
    }
}

/// The whole report.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct BenchReport {
    /// The first system.
    #[serde(flatten)]
    pub system: SystemReport,
    /// The other systems, under the same load in the same run.
    pub rivals: Vec<SystemReport>,
    /// The first system compared with each rival.
    pub ratios: Vec<Ratio>,
    /// Only present for one client with one request at a time on a temporary cluster.
    pub floor: Option<Floor>,
    /// The parameters of the run.
    pub run: RunFacts,
    /// The machine.
    pub host: HostFacts,
}

impl BenchReport {
    /// The first system and its rivals.
    pub(crate) fn systems(&self) -> impl Iterator<Item = &SystemReport> {
        std::iter::once(&self.system).chain(&self.rivals)
    }

    /// Whether the run completed, and every system had operations and no errors.
    #[must_use]
    pub fn ok(&self) -> bool {
        !self.run.interrupted && self.systems().all(|system| system.errors == 0 && system.operations > 0)
    }

    /// One JSON object on one line.
    #[must_use]
    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a report has only string keys")
    }
}

/// One round as it was measured.
pub(crate) struct MeasuredRound {
    /// What the loop measured.
    pub outcome: Measurement,
    /// The servers at the beginning of the window.
    pub before: Option<ResourceSample>,
    /// The servers at the end of the window.
    pub after: Option<ResourceSample>,
    /// The machine samples of the window; `None` for remote servers.
    pub watched: Option<Watched>,
}

/// Computes the growth of resource counters, summed over rounds. A figure that any round lacks is `None`.
struct Costs<'a>(&'a [MeasuredRound]);

impl Costs<'_> {
    fn delta(&self, read: impl Fn(&ResourceSample) -> Option<u64>) -> Option<u64> {
        self.0.iter().map(|round| delta(round, &read)).sum()
    }

    fn per_op(&self, read: impl Fn(&ResourceSample) -> Option<u64>) -> Option<f64> {
        per(self.delta(read)?, self.delta(|sample| Some(sample.completed))?)
    }

    /// Steal as a share of all CPU time in `window_ns`.
    fn steal_percent(&self, window_ns: u64) -> Option<f64> {
        let processors = crate::watch::system::processors();
        let stolen_us = self.delta(|sample| sample.machine_steal_us).filter(|_| window_ns > 0)?;
        Some(rounded(stolen_us as f64 * 100.0 / (window_ns as f64 / 1e3 * processors)))
    }

    /// Flushes of a node's log.
    fn log_flushes_per_op(&self, node: u64) -> Option<f64> {
        let flushed = |round: &MeasuredRound| {
            let [before, after] = round.watched.as_ref()?.log_flushes.as_slice() else { return None };
            after.get(&node)?.checked_sub(*before.get(&node)?)
        };
        per(self.0.iter().map(flushed).sum::<Option<u64>>()?, self.delta(|sample| Some(sample.completed))?)
    }

    fn per_node(&self, servers: &[ServerProcess]) -> Option<Vec<NodeReport>> {
        let report = |(index, server): (usize, &ServerProcess)| NodeReport {
            node: server.node,
            cpu_us_per_op: self.per_op(|sample| *sample.node_cpu_us.get(index)?),
            log_flushes_per_op: self.log_flushes_per_op(server.node),
        };
        (!servers.is_empty()).then(|| servers.iter().enumerate().map(report).collect())
    }
}

fn delta(round: &MeasuredRound, read: impl Fn(&ResourceSample) -> Option<u64>) -> Option<u64> {
    read(round.after.as_ref()?)?.checked_sub(read(round.before.as_ref()?)?)
}

fn per(total: u64, count: u64) -> Option<f64> {
    (count > 0).then(|| rounded(total as f64 / count as f64))
}

/// Operations per second, rounded to one decimal place.
fn rate(count: u64, window_ns: u64) -> f64 {
    if window_ns == 0 { 0.0 } else { (count as f64 * 1e10 / window_ns as f64).round() / 10.0 }
}

fn round_report(round: &MeasuredRound) -> RoundReport {
    let latency = LatencyPercentiles::of(&round.outcome.recorder.response());
    RoundReport {
        achieved_ops_s: rate(round.outcome.achieved, round.outcome.window_ns),
        errors: round.outcome.recorder.errors(),
        p50_us: latency.p50,
        p99_us: latency.p99,
        server_cpu_us_per_op: Costs(std::slice::from_ref(round)).per_op(|sample| sample.server_cpu_us),
    }
}

/// The environment that a system ran in.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Deployment<'a> {
    /// The server processes; empty if they are remote.
    pub servers: &'a [ServerProcess],
    /// The machine before the load.
    pub before_load: Option<BareReport>,
}

/// Makes the figures of one system, without steps, events and verdict; `total` is the sum of the rounds' recorders.
pub(crate) fn of_system(
    target: TargetName,
    args: &BenchArgs,
    facts: TargetFacts,
    deployment: Deployment<'_>,
    rounds: &[MeasuredRound],
    total: &Recorder,
) -> SystemReport {
    let costs = Costs(rounds);
    let load: LoadSpec = args.load();
    let (mode, clients, pipeline) = match load.pace {
        Pacing::Open { outstanding_max, .. } => ("open", outstanding_max, 1),
        Pacing::Closed { .. } => ("closed", args.clients as usize, args.pipeline as usize),
    };
    let window_ns: u64 = rounds.iter().map(|round| round.outcome.window_ns).sum();
    let last = rounds.last().and_then(|round| round.after.as_ref());
    let latency_us = LatencyPercentiles::of(&total.response());
    let steal_percent = costs.steal_percent(window_ns);
    let watched: Option<Vec<&Watched>> = rounds.iter().map(|round| round.watched.as_ref()).collect();
    SystemReport {
        target,
        protocol: protocol(target, args),
        mode,
        offered_ops_s: rate(rounds.iter().map(|round| round.outcome.offered).sum(), window_ns),
        achieved_ops_s: rate(rounds.iter().map(|round| round.outcome.achieved).sum(), window_ns),
        operations: total.operations(),
        errors: total.errors(),
        errors_by_kind: total.errors_by_kind(),
        error_texts: if total.errors() > 0 { total.error_texts.counts().clone() } else { BTreeMap::new() },
        latency_us,
        service_us: LatencyPercentiles::of(&total.service()),
        put: kind_report(total, LoadKind::Put),
        get: kind_report(total, LoadKind::Get),
        delete: kind_report(total, LoadKind::Delete),
        server_cpu_us_per_op: costs.per_op(|sample| sample.server_cpu_us),
        steps: None,
        per_node: costs.per_node(deployment.servers),
        generator_cpu_us_per_op: costs.per_op(|sample| Some(sample.generator_cpu_us)).filter(|_| args.steal.is_none()),
        machine_cpu_us_per_op: costs.per_op(|sample| sample.machine_cpu_us),
        steal_percent,
        machine: watched.map(|watched| machine::report(&watched, deployment.before_load)),
        device_writes_per_op: costs.per_op(|sample| Some(sample.device?.writes)),
        device_written_bytes_per_op: costs.per_op(|sample| Some(sample.device?.written_bytes)),
        device_flushes_per_op: costs.per_op(|sample| Some(sample.device?.flushes)),
        server_written_bytes_per_op: costs.per_op(|sample| sample.server_written_bytes),
        server_rss_bytes: last.and_then(|sample| sample.server_rss_bytes),
        server_rss_peak_bytes: last.and_then(|sample| sample.server_rss_peak_bytes),
        nodes: facts.nodes,
        groups: facts.groups,
        value_bytes: args.value_size as usize,
        key_bytes: KEY_BYTES,
        clients,
        pipeline,
        connections: facts.connections,
        duration_s: rounded(window_ns as f64 / 1e9),
        settings: facts.settings,
        warnings: facts.warnings,
        rounds: rounds.iter().map(round_report).collect(),
        workload: args.workload,
        mix: args.blend().map(|blend| blend.description()),
        commands: command_reports(args, total),
        asked_ops_s: (!args.closed).then_some(args.rate),
        arrivals: (!args.closed).then_some(args.arrivals),
        value_bytes_max: args.value_bytes_max(),
        first_key: Some(args.first_key),
        ..SystemReport::default()
    }
}

pub(crate) fn kind_report(total: &Recorder, kind: LoadKind) -> Option<KindReport> {
    total.kinds().find(|found| found.0 == kind).map(|(_, recorder)| KindReport {
        latency_us: LatencyPercentiles::of(&recorder.response),
        service_us: LatencyPercentiles::of(&recorder.service),
    })
}

/// Their latencies are added with those of the other kinds.
fn command_reports(args: &BenchArgs, total: &Recorder) -> Vec<CommandReport> {
    let report_of = |(position, command): (u8, &CommandTemplate)| CommandReport {
        command: command.text.clone(),
        errors: total.errors_of(LoadKind::Command(position)),
        latencies: None,
    };
    (0..=u8::MAX).zip(&args.commands).map(report_of).collect()
}

fn protocol(target: TargetName, args: &BenchArgs) -> &'static str {
    match target {
        TargetName::Ringraft => args.protocol.name(),
        TargetName::Etcd => "grpc",
        TargetName::Redis | TargetName::Valkey => "resp",
    }
}

pub(super) fn is_generator_limit(first: &SystemReport, rival: &SystemReport) -> bool {
    [first, rival].iter().any(|system| system.generator.limit.is_some())
}

/// Compares `first` with `rival`: the median of the ratios of adjacent rounds.
#[must_use]
pub(crate) fn ratio(first: &SystemReport, rival: &SystemReport) -> Ratio {
    let median_of = |read: &dyn Fn(&RoundReport) -> Option<f64>| {
        let pairs = first.rounds.iter().zip(&rival.rounds);
        let ratios = pairs.filter_map(|(ours, theirs)| Some((read(ours)?, read(theirs)?)));
        MedianRatio::of(ratios, 0.0).map(|median| rounded(median.ratio))
    };

    // Rates and latencies may describe the generator. The servers' CPU time is theirs in any case.
    let describes_systems = !is_generator_limit(first, rival);
    Ratio {
        rival: rival.target,
        achieved: median_of(&|round| Some(round.achieved_ops_s)).filter(|_| describes_systems),
        p50: median_of(&|round| Some(round.p50_us)).filter(|_| describes_systems),
        p99: median_of(&|round| Some(round.p99_us)).filter(|_| describes_systems),
        server_cpu: median_of(&|round| round.server_cpu_us_per_op),
    }
}

#[cfg(test)]
mod tests;
