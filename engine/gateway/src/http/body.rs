//! Reads request bodies with a size limit and a timeout, and parses their JSON.
//!
//! Invariants: no more than the limit is ever buffered; an unknown JSON member is an error.

use axum::body::{Body, Bytes};
use axum::http::HeaderMap;
use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE, TRANSFER_ENCODING};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use tokio::time::timeout;

use crate::errors::{Code, Failure};
use crate::limits::bodies::arrived;
use crate::request_head::{Headers, declared_length};
use crate::settings::Settings;

/// The bytes of a request's body.
pub(super) async fn read(headers: &HeaderMap, mut body: Body, settings: &Settings) -> Result<Bytes, Failure> {
    read_declared(declared_length(headers), &mut body, settings).await
}

/// Like [`read`], for a request whose head has `declared` this length.
pub(super) async fn read_declared(
    declared: Option<usize>,
    body: &mut Body,
    settings: &Settings,
) -> Result<Bytes, Failure> {
    if declared.is_some_and(|length| length > settings.body_bytes_max) {
        return Err(too_large(settings));
    }

    // Most bodies arrive with their head, and then need no timer.
    if let Some(bytes) = arrived(body, settings.body_bytes_max) {
        return Ok(bytes);
    }
    Box::pin(await_rest(body, settings)).await
}

fn too_large(settings: &Settings) -> Failure {
    Failure::new(Code::TooLarge, format!("the body is longer than {} bytes", settings.body_bytes_max))
}

async fn await_rest(body: &mut Body, settings: &Settings) -> Result<Bytes, Failure> {
    let collected = Limited::new(body, settings.body_bytes_max).collect();
    match timeout(settings.body_timeout, collected).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => Err(too_large(settings)),
        Ok(Err(error)) => Err(Failure::bad_request(format!("the body is incomplete: {error}"))),
        Err(_) => {
            let message = format!("the body did not arrive within {:?}", settings.body_timeout);
            Err(Failure::new(Code::RequestTimeout, message))
        }
    }
}

/// A body's format, according to its `Content-Type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BodyKind {
    /// JSON: the type is JSON, is absent, or is the default of `curl -d`.
    Json,
    /// The raw bytes of a value.
    Raw,
}

/// Rejects encoded bodies, because a value is stored as received and returned without the request's headers.
fn check_encoding(headers: &impl Headers) -> Result<(), Failure> {
    for (name, plain) in [(CONTENT_ENCODING, "identity"), (TRANSFER_ENCODING, "chunked")] {
        let given = headers.texts(name.clone()).map(|value| value.unwrap_or("(no text)"));
        let mut codings = given.flat_map(|value| value.split(',')).map(str::trim).filter(|coding| !coding.is_empty());
        if let Some(coding) = codings.find(|coding| !coding.eq_ignore_ascii_case(plain)) {
            let message =
                format!("{name} = {coding:?}: compressed bodies are not supported; send the body without {name}");
            return Err(Failure::new(Code::UnsupportedMediaType, message));
        }
    }
    Ok(())
}

/// The format of a request's body.
pub(super) fn kind(headers: &impl Headers) -> Result<BodyKind, Failure> {
    check_encoding(headers)?;
    let Some(given) = headers.texts(CONTENT_TYPE).next() else { return Ok(BodyKind::Json) };
    let text = given.unwrap_or_default();
    let essence = text.split(';').next().unwrap_or_default().trim();
    let is_one_of = |types: [&str; 2]| types.iter().any(|known| essence.eq_ignore_ascii_case(known));
    if is_one_of(["application/json", "application/x-www-form-urlencoded"]) {
        return Ok(BodyKind::Json);
    }
    if is_one_of(["application/octet-stream", "text/plain"]) {
        return Ok(BodyKind::Raw);
    }
    let message = "Content-Type must be application/json, or application/octet-stream or text/plain for a value";
    Err(Failure::new(Code::UnsupportedMediaType, message))
}

/// Reads a JSON object.
pub(super) fn json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Failure> {
    // serde would also accept an array of the struct's fields.
    let first = bytes.iter().find(|byte| !byte.is_ascii_whitespace());
    if first.is_some_and(|first| *first != b'{') {
        return Err(Failure::bad_request("invalid body: expected a JSON object"));
    }
    serde_json::from_slice(bytes).map_err(|error| Failure::bad_request(format!("invalid body: {error}")))
}

/// Parses the body for a route that only accepts JSON.
pub(super) fn object_of<T: DeserializeOwned>(headers: &HeaderMap, bytes: &[u8]) -> Result<T, Failure> {
    if kind(headers)? == BodyKind::Raw {
        return Err(Failure::new(Code::UnsupportedMediaType, "Content-Type must be application/json"));
    }
    json(bytes)
}

/// Like `object_of`, but treats an empty body as an empty object.
pub(super) fn object_or_nothing<T: DeserializeOwned>(headers: &HeaderMap, bytes: &[u8]) -> Result<T, Failure> {
    let is_empty = bytes.iter().all(u8::is_ascii_whitespace);
    object_of(headers, if is_empty { b"{}" } else { bytes })
}

/// The JSON body of a single write.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", expecting = "struct Write")]
pub(super) struct WriteBody {
    /// The key, for `/kv/put` and `/kv/del`.
    #[serde(default, deserialize_with = "some")]
    pub(super) key: Option<String>,
    /// The key in base64.
    #[serde(default, deserialize_with = "some")]
    pub(super) key_base64: Option<String>,
    /// The new value.
    #[serde(default, deserialize_with = "some")]
    pub(super) value: Option<String>,
    /// The new value in base64.
    #[serde(default, deserialize_with = "some")]
    pub(super) value_base64: Option<String>,
    /// The expected value; null means that the key must be absent.
    #[serde(default, deserialize_with = "present")]
    pub(super) expected: Option<Option<String>>,
    /// The expected value in base64.
    #[serde(default, deserialize_with = "some")]
    pub(super) expected_base64: Option<String>,
}

/// Deserializes an optional field, but rejects an explicit null.
pub(super) fn some<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

/// Distinguishes an explicit null from a missing field.
pub(super) fn present<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(from).map(Some)
}

/// The bytes of a field given either as text or as base64; `None` if neither is given.
pub(super) fn bytes_of(name: &str, text: Option<String>, base64: Option<String>) -> Result<Option<Vec<u8>>, Failure> {
    match (text, base64) {
        (Some(_), Some(_)) => Err(Failure::bad_request(format!("{name} and {name}Base64 exclude each other"))),
        (Some(text), None) => Ok(Some(text.into_bytes())),
        (None, Some(base64)) => match STANDARD.decode(base64) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) => Err(Failure::bad_request(format!("{name}Base64: {error}"))),
        },
        (None, None) => Ok(None),
    }
}

impl WriteBody {
    /// The key, if the body names one.
    pub(super) fn take_key(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        bytes_of("key", self.key.take(), self.key_base64.take())
    }

    /// The new value, which must be there.
    pub(super) fn take_value(&mut self) -> Result<Vec<u8>, Failure> {
        let value = bytes_of("value", self.value.take(), self.value_base64.take())?;
        value.ok_or_else(|| Failure::bad_request("the body has no \"value\""))
    }

    /// The expected value: `None` means no condition, `Some(None)` that the key must be absent.
    pub(super) fn take_expected(&mut self) -> Result<Option<Option<Vec<u8>>>, Failure> {
        match (self.expected.take(), self.expected_base64.take()) {
            (Some(None), None) => Ok(Some(None)),
            (expected, base64) => Ok(bytes_of("expected", expected.flatten(), base64)?.map(Some)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(text: &str) -> Result<WriteBody, Failure> {
        json(text.as_bytes())
    }

    #[test]
    fn writes_are_read_strictly() {
        let mut body = write(r#"{"key":"k","value":"ä","expected":null}"#).unwrap();
        assert_eq!(body.take_key(), Ok(Some(b"k".to_vec())));
        assert_eq!(body.take_value(), Ok("ä".as_bytes().to_vec()));
        assert_eq!(body.take_expected(), Ok(Some(None)));
        let mut body = write(r#"{"valueBase64":"/w==","expectedBase64":"AA=="}"#).unwrap();
        assert_eq!(body.take_value(), Ok(vec![255]));
        assert_eq!(body.take_expected(), Ok(Some(Some(vec![0]))));
        let mut body = write("{}").unwrap();
        assert_eq!((body.take_key(), body.take_expected()), (Ok(None), Ok(None)));
        assert!(body.take_value().is_err());
        for text in [
            "",
            "{",
            "[]",
            "1",
            r#"{"value":1}"#,
            r#"{"key":null,"value":"v"}"#,
            r#"{"values":"x"}"#,
            r#"{"value":"a","value":"b"}"#,
            "{}{}",
            r#"["k",null,"v",null,null,null]"#,
        ] {
            assert!(write(text).is_err(), "{text}");
        }
        assert!(write(r#"{"value":"a","valueBase64":"AA=="}"#).unwrap().take_value().is_err());
        assert!(write(r#"{"valueBase64":"A"}"#).unwrap().take_value().is_err());
    }

    #[test]
    fn bodies_that_stand_for_others_are_refused() {
        let kind_of = |name, values: &[&str]| {
            let mut headers = HeaderMap::new();
            values.iter().for_each(|value| _ = headers.append(&name, value.parse().unwrap()));
            kind(&headers).map_err(|failure| failure.code)
        };
        for values in [&["identity"][..], &["Identity, identity"], &[""], &[]] {
            assert_eq!(kind_of(CONTENT_ENCODING, values), Ok(BodyKind::Json), "{values:?}");
        }
        assert_eq!(kind_of(TRANSFER_ENCODING, &["chunked"]), Ok(BodyKind::Json));
        for values in [&["gzip"][..], &["br"], &["identity, zstd"], &["identity", "deflate"]] {
            assert_eq!(kind_of(CONTENT_ENCODING, values), Err(Code::UnsupportedMediaType), "{values:?}");
        }
        assert_eq!(kind_of(TRANSFER_ENCODING, &["gzip, chunked"]), Err(Code::UnsupportedMediaType));
    }

    #[test]
    fn types_of_bodies() {
        let kind_of = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(CONTENT_TYPE, text.parse().unwrap());
            kind(&headers)
        };
        assert_eq!(kind(&HeaderMap::new()), Ok(BodyKind::Json));
        assert_eq!(kind_of("Application/JSON; charset=utf-8"), Ok(BodyKind::Json));
        assert_eq!(kind_of("application/x-www-form-urlencoded"), Ok(BodyKind::Json));
        assert_eq!(kind_of("application/octet-stream"), Ok(BodyKind::Raw));
        assert_eq!(kind_of("text/plain;charset=utf-8"), Ok(BodyKind::Raw));
        assert_eq!(kind_of("application/xml").unwrap_err().code, Code::UnsupportedMediaType);
    }
}
