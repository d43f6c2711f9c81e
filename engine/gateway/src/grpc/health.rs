//! `grpc.health.v1.Health`: reports on demand whether this node is serving.
//!
//! Invariant: the status is serving if the node responds, is not stopping, and every replica has applied what was committed before it
//! started. A leader is not required: without one the node still serves stale reads, and other calls report the error.

use std::pin::Pin;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::Health;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use super::proto::{admin, kv};
use crate::state::GatewayState;

/// Polling interval for health watches.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The service.
#[derive(Clone, Debug)]
pub(super) struct HealthService {
    state: GatewayState,
}

impl HealthService {
    pub(super) fn new(state: GatewayState) -> Self {
        Self { state }
    }

    async fn status(&self, service: &str) -> Option<ServingStatus> {
        let known = ["", kv::kv_service_server::SERVICE_NAME, admin::admin_service_server::SERVICE_NAME];
        if !known.contains(&service) {
            return None;
        }
        if self.state.is_stopping() {
            return Some(ServingStatus::NotServing);
        }
        let view = self.state.view().await;
        let serves = view.is_some_and(|view| !view.repairing && view.replicas.values().all(|replica| replica.serving));
        Some(if serves { ServingStatus::Serving } else { ServingStatus::NotServing })
    }
}

fn response(status: ServingStatus) -> HealthCheckResponse {
    HealthCheckResponse { status: status.into() }
}

#[tonic::async_trait]
impl Health for HealthService {
    type WatchStream = Pin<Box<dyn Stream<Item = Result<HealthCheckResponse, Status>> + Send>>;

    async fn check(&self, request: Request<HealthCheckRequest>) -> Result<Response<HealthCheckResponse>, Status> {
        match self.status(&request.get_ref().service).await {
            Some(status) => Ok(Response::new(response(status))),
            None => Err(Status::not_found(format!("there is no service {:?}", request.get_ref().service))),
        }
    }

    /// Sends the current status immediately, then every change.
    async fn watch(&self, request: Request<HealthCheckRequest>) -> Result<Response<Self::WatchStream>, Status> {
        let (service, name) = (self.clone(), request.into_inner().service);
        let (sender, receiver) = mpsc::channel(1);
        tokio::spawn(async move {
            let mut reported = None;
            loop {
                let status = service.status(&name).await.unwrap_or(ServingStatus::ServiceUnknown);
                if reported != Some(status) && sender.send(Ok(response(status))).await.is_err() {
                    return;
                }
                reported = Some(status);
                tokio::select! {
                    () = sleep(CHECK_INTERVAL) => {}
                    () = sender.closed() => return,
                }
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(receiver))))
    }
}
