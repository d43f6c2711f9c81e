//! The gateway: HTTP/JSON and gRPC beside the shards of a node, on one thread of its own.
//!
//! It is an ordinary client of the cluster, through `ringraft_client`.
//!
//! ```text
//!   http client ──┐                                            ┌─▶ shard of the leader
//!   grpc client ──┼─▶ one tokio thread: axum routes ── Client ─┤
//!   prometheus  ──┘        (http/, grpc/)          own node ◀──┴─▶ status of the own node: `view.rs`
//!                              └── telemetry/: spans ──▶ collector
//! ```
//!
//! Invariants: nothing here runs on a shard's thread or wakes it other than by its socket; connections, requests at once,
//! bodies, answers and waits are bounded by [`Settings`]; a write is answered when it is committed, or with a code that says whether
//! it may have been; it stops by [`Running::stop`], after the requests that are under way.
//!
//! It keeps no state of the cluster but a view of it that is at most a moment old.

mod answers;
mod callers;
mod commands;
mod errors;
#[cfg(test)]
mod fake;
mod gate;
pub mod grpc;
pub mod http;
mod leftovers;
mod listen;
mod once;
mod operator;
mod origin;
mod request_head;
mod running;
mod settings;
mod state;
mod telemetry;
mod unverified;
mod view;
mod watching;

pub use errors::{Code, Failure};
pub use operator::{AdminAnswer, Operator};
pub use running::{Addresses, Running, StartError, start};
pub use settings::{CpuProfile, Profiler, ReplicaChange, Settings, Sources, Telemetry};
pub use state::{GatewayState, WriteRoute};
pub use view::{ClusterView, ElsewhereView, FollowerView, NodeView, ReplicaView};
