//! The entrance for the requests of one connection, and the short way for whole ones.
//!
//! # The problem
//!
//! The general way takes any body, and any response. It pays for that with boxed futures and bodies, and with maps of
//! headers: twenty allocations for a put, each of which has left the CPU's cache when it is used again.
//!
//! But most requests are *whole*: they are for one key, and their body has arrived with their head. Such a request is checked
//! here at once, and its connection then runs the same handler without those layers.
//!
//! # Invariants
//!
//! - A request that lacks a token, comes from a foreign web page, or exceeds `requests_max` is left to the general way, which
//!   gives the refusal. Permissions and the limits of users are checked by the handler, on both ways.
//! - A request has the same metrics and the same span on both ways. But the span of a whole gRPC call ends when its
//!   response is made, just before it is sent.

use std::cell::Cell;
use std::sync::Arc;

use axum::extract::Request;

use super::{Answering, Entrance};
use crate::auth::callers::{ClientIdentity, RequestSource};
use crate::auth::origin;
use crate::counting::CountedRequest;
use crate::grpc::keys::{self, KeyMessage, WholeCall};
use crate::http::kv::{self, WholeRequest};
use crate::limits::answers::{Admitted, ClientOutbox, Lane};
use crate::limits::slots::SlotTicket;
use crate::observed::ObservedRequest;
use crate::request_head::{Head, Headers, is_grpc};

/// Takes the requests of one connection.
pub(crate) struct ClientEntrance {
    entrance: Arc<Entrance>,
    source: Arc<RequestSource>,
    outbox: Arc<ClientOutbox>,
    /// The first request settles the ticket of the connection's slot.
    ticket: Cell<Option<SlotTicket>>,
}

impl ClientEntrance {
    pub(crate) fn new(
        entrance: Arc<Entrance>,
        source: RequestSource,
        outbox: Arc<ClientOutbox>,
        ticket: Option<SlotTicket>,
    ) -> Self {
        Self { entrance, source: Arc::new(source), outbox, ticket: Cell::new(ticket) }
    }

    /// Answers any request, on the general way.
    pub(crate) fn answer(&self, request: Request) -> Answering {
        self.settle();
        self.entrance.call(&self.source, &self.outbox, request)
    }

    /// Begins an HTTP request whose body of `body_bytes` has arrived. Returns `None` if it must take the general way.
    pub(crate) fn begin_request(&self, head: &Head<'_, impl Headers>, body_bytes: usize) -> Option<WholeRequest> {
        let guards = &self.entrance.guards;
        let is_for_key = self.entrance.has_http_keys && kv::is_direct(head.method, head.path, body_bytes > 0);
        if !is_for_key || is_grpc(head.headers) || body_bytes > guards.state.settings().body_bytes_max {
            return None;
        }

        let (source, mut admitted) = self.admit(head, guards.state.http_lane(), false)?;
        admitted.count_arrived(body_bytes).ok()?;
        let observed = self.observe(head, kv::ROUTE, &source);
        Some(WholeRequest::new(&guards.state, &source, head, admitted, observed))
    }

    /// Begins a gRPC call, and takes its headers and its message. Returns `None` if it must take the general way.
    pub(crate) fn begin_call(&self, request: &mut Request) -> Option<WholeCall> {
        let guards = &self.entrance.guards;
        if self.entrance.grpc_keys.is_none() || !KeyMessage::is_expected(request) {
            return None;
        }

        let (source, mut admitted) = self.admit(&Head::of(request), guards.state.grpc_lane(), true)?;
        let message = KeyMessage::take(request, &mut admitted, guards.state.settings().body_bytes_max)?;
        let observed = self.observe(&Head::of(request), keys::ROUTE, &source);
        Some(WholeCall::new(&guards.state, &source, request, message, admitted, observed))
    }

    /// It must be called only once the short way is certain, or the general way would report the request again.
    fn observe(&self, head: &Head<'_, impl Headers>, route: &str, source: &RequestSource) -> ObservedRequest {
        let guards = &self.entrance.guards;
        ObservedRequest {
            counted: CountedRequest::of(head, &guards.node),
            traced: guards.trace(head, Some(route), source),
        }
    }

    /// Admits a request to its lane, unless anything speaks against the short way. It also returns who has sent it.
    fn admit(
        &self,
        head: &Head<'_, impl Headers>,
        lane: Arc<Lane>,
        is_grpc: bool,
    ) -> Option<(Arc<RequestSource>, Admitted)> {
        self.settle();
        let guards = &self.entrance.guards;
        if self.outbox.is_full() {
            return None;
        }

        let source = self.source.with_token_of(head.headers);
        let has_credentials = matches!(source.identity, ClientIdentity::Named(_));
        if !has_credentials || origin::refusal(head, &source, guards.state.settings()).is_some() {
            return None;
        }
        Some((source, lane.admit(Arc::clone(&self.outbox), is_grpc).ok()?))
    }

    /// Notes that the head of a request has arrived, so the connection keeps its slot.
    pub(crate) fn settle(&self) {
        if let Some(ticket) = self.ticket.take() {
            ticket.settle();
        }
    }
}
