//! The metrics of a node: recorded by its shards, published once a second, shown as Prometheus text.
//!
//! `record.rs`, `group_requests.rs`, `slow_flushes.rs`, `timeline.rs` and `traffic/` are on the data path.
//!
//! ```text
//!   shard: Recorder, Tally of each group   plain numbers, no atomics, no locks
//!     | once a second, after the tick
//!   NodeBoard: one ShardSample per shard   swapped whole
//!     | on each scrape, on the requester's thread
//!   NodeSample -> render -> text
//! ```
//! Invariants: recording does not affect behaviour. Reading touches no shard. The number of series is bounded by
//! [`GROUPS_MAX`] and by the numbers of nodes and shards.
//! The metrics are declared in `list.rs` and documented in `tools/docs/metrics.md`.

pub(crate) mod crashes;
pub mod exposition;
pub(crate) mod group_requests;
pub mod histogram;
pub mod list;
pub mod record;
pub(crate) mod requests;
pub mod sample;
pub(crate) mod slow_flushes;
pub(crate) mod timeline;
pub(crate) mod traffic;

pub use self::exposition::{CONTENT_TYPE, render};
pub use self::list::{METRICS, Metric, MetricKind};
pub use self::sample::{GROUPS_MAX, NodeSample, ProcessSample, ShardSample};

#[cfg(test)]
mod tests;
