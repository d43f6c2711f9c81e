//! The way of a request from its connection to its handler.
//!
//! ```text
//!   whole, and for one key ─────────▶ `client.rs` ──────────────────────────┐
//!   other /kv/{key}, KVService ─────┐                                       ├─▶ handler
//!                                   ├─▶ guards ─▶ limits of its lane ───────┘
//!   any other path ───▶ the router ─┘
//! ```
//! The router clones its layers for each request, which costs more than the handler of a put. So requests for keys skip it.
//!
//! Invariants:
//! - Every request but a whole one passes [`Guards::pass`]: metrics, traces, credentials, `Host` and `Origin`, and the
//!   draining of its body.
//! - A request that is refused there takes neither a permit nor memory beyond the buffer of its connection.

mod client;

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use axum::Router;
use axum::body::HttpBody;
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use tower::Service;

pub(crate) use self::client::ClientEntrance;
use crate::auth::callers::{self, RequestSource};
use crate::auth::origin;
use crate::counting::CountedRequest;
use crate::grpc::keys::{self, KeyCalls};
use crate::http::{self, kv};
use crate::limits::answers::{ClientOutbox, Handling, answered};
use crate::limits::leftovers::Leftovers;
use crate::request_head::{Head, Headers, is_grpc};
use crate::settings::OwnNode;
use crate::state::GatewayState;
use crate::telemetry::{Spans, TracedRequest};

/// The future of a response: its handler, and what the guards do when that has ended.
pub(crate) struct Answering {
    handling: Handling,
    leftovers: Option<Leftovers>,
    counted: Option<CountedRequest>,
    traced: Option<Box<TracedRequest>>,
}

impl Answering {
    /// For a handler that passes the guards itself.
    fn of(handling: Handling) -> Self {
        Self { handling, leftovers: None, counted: None, traced: None }
    }
}

impl Future for Answering {
    type Output = Result<Response, Infallible>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let mut response = ready!(self.handling.as_mut().poll(context));

        // The response waits until the client has sent its whole body.
        if let Some(leftovers) = self.leftovers.take().filter(Leftovers::are_expected) {
            self.handling = Box::pin(async move {
                leftovers.read().await;
                response
            });
            return self.poll(context);
        }

        if let Some(counted) = self.counted.take() {
            counted.answered(&response);
        }
        if let Some(traced) = self.traced.take() {
            response = traced.end_with(response);
        }
        Poll::Ready(Ok(response))
    }
}

/// The steps that all requests of a gateway share.
pub(crate) struct Guards {
    pub(crate) state: GatewayState,
    pub(crate) node: Arc<OwnNode>,
    pub(crate) spans: Option<Spans>,
}

impl Guards {
    /// Checks a request, and lets `handle` answer it. `route` is the pattern that its path has matched.
    fn pass(
        &self,
        source: &RequestSource,
        route: Option<&str>,
        mut request: Request,
        handle: impl FnOnce(Request) -> Handling,
    ) -> Answering {
        let settings = self.state.settings();
        let counted = CountedRequest::of(&Head::of(&request), &self.node);
        let traced = self.trace(&Head::of(&request), route, source);
        if let Some(traced) = &traced {
            request.extensions_mut().insert(traced.writes());
        }
        let leftovers = Leftovers::of(&mut request, settings);

        let refusal = callers::refusal(&request, &source.identity, &self.state)
            .or_else(|| origin::refusal(&Head::of(&request), source, settings).map(IntoResponse::into_response));
        let handling = match refusal {
            Some(refusal) => answered(refusal),
            None => handle(request),
        };
        Answering { handling, leftovers, counted, traced }
    }

    /// Begins the span of a request, if this node makes spans and samples it.
    fn trace(
        &self,
        head: &Head<'_, impl Headers>,
        route: Option<&str>,
        source: &RequestSource,
    ) -> Option<Box<TracedRequest>> {
        TracedRequest::begin(self.spans.as_ref()?, head, route, source.scheme)
    }

    /// Puts the guards before all routes, and before the answers for unknown routes and methods.
    pub(crate) fn before(self: &Arc<Self>, routes: Router) -> Router {
        http::finish(routes).layer(from_fn_with_state(Arc::clone(self), pass_routed))
    }
}

async fn pass_routed(State(guards): State<Arc<Guards>>, request: Request, next: Next) -> Result<Response, Infallible> {
    let source = RequestSource::of(request.extensions());
    let route = request.extensions().get::<MatchedPath>().cloned();
    guards.pass(&source, route.as_ref().map(MatchedPath::as_str), request, |request| Box::pin(next.run(request))).await
}

/// What a listener serves.
pub(crate) struct Entrance {
    guards: Arc<Guards>,
    router: Router,
    has_http_keys: bool,
    grpc_keys: Option<KeyCalls>,
}

impl Entrance {
    /// Serves only these routes.
    pub(crate) fn of_routes(guards: &Arc<Guards>, routes: Router) -> Self {
        Self { guards: Arc::clone(guards), router: guards.before(routes), has_http_keys: false, grpc_keys: None }
    }

    /// Serves HTTP, gRPC, or both.
    pub(crate) fn of_clients(guards: &Arc<Guards>, has_http: bool, has_grpc: bool) -> Self {
        let state = &guards.state;
        let routes = if has_http { http::router(state) } else { Router::new() };
        let routes = if has_grpc { routes.merge(crate::grpc::router(state)) } else { routes };
        let grpc_keys = has_grpc.then(|| KeyCalls::new(state));
        Self { has_http_keys: has_http, grpc_keys, ..Self::of_routes(guards, routes) }
    }

    /// Answers a request. `connection` describes the connection that it came on.
    pub(crate) fn call(
        &self,
        connection: &Arc<RequestSource>,
        outbox: &Arc<ClientOutbox>,
        mut request: Request,
    ) -> Answering {
        let source = connection.with_token_of(request.headers());

        // The router's way also serves a connection that has no space for responses, so no other way need wait for it.
        if !outbox.is_full() {
            let state = &self.guards.state;
            let has_body = !request.body().is_end_stream();
            if self.has_http_keys && kv::is_direct(request.method(), request.uri().path(), has_body) {
                return self.guards.pass(&source, Some(kv::ROUTE), request, |request| {
                    match state.http_lane().admit(Arc::clone(outbox), is_grpc(request.headers())) {
                        Ok(admitted) => kv::answer(state, &source, admitted, request),
                        Err(refusal) => answered(*refusal),
                    }
                });
            }
            if let Some(calls) = &self.grpc_keys
                && request.uri().path().starts_with(keys::PREFIX)
            {
                return self.guards.pass(&source, Some(keys::ROUTE), request, |request| {
                    match state.grpc_lane().admit(Arc::clone(outbox), is_grpc(request.headers())) {
                        Ok(admitted) => calls.answer(&source, admitted, request),
                        Err(refusal) => answered(*refusal),
                    }
                });
            }
        }

        request.extensions_mut().insert(source);
        request.extensions_mut().insert(Arc::clone(outbox));
        let routed = self.router.clone().call(request);
        Answering::of(Box::pin(async move { routed.await.into_response() }))
    }
}

#[cfg(test)]
mod costs;
#[cfg(test)]
mod tests;
