//! An HTTP response whose body is in memory.
//!
//! A map of headers would take an allocation for each number in it, and several for itself. So the usual headers are fields
//! here, and become text only where the response is written.

use axum::body::{Body, Bytes};
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE, ETAG, X_CONTENT_TYPE_OPTIONS};
use axum::http::{HeaderName, HeaderValue, Response, StatusCode};
use axum::response::IntoResponse;
use ringraft_net::wire::Position;

/// The group of an answer.
const GROUP: HeaderName = HeaderName::from_static("x-ringraft-group");
/// The index of an answer in its group's log.
const INDEX: HeaderName = HeaderName::from_static("x-ringraft-index");
/// The term of the group.
const TERM: HeaderName = HeaderName::from_static("x-ringraft-term");

/// The log position and term of a result.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stand {
    pub(super) position: Position,
    /// For a write, the term of the log entry at that index; for a read, the current term of the replica that replied.
    /// A write that the gateway had to repeat has the index and term of its first attempt, or term 0 if that entry is
    /// no longer in the log.
    pub(super) term: u64,
}

/// A response of a route.
#[derive(Debug, Default)]
pub(crate) struct Reply {
    pub(crate) status: StatusCode,
    pub(crate) body: Bytes,
    pub(super) content_type: Option<&'static str>,
    /// The body is a stored value.
    pub(super) is_value: bool,
    /// The key's version, for `ETag`.
    pub(super) version: Option<u64>,
    pub(super) stand: Option<Stand>,
    pub(super) other_headers: Vec<(HeaderName, HeaderValue)>,
}

/// The value of one header of a [`Reply`].
#[derive(Clone, Copy)]
pub(crate) enum HeaderText<'a> {
    Fixed(&'static str),
    Made(&'a [u8]),
}

impl Reply {
    /// Visits all headers but those that the connection adds, such as the date.
    #[inline]
    pub(crate) fn for_each_header(&self, mut visit: impl FnMut(&HeaderName, HeaderText<'_>)) {
        if let Some(content_type) = self.content_type {
            visit(&CONTENT_TYPE, HeaderText::Fixed(content_type));
        }

        // Values are arbitrary client data, so a browser must not render them as a page.
        if self.is_value {
            visit(&X_CONTENT_TYPE_OPTIONS, HeaderText::Fixed("nosniff"));
        }

        let mut digits = itoa::Buffer::new();
        if let Some(version) = self.version {
            let digits = digits.format(version).as_bytes();
            let mut tag = [b'"'; 22];
            tag[1..=digits.len()].copy_from_slice(digits);
            visit(&ETAG, HeaderText::Made(&tag[..digits.len() + 2]));
        }
        if let Some(Stand { position, term }) = self.stand {
            visit(&GROUP, HeaderText::Made(digits.format(position.group).as_bytes()));
            visit(&INDEX, HeaderText::Made(digits.format(position.index).as_bytes()));
            visit(&TERM, HeaderText::Made(digits.format(term).as_bytes()));
        }

        for (name, value) in &self.other_headers {
            visit(name, HeaderText::Made(value.as_bytes()));
        }
    }
}

impl IntoResponse for Reply {
    fn into_response(self) -> Response<Body> {
        let mut response = Response::new(());
        *response.status_mut() = self.status;

        let headers = response.headers_mut();
        self.for_each_header(|name, text| {
            let value = match text {
                HeaderText::Fixed(text) => HeaderValue::from_static(text),
                HeaderText::Made(bytes) => HeaderValue::from_bytes(bytes).expect("it is a number, or was a header"),
            };
            headers.insert(name, value);
        });

        // Over HTTP/2, an empty body gets no `Content-Length` otherwise.
        if self.is_value && self.body.is_empty() {
            headers.insert(CONTENT_LENGTH, 0.into());
        }
        response.map(|()| self.body.into())
    }
}
