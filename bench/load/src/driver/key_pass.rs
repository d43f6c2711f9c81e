//! A pass over the keys that sends one operation for each: the preload before a measurement, and the read-back after.
//!
//! A pass is not measured, so it has no schedule and no window. It keeps the slots of a [`Driver`] busy until the keys
//! run out. With 100 keys and 16 slots, it sends 16 operations, and then one more for each answer. The difficulty is
//! the end: a server that is down must not keep the pass running for ever.
//!
//! | | preload | read-back |
//! |---|---|---|
//! | operation | a put | a get |
//! | purpose | The measured reads find their keys. | The linearizability checker sees the last writes. |
//! | after a failure | The error is kept, and the key is left out. | The key is read again. |
//! | gives up after | [`FAILURES_MAX`] failures, or a time without success | only a time without success |
//!
//! Invariant: a pass gives up if no operation has succeeded for twice the timeout.

use std::sync::atomic::{AtomicBool, Ordering};

use super::{BLOCKED_WAIT, Driver, Observer, Preload, SECOND_NS};
use crate::clock::Clock;
use crate::targets::operation::ErrorKind;
use crate::targets::{LoadTarget, TargetError};
use crate::workload::Workload;

/// Failures after which a preload gives up.
const FAILURES_MAX: usize = 100;

/// What a pass needs to know of the failed operations. The driver always notes them, but only a pass reads them.
#[derive(Default)]
pub(super) struct Failures {
    count: u64,
    /// The first [`FAILURES_MAX`] errors. A read-back repeats its failed keys, and keeps only the timeout of a pass that
    /// got stuck.
    first_errors: Vec<ErrorKind>,
    /// `Some` in a read-back: the keys whose read has failed and must be repeated.
    keys_to_repeat: Option<Vec<u64>>,
}

impl Failures {
    /// Keeps the keys of failed operations in place of their errors.
    pub(super) fn repeating() -> Self {
        Self { keys_to_repeat: Some(Vec::new()), ..Self::default() }
    }

    pub(super) fn note(&mut self, key_number: u64, error: ErrorKind) {
        self.count += 1;

        if let Some(keys) = &mut self.keys_to_repeat {
            keys.push(key_number);
        } else if self.count <= FAILURES_MAX as u64 {
            self.first_errors.push(error);
        }
    }

    fn are_too_many(&self) -> bool {
        self.first_errors.len() >= FAILURES_MAX
    }

    fn take_key_to_repeat(&mut self) -> Option<u64> {
        self.keys_to_repeat.as_mut()?.pop()
    }
}

/// One pass over `keys`.
pub(super) struct KeyPass<'a, T: ?Sized, C, K> {
    driver: Driver<'a, T, C>,
    /// The numbers of the keys that have not had their turn yet.
    keys: K,
    /// Makes the put or the get of a key the workload's current operation.
    plan: fn(&mut Workload, u64),
    succeeded: u64,
    /// When the latest turn with a success began; at first, when the pass began.
    progress_ns: u64,
}

impl<'a, T: LoadTarget + ?Sized, C: Clock, K: Iterator<Item = u64>> KeyPass<'a, T, C, K> {
    pub(super) fn new(driver: Driver<'a, T, C>, keys: K, plan: fn(&mut Workload, u64)) -> Self {
        let progress_ns = driver.start_ns;
        Self { driver, keys, plan, succeeded: 0, progress_ns }
    }

    /// Runs until every key has had its operation, the pass gives up, or `stop` is set.
    pub(super) fn run(mut self, observer: &mut dyn Observer, stop: &AtomicBool) -> Result<Preload, TargetError> {
        let mut next_second_ns = self.driver.start_ns + SECOND_NS;

        while !self.driver.failures.are_too_many() && !stop.load(Ordering::Relaxed) {
            let now_ns = self.driver.clock.now();
            self.send_burst(now_ns);

            // After a burst, this can only mean that no key is left.
            let is_complete = !self.driver.is_holding && self.driver.outstanding() == 0;
            if is_complete {
                break;
            }

            if now_ns >= next_second_ns {
                next_second_ns += SECOND_NS;
                self.driver.backlog = self.keys.size_hint().0 as u64;
                self.driver.show_progress(observer, now_ns);
            }

            self.driver.turn(BLOCKED_WAIT)?;
            self.note_progress(now_ns);

            // This also covers a target that accepts nothing, where no operation can time out.
            if self.is_stuck(now_ns) {
                self.driver.failures.first_errors.push(ErrorKind::Timeout);
                break;
            }
        }

        // Operations are still in flight only if the pass has ended early. The result leaves them out.
        let failures = std::mem::take(&mut self.driver.failures.first_errors);
        self.driver.drain()?;
        self.driver.send_page();

        Ok(Preload { written: self.succeeded, failures })
    }

    /// Sends operations until the keys run out, no slot takes another, or a whole burst is sent.
    fn send_burst(&mut self, now_ns: u64) {
        let driver = &mut self.driver;
        let mut passed_over = 0;

        for _ in 0..driver.burst {
            // A held operation goes first. Its key has left `keys`, so planning another one would lose it.
            if !driver.is_holding {
                let Some(key) = self.keys.next().or_else(|| driver.failures.take_key_to_repeat()) else { return };
                (self.plan)(driver.workload, key);
                driver.is_holding = true;
            }

            let sent = driver.flights.send(driver.target, driver.workload, None, now_ns, &mut passed_over);
            if sent.is_err() {
                return;
            }
            driver.is_holding = false;
        }
    }

    fn note_progress(&mut self, now_ns: u64) {
        let succeeded = self.driver.completed - self.driver.failures.count;
        if succeeded > self.succeeded {
            self.succeeded = succeeded;
            self.progress_ns = now_ns;
        }
    }

    fn is_stuck(&self, now_ns: u64) -> bool {
        let without_success_ns = now_ns.saturating_sub(self.progress_ns);
        without_success_ns > self.driver.load.timeout_ns.saturating_mul(2)
    }
}
