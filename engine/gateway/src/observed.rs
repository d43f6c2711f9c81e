//! What the metrics and the traces learn of a whole request, which passes no layers that could tell them.

use std::sync::Arc;

use axum::http::StatusCode;
use tonic::Code;

use crate::counting::CountedRequest;
use crate::telemetry::{SampledWrites, TracedRequest};

/// The span of the request ends when this is dropped.
pub(crate) struct ObservedRequest {
    pub(crate) counted: Option<CountedRequest>,
    pub(crate) traced: Option<Box<TracedRequest>>,
}

impl ObservedRequest {
    /// Where the handler must note its writes, if the request is sampled.
    pub(crate) fn writes(&self) -> Option<Arc<SampledWrites>> {
        self.traced.as_deref().map(TracedRequest::writes)
    }

    /// Records the outcome from the `code` of a gRPC call, or else from the HTTP status.
    pub(crate) fn answered(&mut self, code: Option<Code>, status: StatusCode) {
        if let Some(counted) = self.counted.take() {
            counted.ended(code, status);
        }
        if let Some(traced) = &mut self.traced {
            traced.answered(code, status);
        }
    }
}
