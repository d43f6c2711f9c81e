//! Counts how often each checker demanded less than its whole property.
//!
//! Some faults make a guarantee impossible, and its checker is *excused* meanwhile. Checkers that are not listed here
//! are never excused. `tools/docs/guarantees.md` has the measured shares, and the exceptions that can affect a user.
//!
//! - `service` is excused while faults come and go. A majority needs one number of shards. With users, a group of which
//!   a member has restarted needs group 0 too. A node does not count for the majority if it has lost data, if its
//!   budget was lowered below its data, or its machine below the old states that its start must pass through, if its
//!   volume is full and too small even for groups without keys, or if a group without a majority has filled its log.
//!   Nor does it if `segments_max` leaves it no file to borrow, and its log is full behind uncommitted entries. Puts
//!   are not demanded while the data takes two thirds of a node's budget, or needs seven eighths of its volume. A node
//!   that only the clients cannot reach is healed of that fault.
//! - `wait`, the stop of a node that `ringraft wait` allows, is excused during a change of shards, and while a member's
//!   disk is damaged or dead. Faults that `wait` has not seen because no write has met them, such as a full disk, end
//!   before the stop, and a flapping node is not cut off again meanwhile.
//! - `latency` judges only the runs with a single fault. Where that fault keeps a leader from running or sending, or the
//!   nodes must first compare their disks, it is excused for the time that `plan/single_fault.rs` allows for that.
//! - `users` is excused while only a majority is healed, if group 0 has no healthy majority. At other times it is
//!   excused until group 0 has had a leader for 4 s without a network fault.
//! - `locks` is excused, within the bounds in `locks.rs`, for an election during a fault of the network or of a disk, a
//!   shortage, or a change of shards. Absolute times are judged only where no clock is set or drifts. A pause is no
//!   excuse there while a replica keeps running.
//! - `holders` is excused from "one holder" if `FLUSHALL` deleted the lock, or the lock ended early within those
//!   bounds.
//! - `memory` is excused on a node whose budget was lowered below its data: that node may use what its machine has.
//! - `shortage` demands that a node keeps its files within its volume. That is excused for a node that was sent a
//!   snapshot or is damaged, in a run that changes its shards, and where other faults meet data that is too large. The
//!   share is the time in which no node is judged. Deletes are demanded only in runs without other faults; in the rest
//!   `service` demands them afterwards.
//! - `stalled_leader` is excused while the disk answers that it is full, and `stale_reads` for a node that installs a
//!   snapshot. Their shares are not counted.
//! - `leaders`, `catch_up` and `zones` are excused while the faults last. They judge the time afterwards, in which
//!   volumes are large and budgets hold the data.
//! - `placement` judges a move for balance only if two nodes have disagreed for seconds in which nothing hindered them
//!   and no process ended. Its share is not counted.
//! - A replica may keep its copy because it cannot compare it, once another node has lost flushed writes. The operator
//!   then discards that log, and the node counts as damaged until it is repaired.
//! - `witnesses` judges a start only if nothing hinders the nodes from then on. Its share is not counted.
//! - `readiness` is excused once messages have travelled outside connections, which TCP does not allow. A replica need
//!   then only reach the leader's term.
//! - `durability`, `membership` and `committed` are excused for a node whose disk is damaged, erased or dead, has
//!   lied, or was put back to an older copy. The share is the time with such a node; the other nodes are checked as always.
//!
//! An excuse rests on what the simulator knows: the plan, the faults, the true files and the messages sent. A node's own
//! report may end an excuse early, but never earns one.
//!
//! The simulator avoids one case in which a replica may exceed its node's memory budget: a leader without memory for its
//! log that no other voter can replace. If a run loses a node for good, its one small node gets the budget of the others.

use std::collections::BTreeMap;

/// The runs to which one checker applies.
#[derive(Clone, Copy, Debug, Default)]
struct Coverage {
    seconds: u64,
    excused_seconds: u64,
    runs: u64,
    judged_runs: u64,
}

/// The coverage of each checker that has an excuse, in one run or in many.
#[derive(Clone, Debug, Default)]
pub struct Excused(BTreeMap<&'static str, Coverage>);

impl Excused {
    /// Counts a second of this run.
    pub(super) fn count(&mut self, checker: &'static str, is_excused: bool) {
        let coverage = self.0.entry(checker).or_default();
        coverage.runs = 1;
        coverage.seconds += 1;
        coverage.excused_seconds += u64::from(is_excused);
    }

    /// Notes whether a checker has judged this run.
    pub(crate) fn set_judged(&mut self, checker: &'static str, has_judged: bool) {
        let coverage = self.0.entry(checker).or_default();
        coverage.runs = 1;
        coverage.judged_runs = has_judged.into();
    }

    /// Adds another run.
    pub fn add(&mut self, other: &Self) {
        for (checker, more) in &other.0 {
            let coverage = self.0.entry(checker).or_default();
            coverage.seconds += more.seconds;
            coverage.excused_seconds += more.excused_seconds;
            coverage.runs += more.runs;
            coverage.judged_runs += more.judged_runs;
        }
    }

    /// The share of the time for which each checker was excused, in percent, rounded up.
    #[must_use]
    pub fn percents(&self) -> BTreeMap<&'static str, u64> {
        let timed = self.0.iter().filter(|(_, of)| of.seconds > 0);
        timed.map(|(checker, of)| (*checker, (100 * of.excused_seconds).div_ceil(of.seconds))).collect()
    }

    /// The share of the runs that each checker has judged, in percent, rounded down.
    #[must_use]
    pub fn judged_percents(&self) -> BTreeMap<&'static str, u64> {
        self.0.iter().map(|(checker, of)| (*checker, 100 * of.judged_runs / of.runs)).collect()
    }
}
