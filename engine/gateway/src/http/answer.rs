//! Builds HTTP responses: JSON, raw values, and errors with their status codes.
//!
//! Invariant: on every route, an error has a JSON body with `code`, `message` and `retryable`.

use std::borrow::Cow;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::header::{RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, Response, StatusCode};
use axum::response::IntoResponse;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;
use serde::ser::SerializeMap;
use serde_json::{Map, Value, json};

use super::headers::REPLAYED;
use super::reply::{Reply, Stand};
use crate::errors::{Code, Failure};

/// The result of a handler.
pub(super) type HandlerResult = Result<Reply, Failure>;

impl Code {
    /// The HTTP status for this code.
    pub(super) fn status(self) -> StatusCode {
        match self {
            Self::BadRequest => StatusCode::BAD_REQUEST,
            Self::NotFound | Self::KeyNotFound => StatusCode::NOT_FOUND,
            Self::MethodNotAllowed => StatusCode::METHOD_NOT_ALLOWED,
            Self::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Self::RequestTimeout => StatusCode::REQUEST_TIMEOUT,
            Self::UnsupportedMediaType => StatusCode::UNSUPPORTED_MEDIA_TYPE,
            Self::PreconditionFailed => StatusCode::PRECONDITION_FAILED,
            Self::CommandFailed => StatusCode::UNPROCESSABLE_ENTITY,
            Self::NotLeader => StatusCode::TEMPORARY_REDIRECT,
            Self::Overloaded => StatusCode::TOO_MANY_REQUESTS,
            Self::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            Self::OutcomeUnknown => StatusCode::GATEWAY_TIMEOUT,
            Self::NotAllowed => StatusCode::CONFLICT,
            Self::Unauthenticated => StatusCode::UNAUTHORIZED,
            Self::Forbidden => StatusCode::FORBIDDEN,
            Self::Compacted => StatusCode::GONE,
            Self::Internal => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response<Body> {
        self.reply().into_response()
    }
}

impl Failure {
    pub(super) fn reply(&self) -> Reply {
        // `NotLeader` becomes 503 instead of a redirect, because a failure carries no address to redirect to.
        let status = if self.code == Code::NotLeader { StatusCode::SERVICE_UNAVAILABLE } else { self.status() };
        self.mark(json_with(status, &self.body()))
    }

    /// The HTTP status for this failure.
    pub(super) fn status(&self) -> StatusCode {
        if self.is_out_of_memory() { StatusCode::INSUFFICIENT_STORAGE } else { self.code.status() }
    }

    /// Adds `Retry-After` or `WWW-Authenticate` to a response. The latter makes browsers prompt for a token.
    pub(super) fn mark(&self, mut response: Reply) -> Reply {
        if let Some(after) = self.retry_after {
            let seconds = after.max(Duration::from_secs(1)).as_secs();
            response.other_headers.push((RETRY_AFTER, HeaderValue::from(seconds)));
        }
        if self.code == Code::Unauthenticated {
            response.other_headers.push((WWW_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"ringraft\"")));
        }
        response
    }

    /// The JSON body of the error response.
    pub(super) fn body(&self) -> Value {
        let mut body =
            json!({ "code": self.code.name(), "message": self.message, "retryable": self.code.is_retryable() });
        if let Some(leader) = self.leader {
            body["leaderId"] = leader.into();
        }
        body
    }
}

/// A response of these bytes.
pub(super) fn response(status: StatusCode, content_type: &'static str, body: impl Into<Bytes>) -> Reply {
    Reply { status, content_type: Some(content_type), body: body.into(), ..Reply::default() }
}

/// JSON with a status.
pub(super) fn json_with(status: StatusCode, body: &impl Serialize) -> Reply {
    response(status, "application/json", serde_json::to_vec(body).expect("all names are strings"))
}

/// A JSON response with status 200.
pub(super) fn json_ok(body: &impl Serialize) -> Reply {
    json_with(StatusCode::OK, body)
}

/// A one-line text response.
pub(super) fn text_ok(line: String) -> Reply {
    response(StatusCode::OK, "text/plain; charset=utf-8", line + "\n")
}

impl Stand {
    /// Adds group, index and term as response headers.
    pub(super) fn mark(self, mut response: Reply) -> Reply {
        response.stand = Some(self);
        response
    }

    /// Adds group, index and term to a JSON object.
    pub(super) fn insert(self, body: &mut Map<String, Value>) {
        body.insert("group".into(), self.position.group.into());
        body.insert("index".into(), self.position.index.into());
        body.insert("term".into(), self.term.into());
    }
}

/// Sets a response's `ETag` to this version.
pub(super) fn tagged(mut response: Reply, version: u64) -> Reply {
    response.version = Some(version);
    response
}

/// Marks a response as replayed if `is_repeated` is set.
pub(super) fn replayed(mut response: Reply, is_repeated: bool) -> Reply {
    if is_repeated {
        response.other_headers.push((REPLAYED, HeaderValue::from_static("true")));
    }
    response
}

/// The name and the text of a JSON member for bytes: themselves if they are UTF-8, else base64 under `nameBase64`.
fn member_of_bytes<'a>(name: &'a str, bytes: &'a [u8]) -> (Cow<'a, str>, Cow<'a, str>) {
    match std::str::from_utf8(bytes) {
        Ok(text) => (name.into(), text.into()),
        Err(_) => (format!("{name}Base64").into(), STANDARD.encode(bytes).into()),
    }
}

/// Puts bytes into a JSON object.
pub(super) fn insert_bytes(body: &mut Map<String, Value>, name: &str, bytes: &[u8]) {
    let (name, text) = member_of_bytes(name, bytes);
    body.insert(name.into_owned(), text.into());
}

/// Writes bytes as the next member of a JSON object. Responses with many keys use this, because a [`Value`] for each key
/// would cost several times as much as the text. They write their members in the same order: that of the alphabet.
pub(super) fn write_bytes<M: SerializeMap>(object: &mut M, name: &str, bytes: &[u8]) -> Result<(), M::Error> {
    let (name, text) = member_of_bytes(name, bytes);
    object.serialize_entry(&name, &text)
}

/// Unwraps a JSON object. Any other value is put under the key `value`.
pub(super) fn object(value: Value) -> Map<String, Value> {
    match value {
        Value::Object(object) => object,
        other => Map::from_iter([(String::from("value"), json!(other))]),
    }
}
