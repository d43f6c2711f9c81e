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

use std::sync::Arc;

use axum::body::{Body, HttpBody};
use axum::extract::State;
use axum::http::{Method, Request, Response, Uri};
use axum::response::IntoResponse;

use self::read::KeyRead;
use self::write::KeyWrite;
use super::answer::HandlerResult;
use crate::auth::callers::RequestSource;
use crate::errors::{Code, Failure};
use crate::limits::answers::{Admitted, Handling};
use crate::state::GatewayState;

/// The path prefix of all routes in this file.
pub(super) const PREFIX: &str = "/kv/";
/// The route pattern that matches every path under `PREFIX`.
pub(crate) const ROUTE: &str = "/kv/{*key}";

/// Whether [`answer`] can handle this request directly, bypassing the router.
pub(crate) fn is_direct(request: &Request<Body>) -> bool {
    let is_plain = match *request.method() {
        Method::PUT | Method::POST | Method::DELETE => true,
        // A read may wait, and only the router's way reads a body before that.
        Method::GET => request.body().is_end_stream(),
        // The router removes the body of the response to `HEAD`.
        _ => false,
    };
    is_plain && !raw_key(request.uri()).is_empty()
}

/// Answers a request that has passed the router, and its limits there.
pub(super) async fn routed(State(state): State<GatewayState>, mut request: Request<Body>) -> HandlerResult {
    match KeyRequest::of(&state, &RequestSource::of(request.extensions()), &mut request)? {
        KeyRequest::Read(read) => read.answer().await,
        KeyRequest::Write(mut write) => write.answer().await,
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
    match KeyRequest::of(state, source, &mut request) {
        Ok(KeyRequest::Read(read)) => admitted.serve_read(move || {
            let read = Arc::clone(&read);
            Box::pin(async move { read.answer().await.into_response() })
        }),
        Ok(KeyRequest::Write(mut write)) => Box::pin(async move {
            let mut response: Response<Body> = write.answer().await.into_response();
            admitted.respond_once(&mut response).await
        }),
        Err(failure) => admitted.refuse(failure.into_response()),
    }
}

/// A request whose head is parsed.
#[allow(clippy::large_enum_variant, reason = "it is taken apart at once")]
enum KeyRequest {
    /// Shared by all attempts.
    Read(Arc<KeyRead>),
    Write(KeyWrite),
}

impl KeyRequest {
    fn of(state: &GatewayState, source: &RequestSource, request: &mut Request<Body>) -> Result<Self, Failure> {
        let state = source.authorize(state, request.extensions())?;
        if matches!(*request.method(), Method::GET | Method::HEAD) {
            return Ok(Self::Read(Arc::new(KeyRead::of(state, request.uri(), request.headers())?)));
        }
        KeyWrite::of(state, source.scheme, request).map(Self::Write)
    }
}

/// The path after the prefix, still percent-encoded.
fn raw_key(uri: &Uri) -> &str {
    uri.path().strip_prefix(PREFIX).unwrap_or_default()
}

fn no_result() -> Failure {
    Failure::new(Code::Internal, "the node answered without a result")
}
