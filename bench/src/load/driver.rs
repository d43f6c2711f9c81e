//! The load loop for all targets: sends due operations, collects completions and measures latency.
//!
//! ```text
//! 0          warm-up          window                        end      drain
//! |--------------------------|------------------------------|--------------|
//!                            measured: operations whose intended start is here; answers are awaited in the drain
//! ```
//!
//! Invariants:
//! - open loop: an operation's intended start comes from the schedule alone; if it cannot be sent (all slots taken, the
//!   target busy, the loop late) it stays due and its latency grows;
//! - every operation of the window ends as exactly one success or one error, at the latest after `timeout_ns`;
//! - a blocked connection does not delay the others: its slots are skipped;
//! - no allocation per operation: completions go through one reused vector, and the journal allocates per page.
//!
//! It does not spin: with nothing due it sleeps in the target's poll, at least `wake_ns_min`, so an open loop sends at
//! most that late (plus the kernel's timer slack), and the lateness is inside the latency it reports.

mod flights;
pub(crate) mod journal;
mod load_spec;

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use self::flights::Flights;
use self::journal::{Finished, Journal};
pub use self::load_spec::{LoadSpec, Pacing};
use crate::clock::Clock;
use crate::load::recorder::{ErrorKind, Recorder};
use crate::load::samples::OperationSample;
use crate::load::schedule::Schedule;
use crate::load::share::Share;
use crate::load::workload::{LoadKind, Workload};
use crate::targets::{Busy, Completion, LoadTarget, TargetError};
use crate::watch::steps::AcknowledgedWrite;

/// Observes a run: samples the servers at the start and end of the window, and shows progress.
pub trait Observer {
    /// The window is about to begin.
    fn window_begins(&mut self, completed: u64);
    /// The window has ended.
    fn window_ended(&mut self, completed: u64);
    /// About once per second.
    fn second(&mut self, view: &ProgressView<'_>);
}

/// A snapshot of a run in progress.
pub struct ProgressView<'a> {
    /// Time of the run.
    pub now_ns: u64,
    /// Answers so far, warm-up included.
    pub completed: u64,
    /// Sent and unanswered.
    pub outstanding: usize,
    /// Due and unsent.
    pub backlog: u64,
    /// What the window measured so far.
    pub recorder: &'a Recorder,
}

/// The measurements of a run.
#[derive(Debug)]
pub struct Measurement {
    /// Histograms and errors of the window.
    pub recorder: Recorder,
    /// Operations meant to start within the window.
    pub offered: u64,
    /// Successful answers that arrived within the window.
    pub achieved: u64,
    /// The operations of the window, in the order in which they ended.
    pub samples: Vec<OperationSample>,
    /// The window's last writes, if the target reports their log entries.
    pub writes: VecDeque<AcknowledgedWrite>,
    /// Start of the window, by the run's clock.
    pub window_start_ns: u64,
    /// Actual length of the window. It is shorter if the run was stopped or reached its operation limit.
    pub window_ns: u64,
    /// Stopped from outside before its end.
    pub interrupted: bool,
}

/// Maximum submissions per turn. The loop then collects answers, even if more operations are due.
const BURST: usize = 512;
/// The servers are sampled this long before the window, so that sampling falls into the warm-up.
const EARLY_NS: u64 = 3_000_000;
/// Two scans for timed-out operations are at least `timeout_ns / TIMEOUT_SHARE` apart.
const TIMEOUT_SHARE: u64 = 100;
/// The poll timeout while nothing can be sent until an answer arrives.
const BLOCKED_WAIT: Duration = Duration::from_millis(1);
const SECOND_NS: u64 = 1_000_000_000;

/// What to do after a round of submissions.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    /// More is due: poll without waiting.
    Again,
    /// Nothing can be sent before an answer arrives.
    Blocked,
    /// Nothing is due before this time.
    Until(u64),
}

/// The loop over one target.
pub struct Driver<'a, T: ?Sized, C> {
    target: &'a mut T,
    clock: &'a C,
    workload: &'a mut Workload,
    load: LoadSpec,
    share: Share,
    journal: Option<&'a mut Journal>,
    flights: Flights,
    /// No operation in flight can time out before this time.
    expiry_ns: u64,
    completions: Vec<Completion>,
    /// Whether the workload's current operation still waits to be accepted by the target.
    held: bool,
    /// Due and unsent.
    backlog: u64,
    /// When the latest poll returned. Unlike a target's timestamp, this is never before the answers were read.
    polled_ns: u64,
    recorder: Recorder,
    /// The first errors of a preload or read-back, which stops when there are too many.
    failures: Vec<ErrorKind>,
    /// During the read-back: the keys whose read failed and must be repeated.
    unread: Option<Vec<u64>>,
    samples: Vec<OperationSample>,
    writes: VecDeque<AcknowledgedWrite>,
    start_ns: u64,
    completed: u64,
    failed: u64,
    achieved: u64,
    offered: u64,
}

impl<'a, T: LoadTarget + ?Sized, C: Clock> Driver<'a, T, C> {
    /// Creates the loop without starting it.
    pub fn new(target: &'a mut T, clock: &'a C, workload: &'a mut Workload, load: LoadSpec) -> Self {
        let outstanding = match load.pace {
            Pacing::Open { outstanding_max, .. } => outstanding_max,
            Pacing::Closed { outstanding } => outstanding,
        };
        let start_ns = clock.now();
        Self {
            target,
            clock,
            workload,
            load,
            share: Share::WHOLE,
            journal: None,
            flights: Flights::new(outstanding, start_ns, 0),
            expiry_ns: start_ns.saturating_add(load.timeout_ns),
            completions: Vec::with_capacity(outstanding.min(BURST * 8)),
            held: false,
            backlog: 0,
            polled_ns: start_ns,
            recorder: Recorder::new(),
            failures: Vec::new(),
            unread: None,
            samples: Vec::new(),
            writes: VecDeque::new(),
            start_ns,
            completed: 0,
            failed: 0,
            achieved: 0,
            offered: 0,
        }
    }

    /// Makes this driver one of several that all start at `start_ns`. It takes its `share` of the rate by itself, but
    /// the caller must already have divided the other limits in the `LoadSpec`.
    pub(crate) fn in_team(self, start_ns: u64, share: Share, journal: &'a mut Journal) -> Self {
        let flights = Flights::new(self.flights.capacity(), start_ns, 0);
        Self { start_ns, share, journal: Some(journal), flights, ..self }
    }

    fn window_start_ns(&self) -> u64 {
        self.start_ns + self.load.warmup_ns
    }

    fn window_end_ns(&self) -> u64 {
        self.window_start_ns() + self.load.window_ns
    }

    fn in_window(&self, at_ns: u64) -> bool {
        (self.window_start_ns()..self.window_end_ns()).contains(&at_ns)
    }

    fn outstanding(&self) -> usize {
        self.flights.outstanding()
    }

    /// Runs warm-up, window and drain. `stop` ends the run early, with what was measured until then.
    pub fn run(mut self, observer: &mut impl Observer, stop: &AtomicBool) -> Result<Measurement, TargetError> {
        let mut schedule = match self.load.pace {
            Pacing::Open { rate, .. } => Some(Schedule::new(self.start_ns, rate).shared(self.share)),
            Pacing::Closed { .. } => None,
        };
        self.await_start(stop)?;
        let mut window_begun = false;
        let mut next_second_ns = self.start_ns + SECOND_NS;
        let mut interrupted = false;
        loop {
            let now_ns = self.clock.now();
            if !window_begun && now_ns + EARLY_NS >= self.window_start_ns() {
                window_begun = true;
                observer.window_begins(self.completed);
                continue;
            }
            if stop.load(Ordering::Relaxed) {
                interrupted = true;
                self.load.window_ns = now_ns.saturating_sub(self.window_start_ns());
            }
            let done = self.all_are_sent() && self.outstanding() == 0;
            if done {
                self.load.window_ns = now_ns.saturating_sub(self.window_start_ns());
            }
            let last_turn = interrupted || done || now_ns >= self.window_end_ns();
            // On the last turn everything still due in the window is sent, however much it is.
            let burst = if last_turn { usize::MAX } else { BURST };
            let next = match &mut schedule {
                Some(schedule) => self.send_due(schedule, now_ns, burst),
                None if last_turn => Next::Blocked,
                None => self.send_free(now_ns, burst),
            };
            if last_turn {
                break;
            }
            if let Some(schedule) = &schedule {
                let is_behind = !matches!(next, Next::Until(_));
                self.backlog =
                    if is_behind { schedule.count_before(now_ns).saturating_sub(schedule.next_number()) } else { 0 };
            }
            if now_ns >= next_second_ns {
                next_second_ns += SECOND_NS;
                self.show(observer, now_ns);
            }
            let timeout = self.wait(next, now_ns);
            self.turn(timeout)?;
        }
        observer.window_ended(self.completed);
        self.drain()?;
        // Operations beyond `operations_max` are not overruns.
        if let Some(schedule) = schedule.as_ref().filter(|_| !self.all_are_sent()) {
            self.account_unsent(schedule);
        }
        self.send_page();
        Ok(Measurement {
            window_start_ns: self.window_start_ns(),
            offered: self.offered,
            achieved: self.achieved,
            window_ns: self.load.window_ns,
            recorder: self.recorder,
            samples: self.samples,
            writes: self.writes,
            interrupted,
        })
    }

    /// Keeps the connections alive until the start.
    fn await_start(&mut self, stop: &AtomicBool) -> Result<(), TargetError> {
        while let Some(left_ns) = self.start_ns.checked_sub(self.clock.now()).filter(|left_ns| *left_ns > 0)
            && !stop.load(Ordering::Relaxed)
        {
            self.target.poll(Duration::from_nanos(left_ns).min(10 * BLOCKED_WAIT), &mut self.completions)?;
        }
        Ok(())
    }

    fn show(&self, observer: &mut impl Observer, now_ns: u64) {
        let (completed, outstanding, backlog) = (self.completed, self.outstanding(), self.backlog);
        observer.second(&ProgressView { now_ns, completed, outstanding, backlog, recorder: &self.recorder });
    }

    fn wait(&self, next: Next, now_ns: u64) -> Duration {
        match next {
            Next::Again => Duration::ZERO,
            Next::Blocked => BLOCKED_WAIT.min(Duration::from_nanos(self.window_end_ns().saturating_sub(now_ns))),
            Next::Until(at_ns) => Duration::from_nanos(at_ns.saturating_sub(now_ns).max(self.load.wake_ns_min)),
        }
    }

    /// Open loop: sends operations whose intended start has come.
    fn send_due(&mut self, schedule: &mut Schedule, now_ns: u64, burst: usize) -> Next {
        let end_ns = self.window_end_ns();
        let mut passed_over = 0;
        for _ in 0..burst {
            let intended_ns = schedule.next_start();
            if intended_ns >= end_ns || intended_ns > now_ns {
                return Next::Until(intended_ns.min(end_ns));
            }
            if self.send(Some(intended_ns), now_ns, &mut passed_over).is_err() {
                return Next::Blocked;
            }
            schedule.advance();
        }
        Next::Again
    }

    /// Closed loop: every free slot sends its next operation, meant to start when the slot became free.
    fn send_free(&mut self, now_ns: u64, burst: usize) -> Next {
        let mut passed_over = 0;
        for _ in 0..burst {
            if self.send(None, now_ns, &mut passed_over).is_err() {
                return Next::Blocked;
            }
        }
        Next::Again
    }

    /// Whether the window has reached its operation limit.
    fn all_are_sent(&self) -> bool {
        self.offered >= self.load.operations_max
    }

    /// Sends the next operation in the first free slot whose connection accepts it. Without `intended_ns`, the intended
    /// start is the time the slot became free.
    fn send(&mut self, intended_ns: Option<u64>, now_ns: u64, passed_over: &mut usize) -> Result<(), Busy> {
        if self.all_are_sent() || self.flights.is_full() {
            return Err(Busy);
        }
        if !self.held {
            self.workload.advance();
            self.held = true;
        }
        let intended_ns = self.flights.send(self.target, self.workload, intended_ns, now_ns, passed_over)?;
        self.held = false;
        if self.in_window(intended_ns) {
            self.offered += 1;
        }
        Ok(())
    }

    /// One poll of the target and the accounting of what it completed.
    fn turn(&mut self, timeout: Duration) -> Result<(), TargetError> {
        if self.flights.has_second_steps() {
            self.flights.send_second_steps(self.target, self.workload, self.clock.now());
        }
        let mut completions = std::mem::take(&mut self.completions);
        self.target.poll(timeout, &mut completions)?;
        self.polled_ns = self.clock.now();
        for completion in completions.drain(..) {
            self.complete(completion);
        }
        self.completions = completions;
        if self.polled_ns >= self.expiry_ns {
            self.expire(self.load.timeout_ns);
        }
        self.send_page_if_due();
        Ok(())
    }

    fn send_page_if_due(&mut self) {
        if self.journal.as_ref().is_some_and(|journal| journal.is_due(self.polled_ns)) {
            self.send_page();
        }
    }

    /// Sends the journal's current page of finished operations to the collector thread.
    fn send_page(&mut self) {
        let Some(journal) = &mut self.journal else { return };
        let oldest_ns = if journal.takes_calls { self.flights.oldest_request_ns() } else { None };
        journal.send(self.polled_ns, oldest_ns.unwrap_or(self.polled_ns), self.flights.outstanding(), self.backlog);
    }

    /// Fails the operations that have waited for `timeout_ns`. Late answers to them are ignored.
    fn expire(&mut self, timeout_ns: u64) {
        let now_ns = self.clock.now();
        let mut oldest_ns = now_ns;
        for number in 0..self.flights.capacity() {
            match self.flights.sent(number) {
                Some((tag, sent_ns)) if now_ns.saturating_sub(sent_ns) >= timeout_ns => {
                    self.complete(Completion { tag, at_ns: now_ns, result: Err(ErrorKind::Timeout), entry: None });
                }
                Some((_, sent_ns)) => oldest_ns = oldest_ns.min(sent_ns),
                None => {}
            }
        }
        let next_ns = oldest_ns.saturating_add(timeout_ns);
        self.expiry_ns = next_ns.max(now_ns.saturating_add(timeout_ns / TIMEOUT_SHARE));
    }

    /// Handles the answer to a request. The answer ends the operation, unless a write must follow its get.
    fn complete(&mut self, completion: Completion) {
        let Completion { tag, at_ns, result, entry } = completion;
        let Some(flight) = self.flights.get(tag) else { return };
        if let Some(journal) = self.journal.as_mut().filter(|journal| journal.takes_calls)
            && let Some(call) = flight.call(result, self.polled_ns, self.workload)
        {
            journal.call(call);
        }
        let judged =
            |seen| if self.load.verify_values { flight.judge(seen, self.workload).map(|()| seen) } else { Ok(seen) };
        let result = result.and_then(judged);
        if result.is_ok_and(|seen| self.flights.go_on(tag, seen)) {
            return;
        }
        self.flights.end(tag, at_ns);
        self.completed += 1;
        let (kind, intended_ns, sent_ns) = (flight.kind, flight.intended_ns, flight.sent_ns);
        let is_measured = self.in_window(intended_ns);
        match result {
            Ok(seen) => {
                self.achieved += u64::from(self.in_window(at_ns));
                self.recorder.conflicts += u64::from(is_measured && flight.is_conflict(seen));
                if kind == LoadKind::Insert {
                    self.workload.inserted(flight.key_number);
                }
            }
            Err(error) => {
                self.failed += 1;
                match &mut self.unread {
                    Some(unread) => unread.push(flight.key_number),
                    None => self.failures.extend(Some(error).filter(|_| self.failed <= FAILURES_MAX as u64)),
                }
            }
        }
        let entry = entry.filter(|_| result.is_ok() && kind.is_one_write());
        self.record(Finished { kind, error: result.err(), is_measured, intended_ns, sent_ns, ended_ns: at_ns, entry });
    }

    fn record(&mut self, operation: Finished) {
        if let Some(journal) = &mut self.journal {
            journal.finished(operation);
        }
        let Finished { kind, error, is_measured: true, intended_ns, sent_ns, ended_ns, entry } = operation else {
            return;
        };
        let latency_ns = ended_ns.saturating_sub(intended_ns);
        self.keep(OperationSample { intended_ns, latency_ns, good: error.is_none() });
        self.recorder.record(kind, error.map_or(Ok(ended_ns.saturating_sub(sent_ns)), Err), latency_ns);
        if let Some(entry) = entry {
            self.keep_write(AcknowledgedWrite { intended_ns, sent_ns, ended_ns, entry });
        }
    }

    fn keep(&mut self, sample: OperationSample) {
        if self.samples.len() < self.load.samples_max {
            self.samples.push(sample);
        }
    }

    fn keep_write(&mut self, write: AcknowledgedWrite) {
        if self.load.writes_max > 0 {
            if self.writes.len() == self.load.writes_max {
                self.writes.pop_front();
            }
            self.writes.push_back(write);
        }
    }

    /// Waits for the operations in flight. Those that stay unanswered count as timeouts.
    fn drain(&mut self) -> Result<(), TargetError> {
        let give_up_ns = self.clock.now().saturating_add(self.load.timeout_ns);
        while self.outstanding() > 0 && self.clock.now() < give_up_ns {
            self.turn(BLOCKED_WAIT)?;
        }
        self.expire(0);
        Ok(())
    }

    /// Records the operations that were due in the window but never sent as errors, with their wait until now as
    /// latency.
    fn account_unsent(&mut self, schedule: &Schedule) {
        let now_ns = self.clock.now();
        for number in schedule.next_number()..schedule.count_before(self.window_end_ns()) {
            let intended_ns = schedule.intended(number);
            if self.in_window(intended_ns) {
                self.offered += 1;
                if !self.held {
                    self.workload.advance();
                }
                self.held = false;
                let (kind, error) = (self.workload.planned().kind, Some(ErrorKind::Overrun));
                let (sent_ns, ended_ns) = (now_ns, now_ns);
                self.record(Finished { kind, error, is_measured: true, intended_ns, sent_ns, ended_ns, entry: None });
                self.send_page_if_due();
            }
        }
    }

    /// Writes every key once, in a closed loop, before the measurement. Gives up after too many failures, or after
    /// twice the timeout without progress.
    pub fn preload(self, observer: &mut impl Observer, stop: &AtomicBool) -> Result<Preload, TargetError> {
        let keys = self.workload.own_keys();
        self.visit(keys, Workload::put_of, observer, stop)
    }

    /// Reads every key that the workload has written, after the measurement, so that the checker sees the last writes.
    pub(crate) fn read_back(
        self,
        observer: &mut impl Observer,
        journal: &'a mut Journal,
    ) -> Result<Preload, TargetError> {
        // Start at a distant generation, so that late answers to measured operations match no tag of the read-back.
        let flights = Flights::new(self.flights.capacity(), self.start_ns, 1 << 31);
        journal.takes_finished = false;
        let keys = self.workload.written_keys();
        Self { flights, journal: Some(journal), unread: Some(Vec::new()), ..self }.visit(
            keys,
            Workload::get_of,
            observer,
            &AtomicBool::new(false),
        )
    }

    /// Sends one operation for each key.
    fn visit(
        mut self,
        mut keys: impl Iterator<Item = u64>,
        plan: fn(&mut Workload, u64),
        observer: &mut impl Observer,
        stop: &AtomicBool,
    ) -> Result<Preload, TargetError> {
        let mut next_second_ns = self.start_ns + SECOND_NS;
        let (mut good, mut progress_ns) = (0, self.start_ns);
        while self.failures.len() < FAILURES_MAX && !stop.load(Ordering::Relaxed) {
            let now_ns = self.clock.now();
            let mut passed_over = 0;
            for _ in 0..BURST {
                if !self.held
                    && let Some(key) = keys.next().or_else(|| self.unread.as_mut()?.pop())
                {
                    plan(self.workload, key);
                    self.held = true;
                }
                if !self.held || self.flights.send(self.target, self.workload, None, now_ns, &mut passed_over).is_err()
                {
                    break;
                }
                self.held = false;
            }
            if !self.held && self.outstanding() == 0 {
                break;
            }
            if now_ns >= next_second_ns {
                next_second_ns += SECOND_NS;
                self.backlog = keys.size_hint().0 as u64;
                self.show(observer, now_ns);
            }
            self.turn(BLOCKED_WAIT)?;
            if self.completed - self.failed > good {
                (good, progress_ns) = (self.completed - self.failed, now_ns);
            }
            // This also covers a target that accepts nothing, where no operation can time out.
            if now_ns.saturating_sub(progress_ns) > self.load.timeout_ns.saturating_mul(2) {
                self.failures.push(ErrorKind::Timeout);
                break;
            }
        }
        let failures = std::mem::take(&mut self.failures);
        self.drain()?;
        self.send_page();
        Ok(Preload { written: good, failures })
    }
}

/// Failures after which a preload gives up.
const FAILURES_MAX: usize = 100;

/// The result of a preload.
#[derive(Debug)]
pub struct Preload {
    /// Keys written.
    pub written: u64,
    /// The errors of the failed puts.
    pub failures: Vec<ErrorKind>,
}

#[cfg(test)]
mod tests;
