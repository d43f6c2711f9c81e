//! Checks a history of any length while it grows, in memory that depends on the keys and on the calls in flight.
//!
//! Every write has a value of its own. A write and the reads of its value then stand together in any valid order, and
//! only two of their times matter: the first return and the last invocation. Sorting by the earlier of the two gives a
//! valid order if there is one (Gibbons and Korach 1997, theorem 4.2). That order is the witness, and needs no log
//! positions. Where it contradicts time, the few calls involved go to [`check_without_positions`], which decides.
//!
//! Invariants:
//! - a key is written either by puts or by compare-and-sets, and these expect only values that were read before;
//! - a value is dropped only when no call that is still to come may see it.

use std::collections::VecDeque;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position};

use super::check_without_positions;
use crate::history::{CallOutcome, ClientCall, Ended, History};

/// The value of a key that has none.
pub const ABSENT: u64 = 0;
/// The return time of a write whose outcome is unknown.
pub const NEVER: u64 = u64::MAX;
/// The most writes with an unknown outcome that are remembered. Each may take effect at any later time.
const UNKNOWN_MAX: usize = 1 << 20;

/// A call about one key. Keys and values are numbers, and times are above zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyCall {
    /// The key.
    pub key: u64,
    /// When the call began.
    pub invoked: u64,
    /// When the call returned, or [`NEVER`].
    pub returned: u64,
    /// The value that the call wrote or read.
    pub value: u64,
    /// What the call did.
    pub effect: KeyEffect,
}

/// What a call did with its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyEffect {
    /// The call wrote its value unconditionally.
    Put,
    /// The call wrote its value by a compare-and-set that expected this one.
    Swap(u64),
    /// The call read its value.
    Read,
}

impl KeyCall {
    /// When the checker takes the call. A read thus comes after every write that it may have seen.
    fn turn(&self) -> u64 {
        if self.effect == KeyEffect::Read { self.returned } else { self.invoked }
    }
}

/// Calls of one key that no order explains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample {
    /// In the order of their invocations. A put at time zero is the key's first value.
    pub calls: Vec<KeyCall>,
    /// A value that one of them saw, although it had been overwritten long before or was never written.
    pub impossible_value: Option<u64>,
}

/// A write and the reads of its value.
#[derive(Clone, Copy, Debug)]
struct Version {
    write: KeyCall,
    /// Invocation and return of the call that returned first.
    first: (u64, u64),
    /// Invocation and return of the call that began last.
    last: (u64, u64),
    /// Compare-and-sets since the key's first value.
    depth: u64,
}

impl Version {
    fn of(write: KeyCall, depth: u64) -> Self {
        let times = (write.invoked, write.returned);
        Self { write, first: times, last: times, depth }
    }

    /// The time by which the write had certainly taken effect.
    fn since(&self) -> u64 {
        self.first.1
    }

    /// The latest time at which the value was certainly not yet overwritten.
    fn until(&self) -> u64 {
        self.last.0
    }

    /// The calls that stand for all of its calls.
    fn calls(&self) -> impl Iterator<Item = KeyCall> {
        let write = self.write;
        let reads = [Some(self.first), Some(self.last).filter(|last| *last != self.first)].into_iter().flatten();
        let reads = reads.filter(move |times| *times != (write.invoked, write.returned));
        let read =
            move |times: (u64, u64)| KeyCall { invoked: times.0, returned: times.1, effect: KeyEffect::Read, ..write };
        std::iter::once(write).chain(reads.map(read))
    }
}

/// The versions of a key that may still be seen, and the one before them, which explains a stale read.
#[derive(Debug)]
struct KeyVersions {
    versions: Vec<Version>,
    /// One of its writes with an unknown outcome was forgotten.
    is_incomplete: bool,
}

/// The writes with an unknown outcome that nobody has seen, by key and value.
#[derive(Debug, Default)]
struct UnseenWrites {
    writes: HashMap<(u64, u64), KeyCall, FixedState>,
    order: VecDeque<(u64, u64)>,
}

/// The checker of one history.
pub struct StreamChecker {
    first_value: Box<dyn Fn(u64) -> u64 + Send>,
    waiting: Vec<KeyCall>,
    keys: HashMap<u64, KeyVersions, FixedState>,
    unseen: UnseenWrites,
    checked: u64,
    undecided: u64,
}

impl StreamChecker {
    /// `first_value` gives the value of a key before all calls.
    pub fn new(first_value: impl Fn(u64) -> u64 + Send + 'static) -> Self {
        let (waiting, keys, unseen) = Default::default();
        Self { first_value: Box::new(first_value), waiting, keys, unseen, checked: 0, undecided: 0 }
    }

    /// Adds calls that have ended, in any order.
    pub fn add(&mut self, calls: &[KeyCall]) {
        self.waiting.extend_from_slice(calls);
    }

    /// The calls that were checked.
    #[must_use]
    pub fn checked(&self) -> u64 {
        self.checked
    }

    /// The cases that were neither proved nor refuted.
    #[must_use]
    pub fn undecided(&self) -> u64 {
        self.undecided
    }

    /// Checks the history up to `time`. Every call that began earlier must have been added.
    ///
    /// # Errors
    /// The history is not linearizable. The checker is of no use afterwards.
    pub fn check_before(&mut self, time: u64) -> Result<(), Counterexample> {
        let mut due = std::mem::take(&mut self.waiting);
        self.waiting.extend(due.extract_if(.., |call| call.turn() >= time));
        let horizon = self.waiting.iter().map(|call| call.invoked).fold(time, u64::min);
        due.sort_unstable_by_key(|call| (call.key, call.turn(), call.effect == KeyEffect::Read));
        for calls in due.chunk_by(|one, other| one.key == other.key) {
            self.checked += calls.len() as u64;
            self.check_key(calls, horizon)?;
        }
        while self.unseen.order.len() > UNKNOWN_MAX {
            let forgotten = self.unseen.order.pop_front().and_then(|oldest| self.unseen.writes.remove(&oldest));
            if let Some(key) = forgotten.and_then(|write| self.keys.get_mut(&write.key)) {
                key.is_incomplete = true;
            }
        }
        Ok(())
    }

    /// No call that is still to come began before `horizon`.
    fn check_key(&mut self, calls: &[KeyCall], horizon: u64) -> Result<(), Counterexample> {
        let key = calls[0].key;
        let held = self.keys.entry(key).or_insert_with(|| {
            let first =
                KeyCall { key, invoked: 0, returned: 0, value: (self.first_value)(key), effect: KeyEffect::Put };
            KeyVersions { versions: vec![Version::of(first, 0)], is_incomplete: false }
        });
        for call in calls {
            match held.take(call, &mut self.unseen) {
                Ok(()) => {}
                Err(_) if held.is_incomplete => self.undecided += 1,
                Err(value) => return Err(held.impossible(call, value)),
            }
        }
        if let Some((earlier, later)) = held.sort() {
            held.refute(earlier, later)?;
            self.undecided += 1;
        }
        held.drop_overwritten(horizon);
        Ok(())
    }
}

impl KeyVersions {
    /// Adds a call to its version. The error is a value that the call saw and that has no version.
    fn take(&mut self, call: &KeyCall, unseen: &mut UnseenWrites) -> Result<(), u64> {
        if call.effect == KeyEffect::Read {
            let offset = match self.offset_of(call.value) {
                Some(offset) => offset,
                None => self.add(unseen.writes.remove(&(call.key, call.value)).ok_or(call.value)?)?,
            };
            let (version, times) = (&mut self.versions[offset], (call.invoked, call.returned));
            if call.returned < version.since() {
                version.first = times;
            }
            if call.invoked > version.until() {
                version.last = times;
            }
        } else if call.returned == NEVER {
            unseen.writes.insert((call.key, call.value), *call);
            unseen.order.push_back((call.key, call.value));
        } else {
            self.add(*call)?;
        }
        Ok(())
    }

    fn offset_of(&self, value: u64) -> Option<usize> {
        self.versions.iter().rposition(|version| version.write.value == value)
    }

    fn add(&mut self, write: KeyCall) -> Result<usize, u64> {
        let depth = match write.effect {
            KeyEffect::Swap(expected) => self.versions[self.offset_of(expected).ok_or(expected)?].depth + 1,
            KeyEffect::Put | KeyEffect::Read => 0,
        };
        self.versions.reserve_exact(usize::from(self.versions.len() < 4));
        self.versions.push(Version::of(write, depth));
        Ok(self.versions.len() - 1)
    }

    /// Sorts the versions into the witness. Returns the offsets of two that cannot stand in this order.
    fn sort(&mut self) -> Option<(usize, usize)> {
        let versions = &mut self.versions;
        versions.sort_by_key(|it| (it.depth, it.since().min(it.until()), it.since() < it.until()));
        let mut longest = 0;
        for (offset, version) in versions.iter().enumerate().skip(1) {
            if version.depth > 0 && version.depth == versions[offset - 1].depth {
                return Some((offset - 1, offset));
            }
            if version.since() < versions[longest].until() {
                return Some((longest, offset));
            }
            if version.until() > versions[longest].until() {
                longest = offset;
            }
        }
        None
    }

    /// Asks the search about two versions. Compare-and-sets also need those that connect them.
    fn refute(&self, earlier: usize, later: usize) -> Result<(), Counterexample> {
        let pair = [self.versions[earlier], self.versions[later]];
        let involved = if pair[1].depth == 0 { &pair } else { &self.versions[earlier.saturating_sub(1)..=later] };
        match check_without_positions(&history_of(involved)) {
            Ok(_) => Ok(()),
            Err(_) => Err(counterexample(pair.iter().flat_map(Version::calls), None)),
        }
    }

    /// Shows a call that saw `value`, behind the write that was certainly made before it.
    fn impossible(&self, call: &KeyCall, value: u64) -> Counterexample {
        let before = self.versions.iter().filter(|version| version.since() < call.invoked);
        let latest = before.max_by_key(|version| (version.depth, version.write.invoked));
        counterexample(latest.into_iter().flat_map(Version::calls).chain([*call]), Some(value))
    }

    /// Drops the versions that another one had replaced before `horizon`, except the last of them.
    fn drop_overwritten(&mut self, horizon: u64) {
        let (mut until, mut depth, mut overwritten) = (0, 0, 0);
        self.versions.reverse();
        self.versions.retain(|version| {
            let is_overwritten = version.since() < until || version.depth < depth;
            overwritten += usize::from(is_overwritten);
            if version.since() < horizon {
                until = until.max(version.until());
                depth = depth.max(version.depth);
            }
            !is_overwritten || overwritten == 1
        });
        self.versions.reverse();
        self.versions.shrink_to(self.versions.len() + 1);
    }
}

fn counterexample(calls: impl Iterator<Item = KeyCall>, impossible_value: Option<u64>) -> Counterexample {
    let mut calls: Vec<KeyCall> = calls.collect();
    calls.sort_by_key(|call| call.invoked);
    Counterexample { calls, impossible_value }
}

/// The calls of some versions as a history of their own. A swap from any other version becomes a put.
fn history_of(versions: &[Version]) -> History {
    let is_there = |value| versions.iter().any(|version| version.write.value == value);
    let alone = |call: KeyCall| match call.effect {
        KeyEffect::Swap(expected) if !is_there(expected) => KeyCall { effect: KeyEffect::Put, ..call },
        _ => call,
    };
    whole_history(&versions.iter().flat_map(Version::calls).map(alone).collect::<Vec<_>>())
}

/// The calls of one key in the form that [`check_without_positions`] takes.
fn whole_history(calls: &[KeyCall]) -> History {
    let bytes = |value: u64| value.to_le_bytes().to_vec();
    let ended = |returned, result| {
        Some(Ended { returned, outcome: CallOutcome::Done { position: Position::default(), results: vec![result] } })
    };
    let call = |invoked, operation, ended| ClientCall {
        client: 0,
        invoked,
        operations: vec![operation],
        consistency: Consistency::Linearizable,
        ended,
    };
    // Not every system says whether a put replaced a value. After this put, all do.
    let start = Operation::Put { key: Vec::new(), value: Vec::new() };
    let start = call(0, start, ended(0, OperationResult::Put { replaced: false }));
    let converted = calls.iter().map(|given| {
        let (key, value) = (Vec::new(), bytes(given.value));
        let (operation, result) = match given.effect {
            KeyEffect::Put => (Operation::Put { key, value }, OperationResult::Put { replaced: true }),
            KeyEffect::Read => (Operation::Get { key }, OperationResult::Value(Some(value))),
            KeyEffect::Swap(expected) => (
                Operation::CompareAndSet { key, expected: Some(bytes(expected)), value },
                OperationResult::Compared { swapped: true, current: None },
            ),
        };
        call(given.invoked + 1, operation, given.returned.checked_add(1).and_then(|returned| ended(returned, result)))
    });
    History { calls: std::iter::once(start).chain(converted).collect() }
}

#[cfg(test)]
#[path = "stream_tests.rs"]
mod tests;
