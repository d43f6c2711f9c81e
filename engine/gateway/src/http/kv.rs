//! `/kv/{key}`: sets, reads and removes one key, in three forms.
//!
//! ```text
//!   PUT|POST /kv/{key}   {"value": v}             GET|DELETE /kv/{key}              the key is the rest of the path
//!   PUT /kv/put          {"key": k, "value": v}   POST /kv/del {"key": k}           the key is in the body ...
//!   GET /kv/get?key=k                                                               ... or in the query
//! ```
//! If the body or query has a `key`, the last path segment is a verb. Otherwise `put`, `del` and `get` are ordinary
//! keys.
//!
//! Invariants: a write is answered after it commits, with index and term; a follower forwards a write, unless
//! [`Forwarding`] tells it to answer with `307`.

use std::fmt::Write as _;
use std::future::ready;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::State;
use axum::http::header::{CONTENT_LENGTH, LOCATION, X_CONTENT_TYPE_OPTIONS};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, Uri};
use axum::response::IntoResponse;
use ringraft_client::{Ttl, key_behind, result_of_commands, write_as_commands};
use ringraft_net::slots;
use ringraft_net::wire::items;
use ringraft_net::wire::{Operation, OperationResult};
use serde_json::{Map, Value};

use super::answer::{self, HandlerResult, Stand, insert_bytes, json_ok, json_with, replayed, tagged, text_ok};
use super::body::{self, BodyKind};
use super::headers::{self, Condition};
use super::query::{Query, decoded};
use crate::auth::callers::RequestSource;
use crate::commands;
use crate::errors::{Code, Failure};
use crate::limits::answers::Handling;
use crate::once::Written;
use crate::settings::Forwarding;
use crate::state::{GatewayState, WriteRoute};

/// The path prefix of all routes in this file.
pub(super) const PREFIX: &str = "/kv/";
/// The route pattern that matches every path under `PREFIX`.
pub(crate) const ROUTE: &str = "/kv/{*key}";

/// Maximum time to live: a few thousand years.
const TTL_MS_MAX: u64 = 100_000_000_000_000;

/// Longest value that is echoed in a text response.
const SHOWN_BYTES_MAX: usize = 64;

/// A parsed write request.
struct WriteIntent {
    key: Vec<u8>,
    operation: Operation,
    /// The value as shown in a text response.
    shown: String,
    as_json: bool,
    ttl: Option<Ttl>,
    /// The idempotency key, if any.
    once: Option<Vec<u8>>,
}

/// Whether [`answer`] can handle this request directly, bypassing the router. `HEAD` needs the router, which removes
/// the response's body.
pub(crate) fn is_direct(request: &Request<Body>) -> bool {
    !raw_key(request.uri()).is_empty()
        && matches!(*request.method(), Method::PUT | Method::POST | Method::GET | Method::DELETE)
}

pub(super) async fn routed(State(state): State<GatewayState>, request: Request<Body>) -> Response<Body> {
    answer(&state, &RequestSource::of(request.extensions()), request).await
}

/// Answers a request for one key.
pub(crate) fn answer(state: &GatewayState, source: &RequestSource, request: Request<Body>) -> Handling {
    let state = match source.authorize(state, request.extensions()) {
        Ok(state) => state,
        Err(failure) => return Box::pin(ready(failure.into_response())),
    };
    let scheme = source.scheme;
    let (head, body) = request.into_parts();
    match head.method {
        Method::PUT | Method::POST => Box::pin(async move { set(&state, scheme, &head, body).await.into_response() }),
        Method::DELETE => Box::pin(async move { remove(&state, scheme, &head).await.into_response() }),
        _ => Box::pin(async move { get(&state, &head).await.into_response() }),
    }
}

/// `PUT` and `POST`.
async fn set(state: &GatewayState, scheme: &str, head: &Parts, body: Body) -> HandlerResult {
    let Parts { uri, headers, method, .. } = head;
    let query = Query::of(uri, &["timeout_ms", "ttl_ms", "keep_ttl"])?;
    let mut time_left = query.timeout()?.unwrap_or(state.settings().request_timeout);
    let ttl_ms = query.number("ttl_ms", TTL_MS_MAX)?;
    if ttl_ms == Some(0) {
        return Err(Failure::bad_request("ttl_ms must be at least 1; without it the key stays"));
    }
    let ttl = commands::ttl(ttl_ms, query.switch("keep_ttl")?)?;
    let (condition, kind) = (Condition::of(headers)?, body::kind(headers)?);
    let once = headers::idempotency_key(headers)?;
    let raw = raw_key(uri);
    let may_be_verb = kind == BodyKind::Json && matches!(raw, "put" | "del");
    let path_key = decoded(raw)?;

    // If the path names the key, a redirect need not wait for the body.
    let forwarding = state.settings().forwarding;
    if !may_be_verb
        && forwarding == Forwarding::Never
        && let Some(redirect) = redirect(state, &path_key, scheme, uri, &mut time_left).await
    {
        return Ok(redirect);
    }

    let bytes = body::read(headers, body, state.settings()).await?;
    let mut is_verb = false;
    let intent = match kind {
        BodyKind::Raw => write(path_key, bytes.to_vec(), None, condition, headers::wants_json(headers))?,
        BodyKind::Json => {
            let body: body::WriteBody = body::json(&bytes)?;
            is_verb = may_be_verb && (body.key.is_some() || body.key_base64.is_some());
            intent(raw, path_key, body, method, headers, condition)?
        }
    };

    let may_redirect = match forwarding {
        Forwarding::Always => false,
        Forwarding::ExceptVerbs => is_verb,
        Forwarding::Never => may_be_verb,
    };
    if may_redirect && let Some(redirect) = redirect(state, &intent.key, scheme, uri, &mut time_left).await {
        return Ok(redirect);
    }
    carry_out(state, WriteIntent { ttl, once, ..intent }, time_left).await
}

/// Builds the write request from a JSON body.
fn intent(
    raw: &str,
    path_key: Vec<u8>,
    mut body: body::WriteBody,
    method: &Method,
    headers: &HeaderMap,
    condition: Condition,
) -> Result<WriteIntent, Failure> {
    match (raw, body.take_key()?) {
        ("put", Some(key)) => write(key, body.take_value()?, body.take_expected()?, condition, true),
        ("del", Some(key)) if method == Method::POST => {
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
        (_, _) => {
            let as_json = headers::wants_json(headers);
            write(path_key, body.take_value()?, body.take_expected()?, condition, as_json)
        }
    }
}

fn write(
    key: Vec<u8>,
    value: Vec<u8>,
    expected: Option<Option<Vec<u8>>>,
    condition: Condition,
    as_json: bool,
) -> Result<WriteIntent, Failure> {
    let shown = shown(&value);
    let owned = key.clone();
    let operation = match (expected, condition) {
        (None, Condition::Any) => Operation::Put { key: owned, value },
        (None, Condition::Version(version)) => Operation::CompareVersion { key: owned, version, value: Some(value) },
        (Some(expected), Condition::Any) => Operation::CompareAndSet { key: owned, expected, value },
        (Some(_), Condition::Version(_)) => {
            return Err(Failure::bad_request("\"expected\" and If-Match or If-None-Match exclude each other"));
        }
    };
    Ok(WriteIntent { key, operation, shown, as_json, ttl: None, once: None })
}

fn removal(key: Vec<u8>, condition: Condition, as_json: bool) -> Result<WriteIntent, Failure> {
    let owned = key.clone();
    let operation = match condition {
        Condition::Any => Operation::Delete { key: owned },
        Condition::Version(0) => return Err(Failure::bad_request("a delete cannot require that the key is absent")),
        Condition::Version(version) => Operation::CompareVersion { key: owned, version, value: None },
    };
    Ok(WriteIntent { key, operation, shown: String::new(), as_json, ttl: None, once: None })
}

/// `DELETE`.
async fn remove(state: &GatewayState, scheme: &str, head: &Parts) -> HandlerResult {
    let timeout = Query::of(&head.uri, &["timeout_ms"])?.timeout()?;
    let mut time_left = timeout.unwrap_or(state.settings().request_timeout);
    let key = decoded(raw_key(&head.uri))?;
    let intent = removal(key, Condition::of(&head.headers)?, headers::wants_json(&head.headers))?;

    if state.settings().forwarding == Forwarding::Never
        && let Some(redirect) = redirect(state, &intent.key, scheme, &head.uri, &mut time_left).await
    {
        return Ok(redirect);
    }
    carry_out(state, WriteIntent { once: headers::idempotency_key(&head.headers)?, ..intent }, time_left).await
}

async fn carry_out(state: &GatewayState, intent: WriteIntent, time_left: Duration) -> HandlerResult {
    if time_left.is_zero() {
        return Err(Failure::new(Code::Unavailable, "this node did not say in time who leads the key's group"));
    }
    let WriteIntent { key, operation, shown, as_json, ttl, once } = intent;
    let (operations, as_commands) = if ttl.is_some() || once.is_some() {
        (write_as_commands(&operation, ttl).map_err(Failure::bad_request)?, Some(operation))
    } else {
        (vec![operation], None)
    };

    let written = state.write(operations, once.as_deref(), Some(time_left)).await?;
    let is_repeated = written.is_repeated;
    let response = respond(written, as_commands.as_ref(), &key, &shown, as_json)?;
    Ok(replayed(response, is_repeated))
}

/// The response to a write of `key`. `as_commands` is that write, if it was sent as commands.
fn respond(written: Written, as_commands: Option<&Operation>, key: &[u8], shown: &str, as_json: bool) -> HandlerResult {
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

fn set_line(key: &[u8], shown: &str, stand: Stand) -> String {
    let (index, term) = (stand.position.index, stand.term);
    let mut line = String::with_capacity(4 * SHOWN_BYTES_MAX);
    _ = write!(line, "✓ Committed SET {} = {shown} (index: {index}, term: {term})", self::shown(key));
    line
}

fn unexpected_value(mut body: Map<String, Value>, current: Option<&[u8]>) -> Response<Body> {
    match current {
        Some(current) => insert_bytes(&mut body, "current", current),
        None => _ = body.insert("current".into(), Value::Null),
    }
    precondition_failed(body, "the value is not the expected one")
}

fn unexpected_version(mut body: Map<String, Value>, version: u64) -> Response<Body> {
    body.insert("version".into(), version.into());
    let response = precondition_failed(body, "the version is not the expected one");
    if version == 0 { response } else { tagged(response, version) }
}

fn precondition_failed(mut body: Map<String, Value>, message: &str) -> Response<Body> {
    let failure = Failure::new(Code::PreconditionFailed, message);
    body.extend(answer::object(failure.body()));
    json_with(StatusCode::PRECONDITION_FAILED, &Value::Object(body))
}

/// `GET` and `HEAD`.
async fn get(state: &GatewayState, head: &Parts) -> HandlerResult {
    const KNOWN: [&str; 4] = ["consistency", "max_staleness_ms", "timeout_ms", "key"];
    let Parts { uri, headers, .. } = head;
    let raw = raw_key(uri);
    let query = Query::of(uri, if raw == "get" { &KNOWN } else { &KNOWN[..3] })?;
    let (consistency, staleness) = query.freshness()?;
    let timeout = query.timeout()?;
    let (key, as_json) = match query.bytes("key") {
        Some(key) => (key.to_vec(), true),
        None => (decoded(raw)?, headers::wants_json(headers)),
    };
    if key.is_empty() {
        return Err(Failure::bad_request("the key is empty"));
    }
    let group = slots::group_of_key(&key, state.groups().await?);
    let (start, end) = (key.clone(), key_behind(&key));
    let operation = Operation::Range { group, start, end, limit: 1, keys_only: false };
    let answer = state.request(vec![operation], consistency, staleness, timeout).await?;
    let stand = Stand { position: answer.position, term: answer.term };
    let Some(OperationResult::Items { items, .. }) = answer.value.into_iter().next() else { return Err(no_result()) };
    let found = items::items(&items).next().transpose();
    let found = found.map_err(|error| Failure::new(Code::Internal, error.to_string()))?;
    let Some((value, version)) = found.and_then(|item| Some((item.value?, item.version))) else {
        return Ok(stand.mark(Failure::new(Code::KeyNotFound, "the key has no value").into_response()));
    };
    if headers::has_version(headers, version) {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        return Ok(stand.mark(tagged(response, version)));
    }
    Ok(stand.mark(tagged(found_value(&key, value, version, stand, as_json), version)))
}

fn found_value(key: &[u8], value: &[u8], version: u64, stand: Stand, as_json: bool) -> Response<Body> {
    if as_json {
        let mut body = Map::new();
        insert_bytes(&mut body, "key", key);
        insert_bytes(&mut body, "value", value);
        body.insert("version".into(), version.into());
        stand.insert(&mut body);
        return json_ok(&Value::Object(body));
    }
    let is_text = std::str::from_utf8(value).is_ok();
    let content_type = if is_text { "text/plain; charset=utf-8" } else { "application/octet-stream" };
    let mut response = answer::response(StatusCode::OK, content_type, value.to_vec());
    // Set the length explicitly, because over HTTP/2 hyper sends no `Content-Length` for an empty body.
    if value.is_empty() {
        response.headers_mut().insert(CONTENT_LENGTH, 0.into());
    }
    // Values are arbitrary client data, so a browser must not render them as a page.
    response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

/// A redirect to the leader, if that is another node with a known address. The lookup time is deducted from `time_left`.
async fn redirect(
    state: &GatewayState,
    key: &[u8],
    scheme: &str,
    uri: &Uri,
    time_left: &mut Duration,
) -> Option<Response<Body>> {
    if state.writes_here(key) {
        return None;
    }
    let asked = Instant::now();
    let route = Box::pin(state.place_of(key, *time_left)).await;
    *time_left = time_left.saturating_sub(asked.elapsed());
    let WriteRoute::Elsewhere { group, leader, http: Some(address), .. } = route else { return None };
    let path = uri.path_and_query().map_or(uri.path(), |path| path.as_str());
    let location = HeaderValue::try_from(format!("{scheme}://{address}{path}")).ok()?;
    let message = format!("node {} does not lead group {group}: node {leader} does", state.settings().node);
    let mut body = answer::object(Failure { leader: Some(leader), ..Failure::new(Code::NotLeader, message) }.body());
    body.insert("leaderAddr".into(), address.into());
    body.insert("group".into(), group.into());
    let mut response = json_with(Code::NotLeader.status(), &Value::Object(body));
    response.headers_mut().insert(LOCATION, location);
    Some(response)
}

/// The path after the prefix, still percent-encoded.
fn raw_key(uri: &Uri) -> &str {
    uri.path().strip_prefix(PREFIX).unwrap_or_default()
}

/// Formats bytes for a text response.
fn shown(bytes: &[u8]) -> String {
    match (bytes.len() <= SHOWN_BYTES_MAX).then(|| std::str::from_utf8(bytes)) {
        Some(Ok(text)) if !text.chars().any(char::is_control) => text.to_owned(),
        _ => format!("({} bytes)", bytes.len()),
    }
}

fn no_result() -> Failure {
    Failure::new(Code::Internal, "the node answered without a result")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Fake, run};

    fn intended(raw: &str, method: &Method, text: &str) -> Result<Operation, Failure> {
        let body = body::json(text.as_bytes())?;
        let headers = HeaderMap::new();
        let intent = intent(raw, decoded(raw)?, body, method, &headers, Condition::Any)?;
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
            let request = Request::put("/kv/k").header("content-type", "text/plain").body(vec![b'v'; 70 << 10].into());
            let (head, body) = request.unwrap().into_parts();
            let refused = set(&state, "http", &head, body).await.unwrap_err();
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
        assert_eq!(
            (shown(b"john_doe"), shown(b"\xff"), shown(b"a\nb")),
            ("john_doe".into(), "(1 bytes)".into(), "(3 bytes)".into())
        );
        assert_eq!(shown(&[b'x'; 65]), "(65 bytes)");
    }
}
