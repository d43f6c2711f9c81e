//! The gateway: serves HTTP/JSON and gRPC on its own threads, next to the shards of a node.
//!
//! Each of its threads is an ordinary client of the cluster, through `ringraft_client` (`threads.rs`).
//!
//! ```text
//!   http client ──┐                                            ┌─▶ shard of the leader
//!   grpc client ──┼─▶ on each thread:   axum routes ── Client ─┤
//!   prometheus  ──┘        (http/, grpc/)        local node ◀──┴─▶ status of the local node: `view.rs`
//!                              └── telemetry/: spans ──▶ collector
//! ```
//!
//! Invariants:
//! - Nothing here runs on a shard's thread, or wakes a shard except through its socket.
//! - [`Settings`] bounds connections, concurrent requests, bodies, responses and waits, for all threads together.
//! - A write is answered once committed, or with an error code that says whether it may have been.
//! - [`Running::stop`] stops the gateway after the requests in flight.
//!
//! The gateway's only cluster state is a briefly cached view.

mod auth;
mod commands;
mod counting;
mod date;
mod entrance;
mod errors;
#[cfg(test)]
mod fake;
pub mod grpc;
pub mod http;
mod http1;
mod http2;
mod limits;
mod listen;
mod observed;
mod once;
mod operator;
mod pacing;
mod readiness;
mod request_head;
mod running;
mod settings;
mod shared_port;
mod state;
mod telemetry;
mod threads;
mod view;
mod watching;

pub use errors::{Code, Failure};
pub use operator::{AdminAnswer, Operator};
pub use running::{Addresses, Running, StartError, start};
pub use settings::{CpuProfile, Forwarding, OwnNode, Profiler, ReplicaChange, Settings, Sources, Telemetry};
pub use shared_port::SharedPort;
pub use state::{GatewayState, WriteRoute};
pub use view::ClusterView;
