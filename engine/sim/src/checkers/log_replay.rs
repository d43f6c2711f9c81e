//! Replays the committed log from index 1 and compares it with the replies that the clients got.
//!
//! A group's archive is replayed twice. The production state machine must give the same replies as the clients got. A
//! plain map must end in the same state as that state machine. `disk_logs` checks that the disks hold the same log.
//! Invariants checked: an acknowledged call is at the position in its reply and gives that reply. A call reported as
//! failed had no effect. No call took effect twice. The final values match the log.

use std::collections::{BTreeMap, BTreeSet};

use ringraft_engine::limits::Limits;
use ringraft_engine::payload;
use ringraft_engine::state_machine::{RESERVED, StateMachine};
use ringraft_net::wire::{self, Operation, OperationResult, OutcomeRef, Position};
use ringraft_raft::{GroupId, Index};

use super::archive::Archived;
use super::command_model::CommandModel;
use super::{Checked, Violation, scripts};
use crate::history::{CallOutcome, ClientCall, Ended, History};

/// All keys of locks with tokens begin so.
pub(crate) const LOCK_PREFIX: &str = "{lock-";

/// The values at the end of a replayed log.
pub(crate) type Values = BTreeMap<Vec<u8>, Vec<u8>>;

/// The entry that set a key, and the value.
type LoggedValue = (Index, Option<Vec<u8>>);

/// The operations of a request, and their results.
type Effect = (Vec<Operation>, Vec<OperationResult>);

/// The result of replaying a group's log.
pub(crate) struct Replayed {
    /// State hash before the first entry and after each.
    pub(crate) hashes: Vec<u64>,
    /// Values by key.
    pub(crate) values: Values,
    /// The writes to each key, in order: entry index and value (`None` for a delete).
    writes: BTreeMap<Vec<u8>, Vec<LoggedValue>>,
    /// Where the group was flushed, and the keys that this deleted.
    pub(super) flush: Option<(Position, Vec<Vec<u8>>)>,
    /// The model state for commands and clock operations.
    pub(crate) command_model: CommandModel,
    /// Operations and results of every request that took effect or read something, by position.
    effects: BTreeMap<(Index, u32), Effect>,
}

/// Replays the committed entries of one group.
pub(crate) fn replay(group: u32, entries: &[Archived], limits: Limits) -> Result<Replayed, Violation> {
    let mut machine = StateMachine::new(GroupId(group), limits);
    let hashes = vec![machine.digest().hash];
    let (values, writes, effects) = (Values::new(), BTreeMap::new(), BTreeMap::new());
    let mut replayed = Replayed {
        hashes,
        values,
        writes,
        flush: None,
        command_model: CommandModel::new(limits.value_bytes_max as usize),
        effects,
    };
    let mut other_keys = BTreeSet::new();
    for (index, entry) in (1..).zip(entries) {
        let payload = entry.payload();
        let mut outcomes = Vec::new();
        let mut own = 0;
        let applied = machine.apply_entry(index, entry.term, payload, |at, outcome| {
            // A reply that names another position is the cached reply to a retry.
            let is_first = (at.index, at.position) == (index, own);
            own += 1;
            if let OutcomeRef::Done(results) = outcome
                && is_first
            {
                let results: Vec<OperationResult> =
                    results.iter().map(|result| OperationResult::from(*result)).collect();
                outcomes.push((at, results));
            }
        });
        applied.map_err(|error| Violation::new("the log can be applied", format!("group {group}: {error}")))?;
        replayed.hashes.push(machine.digest().hash);
        let requests: Vec<&[u8]> = payload::requests(payload).filter_map(Result::ok).collect();
        for (at, results) in outcomes {
            let request = requests.get(at.position as usize).and_then(|bytes| wire::view_request(bytes).ok());
            let Some(request) = request else { continue };
            let operations: Vec<Operation> = request.operations().map(Operation::from).collect();
            if matches!(operations.first(), Some(Operation::OpenSession { .. })) {
                continue;
            }
            if let [Operation::Command { group: Some(_), .. }] = operations[..] {
                let gone = replayed.values.extract_if(.., |key, _| !key.starts_with(RESERVED));
                let keys: Vec<_> = gone.map(|(key, _)| key).collect();
                keys.iter().for_each(|key| replayed.writes.entry(key.clone()).or_default().push((index, None)));
                replayed.flush = Some((at, keys));
            }
            let keys: Vec<_> = request.operations().flat_map(|operation| operation.keys()).collect();
            if keys.first().is_some_and(|key| has_own_model(key)) {
                other_keys.extend(keys);
            } else if !replayed.command_model.apply(&operations, &results, at)? {
                apply_plainly(&mut replayed.values, &operations, &results, at)?;
                replayed.note_writes(&operations, at.index);
            }
            replayed.effects.insert((at.index, at.position), (operations, results));
        }
    }
    let values = replayed.values.iter().map(|(key, value)| (key, value.as_slice()));
    for (key, value) in values.chain(replayed.command_model.values()) {
        if machine.get(key) != Some(value) {
            let text = format!("group {group}: key {} differs from a plain map", String::from_utf8_lossy(key));
            return Err(Violation::new("the state machine applies the log", text));
        }
    }
    let keys = replayed.values.keys().filter(|key| !key.starts_with(RESERVED)).count()
        + replayed.command_model.values().count()
        + other_keys.iter().filter(|key| machine.get(key).is_some()).count();
    if machine.key_count() != keys {
        let text = format!("group {group}: {} keys, a plain map has {keys}", machine.key_count());
        return Err(Violation::new("the state machine applies the log", text));
    }
    Ok(replayed)
}

/// Whether another checker has the model of a key: `holders.rs` for locks, and `scripts.rs` for the keys of scripts.
fn has_own_model(key: &[u8]) -> bool {
    key.starts_with(LOCK_PREFIX.as_bytes()) || key.starts_with(scripts::PREFIX.as_bytes())
}

impl Replayed {
    fn note_writes(&mut self, operations: &[Operation], index: Index) {
        for (key, value) in touched(&self.values, operations) {
            let writes = self.writes.entry(key).or_default();
            if writes.last().and_then(|(_, last)| last.as_ref()) != value.as_ref() {
                writes.push((index, value));
            }
        }
    }

    /// All requests that took effect, by index and position.
    pub(crate) fn effects(&self) -> &BTreeMap<(Index, u32), Effect> {
        &self.effects
    }

    /// The request that took effect at a position.
    pub(crate) fn effect(&self, at: &Position) -> Option<&Effect> {
        self.effects.get(&(at.index, at.position))
    }

    /// The value of a key after the entry `index`.
    pub(crate) fn value_at(&self, key: &[u8], index: Index) -> Option<&Vec<u8>> {
        let writes = self.writes.get(key)?;
        writes.iter().rev().find(|(written, _)| *written <= index)?.1.as_ref()
    }
}

/// Applies a request to a plain map and compares the results.
fn apply_plainly(values: &mut Values, operations: &[Operation], results: &[OperationResult], at: Position) -> Checked {
    let mut after = touched(values, operations);
    let mut given = Vec::new();
    for operation in operations {
        given.push(match operation {
            Operation::Put { key, value } => {
                OperationResult::Put { replaced: after.insert(key.clone(), Some(value.clone())).flatten().is_some() }
            }
            Operation::Get { key } => OperationResult::Value(after.get(key).cloned().flatten()),
            Operation::Delete { key } => {
                OperationResult::Deleted { existed: after.insert(key.clone(), None).flatten().is_some() }
            }
            Operation::CompareAndSet { key, expected, value } => {
                let current = after.get(key).cloned().flatten();
                let swapped = current == *expected;
                if swapped {
                    after.insert(key.clone(), Some(value.clone()));
                }
                OperationResult::Compared { swapped, current: if swapped { None } else { current } }
            }
            // The load sends none of these here: a plain map has no versions, and `commands.rs` checks the rest.
            Operation::OpenSession { .. }
            | Operation::CompareVersion { .. }
            | Operation::Range { .. }
            | Operation::Command { .. }
            | Operation::Check { .. }
            | Operation::Clock { .. } => continue,
        });
    }
    let refused = |result: &OperationResult| matches!(result, OperationResult::Compared { swapped: false, .. });
    if operations.len() > 1
        && let Some(failed) = given.iter().position(refused)
    {
        // All or nothing: the failed comparison returns the current value, and the others return `NotApplied`.
        let same = results.len() == given.len()
            && results.get(failed) == given.get(failed)
            && results
                .iter()
                .enumerate()
                .all(|(offset, result)| offset == failed || *result == OperationResult::NotApplied);
        return if same { Ok(()) } else { Err(differs(at, operations, &given, results)) };
    }
    if given != results {
        return Err(differs(at, operations, &given, results));
    }
    for (key, value) in after {
        match value {
            Some(value) => values.insert(key, value),
            None => values.remove(&key),
        };
    }
    Ok(())
}

fn differs(
    at: Position,
    operations: &[Operation],
    expected: &[OperationResult],
    found: &[OperationResult],
) -> Violation {
    let text = format!("at {at:?} {operations:?} gave {found:?}, a plain map gives {expected:?}");
    Violation::new("the state machine applies the log", text)
}

/// The values of the keys that some operations touch.
fn touched(values: &Values, operations: &[Operation]) -> BTreeMap<Vec<u8>, Option<Vec<u8>>> {
    let keys = operations.iter().filter_map(|operation| operation.as_operation_ref().key());
    keys.map(|key| (key.to_vec(), values.get(key).cloned())).collect()
}

/// Compares the clients' replies with the logs.
pub(crate) fn compare(history: &History, logs: &BTreeMap<u32, Replayed>) -> Checked {
    let effects = effects_by_value(logs)?;
    for (number, call) in history.calls.iter().enumerate() {
        let Some(unique) = call.operations.iter().find_map(value_of) else { continue };
        let found_at = effects.get(unique);
        match call.ended.as_ref().map(|ended| &ended.outcome) {
            Some(CallOutcome::Done { position, results }) => {
                let found = logs.get(&position.group).and_then(|log| log.effect(position));
                let Some((_, given)) = found.filter(|(operations, _)| *operations == call.operations) else {
                    let text =
                        format!("call {number} ({call:?}) was acknowledged and is not there; it is at {found_at:?}");
                    return Err(Violation::new("acknowledged is never lost", text));
                };
                if given != results {
                    let text = format!("call {number} ({call:?}): the log gives {given:?}");
                    return Err(Violation::new("answers are what the log says", text));
                }
            }
            Some(CallOutcome::Failed) => {
                if let Some(location) = found_at {
                    let text = format!("call {number} ({call:?}) was reported as failed but is at {location:?}");
                    return Err(Violation::new("what failed has no effect", text));
                }
            }
            Some(CallOutcome::Unknown) | None => {}
        }
    }
    Ok(())
}

/// Fills in unknown call outcomes from the log, so that the order of the history is known without a search. A delete
/// writes no value to look for, so its outcome stays unknown.
pub(crate) fn resolve(history: &mut History, logs: &BTreeMap<u32, Replayed>, now: u64) -> Checked {
    let effects = effects_by_value(logs)?;
    for call in &mut history.calls {
        let known = call.ended.as_ref().is_some_and(|ended| ended.outcome != CallOutcome::Unknown);
        let Some(value) = call.operations.iter().find_map(value_of).filter(|_| !known) else { continue };
        let outcome = match effects.get(value) {
            None => CallOutcome::Failed,
            Some((group, index, position)) => {
                let effect = logs.get(group).and_then(|log| log.effects.get(&(*index, *position)));
                let results = effect.map(|(_, results)| results.clone()).unwrap_or_default();
                CallOutcome::Done { position: Position { group: *group, index: *index, position: *position }, results }
            }
        };
        call.ended = Some(Ended { returned: now, outcome });
    }
    Ok(())
}

/// Adds each flush among the `commands` to the history, as one delete for each key that it found.
pub(crate) fn add_flushes(history: &mut History, commands: &[ClientCall], logs: &BTreeMap<u32, Replayed>, now: u64) {
    for call in commands {
        let [Operation::Command { group: Some(group), .. }] = &call.operations[..] else { continue };
        let Some((position, keys)) = &logs[group].flush else { continue };
        let answer = call.ended.as_ref().filter(|ended| ended.outcome != CallOutcome::Unknown);
        let outcome = CallOutcome::Done {
            position: *position,
            results: vec![OperationResult::Deleted { existed: true }; keys.len()],
        };
        let ended = Some(Ended { returned: answer.map_or(now, |ended| ended.returned), outcome });
        let operations = keys.iter().map(|key| Operation::Delete { key: key.clone() }).collect();
        history.calls.extend((!keys.is_empty()).then_some(ClientCall { operations, ended, ..call.clone() }));
    }
}

fn value_of(operation: &Operation) -> Option<&Vec<u8>> {
    match operation {
        Operation::Put { value, .. } | Operation::CompareAndSet { value, .. } => Some(value),
        _ => None,
    }
}

/// The cluster writes its own keys by compare-and-set, and may do so twice.
fn is_of_the_cluster(operation: &Operation) -> bool {
    operation.as_operation_ref().key().is_some_and(|key| key.starts_with(RESERVED))
}

/// Where written values were executed: group, index, position.
type WritePositions<'a> = BTreeMap<&'a Vec<u8>, (u32, Index, u32)>;

/// Where each written value was executed; a value executed twice is a request applied twice.
fn effects_by_value(logs: &BTreeMap<u32, Replayed>) -> Result<WritePositions<'_>, Violation> {
    let mut found = BTreeMap::new();
    for (group, log) in logs {
        for ((index, position), (operations, _)) in &log.effects {
            for value in operations.iter().filter(|operation| !is_of_the_cluster(operation)).filter_map(value_of) {
                if let Some(before) = found.insert(value, (*group, *index, *position)) {
                    let text =
                        format!("{operations:?} was executed at {before:?} and at {:?}", (group, index, position));
                    return Err(Violation::new("applied exactly once", text));
                }
            }
        }
    }
    Ok(found)
}
