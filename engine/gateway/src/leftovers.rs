//! Bodies of requests that are answered before they were read: a redirect, a refusal, an unknown route.
//!
//! Most clients write their whole request before they look at the answer. If the connection is closed by then they see a
//! broken pipe, and no answer. So what the routes did not read of a body is read here, and thrown away.
//!
//! Invariants: at most [`FACTOR`] times `body_bytes_max` are read so, within the time that a body has; who asks first
//! whether to send a body (`Expect: 100-continue`) is not made to send it; gRPC is left alone, its streams are answered
//! while they go on.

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

/// A client whose body is longer than this many times the bound hears why only if it looks before it is done.
const FACTOR: usize = 4;

/// A body that its route and this file read, one after the other.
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

    /// Reads on, up to so many bytes.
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

/// What the route of a request may leave of its body.
pub(crate) struct Leftovers {
    body: SharedBody,
    until: Instant,
    bytes_max: usize,
    asks_first: bool,
}

impl Leftovers {
    /// Shares the body with the route; `None`: nothing of it is to be read here.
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

    /// Reads the rest, when the answer is ready.
    pub(crate) async fn read(self) {
        if !self.asks_first || self.body.part().is_begun {
            // A client that is too slow for that still gets the answer, if it looks.
            let _ = timeout_at(self.until, self.body.throw_away(self.bytes_max)).await;
        }
    }
}
