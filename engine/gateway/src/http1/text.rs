//! The bytes of a whole request and of its response, in HTTP/1.1.
//!
//! Invariant: a request counts as whole only if hyper would find the same end for it. It has no header that changes its
//! framing or its connection, and at most one length. All other bytes, right or wrong, are left to hyper.

use std::mem::MaybeUninit;
use std::ops::Range;

use axum::http::header::{CONNECTION, CONTENT_LENGTH, EXPECT, TRANSFER_ENCODING, UPGRADE};
use axum::http::{Method, StatusCode};
use httparse::{Header, Status};

use crate::date;
use crate::http::reply::{HeaderText, Reply};
use crate::request_head::{HEAD_BYTES_MAX, Head, Headers};

/// The longest whole request, with its body. It is below each bound that hyper has for a head.
pub(super) const REQUEST_BYTES_MAX: usize = 60 << 10;
/// hyper has the same bound, so it refuses at once an unfinished head that is left to it.
const HEADERS_MAX: usize = 100;

/// What the bytes of a connection begin with.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Parsed<T> {
    /// A whole request, and the place of its body. The request ends with that.
    Whole(T, Range<usize>),
    PartialHead,
    /// It is a whole request once the rest of its body has arrived.
    PartialBody,
    Other,
}

/// Parses the first request. If it is whole, `take` gets its head and the length of its body, and may still reject it.
pub(super) fn parse<T>(input: &[u8], take: impl FnOnce(&Head<'_, &[Header<'_>]>, usize) -> Option<T>) -> Parsed<T> {
    let mut headers = [const { MaybeUninit::uninit() }; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut []);
    let head_bytes = match request.parse_with_uninit_headers(input, &mut headers) {
        Ok(Status::Complete(bytes)) => bytes,
        Ok(Status::Partial) if input.len() < HEAD_BYTES_MAX => return Parsed::PartialHead,
        Ok(Status::Partial) | Err(_) => return Parsed::Other,
    };
    let headers = &*request.headers;

    let method = match request.method {
        Some("GET") => Method::GET,
        Some("PUT") => Method::PUT,
        Some("POST") => Method::POST,
        Some("DELETE") => Method::DELETE,
        _ => return Parsed::Other,
    };
    let Some(target) = request.path.filter(|target| is_plain(target)) else { return Parsed::Other };
    let Some(body_bytes) = body_length(&headers) else { return Parsed::Other };
    let end = head_bytes.saturating_add(body_bytes);
    if request.version != Some(1) || end > REQUEST_BYTES_MAX {
        return Parsed::Other;
    }
    if input.len() < end {
        return Parsed::PartialBody;
    }

    let (path, query) = target.split_once('?').map_or((target, None), |(path, query)| (path, Some(query)));
    let head = Head { method: &method, authority: None, path, query, headers: &headers };
    take(&head, body_bytes).map_or(Parsed::Other, |taken| Parsed::Whole(taken, head_bytes..end))
}

/// The length of the empty lines at the beginning. Some clients send one behind a body (RFC 9112 2.2).
pub(super) fn empty_lines_bytes(input: &[u8]) -> usize {
    let mut rest = input;
    while let Some(behind) = rest.strip_prefix(b"\r\n").or_else(|| rest.strip_prefix(b"\n")) {
        rest = behind;
    }
    input.len() - rest.len()
}

/// Whether this is a path, with or without a query, that hyper would take as it is.
fn is_plain(target: &str) -> bool {
    let is_allowed = |byte| matches!(byte, b'!' | b'$'..=b';' | b'=' | b'?'..=b'_' | b'a'..=b'~');
    target.starts_with('/') && target.bytes().all(is_allowed)
}

/// The length of the body. It is `None` if a header changes the framing or the connection, or the length is in doubt.
fn body_length(headers: &impl Headers) -> Option<usize> {
    let stays_open = headers.all(CONNECTION).all(|option| option.eq_ignore_ascii_case(b"keep-alive"));
    if !stays_open || headers.has(TRANSFER_ENCODING) || headers.has(EXPECT) || headers.has(UPGRADE) {
        return None;
    }

    // `parse` alone would accept a plus sign.
    let mut lengths = headers.texts(CONTENT_LENGTH);
    match (lengths.next(), lengths.next()) {
        (None, _) => Some(0),
        (Some(Some(digits)), None) if digits.bytes().all(|byte| byte.is_ascii_digit()) => digits.parse().ok(),
        _ => None,
    }
}

/// Appends the head of a response. If it `is_last`, it tells the client that the connection closes.
pub(super) fn append_head(output: &mut Vec<u8>, reply: &Reply, is_last: bool) {
    let reason = reply.status.canonical_reason().unwrap_or_default();
    for part in ["HTTP/1.1 ", reply.status.as_str(), " ", reason, "\r\n"] {
        output.extend_from_slice(part.as_bytes());
    }

    reply.for_each_header(|name, text| match text {
        HeaderText::Fixed(text) => append_header(output, name.as_str(), text.as_bytes()),
        HeaderText::Made(bytes) => append_header(output, name.as_str(), bytes),
    });
    if is_last {
        append_header(output, "connection", b"close");
    }

    // With this status, a length would be that of the value which the client has already (RFC 9110 8.6).
    if reply.status != StatusCode::NOT_MODIFIED {
        append_header(output, "content-length", itoa::Buffer::new().format(reply.body.len()).as_bytes());
    }
    date::with_text(|date| append_header(output, "date", date));
    output.extend_from_slice(b"\r\n");
}

#[inline]
fn append_header(output: &mut Vec<u8>, name: &str, value: &[u8]) {
    output.extend_from_slice(name.as_bytes());
    output.extend_from_slice(b": ");
    output.extend_from_slice(value);
    output.extend_from_slice(b"\r\n");
}
