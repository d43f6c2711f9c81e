//! Notes the writes of a sampled request, and queues them until their steps are looked up.
//!
//! A handler knows when it sent a write, when the answer came, and which log entry holds the write. What happened in
//! between is known only to the shards, and the request must not wait until they are asked.
//!
//! ```text
//!   handler ── SampledWrites of its request ── the response is made ──▶ WriteQueue ──▶ `timelines.rs`
//! ```
//! Invariants: only a sampled request has [`SampledWrites`]; a write is queued only if it was answered before the span
//! of its request ended; the queue holds at most [`WRITES_MAX`] writes, and drops further ones.

use std::mem;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use opentelemetry::trace::SpanContext;
use ringraft_net::wire::Position;
use rustix::time::{ClockId, clock_gettime};
use tokio::sync::Notify;

/// Writes that wait for their steps. The spans of all of them, five for each at most, enter the exporter's queue
/// together, and must leave room there for the spans of requests.
pub(super) const WRITES_MAX: usize = 512;

/// A log entry: its group and its index.
pub(super) type EntryId = (u32, u64);

/// Nanoseconds since this machine was started. The shards read the same clock.
pub(super) fn clock_ns() -> i64 {
    let now = clock_gettime(ClockId::Boottime);
    now.tv_sec * 1_000_000_000 + now.tv_nsec
}

/// A write that the cluster has answered.
#[derive(Clone, Debug)]
pub(super) struct AnsweredWrite {
    /// The span of its request.
    pub(super) parent: SpanContext,
    pub(super) entry: EntryId,
    /// When it was sent and answered, by [`clock_ns`].
    pub(super) sent_ns: i64,
    pub(super) answered_ns: i64,
    /// The wall clock at `sent_ns`.
    pub(super) sent_at: SystemTime,
}

impl AnsweredWrite {
    /// The wall-clock time of a moment between sending and answer.
    pub(super) fn time_of(&self, clock_ns: i64) -> SystemTime {
        self.sent_at + Duration::from_nanos((clock_ns - self.sent_ns).unsigned_abs())
    }
}

/// The answered writes of one sampled request. A batch has one for each of its groups.
#[derive(Debug)]
pub(crate) struct SampledWrites {
    parent: SpanContext,
    answered: Mutex<Vec<AnsweredWrite>>,
}

impl SampledWrites {
    pub(super) fn new(parent: SpanContext) -> Arc<Self> {
        Arc::new(Self { parent, answered: Mutex::default() })
    }

    /// Notes that a write is sent now.
    pub(crate) fn begin(&self) -> SentWrite<'_> {
        // The wall clock is read first. A pause between the two readings then makes the steps early and not late, so
        // that none ends after its request.
        let sent_at = SystemTime::now();
        SentWrite { request: self, sent_at, sent_ns: clock_ns() }
    }
}

/// A write that waits for its answer.
pub(crate) struct SentWrite<'a> {
    request: &'a SampledWrites,
    sent_at: SystemTime,
    sent_ns: i64,
}

impl SentWrite<'_> {
    /// Notes that the answer has come now.
    pub(crate) fn end(self, position: Position) {
        let Self { request, sent_at, sent_ns } = self;
        let answered_ns = clock_ns();
        let entry = (position.group, position.index);
        let write = AnsweredWrite { parent: request.parent.clone(), entry, sent_ns, answered_ns, sent_at };
        request.answered.lock().unwrap_or_else(PoisonError::into_inner).push(write);
    }
}

/// The writes of all requests whose steps are not looked up yet.
#[derive(Debug, Default)]
pub(super) struct WriteQueue {
    waiting: Mutex<Vec<AnsweredWrite>>,
    filled: Notify,
    dropped: AtomicUsize,
}

impl WriteQueue {
    /// Takes over the writes of a request, as far as there is room.
    pub(super) fn add(&self, request: &SampledWrites) {
        let writes = mem::take(&mut *request.answered.lock().unwrap_or_else(PoisonError::into_inner));
        if writes.is_empty() {
            return;
        }

        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        if waiting.is_empty() {
            self.filled.notify_one();
        }
        let room = WRITES_MAX - waiting.len();
        self.dropped.fetch_add(writes.len().saturating_sub(room), Ordering::Relaxed);
        waiting.extend(writes.into_iter().take(room));
    }

    /// The number of writes that have found no room since the last call. Each has lost at least one span.
    pub(super) fn take_dropped(&self) -> usize {
        self.dropped.swap(0, Ordering::Relaxed)
    }

    /// Returns when the first write since the last [`Self::take`] is there.
    pub(super) async fn filled(&self) {
        self.filled.notified().await;
    }

    pub(super) fn take(&self) -> Vec<AnsweredWrite> {
        mem::take(&mut *self.waiting.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
