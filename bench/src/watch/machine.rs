//! Measures how the machine disturbed a run: CPU steal, waits for a core, other programs and disk stalls.
//!
//! One thread samples ten times per second. It reads `/proc/stat` and the waits of the servers' threads, and writes
//! and flushes one block of a probe file next to the servers' data.
//!
//! Invariants: run-queue wait and steal are subtracted from a slow flush, since the disk causes neither; a figure that
//! could not be measured is absent.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use ringraft_load::clock::{Clock, MonotonicClock, waited_for_processor_us};
use ringraft_load::figures::{rounded, time};
use ringraft_load::ledger::{Delay, Suspect};
use ringraft_load::nodes::{EventKind, RunEvent};
use rustix::fs::OFlags;
use serde::{Deserialize, Serialize};

use crate::watch::core_waits::CoreWaits;
use crate::watch::scratch::Scratch;
use crate::watch::system::{Sampler, processors, steal_by_processor_us, steal_us};

/// The sampling interval.
const STEP: Duration = Duration::from_millis(100);
/// A one-block flush that takes longer than this counts as a disk stall.
pub(crate) const STALL_US: u64 = 10_000;
/// A [`STEP`] counts as disturbed if at least this share of its CPU time was stolen.
const FELT_PERCENT: f64 = 10.0;
/// Steal of at least this percentage becomes an event of its own, separate from the lighter steal around it.
const HEAVY_PERCENT: f64 = 35.0;
/// Other programs disturb a [`STEP`] if they take at least this percentage of its CPU time while the cores are busy. A
/// smaller share may be the kernel's work for the servers.
const FOREIGN_PERCENT: f64 = 35.0;
/// The cores count as busy if at least this percentage of the CPU time is in use or stolen.
const CROWDED_PERCENT: f64 = 75.0;
/// How long the disk is probed before the load.
const BEFORE: Duration = Duration::from_secs(1);
/// Blocks of the file that is flushed.
const BLOCKS: u64 = 256;

/// A baseline taken just before the load, with idle nodes: back-to-back 4 KiB flushes for one second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BareReport {
    /// Median flush time.
    pub flush_p50_us: u64,
    /// 99th percentile of the flush time.
    pub flush_p99_us: u64,
    /// Duration of the slowest flush.
    pub flush_max_us: u64,
    /// Share of the time that passed in flushes of more than 10 ms.
    pub disk_stalled_percent: f64,
    /// Share of the processor time that the host took away meanwhile.
    pub steal_percent: Option<f64>,
}

/// Machine measurements taken during the windows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MachineReport {
    /// The machine before the load.
    pub before_load: Option<BareReport>,
    /// Share of the processor time that the host took away in the worst second.
    pub steal_worst_second_percent: Option<f64>,
    /// Share of the time in which at least a tenth of the CPU time was stolen.
    pub steal_felt_percent: Option<f64>,
    /// Number of probe flushes during the load.
    pub disk_flushes: Option<u64>,
    /// Median duration of a probe flush.
    pub disk_flush_p50_us: Option<u64>,
    /// Duration of the slowest probe flush.
    pub disk_flush_max_us: Option<u64>,
    /// Share of the time in which a new flush would have taken more than 10 ms.
    pub disk_stalled_percent: Option<f64>,
}

/// Flushes of the logs of all nodes so far, by node; a node that does not answer is absent.
pub(crate) type CountFlushes<'a> = dyn Fn() -> BTreeMap<u64, u64> + Sync + 'a;

/// The machine samples of one round.
#[derive(Clone, Debug, Default)]
pub(crate) struct Watched {
    /// Readings of the steal counter, oldest first.
    pub(crate) steal: Vec<StealReading>,
    /// (timestamp in ns, flush duration in µs)
    pub(crate) flushes: Vec<(u64, u64)>,
    /// The periods in which other programs disturbed the run, in ns, each with their CPU time in µs.
    pub(crate) crowded: Vec<(Range<u64>, f64)>,
    /// What steal, the cores and the disk have cost. The drain is included, since a wait can reach into it.
    pub(crate) delays: Vec<Delay>,
    /// Flushes of the nodes' logs at the window's edges.
    pub log_flushes: Vec<BTreeMap<u64, u64>>,
}

/// Creates the probe file in `dir`.
pub(crate) fn scratch(dir: &Path) -> std::io::Result<Scratch> {
    Scratch::create(dir, "beside", OFlags::DIRECT, BLOCKS)
}

/// Probes the idle machine for a second.
pub(crate) fn bare(scratch: &Scratch) -> std::io::Result<BareReport> {
    let (start, stolen_us) = (Instant::now(), steal_us());
    let mut flushes = Vec::new();
    while start.elapsed() < BEFORE || flushes.is_empty() {
        flushes.push(flush_us(scratch, flushes.len() as u64)?);
    }
    let elapsed = start.elapsed();
    let stolen_us = steal_us().zip(stolen_us).map(|(after, before)| after.saturating_sub(before));
    let steal_percent = stolen_us.map(|us| percent(us as f64, elapsed.as_micros() as f64 * processors()));
    Ok(bare_report(flushes, elapsed, steal_percent))
}

/// `flushes` has the durations in µs and must not be empty.
fn bare_report(mut flushes: Vec<u64>, elapsed: Duration, steal_percent: Option<f64>) -> BareReport {
    flushes.sort_unstable();
    let stalled_us: u64 = flushes.iter().filter(|us| **us > STALL_US).sum();
    let at = |percent: usize| flushes[(flushes.len() - 1) * percent / 100];
    BareReport {
        flush_p50_us: at(50),
        flush_p99_us: at(99),
        flush_max_us: at(100),
        disk_stalled_percent: percent(stalled_us as f64, elapsed.as_micros() as f64),
        steal_percent,
    }
}

/// The time the disk takes to make one block durable. Excludes this thread's run-queue wait, and the steal of one
/// processor, which the kernel reports in steps of 10 ms.
fn flush_us(scratch: &Scratch, number: u64) -> std::io::Result<u64> {
    let (waited_us, steal_before) = (waited_for_processor_us(), steal_by_processor_us());
    let took_us = scratch.flush(number)?.as_micros() as u64;
    if took_us <= STALL_US {
        return Ok(took_us);
    }
    let stolen = steal_by_processor_us().into_iter().zip(steal_before).map(|(now, before)| now.saturating_sub(before));
    Ok(took_us.saturating_sub(waited_for_processor_us().saturating_sub(waited_us) + stolen.max().unwrap_or(0)))
}

/// Samples the machine until `edges` is closed. A message on it marks the start or end of the window, and triggers a
/// query of the nodes' flush counts. Any CPU time that `servers` and the generator do not use is that of other programs.
pub(crate) fn watch(
    servers: &Sampler,
    clock: &MonotonicClock,
    scratch: Option<&Scratch>,
    count: Option<&CountFlushes<'_>>,
    edges: &Receiver<()>,
) -> Watched {
    let (mut seen, mut last) = (Watched::default(), None);
    let mut cores = CoreSampler::default();
    loop {
        match edges.recv_timeout(STEP) {
            Ok(()) => seen.log_flushes.extend(count.map(|count| count())),
            Err(RecvTimeoutError::Timeout) => {
                let now = servers.busy_and_foreign_us().map(|times| (clock.now(), times));
                if let Some(((from_ns, before), (to_ns, after))) = std::mem::replace(&mut last, now).zip(now) {
                    seen.note_programs(from_ns..to_ns, after[0] - before[0], after[1] - before[1]);
                }
                seen.delays.extend(cores.take_delays(servers, clock.now()));
                seen.observe(clock, scratch);
            }
            Err(RecvTimeoutError::Disconnected) => return seen,
        }
    }
}

/// The counters of lost processor time, as they were at the previous sample.
#[derive(Default)]
struct CoreSampler {
    at_ns: u64,
    steal_us: Vec<u64>,
    waits: CoreWaits,
}

impl CoreSampler {
    /// What steal and the wait for a core have cost since the previous call.
    fn take_delays(&mut self, servers: &Sampler, now_ns: u64) -> impl Iterator<Item = Delay> + use<> {
        let previous_ns = std::mem::replace(&mut self.at_ns, now_ns);

        // One stolen core stops whatever runs on it, so the worst hit core counts, and not the mean of all.
        let before_us = std::mem::replace(&mut self.steal_us, steal_by_processor_us());
        let stolen_us = self.steal_us.iter().zip(before_us).map(|(now, before)| now.saturating_sub(before)).max();
        let stolen_ns = stolen_us.unwrap_or(0) * 1_000;
        let waited_ns = self.waits.take_longest_ns(servers.servers());

        // The kernel counts a wait when it ends, so a long one began before the previous sample.
        let delay = move |(suspect, lost_ns): (Suspect, u64)| {
            let span_ns = previous_ns.min(now_ns.saturating_sub(lost_ns))..now_ns;
            (lost_ns > 0).then_some(Delay { suspect, node: None, span_ns, lost_ns })
        };
        [(Suspect::Steal, stolen_ns), (Suspect::Cores, waited_ns)].into_iter().filter_map(delay)
    }
}

impl Watched {
    fn observe(&mut self, clock: &MonotonicClock, scratch: Option<&Scratch>) {
        let at_ns = clock.now();
        self.steal.extend(steal_us().map(|total_us| StealReading { at_ns, total_us }));
        // Ignore errors: a failing disk also stops the nodes, which report the cause.
        let flushed = scratch.and_then(|scratch| flush_us(scratch, at_ns / STEP.as_nanos() as u64).ok());
        self.flushes.extend(flushed.map(|took_us| (at_ns, took_us)));

        if let Some(took_us) = flushed.filter(|took_us| *took_us > STALL_US) {
            self.delays.push(Delay::throughout(Suspect::BareDisk, None, at_ns..at_ns + took_us * 1_000));
        }
    }

    fn note_programs(&mut self, step: Range<u64>, busy_us: f64, foreign_us: f64) {
        if percent_of(&step, busy_us) >= CROWDED_PERCENT && percent_of(&step, foreign_us) >= FOREIGN_PERCENT {
            let (earlier, earlier_us) =
                self.crowded.pop_if(|last| last.0.end == step.start).unwrap_or((step.clone(), 0.0));
            self.crowded.push((earlier.start..step.end, earlier_us + foreign_us));
        }
    }

    /// Keeps only the samples within the window.
    #[must_use]
    pub(crate) fn within(mut self, start_ns: u64, window_ns: u64) -> Self {
        let window = start_ns..start_ns.saturating_add(window_ns);
        self.steal.retain(|reading| window.contains(&reading.at_ns));
        self.flushes.retain(|(at_ns, _)| window.contains(at_ns));
        self.crowded.retain(|(span, _)| span.start < window.end && window.start < span.end);
        self
    }

    /// The disk stalls, and each stretch of steal or of other programs, in a window that began at `start_ns`.
    pub(crate) fn events(&self, start_ns: u64) -> Vec<RunEvent> {
        let stalls = self.flushes.iter().filter(|flush| flush.1 > STALL_US).map(|&(at_ns, took_us)| {
            let text = format!("a flush took {}", time(took_us as f64));
            RunEvent::new(at_ns - start_ns, took_us * 1_000, EventKind::DiskStall, text)
        });
        let stolen = |pair: &[StealReading]| Stretch::between(pair[0], pair[1]).stolen_percent(processors());
        let felt: Vec<&[StealReading]> = self.steal.windows(2).filter(|pair| stolen(pair) >= FELT_PERCENT).collect();
        let is_heavy = |pair| stolen(pair) >= HEAVY_PERCENT;
        let steals = felt.chunk_by(|one, next| one[1] == next[0] && is_heavy(one) == is_heavy(next)).map(|steps| {
            let (begin, end) = (steps[0][0], steps[steps.len() - 1][1]);
            let (percent, length_ns) = (stolen(&[begin, end]), end.at_ns - begin.at_ns);
            let text =
                format!("the host took {percent:.0}% of the processor time for {}", time(length_ns as f64 / 1e3));
            RunEvent {
                percent: Some(percent),
                ..RunEvent::new(begin.at_ns - start_ns, length_ns, EventKind::Steal, text)
            }
        });
        let programs = self.crowded.iter().map(|(span, used_us)| {
            let (percent, from_ns) = (percent_of(span, *used_us).min(100.0), span.start.max(start_ns));
            let text = format!(
                "other programs took {percent:.0}% of the processor time for {}",
                time((span.end - from_ns) as f64 / 1e3)
            );
            RunEvent {
                percent: Some(percent),
                ..RunEvent::new(from_ns - start_ns, span.end - from_ns, EventKind::OtherPrograms, text)
            }
        });
        stalls.chain(steals).chain(programs).collect()
    }

    /// Steal over a sliding one-second window.
    fn seconds(&self) -> impl Iterator<Item = Stretch> {
        self.steal.iter().enumerate().filter_map(|(to, end)| {
            let begin = self.steal[..to].iter().rfind(|begin| end.at_ns - begin.at_ns >= 1_000_000_000)?;
            Some(Stretch::between(*begin, *end))
        })
    }

    /// Steal between consecutive samples.
    fn steps(&self) -> impl Iterator<Item = Stretch> {
        self.steal.windows(2).map(|checks| Stretch::between(checks[0], checks[1]))
    }
}

/// The total steal time that the kernel reported at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StealReading {
    at_ns: u64,
    total_us: u64,
}

/// An interval and the CPU time stolen during it.
struct Stretch {
    length_us: u64,
    stolen_us: u64,
}

impl Stretch {
    fn between(begin: StealReading, end: StealReading) -> Self {
        Self { length_us: (end.at_ns - begin.at_ns) / 1_000, stolen_us: end.total_us.saturating_sub(begin.total_us) }
    }

    fn stolen_percent(&self, processors: f64) -> f64 {
        percent(self.stolen_us as f64, self.length_us as f64 * processors)
    }
}

/// The figures of all rounds together.
#[must_use]
pub(crate) fn report(rounds: &[&Watched], before_load: Option<BareReport>) -> MachineReport {
    report_of(rounds, before_load, processors())
}

fn report_of(rounds: &[&Watched], before_load: Option<BareReport>, processors: f64) -> MachineReport {
    let seconds = rounds.iter().flat_map(|seen| seen.seconds()).map(|second| second.stolen_percent(processors));
    let steps: Vec<Stretch> = rounds.iter().flat_map(|seen| seen.steps()).collect();
    let felt = steps.iter().filter(|step| step.stolen_percent(processors) >= FELT_PERCENT);
    let felt_us: u64 = felt.map(|step| step.length_us).sum();
    let watched_us: u64 = steps.iter().map(|step| step.length_us).sum();
    let mut flushes: Vec<u64> = rounds.iter().flat_map(|seen| &seen.flushes).map(|(_, took_us)| *took_us).collect();
    flushes.sort_unstable();
    // Each probe flush represents the time until the next one.
    let at_least_a_step = |us: &u64| (*us).max(STEP.as_micros() as u64);
    let stalled: u64 = flushes.iter().filter(|us| **us > STALL_US).map(at_least_a_step).sum();
    let all: u64 = flushes.iter().map(at_least_a_step).sum();
    MachineReport {
        before_load,
        steal_worst_second_percent: seconds.max_by(f64::total_cmp),
        steal_felt_percent: (watched_us > 0).then(|| percent(felt_us as f64, watched_us as f64)),
        disk_flushes: (!flushes.is_empty()).then_some(flushes.len() as u64),
        disk_flush_p50_us: flushes.get(flushes.len() / 2).copied(),
        disk_flush_max_us: flushes.last().copied(),
        disk_stalled_percent: (all > 0).then(|| percent(stalled as f64, all as f64)),
    }
}

/// A CPU time as a share of what all processors have in a span of nanoseconds.
fn percent_of(span: &Range<u64>, used_us: f64) -> f64 {
    percent(used_us * 1e3, (span.end - span.start) as f64 * processors())
}

fn percent(part: f64, whole: f64) -> f64 {
    if whole > 0.0 { rounded(part * 100.0 / whole) } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn steal_is_reported_by_its_worst_second_and_by_how_often_it_was_felt() {
        // Two processors over 4 s: 50% is stolen from 1 s to 1.5 s, and 1% from 3 s on.
        let stolen_us = |at_ms: u64| at_ms.clamp(1_000, 1_500) * 1_000 + at_ms.max(3_000) * 20;
        let steal =
            (0..=40).map(|look| StealReading { at_ns: look * 100 * MS, total_us: stolen_us(look * 100) }).collect();
        let report = report_of(&[&Watched { steal, ..Watched::default() }], None, 2.0);
        assert_eq!(report.steal_worst_second_percent, Some(25.0));
        assert_eq!(report.steal_felt_percent, Some(12.5));
        assert_eq!((report.disk_stalled_percent, report.disk_flushes), (None, None));
    }

    #[test]
    fn a_flush_tells_of_the_time_until_the_next_one() {
        // The 90 fast flushes and the 20 ms flush weigh 100 ms each; the 900 ms flush weighs 900 ms.
        let took_us = std::iter::repeat_n(80, 90).chain([20_000, 900_000]);
        let flushes = took_us.map(|us| (0, us)).collect();
        let report = report_of(&[&Watched { flushes, ..Watched::default() }], None, 2.0);
        assert_eq!(report.disk_stalled_percent, Some(10.0));
        assert_eq!((report.disk_flush_p50_us, report.disk_flush_max_us), (Some(80), Some(900_000)));
        assert_eq!((report.steal_felt_percent, report.steal_worst_second_percent), (None, None));
    }

    #[test]
    fn the_disk_before_the_load_is_reported_as_it_was() {
        let took_us = (1..=99).chain([50_000]).collect();
        let expected = BareReport {
            flush_p50_us: 50,
            flush_p99_us: 99,
            flush_max_us: 50_000,
            disk_stalled_percent: 5.0,
            steal_percent: None,
        };
        assert_eq!(bare_report(took_us, Duration::from_secs(1), None), expected);
    }

    #[test]
    fn stalls_and_stretches_of_steal_are_events() {
        let total_us = |look: u64| look.clamp(3, 6) * 1_000_000_000;
        let steal = (0..10).map(|look| StealReading { at_ns: look * 100 * MS, total_us: total_us(look) }).collect();
        let events = Watched { steal, flushes: vec![(MS, 80), (2 * MS, 45_000)], ..Watched::default() }.events(0);
        let seen: Vec<_> = events.iter().map(|event| (event.kind, event.at_s, event.length_s)).collect();
        assert_eq!(seen, [(EventKind::DiskStall, 0.002, 0.045), (EventKind::Steal, 0.3, 0.3)]);
        assert_eq!(events[0].text, "a flush took 45.00 ms");
    }

    #[test]
    fn only_the_window_counts() {
        let checks = vec![(1, 10), (5, 20), (9, 30)];
        let steal = checks.iter().map(|&(at_ns, total_us)| StealReading { at_ns, total_us }).collect();
        let seen = Watched { steal, flushes: checks, ..Watched::default() }.within(2, 7);
        assert_eq!((seen.steal, seen.flushes), (vec![StealReading { at_ns: 5, total_us: 20 }], vec![(5, 20)]));
    }

    #[test]
    fn the_watch_ends_with_its_channel_and_asks_the_nodes_at_the_edges() {
        let dir = tempfile::tempdir().unwrap();
        let scratch = Scratch::create(dir.path(), "a", OFlags::empty(), 4).unwrap();
        let asked = std::sync::atomic::AtomicU64::new(0);
        let count = || BTreeMap::from([(1, asked.fetch_add(1, std::sync::atomic::Ordering::Relaxed))]);
        let (edge, edges) = std::sync::mpsc::channel();
        let clock = MonotonicClock::start();
        let seen = std::thread::scope(|scope| {
            let (clock, scratch, count) = (&clock, &scratch, &count);
            let watching = scope.spawn(move || watch(&Sampler::new(&[]), clock, Some(scratch), Some(count), &edges));
            edge.send(()).unwrap();
            std::thread::sleep(3 * STEP);
            edge.send(()).unwrap();
            drop(edge);
            watching.join().unwrap()
        });
        assert_eq!(seen.log_flushes, [BTreeMap::from([(1, 0)]), BTreeMap::from([(1, 1)])]);
        assert!(!seen.flushes.is_empty() && !seen.steal.is_empty());
    }

    #[test]
    fn other_programs_count_while_they_crowd_the_cores() {
        let mut seen = Watched::default();
        for (step, (busy, foreign)) in (0..).zip([(100.0, 10.0), (100.0, 90.0), (80.0, 50.0), (50.0, 45.0)]) {
            let [busy_us, foreign_us] = [busy, foreign].map(|percent: f64| percent * 1e3 * processors());
            seen.note_programs(step * 100_000_000..(step + 1) * 100_000_000, busy_us, foreign_us);
        }
        let texts: Vec<String> = seen.events(0).into_iter().map(|event| event.text).collect();
        assert_eq!(texts, ["other programs took 70% of the processor time for 200.00 ms"]);
    }
}
