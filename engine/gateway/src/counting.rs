//! Reports each request for keys to the metrics of the node.
//!
//! Invariant: a request is counted once. If its client leaves before the response, it counts as failed.

use std::sync::Arc;
use std::time::Instant;

use axum::http::{Method, Response, StatusCode};
use ringraft_net::protocols::{RequestEnd, RequestProtocol, RequestTime};
use tonic::Code;

use crate::request_head::{BATCH, Head, Headers, grpc_code, is_grpc, is_read, is_stream};
use crate::settings::OwnNode;

/// A request that is counted when this is dropped.
pub(crate) struct CountedRequest {
    node: Arc<OwnNode>,
    protocol: RequestProtocol,
    kind: fn(u64) -> RequestTime,
    began: Instant,
    end: RequestEnd,
}

impl CountedRequest {
    /// `None` for watches, probes and the requests of operators.
    pub(crate) fn of(head: &Head<'_, impl Headers>, node: &Arc<OwnNode>) -> Option<Self> {
        let path = head.path;
        let is_for_keys = path.starts_with("/kv") && !is_stream(path) || [BATCH, "/commands"].contains(&path);
        let reads = matches!(*head.method, Method::GET | Method::HEAD) || is_read(path);
        is_for_keys.then(|| Self {
            node: Arc::clone(node),
            protocol: if is_grpc(head.headers) { RequestProtocol::Grpc } else { RequestProtocol::Http },
            kind: if reads { RequestTime::Read } else { RequestTime::Write },
            began: Instant::now(),
            end: RequestEnd::Failed,
        })
    }

    /// Records the outcome from the response head. A failed gRPC call has no message, so its status is in the headers
    /// and not in the trailers.
    pub(crate) fn answered<B>(self, response: &Response<B>) {
        self.ended(grpc_code(response.headers()), response.status());
    }

    /// Records the outcome from the `code` of a gRPC call, or else from the HTTP status.
    pub(crate) fn ended(mut self, code: Option<Code>, status: StatusCode) {
        self.end = match (code, status.as_u16()) {
            (Some(Code::Ok | Code::NotFound | Code::FailedPrecondition), _)
            | (None, 200..300 | 304 | 404 | 412 | 422) => RequestEnd::Done,
            (Some(Code::InvalidArgument | Code::Unauthenticated | Code::PermissionDenied | Code::Unimplemented), _) => {
                RequestEnd::Refused
            }
            (Some(_), _) | (None, 429 | 500..) => RequestEnd::Failed,
            (None, 300..400) => RequestEnd::Redirected,
            (None, _) => RequestEnd::Refused,
        };
    }
}

impl Drop for CountedRequest {
    fn drop(&mut self) {
        if let Some(record) = &self.node.record {
            record(self.protocol, self.end, (self.kind)(self.began.elapsed().as_micros() as u64));
        }
    }
}
