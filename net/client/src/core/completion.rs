//! Completions: the queue that holds the results of submissions until the caller takes them.
//!
//! Values are stored back to back in one reused buffer, so a get needs no allocation.
//!
//! Invariant: each completion is returned once, in FIFO order.

use crate::ClientError;
use ringraft_net::wire::{ArchivedOperationResult, OperationResult, OperationResultRef, Position};
use std::collections::VecDeque;

/// The result of one submission. Borrowed from the core until the next call to the core.
#[derive(Debug)]
pub struct Completion<'a> {
    /// The tag of the submission.
    pub tag: u64,
    /// The request's position in its group's log; all zero if it has no result.
    pub position: Position,
    /// The term at that position, see [`ReplyRef::term`](ringraft_net::wire::ReplyRef::term).
    pub term: u64,
    /// The results, or the error.
    pub result: Result<Results<'a>, ClientError>,
}

/// Results of a request.
#[derive(Debug, PartialEq, Eq)]
pub enum Results<'a> {
    /// The result of a single operation.
    One(OperationResultRef<'a>),
    /// The results of several operations, in request order.
    Many(Vec<OperationResult>),
    /// The JSON reply to a status request.
    Status(String),
}

impl Results<'_> {
    /// Copies the results into owned values.
    #[must_use]
    pub fn into_owned(self) -> Vec<OperationResult> {
        match self {
            Self::One(result) => vec![result.into()],
            Self::Many(results) => results,
            Self::Status(_) => Vec::new(),
        }
    }
}

/// A result whose bytes are stored in the shared buffer.
#[derive(Debug)]
enum StoredResult {
    Put { replaced: bool },
    Value(Option<(usize, usize)>),
    Deleted { existed: bool },
    Compared { swapped: bool, current: Option<(usize, usize)> },
    Session { client: u64 },
    NotApplied,
    ComparedVersion { swapped: bool, version: u64 },
    Items { items: Option<(usize, usize)>, more: bool },
    Reply(Option<(usize, usize)>),
    Many(Vec<OperationResult>),
    Status(String),
}

#[derive(Debug)]
struct QueuedCompletion {
    tag: u64,
    position: Position,
    term: u64,
    result: Result<StoredResult, ClientError>,
}

/// Completions nobody has taken yet.
#[derive(Debug, Default)]
pub(super) struct CompletionQueue {
    entries: VecDeque<QueuedCompletion>,
    bytes: Vec<u8>,
}

/// A buffer larger than this is freed once it is empty.
const KEPT_BYTES_MAX: usize = 1 << 20;

impl CompletionQueue {
    fn store(&mut self, bytes: Option<&[u8]>) -> Option<(usize, usize)> {
        bytes.map(|bytes| {
            self.bytes.extend_from_slice(bytes);
            (self.bytes.len() - bytes.len(), self.bytes.len())
        })
    }

    #[inline]
    pub(super) fn done(&mut self, tag: u64, position: Position, term: u64, results: &[ArchivedOperationResult]) {
        let stored = match results {
            [result] => match result.as_result_ref() {
                OperationResultRef::Put { replaced } => StoredResult::Put { replaced },
                OperationResultRef::Value(value) => StoredResult::Value(self.store(value)),
                OperationResultRef::Deleted { existed } => StoredResult::Deleted { existed },
                OperationResultRef::Compared { swapped, current } => {
                    StoredResult::Compared { swapped, current: self.store(current) }
                }
                OperationResultRef::Session { client } => StoredResult::Session { client },
                OperationResultRef::NotApplied => StoredResult::NotApplied,
                OperationResultRef::ComparedVersion { swapped, version } => {
                    StoredResult::ComparedVersion { swapped, version }
                }
                OperationResultRef::Items { items, more } => {
                    StoredResult::Items { items: self.store(Some(items)), more }
                }
                OperationResultRef::Reply(reply) => StoredResult::Reply(self.store(Some(reply))),
            },
            results => StoredResult::Many(results.iter().map(|result| result.as_result_ref().into()).collect()),
        };
        self.entries.push_back(QueuedCompletion { tag, position, term, result: Ok(stored) });
    }

    pub(super) fn status(&mut self, tag: u64, json: String) {
        self.ended(tag, Ok(StoredResult::Status(json)));
    }

    pub(super) fn failed(&mut self, tag: u64, error: ClientError) {
        self.ended(tag, Err(error));
    }

    fn ended(&mut self, tag: u64, result: Result<StoredResult, ClientError>) {
        self.entries.push_back(QueuedCompletion { tag, position: Position::default(), term: 0, result });
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    #[inline]
    pub(super) fn next(&mut self) -> Option<Completion<'_>> {
        let Some(entry) = self.entries.pop_front() else {
            self.bytes.clear();
            if self.bytes.capacity() > KEPT_BYTES_MAX {
                self.bytes = Vec::new();
            }
            return None;
        };
        let bytes = |range: Option<(usize, usize)>| range.map(|(start, end)| &self.bytes[start..end]);
        let result = entry.result.map(|stored| match stored {
            StoredResult::Put { replaced } => Results::One(OperationResultRef::Put { replaced }),
            StoredResult::Value(range) => Results::One(OperationResultRef::Value(bytes(range))),
            StoredResult::Deleted { existed } => Results::One(OperationResultRef::Deleted { existed }),
            StoredResult::Compared { swapped, current } => {
                Results::One(OperationResultRef::Compared { swapped, current: bytes(current) })
            }
            StoredResult::Session { client } => Results::One(OperationResultRef::Session { client }),
            StoredResult::NotApplied => Results::One(OperationResultRef::NotApplied),
            StoredResult::ComparedVersion { swapped, version } => {
                Results::One(OperationResultRef::ComparedVersion { swapped, version })
            }
            StoredResult::Items { items, more } => {
                Results::One(OperationResultRef::Items { items: bytes(items).unwrap_or_default(), more })
            }
            StoredResult::Reply(range) => Results::One(OperationResultRef::Reply(bytes(range).unwrap_or_default())),
            StoredResult::Many(results) => Results::Many(results),
            StoredResult::Status(json) => Results::Status(json),
        });
        Some(Completion { tag: entry.tag, position: entry.position, term: entry.term, result })
    }
}
