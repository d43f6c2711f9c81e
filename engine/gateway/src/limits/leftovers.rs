//! Drains request bodies that a route did not read, as with a redirect, a refusal or an unknown route.
//!
//! Most clients send their whole request before they read the response. If the connection closed first, they would see
//! a broken pipe instead of the response.
//!
//! Invariants: at most [`FACTOR`] times `body_bytes_max` is drained, within the body timeout; a client that sent
//! `Expect: 100-continue` is not asked for its body; gRPC is exempt, because its streams can be answered while open.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{self, Poll};

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::header::EXPECT;
use http_body_util::BodyExt;
use hyper::body::{Frame, SizeHint};
use tokio::time::{Instant, timeout_at};

use crate::request_head::{declared_length, is_grpc};
use crate::settings::Settings;

/// Bodies up to this multiple of `body_bytes_max` are drained. A client with a larger body sees the error only if it
/// reads while it sends.
const FACTOR: usize = 4;

/// A body that the route reads first and this module drains afterwards.
#[derive(Clone, Debug)]
struct SharedBody(Arc<Mutex<UnreadBody>>);

#[derive(Debug)]
struct UnreadBody {
    body: Body,
    is_begun: bool,
    is_over: bool,
}

impl SharedBody {
    fn part(&self) -> MutexGuard<'_, UnreadBody> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads and discards up to `bytes_max` bytes.
    async fn throw_away(mut self, bytes_max: usize) {
        let mut left = bytes_max;
        while let Some(Ok(frame)) = self.frame().await {
            let length = frame.data_ref().map_or(0, Bytes::len);
            match left.checked_sub(length) {
                Some(less) => left = less,
                None => return,
            }
        }
    }
}

impl HttpBody for SharedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let mut part = self.part();
        part.is_begun = true;
        if part.is_over {
            return Poll::Ready(None);
        }
        let frame = Pin::new(&mut part.body).poll_frame(context);
        part.is_over = matches!(frame, Poll::Ready(None | Some(Err(_))));
        frame
    }

    fn is_end_stream(&self) -> bool {
        let part = self.part();
        part.is_over || part.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.part().body.size_hint()
    }
}

/// The part of a request body that its route may leave unread.
pub(crate) struct Leftovers {
    body: SharedBody,
    until: Instant,
    bytes_max: usize,
    asks_first: bool,
}

impl Leftovers {
    /// Shares the body with the route. Returns `None` if it should not be drained.
    pub(crate) fn of(request: &mut Request, settings: &Settings) -> Option<Self> {
        let (bytes_max, headers) = (settings.body_bytes_max.saturating_mul(FACTOR), request.headers());
        if request.body().is_end_stream() || is_grpc(headers) || declared_length(headers) > Some(bytes_max) {
            return None;
        }
        let asks_first = headers.contains_key(EXPECT);
        let body = std::mem::take(request.body_mut());
        let body = SharedBody(Arc::new(Mutex::new(UnreadBody { body, is_begun: false, is_over: false })));
        *request.body_mut() = Body::new(body.clone());
        Some(Self { body, until: Instant::now() + settings.body_timeout, bytes_max, asks_first })
    }

    /// Whether the client has more to send.
    pub(crate) fn are_expected(&self) -> bool {
        let part = self.body.part();
        !part.is_over && !part.body.is_end_stream() && (!self.asks_first || part.is_begun)
    }

    /// Reads the rest, when the answer is ready. After a timeout the response is still sent.
    pub(crate) async fn read(self) {
        let _ = timeout_at(self.until, self.body.throw_away(self.bytes_max)).await;
    }
}
