//! Splits the calls of a history into known and unknown outcomes, and their keys into components.
//!
//! Invariant: a request with several operations joins its keys into one component. No request spans two components, so
//! each can be checked alone (linearizability is local: Herlihy and Wing 1990, theorem 1).

use foldhash::fast::FixedState;
use hashbrown::{HashMap, HashSet};
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position};

use super::violation::{Rule, Violation};
use crate::history::{CallOutcome, ClientCall, Ended, History};

/// A call that was answered.
#[derive(Clone, Copy, Debug)]
pub(super) struct Known<'a> {
    /// The call's index in the history.
    pub(super) number: usize,
    pub(super) call: &'a ClientCall,
    pub(super) returned: u64,
    pub(super) position: Position,
    pub(super) results: &'a [OperationResult],
    pub(super) reads_only: bool,
    /// The call is a stale read, so it may see a past state.
    pub(super) stale: bool,
}

/// A call that writes and may have taken effect, at any time after its invocation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unknown<'a> {
    pub(super) call: &'a ClientCall,
    /// A lower bound for its log position: the highest position answered before the call began.
    pub(super) behind: LogPosition,
}

/// A position in the log of one group: the entry's index, and the request's position in the entry.
pub(super) type LogPosition = (u64, u32);

/// The relevant calls of a history.
#[derive(Clone, Debug, Default)]
pub(super) struct Calls<'a> {
    pub(super) known: Vec<Known<'a>>,
    pub(super) unknown: Vec<Unknown<'a>>,
}

/// The key of an operation, if it has one.
pub(super) fn key_of(operation: &Operation) -> Option<&[u8]> {
    operation.as_operation_ref().key()
}

/// Whether the call has only gets. Such a call never enters the log.
fn reads_only(call: &ClientCall) -> bool {
    call.operations.iter().all(|operation| matches!(operation, Operation::Get { .. }))
}

impl<'a> Calls<'a> {
    /// Classifies the calls. Skips those without a relevant effect: failed calls, unknown reads and unknown sessions.
    ///
    /// # Errors
    /// Results do not fit their operations, a session was issued twice, or a key is in two groups.
    pub(super) fn of(history: &'a History) -> Result<Self, Violation> {
        let mut calls = Self { known: Vec::with_capacity(history.calls.len()), unknown: Vec::new() };
        for (number, call) in history.calls.iter().enumerate() {
            match &call.ended {
                Some(Ended { outcome: CallOutcome::Failed, .. }) => {}
                Some(Ended { returned, outcome: CallOutcome::Done { position, results } }) => {
                    let (reads_only, returned) = (reads_only(call), *returned);
                    let stale = reads_only && call.consistency == Consistency::Stale;
                    let known = Known { number, call, returned, position: *position, results, reads_only, stale };
                    check_form(&known)?;
                    calls.known.push(known);
                }
                Some(Ended { outcome: CallOutcome::Unknown, .. }) | None => {
                    if !reads_only(call) && call.operations.iter().any(|operation| key_of(operation).is_some()) {
                        calls.unknown.push(Unknown { call, behind: (0, 0) });
                    }
                }
            }
        }
        check_sessions(&calls.known)?;
        check_groups(&calls.known)?;
        Ok(calls)
    }

    /// Notes for each unknown call the highest log position of `group` that was answered before it began.
    pub(super) fn note_positions(&mut self, answered: &AnsweredPositions) {
        let Some(group) = self.known.first().map(|known| known.position.group) else { return };
        for unknown in &mut self.unknown {
            unknown.behind = answered.highest_before(group, unknown.call.invoked);
        }
    }

    /// Splits the calls by key component, keeping their order. Calls that open sessions belong to no component.
    pub(super) fn components(&self) -> Vec<Calls<'a>> {
        let mut joined = Joined::default();
        for call in self.known.iter().map(|known| known.call).chain(self.unknown.iter().map(|unknown| unknown.call)) {
            joined.join(call);
        }
        let mut offsets: HashMap<usize, usize, FixedState> = HashMap::default();
        let mut components: Vec<Calls<'a>> = Vec::new();
        let mut component_of = |call: &'a ClientCall, components: &mut Vec<Calls<'a>>| {
            let root = joined.root_of(call)?;
            let next = components.len();
            let offset = *offsets.entry(root).or_insert(next);
            if offset == next {
                components.push(Calls::default());
            }
            Some(offset)
        };
        for known in &self.known {
            if let Some(offset) = component_of(known.call, &mut components) {
                components[offset].known.push(*known);
            }
        }
        for unknown in &self.unknown {
            if let Some(offset) = component_of(unknown.call, &mut components) {
                components[offset].unknown.push(*unknown);
            }
        }
        components
    }

    /// A copy that keeps an unknown call only if an answered call saw one of its values.
    pub(super) fn with_observed_only(&self) -> Self {
        let mut seen: HashSet<(&[u8], &[u8]), FixedState> = HashSet::default();
        for known in &self.known {
            seen.extend(
                known
                    .call
                    .operations
                    .iter()
                    .zip(known.results)
                    .filter_map(|(operation, result)| observation(operation, result)),
            );
        }
        let mut calls = self.clone();
        calls.unknown.retain(|unknown| {
            unknown.call.operations.iter().filter_map(written).any(|(key, value)| seen.contains(&(key, value)))
        });
        calls
    }
}

/// The key and the value that an operation saw.
pub(super) fn observation<'a>(operation: &'a Operation, result: &'a OperationResult) -> Option<(&'a [u8], &'a [u8])> {
    match (operation, result) {
        (Operation::Get { key }, OperationResult::Value(Some(value))) => Some((key, value)),
        (Operation::CompareAndSet { key, .. }, OperationResult::Compared { swapped: false, current: Some(value) })
        | (
            Operation::CompareAndSet { key, expected: Some(value), .. },
            OperationResult::Compared { swapped: true, .. },
        ) => Some((key, value)),
        _ => None,
    }
}

/// The key and the value that an operation would write.
pub(super) fn written(operation: &Operation) -> Option<(&[u8], &[u8])> {
    match operation {
        Operation::Put { key, value } | Operation::CompareAndSet { key, value, .. } => Some((key, value)),
        _ => None,
    }
}

/// The operation changed its key.
pub(super) fn is_write(result: &OperationResult) -> bool {
    match result {
        OperationResult::Put { .. } => true,
        OperationResult::Deleted { existed } => *existed,
        OperationResult::Compared { swapped, .. } => *swapped,
        _ => false,
    }
}

fn check_form(known: &Known<'_>) -> Result<(), Violation> {
    let fits = |(operation, result): (&Operation, &OperationResult)| {
        matches!(
            (operation, result),
            (Operation::Put { .. }, OperationResult::Put { .. })
                | (Operation::Get { .. }, OperationResult::Value(_))
                | (Operation::Delete { .. }, OperationResult::Deleted { .. })
                | (Operation::CompareAndSet { .. }, OperationResult::Compared { .. })
                | (Operation::OpenSession { .. }, OperationResult::Session { .. })
                | (_, OperationResult::NotApplied)
        )
    };
    let (operations, results) = (&known.call.operations, known.results);
    if operations.is_empty() || operations.len() != results.len() || !operations.iter().zip(results).all(fits) {
        let reason = "the results do not belong to the operations";
        return Err(Violation::of(Rule::Malformed, reason, [(known.number, known.call)]));
    }
    if known.call.invoked > known.returned {
        return Err(Violation::of(Rule::Malformed, "it returned before it began", [(known.number, known.call)]));
    }
    Ok(())
}

/// A session id is given out once in a group, and is not 0.
fn check_sessions(known: &[Known<'_>]) -> Result<(), Violation> {
    let mut given: HashMap<(u32, u64), usize, FixedState> = HashMap::default();
    for (offset, known_call) in known.iter().enumerate() {
        let [OperationResult::Session { client }] = known_call.results else { continue };
        let this = (known_call.number, known_call.call);
        if *client == 0 {
            return Err(Violation::of(Rule::Malformed, "session 0 means no session", [this]));
        }
        if let Some(earlier) = given.insert((known_call.position.group, *client), offset) {
            let other = (known[earlier].number, known[earlier].call);
            return Err(Violation::of(Rule::SessionTwice, "two calls opened the same session", [other, this]));
        }
    }
    Ok(())
}

/// A key lives in one group.
fn check_groups(known: &[Known<'_>]) -> Result<(), Violation> {
    let Some(first) = known.first() else { return Ok(()) };
    if known.iter().all(|known| known.position.group == first.position.group) {
        return Ok(());
    }
    let mut groups: HashMap<&[u8], usize, FixedState> = HashMap::default();
    for (offset, known_call) in known.iter().enumerate() {
        for key in known_call.call.operations.iter().filter_map(key_of) {
            let earlier = &known[*groups.entry(key).or_insert(offset)];
            if earlier.position.group != known_call.position.group {
                let calls = [(earlier.number, earlier.call), (known_call.number, known_call.call)];
                return Err(Violation::of(Rule::TwoGroups, "one key was answered by two groups", calls));
            }
        }
    }
    Ok(())
}

/// For each group and point in time, the highest position answered so far.
#[derive(Debug, Default)]
pub(super) struct AnsweredPositions {
    groups: HashMap<u32, Vec<(u64, LogPosition)>, FixedState>,
}

impl AnsweredPositions {
    pub(super) fn of(calls: &Calls<'_>) -> Self {
        let mut answered = Self::default();
        for known in &calls.known {
            let position = (known.position.index, known.position.position);
            answered.groups.entry(known.position.group).or_default().push((known.returned, position));
        }
        for positions in answered.groups.values_mut() {
            positions.sort_unstable();
            let mut highest = (0, 0);
            for (_, position) in positions {
                highest = highest.max(*position);
                *position = highest;
            }
        }
        answered
    }

    fn highest_before(&self, group: u32, time: u64) -> LogPosition {
        let Some(positions) = self.groups.get(&group) else { return (0, 0) };
        let count = positions.partition_point(|(returned, _)| *returned < time);
        count.checked_sub(1).map_or((0, 0), |last| positions[last].1)
    }
}

/// A union-find over keys: keys in the same request are joined.
#[derive(Debug, Default)]
struct Joined<'a> {
    numbers: HashMap<&'a [u8], usize, FixedState>,
    parents: Vec<usize>,
}

impl<'a> Joined<'a> {
    fn join(&mut self, call: &'a ClientCall) {
        let mut first = None;
        for key in call.operations.iter().filter_map(key_of) {
            let next = self.parents.len();
            let number = *self.numbers.entry(key).or_insert(next);
            if number == next {
                self.parents.push(next);
            }
            let root = self.root(number);
            let first_root = *first.get_or_insert(root);
            let first_root = self.root(first_root);
            self.parents[root] = first_root;
        }
    }

    fn root(&mut self, mut number: usize) -> usize {
        while self.parents[number] != number {
            self.parents[number] = self.parents[self.parents[number]];
            number = self.parents[number];
        }
        number
    }

    fn root_of(&mut self, call: &ClientCall) -> Option<usize> {
        let key = call.operations.iter().find_map(key_of)?;
        let number = self.numbers.get(key).copied()?;
        Some(self.root(number))
    }
}
