//! TLS clients without a certificate. Their connections stay open only if a request presents a valid token.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::sleep;

/// A client without a certificate.
#[derive(Debug)]
pub(crate) struct UnverifiedClient {
    pub(crate) from: IpAddr,
    pub(crate) port: u16,
    /// Whether a request on this connection had a valid token.
    is_known: AtomicBool,
}

impl UnverifiedClient {
    pub(crate) fn new(from: IpAddr, port: u16) -> Arc<Self> {
        Arc::new(Self { from, port, is_known: AtomicBool::new(false) })
    }

    /// Records that a request had a valid token.
    pub(crate) fn met(&self) {
        self.is_known.store(true, Ordering::Relaxed);
    }

    /// Returns if no valid token arrives within `timeout`, so that such connections cannot crowd out others.
    pub(crate) async fn is_idle(&self, timeout: Duration) {
        sleep(timeout).await;
        if self.is_known.load(Ordering::Relaxed) {
            std::future::pending::<()>().await;
        }
    }
}
