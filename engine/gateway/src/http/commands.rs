//! `POST /commands`: commands of the Redis protocol about keys of one group, executed together.
//!
//! ```text
//!   {"checks": [{"key": "stock", "version": 65536}], "commands": [["DECRBY", "stock", 3], ["APPEND", "log", "sold;"]]}
//!   {"results": [39, 5], "version": 458752, "group": 0, "index": 7, "term": 1}
//! ```
//! Invariant: `200` means that every command has succeeded. The answer is `424` if only some have, `422` if none has, and
//! `412` if a version check has failed, so that none was executed.

use axum::body::Body;
use axum::http::{Request, StatusCode};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ringraft_net::redis::Value as Reply;
use ringraft_net::wire::{Operation, OperationResult, items};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::answer::{self, HandlerResult, insert_bytes, json_with, replayed};
use super::body::{self, bytes_of};
use super::headers;
use super::query::Query;
use super::reply::Stand;
use crate::auth::callers::CallerState;
use crate::commands::{Success, command, writes};
use crate::errors::{Code, Failure};
use crate::once::Written;

/// Replaces a replayed reply that was too long to keep.
const TOO_LONG: &str = "ERR the command was done before, and its answer was too long to be kept";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Wanted {
    #[serde(default)]
    checks: Vec<Check>,
    commands: Vec<Vec<Value>>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Check {
    #[serde(default, deserialize_with = "body::some")]
    key: Option<String>,
    #[serde(default, deserialize_with = "body::some")]
    key_base64: Option<String>,
    /// 0: the key must be absent.
    version: u64,
}

/// A word of a command: text, a whole number, or any bytes in base64.
fn word(value: Value) -> Result<Vec<u8>, Failure> {
    match value {
        Value::String(text) => Ok(text.into_bytes()),
        Value::Number(number) if number.is_i64() => Ok(number.to_string().into_bytes()),
        Value::Object(object) if object.len() == 1 && object.get("base64").is_some_and(Value::is_string) => {
            let text = object.get("base64").and_then(Value::as_str).unwrap_or_default();
            STANDARD
                .decode(text)
                .map_err(|error| Failure::bad_request(format!("invalid base64 in an argument: {error}")))
        }
        other => Err(Failure::bad_request(format!(
            "invalid argument {other}: expected a string, an integer, or {{\"base64\": ...}}"
        ))),
    }
}

impl Wanted {
    fn into_operations(self) -> Result<Vec<Operation>, Failure> {
        if self.commands.is_empty() {
            return Err(Failure::bad_request("\"commands\" is empty"));
        }
        let checks = self.checks.into_iter().map(|Check { key, key_base64, version }| {
            let key = bytes_of("key", key, key_base64)?;
            Ok(Operation::Check { key: key.ok_or_else(|| Failure::bad_request("a check has no \"key\""))?, version })
        });
        let commands = (1..).zip(self.commands).map(|(position, words)| {
            let words: Vec<Vec<u8>> = words.into_iter().map(word).collect::<Result<_, _>>()?;
            command(position, &words)
        });
        checks.chain(commands).collect()
    }
}

pub(super) async fn run(CallerState(state): CallerState, request: Request<Body>) -> HandlerResult {
    let timeout = Query::of(request.uri(), &["timeout_ms"])?.timeout()?;
    let (head, body) = request.into_parts();
    headers::refuse_conditions(&head.headers)?;
    let bytes = body::read(&head.headers, body, state.settings()).await?;
    let operations = body::object_of::<Wanted>(&head.headers, &bytes)?.into_operations()?;
    state.check_operations(&operations)?;
    let once = headers::idempotency_key(&head.headers)?;
    let Written { answer, is_repeated, is_reply_lost_without_change } =
        state.write(operations.clone(), once.as_deref(), timeout).await?;
    let stand = Stand { position: answer.position, term: answer.term };
    let mut body = Map::new();
    stand.insert(&mut body);
    let failed = operations.iter().zip(&answer.value).find_map(|pair| match pair {
        (Operation::Check { key, .. }, OperationResult::ComparedVersion { swapped: false, version }) => {
            Some((key, *version))
        }
        _ => None,
    });
    if let Some((key, version)) = failed {
        insert_bytes(&mut body, "key", key);
        body.insert("version".into(), version.into());
        let failure = Failure::new(Code::PreconditionFailed, "the version of a key is not the expected one");
        body.extend(answer::object(failure.body()));
        return Ok(replayed(stand.mark(json_with(StatusCode::PRECONDITION_FAILED, &Value::Object(body))), is_repeated));
    }

    let replies = answer.value.iter().filter_map(|result| match result {
        OperationResult::Reply(reply) => Some(Reply::parse(reply).map_or(Value::Null, reported)),
        OperationResult::NotApplied => Some(json!({ "error": TOO_LONG })),
        _ => None,
    });
    body.insert("results".into(), replies.collect());

    let success = Success::of(&answer.value);
    let status = match &success {
        // A reply that was too long to keep may have been an error.
        Success::All if answer.value.contains(&OperationResult::NotApplied) => StatusCode::FAILED_DEPENDENCY,
        Success::All => StatusCode::OK,
        Success::Some => StatusCode::FAILED_DEPENDENCY,
        Success::None(failure) => {
            body.extend(answer::object(failure.body()));
            failure.code.status()
        }
    };
    let may_have_changed = !matches!(success, Success::None(_)) && !is_reply_lost_without_change;
    if may_have_changed && operations.iter().any(writes) {
        let version = items::version_at(answer.position.index, answer.position.position);
        body.insert("version".into(), version.into());
    }
    Ok(replayed(stand.mark(json_with(status, &Value::Object(body))), is_repeated))
}

/// Converts a reply to JSON. An error reply becomes an object with the message.
fn reported(reply: Reply) -> Value {
    match reply {
        Reply::Null => Value::Null,
        Reply::Integer(number) => number.into(),
        Reply::Text(text) => text.into(),
        Reply::Bytes(bytes) => match String::from_utf8(bytes) {
            Ok(text) => text.into(),
            Err(error) => json!({ "base64": STANDARD.encode(error.as_bytes()) }),
        },
        Reply::Error(text) => json!({ "error": text }),
        Reply::List(list) => list.into_iter().map(reported).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operations(text: &str) -> Result<Vec<Operation>, Failure> {
        body::json::<Wanted>(text.as_bytes())?.into_operations()
    }

    #[test]
    fn commands_are_read_strictly() {
        let text =
            r#"{"checks":[{"key":"a","version":7}],"commands":[["INCRBY","a",-5],["SET",{"base64":"/w=="},"x"]]}"#;
        let expected = [
            Operation::Check { key: b"a".to_vec(), version: 7 },
            Operation::command(&[b"INCRBY", b"a", b"-5"]),
            Operation::command(&[b"SET", b"\xff", b"x"]),
        ];
        assert_eq!(operations(text).unwrap(), expected);
        for text in [
            r#"{}"#,
            r#"{"commands":[]}"#,
            r#"{"commands":["INCR"]}"#,
            r#"{"commands":[["INCR",1.5]]}"#,
            r#"{"commands":[["INCR",{"base64":"?"}]]}"#,
            r#"{"commands":[["INCR",{"base64":"YQ==","x":1}]]}"#,
            r#"{"commands":[["KEYS","*"]]}"#,
            r#"{"commands":[["INCR","a"]],"checks":[{"version":1}]}"#,
            r#"{"commands":[["INCR","a"]],"watch":[]}"#,
        ] {
            assert!(operations(text).is_err(), "{text}");
        }
    }

    #[test]
    fn replies_are_sent_as_json() {
        let list = vec![
            Reply::Null,
            Reply::Integer(-1),
            Reply::Text("OK".into()),
            Reply::Bytes(b"a".to_vec()),
            Reply::Bytes(vec![255]),
            Reply::Error("ERR no".into()),
        ];
        assert_eq!(
            reported(Reply::List(list)),
            json!([null, -1, "OK", "a", { "base64": "/w==" }, { "error": "ERR no" }])
        );
    }
}
