//! `--verify`: feeds the requests of all threads to the simulator's checker, and words its verdict.

use ringraft_checker::linearizability::stream::{ABSENT, Counterexample, KeyCall, KeyEffect, NEVER, StreamChecker};
use serde::{Deserialize, Serialize};

use crate::figures::count;
use crate::targets::operation::KEY_PREFIX;
use crate::workload::{WorkloadOptions, numbered_mark, write_number};

/// The result of the check of one system.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verification {
    /// `None` if some cases stayed undecided, or some keys could not be read at the end.
    pub linearizable: Option<bool>,
    /// Requests checked, with those of the warm-up and the reads at the end.
    pub(crate) operations: u64,
    /// The cases that could be neither proved nor refuted.
    pub undecided: u64,
    /// The keys that could not be read at the end.
    pub unread_keys: u64,
    /// A sentence, and the requests that show the first violation.
    pub violation: Vec<String>,
}

impl Verification {
    /// Adds the result of another round or generator.
    pub fn merge(&mut self, other: &Self) {
        self.operations = self.operations.saturating_add(other.operations);
        self.undecided = self.undecided.saturating_add(other.undecided);
        self.unread_keys = self.unread_keys.saturating_add(other.unread_keys);
        if self.violation.is_empty() {
            self.violation.clone_from(&other.violation);
        }
        let is_whole = self.undecided == 0 && self.unread_keys == 0;
        self.linearizable = if self.violation.is_empty() { is_whole.then_some(true) } else { Some(false) };
    }

    /// The verdict in one line.
    pub fn verdict(&self, system: &str) -> String {
        let [checked, undecided, unread] = [self.operations, self.undecided, self.unread_keys].map(|n| count(n as f64));
        match self.linearizable {
            Some(true) => format!("{system} was linearizable: {checked} operations checked"),
            Some(false) => format!("{system} was NOT linearizable: {checked} operations checked until the violation"),
            None => {
                let gaps = [
                    (self.undecided, format!("{undecided} cases are undecided")),
                    (self.unread_keys, format!("{unread} keys could not be read at the end")),
                ];
                let gaps: Vec<String> = gaps.into_iter().filter(|gap| gap.0 > 0).map(|gap| gap.1).collect();
                format!(
                    "{system} was not wholly verified: no violation in {checked} operations checked, but {}",
                    gaps.join(" and ")
                )
            }
        }
    }
}

/// The maximum number of failed writes that are passed on to the next round.
const FAILED_WRITES_MAX: usize = 1 << 20;

/// The check of one round. All keys of the workload have just been preloaded.
pub struct Verifier {
    checker: StreamChecker,
    /// For each thread, the time before which all its requests have been added.
    reported_before_ns: Vec<u64>,
    checked_before_ns: u64,
    first_key: u64,
    window_start_ns: u64,
    /// The failed writes of this round and the earlier ones. They may take effect even after the next preload.
    failed_writes: Vec<KeyCall>,
    /// The number of failed writes from earlier rounds, which do not count as operations of this one.
    inherited: u64,
    violation: Vec<String>,
}

impl Verifier {
    /// A checker for preloaded keys. `failed_writes` are those of earlier rounds, which may still take effect.
    pub fn new(options: WorkloadOptions, threads: usize, window_start_ns: u64, failed_writes: Vec<KeyCall>) -> Self {
        let mut checker =
            StreamChecker::new(move |key| if key < options.keys { numbered_mark(key, 0) } else { ABSENT });
        checker.add(&failed_writes);
        Self {
            checker,
            inherited: failed_writes.len() as u64,
            failed_writes,
            reported_before_ns: vec![0; threads],
            checked_before_ns: 0,
            first_key: options.first_key,
            window_start_ns,
            violation: Vec::new(),
        }
    }

    pub(crate) fn add(&mut self, thread: usize, calls: &[KeyCall], reported_before_ns: u64) {
        if self.violation.is_empty() {
            self.checker.add(calls);
            let failed =
                calls.iter().filter(|call| call.returned == NEVER).take(FAILED_WRITES_MAX - self.failed_writes.len());
            self.failed_writes.extend(failed.map(|call| KeyCall { invoked: 1, ..*call }));
            self.reported_before_ns[thread] = reported_before_ns;
            self.check_before(self.reported_before_ns.iter().copied().min().unwrap_or(0));
        }
    }

    fn check_before(&mut self, time_ns: u64) {
        if self.violation.is_empty() && time_ns > self.checked_before_ns {
            self.checked_before_ns = time_ns;
            if let Err(found) = self.checker.check_before(time_ns) {
                self.violation = self.lines(&found);
            }
        }
    }

    /// The result, and the failed writes for the next round.
    pub(crate) fn finish(mut self) -> (Verification, Vec<KeyCall>) {
        self.check_before(NEVER);
        let (operations, undecided) = (self.checker.checked().saturating_sub(self.inherited), self.checker.undecided());
        (
            Verification { linearizable: None, operations, undecided, unread_keys: 0, violation: self.violation },
            self.failed_writes,
        )
    }

    fn lines(&self, found: &Counterexample) -> Vec<String> {
        let key = found.calls.first().map_or(0, |call| call.key);
        let value = |mark: u64| match write_number(key, mark) {
            _ if mark == ABSENT => "no value".to_owned(),
            Some(0) => "the preloaded value".to_owned(),
            Some(write) => format!("value {write}"),
            None => "a value that was never written to this key".to_owned(),
        };
        let seconds = |at_ns: u64| format!("{:.6} s", (at_ns as f64 - self.window_start_ns as f64) / 1e9);
        let line = |call: &KeyCall| {
            let what = match call.effect {
                KeyEffect::Put if call.returned == 0 => return format!("  at first: {}", value(call.value)),
                KeyEffect::Put => format!("wrote {}", value(call.value)),
                KeyEffect::Swap(old) => format!("replaced {} by {}", value(old), value(call.value)),
                KeyEffect::Read => format!("read {}", value(call.value)),
            };
            let end = if call.returned == NEVER { "an unknown end".to_owned() } else { seconds(call.returned) };
            format!("  from {} to {end}: {what}", seconds(call.invoked))
        };
        let name = format!("{KEY_PREFIX}{:010}", self.first_key + key);
        let head = format!("no order explains these operations on {name} (0 s is the end of the warm-up):");
        let old = found.impossible_value.filter(|mark| write_number(key, *mark).is_some());
        let why = old.map(|mark| format!("  {} had been overwritten earlier, or was not yet written", value(mark)));
        std::iter::once(head).chain(found.calls.iter().map(line)).chain(why).collect()
    }
}
