//! An independent check of commands and of the time of the log.
//!
//! Clients increment counters, take locks that expire, append to lists, and read all of these. Invariants checked:
//! - The state machine gives the same results as a simple model of the log.
//! - An acknowledged command is in the log once, at the position in its reply. A refused one is not in the log.
//! - A limit refuses a transaction whole, from the first command on.
//! - No reply reflects an older state than an earlier reply.
//!
//! `locks.rs` checks the length of the locks.

use std::collections::BTreeMap;

use ringraft_net::redis::Value;

use ringraft_net::wire::{Operation, OperationResult, Position, items};
use ringraft_raft::Index;

use super::command_model::{is_read, reply, shown, words};
use super::log_replay::Replayed;
use super::{Checked, Violation};
use crate::history::{CallOutcome, ClientCall, Ended};

/// Compares the clients' replies with the logs.
pub(crate) fn check(calls: &[ClientCall], logs: &BTreeMap<u32, Replayed>) -> Checked {
    let mut positions: BTreeMap<_, Vec<(u32, Index, u32)>> = BTreeMap::new();
    for (group, log) in logs {
        for ((index, position), (operations, _)) in log.effects() {
            if let [Operation::Command { text, group: named }] | [Operation::Command { text, group: named }, _, _] =
                &operations[..]
            {
                positions.entry((named, text)).or_default().push((*group, *index, *position));
            }
        }
    }
    check_named(calls, logs)?;
    for call in calls {
        let ([Operation::Command { text, group: named }] | [Operation::Command { text, group: named }, _, _]) =
            &call.operations[..]
        else {
            continue;
        };
        let reads = is_read(&words(&call.operations[0]));
        let found = positions.get(&(named, text)).map_or(&[][..], Vec::as_slice);
        let outcome = call.ended.as_ref().map(|ended| &ended.outcome);
        let is_right = match outcome {
            _ if reads => true,
            Some(CallOutcome::Done { position, results }) => {
                let effect = logs.get(&position.group).and_then(|log| log.effect(position));
                found == [(position.group, position.index, position.position)]
                    && effect.is_some_and(|(_, given)| given == results)
            }
            Some(CallOutcome::Failed) => found.is_empty(),
            Some(CallOutcome::Unknown) | None => found.len() <= 1,
        };
        if !is_right {
            let text = format!("{call:?} stands at {found:?} of the logs");
            return Err(Violation::new("commands are done as they are answered", text));
        }
    }
    check_order(calls)?;
    check_reads(calls, logs)
}

/// A named write takes effect once, however often it is sent, and every sender gets the same result.
fn check_named(calls: &[ClientCall], logs: &BTreeMap<u32, Replayed>) -> Checked {
    let mut done: BTreeMap<&[u8], Vec<(u64, &OperationResult)>> = BTreeMap::new();
    for ((index, position), (operations, results)) in logs.values().flat_map(|log| log.effects()) {
        if let ([_, once], [result @ OperationResult::Reply(_), _]) = (&operations[..], &results[..])
            && let [b"ONCE", _, name, ..] = words(once)[..]
        {
            done.entry(name).or_default().push((items::version_at(*index, *position), result));
        }
    }
    for call in calls.iter().filter(|call| call.operations.len() == 2) {
        let executions = done.get(words(&call.operations[1])[2]).map_or(&[][..], Vec::as_slice);
        let is_right = match call.ended.as_ref().map(|ended| &ended.outcome) {
            Some(CallOutcome::Done { position, results }) => {
                let [(version, first)] = executions else { return Err(twice(call, executions)) };
                match (&results[..], results.last().and_then(reply)) {
                    ([result, _], Some(Value::Null)) => {
                        result == *first && items::version_at(position.index, position.position) == *version
                    }
                    (_, Some(Value::List(kept))) => {
                        let OperationResult::Reply(first) = first else { return Err(twice(call, executions)) };
                        kept[0] == Value::Integer(version.cast_signed()) && kept[2] == Value::Bytes(first.clone())
                    }
                    _ => false,
                }
            }
            _ => executions.len() <= 1,
        };
        if !is_right {
            return Err(twice(call, executions));
        }
    }
    Ok(())
}

fn twice(call: &ClientCall, executions: &[(u64, &OperationResult)]) -> Violation {
    Violation::new("a write with a name is done once", format!("{call:?} was done at {executions:?}"))
}

/// The answered calls, each with its return time, log position and reply.
pub(super) fn answered(calls: &[ClientCall]) -> impl Iterator<Item = (&ClientCall, u64, &Position, Option<Value>)> {
    calls.iter().filter_map(|call| match &call.ended {
        Some(Ended { returned, outcome: CallOutcome::Done { position, results } }) => {
            Some((call, *returned, position, results.first().and_then(reply)))
        }
        _ => None,
    })
}

/// A call that starts after a reply sees a state at least as new as that reply.
fn check_order(calls: &[ClientCall]) -> Checked {
    let mut events: Vec<(u64, bool, &ClientCall, &Position)> = Vec::new();
    for (call, returned, position, _) in answered(calls) {
        events.push((call.invoked, true, call, position));
        events.push((returned, false, call, position));
    }
    events.sort_by_key(|(at, is_begin, ..)| (*at, !is_begin));
    let (mut newest, mut needed) = (BTreeMap::<u32, Index>::new(), BTreeMap::new());
    for (_, is_begin, call, position) in events {
        let seen = newest.entry(position.group).or_default();
        if is_begin {
            needed.insert(std::ptr::from_ref(call), *seen);
            continue;
        }
        if needed.get(&std::ptr::from_ref(call)).is_some_and(|needed| position.index < *needed) {
            return Err(Violation::new("commands are linearizable", format!("{call:?} came after {seen}")));
        }
        *seen = (*seen).max(position.index);
    }
    Ok(())
}

/// A read returns the value that the log gives at the read's position.
fn check_reads(calls: &[ClientCall], logs: &BTreeMap<u32, Replayed>) -> Checked {
    for (call, _, position, found) in answered(calls) {
        let words = words(&call.operations[0]);
        let Some(log) = logs.get(&position.group).filter(|_| is_read(&words)) else { continue };
        let write = log.command_model.value_at(words[1], position.index);
        let expected = shown(&words, write.map(|write| &write.value[..]));
        if found != Some(expected.clone()) {
            return Err(Violation::new("commands are linearizable", format!("{call:?}: the log says {expected:?}")));
        }
    }
    Ok(())
}
