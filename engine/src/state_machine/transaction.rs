//! Requests of several operations: all of them take effect, in their order, or none does.
//!
//! Invariants: an operation sees the effects of those before it in its request; when a comparison finds another value
//! or version than it expects, or the results do not fit in an answer, the store is as it was before the request. Undo
//! data is kept only for requests that can fail (those with a comparison or a get).
//!
//! Requests with commands are in `command_request.rs`.
//!
//! After a failed comparison the answer has `Compared {swapped: false, current}` at its position, with the value it
//! saw, or `ComparedVersion` with the version, and `NotApplied` at all others.

use ringraft_net::wire::{ANSWER_TOO_LARGE, ArchivedRequest, OperationRef, OperationResult, OperationResultRef};

use super::store::{Item, Store};

/// Why a request of several operations had no effect and has no results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{ANSWER_TOO_LARGE}")]
pub(super) struct AnswerTooLarge;

/// A key's previous item, kept for undoing a change.
struct Undo<'a> {
    key: &'a [u8],
    previous: Option<Item>,
}

/// Executes a request of several operations.
pub(super) fn execute(
    store: &mut Store,
    request: &ArchivedRequest,
    version: u64,
    answer_bytes_max: usize,
) -> Result<Vec<OperationResult>, AnswerTooLarge> {
    let can_fail = request.operations().any(|operation| {
        use OperationRef::{Check, CompareAndSet, CompareVersion, Get};
        matches!(operation, Check { .. } | CompareAndSet { .. } | CompareVersion { .. } | Get { .. })
    });
    if !can_fail {
        return Ok(request.operations().map(|operation| write(store, operation, version)).collect());
    }
    let mut undo = Vec::new();
    let result = execute_undoable(store, request, version, answer_bytes_max, &mut undo);
    match result {
        Ok(results) => Ok(results),
        Err(failure) => {
            for Undo { key, previous } in undo.into_iter().rev() {
                store.restore(key, previous);
            }
            match failure {
                TransactionFailure::AnswerTooLarge => Err(AnswerTooLarge),
                TransactionFailure::Compared { at, result } => {
                    let mut results = vec![OperationResult::NotApplied; request.operations().len()];
                    results[at] = result;
                    Ok(results)
                }
            }
        }
    }
}

/// A put or delete that needs no undoing.
fn write(store: &mut Store, operation: OperationRef<'_>, version: u64) -> OperationResult {
    match operation {
        OperationRef::Put { key, value } => OperationResult::Put { replaced: store.put(key, value, version) },
        OperationRef::Delete { key } => OperationResult::Deleted { existed: store.delete(key) },
        _ => unreachable!("operations that can fail go another way"),
    }
}

enum TransactionFailure {
    AnswerTooLarge,
    Compared { at: usize, result: OperationResult },
}

fn execute_undoable<'a>(
    store: &mut Store,
    request: &'a ArchivedRequest,
    version: u64,
    answer_bytes_max: usize,
    undo: &mut Vec<Undo<'a>>,
) -> Result<Vec<OperationResult>, TransactionFailure> {
    let mut results = Vec::with_capacity(request.operations().len());
    let mut answer_bytes = 0;
    for (at, operation) in request.operations().enumerate() {
        results.push(match operation {
            OperationRef::Put { key, value } => {
                OperationResult::Put { replaced: set(store, key, value, version, undo) }
            }
            OperationRef::Get { key } => {
                let value = store.get(key);
                answer_bytes += value.map_or(0, <[u8]>::len);
                if answer_bytes > answer_bytes_max {
                    return Err(TransactionFailure::AnswerTooLarge);
                }
                OperationResult::Value(value.map(<[u8]>::to_vec))
            }
            OperationRef::Delete { key } => {
                let previous = store.take_live(key);
                let existed = previous.is_some();
                if existed {
                    undo.push(Undo { key, previous });
                }
                OperationResult::Deleted { existed }
            }
            OperationRef::CompareAndSet { key, expected, value } => {
                let current = store.get(key);
                if current != expected {
                    let current = current.map(<[u8]>::to_vec);
                    return Err(TransactionFailure::Compared {
                        at,
                        result: OperationResult::Compared { swapped: false, current },
                    });
                }
                set(store, key, value, version, undo);
                OperationResult::Compared { swapped: true, current: None }
            }
            OperationRef::CompareVersion { key, version: expected, value } => {
                let found = store.version(key);
                if found != expected {
                    let result = OperationResult::ComparedVersion { swapped: false, version: found };
                    return Err(TransactionFailure::Compared { at, result });
                }
                match value {
                    Some(value) => _ = set(store, key, value, version, undo),
                    None => undo.extend(store.take_live(key).map(|item| Undo { key, previous: Some(item) })),
                }
                OperationResult::ComparedVersion { swapped: true, version: value.map_or(0, |_| version) }
            }
            OperationRef::Check { key, version: expected } => {
                let (holds, version) = store.check(key, expected);
                let result = OperationResult::ComparedVersion { swapped: holds, version };
                if !holds {
                    return Err(TransactionFailure::Compared { at, result });
                }
                result
            }
            OperationRef::OpenSession { .. }
            | OperationRef::Range { .. }
            | OperationRef::Command { .. }
            | OperationRef::Clock { .. } => unreachable!("validated: it stands alone, or goes another way"),
        });
    }
    Ok(results)
}

fn set<'a>(store: &mut Store, key: &'a [u8], value: &[u8], version: u64, undo: &mut Vec<Undo<'a>>) -> bool {
    let previous = store.take(key);
    let replaced = store.was_there(previous.as_ref());
    undo.push(Undo { key, previous });
    store.put(key, value, version);
    replaced
}

/// Reads every key of a request of gets.
pub(super) fn read<'a, 'b>(
    store: &'a Store,
    operations: impl Iterator<Item = OperationRef<'b>>,
    answer_bytes_max: usize,
) -> Result<Vec<OperationResultRef<'a>>, AnswerTooLarge> {
    let mut answer_bytes = 0;
    operations
        .map(|operation| {
            let value = operation.key().and_then(|key| store.get(key));
            answer_bytes += value.map_or(0, <[u8]>::len);
            if answer_bytes > answer_bytes_max { Err(AnswerTooLarge) } else { Ok(OperationResultRef::Value(value)) }
        })
        .collect()
}
