//! The load loop for all targets: sends due operations, collects completions and measures latency.
//!
//! # The problem
//!
//! A generator that waits for a slow server sends less, exactly while the server is slow. If it measured from the
//! sending, a stall would show in only a few operations (*coordinated omission*). So latency counts from an operation's
//! *intended start*, the time at which a user would have asked for it:
//!
//! - In an *open loop*, that time comes from a schedule with even or random gaps (`arrivals.rs`).
//! - In a *closed loop*, it is the time at which the operation's slot became free.
//!
//! A *slot* holds one operation in flight, and the number of slots is fixed (`flights.rs`).
//!
//! # An example
//!
//! An open loop offers 1,000 operations per second and has four slots. The server stalls for 500 ms, so four operations
//! fill the slots and 496 cannot be sent. The one that was due 100 ms into the stall is sent after it, and answered at
//! once. Its *service time*, from the sending, is 0.1 ms. Its latency is about 400 ms.
//!
//! # The phases of a run
//!
//! ```text
//! 0          warm-up                     window            end    drain
//! |--------------------------|------------------------------|--------------|
//!                            measured: operations whose intended start is here; answers are awaited in the drain
//! ```
//!
//! The loop alternates between sending what is due and a *turn*: one poll of the target, and the accounting of its
//! answers. The preload before a run and the read-back after it use the same slots and turns, but have a loop of their
//! own (`key_pass.rs`).
//!
//! # Invariants
//!
//! - In an open loop, the intended start comes from the schedule alone. If an operation cannot be sent (all slots are
//!   taken, the target is busy, or the loop is late), it stays due and its latency grows.
//! - Every operation of the window ends as exactly one success or one error. One that was sent fails about `timeout_ns`
//!   later if it has no answer. One that was never sent fails after the drain, as an *overrun*.
//! - A blocked connection does not delay the others: its slots are skipped.
//! - There is no allocation per operation: completions go through one reused vector, and the journal, which reports
//!   them to the collector thread, allocates per page.
//! - The loop does not spin. With nothing due, it sleeps in the target's poll until an answer comes, or for at least
//!   `wake_ns_min`. So an open loop sends at most that late (plus the kernel's timer slack), and the lateness is inside
//!   the latency that it reports. That minimum is 0 by default with random arrivals, which it would bunch.

mod flights;
pub mod journal;
mod key_pass;
mod load_spec;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use self::flights::{Flight, Flights};
use self::journal::{Finished, Journal};
use self::key_pass::{Failures, KeyPass};
pub use self::load_spec::{LoadSpec, Pacing};
use crate::arrivals::{Arrivals, Timetable};
use crate::clock::Clock;
use crate::recorder::Recorder;
use crate::samples::OperationSample;
use crate::share::Share;
use crate::targets::operation::ErrorKind;
use crate::targets::{Busy, Completion, LoadTarget, Observation, TargetError};
use crate::workload::{LoadKind, Workload};

/// Observes a run: samples the servers at the start and end of the window, and shows progress.
pub trait Observer {
    /// The window is about to begin.
    fn window_begins(&mut self, completed: u64);
    /// The window has ended.
    fn window_ended(&mut self, completed: u64);
    /// About once per second.
    fn second(&mut self, view: &ProgressView);
}

/// A snapshot of a run in progress.
pub struct ProgressView {
    /// Time of the run.
    pub now_ns: u64,
    /// Answers so far, warm-up included.
    pub completed: u64,
    /// Sent and unanswered.
    pub outstanding: usize,
    /// Due and unsent.
    pub backlog: u64,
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
    /// Start of the window, by the run's clock.
    pub window_start_ns: u64,
    /// Actual length of the window. It is shorter if the run was stopped or reached its operation limit.
    pub window_ns: u64,
    /// Stopped from outside before its end.
    pub interrupted: bool,
}

/// The result of a preload.
#[derive(Debug)]
pub struct Preload {
    /// Keys written.
    pub written: u64,
    /// The errors of the first 100 failed puts, and one more timeout if the preload gave up for lack of progress.
    pub failures: Vec<ErrorKind>,
}

/// Maximum submissions between two turns, for each shard. The loop then collects answers, even if more operations are due.
const BURST: usize = 512;
/// The servers are sampled this long before the window, so that sampling falls into the warm-up.
const EARLY_NS: u64 = 3_000_000;
/// A scan for timed-out operations visits every slot, so two scans are at least `timeout_ns / TIMEOUT_SHARE` apart.
const TIMEOUT_SHARE: u64 = 100;
/// The poll timeout while nothing can be sent until an answer arrives.
const BLOCKED_WAIT: Duration = Duration::from_millis(1);
/// The slots of a read-back start at this generation, and those of a measurement at 0. The tag of a request contains
/// the generation of its slot, so a late answer to a measured operation matches no request of the read-back.
const READ_BACK_GENERATION: u32 = 1 << 31;
const SECOND_NS: u64 = 1_000_000_000;

/// Why a burst of submissions has ended. This decides how long the next poll may wait.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    /// The burst has reached its limit, and more may be due: poll without waiting.
    Again,
    /// No slot takes the next operation, or the window has reached its operation limit.
    Blocked,
    /// Nothing is due before this time.
    Until(u64),
}

/// The loop over one target.
pub(crate) struct Driver<'a, T: ?Sized, C> {
    target: &'a mut T,
    clock: &'a C,
    workload: &'a mut Workload,
    /// Its `window_ns` becomes the actual length of the window if the run ends early.
    load: LoadSpec,
    /// This thread's part of the schedule.
    share: Share,
    arrivals: Arrivals,
    /// The seed of random arrivals. It is the same for all threads.
    arrivals_seed: u64,
    /// When the warm-up begins.
    start_ns: u64,

    // Sending
    flights: Flights,
    /// The most submissions between two turns.
    burst: usize,
    /// Whether the workload's current operation still waits to be accepted by the target. It is then *held*: the next
    /// attempt sends it, and does not draw a new one.
    is_holding: bool,
    /// The number of operations that are due and unsent.
    backlog: u64,

    // Collecting answers
    /// The buffer for the answers of one poll.
    completions: Vec<Completion>,
    /// When the latest poll returned. Unlike a target's timestamp, this is never before the answers were read.
    polled_ns: u64,
    /// When the next scan for timed-out operations is due.
    next_scan_ns: u64,

    // Results of the window; see `Measurement`
    recorder: Recorder,
    samples: Vec<OperationSample>,
    offered: u64,
    achieved: u64,

    // Results of all operations, also outside the window
    /// The number of operations that were sent and have ended, with or without success.
    completed: u64,
    failures: Failures,
    journal: Option<&'a mut Journal>,
}

impl<'a, T: LoadTarget + ?Sized, C: Clock> Driver<'a, T, C> {
    /// Creates the loop without starting it.
    pub(crate) fn new(target: &'a mut T, clock: &'a C, workload: &'a mut Workload, load: LoadSpec) -> Self {
        let slots = match load.pace {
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
            arrivals: Arrivals::Even,
            arrivals_seed: 0,
            start_ns,
            flights: Flights::new(slots, start_ns, 0),
            burst: BURST,
            is_holding: false,
            backlog: 0,
            completions: Vec::with_capacity(slots.min(BURST * 8)),
            polled_ns: start_ns,
            next_scan_ns: start_ns.saturating_add(load.timeout_ns),
            recorder: Recorder::new(),
            samples: Vec::new(),
            offered: 0,
            achieved: 0,
            completed: 0,
            failures: Failures::default(),
            journal: None,
        }
    }

    /// Makes this driver one of several that all start at `start_ns`. It takes its `share` of the rate by itself, but
    /// the caller must already have divided the other limits in the `LoadSpec`.
    pub(crate) fn in_team(self, start_ns: u64, share: Share, journal: &'a mut Journal) -> Self {
        // The slots must count as free from the new start on, because a closed loop measures from that time.
        let flights = Flights::new(self.flights.capacity(), start_ns, 0);
        Self { start_ns, share, journal: Some(journal), flights, ..self }
    }

    /// Lets a burst grow with the `shards` among which the target divides it. A turn sends to each of them, so otherwise
    /// its system calls would carry fewer requests.
    pub(crate) fn spread_over(self, shards: usize) -> Self {
        Self { burst: BURST * shards, ..self }
    }

    /// Sets how an open loop spreads its operations over time.
    pub(crate) fn with_arrivals(self, arrivals: Arrivals, arrivals_seed: u64) -> Self {
        Self { arrivals, arrivals_seed, ..self }
    }

    // Before and after the measurement

    /// Writes every key once, in a closed loop, before the measurement. Gives up after too many failures, or after
    /// twice the timeout without progress.
    pub(crate) fn preload(self, observer: &mut dyn Observer, stop: &AtomicBool) -> Result<Preload, TargetError> {
        let keys = self.workload.own_keys();
        KeyPass::new(self, keys, Workload::put_of).run(observer, stop)
    }

    /// Reads every key that the workload has written, after the measurement, so that the checker sees the last writes.
    pub(crate) fn read_back(
        self,
        observer: &mut dyn Observer,
        journal: &'a mut Journal,
    ) -> Result<Preload, TargetError> {
        let flights = Flights::new(self.flights.capacity(), self.start_ns, READ_BACK_GENERATION);

        // These reads are only for the checker, and must not appear in the report.
        journal.takes_finished = false;

        let keys = self.workload.written_keys();
        let driver = Self { flights, journal: Some(journal), failures: Failures::repeating(), ..self };
        let never_stop = AtomicBool::new(false);
        KeyPass::new(driver, keys, Workload::get_of).run(observer, &never_stop)
    }

    // The measured loop

    /// Runs warm-up, window and drain. `stop` ends the run early, with what was measured until then.
    pub(crate) fn run(mut self, observer: &mut dyn Observer, stop: &AtomicBool) -> Result<Measurement, TargetError> {
        let mut schedule = match self.load.pace {
            Pacing::Open { rate, .. } => {
                Some(Timetable::new(self.arrivals, self.arrivals_seed, self.start_ns, rate, self.share))
            }
            Pacing::Closed { .. } => None,
        };

        self.await_start(stop)?;
        let interrupted = self.run_until_window_ends(schedule.as_mut(), observer, stop)?;

        // The observer samples the servers now, so that its figures leave out the drain.
        observer.window_ended(self.completed);
        self.drain()?;
        self.recorder.error_texts = self.target.take_error_texts();

        // Once `operations_max` are sent, the rest of the schedule was never meant to be sent.
        if let Some(schedule) = &mut schedule
            && !self.all_are_sent()
        {
            self.record_overruns(schedule);
        }
        self.send_page();

        Ok(Measurement {
            window_start_ns: self.window_start_ns(),
            offered: self.offered,
            achieved: self.achieved,
            window_ns: self.load.window_ns,
            recorder: self.recorder,
            samples: self.samples,
            interrupted,
        })
    }

    /// Waits for the start. It polls instead of sleeping, to keep the connections alive.
    fn await_start(&mut self, stop: &AtomicBool) -> Result<(), TargetError> {
        loop {
            let left_ns = self.start_ns.saturating_sub(self.clock.now());
            if left_ns == 0 || stop.load(Ordering::Relaxed) {
                return Ok(());
            }

            // The start can be far away, and `stop` is seen only between two polls.
            let timeout = Duration::from_nanos(left_ns).min(10 * BLOCKED_WAIT);
            self.target.poll(timeout, &mut self.completions)?;
        }
    }

    /// Runs warm-up and window, and returns whether `stop` has ended them. A closed loop has no `schedule`.
    fn run_until_window_ends(
        &mut self,
        mut schedule: Option<&mut Timetable>,
        observer: &mut dyn Observer,
        stop: &AtomicBool,
    ) -> Result<bool, TargetError> {
        let mut is_window_announced = false;
        let mut next_second_ns = self.start_ns + SECOND_NS;

        loop {
            let now_ns = self.clock.now();

            if !is_window_announced && now_ns + EARLY_NS >= self.window_start_ns() {
                is_window_announced = true;
                observer.window_begins(self.completed);
                self.target.take_error_texts(); // those of the warm-up
                continue; // sampling the servers takes time, so `now_ns` is stale
            }

            // A run that ends early ends its window here, so that rates refer to the time that it really had.
            let interrupted = stop.load(Ordering::Relaxed);
            let all_have_ended = self.all_are_sent() && self.outstanding() == 0;
            let ends_early = interrupted || all_have_ended;
            if ends_early {
                self.load.window_ns = now_ns.saturating_sub(self.window_start_ns());
            }

            if ends_early || now_ns >= self.window_end_ns() {
                // What stays unsent becomes an overrun, so only the slots limit this last burst.
                if let Some(schedule) = schedule {
                    self.send_due(schedule, now_ns, usize::MAX);
                }
                return Ok(interrupted);
            }

            let next = match &mut schedule {
                Some(schedule) => self.send_due(schedule, now_ns, self.burst),
                None => self.fill_free_slots(now_ns),
            };
            if let Some(schedule) = &mut schedule {
                self.backlog = count_backlog(schedule, next, now_ns);
            }

            if now_ns >= next_second_ns {
                next_second_ns += SECOND_NS;
                self.show_progress(observer, now_ns);
            }

            let timeout = self.poll_timeout(next, now_ns);
            self.turn(timeout)?;
        }
    }

    /// How long the next poll may wait for answers.
    fn poll_timeout(&self, next: Next, now_ns: u64) -> Duration {
        match next {
            Next::Again => Duration::ZERO,
            Next::Blocked => {
                let window_left_ns = self.window_end_ns().saturating_sub(now_ns);
                BLOCKED_WAIT.min(Duration::from_nanos(window_left_ns))
            }
            Next::Until(due_ns) => {
                // Without a lower bound, a high rate would make the loop spin.
                let idle_ns = due_ns.saturating_sub(now_ns);
                Duration::from_nanos(idle_ns.max(self.load.wake_ns_min))
            }
        }
    }

    /// Waits up to one timeout for the operations in flight. Those that stay unanswered count as timeouts.
    fn drain(&mut self) -> Result<(), TargetError> {
        let give_up_ns = self.clock.now().saturating_add(self.load.timeout_ns);
        while self.outstanding() > 0 && self.clock.now() < give_up_ns {
            self.turn(BLOCKED_WAIT)?;
        }

        // A timeout of 0 fails all that are left.
        self.expire(0);
        Ok(())
    }

    /// Records the operations that were due in the window but never sent as errors, with their wait until now as
    /// latency. Without them, a server that cannot keep up would be judged only by the operations that it took.
    fn record_overruns(&mut self, schedule: &mut Timetable) {
        let now_ns = self.clock.now();

        while schedule.next_start() < self.window_end_ns() {
            let intended_ns = schedule.next_start();
            schedule.advance();
            if !self.is_in_window(intended_ns) {
                continue; // the backlog reaches back into the warm-up
            }
            self.offered += 1;

            // Latencies are recorded by kind, and only the workload knows which kind this operation would have had.
            if !self.is_holding {
                self.workload.advance();
            }
            self.is_holding = false;

            self.record(Finished {
                kind: self.workload.planned().kind,
                error: Some(ErrorKind::Overrun),
                is_measured: true,
                intended_ns,
                sent_ns: now_ns,
                ended_ns: now_ns,
                entry: None,
            });

            // The backlog has no bound, but a page of the journal has one.
            self.send_page_if_due();
        }
    }

    fn window_start_ns(&self) -> u64 {
        self.start_ns + self.load.warmup_ns
    }

    fn window_end_ns(&self) -> u64 {
        self.window_start_ns() + self.load.window_ns
    }

    fn is_in_window(&self, at_ns: u64) -> bool {
        (self.window_start_ns()..self.window_end_ns()).contains(&at_ns)
    }

    /// Whether the window has reached its operation limit.
    fn all_are_sent(&self) -> bool {
        self.offered >= self.load.operations_max
    }

    fn outstanding(&self) -> usize {
        self.flights.outstanding()
    }

    // Sending

    /// Open loop: sends up to `burst` operations whose intended start has come.
    fn send_due(&mut self, schedule: &mut Timetable, now_ns: u64, burst: usize) -> Next {
        let end_ns = self.window_end_ns();
        let mut passed_over = 0;

        for _ in 0..burst {
            let intended_ns = schedule.next_start();
            let is_due = intended_ns <= now_ns && intended_ns < end_ns;
            if !is_due {
                return Next::Until(intended_ns.min(end_ns));
            }

            // The schedule moves on only after a success, so a refused operation keeps its intended start.
            if self.send(Some(intended_ns), now_ns, &mut passed_over).is_err() {
                return Next::Blocked;
            }
            schedule.advance();
        }
        Next::Again
    }

    /// Closed loop: sends an operation in each free slot, up to a burst in all.
    fn fill_free_slots(&mut self, now_ns: u64) -> Next {
        let mut passed_over = 0;

        for _ in 0..self.burst {
            if self.send(None, now_ns, &mut passed_over).is_err() {
                return Next::Blocked;
            }
        }
        Next::Again
    }

    /// Sends the next operation in the first free slot whose connection accepts it. Without `intended_ns`, the intended
    /// start is the time the slot became free. `passed_over` counts the slots that this burst has skipped because their
    /// connections were busy; it bounds the search.
    fn send(&mut self, intended_ns: Option<u64>, now_ns: u64, passed_over: &mut usize) -> Result<(), Busy> {
        if self.all_are_sent() || self.flights.is_full() {
            return Err(Busy);
        }

        // If the target refuses the operation, it stays held. So a busy target does not change the workload's sequence.
        if !self.is_holding {
            self.workload.advance();
            self.is_holding = true;
        }
        let intended_ns = self.flights.send(self.target, self.workload, intended_ns, now_ns, passed_over)?;
        self.is_holding = false;

        if self.is_in_window(intended_ns) {
            self.offered += 1;
        }
        Ok(())
    }

    // Collecting answers

    /// Polls the target once, for at most `timeout`, and accounts for the operations that have ended.
    fn turn(&mut self, timeout: Duration) -> Result<(), TargetError> {
        // Some operations are a get and then a write, their *second step*. A target only queues what is submitted, so
        // these writes must come before the poll, which sends them.
        if self.flights.has_second_steps() {
            self.flights.send_second_steps(self.target, self.workload, self.clock.now());
        }

        // The buffer leaves `self` for a moment, because `complete` borrows all of `self`.
        let mut completions = std::mem::take(&mut self.completions);
        self.target.poll(timeout, &mut completions)?;

        // No target waits for a server beyond the timeout. So if more time has passed, the generator is to blame.
        let due_ns = self.polled_ns.saturating_add(timeout.as_nanos() as u64);
        self.polled_ns = self.clock.now();
        if let Some(journal) = &mut self.journal {
            journal.polled(due_ns, self.polled_ns);
        }

        for completion in completions.drain(..) {
            self.complete(completion);
        }
        self.completions = completions;

        // The answers come first, so that an operation whose answer was just read does not time out.
        if self.polled_ns >= self.next_scan_ns {
            self.expire(self.load.timeout_ns);
        }

        self.send_page_if_due();
        Ok(())
    }

    /// Fails the operations that were sent at least `timeout_ns` ago, and schedules the next scan. Late answers to them
    /// are ignored.
    fn expire(&mut self, timeout_ns: u64) {
        let now_ns = self.clock.now();
        let mut oldest_sent_ns = now_ns;

        for slot in 0..self.flights.capacity() {
            let Some((tag, sent_ns)) = self.flights.sent(slot) else { continue };
            if now_ns.saturating_sub(sent_ns) >= timeout_ns {
                self.complete(Completion { tag, at_ns: now_ns, result: Err(ErrorKind::Timeout), entry: None });
            } else {
                oldest_sent_ns = oldest_sent_ns.min(sent_ns);
            }
        }

        let next_timeout_ns = oldest_sent_ns.saturating_add(timeout_ns);
        let earliest_scan_ns = now_ns.saturating_add(timeout_ns / TIMEOUT_SHARE);
        self.next_scan_ns = next_timeout_ns.max(earliest_scan_ns);
    }

    /// Handles the answer to a request. The answer ends the operation, unless a write must follow its get.
    fn complete(&mut self, completion: Completion) {
        let Completion { tag, at_ns, result, entry } = completion;

        // An unknown tag belongs to an operation that has timed out, and has been counted then.
        let Some(flight) = self.flights.get(tag) else { return };

        // The linearizability checker gets the answer as it came, before a wrong value is turned into an error.
        if let Some(journal) = &mut self.journal
            && journal.takes_calls
            && let Some(call) = flight.call(result, self.polled_ns, self.workload)
        {
            journal.call(call);
        }
        let result = self.verify_value(&flight, result);

        // An operation with a second step keeps its slot, and is measured as a whole.
        if let Ok(seen) = result
            && self.flights.go_on(tag, seen)
        {
            return;
        }
        self.flights.end(tag, at_ns);
        self.completed += 1;

        let is_measured = self.is_in_window(flight.intended_ns);
        match result {
            Ok(seen) => {
                // Throughput goes by the time of the answer. All else goes by the intended start.
                self.achieved += u64::from(self.is_in_window(at_ns));
                self.recorder.conflicts += u64::from(is_measured && flight.is_conflict(seen));

                // Later reads may choose a new key only once it surely exists.
                if flight.kind == LoadKind::Insert {
                    self.workload.inserted(flight.key_number);
                }
            }
            Err(error) => self.failures.note(flight.key_number, error),
        }

        let is_acknowledged_write = result.is_ok() && flight.kind.is_one_write();
        self.record(Finished {
            kind: flight.kind,
            error: result.err(),
            is_measured,
            intended_ns: flight.intended_ns,
            sent_ns: flight.sent_ns,
            ended_ns: at_ns,
            entry: if is_acknowledged_write { entry } else { None },
        });
    }

    /// Turns an answer with a wrong or missing value into an error, if the load verifies values.
    fn verify_value(&self, flight: &Flight, result: Result<Observation, ErrorKind>) -> Result<Observation, ErrorKind> {
        let seen = result?;
        if self.load.verify_values {
            flight.judge(seen, self.workload)?;
        }
        Ok(seen)
    }

    // Recording and reporting

    /// Notes an operation that has ended: always in the journal, and in the results if it belongs to the window.
    fn record(&mut self, operation: Finished) {
        if let Some(journal) = &mut self.journal {
            journal.finished(operation);
        }

        let Finished { kind, error, is_measured, intended_ns, sent_ns, ended_ns, .. } = operation;
        if !is_measured {
            return;
        }

        let latency_ns = ended_ns.saturating_sub(intended_ns);
        if self.samples.len() < self.load.samples_max {
            self.samples.push(OperationSample { intended_ns, latency_ns, good: error.is_none() });
        }

        // Only a success has a service time.
        let service_ns = match error {
            None => Ok(ended_ns.saturating_sub(sent_ns)),
            Some(error) => Err(error),
        };
        self.recorder.record(kind, service_ns, latency_ns);
    }

    fn send_page_if_due(&mut self) {
        if self.journal.as_ref().is_some_and(|journal| journal.is_due(self.polled_ns)) {
            self.send_page();
        }
    }

    /// Sends the journal's current page of finished operations to the collector thread.
    fn send_page(&mut self) {
        let Some(journal) = &mut self.journal else { return };

        // The checker must know up to which time it has all requests. Finding that time visits every slot, so a run
        // without a checker skips it.
        let oldest_unanswered_ns = if journal.takes_calls { self.flights.oldest_request_ns() } else { None };
        let reported_before_ns = oldest_unanswered_ns.unwrap_or(self.polled_ns);

        journal.send(self.polled_ns, reported_before_ns, self.flights.outstanding(), self.backlog);
    }

    fn show_progress(&self, observer: &mut dyn Observer, now_ns: u64) {
        observer.second(&ProgressView {
            now_ns,
            completed: self.completed,
            outstanding: self.outstanding(),
            backlog: self.backlog,
        });
    }
}

/// The number of operations of an open loop that are due and unsent, after a burst that ended with `next`.
fn count_backlog(schedule: &mut Timetable, next: Next, now_ns: u64) -> u64 {
    match next {
        Next::Until(_) => 0,
        Next::Again | Next::Blocked => schedule.count_backlog(now_ns),
    }
}

#[cfg(test)]
mod tests;
