//! HTTP: the routes of clients and of operators.
//!
//! ```text
//!   /kv/{key}  /kv  /batch  /commands  /watch  clients: kv, list, batch, commands, watch
//!   /health /livez /readyz                     probes: cluster
//!   /cluster/status /cluster/nodes             people: cluster
//!   /admin/status /admin/nodes /admin/...      operators: cluster, admin
//!   /metrics /openapi.json                     programs: metrics, the description of all this
//! ```
//! Invariants: `openapi.json` describes every route here and no other; clients' requests beyond `requests_max` are
//! refused, probes and operators' are not; every answer is within the bounds of `answers`; every error is JSON. `pprof`
//! is exempt from all of this: it has an address of its own, one answer at a time, and errors for `go tool pprof`.
//!
//! It does no I/O of its own.

mod admin;
mod answer;
mod batch;
mod body;
mod cluster;
mod commands;
mod headers;
pub(crate) mod kv;
mod list;
mod pprof;
mod query;
pub(crate) mod reply;
mod watch;

use axum::Router;
use axum::http::StatusCode;
use axum::middleware;
use axum::routing::{delete, get, post, put};
use ringraft_access::ClusterRight;

pub use self::pprof::profile_router;
use crate::auth::callers::CallerState;
use crate::errors::{Code, Failure};
use crate::limits::answers::bounded;
use crate::request_head::BATCH;
use crate::state::GatewayState;

/// The description of the routes, OpenAPI 3.1.
pub const OPENAPI: &str = include_str!("../../openapi.json");

/// The routes of HTTP, gRPC's not among them.
pub fn router(state: &GatewayState) -> Router {
    // Watches have their own limit, because their responses never end.
    let watch = Router::new().route("/watch", get(watch::watch)).with_state(state.clone());
    clients(state).merge(watch).merge(operators(state)).merge(watchers_router(state))
}

/// The client routes, limited by `requests_max`.
fn clients(state: &GatewayState) -> Router {
    Router::new()
        .route(kv::ROUTE, put(kv::routed).post(kv::routed).get(kv::routed).delete(kv::routed))
        .route("/kv", get(list::list))
        .route(BATCH, post(batch::batch))
        .route("/commands", post(commands::run))
        .route_layer(middleware::from_fn_with_state(state.http_lane(), bounded))
        .with_state(state.clone())
}

/// The operator routes.
fn operators(state: &GatewayState) -> Router {
    Router::new()
        .route("/cluster/status", get(cluster::status))
        .route("/cluster/nodes", get(cluster::nodes))
        .route("/admin/status", get(cluster::admin_status))
        .route("/admin/nodes", post(admin::add_node).delete(admin::remove_named))
        .route("/admin/nodes/{id}", delete(admin::remove_node))
        .route("/admin/transfer", post(admin::transfer))
        .route("/admin/snapshot", post(admin::snapshot))
        .route("/openapi.json", get(openapi))
        .route_layer(middleware::from_fn_with_state(state.operators_lane(), bounded))
        .with_state(state.clone())
}

/// The routes for probes and monitoring. They expose no stored data.
pub fn watchers_router(state: &GatewayState) -> Router {
    Router::new()
        .route("/health", get(cluster::readyz))
        .route("/readyz", get(cluster::readyz))
        .route("/livez", get(cluster::livez))
        .route("/metrics", get(metrics))
        .route_layer(middleware::from_fn_with_state(state.operators_lane(), bounded))
        .with_state(state.clone())
}

async fn metrics(CallerState(state): CallerState) -> answer::HandlerResult {
    state.check(ClusterRight::Status)?;
    Ok(answer::response(StatusCode::OK, "application/openmetrics-text; version=1.0.0; charset=utf-8", state.metrics()))
}

async fn openapi() -> reply::Reply {
    answer::response(StatusCode::OK, "application/json", OPENAPI)
}

/// Adds the error responses for unknown routes and methods to a router.
pub fn finish(routes: Router) -> Router {
    let unknown =
        || async { Failure::new(Code::NotFound, "there is no such route; /openapi.json of http_address lists them") };
    let wrong = || async { Failure::new(Code::MethodNotAllowed, "this route does not take this method; see Allow") };
    routes.fallback(unknown).method_not_allowed_fallback(wrong)
}
