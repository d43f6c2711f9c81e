//! The load threads of one round. Each has its own connections, workload, schedule and histograms.
//!
//! They connect, preload, load and read back together: a phase ends when all threads have ended it.

use std::sync::atomic::AtomicBool;
use std::sync::mpsc::SyncSender;
use std::sync::{Mutex, PoisonError};
use std::thread;

use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};

use crate::arrivals::Arrivals;
use crate::clock::{Clock, MonotonicClock, waited_for_processor_us};
use crate::driver::journal::{Journal, ToCollector};
use crate::driver::{Driver, LoadSpec, Measurement, Observer, Pacing, Preload, ProgressView};
use crate::figures::rounded;
use crate::share::Share;
use crate::targets::{LoadTarget, TargetError};
use crate::workload::Workload;

/// How busy the generator was. The percentages are of the window's length, for the busiest thread.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GeneratorReport {
    /// More than 1 in a merged report.
    pub processes: u32,
    /// The number of load threads in all processes together.
    pub threads: u32,
    /// The time in which the thread ran.
    pub cpu_percent: f64,
    /// The time in which the thread was runnable but had no core.
    pub core_wait_percent: f64,
    /// The time in which the thread waited for the collector, which records and verifies.
    pub collector_wait_percent: f64,
    /// Why the generator was the limit; `None` if it was not.
    pub limit: Option<String>,
}

impl GeneratorReport {
    /// Keeps the percentages of the busier of the two threads.
    pub fn take_busier(&mut self, other: &Self) {
        if other.busy_percent() > self.busy_percent() {
            *self = Self { processes: self.processes, threads: self.threads, ..other.clone() };
        }
    }

    /// The time in which the thread ran, or could not.
    pub fn busy_percent(&self) -> f64 {
        self.cpu_percent + self.core_wait_percent + self.collector_wait_percent
    }
}

/// What one thread owns.
pub struct Worker {
    /// Its part of the load.
    pub share: Share,
    /// Its connections.
    pub target: Box<dyn LoadTarget + Send>,
    /// Its operations.
    pub workload: Workload,
    /// The number of shards among which the target divides the requests of a burst.
    pub spread: usize,
}

impl Worker {
    /// Writes each key of this thread once.
    pub fn preload(
        &mut self,
        clock: &MonotonicClock,
        load: LoadSpec,
        observer: &mut dyn Observer,
        stop: &AtomicBool,
    ) -> Result<Preload, TargetError> {
        self.driver(clock, load).preload(observer, stop)
    }

    /// Reads each key that this thread has written, for the checker. Returns how many it could not read.
    pub fn read_back(
        &mut self,
        clock: &MonotonicClock,
        load: LoadSpec,
        observer: &mut dyn Observer,
        journal: &mut Journal,
    ) -> Result<u64, TargetError> {
        let keys = self.workload.written_keys().count() as u64;

        // The result has the type of a preload's, so `written` counts the keys that were read.
        let read = self.driver(clock, load).read_back(observer, journal)?;
        Ok(keys - read.written)
    }

    /// A loop over this thread's part of a load.
    fn driver<'a>(
        &'a mut self,
        clock: &'a MonotonicClock,
        load: LoadSpec,
    ) -> Driver<'a, dyn LoadTarget + Send, MonotonicClock> {
        let part = |total: usize| self.share.of(total as u64).max(1) as usize;
        let pace = match load.pace {
            Pacing::Open { rate, outstanding_max } => Pacing::Open { rate, outstanding_max: part(outstanding_max) },
            Pacing::Closed { outstanding } => Pacing::Closed { outstanding: part(outstanding) },
        };
        let load = LoadSpec { pace, operations_max: self.share.of(load.operations_max), ..load };
        Driver::new(self.target.as_mut(), clock, &mut self.workload, load).spread_over(self.spread)
    }
}

/// Does the work for each item on a thread of its own.
pub fn on_threads<I: Send, T: Send, E: Send>(
    items: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> Result<T, E> + Sync,
) -> Result<Vec<T>, E> {
    thread::scope(|scope| {
        let threads: Vec<_> = items.into_iter().map(|item| scope.spawn(|| work(item))).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    })
}

/// The window of all threads: it begins with the first of them, and ends with the last.
struct CommonWindow<'a> {
    observer: &'a mut (dyn Observer + Send),
    collector: SyncSender<ToCollector>,
    has_begun: bool,
    /// The threads whose window has not ended.
    running: usize,
    /// The answers of all threads within their windows.
    completed: u64,
}

/// One thread's view of the window.
struct OwnWindow<'a, 'b> {
    common: &'a Mutex<CommonWindow<'b>>,
    clock: &'a MonotonicClock,
    /// Four counters: answers, wall time, CPU time and run-queue wait, the times in nanoseconds. They hold the readings
    /// at the start of the window until it ends, and then the growth during the window.
    counters: [u64; 4],
}

impl OwnWindow<'_, '_> {
    fn read(&self, completed: u64) -> [u64; 4] {
        let cpu = clock_gettime(ClockId::ThreadCPUTime);
        let cpu_ns = cpu.tv_sec as u64 * 1_000_000_000 + cpu.tv_nsec as u64;
        [completed, self.clock.now(), cpu_ns, waited_for_processor_us() * 1_000]
    }
}

impl Observer for OwnWindow<'_, '_> {
    fn window_begins(&mut self, completed: u64) {
        let mut common = self.common.lock().unwrap_or_else(PoisonError::into_inner);
        if !common.has_begun {
            common.has_begun = true;
            common.observer.window_begins(0);
        }
        self.counters = self.read(completed);
    }

    fn window_ended(&mut self, completed: u64) {
        let now = self.read(completed);
        self.counters = std::array::from_fn(|index| now[index].saturating_sub(self.counters[index]));
        let common = &mut *self.common.lock().unwrap_or_else(PoisonError::into_inner);
        common.completed += self.counters[0];
        common.running -= 1;
        if common.running == 0 {
            common.observer.window_ended(common.completed);
            let _ = common.collector.send(ToCollector::WindowEnded(now[1]));
        }
    }

    fn second(&mut self, _: &ProgressView) {}
}

/// The measured load of all threads.
pub struct TeamLoad<'a> {
    /// The clock of the run.
    pub clock: &'a MonotonicClock,
    /// The load of all threads together.
    pub load: LoadSpec,
    /// How an open loop spreads its operations over time.
    pub arrivals: Arrivals,
    /// The seed of random arrivals.
    pub arrivals_seed: u64,
    /// When the warm-up begins, by the clock of the run.
    pub start_ns: u64,
    /// Ends the load early.
    pub stop: &'a AtomicBool,
}

impl TeamLoad<'_> {
    /// Runs the load. Returns the sum of the threads' measurements, and how busy the busiest thread was. The
    /// `observer` and the `collector` learn of the window that the threads have in common.
    pub fn run(
        &self,
        workers: &mut [Worker],
        journals: &mut [Journal],
        observer: &mut (dyn Observer + Send),
        collector: SyncSender<ToCollector>,
    ) -> Result<(Measurement, GeneratorReport), TargetError> {
        let running = workers.len();
        let common = &Mutex::new(CommonWindow { observer, collector, has_begun: false, running, completed: 0 });

        let mut parts = on_threads(workers.iter_mut().zip(journals), |(worker, journal)| {
            let (mut window, share) = (OwnWindow { common, clock: self.clock, counters: [0; 4] }, worker.share);
            let driver = worker.driver(self.clock, self.load).in_team(self.start_ns, share, journal);
            let measured = driver.with_arrivals(self.arrivals, self.arrivals_seed).run(&mut window, self.stop)?;
            let [_, wall_ns, cpu_ns, core_ns] = window.counters;
            let percent = |part_ns: u64, whole_ns: u64| rounded(part_ns as f64 * 100.0 / whole_ns.max(1) as f64);
            let busy = GeneratorReport {
                cpu_percent: percent(cpu_ns, wall_ns),
                core_wait_percent: percent(core_ns, wall_ns),
                collector_wait_percent: percent(journal.waited.as_nanos() as u64, self.load.warmup_ns + wall_ns),
                ..GeneratorReport::default()
            };
            Ok::<_, TargetError>((measured, busy))
        })?;

        let (mut sum, mut busiest) = parts.swap_remove(0);
        for (part, busy) in parts {
            sum.recorder.merge(&part.recorder);
            sum.offered += part.offered;
            sum.achieved += part.achieved;
            sum.samples.extend(part.samples);
            sum.window_ns = sum.window_ns.max(part.window_ns);
            sum.interrupted |= part.interrupted;
            busiest.take_busier(&busy);
        }
        Ok((sum, busiest))
    }
}
