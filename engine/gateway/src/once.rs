//! Idempotent writes: a write with a client-chosen name takes effect once, however often it is sent.
//!
//! ```text
//!   the commands of a write, ONCE key user+name mark 1 h ──▶ executed, or the stored reply
//! ```
//! Invariants: the first reply is final, also if it says that nothing was changed; users never see each other's replies,
//! since the user is part of the name; reusing a name for a different request is an error. The group stores the replies
//! (`state_machine/commands/once.rs`), so any node can replay them.

use std::time::Duration;

use aws_lc_rs::digest;
use ringraft_client::tokio::Answer;
use ringraft_net::redis::Value;
use ringraft_net::wire::{Consistency, Operation, OperationResult, Position, items};

use crate::commands;
use crate::errors::{Code, Failure, Unanswered};
use crate::state::GatewayState;

/// How long a group keeps the reply to an idempotent write, in milliseconds: one hour.
const KEPT_MS: &[u8] = b"3600000";

/// The reply to a write, and whether it is a replay.
pub(crate) struct Written {
    pub(crate) answer: Answer<Vec<OperationResult>>,
    pub(crate) is_repeated: bool,
    /// The first reply was too long to keep, and it is only known that the write has changed no key.
    pub(crate) is_reply_lost_without_change: bool,
}

impl Written {
    pub(crate) fn first_time(answer: Answer<Vec<OperationResult>>) -> Self {
        Self { answer, is_repeated: false, is_reply_lost_without_change: false }
    }
}

impl GatewayState {
    /// Executes commands of one group atomically. With a `name`, they take effect only once.
    pub(crate) async fn write(
        &self,
        mut operations: Vec<Operation>,
        name: Option<&[u8]>,
        timeout: Option<Duration>,
    ) -> Result<Written, Unanswered> {
        let caller = self.check_operations(&operations)?;
        // Read-only requests are simply executed again; there is nothing to store.
        let Some(name) = name.filter(|_| operations.iter().any(commands::writes)) else {
            let answer = self.ask(&caller, operations, Consistency::Linearizable, 0, timeout)?.answer().await?;
            return Ok(Written::first_time(answer));
        };
        let mark = mark(&operations).to_string();
        let key = operations.iter().find_map(|operation| Some(operation.as_operation_ref().keys().next()?.to_vec()));
        let key = key.ok_or_else(|| Failure::bad_request("a request with an Idempotency-Key must name a key"))?;
        let name = digest::digest(&digest::SHA256, &[self.user()?.as_bytes(), name].join(&0));
        operations.push(Operation::command(&[b"ONCE", &key, name.as_ref(), mark.as_bytes(), KEPT_MS]));
        let mut answer = self.ask(&caller, operations.clone(), Consistency::Linearizable, 0, timeout)?.answer().await?;
        let last = answer.value.pop();
        let Some(OperationResult::Reply(kept)) = last else { return Ok(Written::first_time(answer)) };
        operations.pop();
        match Value::parse(&kept) {
            Some(Value::Null) => Ok(Written::first_time(answer)),
            Some(Value::List(kept)) => Ok(repeated(&operations, answer.position, kept, mark.as_bytes())?),
            other => Err(Failure::new(Code::Internal, format!("unexpected result from the node: {other:?}")).into()),
        }
    }
}

/// A checksum that distinguishes different requests with the same name.
fn mark(operations: &[Operation]) -> u32 {
    operations.iter().fold(0, |mark, operation| match operation {
        Operation::Command { text, .. } => crc32c::crc32c_append(mark, text),
        Operation::Check { key, version } => {
            crc32c::crc32c_append(crc32c::crc32c_append(mark, key), &version.to_le_bytes())
        }
        _ => mark,
    })
}

/// Rebuilds the original reply from the stored data.
fn repeated(operations: &[Operation], at: Position, kept: Vec<Value>, mark: &[u8]) -> Result<Written, Failure> {
    let mut kept = kept.into_iter();
    let (Some(Value::Integer(version)), Some(Value::Bytes(marked))) = (kept.next(), kept.next()) else {
        return Err(Failure::new(Code::Internal, "the stored response to the first request cannot be decoded"));
    };
    if marked != mark {
        let message =
            "this Idempotency-Key was already used for a different request: choose a new one for each request";
        return Err(Failure::bad_request(message));
    }

    let kept: Vec<Value> = kept.collect();
    let is_reply_lost_without_change = kept == [Value::Null];
    let value = kept_results(operations, kept);

    let version = version.cast_unsigned();
    let position = Position { index: items::index_of_version(version), position: (version & 0xffff) as u32, ..at };
    Ok(Written { answer: Answer { value, position, term: 0 }, is_repeated: true, is_reply_lost_without_change })
}

/// The results of the first request, from what the group has `kept` behind its version and mark.
fn kept_results(operations: &[Operation], kept: Vec<Value>) -> Vec<OperationResult> {
    if let [Value::Integer(failed_check), Value::Integer(found)] = kept[..] {
        let mut results = vec![OperationResult::NotApplied; operations.len()];
        if let Some(result) = results.get_mut(failed_check as usize) {
            *result = OperationResult::ComparedVersion { swapped: false, version: found.cast_unsigned() };
        }
        return results;
    }

    let mut replies = kept.into_iter();
    let results = operations.iter().map(|operation| match operation {
        Operation::Check { version, .. } => OperationResult::ComparedVersion { swapped: true, version: *version },
        _ => match replies.next() {
            Some(Value::Bytes(reply)) => OperationResult::Reply(reply),
            _ => OperationResult::NotApplied, // applied, but the reply was too long to store
        },
    });
    results.collect()
}
