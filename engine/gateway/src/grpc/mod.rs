//! gRPC: the key-value, admin, health and reflection services, as routes that are merged with the HTTP routes.
//!
//! ```text
//!   proto/*.proto ──generated─▶ proto::{kv, admin}: messages and service traits
//!   call ──▶ kv.rs, batch.rs, watch.rs, admin.rs ──▶ State ──▶ answer, or status.rs: code and details
//! ```
//!
//! Invariants: a call's deadline also applies to its cluster requests; message size is checked before decoding; a write
//! is answered after it commits; an error says whether the request may have taken effect.
//!
//! There are no redirects. A node forwards calls to the leader, and includes the leader's id in errors.

mod admin;
mod batch;
mod call;
mod cluster;
pub(crate) mod codec;
mod deadline;
mod execute;
mod health;
pub(crate) mod keys;
mod kv;
pub mod proto;
mod range;
pub(crate) mod status;
mod watch;

use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::routing::any_service;
use tonic::server::NamedService;
use tonic_health::pb::health_server::HealthServer;
use tonic_reflection::server::Builder as ReflectionBuilder;

use self::health::HealthService;
use self::keys::KeyCalls;
use self::proto::admin::admin_service_server::AdminServiceServer;
use crate::limits::answers::bounded;
use crate::state::GatewayState;

/// The `.proto` files, compiled.
const DESCRIPTORS: &[u8] = include_bytes!("../../proto/generated/descriptors.bin");

/// Maximum response size: the default receive limit of gRPC clients.
const ANSWER_BYTES_MAX: usize = 4 << 20;

/// The routes of the gRPC services.
pub fn router(state: &GatewayState) -> Router {
    let bytes_max = state.settings().body_bytes_max;
    let kv = KeyCalls::new(state).service;
    let admin = AdminServiceServer::new(admin::AdminApi::new(state.clone())).max_decoding_message_size(bytes_max);
    let health = HealthServer::new(HealthService::new(state.clone())).max_decoding_message_size(bytes_max);
    let mut routes = Router::new()
        .route(&path_of(&kv), any_service(kv).layer(from_fn_with_state(state.grpc_lane(), bounded)))
        .route(&path_of(&admin), any_service(admin).layer(from_fn_with_state(state.operators_lane(), bounded)))
        .route_service(&path_of(&health), health);
    // Serve both versions, because older tools only know v1alpha.
    if let Ok(reflection) = reflection().build_v1alpha() {
        routes = routes.route_service(&path_of(&reflection), reflection);
    }
    if let Ok(reflection) = reflection().build_v1() {
        routes = routes.route_service(&path_of(&reflection), reflection);
    }
    routes
}

fn reflection() -> ReflectionBuilder<'static> {
    ReflectionBuilder::configure()
        .register_encoded_file_descriptor_set(DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
}

fn path_of<S: NamedService>(_service: &S) -> String {
    format!("/{}/{{*method}}", S::NAME)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reflection_knows_the_files() {
        assert!(reflection().build_v1().is_ok() && reflection().build_v1alpha().is_ok());
    }

    #[test]
    fn the_path_of_keys_is_that_of_the_service() {
        assert!(keys::ROUTE.starts_with(keys::PREFIX));
        assert_eq!(keys::PREFIX, format!("/{}/", proto::kv::kv_service_server::SERVICE_NAME));
    }
}
