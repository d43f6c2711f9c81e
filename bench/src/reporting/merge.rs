//! `bench merge`: one report from the `--output` directories of generators that loaded one system at the same time.
//!
//! Counts, rates and histograms add up exactly. Every generator saw the whole cost of the servers, so those are averaged.
//! A key counts once, however many generators used it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use ringraft_load::arrivals::Arrivals;
use ringraft_load::figures::{LatencyPercentiles, rounded};
use ringraft_load::nodes::{RunEvent, RunEvents};
use ringraft_load::team::GeneratorReport;
use ringraft_load::timeline::{INTERVAL_NS, INTERVALS_MAX, Timeline};
use ringraft_load::workload::LoadKind;
use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};
use ringraft_net::text;
use thiserror::Error;

use crate::reporting::causes::Cause;
use crate::reporting::ended::{Ended, REPORT, Recording};
use crate::reporting::hlog;
use crate::reporting::report::{BenchReport, SystemReport, kind_report};

/// The largest input file that is read.
const FILE_BYTES_MAX: usize = 64 << 20;
/// Twice the longest `--duration`.
const WINDOW_NS_MAX: u64 = 2 * 86_400_000_000_000;
/// The largest count accepted from a file: far above any real count, and far too small for a sum to overflow.
const COUNT_MAX: u64 = 1 << 48;
/// Two windows count as simultaneous if they overlap for this fraction of the time from the first start to the last
/// end.
const SHARED_MIN: f64 = 0.9;

/// Why reports cannot be merged.
#[derive(Debug, Error)]
#[error("{}: {}", excerpt(path.display(), MESSAGE_CHARS_MAX), excerpt(problem, MESSAGE_CHARS_MAX))]
pub struct MergeError {
    path: PathBuf,
    problem: String,
}

fn problem(path: &Path, problem: impl Into<String>) -> MergeError {
    MergeError { path: path.to_owned(), problem: problem.into() }
}

/// The files of one generator.
struct Generator {
    dir: PathBuf,
    report: BenchReport,
    recording: Recording,
}

impl Generator {
    /// `path` is the directory, or a file in it.
    fn read(path: &Path) -> Result<Self, MergeError> {
        let dir = if path.is_file() { path.parent().unwrap_or(path) } else { path };
        let read = |name: &str| {
            let path = dir.join(name);
            text::read(&path, FILE_BYTES_MAX)
                .map(|text| (text, path.clone()))
                .map_err(|error| problem(&path, error.to_string()))
        };
        let foreign = |path: &Path, error| {
            problem(path, format!("it is not as this version of `bench --output` writes it: {error}"))
        };
        let (text, path) = read(REPORT)?;
        let report: BenchReport = serde_json::from_str(&text).map_err(|error| foreign(&path, error))?;
        if report.run.repeat != 1 || !report.rivals.is_empty() {
            return Err(problem(&path, "it has rivals or several rounds; only runs without them can be merged"));
        }
        let (system, name) = (&report.system, report.system.target.name());
        let counts = [
            system.operations,
            system.errors,
            system.conflicts.unwrap_or(0),
            system.clients as u64,
            system.connections as u64,
            report.run.keys,
        ];
        if counts.iter().chain(system.errors_by_kind.values()).any(|count| *count > COUNT_MAX) {
            return Err(problem(&path, "its counts are impossible"));
        }
        let (text, path) = read(&format!("{name}-timeline.json"))?;
        let mut recording: Recording = serde_json::from_str(&text).map_err(|error| foreign(&path, error))?;
        let [window] = recording.windows.as_mut_slice() else { return Err(problem(&path, "it has not one window")) };
        let end_s = window.interval_ns as f64 / 1e9 * window.intervals.len() as f64 + 1.0;
        let spans = window.stalls.listed.iter().flat_map(|stall| [&stall.span, &stall.longest]);
        let is_possible = spans.into_iter().all(|span| [0.0, span.start, span.end, end_s].is_sorted())
            && (INTERVAL_NS..=WINDOW_NS_MAX).contains(&window.interval_ns)
            && window.intervals.len() <= INTERVALS_MAX;
        if !is_possible || !(1..=WINDOW_NS_MAX).contains(&window.window_ns) || window.began_unix_ns > u64::MAX / 2 {
            return Err(problem(&path, "its times are impossible"));
        }
        let is_inside = |event: &RunEvent| {
            (0.0..=window.window_ns as f64 / 1e9 + 1.0).contains(&event.at_s)
                && (0.0..=WINDOW_NS_MAX as f64 / 1e9).contains(&event.length_s)
        };
        if !system.events.listed.iter().all(is_inside) {
            return Err(problem(&dir.join(REPORT), "it has an event that is not in its window"));
        }
        let errors = window.intervals.iter().fold(0, |sum, interval| interval.errors.saturating_add(sum));
        if errors != system.errors || (window.window_ns as f64 / 1e9 - system.duration_s).abs() > 0.001 {
            return Err(problem(&path, format!("it is of another run than {REPORT}")));
        }
        let (text, path) = read(&format!("{name}.hlog"))?;
        hlog::read(&text, window, &mut recording.total).map_err(|error| problem(&path, error))?;
        let found = [recording.total.response(), recording.total.service()].map(|it| LatencyPercentiles::of(&it));
        if found != [system.latency_us, system.service_us] {
            return Err(problem(
                &path,
                format!("it is cut off or of another run: its latencies are not those of {REPORT}"),
            ));
        }
        Ok(Self { dir: dir.to_owned(), report, recording })
    }

    /// Start and end of its window, in nanoseconds since 1970.
    fn times(&self) -> (u64, u64) {
        let window = &self.recording.windows[0];
        (window.began_unix_ns, window.began_unix_ns + window.window_ns)
    }

    /// Whether both reports name their keys, and have some in common. Both must have as many.
    fn shares_keys_with(&self, other: &Self) -> bool {
        let first_keys = self.report.system.first_key.zip(other.report.system.first_key);
        first_keys.is_some_and(|(ours, theirs)| ours.abs_diff(theirs) < self.report.run.keys)
    }

    /// Checks that this generator's figures can be added to those of one that began no later.
    fn check_beside(&self, other: &Self) -> Result<(), MergeError> {
        let load = |it: &Self| {
            let BenchReport { system, run, .. } = &it.report;
            [
                ("system", format!("{} over {}", system.target.name(), system.protocol)),
                ("loop", system.mode.to_owned()),
                ("kind of arrivals", format!("{:?}", system.arrivals.unwrap_or_default()).to_lowercase()),
                ("workload", system.load_in_words(run)),
                ("use of keys", run.keys.to_string()),
                ("kind of reads", system.settings.get("reads").cloned().unwrap_or_default()),
                ("--verify", if system.verification.is_some() { "on" } else { "off" }.to_owned()),
                ("value size", format!("{} to {}", system.value_bytes, system.value_bytes_max)),
            ]
        };
        let (name, ours, theirs) = (other.dir.display(), self.times(), other.times());
        if let Some((ours, theirs)) = load(self).into_iter().zip(load(other)).find(|pair| pair.0 != pair.1) {
            return Err(problem(
                &self.dir,
                format!("its {} is {}, and that of {name} is {}", ours.0, ours.1, theirs.1),
            ));
        }
        if ours == theirs && self.recording.total.response() == other.recording.total.response() {
            return Err(problem(&self.dir, format!("it is the same run as {name}")));
        }
        let shared = ours.1.min(theirs.1).saturating_sub(ours.0) as f64 / (ours.1.max(theirs.1) - theirs.0) as f64;
        if shared < SHARED_MIN {
            let advice =
                "give all generators the same --start-at, --warmup and --duration, and keep their clocks right";
            return Err(problem(
                &self.dir,
                format!("it measured only {:.0}% of the time together with {name}; {advice}", shared * 100.0),
            ));
        }
        Ok(())
    }
}

/// Reads the directories and merges them. The machine and the flags in the report are those of the first to begin.
pub fn merge(paths: &[PathBuf]) -> Result<Ended, MergeError> {
    let mut all = paths.iter().map(|path| Generator::read(path)).collect::<Result<Vec<_>, _>>()?;
    if let Some(merged) = all.iter().find(|it| all.len() > 1 && it.report.system.generator.processes > 1) {
        return Err(problem(
            &merged.dir,
            "it is a merged report, whose runs could count twice: give those runs instead",
        ));
    }
    all.sort_by_key(Generator::times);
    for (index, later) in all.iter().enumerate() {
        all[..index].iter().try_for_each(|earlier| later.check_beside(earlier))?;
    }
    let mut report =
        all.first().ok_or_else(|| problem(Path::new("bench merge"), "no directory is given"))?.report.clone();
    let recording = merged_recording(&all);
    report.system.generator = merged_generators(&all);
    report.system.events = merged_events(&all);
    add_counts(&mut report.system, &all);
    add_keys(&mut report, &all);
    add_verifications(&mut report.system, &all);
    report.system.warnings.extend(warning_of_equal_arrivals(&all));
    average_costs(&mut report.system, &all);
    let (system, total) = (&mut report.system, &recording.total);
    (system.latency_us, system.service_us) =
        (LatencyPercentiles::of(&total.response()), LatencyPercentiles::of(&total.service()));
    [system.put, system.get, system.delete] =
        [LoadKind::Put, LoadKind::Get, LoadKind::Delete].map(|kind| kind_report(total, kind));
    system.steps = recording.steps.report();
    for round in &mut system.rounds {
        (round.achieved_ops_s, round.errors) = (system.achieved_ops_s, system.errors);
        (round.p50_us, round.p99_us) = (system.latency_us.p50, system.latency_us.p99);
        round.server_cpu_us_per_op = system.server_cpu_us_per_op;
    }
    system.causes = named_causes(&all, system.latency_us.p99);
    recording.conclude(system);
    let limit = all.iter().find_map(|it| it.report.system.generator.limit.clone());
    system.generator.limit = limit.or(system.generator.limit.take());
    report.run.interrupted = all.iter().any(|it| it.report.run.interrupted);
    report.floor = None;
    report.system.unused_cores = None;
    let (conditions, samples) = Default::default();
    Ok(Ended { report, recordings: vec![recording], keys_written: 0, conditions, samples, window_start_ns: 0 })
}

fn merged_recording(all: &[Generator]) -> Recording {
    let interval_ns = all.iter().map(|it| it.recording.windows[0].interval_ns).fold(0, u64::max);
    let mut window = Timeline { interval_ns, ..Timeline::new(all[0].times().0, 0) };

    let mut sum = Recording::default();
    for Generator { report, recording, .. } in all {
        window.merge(&recording.windows[0]);
        sum.total.merge(&recording.total);
        sum.total.conflicts += report.system.conflicts.unwrap_or(0);
        sum.steps.merge(&recording.steps);
    }
    sum.windows.push(window);
    sum
}

/// Counts the processes and threads of all generators, and keeps the percentages of the busiest thread.
fn merged_generators(all: &[Generator]) -> GeneratorReport {
    let mut sum = GeneratorReport::default();
    for generator in all.iter().map(|it| &it.report.system.generator) {
        sum.take_busier(generator);
        sum.processes = sum.processes.saturating_add(generator.processes);
        sum.threads = sum.threads.saturating_add(generator.threads);
    }
    sum
}

/// The events that any generator has seen, on the time axis of the first.
fn merged_events(all: &[Generator]) -> RunEvents {
    let mut sum = RunEvents::default();
    for generator in all {
        let later_s = (generator.times().0 - all[0].times().0) as f64 / 1e9;
        let moved = |event: &RunEvent| RunEvent { at_s: rounded(event.at_s + later_s), ..event.clone() };
        let mut events: Vec<RunEvent> = generator.report.system.events.listed.iter().map(moved).collect();

        // Drop duplicates: every generator saw the same events of the cluster, at slightly different times.
        events.retain(|new| {
            !sum.listed
                .iter()
                .any(|old| old.kind == new.kind && old.node == new.node && (old.at_s - new.at_s).abs() < 0.5)
        });
        sum.listed.extend(events);
    }

    // For each kind of event, the highest count of any generator is the total. Count what the merged list lacks as
    // unlisted.
    let listed = sum.sums();
    for (kind, (count, seconds)) in all.iter().flat_map(|it| it.report.system.events.sums()) {
        if let Some(listed) = listed.get(&kind).filter(|listed| listed.0 < count) {
            let unlisted = sum.unlisted.entry(kind).or_default();
            *unlisted = (unlisted.0.max(count - listed.0), unlisted.1.max(seconds - listed.1));
        }
    }
    sum
}

/// The causes of the stalls that any generator has named, on the time axis of the first. The causes of the p99 are those
/// of the generator that has most of the operations above the merged one.
fn named_causes(all: &[Generator], p99_us: f64) -> Vec<Cause> {
    let in_tail = |index: &usize| all[*index].recording.total.response().count_between((p99_us * 1e3) as u64, u64::MAX);
    let slowest = (0..all.len()).max_by_key(in_tail);

    let mut causes = Vec::new();
    for (index, generator) in all.iter().enumerate() {
        let later_s = (generator.times().0 - all[0].times().0) as f64 / 1e9;
        for cause in &generator.report.system.causes {
            if cause.wait_s.is_some() || Some(index) == slowest {
                let wait_s = cause.wait_s.map(|wait_s| wait_s.map(|at_s| at_s + later_s));
                causes.push(Cause { wait_s, ..cause.clone() });
            }
        }
    }
    causes
}

fn add_counts(sum: &mut SystemReport, all: &[Generator]) {
    for system in all[1..].iter().map(|it| &it.report.system) {
        sum.offered_ops_s = rounded(sum.offered_ops_s + system.offered_ops_s);
        sum.achieved_ops_s = rounded(sum.achieved_ops_s + system.achieved_ops_s);
        sum.operations += system.operations;
        sum.errors += system.errors;
        sum.clients += system.clients;
        sum.connections += system.connections;
        sum.duration_s = sum.duration_s.max(system.duration_s);
        system.errors_by_kind.iter().for_each(|(kind, count)| *sum.errors_by_kind.entry(kind).or_default() += count);
        for (total, command) in sum.commands.iter_mut().zip(&system.commands) {
            total.errors = total.errors.saturating_add(command.errors);
        }
        for (text, count) in &system.error_texts {
            let total = sum.error_texts.entry(text.clone()).or_default();
            *total = total.saturating_add(*count);
        }
        let new: Vec<String> = system.warnings.iter().filter(|new| !sum.warnings.contains(new)).cloned().collect();
        sum.warnings.extend(new);
    }
    sum.settings.remove("sessions");

    let mut asked = all.iter().map(|it| it.report.system.asked_ops_s);
    sum.asked_ops_s = asked.try_fold(0, |sum: u64, rate| sum.checked_add(rate?));
    sum.drawn_ops_s = all.iter().map(|it| it.report.system.drawn_ops_s).sum::<Option<f64>>().map(rounded);
}

/// Counts the keys of all generators.
fn add_keys(sum: &mut BenchReport, all: &[Generator]) {
    sum.system.first_key = None;
    let first_keys: Option<Vec<u64>> = all.iter().map(|it| it.report.system.first_key).collect();
    let Some(mut first_keys) = first_keys else {
        if all.len() > 1 {
            let warning = "the keys are counted as shared, because an older release does not report which it used";
            sum.system.warnings.push(warning.to_owned());
        }
        return;
    };

    // All ranges have the same length. So each adds its keys up to the start of the next range.
    first_keys.sort_unstable();
    let keys_of_each = sum.run.keys;
    let before_last_range: u64 = first_keys.windows(2).map(|pair| keys_of_each.min(pair[1] - pair[0])).sum();
    sum.run.keys = before_last_range + keys_of_each;

    if before_last_range == 0 {
        sum.system.first_key = Some(first_keys[0]);
    }
}

/// Adds the results of `--verify`. A violation is left undecided if the writes of another generator can explain it.
fn add_verifications(sum: &mut SystemReport, all: &[Generator]) {
    sum.verification = None;
    for generator in all {
        let Some(mut verification) = generator.report.system.verification.clone() else { continue };

        let has_company = all.iter().any(|other| !std::ptr::eq(other, generator) && other.shares_keys_with(generator));
        if has_company && !verification.violation.is_empty() {
            verification.violation.clear();
            verification.undecided = verification.undecided.saturating_add(1);

            let name = excerpt(generator.dir.display(), MESSAGE_CHARS_MAX);
            let reason = "another generator wrote the same keys; give each a --seed of its own";
            sum.warnings.push(format!("the violation in {name} proves nothing, because {reason}"));
        }
        sum.verification.get_or_insert_default().merge(&verification);
    }
}

/// Poisson arrivals add up to Poisson arrivals only if they are independent.
fn warning_of_equal_arrivals(all: &[Generator]) -> Option<String> {
    let are_random = all[0].report.system.arrivals == Some(Arrivals::Poisson);
    let seeds: BTreeSet<u64> = all.iter().map(|it| it.report.run.seed).collect();

    let warning = "generators with the same --seed drew the same arrivals; give each a --seed of its own";
    (are_random && seeds.len() < all.len()).then(|| warning.to_owned())
}

/// Computes the costs per operation of the merged run. `sum` must already hold the total rate of all generators.
fn average_costs(sum: &mut SystemReport, all: &[Generator]) {
    let (rate, count) = (sum.achieved_ops_s, all.len() as f64);
    // `witnesses` is how many generators measured the same cost: all of them for the servers, one for a generator's own
    // CPU.
    let per_op = |read: &dyn Fn(&SystemReport) -> Option<f64>, witnesses: f64| {
        let per_second = all.iter().map(|it| Some(read(&it.report.system)? * it.report.system.achieved_ops_s));
        per_second.sum::<Option<f64>>().filter(|_| rate > 0.0).map(|per_second| rounded(per_second / witnesses / rate))
    };
    let is_one_machine = all.iter().all(|it| it.report.host.hostname == all[0].report.host.hostname);
    sum.generator_cpu_us_per_op = per_op(&|it| it.generator_cpu_us_per_op, 1.0);
    sum.machine_cpu_us_per_op = per_op(&|it| it.machine_cpu_us_per_op, count).filter(|_| is_one_machine);
    sum.server_cpu_us_per_op = per_op(&|it| it.server_cpu_us_per_op, count);
    sum.server_written_bytes_per_op = per_op(&|it| it.server_written_bytes_per_op, count);
    sum.device_writes_per_op = per_op(&|it| it.device_writes_per_op, count);
    sum.device_written_bytes_per_op = per_op(&|it| it.device_written_bytes_per_op, count);
    sum.device_flushes_per_op = per_op(&|it| it.device_flushes_per_op, count);
    for node in sum.per_node.iter_mut().flatten() {
        let id = node.node;
        let of = |system: &SystemReport| system.per_node.as_ref()?.iter().find(|other| other.node == id).copied();
        node.cpu_us_per_op = per_op(&|it| of(it)?.cpu_us_per_op, count);
        node.log_flushes_per_op = per_op(&|it| of(it)?.log_flushes_per_op, count);
    }
}
