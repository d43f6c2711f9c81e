//! Tracing: sends spans for requests, for the steps of their writes, and for changes of role, leader and term to a
//! collector, by OTLP over gRPC.
//!
//! Without [`Telemetry`] in the settings there is no span and no thread.
//!
//! ```text
//!   request ── request.rs: from its head to the end of the answer ──────────────┐
//!   its writes ── writes.rs ── timelines.rs asks the shards ── steps.rs ────────┤
//!   shards ── board ── Sources::changes, twice a second ── a span per change ───┴─▶ queue ── thread: batches ──▶ collector
//! ```
//! Invariants: shards never create or send spans, and do not know which requests are sampled;
//! a request never waits for the collector, since a full queue drops spans; spans contain no keys or values;
//! shutdown waits at most [`FLUSH_TIMEOUT`] for the collector.
//!
//! Metrics belong to the engine.

mod backlog;
mod exporter;
mod request;
mod steps;
mod timelines;
mod writes;

use std::sync::Arc;
use std::time::{Duration, Instant};

use opentelemetry::trace::{Span, SpanContext, SpanKind, TraceContextExt, TraceId, Tracer, TracerProvider};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{
    BatchConfigBuilder, BatchSpanProcessor, Sampler, SamplingResult, SdkTracer, SdkTracerProvider, ShouldSample,
    SpanProcessor,
};
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::sleep;
use tracing::debug;

use self::backlog::{Backlog, CountingProcessor, QUEUE_MAX};
use self::exporter::Exporter;
pub(crate) use self::request::TracedRequest;
use self::steps::{Flush, Step, WriteSteps, steps_of};
pub(crate) use self::timelines::Timelines;
use self::writes::{AnsweredWrite, WriteQueue};
pub(crate) use self::writes::{SampledWrites, SentWrite};
use crate::settings::{ReplicaChange, Sources, Telemetry};

/// Polling interval for replica state changes.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How long sampled writes gather for one lookup of their steps. A shard remembers 4,096 entries, so it may make 20,000
/// in a second before steps are lost.
const LOOKUP_DELAY: Duration = Duration::from_millis(200);
/// After the spans of this many writes, the thread serves its requests again.
const SLICE_WRITES: usize = 16;
/// Maximum spans per batch.
const BATCH_MAX: usize = 512;
/// How long a span waits for its batch to fill.
const BATCH_DELAY: Duration = Duration::from_secs(1);
/// Maximum wait for the collector at shutdown.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// Creates spans and queues them for export.
#[derive(Clone, Debug)]
pub(crate) struct Spans {
    node: u64,
    tracer: SdkTracer,
    provider: SdkTracerProvider,
    writes: Arc<WriteQueue>,
    backlog: Arc<Backlog>,
}

impl Spans {
    /// Sets up tracing for this node. Call it on the gateway's runtime, which does the sending. The error describes an
    /// invalid endpoint.
    pub(crate) fn new(node: u64, telemetry: &Telemetry) -> Result<Self, String> {
        let backlog = Arc::<Backlog>::default();
        let exporter = Exporter::new(&telemetry.endpoint, Arc::clone(&backlog))?;
        let batches = BatchConfigBuilder::default()
            .with_max_queue_size(QUEUE_MAX)
            .with_max_export_batch_size(BATCH_MAX)
            .with_scheduled_delay(BATCH_DELAY);
        let batches = BatchSpanProcessor::builder(exporter).with_batch_config(batches.build()).build();

        let processor = CountingProcessor { batches, backlog: Arc::clone(&backlog) };
        Ok(Self { backlog, ..Self::through(node, telemetry, processor) })
    }

    fn through(node: u64, telemetry: &Telemetry, processor: impl SpanProcessor + 'static) -> Self {
        let resource = Resource::builder()
            .with_service_name(telemetry.service_name.clone())
            .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
            .with_attribute(KeyValue::new("service.instance.id", node.to_string()))
            .build();
        let sampling = Sampling::new(telemetry.sample_ratio);
        let provider = SdkTracerProvider::builder().with_span_processor(processor).with_sampler(sampling);
        let provider = provider.with_resource(resource).build();
        Self { node, tracer: provider.tracer("ringraft"), provider, writes: Arc::default(), backlog: Arc::default() }
    }

    /// Creates a span for each replica state change and warns of dropped spans, until the future is dropped.
    pub(crate) async fn watch(&self, sources: &Sources) {
        loop {
            sleep(CHECK_INTERVAL).await;
            self.report_changes(sources);
            self.backlog.note_dropped(self.writes.take_dropped());
            self.backlog.warn(Instant::now());
        }
    }

    /// Creates the spans for the steps of sampled writes, until the future is dropped. Without such writes it asks no
    /// shard.
    pub(crate) async fn report_writes(&self, mut timelines: Timelines) {
        loop {
            self.writes.filled().await;
            sleep(LOOKUP_DELAY).await;

            let writes = self.writes.take();
            let Some(found) = timelines.look_up(writes.iter().map(|write| write.entry)).await else { continue };
            for slice in writes.chunks(SLICE_WRITES) {
                for write in slice {
                    if let Some(leader) = found.of_leader(write.entry)
                        && let Some(steps) = steps_of(write, leader, found.of_follower(&leader))
                    {
                        self.report_steps(write, &steps);
                    }
                }
                yield_now().await;
            }
        }
    }

    fn report_steps(&self, write: &AnsweredWrite, steps: &WriteSteps) {
        let report = |name, parent: &SpanContext, step: Step, more: Option<KeyValue>| {
            let (group, index) = write.entry;
            let attributes = [
                KeyValue::new("raft.node", number(step.node)),
                KeyValue::new("raft.group", i64::from(group)),
                KeyValue::new("raft.index", number(index)),
                KeyValue::new("raft.clock_error_us", number(step.error_ns.unsigned_abs().div_ceil(1_000))),
            ];
            let builder = self.tracer.span_builder(name).with_kind(SpanKind::Internal);
            let builder = builder.with_start_time(write.time_of(step.begin_ns));
            let builder = builder.with_attributes(attributes.into_iter().chain(more));
            let parent = Context::new().with_remote_span_context(parent.clone());
            let mut span = self.tracer.build_with_context(builder, &parent);
            span.end_with_timestamp(write.time_of(step.end_ns));
            span.span_context().clone()
        };
        let report_flush = |parent: &SpanContext, Flush { step, queued_us }| {
            report("raft.flush", parent, step, Some(KeyValue::new("raft.queued_us", number(queued_us))));
        };

        report("raft.round", &write.parent, steps.round, None);
        if let Some(flush) = steps.flush {
            report_flush(&write.parent, flush);
        }
        if let Some((step, flush)) = steps.follower {
            let follower = report("raft.follower", &write.parent, step, None);
            report_flush(&follower, flush);
        }
        report("raft.apply", &write.parent, steps.apply, None);
    }

    /// Flushes the remaining spans.
    pub(crate) async fn finish(self, sources: &Sources) {
        self.report_changes(sources);
        // This runtime does the sending, so the blocking wait must run on another thread.
        let flushed = spawn_blocking(move || self.provider.shutdown_with_timeout(FLUSH_TIMEOUT)).await;
        if !matches!(flushed, Ok(Ok(()))) {
            debug!(?flushed, "the last spans are dropped");
        }
    }

    fn report_changes(&self, sources: &Sources) {
        (sources.changes)().iter().for_each(|change| self.change(change));
    }

    /// An election's span lasts from its start to its result. Other changes have zero duration.
    fn change(&self, change: &ReplicaChange) {
        let was_election = matches!(change.role_before, "candidate" | "pre_candidate");
        let begin = if was_election { change.since.min(change.at) } else { change.at };
        let attributes = [
            KeyValue::new("raft.node", number(self.node)),
            KeyValue::new("raft.group", i64::from(change.group)),
            KeyValue::new("raft.term", number(change.term)),
            KeyValue::new("raft.role", change.role),
            KeyValue::new("raft.role.before", change.role_before),
            KeyValue::new("raft.leader", number(change.leader)),
        ];
        let builder = self.tracer.span_builder("raft.transition").with_kind(SpanKind::Internal);
        let builder = builder.with_start_time(begin).with_attributes(attributes);
        let mut span = self.tracer.build_with_context(builder, &Context::new());
        span.end_with_timestamp(change.at);
    }
}

fn number(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

/// Requests inherit their parent's sampling decision, or else use the ratio. Role changes are rare and always sent.
#[derive(Clone, Debug)]
struct Sampling {
    requests: Sampler,
}

impl Sampling {
    fn new(ratio: f64) -> Self {
        Self { requests: Sampler::ParentBased(Box::new(Sampler::TraceIdRatioBased(ratio))) }
    }
}

impl ShouldSample for Sampling {
    fn should_sample(
        &self,
        parent: Option<&Context>,
        trace: TraceId,
        name: &str,
        kind: &SpanKind,
        attributes: &[KeyValue],
        links: &[opentelemetry::trace::Link],
    ) -> SamplingResult {
        let sampler = if *kind == SpanKind::Server { &self.requests } else { &Sampler::AlwaysOn };
        sampler.should_sample(parent, trace, name, kind, attributes, links)
    }
}

#[cfg(test)]
pub(crate) mod tests;
