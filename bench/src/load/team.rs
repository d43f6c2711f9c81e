//! The load threads of one round. Each has its own connections, workload, schedule and histograms.
//!
//! They connect, preload, load and read back together: a phase ends when all threads have ended it.

use std::sync::atomic::AtomicBool;
use std::sync::mpsc::SyncSender;
use std::sync::{Mutex, PoisonError};
use std::thread;

use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};

use crate::clock::{Clock, MonotonicClock};
use crate::figures::rounded;
use crate::load::arrivals::Arrivals;
use crate::load::driver::journal::{Journal, ToCollector};
use crate::load::driver::{Driver, LoadSpec, Measurement, Observer, Pacing, ProgressView};
use crate::load::progress::RunObserver;
use crate::load::share::Share;
use crate::load::workload::Workload;
use crate::targets::{LoadTarget, TargetError};
use crate::watch::system::waited_for_processor_us;

/// How busy the generator was. The percentages are of the window's length, for the busiest thread.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct GeneratorReport {
    pub(crate) processes: u32,
    /// The number of load threads in all processes together.
    pub(crate) threads: u32,
    pub(crate) cpu_percent: f64,
    /// The time in which the thread was runnable but had no core.
    pub(crate) core_wait_percent: f64,
    /// The time in which the thread waited for the collector, which records and verifies.
    pub(crate) collector_wait_percent: f64,
    /// Why the generator was the limit; `None` if it was not.
    pub(crate) limit: Option<String>,
}

impl GeneratorReport {
    /// Keeps the percentages of the busier of the two threads.
    pub(crate) fn take_busier(&mut self, other: &Self) {
        if other.busy_percent() > self.busy_percent() {
            *self = Self { processes: self.processes, threads: self.threads, ..other.clone() };
        }
    }

    pub(crate) fn busy_percent(&self) -> f64 {
        self.cpu_percent + self.core_wait_percent + self.collector_wait_percent
    }
}

/// What one thread owns.
pub(crate) struct Worker {
    pub(crate) share: Share,
    pub(crate) target: Box<dyn LoadTarget + Send>,
    pub(crate) workload: Workload,
    /// The number of shards among which the target divides the requests of a burst.
    pub(crate) spread: usize,
}

impl Worker {
    /// A loop over this thread's part of a load.
    pub(crate) fn driver<'a>(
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
pub(crate) fn on_threads<I: Send, T: Send, E: Send>(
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
pub(crate) struct CommonWindow<'a> {
    pub(crate) observer: RunObserver<'a>,
    pub(crate) collector: SyncSender<ToCollector>,
    /// The threads whose window has not ended.
    pub(crate) running: usize,
    /// The answers of all threads within their windows.
    pub(crate) completed: u64,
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
        if common.observer.before.is_none() {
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

    fn second(&mut self, _: &ProgressView<'_>) {}
}

/// The measured load of all threads.
pub(crate) struct TeamLoad<'a> {
    pub(crate) clock: &'a MonotonicClock,
    pub(crate) load: LoadSpec,
    pub(crate) arrivals: Arrivals,
    pub(crate) arrivals_seed: u64,
    pub(crate) start_ns: u64,
    pub(crate) stop: &'a AtomicBool,
}

impl TeamLoad<'_> {
    /// Runs the load. Returns the sum of the threads' measurements, and how busy the busiest thread was.
    pub(crate) fn run(
        &self,
        workers: &mut [Worker],
        journals: &mut [Journal],
        common: &Mutex<CommonWindow<'_>>,
    ) -> Result<(Measurement, GeneratorReport), TargetError> {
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
            sum.writes.extend(part.writes);
            sum.window_ns = sum.window_ns.max(part.window_ns);
            sum.interrupted |= part.interrupted;
            busiest.take_busier(&busy);
        }
        Ok((sum, busiest))
    }
}
