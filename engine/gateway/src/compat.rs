//! What releases export and the product does not use: two entry points that only forward, and a copy of the gRPC types.

use std::num::NonZero;

use crate::running::{Launch, Running, StartError, launch};
use crate::settings::{OwnNode, Settings, Sources};
use crate::state::WATCHES_MAX;

/// Starts the gateway on a thread of its own; returns when everything is bound.
///
/// # Errors
/// [`StartError`].
pub fn start(settings: Settings, sources: Sources) -> Result<Running, StartError> {
    start_on_threads(settings, sources, NonZero::<usize>::MIN)
}

/// Like [`start`], but spreads the connections over several threads.
///
/// # Errors
/// [`StartError`].
pub fn start_on_threads(settings: Settings, sources: Sources, threads: NonZero<usize>) -> Result<Running, StartError> {
    launch(Launch {
        settings,
        sources,
        threads,
        watches_max: WATCHES_MAX,
        stopping: std::sync::Arc::default(),
        node: OwnNode::default(),
        shares_port: false,
    })
}

/// Messages, clients and servers of the gRPC services. They get no new fields or calls: for those, generate code from
/// the `.proto` files.
#[allow(missing_docs, unreachable_pub, clippy::all, clippy::pedantic, reason = "generated")]
pub mod proto {
    /// `kv.v1`.
    pub mod kv {
        include!("../proto/generated/frozen/kv.v1.rs");
    }

    /// `admin.v1`.
    pub mod admin {
        include!("../proto/generated/frozen/admin.v1.rs");
    }
}
