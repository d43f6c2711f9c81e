//! The open home of what a shard measures. [`Counters`] and the samples are frozen, so every new value is a field here.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use super::counters::Counters;
use super::group_requests::RequestCounts;
use super::requests::RequestStats;
use super::sample::NodeSample;
use crate::background::TaskTimes;

/// All counts since the shard started. They never decrease, and the field names are JSON keys of `status`.
#[derive(Clone, Copy, Debug, Default, serde::Serialize)]
pub(crate) struct ShardCounters {
    #[serde(flatten)]
    events: Counters,
    /// `KEYS` commands refused because of `redis_keys_max`.
    pub(crate) redis_keys_refused: u64,
}

impl Deref for ShardCounters {
    type Target = Counters;

    fn deref(&self) -> &Counters {
        &self.events
    }
}

impl DerefMut for ShardCounters {
    fn deref_mut(&mut self) -> &mut Counters {
        &mut self.events
    }
}

/// What a shard publishes beside its `ShardSample`: its counters, and every new gauge or histogram.
#[derive(Clone, Debug, Default)]
pub(crate) struct ShardReadings {
    pub(crate) counters: ShardCounters,
    /// How far the time of a log is behind the clocks, at most.
    pub(crate) log_time_behind_ms: u64,
    /// Whether the shard would serve clients far worse than other nodes.
    pub(crate) is_slow: bool,
    pub(crate) is_drained: bool,
    pub(crate) needs_operator: bool,
    /// How many further nodes may fail before a group of this shard loses its majority.
    pub(crate) failures_survived: u32,
    /// The number of voters that every group should have at least.
    pub(crate) voters_wanted: u64,
    pub(crate) unplanned_elections: u64,
    /// When a backup has last read its final group here, in milliseconds since 1970, or 0.
    pub(crate) backup_ms: u64,
    pub(crate) background_us: TaskTimes,
    pub(crate) requests: Arc<RequestStats>,
    /// The requests of each group that has a `GroupSample`.
    pub(crate) group_requests: Arc<BTreeMap<u32, RequestCounts>>,
    /// The CPU time of the shard's thread. It is 0 if the host measures none.
    pub(crate) cpu_us: u64,
}

/// Everything that the metrics of a node are made of.
#[derive(Debug, Default)]
pub(crate) struct NodeReadings {
    pub(crate) sample: NodeSample,
    /// One for each shard of `sample`, in the same order.
    pub(crate) readings: Vec<ShardReadings>,
    /// The request statistics of the shards and of the gateway.
    pub(crate) requests: RequestStats,
    /// How many further nodes may fail before any group loses its majority.
    pub(crate) failures_survived: u32,
    /// The node's crashes in a row. No shard has to run for this, so it is known from the start.
    pub(crate) recent_crashes: u32,
}

impl NodeReadings {
    /// The largest of a reading over all shards.
    pub(super) fn largest_reading(&self, number: impl Fn(&ShardReadings) -> u64) -> u64 {
        self.readings.iter().map(number).max().unwrap_or(0)
    }

    /// The sum of a reading over all shards.
    pub(super) fn sum_readings(&self, number: impl Fn(&ShardReadings) -> u64) -> u64 {
        self.readings.iter().map(number).sum()
    }

    /// The requests that a group has accepted on this node.
    pub(super) fn requests_of(&self, group: u32) -> RequestCounts {
        self.readings.iter().find_map(|shard| shard.group_requests.get(&group)).copied().unwrap_or_default()
    }
}

impl Deref for NodeReadings {
    type Target = NodeSample;

    fn deref(&self) -> &NodeSample {
        &self.sample
    }
}
