//! Batches: splits the items by group, sends one request per group, and returns results in item order.
//!
//! Invariants: the items of one group are applied atomically; every item gets a result or an error, whatever happens in
//! other groups; a batch has at most [`ITEMS_MAX`] items.

use std::collections::BTreeMap;

use prost::Message;
use ringraft_net::limits::OPERATIONS_MAX;
use ringraft_net::slots;
use ringraft_net::wire::{Operation, OperationResult};
use tokio::task::JoinSet;
use tonic::Status;

use super::ANSWER_BYTES_MAX;
use super::call::{CallContext, Freshness, unexpected, version};
use super::proto::kv::{
    DeleteResponse, GetResponse, ItemError, KeyValue, Position, PutResponse, delete_batch_response, get_batch_response,
    put_batch_response,
};
use super::range::field_bytes;
use super::status::{self, Problem};
use crate::errors::{Code, Failure};

/// Maximum items in a batch. They must fit in one request, since all may belong to one group.
const ITEMS_MAX: usize = OPERATIONS_MAX;

type ItemOutcome = Result<(Position, OperationResult), ItemError>;

/// Several puts.
pub(super) async fn put(call: &CallContext, items: Vec<KeyValue>) -> Result<Vec<put_batch_response::Item>, Status> {
    use put_batch_response::{Item, item::Result as Answer};
    let operations = items.into_iter().map(|KeyValue { key, value }| Operation::Put { key, value }).collect();
    let item = |outcome: ItemOutcome| {
        let result = match outcome {
            Ok((position, OperationResult::Put { replaced })) => {
                let version = version(&position);
                Answer::Done(PutResponse { position: Some(position), replaced, version })
            }
            Ok((_, other)) => Answer::Error(strange(&other)),
            Err(error) => Answer::Error(error),
        };
        Item { result: Some(result) }
    };
    Ok(run(call, operations, Freshness::default()).await?.into_iter().map(item).collect())
}

/// Several gets.
pub(super) async fn get(
    call: &CallContext,
    keys: Vec<Vec<u8>>,
    freshness: Freshness,
) -> Result<Vec<get_batch_response::Item>, Status> {
    use get_batch_response::{Item, item::Result as Answer};
    let operations = keys.into_iter().map(|key| Operation::Get { key }).collect();
    let item = |outcome: ItemOutcome| {
        let result = match outcome {
            Ok((position, OperationResult::Value(value))) => {
                let (found, value) = (value.is_some(), value.unwrap_or_default());
                Answer::Done(GetResponse { position: Some(position), found, value, version: 0 })
            }
            Ok((_, other)) => Answer::Error(strange(&other)),
            Err(error) => Answer::Error(error),
        };
        Item { result: Some(result) }
    };
    Ok(fitting(run(call, operations, freshness).await?.into_iter().map(item).collect()))
}

/// Replaces the items that do not fit in the response with errors.
fn fitting(mut items: Vec<get_batch_response::Item>) -> Vec<get_batch_response::Item> {
    use get_batch_response::{Item, item::Result as Answer};
    let message = format!("the answer would be longer than {ANSWER_BYTES_MAX} bytes: ask for fewer keys at once");
    let error = Problem::from(Failure::new(Code::TooLarge, message));
    let error = Item { result: Some(Answer::Error(item_error(&error))) };
    // Reserve space for every item to become an error.
    let mut space = ANSWER_BYTES_MAX - items.len() * field_bytes(error.encoded_len());
    for item in &mut items {
        match space.checked_sub(item.encoded_len()) {
            Some(left) => space = left,
            None => *item = error.clone(),
        }
    }
    items
}

/// Several deletes.
pub(super) async fn delete(call: &CallContext, keys: Vec<Vec<u8>>) -> Result<Vec<delete_batch_response::Item>, Status> {
    use delete_batch_response::{Item, item::Result as Answer};
    let operations = keys.into_iter().map(|key| Operation::Delete { key }).collect();
    let item = |outcome: ItemOutcome| {
        let result = match outcome {
            Ok((position, OperationResult::Deleted { existed })) => {
                Answer::Done(DeleteResponse { position: Some(position), existed, current_version: 0 })
            }
            Ok((_, other)) => Answer::Error(strange(&other)),
            Err(error) => Answer::Error(error),
        };
        Item { result: Some(result) }
    };
    Ok(run(call, operations, Freshness::default()).await?.into_iter().map(item).collect())
}

/// Asks each group for its part, all at once.
async fn run(call: &CallContext, operations: Vec<Operation>, freshness: Freshness) -> Result<Vec<ItemOutcome>, Status> {
    if operations.len() > ITEMS_MAX {
        let message = format!("a batch has at most {ITEMS_MAX} items, not {}", operations.len());
        return Err(status::bad_request(message));
    }
    call.state.check_operations(&operations).map_err(status::of)?;
    let mut outcomes: Vec<Option<ItemOutcome>> = operations.iter().map(|_| None).collect();
    let mut asked = JoinSet::new();
    for (group, (offsets, part)) in split(operations, call.groups().await?) {
        let call = call.clone();
        asked.spawn(async move { (group, offsets, call.ask(part, freshness).await) });
    }
    while let Some(joined) = asked.join_next().await {
        let (group, offsets, answer) = joined.map_err(|error| Status::internal(error.to_string()))?;
        match answer {
            Ok((position, results)) => {
                for (offset, result) in offsets.into_iter().zip(results) {
                    outcomes[offset] = Some(Ok((position, result)));
                }
            }
            Err(error) => {
                let error = item_error(&error.in_group(group, None));
                offsets.into_iter().for_each(|offset| outcomes[offset] = Some(Err(error.clone())));
            }
        }
    }
    let missing = || Err(strange(&OperationResult::NotApplied));
    Ok(outcomes.into_iter().map(|outcome| outcome.unwrap_or_else(missing)).collect())
}

/// One group's share of a batch: the item indexes and their operations.
type GroupPart = (Vec<usize>, Vec<Operation>);

fn split(operations: Vec<Operation>, groups: u32) -> BTreeMap<u32, GroupPart> {
    let mut parts: BTreeMap<u32, GroupPart> = BTreeMap::new();
    for (offset, operation) in operations.into_iter().enumerate() {
        let key = operation.as_operation_ref().key().unwrap_or_default();
        let part = parts.entry(slots::group_of_key(key, groups)).or_default();
        part.0.push(offset);
        part.1.push(operation);
    }
    parts
}

fn item_error(problem: &Problem) -> ItemError {
    ItemError {
        reason: problem.reason.clone(),
        message: problem.message.clone(),
        retryable: problem.retryable,
        outcome_unknown: problem.outcome_unknown,
    }
}

fn strange(result: &OperationResult) -> ItemError {
    let message = unexpected(result).message().to_owned();
    ItemError { reason: "INTERNAL".to_owned(), message, retryable: false, outcome_unknown: false }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grpc::proto::kv::GetBatchResponse;

    #[test]
    fn values_that_stock_clients_would_not_take_are_reported_as_errors() {
        use get_batch_response::{Item, item::Result as Answer};
        let value = |bytes| GetResponse { found: true, value: vec![b'v'; bytes], ..GetResponse::default() };
        let items = |bytes: usize, count| vec![Item { result: Some(Answer::Done(value(bytes))) }; count];
        for (bytes, count, reported) in
            [(1 << 20, 5, 3), (1 << 20, 3, 3), (10, ITEMS_MAX, ITEMS_MAX), (8 << 10, 1_000, 480)]
        {
            let items = fitting(items(bytes, count));
            let done = items.iter().filter(|item| matches!(item.result, Some(Answer::Done(_)))).count();
            assert!((reported..reported + 25).contains(&done) && items.len() == count, "{bytes} {count}: {done}");
            assert!(GetBatchResponse { items }.encoded_len() <= ANSWER_BYTES_MAX);
        }
    }

    #[test]
    fn items_keep_their_order() {
        let keys: Vec<Vec<u8>> = (0..100_u32).map(|number| format!("key-{number}").into_bytes()).collect();
        let parts = split(keys.iter().map(|key| Operation::Get { key: key.clone() }).collect(), 4);
        assert_eq!(parts.len(), 4);
        let mut seen = Vec::new();
        for (group, (offsets, operations)) in parts {
            assert_eq!(offsets.len(), operations.len());
            for (offset, operation) in offsets.into_iter().zip(operations) {
                assert_eq!(operation, Operation::Get { key: keys[offset].clone() });
                assert_eq!(slots::group_of_key(&keys[offset], 4), group);
                seen.push(offset);
            }
        }
        seen.sort_unstable();
        assert_eq!(seen, (0..100).collect::<Vec<_>>());
    }
}
