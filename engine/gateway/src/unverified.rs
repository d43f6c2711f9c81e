//! Clients of a secured node that have shown no certificate: their connections stay only if a request has a token that counts.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::sleep;

/// A client without a certificate.
#[derive(Debug)]
pub(crate) struct UnverifiedClient {
    pub(crate) from: IpAddr,
    /// Whether a request on this connection had a token that counts.
    is_known: AtomicBool,
}

impl UnverifiedClient {
    pub(crate) fn new(from: IpAddr) -> Arc<Self> {
        Arc::new(Self { from, is_known: AtomicBool::new(false) })
    }

    /// A request had a token that counts.
    pub(crate) fn met(&self) {
        self.is_known.store(true, Ordering::Relaxed);
    }

    /// Waits until it is clear that nobody with a token is there: others would find no place.
    pub(crate) async fn is_idle(&self, patience: Duration) {
        sleep(patience).await;
        if self.is_known.load(Ordering::Relaxed) {
            std::future::pending::<()>().await;
        }
    }
}
