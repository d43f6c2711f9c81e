//! Bounds the spans that wait for the collector, and logs how many are dropped.
//!
//! The queue of the library drops spans without telling its user. So this admits a span only if that queue has room.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use opentelemetry::Context;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{BatchSpanProcessor, Span, SpanData, SpanProcessor};
use tracing::warn;

/// Spans that wait to be sent; more are dropped.
pub(super) const QUEUE_MAX: usize = 4_096;
/// The least time between two warnings.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// The spans that have ended and are not sent.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    queued: AtomicUsize,
    /// The spans that were dropped since the last warning.
    dropped: AtomicUsize,
    warned_at: Mutex<Option<Instant>>,
}

impl Backlog {
    /// Counts a span as queued, or as dropped if there is no room.
    fn admit(&self) -> bool {
        let grow = |queued| (queued < QUEUE_MAX).then_some(queued + 1);
        let has_room = self.queued.fetch_update(Ordering::Relaxed, Ordering::Relaxed, grow).is_ok();
        if !has_room {
            self.note_dropped(1);
        }
        has_room
    }

    /// Notes that the exporter has taken spans from the queue.
    pub(super) fn note_taken(&self, spans: usize) {
        self.queued.fetch_sub(spans, Ordering::Relaxed);
    }

    pub(super) fn note_dropped(&self, spans: usize) {
        self.dropped.fetch_add(spans, Ordering::Relaxed);
    }

    /// Logs the spans that were dropped since the last warning, if one is due. Returns their number.
    pub(super) fn warn(&self, now: Instant) -> usize {
        let mut warned_at = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        if warned_at.is_some_and(|at| now < at + WARNING_PAUSE) {
            return 0;
        }

        let spans = self.dropped.swap(0, Ordering::Relaxed);
        if spans > 0 {
            *warned_at = Some(now);
            warn!(spans, "spans come faster than they can be sent, and some are dropped: lower tracing_sample_ratio");
        }
        spans
    }
}

/// The library's processor behind a [`Backlog`].
#[derive(Debug)]
pub(super) struct CountingProcessor {
    pub(super) batches: BatchSpanProcessor,
    pub(super) backlog: Arc<Backlog>,
}

impl SpanProcessor for CountingProcessor {
    fn on_start(&self, span: &mut Span, context: &Context) {
        self.batches.on_start(span, context);
    }

    fn on_end(&self, span: SpanData) {
        if self.backlog.admit() {
            self.batches.on_end(span);
        }
    }

    fn force_flush(&self) -> OTelSdkResult {
        self.batches.force_flush()
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.batches.shutdown_with_timeout(timeout)
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.batches.set_resource(resource);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_dropped_span_is_logged_once_and_at_most_one_line_comes_in_a_minute() {
        let (backlog, start) = (Backlog::default(), Instant::now());
        assert_eq!((0..QUEUE_MAX + 7).filter(|_| backlog.admit()).count(), QUEUE_MAX);
        assert_eq!(backlog.warn(start), 7);

        backlog.note_taken(1);
        assert!(backlog.admit() && !backlog.admit());
        assert_eq!(backlog.warn(start + WARNING_PAUSE / 2), 0);
        assert_eq!(backlog.warn(start + WARNING_PAUSE), 1);
    }
}
