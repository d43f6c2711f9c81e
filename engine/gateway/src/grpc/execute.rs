//! Commands over gRPC: words to operations, replies to messages.

use ringraft_net::redis::Value;
use ringraft_net::wire::{Operation, OperationResult};
use tonic::Status;

use super::call::{CallContext, Freshness, unexpected, version};
use super::proto::kv::reply::Kind;
use super::proto::kv::{Check, Command, ExecuteRequest, ExecuteResponse, Replies, Reply};
use super::status;
use crate::commands::{Success, command};

pub(super) async fn run(
    call: &CallContext,
    ExecuteRequest { checks, commands }: ExecuteRequest,
) -> Result<ExecuteResponse, Status> {
    if commands.is_empty() {
        return Err(status::bad_request("there are no commands"));
    }
    let checks = checks.into_iter().map(|Check { key, version }| Operation::Check { key, version });
    let commands =
        (1..).zip(&commands).map(|(position, Command { words })| command(position, words).map_err(status::of));
    let operations: Vec<Operation> = checks.map(Ok).chain(commands).collect::<Result<_, _>>()?;
    let (position, results) = call.ask(operations, Freshness::default()).await?;
    let version = version(&position);
    let is_refused =
        |result: &OperationResult| matches!(result, OperationResult::ComparedVersion { swapped: false, .. });
    if results.iter().any(is_refused) {
        return Ok(ExecuteResponse { position: Some(position), applied: false, replies: Vec::new(), version: 0 });
    }

    // `applied: false` would tell the client to read the keys and try again, which does not help here.
    if let Success::None(failure) = Success::of(&results) {
        return Err(status::of(failure));
    }

    let replies = results.iter().filter(|result| !matches!(result, OperationResult::ComparedVersion { .. }));
    let replies = replies.map(|result| match result {
        OperationResult::Reply(reply) => Value::parse(reply).map(reported).ok_or_else(|| unexpected(result)),
        other => Err(unexpected(other)),
    });
    let replies = replies.collect::<Result<_, _>>()?;
    Ok(ExecuteResponse { position: Some(position), applied: true, replies, version })
}

fn reported(value: Value) -> Reply {
    let kind = match value {
        Value::Null => Kind::Nothing(true),
        Value::Integer(number) => Kind::Integer(number),
        Value::Text(text) => Kind::Text(text),
        Value::Bytes(bytes) => Kind::Bytes(bytes),
        Value::Error(text) => Kind::Error(text),
        Value::List(list) => Kind::List(Replies { replies: list.into_iter().map(reported).collect() }),
    };
    Reply { kind: Some(kind) }
}
