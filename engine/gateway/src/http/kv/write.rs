//! `PUT`, `POST` and `DELETE` of `/kv/{key}`.

use std::mem::take;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::http::header::LOCATION;
use axum::http::{HeaderValue, Method, StatusCode};
use ringraft_client::{Ttl, result_of_commands, write_as_commands};
use ringraft_net::wire::{Consistency, Operation, OperationResult, items};
use serde_json::{Map, Value};

use super::{no_result, raw_key};
use crate::commands;
use crate::errors::{Code, Failure};
use crate::http::answer::{self, HandlerResult, insert_bytes, json_ok, json_with, replayed, tagged, text_ok};
use crate::http::body::{self, BodyKind};
use crate::http::headers::{self, Condition};
use crate::http::query::{Query, decoded};
use crate::http::reply::{Reply, Stand};
use crate::once::Written;
use crate::request_head::{Head, Headers};
use crate::settings::Forwarding;
use crate::state::{GatewayState, WriteRoute};

/// Maximum time to live: a few thousand years.
const TTL_MS_MAX: u64 = 100_000_000_000_000;

/// Longest value that is echoed in a text response.
const SHOWN_BYTES_MAX: usize = 64;

/// The last segment of a path, if it is a verb for a body that has a key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Verb {
    None,
    Put,
    /// Only `POST` deletes.
    Delete {
        is_post: bool,
    },
}

impl Verb {
    fn of(raw_key: &str, method: &Method) -> Self {
        match raw_key {
            "put" => Self::Put,
            "del" => Self::Delete { is_post: method == Method::POST },
            _ => Self::None,
        }
    }
}

/// What a request asks for, and what its response shows of that.
struct WriteIntent {
    key: Vec<u8>,
    operation: Operation,
    shown: Shown<String>,
    as_json: bool,
}

/// The body of a write.
pub(super) enum Content<'a> {
    /// All of it has arrived, and is within the bound.
    Whole(&'a [u8]),
    /// It is read from the connection. The head may have declared its length.
    Unread(Body, Option<usize>),
}

/// Where a redirect leads, apart from the address of the node.
struct Location {
    scheme: &'static str,
    path_and_query: String,
}

impl Location {
    fn of(scheme: &'static str, path: &str, query: Option<&str>) -> Box<Self> {
        let path_and_query = query.map_or_else(|| path.to_owned(), |query| [path, "?", query].concat());
        Box::new(Self { scheme, path_and_query })
    }
}

/// A write of one key whose head is parsed.
pub(super) struct KeyWrite {
    state: GatewayState,
    path_key: Vec<u8>,
    verb: Verb,
    condition: Condition,
    as_json: bool,
    ttl: Option<Ttl>,
    /// The idempotency key, if any.
    once: Option<Vec<u8>>,
    time_left: Duration,
    /// `Some` if the request may be redirected.
    location: Option<Box<Location>>,
    /// `None` for `DELETE`.
    kind: Option<BodyKind>,
}

impl KeyWrite {
    pub(super) fn of(
        state: GatewayState,
        scheme: &'static str,
        head: &Head<'_, impl Headers>,
    ) -> Result<Self, Failure> {
        const KNOWN: [&str; 3] = ["timeout_ms", "ttl_ms", "keep_ttl"];
        let (raw, headers) = (raw_key(head.path), head.headers);
        let is_delete = head.method == Method::DELETE;

        let query = Query::parse(head.query, if is_delete { &KNOWN[..1] } else { &KNOWN })?;
        let time_left = query.timeout()?.unwrap_or(state.settings().request_timeout);
        let ttl_ms = query.number("ttl_ms", 1..=TTL_MS_MAX)?;
        let ttl = commands::ttl(ttl_ms, query.switch("keep_ttl")?)?;

        let condition = Condition::of(headers)?;
        let kind = if is_delete { None } else { Some(body::kind(headers)?) };
        let once = headers::idempotency_key(headers)?;
        let verb = if kind == Some(BodyKind::Json) { Verb::of(raw, head.method) } else { Verb::None };
        let may_redirect = match state.settings().forwarding {
            Forwarding::Always => false,
            Forwarding::ExceptVerbs => verb != Verb::None,
            Forwarding::Never => true,
        };

        Ok(Self {
            state,
            path_key: decoded(raw)?,
            verb,
            condition,
            as_json: headers::wants_json(headers),
            ttl,
            once,
            time_left,
            location: may_redirect.then(|| Location::of(scheme, head.path, head.query)),
            kind,
        })
    }

    pub(super) async fn answer(&mut self, content: &mut Content<'_>) -> HandlerResult {
        // If the path names the key, a redirect need not wait for the body.
        if self.verb == Verb::None
            && let Some(location) = self.location.take()
            && let Some(redirect) = redirect(&self.state, &self.path_key, &location, &mut self.time_left).await
        {
            return Ok(redirect);
        }

        let WriteIntent { key, operation, shown, as_json } = match (self.kind, &mut *content) {
            (None, _) => removal(take(&mut self.path_key), self.condition, self.as_json)?,
            (Some(kind), Content::Whole(bytes)) => self.intent(kind, bytes)?,
            (Some(kind), Content::Unread(body, declared_bytes)) => {
                let bytes = body::read_declared(*declared_bytes, body, self.state.settings()).await?;
                self.intent(kind, &bytes)?
            }
        };
        *content = Content::Whole(&[]);

        if let Some(location) = &self.location
            && let Some(redirect) = redirect(&self.state, &key, location, &mut self.time_left).await
        {
            return Ok(redirect);
        }
        if self.time_left.is_zero() {
            return Err(Failure::new(Code::Unavailable, "this node did not say in time who leads the key's group"));
        }

        if self.ttl.is_none() && self.once.is_none() {
            let mut asked = self.state.request(vec![operation], Consistency::Linearizable, 0, Some(self.time_left))?;
            let written = Written::first_time(asked.answer().await?);
            return respond(written, None, &key, &shown, as_json);
        }

        // Boxed, so that the future of a plain write stays small.
        let operations = write_as_commands(&operation, self.ttl).map_err(Failure::bad_request)?;
        let written = Box::pin(self.state.write(operations, self.once.as_deref(), Some(self.time_left))).await?;
        let is_repeated = written.is_repeated;
        Ok(replayed(respond(written, Some(&operation), &key, &shown, as_json)?, is_repeated))
    }

    /// What the request asks for with this body.
    fn intent(&mut self, kind: BodyKind, bytes: &[u8]) -> Result<WriteIntent, Failure> {
        let path_key = take(&mut self.path_key);
        if kind == BodyKind::Raw {
            return write(path_key, bytes.to_vec(), None, self.condition, self.as_json);
        }

        // Without a key in the body, the path is no verb after all.
        let body: body::WriteBody = body::json(bytes)?;
        let has_key = body.key.is_some() || body.key_base64.is_some();
        if !has_key && self.state.settings().forwarding == Forwarding::ExceptVerbs {
            self.location = None;
        }
        json_intent(self.verb, path_key, body, self.condition, self.as_json)
    }
}

fn json_intent(
    verb: Verb,
    path_key: Vec<u8>,
    mut body: body::WriteBody,
    condition: Condition,
    as_json: bool,
) -> Result<WriteIntent, Failure> {
    match (verb, body.take_key()?) {
        (Verb::Put, Some(key)) => write(key, body.take_value()?, body.take_expected()?, condition, true),
        (Verb::Delete { is_post: true }, Some(key)) => {
            if body.value.is_some() || body.value_base64.is_some() {
                return Err(Failure::bad_request("a delete takes no value"));
            }
            if body.expected.is_some() || body.expected_base64.is_some() {
                let message = "a delete takes no \"expected\": name the version it must have with If-Match";
                return Err(Failure::bad_request(message));
            }
            removal(key, condition, true)
        }
        (_, Some(key)) if key != path_key => {
            Err(Failure::bad_request("the key in the body is not the one in the path; leave it out"))
        }
        (_, _) => write(path_key, body.take_value()?, body.take_expected()?, condition, as_json),
    }
}

fn write(
    key: Vec<u8>,
    value: Vec<u8>,
    expected: Option<Option<Vec<u8>>>,
    condition: Condition,
    as_json: bool,
) -> Result<WriteIntent, Failure> {
    let shown = Shown::of(&value);
    let owned = key.clone();
    let operation = match (expected, condition) {
        (None, Condition::Any) => Operation::Put { key: owned, value },
        (None, Condition::Version(version)) => Operation::CompareVersion { key: owned, version, value: Some(value) },
        (Some(expected), Condition::Any) => Operation::CompareAndSet { key: owned, expected, value },
        (Some(_), Condition::Version(_)) => {
            return Err(Failure::bad_request("\"expected\" and If-Match or If-None-Match exclude each other"));
        }
    };
    Ok(WriteIntent { key, operation, shown, as_json })
}

fn removal(key: Vec<u8>, condition: Condition, as_json: bool) -> Result<WriteIntent, Failure> {
    let owned = key.clone();
    let operation = match condition {
        Condition::Any => Operation::Delete { key: owned },
        Condition::Version(0) => return Err(Failure::bad_request("a delete cannot require that the key is absent")),
        Condition::Version(version) => Operation::CompareVersion { key: owned, version, value: None },
    };
    Ok(WriteIntent { key, operation, shown: Shown::Length(0), as_json })
}

/// The response to a write of `key`. `as_commands` is that write, if it was sent as commands.
fn respond(
    written: Written,
    as_commands: Option<&Operation>,
    key: &[u8],
    shown: &Shown<String>,
    as_json: bool,
) -> HandlerResult {
    let Written { answer, is_reply_lost_without_change, .. } = written;
    let stand = Stand { position: answer.position, term: answer.term };
    let result = match as_commands {
        Some(operation) => result_of_commands(operation, &answer.value).map_err(Failure::bad_request)?,
        None => answer.value.into_iter().next().ok_or_else(no_result)?,
    };
    let written = items::version_at(answer.position.index, answer.position.position);
    let object = || {
        let mut body = Map::new();
        insert_bytes(&mut body, "key", key);
        stand.insert(&mut body);
        body
    };

    // Only a comparison with a value has a long reply: the value that it has found.
    if is_reply_lost_without_change {
        return Ok(stand.mark(precondition_failed(object(), "the value was not the expected one")));
    }

    // A deleted key has no version.
    let (version, detail) = match result {
        OperationResult::Put { replaced } => (Some(written), Some(("replaced", replaced))),
        OperationResult::Compared { swapped: true, .. } => (Some(written), None),
        OperationResult::Compared { current, .. } => {
            return Ok(stand.mark(unexpected_value(object(), current.as_deref())));
        }
        OperationResult::ComparedVersion { swapped: false, version } => {
            return Ok(stand.mark(unexpected_version(object(), version)));
        }
        OperationResult::ComparedVersion { version, .. } => ((version > 0).then_some(version), None),
        OperationResult::Deleted { existed } => (None, Some(("existed", existed))),
        other => return Err(Failure::new(Code::Internal, format!("unexpected result from the node: {other:?}"))),
    };
    let response = match (version, detail) {
        _ if as_json => {
            let mut body = object();
            body.extend(detail.map(|(name, value)| (name.into(), value.into())));
            body.extend(version.map(|version| ("version".into(), version.into())));
            json_ok(&Value::Object(body))
        }
        (Some(_), _) => text_ok(set_line(key, shown, stand)),
        (None, Some((_, false))) => text_ok(String::from("✓ Key was not there")),
        (None, _) => text_ok(String::from("✓ Key deleted")),
    };
    let response = stand.mark(response);
    Ok(match version {
        Some(version) => tagged(response, version),
        None => response,
    })
}

fn set_line(key: &[u8], shown: &Shown<String>, stand: Stand) -> String {
    let (index, term) = (stand.position.index, stand.term);
    let mut line = String::with_capacity(4 * SHOWN_BYTES_MAX);
    line.push_str("✓ Committed SET ");
    Shown::<&str>::of(key).append_to(&mut line);
    line.push_str(" = ");
    shown.append_to(&mut line);
    line.extend([" (index: ", itoa::Buffer::new().format(index), ", term: ", itoa::Buffer::new().format(term), ")"]);
    line
}

fn unexpected_value(mut body: Map<String, Value>, current: Option<&[u8]>) -> Reply {
    match current {
        Some(current) => insert_bytes(&mut body, "current", current),
        None => _ = body.insert("current".into(), Value::Null),
    }
    precondition_failed(body, "the value is not the expected one")
}

fn unexpected_version(mut body: Map<String, Value>, version: u64) -> Reply {
    body.insert("version".into(), version.into());
    let response = precondition_failed(body, "the version is not the expected one");
    if version == 0 { response } else { tagged(response, version) }
}

fn precondition_failed(mut body: Map<String, Value>, message: &str) -> Reply {
    let failure = Failure::new(Code::PreconditionFailed, message);
    body.extend(answer::object(failure.body()));
    json_with(StatusCode::PRECONDITION_FAILED, &Value::Object(body))
}

/// A redirect to the leader, if that is another node with a known address. The lookup time is deducted from `time_left`.
async fn redirect(
    state: &GatewayState,
    key: &[u8],
    Location { scheme, path_and_query }: &Location,
    time_left: &mut Duration,
) -> Option<Reply> {
    if state.writes_here(key) {
        return None;
    }
    let asked = Instant::now();
    let route = Box::pin(state.place_of(key, *time_left)).await;
    *time_left = time_left.saturating_sub(asked.elapsed());
    let WriteRoute::Elsewhere { group, leader, http: Some(address), .. } = route else { return None };
    let location = HeaderValue::try_from(format!("{scheme}://{address}{path_and_query}")).ok()?;
    let message = format!("node {} does not lead group {group}: node {leader} does", state.settings().node);
    let mut body = answer::object(Failure { leader: Some(leader), ..Failure::new(Code::NotLeader, message) }.body());
    body.insert("leaderAddr".into(), address.into());
    body.insert("group".into(), group.into());
    let mut response = json_with(Code::NotLeader.status(), &Value::Object(body));
    response.other_headers.push((LOCATION, location));
    Some(response)
}

/// Bytes as a text response shows them.
enum Shown<T> {
    Text(T),
    Length(usize),
}

impl<'a, T: From<&'a str>> Shown<T> {
    fn of(bytes: &'a [u8]) -> Self {
        match (bytes.len() <= SHOWN_BYTES_MAX).then(|| std::str::from_utf8(bytes)) {
            Some(Ok(text)) if !text.chars().any(char::is_control) => Self::Text(text.into()),
            _ => Self::Length(bytes.len()),
        }
    }
}

impl<T: AsRef<str>> Shown<T> {
    fn append_to(&self, line: &mut String) {
        match self {
            Self::Text(text) => line.push_str(text.as_ref()),
            Self::Length(bytes) => line.extend(["(", itoa::Buffer::new().format(*bytes), " bytes)"]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Fake, run};

    fn intended(raw: &str, method: &Method, text: &str) -> Result<Operation, Failure> {
        let body = body::json(text.as_bytes())?;
        let intent = json_intent(Verb::of(raw, method), decoded(raw)?, body, Condition::Any, false)?;
        Ok(intent.operation)
    }

    fn put(key: &str, value: &str) -> Result<Operation, Failure> {
        Ok(Operation::Put { key: key.into(), value: value.into() })
    }

    #[test]
    fn a_key_in_the_body_makes_the_path_a_verb() {
        assert_eq!(intended("put", &Method::PUT, r#"{"key":"k","value":"v"}"#), put("k", "v"));
        assert_eq!(intended("put", &Method::PUT, r#"{"value":"v"}"#), put("put", "v"));
        assert_eq!(intended("del", &Method::POST, r#"{"key":"k"}"#), Ok(Operation::Delete { key: b"k".to_vec() }));
        assert_eq!(intended("del", &Method::POST, r#"{"value":"v"}"#), put("del", "v"));
        assert_eq!(intended("get", &Method::POST, r#"{"value":"v"}"#), put("get", "v"));
        assert_eq!(intended("a%2Fb", &Method::PUT, r#"{"value":"v"}"#), put("a/b", "v"));
        assert_eq!(intended("a", &Method::PUT, r#"{"key":"a","value":"v"}"#), put("a", "v"));
        for (raw, method, text) in [
            ("a", &Method::PUT, r#"{"key":"b","value":"v"}"#),
            ("del", &Method::PUT, r#"{"key":"k"}"#),
            ("del", &Method::POST, r#"{"key":"k","value":"v"}"#),
            ("del", &Method::POST, r#"{"key":"k","expected":"v"}"#),
            ("del", &Method::POST, r#"{"key":"k","expected":null}"#),
            ("del", &Method::POST, r#"{"key":"k","expectedBase64":"AA=="}"#),
            ("del", &Method::POST, "{}"),
            ("put", &Method::PUT, r#"{"key":"k"}"#),
        ] {
            assert_eq!(intended(raw, method, text).unwrap_err().code, Code::BadRequest, "{raw} {text}");
        }
    }

    #[test]
    fn what_is_too_large_for_the_cluster_is_refused_unsent() {
        run(async {
            let fake = Fake::start().await;
            let state = fake.state(|settings| settings.request_bytes_max = 70 << 10);
            let request = axum::http::Request::put("/kv/k").header("content-type", "text/plain").body(()).unwrap();
            let mut write = KeyWrite::of(state, "http", &Head::of(&request)).unwrap();
            let refused = write.answer(&mut Content::Whole(&vec![b'v'; 70 << 10])).await.unwrap_err();
            assert_eq!((refused.code, fake.script().requests), (Code::TooLarge, 0));
        });
    }

    #[test]
    fn conditions_become_comparisons() {
        let operation = |expected, condition| write(b"k".to_vec(), b"v".to_vec(), expected, condition, true);
        let by_version = operation(None, Condition::Version(7)).unwrap().operation;
        assert_eq!(
            by_version,
            Operation::CompareVersion { key: b"k".to_vec(), version: 7, value: Some(b"v".to_vec()) }
        );
        let by_value = operation(Some(None), Condition::Any).unwrap().operation;
        let (key, value) = (b"k".to_vec(), b"v".to_vec());
        assert_eq!(by_value, Operation::CompareAndSet { key, expected: None, value });
        assert!(operation(Some(None), Condition::Version(7)).is_err());
        assert!(removal(b"k".to_vec(), Condition::Version(0), true).is_err());
    }

    #[test]
    fn lines_of_text_are_short_and_printable() {
        let shown = |bytes: &[u8]| {
            let mut line = String::new();
            Shown::<&str>::of(bytes).append_to(&mut line);
            line
        };
        assert_eq!(
            (shown(b"john_doe"), shown(b"\xff"), shown(b"a\nb")),
            ("john_doe".into(), "(1 bytes)".into(), "(3 bytes)".into())
        );
        assert_eq!(shown(&[b'x'; 65]), "(65 bytes)");
    }
}
