//! Counts the bytes of the requests in flight over sibling clients, so that `pending_bytes_max` bounds their sum.
//!
//! An equal part for each of eight siblings would refuse one of them at an eighth of the bound, while the others are idle.
//! So each may use what the others leave.
//!
//! Invariant: the total is the sum of what each living sibling has published last. A driver publishes once for each batch
//! of requests, so the sum can pass the bound by one batch of each sibling.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// One client's part of the total.
#[derive(Debug)]
pub(super) struct PendingShare {
    total_bytes: Arc<AtomicUsize>,
    own_bytes: usize,
}

impl PendingShare {
    pub(super) fn new(total_bytes: Arc<AtomicUsize>) -> Self {
        Self { total_bytes, own_bytes: 0 }
    }

    /// The bytes that the other clients have in flight.
    pub(super) fn of_siblings(&self) -> usize {
        self.total_bytes.load(Ordering::Relaxed).saturating_sub(self.own_bytes)
    }

    /// Tells the other clients that this one has `bytes` in flight.
    pub(super) fn publish(&mut self, bytes: usize) {
        if bytes > self.own_bytes {
            self.total_bytes.fetch_add(bytes - self.own_bytes, Ordering::Relaxed);
        } else if bytes < self.own_bytes {
            self.total_bytes.fetch_sub(self.own_bytes - bytes, Ordering::Relaxed);
        }
        self.own_bytes = bytes;
    }
}

impl Drop for PendingShare {
    fn drop(&mut self) {
        self.publish(0);
    }
}
