//! The span of a request: its parent, name and final status.
//!
//! ```text
//!   head: traceparent, method, route ──▶ span ──▶ handler ──▶ status ──▶ body ──▶ its end, or trailers: the span's end
//! ```
//! Invariants: names and attributes come from the route patterns, never from keys or values; the only request text used
//! is an alphanumeric gRPC method name; an unsampled request costs only the sampling decision; probes and scrapes are
//! never traced.
//! Names follow OpenTelemetry's semantic conventions for HTTP and RPC.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{self, Poll, ready};

use axum::body::{Body, Bytes, HttpBody};
use axum::http::{HeaderName, Method, StatusCode};
use axum::response::Response;
use hyper::body::{Frame, SizeHint};
use opentelemetry::propagation::{Extractor, TextMapPropagator};
use opentelemetry::trace::{Span as _, SpanKind, Status, Tracer as _};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::Span;
use tonic::Code;

use super::writes::{SampledWrites, WriteQueue};
use super::{Spans, number};
use crate::request_head::{Head, Headers, grpc_code, is_grpc};

/// The suffix of a gRPC service's route.
const GRPC_ROUTE_END: &str = "/{*method}";
/// Longest name of a gRPC method.
const METHOD_BYTES_MAX: usize = 64;
/// Codes that are the server's fault by the semantic conventions; others are the caller's.
const GRPC_FAULTS: [Code; 6] =
    [Code::Unknown, Code::DeadlineExceeded, Code::Unimplemented, Code::Internal, Code::Unavailable, Code::DataLoss];
/// The headers that name the parent of a span, by W3C's Trace Context.
static PARENT_HEADERS: [HeaderName; 2] =
    [HeaderName::from_static("traceparent"), HeaderName::from_static("tracestate")];
/// The HTTP methods that may appear in a span.
static METHODS: [Method; 9] = [
    Method::GET,
    Method::HEAD,
    Method::POST,
    Method::PUT,
    Method::DELETE,
    Method::CONNECT,
    Method::OPTIONS,
    Method::TRACE,
    Method::PATCH,
];

/// Whether supervisors and monitoring call this route on a schedule. Its spans would bury those of the clients.
fn is_polled(route: &str) -> bool {
    matches!(
        route,
        "/metrics"
            | "/health"
            | "/livez"
            | "/readyz"
            | "/grpc.health.v1.Health/{*method}"
            | "/debug/pprof/profile"
            | "/debug/pprof/heap"
    )
}

/// A request in flight. Its span ends with the response, or when the client stops waiting.
#[derive(Debug)]
pub(crate) struct TracedRequest {
    span: Span,
    is_grpc: bool,
    writes: Arc<SampledWrites>,
    queue: Arc<WriteQueue>,
}

impl TracedRequest {
    /// Begins the span of a request, if it is sampled.
    pub(crate) fn begin(
        spans: &Spans,
        head: &Head<'_, impl Headers>,
        route: Option<&str>,
        scheme: &'static str,
    ) -> Option<Box<Self>> {
        if route.is_some_and(is_polled) {
            return None;
        }

        let parent = TraceContextPropagator::new().extract_with_context(&Context::new(), &ParentHeaders(head.headers));
        let service = route.filter(|_| is_grpc(head.headers)).and_then(|route| route.strip_suffix(GRPC_ROUTE_END));
        // Decide on sampling first, and only name spans that are recorded.
        let builder = spans.tracer.span_builder("").with_kind(SpanKind::Server);
        let mut span = spans.tracer.build_with_context(builder, &parent);
        if !span.is_recording() {
            return None;
        }

        span.set_attribute(KeyValue::new("raft.node", number(spans.node)));
        match service {
            Some(service) => name_grpc(&mut span, service.trim_start_matches('/'), head.path),
            None => name_http(&mut span, head.method, route, scheme),
        }

        let writes = SampledWrites::new(span.span_context().clone());
        Some(Box::new(Self { span, is_grpc: service.is_some(), writes, queue: Arc::clone(&spans.writes) }))
    }

    /// Where the request's handler must note its writes.
    pub(crate) fn writes(&self) -> Arc<SampledWrites> {
        Arc::clone(&self.writes)
    }

    /// Lets the span end with the body of this response.
    pub(crate) fn end_with(mut self, response: Response) -> Response {
        self.answered(grpc_code(response.headers()), response.status());
        response.map(|body| Body::new(TracedBody { body, call: self }))
    }

    /// Records the outcome: the `code` of a gRPC call if it is known yet, or the `status` of another request.
    pub(crate) fn answered(&mut self, code: Option<Code>, status: StatusCode) {
        // The writes are queued only here. A handler may outlive a client that has left, and with it the span.
        self.queue.add(&self.writes);

        if self.is_grpc {
            return self.ended_grpc(code);
        }
        self.span.set_attribute(KeyValue::new("http.response.status_code", i64::from(status.as_u16())));
        if status.is_server_error() {
            self.failed(status.as_str().to_owned());
        }
    }

    fn ended_grpc(&mut self, code: Option<Code>) {
        let Some(code) = code else { return };
        self.span.set_attribute(KeyValue::new("rpc.grpc.status_code", code as i64));
        if GRPC_FAULTS.contains(&code) {
            self.failed((code as i32).to_string());
        }
    }

    fn failed(&mut self, kind: String) {
        self.span.set_attribute(KeyValue::new("error.type", kind));
        self.span.set_status(Status::error(""));
    }
}

fn name_http(span: &mut Span, method: &Method, route: Option<&str>, scheme: &'static str) {
    // A client can send any text as the method.
    let known = METHODS.iter().find(|known| *known == method);
    let name = known.map_or("HTTP", Method::as_str);
    span.update_name(route.map_or_else(|| name.to_owned(), |route| format!("{name} {route}")));
    span.set_attribute(KeyValue::new("http.request.method", known.map_or("_OTHER", Method::as_str)));
    span.set_attribute(KeyValue::new("url.scheme", scheme));
    if let Some(route) = route {
        span.set_attribute(KeyValue::new("http.route", route.to_owned()));
    }
}

fn name_grpc(span: &mut Span, service: &str, path: &str) {
    let method = path.rsplit('/').next().unwrap_or_default();
    let is_name = |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let method = if (1..=METHOD_BYTES_MAX).contains(&method.len()) && is_name(method) { method } else { "_OTHER" };
    span.update_name(format!("{service}/{method}"));
    span.set_attribute(KeyValue::new("rpc.system", "grpc"));
    span.set_attribute(KeyValue::new("rpc.service", service.to_owned()));
    span.set_attribute(KeyValue::new("rpc.method", method.to_owned()));
}

/// Request headers, from which the parent span is extracted.
struct ParentHeaders<'a, H>(&'a H);

impl<H: Headers> Extractor for ParentHeaders<'_, H> {
    fn get(&self, key: &str) -> Option<&str> {
        let name = PARENT_HEADERS.iter().find(|name| name.as_str() == key)?;
        self.0.texts(name.clone()).next()?
    }

    fn keys(&self) -> Vec<&str> {
        PARENT_HEADERS.iter().map(HeaderName::as_str).collect()
    }
}

/// Passes a body through, and ends the span when the body ends or is dropped.
struct TracedBody {
    body: Body,
    call: TracedRequest,
}

impl HttpBody for TracedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        match &frame {
            Some(Ok(frame)) => {
                if self.call.is_grpc
                    && let Some(trailers) = frame.trailers_ref()
                {
                    self.call.ended_grpc(grpc_code(trailers));
                }
            }
            Some(Err(_)) => self.call.failed(String::from("body")),
            None => self.call.span.end(),
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
