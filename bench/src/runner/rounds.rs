//! Runs the rounds of one system under test, and sums them up in its report.
//!
//! # The problem
//!
//! A machine's speed drifts over minutes. So a run that compares ringraft with a *rival*, such as etcd, loads them in
//! turns (`run.rs`). Each turn is a *round*, which has nothing to do with the commit rounds of the engine. A system
//! keeps its data between its rounds, so each round must know what the earlier ones have written.
//!
//! # An example
//!
//! With `--repeat 3`, a warm-up of 2 s and a duration of 10 s, each system goes through these steps three times:
//!
//! ```text
//!   connect -> preload -> | warm-up: 2 s | window: 10 s | drain | -> read back -> add to the totals
//! ```
//!
//! The *preload* writes every key once, if the load needs existing keys. The *window* is the measured part, so the
//! report covers 30 s. The *drain* waits for the last answers. With `--verify`, the keys are then *read back*, so that
//! the checker of linearizability sees the last writes.
//!
//! # Invariants
//!
//! - Each round has its own connections, and no thread outlives its round.
//! - A round inserts no key that an earlier round has inserted, and it continues the numbering of the values.
//! - The server processes that are found by their ports are measured all together or not at all.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal as _;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::{SystemTime, UNIX_EPOCH};

use ringraft_checker::linearizability::stream::KeyCall;
use ringraft_client::listed;
use ringraft_load::clock::{Clock, MonotonicClock};
use ringraft_load::collector::{Collected, Collector, NodeUse};
use ringraft_load::driver::journal::{Journal, ToCollector};
use ringraft_load::driver::{LoadSpec, Measurement, Pacing};
use ringraft_load::figures::rounded;
use ringraft_load::nodes::{EVENTS_MAX, RunEvents, WatchNodes};
use ringraft_load::progress;
use ringraft_load::samples::SAMPLES_MAX;
use ringraft_load::share::Share;
use ringraft_load::steps::{self, Tracer};
use ringraft_load::targets::access::Access;
use ringraft_load::targets::connect::{ConnectOptions, TargetKind, connect};
use ringraft_load::targets::error_texts::{ErrorTexts, by_frequency};
use ringraft_load::targets::{TargetError, TargetFacts};
use ringraft_load::team::{GeneratorReport, TeamLoad, Worker, on_threads};
use ringraft_load::timeline::{INTERVALS_MAX, Timeline, placed_stalls};
use ringraft_load::verification::{Verification, Verifier};
use ringraft_load::workload::{Workload, WorkloadOptions};

use super::command_line::Arguments;
use super::observer::RunObserver;
use super::sizing;
use crate::duration::SECONDS_MAX;
use crate::flags::rivals::Rival;
use crate::flags::{BenchArgs, Protocol, TargetName};
use crate::reporting::ended::Recording;
use crate::reporting::error::BenchError;
use crate::reporting::report::{self, Deployment, MeasuredRound, NodeReport, SystemReport};
use crate::watch::cluster::{Cluster, Layout};
use crate::watch::machine::{self, BareReport, CountFlushes};
use crate::watch::scratch::Scratch;
use crate::watch::steal::StealThreads;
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
/// The timeline of a round may have at least this many intervals, however many rounds share [`INTERVALS_MAX`].
const ROUND_INTERVALS_MIN: usize = 4;

/// The functions that query a ringraft cluster's nodes during a run. A rival has neither.
#[derive(Clone, Copy, Default)]
pub(crate) struct Asking<'a> {
    /// Polls the nodes for their events, timestamps and resource usage.
    pub(crate) news: Option<&'a WatchNodes<'a>>,
    /// Reads the nodes' counts of log flushes, at the start and at the end of the window.
    pub(crate) flushes: Option<&'a CountFlushes<'a>>,
}

/// One system over all rounds.
pub(super) struct SystemRounds<'a> {
    pub(super) name: TargetName,
    args: &'a Arguments,
    endpoints: Vec<String>,
    /// The login and the TLS of a rival.
    access: Access,
    /// `None` for a rival, and if no native address has answered.
    layout: Option<Layout>,

    // How the servers are watched.
    /// Whether the caller named the server processes. Otherwise they are found by their listening ports.
    are_servers_given: bool,
    /// Reads the resource usage of the server processes. It has none if the servers are remote.
    pub(super) sampler: Sampler,
    /// Why the resource usage of the server processes is not measured, if it is not.
    uncounted: Option<String>,
    asking: Asking<'a>,
    /// The probe file on the system's disk, and the baseline from before the load.
    pub(super) disk: Option<&'a (Scratch, BareReport)>,

    // What a round passes on to the next, in `carry_over`.
    /// The number of the first key that no round has written.
    pub(super) first_new_key: u64,
    /// The highest count of writes that any thread has reached. The next round numbers its values from there.
    writes: u64,
    /// The failed writes of earlier rounds. They may still take effect, so the checker must know them.
    failed_writes: Vec<KeyCall>,

    // What the report is made of.
    pub(super) rounds: Vec<MeasuredRound>,
    pub(super) recording: Recording,
    generator: GeneratorReport,
    events: RunEvents,
    verification: Option<Verification>,
    /// The time over which the operations of all windows became due.
    due_span_ns: u64,
    /// What the system said about itself in the latest round.
    facts: TargetFacts,
    /// The resource usage that each node has reported, summed over all windows.
    used: BTreeMap<u64, NodeUse>,
    warnings: Vec<String>,
    /// The nodes' warnings about their machines, each with its node id.
    caveats: BTreeSet<(u64, String)>,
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
        layout: Option<Layout>,
        asking: Asking<'a>,
    ) -> Result<Self, BenchError> {
        let (endpoints, access) = way_to(name, args, cluster)?;
        if endpoints.is_empty() {
            return Err(BenchError::NoEndpoints);
        }

        // `cluster`, `layout` and `asking` describe ringraft, so they say nothing about a rival.
        let is_ringraft = name == TargetName::Ringraft;
        let asking = if is_ringraft { asking } else { Asking::default() };
        let are_servers_given = is_ringraft && !cluster.servers.is_empty();
        let sampler = if are_servers_given {
            Sampler::new(&cluster.servers)
        } else {
            Sampler::new(&listening_processes(&addresses(&endpoints)))
        };

        Ok(Self {
            name,
            args,
            endpoints,
            access,
            layout: layout.filter(|_| is_ringraft),
            are_servers_given,
            sampler,
            uncounted: None,
            asking,
            disk: None,
            first_new_key: args.keys,
            writes: 0,
            failed_writes: Vec::new(),
            rounds: Vec::new(),
            recording: Recording::default(),
            generator: GeneratorReport { processes: 1, threads: args.threads, ..GeneratorReport::default() },
            events: RunEvents::default(),
            verification: None,
            due_span_ns: 0,
            facts: TargetFacts::default(),
            used: BTreeMap::new(),
            warnings: Vec::new(),
            caveats: BTreeSet::new(),
        })
    }

    /// Runs one round, and adds it to the totals. It sets `begun` when the window begins, and ends early on `stop`.
    pub(super) fn round(
        &mut self,
        clock: MonotonicClock,
        begun: &AtomicBool,
        stop: &AtomicBool,
    ) -> Result<(), BenchError> {
        let mut workers = self.connect(self.rounds.len() as u32, clock)?;

        // Only a connection tells how many nodes there are, and so whether all their processes were found.
        if !self.are_servers_given {
            self.stop_sampling_if_partial(self.facts_of(&workers[0]).nodes);
        }

        if self.needs_preload() {
            self.preload(&mut workers, &clock, stop)?;
        }

        // An interrupted preload has left keys with unknown values, which the checker would take for violations.
        if self.args.verify && stop.load(Ordering::Relaxed) {
            return Ok(());
        }

        // With `--steal`, threads take the cores away at times, as a hypervisor does. They run until they are dropped.
        let steal_threads = match self.args.steal {
            Some(percent) => Some(StealThreads::start(percent, self.args.steal_seed).map_err(BenchError::Steal)?),
            None => None,
        };
        let team = self.schedule(&clock, stop);
        let measured = self.measure(&team, &mut workers, begun);
        drop(steal_threads);
        let (round, mut collected) = measured.map_err(|source| self.failed(source))?;

        self.note_facts(&workers);
        self.carry_over(&workers, std::mem::take(&mut collected.failed_writes));
        self.add_to_totals(round, collected);
        Ok(())
    }

    fn failed(&self, source: TargetError) -> BenchError {
        BenchError::Target { system: self.name.name(), source }
    }

    fn shows_progress(&self) -> bool {
        self.args.progress || std::io::stderr().is_terminal()
    }

    /// What the system has told one thread about itself.
    fn facts_of(&self, worker: &Worker) -> TargetFacts {
        let mut facts = worker.target.facts();

        // To a Redis client, each shard is a node of its own.
        if let Some(layout) = self.layout
            && self.args.protocol == Protocol::Redis
        {
            facts.nodes = layout.nodes as usize;
        }
        facts
    }

    fn spread(&self) -> usize {
        self.layout.map_or(1, |layout| sizing::spread(self.args, layout))
    }

    /// The load of a preload or a read-back, with as many operations in flight for each shard as for a single one.
    fn key_pass_load(&self, args: &BenchArgs) -> LoadSpec {
        let mut load = args.preload_load();
        if let Pacing::Closed { outstanding } = &mut load.pace {
            *outstanding *= self.spread();
        }
        load
    }

    // Before the load

    /// Connects the load threads of a round. A [`Worker`] is what one of them owns.
    pub(super) fn connect(&self, round: u32, clock: MonotonicClock) -> Result<Vec<Worker>, BenchError> {
        let args = self.args;
        let threads = u64::from(args.threads);
        let shares = (0..threads).map(|number| Share { number, threads });

        let workers = on_threads(shares, |share| {
            // Each round and each thread gets a seed of its own.
            let seed = args.seed.wrapping_add(u64::from(round) << 32 | share.number << 48);
            let options = WorkloadOptions { seed, ..args.workload_options() };
            let variety = args.variety(share, self.first_new_key, self.writes);
            let workload = Workload::varied(options, variety);

            // Threads with fewer connections than there are nodes must not all begin at the first one.
            let first_connection = share.range(total_connections(args)).start as usize;
            let mut endpoints = self.endpoints.clone();
            endpoints.rotate_left(first_connection % self.endpoints.len());

            let options = ConnectOptions {
                endpoints: &endpoints,
                access: &self.access,
                tls: &args.tls,
                connections: share.of(args.connections.into()).max(1) as usize,
                consistency: args.read_consistency,
                timeout: args.timeout,
                clock,
            };
            let target = connect(target_kind(self.name, args, endpoints.len()), &options)?;
            Ok(Worker { share, target, workload, spread: self.spread() })
        });
        workers.map_err(|source| self.failed(source))
    }

    /// Stops measuring the server processes, unless one was found for each of the system's `nodes`.
    fn stop_sampling_if_partial(&mut self, nodes: usize) {
        if let Err(reason) = check_all_found(self.sampler.servers().len(), nodes) {
            self.sampler = Sampler::new(&[]);
            self.uncounted = Some(reason);
        }
    }

    fn needs_preload(&self) -> bool {
        let is_first_round = self.rounds.is_empty();

        // Preload again in later rounds if deletes have removed keys, or if the checker expects the preloaded values.
        let needs_fresh_keys = self.args.deletes || self.args.verify;
        self.args.preloads() && (is_first_round || needs_fresh_keys)
    }

    /// Writes every key once. A single write that fails ends the run.
    fn preload(&self, workers: &mut [Worker], clock: &MonotonicClock, stop: &AtomicBool) -> Result<(), BenchError> {
        // The size of the values limits the writes in flight, so the largest size must count.
        let value_size = self.args.value_bytes_max() as u32;
        let load = self.key_pass_load(&BenchArgs { value_size, ..self.args.bench.clone() });

        let system = self.name.name();
        let is_shown = self.shows_progress();
        let parts = on_threads(&mut *workers, |worker| {
            let mut observer = self.progress_observer("preload", is_shown, worker.share);
            worker.preload(clock, load, &mut observer, stop)
        });
        let parts = parts.map_err(|source| self.failed(source))?;

        if let Some(first) = parts.iter().find_map(|part| part.failures.first()) {
            let written = parts.iter().map(|part| part.written).sum();
            let failures = parts.iter().map(|part| part.failures.len()).sum();

            let mut texts = ErrorTexts::default();
            for worker in workers {
                texts.merge(&worker.target.take_error_texts());
            }
            let said = by_frequency(texts.counts()).first().map(|(text, _)| format!(": {text}")).unwrap_or_default();
            return Err(BenchError::Preload { system, written, failures, first: format!("{}{said}", first.name()) });
        }
        Ok(())
    }

    /// An observer for the preload or the read-back. Only the first thread shows its progress.
    fn progress_observer(&self, step: &str, is_shown: bool, share: Share) -> RunObserver<'_> {
        let label = format!("{} {step}", self.name.name());
        RunObserver::new(&self.sampler, label, is_shown && share.number == 0)
    }

    /// Decides when the load begins.
    fn schedule<'b>(&mut self, clock: &'b MonotonicClock, stop: &'b AtomicBool) -> TeamLoad<'b> {
        let samples_max = if self.args.keeps_samples { SAMPLES_MAX } else { 0 };
        let mut load = LoadSpec { samples_max, ..self.args.load() };
        let mut start_ns = clock.now() + LEAD_NS;

        // `--start-at` gives several generators the same window. One that is late cuts its warm-up to reach it.
        if let Some(start_at) = self.args.start_at {
            match start_at.duration_since(SystemTime::now()) {
                Ok(early) => start_ns += early.as_nanos() as u64,
                Err(late) => {
                    load.warmup_ns = load.warmup_ns.saturating_sub(late.duration().as_nanos() as u64);

                    let late_s = late.duration().as_secs_f64();
                    let text = format!("the generator was ready {late_s:.1} s after --start-at, and cut its warm-up");
                    self.warnings.push(text);
                }
            }
        }

        // Each round has other arrivals, but all systems get the same.
        let arrivals_seed = self.args.seed.wrapping_add((self.rounds.len() as u64) << 32);
        TeamLoad { clock, load, arrivals: self.args.arrivals, arrivals_seed, start_ns, stop }
    }

    // The load

    /// Runs the load and the read-back. Up to three threads work beside the load threads:
    ///
    /// | thread | what it does | when it ends |
    /// |---|---|---|
    /// | collector | keeps the books, so that this work adds to no latency | all senders of its queue are dropped |
    /// | poller | passes the news of ringraft's nodes to the collector | `is_over` is set |
    /// | watcher | samples the machine, if the servers are local | the sender `edge` is dropped |
    ///
    /// The scope waits for all three, so each of these must happen on every way out, also after an error.
    fn measure(
        &self,
        team: &TeamLoad<'_>,
        workers: &mut [Worker],
        begun: &AtomicBool,
    ) -> Result<(MeasuredRound, Collected), TargetError> {
        let collector = self.collector(team);
        let clock = team.clock;
        let is_over = &AtomicBool::new(false);

        thread::scope(|scope| {
            let end_polling = SetOnDrop(is_over);

            let (sender, messages) = mpsc::sync_channel(QUEUED_MAX + 2 * workers.len());
            let collecting = scope.spawn(|| collector.run(messages));

            if let Some(poll) = self.asking.news {
                let sender = sender.clone();
                scope.spawn(move || poll(*clock, is_over, &|news| drop(sender.send(ToCollector::News(news)))));
            }

            // An *edge* is the beginning or the end of the window. At each, the observer samples the servers and
            // notifies the watcher.
            let (edge, edges) = mpsc::channel();
            let mut observer = RunObserver::new(&self.sampler, String::new(), false);
            observer.begun = Some(begun);
            observer.edge = Some(edge);

            let are_servers_local = !self.sampler.servers().is_empty();
            let watching = if are_servers_local {
                let scratch = self.disk.map(|(scratch, _)| scratch);
                let flushes = self.asking.flushes;
                Some(scope.spawn(move || machine::watch(&self.sampler, clock, scratch, flushes, &edges)))
            } else {
                None
            };

            // A *journal* is a load thread's sender to the collector.
            let new_journal = |thread| Journal::new(sender.clone(), thread, self.args.verify);
            let mut journals: Vec<Journal> = (0..workers.len()).map(new_journal).collect();
            let (outcome, busiest) = team.run(workers, &mut journals, &mut observer, sender)?;

            // The read-back is not measured, so the watcher and the poller are told to end before it.
            drop(observer.edge);
            drop(end_polling);

            // This consumes the journals. If one of them lived on, the join below would wait for ever.
            let unread_keys = self.read_back(workers, journals, clock)?;

            let mut collected = collecting.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            collected.busiest = busiest;
            if let Some(verification) = &mut collected.verification {
                verification.unread_keys = unread_keys;
            }

            // The watcher has also sampled the warm-up and the drain.
            let watched = watching.and_then(|watching| watching.join().ok());
            let watched = watched.map(|seen| seen.within(outcome.window_start_ns, outcome.window_ns));

            let RunObserver { before, after, .. } = observer;
            Ok((MeasuredRound { outcome, before, after, watched }, collected))
        })
    }

    /// Prepares the collector for the load that `team` describes.
    fn collector(&self, team: &TeamLoad<'_>) -> Collector {
        let args = self.args;
        let window_start_ns = team.start_ns + team.load.warmup_ns;

        // The run's clock means nothing outside this process, so the timeline gets its start by the wall clock.
        let now_unix_ns = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_nanos() as u64);
        let window_start_unix_ns = (now_unix_ns + window_start_ns).saturating_sub(team.clock.now());

        // The tracer splits the latency of writes into steps, by timestamps that come with the nodes' news.
        let tracer = self.asking.news.map(|_| Tracer::new(steps::clock_began_ns(team.clock)));

        let threads = args.threads as usize;
        let new_verifier =
            || Verifier::new(args.workload_options(), threads, window_start_ns, self.failed_writes.clone());
        let verifier = args.verify.then(new_verifier);

        // A load that its caller ends has the longest possible duration.
        let is_ended_by_caller = args.duration.as_secs_f64() >= SECONDS_MAX;
        let is_ended_by_count = args.operations != u64::MAX;

        Collector {
            clock: *team.clock,
            window_start_ns,
            timeline: Timeline::new(window_start_unix_ns, team.load.window_ns),
            intervals_max: (INTERVALS_MAX / args.repeat.max(1) as usize).max(ROUND_INTERVALS_MIN),
            tracer,
            verifier,
            label: self.shows_progress().then_some(self.name.name()),
            has_known_end: !is_ended_by_caller && !is_ended_by_count,
        }
    }

    /// With `--verify`, reads every key for the checker. Returns how many it could not read.
    fn read_back(
        &self,
        workers: &mut [Worker],
        journals: Vec<Journal>,
        clock: &MonotonicClock,
    ) -> Result<u64, TargetError> {
        if !self.args.verify {
            return Ok(0);
        }

        let load = self.key_pass_load(self.args);
        let is_shown = self.shows_progress();
        let unread_by_thread = on_threads(workers.iter_mut().zip(journals), |(worker, mut journal)| {
            let mut observer = self.progress_observer("read back", is_shown, worker.share);
            worker.read_back(clock, load, &mut observer, &mut journal)
        });

        // Clear the line of progress first, so that an error begins on a clean line too.
        if is_shown {
            progress::clear_line();
        }
        Ok(unread_by_thread?.into_iter().sum())
    }

    // After the load

    /// Keeps what the system says about itself. Each thread knows only its own connections and sessions, so those two
    /// figures are corrected to cover all threads.
    fn note_facts(&mut self, workers: &[Worker]) {
        self.facts = self.facts_of(&workers[0]);
        self.facts.connections = workers.iter().map(|worker| worker.target.facts().connections).sum();
        if let Some(sessions) = self.facts.settings.get_mut("sessions") {
            *sessions = format!("on, {} per group", total_connections(self.args));
        }
    }

    /// Keeps what the next round must know about the writes of this one.
    fn carry_over(&mut self, workers: &[Worker], failed_writes: Vec<KeyCall>) {
        // The threads advance at different speeds, so the next round starts beyond the fastest.
        self.first_new_key = workers.iter().map(|worker| worker.workload.first_new_key()).max().unwrap_or(0);
        self.writes = workers.iter().map(|worker| worker.workload.writes).max().unwrap_or(0);

        // The checker has inherited the earlier failed writes, so its list includes them.
        self.failed_writes = failed_writes;
    }

    /// Adds a round to the totals of all rounds.
    fn add_to_totals(&mut self, mut round: MeasuredRound, mut collected: Collected) {
        if round.outcome.samples.len() >= SAMPLES_MAX {
            self.warnings.push(format!("over_time and failover times cover only the first {SAMPLES_MAX} operations"));
        }

        // With `--operations` the window lasts until the last answer, and so is longer for a slower system.
        let Measurement { offered, window_start_ns, window_ns, .. } = round.outcome;
        let is_ended_by_count = offered >= self.args.operations;
        self.due_span_ns +=
            if is_ended_by_count { collected.last_due_ns.saturating_sub(window_start_ns) } else { window_ns };

        let Recording { total, windows, steps, ledgers } = &mut self.recording;
        total.merge(&round.outcome.recorder);
        steps.merge(&collected.steps);
        self.generator.take_busier(&collected.busiest);
        if let Some(verification) = &collected.verification {
            self.verification.get_or_insert_default().merge(verification);
        }

        // The report has one time axis, on which each window follows the previous one without a gap.
        let earlier_windows_s = windows.iter().map(|window| window.window_ns).sum::<u64>() as f64 / 1e9;
        if let Some(watched) = &mut round.watched {
            collected.events.listed.extend(watched.events(round.outcome.window_start_ns));
            for delay in std::mem::take(&mut watched.delays) {
                collected.ledger.add_delay(&delay);
            }
        }
        self.events.add(collected.events, earlier_windows_s);
        collected.ledger.placed_at_s = earlier_windows_s;
        ledgers.push(collected.ledger);

        // The window may have ended earlier than planned.
        collected.timeline.window_ns = round.outcome.window_ns;
        windows.push(collected.timeline);

        // Events near a stall are the last to be dropped, so the list is cut only when this window's stalls are known.
        self.events.keep(EVENTS_MAX, &placed_stalls(windows).spans());

        self.caveats.extend(collected.caveats);
        for (node, more) in collected.used {
            let sums = self.used.entry(node).or_insert([Some(0.0); 2]);
            *sums = add_usage(*sums, more);
        }

        self.rounds.push(round);
    }

    // The report

    /// The figures of all rounds.
    pub(super) fn report(&self) -> SystemReport {
        let deployment = Deployment { servers: self.sampler.servers(), before_load: self.disk.map(|(_, bare)| *bare) };
        let total = &self.recording.total;
        let mut report = report::of_system(self.name, self.args, self.facts.clone(), deployment, &self.rounds, total);
        report.steps = self.recording.steps.report();
        report.generator = self.generator.clone();
        report.events = self.events.clone();
        report.verification = self.verification.clone();

        if self.args.has_random_arrivals() {
            let due: u64 = self.rounds.iter().map(|round| round.outcome.offered).sum();
            report.drawn_ops_s = Some(rounded(due as f64 * 1e9 / self.due_span_ns.max(1) as f64));
        }

        // The costs come before the warnings, one of which says which costs are still missing.
        if !self.are_servers_given {
            self.take_costs_from_nodes(&mut report);
        }
        self.add_warnings(&mut report);

        self.recording.conclude(&mut report);
        report
    }

    /// Fills in CPU time and flushes from the nodes' own reports. A total CPU time measured from their processes is
    /// kept.
    fn take_costs_from_nodes(&self, report: &mut SystemReport) {
        if self.used.is_empty() {
            return;
        }

        // A total needs the CPU time of every node. Incomplete reports do not replace what the processes have shown.
        let have_all_reported = self.used.len() >= report.nodes;
        let total_cpu_us: Option<f64> =
            if have_all_reported { self.used.values().map(|[cpu_us, _]| *cpu_us).sum() } else { None };
        if total_cpu_us.is_none() && report.per_node.is_some() {
            return;
        }

        let window_ends = self.rounds.iter().filter_map(|round| round.after.as_ref());
        let answers: u64 = window_ends.map(|sample| sample.completed).sum();
        let per_op = |total: Option<f64>| total.filter(|_| answers > 0).map(|total| rounded(total / answers as f64));

        let nodes = self.used.iter().map(|(&node, &[cpu_us, flushes])| NodeReport {
            node,
            cpu_us_per_op: per_op(cpu_us),
            log_flushes_per_op: per_op(flushes),
        });
        report.per_node = Some(nodes.collect());
        report.server_cpu_us_per_op = report.server_cpu_us_per_op.or(per_op(total_cpu_us));

        // The nodes' usage is summed over all rounds, so it is the figure of a round only if there is just one.
        if let [only] = report.rounds.as_mut_slice() {
            only.server_cpu_us_per_op = report.server_cpu_us_per_op;
        }
    }

    fn add_warnings(&self, report: &mut SystemReport) {
        if let Some(why) = &self.uncounted {
            let has_cpu = report.server_cpu_us_per_op.is_some();
            let what = if has_cpu { "memory and writes" } else { "CPU, memory and writes" };
            report.warnings.push(format!("{what} of the servers are not counted: {why}"));
        }

        report.warnings.extend(self.warnings.iter().cloned());

        // A generator cannot see whether another one was given its seed, and thus its keys.
        let verification = self.verification.as_ref();
        if self.args.start_at.is_some() && verification.is_some_and(|found| found.linearizable == Some(false)) {
            let doubt =
                "the violation proves nothing if another generator had the same --seed; `bench merge` checks that";
            report.warnings.push(doubt.to_owned());
        }

        let caveats = self.caveats.iter().map(|(node, text)| (*node, text.as_str()));
        report.warnings.extend(ringraft_net::status_report::caveat_lines(caveats));

        if report.protocol == "http" && report.errors_by_kind.contains_key("not_leader") {
            let advice = "followers redirect writes, which counts as an error: set http_proxy to auto or on";
            report.warnings.push(advice.to_owned());
        }
    }
}

/// The addresses or URLs of a system, and what it demands of a client. For ringraft, the addresses of the caller's
/// cluster take precedence over the flag.
fn way_to(name: TargetName, args: &Arguments, cluster: &Cluster) -> Result<(Vec<String>, Access), BenchError> {
    match args.rival(name) {
        Ok(Some(Rival { endpoints, access })) => Ok((endpoints, access)),
        Ok(None) if cluster.endpoints.is_empty() => Ok((listed(&args.endpoints), Access::default())),
        Ok(None) => Ok((listed(&cluster.endpoints), Access::default())),
        Err(reason) => {
            let source = TargetError::Address { address: "its flags".to_owned(), reason };
            Err(BenchError::Target { system: name.name(), source })
        }
    }
}

/// The connections of all load threads together, unless they use a pool. Each thread has at least one, even if
/// `--connections` is lower.
fn total_connections(args: &Arguments) -> u64 {
    args.connections.max(args.threads).into()
}

/// Adds a node's usage in one round to its sums. A figure that is missing in any round stays missing.
fn add_usage(sums: NodeUse, more: NodeUse) -> NodeUse {
    std::array::from_fn(|index| Some(sums[index]? + more[index]?))
}

/// Checks that one process was found per node, since partial figures would mislead.
fn check_all_found(found: usize, nodes: usize) -> Result<(), String> {
    let are_servers_remote = found == 0;
    if are_servers_remote || found == nodes {
        return Ok(());
    }

    if nodes == 0 {
        return Err("the system does not say how many nodes it has".to_owned());
    }
    Err(format!(
        "the addresses given lead to a local process for only {found} of {nodes} nodes; an address is missing, or a node \
         is down"
    ))
}

/// Resolves addresses or URLs, skipping those that fail.
fn addresses(endpoints: &[String]) -> Vec<SocketAddr> {
    let mut resolved = Vec::new();
    for endpoint in endpoints {
        let without_scheme = endpoint.rsplit_once("://").map_or(endpoint.as_str(), |(_, rest)| rest);
        if let Ok(address) = ringraft_load::targets::socket::resolve(without_scheme.trim_end_matches('/')) {
            resolved.push(address);
        }
    }
    resolved
}

/// A rival has one protocol; for ringraft, `--protocol` chooses it. `endpoints` is the number of the system's addresses.
fn target_kind(name: TargetName, args: &Arguments, endpoints: usize) -> TargetKind {
    match (name, args.protocol) {
        (TargetName::Etcd, _) => TargetKind::Etcd,
        (TargetName::Redis | TargetName::Valkey, _) => TargetKind::Redis { wait_replicas: args.wait_replicas },
        (TargetName::Ringraft, Protocol::Native) => TargetKind::RingraftNative,
        (TargetName::Ringraft, Protocol::Http) if args.unset.connections => http_pool(args, endpoints),
        (TargetName::Ringraft, Protocol::Http) => TargetKind::RingraftHttp,
        (TargetName::Ringraft, Protocol::Grpc) => TargetKind::RingraftGrpc,
        (TargetName::Ringraft, Protocol::Redis) => TargetKind::RingraftRedis,
    }
}

/// One thread's pool of HTTP connections, which grows on demand up to the thread's share of [`POOL_MAX`].
fn http_pool(args: &Arguments, endpoints: usize) -> TargetKind {
    let threads = args.threads as usize;

    // A closed loop has one request in flight for each client. An open loop keeps sending during a stall.
    let expected_in_flight = if args.closed { args.clients.into() } else { args.rate.saturating_mul(POOL_MS) / 1_000 };
    let of_all_threads = POOL_MAX.min(expected_in_flight as usize);

    TargetKind::RingraftHttpPool { initial: (of_all_threads / threads).max(endpoints), max: POOL_MAX / threads }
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
