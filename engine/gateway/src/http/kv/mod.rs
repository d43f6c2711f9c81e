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

mod read;
mod write;

use std::mem::take;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::{Method, Request, Response};
use axum::response::IntoResponse;

use self::read::KeyRead;
use self::write::{Content, KeyWrite};
use super::answer::HandlerResult;
use super::reply::Reply;
use crate::auth::callers::RequestSource;
use crate::errors::{Code, Failure};
use crate::limits::answers::{Admitted, Handling};
use crate::observed::ObservedRequest;
use crate::request_head::{Head, Headers, declared_length};
use crate::state::GatewayState;
use crate::telemetry::SampledWrites;

/// The path prefix of all routes in this file.
pub(super) const PREFIX: &str = "/kv/";
/// The route pattern that matches every path under `PREFIX`.
pub(crate) const ROUTE: &str = "/kv/{*key}";

/// Whether a request can be answered without the router.
pub(crate) fn is_direct(method: &Method, path: &str, has_body: bool) -> bool {
    let is_plain = match *method {
        Method::PUT | Method::POST | Method::DELETE => true,
        // A read may wait, and only the router's way reads a body before that.
        Method::GET => !has_body,
        // The router removes the body of the response to `HEAD`.
        _ => false,
    };
    is_plain && !raw_key(path).is_empty()
}

/// Answers a request that has passed the router, and its limits there.
pub(super) async fn routed(State(state): State<GatewayState>, mut request: Request<Body>) -> HandlerResult {
    let source = RequestSource::of(request.extensions());
    let parsed = KeyRequest::of(&state, &source, &Head::of(&request), request.extensions().get().cloned())?;
    match parsed {
        KeyRequest::Read(read) => read.answer().await,
        KeyRequest::Write(mut write) => write.answer(&mut content_of(&mut request)).await,
    }
}

/// Answers a request that has bypassed the router.
///
/// The head is parsed at once, and freed. It refers to the connection's receive buffer, so hyper would otherwise allocate
/// another buffer for each request.
pub(crate) fn answer(
    state: &GatewayState,
    source: &RequestSource,
    mut admitted: Admitted,
    mut request: Request<Body>,
) -> Handling {
    admitted.count_body(&mut request);
    let parsed = KeyRequest::of(state, source, &Head::of(&request), request.extensions().get().cloned());
    match parsed {
        Ok(KeyRequest::Read(read)) => {
            let read = Arc::new(read);
            admitted.serve_read(move || {
                let read = Arc::clone(&read);
                Box::pin(async move { read.answer().await.into_response() })
            })
        }
        Ok(KeyRequest::Write(mut write)) => {
            let mut content = content_of(&mut request);
            Box::pin(async move {
                let mut response: Response<Body> = write.answer(&mut content).await.into_response();
                admitted.respond_once(&mut response).await
            })
        }
        Err(failure) => admitted.refuse(failure.into_response()),
    }
}

fn content_of(request: &mut Request<Body>) -> Content<'static> {
    Content::Unread(take(request.body_mut()), declared_length(request.headers()))
}

/// A request that has arrived whole, on a connection that has only one at a time. It counts among the requests in progress
/// until it is dropped, and so does the space of its reply.
pub(crate) struct WholeRequest {
    parsed: Result<KeyRequest, Failure>,
    admitted: Admitted,
    observed: ObservedRequest,
}

impl WholeRequest {
    pub(crate) fn new(
        state: &GatewayState,
        source: &RequestSource,
        head: &Head<'_, impl Headers>,
        admitted: Admitted,
        observed: ObservedRequest,
    ) -> Self {
        Self { parsed: KeyRequest::of(state, source, head, observed.writes()), admitted, observed }
    }

    pub(crate) async fn answer(&mut self, body: &[u8]) -> Reply {
        let admitted = &mut self.admitted;
        let reply = match &mut self.parsed {
            Ok(KeyRequest::Read(read)) => loop {
                let reply = read.answer().await.unwrap_or_else(|failure| failure.reply());
                let bytes = reply.body.len();
                if admitted.take_space(bytes) {
                    break reply;
                }

                // A reply without space must not stay in memory, so the read is repeated when there is some.
                drop(reply);
                if let Err(failure) = admitted.wait_for_space(bytes).await {
                    break failure.reply();
                }
            },
            Ok(KeyRequest::Write(write)) => {
                let written = write.answer(&mut Content::Whole(body)).await;
                with_space(admitted, written.unwrap_or_else(|failure| failure.reply()))
            }
            Err(failure) => with_space(admitted, failure.reply()),
        };

        admitted.release_body();
        self.observed.answered(None, reply.status);
        reply
    }
}

/// The reply to a request that cannot be repeated, or an error if it finds no space.
fn with_space(admitted: &mut Admitted, reply: Reply) -> Reply {
    match admitted.take_space_once(reply.body.len(), reply.status) {
        Ok(()) => reply,
        Err(failure) => failure.reply(),
    }
}

/// A request whose head is parsed.
enum KeyRequest {
    Read(KeyRead),
    Write(KeyWrite),
}

impl KeyRequest {
    fn of(
        state: &GatewayState,
        source: &RequestSource,
        head: &Head<'_, impl Headers>,
        sampled: Option<Arc<SampledWrites>>,
    ) -> Result<Self, Failure> {
        let state = source.authorize(state, sampled)?;
        if matches!(*head.method, Method::GET | Method::HEAD) {
            return KeyRead::of(state, head).map(Self::Read);
        }
        KeyWrite::of(state, source.scheme, head).map(Self::Write)
    }
}

/// The path after the prefix, still percent-encoded.
fn raw_key(path: &str) -> &str {
    path.strip_prefix(PREFIX).unwrap_or_default()
}

fn no_result() -> Failure {
    Failure::new(Code::Internal, "the node answered without a result")
}
