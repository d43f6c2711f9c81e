//! `POST /batch`: many puts, gets and deletes in one request.
//!
//! Each group's operations form one atomic request, and the groups' requests run concurrently. A batch is never
//! redirected, because its groups may have different leaders.
//!
//! Invariant: there is one result per operation, in request order. It says whether the operation was applied, was not,
//! or may have been.

use std::collections::BTreeMap;

use axum::body::Body;
use axum::http::{Request, StatusCode};
use axum::response::{IntoResponse, Response};
use ringraft_net::slots;
use ringraft_net::wire::{Operation, OperationResult};
use serde::ser::SerializeMap;
use serde::{Deserialize, Serialize, Serializer};
use tokio::task::JoinSet;

use super::answer::{json_with, write_bytes};
use super::body::{self, bytes_of};
use super::headers;
use super::query::Query;
use super::reply::Stand;
use crate::auth::callers::CallerState;
use crate::errors::{Code, Failure};
use crate::limits::answers::Again;

/// Maximum operations in one batch.
const OPERATIONS_MAX: usize = 10_000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "struct Batch")]
struct BatchBody {
    operations: Vec<BatchItem>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", expecting = "struct Member")]
struct BatchItem {
    op: Verb,
    #[serde(default, deserialize_with = "body::some")]
    key: Option<String>,
    #[serde(default, deserialize_with = "body::some")]
    key_base64: Option<String>,
    #[serde(default, deserialize_with = "body::some")]
    value: Option<String>,
    #[serde(default, deserialize_with = "body::some")]
    value_base64: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Verb {
    Put,
    Get,
    Delete,
}

impl BatchItem {
    fn into_operation(self) -> Result<Operation, Failure> {
        let key = bytes_of("key", self.key, self.key_base64)?;
        let key = key.ok_or_else(|| Failure::bad_request("an operation has no \"key\""))?;
        let value = bytes_of("value", self.value, self.value_base64)?;
        match (self.op, value) {
            (Verb::Put, Some(value)) => Ok(Operation::Put { key, value }),
            (Verb::Put, None) => Err(Failure::bad_request("a put has no \"value\"")),
            (Verb::Get, None) => Ok(Operation::Get { key }),
            (Verb::Delete, None) => Ok(Operation::Delete { key }),
            (Verb::Get | Verb::Delete, Some(_)) => Err(Failure::bad_request("only a put has a \"value\"")),
        }
    }
}

/// The indexes of a batch's operations, by group.
type Parts = BTreeMap<u32, Vec<usize>>;

pub(super) async fn batch(CallerState(state): CallerState, request: Request<Body>) -> Result<Response, Failure> {
    let query = Query::of(request.uri(), &["consistency", "max_staleness_ms", "timeout_ms"])?;
    let ((consistency, staleness), timeout) = (query.freshness()?, query.timeout()?);
    let (head, body) = request.into_parts();
    headers::refuse_conditions(&head.headers)?;
    if headers::idempotency_key(&head.headers)?.is_some() {
        return Err(Failure::bad_request("a batch is not atomic: send requests with an Idempotency-Key to /commands"));
    }
    let bytes = body::read(&head.headers, body, state.settings()).await?;
    let batch: BatchBody = body::object_of(&head.headers, &bytes)?;
    if batch.operations.is_empty() || batch.operations.len() > OPERATIONS_MAX {
        return Err(Failure::bad_request(format!("a batch has 1 to {OPERATIONS_MAX} operations")));
    }
    let operations: Vec<_> = batch.operations.into_iter().map(BatchItem::into_operation).collect::<Result<_, _>>()?;
    state.check_operations(&operations)?;
    let groups = state.groups().await?;
    let mut parts = Parts::new();
    for (offset, operation) in operations.iter().enumerate() {
        let key = operation.as_operation_ref().key().unwrap_or_default();
        parts.entry(slots::group_of_key(key, groups)).or_default().push(offset);
    }
    let mut asked = JoinSet::new();
    for (group, offsets) in parts {
        let state = state.clone();
        let part: Vec<_> = offsets.iter().map(|offset| operations[*offset].clone()).collect();
        asked.spawn(async move {
            let answered = match state.request(part, consistency, staleness, timeout) {
                Ok(mut asked) => asked.answer().await.map_err(Failure::from),
                Err(refusal) => Err(refusal),
            };
            (group, offsets, answered)
        });
    }
    let mut results: Vec<_> = operations.iter().map(ItemResult::unanswered).collect();
    let mut failures = Vec::new();
    let mut space = state.settings().body_bytes_max;
    while let Some(answered) = asked.join_next().await {
        let (group, offsets, answered) = answered.map_err(|error| Failure::new(Code::Internal, error.to_string()))?;
        let reported: GroupResult = answered.map(|answer| {
            debug_assert_eq!(answer.position.group, group);
            (Stand { position: answer.position, term: answer.term }, answer.value)
        });
        failures.extend(reported.as_ref().err().cloned());
        failures.extend(fill(&mut results, &offsets, reported, &mut space));
    }
    let none_done = results.iter().all(|result| result.done.is_none());
    let body = BatchResults { results };
    let reply = match most_significant(&failures).filter(|_| none_done) {
        Some(failure) => failure.mark(json_with(failure.status(), &body)),
        None => json_with(status_of(&failures, none_done), &body),
    };
    let mut response = reply.into_response();
    if operations.iter().all(|operation| matches!(operation, Operation::Get { .. })) {
        response.extensions_mut().insert(Box::new(Again { head, body: bytes }));
    }
    Ok(response)
}

type GroupResult = Result<(Stand, Vec<OperationResult>), Failure>;

#[derive(Serialize)]
struct BatchResults<'a> {
    results: Vec<ItemResult<'a>>,
}

/// What the response says about one operation.
struct ItemResult<'a> {
    key: &'a [u8],
    /// `None` if its group has not answered.
    stand: Option<Stand>,
    done: Option<OperationResult>,
    /// Why it is not `done`, if that is known.
    failure: Option<Box<Failure>>,
}

impl<'a> ItemResult<'a> {
    fn unanswered(operation: &'a Operation) -> Self {
        Self { key: operation.as_operation_ref().key().unwrap_or_default(), stand: None, done: None, failure: None }
    }
}

impl Serialize for ItemResult<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut object = serializer.serialize_map(None)?;
        match (&self.done, &self.failure) {
            (Some(OperationResult::Put { .. }), _) => {}
            (Some(OperationResult::Deleted { existed }), _) => object.serialize_entry("existed", existed)?,
            (Some(OperationResult::Value(value)), _) => object.serialize_entry("found", &value.is_some())?,
            (None, Some(failure)) => object.serialize_entry("error", &failure.body())?,
            _ => object
                .serialize_entry("error", &Failure::new(Code::Internal, "unexpected result from the node").body())?,
        }

        if let Some(stand) = self.stand {
            object.serialize_entry("group", &stand.position.group)?;
            object.serialize_entry("index", &stand.position.index)?;
        }
        write_bytes(&mut object, "key", self.key)?;
        if let Some(OperationResult::Put { replaced }) = &self.done {
            object.serialize_entry("replaced", replaced)?;
        }
        if let Some(stand) = self.stand {
            object.serialize_entry("term", &stand.term)?;
        }
        if let Some(OperationResult::Value(Some(value))) = &self.done {
            write_bytes(&mut object, "value", value)?;
        }
        object.end()
    }
}

/// Stores one group's results at their indexes in the batch. Returns a failure if their values exceed `space`.
fn fill(
    results: &mut [ItemResult<'_>],
    offsets: &[usize],
    reported: GroupResult,
    space: &mut usize,
) -> Option<Failure> {
    let (stand, all_done) = match reported {
        Ok(answer) => answer,
        Err(failure) => {
            for offset in offsets {
                results[*offset].failure = Some(Box::new(failure.clone()));
            }
            return None;
        }
    };

    let mut failed = None;
    for (offset, done) in offsets.iter().zip(all_done) {
        let result = &mut results[*offset];
        result.stand = Some(stand);
        match space.checked_sub(value_bytes(&done)) {
            Some(left) => {
                *space = left;
                result.done = Some(done);
            }
            None => result.failure = Some(Box::new(failed.get_or_insert_with(no_space).clone())),
        }
    }
    failed
}

fn value_bytes(result: &OperationResult) -> usize {
    if let OperationResult::Value(Some(value)) = result { value.len() } else { 0 }
}

fn no_space() -> Failure {
    let message = "the values that the batch reads are longer than a body may be: read fewer keys at once";
    Failure::new(Code::TooLarge, message)
}

/// Picks the failure to report when no part of a batch is known to have succeeded. An unknown outcome ranks first, so
/// that the batch never looks safe to retry. Permanent errors come next, then the longest-lasting temporary ones.
fn most_significant(failures: &[Failure]) -> Option<&Failure> {
    let rank = |failure: &&Failure| match failure.code {
        Code::OutcomeUnknown => 0,
        Code::Internal => 1,
        Code::TooLarge => 2,
        code if !code.is_retryable() => 3,
        Code::Overloaded => 5,
        _ => 4,
    };
    failures.iter().min_by_key(|failure| (rank(failure), failure.code.name()))
}

/// 200 if everything succeeded; otherwise each result carries its own outcome.
///
/// A part that has failed gets no 207, which `curl --fail` takes for a success, and no 5xx, after which clients repeat
/// the whole batch.
fn status_of(failures: &[Failure], none_done: bool) -> StatusCode {
    match failures {
        [] if none_done => StatusCode::INTERNAL_SERVER_ERROR,
        [] => StatusCode::OK,
        [..] => StatusCode::FAILED_DEPENDENCY,
    }
}

#[cfg(test)]
mod tests {
    use axum::http::header::RETRY_AFTER;
    use serde_json::{Value, json};

    use super::*;
    use crate::fake::{Fake, run};

    fn operations(text: &str) -> Result<Vec<Operation>, Failure> {
        let batch: BatchBody = body::json(text.as_bytes())?;
        batch.operations.into_iter().map(BatchItem::into_operation).collect()
    }

    #[test]
    fn batches_are_read_strictly() {
        let text = r#"{"operations":[{"op":"put","key":"a","value":"1"},{"op":"get","keyBase64":"/w=="},
                                     {"op":"delete","key":"b"}]}"#;
        let expected = [
            Operation::Put { key: b"a".to_vec(), value: b"1".to_vec() },
            Operation::Get { key: vec![255] },
            Operation::Delete { key: b"b".to_vec() },
        ];
        assert_eq!(operations(text).unwrap(), expected);
        for member in [
            r#"{"op":"put","key":"a"}"#,
            r#"{"op":"put","value":"a"}"#,
            r#"{"op":"get","key":"a","value":"1"}"#,
            r#"{"op":"cas","key":"a"}"#,
            r#"{"key":"a"}"#,
            r#"{"op":"get","key":"a","ttl":1}"#,
        ] {
            assert!(operations(&format!("{{\"operations\":[{member}]}}")).is_err(), "{member}");
        }
    }

    #[test]
    fn a_part_too_large_for_its_group_is_refused_unsent() {
        run(async {
            let fake = Fake::start().await;
            let state = fake.state(|settings| settings.request_bytes_max = 70 << 10);
            let put = json!({ "op": "put", "key": "k", "value": "v".repeat(36 << 10) });
            let body = json!({ "operations": [put, put] }).to_string();
            let request = Request::post("/batch").body(body.into()).unwrap();
            let response = batch(CallerState(state), request).await.unwrap();
            assert_eq!((response.status(), fake.script().requests), (StatusCode::PAYLOAD_TOO_LARGE, 0));
        });
    }

    #[test]
    fn values_beyond_the_bound_of_an_answer_are_left_out_and_said_to_be() {
        let value = |bytes| OperationResult::Value(Some(vec![b'v'; bytes]));
        let stand = Stand { position: ringraft_net::wire::Position { group: 0, index: 1, position: 0 }, term: 1 };
        let operations = vec![Operation::Get { key: b"k".to_vec() }; 3];
        let (mut results, mut space) = (Vec::from_iter(operations.iter().map(ItemResult::unanswered)), 100);
        let reported = Ok((stand, vec![value(60), value(60), value(40)]));
        let failure = fill(&mut results, &[0, 1, 2], reported, &mut space).unwrap();
        assert_eq!((failure.code, space), (Code::TooLarge, 0));
        let has = |member: &str| results.iter().map(|result| json!(result).get(member).is_some()).collect::<Vec<_>>();
        assert_eq!((has("value"), has("error")), (vec![true, false, true], vec![false, true, false]));
        assert_eq!(status_of(&[failure], false), StatusCode::FAILED_DEPENDENCY);
    }

    #[test]
    fn each_kind_of_result_has_its_members() {
        let stand = Stand { position: ringraft_net::wire::Position { group: 2, index: 7, position: 0 }, term: 3 };
        let operations = vec![Operation::Get { key: b"\"k".to_vec() }; 5];
        let mut results = Vec::from_iter(operations.iter().map(ItemResult::unanswered));
        let done = vec![
            OperationResult::Put { replaced: true },
            OperationResult::Deleted { existed: false },
            OperationResult::Value(Some(vec![255])),
            OperationResult::Value(None),
        ];
        fill(&mut results, &[0, 1, 2, 3], Ok((stand, done)), &mut 100);
        fill(&mut results, &[4], Err(Failure::new(Code::Unavailable, "why")), &mut 100);

        let expected = [
            r#"{"group":2,"index":7,"key":"\"k","replaced":true,"term":3}"#,
            r#"{"existed":false,"group":2,"index":7,"key":"\"k","term":3}"#,
            r#"{"found":true,"group":2,"index":7,"key":"\"k","term":3,"valueBase64":"/w=="}"#,
            r#"{"found":false,"group":2,"index":7,"key":"\"k","term":3}"#,
            r#"{"error":{"code":"unavailable","message":"why","retryable":true},"key":"\"k"}"#,
        ];
        assert_eq!(serde_json::to_string(&results).unwrap(), format!("[{}]", expected.join(",")));
    }

    #[test]
    fn the_status_says_how_much_was_done() {
        let failures = [Failure::new(Code::OutcomeUnknown, "lost")];
        assert_eq!(status_of(&[], false), StatusCode::OK);
        assert_eq!(status_of(&[], true), StatusCode::INTERNAL_SERVER_ERROR);
        assert_eq!(status_of(&failures, false), StatusCode::FAILED_DEPENDENCY);
        assert_eq!(most_significant(&[]), None);
    }

    #[test]
    fn of_several_failures_the_same_one_is_reported_whichever_came_first() {
        let reported = |codes: &[Code]| {
            let failures: Vec<_> = codes.iter().map(|code| Failure::new(*code, "why")).collect();
            most_significant(&failures).map(|failure| failure.code)
        };
        for (codes, expected) in [
            ([Code::Overloaded, Code::OutcomeUnknown, Code::Unavailable], Code::OutcomeUnknown),
            ([Code::TooLarge, Code::BadRequest, Code::OutcomeUnknown], Code::OutcomeUnknown),
            ([Code::Overloaded, Code::TooLarge, Code::Unavailable], Code::TooLarge),
            ([Code::Overloaded, Code::BadRequest, Code::Unavailable], Code::BadRequest),
            ([Code::Overloaded, Code::Unavailable, Code::Overloaded], Code::Unavailable),
        ] {
            let [a, b, c] = codes;
            for turned in [[a, b, c], [b, c, a], [c, a, b], [c, b, a]] {
                assert_eq!(reported(&turned), Some(expected), "{turned:?}");
            }
        }
    }

    #[test]
    fn what_may_be_sent_again_later_says_when() {
        for (code, reported) in [(Code::Unavailable, true), (Code::Overloaded, true), (Code::OutcomeUnknown, false)] {
            let response = Failure::new(code, "why").mark(json_with(code.status(), &Value::Null)).into_response();
            assert_eq!(response.headers().contains_key(RETRY_AFTER), reported, "{code:?}");
        }
    }
}
