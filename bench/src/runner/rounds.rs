//! The rounds of one system: each connects, preloads, measures and verifies, and all of them give its figures.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal as _;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;
use std::time::{SystemTime, UNIX_EPOCH};

use ringraft_checker::linearizability::stream::KeyCall;
use ringraft_client::listed;

use super::command_line::Arguments;
use crate::clock::{Clock, MonotonicClock};
use crate::duration::SECONDS_MAX;
use crate::figures::rounded;
use crate::load::arguments::{BenchArgs, Protocol, TargetName};
use crate::load::collector::{Collected, Collector, NodeUse};
use crate::load::driver::LoadSpec;
use crate::load::driver::journal::{Journal, ToCollector};
use crate::load::progress::{self, RunObserver};
use crate::load::samples::SAMPLES_MAX;
use crate::load::share::Share;
use crate::load::team::{CommonWindow, TeamLoad, Worker, on_threads};
use crate::load::timeline::{INTERVALS_MAX, Timeline, placed_stalls};
use crate::load::verification::{Verification, Verifier};
use crate::load::workload::{Workload, WorkloadOptions};
use crate::reporting::ended::Recording;
use crate::reporting::error::BenchError;
use crate::reporting::report::{self, Deployment, MeasuredRound, NodeReport, SystemReport};
use crate::targets::etcd::{EtcdApi, EtcdTarget};
use crate::targets::redis::RedisTarget;
use crate::targets::ringraft::RingraftTarget;
use crate::targets::ringraft_grpc::{RingraftApi, RingraftGrpcTarget};
use crate::targets::ringraft_http::RingraftHttpTarget;
use crate::targets::{LoadTarget, TargetError, TargetFacts};
use crate::watch::cluster::Cluster;
use crate::watch::machine::{self, BareReport, CountFlushes};
use crate::watch::nodes::{EVENTS_MAX, WatchNodes};
use crate::watch::scratch::Scratch;
use crate::watch::steal::StealThreads;
use crate::watch::steps::{self, Tracer};
use crate::watch::system::{Sampler, listening_processes};

/// The capacity of the collector's queue, in addition to two messages for each load thread.
const QUEUED_MAX: usize = 64;
/// An HTTP pool starts with one connection for each request that is due within this many milliseconds. Opening
/// connections during a stall would prolong the stall.
const POOL_MS: u64 = 25;
/// The most HTTP connections in the pools of all threads. They fit into the usual limit of 1,024 open files.
const POOL_MAX: usize = 512;
/// The load starts this long after it is scheduled, so that all threads can start together.
const LEAD_NS: u64 = 2_000_000;

/// The functions that query a ringraft cluster's nodes during a run. A rival has neither.
#[derive(Clone, Copy, Default)]
pub(crate) struct Asking<'a> {
    pub(crate) news: Option<&'a WatchNodes<'a>>,
    /// Reads the nodes' counts of log flushes, at the start and at the end of the window.
    pub(crate) flushes: Option<&'a CountFlushes<'a>>,
}

/// One system over all rounds.
pub(super) struct SystemRounds<'a> {
    pub(super) name: TargetName,
    args: &'a Arguments,
    endpoints: Vec<String>,
    /// Whether the caller named the server processes. Otherwise they are found by their listening ports.
    are_servers_given: bool,
    asking: Asking<'a>,
    /// The probe file on the system's disk, and the baseline from before the load.
    pub(super) disk: Option<&'a (Scratch, BareReport)>,
    pub(super) sampler: Sampler,
    /// Why the resource usage of the server processes is not measured, if it is not.
    uncounted: Option<String>,
    facts: TargetFacts,
    warnings: Vec<String>,
    caveats: BTreeSet<(u64, String)>,
    pub(super) rounds: Vec<MeasuredRound>,
    used: BTreeMap<u64, NodeUse>,
    /// The number of the first key that no round has written.
    pub(super) first_new_key: u64,
    /// The highest count of writes that any thread has reached. The next round numbers its values from there.
    writes: u64,
    /// The failed writes of earlier rounds, which may still take effect.
    failed_writes: Vec<KeyCall>,
    pub(super) recording: Recording,
}

/// Sets a flag, also on a panic, so that a scope can join the thread that waits for it.
struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Release);
    }
}

impl<'a> SystemRounds<'a> {
    pub(super) fn new(
        name: TargetName,
        args: &'a Arguments,
        cluster: &Cluster,
        asking: Asking<'a>,
    ) -> Result<Self, BenchError> {
        let (run, is_ringraft) = (&args.run, name == TargetName::Ringraft);
        let endpoints = listed(&match name {
            TargetName::Ringraft if cluster.endpoints.is_empty() => args.endpoints.clone(),
            TargetName::Ringraft => cluster.endpoints.clone(),
            TargetName::Etcd => args.etcd.clone(),
            TargetName::Redis => args.redis.iter().cloned().collect(),
            TargetName::Valkey => args.valkey.iter().cloned().collect(),
        });
        if endpoints.is_empty() {
            return Err(BenchError::NoEndpoints);
        }
        let given = Some(cluster.servers.clone()).filter(|servers| is_ringraft && !servers.is_empty());
        let mut recording = Recording::default();
        recording.findings.workload = run.workload;
        recording.findings.mix = run.blend().map(|blend| blend.description());
        recording.findings.asked_ops_s = (!args.closed).then_some(args.rate);
        recording.findings.value_bytes_max = run.value_size_max.unwrap_or(args.value_size) as usize;
        (recording.findings.generator.processes, recording.findings.generator.threads) = (1, run.threads);
        Ok(Self {
            name,
            args,
            are_servers_given: given.is_some(),
            sampler: Sampler::new(&given.unwrap_or_else(|| listening_processes(&addresses(&endpoints)))),
            endpoints,
            asking: if is_ringraft { asking } else { Asking::default() },
            disk: None,
            uncounted: None,
            facts: TargetFacts::default(),
            warnings: Vec::new(),
            caveats: BTreeSet::new(),
            rounds: Vec::new(),
            used: BTreeMap::new(),
            first_new_key: args.keys,
            writes: 0,
            failed_writes: Vec::new(),
            recording,
        })
    }

    fn failed(&self, source: TargetError) -> BenchError {
        BenchError::Target { system: self.name.name(), source }
    }

    /// Connects the threads of a round.
    pub(super) fn connect(&self, round: u32, clock: MonotonicClock) -> Result<Vec<Worker>, BenchError> {
        let (name, args, run, threads) = (self.name, self.args, &self.args.run, u64::from(self.args.run.threads));
        let (endpoints, first_new_key, writes) = (&self.endpoints, self.first_new_key, self.writes);
        let workers = on_threads((0..threads).map(|number| Share { number, threads }), |share| {
            let connections = share.of(args.connections.into()).max(1) as usize;
            // Threads with fewer connections than there are nodes must not all begin at the first one.
            let mut endpoints = endpoints.clone();
            let first = share.range(threads.max(args.connections.into())).start as usize % endpoints.len();
            endpoints.rotate_left(first);
            // Each round and each thread gets a seed of its own.
            let seed = args.seed.wrapping_add(u64::from(round) << 32 | share.number << 48);
            let options = WorkloadOptions { seed, ..args.workload() };
            let workload = Workload::varied(options, run.variety(args, share, first_new_key, writes));
            Ok(Worker { share, target: connect(name, args, &endpoints, connections, clock)?, workload })
        });
        workers.map_err(|source| self.failed(source))
    }

    /// Connects, preloads if that is needed, and runs warm-up, window and drain.
    pub(super) fn round(
        &mut self,
        clock: MonotonicClock,
        begun: &AtomicBool,
        stop: &AtomicBool,
    ) -> Result<(), BenchError> {
        let args = self.args;
        let mut workers = self.connect(self.rounds.len() as u32, clock)?;
        if !self.are_servers_given
            && let Err(reason) = check_all_found(self.sampler.servers().len(), workers[0].target.facts().nodes)
        {
            self.sampler = Sampler::new(&[]);
            self.uncounted = Some(reason);
        }
        // Preload again in later rounds if deletes have removed keys, or if the checker expects the preloaded values.
        if args.preloads() && (self.rounds.is_empty() || args.deletes || self.args.run.verify) {
            self.preload(&mut workers, &clock, stop)?;
        }
        // An interrupted preload has left keys with unknown values.
        if self.args.run.verify && stop.load(Ordering::Relaxed) {
            return Ok(());
        }
        let steal_threads = args.steal.map(|percent| StealThreads::start(percent, args.steal_seed)).transpose();
        let steal_threads = steal_threads.map_err(BenchError::Steal)?;
        let load = LoadSpec { samples_max: if args.keeps_samples { SAMPLES_MAX } else { 0 }, ..args.load() };
        let team = self.schedule(&clock, load, stop);
        let measured = self.measure(&team, &mut workers, begun);
        drop(steal_threads);
        let (round, collected) = measured.map_err(|source| self.failed(source))?;
        if round.outcome.samples.len() >= SAMPLES_MAX {
            self.warnings.push(format!("over_time and failover times cover only the first {SAMPLES_MAX} operations"));
        }
        self.facts = workers[0].target.facts();
        self.facts.connections = workers.iter().map(|worker| worker.target.facts().connections).sum();
        if let Some(sessions) = self.facts.settings.get_mut("sessions") {
            *sessions = format!("on, {} per group", args.connections.max(self.args.run.threads));
        }
        self.first_new_key = workers.iter().map(|worker| worker.workload.first_new_key()).fold(0, u64::max);
        self.writes = workers.iter().map(|worker| worker.workload.writes).fold(0, u64::max);
        self.add(round, collected);
        Ok(())
    }

    fn shows_progress(&self) -> bool {
        self.args.progress || std::io::stderr().is_terminal()
    }

    /// An observer for the preload or the reads at the end. Only the first thread shows its progress.
    fn observer(sampler: &Sampler, label: String, is_shown: bool, share: Share) -> RunObserver<'_> {
        RunObserver::new(sampler, label, is_shown && share.number == 0)
    }

    fn preload(&self, workers: &mut [Worker], clock: &MonotonicClock, stop: &AtomicBool) -> Result<(), BenchError> {
        let load = BenchArgs { value_size: self.recording.findings.value_bytes_max as u32, ..self.args.bench.clone() }
            .preload_load();
        let (system, is_shown) = (self.name.name(), self.shows_progress());
        let parts = on_threads(workers, |worker| {
            let mut observer = Self::observer(&self.sampler, format!("{system} preload"), is_shown, worker.share);
            worker.driver(clock, load).preload(&mut observer, stop)
        });
        let parts = parts.map_err(|source| self.failed(source))?;
        let mut failures = parts.iter().flat_map(|part| &part.failures);
        let written = parts.iter().map(|part| part.written).sum();
        match failures.next() {
            Some(first) => {
                Err(BenchError::Preload { system, written, failures: 1 + failures.count(), first: first.name() })
            }
            None => Ok(()),
        }
    }

    /// Decides when the load begins. If `--start-at` has passed, the warm-up is shortened.
    fn schedule<'b>(&mut self, clock: &'b MonotonicClock, mut load: LoadSpec, stop: &'b AtomicBool) -> TeamLoad<'b> {
        let mut start_ns = clock.now() + LEAD_NS;
        match self.args.run.start_at.map(|at| at.duration_since(SystemTime::now())) {
            Some(Ok(early)) => start_ns += early.as_nanos() as u64,
            Some(Err(late)) => {
                load.warmup_ns = load.warmup_ns.saturating_sub(late.duration().as_nanos() as u64);
                let late_s = late.duration().as_secs_f64();
                self.warnings
                    .push(format!("the generator was ready {late_s:.1} s after --start-at, and cut its warm-up"));
            }
            None => {}
        }
        TeamLoad { clock, load, start_ns, stop }
    }

    fn collector(&self, team: &TeamLoad<'_>) -> Collector {
        let window_start_ns = team.start_ns + team.load.warmup_ns;
        let now_unix_ns = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_nanos() as u64);
        let threads = self.args.run.threads as usize;
        Collector {
            clock: *team.clock,
            window_start_ns,
            timeline: Timeline::new(
                (now_unix_ns + window_start_ns).saturating_sub(team.clock.now()),
                team.load.window_ns,
            ),
            intervals_max: (INTERVALS_MAX / self.args.repeat.max(1) as usize).max(4),
            tracer: self.asking.news.map(|_| Tracer::new(steps::clock_began_ns(team.clock))),
            verifier: self
                .args
                .run
                .verify
                .then(|| Verifier::new(self.args.workload(), threads, window_start_ns, self.failed_writes.clone())),
            label: self.shows_progress().then_some(self.name.name()),
            // A load that its caller ends has the longest possible duration.
            has_known_end: self.args.operations == u64::MAX && self.args.duration.as_secs_f64() < SECONDS_MAX,
        }
    }

    /// Runs the load, along with the threads that collect results, poll the nodes and, if the servers are local, sample
    /// the machine.
    fn measure(
        &self,
        team: &TeamLoad<'_>,
        workers: &mut [Worker],
        begun: &AtomicBool,
    ) -> Result<(MeasuredRound, Collected), TargetError> {
        let (collector, clock, is_over) = (self.collector(team), team.clock, &AtomicBool::new(false));
        let (scratch, count_flushes) = (self.disk.map(|(scratch, _)| scratch), self.asking.flushes);
        thread::scope(|scope| {
            let over = SetOnDrop(is_over);
            let (sender, messages) = mpsc::sync_channel(QUEUED_MAX + 2 * workers.len());
            let collecting = scope.spawn(|| collector.run(messages));
            if let Some((watch, sender)) = self.asking.news.zip(Some(sender.clone())) {
                scope.spawn(move || watch(*clock, is_over, &|news| drop(sender.send(ToCollector::News(news)))));
            }
            let (edge, edges) = mpsc::channel();
            let (is_local, sampler) = (!self.sampler.servers().is_empty(), &self.sampler);
            let watching = is_local
                .then(|| scope.spawn(move || machine::watch_beside(sampler, clock, scratch, count_flushes, &edges)));
            let mut observer = RunObserver::new(&self.sampler, String::new(), false);
            (observer.begun, observer.edge) = (Some(begun), Some(edge));
            let journal = |thread| Journal::new(sender.clone(), thread, self.args.run.verify);
            let mut journals: Vec<Journal> = (0..workers.len()).map(journal).collect();
            let common = Mutex::new(CommonWindow { observer, collector: sender, running: workers.len(), completed: 0 });
            let (outcome, busiest) = team.run(workers, &mut journals, &common)?;
            let (before, after) = {
                let CommonWindow { observer, .. } = { common }.into_inner().unwrap_or_else(PoisonError::into_inner);
                (observer.before, observer.after)
            };
            drop(over);
            let unread_keys = self.read_back(workers, journals, clock)?;
            let mut collected = collecting.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            collected.verification = collected.verification.map(|found| Verification { unread_keys, ..found });
            collected.busiest = busiest;
            let watched = watching.and_then(|watching| watching.join().ok());
            let watched = watched.map(|seen| seen.within(outcome.window_start_ns, outcome.window_ns));
            Ok((MeasuredRound { outcome, before, after, watched, traced: Vec::new() }, collected))
        })
    }

    /// Reads every key for the checker. Returns how many it could not read.
    fn read_back(
        &self,
        workers: &mut [Worker],
        journals: Vec<Journal>,
        clock: &MonotonicClock,
    ) -> Result<u64, TargetError> {
        if !self.args.run.verify {
            return Ok(0);
        }
        let (load, system, is_shown) = (self.args.preload_load(), self.name.name(), self.shows_progress());
        let unread = on_threads(workers.iter_mut().zip(journals), |(worker, mut journal)| {
            let mut observer = Self::observer(&self.sampler, format!("{system} read back"), is_shown, worker.share);
            let keys = worker.workload.written_keys().count() as u64;
            worker.driver(clock, load).read_back(&mut observer, &mut journal).map(|read| keys - read.written)
        });
        if is_shown {
            progress::clear_line();
        }
        Ok(unread?.into_iter().sum())
    }

    fn add(&mut self, round: MeasuredRound, mut collected: Collected) {
        let Recording { total, findings, windows, steps } = &mut self.recording;
        total.merge(&round.outcome.recorder);
        steps.merge(&collected.steps);
        findings.generator.take_busier(&collected.busiest);
        if let Some(verification) = &collected.verification {
            findings.verification.get_or_insert_default().merge(verification);
        }
        let of_machine = round.watched.iter().flat_map(|watched| watched.events(round.outcome.window_start_ns));
        let earlier_s = windows.iter().map(|window| window.window_ns).sum::<u64>() as f64 / 1e9;
        collected.events.listed.extend(of_machine);
        findings.events.add(collected.events, earlier_s);
        self.caveats.extend(collected.caveats);
        for (node, more) in collected.used {
            let sums = self.used.entry(node).or_insert([Some(0.0); 2]);
            *sums = std::array::from_fn(|index| Some(sums[index]? + more[index]?));
        }
        collected.timeline.window_ns = round.outcome.window_ns;
        windows.push(collected.timeline);
        findings.events.keep(EVENTS_MAX, &placed_stalls(windows).spans());
        self.failed_writes = collected.failed_writes;
        self.rounds.push(round);
    }

    /// The figures of all rounds. Completes the findings too.
    pub(super) fn report(&mut self) -> SystemReport {
        let deployment = Deployment { servers: self.sampler.servers(), before_load: self.disk.map(|(_, bare)| *bare) };
        let total = &self.recording.total;
        let mut report = report::of_system(self.name, self.args, self.facts.clone(), deployment, &self.rounds, total);
        report.steps = self.recording.steps.report();
        if !self.are_servers_given {
            self.take_costs_from_nodes(&mut report);
        }
        let what = if report.server_cpu_us_per_op.is_some() { "memory and writes" } else { "CPU, memory and writes" };
        report
            .warnings
            .extend(self.uncounted.iter().map(|why| format!("{what} of the servers are not counted: {why}")));
        report.warnings.extend(self.warnings.iter().cloned());
        report.warnings.extend(ringraft_net::internal::caveat_lines(
            self.caveats.iter().map(|(node, text)| (*node, text.as_str())),
        ));
        if report.protocol == "http" && report.errors_by_kind.contains_key("not_leader") {
            report
                .warnings
                .push("followers redirect writes, which counts as an error: set http_proxy on the nodes".to_owned());
        }
        self.recording.conclude(&mut report, self.args.steal);
        report
    }

    /// Fills in CPU time and flushes from the nodes' own reports. A total CPU time measured from their processes is
    /// kept.
    fn take_costs_from_nodes(&self, report: &mut SystemReport) {
        let answers: u64 = self.rounds.iter().filter_map(|round| Some(round.after.as_ref()?.completed)).sum();
        let per_op = |total: Option<f64>| total.filter(|_| answers > 0).map(|total| rounded(total / answers as f64));
        let cpu_us =
            self.used.values().map(|used| used[0]).sum::<Option<f64>>().filter(|_| self.used.len() >= report.nodes);
        if !self.used.is_empty() && (cpu_us.is_some() || report.per_node.is_none()) {
            let nodes = self.used.iter().map(|(node, used)| NodeReport {
                node: *node,
                cpu_us_per_op: per_op(used[0]),
                log_flushes_per_op: per_op(used[1]),
            });
            report.per_node = Some(nodes.collect());
            report.server_cpu_us_per_op = report.server_cpu_us_per_op.or(per_op(cpu_us));
            if let [only] = report.rounds.as_mut_slice() {
                only.server_cpu_us_per_op = report.server_cpu_us_per_op;
            }
        }
    }
}

/// Checks that one process was found per node, since partial figures would mislead. Zero means remote servers.
fn check_all_found(found: usize, nodes: usize) -> Result<(), String> {
    match nodes {
        _ if found == 0 || found == nodes => Ok(()),
        0 => Err("the system does not say how many nodes it has".to_owned()),
        _ => Err(format!(
            "{found} local processes listen at the addresses given, of {nodes} nodes; an address is missing, or a node is down"
        )),
    }
}

/// Resolves addresses or URLs, skipping those that fail.
fn addresses(endpoints: &[String]) -> Vec<SocketAddr> {
    let plain = endpoints.iter().map(|endpoint| endpoint.rsplit_once("://").map_or(endpoint.as_str(), |(_, a)| a));
    plain.filter_map(|address| crate::targets::socket::resolve(address.trim_end_matches('/')).ok()).collect()
}

/// Connects to a system in the protocol that the flags name.
fn connect(
    name: TargetName,
    args: &Arguments,
    endpoints: &[String],
    connections: usize,
    clock: MonotonicClock,
) -> Result<Box<dyn LoadTarget + Send>, TargetError> {
    let (consistency, timeout) = (args.read_consistency, args.timeout);
    Ok(match (name, args.protocol) {
        (TargetName::Etcd, _) => Box::new(EtcdTarget::connect(EtcdApi, endpoints, connections, timeout, clock)?),
        (TargetName::Redis | TargetName::Valkey, _) => {
            let mut target = RedisTarget::connect(&endpoints[0], connections, clock)?.with_timeout(timeout);
            if let Some(replicas) = args.run.wait_replicas {
                target.wait_for_replicas(&endpoints[0], replicas)?;
            }
            Box::new(target)
        }
        (_, Protocol::Native) => {
            Box::new(RingraftTarget::connect(endpoints, connections, consistency, timeout, &args.tls, clock)?)
        }
        (_, Protocol::Http) if args.may_pool => {
            let of_thread = |count: usize| count / args.run.threads as usize;
            let expected = if args.closed { args.clients.into() } else { args.rate.saturating_mul(POOL_MS) / 1_000 };
            let first = of_thread(POOL_MAX.min(expected as usize)).max(endpoints.len());
            let target = RingraftHttpTarget::connect(endpoints, first, consistency, clock)?;
            Box::new(target.into_pool(of_thread(POOL_MAX)).with_timeout(timeout))
        }
        (_, Protocol::Http) => Box::new(RingraftHttpTarget::connect(endpoints, connections, consistency, clock)?),
        (_, Protocol::Grpc) => {
            Box::new(RingraftGrpcTarget::connect(RingraftApi { consistency }, endpoints, connections, timeout, clock)?)
        }
        (_, Protocol::Redis) => {
            Box::new(RedisTarget::connect_to_leader(endpoints, connections, clock)?.with_timeout(timeout))
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_are_counted_only_when_all_were_found() {
        assert!(check_all_found(3, 3).is_ok() && check_all_found(1, 1).is_ok());
        assert!(check_all_found(0, 3).is_ok(), "they run elsewhere");
        for (found, nodes) in [(1, 3), (2, 3), (4, 3), (1, 0)] {
            assert!(check_all_found(found, nodes).is_err(), "{found}, {nodes}");
        }
    }
}
